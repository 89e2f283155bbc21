#!/usr/bin/env python3
"""The latency of a paced producer with acks=all while a broker does its background work. bench/README.md has the method.

A PROGRAM is [NAME=]BINARY[,KEY=VALUE]..., where BINARY is a build of Ringmain or the word kafka. The programs alternate.
An argument that ends in .json adds the results of an earlier run. Measuring needs root and `make bench-programs`."""

from __future__ import annotations

import argparse
import dataclasses
import json
import os
import signal
import subprocess
import sys
import time
from pathlib import Path

import drive_model
import tail_cluster
import tail_measure
import tail_plot
import tail_report
from servers import ROOT
from tail_cluster import Cluster, Program, Setup
from tail_events import ROWS

from tests.harness.requirements import Need, missing

SIZES = {"shards": "of each node", "rate": "records of 8 kB per second", "partitions": "of the live topic",
         "live_mib": "that the live topic gets first", "mib": "of a backlog, at least 16", "wide": "partitions that are created or deleted",
         "seconds": "of quiet and roll", "lead_seconds": "of load before each event", "port": "the first of ten, or 0 for any"}


def parse_program(text: str) -> Program:
    first, *settings = text.split(",")
    name, _, binary = first.rpartition("=")
    if binary != tail_cluster.KAFKA and not (os.path.isfile(binary) and os.access(binary, os.X_OK)):
        raise SystemExit(f"{binary} is not an executable")
    if not all("=" in setting for setting in settings):
        raise SystemExit(f"a setting in {text} is not KEY=VALUE")
    return Program(name or text, binary, dict(setting.split("=", 1) for setting in settings))


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter,
                                     epilog="rows:\n" + "\n".join(f"  {name:15}{row.title}" for name, row in ROWS.items()))
    parser.add_argument("sources", nargs="+", metavar="PROGRAM|FILE.json")
    parser.add_argument("--rows", type=lambda text: text.split(","), default=list(ROWS), metavar="ROW,...", help="(default: all)")
    parser.add_argument("--rounds", type=int, default=1)
    parser.add_argument("--unloaded", action="store_true", help="also time each of Ringmain's events without the producer")
    parser.add_argument("--drive", choices=drive_model.REAL_SPEED_MODELS, help="(default gp3)")
    parser.add_argument("--fs", dest="file_system", choices=drive_model.MKFS, help="(default xfs)")
    parser.add_argument("--small", action="store_true", help="small default sizes, which only show that the rows work")
    for name, meaning in SIZES.items():
        default = getattr(Setup, name)
        parser.add_argument(f"--{name.replace('_', '-')}", type=type(default), metavar="N", help=f"{meaning} (default {default})")
    parser.add_argument("--warm-seconds", type=float, metavar="N", help="end Kafka's warm-up after this time, even if it still compiles")
    parser.add_argument("--json", type=Path, metavar="FILE", help="save the results")
    parser.add_argument("--svg", type=Path, metavar="FILE", help="draw the latency over time")
    parser.add_argument("--markdown", action="store_true", help="print the table of docs/performance.md")
    parser.add_argument("--log", type=Path, default=os.devnull, metavar="FILE", help="append the output of the nodes")
    options = parser.parse_intermixed_args()
    for row in set(options.rows) - set(ROWS):
        parser.error(f"there is no row {row}; choose from {', '.join(ROWS)}")
    given = {name: value for name in dataclasses.asdict(Setup()) if (value := getattr(options, name)) is not None}
    setup = options.setup = dataclasses.replace(tail_cluster.SMALL if options.small else Setup(), **given)
    if setup.mib < tail_cluster.SMALL.mib or min(setup.shards, setup.rate, setup.partitions, setup.wide, setup.seconds, options.rounds) <= 0:
        parser.error(f"counts must be positive, and --mib at least {tail_cluster.SMALL.mib}")
    return options


def measure(options: argparse.Namespace, programs: list[Program], results: tail_measure.Results) -> None:
    def keep_logs(cluster: Cluster) -> None:
        with options.log.open("a") as file:
            file.writelines(f"==== {cluster.program.name}, node {node.id}\n{node.log()}" for node in cluster.nodes)

    has_store = any(ROWS[row].shape.is_tiered for row in options.rows)
    if lacking := tail_cluster.missing(options.setup.file_system) or (has_store and missing([Need.MINIO])):
        raise SystemExit(f"This machine lacks: {lacking}")
    if any(program.is_kafka for program in programs):
        subprocess.run([f"{ROOT}/tests/support/kafka_jars.sh"], check=True)
    plan = tail_measure.Plan(programs, options.rows, options.setup, options.rounds, options.unloaded, options.warm_seconds, keep_logs)
    began = time.monotonic()
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # so that the drives are removed
    try:
        tail_measure.measure_all(plan, results, lambda text: print(f"{time.monotonic() - began:4.0f} s  {text}", file=sys.stderr, flush=True))
    except KeyboardInterrupt:
        results.failures.append("the run was interrupted")


def main() -> int:
    options, results = parse(), tail_measure.Results()
    files = [source for source in options.sources if source.endswith(".json")]
    for file in files:
        try:
            tail_report.add_json(results, json.loads(Path(file).read_text()))
        except (OSError, ValueError, KeyError, TypeError) as error:
            raise SystemExit(f"{file} has no results of these workloads: {error}") from error
    if programs := [parse_program(source) for source in options.sources if source not in files]:
        measure(options, programs, results)
    groups = tail_report.by_setup([run for run in results.runs if run.row in options.rows])
    for runs in groups:
        print(f"{tail_report.describe(runs[0].setup)}\n\n{(tail_report.markdown if options.markdown else tail_report.text)(runs)}\n")
    print(*[tail_report.LEGEND] * (not options.markdown), *tail_report.notes(results), *(f"FAILED: {one}" for one in results.failures), sep="\n")
    if options.json:
        options.json.parent.mkdir(parents=True, exist_ok=True)
        options.json.write_text(json.dumps(tail_report.to_json(results)))
    if options.svg:
        if len(groups) != 1:
            raise SystemExit(f"A plot needs runs with one setup, but there are {len(groups)} setups.")
        options.svg.parent.mkdir(parents=True, exist_ok=True)
        options.svg.write_text(tail_plot.draw(groups[0]))
    return 1 if results.failures else 0


if __name__ == "__main__":
    sys.exit(main())
