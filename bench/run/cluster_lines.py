"""The workloads for a cluster, with three replicas and acks=all. replicated.py runs them here, remote.py on other machines."""

from __future__ import annotations

import functools
import itertools
import json
import subprocess
import time
import uuid
from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from typing import Any

import bare_loop
import warm
from page_cache import Cache
from servers import RINGMAIN, ROOT

TOOLS = ["java", "-Xmx512m", "-XX:+UseSerialGC", "-cp", f"{ROOT}/build/kafka/libs/*"]
CACHE_FILLS = 3  # before a topic is measured, its replicas together are this many times the size of the page cache

Add = Callable[[int, str, str, float], None]  # round, row, target, value
Say = Callable[[str], None]


@dataclass
class Scale:
    seconds: float
    rounds: int
    tool_records: int  # 0: without Kafka's tools
    threads: int = 1
    is_smoke: bool = False


@dataclass(frozen=True)
class Shape:
    """A kind of topic. Consecutive workloads of one shape share a topic, so that the page cache stays full of its log."""

    options: str  # of the load generator
    full_load: str
    replicas: int = 3
    ringmain_options: str = ""  # a peer runs with its defaults


class Target:
    """A running cluster. Subclasses say what can be observed of its brokers."""

    def __init__(self, name: str, bootstrap: str, options: Sequence[str] = ()) -> None:
        self.name, self.bootstrap, self.options = name, bootstrap, list(options)
        self.is_peer = name in ("kafka", "peer")
        self.cache = Cache()
        self.prefix: list[str] = []  # of the clients' commands
        self.pids: list[int] = []  # of the brokers, if they run on this machine
        self.disk: str | None = None  # a directory on their disk, likewise

    def cpu_seconds(self) -> float | None:
        """Of all brokers together."""
        return None

    def written_bytes(self) -> int | None:
        return None

    def sync(self) -> None:
        """Returns when all that the brokers have written is on their disks."""

    def segment_bytes(self, topic: str) -> int:
        """Of all replicas together."""
        return 0

    def wait_for_segments(self, topic: str, size_bytes: float) -> None:
        """Returns when the segment files have this size, so that deferred writes are counted."""

    def wait_for_deletion(self, topic: str) -> None:
        time.sleep(1)

    def command(self, *words: str) -> str:
        command = [*self.prefix, RINGMAIN, *words, "--bootstrap", self.bootstrap, *self.options]
        done = subprocess.run(command, capture_output=True, text=True)
        if done.returncode != 0:
            raise RuntimeError(f"{self.name}: {' '.join(words)}: {done.stderr[-300:]}")
        return done.stdout


class Topic:
    """The first call of `produce` creates it."""

    def __init__(self, target: Target, shape: Shape, threads: int) -> None:
        self.target, self.shape, self.threads = target, shape, threads
        self.name = f"ringmain-bench-{uuid.uuid4().hex[:8]}"
        self.size_bytes = 0  # of one replica of all partitions

    def load(self, workload: str, options: str, seconds: float) -> dict[str, Any]:
        common = f"--json --topic {self.name} --seconds {seconds} --warm-up 0 --threads {self.threads}"
        report = self.target.command("bench", workload, *f"{common} {self.shape.options} {options}".split())
        group: dict[str, Any] = json.loads(report)["groups"][0]
        return group

    def produce(self, options: str, seconds: float) -> dict[str, Any]:
        own = "" if self.target.is_peer else self.shape.ringmain_options
        group = self.load("produce", f"--replication-factor {self.shape.replicas} {own} {options}", seconds)
        self.size_bytes += group["all_bytes"]
        return group

    def create(self) -> None:
        """Waits for its leaders, and writes one record."""
        self.produce("--records 1 --rate 1", 0.1)

    def fill(self, size_bytes: float) -> None:
        if self.size_bytes == 0:
            self.produce(self.shape.full_load, 0.3)
        while self.size_bytes < size_bytes:
            self.produce(self.shape.full_load, 1)

    def delete(self) -> None:
        self.target.command("topic", "delete", self.name)
        self.target.wait_for_deletion(self.name)


