"""A bulk load offers more than the link to broker 3 carries. Then brokers 1 and 2, which share a rack, fail together."""

from __future__ import annotations

import subprocess
import time

from tests.harness.load import Load
from tests.harness.nodes import Cluster, end_with_parent
from tests.harness.scenario import Need, Tier, scenario
from tests.harness.stalls import logged_problem

NODES = "Rb,Rb,Rb,Rc"
MEGABITS = 20
PARTITIONS = 12


def start_bulk_load(cluster: Cluster, replicas: list[int], seconds: int) -> subprocess.Popen[str]:
    topic = f"bulk-{replicas[0]}"
    cluster.assign(topic, replicas, "--config", "min.insync.replicas=2", partitions=PARTITIONS)
    words = ["bench", "produce", "--topic", topic, "--partitions", str(PARTITIONS), "--acks", "all", "--connections", "4"]
    words += ["--in-flight", "16", "--record-bytes", "10000", "--batch-bytes", "131072", "--seconds", str(seconds)]
    command = [cluster.binary, *words, "--bootstrap", cluster.node(replicas[0]).address]
    process = subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True, preexec_fn=end_with_parent)
    cluster.loads.append(process)
    return process


def lose_rack_after_bulk_load(cluster: Cluster, assignments: list[list[int]], seconds: int) -> list[str]:
    assert cluster.network
    cluster.assign("orders", [1, 2, 3], "--config", "min.insync.replicas=1")
    orders = Load(cluster, "orders", default_timeouts=True)
    orders.wait_for_records(1)
    cluster.network.limit(3, MEGABITS)
    loads = [start_bulk_load(cluster, replicas, seconds) for replicas in assignments]
    errors = [load.communicate(timeout=seconds + 60)[1] for load in loads]
    problems = [f"a load has failed: {error[-300:]}" for load, error in zip(loads, errors, strict=True) if load.returncode != 0]
    problems += [logged_problem(node, line) for node in cluster.nodes for line in node.log().splitlines() if " the ISR" in line][:5]
    if problems:
        return problems
    for number in (1, 2):
        cluster.node(number).kill()
    cluster.network.limit(3, None)
    orders.wait_for_records(1)
    return orders.stop()


@scenario(Tier.CI, needs=[Need.LIBRDKAFKA], nodes=NODES, namespaces=True, timed=True)
@scenario(Tier.PRODUCT, needs=[Need.LIBRDKAFKA], nodes="Rb,Rb,Ab,Rc", namespaces=True, timed=True)
def other_rack_has_all_records_after_a_bulk_load(cluster: Cluster) -> list[str]:
    return lose_rack_after_bulk_load(cluster, [[1, 2, 3]], 6)


@scenario(Tier.PRODUCT, needs=[Need.LIBRDKAFKA], nodes=NODES, settings={"ringmain.shards": "4"}, namespaces=True, timed=True)
def long_bulk_load_in_both_directions_changes_no_isr(cluster: Cluster) -> list[str]:
    """It outlasts replica.lag.time.max.ms, and the heartbeats share the link with it."""
    return lose_rack_after_bulk_load(cluster, [[1, 2, 3], [2, 1, 3], [3, 1, 2]], 60)


@scenario(Tier.CI, nodes=NODES, namespaces=True, timed=True)
def follower_stays_in_sync_through_a_short_outage_during_a_bulk_load(cluster: Cluster) -> list[str]:
    assert cluster.network
    cluster.network.limit(3, MEGABITS)
    load = start_bulk_load(cluster, [1, 2, 3], 10)
    time.sleep(3)  # The link is full by then.
    cluster.isolate(cluster.node(3))
    time.sleep(4)
    cluster.heal(cluster.node(3))
    error = load.communicate(timeout=90)[1]
    problems = [f"the load has failed: {error[-300:]}"] if load.returncode != 0 else []
    return problems + [logged_problem(node, line) for node in cluster.nodes for line in node.log().splitlines() if " the ISR" in line][:5]
