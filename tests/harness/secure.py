"""TLS, SASL and an authorizer for a cluster that has not started yet, in settings that Ringmain and Apache Kafka both read.

    @scenario(Tier.CI, start=False)
    def example(cluster: Cluster) -> list[str]:
        secure(cluster, brokers="SASL_SSL/SCRAM-SHA-512", controllers="SSL")
        cluster.start()

Afterwards Cluster.run, Cluster.kafka and Load connect as the super user `admin`. Certificates come from `ringmain secure`."""

from __future__ import annotations

import re
import ssl
import subprocess
from dataclasses import dataclass
from pathlib import Path

from tests.harness.nodes import Cluster, Node

AUTHORIZER = "org.apache.kafka.metadata.authorizer.StandardAuthorizer"
MODULES = "org.apache.kafka.common.security."
PASSWORDS = {"admin": "admin-Secret-1", "node": "node-Secret-2", "alice": "alice-Secret-3"}


def read_properties(path: Path) -> dict[str, str]:
    """The values keep their escapes, so they can be written to another file."""
    lines = re.sub(r"\\\n *", "", path.read_text()).splitlines()
    return dict(line.split("=", 1) for line in lines if line and not line.startswith("#"))


def write_properties(path: Path, values: dict[str, str]) -> str:
    path.write_text("".join(f"{key}={value}\n" for key, value in values.items()))
    return str(path)


def jaas(mechanism: str, user: str, password: str | None = None, is_server: bool = False) -> str:
    login = f'username="{user}" password="{password or PASSWORDS[user]}"'
    if mechanism == "OAUTHBEARER":
        return f'{MODULES}oauthbearer.OAuthBearerLoginModule required unsecuredLoginStringClaim_sub="{user}";'
    if mechanism == "PLAIN":
        users = "".join(f' user_{name}="{secret}"' for name, secret in PASSWORDS.items()) if is_server else ""
        return f"{MODULES}plain.PlainLoginModule required {login}{users};"
    return f"{MODULES}scram.ScramLoginModule required {login};"


@dataclass(frozen=True)
class Listener:
    protocol: str
    mechanism: str

    @staticmethod
    def read(text: str) -> Listener:
        """From "SSL" or "SASL_SSL/PLAIN"."""
        protocol, _, mechanism = text.partition("/")
        return Listener(protocol, mechanism)

    @property
    def uses_tls(self) -> bool:
        return self.protocol.endswith("SSL")

    def settings(self, name: str, mechanism_key: str) -> dict[str, str]:
        prefix = f"listener.name.{name.lower()}."
        if not self.mechanism:
            return {prefix + "ssl.client.auth": "required"} if self.uses_tls else {}
        values = {
            mechanism_key: self.mechanism,
            prefix + "sasl.enabled.mechanisms": self.mechanism,
            f"{prefix}{self.mechanism.lower()}.sasl.jaas.config": jaas(self.mechanism, "node", is_server=True),
        }
        if self.mechanism == "OAUTHBEARER":
            handler = MODULES + "oauthbearer.internals.unsecured.OAuthBearerUnsecuredValidatorCallbackHandler"
            values[prefix + "oauthbearer.sasl.server.callback.handler.class"] = handler
        return values


