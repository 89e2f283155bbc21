"""The topic _schemas: an id never names two schemas, and an acknowledged one is never lost."""

from __future__ import annotations

import concurrent.futures
import itertools
import json
import subprocess
import threading
from collections.abc import Callable, Iterable

from tests.harness.checks import difference, must, require, require_equal, wait_until
from tests.harness.nodes import Cluster, Node
from tests.harness.registry import (
    LISTENER,
    RETRIABLE,
    SMALL,
    Registry,
    add_listener,
    avro_record,
    schema_body,
    start_registries,
)
from tests.harness.scenario import Tier, scenario
from tests.harness.secure import AUTHORIZER, secure

TOPIC = "_schemas"
COMPACT = ("--config", "cleanup.policy=compact")
CLEANING = SMALL | {"log.cleaner.backoff.ms": "50"}
ONE_REPLICA = SMALL | {"offsets.topic.replication.factor": "1"}
FAILOVER = {"ringmain.shards": "1", "ringmain.journal.bytes": "0"}
PRODUCE = ("produce", TOPIC, "--key-separator", "|", "--null", "NULL")
NOOP = '{"keytype":"NOOP","magic":0}|NULL'


def key_of(subject: str, version: int = 1) -> str:
    return f'{{"keytype":"SCHEMA","subject":"{subject}","version":{version},"magic":1}}'


def record_of(subject: str, number: int, name: str, key: str = "") -> str:
    """Version 1, as Karapace writes it: with spaces and sorted keys."""
    schema = json.dumps(avro_record(name), sort_keys=True)
    return (
        (key or key_of(subject))
        + "|"
        + json.dumps(
            {
                "subject": subject,
                "version": 1,
                "id": number,
                "schema": schema,
                "deleted": False,
            }
        )
    )


def write(cluster: Cluster, lines: Iterable[str], *options: str) -> None:
    must(cluster, *PRODUCE, *options, text="".join(line + "\n" for line in lines))


def stored_keys(cluster: Cluster) -> list[str]:
    return must(cluster, "consume", TOPIC, "--exit", "--format", "%k\n").splitlines()


def name_of(registry: Registry, number: int) -> str:
    return str(json.loads(registry.get(f"/schemas/ids/{number}")["schema"])["name"])


def delete_permanently(registry: Registry, subject: str) -> None:
    registry.must("DELETE", f"/subjects/{subject}")
    registry.must("DELETE", f"/subjects/{subject}?permanent=true")


def compact_away(cluster: Cluster, key: str) -> None:
    settings = ("segment.ms=1", "delete.retention.ms=0", "min.cleanable.dirty.ratio=0")
    must(
        cluster,
        "config",
        "alter",
        "topic",
        TOPIC,
        *(word for setting in settings for word in ("--set", setting)),
    )

    def is_gone() -> bool:
        write(cluster, [NOOP])
        return key not in stored_keys(cluster)

    wait_until(is_gone, f"compaction removes {key}")


@scenario(Tier.CI, nodes="Rbc", settings=CLEANING, start=False)
def highest_id_survives_compaction(cluster: Cluster) -> list[str]:
    registry, node = start_registries(cluster)[0], cluster.brokers[0]
    require(TOPIC not in must(cluster, "topic", "list"), "a read has created the topic")
    require_equal(
        "the first ids",
        [registry.register(name, avro_record(name)) for name in "ab"],
        [1, 2],
    )
    registry.must("PUT", "/config", {"compatibility": "FULL"})
    registry.must("PUT", "/mode/a", {"mode": "READONLY"})
    delete_permanently(registry, "b")
    expected = [
        key_of("a"),
        key_of("b"),
        '{"keytype":"CONFIG","subject":null,"magic":0}',
        '{"keytype":"MODE","subject":"a","magic":0}',
        '{"keytype":"DELETE_SUBJECT","subject":"b","magic":0}',
        '{"keytype":"NOOP","subject":"__ringmain_reserved_ids_2_2","magic":0}',
        key_of("b"),
        '{"keytype":"NOOP","subject":"__ringmain_highest_id","magic":0}',
    ]
    require_equal("the keys", stored_keys(cluster), expected)
    for deleted, added, number in (("b", "c", 3), ("c", "d", 4)):
        write(
            cluster, [key_of(deleted) + "|NULL"]
        )  # the second time, only this client deletes it
        compact_away(cluster, key_of(deleted))
        require(node.stop(), "the broker does not stop")
        node.start()
        require_equal(
            "the next id", registry.register(added, avro_record(added)), number
        )
    return difference(
        "the subjects", registry.get("/subjects?deleted=true"), ["a", "d"]
    )


