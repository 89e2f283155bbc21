"""Detects stalls of the machine, for scenarios whose result depends on time.

A broker that does not run for half a second is fenced, rightly, so a stall causes warnings and longer waits. A scenario returns such
problems as TimingProblem. If each of its problems is one and coincides with a stall, the scenario runs again on a new cluster. It
passes only with a run that has no problem at all."""

from __future__ import annotations

import os
import re
import tempfile
import threading
import time
from collections.abc import Callable
from datetime import datetime
from pathlib import Path

from tests.harness.nodes import Node

ATTEMPTS = 3
STALL_SECONDS = 0.25
EFFECT_SECONDS = 5  # a fenced broker is back in every ISR so long after a stall


class TimingProblem(str):
    """A problem that a stall between two values of time.time(), or shortly before them, can cause."""

    begin: float
    end: float

    def __new__(cls, text: str, begin: float, end: float) -> TimingProblem:
        problem = super().__new__(cls, text)
        problem.begin, problem.end = begin, end
        return problem


def logged_problem(node: Node, line: str) -> str:
    """An unwanted line of a node's log. No stall explains an error."""
    text = f"node {node.id}: {line}"
    if match := re.search(r"(\d{4}-\S+Z) level=(info|warn)\b", line):
        logged = datetime.fromisoformat(match[1]).timestamp()
        return TimingProblem(text, logged, logged)
    return text


class StealTime:
    """The CPU time that the host of a virtual machine gives to other guests."""

    WINDOW_SECONDS = 10

    def __init__(self) -> None:
        self._measured, self._ticks, self._share = time.monotonic(), self._read_ticks(), 0.0

    @staticmethod
    def _read_ticks() -> list[int]:
        """The eighth column is the steal time (proc(5))."""
        return [int(word) for word in Path("/proc/stat").read_text().split()[1:9]]

    def recent_share(self) -> float:
        if time.monotonic() - self._measured >= self.WINDOW_SECONDS:
            ticks = self._read_ticks()
            self._share = (ticks[-1] - self._ticks[-1]) / max(sum(ticks) - sum(self._ticks), 1)
            self._measured, self._ticks = time.monotonic(), ticks
        return self._share


class StallMonitor:
    """Threads that notice when a CPU does not wake them in time, or when the disk of the tests delays an fsync."""

    def __init__(self) -> None:
        self._stalls: list[tuple[float, float]] = []
        self._is_done = threading.Event()
        self._threads = [threading.Thread(target=self._watch_cpu, args=(cpu,)) for cpu in os.sched_getaffinity(0)]
        self._threads.append(threading.Thread(target=self._watch_disk))

    def __enter__(self) -> StallMonitor:
        for thread in self._threads:
            thread.start()
        return self

    def __exit__(self, *error: object) -> None:
        self._is_done.set()
        for thread in self._threads:
            thread.join()

    def explains(self, problem: str) -> bool:
        return isinstance(problem, TimingProblem) and any(
            begin <= problem.end and problem.begin <= end + EFFECT_SECONDS for begin, end in self._stalls
        )

    def _watch_cpu(self, cpu: int) -> None:
        os.sched_setaffinity(threading.get_native_id(), {cpu})
        self._watch(0.05, lambda: None)

    def _watch_disk(self) -> None:
        def write() -> None:
            os.pwrite(file.fileno(), b"x", 0)
            os.fdatasync(file.fileno())

        with tempfile.TemporaryFile() as file:
            self._watch(0.2, write)

    def _watch(self, pause_seconds: float, probe: Callable[[], object]) -> None:
        before = time.time()
        while not self._is_done.wait(pause_seconds):
            probe()
            now = time.time()
            if now - before > pause_seconds + STALL_SECONDS:
                self._stalls.append((before, now))
            before = now
