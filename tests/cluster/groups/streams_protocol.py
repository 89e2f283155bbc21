"""Streams groups (KIP-1071) on the wire: static members, task offsets, settings and topology descriptions, beside Apache Kafka."""

from __future__ import annotations

import random
from collections import Counter
from dataclasses import dataclass, field
from typing import Any

from tests.harness.checks import PATIENCE, difference, require, require_equal
from tests.harness.groups import GROUPS, LONG_MS, ROLES, SETTINGS, TOPOLOGY, ask, canonical, move_coordinators, wait_for_partitions
from tests.harness.nodes import Cluster, wait_for
from tests.harness.scenario import Need, Tier, scenario
from tests.harness.wire import Fields, call

HEARTBEAT, DESCRIBE, UPDATE = "StreamsGroupHeartbeat", "StreamsGroupDescribe", "StreamsGroupTopologyDescriptionUpdate"
PARTITIONS = 5
PROBES = ("probe-a", "probe-b")
GROUP_RESOURCE = 32
APPEND, SUBTRACT = 2, 3
NOT_STORED, AVAILABLE = 1, 3
UNKNOWN_MEMBER_ID, INVALID_REQUEST, FENCED_INSTANCE_ID, FENCED_MEMBER_EPOCH, UNRELEASED_INSTANCE_ID = 25, 42, 82, 110, 111
NODE = {"Name": "in", "NodeType": 1, "SourceTopics": ["orders"], "Successors": []}
DESCRIPTION = {"MemberId": "a", "TopologyDescription": {"Subtopologies": [{"SubtopologyId": "0", "Nodes": [NODE]}]}}
PLUGIN = {"group.streams.topology.description.plugin.class": "org.apache.kafka.server.streams.InMemoryTopologyDescriptionPlugin"}
TWO_COORDINATORS = SETTINGS | {"offsets.topic.num.partitions": "2"}


def join(member: str, **fields: Any) -> Fields:
    body = {"MemberId": member, "MemberEpoch": 0, "RebalanceTimeoutMs": LONG_MS, "Topology": TOPOLOGY, "ProcessId": member}
    return body | {role: [] for role in ROLES} | fields


def prepare(cluster: Cluster) -> None:
    """Of two groups whose ids differ by one in the last character, each of two brokers coordinates one."""
    places = ",".join(str(node.id) for node in cluster.brokers)
    cluster.run("topic", "create", GROUPS, "--replica-assignment", places, "--config", "cleanup.policy=compact").check_returncode()
    for topic in ("orders", "keyed", "totals"):
        cluster.create(topic, partitions=PARTITIONS, replicas=1)
        wait_for_partitions(cluster, topic, PARTITIONS)
    has_tasks = wait_for(lambda: all(ask(cluster, group, HEARTBEAT, join("a"))["ActiveTasks"] for group in PROBES), PATIENCE)
    require(has_tasks, "the coordinators see the topics")


def probe_errors(cluster: Cluster) -> list[list[int]]:
    """For each broker, which shows the groups that it coordinates."""
    addresses = [(node.host, node.port) for node in cluster.brokers]
    return [[call(address, DESCRIBE, {"GroupIds": [group]})["Groups"][0]["ErrorCode"] for group in PROBES] for address in addresses]


def settings_of(cluster: Cluster, group: str) -> list[dict[str, Any]]:
    """As each broker describes them."""
    body = {"Resources": [{"ResourceType": GROUP_RESOURCE, "ResourceName": group, "ConfigurationKeys": None}], "IncludeSynonyms": True}
    results = [call((node.host, node.port), "DescribeConfigs", body)["Results"][0]["Configs"] for node in cluster.brokers]
    return [{entry["Name"]: entry for entry in entries if entry["Name"].startswith("streams.")} for entries in results]


def configure(cluster: Cluster, group: str, settings: dict[str, str]) -> None:
    flags = [word for key, value in settings.items() for word in ("--set", f"{key}={value}")]
    cluster.run("config", "alter", "group", group, *flags).check_returncode()

    def is_known() -> bool:
        return all(seen.get(key, {}).get("ConfigSource") == 8 for seen in settings_of(cluster, group) for key in settings)

    require(wait_for(is_known, PATIENCE), "all brokers have the group's settings")


def comparable(response: Fields) -> Any:
    """Without texts, and without the endpoints and the topology, which differ as docs/kafka-differences.md says."""
    statuses = [status["StatusCode"] for status in response.get("Status") or []]
    return canonical(response | {"Status": statuses, "EndpointInformationEpoch": 0, "PartitionsByUserEndpoint": None, "Topology": None})


@dataclass
class Member:
    ids: str  # it joins with each of these letters in turn
    process: str
    instance: str | None = None
    epoch: int = 0
    owned: Fields = field(default_factory=dict)


