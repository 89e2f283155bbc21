"""A run takes the tests of what has changed, the most specific first, and reports those for which it has no time."""

from __future__ import annotations

import contextlib
import dataclasses
import io
import sys
import tempfile
from pathlib import Path

sys.path[0] = str(Path(__file__).resolve().parents[2])

from tests.ci import budget, folders
from tests.ci.changes import affected, changed_files
from tests.ci.rotation import CI, Rotation
from tests.ci.rotation_test import commit, git, new_rotation
from tests.ci.run import Catalog, Selection, make_parser, run, select
from tests.harness import costs
from tests.harness.nodes import TOP
from tests.harness.results import Results
from tests.harness.runner import CORES, Case, Tier

results = Results("changes")
MIRROR = "net/tools/mirror/copier.c"


def write(rotation: Rotation, path: str) -> None:
    (rotation.top / path).parent.mkdir(parents=True, exist_ok=True)
    (rotation.top / path).write_text(path)


def selection_of(catalog: Catalog, rotation: Rotation, *words: str) -> Selection:
    with contextlib.redirect_stderr(io.StringIO()):
        return select(catalog, rotation, make_parser().parse_intermixed_args(words))


def refusal_of(catalog: Catalog, rotation: Rotation, *words: str) -> str:
    try:
        selection_of(catalog, rotation, *words)
    except SystemExit as error:
        return str(error)
    return ""


def the_table_is_complete(cases: list[Case]) -> None:
    files = (path for top in ("bench", "core", "docs", "io", "net", "replication", "tests", "tuning") for path in (TOP / top).rglob("*"))
    paths = [str(path.relative_to(TOP)) for path in files if path.is_file() and "__pycache__" not in path.parts]
    problems = folders.problems(paths, cases)
    results.check("tests/ci/folders.py agrees with the folders and the tests", not problems, problems)
    for what, found in (
        ("the folder core/new has no row", folders.problems([*paths, "core/new/new.c"], cases)),
        ("the row core/txn/ fits no file", folders.problems([path for path in paths if not path.startswith("core/txn/")], cases)),
        ("no row has new/new.test", folders.problems(paths, [*cases, dataclasses.replace(cases[0], part="new", name="new.test")])),
        ("the pattern year/ matches no test", folders.problems(paths, [case for case in cases if case.part != "year"])),
    ):
        results.check(f"it is noticed that {what}", what in found, found)


def specific_tests_come_first(cases: list[Case]) -> None:
    mirror = [case for case in cases if case.part == "mirror"]
    results.check("a change of the mirror takes all its scenarios", affected([MIRROR], cases) == mirror)
    results.check("a change of the README takes none", not affected(["README.md"], cases))
    own = [case for case in cases if case.part == "tools" and case.name.startswith("plans.")]
    taken = affected(["io/base/check.c", MIRROR, "tests/cluster/tools/plans.py"], cases)
    results.check("a changed file's scenarios come first", own and taken[: len(own)] == own)
    shared = next(case for case in taken if case.part not in ("mirror", "tools"))
    results.check("those of a feature precede those of shared code", taken.index(mirror[-1]) < taken.index(shared))


def changes_are_found(catalog: Catalog, folder: str) -> None:
    rotation = new_rotation(folder, "year")
    write(rotation, "old.c")
    git(rotation, "add", ".")
    base = commit(rotation)
    git(rotation, "checkout", "-b", "other")
    write(rotation, "other.c")
    git(rotation, "add", ".")
    commit(rotation)
    git(rotation, "checkout", "-")
    git(rotation, "mv", "old.c", "moved.c")
    commit(rotation)
    write(rotation, MIRROR)
    found = changed_files(rotation.top, "other")
    results.check("moved and new files count, and another branch's do not", found == ["moved.c", MIRROR, "old.c"], found)
    results.check("without a recorded pass, `changed` says so", "no pass" in refusal_of(catalog, rotation, "changed"))
    rotation.record_passes(base, [CI])
    commit(rotation)
    required = selection_of(catalog, rotation, "changed").required
    wanted = affected([MIRROR], [*catalog.every_run, *catalog.in_rotation])
    results.check("changes count from CI's last pass, also for the tests of every run", {case.name for case in required} == {case.name for case in wanted})
    git(rotation, "clone", "--depth=1", f"file://{rotation.top}", "shallow")
    shallow = Rotation(rotation.top / "shallow", ["year"])
    for words in (("changed",), ("ci", "--since", base)):
        results.check(f"{words} is refused in a shallow clone", "--unshallow" in refusal_of(catalog, shallow, *words))
    results.check("CI goes on without the changes", selection_of(catalog, shallow, "ci").required == catalog.every_run)


