"""Follows the ends of replicated partitions with requests that the seven libraries do not send, so that the rules of fields.py see them:
every version, min_bytes=0, short waits, small limits, followers, and a Fetch right after a record was acknowledged with acks=1."""

from __future__ import annotations

import contextlib
import random
import threading
import time

from tests.harness import frames, wire
from tests.harness.nodes import Cluster
from tests.harness.wire import Fields, one
from tests.histories.checked import CheckedConnection, RuleCounts
from tests.histories.fields import EARLIEST, LATEST, entries
from tests.histories.history import PLAIN, TRANSACTED
from tests.histories.messages import batches

TOPIC = "replicated"
ROUNDS = 8  # on one connection


def short_wait() -> Fields:
    return {"MinBytes": random.choice((0, 0, 1, 1 << 20)), "MaxWaitMs": random.choice((0, 0, 1, 5))}


def _call(connection: CheckedConnection, api: str, oldest: int, body: Fields) -> Fields:
    return connection.call(api, random.randint(oldest, wire.newest(api)), body)


class TailReader(threading.Thread):
    def __init__(self, cluster: Cluster, counts: RuleCounts) -> None:
        super().__init__(name="the reader of tails", daemon=True)
        self.brokers, self.counts = cluster.brokers, counts
        self.count = 0  # of the batches that it has read
        self.is_stopping = False
        self._offsets: dict[tuple[str, int], int] = {}
        cluster.create(TOPIC, "--config", "min.insync.replicas=1", partitions=len(self.brokers))

    def _list_offsets(self, connection: CheckedConnection, topic: Fields, timestamp: int) -> None:
        queries = [entry | {"CurrentLeaderEpoch": entry["LeaderEpoch"], "Timestamp": timestamp} for entry in topic["Partitions"]]
        request = {"ReplicaId": -1, "IsolationLevel": random.randrange(2), "Topics": [topic | {"Partitions": queries}]}
        for (_, index), entry in entries(_call(connection, "ListOffsets", 1, request)):
            if entry["Offset"] >= 0 and timestamp != EARLIEST:
                self._offsets[topic["Name"], index] = entry["Offset"]

    def _fetch(self, connection: CheckedConnection, topic: Fields) -> None:
        name, indexes = topic["Name"], range(len(topic["Partitions"]))
        positions = [
            {"Partition": index, "FetchOffset": self._offsets.get((name, index), 0), "PartitionMaxBytes": random.choice((1, 200, 1 << 15))}
            for index in random.sample(indexes, random.randint(1, len(indexes)))
        ]
        request = {"IsolationLevel": random.randrange(2), "Topics": [topic | {"Topic": name, "Partitions": positions}], **short_wait()}
        for (_, index), entry in entries(_call(connection, "Fetch", 4, request)):
            for batch in batches(entry["Records"] or b""):
                self._offsets[name, index] = batch.offset + batch.last_delta + 1
                self.count += 1

    def _follow(self, connection: CheckedConnection, name: str) -> None:
        request = {"Topics": [{"Name": name}]}
        _call(connection, "Metadata", 0, request)
        topic = connection.call("Metadata", 12, request)["Topics"][0]
        if topic["ErrorCode"]:
            return
        for timestamp in (EARLIEST, LATEST, int(time.time() * 1000) - 500):
            self._list_offsets(connection, topic, timestamp)
        for _ in range(ROUNDS):
            time.sleep(random.uniform(0, 0.2))
            if name == TOPIC:
                index = random.randrange(len(topic["Partitions"]))
                _call(connection, "Produce", 3, one(Name=name, TopicId=topic["TopicId"], Index=index, Acks=1, TimeoutMs=5000, Records=frames.batch()))
            self._fetch(connection, topic)

    def run(self) -> None:
        while not self.is_stopping:
            with contextlib.suppress(OSError), contextlib.closing(CheckedConnection(random.choice(self.brokers), self.counts)) as connection:
                self._follow(connection, random.choice((TOPIC, TOPIC, PLAIN, TRANSACTED)))
            time.sleep(0.2)
