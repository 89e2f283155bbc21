"""Logs with offsets that belong to a batch but have no record, as in a mirrored topic.

A layout has a word for each batch: "3" has three records, "0+5" is an empty batch over five offsets, and "3+5" has three records and a
last offset delta that is raised by five. "|" begins a segment, whose timestamps are a minute later."""

from __future__ import annotations

import ctypes
import gzip
import socket
import struct
import time
from dataclasses import dataclass

from tests.harness.checks import PATIENCE, wait_until
from tests.harness.frames import PRODUCE, call, crc32c, varint
from tests.harness.nodes import Node

CODECS = ("none", "gzip", "snappy", "lz4", "zstd")
WIDEST = f"0+{2**31 - 1}"
SOURCE = "site-a/source/" + "A" * 22
MIRRORED = ("--config", f"ringmain.mirror={SOURCE}")


def value_at(offset: int) -> str:
    return f"{offset:040}"


def _compress(codec: str, data: bytes) -> bytes:
    if codec in ("none", "gzip"):
        return gzip.compress(data) if codec == "gzip" else data
    library, to = ctypes.CDLL(f"lib{codec}.so.1"), ctypes.create_string_buffer(2 * len(data) + 1000)
    room, size = ctypes.c_size_t(len(to)), ctypes.c_size_t(len(data))
    if codec == "snappy":
        library.snappy_compress(data, size, to, ctypes.byref(room))
        return to.raw[: room.value]
    length = (library.ZSTD_compress if codec == "zstd" else library.LZ4F_compressFrame)(to, room, data, size, None)
    return to.raw[:length]


def _record(base: int, delta: int) -> bytes:
    """The key is the record's place in its batch."""
    fields = (str(delta).encode(), value_at(base + delta).encode())
    body = b"\0\0" + varint(2 * delta) + b"".join(varint(2 * len(field)) + field for field in fields) + b"\0"
    return varint(2 * len(body)) + body


def _batch(base: int, count: int, covered: int, codec: str, timestamp: int) -> bytes:
    attributes = CODECS.index(codec) if count else 0
    rest = struct.pack(">hiqqqhii", attributes, count + covered - 1, timestamp if count else 0, timestamp, -1, -1, -1, count)
    rest += _compress(codec, b"".join(_record(base, delta) for delta in range(count))) if count else b""
    return struct.pack(">qiibI", base, len(rest) + 9, 0, 2, crc32c(rest)) + rest


def _compact(data: bytes) -> bytes:
    return varint(len(data) + 1) + data


def _only_tag(data: bytes) -> bytes:
    return b"\1" + varint(1000) + varint(len(_compact(data))) + _compact(data)


@dataclass
class CoveredLog:
    topic: str
    layout: str
    codec: str = "none"

    def __post_init__(self) -> None:
        self.segments: dict[int, bytes] = {}  # by base offset
        self.offsets: list[int] = []  # of the records
        self.end = 0
        began_ms = int(time.time() - 3600) * 1000
        for segment in self.layout.split("|"):
            base, data = self.end, b""
            for word in segment.split():
                count, covered, *_ = map(int, f"{word}+0".split("+"))
                data += _batch(self.end, count, covered, self.codec, began_ms + 60000 * len(self.segments))
                self.offsets += range(self.end, self.end + count)
                self.end += count + covered
            self.segments[base] = data

    def write(self, node: Node) -> None:
        """Into partition 0 of the topic, which is empty. The node is stopped."""
        folder = node.data / f"{self.topic}-0"
        for path in folder.glob("0*"):
            path.unlink()
        (folder / "leader-epoch-checkpoint").write_text("0\n1\n0 0\n")
        for base, data in self.segments.items():
            (folder / f"{base:020}.log").write_bytes(data)

    def append(self, leader: Node) -> None:
        """As the mirror does it, to a topic that was created with MIRRORED. The broker decides where segments begin."""
        address = b"\2" + _compact(self.topic.encode()) + b"\2" + bytes(4)
        body = struct.pack(">xxhi", -1, PATIENCE * 1000) + address + _compact(b"")
        body += _only_tag(b"".join(self.segments.values())) + _only_tag(SOURCE.encode()) + b"\0"
        with socket.create_connection((leader.host, leader.port), PATIENCE) as connection:
            wait_until(lambda: call(connection, PRODUCE, 9, body)[5:].startswith(address + bytes(2)), f"{self.topic} takes the batches")

    def extend(self, count: int) -> str:
        """The lines that the caller has to produce."""
        added = range(self.end, self.end + count)
        self.offsets += added
        self.end += count
        return "".join(value_at(offset) + "\n" for offset in added)

    def records(self, start: int = 0) -> list[str]:
        return [f"{offset} {value_at(offset)}" for offset in self.offsets if offset >= start]
