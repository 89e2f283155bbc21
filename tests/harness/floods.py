"""One client floods three nodes that have small limits, beside a well-behaved producer and consumer and an operator.

The scenarios in tests/cluster/operations/floods.py and the workload `floods` of `make bench` both call `measure`. The well-behaved
clients never retry, so each error and each closed connection counts."""

from __future__ import annotations

import contextlib
import itertools
import json
import re
import socket
import ssl
import struct
import threading
import time
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, field
from functools import partial

from tests.harness import frames
from tests.harness.monitoring import commit_offset, get, open_metrics_ports
from tests.harness.nodes import STABLE_LEADERS, Cluster, Node, wait_for
from tests.harness.secure import secure

OFFSET_COMMIT, INIT_PRODUCER_ID = 8, 22
SETTINGS = STABLE_LEADERS | {
    "ringmain.shards": "2",
    "ringmain.journal.bytes": "0",
    "ringmain.memory.bytes": str(128 << 20),
    "offsets.topic.num.partitions": "1",
    "socket.send.buffer.bytes": "65536",
}
FLOODER, OWN_HOST, SHARED_HOST = "flooder", "127.0.0.66", "127.0.0.1"
CREATOR = "creator"  # the client id that creates the widest topic
PATIENCE_S = 30  # the request timeout of Kafka's clients
LIMIT_S = 120


class Client:
    def __init__(self, node: Node, name: str, host: str = SHARED_HOST) -> None:
        self.name, self.socket = name, socket.create_connection((node.host, node.port), PATIENCE_S, (host, 0))
        if node.tls:
            self.socket = node.tls.wrap_socket(self.socket, server_hostname=node.host)

    def send(self, key: int, version: int, body: bytes, count: int = 1) -> None:
        frame = struct.pack(">hhi", key, version, 1) + frames.string(self.name) + body
        self.socket.sendall((struct.pack(">i", len(frame)) + frame) * count)

    def call(self, key: int, version: int, body: bytes) -> bytes:
        """The response without its correlation id."""
        self.send(key, version, body)
        return frames.receive(self.socket)[4:]

    def init_producer_id(self) -> tuple[int, int]:
        """The error code and the id."""
        error, number = struct.unpack_from(">4xhq", self.call(INIT_PRODUCER_ID, 0, struct.pack(">hi", -1, 60000)))
        return error, number

    def produce(self, topic: str, batch: bytes) -> tuple[int, int]:
        """The error code and the offset."""
        body = struct.pack(">hhi", -1, -1, PATIENCE_S * 1000) + one_topic(topic, 1) + struct.pack(">ii", 0, len(batch)) + batch
        error, offset = struct.unpack_from(">4xhq", self.call(frames.PRODUCE, 7, body), len(one_topic(topic, 1)))
        return error, offset

    def commit(self, group: str, topic: str, offset: int, partitions: int = 1, text: str = "") -> int:
        body = frames.string(group) + struct.pack(">ihq", -1, 0, -1) + one_topic(topic, partitions)
        body += b"".join(struct.pack(">iq", index, offset) + frames.string(text) for index in range(partitions))
        return int.from_bytes(self.call(OFFSET_COMMIT, 2, body)[-2:], "big", signed=True)


def one_topic(name: str, partitions: int) -> bytes:
    return struct.pack(">i", 1) + frames.string(name) + struct.pack(">i", partitions)


def fetch_body(topic: str, offset: int) -> bytes:
    """Of version 4."""
    return struct.pack(">iiiib", -1, 500, 1, 1 << 20, 0) + one_topic(topic, 1) + struct.pack(">iqi", 0, offset, 1 << 20)


def coordinator_of(cluster: Cluster) -> Node:
    """__consumer_offsets has one partition."""
    return cluster.wait_for_leader("__consumer_offsets")


# ---- the floods: each floods one node, and yields after every step -------------------------------------------------------


def flood_producer_ids(cluster: Cluster, node: Node) -> Iterator[None]:
    client = Client(node, FLOODER, OWN_HOST)
    with client.socket:
        while True:
            error, number = client.init_producer_id()
            if error == 0:
                client.produce(f"flooded-{node.id}", frames.batch(producer=(number, 0, 0)))
            yield


def flood_topics(cluster: Cluster, node: Node) -> Iterator[None]:
    client = Client(node, FLOODER, OWN_HOST)
    with client.socket:
        while True:
            topic = frames.string(f"flood-{node.id}-{time.monotonic_ns()}") + struct.pack(">ihii", 4, 1, 0, 0)
            client.call(frames.CREATE_TOPICS, 2, struct.pack(">i", 1) + topic + struct.pack(">ib", PATIENCE_S * 1000, 0))
            yield


def flood_groups(cluster: Cluster, node: Node) -> Iterator[None]:
    client = Client(coordinator_of(cluster), FLOODER, OWN_HOST)
    with client.socket:
        while True:
            client.commit(f"flood-{node.id}-{time.monotonic_ns()}", "wide", 1, 20, "m" * 4000)
            yield


