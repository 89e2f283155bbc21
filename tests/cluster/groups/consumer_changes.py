"""Consumer groups (KIP-848) when something changes around them: the brokers' settings, their topics, a transaction, or their log."""

from __future__ import annotations

import time
from typing import Any

from tests.harness.checks import difference, wait_until
from tests.harness.consumers import FRANZ, PARTITIONS, TIMING, Group, prepare
from tests.harness.groups import (
    GROUPS,
    RETRIED,
    SETTINGS,
    TYPES,
    Member,
    ask,
    canonical,
    classic_join,
    coordinator_of,
    join,
    move_coordinators,
    wait_for_partitions,
)
from tests.harness.nodes import Cluster
from tests.harness.scenario import Need, Tier, scenario
from tests.harness.wire import Code, Fields, call

PATIENCE_S = 120
SINGLE = TIMING | {"offsets.topic.replication.factor": "1", "group.initial.rebalance.delay.ms": "0"}
CLIENTS = [Need.KAFKA, Need.GO]


def start_three_clients(group: Group) -> None:
    group.start_java("java", "consumer")
    group.start_librdkafka("librdkafka", "consumer", "t")
    group.start("franz-go", FRANZ, group.cluster.brokers[0].address, "g", "t")


@scenario(Tier.PRODUCT, needs=CLIENTS, nodes="Rbc", settings=SINGLE | {"group.coordinator.rebalance.protocols": "classic"}, prepare=prepare)
def franz_go_falls_back_to_the_classic_protocol(cluster: Cluster) -> list[str]:
    group = Group(cluster)
    cluster.create("t", partitions=PARTITIONS, replicas=1)
    group.start("franz-go", FRANZ, cluster.brokers[0].address, "g", "t")
    group.settle("classic")
    response = ask(cluster, "g", "ConsumerGroupHeartbeat", join("a", SubscribedTopicNames=["t"]))
    return difference("a heartbeat of the consumer protocol", response["ErrorCode"], Code.UNSUPPORTED_VERSION)


