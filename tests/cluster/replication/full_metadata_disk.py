"""Another program keeps filling the disk of one node's metadata log."""

from __future__ import annotations

import contextlib
import subprocess
import uuid
from pathlib import Path

from tests.harness.nodes import Cluster, wait_for
from tests.harness.scenario import Need, Tier, scenario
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


@scenario(Tier.ALL, needs=[Need.NAMESPACES], nodes="Rbc,Rbc,Rbc", start=False)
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
