"""The standard cluster: three nodes with 1, 16 or 52 shards, 40 idle topics, and 16 KiB batches with acks=all to 100 partitions.

All shards share this machine's cores, so the figures are CPU time and counts."""

from __future__ import annotations

import contextlib
import functools
import os
import subprocess
import tempfile
import time
from dataclasses import replace
from pathlib import Path
from typing import Any

import cluster_lines
import replicated
from cluster_lines import BASELINE, BATCH_16K, CPU, EVERYDAY, LARGE, PACED, RATE, Scale, Topic, Workload
from servers import RINGMAIN

from tests.harness import monitoring, nodes

IDLE_PARTITIONS = [10, 24, 8, 32, 6, 12, 50, 16, 3, 14] * 4
RESTING_PARTITIONS = 2900  # of the cluster without load
BATCH_BYTES, BATCH_RECORDS = 15556, 15
CONSUMERS = 2


def local(topic: Topic) -> replicated.LocalTarget:
    assert isinstance(topic.target, replicated.LocalTarget)
    return topic.target


def message_count(target: replicated.LocalTarget) -> float:
    assert target.cluster is not None
    series = [item for node in target.cluster.nodes for item in monitoring.metrics(node).items()]
    return sum(value for name, value in series if name.startswith("ringmain_shard_messages_sent_total"))