def measure_produce(topic: Topic, options: str, scale: Scale) -> dict[str, float]:
    """One run. Its time ends when the data is on the disks."""
    target, replicas = topic.target, topic.shape.replicas
    target.sync()
    target.cache.top_up()
    segments = target.segment_bytes(topic.name)
    cpu, written, began = target.cpu_seconds(), target.written_bytes(), time.monotonic()
    group = topic.produce(options, scale.seconds)
    target.sync()
    megabytes = group["all_bytes"] / 1e6
    found = {"rate": megabytes / (time.monotonic() - began)}
    if not scale.is_smoke:
        target.wait_for_segments(topic.name, segments + 0.97 * replicas * group["all_bytes"])
    if cpu is not None:
        found["cpu"] = megabytes / max((target.cpu_seconds() or 0) - cpu, 0.01)
    if written is not None and megabytes > 0:
        found["written"] = ((target.written_bytes() or 0) - written) / (replicas * group["all_bytes"])
    return found


def measure_latency(topic: Topic, options: str, scale: Scale) -> dict[str, float]:
    """The next run inherits no deferred writes."""
    target = topic.target
    target.sync()
    target.cache.top_up()
    segments = target.segment_bytes(topic.name)
    with bare_loop.running(target.disk) as loop:
        group = topic.produce(options, scale.seconds)
    if not scale.is_smoke:
        target.wait_for_segments(topic.name, segments + 0.97 * topic.shape.replicas * group["all_bytes"])
    latency = loop.beside_report(group["latency"])
    return {"p50": latency["p50_us"], "p99": latency["p99_us"]} if latency["count"] > 0 else {}


def run_tool(topic: Topic, tool: str, *words: str) -> str:
    target = topic.target
    command = [*TOOLS, f"org.apache.kafka.tools.{tool}", "--bootstrap-server", target.bootstrap, "--topic", topic.name]
    done = subprocess.run([*command, *words, *target.options], capture_output=True, text=True)
    if done.returncode != 0:
        raise RuntimeError(f"{target.name}: {tool}: {(done.stdout + done.stderr)[-300:]}")
    return done.stdout


def measure_tools(topic: Topic, options: str, scale: Scale) -> dict[str, float]:
    """Kafka's performance tools write the records and then read them, with their default settings."""
    target, records = topic.target, scale.tool_records
    target.cache.top_up()
    cpu = target.cpu_seconds()
    sent = run_tool(topic, "ProducerPerformance", "--num-records", str(records), *options.split())
    read = run_tool(topic, "ConsumerPerformance", "--num-records", str(records), "--timeout", "60000")
    if f"{records} records sent" not in sent or int(read.splitlines()[-1].split(",")[4]) < records:
        raise RuntimeError(f"{target.name}: Kafka's tools did not move {records} records: {sent[-200:]} {read[-200:]}")
    return {} if cpu is None else {"cpu": records / max((target.cpu_seconds() or 0) - cpu, 0.01)}


@dataclass(frozen=True)
class Workload:
    key: str  # its rows are KEY-MEASURE
    shape: Shape
    options: str
    measure: Callable[[Topic, str, Scale], dict[str, float]] = measure_produce
    needs_empty_topic: bool = False
    left_out: tuple[str, ...] = ()  # names of targets


