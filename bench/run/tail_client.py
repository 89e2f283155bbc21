"""Runs the clients of bench/tail, and reads their samples."""

from __future__ import annotations

import contextlib
import enum
import os
import struct
import subprocess
import tempfile
import time
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field

from servers import ROOT

from tests.harness.nodes import wait_for

PROGRAM = f"{ROOT}/build/bench/tail/tail"
PATIENCE_S = 300
QUANTILES = {"p50": 0.5, "p99": 0.99, "p99.9": 0.999, "max": 1.0}


class Kind(enum.IntEnum):
    """enum tail_kind"""

    ACK = 1
    END_TO_END = 2
    PING = 3
    MACHINE = 4


@dataclass
class Samples:
    """Only those count that were due in the window, whose ends are times of time.monotonic()."""

    began: float
    ended: float = 0
    rows: list[tuple[int, int, int]] = field(default_factory=list)  # struct tail_sample

    def quantiles_ms(self, kind: Kind) -> dict[str, float]:
        latencies = sorted(ns / 1e6 for of, due_ns, ns in self.rows if of == kind and self.began <= due_ns / 1e9 < self.ended)
        if not latencies:  # The window was shorter than one interval, or than a request that was already waiting.
            latencies = [ns / 1e6 for of, due_ns, ns in self.rows if of == kind and due_ns / 1e9 < self.ended][-1:]
        if not latencies:
            raise RuntimeError(f"there is no sample of the kind {kind.name}")
        return {name: latencies[min(int(share * len(latencies)), len(latencies) - 1)] for name, share in QUANTILES.items()}

    def timeline(self, step_s: float) -> list[tuple[float, float]]:
        """The seconds since the start of the window, and the slowest acknowledgement in ms of each step, also before the window."""
        slowest: dict[float, float] = {}
        for kind, due_ns, ns in self.rows:
            if kind == Kind.ACK:
                step = round((due_ns / 1e9 - self.began) // step_s * step_s, 3)
                slowest[step] = max(slowest.get(step, 0), round(ns / 1e6, 3))
        return sorted(slowest.items())


def run(*words: object) -> None:
    """A fill or a read. It would run on another machine, so it leaves the CPUs to the brokers."""
    done = subprocess.run(["nice", PROGRAM, *map(str, words)], stderr=subprocess.PIPE, text=True, timeout=PATIENCE_S)
    if done.returncode != 0:
        raise RuntimeError(done.stderr.strip())


@contextlib.contextmanager
def sampling(*words: object, lead_s: float = 0, prefix: Sequence[str] = ()) -> Iterator[Samples]:
    """The block is the window, and the load begins `lead_s` before it. The samples are there after the block."""
    command = [*prefix, PROGRAM, *map(str, words)]
    with (tempfile.TemporaryFile(dir="/dev/shm") as output,
          subprocess.Popen(command, stdin=subprocess.PIPE, stdout=output, stderr=subprocess.PIPE, text=True) as client):
        try:
            if not wait_for(lambda: os.fstat(output.fileno()).st_size > 0 or client.poll() is not None, PATIENCE_S, 0.01):
                raise RuntimeError("the load did not begin")
            time.sleep(lead_s)
            samples = Samples(time.monotonic())
            yield samples
            samples.ended = time.monotonic()
            errors = client.communicate(timeout=PATIENCE_S)[1]
        finally:
            client.kill()
        if client.returncode != 0:
            raise RuntimeError(errors.strip() or f"the load has ended with status {client.returncode}")
        output.seek(0)
        samples.rows = list(struct.iter_unpack("3q", output.read()))