@scenario(Tier.CI, nodes="Rbc", settings=SMALL, start=False)
def import_and_read_only(cluster: Cluster) -> list[str]:
    registry = start_registries(cluster)[0]

    def code_of(name: str, **fields: int) -> int:
        return registry.call(
            "POST", "/subjects/s/versions", schema_body(avro_record(name)) | fields
        ).code

    require_equal("an id outside IMPORT", code_of("a", id=70), 42205)
    registry.must("PUT", "/mode", {"mode": "IMPORT"})
    require_equal(
        "imports",
        [
            code_of("a", id=70, version=5),
            code_of("a", id=70, version=5),
            code_of("b", id=9, version=2),
        ],
        [200] * 3,
    )
    require_equal(
        "conflicts",
        [code_of("c", id=70, version=6), code_of("c", id=71, version=5), code_of("c")],
        [42205] * 3,
    )
    require_equal(
        "the versions",
        [(each["version"], each["id"]) for each in registry.get("/schemas")],
        [(2, 9), (5, 70)],
    )
    registry.must("PUT", "/mode", {"mode": "READONLY"})
    require_equal(
        "writes in READONLY",
        [code_of("c"), registry.call("DELETE", "/subjects/s").code],
        [42205] * 2,
    )
    require_equal(
        "IMPORT without force",
        registry.call("PUT", "/mode", {"mode": "IMPORT"}).code,
        42205,
    )
    registry.must("PUT", "/mode", {"mode": "READWRITE"})
    return difference("the next id", registry.register("t", avro_record("c")), 71)


@scenario(Tier.CI, nodes="Rbc", settings=SMALL)
def topic_of_another_registry_loads(cluster: Cluster) -> list[str]:
    node, count = cluster.brokers[0], 10_000
    old_key = '{"subject":"old","version":1,"magic":1,"keytype":"SCHEMA"}'
    cluster.create(TOPIC, *COMPACT, replicas=1)
    lines = [
        record_of("panda", 1, "panda", key_of("panda")[:-1] + ',"seq":0,"node":1}'),
        record_of("panda", 1, "loser", key_of("panda")[:-1] + ',"seq":0,"node":2}'),
        record_of("old", 2, "old", old_key),
        record_of(":.other:x", 3, "foreign"),
        record_of("hidden", 3, "hidden"),
        '{"keytype":"DELETE_SUBJECT","subject":"hidden","magic":0}|{"subject":"hidden","version":1}',
        '{"keytype":"CLEAR_SUBJECT","subject":"old","magic":0}|{"subject":"old"}',
        '{"keytype":"CONFIG","subject":null,"magic":0}|{"compatibilityLevel":"FULL"}',
        '{"keytype":"MODE","subject":"panda","magic":0}|{"mode":"READONLY"}',
        '{"keytype":"FUTURE","magic":0}|{}',
        "not|JSON",
        NOOP,
    ]
    write(cluster, lines)
    command = [
        cluster.binary,
        *PRODUCE,
        "--transactional-id",
        "copy",
        "--bootstrap",
        cluster.bootstrap,
    ]
    with subprocess.Popen(command, stdin=subprocess.PIPE, text=True) as producer:
        print(record_of("aborted", 4, "aborted"), file=producer.stdin, flush=True)
        wait_until(
            lambda: key_of("aborted") in stored_keys(cluster), "the transaction begins"
        )
        producer.kill()
    write(
        cluster, [record_of("committed", 4, "committed")], "--transactional-id", "copy"
    )
    write(
        cluster,
        (record_of(f"z{n}", n, f"z{n}") for n in range(5, count + 1)),
        "--compression",
        "zstd",
    )
    require(node.stop(), "the broker does not stop")
    registry = add_listener(node)
    node.launch()
    require_equal(
        "the first status that is not retriable",
        registry.call("GET", f"/schemas/ids/{count}").status,
        200,
    )
    require_equal(
        "the schemas",
        [name_of(registry, n) for n in (1, 2, 3, 4)],
        ["panda", "old", "hidden", "committed"],
    )
    subjects = registry.get("/subjects")
    require_equal(
        "the subjects",
        (subjects[:4], len(subjects)),
        ([":.other:x", "committed", "old", "panda"], count),
    )
    require_equal(
        "the settings",
        registry.get("/config") | registry.get("/mode/panda"),
        {"compatibilityLevel": "FULL", "mode": "READONLY"},
    )
    require_equal(
        "the id in a client's spelling", registry.register("old", avro_record("old")), 2
    )
    delete_permanently(registry, "old")
    require_equal("records with the old key", stored_keys(cluster).count(old_key), 2)
    reasons = (
        "lost a race",
        "key type is unknown",
        "key is not JSON",
    )
    return [
        f"the log lacks '{reason}'" for reason in reasons if reason not in node.log()
    ]


