"""Logins, the rights that a mirror needs, and copied ACLs. No output shows a secret."""

from __future__ import annotations

import os
import time
from pathlib import Path

from tests.cluster.mirror.fixtures import (
    create, mirror_scenario, read, require_copied, require_match, require_same, require_verified, settings_of, start_mirror, wait_for_cause,
    wait_for_log, wait_for_problem, wait_for_refresh, write,
)
from tests.cluster.operations.quiet_log import ABOVE_INFO
from tests.cluster.security import sasl
from tests.harness.certificates import issue
from tests.harness.checks import difference, must, require_equal, wait_until
from tests.harness.identity_provider import AUDIENCE, CLIENT_ID, CLIENT_SECRET, ISSUER, IdentityProvider, SigningKey
from tests.harness.mirror import ONE_NODE, Mirror, prefixed, second_cluster
from tests.harness.nodes import Cluster
from tests.harness.ports import free_port
from tests.harness.scenario import Need, Tier
from tests.harness.secure import AUTHORIZER, PASSWORDS, Security, jaas, secure
from tests.harness.stalls import TimingProblem

WRONG_PASSWORD = "wrong-Secret-5"
SESSION_SECONDS = 4
WITH_ACLS = ONE_NODE | {"authorizer.class.name": AUTHORIZER, "super.users": "User:ANONYMOUS"}


def leaks(mirror: Mirror) -> list[str]:
    for command in ("check", "describe", "verify"):
        mirror.command(command)
    output = mirror.printed + mirror.log() + str(settings_of(mirror.destination, "orders"))
    output += "".join(Path(f"/proc/{process.pid}/cmdline").read_text() for process in mirror.processes)
    output += mirror.source.node(1).log() + mirror.destination.node(1).log()
    secrets = (*PASSWORDS.values(), WRONG_PASSWORD, CLIENT_SECRET, "PRIVATE KEY", "eyJhbGci")
    return [f"the output contains {secret}" for secret in secrets if secret in output]


def start_secured(source: Cluster, old: str, new: str) -> list[Security]:
    """The source and a destination, each with its own certificate authority."""
    sides = [secure(source, old, "SSL"), secure(second_cluster(source, start=False), new, "SSL")]
    for side in sides:
        side.cluster.start()
    create(source, "orders")
    return sides


def copy_across_sessions(mirror: Mirror) -> list[str]:
    """Each SASL session of the process expires twice."""
    began = time.time()
    mirror.report("check")
    mirror.start()
    mirror.wait_until_copied()
    for _ in range(2 * SESSION_SECONDS):
        write(mirror.source, "orders")
        time.sleep(1)
    wait_for_refresh(mirror)
    require_verified(mirror, "orders")
    problems = leaks(mirror) + [TimingProblem(line, began, time.time()) for line in mirror.log().splitlines() if ABOVE_INFO.search(line)]
    mirror.promote("orders")
    mirror.failover()
    mirror.stop()
    return problems


def copy_with_login(source: Cluster, mechanism: str, server: dict[str, str], client: dict[str, str]) -> list[str]:
    """Only the mirror uses the listener MIRROR of the two clusters, whose sessions are short."""
    authority = issue(source.folder / "ca", "/CN=Test CA")
    identity = issue(source.folder / "broker", "/CN=broker", authority, f"IP:{sasl.HOST}")
    client = client | {"security.protocol": "SASL_SSL", "sasl.mechanism": mechanism}
    client |= {"ssl.truststore.type": "PEM", "ssl.truststore.location": str(authority.certificate)}
    mirror = Mirror(source, second_cluster(source, start=False))
    for side, cluster in (("source", source), ("destination", mirror.destination)):
        node, address = cluster.node(1), f"{sasl.HOST}:{free_port()}"
        listeners = f"PLAINTEXT://{node.address},MIRROR://{address},CONTROLLER://{node.host}:{node.controller_port}"
        node.settings |= prefixed(f"listener.name.mirror.{mechanism.lower()}", server) | {
            "listeners": listeners,
            "advertised.listeners": listeners,
            "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,MIRROR:SASL_SSL,CONTROLLER:PLAINTEXT",
            "ssl.keystore.type": "PEM",
            "ssl.keystore.location": str(identity.store),
            "sasl.enabled.mechanisms": mechanism,
            "connections.max.reauth.ms": str(SESSION_SECONDS * 1000),
        }
        cluster.format_options += ["--add-scram", f"{mechanism}=[name=alice,password={PASSWORDS['alice']}]"] * ("SCRAM" in mechanism)
        cluster.start()
        mirror.configure(prefixed(side, client | {"bootstrap.servers": address}))
    create(source, "orders")
    return copy_across_sessions(mirror)


