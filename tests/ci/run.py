"""Runs the tests that `make check FULL_CHECK=1` leaves out, from one queue. Each NAME selects tests:

  ci        those of every run of CI, and the share of the rotation that is due
  due       only that share
  rotation  all shares
  rest      what neither of them has
  or the name of a part, a share or a test, as --list prints them

The result of each share that has run completely is written to tests/ci/rotation.txt. Commit that file."""

from __future__ import annotations

import argparse
import json
import os
import sys
import tempfile
from collections import defaultdict
from pathlib import Path

sys.path[0] = str(Path(__file__).resolve().parents[2])

from tests.ci import commands
from tests.ci.rotation import FAILED, RECORD, Rotation, share_of
from tests.cluster import run as cluster
from tests.engines import run as engines
from tests.harness import costs
from tests.harness.nodes import TOP
from tests.harness.results import Results
from tests.harness.runner import CORES, Case, Outcome, Tier, run_queue
from tests.packaging import run as packaging
from tests.peers import run as peers


class Catalog:
    """Each test is in exactly one group: a part of every run of CI, a share, or a part that runs on request."""

    def __init__(self, build: str, folder: str) -> None:
        binary = f"{build}/ringmain"
        scenarios = [*cluster.cases(binary), *peers.cases(binary), *packaging.cases(binary, folder), *engines.cases(binary)]
        self.every_run = [*commands.every_run(build), *(case for case in scenarios if case.tier == Tier.CI)]
        self.in_rotation = [*commands.in_rotation(build), *(case for case in scenarios if case.tier == Tier.ALL)]
        self.on_request = list(commands.on_request(build))
        self.cases = {case.name: case for case in (*self.every_run, *self.in_rotation, *self.on_request)}
        assert len(self.cases) == len(self.every_run) + len(self.in_rotation) + len(self.on_request), "two tests have one name"
        self.groups = {name: case.part for name, case in self.cases.items()}  # by test
        self.shares: dict[str, list[Case]] = defaultdict(list)
        for case in self.in_rotation:
            self.shares[share_of(case)].append(case)
            self.groups[case.name] = f"share:{share_of(case)}"

    def select(self, name: str, due_shares: list[str]) -> list[Case]:
        due = [case for share in due_shares for case in self.shares[share]]
        named = [case for case in self.cases.values() if name in (case.name, self.groups[case.name])]
        return {"ci": self.every_run + due, "due": due, "rotation": self.in_rotation, "rest": self.on_request}.get(name, named)

    def with_builds(self, cases: list[Case]) -> list[Case]:
        names = {name for case in cases for name in (case.name, case.after)}
        return [case for case in self.cases.values() if case.name in names]


class Progress:
    """The commit on which each test has passed or FAILED. It is kept in the build folder, so that a long run can be resumed."""

    def __init__(self, path: Path, catalog: Catalog, rotation: Rotation, resumes: bool) -> None:
        self.path, self.catalog, self.rotation = path, catalog, rotation
        self.commit = rotation.tested_commit()
        self.results: dict[str, str] = json.loads(path.read_text()) if resumes and path.exists() else {}
        valid = {result for result in set(self.results.values()) if result.startswith(FAILED) or rotation.age(result) is not None}
        self.results = {name: result for name, result in self.results.items() if result in valid}
        for share, entry in rotation.entries().items():
            names = [case.name for case in catalog.shares[share]]
            if entry.startswith(FAILED) and entry not in map(self.results.get, names):  # It has failed elsewhere, in any of its tests.
                self.results.update(dict.fromkeys(names, entry))

    def has_passed(self, case: Case) -> bool:
        return not self.results.get(case.name, FAILED).startswith(FAILED)

    def add(self, case: Case, outcome: Outcome) -> None:
        failure = FAILED + (self.commit or "") if outcome.totals.failed else FAILED  # A skip explains no failure of its share.
        self.results[case.name] = (outcome.totals.is_complete_pass and self.commit) or failure
        self.path.write_text(json.dumps(self.results))
        if self.commit is None or case not in self.catalog.in_rotation:
            return
        share = share_of(case)
        if outcome.totals.failed:
            self.rotation.record(share, failure)
        elif all(map(self.has_passed, self.catalog.shares[share])):
            self._record_pass(share)

    def _record_pass(self, share: str) -> None:
        """A resumed share counts as passed on the oldest commit that any of its tests had."""
        if self.commit != self.rotation.tested_commit():
            print(f"The share {share} is not recorded, because files have changed during the run.")
            return
        commit = max({self.results[case.name] for case in self.catalog.shares[share]}, key=lambda each: self.rotation.age(each) or 0)
        self.rotation.record(share, commit)
        print(f"The share {share} has passed on {commit}. Commit {RECORD}.")


