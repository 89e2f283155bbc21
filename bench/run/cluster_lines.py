"""The workloads for a cluster, with three replicas and acks=all. replicated.py runs them here, remote.py on other machines."""

from __future__ import annotations

import json
import subprocess
import time
import uuid
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Any

import warm
from servers import RINGMAIN, ROOT

LARGE = "--partitions 12 --connections 12 --in-flight 5 --batch-bytes 262144 --record-bytes 1024"
SMALL = "--partitions 12 --connections 12 --in-flight 5 --records 1000 --record-bytes 100"
KEYED = "--partitions 288 --connections 300 --keyed --records 1 --record-bytes 1024"  # 100 producers, 3 brokers
PACED = "--partitions 12 --connections 12 --in-flight 64 --batch-bytes 16384 --record-bytes 100 --rate 1000"
REQUESTS = "--partitions 12 --connections 12 --in-flight 5 --batch-bytes 2048 --record-bytes 100"
OS = "--config ringmain.durability=os"
TOOLS = ["java", "-Xmx512m", "-XX:+UseSerialGC", "-cp", f"{ROOT}/build/kafka/libs/*"]

Add = Callable[[int, str, str, float], None]  # round, row, target, value


@dataclass
class Scale:
    seconds: float
    tool_records: int  # 0: without Kafka's tools
    threads: int = 1
    warm_s: float = 120


class Target:
    """A running cluster. Subclasses say what can be observed of its brokers."""

    def __init__(self, name: str, bootstrap: str, options: Sequence[str] = ()) -> None:
        self.name, self.bootstrap, self.options = name, bootstrap, list(options)

    def cpu_seconds(self) -> float | None:
        """Of all brokers together."""
        return None

    def written_bytes(self) -> int | None:
        return None

    def sync(self) -> None:
        """Returns when all that the brokers have written is on their disks."""

    def wait_for_deletion(self) -> None:
        time.sleep(1)

    def command(self, *words: str) -> str:
        done = subprocess.run([RINGMAIN, *words, "--bootstrap", self.bootstrap, *self.options], capture_output=True, text=True)
        if done.returncode != 0:
            raise RuntimeError(f"{self.name}: {' '.join(words)}: {done.stderr[-300:]}")
        return done.stdout

    def produce(self, topic: str, workload: str, seconds: float, threads: int) -> dict[str, Any]:
        words = f"--topic {topic} --replication-factor 3 --config min.insync.replicas=2 --acks all --warm-up 0 {workload}".split()
        report = self.command("bench", "produce", "--json", "--seconds", str(seconds), "--threads", str(threads), *words)
        group: dict[str, Any] = json.loads(report)["groups"][0]
        return group

    def delete(self, topic: str) -> None:
        self.command("topic", "delete", topic)
        self.wait_for_deletion()


def new_topic() -> str:
    return f"ringmain-bench-{uuid.uuid4().hex[:8]}"


def measure_produce(target: Target, workload: str, scale: Scale) -> dict[str, float]:
    """One run into a new topic. Its time ends when the data is on the disks."""
    topic = new_topic()
    target.produce(topic, workload, min(0.3, scale.seconds), scale.threads)
    target.sync()
    cpu, written = target.cpu_seconds(), target.written_bytes()
    group = target.produce(topic, workload, scale.seconds, scale.threads)
    began = time.monotonic()
    target.sync()
    megabytes = group["bytes"] / 1e6
    found = {"rate": megabytes / (scale.seconds + time.monotonic() - began), "p99": group["latency"]["p99_us"]}
    if cpu is not None:
        found["cpu"] = group["all_bytes"] / 1e6 / max((target.cpu_seconds() or 0) - cpu, 0.01)
    if written is not None and megabytes > 0:
        found["written"] = ((target.written_bytes() or 0) - written) / (3 * group["all_bytes"])
    target.delete(topic)
    return found


def run_tool(target: Target, tool: str, topic: str, *words: str) -> str:
    command = [*TOOLS, f"org.apache.kafka.tools.{tool}", "--bootstrap-server", target.bootstrap, "--topic", topic]
    done = subprocess.run([*command, *words, *target.options], capture_output=True, text=True)
    if done.returncode != 0:
        raise RuntimeError(f"{target.name}: {tool}: {(done.stdout + done.stderr)[-300:]}")
    return done.stdout


