"""Warm Java clients on the standard cluster: java-* against an earlier build, and kafka-* beside Apache Kafka.
The workloads latency-* run beside Kafka on one node, so that it does not wait for the CPU.

bench/README.md has the method. The goals against a baseline are for release 0.5.0."""

from __future__ import annotations

import contextlib
import functools
import shutil
import subprocess
import time
from collections.abc import Sequence
from pathlib import Path
from typing import Any

import java_load
import replicated
import resting
import secure
import standard_cluster
import warm
from cluster_lines import BASELINE
from java_load import Jvm, Load, Side
from lines import floor_of
from servers import RINGMAIN, ROOT, free_port, rss_bytes

from tests.harness import nodes

DISK_BYTES = 7e9  # of all clusters' topics together; above it they are replaced before the next round
CLIENT_JIT_PERCENT = 15  # of a core; new clients for each run keep the compiler from ever resting
CLIENT_WARMING_MAX_S = 40
RETENTION_WAIT_S = 120
JOURNAL_BLOCKS_S = 8  # until the unused ones are freed

LZ4, KEYED = "compression.type=lz4", "keyed=true"
NO_FSYNC, FSYNC = "ringmain.durability=os", "flush.messages=1"
IDLE = "java-idle"
AGAINST_BASELINE = {
    "java-full": Load("full load"),
    "java-lz4": Load("full load with lz4", LZ4, (16,)),
    "java-slow": Load("full load of a producer without the optimizing compiler", jvm_options=("-XX:TieredStopAtLevel=1",)),
    "java-large": Load("full load in 256 KiB batches", "batch.size=262144", (1,)),
    "java-paced": Load("10 MB/s", shards=(1,), rate=10_000),
    "java-keyed": Load("5,000 keyed records per second, one consumer", KEYED, (16,), rate=5000, groups=1),
    "java-keyed-lz4": Load("5,000 keyed records per second with lz4, one consumer", f"{KEYED} {LZ4}", (1,), rate=5000, groups=1),
    "java-groups": Load("full load, three consumer groups", shards=(16,), groups=3),
    IDLE: Load("idle", shards=(1,)),
}
BESIDE_KAFKA = {
    "kafka-plain": Load("producer and consumer", groups=1),
    "kafka-os": Load("producer and consumer, neither broker waits for fsync", groups=1, ringmain_config=NO_FSYNC),
    "kafka-flush": Load("producer and consumer, both brokers wait for fsync", groups=1, kafka_config=FSYNC),
    "kafka-small": Load("producer and consumer of 100 B records", "bytes=100", groups=1),
    "kafka-lz4": Load("producer and consumer with lz4", LZ4, groups=1),
    "kafka-zstd": Load("producer and consumer with zstd", "compression.type=zstd", groups=1),
    "kafka-keyed": Load("2,000 keyed records per second from 100 producers", f"{KEYED} producers=100", rate=2000, groups=1),
    "kafka-light": Load("200 records per second", "linger.ms=0", rate=200, groups=1),
    "kafka-tls": Load("50 producers with TLS", "producers=50 buffer.memory=1048576", groups=1, uses_tls=True),
    "kafka-backlog": Load("10 MB/s while a consumer drains an uncached backlog", rate=10_000, groups=1, has_backlog=True),
    "kafka-retention": Load("10 MB/s at the retention limit", rate=10_000, groups=1, has_retention=True),
}
ON_ONE_NODE = {
    "latency-light": Load("one node, 200 records per second", "linger.ms=0", (1,), rate=200, groups=1),
    "latency-os": Load("one node, 200 records per second, neither broker waits for fsync", "linger.ms=0", (1,), rate=200, groups=1,
                       ringmain_config=NO_FSYNC),
    "latency-flush": Load("one node, 200 records per second, both brokers wait for fsync", "linger.ms=0", (1,), rate=200, groups=1,
                          kafka_config=FSYNC),
    "latency-paced": Load("one node, 5 MB/s", shards=(1,), rate=5000, groups=1),
}
LOADS = AGAINST_BASELINE | BESIDE_KAFKA | ON_ONE_NODE
SETS = {"java": list(AGAINST_BASELINE), "kafka": list(BESIDE_KAFKA), "latency": list(ON_ONE_NODE)}
UNITS = {
    "cpu": "records per CPU-second of all", "rate": "records per second", "drain": "MB/s by which the backlog shrinks",
    "p50": "acknowledgement p50, ms", "p99": "acknowledgement p99, ms",
    "end-to-end-p50": "end-to-end p50, ms", "end-to-end-p99": "end-to-end p99, ms",
    "written": "bytes written per byte of log", "idle": "% of the time that the cores are idle",
    "new": "MB resident per node, new", "used": "MB resident per node, after load",
}
DETAILS = {
    "batch": "records per batch", "writes": "writes to the device per batch", "fetches": "replica fetches per batch",
    "messages": "messages between shards per batch", "busiest": "busiest shard, us per record",
}
GOALS = {
    "java-full-1-cpu": (">=", 1.3), "java-full-16-cpu": (">=", 1.5), "java-full-16-busiest": ("<=", 1), "java-lz4-16-cpu": (">=", 1.3),
    "java-keyed-16-end-to-end-p50": ("<=", 0.5), "java-keyed-lz4-1-cpu": (">=", 1.15), "java-groups-16-busiest": ("<=", 1),
    "java-slow-1-cpu": (">=", 1), "java-slow-16-cpu": (">=", 1), "java-large-1-cpu": (">=", 1), "java-paced-1-p50": ("<=", 1),
    "java-idle-1-new": ("<=", 1), "java-idle-1-used": ("<=", 1),
}
# The best published multiples of Kafka's work per CPU-second, by shards. They set the goals. Some are from runs of only 3 s.
PUBLISHED = {
    "kafka-plain": {1: 4.1, 16: 2.5}, "kafka-small": {1: 4.0, 16: 1.9}, "kafka-lz4": {1: 4.0, 16: 2.0}, "kafka-zstd": {1: 5.6, 16: 3.9},
    "kafka-tls": {1: 2.4, 16: 1.7}, "kafka-keyed": {1: 2.6, 16: 1.6}, "kafka-backlog": {1: 3.1, 16: 2.1},
    "kafka-retention": {1: 4.3, 16: 3.1}, "kafka-light": {1: 8.2, 16: 6.6},
}
ABSOLUTE = {"java-full-1-writes": 1, "java-full-16-fetches": 0.6, "java-full-16-messages": 1}


