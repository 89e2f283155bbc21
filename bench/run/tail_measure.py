"""Measures the latency of a paced producer and its consumer during the events of tail_events.py."""

from __future__ import annotations

import contextlib
import dataclasses
import subprocess
import time
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field

import tail_client
import warm
from tail_client import Kind
from tail_cluster import LIVE, RECORD_BYTES, SMALL, Cluster, Program, Setup
from tail_events import ROWS, Event

from tests.harness.checks import require

STEP_S = 0.1  # of a timeline
TRANSFERRED_SHARE = 0.7  # A broker may still have the newest records in its own memory.
WARMING_RATE, WARMING_RECORD_BYTES, WARMING_PASS_S, STEADY_PASSES = 4000, 100, 5, 4
ERRORS = (RuntimeError, OSError, subprocess.SubprocessError)
Hook = Callable[[], contextlib.AbstractContextManager[object]]


@dataclass
class Run:
    """One row of one program. Latencies are in ms."""

    program: str
    row: str
    setup: Setup
    seconds: float  # that the work took
    ack: dict[str, float]
    end_to_end: dict[str, float]
    ping_max: float
    machine_max: float
    timeline: list[tuple[float, float]]
    unloaded_seconds: float | None = None  # that it took without the producer
    is_warm: bool = True  # before the event
    compiling_share: float = 0  # of the first node's CPU time during it


@dataclass
class Results:
    runs: list[Run] = field(default_factory=list)
    notes: list[str] = field(default_factory=list)
    failures: list[str] = field(default_factory=list)


@dataclass(frozen=True)
class Plan:
    programs: Sequence[Program]
    rows: Sequence[str]
    setup: Setup
    rounds: int = 1
    has_unloaded: bool = False
    warm_seconds: float | None = None  # the most that Kafka warms up
    keep_logs: Callable[[Cluster], object] = lambda _: None


@contextlib.contextmanager
def _prepared(cluster: Cluster, row: str) -> Iterator[Event]:
    with contextlib.contextmanager(ROWS[row].steps)(cluster) as event:
        if not event.keeps_dirty_pages:
            cluster.sync()
        with cluster.limited():
            yield event


def _time_event(cluster: Cluster, event: Event) -> float:
    before, began = cluster.transferred_mib(), time.monotonic()
    event.run()
    seconds = time.monotonic() - began
    time.sleep(event.after_s)
    for verb, mib, old, new in zip(("read", "written"), (event.read_mib, event.written_mib), before, cluster.transferred_mib(), strict=True):
        require(new - old >= TRANSFERRED_SHARE * mib, f"the drives have {verb} about {mib:.1f} MiB; it was {new - old:.1f}")
    return seconds


def measure(cluster: Cluster, row: str, around: Hook = contextlib.nullcontext) -> Run:
    """`around` is entered for the time in which latencies count. After an exception the cluster is of no further use."""
    setup = cluster.setup
    with _prepared(cluster, row) as event:
        words = ("live", event.topic, setup.rate, RECORD_BYTES, *cluster.positions(event.topic))
        with tail_client.sampling(*words, lead_s=setup.lead_seconds) as samples, around():
            jvms = cluster.pids()[:1] if cluster.program.is_kafka else []
            seconds, compiling_share = warm.with_compiler_share(lambda: _time_event(cluster, event), jvms)
    ack, end_to_end, ping, machine = map(samples.quantiles_ms, Kind)
    return Run(cluster.program.name, row, dataclasses.replace(setup, port=0), seconds, ack, end_to_end, ping["max"], machine["max"],
               samples.timeline(STEP_S), compiling_share=compiling_share)


def time_unloaded(cluster: Cluster, row: str) -> float:
    with _prepared(cluster, row) as event:
        time.sleep(cluster.setup.lead_seconds)
        return _time_event(cluster, event)


def _rehearse(cluster: Cluster, rows: Sequence[str]) -> None:
    """A small event makes a JVM load its classes, and discard the compiled code that did not expect them."""
    setup = cluster.setup
    cluster.setup = dataclasses.replace(setup, mib=SMALL.mib, wide=SMALL.wide, seconds=SMALL.seconds, lead_seconds=SMALL.lead_seconds)
    for row in rows:
        measure(cluster, row)
    cluster.setup = setup


def _warm_up(cluster: Cluster, rows: Sequence[str], most_s: float, say: Callable[[str], None]) -> bool:
    """Sends many small records until the JVMs hardly compile in several passes in a row. Returns whether they got there."""
    if most_s > 0:
        _rehearse(cluster, rows)
    began, steady = time.monotonic(), 0
    while steady < STEADY_PASSES and time.monotonic() - began < most_s:
        with tail_client.sampling("live", LIVE, WARMING_RATE, WARMING_RECORD_BYTES, *cluster.positions(LIVE)):
            share = warm.with_compiler_share(lambda: time.sleep(WARMING_PASS_S), cluster.pids())[1]
        say(f"warming {cluster.program.name}: compiling for {100 * share:.0f} % of its CPU time")
        steady = steady + 1 if share < warm.COMPILING_SHARE else 0
    return steady == STEADY_PASSES


def _measure_on_one_cluster(plan: Plan, program: Program, rows: Sequence[str], say: Callable[[str], None]) -> Iterator[Run]:
    with contextlib.ExitStack() as stack:
        cluster = Cluster(stack, program, plan.setup, ROWS[rows[0]].shape)
        stack.callback(plan.keep_logs, cluster)
        is_warm = not program.is_kafka or _warm_up(cluster, rows, warm.WARMING_MAX_S if plan.warm_seconds is None else plan.warm_seconds, say)
        for row in rows:
            run = measure(cluster, row)
            run.is_warm = is_warm
            if plan.has_unloaded and ROWS[row].has_end and not program.is_kafka:
                run.unloaded_seconds = time_unloaded(cluster, row)
            yield run


def _measure_program(plan: Plan, program: Program, results: Results, say: Callable[[str], None]) -> None:
    """After a failure, the remaining rows get a new cluster."""
    lacking = [row for row in plan.rows if program.is_kafka and ROWS[row].kafka_lacks]
    results.notes += [f"The row {row} does not apply to Kafka: {ROWS[row].kafka_lacks}." for row in lacking]
    for shape in dict.fromkeys(ROWS[row].shape for row in plan.rows):
        pending = [row for row in plan.rows if ROWS[row].shape == shape and row not in lacking]
        while pending:
            try:
                for run in _measure_on_one_cluster(plan, program, list(pending), say):
                    say(f"  {program.name}, {pending.pop(0)}: p99 {run.ack['p99']:.1f} ms, max {run.ack['max']:.1f} ms, {run.seconds:.2f} s")
                    results.runs.append(run)
            except ERRORS as error:
                results.failures.append(f"{program.name}, {pending.pop(0) if pending else 'the shutdown'}: {error}")
                say(f"  FAILED: {results.failures[-1]}")


def measure_all(plan: Plan, results: Results, say: Callable[[str], None]) -> None:
    for number in range(plan.rounds):
        for program in plan.programs[::-1 if number % 2 else 1]:
            _measure_program(plan, program, results, say)
