"""Counts checks and prints the totals line that tests/support/totals.sh reads: "NAME: N passed, N failed, N skipped".

A suite that counted nothing has failed. With RINGMAIN_REQUIRE_ALL=1, which CI sets, a skip is counted as a failure."""

from __future__ import annotations

import os
import threading
from typing import NamedTuple


class Skip(Exception):
    """The test cannot run on this machine or with these nodes. The argument is the reason."""


class Totals(NamedTuple):
    passed: int = 0
    failed: int = 0
    skipped: int = 0

    @property
    def is_complete_pass(self) -> bool:
        return self.passed > 0 and self.failed == self.skipped == 0


class Results:
    def __init__(self, suite: str) -> None:
        self.suite = suite
        self.passed = self.failed = self.skipped = 0
        self._lock = threading.Lock()

    def add(self, totals: Totals) -> None:
        with self._lock:
            self.passed += totals.passed
            self.failed += totals.failed
            self.skipped += totals.skipped

    def totals(self) -> Totals:
        return Totals(self.passed, self.failed, self.skipped)

    def count(self, is_good: bool) -> None:
        self.add(Totals(passed=is_good, failed=not is_good))

    def check(self, what: str, is_good: object, detail: object = "") -> bool:
        self.count(bool(is_good))
        if not is_good:
            print(f"FAILED {self.suite}: {what} {detail}", flush=True)
        return bool(is_good)

    def skip(self, what: str, reason: object) -> None:
        if os.environ.get("RINGMAIN_REQUIRE_ALL"):
            self.check(what, False, f"cannot run: {reason}")
            return
        self.add(Totals(skipped=1))
        print(f"SKIP {self.suite}: {what}: {reason}", flush=True)

    def finish(self) -> int:
        """Prints the totals and returns the exit status."""
        if self.passed + self.failed + self.skipped == 0:
            self.check("nothing was checked", False)
        print(f"{self.suite}: {self.passed} passed, {self.failed} failed, {self.skipped} skipped", flush=True)
        return int(self.failed > 0)
