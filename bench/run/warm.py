"""Warms up a peer until its JIT compiler has finished, and detects a peer that still gets faster while it is measured."""

from __future__ import annotations

import time
from collections.abc import Callable, Sequence
from statistics import geometric_mean

GAIN = 1.1  # a pass that beats the best one before by less than this is no improvement
PASSES_MAX = 30


def until_steady(name: str, one_pass: Callable[[], Sequence[float]], say: Callable[[str], None], least_s: float) -> None:
    """Repeats a pass, which returns one speed for each workload, until two in a row are no improvement."""
    began, best, steady = time.monotonic(), 0.0, 0
    for number in range(1, PASSES_MAX + 1):
        speed = geometric_mean(one_pass())
        say(f"warming {name}, pass {number}: {speed:.4g}")
        steady = steady + 1 if speed < GAIN * best else 0
        best = max(best, speed)
        if steady >= 2 and time.monotonic() - began >= least_s:
            return
    if steady < 2:
        raise RuntimeError(f"{name} was still getting faster after {PASSES_MAX} passes of warming")


def for_seconds(name: str, one_pass: Callable[[], Sequence[float]], say: Callable[[str], None], seconds: float) -> str:
    """Repeats a pass for a fixed time. Returns a sentence for the report that says whether that was enough."""
    began = time.monotonic()
    speeds: list[float] = []
    while not speeds or time.monotonic() - began < seconds:
        speeds.append(geometric_mean(one_pass()))
        say(f"warming {name}, pass {len(speeds)}: {speeds[-1]:.4g}")
    is_steady = len(speeds) > 2 and all(speeds[i] < GAIN * max(speeds[:i]) for i in (-2, -1))
    passes = ", ".join(f"{speed:.3g}" for speed in speeds)
    return f"After a fixed warm-up of {seconds:.0f} s, {name} was {'steady' if is_steady else 'NOT yet steady'} (passes: {passes})."


def is_rising(rows: Sequence[Sequence[dict[str, float]]], peer: str) -> bool:
    """Whether the peer's speed rose in every round, by 20 % in all, both absolutely and against Ringmain.

    Each row has the speeds of each round by target. A machine that gets faster raises both, and does not count."""
    rows = [row for row in rows if all(one.get(peer) and one.get("ringmain") for one in row)]
    rounds = min((len(row) for row in rows), default=0)
    if rounds < 3:
        return False
    absolute = [geometric_mean(row[i][peer] for row in rows) for i in range(rounds)]
    relative = [geometric_mean(row[i][peer] / row[i]["ringmain"] for row in rows) for i in range(rounds)]
    return all(speeds == sorted(speeds) and speeds[-1] > 1.2 * speeds[0] for speeds in (absolute, relative))
