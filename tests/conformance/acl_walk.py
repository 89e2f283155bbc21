"""Every API in every version: without rights, with exactly the rights that docs/protocol.md names, with each of them missing,
and as a super user. Both brokers must deny the same parts with the same fields, and list the same resources.

docs/protocol.md is generated from the table that the broker dispatches by. Requests are generated from Kafka's schemas. Each names
an existing topic and a missing one, and a user's ACLs cover the prefix "t", so the topic "other" must stay hidden."""

from __future__ import annotations

import itertools
import re
from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import Any

from tests.conformance.acl_pair import ADMIN, LITERAL, PREFIXED, USERS, Pair, SecuredNode, acl
from tests.harness import frames, wire
from tests.harness.nodes import TOP
from tests.harness.results import Results

Right = tuple[str, str]  # operation, resource type
DENIALS = {29, 30, 31, 53, 65}
NOT_ATTEMPTED = 55
NOT_COMPARED = {"ErrorMessage", "ProducerEpoch"}  # differences.md
TOPIC_NAMES = {"Name", "Topic", "TopicName", "ResourceName"}
LISTS_OF_NAMES = {
    **dict.fromkeys(("Groups", "GroupIds", "GroupsNames", "CoordinatorKeys"), "t-group"),
    **{"TransactionalIds": "t-txn", "SubscribedTopicNames": "t"},
}
# Values by field name. An unknown member, broker or cluster id makes a request harmless when it is allowed.
VALUES: wire.Fields = {
    **{"GroupId": "t-group", "Key": "t-group", "MemberId": "nobody", "ProtocolType": "consumer", "SessionTimeoutMs": 10000},
    **{"TransactionalId": "t-txn", "V3AndBelowTransactionalId": "t-txn", "TransactionTimeoutMs": 10000, "ProducerId": 987654},
    **{"BrokerId": 99, "ControllerId": 99, "VoterId": 99, "ClusterId": "other", "ValidateOnly": True, "validateOnly": True},
    **{"TimeoutMs": 60000, "timeoutMs": 60000, "Acks": 1, "Records": frames.batch(), "PartitionMaxBytes": 1, "Timestamp": -1},
    **{"NumPartitions": 1, "ReplicationFactor": 1, "Count": 2, "Assignments": [], "Configs": [], "ResourceType": 2},
    **{"ConfigurationKeys": None, "ForgottenTopicsData": [], "AllowAutoTopicCreation": False, "Replicas": None, "Path": "/none"},
    **{"IncludeAuthorizedOperations": True, "IncludeTopicAuthorizedOperations": True, "IncludeClusterAuthorizedOperations": True},
    **{"ClientSoftwareName": "test", "ClientSoftwareVersion": "1", "Cursor": None, "StatesFilter": [], "TypesFilter": []},
    **{"StateFilters": [], "ProducerIdFilters": [], "ResourceTypes": [], "Iterations": 1, "Renewers": [], "Owners": None},
    **{"ResourceTypeFilter": 2, "PatternTypeFilter": 3, "ResourcePatternType": 3, "Operation": 3, "PermissionType": 3},
    **{"ResourceNameFilter": "none", "ProtocolName": "range", "Components": [], "EntityType": "user", "FeatureUpdates": []},
}


@dataclass(frozen=True)
class Rule:
    versions: range
    choices: tuple[Right, ...]  # any one of them is enough
    when: str
    is_listing: bool


@dataclass
class Variant:
    """One form of an API's request. `when`: the conditions of docs/protocol.md that it meets."""

    when: tuple[str, ...] = ()
    values: wire.Fields = field(default_factory=dict)
    since: int = 0
    until: int = 99
    lists_all: bool = False  # it names no resources
    by_id: bool = False


def config_variants() -> list[Variant]:
    return [
        Variant(("for a topic's settings",)),
        Variant(("for a group's settings",), {"ResourceType": 32}),
        Variant(("for all other settings",), {"Resources": [{"ResourceType": 4, "ResourceName": "1", "ConfigurationKeys": None}]}),
    ]


