"""Lines for both levels of durability: acknowledged by the page cache (os), or when it is on the device (flushed)."""
from __future__ import annotations

import itertools
import json
import os
import signal
import subprocess
import time
from typing import Any

from servers import LIMIT, Cores, Ringmain, give_back_space, remove, written_bytes

RATE = 50e6
LEVELS = ("os", "flushed")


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
        report = bench.latency(server, "produce", ["--connections", 8, "--in-flight", 64, "--batch-bytes", 16384,
                                                   "--record-bytes", 100, "--acks", "all", "--rate", rate, "--partitions",
                                                   16, "--topic", bench.topic("small"), "--delete"] + config)
        results[server.name] = report["latency"]
    for name, numbers in results.items():
        found.add(number, "durable-small-p50", name, numbers["p50_us"])
        found.add(number, "durable-small-p99", name, numbers["p99_us"])
        found.add(number, "durable-small-due", name, numbers.get("due_p99_us", numbers["p99_us"]))


def partition_cost(bench: Any, found: Any, _: int) -> None:
    """16 and 1,000 partitions at one rate, for each level, from the first request to a new topic on a new broker."""
    many, seconds = (100, 0.4) if bench.options.smoke else (1000, 5.0)
    counts = (("few", 16), ("many", many))
    for number, level, (name, count) in itertools.product(range(min(bench.options.rounds, 3)), LEVELS, counts):
        paced = ["--connections", 8, "--in-flight", 64, "--batch-bytes", 16384, "--record-bytes", 100, "--acks", "all",
                 "--rate", int(RATE / 16384), "--partitions", count, "--topic", "steady"]
        broker = Ringmain(bench.cores, f"{bench.directory}/{bench.topic('steady')}", [f"ringmain.durability={level}"],
                          cache=bench.caches.of("scratch"))
        try:
            broker.start()
            time.sleep(2 * bench.options.pause)  # its journal is created after the start
            report = bench.latency(broker, "produce", paced, seconds, 0)
            found.add(number, f"{level}-{name}-p99", "ringmain", report["latency"]["p99_us"])
            found.add(number, f"{level}-{name}-cpu", "ringmain", 1e9 / report["bytes_per_cpu_s"])
        finally:
            broker.stop(signal.SIGKILL)
            give_back_space(broker.directory)


def sequential_rate(bench: Any, megabytes: int) -> float:
    """MB/s of direct writes of 1 MiB to a new file, with one fsync at the end."""
    path = f"{bench.directory}/sequential"
    began = time.monotonic()
    subprocess.run(["dd", "if=/dev/zero", f"of={path}", "bs=1M", f"count={megabytes}", "oflag=direct", "conv=fsync",
                    "status=none"], check=True)
    rate = megabytes * 2**20 / 1e6 / (time.monotonic() - began)
    os.remove(path)
    return rate


def levels(bench: Any, found: Any, number: int) -> None:
    """Large batches for each level, at full load and at a steady rate; of Ringmain alone."""
    runs = [("flushed-paced", "flushed", ["--batch-bytes", 131072, "--rate", 763])]
    runs += [(f"{level}-full", level, ["--batch-bytes", 262144]) for level in LEVELS]
    for row, level, options in runs[::-1 if number % 2 else 1]:
        broker = Ringmain(bench.cores, f"{bench.directory}/levels", [f"ringmain.durability={level}"], cache=bench.caches.of("scratch"))
        try:
            broker.start()
            time.sleep(2 * bench.options.pause)
            os.sync()
            before = written_bytes(broker.pid)
            group = bench.run(broker, "produce", ["--connections", 8, "--in-flight", 5, "--record-bytes", 1024, "--acks",
                                                  "all", "--partitions", 12, *options], 2 * bench.options.seconds, 0)["groups"][0]
            found.add(number, f"{row}-written", "ringmain", (written_bytes(broker.pid) - before) / group["all_bytes"])
            found.add(number, f"{row}-rate", "ringmain", group["bytes_per_s"] / 1e6)
            found.add(number, f"{row}-cpu", "ringmain", 1e9 / group["bytes_per_cpu_s"])
        finally:
            broker.stop(signal.SIGKILL)
            remove(broker.directory)
    os.sync()
    found.add(number, "flushed-full-rate", "limit", sequential_rate(bench, 32 if bench.options.smoke else 768))


LINES = {"durable-small": small, "partition-cost": partition_cost, "levels": levels}

# row: title, number, suffix, goal against the limit, goal against the peer
Goal = tuple[str, float] | None
ROWS: dict[str, tuple[str, str, Goal, Goal]] = {
    "durable-small-p50": ("acks=all, flushed, 16 KiB, 50 MB/s, 16 partitions", "p50, us", ("<=", 1.5), None),
    "durable-small-p99": ("acks=all, flushed, 16 KiB, 50 MB/s, 16 partitions", "p99, us", None, None),
    "durable-small-due": ("acks=all, flushed, 16 KiB, 50 MB/s, 16 partitions", "p99 since due, us", None, None),
}
ABSOLUTE = {"flushed-full-written": 1.15, "flushed-paced-written": 1.15}
RELATIVE: dict[str, tuple[str, str, float, float]] = {"flushed-full-cpu": ("os-full-cpu", "<=", 1.25, 0)}
for _level in LEVELS:
    for _count, _name in (("few", "16"), ("many", "1,000")):
        _title = f"acks=all, {_level}, 16 KiB, 50 MB/s, {_name} new partitions"
        ROWS[f"{_level}-{_count}-p99"] = (_title, "p99, us", None, None)
        ROWS[f"{_level}-{_count}-cpu"] = (_title, "CPU-ms per MB", None, None)
    RELATIVE[f"{_level}-many-cpu"] = (f"{_level}-few-cpu", "<=", 1.25, 0)
for _row, _title in (("os-full", "os, 256 KiB batches at full load"), ("flushed-full", "flushed, 256 KiB batches at full load"),
                     ("flushed-paced", "flushed, 128 KiB batches at 100 MB/s")):
    ROWS[f"{_row}-rate"] = (f"acks=all, {_title}", "MB/s", (">=", 0.8) if _row == "flushed-full" else None, None)
    ROWS[f"{_row}-cpu"] = (f"acks=all, {_title}", "CPU-ms per MB", None, None)
    ROWS[f"{_row}-written"] = (f"acks=all, {_title}", "bytes written per byte of log", None, None)
