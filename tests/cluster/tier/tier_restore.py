"""What `ringmain tier restore` decides when the bucket is ambiguous: which segments, which topics and which producer ids."""

from __future__ import annotations

import os
import re
import shutil
import socket
import struct
import tempfile
import time
from pathlib import Path

from tests.harness import frames
from tests.harness.bucket import ALONE, TIERED, edit_backup, fill, numbers_of, offline, restore, status_of, verify, wait_for_backup, wait_for_upload
from tests.harness.checks import PATIENCE, differences, must, wait_until
from tests.harness.migration import apache_settings
from tests.harness.minio import Fault, FaultProxy, Minio
from tests.harness.nodes import Cluster, Node
from tests.harness.scenario import Need, Tier, scenario
from tests.harness.tiered import CATALOG, LATEST, LATEST_TIERED, SETTINGS, SOUND_BUCKET, TOPIC, append, list_offset, segment_starts, wait_for_offset

INIT_PRODUCER_ID = 22


def lose_all_and_restore(cluster: Cluster) -> str:
    """Starts the first node alone, and returns what the restore has printed."""
    for node in cluster.nodes:
        node.kill()
        node.lose_disk()
    done = restore(cluster, cluster.node(1), "--execute")
    if done.returncode != 0 or done.stderr:
        raise RuntimeError(f"the restore exits with {done.returncode}: {done.stderr[-400:]}")
    cluster.node(1).start()
    return done.stdout


def topic_id(cluster: Cluster, topic: str) -> str:
    return str(cluster.query("topic", "describe", topic)[0]["id"])


def new_producer_id(node: Node) -> int:
    def ask() -> int:
        return int(struct.unpack_from(">10xq", frames.call(connection, INIT_PRODUCER_ID, 0, struct.pack(">hi", -1, 60000)))[0])

    with socket.create_connection((node.host, node.port), PATIENCE) as connection:
        wait_until(lambda: ask() >= 0, "the broker has producer ids")
        return ask()


@scenario(Tier.PRODUCT, needs=[Need.MINIO, Need.KAFKA], nodes="Rbc,Rb,Rb", settings=SETTINGS | {"ringmain.tier.backup.interval.ms": "200"}, start=False)
def a_restore_follows_the_last_leader_through_overlapping_segments(cluster: Cluster) -> list[str]:
    """An unclean election loses the records 5 to 9. The lost branch reaches further in the bucket than the log that replaces it.

    old leader  [0 1 2] [3 4 5] [6 7 8] 9
    new leader   0 1 2 3  [4 15] [16 17] 18"""
    keeper, old, new = cluster.nodes

    def append_large(node: Node, numbers: range, end_offset: int) -> None:
        for number in numbers:
            append(node, TOPIC, frames.batch((b"%d" % number).ljust(400_000)))
        wait_for_offset(node, TOPIC, LATEST, end_offset)

    with Minio(cluster.folder) as store:
        store.configure(cluster)
        old.settings["log.segment.bytes"], new.settings["log.segment.bytes"] = "1500000", "1048576"
        keeper.settings["log.segment.bytes"] = "1048576"
        cluster.start()
        cluster.assign(CATALOG, [keeper.id], "--config", "retention.ms=-1")
        cluster.assign(TOPIC, [old.id, new.id], "--config", "remote.storage.enable=true", "--config", "unclean.leader.election.enable=true")
        append_large(old, range(5), 5)
        new.stop()
        append_large(old, range(5, 10), 10)
        wait_for_offset(old, TOPIC, LATEST_TIERED, 8)
        old.stop()
        new.start()
        cluster.wait_for_leader(TOPIC, other_than=old, seconds=PATIENCE)
        append_large(new, range(15, 19), 9)
        wait_for_offset(new, TOPIC, LATEST_TIERED, 7)
        last_epoch, starts = list_offset(new, TOPIC, LATEST)["LeaderEpoch"], segment_starts(store)
        wait_for_backup(store, struct.pack(">qqi", 8, 0, last_epoch))  # the new leader's uploaded offset, expiring offset and epoch

        output = lose_all_and_restore(cluster)
        cluster.wait_for_leader(TOPIC)
        restored, tiered_end = numbers_of(cluster, TOPIC), list_offset(keeper, TOPIC, LATEST_TIERED)
        append_large(keeper, range(28, 31), 11)
        must(cluster, "config", "alter", "topic", TOPIC, "--set", "local.retention.bytes=1")
        wait_until(lambda: not (keeper.data / f"{TOPIC}-0/{8:020}.log").exists(), "the new records are only remote")
        return differences({
            "segments before the restore": ([0, 3, 4, 6, 6], starts),
            "records": ([*range(5), 15, 16, 17], restored),
            "the lost records are named": (True, f"An earlier leader of {TOPIC}-0 has uploaded records up to offset 8" in output),
            "the last restored offset and its epoch": ((7, last_epoch), (tiered_end["Offset"], tiered_end["LeaderEpoch"])),
            "the new epoch is higher": (True, list_offset(keeper, TOPIC, LATEST)["LeaderEpoch"] > last_epoch),
            "with new records": ([*range(5), 15, 16, 17, 28, 29, 30], numbers_of(cluster, TOPIC)),
            "verify": (SOUND_BUCKET, verify(cluster)),
        })  # fmt: skip