VARIANTS = {
    "Produce": [
        Variant(values={"TransactionalId": None}),
        Variant(("for transactional batches",), {"Records": frames.batch(producer=(987654, 0, 0), attributes=0x10)}),
    ],
    "Fetch": [
        Variant(("for a consumer",), {"ClusterId": None}),
        Variant(("for a follower",), {"ClusterId": None, "ReplicaId": 7, "ReplicaState": {"ReplicaId": 7}}),
    ],
    "Fetch (controllers)": [Variant()],
    "ListOffsets": [Variant(values={"ReplicaId": -1})],
    "Metadata": [
        Variant(since=4),
        Variant(("to create it automatically",), {"AllowAutoTopicCreation": True}),
        Variant(values={"Topics": None}, since=1, lists_all=True),
        Variant(since=12, by_id=True),
    ],
    "OffsetFetch": [Variant(values={"MemberId": None}), Variant(values={"Topics": None, "MemberId": None}, since=2, lists_all=True)],
    "FindCoordinator": [
        Variant(("for key type GROUP",)),
        Variant(("for key type TRANSACTION",), {"KeyType": 1}, since=1),
        Variant(("for key type SHARE",), {"KeyType": 2}, since=6),
    ],
    "ListGroups": [Variant(lists_all=True)],
    "DeleteGroups": [Variant(values={"GroupsNames": ["t-missing"]})],
    "OffsetDelete": [Variant(values={"PartitionIndex": 5})],
    "DeleteTopics": [Variant(), Variant(since=6, by_id=True)],
    "InitProducerId": [
        Variant(("with a transactional id",), {"ProducerId": -1}),
        Variant(("without a transactional id",), {"ProducerId": -1, "TransactionalId": None}),
    ],
    "WriteTxnMarkers": [Variant(values={"PartitionIndexes": [5]})],
    "CreatePartitions": [Variant(values={"Assignments": None})],
    "CreateDelegationToken": [
        Variant(values={"OwnerPrincipalName": None}),
        Variant(("for another owner",), {"OwnerPrincipalType": "User", "OwnerPrincipalName": "t"}, since=3),
    ],
    "DescribeConfigs": config_variants(),
    "AlterConfigs": config_variants(),
    "IncrementalAlterConfigs": config_variants(),
    "ListTransactions": [Variant(lists_all=True)],
    "DescribeCluster (controllers)": [Variant(("as Kafka defines the request",), {"EndpointType": 2}, since=1)],
    "DescribeTopicPartitions": [Variant(), Variant(values={"Topics": []}, lists_all=True)],
    "ConsumerGroupHeartbeat": [Variant(values={"MemberEpoch": 5})],
    "ShareGroupHeartbeat": [Variant(values={"MemberEpoch": 5})],
    "StreamsGroupHeartbeat": [Variant(values={"MemberEpoch": 5, "Topology": {"Subtopologies": [{"SourceTopics": ["t"]}]}})],
}
NOT_WALKED = {"SaslHandshake", "SaslAuthenticate"}  # they come before there is a principal


def read_rules() -> dict[str, list[Rule]]:
    rules: dict[str, list[Rule]] = {}
    section = (TOP / "docs/protocol.md").read_text().split("## Operations and resources")[1].split("\n## ")[0]
    for api, low, high, needs, when, result in re.findall(r"(?m)^\| (.+?) \| (\d+)-(\d+) \| (.+?) \| (.*?) \| (.+?) \|$", section):
        choices = tuple(re.findall(r"(\w+) on (?:any )?(\w+)", needs))
        rules.setdefault(api, []).append(Rule(range(int(low), int(high) + 1), choices, when, "left out" in result))
    return rules


@dataclass
class Case:
    api: str
    listener: str
    version: int
    variant: Variant
    rights: frozenset[Right] | None  # None: a super user
    is_enough: bool


