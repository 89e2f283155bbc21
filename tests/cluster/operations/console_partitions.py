"""One request of the console for the records of partitions that have different leaders."""

from __future__ import annotations

import json
import time
from typing import Any

from tests.harness.checks import require, require_equal
from tests.harness.monitoring import PATIENCE_S, SMALL, get, open_metrics_ports
from tests.harness.nodes import STABLE_LEADERS, Cluster, Node, wait_for
from tests.harness.scenario import Tier, scenario

LEADERS = [2, 1, 3] * 8


def read_steps(node: Node) -> list[dict[str, Any]]:
    partitions = ",".join(str(index) for index in range(len(LEADERS)))
    steps: list[dict[str, Any]] = json.loads(get(node, f"/api/records?name=orders&partitions={partitions}")[1]).get("partitions", [])
    return steps


def count_records(steps: list[dict[str, Any]]) -> int:
    return sum(len(step.get("records", [])) for step in steps)


@scenario(Tier.CI, nodes="Rbc,Rb,Rb", start=False, settings=SMALL | STABLE_LEADERS | {"broker.session.timeout.ms": "60000"})
def a_leader_that_hangs_delays_a_read_of_many_partitions_only_once(cluster: Cluster) -> list[str]:
    node = cluster.node(1)
    open_metrics_ports(cluster)
    cluster.start()
    cluster.run("topic", "create", "orders", "--replica-assignment", ",".join(str(leader) for leader in LEADERS))
    cluster.run("produce", "orders", "--key-separator", ":", text="".join(f"{number}:value\n" for number in range(300)))
    require(bool(wait_for(lambda: count_records(read_steps(node)) == 300, PATIENCE_S)), "some records are not shown")
    cluster.node(2).pause()
    began = time.monotonic()
    steps = read_steps(node)
    seconds = time.monotonic() - began
    cluster.node(2).resume()
    require_equal("the statuses", [step.get("status") for step in steps], [502 if leader == 2 else None for leader in LEADERS])
    return [] if seconds < 12 else [f"the read took {seconds:.1f} s"]
