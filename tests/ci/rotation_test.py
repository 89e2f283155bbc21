"""Every scenario runs in each run of CI or in exactly one share, only a pass moves the rotation on, and only maintainers record it."""

from __future__ import annotations

import contextlib
import io
import json
import os
import subprocess
import sys
import tempfile
from pathlib import Path

sys.path[0] = str(Path(__file__).resolve().parents[2])

from tests.ci.rotation import BRANCH, CI, COMMITS_PER_EXTRA_SHARE, FAILED, HEADER, ONLY_X86_64, RECORD, Rotation
from tests.ci.run import Catalog, Progress, make_parser, refusal_to_record
from tests.harness.nodes import TOP
from tests.harness.results import Results, Totals
from tests.harness.runner import Outcome

results = Results("rotation")


def git(rotation: Rotation, *words: str) -> None:
    command = ["git", "-c", "user.name=test", "-c", "user.email=test@example.com", *words]
    subprocess.run(command, cwd=rotation.top, env=os.environ | {"GIT_CONFIG_GLOBAL": os.devnull}, check=True, capture_output=True)


def commit(rotation: Rotation) -> str:
    git(rotation, "commit", "--all", "--allow-empty", "-m", "change")
    return rotation.resolve("HEAD") or ""


def new_rotation(folder: str, *shares: str) -> Rotation:
    rotation = Rotation(Path(tempfile.mkdtemp(dir=folder)), shares)
    (rotation.top / RECORD).parent.mkdir(parents=True)
    (rotation.top / RECORD).write_text(HEADER)
    git(rotation, "init", f"--initial-branch={BRANCH}")
    git(rotation, "add", ".")
    for share in shares:
        rotation.record(share, commit(rotation))
    return rotation


def every_scenario_runs(catalog: Catalog) -> None:
    places = [("ci", case.name) for case in catalog.select("ci", [])]
    places += [("all", case.name) for share in catalog.shares for case in catalog.select("due", [share])]
    for suite in ("cluster", "peers", "packaging"):
        lines = subprocess.check_output([sys.executable, f"tests/{suite}/run.py", "ringmain", "--list"], cwd=TOP, text=True).splitlines()
        wrong = [name for tier, name, *_ in map(str.split, lines) if tier != "check" and places.count((tier, name)) != 1]
        results.check(f"each scenario of {suite} runs in one place", lines and not wrong, wrong)


def only_a_pass_moves_on(rotation: Rotation) -> None:
    results.check("further commits keep the oldest share", all(commit(rotation) and rotation.due() == ["c"] for _ in range(4)))
    taken = []
    for _ in range(6):
        taken += rotation.record_passes(commit(rotation), rotation.due())
    results.check("passes take all shares in turn", taken == list("cabcab"), taken)
    before = commit(rotation)
    rotation.record("b", FAILED)
    results.check("a failed share comes first", commit(rotation) and rotation.due() == ["b"])
    rotation.record("c", FAILED)
    results.check("an earlier pass hides no failure", not rotation.record_passes(before, ["c"]) and rotation.due() == ["c", "b"])
    before = commit(rotation)
    rotation.record("b", FAILED + commit(rotation))
    results.check("nor a second failure of the same share", rotation.record_passes(before, ["c", "b"]) == ["c"] and rotation.due() == ["b"])


def unknown_and_neglected_shares_are_due(rotation: Rotation) -> None:
    results.check("a new share comes first", Rotation(rotation.top, "abcd").due() == ["d"])
    results.check("a pass of CI is no pass of it", Rotation(rotation.top, "abcd").record_passes(commit(rotation), [CI]) == [CI]
                  and Rotation(rotation.top, "abcd").due() == ["d"])
    rotation.record("a", commit(rotation))
    git(rotation, "commit", "--all", "--amend", "-m", "rewritten")
    results.check("rewriting a recorded commit keeps the order", rotation.due() == ["b"])
    git(rotation, "clone", "--depth=1", f"file://{rotation.top}", "shallow")
    results.check("so does a shallow clone", Rotation(rotation.top / "shallow", "abc").due() == ["b"])
    for _ in range(COMMITS_PER_EXTRA_SHARE):
        commit(rotation)
    results.check("more shares are due if no pass is recorded", rotation.due() == ["b", "c"])


