"""Generates the log directories of a broker that has run for a long time and has crashed, and opens them: with this process's
limit of open files, and after another crash with 1,024. Prints the time, memory and descriptors that this takes.

A sealed segment has one record. An active segment is nearly 1 GiB long and sparse: it has records at its start and at its end, and
its indexes have entries for the hole too. Most have an entry for each MiB, since an entry for each 4 KiB takes 5 MiB of disk.

The files of sealed segments are hard links to one set of originals, because allocating, flushing and freeing a block for each of them
would take most of the time. The broker only reads them, which is checked. TMPDIR chooses the file system."""

from __future__ import annotations

import argparse
import contextlib
import functools
import operator
import os
import re
import shutil
import socket
import struct
import sys
import tempfile
import time
import urllib.request
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2]))
from tests.harness import frames
from tests.harness.broker import Broker
from tests.harness.nodes import wait_for
from tests.harness.results import Results

TOPIC = "aged"
TAIL_POSITION = (1 << 30) - (1 << 20)
HOLE_RECORDS = TAIL_POSITION // 4096
TAIL_RECORDS = 4  # the last two are above the recovery point, and half a batch follows them
OUT_OF_ORDER_SEQUENCE_NUMBER = 45
NO_RECORDS, WRONG_RECORDS = -100, -101
RETRIABLE = {6, 56, NO_RECORDS}  # NOT_LEADER_OR_FOLLOWER and KAFKA_STORAGE_ERROR, while descriptors are short
PATIENCE_SECONDS = 600
FILE_THREADS = 32  # they mostly wait for the drive, above all on a file system that discards freed blocks


def producer_id(partition: int, number: int) -> int:
    return 1 << 60 | partition << 32 | number


class History:
    """The files of a partition. Only the producer ids differ between partitions."""

    def __init__(self, segments: int, producers: int) -> None:
        self.producers = producers
        self.active = segments - 1
        self.tail = self.active + HOLE_RECORDS
        self.recovery_point, self.end = self.tail + 2, self.tail + TAIL_RECORDS
        self.batches = {offset: self.stored_batch(offset) for offset in (*range(segments), *range(self.tail, self.end))}
        # The search for a batch with an index entry can begin at the previous entry. For the first one of the tail, that is in the hole.
        self.readable = {offset: batch for offset, batch in self.batches.items() if offset != self.tail}
        self.indexes = {is_full: self.active_indexes(1 if is_full else 256) for is_full in (False, True)}
        self.sealed_files: dict[str, bytes] = {}
        for offset in range(self.active):
            contents = {"log": self.batches[offset], "index": b"", "timeindex": struct.pack(">qi", self.timestamp(offset), 0)}
            self.sealed_files |= {f"{offset:020}.{suffix}": content for suffix, content in contents.items()}

    def stored_batch(self, offset: int) -> bytes:
        batch = bytearray(frames.batch(b"record %d" % offset))
        struct.pack_into(">q4si", batch, 0, offset, bytes(batch[8:12]), 0)
        struct.pack_into(">qq", batch, 27, self.timestamp(offset), self.timestamp(offset))
        struct.pack_into(">I", batch, 17, frames.crc32c(bytes(batch[21:])))
        return bytes(batch)

    @functools.cached_property
    def first_timestamp(self) -> int:
        return int(time.time() * 1000) - 3600_000

    def timestamp(self, offset: int) -> int:
        return self.first_timestamp + offset

    def active_indexes(self, step: int) -> tuple[bytes, bytes]:
        entries = [*range(step, HOLE_RECORDS, step), HOLE_RECORDS]
        return (
            b"".join(struct.pack(">ii", entry, entry * 4096) for entry in entries),
            b"".join(struct.pack(">qi", self.timestamp(self.active + entry), entry) for entry in entries),
        )

    @functools.cached_property
    def producer_tails(self) -> list[bytes]:
        """What follows the upper half of each producer id in a snapshot."""
        state = struct.pack(">hiqiqiq", 0, 0, self.tail, 0, self.timestamp(self.tail), -1, -1)
        return [number.to_bytes(4, "big") + state for number in range(self.producers)]

    def snapshot_body(self, partition: int) -> bytes:
        upper_half = producer_id(partition, 0).to_bytes(8, "big")[:4]
        return upper_half.join([struct.pack(">i", self.producers), *self.producer_tails])

    @functools.cached_property
    def snapshot_crcs(self) -> list[int]:
        return [frames.crc32c(self.snapshot_body(partition)) for partition in (0, *(1 << bit for bit in range(16)))]

    def snapshot(self, partition: int) -> bytes:
        """A CRC is linear, so it is combined from those of the partition number's bits. Python would need minutes for all."""
        zero, *of_bit = self.snapshot_crcs
        crc = functools.reduce(operator.xor, (crc ^ zero for bit, crc in enumerate(of_bit) if partition >> bit & 1), zero)
        return struct.pack(">hI", 1, crc) + self.snapshot_body(partition)

    def write(self, folder: Path, originals: Path, partition: int, has_full_indexes: bool) -> None:
        def put(offset: int, suffix: str, content: bytes) -> None:
            with open(f"{folder}/{offset:020}.{suffix}", "wb", buffering=0) as file:
                file.write(content)

        for created in folder.glob("0*"):
            created.unlink()
        for name in self.sealed_files:
            os.link(f"{originals}/{name}", f"{folder}/{name}")
        with open(f"{folder}/{self.active:020}.log", "wb") as file:
            file.write(self.batches[self.active])
            file.seek(TAIL_POSITION)
            file.write(b"".join(self.batches[offset] for offset in range(self.tail, self.end)) + self.stored_batch(self.end)[:40])
        for suffix, content in zip(("index", "timeindex"), self.indexes[has_full_indexes], strict=True):
            put(self.active, suffix, content)
        put(self.recovery_point, "snapshot", self.snapshot(partition))
        (folder / "leader-epoch-checkpoint").write_text("0\n1\n0 0\n")


