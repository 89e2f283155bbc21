"""ACLs, SCRAM users and delegation tokens in a cluster, managed with Ringmain's commands and with Kafka's tools (docs/acls.md)."""

from __future__ import annotations

import json
import re
import subprocess
from typing import Any

from tests.harness.monitoring import get, open_metrics_ports
from tests.harness.nodes import Cluster, wait_for
from tests.harness.registry import avro_record, start_registries
from tests.harness.scenario import Need, Tier, scenario
from tests.harness.secure import AUTHORIZER, MODULES, Security, secure

PATIENCE_SECONDS = 60
TOKENS = {"delegation.token.secret.key": "token-Secret-4"}
ALICE_READS = ("--allow-principal", "User:alice", "--consumer", "--topic", "orders", "--group", "billing")


def output(done: subprocess.CompletedProcess[str]) -> str:
    assert done.returncode == 0, f"{done.args}: {done.stdout} {done.stderr}"
    return done.stdout


def document(cluster: Cluster, *words: str, text: str | None = None) -> Any:
    return json.loads(output(cluster.run(*words, "--json", text=text)))


def wait_on_every_broker(cluster: Cluster, count: int, *words: str) -> None:
    """Until each broker lists this many items."""
    cluster.excluded = []
    assert cluster.wait_on_every_broker(lambda: len(document(cluster, *words)) == count), words


def token_login(security: Security, token: dict[str, Any]) -> dict[str, str]:
    login = f'{MODULES}scram.ScramLoginModule required username="{token["id"]}" password="{token["hmac"]}" tokenauth="true";'
    return security.client("alice") | {"sasl.jaas.config": login}


@scenario(Tier.CI, nodes="Rbc,Rbc,Rbc", settings=TOKENS, start=False)
def acls_apply_on_every_broker_and_survive_a_restart(cluster: Cluster) -> list[str]:
    security = secure(cluster, brokers="SASL_PLAINTEXT/SCRAM-SHA-256", controllers="SASL_PLAINTEXT/PLAIN")
    cluster.start()
    cluster.create("orders")
    cluster.create("salaries")
    bob = security.client("bob", document(cluster, "user", "set", "bob", "--generate-password")["password"])
    wait_on_every_broker(cluster, 5, "user", "list")
    assert json.loads(output(security.run(bob, "topic", "list", "--json"))) == []
    assert "TOPIC_AUTHORIZATION_FAILED" in security.run(bob, "produce", "orders", text="x\n").stderr
    assert "CLUSTER_AUTHORIZATION_FAILED" in security.run(bob, "acl", "add", *ALICE_READS).stderr
    assert "CLUSTER_AUTHORIZATION_FAILED" in security.run(bob, "user", "delete", "admin").stderr
    line = 'principal="User:bob" operation=ALTER resource=CLUSTER name="kafka-cluster" api=CreateAcls'
    assert wait_for(lambda: any(line in node.log() for node in cluster.nodes), PATIENCE_SECONDS)

    document(cluster, "acl", "add", "--allow-principal", "User:bob", "--producer", "--topic", "ord", "--resource-pattern-type", "prefixed")
    for node in cluster.nodes:
        node.kill()
    for node in cluster.nodes:
        node.launch()
    for node in cluster.nodes:
        node.wait_until_ready()
    wait_on_every_broker(cluster, 3, "acl", "list")
    output(security.run(bob, "produce", "orders", text="x\n"))
    assert "salaries" not in output(security.run(bob, "topic", "list"))
    for node in cluster.brokers:  # two of them forward the request
        cluster.excluded = [other for other in cluster.brokers if other is not node]
        output(security.run(bob, "topic", "create", f"orders-{node.id}", "--replication-factor", "1"))

    assert len(document(cluster, "acl", "remove", "--principal", "User:bob", "--dry-run")) == 3
    assert len(document(cluster, "acl", "remove", "--principal", "User:bob", "--operation", "write")) == 1
    wait_on_every_broker(cluster, 2, "acl", "list")
    assert "AUTHORIZATION_FAILED" in security.run(bob, "produce", "orders", text="x\n").stderr
    document(cluster, "user", "delete", "bob")
    wait_on_every_broker(cluster, 3, "user", "list")
    assert security.run(bob, "topic", "list").returncode == 1
    return security.leaks()


