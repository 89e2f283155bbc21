"""Whatever a cluster holds, its export applies to an empty one, which then holds the same.

The state is made and compared with Kafka's requests, so that `export` and `apply` cannot hide each other's mistakes."""

from __future__ import annotations

import json
import os
import random
import re
from typing import Any

from tests.cluster.tools.apply import EVERYTHING, ODD_NAMES, changes
from tests.harness import wire
from tests.harness.checks import must, require, require_equal, wait_until
from tests.harness.nodes import Cluster
from tests.harness.scenario import Need, Tier, scenario
from tests.harness.secure import AUTHORIZER

SETTINGS = {"authorizer.class.name": AUTHORIZER, "super.users": "User:ANONYMOUS"}
NAMES = [*ODD_NAMES, "2024.10", "a, b", "<default>", "User:a", "a\0b", "\x7f", "a\x85 b", "\ufeff", "\uffff", "\t", "a\r\n", "- a", "{a}"]
NAMES += ["%41", "&a", "!a", "'", "y", "e5", "a:", "_schemas:a b", "\\ud83d\\ude00", "x" * 2000, "app", "CN=a, O=b"]
TOPICS = ["no", "2024.10", "007", "1e3", "null", "-", "...", "_a", "0x1F", "1_000", ".inf", "x" * 249, "a-changelog", "True", "e5", "y"]
HOSTS = ["*", "*", "10.0.0.1", "::1", "0:0:0:0:0:0:0:1", "::ffff:10.0.0.1", "fe80::1%eth0", "example.com", " *", "10.0.0.0/8", "a\0"]
VALUES = ["-2", "-1", "0", "1", "+4", "007", "9", "1048576", str(2**31 - 1), str(2**53 + 1), str(2**63 - 1), str(-(2**63)), " 14 "]
VALUES += ["0.1", "1e-7", "4.9e-324", "-0.0", "NaN", "0.30000000000000004", "true", "FALSE", "", "compact", "delete, compact", "zstd"]
VALUES += ["LogAppendTime", "os", "records", "io.confluent.kafka.serializers.subject.RecordNameStrategy"]
OWN_KEYS = ["ringmain.protected", "internal.segment.bytes", "confluent.value.schema.validation", "confluent.key.subject.name.strategy"]
LIMITS = [1, 0.1, 1 / 3, 5e-324, 1e-7, 1.0000001, 2**31 - 1, 2.0**53 + 2, 1e18, 2.0**63, 1.7976931348623157e308]
ENTITIES = [["user"], ["client-id"], ["user", "client-id"], ["ip"]]
RATES = ["producer_byte_rate", "consumer_byte_rate", "request_percentage", "controller_mutation_rate"]
# The export leaves out what a reassignment or a mirror sets.
TRANSIENT = re.compile(r".*throttled.replicas|ringmain.mirror.*")


def call(cluster: Cluster, api: str, **body: Any) -> wire.Fields:
    node = cluster.brokers[0]
    return wire.call((node.host, node.port), api, body)


def settings_of(cluster: Cluster, topics: list[str]) -> list[wire.Fields]:
    resources = [{"ResourceType": 2, "ResourceName": name, "ConfigurationKeys": None} for name in topics]
    return list(call(cluster, "DescribeConfigs", Resources=resources)["Results"])


def fill_topics(cluster: Cluster, chance: random.Random) -> None:
    """Each key is offered values until the broker takes one."""
    ids = [node.id for node in cluster.brokers]
    topics = []
    for name in TOPICS:
        factor = chance.randint(1, len(ids))
        assignments = [{"PartitionIndex": index, "BrokerIds": chance.sample(ids, factor)} for index in range(chance.randint(1, 3))]
        topics.append({"Name": name, "NumPartitions": -1, "ReplicationFactor": -1, "Assignments": assignments})
    call(cluster, "CreateTopics", Topics=topics, timeoutMs=30000)
    wait_until(lambda: not any(result["ErrorCode"] for result in settings_of(cluster, TOPICS)), "the topics exist")
    keys = [entry["Name"] for entry in settings_of(cluster, TOPICS[:1])[0]["Configs"]] + OWN_KEYS
    offers = [(key, value) for key in keys for value in VALUES] + [("ringmain.mirror", "site-a/source/" + "A" * 22)] * 10
    for _ in range(150):
        configs = [[{"Name": key, "Value": value}] for key, value in chance.sample(offers, len(TOPICS))]
        resources = [{"ResourceType": 2, "ResourceName": name, "Configs": config} for name, config in zip(TOPICS, configs, strict=True)]
        call(cluster, "IncrementalAlterConfigs", Resources=resources)


