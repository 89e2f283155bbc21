"""The examples of the pages on TLS, SASL, ACLs and quotas, as they are printed. Each admits its client and refuses strangers.

Only placeholders are replaced. The scenarios have their own loopback interface, so the ports are those of the pages.
secure_page.py follows docs/security.md."""

from __future__ import annotations

import json
import os
import subprocess
from pathlib import Path

from tests.cluster.security.sasl import jaas, kerberos_realm
from tests.harness.checks import PATIENCE, require, wait_until
from tests.harness.identity_provider import SigningKey
from tests.harness.manual import code_blocks, printed
from tests.harness.nodes import Cluster
from tests.harness.scenario import Need, Tier, scenario

SETTINGS = {"ringmain.shards": "1"}
REFUSED_LOGIN = "authentication failed"


def example(page: str, language: str, marker: str) -> str:
    return next(block for block in code_blocks(f"docs/{page}.md", language) if marker in block)


def plain_client() -> str:
    return example("sasl", "properties", "sasl.mechanism=PLAIN")


def client_with(login: str) -> str:
    return "".join(plain_client().splitlines(keepends=True)[:-2]) + login


class Reader:
    """Works in the folder of the only node, which has the certificates of the TLS page."""

    def __init__(self, cluster: Cluster, server: str, client: str) -> None:
        self.node, self.folder = cluster.node(1), cluster.node(1).folder
        (self.folder / "ringmain").symlink_to(Path(cluster.binary).resolve())
        (self.folder / "server.properties").write_text(server)
        (self.folder / "alice.properties").write_text(client)
        self.run(example("tls", "sh", "openssl req"))
        self.run("openssl verify -x509_strict -CAfile ca.pem localhost.pem")  # Python's default since 3.13

    def attempt(self, script: str) -> subprocess.CompletedProcess[str]:
        environment = os.environ | {"PATH": f"{self.folder}:{os.environ['PATH']}"}
        return subprocess.run(["bash", "-ec", script], cwd=self.folder, env=environment, input="", capture_output=True, text=True,
                              timeout=PATIENCE)

    def run(self, script: str) -> str:
        done = self.attempt(script)
        require(done.returncode == 0, f"`{script}` succeeds: {done.stderr[-600:]}")
        return done.stdout

    def start(self) -> None:
        self.node.use_options("server.properties")
        earlier = len(self.node.log())
        self.node.launch()
        wait_until(lambda: 'msg="ready"' in self.node.log()[earlier:] or not self.node.is_running(), "the broker is ready")
        require(self.node.is_running(), f"the broker starts: {self.node.log_tail()}")

    def admits(self, client: str) -> None:
        (self.folder / "other.properties").write_text(client)
        self.run("ringmain topic list --command-config other.properties")

    def refuses(self, client: str, logged: str) -> None:
        """The log shows that it was the broker that refused, and not the command."""
        count = self.node.log().count(logged)
        (self.folder / "other.properties").write_text(client)
        done = self.attempt("ringmain topic create intruder --command-config other.properties")
        require(done.returncode == 1, f"this client is refused: {client} {done.stderr}")
        wait_until(lambda: self.node.log().count(logged) > count, f"the broker logs '{logged}' for {client} {done.stderr}")

    def refuses_clients_without_login(self) -> None:
        self.refuses("security.protocol=PLAINTEXT\n", "a TLS handshake failed")
        self.refuses(client_with("").replace("SASL_SSL", "SSL"), REFUSED_LOGIN)


@scenario(Tier.CI, nodes="Rbc", needs=[Need.NAMESPACES, Need.KCAT], settings=SETTINGS, start=False)
def printed_tls_example_refuses_strangers(cluster: Cluster) -> list[str]:
    client = example("tls", "properties", "security.protocol=")
    reader = Reader(cluster, example("tls", "properties", "listeners="), client)
    reader.start()
    require('topic "orders"' in reader.run(example("tls", "sh", "kcat")), "kcat lists the topic")
    reader.run("mkdir other; cd other\n" + example("tls", "sh", "openssl req"))
    reader.refuses(client.replace("alice.pem", "other/alice.pem"), "certificate verify failed")
    reader.refuses(client.partition("ssl.keystore")[0], "peer did not return a certificate")
    reader.refuses("security.protocol=PLAINTEXT\n", "a TLS handshake failed")
    return []


@scenario(Tier.CI, nodes="Rbc", needs=[Need.NAMESPACES], settings=SETTINGS, start=False)
def printed_plain_example_refuses_strangers(cluster: Cluster) -> list[str]:
    reader = Reader(cluster, example("sasl", "properties", "mechanisms=PLAIN"), plain_client())
    reader.start()
    reader.run(example("sasl", "sh", "topic list"))
    reader.refuses(plain_client().replace("alice-secret", "guess"), REFUSED_LOGIN)
    reader.refuses(plain_client().replace('"alice"', '"mallory"'), REFUSED_LOGIN)
    reader.refuses_clients_without_login()
    return []


