"""What the other clients and the operator see of a cluster of three nodes beside each kind of flood (tests/harness/floods.py)."""

from __future__ import annotations

from typing import Any

import bare_loop
from servers import RINGMAIN

from tests.harness import floods
from tests.harness.nodes import Cluster, Plan

FIGURES = {
    "errors": "errors of well-behaved clients",
    "commands": "failures of cluster describe, /metrics, client list",
    "rows": "client lists that begin with another client",
    "longest": "slowest produce, fetch and commit, ms",
}
ROWS = {f"floods-{kind}-{key}": (f"beside a flood: {kind}", unit, None, None) for kind in floods.FLOODS for key, unit in FIGURES.items()}
ABSOLUTE = {row: 0 for row in ROWS if not row.endswith("longest")}


def run(bench: Any, found: Any, _: int) -> None:
    seconds = 0.5 if bench.options.smoke else 30
    for kind in ["connections"] if bench.options.smoke else floods.FLOODS:
        with Cluster(RINGMAIN, Plan.read("Rbc,Rbc,Rbc")) as cluster, bare_loop.running(cluster.folder) as loop:
            outcome = floods.measure(cluster, kind, seconds)
            bench.failures += [f"floods: {kind}: {problem}" for problem in (outcome.problems() + cluster.crashes())[:3]]
        loop.keep_last(seconds)
        values = (len(outcome.errors), len(outcome.failed_commands), len(outcome.wrong_rows), loop.beside(outcome.longest_s * 1e3, "max"))
        for key, value in zip(FIGURES, values, strict=True):
            found.add(0, f"floods-{kind}-{key}", "ringmain", value)