def device_write_count(directory: Path) -> int | None:
    """Of all processes. None if the file system is not on one block device."""
    device = directory.stat().st_dev
    stat = Path(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/stat")
    return int(stat.read_text().split()[4]) if stat.exists() else None


def measure_counts(topic: Topic, options: str, scale: Scale) -> dict[str, float]:
    target = local(topic)
    if target.is_peer:
        return cluster_lines.measure_produce(topic, options, scale)
    target.sync()
    directory = next(iter(target.directories.values()))
    size_bytes, messages, writes = topic.size_bytes, message_count(target), device_write_count(directory)
    found = cluster_lines.measure_produce(topic, options, scale)
    batches = max(1, (topic.size_bytes - size_bytes) / BATCH_BYTES)
    if writes is not None:
        found["writes"] = ((device_write_count(directory) or 0) - writes) / batches
    return found | {"messages": (message_count(target) - messages) / batches}


def measure_with_consumers(topic: Topic, options: str, scale: Scale) -> dict[str, float]:
    """Each consumer follows all partitions with librdkafka's default settings."""
    command = ["kcat", "-C", "-b", topic.target.bootstrap, "-t", topic.name, "-o", "end", "-q", "-u", "-f", "."]
    with contextlib.ExitStack() as stack:
        outputs = [stack.enter_context(tempfile.TemporaryFile()) for _ in range(CONSUMERS)]
        for output in outputs:
            stack.callback(stack.enter_context(subprocess.Popen(command, stdout=output)).kill)

        def least_read() -> int:
            return min(os.fstat(output.fileno()).st_size for output in outputs)

        for _ in range(30):
            topic.produce(options, 0.5)
            if least_read() > 0:
                break
        read, size_bytes = least_read(), topic.size_bytes
        found = cluster_lines.measure_produce(topic, options, scale)
        expected = read + 0.99 * BATCH_RECORDS * (topic.size_bytes - size_bytes) / BATCH_BYTES
        if not nodes.wait_for(lambda: least_read() >= expected, 10):
            raise RuntimeError(f"{topic.target.name}: a consumer has read {least_read()} of {expected:.0f} records")
    return found


def create_topics(target: replicated.LocalTarget, stem: str, partition_counts: list[int]) -> None:
    assert target.cluster is not None
    for number, count in enumerate(partition_counts):
        target.cluster.create(f"{stem}-{number}", partitions=count)


def create_idle_topics(target: replicated.LocalTarget) -> None:
    create_topics(target, "idle", IDLE_PARTITIONS[:3] if target.bench.options.smoke else IDLE_PARTITIONS)


def settings_of(shards: int) -> dict[str, str]:
    return {"ringmain.shards": str(shards), "ringmain.metrics.partitions": "false"}


def measure_rest(bench: Any, found: Any, targets: list[replicated.LocalTarget]) -> None:
    """One cluster after the other would not be fairer, because neither waits for a core."""
    for target in targets:
        create_topics(target, "resting", [100] * ((RESTING_PARTITIONS - sum(IDLE_PARTITIONS)) // 100))
    time.sleep(15)  # checkpoints and fsyncs of the new partitions end
    for number in range(bench.options.cluster_rounds):
        before, began = [target.cpu_seconds() for target in targets], time.monotonic()
        time.sleep(5)
        for target, cpu in zip(targets, before, strict=True):
            found.add(number, "standard-52-idle", target.name, (target.cpu_seconds() - cpu) / (time.monotonic() - began))


def run(shards: int, bench: Any, found: Any, _: int) -> None:
    options = bench.options
    if options.smoke and not options.only and shards != 16:
        bench.note("A smoke run has the standard cluster only with 16 shards, and with few idle topics.")
        return
    binaries: dict[str, str | None] = {"ringmain": RINGMAIN} | ({BASELINE: options.baseline} if options.baseline else {})
    has_peer = options.peer == "kafka" and shards == 16
    workloads = [workload for workload in WORKLOADS[shards] if has_peer or workload.measure is not cluster_lines.measure_tools]
    with contextlib.ExitStack() as stack:
        targets = [replicated.start_cluster(bench, stack, name, binary, settings_of(shards))
                   for name, binary in (binaries | ({"kafka": None} if has_peer else {})).items()]
        for target in targets:
            create_idle_topics(target)
        replicated.measure(bench, targets, workloads, found, options.warm_seconds, ROWS)
        if shards == 52 and not options.smoke:
            measure_rest(bench, found, targets)


def _full_load(shards: int) -> Workload:
    return Workload(f"standard-{shards}-full", EVERYDAY, EVERYDAY.full_load, measure_counts)


WORKLOADS = {
    1: [_full_load(1), Workload("standard-1-10", EVERYDAY, f"{PACED} {BATCH_16K} --rate 643", cluster_lines.measure_latency),
        Workload("standard-1-large", LARGE, LARGE.full_load)],
    16: [_full_load(16), Workload("standard-16-live", EVERYDAY, f"{PACED} {BATCH_16K} --rate 514", measure_with_consumers),
         replace(cluster_lines.PERFORMANCE_TOOLS, key="standard-16-tools")],
    52: [_full_load(52)],
}
LINES = {f"standard-{shards}": functools.partial(run, shards) for shards in WORKLOADS}

_TITLES = {shards: f"standard cluster, {shards} shard{'s' * (shards > 1)}" for shards in WORKLOADS}
ROWS: dict[str, cluster_lines.Row] = {
    f"standard-{shards}-full-{measure}": (f"{_TITLES[shards]}, full load", unit, None, None)
    for shards in WORKLOADS
    for measure, unit in (("rate", RATE), ("cpu", CPU), ("messages", "messages between shards per batch"),
                          ("writes", "writes to the device per batch"))
} | {
    "standard-1-10-p50": (f"{_TITLES[1]}, 10 MB/s", "p50, us", None, None),
    "standard-1-large-cpu": (f"{_TITLES[1]}, 256 KiB batches", CPU, None, None),
    "standard-16-live-cpu": (f"{_TITLES[16]}, 8 MB/s with {CONSUMERS} consumers", CPU, None, None),
    "standard-16-tools-cpu": (f"{_TITLES[16]}, Kafka's performance tools", "records per CPU-second of all", None, (">=", 1)),
    "standard-52-idle": (f"{_TITLES[52]}, {RESTING_PARTITIONS:,} partitions without load", "cores", None, None),
}
ABSOLUTE = {"standard-16-full-messages": 8, "standard-52-full-messages": 8, "standard-16-full-writes": 2.5, "standard-52-idle": 0.05}
