"""Every test of the repository is in exactly one run, and the check notices one that is in none."""

from __future__ import annotations

import re
import sys
import tempfile
from pathlib import Path

sys.path[0] = str(Path(__file__).resolve().parents[2])

from tests.ci import scratch, unscheduled
from tests.ci.catalog import Catalog
from tests.ci.inputs import Inputs
from tests.harness.nodes import TOP
from tests.harness.results import Results

OUTSIDE_THE_QUEUE = (".ci/run", "tests/support/run_check.sh", "tests/lint/run.sh")
SIMULATION_VARIANTS = {"--large", "--limited"}  # Some seeds of every mode have them.


def check_repository(results: Results, catalog: Catalog) -> None:
    tools = set(re.findall(r"(?m)^tests/\S+", (TOP / "tests/ci/tools.txt").read_text()))
    found = set(unscheduled.files(catalog.inputs, [*(source for case in catalog.cases.values() for source in case.sources), *OUTSIDE_THE_QUEUE]))
    results.check("these tests are in no run; add them to tests/ci/commands.py:", found <= tools, sorted(found - tools))
    results.check("these lines of tests/ci/tools.txt name a test, or no file:", found >= tools, sorted(tools - found))
    outside = [case.name for case in catalog.named(["check"]) if "tests/cluster/run.py" not in case.sources]
    results.check("`make check` runs only scenarios of tests/cluster, and not these:", not outside, outside)
    unused = list(unscheduled.functions(catalog.inputs, (case.sources[0] for case in catalog.scenarios)))
    results.check("these functions are no scenarios, and nothing calls them:", not unused, unused)

    modes = set(re.findall(r'is_given\(argc, argv, "(--[\w-]+)"', (TOP / "tests/sim/main.c").read_text())) - SIMULATION_VARIANTS
    missing = modes - set((TOP / "tests/support/run_sim.sh").read_text().split())
    results.check("tests/support/run_sim.sh lacks these modes of the simulation:", modes and not missing, missing)
    commands = " ".join(case.sources[0] for case in catalog.suites).split()
    machines = re.findall(r"(?m)^def (on_linux\w+)", (TOP / "tests/tuning/server.py").read_text())
    results.check("every emulated server is in a run", machines and set(machines) <= set(commands), machines)


def check_detection(results: Results) -> None:
    files = {
        "tests/limits/run.sh": "python3 tests/limits/called.py\n# tests/limits/only_in_a_comment.py\nls tests/limits/*.py",
        "tests/limits/called.py": "from tests.limits import imported",
        "tests/limits/imported.py": "",
        "tests/limits/only_in_a_comment.py": "",
        "tests/unit/log/found_test.c": "cmocka_run_group_tests",
        "tests/unit/log/misnamed_tests.c": "cmocka_run_group_tests",
        "tests/fuzz/batch.c": "LLVMFuzzerTestOneInput",
        "tests/cluster/kills.py": "def start(): ...\n@scenario\ndef declared(): start()\ndef forgotten(): start()",
    }
    with scratch.repository(files) as top:
        found = unscheduled.files(Inputs(top), ["tests/limits/run.sh", "tests/cluster/kills.py"])
        expected = ["tests/limits/only_in_a_comment.py", "tests/fuzz/batch.c", "tests/unit/log/misnamed_tests.c"]
        results.check("a script that nothing calls and a misnamed program are found", found == expected, found)
        found = list(unscheduled.functions(Inputs(top), ["tests/cluster/kills.py"]))
        results.check("a scenario without its decorator is found", found == ["tests/cluster/kills.py: forgotten"], found)


def main() -> int:
    results = Results("catalog")
    with tempfile.TemporaryDirectory() as folder:
        check_repository(results, Catalog("build", folder))
    check_detection(results)
    return results.finish()


if __name__ == "__main__":
    sys.exit(main())
