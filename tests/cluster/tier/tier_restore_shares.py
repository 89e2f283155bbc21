"""`ringmain tier restore` and the start offsets of share groups."""

from __future__ import annotations

import struct

from tests.harness.bucket import ALONE, TIERED, fill, restore, wait_for_backup, wait_for_upload
from tests.harness.checks import differences, must, wait_until
from tests.harness.minio import Minio
from tests.harness.nodes import Cluster
from tests.harness.scenario import Need, Tier, scenario

SETTINGS = ALONE | {
    "offsets.topic.num.partitions": "3",
    "share.coordinator.state.topic.num.partitions": "3",
    "share.coordinator.state.topic.replication.factor": "1",
    "group.share.heartbeat.interval.ms": "100",
    "group.share.min.heartbeat.interval.ms": "100",
    "group.share.assignment.interval.ms": "0",
}


def consume(cluster: Cluster, group: str, count: int) -> list[int]:
    return [int(line) for line in must(cluster, "consume", "jobs", "--share", group, "--count", str(count), "--timeout", "100000").split()]


def lose_the_cluster(cluster: Cluster, store: Minio) -> None:
    """Records 0 to 4 are uploaded and 5 is not. The group "behind" has accepted two of them, and "ahead" all."""
    store.configure(cluster)
    cluster.start()
    cluster.create("jobs", *TIERED, replicas=1)
    fill(cluster, "jobs", range(6))
    for group, count in (("behind", 2), ("ahead", 6)):
        must(cluster, "config", "alter", "group", group, "--set", "share.auto.offset.reset=earliest")
        consume(cluster, group, count)
    wait_for_upload(cluster, "jobs", 5)

    def has_start_offsets() -> bool:
        shares = b"".join(store.get(key) for key in store.keys("ringmain/") if "/shares-" in key)
        return all(struct.pack(">iq", 0, offset) in shares for offset in (2, 6))

    wait_until(has_start_offsets, "the backup has the start offsets")
    wait_for_backup(store, b"__share_group_state", b"__consumer_offsets", b"ahead\x18share.auto.offset.reset")
    cluster.node(1).kill()
    cluster.node(1).lose_disk()


def restore_and_start(cluster: Cluster) -> None:
    restore(cluster, cluster.node(1), "--execute").check_returncode()
    cluster.node(1).start()
    fill(cluster, "jobs", [20])


@scenario(Tier.CI, needs=[Need.MINIO], nodes="Rbc", settings=SETTINGS, start=False)
def share_groups_continue_after_a_restore(cluster: Cluster) -> list[str]:
    with Minio(cluster.folder) as store:
        lose_the_cluster(cluster, store)
        restore_and_start(cluster)
        return differences({
            "the group that was behind": ([2, 3, 4, 20], consume(cluster, "behind", 4)),
            "the group that was beyond the restored records": ([20], consume(cluster, "ahead", 1)),
        })  # fmt: skip


@scenario(Tier.CI, needs=[Need.MINIO], nodes="Rbc", settings=SETTINGS, start=False)
def share_groups_begin_anew_if_the_backup_has_no_start_offsets(cluster: Cluster) -> list[str]:
    with Minio(cluster.folder) as store:
        lose_the_cluster(cluster, store)
        for key in store.keys("ringmain/"):
            if "/shares-" in key:
                store.delete(key)
        restore_and_start(cluster)
        return differences({"records": ([0, 1, 2, 3, 4, 20], consume(cluster, "behind", 6))})


@scenario(Tier.CI, needs=[Need.MINIO], nodes="Rbc", settings=SETTINGS, start=False)
def a_restored_share_group_can_be_reset_and_deleted(cluster: Cluster) -> list[str]:
    with Minio(cluster.folder) as store:
        lose_the_cluster(cluster, store)
        restore_and_start(cluster)
        wait_until(lambda: "jobs" in cluster.run("group", "describe", "ahead").stdout, "the group is loaded")
        must(cluster, "group", "reset-offsets", "ahead", "--topic", "jobs", "--to-offset", "3")
        must(cluster, "group", "delete", "behind")
        return differences({"after the reset": ([3], consume(cluster, "ahead", 1)), "after the deletion": ([0], consume(cluster, "behind", 1))})
