"""The requests that start and watch an event. Starting a tool for each would take more CPU time than the measured load does."""

from __future__ import annotations

import io
import socket
import struct
from collections.abc import Iterable, Mapping, Sequence
from typing import NamedTuple

from tail_client import PATIENCE_S

from tests.harness import frames
from tests.harness.frames import string, varint
from tests.harness.nodes import Node

OFFSET_COMMIT, OFFSET_FETCH, FIND_COORDINATOR, DELETE_TOPICS, ALTER_REPLICA_LOG_DIRS = 8, 9, 10, 20, 34
ELECT_LEADERS, INCREMENTAL_ALTER_CONFIGS, ALTER_PARTITION_REASSIGNMENTS = 43, 44, 45
TIMEOUT = struct.pack(">i", PATIENCE_S * 1000)
LATEST_TIERED = -5
Assignment = Sequence[Sequence[int]]  # the replicas of each partition


class Partition(NamedTuple):
    leader: int
    replicas: list[int]
    isr: list[int]


class Response(io.BytesIO):
    def number(self, size: int = 4) -> int:
        return int.from_bytes(self.read(size), "big", signed=True)

    def numbers(self) -> list[int]:
        return [self.number() for _ in range(self.number())]

    def skip(self, size: int = 0, strings: int = 0) -> Response:
        self.read(size)
        for _ in range(strings):
            self.read(max(0, self.number(2)))
        return self

    def require_success(self, what: str) -> None:
        if code := self.number(2):
            raise RuntimeError(f"{what} has failed with error code {code}")


def _int32(number: int) -> bytes:
    return struct.pack(">i", number)


def _array(items: Iterable[bytes]) -> bytes:
    listed = list(items)
    return _int32(len(listed)) + b"".join(listed)


def _compact_array(items: Iterable[bytes]) -> bytes:
    listed = list(items)
    return varint(len(listed) + 1) + b"".join(listed)


def _compact_topic(topic: str, partitions: Iterable[bytes]) -> bytes:
    """An array of one topic at the end of a flexible request. Each zero is a count of tagged fields."""
    return _compact_array([varint(len(topic) + 1) + topic.encode() + _compact_array(item + b"\0" for item in partitions) + b"\0"]) + b"\0"


def _topic(topic: str, partition_count: int) -> bytes:
    return _array([string(topic) + _array(map(_int32, range(partition_count)))])


def connect(node: Node) -> socket.socket:
    return socket.create_connection((node.host, node.port), PATIENCE_S)


def _call(node: Node, key: int, version: int, body: bytes) -> Response:
    """The response after its correlation id and its throttle time, which all of these versions begin with."""
    with connect(node) as connection:
        return Response(frames.call(connection, key, version, body)).skip(8)


def partitions(node: Node, topic: str) -> list[Partition]:
    """Empty if the node does not know the topic."""
    response = _call(node, frames.METADATA, 4, _array([string(topic)]) + b"\0")
    for _ in range(response.number()):
        response.skip(4, strings=1).skip(4, strings=1)  # a broker's id, host, port and rack
    response.skip(strings=1).skip(10, strings=1).skip(1)  # the cluster, the controller, and the topic up to its partitions
    found = {response.skip(2).number(): Partition(response.number(), response.numbers(), response.numbers()) for _ in range(response.number())}
    return [found[index] for index in sorted(found)]


def create_topic(node: Node, topic: str, assignment: Assignment, settings: Mapping[str, object]) -> None:
    body = string(topic) + struct.pack(">ih", -1, -1) + _array(_int32(i) + _array(map(_int32, ids)) for i, ids in enumerate(assignment))
    body += _array(string(key) + string(str(value)) for key, value in settings.items())
    _call(node, frames.CREATE_TOPICS, 4, _array([body]) + TIMEOUT + b"\0").skip(4, strings=1).require_success(f"creating {topic}")


def delete_topic(node: Node, topic: str) -> None:
    _call(node, DELETE_TOPICS, 3, _array([string(topic)]) + TIMEOUT).skip(4, strings=1).require_success(f"deleting {topic}")


def alter_topic(node: Node, topic: str, key: str, value: object) -> None:
    resource = b"\2" + string(topic) + _array([string(key) + b"\0" + string(str(value))])
    _call(node, INCREMENTAL_ALTER_CONFIGS, 0, _array([resource]) + b"\0").skip(4).require_success(f"setting {key}")


def reassign(node: Node, topic: str, assignment: Assignment) -> None:
    body = _compact_topic(topic, (_int32(i) + _compact_array(map(_int32, ids)) for i, ids in enumerate(assignment)))
    _call(node, ALTER_PARTITION_REASSIGNMENTS, 0, b"\0" + TIMEOUT + body).skip(1).require_success(f"reassigning {topic}")


def elect_preferred_leaders(node: Node, topic: str, partition_count: int) -> None:
    _call(node, ELECT_LEADERS, 1, b"\0" + _topic(topic, partition_count) + TIMEOUT).require_success(f"an election for {topic}")


def move(node: Node, topic: str, partition_count: int, directory: str) -> None:
    response = _call(node, ALTER_REPLICA_LOG_DIRS, 1, _array([string(directory) + _topic(topic, partition_count)]))
    for _ in range(response.skip(4, strings=1).number()):
        response.skip(4).require_success(f"moving {topic}")


def last_tiered_offset(node: Node, topic: str, partition: int) -> int:
    body = struct.pack(">bib", 0, -1, 0) + _compact_topic(topic, [struct.pack(">iiq", partition, -1, LATEST_TIERED)])
    return int.from_bytes(_call(node, frames.LIST_OFFSETS, 9, body).read()[-15:-7], "big", signed=True)


def has_coordinator(node: Node, group: str) -> bool:
    return _call(node, FIND_COORDINATOR, 1, string(group) + b"\0").number(2) == 0


def commit(connections: Sequence[socket.socket], groups: Sequence[str], topic: str, partition_count: int, offset: int) -> None:
    """Each group commits this offset for all partitions, on its own connection."""
    offsets = _array([string(topic) + _array(struct.pack(">iqh", i, offset, 0) for i in range(partition_count))])
    for connection, group in zip(connections, groups, strict=True):
        connection.sendall(frames.request(OFFSET_COMMIT, 5, string(group) + _int32(-1) + string("") + offsets))
    for connection in connections:
        Response(frames.receive(connection)[-2:]).require_success("a commit")


def committed_offset(node: Node, group: str, topic: str) -> int | None:
    """Of partition 0. None while the node is not the coordinator, or is loading."""
    response = _call(node, OFFSET_FETCH, 3, string(group) + _topic(topic, 1))
    return response.skip(4, strings=1).skip(8).number(8) if response.getvalue().endswith(b"\0\0") else None
