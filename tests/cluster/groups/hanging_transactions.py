"""The commands for hanging transactions never take a live transaction for one, and find one whose producer is active."""

from __future__ import annotations

import socket

from tests.harness import frames, wire
from tests.harness.checks import difference, must, wait_until
from tests.harness.monitoring import PATIENCE_S, SMALL
from tests.harness.nodes import Cluster, Node
from tests.harness.scenario import Need, Tier, scenario
from tests.harness.secure import AUTHORIZER
from tests.harness.transactions import committed

SETTINGS = {
    **SMALL,
    "transaction.partition.verification.enable": "false",
    "authorizer.class.name": AUTHORIZER,
    "allow.everyone.if.no.acl.found": "true",
}


def call_until_accepted(node: Node, api: str, body: wire.Fields) -> wire.Fields:
    responses: list[wire.Fields] = []

    def is_accepted() -> bool:
        responses.append(wire.call((node.host, node.port), api, body, 3))
        return bool(responses[-1]["ErrorCode"] == 0)

    wait_until(is_accepted, f"{api} succeeds")
    return responses[-1]


def allow_all_ids(node: Node, principal: str) -> None:
    acl = {"ResourceType": 5, "ResourceName": "*", "ResourcePatternType": 3, "Host": "*", "Operation": 2, "PermissionType": 3}
    wire.call((node.host, node.port), "CreateAcls", {"Creations": [acl | {"Principal": principal}]}, 2)


def refusal(cluster: Cluster, reason: str) -> list[str]:
    done = cluster.run("txn", "abort-hanging", "live")
    return difference(f"abort-hanging says '{reason}'", (done.returncode, reason in done.stderr), (1, True))


@scenario(Tier.CI, needs=[Need.KAFKA, Need.LIBRDKAFKA], nodes="Rbc,Rb", settings=SETTINGS)
def only_a_transaction_that_no_coordinator_ends_hangs(cluster: Cluster) -> list[str]:
    leader, coordinator = cluster.nodes
    cluster.assign("__transaction_state", [coordinator.id], "--config", "cleanup.policy=compact", "--config", "min.insync.replicas=1")
    cluster.assign("live", [leader.id])
    cluster.assign("left", [leader.id])
    given = call_until_accepted(coordinator, "InitProducerId", {"TransactionalId": "job", "TransactionTimeoutMs": 600000})
    producer = {"TransactionalId": "job", "ProducerId": given["ProducerId"], "ProducerEpoch": given["ProducerEpoch"]}
    added = producer | {"Topics": [{"Name": "live", "Partitions": [0]}]}
    wire.call((coordinator.host, coordinator.port), "AddPartitionsToTxn", {"V3AndBelow" + key: added[key] for key in added}, 3)
    batch = frames.batch(b"v", (given["ProducerId"], given["ProducerEpoch"], 0), 0x10)
    with socket.create_connection((leader.host, leader.port), PATIENCE_S) as connection:
        wait_until(lambda: frames.produce(connection, "live", [0], batch, -1, "job") == [0], "the first batch is written")
        wait_until(lambda: frames.produce(connection, "left", [0], batch, -1, "job") == [0], "the second batch is written")
    problems = difference("what hangs", [one["topic"] for one in cluster.query("txn", "find-hanging")], ["left"])
    must(cluster, "txn", "abort-hanging", "left")

    coordinator.stop()
    wait_until(lambda: "may be missing" in cluster.run("txn", "list").stderr, "txn list warns")
    problems += refusal(cluster, "is offline")
    coordinator.start()
    cluster.wait_for_leader("__transaction_state")

    allow_all_ids(leader, "User:application")
    cluster.wait_on_every_broker(lambda: cluster.run("txn", "describe", "job").returncode == 1)
    problems += refusal(cluster, "without Describe")
    allow_all_ids(leader, "User:ANONYMOUS")
    call_until_accepted(coordinator, "EndTxn", producer | {"Committed": True})
    wait_until(lambda: sum(committed(cluster, "live").values()) == 1, "the committed record is read")
    return problems
