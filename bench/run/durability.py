"""Lines for both levels of durability: acknowledged by the page cache (os), or when it is on the device (flushed)."""
from __future__ import annotations

import itertools
import json
import signal
import subprocess
from typing import Any

from servers import LIMIT, RINGMAIN, Cores, Ringmain, remove

RATE = 50e6
LEVELS = ("os", "flushed")


def latency(report: dict[str, Any]) -> dict[str, float]:
    return report["groups"][0]["latency"]


def device(bench: Any, batch_bytes: int, rate: float, seconds: float) -> dict[str, float]:
    """The same bytes by one loop of direct, durable writes into blocks that were written before."""
    done = subprocess.run(Cores.pin(bench.cores.broker[:1]) + [LIMIT, "sync", bench.directory, str(batch_bytes),
                                                               str(rate), str(seconds)],
                          stdout=subprocess.PIPE, text=True, check=True)
    return json.loads(done.stdout)


def small(bench: Any, found: Any, number: int) -> None:
    """acks=all, 16 KiB, 50 MB/s into 16 partitions."""
    rate = int(RATE / 16384)
    results = {"limit": device(bench, 16384, rate, bench.options.seconds)}
    for server in bench.targets():
        config = ["--config", "flush.messages=1"] if server.name != "ringmain" else []
        report = bench.run(server, "produce", ["--connections", 8, "--in-flight", 64, "--batch-bytes", 16384,
                                               "--record-bytes", 100, "--acks", "all", "--rate", rate, "--partitions",
                                               16, "--topic", bench.topic("small"), "--delete"] + config)
        results[server.name] = latency(report)
    for name, numbers in results.items():
        found.add(number, "durable-small-p50", name, numbers["p50_us"])
        found.add(number, "durable-small-p99", name, numbers["p99_us"])
        found.add(number, "durable-small-due", name, numbers.get("due_p99_us", numbers["p99_us"]))


def steady(bench: Any, found: Any, _: int) -> None:
    """Few and many partitions at one rate, for each level. Each number has a broker of its own, whose journal has come
    around before anything counts: from then on segments are flushed beside the load."""
    many, lap_seconds = (100, 0.5) if bench.options.smoke else (5000, 16.0)
    for name, count, warm_up in (("few", 16, 1.0), ("many", many, lap_seconds)):
        paced = ["--connections", 8, "--in-flight", 64, "--batch-bytes", 16384, "--record-bytes", 100, "--acks", "all",
                 "--rate", int(RATE / 16384), "--partitions", count, "--topic", "steady"]
        broker = Ringmain(bench.cores, f"{bench.directory}/steady")
        try:
            broker.start()
            bench.run(broker, "produce", paced, warm_up, 0)
            for number, level in itertools.product(range(bench.options.rounds), LEVELS):
                subprocess.run([RINGMAIN, "config", "alter", "topic", "steady", "--set", f"ringmain.durability={level}",
                                "--bootstrap", broker.address], stdout=subprocess.DEVNULL, check=True)
                report = bench.run(broker, "produce", paced)
                found.add(number, f"{level}-{name}-p99", "ringmain", latency(report)["p99_us"])
                found.add(number, f"{level}-{name}-cpu", "ringmain", 1e9 / report["groups"][0]["bytes_per_cpu_s"])
        finally:
            broker.stop(signal.SIGKILL)
            remove(broker.directory)


def levels(bench: Any, found: Any, number: int) -> None:
    """As much as goes, for each level; of Ringmain alone."""
    for level in LEVELS:
        config = ["--config", f"ringmain.durability={level}", "--acks", "all"]
        report = bench.run(bench.ringmain, "produce", ["--connections", 8, "--in-flight", 5, "--batch-bytes", 262144,
                                                       "--record-bytes", 1024, "--partitions", 4, "--topic",
                                                       bench.topic(f"{level}-full"), "--delete"] + config)
        found.add(number, f"{level}-full-rate", "ringmain", report["groups"][0]["bytes_per_s"] / 1e6)
        found.add(number, f"{level}-full-cpu", "ringmain", 1e9 / report["groups"][0]["bytes_per_cpu_s"])
    written = device(bench, 1 << 20, 200, bench.options.seconds)
    found.add(number, "flushed-full-rate", "limit", (1 << 20) / written["p50_us"])


LINES = {"durable-small": small, "steady": steady, "levels": levels}

# row: title, number, suffix, goal against the limit, goal against the peer
Goal = tuple[str, float] | None
ROWS: dict[str, tuple[str, str, Goal, Goal]] = {
    "durable-small-p50": ("acks=all, flushed, 16 KiB, 50 MB/s, 16 partitions", "p50, us", ("<=", 1.5), None),
    "durable-small-p99": ("acks=all, flushed, 16 KiB, 50 MB/s, 16 partitions", "p99, us", ("<=", 2), None),
    "durable-small-due": ("acks=all, flushed, 16 KiB, 50 MB/s, 16 partitions", "p99 since due, us", None, None),
}
RELATIVE: dict[str, tuple[str, str, float, float]] = {}
for _level in LEVELS:
    for _count, _name in (("few", "16"), ("many", "5,000")):
        _title = f"acks=all, {_level}, 16 KiB, 50 MB/s, {_name} partitions"
        ROWS[f"{_level}-{_count}-p99"] = (_title, "p99, us", None, None)
        ROWS[f"{_level}-{_count}-cpu"] = (_title, "CPU-ms per MB", None, None)
    RELATIVE[f"{_level}-many-p99"] = (f"{_level}-few-p99", "<=", 1.5, 0)
    RELATIVE[f"{_level}-many-cpu"] = (f"{_level}-few-cpu", "<=", 1.2, 0)
    _title = f"acks=all, {_level}, 1 KiB records, 256 KiB batches, as fast as it goes"
    ROWS[f"{_level}-full-rate"] = (_title, "MB/s", (">=", 0.6) if _level == "flushed" else None, None)
    ROWS[f"{_level}-full-cpu"] = (_title, "CPU-ms per MB", None, None)
RELATIVE["flushed-full-cpu"] = ("os-full-cpu", "<=", 1.3, 0)
