"""Offsets, fetches and replicas of tiered topics, through Kafka's protocol."""

from __future__ import annotations

import socket

from tests.harness import frames, wire
from tests.harness.checks import PATIENCE, must, require
from tests.harness.minio import Minio
from tests.harness.monitoring import metrics
from tests.harness.nodes import Cluster, Node, wait_for

SETTINGS = {
    "remote.log.manager.task.interval.ms": "100",
    "log.retention.check.interval.ms": "100",
    "rlmm.config.remote.log.metadata.topic.num.partitions": "1",
    "rlmm.config.remote.log.metadata.topic.replication.factor": "1",
    "rlmm.config.remote.log.metadata.topic.min.isr": "1",
    "transaction.state.log.replication.factor": "1",
    "transaction.state.log.min.isr": "1",
}
TIERED = ("--config", "remote.storage.enable=true")
ALL_REMOTE = (*TIERED, "--config", "local.retention.ms=1")
LATEST, EARLIEST, LARGEST_TIMESTAMP, EARLIEST_LOCAL, LATEST_TIERED, EARLIEST_PENDING = -1, -2, -3, -4, -5, -6
PATIENCE_SECONDS = 90
TOPIC, CATALOG = "orders", "__remote_log_metadata"
SOUND_BUCKET: tuple[int, list[str], list[str], int, int] = (0, [], [], 0, 0)


def list_offset(node: Node, topic: str, at: int, partition: int = 0, timeout_ms: int = 30000) -> wire.Fields:
    asked = wire.one(ReplicaId=-1, Name=topic, PartitionIndex=partition, CurrentLeaderEpoch=-1, Timestamp=at, TimeoutMs=timeout_ms)
    return wire.call((node.host, node.port), "ListOffsets", asked)


def offset(node: Node, topic: str, at: int, partition: int = 0) -> int:
    return int(list_offset(node, topic, at, partition)["Offset"])


def wait_for_offset(node: Node, topic: str, at: int, expected: int, partition: int = 0) -> None:
    if not wait_for(lambda: offset(node, topic, at, partition) == expected, PATIENCE_SECONDS, 0.1):
        raise RuntimeError(f"ListOffsets {at} of {topic}-{partition} stays {list_offset(node, topic, at, partition)}, not {expected}")


def append(node: Node, topic: str, batch: bytes, partitions: int = 1) -> None:
    with socket.create_connection((node.host, node.port), 60) as connection:
        for partition in range(partitions):
            if not wait_for(lambda: frames.produce(connection, topic, [partition], batch, -1) == [0], PATIENCE_SECONDS):  # noqa: B023
                raise RuntimeError(f"{topic}-{partition} takes no records")


def fetch(node: Node, offsets: dict[str, list[int]], wait_ms: int) -> dict[str, list[wire.Fields]]:
    """One offset for each partition of these topics."""
    asked = [
        {"Topic": topic, "Partitions": [{"Partition": i, "FetchOffset": at, "PartitionMaxBytes": 1 << 20} for i, at in enumerate(starts)]}
        for topic, starts in offsets.items()
    ]
    response = wire.call((node.host, node.port), "Fetch", {"ReplicaId": -1, "MaxWaitMs": wait_ms, "MinBytes": 1, "Topics": asked}, 12)
    return {topic["Topic"]: topic["Partitions"] for topic in response["Responses"]}


def add_replica(cluster: Cluster, topic: str, replicas: list[int]) -> None:
    asked = wire.one(TimeoutMs=30000, Name=topic, PartitionIndex=0, Replicas=replicas)
    node = cluster.node(replicas[0])
    if not wait_for(lambda: wire.call((node.host, node.port), "AlterPartitionReassignments", asked, 0)["ErrorCode"] == 0, 30):
        raise RuntimeError(f"{topic} cannot be reassigned")
    if not wait_for(lambda: sorted(cluster.partition(topic)["isr"]) == sorted(replicas), PATIENCE_SECONDS, 0.1):
        raise RuntimeError(f"{topic} does not come to the ISR {replicas}: {cluster.partition(topic)}")


def first_segment(node: Node, topic: str) -> int:
    return min(int(path.stem) for path in node.data.glob(f"{topic}-0/*.log"))


def alter(cluster: Cluster, *settings: str) -> None:
    must(cluster, "config", "alter", "topic", TOPIC, *(word for setting in settings for word in ("--set", setting)))


def append_numbers(node: Node, numbers: range, size: int = 1) -> None:
    for number in numbers:
        append(node, TOPIC, frames.batch((b"%d" % number).ljust(size)))
    wait_for_offset(node, TOPIC, LATEST, numbers.stop)


def segment_starts(store: Minio) -> list[int]:
    return [int(key.rsplit("/", 1)[1][:20]) for key in store.keys(TOPIC) if key.endswith(".log")]


def gauge(node: Node, name: str) -> float:
    return metrics(node).get(f'ringmain_partition_{name}{{topic="{TOPIC}",partition="0"}}', -1)


def wait_for_gauge(node: Node, name: str, value: int) -> None:
    is_met = wait_for(lambda: gauge(node, name) >= value, PATIENCE, 0.2)
    require(is_met, f"{name} of node {node.id} reaches {value}; it stays {gauge(node, name)}")
