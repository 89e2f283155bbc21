#!/usr/bin/env python3
"""The same requests to three Apache nodes and to three of Ringmain, answers compared (cluster.go): cluster.py BINARY"""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path

TOP = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(TOP))

from tests.harness.nodes import STABLE_LEADERS, Cluster, Plan, end_with_parent
from tests.harness.requirements import Need, missing
from tests.harness.results import Results

SETTINGS = {
    "auto.create.topics.enable": "false",
    "auto.leader.rebalance.enable": "false",
    "log.retention.ms": "-1",
    "offsets.topic.num.partitions": "1",
    "transaction.state.log.num.partitions": "1",
    "replica.selector.class": "org.apache.kafka.common.replica.RackAwareReplicaSelector",
}
PROGRAM = TOP / "build/conformance/conformance"


def start(cluster: Cluster) -> None:
    for node in cluster.nodes:
        node.settings["broker.rack"] = f"RACK{node.id}"
    cluster.start()


def obey(clusters: list[Cluster], order: str) -> str:
    deed, _, number = order.partition(" ")
    for cluster in clusters:
        getattr(cluster.node(int(number)), deed)()
    return "done"


def main() -> int:
    if reason := missing([Need.KAFKA, Need.GO]):
        results = Results("cluster conformance")
        results.skip("all", reason)
        return results.finish()
    PROGRAM.parent.mkdir(parents=True, exist_ok=True)
    subprocess.run(["flock", ".", "go", "build", "-buildvcs=false", "-o", str(PROGRAM), "."], cwd=TOP / "tests/conformance", check=True)
    with (
        Cluster(sys.argv[1], Plan.read("Abc,Abc,Abc"), SETTINGS) as kafka,
        Cluster(sys.argv[1], Plan.read("Rbc,Rbc,Rbc"), SETTINGS | STABLE_LEADERS) as ringmain,
    ):
        start(kafka)
        start(ringmain)
        command = [str(PROGRAM), "cluster", kafka.bootstrap, ringmain.bootstrap, str(TOP / "tests/conformance/differences.md")]
        story = subprocess.Popen(
            command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, preexec_fn=end_with_parent
        )
        assert story.stdin is not None and story.stdout is not None
        for line in story.stdout:
            if line.startswith("do "):
                print(obey([kafka, ringmain], line[3:].strip()), file=story.stdin, flush=True)
            else:
                print(line, end="", flush=True)
        return story.wait()


if __name__ == "__main__":
    sys.exit(main())
