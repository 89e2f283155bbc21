"""Runs the cluster workloads on three nodes on this machine, and adds those that need to see the brokers' files.

On fewer than eight cores the nodes and the load share all cores, because three JVMs on one core never finish warming up."""

from __future__ import annotations

import contextlib
import json
import os
import sys
import time
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[2]))
import cluster_lines
import durability
import warm
from cluster_lines import BASELINE, Scale, Shape, Topic, Workload
from page_cache import Cache, cached_bytes
from servers import RINGMAIN, Cores, cpu_seconds, drop_cache, remove, written_bytes
from tests.harness import monitoring, nodes

SERVER_JAVA = ["java", "-Xms1g", "-Xmx1g", "-server", "-XX:+UseG1GC", "-XX:MaxGCPauseMillis=20", "-cp", f"{nodes.KAFKA}/*"]
SETTINGS = {"log.segment.delete.delay.ms": "100", "socket.send.buffer.bytes": "-1", "socket.receive.buffer.bytes": "-1"}
NO_DELAY = {"log.segment.delete.delay.ms": "0"}  # otherwise a deleted topic's files go up to a second later, during the next run
SEGMENT_WAIT_S = 2


class LocalTarget(cluster_lines.Target):
    def __init__(self, bench: Any, name: str, bootstrap: str, cache: Cache, pids: list[int], directories: dict[int, Path]) -> None:
        super().__init__(name, bootstrap)
        self.bench, self.cache, self.pids, self.disk = bench, cache, pids, bench.directory
        self.directories = directories  # by broker id
        self.cluster: nodes.Cluster | None = None

    def cpu_seconds(self) -> float:
        return float(sum(cpu_seconds(pid) for pid in self.pids))

    def written_bytes(self) -> int:
        return int(sum(written_bytes(pid) for pid in self.pids))

    def sync(self) -> None:
        os.sync()

    def files(self, pattern: str) -> list[Path]:
        return [path for directory in self.directories.values() for path in directory.glob(pattern)]

    def segment_bytes(self, topic: str) -> int:
        return sum(path.stat().st_size for path in self.files(f"{topic}-*/*.log"))

    def wait_for_segments(self, topic: str, size_bytes: float) -> None:
        if self.directories and not nodes.wait_for(lambda: self.segment_bytes(topic) >= size_bytes, SEGMENT_WAIT_S, 0.1):
            self.bench.note(f"{self.name} had not written its segments {SEGMENT_WAIT_S} s after a run, so part of that cost is missing.")

    def wait_for_deletion(self, topic: str) -> None:
        """Freeing the blocks would otherwise slow down the next run."""
        if not nodes.wait_for(lambda: not self.files(f"{topic}-*"), 120):
            raise RuntimeError(f"{self.name} has not deleted a topic's files")


def remove_node(node: nodes.Node) -> None:
    """In parallel, because a file system that is mounted with `discard` may wait for the device after each extent."""
    with ThreadPoolExecutor(32) as pool:
        pool.map(remove, node.data.glob("*"))
    remove(node.folder)


def start_cluster(bench: Any, stack: contextlib.ExitStack, name: str, binary: str | None,
                  own_settings: dict[str, str] | None = None, configure: Callable[[nodes.Cluster], None] | None = None,
                  node_count: int = 3) -> LocalTarget:
    """Without a binary it is Apache Kafka's, which does not get `own_settings`."""
    cache = bench.caches.of(f"{name}-cluster") if binary else bench.caches.of_java(f"{name}-cluster")
    settings = SETTINGS | (cache.settings() | nodes.STABLE_LEADERS | NO_DELAY | (own_settings or {}) if binary else {})
    cluster = nodes.Cluster(binary or RINGMAIN, nodes.Plan.read(("R," if binary else "A,") * node_count), settings)
    if binary:
        monitoring.open_metrics_ports(cluster)
    if configure:
        configure(cluster)
    for node in cluster.nodes:
        node.folder = Path(bench.directory) / f"{name}-node-{node.id}"
        node.folder.mkdir()
        stack.callback(remove_node, node)
        node.prefix = cache.prefix() + (Cores.pin(bench.cores.broker) if len(os.sched_getaffinity(0)) >= 8 else [])
    stack.callback(cluster.__exit__, None, None, None)  # gigabytes of data are not kept after a failure either
    java, nodes.JAVA = nodes.JAVA, SERVER_JAVA
    try:
        cluster.start()
    finally:
        nodes.JAVA = java
    pids = [node.process.pid for node in cluster.nodes if node.process]
    target = LocalTarget(bench, name, cluster.bootstrap, cache, pids, {node.id: node.data for node in cluster.nodes})
    target.cluster, target.is_peer = cluster, binary is None
    return target


