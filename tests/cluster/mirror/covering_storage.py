"""Logs with the mirror's empty batches go through recovery, replication, scrubbing, compaction and tiered storage."""

from __future__ import annotations

import json
import shutil
import struct
import time
from concurrent.futures import ThreadPoolExecutor

from tests.cluster.replication.scrub import scrub
from tests.harness import bucket, tiered, wire
from tests.harness.checks import must, require, require_equal, wait_until
from tests.harness.covered_log import MIRRORED, WIDEST, CoveredLog
from tests.harness.minio import Minio
from tests.harness.nodes import STABLE_LEADERS, Cluster, Node
from tests.harness.scenario import Need, Tier, scenario
from tests.harness.topics import batches, compare

# A segment has fewer than 2^31 offsets, so each WIDEST gets its own.
LAYOUT = f"{WIDEST} {WIDEST} 0+5 3 0+2 3 0+1 0+1 0+7 3 0+2 {WIDEST} 0+2 {'3 0+1 ' * 100} {WIDEST} 3 0+1 0+2"
HEADER = struct.Struct(">qi45xi")  # the base offset, the length and the record count
SETTINGS = STABLE_LEADERS | {"ringmain.shards": "1", "ringmain.journal.bytes": "1048576"}
VERSION_OF_KAFKA_GO, VERSION_OF_KAFKAJS = 10, 11


def mirrored(cluster: Cluster, topic: str, layout: str, *options: str) -> CoveredLog:
    log = CoveredLog(topic, layout, "zstd")
    cluster.assign(topic, [node.id for node in cluster.brokers], *MIRRORED, *options)
    log.append(cluster.wait_for_leader(topic))
    return log


def consumed(cluster: Cluster, topic: str) -> list[str]:
    return [f"{row['offset']} {row['value']}" for row in map(json.loads, must(cluster, "consume", topic, "--exit", "--json").splitlines())]


def fetch(node: Node, topic: str, offset: int, version: int, wait_ms: int) -> list[range]:
    """The offsets of the records of each batch."""
    asked = wire.one(ReplicaId=-1, MaxWaitMs=wait_ms, MinBytes=1, Topic=topic, FetchOffset=offset, PartitionMaxBytes=1 << 20)
    response = wire.call((node.host, node.port), "Fetch", asked, version)["Responses"][0]["Partitions"][0]
    require_equal(f"the error at offset {offset}", response["ErrorCode"], 0)
    data, found = response["Records"], []
    while data:
        base, length, count = HEADER.unpack_from(data)
        found.append(range(base, base + count))
        data = data[12 + length :]
    return found


def require_progress(node: Node, log: CoveredLog, version: int) -> None:
    """Reads like the clients that continue after their last record, whatever the headers say."""
    offsets = [-1]
    while offsets[-1] < log.offsets[-1]:
        found = fetch(node, log.topic, offsets[-1] + 1, version, 30000)
        shape = "".join("r" if batch else "e" for batch in found)
        require(shape.startswith("r") and (version > VERSION_OF_KAFKA_GO or "ee" not in shape), f"Fetch {version} can use '{shape}'")
        offsets += [offset for batch in found for offset in batch]
    require_equal("the offsets", offsets[1:], log.offsets)
    began, gets_empty_batch = time.monotonic(), version > VERSION_OF_KAFKA_GO and offsets[-1] + 1 < log.end
    require_equal("the batches at the end", len(fetch(node, log.topic, offsets[-1] + 1, version, 100)), int(gets_empty_batch))
    require(time.monotonic() - began > 0.09, f"Fetch {version} waits at the end")


def require_intact(cluster: Cluster, log: CoveredLog) -> None:
    require_equal(f"the records of {log.topic}", consumed(cluster, log.topic), log.records())
    leader = cluster.wait_for_leader(log.topic)
    tiered.wait_for_offset(leader, log.topic, tiered.LATEST, log.end)
    require_equal("the first offset by time", tiered.offset(leader, log.topic, 0), log.offsets[0])
    for version in (VERSION_OF_KAFKA_GO, VERSION_OF_KAFKAJS):
        require_progress(leader, log, version)


@scenario(Tier.CI, nodes="Rbc", needs=[Need.KAFKA], settings=SETTINGS)
def covered_offsets_survive_a_crash(cluster: Cluster) -> list[str]:
    node = cluster.node(1)
    logs = [mirrored(cluster, f"t{number}", layout) for number, layout in enumerate((LAYOUT, f"{WIDEST} 1", f"1 {WIDEST}"))]
    require_intact(cluster, logs[0])
    for end, loses_indexes in ((node.kill, False), (node.stop, False), (node.kill, True)):
        end()
        for path in node.data.glob("t*-0/*index") if loses_indexes else ():
            path.unlink()
        node.start()
        for log in logs:
            require_intact(cluster, log)
    require_equal("what scrubbing finds", scrub(cluster), {1: 0})
    return []


