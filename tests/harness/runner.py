"""Selects tests by name and tier, runs each in a process of its own, and counts the results."""

from __future__ import annotations

import argparse
import contextlib
import enum
import importlib
import mmap
import os
import pickle
import random
import signal
import sys
import time
import traceback
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import NamedTuple, NoReturn

from tests.harness import costs
from tests.harness.costs import Cost
from tests.harness.nodes import TOP, end_with_parent
from tests.harness.requirements import Need, missing
from tests.harness.results import Results, Skip, Totals
from tests.harness.scheduler import Job, Mode, Scheduler
from tests.harness.stalls import StealTime

PREPARE_SECONDS = 3600
CORES = len(os.sched_getaffinity(0))


class Tier(enum.Enum):
    """The run that a test belongs to. docs/HACKING.md describes them."""

    CHECK = "check"  # `make check`, with which CI begins
    CI = "ci"
    PRODUCT = "product"
    DEPLOYMENT = "deployment"
    RELEASE = "release"


@dataclass(frozen=True)
class Case:
    name: str
    tier: Tier
    needs: tuple[Need, ...]
    seconds: int  # it fails when it takes longer
    run: Callable[[], list[str] | Totals]  # returns the problems that it found, or the totals of a whole suite
    part: str  # the tests that can be selected together, such as "peers"
    prepare: Callable[[], object] = lambda: None  # downloads and builds, which do not count towards `seconds`
    mode: Mode = Mode.SHARED
    after: str = ""  # the name of a case that must pass first, such as a build
    sources: tuple[str, ...] = ()  # a suite's command, or the files of a scenario and its runner; they lead to its other inputs


class Outcome(NamedTuple):
    totals: Totals
    cost: Cost = Cost(0, 0)


class TimeLimit(BaseException):
    """Not an Exception, so that a test's retry loop does not swallow it."""


def import_all(paths: Iterable[Path], package: str = "") -> None:
    for path in sorted(paths):
        importlib.import_module(package + path.stem)


def name_of(function: Callable[..., object]) -> str:
    return f"{function.__module__.rpartition('.')[2]}.{function.__name__}"


def file_of(function: Callable[..., object]) -> str:
    return os.path.relpath(str(sys.modules[function.__module__].__file__), TOP)


