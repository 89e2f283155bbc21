"""The clusters of the tail latency workloads: Ringmain or Apache Kafka, with each log directory on its own model of a drive."""

from __future__ import annotations

import contextlib
import os
import resource
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, field
from pathlib import Path

import drive_model
import tail_client
import tail_requests
from page_cache import MIB, cached_bytes
from servers import RINGMAIN, drop_cache
from tail_requests import Assignment, Partition

from tests.harness import frames, monitoring, nodes
from tests.harness.minio import Minio
from tests.harness.ports import free_port

KAFKA, LIVE = "kafka", "live"
RECORD_BYTES = 8000
DELETE_DELAY_S = 1
SETTINGS = {
    # An event begins soon after its cause, and no other periodic work falls into it.
    "log.retention.check.interval.ms": 500, "log.cleaner.backoff.ms": 100, "log.segment.delete.delay.ms": DELETE_DELAY_S * 1000,
    "log.flush.offset.checkpoint.interval.ms": 3_600_000, "log.flush.start.offset.checkpoint.interval.ms": 3_600_000,
    "auto.leader.rebalance.enable": "false", "offsets.topic.num.partitions": 1,
}
KAFKA_SETTINGS = {"log.initial.task.delay.ms": 1000, "log.cleaner.dedupe.buffer.size": 16 * MIB, "log.cleaner.backoff.ms": 500}
TIER_SETTINGS = {"remote.log.manager.task.interval.ms": 100, "rlmm.config.remote.log.metadata.topic.num.partitions": 1,
                 "rlmm.config.remote.log.metadata.topic.replication.factor": 1, "rlmm.config.remote.log.metadata.topic.min.isr": 1}
JAVA = ["java", "-Xms1g", "-Xmx1g", "-XX:+UseG1GC", "-XX:MaxGCPauseMillis=20", "-XX:InitiatingHeapOccupancyPercent=35", "-XX:+AlwaysPreTouch",
        "-Xmn640m",  # On few cores G1 misses its pause goal, shrinks the young generation, and then pauses twice a second.
        "-XX:-UseDynamicNumberOfCompilerThreads"]  # The CPU time of a compiler thread that ends could not be counted.


@dataclass(frozen=True)
class Program:
    name: str
    binary: str  # or KAFKA
    settings: Mapping[str, str] = field(default_factory=dict)

    @property
    def is_kafka(self) -> bool:
        return self.binary == KAFKA


@dataclass(frozen=True)
class Setup:
    drive: str = "gp3"
    file_system: str = "xfs"
    shards: int = 1
    rate: int = 500  # records per second
    partitions: int = 100  # of the live topic
    live_mib: int = 187  # that it gets first, so that the journal has grown and has been written once
    mib: int = 400  # of a backlog
    wide: int = 1000  # partitions that are created or deleted
    seconds: float = 6.0  # of a row whose work has no end
    lead_seconds: float = 1.5  # of load before an event
    port: int = 0  # the first of ten; 0: any


SMALL = Setup(rate=200, partitions=12, live_mib=4, mib=16, wide=40, seconds=1.0, lead_seconds=0.2)


@dataclass(frozen=True)
class Shape:
    node_count: int = 1
    drive_count: int = 1  # of each node
    is_tiered: bool = False


class KafkaNode(nodes.Node):
    """With the optimizing compiler and the collector of kafka-run-class.sh, which the tests do without."""

    def command(self) -> list[str]:
        return [*JAVA, "-cp", f"{nodes.KAFKA}/*", "kafka.Kafka", str(self.write_properties())]


def missing(file_system: str) -> str:
    """What this machine lacks, or an empty string."""
    return drive_model.missing(file_system) or ("" if Path(tail_client.PROGRAM).exists() else tail_client.PROGRAM)


