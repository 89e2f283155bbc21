"""Tiered storage with Apache Kafka as the oracle: its refusals of settings, and its view of Ringmain's __remote_log_metadata."""

from __future__ import annotations

import re
import struct
import time

from tests.harness import wire
from tests.harness.checks import differences, wait_until
from tests.harness.migration import apache_settings
from tests.harness.minio import Fault, FaultProxy, Minio
from tests.harness.nodes import Cluster, Node, Plan
from tests.harness.programs import compile_java
from tests.harness.scenario import Need, Tier, scenario
from tests.harness.tiered import (
    CATALOG,
    EARLIEST_LOCAL,
    LATEST,
    LATEST_TIERED,
    PATIENCE_SECONDS,
    SETTINGS,
    TIERED,
    TOPIC,
    add_replica,
    alter,
    append_numbers,
    fetch,
    segment_starts,
    wait_for_offset,
)

OF_TOPIC, OF_BROKER = 2, 4
SET, DELETE, APPEND = 0, 1, 2
ON, OFF = "remote.storage.enable=true", "remote.storage.enable=false"
# The settings of a new topic, and a change. "key" alone deletes the key, and "key+=value" appends to it.
TOPIC_CHANGES = [
    ("cleanup.policy=compact", ON),
    ("local.retention.ms=-1", ON),
    ("local.retention.bytes=6 retention.bytes=5", ON),
    ("local.retention.ms=5 remote.log.copy.disable=true", ON),
    ("", "local.retention.ms=-1 local.retention.bytes=6 retention.bytes=5 remote.log.copy.disable=true"),
    ("", OFF),
    (ON, "cleanup.policy=compact"),
    (ON, "cleanup.policy+=compact"),
    (ON, "cleanup.policy="),
    (ON, "cleanup.policy=compact local.retention.ms=-1"),
    (ON, "local.retention.ms=-1"),
    (ON, "local.retention.ms=-3"),
    (ON, "local.retention.ms=604800001"),
    (ON, "local.retention.ms=604800000"),
    (ON, "local.retention.bytes=-1 retention.bytes=5"),
    (ON, "local.retention.bytes=6 retention.bytes=5 local.retention.ms=-1"),
    (f"{ON} local.retention.ms=1000", "retention.ms=999"),
    (f"{ON} local.retention.ms=1000", "retention.ms=-5"),
    (f"{ON} local.retention.bytes=1000", "retention.bytes=-5"),
    (f"{ON} local.retention.ms=-1 retention.ms=-1", "retention.ms"),
    (f"{ON} local.retention.ms=1000", "remote.log.copy.disable=true"),
    (f"{ON} local.retention.ms=1000 local.retention.bytes=1000", "remote.log.copy.disable=true"),
    (f"{ON} local.retention.ms=1000", "remote.log.copy.disable=true local.retention.ms=-2"),
    (f"{ON} remote.log.copy.disable=true", "local.retention.bytes=1000"),
    (ON, OFF),
    (ON, "remote.storage.enable"),
    (ON, "remote.storage.enable=maybe"),
    (ON, f"{OFF} cleanup.policy=compact"),
    (ON, f"{OFF} remote.log.delete.on.disable=true"),
    (f"{ON} remote.log.delete.on.disable=true", "remote.storage.enable"),
    (f"{ON} remote.log.delete.on.disable=true", f"{OFF} remote.log.delete.on.disable"),
]
BROKER_CHANGES = [
    "log.local.retention.ms=-1",
    "log.local.retention.ms=-3",
    "log.local.retention.ms=1001 log.retention.ms=1000",
    "log.local.retention.ms=1000 log.retention.ms=1000",
    "log.local.retention.ms=-1 log.retention.ms=-1",
    "log.local.retention.bytes=-1 log.retention.bytes=5",
    "log.local.retention.bytes=6 log.retention.bytes=5",
    "log.local.retention.bytes=6",
    "remote.fetch.max.wait.ms=0",
    "remote.log.manager.copy.max.bytes.per.second=0",
    "remote.log.storage.system.enable=false",
]
JAVA_WRAPPER = re.compile(r"Invalid value [\w.]+ConfigException: (.*) for configuration Invalid dynamic configuration")
Answer = tuple[int, str]


def entries_of(change: str) -> list[wire.Fields]:
    entries = []
    for name, equals, value in (word.partition("=") for word in change.split()):
        operation = APPEND if name.endswith("+") else SET if equals else DELETE
        entries.append({"Name": name.rstrip("+"), "ConfigOperation": operation, "Value": value if equals else None})
    return entries


def validate(node: Node, api: str, kind: int, name: str, entries: list[wire.Fields]) -> Answer:
    resource = {"ResourceType": kind, "ResourceName": name, "Configs": entries}
    response = wire.call((node.host, node.port), api, {"Resources": [resource], "ValidateOnly": True})
    return response["ErrorCode"], JAVA_WRAPPER.sub(r"\1", response["ErrorMessage"] or "")


def create(node: Node, name: str, entries: list[wire.Fields]) -> Answer:
    topic = {"Name": name, "NumPartitions": 1, "ReplicationFactor": 1, "Configs": entries}
    response = wire.call((node.host, node.port), "CreateTopics", {"Topics": [topic], "timeoutMs": 30000})
    return response["ErrorCode"], response["ErrorMessage"] or ""


