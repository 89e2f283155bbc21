"""The rotation: tests that take too long for every run of CI, in shares of which a run takes the one that has waited longest.

rotation.txt has the last commit on which each share has passed. Only a pass changes which share is due, so further commits do not
escape one that fails."""

from __future__ import annotations

import subprocess
import zlib
from collections.abc import Iterable
from pathlib import Path

from tests.harness.runner import Case

RECORD = "tests/ci/rotation.txt"
HEADER = "# The last commit on which each share has passed, oldest first. tests/ci/run.py writes this file; see docs/HACKING.md.\n"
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


def share_of(case: Case) -> str:
    for name, share in OWN_SHARE.items():
        if name in case.name:
            return share
    return f"{case.part}-{zlib.crc32(case.name.encode()) % DIVIDED[case.part] + 1}" if case.part in DIVIDED else case.part


class Rotation:
    def __init__(self, top: Path, shares: Iterable[str]) -> None:
        self.top, self.shares = top, sorted(shares)

    def _git(self, *words: str) -> str | None:
        done = subprocess.run(["git", *words], cwd=self.top, capture_output=True, text=True)
        return done.stdout.strip() if done.returncode == 0 else None

    def resolve(self, revision: str) -> str | None:
        return self._git("rev-parse", "--short=12", "--verify", f"{revision}^{{commit}}")

    def tested_commit(self) -> str | None:
        """None if the files differ from it, because a result then says nothing about any commit."""
        changes = self._git("status", "--porcelain", "--", ".", f":!{RECORD}", ":!tests/harness/costs.txt")
        return self.resolve("HEAD") if changes == "" else None

    def age(self, commit: str, head: str = "HEAD") -> int | None:
        """In commits. It is None if `commit` is not in the history, as after a rebase."""
        if self._git("merge-base", "--is-ancestor", commit, head) is None:
            return None
        return int(self._git("rev-list", "--count", f"{commit}..{head}") or 0)

    def entries(self, commit: str = "") -> dict[str, str]:
        """Of the working tree, or as they were in a commit. The order does not depend on git's history, so a rebase keeps it."""
        text = (self._git("show", f"{commit}:{RECORD}") or "") if commit else (self.top / RECORD).read_text()
        recorded = dict(line.split() for line in text.splitlines() if line.strip() and not line.startswith("#"))
        new = {share: "never" for share in self.shares if share not in recorded and not commit}  # That commit did not have them.
        return new | {share: entry for share, entry in recorded.items() if share in self.shares}

    def due(self, commit: str = "") -> list[str]:
        """The oldest share, or all that have failed. If nothing is recorded for many commits, the next ones become due as well."""
        entries, head = self.entries(commit), commit or "HEAD"
        neglected = self.age(self._git("rev-list", "-1", head, "--", RECORD) or head, head) or 0
        count = max(1 + neglected // COMMITS_PER_EXTRA_SHARE, sum(entry.startswith(FAILED) for entry in entries.values()))
        return sorted(entries, key=lambda share: not entries[share].startswith(FAILED))[:count]

    def record(self, share: str, entry: str) -> None:
        entries = self.entries()
        if not entry.startswith(FAILED):
            del entries[share]
        (self.top / RECORD).write_text(HEADER + "".join(f"{name} {value}\n" for name, value in (entries | {share: entry}).items()))

    def record_run_of_ci(self, commit: str) -> list[str]:
        """CI cannot commit its result, but the commit determines which shares it took. Later results of those shares are kept."""
        then, now = self.entries(commit), self.entries()
        shares = [share for share in self.due(commit) if then[share] == now[share]]
        for share in shares:
            self.record(share, commit)
        return shares
