"""Confluent's API over HTTP: ids, versions, levels, deletes and references."""

from __future__ import annotations

import json
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

from tests.harness.checks import difference, require, require_equal
from tests.harness.load import Load, longest_stalls
from tests.harness.nodes import Cluster
from tests.harness.registry import SMALL, Registry, avro_record, quote, schema_body, start_registries
from tests.harness.scenario import Mode, Need, Tier, scenario
from tests.harness.stalls import TimingProblem

# The old schema, a new one that is backward compatible, and one that is not. They are nested in `Outer` and in `outer`.
PROTOBUF_CHANGES = [
    ("message A {}", "message A {} message B {}", ""),
    ("message A {} message B {}", "message A { message B {} } message B {}", "message A { message B {} }"),
    ("int32 a = 1;", "int32 renamed = 1;", "int32 a = 2;"),
    ("int32 a = 1;", "int32 a = 1; repeated int32 b = 2;", "repeated int32 a = 1;"),
    ("int32 a = 1;", "", "Outer a = 1;"),
    ("message A {} A a = 1;", "message A { int32 b = 1; } A a = 1;", "message A {} Outer a = 1;"),
    ("int32 a = 1;", "uint64 a = 1;", "sint32 a = 1;"),
    ("int32 a = 1;", "enum E { Z = 0; } E a = 1;", "string a = 1;"),
    ("sint32 a = 1;", "sint64 a = 1;", "int64 a = 1;"),
    ("string a = 1;", "bytes a = 1;", "bool a = 1;"),
    ("fixed32 a = 1;", "sfixed32 a = 1;", "fixed64 a = 1;"),
    ("fixed64 a = 1;", "sfixed64 a = 1;", "double a = 1;"),
    ("oneof o { bool a = 1; bool b = 2; }", "oneof o { bool a = 1; bool b = 2; bool c = 3; }", "oneof o { bool a = 1; } bool b = 2;"),
    ("bool a = 1; bool b = 2;", "oneof o { bool a = 1; } bool b = 2;", "oneof o { bool a = 1; bool b = 2; }"),
]
STRING, NUMBER, NULL, OBJECT = ({"type": name} for name in ("string", "number", "null", "object"))
ONE, TWO, CLOSED = (
    {**OBJECT, "properties": {"a": STRING}},
    {**OBJECT, "properties": {"a": STRING, "b": STRING}},
    {"additionalProperties": False},
)
JSON_CHANGES = [
    (NUMBER, {"type": ["number", "null"]}, {"type": "integer"}),
    ({"enum": [1, 2]}, {"enum": [1, 2, 3]}, {"enum": [1]}),
    ({**NUMBER, "maximum": 5}, {**NUMBER, "maximum": 6}, {**NUMBER, "maximum": 4}),
    ({**STRING, "minLength": 5}, {**STRING, "minLength": 4}, {**STRING, "minLength": 6}),
    ({**STRING, "pattern": "a"}, STRING, {**STRING, "pattern": "ab"}),
    ({**NUMBER, "multipleOf": 4}, {**NUMBER, "multipleOf": 2}, {**NUMBER, "multipleOf": 8}),
    ({**TWO, "required": ["a"]}, TWO, {**TWO, "required": ["a", "b"]}),
    ({**ONE, "additionalProperties": STRING}, ONE, {**ONE, **CLOSED}),
    (ONE, OBJECT, TWO),
    ({**ONE, **CLOSED}, {**TWO, **CLOSED}, {**OBJECT, **CLOSED}),
    ({"anyOf": [STRING, NUMBER]}, {"anyOf": [STRING, NUMBER, NULL]}, {"anyOf": [STRING]}),
    ({"oneOf": [STRING, NUMBER]}, {"oneOf": [STRING, NUMBER, NULL]}, {"oneOf": [STRING]}),
    ({"allOf": [STRING, {"minLength": 1}]}, {"allOf": [STRING]}, {"allOf": [STRING, {"minLength": 1}, {"maxLength": 5}]}),
]


def expect(registry: Registry, request: str, expected: object, body: object = None) -> Iterator[str]:
    """expected: an error code, or the JSON of a success, whose objects may have more members."""
    method, path = request.split()
    response = registry.call(method, path, body)
    found = response.json if response.status == 200 else response.code
    if isinstance(found, dict) and isinstance(expected, dict):
        found = {name: found.get(name) for name in expected}
    if found != expected:
        yield f"{request} {str(body)[:300]}: {response.text[:300]}, not {expected}"


