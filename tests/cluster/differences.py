"""Measures what the deliberate differences from Apache Kafka cost (docs/kafka-differences.md). Needs root.

All chosen situations run on one cluster, and print what their clients have seen. Run it once for each kind of node, and compare.
replication/differences_stay_cheap.py has the limits that Ringmain must keep."""

from __future__ import annotations

import argparse
import contextlib
import itertools
import os
import shutil
import socket
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[2]))

from tests.harness import frames, wire
from tests.harness.checks import must, require, wait_until
from tests.harness.counted_load import CountedLoad, install_clients
from tests.harness.drives import drives
from tests.harness.network import Network
from tests.harness.nodes import Cluster, Node, Plan, wait_for
from tests.harness.requirements import Need, missing
from tests.harness.topics import batches, wait_until_replicated
from tests.packaging.support import mount

Results = dict[str, Any]
Fault = Callable[[Cluster, Node, float], None]
SETTINGS = {"log.cleaner.backoff.ms": "500", "offsets.topic.replication.factor": "2", "log.cleaner.dedupe.buffer.size": "4000000"}
DRIVE_MEGABYTES = 2000
_topic_numbers, _turns = itertools.count(), itertools.count()


def new_topic(cluster: Cluster, leader: Node, *settings: str) -> str:
    name = f"topic{next(_topic_numbers)}"
    replicas = [leader.id, *(node.id for node in cluster.brokers if node is not leader)]
    cluster.assign(name, replicas, *(word for setting in settings for word in ("--config", setting)))
    require(cluster.wait_on_every_broker(lambda: cluster.leader(name) is not None), f"{name} has a leader")
    return name


def plain_broker(cluster: Cluster) -> Node:
    """The next one in turn that is not the active controller."""
    controller = cluster.active_controller()
    others = [node for node in cluster.brokers if node is not controller]
    return others[next(_turns) % len(others)]


def isolate(cluster: Cluster, node: Node, seconds: float) -> None:
    cluster.isolate(node)
    time.sleep(seconds)
    cluster.heal(node)


def unplug(cluster: Cluster, node: Node, seconds: float) -> None:
    cluster.unplug(node)
    time.sleep(seconds)
    cluster.heal(node)


def restart(cluster: Cluster, node: Node, seconds: float) -> None:
    node.kill()
    time.sleep(seconds)
    node.start()


@contextlib.contextmanager
def paused(*nodes: Node) -> Iterator[None]:
    for node in nodes:
        node.pause()
    yield
    for node in nodes:
        node.resume()


def pause(cluster: Cluster, node: Node, seconds: float) -> None:
    with paused(node):
        time.sleep(seconds)


def pause_others(cluster: Cluster, node: Node, seconds: float) -> None:
    with paused(*(other for other in cluster.nodes if other is not node)):
        time.sleep(seconds)


def pause_controllers(cluster: Cluster, node: Node, seconds: float) -> None:
    with paused(*(other for other in cluster.nodes if other.is_controller)):
        time.sleep(seconds)


@contextlib.contextmanager
def slow_link(node: Node, megabits: int) -> Iterator[None]:
    """For everything that the node receives."""
    where = ["dev", f"node{node.id}", "root"]
    subprocess.run(["tc", "qdisc", "add", *where, "tbf", "rate", f"{megabits}mbit", "burst", "64k", "latency", "20ms"], check=True)
    yield
    subprocess.run(["tc", "qdisc", "del", *where], check=True)


def outage(cluster: Cluster, fault: Fault, seconds: float, choose: Callable[[Cluster], Node | None] = plain_broker) -> Results:
    """Producers without idempotence send 1,000 records a second to the node that has the fault."""
    leader = choose(cluster)
    assert leader
    kinds = ("acks=1", "acks=0", "acks=all", "acks=all retries=0")
    loads = {kind: CountedLoad(cluster, new_topic(cluster, leader, "min.insync.replicas=2"), *kind.split()) for kind in kinds}
    time.sleep(2)
    require(all(cluster.leader(load.topic) is leader for load in loads.values()), "the leader stays until the fault")
    os.nice(-15)  # on busy cores, cutting and healing the links would take a second
    fault(cluster, leader, seconds)
    os.nice(15)
    time.sleep(3)
    wait_until_replicated(cluster)
    for load in loads.values():
        load.stop()
    return {"leader moved": cluster.leader(loads["acks=1"].topic) is not leader} | {kind: load.count() for kind, load in loads.items()}


def aiokafka_after_outage(cluster: Cluster, fault: Fault, seconds: float) -> Results:
    """One of two brokers has the fault. When it is back in sync, the other one is killed."""
    first, second = cluster.brokers
    load = CountedLoad(cluster, new_topic(cluster, first), library="aiokafka", per_second=20)
    fault(cluster, first, seconds)
    time.sleep(3)
    wait_until_replicated(cluster)
    second.kill()
    size = len(batches(first, load.topic))
    continues = wait_for(lambda: len(batches(first, load.topic)) > size + 500, 25, 0.2)
    second.start()
    load.stop()
    return {"the producer continues": continues}


