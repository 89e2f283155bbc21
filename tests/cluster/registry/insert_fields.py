"""INSERT into a topic whose schema has fields with the names of the record's own columns."""

from __future__ import annotations

import json
from typing import Any

from tests.harness.checks import must, require_equal
from tests.harness.nodes import Cluster
from tests.harness.registry import SMALL, avro_record, start_registries
from tests.harness.scenario import Tier, scenario


def only_record(cluster: Cluster, topic: str) -> Any:
    return json.loads(must(cluster, "consume", topic, "--exit", "--decode", "--json"))


@scenario(Tier.CI, nodes="Rbc", settings=SMALL, start=False)
def insert_fills_a_field_that_is_named_like_a_part_of_the_record(cluster: Cluster) -> list[str]:
    registry = start_registries(cluster)[0]
    fields = {"key": "string", "timestamp": "long", "headers": "string"}
    schemas = {
        "AVRO": json.dumps(["null", avro_record("Reading", **fields)]),
        "PROTOBUF": 'syntax = "proto3"; message Reading { string key = 1; int64 timestamp = 2; string headers = 3; }',
        "JSON": json.dumps({"allOf": [{"properties": {"key": {}, "timestamp": {}}}], "required": ["headers"]}),
    }
    for kind, text in schemas.items():
        cluster.create(kind, replicas=1)
        registry.register(f"{kind}-value", text, kind)
        must(cluster, "sql", f"INSERT INTO {kind} (key, timestamp, headers) VALUES ('a', 1000, 'text')")
        record = only_record(cluster, kind)
        found = (record["key"], record["timestamp"], record["value"])
        require_equal(kind, found, ("a", 1000, {"key": "a", "timestamp": 1000, "headers": "text"}))
    cluster.create("t", replicas=1)
    registry.register("t-value", avro_record("Reading", timestamp="string"))
    must(cluster, "sql", "INSERT INTO t (key, timestamp) VALUES ('a', 'noon')")
    require_equal("a time as text", only_record(cluster, "t")["value"], {"timestamp": "noon"})
    return []
