"""The listeners, users and certificates of the suites' nodes, in settings that Ringmain and Apache Kafka both read.

Every node has a listener for each security protocol, and an authorizer that allows what no ACL covers. Only the nodes are super users.
They replicate over SASL_SSL with SCRAM, and reach the controllers over SSL with certificates."""

from __future__ import annotations

from tests.harness.certificates import issue
from tests.harness.nodes import Cluster, Node
from tests.harness.secure import AUTHORIZER, MODULES, PASSWORDS, Listener

HOST, FIRST_PORT, PORTS_PER_NODE = "127.0.0.1", 9092, 10
# The protocol of each listener, in the order of the ports. kafka-go expects the first two on 9092 and 9093.
PROTOCOLS = {name: name for name in ("PLAINTEXT", "SASL_PLAINTEXT", "SSL", "SASL_SSL")} | {"INTERNAL": "SASL_SSL", "CONTROLLER": "SSL"}
MECHANISMS = ("PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", "OAUTHBEARER")
# These names and passwords are fixed in the tests of kafka-python, rskafka and kafka-go.
USER, PASSWORD = "alice", "alice-secret"
PLAIN_USERS = {USER: PASSWORD, "admin": "admin-secret", "adminplain": "admin-secret"}
SCRAM_USERS = {
    "SCRAM-SHA-256": {USER: PASSWORD, "adminscram256": "admin-secret-256"},
    "SCRAM-SHA-512": {USER: PASSWORD, "adminscram512": "admin-secret-512", "node": PASSWORDS["node"]},
}


def port(node: Node, listener: str) -> int:
    return node.port + list(PROTOCOLS).index(listener)


def bootstrap(cluster: Cluster, listener: str) -> str:
    return ",".join(f"{HOST}:{port(node, listener)}" for node in cluster.nodes)


def advertise_plaintext(node: Node, address: str) -> None:
    node.settings["advertised.listeners"] = node.settings["listeners"].replace(node.address, address)


class Certificates:
    def __init__(self, cluster: Cluster) -> None:
        self.authority = issue(cluster.folder / "ca", "/CN=authority")
        self.node = issue(cluster.folder / "node", "/CN=node", self.authority, f"IP:{HOST},DNS:localhost")
        self.client = issue(cluster.folder / "client", "/CN=client", self.authority, "DNS:client")


def configure(cluster: Cluster, certificates: Certificates) -> None:
    users = "".join(f' user_{name}="{password}"' for name, password in PLAIN_USERS.items())
    for name in ("sasl_plaintext", "sasl_ssl"):
        for mechanism in MECHANISMS:
            cluster.settings |= Listener(name.upper(), mechanism).settings(name, "sasl.mechanism.inter.broker.protocol")
        cluster.settings[f"listener.name.{name}.sasl.enabled.mechanisms"] = ",".join(MECHANISMS)
        cluster.settings[f"listener.name.{name}.plain.sasl.jaas.config"] = f"{MODULES}plain.PlainLoginModule required{users};"
    cluster.settings |= {
        "listener.security.protocol.map": ",".join(f"{name}:{protocol}" for name, protocol in PROTOCOLS.items()),
        "inter.broker.listener.name": "INTERNAL",
        **Listener("SASL_SSL", "SCRAM-SHA-512").settings("INTERNAL", "sasl.mechanism.inter.broker.protocol"),
        "ssl.keystore.type": "PEM",
        "ssl.keystore.location": str(certificates.node.store),
        "ssl.truststore.type": "PEM",
        "ssl.truststore.location": str(certificates.authority.certificate),
        "listener.name.ssl.ssl.client.auth": "required",
        "listener.name.controller.ssl.client.auth": "required",
        "authorizer.class.name": AUTHORIZER,
        "allow.everyone.if.no.acl.found": "true",
        "super.users": "User:node;User:CN=node",
    }
    for mechanism, passwords in SCRAM_USERS.items():
        for name, password in passwords.items():
            cluster.format_options += ["--add-scram", f"{mechanism}=[name={name},password={password}]"]
    for index, node in enumerate(cluster.nodes):
        node.host, node.port = HOST, FIRST_PORT + PORTS_PER_NODE * index
        node.controller_port = port(node, "CONTROLLER")
        node.settings["listeners"] = ",".join(f"{name}://{HOST}:{port(node, name)}" for name in PROTOCOLS)
        advertise_plaintext(node, node.address)
