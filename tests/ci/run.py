"""Runs tests from one queue. Each NAME is a run, or a part or a test as --list prints it. docs/HACKING.md describes the runs:

  ci          what .ci/run adds to `make check FULL_CHECK=1`
  product     the other scenarios and seeds, new seeds, TSan, fuzzers, removed fixes and Apache Kafka nodes
  deployment  packages, Ansible, Kubernetes and emulators
  release     longer runs of those tests, and other projects' suites

The last three leave out each test that has passed on this machine with the same inputs, so they can be stopped and resumed."""

from __future__ import annotations

import argparse
import os
import signal
import sys
import tempfile
import time
from collections import defaultdict
from pathlib import Path

sys.path[0] = str(Path(__file__).resolve().parents[2])

from tests.ci.catalog import Catalog
from tests.ci.passes import Passes, inputs_of
from tests.harness import costs
from tests.harness.cache import CACHE
from tests.harness.nodes import TOP
from tests.harness.results import Results, Totals
from tests.harness.runner import CORES, Case, Outcome, Tier, run_queue

PROGRAM = "python3 tests/ci/run.py"
RESUMED = (Tier.PRODUCT, Tier.DEPLOYMENT, Tier.RELEASE)


def print_times(catalog: Catalog, outcomes: dict[str, Outcome]) -> None:
    spent: dict[str, list[costs.Cost]] = defaultdict(list)
    for name, outcome in outcomes.items():
        spent[catalog.cases[name].part].append(outcome.cost)
    for part, each in sorted(spent.items()):
        seconds, cpu_seconds = map(sum, zip(*each, strict=True))
        print(f"### {part} took {seconds:.0f} s in {len(each)} jobs, and {cpu_seconds:.0f} s of CPU time")


def save_cost(catalog: Catalog, case: Case, outcome: Outcome) -> None:
    if outcome.totals.is_complete_pass:
        costs.write({name: cost for name, cost in costs.read().items() if name in catalog.cases} | {case.name: outcome.cost})


def run(catalog: Catalog, selected: list[Case], arguments: argparse.Namespace) -> int:
    began, results, outcomes = time.monotonic(), Results("queue"), {}
    passes = Passes(CACHE / "passes", catalog.inputs, catalog.build, (case for case in selected if case.tier in RESUMED))
    resumed_tiers = [tier for tier in RESUMED if tier.value in arguments.names and not arguments.again]
    resumed = {case.name for case in selected if case.tier in resumed_tiers and passes.has(case)}
    if resumed:
        print(f"{len(resumed)} of {len(selected)} tests have passed with the same inputs, and do not run again.")
        results.add(Totals(passed=len(resumed)))
    if any(case.part == "new_seeds" for case in selected):
        print(f"The new seeds begin at {catalog.seed}. To repeat them: {PROGRAM} new_seeds --seed {catalog.seed}")
    catalog.prepare()
    for case, outcome in run_queue(catalog.with_builds([case for case in selected if case.name not in resumed]), arguments.jobs):
        outcomes[case.name] = outcome
        results.add(outcome.totals)
        if case.tier in RESUMED and case in selected:
            passes.add(case, outcome.totals)
        if arguments.save_costs:
            save_cost(catalog, case, outcome)
    print_times(catalog, outcomes)
    print(f"### the queue of {len(outcomes)} jobs has ended after {time.monotonic() - began:.0f} s")
    for name in (name for name, outcome in outcomes.items() if outcome.totals.failed):
        print(f"FAILED in {catalog.cases[name].part}. To run it again: {PROGRAM} '{name}'")
    return results.finish()


def make_parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("names", nargs="*", metavar="NAME")
    parser.add_argument("--without", action="append", default=[], metavar="NAME", help="leave out this part or test")
    parser.add_argument("--again", action="store_true", help="also run the tests that have passed before")
    parser.add_argument("--seed", type=int, help="the first of the new seeds; by default it follows from the product's sources")
    parser.add_argument("--list", action="store_true", help="print the selected tests, or all, instead of running them")
    parser.add_argument("--inputs", action="store_true", help="print the files that the selected tests depend on, besides the product")
    parser.add_argument("--build", default="build", metavar="FOLDER", help="the folder of the programs, as `make check-all` passes it")
    parser.add_argument("--jobs", type=int, default=5 * CORES, help="the most tests of real processes to run in parallel")
    parser.add_argument("--save-costs", action="store_true", help="write the measured times to tests/harness/costs.txt")
    return parser


def main(folder: str) -> int:
    parser = make_parser()
    arguments = parser.parse_intermixed_args()
    if not arguments.names and not arguments.list:
        parser.error("name the tests to run")
    if arguments.build != "build" and "MAKELEVEL" not in os.environ:
        parser.error("only make knows how to build another folder; use for example `make check-all SAN=address PARTS=NAME`")
    os.chdir(TOP)
    catalog = Catalog(arguments.build, folder, arguments.seed)
    left_out = {case.name for case in catalog.named(arguments.without)}
    selected = [case for case in catalog.named(arguments.names or [tier.value for tier in Tier]) if case.name not in left_out]
    if arguments.list:
        print(*sorted(f"{case.tier.value:11}{case.part:17}{case.mode.name.lower():11}{case.name}" for case in selected), sep="\n")
        return 0
    if arguments.inputs:
        print(*sorted({file for case in selected for file in inputs_of(case, catalog.inputs)}), sep="\n")
        return 0
    try:
        return run(catalog, selected, arguments)
    except KeyboardInterrupt:
        print("The run was interrupted. The long runs continue with the tests that have not passed.", file=sys.stderr)
        return 128 + signal.SIGINT


if __name__ == "__main__":
    with tempfile.TemporaryDirectory(prefix="ringmain-packaging-") as packaging_folder:
        sys.exit(main(packaging_folder))
