"""Runs `ringmain sql`, and writes records with chosen timestamps and headers without a client library."""

from __future__ import annotations

import gzip
import json
import queue
import re
import signal
import socket
import sqlite3
import struct
import subprocess
import threading
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

from tests.harness import frames
from tests.harness.nodes import Cluster, end_with_parent, wait_for

PATIENCE_SECONDS = 120
Row = dict[str, Any]
SMALL_COORDINATORS = {"offsets.topic.num.partitions": "2", "transaction.state.log.num.partitions": "2", "group.initial.rebalance.delay.ms": "0"}
ONE_BROKER = SMALL_COORDINATORS | {
    "offsets.topic.replication.factor": "1",
    "transaction.state.log.replication.factor": "1",
    "transaction.state.log.min.isr": "1",
}


@dataclass(frozen=True)
class Record:
    value: bytes | None
    key: bytes | None = None
    timestamp: int = 1000
    headers: Sequence[tuple[bytes, bytes | None]] = ()


def _signed(number: int) -> bytes:
    return frames.varint(2 * number if number >= 0 else -2 * number - 1)


def _bytes(data: bytes | None) -> bytes:
    return _signed(-1) if data is None else _signed(len(data)) + data


def batch(records: Sequence[Record], *, is_gzip: bool = False) -> bytes:
    first, parts = records[0].timestamp, []
    for delta, record in enumerate(records):
        body = b"\0" + _signed(record.timestamp - first) + _signed(delta) + _bytes(record.key) + _bytes(record.value)
        body += _signed(len(record.headers)) + b"".join(_bytes(name) + _bytes(value) for name, value in record.headers)
        parts.append(_signed(len(body)) + body)
    newest = max(record.timestamp for record in records)
    rest = struct.pack(">hiqqqhii", is_gzip, len(records) - 1, first, newest, -1, -1, -1, len(records))
    rest += gzip.compress(b"".join(parts)) if is_gzip else b"".join(parts)
    return struct.pack(">qiibI", 0, len(rest) + 9, -1, 2, frames.crc32c(rest)) + rest


def create(cluster: Cluster, topic: str, partitions: int = 1, *settings: str) -> None:
    """Old timestamps do not expire in it."""
    options = [word for setting in ("retention.ms=-1", *settings) for word in ("--config", setting)]
    cluster.create(topic, *options, partitions=partitions, replicas=len(cluster.brokers))


def write_batches(cluster: Cluster, topic: str, partition: int, batches: Sequence[bytes]) -> None:
    """A batch that is refused, because the partition is not open yet or is led elsewhere, is offered to the next broker."""
    left = list(batches)

    def try_brokers() -> bool:
        for node in cluster.brokers:
            host, port = node.address.rsplit(":", 1)
            with socket.create_connection((host, int(port)), PATIENCE_SECONDS) as connection:
                while left and frames.produce(connection, topic, [partition], left[0], acks=-1) == [0]:
                    left.pop(0)
        return not left

    if not wait_for(try_brokers, PATIENCE_SECONDS):
        raise RuntimeError(f"{topic}-{partition} does not accept records")


def write(cluster: Cluster, topic: str, partition: int, records: Sequence[Record], per_batch: int = 50) -> None:
    write_batches(cluster, topic, partition, [batch(records[at : at + per_batch]) for at in range(0, len(records), per_batch)])


def command(cluster: Cluster, *words: str) -> list[str]:
    return [cluster.binary, "sql", *words, "--bootstrap", cluster.bootstrap, *cluster.client_options]


@dataclass(frozen=True)
class Result:
    code: int
    output: bytes
    errors: str

    @property
    def rows(self) -> list[Row]:
        return [json.loads(line) for line in self.output.splitlines()]

    @property
    def values(self) -> list[tuple[Any, ...]]:
        return [tuple(row.values()) for row in self.rows]

    def total(self, name: str) -> int:
        """A figure of --stats: "records read", "bytes fetched" or "fetches"."""
        found = re.search(rf"{name}: (\d+)", self.errors)
        if found is None:
            raise RuntimeError(f"the statement failed: {self.errors}")
        return int(found[1])


def run(cluster: Cluster, *words: str, script: str = "") -> Result:
    done = subprocess.run(command(cluster, *words, "--stats"), input=script.encode(), capture_output=True, timeout=5 * PATIENCE_SECONDS)
    return Result(done.returncode, done.stdout, done.stderr.decode(errors="replace"))


class Checks:
    """Collects the problems of a scenario."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self.problems: list[str] = []

    def equal(self, what: str, got: object, expected: object) -> None:
        if got != expected:
            self.problems.append(f"{what}: {str(got)[:600]} instead of {str(expected)[:600]}")

    def true(self, what: str, is_true: bool, detail: object = "") -> None:
        if not is_true:
            self.problems.append(f"not true: {what} {str(detail)[:600]}")

    def rows(self, statement: str, expected: Sequence[tuple[Any, ...]], *options: str) -> Result:
        result = run(self.cluster, statement, *options)
        self.equal(statement, result.values if result.code == 0 else result.errors, list(expected))
        return result

    def refused(self, statement: str, words: str, *options: str) -> None:
        result = run(self.cluster, statement, *options)
        self.true(f"{statement} fails with '{words}'", result.code == 1 and words in result.errors, result)


class Running:
    """A statement that runs in the background."""

    def __init__(self, cluster: Cluster, *words: str) -> None:
        self.process = subprocess.Popen(
            command(cluster, *words), stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE, preexec_fn=end_with_parent
        )
        self.errors: list[str] = []
        self._lines: queue.Queue[bytes] = queue.Queue()
        self._readers = [threading.Thread(target=read, daemon=True) for read in (self._read_output, self._read_errors)]
        for reader in self._readers:
            reader.start()

    def _read_output(self) -> None:
        for line in self.process.stdout or ():
            self._lines.put(line)
        self._lines.put(b"")

    def _read_errors(self) -> None:
        for line in self.process.stderr or ():
            self.errors.append(line.decode(errors="replace"))

    def next_values(self, seconds: float = PATIENCE_SECONDS) -> tuple[Any, ...] | None:
        """None: no row came in that time, or the statement has ended."""
        try:
            line = self._lines.get(timeout=seconds)
        except queue.Empty:
            return None
        return tuple(json.loads(line).values()) if line else None

    def says(self, words: str) -> bool:
        def has_said() -> bool:
            return words in "".join(self.errors)

        return wait_for(lambda: has_said() or not self._readers[1].is_alive(), PATIENCE_SECONDS, 0.01) and has_said()

    def end(self, number: signal.Signals | None = None) -> int:
        if number is not None:
            self.process.send_signal(number)
        code = self.process.wait(PATIENCE_SECONDS)
        for reader in self._readers:
            reader.join()
        return code


def plain_table(db: sqlite3.Connection, name: str, partitions: Sequence[Sequence[Record]]) -> None:
    """The oracle: an ordinary table with the records that were written to the empty partitions."""
    db.execute(f"CREATE TABLE {name} (partition INTEGER, offset INTEGER, timestamp INTEGER, key TEXT, value TEXT)")
    for partition, records in enumerate(partitions):
        for offset, record in enumerate(records):
            key, value = (None if part is None else part.decode() for part in (record.key, record.value))
            db.execute(f"INSERT INTO {name} VALUES (?, ?, ?, ?, ?)", (partition, offset, record.timestamp, key, value))
