"""The passes of the long runs, so that they can be stopped and resumed. They are kept on this machine, for all its clones.

A pass holds for one test with the same inputs (inputs.py), build folder, kernel and variables that change what a test does."""

from __future__ import annotations

import os
import platform
import re
from collections.abc import Iterable
from pathlib import Path

from tests.ci.inputs import Inputs
from tests.harness.cache import digest
from tests.harness.results import Totals
from tests.harness.runner import Case, Tier

VARIABLES = re.compile(r"RINGMAIN_(?!REQUIRE_ALL$|SIMULATIONS$)\w+|SEED|\w+_SEEDS|(FUZZ|CONFORMANCE)_\w+|CRASH_KILLS|TMPDIR")


def inputs_of(case: Case, inputs: Inputs) -> set[str]:
    """Besides the product. The Makefile puts files of tuning/ into the packages, without a test naming them."""
    return inputs.of([*case.sources, *["tuning/"] * (case.tier == Tier.DEPLOYMENT)])


class Passes:
    """Create it before the build, so that a file that changes later leaves no pass."""

    def __init__(self, folder: Path, inputs: Inputs, build: str, cases: Iterable[Case]) -> None:
        self.folder, self.inputs = folder, inputs
        variables = sorted(f"{name}={value}" for name, value in os.environ.items() if VARIABLES.fullmatch(name))
        self._conditions = [build, platform.machine(), platform.release(), *variables]
        self._product = inputs.digest(inputs.product)
        self._markers = {case.name: self._marker(case, self._product) for case in cases}

    def _marker(self, case: Case, product: str) -> Path:
        return self.folder / digest([case.name, *case.sources, product, self.inputs.digest(inputs_of(case, self.inputs)), *self._conditions])

    def has(self, case: Case) -> bool:
        return self._markers[case.name].exists()

    def add(self, case: Case, totals: Totals) -> None:
        """A failure removes an earlier pass. A test that has skipped anything has not passed."""
        marker = self._markers[case.name]
        if totals.failed:
            marker.unlink(missing_ok=True)
        elif totals.is_complete_pass and marker == self._marker(case, self.inputs.digest(self.inputs.product)):
            self.folder.mkdir(parents=True, exist_ok=True)
            marker.write_text(case.name + "\n")
