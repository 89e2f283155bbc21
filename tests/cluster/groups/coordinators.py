"""Groups and transactions while their coordinators, and the partitions that they write to, change nodes."""

from __future__ import annotations

import collections
import subprocess
import time

from tests.harness.checks import wait_until
from tests.harness.nodes import Cluster, Node, wait_for
from tests.harness.programs import compiled
from tests.harness.scenario import Need, Tier, scenario
from tests.harness.transactions import Transactions, committed

GROUPS, TRANSACTIONS = "__consumer_offsets", "__transaction_state"


def leaders(cluster: Cluster, topic: str) -> collections.Counter[int]:
    answer = cluster.query("topic", "describe", topic)
    return collections.Counter(p["leader"] for p in answer[0]["partitions"]) if answer else collections.Counter()


def busiest(cluster: Cluster, topic: str) -> Node:
    wait_for(lambda: len(leaders(cluster, topic)) > 0, 30, 0.2)  # the first client makes it
    return cluster.node(leaders(cluster, topic).most_common(1)[0][0])


def wait_for_output(work: Transactions) -> None:
    """Returns when the client has written more records or has finished."""

    def stored_bytes() -> int:
        return max(sum(path.stat().st_size for path in node.data.glob(f"{work.out}-?/*.log")) for node in work.cluster.brokers)

    before = stored_bytes()
    wait_until(lambda: stored_bytes() > before or not work.is_running(), "the transactional client writes more")


def transaction_state(cluster: Cluster, transactional_id: str) -> str:
    answer = cluster.query("txn", "describe", transactional_id)
    return str(answer[0]["state"]) if answer else ""


@scenario(Tier.CI, needs=[Need.LIBRDKAFKA, Need.KCAT])
def transactions_while_nodes_are_killed(cluster: Cluster) -> list[str]:
    work = Transactions(cluster, "dying", 3000)
    for topic in (TRANSACTIONS, GROUPS, work.out):
        if not work.is_running():
            return [*work.end(), f"the client finished before the leader of {topic} was killed"]
        time.sleep(2)
        node = busiest(cluster, topic)
        node.kill()
        time.sleep(3)  # The node stays down while its session expires.
        node.start()
        cluster.wait_for_isr(work.out, len(cluster.brokers))
    return work.end()


@scenario(Tier.CI, needs=[Need.LIBRDKAFKA, Need.KCAT])
def transactions_during_a_rolling_restart(cluster: Cluster) -> list[str]:
    work = Transactions(cluster, "rolled", 3000)
    for node in cluster.brokers:
        wait_for_output(work)
        node.stop()
        node.start()
        cluster.wait_for_isr(work.out, len(cluster.brokers))
    return work.end()


@scenario(Tier.CI)
def topic_deleted_during_a_commit(cluster: Cluster) -> list[str]:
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
        return transaction_state(cluster, "lost")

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


@scenario(Tier.CI, needs=[Need.KCAT], settings={"transaction.abort.timed.out.transaction.cleanup.interval.ms": "1000"})
def abandoned_transaction_is_aborted_after_a_failover(cluster: Cluster) -> list[str]:
    """The producer and the coordinator are killed together, and no producer contacts the new coordinator."""
    cluster.create("abandoned", partitions=1)
    words = [cluster.binary, "produce", "abandoned", "--transactional-id", "gone", "--transaction-timeout-ms", "10000"]
    writer = subprocess.Popen([*words, "--bootstrap", cluster.bootstrap], stdin=subprocess.PIPE, text=True)
    assert writer.stdin is not None
    cluster.loads.append(writer)
    writer.stdin.write("uncommitted\n" * 1000)
    writer.stdin.flush()
    if not wait_for(lambda: transaction_state(cluster, "gone") == "Ongoing", 20, 0.2):
        return [f"the transaction has not begun: {transaction_state(cluster, 'gone')}"]
    coordinator = cluster.node(cluster.query("txn", "describe", "gone")[0]["coordinator"])
    writer.kill()
    coordinator.kill()
    cluster.run("produce", "abandoned", text="later\n")
    is_readable = wait_for(lambda: committed(cluster, "abandoned") == {"later": 1}, 40, 1)
    state = transaction_state(cluster, "gone")
    coordinator.start()
    return [] if is_readable else [f"read_committed consumers are blocked; the transaction is {state}"]


@scenario(Tier.PRODUCT)
def offsets_survive_coordinator_failover(cluster: Cluster) -> list[str]:
    cluster.create("grouped", partitions=1)
    cluster.run("produce", "grouped", text="x\n" * 100)
    groups = [f"moved-{i}" for i in range(30)]
    for number, group in enumerate(groups):
        cluster.run("consume", "grouped", "--group", group, "--count", str(number + 1))

    def offsets() -> list[int]:
        found = []
        for group in groups:
            answer = cluster.query("group", "describe", group)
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


@scenario(Tier.CI, needs=[Need.LIBRDKAFKA])
def consumer_starts_while_the_coordinators_followers_are_paused(cluster: Cluster) -> list[str]:
    program = compiled("tests/cluster/clients/resume.c", "-lrdkafka")
    cluster.create("resumed", partitions=1)
    cluster.run("produce", "resumed", text="x\n" * 100)
    cluster.run("consume", "resumed", "--group", "resumes", "--count", "7")
    coordinator = cluster.node(cluster.query("group", "describe", "resumes")[0]["coordinator"])
    others = [node for node in cluster.brokers if node is not coordinator]
    for node in others:
        node.pause()
    words = [program, coordinator.address, "resumed", "resumes"]
    with subprocess.Popen(words, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True) as consumer:
        time.sleep(8)  # longer than offsets.commit.timeout.ms
        for node in others:
            node.resume()
        said = consumer.communicate()[0].strip()
    return [] if said == "7" else [f"the consumer does not go on at offset 7: {said}"]
