"""Tiered topics while leaders, the store or __remote_log_metadata fail, against MinIO."""

from __future__ import annotations

import time
from concurrent.futures import ThreadPoolExecutor

from tests.harness import topics, wire
from tests.harness.bucket import TIERED as ONE_RECORD_SEGMENTS
from tests.harness.bucket import fill, status_of, verify, wait_for_upload
from tests.harness.checks import differences, must, wait_until
from tests.harness.minio import Fault, FaultProxy, Minio
from tests.harness.monitoring import open_metrics_ports
from tests.harness.nodes import Cluster, Node
from tests.harness.scenario import Need, Tier, scenario
from tests.harness.tiered import (
    ALL_REMOTE,
    CATALOG,
    EARLIEST,
    EARLIEST_LOCAL,
    LATEST,
    LATEST_TIERED,
    PATIENCE_SECONDS,
    SETTINGS,
    SOUND_BUCKET,
    TIERED,
    TOPIC,
    add_replica,
    alter,
    append_numbers,
    fetch,
    first_segment,
    offset,
    segment_starts,
    wait_for_gauge,
    wait_for_offset,
)

NEEDS = [Need.MINIO, Need.KAFKA]
SLOW_PURGE = SETTINGS | {"remote.log.manager.expiration.thread.pool.size": "1", "broker.session.timeout.ms": "4000", "broker.heartbeat.interval.ms": "500"}


def numbers_of(cluster: Cluster) -> list[int]:
    return [int(value) for value in topics.records(cluster, TOPIC)]


@scenario(Tier.PRODUCT, needs=NEEDS, nodes="Rb,Rb,Rc", settings=SETTINGS, start=False)
def overlapping_segments_are_read_and_counted_once_and_all_expire(cluster: Cluster) -> list[str]:
    """The first leader rolls after two records and the second after three."""
    old, new, _ = cluster.nodes
    size = 400_000
    with Minio(cluster.folder) as store:
        store.configure(cluster)
        old.settings["log.segment.bytes"], new.settings["log.segment.bytes"] = "1048576", "1500000"
        cluster.start()
        cluster.assign(TOPIC, [old.id, new.id], *TIERED, "--config", f"retention.bytes={9 * size}")
        append_numbers(old, range(5), size)
        wait_for_offset(old, TOPIC, LATEST_TIERED, 3)
        add_replica(cluster, TOPIC, [new.id])
        append_numbers(new, range(5, 8), size)
        alter(cluster, "local.retention.ms=1")
        wait_for_offset(new, TOPIC, EARLIEST_LOCAL, 8)
        problems = differences({"segments": ([0, 2, 3, 6], segment_starts(store)), "records": (list(range(8)), numbers_of(cluster))})
        alter(cluster, f"retention.bytes={6 * size + size // 2}")  # 9 records are stored, but there are only 8
        time.sleep(3)  # Retention must delete nothing in this time.
        problems += differences({"the start with 1.5 records too many": (0, offset(new, TOPIC, EARLIEST))})
        alter(cluster, "retention.ms=1")
        wait_until(lambda: not store.keys(TOPIC), "all objects have expired")
        return problems


@scenario(Tier.CI, needs=NEEDS, nodes="Rb,Rb,Rc", settings=SETTINGS, start=False)
def a_topic_that_is_deleted_while_its_leader_is_down_loses_its_objects(cluster: Cluster) -> list[str]:
    leader, other, _ = cluster.nodes
    with Minio(cluster.folder) as store:
        store.configure(cluster)
        cluster.start()
        cluster.assign(CATALOG, [other.id], "--config", "retention.ms=-1")
        cluster.assign(TOPIC, [leader.id], *ALL_REMOTE)
        append_numbers(leader, range(3))
        wait_for_offset(leader, TOPIC, EARLIEST_LOCAL, 3)
        old_keys = set(store.keys(TOPIC))
        leader.kill()
        must(cluster, "topic", "delete", TOPIC)
        cluster.assign(TOPIC, [other.id], *ALL_REMOTE)
        append_numbers(other, range(2))
        wait_for_offset(other, TOPIC, EARLIEST_LOCAL, 2)
        wait_until(lambda: not old_keys & set(store.keys(TOPIC)), "the old topic's objects are gone")
        return differences({"the new topic's records": ([0, 1], numbers_of(cluster))})


