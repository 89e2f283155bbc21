"""promote, failover and the way back."""

from __future__ import annotations

import concurrent.futures
import json
import socket
import time

from tests.cluster.mirror.fixtures import (
    THREE, Transaction, committed, create, delete_records, join_group, mirror_scenario, offsets, read, require_copied, require_failed_over,
    require_match, require_same, require_verified, start_mirror, states, wait_for_offsets, wait_for_processes, wait_for_progress,
    wait_for_refresh, write,
)
from tests.cluster.mirror.mock_source import start_behind_proxy
from tests.harness import frames
from tests.harness.checks import PATIENCE, difference, must, require, require_equal, wait_until
from tests.harness.load import Load
from tests.harness.mirror import Mirror, Report, second_cluster
from tests.harness.monitoring import commit_offset
from tests.harness.nodes import Cluster
from tests.harness.scenario import Need, Tier
from tests.harness.topics import compare, wait_until_replicated
from tests.peers.tap import Exchange, lose


def require_read_only(cluster: Cluster, topic: str) -> None:
    require_match("the refusal of a producer", cluster.run("produce", topic, text="refused\n").stderr, "POLICY_VIOLATION.*site-a")


def require_refused_promotion(mirror: Mirror, pattern: str, *options: str) -> None:
    require_match("the refusal", mirror.report("promote", "orders", "--wait", "1", *options, status=1)["problems"], pattern)
    require_read_only(mirror.destination, "orders")


def ends_of(report: Report) -> list[int]:
    return [row["copy_end"] for row in report["partitions"]]


@mirror_scenario(Tier.CI)
@mirror_scenario(Tier.PRODUCT, nodes="Abc")
def promote_waits_and_copies_the_offsets_once_more(source: Cluster) -> list[str]:
    for topic in ("orders", "other"):
        create(source, topic, partitions=2)
    mirror = start_mirror(source, settings={"mirror.metadata.refresh.interval.ms": "3600000"})
    mirror.wait_until_copied()
    join_group(source, "unrelated", "other")
    member = join_group(source, "billing", "orders")
    require_refused_promotion(mirror, "billing")
    member.terminate()
    member.wait(PATIENCE)
    transaction = Transaction(source, "orders").write(20, "value")
    require_refused_promotion(mirror, "transaction")
    mirror.stop()
    transaction.commit()
    require_refused_promotion(mirror, "lag|process")
    mirror.start()
    mirror.wait_until_copied()
    commit_offset(source, "billing", "orders", 0)
    consumed = must(source, "consume", "orders", "--group", "billing", "--count", "17").split()
    write(source, "orders", 1000)
    require_equal("the promoted ends", ends_of(report := mirror.promote("orders")), offsets(source, "orders"))
    consumed += must(mirror.destination, "consume", "orders", "--group", "billing", "--exit").split()
    require(sorted(consumed) == sorted(str(record.payload) for record in read(source, "orders")), "the group reads each record once")
    write(mirror.destination, "orders", label="local")
    position = committed(mirror.destination, "billing")
    mirror.promote("orders")
    require_failed_over(mirror, "orders", report, 10)
    require_read_only(mirror.destination, "other")
    return difference("the offsets after a second promote", committed(mirror.destination, "billing"), position)


@mirror_scenario(Tier.CI, needs=[Need.KCAT, Need.KAFKA])
def promote_fails_if_the_source_is_written_meanwhile(source: Cluster) -> list[str]:
    create(source, "orders")
    destination = second_cluster(source, start=False)
    traffic = start_behind_proxy(destination)
    mirror = start_mirror(source, destination)
    mirror.wait_until_copied()

    def write_late(_: object) -> None:
        mirror.stop()
        write(source, "orders")

    traffic.before["IncrementalAlterConfigs"] = write_late
    require_match("the problem", mirror.report("promote", status=1)["problems"], "orders")
    return difference("the ends", [offsets(cluster, "orders") for cluster in (source, destination)], [[20], [10]])


@mirror_scenario(Tier.CI, nodes="Rbc,Rb", needs=[Need.KCAT, Need.KAFKA])
def promote_copies_the_offsets_if_a_source_broker_dies_after_the_switch(source: Cluster) -> list[str]:
    """That broker has no partition, but it is asked for its groups as long as it is listed."""
    for topic in ("orders", "__consumer_offsets"):
        source.assign(topic, [1])
    write(source, "orders")
    commit_offset(source, "billing", "orders", 2)
    destination = second_cluster(source, start=False)
    traffic = start_behind_proxy(destination)
    mirror = start_mirror(source, destination)
    wait_for_offsets(mirror, "billing", {"orders-0": 2})
    mirror.stop()

    def fail_the_attempt(exchange: Exchange) -> None:
        del traffic.before["OffsetCommit"]
        source.node(2).kill()
        wait_until(lambda: source.alive() == [1], "the broker is fenced")
        lose(exchange)

    def commit_late(_: Exchange) -> None:
        commit_offset(source, "billing", "orders", 9)
        traffic.before["OffsetCommit"] = fail_the_attempt

    traffic.before["IncrementalAlterConfigs"] = commit_late
    mirror.promote("--timeout", "20000")
    require_equal("the source's brokers", source.alive(), [1])
    return difference("the offsets", committed(destination, "billing"), {"orders-0": 9})


