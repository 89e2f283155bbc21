"""The backup and restore procedures of docs/production.md."""

from __future__ import annotations

import shutil
import subprocess
from pathlib import Path

from tests.harness.nodes import Cluster, Node
from tests.harness.scenario import Tier, scenario
from tests.harness.topics import compare, produce, records


def archive_of(node: Node) -> Path:
    return node.data.with_name("backup.tar")


def back_up(node: Node) -> None:
    subprocess.run(["tar", "-C", node.data.parent, "-cSf", archive_of(node), node.data.name], check=True)


def restore(node: Node) -> None:
    shutil.rmtree(node.data)
    subprocess.run(["tar", "-C", node.data.parent, "-xf", archive_of(node)], check=True)


def stop_all(cluster: Cluster) -> None:
    for node in cluster.nodes:
        node.stop()


def start_all(cluster: Cluster) -> None:
    for node in cluster.nodes:
        node.launch()
    for node in cluster.nodes:
        node.wait_until_ready()


def restore_all_nodes(cluster: Cluster) -> list[str]:
    replicas = len(cluster.nodes)
    cluster.create("orders", replicas=replicas)
    assert produce(cluster, "orders", "before\n")
    stop_all(cluster)
    for node in cluster.nodes:
        back_up(node)
    start_all(cluster)
    assert produce(cluster, "orders", "after\n")
    cluster.create("later", replicas=replicas)
    stop_all(cluster)
    for node in cluster.nodes:
        restore(node)
    start_all(cluster)
    cluster.wait_for_isr("orders", replicas)
    assert produce(cluster, "orders", "restored\n")
    found, topics = records(cluster, "orders"), cluster.run("topic", "list").stdout
    problems = [] if found == ["before", "restored"] else [f"the records are {found}"]
    return problems + (["a topic that was created after the backup exists"] if "later" in topics else [])


@scenario(Tier.ALL, nodes="Rbc")
def single_node_is_restored(cluster: Cluster) -> list[str]:
    return restore_all_nodes(cluster)


@scenario(Tier.ALL)
def whole_cluster_is_restored(cluster: Cluster) -> list[str]:
    return restore_all_nodes(cluster) + compare(cluster, "orders")


@scenario(Tier.ALL)
def node_from_an_old_backup_catches_up(cluster: Cluster) -> list[str]:
    cluster.create("orders")
    assert produce(cluster, "orders", "before\n")
    node = cluster.wait_for_leader("orders")
    node.stop()
    back_up(node)
    node.start()
    assert produce(cluster, "orders", "after\n")
    cluster.wait_for_isr("orders", 3)
    node.stop()
    restore(node)
    node.start()
    cluster.wait_for_isr("orders", 3)
    found = records(cluster, "orders")
    return compare(cluster, "orders") + ([] if found == ["before", "after"] else [f"the records are {found}"])
