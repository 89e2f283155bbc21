"""Produces random records with Confluent's serializers, and prints as JSON what fastavro and protobuf read from them.
It runs in its own virtual environment. usage: schema_oracle.py BOOTSTRAP REGISTRY FOLDER"""

import base64
import datetime
import decimal
import importlib
import io
import json
import random
import sys
from pathlib import Path
from typing import Any

import fastavro
import grpc_tools
from confluent_kafka import Producer
from confluent_kafka.schema_registry import Schema, SchemaReference, SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import json_format
from grpc_tools import protoc

COUNT = 200
EPOCH = datetime.datetime(1970, 1, 1, tzinfo=datetime.timezone.utc)
ADDRESS = {"type": "record", "name": "Address", "namespace": "geo", "fields": [{"name": "city", "type": "string"}]}
FIELDS: list[dict[str, Any]] = [
    {"name": "id", "type": "long"},
    {"name": "price", "type": {"type": "bytes", "logicalType": "decimal", "precision": 26, "scale": 4}},
    {"name": "note", "type": ["null", "string", "double"]},
    {"name": "ship", "type": {"type": "array", "items": "geo.Address"}},
    {"name": "blobs", "type": {"type": "map", "values": "bytes"}},
    {"name": "at", "type": {"type": "long", "logicalType": "timestamp-micros"}},
    {"name": "day", "type": {"type": "int", "logicalType": "date"}},
]
LATER = {"name": "state", "type": {"type": "enum", "name": "State", "symbols": ["NEW", "PAID"]}, "default": "NEW"}
PROTO_FILES = {
    "place.proto": 'syntax = "proto3"; package geo; message Place { string city = 1; repeated sint64 path = 2; }',
    "order.proto": """syntax = "proto3"; package shop; import "place.proto"; import "google/protobuf/timestamp.proto";
        message Unused {}
        message Outer { map<string, int32> counts = 1; message Order {
          enum State { NEW = 0; PAID = 3; }
          int32 id = 1; fixed32 code = 2; double weight = 3; bytes blob = 4; State state = 5; optional bool rush = 6;
          map<int32, geo.Place> stops = 7; oneof pay { string card = 8; sfixed32 points = 9; }
          repeated Order parts = 10; google.protobuf.Timestamp at = 11; } }""",
}
chance = random.Random(1)


def text() -> str:
    return "".join(chance.choices('ab"\\\n\0é€😀', k=chance.randrange(6)))


def integer(bits: int) -> int:
    limit = 1 << chance.randrange(bits)
    return chance.randrange(-limit, limit)


def avro_order() -> dict[str, Any]:
    return {
        "id": integer(64),
        "price": decimal.Decimal(integer(80)).scaleb(-4),
        "note": chance.choice([None, text(), chance.random() * 10 ** chance.randrange(-30, 30)]),
        "ship": [{"city": text()} for _ in range(chance.randrange(3))],
        "blobs": {text(): chance.randbytes(chance.randrange(5)) for _ in range(chance.randrange(3))},
        "at": EPOCH + datetime.timedelta(microseconds=integer(55)),
        "day": EPOCH.date() + datetime.timedelta(days=integer(19)),
        "state": chance.choice(["NEW", "PAID"]),
    }


def plain(value: Any) -> Any:
    """The JSON form of what fastavro returns; a decimal is compared as its digits."""
    if isinstance(value, bytes):
        return base64.b64encode(value).decode()
    if isinstance(value, datetime.datetime):
        return value.isoformat(timespec="microseconds").replace("+00:00", "Z")
    return {"decimal": format(value, "f")} if isinstance(value, decimal.Decimal) else value.isoformat()