@scenario(Tier.CI, nodes="Rbc", settings=SMALL, start=False)
def advice_makes_the_topic_usable(cluster: Cluster) -> list[str]:
    registry = start_registries(cluster)[0]
    cluster.create(TOPIC, replicas=1)
    setting, body = "cleanup.policy=compact", schema_body(avro_record("a"))
    require(setting in registry.call("POST", "/subjects/s/versions", body).text, "the refusal names the setting")
    must(cluster, "config", "alter", "topic", TOPIC, "--set", setting)
    wait_until(lambda: registry.call("POST", "/subjects/s/versions", body).status == 200, "a schema is accepted")
    return difference("the subjects", registry.get("/subjects"), ["s"])


@scenario(Tier.CI, nodes="Rbc", settings=SMALL, start=False)
def topic_is_checked_and_protected(cluster: Cluster) -> list[str]:
    registry, node = start_registries(cluster)[0], cluster.brokers[0]
    for options, partitions, advice in (
        (COMPACT, 2, "one partition"),
        ((), 1, "cleanup.policy=compact"),
    ):
        cluster.create(TOPIC, *options, partitions=partitions, replicas=1)
        response = registry.call(
            "POST", "/subjects/s/versions", schema_body(avro_record("a"))
        )
        require(
            response.status == 501 and advice in response.text, f"no advice: {response}"
        )
        must(cluster, "topic", "delete", TOPIC)
    require_equal("the first id", registry.register("s", avro_record("a")), 1)
    for words in (
        ("topic", "delete", TOPIC),
        ("topic", "alter", TOPIC, "--partitions", "2"),
        ("topic", "delete-records", TOPIC, "--all"),
        ("config", "alter", "topic", TOPIC, "--set", "cleanup.policy=compact,delete"),
        ("config", "alter", "topic", TOPIC, "--delete", "cleanup.policy"),
    ):
        require(cluster.run(*words).returncode != 0, f"{words} has succeeded")
    require(node.stop(), "the broker does not stop")
    del node.settings[LISTENER]
    node.start()
    write(cluster, [record_of("s", 1, "unchecked")])
    must(cluster, "topic", "delete", TOPIC)
    return []