@scenario(Tier.CI, nodes="Rbc", needs=[Need.KAFKA], settings=SETTINGS | {"ringmain.shards": "2"})
def a_waiting_fetch_of_kafka_go_gets_no_lone_empty_batch(cluster: Cluster) -> list[str]:
    """With several topics, some are on another shard than the connection."""
    logs = [CoveredLog(f"t{number}", "0+2") for number in range(4)]
    node = cluster.node(1)
    for log in logs:
        cluster.assign(log.topic, [node.id], *MIRRORED)
        tiered.wait_for_offset(node, log.topic, tiered.LATEST, 0)
    with ThreadPoolExecutor(len(logs)) as pool:
        responses = pool.map(lambda log: fetch(node, log.topic, 0, VERSION_OF_KAFKA_GO, 2000), logs)
        time.sleep(0.5)
        for log in logs:
            log.append(node)
        return [f"a response has the batches {found}" for found in responses if found]


def wait_until_equal(cluster: Cluster, topic: str) -> None:
    wait_until(lambda: not compare(cluster, topic), f"the replicas of {topic} are equal")
    cluster.wait_for_isr(topic, 3)


@scenario(Tier.CI, needs=[Need.KAFKA], settings=SETTINGS | {"auto.leader.rebalance.enable": "false"})
def covered_offsets_are_replicated(cluster: Cluster) -> list[str]:
    """One replica loses its whole log, and one a segment that begins with an empty batch."""
    log = mirrored(cluster, "t", LAYOUT + " | 0+2 3 0+1 | 3 0+1", "--config", "segment.ms=30000")
    wait_until_equal(cluster, "t")
    for node in cluster.nodes:
        require_progress(node, log, VERSION_OF_KAFKAJS)
    for node in cluster.nodes:
        require(node.stop(), "the node stops")
        if node.id == 1:
            shutil.rmtree(node.data / "t-0")
        elif node.id == 2:
            sorted(node.data.glob("t-0/*.log"))[-2].unlink()
        node.start()
        wait_until_equal(cluster, "t")
        require_intact(cluster, log)
    return []


@scenario(Tier.CI, needs=[Need.KAFKA], settings=SETTINGS | {"auto.leader.rebalance.enable": "false"})
def scrubbing_repairs_a_log_with_covered_offsets(cluster: Cluster) -> list[str]:
    log = mirrored(cluster, "t", LAYOUT)
    wait_until_equal(cluster, "t")
    intact = batches(cluster.node(1), "t")
    require_equal("what is found in intact logs", scrub(cluster), {1: 0, 2: 0, 3: 0})
    # In records, in the empty batch before them, in the only batch of a segment, and in the last batch of the log.
    for number, segment, position in ((2, 2, 130), (3, 2, 40), (1, 1, 40), (3, -1, -20)):
        with sorted(cluster.node(number).data.glob("t-0/*.log"))[segment].open("r+b") as file:
            data = file.read()
            file.seek(position % len(data))
            file.write(bytes([data[position] ^ 1]))
        require_equal(f"what is found in segment {segment}", scrub(cluster, "--broker", str(number)), {number: 1})
        wait_until_equal(cluster, "t")
        require(batches(cluster.node(number), "t") == intact, "the repaired log has its earlier bytes")
    require_intact(cluster, log)
    return []


@scenario(Tier.CI, nodes="Rbc", needs=[Need.KAFKA], settings=SETTINGS | {"log.cleaner.backoff.ms": "100"})
def a_log_with_covered_offsets_is_compacted(cluster: Cluster) -> list[str]:
    log = mirrored(cluster, "t", LAYOUT, "--config", "cleanup.policy=compact", "--config", "min.cleanable.dirty.ratio=0")
    del log.offsets[:-6]  # each of the three keys remains in the active segment, and once before it
    wait_until(lambda: consumed(cluster, "t") == log.records(), "the log is compacted")
    require_intact(cluster, log)
    cluster.node(1).kill()
    cluster.node(1).start()
    require_intact(cluster, log)
    require_equal("what scrubbing finds", scrub(cluster), {1: 0})
    return []


@scenario(Tier.CI, nodes="Rbc", needs=[Need.KAFKA, Need.MINIO], settings=SETTINGS | tiered.SETTINGS, start=False)
def covered_offsets_are_read_from_tiered_storage(cluster: Cluster) -> list[str]:
    node = cluster.node(1)
    with Minio(cluster.folder) as store:
        store.configure(cluster)
        cluster.start()
        log = mirrored(cluster, "t", LAYOUT, *tiered.ALL_REMOTE)
        tiered.wait_for_offset(node, "t", tiered.EARLIEST_LOCAL, log.end)
        require_intact(cluster, log)
        require_equal("tier verify", bucket.verify(cluster), tiered.SOUND_BUCKET)
        must(cluster, "config", "alter", "topic", "t", "--delete", "ringmain.mirror", "--delete", "local.retention.ms")
        node.kill()
        node.start()
        must(cluster, "produce", "t", text=log.extend(2))
        require_intact(cluster, log)
    return []
