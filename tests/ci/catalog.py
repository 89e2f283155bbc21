"""All tests that the queue can run. Each has one tier, which is the run that it belongs to."""

from __future__ import annotations

import subprocess
import sys
from collections.abc import Iterable, Sequence

from tests.ci import commands
from tests.ci.inputs import Inputs
from tests.cluster import run as cluster
from tests.engines import run as engines
from tests.harness.nodes import TOP
from tests.harness.requirements import Need, is_met
from tests.harness.runner import CORES, Case
from tests.packaging import run as packaging
from tests.peers import run as peers

SCHEDULED_SEEDS = 1_000_000  # The fixed seeds are below it.


class Catalog:
    def __init__(self, build: str, folder: str, seed: int | None = None) -> None:
        """`folder` is for the files of the packaging tests. Without `seed`, the new seeds follow from the product's sources."""
        binary = f"{build}/ringmain"
        self.build, self.inputs = build, Inputs(TOP)
        self.seed = SCHEDULED_SEEDS + int(self.inputs.digest(self.inputs.product)[:7], 16) if seed is None else seed
        self.scenarios = [*cluster.cases(binary), *peers.cases(binary), *packaging.cases(binary, folder), *engines.cases(binary)]
        self.suites = commands.cases(build, self.scenarios, self.seed)
        self.cases = {case.name: case for case in (*self.suites, *self.scenarios)}
        assert len(self.cases) == len(self.suites) + len(self.scenarios), "two tests have one name"

    def named(self, names: Iterable[str]) -> list[Case]:
        """Each name is that of a run, a part or a test."""
        found: dict[str, Case] = {}
        for name in names:
            cases = {case.name: case for case in self.cases.values() if name in (case.tier.value, case.part, case.name)}
            found |= cases or sys.exit(f"No run, part or test is named {name!r}. `python3 tests/ci/run.py --list` prints them.")
        return list(found.values())

    def with_builds(self, cases: Sequence[Case]) -> list[Case]:
        builds = {case.after for case in cases if case.after} - {case.name for case in cases}
        return [*(self.cases[name] for name in sorted(builds)), *cases]

    def prepare(self) -> None:
        """Builds the programs, so that no test runs an outdated one. For another folder than build/, make has passed its variables."""
        done = subprocess.run(["make", "-s", f"-j{CORES}", "tests", f"{self.build}/ringmain"], cwd=TOP, stdout=subprocess.DEVNULL)
        if done.returncode != 0:
            sys.exit("The build has failed.")
        is_met(Need.KAFKA)  # Many scenarios read the protocol's schemas from Kafka's jars, which this installs.
