"""A tool does not use a broker of another cluster, and does not wait in silence for one that it cannot use."""

from __future__ import annotations

import contextlib
import socket
import socketserver
import struct
import subprocess
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

from tests.harness import frames
from tests.harness.broker import Broker
from tests.harness.certificates import issue
from tests.harness.checks import must, require, require_equal, wait_until
from tests.harness.gateway import Gateway
from tests.harness.nodes import Cluster
from tests.harness.ports import free_port
from tests.harness.scenario import Tier, scenario

SMALL = (
    "ringmain.shards=1",
    "ringmain.journal.bytes=0",
    "offsets.topic.num.partitions=1",
)
API_VERSIONS, UNSUPPORTED_VERSION = 18, 35
COMMANDS = [
    ("produce", "orders"),
    ("consume", "orders", "--exit"),
    ("consume", "orders", "--group", "billing"),
    ("sql", "SELECT * FROM orders"),
    ("group", "delete", "billing"),
    ("topic", "delete-records", "orders", "--all"),
    ("config", "alter", "broker", "1", "--set", "log.retention.ms=1"),
    ("cluster", "describe"),
]


@contextlib.contextmanager
def older_broker(port: int) -> Iterator[str]:
    """The address of a relay that refuses ApiVersions version 5, as Apache Kafka does before 4.4."""

    class Relay(socketserver.BaseRequestHandler):
        def handle(self) -> None:
            with (
                contextlib.suppress(OSError),
                socket.create_connection(("127.0.0.1", port)) as broker,
            ):
                while True:
                    request = frames.receive(self.request)
                    if struct.unpack(">hh", request[:4]) == (API_VERSIONS, 5):
                        frames.send(
                            self.request,
                            request[4:8]
                            + struct.pack(
                                ">hihhh", UNSUPPORTED_VERSION, 1, API_VERSIONS, 0, 4
                            ),
                        )
                        continue
                    frames.send(broker, request)
                    frames.send(self.request, frames.receive(broker))

    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), Relay) as server:
        server.daemon_threads = True
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield f"127.0.0.1:{server.server_address[1]}"
        server.shutdown()


@scenario(Tier.PRODUCT, nodes="Rbc", start=False)
def no_command_reaches_the_cluster_behind_an_advertised_address(
    cluster: Cluster,
) -> list[str]:
    problems = []
    named = Broker(cluster.binary, cluster.folder / "named", *SMALL)
    with named:
        require(
            named.run("topic", "create", "orders").returncode == 0,
            "the topic is created",
        )
        require(named.stop(), "the broker stops")
    with (
        Broker(cluster.binary, cluster.folder / "other", *SMALL) as other,
        older_broker(other.port) as relay,
    ):
        other.run("topic", "create", "orders")
        other.run("produce", "orders", text="kept\n")
        for address in (other.address, relay):
            named.settings = (*SMALL, f"advertised.listeners=PLAINTEXT://{address}")
            with named, ThreadPoolExecutor(len(COMMANDS)) as pool:
                for done in pool.map(
                    lambda words: named.run(*words, "--timeout", "4000", text="lost\n"),
                    COMMANDS,
                ):
                    if (
                        done.returncode != 1
                        or "belongs to another" not in done.stdout + done.stderr
                    ):
                        problems.append(str(done))
        require_equal(
            "the other cluster's records",
            other.run("consume", "orders", "--exit").stdout,
            "kept\n",
        )
        bench = [
            "bench",
            "produce",
            "--seconds",
            "0.1",
            "--warm-up",
            "0",
            "--bootstrap",
            relay,
        ]
        done = subprocess.run(
            [cluster.binary, *bench],
            capture_output=True,
            text=True,
            timeout=60,
            check=False,
        )
        require(
            done.returncode == 0,
            f"the load generator accepts the right cluster: {done}",
        )
    return problems


