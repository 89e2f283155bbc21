"""What the mirror claims is true, or it says that it does not know. `sim --mirror-claims` tries many more cases."""

from __future__ import annotations

import concurrent.futures
import socket
import struct
import threading
import time

from tests.cluster.mirror.fixtures import (
    EARLIEST, LATEST, Transaction, committed, create, delete_records, mirror_scenario, offsets, require_match, start_mirror,
    wait_for_offsets, wait_for_processes, wait_for_refresh, write,
)
from tests.cluster.mirror.mirror_offsets import wait_until_held
from tests.cluster.mirror.mock_source import partitions_of, start_behind_proxy
from tests.cluster.mirror.monitoring import largest_lag_seconds
from tests.harness import frames
from tests.harness.checks import PATIENCE, difference, must, require, require_equal, wait_until
from tests.harness.mirror import ONE_NODE, Mirror, second_cluster
from tests.harness.monitoring import commit_offset, open_metrics_ports
from tests.harness.nodes import Cluster, Node, pause_process
from tests.harness.scenario import Need, Tier
from tests.peers.tap import Gate

HOLD_SECONDS = 12  # A topic that the source has deleted holds the offsets for ten.
OPEN_TO_ALL = {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "allow.everyone.if.no.acl.found": "true"}
THROTTLED = {"mirror.replication.throttled.rate": "100000"}


def start_service(source: Cluster, destination: Cluster | None = None, settings: dict[str, str] | None = None) -> Mirror:
    """The group billing reads orders, and has processed two of them."""
    source.assign("orders", [1])
    write(source, "orders")
    commit_offset(source, "billing", "orders", 2)
    mirror = start_mirror(source, destination, settings)
    wait_for_offsets(mirror, "billing", {"orders-0": 2})
    return mirror


def require_held_until_deleted(mirror: Mirror, cause: str) -> list[str]:
    """The way out that the cause names is to delete the destination's topic."""
    commit_offset(mirror.source, "billing", "orders", 9)
    time.sleep(HOLD_SECONDS)
    wait_until_held(mirror, cause)
    require_equal("the group's offset", committed(mirror.destination, "billing"), {"orders-0": 2})
    must(mirror.destination, "topic", "delete", "invoices", "--yes")
    wait_for_offsets(mirror, "billing", {"orders-0": 9})
    return difference("the output", offsets(mirror.destination, "invoices"), offsets(mirror.source, "invoices"))


@mirror_scenario(Tier.PRODUCT)
def offsets_wait_for_output_in_a_topic_that_was_created_again(source: Cluster) -> list[str]:
    """The new topic is as long as the copy."""
    create(source, "invoices")
    mirror = start_service(source)
    must(source, "topic", "delete", "invoices", "--yes")
    create(source, "invoices")
    return require_held_until_deleted(mirror, "'invoices', which the source has created again")


@mirror_scenario(Tier.PRODUCT)
def offsets_wait_for_output_whose_name_is_taken_in_the_standby(source: Cluster) -> list[str]:
    mirror = start_service(source)
    create(mirror.destination, "invoices", count=50)
    create(source, "invoices")
    return require_held_until_deleted(mirror, "'invoices', which is writable in the destination")


@mirror_scenario(Tier.PRODUCT)
def offsets_wait_for_a_topic_of_another_mirror_until_it_is_excluded(source: Cluster) -> list[str]:
    mirror = start_service(source, settings={"mirror.topics.exclude": "invoices"})
    create(source, "invoices")
    other = Mirror(source, mirror.destination, {"mirror.topics.include": "invoices"}, "site-b")
    other.start()
    other.wait_until_copied()
    mirror.configure({"mirror.topics.exclude": ""})
    mirror.wait_until(lambda now: "add it to mirror.topics.exclude" in str(now["offsets"]["cause"]), "the way out is named")
    commit_offset(source, "billing", "orders", 9)
    mirror.configure({"mirror.topics.exclude": "invoices"})
    wait_for_offsets(mirror, "billing", {"orders-0": 9})
    return []


