"""The ordinary work of a server, during which the tail latency is measured.

Each generator prepares its event on unlimited drives and yields it. Afterwards it verifies that the work was done and removes its topic,
so the rows of one shape can share a cluster, in any order and repeatedly."""

from __future__ import annotations

import contextlib
import os
import subprocess
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path

import tail_requests
from page_cache import MIB
from tail_client import PATIENCE_S
from tail_cluster import DELETE_DELAY_S, LIVE, RECORD_BYTES, Cluster, Shape
from tail_requests import Assignment

from tests.harness.checks import require

TOPIC, OFFSETS = "event", "__consumer_offsets"
FIRST_SEGMENT = f"{0:020}.log"
PARTITIONS, SEGMENTS = 4, 4  # of a backlog, and of each of its partitions
GROUPS, COMMITTERS, COMMITS_PER_MIB = 1000, 20, 2500  # a backlog of 400 MiB stands for a million commits


@dataclass(frozen=True)
class Event:
    run: Callable[[], object]  # returns when the broker has done the work
    after_s: float = 0  # latencies count for this much longer, because files are still deleted or written
    read_mib: float = 0  # the drives must read and write about this much meanwhile
    written_mib: float = 0
    topic: str = LIVE  # of the measured producer
    keeps_dirty_pages: bool = False


@dataclass(frozen=True)
class Row:
    title: str
    steps: Callable[[Cluster], Iterator[Event]]
    goal: float | None = None  # the most that the p99 may be, as a multiple of the quiet p99
    shape: Shape = Shape()
    has_end: bool = True  # otherwise it lasts a fixed time
    kafka_lacks: str = ""


def _size(path: Path) -> int:
    try:
        return path.stat().st_size
    except FileNotFoundError:
        return 0