def avro_records(registry: SchemaRegistryClient) -> list[tuple[bytes, Any]]:
    registry.register_schema("geo/address v", Schema(json.dumps(ADDRESS), "AVRO"))
    records = []
    for fields in (FIELDS, [*FIELDS, LATER]):
        schema = {"type": "record", "name": "Order", "namespace": "shop", "fields": fields}
        references = [SchemaReference("geo.Address", "geo/address v", 1)]
        serialize = AvroSerializer(registry, Schema(json.dumps(schema), "AVRO", references))
        for _ in range(COUNT):
            framed = serialize(avro_order(), SerializationContext("avro", MessageField.VALUE))
            whole = json.loads(json.dumps(schema).replace('"geo.Address"', json.dumps(ADDRESS)))
            records.append((framed, fastavro.schemaless_reader(io.BytesIO(framed[5:]), whole)))
    return records


def fill(order: Any, depth: int) -> Any:
    order.id, order.code, order.weight = integer(32), abs(integer(32)), chance.choice([0, chance.random()])
    order.blob, order.state = chance.randbytes(chance.randrange(4)), chance.choice([0, 3, 5])
    for name, value in (("rush", False), ("card", text()), ("points", integer(32))):
        if chance.random() < 0.5:
            setattr(order, name, value)
    for _ in range(chance.randrange(3)):
        place = order.stops[integer(32)]
        place.city = text()
        place.path.extend(integer(64) for _ in range(chance.randrange(4)))
    if chance.random() < 0.5:
        order.at.seconds, order.at.nanos = integer(35), chance.randrange(1, 1000) * 1000 ** chance.randrange(3)
    for _ in range(chance.randrange(depth + 1)):
        fill(order.parts.add(), depth - 1)
    return order


def with_numbers(order: dict[str, Any]) -> dict[str, Any]:
    """Protobuf's JSON mapping quotes 64-bit integers, and varies the number of a time's fraction digits."""
    if "at" in order:
        seconds, _, fraction = order["at"].removesuffix("Z").partition(".")
        order["at"] = f"{seconds}.{fraction:0<9}Z"
    for place in order["stops"].values():
        place["path"] = [int(step) for step in place["path"]]
    order["parts"] = [with_numbers(part) for part in order["parts"]]
    return order


def protobuf_records(registry: SchemaRegistryClient, folder: Path) -> list[tuple[bytes, Any]]:
    """Each message is written twice: with the descriptor that the serializer registers, and with the text."""
    for name, content in PROTO_FILES.items():
        (folder / name).write_text(content)
    common = Path(grpc_tools.__file__).parent / "_proto"
    assert protoc.main(["protoc", f"-I{folder}", f"-I{common}", f"--python_out={folder}", *PROTO_FILES]) == 0
    sys.path.insert(0, str(folder))
    kind = importlib.import_module("order_pb2").Outer.Order
    serialize = ProtobufSerializer(kind, registry, {"use.deprecated.format": False})
    registry.register_schema("place-text", Schema(PROTO_FILES["place.proto"], "PROTOBUF"))
    references = [SchemaReference("place.proto", "place-text", 1)]
    text_id = registry.register_schema("order-text", Schema(PROTO_FILES["order.proto"], "PROTOBUF", references))
    records = []
    for _ in range(COUNT):
        order = fill(kind(), 2)
        framed = serialize(order, SerializationContext("protobuf", MessageField.VALUE))
        read = json_format.MessageToDict(order, always_print_fields_with_no_presence=True,
                                         preserving_proto_field_name=True)
        records += [(framed, with_numbers(read)), (b"\0" + text_id.to_bytes(4, "big") + framed[5:], read)]
    return records


def main() -> None:
    registry = SchemaRegistryClient({"url": sys.argv[2]})
    producer = Producer({"bootstrap.servers": sys.argv[1], "enable.idempotence": True})
    for framed, expected in avro_records(registry) + protobuf_records(registry, Path(sys.argv[3])):
        producer.produce("orders", framed, partition=0)
        print(json.dumps(expected, default=plain))
    assert producer.flush(60) == 0


if __name__ == "__main__":
    main()