def measure_followers(topic: Topic, options: str, scale: Scale) -> dict[str, float]:
    """The follower replicas' share of all cached pages in the log directories, while the load runs."""
    target = topic.target
    assert isinstance(target, LocalTarget)
    partitions = json.loads(target.command("topic", "describe", topic.name, "--json"))[0]["partitions"]
    followers = {directory / f"{topic.name}-{index}" for index, partition in enumerate(partitions)
                 for broker, directory in target.directories.items() if broker != partition["leader"]}
    with ThreadPoolExecutor() as pool:
        producers = pool.submit(topic.produce, options, scale.seconds)
        time.sleep(0.7 * scale.seconds)
        cached = {path: cached_bytes(path) for path in target.files("**/*") if path.is_file()}
        producers.result()
    return {"share": 100 * sum(size for path, size in cached.items() if path.parent in followers) / sum(cached.values())}


def read_backlog(topic: Topic, scale: Scale) -> dict[str, Any]:
    """A smoke run is so short that one stall can cover it."""
    try:
        return topic.load("fetch", "--connections 3", max(1, scale.seconds))
    except RuntimeError as error:
        if not scale.is_smoke or "No record was read" not in str(error):
            raise
        return topic.load("fetch", "--connections 3", 10)


def measure_backlog(topic: Topic, options: str, scale: Scale) -> dict[str, float]:
    """Producers alone, and beside a consumer that reads the topic from its start. The replicas together write half the drive's rate."""
    target = topic.target
    assert isinstance(target, LocalTarget)
    bench = target.bench
    topic.fill(0 if scale.is_smoke else 2 * (target.cache.size_bytes or 2**30))
    target.sync()
    bench.drive_rate = bench.drive_rate or durability.sequential_rate(bench, 32 if scale.is_smoke else 768)
    options += f" --rate {max(1, round(bench.drive_rate * 1e6 / 2 / topic.shape.replicas / 262144))}"

    def evict() -> None:
        target.sync()
        for partition in target.files(f"{topic.name}-*"):
            drop_cache(partition)
        target.cache.top_up()

    evict()
    alone = topic.produce(options, scale.seconds)
    evict()
    with ThreadPoolExecutor() as pool:
        consumer = pool.submit(read_backlog, topic, scale)
        beside = topic.produce(options, scale.seconds)
    rates = {"alone": alone, "beside": beside, "read": consumer.result()}
    return {"drive": bench.drive_rate} | {measure: group["bytes_per_s"] / 1e6 for measure, group in rates.items()}


def scale_of(bench: Any) -> Scale:
    options = bench.options
    return Scale(options.cluster_seconds, options.cluster_rounds, 10000 if options.smoke else 200000, len(bench.cores.load), options.smoke)


def measure(bench: Any, targets: Sequence[LocalTarget], workloads: list[Workload], found: Any, warm_s: float | None,
            rows: dict[str, cluster_lines.Row] | None = None) -> None:
    peer = targets[-1]
    if peer.is_peer and not bench.options.smoke:
        bench.note(cluster_lines.warm_up(peer, workloads, scale_of(bench), bench.say, warm_s))
    cluster_lines.run(targets, workloads, scale_of(bench), cluster_lines.only_rows(rows or ROWS, found.add), bench.say)
    speeds = [f"{workload.key}-{unit}" for workload in workloads for unit in ("rate", "cpu")]
    if peer.is_peer and warm.is_rising([found.rounds[row] for row in speeds if row in found.rounds], peer.name):
        raise RuntimeError(f"{peer.name} was still getting faster")


