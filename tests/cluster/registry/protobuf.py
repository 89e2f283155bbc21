"""Protobuf schemas in the registry, with protoc as the reference for both of their forms."""

from __future__ import annotations

import base64
import difflib
import subprocess
import tempfile
from pathlib import Path

from tests.harness.checks import difference
from tests.harness.nodes import Cluster
from tests.harness.registry import SMALL, Registry, schema_body, start_registries
from tests.harness.scenario import Need, Tier, scenario

PROTOS = Path(__file__).with_name("protos")
IMPORTS = {"legacy.proto": [], "order.proto": ["legacy.proto"], "indexes.proto": []}


def protoc(*arguments: str, data: bytes = b"") -> bytes:
    result = subprocess.run(["protoc", *arguments, f"-I{PROTOS}"], input=data, capture_output=True)
    if result.returncode != 0:
        raise RuntimeError(f"protoc: {result.stderr.decode()}")
    return result.stdout


def compile_text(text: str) -> bytes:
    """A FileDescriptorProto with the name that the registry gives to every file."""
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "default").write_bytes(text.encode())
        files = protoc(f"-I{folder}", "-o/dev/stdout", "default")
    end_of_length = next(position for position in range(1, len(files)) if files[position] < 0x80)
    return files[end_of_length + 1 :]


def descriptor_differences(what: str, found: bytes, expected: bytes) -> list[str]:
    """The bytes may differ in the order of options, so protoc decodes them with the definitions of the custom ones."""
    texts = [protoc("--decode=google.protobuf.FileDescriptorProto", "order.proto", data=data).decode() for data in (expected, found)]
    return difference(what, list(difflib.unified_diff(texts[0].splitlines(), texts[1].splitlines())), [])


def check_conversions(registry: Registry, name: str) -> list[str]:
    text = (PROTOS / name).read_text(encoding="utf-8")
    descriptor = compile_text(text)
    references = [{"name": path, "subject": f"descriptor/{path}", "version": 1} for path in IMPORTS[name]]
    forms = {"descriptor": base64.b64encode(descriptor).decode(), "text": "\ufeff" + text.replace("\n", "\r\n")}
    problems, ids = [], set()
    for form, schema in forms.items():
        schema_id = registry.register(f"{form}/{name}", schema, "PROTOBUF", references=references)
        ids.add(schema_id)
        returned = registry.get(f"/schemas/ids/{schema_id}")["schema"]
        problems += difference(f"map_entry, which recent compilers refuse, in {name}", "map_entry" in returned, False)
        compiled = compile_text(returned)
        serialized = base64.b64decode(registry.get(f"/schemas/ids/{schema_id}?format=serialized")["schema"])
        problems += descriptor_differences(f"{name} from {form} to text", compiled, descriptor)
        problems += descriptor_differences(f"{name} from {form} to descriptor", serialized, descriptor)
    return problems + difference(f"the ids of {name}", len(ids), 2 if name == "indexes.proto" else 1)


@scenario(Tier.CI, nodes="Rbc", settings=SMALL, start=False, needs=[Need.PROTOC])
def text_and_descriptors_convert_as_protoc_does(cluster: Cluster) -> list[str]:
    registry = start_registries(cluster)[0]
    return [problem for name in IMPORTS for problem in check_conversions(registry, name)]


@scenario(Tier.CI, nodes="Rbc", settings=SMALL, start=False)
def a_refused_protobuf_schema_gets_its_status_and_reason(cluster: Cluster) -> list[str]:
    registry = start_registries(cluster)[0]
    for kind in ("int32", "int64"):
        registry.register("orders", f"message Order {{ optional {kind} id = 1; }}", "PROTOBUF")
    problems = []
    for schema, code, reason in (
        ("message Order { optional string id = 1; }", 409, "/Order/id"),
        ('import "absent.proto";', 42201, "absent.proto"),
        ("message A {" * 10_000, 42201, "100 levels"),
    ):
        response = registry.call("POST", "/subjects/orders/versions", schema_body(schema, "PROTOBUF"))
        problems += difference(response.text, (response.code, reason in response.text), (code, True))
    return problems


@scenario(Tier.CI, nodes="Rbc", settings=SMALL, start=False)
def a_stored_text_that_compilers_refuse_is_repaired_on_every_route(cluster: Cluster) -> list[str]:
    registry = start_registries(cluster)[0]
    registry.must("PUT", "/mode", {"mode": "IMPORT"})
    entry = "message LabelsEntry { option map_entry = true; string key = 1; string value = 2; }"
    examples = {
        1: (f"message M {{ {entry} message Item {{}} repeated LabelsEntry labels = 1; }}", "map<string, string> labels = 1;"),
        2: ('message M { int32 a = 1 [(confluent.field_meta).doc = "a"]; }', 'import "confluent/meta.proto";'),
        3: ("message M { int32 map_entry = 1; } // Any other text stays as it is.", "// Any other"),
    }
    problems = []
    for number, (body, expected) in examples.items():
        stored, subject = f'syntax = "proto3"; {body}', f"/subjects/s{number}"
        registry.register(f"s{number}", stored, "PROTOBUF", id=number)
        version = registry.get(f"{subject}/versions/1")
        texts = {
            version["schema"],
            registry.get(f"/schemas/ids/{number}")["schema"],
            registry.get(f"/schemas/guids/{version['guid']}")["schema"],
            registry.get("/schemas")[-1]["schema"],
            registry.call("GET", f"/schemas/ids/{number}/schema").text,
            registry.call("GET", f"{subject}/versions/latest/schema").text,
            registry.must("POST", subject, schema_body(stored, "PROTOBUF"))["schema"],
        }
        problems += difference(f"the texts {texts}", [expected in text and "option map_entry" not in text for text in texts], [True])
        problems += difference("the id of the returned text", registry.register(f"s{number}", version["schema"], "PROTOBUF"), number)
    return problems
