"""Configurations in the styles that Strimzi, Bitnami's chart and Confluent's manuals produce start as they are, or name the key."""

from __future__ import annotations

import subprocess

from tests.harness.nodes import Cluster, Node, wait_for
from tests.harness.scenario import Tier, scenario
from tests.harness.secure import AUTHORIZER, MODULES, Listener, Security, jaas

PROVIDERS = "org.apache.kafka.common.config.provider."


def place(node: Node, protocols: dict[str, str]) -> dict[str, str]:
    """The first listener is for clients, the second for controllers and the third for brokers."""
    ports = (node.port, node.controller_port, 9091)
    _, controller, brokers = protocols
    own = [(name, port) for name, port in zip(protocols, ports, strict=True) if name != controller or node.is_controller]
    listeners = ",".join(f"{name}://{node.host}:{port}" for name, port in own)
    return {
        "listeners": listeners,
        "advertised.listeners": listeners,
        "listener.security.protocol.map": ",".join(f"{name}:{protocol}" for name, protocol in protocols.items()),
        "controller.listener.names": controller,
        "inter.broker.listener.name": brokers,
        "authorizer.class.name": AUTHORIZER,
    }


def write_stores(security: Security, node: Node) -> None:
    stores = security.stores(node)
    for name, key in (("node.key", "ssl.keystore.key"), ("node.crt", "ssl.keystore.certificate.chain")):
        (node.folder / name).write_text(stores[key].replace("\\n", "\n"))
    for words in (
        ["-in", "node.crt", "-inkey", "node.key", "-out", "keys.p12"],
        ["-nokeys", "-in", str(security.authority), "-out", "trust.p12"],
    ):
        subprocess.run(["openssl", "pkcs12", "-export", "-passout", "pass:store-Secret", *words], cwd=node.folder, check=True)


def strimzi(security: Security, node: Node) -> dict[str, str]:
    node.environment = {"STRIMZI_RACK": "zone-a"}
    values = place(node, {"TLS-9093": "SASL_SSL", "CONTROLPLANE-9090": "SSL", "REPLICATION-9091": "SSL"})
    for name in ("tls-9093", "controlplane-9090", "replication-9091"):
        values |= {
            f"listener.name.{name}.ssl.keystore.type": "PEM",
            f"listener.name.{name}.ssl.keystore.key": f"${{strimzidir:{node.folder}:node.key}}",
            f"listener.name.{name}.ssl.keystore.certificate.chain": f"${{strimzidir:{node.folder}:node.crt}}",
        }
    for name in ("controlplane-9090", "replication-9091"):
        values |= {
            f"listener.name.{name}.ssl.truststore.type": "PEM",
            f"listener.name.{name}.ssl.truststore.certificates": f"${{strimzidir:{security.folder}:ca.pem}}",
            f"listener.name.{name}.ssl.client.auth": "required",
        }
    return values | {
        "broker.rack": "${strimzienv:STRIMZI_RACK}",
        "sasl.enabled.mechanisms": " ",  # an empty value
        "ssl.endpoint.identification.algorithm": "HTTPS",
        "listener.name.tls-9093.sasl.enabled.mechanisms": "SCRAM-SHA-512",
        "listener.name.tls-9093.scram-sha-512.sasl.jaas.config": f"{MODULES}scram.ScramLoginModule required;",
        "super.users": "User:CN=ringmain-node;User:CN=cluster-operator,O=io.strimzi;User:admin",
        "config.providers": "strimzienv,strimzisecrets,strimzidir",
        "config.providers.strimzienv.class": PROVIDERS + "EnvVarConfigProvider",
        "config.providers.strimzienv.param.allowlist.pattern": ".*",
        "config.providers.strimzisecrets.class": "io.strimzi.kafka.KubernetesSecretConfigProvider",
        "config.providers.strimzidir.class": PROVIDERS + "DirectoryConfigProvider",
        "config.providers.strimzidir.param.allowed.paths": str(node.cluster.folder),
    }


def pkcs12(node: Node, password: str) -> dict[str, str]:
    """The type says JKS, as in many files; Java opens PKCS12 stores all the same."""
    values = {"ssl.keystore.location": str(node.folder / "keys.p12"), "ssl.truststore.location": str(node.folder / "trust.p12")}
    return values | {"ssl.keystore.type": "JKS"} | {f"ssl.{key}.password": password for key in ("keystore", "truststore", "key")}


