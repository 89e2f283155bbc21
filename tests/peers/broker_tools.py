"""Kafka's tools print of three nodes of Ringmain what they print of three of Apache's."""

from __future__ import annotations

import difflib
import json
import re

from stage import Stage, Tier, test, until
from topic import Topic, call

REASSIGN = "reassign.ReassignPartitionsCommand"
CONFIGS = "ConfigCommand"
COMMANDS = [
    "TopicCommand --create --topic made --replica-assignment 1:2:3,2:3:1 --config retention.ms=5000000",
    "TopicCommand --create --topic made",
    "TopicCommand --create --topic wide --replication-factor 4",
    "TopicCommand --alter --topic made --partitions 3 --replica-assignment 1:2:3,2:3:1,3:1:2",
    f"{CONFIGS} --alter --topic made --add-config min.insync.replicas=3",
    f"{CONFIGS} --alter --broker 2 --add-config message.max.bytes=2000000",
    f"{CONFIGS} --describe --broker 2",
    f"{CONFIGS} --alter --broker 2 --delete-config message.max.bytes",  # Only broker 2 would show it as a topic's setting.
    f"{CONFIGS} --describe --topic made",
    f"{REASSIGN} --execute --reassignment-json-file PLAN --throttle 1000000",
    f"{CONFIGS} --describe --topic t",
    f"{REASSIGN} --verify --reassignment-json-file PLAN",
    f"{REASSIGN} --list",
    "LeaderElectionCommand --election-type preferred --all-topic-partitions",
    "LeaderElectionCommand --election-type unclean --topic t --partition 0",
    "TopicCommand --describe",
    "LogDirsCommand --describe --topic-list t",
    "MetadataQuorumCommand describe --status",
    "FeatureCommand downgrade --feature transaction.version=1",
    "FeatureCommand upgrade --feature transaction.version=3",
    "ClusterTool cluster-id",
]
WITH_ONE_AWAY = [
    "TopicCommand --describe --under-min-isr-partitions",
    "ClusterTool list-endpoints --include-fenced-brokers",
    "ClusterTool unregister --id 3",
    "ClusterTool unregister --id 9",
    "TopicCommand --delete --topic made",
    "TopicCommand --list",
]
CHANCE = r"TopicId: \S+|ringmain-cluster-\w+|127\.[\d.]+[: ]+\d+|(?<=Epoch:|rmark:|erLag:|imeMs:) +\d+|(?m:^\s+at .*\n)"


def printed(stage: Stage, plans: str) -> list[str]:
    first, second, third = stage.cast(plans)
    stage.favour(first)
    stage.up()
    Topic(stage, first, second).write(first, 3)
    plan = stage.folder / "plan.json"
    plan.write_text(json.dumps({"version": 1, "partitions": [{"topic": "t", "partition": 0, "replicas": [3, 1]}]}))
    lines = []
    for command in COMMANDS + WITH_ONE_AWAY:
        if command == WITH_ONE_AWAY[0]:
            third.stop()
            until(lambda: all(len(call(node, "Metadata", Topics=[])["Brokers"]) == 2 for node in (first, second)))
        done = stage.kafka(*command.replace("PLAN", str(plan)).split())
        assert "Could not find or load main class" not in done.stderr, done.stderr
        lines += [f"$ {command}: {done.returncode}", *re.sub(" +", " ", re.sub(CHANCE, "", done.stdout + done.stderr)).splitlines()]
    return lines


@test(Tier.PRODUCT)
def tools_print_the_same(stage: Stage) -> None:
    with Stage(stage.binary, "A") as other:
        theirs = printed(other, "Abc,Abc,Abc")
    differences = list(difflib.unified_diff(theirs, printed(stage, "Rbc,Rbc,Rbc"), "Apache", "Ringmain", n=1))
    assert not differences, "\n".join(differences)
