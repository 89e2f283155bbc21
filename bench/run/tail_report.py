"""The results of the tail latency workloads as JSON and as tables. A figure is the median of a program's runs."""

from __future__ import annotations

import dataclasses
from collections.abc import Sequence
from statistics import median
from typing import Any

import warm
from tail_client import QUANTILES
from tail_cluster import Setup
from tail_events import ROWS, quiet_row_of
from tail_measure import Results, Run

SLOWDOWN_GOAL = 2  # of background work under the load
LEGEND = ("Latencies are in ms. 'x quiet' is the p99 as a multiple of the quiet p99. 'ping' is the slowest ApiVersions request, and 'machine' the\n"
          "longest delay of a real-time thread: where that is large, a row says little about the broker.")


def to_json(results: Results) -> dict[str, Any]:
    return {"tail": dataclasses.asdict(results)}


def add_json(results: Results, document: dict[str, Any]) -> None:
    results.runs += [Run(**run | {"setup": Setup(**run["setup"])}) for run in document["tail"]["runs"]]
    results.notes += document["tail"]["notes"]
    results.failures += document["tail"]["failures"]


def by_setup(runs: Sequence[Run]) -> list[list[Run]]:
    """Only runs with the same setup are compared or combined."""
    return [[run for run in runs if run.setup == setup] for setup in dict.fromkeys(run.setup for run in runs)]


def programs_of(runs: Sequence[Run]) -> list[str]:
    return list(dict.fromkeys(run.program for run in runs))


def select(runs: Sequence[Run], program: str, row: str) -> list[Run]:
    return [run for run in runs if (run.program, run.row) == (program, row)]


def p99(runs: Sequence[Run]) -> float:
    return median(run.ack["p99"] for run in runs)


def multiple(runs: Sequence[Run], chosen: Sequence[Run]) -> float | None:
    quiet = select(runs, chosen[0].program, quiet_row_of(chosen[0].row))
    return p99(chosen) / p99(quiet) if quiet else None


def notes(results: Results) -> list[str]:
    sentences = list(dict.fromkeys(results.notes))
    for program in programs_of(results.runs):
        runs = [run for run in results.runs if run.program == program]
        if cold := dict.fromkeys(run.row for run in runs if not run.is_warm):
            sentences.append(f"{program} was NOT warm in {', '.join(cold)}.")
        if busy := [f"{run.row} {100 * run.compiling_share:.0f} %" for run in runs if run.is_warm and run.compiling_share > warm.COMPILING_SHARE]:
            sentences.append(f"{program} was warm, but compiled again for this share of its CPU time: {', '.join(busy)}.")
    return sentences


def describe(setup: Setup) -> str:
    return (f"{setup.file_system} on the model {setup.drive}, {setup.shards} shard{'s' * (setup.shards > 1)}, {setup.rate} records of 8 kB a second "
            f"to {setup.partitions} partitions, backlogs of {setup.mib} MiB, {setup.wide:,} partitions in a large topic")


def _number(value: float | None) -> str:
    return "" if value is None else f"{value:.1f}" if value < 9.95 else f"{value:,.0f}"


def _verdict(value: float | None, goal: float | None) -> str:
    return "" if value is None or goal is None else f"{goal} {'ok' if value <= goal else 'MISSED'}"


def _cells(runs: Sequence[Run], chosen: Sequence[Run]) -> dict[str, str]:
    first, times = chosen[0], multiple(runs, chosen)
    cells = {"row": first.row, "program": first.program} | {name: _number(median(run.ack[name] for run in chosen)) for name in QUANTILES}
    cells |= {"x quiet": _number(times), "goal": _verdict(times, ROWS[first.row].goal),
              "end-to-end p99": _number(median(run.end_to_end["p99"] for run in chosen)),
              "ping": _number(median(run.ping_max for run in chosen)), "machine": _number(median(run.machine_max for run in chosen)),
              "seconds": f"{median(run.seconds for run in chosen):.2f}"}
    if len(chosen) > 1:
        cells["each p99"] = "/".join(_number(run.ack["p99"]) for run in chosen)
    if pairs := [(run.seconds, run.unloaded_seconds) for run in chosen if run.unloaded_seconds]:
        slowdown = median(loaded / unloaded for loaded, unloaded in pairs)
        cells |= {"unloaded": f"{median(unloaded for _, unloaded in pairs):.2f}", "x unloaded": f"{slowdown:.2f}",
                  "its goal": _verdict(slowdown, SLOWDOWN_GOAL)}
    return cells


def text(runs: Sequence[Run]) -> str:
    lines = [_cells(runs, chosen) for row in ROWS for program in programs_of(runs) if (chosen := select(runs, program, row))]
    lines.insert(0, {name: name for line in lines for name in line})
    widths = {name: max(len(line.get(name, "")) for line in lines) for name in lines[0]}
    return "\n".join("  ".join(f"{line.get(name, ''):{'<' if name in ('row', 'program') else '>'}{width}}" for name, width in widths.items()).rstrip()
                     for line in lines)


def markdown(runs: Sequence[Run]) -> str:
    """The table of docs/performance.md."""

    def cell(program: str, row: str) -> str:
        if not (chosen := select(runs, program, row)):
            return "–"
        times = multiple(runs, chosen) if ROWS[row].goal else None
        return _number(p99(chosen)) + (f" ({_number(times)}×)" if times else "") + ("" if all(run.is_warm for run in chosen) else ", not warm")

    programs = programs_of(runs)
    lines = [["p99 in ms while", *programs, "goal"], ["---"] * (len(programs) + 2)]
    lines += [[f"{row.title} (`{name}`)", *(cell(program, name) for program in programs), f"{row.goal}×" if row.goal else ""]
              for name, row in ROWS.items() if any(run.row == name for run in runs)]
    return "\n".join(f"| {' | '.join(line)} |" for line in lines)
