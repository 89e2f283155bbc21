"""tests/support/deps.sh on a system without apt."""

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
