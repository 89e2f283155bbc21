"""The history of a run: one JSON object for each line, with its `type` and the `time` at which it was written.

  run        nodes                                                 the first line
  call       session, unit, command, words, start, outcome, text   a command of sessions.py has ended
  record     value, topic, partition, start, outcome, text         a record was acknowledged with the offset in `text`, or not
  stopped    session, unit, errors                                 a producer or consumer cannot go on, and is replaced
  replaced   session                                               a producer has a successor, and tries another transaction
  fault      name, targets, start                                  a fault has ended; the targets are its nodes or its topic
  request    the fields of traffic.Request                         the proxy has seen a request and its response, or the end of its connection
  refused    node                                                  an Apache Kafka node has refused a connection, as it does while it starts
  created    topic                                                 the creation of a topic was acknowledged
  ends       acknowledged, ends                                    the end of a record with acks=1, and the ends that were reported next
  response   rule, node, text                                      a response has broken a rule of docs/responses.md
  rules      applied                                               how often each of those rules has applied in the whole run
  recovery   start, missing                                        what did not work again after a round of faults
  exit       process, text                                         a node or client ended by itself, or a sanitizer reported an error

These describe the cluster at the end:

  log        topic, partition, records     what read_committed returns, as [offset, value, producer id, epoch, sequence]
             aborted                       the other records, in the same form
  commits    commits                       the same for __consumer_offsets, as [group, "TOPIC,PARTITION,OFFSET"]
  decisions  decisions                     the commits and aborts in __transaction_state, as facts.Decision
  offsets    group, offsets                what OffsetFetch returns, as "TOPIC,PARTITION,OFFSET"
  replicas   name, digests                 of a partition's bytes on each of its nodes
  topics     topics                        the last line of a complete history

A worker is named LIBRARY.ROLE, and each of its producers or consumers is a session, WORKER.NUMBER. A unit is one transaction, burst of
records or poll. A record's value is SESSION:UNIT:NUMBER, followed in a copy by the range :FIRST:NEXT of the offsets that it stands for."""

from __future__ import annotations

import json
import threading
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

Event = dict[str, Any]
PLAIN, TRANSACTED, COPIES = TOPICS = ("plain", "transacted", "copies")
COPIERS = "copiers"  # the group that copies PLAIN to COPIES
OFFSETS_TOPIC, TRANSACTIONS_TOPIC = "__consumer_offsets", "__transaction_state"
DEFAULT_CONSUMER = "platformatic.consumer"  # the worker that has its library's default settings
PARTITIONS = 3
# The client programs have the same time-outs, except for platformatic, which keeps its defaults.
REQUEST_SECONDS, TRANSACTION_SECONDS = 4, 20
HUNG_SECONDS = 120  # without faults. On an overloaded machine, the Java client can take 45 s to send its first request.
OFFSETS_HUNG_SECONDS = 40  # for librdkafka's send_offsets_to_transaction, which hangs in about every second outage
CLOCK_SECONDS = 0.25  # A broker reads its clock once in each iteration of its event loop, so its times can be this early.
MAX_FAILED_UNITS = 8  # in a row, after which a worker replaces its client


def now() -> float:
    """The wall clock, so that events can be found in the logs of nodes and clients."""
    return round(time.time(), 6)


def worker_of(session: str) -> str:
    return session.rpartition(".")[0]


class History:
    def __init__(self, path: Path) -> None:
        self.path = path
        self._file = path.open("w", buffering=1)
        self._lock = threading.Lock()

    def add(self, kind: str, **fields: Any) -> None:
        with self._lock:
            self._file.write(json.dumps({"type": kind, "time": now(), **fields}, separators=(",", ":")) + "\n")


def read(path: Path) -> Iterator[Event]:
    with path.open() as lines:
        yield from map(json.loads, lines)
