"""A node that is only a broker need not be a super user. ClusterAction and Create on the cluster are enough for its basic work."""

from __future__ import annotations

import json
import socket
import struct

from tests.harness import frames
from tests.harness.checks import must, require, require_equal, wait_until
from tests.harness.monitoring import SMALL, get, open_metrics_ports
from tests.harness.nodes import Cluster, Node
from tests.harness.scenario import Tier, scenario
from tests.harness.secure import PASSWORDS, jaas, secure

DENIAL = "AUTHORIZATION_FAILED"  # in the log of the node that has denied a request
SASL_HANDSHAKE, SASL_AUTHENTICATE, DESCRIBE_CLUSTER = 17, 36, 60
VIEW_TAG, SUBJECT_TAG = 1000, 1001
CLUSTER_AUTHORIZATION_FAILED = 31


def start_with_limited_broker(cluster: Cluster) -> Node:
    """The last node logs in as alice, who has only those two ACLs."""
    secure(cluster, brokers="SASL_SSL/PLAIN", controllers="SASL_PLAINTEXT/PLAIN")
    open_metrics_ports(cluster)
    cluster.start()
    must(cluster, "acl", "add", "--allow-principal", "User:alice", "--operation", "ClusterAction", "--operation", "Create", "--cluster")
    broker = cluster.nodes[-1]
    broker.stop()
    for listener in ("broker", "controller"):
        broker.settings[f"listener.name.{listener}.plain.sasl.jaas.config"] = jaas("PLAIN", "alice", is_server=True)
    broker.start()
    return broker


def error_of_alices_view(controller: Node, tags: dict[int, str]) -> int:
    """Of DescribeCluster on the controller listener."""
    values = {tag: frames.varint(len(text) + 1) + text.encode() for tag, text in tags.items()}
    tagged = frames.varint(len(values)) + b"".join(frames.varint(tag) + frames.varint(len(value)) + value for tag, value in values.items())
    login = f"\0alice\0{PASSWORDS['alice']}".encode()
    with socket.create_connection((controller.host, controller.controller_port), 60) as connection:
        frames.call(connection, SASL_HANDSHAKE, 1, frames.string("PLAIN"))
        frames.call(connection, SASL_AUTHENTICATE, 1, struct.pack(">i", len(login)) + login)
        return int(struct.unpack_from(">9xh", frames.call(connection, DESCRIBE_CLUSTER, 0, b"\0\0" + tagged))[0])


def require_no_administration(controller: Node) -> None:
    require_equal("the error of a report", error_of_alices_view(controller, {VIEW_TAG: "reachable"}), 0)
    for tags in ({}, {VIEW_TAG: "scrub"}, {VIEW_TAG: "scrub-progress"}, {VIEW_TAG: "disconnect", SUBJECT_TAG: "\nadmin\n"}):
        require_equal(f"the error of {tags}", error_of_alices_view(controller, tags), CLUSTER_AUTHORIZATION_FAILED)


def use_limited_broker(cluster: Cluster) -> list[str]:
    broker = start_with_limited_broker(cluster)
    for node in cluster.nodes[:-1]:  # A node asks the others to try its listeners once after each start.
        node.stop()
        node.start()
        must(cluster, "cluster", "wait", "--max-wait", "45s")
        wait_until(lambda node=node: get(node, "/in-sync")[0] == 200, f"node {node.id} is in sync")  # type: ignore[misc]

    cluster.excluded = cluster.nodes[:-1]  # All commands now connect to the limited broker first.
    other = cluster.brokers[0]
    must(cluster, "topic", "create", "orders", "--replica-assignment", f"{broker.id}:{other.id},{other.id}:{broker.id}")
    for partition in range(2):
        must(cluster, "produce", "orders", f"--partition={partition}", text="x\n")
    require_equal("the records", must(cluster, "consume", "orders", "--group", "billing", "--beginning", "--count", "2"), "x\nx\n")
    must(cluster, "config", "alter", "topic", "orders", "--set", "retention.ms=3600000")
    must(cluster, "cluster", "describe")
    must(cluster, "cluster", "balancer", "status")
    require_equal("the reasons", json.loads(must(cluster, "cluster", "wait", "--json"))["reasons"], [])
    for node in cluster.nodes:
        denials = [line for line in node.log().splitlines() if DENIAL in line]
        require(not denials, f"node {node.id} has denied no request: {denials[:3]}")
    require_no_administration(cluster.nodes[0])
    return []


@scenario(Tier.CI, nodes="Rbc,Rb", start=False, settings=SMALL)
def a_broker_with_only_its_acls_works_beside_a_combined_node(cluster: Cluster) -> list[str]:
    return use_limited_broker(cluster)


@scenario(Tier.CI, nodes="Rc,Rb,Rb", start=False, settings=SMALL)
def a_broker_with_only_its_acls_works_beside_a_dedicated_controller(cluster: Cluster) -> list[str]:
    return use_limited_broker(cluster)
