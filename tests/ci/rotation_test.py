"""Every scenario runs in each run of CI or in exactly one share, and only a pass moves the rotation on."""

from __future__ import annotations

import contextlib
import io
import os
import subprocess
import sys
import tempfile
from pathlib import Path

sys.path[0] = str(Path(__file__).resolve().parents[2])

from tests.ci.rotation import COMMITS_PER_EXTRA_SHARE, FAILED, HEADER, RECORD, Rotation
from tests.ci.run import Catalog, Progress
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
    git(rotation, "init")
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
        taken += rotation.record_run_of_ci(commit(rotation))
    results.check("passes take all shares in turn", taken == list("cabcab"), taken)
    before = commit(rotation)
    rotation.record("b", FAILED)
    results.check("a failed share comes first", commit(rotation) and rotation.due() == ["b"])
    rotation.record("c", FAILED)
    results.check("an earlier pass hides no failure", not rotation.record_run_of_ci(before) and rotation.due() == ["c", "b"])
    before = commit(rotation)
    rotation.record("b", FAILED + commit(rotation))
    results.check("nor a second failure of the same share", rotation.record_run_of_ci(before) == ["c"] and rotation.due() == ["b"])


def unknown_and_neglected_shares_are_due(rotation: Rotation) -> None:
    results.check("a new share comes first", Rotation(rotation.top, "abcd").due() == ["d"])
    results.check("an earlier commit has not run it", Rotation(rotation.top, "abcd").due(commit(rotation)) == ["a"])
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

    def entry_after(totals: list[Totals], resumes: bool = False) -> str:
        progress = Progress(Path(folder, "passed.json"), catalog, rotation, resumes)
        with contextlib.redirect_stdout(io.StringIO()):
            for case, each in zip([case for case in cases if not progress.has_passed(case)], totals, strict=False):
                progress.add(case, Outcome(each))
        return rotation.entries()["balancer"]

    old, new = rotation.entries()["balancer"], commit(rotation)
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


def main() -> int:
    with tempfile.TemporaryDirectory() as folder:
        catalog = Catalog("build", folder)
        every_scenario_runs(catalog)
        unlisted = set(catalog.shares) - set((TOP / RECORD).read_text().split())
        results.check(f"{RECORD} lists every share, and a new one as `never`", not unlisted, unlisted)
        only_a_pass_moves_on(new_rotation(folder, *"cab"))
        unknown_and_neglected_shares_are_due(new_rotation(folder, *"abc"))
        only_complete_passes_are_recorded(catalog, folder)
    return results.finish()


if __name__ == "__main__":
    sys.exit(main())
