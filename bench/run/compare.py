#!/usr/bin/env python3
"""Two builds of Ringmain against each other, in alternating runs: what a change is worth.

usage: compare.py BEFORE AFTER [--only KEY,KEY...] [--rounds N] [--seconds S] [--cache-mib N] [--shards N,N...] [--smoke]

Both brokers run all the time on the same cores, and are loaded one after the other in turning order; printed is the
median of the ratios within each round, AFTER to BEFORE, their quartiles and their range. The workloads replicated-* and java-*
run on a cluster of three nodes of each build; `--only write-path` selects those that have a goal against release 0.3, and
`--only java` those against 0.5."""
import argparse
import os
import shutil
import signal
import statistics
import subprocess
import sys

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
import bare_loop
import java_clients
import lines as lines_of
import replicated
import special
import table
from main import Bench, add_shared_options, complete_shared_options, own_network, own_share
from servers import ROOT, Ringmain


def parse():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("before")
    parser.add_argument("after")
    add_shared_options(parser, "produce-100b,produce-16k,produce-one,ping,fetch-1m,fetch-4k,write-path")
    options = parser.parse_args()
    options.fill, options.pause, options.peer, options.warm_seconds = 128e6, 0, "none", None
    complete_shared_options(parser, options, 9, ["on-disk", *java_clients.AGAINST_BASELINE])
    return options


class Pair(Bench):
    """Two brokers in the place of one and its peer."""

    def __init__(self, options):
        super().__init__(options)
        self.brokers = []
        for name, binary in (("before", options.before), ("after", options.after)):
            broker = Ringmain(self.cores, f"{self.directory}/{name}", binary=os.path.abspath(binary), cache=self.caches.of(name))
            broker.name = name
            self.brokers.append(broker)

    def close(self):
        for broker in self.brokers:
            broker.stop(signal.SIGKILL)
        shutil.rmtree(self.directory, ignore_errors=True)
        self.caches.close()

    def targets(self):
        return self.brokers

    def compare(self, line):
        rounds = [[{} for _ in range(self.options.rounds)] for _ in line.metrics]
        for number in range(self.options.rounds):
            for broker in self.brokers[:: -1 if number % 2 else 1]:
                report = self.measure(broker, line, warm_up=0.2)
                for i, metric in enumerate(line.metrics):
                    rounds[i][number][broker.name] = lines_of.value_of(report, metric)
        for metric, values in zip(line.metrics, rounds):
            show(line.key, metric.name, values)

    def compare_clusters(self):
        options, found = self.options, special.Found()
        workloads = [workload for workload in replicated.WORKLOADS if workload.key in options.only]
        try:
            if "on-disk" in options.only:
                replicated.run_on_disk(self, found, 0)
            if "replicated-tools" in options.only:
                subprocess.run([f"{ROOT}/tests/support/kafka_jars.sh"], check=True)
            if workloads:
                replicated.run_clusters(self, found, {"before": options.before, "after": options.after}, workloads)
            java_clients.compare_builds(self, found, {"before": options.before, "after": options.after})
        finally:
            for row in found.order:
                _, unit, goal, _ = found.described.get(row) or replicated.ROWS[row]
                show(row, unit, found.rounds[row], goal)


def show(key, unit, rounds, goal=None):
    rounds = [one for one in rounds if one.get("before") and one.get("after") is not None]
    if not rounds:
        print(f"{key:32} {unit:34} no round has a value of both builds", flush=True)
        return
    ratios = [one["after"] / one["before"] for one in rounds]
    low, middle, high = statistics.quantiles(ratios, n=4) if len(ratios) > 2 else (min(ratios), statistics.median(ratios), max(ratios))
    before, after = (table.short(statistics.median(one[name] for one in rounds)) + table.bare_text(table.bare_median(rounds, name))
                     for name in ("before", "after"))
    verdict = f"  goal against 0.5: {goal[0]} {goal[1]:g} {'met' if table.met(middle, goal) else 'MISSED'}" if goal else ""
    spread = f"({low:.3f} .. {high:.3f}; range {min(ratios):.2f} .. {max(ratios):.2f})"
    print(f"{key:32} {unit:34} {middle:6.3f}  {spread}  {before} -> {after}{verdict}", flush=True)


def main():
    options = parse()
    own_network(options)
    own_share()
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # so that the cgroups are removed
    pair = Pair(options)
    try:
        for broker in pair.brokers:
            broker.start()
        for key in options.only:
            if key in lines_of.BY_KEY:
                pair.compare(lines_of.BY_KEY[key])
        pair.compare_clusters()
        print("\n".join([pair.caches.describe(), bare_loop.describe(), *pair.notes]))
    finally:
        pair.close()


if __name__ == "__main__":
    main()
