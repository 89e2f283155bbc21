"""Transactions and groups whose coordinator is of one kind and whose partitions are of the other."""

from __future__ import annotations

import time

from logs import TRANSACTIONAL, log_of
from stage import Stage, Tier, same, test, until
from tap import Gate, lose
from topic import SHORT_SESSIONS, Topic, call

from tests.harness.frames import batch
from tests.harness.nodes import Node
from tests.harness.wire import Code, Fields

ONE_PARTITION = {"transaction.state.log.num.partitions": "1", "offsets.topic.num.partitions": "1"}
COMPACT = ("cleanup.policy=compact",)


class Producer:
    """With Produce 12 partitions join a transaction by themselves and each end is a new epoch (KIP-890); with 11 not."""

    def __init__(self, coordinator: Node, topic: Topic, version: int = 12) -> None:
        self.coordinator, self.topic, self.version, self.name = coordinator, topic, version, f"v{version}"
        self.sequence = 0
        until(lambda: topic.state(coordinator)["ErrorCode"] == 0)  # it refuses to add a partition that it does not know
        told = until(lambda: self._taken(call(coordinator, "InitProducerId", TransactionalId=self.name, TransactionTimeoutMs=120000)))
        self.id, self.epoch = told["ProducerId"], told["ProducerEpoch"]

    @staticmethod
    def _taken(answer: Fields) -> Fields | None:
        return None if answer["ErrorCode"] else answer

    def next_batch(self) -> bytes:
        return batch(producer=(self.id, self.epoch, self.sequence), attributes=TRANSACTIONAL)

    def send(self, leader: Node, records: bytes) -> int:
        return int(self.topic.produce(leader, records, self.version, TransactionalId=self.name)["ErrorCode"])

    def write(self, leader: Node) -> None:
        if self.version < 12:
            fields = self._who() | {"Topics": [{"Name": self.topic.name, "Partitions": [0]}]}
            call(self.coordinator, "AddPartitionsToTxn", 3, **{f"V3AndBelow{name}": value for name, value in fields.items()})
        same(self.send(leader, self.next_batch()), 0)
        self.sequence += 1

    def _who(self) -> Fields:
        return {"TransactionalId": self.name, "ProducerId": self.id, "ProducerEpoch": self.epoch}

    def decide(self, commits: bool) -> None:
        told = call(self.coordinator, "EndTxn", 5 if self.version == 12 else 4, Committed=commits, **self._who())
        same(told["ErrorCode"], 0)
        if self.version == 12:
            self.epoch, self.sequence = told["ProducerEpoch"], 0

    def is_complete(self) -> bool:
        told = call(self.coordinator, "DescribeTransactions", TransactionalIds=[self.name])
        return str(told["TransactionStates"][0]["TransactionState"]).startswith("Complete")

    def end(self, commits: bool) -> None:
        self.decide(commits)
        until(self.is_complete)


def pair(stage: Stage, plans: str) -> list[Node]:
    """The first coordinates transactions."""
    nodes = stage.cast(plans, ONE_PARTITION | SHORT_SESSIONS)
    stage.up()
    Topic(stage, nodes[0], name="__transaction_state", configs=COMPACT)
    return nodes


def committed_view(topic: Topic, leader: Node) -> tuple[int, list[int]]:
    """The last stable offset, and where aborted transactions begin."""
    told = topic.ask(leader, "Fetch", 12, IsolationLevel=1, PartitionMaxBytes=1 << 20)
    return told["LastStableOffset"], [aborted["FirstOffset"] for aborted in told["AbortedTransactions"] or []]


@test(Tier.CI)
def open_transaction_moves_with_the_leader(stage: Stage) -> None:
    theirs, ours = pair(stage, "Abc,Rb")
    topic = Topic(stage, ours, theirs)
    producer = Producer(theirs, topic)
    for old, new, aborted in ((ours, theirs, [0]), (theirs, ours, [0, 4])):
        producer.write(old)
        producer.end(False)
        producer.write(old)
        same(committed_view(topic, old), (aborted[-1] + 2, aborted))
        topic.hand_to(new, old)
        same(committed_view(topic, new), (aborted[-1] + 2, aborted))
        producer.end(True)
        same(committed_view(topic, new), (aborted[-1] + 4, aborted))


