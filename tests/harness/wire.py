"""Kafka's messages as dictionaries, by the schemas in Apache's own jar: nothing here shares a mistake with the broker's codec."""

from __future__ import annotations

import enum
import functools
import io
import json
import re
import socket
import struct
import zipfile
from typing import Any

from tests.harness.frames import receive, send, varint
from tests.harness.nodes import KAFKA
from tests.harness.results import Skip

Fields = dict[str, Any]
NUMBERS = {"bool": "?", "int8": "b", "int16": "h", "uint16": "H", "int32": "i", "int64": "q", "float64": "d"}
TOPICS = ("Topics", "TopicData", "Responses")
PARTITIONS = ("Partitions", "PartitionData", "PartitionResponses")


class Code(enum.IntEnum):
    UNKNOWN_SERVER_ERROR = -1
    OFFSET_OUT_OF_RANGE = 1
    UNKNOWN_TOPIC_OR_PARTITION = 3
    NOT_LEADER_OR_FOLLOWER = 6
    REQUEST_TIMED_OUT = 7
    COORDINATOR_LOAD_IN_PROGRESS = 14
    NOT_COORDINATOR = 16
    NOT_ENOUGH_REPLICAS = 19
    ILLEGAL_GENERATION = 22
    INCONSISTENT_GROUP_PROTOCOL = 23
    UNKNOWN_MEMBER_ID = 25
    TOPIC_AUTHORIZATION_FAILED = 29
    UNSUPPORTED_VERSION = 35
    INVALID_REQUEST = 42
    INVALID_PRODUCER_EPOCH = 47
    CONCURRENT_TRANSACTIONS = 51
    NON_EMPTY_GROUP = 68
    GROUP_ID_NOT_FOUND = 69
    FENCED_LEADER_EPOCH = 74
    UNKNOWN_LEADER_EPOCH = 75
    STALE_BROKER_EPOCH = 77
    OFFSET_NOT_AVAILABLE = 78
    INVALID_UPDATE_VERSION = 95
    SNAPSHOT_NOT_FOUND = 98
    UNKNOWN_TOPIC_ID = 100
    DUPLICATE_BROKER_REGISTRATION = 101
    INCONSISTENT_CLUSTER_ID = 104
    INELIGIBLE_REPLICA = 107
    STALE_MEMBER_EPOCH = 113
    TRANSACTION_ABORTABLE = 120
    INVALID_VOTER_KEY = 125
    DUPLICATE_VOTER = 126
    VOTER_NOT_FOUND = 127
    REBOOTSTRAP_REQUIRED = 129


@functools.cache
def schemas() -> dict[str, Fields]:
    path = next(KAFKA.glob("kafka-clients-*.jar"), None)
    if path is None:
        raise Skip("needs the schemas in Apache Kafka's jars (tests/support/kafka_jars.sh)")
    with zipfile.ZipFile(path) as jar:
        texts = [jar.read(name).decode() for name in jar.namelist() if name.endswith(".json")]
    return {schema["name"]: schema for schema in (json.loads(re.sub(r"(?m)^\s*//.*", "", text)) for text in texts)}


@functools.cache
def apis() -> dict[int, str]:
    return {s["apiKey"]: name.removesuffix("Request") for name, s in schemas().items() if s["type"] == "request"}


def newest(api: str) -> int:
    schema = schemas()[api + "Request"]
    return int(schema["validVersions"].split("-")[-1]) - bool(schema.get("latestVersionUnstable"))


def read_varint(source: io.BytesIO) -> int:
    byte = source.read(1)[0]
    return byte if byte < 128 else byte & 127 | read_varint(source) << 7


