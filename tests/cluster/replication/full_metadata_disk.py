"""Another program keeps filling the disk of one node's metadata log, or of its journal."""

from __future__ import annotations

import contextlib
import os
import shutil
import subprocess
import uuid
from pathlib import Path

from tests.harness.checks import difference, require, wait_until
from tests.harness.nodes import Cluster, wait_for
from tests.harness.results import Skip
from tests.harness.scenario import Need, Tier, scenario
from tests.harness.topics import produce, records
from tests.packaging.support import enter_private_mounts, mount, run


def fill(path: Path) -> None:
    with contextlib.suppress(OSError), path.open("ab", buffering=0) as file:
        while True:
            file.write(bytes(1 << 20))


def keep_filling(cluster: Cluster, is_active: bool) -> list[str]:
    active = cluster.active_controller()
    full = next(node for node in cluster.nodes if (node is active) == is_active)
    other = next(node for node in cluster.nodes if node is not full)
    role = "active" if is_active else "standby"
    cluster.assign(role, [full.id, other.id])
    filler = full.folder / "drive" / "other"
    starts = [len(node.log()) for node in cluster.nodes]

    def creates_topic() -> bool:
        fill(filler)
        words = ["topic", "create", uuid.uuid4().hex, "--replica-assignment", ",".join([str(other.id)] * 20), "--timeout", "3000"]
        return subprocess.run([cluster.binary, *words, "--bootstrap", other.address], capture_output=True, timeout=60).returncode == 0

    def is_fenced() -> bool:
        line = f'msg="a broker was fenced" broker={full.id}'
        return any(line in node.log()[start:] for node, start in zip(cluster.nodes, starts, strict=True))

    has_moved_on = wait_for(lambda: creates_topic() and is_fenced() and not full.responds(), 60, 1)
    filler.unlink()
    cluster.wait_for_isr(role, 2)
    return [] if has_moved_on else [f"the {role} controller's full disk stopped changes, or its broker went on serving"]


@scenario(Tier.PRODUCT, needs=[Need.NAMESPACES], nodes="Rbc,Rbc,Rbc", start=False)
def a_node_with_a_full_metadata_disk_leaves_the_work_to_the_others(cluster: Cluster) -> list[str]:
    enter_private_mounts()
    with contextlib.ExitStack() as mounts:
        for node in cluster.nodes:
            drive = node.folder / "drive"
            drive.mkdir()
            mount("-t", "tmpfs", "-o", "size=24m", "drive", drive)
            mounts.callback(run, "umount", "--lazy", drive)
            node.settings["metadata.log.dir"] = str(drive / "metadata")
        cluster.start()
        return keep_filling(cluster, is_active=True) or keep_filling(cluster, is_active=False)


def fill_every_block(path: Path) -> None:
    fill(path)
    with contextlib.suppress(OSError), path.open("ab", buffering=0) as file:
        os.fsync(file.fileno())
        while True:
            file.write(bytes(4096))


@scenario(Tier.CI, needs=[Need.NAMESPACES], nodes="Rbc", start=False, settings={"ringmain.shards": "1", "ringmain.journal.bytes": str(32 << 20)})
def a_broker_starts_on_a_full_btrfs(cluster: Cluster) -> list[str]:
    node, image, drive = cluster.node(1), cluster.folder / "image", cluster.folder / "drive"
    if shutil.which("mkfs.btrfs") is None or os.geteuid() != 0:
        raise Skip("needs root and btrfs-progs")
    enter_private_mounts()
    drive.mkdir()
    run("truncate", "--size", "300M", image)
    run("mkfs.btrfs", "--quiet", image)
    with contextlib.ExitStack() as stack:
        mount("-o", "loop", image, drive)
        stack.callback(run, "umount", "--lazy", drive)
        node.settings["log.dirs"] = str(drive / "data")
        cluster.start()
        cluster.create("orders", replicas=1)
        wait_until(lambda: (drive / "data/ringmain-journal.0").stat().st_size >= 1 << 20, "the journal has been created")
        lines = [str(number) for number in range(100)]
        require(produce(cluster, "orders", "\n".join(lines) + "\n"), "the records are acknowledged")
        fill(drive / "other")
        wait_until(lambda: "no space, inodes or quota left" in node.log(), "the broker has released its reserved files")
        node.kill()
        fill_every_block(drive / "other")
        node.start()
        cluster.wait_for_leader("orders")
        return difference("the records", records(cluster, "orders"), lines)