def print_times(catalog: Catalog, outcomes: dict[str, Outcome]) -> None:
    spent: dict[str, list[costs.Cost]] = defaultdict(list)
    for name, outcome in outcomes.items():
        spent[catalog.groups[name]].append(outcome.cost)
    for group, each in sorted(spent.items()):
        seconds, cpu_seconds = map(sum, zip(*each, strict=True))
        print(f"### {group} took {seconds:.0f} s in {len(each)} jobs, and {cpu_seconds:.0f} s of CPU time")


def save_cost(catalog: Catalog, case: Case, outcome: Outcome) -> None:
    if outcome.totals.is_complete_pass:
        costs.write({name: cost for name, cost in costs.read().items() if name in catalog.cases} | {case.name: outcome.cost})


def run(catalog: Catalog, rotation: Rotation, selected: list[Case], arguments: argparse.Namespace) -> int:
    progress = Progress(Path(arguments.build, "passed.json"), catalog, rotation, arguments.resume)
    left = [case for case in selected if not progress.has_passed(case)]
    if progress.commit is None:
        print("No share will be recorded, because `git status` fails or shows uncommitted changes.")
    if arguments.resume:
        print(f"{len(selected) - len(left)} tests have passed before, and do not run again.")
        if not left:
            sys.exit("Nothing is left to resume.")
    results, outcomes = Results("queue"), {}
    for case, outcome in run_queue(catalog.with_builds(left), arguments.jobs):
        outcomes[case.name] = outcome
        results.add(outcome.totals)
        progress.add(case, outcome)
        if arguments.save_costs:
            save_cost(catalog, case, outcome)
    print_times(catalog, outcomes)
    for name in (name for name, outcome in outcomes.items() if outcome.totals.failed):
        print(f"FAILED in {catalog.groups[name]}. To run it again: python3 tests/ci/run.py '{name}'")
    return results.finish()


def make_parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("names", nargs="*", metavar="NAME")
    parser.add_argument("--build", default="build", metavar="FOLDER", help="where `make tests` has put the programs")
    parser.add_argument("--jobs", type=int, default=5 * CORES, help="the most tests of real processes to run in parallel")
    parser.add_argument("--list", action="store_true", help="print the selected tests, or all, instead of running them")
    parser.add_argument("--resume", action="store_true", help="leave out the tests that the previous run has passed")
    parser.add_argument("--save-costs", action="store_true", help="write the measured times to tests/harness/costs.txt")
    parser.add_argument("--passed", metavar="COMMIT", help="run nothing, and record that CI has passed on this commit elsewhere")
    return parser


def main(folder: str) -> int:
    parser = make_parser()
    arguments = parser.parse_intermixed_args()
    os.chdir(TOP)
    catalog = Catalog(arguments.build, folder)
    rotation = Rotation(TOP, catalog.shares)
    if arguments.passed:
        commit = rotation.resolve(arguments.passed) or parser.error(f"there is no commit {arguments.passed}")
        print(f"Recorded in {RECORD}: {', '.join(rotation.record_run_of_ci(commit)) or 'nothing new'}")
        return 0
    if not arguments.names and not arguments.list:
        parser.error("name the tests to run")
    due, selected = rotation.due(), []
    for name in arguments.names or ("ci", "rotation", "rest"):
        selected += catalog.select(name, due) or parser.error(f"no part, share or test is named {name!r}; --list prints them")
    if arguments.list:
        print(*sorted({f"{catalog.groups[case.name]:31}{case.mode.name.lower():11}{case.name}" for case in selected}), sep="\n")
        return 0
    if not Path(arguments.build).is_dir():
        parser.error(f"{arguments.build} does not exist; run `make tests` first")
    print(f"Due in the rotation: {', '.join(due)}", flush=True)
    return run(catalog, rotation, selected, arguments)


if __name__ == "__main__":
    with tempfile.TemporaryDirectory(prefix="ringmain-packaging-") as packaging_folder:
        sys.exit(main(packaging_folder))
