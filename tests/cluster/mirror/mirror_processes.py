"""Killed and paused processes, and changes of leader, lose and repeat nothing."""

from __future__ import annotations

import collections
import random
import signal
import time

from tests.cluster.mirror.fixtures import (
    THREE, TransactionalLoad, committed, create, delete_records, mirror_scenario, offsets, require_copied, require_failed_over,
    require_verified, start_mirror, wait_for_offsets, wait_for_processes, wait_for_progress, wait_for_refresh, write,
)
from tests.cluster.mirror.mock_source import start_behind_proxy
from tests.harness.checks import difference, must, require_equal, wait_until
from tests.harness.load import Load, check
from tests.harness.mirror import THREE_NODES, Mirror, second_cluster
from tests.harness.monitoring import commit_offset
from tests.harness.nodes import Cluster, pause_process
from tests.harness.scenario import Need, Tier
from tests.harness.topics import compare, wait_until_replicated
from tests.peers.tap import Gate

POLICY_VIOLATION = 44


def kill_under_load(source: Cluster, count: int) -> list[str]:
    """Every other kill comes while the process starts."""
    create(source, "orders", partitions=4)
    mirror, load = Mirror(source, second_cluster(source)), TransactionalLoad(source, "orders")
    wait_until(lambda: "aborted" in must(source, "consume", "orders", "--exit"), "the source has aborted records")
    for number in range(count):
        process = mirror.start()
        if number % 2:
            wait_for_progress(mirror, "orders")
        time.sleep(random.uniform(0, 0.2))
        mirror.kill(process)
    load.stop()
    mirror.start()
    require_verified(mirror, "orders")
    return []


@mirror_scenario(Tier.CI)
def two_kills_under_transactional_load(source: Cluster) -> list[str]:
    return kill_under_load(source, 2)


@mirror_scenario(Tier.CI, seconds=900)
def many_kills_under_transactional_load(source: Cluster) -> list[str]:
    return kill_under_load(source, 20)


@mirror_scenario(Tier.PRODUCT)
def processes_share_the_partitions_and_replace_each_other(source: Cluster) -> list[str]:
    create(source, "orders", partitions=6)
    mirror, load = Mirror(source, second_cluster(source)), TransactionalLoad(source, "orders")
    killed, paused, last = (mirror.start() for _ in range(3))
    wait_for_processes(mirror, 3)

    def shares() -> list[int]:
        (group,) = mirror.destination.query("group", "describe", "ringmain-mirror-site-a")
        return list(collections.Counter(row["member"] for row in group["offsets"]).values())

    wait_until(lambda: shares() == [2, 2, 2], "each process has two partitions")
    wait_for_progress(mirror, "orders")
    mirror.kill(killed)
    pause_process(paused)
    wait_for_processes(mirror, 1)
    wait_for_progress(mirror, "orders")
    paused.send_signal(signal.SIGCONT)  # It still has its old partitions and positions.
    wait_for_processes(mirror, 2)
    wait_for_progress(mirror, "orders")
    mirror.kill(last)
    load.stop()
    wait_for_processes(mirror, 1)
    wait_for_refresh(mirror)
    require_verified(mirror, "orders")
    mirror.stop()
    return difference("the processes after a stop", mirror.report("describe", status=1)["processes"], 0)


@mirror_scenario(Tier.CI)
def a_process_that_was_paused_across_a_failover_changes_nothing(source: Cluster) -> list[str]:
    create(source, "orders", partitions=4, count=100)
    commit_offset(source, "billing", "orders", 1)
    mirror, load = start_mirror(source), TransactionalLoad(source, "orders")
    copy, paused = mirror.destination, mirror.start()
    wait_for_processes(mirror, 2)
    wait_for_progress(mirror, "orders")
    pause_process(paused)
    report = mirror.failover()
    write(source, "orders", 50, label="late")
    write(copy, "orders", 10, "--partition", "0", label="local")  # The other partitions still end where the process expects.
    commit_offset(copy, "billing", "orders", 9)
    commit_offset(source, "billing", "orders", 2)
    load.stop()
    paused.send_signal(signal.SIGCONT)
    wait_for_refresh(mirror)
    mirror.stop()
    require_failed_over(mirror, "orders", report, 10)
    return difference("the group's offsets", set(committed(copy, "billing").values()), {9})


@mirror_scenario(Tier.CI, needs=[Need.KCAT, Need.KAFKA])
def requests_that_arrive_after_a_failover_are_refused(source: Cluster) -> list[str]:
    copy = second_cluster(source, start=False)
    traffic = start_behind_proxy(copy)
    mirror = start_mirror(source, copy)
    for api, options in (("Produce", ()), ("OffsetCommit", ()), ("AlterShareGroupOffsets", ("--type", "share"))):
        create(source, api)  # The topic and the group have the name of the request that is delayed.
        reset = ("group", "reset-offsets", api, "--topic", api, *options, "--to-offset")
        must(source, *reset, "9")
        wait_for_offsets(mirror, api, {f"{api}-0": 9})
        traffic.before[api] = gate = Gate(lambda exchange: exchange.api != "Produce" or b"late" in exchange.frame)
        if api == "Produce":
            write(source, api, label="late")
        else:
            must(source, *reset, "10")
        wait_until(lambda: gate.held, f"the process sends {api}")  # noqa: B023
        mirror.failover(api)
        gate.open()
        wait_until(lambda: gate.held[0].reply, "the destination responds")  # noqa: B023
        require_equal(f"the error of {api}", gate.held[0].answer["ErrorCode"], POLICY_VIOLATION)
        wait_for_refresh(mirror)
        require_equal("the end and the committed offset", (offsets(copy, api), committed(copy, api)), ([10], {f"{api}-0": 9}))
    return []


@mirror_scenario(Tier.PRODUCT, needs=[Need.KCAT, Need.LIBRDKAFKA], nodes=THREE, settings=THREE_NODES, seconds=900)
def leaders_change_in_both_clusters_under_load(source: Cluster) -> list[str]:
    create(source, "orders", partitions=6, count=0)
    create(source, "idle", count=100)
    mirror = start_mirror(source, second_cluster(source, THREE))
    copy, load = mirror.destination, Load(source, "orders", 6, environment={"PRODUCER_PAUSE_MS": "2"})
    for number, cluster in enumerate((source, copy) * 3):
        wait_for_progress(mirror, "orders")
        leader = cluster.wait_for_leader("idle")
        (leader.stop if number < 2 else leader.kill)()
        cluster.wait_for_leader("idle", other_than=leader)
        wait_for_progress(mirror, "orders")
        leader.start()
        wait_until_replicated(cluster)
        delete_records(source, "idle", 7 * number + 1)
        require_copied(mirror, "idle")
    problems = load.stop_producer()
    require_verified(mirror, "orders")
    return problems + check(copy, "orders", 6, load.acked) + compare(copy, "orders")
