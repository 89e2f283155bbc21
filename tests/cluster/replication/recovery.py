"""Elections for offline partitions, internal topics that grow, and cordons."""

from __future__ import annotations

import shutil
import struct
import subprocess
from typing import Any

from tests.harness import programs
from tests.harness.nodes import MANY_SHARDS, Cluster, Node, Plan, wait_for
from tests.harness.numbered_topic import await_isr, create, numbers, write
from tests.harness.scenario import Need, Tier, scenario
from tests.harness.topics import produce, records


def kill_together(nodes: list[Node]) -> None:
    for node in nodes:
        node.pause()
    for node in nodes:
        node.kill()


def expect_records(cluster: Cluster, last: int) -> list[str]:
    if not wait_for(lambda: cluster.leader("t") is not None, 60, 0.2):
        return [f"no leader was elected: {cluster.partition('t')}"]
    if not wait_for(lambda: set(records(cluster, "t")) == set(numbers(1, last).split()), 30, 0.5):
        return [f"{len(set(records(cluster, 't')))} of {last} records are left"]
    return []


def restore_the_last_leader(cluster: Cluster) -> list[str]:
    """Broker 2 is the last known leader and starts first, from a snapshot that lacks half of the records."""
    restored, *others = brokers = cluster.brokers
    create(cluster, *[n.id for n in brokers])
    write(cluster, 1, 100)
    restored.pause()
    shutil.copytree(restored.data, restored.folder / "snapshot")
    restored.resume()
    await_isr(cluster, *[n.id for n in brokers])
    write(cluster, 101, 200)
    await_isr(cluster, *[n.id for n in brokers])
    kill_together(cluster.nodes)
    restored.lose_disk()
    (restored.folder / "snapshot").rename(restored.data)
    cluster.node(1).start()
    restored.start()
    for node in others:
        node.start()
    return expect_records(cluster, 200)


@scenario(Tier.CI, nodes="Rc,Rb,Rb,Rb")
def a_restored_leader_costs_no_record(cluster: Cluster) -> list[str]:
    return restore_the_last_leader(cluster)


@scenario(Tier.PRODUCT, nodes="Rc,Rb,Ab", needs=[Need.KAFKA])
def the_log_of_an_apache_broker_is_compared(cluster: Cluster) -> list[str]:
    return restore_the_last_leader(cluster)


@scenario(Tier.CI, nodes="Rc,Rb,Rb", needs=[Need.PREVIOUS_RELEASE], start=False)
def the_log_of_the_previous_release_is_compared(cluster: Cluster) -> list[str]:
    cluster.node(3).binary = programs.previous_release()
    cluster.format_options = ["--release-version", "4.2"]
    cluster.start()
    return restore_the_last_leader(cluster)


def add_uncommitted_tail(node: Node, offset: int, leader_epoch: int) -> None:
    """Repeats the first batch of a stopped broker's log at its end. The CRC covers neither the offset nor the epoch."""
    segment = node.data / "t-0" / f"{0:020}.log"
    log = segment.read_bytes()
    (length,) = struct.unpack_from(">i", log, 8)
    segment.write_bytes(log + struct.pack(">qii", offset, length, leader_epoch) + log[16 : 12 + length])
    (node.data / ".kafka_cleanshutdown").unlink()


def kill_the_only_member(cluster: Cluster, member: Node) -> None:
    member.kill()
    if not wait_for(lambda: "a partition has no leader" in cluster.node(1).log().rpartition("was unfenced")[2], 30):
        raise RuntimeError("the killed broker was not fenced")


def outage_with_an_uncommitted_tail(cluster: Cluster) -> list[str]:
    """Broker 2 is the only in-sync replica. Broker 3 has records of a newer epoch in place of committed ones."""
    member, other = cluster.brokers
    create(cluster, member.id, other.id)
    write(cluster, 1, 100)
    other.stop()
    await_isr(cluster, member.id)
    write(cluster, 101, 200)
    member.stop()
    member.start()
    cluster.wait_for_leader("t")
    add_uncommitted_tail(other, 100, cluster.partition("t")["leader_epoch"])
    kill_the_only_member(cluster, member)
    other.start()
    member.start()
    problems = expect_records(cluster, 200)
    await_isr(cluster, member.id, other.id)
    return problems