class Twins:
    """Two groups that get the same requests, one from each coordinator."""

    def __init__(self, cluster: Cluster, seed: int, errors: Counter[int]) -> None:
        self.cluster, self.random, self.errors = cluster, random.Random(seed), errors
        self.groups = (f"twin-{seed}-a", f"twin-{seed}-b")
        self.members = [Member("a", "p"), Member("b", "p"), Member("c", "q"), Member("de", "q", "x")]
        self.members += [Member("hi", "r", "y"), Member("jk", "s", "z")]
        self.flaws: list[Fields] = [{"InstanceId": "w"}, {"InstanceId": " "}, {"TaskEndOffsets": [{"SubtopologyId": "1"}] * 2}]
        settings = {"streams.num.standby.replicas": str(seed % 3)}
        if seed % 2 == 1:
            settings |= {"streams.rack.aware.assignment.tags": "zone,row", "streams.assignor.name": "sticky"}
            settings |= {"streams.acceptable.recovery.lag": str(2**40), "streams.task.offset.interval.ms": "20000"}
            # With warm-up replicas, Kafka 4.4.0 takes a static member's tasks away when it refuses another with its instance id.
            settings |= {"streams.num.warmup.replicas": "0"}
            self.members.append(Member("fg", "q", "x"))
            self.flaws.append({"MemberId": "l"})
        for group in self.groups:
            configure(cluster, group, settings)
        self.ask(HEARTBEAT, join("a", ProcessId="p"), 1)  # Kafka forgets the offsets in the heartbeat that creates a group

    def ask(self, api: str, body: Fields, version: int) -> Fields:
        first, second = (ask(self.cluster, group, api, body, version) for group in self.groups)
        require_equal(f"{self.groups[0]}: {api} {body}", comparable(first), comparable(second))
        self.errors[first["ErrorCode"]] += 1
        return first

    def offsets(self) -> list[Fields]:
        partitions = self.random.sample(range(PARTITIONS + 1), self.random.randrange(PARTITIONS))
        return [{"SubtopologyId": self.random.choice("01112"), "Partition": p, "Offset": self.random.randrange(4)} for p in partitions]

    def request(self, member: Member) -> Fields:
        chance = self.random.random()
        if member.epoch <= 0:
            member.ids = member.ids[::-1]
            tags = [{"Key": key, "Value": "1"} for key in (["zone"] if chance < 0.15 else ["zone", "row"])]
            endpoint = self.random.choice([None, {"Host": "h", "Port": 1}, {"Host": "h", "Port": 2}])
            process = "t" if member.instance == "z" and chance > 0.7 else member.process
            return join(member.ids[0], ProcessId=process, ClientTags=tags, UserEndpoint=endpoint, RackId="r" if chance > 0.9 else None)
        body = {"MemberId": member.ids[0], "MemberEpoch": member.epoch} | (member.owned if self.random.random() < 0.8 else {})
        if chance < 0.15:
            return body | {"MemberEpoch": self.random.choice([-1, -2, -2, -2])}
        if chance < 0.22:
            return body | self.random.choice([*self.flaws, {"MemberEpoch": member.epoch + 1}])
        return body

    def step(self) -> None:
        member = self.random.choice(self.members)
        reports: Fields = {key: self.offsets() for key in ("TaskOffsets", "TaskEndOffsets") if self.random.random() < 0.4}
        response = self.ask(HEARTBEAT, {"InstanceId": member.instance} | reports | self.request(member), self.random.randrange(2))
        if response["ErrorCode"] == 0:
            member.epoch = response["MemberEpoch"]
            member.owned |= {role: response[role] for role in ROLES if response[role] is not None}
        topics = [{"Name": "orders", "Partitions": [{"PartitionIndex": self.random.randrange(PARTITIONS)}]}]
        epoch = max(1, member.epoch - self.random.randrange(4))
        self.ask("OffsetCommit", {"MemberId": member.ids[0], "GenerationIdOrMemberEpoch": epoch, "Topics": topics}, 9)
        self.ask(DESCRIBE, {"IncludeTopologyDescription": self.random.random() < 0.5}, self.random.randrange(2))