@scenario(Tier.CI, nodes="Rc,Rb", settings=TOKENS | {"delegation.token.expiry.check.interval.ms": "100"}, start=False)
def a_token_logs_in_as_its_owner_until_it_expires(cluster: Cluster) -> list[str]:
    security = secure(cluster, brokers="SASL_PLAINTEXT/SCRAM-SHA-512", controllers="SASL_PLAINTEXT/PLAIN")
    cluster.start()
    cluster.create("orders", replicas=1)
    document(cluster, "acl", "add", *ALICE_READS)
    alice = security.client("alice")
    assert "DELEGATION_TOKEN_AUTHORIZATION_FAILED" in security.run(alice, "token", "create", "--owner", "User:admin").stderr
    token = json.loads(output(security.run(alice, "token", "create", "--renewer", "User:admin", "--json")))
    wait_on_every_broker(cluster, 1, "token", "list")
    assert token["hmac"] not in output(cluster.run("token", "list")) and token["owner"] == "User:alice"
    job = token_login(security, token)
    assert "orders" in output(security.run(job, "topic", "list"))
    assert "DELEGATION_TOKEN_REQUEST_NOT_ALLOWED" in security.run(job, "token", "create").stderr
    assert document(cluster, "token", "renew", token["id"], "--period", "3600000")["expires"] < token["expires"]
    document(cluster, "token", "expire", token["id"], "--period", "1")
    wait_on_every_broker(cluster, 0, "token", "list")
    assert security.run(job, "topic", "list").returncode == 1
    secrets = [token["hmac"], *TOKENS.values()]
    return security.leaks() + [f"node {node.id} logs a secret" for node in cluster.nodes if any(each in node.log() for each in secrets)]


@scenario(Tier.CI, nodes="Rc,Rb", settings=TOKENS, start=False)
def a_super_user_expires_the_token_of_another_user(cluster: Cluster) -> list[str]:
    security = secure(cluster, brokers="SASL_PLAINTEXT/SCRAM-SHA-512", controllers="SASL_PLAINTEXT/PLAIN")
    cluster.start()
    token = json.loads(output(security.run(security.client("alice"), "token", "create", "--json")))
    wait_on_every_broker(cluster, 1, "token", "list")
    deleted = cluster.run("user", "delete", "alice")
    assert deleted.returncode == 0 and f"ringmain token expire {token['id']}" in deleted.stderr, deleted
    assert "OWNER_MISMATCH" in cluster.run("token", "expire", token["id"], "--period", "3600000").stderr
    document(cluster, "token", "expire", token["id"])
    wait_on_every_broker(cluster, 0, "token", "list")
    return [] if security.run(token_login(security, token), "topic", "list").returncode == 1 else ["the token still logs in"]


@scenario(Tier.CI, nodes="Rbc,Rbc", settings={"authorizer.class.name": AUTHORIZER, "allow.everyone.if.no.acl.found": "true"}, start=False)
def a_controller_that_has_not_caught_up_serves_only_super_users(cluster: Cluster) -> list[str]:
    """Its empty metadata would allow everything to everybody."""
    for node in cluster.nodes:
        node.format()
        node.launch()
    assert wait_for(lambda: any("rule=AclsNotLoaded" in node.log() for node in cluster.nodes), PATIENCE_SECONDS)
    assert not any("the ACLs are loaded" in node.log() for node in cluster.nodes)
    cluster.settings["super.users"] = "User:ANONYMOUS"
    for node in cluster.nodes:
        node.kill()
        node.launch()
    assert wait_for(lambda: all("the ACLs are loaded" in node.log() for node in cluster.nodes), PATIENCE_SECONDS)
    return []


@scenario(Tier.CI, nodes="Rc,Rb,Rb", settings={"authorizer.class.name": AUTHORIZER, "super.users": "User:ANONYMOUS"}, start=False)
def the_console_of_a_fenced_broker_reads_nothing_from_other_brokers(cluster: Cluster) -> list[str]:
    """It would not learn that its viewer's user or ACLs have been deleted."""
    open_metrics_ports(cluster)
    cluster.start()
    output(cluster.run("topic", "create", "orders", "--partitions", "1", "--replication-factor", "1"))

    def statuses() -> list[int]:
        return sorted(get(node, "/api/records?name=orders&partition=0")[0] for node in cluster.brokers)

    assert wait_for(lambda: statuses() == [200, 200], PATIENCE_SECONDS), statuses()
    cluster.node(1).pause()
    assert wait_for(lambda: all(get(node, "/ready")[0] == 503 for node in cluster.brokers), PATIENCE_SECONDS)
    assert statuses() == [200, 503], statuses()
    assert [get(cluster.node(2), f"/api/configs?name=orders&node={other}")[0] for other in (2, 3)] == [200, 503]
    cluster.node(1).resume()
    assert wait_for(lambda: statuses() == [200, 200], PATIENCE_SECONDS), statuses()
    return []


