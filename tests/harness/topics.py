"""Producing to, reading and comparing the topics of a cluster."""

from __future__ import annotations

from tests.harness.nodes import Cluster, Node, wait_for


def produce(cluster: Cluster, topic: str, lines: str, *options: str, through: Node | None = None, seconds: int = 30) -> bool:
    """Whether the records were acknowledged. A test that expects a refusal passes a short timeout in `seconds`."""
    words = ["produce", topic, "--timeout", str(seconds * 1000), *options]
    if through is None:
        return cluster.run(*words, text=lines, seconds=120).returncode == 0
    others, cluster.excluded = cluster.excluded, [n for n in cluster.nodes if n is not through]
    try:
        return cluster.run(*words, text=lines, seconds=120).returncode == 0
    finally:
        cluster.excluded = others


def records(cluster: Cluster, topic: str) -> list[str]:
    done = cluster.run("consume", topic, "--exit", "--timeout", "10000")
    if done.returncode != 0:
        raise RuntimeError(f"{topic} cannot be read: {done.stderr[-300:]}")
    return done.stdout.split()


def batches(node: Node, topic: str) -> bytes:
    """The record batches in the segment files of partition 0."""
    found = b""
    for path in sorted(node.folder.glob(f"*/{topic}-0/*.log")):
        data = path.read_bytes()
        at = 0
        while at + 12 <= len(data) and (size := int.from_bytes(data[at + 8 : at + 12], "big")) > 0:
            at += 12 + size
        found += data[:at]
    return found


def compare(cluster: Cluster, topic: str) -> list[str]:
    """Waits until all replicas of partition 0 hold the same bytes, and returns a problem if they do not."""
    nodes = [cluster.node(i) for i in cluster.partition(topic)["replicas"]]
    if wait_for(lambda: len({batches(n, topic) for n in nodes}) == 1, 15, 0.3):
        return []
    return [f"{topic}: the logs differ: {[len(batches(n, topic)) for n in nodes]} bytes"]


def try_create(cluster: Cluster, topic: str) -> bool:
    done = cluster.run("topic", "create", topic, "--replication-factor", "1", "--timeout", "3000")
    return done.returncode == 0 or "TOPIC_ALREADY_EXISTS" in done.stderr


def wait_until_replicated(cluster: Cluster, seconds: float = 90) -> None:
    """Until every broker is unfenced and no partition is under-replicated or offline."""

    def is_replicated() -> bool:
        state = cluster.query("cluster", "describe")
        if state is None or state["under_replicated"] or state["offline"]:
            return False
        return sum(broker["state"] == "up" for broker in state["brokers"]) == len(cluster.brokers)

    if not wait_for(is_replicated, seconds, 0.2):
        raise RuntimeError(f"the cluster is not fully replicated: {cluster.query('cluster', 'describe')}")
