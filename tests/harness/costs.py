"""What each test has cost in a run on two cores. The scheduler orders and combines tests by it."""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path
from typing import NamedTuple

FILE = Path(__file__).with_name("costs.txt")
HEADER = "# Seconds, CPU seconds and name. `tests/ci/run.py --save-costs` writes this file.\n"


class Cost(NamedTuple):
    seconds: float
    cpu_seconds: float

    @property
    def load(self) -> float:
        return self.cpu_seconds / max(self.seconds, 1)


def read() -> dict[str, Cost]:
    rows = (line.split(" ", 2) for line in FILE.read_text().splitlines()[1:])
    return {name: Cost(float(seconds), float(cpu_seconds)) for seconds, cpu_seconds, name in rows}


def write(costs: Mapping[str, Cost]) -> None:
    FILE.write_text(HEADER + "".join(f"{cost.seconds:.1f} {cost.cpu_seconds:.1f} {name}\n" for name, cost in sorted(costs.items())))
