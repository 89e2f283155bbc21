"""Divides a limited time between the changed scenarios and the due share.

The first changed scenarios have a small reserve, so that they also run on a slow machine. All other tests are optional: the scheduler
starts one only if it would end in time (tests/harness/scheduler.py)."""

from __future__ import annotations

import hashlib
import itertools
from collections.abc import Iterable, Mapping

from tests.harness.costs import Cost
from tests.harness.runner import CORES, Case, job_of, optional_job_of
from tests.harness.scheduler import Mode

QUEUE_SECONDS = 1240  # What remains of CI's 30 minutes on two cores, after README's test command and a margin.
RESERVE_SECONDS = 30  # of the whole machine
LONGEST_RESERVED_SECONDS = 120


def shuffled(cases: Iterable[Case], commit: str) -> list[Case]:
    """One commit always takes the same of several equal tests, and the next one takes others."""
    return sorted(cases, key=lambda case: hashlib.sha256(f"{commit} {case.name}".encode()).digest())


def reserved(changed: list[Case], measured: Mapping[str, Cost]) -> list[Case]:
    """A test that shares the machine is charged for its CPU time, and any other for its whole time."""
    taken, left = [], float(RESERVE_SECONDS)
    for case in changed:
        job = job_of(case, measured)
        price = job.seconds * (job.load / CORES if case.mode == Mode.SHARED else 1)
        if price <= left and optional_job_of(case, measured).seconds <= LONGEST_RESERVED_SECONDS and not case.after:
            taken.append(case)
            left -= price
    return taken


def in_turns(changed: list[Case], due: list[Case]) -> list[Case]:
    """One of each in turn, so that neither takes all the time."""
    return list({case.name: case for pair in itertools.zip_longest(changed, due) for case in pair if case}.values())
