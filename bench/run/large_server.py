"""A broker with the 52 shards and 12 log directories of a large server, against one with 2 shards and one directory.

Both share all cores with the load generator and use one drive, so the figures are counts and CPU time."""

from __future__ import annotations

import contextlib
import itertools
import os
import re
import signal
import socket
import struct
import subprocess
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

from servers import RINGMAIN, Cores, Ringmain, cpu_seconds, give_back_space, load, rss_bytes, written_bytes

from tests.harness import frames
from tests.harness.nodes import wait_for

Shape = tuple[int, int]  # shards, log directories
SHAPES = {"small": (2, 1), "large": (52, 12)}
SMOKE_SHAPES = {"small": (2, 1), "large": (4, 2)}
CORES = Cores()
CORES.broker = CORES.load = sorted({*CORES.broker, *CORES.load})
MEMORY_LIMIT = 256 << 20
KEYS = 2_000_000
FULL_INDEX_ENTRIES = 250_000
OFFSET_COMMIT, FIND_COORDINATOR, INIT_PRODUCER_ID = 8, 10, 22
# The journal writes with RWF_DSYNC, which is 2. IORING_OP_FSYNC is 3.
FSYNC_EVENTS = ["-e", "syscalls:sys_enter_fsync,syscalls:sys_enter_fdatasync"]
FSYNC_EVENTS += ["-e", "syscalls:sys_enter_pwritev2", "--filter", "flags & 2"]
FSYNC_EVENTS += ["-e", "io_uring:io_uring_submit_req", "--filter", "opcode == 3"]


@contextlib.contextmanager
def started(bench: Any, shape: Shape, *settings: str) -> Iterator[Any]:
    folder = f"{bench.directory}/{bench.topic('server')}"
    directories = ",".join(f"{folder}/data-{number}" for number in range(shape[1]))
    common = [f"ringmain.shards={shape[0]}", f"log.dirs={directories}", "ringmain.pin.threads=false", "ringmain.metrics.port=0"]
    broker = Ringmain(CORES, folder, [*common, *settings])
    try:
        broker.start()
        yield broker
    finally:
        broker.stop(signal.SIGKILL)
        give_back_space(folder)


def connect(broker: Any) -> socket.socket:
    host, port = broker.address.split(":")
    return socket.create_connection((host, int(port)), 60)


def command(broker: Any, *words: str, text: str = "") -> str:
    return subprocess.run([RINGMAIN, *words, "--bootstrap", broker.address], input=text, stdout=subprocess.PIPE, text=True, check=True).stdout


def settle(bench: Any, broker: Any) -> None:
    """Waits until the broker has created its journals and has nothing left to write."""
    for _ in range(0 if bench.options.smoke else 120):
        before = written_bytes(broker.pid)
        time.sleep(1.5)
        if written_bytes(broker.pid) - before < 1 << 18:
            return