@test(Tier.PRODUCT)
def markers_reach_a_restarted_broker_and_a_deleted_topic(stage: Stage) -> None:
    theirs, ours = pair(stage, "Abc,Rb")
    topic = Topic(stage, ours)
    producer = Producer(theirs, topic)
    producer.write(ours)
    stage.data.before["WriteTxnMarkers"] = lose
    # Kafka drops a marker that it retries while the partition is offline (KAFKA-20734), so its next connection is held until then.
    producer.decide(True)
    stage.data.before["ApiVersions"] = gate = Gate(lambda exchange: exchange.sender == theirs.id)
    until(lambda: gate.held)
    ours.kill()
    ours.start()
    until(lambda: topic.state(theirs)["LeaderId"] == ours.id and topic.ask(ours, "Fetch", 12)["ErrorCode"] == 0)
    stage.data.before.clear()
    gate.open()
    until(producer.is_complete)
    same((committed_view(topic, ours), len(log_of(ours, topic.name))), ((2, []), 2))

    producer.write(ours)
    stage.data.before["WriteTxnMarkers"] = gate = Gate()
    producer.decide(True)
    until(lambda: gate.held)
    stage.run("topic", "delete", topic.name)
    until(lambda: not (ours.data / "t-0").exists())
    gate.open()
    until(producer.is_complete)
    same(gate.held[0].answer["Markers"][0]["Topics"][0]["Partitions"][0]["ErrorCode"], Code.UNKNOWN_TOPIC_OR_PARTITION)


def refuse_late_writes(stage: Stage, coordinator: Node, leader: Node) -> None:
    topic = Topic(stage, leader)
    for version, code in ((11, Code.TRANSACTION_ABORTABLE), (12, Code.INVALID_PRODUCER_EPOCH)):
        producer, began = Producer(coordinator, topic, version), time.monotonic()
        producer.write(leader)
        asked = stage.data.seen("AddPartitionsToTxn", leader.id, began)
        same([e.request["Transactions"][0]["VerifyOnly"] for e in asked], [version == 11])
        late = producer.next_batch()
        producer.end(False)
        same(producer.send(leader, late), code)
    same(committed_view(topic, leader), (4, [0, 2]))


@test(Tier.CI)
def we_verify_writes_to_kafka(stage: Stage) -> None:
    refuse_late_writes(stage, *pair(stage, "Rbc,Ab"))


@test(Tier.CI)
def kafka_verifies_writes_to_us(stage: Stage) -> None:
    refuse_late_writes(stage, *pair(stage, "Abc,Rb"))


@test(Tier.PRODUCT)
def thousand_groups_move_between_the_kinds(stage: Stage) -> None:
    theirs, ours = pair(stage, "Abc,Rb")
    offsets, topic = Topic(stage, theirs, ours, name="__consumer_offsets", configs=COMPACT), Topic(stage, ours)

    def commit(node: Node, number: int, offset: int) -> None:
        until(lambda: topic.ask(node, "OffsetCommit", 9, GroupId=f"g{number}", CommittedOffset=offset)["ErrorCode"] == 0)

    def told_offsets(node: Node) -> list[int]:
        groups = call(node, "OffsetFetch", 9, Groups=[{"GroupId": f"g{number}", "Topics": None} for number in range(1000)])["Groups"]
        codes = {group["ErrorCode"] for group in groups}
        assert codes <= {0, Code.COORDINATOR_LOAD_IN_PROGRESS, Code.NOT_COORDINATOR}, codes
        return [] if any(codes) else [group["Topics"][0]["Partitions"][0]["CommittedOffset"] for group in groups]

    def move(old: Node, new: Node, first: int) -> None:
        for number in range(1000):
            commit(old, number, first + number)
        offsets.hand_to(new, old)
        same(until(lambda: told_offsets(new)), list(range(first, first + 1000)))

    move(theirs, ours, 0)
    move(ours, theirs, 5000)
