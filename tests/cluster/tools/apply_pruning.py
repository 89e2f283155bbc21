"""What `ringmain apply --prune` spares (docs/apply.md)."""

from __future__ import annotations

import json
import os
import subprocess
from typing import Any

from tests.cluster.tools.apply import EVERYTHING, changes, exported, require_refused, require_stable
from tests.harness.certificates import issue
from tests.harness.checks import must, require, require_equal, wait_until
from tests.harness.nodes import Cluster
from tests.harness.scenario import Tier, scenario
from tests.harness.secure import AUTHORIZER, jaas, secure

AUTHORIZED = {"authorizer.class.name": AUTHORIZER, "super.users": "User:ANONYMOUS"}
KEPT_BY_NAME = {
    "internal": ["_own"],
    "streams": [
        *(f"app-x-{end}" for end in ("changelog", "repartition", "subscription-registration-topic", "subscription-response-topic")),
        *(f"app-KTABLE-FK-JOIN-SUBSCRIPTION-{kind}-0000000006-topic" for kind in ("REGISTRATION", "RESPONSE")),
    ],
    "connect": ["connect-offsets", "docker-connect-configs", "my_connect_statuses", "cdc.offsets", "cdc.config", "cdc.status"],
    "mirror_maker": ["heartbeats", "a.heartbeats", "a.checkpoints.internal", "b_checkpoints_internal", "mm2-offset-syncs.a.internal"],
    "mirrored": ["a.orders", "b_orders"],
}
CONNECT_RECORDS = {
    "kc1": 'session-key\t{"key":"AA==","algorithm":"HmacSHA256","creation-timestamp":1}',
    "kc2": '["files",{"filename":"a"}]\t{"position":1}',
    "kc3": 'status-task-files-0\t{"state":"RUNNING"}',
}


def acl(user: str, operation: str, **more: Any) -> dict[str, Any]:
    return {"principal": f"User:{user}", "operations": [operation], **more}


def subject(entry: dict[str, Any]) -> str:
    if entry["kind"] == "acl":
        return f"acl {entry['principal']} {entry['operation']} {entry['name']}"
    return f"quota {json.dumps(entry['entity'], sort_keys=True)}" if entry["kind"] == "quota" else f"{entry['kind']} {entry['name']}"


def outcome(done: subprocess.CompletedProcess[str]) -> tuple[list[str], dict[str, str]]:
    """What was changed, and the reasons for what was kept."""
    require(done.returncode == 0 and "not every broker" not in done.stderr, f"the file is applied: {done}")
    document = json.loads(done.stdout)
    return sorted(map(subject, document["changes"])), {subject(entry): entry["reason"] for entry in document["kept"]}


def prune(cluster: Cluster, file: dict[str, Any], *options: str) -> tuple[list[str], dict[str, str]]:
    return outcome(cluster.run("apply", "-", "--json", "--yes", *EVERYTHING, *options, text=json.dumps(file)))


def users(*names: str) -> list[dict[str, str]]:
    os.environ["PASSWORD"] = "any-Secret"
    return [{"name": name, "passwordEnv": "PASSWORD"} for name in names]


@scenario(Tier.CI, nodes="Rbc")
@scenario(Tier.PRODUCT, nodes="Abc")
def pruning_spares_the_topics_of_kafkas_tools(cluster: Cluster) -> list[str]:
    plain = ["connection-status", "order-status", "device-heartbeats", "c.orders", "shop.internal"]
    compacted = [{"name": name, "partitions": 2, "config": {"cleanup.policy": "compact"}} for name in (*CONNECT_RECORDS, "kc4", "jobs")]
    expected = {f"topic {name}": reason for reason, names in KEPT_BY_NAME.items() for name in names}
    listed = {"topics": [{"name": "orders"}]}
    changes(cluster, json.dumps({"topics": [{"name": name.split()[-1]} for name in (*expected, *plain, "orders")] + compacted}))
    records = CONNECT_RECORDS | {"jobs": 'task-1\t{"owner":"a"}'}
    for (name, record), codec in zip(records.items(), ("none", "gzip", "zstd", "lz4"), strict=True):
        must(cluster, "produce", name, "--key-separator", "\t", "--compression", codec, text=(record + "\n") * 20)
    expected |= {f"topic {name}": "connect" for name in (*CONNECT_RECORDS, "kc4")}
    require_equal("pruned and kept", prune(cluster, listed), (sorted(f"topic {name}" for name in (*plain, "jobs")), expected))
    must(cluster, "topic", "delete", *CONNECT_RECORDS, "--yes")
    wait_until(lambda: "kc3" not in must(cluster, "topic", "list"), "the topics are gone")
    done = cluster.run("apply", "-", "--prune", "topics", "--dry-run", text=json.dumps(listed))
    require("- topic kc4" in done.stdout and "Topic heartbeats is kept, because it belongs to MirrorMaker" in done.stderr, str(done))
    return []


