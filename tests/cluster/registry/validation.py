"""Schema validation in the broker. produce_schemas_test.c has the codecs, the strategies and the order of batches."""

from __future__ import annotations

import socket
import struct
import subprocess
import zlib
from pathlib import Path

from tests.harness import frames
from tests.harness.checks import PATIENCE, differences, must, require_equal, wait_until
from tests.harness.gateway import BINARY, Gateway, encoded
from tests.harness.monitoring import metrics, open_metrics_ports
from tests.harness.nodes import Cluster, Node
from tests.harness.registry import SMALL, add_listener, avro_record, python_clients, start_registries
from tests.harness.scenario import Tier, scenario

VALIDATED = ("--config", "confluent.value.schema.validation=true")
NOT_ENOUGH_REPLICAS, INVALID_RECORD = 19, 87
DLQ = "errors.deadletterqueue."
ONE_REPLICA = {
    "offsets.topic.replication.factor": "1",
    "share.coordinator.state.topic.replication.factor": "1",
    "share.coordinator.state.topic.min.isr": "1",
    "transaction.state.log.replication.factor": "1",
    "transaction.state.log.min.isr": "1",
}


def framed(schema_id: int) -> bytes:
    return struct.pack(">bi", 0, schema_id)


def send(node: Node, topic: str, records: bytes) -> int:
    host, _, port = node.address.rpartition(":")
    with socket.create_connection((host, int(port)), PATIENCE) as connection:
        return frames.produce(connection, topic, [0], records)[0]


def verdict(node: Node, topic: str, schema_id: int) -> int:
    """The first result that is not retriable."""
    codes = []

    def is_final() -> bool:
        codes.append(send(node, topic, frames.batch(framed(schema_id))))
        return codes[-1] in (0, INVALID_RECORD)

    wait_until(is_final, "a produce is accepted or rejected")
    return codes[-1]


def counter(node: Node, name: str) -> float:
    return sum(value for key, value in metrics(node).items() if key.startswith(f"ringmain_schema_validation_{name}_total"))


@scenario(Tier.CI, nodes="Rbc,Rb", settings=SMALL, start=False)
def a_broker_without_a_listener_validates_new_ids_at_once_and_survives_an_outage(cluster: Cluster) -> list[str]:
    leader, holder = cluster.node(1), cluster.node(2)
    registry = add_listener(holder)
    open_metrics_ports(cluster)
    cluster.start()
    cluster.assign("_schemas", [2], "--config", "cleanup.policy=compact")
    cluster.assign("orders", [1], *VALIDATED)
    for number in range(1, 11):
        require_equal("an id before its registration", verdict(leader, "orders", number), INVALID_RECORD)
        require_equal("the id", registry.register("orders-value", avro_record("Order") | {"doc": str(number)}), number)
        require_equal("an id right after it", verdict(leader, "orders", number), 0)
    require_equal("rejected batches", counter(leader, "rejected_batches"), 10)
    lookups = counter(leader, "lookups")
    require_equal("a cached id", (verdict(leader, "orders", 1), counter(leader, "lookups")), (0, lookups))
    registry.must("DELETE", "/subjects/orders-value/versions/1")
    wait_until(lambda: verdict(leader, "orders", 1) == INVALID_RECORD, "the deleted version is rejected")
    holder.kill()
    return differences({
        "a known id in the outage": (0, verdict(leader, "orders", 2)),
        "an unknown id in the outage": (NOT_ENOUGH_REPLICAS, send(leader, "orders", frames.batch(framed(11)))),
        "that is counted": (True, counter(leader, "unavailable_batches") > 0),
    })  # fmt: skip


@scenario(Tier.CI, nodes="Rbc", settings=SMALL, start=False)
def the_gateway_and_old_message_formats_do_not_bypass_validation(cluster: Cluster) -> list[str]:
    registry = start_registries(cluster)[0]
    cluster.create("orders", *VALIDATED, replicas=1)
    own, other = registry.register("orders-value", avro_record("Order")), registry.register("other", avro_record("Other"))
    require_equal("its own schema", verdict(cluster.node(1), "orders", own), 0)
    for head in (b"\0\0", b"\1\0" + bytes(8)):
        message = head + struct.pack(">ii", -1, 5) + b"plain"
        records = struct.pack(">qiI", 0, len(message) + 4, zlib.crc32(message)) + message
        require_equal("an old message", send(cluster.node(1), "orders", records), INVALID_RECORD)
    with Gateway(cluster) as gateway:

        def offset_of(value: bytes | None) -> object:
            body = {"records": [{"key": "", "value": value and encoded(value)}]}
            result = gateway.call("POST", "/topics/orders", body, BINARY).json["offsets"][0]
            return "rejected" if "schema" in (result["error"] or "") else result["error"] or result["offset"]

        results = [offset_of(value) for value in (b"plain", framed(99), framed(other), framed(own), None)]
    return differences({"through the gateway": (["rejected"] * 3 + [1, 2], results)})