@scenario(Tier.CI, needs=NEEDS, nodes="Rb,Rb,Rc", settings=SETTINGS, start=False, proxies=True)
def a_leader_without_a_controller_and_with_an_outdated_retention_deletes_nothing(cluster: Cluster) -> list[str]:
    """It also leads __remote_log_metadata and reaches the store, so only the missing controller can stop it."""
    leader, other, _ = cluster.nodes
    with Minio(cluster.folder) as store:
        store.configure(cluster)
        cluster.start()
        cluster.assign(CATALOG, [leader.id], "--config", "retention.ms=-1")
        cluster.assign(TOPIC, [leader.id, other.id], *ALL_REMOTE)
        began = time.monotonic()
        append_numbers(leader, range(3))
        wait_for_offset(leader, TOPIC, EARLIEST_LOCAL, 3)
        keys, retention_seconds = store.keys(TOPIC), time.monotonic() - began + 15
        alter(cluster, f"retention.ms={int(retention_seconds * 1000)}")
        describe = ("config", "describe", "topic", TOPIC, "--json")
        if not cluster.wait_on_every_broker(lambda: str(int(retention_seconds * 1000)) in cluster.run(*describe).stdout):
            return ["a broker does not apply retention.ms"]
        cluster.excluded = [leader]
        cluster.cut_off(leader)
        alter(cluster, "retention.ms=-1")
        time.sleep(retention_seconds + 3)
        cluster.heal(leader)
        cluster.excluded = []
        cluster.wait_for_isr(TOPIC, 2, seconds=PATIENCE_SECONDS)
        return differences({"objects": (keys, store.keys(TOPIC)), "records": ([0, 1, 2], numbers_of(cluster))})


@scenario(Tier.CI, needs=NEEDS, nodes="Rbc,Rb", settings=SETTINGS, start=False)
def without_the_catalog_remote_reads_wait_and_nothing_expires(cluster: Cluster) -> list[str]:
    leader, keeper = cluster.nodes
    with Minio(cluster.folder) as store:
        store.configure(cluster)
        cluster.start()
        cluster.assign(CATALOG, [keeper.id], "--config", "retention.ms=-1")
        cluster.assign(TOPIC, [leader.id], *ALL_REMOTE)
        append_numbers(leader, range(3))
        wait_for_offset(leader, TOPIC, EARLIEST_LOCAL, 3)
        keeper.stop()
        leader.kill()
        leader.start()
        append_numbers(leader, range(3, 4))
        alter(cluster, "retention.ms=1")
        remote, local = (fetch(leader, {TOPIC: [at]}, 3000)[TOPIC][0] for at in (0, 3))
        problems = differences({
            "a remote fetch": ((wire.Code.NOT_LEADER_OR_FOLLOWER, False), (remote["ErrorCode"], bool(remote["Records"]))),
            "a local fetch": ((0, True), (local["ErrorCode"], bool(local["Records"]))),
            "the start": (0, offset(leader, TOPIC, EARLIEST)),
        })  # fmt: skip
        alter(cluster, "retention.ms=-1")
        keeper.start()
        wait_for_offset(leader, TOPIC, EARLIEST_LOCAL, 4)
        return problems + differences({"records": ([0, 1, 2, 3], numbers_of(cluster))})