@scenario(Tier.PRODUCT, needs=CLIENTS, nodes="Rbc", settings=SINGLE | {"auto.create.topics.enable": "false"}, prepare=prepare, seconds=900)
def consumers_follow_a_topic_that_is_created_grown_and_replaced(cluster: Cluster) -> list[str]:
    group = Group(cluster)
    start_three_clients(group)

    def is_stable_without_partitions() -> bool:
        described = ask(cluster, "g", "ConsumerGroupDescribe", {})
        assigned = [member["Assignment"]["TopicPartitions"] for member in described["Members"]]
        has_members = len(assigned) >= 2  # franz-go joins only when its topic exists
        return described["GroupState"] == "Stable" and has_members and not any(assigned) and not group.owners()

    wait_until(is_stable_without_partitions, "the group waits for its topic")
    cluster.create("t", partitions=PARTITIONS // 2, replicas=1)
    wait_until(lambda: len(group.owners()) == PARTITIONS // 2, "the new topic is assigned")
    cluster.run("topic", "alter", "t", "--partitions", str(PARTITIONS)).check_returncode()
    group.settle("consumer")
    group.settle("consumer")
    wait_until(lambda: committed(cluster, "g") == [2] * PARTITIONS, "offsets are committed")
    cluster.run("topic", "delete", "t").check_returncode()
    wait_until(is_stable_without_partitions, "the partitions of the deleted topic are revoked")
    wait_until(lambda: not committed(cluster, "g"), "its offsets are deleted")
    group.stop("franz-go")  # it refuses to read a topic whose id has changed, with any broker
    cluster.create("t", partitions=PARTITIONS, replicas=1)
    group.start("franz-go-again", FRANZ, cluster.brokers[0].address, "g", "t")
    group.settle("consumer")  # these records have offset 0, below what was committed
    return check_kafkas_tool(cluster, group, wait_for_partitions(cluster, "t", PARTITIONS))


def committed(cluster: Cluster, group: str) -> list[int]:
    response = ask(cluster, group, "OffsetFetch", {"Topics": None}, 7)
    return [partition["CommittedOffset"] for topic in response["Topics"] for partition in topic["Partitions"]]


def check_kafkas_tool(cluster: Cluster, group: Group, topic_id: bytes) -> list[str]:
    def tool(*words: str) -> str:
        done = cluster.kafka("consumer.group.ConsumerGroupCommand", "--group", "g", *words, seconds=PATIENCE_S)
        return " ".join((done.stdout + done.stderr).split())

    described = ask(cluster, "g", "ConsumerGroupDescribe", {})
    ids = {topic["TopicId"] for member in described["Members"] for topic in member["Assignment"]["TopicPartitions"]}
    problems = difference("the ids of the assigned topics", ids, {topic_id})
    shown, epoch = tool("--describe", "--members", "--verbose"), described["GroupEpoch"]
    problems += difference(f"current and target assignments in {shown}", shown.count(f" {epoch} t:"), 2 * len(group.members))
    reset = ("--reset-offsets", "--topic", "t", "--to-earliest", "--execute")
    problems += difference("a reset with members is refused", "is inactive" in tool(*reset), True)
    problems += difference("a deletion with members is refused", "GroupNotEmptyException" in tool("--delete"), True)
    for name in list(group.members):
        group.stop(name)
    problems += difference("the state", "uniform Empty 0" in tool("--describe", "--state"), True)
    problems += difference("the offsets after the last member", committed(cluster, "g"), [1] * PARTITIONS)
    tool(*reset)
    return problems + difference("the offsets after a reset", committed(cluster, "g"), [0] * PARTITIONS)


def join_classic(cluster: Cluster, group: str) -> Fields:
    joined = ask(cluster, group, "JoinGroup", classic_join("", ["orders"], []), 3)
    identity = {"MemberId": joined["MemberId"], "GenerationId": joined["GenerationId"]}
    return joined if joined["ErrorCode"] != 0 else ask(cluster, group, "SyncGroup", identity | {"Assignments": []}, 3) | identity


NO_MIGRATION = SETTINGS | {"group.consumer.migration.policy": "disabled"}


@scenario(Tier.CI, needs=[Need.KAFKA], nodes="Rbc", settings=NO_MIGRATION)
@scenario(Tier.PRODUCT, nodes="Abc", settings=NO_MIGRATION)
def without_migration_a_group_with_members_keeps_its_protocol(cluster: Cluster) -> list[str]:
    def join_consumer(group: str) -> int:
        return int(ask(cluster, group, "ConsumerGroupHeartbeat", join("a", SubscribedTopicNames=["orders"]))["ErrorCode"])

    cluster.create("orders", replicas=1)
    coordinator_of(cluster, "old")
    classic = join_classic(cluster, "old")
    problems = difference("a consumer that joins a classic group", join_consumer("old"), Code.GROUP_ID_NOT_FOUND)
    problems += difference("the classic member's heartbeat", ask(cluster, "old", "Heartbeat", classic)["ErrorCode"], 0)
    problems += difference("the first consumer of a group", join_consumer("new"), 0)
    problems += difference("a classic member after it", join_classic(cluster, "new")["ErrorCode"], Code.INCONSISTENT_GROUP_PROTOCOL)
    ask(cluster, "old", "LeaveGroup", {"Members": [classic]})
    ask(cluster, "new", "ConsumerGroupHeartbeat", {"MemberId": "a", "MemberEpoch": -1})
    return problems + difference("joining the empty groups", [join_consumer("old"), join_classic(cluster, "new")["ErrorCode"]], [0, 0])


TRANSACTIONS = {f"transaction.state.log.{key}": "1" for key in ("num.partitions", "replication.factor", "min.isr")}


@scenario(Tier.CI, needs=[Need.KAFKA], nodes="Rbc", settings=SETTINGS | TRANSACTIONS)
@scenario(Tier.PRODUCT, nodes="Abc", settings=SETTINGS | TRANSACTIONS)
def a_fenced_consumer_cannot_commit_in_a_transaction(cluster: Cluster) -> list[str]:
    node = cluster.node(1)
    producer: Fields = {"TransactionalId": "x"}

    def send(api: str, body: Fields, version: int) -> int:
        for _ in range(PATIENCE_S * 10):
            response = call((node.host, node.port), api, producer | body, version)
            if response["ErrorCode"] not in (*RETRIED, Code.CONCURRENT_TRANSACTIONS):
                break
            time.sleep(0.1)
        producer.update({key: response[key] for key in ("ProducerId", "ProducerEpoch") if key in response})
        return int(response["ErrorCode"])

    def commit_as(member: str, epoch: int, offset: int, version: int = 5, group: str = "g") -> int:
        offsets = [{"Name": "orders", "TopicId": topic_id, "Partitions": [{"PartitionIndex": 0, "CommittedOffset": offset}]}]
        return send("TxnOffsetCommit", {"GroupId": group, "MemberId": member, "GenerationIdOrMemberEpoch": epoch, "Topics": offsets}, version)

    cluster.create("orders", replicas=1)
    member = Member(coordinator_of(cluster, "g"), "consumer", "g", "a")
    member.wait_for_holdings(1)
    call((node.host, node.port), "FindCoordinator", {"KeyType": 1, "CoordinatorKeys": ["x"]})
    topic_id = call((node.host, node.port), "Metadata", {"Topics": [{"Name": "orders"}]})["TopicId"]
    epoch = member.epoch
    errors = [send("InitProducerId", {"TransactionTimeoutMs": 600000}, 5), commit_as("a", epoch, 1), send("EndTxn", {"Committed": True}, 5)]
    errors += [commit_as("a", epoch, 2), commit_as("a", epoch + 1, 3)]
    exact = [commit_as("a", epoch + 1, 3, version=6), commit_as("a", epoch, 3, version=6, group="missing")]
    member.epoch = -1
    member.beat()
    errors += [commit_as("a", epoch, 4)]
    Member(node, "consumer", "g", "a").wait_for_holdings(1)
    errors += [commit_as("a", epoch, 5), send("EndTxn", {"Committed": False}, 5)]
    expected = [0, 0, 0, 0, Code.ILLEGAL_GENERATION, Code.UNKNOWN_MEMBER_ID, Code.ILLEGAL_GENERATION, 0]
    wait_until(lambda: committed(cluster, "g") == [1], "only the first transaction's offset is committed")
    return difference("the errors", errors + exact, [*expected, Code.STALE_MEMBER_EPOCH, Code.GROUP_ID_NOT_FOUND])


@scenario(Tier.CI, needs=[Need.KAFKA], nodes="Rbc", settings=SETTINGS)
def the_apis_of_disabled_group_types_are_listed_and_refused(cluster: Cluster) -> list[str]:
    node = cluster.node(1)
    updates = [{"Feature": f"{name}.version", "MaxVersionLevel": 0, "UpgradeType": 2} for name in ("group", "share", "streams")]
    problems = difference("the downgrade", call((node.host, node.port), "UpdateFeatures", {"FeatureUpdates": updates})["ErrorCode"], 0)
    wait_until(lambda: {Member(node, kind, "g", "a").beat()["ErrorCode"] for kind in TYPES} == {35}, "heartbeats are refused")
    listed = {api["ApiKey"] for api in call((node.host, node.port), "ApiVersions", {}, 2)["ApiKeys"]}
    return problems + difference("APIs that are not listed", {68, 69, *range(76, 80), *range(83, 93)} - listed, set())


def commit(cluster: Cluster, group: str, member: str = "", epoch: int = -1) -> None:
    offsets = [{"Name": "orders", "Partitions": [{"PartitionIndex": 0, "CommittedOffset": 7}]}]
    body = {"MemberId": member, "GenerationIdOrMemberEpoch": epoch, "Topics": offsets}
    wait_until(lambda: ask(cluster, group, "OffsetCommit", body, 9)["ErrorCode"] == 0, f"{group} commits")


def write_history(cluster: Cluster, prefix: str) -> list[tuple[str, str]]:
    """Leaves records that compaction removes, and offsets before all records of their group. Returns (type, id) of the groups."""
    groups = [(kind, f"{prefix}-{kind}") for kind in TYPES]
    for kind, name in groups:
        if kind != "share":
            commit(cluster, name)
        node = coordinator_of(cluster, name)
        gone, first, second = (Member(node, kind, name, member, member) for member in ("gone", "a", "b"))
        gone.wait_for_holdings(4 if kind == "streams" else 2)
        first.beat()
        gone.epoch = -1
        gone.beat()
        first.wait_for_holdings(4 if kind == "streams" else 2)
        for member in (second, first):  # the group stays in the middle of its rebalance
            member.beat()
    upgraded, downgraded, deleted = (f"{prefix}-{name}" for name in ("upgraded", "downgraded", "deleted"))
    for name in (upgraded, downgraded, deleted):
        commit(cluster, name)
        if name != deleted:
            join_classic(cluster, name)
        ask(cluster, name, "ConsumerGroupHeartbeat", join("a", SubscribedTopicNames=["orders"]))
    for name in (downgraded, deleted):
        ask(cluster, name, "ConsumerGroupHeartbeat", {"MemberId": "a", "MemberEpoch": -1})
    node = coordinator_of(cluster, deleted)
    call((node.host, node.port), "DeleteGroups", {"GroupsNames": [deleted]})
    return [*groups, ("consumer", upgraded), ("classic", downgraded), ("consumer", deleted)]


def describe(cluster: Cluster, kind: str, name: str) -> Any:
    """Without what is not stored: a classic group's rebalance, and the partition counts of a topology's internal topics."""
    if kind == "classic":
        members = ask(cluster, name, "DescribeGroups", {"Groups": [name]})["Members"]
        return [member["MemberId"] for member in members], committed(cluster, name)
    described = ask(cluster, name, f"{kind.title()}GroupDescribe", {})
    for subtopology in described["Topology"]["Subtopologies"] if kind == "streams" else []:
        for topic in subtopology["StateChangelogTopics"] + subtopology["RepartitionSourceTopics"]:
            del topic["Partitions"]
    return canonical(described), committed(cluster, name) if kind != "share" else []


def wait_for_compaction(cluster: Cluster) -> None:
    def has_tombstones() -> bool:
        commit(cluster, "filler")  # rolls the segment
        done = cluster.run("consume", GROUPS, "--exit", "--format", "%S\n")
        done.check_returncode()
        return "-1" in done.stdout.split()

    wait_until(lambda: not has_tombstones(), "compaction removes all tombstones")


@scenario(Tier.PRODUCT, nodes="Rbc,Ab", settings=SETTINGS | {"log.cleaner.backoff.ms": "200"}, seconds=900)
def groups_of_all_types_load_from_a_compacted_log(cluster: Cluster) -> list[str]:
    """Apache Kafka writes and compacts the log for Ringmain, and then Ringmain for Apache Kafka and for itself."""
    ours, theirs = cluster.brokers
    eager = ("cleanup.policy=compact", "delete.retention.ms=0", "segment.ms=500", "min.cleanable.dirty.ratio=0")
    cluster.assign(GROUPS, [theirs.id], *(word for setting in eager for word in ("--config", setting)))
    for topic in ("orders", "keyed", "totals"):
        cluster.create(topic, partitions=2, replicas=1)
        wait_for_partitions(cluster, topic, 2)
    groups, problems = [], []
    for prefix, loaders in (("kafka", [ours]), ("ringmain", [theirs, ours])):
        groups += write_history(cluster, prefix)
        before = {name: describe(cluster, kind, name) for kind, name in groups}
        wait_for_compaction(cluster)
        for node in loaders:
            move_coordinators(cluster, [node])
            for kind, name in groups:
                problems += difference(f"{name} on node {node.id}", describe(cluster, kind, name), before[name])
    return problems