def hold_connections(most: int, connect: Callable[[], socket.socket]) -> Iterator[None]:
    """Opens connections for ever, and closes the oldest beyond `most`."""
    held: list[socket.socket] = []
    try:
        while True:
            with contextlib.suppress(OSError):
                held.append(connect())
            if len(held) > most:
                held.pop(0).close()
                time.sleep(0.02)
            yield
    finally:
        for connection in held:
            connection.close()


def flood_unread_responses(cluster: Cluster, node: Node) -> Iterator[None]:
    """From the address of the well-behaved clients. The oldest connections live long enough for the node to close them."""
    requests = itertools.cycle([(frames.METADATA, 4, struct.pack(">ib", -1, 0)), (frames.FETCH, 4, fetch_body(f"flooded-{node.id}", 0))])

    def connect() -> socket.socket:
        time.sleep(0.03)
        client = Client(node, FLOODER)
        client.send(*next(requests), count=100)
        return client.socket

    return hold_connections(250, connect)


def flood_connections(cluster: Cluster, node: Node) -> Iterator[None]:
    def connect() -> socket.socket:
        client = Client(node, FLOODER, OWN_HOST)
        with contextlib.suppress(OSError):
            client.call(frames.API_VERSIONS, 0, b"")
        return client.socket

    return hold_connections(300, connect)


def client_hello() -> bytes:
    context, output = ssl.create_default_context(), ssl.MemoryBIO()
    with contextlib.suppress(ssl.SSLWantReadError):
        context.wrap_bio(ssl.MemoryBIO(), output, server_hostname="broker").do_handshake()
    return output.read()


def flood_handshakes(cluster: Cluster, node: Node) -> Iterator[None]:
    hello = client_hello()

    def connect() -> socket.socket:
        connection = socket.create_connection((node.host, node.port), PATIENCE_S, (OWN_HOST, 0))
        connection.sendall(hello)
        return connection

    return hold_connections(200, connect)


@dataclass(frozen=True)
class Flood:
    steps: Callable[[Cluster, Node], Iterator[None]]
    logged: str  # what a node logs when the limit is reached, with the key and the client
    settings: Mapping[str, str] = field(default_factory=dict)
    descriptors: int = 0
    uses_tls: bool = False


def limit_line(setting: str, client: str = f'client="{FLOODER}"') -> str:
    return f"a limit was reached.* setting={re.escape(setting)} .*{client}"


FLOODS = {
    "producer-ids": Flood(flood_producer_ids, limit_line("ringmain.producer.ids.max"), {"ringmain.producer.ids.max": "1000"}),
    "topics": Flood(flood_topics, limit_line("ringmain.metadata.max.bytes"), {"ringmain.metadata.max.bytes": "300000"}),
    "groups": Flood(flood_groups, limit_line("ringmain.memory.bytes")),
    "unread-responses": Flood(
        flood_unread_responses, limit_line("ringmain.response.memory.bytes"), {"ringmain.response.memory.bytes": "2000000"}
    ),
    "connections": Flood(flood_connections, f"connection was refused.* peer={OWN_HOST} .*LimitNOFILE", descriptors=440),
    "handshakes": Flood(
        flood_handshakes,
        limit_line("ringmain.max.pending.handshakes", f"peer={OWN_HOST}"),
        {"ringmain.max.pending.handshakes": "64"},
        uses_tls=True,
    ),
}


# ---- everybody else ------------------------------------------------------------------------------------------------------


@dataclass
class Outcome:
    errors: list[str] = field(default_factory=list)  # of the well-behaved producers and consumers
    failed_commands: list[str] = field(default_factory=list)
    wrong_rows: list[str] = field(default_factory=list)  # lists of clients whose first row was not the flooding client
    records: int = 0
    longest_s: float = 0  # for one record to be produced, fetched and committed

    def problems(self) -> list[str]:
        return self.errors + self.failed_commands + self.wrong_rows + ["no record was consumed"] * (self.records == 0)


def produce_and_consume(node: Node, coordinator: Node, outcome: Outcome) -> Iterator[None]:
    """An idempotent producer with acks=all, and a consumer that commits each record."""
    topic, producer, consumer = f"orders-{node.id}", Client(node, "producer"), Client(node, "consumer")
    committer = Client(coordinator, "consumer")
    with producer.socket, consumer.socket, committer.socket:
        error, number = producer.init_producer_id()
        for sequence in itertools.count():
            began, value = time.monotonic(), f"record {number} {sequence}".encode()
            error, offset = producer.produce(topic, frames.batch(value, (number, 0, sequence))) if error == 0 else (error, -1)
            if error == 0 and value not in (response := consumer.call(frames.FETCH, 4, fetch_body(topic, offset))):
                raise ConnectionError(f"the fetch of offset {offset} returned {response[:80]!r}")
            if error != 0 or (error := committer.commit("billing", topic, offset + 1)) != 0:
                raise ConnectionError(f"error code {error} for record {sequence}, offset {offset}")
            outcome.records += 1
            outcome.longest_s = max(outcome.longest_s, time.monotonic() - began)
            time.sleep(0.2)
            yield