def fetch(connection: socket.socket, partitions: list[int], offset: int, size: int) -> Iterator[tuple[int, bytes]]:
    """The error code and at most `size` bytes of each partition."""
    body = struct.pack(">iiiibi", -1, 0, 0, 1 << 26, 0, 1) + frames.string(TOPIC) + struct.pack(">i", len(partitions))
    body += b"".join(struct.pack(">iqi", partition, offset, size) for partition in partitions)
    response, at = frames.call(connection, frames.FETCH, 4, body), 16 + len(frames.string(TOPIC))
    for _ in partitions:
        code, length = struct.unpack_from(">4xh20xi", response, at)
        at += 30 + max(length, 0)
        yield code, response[at - max(length, 0) : at]


def with_retries(partitions: int, attempt: Callable[[list[int]], list[int]]) -> set[int]:
    """The final codes of all partitions. As a client does, it repeats an attempt that had a retriable error, here for 30 s."""
    codes: set[int] = set()
    for first in range(0, partitions, 200):
        pending, deadline = list(range(first, min(first + 200, partitions))), time.monotonic() + 30
        while pending:
            outcomes = dict(zip(pending, attempt(pending), strict=True))
            codes |= set(outcomes.values()) - RETRIABLE
            pending = [partition for partition, code in outcomes.items() if code in RETRIABLE]
            if pending and time.monotonic() > deadline:
                return set(outcomes.values())
            time.sleep(0.02 if pending else 0)
    return codes


def read_back(connection: socket.socket, offset: int, batch: bytes, partitions: list[int]) -> list[int]:
    def verdict(records: bytes) -> int:
        is_same = records[:8] == offset.to_bytes(8, "big") and records[16:] == batch[16:]
        return 0 if is_same else WRONG_RECORDS if records else NO_RECORDS

    return [code or verdict(records) for code, records in fetch(connection, partitions, offset, len(batch))]


def wait_for_end(broker: Broker, partitions: int, end: int) -> bool:
    def has_end() -> bool:
        with broker.connect(PATIENCE_SECONDS) as connection:
            return set(frames.latest(connection, TOPIC, range(partitions)).values()) == {(0, end)}

    return wait_for(has_end, 120, 0.2)


def report(broker: Broker, when: str, began: float) -> None:
    process = Path(f"/proc/{broker.process.pid}")
    with urllib.request.urlopen(broker.metrics_url(), timeout=60) as response:
        used = sum(map(float, re.findall(r"^ringmain_memory_used_bytes\S* (\S+)", response.read().decode(), re.MULTILINE)))
    peak = int(re.findall(r"VmHWM:\s*(\d+)", (process / "status").read_text())[0]) * 1024
    ticks = sum(map(int, (process / "stat").read_text().rsplit(")", 1)[1].split()[11:13]))
    print(
        f"  {when}: {time.monotonic() - began:.1f} s, {ticks / 100:.1f} CPU-s, {used / 1e6:.1f} MB allocated, "
        f"{broker.resident_bytes() / 1e6:.0f} MB resident (peak {peak / 1e6:.0f}), {len(list((process / 'fd').iterdir()))} descriptors",
        flush=True,
    )


def generate(broker: Broker, history: History, options: argparse.Namespace) -> None:
    with broker:
        command = ("topic", "create", TOPIC, "--partitions", str(options.partitions), "--timeout", "300000")
        broker.run(*command, seconds=PATIENCE_SECONDS).check_returncode()
        if not wait_for_end(broker, options.partitions, 0):
            raise RuntimeError("the partitions were not created" + broker.log_tail())
    originals = broker.folder / "originals"
    originals.mkdir()
    for name, content in history.sealed_files.items():
        (originals / name).write_bytes(content)
    for directory in broker.folder.glob("data-*"):
        folders = {int(folder.name.rsplit("-", 1)[1]): folder for folder in directory.glob(f"{TOPIC}-*")}
        for partition, folder in folders.items():
            history.write(folder, originals, partition, partition < options.full_indexes)
        lines = "".join(f"{TOPIC} {partition} {history.recovery_point}\n" for partition in folders)
        for name in ("recovery-point-offset-checkpoint", "replication-offset-checkpoint"):
            (directory / name).write_text(f"0\n{len(folders)}\n{lines}")


