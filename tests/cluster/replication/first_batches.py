"""A producer's first batch for a partition is lost with the old leader, and its second batch reaches the new leader before the retry."""

from __future__ import annotations

import socket

from tests.harness import frames
from tests.harness.checks import PATIENCE, difference, wait_until
from tests.harness.load import Load
from tests.harness.nodes import SHORT_TIMERS, STABLE_LEADERS, Cluster, Node
from tests.harness.scenario import Need, Tier, scenario

API_VERSIONS = 18
NOT_LEADER_OR_FOLLOWER, NOT_ENOUGH_REPLICAS = 6, 19


@scenario(Tier.PRODUCT, needs=[Need.LIBRDKAFKA], nodes="Rb,Rbc,Rb", settings=SHORT_TIMERS, timed=True)
def librdkafka_loses_no_first_batch_that_its_second_has_overtaken(cluster: Cluster) -> list[str]:
    old, new, absent = cluster.brokers
    leaders = cluster.folder / "leaders"
    cluster.assign("t", [1, 2, 3], "--config", "min.insync.replicas=3")
    absent.stop()
    cluster.wait_for_isr("t", 2)
    load = Load(cluster, "t", default_timeouts=True, environment={"PRODUCER_PREEMPTED": str(leaders), "PRODUCER_PAUSE_MS": "1"})
    wait_until(lambda: "NOT_ENOUGH_REPLICAS" in old.log(), "the first batch is refused")
    old.pause()  # the batch's next retry stays in flight
    cluster.excluded = [old]
    cluster.wait_for_leader("t", other_than=old)
    cluster.query("config", "alter", "topic", "t", "--set", "min.insync.replicas=1")
    wait_until(lambda: f"{new.address}/{new.id}" in leaders.read_text(), "the producer knows the new leader")
    old.kill()
    load.wait_for_records(100)
    return load.stop()


def connect(node: Node) -> socket.socket:
    """As librdkafka, which names its software."""
    connection = socket.create_connection((node.host, node.port), PATIENCE)
    frames.call(connection, API_VERSIONS, 3, b"\0" + b"\x0blibrdkafka" + b"\x041.0" + b"\0")
    return connection


def write(connection: socket.socket, producer: int, *sequences: int) -> list[int]:
    return [frames.produce(connection, "t", [0], frames.batch(producer=(producer, 0, sequence)), acks=-1)[0] for sequence in sequences]


@scenario(Tier.CI, nodes="Rb,Rbc", settings=STABLE_LEADERS)
def a_new_leader_asks_an_unknown_producer_for_one_retry(cluster: Cluster) -> list[str]:
    old, new = cluster.brokers
    cluster.assign("t", [old.id, new.id])
    cluster.wait_for_isr("t", 2)
    with connect(old) as first, connect(new) as second:
        wait_until(lambda: write(first, 1, 0) == [0], "the first leader accepts a batch")
        problems = difference("an expired producer at the first leader", write(first, 2, 41), [0])
        problems += difference("a batch at the follower", write(second, 3, 1), [NOT_LEADER_OR_FOLLOWER])
        old.stop()
        wait_until(lambda: write(second, 1, 1) == [0], "the new leader accepts a batch")
        problems += difference("that batch at the new leader, and both retries", write(second, 3, 1, 0, 1), [NOT_ENOUGH_REPLICAS, 0, 0])
        problems += difference("a new producer", write(second, 4, 0, 1), [0, 0])
        problems += difference("an expired producer", write(second, 5, 41, 41), [NOT_ENOUGH_REPLICAS, 0])
    with socket.create_connection((new.host, new.port), PATIENCE) as unnamed:
        problems += difference("an expired producer of KafkaJS, which names no software", write(unnamed, 6, 41), [0])
        return problems + difference("the log end offset", frames.latest(unnamed, "t", [0]), {0: (0, 9)})
