"""Whole messages and record batches, decoded fast enough for the proxy and for the logs of a long run."""

from __future__ import annotations

import functools
import io
import re
import socket
import struct
from collections.abc import Iterator
from typing import NamedTuple

from tests.harness import wire
from tests.harness.frames import crc32c, receive, send
from tests.harness.nodes import TOP, Node
from tests.harness.wire import Fields

BATCH_HEADER = struct.Struct(">qiixIhi8xqqhii")
CRC_START = 21
TRANSACTIONAL, CONTROL = 16, 32
ERROR_NAMES = {int(code): name for code, name in re.findall(r"E\((-?\d+), (\w+),", (TOP / "core/wire/error.h").read_text())}


@functools.cache
def _codecs(api: str, side: str, version: int) -> tuple[wire.Codec, wire.Codec]:
    codecs = wire.header_of(api, side, version), wire.Codec(api + side, version)
    for codec in codecs:
        codec._has = functools.cache(codec._has)  # type: ignore[method-assign]
    return codecs


def decode(api: str, side: str, version: int, frame: bytes) -> Fields:
    header, body = _codecs(api, side, version)
    source = io.BytesIO(frame)
    header.decode(source)
    fields = body.decode(source)
    if side == "Response" and source.read(1):
        raise ValueError(f"a response to {api} v{version} has extra bytes")
    return fields


def call(node: Node, api: str, version: int, body: Fields, seconds: float = 30) -> Fields:
    """Not through the proxy."""
    with socket.create_connection((node.host, node.port), seconds) as connection:
        send(connection, wire.pack(api, "Request", version, 1, body))
        return decode(api, "Response", version, receive(connection))


def _read_signed(source: io.BytesIO) -> int:
    number = wire.read_varint(source)
    return number >> 1 ^ -(number & 1)


class Batch(NamedTuple):
    offset: int
    length: int
    leader_epoch: int
    crc: int
    attributes: int
    last_delta: int
    timestamp: int
    producer: int
    epoch: int
    sequence: int
    record_count: int
    data: bytes

    def records(self) -> Iterator[tuple[int, bytes, bytes]]:
        """The offset delta, key and value of each. The batch must not be compressed."""
        source = io.BytesIO(self.data[BATCH_HEADER.size :])
        for _ in range(self.record_count):
            record = io.BytesIO(source.read(_read_signed(source))[1:])
            _read_signed(record)  # the timestamp
            yield _read_signed(record), record.read(max(_read_signed(record), 0)), record.read(max(_read_signed(record), 0))

    def values(self) -> list[str]:
        return [value.decode(errors="replace") for _, _, value in self.records()]

    def is_intact(self) -> bool:
        return crc32c(self.data[CRC_START:]) == self.crc


def batches(data: bytes) -> Iterator[Batch]:
    """Up to a partial batch or a segment's preallocated zeros."""
    position = 0
    while position + BATCH_HEADER.size <= len(data):
        header = BATCH_HEADER.unpack_from(data, position)
        end = position + 12 + header[1]
        if header[1] <= 0 or end > len(data):
            return
        yield Batch._make((*header, data[position:end]))
        position = end


def fetched_batches(partition: Fields) -> Iterator[tuple[Batch, bool]]:
    """Each with whether it is aborted, as in the Java client's CompletedFetch."""
    ahead = sorted(((entry["FirstOffset"], entry["ProducerId"]) for entry in partition["AbortedTransactions"] or []), reverse=True)
    aborted = set()
    for batch in batches(partition["Records"] or b""):
        while ahead and ahead[-1][0] <= batch.offset + batch.last_delta:
            aborted.add(ahead.pop()[1])
        if batch.attributes & CONTROL:
            aborted.discard(batch.producer)
        yield batch, bool(batch.attributes & TRANSACTIONAL) and batch.producer in aborted
