#!/usr/bin/env python3
"""`make bench-cluster`: measures a running cluster of three or more brokers from this machine, and optionally a second one beside it.

It creates and deletes topics named ringmain-bench-*, and loads the cluster fully, so do not point it at production."""

from __future__ import annotations

import argparse
import json
import os
import re
import shutil
import subprocess
import sys
import urllib.request
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parent))
import cluster_lines
import open_messaging
import special
import table
import warm
from servers import ROOT


class RemoteCluster(cluster_lines.Target):
    def __init__(self, name: str, bootstrap: str, metrics: str, sync: str, config: str) -> None:
        super().__init__(name, bootstrap, ["--command-config", config] if config else [])
        self.urls, self.sync_command = [url for url in metrics.split(",") if url], sync

    def cpu_seconds(self) -> float | None:
        total = 0.0
        for url in self.urls:
            with urllib.request.urlopen(url, timeout=30) as response:
                match = re.search(r"^process_cpu_seconds_total(?:\{.*\})? (\S+)", response.read().decode(), re.MULTILINE)
            if match is None:
                raise RuntimeError(f"{url} has no metric process_cpu_seconds_total")
            total += float(match[1])
        return total if self.urls else None

    def sync(self) -> None:
        if self.sync_command:
            subprocess.run(self.sync_command, shell=True, check=True)


def rates(text: str) -> list[int]:
    numbers = [int(word) for word in text.split(",")]
    if min(numbers) <= 0:
        raise ValueError(text)
    return numbers


def say(text: str) -> None:
    print(text, file=sys.stderr)


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    for prefix, whose in (("", "Ringmain's"), ("peer-", "the other cluster's")):
        parser.add_argument(f"--{prefix}bootstrap", required=not prefix, metavar="HOST:PORT", help=f"{whose} brokers")
        parser.add_argument(f"--{prefix}metrics", default="", metavar="URL,...", help=f"{whose} Prometheus endpoints, for CPU time")
        parser.add_argument(f"--{prefix}sync", default="", metavar="COMMAND", help=f"runs sync(1) on {whose} machines; it is timed")
        parser.add_argument(f"--{prefix}command-config", default="", metavar="FILE", help="client properties, for TLS and SASL")
    parser.add_argument("--only", default="", metavar="KEY,...", help="workloads that start with one of these, such as openmessaging")
    parser.add_argument("--rates", type=rates, default="200000,500000,1000000", metavar="N,...",
                        help="records per second of the OpenMessaging workloads (default %(default)s)")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--seconds", type=float, default=60, help="of each run (default 60)")
    parser.add_argument("--threads", type=int, default=min(len(os.sched_getaffinity(0)), 12), help="of the load generator")
    parser.add_argument("--tool-records", type=int, default=5000000, help="for Kafka's performance tools; 0 leaves them out")
    parser.add_argument("--out", type=Path, default=Path(ROOT) / "build/bench", help="the folder for cluster.json")
    return parser.parse_args()


def choose(options: argparse.Namespace, with_java: list[cluster_lines.Workload]) -> list[cluster_lines.Workload]:
    known, prefixes = cluster_lines.WORKLOADS + with_java, tuple(options.only.split(","))
    for prefix in prefixes:
        if not any(workload.key.startswith(prefix) for workload in known):
            raise RuntimeError(f"no workload starts with {prefix}; there are {', '.join(workload.key for workload in known)}")
    chosen = [workload for workload in known if workload.key.startswith(prefixes)]
    tools = cluster_lines.PERFORMANCE_TOOLS
    if tools in chosen and not (options.tool_records and options.metrics and shutil.which("java")):
        say("Kafka's performance tools are left out: they need java, --metrics, and --tool-records above 0.")
        chosen.remove(tools)
    if set(chosen) & set(with_java) and not shutil.which("javac"):
        say("The OpenMessaging workloads are left out: they need a JDK.")
        chosen = [workload for workload in chosen if workload not in with_java]
    if not chosen:
        raise RuntimeError("no workload is left")
    if set(chosen) & {tools, *with_java}:
        subprocess.run([f"{ROOT}/tests/support/kafka_jars.sh"], check=True)
    return chosen


def main() -> int:
    options = parse()
    targets = [RemoteCluster("ringmain", options.bootstrap, options.metrics, options.sync, options.command_config)]
    if options.peer_bootstrap:
        targets.append(RemoteCluster("peer", options.peer_bootstrap, options.peer_metrics, options.peer_sync, options.peer_command_config))
    scale, found = cluster_lines.Scale(options.seconds, options.rounds, options.tool_records, options.threads), special.Found()
    with_java, described = open_messaging.plan(options.rates)
    described |= cluster_lines.ROWS
    status = 0
    try:
        workloads = choose(options, with_java)
        for peer in targets[1:]:
            cluster_lines.warm_up(peer, workloads, scale, say)
        cluster_lines.run(targets, workloads, scale, cluster_lines.only_rows(described, found.add), say)
    except (RuntimeError, OSError, subprocess.CalledProcessError) as error:
        say(f"FAILED: {error}")
        status = 1
    if not found.order:
        return 1
    rows = special.rows_of(found, "peer", described)
    print(table.text(rows, "peer"))
    print("The brokers' page cache was not limited or filled: it is full only in runs that write more than their memory.")
    options.out.mkdir(parents=True, exist_ok=True)
    (options.out / "cluster.json").write_text(json.dumps(rows, indent=1))
    if warm.is_rising([found.rounds[row] for row in cluster_lines.SPEEDS if row in found.rounds], "peer"):
        print("FAILED: the peer was still getting faster", file=sys.stderr)
        return 1
    return status


if __name__ == "__main__":
    sys.exit(main())
