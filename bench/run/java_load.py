"""One run of JavaLoad.java against a cluster on this machine, and what it has cost the nodes."""

from __future__ import annotations

import contextlib
import json
import os
import subprocess
import time
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import bare_loop
import warm
from replicated import LocalTarget
from servers import ROOT, Cores, drop_cache
from standard_cluster import device_write_count

from tests.harness import monitoring, nodes

# With less inlining and without speculation, the optimizing compiler finishes sooner, and does not start over for each kind of load.
QUICK_JIT = ["-XX:FreqInlineSize=50", "-XX:InlineSmallCode=500", "-XX:PerMethodTrapLimit=0", "-XX:PerBytecodeTrapLimit=0"]
JAVA = ["java", "-Xms1g", "-Xmx1g", "-XX:+UseParallelGC", "-XX:+AlwaysPreTouch", *QUICK_JIT, "-cp", f"{nodes.KAFKA}/*"]
RECORD_BYTES = 1024
BACKLOG_RECORDS_PER_S = 50_000  # for each second that other runs last
CATCH_UP_MAX_S = 120
WRITE_BUFFER_S = 1.5  # after the last append, until Ringmain has written its buffers
SERIES = {"batches": "ringmain_produced_batches_total", "messages": "ringmain_shard_messages_sent_total",
          "fetches": 'ringmain_request_seconds_count{api="Fetch",stage="total"'}


@dataclass(frozen=True)
class Load:
    title: str
    words: str = ""  # for JavaLoad.java
    shards: tuple[int, ...] = (1, 16)
    rate: int = 0
    groups: int = 0
    jvm_options: tuple[str, ...] = ()
    uses_tls: bool = False
    has_backlog: bool = False
    has_retention: bool = False
    ringmain_config: str = ""  # of the topic, for equal durability
    kafka_config: str = ""

    def topic_options(self, seconds: float, is_kafka: bool = False) -> str:
        """At the retention limit, each partition keeps the records of two runs, and deletes two segments in each."""
        if not self.has_retention:
            config = self.kafka_config if is_kafka else self.ringmain_config
            return "--partitions 100" + (f" --config {config}" if config else "")
        segment_bytes = max(1 << 20, int(self.rate * RECORD_BYTES * seconds / 12 / 2))
        return f"--partitions 12 --config segment.bytes={segment_bytes} --config retention.bytes={4 * segment_bytes}"


@dataclass
class Side:
    """One of the clusters that are compared."""

    target: LocalTarget
    shards: tuple[int, ...]  # the rows that its figures go to; Kafka's go to all
    tls_words: str
    topic: str = field(default="", init=False)
    topic_options: str = field(default="", init=False)

    def disk_bytes(self) -> int:
        total = 0
        for path in self.target.files(f"{self.topic}-*/*.log"):
            with contextlib.suppress(FileNotFoundError):  # deleted by retention
                total += path.stat().st_blocks * 512
        return total

    def replace_topic(self, options: str) -> None:
        if self.topic:
            self.target.command("topic", "delete", self.topic)
            self.target.wait_for_deletion(self.topic)
        self.topic, self.topic_options = self.target.bench.topic("java"), options
        replicas = len(self.target.pids)
        words = f"--replication-factor {replicas} --config min.insync.replicas={min(2, replicas)} {options}"
        self.target.command("topic", "create", self.topic, *words.split())


class Jvm:
    def __init__(self, bench: Any, stack: contextlib.ExitStack, options: tuple[str, ...]) -> None:
        self.log = Path(bench.directory) / bench.topic("jvm-log")
        pin = Cores.pin(bench.cores.load) if len(os.sched_getaffinity(0)) >= 8 else []
        with self.log.open("w") as log:
            self.process = stack.enter_context(subprocess.Popen([*pin, *JAVA, *options, f"{ROOT}/bench/run/JavaLoad.java"], bufsize=0,
                                                                stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log))
        stack.callback(self.process.kill)
        self.running = ""

    def _call(self, line: str) -> dict[str, float]:
        assert self.process.stdin and self.process.stdout
        with contextlib.suppress(BrokenPipeError):  # the log says why
            self.process.stdin.write(f"{line}\n".encode())
        response = self.process.stdout.readline()
        if not response:
            raise RuntimeError(f"{self.running}: {self.log.read_text()[-600:]}")
        return dict(json.loads(response))

    def connect(self, title: str, words: str) -> None:
        self.running = title
        self._call(words)

    def prepare(self, side: Side, load: Load, seconds: float) -> None:
        address = side.tls_words if load.uses_tls else f"bootstrap.servers={side.target.bootstrap}"
        length = f"backlog={int(BACKLOG_RECORDS_PER_S * seconds)} seconds={CATCH_UP_MAX_S}" if load.has_backlog else f"seconds={seconds}"
        self.connect(f"{side.target.name}, {load.title}", f"{address} topic={side.topic} {length} rate={load.rate} groups={load.groups} {load.words}")

    def run(self) -> dict[str, float]:
        """Adds the percentage of a core that this JVM's JIT compiler has used."""
        compiler_s, began = warm.compiler_seconds(self.process.pid), time.monotonic()
        report = self._call("")
        return report | {"client-jit": 100 * (warm.compiler_seconds(self.process.pid) - compiler_s) / (time.monotonic() - began)}