@scenario(Tier.CI, nodes="Rbc", needs=[Need.NAMESPACES], settings=SETTINGS | {"delegation.token.secret.key": "secret"}, start=False)
def printed_scram_example_refuses_strangers(cluster: Cluster) -> list[str]:
    client = client_with(example("sasl", "properties", "sasl.mechanism=SCRAM"))
    reader = Reader(cluster, example("sasl", "properties", "mechanisms=PLAIN"), client)
    reader.node.settings["log.dirs"] = ""  # the default, which the earlier example has used
    reader.start()
    reader.node.stop()
    reader.run(printed("docs/sasl.md", "`(rm .*?)`"))
    (reader.folder / "server.properties").write_text(example("sasl", "properties", "mechanisms=SCRAM"))
    reader.start()
    reader.run(example("sasl", "sh", "user delete"))
    reader.refuses(client.replace("alice-secret", "guess"), REFUSED_LOGIN)
    reader.refuses_clients_without_login()
    create, expire = (printed("docs/sasl.md", f"`(ringmain token {verb} .*?)`") for verb in ("create", "expire"))
    token = json.loads(reader.run(f"{create} --json --command-config alice.properties"))
    login = example("sasl", "properties", "tokenauth").replace('"ID"', f'"{token["id"]}"').replace('"HMAC"', f'"{token["hmac"]}"')
    job = client.partition("sasl.jaas.config")[0] + login
    reader.admits(job)
    reader.run(f"{expire.replace('ID', token['id'])} --command-config alice.properties")
    reader.refuses(job, REFUSED_LOGIN)
    return []


@scenario(Tier.CI, nodes="Rbc", needs=[Need.NAMESPACES], settings=SETTINGS, start=False)
def printed_oauth_example_refuses_strangers(cluster: Cluster) -> list[str]:
    key, keys, token = SigningKey(cluster.folder, "key", "ES256"), cluster.folder / "jwks", cluster.folder / "token"
    keys.write_text(json.dumps({"keys": [key.jwk]}))
    url, issuer = (printed("docs/sasl.md", rf"\.{name}=(.*)") for name in ("jwks.endpoint.url", "expected.issuer"))
    client = client_with(f"sasl.mechanism=OAUTHBEARER\nsasl.oauthbearer.token.endpoint.url={token.as_uri()}\n"
                         f"sasl.jaas.config={jaas('OAUTHBEARER')}\n")
    reader = Reader(cluster, example("sasl", "properties", "mechanisms=OAUTHBEARER").replace(url, keys.as_uri()), client)
    reader.start()
    token.write_text(key.token("alice", iss=issuer))
    reader.admits(client)
    for claims in ({"iss": "other"}, {"iss": issuer, "aud": "other"}):
        token.write_text(key.token("alice", **claims))
        reader.refuses(client, REFUSED_LOGIN)
    reader.refuses_clients_without_login()
    return []


@scenario(Tier.CI, nodes="Rbc", needs=[Need.NAMESPACES, Need.KERBEROS], settings=SETTINGS, start=False)
def printed_kerberos_example_refuses_strangers(cluster: Cluster) -> list[str]:
    server = example("sasl", "properties", "mechanisms=GSSAPI").replace("/etc/ringmain", str(cluster.folder)).replace("EXAMPLE.COM", "TEST")
    login = jaas("GSSAPI", useKeyTab="true", keyTab=cluster.folder / "alice.keytab", principal="alice@TEST", serviceName="kafka")
    client = client_with(f"sasl.mechanism=GSSAPI\nsasl.jaas.config={login}\n")
    with kerberos_realm(cluster.folder, "kafka/localhost", "alice"):
        reader = Reader(cluster, server, client)
        reader.start()
        reader.admits(client)
        reader.refuses_clients_without_login()
    return []


@scenario(Tier.CI, nodes="Rbc", needs=[Need.NAMESPACES], settings=SETTINGS, start=False)
def printed_acls_and_quotas_are_applied(cluster: Cluster) -> list[str]:
    server = example("sasl", "properties", "mechanisms=PLAIN").replace(";", ' user_admin="admin-secret" user_bob="bob-secret";')
    reader = Reader(cluster, server + example("acls", "properties", "super.users"), plain_client())
    for user in ("admin", "bob"):
        (reader.folder / f"{user}.properties").write_text(plain_client().replace("alice", user))
    reader.start()
    as_admin = "export RINGMAIN_COMMAND_CONFIG=admin.properties\n"
    reader.run(as_admin + "ringmain topic create orders\n" + example("acls", "sh", "acl add"))
    require("orders" in reader.run("ringmain topic list --command-config bob.properties"), "bob sees the topic")
    require("orders" not in reader.run("ringmain topic list --command-config alice.properties"), "alice is outside her address range")
    reader.refuses(plain_client(), "access was denied")
    require("alice" in reader.run(as_admin + example("quotas", "sh", "quota alter")), "alice gets a quota")
    require("alice" not in reader.run(as_admin + "ringmain quota describe"), "her quota is deleted")
    return []