def nearly_full_disk(cluster: Cluster) -> Results:
    """The leader's drive falls below Ringmain's reserve, while its follower is some seconds behind a burst with acks=1."""
    leader, follower = cluster.brokers
    topic, drive = new_topic(cluster, leader), leader.settings["log.dirs"]
    with slow_link(follower, 16):
        load = CountedLoad(cluster, topic, "acks=1", size=10000, per_second=4000, limit=2000)
        load.stop()
        mount("-o", f"remount,size={shutil.disk_usage(drive).used + 2_000_000}", drive)
        has_moved = wait_for(lambda: cluster.leader(topic) is follower, 20, 0.5)
    mount("-o", f"remount,size={DRIVE_MEGABYTES * 1_000_000}", drive)
    return {"leader moved": has_moved, "acks=1": load.count()}


def bulk_load_behind_slow_link(cluster: Cluster) -> Results:
    """librdkafka, which by default is not idempotent and has no limit on requests in flight, sends what takes the link 40 s."""
    leader, follower = cluster.brokers
    topic = new_topic(cluster, leader, "min.insync.replicas=2")
    with slow_link(follower, 8):
        load = CountedLoad(cluster, topic, size=10000, per_second=4000, limit=4000)
        time.sleep(3)
        began = time.monotonic()
        CountedLoad(cluster, topic, limit=1).stop()
        waited = time.monotonic() - began
        load.stop()
    return {"bulk load": load.count(), "seconds for another producer's record": round(waited, 1)}


def link_becomes_slow(cluster: Cluster) -> Results:
    """Replica fetches have grown on a fast link. A quiet topic shares them with a busy one when the link drops to 16 Mbit/s."""
    leader, follower = cluster.brokers
    busy, quiet = (new_topic(cluster, leader, "min.insync.replicas=2") for _ in range(2))
    CountedLoad(cluster, busy, size=100000, per_second=100000, limit=1000).stop()
    load = CountedLoad(cluster, quiet, per_second=1)
    with slow_link(follower, 16):
        CountedLoad(cluster, busy, "acks=1", size=100000, per_second=100000, limit=200).stop()
        time.sleep(12)
    return {"quiet topic": load.count()}


def call(node: Node, api: str, version: int, **fields: Any) -> wire.Fields:
    return wire.call((node.host, node.port), api, wire.one(**fields), version)


def coordinator(cluster: Cluster) -> Node:
    find = partial(call, cluster.brokers[0], "FindCoordinator", 2, Key="group")
    wait_until(lambda: find()["ErrorCode"] == 0, "the group has a coordinator")
    node = cluster.node(find()["NodeId"])
    wait_until(lambda: call(node, "OffsetFetch", 7, GroupId="group", Name="none")["ErrorCode"] == 0, "the coordinator has loaded")
    return node


def offset_fetch_beside_paused_follower(cluster: Cluster) -> Results:
    node = coordinator(cluster)
    with paused(*(other for other in cluster.brokers if other is not node)):
        began = time.monotonic()
        error = call(node, "OffsetFetch", 7, GroupId="group", Name="none", RequireStable=True)["ErrorCode"]
        return {"error": error, "seconds": round(time.monotonic() - began, 1)}


def client_exits_without_response(cluster: Cluster) -> Results:
    """Ten clients create a topic and ten commit an offset. Each closes its connection right after the request."""
    node, topic = coordinator(cluster), f"topic{next(_topic_numbers)}"
    cluster.create(topic, partitions=10, replicas=1)
    cluster.wait_on_every_broker(lambda: cluster.leader(topic) is not None)
    for i in range(10):
        create = wire.one(Name=f"{topic}-unawaited-{i}", NumPartitions=1, ReplicationFactor=1)
        commit = wire.one(GroupId="group", Name=topic, PartitionIndex=i, CommittedOffset=1)
        for api, body in (("CreateTopics", create), ("OffsetCommit", commit)):
            with socket.create_connection((node.host, node.port)) as connection:
                frames.send(connection, wire.pack(api, "Request", 5, 1, body))
    time.sleep(5)
    offsets = [call(node, "OffsetFetch", 7, GroupId="group", Name=topic, PartitionIndexes=[i])["CommittedOffset"] for i in range(10)]
    return {"topics": must(cluster, "topic", "list").count(f"{topic}-unawaited-"), "commits": offsets.count(1)}