def copy_with_password(source: Cluster, mechanism: str) -> list[str]:
    server, client = jaas(mechanism, "node", is_server=True), jaas(mechanism, "alice")
    return copy_with_login(source, mechanism, {"sasl.jaas.config": server}, {"sasl.jaas.config": client})


@mirror_scenario(Tier.CI, start=False, timed=True)
def logs_in_with_plain(source: Cluster) -> list[str]:
    return copy_with_password(source, "PLAIN")


@mirror_scenario(Tier.CI, start=False, timed=True)
def logs_in_with_scram_sha_256(source: Cluster) -> list[str]:
    return copy_with_password(source, "SCRAM-SHA-256")


@mirror_scenario(Tier.PRODUCT, start=False, timed=True, nodes="Abc")
def logs_in_with_scram_sha_512(source: Cluster) -> list[str]:
    return copy_with_password(source, "SCRAM-SHA-512")


@mirror_scenario(Tier.PRODUCT, start=False, timed=True)
def logs_in_with_oauth(source: Cluster) -> list[str]:
    os.environ["no_proxy"] = sasl.HOST
    identity = issue(source.folder / "provider", "/CN=provider", names=f"IP:{sasl.HOST}")
    trust = {"ssl.truststore.type": "PEM", "ssl.truststore.location": identity.certificate}
    with IdentityProvider(identity, [SigningKey(source.folder, "key", "ES256")]) as provider:
        server = {"jwks.endpoint.url": f"{provider.url}/jwks", "expected.issuer": ISSUER, "expected.audience": AUDIENCE}
        server = prefixed("sasl.oauthbearer", server) | {"sasl.jaas.config": sasl.jaas("OAUTHBEARER", **trust)}
        module = sasl.jaas("OAUTHBEARER", clientId=CLIENT_ID, clientSecret=CLIENT_SECRET, **trust)
        client = {"sasl.oauthbearer.token.endpoint.url": f"{provider.url}/token", "sasl.jaas.config": module}
        return copy_with_login(source, "OAUTHBEARER", server, client)


@mirror_scenario(Tier.CI, start=False, timed=True, needs=[Need.KCAT, Need.KERBEROS])
def logs_in_with_kerberos(source: Cluster) -> list[str]:
    def login(name: str) -> dict[str, str]:
        keytab = source.folder / f"{name.split('/')[0]}.keytab"
        return {"sasl.jaas.config": sasl.jaas("GSSAPI", useKeyTab="true", keyTab=keytab, principal=f"{name}@TEST", serviceName="kafka")}

    with sasl.kerberos_realm(source.folder, f"kafka/{sasl.HOST}", "mirror"):
        return copy_with_login(source, "GSSAPI", login(f"kafka/{sasl.HOST}"), login("mirror"))


@mirror_scenario(Tier.CI, start=False)
def a_wrong_password_or_certificate_is_named(source: Cluster) -> list[str]:
    old, new = start_secured(source, "SASL_SSL/SCRAM-SHA-512", "SSL")
    for settings, pattern in (
        ({"source.ssl.truststore.location": str(new.authority)}, "source.*certificate"),
        ({"destination.ssl.keystore.location": str(old.key_file)}, "destination.*(certificate|TLS)"),
    ):
        require_match("the problem", Mirror(source, new.cluster, settings).report("describe", status=1)["problems"], pattern)
    mirror = start_mirror(source, new.cluster, prefixed("source", old.client("node", WRONG_PASSWORD)))
    wait_for_problem(mirror, "source.*Authentication failed")
    wait_for_log(mirror, "Authentication failed")
    require_match("the problem of check", mirror.report("check", status=1)["problems"], "Authentication failed")
    must(source, "user", "set", "node", "--password-file", "-", text=WRONG_PASSWORD)
    require_verified(mirror, "orders")
    require_equal("the users to create", sorted(mirror.report("check")["users"]), sorted(PASSWORDS))
    return leaks(mirror)


