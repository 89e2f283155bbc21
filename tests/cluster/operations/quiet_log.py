"""A healthy cluster starts, serves clients and restarts without one warning or error in its logs."""

from __future__ import annotations

import re

from tests.harness.load import Load
from tests.harness.nodes import Cluster
from tests.harness.scenario import Need, Tier, scenario
from tests.harness.stalls import logged_problem
from tests.harness.topics import wait_until_replicated
from tests.harness.transactions import Transactions

NEEDS = [Need.LIBRDKAFKA, Need.KCAT]
ABOVE_INFO = re.compile(r"level=(warn|error|fatal)\b")
TEMPORARY_FOLDER = re.compile(r'msg="[^"]*(does not last|temporary)[^"]*" path=')  # this warning is right: the test's data is in /tmp


def complaints(cluster: Cluster) -> list[str]:
    """The lines above level info."""
    lines = [(node, line) for node in cluster.nodes for line in node.log().splitlines()]
    return [logged_problem(node, line) for node, line in lines if ABOVE_INFO.search(line) and not TEMPORARY_FOLDER.search(line)]


def run_and_restart(cluster: Cluster) -> list[str]:
    cluster.create("load", partitions=6)
    cluster.create("deleted")
    load = Load(cluster, "load", 6)
    problems = Transactions(cluster, "quiet", 300).end()
    for command in ("consume load --group readers --count 10", "config alter topic load --set retention.ms=86400000", "topic delete deleted"):
        cluster.run(*command.split()).check_returncode()
    for node in cluster.nodes:
        if not node.stop():
            problems.append(f"node {node.id} did not stop")
        node.start()
        wait_until_replicated(cluster)
        cluster.run("consume", "load", "--group", "readers", "--count", "10").check_returncode()
    problems += load.stop()
    problems += [f"node {node.id} has not logged two starts" for node in cluster.nodes if node.log().count('msg="ready"') != 2]
    return problems + complaints(cluster)


@scenario(Tier.CI, needs=NEEDS, nodes="Rbc,Rbc,Rbc", start=False, timed=True)
def healthy_cluster_logs_no_warning(cluster: Cluster) -> list[str]:
    for node in cluster.nodes:
        node.use_options("--cluster", cluster.hosts)
    cluster.start()
    return run_and_restart(cluster)
