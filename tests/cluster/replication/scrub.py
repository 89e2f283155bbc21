"""Scrubbing: flipped bits that no broker would meet otherwise are found and repaired."""

from __future__ import annotations

import json
import shutil
import subprocess

from tests.harness.browser import Browser
from tests.harness.checks import must, require, require_equal, wait_until
from tests.harness.monitoring import metrics, open_metrics_ports, url_of
from tests.harness.nodes import STABLE_LEADERS, Cluster, Node
from tests.harness.scenario import Need, Tier, scenario
from tests.harness.secure import secure
from tests.harness.topics import compare

RECORDS = [f"record-{number:03}-{'x' * 9000}" for number in range(400)]


def fill(cluster: Cluster, replicas: list[int]) -> None:
    """Four segments of 100 records each."""
    cluster.assign("t", replicas, "--config", "segment.bytes=1048576")
    for first in range(0, len(RECORDS), 100):
        must(cluster, "produce", "t", text="\n".join(RECORDS[first : first + 100]) + "\n")
    cluster.wait_for_isr("t", len(replicas))
    require_equal("what a pass finds in intact logs", sum(scrub(cluster).values()), 0)


def flip(node: Node, number: int) -> None:
    for path in node.data.glob("t-0/*.log"):
        position = path.read_bytes().find(RECORDS[number].encode())
        if position >= 0:
            with path.open("r+b") as segment:
                segment.seek(position)
                segment.write(b"R")
            return
    raise RuntimeError(f"node {node.id} lacks record {number}")


def scrub(cluster: Cluster, *options: str) -> dict[int, int]:
    """The number of damaged ranges that each broker has found."""
    return {row["broker"]: row["found"] for row in json.loads(must(cluster, "scrub", "--json", *options))["brokers"]}


def changed_records(cluster: Cluster) -> list[int]:
    command = ["kcat", "-b", cluster.brokers[0].address, "-C", "-t", "t", "-q", "-c", str(len(RECORDS))]
    lines = subprocess.run(command, capture_output=True, text=True, timeout=60, check=True).stdout.split()
    return [number for number, (line, record) in enumerate(zip(lines, RECORDS, strict=True)) if line != record]


def total(node: Node, name: str) -> float:
    return sum(value for key, value in metrics(node).items() if key.startswith(name))


@scenario(Tier.CI, needs=[Need.KCAT], settings=STABLE_LEADERS)
def scrub_repairs_a_flipped_bit_in_every_replica(cluster: Cluster) -> list[str]:
    fill(cluster, [1, 2, 3])
    flipped = {1: 150, 2: 399, 3: 10}
    for node in cluster.brokers:
        flip(node, flipped[node.id])
    require_equal("the changed records that kcat gets", changed_records(cluster), [flipped[cluster.wait_for_leader("t").id]])
    found = scrub(cluster, "--topic", "t")
    for node in cluster.brokers:  # A broker that takes over can find its flip in a follower's fetch before its own pass does.
        has_refused_fetch = any("api=Fetch" in line and "error=CORRUPT_MESSAGE" in line for line in node.log().splitlines())
        require(found[node.id] == 1 or (found[node.id] == 0 and has_refused_fetch), f"what is found: {found}")
    cluster.wait_for_isr("t", 3)
    require_equal("the changed records afterwards", changed_records(cluster), [])
    require_equal("what is found afterwards", scrub(cluster), {1: 0, 2: 0, 3: 0})
    cluster.node(3).stop()
    done = cluster.run("scrub")
    require(done.returncode == 1 and "Broker 3 was not verified" in done.stderr, f"a stopped broker is a failure: {done}")
    require_equal("one broker", scrub(cluster, "--broker", "2"), {2: 0})
    return []


@scenario(Tier.CI, needs=[Need.KCAT, Need.CHROMIUM], settings=STABLE_LEADERS, start=False)
def periodic_scrubbing_repairs_a_leader_and_the_console_shows_it(cluster: Cluster) -> list[str]:
    open_metrics_ports(cluster)
    cluster.start()
    fill(cluster, [1, 2, 3])
    leader = cluster.wait_for_leader("t")
    flip(leader, 10)
    must(cluster, "config", "alter", "broker", "", "--set", "ringmain.scrub.interval.ms=1000")
    wait_until(lambda: total(leader, "ringmain_replica_repairs_total") == 1, "the leader is repaired")
    require_equal("the changed records", changed_records(cluster), [])
    with Browser() as browser:
        browser.open(f"{url_of(leader)}#/nodes/{leader.id}")
        browser.wait_for_text(" ago", "1 found, 1 repaired")
    return []


@scenario(Tier.CI, needs=[Need.KCAT], settings=STABLE_LEADERS)
def followers_rejoin_despite_a_raised_epoch_on_the_leader(cluster: Cluster) -> list[str]:
    fill(cluster, [1, 2, 3])
    with sorted(cluster.node(1).data.glob("t-0/*.log"))[2].open("r+b") as segment:
        segment.seek(14)
        segment.write(b"\x01")
    follower = cluster.node(2)
    flip(follower, 50)
    require_equal("what is found", scrub(cluster, "--broker", "2"), {2: 1})
    cluster.wait_for_isr("t", 3)
    follower.stop()
    cluster.wait_for_isr("t", 2)
    shutil.rmtree(follower.data / "t-0")
    follower.start()
    cluster.wait_for_isr("t", 3)
    require_equal("what is found afterwards", scrub(cluster), {1: 0, 2: 0, 3: 0})
    require_equal("the changed records", changed_records(cluster), [])
    return []