def run(targets: Sequence[Target], workloads: Sequence[Workload], scale: Scale, add: Add, say: Say) -> None:
    """Measures each workload in rounds, with the targets in rotating order."""
    for _, sharing in itertools.groupby(workloads, lambda workload: workload.shape):
        topics: dict[Target, Topic] = {}
        for workload, number in itertools.product(sharing, range(scale.rounds)):
            measured = [target for target in targets if target.name not in workload.left_out]
            turn = number % len(measured)
            for target in measured:
                if target.cache.size_bytes and target not in topics and not workload.needs_empty_topic:
                    topics[target] = Topic(target, workload.shape, scale.threads)
                    topics[target].fill(0 if scale.is_smoke else CACHE_FILLS * target.cache.size_bytes / workload.shape.replicas)
            for target in measured[turn:] + measured[:turn]:
                if target in topics and not workload.needs_empty_topic:
                    once = functools.partial(workload.measure, topics[target], workload.options, scale)
                else:
                    once = functools.partial(measure_on_new_topic, target, workload, scale)
                jvms = target.pids if target.is_peer and not scale.is_smoke else []
                found = warm.repeat_while_compiling(f"{workload.key} on {target.name}", once, say, jvms)
                say(f"  {workload.key}, {target.name}: " + ", ".join(f"{measure} {value:.5g}" for measure, value in found.items()))
                for measure, value in found.items():
                    add(number, f"{workload.key}-{measure}", target.name, value)
        for topic in topics.values():
            topic.delete()


def measure_on_new_topic(target: Target, workload: Workload, scale: Scale) -> dict[str, float]:
    topic = Topic(target, workload.shape, scale.threads)
    if workload.needs_empty_topic:
        topic.create()
    else:
        topic.fill(0)
    found = workload.measure(topic, workload.options, scale)
    topic.delete()
    return found


def warm_up(peer: Target, workloads: Sequence[Workload], scale: Scale, say: Say, fixed_s: float | None = None) -> str:
    """Small requests make the JIT compiler work soonest, so they get most of the time. Returns a sentence for the report."""
    if any(workload.measure is measure_tools for workload in workloads):
        measure_on_new_topic(peer, PERFORMANCE_TOOLS, scale)
    shapes = dict.fromkeys(replace(workload.shape, ringmain_options="") for workload in workloads)
    topics = [Topic(peer, shape, scale.threads) for shape in shapes]
    runs = [(topics[0], f"{FULL} --batch-bytes 2048 --record-bytes 100", 4), *((topic, topic.shape.full_load, 1) for topic in topics)]
    for topic in topics:
        topic.create()

    def one_pass() -> list[float]:
        results = [measure_produce(topic, options, replace(scale, seconds=seconds)) for topic, options, seconds in runs]
        return [found.get("cpu", found["rate"]) for found in results]

    is_cluster = topics[0].shape.replicas > 1
    name, note = f"the {peer.name} {'cluster' if is_cluster else 'broker'}", ""
    if fixed_s is None:
        warm.until_steady(name, one_pass, say, 120 if is_cluster else 60, peer.pids)
    else:
        note = warm.for_seconds(name, one_pass, say, fixed_s)
    for topic in topics:
        topic.delete()
    return note


REPLICATED = "--config min.insync.replicas=2 --acks all"
FULL, PACED = "--connections 12 --in-flight 5", "--connections 12 --in-flight 64"
BATCH_16K = "--batch-bytes 16384 --record-bytes 1024"  # 15 records, 15,556 bytes
BATCH_256K = "--batch-bytes 262144 --record-bytes 1024"
AT_40_MB = f"{PACED} {BATCH_16K} --rate 2571"
EVERYDAY = Shape(f"--partitions 100 {REPLICATED}", f"{FULL} {BATCH_16K}")
LARGE = Shape(f"--partitions 12 {REPLICATED}", f"{FULL} {BATCH_256K}")
SMALL = replace(LARGE, full_load=f"{FULL} --records 1000 --record-bytes 100")
KEYED = Shape(f"--partitions 288 {REPLICATED}", "--connections 300 --keyed --records 1 --record-bytes 1024")  # 100 producers, 3 brokers
BASELINE = "limit"  # an older Ringmain takes the bare loop's column
PERFORMANCE_TOOLS = Workload("replicated-tools", EVERYDAY, "--record-size 1024 --throughput -1", measure_tools, True, (BASELINE,))
WORKLOADS = [
    Workload("replicated-16k-full", EVERYDAY, EVERYDAY.full_load),
    Workload("replicated-16k-40", EVERYDAY, AT_40_MB),
    Workload("replicated-16k-10", EVERYDAY, f"{PACED} {BATCH_16K} --rate 643", measure_latency),
    Workload("replicated-2k-8", EVERYDAY, f"{PACED} --records 2 --record-bytes 1024 --rate 3761"),
    Workload("replicated-large", LARGE, LARGE.full_load),
    Workload("replicated-os", replace(LARGE, ringmain_options="--config ringmain.durability=os"), LARGE.full_load),
    Workload("replicated-small", SMALL, SMALL.full_load),
    Workload("replicated-paced", SMALL, f"{PACED} --batch-bytes 16384 --record-bytes 100 --rate 1000", measure_latency),
    Workload("replicated-keyed", KEYED, KEYED.full_load),
    PERFORMANCE_TOOLS,
]

