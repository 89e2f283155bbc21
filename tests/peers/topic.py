"""A topic, asked about at the very broker that a test means: no client repeats a request or goes elsewhere."""

from __future__ import annotations

from typing import Any

from logs import log_of
from stage import Stage, same, until

from tests.harness import wire
from tests.harness.frames import batch
from tests.harness.nodes import Node
from tests.harness.wire import Fields

SHORT_SESSIONS = {"broker.session.timeout.ms": "4000", "broker.heartbeat.interval.ms": "500"}
PREFERRED, UNCLEAN = 0, 1
LATEST, EARLIEST = -1, -2


def call(broker: Node, api: str, version: int | None = None, **fields: Any) -> Fields:
    return wire.call((broker.host, broker.port), api, fields, version)


class Topic:
    """Where nothing else is said, its partition 0."""

    def __init__(self, stage: Stage, *replicas: Node, name: str = "t", partitions: int = 1, configs: tuple[str, ...] = ()) -> None:
        self.stage, self.name = stage, name
        options = [word for config in configs for word in ("--config", config)]
        stage.assign(name, [node.id for node in replicas], *options, partitions=partitions)
        until(lambda: self.offset(replicas[0])["ErrorCode"] == 0)

    def ask(self, broker: Node, api: str, version: int | None = None, **fields: Any) -> Fields:
        return call(broker, api, version, **wire.one(**{"Name": self.name, "Topic": self.name, "TimeoutMs": 20000} | fields))

    def state(self, broker: Node) -> Fields:
        return self.ask(broker, "DescribeTopicPartitions")

    def offset(self, broker: Node, which: int = LATEST) -> Fields:
        return self.ask(broker, "ListOffsets", ReplicaId=-1, Timestamp=which)

    def produce(self, broker: Node, records: bytes | None = None, version: int = 12, **fields: Any) -> Fields:
        return self.ask(broker, "Produce", version, **{"Acks": -1, "Records": records or batch()} | fields)

    def write(self, broker: Node, count: int = 1, size: int = 1, **fields: Any) -> None:
        records = batch(b"x" * size)
        for _ in range(count):
            same(self.produce(broker, records, **fields)["ErrorCode"], 0)

    def wait_for_isr(self, *nodes: Node) -> None:
        """Of all partitions, as the first node knows it."""
        wanted = {node.id for node in nodes}
        until(lambda: all(set(part["IsrNodes"]) == wanted for part in self.state(nodes[0])["Partitions"]), 120)

    def in_step(self, *nodes: Node) -> None:
        self.wait_for_isr(*nodes)
        until(lambda: all(log_of(node, self.name) == log_of(nodes[0], self.name) for node in nodes))

    def reassign(self, broker: Node, *replicas: Node) -> None:
        """Without replicas a move is called off."""
        same(self.ask(broker, "AlterPartitionReassignments", Replicas=[node.id for node in replicas] or None)["ErrorCode"], 0)

    def elect(self, broker: Node, kind: int = PREFERRED) -> None:
        told = call(broker, "ElectLeaders", ElectionType=kind, TopicPartitions=[{"Topic": self.name, "Partitions": [0]}])
        same(told["ReplicaElectionResults"][0]["PartitionResult"][0]["ErrorCode"], 0)

    def hand_to(self, leader: Node, *others: Node) -> None:
        self.reassign(leader, leader, *others)
        self.elect(leader)
        until(lambda: self.offset(leader)["ErrorCode"] == 0)
