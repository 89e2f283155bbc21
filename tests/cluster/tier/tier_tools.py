"""The tools of tiered storage beside a running cluster, on a copied bucket, and when objects are lost or refused."""

from __future__ import annotations

import collections
import json
import re
import struct
from typing import Any

from tests.harness.bucket import ALONE, SETTINGS, TIERED, fill, numbers_of, offline, restore, wait_for_backup, wait_for_upload
from tests.harness.checks import PATIENCE, differences, must, wait_until
from tests.harness.minio import FaultProxy, Minio
from tests.harness.nodes import Cluster
from tests.harness.scenario import Need, Tier, scenario

CATALOG = "__remote_log_metadata"
INDEXES, LOG, MANIFEST = range(3)  # the order of a segment's objects in a listing


def restore_aside(cluster: Cluster, settings: dict[str, str], folder: str, *options: str) -> tuple[int, Any]:
    done = offline(cluster, "restore", "--json", *options, settings=settings | {"node.id": "1", "log.dirs": str(cluster.folder / folder)})
    return done.returncode, json.loads(done.stdout)


def verify(cluster: Cluster, *options: str) -> tuple[int, Any]:
    done = cluster.run("tier", "verify", "--config", str(cluster.node(1).folder / "server.properties"), "--json", *options, seconds=PATIENCE)
    return done.returncode, json.loads(done.stdout)


def mentions(result: tuple[int, Any], *texts: str) -> tuple[int, bool, list[bool]]:
    return result[0], result[1]["is_ok"], [any(text in problem for problem in result[1]["problems"]) for text in texts]


def upload(cluster: Cluster, store: Minio, topic: str, count: int) -> None:
    """Each of `count` records is a remote segment, and the backup says so."""
    cluster.create(topic, *TIERED, replicas=1)
    fill(cluster, topic, range(count + 1))
    wait_for_upload(cluster, topic, count)
    wait_for_backup(store, struct.pack(">qqq", 0, count + 1, count))


def refuse(proxy: FaultProxy, method: str, pattern: str = "", code: str = "AccessDenied") -> None:
    proxy.refusal = lambda requested, target: code if requested == method and re.search(pattern, target) else ""


@scenario(Tier.CI, needs=[Need.MINIO], nodes="Rbc", settings=ALONE | {"ringmain.durability": "os"}, start=False)
def a_running_owner_keeps_its_bucket_and_a_rehearsal_changes_nothing(cluster: Cluster) -> list[str]:
    node = cluster.node(1)
    with Minio(cluster.folder) as store:
        proxy = FaultProxy(store)
        store.configure(cluster)
        cluster.start()
        upload(cluster, store, "orders", 3)
        settings = must(cluster, "config", "describe", "topic", CATALOG)
        owner = store.get(store.prefix + "ringmain/owner")
        refusal = restore_aside(cluster, store.settings(), "refused", "--execute")
        rehearsal = restore_aside(cluster, store.settings(proxy.endpoint), "rehearsed", "--rehearse")
        dry_run = restore_aside(cluster, store.settings(proxy.endpoint), "rehearsed")
        is_owner_kept = store.get(store.prefix + "ringmain/owner") == owner
        node.stop()
        after_stop = restore_aside(cluster, store.settings(), "restored", "--execute")

        store.delete(store.prefix + "ringmain/owner")  # a cluster that may write would claim the prefix
        store.configure(cluster, proxy.endpoint)
        node.lose_disk()
        restore(cluster, node, "--rehearse").check_returncode()
        node.start()
        cluster.wait_for_leader("orders")
        records, verified = numbers_of(cluster, "orders"), verify(cluster)
        rehearsed_settings = must(cluster, "config", "describe", "topic", CATALOG)
        must(cluster, "topic", "delete", "orders")
        verify(cluster, "--delete-orphans", "--min-age", "0")
        node.stop()
        return differences({
            "beside an idle owner": ((1, False, [True]), mentions(refusal, "is running")),
            "a dry run beside it": (((1, False, [True, True]), 1), (mentions(dry_run, "is running", "not empty"), len(dry_run[1]["topics"]))),
            "its directory and the owner object": ((False, True), ((cluster.folder / "refused").exists(), is_owner_kept)),
            "a rehearsal beside it": ((0, True), (rehearsal[0], rehearsal[1]["is_written"])),
            "after a clean shutdown": ((0, []), (after_stop[0], [note for note in after_stop[1]["notes"] if "heartbeats" in note])),
            "records and verify of the rehearsal": (([0, 1, 2], 0), (records, verified[0])),
            "requests of the rehearsal": ({"GET"}, {request[0] for request in proxy.requests}),
            "settings of the catalog": (settings.split(), re.sub(r"(?m)^remote\.log\.copy\.disable.*$", "", rehearsed_settings).split()),
        })  # fmt: skip


