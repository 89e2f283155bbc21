"""Consumer groups (KIP-848) on the wire: their responses equal Apache Kafka's, and they survive a change of coordinator."""

from __future__ import annotations

import random
import struct
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any

from tests.harness import frames
from tests.harness.groups import GROUPS, ask, canonical, classic_join, join, move_coordinators, wait_for_partitions
from tests.harness.nodes import Cluster, wait_for
from tests.harness.programs import previous_release
from tests.harness.scenario import Need, Tier, scenario
from tests.harness.wire import Fields, call

# Targets are computed at once and nobody times out, so that no response depends on the time.
UNTIMED = {
    "group.consumer.assignment.interval.ms": "0",
    "group.consumer.session.timeout.ms": "600000",
    "group.consumer.max.session.timeout.ms": "600000",
}
TOPICS = ("t0", "t1", "t2", "t3")


def split_coordinators(cluster: Cluster) -> None:
    """Groups whose ids have an even sum of characters are on the first broker, and the others on the second."""
    places = ",".join(str(node.id) for node in cluster.brokers)
    cluster.run("topic", "create", GROUPS, "--replica-assignment", places, "--config", "cleanup.policy=compact").check_returncode()


def create_topics(cluster: Cluster) -> dict[str, bytes]:
    """With ids in different buckets of a Java hash map, within which the order is not defined."""
    ids: dict[str, bytes] = {}
    buckets: set[int] = set()
    for number, topic in enumerate(TOPICS):
        while topic not in ids:
            cluster.create(topic, partitions=3 + 2 * number, replicas=1)
            topic_id = wait_for_partitions(cluster, topic, 3 + 2 * number)
            words = struct.unpack(">8H", topic_id)
            bucket = (words[0] ^ words[1] ^ words[2] ^ words[3] ^ words[4] ^ words[5] ^ words[6] ^ words[7]) % 16
            if bucket in buckets:
                cluster.run("topic", "delete", topic).check_returncode()
                wait_for_partitions(cluster, topic, 0)
            else:
                buckets.add(bucket)
                ids[topic] = topic_id

    def sees_all(group: str) -> bool:
        response = ask(cluster, group, "ConsumerGroupHeartbeat", join("a", SubscribedTopicNames=TOPICS))
        return {topic["TopicId"] for topic in response["Assignment"]["TopicPartitions"]} == set(ids.values())

    if not wait_for(lambda: sees_all("probe-a") and sees_all("probe-b"), 60):
        raise RuntimeError("the coordinators do not see the topics")
    return ids


def read_assignment(data: bytes) -> list[tuple[str, list[int]]]:
    found, pos = [], 6
    for _ in range(struct.unpack_from(">i", data, 2)[0] if data else 0):
        end = pos + 2 + struct.unpack_from(">h", data, pos)[0]
        count = struct.unpack_from(">i", data, end)[0]
        found.append((data[pos + 2 : end].decode(), sorted(struct.unpack_from(f">{count}i", data, end + 4))))
        pos = end + 4 + 4 * count
    return sorted(found)


@dataclass
class Member:
    id: str
    instance: str | None = None
    epoch: int = 0
    owned: Any = field(default_factory=list)