def rights_to_try(rules: list[Rule]) -> dict[frozenset[Right] | None, bool]:
    """Each set of rights, and whether it satisfies every rule."""
    exact = frozenset(rule.choices[0] for rule in rules)
    tries: dict[frozenset[Right] | None, bool] = {frozenset(): False} | {exact - {right}: False for right in exact}
    for other in {rule.choices[1] for rule in rules if len(rule.choices) > 1}:
        tries[frozenset(other if other in rule.choices else rule.choices[0] for rule in rules)] = True
    return tries | {exact: True, None: True}


def all_cases(pair: Pair) -> Iterator[Case]:
    rules = read_rules()
    at_brokers = pair.ringmain.versions("broker")
    for listener in ("broker", "controller"):
        theirs = pair.kafka.versions(listener)
        for api, ours in pair.ringmain.versions(listener).items():
            row = api if listener == "broker" else f"{api} (controllers)"
            if api in NOT_WALKED or (listener == "controller" and api in at_brokers and row not in rules):
                continue
            valid = wire.schemas()[api + "Request"]["validVersions"]
            for variant, version in itertools.product(VARIANTS.get(row, [Variant()]), ours):
                if version in theirs[api] and max(variant.since, int(valid.split("-")[0])) <= version <= variant.until:
                    applying = [rule for rule in rules.get(row, []) if version in rule.versions and rule.when in ("", *variant.when)]
                    for rights, is_enough in rights_to_try(applying).items():
                        yield Case(api, listener, version, variant, rights, is_enough)


class Generator:
    """Every list of topics gets the given ones, and every other list one element."""

    def __init__(self, case: Case, topics: dict[str, bytes]) -> None:
        self.codec = wire.Codec(case.api + "Request", case.version)
        self.values, self.topics, self.by_id = VALUES | case.variant.values, topics, case.variant.by_id

    def struct(self, members: list[wire.Fields], topic: str) -> wire.Fields:
        names = {member["name"] for member in members}
        values = {member["name"]: self.value(member, topic) for member in members}
        if "TopicId" in names and "Name" in names:
            values |= {"Name": None} if self.by_id else {"TopicId": bytes(16)}
        return {name: value for name, value in values.items() if value is not NotImplemented}

    def value(self, member: wire.Fields, topic: str) -> Any:
        name, kind = member["name"], member["type"]
        if name in self.values:
            return self.values[name]
        if kind == "[]string":
            return list(self.topics) if name == "TopicNames" else [LISTS_OF_NAMES[name]] if name in LISTS_OF_NAMES else []
        if kind == "[]int32":
            return [0]
        if kind.startswith("[]") and kind[2].isupper():
            members = self.codec.members(member, kind[2:])
            is_topic = any(inner["name"] in TOPIC_NAMES | {"TopicId"} for inner in members)
            return [self.struct(members, each) for each in (self.topics if is_topic else [topic])]
        if name == "TopicId":
            return self.topics[topic]
        return topic if name in TOPIC_NAMES else NotImplemented

    def request(self) -> wire.Fields:
        return self.struct(self.codec.members(self.codec.schema, ""), next(iter(self.topics)))


def outline(value: Any, names: dict[bytes, str], path: str = "") -> Iterator[str]:
    """A line for each denied part with its other fields, and for each resource that is shown, with the operations on it."""
    if isinstance(value, list):
        for element in value:
            yield from outline(element, names, path)
    if not isinstance(value, dict):
        return
    fields = {key: each for key, each in value.items() if not isinstance(each, list) and key not in NOT_COMPARED}
    if any(fields.get("TopicId", b"")):
        fields["TopicId"] = names.get(fields["TopicId"], "a new id")
    keys = (*sorted(TOPIC_NAMES), "TopicId", "GroupId", "TransactionalId", "Key", "User")
    path += "".join(f"/{fields[key]}" for key in keys if isinstance(fields.get(key), str))
    errors = {each for key, each in fields.items() if key.endswith("ErrorCode")}
    operations = [each for key, each in fields.items() if key.endswith("AuthorizedOperations")]
    if errors & DENIALS:
        yield f"denied {path} {fields}"
        return  # Kafka repeats the error in some nested lists
    if NOT_ATTEMPTED in errors:
        yield f"skipped {path}"
    elif "Closed" in fields:
        yield "closed"
    elif operations and not any(errors):
        yield f"operations {path} {operations}"
    elif path:
        yield f"shown {path}"
    for each in value.values():
        yield from outline(each, names, path)