def check_refusals(cluster: Cluster, store: Minio, proxy: FaultProxy) -> list[str]:
    def test() -> tuple[int, Any]:
        done = offline(cluster, "test", "--json", settings=store.settings(proxy.endpoint))
        return done.returncode, json.loads(done.stdout)

    refuse(proxy, "GET", r"\.log$")
    unreadable, dry_run = verify(cluster), restore_aside(cluster, store.settings(proxy.endpoint), "unused", "--force")
    refuse(proxy, "GET", r"\.log$", "InvalidObjectState")
    proxy.rewrite = lambda status, body: (status, re.sub(rb"(\.log</Key>.*?<StorageClass>)STANDARD", rb"\1GLACIER", body))
    archived, archived_dry_run = verify(cluster), restore_aside(cluster, store.settings(proxy.endpoint), "unused", "--force")
    refuse(proxy, "no method")
    proxy.rewrite = lambda status, body: (403, b"<Error><Code>AccessDenied</Code></Error>") if status == 404 else (status, body)
    hidden_absence = test()
    proxy.rewrite = lambda status, body: (400, b"<Error><Code>InvalidRequest</Code></Error>") if status == 404 else (status, body)
    unknown_absence = test()
    proxy.rewrite = lambda status, body: (status, body)
    refuse(proxy, "DELETE")
    without_deletion = test(), verify(cluster, "--delete-orphans")
    upload(cluster, store, "gone", 1)
    must(cluster, "topic", "delete", "gone")
    wait_until(lambda: "cannot be deleted" in cluster.run("tier", "status").stdout, "the status names the refused deletions")
    status = cluster.run("tier", "status").returncode
    refuse(proxy, "no method")
    wait_until(lambda: not store.keys("gone") and cluster.run("tier", "status").returncode == 0, "the status has no complaint")
    return differences({
        "verify of refused objects": ((1, 2), (unreadable[0], len(unreadable[1]["unreadable"]))),
        "dry run of refused objects": ((1, False, [True]), mentions(dry_run, "cannot be read")),
        "verify of archived objects": ((1, 5), (archived[0], len(archived[1]["archived"]))),
        "dry run of archived objects": ((1, False, [True]), mentions(archived_dry_run, "5 objects are archived")),
        "403 for a missing object, whose absence a listing shows": ((0, True, []), mentions(hidden_absence)),
        "another error for a missing object": ((1, False, [True]), mentions(unknown_absence, "InvalidRequest")),
        "refused deletions": ([(1, False, [True])] * 2, [mentions(result, "cannot be deleted") for result in without_deletion]),
        "the status with refused deletions": (1, status),
        "a sound bucket": ((0, 0), (verify(cluster, "--delete-orphans")[0], restore_aside(cluster, store.settings(), "unused", "--force")[0])),
    })  # fmt: skip


def check_gaps(cluster: Cluster, store: Minio) -> list[str]:
    node = cluster.node(1)
    node.stop()
    node.lose_disk()
    keys = store.keys("orders")
    for offset in (0, 2, 4):
        store.delete(keys[3 * offset + MANIFEST])
    texts = keys[LOG], "Offsets 2 to 2", "Offsets 4 to 4"
    dry_run, done = restore_aside(cluster, store.settings(), "unused"), restore(cluster, node, "--execute")
    node.start()
    cluster.wait_for_leader("orders")
    code, found = verify(cluster, "--delete-orphans", "--min-age", "0")
    kept = store.keys("orders")
    verify(cluster, "--delete-orphans", "--min-age", "0", "--force")
    wait_until(lambda: "in no segment" in cluster.run("tier", "status").stdout, "the status names the gap")
    return differences({
        "the status": (1, cluster.run("tier", "status").returncode),
        "the dry run": ((1, False, [True] * 3), mentions(dry_run, *texts)),
        "the restore": ((1, True), (done.returncode, "ready to start" in done.stdout)),
        "verify": ((1, [{"topic": "orders", "partition": 0, "start_offset": 2, "end_offset": 2}]), (code, found["gaps"])),
        "the first segment, the gap and the last one are kept": ([True] * 3, [keys[3 * offset + LOG] in kept for offset in (0, 2, 4)]),
        "the gap and the last one after --force": ([True, False], [keys[3 * offset + LOG] in store.keys("orders") for offset in (2, 4)]),
    })  # fmt: skip


