"""Share consumers (KIP-932): records that are delivered and accepted per CPU-second of the broker.

Four franz-go consumers read 100-byte records from four partitions, 500 to a fetch, and accept them all. Each run has a new group."""

from __future__ import annotations

import os
import shutil
import subprocess
from typing import Any

import warm
from servers import ROOT, Cores, cpu_seconds

PROGRAM = os.path.join(ROOT, "build", "bench", "share")
TOPIC = "share-queue"
CONSUMERS = 4
BATCH_BYTES = 16384
ROWS = {"share-cpu": ("4 share consumers, 100-byte records, 500 to a fetch", "records per CPU-second", None, (">=", 3))}


def measure(bench: Any, server: Any) -> float:
    seconds = bench.options.seconds * (1 if bench.options.smoke else 3)
    command = [*Cores.pin(bench.cores.load), PROGRAM, server.address, TOPIC, bench.topic("share"), str(CONSUMERS), str(seconds)]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as process:
        assert process.stdout is not None
        samples = [(int(line), cpu_seconds(server.pid)) for line in process.stdout]
    if process.returncode != 0:
        raise RuntimeError(f"the share consumers of {server.name} failed")
    (first, cpu_before), (last, cpu_after) = samples
    return (last - first) / max(float(cpu_after - cpu_before), 1 / os.sysconf("SC_CLK_TCK"))


def prepare(bench: Any, server: Any) -> None:
    bench.run(server, "produce", ["--topic", TOPIC, "--partitions", 4, "--batch-bytes", BATCH_BYTES, "--record-bytes", 100,
                                  "--connections", 4, "--in-flight", 5, "--rate", int(bench.options.fill / BATCH_BYTES)], 2.0, 0)
    if server is bench.peer and not bench.options.smoke:
        warm.until_steady(server.name, lambda: [measure(bench, server)], bench.say, 30, [server.pid])


def run(bench: Any, found: Any, number: int) -> None:
    if not shutil.which("go"):
        bench.say("  share: not measured, because go is not installed")
        return
    if number == 0:
        subprocess.run(["go", "build", "-o", PROGRAM, "."], cwd=os.path.join(ROOT, "bench", "share"), check=True)
        for server in bench.targets():
            prepare(bench, server)
    for server in bench.targets()[:: -1 if number % 2 else 1]:
        found.add(number, "share-cpu", server.name, measure(bench, server))