def check_ids(registry: Registry) -> Iterator[str]:
    yield from expect(registry, "GET /nothing", 404)
    associations = registry.call("GET", "/associations/resources/-/orders?resourceType=topic")
    require(str(associations.code).startswith("404"), f"there are no associations: {associations}")
    for subject in ("a", "a", "b"):
        yield from expect(registry, f"POST /subjects/{subject}/versions", {"id": 1}, schema_body('"bytes"', metadata=None, ruleSet=None))
        yield from expect(registry, f"GET /subjects/{subject}/versions", [1])
    yield from expect(registry, "GET /subjects?offset=1&limit=-1", ["b"])
    yield from expect(registry, "GET /schemas/ids/2", 40403)


def check_spellings(registry: Registry) -> Iterator[str]:
    fields = [{"name": "s", "type": "string", "default": "x"}, {"name": "in", "type": avro_record("Inner")}]
    schema = {"type": "record", "name": "R", "namespace": "n", "fields": fields}
    text, number = json.dumps(schema), registry.register("spelled", schema)
    for spelling in (
        json.dumps(schema, indent=3),
        json.dumps(schema, sort_keys=True),
        text.replace('"string"', '{"type": "string"}'),
        text.replace('"R", "namespace": "n"', '"n.R"'),
        text.replace('"Inner"', '"Inner", "namespace": "n"'),
    ):
        yield from expect(registry, "POST /subjects/spelled", {"id": number, "version": 1}, schema_body(spelling))
        yield from expect(registry, "POST /subjects/spelled/versions", {"id": number}, schema_body(spelling))
    changed = schema_body(text.replace('"x"', '"y"'))
    yield from expect(registry, "POST /subjects/spelled", 40403, changed)
    yield from expect(registry, "POST /subjects/spelled/versions", {"id": number + 1}, changed)


def check_every_route(registry: Registry, subject: str) -> Iterator[str]:
    name, schema = quote(subject), avro_record("Odd")
    body = schema_body(schema, metadata={"properties": {"team": subject, "k": "v"}})
    number = registry.must("POST", f"/subjects/{name}/versions", body)["id"]
    version = {"subject": subject, "version": 1, "id": number}
    yield from expect(registry, f"POST /subjects/{name}", version, body)
    yield from expect(registry, f"GET /subjects?subjectPrefix={name}", [subject])
    yield from expect(registry, f"GET /subjects/{name}/versions", [1])
    yield from expect(registry, f"GET /subjects/{name}/versions/latest", version)
    yield from expect(registry, f"GET /subjects/{name}/versions/-1/schema", schema)
    yield from expect(registry, f"GET /subjects/{name}/versions/1/referencedby", [])
    yield from expect(registry, f"GET /subjects/{name}/metadata?key=team&value={name}&key=k&value=v", version)
    yield from expect(registry, f"GET /schemas/ids/{number}/schema?subject={name}", schema)
    yield from expect(registry, f"GET /schemas/ids/{number}/subjects", [subject])
    yield from expect(registry, f"GET /schemas/ids/{number}/versions", [{"subject": subject, "version": 1}])
    require_equal("listed ids", [each["id"] for each in registry.get(f"/schemas?subjectPrefix={name}")], [number])
    for suffix in ("", "/1"):
        yield from expect(registry, f"POST /compatibility/subjects/{name}/versions{suffix}", {"is_compatible": True}, body)
    for route, put, got, unset in (
        ("config", {"compatibility": "FULL"}, {"compatibilityLevel": "FULL"}, 40408),
        ("mode", {"mode": "READONLY"}, {"mode": "READONLY"}, 40409),
    ):
        yield from expect(registry, f"PUT /{route}/{name}", put, put)
        yield from expect(registry, f"GET /{route}/{name}", got)
        yield from expect(registry, f"DELETE /{route}/{name}", got)
        yield from expect(registry, f"GET /{route}/{name}", unset)
    yield from expect(registry, f"DELETE /subjects/{name}/versions/1", 1)
    yield from expect(registry, f"DELETE /subjects/{name}?permanent=True", [1])


def check_rules(registry: Registry) -> Iterator[str]:
    changes = [[schema_body(f'syntax = "proto3"; message Outer {{ {text} }}', "PROTOBUF") for text in row] for row in PROTOBUF_CHANGES]
    changes += [[schema_body({**OBJECT, "properties": {"outer": part}}, "JSON") for part in row] for row in JSON_CHANGES]
    for index, (old, accepted, refused) in enumerate(changes):
        path = f"/subjects/rule{index}/versions"
        registry.must("POST", path, old)
        response = registry.call("POST", path, refused)
        if response.code != 409 or "outer" not in response.json["message"].lower():
            yield f"{refused} after {old}: {response}"
        yield from expect(registry, f"POST {path}", {"version": 2}, accepted)


