"""Applies the rules of fields.py to the responses on a connection, and counts how often each rule has applied."""

from __future__ import annotations

import socket
import threading
from collections import Counter
from collections.abc import Callable

from tests.harness import frames, wire
from tests.harness.nodes import Node
from tests.harness.wire import Fields
from tests.histories import fields
from tests.histories.messages import batches, decode


def _readable(value: object) -> object:
    """With the offsets of the batches instead of their bytes."""
    if isinstance(value, dict):
        return {name: [batch.offset for batch in batches(each or b"")] if name == "Records" else _readable(each) for name, each in value.items()}
    return list(map(_readable, value)) if isinstance(value, list) else value


class RuleCounts:
    """Several threads may use it."""

    def __init__(self, report: Callable[[str, int, str], None]) -> None:
        """`report` gets each broken rule, the node and a description."""
        self.report = report
        self._applied: Counter[str] = Counter()
        self._lock = threading.Lock()

    def add(self, verdicts: list[tuple[str, bool]], node: int, *evidence: object) -> None:
        with self._lock:
            self._applied.update(rule for rule, _ in verdicts)
        for rule in sorted({rule for rule, holds in verdicts if not holds}):
            self.report(rule, node, " ".join(str(_readable(each)) for each in evidence))

    def applied(self) -> dict[str, int]:
        with self._lock:
            return dict(sorted(self._applied.items()))


class ResponseChecker:
    """For one connection."""

    def __init__(self, node: int, counts: RuleCounts) -> None:
        self.node, self.counts = node, counts
        self._sessions: dict[int, fields.FetchSession] = {}

    def check(self, api: str, version: int, request: Fields, response: Fields) -> None:
        verdicts = list(fields.check(api, request, response, self._sessions))
        session = self._sessions.get(request.get("SessionId", 0), "")
        self.counts.add(verdicts, self.node, f"{api} v{version}", request, "got", response, session)


class CheckedConnection:
    """To a broker itself, not through the proxy."""

    def __init__(self, node: Node, counts: RuleCounts, seconds: float = 5) -> None:
        self._checker = ResponseChecker(node.id, counts)
        self._socket = socket.create_connection((node.host, node.port), seconds)

    def call(self, api: str, version: int, body: Fields) -> Fields:
        frame = wire.pack(api, "Request", version, 1, body)
        frames.send(self._socket, frame)
        response = decode(api, "Response", version, frames.receive(self._socket))
        self._checker.check(api, version, decode(api, "Request", version, frame), response)
        return response

    def close(self) -> None:
        self._socket.close()