@scenario(Tier.CI, nodes="Rbc,Rb", settings=SMALL, start=False)
def another_registry_writes_too(cluster: Cluster) -> list[str]:
    """The leader has no listener, and has not written since it started."""
    other, leader = cluster.brokers
    registry = add_listener(other)
    cluster.start()
    cluster.assign(TOPIC, [leader.id], *COMPACT)
    registry.register("own", avro_record("own"))
    require(leader.stop(), "the broker does not stop")
    require_equal("a known id without a leader", name_of(registry, 1), "own")
    leader.start()
    for line in (record_of("theirs", 1, "theirs"), record_of("own", 2, "theirs")):
        done = cluster.run(*PRODUCE, text=line + "\n")
        require(
            done.returncode != 0 and "INVALID_RECORD" in done.stderr,
            f"{line} was not rejected: {done.stderr}",
        )
    write(cluster, [record_of("theirs", 1, "own"), record_of("next", 2, "next")])
    acknowledged = [(1, "own"), (2, "next")]
    with concurrent.futures.ThreadPoolExecutor() as pool:
        for attempt in range(15):
            number, name = max(acknowledged)[0] + 1, f"theirs{attempt}"
            theirs = pool.submit(
                cluster.run,
                *PRODUCE,
                "--acks",
                "1",
                text=record_of(name, number, name) + "\n",
            )
            concurrent.futures.wait([theirs], timeout=attempt * 0.002)
            acknowledged.append(
                (
                    registry.register(f"own{attempt}", avro_record(f"own{attempt}")),
                    f"own{attempt}",
                )
            )
            acknowledged += [(number, name)] * (theirs.result().returncode == 0)
    return difference(
        "the schemas",
        [(number, name_of(registry, number)) for number, _ in acknowledged],
        acknowledged,
    )


@scenario(Tier.CI, nodes="Rbc,Rb", settings=SMALL, start=False)
def forwarded_write_is_audited_as_its_user(cluster: Cluster) -> list[str]:
    security, leader = (
        secure(cluster, "SASL_SSL/SCRAM-SHA-512", "SSL"),
        cluster.brokers[0],
    )
    audit = leader.folder / "audit.log"
    leader.settings["ringmain.audit.file"] = str(audit)
    alice = start_registries(cluster, security)[1].as_user("alice")
    cluster.assign(TOPIC, [leader.id], *COMPACT)
    must(
        cluster,
        "acl",
        "add",
        "--allow-principal",
        "User:alice",
        "--operation",
        "All",
        "--topic",
        "_schemas:s",
    )
    wait_until(
        lambda: alice.call("PUT", "/config/s", {"compatibility": "NONE"}).status == 200,
        "the ACL applies",
    )
    words = ("alice", "_schemas:s", "ALTER_CONFIGS")
    wait_until(
        lambda: any(
            all(word in line for word in words)
            for line in audit.read_text().splitlines()
        ),
        "the leader audits the write",
    )
    return difference(
        "IMPORT for her subject",
        alice.call("PUT", "/mode/s", {"mode": "IMPORT"}).code,
        40301,
    )


@scenario(
    Tier.CI,
    nodes="Rbc,Rb",
    settings=SMALL | {"transaction.state.log.replication.factor": "1"},
    start=False,
)
def write_waits_for_records_that_it_cannot_read_yet(cluster: Cluster) -> list[str]:
    leader, other = cluster.brokers
    registry = add_listener(other)
    for node in cluster.nodes:
        node.format()
    leader.start()
    cluster.assign(TOPIC, [leader.id], *COMPACT)
    command = [
        cluster.binary,
        *PRODUCE,
        "--transactional-id",
        "copy",
        "--bootstrap",
        cluster.bootstrap,
    ]
    with subprocess.Popen(command, stdin=subprocess.PIPE, text=True) as producer:
        print(record_of("theirs", 1, "theirs"), file=producer.stdin, flush=True)
        wait_until(lambda: stored_keys(cluster), "the transaction begins")
        other.start()
        require_equal("the subjects", registry.get("/subjects"), [])
        response = registry.attempt(
            "POST", "/subjects/own/versions", schema_body(avro_record("own"))
        )
        require_equal("a write behind the open transaction", response.status, 500)
    return difference(
        "the id after the commit", registry.register("own", avro_record("own")), 2
    )


