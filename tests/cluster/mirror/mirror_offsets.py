"""When the offsets of groups are copied, and when they are left alone."""

from __future__ import annotations

import re
import time

from tests.cluster.mirror.fixtures import (
    EARLIEST, Transaction, committed, create, delete_records, join_group, mirror_scenario, offsets, require_match, start_mirror,
    wait_for_offsets, wait_for_processes, wait_for_refresh, write,
)
from tests.cluster.mirror.mirror_switch import require_refused_promotion
from tests.cluster.mirror.mock_source import change_responses, start_behind_proxy
from tests.harness import groups
from tests.harness.checks import PATIENCE, difference, must, require, require_equal, wait_until
from tests.harness.mirror import ONE_NODE, Mirror, second_cluster
from tests.harness.monitoring import commit_offset
from tests.harness.nodes import Cluster
from tests.harness.scenario import Need, Tier
from tests.harness.wire import Fields
from tests.peers.tap import lose


def wait_until_held(mirror: Mirror, pattern: str) -> None:
    def is_held(report: dict[str, dict[str, object]]) -> bool:
        return bool(re.search(pattern, str(report["offsets"]["cause"]))) and int(str(report["offsets"]["age_ms"] or 0)) > 2000

    mirror.wait_until(is_held, f"the offsets wait for {pattern!r}")


def hold_behind_a_transaction(source: Cluster, process_count: int) -> list[str]:
    for topic in ("invoices", "orders"):
        create(source, topic)
    commit_offset(source, "extended", "invoices", 1)
    commit_offset(source, "billing", "orders", 2)
    mirror = Mirror(source, second_cluster(source))
    for _ in range(process_count):
        mirror.start()
    wait_for_processes(mirror, process_count)
    wait_for_offsets(mirror, "extended", {"invoices-0": 1})
    wait_for_offsets(mirror, "billing", {"orders-0": 2})
    transaction = Transaction(source, "invoices").write(1, "value")
    write(source, "invoices")
    for group in ("billing", "new", "extended"):
        commit_offset(source, group, "orders", 9)
    delete_records(source, "orders", 9)
    wait_until_held(mirror, "partition 0 of topic 'invoices'")
    require_match("describe", mirror.command("describe").stderr, "'new' has no copied offset.*auto.offset.reset")
    require_equal("the groups that lack an offset", mirror.describe()["offsets"]["uncopied_groups"], ["extended", "new"])
    require_match("a refused promotion", mirror.report("promote", "--wait", "1", status=1)["problems"], "transaction")
    copy = mirror.destination
    require_equal("the offset and the log start", (committed(copy, "billing"), offsets(copy, "orders", EARLIEST)), ({"orders-0": 2}, [0]))
    transaction.commit()
    wait_for_offsets(mirror, "billing", {"orders-0": 9})
    wait_until(lambda: offsets(copy, "orders", EARLIEST) == [9], "the log start follows")
    mirror.wait_until(lambda now: now["offsets"]["cause"] is None and now["offsets"]["age_ms"] < 3000, "the offsets are fresh")
    return []


@mirror_scenario(Tier.CI)
def offsets_wait_for_the_output(source: Cluster) -> list[str]:
    return hold_behind_a_transaction(source, 1)


@mirror_scenario(Tier.CI)
@mirror_scenario(Tier.PRODUCT, nodes="Abc")
def offsets_wait_for_the_output_that_another_process_copies(source: Cluster) -> list[str]:
    return hold_behind_a_transaction(source, 2)


@mirror_scenario(Tier.CI)
def offsets_wait_for_a_new_topic_and_do_not_need_a_refresh(source: Cluster) -> list[str]:
    """The destination refuses the new topic at first."""
    create(source, "orders")
    commit_offset(source, "billing", "orders", 2)
    mirror = start_mirror(source, settings={"mirror.metadata.refresh.interval.ms": "3600000"})
    wait_for_offsets(mirror, "billing", {"orders-0": 2})
    must(mirror.destination, "config", "alter", "--broker-defaults", "--set", "ringmain.policy.max.partitions=1")
    create(source, "invoices", partitions=2, count=50)
    commit_offset(source, "billing", "orders", 9)
    wait_until_held(mirror, "'invoices', which has no copy")
    require_equal("the offset", committed(mirror.destination, "billing"), {"orders-0": 2})
    must(mirror.destination, "config", "alter", "--broker-defaults", "--delete", "ringmain.policy.max.partitions")
    wait_for_offsets(mirror, "billing", {"orders-0": 9})
    return difference("the output", offsets(mirror.destination, "invoices"), offsets(source, "invoices"))


@mirror_scenario(Tier.PRODUCT)
def offsets_move_while_a_throttled_copy_stays_behind(source: Cluster) -> list[str]:
    create(source, "orders", count=5000)
    create(source, "invoices", count=0)
    commit_offset(source, "billing", "orders", 0)
    mirror = start_mirror(source, settings={"mirror.replication.throttled.rate": "40000"})
    wait_for_offsets(mirror, "billing", {"orders-0": 0})
    positions = []

    def process_more() -> bool:
        """One invoice for each order, and faster than the throttle."""
        write(source, "invoices", 10, label="x" * 8000)
        commit_offset(source, "billing", "orders", end := offsets(source, "invoices")[0])
        copied = committed(mirror.destination, "billing")["orders-0"]
        require(copied <= offsets(mirror.destination, "invoices")[0], f"the output up to order {copied} is copied")
        positions.append((copied, end))
        return len({copied for copied, end in positions if 0 < copied < end}) >= 2

    wait_until(process_more, "the offsets have moved twice while the copy was behind")
    return []


