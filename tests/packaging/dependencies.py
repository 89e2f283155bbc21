"""tests/support/deps.sh on a system without apt, and on one with old libraries."""

from __future__ import annotations

import shutil
from pathlib import Path

from tests.harness.nodes import TOP
from tests.harness.results import Results
from tests.harness.runner import Tier
from tests.packaging.support import run, test


@test(Tier.CI)
def missing_libraries_are_named_without_apt(checks: Results, binary: str, work: Path) -> None:
    for program in ("sh", "cc", "ar", "make", "bash", "find"):
        (work / program).symlink_to(str(shutil.which(program)))
    command = ["env", "-i", f"PATH={work}", f"CPATH={work}", "sh", str(TOP / "tests/support/deps.sh")]
    done = run(*command)
    checks.check("what only the tests need does not stop a build", done.returncode == 0 and "kcat" in done.stderr, done.stderr)
    (work / "make").unlink()
    (work / "liburing.h").write_text("#error this hides the installed header\n")
    done = run(*command)
    checks.check("exactly what is missing is named", done.returncode == 1 and done.stderr.endswith(": make liburing (liburing.h)\n"), done.stderr)
    (work / "cc").unlink()
    done = run(*command)
    checks.check("no library is named without a compiler", done.returncode == 1 and done.stderr.endswith(": cc make\n"), done.stderr)


@test(Tier.CI)
def old_libraries_are_named_with_and_without_apt(checks: Results, binary: str, work: Path) -> None:
    """The headers stand in for those of Ubuntu 22.04, and the two programs for an apt that has everything installed."""
    for program in ("sh", "cc", "ar", "make", "bash", "find", "id", "grep"):
        (work / program).symlink_to(str(shutil.which(program)))
    (work / "liburing.h").write_text("int io_uring_submit(void *ring);\n")
    (work / "sqlite3.h").write_text("#define SQLITE_VERSION_NUMBER 3037002\n")
    for system in ("without apt", "with apt"):
        done = run("env", "-i", f"PATH={work}", f"CPATH={work}", "sh", TOP / "tests/support/deps.sh")
        named = [line.strip() for line in done.stderr.splitlines() if line.startswith("  ")]
        checks.check(f"exactly those are named {system}", named == ["liburing 2.3 or newer", "SQLite 3.38 or newer"], done.stderr)
        checks.check("it fails, and names the way out", done.returncode == 1 and "make dist" in done.stderr, done.stderr)
        for program in ("apt-get", "dpkg-query"):
            (work / program).write_text("#!/bin/sh\necho installed\n")
            (work / program).chmod(0o755)
