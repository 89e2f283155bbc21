"""Groups and transactions while their coordinators, and the partitions that they write to, change nodes."""

from __future__ import annotations

import collections
import os
import subprocess
import time

from tests.harness.nodes import TOP, Cluster, Node, wait_for
from scenarios import scenario

TRANSACT = TOP / "build/crash/transact"
GROUPS, TRANSACTIONS = "__consumer_offsets", "__transaction_state"


def build() -> None:
    TRANSACT.parent.mkdir(parents=True, exist_ok=True)
    source = TOP / "tests/interop/clients/c/transact.c"
    subprocess.run(["gcc", "-O2", "-o", str(TRANSACT), str(source), "-lrdkafka"], check=True, capture_output=True)


def committed(cluster: Cluster, topic: str) -> collections.Counter[str]:
    words = ["kcat", "-q", "-b", cluster.bootstrap, "-t", topic, "-C", "-e", "-X", "isolation.level=read_committed"]
    done = subprocess.run(words, capture_output=True, text=True, timeout=120, check=True)
    return collections.Counter(done.stdout.split())


class Transactions:
    """Consumes, transforms, produces and commits its offsets in transactions, every third of which is aborted."""

    def __init__(self, cluster: Cluster, name: str, count: int) -> None:
        self.cluster, self.out, self.count = cluster, f"{name}-out", count
        for topic in (f"{name}-in", self.out):
            cluster.create(topic, "--config", "min.insync.replicas=2", partitions=3)
        done = cluster.run("produce", f"{name}-in", text="".join(f"{i}\n" for i in range(count)))
        if done.returncode != 0:
            raise RuntimeError(f"the input is not taken: {done.stderr[-300:]}")
        build()
        self.process = subprocess.Popen(
            [str(TRANSACT), "transact", cluster.bootstrap, f"{name}-in", self.out, f"{name}-group", f"{name}-id", str(count)],
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            text=True,
            env={**os.environ, "TRANSACT_COUNTS_OFFSETS": "1", "TRANSACT_VERBOSE": "1"},
        )

    def is_running(self) -> bool:
        return self.process.poll() is None

    def end(self, seconds: float = 120) -> list[str]:
        """What is wrong with what a reader of committed records finds: nothing."""
        try:
            said, errors = self.process.communicate(timeout=seconds)
        except subprocess.TimeoutExpired:
            self.process.kill()
            said, errors = self.process.communicate()
        problems = []
        if said.strip() != f"transacted={self.count}":
            problems.append(f"the client says {said.strip()!r} {errors[-300:]}")
        if not wait_for(lambda: sum(committed(self.cluster, self.out).values()) >= self.count, 30, 1):
            problems.append("committed records stay hidden: a transaction was not ended")
        seen = committed(self.cluster, self.out)
        twice = sum(n > 1 for n in seen.values())
        if len(seen) != self.count or twice > 0:
            problems.append(f"{len(seen)} of {self.count} records, {twice} of them more than once")
        return problems


def leaders(cluster: Cluster, topic: str) -> collections.Counter[int]:
    answer = cluster.ask("topic", "describe", topic)
    return collections.Counter(p["leader"] for p in answer[0]["partitions"]) if answer else collections.Counter()


def busiest(cluster: Cluster, topic: str) -> Node:
    wait_for(lambda: len(leaders(cluster, topic)) > 0, 30, 0.2)  # the first client makes it
    return cluster.node(leaders(cluster, topic).most_common(1)[0][0])


@scenario
def s46_transactions_while_their_nodes_die(cluster: Cluster) -> list[str]:
    work = Transactions(cluster, "dying", 3000)
    for topic in (TRANSACTIONS, GROUPS, work.out):
        if not work.is_running():
            break
        time.sleep(2)
        node = busiest(cluster, topic)
        node.kill()
        time.sleep(3)
        node.start()
        cluster.wait_for_isr(work.out, len(cluster.brokers))
    return work.end()


