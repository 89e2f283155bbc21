"""One link between two live brokers drops packets, with short timers; and a healthy cluster under full load, in which nothing may change."""

from __future__ import annotations

import subprocess
import time

from tests.harness.load import Load, longest_stalls
from tests.harness.network import NET, NOBODY, ip
from tests.harness.nodes import SHORT_TIMERS, Cluster, Node, end_with_parent, wait_for
from tests.harness.scenario import Mode, Need, Tier, scenario
from tests.harness.stalls import TimingProblem, logged_problem

SHORT = SHORT_TIMERS | {"ringmain.session.timeout.ms": "1500"}
WAIT_MAX_SECONDS = 3.0
REPAIR_MAX_SECONDS = 2.0


def log_bytes(node: Node, topic: str) -> int:
    return sum(path.stat().st_size for path in node.data.glob(f"{topic}-0/*.log"))


def cut_link(cluster: Cluster, name: str, one: Node, other: Node, both_ways: bool, seconds: float) -> list[str]:
    """Each end of the link leads a topic that the other end follows."""
    assert cluster.network
    third = next(n for n in cluster.brokers if n not in (one, other))
    topics = [f"{name}-{one.id}", f"{name}-{other.id}"]
    cluster.assign(topics[0], [one.id, other.id, third.id], "--config", "min.insync.replicas=2")
    cluster.assign(topics[1], [other.id, one.id, third.id], "--config", "min.insync.replicas=2")
    loads = [Load(cluster, topic) for topic in topics]
    if not all(load.makes_progress(20) for load in loads):
        return [f"{name}: the producers do not start"]
    cluster.excluded = [one, other]
    cut_at = time.time()
    if both_ways:
        cluster.network.cut(one.id, [other.id])
    else:
        ip(cluster.network.spaces[one.id], f"neighbour replace {NET}.{other.id} lladdr {NOBODY} dev wire nud permanent")
    stalls = longest_stalls(loads, seconds)
    cluster.heal(one)
    repaired, healed_at = time.monotonic(), time.time()
    behind = [(min(cluster.brokers, key=lambda node: log_bytes(node, topic)), topic) for topic in topics]
    sizes = [log_bytes(node, topic) for node, topic in behind]
    wait_for(lambda: all(log_bytes(node, topic) > size for (node, topic), size in zip(behind, sizes, strict=True)), 30, 0.02)
    repair = time.monotonic() - repaired
    for topic in topics:
        cluster.wait_for_isr(topic, 3)
    cluster.excluded = []
    print(f"    {name}: acks=all waited {stalls[0]:.1f} and {stalls[1]:.1f} s; replication resumed after {repair:.1f} s", flush=True)
    problems: list[str] = [TimingProblem(f"{name}: acks=all waited {stall:.1f} s", cut_at, healed_at) for stall in stalls if stall > WAIT_MAX_SECONDS]
    if repair > REPAIR_MAX_SECONDS:
        problems.append(TimingProblem(f"{name}: replication resumed only {repair:.1f} s after the repair", healed_at, healed_at + repair))
    return problems + [problem for load in loads for problem in load.stop()]


def without_controller(cluster: Cluster) -> list[Node]:
    controller = cluster.active_controller()
    return [n for n in cluster.brokers if n is not controller][:2]


@scenario(Tier.CI, needs=[Need.LIBRDKAFKA], nodes="Rbc,Rbc,Rbc", settings=SHORT, namespaces=True, timed=True)
def cut_link_between_brokers_costs_seconds(cluster: Cluster) -> list[str]:
    one, other = without_controller(cluster)
    began = time.time()
    problems = cut_link(cluster, "both-ways", one, other, True, 8) + cut_link(cluster, "one-way", one, other, False, 4)
    if not all("shrinking the ISR" in n.log() and "expanding the ISR" in n.log() for n in (one, other)):
        problems.append(TimingProblem("a leader has not logged its ISR changes", began, time.time()))
    return problems


@scenario(Tier.PRODUCT, needs=[Need.LIBRDKAFKA], nodes="Rbc,Rbc,Rbc", settings=SHORT, namespaces=True, timed=True)
def cut_link_to_the_active_controller_costs_seconds(cluster: Cluster) -> list[str]:
    problems = []
    for name, both_ways, seconds in (("both-ways", True, 19), ("one-way", False, 8)):
        controller = cluster.active_controller()
        assert controller is not None
        problems += cut_link(cluster, name, controller, without_controller(cluster)[0], both_ways, seconds)
    return problems


@scenario(Tier.PRODUCT, nodes="Rbc,Rbc,Rbc", settings={"log.retention.check.interval.ms": "2000"}, seconds=2700, timed=True, mode=Mode.APART)
def ten_minutes_of_full_load_change_no_isr(cluster: Cluster) -> list[str]:
    limits = ("min.insync.replicas=2", "segment.bytes=134217728", "retention.bytes=134217728", "file.delete.delay.ms=1000")
    loads = []
    for node in cluster.nodes:  # the load generator talks to one broker, so each leads a topic
        replicas = [node.id, *(other.id for other in cluster.nodes if other is not node)]
        cluster.assign(f"full-{node.id}", replicas, *(word for limit in limits for word in ("--config", limit)), partitions=4)
    for node in cluster.nodes:
        words = ["bench", "produce", "--topic", f"full-{node.id}", "--partitions", "4", "--acks", "all", "--connections", "4"]
        words += ["--in-flight", "5", "--record-bytes", "1024", "--batch-bytes", "262144", "--seconds", "600"]
        command = [cluster.binary, *words, "--bootstrap", node.address]
        loads.append(subprocess.Popen(command, stderr=subprocess.PIPE, text=True, preexec_fn=end_with_parent))
    cluster.loads += loads
    errors = [load.communicate(timeout=700)[1] for load in loads]
    problems = [f"a load has failed: {error[-300:]}" for load, error in zip(loads, errors, strict=True) if load.returncode != 0]
    lines = [(node, line) for node in cluster.nodes for line in node.log().splitlines()]
    unwanted = [(node, line) for node, line in lines if "level=warn" in line and "does not last" not in line or " the ISR" in line]
    return problems + [logged_problem(node, line) for node, line in unwanted]
