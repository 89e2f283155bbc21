"""`ringmain tier restore` and the schema registry."""

from __future__ import annotations

import subprocess

from tests.harness.bucket import ALONE, TIERED, restore, wait_for_backup
from tests.harness.checks import differences, must, require, require_equal, wait_until
from tests.harness.minio import Minio
from tests.harness.nodes import Cluster
from tests.harness.registry import Registry, add_listener, avro_record, start_registries, stored_version
from tests.harness.scenario import Need, Tier, scenario

ROUTES = ("/schemas?deleted=true", "/subjects", "/config/orders-value", "/schemas/ids/2")


def register_and_save(cluster: Cluster, store: Minio) -> tuple[Registry, str]:
    """Id 1 is live, 2 softly deleted, and 3 permanently deleted. Also returns the key of their object."""
    store.configure(cluster)
    registry = start_registries(cluster)[0]
    cluster.create("orders", *TIERED, replicas=1)
    for subject in ("orders-value", "hidden", "gone"):
        registry.register(subject, avro_record("Order") | {"doc": subject.ljust(500_000)})  # more than one read of the log
    for path in ("hidden", "gone", "gone?permanent=true"):
        registry.must("DELETE", "/subjects/" + path)
    registry.must("PUT", "/config/orders-value", {"compatibility": "FULL_TRANSITIVE"})
    wait_for_backup(store, b"_schemas", b"FULL_TRANSITIVE")
    return registry, next(key for key in store.keys("ringmain/") if "/schemas-" in key)


def lose_the_cluster(cluster: Cluster) -> None:
    cluster.node(1).kill()
    cluster.node(1).lose_disk()


def restore_and_start(cluster: Cluster) -> str:
    done = restore(cluster, cluster.node(1), "--execute", "--force")
    require(done.returncode == 0, done.stdout + done.stderr)
    cluster.node(1).start()
    return done.stdout


@scenario(Tier.CI, needs=[Need.MINIO], nodes="Rbc", settings=ALONE, start=False)
def schemas_keep_their_ids_after_a_restore_and_no_id_is_used_again(cluster: Cluster) -> list[str]:
    with Minio(cluster.folder) as store:
        registry, key = register_and_save(cluster, store)
        expected, saved = [registry.get(route) for route in ROUTES], store.get(key)
        store.put(key, b"replaced")
        for topic in ("first-round", "second-round"):
            cluster.create(topic, replicas=1)
            wait_for_backup(store, topic.encode())
        require(store.get(key) == b"replaced", "unchanged schemas are not uploaded again")
        unsaved = registry.register("late", avro_record("Late"))
        wait_for_backup(store, b"Late")
        lose_the_cluster(cluster)
        store.put(key, saved[:-1])
        require(f"{key} is damaged" in restore(cluster, cluster.node(1), "--force").stderr, "damage is reported")
        store.put(key, saved)
        restore_and_start(cluster)
        return differences({
            "routes that differ": ([], [route for route, body in zip(ROUTES, expected, strict=True) if registry.get(route) != body]),
            "the permanently deleted id": (40403, registry.call("GET", "/schemas/ids/3").code),
            "a new id is above one that the backup lacks": (True, registry.register("new", avro_record("New")) > unsaved),
        })  # fmt: skip


@scenario(Tier.CI, needs=[Need.MINIO], nodes="Rbc", settings=ALONE | {"log.cleaner.backoff.ms": "100"}, start=False)
def compacted_and_compressed_schemas_survive_two_restores(cluster: Cluster) -> list[str]:
    with Minio(cluster.folder) as store:
        registry, key = register_and_save(cluster, store)
        for setting in ("segment.ms=1", "min.cleanable.dirty.ratio=0", "delete.retention.ms=0"):
            must(cluster, "config", "alter", "topic", "_schemas", "--set", setting)

        def is_compacted() -> bool:
            noop = '{"keytype":"NOOP","magic":0}=' + " " * 1000 + "\n"
            must(cluster, "produce", "_schemas", "--key-separator", "=", "--compression", "gzip", text=noop)
            return b'"SCHEMA","subject":"gone"' not in store.get(key)

        wait_until(is_compacted, "the backup has no version of the deleted schema")
        for number in (1, 2):
            expected = [registry.get(route) for route in ROUTES]
            require(cluster.node(1).stop(), "the node stops cleanly")
            cluster.node(1).lose_disk()
            restore_and_start(cluster)
            require([registry.get(route) for route in ROUTES] == expected, "the schemas are the same")
            require_equal("the next id", registry.register(f"new{number}", avro_record(f"New{number}")), 3 + number * 100_001)
        return []


@scenario(Tier.CI, needs=[Need.MINIO], nodes="Rbc", settings=ALONE, start=False)
def a_backup_without_schemas_restores_an_empty_registry_and_says_so(cluster: Cluster) -> list[str]:
    with Minio(cluster.folder) as store:
        registry, key = register_and_save(cluster, store)
        lose_the_cluster(cluster)
        store.delete(key)
        output = restore_and_start(cluster)
        return differences({"the note": (True, "The backup has no schemas" in output), "subjects": ([], registry.get("/subjects"))})


@scenario(Tier.CI, needs=[Need.MINIO], nodes="Rbc", settings=ALONE, start=False)
def a_restore_aborts_the_transactions_that_were_open_in_the_schemas(cluster: Cluster) -> list[str]:
    """A transaction can begin before the registry is in use. The first of two overlapping ones commits."""
    node = cluster.node(1)

    def begin(name: str, number: int) -> subprocess.Popen[str]:
        words = ["produce", "_schemas", "--key-separator", "\t", "--transactional-id", name, "--bootstrap", cluster.bootstrap]
        producer = subprocess.Popen([cluster.binary, *words], stdin=subprocess.PIPE, text=True)
        print(stored_version(name, 1, number, avro_record(name)), end="", file=producer.stdin, flush=True)
        wait_until(lambda: name in must(cluster, "consume", "_schemas", "--exit"), "the transaction begins")
        return producer

    with Minio(cluster.folder) as store:
        store.configure(cluster)
        cluster.start()
        cluster.create("_schemas", "--config", "cleanup.policy=compact", replicas=1)
        with begin("committed", 1) as first, begin("unfinished", 2) as second:
            first.communicate()
            second.kill()
        cluster.create("orders", *TIERED, "--config", "confluent.value.schema.validation=true", replicas=1)
        wait_for_backup(store, b"orders", b"unfinished")
        lose_the_cluster(cluster)
        registry = add_listener(node)
        output = restore_and_start(cluster)
        return differences({
            "the subjects": (["committed"], registry.get("/subjects")),
            "the next id": (100_002, registry.register("new", avro_record("New"))),
            "the count": (True, "Schemas: 1. " in output),
            "the report": (True, "Open transactions that were aborted: 1." in output),
        })  # fmt: skip