class Twins:
    """Two groups that get the same requests, one from each coordinator."""

    def __init__(self, cluster: Cluster, topics: dict[str, bytes], seed: int) -> None:
        self.cluster, self.topics, self.random = cluster, topics, random.Random(seed)
        self.groups = (f"twin-{seed}-a", f"twin-{seed}-b")
        self.members = [Member(name) for name in "abcd"] + [Member("e", "x"), Member("f", "x"), Member("g", "y")]
        self.classic = [Member("h"), Member("i")]
        self.is_homogeneous = seed % 2 == 0
        self.assignor = "range" if seed % 3 == 0 else None
        self.ask("ConsumerGroupHeartbeat", join("j", SubscribedTopicNames=self.subscription()))  # prevents a downgrade

    def subscription(self) -> list[str]:
        return list(TOPICS[1:]) if self.is_homogeneous else self.random.sample([*TOPICS, "absent"], self.random.randint(1, 4))

    def ask(self, api: str, body: Fields, version: int | None = None, view: Callable[[Fields], Any] = canonical) -> Fields:
        first, second = (ask(self.cluster, group, api, body, version) for group in self.groups)
        if view(first) != view(second):
            raise RuntimeError(f"{self.groups[0]}: {api} {body}:\n{view(first)}\n{view(second)}")
        return first

    def heartbeat(self, member: Member) -> None:
        chance = self.random.random()
        body: Fields = {"MemberId": member.id, "MemberEpoch": member.epoch, "InstanceId": member.instance}
        if member.epoch <= 0:
            body |= join(member.id, SubscribedTopicNames=self.subscription(), ServerAssignor=self.assignor)
        elif chance < 0.15:
            body["MemberEpoch"] = self.random.choice([-1, -2, -2, member.epoch - 1 or 9, member.epoch + 1])
        elif chance < 0.25:
            body["SubscribedTopicNames"] = self.subscription()
        if member.epoch > 0 and self.random.random() < 0.8:
            body["TopicPartitions"] = member.owned
        response = self.ask("ConsumerGroupHeartbeat", body)
        member.epoch = response["MemberEpoch"]
        member.owned = response["Assignment"]["TopicPartitions"] if response["Assignment"] else member.owned

    def classic_step(self, member: Member) -> None:
        identity = {"MemberId": member.id, "GenerationId": member.epoch}
        if self.random.random() < 0.1:
            self.ask("LeaveGroup", {"Members": [identity]})
        elif self.ask("Heartbeat", identity)["ErrorCode"] != 0:
            member.epoch = self.ask("JoinGroup", classic_join(member.id, self.subscription(), member.owned))["GenerationId"]
            sync = identity | {"GenerationId": member.epoch, "ProtocolType": "consumer", "ProtocolName": "range"}
            synced = self.ask("SyncGroup", sync, view=lambda r: (r["ErrorCode"], read_assignment(r["Assignment"])))
            member.owned = read_assignment(synced["Assignment"])

    def commit(self, member: Member) -> None:
        topic = self.random.choice(TOPICS)
        partitions = [{"PartitionIndex": self.random.randrange(3), "CommittedOffset": 7}]
        epoch = member.epoch - self.random.choice([0, 1, 1, 3, -1])
        body = {"MemberId": member.id, "GenerationIdOrMemberEpoch": epoch, "Topics": [{"Name": topic, "Partitions": partitions}]}
        self.ask("OffsetCommit", body, self.random.choice([8, 9, 9, 9]))

    def walk(self, steps: int) -> None:
        for _ in range(steps):
            chance = self.random.random()
            if chance < 0.7:
                self.heartbeat(self.random.choice(self.members))
            elif chance < 0.85:
                self.classic_step(self.random.choice(self.classic))
            else:
                self.commit(self.random.choice(self.members + self.classic))
            self.ask("ConsumerGroupDescribe", {})


def compare_regular_expressions(cluster: Cluster) -> list[str]:
    pieces = ["t", "t", "0", "1", "[0-2]", "[^1]", ".", "*", "+", "?", "|", "(", ")", "(?:", "(?i)T", r"\d", r"\w", "{2}", "{0,1}"]
    pieces += ["^", "$", r"\b", r"\Qt\E", "[[:digit:]]", r"\pL", r"\1", "(?=", "]", "{", r"\x74", "(?P<n>t)"]
    chance = random.Random(1)
    patterns = ["".join(chance.choices(pieces, k=chance.randint(1, 3))) + chance.choice(["", ".", ".*"]) for _ in range(150)]
    problems = []
    for number, pattern in enumerate(patterns):
        groups = (f"pattern-{number}-a", f"pattern-{number}-b")

        def assigned(group: str, pattern: str = pattern) -> Any:
            response = ask(cluster, group, "ConsumerGroupHeartbeat", join("a", SubscribedTopicRegex=pattern))
            return response["ErrorCode"], canonical(response["Assignment"])

        def is_equal(groups: tuple[str, str] = groups, assigned: Callable[[str], Any] = assigned) -> bool:
            return all(assigned(groups[0]) == assigned(groups[1]) for _ in range(3))

        if not wait_for(is_equal, 10):
            problems.append(f"{pattern}: {assigned(groups[0])} and {assigned(groups[1])}")
    return problems