def check_levels(registry: Registry) -> Iterator[str]:
    third = schema_body(avro_record("R", a="int"))
    registry.register("level", avro_record("R"))
    registry.register("level", avro_record("R") | {"fields": [{"name": "a", "type": "int", "default": 0}]})
    registry.must("PUT", "/config", {"compatibility": "BACKWARD_TRANSITIVE"})
    yield from expect(registry, "GET /config/level", 40408)
    yield from expect(registry, "GET /config/level?defaultToGlobal=True", {"compatibilityLevel": "BACKWARD_TRANSITIVE"})
    yield from expect(registry, "POST /subjects/level/versions", 409, third)
    yield from expect(registry, "PUT /config/level", 42203, {"compatibility": "SIDEWAYS"})
    registry.must("PUT", "/config/level", {"compatibility": "BACKWARD"})
    yield from expect(registry, "POST /subjects/level/versions", {"version": 3}, third)
    registry.must("DELETE", "/config")
    yield from expect(registry, "GET /config", {"compatibilityLevel": "BACKWARD"})


def check_groups(registry: Registry) -> Iterator[str]:
    group = {"compatibilityGroup": "major"}
    yield from expect(registry, "PUT /config/grouped", group, group)
    registry.must("PUT", "/config/grouped", {"compatibility": "FULL"})
    yield from expect(registry, "GET /config/grouped", group | {"compatibilityLevel": "FULL"})
    for kind, major, result in (("int", "1", {"version": 1}), ("string", "2", {"version": 2}), ("bytes", "1", 409), ("long", None, 409)):
        body = schema_body(f'"{kind}"', metadata={"properties": {"major": major}})
        yield from expect(registry, "POST /subjects/grouped/versions", result, body)


def check_client_expectations(registry: Registry) -> Iterator[str]:
    body, java = schema_body('"float"'), {"User-Agent": "Java/11.0.2"}
    yield from expect(registry, "POST /compatibility/subjects/new/versions/latest", {"is_compatible": True}, body)
    for method, path, fields in (
        ("POST", "/subjects/new/versions?normalize=false", {"id"}),
        ("POST", "/subjects/new", {"subject", "version", "id", "schema"}),
        ("GET", "/schemas/ids/1", {"schema"}),
    ):
        yield from difference(f"{path} for an old Java client", set(registry.call(method, path, body, java).json), fields)
    kafkajs = registry.call("POST", "/subjects/new/versions", body, {"User-Agent": "@kafkajs/confluent-schema-registry"})
    yield from difference("a registration for KafkaJS", set(kafkajs.json), {"id"})
    new = registry.call("POST", "/subjects/new", body, java | {"Confluent-Accept-Unknown-Properties": "true"}).json
    yield from expect(registry, f"GET /schemas/guids/{new['guid']}/ids", [{"context": ".", "id": new["id"]}])
    for method, path, data, start in (
        ("POST", "/subjects/new/versions", schema_body('"int"'), "Schema being registered is incompatible with an earlier schema"),
        ("POST", "/subjects/new", schema_body("{"), "Invalid schema"),
        ("GET", "/subjects/new/versions/a", None, "The specified version 'a' is not a valid version id"),
        ("PUT", "/config", {"compatibility": "a"}, "Invalid compatibility level"),
        ("GET", "/config/new", None, "Subject 'new' does not have subject-level compatibility configured"),
        ("DELETE", "/subjects/new?permanent=true", None, "Subject 'new' was not deleted first"),
    ):
        yield from difference(path, registry.call(method, path, data).json["message"][: len(start)], start)
    registry.must("PUT", "/mode", {"mode": "READONLY"})
    yield from expect(registry, "DELETE /mode", {"mode": "READONLY"})
    yield from expect(registry, "GET /mode", {"mode": "READWRITE"})


def check_deletes(registry: Registry) -> Iterator[str]:
    first, second = registry.register("gone", '"int"'), registry.register("gone", '"long"')
    for path, number, result, not_yet, already, absent in (
        ("/subjects/gone/versions/1", first, 1, 40407, 40406, 40402),
        ("/subjects/gone", second, [2], 40405, 40404, 40401),
    ):
        schema = registry.get(f"/schemas/ids/{number}")["schema"]
        yield from expect(registry, f"DELETE {path}?permanent=true", not_yet)
        yield from expect(registry, f"DELETE {path}", result)
        yield from expect(registry, f"DELETE {path}", already)
        yield from expect(registry, f"GET /schemas/ids/{number}", {"schema": schema})
        yield from expect(registry, f"DELETE {path}?permanent=true", result)
        yield from expect(registry, f"DELETE {path}", absent)
        yield from expect(registry, f"GET /schemas/ids/{number}", 40403)


