"""librdkafka commits offsets in transactions while their group's coordinator is gone. On Apache Kafka it often hangs then."""

from __future__ import annotations

import subprocess
from collections.abc import Callable

from tests.harness.nodes import Cluster, Node, end_with_parent, wait_for
from tests.harness.programs import latest_librdkafka_python
from tests.harness.scenario import Tier, scenario

# It prints a line for each committed transaction. Every setting has its default.
PRODUCER = """
import itertools, sys, time
import confluent_kafka as kafka

bootstrap, transactional_id, pause = sys.argv[1], sys.argv[2], float(sys.argv[3])
producer = kafka.Producer({"bootstrap.servers": bootstrap, "transactional.id": transactional_id})
group = kafka.Consumer({"group.id": "copiers", "log_level": 0}).consumer_group_metadata()
producer.init_transactions()
for offset in itertools.count():
    producer.begin_transaction()
    try:
        for partition in range(3):
            producer.produce("copied", b"x", partition=partition)
        producer.flush()
        producer.send_offsets_to_transaction([kafka.TopicPartition("copied", int(transactional_id[-1]) % 3, offset)], group)
        producer.commit_transaction()
        print("committed", flush=True)
    except kafka.KafkaException as error:
        if not error.args[0].txn_requires_abort():
            raise
        producer.abort_transaction()
    time.sleep(pause)
"""
PAUSES = (0.05, 0.2, 0.5, 1, 2, 3)  # in seconds, between the transactions of each producer


class Producer:
    def __init__(self, cluster: Cluster, number: int) -> None:
        self.output = cluster.folder / f"producer-{number}.out"
        command = [str(latest_librdkafka_python()), "-c", PRODUCER, cluster.bootstrap, f"copier-{number}", str(PAUSES[number])]
        with self.output.open("w") as out:
            cluster.loads.append(subprocess.Popen(command, stdout=out, stderr=out, text=True, preexec_fn=end_with_parent))

    def commit_count(self) -> int:
        return self.output.read_text().splitlines().count("committed")


def stuck(producers: list[Producer]) -> list[str]:
    """One transaction may have been about to end, so each has to commit two."""
    before = {producer: producer.commit_count() for producer in producers}

    def waiting() -> list[str]:
        return [f"{each.output.stem} commits no transaction" for each in producers if each.commit_count() < before[each] + 2]

    wait_for(lambda: not waiting(), 45, 0.2)
    return waiting()


def lose_coordinator(cluster: Cluster, fault: Callable[[Node], object]) -> list[str]:
    cluster.create("copied", partitions=3)
    producers = [Producer(cluster, number) for number in range(len(PAUSES))]
    if problems := stuck(producers):
        return problems
    fault(cluster.node(cluster.query("group", "describe", "copiers")[0]["coordinator"]))
    return stuck(producers)


@scenario(Tier.CI, prepare=latest_librdkafka_python)
def librdkafka_commits_offsets_after_the_group_coordinator_is_killed(cluster: Cluster) -> list[str]:
    return lose_coordinator(cluster, Node.kill)


@scenario(Tier.ALL, prepare=latest_librdkafka_python)
def librdkafka_commits_offsets_after_the_group_coordinator_has_stopped(cluster: Cluster) -> list[str]:
    return lose_coordinator(cluster, Node.stop)