def make_parser(description: str | None) -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(description=description, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("binary")
    parser.add_argument("names", nargs="*", help="run the tests whose name contains one of these")
    parser.add_argument("--tier", action="append", choices=[tier.value for tier in Tier], help="run the tests of exactly this tier")
    parser.add_argument("--jobs", type=int, default=1, help="the most tests to run in parallel")
    parser.add_argument("--list", action="store_true", help="print the selected tests instead of running them")
    return parser


def _raise_time_limit(number: int, frame: object) -> NoReturn:
    raise TimeLimit("the test did not finish in time")


def _skipped(case: Case, reason: object) -> Outcome:
    results = Results(case.part)
    results.skip(case.name, reason)
    return Outcome(results.totals())


def _failed(case: Case, reason: str) -> Outcome:
    print(f"FAILED {case.name}: {reason}", flush=True)
    return Outcome(Totals(failed=1))


def _cpu_seconds() -> float:
    with contextlib.suppress(ChildProcessError):  # A child's time counts once it has been waited for.
        while os.waitpid(-1, os.WNOHANG)[0]:
            pass
    return sum(os.times()[:4])


def _run_in_child(case: Case) -> Outcome:
    end_with_parent()
    signal.signal(signal.SIGALRM, _raise_time_limit)
    random.seed(case.name)
    began, cpu_before = time.monotonic(), 0.0
    try:
        signal.alarm(PREPARE_SECONDS)
        case.prepare()
        began, cpu_before = time.monotonic(), _cpu_seconds()
        signal.alarm(case.seconds)
        result = case.run()
    except Skip as reason:
        return _skipped(case, reason)
    except (Exception, TimeLimit) as error:
        frames = traceback.extract_tb(error.__traceback__)[2:]
        result = [f"{type(error).__name__}: {error}", *getattr(error, "__notes__", [])]
        result += [f"{Path(frame.filename).name}:{frame.lineno}: {frame.line}" for frame in frames]
    totals, problems = (result, []) if isinstance(result, Totals) else (Totals(failed=1) if result else Totals(passed=1), result)
    cost = Cost(time.monotonic() - began, _cpu_seconds() - cpu_before)
    verdict = "FAILED" if totals.failed else "passed" if totals.passed else "skipped"
    print("\n    ".join([f"{verdict} {case.name} in {cost.seconds:.0f} s", *problems]))
    return Outcome(totals, cost)


def _fork(case: Case, outcome: mmap.mmap) -> int:
    sys.stdout.flush()
    pid = os.fork()
    if pid == 0:
        try:
            outcome.write(pickle.dumps(_run_in_child(case)))
            sys.stdout.flush()
            os._exit(0)
        finally:
            os._exit(1)
    return pid


def job_of(case: Case, measured: Mapping[str, Cost]) -> Job:
    """A test without a measurement is taken to last a twentieth of its limit."""
    load = 0.7 if {Need.KAFKA, Need.CHROMIUM} & set(case.needs) else 0.35
    cost = measured.get(case.name, Cost(case.seconds / 20, load * case.seconds / 20))
    return Job(case.name, case.mode, cost.seconds, cost.load, case.after)


def run_queue(cases: Sequence[Case], max_jobs: int) -> Iterator[tuple[Case, Outcome]]:
    """Yields each case when it has ended."""
    by_name, measured = {case.name: case for case in cases}, costs.read()
    assert len(by_name) == len(cases), f"two tests are named {[case.name for case in cases if by_name[case.name] is not case]}"
    signal.signal(signal.SIGINT, signal.default_int_handler)  # a shell's background job ignores it, and so would the programs under test
    scheduler = Scheduler((job_of(case, measured) for case in cases), max_jobs)
    steal = StealTime()
    running: dict[int, tuple[Job, mmap.mmap]] = {}
    totals: dict[str, Totals] = {}
    while scheduler.waiting or running:
        if job := scheduler.take(CORES * max(1 - steal.recent_share(), 0.5)):
            case = by_name[job.name]
            if reason := missing(case.needs):
                outcome = _skipped(case, reason)
            elif case.after and not totals[case.after].is_complete_pass:
                outcome = (_failed if totals[case.after].failed else _skipped)(case, f'it needs "{case.after}"')
            else:
                memory = mmap.mmap(-1, mmap.PAGESIZE)
                running[_fork(case, memory)] = (job, memory)
                continue
        else:
            pid, status = os.wait()
            job, memory = running.pop(pid)
            case, code = by_name[job.name], os.waitstatus_to_exitcode(status)
            outcome = pickle.loads(memory) if code == 0 and memory[0] else _failed(case, f"ended early with status {code}")
        scheduler.finish(job)
        totals[job.name] = outcome.totals
        yield case, outcome


def run_cases(suite: str, cases: Sequence[Case], arguments: argparse.Namespace) -> int:
    """Returns the exit status. A name that selects nothing is a failure."""
    results = Results(suite)
    cases = [case for case in cases if not arguments.tier or case.tier.value in arguments.tier]
    for part in arguments.names:
        if not any(part in case.name for case in cases):
            results.check(f"no test matches {part!r}", False)
    cases = [case for case in cases if not arguments.names or any(part in case.name for part in arguments.names)]
    if arguments.list:
        for case in cases:
            print(f"{case.tier.value:11}{case.name}", *sorted({need.name.lower() for need in case.needs}))
        return int(results.failed > 0)
    for _, outcome in run_queue(cases, arguments.jobs):
        results.add(outcome.totals)
    return results.finish()
