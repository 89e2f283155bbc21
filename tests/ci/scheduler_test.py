"""The rules of the queue, on random sets of jobs in virtual time."""

from __future__ import annotations

import contextlib
import dataclasses
import io
import math
import random
import sys
import time
from pathlib import Path

sys.path[0] = str(Path(__file__).resolve().parents[2])

from tests.harness.results import Results
from tests.harness.runner import Case, Tier, run_queue
from tests.harness.scheduler import BACKGROUND_JOBS, LOAD_PER_CORE, SLOWDOWN, Job, Mode, Scheduler

CORES, MAX_JOBS = 2, 6


def simulate(jobs: list[Job], seconds: float = math.inf, times: dict[Job, float] | None = None) -> list[tuple[Job, list[Job]]]:
    """Each job in the order of the starts, with those that were running then. `times` gets the time of each start."""
    scheduler, starts, now = Scheduler(jobs, MAX_JOBS), [], 0.0
    ends: dict[Job, float] = {}
    while True:
        while job := scheduler.take(CORES, seconds - now):
            starts.append((job, list(ends)))
            ends[job] = now + job.seconds
            if times is not None:
                times[job] = now
        if not ends:
            return starts
        ended = min(ends, key=ends.__getitem__)
        now = ends.pop(ended)
        scheduler.finish(ended)


def may_run_together(jobs: list[Job]) -> bool:
    real = [job for job in jobs if job.mode != Mode.BACKGROUND]
    modes = {job.mode for job in real}
    if len(jobs) - len(real) > BACKGROUND_JOBS or len(real) > MAX_JOBS or len(modes) > 1:
        return False
    if Mode.ALONE in modes:
        return len(jobs) == 1
    return len(real) <= 1 or sum(job.load for job in real) <= CORES * LOAD_PER_CORE.get(real[0].mode, 0) + 1e-9


def problem_of(seed: int) -> str:
    chance = random.Random(seed)
    jobs = [
        Job(str(number), chance.choice([*Mode, Mode.SHARED]), chance.uniform(1, 99), chance.choice((0.1, 0.1, 0.7, 3)),
            str(chance.randrange(number)) if number and chance.random() < 0.3 else "")
        for number in range(chance.randrange(60))
    ]
    starts, started = simulate(jobs), {""}
    for job, running in starts:
        if job.after not in started - {other.name for other in running} or not may_run_together([job, *running]):
            return f"seed {seed}: {job} starts beside {running}"
        started.add(job.name)
    return "" if sorted(job for job, _ in starts) == sorted(jobs) else f"seed {seed}: not every job has run once"


def problem_with_optional_jobs(seed: int) -> str:
    chance = random.Random(seed)
    jobs = [Job(str(number), chance.choice([*Mode, Mode.SHARED]), chance.uniform(1, 99), chance.choice((0.1, 0.7, 2)), "", chance.random() < 0.6)
            for number in range(chance.randrange(60))]
    seconds, required = chance.uniform(0, 1500), [job for job in jobs if not job.is_optional]
    alone: dict[Job, float] = {}
    times: dict[Job, float] = {}
    simulate(required, times=alone)
    for job, running in simulate(jobs, seconds, times):
        if not may_run_together([job, *running]) or (job.is_optional and times[job] + SLOWDOWN * job.seconds > seconds):
            return f"seed {seed}: {job} starts at {times[job]} of {seconds} s, beside {running}"
    delayed = [job for job in required if job not in times or (job.mode != Mode.BACKGROUND and times[job] != alone[job])]
    return f"seed {seed}: optional jobs have delayed {delayed}" if delayed else ""


def check_optional_jobs(results: Results) -> None:
    def started(seconds: float, *jobs: Job) -> list[str]:
        return [job.name for job, _ in simulate(list(jobs), seconds)]

    problems = list(filter(None, map(problem_with_optional_jobs, range(300))))
    results.check("optional jobs end in time, and delay no required test", not problems, problems[:1])
    short, long = (Job(name, Mode.SHARED, seconds, 0.5, is_optional=True) for name, seconds in (("short", 10), ("long", 90)))
    results.check("they keep their order", started(999, short, long) == ["short", "long"])
    results.check("one that is too long holds back no other", started(50, long, short) == ["short"])
    apart, later = short._replace(name="apart", mode=Mode.APART), short._replace(name="later")
    results.check("one that runs apart is not overtaken", started(999, short, apart, later) == ["short", "apart", "later"])
    build = Job("build", Mode.BACKGROUND, 100, 2)
    results.check("they leave background work the time that it needs", started(110, build, short) == ["build"])
    results.check("and run beside it if there is more", simulate([build, short], 200)[1] == (short, [build]))
    results.check("a job is left out with its build", not started(50, build._replace(is_optional=True), short._replace(after="build")))


def check_slow_preparation(results: Results) -> None:
    quick = Case("quick", Tier.ALL, (), 2, list, "part")
    slow, reserved = (dataclasses.replace(quick, name=name, prepare=lambda: time.sleep(60)) for name in ("slow", "reserved"))
    with contextlib.redirect_stdout(io.StringIO()):
        ended = [case.name for case, _ in run_queue([reserved], MAX_JOBS, [quick, slow], 2, {"reserved": 1})]
    results.check("a test whose preparation does not fit is left out, and does not fail", ended == ["quick"], ended)


def main() -> int:
    results = Results("scheduler")
    problems = list(filter(None, map(problem_of, range(300))))
    results.check("every job runs once, after its build, and only beside what its mode allows", not problems, problems[:1])
    starts = simulate([Job(str(seconds), Mode.SHARED, seconds, 0.1) for seconds in range(1, 10)])
    results.check("the longest start first", [job.seconds for job, _ in starts] == list(range(9, 0, -1)))
    results.check("light jobs use all slots", max(len(running) for _, running in starts) == MAX_JOBS - 1)
    starts = simulate([Job("long", Mode.SHARED, 99, 0.5), Job("heavy", Mode.SHARED, 9, 2), Job("light", Mode.SHARED, 1, 0.1)])
    results.check("a heavy job that does not fit holds back no other", starts[1][0].name == "light")
    starts = simulate([Job("apart", Mode.APART, 9, 0.1), Job("build", Mode.BACKGROUND, 9, 2)])
    results.check("background work runs beside a job that runs apart", starts[1][1])
    check_optional_jobs(results)
    check_slow_preparation(results)
    return results.finish()


if __name__ == "__main__":
    sys.exit(main())