def purge_copied_records(mirror: Mirror, stopping: threading.Event) -> None:
    """As Kafka Streams with exactly-once does in a repartition topic, but never ahead of the copy."""
    list_offsets, delete_records = 2, 21
    partition = struct.pack(">i", 1) + frames.string("invoices") + struct.pack(">ii", 1, 0)
    nodes = [cluster.node(1) for cluster in (mirror.source, mirror.destination)]
    source, copy = (socket.create_connection((node.host, node.port), PATIENCE) for node in nodes)
    with source, copy:
        while not stopping.wait(0.1):
            transaction = Transaction(mirror.source, "invoices").write(2, "value")
            transaction.commit()
            transaction.connection.close()
            end = frames.call(copy, list_offsets, 1, struct.pack(">i", -1) + partition + struct.pack(">q", LATEST))[-8:]
            frames.call(source, delete_records, 1, partition + end + struct.pack(">i", 5000))


@mirror_scenario(Tier.PRODUCT, needs=[Need.KCAT, Need.KAFKA])
def offsets_pass_purged_records_that_another_process_has_copied(copy: Cluster) -> list[str]:
    """Each snapshot takes so long that the source deletes records which the copy lacked at its beginning."""
    source = second_cluster(copy, start=False)
    traffic = start_behind_proxy(source)
    create(source, "invoices")
    mirror = start_service(source, copy)
    mirror.start()
    wait_for_processes(mirror, 2)
    stopping = threading.Event()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        purging = pool.submit(purge_copied_records, mirror, stopping)
        try:
            traffic.before["ListGroups"] = lambda _: time.sleep(2)
            wait_until(lambda: offsets(source, "invoices", EARLIEST)[0] > 20, "records are purged")
            since = time.monotonic()
            for offset in (4, 6, 9):
                commit_offset(source, "billing", "orders", offset)
                wait_for_offsets(mirror, "billing", {"orders-0": offset})
        finally:
            stopping.set()
        purging.result()
    exchanges = [each for each in traffic.seen("ListOffsets", since=since) if b"invoices" in each.frame]
    asked = [each for exchange in exchanges for each in partitions_of(exchange.request)]
    epochs = {each["CurrentLeaderEpoch"] for each in asked if each["Timestamp"] == EARLIEST}
    return difference("the leader epochs under which the log start is listed", epochs, {0})


@mirror_scenario(Tier.PRODUCT, needs=[Need.KCAT, Need.KAFKA])
def a_slow_broker_confirms_the_leaders(first: Cluster) -> list[str]:
    """Only the copier names the topics in its Metadata requests."""
    source, copy = second_cluster(first, "Rbc,Rb", start=False), second_cluster(first, start=False)
    open_metrics_ports(copy)
    copy.start()
    traffic = start_behind_proxy(source)
    mirror = start_service(source, copy)
    mirror.stop()
    traffic.before["Metadata"] = lambda exchange: time.sleep(3 if b"orders" in exchange.frame else 0)
    mirror.configure({"source.bootstrap.servers": source.node(2).address})
    require_match("verify", mirror.report("verify", "--timeout", "8000", status=1), "Broker 1 has not sent its metadata")
    mirror.report("verify", "--timeout", "30000")
    mirror.start()
    wait_until(lambda: largest_lag_seconds(mirror) < 3, "the process reports the source's end")
    mirror.stop()
    mirror.promote("--timeout", "30000")
    return []


def depose_the_leader(source: Cluster) -> tuple[Mirror, Node]:
    """The mirror's first bootstrap server leads invoices. Its successor gets 90 more records."""
    new, old = source.brokers
    source.assign("__consumer_offsets", [new.id])
    source.assign("invoices", [old.id, new.id])
    write(source, "invoices")
    mirror = start_service(source, settings={"source.bootstrap.servers": f"{old.address},{new.address}"})
    source.wait_for_isr("invoices", 2)
    source.excluded = [old]
    source.cut_off(old)
    source.wait_for_leader("invoices", other_than=old)
    return mirror, old


