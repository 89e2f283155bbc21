"""The rules of the queue, on random sets of jobs in virtual time."""

from __future__ import annotations

import random
import sys
from pathlib import Path

sys.path[0] = str(Path(__file__).resolve().parents[2])

from tests.harness.results import Results
from tests.harness.scheduler import BACKGROUND_JOBS, LOAD_PER_CORE, Job, Mode, Scheduler

CORES, MAX_JOBS = 2, 6


def simulate(jobs: list[Job]) -> list[tuple[Job, list[Job]]]:
    """Each job in the order of the starts, with those that were running then."""
    scheduler, starts, now = Scheduler(jobs, MAX_JOBS), [], 0.0
    ends: dict[Job, float] = {}
    while True:
        while job := scheduler.take(CORES):
            starts.append((job, list(ends)))
            ends[job] = now + job.seconds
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
    return results.finish()


if __name__ == "__main__":
    sys.exit(main())
