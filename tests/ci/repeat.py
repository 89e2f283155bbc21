"""Runs the new and changed tests 20 times under load, to find those that fail intermittently. With NAMEs, it runs those instead.

The load is one busy process for each core. A test that asks for an idle machine (tests/harness/scheduler.py) is repeated without it."""

from __future__ import annotations

import argparse
import contextlib
import os
import shlex
import subprocess
import sys
import tempfile
from collections import Counter
from collections.abc import Iterator, Sequence
from pathlib import Path

sys.path[0] = str(Path(__file__).resolve().parents[2])

from tests.ci.catalog import Catalog
from tests.ci.changes import Changes
from tests.ci.commands import Part
from tests.harness.nodes import TOP, end_with_parent
from tests.harness.results import Results
from tests.harness.runner import CORES, Case, Tier, run_queue
from tests.harness.scheduler import Mode

JOBS = 5 * CORES


@contextlib.contextmanager
def busy_processes(count: int) -> Iterator[None]:
    processes = [subprocess.Popen(["sh", "-c", "while :; do :; done"], preexec_fn=end_with_parent) for _ in range(count)]
    try:
        yield
    finally:
        for process in processes:
            process.kill()
            process.wait()


def unit_cases(sources: Sequence[str]) -> list[Case]:
    """They run apart from brokers, because the kernel counts the locked memory of all of a user's rings together."""
    command = "tests/support/run_unit.sh build " + shlex.quote("\n".join(sources))
    return [Part("unit", Tier.CHECK).suite(f"{len(sources)} unit test programs", 3600, command, Mode.APART)] if sources else []


def changed_cases(catalog: Catalog, since: str) -> list[Case]:
    try:
        changes = Changes(catalog.inputs, since)
    except ValueError as error:
        sys.exit(f"The changes are unknown, because {error}.")
    if not changes.files:
        sys.exit(f"No file has changed since {since}. Name an earlier commit with --since.")
    suites = list(filter(changes.has_suite, catalog.suites))
    long_suites = [case for case in suites if case.tier in (Tier.DEPLOYMENT, Tier.RELEASE)]
    for case in long_suites:
        print(f"The suite {case.name!r} has changed, but takes too long to be repeated unless it is named.", file=sys.stderr)
    return [*unit_cases(changes.unit_tests()), *filter(changes.has_scenario, catalog.scenarios), *(case for case in suites if case not in long_suites)]


def named_cases(catalog: Catalog, names: Sequence[str]) -> list[Case]:
    sources = [name for name in names if name.startswith("tests/unit/") and name in catalog.inputs.files]
    return [*unit_cases(sources), *catalog.named(name for name in names if name not in sources)]


def repeat(catalog: Catalog, cases: Sequence[Case], times: int) -> int:
    results, failures = Results("repetitions"), Counter[str]()
    loaded = [case for case in cases if case.mode >= Mode.SHARED or case.part == "unit"]
    for group, load in ((loaded, CORES), ([case for case in cases if case not in loaded], 0)):
        for number in range(1, times + 1) if group else ():
            print(f"### round {number} of {times}, {'under' if load else 'without'} load", flush=True)
            with busy_processes(load):
                for case, outcome in run_queue(catalog.with_builds(group), JOBS):
                    results.add(outcome.totals)
                    failures[case.name] += outcome.totals.failed > 0
    for name, count in (+failures).items():
        print(f"FAILED in {count} of {times} rounds: {name}")
    return results.finish()


def main(folder: str) -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("names", nargs="*", metavar="NAME", help="a part or a test as tests/ci/run.py lists it, or the source of a unit test")
    parser.add_argument("--since", default="main", metavar="REVISION", help="take the changes since this branch has left it; the default is main")
    parser.add_argument("--times", type=int, default=20)
    parser.add_argument("--list", action="store_true", help="print the tests instead of running them")
    arguments = parser.parse_intermixed_args()
    os.chdir(TOP)
    catalog = Catalog("build", folder)
    cases = named_cases(catalog, arguments.names) if arguments.names else changed_cases(catalog, arguments.since)
    if not cases:
        print(f"No test has changed since {arguments.since}.")
        return 0
    if arguments.list:
        print(*(case.name for case in cases), sep="\n")
        return 0
    catalog.prepare()
    return repeat(catalog, cases, arguments.times)


if __name__ == "__main__":
    with tempfile.TemporaryDirectory(prefix="ringmain-packaging-") as packaging_folder:
        sys.exit(main(packaging_folder))
