"""Real clients and stream processors move to a mirror's destination, and Apache Kafka takes over its log directories."""

from __future__ import annotations

import json
import os
import subprocess
from collections.abc import Sequence
from pathlib import Path

from tests.cluster.groups import recipes, streams_groups
from tests.harness import wire
from tests.harness.cache import locked
from tests.harness.checks import PATIENCE, difference, must, require, require_equal, wait_until
from tests.harness.covered_log import CODECS
from tests.harness.migration import switch
from tests.harness.mirror import ONE_NODE, Mirror, second_cluster
from tests.harness.nodes import JAVA, STABLE_LEADERS, TOP, Cluster, end_with_parent, wait_for
from tests.harness.programs import compiled
from tests.harness.scenario import Need, Tier, scenario

SOURCES = "tests/interop/clients"
BUILT = TOP / "build/programs" / SOURCES
CLIENTS = {  # tests/interop/README.md has their commands
    "java": [*JAVA, f"{TOP}/{SOURCES}/java/Client.java"],
    "librdkafka": [f"{BUILT}/c/client"],
    "franz-go": [f"{BUILT}/go"],
}
NEEDS = [Need.KAFKA, Need.LIBRDKAFKA, Need.GO]
SETTINGS = ONE_NODE | STABLE_LEADERS | {"auto.leader.rebalance.enable": "false"}
TOPIC, PARTITIONS, ELECTIONS = "orders", 2, 50


def build_clients() -> None:
    compiled(f"{SOURCES}/c/client.c", "-lrdkafka", "-lcrypto")
    with locked(BUILT / "go"):
        subprocess.run(["go", "build", "-o", BUILT / "go", "."], cwd=TOP / SOURCES / "go", check=True)


def launch(cluster: Cluster, name: str, command: Sequence[str], **environment: str) -> subprocess.Popen[str]:
    """Its output is in NAME.out and NAME.log."""
    with (cluster.folder / f"{name}.out").open("w") as output, (cluster.folder / f"{name}.log").open("w") as log:
        process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=output, stderr=log, text=True, cwd=cluster.folder,
                                   env=os.environ | environment, preexec_fn=end_with_parent)
    cluster.loads.append(process)
    return process


def commit(cluster: Cluster, values: Sequence[object], *options: str) -> None:
    """One transaction for each partition, so that the copy has offsets to cover."""
    for partition in range(PARTITIONS):
        lines = "".join(f"{value}\n" for value in values[partition::PARTITIONS])
        must(cluster, "produce", TOPIC, "--partition", str(partition), "--transactional-id", "writer", *options, text=lines)


def committed_records(cluster: Cluster, count: int) -> list[str]:
    """Each as "PARTITION OFFSET VALUE". It waits for `count`, because markers are written after a commit has returned."""
    lines = must(cluster, "consume", TOPIC, "--isolation", "committed", "--count", str(count), "--json").splitlines()
    return sorted(f"{row['partition']} {row['offset']} {row['value']}" for row in map(json.loads, lines))


def started_mirror(source: Cluster, settings: dict[str, str] | None = None) -> Mirror:
    mirror = Mirror(source, second_cluster(source, settings=SETTINGS | (settings or {})))
    mirror.start()
    return mirror


class Groups:
    """A group of one member for each client. A member commits all that it has printed."""

    def __init__(self, cluster: Cluster) -> None:
        self.folder = cluster.folder
        self.members = [
            launch(cluster, name, [*command, "group", cluster.node(1).address, TOPIC, name, "range"], SESSION_MS="60000")
            for name, command in CLIENTS.items()
        ]

    def records(self, name: str) -> list[str]:
        return [line[2:] for line in (self.folder / f"{name}.out").read_text().splitlines() if line.startswith("R ")]

    def wait_for(self, count: int) -> None:
        for name in CLIENTS:
            wait_until(lambda: len(self.records(name)) >= count, f"{name} has read {count} records")  # noqa: B023

    def stop(self) -> None:
        for member in self.members:
            member.terminate()
            member.wait(PATIENCE)