@scenario(Tier.CI, needs=[Need.MINIO], nodes="Rbc", settings=ALONE, start=False)
def the_tools_fail_on_refused_archived_and_lost_objects(cluster: Cluster) -> list[str]:
    with Minio(cluster.folder) as store:
        proxy = FaultProxy(store)
        store.configure(cluster, proxy.endpoint)
        cluster.start()
        upload(cluster, store, "orders", 5)
        return check_refusals(cluster, store, proxy) + check_gaps(cluster, store)


def lost_ranges(document: Any) -> dict[str, tuple[int, list[tuple[int, int, str]]]]:
    return {topic["topic"]: (topic["lost_offsets"], [(each["start_offset"], each["end_offset"], each["cause"]) for each in topic["lost_ranges"]])
            for topic in document["topics"]}


@scenario(Tier.CI, needs=[Need.MINIO], nodes="Rbc", settings=ALONE, start=False)
def a_restore_names_every_lost_range_and_verify_keeps_what_it_left_out(cluster: Cluster) -> list[str]:
    """Each topic has five remote segments of one record, and a sixth record on the disk."""
    node = cluster.node(1)
    with Minio(cluster.folder) as store:
        store.configure(cluster)
        cluster.start()
        for topic, setting in (("forever", "retention.ms=-1"), ("week", "retention.ms=604800000"), ("bounded", "retention.bytes=1000000"),
                               ("vanished", "retention.ms=-1")):
            cluster.create(topic, *TIERED, "--config", setting, replicas=1)
            fill(cluster, topic, range(6))
        for topic in ("forever", "week", "bounded", "vanished"):
            wait_for_upload(cluster, topic, 5)

        def lose(topic: str, *offsets: int) -> None:
            for number, key in enumerate(store.keys(topic)):
                if number // 3 in offsets:
                    store.delete(key)

        lose("forever", 0, 2, 4)
        missing = sorted({(each["start_offset"], each["end_offset"]) for each in verify(cluster)[1]["missing"]})
        node.stop()
        node.lose_disk()
        lose("week", 0, 1)
        lose("bounded", 0)
        unknown = {re.sub(r"vanished-.{8}", "unknown-AAAAAAAA", key): store.get(key) for key in store.keys("vanished")[:2]}  # without a manifest
        lose("vanished", *range(5))
        for key, content in unknown.items():
            store.put(key, content)
        runs = [restore_aside(cluster, store.settings(), folder, *options) for folder, options in (("dry", ()), ("rehearsed", ("--rehearse",)))]
        done = restore(cluster, node, "--execute")
        node.start()
        cluster.wait_for_leader("week")
        verify(cluster, "--delete-orphans", "--min-age", "0")
        kept = store.keys("unknown")
        verify(cluster, "--delete-orphans", "--min-age", "0", "--force")
        last = (5, 5, "not_uploaded")
        wanted = {"forever": (4, [(0, 0, "missing"), (2, 2, "missing"), (4, 4, "missing"), last]), "week": (3, [(0, 1, "missing"), last]),
                  "bounded": (1, [(0, 0, "may_have_expired"), last]), "vanished": (6, [(0, 4, "topic_missing"), last])}
        return differences({
            "verify before the loss of the cluster": ([(0, 0), (2, 2), (4, 4)], missing),
            "the dry run and the rehearsal": ([(1, wanted, 4)] * 2, [(code, lost_ranges(found), len(found["problems"])) for code, found in runs]),
            "the restore": ((1, True, True), (done.returncode, "Offsets 0 to 1 of week-0" in done.stderr,
                                              re.search(r"(?m)^week +1 +3 +3 +at least 3$", done.stdout) is not None)),
            "a topic that is not restored is named": (True, "Segments of unknown-" in done.stdout),
            "its objects without and with --force": ((sorted(unknown), []), (kept, store.keys("unknown"))),
        })  # fmt: skip