def evict_first_partition(broker: Broker) -> None:
    """A read that misses the page cache searches differently. The kernel can evict any partition, so one is always read like that."""
    for path in broker.folder.glob(f"data-*/{TOPIC}-0/*.log"):
        with path.open("rb") as file:
            os.fsync(file.fileno())
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def open_and_use(broker: Broker, history: History, partitions: int, results: Results, written: list[bytes]) -> None:
    """`written` has the batches that earlier runs have appended to every partition, and gets one more."""
    began, end, sequence = time.monotonic(), history.end + 2 * len(written), len(written) + 1
    broker.launch()
    wait_for(lambda: broker.logged('msg="ready"') or not broker.is_running(), PATIENCE_SECONDS, 0.1)
    is_open = broker.logged('msg="ready"') and wait_for_end(broker, partitions, end)
    if not results.check("every partition ends after its last whole batch", is_open, broker.log_tail()):
        return
    report(broker, "open", began)
    with broker.connect(PATIENCE_SECONDS) as connection:

        def produce(number: int, pending: list[int]) -> list[int]:
            batches = {p: frames.batch(producer=(producer_id(p, history.producers - 1), 0, number)) for p in pending}
            return [frames.produce(connection, TOPIC, [p], batch)[0] for p, batch in batches.items()]

        codes = with_retries(partitions, functools.partial(produce, sequence + 5))
        results.check("the producers' sequence numbers are known", codes == {OUT_OF_ORDER_SEQUENCE_NUMBER}, codes)
        codes = with_retries(partitions, functools.partial(produce, sequence))
        results.check("the producers can continue", codes == {0}, codes)
        written.append(frames.batch(b"run %d" % sequence))
        codes = with_retries(partitions, lambda pending: frames.produce(connection, TOPIC, pending, written[-1], acks=-1))
        results.check("every partition accepts a record with acks=all", codes == {0}, codes)
        report(broker, "written to", began)
        evict_first_partition(broker)
        appended = {history.end + 2 * run + 1: batch for run, batch in enumerate(written)}
        for offset, batch in (history.readable | appended).items():
            codes = with_retries(partitions, functools.partial(read_back, connection, offset, batch))
            if codes != {0}:
                break
        results.check("every record is read back", codes == {0}, f"offset {offset}: {codes}")
    report(broker, "every segment read", began)
    errors = [line for line in broker.log().splitlines() if "level=error" in line]
    results.check("no error is logged", not errors, errors[:3])


@contextlib.contextmanager
def timed(what: str) -> Iterator[None]:
    began = time.monotonic()
    yield
    print(f"{what}: {time.monotonic() - began:.1f} s", flush=True)


def remove(path: Path) -> None:
    if path.is_dir():
        shutil.rmtree(path)
    else:
        path.unlink()


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binary")
    parser.add_argument("--partitions", type=int, default=4000)
    parser.add_argument("--segments", type=int, default=25, help="of each partition")
    parser.add_argument("--producers", type=int, default=500, help="producer ids of each partition")
    parser.add_argument("--full-indexes", type=int, default=200, help="partitions with an index entry for each 4 KiB")
    parser.add_argument("--shards", type=int, default=52)
    parser.add_argument("--directories", type=int, default=12)
    options, results = parser.parse_args(), Results("aged")
    history = History(options.segments, options.producers)
    with tempfile.TemporaryDirectory(prefix="ringmain-aged-") as folder:
        directories = ",".join(f"{folder}/data-{number}" for number in range(options.directories))
        settings = [f"log.dirs={directories}", f"ringmain.shards={options.shards}", f"ringmain.memory.bytes={1 << 30}"]
        settings.append(f"ringmain.producer.ids.max={2 * options.partitions * options.producers}")
        broker = Broker(options.binary, folder, *settings, "ringmain.metrics.partitions=false")
        with timed("generated"):
            generate(broker, history, options)
        written: list[bytes] = []
        for broker.descriptors in (0, 1024):
            print(f"after a crash, with {broker.descriptors or 'the inherited limit of'} open files:", flush=True)
            try:
                open_and_use(broker, history, options.partitions, results, written)
            finally:
                broker.kill()
        changed = [name for name, content in history.sealed_files.items() if Path(folder, "originals", name).read_bytes() != content]
        results.check("no file of a sealed segment was written to", not changed, changed)
        with timed("removed"), ThreadPoolExecutor(FILE_THREADS) as pool:
            list(pool.map(remove, list(Path(folder).glob("data-*/*"))))
    return results.finish()


if __name__ == "__main__":
    sys.exit(main())