def bitnami(security: Security, node: Node) -> dict[str, str]:
    values = place(node, {"CLIENT": "SASL_SSL", "CONTROLLER": "SASL_PLAINTEXT", "INTERNAL": "SASL_PLAINTEXT"})
    for name in ("client", "internal"):
        values[f"listener.name.{name}.plain.sasl.jaas.config"] = jaas("PLAIN", "node", is_server=True)
        values |= {f"listener.name.{name}.scram-sha-{bits}.sasl.jaas.config": jaas("SCRAM", "node") for bits in (256, 512)}
    return (
        values
        | pkcs12(node, "store-Secret")
        | {
            "sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512",
            "sasl.mechanism.inter.broker.protocol": "PLAIN",
            "sasl.mechanism.controller.protocol": "PLAIN",
            "listener.name.controller.sasl.enabled.mechanisms": "PLAIN",
            "listener.name.controller.plain.sasl.jaas.config": jaas("PLAIN", "node", is_server=True),
            "listener.name.client.ssl.client.auth": "none",
            "super.users": "User:node;User:admin",
        }
    )


def confluent(security: Security, node: Node) -> dict[str, str]:
    (node.folder / "secrets.properties").write_text("store=store-Secret\n")
    (node.folder / "jaas.conf").write_text(f"KafkaServer {{\n  {jaas('SCRAM-SHA-512', 'node')}\n}};\n")
    node.environment = {"KAFKA_OPTS": f"-Djava.security.auth.login.config={node.folder}/jaas.conf"}
    values = place(node, {"EXTERNAL": "SASL_SSL", "CONTROLLER": "SSL", "BROKER": "SASL_SSL"})
    return (
        values
        | pkcs12(node, f"${{file:{node.folder}/secrets.properties:store}}")
        | {
            "config.providers": "file,securepass",
            "config.providers.file.class": PROVIDERS + "FileConfigProvider",
            "config.providers.securepass.class": "io.confluent.kafka.security.config.provider.SecurePassConfigProvider",
            "sasl.enabled.mechanisms": "SCRAM-SHA-512",
            "sasl.mechanism.inter.broker.protocol": "SCRAM-SHA-512",
            "listener.name.controller.ssl.client.auth": "required",
            "ssl.principal.mapping.rules": "RULE:^CN=ringmain-(.*?)$/$1/L,DEFAULT",
            "super.users": "User:node;User:admin",
            "confluent.balancer.enable": "false",
        }
    )


REFUSED = {
    "listener.name.controller.ssl.keystore.password": "${securepass:/etc/security.properties:server.properties/ssl.keystore.password}",
    "authorizer.class.name": "io.confluent.kafka.security.authorizer.ConfluentServerAuthorizer",
    "principal.builder.class": "io.strimzi.kafka.oauth.server.OAuthKafkaPrincipalBuilder",
    "listener.name.external.scram-sha-512.sasl.server.callback.handler.class": "com.example.LdapHandler",
    "ringmain.http.listener.name": "ABSENT",
    "ringmain.initial.scram.users": "SCRAM-SHA-512=[name=admin,pasword=store-Secret]",
}


def check_refusals(node: Node) -> list[str]:
    problems, settings = [], node.settings
    for key, value in REFUSED.items():
        node.settings, start = settings | {key: value}, len(node.log())
        node.launch()
        has_ended = wait_for(lambda: not node.is_running(), 60)
        node.kill()
        if not has_ended or not any("level=error" in line and key in line for line in node.log()[start:].splitlines()):
            problems.append(f"{key} is not refused by name: {node.log()[start:]}")
    return problems


@scenario(Tier.CI, nodes="Rbc,Rb", start=False)
def files_of_other_distributions_start_or_name_the_key(cluster: Cluster) -> list[str]:
    security = Security(cluster, Listener("SASL_SSL", "SCRAM-SHA-512"))
    security.use_as_admin()
    problems = []
    for style in (strimzi, bitnami, confluent):
        for node in cluster.nodes:
            write_stores(security, node)
            node.settings, node.tls = style(security, node), security.context(with_certificate=False)
        cluster.start()
        cluster.create("replicated", "--config", "min.insync.replicas=2", replicas=2)
        if (done := cluster.run("produce", "replicated", text="record\n")).returncode != 0:
            problems.append(f"{style.__name__}: {done.stderr}")
        for node in cluster.nodes:
            node.kill()
            node.lose_disk()
    cluster.node(1).format()
    problems += check_refusals(cluster.node(1))
    return (
        problems + security.leaks() + [f"node {node.id} logs a store's password" for node in cluster.nodes if "store-Secret" in node.log()]
    )
