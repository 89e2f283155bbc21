"""A request that a paused node finds on a closed connection is not executed. The simulation covers cut links; this covers the
kernel's part: it delivers the request's bytes although the client has closed."""

from __future__ import annotations

import socket
import struct

from tests.harness import frames
from tests.harness.nodes import Cluster, wait_for
from tests.harness.scenario import Tier, scenario


@scenario(Tier.CI, nodes="Rbc")
def a_paused_node_drops_the_request_of_a_client_that_has_gone(cluster: Cluster) -> list[str]:
    node = cluster.brokers[0]
    body = struct.pack(">i", 1) + frames.string("stale") + struct.pack(">ihiii", 1, 1, 0, 0, 120000)
    with socket.create_connection((node.host, node.port), timeout=30) as connection:
        frames.create_topic(connection, "wanted", 1)
        node.pause()
        connection.sendall(frames.request(frames.CREATE_TOPICS, 0, body))
    node.resume()
    problems = []
    if not wait_for(lambda: "dropped a request because its client has disconnected" in node.log(), 20):
        problems.append("the log does not say that the request was dropped")
    topics = cluster.run("topic", "list").stdout
    if "wanted" not in topics or "stale" in topics:
        problems.append(f"only the topic 'wanted' should exist: {topics}")
    return problems
