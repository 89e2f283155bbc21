"""Client quotas on processes: the same responses as Apache Kafka's, and real clients that are held to their rates."""

from __future__ import annotations

import json
import socket
import struct
import subprocess
import time
from collections.abc import Iterator
from typing import Any

from tests.harness import frames, wire
from tests.harness.nodes import STABLE_LEADERS, Cluster, Node, Plan, wait_for
from tests.harness.ports import free_port
from tests.harness.scenario import Need, Tier, scenario

Entity = list[tuple[str, str | None]]
Component = tuple[str, int, str | None]
ALICE: Entity = [("user", "alice")]
PRODUCE, FETCH, MUTATE = "producer_byte_rate", "consumer_byte_rate", "controller_mutation_rate"
SHORT_WINDOW = {"quota.window.num": "2", "ringmain.shards": "2"}


def call(node: Node, api: str, body: wire.Fields, version: int | None = None, client_id: str = "test") -> wire.Fields:
    """On a new connection, since the last one may be muted."""
    version = wire.newest(api) if version is None else version
    key = wire.schemas()[api + "Request"]["apiKey"]
    header = {"RequestApiKey": key, "RequestApiVersion": version, "ClientId": client_id}
    frame = wire.header_of(api, "Request", version).encode(header) + wire.Codec(api + "Request", version).encode(body)
    with socket.create_connection((node.host, node.port), 60) as connection:
        frames.send(connection, frame)
        return wire.unpack(api, "Response", version, frames.receive(connection))


def entry(entity: Entity, *ops: tuple[str, float | None]) -> wire.Fields:
    return {
        "Entity": [{"EntityType": kind, "EntityName": name} for kind, name in entity],
        "Ops": [{"Key": key, "Value": value or 0, "Remove": value is None} for key, value in ops],
    }


def ordered(value: Any) -> Any:
    """Kafka lists entities and values in the order of its hash maps."""
    if isinstance(value, list):
        return sorted((ordered(item) for item in value), key=repr)
    return {key: ordered(item) for key, item in value.items()} if isinstance(value, dict) else value


def describe(node: Node, *components: Component, strict: bool = False, version: int = 1) -> Any:
    parts = [{"EntityType": kind, "MatchType": match, "Match": name} for kind, match, name in components]
    return ordered(call(node, "DescribeClientQuotas", {"Components": parts, "Strict": strict}, version))


def set_quota(node: Node, client_id: str, key: str, value: float) -> None:
    """Kafka describes a quota a moment before it enforces it, so this also waits for a second change."""

    def is_described() -> bool:
        return key in repr(describe(node, ("client-id", 0, name)))

    for name in (client_id, "after-" + client_id):
        call(node, "AlterClientQuotas", {"Entries": [entry([("client-id", name)], (key, value))]})
        if not wait_for(is_described, 60):
            raise RuntimeError(f"the quota of {name} does not appear")


# ---- compared with Apache Kafka ----------------------------------------------------------------------------------------

