"""A broker with two log directories, one of which hangs while producers and followers write to both."""

from __future__ import annotations

import contextlib
import os
import signal
import subprocess
import time
from collections.abc import Callable, Iterator
from pathlib import Path

from tests.harness.drives import blocked_open
from tests.harness.load import Load
from tests.harness.nodes import Cluster, Node, wait_for
from tests.harness.programs import compiled
from tests.harness.scenario import Skip, Tier, scenario
from tests.harness.topics import compare, produce

Hang = Callable[[], contextlib.AbstractContextManager[object]]
MIN_ISR = ("--config", "min.insync.replicas=2")
ALL_THREE = ("--config", "min.insync.replicas=3")


def create_in(cluster: Cluster, directory: Path, other: Path, topics: dict[str, tuple[list[int], tuple[str, ...], int]]) -> None:
    """Node 1 puts its replicas of these topics into `directory`."""
    cluster.query("config", "alter", "broker", "1", "--set", f"cordoned.log.dirs={other}")
    for topic, (replicas, options, partitions) in topics.items():
        cluster.assign(topic, replicas, *options, partitions=partitions)
    if not wait_for(lambda: all((directory / f"{topic}-0").exists() for topic in topics), 20):
        raise RuntimeError(f"the replicas are not in {directory}")


def has_checkpointed(node: Node, topic: str, offset: int) -> bool:
    return f"{topic} 0 {offset}\n" in (node.data / "replication-offset-checkpoint").read_text()


def check_other_drive(cluster: Cluster, node: Node) -> list[str]:
    problems = []
    cluster.wait_for_leader("led", other_than=node)
    if not wait_for(lambda: "a log directory is stalled" in node.log(), 20):
        problems.append("the log does not name the hung directory")
    if not produce(cluster, "healthy-followed", "a\n"):
        problems.append("the node no longer replicates to its healthy drive")
    cluster.query("topic", "delete", "deleted")
    if not wait_for(lambda: not (node.data / "deleted-0").exists(), 20):
        problems.append("a topic on the healthy drive is not deleted")
    cluster.assign("created", [1])
    if not produce(cluster, "created", "a\nb\n"):
        problems.append("a new topic accepts no records")
    if not wait_for(lambda: has_checkpointed(node, "created", 2), 20):
        problems.append("the healthy drive gets no checkpoint")
    if cluster.leader("healthy-led") is not node:
        problems.append("the node lost a partition on its healthy drive")
    return problems


def one_drive_hangs(cluster: Cluster, bad: Path, hang: Hang, settings: dict[str, str]) -> list[str]:
    node = cluster.node(1)
    node.settings |= {"log.dirs": f"{node.data},{bad}", "ringmain.shards": "1", **settings}
    node.settings["replica.high.watermark.checkpoint.interval.ms"] = "500"
    cluster.start()
    create_in(cluster, bad, node.data, {"led": ([1, 2, 3], MIN_ISR, 12), "followed": ([2, 1, 3], MIN_ISR, 1)})
    healthy = {"healthy-led": ([1, 2, 3], MIN_ISR, 1), "healthy-followed": ([2, 1, 3], ALL_THREE, 1), "deleted": ([1], (), 1)}
    create_in(cluster, node.data, bad, healthy)
    loads = [Load(cluster, "led", 12), Load(cluster, "followed"), Load(cluster, "healthy-led")]
    if not all(load.makes_progress(20) for load in loads):
        return ["healthy drives accept no record"]
    with hang():
        problems = check_other_drive(cluster, node)
        problems += [f"{load.topic} accepts no records" for load in loads if not load.makes_progress(30)]
    cluster.wait_for_isr("led", 3)
    cluster.wait_for_isr("followed", 3)
    with hang():
        time.sleep(0.5)
        node.signal(signal.SIGTERM)
        cluster.excluded = [node]
        cluster.wait_for_leader("healthy-led", other_than=node)
    problems += [] if node.stop() else ["the node does not stop"]
    node.start()
    cluster.wait_for_isr("led", 3)
    return problems + [problem for load in loads for problem in load.stop() + compare(cluster, load.topic)]


@scenario(Tier.CI, nodes="Rb,Rbc,Rb", start=False)
def blocked_appends_do_not_stop_the_other_drive(cluster: Cluster) -> list[str]:
    bad, switch = cluster.node(1).folder / "bad", cluster.folder / "block"
    cluster.node(1).environment = {
        "LD_PRELOAD": compiled("tests/cluster/clients/blocked_write.c", "-shared", "-fPIC", "-D_GNU_SOURCE"),
        "ASAN_OPTIONS": "verify_asan_link_order=0",
        "BLOCKED_WRITE_PATH": f"{bad}/",
        "BLOCKED_WRITE_SWITCH": str(switch),
    }

    @contextlib.contextmanager
    def hang() -> Iterator[None]:
        switch.touch()
        yield
        switch.unlink()

    return one_drive_hangs(cluster, bad, hang, {"ringmain.dirty.bytes": "0"})


