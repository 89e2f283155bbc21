"""A request reaches a transaction coordinator that has been replaced, and does not know that yet.

The scenarios with Apache Kafka are the evidence for exceptions in the histories' checker (tests/histories/known.py)."""

from __future__ import annotations

import select
import socket

from tests.harness import frames, wire
from tests.harness.checks import PATIENCE, difference, require_equal, wait_until
from tests.harness.nodes import STABLE_LEADERS, Cluster, Node
from tests.harness.scenario import Need, Tier, scenario
from tests.harness.wire import Code, Fields

TOPIC, STATE_TOPIC, TRANSACTIONAL_ID = "orders", "__transaction_state", "payments"
INIT = {"TransactionalId": TRANSACTIONAL_ID, "TransactionTimeoutMs": 600000}
IS_TRANSACTIONAL = 0x10  # in a batch's attributes
COORDINATOR_NOT_AVAILABLE = 15
# The broker that is cut off from the controller stays unfenced for longer than the scenario may take.
SETTINGS = dict.fromkeys(STABLE_LEADERS, "600000") | {"transaction.state.log.num.partitions": "1", "transaction.state.log.min.isr": "1"}


def ask(node: Node, api: str, body: Fields, version: int | None = None) -> Fields:
    return wire.call((node.host, node.port), api, body, version)


def ask_until_accepted(node: Node, api: str, body: Fields, version: int) -> Fields:
    response: Fields = {}

    def is_accepted() -> bool:
        response.update(ask(node, api, body, version))
        return bool(response["ErrorCode"] == 0)

    wait_until(is_accepted, f"node {node.id} accepts {api}")
    return response


def produce_request(records: bytes, transactional_id: str | None = None) -> Fields:
    return wire.one(Name=TOPIC, TransactionalId=transactional_id, Acks=-1, TimeoutMs=PATIENCE * 1000, Records=records)


def add_request(producer: int, epoch: int) -> Fields:
    return {"V3AndBelowTransactionalId": TRANSACTIONAL_ID, "V3AndBelowProducerId": producer, "V3AndBelowProducerEpoch": epoch,
            "V3AndBelowTopics": [{"Name": TOPIC, "Partitions": [0]}]}


def error_of_add(response: Fields) -> int:
    (result,) = response["ResultsByTopicV3AndBelow"][0]["ResultsByPartition"]
    return int(result["PartitionErrorCode"])


def add_partition(node: Node, producer: int, epoch: int) -> None:
    require_equal("the error of adding the partition", error_of_add(ask(node, "AddPartitionsToTxn", add_request(producer, epoch), 3)), 0)


def init_producer(cluster: Cluster) -> Fields:
    """The second broker coordinates the transactions, and leads the topic."""
    successor, former = cluster.brokers
    cluster.assign(STATE_TOPIC, [former.id, successor.id])
    cluster.assign(TOPIC, [former.id])
    ask_until_accepted(former, "Produce", produce_request(frames.batch()), 10)
    return ask_until_accepted(former, "InitProducerId", INIT, 4)


def replace_coordinator(cluster: Cluster) -> None:
    successor, former = cluster.brokers
    cluster.cut_off(former)
    moved = ask(successor, "AlterPartitionReassignments", wire.one(Name=STATE_TOPIC, Replicas=[successor.id]))
    require_equal("the error of moving the coordinator", moved["ErrorCode"], 0)


def ask_former(cluster: Cluster, api: str, body: Fields, version: int, lag_seconds: float) -> Fields:
    """The node catches up when it has responded, or after lag_seconds."""
    _, former = cluster.brokers
    with socket.create_connection((former.host, former.port), PATIENCE) as connection:
        frames.send(connection, wire.pack(api, "Request", version, 1, body))
        select.select([connection], [], [], lag_seconds)
        cluster.heal(former)
        return wire.unpack(api, "Response", version, frames.receive(connection))


def write_in_new_epoch(cluster: Cluster, lag_seconds: float) -> int:
    """Returns the error of a correct batch. The node must accept a retry."""
    successor, former = cluster.brokers
    first = init_producer(cluster)
    replace_coordinator(cluster)
    granted = ask_until_accepted(successor, "InitProducerId", INIT, 4)
    producer, epoch = granted["ProducerId"], granted["ProducerEpoch"]
    require_equal("the new producer id and epoch", (producer, epoch), (first["ProducerId"], first["ProducerEpoch"] + 1))
    add_partition(successor, producer, epoch)
    request = produce_request(frames.batch(producer=(producer, epoch, 0), attributes=IS_TRANSACTIONAL), TRANSACTIONAL_ID)
    error = int(ask_former(cluster, "Produce", request, 10, lag_seconds)["ErrorCode"])
    ask_until_accepted(former, "Produce", request, 10)
    return error


def add_after_commit(cluster: Cluster, lag_seconds: float) -> int:
    """Returns the error of beginning the next transaction at a node for which the previous one is still open."""
    successor, former = cluster.brokers
    granted = init_producer(cluster)
    producer, epoch = granted["ProducerId"], granted["ProducerEpoch"]
    add_partition(former, producer, epoch)
    replace_coordinator(cluster)
    ask_until_accepted(successor, "EndTxn", {"TransactionalId": TRANSACTIONAL_ID, "ProducerId": producer, "ProducerEpoch": epoch, "Committed": True}, 3)
    return error_of_add(ask_former(cluster, "AddPartitionsToTxn", add_request(producer, epoch), 3, lag_seconds))


@scenario(Tier.PRODUCT, nodes="Abc,Ab", settings=SETTINGS, proxies=True)
def a_former_coordinator_of_apache_kafka_fences_the_current_epoch(cluster: Cluster) -> list[str]:
    return difference("the error of the batch", write_in_new_epoch(cluster, PATIENCE), Code.INVALID_PRODUCER_EPOCH)


@scenario(Tier.CI, needs=[Need.KAFKA], nodes="Rbc,Rb", settings=SETTINGS, proxies=True)
def a_former_coordinator_asks_for_a_retry(cluster: Cluster) -> list[str]:
    """It responds only when it knows whether it still leads. A node that has caught up before it reads the request accepts the batch."""
    error = write_in_new_epoch(cluster, 1)
    return [] if error in (Code.NOT_ENOUGH_REPLICAS, 0) else [f"the batch has the error {error}"]


@scenario(Tier.PRODUCT, nodes="Abc,Ab", settings=SETTINGS, proxies=True)
def a_former_coordinator_of_apache_kafka_adds_a_partition_to_an_ended_transaction(cluster: Cluster) -> list[str]:
    return difference("the error of adding the partition again", add_after_commit(cluster, PATIENCE), 0)


@scenario(Tier.CI, needs=[Need.KAFKA], nodes="Rbc,Rb", settings=SETTINGS, proxies=True)
def a_former_coordinator_adds_no_partition(cluster: Cluster) -> list[str]:
    error = add_after_commit(cluster, 1)
    return [] if error in (Code.NOT_COORDINATOR, COORDINATOR_NOT_AVAILABLE) else [f"adding the partition again has the error {error}"]