def goal_beside_kafka(key: str, shards: int, measure: str) -> tuple[str, float] | None:
    if measure == "cpu" and shards in PUBLISHED.get(key, {}):
        return ">=", floor_of(PUBLISHED[key][shards])
    return (">=", 1) if measure in ("cpu", "drain") else None


def add_tls_listeners(cluster: nodes.Cluster, stores: list[str]) -> str:
    """Returns their addresses. Replication keeps the plain listeners, because the other workloads share the cluster."""
    addresses = [f"127.0.0.1:{free_port()}" for _ in cluster.nodes]
    for node, address in zip(cluster.nodes, addresses, strict=True):
        listeners = f"PLAINTEXT://{node.address},CONTROLLER://{node.host}:{node.controller_port},SSL://{address}"
        node.settings |= {"listeners": listeners, "advertised.listeners": listeners}
    cluster.settings |= dict(setting.split("=", 1) for setting in stores)
    cluster.settings["listener.security.protocol.map"] = "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SSL:SSL"
    return ",".join(addresses)


class Comparison:
    """The chosen workloads of one set, and the JVMs that run their clients."""

    def __init__(self, bench: Any, found: Any, stack: contextlib.ExitStack, keys: list[str]) -> None:
        subprocess.run([f"{ROOT}/tests/support/kafka_jars.sh"], check=True)
        self.bench, self.found, self.options, self.keys = bench, found, bench.options, keys
        self.jvms = {options: Jvm(bench, stack, options) for options in {LOADS[key].jvm_options for key in keys}}
        self.shards = {key: self.options.shards or LOADS[key].shards for key in keys}
        self.node_count = 1 if keys[0] in ON_ONE_NODE else 3
        self.rounds, self.seconds = ((self.options.java_rounds, self.options.java_seconds) if keys[0] in AGAINST_BASELINE
                                     else (self.options.published_rounds, self.options.published_seconds))
        self.all_shards = sorted({count for counts in self.shards.values() for count in counts})

    def start(self, stack: contextlib.ExitStack, name: str, binary: str | None, shards: Sequence[int]) -> Side:
        tls_words = []

        def configure(cluster: nodes.Cluster) -> None:
            cluster.settings["offsets.topic.replication.factor"] = str(self.node_count)
            if any(LOADS[key].has_retention for key in self.keys):
                cluster.settings["log.retention.check.interval.ms"] = "1000"
            if any(LOADS[key].uses_tls for key in self.keys):
                stores, client = secure.write_stores(Path(self.bench.directory) / self.bench.topic("stores"))
                tls_words.extend([f"bootstrap.servers={add_tls_listeners(cluster, stores)}", *client.read_text().split()])

        label = f"{name}-{shards[0] if binary else 0}-of-{self.node_count}"  # of its directories and its cgroup
        target = replicated.start_cluster(self.bench, stack, label, binary, standard_cluster.settings_of(shards[0]), configure, self.node_count)
        target.name = name
        if self.node_count > 1:
            standard_cluster.create_idle_topics(target)
        return Side(target, tuple(shards), " ".join(tls_words))

    def add(self, number: int, key: str, side: Side, figures: dict[str, float]) -> None:
        name = side.target.name if side.target.is_peer else f"{side.target.name}, shards: {side.shards[0]}"
        self.bench.say(f"  {key}, {name}: " + ", ".join(f"{measure} {value:.4g}" for measure, value in sorted(figures.items())))
        self.bench.raw.append({"target": name, "workload": key, "options": [], "report": figures})
        for shards in side.shards:
            title = f"Java clients, {shards} shard{'s' * (shards > 1)}, {LOADS[key].title}"
            for measure, unit in (UNITS | DETAILS if key in AGAINST_BASELINE else UNITS).items():
                if measure in figures:
                    row = f"{key}-{shards}-{measure}"
                    self.found.described[row] = (title, unit, GOALS.get(row), goal_beside_kafka(key, shards, measure))
                    self.found.add(number, row, side.target.name, figures[measure])

    def renew_topics(self, sides: list[Side], load: Load) -> bool:
        """These sides all get new topics or none does, so that their logs have the same age."""
        options = [load.topic_options(self.seconds, side.target.is_peer) for side in sides]
        if [side.topic_options for side in sides] == options and sum(side.disk_bytes() for side in sides) < DISK_BYTES:
            return False
        for side, own in zip(sides, options, strict=True):
            side.replace_topic(own)
        return True

    def exercise(self, side: Side, load: Load, seconds: float) -> dict[str, float]:
        jvm = self.jvms[load.jvm_options]
        jvm.prepare(side, load, seconds)
        return jvm.run()

    def warm_clients(self, sides: list[Side], key: str) -> None:
        """Every side gets the same runs, which also create the segments and let the journal grow."""
        load, began, seconds = LOADS[key], time.monotonic(), min(1, self.options.java_seconds)
        while True:
            self.renew_topics(sides, load)
            percent = min(self.exercise(side, load, seconds)["client-jit"] for side in sides)
            self.bench.say(f"warming the clients of {key}: their compiler takes {percent:.0f} % of a core")
            if percent < CLIENT_JIT_PERCENT or self.options.smoke:
                return
            if time.monotonic() - began > CLIENT_WARMING_MAX_S:
                self.bench.note(f"The clients of {key} were NOT yet warm after {CLIENT_WARMING_MAX_S} s.")
                return
            seconds = 2

    def reach_retention_limit(self, side: Side, load: Load) -> None:
        """Without a consumer, whose records would be deleted at this speed."""
        seconds = max(1.2, self.options.java_seconds / 2)
        if not nodes.wait_for(lambda: self.exercise(side, Load(load.title), seconds)["deleted"] > 0, RETENTION_WAIT_S + 8 * seconds, 0):
            raise RuntimeError(f"{side.target.name} deletes no segments at the retention limit")

    def warm_kafka(self, kafka: Side) -> None:
        """A backlog and the retention limit use the code of the plain workload."""
        loads = dict.fromkeys(LOADS["kafka-plain" if LOADS[key].has_backlog or LOADS[key].has_retention else key] for key in self.keys)

        def speed(load: Load) -> float:
            self.renew_topics([kafka], load)
            cpu_s = kafka.target.cpu_seconds()
            return float(self.exercise(kafka, load, 4)["records"] / (kafka.target.cpu_seconds() - cpu_s))

        warming = ("the kafka cluster", lambda: [speed(load) for load in loads], self.bench.say)
        if self.options.warm_seconds is None:
            warm.until_steady(*warming, 120, kafka.target.pids)
        else:
            self.bench.note(warm.for_seconds(*warming, self.options.warm_seconds))

    def measure_once(self, side: Side, key: str) -> dict[str, float]:
        load = LOADS[key]
        may_repeat = side.target.is_peer and self.options.warm_seconds is None and not self.options.smoke

        def once() -> dict[str, float]:
            """Repeated runs must not fill the disk either."""
            if may_repeat and not load.has_retention and self.renew_topics([side], load):
                self.exercise(side, load, 1)
            return dict(java_load.measure(self.jvms[load.jvm_options], side, load, self.seconds))

        pids = side.target.pids if may_repeat else []
        figures: dict[str, float] = warm.repeat_while_compiling(f"{key} on kafka", once, self.bench.say, pids)
        if figures.get("jit", 0) > 100 * warm.COMPILING_SHARE:
            self.bench.note(f"Kafka was still compiling during {key}, so it was NOT fully warm. Its CPU time excludes the compiler's.")
        if not figures.pop("deleted") and load.has_retention:
            self.bench.note(f"A run of {key} was too short for {side.target.name} to delete a segment.")
        if key not in AGAINST_BASELINE and "p50" in figures and (figures["idle"] < 50 or figures["rate"] < 0.97 * load.rate):
            self.bench.note(f"A latency of {side.target.name} in {key} is left out: it did not sustain the rate with half of the cores idle.")
            return {measure: value for measure, value in figures.items() if not measure.endswith(("p50", "p99"))}
        return figures

    def measure(self, sides: list[Side], key: str) -> None:
        load = LOADS[key]
        for number in range(self.rounds):
            if number == 0 or (not load.has_retention and self.renew_topics(sides, load)):
                self.warm_clients(sides, key)
                for side in sides if load.has_retention else []:
                    self.reach_retention_limit(side, load)
                time.sleep(0 if self.options.smoke else java_load.WRITE_BUFFER_S)
            turn = number % len(sides)
            for side in sides[turn:] + sides[:turn]:
                self.add(number, key, side, self.measure_once(side, key))

    def measure_memory(self, sides: list[Side], measure: str) -> None:
        time.sleep(0 if self.options.smoke else resting.REST + JOURNAL_BLOCKS_S)
        for side in sides:
            self.add(0, IDLE, side, {measure: sum(map(rss_bytes, side.target.pids)) / len(side.target.pids) / 1e6})


