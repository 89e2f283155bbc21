"""Decides which test of a queue starts next. It starts nothing itself, and has no clock.

Most tests of real processes wait more than they compute. They start longest first, for as long as their expected load fits the
machine. Builds and simulations run beside them at a low priority, and use the processor time that is left."""

from __future__ import annotations

import enum
from collections.abc import Iterable
from typing import NamedTuple


class Mode(enum.IntEnum):
    """What may run beside a test. The strictest run first, while there is still background work for the idle cores."""

    ALONE = 0  # nothing, because it measures the speed of the program or of the disk
    APART = 1  # only background work, because it has a time limit of about a second, or needs most of the cores itself
    TIMED = 2  # background work and other timed tests, on half of the cores
    SHARED = 3  # background work and other shared tests
    BACKGROUND = 4  # anything, because it only computes


LOAD_PER_CORE = {Mode.TIMED: 0.5, Mode.SHARED: 1.1}
BACKGROUND_JOBS = 2  # Each uses all cores, except while it links or waits for its last seed.


class Job(NamedTuple):
    name: str
    mode: Mode
    seconds: float  # expected
    load: float  # the number of cores that it keeps busy on average
    after: str = ""  # the name of a job that must have ended


class Scheduler:
    def __init__(self, jobs: Iterable[Job], max_jobs: int) -> None:
        self.max_jobs = max_jobs
        self.waiting = list(jobs)
        self.running: list[Job] = []
        awaited = {job.after for job in self.waiting}
        self.waiting.sort(key=lambda job: (job.mode, job.name not in awaited, -job.seconds))

    def _fits(self, job: Job, cores: float) -> bool:
        others = [other for other in self.running if other.mode != Mode.BACKGROUND]
        if job.mode == Mode.ALONE or any(other.mode == Mode.ALONE for other in others):
            return not self.running
        if job.mode == Mode.BACKGROUND:
            return len(self.running) - len(others) < BACKGROUND_JOBS
        if not others:
            return True
        if job.mode == Mode.APART or job.mode != others[0].mode or len(others) >= self.max_jobs:
            return False
        return job.load + sum(other.load for other in others) <= LOAD_PER_CORE[job.mode] * cores

    def take(self, cores: float) -> Job | None:
        """The job to start now, or None if a running one must end first."""
        unfinished = {job.name for job in (*self.waiting, *self.running)}
        for job in self.waiting:
            if job.after not in unfinished and self._fits(job, cores):
                self.waiting.remove(job)
                self.running.append(job)
                return job
        return None

    def finish(self, job: Job) -> None:
        self.running.remove(job)