def team_file(own: str, other: str) -> dict[str, Any]:
    """It also lists things of the other team, and things of nobody."""
    return {
        "managedPrefixes": {key: [f"{own}-"] for key in ("topics", "groups", "transactionalIds", "users", "clientIds")},
        "topics": [
            {"name": f"{own}-orders", "config": {"retention.ms": "9d"}},
            {"name": "common", "config": {"flush.ms" if own == "a" else "segment.ms": "1d"}},
        ],
        "users": users(f"{own}-app") + [users("prometheus")[0] | {"mechanisms": ["SCRAM-SHA-256" if own == "a" else "SCRAM-SHA-512"]}],
        "acls": [
            acl(f"{own}-app", "Read", topic=[f"{own}-orders", f"{other}-orders", "*"], group=f"{own}-readers"),
            acl(f"{other}-app", "Describe", topic=f"{own}-orders"),
            acl(f"{other}-app", "IdempotentWrite", cluster=True),
            acl(f"{other}-app", "Write", topic=other, patternType="prefixed"),
        ],
        "quotas": [
            {"user": f"{own}-app", "producerByteRate": 1000},
            {"user": f"{other}-app", "clientId": f"{own}-tool", "producerByteRate": 1000},
            {"userDefaults": True, "producerByteRate" if own == "a" else "consumerByteRate": 10**9},
        ],
    }


@scenario(Tier.CI, nodes="Rbc", settings=AUTHORIZED)
def two_teams_prune_only_their_own(cluster: Cluster) -> list[str]:
    first, second = team_file("a", "b"), team_file("b", "a")
    for file in (first, second):
        changes(cluster, json.dumps(file), *EVERYTHING)
    both = must(cluster, "export")
    stale = {
        "topics": [{"name": "a-old"}, {"name": "a-orders", "config": {"flush.ms": 5}}],
        "users": users("a-old"),
        "acls": [acl("a-old", "Describe", topic="a-old", group="a-old", transactionalId="a-", patternType="prefixed")],
        "quotas": [{"user": "a-app", "consumerByteRate": 5}, {"clientId": "a-old", "consumerByteRate": 5}],
    }
    changes(cluster, json.dumps(stale))
    require_equal("the other team's changes", prune(cluster, second)[0], [])
    require_equal("the changes without prefixes", prune(cluster, first | {"managedPrefixes": {}})[0], [])
    require_equal("those with one kind", prune(cluster, first | {"managedPrefixes": {"topics": "a-"}})[0], ["config a-orders", "topic a-old"])
    removed, kept = prune(cluster, first)
    require_equal("the others", (len(removed), must(cluster, "export")), (6, both))
    require_equal("a grant of the other team", kept["acl User:b-app READ a-orders"], "shared")
    first["managedPrefixes"]["principals"] = "User:"
    require_equal("with all principals", prune(cluster, first)[0], ["acl User:b-app READ a-orders"])
    return []


