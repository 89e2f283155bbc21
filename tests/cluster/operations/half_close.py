"""A client that shuts down its sending side, as socat and `nc -N` do at the end of their input, gets its responses."""

from __future__ import annotations

import socket
import struct
import time

from tests.harness import frames
from tests.harness.checks import difference, wait_until
from tests.harness.nodes import Cluster
from tests.harness.scenario import Tier, scenario
from tests.harness.tls import Site

OFFSET_COMMIT, OFFSET_FETCH, LIST_GROUPS = 8, 9, 16
PARTITION = struct.pack(">i", 1) + frames.string("t") + struct.pack(">ii", 1, 0)


def requests(value_bytes: int) -> list[tuple[int, int, bytes]]:
    """Each Fetch would wait for an hour. The first is running at the end of the stream, and the second has not started."""
    fetch = (frames.FETCH, 4, struct.pack(">iiiib", -1, 3600000, 1 << 30, 1, 0) + PARTITION + struct.pack(">qi", 0, 1))
    batch = frames.random_batch(value_bytes)
    return [
        fetch,
        (LIST_GROUPS, 0, b""),
        fetch,
        (frames.METADATA, 1, struct.pack(">i", 1) + frames.string("missing")),
        (frames.LIST_OFFSETS, 1, struct.pack(">i", -1) + PARTITION + struct.pack(">q", -1)),
        (frames.PRODUCE, 7, struct.pack(">hhi", -1, -1, 60000) + PARTITION + struct.pack(">i", len(batch)) + batch),
    ]


def probe(connection: socket.socket, value_bytes: int) -> list[str]:
    sent, received = requests(value_bytes), []
    with connection:
        connection.sendall(b"".join(frames.request(*request, correlation=i) for i, request in enumerate(sent)))
        socket.socket.shutdown(connection, socket.SHUT_WR)  # SSLSocket.shutdown would stop decrypting
        try:
            while True:
                received.append(int.from_bytes(frames.receive(connection)[:4], "big"))
        except ConnectionError:
            return difference("the responses before the broker closes", received, list(range(len(sent))))


def check(cluster: Cluster) -> list[str]:
    node, site = cluster.node(1), Site(cluster)
    backend = f"ringmain.io.backend={cluster.settings['ringmain.io.backend']}"
    problems = []
    with site.broker(backend, "ringmain.shards=1", secure=[]):
        for connect in (lambda: socket.create_connection((node.host, node.port), 60), lambda: site.connect("secure")):
            with connect() as connection:
                frames.create_topic(connection, "t", 1)
                wait_until(lambda: frames.latest(connection, "t", [0])[0][0] == 0, "the topic has a leader")
            problems += probe(connect(), 10) + probe(connect(), 50000)
    return problems


@scenario(Tier.CI, nodes="Rbc", settings={"ringmain.io.backend": "auto"})
def requests_before_a_half_close_get_their_responses(cluster: Cluster) -> list[str]:
    return check(cluster)


@scenario(Tier.CI, nodes="Rbc", settings={"ringmain.io.backend": "epoll"})
def requests_before_a_half_close_get_their_responses_on_epoll(cluster: Cluster) -> list[str]:
    return check(cluster)


@scenario(Tier.CI, nodes="Rbc,Rb")
def a_commit_that_is_queued_when_its_client_closes_is_dropped(cluster: Cluster) -> list[str]:
    """Otherwise it would replace the offset that the client has committed on its next connection."""
    node, follower = cluster.nodes
    cluster.assign("__consumer_offsets", [1], "--config", "cleanup.policy=compact")
    cluster.assign("t", [1, 2])

    def commit(offset: int) -> bytes:
        return frames.string("g") + struct.pack(">ihq", -1, 0, -1) + PARTITION + struct.pack(">qh", offset, 0)

    with socket.create_connection((node.host, node.port), 60) as current:
        wait_until(lambda: frames.call(current, OFFSET_COMMIT, 2, commit(10)).endswith(b"\0\0"), "the coordinator accepts a commit")
        follower.pause()
        with socket.create_connection((node.host, node.port), 60) as closed:
            closed.sendall(frames.request(*requests(10)[-1]) + frames.request(OFFSET_COMMIT, 2, commit(20)))
            closed.shutdown(socket.SHUT_WR)
            time.sleep(0.2)  # The commit waits behind the Produce request for longer than the broker allows.
            frames.call(current, OFFSET_COMMIT, 2, commit(30))
            follower.resume()
            while closed.recv(4096):
                pass
        fetched = frames.call(current, OFFSET_FETCH, 1, frames.string("g") + PARTITION)
    return difference("the committed offset", int.from_bytes(fetched[-12:-4], "big"), 30)
