"""Runs the tests that `make check FULL_CHECK=1` leaves out, from one queue. Each NAME selects tests:

  ci        those of every run of CI, and as much of `changed` and `due` as fits into --seconds
  changed   the tests whose folders have changed since CI's last recorded pass, or since --since
  due       the share of the rotation that has waited longest
  rotation  all shares
  rest      what neither CI nor the rotation has
  or the name of a part, a share or a test, as --list prints them

Only --record and --passed write tests/ci/rotation.txt. They are for maintainers, and work only on the branch main."""

from __future__ import annotations

import argparse
import json
import math
import os
import sys
import tempfile
from collections import defaultdict
from pathlib import Path
from typing import NamedTuple

sys.path[0] = str(Path(__file__).resolve().parents[2])

from tests.ci import budget, changes, commands
from tests.ci.rotation import BRANCH, CI, FAILED, RECORD, Rotation, architectures_of, share_of
from tests.cluster import run as cluster
from tests.engines import run as engines
from tests.harness import costs
from tests.harness.nodes import TOP
from tests.harness.results import Results
from tests.harness.runner import CORES, Case, Outcome, Tier, run_queue
from tests.packaging import run as packaging
from tests.peers import run as peers

PROGRAM = "python3 tests/ci/run.py"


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
        return {"ci": self.every_run, "due": due, "rotation": self.in_rotation, "rest": self.on_request}.get(name, named)

    def with_builds(self, cases: list[Case]) -> list[Case]:
        names = {name for case in cases for name in (case.name, case.after)}
        return [case for case in self.cases.values() if case.name in names]


class Selection(NamedTuple):
    required: list[Case]
    reserved: list[Case]  # required, unless they must first download or build something
    optional: list[Case]  # in the order in which they get the time that is left
    seconds: float
    wanted: dict[str, list[Case]]  # by the name that runs all of them


class Progress:
    """The commit on which each test has passed or FAILED. It is kept in the build folder, so that a long run can be resumed."""

    def __init__(self, path: Path, catalog: Catalog, rotation: Rotation, *, resumes: bool, records: bool) -> None:
        self.path, self.catalog, self.rotation, self.records = path, catalog, rotation, records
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
        if outcome.totals.failed and self.records:
            self.rotation.record(share, failure)
        elif all(map(self.has_passed, self.catalog.shares[share])):
            self._record_pass(share)

    def _record_pass(self, share: str) -> None:
        """A resumed share counts as passed on the oldest commit that any of its tests had."""
        if self.commit != self.rotation.tested_commit():
            print(f"The share {share} does not count as passed, because files have changed during the run.")
            return
        commit = max({self.results[case.name] for case in self.catalog.shares[share]}, key=lambda each: self.rotation.age(each) or 0)
        if self.records:
            self.rotation.record(share, commit)
            print(f"The share {share} has passed on {commit}. Commit {RECORD}.")
        else:
            print(f"The share {share} has passed on {commit}. A maintainer records that with: {PROGRAM} --passed {commit} share:{share}")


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


def print_left_out(selection: Selection, done: set[str], since: str | None) -> None:
    for name, cases in selection.wanted.items():
        if count := sum(case.name not in done for case in cases):
            command = f"{PROGRAM} {name}" + f" --since {since}" * (name == "changed" and since is not None)
            print(f"### {count} of the {len(cases)} tests of `{name}` were left out for lack of time. To run them all: {command}")


def run(catalog: Catalog, rotation: Rotation, selection: Selection, arguments: argparse.Namespace) -> int:
    progress = Progress(Path(arguments.build, "passed.json"), catalog, rotation, resumes=arguments.resume, records=arguments.record)
    selected = [*selection.required, *selection.optional]
    left = {case.name for case in selected if not progress.has_passed(case)}
    done = {case.name for case in selected} - left
    required = catalog.with_builds([case for case in selection.required if case.name in left])
    optional = [case for case in selection.optional if case.name in left]
    optional += [case for case in catalog.with_builds(optional) if case not in optional]
    if progress.commit is None:
        print("No share will count as passed, because `git status` fails or shows uncommitted changes.")
    if arguments.resume:
        print(f"{len(done)} tests have passed before, and do not run again.")
        if not left:
            sys.exit("Nothing is left to resume.")
    results, outcomes = Results("queue"), {}
    limits = {case.name: float(budget.RESERVE_SECONDS) for case in selection.reserved}
    for case, outcome in run_queue(required, arguments.jobs, [case for case in optional if case not in required], selection.seconds, limits):
        outcomes[case.name] = outcome
        results.add(outcome.totals)
        progress.add(case, outcome)
        if arguments.save_costs:
            save_cost(catalog, case, outcome)
    print_times(catalog, outcomes)
    print_left_out(selection, done | set(outcomes), arguments.since)
    for name in (name for name, outcome in outcomes.items() if outcome.totals.failed):
        print(f"FAILED in {catalog.groups[name]}. To run it again: {PROGRAM} '{name}'")
    if not outcomes:
        print("No test has run.")
        return 0
    return results.finish()