@mirror_scenario(Tier.CI)
def promote_with_reverse_changes_the_direction_without_copying_again(source: Cluster) -> list[str]:
    create(source, "orders", partitions=2)
    mirror = start_mirror(source)
    mirror.wait_until_copied()
    for offset in (1, 2, 3):
        old, new = mirror.source, mirror.destination
        Transaction(old, "orders").write(10, "value").commit()
        Transaction(old, "orders").write(10, "aborted").abort()
        for _ in range(2):
            require_equal("the promoted ends", ends_of(mirror.promote("--reverse")), offsets(old, "orders"))
        require_read_only(old, "orders")
        write(new, "orders")
        commit_offset(new, "billing", "orders", offset)
        mirror = start_mirror(new, old)  # The earlier processes keep running.
        mirror.wait_until_copied()
        wait_for_offsets(mirror, "billing", {"orders-0": offset, "orders-1": offset})
        require_same("the former source", read(old, "orders"), read(new, "orders"))
        mirror.report("verify")
    return difference("the records", len(read(source, "orders")), 70)


@mirror_scenario(Tier.CI)
def a_refused_reversal_lets_the_transaction_end(source: Cluster) -> list[str]:
    create(source, "orders")
    mirror = start_mirror(source)
    mirror.wait_until_copied()
    transaction = Transaction(source, "orders").write(5, "value")
    require_refused_promotion(mirror, "transaction", "--reverse")
    transaction.commit()
    mirror.promote("--reverse")
    return difference("the records", len(read(mirror.destination, "orders")), 15)


@mirror_scenario(Tier.CI)
def failover_needs_no_source_and_is_not_undone(source: Cluster) -> list[str]:
    create(source, "orders", partitions=3, count=50)
    create(source, "other")
    mirror = start_mirror(source, settings={"mirror.topics.exclude": "other,__.*"})
    copy, ends = mirror.destination, offsets(source, "orders")
    neighbor = Mirror(source, copy, {"mirror.topics.include": "other"}, "site-a2")
    neighbor.start()
    for each in (mirror, neighbor):
        each.wait_until_copied()
    wait_for_processes(mirror, 1)
    transaction = Transaction(source, "orders").write(20, "late")
    source.node(1).pause()
    require_equal("the reported ends", ends_of(report := mirror.failover()), ends)
    require_equal("a repeated failover", (ends_of(mirror.failover()), ends_of(mirror.failover("orders"))), ([], ends))
    write(copy, "orders", 30, label="local")
    require_read_only(copy, "other")
    source.node(1).resume()
    transaction.commit()
    commit_offset(source, "billing", "orders", 1)
    delete_records(source, "other", 1)
    wait_for_refresh(mirror)
    require_failed_over(mirror, "orders", report, 30)
    require_equal("offsets copied after the failover", committed(copy, "billing"), {})
    require_copied(neighbor, "other")
    mirror.stop()
    back = start_mirror(copy, source, {"mirror.topics.include": "orders"})
    require_equal("the old site's state", set(states(back.describe()).values()), {"writable"})
    must(source, "topic", "delete", "orders", "--yes")
    require_verified(back, "orders")
    return []


@mirror_scenario(Tier.CI)
def a_producer_id_of_the_source_can_be_used_again(source: Cluster) -> list[str]:
    def append(cluster: Cluster, value: bytes, sequence: int) -> None:
        def is_stored() -> bool:
            leader = cluster.wait_for_leader("orders")
            with socket.create_connection((leader.host, leader.port), PATIENCE) as connection:
                return frames.produce(connection, "orders", [0], frames.batch(value, (0, 0, sequence)), -1) == [0]

        wait_until(is_stored, "the batch is acknowledged")

    source.create("orders", replicas=1)
    for sequence in range(3):
        append(source, b"value", sequence)
    mirror = start_mirror(source, second_cluster(source, THREE))
    mirror.wait_until_copied()
    copy, report = mirror.destination, mirror.failover()
    for sequence in range(3):
        append(copy, b"local", sequence)
        leader = copy.wait_for_leader("orders")
        leader.kill()
        copy.wait_for_leader("orders", other_than=leader)
        leader.start()
        wait_until_replicated(copy)
    require_failed_over(mirror, "orders", report, 3)
    return []


@mirror_scenario(Tier.PRODUCT, needs=[Need.KCAT, Need.LIBRDKAFKA], seconds=900)
def a_failover_survives_a_killed_leader_or_controller(source: Cluster) -> list[str]:
    mirror = start_mirror(source, second_cluster(source, THREE))
    copy, problems = mirror.destination, []
    for number, delay in enumerate((0, 0, 0.01, 0.01, 0.02, 0.02, 0.05, 0.05)):
        create(source, topic := f"orders{number}", partitions=3, count=0)
        load = Load(source, topic, 3, environment={"PRODUCER_PAUSE_MS": "2"})
        wait_for_progress(mirror, topic)
        victim = copy.active_controller() if number % 2 else copy.wait_for_leader(topic)
        assert victim is not None
        with concurrent.futures.ThreadPoolExecutor() as pool:
            interrupted = pool.submit(mirror.command, "failover", topic, "--json")
            time.sleep(delay)
            victim.kill()
        victim.start()
        wait_until_replicated(copy)
        report = mirror.failover(topic)
        if (first := interrupted.result()).returncode == 0:
            report = json.loads(first.stdout)
        write(source, topic, 30, label="late")
        write(copy, topic, 30, label="local")
        load.wait_for_records(100)
        problems += load.stop_producer() + compare(copy, topic)
        require_failed_over(mirror, topic, report, 30)
    return problems
