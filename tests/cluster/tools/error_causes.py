"""A command that fails for a wrong address, port or security protocol names that cause."""

from __future__ import annotations

import socket
import subprocess
from concurrent.futures import ThreadPoolExecutor
from urllib.parse import urlsplit

from tests.harness.broker import Broker
from tests.harness.certificates import issue
from tests.harness.checks import must, require
from tests.harness.nodes import Cluster
from tests.harness.ports import free_port
from tests.harness.scenario import Tier, scenario

SMALL = ("ringmain.shards=1", "ringmain.journal.bytes=0", "offsets.topic.num.partitions=1")
NEED_THE_BROKER = [
    ("produce", "orders"),
    ("consume", "orders", "--exit"),
    ("consume", "orders", "--group", "billing"),
    ("sql", "SELECT * FROM orders"),
    ("group", "list"),
    ("topic", "delete-records", "orders", "--all", "--yes"),
    ("cluster", "describe"),
]


def expect_cause(cluster: Cluster, address: str, cause: str, *words: str) -> None:
    done = subprocess.run([cluster.binary, *words, "--bootstrap", address], input="a\n", capture_output=True, text=True, timeout=60)
    require(done.returncode == 1 and cause in done.stderr, f"expected '{cause}': {done}")


@scenario(Tier.CI, nodes="Rbc", start=False)
def an_unreachable_advertised_address_is_named(cluster: Cluster) -> list[str]:
    with socket.socket() as closed, ThreadPoolExecutor(len(NEED_THE_BROKER)) as pool:
        closed.bind(("127.0.0.1", 0))
        address = f"127.0.0.1:{closed.getsockname()[1]}"
        with Broker(cluster.binary, cluster.folder / "broker", *SMALL, f"advertised.listeners=PLAINTEXT://{address}") as broker:
            require(broker.run("topic", "create", "orders").returncode == 0, "the topic is created")
            results = list(pool.map(lambda words: broker.run(*words, "--timeout", "6000", text="a\n"), NEED_THE_BROKER))
    parts = ("broker 1", address, "connection refused", "advertised.listeners")
    return [
        str(done)
        for done in results
        if done.returncode != 1
        or "LEADER_NOT_AVAILABLE" in done.stderr
        or not all(part in (done.stdout + done.stderr).lower() for part in parts)
    ]


@scenario(Tier.CI, nodes="Rbc", start=False)
def a_wrong_port_or_protocol_is_named(cluster: Cluster) -> list[str]:
    own = issue(cluster.folder / "own", "/CN=own", names="IP:127.0.0.1")
    properties = cluster.folder / "tls.properties"
    properties.write_text(f"security.protocol=SSL\nssl.truststore.location={own.certificate}\n")
    broker = Broker(cluster.binary, cluster.folder / "broker")
    plain, tls, sasl = broker.port, free_port(), free_port()
    listeners = f"listeners=PLAINTEXT://127.0.0.1:{plain},SSL://127.0.0.1:{tls},SASL_PLAINTEXT://127.0.0.1:{sasl}"
    login = 'org.apache.kafka.common.security.plain.PlainLoginModule required user_alice="one";'
    broker.settings = (*SMALL, listeners, f"ssl.keystore.location={own.store}", "sasl.enabled.mechanisms=PLAIN")
    broker.settings += (f"listener.name.sasl_plaintext.plain.sasl.jaas.config={login}",)
    with broker:
        expect_cause(cluster, f"127.0.0.1:{tls}", "listener uses TLS", "topic", "list")
        expect_cause(cluster, f"127.0.0.1:{sasl}", "needs a login", "topic", "list")
        expect_cause(cluster, broker.address, "may not use TLS", "topic", "list", "--command-config", str(properties))
        expect_cause(cluster, urlsplit(broker.metrics_url()).netloc, "this port serves HTTP", "topic", "list")
    return []


@scenario(Tier.CI, nodes="Rbc")
def produce_names_a_missing_key_and_a_controllers_port(cluster: Cluster) -> list[str]:
    node = cluster.nodes[0]
    must(cluster, "topic", "create", "people", "--config", "cleanup.policy=compact")
    expect_cause(cluster, cluster.bootstrap, "without key. (Each line needs a key", "produce", "people")
    expect_cause(cluster, f"{node.host}:{node.controller_port}", "the port of a controller", "produce", "people")
    return []