ALTERATIONS: list[list[wire.Fields]] = [
    [],
    [entry(ALICE, (PRODUCE, 1000), (FETCH, 2000), ("request_percentage", 0.5), (MUTATE, 2.5))],
    [entry([("user", None)], (FETCH, 1e12)), entry([("client-id", None)], (PRODUCE, 1e12))],
    [entry([("client-id", "app"), *ALICE], (PRODUCE, 5)), entry([*ALICE, ("client-id", None)], (PRODUCE, 6))],
    [entry([("user", "CN=a b,O=ü/%")], (PRODUCE, 7)), entry([("client-id", "<default>")], (PRODUCE, 8))],
    [entry([("ip", "192.0.2.1")], ("connection_creation_rate", 3)), entry([("ip", None)], ("connection_creation_rate", 1e6))],
    [entry([("ip", "localhost")], ("connection_creation_rate", 1e6)), entry([("ip", "2001:db8::1")], ("connection_creation_rate", 4))],
    [entry(ALICE, (FETCH, None), ("unknown", None)), entry([("user", "nobody")], (FETCH, None)), entry([("user", "idle")])],
    [entry([], (PRODUCE, 1)), entry([("user", "")], (PRODUCE, 1)), entry([("group", "g")], (PRODUCE, 1))],
    [entry([("ip", "192.0.2.1"), *ALICE], (PRODUCE, 1)), entry([("ip", "not a host")], ("connection_creation_rate", 1))],
    *([entry(ALICE, (PRODUCE, value))] for value in (0.0, -1, 1.5, 1e30)),
    *([entry(ALICE, (MUTATE, float(value)))] for value in ("nan", "inf", "-inf")),
    *([entry([("ip", "192.0.2.2")], ("connection_creation_rate", value))] for value in (0.5, 3e9)),
    [entry(ALICE, ("unknown", 1)), entry([("ip", None)], (PRODUCE, 1)), entry([("user", "b")], ("connection_creation_rate", 1))],
    [entry([("user", "half")], (PRODUCE, 10), (FETCH, -1))],
    [entry([("user", "twice")], (PRODUCE, 10), (PRODUCE, 20))],
    [entry([("user", "same"), ("client-id", None)]), entry([("client-id", None), ("user", "same")])],
    [entry([("user", "last")], (PRODUCE, 1))],
]
UNNAMED: list[Component] = [(kind, match, None) for kind in ("user", "client-id", "ip") for match in (1, 2)]
FILTERS: list[list[Component]] = [
    [],
    *([component] for component in UNNAMED),
    [("user", 0, "alice")],
    [("user", 0, "alice"), ("client-id", 1, None)],
    [("user", 2, None), ("client-id", 2, None)],
    [("ip", 0, "192.0.2.1")],
    *([bad] for bad in [("", 0, "x"), ("group", 0, "x"), ("user", 0, None), ("user", 1, "x"), ("user", 2, "x"), ("user", 3, None)]),
    [("user", 2, None), ("user", 2, None)],
    [("user", 2, None), ("ip", 2, None)],
]


def observe_administration(node: Node) -> Iterator[tuple[str, Any]]:
    dry_run = {"Entries": [entry([("user", "dry")], (PRODUCE, 1))], "ValidateOnly": True}
    yield "validate only", ordered(call(node, "AlterClientQuotas", dry_run))
    for number, entries in enumerate(ALTERATIONS):
        yield f"alter {entries}", ordered(call(node, "AlterClientQuotas", {"Entries": entries}, number % 2))
    wait_for(lambda: describe(node, ("user", 0, "last"))["Entries"], 60)
    for components in FILTERS:
        for strict in (False, True):
            yield f"describe {components} {strict=}", describe(node, *components, strict=strict, version=int(strict))


def create_topic(node: Node, name: str, partitions: int, version: int, client_id: str, dry_run: bool = False) -> wire.Fields:
    topic = {"Name": name, "NumPartitions": partitions, "ReplicationFactor": 1}
    return call(node, "CreateTopics", {"Topics": [topic], "timeoutMs": 30000, "validateOnly": dry_run}, version, client_id)


def outcome(response: wire.Fields, items: str) -> tuple[Any, ...]:
    return response[items][0]["ErrorCode"], response[items][0].get("ErrorMessage"), response["ThrottleTimeMs"] > 0


def observe_mutations(node: Node) -> Iterator[tuple[str, Any]]:
    set_quota(node, "admin", MUTATE, 0.001)
    yield "a dry run", outcome(create_topic(node, "dry", 1, 7, "admin", dry_run=True), "Topics")
    yield "the first creation", outcome(create_topic(node, "first", 1, 7, "admin"), "Topics")
    yield "a creation in version 5", outcome(create_topic(node, "old", 1, 5, "admin"), "Topics")
    yield "a creation in version 6", outcome(create_topic(node, "new", 1, 6, "admin"), "Topics")
    yield "an existing topic", outcome(create_topic(node, "old", 1, 7, "admin"), "Topics")
    for version in (3, 2):
        grow = {"Topics": [{"Name": "old", "Count": 2, "Assignments": None}], "TimeoutMs": 30000}
        yield f"more partitions in version {version}", outcome(call(node, "CreatePartitions", grow, version, "admin"), "Results")
    for version in (5, 4):
        delete = {"TopicNames": ["old"], "TimeoutMs": 30000}
        yield f"a deletion in version {version}", outcome(call(node, "DeleteTopics", delete, version, "admin"), "Responses")


