"""Lines of a cluster: three nodes on the broker's cores, replication factor 3, acks=all; Ringmain's and Apache Kafka's.

All partitions are led by node 1, so that one connection's address is enough for the load and the cost of a leader and of
a follower can be told apart. CPU-seconds are those of all three nodes."""

from __future__ import annotations

import os
import sys
from dataclasses import dataclass
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[2]))
from tests.harness import nodes
from servers import RINGMAIN, cpu_seconds

PARTITIONS = 4
LEVELS = ("os", "flushed")
SIZES = {"100b": ["--records", 1000, "--record-bytes", 100], "1k": ["--batch-bytes", 262144, "--record-bytes", 1024]}
SERVER_JAVA = ["java", "-Xms768m", "-Xmx768m", "-server", "-XX:+UseG1GC", "-XX:MaxGCPauseMillis=20", "-cp", f"{nodes.KAFKA}/*"]
PASSES = 6  # of warming: the JVMs' compilers have to have seen the work


@dataclass
class Leader:
    """What the load generator is pointed at."""

    name: str
    address: str
    pid: int


class Three:
    def __init__(self, bench: Any, kind: str) -> None:
        self.bench, self.name = bench, "ringmain" if kind == "R" else bench.peer_name
        self.cluster = nodes.Cluster(RINGMAIN, nodes.Plan.read(",".join([f"{kind}bc"] * 3)), {"min.insync.replicas": "2"})
        all_cpus = os.sched_getaffinity(0)
        java = nodes.JAVA
        try:
            os.sched_setaffinity(0, bench.cores.broker)  # the nodes inherit it
            nodes.JAVA = SERVER_JAVA
            self.cluster.start()
        finally:
            nodes.JAVA = java
            os.sched_setaffinity(0, all_cpus)
        first = self.cluster.node(1)
        assert first.process is not None
        self.leader = Leader(self.name, first.address, first.process.pid)

    def cpu(self) -> list[float]:
        return [cpu_seconds(n.process.pid) for n in self.cluster.nodes if n.process]

    def produce(self, options: list[Any], level: str = "", seconds: float = 0) -> dict[str, Any]:
        """A run into a topic of its own; with "cpu_s" of each node."""
        topic = self.bench.topic("replicated")
        config = ["--config", f"ringmain.durability={level}"] if level else []
        done = self.cluster.run("topic", "create", topic, "--replica-assignment", ",".join(["1:2:3"] * PARTITIONS), *config)
        if done.returncode != 0:
            raise RuntimeError(f"{self.name}: {done.stderr[-300:]}")
        words = ["--topic", topic, "--partitions", PARTITIONS, "--acks", "all", "--connections", 8, *options]
        self.bench.run(self.leader, "produce", words, 0.3, 0)
        before = self.cpu()
        report: dict[str, Any] = self.bench.run(self.leader, "produce", words, seconds or self.bench.options.seconds, 0)
        report["cpu_s"] = [after - was for after, was in zip(self.cpu(), before, strict=True)]
        self.cluster.run("topic", "delete", topic)
        return report

    def close(self) -> None:
        self.cluster.__exit__(None, None, None)


def measure(three: Three, found: Any, number: int, level: str, row: str, rate: int) -> None:
    for size, options in SIZES.items():
        report = three.produce(["--in-flight", 5, *options], level)
        group = report["groups"][0]
        megabytes = group["bytes_per_s"] * three.bench.options.seconds / 1e6
        found.add(number, f"{row}-{size}", three.name, megabytes / max(sum(report["cpu_s"]), 0.01))
        if size == "1k" and three.name == "ringmain":
            found.add(number, f"{row}-leader", three.name, report["cpu_s"][0] * 1e3 / megabytes)
            found.add(number, f"{row}-follower", three.name, sum(report["cpu_s"][1:]) / 2 * 1e3 / megabytes)
    paced = ["--in-flight", 64, "--batch-bytes", 16384, "--record-bytes", 100, "--rate", rate]
    found.add(number, f"{row}-p99", three.name, three.produce(paced, level)["groups"][0]["latency"]["p99_us"])


def run(bench: Any, found: Any, number: int) -> None:
    """One cluster after the other: six processes at once would be measured against each other."""
    rate = 1000
    if bench.peer and bench.peer.name == "kafka":
        peers = Three(bench, "A")
        try:
            for _ in range(PASSES):
                closed = peers.produce(["--in-flight", 5, "--batch-bytes", 16384, "--record-bytes", 100], "", 3.0)
            rate = max(int(closed["groups"][0]["requests_per_s"] / 2), 100)
            measure(peers, found, number, "", "replicated-os", rate)
        finally:
            peers.close()
    ours = Three(bench, "R")
    try:
        for level in LEVELS:
            measure(ours, found, number, level, f"replicated-{level}", rate)
    finally:
        ours.close()


Goal = tuple[str, float] | None
ROWS: dict[str, tuple[str, str, Goal, Goal]] = {}
for _level in LEVELS:
    _title = f"three nodes, acks=all, {_level}"
    _least, _most = ((">=", 3.0), ("<=", 0.25)) if _level == "os" else (None, None)  # the peer's are not flushed
    ROWS |= {
        f"replicated-{_level}-100b": (f"{_title}, 100 B records", "MB per CPU-second of all", None, _least),
        f"replicated-{_level}-1k": (f"{_title}, 1 KiB records, 256 KiB batches", "MB per CPU-second of all", None, _least),
        f"replicated-{_level}-leader": (f"{_title}, 1 KiB records: the leader", "CPU-ms per MB", None, None),
        f"replicated-{_level}-follower": (f"{_title}, 1 KiB records: a follower", "CPU-ms per MB", None, None),
        f"replicated-{_level}-p99": (f"{_title}, 16 KiB at half of the peer's maximum", "p99, us", None, _most),
    }