def compare_migration(cluster: Cluster) -> list[str]:
    """Each coordinator loads a group that the other has upgraded, and then one that the other has downgraded."""
    groups, views = ("migrated-a", "migrated-b"), []
    members = {group: ask(cluster, group, "JoinGroup", classic_join("", ["t0"], []), 3)["MemberId"] for group in groups}
    everything = struct.pack(">hi", 1, 1) + frames.string("t0") + struct.pack(">5i", 3, 0, 1, 2, -1)
    for group, member in members.items():
        given = [{"MemberId": member, "Assignment": everything}]
        ask(cluster, group, "SyncGroup", {"MemberId": member, "GenerationId": 1, "Assignments": given}, 3)
        ask(cluster, group, "ConsumerGroupHeartbeat", join("a", SubscribedTopicNames=["t1"]))
    move_coordinators(cluster, cluster.brokers)
    for group, member in members.items():
        described = ask(cluster, group, "ConsumerGroupDescribe", {})
        views.append([canonical(described | {"Members": [m | {"MemberId": m["MemberId"] == member} for m in described["Members"]]})])
        ask(cluster, group, "ConsumerGroupHeartbeat", {"MemberId": "a", "MemberEpoch": -1})
    move_coordinators(cluster, cluster.brokers[::-1])
    for view, group in zip(views, groups, strict=True):
        described = ask(cluster, group, "DescribeGroups", {"Groups": [group]})
        view.append((described["GroupState"], [read_assignment(m["MemberAssignment"]) for m in described["Members"]]))
    return [] if views[0] == views[1] and views[0][1] == ("Stable", [[("t0", [0, 1, 2])]]) else [f"after a migration: {views}"]


@scenario(Tier.PRODUCT, nodes="Rbc,Ab", settings=UNTIMED | {"offsets.topic.num.partitions": "2"}, seconds=600)
def consumer_groups_respond_as_in_apache_kafka(cluster: Cluster) -> list[str]:
    split_coordinators(cluster)
    topics = create_topics(cluster)
    all_twins = [Twins(cluster, topics, seed) for seed in range(4)]
    for twins in all_twins:
        twins.walk(150)
    move_coordinators(cluster, cluster.brokers[::-1])
    for twins in all_twins:
        twins.walk(100)
    return compare_regular_expressions(cluster) + compare_migration(cluster)


@scenario(Tier.CI, needs=[Need.KAFKA], settings=UNTIMED)
def consumer_group_survives_its_coordinator(cluster: Cluster) -> list[str]:
    cluster.create("t0", partitions=4)
    cluster.assign(GROUPS, [node.id for node in cluster.brokers], "--config", "cleanup.policy=compact")
    wait_for_partitions(cluster, "t0", 4)
    node = cluster.brokers[0]
    for value, error in (("1000", 40), ("6000", 0)):
        resource = {"ResourceType": 32, "ResourceName": "g", "Configs": [{"Name": "consumer.heartbeat.interval.ms", "Value": value}]}
        if call((node.host, node.port), "IncrementalAlterConfigs", {"Resources": [resource]})["ErrorCode"] != error:
            return [f"a heartbeat interval of {value} ms does not get error {error}"]
    responses: dict[str, Fields] = {}

    def is_balanced() -> bool:
        for member in "ab":
            responses[member] = ask(cluster, "g", "ConsumerGroupHeartbeat", join(member, SubscribedTopicRegex="t.*"))
        counts = [sum(len(t["Partitions"]) for t in r["Assignment"]["TopicPartitions"]) for r in responses.values()]
        return counts == [2, 2] and responses["a"]["HeartbeatIntervalMs"] == 6000

    if not wait_for(is_balanced, 60):
        return [f"the partitions are not shared: {responses}"]
    before = canonical(ask(cluster, "g", "ConsumerGroupDescribe", {}))
    cluster.wait_for_isr(GROUPS, 3)
    cluster.wait_for_leader(GROUPS).kill()
    after = canonical(ask(cluster, "g", "ConsumerGroupDescribe", {}))
    heartbeat = ask(cluster, "g", "ConsumerGroupHeartbeat", {"MemberId": "a", "MemberEpoch": responses["a"]["MemberEpoch"]})
    is_unchanged = before == after and heartbeat["ErrorCode"] == 0 and heartbeat["Assignment"] is None
    return [] if is_unchanged else [f"the group has changed: {before}, then {after} and {heartbeat}"]