def check_references(registry: Registry) -> Iterator[str]:
    body = schema_body(avro_record("Whole", part="Part"), references=[{"name": "Part", "subject": "part", "version": 1}])
    yield from expect(registry, "POST /subjects/whole/versions", 42201, body)
    registry.register("part", avro_record("Part"))
    number = registry.must("POST", "/subjects/whole/versions", body)["id"]
    yield from expect(registry, f"GET /schemas/ids/{number}", {"references": body["references"]})
    yield from expect(registry, "GET /subjects/part/versions/1/referencedby", [number])
    yield from expect(registry, "DELETE /subjects/part/versions/1", 42206)
    yield from expect(registry, "DELETE /subjects/part", 42206)
    yield from expect(registry, "DELETE /subjects/whole", [1])
    yield from expect(registry, "DELETE /subjects/part", [1])


def layered_unions(leaf: object) -> object:
    """A comparison that tries every branch takes 2 to the power of 40 steps."""
    levels = {
        f"d{i}": {"anyOf": [{"type": "array", "items": {"$ref": f"#/$defs/d{i + 1}"}, "maxItems": 9 + n} for n in range(2)]}
        for i in range(40)
    }
    return {"$ref": "#/$defs/d0", "$defs": {**levels, "d40": leaf}}


def check_bad_schemas(registry: Registry) -> Iterator[str]:
    depth, itself = 20000, [{"name": "bad.proto", "subject": "bad", "version": 1}]
    for code, body in (
        (42209, schema_body(avro_record("Large") | {"doc": "x" * 3_000_000})),
        (42201, schema_body('{"type":"array","items":' * depth + '"int"' + "}" * depth)),
        (42201, schema_body('{"not":' * depth + "{}" + "}" * depth, "JSON")),
        (42201, schema_body("message A {" * depth + "}" * depth, "PROTOBUF")),
        (42201, schema_body('import "bad.proto"; message A {}', "PROTOBUF", references=itself)),
    ):
        yield from expect(registry, "POST /subjects/bad/versions", code, body)
    registry.register("unions", layered_unions(STRING), "JSON")
    registry.register("wide", {"anyOf": [{**STRING, "pattern": f"a{i}"} for i in range(5000)]}, "JSON")
    for subject, costly in (
        ("unions", schema_body(layered_unions(NUMBER), "JSON")),
        ("wide", schema_body({"anyOf": [{**STRING, "pattern": f"a{i}"} for i in range(5000, 0, -1)]}, "JSON")),
        ("bad", b"[" * depth),
    ):
        if (response := registry.call("POST", f"/subjects/{subject}/versions", costly)).status not in (400, 409, 422):
            yield f"{subject}: {response}"


@scenario(Tier.CI, nodes="Rbc", settings=SMALL, start=False)
@scenario(Tier.CI, nodes="Rbc,Rb,Rb", settings=SMALL, start=False)
def routes_behave_as_confluent_documents_them(cluster: Cluster) -> list[str]:
    registries = start_registries(cluster)
    problems = list(check_ids(registries[0]))
    registry = registries[cluster.wait_for_leader("_schemas").id % len(registries)]  # not the writer, if there is another
    for check in (check_spellings, check_rules, check_levels, check_deletes, check_references, check_bad_schemas):
        problems += check(registry)
    problems += [*check_every_route(registry, "a/b c.proto"), *check_every_route(registry, '50%2F+é?&"')]
    return [*problems, *check_groups(registry), *check_client_expectations(registry)]


@scenario(Tier.PRODUCT, needs=[Need.LIBRDKAFKA], nodes="Rbc", settings={"ringmain.shards": "1"}, start=False, timed=True, mode=Mode.ALONE)
def bad_schemas_do_not_delay_produce(cluster: Cluster) -> list[str]:
    registry = start_registries(cluster)[0]
    cluster.create("orders", replicas=1)
    load, stalls, began = Load(cluster, "orders"), list[float](), time.time()
    require(load.makes_progress(60), "the producer runs")
    with ThreadPoolExecutor(4) as pool:
        clients = [pool.submit(lambda: list(check_bad_schemas(registry))) for _ in range(8)]
        while not stalls or not all(client.done() for client in clients):
            stalls += longest_stalls([load], 2)
    problems = [problem for client in clients for problem in client.result()]
    if max(stalls) > 0.5:
        problems.append(TimingProblem(f"the producer has waited {max(stalls):.2f} s", began, time.time()))
    return problems + load.stop()
