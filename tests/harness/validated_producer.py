"""usage: validated_producer.py BOOTSTRAP REGISTRY_URL

Produces keys and values of each schema type to validated topics, with each subject name strategy, and with the id before the
payload or the GUID in a header. Exits with 1 if such a record is rejected, or if an unframed one is not."""

from __future__ import annotations

import itertools
import json
import sys
from typing import Any

import confluent_kafka as kafka
from confluent_kafka import admin, serialization
from confluent_kafka import schema_registry as sr
from confluent_kafka.schema_registry import avro, json_schema, protobuf
from google.protobuf import descriptor_pb2, descriptor_pool, message_factory  # type: ignore[import-untyped,unused-ignore]

STRATEGIES = {"Topic": "topic", "Record": "record", "TopicRecord": "topic_record"}
KINDS, PARTS = ("avro", "json", "protobuf"), ("key", "value")


def serializer_and_value(kind: str, client: Any, settings: dict[str, object]) -> tuple[Any, object]:
    if kind == "avro":
        return avro.AvroSerializer(client, json.dumps({"type": "record", "name": "Order", "namespace": "shop", "fields": []}), conf=settings), {}
    if kind == "json":
        return json_schema.JSONSerializer(json.dumps({"title": "Invoice", "type": "object"}), client, conf=settings), {}
    messages = [{"name": "First"}, {"name": "Outer", "nested_type": [{"name": "Inner"}]}]
    pool = descriptor_pool.DescriptorPool()
    pool.Add(descriptor_pb2.FileDescriptorProto(name="shop.proto", package="shop", syntax="proto3", message_type=messages))
    inner = message_factory.GetMessageClass(pool.FindMessageTypeByName("shop.Outer.Inner"))
    return protobuf.ProtobufSerializer(inner, client, settings), inner()


def create_topics(bootstrap: str) -> None:
    topics = []
    for strategy, kind in itertools.product(STRATEGIES, KINDS):
        config = {f"confluent.{part}.schema.validation": "true" for part in PARTS}
        config |= {f"confluent.{part}.subject.name.strategy": f"io.confluent.kafka.serializers.subject.{strategy}NameStrategy" for part in PARTS}
        topics.append(admin.NewTopic(strategy + kind, 1, 1, config=config))
    client = admin.AdminClient({"bootstrap.servers": bootstrap})
    for future in client.create_topics(topics).values():
        future.result()


def check_transactions(bootstrap: str, valid: bytes) -> None:
    """librdkafka skips a sequence number after a rejected batch, so the next transaction may fail too, as with Apache Kafka."""
    producer = kafka.Producer({"bootstrap.servers": bootstrap, "transactional.id": "shop"})
    producer.init_transactions()

    def error_of(*values: bytes) -> Any:
        producer.begin_transaction()
        try:
            for value in values:
                producer.produce("Topicavro", value)
                producer.flush()
            producer.commit_transaction()
        except kafka.KafkaException as error:
            assert error.args[0].txn_requires_abort(), error
            producer.abort_transaction()
            return error.args[0].code()
        return None

    assert error_of(valid, b"plain") == kafka.KafkaError.INVALID_RECORD
    assert error_of(valid) in (None, kafka.KafkaError.OUT_OF_ORDER_SEQUENCE_NUMBER)
    assert error_of(valid) is None


def main(bootstrap: str, url: str) -> None:
    create_topics(bootstrap)
    client, producer = sr.SchemaRegistryClient({"url": url}), kafka.Producer({"bootstrap.servers": bootstrap, "enable.idempotence": True})
    results: list[tuple[str, Any]] = []

    def report(error: Any, message: Any) -> None:
        results.append((message.topic(), error))

    for strategy, kind, place in itertools.product(STRATEGIES, KINDS, ("prefix", "header")):
        settings = {"subject.name.strategy": getattr(sr, STRATEGIES[strategy] + "_subject_name_strategy")}
        serialize, value = serializer_and_value(kind, client, settings | {"schema.id.serializer": getattr(sr, place + "_schema_id_serializer")})
        headers: list[tuple[str, bytes]] = []
        parts = {part: serialize(value, serialization.SerializationContext(strategy + kind, part, headers)) for part in PARTS}
        assert len(headers) == (2 if place == "header" else 0)
        producer.produce(strategy + kind, headers=headers, on_delivery=report, **parts)
    producer.flush()
    assert [error for _, error in results] == [None] * 18, results
    producer.produce("Topicavro", b"plain", on_delivery=report)
    producer.flush()
    assert results[-1][1].code() == kafka.KafkaError.INVALID_RECORD, results[-1]
    check_transactions(bootstrap, b"\0" + client.get_latest_version("Topicavro-value").schema_id.to_bytes(4))


if __name__ == "__main__":
    main(*sys.argv[1:])