@scenario(Tier.CI, nodes="Rc,Rb,Rb", settings=MANY_SHARDS)
def an_uncommitted_tail_is_not_elected(cluster: Cluster) -> list[str]:
    return outage_with_an_uncommitted_tail(cluster)


@scenario(Tier.PRODUCT, nodes="Rc,Rb,Ab", needs=[Need.KAFKA])
def the_uncommitted_tail_of_an_apache_broker_is_not_elected(cluster: Cluster) -> list[str]:
    return outage_with_an_uncommitted_tail(cluster)


def outage_with_a_restored_tail(cluster: Cluster) -> list[str]:
    """Broker 2 is the only in-sync replica, and returns with records that it had truncated. Only the high watermark of
    broker 3 shows that its records of a newer epoch were committed."""
    member, other = cluster.brokers
    create(cluster, member.id, other.id)
    write(cluster, 1, 100)
    first_epoch = cluster.partition("t")["leader_epoch"]
    member.stop()
    add_uncommitted_tail(member, 100, first_epoch)
    shutil.copytree(member.data, member.folder / "snapshot")
    write(cluster, 101, 200)
    member.start()
    await_isr(cluster, member.id, other.id)
    other.stop()
    await_isr(cluster, member.id)
    kill_the_only_member(cluster, member)
    member.lose_disk()
    (member.folder / "snapshot").rename(member.data)
    other.start()
    member.start()
    return expect_records(cluster, 200)


@scenario(Tier.CI, nodes="Rc,Rb,Rb", settings=MANY_SHARDS)
def committed_records_beat_a_restored_tail(cluster: Cluster) -> list[str]:
    return outage_with_a_restored_tail(cluster)


@scenario(Tier.PRODUCT, nodes="Rc,Rb,Ab", needs=[Need.KAFKA])
def committed_records_of_an_apache_broker_beat_a_restored_tail(cluster: Cluster) -> list[str]:
    return outage_with_a_restored_tail(cluster)


@scenario(Tier.CI, nodes="Rbc,Rbc,Rbc", settings=MANY_SHARDS)
def two_of_three_lead_after_a_power_failure(cluster: Cluster) -> list[str]:
    create(cluster, 3, 1, 2)
    write(cluster, 1, 100)
    await_isr(cluster, 1, 2, 3)
    kill_together(cluster.nodes)
    for node in cluster.nodes[:2]:
        node.launch()
    for node in cluster.nodes[:2]:
        node.wait_until_ready()
    return expect_records(cluster, 100)


@scenario(Tier.CI, nodes="Rc,Rb,Rb,Rb", settings={"replica.high.watermark.checkpoint.interval.ms": "100"})
def an_unclean_election_takes_the_longest_log_and_the_rest_is_set_aside(cluster: Cluster) -> list[str]:
    short, longer, whole = cluster.brokers
    create(cluster, short.id, longer.id, whole.id)
    for count, node in enumerate(cluster.brokers):
        write(cluster, count * 100 + 1, count * 100 + 100)
        node.stop()
    short.start()
    longer.start()
    problems = []
    if not wait_for(lambda: "waiting_for=4 logs=2:0/100,3:1/200" in cluster.node(1).log(), 30):
        problems.append("the controller does not log for whom it waits")
    wait_for(lambda: "waits for broker 4" in cluster.run("cluster", "describe").stdout, 30, 0.1)
    described = cluster.run("cluster", "describe").stdout
    if "waits for broker 4" not in described or "cluster elect --unclean" not in described:
        problems.append(f"describe does not name the broker and the override: {described}")
    if cluster.run("cluster", "elect", "t", "--unclean").returncode != 0:
        problems.append("the unclean election failed")
    problems += expect_records(cluster, 200)
    whole.start()
    await_isr(cluster, 2, 3, 4)
    if not any("level=error" in line and "below the high watermark" in line for line in whole.log().splitlines()):
        problems.append("the truncation is not logged as an error")
    dumped = subprocess.run(
        [cluster.binary, "dump", "--records", *whole.data.glob("t-0/*.truncated")], capture_output=True, text=True, timeout=60
    ).stdout
    if sum(line.startswith("  offset") for line in dumped.splitlines()) != 100:
        problems.append(f"the truncated records were not set aside: {dumped[:300]}")
    if cluster.run("cluster", "elect").returncode != 0 or not wait_for(lambda: cluster.leader("t") is short, 10):
        problems.append("the preferred leader was not elected")
    events = ("a broker registered", "a broker was fenced", "a broker was unfenced", "the leader of a partition changed")
    return problems + [f"the controller does not log: {event}" for event in events if event not in cluster.node(1).log()]