def fill_access(cluster: Cluster, chance: random.Random) -> None:
    """The broker refuses some of these."""
    creations: list[dict[str, Any]] = []
    entries = []
    for _ in range(300):
        resource = chance.randint(2, 7)
        creations.append(
            {
                "ResourceType": resource,
                "ResourceName": "kafka-cluster" if resource == 4 else chance.choice(NAMES),
                "ResourcePatternType": chance.randint(3, 4),
                "Principal": chance.choice(["User:", "User:", "Group:", ":"]) + chance.choice([*NAMES, ""]),
                "Host": chance.choice(HOSTS),
                "Operation": chance.randint(2, 15),
                "PermissionType": chance.randint(2, 3),
            }
        )
        variants: list[dict[str, Any]] = [{"Operation": chance.randint(2, 15)}, {"Host": chance.choice(HOSTS)}]
        creations.append(creations[-1] | chance.choice(variants))
    call(cluster, "CreateAcls", Creations=creations)
    for _ in range(150):
        types = chance.choice(ENTITIES)
        names = ["10.0.0.1", "::2", "0:0:0:0:0:0:0:2"] if types == ["ip"] else NAMES
        entity: list[dict[str, Any]] = [{"EntityType": kind, "EntityName": chance.choice(names)} for kind in types]
        keys = ["connection_creation_rate"] if types == ["ip"] else chance.sample(RATES, chance.randint(1, 2))
        limits = LIMITS
        if chance.random() < 0.2:  # a default may apply to this test's own connections
            chance.choice(entity)["EntityName"], limits = None, [2**31 - 1]
        entries.append({"Entity": entity, "Ops": [{"Key": key, "Value": chance.choice(limits)} for key in keys]})
    call(cluster, "AlterClientQuotas", Entries=entries)
    for mechanism in (1, 2):
        credential = {"Mechanism": mechanism, "Salt": b"salt", "SaltedPassword": b"x" * 32 * mechanism}
        upsertions = [credential | {"Name": name, "Iterations": chance.choice([4096, 4097, 8192])} for name in chance.sample(NAMES, 8)]
        call(cluster, "AlterUserScramCredentials", Upsertions=upsertions)
    last = {"Name": "last", "NumPartitions": 1, "ReplicationFactor": 1}
    call(cluster, "CreateTopics", Topics=[last], timeoutMs=30000)
    require(cluster.wait_on_every_broker(lambda: "last" in must(cluster, "topic", "list").split()), "all brokers have the changes")


def state_of(cluster: Cluster) -> set[tuple[object, ...]]:
    topics = [topic for topic in call(cluster, "Metadata", Topics=None)["Topics"] if not topic["IsInternal"]]
    state: set[tuple[object, ...]] = {("topic", t["Name"], *(len(p["ReplicaNodes"]) for p in t["Partitions"])) for t in topics}
    for result in settings_of(cluster, [topic["Name"] for topic in topics]):
        own = [entry for entry in result["Configs"] if entry["ConfigSource"] == 1 and not TRANSIENT.fullmatch(entry["Name"])]
        state |= {("config", result["ResourceName"], entry["Name"], entry["Value"]) for entry in own}
    everything = dict.fromkeys(["ResourceNameFilter", "PrincipalFilter", "HostFilter"])
    acls = call(cluster, "DescribeAcls", ResourceTypeFilter=1, PatternTypeFilter=1, Operation=1, PermissionType=1, **everything)
    for pattern in acls["Resources"]:
        state |= {("acl", pattern["ResourceType"], pattern["ResourceName"], pattern["PatternType"], *a.values()) for a in pattern["Acls"]}
    for entry in call(cluster, "DescribeClientQuotas")["Entries"]:
        entity = frozenset(tuple(part.values()) for part in entry["Entity"])
        state |= {("quota", entity, *value.values()) for value in entry["Values"]}
    for user in call(cluster, "DescribeUserScramCredentials", Users=None)["Results"]:
        state |= {("user", user["User"], *info.values()) for info in user["CredentialInfos"]}
    return state


def require_round_trip(cluster: Cluster, seed: int) -> None:
    source, target = (cluster.add_cluster([node.plan for node in cluster.nodes], SETTINGS) for _ in range(2))
    source.start()
    target.start()
    chance = random.Random(seed)
    fill_topics(source, chance)
    fill_access(source, chance)
    state, texts = state_of(source), [must(source, "export"), must(source, "export", "--json")]
    for kind, least in {"topic": len(TOPICS), "config": 100, "acl": 300, "quota": 20, "user": 16}.items():
        require(sum(item[0] == kind for item in state) >= least, f"seed {seed} makes at least {least} of the kind {kind}")
    os.environ["PASSWORD"] = "any-Secret"
    with_passwords = [
        texts[0].replace("\n    mechanisms:", "\n    passwordEnv: PASSWORD\n    mechanisms:"),
        texts[1].replace('"mechanisms":', '"passwordEnv": "PASSWORD", "mechanisms":'),
    ]
    changes(target, with_passwords[seed % 2])
    require_equal(f"the differences with seed {seed}", state_of(target) ^ state, set())
    require_equal(f"the second export with seed {seed}", must(target, "export"), texts[0])
    for text in (*texts, json.dumps(json.loads(texts[1]))):
        require_equal(f"the changes to the source with seed {seed}", changes(source, text, *EVERYTHING), [])
    for node in source.nodes + target.nodes:
        node.kill()


@scenario(Tier.CI, needs=[Need.KAFKA], nodes="Rbc", start=False)
@scenario(Tier.CI, needs=[Need.KAFKA], nodes="Rbc,Rb,Rb", start=False)
@scenario(Tier.PRODUCT, nodes="Abc", start=False)
def an_export_applies_to_an_empty_cluster(cluster: Cluster) -> list[str]:
    require_round_trip(cluster, len(cluster.nodes) - 1)
    return []


@scenario(Tier.PRODUCT, needs=[Need.KAFKA], nodes="Rbc", start=False, seconds=900)
def many_exports_apply_to_empty_clusters(cluster: Cluster) -> list[str]:
    for seed in range(1, 16):
        require_round_trip(cluster, seed)
    return []