def only_the_reserve_is_certain(catalog: Catalog, folder: str) -> None:
    rotation = new_rotation(folder, "ansible")
    rotation.record_passes(commit(rotation), [CI])
    write(rotation, MIRROR)
    selection, measured = selection_of(catalog, rotation, "ci"), costs.read()
    reserve = [case for case in selection.required if case not in catalog.every_run]
    results.check("every test of every run is required", all(case in selection.required for case in catalog.every_run))
    results.check("so are some changed scenarios", {case.part for case in reserve} == {"mirror"})
    work = sum(measured[case.name].cpu_seconds for case in reserve if case.name in measured)
    results.check("they fit the reserve", work <= budget.RESERVE_SECONDS * CORES, work)
    results.check("the others take turns with the due share", {case.part for case in selection.optional} == {"mirror", "packaging"}
                  and "packaging" in [case.part for case in selection.optional[:2]] and selection.seconds == budget.QUEUE_SECONDS)
    for words in (("ci", "rotation"), ("changed", "due")):
        results.check(f"{words} leaves nothing out", not selection_of(catalog, rotation, *words).optional)


def a_partial_share_is_no_pass(catalog: Catalog, folder: str) -> None:
    """It replaces the tests of a share by two, of which one is expected to take 200 s."""
    cases = [Case(f"stand_in.{name}", Tier.ALL, (), seconds, list, "balancer") for name, seconds in (("short", 60), ("long", 1000))]
    catalog.shares["balancer"] = cases
    catalog.in_rotation += cases
    catalog.cases |= {case.name: case for case in cases}
    catalog.groups |= {case.name: "share:balancer" for case in cases}
    rotation = new_rotation(folder, "balancer")
    old, new = rotation.entries()["balancer"], commit(rotation)

    def output_of(*words: str) -> str:
        arguments = make_parser().parse_intermixed_args(["due", "--build", folder, *words])
        with contextlib.redirect_stdout(io.StringIO()) as output:
            results.check(f"the run with {words} succeeds", run(catalog, rotation, selection_of(catalog, rotation, "due", *words), arguments) == 0)
        return output.getvalue()

    output = output_of("--record", "--seconds", "100")
    results.check("a run counts what it has left out", "1 of the 2 tests of `due` were left out" in output and "1 passed" in output, output)
    results.check("its share has not passed", "has passed" not in output and rotation.entries()["balancer"] == old)
    output = output_of()
    results.check("a contributor's complete run is only reported", f"--passed {new} share:balancer" in output and rotation.entries()["balancer"] == old)
    results.check("a maintainer's is recorded", "left out" not in output_of("--record", "--seconds", "999") and rotation.entries()["balancer"] == new)


def main() -> int:
    with tempfile.TemporaryDirectory() as folder:
        catalog = Catalog("build", folder)
        the_table_is_complete(catalog.in_rotation)
        specific_tests_come_first(catalog.in_rotation)
        changes_are_found(catalog, folder)
        only_the_reserve_is_certain(catalog, folder)
        a_partial_share_is_no_pass(catalog, folder)
    return results.finish()


if __name__ == "__main__":
    sys.exit(main())