Goal = tuple[str, float] | None
Row = tuple[str, str, Goal, Goal]  # title, unit, goal against the baseline, goal against Kafka
RATE, CPU, WRITTEN = "MB/s until on disk", "MB per CPU-second of all", "bytes written per byte of log"
_16K = "three replicas, 100 partitions, 16 KiB batches"
_2K = "three replicas, 100 partitions, 2 KiB batches at 8 MB/s"
_LARGE = "three replicas, 1 KiB records, 256 KiB batches"
_KEYED = "three replicas, 100 producers of keyed 1 KiB records, 288 partitions"
ROWS: dict[str, Row] = {
    "replicated-16k-full-rate": (f"{_16K} at full load", RATE, None, None),
    "replicated-16k-full-cpu": (f"{_16K} at full load", CPU, None, (">=", 1)),
    "replicated-16k-full-written": (f"{_16K} at full load", WRITTEN, None, None),
    "replicated-16k-40-rate": (f"{_16K} at 40 MB/s", RATE, None, None),
    "replicated-16k-40-cpu": (f"{_16K} at 40 MB/s", CPU, None, None),
    "replicated-16k-40-written": (f"{_16K} at 40 MB/s", WRITTEN, None, None),
    "replicated-16k-10-p50": (f"{_16K} at 10 MB/s", "p50, us", None, None),
    "replicated-16k-10-p99": (f"{_16K} at 10 MB/s", "p99, us", None, None),
    "replicated-2k-8-rate": (_2K, RATE, None, None),
    "replicated-2k-8-cpu": (_2K, CPU, None, None),
    "replicated-2k-8-written": (_2K, WRITTEN, None, None),
    "replicated-large-rate": (_LARGE, RATE, None, (">=", 1)),
    "replicated-large-cpu": (_LARGE, CPU, None, (">=", 1)),
    "replicated-large-written": (_LARGE, WRITTEN, None, None),
    "replicated-os-rate": (f"{_LARGE}, durability os", RATE, None, None),
    "replicated-os-cpu": (f"{_LARGE}, durability os", CPU, None, None),
    "replicated-small-cpu": ("three replicas, 100 B records, 1,000 per batch", CPU, None, None),
    "replicated-keyed-rate": (_KEYED, RATE, None, (">=", 1)),
    "replicated-keyed-cpu": (_KEYED, CPU, None, None),
    "replicated-keyed-written": (_KEYED, WRITTEN, None, None),
    "replicated-paced-p99": ("three replicas, 16 KiB batches at 16 MB/s", "p99, us", None, None),
    "replicated-tools-cpu": ("three replicas, Kafka's performance tools, 100 partitions", "records per CPU-second of all", None, (">=", 1)),
}
ABSOLUTE = {"replicated-large-written": 1.15, "replicated-keyed-written": 1.15}
SPEEDS = [row for row in ROWS if row.endswith(("-rate", "-cpu"))]


def only_rows(rows: dict[str, Row], add: Add) -> Add:
    """A run yields more measures than its workload has rows."""
    return lambda number, row, target, value: add(number, row, target, value) if row in rows else None
