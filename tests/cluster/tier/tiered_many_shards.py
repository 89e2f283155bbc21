"""The remote read cache of a broker with 52 shards and default limits, against MinIO."""

from __future__ import annotations

import socket
import struct
import time
from concurrent.futures import ThreadPoolExecutor

from tests.harness import frames, wire
from tests.harness.minio import FaultProxy, Minio
from tests.harness.monitoring import metrics, open_metrics_ports
from tests.harness.nodes import MANY_SHARDS, Cluster, Node, wait_for
from tests.harness.scenario import Need, Tier, scenario
from tests.harness.tiered import EARLIEST_LOCAL, PATIENCE_SECONDS, SETTINGS, TIERED, append, wait_for_offset

PARTITIONS, BATCHES, DEEP_BATCHES, BATCH_BYTES, CONSUMERS = 104, 30, 800, 100_000, 4
CACHE_BYTES = 256 << 20


def total(node: Node, name: str) -> float:
    return sum(value for series, value in metrics(node).items() if series.partition("{")[0] == name)


def consume(node: Node, topic: str, partitions: range, batch: bytes, end: int) -> list[str]:
    """Reads the partitions from start to end with the Java consumer's default sizes. Every batch must equal `batch`."""
    offsets, deadline = dict.fromkeys(partitions, 0), time.monotonic() + PATIENCE_SECONDS
    rest = batch[16:]  # after the offset, length and leader epoch
    with socket.create_connection((node.host, node.port), 60) as connection:
        while offsets and time.monotonic() < deadline:
            body = struct.pack(">iiiibi", -1, 500, 1, 50 << 20, 0, 1) + frames.string(topic) + struct.pack(">i", len(offsets))
            body += b"".join(struct.pack(">iqi", partition, offset, 1 << 20) for partition, offset in offsets.items())
            response, at = frames.call(connection, frames.FETCH, 4, body), 16 + len(frames.string(topic))
            for _ in range(len(offsets)):
                partition, code, length = struct.unpack_from(">ih20xi", response, at)
                if code not in (0, wire.Code.NOT_LEADER_OR_FOLLOWER):  # That one says that no download has ended within the wait.
                    return [f"{topic}-{partition} returns error {code} at offset {offsets[partition]}"]
                at += 30
                for start in range(at, at + length - len(batch) + 1, len(batch)):
                    if not response.startswith(offsets[partition].to_bytes(8, "big"), start) or not response.startswith(rest, start + 16):
                        return [f"{topic}-{partition} returns a wrong batch at offset {offsets[partition]}"]
                    offsets[partition] += 1
                at += max(length, 0)
                if length > 0 and (offset := offsets.pop(partition)) < end:
                    offsets[partition] = offset  # it goes last, as in a real consumer
    return [f"{len(offsets)} partitions of {topic} were not read to their end"] * bool(offsets)


def read_together(node: Node, topic: str, assignments: list[range], batch: bytes, end: int) -> list[str]:
    """Runs a consumer for each assignment, and checks the size of the cache and how much is downloaded."""
    began, before, peak = time.monotonic(), total(node, "ringmain_remote_download_bytes_total"), 0.0
    with ThreadPoolExecutor(len(assignments)) as pool:
        consumers = [pool.submit(consume, node, topic, partitions, batch, end) for partitions in assignments]
        while not all(consumer.done() for consumer in consumers):
            peak = max(peak, total(node, "ringmain_remote_cache_bytes"))
            time.sleep(0.2)
    read = sum(map(len, assignments)) * end * len(batch)
    downloaded = total(node, "ringmain_remote_download_bytes_total") - before
    seconds = time.monotonic() - began
    print(f"  {topic}: {read / 1e6:.0f} MB read in {seconds:.1f} s, {downloaded / 1e6:.0f} MB downloaded, {peak / 1e6:.0f} MB cached")
    problems = [problem for consumer in consumers for problem in consumer.result()]
    problems += [f"{downloaded:.0f} bytes were downloaded to serve {read}"] * (downloaded > 1.5 * read)
    return problems + [f"the cache grew to {peak:.0f} bytes"] * (peak > 1.1 * CACHE_BYTES)


def fill(cluster: Cluster, topic: str, partitions: int, batch: bytes, end: int) -> None:
    node = cluster.node(1)
    cluster.create(topic, *TIERED, replicas=1, partitions=partitions)
    for _ in range(end):
        append(node, topic, batch, partitions)
    cluster.run("config", "alter", "topic", topic, "--set", "local.retention.ms=1")
    for partition in range(partitions):
        wait_for_offset(node, topic, EARLIEST_LOCAL, end, partition)


@scenario(Tier.PRODUCT, needs=[Need.MINIO, Need.KAFKA], nodes="Rbc", settings=SETTINGS | MANY_SHARDS, start=False)
def many_shards_share_the_remote_read_cache(cluster: Cluster) -> list[str]:
    """`wide` is larger than the cache and lies on all shards. `deep` is read while the other shards still have it cached."""
    node, batch = cluster.node(1), frames.random_batch(BATCH_BYTES)
    with Minio(cluster.folder) as store:
        proxy = FaultProxy(store)
        store.configure(cluster, proxy.endpoint)
        open_metrics_ports(cluster)
        cluster.start()
        fill(cluster, "wide", PARTITIONS, batch, BATCHES)
        fill(cluster, "deep", 1, batch, DEEP_BATCHES)
        problems = read_together(node, "wide", [range(first, PARTITIONS, CONSUMERS) for first in range(CONSUMERS)], batch, BATCHES)
        time.sleep(2)  # a shard gives up its share after a second without reads
        before = len(proxy.requests)
        problems += read_together(node, "deep", [range(1)], batch, DEEP_BATCHES)
        count = len(proxy.requests) - before
        print(f"  deep: {count} downloads")
        if count > DEEP_BATCHES * BATCH_BYTES >> 20:
            problems.append(f"the only consumer needs {count} downloads, so the idle shards limit its read-ahead")
        problems += read_together(node, "wide", [range(PARTITIONS)] * CONSUMERS, batch, BATCHES)
        if not wait_for(lambda: total(node, "ringmain_remote_cache_bytes") == 0, PATIENCE_SECONDS, 1):
            problems.append("the cache is not released after the consumers have left")
        return problems
