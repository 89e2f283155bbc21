"""Streams groups (KIP-1071) with real Kafka Streams applications (WordCounts.java), also beside Apache Kafka's brokers."""

from __future__ import annotations

import json
import subprocess
from collections import Counter
from collections.abc import Callable
from typing import Any

from tests.harness.checks import difference
from tests.harness.nodes import JAVA, Cluster, Node, end_with_parent, wait_for
from tests.harness.programs import compile_java
from tests.harness.scenario import Tier, scenario

PATIENCE_S = 180
WORDS = [f"word{number}" for number in range(12)]
TASKS = [f"{subtopology}_{partition}" for subtopology in range(2) for partition in range(4)]
SETTINGS = {
    "offsets.topic.num.partitions": "1",
    "transaction.state.log.num.partitions": "1",
    "group.streams.heartbeat.interval.ms": "500",
    "group.streams.min.heartbeat.interval.ms": "500",
    "group.streams.initial.rebalance.delay.ms": "500",
}
STATIC = {
    "group.streams.session.timeout.ms": "600000",
    "group.streams.max.session.timeout.ms": "600000",
    "group.streams.task.offset.interval.ms": "500",
    "group.streams.min.task.offset.interval.ms": "500",
    "group.streams.num.standby.replicas": "1",
    "group.streams.rack.aware.assignment.tags": "zone",  # the instances lack it, and run all the same
}