@scenario(Tier.CI, nodes="Rc,Rb,Rb", proxies=True, start=False)
def the_registry_of_a_cut_off_broker_gives_a_deleted_user_nothing_new(cluster: Cluster) -> list[str]:
    """But it keeps working while the whole cluster has no controller, because nobody can be deleted then."""
    security = secure(cluster, brokers="SASL_PLAINTEXT/SCRAM-SHA-256", controllers="PLAINTEXT")
    controller, leader, other = cluster.nodes
    controller.settings["advertised.listeners"] = f"CONTROLLER://{controller.host}:{controller.advertised_port}"
    open_metrics_ports(cluster)
    first, second = start_registries(cluster, security)
    alice = second.as_user("alice")
    cluster.assign("_schemas", [leader.id], "--config", "cleanup.policy=compact")
    document(cluster, "acl", "add", "--allow-principal", "User:alice", "--operation", "All", "--subject", "*")
    wait_on_every_broker(cluster, 1, "acl", "list")
    old = alice.register("old", avro_record("Old"))
    second.get(f"/schemas/ids/{old}")

    cluster.cut_off(other)
    cluster.excluded = [other]
    assert wait_for(lambda: get(other, "/ready")[0] == 503 and cluster.alive() == [leader.id], PATIENCE_SECONDS)
    document(cluster, "user", "delete", "alice")
    assert wait_for(lambda: "is fenced" in alice.attempt("GET", "/subjects").text, PATIENCE_SECONDS, 0.5), "alice is still served"
    new = first.register("new", avro_record("New"))
    assert alice.attempt("GET", f"/schemas/ids/{new}").status == 503
    assert alice.attempt("DELETE", "/subjects/old").status == 503
    second.get(f"/schemas/ids/{old}")
    cluster.heal(other)
    assert second.get("/subjects") == ["new", "old"]
    assert cluster.wait_on_every_broker(lambda: len(cluster.alive()) == 2)
    assert alice.call("GET", "/subjects").status == 401

    controller.pause()
    assert wait_for(lambda: get(other, "/ready")[0] == 503, PATIENCE_SECONDS)
    second.get(f"/schemas/ids/{second.register('later', avro_record('Later'))}")
    return [] if other.stop() else ["the broker does not stop"]


@scenario(Tier.PRODUCT, needs=[Need.KAFKA], nodes="Rc,Ab", settings=TOKENS, start=False)
@scenario(Tier.PRODUCT, needs=[Need.KAFKA], nodes="Ac,Rb", settings=TOKENS, start=False)
def kafkas_tools_manage_acls_users_and_tokens(cluster: Cluster) -> list[str]:
    """One kind of node writes the records and the other enforces them."""
    security = secure(cluster, brokers="SASL_PLAINTEXT/SCRAM-SHA-256", controllers="SASL_PLAINTEXT/PLAIN")
    cluster.start()
    cluster.create("orders", replicas=1)
    output(cluster.kafka("AclCommand", "--add", "--allow-principal", "User:carol", "--consumer", "--topic", "orders", "--group", "g"))
    entity = ("--entity-type", "users", "--entity-name", "carol")
    output(cluster.kafka("ConfigCommand", "--alter", *entity, "--add-config", "SCRAM-SHA-256=[password=pencil]"))
    wait_on_every_broker(cluster, 4, "user", "list")
    assert "SCRAM-SHA-256=iterations=4096" in output(cluster.kafka("ConfigCommand", "--describe", *entity))
    assert "orders" in output(security.run(security.client("carol", "pencil"), "topic", "list"))

    created = output(cluster.kafka("DelegationTokenCommand", "--create", "--max-life-time-period", "-1", "--owner-principal", "User:carol"))
    wait_on_every_broker(cluster, 1, "token", "list")
    token = document(cluster, "token", "list", "--show-hmac")[0]
    assert re.search(f"{re.escape(token['id'])} +{re.escape(token['hmac'])}", created), created
    assert "orders" in output(security.run(token_login(security, token), "topic", "list"))
    assert token["id"] in output(cluster.kafka("DelegationTokenCommand", "--describe", "--owner-principal", "User:carol"))
    output(security.run(security.client("carol", "pencil"), "token", "expire", token["id"]))
    wait_on_every_broker(cluster, 0, "token", "list")

    output(cluster.kafka("AclCommand", "--remove", "--force", "--topic", "orders", "--resource-pattern-type", "match"))
    wait_on_every_broker(cluster, 1, "acl", "list")
    assert "principal=User:carol, host=*, operation=READ" in output(cluster.kafka("AclCommand", "--list"))
    assert "orders" not in output(security.run(security.client("carol", "pencil"), "topic", "list"))
    return [f"node {node.id} has stopped" for node in cluster.nodes if not node.is_running()]