def only_complete_passes_are_recorded(catalog: Catalog, folder: str) -> None:
    rotation, cases = new_rotation(folder, "balancer"), catalog.shares["balancer"]
    good = [Totals(passed=1)] * len(cases)

    def entry_after(totals: list[Totals], resumes: bool = False, records: bool = True) -> str:
        progress = Progress(Path(folder, "passed.json"), catalog, rotation, resumes=resumes, records=records)
        with contextlib.redirect_stdout(io.StringIO()):
            for case, each in zip([case for case in cases if not progress.has_passed(case)], totals, strict=False):
                progress.add(case, Outcome(each))
        return rotation.entries()["balancer"]

    old, new = rotation.entries()["balancer"], commit(rotation)
    for totals in (good, [Totals(failed=1), *good]):
        results.check("a run without --record records nothing", entry_after(totals, records=False) == old)
    results.check("an unfinished share is not recorded", entry_after(good[1:]) == old)
    results.check("nor is one with a skipped test", entry_after([Totals(passed=1, skipped=1), *good]) == old)
    results.check("a failure is recorded", entry_after([Totals(failed=1), *good]) == FAILED + new)
    newest = commit(rotation)
    results.check("a resumed share has its oldest commit", entry_after(good[:1], resumes=True) == new)
    (rotation.top / "uncommitted").touch()
    results.check("a pass with uncommitted changes is not recorded", entry_after(good) == new)
    (rotation.top / "uncommitted").unlink()
    results.check("nor is it resumed", entry_after(good[:1], resumes=True) == new)
    results.check("a pass is recorded", entry_after(good) == newest)
    entry_after([Totals(skipped=1), *good])
    rotation.record("balancer", FAILED + newest)
    results.check("after a failure elsewhere, earlier passes do not count", entry_after(good[1:], resumes=True) == FAILED + newest)


def a_pass_of_ci_moves_no_share(rotation: Rotation) -> None:
    older, newer, before = commit(rotation), commit(rotation), rotation.entries()
    rotation.record_passes(newer, [CI])
    results.check("CI may have left out tests of the due share", list(rotation.entries().items()) == list(before.items()))
    results.check("an older pass does not replace a newer one", not rotation.record_passes(older, [CI]))
    rotation.record("a", commit(rotation))
    results.check("a share's pass keeps that of CI", rotation.last_pass_of_ci() == newer)


def only_main_records(rotation: Rotation) -> None:
    def refusal(*words: str) -> str:
        return refusal_to_record(rotation, make_parser().parse_intermixed_args(words))

    on_main = commit(rotation)
    results.check("main records", not refusal("due", "--record") and not refusal("--passed", on_main, "ci", "share:a"))
    for names in ((), ("due",), ("share:z",)):
        results.check(f"--passed refuses the names {names}", "needs what has passed" in refusal("--passed", on_main, *names))
    for checkout in (("-b", "topic"), ("--detach",)):
        git(rotation, "checkout", *checkout)
        for words in (("due", "--record"), ("--passed", on_main, "ci")):
            results.check(f"{words} is refused after checkout {checkout}", "only maintainers" in refusal(*words))
        results.check("other runs are not", not refusal("ci"))
    elsewhere = commit(rotation)
    git(rotation, "checkout", BRANCH)
    for revision in (elsewhere, "0123456789ab"):
        results.check("a commit that main lacks is refused", "is not a commit of" in refusal("--passed", revision, "ci"))


def a_branch_may_not_change_the_record(rotation: Rotation) -> None:
    def status(base: str = BRANCH) -> int:
        return subprocess.run([TOP / "tests/ci/check_record.sh", base], cwd=rotation.top, capture_output=True).returncode

    commit(rotation)
    git(rotation, "branch", "topic")
    rotation.record("a", commit(rotation))
    commit(rotation)
    git(rotation, "checkout", "topic")
    results.check("a pass that main has recorded since is not the branch's change", commit(rotation) and status() == 0)
    results.check("an unknown base is a failure", status("unknown") != 0)
    rotation.record("b", commit(rotation))
    results.check("a branch that records a pass fails", commit(rotation) and status() == 1)


def the_nightly_jobs_have_every_share(catalog: Catalog) -> None:
    """Without site-packages, because the workflow's first job installs nothing."""
    jobs = json.loads(subprocess.check_output([sys.executable, "-S", "tests/ci/run.py", "--list-shares"], cwd=TOP))
    shares = {each: {job["share"] for job in jobs if job["architecture"] == each} for each in ("x86-64", "arm64")}
    results.check("x86-64 has every share", shares["x86-64"] == set(catalog.shares))
    results.check("arm64 has all that can run there", shares["x86-64"] - shares["arm64"] == set(ONLY_X86_64))


def main() -> int:
    with tempfile.TemporaryDirectory() as folder:
        catalog = Catalog("build", folder)
        every_scenario_runs(catalog)
        the_nightly_jobs_have_every_share(catalog)
        only_a_pass_moves_on(new_rotation(folder, *"cab"))
        unknown_and_neglected_shares_are_due(new_rotation(folder, *"abc"))
        only_complete_passes_are_recorded(catalog, folder)
        a_pass_of_ci_moves_no_share(new_rotation(folder, *"ab"))
        only_main_records(new_rotation(folder, *"ab"))
        a_branch_may_not_change_the_record(new_rotation(folder, *"ab"))
    return results.finish()


if __name__ == "__main__":
    sys.exit(main())
