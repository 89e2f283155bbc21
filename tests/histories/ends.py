"""Asks for the end of an unreplicated partition in every way, right after a record was acknowledged with acks=1."""

from __future__ import annotations

import contextlib
import itertools
import random
import threading
import time

from tests.harness import frames
from tests.harness.nodes import Cluster
from tests.harness.wire import Fields, flat, one
from tests.histories.checked import CheckedConnection, RuleCounts
from tests.histories.history import History
from tests.histories.tails import short_wait

TOPIC = "unreplicated"
ROUNDS = 20  # on one connection


def _partition(response: Fields) -> Fields:
    fields = flat(response)
    if fields["ErrorCode"] or response.get("ErrorCode"):
        raise ConnectionError("the broker does not lead the partition now")
    return fields


class EndReader(threading.Thread):
    """All requests share a connection, so the broker has not restarted between an acknowledgement and the others."""

    def __init__(self, cluster: Cluster, history: History, counts: RuleCounts) -> None:
        super().__init__(name="the reader of ends", daemon=True)
        self.node, self.history, self.counts = cluster.brokers[0], history, counts
        self.count = 0
        self.is_stopping = False
        cluster.assign(TOPIC, [self.node.id], "--config", "min.insync.replicas=1")

    def _ask(self) -> None:
        with contextlib.closing(CheckedConnection(self.node, self.counts)) as connection:
            latest = one(Name=TOPIC, PartitionIndex=0, Timestamp=-1, ReplicaId=-1)
            produce = one(Name=TOPIC, Index=0, Acks=1, TimeoutMs=5000, Records=frames.batch())
            end, session, epochs = _partition(connection.call("ListOffsets", 5, latest))["Offset"], 0, itertools.count()
            reported: Fields = {}
            isolation, wants_session = random.randrange(2), random.random() < 0.7

            def fetch() -> None:
                """A response in a session leaves out a partition that has not changed."""
                nonlocal session, reported
                epoch = next(epochs) if session or (wants_session and not reported) else -1
                fields = {"SessionId": session, "SessionEpoch": epoch, "IsolationLevel": isolation, **short_wait()}
                response = connection.call("Fetch", 10, one(Topic=TOPIC, Partition=0, FetchOffset=end, PartitionMaxBytes=1, **fields))
                if response["ErrorCode"] or response["Responses"]:
                    session, reported = response["SessionId"], _partition(response)

            for _ in range(ROUNDS):
                time.sleep(random.uniform(0, 0.2))
                fetch()  # so that the broker could repeat this result
                acknowledged = _partition(connection.call("Produce", 7, produce))["BaseOffset"] + 1
                fetch()
                end = _partition(connection.call("ListOffsets", 5, latest))["Offset"]
                ends = {"high watermark": reported["HighWatermark"], "last stable offset": reported["LastStableOffset"], "ListOffsets": end}
                self.history.add("ends", acknowledged=acknowledged, ends=ends)
                self.count += 1

    def run(self) -> None:
        while not self.is_stopping:
            with contextlib.suppress(OSError):
                self._ask()
            time.sleep(1)