def elect(cluster: Cluster, replicas: list[int]) -> None:
    """Makes the first of them the leader of partition 0."""
    address = (cluster.node(1).host, cluster.node(1).port)
    asked = wire.one(TimeoutMs=30000, Name=TOPIC, PartitionIndex=0, Replicas=replicas)
    require_equal("the reassignment's error", wire.call(address, "AlterPartitionReassignments", asked, 0)["ErrorCode"], 0)

    def is_elected() -> bool:
        wire.call(address, "ElectLeaders", {"TopicPartitions": [{"Topic": TOPIC, "Partitions": [0]}]})
        return cluster.leader(TOPIC) is cluster.node(replicas[0])

    wait_until(is_elected, f"broker {replicas[0]} leads")


@scenario(Tier.PRODUCT, nodes="Abc,Ab", needs=NEEDS, settings=SETTINGS, prepare=build_clients, seconds=900)
@scenario(Tier.PRODUCT, nodes="Rbc,Rb", needs=NEEDS, settings=SETTINGS, prepare=build_clients, seconds=900)
def groups_move_after_many_elections(source: Cluster) -> list[str]:
    """The groups have committed with leader epochs far above the destination's, and have records left to read."""
    source.assign(TOPIC, [1, 2], partitions=PARTITIONS)
    mirror = started_mirror(source)
    for number in range(ELECTIONS):
        elect(source, [1, 2] if number % 2 else [2, 1])
        commit(source, range(4 * number, 4 * number + 4))
    count = 4 * ELECTIONS
    before = Groups(source)
    before.wait_for(count)
    before.stop()
    commit(source, range(count, count + 20))
    copied = committed_records(source, count + 20)
    mirror.promote()
    after = Groups(mirror.destination)
    after.wait_for(20)
    commit(mirror.destination, range(count + 20, count + 40))
    after.wait_for(40)
    after.stop()
    expected = committed_records(mirror.destination, count + 40)
    require_equal("the records that the copy lacks", set(copied) - set(expected), set())
    return [line for name in CLIENTS for line in difference(name, sorted(before.records(name) + after.records(name)), expected)]


@scenario(Tier.PRODUCT, nodes="Rbc", needs=NEEDS, settings=SETTINGS, prepare=build_clients)
def clients_do_not_retry_a_produce_to_a_mirrored_topic(source: Cluster) -> list[str]:
    """A client that retries gives up after two minutes at the earliest. Only Java shows the broker's message."""
    source.create(TOPIC, replicas=1)
    must(source, "produce", TOPIC, text="copied\n")
    mirror = started_mirror(source)
    mirror.wait_until_copied()
    (file := source.folder / "record").write_text("local")
    problems = []
    for name, text in (("java", mirror.name), ("librdkafka", "Policy violation"), ("franz-go", "POLICY_VIOLATION")):
        for acks in ("all", "1"):
            command = [*CLIENTS[name], "produce", mirror.destination.bootstrap, TOPIC, str(file), "none", acks]
            done = subprocess.run(command, capture_output=True, text=True, timeout=60)
            if done.returncode != 1 or text not in done.stderr:
                problems.append(f"{name} with acks={acks} ends with {done.returncode}: {done.stderr[-600:]}")
    return problems + difference("the copy", must(mirror.destination, "consume", TOPIC, "--exit"), "copied\n")


@scenario(Tier.PRODUCT, nodes="Abc", settings=SETTINGS | streams_groups.SETTINGS, seconds=900)
@scenario(Tier.PRODUCT, nodes="Rbc", needs=[Need.KAFKA], settings=SETTINGS | streams_groups.SETTINGS, seconds=900)
def an_exactly_once_streams_application_moves_with_its_state(source: Cluster) -> list[str]:
    """It is closed while records arrive, and restores its store from the copied changelog."""
    before = streams_groups.WordCounts(source)
    before.create_topics("app")
    mirror = started_mirror(source, streams_groups.SETTINGS)
    before.ask("start old app exactly_once_v2")
    before.count_more()
    for number in range(20):
        must(source, "produce", "app-lines", "--partition", str(number % 4), text=" ".join(streams_groups.WORDS))
        before.sent.update(streams_groups.WORDS)
        if number == 15:
            require_equal("closing the application", before.ask("close old"), "true")
    mirror.promote()
    after = streams_groups.WordCounts(mirror.destination)
    after.sent = before.sent
    after.ask("start new app exactly_once_v2")
    after.count_more()
    return difference("the application's failure", after.ask("failure new"), "none")