def run_clusters(bench: Any, found: Any, binaries: dict[str, str | None], workloads: list[Workload]) -> None:
    with contextlib.ExitStack() as stack:
        targets = [start_cluster(bench, stack, name, binary) for name, binary in binaries.items()
                   if any(name not in workload.left_out for workload in workloads)]
        measure(bench, targets, workloads, found, bench.options.warm_seconds)


def run(bench: Any, found: Any, _: int) -> None:
    options = bench.options
    binaries: dict[str, str | None] = {"ringmain": RINGMAIN}
    workloads = [workload for workload in WORKLOADS if not options.only or workload.key in options.only]
    if options.baseline:
        binaries[BASELINE] = options.baseline
        bench.note(f"In the rows with three replicas, the limit is {options.baseline}.")
    if options.peer == "kafka":
        binaries["kafka"] = None
    elif cluster_lines.PERFORMANCE_TOOLS in workloads:
        workloads.remove(cluster_lines.PERFORMANCE_TOOLS)
        bench.note("Kafka's performance tools were left out: they need --peer kafka.")
    if workloads:
        run_clusters(bench, found, binaries, workloads)


def run_on_disk(bench: Any, found: Any, _: int) -> None:
    """acks=1 on the single brokers, timed like the cluster workloads. One JVM needs a third of a cluster's time to warm up."""
    targets = []
    for server in bench.targets():
        directories = {1: Path(server.data("any")).parent} if server.data("any") else {}
        targets.append(LocalTarget(bench, server.name, server.address, server.cache, [server.pid], directories))
        targets[-1].prefix = Cores.pin(bench.cores.load)
    spin = "--spin" if bench.cores.load != bench.cores.broker else ""
    shape = Shape(f"--partitions 4 --acks 1 {spin}", f"--connections 8 --in-flight 5 {cluster_lines.BATCH_256K}", 1)
    warm_s = bench.options.warm_seconds
    measure(bench, targets, [Workload("on-disk", shape, shape.full_load)], found, warm_s and warm_s / 3)


_OTHERS = (BASELINE, "kafka")
_AFTER = {  # each uses the topic that this workload has left
    "replicated-16k-40": [Workload("replicated-followers", cluster_lines.EVERYDAY, cluster_lines.AT_40_MB, measure_followers,
                                   left_out=_OTHERS)],
    "replicated-large": [Workload("replicated-backlog", cluster_lines.LARGE, cluster_lines.LARGE.full_load, measure_backlog,
                                  left_out=_OTHERS)],
}
WORKLOADS = [workload for first in cluster_lines.WORKLOADS for workload in (first, *_AFTER.get(first.key, []))]
KEYS = [workload.key for workload in WORKLOADS]
_WRITE_PATH = [f"replicated-{stem}" for stem in ("16k-full", "16k-40", "16k-10", "2k-8", "large")]
SETS = {"replicated": KEYS, "standard": ["standard-1", "standard-16", "standard-52"], "write-path": _WRITE_PATH,
        "goals": [*_WRITE_PATH, "replicated-followers", "replicated-backlog", "replicated-tools", "on-disk"]}

_ON_DISK = "one broker, acks=1, 1 KiB records, 256 KiB batches"
_PRODUCERS = "three replicas, producers at half the drive's rate"
ROWS: dict[str, cluster_lines.Row] = cluster_lines.ROWS | {
    "on-disk-rate": (_ON_DISK, cluster_lines.RATE, None, (">=", 1)),
    "on-disk-cpu": (_ON_DISK, "MB per CPU-second", None, (">=", 1.5)),
    "replicated-followers-share": ("follower replicas, 100 partitions, 16 KiB batches at 40 MB/s", "% of the page cache", None, None),
    "replicated-backlog-drive": ("the drive, sequential direct writes", "MB/s", None, None),
    "replicated-backlog-alone": (_PRODUCERS, "MB/s", None, None),
    "replicated-backlog-beside": (f"{_PRODUCERS}, beside a backlog's consumer", "MB/s", None, None),
    "replicated-backlog-read": ("that consumer, at full speed", "MB/s", None, None),
}
ABSOLUTE = cluster_lines.ABSOLUTE | {"replicated-followers-share": 15}
RELATIVE = {"replicated-backlog-beside": ("replicated-backlog-alone", ">=", 0.9, 0)}