@mirror_scenario(Tier.PRODUCT, nodes="Rbc,Rb", proxies=True)
def copying_continues_from_the_successor_of_a_deposed_leader(source: Cluster) -> list[str]:
    mirror, old = depose_the_leader(source)
    write(source, "invoices", 90)
    commit_offset(source, "billing", "orders", 9)
    wait_for_offsets(mirror, "billing", {"orders-0": 9})
    require_equal("the copy's end", offsets(mirror.destination, "invoices"), [100])
    require_equal("the source's end", mirror.report("describe", "invoices")["partitions"][0]["source_end"], 100)
    source.heal(old)
    return []


@mirror_scenario(Tier.PRODUCT, nodes="Rbc,Rb", proxies=True)
def no_command_believes_a_deposed_leader(source: Cluster) -> list[str]:
    mirror, old = depose_the_leader(source)
    mirror.stop()
    write(source, "invoices", 90)
    for command in ("describe", "verify"):
        require_equal(f"the lag that {command} shows", mirror.report(command, "invoices", status=None)["partitions"][0]["lag"], 90)
    require_match("promote", mirror.report("promote", "--wait", "1", status=1)["problems"], "lag of 90")
    source.node(1).pause()
    described = mirror.report("describe", "invoices", "--timeout", "2000", status=1)
    source.node(1).resume()
    require_match("describe without the successor", described["problems"], "a leader may have been replaced")
    source.heal(old)
    return difference("the lag without the successor", described["partitions"][0]["lag"], None)


def fail_over_in_a_first_copy(mirror: Mirror) -> list[str]:
    wait_until(lambda: (offsets(mirror.destination, "invoices") or [0])[0] > 0, "the copy has begun")
    mirror.source.node(1).kill()
    report = mirror.failover()
    require(report["partitions"][0]["copy_end"] < 1000, f"the copy is not complete: {report}")
    require_match("the warnings", report["warnings"], "first copy of partition 0 of topic 'invoices'")
    return difference("a time in the report", "complete_until_ms" in report, False)


def create_large_topic(source: Cluster) -> None:
    create(source, "invoices", count=0)
    for _ in range(20):
        write(source, "invoices", 50, label="x" * 1000)


@mirror_scenario(Tier.PRODUCT, settings=ONE_NODE | OPEN_TO_ALL)
def failover_names_no_time_in_the_first_copy_of_a_topic_that_was_hidden(source: Cluster) -> list[str]:
    create_large_topic(source)
    allow = ("acl", "add", "--topic", "invoices", "--operation", "All", "--allow-principal")
    must(source, *allow, "User:billing")
    mirror = start_service(source, settings=THROTTLED)
    time.sleep(3)  # for the next status, because the first one knows no copies
    must(source, *allow, "User:ANONYMOUS")
    return fail_over_in_a_first_copy(mirror)


@mirror_scenario(Tier.PRODUCT)
def failover_names_no_time_while_a_copy_is_made_again(source: Cluster) -> list[str]:
    create_large_topic(source)
    mirror = start_service(source, settings=THROTTLED)
    must(mirror.destination, "topic", "delete", "invoices", "--yes")
    return fail_over_in_a_first_copy(mirror)


@mirror_scenario(Tier.PRODUCT)
def failover_does_not_call_a_copy_new_that_is_no_longer_selected(source: Cluster) -> list[str]:
    create(source, "invoices")
    mirror = start_service(source)
    mirror.stop()
    mirror.configure({"mirror.topics.exclude": "invoices"})
    mirror.start()
    commit_offset(source, "billing", "orders", 9)
    wait_for_offsets(mirror, "billing", {"orders-0": 9})
    time.sleep(3)  # for the next status
    require_match("the warnings", mirror.failover()["warnings"], "'invoices' may not be complete.*no longer copied")
    return []