def acl(cluster: Cluster, action: str, rule: str, resource: str, operations: str = "Read") -> None:
    """`rule` is, for example, "allow alice"."""
    permission, user = rule.split()
    words = [word for operation in operations.split() for word in ("--operation", operation)]
    must(cluster, "acl", action, f"--{permission}-principal", f"User:{user}", *resource.split(), *words)


def acls_of(cluster: Cluster) -> set[str]:
    return {" ".join(row.values()) for row in cluster.query("acl", "list")}


@mirror_scenario(Tier.PRODUCT, start=False)
def a_missing_acl_delays_only_its_topic(source: Cluster) -> list[str]:
    old, new = start_secured(source, "SASL_PLAINTEXT/PLAIN", "SASL_PLAINTEXT/PLAIN")
    copy = new.cluster
    acl(source, "add", "allow alice", "--topic *", "Read DescribeConfigs")
    acl(copy, "add", "allow alice", "--topic *", "Create Read Write Delete Alter AlterConfigs")
    acl(copy, "add", "allow alice", "--group *")
    mirror = start_mirror(source, copy, prefixed("source", old.client("alice")) | prefixed("destination", new.client("alice")))
    mirror.wait_until_copied()
    for words in (("check",), ("describe",), ("promote", "--wait", "1")):
        require_match(f"{words[0]} without an ACL for groups", mirror.report(*words, status=1)["problems"], "hide groups")
    acl(source, "add", "allow alice", "--group *", "Describe")
    wait_until(lambda: mirror.command("check").returncode == 0, "the documented ACLs are enough")
    for cluster, operation in ((source, "Read"), (copy, "Write"), (copy, "AlterConfigs")):
        kept = require_copied(mirror, "orders")
        acl(cluster, "add", "deny alice", "--topic orders", operation)
        wait_for_cause(mirror, "orders", "waiting", "AUTHORIZATION|ACL")
        require_match(f"check without {operation}", mirror.report("check", status=1)["problems"], "orders")
        wait_for_refresh(mirror, with_offsets=False)  # A fetch that was authorized before has ended.
        write(source, "orders")
        wait_for_refresh(mirror, with_offsets=False)
        require_same("the copy", read(copy, "orders"), kept)
        if operation == "AlterConfigs":
            require_equal("a failover without it", new.run(new.client("alice"), "mirror", "failover", "site-a", "orders").returncode, 1)
        acl(cluster, "remove", "deny alice", "--topic orders", operation)
    require_verified(mirror, "orders")
    mirror.promote()
    return leaks(mirror)


@mirror_scenario(Tier.CI, settings=WITH_ACLS)
@mirror_scenario(Tier.PRODUCT, settings=WITH_ACLS, nodes="Abc")
def acls_follow_until_a_topic_is_writable(source: Cluster) -> list[str]:
    copy = second_cluster(source, settings=WITH_ACLS)
    create(source, "orders")
    acl(copy, "add", "allow operator", "--cluster", "Alter")
    wait_until(lambda: acls_of(copy), "the local ACL exists")
    local = acls_of(copy)
    acl(source, "add", "allow alice", "--topic ord --group bill --resource-pattern-type prefixed")
    acl(source, "add", "deny bob", "--topic orders --deny-host 127.0.0.9")
    acl(source, "add", "allow carol", "--transactional-id job", "Write")
    mirror = start_mirror(source, copy)
    wait_for_refresh(mirror)
    require_equal("the ACLs without mirror.acls", acls_of(copy), local)
    mirror.stop()
    acl(copy, "add", "allow former", "--topic orders")
    mirror.configure({"mirror.acls": "true", "mirror.acls.local.principals": "User:CN=a,O=b;User:operator"})
    mirror.start()
    wait_until(lambda: acls_of(copy) == acls_of(source) | local, "the ACLs are copied")
    acl(source, "remove", "allow carol", "--transactional-id job", "Write")
    wait_until(lambda: len(acls_of(copy)) == 4, "the removal is copied")
    require_equal("the ACLs", before := acls_of(copy), acls_of(source) | local)
    mirror.failover("orders")
    wait_for_refresh(mirror)
    acl(source, "add", "allow late", "--topic orders")
    acl(copy, "add", "allow new", "--topic orders")
    wait_for_refresh(mirror)
    return difference("the changes after a failover", acls_of(copy) ^ before, {"TOPIC LITERAL orders User:new * ALLOW READ"})
