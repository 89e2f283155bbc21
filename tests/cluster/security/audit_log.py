"""The audit log of a broker and of its controller (docs/acls.md), and address ranges in ACLs."""

from __future__ import annotations

import base64
import json
from typing import Any

from tests.harness.advice import follow
from tests.harness.checks import must
from tests.harness.monitoring import PATIENCE_S, SMALL, get, metrics, open_metrics_ports
from tests.harness.nodes import Cluster, Node, wait_for
from tests.harness.registry import avro_record, start_registries
from tests.harness.scenario import Need, Tier, scenario
from tests.harness.secure import AUTHORIZER, jaas, secure

LOOPBACK = "127.0.0.0/8"


def start_audited(cluster: Cluster) -> None:
    for node in cluster.nodes:
        node.settings["ringmain.audit.file"] = str(node.folder / "audit.log")
    cluster.start()


def lines(node: Node, name: str = "audit.log") -> list[dict[str, Any]]:
    path = node.folder / name
    return [json.loads(line) for line in path.read_text().split("\n")[:-1]] if path.exists() else []


def expect(node: Node, **fields: object) -> dict[str, Any]:
    def matching() -> list[dict[str, Any]]:
        return [line for line in lines(node) if all(line.get(key) == value for key, value in fields.items())]

    assert wait_for(lambda: bool(matching()), PATIENCE_S), f"node {node.id} has no line with {fields}"
    return matching()[0]


def wait_for_acls(cluster: Cluster, count: int) -> None:
    assert wait_for(lambda: len(json.loads(cluster.run("acl", "list", "--json").stdout)) == count, PATIENCE_S)


@scenario(Tier.CI, nodes="Rc,Rb", settings=SMALL, start=False)
def audit_log_names_the_client_on_the_broker_and_the_controller(cluster: Cluster) -> list[str]:
    security = secure(cluster, brokers="SASL_PLAINTEXT/PLAIN", controllers="SASL_PLAINTEXT/PLAIN")
    start_audited(cluster)
    controller, broker = cluster.nodes
    cluster.create("orders", replicas=1)
    allow = ("acl", "add", "--allow-principal", "User:alice", "--producer", "--topic", "orders", "--allow-host")
    assert "would match no client" in cluster.run(*allow, "127.0.0.0/33").stderr
    cluster.run(*allow, LOOPBACK).check_returncode()
    wait_for_acls(cluster, 3)
    security.run(security.client("alice"), "produce", "orders", text="x\n").check_returncode()
    assert security.run(security.client("alice"), "topic", "create", "salaries", "--replication-factor", "1").returncode == 1
    write = expect(broker, principal="User:alice", api="Produce", result="allowed", resource_name="orders", listener="BROKER")
    assert write["acl"]["host"] == LOOPBACK, write
    expect(broker, principal="User:alice", operation="CREATE", result="denied", resource_name="salaries")
    creation = {"principal": "User:admin", "operation": "CREATE", "resource_name": "orders", "rule": "SuperUser"}
    expect(controller, **creation, forwarded=True, address=expect(broker, **creation, forwarded=None)["address"])

    (broker.folder / "audit.log").rename(broker.folder / "moved.log")
    cluster.run("config", "alter", "broker", "", "--set", "ringmain.audit.exclude.principals=User:node").check_returncode()
    for node in cluster.nodes:
        expect(node, event="selection", exclude_principals="User:node")
    assert broker.stop(), broker.log_tail()
    entries = [line for line in lines(broker, "moved.log") + lines(broker) if line["event"] == "authorization"]
    expect(broker, event="stop", written=len(entries), lost=0)
    for shard in (0, 1):
        numbers = [line["sequence"] for line in entries if line["shard"] == shard]
        assert numbers == list(range(1, len(numbers) + 1)), numbers
    controller.kill()
    controller.launch()
    expect(controller, event="start", previous_shutdown="unclean")
    return security.leaks()


@scenario(Tier.CI, nodes="Rbc", settings=SMALL | {"authorizer.class.name": AUTHORIZER, "allow.everyone.if.no.acl.found": "true"}, start=False)
def audit_log_and_address_ranges_apply_to_the_console(cluster: Cluster) -> list[str]:
    open_metrics_ports(cluster)
    start_audited(cluster)
    node = cluster.node(1)
    cluster.create("orders", replicas=1)
    for verb, status, result in (("allow", 200, "allowed"), ("deny", 403, "denied")):
        rule = (f"--{verb}-principal", "User:*", f"--{verb}-host", LOOPBACK)
        cluster.run("acl", "add", *rule, "--operation", "Read", "--topic", "orders").check_returncode()
        wait_for_records(node, status)
        expect(node, api="HTTP", operation="READ", resource_name="orders", result=result)
    assert wait_for(lambda: metrics(node).get("ringmain_audit_entries_total", 0) > 0, PATIENCE_S)
    expect(node, api="HTTP", rule="Open", command="metrics")
    for view in ("cluster", "problems", "node"):
        assert get(node, f"/api/{view}")[0] == 200
        expect(node, api="HTTP", rule="Open", command=f"{view} overview")
    return []