@scenario(Tier.CI, needs=NEEDS, nodes="Rbc", settings=SETTINGS, start=False)
def a_move_and_a_deletion_do_not_wait_for_stalled_requests(cluster: Cluster) -> list[str]:
    """A replica moves to another directory during an upload. Then records are deleted during their download."""
    node = cluster.node(1)
    with Minio(cluster.folder) as store, ThreadPoolExecutor() as pool:
        proxy = FaultProxy(store)
        store.configure(cluster, proxy.endpoint)
        node.settings = {"log.dirs": f"{node.data}/a,{node.data}/b", "metadata.log.dir": f"{node.data}/metadata"}
        cluster.start()
        cluster.create(TOPIC, *ALL_REMOTE, replicas=1)
        append_numbers(node, range(2))
        wait_for_offset(node, TOPIC, EARLIEST_LOCAL, 2)
        proxy.choose = lambda method, target: Fault.STALL if method == "PUT" and target.endswith(".log") else Fault.NONE
        append_numbers(node, range(2, 4))
        wait_until(lambda: proxy.faults[Fault.STALL], "an upload has begun")
        target = node.data / ("b" if (node.data / f"a/{TOPIC}-0").exists() else "a")
        must(cluster, "log-dirs", "move", TOPIC, "--broker", "1", "--to", str(target))
        wait_until((target / f"{TOPIC}-0").exists, "the replica has moved")
        problems = differences({"both starts": ([0, 2], [offset(node, TOPIC, at) for at in (EARLIEST, EARLIEST_LOCAL)])})
        proxy.choose = lambda method, target: Fault.NONE
        wait_for_offset(node, TOPIC, EARLIEST_LOCAL, 4)
        node.stop()
        node.start()
        wait_for_offset(node, TOPIC, LATEST, 4)

        stalled = proxy.faults[Fault.STALL]
        proxy.choose = lambda method, target: Fault.STALL if method == "GET" and f"/{TOPIC}-" in target else Fault.NONE
        waiting = pool.submit(fetch, node, {TOPIC: [0]}, 600_000)
        wait_until(lambda: proxy.faults[Fault.STALL] > stalled, "a download has begun")
        must(cluster, "topic", "delete-records", TOPIC, "--before-offset", "2")
        error = waiting.result()[TOPIC][0]["ErrorCode"]
        proxy.choose = lambda method, target: Fault.NONE
        return problems + differences({"the waiting fetch": (wire.Code.OFFSET_OUT_OF_RANGE, error), "records": ([2, 3], numbers_of(cluster))})


def prepare_purge(cluster: Cluster, store: Minio) -> FaultProxy:
    """Offsets 0 to 6 are remote. The leader has 0 to 7 on its disk, and the follower only 7. Deletions will stall."""
    leader, follower, keeper = cluster.nodes
    proxy = FaultProxy(store)
    proxy.choose = lambda method, target: Fault.STALL if method == "DELETE" else Fault.NONE
    store.configure(cluster, proxy.endpoint)
    follower.settings["log.local.retention.bytes"] = "1"
    open_metrics_ports(cluster)
    cluster.start()
    cluster.assign(CATALOG, [keeper.id], "--config", "retention.ms=-1")
    cluster.assign(TOPIC, [leader.id, follower.id], *ONE_RECORD_SEGMENTS, "--config", "unclean.leader.election.enable=true")
    fill(cluster, TOPIC, range(8))
    wait_for_gauge(follower, "local_start_offset", 7)
    return proxy


def kill_the_leader_during_a_purge(cluster: Cluster, proxy: FaultProxy) -> None:
    alter(cluster, "remote.storage.enable=false", "remote.log.delete.on.disable=true")
    wait_until(lambda: proxy.faults[Fault.STALL], "the purge has begun")
    cluster.node(1).kill()
    alter(cluster, "remote.storage.enable=true")
    proxy.choose = lambda method, target: Fault.NONE


def check_after_purge(cluster: Cluster, store: Minio, start: int) -> list[str]:
    """The former leader returns as a follower. Each replica then serves all records, and in the end no object is left."""
    old, new, _ = cluster.nodes
    cluster.wait_for_leader(TOPIC, other_than=old, seconds=PATIENCE_SECONDS)
    fill(cluster, TOPIC, range(8, 12))
    wait_for_upload(cluster, TOPIC, 11)
    old.start()
    cluster.wait_for_isr(TOPIC, 2, seconds=PATIENCE_SECONDS)
    alter(cluster, "local.retention.bytes=1")
    wait_for_gauge(old, "local_start_offset", 11)
    wait_until(lambda: segment_starts(store) == list(range(start, 11)), f"the bucket has exactly the segments from {start} on")
    problems = differences({"records of the new leader": (list(range(start, 12)), numbers_of(cluster)), "verify": (SOUND_BUCKET, verify(cluster))})
    new.stop()
    cluster.wait_for_leader(TOPIC, other_than=new, seconds=PATIENCE_SECONDS)
    wait_for_offset(old, TOPIC, LATEST, 12)
    problems += differences({"records of the former leader": (list(range(start, 12)), numbers_of(cluster))})
    alter(cluster, "retention.ms=1")
    wait_until(lambda: not store.keys(TOPIC), "all objects have expired")
    return problems


