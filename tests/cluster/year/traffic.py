"""A slow idempotent producer and a member of a group on one topic. Both keep running through the steps of the year."""

from __future__ import annotations

import signal
import subprocess

from tests.harness.checks import PATIENCE, must, require, require_equal, wait_until
from tests.harness.load import Load
from tests.harness.nodes import Cluster, end_with_parent
from tests.harness.programs import librdkafka_python

PARTITIONS = 3
FORMAT = "%p %k %o\\n"  # as in the file of acknowledged records


def recent_librdkafka() -> str:
    """Before 2.3, a lost connection can end an idempotent producer with "sequence desynchronization". Debian 12 has 2.0."""
    return str(next(librdkafka_python().parents[1].glob("lib/*/site-packages/confluent_kafka.libs/librdkafka-*")))


def complete_lines(text: str) -> str:
    return text[: text.rfind("\n") + 1]


def records_of(text: str, partition: int) -> list[tuple[int, int]]:
    return [(int(number), int(offset)) for index, number, offset in map(str.split, text.splitlines()) if int(index) == partition]


class Traffic:
    def __init__(self, cluster: Cluster, topic: str) -> None:
        self.cluster, self.topic = cluster, topic
        self.load = Load(cluster, topic, PARTITIONS, environment={"PRODUCER_PAUSE_MS": "100", "LD_PRELOAD": recent_librdkafka()})
        self.expected = cluster.folder / f"{topic}.expected"  # what had been acknowledged at the last call of `catch_up`
        self.consumed = cluster.folder / f"{topic}.consumed"
        self.given_up_below = [0] * PARTITIONS  # the offsets that may be lost with the bucket
        command = [cluster.binary, "consume", topic, "--group", f"{topic}-readers", "--format", FORMAT]
        command += ["--bootstrap", cluster.bootstrap, "--timeout", str(PATIENCE * 1000), *cluster.client_options[:2]]
        with self.consumed.open("a") as output, (cluster.folder / f"{topic}.errors").open("w") as errors:
            self.consumer = subprocess.Popen(command, stdout=output, stderr=errors, text=True, preexec_fn=end_with_parent)
        cluster.loads.append(self.consumer)

    def _acknowledged(self) -> str:
        require(self.load.process.poll() is None and self.consumer.poll() is None, f"the clients of {self.topic} are running")
        return complete_lines(self.load.acked.read_text())

    def catch_up(self) -> None:
        """Waits until every partition has taken another record, and the consumer has read all that were acknowledged."""
        size = len(self._acknowledged())
        wait_until(lambda: len(set(self._acknowledged()[size:].split()[::3])) == PARTITIONS, "every partition takes records")
        self._wait_for_consumer(self._acknowledged())

    def _wait_for_consumer(self, acknowledged: str) -> None:
        self.expected.write_text(acknowledged)
        # The acknowledgment of a retry may have no offset.
        expected = {line.rpartition(" ")[0] for line in acknowledged.splitlines()}
        wait_until(lambda: expected <= {line.rpartition(" ")[0] for line in self.consumed.read_text().splitlines()}, "the consumer has all")

    def check_stored(self) -> list[str]:
        stored = must(self.cluster, "consume", self.topic, "--exit", "--format", FORMAT)
        return self._check("stored", stored, self.given_up_below)

    def _check(self, what: str, text: str, latest_starts: list[int]) -> list[str]:
        """The topic has no other producer, so a record's number is its offset unless one was lost, duplicated or reordered."""
        problems = []
        for partition, latest_start in enumerate(latest_starts):
            name = f"{self.topic}-{partition}"
            found, acknowledged = records_of(text, partition), records_of(self.expected.read_text(), partition)
            start = min([latest_start, *(offset for _, offset in found)])
            problems += [f"{name}: {what} (number, offset) {pair} in place of {i}" for i, pair in enumerate(found, start) if pair != (i, i)]
            problems += [f"{name}: record {number} was not {what}" for number, _ in acknowledged if number >= start + len(found)]
            problems += [f"{name}: record {number} was acknowledged at {offset}" for number, offset in acknowledged if 0 <= offset != number]
        return problems[:20]

    def stop(self) -> None:
        require_equal("problems of the producer", self.load.stop_producer(), [])
        self._wait_for_consumer(self.load.acked.read_text())
        self.consumer.send_signal(signal.SIGINT)
        require_equal("the consumer's exit code", self.consumer.wait(PATIENCE), 0)
        require_equal("problems of the records", self.check_stored() + self._check("consumed", self.consumed.read_text(), [0] * PARTITIONS), [])
