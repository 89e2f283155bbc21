"""An operator finds the topic that fills the disk, and is told which command frees the space."""

from __future__ import annotations

import contextlib
import re
import shlex
import subprocess
import threading
import time
from collections.abc import Iterator
from typing import Any

from tests.cluster.registry.console_actions import console_of
from tests.cluster.registry.console_pages import run_copied
from tests.cluster.tools.guards import HOUR_MS, produce_aged
from tests.harness import frames
from tests.harness.advice import advised
from tests.harness.checks import difference, must, require, require_equal, wait_until
from tests.harness.console_actions import ACTIONS, Dialog
from tests.harness.drives import drives, use_of
from tests.harness.monitoring import open_metrics_ports
from tests.harness.named_client import Client, repeating
from tests.harness.nodes import STABLE_LEADERS, Cluster
from tests.harness.scenario import Need, Tier, scenario
from tests.harness.secure import secure

PROMPT_RETENTION = {"log.retention.check.interval.ms": "100", "log.segment.delete.delay.ms": "0", "log.initial.task.delay.ms": "0"}
TWO_IN_SYNC = {"min.insync.replicas": "2"}
SLOW_FOLLOWER = {"replica.fetch.max.bytes": "1", "replica.fetch.min.bytes": "100000000", "replica.fetch.wait.max.ms": "200"}
KILOBYTE = "x" * 999 + "\n"
ONE_SEGMENT = "to have only one segment"


def stored_bytes(cluster: Cluster, directories: str) -> int:
    """Also of the segments that wait for their deletion."""
    total = 0
    for path in (path for node in cluster.brokers for path in node.data.glob(f"{directories}/*.log*")):
        with contextlib.suppress(FileNotFoundError):
            total += path.stat().st_size
    return total


def listed(cluster: Cluster, *options: str) -> dict[str, Any]:
    return {row["name"]: row for row in cluster.query("topic", "list", *options)}


def create(cluster: Cluster, topic: str, counts: list[int], *options: str) -> None:
    """Each partition gets so many records of a kilobyte."""
    cluster.create(topic, *options, partitions=len(counts), replicas=len(cluster.brokers))
    require(cluster.wait_on_every_broker(lambda: topic in cluster.query("topic", "list")), "the brokers know the topic")
    for partition, count in enumerate(counts):
        must(cluster, "produce", topic, "--partition", str(partition), text=KILOBYTE * count)


@contextlib.contextmanager
def writing(cluster: Cluster, topic: str) -> Iterator[None]:
    stop = threading.Event()

    def write() -> None:
        while not stop.wait(0.3):
            cluster.run("produce", topic, text=KILOBYTE * 200)

    thread = threading.Thread(target=write)
    thread.start()
    try:
        yield
    finally:
        stop.set()
        thread.join()


def check_sizes(cluster: Cluster) -> None:
    for topic, counts in (("archive", [0]), ("busy", [1]), ("large", [300, 200])):
        create(cluster, topic, counts)

    def is_exact() -> bool:
        rows = listed(cluster, "--sort", "size")
        sizes = [(row["size_bytes"], row["size_is_lower_bound"]) for row in rows.values()]
        return list(rows) == ["large", "busy", "archive"] and not any(bound for _, bound in sizes) and sizes[0][0] > 1_000_000

    wait_until(is_exact, "the sizes count both replicas")
    shown = must(cluster, "topic", "list", "--timeout", "30000")
    require(bool(re.fullmatch(r"archive +1 partition +0 B in all replicas .*\nbusy .*\nlarge +2 partitions +1.0 MB in all replicas .*\n", shown)), shown)
    require_equal("Kafka's form", must(cluster, "topics", "--list"), "archive  1 partition\nbusy     1 partition\nlarge    2 partitions\n")
    require_equal("the JSON without options", cluster.query("topic", "list"), ["archive", "busy", "large"])
    require_equal("a named topic", list(listed(cluster, "busy", "--sort", "name")), ["busy"])
    require_equal("an unknown order", cluster.run("topic", "list", "--sort", "age").returncode, 2)

    def finds_the_writer() -> bool:
        growths = [(name, row["growth_bytes_per_second"]) for name, row in listed(cluster, "--sort", "growth").items()]
        return growths[0][0] == "busy" and growths[0][1] > 0 and growths[2] == ("archive", 0)

    with writing(cluster, "busy"):
        wait_until(finds_the_writer, "the topic that is written comes first")