def chosen(bench: Any, name: str) -> list[str]:
    options = bench.options
    keys = [key for key in SETS[name] if not options.only or key in options.only]
    if keys and not shutil.which("java"):
        bench.note(f"The workloads {name}-* were left out: they need Java.")
        return []
    if options.smoke and not options.only:
        bench.note("A smoke run has the workloads java-*, kafka-* and latency-* only if --only names them.")
        return []
    return keys


def compare_builds(bench: Any, found: Any, binaries: dict[str, str]) -> None:
    keys = chosen(bench, "java")
    if not keys:
        return
    with contextlib.ExitStack() as stack:
        comparison = Comparison(bench, found, stack, keys)
        for shards in comparison.all_shards:
            due = [key for key in keys if shards in comparison.shards[key]]
            with contextlib.ExitStack() as clusters:
                sides = [comparison.start(clusters, name, binary, [shards]) for name, binary in binaries.items()]
                if IDLE in due:
                    comparison.measure_memory(sides, "new")
                for key in due:
                    if key == IDLE:
                        comparison.warm_clients(sides, key)
                        comparison.measure_memory(sides, "used")
                    else:
                        comparison.measure(sides, key)


def run_against_baseline(bench: Any, found: Any, _: int) -> None:
    baseline = bench.options.baseline
    bench.note(f"In the rows of Java clients, the limit is {baseline}. Their goals apply if that is release 0.5.0." if baseline
               else "The goals against release 0.5.0 were not checked: they need --baseline with its binary.")
    compare_builds(bench, found, {"ringmain": RINGMAIN} | ({BASELINE: baseline} if baseline else {}))


def run_beside_kafka(name: str, bench: Any, found: Any, _: int) -> None:
    keys = chosen(bench, name)
    if not keys:
        return
    with contextlib.ExitStack() as stack:
        comparison = Comparison(bench, found, stack, keys)
        sides = [comparison.start(stack, "ringmain", RINGMAIN, [shards]) for shards in comparison.all_shards]
        if bench.options.peer == "kafka":
            sides.append(comparison.start(stack, "kafka", None, comparison.all_shards))
            if not bench.options.smoke:
                comparison.warm_kafka(sides[-1])
        else:
            bench.note(f"The workloads {name}-* ran only on Ringmain: Kafka's cluster needs --peer kafka.")
        for key in keys:
            comparison.measure(sides, key)
    if warm.is_rising([found.rounds[f"{key}-{comparison.all_shards[0]}-cpu"] for key in keys], "kafka"):
        raise RuntimeError("kafka was still getting faster")


LINES = {"java": run_against_baseline, **{name: functools.partial(run_beside_kafka, name) for name in ("kafka", "latency")}}
