"""A bare loop of synchronous writes that runs on a broker's disk while a latency is measured.

A disk that pauses delays every broker that waits for it. Only a loop from the same seconds tells such a pause from the broker's own."""

from __future__ import annotations

import contextlib
import os
from collections.abc import Iterator
from pathlib import Path

import tail_client
from servers import Cores

RATE, WRITE_BYTES = 100, 4096  # little enough not to slow down the broker
US_PER_MS = 1000


class Latency(float):
    """`bare` is the same quantile of the loop, in the same unit."""

    bare: float


class Loop:
    def __init__(self, samples: tail_client.Samples | None) -> None:
        self._samples = samples

    def keep_last(self, seconds: float) -> None:
        """Leaves out the time in which the load has created its topic and warmed up."""
        if self._samples:
            self._samples.began = self._samples.ended - seconds

    def beside(self, value: float, quantile: str, units_per_ms: int = 1) -> float:
        if not self._samples:
            return value
        latency = Latency(value)
        latency.bare = self._samples.quantiles_ms(tail_client.Kind.ACK)[quantile] * units_per_ms
        return latency

    def beside_report(self, latency: dict[str, float]) -> dict[str, float]:
        """For the latencies of `ringmain bench --json`."""
        keys = {f"{quantile.replace('.', '')}_us": quantile for quantile in tail_client.QUANTILES}
        return {key: self.beside(value, keys[key], US_PER_MS) if key in keys else value for key, value in latency.items()}


def describe() -> str:
    if not os.path.exists(tail_client.PROGRAM):
        return "No bare loop ran beside the latencies: it needs `make bench-programs`."
    return f"The bare loop beside a latency is the same quantile of {RATE} synchronous writes a second, on the same disk in the same seconds."


@contextlib.contextmanager
def running(directory: str | Path | None) -> Iterator[Loop]:
    """The figures are there after the block. Without a directory no loop runs."""
    if directory is None or not os.path.exists(tail_client.PROGRAM):
        yield Loop(None)
        return
    with tail_client.sampling("bare", directory, RATE, WRITE_BYTES, prefix=Cores.pin(Cores().load)) as samples:
        yield Loop(samples)