class Security:
    def __init__(self, cluster: Cluster, brokers: Listener) -> None:
        self.cluster, self.brokers, self.folder = cluster, brokers, cluster.folder / "security"
        hosts = ",".join(node.host for node in cluster.nodes)
        subprocess.run([cluster.binary, "secure", hosts, "--directory", self.folder], check=True, stdout=subprocess.DEVNULL)
        self.authority = self.folder / "ca.pem"
        self.key_file = self.folder / "client.pem"  # the first node's key and certificate, for clients that need one
        stores = self.stores(cluster.node(1))
        self.key_file.write_text((stores["ssl.keystore.key"] + stores["ssl.keystore.certificate.chain"]).replace("\\n", "\n"))

    def stores(self, node: Node) -> dict[str, str]:
        values = read_properties(self.folder / f"node-{node.host}.properties")
        return {key: value for key, value in values.items() if key.startswith("ssl.")}

    def context(self, with_certificate: bool = True) -> ssl.SSLContext:
        context = ssl.create_default_context(cafile=self.authority)
        if with_certificate:
            context.load_cert_chain(self.key_file)
        return context

    def client(self, user: str, password: str | None = None) -> dict[str, str]:
        """Client properties. On an SSL listener the principal is that of the nodes, whatever the user."""
        values = {"security.protocol": self.brokers.protocol}
        if self.brokers.uses_tls:
            values |= {"ssl.truststore.type": "PEM", "ssl.truststore.location": str(self.authority)}
        if self.brokers.protocol == "SSL":
            values |= {"ssl.keystore.type": "PEM", "ssl.keystore.location": str(self.key_file)}
        if self.brokers.mechanism:
            values |= {"sasl.mechanism": self.brokers.mechanism, "sasl.jaas.config": jaas(self.brokers.mechanism, user, password)}
        return values

    def librdkafka(self, user: str) -> dict[str, str]:
        values = {"security.protocol": self.brokers.protocol}
        if self.brokers.uses_tls:
            values["ssl.ca.location"] = str(self.authority)
        if self.brokers.protocol == "SSL":
            values |= {"ssl.key.location": str(self.key_file), "ssl.certificate.location": str(self.key_file)}
        if self.brokers.mechanism == "OAUTHBEARER":
            values |= {"enable.sasl.oauthbearer.unsecure.jwt": "true", "sasl.oauthbearer.config": f"principal={user}"}
        elif self.brokers.mechanism:
            values |= {"sasl.username": user, "sasl.password": PASSWORDS[user]}
        return values | ({"sasl.mechanism": self.brokers.mechanism} if self.brokers.mechanism else {})

    def use_as_admin(self) -> None:
        """The cluster is formatted with the SCRAM users that it needs, and its commands and loads log in as admin."""
        cluster, mechanism = self.cluster, self.brokers.mechanism
        for user, password in PASSWORDS.items() if mechanism.startswith("SCRAM") else ():
            cluster.format_options += ["--add-scram", f"{mechanism}=[name={user},password={password}]"]
        cluster.client_options = ["--command-config", write_properties(self.folder / "client.properties", self.client("admin"))]
        cluster.client_options += ["--timeout", "30000"]  # every connection of a command needs a handshake and a login
        cluster.client_settings = self.librdkafka("admin")

    def use_plain_for_loads(self) -> None:
        """Apache Kafka refuses the SCRAM nonce of librdkafka 2.0.2."""
        self.cluster.settings["listener.name.broker.sasl.enabled.mechanisms"] += ",PLAIN"
        self.cluster.settings["listener.name.broker.plain.sasl.jaas.config"] = jaas("PLAIN", "node", is_server=True)
        self.cluster.client_settings["sasl.mechanism"] = "PLAIN"

    def run(self, properties: dict[str, str], *words: str, text: str | None = None) -> subprocess.CompletedProcess[str]:
        """A command with other client properties than the admin's."""
        path = write_properties(self.folder / "other.properties", properties)
        command = [self.cluster.binary, *words, "--bootstrap", self.cluster.bootstrap, "--command-config", path]
        return subprocess.run(command, input=text, capture_output=True, text=True, timeout=120)

    def leaks(self) -> list[str]:
        logs = [(node.id, node.log()) for node in self.cluster.nodes if node.plan.kind == "R"]
        secrets = [*PASSWORDS.values(), "PRIVATE KEY"]
        return [f"the log of node {number} contains {secret}" for number, log in logs for secret in secrets if secret in log]


def secure(cluster: Cluster, brokers: str, controllers: str) -> Security:
    """brokers, controllers: the protocol of that listener, and after a slash its SASL mechanism."""
    broker, controller = Listener.read(brokers), Listener.read(controllers)
    security = Security(cluster, broker)
    anonymous = ";User:ANONYMOUS" if "PLAINTEXT" in (broker.protocol, controller.protocol) else ""
    cluster.settings |= {
        "listener.security.protocol.map": f"BROKER:{broker.protocol},CONTROLLER:{controller.protocol}",
        "inter.broker.listener.name": "BROKER",
        "authorizer.class.name": AUTHORIZER,
        "super.users": "User:admin;User:node;User:CN=ringmain-node" + anonymous,
        **broker.settings("BROKER", "sasl.mechanism.inter.broker.protocol"),
        **controller.settings("CONTROLLER", "sasl.mechanism.controller.protocol"),
    }
    for node in cluster.nodes:
        listeners = [f"BROKER://{node.address}"] * node.is_broker + [
            f"CONTROLLER://{node.host}:{node.controller_port}"
        ] * node.is_controller
        node.settings |= {"listeners": ",".join(listeners), "advertised.listeners": ",".join(listeners), **security.stores(node)}
        node.tls = security.context() if (broker if node.is_broker else controller).uses_tls else None
    security.use_as_admin()
    return security