class Codec:
    """Of one message in one version."""

    def __init__(self, name: str, version: int) -> None:
        self.schema, self.version = schemas()[name], version
        self.common = {shared["name"]: shared["fields"] for shared in self.schema.get("commonStructs", [])}
        self.is_flexible = self._has(self.schema["flexibleVersions"])

    def _has(self, versions: str) -> bool:
        ends = [int(end) for end in re.findall(r"\d+", versions)]
        return bool(ends) and ends[0] <= self.version and (versions.endswith("+") or self.version <= ends[-1])

    def members(self, field: Fields, kind: str) -> list[Fields]:
        return [m for m in field.get("fields", self.common.get(kind, [])) if self._has(m.get("versions", "0+"))]

    def _may_be_null(self, field: Fields, kind: str) -> bool:
        return kind == field["type"] and self._has(field.get("nullableVersions", "none"))

    def _length_form(self, field: Fields, kind: str) -> str:
        """Empty: a varint."""
        if self.is_flexible and field.get("flexibleVersions") != "none":
            return ""
        return ">h" if kind == "string" else ">i"

    def _default(self, field: Fields) -> Any:
        kind, text = field["type"], str(field.get("default", "")).lower()
        if text == "null":
            return None
        if kind in NUMBERS:
            return text == "true" if kind == "bool" else int(text or "0", 0)
        if kind[0].isupper():
            return {member["name"]: self._default(member) for member in self.members(field, kind)}
        return {"string": text, "uuid": bytes(16), "bytes": b"", "records": b""}.get(kind, [])

    def _write(self, field: Fields, kind: str, value: Any) -> bytes:
        if kind in NUMBERS:
            return struct.pack(">" + NUMBERS[kind], value)
        if kind == "uuid":
            return bytes(value)
        if kind[0].isupper():
            if value is None:
                return b"\xff"
            return b"\1" * self._may_be_null(field, kind) + self._write_struct(self.members(field, kind), value)
        value = value.encode() if isinstance(value, str) else value
        form, length = self._length_form(field, kind), -1 if value is None else len(value)
        if kind.startswith("[]"):
            value = b"".join(self._write(field, kind[2:], item) for item in value or [])
        return (struct.pack(form, length) if form else varint(length + 1)) + (value or b"")

    def _write_struct(self, members: list[Fields], values: Fields) -> bytes:
        plain, tagged = b"", {}
        for member in members:
            data = self._write(member, member["type"], values.get(member["name"], self._default(member)))
            if "tag" not in member:
                plain += data
            elif member["name"] in values:
                tagged[int(member["tag"])] = varint(len(data)) + data
        tags = varint(len(tagged)) + b"".join(varint(tag) + tagged[tag] for tag in sorted(tagged))
        return plain + tags * self.is_flexible

    def _read(self, field: Fields, kind: str, source: io.BytesIO) -> Any:
        if kind in NUMBERS:
            return struct.unpack(">" + NUMBERS[kind], source.read(struct.calcsize(NUMBERS[kind])))[0]
        if kind == "uuid":
            return source.read(16)
        if kind[0].isupper():
            if self._may_be_null(field, kind) and source.read(1) == b"\xff":
                return None
            return self._read_struct(self.members(field, kind), source)
        form = self._length_form(field, kind)
        length = struct.unpack(form, source.read(struct.calcsize(form)))[0] if form else read_varint(source) - 1
        if length < 0:
            return None
        if kind.startswith("[]"):
            return [self._read(field, kind[2:], source) for _ in range(length)]
        return source.read(length).decode() if kind == "string" else source.read(length)

    def _read_struct(self, members: list[Fields], source: io.BytesIO) -> Fields:
        values = {m["name"]: self._default(m) if "tag" in m else self._read(m, m["type"], source) for m in members}
        tagged = {int(member["tag"]): member for member in members if "tag" in member}
        for _ in range(read_varint(source) if self.is_flexible else 0):
            tag = read_varint(source)
            if tag >= 1000:  # Ringmain's own, which Kafka's schemas lack
                source.read(read_varint(source))
                continue
            member = tagged[tag]
            values[member["name"]] = self._read(member, member["type"], io.BytesIO(source.read(read_varint(source))))
        return values

    def encode(self, values: Fields) -> bytes:
        """What is not given has its default; what the message does not have is passed over."""
        return self._write_struct(self.members(self.schema, ""), values)

    def decode(self, source: io.BytesIO) -> Fields:
        return self._read_struct(self.members(self.schema, ""), source)


def one(**fields: Any) -> Fields:
    """A message about one partition of one topic: each field counts at the level that has it."""
    outer = {name: value for name, value in fields.items() if name != "ErrorCode"}
    return outer | dict.fromkeys(TOPICS, [outer | dict.fromkeys(PARTITIONS, [fields])])


def flat(message: Fields) -> Fields:
    """With the fields of its first topic and partition; ErrorCode is the outermost that there is."""
    firsts = (message[name][0] for name in TOPICS + PARTITIONS if message.get(name))
    inner = next((flat(first) for first in firsts if isinstance(first, dict)), {})  # some list only partition numbers
    return message | inner | {"ErrorCode": message.get("ErrorCode") or inner.get("ErrorCode", 0)}


def header_of(api: str, side: str, version: int) -> Codec:
    is_flexible = Codec(api + side, version).is_flexible
    return Codec(side + "Header", 1 + is_flexible if side == "Request" else is_flexible and api != "ApiVersions")


def pack(api: str, side: str, version: int, correlation: int, body: Fields) -> bytes:
    key = schemas()[api + side]["apiKey"]
    header = {"RequestApiKey": key, "RequestApiVersion": version, "CorrelationId": correlation, "ClientId": "test"}
    return header_of(api, side, version).encode(header) + Codec(api + side, version).encode(body)


def unpack(api: str, side: str, version: int, frame: bytes) -> Fields:
    source = io.BytesIO(frame)
    header_of(api, side, version).decode(source)
    return flat(Codec(api + side, version).decode(source))


def call(address: tuple[str, int], api: str, body: Fields, version: int | None = None, source: str = "") -> Fields:
    version = newest(api) if version is None else version
    with socket.create_connection(address, 40, (source, 0) if source else None) as connection:
        send(connection, pack(api, "Request", version, 1, body))
        return unpack(api, "Response", version, receive(connection))