@scenario(Tier.CI, nodes="Rbc", settings=SMALL | {"delegation.token.secret.key": "key", "ringmain.http.listener.name": "BROKER"}, start=False)
def audit_log_has_failed_logins_and_delegation_tokens(cluster: Cluster) -> list[str]:
    mechanism = "SCRAM-SHA-256"
    security = secure(cluster, brokers=f"SASL_PLAINTEXT/{mechanism}", controllers="PLAINTEXT")
    open_metrics_ports(cluster)
    start_audited(cluster)
    node = cluster.node(1)
    for user in ("alice", "typed-Password"):
        assert security.run(security.client(user, "wrong"), "topic", "list").returncode == 1
    assert get(node, "/metrics", {"Authorization": "Basic " + base64.b64encode(b"alice:wrong").decode()})[0] == 401
    for known, how in (("alice", mechanism), (None, mechanism), ("alice", "HTTP")):
        expect(node, event="authentication", result="denied", user=known, mechanism=how, listener="BROKER")

    token = json.loads(must(cluster, "token", "create", "--json"))
    expect(node, principal="User:admin", operation="CREATE_TOKENS", resource_name="User:admin", result="allowed")
    login = jaas(mechanism, token["id"], token["hmac"]).replace(";", ' tokenauth="true";')
    security.run(security.client("admin") | {"sasl.jaas.config": login}, "acl", "list").check_returncode()
    expect(node, principal="User:admin", api="DescribeAcls", delegation_token=True)
    for verb, operation in (("renew", "ALTER"), ("expire", "DELETE")):
        must(cluster, "token", verb, token["id"])
        expect(node, operation=operation, resource_type="DELEGATION_TOKEN", resource_name=token["id"], result="allowed")
    expect(node, api="DescribeDelegationToken", resource_name=token["id"], result="allowed")

    alice = security.client("alice")  # she has no ACL
    for verb in ["create"] * 32 + ["list"] * 32:
        security.run(alice, "token", verb).check_returncode()
    expect(node, event="omitted", kind="open_reads", user="alice")
    text = (node.folder / "audit.log").read_text()
    return [f"the audit log contains {secret}" for secret in (token["hmac"], "typed-Password") if secret in text]


@scenario(Tier.CI, nodes="Rbc", settings=SMALL, start=False)
def audit_log_names_each_subject_that_is_shown_or_needed(cluster: Cluster) -> list[str]:
    node = cluster.node(1)
    node.settings["ringmain.audit.file"] = str(node.folder / "audit.log")
    registry = start_registries(cluster)[0]
    for name in ("A", "B", "C"):
        registry.register(name, avro_record(name))
    references = [{"name": name, "subject": name, "version": 1} for name in ("A", "B")]
    registry.register("D", avro_record("D", a="A", b="B"), references=references)
    registry.get("/schemas?offset=2")
    registry.get("/subjects?limit=1")
    must(cluster, "schema", "list")
    assert node.stop(), node.log_tail()

    def subjects(api: str, operation: str) -> set[str]:
        names = (line["resource_name"] for line in lines(node) if (line.get("api"), line.get("operation")) == (api, operation))
        return {name.removeprefix("_schemas:") for name in names if name and name.startswith("_schemas:")}

    assert subjects("HTTP", "READ") == set("ABCD") and subjects("HTTP", "DESCRIBE") == {"A"}, lines(node)
    assert subjects("DescribeCluster", "READ") | subjects("DescribeCluster", "DESCRIBE") == set("ABCD"), lines(node)
    return []


def wait_for_records(node: Node, status: int) -> None:
    assert wait_for(lambda: get(node, "/api/records?name=orders&partition=0")[0] == status, PATIENCE_S)


@scenario(Tier.CI, nodes="Rbc", settings=SMALL)
def audit_log_refuses_a_selection_that_can_match_no_topic(cluster: Cluster) -> list[str]:
    select = ("config", "alter", "broker", "", "--set")
    for topics in ("salaries;orders", "salaries orders", "orders,*-eu", "^pay-.*"):
        done = cluster.run(*select, f"ringmain.audit.topics={topics}")
        assert done.returncode == 1 and "must be a topic name" in done.stderr, done
    cluster.run(*select, "ringmain.audit.topics=EU.orders_2, pay-*,*").check_returncode()
    return []


@scenario(Tier.CI, nodes="Rbc", settings=SMALL | {"authorizer.class.name": AUTHORIZER, "super.users": "User:ANONYMOUS"}, start=False)
def acl_add_adds_nothing_below_the_level_of_address_ranges(cluster: Cluster) -> list[str]:
    cluster.format_options = ["--release-version", "4.4-IV0"]
    cluster.start()
    rules = ("--allow-principal", "User:alice", "--deny-principal", "User:alice", "--deny-host", LOOPBACK)
    add = ("acl", "add", *rules, "--operation", "Read", "--topic", "orders")
    done = cluster.run(*add)
    assert done.returncode == 1 and done.stdout == "" and "features upgrade" in done.stderr, done
    wait_for_acls(cluster, 0)
    follow(cluster, done.stderr, "features upgrade")
    assert wait_for(lambda: cluster.run(*add).returncode == 0, PATIENCE_S)
    wait_for_acls(cluster, 2)
    return []


@scenario(Tier.CI, needs=[Need.KAFKA], nodes="Rbc", settings=SMALL, start=False)
def audit_log_records_a_denial_by_a_range_from_kafka_acls(cluster: Cluster) -> list[str]:
    security = secure(cluster, brokers="SASL_PLAINTEXT/PLAIN", controllers="SASL_PLAINTEXT/PLAIN")
    start_audited(cluster)
    rules = ("--allow-principal", "User:alice", "--deny-principal", "User:alice", "--deny-host", LOOPBACK)
    cluster.kafka("AclCommand", "--add", *rules, "--operation", "All", "--topic", "orders").check_returncode()
    wait_for_acls(cluster, 2)
    assert "AUTHORIZATION_FAILED" in security.run(security.client("alice"), "produce", "orders", text="x\n").stderr
    expect(cluster.node(1), principal="User:admin", api="CreateAcls", result="allowed")
    assert expect(cluster.node(1), principal="User:alice", result="denied", resource_name="orders")["acl"]["host"] == LOOPBACK
    return []