@scenario(Tier.PRODUCT, needs=NEEDS, nodes="Rb,Rb,Rbc", settings=SLOW_PURGE, start=False)
def a_purge_that_is_interrupted_by_the_leaders_death_leaves_no_gap(cluster: Cluster) -> list[str]:
    """The follower gives up what is not on its disk when tiering is turned off, so the log starts at 7 once it leads."""
    with Minio(cluster.folder) as store:
        kill_the_leader_during_a_purge(cluster, prepare_purge(cluster, store))
        return check_after_purge(cluster, store, 7)


@scenario(Tier.PRODUCT, needs=NEEDS, nodes="Rb,Rb,Rbc", settings=SLOW_PURGE, start=False)
def a_follower_relies_on_segments_before_a_purge_marker_that_its_leader_cannot_upload_again(cluster: Cluster) -> list[str]:
    """The next leader was down while tiering was off, and has offsets 1 to 6 only in the segments that the purge has not reached."""
    follower = cluster.node(2)
    with Minio(cluster.folder) as store:
        proxy = prepare_purge(cluster, store)
        follower.stop()
        kill_the_leader_during_a_purge(cluster, proxy)
        follower.start()
        return check_after_purge(cluster, store, 1)


def corrupt_a_segment_and_repair_it(cluster: Cluster) -> list[str]:
    """The upload stops while the corrupt leader is the only replica in sync, and goes on when it can hand over."""
    leader, follower, keeper = cluster.nodes
    with Minio(cluster.folder) as store:
        store.configure(cluster)
        cluster.start()
        cluster.assign(CATALOG, [keeper.id], "--config", "retention.ms=-1")
        cluster.assign(TOPIC, [leader.id, follower.id], "--config", "internal.segment.bytes=2000")
        fill(cluster, TOPIC, range(6))
        path = leader.data / f"{TOPIC}-0/{2:020}.log"
        wait_until(lambda: path.read_bytes()[500:501] == b" ", "the record is in its segment")
        with path.open("r+b") as segment:
            segment.seek(500)
            segment.write(b"!")
        follower.stop()
        alter(cluster, "remote.storage.enable=true")
        wait_until(lambda: "a local segment is damaged" in cluster.run("tier", "status").stdout, "the status has the reason")
        wait_for_upload(cluster, TOPIC, 2)
        problems = differences({
            "segments before the repair": ([0, 1], segment_starts(store)),
            "the reason": ("a local segment is damaged", status_of(cluster, TOPIC)["copy_state"]),
        })  # fmt: skip
        follower.start()
        wait_for_upload(cluster, TOPIC, 5)
        wait_until(lambda: "truncating a corrupt replica" in leader.log(), "the former leader is repaired")
        cluster.wait_for_isr(TOPIC, 2, seconds=PATIENCE_SECONDS)
        problems += topics.compare(cluster, TOPIC)
        add_replica(cluster, TOPIC, [leader.id])
        fill(cluster, TOPIC, range(6, 8))
        wait_for_upload(cluster, TOPIC, 7)
        problems += differences({"records of the repaired replica": (list(range(8)), numbers_of(cluster))})
        alter(cluster, "local.retention.bytes=1")
        wait_for_offset(leader, TOPIC, EARLIEST_LOCAL, 7)
        return problems + differences({
            "remote records": (list(range(8)), numbers_of(cluster)),
            "marks of corruption": ([], list(path.parent.glob("*.damaged"))),
            "verify": (SOUND_BUCKET, verify(cluster)),
        })  # fmt: skip


@scenario(Tier.CI, needs=NEEDS, nodes="Rb,Rb,Rbc", settings=SETTINGS, start=False)
def a_corrupt_segment_is_uploaded_by_the_next_leader_and_fetched_from_it(cluster: Cluster) -> list[str]:
    return corrupt_a_segment_and_repair_it(cluster)


