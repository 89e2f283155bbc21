"""Stands before a node's port and notes each request and answer. Rules may hold one back, lose it, or answer in the node's place."""

from __future__ import annotations

import contextlib
import functools
import socket
import struct
import threading
import time
from collections.abc import Callable

from tests.harness import frames, wire
from tests.harness.wire import Fields


class Exchange:
    def __init__(self, sender: int, receiver: int, frame: bytes) -> None:
        key, self.version, self.correlation = struct.unpack_from(">hhi", frame)
        self.api, self.sender, self.receiver = wire.apis()[key], sender, receiver
        self.asked, self.answered = time.monotonic(), 0.0
        self.frame, self.reply = frame, b""

    @functools.cached_property
    def request(self) -> Fields:
        return wire.unpack(self.api, "Request", self.version, self.frame)

    @property
    def answer(self) -> Fields:
        """Empty while there is none."""
        return wire.unpack(self.api, "Response", self.version, self.reply) if self.reply else {}

    def __str__(self) -> str:
        def brief(message: Fields) -> str:
            shown = {name: value for name, value in message.items() if value and name not in wire.TOPICS + wire.PARTITIONS}
            return " ".join(f"{name}={value!r:.80}" for name, value in shown.items())

        if self.version > wire.newest(self.api):  # Ringmain may try a version that these schemas do not have
            return f"{self.sender}>{self.receiver} {self.api} version {self.version}"
        return f"{self.sender}>{self.receiver} {self.api} {brief(self.request)} => {brief(self.answer) if self.reply else 'nothing'}"

    def answer_with(self, body: Fields) -> None:
        self.reply = wire.pack(self.api, "Response", self.version, self.correlation, body)


Rule = Callable[[Exchange], object]  # may wait, answer, or raise ConnectionError


def lose(_: Exchange) -> None:
    raise ConnectionError


class Traffic:
    """Of several taps."""

    def __init__(self) -> None:
        self.exchanges: list[Exchange] = []
        self.before: dict[str, Rule] = {}  # by API, when the request has come
        self.after: dict[str, Rule] = {}  # when the answer has come
        self.cut: set[int] = set()  # nodes that nothing goes to or comes from

    def seen(self, api: str, sender: int | None = None, since: float = 0) -> list[Exchange]:
        return [e for e in self.exchanges if e.api == api and sender in (None, e.sender) and e.asked >= since]

    def codes(self, api: str, sender: int | None = None, since: float = 0) -> list[int]:
        return [e.answer["ErrorCode"] for e in self.seen(api, sender, since) if e.reply]

    def apply(self, rules: dict[str, Rule], exchange: Exchange) -> None:
        if rule := rules.get(exchange.api):
            rule(exchange)
        if self.cut & {exchange.sender, exchange.receiver}:
            lose(exchange)


class Gate:
    """A rule that holds back what it is for, until it is opened."""

    def __init__(self, is_for: Callable[[Exchange], object] = bool) -> None:
        self.is_for, self.opened = is_for, threading.Event()
        self.held: list[Exchange] = []

    def __call__(self, exchange: Exchange) -> None:
        if not self.opened.is_set() and self.is_for(exchange):
            self.held.append(exchange)
            self.opened.wait()

    def open(self) -> None:
        self.opened.set()


def hang_up(*connections: socket.socket) -> None:
    for connection in connections:
        with contextlib.suppress(OSError):
            connection.shutdown(socket.SHUT_RDWR)


class Tap:
    def __init__(self, traffic: Traffic, node: int, target: tuple[str, int], whose: Callable[[int, int], int]) -> None:
        self.traffic, self.node, self.target, self.whose = traffic, node, target, whose
        self.server = socket.create_server((target[0], 0))
        self.port: int = self.server.getsockname()[1]
        self.address = f"{target[0]}:{self.port}"
        threading.Thread(target=self._accept, daemon=True).start()

    def _accept(self) -> None:
        with contextlib.suppress(OSError), self.server:
            while True:
                threading.Thread(target=self._carry_requests, args=(self.server.accept()[0],), daemon=True).start()

    def _carry_requests(self, near: socket.socket) -> None:
        waiting: list[Exchange] = []
        with near, socket.socket() as far:
            with contextlib.suppress(OSError):
                sender = self.whose(near.getpeername()[1], self.port)
                for connection in (near, far):
                    connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                if far.connect_ex(self.target) == 0:
                    threading.Thread(target=self._carry_answers, args=(near, far, waiting), daemon=True).start()
                while True:
                    exchange = Exchange(sender, self.node, frames.receive(near))
                    self.traffic.exchanges.append(exchange)
                    self.traffic.apply(self.traffic.before, exchange)
                    if exchange.reply:
                        frames.send(near, exchange.reply)
                    else:
                        waiting.append(exchange)
                        frames.send(far, exchange.frame)
            hang_up(near, far)

    def _carry_answers(self, near: socket.socket, far: socket.socket, waiting: list[Exchange]) -> None:
        with contextlib.suppress(OSError):
            while True:
                reply, exchange = frames.receive(far), waiting.pop(0)
                exchange.answered, exchange.reply = time.monotonic(), reply
                self.traffic.apply(self.traffic.after, exchange)
                frames.send(near, exchange.reply)
        hang_up(near, far)
