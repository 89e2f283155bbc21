"""`ringmain consume` during a rolling restart and an outage, and beside other clients."""

from __future__ import annotations

import contextlib
import subprocess
from pathlib import Path

from tests.harness.checks import PATIENCE, difference, must, require, wait_until
from tests.harness.nodes import Cluster, end_with_parent
from tests.harness.numbered_topic import create, numbers, write
from tests.harness.scenario import Need, Tier, scenario


@scenario(Tier.CI, nodes="Rbc,Rb", settings={"group.initial.rebalance.delay.ms": "0"})
def a_consumer_outlasts_its_bootstrap_broker(cluster: Cluster) -> list[str]:
    follower, leader = cluster.brokers
    cluster.assign("__consumer_offsets", [follower.id])
    create(cluster, leader.id, follower.id)
    write(cluster, 1, 1)
    command = [cluster.binary, "consume", "t", "--count", "2", "--bootstrap", leader.address]
    consumers = []
    with contextlib.ExitStack() as stack:
        for words in (command, [*command, "--group", "g"]):
            consumer = subprocess.Popen(words, stdout=subprocess.PIPE, text=True, preexec_fn=end_with_parent)
            stack.callback(consumer.kill)
            assert consumer.stdout is not None
            consumer.stdout.readline()
            consumers.append(consumer)
        leader.kill()
        cluster.wait_for_leader("t", other_than=leader)
        write(cluster, 2, 2)
        results = [(consumer.communicate(timeout=60)[0], consumer.returncode) for consumer in consumers]
    return [f"output and exit code: {result}" for result in results if result != (numbers(2, 2), 0)]


@scenario(Tier.CI, nodes="Rbc")
def a_consumer_waits_for_the_cluster_until_its_timeout(cluster: Cluster) -> list[str]:
    must(cluster, "produce", "t", text="first\n")

    def consume(seconds: int, *options: str) -> subprocess.Popen[str]:
        words = [cluster.binary, "consume", "t", "--count", "2", "--bootstrap", cluster.bootstrap, "--timeout", str(seconds * 1000), *options]
        consumer = subprocess.Popen(words, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, preexec_fn=end_with_parent)
        cluster.loads.append(consumer)
        require(consumer.stdout is not None and consumer.stdout.readline() == "first\n", "it prints the first record")
        return consumer

    patient, impatient = [consume(PATIENCE), consume(PATIENCE, "--group", "g")], [consume(4), consume(4, "--group", "h")]
    cluster.node(1).kill()
    problems = difference("exit codes after the timeout", [consumer.wait(PATIENCE) for consumer in impatient], [1, 1])
    cluster.node(1).start()
    must(cluster, "produce", "t", text="second\n")
    results = [(consumer.communicate(timeout=PATIENCE)[0], consumer.returncode) for consumer in patient]
    return problems + difference("output and exit codes", results, [("second\n", 0)] * 2)


def run_in_background(cluster: Cluster, name: str, *words: str) -> Path:
    """Returns the file with its output."""
    path = cluster.folder / name
    with path.open("w") as output:
        cluster.loads.append(subprocess.Popen(words, stdout=output, stderr=subprocess.STDOUT, text=True, preexec_fn=end_with_parent))
    return path


@scenario(Tier.CI, nodes="Rbc,Rb", settings={"share.coordinator.state.topic.num.partitions": "1"})
def a_share_consumer_and_a_watch_outlast_their_bootstrap_broker(cluster: Cluster) -> list[str]:
    other, first = cluster.brokers
    for topic in ("__consumer_offsets", "__share_group_state"):
        cluster.assign(topic, [other.id])
    cluster.assign("t", [first.id, other.id])
    must(cluster, "config", "alter", "group", "workers", "--set", "share.auto.offset.reset=earliest")
    must(cluster, "produce", "t", text="first\n")
    must(cluster, "consume", "t", "--group", "g", "--exit")
    share = run_in_background(cluster, "share", cluster.binary, "consume", "t", "--share", "workers", "--bootstrap", first.address)
    watch = run_in_background(cluster, "watch", cluster.binary, "group", "lag", "g", "--interval", "500", "--bootstrap", first.address)
    wait_until(lambda: "first" in share.read_text() and "max lag" in watch.read_text(), "both have started")
    first.stop()
    must(cluster, "produce", "t", text="second\n")
    wait_until(lambda: "second" in share.read_text(), "the share consumer reads from the new leader")
    wait_until(lambda: ["g", "t", "0", "1"] in [line.split()[:4] for line in watch.read_text().splitlines()], "the watch shows the lag")
    return []


def share_a_group(cluster: Cluster, group: str, *commands: list[str]) -> list[str]:
    """The first member is the group's leader. It reads both partitions, then one, and both again when the other has left."""

    def produce(step: str) -> None:
        for partition in "01":
            must(cluster, "produce", group, "--partition", partition, text=f"{step}{partition}\n")

    def wait_for_records(count: int) -> list[str]:
        wait_until(lambda: sum(len(path.read_text().split()) for path in outputs) >= count, f"{count} records are printed in {group}")
        return ["".join(sorted(word[0] for word in path.read_text().split())) for path in outputs]

    def has_two_owners() -> bool:
        rows = [line.split() for line in cluster.run("group", "describe", group).stdout.splitlines()]
        return all(any(row[:1] == [group] and client in "".join(row) for row in rows) for client in ("rdkafka", "ringmain"))

    cluster.create(group, partitions=2, replicas=1)
    produce("a")
    outputs = [run_in_background(cluster, f"{group}-first", *commands[0])]
    wait_for_records(2)
    outputs.append(run_in_background(cluster, f"{group}-second", *commands[1]))
    wait_until(has_two_owners, "each member has a partition")
    produce("b")
    wait_for_records(4)
    cluster.loads[-1].terminate()
    cluster.loads[-1].wait(PATIENCE)
    produce("c")
    return difference(f"the records of the members of {group}", wait_for_records(6), ["aabcc", "b"])


@scenario(Tier.CI, needs=[Need.KCAT], nodes="Rbc", settings={"offsets.topic.replication.factor": "1"})
def a_consumer_shares_a_group_with_librdkafka(cluster: Cluster) -> list[str]:
    def ours(name: str) -> list[str]:
        return [cluster.binary, "consume", name, "--group", name, "--bootstrap", cluster.bootstrap]

    def kcat(name: str) -> list[str]:
        return ["kcat", "-b", cluster.bootstrap, "-q", "-u", "-X", "auto.offset.reset=earliest", "-G", name, name]

    return share_a_group(cluster, "g", ours("g"), kcat("g")) + share_a_group(cluster, "h", kcat("h"), ours("h"))
