"""The rows of tail_events.py as the workloads event-* of `make bench`."""

from __future__ import annotations

from typing import Any

import tail_cluster
import tail_measure
import tail_report
from cluster_lines import BASELINE
from servers import RINGMAIN
from tail_cluster import Program
from tail_events import ROWS, quiet_row_of

from tests.harness import nodes
from tests.harness.requirements import Need, missing

WORKLOADS = {f"event-{name}": name for name in ROWS}
SETS = {"events": list(WORKLOADS)}
WITHOUT_FSYNC = "ringmain with durability os"
UNITS = {"p99": "p99, ms", "max": "maximum, ms", "times": "p99 as a multiple of the quiet p99", "seconds": "seconds of work",
         "slowdown": "that as a multiple of the time without load", "os-p99": "p99 with durability os, ms"}
ABSOLUTE = ({f"event-{name}-times": row.goal for name, row in ROWS.items() if row.goal}
            | {f"event-{name}-slowdown": tail_report.SLOWDOWN_GOAL for name in ROWS})


def chosen_rows(options: Any) -> list[str]:
    """With the quiet rows that they are compared with."""
    named = [name for key, name in WORKLOADS.items() if (key in options.only if options.only else not options.smoke)]
    return [name for name in ROWS if name in named or name in map(quiet_row_of, named)]


def missing_store(options: Any) -> str:
    """Installs MinIO if a row needs it."""
    return missing([Need.MINIO]) if any(ROWS[name].shape.is_tiered for name in chosen_rows(options)) else ""


def _programs(options: Any) -> list[Program]:
    settings = nodes.STABLE_LEADERS if options.smoke else {}  # It may share the machine with other tests.
    programs = [Program("ringmain", RINGMAIN, settings)]
    if options.baseline:
        programs.append(Program(BASELINE, options.baseline, settings))
    if options.peer == "kafka":
        programs += [Program(WITHOUT_FSYNC, RINGMAIN, settings | {"ringmain.durability": "os"}), Program("kafka", tail_cluster.KAFKA)]
    return programs


def _figures(runs: list[tail_measure.Run], one: tail_measure.Run) -> dict[str, float | None]:
    row, p99 = ROWS[one.row], one.ack["p99"]
    if one.program == WITHOUT_FSYNC:
        return {"os-p99": p99}
    return {"p99": p99, "max": one.ack["max"], "times": row.goal and tail_report.multiple(runs, [one]),
            "seconds": one.seconds if row.has_end else None, "slowdown": one.unloaded_seconds and one.seconds / one.unloaded_seconds,
            "os-p99": p99 if one.program == "kafka" else None}


def _add_rows(found: Any, runs: list[tail_measure.Run], name: str) -> None:
    for program in tail_report.programs_of(runs):
        for number, one in enumerate(tail_report.select(runs, program, name)):
            for measure, value in _figures(runs, one).items():
                if value is not None:
                    found.described[f"event-{name}-{measure}"] = (f"acks=all while {ROWS[name].title}", UNITS[measure], None, None)
                    found.add(number, f"event-{name}-{measure}", "ringmain" if program == WITHOUT_FSYNC else program, value)


def run(bench: Any, found: Any, _: int) -> None:
    options, rows = bench.options, chosen_rows(bench.options)
    setup = tail_cluster.SMALL if options.smoke else tail_cluster.Setup()
    if not rows:
        bench.note("A smoke run has the workloads event-* only if --only names them.")
        return
    if lacking := tail_cluster.missing(setup.file_system):
        bench.note(f"The workloads event-* were left out: they need {lacking}.")
        return
    if reason := missing_store(options):
        bench.note(f"The events of tiered storage were left out: it {reason}.")
        rows = [name for name in rows if not ROWS[name].shape.is_tiered]
    has_unloaded = not (options.smoke and len(rows) == len(ROWS))  # It would double the time of that run.
    plan = tail_measure.Plan(_programs(options), rows, setup, options.drive_rounds, has_unloaded, 0 if options.smoke else options.warm_seconds)
    tail_measure.measure_all(plan, bench.tail, bench.say)
    for name in rows:
        _add_rows(found, bench.tail.runs, name)
    baseline = f" Their limit is {options.baseline}." if options.baseline else ""
    for note in (f"The workloads event-* have {tail_report.describe(setup)}.{baseline}", *tail_report.notes(bench.tail)):
        bench.note(note)
    bench.failures += bench.tail.failures
