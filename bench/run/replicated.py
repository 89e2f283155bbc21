"""Runs the cluster workloads on three nodes on this machine, Ringmain's and Apache Kafka's in alternating order.

On fewer than eight cores the nodes and the load share all cores, because three JVMs on one core never finish warming up."""

from __future__ import annotations

import contextlib
import os
import sys
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[2]))
import cluster_lines
import warm
from servers import RINGMAIN, cpu_seconds, written_bytes
from tests.harness import nodes

SERVER_JAVA = ["java", "-Xms1g", "-Xmx1g", "-server", "-XX:+UseG1GC", "-XX:MaxGCPauseMillis=20", "-cp", f"{nodes.KAFKA}/*"]
SETTINGS = {"log.segment.delete.delay.ms": "100", "socket.send.buffer.bytes": "-1", "socket.receive.buffer.bytes": "-1"}


class LocalCluster(cluster_lines.Target):
    def __init__(self, name: str, cluster: nodes.Cluster, cpus: list[int]) -> None:
        all_cpus, java = os.sched_getaffinity(0), nodes.JAVA
        try:
            os.sched_setaffinity(0, cpus if len(all_cpus) >= 8 else all_cpus)  # the nodes inherit it
            nodes.JAVA = SERVER_JAVA
            cluster.start()
        finally:
            nodes.JAVA = java
            os.sched_setaffinity(0, all_cpus)
        super().__init__(name, cluster.bootstrap)
        self.cluster = cluster
        self.pids = [node.process.pid for node in cluster.nodes if node.process]

    def cpu_seconds(self) -> float:
        return float(sum(cpu_seconds(pid) for pid in self.pids))

    def written_bytes(self) -> int:
        return int(sum(written_bytes(pid) for pid in self.pids))

    def sync(self) -> None:
        os.sync()

    def wait_for_deletion(self) -> None:
        """Freeing the blocks would otherwise slow down the next run."""
        if not nodes.wait_for(lambda: not any(any(node.data.glob("ringmain-bench-*")) for node in self.cluster.nodes), 120):
            raise RuntimeError(f"{self.name} has not deleted a topic's files")


def run(bench: Any, found: Any, _: int) -> None:
    options = bench.options
    has_peer = bench.peer is not None and bench.peer.name == "kafka"
    scale = cluster_lines.Scale(options.seconds if options.smoke else 4, 200000 if has_peer else 0, len(bench.cores.load))
    with contextlib.ExitStack() as stack:
        targets = []
        for name, kind in [("ringmain", "R"), ("kafka", "A")][: 1 + has_peer]:
            cluster = stack.enter_context(nodes.Cluster(RINGMAIN, nodes.Plan.read(",".join([f"{kind}bc"] * 3)), SETTINGS))
            targets.append(LocalCluster(name, cluster, bench.cores.broker))
        if has_peer:
            cluster_lines.warm_up(targets[1], scale, bench.say)
        for number in range(min(options.rounds, 3)):
            cluster_lines.one_round(targets, scale, number, found.add)
    if warm.is_rising([found.rounds.get(row, []) for row in cluster_lines.SPEEDS if row in found.rounds], "kafka"):
        raise RuntimeError("the kafka cluster was still getting faster")