@scenario(Tier.CI, nodes="Rb,Rbc", start=False)
def a_blocked_segment_roll_does_not_stop_the_other_drive(cluster: Cluster) -> list[str]:
    node = cluster.node(1)
    bad = node.folder / "bad"
    node.settings |= {"log.dirs": f"{node.data},{bad}", "ringmain.shards": "1"}
    cluster.start()
    create_in(cluster, bad, node.data, {"followed": ([2, 1], ("--config", "segment.ms=1", *MIN_ISR), 1)})
    cluster.query("config", "alter", "broker", "1", "--set", f"cordoned.log.dirs={bad}")
    if not produce(cluster, "followed", "a\n"):
        return ["the first record is not acknowledged"]
    time.sleep(0.01)  # segment.ms
    with blocked_open(bad / "followed-0" / f"{1:020}.log"):
        if not produce(cluster, "followed", "b\n", "--acks", "1") or not wait_for(lambda: "a log directory is stalled" in node.log(), 20):
            return ["the log does not name the directory"]
        cluster.assign("created", [1])
        if not produce(cluster, "created", "a\n"):
            return ["a new topic on the other drive accepts no records"]
    wait_for(lambda: produce(cluster, "followed", "c\n"), 60)
    return compare(cluster, "followed")


@scenario(Tier.CI, nodes="Rb,Rbc,Rb", start=False, timed=True)
def a_shard_that_only_follows_and_blocks_in_a_segment_roll_gets_its_broker_fenced(cluster: Cluster) -> list[str]:
    """The broker has one log directory, so its calls have no time limit."""
    node = cluster.node(1)
    node.settings |= {"ringmain.shards": "1", "broker.session.timeout.ms": "1500", "broker.heartbeat.interval.ms": "100"}
    cluster.start()
    cluster.assign("followed", [2, 1, 3], "--config", "segment.ms=1", *ALL_THREE)
    if not produce(cluster, "followed", "a\n"):
        return ["the first record is not acknowledged"]
    time.sleep(0.2)  # the shard's first poll
    cluster.excluded = [node]
    with blocked_open(node.data / "followed-0" / f"{1:020}.log"):
        if not produce(cluster, "followed", "b\n", "--acks", "1"):
            return ["the second record is not acknowledged"]
        if not wait_for(lambda: "the event loop of a data shard is blocked" in node.log(), 20):
            return ["the broker does not ask to be fenced"]
        cluster.wait_for_isr("followed", 2)
    cluster.wait_for_isr("followed", 3)
    return compare(cluster, "followed")


@contextlib.contextmanager
def mounted(image: Path, size: str, place: Path) -> Iterator[None]:
    place.mkdir()
    subprocess.run(["mkfs.ext4", "-q", image, size], check=True, capture_output=True)
    if os.geteuid() != 0 or subprocess.run(["mount", "-o", "loop", image, place], capture_output=True).returncode != 0:
        raise Skip("needs root and a loop device")
    try:
        yield
    finally:
        subprocess.run(["umount", "--lazy", place], check=True)


@contextlib.contextmanager
def frozen(place: Path) -> Iterator[None]:
    subprocess.run(["fsfreeze", "--freeze", place], check=True)
    try:
        yield
    finally:
        subprocess.run(["fsfreeze", "--unfreeze", place], check=True)


@scenario(Tier.PRODUCT, nodes="Rb,Rbc,Rb", start=False)
def a_frozen_file_system_does_not_stop_the_other_drive(cluster: Cluster) -> list[str]:
    place = cluster.node(1).folder / "bad"
    with mounted(cluster.folder / "image", "2G", place):
        try:
            return one_drive_hangs(cluster, place, lambda: frozen(place), {})
        finally:
            cluster.node(1).kill()


@scenario(Tier.PRODUCT, nodes="Rb,Rbc,Rb", start=False)
def a_hung_device_does_not_stop_the_other_drive(cluster: Cluster) -> list[str]:
    """The device is a file on a frozen file system. Without a journal, its fsyncs occupy all of the kernel's workers."""
    outer, place = cluster.folder / "outer", cluster.node(1).folder / "bad"
    with mounted(cluster.folder / "image", "3G", outer), mounted(outer / "image", "2G", place):
        try:
            return one_drive_hangs(cluster, place, lambda: frozen(outer), {"ringmain.journal.bytes": "0"})
        finally:
            cluster.node(1).kill()
