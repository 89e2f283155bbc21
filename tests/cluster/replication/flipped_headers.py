"""No copy takes over a flipped bit in a batch's base offset or leader epoch, which no CRC covers."""

from __future__ import annotations

from pathlib import Path

from tests.harness.checks import must, require, require_equal, wait_until
from tests.harness.nodes import STABLE_LEADERS, Cluster
from tests.harness.scenario import Tier, scenario
from tests.harness.topics import batches, compare, records

OFFSET_LOW_POS, EPOCH_LOW_POS = 7, 15
RECORDS = [f"record-{number}" for number in range(12)]
NO_JOURNAL = STABLE_LEADERS | {"ringmain.journal.bytes": "0"}


def flip(segment: Path, offset: int, at: int, mask: int) -> None:
    """In the first batch that begins at or after the offset."""
    data, position = segment.read_bytes(), 0
    while int.from_bytes(data[position : position + 8], "big") < offset:
        position += 12 + int.from_bytes(data[position + 8 : position + 12], "big")
        require(position < len(data), f"{segment} has offset {offset}")
    with segment.open("r+b") as file:
        file.seek(position + at)
        file.write(bytes([data[position + at] ^ mask]))


def fill(cluster: Cluster, topic: str) -> Path:
    """Each record is a batch. Returns the segment of node 1."""
    for record in RECORDS:
        must(cluster, "produce", topic, text=f"{record}\n")
    wait_until(lambda: RECORDS[-1].encode() in batches(cluster.node(1), topic), "the batches are in the segment")
    return next(cluster.node(1).folder.glob(f"*/{topic}-0/*.log"))


@scenario(Tier.CI, settings=STABLE_LEADERS)
def a_new_replica_copies_no_flipped_header(cluster: Cluster) -> list[str]:
    flips = {"raised": (3, OFFSET_LOW_POS, 4), "lowered": (5, OFFSET_LOW_POS, 4), "last": (11, OFFSET_LOW_POS, 16)}
    for topic, place in flips.items():
        cluster.assign(topic, [1, 2])
        flip(fill(cluster, topic), *place)
        must(cluster, "topic", "alter", topic, "--replication-factor", "3")
    for topic in flips:
        cluster.wait_for_isr(topic, 3)
        require_equal(f"the records of {topic}", records(cluster, topic), RECORDS)
    return [problem for topic in flips for problem in compare(cluster, topic)]


@scenario(Tier.CI, nodes="Rbc,Rb", settings=STABLE_LEADERS)
def a_broker_copies_no_flipped_header_of_the_metadata_log(cluster: Cluster) -> list[str]:
    controller, broker = cluster.nodes
    topics = [f"t{number}" for number in range(20)]
    for topic in topics:
        cluster.assign(topic, [1])
    broker.kill()
    broker.lose_disk()
    flip(next(controller.folder.glob("*/__cluster_metadata-0/*.log")), 20, OFFSET_LOW_POS, 32)
    broker.format()
    broker.start()
    require("the metadata log has a corrupt batch" in controller.log(), "the controller reports the batch")
    listed = must(cluster, "topic", "list", "--bootstrap", broker.address).splitlines()
    require_equal("the broker's topics", {line.split()[0] for line in listed}, set(topics))
    return []


@scenario(Tier.CI, settings=STABLE_LEADERS | {"log.cleaner.backoff.ms": "100"}, start=False)
def a_replica_is_repaired_from_a_leader_that_had_compacted_further(cluster: Cluster) -> list[str]:
    cluster.node(2).settings["log.cleaner.enable"] = "false"
    cluster.start()
    settings = ("cleanup.policy=compact", "segment.bytes=1048576", "min.cleanable.dirty.ratio=0.01", "min.insync.replicas=1")
    cluster.assign("t", [1, 2], *(word for setting in settings for word in ("--config", setting)))
    for number in range(6):
        must(cluster, "produce", "t", "--key-separator", ":", text=f"k:{number}{'x' * 300_000}\n")
    wait_until(lambda: b"1xxx" not in batches(cluster.node(1), "t"), "the leader has compacted")
    must(cluster, "config", "alter", "topic", "t", "--set", "cleanup.policy=delete")
    flip(cluster.node(2).data / f"t-0/{0:020}.log", 0, 100, 1)
    must(cluster, "scrub", "--broker", "2")
    cluster.wait_for_isr("t", 2)
    return compare(cluster, "t")


@scenario(Tier.CI, settings=NO_JOURNAL)
def a_killed_follower_skips_no_records_after_a_flip_in_its_last_batch(cluster: Cluster) -> list[str]:
    """Without a journal, whose replay would overwrite the bit."""
    follower, more = cluster.node(3), [f"more-{number}" for number in range(40)]
    cluster.assign("t", [1, 2, 3])
    fill(cluster, "t")
    follower.kill()
    flip(follower.data / f"t-0/{0:020}.log", len(RECORDS) - 1, OFFSET_LOW_POS, 16)
    cluster.wait_for_isr("t", 2)
    for record in more:
        must(cluster, "produce", "t", text=f"{record}\n")
    follower.start()
    cluster.wait_for_isr("t", 3)
    return compare(cluster, "t")


def flip_the_last_offset_of_a_compacted_follower(cluster: Cluster) -> list[str]:
    """The keys differ, so compaction removes nothing."""
    follower = cluster.node(3)
    cluster.assign("t", [1, 2, 3], "--config", "cleanup.policy=compact")

    def produce(numbers: range) -> None:
        for number in numbers:
            must(cluster, "produce", "t", "--key-separator", ":", text=f"key-{number}:value\n")

    produce(range(4))
    follower.kill()
    flip(follower.data / f"t-0/{0:020}.log", 3, OFFSET_LOW_POS, 4)
    (follower.data / "recovery-point-offset-checkpoint").write_text("0\n1\nt 0 0\n")  # in case a checkpoint came first
    cluster.wait_for_isr("t", 2)
    produce(range(4, 12))
    follower.start()
    cluster.wait_for_isr("t", 3)
    wait_until(lambda: b"key-11" in batches(follower, "t"), "the follower has the last record")
    require("its leader does not have its last batch" in follower.log(), "the comparison has found the flip")
    return compare(cluster, "t")


@scenario(Tier.CI, nodes="Rbc,Rb,Rb", settings=NO_JOURNAL)
def a_killed_follower_of_a_compacted_topic_skips_no_records_after_a_flip(cluster: Cluster) -> list[str]:
    return flip_the_last_offset_of_a_compacted_follower(cluster)


@scenario(Tier.PRODUCT, nodes="Abc,Rb,Rb", settings=NO_JOURNAL)
def a_follower_of_apache_kafka_skips_no_compacted_records_after_a_flip(cluster: Cluster) -> list[str]:
    return flip_the_last_offset_of_a_compacted_follower(cluster)
