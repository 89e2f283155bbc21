"""The commands, the console and the metrics predict what the loss of a rack stops."""

from __future__ import annotations

import json
from typing import Any

from tests.harness import balancer
from tests.harness.advice import follow, refusal, wait_for_problem, wait_until_healthy
from tests.harness.browser import Browser
from tests.harness.checks import must, require, wait_until
from tests.harness.monitoring import MARKUP, get, metrics, open_metrics_ports, url_of
from tests.harness.nodes import STABLE_LEADERS, Cluster
from tests.harness.scenario import Need, Tier, scenario

SETTINGS = balancer.OFF | STABLE_LEADERS | {"min.insync.replicas": "2"}
OK_TO_STOP = ("cluster", "ok-to-stop", "--rack")


def start_in_racks(cluster: Cluster, *racks: str) -> None:
    for node, rack in zip(cluster.brokers, racks, strict=True):
        node.settings |= {"broker.rack": rack} if rack else {}
    open_metrics_ports(cluster)
    cluster.start()


def expect_losses(cluster: Cluster, **expected: tuple[int, int, str]) -> None:
    """For each rack, the partitions that stop, those that may stop, and the quorum."""

    def is_expected(seen: Any) -> bool:
        return {each["rack"]: (each["stopped"], each["unknown"], each["quorum"]) for each in seen["racks"]} == expected

    series = {
        f'ringmain_rack_loss_{name}{{rack="{rack}"}}': value
        for rack, (stopped, unknown, quorum) in expected.items()
        for name, value in (("stopped_partitions", stopped), ("unknown_partitions", unknown), ("quorum_survives", {"survives": 1, "lost": 0, "unknown": -1}[quorum]))
    }
    racks = balancer.wait_for_cluster(cluster, f"the racks are {expected}", is_expected)["racks"]
    nodes = [node for node in cluster.nodes if node.is_running()]
    wait_until(lambda: all(json.loads(get(node, "/api/cluster")[1])["racks"] == racks for node in nodes), "every console agrees")
    wait_until(lambda: all(series.items() <= metrics(node).items() for node in nodes), "every node's metrics agree")


def expect_refusal(cluster: Cluster, text: str, *words: str) -> None:
    wait_until(lambda: text in refusal(cluster, *OK_TO_STOP, *words), f"ok-to-stop says '{text}'")


@scenario(Tier.CI, nodes="Rbc,Rbc,Rbc,Rb", start=False, settings=SETTINGS)
def a_rack_may_fail_after_a_rebalance(cluster: Cluster) -> list[str]:
    start_in_racks(cluster, "a", "b", "c", "a")
    cluster.assign("orders", [1, 4, 2], partitions=4)
    expect_losses(cluster, a=(4, 0, "survives"), b=(0, 0, "survives"), c=(0, 0, "survives"))
    expect_refusal(cluster, "Without rack a, too few replicas", "a")
    expect_refusal(cluster, "No broker is in rack 'd'", "d")
    said = cluster.run("cluster", "add", "2").stderr
    require("4 partitions, such as orders-0, are not spread" in said, said)
    require("not spread" not in cluster.run("cluster", "add", "3").stderr, "the broker of the unused rack takes them")
    follow(cluster, wait_for_problem(cluster, "racks_not_spread"), "cluster rebalance")
    wait_until_healthy(cluster)
    expect_losses(cluster, a=(0, 0, "survives"), b=(0, 0, "survives"), c=(0, 0, "survives"))
    must(cluster, *OK_TO_STOP, "a", "--max-wait", "30s")
    cluster.node(4).stop()
    cluster.node(1).stop()
    expect_losses(cluster, a=(0, 0, "survives"), b=(4, 0, "lost"), c=(4, 0, "lost"))
    for partition in range(4):
        must(cluster, "produce", "orders", "--partition", str(partition), text="a\n")
    expect_refusal(cluster, "would lose its majority", "b")
    return []


@scenario(Tier.CI, nodes="Rbc,Rbc,Rc,Rb", start=False, settings=SETTINGS)
def a_node_without_a_rack_may_be_in_any(cluster: Cluster) -> list[str]:
    start_in_racks(cluster, "a", "b", "")
    cluster.create("orders")
    expect_losses(cluster, a=(0, 1, "unknown"), b=(0, 1, "unknown"))
    said = must(cluster, "cluster", "describe")
    require("0 to 1" in said and "The rack of broker 4 is unknown" in said, said)
    expect_refusal(cluster, "Broker 4 has no broker.rack", "a")
    cluster.node(4).stop()
    cluster.node(4).settings["broker.rack"] = "c"
    cluster.node(4).start()
    expect_losses(cluster, a=(0, 0, "unknown"), b=(0, 0, "unknown"), c=(0, 0, "survives"))
    expect_refusal(cluster, "The rack of controller 3 is unknown", "a")
    expect_refusal(cluster, "would lose its majority", "a", "--controllers", "3")
    expect_refusal(cluster, "Node 7 of --controllers is not a voter", "c", "--controllers", "3,7")
    must(cluster, *OK_TO_STOP, "a", "--controllers", "none", "--max-wait", "30s")
    must(cluster, *OK_TO_STOP, "c", "--controllers", "3", "--max-wait", "30s")
    for words in (["1"], ["--rack", "b"], ["--controllers", "3,"], ["--controllers", ""], ["--controllers", "3", "--controllers", "1"]):
        require(cluster.run(*OK_TO_STOP, "a", *words).returncode == 2, f"{words} is a usage error")
    return []


@scenario(Tier.CI, needs=[Need.CHROMIUM], nodes="Rbc,Rbc,Rbc", start=False, settings=SETTINGS)
def console_shows_what_the_loss_of_a_rack_stops(cluster: Cluster) -> list[str]:
    start_in_racks(cluster, "east", "east", MARKUP)
    cluster.create("orders", partitions=5)
    cluster.assign("scratch", [1])
    with Browser() as browser:
        browser.resize(1400, 800)
        browser.open(f"{url_of(cluster.node(1))}#/nodes")
        browser.wait_for_text("If a rack fails", "east\t2\t6\t1\t6", "Lost", f"{MARKUP}\t1\t0\t0\t0", "Survives")
    return []
