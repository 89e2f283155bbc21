"""One client cannot stop a cluster, and the operator sees who it is. tests/harness/floods.py has the floods and the checks."""

from __future__ import annotations

import contextlib
import os
import resource
import socket

from tests.harness import frames
from tests.harness.checks import require
from tests.harness.floods import measure
from tests.harness.monitoring import SMALL
from tests.harness.nodes import Cluster, wait_for
from tests.harness.scenario import Tier, scenario

NODES, LONG_S = "Rbc,Rbc,Rbc", 30


@scenario(Tier.CI, nodes=NODES, start=False)
def others_go_on_beside_a_short_flood_of_producer_ids(cluster: Cluster) -> list[str]:
    return measure(cluster, "producer-ids", 3).problems()


@scenario(Tier.PRODUCT, nodes=NODES, start=False)
def others_go_on_beside_a_flood_of_producer_ids(cluster: Cluster) -> list[str]:
    return measure(cluster, "producer-ids", LONG_S).problems()


@scenario(Tier.PRODUCT, nodes=NODES, start=False)
def others_go_on_beside_a_flood_of_topics(cluster: Cluster) -> list[str]:
    return measure(cluster, "topics", LONG_S).problems()


@scenario(Tier.PRODUCT, nodes=NODES, start=False)
def others_go_on_beside_a_flood_of_groups(cluster: Cluster) -> list[str]:
    return measure(cluster, "groups", LONG_S).problems()


@scenario(Tier.PRODUCT, nodes=NODES, start=False)
def others_go_on_beside_a_flood_of_unread_responses(cluster: Cluster) -> list[str]:
    return measure(cluster, "unread-responses", LONG_S).problems()


@scenario(Tier.PRODUCT, nodes=NODES, start=False)
def others_go_on_beside_a_flood_of_connections(cluster: Cluster) -> list[str]:
    return measure(cluster, "connections", LONG_S).problems()


@scenario(Tier.PRODUCT, nodes=NODES, start=False)
def others_go_on_beside_a_flood_of_handshakes(cluster: Cluster) -> list[str]:
    return measure(cluster, "handshakes", LONG_S).problems()


@scenario(Tier.CI, nodes="Rbc", settings=SMALL | {"ringmain.io.backend": "epoll"})
def a_node_is_accepted_when_no_file_descriptor_is_left(cluster: Cluster) -> list[str]:
    """On epoll, because a multishot accept of io_uring keeps the limit that it was submitted with."""
    node = cluster.node(1)
    assert node.process is not None
    pid = node.process.pid
    limits = resource.prlimit(pid, resource.RLIMIT_NOFILE)
    most = max(map(int, os.listdir(f"/proc/{pid}/fd"))) + 20
    resource.prlimit(pid, resource.RLIMIT_NOFILE, (most, limits[1]))
    with contextlib.ExitStack() as sockets:
        for _ in range(most):
            sockets.enter_context(socket.create_connection((node.host, node.port), 30))
        require(wait_for(lambda: "cannot accept connections" in node.log(), 30), "the descriptors did not run out")
        for _ in range(10):  # The first ones can get the descriptors of files that the broker has closed since.
            connection = sockets.enter_context(socket.create_connection((node.host, node.controller_port), 20))
            frames.call(connection, frames.API_VERSIONS, 0, b"")
    return [] if "closed the connection to accept another node" in node.log() else ["the log does not name the limit"]