def check_one_segment(cluster: Cluster) -> None:
    def alter(topic: str, setting: str, *options: str) -> str:
        done = cluster.run("topic", "alter", topic, "--config", setting, "--timeout", "30000", *options)
        require_equal(f"the exit code, after {done.stderr}", done.returncode, 0)
        return done.stderr

    def run_advice(message: str) -> None:
        require(ONE_SEGMENT in message, message)
        subprocess.run([cluster.binary, *shlex.split(re.findall(r"`ringmain ([^`]*)`", message)[0])], check=True, capture_output=True, timeout=60)

    create(cluster, "single", [200, 100, 0])
    require("2 partitions, which appear" in alter("single", "retention.bytes=1", "--dry-run"), "a dry run has the warning")
    for setting in ("retention.bytes=0", "retention.bytes=1000000", "retention.ms=1", f"retention.ms={HOUR_MS}"):
        require(ONE_SEGMENT not in alter("single", setting, "--dry-run"), f"{setting} deletes all or nothing")
    create(cluster, "mixed", [2500, 200, 1], "--config", "segment.bytes=1048576")
    message = alter("mixed", "retention.bytes=100000")
    require("in mixed-1, which appears" in message, message)
    wait_until(lambda: stored_bytes(cluster, "mixed-0") < 2_000_000 * len(cluster.brokers), "retention deletes from the partition with several segments")
    require(stored_bytes(cluster, "mixed-1") >= 200_000, "the only segment stays")
    run_advice(message)
    wait_until(lambda: stored_bytes(cluster, "mixed-1") == 0, "the advice frees the partition")
    require("of the topic" in message or stored_bytes(cluster, "mixed-2") > 0, "it deletes no more than it says")
    run_advice(alter("single", "retention.bytes=1000"))
    wait_until(lambda: stored_bytes(cluster, "single-*") == 0, "the advice frees the topic")

    for topic, segment_ms in (("aged", 100 * HOUR_MS), ("rolled", HOUR_MS)):
        create(cluster, topic, [0], "--config", f"segment.ms={segment_ms}")
        produce_aged(cluster, topic, [50, 0])
        require_equal(f"the warning for {topic}", ONE_SEGMENT in alter(topic, f"retention.ms={HOUR_MS}", "--dry-run"), topic == "aged")


@scenario(Tier.CI, nodes="Rbc,Rb", settings=STABLE_LEADERS)
def topic_list_sorts_by_size_and_growth_and_outlasts_a_broker(cluster: Cluster) -> list[str]:
    check_sizes(cluster)
    create(cluster, "burst", [600])
    rate = listed(cluster, "burst", "--sort", "name")["burst"]["growth_bytes_per_second"]
    require(2 * 600_000 / 60 <= rate <= 2 * 620_000 / 55, f"both replicas have grown by {rate} bytes per second in the last minute")
    other = cluster.node(2)
    cluster.assign("away", [2])
    cluster.excluded = [other]
    wait_until(lambda: "away" in cluster.query("topic", "list"), "the broker knows the topic")
    for fail in (other.pause, other.kill):
        fail()

        def has_bounds() -> bool:
            shown = must(cluster, "topic", "list")
            require(not re.search(r" \d[\d.]* .?B", shown), f"no size is exact: {shown}")
            return bool(re.search(r"away +1 partition +size unknown +growth unknown\n.*\nlarge +2 partitions +>=5\d\d kB", shown, re.S))

        wait_until(has_bounds, "the sizes are lower bounds")
    away = listed(cluster, "away", "--sort", "growth")["away"]
    return difference("a topic without a broker", [away["size_bytes"], away["growth_bytes_per_second"]], [None, None])


@scenario(Tier.CI, nodes="Rbc", start=False)
def topic_list_works_without_describe_on_the_cluster(cluster: Cluster) -> list[str]:
    security = secure(cluster, brokers="SASL_PLAINTEXT/SCRAM-SHA-256", controllers="SASL_PLAINTEXT/PLAIN")
    cluster.start()
    create(cluster, "orders", [1])
    bob = security.client("bob", cluster.query("user", "set", "bob", "--generate-password")["password"])
    must(cluster, "acl", "add", "--allow-principal", "User:bob", "--operation", "Describe", "--topic", "orders")
    wait_until(lambda: "orders" in security.run(bob, "topic", "list").stdout, "bob sees the topic")
    done = security.run(bob, "topic", "list")
    require(done.returncode == 0 and "Describe on the cluster" in done.stderr, done.stderr)
    require("DescribeLogDirs" not in cluster.node(1).log(), "no denied access is logged")
    return difference("the row", done.stdout.split(), "orders 1 partition size unknown growth unknown".split())


@scenario(Tier.CI, nodes="Rbc", settings=PROMPT_RETENTION)
def a_lower_retention_that_frees_nothing_names_the_command_that_does(cluster: Cluster) -> list[str]:
    check_one_segment(cluster)
    create(cluster, "trimmed", [2500, 200], "--config", "segment.bytes=1048576")
    message = cluster.run("topic", "delete-records", "trimmed", "--before-offset", "100").stderr
    require("in trimmed-1, which has only one segment" in message, message)
    subprocess.run([cluster.binary, *advised(message, "topic delete-records")], check=True, capture_output=True, timeout=60)
    wait_until(lambda: stored_bytes(cluster, "trimmed-1") == 0, "the advice of delete-records frees the partition")
    return []