@scenario
def s47_transactions_while_nodes_restart_in_good_order(cluster: Cluster) -> list[str]:
    work = Transactions(cluster, "rolled", 3000)
    for node in cluster.brokers:
        time.sleep(1)
        node.stop()
        node.start()
        cluster.wait_for_isr(work.out, len(cluster.brokers))
    return work.end()


@scenario
def s48_topic_deleted_while_its_transaction_is_decided(cluster: Cluster) -> list[str]:
    """Its leader is silent, so the marker waits; then there is nothing that could take it."""
    leader = cluster.brokers[-1]
    cluster.assign("deleted", [leader.id])
    problems = []
    words = [cluster.binary, "produce", "deleted", "--transactional-id", "lost", "--bootstrap", cluster.bootstrap]
    writer = subprocess.Popen(words, stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    assert writer.stdin is not None
    writer.stdin.write(b"x\n" * 1000)
    writer.stdin.flush()

    def state() -> str:
        answer = cluster.ask("txn", "describe", "lost")
        return str(answer[0]["state"]) if answer else ""

    if not wait_for(lambda: state() == "Ongoing", 20, 0.2):
        problems.append(f"the transaction has not begun: {state()}")
    leader.kill()
    writer.stdin.close()
    wait_for(lambda: state().startswith("Prepare"), 20, 0.2)
    cluster.run("topic", "delete", "deleted")
    if not wait_for(lambda: state().startswith("Complete"), 30, 0.5):
        problems.append(f"the transaction does not end: {state()}")
    writer.kill()
    writer.wait()
    leader.start()
    return problems


@scenario
def s49_groups_keep_their_offsets_when_they_move(cluster: Cluster) -> list[str]:
    cluster.create("grouped", partitions=1)
    cluster.run("produce", "grouped", text="x\n" * 100)
    groups = [f"moved-{i}" for i in range(30)]
    for number, group in enumerate(groups):
        cluster.run("consume", "grouped", "--group", group, "--count", str(number + 1))

    def offsets() -> list[int]:
        found = []
        for group in groups:
            answer = cluster.ask("group", "describe", group)
            found += [p["committed"] for p in answer[0]["offsets"]] if answer else []
        return found

    before = offsets()
    problems = [] if before == list(range(1, len(groups) + 1)) else [f"not committed: {before}"]
    for _ in range(2):
        node = busiest(cluster, GROUPS)
        node.kill()
        if not wait_for(lambda node=node: leaders(cluster, GROUPS)[node.id] == 0, 30, 0.2):  # type: ignore[misc]
            problems.append(f"groups stay with node {node.id}, which is dead")
        if not wait_for(lambda: offsets() == before, 30, 1):
            problems.append(f"offsets have changed: {offsets()}")
        node.start()
        cluster.wait_for_isr(GROUPS, len(cluster.brokers))
    return problems


@scenario
def s54_consumers_begin_while_the_coordinators_followers_hang(cluster: Cluster) -> list[str]:
    program = TRANSACT.with_name("resume")
    program.parent.mkdir(parents=True, exist_ok=True)
    subprocess.run(["gcc", "-o", str(program), str(TOP / "tests/cluster/resume.c"), "-lrdkafka"], check=True)
    cluster.create("resumed", partitions=1)
    cluster.run("produce", "resumed", text="x\n" * 100)
    cluster.run("consume", "resumed", "--group", "resumes", "--count", "7")
    coordinator = cluster.node(cluster.ask("group", "describe", "resumes")[0]["coordinator"])
    others = [node for node in cluster.brokers if node is not coordinator]
    for node in others:
        node.pause()
    words = [str(program), coordinator.address, "resumed", "resumes"]
    with subprocess.Popen(words, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True) as consumer:
        time.sleep(8)  # longer than offsets.commit.timeout.ms
        for node in others:
            node.go_on()
        said = consumer.communicate()[0].strip()
    return [] if said == "7" else [f"the consumer does not go on at offset 7: {said}"]