@scenario(
    Tier.PRODUCT,
    nodes="Rbc",
    settings=SMALL | {"ringmain.memory.bytes": str(256 << 20)},
    start=False,
)
def full_registry_loads_again(cluster: Cluster) -> list[str]:
    registry, node, count = start_registries(cluster)[0], cluster.brokers[0], 0
    padding = {"doc": "x" * 900_000}
    while (
        response := registry.call(
            "POST",
            f"/subjects/s{count}/versions",
            schema_body(avro_record(f"r{count}") | padding),
        )
    ).code == 200:
        count += 1
    require(
        count > 30 and "full" in response.text, f"after {count} schemas: {response}"
    )
    node.kill()
    node.start()
    require_equal("the subjects", len(registry.get("/subjects")), count)
    delete_permanently(registry, "s0")
    return difference(
        "the next id", registry.register("s0", avro_record("r0") | padding), count + 1
    )


class Registrations:
    """Clients that register new schemas, and read each one back through the next node."""

    def __init__(self, registries: list[Registry], count: int) -> None:
        self.registries = registries
        self.acknowledged: list[tuple[int, str]] = []
        self.problems: list[str] = []
        self.stopping = threading.Event()
        self.threads = [
            threading.Thread(target=self.run, args=(client,), daemon=True)
            for client in range(count)
        ]
        for thread in self.threads:
            thread.start()

    def run(self, client: int) -> None:
        for step in itertools.count(client):
            if self.stopping.wait(0.002 * len(self.threads)):
                return
            name = f"r{client}_{step}"
            first, second = (
                self.registries[(step + i) % len(self.registries)] for i in range(2)
            )
            response = first.attempt(
                "POST",
                f"/subjects/{name}/versions",
                schema_body(avro_record(name)),
                seconds=2,
            )
            if response.status == 200:
                self.acknowledged.append((response.json["id"], name))
                response = second.attempt(
                    "GET", f"/schemas/ids/{response.json['id']}/schema", seconds=2
                )
            if response.status not in RETRIABLE and response.json.get("name") != name:
                self.problems.append(f"{name}: {response}")

    def wait_for_more(self) -> None:
        wanted = len(self.acknowledged) + 2 * len(self.threads)
        wait_until(lambda: len(self.acknowledged) >= wanted, "registrations succeed")

    def stop(self) -> list[str]:
        self.stopping.set()
        for thread in self.threads:
            thread.join()
        for registry in self.registries:
            stored = [
                (each["id"], json.loads(each["schema"])["name"])
                for each in registry.get("/schemas")
            ]
            self.problems += difference(
                "lost schemas", set(self.acknowledged) - set(stored), set()
            )
            self.problems += difference("distinct ids", len(dict(stored)), len(stored))
        return self.problems


def register_during(
    cluster: Cluster,
    clients: int,
    faults: list[tuple[Callable[[Node], None], Callable[[Node], None]]],
) -> list[str]:
    load = Registrations(start_registries(cluster), clients)
    for begin, end in faults:
        load.wait_for_more()
        cluster.wait_for_isr(TOPIC, 3)
        leader = cluster.wait_for_leader(TOPIC)
        begin(leader)
        load.wait_for_more()
        end(leader)
    load.wait_for_more()
    return load.stop()


@scenario(Tier.CI, nodes="Rbc,Rbc,Rbc", settings=FAILOVER, start=False)
def writer_is_killed(cluster: Cluster) -> list[str]:
    return register_during(cluster, 10, [(Node.kill, Node.start)])


@scenario(
    Tier.PRODUCT, nodes="Rbc,Rbc,Rbc", settings=FAILOVER, start=False, namespaces=True
)
def writer_is_killed_paused_and_isolated(cluster: Cluster) -> list[str]:
    return register_during(
        cluster,
        50,
        [
            (Node.kill, Node.start),
            (Node.pause, Node.resume),
            (cluster.isolate, cluster.heal),
        ],
    )


@scenario(
    Tier.CI,
    nodes="Rbc,Rb",
    settings=FAILOVER | {"log.cleaner.backoff.ms": "50"},
    start=False,
)
def follower_misses_a_tombstone(cluster: Cluster) -> list[str]:
    first, second = start_registries(cluster)
    leader, follower = cluster.brokers
    cluster.assign(TOPIC, [leader.id], *COMPACT)
    require_equal(
        "the schema", name_of(second, first.register("s", avro_record("a"))), "a"
    )
    follower.pause()
    cluster.excluded.append(follower)
    wait_until(lambda: cluster.alive() == [leader.id], "the follower is fenced")
    delete_permanently(first, "s")
    compact_away(cluster, key_of("s"))
    follower.resume()
    require_equal("the subjects", second.get("/subjects?deleted=true"), [])
    require_equal("the deleted id", second.call("GET", "/schemas/ids/1").code, 40403)
    leader.kill()
    return difference(
        "a miss without a leader", second.attempt("GET", "/schemas/ids/1").status, 503
    )