@scenario(Tier.CI, nodes="Rbc,Rb", settings=STABLE_LEADERS | PROMPT_RETENTION | {"log.retention.check.interval.ms": "1000"})
def deleting_all_records_frees_a_single_segment_that_is_being_written(cluster: Cluster) -> list[str]:
    create(cluster, "busy", [3000])
    writer = Client(cluster.wait_for_leader("busy"), "writer")
    with repeating(lambda: writer.produce(frames.batch(), "busy", acks=-1)) as counts:
        wait_until(lambda: counts[0] > 0, "the writer has begun")
        must(cluster, "topic", "delete-records", "busy", "--all")
        wait_until(lambda: not any(any(node.data.glob(f"busy-0/{0:020}.log*")) for node in cluster.brokers), "both replicas free the segment")
    return []


@scenario(Tier.PRODUCT, nodes="Rbc,Rb", settings=STABLE_LEADERS | PROMPT_RETENTION | TWO_IN_SYNC | SLOW_FOLLOWER, timed=True)
def deleting_all_records_frees_a_segment_that_grows_while_its_follower_catches_up(cluster: Cluster) -> list[str]:
    """The leader ends its segment only when the deletion has passed half of it, which is after several steps here."""
    cluster.assign("busy", [1, 2])
    leader = cluster.wait_for_leader("busy")
    batch, writer = frames.random_batch(50_000), Client(leader, "writer")

    def write() -> None:
        for _ in range(40):
            writer.produce(batch, "busy", acks=1)

    write()
    words = [cluster.binary, "topic", "delete-records", "busy", "--all", "--timeout", "30000", "--bootstrap", cluster.bootstrap]
    with subprocess.Popen(words, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True) as command:
        wait_until(lambda: leader.log().count("records were deleted on request") > 1, "the command has read the log end offset")
        write()
        require(command.poll() is None, "the follower is still behind")
        require_equal("the warnings and the exit code", (command.communicate(timeout=120)[1], command.returncode), ("", 0))
    wait_until(lambda: not any(leader.data.glob(f"busy-0/{0:020}.log*")), "the leader frees the segment")
    return []


def delete_all_from_full_disks(cluster: Cluster, megabytes: tuple[int, ...]) -> list[str]:
    """Followers that are full leave their leaders with records above the high watermark."""
    with drives(cluster, *([size] for size in megabytes)) as paths:
        cluster.start()
        cluster.assign("logs", [node.id for node in cluster.nodes])
        batch, writers = frames.random_batch(200_000), [Client(node, "writer") for node in cluster.nodes]
        with repeating(lambda: [writer.produce(batch, "logs") for writer in writers]):
            wait_until(lambda: any("directory is full" in node.log() for node in cluster.nodes), "a disk is full")
            time.sleep(3)  # The leader goes on if it has room.
        done = cluster.run("topic", "delete-records", "logs", "--all", seconds=120)
        require(done.returncode == 0 and "not committed" not in done.stderr, f"the deletion is complete: {done}")
        wait_until(lambda: max(map(use_of, paths)) < 0.3, "every replica has freed its segment")
    return []


@scenario(Tier.PRODUCT, needs=[Need.NAMESPACES], nodes="Rbc,Rb", settings=PROMPT_RETENTION | TWO_IN_SYNC, start=False)
def deleting_all_records_frees_the_leader_of_a_full_follower(cluster: Cluster) -> list[str]:
    return delete_all_from_full_disks(cluster, (400, 120))


@scenario(Tier.PRODUCT, needs=[Need.NAMESPACES], nodes="Rbc,Rb,Rb", settings=PROMPT_RETENTION | TWO_IN_SYNC, start=False)
def deleting_all_records_frees_three_full_disks(cluster: Cluster) -> list[str]:
    return delete_all_from_full_disks(cluster, (150, 150, 150))


@scenario(Tier.PRODUCT, nodes="Abc,Ab", settings=PROMPT_RETENTION)
def sizes_and_the_advice_on_retention_work_against_kafka(cluster: Cluster) -> list[str]:
    check_sizes(cluster)
    check_one_segment(cluster)
    return []


@scenario(Tier.PRODUCT, needs=[Need.CHROMIUM], nodes="Rbc", settings=PROMPT_RETENTION | ACTIONS, start=False)
def the_console_names_the_command_that_frees_a_single_segment(cluster: Cluster) -> list[str]:
    open_metrics_ports(cluster)
    cluster.start()
    create(cluster, "orders", [200, 1], "--config", "retention.bytes=1000000")
    with console_of(cluster) as console:
        console.visit("topics/orders/config")
        Dialog(console.browser, "Edit retention.bytes").fill(value="100000").submit("in partition 0, which appears", ONE_SEGMENT)
        run_copied(cluster, console.browser.evaluate("document.querySelector('dialog .outcome code').textContent"))
    wait_until(lambda: stored_bytes(cluster, "orders-0") == 0, "the advice frees the partition")
    require(stored_bytes(cluster, "orders-1") > 0, "the other partition keeps its record")
    return []
