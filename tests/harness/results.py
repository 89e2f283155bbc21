"""Counts checks and prints the totals line that tests/support/totals.sh reads: "NAME: N passed, N failed, N skipped".

A suite that counted nothing has failed. With RINGMAIN_REQUIRE_ALL=1, which CI sets, a skip is counted as a failure."""

from __future__ import annotations

import os
import threading


class Skip(Exception):
    """The test cannot run on this machine or with these nodes. The argument is the reason."""


class Results:
    def __init__(self, suite: str) -> None:
        self.suite = suite
        self.passed = self.failed = self.skipped = 0
        self._lock = threading.Lock()

    def count(self, is_good: bool) -> None:
        with self._lock:
            self.passed += is_good
            self.failed += not is_good

    def check(self, what: str, is_good: object, detail: object = "") -> bool:
        self.count(bool(is_good))
        if not is_good:
            print(f"FAILED {self.suite}: {what} {detail}", flush=True)
        return bool(is_good)

    def skip(self, what: str, reason: object) -> None:
        if os.environ.get("RINGMAIN_REQUIRE_ALL"):
            self.check(what, False, f"cannot run: {reason}")
            return
        with self._lock:
            self.skipped += 1
        print(f"SKIP {self.suite}: {what}: {reason}", flush=True)

    def finish(self) -> int:
        """Prints the totals and returns the exit status."""
        if self.passed + self.failed + self.skipped == 0:
            self.check("nothing was checked", False)
        print(f"{self.suite}: {self.passed} passed, {self.failed} failed, {self.skipped} skipped", flush=True)
        return int(self.failed > 0)
