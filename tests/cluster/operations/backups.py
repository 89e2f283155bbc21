"""The backup and restore procedures of docs/production.md."""

from __future__ import annotations

import os
import re
import shutil
import subprocess
import tempfile
from pathlib import Path

from tests.harness.nodes import Cluster, Node, wait_for
from tests.harness.scenario import Tier, scenario
from tests.harness.topics import compare, produce, records


def archive_of(node: Node) -> Path:
    return node.data.with_name("backup.tar")


def back_up(node: Node) -> None:
    subprocess.run(["tar", "-C", node.data.parent, "-chSf", archive_of(node), node.data.name], check=True)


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


@scenario(Tier.CI, nodes="Rbc")
def single_node_is_restored(cluster: Cluster) -> list[str]:
    return restore_all_nodes(cluster)


@scenario(Tier.CI)
def whole_cluster_is_restored(cluster: Cluster) -> list[str]:
    return restore_all_nodes(cluster) + compare(cluster, "orders")


def restore_in_order(cluster: Cluster, nodes: list[Node]) -> None:
    """The last node starts when the others have elected a controller."""
    for node in nodes:
        node.kill()
        restore(node)
    for node in nodes[:-1]:
        node.launch()
    for node in nodes[:-1]:
        node.wait_until_ready()
    nodes[-1].launch()


def check_restored(cluster: Cluster) -> list[str]:
    cluster.wait_for_isr("orders", 3)
    assert produce(cluster, "orders", "restored\n")
    found = records(cluster, "orders")
    return compare(cluster, "orders") + ([] if found == ["before", "restored"] else [f"the records are {found}"])


@scenario(Tier.CI, nodes="Rbc,Rbc,Rbc", settings={"ringmain.shards": "1", "ringmain.journal.bytes": "1048576"})
def backups_that_were_taken_in_turn_are_restored(cluster: Cluster) -> list[str]:
    cluster.create("orders")
    assert produce(cluster, "orders", "before\n")
    for node in cluster.nodes:
        node.stop()
        back_up(node)
        node.start()
        cluster.wait_for_isr("orders", 3)
    restore_in_order(cluster, cluster.nodes[::-1])
    problems = check_restored(cluster)

    newest = cluster.nodes[-1]
    restore_in_order(cluster, cluster.nodes)  # against the manual
    assert wait_for(lambda: not newest.is_running(), 60), newest.log_tail()
    advice = re.findall("different history.*run `ringmain (.*?)`", newest.log())[-1]
    subprocess.run([cluster.binary, *advice.split()], check=True, capture_output=True)
    newest.start()
    return problems + check_restored(cluster)


@scenario(Tier.CI)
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


@scenario(Tier.CI, nodes="Rbc")
def files_that_root_recovers_keep_their_owner(cluster: Cluster) -> list[str]:
    node = cluster.nodes[0]
    cluster.create("orders", replicas=1)
    assert produce(cluster, "orders", "before\n")
    node.kill()
    owner = os.getuid() or 65532
    with tempfile.TemporaryDirectory(dir="/tmp") as scratch:  # the owner may not be able to reach the build directory
        data = Path(shutil.copytree(node.data, Path(scratch) / "data"))
        (data / "ringmain-journal.0").unlink()
        subprocess.run(["chown", "-R", str(owner), scratch], check=True)
        for command in (["recover", "--accept-loss"], ["recover-quorum", "--discard-log"]):
            subprocess.run([cluster.binary, *command, data], check=True, capture_output=True)
        return [f"{path} has another owner" for path in data.rglob("*") if path.stat().st_uid != owner]
