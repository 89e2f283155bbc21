"""A partition's leader verifies a transaction with a coordinator that has been replaced, and does not know that yet.

The scenario with Apache Kafka is the evidence for an exception in the histories' checker (tests/histories/known.py)."""

from __future__ import annotations

import select
import socket

from tests.harness import frames, wire
from tests.harness.checks import PATIENCE, difference, require_equal, wait_until
from tests.harness.nodes import STABLE_LEADERS, Cluster, Node
from tests.harness.scenario import Need, Tier, scenario
from tests.harness.wire import Code, Fields

TOPIC, STATE_TOPIC, TRANSACTIONAL_ID = "orders", "__transaction_state", "payments"
IS_TRANSACTIONAL = 0x10  # in a batch's attributes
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


def write_in_new_epoch(cluster: Cluster, lag_seconds: float) -> int:
    """Returns the error of a correct batch. The node catches up when it has responded, or after lag_seconds, and then accepts a retry."""
    successor, former = cluster.brokers
    cluster.assign(STATE_TOPIC, [former.id, successor.id])
    cluster.assign(TOPIC, [former.id])
    ask_until_accepted(former, "Produce", produce_request(frames.batch()), 10)
    init = {"TransactionalId": TRANSACTIONAL_ID, "TransactionTimeoutMs": 600000}
    first = ask_until_accepted(former, "InitProducerId", init, 4)

    cluster.cut_off(former)
    moved = ask(successor, "AlterPartitionReassignments", wire.one(Name=STATE_TOPIC, Replicas=[successor.id]))
    require_equal("the error of moving the coordinator", moved["ErrorCode"], 0)
    granted = ask_until_accepted(successor, "InitProducerId", init, 4)
    producer, epoch = granted["ProducerId"], granted["ProducerEpoch"]
    require_equal("the new producer id and epoch", (producer, epoch), (first["ProducerId"], first["ProducerEpoch"] + 1))
    added = {"V3AndBelowTransactionalId": TRANSACTIONAL_ID, "V3AndBelowProducerId": producer, "V3AndBelowProducerEpoch": epoch,
             "V3AndBelowTopics": [{"Name": TOPIC, "Partitions": [0]}]}
    (result,) = ask(successor, "AddPartitionsToTxn", added, 3)["ResultsByTopicV3AndBelow"][0]["ResultsByPartition"]
    require_equal("the error of adding the partition", result["PartitionErrorCode"], 0)

    request = produce_request(frames.batch(producer=(producer, epoch, 0), attributes=IS_TRANSACTIONAL), TRANSACTIONAL_ID)
    with socket.create_connection((former.host, former.port), PATIENCE) as connection:
        frames.send(connection, wire.pack("Produce", "Request", 10, 1, request))
        select.select([connection], [], [], lag_seconds)
        cluster.heal(former)
        error = int(wire.unpack("Produce", "Response", 10, frames.receive(connection))["ErrorCode"])
    ask_until_accepted(former, "Produce", request, 10)
    return error


@scenario(Tier.PRODUCT, nodes="Abc,Ab", settings=SETTINGS, proxies=True)
def a_former_coordinator_of_apache_kafka_fences_the_current_epoch(cluster: Cluster) -> list[str]:
    return difference("the error of the batch", write_in_new_epoch(cluster, PATIENCE), Code.INVALID_PRODUCER_EPOCH)


@scenario(Tier.CI, needs=[Need.KAFKA], nodes="Rbc,Rb", settings=SETTINGS, proxies=True)
def a_former_coordinator_asks_for_a_retry(cluster: Cluster) -> list[str]:
    """It responds only when it knows whether it still leads. A node that has caught up before it reads the request accepts the batch."""
    error = write_in_new_epoch(cluster, 1)
    return [] if error in (Code.NOT_ENOUGH_REPLICAS, 0) else [f"the batch has the error {error}"]