@scenario(Tier.CI, needs=[Need.MINIO], nodes="Rbc", settings=ALONE, start=False)
def a_restore_recognizes_topics_and_producers_that_are_newer_than_the_backup(cluster: Cluster) -> list[str]:
    """`dropped` is deleted before the last backup and the others change after it. Only the objects of `deleted` can be deleted."""
    node, far_producer_id = cluster.node(1), int(time.time() + 86400) * 1_000_000  # ids follow the clock
    with Minio(cluster.folder) as store:
        proxy, refused = FaultProxy(store), [("DELETE", "/dropped-"), ("DELETE", "/recreated-")]
        proxy.choose = lambda method, target: Fault.ERROR_500 if any(method == m and part in target for m, part in refused) else Fault.NONE
        store.configure(cluster, proxy.endpoint)
        cluster.start()
        for topic in ("dropped", "deleted", "recreated"):
            cluster.create(topic, *TIERED, "--config", "retention.ms=987654321", "--config", "max.message.bytes=7654321", replicas=1)
            fill(cluster, topic, range(3))
        for topic in ("dropped", "deleted", "recreated"):
            wait_for_upload(cluster, topic, 2)
        must(cluster, "topic", "delete", "dropped")
        must(cluster, "quota", "alter", "--user", "alice", "--set", "producer_byte_rate=1")
        wait_for_backup(store, b"alice")
        refused.append(("PUT", "/ringmain/"))

        for topic in ("deleted", "recreated"):
            must(cluster, "topic", "delete", topic)
        for topic in ("recreated", "created"):
            cluster.create(topic, *TIERED, replicas=1)
            cluster.wait_for_leader(topic)
            append(node, topic, frames.batch(b"%-1200d" % 10, (far_producer_id, 0, 0)))
            fill(cluster, topic, [11])
        for topic in ("recreated", "created"):
            wait_for_upload(cluster, topic, 1)
        wait_until(lambda: not store.keys("deleted"), "the objects of a deleted topic are gone")
        ids = [topic_id(cluster, topic) for topic in ("recreated", "created")]

        store.configure(cluster)  # the new cluster does not use the proxy
        output = lose_all_and_restore(cluster)
        names = ("deleted", "recreated", "created")
        for topic in names:
            cluster.wait_for_leader(topic)
        settings = [must(cluster, "config", "describe", "topic", topic) for topic in names]
        return differences({
            "dropped is restored": (False, "dropped" in must(cluster, "topic", "list")),
            "what the restore reports": ((1, 2), (output.count("The objects of dropped-"), output.count("gets unlimited retention"))),
            "topic ids": (ids, [topic_id(cluster, topic) for topic in names[1:]]),
            "records": ([[], [10], [10]], [numbers_of(cluster, topic) for topic in names]),
            "settings of the backup": ([2, 0, 0], [text.count("7654321") for text in settings]),
            "unlimited retention": ([False, True, True], [bool(re.search(r"^retention\.ms\W+-1\b", text, re.M)) for text in settings]),
            "a new producer id is higher": (True, new_producer_id(node) > far_producer_id),
        })  # fmt: skip


