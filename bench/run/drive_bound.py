"""The workloads drive-*: Java producers at the retention limit of brokers whose drives are the limit (drive_model.py).

Each run has a new cluster and new drives. bench/README.md has the method."""

from __future__ import annotations

import contextlib
import shutil
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import drive_model
import replicated
from cluster_lines import BASELINE
from drive_model import MODELS, Counters, Drive
from java_load import RECORD_BYTES, Jvm, Load, Side, idle_seconds
from servers import RINGMAIN

from tests.harness import nodes

WARM_S = 12
FILL_MAX_S = 180
MIB = 1 << 20


@dataclass(frozen=True)
class Workload:
    title: str
    producers: int
    partitions: int = 100
    linger_ms: int = 5
    words: str = ""  # for JavaLoad.java
    mb_per_s: int = 0  # offered; 0 is as much as the brokers take
    replicas: int = 1  # Each has a node and a drive.
    model: str = "nvme"
    file_system: str = "xfs"

    def topic_options(self, total_bytes: int) -> str:
        segment_bytes = min(max(total_bytes // self.partitions, MIB), 32 * MIB)
        return (f"--partitions {self.partitions} --replication-factor {self.replicas} --config min.insync.replicas={min(2, self.replicas)} "
                f"--config segment.bytes={segment_bytes} --config retention.bytes={segment_bytes // 2}")

    def load(self, warm_s: float) -> Load:
        words = f"producers={self.producers} linger.ms={self.linger_ms * MODELS[self.model].slowdown} warm={warm_s} {self.words}"
        return Load(self.title, words, rate=self.mb_per_s * 1_000_000 // RECORD_BYTES)


WORKLOADS = {
    "drive-one": Workload("one producer", 1),
    "drive-four": Workload("four producers", 4),
    "drive-large": Workload("four producers, 128 KiB batches, 288 partitions", 4, 288, 1, "batch.size=131072"),
    "drive-many": Workload("four producers, 1,000 partitions", 4, 1000),
    "drive-8": Workload("four producers at 8 MB/s", 4, mb_per_s=8),
    "drive-15": Workload("four producers at 15 MB/s", 4, mb_per_s=15),
    "drive-replicated": Workload("one producer, three replicas", 1, replicas=3),
    "drive-ext4": Workload("four producers, ext4", 4, file_system="ext4"),
    "drive-gp3": Workload("four producers, a cloud volume", 4, model="gp3"),
}
SETS = {"drive": list(WORKLOADS)}
UNITS = {
    "rate": "MB/s", "written": "bytes written per byte of log", "writes": "writes per MB", "busy": "% of the time that the drives are busy",
    "idle": "% of the time that the cores are idle", "p50": "acknowledgement p50, ms", "p99": "acknowledgement p99, ms",
}
ABSOLUTE = {"drive-one-written": 1.3, "drive-four-written": 1.15, "drive-15-p50": 300}


def settings_of(workload: Workload, is_ringmain: bool) -> dict[str, str]:
    """Periodic writes are as much rarer as the drive is slower. Segments are small, so that a run rolls and deletes many."""
    slowdown = MODELS[workload.model].slowdown
    settings = {"log.retention.check.interval.ms": 2000, "log.segment.delete.delay.ms": 1000, "metadata.max.idle.interval.ms": 500 * slowdown,
                "replica.high.watermark.checkpoint.interval.ms": 5000 * slowdown, "log.flush.offset.checkpoint.interval.ms": 60000 * slowdown}
    if is_ringmain:
        settings |= {"ringmain.shards": 4 if workload.replicas == 1 else 1, "ringmain.flush.interval.ms": 1000 * slowdown,
                     "ringmain.journal.linger.us": min(1000 * slowdown, 10000)}
    else:
        settings |= {"log.initial.task.delay.ms": 1000, "log.index.size.max.bytes": 256 << 10, "broker.session.timeout.ms": 60000}
    return {key: str(value) for key, value in settings.items()}


def start(bench: Any, stack: contextlib.ExitStack, name: str, binary: str | None, workload: Workload) -> tuple[Side, list[Drive]]:
    paths = [Path(bench.directory) / bench.topic("drive") for _ in range(workload.replicas)]
    drives = [Drive(stack, path, MODELS[workload.model], workload.file_system) for path in paths]

    def configure(cluster: nodes.Cluster) -> None:
        cluster.settings |= settings_of(workload, binary is not None)
        for node, path in zip(cluster.nodes, paths, strict=True):
            node.settings["log.dirs"] = str(path / "data")

    side = Side(replicated.start_cluster(bench, stack, name, binary, None, configure, workload.replicas), (), "")
    for drive in drives:
        stack.callback(drive.set_limited, False)  # before the nodes are killed
    side.topic = "load"
    side.target.command("topic", "create", side.topic, *workload.topic_options((64 if bench.options.smoke else 512) * MIB).split())
    return side, drives


def reach_retention_limit(jvm: Jvm, side: Side) -> None:
    """On drives without limits. It also warms up the JVMs."""

    def deletes() -> bool:
        jvm.prepare(side, Load("filling the logs"), 3)
        return bool(jvm.run()["deleted"] > 0)

    if not nodes.wait_for(deletes, FILL_MAX_S, 0):
        raise RuntimeError(f"{side.target.name} deletes no segments at the retention limit")
    side.target.sync()


def read_counters(drives: list[Drive]) -> tuple[float, float, Counters]:
    """The time, the idle time of a core, and the counters of a drive, on average."""
    counters = Counters._make(sum(values) // len(drives) for values in zip(*map(Drive.counters, drives), strict=True))
    return time.monotonic(), idle_seconds(), counters


def measure(jvm: Jvm, side: Side, drives: list[Drive], workload: Workload, warm_s: float, seconds: float) -> dict[str, float]:
    jvm.prepare(side, workload.load(warm_s), warm_s + seconds)
    for drive in drives:
        drive.set_limited(True)
    with ThreadPoolExecutor() as pool:
        running = pool.submit(jvm.run)
        time.sleep(warm_s)
        began, idle_before, before = read_counters(drives)
        time.sleep(seconds)
        ended, idle_after, after = read_counters(drives)
        for drive in drives if not workload.mb_per_s else ():  # The producers' buffers would take seconds.
            drive.set_limited(False)
        report = running.result()
    elapsed_s = ended - began
    log_bytes = report["sustained"] * report["bytes"] / report["records"] * elapsed_s
    if not log_bytes:
        raise RuntimeError(f"{side.target.name} has acknowledged nothing in {seconds} s")
    return {key: report[key] for key in ("p50", "p99") if key in report} | {
        "rate": log_bytes / elapsed_s / 1e6, "written": (after.written_bytes - before.written_bytes) / log_bytes,
        "writes": 1e6 * (after.writes - before.writes) / log_bytes, "busy": (after.busy_ns - before.busy_ns) / 1e7 / elapsed_s,
        "idle": 100 * (idle_after - idle_before) / elapsed_s,
    }


def run_once(bench: Any, jvm: Jvm, name: str, binary: str | None, key: str) -> dict[str, float]:
    workload, options = WORKLOADS[key], bench.options
    with contextlib.ExitStack() as stack:
        side, drives = start(bench, stack, name, binary, workload)
        reach_retention_limit(jvm, side)
        figures = measure(jvm, side, drives, workload, 2 if options.smoke else WARM_S, options.drive_seconds)
    bench.say(f"  {key}, {name}: " + ", ".join(f"{measure} {value:.4g}" for measure, value in sorted(figures.items())))
    bench.raw.append({"target": name, "workload": key, "options": [], "report": figures})
    if not workload.mb_per_s and figures["busy"] < 90:
        bench.note(f"In {key}, the drive was NOT the limit of {name}: it was idle for more than a tenth of the time.")
    if workload.mb_per_s and (figures["idle"] < 50 or figures["rate"] < 0.97 * workload.mb_per_s):
        bench.note(f"In {key}, {name} did NOT sustain the rate with half of the cores idle, so its latency is not comparable.")
    return figures


def chosen(bench: Any) -> list[str]:
    keys = [key for key in WORKLOADS if key in bench.options.only or not (bench.options.only or bench.options.smoke)]
    kernel = "" if drive_model.can_limit_dirty_pages() else "Linux 6.2"
    if keys and kernel and bench.options.smoke:
        bench.note(f"The drives' dirty pages were NOT limited, because that needs {kernel}.")
        kernel = ""
    for key in keys.copy():
        if lacking := drive_model.missing(WORKLOADS[key].file_system) or kernel or ("" if shutil.which("java") else "Java"):
            keys.remove(key)
            (bench.failures.append if bench.options.only else bench.note)(f"The workload {key} was left out: it needs {lacking}.")
    return keys


def run(bench: Any, found: Any, _: int) -> None:
    options, keys = bench.options, chosen(bench)
    if not keys:
        return
    targets: list[tuple[str, str | None]] = [("ringmain", RINGMAIN)]
    targets += [(BASELINE, options.baseline)] * bool(options.baseline) + [("kafka", None)] * (options.peer == "kafka")
    with contextlib.ExitStack() as stack:
        jvm = Jvm(bench, stack, ())
        for key, number in ((key, number) for key in keys for number in range(options.drive_rounds)):
            turn = number % len(targets)
            for name, binary in targets[turn:] + targets[:turn]:
                for measure_name, value in run_once(bench, jvm, name, binary, key).items():
                    row = f"{key}-{measure_name}"
                    found.described[row] = (f"drive-bound, {WORKLOADS[key].title}", UNITS[measure_name], None, None)
                    found.add(number, row, name, value)
