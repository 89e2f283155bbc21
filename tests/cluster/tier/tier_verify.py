"""What `ringmain tier verify` finds inside objects, and the way out of garbage in __remote_log_metadata."""

from __future__ import annotations

import shlex
import shutil
import socket

from tests.harness import frames
from tests.harness.bucket import ALONE, TIERED, fill, verify, wait_for_upload
from tests.harness.checks import PATIENCE, differences, must, wait_until
from tests.harness.minio import Minio
from tests.harness.nodes import Cluster
from tests.harness.scenario import Need, Tier, scenario

INDEXES, LOG, MANIFEST = range(3)  # the order of a segment's objects in a listing


def flip(store: Minio, key: str, position: int) -> None:
    content = bytearray(store.get(key))
    content[position] ^= 0x40
    store.put(key, bytes(content))


def damaged(cluster: Cluster, *options: str) -> tuple[int, list[str]]:
    code, _, keys, _, _ = verify(cluster, *options)
    return code, sorted(keys)


def check_damage(cluster: Cluster, store: Minio) -> list[str]:
    sound = damaged(cluster, "--contents")
    keys = store.keys("orders")
    short, unparsable, empty, foreign, overwritten, corrupt = (
        keys[3 * i + kind] for i, kind in enumerate((INDEXES, MANIFEST, MANIFEST, MANIFEST, INDEXES, LOG))
    )
    store.put(short, store.get(short)[:-1])
    store.put(foreign, store.get(unparsable))
    store.put(unparsable, store.get(unparsable)[:-1])
    store.put(empty, b"")
    store.put(overwritten, bytes(len(store.get(overwritten))))
    flip(store, corrupt, 500)
    return differences({
        "a sound bucket": ((0, []), sound),
        "manifests and sizes": ((1, [short, unparsable, empty, foreign]), damaged(cluster)),
        "contents": ((1, [short, unparsable, empty, foreign, overwritten, corrupt]), damaged(cluster, "--contents")),
    })  # fmt: skip


def check_garbage(cluster: Cluster, store: Minio) -> list[str]:
    for partition in (0, 0, 1, 2):
        fill(cluster, "__remote_log_metadata", [0], partition)

    def has_stopped() -> bool:
        return cluster.run("tier", "status", seconds=PATIENCE).stdout.count("cannot be decoded") == 3

    wait_until(has_stopped, "the status names all partitions")
    must(cluster, "topic", "delete-records", "orders", "--partition", "0", "--before-offset", "6")
    status, code, kept = cluster.run("tier", "status", seconds=PATIENCE), verify(cluster)[0], len(store.keys("orders"))
    must(cluster, *shlex.split(status.stdout.splitlines()[-1])[1:])
    wait_until(lambda: len(store.keys("orders")) == 3, "the deletions resume")
    wait_until(lambda: cluster.run("tier", "status").returncode == 0, "the status has no complaint")
    return differences({
        "exit codes of status and verify": ((1, 1), (status.returncode, code)),
        "objects before the records are ignored": (21, kept),
        "verify afterwards": ((0, [], [], 0, 0), verify(cluster, "--contents")),
    })  # fmt: skip


@scenario(Tier.CI, needs=[Need.MINIO], nodes="Rbc", settings=ALONE, start=False)
def damaged_objects_and_metadata_records_are_reported(cluster: Cluster) -> list[str]:
    with Minio(cluster.folder) as store:
        store.configure(cluster)
        cluster.start()
        cluster.create("orders", *TIERED, replicas=1)
        fill(cluster, "orders", range(8))
        wait_for_upload(cluster, "orders", 7)
        return check_damage(cluster, store) + check_garbage(cluster, store)


@scenario(Tier.PRODUCT, needs=[Need.MINIO], nodes="Rbc", settings=ALONE, start=False)
def tier_verify_reads_large_segments_and_many_small_ones(cluster: Cluster) -> list[str]:
    """Batches cross the ranges of 4 MiB or exceed them, and the segments do not fit into one group."""
    with Minio(cluster.folder) as store:
        store.configure(cluster)
        cluster.start()
        limits = ("--config", "segment.bytes=22000000", "--config", "max.message.bytes=10000000")  # 19 MB fit despite an early roll
        cluster.create("large", "--config", "remote.storage.enable=true", *limits, replicas=1)
        cluster.create("small", *TIERED, replicas=1)
        fill(cluster, "small", range(521))
        leader = cluster.wait_for_leader("large")
        with socket.create_connection((leader.host, leader.port), PATIENCE) as connection:
            for megabytes in (3, 3, 9, 1, 3, 5):
                batch = frames.batch(bytes(megabytes * 1000000))
                wait_until(lambda: frames.produce(connection, "large", [0], batch, -1) == [0], "a record is written")  # noqa: B023
        wait_for_upload(cluster, "large", 5)
        wait_for_upload(cluster, "small", 520)
        sound = damaged(cluster, "--contents")
        logs = [store.keys("large")[LOG], store.keys("small")[LOG], store.keys("small")[-3 + LOG]]
        for key in logs:
            flip(store, key, -10)
        return differences({"a sound bucket": ((0, []), sound), "the last batches": ((1, logs), damaged(cluster, "--contents"))})


@scenario(Tier.CI, needs=[Need.MINIO], nodes="Rbc", settings=ALONE, start=False)
def tier_verify_on_a_copy_keeps_the_later_segments(cluster: Cluster) -> list[str]:
    """Without the heartbeat, as after release 0.3, nothing shows that it is a copy."""
    node, copy = cluster.node(1), cluster.folder / "copy"
    with Minio(cluster.folder) as store:
        store.configure(cluster)
        cluster.start()
        cluster.create("orders", *TIERED, replicas=1)
        fill(cluster, "orders", range(2))
        wait_for_upload(cluster, "orders", 1)
        node.stop()
        shutil.copytree(node.data, copy)
        node.start()
        fill(cluster, "orders", range(2, 4))
        wait_for_upload(cluster, "orders", 3)
        node.stop()
        node.lose_disk()
        copy.rename(node.data)
        for key in store.keys("ringmain/"):
            if "heartbeat" in key:
                store.delete(key)
        node.start()
        cluster.wait_for_leader("orders")
        return differences({
            "without --force": ((0, [], [], 6, 0), verify(cluster, "--delete-orphans", "--min-age", "0")),
            "with --force": ((0, [], [], 6, 6), verify(cluster, "--delete-orphans", "--min-age", "0", "--force")),
        })  # fmt: skip


@scenario(Tier.CI, needs=[Need.MINIO], nodes="Rbc", settings=ALONE, start=False)
def tier_verify_reports_its_findings_while_a_partition_has_no_leader(cluster: Cluster) -> list[str]:
    node = cluster.node(1)
    with Minio(cluster.folder) as store:
        store.configure(cluster)
        cluster.start()
        cluster.create("orders", *TIERED, replicas=1)
        fill(cluster, "orders", range(3))
        wait_for_upload(cluster, "orders", 2)
        node.stop()
        shutil.rmtree(node.data / "orders-0")
        lost = store.keys("orders")[LOG]
        store.delete(lost)
        node.start()
        return differences({"the findings": ((1, [lost], [], 0, 0), verify(cluster))})