def counters(target: LocalTarget) -> dict[str, float]:
    assert target.cluster is not None
    if target.is_peer:
        return {}
    series = [item for node in target.cluster.nodes for item in monitoring.metrics(node).items()]
    found = {key: sum(value for name, value in series if name.startswith(prefix)) for key, prefix in SERIES.items()}
    if not found["batches"] or not found["fetches"]:
        raise RuntimeError(f"the metrics of {target.name} count no batches or no fetches")
    writes = device_write_count(target.directories[1])
    return found if writes is None else found | {"writes": writes}


def shard_microseconds(target: LocalTarget) -> dict[Path, float]:
    found = {}
    for thread in (thread for pid in target.pids for thread in Path(f"/proc/{pid}/task").iterdir()):
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # the thread has ended
            if (thread / "comm").read_text().startswith("shard-"):
                found[thread] = int((thread / "schedstat").read_text().split()[0]) / 1e3
    return found


def idle_seconds() -> float:
    """Of an average core, since the machine has started."""
    return sum(map(int, Path("/proc/stat").read_text().split()[4:6])) / os.sysconf("SC_CLK_TCK") / (os.cpu_count() or 1)


def measure(jvm: Jvm, side: Side, load: Load, seconds: float) -> dict[str, float]:
    """The costs are counted until the records are in the segments and on the disk, so that the next run inherits no work."""
    target = side.target
    jvm.prepare(side, load, seconds)
    if load.has_backlog:
        time.sleep(WRITE_BUFFER_S)
        target.sync()
        for partition in target.files(f"{side.topic}-*"):
            drop_cache(partition)
    target.sync()
    target.cache.top_up()
    segment_bytes = 0 if load.has_retention else target.segment_bytes(side.topic)
    before, shards_before, cpu_s = counters(target), shard_microseconds(target), target.cpu_seconds()
    written_bytes = target.written_bytes()
    idle_s, began, replicas = idle_seconds(), time.monotonic(), len(target.pids)
    with bare_loop.running(target.disk if load.rate else None) as loop:
        found, jit_share = warm.with_compiler_share(jvm.run, target.pids if target.is_peer else [])
    found |= {key: loop.beside(value, key.rpartition("-")[2]) for key, value in found.items() if key.endswith(("p50", "p99"))}
    found["idle"] = 100 * (idle_seconds() - idle_s) / (time.monotonic() - began)
    peer_cpu_s = (target.cpu_seconds() - cpu_s) * (1 - max(0, jit_share))  # Kafka defers no writes, and the kernel does its writeback
    if load.has_retention:
        time.sleep(WRITE_BUFFER_S)
    else:
        target.wait_for_segments(side.topic, segment_bytes + 0.99 * replicas * found["bytes"])
    target.sync()
    cpu_s = max(peer_cpu_s if target.is_peer else target.cpu_seconds() - cpu_s, 0.01)
    found["written"] = (target.written_bytes() - written_bytes) / (replicas * found["bytes"])
    records = found.pop("records")
    found["bytes"] /= records
    if load.has_backlog:
        records += int(BACKLOG_RECORDS_PER_S * seconds)
    found |= {"cpu": records / cpu_s, "us": 1e6 * cpu_s / records}
    if target.is_peer:
        return found | {"jit": 100 * jit_share}
    shards = [used - shards_before.get(thread, 0) for thread, used in shard_microseconds(target).items()]
    counts = {key: value - before[key] for key, value in counters(target).items()}
    batches = counts.pop("batches")
    if load.groups:
        del counts["fetches"]  # the metric includes those of consumers
    if shards:  # a kernel without CONFIG_SCHED_INFO has no schedstat
        found["busiest"] = max(shards) / records
    return found | {key: count / batches for key, count in counts.items()} | ({} if load.has_backlog else {"batch": records / batches})