@scenario(Tier.PRODUCT, nodes="Rbc,Ab", settings=TWO_COORDINATORS, seconds=900)
def streams_groups_respond_as_in_apache_kafka(cluster: Cluster) -> list[str]:
    prepare(cluster)
    errors: Counter[int] = Counter()
    all_twins = [Twins(cluster, seed, errors) for seed in range(6)]
    for twins in all_twins * 120:
        twins.step()
    before = probe_errors(cluster)
    move_coordinators(cluster, cluster.brokers[::-1])
    require(wait_for(lambda: probe_errors(cluster) == before[::-1], PATIENCE), "the brokers have exchanged the groups")
    for twins in all_twins * 60:
        twins.step()
    expected = {UNKNOWN_MEMBER_ID, INVALID_REQUEST, FENCED_INSTANCE_ID, FENCED_MEMBER_EPOCH, UNRELEASED_INSTANCE_ID}
    problems = difference("errors that never occurred", expected - set(errors), set())
    updates = [call((node.host, node.port), UPDATE, {"GroupId": "probe-a"} | DESCRIPTION)["ErrorCode"] for node in cluster.brokers]
    for twins in all_twins[:2]:
        ours, theirs = settings_of(cluster, twins.groups[0])
        problems += [problem for key in ours | theirs for problem in difference(key, ours.get(key), theirs.get(key))]
    return problems + difference(UPDATE, updates[0], updates[1])


@scenario(Tier.PRODUCT, nodes="Rbc,Ab", settings=TWO_COORDINATORS | PLUGIN, seconds=600)
def apache_kafka_still_has_a_topology_description_after_a_move_to_ringmain_and_back(cluster: Cluster) -> list[str]:
    ringmain, kafka = cluster.brokers

    def status() -> int:
        return int(ask(cluster, "app", DESCRIBE, {"IncludeTopologyDescription": True})["TopologyDescriptionStatus"])

    prepare(cluster)
    move_coordinators(cluster, [kafka, kafka])
    require(wait_for(lambda: ask(cluster, "app", HEARTBEAT, join("a"))["TopologyDescriptionRequired"], PATIENCE), "Kafka asks for it")
    require_equal(UPDATE, call((kafka.host, kafka.port), UPDATE, {"GroupId": "app"} | DESCRIPTION)["ErrorCode"], 0)
    require_equal("the status", status(), AVAILABLE)
    move_coordinators(cluster, [ringmain, ringmain])
    require(wait_for(lambda: status() == NOT_STORED, PATIENCE), "Ringmain has no description")
    for body in (join("b"), {"MemberId": "a", "MemberEpoch": -1}):
        require_equal("a heartbeat that bumps the epoch", ask(cluster, "app", HEARTBEAT, body)["ErrorCode"], 0)
    move_coordinators(cluster, [kafka, kafka])
    return [] if wait_for(lambda: status() == AVAILABLE, PATIENCE) else ["Kafka has lost the description"]


@scenario(Tier.CI, needs=[Need.KAFKA], nodes="Rbc", settings=SETTINGS | {"offsets.topic.num.partitions": "1"})
def group_describe_shows_static_streams_members_and_task_offsets(cluster: Cluster) -> list[str]:
    def offsets(values: dict[int, int]) -> list[Fields]:
        return [{"SubtopologyId": "1", "Partition": partition, "Offset": offset} for partition, offset in values.items()]

    prepare(cluster)
    reports = {"TaskOffsets": offsets({2: 5, 0: 7, 3: 1}), "TaskEndOffsets": offsets({1: 4, 2: 9, 3: 2**63 - 1})}
    ask(cluster, "app", HEARTBEAT, join("a", InstanceId="pod-1", **reports))
    ask(cluster, "app", HEARTBEAT, {"MemberId": "a", "InstanceId": "pod-1", "MemberEpoch": -2})
    member = cluster.query("group", "describe", "app")[0]["members"][0]
    rows = [(row["task"], row["offset"], row["end_offset"]) for row in member["task_offsets"]]
    require_equal("the offsets", rows, [("1_0", 7, None), ("1_1", None, 4), ("1_2", 5, 9), ("1_3", 1, None)])
    require_equal("the member", (member["instance"], member["epoch"], member["warmup_tasks"]), ("pod-1", -2, []))
    text = cluster.run("group", "describe", "app").stdout
    lines = ("sticky", "instance: pod-1 (has left", "changelogs of task 1_2, offset 5, end offset 9")
    return [f"'{line}' is not in {text}" for line in lines if line not in text]


@scenario(Tier.CI, needs=[Need.KAFKA], nodes="Rbc", settings=SETTINGS)
def rack_aware_tags_of_a_streams_group_are_altered_as_a_list(cluster: Cluster) -> list[str]:
    node, key = cluster.brokers[0], "streams.rack.aware.assignment.tags"
    for operation, value in ((APPEND, "zone,row"), (APPEND, "room"), (SUBTRACT, "row")):
        configs = [{"Name": key, "ConfigOperation": operation, "Value": value}]
        body = {"Resources": [{"ResourceType": GROUP_RESOURCE, "ResourceName": "app", "Configs": configs}]}
        require_equal(f"the error for {value}", call((node.host, node.port), "IncrementalAlterConfigs", body)["ErrorCode"], 0)
    wait_for(lambda: settings_of(cluster, "app")[0][key]["Value"] == "zone,room", PATIENCE)
    return difference(key, settings_of(cluster, "app")[0][key]["Value"], "zone,room")
