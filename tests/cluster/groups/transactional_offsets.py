"""A transactional producer whose offsets are slow to reach the group coordinator keeps its connection."""

from __future__ import annotations

import socket
import time
from typing import Any

from tests.harness.checks import PATIENCE, difference, wait_until
from tests.harness.frames import receive, send
from tests.harness.nodes import Cluster
from tests.harness.scenario import Need, Tier, scenario
from tests.harness.wire import pack, unpack

SETTINGS = {"offsets.topic.num.partitions": "1", "transaction.state.log.num.partitions": "1"}


@scenario(Tier.CI, needs=[Need.KAFKA], nodes="Rbc", settings=SETTINGS)
def a_producer_that_is_slow_to_send_its_offsets_stays_connected(cluster: Cluster) -> list[str]:
    """It has librdkafka's name and request versions."""
    with socket.create_connection((cluster.node(1).host, cluster.node(1).port), PATIENCE) as connection:

        def call(api: str, version: int, **fields: Any) -> Any:
            send(connection, pack(api, "Request", version, 1, fields))
            return unpack(api, "Response", version, receive(connection))

        call("ApiVersions", 3, ClientSoftwareName="librdkafka", ClientSoftwareVersion="2.16.2")
        wait_until(lambda: all(call("FindCoordinator", 2, Key="x", KeyType=kind)["ErrorCode"] == 0 for kind in (0, 1)), "both coordinators exist")
        producer = {"TransactionalId": "x"}

        def init() -> bool:
            response = call("InitProducerId", 1, TransactionalId="x", TransactionTimeoutMs=60000)
            producer.update(ProducerId=response["ProducerId"], ProducerEpoch=response["ProducerEpoch"])
            return bool(response["ErrorCode"] == 0)

        wait_until(init, "the producer has an id")
        wait_until(lambda: call("AddOffsetsToTxn", 0, GroupId="x", **producer)["ErrorCode"] == 0, "the offsets are added")
        time.sleep(3)
        return difference("the error of EndTxn", call("EndTxn", 1, Committed=True, **producer)["ErrorCode"], 0)