class Cluster:
    """It runs with a filled live topic until the stack is closed. Its drives take no time except in `limited`."""

    def __init__(self, stack: contextlib.ExitStack, program: Program, setup: Setup, shape: Shape) -> None:
        self.program, self.setup, self.shape = program, setup, shape
        most_files = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
        resource.setrlimit(resource.RLIMIT_NOFILE, (most_files, most_files))
        # In memory, so that neither a broker's output nor the object store waits for this machine's disk.
        self.folder = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="ringmain-tail-", dir="/dev/shm")))
        self.drives = [drive_model.Drive(stack, self.folder / f"drive{i}", drive_model.REAL_SPEED_MODELS[setup.drive], setup.file_system)
                       for i in range(shape.node_count * shape.drive_count)]
        self.directories = [drive.path / "data" for drive in self.drives]
        self.harness = nodes.Cluster(RINGMAIN if program.is_kafka else program.binary, [], self._settings())
        stack.callback(self.harness.__exit__, None, None, None)
        if shape.is_tiered:
            self._start_store(stack)
        self.nodes = self.harness.nodes = [self._node(i) for i in range(shape.node_count)]
        self.first = self.nodes[0]  # no event stops it
        self.harness.start()
        self.create(LIVE, self.spread(setup.partitions))
        self.fill(LIVE, setup.live_mib, batch_records=1)

    def _settings(self) -> dict[str, str]:
        is_pinned = self.shape.node_count == 1 and self.setup.shards < len(os.sched_getaffinity(0))
        own = KAFKA_SETTINGS if self.program.is_kafka else {"ringmain.shards": self.setup.shards, "ringmain.pin.threads": str(is_pinned).lower()}
        settings = {**SETTINGS, **own, **(TIER_SETTINGS if self.shape.is_tiered else {}), "min.insync.replicas": min(2, self.shape.node_count),
                    "offsets.topic.replication.factor": self.shape.node_count, **self.program.settings}
        return {key: str(value) for key, value in settings.items()}

    def _start_store(self, stack: contextlib.ExitStack) -> None:
        store = Minio(self.folder, port=self.setup.port and self.setup.port + 9)
        stack.enter_context(store).configure(self.harness)
        assert store.process
        for thread in os.listdir(f"/proc/{store.process.pid}/task"):  # It would run on other machines.
            os.sched_setscheduler(int(thread), os.SCHED_IDLE, os.sched_param(0))

    def _node(self, index: int) -> nodes.Node:
        host, folder, count = f"{self.harness.net}.{index + 1}", self.folder / f"node{index + 1}", self.shape.drive_count
        port, controller_port, metrics_port = (self.setup.port + 3 * index + i if self.setup.port else free_port(host) for i in range(3))
        folder.mkdir()
        settings = {"log.dirs": ",".join(map(str, self.directories[index * count:][:count]))}
        if self.program.is_kafka:
            return KafkaNode(self.harness, index + 1, nodes.Plan("A", "bc"), host, port, controller_port, folder, settings=settings)
        settings |= {"ringmain.metrics.host": host, "ringmain.metrics.port": str(metrics_port)}
        return nodes.Node(self.harness, index + 1, nodes.Plan("R", "bc"), host, port, controller_port, folder, settings=settings,
                          binary=self.harness.binary)

    def pids(self) -> list[int]:
        """Of the nodes that are running now."""
        return [node.process.pid for node in self.nodes if node.process and node.is_running()]

    def metric(self, name: str) -> float:
        return sum(value for node in self.nodes for series, value in monitoring.metrics(node).items() if series.partition("{")[0] == name)

    def wait_until(self, condition: Callable[[], object], what: str) -> None:
        """Notices the condition within 20 ms and 1 % of the time, so that the result is a duration."""
        began, pids = time.monotonic(), self.pids()
        while not condition():
            if self.pids() != pids:
                raise RuntimeError(f"a node has ended before {what}: {[node.log_tail() for node in self.nodes if not node.is_running()]}")
            if time.monotonic() - began > tail_client.PATIENCE_S:
                raise RuntimeError(f"timed out waiting until {what}: {self.first.log_tail()}")
            time.sleep(0.02 + 0.01 * (time.monotonic() - began))

    # ---- drives ----

    @contextlib.contextmanager
    def limited(self) -> Iterator[None]:
        with contextlib.ExitStack() as stack:
            for drive in self.drives:
                drive.set_limited(True)
                stack.callback(drive.set_limited, False)
            yield

    def transferred_mib(self) -> tuple[float, float]:
        """What all drives have read and written."""
        counters = [drive.counters() for drive in self.drives]
        return sum(one.read_bytes for one in counters) / MIB, sum(one.written_bytes for one in counters) / MIB

    def files(self, pattern: str) -> list[Path]:
        return sorted(path for directory in self.directories for path in directory.glob(pattern))

    def names(self, topic: str) -> list[str]:
        """Of the topic's directories, including those that are being moved or deleted."""
        return [name for directory in self.directories for name in os.listdir(directory) if name.startswith(f"{topic}-")]

    def sync(self) -> None:
        subprocess.run(["sync", "--file-system", *self.directories], check=True)

    def evict(self, topic: str) -> None:
        """Removes the topic from the page cache. The pause lets a broker empty its write buffers."""

        def is_evicted() -> bool:
            self.sync()
            for partition in self.files(f"{topic}-*"):
                with contextlib.suppress(FileNotFoundError):  # a temporary file was renamed
                    drop_cache(str(partition))
            segments = self.files(f"{topic}-*/*.log")
            return sum(map(cached_bytes, segments)) <= 0.05 * sum(path.stat().st_size for path in segments)

        time.sleep(0.3)
        self.wait_until(is_evicted, f"{topic} has left the page cache")

    # ---- topics ----

    def spread(self, partition_count: int) -> Assignment:
        """A replica on every node, with the leaders in turn."""
        count = len(self.nodes)
        return [[(partition + i) % count + 1 for i in range(count)] for partition in range(partition_count)]

    def partitions(self, topic: str) -> list[Partition]:
        return tail_requests.partitions(self.first, topic)

    def is_in_sync(self, topic: str) -> bool:
        return all(len(partition.isr) == len(partition.replicas) for partition in self.partitions(topic))

    def ends(self, topic: str) -> list[tuple[str, int]]:
        """The leader's address and the end offset of each partition, once all leaders respond."""
        found: dict[int, tuple[str, int]] = {}

        def is_complete() -> bool:
            partitions = self.partitions(topic)
            for node in self.nodes:
                if node.is_running() and (led := [i for i, one in enumerate(partitions) if one.leader == node.id and i not in found]):
                    with tail_requests.connect(node) as connection:
                        found.update({i: (node.address, end) for i, (code, end) in frames.latest(connection, topic, led).items() if code == 0})
            return len(found) == len(partitions) > 0

        self.wait_until(is_complete, f"all partitions of {topic} have a leader")
        return [found[i] for i in sorted(found)]

    def positions(self, topic: str) -> list[str]:
        """The ends as arguments of the client."""
        return [f"{address}:{end}" for address, end in self.ends(topic)]

    def create(self, topic: str, assignment: Assignment, settings: Mapping[str, object] | None = None) -> None:
        tail_requests.create_topic(self.first, topic, assignment, settings or {})
        self.ends(topic)

    def delete(self, topic: str) -> None:
        tail_requests.delete_topic(self.first, topic)
        self.wait_until(lambda: not self.names(topic), f"the files of {topic} are deleted")

    def fill(self, topic: str, mib: float, batch_records: int = 32) -> None:
        tail_client.run("fill", topic, max(1, round(mib * MIB / RECORD_BYTES)), RECORD_BYTES, batch_records, *self.positions(topic))

    def read(self, topic: str) -> None:
        ends = self.ends(topic)
        tail_client.run("read", topic, sum(end for _, end in ends), *(f"{address}:0" for address, _ in ends))

    def elect_preferred_leaders(self, topic: str) -> None:
        def is_done() -> bool:
            partitions = self.partitions(topic)
            if all(partition.leader == partition.replicas[0] for partition in partitions):
                return True
            tail_requests.elect_preferred_leaders(self.first, topic, len(partitions))
            return False

        self.wait_until(is_done, f"{topic} has its preferred leaders")