@contextlib.contextmanager
def running(cluster: Cluster, steps: Callable[[Node], Iterator[None]], errors: list[str]) -> Iterator[None]:
    """A thread for each node. After an error it begins again."""
    stopping = threading.Event()

    def run(node: Node) -> None:
        while not stopping.is_set():
            try:
                for _ in steps(node):
                    if stopping.is_set():
                        return
            except OSError as error:
                errors.append(f"node {node.id}: {error!r}")
                time.sleep(0.1)

    threads = [threading.Thread(target=run, args=(node,), daemon=True) for node in cluster.nodes]
    for thread in threads:
        thread.start()
    try:
        yield
    finally:
        stopping.set()
        for thread in threads:
            thread.join()


def look_as_operator(cluster: Cluster, outcome: Outcome) -> None:
    outcome.failed_commands += [f"/metrics of node {n.id}: {r}" for n in cluster.nodes if (r := get(n, "/metrics"))[0] != 200]
    described, listed = cluster.run("cluster", "describe"), cluster.run("client", "list", "--json")
    outcome.failed_commands += [f"{done.args[1:3]}: {done.stdout[-300:]} {done.stderr}" for done in (described, listed) if done.returncode]
    rows = [row for row in json.loads(listed.stdout)["clients"] if row["client_id"] != CREATOR] if listed.returncode == 0 else []
    if not rows or (rows[0]["client_id"] != FLOODER and rows[0]["address"] != OWN_HOST):
        outcome.wrong_rows.append(f"the first rows of the list are {rows[:2]}")


def create_wide_topic(node: Node, partitions: int) -> None:
    """Under a client id of its own, because so many new partitions rank with a flood for a minute."""
    topic = frames.string("wide") + struct.pack(">ihii", partitions, 1, 0, 0)
    body = struct.pack(">i", 1) + topic + struct.pack(">ib", PATIENCE_S * 1000, 0)
    client = Client(node, CREATOR)
    with client.socket:
        (error,) = struct.unpack_from(">h", client.call(frames.CREATE_TOPICS, 2, body), 8 + len(frames.string("wide")))
    if error:
        raise RuntimeError(f"the topic wide was not created: error {error}")


def prepare(cluster: Cluster, flood: Flood) -> None:
    cluster.settings |= SETTINGS | dict(flood.settings)
    if flood.uses_tls:
        secure(cluster, brokers="SSL", controllers="SSL")
    open_metrics_ports(cluster)
    for node in cluster.nodes:
        node.prefix = ["prlimit", f"--nofile={flood.descriptors}"] if flood.descriptors else []
    cluster.start()
    create_wide_topic(cluster.node(1), 300 if flood.steps is flood_unread_responses else 20)
    for node, topic in itertools.product(cluster.nodes, ("orders", "flooded")):
        cluster.assign(f"{topic}-{node.id}", [node.id, *(other.id for other in cluster.nodes if other is not node)])
    for node in cluster.nodes:
        commit_offset(cluster, "billing", f"orders-{node.id}", 0)
        client = Client(node, FLOODER, OWN_HOST)
        with client.socket:
            batch = frames.random_batch(100000)
            if not wait_for(partial(is_ready, client, f"flooded-{node.id}", batch), PATIENCE_S):
                raise RuntimeError(f"node {node.id} accepts no records: {node.log_tail()}")


def is_ready(client: Client, topic: str, batch: bytes) -> bool:
    return client.init_producer_id()[0] == 0 and client.produce(topic, batch)[0] == 0


def measure(cluster: Cluster, kind: str, seconds: float) -> Outcome:
    """Starts the cluster, and floods it until `seconds` after the limit is reached. More well-behaved clients start at the limit."""
    flood, outcome = FLOODS[kind], Outcome()
    prepare(cluster, flood)
    behave = partial(produce_and_consume, coordinator=coordinator_of(cluster), outcome=outcome)
    with running(cluster, behave, outcome.errors), running(cluster, partial(flood.steps, cluster), []):
        if not wait_for(lambda: any(re.search(flood.logged, node.log()) for node in cluster.nodes), LIMIT_S, 0.5):
            raise RuntimeError(f"no node has logged {flood.logged}: {cluster.nodes[0].log_tail()}")
        end = time.monotonic() + seconds
        with running(cluster, behave, outcome.errors):
            while time.monotonic() < end:
                time.sleep(min(seconds / 2, 3))
                look_as_operator(cluster, outcome)
    return outcome
