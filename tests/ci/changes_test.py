"""Which tests count as new or changed."""

from __future__ import annotations

import sys
from pathlib import Path

sys.path[0] = str(Path(__file__).resolve().parents[2])

from tests.ci import scratch
from tests.ci.changes import Changes
from tests.ci.inputs import Inputs
from tests.harness.results import Results
from tests.harness.scheduler import Mode

KILLS, RUN_SIM = "tests/cluster/kills.py", "tests/support/run_sim.sh"
FILES = {
    "core/log.c": "old",
    "tests/harness/nodes.py": "old",
    "tests/cluster/fixtures.py": "old",
    KILLS: "from tests.harness import nodes\nimport fixtures\nCOUNT = 3\ndef kill(): return COUNT\n"
           "@scenario(1)\ndef leader(): kill()\n@scenario(2)\ndef follower(): wait()  # a comment\n",
    "tests/limits/stop.py": "from tests.limits import shared\nfrom tests.harness import nodes\nold",
    "tests/limits/shared.py": "old",
    "tests/limits/other.py": "old",
    RUN_SIM: "old",
    "tests/unit/log/fixture.h": "old",
    "tests/unit/log/open_test.c": '#include "tests/unit/log/fixture.h"\nold',
    "tests/unit/log/read_test.c": "old",
}
SCENARIOS = [scratch.case(f"kills.{name}[Rbc]", KILLS) for name in ("leader", "follower", "generated")]
SUITES = [scratch.case("stop", "python3 tests/limits/stop.py build/ringmain"), scratch.case("seeds", RUN_SIM, mode=Mode.BACKGROUND)]
EDITS = (  # the file, its old and its new text, and the tests that change
    ("core/log.c", "old", "new", ""),
    ("tests/harness/nodes.py", "old", "new", ""),
    (KILLS, "a comment", "another comment", ""),
    (KILLS, "wait()", "pause()", "follower generated"),
    (KILLS, "scenario(2)", "scenario(3)", "follower generated"),
    (KILLS, "COUNT = 3", "COUNT = 4", "leader generated"),
    ("tests/cluster/fixtures.py", "old", "new", "leader follower generated"),
    ("tests/limits/stop.py", "old", "new", "stop"),
    ("tests/limits/shared.py", "old", "new", "stop"),
    ("tests/limits/other.py", "old", "new", ""),
    (RUN_SIM, "old", "new", ""),
    ("tests/unit/log/fixture.h", "old", "new", "open_test"),
    ("tests/unit/log/read_test.c", "old", "new", "read_test"),
    ("tests/unit/log/untracked_test.c", "", "new", "untracked_test"),
)


def main() -> int:
    results = Results("changes")
    for file, old, new, expected in EDITS:
        with scratch.repository(FILES) as top:
            scratch.write(top, {file: FILES.get(file, "").replace(old, new)})
            changes = Changes(Inputs(top), "main")
            names = [case.name.removeprefix("kills.").removesuffix("[Rbc]") for case in filter(changes.has_scenario, SCENARIOS)]
            names += [*(case.name for case in filter(changes.has_suite, SUITES)), *(Path(each).stem for each in changes.unit_tests())]
            results.check(f"{new!r} in {file} changes {expected!r}, and not", " ".join(names) == expected, names)
    return results.finish()


if __name__ == "__main__":
    sys.exit(main())
