"""The time from the launch of a new broker until it accepts clients.

A start waits for several fsyncs, and a disk that has just taken gigabytes can be slow for minutes. The starts are therefore measured before
any other workload has run, and before any other broker is up."""

from __future__ import annotations

import os
import signal
import time
from typing import Any

from servers import Kafka, Ringmain

ROUNDS = 5
SETTLE_S = 2
MOST_SPREAD = 3  # the median start as a multiple of the fastest one


def settle(bench: Any) -> None:
    if not bench.options.smoke:
        os.sync()
        time.sleep(SETTLE_S)


def measure(bench: Any) -> None:
    times_ms = []
    for number in range(1 if bench.options.smoke else ROUNDS):
        broker = Ringmain(bench.cores, f"{bench.directory}/start-{number}")
        settle(bench)
        try:
            times_ms.append(broker.start() * 1e3)
        finally:
            broker.stop(signal.SIGKILL)
        bench.found.add(number, "start-empty", broker.name, times_ms[-1])
        if bench.options.peer == "kafka":
            peer = Kafka(bench.cores, f"{bench.directory}/start-kafka-{number}")
            settle(bench)
            try:
                bench.found.add(number, "start-empty", peer.name, peer.start() * 1e3)
            finally:
                peer.stop()
    if sorted(times_ms)[len(times_ms) // 2] > MOST_SPREAD * min(times_ms):
        bench.note(f"The starts were DISTURBED: they took {min(times_ms):.0f} to {max(times_ms):.0f} ms. Repeat them on an idle machine.")