def answers_of(node: Node) -> dict[str, Answer]:
    """Each change is made with IncrementalAlterConfigs. Its result is also given whole to AlterConfigs and to CreateTopics."""
    answers = {}
    for number, (before, change) in enumerate(TOPIC_CHANGES):
        topic, case = f"topic-{number}", f"'{change}' after '{before}'"
        if (created := create(node, topic, entries_of(before)))[0] != 0:
            raise RuntimeError(f"a topic with '{before}' is refused: {created}")
        answers[f"IncrementalAlterConfigs {case}"] = validate(node, "IncrementalAlterConfigs", OF_TOPIC, topic, entries_of(change))
        merged = {entry["Name"]: entry for entry in entries_of(f"{before} {change}")}
        after = [entry for entry in merged.values() if entry["Value"] is not None]
        answers[f"AlterConfigs {case}"] = validate(node, "AlterConfigs", OF_TOPIC, topic, after)
        answers[f"CreateTopics {case}"] = create(node, f"new-{number}", after)
    for change in BROKER_CHANGES:
        answers[f"the broker's '{change}'"] = validate(node, "IncrementalAlterConfigs", OF_BROKER, str(node.id), entries_of(change))
    return answers


@scenario(Tier.PRODUCT, needs=[Need.MINIO], nodes="Abc", settings=SETTINGS, start=False)
def tiering_settings_are_refused_with_the_codes_and_texts_of_apache_kafka(cluster: Cluster) -> list[str]:
    cluster.settings |= {
        "remote.log.storage.system.enable": "true",
        "remote.log.storage.manager.class.name": "DirectoryStorage",
        "remote.log.storage.manager.class.path": compile_java(cluster, "DirectoryStorage"),
        "rsm.config.directory": str(cluster.folder),
        "remote.log.metadata.manager.listener.name": "PLAINTEXT",
        "log.cleaner.enable": "false",
    }
    cluster.start()
    theirs = answers_of(cluster.node(1))
    cluster.node(1).kill()
    with Cluster(cluster.binary, Plan.read("Rbc"), SETTINGS) as ringmain, Minio(ringmain.folder) as store:
        store.configure(ringmain)
        ringmain.start()
        ours = answers_of(ringmain.node(1))
    return differences({case: (answer, ours[case]) for case, answer in theirs.items()})


def first_offset_at(node: Node, at: int) -> int | str:
    """The base offset of the batch that a consumer gets at that offset, or the error."""
    found: list[wire.Fields] = []

    def is_answered() -> bool:
        found[:] = fetch(node, {TOPIC: [at]}, 1000)[TOPIC]
        return bool(found[0]["Records"]) or found[0]["ErrorCode"] == wire.Code.OFFSET_OUT_OF_RANGE

    wait_until(is_answered, f"node {node.id} answers a fetch of offset {at}")
    return int(struct.unpack_from(">q", found[0]["Records"])[0]) if found[0]["Records"] else "OFFSET_OUT_OF_RANGE"


@scenario(Tier.PRODUCT, needs=[Need.MINIO, Need.KAFKA], nodes="Rb,Rb,Rbc", settings=SETTINGS, start=False, proxies=True, seconds=900)
def apache_kafka_finds_every_offset_after_a_paused_leader_has_resumed_its_upload(cluster: Cluster) -> list[str]:
    """The first leader is paused in the last PUT of offsets 0 and 1. Its successor uploads 0 to 5 as one segment.

    The first leader then resumes without a controller, so it still takes itself for the leader."""
    old, new, keeper = cluster.nodes
    with Minio(cluster.folder) as store:
        proxy = FaultProxy(store)

        def pause_in_the_last_put(method: str, target: str) -> Fault:
            if method == "PUT" and target.endswith(".rsm-manifest") and not cluster.excluded:
                cluster.cut_off(old)
                old.pause()
                cluster.excluded = [old]
            return Fault.NONE

        proxy.choose = pause_in_the_last_put
        old.settings = store.settings(proxy.endpoint) | {"log.segment.bytes": "1048576"}
        new.settings = keeper.settings = store.settings()
        cluster.start()
        cluster.assign(CATALOG, [keeper.id], "--config", "retention.ms=-1")
        cluster.assign(TOPIC, [old.id, new.id])
        append_numbers(old, range(3), 400_000)
        alter(cluster, TIERED[1])
        wait_until(lambda: cluster.excluded, "the first leader is paused")
        cluster.wait_for_leader(TOPIC, other_than=old, seconds=PATIENCE_SECONDS)
        append_numbers(new, range(3, 6))
        alter(cluster, "local.retention.ms=1")
        wait_for_offset(new, TOPIC, EARLIEST_LOCAL, 6)
        old.resume()
        time.sleep(3)  # in which it must not finish its segment
        cluster.heal(old)
        cluster.wait_for_isr(TOPIC, 2, seconds=PATIENCE_SECONDS)
        problems = differences({
            "segments in the bucket": ([0, 0], segment_starts(store)),
            "offsets that Ringmain serves": (list(range(6)), [first_offset_at(new, at) for at in range(6)]),
        })  # fmt: skip

        apache = cluster.add(Plan("A", "b"))
        apache.settings = apache_settings(cluster, store)
        apache.format()
        apache.start()
        add_replica(cluster, TOPIC, [new.id, apache.id])
        add_replica(cluster, TOPIC, [apache.id])
        wait_for_offset(apache, TOPIC, LATEST, 6)
        wait_for_offset(apache, TOPIC, LATEST_TIERED, 5)
        return problems + differences({"offsets that Apache Kafka serves": (list(range(6)), [first_offset_at(apache, at) for at in range(6)])})