@scenario(Tier.PRODUCT, needs=[Need.MINIO], nodes="Abc", settings=SETTINGS, start=False)
def a_bucket_that_only_apache_kafka_has_written_is_restored(cluster: Cluster) -> list[str]:
    node = cluster.node(1)
    with Minio(cluster.folder) as store:
        node.settings = apache_settings(cluster, store)
        cluster.start()
        cluster.create(TOPIC, *TIERED, partitions=2, replicas=1)
        cluster.wait_for_leader(TOPIC, seconds=PATIENCE)
        old_producer_id = new_producer_id(node)
        first = frames.batch(b"%-1200d" % 0, (old_producer_id, 0, 0))
        append(node, TOPIC, first)
        fill(cluster, TOPIC, range(1, 5))
        fill(cluster, TOPIC, range(10, 13), 1)
        for partition, last in enumerate((3, 1)):
            wait_for_offset(node, TOPIC, LATEST_TIERED, last, partition)
        old_id = topic_id(cluster, TOPIC)

        node.plan.kind, node.settings = "R", store.settings()
        output = lose_all_and_restore(cluster)
        cluster.wait_for_leader(TOPIC)
        append(node, TOPIC, first)  # a duplicate
        fill(cluster, TOPIC, [20])
        return differences({
            "the restore says that there is no backup": (True, "has no backup" in output),
            "the topic id": (old_id, topic_id(cluster, TOPIC)),
            "partition 0": ([0, 1, 2, 3, 20], numbers_of(cluster, TOPIC)),
            "partition 1": (["10", "11"], must(cluster, "consume", TOPIC, "--exit", "--partition", "1").split()),
            "a new producer id is higher": (True, new_producer_id(node) > old_producer_id),
            "verify": (SOUND_BUCKET, verify(cluster)),
        })  # fmt: skip


@scenario(Tier.CI, needs=[Need.MINIO], nodes="Rbc", settings=ALONE, start=False)
def a_restore_names_a_topic_that_has_grown_since_the_backup(cluster: Cluster) -> list[str]:
    node = cluster.node(1)
    with Minio(cluster.folder) as store:
        store.configure(cluster)
        cluster.start()
        cluster.create(TOPIC, *TIERED, replicas=1)
        wait_for_backup(store, TOPIC.encode())
        key = next(key for key in store.keys("ringmain/") if key.endswith("/metadata"))
        earlier = store.get(key)
        must(cluster, "topic", "alter", TOPIC, "--partitions", "3")
        fill(cluster, TOPIC, range(2), 1)
        wait_for_offset(node, TOPIC, LATEST_TIERED, 0, 1)
        node.stop()
        store.put(key, earlier)
        return differences({"the note": (True, "2 partitions, but it may have had more" in lose_all_and_restore(cluster))})


def retention_of(cluster: Cluster) -> list[str]:
    text = must(cluster, "config", "describe", "topic", TOPIC)
    return re.findall(r"(?m)^(?:local\.)?retention\.ms +(-?\d+)", text)


@scenario(Tier.CI, needs=[Need.MINIO], nodes="Rbc", settings=ALONE, start=False)
def a_restore_keeps_the_retention_of_the_lost_files(cluster: Cluster) -> list[str]:
    """Then the backup is made to look like that of release 0.4, which does not have the brokers' defaults."""
    node = cluster.node(1)
    with Minio(cluster.folder) as store:
        store.configure(cluster)
        node.settings |= {"log.retention.hours": "2400", "log.local.retention.ms": "3600000"}
        cluster.start()
        cluster.create(TOPIC, *TIERED, replicas=1)
        fill(cluster, TOPIC, range(3))
        wait_for_upload(cluster, TOPIC, 2)
        node.stop()
        node.lose_disk()
        node.settings = {}
        done = restore(cluster, node, "--rehearse")
        node.start()
        adopted = retention_of(cluster)
        edit_backup(store, b"\x03-3", b"\x03-4")
        older = offline(cluster, "restore", settings=store.settings() | {"node.id": "1", "log.dirs": str(cluster.folder / "other")})
        return differences({
            "the restore": ((0, True), (done.returncode, "log.retention.ms=8640000000 instead of this node's 604800000" in done.stdout)),
            "the local and the total retention": (["3600000", "8640000000"], adopted),
            "an older backup": ((0, True), (older.returncode, f"retention of {TOPIC} is not known" in older.stdout)),
        })  # fmt: skip