@scenario(Tier.CI, nodes="Rbc,Rb", settings=SMALL | {"offsets.topic.replication.factor": "2"}, start=False)
def missing_replica_of_the_topic_is_reported_and_added(cluster: Cluster) -> list[str]:
    start_registries(cluster)
    cluster.assign(TOPIC, [1], *COMPACT)
    wait_until(lambda: f"internal topic {TOPIC}" in cluster.run("cluster", "describe").stdout, "there is a warning")
    must(cluster, "cluster", "rebalance", "--execute")
    cluster.wait_for_isr(TOPIC, 2)
    return []


@scenario(Tier.CI, nodes="Rbc,Rb", settings=FAILOVER | {"transaction.state.log.replication.factor": "1"}, start=False)
def topic_grows_with_the_cluster_and_refuses_transactions(cluster: Cluster) -> list[str]:
    registries = [add_listener(node) for node in cluster.nodes]
    for number, (node, registry) in enumerate(zip(cluster.nodes, registries, strict=True), 1):
        node.settings["offsets.topic.replication.factor"] = ""
        node.format()
        node.start()
        require_equal("the id", registry.register(f"s{number}", avro_record(f"r{number}")), number)
        cluster.wait_for_isr(TOPIC, number)
    done = cluster.run(*PRODUCE, "--transactional-id", "copy", text=record_of("t", 3, "t"))
    require(done.returncode != 0 and "no transactions" in done.stderr, f"a transaction is refused: {done}")
    return difference("the next id", registries[1].register("u", avro_record("u")), 3)


@scenario(Tier.CI, nodes="Rbc,Rb,Rb", settings=FAILOVER, start=False)
def topic_has_no_unclean_election(cluster: Cluster) -> list[str]:
    registry, (_, leader, lagging) = start_registries(cluster)[0], cluster.nodes
    for topic in (TOPIC, "ordinary"):
        cluster.assign(topic, [leader.id, lagging.id], *COMPACT, "--config", "unclean.leader.election.enable=true")
    lagging.kill()
    cluster.wait_for_isr(TOPIC, 1)
    number = registry.register("s", avro_record("a"))
    leader.kill()
    wait_until(lambda: cluster.alive() == [1], "both replicas are fenced")
    lagging.start()
    cluster.wait_for_leader("ordinary", other_than=leader)
    require_equal("the leader", cluster.leader(TOPIC), None)
    leader.start()
    return difference("the next id", registry.register("t", avro_record("b")), number + 1)


@scenario(Tier.CI, nodes="Rbc,Rb,Rb", settings=FAILOVER | {"min.insync.replicas": "1"}, start=False)
def lost_id_is_not_assigned_again_after_unclean_elections(cluster: Cluster) -> list[str]:
    """Each replica acknowledges an id alone and loses it, the second one together with its own skip."""
    _, leader, lagging = cluster.nodes
    registries = dict(zip((node.id for node in cluster.nodes), start_registries(cluster), strict=True))
    cluster.assign(TOPIC, [leader.id, lagging.id], *COMPACT)
    numbers = [registries[leader.id].register("kept", avro_record("kept"))]
    lagging.kill()
    cluster.wait_for_isr(TOPIC, 1)
    for name in ("first", "second"):
        numbers.append(registries[leader.id].register(name, avro_record(name)))
        leader.kill()
        wait_until(lambda: cluster.alive() == [1], "both replicas are fenced")
        lagging.start()
        wait_until(lambda: len(cluster.alive()) == 2, "the other replica is back")
        must(cluster, "cluster", "elect", "--unclean")
        leader, lagging = lagging, leader
        wait_until(lambda: "skipping their ids" in leader.log(), "the ids are skipped without a request")  # noqa: B023
    wait_until(lambda: registries[leader.id].get("/subjects") == ["first", "kept"], "the first replica's log is served")
    require(leader.stop(), "the broker does not stop")
    leader.start()
    numbers.append(registries[leader.id].register("third", avro_record("third")))
    return difference("the ids", numbers, sorted(set(numbers)))