class WordCounts:
    def __init__(self, cluster: Cluster) -> None:
        folder = compile_java(cluster, "WordCounts")
        command = [*JAVA[:-1], f"{JAVA[-1]}:{folder}", "WordCounts", cluster.bootstrap, folder]
        self.cluster = cluster
        self.sent: Counter[str] = Counter()
        self.errors = cluster.folder / "word-counts.log"
        with self.errors.open("w") as log:
            self.process = subprocess.Popen(
                command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, text=True, preexec_fn=end_with_parent
            )
        cluster.loads.append(self.process)

    def ask(self, command: str) -> str:
        assert self.process.stdin and self.process.stdout
        print(command, file=self.process.stdin, flush=True)
        reply: str = self.process.stdout.readline()
        if not reply:
            raise RuntimeError(f"'{command}' failed: {self.errors.read_text()[-2000:]}")
        return reply.strip()

    def expect(self, what: str, condition: Callable[[], bool]) -> None:
        if not wait_for(condition, PATIENCE_S, 0.3):
            raise RuntimeError(f"not after {PATIENCE_S} s: {what}; {self.cluster.run('group', 'describe', 'app').stdout}")

    def expect_failure(self, name: str, text: str) -> None:
        self.expect(f"{name} fails", lambda: self.ask(f"failure {name}") != "none")
        if text not in (failure := self.ask(f"failure {name}")):
            raise RuntimeError(f"{name} fails without '{text}': {failure}")

    def create_topics(self, application: str) -> None:
        for topic in ("lines", "counts"):
            self.cluster.create(f"{application}-{topic}", partitions=4, replicas=len(self.cluster.brokers))

    def tasks(self, role: str, *names: str) -> list[list[str]]:
        return [self.ask(f"{role} {name}").split() for name in names]

    def expect_running(self, *names: str) -> None:
        def has_split_evenly() -> bool:
            active = self.tasks("active", *names)
            is_even = {len(tasks) for tasks in active} == {len(TASKS) // len(names)}
            is_running = all(self.ask(f"state {name}") == "RUNNING" for name in names)
            return is_even and is_running and sorted(task for tasks in active for task in tasks) == TASKS

        self.expect(f"{names} run all tasks", has_split_evenly)

    def count_more(self) -> None:
        """Every count from 1 up must appear once, so a lost store or a repeated record shows."""
        for partition in range(4):
            self.cluster.run("produce", "app-lines", "--partition", str(partition), text=" ".join(WORDS)).check_returncode()
            self.sent.update(WORDS)
        expected = sorted(f"{word} {count + 1}" for word, total in self.sent.items() for count in range(total))

        def read() -> list[str]:
            return sorted(self.cluster.run("consume", "app-counts", "--exit", "--isolation", "committed").stdout.splitlines())

        self.expect("the words are counted", lambda: len(read()) >= len(expected))
        if (counts := read()) != expected:
            raise RuntimeError(f"the counts are {counts}")


def members_of(group: dict[str, Any]) -> list[dict[str, Any]]:
    """Without the task offsets, which change, and which a new coordinator does not know."""
    return sorted((member | {"task_offsets": []} for member in group["members"]), key=lambda member: str(member["id"]))


def move_coordinator(cluster: Cluster, to: Node) -> None:
    replicas = [to.id, *(node.id for node in cluster.brokers if node is not to)]
    plan = cluster.folder / "plan.json"
    plan.write_text(json.dumps({"version": 1, "partitions": [{"topic": "__consumer_offsets", "partition": 0, "replicas": replicas}]}))
    cluster.kafka("reassign.ReassignPartitionsCommand", "--reassignment-json-file", str(plan), "--execute").check_returncode()

    def has_moved() -> bool:
        cluster.run("cluster", "elect", "__consumer_offsets")
        return cluster.leader("__consumer_offsets") is to

    if not wait_for(has_moved, PATIENCE_S, 0.5):
        raise RuntimeError(f"node {to.id} does not become the coordinator")


def check_descriptions(cluster: Cluster, counts: WordCounts) -> list[str]:
    counts.expect("the group is stable", lambda: cluster.query("group", "describe", "app")[0]["state"] == "Stable")
    group, problems = cluster.query("group", "describe", "app")[0], []
    for role in ("active", "standby"):
        if sorted(member[f"{role}_tasks"] for member in group["members"]) != sorted(counts.tasks(role, "one", "two")):
            problems.append(f"ringmain group describe has other {role} tasks than the instances: {group}")
    if group["type"] != "streams" or len(group["offsets"]) != len(TASKS) or not all(row["member"] for row in group["offsets"]):
        problems.append(f"ringmain group describe lacks the type or a partition's owner: {group}")
    if [one["group"] for one in cluster.query("group", "list", "--type", "streams")] != ["app"]:
        problems.append("ringmain group list --type streams does not list the group")
    told = cluster.kafka("streams.StreamsGroupCommand", "--describe", "--group", "app", "--members", "--verbose", seconds=PATIENCE_S)
    if told.stdout.count("TARGET-ACTIVE") != len(group["members"]):
        problems.append(f"kafka-streams-groups does not show the members: {told.stdout} {told.stderr}")
    return problems


@scenario(Tier.PRODUCT, nodes="Rbc,Rbc,Rbc", settings=SETTINGS, seconds=900)
def a_streams_application_scales_out_and_outlives_its_coordinator(cluster: Cluster) -> list[str]:
    counts = WordCounts(cluster)
    counts.create_topics("app")
    cluster.run("config", "alter", "group", "app", "--set", "streams.num.standby.replicas=1").check_returncode()
    counts.ask("start one app exactly_once_v2")
    counts.expect_running("one")
    counts.count_more()

    counts.ask("start two app exactly_once_v2")
    counts.expect_running("one", "two")
    stateful = [[task for task in tasks if task.startswith("1_")] for tasks in counts.tasks("active", "two", "one")]
    counts.expect("each instance has standbys of the other's stores", lambda: counts.tasks("standby", "one", "two") == stateful)
    counts.expect("queries are routed to both instances", lambda: {counts.ask(f"host one {word}") for word in WORDS} == {"one", "two"})
    counts.count_more()
    problems = check_descriptions(cluster, counts)

    before = cluster.query("group", "describe", "app")[0]
    coordinator = cluster.node(before["coordinator"])
    coordinator.kill()
    cluster.wait_for_leader("__consumer_offsets", other_than=coordinator)
    coordinator.start()
    counts.count_more()
    if members_of(after := cluster.query("group", "describe", "app")[0]) != members_of(before):
        problems.append(f"the new coordinator has changed the members from {before['members']} to {after['members']}")

    counts.ask("close one")
    counts.expect_running("two")
    counts.count_more()
    return problems + [f"{name}: {failure}" for name in ("one", "two") if (failure := counts.ask(f"failure {name}")) != "none"]


@scenario(Tier.PRODUCT, nodes="Rbc", settings=SETTINGS, seconds=900)
def a_streams_application_learns_why_it_must_stop(cluster: Cluster) -> list[str]:
    counts = WordCounts(cluster)
    counts.ask("start early absent at_least_once")
    counts.expect_failure("early", "MissingSourceTopicException: Missing source topics: Source topics absent-lines are missing.")

    counts.create_topics("uneven")
    cluster.create("uneven-store-changelog", partitions=3, replicas=1)
    counts.ask("start uneven uneven at_least_once")
    counts.expect_failure("uneven", "TopologyException")

    counts.create_topics("app")
    for name in ("one", "two"):
        counts.ask(f"start {name} app at_least_once")
    counts.expect_running("one", "two")
    cluster.run("produce", "app-lines", text="fatal").check_returncode()
    counts.expect("both instances stop", lambda: {counts.ask(f"state {name}") for name in ("one", "two")} == {"ERROR"})
    return []


@scenario(Tier.PRODUCT, nodes="Rbc", settings=SETTINGS | STATIC, seconds=900)
def a_static_streams_instance_restarts_without_a_rebalance(cluster: Cluster) -> list[str]:
    def describe() -> dict[str, Any]:
        return dict(cluster.query("group", "describe", "app")[0])

    def has_standby_offsets(member: dict[str, Any]) -> bool:
        return any(row["task"] in member["standby_tasks"] and row["offset"] for row in member["task_offsets"])

    counts, names = WordCounts(cluster), ("static-one", "static-two")
    counts.create_topics("app")
    for count, name in enumerate(names, 1):
        counts.ask(f"start {name} app at_least_once")
        counts.expect_running(*names[:count])
        counts.count_more()
    counts.expect("both instances report offsets", lambda: all(map(has_standby_offsets, describe()["members"])))
    counts.expect("the group is stable", lambda: describe()["state"] == "Stable")
    before = (describe()["epoch"], counts.tasks("active", *names))

    counts.ask("stop static-one")
    counts.expect("the member stays in the group", lambda: -2 in [member["epoch"] for member in describe()["members"]])
    counts.ask("start static-one app at_least_once")
    counts.expect_running(*names)
    counts.count_more()
    problems = difference("the epoch and the tasks", (describe()["epoch"], counts.tasks("active", *names)), before)

    counts.ask("close static-one")
    counts.expect_running("static-two")
    counts.count_more()
    return problems + [f"{name}: {failure}" for name in names if (failure := counts.ask(f"failure {name}")) != "none"]


@scenario(Tier.PRODUCT, nodes="Rbc,Ab", settings={**SETTINGS, "offsets.topic.replication.factor": "2"}, seconds=900)
def a_live_streams_group_moves_between_apache_kafka_and_ringmain(cluster: Cluster) -> list[str]:
    counts, problems = WordCounts(cluster), []
    counts.create_topics("app")
    counts.ask("start one app at_least_once")
    counts.expect_running("one")
    for names in (["one", "two"], ["two"], ["two", "three"]):
        counts.ask("close one" if len(names) == 1 else f"start {names[-1]} app at_least_once")
        counts.expect_running(*names)
        counts.count_more()
        counts.expect("the group is stable", lambda: cluster.query("group", "describe", "app")[0]["state"] == "Stable")
        before = cluster.query("group", "describe", "app")[0]
        other = next(node for node in cluster.brokers if node.id != before["coordinator"])
        move_coordinator(cluster, other)
        counts.count_more()
        after = cluster.query("group", "describe", "app")[0]
        if (after["coordinator"], after["epoch"], members_of(after)) != (other.id, before["epoch"], members_of(before)):
            problems.append(f"the move to node {other.id} has changed {before} to {after}")
    return problems
