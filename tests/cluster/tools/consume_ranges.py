"""`ringmain consume` with several topics and with an end time."""

from __future__ import annotations

import json
import subprocess
import time

from tests.cluster.registry.schema_tools import SHARE_SETTINGS
from tests.harness import sql
from tests.harness.checks import PATIENCE, must, require, require_equal, wait_until
from tests.harness.nodes import Cluster
from tests.harness.scenario import Tier, scenario

SETTINGS = sql.ONE_BROKER | SHARE_SETTINGS | {"group.initial.rebalance.delay.ms": "0"}
FAR_FUTURE_MS = 4_000_000_000_000


def write(cluster: Cluster, topic: str, partition: int, timestamps: list[int], *options: str) -> None:
    """Each value is the record's timestamp."""
    lines = "".join(json.dumps({"value": str(each), "timestamp": each}) + "\n" for each in timestamps)
    must(cluster, "produce", topic, "--input", "json", "--keep-timestamp", "--partition", str(partition), *options, text=lines)


def printed(cluster: Cluster, line: str) -> list[str]:
    return sorted(must(cluster, "consume", *line.split(), "--format", "%t/%p:%v\\n").split())


def committed(cluster: Cluster, group: str) -> dict[str, int]:
    lines = must(cluster, "consume", "__consumer_offsets", "--exit", "--decode", "--json").splitlines()
    commits = [(record["key"]["data"], record["value"]) for record in map(json.loads, lines) if record["key"]["type"] == "OffsetCommitKey"]
    return {f"{key['topic']}/{key['partition']}": value["data"]["offset"] for key, value in commits if key["group"] == group}


def require_refusal(cluster: Cluster, line: str, code: int, words: str) -> None:
    done = cluster.run("consume", *line.split())
    require(done.returncode == code and words in done.stderr and not done.stdout, f"`{line}` fails with '{words}': {done}")


def start(cluster: Cluster, line: str) -> subprocess.Popen[str]:
    return subprocess.Popen([cluster.binary, "consume", *line.split(), "--bootstrap", cluster.bootstrap], stdout=subprocess.PIPE, text=True)


@scenario(Tier.CI, nodes="Rbc", settings=SETTINGS)
def consume_reads_several_topics(cluster: Cluster) -> list[str]:
    sql.create(cluster, "a", 2)
    sql.create(cluster, "b", 3)
    for topic, partition, timestamps in (("a", 0, [1, 2]), ("a", 1, [3]), ("b", 0, [4]), ("b", 2, [5, 6])):
        write(cluster, topic, partition, timestamps)
    everything = ["a/0:1", "a/0:2", "a/1:3", "b/0:4", "b/2:5", "b/2:6"]
    require_equal("a topic that is named twice", printed(cluster, "b a b --exit"), everything)
    require_equal("--count", printed(cluster, "a b --count 6"), everything)
    require_equal("--last", printed(cluster, "a b --last 1 --exit"), ["a/0:2", "a/1:3", "b/0:4", "b/2:6"])
    require_equal("--partition", printed(cluster, "a b --partition 0 --exit"), ["a/0:1", "a/0:2", "b/0:4"])
    require_equal("a range of time", printed(cluster, "a b --timestamp 2 --until 6"), everything[1:-1])
    require_refusal(cluster, "a b --partition 2", 1, "Topic a has no partition 2")
    require_refusal(cluster, "a missing b", 1, "'missing'")
    require_refusal(cluster, "a missing --group g", 1, "'missing'")
    require_refusal(cluster, "a b --offset 1", 2, "single topic")
    require_refusal(cluster, "a b --offset :1", 2, "single topic")

    require_equal("a group's two runs", sorted(printed(cluster, "a b --group g --count 4") + printed(cluster, "a b --group g --exit")), everything)
    require_equal("its offsets", committed(cluster, "g"), {"a/0": 2, "a/1": 1, "b/0": 1, "b/1": 0, "b/2": 2})

    must(cluster, "config", "alter", "group", "s", "--set", "share.auto.offset.reset=earliest")
    first = printed(cluster, "a --share s --count 1")
    require_equal("a share group's two runs", sorted(first + printed(cluster, "a b --share s --count 5")), everything)
    write(cluster, "b", 1, [7])
    require_equal("what it has not accepted", printed(cluster, "a b --share s --count 1"), ["b/1:7"])

    lines = must(cluster, "consume", "b", "__consumer_offsets", "--exit", "--decode", "--json").splitlines()
    kinds = {(record["topic"], type(record["key"])) for record in map(json.loads, lines)}
    require_equal("each topic is decoded in its own way", kinds, {("b", type(None)), ("__consumer_offsets", dict)})
    return []


