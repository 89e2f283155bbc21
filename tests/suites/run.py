"""Runs the test suite of a Kafka client, or Apache Kafka's own tests, against Ringmain. See docs/suites.md.

The suites expect port 9092, so the nodes and the tests run in a network namespace of their own."""

from __future__ import annotations

import argparse
import re
import shutil
import sys
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path[0] = str(HERE.parents[1])

from tests.harness import network
from tests.harness.nodes import Cluster, Plan
from tests.harness.programs import install_kafka
from tests.harness.requirements import Need, missing
from tests.harness.results import Results
from tests.suites import listeners, packages
from tests.suites.suites import KAFKA_VERSION, SUITES, Suite


def reason_not_applicable(suite: str, test: str) -> str:
    for line in (HERE / "not_applicable.txt").read_text().splitlines():
        if line and not line.startswith("#"):
            name, pattern, reason = line.split(maxsplit=2)
            if name == suite and re.fullmatch(pattern, test):
                return reason
    return ""


def start_nodes(cluster: Cluster, suite: Suite) -> None:
    replicas = str(min(3, suite.nodes))
    cluster.settings = {f"{topic}.replication.factor": replicas for topic in ("default", "offsets.topic", "transaction.state.log")}
    cluster.settings |= {"transaction.state.log.min.isr": str(min(2, suite.nodes))}
    suite.certificates = listeners.Certificates(cluster)
    listeners.configure(cluster, suite.certificates)
    cluster.settings |= suite.settings
    for index, node in enumerate(cluster.nodes):
        node.id = suite.first_id + index
        suite.configure(node)
    for node in cluster.nodes:
        node.format()
        node.launch()
    for node in cluster.nodes:
        node.wait_until_ready()


def run(suite: Suite, arguments: argparse.Namespace, results: Results) -> None:
    packages.FOLDER.mkdir(parents=True, exist_ok=True)
    suite.prepare()
    if arguments.oracle:
        install_kafka(KAFKA_VERSION)
    suite.log.write_text("")
    network.enter_private_loopback()
    with Cluster(arguments.binary, [Plan("A" if arguments.oracle else "R", "bc")] * suite.nodes) as cluster:
        if arguments.oracle:
            cluster.kafka_version = KAFKA_VERSION
        start_nodes(cluster, suite)
        for test, outcome in suite.run(cluster, arguments.tests):
            if outcome == "skipped":
                results.skip(test, "skipped by the suite")
            elif outcome == "failed" and (reason := reason_not_applicable(suite.name, test)):
                results.skip(test, f"failed as expected: {reason}")
            else:
                cluster.keeps_folder |= outcome != "passed"
                results.check(test, outcome == "passed", f"(see {suite.log} and {cluster.folder})")
        for crash in cluster.crashes():
            cluster.keeps_folder = True
            results.check(crash, False, f"(see {cluster.folder})")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("binary")
    parser.add_argument("suite", choices=SUITES)
    parser.add_argument("tests", nargs="*", help="run only these, named as the suite's own runner selects them")
    parser.add_argument("--oracle", action="store_true", help="run against Apache Kafka instead")
    arguments = parser.parse_intermixed_args()
    suite = SUITES[arguments.suite](arguments.suite, "kafka" if arguments.oracle else str(Path(arguments.binary).resolve()))
    results = Results(suite.name)
    absent = [tool for tool in suite.tools if not shutil.which(tool)]
    if reason := f"needs {' and '.join(absent)}" if absent else missing([Need.NAMESPACES] + [Need.KAFKA] * arguments.oracle):
        results.skip("all tests", reason)
    else:
        run(suite, arguments, results)
    return results.finish()


if __name__ == "__main__":
    sys.exit(main())