@scenario(Tier.CI, needs=[Need.MINIO], nodes="")
def tier_test_reports_a_versioned_bucket(cluster: Cluster) -> list[str]:
    with Minio(cluster.folder) as store:

        def test() -> tuple[bool, bool]:
            text, document = (offline(cluster, "test", *options, settings=store.settings()).stdout for options in ((), ("--json",)))
            return "is versioned" in text, json.loads(document)["is_versioned"]

        before = test()
        store.request("PUT", "", b"<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>", {"versioning": ""})
        return differences({"without versioning": ((False, False), before), "with versioning": ((True, True), test())})


@scenario(Tier.CI, needs=[Need.MINIO], nodes="Rbc", settings=ALONE, start=False)
def a_copy_of_the_bucket_gives_the_same_restore_and_the_same_orphans(cluster: Cluster) -> list[str]:
    """An earlier cluster has left its objects under the prefix. They are copied last, with manifests of a day ago."""
    node = cluster.node(1)
    with Minio(cluster.folder) as store:
        store.configure(cluster)
        cluster.start()
        upload(cluster, store, "orders", 1)
        upload(cluster, store, "retired", 2)
        node.stop()
        node.lose_disk()
        store.delete(store.prefix + "ringmain/owner")
        earlier = store.keys()
        node.start()
        upload(cluster, store, "orders", 4)
        forced = restore_aside(cluster, store.settings(), "forced", "--execute", "--force")
        node.stop()
        store.delete(store.prefix + "ringmain/owner")
        for key in earlier:
            store.put(key, re.sub(rb'(?<="eventTimestampMs":)\d+', lambda time: b"%d" % (int(time[0]) - 86400000), store.get(key)))
        node.lose_disk()
        restore(cluster, node, "--execute").check_returncode()
        node.start()
        cluster.wait_for_leader("orders")
        return differences({
            "--force beside a running owner": (0, forced[0]),
            "records": ([0, 1, 2, 3], numbers_of(cluster, "orders")),
            "the earlier cluster's topic": (False, "retired" in must(cluster, "topic", "list")),
            "deleted orphans, without and with --force": ([0, 9], [verify(cluster, "--delete-orphans", *more)[1]["deleted"] for more in ((), ("--force",))]),
        })  # fmt: skip


@scenario(Tier.PRODUCT, needs=[Need.MINIO], nodes="Rbc,Rbc,Rbc", settings=SETTINGS, start=False)
def each_restored_node_leads_its_share_of_a_topic(cluster: Cluster) -> list[str]:
    def leaders() -> list[int]:
        partitions = cluster.query("topic", "describe", "orders")[0]["partitions"]
        return sorted(collections.Counter(partition["leader"] for partition in partitions).values())

    with Minio(cluster.folder) as store:
        store.configure(cluster)
        for node in cluster.nodes:
            node.use_options("--cluster", cluster.hosts)
        cluster.start()
        cluster.create("orders", *TIERED, partitions=12)
        wait_for_backup(store, b"orders")
        for node in cluster.nodes:
            node.kill()
            node.lose_disk()
        offline(cluster, "restore", "--execute", settings=store.settings() | {"node.id": "1", "log.dirs": str(cluster.node(1).data)}).check_returncode()
        cluster.start()
        cluster.wait_for_isr(CATALOG, 3, seconds=PATIENCE)
        must(cluster, "topic", "alter", "orders", "--replication-factor", "3")
        must(cluster, "cluster", "rebalance", "--execute")
        wait_until(lambda: leaders() == [4, 4, 4], "each node leads four partitions")
        return differences({"moves of a second plan": ([], cluster.query("cluster", "rebalance")["moves"])})


@scenario(Tier.CI, needs=[Need.MINIO], nodes="Rbc", settings=ALONE, start=False)
def a_restore_writes_the_log_start_of_each_of_many_partitions(cluster: Cluster) -> list[str]:
    node = cluster.node(1)
    with Minio(cluster.folder) as store:
        store.configure(cluster)
        cluster.start()
        cluster.create("orders", *TIERED, partitions=40, replicas=1)
        wait_for_backup(store, b"orders")
        node.stop()
        node.lose_disk()
        restore(cluster, node, "--execute").check_returncode()
        lines = (node.data / "log-start-offset-checkpoint").read_text().splitlines()
        return differences({"the checkpoint": (["0", "40", *(f"orders {p} 0" for p in range(40))], lines)})