@scenario(Tier.CI, nodes="Rbc,Rb", settings=FAILOVER, start=False)
def only_replica_skips_ids_only_if_it_has_lost_its_log(cluster: Cluster) -> list[str]:
    registry, node = start_registries(cluster)[1], cluster.nodes[1]
    cluster.assign(TOPIC, [node.id], *COMPACT)
    registry.register("a", avro_record("a"))
    node.kill()
    node.start()
    require_equal("the id after a crash", registry.register("b", avro_record("b")), 2)
    node.kill()
    for file in (node.data / f"{TOPIC}-0").glob("0*"):
        file.unlink()
    node.start()
    require(registry.register("c", avro_record("c")) > 10_000, "the lost ids are skipped")
    return []


@scenario(Tier.PRODUCT, nodes="Rb,Abc", settings=SMALL, start=False)
def apache_kafka_leads_and_deletes_the_topic(cluster: Cluster) -> list[str]:
    registry = start_registries(cluster)[0]
    ours, theirs = cluster.brokers
    cluster.assign(TOPIC, [theirs.id], *COMPACT)
    write(cluster, [record_of("s", 7, "a")])
    require_equal(
        "a known schema",
        (name_of(registry, 7), registry.register("s", avro_record("a"))),
        ("a", 7),
    )
    body = schema_body(avro_record("b"))
    wait_until(
        lambda: (
            "Move the leadership"
            in registry.attempt("POST", "/subjects/t/versions", body).text
        ),
        "a write gets advice",
    )
    must(cluster, "topic", "delete", TOPIC)
    wait_until(
        lambda: registry.get("/subjects") == [],
        "the schemas of the deleted topic are gone",
    )
    cluster.assign(TOPIC, [ours.id], *COMPACT)
    return difference("the next id", registry.register("t", avro_record("b")), 8)


@scenario(Tier.PRODUCT, nodes="Rb,Abc", settings=ONE_REPLICA, start=False)
def apache_kafkas_controller_creates_the_topic_for_a_broker_that_does_not_fsync(cluster: Cluster) -> list[str]:
    cluster.node(1).settings["ringmain.durability"] = "os"
    registry = start_registries(cluster)[0]
    registry.attempt("POST", "/subjects/s/versions", schema_body(avro_record("a")))
    require("cannot create _schemas" not in cluster.node(1).log(), "the controller accepts the topic's settings")
    wait_until(lambda: TOPIC in must(cluster, "topic", "list"), "the topic exists")
    return []


@scenario(Tier.CI, nodes="Rbc,Rb", settings=ONE_REPLICA | {"authorizer.class.name": AUTHORIZER, "allow.everyone.if.no.acl.found": "true"}, start=False)
def refusal_of_the_controller_does_not_mean_that_there_are_no_schemas(cluster: Cluster) -> list[str]:
    """The controller authorizes before it looks for the topic, which a broker with old metadata may not know yet."""
    registry, everyone = start_registries(cluster)[1], "User:ANONYMOUS"
    must(cluster, "acl", "add", "--allow-principal", everyone, "--operation", "All", "--cluster")
    for resource in (["--cluster"], ["--topic", TOPIC]):
        must(cluster, "acl", "add", "--deny-principal", everyone, "--operation", "Create", *resource)
    response = registry.attempt("GET", "/schemas/ids/1")
    require(response.status == 503 and "needs Create" in response.text, f"the response is retriable and has advice: {response}")
    must(cluster, "acl", "remove", "--deny-principal", everyone, "--operation", "Create", "--topic", TOPIC)
    return difference("the first id", registry.register("s", avro_record("a")), 1)