def produce_as(node: Node, client_id: str, size: int) -> wire.Fields:
    body = wire.one(Name="data", Index=0, Records=frames.random_batch(size), Acks=1, TimeoutMs=30000)
    return call(node, "Produce", body, 9, client_id)


def observe_bytes(node: Node) -> Iterator[tuple[str, Any]]:
    create_topic(node, "data", 1, 7, "test")
    wait_for(lambda: produce_as(node, "test", 6000)["ErrorCode"] == 0, 60)
    set_quota(node, "writer", PRODUCE, 1000)
    response = produce_as(node, "writer", 105000)
    yield "a Produce over the quota", (response["ErrorCode"], round(response["ThrottleTimeMs"] / 5000))
    fetch = wire.one(Topic="data", Partition=0, PartitionMaxBytes=1 << 20, MaxBytes=1 << 20, SessionEpoch=0)
    set_quota(node, "reader", FETCH, 700)
    for attempt in ("within", "over"):
        response = call(node, "Fetch", fetch, 12, "reader")
        seen = response["ErrorCode"], len(response["Responses"]), response["SessionId"] != 0, response["ThrottleTimeMs"] > 0
        yield f"a Fetch {attempt} the quota", seen
    call(node, "AlterClientQuotas", {"Entries": [entry([("client-id", None)], (PRODUCE, 1000))]})
    wait_for(lambda: produce_as(node, "anybody", 20000)["ThrottleTimeMs"] > 0, 60)
    yield "an empty client id", produce_as(node, "", 20000)["ThrottleTimeMs"]


def observe(cluster: Cluster) -> dict[str, Any]:
    node = cluster.node(1)
    return dict([*observe_administration(node), *observe_mutations(node), *observe_bytes(node)])


@scenario(Tier.CI, nodes="Abc")
def quota_responses_equal_apache_kafkas(cluster: Cluster) -> list[str]:
    theirs = observe(cluster)
    cluster.node(1).kill()
    with Cluster(cluster.binary, Plan.read("Rbc")) as own:
        own.start()
        ours = observe(own)
        return [f"{step}: Kafka {theirs[step]}, we {ours[step]}" for step in theirs if theirs[step] != ours[step]] + own.crashes()


@scenario(Tier.PRODUCT, needs=[Need.KAFKA], nodes="Rc,Rb,Ab")
def kafka_configs_manages_quotas_of_a_mixed_cluster(cluster: Cluster) -> list[str]:
    entity = ["--entity-type", "clients", "--entity-name", "writer"]
    cluster.excluded = [cluster.node(3)]
    done = cluster.kafka("ConfigCommand", "--alter", "--add-config", f"{PRODUCE}=1000", *entity, seconds=300)
    shown = cluster.kafka("ConfigCommand", "--describe", *entity, seconds=300)
    problems = [] if "client-id 'writer' are producer_byte_rate=1000.0" in shown.stdout else [f"kafka-configs: {done} {shown}"]
    set_quota(cluster.node(3), "reader", FETCH, 5)
    if not wait_for(lambda: describe(cluster.node(2)) == describe(cluster.node(3)), 60):
        problems.append(f"the brokers disagree: {describe(cluster.node(2))} {describe(cluster.node(3))}")
    return problems


# ---- enforcement -------------------------------------------------------------------------------------------------------


def kcat(cluster: Cluster, client_id: str, *words: str, data: bytes = b"") -> tuple[float, subprocess.CompletedProcess[bytes]]:
    began = time.monotonic()
    command = ["kcat", "-b", cluster.bootstrap, "-X", f"client.id={client_id}", "-t", "data", *words]
    done = subprocess.run(command, input=data, capture_output=True, timeout=300, check=True)
    return time.monotonic() - began, done


def scrape(host: str, port: int) -> str:
    with socket.create_connection((host, port), 60) as connection:
        connection.sendall(b"GET /metrics HTTP/1.0\r\n\r\n")
        return connection.makefile().read()