def lower_an_epoch_while_a_follower_is_down(cluster: Cluster) -> Node:
    follower = cluster.node(1)
    must(cluster, "produce", "t", text="first\n")
    follower.stop()
    segment = cluster.wait_for_leader("t", other_than=follower).data / f"t-0/{0:020}.log"
    must(cluster, "produce", "t", text="second\n")
    wait_until(lambda: b"second" in segment.read_bytes(), "the batch is in the segment")
    position = segment.stat().st_size + 15  # the lowest byte of the next batch's epoch
    must(cluster, "produce", "t", text="third\n")
    must(cluster, "produce", "t", text="fourth\n")
    wait_until(lambda: b"third" in segment.read_bytes(), "the batch is in the segment")
    epoch = segment.read_bytes()[position]
    with segment.open("r+b") as file:
        file.seek(position)
        file.write(bytes([epoch & (epoch - 1)]))
    follower.start()
    return follower


@scenario(Tier.CI, settings=STABLE_LEADERS | {"auto.leader.rebalance.enable": "false"})
def a_lowered_epoch_is_copied_if_no_replica_has_it_intact(cluster: Cluster) -> list[str]:
    cluster.assign("t", [1, 2], "--config", "min.insync.replicas=1")
    lower_an_epoch_while_a_follower_is_down(cluster)
    cluster.wait_for_isr("t", 2)
    return compare(cluster, "t")


@scenario(Tier.CI, settings=STABLE_LEADERS | {"auto.leader.rebalance.enable": "false"})
def a_lowered_epoch_is_repaired_before_a_follower_copies_it(cluster: Cluster) -> list[str]:
    cluster.assign("t", [1, 2, 3])
    follower = lower_an_epoch_while_a_follower_is_down(cluster)
    wait_until(lambda: "truncating a corrupt replica" in cluster.node(2).log(), "the leader is repaired")
    require_equal("the truncated files", list(follower.data.glob("t-0/*.truncated")), [])
    cluster.wait_for_isr("t", 3)
    require_equal("the records", must(cluster, "consume", "t", "--exit").split(), ["first", "second", "third", "fourth"])
    return compare(cluster, "t")


@scenario(Tier.CI, settings=STABLE_LEADERS, start=False)
def periodic_scrubbing_keeps_the_minimum_isr(cluster: Cluster) -> list[str]:
    open_metrics_ports(cluster)
    cluster.start()
    fill(cluster, [1, 2, 3])
    must(cluster, "config", "alter", "topic", "t", "--set", "min.insync.replicas=2")
    cluster.node(3).stop()
    cluster.wait_for_isr("t", 2)
    follower = cluster.node(2)
    flip(follower, 10)
    must(cluster, "config", "alter", "broker", "", "--set", "ringmain.scrub.interval.ms=1000")
    repairs = "ringmain_replica_repairs_total"
    wait_until(lambda: total(follower, "ringmain_scrub_found_total") + total(follower, repairs) >= 2, "two passes find it")
    require_equal("the repairs", total(follower, repairs), 0)
    must(cluster, "config", "alter", "broker", "", "--set", "ringmain.scrub.interval.ms=0")
    require_equal("what the command repairs", scrub(cluster, "--broker", "2"), {2: 1})
    return []


@scenario(Tier.CI, nodes="Rbc,Rb")
def scrub_reports_a_stopped_broker_without_visible_topics(cluster: Cluster) -> list[str]:
    cluster.node(2).stop()
    wait_until(lambda: "Broker 2 was not verified. It is not running." in cluster.run("scrub").stderr, "broker 2 is named")
    require_equal("the exit status", cluster.run("scrub").returncode, 1)
    return []


@scenario(Tier.CI, needs=[Need.KCAT], nodes="Rbc", start=False)
def scrub_only_reports_a_single_replica(cluster: Cluster) -> list[str]:
    open_metrics_ports(cluster)
    cluster.start()
    fill(cluster, [1])
    node = cluster.node(1)
    flip(node, 150)
    done = cluster.run("scrub")
    require(done.returncode == 1 and "t-0 is damaged on broker 1" in done.stderr, f"the damage is reported: {done}")
    wait_until(lambda: total(node, "ringmain_damaged_partitions") == 1, "the metric counts it")
    require_equal("the changed records", changed_records(cluster), [150])
    require_equal("marks for a repair", list(node.data.glob("t-0/*.damaged")), [])
    for options, status in (["--topic", "absent"], 1), (["--topic", ""], 1), (["--broker", "7"], 1), (["t"], 2):
        require_equal(f"the exit status with {options}", cluster.run("scrub", *options).returncode, status)
    return []


@scenario(Tier.CI, nodes="Rbc", start=False)
def scrub_needs_alter_and_is_audited(cluster: Cluster) -> list[str]:
    security = secure(cluster, brokers="SASL_PLAINTEXT/PLAIN", controllers="SASL_PLAINTEXT/PLAIN")
    audit = cluster.node(1).folder / "audit.log"
    cluster.node(1).settings["ringmain.audit.file"] = str(audit)
    cluster.start()
    must(cluster, "acl", "add", "--allow-principal", "User:alice", "--operation", "Describe", "--cluster")
    denied = security.run(security.client("alice"), "scrub")
    require(denied.returncode == 1 and "needs Alter" in denied.stderr, f"alice may not scrub: {denied}")
    must(cluster, "acl", "add", "--allow-principal", "User:alice", "--operation", "Alter", "--cluster")
    wait_until(lambda: security.run(security.client("alice"), "scrub").returncode == 0, "alice may scrub")

    def results() -> set[str]:
        entries = map(json.loads, audit.read_text().split("\n")[:-1])
        return {entry["result"] for entry in entries if entry.get("command") == "scrub"}

    wait_until(lambda: results() == {"allowed", "denied"}, "both commands are audited")
    return []