@scenario(Tier.PRODUCT, nodes="Rbc", start=False)
def consume_reports_an_advertised_address_that_never_responds(
    cluster: Cluster,
) -> list[str]:
    def first_message(options: list[str]) -> str:
        words = [
            cluster.binary,
            "consume",
            "orders",
            *options,
            "--timeout",
            "40000",
            "--bootstrap",
            broker.address,
        ]
        with subprocess.Popen(words, stderr=subprocess.PIPE, text=True) as consumer:
            assert consumer.stderr is not None
            line = consumer.stderr.readline()
            consumer.kill()
            return str(line)

    with socket.create_server(("127.0.0.1", 0)) as silent, ThreadPoolExecutor() as pool:
        address = f"127.0.0.1:{silent.getsockname()[1]}"
        with Broker(
            cluster.binary,
            cluster.folder / "broker",
            *SMALL,
            f"advertised.listeners=PLAINTEXT://{address}",
        ) as broker:
            require(
                broker.run("topic", "create", "orders").returncode == 0,
                "the topic is created",
            )
            lines = list(
                pool.map(
                    first_message, [[], ["--group", "billing"], ["--share", "workers"]]
                )
            )
    return [line for line in lines if address not in line or "Still" not in line]


@scenario(Tier.PRODUCT, nodes="Rbc,Rbc", start=False)
def a_refused_certificate_ends_a_command_at_once(cluster: Cluster) -> list[str]:
    addresses = {
        node.id: f"{node.host}:{free_port(node.host)}" for node in cluster.nodes
    }
    for node in cluster.nodes:
        listeners = f"PLAINTEXT://{node.address},SSL://{addresses[node.id]},CONTROLLER://{node.host}:{node.controller_port}"
        node.settings |= {
            "listeners": listeners,
            "advertised.listeners": listeners,
            "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,SSL:SSL,CONTROLLER:PLAINTEXT",
            "ssl.keystore.location": str(
                issue(
                    cluster.folder / f"own{node.id}",
                    f"/CN={node.id}",
                    names=f"IP:{node.host}",
                ).store
            ),
        }
    cluster.start()
    must(cluster, "topic", "create", "orders", "--replica-assignment", "1,2")
    # A command has doubts only about a voter that is not the active controller.
    wait_until(lambda: cluster.node(1).known_controller() > 0, "a controller is active")
    trusted = cluster.node(1).known_controller()
    properties = cluster.folder / "tls.properties"
    properties.write_text(
        f"security.protocol=SSL\nssl.truststore.location={cluster.folder / f'own{trusted}.crt'}\n"
    )
    problems = []
    for words, code in ((["topic", "describe", "orders"], 0), (["cluster", "wait"], 1)):
        began = time.monotonic()
        options = [
            "--timeout",
            "40000",
            "--bootstrap",
            addresses[trusted],
            "--command-config",
            str(properties),
        ]
        done = subprocess.run(
            [cluster.binary, *words, *options],
            capture_output=True,
            text=True,
            timeout=100,
            check=False,
        )
        if (
            done.returncode != code
            or "TLS" not in done.stderr
            or time.monotonic() - began > 20
        ):
            problems.append(f"after {time.monotonic() - began:.0f} s: {done}")
    return problems


@scenario(Tier.PRODUCT, nodes="Rbc,Rb")
def the_load_generator_names_each_leader(cluster: Cluster) -> list[str]:
    must(cluster, "topic", "create", "load", "--replica-assignment", "1,2")
    options = ["--partitions", "2", "--seconds", "0.1", "--warm-up", "0"]
    must(cluster, "bench", "produce", "--topic", "load", "--rate", "10", *options)
    return []


@scenario(Tier.PRODUCT, nodes="Rbc")
def a_gateway_whose_cluster_was_replaced_is_not_healthy(cluster: Cluster) -> list[str]:
    node = cluster.node(1)
    with Gateway(cluster) as gateway:

        def health() -> tuple[int, int]:
            return gateway.call("GET", "/ready").status, gateway.call("GET", "/healthy").status

        require_equal("with its cluster", health(), (204, 204))
        node.stop()
        require_equal("without a cluster", health(), (503, 204))
        with Broker(cluster.binary, cluster.folder / "other", *SMALL, f"listeners=PLAINTEXT://{node.address}"):
            wait_until(lambda: health() == (503, 503), "the gateway asks for a restart")
        node.start()
        wait_until(lambda: health() == (204, 204), "the gateway has its cluster again")
    return []