def measure_tools(target: Target, records: int) -> dict[str, float]:
    """Kafka's performance tools write the records and then read them, with their default settings."""
    topic = new_topic()
    target.produce(topic, "--partitions 100 --records 1 --rate 1", 0.1, 1)  # creates it and waits for its leaders
    cpu = target.cpu_seconds()
    sent = run_tool(target, "ProducerPerformance", topic, "--num-records", str(records), "--record-size", "1024", "--throughput", "-1")
    read = run_tool(target, "ConsumerPerformance", topic, "--num-records", str(records), "--timeout", "60000")
    if f"{records} records sent" not in sent or int(read.splitlines()[-1].split(",")[4]) < records:
        raise RuntimeError(f"{target.name}: Kafka's tools did not move {records} records: {sent[-200:]} {read[-200:]}")
    found = {} if cpu is None else {"cpu": records / max((target.cpu_seconds() or 0) - cpu, 0.01)}
    target.delete(topic)
    return found


def warm_up(peer: Target, scale: Scale, say: Callable[[str], None]) -> None:
    def one_pass() -> list[float]:
        short = Scale(4, 0, scale.threads)
        runs = [measure_produce(peer, workload, short) for workload in (REQUESTS, KEYED, LARGE)]
        return [run.get("cpu", run["rate"]) for run in runs]

    if scale.tool_records:
        measure_tools(peer, scale.tool_records)
    warm.until_steady(f"the {peer.name} cluster", one_pass, say, scale.warm_s)


def one_round(targets: Sequence[Target], scale: Scale, number: int, add: Add) -> None:
    """The first target is Ringmain. A peer runs with its defaults, and its result stands beside both durabilities."""

    def note(stem: str, target: Target, found: dict[str, float]) -> None:
        for measure, value in found.items():
            if f"{stem}-{measure}" in ROWS:
                add(number, f"{stem}-{measure}", target.name, value)

    for stem, workload in (("large", LARGE), ("small", SMALL), ("keyed", KEYED), ("paced", PACED), ("tools", "")):
        for target in targets[:: -1 if number % 2 else 1]:
            if not workload and not scale.tool_records:
                continue
            found = measure_produce(target, workload, scale) if workload else measure_tools(target, scale.tool_records)
            note(f"replicated-{stem}", target, found)
            if stem == "large":
                note("replicated-os", target, measure_produce(target, f"{workload} {OS}", scale) if target is targets[0] else found)


Goal = tuple[str, float] | None
_LARGE = "three replicas, 1 KiB records, 256 KiB batches"
_KEYED = "three replicas, 100 producers of keyed 1 KiB records, 288 partitions"
ROWS: dict[str, tuple[str, str, Goal, Goal]] = {
    "replicated-large-rate": (_LARGE, "MB/s until on disk", None, (">=", 1)),
    "replicated-large-cpu": (_LARGE, "MB per CPU-second of all", None, (">=", 3)),
    "replicated-large-written": (_LARGE, "bytes written per byte of log", None, None),
    "replicated-os-rate": (f"{_LARGE}, durability os", "MB/s until on disk", None, None),
    "replicated-os-cpu": (f"{_LARGE}, durability os", "MB per CPU-second of all", None, None),
    "replicated-small-cpu": ("three replicas, 100 B records, 1,000 per batch", "MB per CPU-second of all", None, None),
    "replicated-keyed-rate": (_KEYED, "MB/s until on disk", None, (">=", 1)),
    "replicated-keyed-cpu": (_KEYED, "MB per CPU-second of all", None, None),
    "replicated-keyed-written": (_KEYED, "bytes written per byte of log", None, None),
    "replicated-paced-p99": ("three replicas, 16 KiB batches at 16 MB/s", "p99, us", None, None),
    "replicated-tools-cpu": ("three replicas, Kafka's performance tools, 100 partitions", "records per CPU-second of all", None, (">=", 4)),
}
ABSOLUTE = {"replicated-large-written": 1.15, "replicated-keyed-written": 1.15}
SPEEDS = [row for row in ROWS if row.endswith(("-rate", "-cpu"))]