AUTHORIZER = {
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "allow.everyone.if.no.acl.found": "true",
    "group.consumer.max.size": "1",
}


@scenario(Tier.CI, needs=[Need.KAFKA], nodes="Rbc", settings=UNTIMED | AUTHORIZER)
def consumer_groups_obey_acls_and_limits(cluster: Cluster) -> list[str]:
    node = cluster.brokers[0]
    cluster.assign(GROUPS, [node.id])
    cluster.create("t0", replicas=1)
    cluster.create("t1", replicas=1)
    visible = wait_for_partitions(cluster, "t0", 1)

    def heartbeat(group: str, body: Fields) -> Fields:
        return ask(cluster, group, "ConsumerGroupHeartbeat", body)

    def assigned(group: str, body: Fields) -> list[bytes]:
        return [topic["TopicId"] for topic in heartbeat(group, body)["Assignment"]["TopicPartitions"]]

    if not wait_for(lambda: len(assigned("both", join("a", SubscribedTopicNames=["t0", "t1"]))) == 2, 30):
        return ["the member does not get both topics"]
    denial = {"ResourcePatternType": 3, "Principal": "User:ANONYMOUS", "Host": "*", "Operation": 2, "PermissionType": 2}
    resources = [{"ResourceType": 2, "ResourceName": "t1"}, {"ResourceType": 3, "ResourceName": "closed"}]
    call((node.host, node.port), "CreateAcls", {"Creations": [denial | resource for resource in resources]})
    checks: dict[str, Callable[[], bool]] = {
        "a denied group": lambda: heartbeat("closed", join("a", SubscribedTopicNames=["t0"]))["ErrorCode"] == 30,
        "a denied topic": lambda: heartbeat("g", join("a", SubscribedTopicNames=["t0", "t1"]))["ErrorCode"] == 29,
        "describing a denied topic": lambda: ask(cluster, "both", "ConsumerGroupDescribe", {})["ErrorCode"] == 29,
        "a pattern": lambda: assigned("g", join("a", SubscribedTopicRegex="t.")) == [visible],
        "a full group": lambda: heartbeat("g", join("b", SubscribedTopicNames=["t0"]))["ErrorCode"] == 81,
        "an unknown assignor": lambda: heartbeat("g", join("a", SubscribedTopicNames=[], ServerAssignor="x"))["ErrorCode"] == 112,
    }
    return [f"the response to {name} is wrong" for name, check in checks.items() if not wait_for(check, 30)]


@scenario(Tier.CI, needs=[Need.KAFKA, Need.PREVIOUS_RELEASE], nodes="Rbc", start=False, prepare=previous_release)
def earlier_cluster_can_turn_on_consumer_groups(cluster: Cluster) -> list[str]:
    node = cluster.brokers[0]
    node.binary = previous_release()
    cluster.start()
    cluster.assign(GROUPS, [node.id])
    node.stop()
    node.binary = ""
    node.start()

    def error() -> int:
        return int(ask(cluster, "g", "ConsumerGroupHeartbeat", join("a", SubscribedTopicNames=["t0"]))["ErrorCode"])

    if error() != 35:
        return ["consumer groups are on before the feature is raised"]
    update = {"Feature": "group.version", "MaxVersionLevel": 1, "UpgradeType": 1}
    response = call((node.host, node.port), "UpdateFeatures", {"FeatureUpdates": [update]})
    return [] if wait_for(lambda: error() == 0, 30) else [f"consumer groups stay off: {response}"]