@scenario(Tier.CI, needs=[Need.MINIO], nodes="Rbc", settings=ALONE, start=False)
def a_restore_reports_an_outdated_backup(cluster: Cluster) -> list[str]:
    node = cluster.node(1)
    with Minio(cluster.folder) as store:
        store.configure(cluster)
        cluster.start()
        cluster.create(TOPIC, *TIERED, "--config", "retention.ms=987654321", replicas=1)
        fill(cluster, TOPIC, range(3))
        wait_for_upload(cluster, TOPIC, 2)
        node.stop()
        earlier = store.keys("ringmain/")
        node.lose_disk()
        saved = next(key for key in earlier if key.endswith("/metadata"))
        content = store.get(saved)
        edit_backup(store, content[27:43], struct.pack(">qq", 1, 1))  # the batch's timestamps
        aged = restore(cluster, node)
        store.put(saved, content)
        first = restore(cluster, node, "--execute")
        node.start()
        wait_until(lambda: any(key.endswith("/metadata") and key not in earlier for key in store.keys("ringmain/")), "there is a new backup")
        node.stop()
        node.lose_disk()
        store.delete(next(key for key in store.keys("ringmain/") if key.endswith("/metadata") and key not in earlier))
        second = restore(cluster, node, "--execute")
        node.start()
        return differences({
            "the exit codes": ((0, 1), (first.returncode, second.returncode)),
            "the reason": (True, "is outdated" in second.stderr),
            "a backup from long before the last upload": ((1, True), (aged.returncode, "is outdated" in aged.stderr)),
            "the retention": (["-1"], retention_of(cluster)),
            "the records": ([0, 1], numbers_of(cluster, TOPIC)),
        })  # fmt: skip


@scenario(Tier.CI, needs=[Need.MINIO], nodes="Rbc,Rb", settings=ALONE | SETTINGS, start=False)
def the_bounds_of_a_stopped_replica_do_not_hide_lost_segments(cluster: Cluster) -> list[str]:
    leader, follower = cluster.nodes
    with Minio(cluster.folder) as store:
        store.configure(cluster)
        cluster.start()
        cluster.assign(CATALOG, [leader.id], "--config", "retention.ms=-1")
        cluster.assign(TOPIC, [leader.id, follower.id], *TIERED, "--config", "min.insync.replicas=1")
        fill(cluster, TOPIC, range(2))
        wait_for_upload(cluster, TOPIC, 1)
        follower.stop()
        fill(cluster, TOPIC, range(2, 5))
        wait_for_upload(cluster, TOPIC, 4)
        leader.stop()
        leader.lose_disk()
        for key in store.keys(TOPIC)[-3:]:
            store.delete(key)
        done = restore(cluster, leader)
        return differences({"the restore": ((1, True), (done.returncode, f"Offsets 3 to 3 of {TOPIC}-0 had been uploaded" in done.stderr))})


@scenario(Tier.CI, needs=[Need.MINIO], nodes="Rbc,Rb,Rb", settings=ALONE | SETTINGS, start=False)
def the_log_start_of_a_lost_leader_does_not_hide_its_successors_segments(cluster: Cluster) -> list[str]:
    keeper, leader, successor = cluster.nodes
    with Minio(cluster.folder) as store:
        store.configure(cluster)
        cluster.start()
        cluster.assign(CATALOG, [keeper.id], "--config", "retention.ms=-1")
        cluster.assign(TOPIC, [leader.id, successor.id], *TIERED, "--config", "unclean.leader.election.enable=true")
        fill(cluster, TOPIC, [0])
        successor.stop()
        fill(cluster, TOPIC, range(1, 8))
        must(cluster, "topic", "delete-records", TOPIC, "--partition", "0", "--before-offset", "6")
        wait_until(lambda: segment_starts(store) == [6], "the deleted segments are gone")
        leader.stop()
        successor.start()
        cluster.wait_for_leader(TOPIC, other_than=leader, seconds=PATIENCE)
        fill(cluster, TOPIC, range(11, 14))
        wait_for_upload(cluster, TOPIC, 3)
        successor.stop()
        keeper.stop()

        def restored_numbers() -> list[int]:
            keeper.lose_disk()
            restore(cluster, keeper, "--rehearse")
            keeper.start()
            cluster.wait_for_leader(TOPIC)
            numbers = numbers_of(cluster, TOPIC)
            keeper.stop()
            return numbers

        with_both = restored_numbers()
        store.delete(next(key for key in store.keys("ringmain/") if key.endswith(f"bounds-{successor.id}")))
        return differences({"the records": ([0, 11, 12], with_both), "with a backup from before the election": ([0, 11, 12], restored_numbers())})


