"""Which Avro and JSON schemas the registry finds equal, compatible or too expensive."""

from __future__ import annotations

import collections
import json
import subprocess
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from tests.harness.checks import difference
from tests.harness.nodes import KAFKA, TOP, Cluster
from tests.harness.programs import maven_file
from tests.harness.registry import SMALL, Registry, avro_record, python_clients, schema_body, start_registries
from tests.harness.scenario import Need, Tier, scenario
from tests.harness.schema_pairs import AvroPairs, JsonPairs

TEXT, NUMBER, NULL, CLOSED = {"type": "string"}, {"type": "number"}, {"type": "null"}, {"additionalProperties": False}
EVENTS = [{"type": "object", "properties": {"kind": {"const": kind}}, "required": ["kind"]} for kind in "abc"]
OPEN_EVENTS = [{"type": "object", "properties": {"id": TEXT, name: TEXT}, "required": ["id", name]} for name in "abc"]
CLOSED_EVENTS = [{"type": "object", "properties": {"id": TEXT, name: TEXT}, **CLOSED} for name in "abc"]
# A narrow schema, a wide one, and where the change from wide to narrow is refused.
JSON_RULES: list[tuple[object, object, str]] = [
    ({"type": "integer"}, NUMBER, ""),
    ({"enum": [1]}, {"enum": [2, 1]}, ""),
    ({"exclusiveMinimum": 1}, {"minimum": 1}, "/exclusiveMinimum"),
    ({"maximum": 2**64}, {"maximum": 2**64 + 1}, "/maximum"),
    ({"maxLength": 1}, {"maxLength": 2}, "/maxLength"),
    ({"minItems": 1}, {}, "/minItems"),
    ({"pattern": "^a"}, {}, "/pattern"),
    ({"multipleOf": 0.3}, {"multipleOf": 0.1}, "/multipleOf"),
    ({"required": ["a"]}, {}, "/required"),
    ({"properties": {"a": {}}, "required": ["a"]}, {"properties": {"b": {"default": 1}}, "required": ["b"]}, "/required"),
    (CLOSED, {"additionalProperties": TEXT}, "/additionalProperties"),
    ({"properties": {"a": TEXT}}, {}, "/properties/a"),
    (CLOSED, {"properties": {"a": TEXT}, **CLOSED}, "/additionalProperties/a"),
    ({"items": [TEXT], "additionalItems": False}, {"items": TEXT}, "/additionalItems"),
    ({"anyOf": [TEXT]}, {"anyOf": [NUMBER, TEXT]}, "/anyOf"),
    ({"type": ["string", "null"]}, {"oneOf": [NULL, NUMBER, TEXT]}, ""),
    ({"oneOf": EVENTS[:2]}, {"oneOf": EVENTS}, "/oneOf"),
    ({"oneOf": OPEN_EVENTS[:2]}, {"oneOf": OPEN_EVENTS}, "/oneOf"),
    ({"oneOf": CLOSED_EVENTS[1:]}, {"oneOf": CLOSED_EVENTS}, "/oneOf"),
    ({"oneOf": [OPEN_EVENTS[0], {"type": "object", "required": ["id"]}], **OPEN_EVENTS[0]}, OPEN_EVENTS[0], "/oneOf"),
    ({"oneOf": [NULL, {**TEXT, "maxLength": 1}]}, {"oneOf": [NULL, TEXT]}, "/oneOf/1/maxLength"),
    ({"allOf": [TEXT, {"minLength": 1}]}, {"allOf": [TEXT]}, "/allOf/1/minLength"),
]
FIND_COUNTEREXAMPLES = """
import json, sys, jsonschema
pairs, values = json.load(sys.stdin)
for pair in pairs:
    reader, writer = map(jsonschema.Draft202012Validator, pair)
    for value in values:
        if not reader.is_valid(value) and writer.is_valid(value):
            print("only the second schema accepts", json.dumps(value), json.dumps(pair))
"""


def avro_jar() -> Path:
    return maven_file("org.apache.avro:avro:1.12.2")


def verdict(registry: Registry, subject: str, reader: object, kind: str) -> str:
    response = registry.call("POST", f"/compatibility/subjects/{subject}/versions/1", schema_body(reader, kind))
    return "INVALID" if response.code == 42201 else "COMPATIBLE" if response.json["is_compatible"] else "INCOMPATIBLE"


@scenario(Tier.CI, needs=[Need.KAFKA], nodes="Rbc", settings=SMALL, start=False, prepare=avro_jar)
def avro_verdicts_and_texts_equal_those_of_apache_avro(cluster: Cluster) -> list[str]:
    generator = AvroPairs(seed=1)
    pairs = [generator.pair() for _ in range(1250)]
    java = ["java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", f"{avro_jar()}:{KAFKA}/*"]
    lines = "".join(f"{reader}\t{writer}\n" for reader, writer in pairs)
    expected = subprocess.check_output([*java, TOP / "tests/cluster/clients/AvroVerdicts.java"], input=lines, encoding="utf-8").splitlines()
    counts = collections.Counter(line.split("\t")[0] for line in expected)
    if min(counts["COMPATIBLE"], counts["INCOMPATIBLE"]) < 300 or counts["COMPATIBLE"] + counts["INCOMPATIBLE"] < 1000:
        return [f"the pairs are not a good mix: {counts}"]
    registry = start_registries(cluster)[0]

    def check(number: int) -> list[str]:
        reader, writer = pairs[number]
        schema_id = registry.register(f"s{number}", writer)
        text = registry.must("GET", f"/schemas/ids/{schema_id}")["schema"]
        return difference(f"{reader} reads {writer}", f"{verdict(registry, f's{number}', reader, 'AVRO')}\t{text}", expected[number])

    with ThreadPoolExecutor(4) as pool:
        return [problem for problems in pool.map(check, range(len(pairs))) for problem in problems]


