"""A job that creates topics without end is refused at the limit of the smallest broker, and every node starts again."""

from __future__ import annotations

from tests.harness import monitoring, wire
from tests.harness.checks import must, require, require_equal, wait_until
from tests.harness.nodes import Cluster
from tests.harness.scenario import Tier, scenario

SMALL_BYTES = 32 << 20
SETTINGS = monitoring.SMALL | {"ringmain.memory.bytes": str(256 << 20)}
POLICY_VIOLATION = 44
LONG_NAME = "g" * 30000


def refusal(cluster: Cluster, *words: str) -> str:
    done = cluster.run(*words)
    return done.stderr if done.returncode != 0 else ""


@scenario(Tier.CI, nodes="Rbc,Rb", settings=SETTINGS, start=False)
def the_smallest_broker_limits_the_metadata(cluster: Cluster) -> list[str]:
    controller, small = cluster.nodes
    small.settings["ringmain.memory.bytes"] = str(SMALL_BYTES)
    monitoring.open_metrics_ports(cluster)
    cluster.start()
    cluster.create("orders", replicas=2)

    said = refusal(cluster, "topic", "create", "wide", "--partitions", "2100", "--replication-factor", "2")
    require("Broker 2 would have more than 2048 replicas (ringmain.broker.max.replicas" in said, f"the refusal of replicas: {said}")
    for number in range(100):
        if said := refusal(cluster, "config", "alter", "group", f"{number}{LONG_NAME}", "--set", "consumer.session.timeout.ms=50000"):
            break
    require(f"{SMALL_BYTES // 16} bytes of metadata (ringmain.metadata.max.bytes" in said, f"the refusal of settings: {said[-400:]}")
    lines = [line for line in controller.log().splitlines() if "a limit was reached" in line]
    require(len(lines) == 2 and all(" peer=" in line and " client=" in line for line in lines), f"the log names the client: {lines}")

    for node in cluster.nodes:
        node.stop()
        node.start()
    cluster.wait_for_isr("orders", 2)
    must(cluster, "produce", "orders", text="a\n")
    wait_until(lambda: monitoring.metrics(small).get("ringmain_metadata_bytes", 0) > SMALL_BYTES // 40, "the metrics show the size")
    require_equal("the limit", monitoring.metrics(small)["ringmain_metadata_limit_bytes"], SMALL_BYTES // 16)
    must(cluster, "topic", "create", "another")
    return []


@scenario(Tier.CI, nodes="Rbc,Rb", settings=SETTINGS)
def a_broker_is_drained_while_the_metadata_is_beyond_its_limit(cluster: Cluster) -> list[str]:
    """Broker 2 is not the controller, so its automatic creation is refused by another node."""
    cluster.assign("orders", [2], partitions=4)
    must(cluster, "config", "alter", "broker", "", "--set", "ringmain.metadata.max.bytes=500")
    second = cluster.node(2)

    def creation_errors() -> list[int]:
        response = wire.call((second.host, second.port), "Metadata", {"Topics": [{"Name": "a"}, {"Name": "b"}], "AllowAutoTopicCreation": True})
        return [topic["ErrorCode"] for topic in response["Topics"]]

    wait_until(lambda: creation_errors() == [POLICY_VIOLATION] * 2, "a retry of the automatic creation is refused")
    said = refusal(cluster, "topic", "alter", "orders", "--replication-factor", "2")
    require("ringmain.metadata.max.bytes" in said, f"the refusal of more replicas: {said}")
    must(cluster, "cluster", "drain", "2", "--execute")
    return []