def count_fsyncs(bench: Any, broker: Any, work: Callable[[], object]) -> int | None:
    """Does the work. The result is None where perf cannot count system calls."""
    if bench.options.smoke or subprocess.run("perf stat -e syscalls:sys_enter_fsync true", shell=True, capture_output=True).returncode:
        bench.say("  large-server: fsyncs are counted only in a full run, as root and with perf")
        work()
        return None
    words = ["perf", "stat", "-x,", *FSYNC_EVENTS, "-p", str(broker.pid), "--", "sh", "-c", "echo; exec cat"]
    with subprocess.Popen(words, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as perf:
        if perf.stdout is None or not perf.stdout.readline():
            raise RuntimeError("perf did not start: " + perf.communicate()[1])
        work()
        return sum(map(int, re.findall(r"^(\d+),", perf.communicate()[1], re.MULTILINE)))


def idle_and_loaded(bench: Any, shape: Shape) -> dict[str, float | None]:
    idle_s, load_s, light_s, partitions = (0.1, 0.3, 0.2, 8) if bench.options.smoke else (10, 10, 60, 288)
    figures: dict[str, float | None] = {}
    with started(bench, shape) as broker:
        settle(bench, broker)
        cpu = cpu_seconds(broker.pid)
        time.sleep(idle_s)
        figures["idle-cpu"] = 100 * (cpu_seconds(broker.pid) - cpu) / idle_s
        figures["idle-memory"] = rss_bytes(broker.pid) / 1e6
        figures["idle-descriptors"] = len(os.listdir(f"/proc/{broker.pid}/fd"))
        topic = ["--topic", "spread", "--partitions", partitions, "--acks", "all", "--connections", partitions // 4, "--in-flight", 5]
        light = [*topic, "--records", 1, "--rate", 100]
        if not bench.options.smoke:
            load(CORES, broker, "produce", [*topic, "--records", 1, "--rate", 1000], 1, 0)
            settle(bench, broker)
            figures["first-bytes"] = written_bytes(broker.pid) / 1e6
        before = written_bytes(broker.pid)
        fsyncs = count_fsyncs(bench, broker, lambda: load(CORES, broker, "produce", light, light_s, 0))
        figures["light-bytes"] = (written_bytes(broker.pid) - before) / 1e6 * 60 / light_s
        figures["light-fsyncs"] = fsyncs and fsyncs * 60 / light_s
        report = load(CORES, broker, "produce", [*topic, "--batch-bytes", 16384, "--rate", 2000], load_s, load_s / 5)
        requests = report["groups"][0].get("requests_per_cpu_s")
        figures["cpu"] = requests and 1e9 / (requests * 16384)
    return figures


def compaction(bench: Any, shape: Shape) -> dict[str, float | None]:
    """The topic becomes compacted once its only sealed segment has all the keys."""
    with started(bench, shape, "log.cleaner.backoff.ms=500") as broker:
        command(broker, "topic", "create", "table")
        command(broker, "produce", "table", "--key-separator", ":", text="".join(f"{key}:value\n" for key in range(KEYS)))
        command(broker, "config", "alter", "topic", "table", "--set", "segment.ms=1000")
        time.sleep(1.5)
        command(broker, "produce", "table", "--key-separator", ":", text="last:value\n")
        settle(bench, broker)
        before = written_bytes(broker.pid)
        command(broker, "config", "alter", "topic", "table", "--set", "cleanup.policy=compact")
        folder = Path(broker.directory)
        if not wait_for(lambda: any(f"table 0 {KEYS}" in f.read_text() for f in folder.glob("*/cleaner-offset-checkpoint")), 300, 0.2):
            raise RuntimeError("the log was not compacted")
        return {"compaction": (written_bytes(broker.pid) - before) / 1e6}


def accepted(broker: Any, kind: int, request: Callable[[str], bytes], error_at: int) -> int:
    """Sends requests for new groups (kind 0) or transactional ids (kind 1) until all of a round are refused."""
    names, total, deadline = map("name-{:07}".format, itertools.count()), 0, time.monotonic() + 300
    with contextlib.ExitStack() as stack:
        connections = [stack.enter_context(connect(broker)) for _ in range(8)]
        readers = [stack.enter_context(connection.makefile("rb")) for connection in connections]
        while time.monotonic() < deadline:
            if total == 0:
                frames.call(connections[0], FIND_COORDINATOR, 1, frames.string("first") + bytes([kind]))
                time.sleep(0.5)
            for connection in connections:
                connection.sendall(b"".join(request(next(names)) for _ in range(50)))
            responses = [reader.read(int.from_bytes(reader.read(4), "big")) for reader in readers for _ in range(50)]
            count = sum(response[error_at:][:2] == b"\0\0" for response in responses)
            if count == 0 and total > 0:
                return total
            total += count
    raise RuntimeError(f"the coordinator had accepted {total} names after five minutes")


def commit_request(group: str) -> bytes:
    offsets = struct.pack(">qi", -1, 1) + frames.string("t") + struct.pack(">iiqh", 1, 0, 1, 0)
    return frames.request(OFFSET_COMMIT, 2, frames.string(group) + struct.pack(">ih", -1, 0) + offsets)


def init_request(transactional_id: str) -> bytes:
    return frames.request(INIT_PRODUCER_ID, 1, frames.string(transactional_id) + struct.pack(">i", 60000))


def largest_request(broker: Any) -> int:
    """The most MiB of a Produce request that gets a response; any error code counts."""
    served, refused = 0, 101
    while refused - served > 1:
        size = (served + refused) // 2
        try:
            with connect(broker) as connection:
                frames.produce(connection, "t", [0], bytes(size << 20))
            served = size
        except OSError:
            refused = size
    return served


def capacity(bench: Any, shape: Shape) -> dict[str, float | None]:
    settings = [f"ringmain.memory.bytes={MEMORY_LIMIT}", "ringmain.durability=os"]
    with started(bench, shape, *settings) as broker:
        command(broker, "topic", "create", "t")
        request, groups = largest_request(broker), accepted(broker, 0, commit_request, -2)
    with started(bench, shape, *settings) as broker:
        return {"request": request, "groups": groups, "transactional-ids": accepted(broker, 1, init_request, 8)}


def checkpoint_bytes(bench: Any, shape: Shape, entries: int) -> float:
    """Small batches with an index entry each give a segment the offset index of a full one. Each checkpoint follows one record."""
    with started(bench, shape, "log.flush.offset.checkpoint.interval.ms=1000") as broker, connect(broker) as connection:
        command(broker, "topic", "create", "slow", "--config", "index.interval.bytes=0")
        while frames.latest(connection, "slow", [0])[0][1] < entries:
            load(CORES, broker, "produce", ["--topic", "slow", "--records", 1, "--in-flight", 64, "--rate", min(entries, 50000)], 1, 0)
        time.sleep(2)
        settle(bench, broker)
        before = written_bytes(broker.pid)
        for _ in range(10):
            if frames.produce(connection, "slow", [0], frames.batch(bytes(100))) != [0]:
                raise RuntimeError("a record was refused")
            time.sleep(1)
        return float(written_bytes(broker.pid) - before) / 10 / 1e3


def run(bench: Any, found: Any, _: int) -> None:
    shapes = SMOKE_SHAPES if bench.options.smoke else SHAPES
    for part in [idle_and_loaded] if bench.options.smoke else [idle_and_loaded, compaction, capacity]:
        figures = {name: part(bench, shape) for name, shape in shapes.items()}
        bench.say(f"  large-server: {figures}")
        for key, name in itertools.product(figures["small"], shapes):
            found.add(0, f"server-{name}-{key}", "ringmain", figures[name][key])
            found.notes[f"server-{name}-{key}"] = ", {} shards, log directories: {}".format(*shapes[name])
    small, large = (found.rounds[f"server-{name}-idle-memory"][0]["ringmain"] for name in shapes)
    found.add(0, "server-shard-memory", "ringmain", (large - small) / (shapes["large"][0] - shapes["small"][0]))
    if not bench.options.smoke:
        for name, entries in (("new", 10), ("full", FULL_INDEX_ENTRIES)):
            found.add(0, f"server-checkpoint-{name}", "ringmain", checkpoint_bytes(bench, shapes["large"], entries))


# title, unit, goal of the large broker against the small one
FIGURES = {
    "idle-cpu": ("idle", "% of a core", None),
    "idle-memory": ("idle", "MB resident", None),
    "idle-descriptors": ("idle", "descriptors", None),
    "first-bytes": ("start and first records of 288 partitions", "MB written", None),
    "light-bytes": ("100 records per second, acks=all", "MB written per minute", ("<=", 1.5)),
    "light-fsyncs": ("100 records per second, acks=all", "fsyncs per minute", ("<=", 1.5)),
    "cpu": ("33 MB/s in 16 KiB batches, acks=all", "CPU-ms per MB", ("<=", 1.25)),
    "compaction": ("compaction of two million keys", "MB written", ("<=", 1.2)),
    "request": ("memory limit of 256 MiB", "largest request, MiB", (">=", 0.9)),
    "groups": ("memory limit of 256 MiB", "groups", (">=", 0.9)),
    "transactional-ids": ("memory limit of 256 MiB", "transactional ids", (">=", 0.9)),
}
ROWS = {
    **{f"server-{name}-{key}": (title, unit, None, None) for key, (title, unit, _) in FIGURES.items() for name in SHAPES},
    "server-shard-memory": ("idle, each further shard", "MB resident", None, None),
    "server-checkpoint-new": ("a record and a checkpoint, new segment", "KB written", None, None),
    "server-checkpoint-full": ("a record and a checkpoint, full segment", "KB written", None, None),
}
ABSOLUTE = {"server-shard-memory": 1, "server-large-idle-cpu": 2}
RELATIVE = {
    **{f"server-large-{key}": (f"server-small-{key}", *goal, 0) for key, (_, _, goal) in FIGURES.items() if goal},
    "server-checkpoint-full": ("server-checkpoint-new", "<=", 2, 0),
}