def select_changed(catalog: Catalog, rotation: Rotation, arguments: argparse.Namespace) -> list[Case]:
    since = arguments.since or rotation.last_pass_of_ci()
    paths = changes.changed_files(rotation.top, since) if since else None
    if paths is None:
        reason = f"{since} is not in this clone's history" if since else "no pass of CI is recorded"
        message = f"The changes are unknown, because {reason}. Name another commit with --since, or run `git fetch --unshallow`."
        if arguments.since or "changed" in arguments.names:
            sys.exit(message)
        print(f"### {message} This run takes no changed scenarios.", file=sys.stderr)
        return []
    candidates = catalog.in_rotation if "ci" in arguments.names else [*catalog.every_run, *catalog.in_rotation]
    cases = changes.affected(paths, budget.shuffled(candidates, rotation.resolve("HEAD") or ""))
    print(f"Since {since}, {len(paths)} files have changed, which affect {len(cases)} further tests.", file=sys.stderr)
    return cases


def select(catalog: Catalog, rotation: Rotation, arguments: argparse.Namespace) -> Selection:
    """`changed` and `due` are optional with --seconds, or if only `ci` has asked for them."""
    names, due = arguments.names or ["ci", "rotation", "rest"], rotation.due()
    wanted: dict[str, list[Case]] = {}
    if {"ci", "changed"} & set(names):
        wanted["changed"] = select_changed(catalog, rotation, arguments)
    if {"ci", "due"} & set(names):
        wanted["due"] = budget.shuffled(catalog.select("due", due), rotation.resolve("HEAD") or "")
        print(f"Due in the rotation: {', '.join(due)}", file=sys.stderr)
    required: list[Case] = []
    for name in names:
        if name not in wanted:
            required += catalog.select(name, due) or sys.exit(f"No part, share or test is named {name!r}; --list prints them.")
        elif arguments.seconds is None:
            required += wanted[name]
    reserved = [case for case in budget.reserved(wanted.get("changed", []), costs.read()) if case not in required]
    required += reserved
    optional = [case for case in budget.in_turns(wanted.get("changed", []), wanted.get("due", [])) if case not in required]
    seconds = arguments.seconds if arguments.seconds is not None else budget.QUEUE_SECONDS if "ci" in names else math.inf
    return Selection(required, reserved, optional, seconds, wanted)


def refusal_to_record(rotation: Rotation, arguments: argparse.Namespace) -> str:
    if (arguments.record or arguments.passed) and not rotation.is_on_main():
        return f"only maintainers record results, on the branch {BRANCH}, and this checkout is not on it"
    if not arguments.passed:
        return ""
    commit = rotation.resolve(arguments.passed)
    if commit is None or rotation.age(commit) is None:
        return f"{arguments.passed} is not a commit of the branch {BRANCH}"
    unknown = set(arguments.names) - {CI, *(f"share:{share}" for share in rotation.shares)}
    if unknown or not arguments.names:
        return f"--passed needs what has passed, such as `{CI}` or `share:{rotation.due()[0]}`" + f", and not {min(unknown, default='')!r}" * bool(unknown)
    return ""


def make_parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("names", nargs="*", metavar="NAME")
    parser.add_argument("--build", default="build", metavar="FOLDER", help="where `make tests` has put the programs")
    parser.add_argument("--jobs", type=int, default=5 * CORES, help="the most tests of real processes to run in parallel")
    parser.add_argument("--list", action="store_true", help="print the selected tests, or all, instead of running them")
    parser.add_argument("--resume", action="store_true", help="leave out the tests that the previous run has passed")
    parser.add_argument("--save-costs", action="store_true", help="write the measured times to tests/harness/costs.txt")
    parser.add_argument("--list-shares", action="store_true", help="print each share with each of its architectures, as JSON")
    parser.add_argument("--since", metavar="REVISION", help="take the changes since this branch has left that revision")
    parser.add_argument("--seconds", type=int, help=f"leave out the tests of `changed` and `due` that would end later (`ci`: {budget.QUEUE_SECONDS})")
    parser.add_argument("--record", action="store_true", help="record each share that fails, or passes completely")
    parser.add_argument("--passed", metavar="COMMIT", help="run nothing, and record that each NAME (`ci` or a share) has passed on this commit")
    return parser


def main(folder: str) -> int:
    parser = make_parser()
    arguments = parser.parse_intermixed_args()
    os.chdir(TOP)
    catalog = Catalog(arguments.build, folder)
    rotation = Rotation(TOP, catalog.shares)
    if refusal := refusal_to_record(rotation, arguments):
        parser.error(refusal)
    if arguments.passed:
        recorded = rotation.record_passes(rotation.resolve(arguments.passed) or "", [name.removeprefix("share:") for name in arguments.names])
        print(f"Recorded in {RECORD}: {', '.join(recorded) or 'nothing new'}")
        return 0
    if arguments.list_shares:
        print(json.dumps([{"share": share, "architecture": each} for share in rotation.shares for each in architectures_of(share)]))
        return 0
    if not arguments.names and not arguments.list:
        parser.error("name the tests to run")
    selection = select(catalog, rotation, arguments)
    if arguments.list:
        selected = [*selection.required, *selection.optional]
        print(*sorted({f"{catalog.groups[case.name]:31}{case.mode.name.lower():11}{case.name}" for case in selected}), sep="\n")
        return 0
    if not Path(arguments.build).is_dir():
        parser.error(f"{arguments.build} does not exist; run `make tests` first")
    return run(catalog, rotation, selection, arguments)


if __name__ == "__main__":
    with tempfile.TemporaryDirectory(prefix="ringmain-packaging-") as packaging_folder:
        sys.exit(main(packaging_folder))
