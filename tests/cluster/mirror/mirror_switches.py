"""The controller remembers a switch in ringmain.mirror.switched, whichever broker is asked."""

from __future__ import annotations

from tests.harness import programs
from tests.harness.checks import must, require, require_equal, wait_until
from tests.harness.nodes import Cluster, Node
from tests.harness.scenario import Need, Tier, scenario
from tests.harness.wire import call

SWITCHED = "ringmain.mirror.switched"
COPY = ("--config", "ringmain.mirror=site-a/source/" + "A" * 22, "--config", "ringmain.mirror.retention=true")
TOPIC_RESOURCE, DELETE = 2, 1


def switches_at(node: Node) -> list[str]:
    body = {"Resources": [{"ResourceType": TOPIC_RESOURCE, "ResourceName": "orders", "ConfigurationKeys": [SWITCHED]}]}
    return [entry["Value"] for entry in call((node.host, node.port), "DescribeConfigs", body)["Results"][0]["Configs"]]


def wait_for_switches(cluster: Cluster, value: str) -> None:
    wait_until(lambda: all(switches_at(node) == [value] for node in cluster.brokers), f"every broker has the switches '{value}'")


def release_without_switches() -> str:
    return programs.build_release("129ee32")  # 0.7


@scenario(Tier.PRODUCT, needs=[Need.KAFKA, Need.PREVIOUS_RELEASE], nodes="Rbc,Rb", prepare=release_without_switches)
def a_forwarded_switch_is_remembered_across_a_downgrade_until_it_is_removed(cluster: Cluster) -> list[str]:
    cluster.create("orders", *COPY, replicas=2)
    cluster.create("payments", *COPY, replicas=2)
    wait_for_switches(cluster, "")
    change = {"Name": "ringmain.mirror", "ConfigOperation": DELETE, "Value": "failover"}
    body = {"Resources": [{"ResourceType": TOPIC_RESOURCE, "ResourceName": "orders", "Configs": [change]}]}
    response = call((cluster.node(2).host, cluster.node(2).port), "IncrementalAlterConfigs", body)
    require_equal("the error of the switch", response["Responses"][0]["ErrorCode"], 0)
    wait_for_switches(cluster, "site-a/failover/09a7c08a")
    require("mirror" not in must(cluster, "config", "describe", "topic", "orders", "--all"), "the topic has no setting of a mirror")

    for binary in (release_without_switches(), cluster.binary):
        for node in reversed(cluster.nodes):
            require(node.stop(), f"node {node.id} stops")
        for node in cluster.nodes:
            node.binary = binary
            node.start()
        cluster.wait_for_leader("orders")
        must(cluster, "produce", "orders", text="local\n")
    wait_for_switches(cluster, "site-a/failover/09a7c08a")
    must(cluster, "config", "alter", "broker", "", "--delete", SWITCHED)
    wait_for_switches(cluster, "")
    return []
