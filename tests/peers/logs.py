"""Record batches read from a node's files."""

from __future__ import annotations

import io
import struct
from dataclasses import dataclass

from tests.harness.nodes import Node
from tests.harness.topics import batches
from tests.harness.wire import Codec, Fields, read_varint

METADATA = "__cluster_metadata"
LEADER_CHANGE, KRAFT_VERSION, VOTERS = 2, 5, 6  # types of control records
HEADER_BYTES, TRANSACTIONAL, CONTROL = 61, 0x10, 0x20


@dataclass
class Batch:
    offset: int
    end: int
    epoch: int
    data: bytes

    def controls(self) -> dict[int, bytes]:
        """Values by type."""
        found, source = {}, io.BytesIO(self.data[HEADER_BYTES:])
        for _ in range(self.end - self.offset if self.data[22] & CONTROL else 0):
            record = io.BytesIO(source.read(read_varint(source) // 2))
            kind = record.read(8)[-1]  # attributes, two deltas, the key's length, the key
            found[kind] = record.read(read_varint(record) // 2)
        return found


def log_of(node: Node, topic: str = METADATA) -> list[Batch]:
    found, data, at = [], batches(node, topic), 0
    while at + HEADER_BYTES <= len(data):
        offset, size, epoch, last = struct.unpack_from(">qii7xi", data, at)
        found.append(Batch(offset, offset + last + 1, epoch, data[at : at + 12 + size]))
        at += 12 + size
    return found


def voter_sets(node: Node) -> list[list[Fields]]:
    values = [each.controls().get(VOTERS) for each in log_of(node)]
    return [Codec("VotersRecord", 0).decode(io.BytesIO(value))["Voters"] for value in values if value]


def snapshots(node: Node) -> dict[tuple[int, int], bytes]:
    """By end offset and epoch."""
    paths = node.data.glob(f"{METADATA}-0/*.checkpoint")
    return {(int(path.stem[:20]), int(path.stem[21:])): path.read_bytes() for path in paths}