def comparable(lines: set[str], case: Case) -> list[str]:
    """What an allowed request does is the subject of the other conformance tests."""
    if case.variant.lists_all:  # without what earlier cases have left behind
        return sorted(line for line in lines if not re.search("t-created|t-doomed|/__", line))
    kinds = ["denied", "skipped", "operations"]
    kinds += ["closed"] * (not case.is_enough) + ["shown"] * any(line.startswith("denied") for line in lines)
    return sorted(line for line in lines if line.split()[0] in kinds and not line.startswith("operations /t-created"))


class Walk:
    def __init__(self, pair: Pair) -> None:
        self.pair, self.cases = pair, list(all_cases(pair))
        needed = sorted({case.rights for case in self.cases if case.rights is not None}, key=sorted)
        self.users: dict[frozenset[Right] | None, str] = {None: ADMIN, **dict(zip(needed, USERS[: len(needed)], strict=True))}
        self.ids = {node: self.prepare(node) for node in pair.both}

    def prepare(self, node: SecuredNode) -> dict[str, bytes]:
        ids = {name: node.create_topic(name) for name in ("t", "other")}
        patterns = {"Cluster": ("kafka-cluster", LITERAL), "User": ("User:t", LITERAL)}
        grants = [(user, right) for rights, user in self.users.items() for right in rights or ()]
        node.add_acls([acl(user, operation, resource, *patterns.get(resource, ("t", PREFIXED))) for user, (operation, resource) in grants])
        for kind, name in itertools.product((0, 1), ("t-", "other-")):
            node.wait_until("FindCoordinator", 3, {"Key": name, "KeyType": kind}, lambda got: got["ErrorCode"] == 0)
        for prefix in ("t", "other"):
            commit = {"GroupId": f"{prefix}-group", "Topics": [{"Name": name, "Partitions": [{"CommittedOffset": 0}]} for name in ids]}
            node.wait_until("OffsetCommit", 8, commit, lambda got: wire.flat(got)["ErrorCode"] == 0)
            begin = {"TransactionalId": f"{prefix}-txn", "TransactionTimeoutMs": 10000}
            node.wait_until("InitProducerId", 2, begin, lambda got: got["ErrorCode"] == 0)
        return ids

    def ask(self, node: SecuredNode, case: Case, number: int) -> list[str]:
        creates = case.variant.values.get("AllowAutoTopicCreation")
        topics = {"t": self.ids[node]["t"], f"t-created-{number}" if creates else "t-missing": b"\7" * 16}
        if case.api == "DeleteTopics":
            topics = {f"t-doomed-{number}": node.create_topic(f"t-doomed-{number}"), "t-missing": b"\7" * 16}
        response = node.call(self.users[case.rights], case.api, case.version, Generator(case, topics).request(), case.listener)
        return comparable(set(outline(response, {each: f"id of {name}" for name, each in (self.ids[node] | topics).items()})), case)

    def run(self, results: Results) -> None:
        for number, case in enumerate(self.cases):
            theirs, ours = (self.ask(node, case, number) for node in self.pair.both)
            rights = "a super user" if case.rights is None else sorted(case.rights)
            what = f"{case.api} v{case.version} at a {case.listener} {case.variant.when} {list(case.variant.values)} with {rights}:"
            differences = [f"\n  Kafka:    {line}" for line in theirs if line not in ours]
            differences += [f"\n  Ringmain: {line}" for line in ours if line not in theirs]
            results.check(what, not differences, "".join(differences))
            if case.is_enough:
                results.check(f"{what} these rights are not enough", not any(line.startswith("denied") for line in ours), ours)
            elif not case.rights and not case.variant.lists_all and case.api != "DescribeLogDirs":  # an empty list in old versions
                results.check(f"{what} nothing is denied", any(line.startswith("denied") for line in ours), ours)
