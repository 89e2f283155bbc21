"""The metrics port of a cluster's nodes."""

from __future__ import annotations

import http.client
import re

from tests.harness.nodes import Cluster, Node, wait_for
from tests.harness.ports import free_port

SMALL = {
    "ringmain.shards": "1",
    "ringmain.journal.bytes": "0",
    "offsets.topic.num.partitions": "1",
    "offsets.topic.replication.factor": "1",
    "group.initial.rebalance.delay.ms": "0",
}
PATIENCE_S = 60
MARKUP = "<img src=x onerror=alert(1)>"


def open_metrics_ports(cluster: Cluster) -> None:
    for node in cluster.nodes:
        node.settings |= {"ringmain.metrics.host": node.host, "ringmain.metrics.port": str(free_port(node.host))}


def get(node: Node, path: str, headers: dict[str, str] | None = None) -> tuple[int, str]:
    """Status and body; 0 if the port does not respond."""
    host, port = node.settings["ringmain.metrics.host"], int(node.settings["ringmain.metrics.port"])
    connection = http.client.HTTPConnection(host, port, timeout=PATIENCE_S)
    try:
        connection.request("GET", path, headers=headers or {})
        response = connection.getresponse()
        return response.status, response.read().decode()
    except (OSError, http.client.HTTPException) as error:
        return 0, str(error)
    finally:
        connection.close()


def metrics(node: Node) -> dict[str, float]:
    status, text = get(node, "/metrics")
    return {name: float(value) for name, value in re.findall(r"^([^#].*) (\S+)$", text, re.M)} if status == 200 else {}


def commit_offset(cluster: Cluster, group: str, topic: str, offset: int) -> None:
    """The first attempt may find the coordinator still loading."""
    words = ["group", "reset-offsets", group, "--topic", topic, "--to-offset", str(offset)]
    if not wait_for(lambda: cluster.run(*words).returncode == 0, PATIENCE_S, 0.2):
        raise RuntimeError(f"the offset was not committed: {cluster.run(*words)}")


def url_of(node: Node) -> str:
    return f"http://{node.host}:{node.settings['ringmain.metrics.port']}/"