def malformed_compressed_batch(cluster: Cluster) -> Results:
    """A faulty producer marks a batch as gzip without compressing it."""
    leader = cluster.brokers[0]
    topic = new_topic(cluster, leader)
    CountedLoad(cluster, topic, limit=1).stop()
    with socket.create_connection((leader.host, leader.port)) as connection:
        error = frames.produce(connection, topic, [0], frames.batch(attributes=1), acks=-1)[0]
    return {"error": error, "the topic can be read": cluster.run("consume", topic, "--exit", "--timeout", "5000").returncode == 0}


def tombstone_beside_stopped_broker(cluster: Cluster) -> Results:
    leader, follower = cluster.brokers
    topic = new_topic(cluster, leader, "cleanup.policy=compact", "delete.retention.ms=1000", "segment.ms=500", "min.cleanable.dirty.ratio=0.01")

    def write(key: str, value: str | None) -> None:
        code = "import confluent_kafka as k; p = k.Producer({'bootstrap.servers': %r, 'log_level': 0}); p.produce(%r, %r, %r); p.flush()"
        subprocess.run([install_clients(), "-c", code % (leader.address, topic, value, key)], check=True, timeout=60)

    def is_removed(node: Node, text: bytes) -> bool:
        write("other", "value")
        with contextlib.suppress(FileNotFoundError):  # the cleaner is replacing a segment
            return text not in batches(node, topic)
        return False

    write("deleted-key", "deleted-value")
    follower.stop()
    write("deleted-key", None)
    results = {"the leader removes the tombstone": wait_for(partial(is_removed, leader, b"deleted-key"), 20, 1)}
    follower.start()
    wait_until_replicated(cluster)
    return results | {"the follower removes the value": wait_for(partial(is_removed, follower, b"deleted-value"), 15, 1)}


# By the roles of the nodes.
SITUATIONS: dict[str, dict[str, Callable[[Cluster], Results]]] = {
    "bc,bc,bc": {
        "isolate-5s": partial(outage, fault=isolate, seconds=5),
        "isolate-3s": partial(outage, fault=isolate, seconds=3),
        "pause-3s": partial(outage, fault=pause, seconds=3),
        "unplug-3s": partial(outage, fault=unplug, seconds=3),
        "isolate-1s": partial(outage, fault=isolate, seconds=1),
        "isolate-controller-5s": partial(outage, fault=isolate, seconds=5, choose=Cluster.active_controller),
        "isolate-15s": partial(outage, fault=isolate, seconds=15),
        "pause-others-15s": partial(outage, fault=pause_others, seconds=15),
    },
    "c,b,b": {
        "malformed-batch": malformed_compressed_batch,
        "client-exits": client_exits_without_response,
        "aiokafka-3s": partial(aiokafka_after_outage, fault=isolate, seconds=3),
        "aiokafka-restart": partial(aiokafka_after_outage, fault=restart, seconds=12),
        "pause-controller-5s": partial(outage, fault=pause_controllers, seconds=5),
        "offset-fetch": offset_fetch_beside_paused_follower,
        "tombstone": tombstone_beside_stopped_broker,
        "bulk-load": bulk_load_behind_slow_link,
        "link-becomes-slow": link_becomes_slow,
        "nearly-full-disk": nearly_full_disk,
    },
}


@contextlib.contextmanager
def started_on_drives(cluster: Cluster) -> Iterator[None]:
    with drives(cluster, *[[DRIVE_MEGABYTES]] * len(cluster.nodes)):
        cluster.start()
        yield


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binary")
    parser.add_argument("kind", choices=("R", "A"), help="Ringmain or Apache Kafka")
    parser.add_argument("roles", choices=SITUATIONS, metavar="|".join(SITUATIONS))
    parser.add_argument("situations", nargs="*", help="; ".join(f"for {roles}: {', '.join(names)}" for roles, names in SITUATIONS.items()))
    parser.add_argument("--set", action="append", default=[], metavar="KEY=VALUE", help="a setting of all nodes")
    arguments = parser.parse_intermixed_args()
    situations = SITUATIONS[arguments.roles]
    if unknown := set(arguments.situations) - set(situations):
        parser.error(f"these roles have no situation {min(unknown)}")
    if reason := missing([Need.KAFKA, Need.NAMESPACES]):
        parser.error(reason)
    install_clients()
    plans = [Plan(arguments.kind, roles) for roles in arguments.roles.split(",")]
    settings = SETTINGS | dict(word.split("=", 1) for word in arguments.set)
    with Cluster(arguments.binary, plans, settings, Network.open()) as cluster, started_on_drives(cluster):
        for name in arguments.situations or situations:
            wait_until_replicated(cluster)
            for what, result in situations[name](cluster).items():
                print(f"{name}: {what}: {result}", flush=True)
        require(not cluster.crashes(), "no node crashes")
    return 0


if __name__ == "__main__":
    sys.exit(main())