@scenario(Tier.PRODUCT, nodes="Rbc", settings=SMALL, start=False, prepare=python_clients)
def jsonschema_finds_no_value_that_a_compatible_reader_refuses(cluster: Cluster) -> list[str]:
    registry = start_registries(cluster)[0]
    generator = JsonPairs(seed=1)
    compatible = []
    for number in range(1000):
        reader, writer = generator.pair()
        registry.register(f"s{number}", writer, "JSON")
        if verdict(registry, f"s{number}", reader, "JSON") == "COMPATIBLE":
            compatible.append((reader, writer))
    task = json.dumps([compatible, [generator.value() for _ in range(200)]])
    problems = subprocess.check_output([python_clients(), "-c", FIND_COUNTEREXAMPLES], input=task, text=True).splitlines()
    return problems + difference("at least half are compatible", len(compatible) >= 500, True)


@scenario(Tier.CI, nodes="Rbc", settings=SMALL, start=False)
def avro_and_json_schemas_follow_their_rules_and_limits(cluster: Cluster) -> list[str]:
    registry = start_registries(cluster)[0]
    return check_avro_spellings(registry) + check_json_rules(registry) + check_limits(registry)


def check_avro_spellings(registry: Registry) -> list[str]:
    def order(kind: object = "string", default: str = "", **inner: str) -> dict[str, Any]:
        fields = [{"name": "note", "type": kind, "default": default}, {"name": "line", "type": avro_record("Line") | inner}]
        return {"type": "record", "name": "Order", "namespace": "shop", "fields": fields}

    first = registry.register("order", order())
    full_name = {"type": "record", "name": "shop.Order", "fields": order()["fields"]}
    problems = []
    for spelling in json.dumps(order(), indent=2), json.dumps(order(), sort_keys=True), order(TEXT), full_name, order(namespace="shop"):
        found = registry.must("POST", "/subjects/order", schema_body(spelling))["id"], registry.register("order", spelling)
        problems += difference(f"the ids of {spelling}", found, (first, first))
    changed = registry.register("order", order(default="none")), registry.register("order", order(doc="text"))
    price = {"type": "bytes", "scale": 2, "precision": 9, "logicalType": "decimal"}
    ids = [registry.register("price", json.dumps(price, sort_keys=sorts)) for sorts in (False, True)]
    problems += difference("the ids with properties in another order", ids, [first + 3] * 2)
    return problems + difference("the ids with another default and a doc", changed, (first + 1, first + 2))


def check_json_rules(registry: Registry) -> list[str]:
    problems = []
    for number, (narrow, wide, path) in enumerate(JSON_RULES):
        registry.register(f"rule{number}", {"properties": {"p": narrow}}, "JSON")
        registry.register(f"rule{number}", {"properties": {"p": wide}}, "JSON")
        back = registry.call("POST", f"/subjects/rule{number}/versions", schema_body({"title": "3", "properties": {"p": narrow}}, "JSON"))
        if back.code != 409 or f"at /properties/p{path}: " not in back.json["message"]:
            problems.append(f"from {wide} to {narrow}: {back}")
    return problems


def doubling_unions(leaf: str) -> object:
    """Each level has two records with one simple name, so a comparison that remembers nothing tries 4**40 paths."""
    return [avro_record(f"{space}.R{n}", x=[f"a.R{n - 1}", f"b.R{n - 1}"] if n else leaf) for n in range(40) for space in "ab"]


def reference_chain(length: int, leaf: object) -> object:
    links = {str(n): {"additionalProperties": {"$ref": f"#/$defs/{n + 1}"}} for n in range(length)}
    return {"$ref": "#/$defs/0", "$defs": {**links, str(length): leaf}}


def check_limits(registry: Registry) -> list[str]:
    names = [f"field{number}" for number in range(20000)]
    steps: list[tuple[str, str, object, int]] = [
        ("wide", "AVRO", avro_record("R", **dict.fromkeys(names, "int")), 200),
        ("wide", "AVRO", avro_record("R", **dict.fromkeys(reversed(names), "long")), 200),
        ("wide-json", "JSON", {"properties": dict.fromkeys(names, TEXT), "required": names, **CLOSED}, 200),
        ("wide-json", "JSON", {"properties": dict.fromkeys(names, TEXT), "required": names[1:], **CLOSED}, 200),
        ("deep", "AVRO", '{"type":"array","items":' * 200 + '"int"' + "}" * 200, 42201),
        ("deep", "AVRO", "[" * 100000, 42201),
        ("deep", "JSON", '{"not":' * 200 + "{}" + "}" * 200, 42201),
        ("cycle", "JSON", {"anyOf": [{"$ref": "#"}]}, 42201),
        ("unions", "AVRO", doubling_unions("long"), 200),
        ("unions", "AVRO", doubling_unions("int"), 409),
        ("chain", "JSON", reference_chain(990, TEXT), 200),
        ("chain", "JSON", reference_chain(990, NUMBER), 409),
        ("longer", "JSON", reference_chain(2000, TEXT), 200),
        ("longer", "JSON", reference_chain(2000, NUMBER), 42201),
        ("pattern", "JSON", {"const": "a" * 60 + "!"}, 200),
        ("pattern", "JSON", {"pattern": "(a+)+$"}, 42201),
    ]
    problems = []
    for subject, kind, schema, code in steps:
        response = registry.call("POST", f"/subjects/{subject}/versions", schema_body(schema, kind))
        problems += difference(f"{subject}: {response.text[:200]}", response.code, code)
    return problems
