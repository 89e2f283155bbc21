"""A change repeats the tests that depend on it, and no others."""

from __future__ import annotations

import os
import sys
from collections.abc import Callable
from pathlib import Path
from unittest import mock

sys.path[0] = str(Path(__file__).resolve().parents[2])

from tests.ci import scratch
from tests.ci.inputs import Inputs
from tests.ci.passes import Passes
from tests.harness.results import Results, Totals
from tests.harness.runner import Tier

FILES = {
    ".gitignore": "/passes/\n",
    "core/log.c": "",
    "docs/tutorial.md": "See docs/acls.md.",
    "docs/acls.md": "",
    "docs/decisions/journal.md": "",
    "tuning/ringmain.service": "",
    "tests/harness/nodes.py": 'COSTS = Path(__file__).with_name("costs.txt")',
    "tests/harness/costs.txt": "",
    "tests/cluster/run.py": 'import_all(HERE.rglob("*.py"))',
    "tests/cluster/tutorial.py": '"""Not docs/acls.md."""\nfrom tests.harness import nodes\nread(TOP / "docs" / "tutorial.md")',
    "tests/cluster/kills.py": 'from tests.harness.nodes import Cluster\nimport run\ncompile(f"tests/cluster/clients/{name}.java")',
    "tests/cluster/advice.py": 'read("docs/**/*.md")',
    "tests/cluster/clients/Load.java": "",
    "tests/support/run_sim.sh": '# Not docs/acls.md.\n"$1/tests/sim/sim" --seeds 9',
    "tests/support/model.h": "",
    "tests/support/memory.c": "",
    "tests/data/java-lz4.batch": "",
    "tests/sim/main.c": '#include "tests/support/model.h"\nread("tests/data/java-%s.batch");',
    "tests/packaging/debian.py": "",
}
CASES = [
    *(scratch.case(name, f"tests/cluster/{name}.py") for name in ("advice", "kills", "tutorial")),
    scratch.case("seeds", "tests/support/run_sim.sh build 2"),
    scratch.case("debian", "tests/packaging/debian.py", Tier.DEPLOYMENT),
]
ALL = " ".join(case.name for case in CASES)
REPEATED = {  # by a change of the file
    "core/log.c": ALL,
    "core/new.c": ALL,
    "docs/tutorial.md": "advice tutorial",
    "docs/acls.md": "advice",
    "docs/decisions/journal.md": "advice",
    "tuning/ringmain.service": "debian",
    "tests/harness/nodes.py": "kills tutorial",
    "tests/harness/costs.txt": "",
    "tests/cluster/tutorial.py": "tutorial",
    "tests/cluster/new.py": "",
    "tests/cluster/clients/Load.java": "kills",
    "tests/sim/new.c": "seeds",
    "tests/support/memory.c": "seeds",
    "tests/data/java-lz4.batch": "seeds",
}
PASS = Totals(passed=1)


def open_passes(top: Path, build: str = "build") -> Passes:
    return Passes(top / "passes", Inputs(top), build, CASES)


def repeated_after(change: Callable[[Path], object], build: str = "build") -> str:
    with scratch.repository(FILES) as top:
        passes = open_passes(top)
        for case in CASES:
            passes.add(case, PASS)
        with mock.patch.dict(os.environ):
            change(top)
            passes = open_passes(top, build)
        return " ".join(case.name for case in CASES if not passes.has(case))


def append(top: Path, file: str) -> None:
    scratch.write(top, {file: FILES.get(file, "") + "\n"})


def check_changes(results: Results) -> None:
    for file, expected in REPEATED.items():
        found = repeated_after(lambda top, file=file: append(top, file))  # type: ignore[misc]
        results.check(f"a change of {file} repeats {expected!r}, and not", found == expected, repr(found))
    results.check("a removed input counts", repeated_after(lambda top: (top / "tests/sim/main.c").unlink()) == "seeds")
    results.check("a file's time does not count", repeated_after(lambda top: (top / "core/log.c").touch()) == "")
    results.check("another build folder counts", repeated_after(lambda top: None, "build-address") == ALL)
    results.check("a variable that shortens a test counts", repeated_after(lambda top: os.environ.update(SIM_SEEDS="1")) == ALL)


def check_outcomes(results: Results) -> None:
    first, second, third = CASES[:3]
    with scratch.repository(FILES) as top:
        passes = open_passes(top)
        passes.add(first, Totals(passed=1, skipped=1))
        results.check("a test that has skipped a part has not passed", not passes.has(first))
        passes.add(first, PASS)
        passes.add(first, Totals(passed=1, failed=1))
        results.check("a failure removes a pass", not passes.has(first))
        append(top, "tests/cluster/kills.py")
        passes.add(second, PASS)
        passes.add(third, PASS)
        results.check("an input that changes during the run leaves no pass", not passes.has(second) and not open_passes(top).has(second))
        results.check("the other tests keep theirs", open_passes(top).has(third))


def main() -> int:
    results = Results("passes")
    check_changes(results)
    check_outcomes(results)
    return results.finish()


if __name__ == "__main__":
    sys.exit(main())
