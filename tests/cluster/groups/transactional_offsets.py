"""librdkafka commits offsets in transactions after it has lost their group's coordinator. On Apache Kafka it often hangs then."""

from __future__ import annotations

import subprocess
import time
from collections.abc import Callable

from tests.harness.nodes import Cluster, Node, end_with_parent, wait_for
from tests.harness.programs import latest_librdkafka_python
from tests.harness.scenario import Tier, scenario

# It prints a line for each committed transaction. Every setting has its default. Without flush(), AddOffsetsToTxn is sent before
# AddPartitionsToTxn.
PRODUCER = """
import itertools, sys, time
import confluent_kafka as kafka

bootstrap, number, pause, delay = sys.argv[1], int(sys.argv[2]), float(sys.argv[3]), float(sys.argv[4])
producer = kafka.Producer({"bootstrap.servers": bootstrap, "transactional.id": f"copier-{number}"})
group = kafka.Consumer({"group.id": "copiers", "log_level": 0}).consumer_group_metadata()
producer.init_transactions()
for offset in itertools.count():
    producer.begin_transaction()
    try:
        for partition in range(3):
            producer.produce("copied", b"x", partition=partition)
        if number % 2:
            producer.flush()
        producer.send_offsets_to_transaction([kafka.TopicPartition("copied", number % 3, offset)], group)
        time.sleep(delay)
        producer.commit_transaction()
        print("committed", flush=True)
    except kafka.KafkaException as error:
        if not error.args[0].txn_requires_abort():
            raise
        producer.abort_transaction()
    time.sleep(pause)
"""
PAUSES = (0.05, 0.2, 1, 1, 2, 3)  # in seconds, between the transactions of each producer


class Producer:
    def __init__(self, cluster: Cluster, number: int, commit_delay: float) -> None:
        self.output = cluster.folder / f"producer-{number}.out"
        command = [str(latest_librdkafka_python()), "-c", PRODUCER, cluster.bootstrap, *map(str, (number, PAUSES[number], commit_delay))]
        with self.output.open("w") as out:
            cluster.loads.append(subprocess.Popen(command, stdout=out, stderr=out, text=True, preexec_fn=end_with_parent))

    def commit_count(self) -> int:
        return self.output.read_text().splitlines().count("committed")


def start_producers(cluster: Cluster, commit_delay: float = 0) -> list[Producer]:
    cluster.create("copied", partitions=3, replicas=len(cluster.brokers))
    return [Producer(cluster, number, commit_delay) for number in range(len(PAUSES))]


def stuck(producers: list[Producer]) -> list[str]:
    """One transaction may have been about to end, so each has to commit two."""
    before = {producer: producer.commit_count() for producer in producers}

    def waiting() -> list[str]:
        return [f"{each.output.stem} commits no transaction" for each in producers if each.commit_count() < before[each] + 2]

    wait_for(lambda: not waiting(), 60, 0.2)
    return waiting()


def lose_coordinator(cluster: Cluster, fault: Callable[[Node], object]) -> list[str]:
    producers = start_producers(cluster)
    if problems := stuck(producers):
        return problems
    fault(cluster.node(cluster.query("group", "describe", "copiers")[0]["coordinator"]))
    return stuck(producers)


@scenario(Tier.CI, prepare=latest_librdkafka_python)
def librdkafka_commits_offsets_after_the_group_coordinator_has_stopped(cluster: Cluster) -> list[str]:
    return lose_coordinator(cluster, Node.stop)


@scenario(Tier.ALL, prepare=latest_librdkafka_python)
def librdkafka_commits_offsets_after_the_group_coordinator_is_killed(cluster: Cluster) -> list[str]:
    return lose_coordinator(cluster, Node.kill)


@scenario(Tier.ALL, nodes="Rbc", prepare=latest_librdkafka_python)
def librdkafka_commits_offsets_after_the_only_broker_has_restarted(cluster: Cluster) -> list[str]:
    def restart(node: Node) -> None:
        node.stop()
        time.sleep(4)  # until the clients have bootstrapped again
        node.start()

    return lose_coordinator(cluster, restart)


@scenario(Tier.ALL, prepare=latest_librdkafka_python, settings={"offsets.topic.replication.factor": "1"})
def librdkafka_commits_offsets_after_the_group_had_no_coordinator(cluster: Cluster) -> list[str]:
    def restart(node: Node) -> None:
        node.stop()
        time.sleep(10)  # longer than the client's retries of FindCoordinator
        node.start()

    return lose_coordinator(cluster, restart)


@scenario(Tier.ALL, prepare=latest_librdkafka_python, timed=True)
def librdkafka_commits_offsets_late_without_being_disconnected(cluster: Cluster) -> list[str]:
    producers = start_producers(cluster, commit_delay=3)

    def close_count() -> int:
        return sum(node.log().count("looks up its group coordinator again") for node in cluster.nodes)

    problems, before = stuck(producers), close_count()  # The first transactions wait for the creation of the offsets topic.
    return problems + stuck(producers) + ["a producer was disconnected"] * (close_count() > before)
