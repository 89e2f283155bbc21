"""The consumer of @platformatic/kafka with its default settings, in a rolling restart. With `--nodes Abc,Abc,Abc` it runs on Apache Kafka."""

from __future__ import annotations

import contextlib
import socket
import threading
import time

from tests.harness import frames
from tests.harness.nodes import Cluster, Node, wait_for
from tests.harness.scenario import Need, Tier, scenario
from tests.histories.history import History, now
from tests.histories.sessions import Ended, Program, Session, install_platformatic
from tests.histories.workers import poll

TOPIC, PARTITIONS = "orders", 12
RETRY_SECONDS = 5  # The client gives up after three retries, one each second.
PATIENCE_SECONDS = 60


def feed(cluster: Cluster, is_over: threading.Event) -> None:
    """Offers each broker a record for each partition, and only the leader takes it."""
    while not is_over.wait(0.3):
        for node in cluster.brokers:
            with contextlib.suppress(OSError), socket.create_connection((node.host, node.port), 1) as connection:
                frames.produce(connection, TOPIC, list(range(PARTITIONS)), frames.batch(b"x"), 1)


def has_leaders_on_every_broker(cluster: Cluster) -> bool:
    cluster.run("cluster", "elect")
    return len({cluster.wait_for_leader(TOPIC, number).id for number in range(PARTITIONS)}) == len(cluster.brokers)


def read_every_partition(session: Session) -> None:
    read: set[tuple[str, int]] = set()

    def has_read_all() -> bool:
        read.update(poll(session))
        return len(read) == PARTITIONS

    poll(session)  # These records are older.
    if not wait_for(has_read_all, PATIENCE_SECONDS, 0.1):
        raise RuntimeError(f"the consumer reads only {sorted(read)}")


def restart_under(session: Session, node: Node) -> list[str]:
    try:
        session.require("consumer", session.name, session.name, TOPIC)
        read_every_partition(session)
        has_stopped = node.stop()
        time.sleep(RETRY_SECONDS)
        read_every_partition(session)
    except Ended:
        return [f"the stream has ended at the stop of node {node.id}: {session.errors}"]
    finally:
        session.close("unknown")
    return [f"node {node.id} does not stop by itself"] * (not has_stopped)


@scenario(Tier.PRODUCT, needs=[Need.NPM], settings={"offsets.topic.num.partitions": "3"}, prepare=install_platformatic, timed=True)
def a_default_node_consumer_lives_through_a_rolling_restart(cluster: Cluster) -> list[str]:
    """A broker's partitions go to several others, so the client retries its Fetch at the broker that is stopping."""
    cluster.create(TOPIC, partitions=PARTITIONS)
    history, is_over = History(cluster.folder / "history.jsonl"), threading.Event()
    problems: list[str] = []
    program = Program("platformatic", install_platformatic(), cluster.bootstrap, cluster.folder)
    threading.Thread(target=feed, args=(cluster, is_over), daemon=True).start()

    def is_listening() -> bool:
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", program.port)) == 0

    try:
        if not wait_for(is_listening, PATIENCE_SECONDS):
            return [f"the client does not start: {program.log.read_text()}"]
        for node in cluster.brokers:
            if not wait_for(lambda: has_leaders_on_every_broker(cluster), PATIENCE_SECONDS, 0.5):
                return [*problems, "the preferred leaders are not elected"]
            session = Session(f"consumer.{node.id}", program, history, lambda start, seconds: now() > start + seconds)
            problems += restart_under(session, node)
            if not node.is_running():
                node.start()
            for number in range(PARTITIONS):
                cluster.wait_for_isr(TOPIC, 3, number)
        return problems
    finally:
        is_over.set()
        program.kill()