@scenario(Tier.CI, nodes="Rbc", settings=AUTHORIZED)
def denials_are_neither_lost_nor_lifted_unasked(cluster: Cluster) -> list[str]:
    folded = "acls:\n- topic: t\n  operations: Read\n  permission: deny\n  principal: >\n    User:eve\n"
    advice = require_refused(cluster, folded, 1, "<stdin>:2:3: The principal 'User:eve?' has a line feed").split("'")[-2]
    require_equal("with the advice", changes(cluster, f"{folded}  {advice}\n"), ["create acl t"])
    done = cluster.run("apply", "-", text=folded)
    require(done.returncode == 0 and ":2:3: Warning" in done.stderr, f"one that exists is only warned of: {done}")

    listed = [acl("*", "Read", topic="t")]
    others = [acl("eve", "Read", topic="t", permission="deny"), acl("eve", "All", cluster=True, permission="deny")]
    changes(cluster, json.dumps({"acls": [*listed, *others, acl("*", "Alter", cluster=True)]}))
    require_refused(cluster, json.dumps({"acls": listed}), 1, "lifts a denial, so it needs --yes", "--prune", "acls")
    kept = {"acl User:* ALTER kafka-cluster": "administrator", "acl User:eve ALL kafka-cluster": "denial"}
    require_equal("confirmed", prune(cluster, {"acls": listed}), (["acl User:eve\n READ t", "acl User:eve READ t"], kept))
    changes(cluster, json.dumps({"acls": [acl("eve", "Write", topic="t", permission="deny")]}))
    require_equal("one that restricts nothing", changes(cluster, json.dumps({"acls": listed}), "--prune", "acls"), ["delete acl t"])
    return []


@scenario(Tier.CI, nodes="Rbc", start=False)
@scenario(Tier.PRODUCT, nodes="Abc", start=False)
def pruning_spares_the_nodes_users(cluster: Cluster) -> list[str]:
    security = secure(cluster, brokers="SASL_PLAINTEXT/SCRAM-SHA-256", controllers="SSL")
    cluster.start()
    grants = [acl("broker", "ClusterAction", cluster=True), acl("broker", "Read", topic="_schemas"), acl("ops", "All", cluster=True)]
    grants += [acl("alice", "Alter", cluster=True), acl("*", "All", topic="*"), acl("*", "Read", group="*")]
    quotas = [{"user": name, "requestPercentage": 900} for name in ("node", "broker", "old")]
    changes(cluster, json.dumps({"users": users("broker", "ops", "old"), "acls": grants, "quotas": quotas}))
    file = {"topics": [{"name": "t"}], "users": users("app"), "acls": [acl("app", "Read", topic="t")]}

    # alice may not read the broker's settings, and she changes topics as everybody may.
    for _ in range(2):
        removed, kept = outcome(security.run(security.client("alice"), "apply", "-", "--json", "--yes", *EVERYTHING, text=json.dumps(file)))
        require_equal("why", [kept[name] for name in ("user node", "user alice", "acl User:* ALL *")], ["nodes_unknown", "caller", "caller"])
        require("acl User:* READ *" not in kept, "an ACL of everybody that she does not need is removed")
    require_equal("her second run", removed, [])

    file["quotas"] = [{"user": "app", "requestPercentage": 50}]
    removed, kept = prune(cluster, file, "--dry-run")
    require_equal("a broker with ACLs", [reason for name, reason in kept.items() if "broker" in name], ["node"] * 4)
    require_equal("All includes ClusterAction", kept["acl User:ops ALL kafka-cluster"], "node")
    require_equal("the nodes' user", kept["user node"], "super_user" if cluster.nodes[0].plan.kind == "R" else "nodes_unknown")
    prune(cluster, file, "--node-user", "User:node")
    require_equal("the users", [user["name"] for user in exported(cluster, "users")], ["admin", "app", "broker", "node"])
    require_equal("the quotas", [quota["user"] for quota in exported(cluster, "quotas")], ["app", "broker", "node"])
    require_equal("the ACLs", [entry["principal"] for entry in exported(cluster, "acls")], ["User:app", "User:broker", "User:broker"])
    return []