@mirror_scenario(Tier.CI, needs=[Need.KCAT, Need.KAFKA], start=False)
def stale_metadata_does_not_let_offsets_pass_their_output(source: Cluster) -> list[str]:
    def hide(response: Fields) -> None:
        for topic in response["Topics"]:
            if topic["Name"] == "invoices":
                topic.update(ErrorCode=3, Partitions=[])

    traffic = start_behind_proxy(source)
    for topic in ("invoices", "orders"):
        create(source, topic)
    commit_offset(source, "billing", "orders", 2)
    mirror = start_mirror(source)
    wait_for_offsets(mirror, "billing", {"orders-0": 2})
    Transaction(source, "invoices").write(1, "value")
    commit_offset(source, "billing", "orders", 9)
    change_responses(traffic, "Metadata", hide)
    time.sleep(4)
    traffic.after.clear()
    wait_until_held(mirror, "'invoices'")
    return difference("the offset", committed(mirror.destination, "billing"), {"orders-0": 2})


@mirror_scenario(Tier.CI, needs=[Need.KCAT, Need.KAFKA])
def a_log_start_waits_for_a_commit_that_fails(source: Cluster) -> list[str]:
    create(source, "orders")
    commit_offset(source, "billing", "orders", 2)
    copy = second_cluster(source, start=False)
    traffic = start_behind_proxy(copy)
    mirror = start_mirror(source, copy)
    wait_for_offsets(mirror, "billing", {"orders-0": 2})
    traffic.before["OffsetCommit"] = lose
    commit_offset(source, "billing", "orders", 9)
    delete_records(source, "orders", 9)
    for _ in range(2):
        wait_for_refresh(mirror, with_offsets=False)
    require_equal("the log start", offsets(copy, "orders", EARLIEST), [0])
    traffic.before.clear()
    wait_until(lambda: offsets(copy, "orders", EARLIEST) == [9], "the log start follows")
    return difference("the offset", committed(copy, "billing"), {"orders-0": 9})


@mirror_scenario(Tier.CI)
def a_stopped_partition_of_another_process_does_not_hold_the_offsets(source: Cluster) -> list[str]:
    for topic in ("invoices", "orders"):
        create(source, topic)
    mirror = Mirror(source, second_cluster(source))
    for _ in range(2):
        mirror.start()
    wait_for_processes(mirror, 2)
    mirror.wait_until_copied()
    must(source, "topic", "delete", "invoices", "--yes")
    commit_offset(source, "billing", "orders", 9)
    wait_for_offsets(mirror, "billing", {"orders-0": 9})
    return []


@mirror_scenario(Tier.CI)
def a_consumer_without_membership_is_not_rewound_after_its_move(source: Cluster) -> list[str]:
    create(source, "orders", count=20)
    for group in ("moved", "reset", "tried"):
        commit_offset(source, group, "orders", 5)
    mirror = start_mirror(source)
    copy = mirror.destination
    for group in ("moved", "reset", "tried"):
        wait_for_offsets(mirror, group, {"orders-0": 5})
    commit_offset(source, "moved", "orders", 6)
    for group in ("moved", "tried"):
        commit_offset(copy, group, "orders", 15)
    wait_for_refresh(mirror)
    wait_for_refresh(mirror)
    commit_offset(source, "tried", "orders", 7)
    wait_for_offsets(mirror, "tried", {"orders-0": 7})
    mirror.stop()
    mirror.start()
    wait_for_refresh(mirror)
    commit_offset(source, "reset", "orders", 1)
    require_match("the warnings of promote", mirror.promote()["warnings"], "'moved'.*not rewound")
    return difference("the offsets", [committed(copy, group)["orders-0"] for group in ("moved", "reset", "tried")], [15, 1, 7])


@mirror_scenario(Tier.CI, needs=[Need.KCAT, Need.KAFKA], settings=ONE_NODE | groups.SETTINGS)
@mirror_scenario(Tier.PRODUCT, nodes="Abc", settings=ONE_NODE | groups.SETTINGS)
def only_the_subscribers_of_a_topic_block_its_promotion(source: Cluster) -> list[str]:
    for topic in ("orders", "other"):
        create(source, topic, partitions=2, count=0)
    mirror = start_mirror(source, settings={"mirror.topics.include": "orders"})
    mirror.wait_until_copied()
    commit_offset(source, "former", "orders", 0)
    commit_offset(source, "newcomer", "other", 0)
    for group in ("uncommitted", "former"):
        join_group(source, group, "other")
    unrelated = groups.Member(source.node(1), "consumer", "modern", "member")
    unrelated.topics = ["other"]
    unrelated.wait_for_holdings(2)
    newcomer = join_group(source, "newcomer", "orders")
    require_refused_promotion(mirror, r"^\[\"The group 'newcomer' has members[^\"]*\", 'No topic")
    newcomer.terminate()
    newcomer.wait(PATIENCE)
    unrelated.beat()
    mirror.promote("--wait", "5")
    return []