@scenario(Tier.CI, needs=NEEDS, nodes="Rb,Rb,Rbc", settings=SETTINGS | {"log.local.retention.bytes": "1"}, start=False)
def a_corrupt_replica_is_repaired_when_the_next_leader_has_the_segment_only_in_the_bucket(cluster: Cluster) -> list[str]:
    return corrupt_a_segment_and_repair_it(cluster)


def remove_segments(node: Node, *bases: int) -> None:
    for base in bases:
        for path in node.data.glob(f"{TOPIC}-0/{base:020}.*"):
            path.unlink()


def fill_without_the_last_uploads(cluster: Cluster, store: Minio, uploaded: int) -> None:
    """Stops both replicas. They have the records from `uploaded` up to 10 on their disks, and the bucket has the earlier ones."""
    leader, follower, keeper = cluster.nodes
    store.configure(cluster)
    cluster.start()
    cluster.assign(CATALOG, [keeper.id], "--config", "retention.ms=-1")
    cluster.assign(TOPIC, [leader.id, follower.id], *ONE_RECORD_SEGMENTS, "--config", "local.retention.ms=1")
    fill(cluster, TOPIC, range(uploaded))
    wait_until(lambda: first_segment(leader, TOPIC) == first_segment(follower, TOPIC) == uploaded, "the uploaded segments are deleted")
    store.stop()
    fill(cluster, TOPIC, range(uploaded, 10))
    follower.stop()
    leader.stop()
    store.start()


def remove_segments_of_the_leader(cluster: Cluster, uploaded: int, *removed: int) -> list[str]:
    leader, follower, _ = cluster.nodes
    with Minio(cluster.folder) as store:
        fill_without_the_last_uploads(cluster, store, uploaded)
        remove_segments(leader, *removed)
        leader.start()
        wait_until(lambda: status_of(cluster, TOPIC).get("copy_state") == "a local segment is damaged", "the upload waits for the repair")
        follower.start()
        wait_for_upload(cluster, TOPIC, 10)
        cluster.wait_for_isr(TOPIC, 2, seconds=PATIENCE_SECONDS)
        wait_until(lambda: first_segment(leader, TOPIC) == first_segment(follower, TOPIC) == 10, "both replicas delete their segments")
        add_replica(cluster, TOPIC, [leader.id])
        return differences({"records": (list(range(10)), numbers_of(cluster)), "verify": (SOUND_BUCKET, verify(cluster))})


@scenario(Tier.PRODUCT, needs=NEEDS, nodes="Rb,Rb,Rbc", settings=SETTINGS, start=False)
def a_leader_uploads_no_hole_that_another_replica_can_fill(cluster: Cluster) -> list[str]:
    return remove_segments_of_the_leader(cluster, 0, 1, 2)


@scenario(Tier.PRODUCT, needs=NEEDS, nodes="Rb,Rb,Rbc", settings=SETTINGS, start=False)
def oldest_segments_that_are_removed_before_the_first_upload_are_repaired(cluster: Cluster) -> list[str]:
    return remove_segments_of_the_leader(cluster, 0, 0, 1)


@scenario(Tier.PRODUCT, needs=NEEDS, nodes="Rb,Rb,Rbc", settings=SETTINGS, start=False)
def oldest_segments_that_are_removed_after_earlier_uploads_are_repaired(cluster: Cluster) -> list[str]:
    return remove_segments_of_the_leader(cluster, 3, 3, 4)


@scenario(Tier.PRODUCT, needs=NEEDS, nodes="Rb,Rb,Rbc", settings=SETTINGS, start=False)
def uploads_continue_after_segments_that_are_removed_from_every_replica(cluster: Cluster) -> list[str]:
    leader, follower, _ = cluster.nodes
    with Minio(cluster.folder) as store:
        fill_without_the_last_uploads(cluster, store, 3)
        for node in (leader, follower):
            remove_segments(node, 3, 4)
            node.start()
        wait_for_upload(cluster, TOPIC, 10)
        cluster.wait_for_isr(TOPIC, 2, seconds=PATIENCE_SECONDS)
        return differences({
            "the state": ("some offsets are in no segment", status_of(cluster, TOPIC)["copy_state"]),
            "the later records": (list(range(5, 10)), [int(x) for x in must(cluster, "consume", TOPIC, "--exit", "--offset", "5").split()]),
        })  # fmt: skip
