"""Pods that end without warning, and a machine that does not return."""

from __future__ import annotations

import time

from tests.engines import kubernetes
from tests.engines.kubernetes import Kubernetes
from tests.engines.programs import output
from tests.engines.release import CHART, PODS
from tests.engines.scenario import scenario
from tests.engines.traffic import PARTITIONS, Relay, TimedLoad, step
from tests.harness.checks import must, require, require_equal
from tests.harness.nodes import Cluster
from tests.harness.requirements import Need


def kill_pod(cluster: Kubernetes, clients: Cluster, pod: str) -> list[str]:
    relay, problems = Relay(clients, "numbers"), list[str]()
    with step(f"the loss of {pod}", problems, relay.delays):
        cluster.unplug(pod)
        cluster.kubectl("delete", "pod", pod, "--grace-period=1")
        cluster.wait_until(lambda: cluster.is_ready(pod), f"{pod} is replaced")
        must(clients, "cluster", "elect")
    relay.stop()
    return problems


def restart_without_one_machine(cluster: Kubernetes, clients: Cluster) -> None:
    """The pod that stops last does not return, so the partitions of `logs` that it has a replica of stay offline."""
    *returning, absent = PODS
    clients.create("logs", "--config=min.insync.replicas=1", partitions=6, replicas=2)
    for pod in PODS:
        cluster.set_absent(pod, True)
        cluster.kubectl("delete", "pod", pod, *(["--grace-period=1"] if pod == absent else []))
    for pod in returning:
        cluster.set_absent(pod, False)
    cluster.wait_until(lambda: clients.alive() == [0, 1], "the Service leads to two brokers", 120)
    partitions = clients.query("topic", "describe", "logs")[0]["partitions"]
    require(any(partition["leader"] < 0 for partition in partitions), f"some partitions wait for {absent}: {partitions}")

    clients.create("later", partitions=2, replicas=2)
    output("kcat", "-b", clients.bootstrap, "-P", "-t", "later", "-Xacks=all", text="hello\n", seconds=120)
    require_equal("a group's record", must(clients, "consume", "later", "--group=g", "--beginning", "--count=1").strip(), "hello")
    end = time.monotonic() + 6  # three periods of the probes
    while time.monotonic() < end:
        require_equal("the evictions that are allowed", [cluster.evict(pod) for pod in returning], [False, False])
        time.sleep(1)


def survive_outages(cluster: Kubernetes, clients: Cluster) -> list[str]:
    cluster.helm("install", "ringmain", CHART, "--wait", "--set=resources.requests.cpu=100m")
    for topic in ("orders", "numbers"):
        clients.create(topic, partitions=PARTITIONS)
    must(clients, "consume", "orders", "--group=g", "--exit")  # The topic of the offsets needs three brokers to be created.
    load = TimedLoad(clients, "orders")
    problems = kill_pod(cluster, clients, PODS[1])
    cluster.cache_names_for(1)
    with step("the restart without one machine", problems):
        restart_without_one_machine(cluster, clients)
        load.delays.take()
    with step("the machine's return", problems, load.delays):
        cluster.set_absent(PODS[2], False)
        cluster.wait_until(lambda: all(map(cluster.is_ready, PODS)), "all pods are ready")
        must(clients, "cluster", "wait")
        cluster.wait_until(lambda: cluster.evict(PODS[0]), "an eviction is allowed again")
    return problems + load.stop()


@scenario("kubernetes", [Need.LIBRDKAFKA, Need.KCAT])
def clients_outlast_a_killed_pod_and_an_absent_machine(binary: str) -> list[str]:
    with kubernetes.running(binary) as cluster, cluster.clients("ringmain:9092") as clients:
        return survive_outages(cluster, clients)
