"""The rotation: tests that take too long for every run of CI, in shares of which a run takes the one that has waited longest.

rotation.txt has the last commit on which each share has passed. Only a pass changes which share is due, so further commits do not
escape one that fails. Its line `ci` has the last commit on which CI has passed. Only maintainers write it, on the branch main."""

from __future__ import annotations

import zlib
from collections.abc import Iterable
from pathlib import Path

from tests.ci.git import git
from tests.harness.runner import Case

RECORD = "tests/ci/rotation.txt"
HEADER = "# The last commit on which each share has passed, oldest first. tests/ci/run.py writes this file; see docs/HACKING.md.\n"
BRANCH = "main"
CI = "ci"  # in place of a share's name
FAILED = "failed:"  # before the commit, so that two failures differ
COMMITS_PER_EXTRA_SHARE = 100
# A part is one share, unless it is divided here. A test's name decides its share, so that new tests move no other.
DIVIDED = {"groups": 2, "operations": 3, "peers": 3, "replication": 2, "tier": 2, "tools": 2}
OWN_SHARE = {  # by the first of these that is a part of the name
    "ten_minutes_of_full_load": "full-load",
    "ansible_role.value_that_breaks": "ansible-wrong-values",
    "failures_of_ansible_role.": "ansible-failures",
    "ansible_role.cluster_of_": "ansible-upgrades",
    "ansible_role.": "ansible",
    "rendered_guards.": "chart",
    "rendered_values.": "chart",
    "chart_text.": "chart",
    "upgrade.chart_": "kubernetes-upgrades",
    "manifest.example_": "kubernetes-upgrades",
    "wrong_values.wrong_values_stop": "kubernetes-wrong-values",
    "outage.clients_outlast": "kubernetes-failures",
    "values.values_arrive": "kubernetes-failures",
    "distributions.": "distributions",
    "drill.": "drill",
}
# They boot x86-64 kernels, or use old libraries that were built for x86-64.
ONLY_X86_64 = ("distributions", "packaging", "server-1", "server-2")


def share_of(case: Case) -> str:
    for name, share in OWN_SHARE.items():
        if name in case.name:
            return share
    return f"{case.part}-{zlib.crc32(case.name.encode()) % DIVIDED[case.part] + 1}" if case.part in DIVIDED else case.part


def architectures_of(share: str) -> tuple[str, ...]:
    return ("x86-64",) if share in ONLY_X86_64 else ("x86-64", "arm64")


class Rotation:
    def __init__(self, top: Path, shares: Iterable[str]) -> None:
        self.top, self.shares = top, sorted(shares)

    def _git(self, *words: str) -> str | None:
        return git(self.top, *words)

    def resolve(self, revision: str) -> str | None:
        return self._git("rev-parse", "--short=12", "--verify", f"{revision}^{{commit}}")

    def is_on_main(self) -> bool:
        return self._git("symbolic-ref", "--quiet", "HEAD") == f"refs/heads/{BRANCH}"

    def tested_commit(self) -> str | None:
        """None if the files differ from it, because a result then says nothing about any commit."""
        changes = self._git("status", "--porcelain", "--", ".", f":!{RECORD}", ":!tests/harness/costs.txt")
        return self.resolve("HEAD") if changes == "" else None

    def age(self, commit: str, head: str = "HEAD") -> int | None:
        """In commits. It is None if `commit` is not in the history, as after a rebase."""
        if self._git("merge-base", "--is-ancestor", commit, head) is None:
            return None
        return int(self._git("rev-list", "--count", f"{commit}..{head}") or 0)

    def _lines(self, commit: str = "") -> dict[str, str]:
        text = (self._git("show", f"{commit}:{RECORD}") or "") if commit else (self.top / RECORD).read_text()
        return dict(line.split() for line in text.splitlines() if line.strip() and not line.startswith("#"))

    def _write(self, last_pass: str | None, entries: dict[str, str]) -> None:
        lines = ({CI: last_pass} if last_pass else {}) | entries
        (self.top / RECORD).write_text(HEADER + "".join(f"{name} {value}\n" for name, value in lines.items()))

    def last_pass_of_ci(self) -> str | None:
        return self._lines().get(CI)

    def entries(self, commit: str = "") -> dict[str, str]:
        """Of the working tree, or as they were in a commit. The order does not depend on git's history, so a rebase keeps it."""
        recorded = self._lines(commit)
        new = {share: "never" for share in self.shares if share not in recorded}
        return new | {share: entry for share, entry in recorded.items() if share in self.shares}

    def due(self) -> list[str]:
        """The oldest share, or all that have failed. If nothing is recorded for many commits, the next ones become due as well."""
        entries = self.entries()
        neglected = self.age(self._git("rev-list", "-1", "HEAD", "--", RECORD) or "HEAD") or 0
        count = max(1 + neglected // COMMITS_PER_EXTRA_SHARE, sum(entry.startswith(FAILED) for entry in entries.values()))
        return sorted(entries, key=lambda share: not entries[share].startswith(FAILED))[:count]

    def record(self, share: str, entry: str) -> None:
        entries = self.entries()
        if not entry.startswith(FAILED):
            del entries[share]
        self._write(self.last_pass_of_ci(), entries | {share: entry})

    def record_passes(self, commit: str, names: list[str]) -> list[str]:
        """Of CI or of shares, in another checkout. Results that were recorded after that commit are kept. Returns what is new."""
        then, now, last = self.entries(commit), self.entries(), self.last_pass_of_ci()
        is_new = {share: then[share] == now[share] for share in self.shares} | {CI: last is None or self.age(commit, last) is None}
        recorded = [name for name in dict.fromkeys(names) if is_new[name]]
        for name in recorded:
            if name == CI:
                self._write(commit, self.entries())
            else:
                self.record(name, commit)
        return recorded