@scenario(Tier.CI, nodes="Rbc", settings=SETTINGS)
def consume_ends_before_the_first_record_at_the_end_time(cluster: Cluster) -> list[str]:
    sql.create(cluster, "t", 4)
    write(cluster, "t", 0, [10, 20, 30, 15, 40])
    write(cluster, "t", 1, [11], "--transactional-id", "x")  # its marker has the present time
    write(cluster, "t", 1, [12], "--transactional-id", "x")
    write(cluster, "t", 2, [50])
    wait_until(lambda: len(printed(cluster, "t --partition 1 --exit --isolation committed")) == 2, "the last marker is written")
    before = ["t/0:10", "t/0:20", "t/1:11", "t/1:12"]
    require_equal("--until", printed(cluster, "t --until 30"), before)
    require_equal("a start that a marker has", printed(cluster, "t --timestamp 12 --until 30"), ["t/0:20", "t/1:12"])
    require_equal("a start that only markers have", printed(cluster, "t --partition 1 --timestamp 13 --exit"), [])
    require_equal("in Kafka's form", printed(cluster, "--topic t --until 30"), before)
    require_equal("with committed records", printed(cluster, "t --until 30 --isolation committed"), before)
    require_equal("a later record before the start", printed(cluster, "t --partition 0 --offset 3 --until 30"), ["t/0:15"])
    require_equal("before all records", printed(cluster, "t --until 0"), [])
    require_equal("an age", len(printed(cluster, "t --until 1h")), 8)
    require_equal("--exit does not wait", len(printed(cluster, f"t --until {FAR_FUTURE_MS} --exit")), 8)
    require_refusal(cluster, "t --timestamp 1h --until 2h", 2, "before that of --timestamp")
    require_refusal(cluster, "t --until noon", 2, "--until needs a date")
    require_refusal(cluster, "t --until now --share s", 2, "--share")

    require_equal("in a group", printed(cluster, "t --group g --until 30"), before)
    require_equal("its offsets", committed(cluster, "g"), {"t/0": 2, "t/1": 4, "t/2": 0, "t/3": 0})
    require_equal("the same again", printed(cluster, "t --group g --until 30"), [])
    require_equal("the rest", printed(cluster, "t --group g --until now"), ["t/0:15", "t/0:30", "t/0:40", "t/2:50"])
    return []


@scenario(Tier.PRODUCT, nodes="Rbc", settings=SETTINGS, timed=True)
def consume_follows_topics_until_an_end_time_in_the_future(cluster: Cluster) -> list[str]:
    sql.create(cluster, "a", 2)
    sql.create(cluster, "b")
    sql.create(cluster, "one")
    later_ms = int(time.time() * 1000) + 1_800_000
    write(cluster, "a", 0, [1, later_ms, 2])
    write(cluster, "one", 0, [3, later_ms])
    until_ms = int(time.time() * 1000) + 8000
    lines = ("a b", "a b --group g", "one --group two", "one --group two")  # one of the last two has no partition
    consumers = [start(cluster, f"{line} --until {until_ms}") for line in lines]
    try:
        firsts = [consumer.stdout.readline() for consumer in consumers[:2] if consumer.stdout is not None]
        require_equal("the first records", firsts, ["1\n", "1\n"])
        write(cluster, "b", 0, [4])
        must(cluster, "topic", "alter", "a", "--partitions", "3")
        wait_until(lambda: cluster.partition("a", 2), "the partition is added")
        write(cluster, "a", 2, [5])
        outputs = [sorted(consumer.communicate(timeout=PATIENCE)[0].split()) for consumer in consumers]
    finally:
        for consumer in consumers:
            consumer.kill()
    require(time.time() * 1000 >= until_ms, "they have waited")
    require_equal("the exit codes", [consumer.returncode for consumer in consumers], [0] * 4)
    require_equal("the new records", outputs[0], ["4", "5"])
    require_equal("those of a group's two runs", sorted(outputs[1] + must(cluster, "consume", "a", "b", "--group", "g", "--until", "now").split()), ["4", "5"])
    require_equal("those of two members", outputs[2] + outputs[3], ["3"])
    require_equal("their offset", committed(cluster, "two"), {"one/0": 1})
    return []
