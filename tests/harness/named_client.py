"""A connection with a client id and a source address of its own, for the table of clients. It uses partition 0."""

from __future__ import annotations

import contextlib
import socket
import struct
import threading
from collections.abc import Callable, Iterator

from tests.harness import frames
from tests.harness.nodes import Node

SASL_HANDSHAKE, INIT_PRODUCER_ID, SASL_AUTHENTICATE = 17, 22, 36


class Client:
    def __init__(self, node: Node, client_id: str, source: str = "127.0.0.1") -> None:
        self.id = client_id
        self.socket = socket.create_connection((node.host, node.port), 60, (source, 0))

    def send(self, key: int, version: int, body: bytes) -> None:
        frames.send(self.socket, struct.pack(">hhi", key, version, 1) + frames.string(self.id) + body)

    def call(self, key: int, version: int, body: bytes) -> bytes:
        self.send(key, version, body)
        return frames.receive(self.socket)

    def greet(self) -> Client:
        self.call(frames.API_VERSIONS, 3, b"\0\x05tool\x041.2\0")
        return self

    def log_in(self, user: str, password: str) -> Client:
        self.call(SASL_HANDSHAKE, 1, frames.string("PLAIN"))
        message = f"\0{user}\0{password}".encode()
        self.call(SASL_AUTHENTICATE, 0, struct.pack(">i", len(message)) + message)
        return self

    def init_producer_id(self) -> None:
        self.call(INIT_PRODUCER_ID, 0, struct.pack(">hi", -1, 60000))

    def produce(self, batch: bytes, topic: str = "orders", acks: int = 1) -> bytes:
        body = struct.pack(">hhii", -1, acks, 60000, 1) + frames.string(topic) + struct.pack(">iii", 1, 0, len(batch))
        return self.call(frames.PRODUCE, 7, body + batch)

    def fetch(self, topic: str, offset: int, max_bytes: int) -> bytes:
        body = struct.pack(">iiiibi", -1, 0, 0, max_bytes, 0, 1) + frames.string(topic) + struct.pack(">iiqi", 1, 0, offset, max_bytes)
        return self.call(frames.FETCH, 4, body)

    def is_closed(self) -> bool:
        try:
            self.greet()
        except ConnectionError:
            return True
        return False


@contextlib.contextmanager
def repeating(step: Callable[[], object]) -> Iterator[list[int]]:
    """The list has the number of steps that have succeeded."""
    counts, stop = [0], threading.Event()

    def repeat() -> None:
        while not stop.is_set():
            with contextlib.suppress(OSError):
                step()
                counts[0] += 1

    threading.Thread(target=repeat, daemon=True).start()
    try:
        yield counts
    finally:
        stop.set()