class FlinkJob:
    """The manual's recipe, with checkpoints. It has no group, so only a checkpoint has its offsets."""

    def __init__(self, cluster: Cluster, *options: str) -> None:
        self.cluster, self.checkpoints = cluster, cluster.folder / "checkpoints"
        (cluster.folder / "totals.sql").write_text(recipes.blocks("sql")[0].replace("localhost:9092", cluster.bootstrap))
        settings = ("interval=1s", f"dir={self.checkpoints.as_uri()}", "num-retained=1000")
        command = recipes.flink_command(cluster, *(f"-Dexecution.checkpointing.{setting}" for setting in settings), *options)
        self.process = launch(cluster, "flink", command, FLINK_CONF_DIR=str(cluster.folder))

    def totals(self) -> list[int]:
        return [json.loads(line)["cents"] for line in must(self.cluster, "consume", "totals", "--exit").splitlines()]

    def expect_totals(self, count: int) -> None:
        """Each order has one cent, so a job that starts over repeats totals."""
        wait_for(lambda: len(self.totals()) >= count or self.process.poll() is not None, 600, 1)
        require_equal("the totals", self.totals(), list(range(1, count + 1)))

    def completed(self) -> list[Path]:
        return sorted(self.checkpoints.glob("*/chk-*/_metadata"), key=lambda path: int(path.parent.name.removeprefix("chk-")))

    def kill_after_checkpoint(self) -> Path:
        count = len(self.completed()) + 2  # the next one may have begun already
        wait_until(lambda: len(self.completed()) >= count, "Flink has taken a checkpoint")
        self.process.kill()
        self.process.wait()
        return self.completed()[-1].parent


@scenario(Tier.PRODUCT, nodes="Rbc", needs=[Need.KAFKA, Need.NAMESPACES], settings=SETTINGS, seconds=1800, prepare=recipes.flink)
def a_flink_job_resumes_from_its_checkpoint(source: Cluster) -> list[str]:
    orders = ['{"customer":"a","cents":1}'] * 10
    source.create(TOPIC, partitions=PARTITIONS, replicas=1)
    source.create("totals", replicas=1)
    mirror = started_mirror(source)
    for _ in range(3):
        commit(source, orders)
    job = FlinkJob(source)
    job.expect_totals(30)
    checkpoint = job.kill_after_checkpoint()
    commit(source, orders)
    mirror.promote()
    source.node(1).stop()
    commit(mirror.destination, orders)
    job = FlinkJob(mirror.destination, f"-Dexecution.state-recovery.path={checkpoint.as_uri()}")
    job.expect_totals(50)
    job.kill_after_checkpoint()
    job.expect_totals(50)
    return []


@scenario(Tier.PRODUCT, nodes="Rbc", needs=NEEDS, settings=SETTINGS, prepare=build_clients, seconds=900)
def apache_kafka_serves_the_promoted_copy(source: Cluster) -> list[str]:
    """Also after it has recovered the logs from their start."""
    source.create(TOPIC, partitions=PARTITIONS, replicas=1)
    commit(source, ["deleted"] * 4)
    must(source, "topic", "delete-records", TOPIC, "--before-offset", "2")
    mirror = started_mirror(source)
    for codec in CODECS:
        commit(source, [f"{codec}-{number:050}" for number in range(20)], "--compression", codec)
    expected = committed_records(source, 100)
    mirror.promote()
    mirror.stop()
    destination, node = mirror.destination, mirror.destination.node(1)
    switch(node, "A", {})
    require_equal("the records on Apache Kafka", committed_records(destination, 100), expected)
    commit(destination, range(10))
    expected = committed_records(destination, 110)
    require(node.stop(), "Apache Kafka stops")
    for name in (".kafka_cleanshutdown", "recovery-point-offset-checkpoint"):
        (node.data / name).unlink()
    node.start()
    groups = Groups(destination)
    groups.wait_for(110)
    groups.stop()
    return [line for name in CLIENTS for line in difference(name, sorted(groups.records(name)), expected)]
