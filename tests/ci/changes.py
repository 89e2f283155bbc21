"""The files that have changed since a commit, and the tests that they affect."""

from __future__ import annotations

from pathlib import Path

from tests.ci import folders
from tests.ci.git import git
from tests.harness.runner import Case


def changed_files(top: Path, since: str) -> list[str] | None:
    """Since the last common ancestor, so that the other branch's commits do not count. Uncommitted and new files do count.

    It is None if the history has no such ancestor, as in a shallow clone."""
    base = git(top, "merge-base", since, "HEAD")
    if base is None:
        return None
    changed = git(top, "diff", "--name-only", "--no-renames", "-z", base, "--")
    new = git(top, "ls-files", "--others", "--exclude-standard", "-z")
    return None if changed is None or new is None else sorted(filter(None, f"{changed}\0{new}".split("\0")))


def affected(paths: list[str], cases: list[Case]) -> list[Case]:
    """The scenarios of a changed file come first, and then the tests of the rows that have the fewest. Ties keep their order."""
    of_row = {row: folders.matching(folders.ROWS[row], cases) for row in set(map(folders.row_of, paths)) if row}
    ranks: dict[str, int] = {}
    for path in paths:
        tests = of_row.get(folders.row_of(path), [])
        for case in tests:
            ranks[case.name] = min(ranks.get(case.name, len(cases)), 0 if folders.defines(path, case) else len(tests))
    return sorted((case for case in cases if case.name in ranks), key=lambda case: ranks[case.name])