@scenario(Tier.CI, nodes="Rbc", settings=SMALL | ONE_REPLICA, start=False)
def an_invalid_record_aborts_its_transaction(cluster: Cluster) -> list[str]:
    registry = start_registries(cluster)[0]
    cluster.create("orders", *VALIDATED, replicas=1)
    expected = []
    for codec in ("none", "zstd"):  # each id is new, so its batch waits for the registry and then for the coordinator
        valid = framed(registry.register("orders-value", avro_record("Order") | {"doc": codec})).decode()
        produce = ("produce", "orders", "--transactional-id", "shop", "--compression", codec)
        must(cluster, *produce, text=f"{valid}before\n")
        done = cluster.run(*produce, text=f"{valid}aborted\nplain\n")
        require_equal("the rejection", (done.returncode, "INVALID_RECORD" in done.stderr), (1, True))
        must(cluster, *produce, text=f"{valid}after\n")
        expected += [valid + "before", valid + "after"]
    found = must(cluster, "consume", "orders", "--isolation", "committed", "--count", str(len(expected))).split()
    return differences({"the committed records": (expected, found)})


@scenario(Tier.CI, nodes="Rbc", settings=SMALL | ONE_REPLICA, start=False)
def a_validated_dead_letter_queue_loses_only_the_copies_that_it_rejects(cluster: Cluster) -> list[str]:
    registry, node = start_registries(cluster)[0], cluster.node(1)
    cluster.create("jobs", replicas=1)
    cluster.create("dlq.jobs", *VALIDATED, "--config", DLQ + "group.enable=true", replicas=1)
    settings = ("share.auto.offset.reset=earliest", DLQ + "topic.name=dlq.jobs", DLQ + "copy.record.enable=true")
    must(cluster, "config", "alter", "group", "workers", *(word for each in settings for word in ("--set", each)))
    valid = framed(registry.register("dlq.jobs-value", avro_record("Job"))).decode()
    must(cluster, "produce", "jobs", text=f"{valid}first\nplain\n{valid}last\n")
    must(cluster, "consume", "jobs", "--share", "workers", "--reject", "--count", "3", "--timeout", "100000")
    wait_until(lambda: "last" in must(cluster, "consume", "dlq.jobs", "--exit"), "the last dead letter is written")
    wait_until(lambda: "INVALID_RECORD" in node.log(), "the loss is logged")
    return differences({"the dead letters": ({valid + "first", valid + "last"}, set(must(cluster, "consume", "dlq.jobs", "--exit").split()))})


@scenario(Tier.PRODUCT, nodes="Rbc", settings=SMALL | ONE_REPLICA, start=False, prepare=python_clients)
def the_python_serializers_pass_validation_with_every_strategy(cluster: Cluster) -> list[str]:
    registry = start_registries(cluster)[0]
    client = Path(__file__).parents[2] / "harness/validated_producer.py"
    command = [str(python_clients()), "-P", str(client), cluster.node(1).address, registry.url]
    done = subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE, check=False)
    return [done.stderr] if done.returncode else []


@scenario(Tier.PRODUCT, nodes="Rbc,Ab", settings=SMALL, start=False)
def an_apache_kafka_broker_serves_a_validated_topic_without_validating(cluster: Cluster) -> list[str]:
    registry = start_registries(cluster)[0]
    cluster.assign("_schemas", [1], "--config", "cleanup.policy=compact")
    cluster.assign("ours", [1, 2], *VALIDATED)
    cluster.assign("theirs", [2, 1])
    must(cluster, "config", "alter", "topic", "theirs", "--set", VALIDATED[1])
    own = registry.register("ours-value", avro_record("Order"))
    results = [verdict(cluster.node(1), "ours", own), verdict(cluster.node(1), "ours", 99), verdict(cluster.node(2), "theirs", 99)]
    cluster.wait_for_isr("ours", 2)
    return differences({"verdicts": ([0, INVALID_RECORD, 0], results)})