@scenario(Tier.CI, nodes="Rbc", start=False)
@scenario(Tier.PRODUCT, nodes="Abc", start=False)
def a_team_prunes_with_few_rights(cluster: Cluster) -> list[str]:
    """alice may read the other team's topic, but not her own. The nodes do not use SCRAM yet."""
    security = secure(cluster, brokers="SASL_PLAINTEXT/PLAIN", controllers="SSL")
    cluster.start()
    own = [acl("alice", operation, topic="a-", patternType="prefixed") for operation in ("Create", "Alter", "AlterConfigs")]
    own += [acl("alice", "Alter", cluster=True), acl("alice", "Read", topic="b-orders")]
    shared = [acl("*", "Delete", topic="a-", patternType="prefixed"), acl("*", "DescribeConfigs", cluster=True)]
    topics = [{"name": "a-old"}, {"name": "a-state", "config": {"cleanup.policy": "compact"}}, {"name": "b-orders"}]
    changes(cluster, json.dumps({"topics": topics, "users": users("a-node", "a-old"), "acls": own + shared}))
    file: dict[str, Any] = {"topics": [{"name": "a-orders"}], "users": users("a-app"), "acls": own}

    def prune_as_alice(*options: str) -> tuple[list[str], dict[str, str]]:
        return outcome(security.run(security.client("alice"), "apply", "-", "--json", "--yes", *options, text=json.dumps(file)))

    file["managedPrefixes"] = {"topics": "a-", "users": "a-"}
    require_equal("changed and kept", prune_as_alice("--prune=topics,users", "--node-user=a-node"),
                  (["topic a-old", "topic a-orders", "user a-app", "user a-old"], {"topic a-state": "unavailable", "user a-node": "node"}))
    del file["managedPrefixes"]
    must(cluster, "topic", "delete", "b-orders", "--yes")
    wait_until(lambda: "b-orders" not in must(cluster, "topic", "list"), "the topic is gone")
    require_equal("the grants to everybody that she needs stay", prune_as_alice("--prune=topics,acls")[0], [])
    return []


def require_caller_is_spared(cluster: Cluster, user: str, properties: dict[str, str], run: Any) -> None:
    own = [acl(user, "Alter", cluster=True), acl(user, "All", topic="*")]
    file = json.dumps({"topics": [{"name": "t"}], "acls": [acl("app", "Read", topic="t")]})
    for options in ((), ("--caller", "somebody"), ("--caller", f"User:{user}")):
        changes(cluster, json.dumps({"acls": [*own, acl("other", "Alter", cluster=True)]}))
        _, kept = outcome(run(properties, "apply", "-", "--json", "--prune", "acls", *options, text=file))
        require_equal(f"the ACLs of {user} with {options}", [reason for name, reason in kept.items() if user in name], ["caller"] * 2)
        require_equal("another administrator's stay", "acl User:other ALTER kafka-cluster" in kept, not options)
    require_stable(cluster, file)


@scenario(Tier.CI, nodes="Rbc", start=False)
@scenario(Tier.PRODUCT, nodes="Abc", start=False)
def pruning_spares_a_caller_with_a_mapped_certificate(cluster: Cluster) -> list[str]:
    security = secure(cluster, brokers="SSL", controllers="SSL")
    authority = issue(cluster.folder / "clients", "/CN=clients")
    pipeline = issue(cluster.folder / "pipeline", "/O=Shop, Inc./CN=Deploy Bot", authority, "DNS:bot")
    trusted = cluster.folder / "trusted.pem"
    trusted.write_text(security.authority.read_text() + authority.certificate.read_text())
    for node in cluster.nodes:
        node.settings.pop("ssl.truststore.certificates", None)
        node.settings |= {"ssl.truststore.location": str(trusted), "ssl.principal.mapping.rules": "RULE:^CN=(.*?),O=.*$/$1/L,DEFAULT"}
    cluster.start()
    require_caller_is_spared(cluster, "deploy bot", security.client("") | {"ssl.keystore.location": str(pipeline.store)}, security.run)
    return []


@scenario(Tier.CI, nodes="Rbc", start=False, settings={"delegation.token.secret.key": "secret"})
@scenario(Tier.PRODUCT, nodes="Abc", start=False, settings={"delegation.token.secret.key": "secret"})
def pruning_spares_the_owner_of_the_callers_token(cluster: Cluster) -> list[str]:
    security = secure(cluster, brokers="SASL_PLAINTEXT/SCRAM-SHA-256", controllers="SSL")
    cluster.start()
    token = json.loads(security.run(security.client("alice"), "token", "create", "--json").stdout)
    login = jaas("SCRAM-SHA-256", token["id"], token["hmac"]).replace(";", ' tokenauth="true";')
    require_caller_is_spared(cluster, "alice", security.client("alice") | {"sasl.jaas.config": login}, security.run)
    return []


@scenario(Tier.CI, nodes="Rbc", start=False)
def pruning_spares_a_caller_with_oauth(cluster: Cluster) -> list[str]:
    security = secure(cluster, brokers="SASL_PLAINTEXT/OAUTHBEARER", controllers="SSL")
    cluster.start()
    require_caller_is_spared(cluster, "alice", security.client("alice"), security.run)
    return []
