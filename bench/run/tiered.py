"""Tiered storage against MinIO on loopback. The column "limit" is curl, moving the same objects over four connections.

MinIO shares the load's cores and needs more CPU than either client, so the CPU figures say more than the rates."""

from __future__ import annotations

import contextlib
import ctypes
import json
import re
import resource
import signal
import socket
import struct
import subprocess
import sys
import time
import urllib.request
from base64 import urlsafe_b64decode
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

from servers import RINGMAIN, ROOT, Cores, Ringmain, cpu_seconds, free_port, remove, rss_bytes

sys.path.insert(0, ROOT)
from tests.harness import frames
from tests.harness.minio import ACCESS_KEY, SECRET_KEY, FaultProxy, Minio
from tests.harness.requirements import Need, missing

TAIL = ["--record-bytes", 100, "--records", 100, "--rate", 2000, "--connections", 2, "--in-flight", 16]
BESIDE_MB = 50
LATEST_TIERED = -5
CATALOG = "__remote_log_metadata"
SHORT_INTERVALS = {"remote.log.manager.task.interval.ms": 50, "log.retention.check.interval.ms": 200}


class Rig:
    def __init__(self, bench: Any, store: Minio, folder: Path) -> None:
        self.bench, self.store, self.folder, self.is_smoke = bench, store, folder, bench.options.smoke
        self.segment_bytes = 2 << 20 if self.is_smoke else 64 << 20
        self.metrics_port = free_port()
        self.proxy = FaultProxy(store)
        self.broker = Ringmain(bench.cores, f"{folder}/ringmain")

    def restart(self, endpoint: str, intervals: dict[str, int] = SHORT_INTERVALS) -> None:
        """The cache holds half of a topic, so a consumer that reads it again and again never finds it there."""
        self.broker.stop()
        settings = {
            **self.store.settings(endpoint),
            **intervals,
            "ringmain.metrics.port": self.metrics_port,
            "ringmain.remote.read.cache.bytes": 4 * self.segment_bytes,
            "rlmm.config.remote.log.metadata.topic.num.partitions": 1,
        }
        self.broker.settings = [f"{key}={value}" for key, value in settings.items()]
        self.broker.start()

    def command(self, *words: object) -> str:
        done = subprocess.run([RINGMAIN, *map(str, words), "--bootstrap", self.broker.address], check=True, stdout=subprocess.PIPE, text=True)
        return done.stdout

    def metric(self, name: str) -> float:
        with urllib.request.urlopen(f"http://127.0.0.1:{self.metrics_port}/metrics", timeout=60) as response:
            return sum(map(float, re.findall(rf"^ringmain_{name}(?:{{.*}})? (\S+)$", response.read().decode(), re.M)))

    def connect(self) -> socket.socket:
        return socket.create_connection(("127.0.0.1", int(self.broker.address.split(":")[1])), 60)

    def fill(self) -> tuple[str, list[Path]]:
        """A topic that is not tiered yet, and its eight sealed segments."""
        topic, batch = self.bench.topic("tiered"), frames.random_batch(256_000)
        self.command("topic", "create", topic, "--config", f"segment.bytes={self.segment_bytes}")
        with self.connect() as connection:
            for _ in range(8 * (self.segment_bytes // len(batch)) + 1):
                wait_until(lambda: frames.produce(connection, topic, [0], batch, -1) == [0], "a produce")
        return topic, sorted(Path(self.broker.data(topic)).glob("*.log"))[:-1]

    def curl(self, *words: object) -> list[str]:
        signing = ["--aws-sigv4", "aws:amz:us-east-1:s3", "--user", f"{ACCESS_KEY}:{SECRET_KEY}", "-H", "x-amz-content-sha256: UNSIGNED-PAYLOAD"]
        return [*Cores.pin(self.bench.cores.broker), "curl", "-q", "--no-progress-meter", "--fail", *signing, *map(str, words)]

    def transfers(self, files: list[Path], is_upload: bool) -> list[object]:
        urls = [f"{self.store.endpoint}/{self.store.bucket}/curl/{i}" for i in range(len(files))]
        return [word for file, url in zip(files, urls, strict=True) for word in (("-T", file, url) if is_upload else ("-o", "/dev/null", url))]

    def time_curl(self, files: list[Path], is_upload: bool) -> tuple[float, float]:
        """Seconds and CPU-seconds."""
        before, began = resource.getrusage(resource.RUSAGE_CHILDREN), time.monotonic()
        subprocess.run(self.curl("--parallel", "--parallel-immediate", "--parallel-max", 4, *self.transfers(files, is_upload)), check=True)
        after = resource.getrusage(resource.RUSAGE_CHILDREN)
        return time.monotonic() - began, after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime

    @contextlib.contextmanager
    def beside_curl(self, files: list[Path], is_upload: bool) -> Iterator[None]:
        process = subprocess.Popen(self.curl("--limit-rate", BESIDE_MB * 10**6, *self.transfers(files, is_upload) * 20))
        try:
            yield
        finally:
            process.kill()
            process.wait()

    def tail_p99(self, *options: object, broker: Ringmain | None = None) -> float:
        options = (*TAIL, *options, "--topic", self.bench.topic("tail"), "--delete")
        p99: float = self.bench.latency(broker or self.broker, "tail", options, 2 * self.bench.options.seconds, group=1)["latency"]["p99_us"]
        return p99

    def consume(self, topic: str, seconds: float) -> dict[str, Any]:
        group: dict[str, Any] = self.bench.run(self.broker, "fetch", ["--topic", topic], seconds * self.bench.options.seconds)["groups"][0]
        if not group["bytes_per_s"]:
            raise RuntimeError(f"nothing was read from {topic}")
        return group

    def tiered_end(self, connection: socket.socket, topic: str) -> int:
        """The last uploaded offset, by ListOffsets. Polling the metrics would add a quarter to the CPU time of an upload."""
        body = struct.pack(">bibbb", 0, -1, 0, 2, len(topic) + 1) + topic.encode() + struct.pack(">biiqbbb", 2, 0, -1, LATEST_TIERED, 0, 0, 0)
        return int(struct.unpack(">q", frames.call(connection, frames.LIST_OFFSETS, 9, body)[-15:-7])[0])

    def first_record_ms(self, topic: str, offset: int) -> float:
        body = struct.pack(">iiiibi", -1, 30000, 1, 65536, 0, 1) + frames.string(topic) + struct.pack(">iiqi", 1, 0, offset, 65536)
        with self.connect() as connection:
            began = time.monotonic()
            if len(frames.call(connection, frames.FETCH, 4, body)) < 1000:  # noqa: PLR2004
                raise RuntimeError(f"offset {offset} of {topic} cannot be read")
            return (time.monotonic() - began) * 1000


def wait_until(condition: Callable[[], bool], what: str, pause_s: float = 0.02) -> None:
    end = time.monotonic() + 300
    while not condition():
        if time.monotonic() > end:
            raise RuntimeError(f"tiered storage: {what} does not end")
        time.sleep(pause_s)


Add = Callable[[str, float, float | None], None]  # a row, Ringmain's value and the limit's


def upload(rig: Rig, add: Add, topic: str, files: list[Path]) -> None:
    size = sum(file.stat().st_size for file in files)
    curl_s, curl_cpu_s = rig.time_curl(files, is_upload=True)
    cpu_s, began = cpu_seconds(rig.broker.pid), time.monotonic()
    rig.command("config", "alter", "topic", topic, "--set", "remote.storage.enable=true")
    with rig.connect() as connection:
        wait_until(lambda: rig.tiered_end(connection, topic) >= int(files[-1].stem), "the upload")
    add("tier-upload", size / 1e6 / (time.monotonic() - began), size / 1e6 / curl_s)
    add("tier-upload-cpu", (cpu_seconds(rig.broker.pid) - cpu_s) * 1e9 / size, curl_cpu_s * 1e9 / size)


def download(rig: Rig, add: Add, topic: str, files: list[Path]) -> None:
    size = sum(file.stat().st_size for file in files)
    local_cpu = 1e9 / rig.consume(topic, 1)["bytes_per_cpu_s"]
    rig.command("config", "alter", "topic", topic, "--set", "local.retention.bytes=1")
    wait_until(lambda: not any(file.exists() for file in files), "local retention")
    curl_s, curl_cpu_s = rig.time_curl(files, is_upload=False)
    remote = rig.consume(topic, 2)
    add("tier-read", remote["bytes_per_s"] / 1e6, size / 1e6 / curl_s)
    add("tier-read-cpu", 1e9 / remote["bytes_per_cpu_s"], curl_cpu_s * 1e9 / size + 1.5 * local_cpu)
    with rig.beside_curl(files, is_upload=False):
        beside_curl = rig.tail_p99()
    add("tier-tail-backfill", rig.tail_p99("--backfill", topic, "--backfill-rate", BESIDE_MB), beside_curl)


def tail_beside_upload(rig: Rig, add: Add) -> None:
    topic, files = rig.fill()
    with rig.beside_curl(files, is_upload=True):
        beside_curl = rig.tail_p99()
    rig.command("config", "alter", "broker", 1, "--set", f"remote.log.manager.copy.max.bytes.per.second={BESIDE_MB * 10**6}")
    rig.command("config", "alter", "topic", topic, "--set", "remote.storage.enable=true")
    add("tier-tail-upload", rig.tail_p99(), beside_curl)
    rig.command("topic", "delete", topic)
    rig.command("config", "alter", "broker", 1, "--delete", "remote.log.manager.copy.max.bytes.per.second")


def distant_store(rig: Rig, add: Add, topic: str, files: list[Path]) -> None:
    rig.proxy.latency_seconds, rig.proxy.bytes_per_second = 0.03, 90e6
    rig.restart(rig.proxy.endpoint)
    wait_until(lambda: rig.metric("remote_log_segments") >= len(files), "loading the catalog")
    rig.first_record_ms(topic, 0)  # opens a connection to the store
    offset = (int(files[4].stem) + int(files[5].stem)) // 2
    add("tier-cold-read", rig.first_record_ms(topic, offset), 3 * 30 + 10)
    group = rig.consume(topic, 8)
    add("tier-distant", group["bytes_per_s"] / 1e6, 200)
    add("tier-distant-p99", group["latency"]["p99_us"] / 1000, None)
    add("tier-distant-bytes", rig.metric("remote_download_bytes_total") / 1e6, rig.metric("remote_fetch_bytes_total") / 1e6)
    rig.proxy.latency_seconds = rig.proxy.bytes_per_second = 0


def catalog_batch(name: str, topic_id: bytes, partition: int, segments: int, crc32c: Callable[[bytes], int]) -> bytes:
    """COPY_SEGMENT_STARTED and COPY_SEGMENT_FINISHED for each segment of one partition, as one record batch."""
    now = int(time.time() * 1000)
    records: list[bytes] = []
    for number in range(segments):
        segment = bytes([len(name) + 1]) + name.encode() + topic_id + struct.pack(">ibqqb", partition, 0, partition + 1, number, 0)
        fields = struct.pack(">qqiqqbiqbibbb", number * 1000, number * 1000 + 999, 1, now, now, 2, 0, number * 1000, 0, 1 << 30, 0, 0, 0)
        for value in (b"\1\0\0" + segment + fields, b"\1\1\0" + segment + struct.pack(">iqbbb", 1, now, 0, 1, 0)):
            record = b"\0\0" + frames.varint(2 * len(records)) + b"\1" + frames.varint(2 * len(value)) + value + b"\0"
            records.append(frames.varint(2 * len(record)) + record)
    rest = struct.pack(">hiqqqhii", 0, len(records) - 1, now, now, -1, -1, -1, len(records)) + b"".join(records)
    return struct.pack(">qiibI", 0, len(rest) + 9, -1, 2, crc32c(rest)) + rest


def native_crc32c(folder: Path) -> Callable[[bytes], int]:
    """Python would need a minute for the checksums of two million records."""
    subprocess.run(["cc", "-O2", "-shared", "-fPIC", f"-I{ROOT}", "-o", folder / "crc32c.so", f"{ROOT}/core/wire/crc32c.c"], check=True)
    function = ctypes.CDLL(str(folder / "crc32c.so")).crc32c
    function.restype, function.argtypes = ctypes.c_uint32, [ctypes.c_uint32, ctypes.c_char_p, ctypes.c_size_t]
    return lambda data: int(function(0, data, len(data)))


def large_catalog(rig: Rig, adder: Callable[[int], Add]) -> None:
    """The segments are only listed. Nothing reads or expires them, so they need no objects. The intervals are the defaults."""
    add = adder(0)
    partitions, segments = (20, 100) if rig.is_smoke else (10_000, 100)
    rig.command("topic", "create", "idle", "--partitions", partitions, "--config", "remote.storage.enable=true", "--config", "retention.ms=-1")
    topic_id = urlsafe_b64decode(json.loads(rig.command("topic", "describe", "idle", "--json"))[0]["id"] + "==")
    with rig.connect() as connection:  # an empty log would resume from the last listed segment, whose objects do not exist
        wait_until(lambda: not any(frames.produce(connection, "idle", range(partitions), frames.random_batch(10))), "a produce", 1)
    rig.restart(rig.proxy.endpoint, {})
    wait_until(lambda: rig.metric("remote_log_segments") > 0, "loading the catalog", 0.2)
    listed, empty_rss, crc32c = rig.metric("remote_log_segments"), rss_bytes(rig.broker.pid), native_crc32c(rig.folder)
    with rig.connect() as connection:
        for partition in range(partitions):
            if frames.produce(connection, CATALOG, [0], catalog_batch("idle", topic_id, partition, segments, crc32c)) != [0]:
                raise RuntimeError(f"{CATALOG} takes no records")
    rig.restart(rig.proxy.endpoint, {})
    began = time.monotonic()
    wait_until(lambda: rig.metric("remote_log_segments") >= listed + partitions * segments, "loading the catalog", 0.2)
    add("tier-catalog", time.monotonic() - began, 5)
    add("tier-catalog-memory", (rss_bytes(rig.broker.pid) - empty_rss) / 1e6, 150)
    rig.proxy.requests.clear()
    for number in range(rig.bench.options.rounds):
        adder(number)("tier-tail-idle", rig.tail_p99(), rig.tail_p99(broker=rig.bench.ringmain))
    add("tier-idle-requests", sum("idle-" in target for _, target, _ in rig.proxy.requests), None)


def run(bench: Any, found: Any, _: int) -> None:
    if bench.options.smoke and not bench.options.only:  # it would be the longest line of a smoke run by far
        bench.say("  tiered storage is left out; --smoke --only tiered runs it")
        return
    if reason := missing([Need.MINIO]):
        bench.say(f"  tiered storage is not measured: it {reason}")
        return

    def adder(number: int) -> Add:
        def add(row: str, ours: float, limit: float | None) -> None:
            found.add(number, row, "ringmain", ours)
            found.add(number, row, "limit", limit)

        return add

    folder = Path(bench.directory) / "tiered"
    with contextlib.ExitStack() as stack:
        stack.callback(remove, folder)
        store = stack.enter_context(Minio(folder))
        assert store.process is not None
        subprocess.run(["taskset", "-acp", ",".join(map(str, bench.cores.load)), str(store.process.pid)], check=True, capture_output=True)
        rig = Rig(bench, store, folder)
        stack.callback(rig.broker.stop, signal.SIGKILL)
        rig.restart(store.endpoint)
        upload(rig, lambda *_: None, *rig.fill())  # the first upload also creates the catalog's topic
        for number in range(min(3, bench.options.rounds)):
            rig.restart(store.endpoint)
            topic, files = rig.fill()
            upload(rig, adder(number), topic, files)
            download(rig, adder(number), topic, files)
            tail_beside_upload(rig, adder(number))
            distant_store(rig, adder(number), topic, files)
            rig.command("topic", "delete", topic)
        large_catalog(rig, adder)


DISTANT = "tiered: store with 30 ms latency and 90 MB/s per connection"
ROWS = {
    "tier-upload": ("tiered: upload of a backlog, beside curl", "MB/s", (">=", 0.9), None),
    "tier-upload-cpu": ("tiered: upload of a backlog, beside curl", "CPU-seconds per GB", ("<=", 1.5), None),
    "tier-read": ("tiered: one remote consumer, beside curl", "MB/s", (">=", 0.7), None),
    "tier-read-cpu": ("tiered: one remote consumer, beside curl + 1.5 x a local fetch", "CPU-seconds per GB", ("<=", 1), None),
    "tier-tail-backfill": ("tiered: live tail with a remote backfill of 50 MB/s, or curl's", "p99, us", ("<=", 1.1), None),
    "tier-tail-upload": ("tiered: live tail with an upload of 50 MB/s, or curl's", "p99, us", ("<=", 1.1), None),
    "tier-cold-read": (f"{DISTANT}, cold read", "ms to the first record", ("<=", 1), None),
    "tier-distant": (f"{DISTANT}, one consumer", "MB/s", (">=", 1), None),
    "tier-distant-p99": (f"{DISTANT}, one consumer", "p99 of a fetch, ms", None, None),
    "tier-distant-bytes": (f"{DISTANT}, beside the bytes consumed", "MB downloaded", ("<=", 1.1), None),
    "tier-catalog": ("tiered: catalog of 1,000,000 segments", "seconds to load", ("<=", 1), None),
    "tier-catalog-memory": ("tiered: catalog of 1,000,000 segments", "MB resident", ("<=", 1), None),
    "tier-tail-idle": ("tiered: live tail with 10,000 idle tiered partitions, or without tiering", "p99, us", ("<=", 1.1), None),
    "tier-idle-requests": ("tiered: 10,000 idle partitions", "requests to the store", None, None),
}
ABSOLUTE = {"tier-idle-requests": 0}
