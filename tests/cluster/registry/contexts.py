"""Schema contexts in the tools, the console and the broker's validation. store_test.c has the routes."""

from __future__ import annotations

import base64
import json

from tests.cluster.registry.schema_tools import SETTINGS, fails, read, rows, schema
from tests.cluster.registry.validation import INVALID_RECORD, VALIDATED, verdict
from tests.harness.checks import must, require, require_equal
from tests.harness.gateway import Gateway, create, values
from tests.harness.monitoring import get, open_metrics_ports
from tests.harness.nodes import Cluster
from tests.harness.registry import Registry, avro_record, start_registries
from tests.harness.scenario import Tier, scenario


def fill(registry: Registry, context: str, field: str, *subjects: str) -> None:
    """In each context, the id 1 is a type with another field, and the id 2 references it."""
    registry.must("PUT", f"/mode/{context}", {"mode": "IMPORT"})
    registry.register(f"{context}Part", avro_record("Part", **{field: "int"}), id=1)
    for subject in subjects:
        reference = {"name": "Part", "subject": "Part", "version": 1}
        registry.register(context + subject, avro_record("Whole", part="Part"), id=2, references=[reference])
    registry.must("PUT", f"/mode/{context}", {"mode": "READWRITE"})


@scenario(Tier.CI, nodes="Rbc", settings=SETTINGS, start=False)
def a_record_is_never_decoded_with_the_schema_of_another_context(cluster: Cluster) -> list[str]:
    open_metrics_ports(cluster)
    registry, node = start_registries(cluster)[0], cluster.brokers[0]
    fill(registry, ":.:", "plain", "both-value", "checked-value")
    fill(registry, ":.staging:", "staged", "both-value", "linked-value")
    plain, staged = {"part": {"plain": 1}}, {"part": {"staged": 1}}

    def consume(topic: str, *options: str) -> list[object]:
        return [json.loads(line) for line in must(cluster, "consume", topic, "--decode", "--exit", *options).splitlines()]

    with Gateway(cluster) as gateway:
        for topic in ("both", "linked"):
            create(cluster, gateway, topic)
            must(cluster, "produce", topic, "--encode", "--schema-context", "staging", text=json.dumps(staged))
        require_equal("the gateway", values(read(gateway, "linked", "avro").expect(200)), [staged])
        create(cluster, gateway, "checked", *VALIDATED)
    require_equal("the only context that has the subject", consume("linked"), [staged])
    require_equal("SQL", rows(cluster, "SELECT value->>'$.part.staged' FROM linked"), [(1,)])
    fails(cluster, 1, "--schema-context", "consume", "both", "--decode", "--exit")
    require_equal("a chosen context", consume("both", "--schema-context", ".staging"), [staged])
    require_equal("the default context", consume("both", "--schema-context", "."), [plain])
    require_equal("with a URL", consume("both", "--schema-context", "staging", "--schema-registry", registry.url), [staged])
    require_equal("a URL without a context", consume("linked", "--schema-registry", registry.url), [staged])
    fails(cluster, 1, "--schema-context", "consume", "both", "--decode", "--exit", "--schema-registry", registry.url)
    require("staged" in schema(cluster, "show", "--id", "1", "--schema-context", "staging")["schema"], "show uses the context")

    def shown(topic: str) -> dict[str, str]:
        return dict(json.loads(get(node, f"/api/records?name={topic}&partition=0&decode=1")[-1])["records"][0]["value_decoded"])

    linked = shown("linked")
    require_equal("the console", (linked["context"], json.loads(base64.b64decode(linked["json"]))), (":.staging:", staged))
    require("several contexts" in shown("both")["error"], "the console says why it does not decode")

    own = registry.register(":.staging:checked-value", '"int"')
    require_equal("validation", [verdict(node, "checked", number) for number in (2, own)], [0, INVALID_RECORD])
    title = ":.staging:linked-value"
    for context, subject, kind, text in ((":.:", "titled", "JSON", {"title": title}), (":.staging:", "linked-value", "AVRO", '"long"')):
        registry.must("PUT", f"/mode/{context}?force=true", {"mode": "IMPORT"})
        registry.register(context + subject, text, kind, id=30)
    strategy = "confluent.value.subject.name.strategy=io.confluent.kafka.serializers.subject.RecordNameStrategy"
    cluster.create("titled", *VALIDATED, "--config", strategy, replicas=1)
    require_equal("a title that names a subject of another context", verdict(node, "titled", 30), INVALID_RECORD)
    for command, needed in (("produce", "--encode"), ("consume", "--decode")):
        fails(cluster, 2, f"--schema-context needs {needed}", command, "both", "--schema-context", "staging", text="")
    return []