def _segment_bytes(cluster: Cluster, partition_count: int) -> dict[str, object]:
    return {"segment.bytes": max(MIB, cluster.setup.mib * MIB // partition_count // SEGMENTS)}


@contextlib.contextmanager
def _cold_topic(cluster: Cluster, assignment: Assignment) -> Iterator[None]:
    cluster.create(TOPIC, assignment, _segment_bytes(cluster, len(assignment)) | {"min.cleanable.dirty.ratio": 0.01})
    cluster.fill(TOPIC, cluster.setup.mib)
    cluster.evict(TOPIC)
    yield
    cluster.delete(TOPIC)


def _sealed_segments(cluster: Cluster) -> dict[Path, int]:
    """With their sizes."""
    sealed = {path: _size(path) for partition in cluster.files(f"{TOPIC}-*") for path in sorted(partition.glob("*.log"))[:-1]}
    require(bool(sealed), "the backlog has a sealed segment")
    return sealed


def quiet(cluster: Cluster) -> Iterator[Event]:
    yield Event(lambda: time.sleep(cluster.setup.seconds))


def cold(cluster: Cluster) -> Iterator[Event]:
    with _cold_topic(cluster, cluster.spread(PARTITIONS)):
        yield Event(lambda: cluster.read(TOPIC), read_mib=cluster.setup.mib)


def cold_ends(cluster: Cluster) -> Iterator[Event]:
    """Partitions of 3 MiB, so that every read is near the end of a log."""
    count = cluster.setup.mib // 4
    cluster.create(TOPIC, cluster.spread(count))
    cluster.fill(TOPIC, 3 * count)
    cluster.evict(TOPIC)
    time.sleep(1)
    yield Event(lambda: cluster.read(TOPIC), read_mib=3 * count)
    cluster.delete(TOPIC)


def compaction(cluster: Cluster) -> Iterator[Event]:
    def compact() -> None:
        tail_requests.alter_topic(cluster.first, TOPIC, "cleanup.policy", "compact")
        cluster.wait_until(lambda: all(_size(path) != size for path, size in sealed.items()), "all sealed segments are compacted")

    with _cold_topic(cluster, cluster.spread(PARTITIONS)):
        sealed = _sealed_segments(cluster)
        mib = sum(sealed.values()) / MIB
        yield Event(compact, DELETE_DELAY_S, read_mib=mib, written_mib=0.7 * mib)
        require(sum(map(_size, sealed)) < 0.9 * mib * MIB, "compaction has removed records")


def create(cluster: Cluster) -> Iterator[Event]:
    yield Event(lambda: cluster.create(TOPIC, cluster.spread(cluster.setup.wide)), after_s=1)
    require(len(cluster.names(TOPIC)) == cluster.setup.wide * len(cluster.nodes), "each new partition has a directory")
    cluster.delete(TOPIC)


def delete(cluster: Cluster) -> Iterator[Event]:
    """The topic was in use until a moment ago, so each partition has both durable records and dirty pages."""
    wide = cluster.setup.wide
    cluster.create(TOPIC, cluster.spread(wide))
    cluster.fill(TOPIC, 0.4 * cluster.setup.mib, batch_records=1)
    time.sleep(2)  # until the write buffers are in the files
    cluster.sync()
    cluster.fill(TOPIC, 3 * wide * RECORD_BYTES / MIB, batch_records=1)
    require(len(cluster.names(TOPIC)) == wide * len(cluster.nodes), "each partition has a directory")
    yield Event(lambda: cluster.delete(TOPIC), after_s=1, keeps_dirty_pages=True)


def roll(cluster: Cluster) -> Iterator[Event]:
    """The producer's own partitions are filled so far that they roll around the middle of the time."""
    setup = cluster.setup

    def wait() -> None:
        before = len(cluster.files(f"{TOPIC}-*/*.log"))
        time.sleep(setup.seconds)
        cluster.wait_until(lambda: len(cluster.files(f"{TOPIC}-*/*.log")) >= before + setup.partitions / 2, "half of the partitions have rolled")

    cluster.create(TOPIC, cluster.spread(setup.partitions), {"segment.bytes": MIB})
    cluster.fill(TOPIC, 0.99 * setup.partitions - setup.rate * (setup.lead_seconds + setup.seconds / 2) * RECORD_BYTES / MIB, batch_records=1)
    yield Event(wait, topic=TOPIC)
    cluster.delete(TOPIC)


def retention(cluster: Cluster) -> Iterator[Event]:
    def expire() -> None:
        tail_requests.alter_topic(cluster.first, TOPIC, "retention.bytes", 1)
        cluster.wait_until(lambda: not cluster.files(f"{TOPIC}-0/{FIRST_SEGMENT}*"), "the first segment is deleted")

    mib = min(2 * cluster.setup.mib, 1024)  # Kafka's default segment is the largest
    cluster.create(TOPIC, cluster.spread(1), {"segment.bytes": mib * MIB})
    cluster.fill(TOPIC, mib + 2)
    require(max(_sealed_segments(cluster).values()) > 0.8 * mib * MIB, "the first segment is nearly full")  # it may roll an eighth early
    yield Event(expire, after_s=1)
    cluster.delete(TOPIC)


def _return_of_a_node(cluster: Cluster, missed: str, live: str = LIVE, backlog_count: int = 1) -> Iterator[Event]:
    node, topics, mib = cluster.nodes[-1], {LIVE, live, missed}, backlog_count * cluster.setup.mib

    def stored_bytes() -> int:
        return sum(map(_size, cluster.directories[-1].glob(f"{missed}-*/*.log")))

    def start() -> None:
        node.launch()
        cluster.wait_until(lambda: all(map(cluster.is_in_sync, topics)), "the node is in every ISR")

    require(node.stop(), "the node shuts down")
    cluster.wait_until(lambda: not any(node.id in one.isr for topic in topics for one in cluster.partitions(topic)), "the node is in no ISR")
    expected_bytes = stored_bytes() + mib * MIB
    cluster.fill(missed, mib)
    yield Event(start, after_s=1, topic=live)
    cluster.wait_until(lambda: stored_bytes() >= expected_bytes, "the node has stored the records that it missed")
    cluster.elect_preferred_leaders(LIVE)


def restart(cluster: Cluster) -> Iterator[Event]:
    yield from _return_of_a_node(cluster, LIVE)


def catch_up(cluster: Cluster) -> Iterator[Event]:
    cluster.create(TOPIC, cluster.spread(24))
    yield from _return_of_a_node(cluster, TOPIC)
    cluster.delete(TOPIC)


def catch_up_with_busy_partitions(cluster: Cluster) -> Iterator[Event]:
    """Each of the two gets more records than its equal share of the drive could copy."""
    cluster.create("busy", cluster.spread(2))
    cluster.create(TOPIC, cluster.spread(cluster.setup.mib // 2))
    cluster.fill("busy", 8, 1)
    yield from _return_of_a_node(cluster, TOPIC, "busy", 3)
    cluster.delete(TOPIC)
    cluster.delete("busy")


def reassignment(cluster: Cluster) -> Iterator[Event]:
    """The third node replaces the follower of each partition, without a throttle."""
    before, after = [[1, 2], [2, 1]] * 6, [[1, 3], [2, 3]] * 6

    def reassign() -> None:
        tail_requests.reassign(cluster.first, TOPIC, after)
        cluster.wait_until(lambda: [one.replicas for one in cluster.partitions(TOPIC)] == after, "the reassignment is complete")

    with _cold_topic(cluster, before):
        yield Event(reassign, DELETE_DELAY_S + 0.5, read_mib=cluster.setup.mib)


def move(cluster: Cluster) -> Iterator[Event]:
    """The live topic has partitions on both drives."""

    def move_to(directory: Path) -> None:
        tail_requests.move(cluster.first, TOPIC, PARTITIONS, str(directory))
        cluster.wait_until(lambda: all((directory / f"{TOPIC}-{i}").exists() for i in range(PARTITIONS)), "the replicas have moved")

    source, target = cluster.directories
    cluster.create(TOPIC, cluster.spread(PARTITIONS), _segment_bytes(cluster, PARTITIONS))
    move_to(source)
    cluster.fill(TOPIC, cluster.setup.mib)
    cluster.wait_until(lambda: len(cluster.names(TOPIC)) == PARTITIONS, "the empty replicas are deleted")
    cluster.evict(TOPIC)
    yield Event(lambda: move_to(target), DELETE_DELAY_S + 0.5, read_mib=cluster.setup.mib)
    require(sum(map(_size, target.glob(f"{TOPIC}-*/*.log"))) > 0.9 * cluster.setup.mib * MIB, "the other drive has the records")
    cluster.delete(TOPIC)


def _upload(cluster: Cluster) -> None:
    active = [int(cluster.files(f"{TOPIC}-{i}/*.log")[-1].stem) for i in range(PARTITIONS)]
    tail_requests.alter_topic(cluster.first, TOPIC, "remote.storage.enable", "true")
    cluster.wait_until(lambda: all(tail_requests.last_tiered_offset(cluster.first, TOPIC, i) >= start - 1 for i, start in enumerate(active)),
                       "all sealed segments are uploaded")


def tiered_upload(cluster: Cluster) -> Iterator[Event]:
    with _cold_topic(cluster, cluster.spread(PARTITIONS)):
        yield Event(lambda: _upload(cluster), read_mib=sum(_sealed_segments(cluster).values()) / MIB)


def tiered_read(cluster: Cluster) -> Iterator[Event]:
    with _cold_topic(cluster, cluster.spread(PARTITIONS)):
        sealed = _sealed_segments(cluster)
        _upload(cluster)
        tail_requests.alter_topic(cluster.first, TOPIC, "local.retention.bytes", 1)
        cluster.wait_until(lambda: not any(map(_size, sealed)) and not cluster.files(f"{TOPIC}-*/*.deleted"), "the local segments are deleted")
        before = cluster.metric("ringmain_remote_fetch_bytes_total")
        yield Event(lambda: cluster.read(TOPIC))
        require(cluster.metric("ringmain_remote_fetch_bytes_total") - before >= sum(sealed.values()), "the records came from the object store")


def repair(cluster: Cluster) -> Iterator[Event]:
    """`ringmain scrub` finds a changed byte in the first batch of each replica of the third node, which then fetches them again."""
    segments = [cluster.directories[-1] / f"{TOPIC}-{i}" / FIRST_SEGMENT for i in range(PARTITIONS)]
    pos = RECORD_BYTES // 2  # among the zeros of the first value
    commands: list[subprocess.Popen[str]] = []
    words = [cluster.harness.binary, "scrub", "--topic", TOPIC, "--broker", "3", "--bootstrap", cluster.first.address]

    def is_intact(segment: Path) -> bool:
        with contextlib.suppress(FileNotFoundError), segment.open("rb") as file:
            return os.pread(file.fileno(), 1, pos) == b"\0"
        return False

    def is_repaired() -> bool:
        stored_bytes = sum(map(_size, cluster.directories[-1].glob(f"{TOPIC}-*/*.log")))
        return stored_bytes > 0.9 * cluster.setup.mib * MIB and all(map(is_intact, segments)) and cluster.is_in_sync(TOPIC)

    def scrub() -> None:
        """The command itself notices the end up to a second late."""
        commands.append(stack.enter_context(subprocess.Popen(words, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)))
        stack.callback(commands[0].kill)
        cluster.wait_until(lambda: commands[0].poll() or is_repaired(), "the changed bytes are restored, and the replicas are in sync")

    with _cold_topic(cluster, [[1, 2, 3], [2, 1, 3]] * (PARTITIONS // 2)), contextlib.ExitStack() as stack:
        for segment in segments:
            with segment.open("r+b") as file:
                os.pwrite(file.fileno(), b"\1", pos)
        yield Event(scrub, after_s=1, read_mib=cluster.setup.mib)
        output = commands[0].communicate(timeout=PATIENCE_S)[0]
        require(commands[0].returncode == 0, f"scrubbing leaves no damage: {output}")


def _commit_offsets(cluster: Cluster) -> None:
    cluster.wait_until(lambda: tail_requests.has_coordinator(cluster.first, "group-0"), "there is a group coordinator")
    node = cluster.harness.node(cluster.partitions(OFFSETS)[0].leader)
    cluster.wait_until(lambda: tail_requests.committed_offset(node, "group-0", LIVE) is not None, "the coordinator has loaded")
    with contextlib.ExitStack() as stack:
        connections = [stack.enter_context(tail_requests.connect(node)) for _ in range(COMMITTERS)]
        for first in range(0, cluster.setup.mib * COMMITS_PER_MIB // cluster.setup.partitions, COMMITTERS):
            groups = [f"group-{(first + i) % GROUPS}" for i in range(COMMITTERS)]
            tail_requests.commit(connections, groups, LIVE, cluster.setup.partitions, first + 1)


def coordinator(cluster: Cluster) -> Iterator[Event]:
    """Another node becomes the leader of the only partition of __consumer_offsets, and loads it from its drive."""
    if not cluster.names(OFFSETS) or cluster.ends(OFFSETS)[0][1] < 0.9 * cluster.setup.mib * COMMITS_PER_MIB:
        _commit_offsets(cluster)
    old = cluster.harness.node(cluster.partitions(OFFSETS)[0].leader)
    offset = tail_requests.committed_offset(old, "group-0", LIVE)
    require(offset is not None and offset > 0, "the group has committed an offset")
    replicas = cluster.spread(old.id + 1)[-1]
    new = cluster.harness.node(replicas[0])

    def load() -> None:
        cluster.elect_preferred_leaders(OFFSETS)
        cluster.wait_until(lambda: tail_requests.committed_offset(new, "group-0", LIVE) == offset, "the new coordinator has loaded")

    tail_requests.reassign(cluster.first, OFFSETS, [replicas])
    cluster.wait_until(lambda: cluster.partitions(OFFSETS)[0].replicas == replicas and cluster.is_in_sync(OFFSETS), "the replicas are reordered")
    cluster.evict(OFFSETS)
    yield Event(load, read_mib=sum(map(_size, cluster.directories[new.id - 1].glob(f"{OFFSETS}-0/*.log"))) / MIB)


THREE_NODES, TWO_DRIVES, TIERED = Shape(node_count=3), Shape(drive_count=2), Shape(is_tiered=True)
NO_STORE = "Apache Kafka ships no plugin for an object store"
ROWS = {
    "quiet": Row("nothing else happens", quiet, has_end=False),
    "cold": Row("a consumer reads a backlog", cold, 3),
    "coldends": Row("a consumer reads idle partitions", cold_ends, 3),
    "compaction": Row("a topic is compacted", compaction, 4),
    "create": Row("a large topic is created", create, 3),
    "delete": Row("a large topic is deleted", delete, 5),
    "roll": Row("all segments roll", roll, 5, has_end=False),
    "retention": Row("retention deletes a segment", retention, 5),
    "move": Row("replicas move between drives", move, 5, TWO_DRIVES),
    "upload": Row("segments are uploaded", tiered_upload, 5, TIERED, kafka_lacks=NO_STORE),
    "tieredread": Row("a consumer reads remote segments", tiered_read, 5, TIERED, kafka_lacks=NO_STORE),
    "quietx3": Row("nothing else happens on three nodes", quiet, None, THREE_NODES, has_end=False),
    "reassignx3": Row("partitions are reassigned", reassignment, 5, THREE_NODES),
    "repairx3": Row("corrupt replicas are repaired", repair, 5, THREE_NODES, kafka_lacks="Apache Kafka does not repair replicas"),
    "coordinatorx3": Row("a group coordinator loads", coordinator, 5, THREE_NODES),
    # These come last, because a restarted JVM is no longer warm.
    "restartx3": Row("a node returns", restart, 5, THREE_NODES),
    "catchupx3": Row("a node catches up on another topic", catch_up, 5, THREE_NODES),
    "busyx3": Row("a node catches up, and two partitions get all records", catch_up_with_busy_partitions, 5, THREE_NODES),
}


def quiet_row_of(name: str) -> str:
    return "quietx3" if ROWS[name].shape == THREE_NODES else "quiet"
