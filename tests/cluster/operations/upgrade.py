"""A rolling upgrade from an earlier release, and the way back, lose nothing."""

from __future__ import annotations

import shutil

from tests.harness import programs
from tests.harness.checks import require
from tests.harness.load import Load
from tests.harness.nodes import Cluster, Node, wait_for
from tests.harness.scenario import Need, Tier, scenario
from tests.harness.stalls import logged_problem
from tests.harness.topics import compare, wait_until_replicated
from tests.harness.transactions import Transactions

NEEDS = [Need.PREVIOUS_RELEASE, Need.LIBRDKAFKA, Need.KCAT]
PARTITIONS, QUEUED, READ_PER_STEP, TRANSACTED = 6, 100, 10, 600


class Workload:
    """An acks=all load that runs throughout; in each step a transactional client, and a group that resumes at its offset."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self.problems: list[str] = []
        self.transactions: list[Transactions] = []
        self.consumed = 0
        cluster.create("load", "--config", "min.insync.replicas=2", "--config", "retention.bytes=123456789012", partitions=PARTITIONS)
        cluster.create("queue")
        cluster.run("produce", "queue", text="".join(f"{i}\n" for i in range(QUEUED))).check_returncode()
        self.load = Load(cluster, "load", PARTITIONS)

    def begin_step(self) -> None:
        client = Transactions(self.cluster, f"step-{len(self.transactions)}", TRANSACTED)
        self.transactions.append(client)
        if not wait_for(client.has_begun, 60, 0.1):
            self.problems.append(f"{client.out}: no transaction has begun")

    def end_step(self, step: str) -> None:
        if not self.load.makes_progress(30):
            self.problems.append(f"{step}: the producer is stuck")
        read = self.cluster.run("consume", "queue", "--group", "resumes", "--count", str(READ_PER_STEP)).stdout.split()
        if read != [str(self.consumed + i) for i in range(READ_PER_STEP)]:
            self.problems.append(f"{step}: the group had committed offset {self.consumed}, but read {read}")
        self.consumed += READ_PER_STEP

    def verify(self) -> list[str]:
        if "123456789012" not in self.cluster.run("config", "describe", "topic", "load").stdout:
            self.problems.append("the topic's configuration is lost")
        self.problems += self.load.stop() + compare(self.cluster, "load")
        return self.problems + [problem for client in self.transactions for problem in client.end()]


def replace(node: Node, binary: str, workload: Workload) -> None:
    workload.begin_step()
    if not node.stop():
        workload.problems.append(f"node {node.id} did not stop")
    workload.load.wait_for_records()  # the others accept records that it has to fetch
    node.binary = binary
    node.start()
    wait_until_replicated(node.cluster)
    workload.end_step(f"node {node.id} runs {binary}")


def start_release(cluster: Cluster, binary: str) -> Workload:
    for node in cluster.nodes:
        node.binary = binary
        node.use_options("--cluster", cluster.hosts)
    cluster.start()
    workload = Workload(cluster)
    workload.begin_step()
    workload.transactions[0].process.wait(150)
    workload.end_step("before the upgrade")
    return workload


def upgrade_and_downgrade(cluster: Cluster, release: str) -> list[str]:
    workload = start_release(cluster, release)
    for binary in (cluster.binary, release):
        for node in reversed(cluster.nodes):
            replace(node, binary, workload)
    return workload.verify()


@scenario(Tier.CI, needs=NEEDS, nodes="Rbc,Rbc,Rbc", start=False, seconds=900)
def rolling_upgrade_under_load(cluster: Cluster) -> list[str]:
    workload = start_release(cluster, programs.previous_release())
    for node in cluster.nodes:
        replace(node, cluster.binary, workload)
    return workload.verify()


@scenario(Tier.PRODUCT, needs=NEEDS, nodes="Rbc,Rbc,Rbc", start=False, seconds=900)
def rolling_upgrade_and_downgrade_under_load(cluster: Cluster) -> list[str]:
    return upgrade_and_downgrade(cluster, programs.previous_release())


@scenario(Tier.PRODUCT, needs=NEEDS, nodes="Rbc,Rbc,Rbc", start=False, seconds=900, prepare=programs.latest_release, timed=True)
def latest_release_is_upgraded_and_downgraded_under_load(cluster: Cluster) -> list[str]:
    """A controller of 0.8 fences a broker whose frequent heartbeats become rare."""
    problems = upgrade_and_downgrade(cluster, programs.latest_release())
    return problems + [logged_problem(node, line) for node in cluster.nodes for line in node.log().splitlines() if "fencing a broker" in line]


def release_with_first_mirrors() -> str:
    return programs.build_release("129ee32")  # 0.7


@scenario(Tier.PRODUCT, needs=NEEDS, nodes="Rbc,Rbc,Rbc", start=False, seconds=900, prepare=release_with_first_mirrors)
def release_with_first_mirrors_is_upgraded_and_downgraded_under_load(cluster: Cluster) -> list[str]:
    return upgrade_and_downgrade(cluster, release_with_first_mirrors())


def release_with_journals_per_shard() -> str:
    return programs.build_release("2f663b6")  # 0.4


@scenario(Tier.PRODUCT, needs=NEEDS, nodes="Rbc,Rbc,Rbc", start=False, seconds=900, prepare=release_with_journals_per_shard)
def journals_per_shard_are_upgraded_and_downgraded_under_load(cluster: Cluster) -> list[str]:
    return upgrade_and_downgrade(cluster, release_with_journals_per_shard())


@scenario(Tier.CI, nodes="Rbc", settings={"ringmain.shards": "3", "ringmain.journal.bytes": "1048576"})
def journal_size_for_each_shard_is_warned_of_once(cluster: Cluster) -> list[str]:
    node = cluster.node(1)
    node.stop()
    for shard in (1, 2):  # as release 0.4 leaves them
        shutil.copy(node.data / "ringmain-journal.0", node.data / f"ringmain-journal.{shard}")
    for _ in range(2):
        node.start()
        node.stop()
    count = node.log().count("set ringmain.journal.bytes=3145728")
    return [] if count == 1 else [f"there are {count} warnings"]


def release_without_mirrors() -> str:
    return programs.build_release("92c1fe1")  # 0.6


@scenario(Tier.PRODUCT, needs=NEEDS, nodes="Rbc,Rbc,Rbc", start=False, seconds=900, prepare=release_without_mirrors)
def release_without_mirrors_is_upgraded_and_downgraded_under_load(cluster: Cluster) -> list[str]:
    return upgrade_and_downgrade(cluster, release_without_mirrors())


@scenario(Tier.PRODUCT, needs=[Need.PREVIOUS_RELEASE], nodes="Rbc,Rb", start=False, prepare=release_without_mirrors)
def topics_are_mirrored_only_while_every_node_supports_it(cluster: Cluster) -> list[str]:
    old, new = release_without_mirrors(), cluster.binary
    setting = ("--config", "ringmain.mirror=site-a/source/" + "A" * 22)

    def restart(controller: str, broker: str) -> None:
        for node in reversed(cluster.nodes):
            require(node.stop(), f"node {node.id} stops")
        for node, binary in zip(cluster.nodes, (controller, broker), strict=True):
            node.binary = binary
            node.start()
        require(cluster.wait_on_every_broker(lambda: len(cluster.alive()) == 2), "both brokers are registered")

    def require_refusal(message: str, *words: str) -> None:
        done = cluster.run(*words, text="local\n")
        require(done.returncode == 1 and message in done.stderr, f"the refusal says {message!r}: {done.stderr}")

    cluster.node(1).binary = old
    cluster.start()
    require_refusal("Unknown topic config name", "topic", "create", "orders", *setting)
    restart(new, old)
    require_refusal("Broker 2 does not support", "topic", "create", "orders", *setting)
    restart(new, new)
    cluster.create("orders", *setting, replicas=2)
    require_refusal("the mirror site-a writes it", "produce", "orders")
    restart(old, old)
    cluster.run("topic", "alter", "orders", "--delete-config", "ringmain.mirror").check_returncode()
    cluster.run("produce", "orders", text="local\n").check_returncode()
    return []