@scenario(Tier.CI, nodes="Rbc", settings=MANY_SHARDS)
def internal_topics_grow_when_brokers_join(cluster: Cluster) -> list[str]:
    cluster.create("t", replicas=1)
    if not produce(cluster, "t", "x\n", "--transactional-id", "a") or cluster.run("consume", "t", "--group", "g", "--exit").returncode:
        return ["the internal topics were not created"]
    for _ in range(2):
        node = cluster.add(Plan("R", "b"))
        node.format()
        node.start()
    problems = [
        f"{topic} has not grown: {cluster.partition(topic)}"
        for topic in ("__consumer_offsets", "__transaction_state")
        if not has_grown(cluster, topic)
    ]
    if not wait_for(lambda: cluster.query("topic", "describe", "__transaction_state")[0]["settings"].get("min.insync.replicas") == "2", 10):
        problems.append("min.insync.replicas of __transaction_state was not raised")
    if len(cluster.partition("t")["replicas"]) != 1:
        problems.append("a user's topic has grown")
    return problems + [f"no reassignment was logged as {word}" for word in ("started", "completed") if word not in cluster.node(1).log()]


def has_grown(cluster: Cluster, topic: str) -> bool:
    return wait_for(lambda: all(len(p["isr"]) == 3 for p in cluster.query("topic", "describe", topic)[0]["partitions"]), 30, 0.2)


def placed_on(cluster: Cluster, topic: str) -> set[int]:
    cluster.create(topic, partitions=12, replicas=1)
    described: list[Any] = []

    def is_known() -> bool:  # the broker that responds may not have fetched the topic yet
        described.extend(cluster.query("topic", "describe", topic) or [])
        return bool(described)

    wait_for(is_known, 30, 0.1)
    return {p["replicas"][0] for p in described[0]["partitions"]}


def check_cordons(cluster: Cluster) -> list[str]:
    cluster.node(3).settings = {"cordoned.log.dirs": str(cluster.node(3).data)}
    cluster.start()
    problems = [] if placed_on(cluster, "static") == {1, 2} else ["a broker cordoned in its file got partitions"]
    if cluster.run("cluster", "cordon", "2").returncode != 0:
        return [*problems, "cordoning failed"]
    names = (f"cordoned-{n}" for n in range(100))
    if not wait_for(lambda: placed_on(cluster, next(names)) == {1}, 10, 0.5):
        problems.append("a broker cordoned at run time got partitions")
    if [b["id"] for b in cluster.query("cluster", "describe")["brokers"] if b["cordoned"]] != [2, 3]:
        problems.append("describe does not show the cordons")
    cluster.run("cluster", "uncordon", "2")
    if not wait_for(lambda: placed_on(cluster, next(names)) == {1, 2}, 10, 0.5):
        problems.append("an uncordoned broker gets no partitions")
    return problems


@scenario(Tier.CI, nodes="Rbc,Rb,Rb", start=False)
def cordoned_brokers_get_no_partitions(cluster: Cluster) -> list[str]:
    return check_cordons(cluster)


@scenario(Tier.PRODUCT, nodes="Abc,Rb,Rb", needs=[Need.KAFKA], start=False)
def an_apache_controller_sees_our_cordons(cluster: Cluster) -> list[str]:
    return check_cordons(cluster)