@scenario(Tier.CI, needs=[Need.MINIO], nodes="Rbc", settings=ALONE, start=False)
def a_restore_keeps_the_segments_below_leader_epochs_that_were_rebuilt(cluster: Cluster) -> list[str]:
    node = cluster.node(1)
    with Minio(cluster.folder) as store:
        store.configure(cluster)
        cluster.start()
        must(cluster, "topic", "create", TOPIC, *TIERED, "--config", "local.retention.bytes=1")
        fill(cluster, TOPIC, range(4))
        wait_until(lambda: status_of(cluster, TOPIC).get("local_start_offset", 0) >= 3, "the first records are only in the bucket")
        node.stop()
        for path in node.folder.rglob(f"{TOPIC}-0/leader-epoch-checkpoint"):
            path.unlink()
        node.start()
        fill(cluster, TOPIC, range(4, 7))
        wait_until(lambda: status_of(cluster, TOPIC).get("pending_upload_offset", 0) >= 6, "the uploads are finished")
        lose_all_and_restore(cluster)
        cluster.wait_for_leader(TOPIC)
        return differences({"the records": (list(range(6)), numbers_of(cluster, TOPIC)[:6])})


@scenario(Tier.CI, needs=[Need.MINIO], nodes="Rbc", settings=ALONE, start=False)
def a_restore_reports_the_two_histories_of_a_node_that_was_put_back(cluster: Cluster) -> list[str]:
    node, copy = cluster.node(1), cluster.folder / "copy"
    with Minio(cluster.folder) as store:
        store.configure(cluster)
        cluster.start()
        cluster.create(TOPIC, *TIERED, replicas=1)
        fill(cluster, TOPIC, [0])
        node.stop()
        shutil.copytree(node.data, copy)

        def upload_and_stop(numbers: range) -> list[str]:
            fill(cluster, TOPIC, numbers)
            wait_for_upload(cluster, TOPIC, len(numbers))
            node.stop()
            return store.keys(TOPIC)

        node.start()
        abandoned = upload_and_stop(range(1, 5))
        shutil.rmtree(node.data)
        copy.rename(node.data)
        node.start()
        wait_until(lambda: "started from an old copy" in cluster.run("tier", "status").stdout, "the copy does not use the bucket")
        store.delete(next(key for key in store.keys("ringmain/") if key.endswith("/heartbeat-1")))
        upload_and_stop(range(11, 14))
        node.lose_disk()
        ambiguous = restore(cluster, node)
        for key in abandoned:
            store.delete(key)
        done = restore(cluster, node, "--execute")
        node.start()
        return differences({
            "with both histories": ((1, True), (ambiguous.returncode, "may be of either history" in ambiguous.stderr)),
            "with one": ((0, [0, 11, 12]), (done.returncode, numbers_of(cluster, TOPIC))),
        })  # fmt: skip


@scenario(Tier.CI, needs=[Need.MINIO], nodes="Rbc", settings=ALONE, start=False)
def a_restore_keeps_the_owner_of_the_directory_and_names_acls_without_an_authorizer(cluster: Cluster) -> list[str]:
    node, owner = cluster.node(1), os.getuid() or 65532
    with Minio(cluster.folder) as store, tempfile.TemporaryDirectory(dir="/tmp") as data:  # the owner may not reach the build directory
        store.configure(cluster)
        node.settings |= {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users": "User:ANONYMOUS"}
        cluster.start()
        must(cluster, "acl", "add", "--allow-principal", "User:bob", "--operation", "read", "--topic", TOPIC)
        cluster.create(TOPIC, *TIERED, replicas=1)
        wait_for_backup(store, b"User:bob")
        node.stop()
        os.chown(data, owner, -1)
        done = offline(cluster, "restore", "--execute", settings=store.settings() | {"node.id": "1", "log.dirs": data})
        return differences({
            "the restore": ((0, True), (done.returncode, "has no authorizer" in done.stdout)),
            "the owners of the files": ({owner}, {path.stat().st_uid for path in Path(data).rglob("*")}),
        })  # fmt: skip


@scenario(Tier.CI, needs=[Need.MINIO], nodes="Rbc", settings=ALONE, start=False)
def a_restore_says_that_the_settings_of_a_dynamic_quorum_do_not_start_it(cluster: Cluster) -> list[str]:
    node = cluster.node(1)
    with Minio(cluster.folder) as store:
        store.configure(cluster)
        cluster.start()
        cluster.create(TOPIC, *TIERED, replicas=1)
        wait_for_backup(store, TOPIC.encode())
        node.stop()
        node.lose_disk()
        static = restore(cluster, node)
        servers = f"{node.host}:{node.controller_port},{cluster.net}.2:{node.controller_port}"
        node.settings |= {"controller.quorum.voters": "", "controller.quorum.bootstrap.servers": servers}
        dynamic = restore(cluster, node)
        return differences({"the notes": ([False, True], ["quorum is static" in done.stdout for done in (static, dynamic)])})
