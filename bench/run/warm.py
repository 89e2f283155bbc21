"""Warms up a peer until its JIT compiler has finished, and detects a peer that still gets faster while it is measured."""

from __future__ import annotations

import contextlib
import time
from collections.abc import Callable, Sequence
from pathlib import Path
from statistics import geometric_mean
from typing import TypeVar

from servers import cpu_seconds

Result = TypeVar("Result")

GAIN = 1.1  # a pass that beats the best one before by less than this is no improvement
COMPILING_SHARE = 0.05  # of the JVM's CPU time; its speed stays level for minutes while much more than this goes to the compiler
WARMING_MAX_S = 1800


def compiler_seconds(pid: int) -> float:
    """The CPU time of HotSpot's compiler threads."""
    seconds = 0.0
    for thread in Path(f"/proc/{pid}/task").iterdir():
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # the thread has ended
            if "CompilerThre" in (thread / "comm").read_text():
                seconds += cpu_seconds(f"{pid}/task/{thread.name}")
    return seconds


def with_compiler_share(work: Callable[[], Result], pids: Sequence[int]) -> tuple[Result, float]:
    compiler_s, all_s = sum(map(compiler_seconds, pids)), sum(map(cpu_seconds, pids))
    result = work()
    return result, (sum(map(compiler_seconds, pids)) - compiler_s) / max(sum(map(cpu_seconds, pids)) - all_s, 0.01)


def repeat_while_compiling(name: str, work: Callable[[], Result], say: Callable[[str], None], pids: Sequence[int]) -> Result:
    """Other requests than those of the warm-up make a JVM discard compiled code and compile it again."""
    began = time.monotonic()
    while time.monotonic() - began < WARMING_MAX_S:
        result, share = with_compiler_share(work, pids)
        if share < COMPILING_SHARE:
            return result
        say(f"  {name} is repeated: it was compiling for {100 * share:.0f} % of its CPU time")
    raise RuntimeError(f"{name} was still compiling after {WARMING_MAX_S} s")


def until_steady(name: str, one_pass: Callable[[], Sequence[float]], say: Callable[[str], None], least_s: float,
                 pids: Sequence[int] = ()) -> None:
    """Repeats a pass, which returns one speed for each workload, until two in a row are no improvement and the JVMs hardly compile."""
    began, best, steady = time.monotonic(), 0.0, 0
    while steady < 2 or time.monotonic() - began < least_s:
        if time.monotonic() - began > WARMING_MAX_S:
            raise RuntimeError(f"{name} was still getting faster after {WARMING_MAX_S} s of warming")
        speeds, share = with_compiler_share(one_pass, pids)
        speed = geometric_mean(speeds)
        say(f"warming {name}: {speed:.4g}" + (f", compiling for {100 * share:.0f} % of its CPU time" if pids else ""))
        steady = steady + 1 if speed < GAIN * best and share < COMPILING_SHARE else 0
        best = max(best, speed)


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