@scenario(Tier.CI, nodes="Rbc")
def a_quota_for_a_name_that_no_client_has_causes_a_warning(cluster: Cluster) -> list[str]:
    cases = [("--user", "User:bob", "without User:"), ("--user", "<default>", "--user-defaults"), ("--client-id", "app-*", "one name")]
    warnings = [(cluster.run("quota", "alter", option, name, "--set", f"{PRODUCE}=1000").stderr, text) for option, name, text in cases]
    ordinary = cluster.run("quota", "alter", "--user", "CN=bob,O=Example", "--set", f"{PRODUCE}=1000").stderr
    return [f"'{text}' is not in '{warning}'" for warning, text in warnings if text not in warning] + [ordinary] * bool(ordinary)


@scenario(Tier.CI, needs=[Need.KCAT], nodes="Rbc", settings=SHORT_WINDOW, start=False)
def librdkafka_is_held_to_its_byte_rates(cluster: Cluster) -> list[str]:
    """Five seconds' worth of data, of which a window of at most two seconds passes at once. A slow machine cannot fail it."""
    node, data, problems = cluster.node(1), (b"x" * 999 + b"\n") * 1000, []
    port = free_port(node.host)
    node.settings |= {"ringmain.metrics.host": node.host, "ringmain.metrics.port": str(port)}
    cluster.start()
    cluster.create("data", replicas=1)
    cluster.run("quota", "alter", "--client-id", "slow", "--set", f"{PRODUCE}=200000", "--set", f"{FETCH}=200000").check_returncode()
    seconds, _ = kcat(cluster, "slow", "-P", "-X", "batch.size=20000", data=data)
    problems += [f"the producer took only {seconds:.1f} s"] * (seconds < 2.5)
    seconds, done = kcat(cluster, "slow", "-C", "-q", "-c", "1000", "-X", "fetch.message.max.bytes=40000")
    problems += [f"the consumer took {seconds:.1f} s for {len(done.stdout)} bytes"] * (seconds < 2.5 or done.stdout != data)
    kcat(cluster, "free", "-P", data=data)
    text = scrape(node.host, port)
    if f'ringmain_quota_limit{{quota="{PRODUCE}",client_id="slow"}} 200000' not in text or any('client_id="free"' in line and "quota" in line for line in text.splitlines()):
        problems.append(f"the metrics are wrong: {[line for line in text.splitlines() if 'quota' in line]}")
    return problems


def is_throttled_for_request_time(node: Node) -> bool:
    with socket.create_connection((node.host, node.port), 60) as connection:
        for _ in range(10000):
            if struct.unpack_from(">i", frames.call(connection, 3, 4, struct.pack(">i?", -1, False)), 4)[0] > 0:
                return True
    return False


@scenario(Tier.CI, needs=[Need.KAFKA], nodes="Rc,Rb,Rb", settings=STABLE_LEADERS | {"ringmain.shards": "1"})
def default_quotas_throttle_clients_but_not_the_cluster(cluster: Cluster) -> list[str]:
    broker, problems = cluster.node(2), []
    cluster.create("data", replicas=2)
    limits = [f"{FETCH}=1", "request_percentage=0.001", f"{MUTATE}=0.001"]
    cluster.run("quota", "alter", "--user-defaults", *(word for limit in limits for word in ("--set", limit))).check_returncode()
    wait_for(lambda: all(describe(node)["Entries"] for node in cluster.brokers), 60)
    if not is_throttled_for_request_time(broker):
        problems.append("request_percentage does not throttle")
    forwarded = [outcome(create_topic(broker, name, 1, 7, "admin"), "Topics") for name in ("first", "second")]
    if forwarded[0][0] != 0 or forwarded[1] != (89, None, True):
        problems.append(f"forwarded creations: {forwarded}")
    body = wire.one(Name="data", Index=0, Records=frames.random_batch(100000), Acks=-1, TimeoutMs=50000)
    if all(call(node, "Produce", body, 9)["ErrorCode"] != 0 for node in cluster.brokers):
        problems.append("a follower is held to the consumers' quota")
    listed = json.loads(cluster.run("quota", "describe", "--json").stdout)
    if listed != [{"entity": {"user": None}, "quotas": {FETCH: 1, MUTATE: 0.001, "request_percentage": 0.001}}]:
        problems.append(f"quota describe: {listed}")
    cluster.run("quota", "delete", "--user-defaults").check_returncode()
    if not wait_for(lambda: not describe(broker)["Entries"], 60):
        problems.append("quota delete leaves quotas")
    return problems
