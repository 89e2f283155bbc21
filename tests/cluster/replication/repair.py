"""Replicas that have lost records: they do not lead beside intact ones, and are repaired from them."""

from __future__ import annotations

import struct
from collections.abc import Callable
from pathlib import Path

from tests.harness.nodes import Cluster, Node, wait_for
from tests.harness.numbered_topic import await_isr, numbers, write
from tests.harness.scenario import Need, Tier, scenario
from tests.harness.topics import batches, produce

RECORD_COUNT = 600
SETTINGS = {"log.flush.offset.checkpoint.interval.ms": "200", "auto.leader.rebalance.enable": "false"}
Fault = Callable[[Node], None]


def segments(node: Node) -> list[Path]:
    return [path for path in sorted(node.data.glob("t-0/*.log")) if path.stat().st_size > 0]


def lose_the_end(node: Node, index: int = -1) -> None:
    path = segments(node)[index]
    path.write_bytes(path.read_bytes()[: path.stat().st_size // 2])


def flip_the_last_bit(node: Node) -> None:
    path = segments(node)[-1]
    data = path.read_bytes()
    path.write_bytes(data[:-1] + bytes([data[-1] ^ 1]))


def remove_segment(index: int) -> Fault:
    return lambda node: segments(node)[index].unlink()


def overwrite_a_header(node: Node) -> None:
    with segments(node)[2].open("r+b") as segment:
        segment.write(struct.pack(">qi", -1, -1))


def fill(cluster: Cluster, nodes: list[Node], *options: str) -> bytes:
    """Six segments on each of these brokers, of which the first one leads. Returns their batches."""
    cluster.assign("t", [node.id for node in nodes], "--config", "segment.bytes=1048576", *options)
    await_isr(cluster, *sorted(node.id for node in nodes))
    for first in range(1, RECORD_COUNT, 100):
        if not produce(cluster, "t", "".join(f"{n:09000}\n" for n in range(first, first + 100))):
            raise RuntimeError("the records were not acknowledged")
    files = [node.data / "recovery-point-offset-checkpoint" for node in nodes]
    if not wait_for(lambda: all(path.exists() and f"t 0 {RECORD_COUNT}\n" in path.read_text() for path in files), 60):
        raise RuntimeError("the recovery points do not advance")
    return batches(nodes[0], "t")


def has_batches(node: Node, whole: bytes) -> bool:
    try:
        return batches(node, "t") == whole
    except FileNotFoundError:  # it is being truncated
        return False


def consume(cluster: Cluster) -> list[int]:
    return [int(word[-9:]) for word in cluster.run("consume", "t", "--exit", "--timeout", "40000").stdout.split()]


def expect_repair(cluster: Cluster, nodes: list[Node], whole: bytes) -> list[str]:
    """The first consumer already gets every record."""
    cluster.wait_for_leader("t", seconds=60)
    count = len(consume(cluster))
    problems = [] if count == RECORD_COUNT else [f"a consumer gets {count} of {RECORD_COUNT} records"]
    if not wait_for(lambda: all(has_batches(node, whole) for node in nodes), 60, 0.3):
        return [*problems, f"of {len(whole)} bytes the replicas have {[len(batches(node, 't')) for node in nodes]}"]
    await_isr(cluster, *sorted(node.id for node in nodes))
    left = [path for node in nodes for pattern in ("*.damaged", "*.truncated") for path in node.data.glob(f"t-0/{pattern}")]
    return problems + [f"{path} is left" for path in left]


def restart_all_with(cluster: Cluster, faults: list[Fault], is_clean: bool) -> list[str]:
    """The first faults hit the first brokers. After clean shutdowns, the first broker is the last one in the ISR."""
    nodes = cluster.brokers
    whole = fill(cluster, nodes)
    for node in reversed(nodes):
        if is_clean:
            node.stop()
        else:
            node.pause()
    for node in nodes:
        node.kill()
    for node, fault in zip(nodes, faults, strict=False):
        fault(node)
    for node in nodes:
        node.start()
    return expect_repair(cluster, nodes, whole)


@scenario(Tier.CI, nodes="Rc,Rb,Rb,Rb", settings=SETTINGS)
def the_only_intact_replica_leads_after_a_crash(cluster: Cluster) -> list[str]:
    return restart_all_with(cluster, [flip_the_last_bit, lose_the_end], is_clean=False)


@scenario(Tier.CI, nodes="Rc,Rb,Rb,Rb", settings=SETTINGS)
def the_last_leader_has_lost_its_end_after_a_clean_shutdown(cluster: Cluster) -> list[str]:
    return restart_all_with(cluster, [lose_the_end], is_clean=True)


@scenario(Tier.CI, nodes="Rc,Rb,Rb", settings=SETTINGS)
def a_consumer_is_the_first_to_find_a_shortened_segment(cluster: Cluster) -> list[str]:
    return restart_all_with(cluster, [lambda node: lose_the_end(node, 2)], is_clean=True)


@scenario(Tier.CI, nodes="Rc,Rb,Rb", settings=SETTINGS)
def a_follower_that_ends_inside_its_leaders_gap_keeps_its_records(cluster: Cluster) -> list[str]:
    """The leader loses records that the follower has, and later ones that it had alone."""
    leader, follower = nodes = cluster.brokers
    fill(cluster, nodes, "--config", "min.insync.replicas=1")
    follower.stop()
    await_isr(cluster, leader.id)
    write(cluster, 601, 700)
    leader.stop()
    segments(leader)[-1].write_bytes(b"")
    leader.start()
    cluster.wait_for_leader("t")
    follower.start()
    read = consume(cluster)
    await_isr(cluster, leader.id, follower.id)
    return [] if read == list(range(1, RECORD_COUNT + 1)) else [f"a consumer gets {len(read)} of {RECORD_COUNT} records"]


@scenario(Tier.CI, nodes="Rc,Rb,Rb", settings=SETTINGS)
def two_replicas_with_holes_in_different_places_repair_each_other(cluster: Cluster) -> list[str]:
    def remove_two(node: Node) -> None:
        remove_segment(3)(node)
        remove_segment(1)(node)

    return restart_all_with(cluster, [remove_two, remove_segment(2)], is_clean=False)


@scenario(Tier.CI, nodes="Rc,Rb,Rb", settings=SETTINGS)
def followers_keep_the_oldest_segment_that_their_leader_has_lost(cluster: Cluster) -> list[str]:
    nodes = cluster.brokers
    whole = fill(cluster, nodes)
    for node in reversed(nodes):
        node.stop()
    remove_segment(0)(nodes[0])
    for node in nodes:
        node.start()
    wait_for(lambda: has_batches(nodes[0], whole), 60, 0.3)
    return expect_repair(cluster, nodes, whole)


@scenario(Tier.CI, nodes="Rc,Rb,Rb,Rb", settings=SETTINGS)
def a_rebuilt_replica_waits_for_the_intact_one(cluster: Cluster) -> list[str]:
    leader, rebuilt, intact = nodes = cluster.brokers
    whole = fill(cluster, nodes, "--config", "min.insync.replicas=1")
    for node in reversed(nodes):
        node.stop()
    lose_the_end(leader)
    for path in rebuilt.data.glob("t-0/0*"):
        path.unlink()
    leader.start()
    rebuilt.start()
    cluster.wait_for_leader("t")
    problems = [] if wait_for(lambda: "reads of missing records fail" in leader.log(), 30) else ["the leader is silent"]
    if wait_for(lambda: rebuilt.id in cluster.partition("t")["isr"], 5):
        problems.append("the rebuilt replica has copied the gap")
    intact.start()
    return problems + expect_repair(cluster, nodes, whole)


@scenario(Tier.CI, nodes="Rc,Rb,Rb,Rb", settings=SETTINGS)
def records_that_every_replica_has_lost_are_skipped(cluster: Cluster) -> list[str]:
    nodes = cluster.brokers
    fill(cluster, nodes)
    for node in nodes:
        node.stop()
    for node in nodes:
        lose_the_end(node)
    kept = len(batches(nodes[0], "t")) // 9000
    for node in nodes:
        node.start()
    if not wait_for(lambda: not all(any(node.data.glob("t-0/*.damaged")) for node in nodes), 60, 0.3):
        return ["the leader keeps waiting for the records"]
    await_isr(cluster, *[node.id for node in nodes])
    write(cluster, 1001, 1010)
    read = consume(cluster)
    is_right = 500 <= len(read) - 10 <= kept and read[-10:] == [int(word) for word in numbers(1001, 1010).split()]
    return [] if is_right else [f"a consumer gets {len(read)} records, the last of which are {read[-10:]}"]


def corrupt_the_running_leader(cluster: Cluster) -> list[str]:
    nodes = cluster.brokers
    whole = fill(cluster, nodes, "--config", "min.insync.replicas=2", "--config", "flush.messages=1")
    overwrite_a_header(nodes[0])
    return expect_repair(cluster, nodes, whole)


@scenario(Tier.CI, nodes="Rc,Rb,Rb", settings=SETTINGS)
def a_leader_that_finds_corruption_hands_over_and_is_repaired(cluster: Cluster) -> list[str]:
    return corrupt_the_running_leader(cluster)


@scenario(Tier.PRODUCT, nodes="Ac,Rb,Ab", needs=[Need.KAFKA], settings=SETTINGS)
def a_corrupt_leader_is_repaired_among_apache_nodes(cluster: Cluster) -> list[str]:
    return corrupt_the_running_leader(cluster)


@scenario(Tier.CI, nodes="Rc,Rb,Rb", settings=SETTINGS)
def a_replica_whose_log_cannot_be_opened_does_not_lead(cluster: Cluster) -> list[str]:
    broken, other = nodes = cluster.brokers
    whole = fill(cluster, nodes, "--config", "min.insync.replicas=2")
    other.stop()
    broken.stop()
    epochs = broken.data / "t-0" / "leader-epoch-checkpoint"
    text = epochs.read_text()
    epochs.write_text("9\n0\n")  # a format of a later release
    for path in broken.data.glob("*manifest*"):
        path.unlink()
    broken.start()
    other.start()
    problems = [] if "its log cannot be opened" in broken.log() else ["the log was opened"]
    if not wait_for(lambda: cluster.leader("t") is other, 30):
        return [*problems, f"the intact replica does not lead: {cluster.partition('t')}"]
    broken.stop()
    epochs.write_text(text)
    broken.start()
    return problems + expect_repair(cluster, nodes, whole)