@mirror_scenario(Tier.PRODUCT)
def failover_names_no_time_if_the_process_has_not_noticed_a_deleted_copy(source: Cluster) -> list[str]:
    create(source, "invoices")
    mirror = start_service(source)
    wait_for_refresh(mirror)
    mirror.wait_until(lambda now: now["offsets"]["age_ms"] is not None, "the process has reported its snapshot")
    (process,) = mirror.processes
    pause_process(process)
    must(mirror.destination, "topic", "delete", "invoices", "--yes")
    report = mirror.failover()
    mirror.kill(process)
    return difference("a time in the report", "complete_until_ms" in report, False)


@mirror_scenario(Tier.PRODUCT, needs=[Need.KCAT, Need.KAFKA])
def promote_fails_if_the_source_gets_a_topic_during_the_switch(source: Cluster) -> list[str]:
    copy = second_cluster(source, start=False)
    traffic = start_behind_proxy(copy)
    mirror = start_service(source, copy)
    mirror.stop()
    traffic.before["IncrementalAlterConfigs"] = gate = Gate(lambda exchange: b"promote" in exchange.frame)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        promotion = pool.submit(mirror.report, "promote", status=1)
        wait_until(lambda: gate.held, "promote switches the topics")
        create(source, "invoices")
        gate.open()
        require_match("the problems", promotion.result()["problems"], "just created the topic 'invoices'")
    return []


@mirror_scenario(Tier.PRODUCT)
def a_writable_topic_passes_only_with_the_sources_last_record(source: Cluster) -> list[str]:
    """Each way in which a comparison can miss the lost records is tried with and without such records."""
    ways = {"plain": (), "compacted": ("cleanup.policy=compact",), "expired": (), "aborted": ()}
    for way, settings in ways.items():
        for name in (way, f"{way}-whole"):
            create(source, name, *settings)
    create(source, "empty", count=0)
    create(source, "promoted")
    create(source, "purged", count=0)
    Transaction(source, "purged").write(10, "purged").commit()
    for topic in ("aborted-whole", "empty"):
        Transaction(source, topic).write(10, "aborted").abort()
    mirror = start_mirror(source)
    mirror.wait_until_copied()
    mirror.stop()
    for way in ways:
        write(source, way)
    Transaction(source, "aborted").write(10, "aborted").abort()
    delete_records(source, "purged", 10)  # Only the marker is left.
    mirror.failover("--gap", "empty", "purged", *ways, *(f"{way}-whole" for way in ways))
    mirror.report("verify", "compacted", status=1)
    mirror.promote("promoted")
    create(source, "taken")
    create(mirror.destination, "taken", count=50)
    for topic in ("expired", "taken"):
        delete_records(mirror.destination, topic, offsets(mirror.destination, topic)[0])
    for topic in (*ways, "taken"):
        require_equal(f"the lag of {topic}", [row["lag"] for row in mirror.report("verify", topic, status=1)["partitions"]], [None])
        mirror.report("promote", topic, "--wait", "1", status=1)
    for command in ("verify", "promote"):
        mirror.report(command, "empty", "purged", *(f"{way}-whole" for way in ways))
    return []


@mirror_scenario(Tier.PRODUCT)
def no_retention_setting_hides_that_a_copy_lacks_its_first_records(source: Cluster) -> list[str]:
    topics = {"plain": (), "sized": ("retention.bytes=100000000000",), "lasting": ("retention.ms=-1", "retention.bytes=100000000000")}
    for topic, settings in topics.items():
        create(source, topic, *settings)
    mirror = start_mirror(source)
    mirror.wait_until_copied()
    for topic in topics:
        delete_records(mirror.destination, topic, 5)
        for words in (("describe", topic), ("verify", topic), ("promote", topic, "--wait", "1")):
            require_match(f"the problems of {words}", mirror.report(*words, status=1)["problems"], "has deleted offsets 0 to 4")
    return []
