"""Nodes die, hang, are cut off from the controllers and restart, one trouble after the other, for as long as you like, while
idempotent and transactional clients work: chaos.py BINARY [--nodes Abc,Rbc,Rbc] [--seconds 600] [--seed N] [--network]

With --network, which needs root, each node has a network namespace, and its links are cut: to the other nodes, or to everybody.

After each round: nothing acknowledged is lost, moved or there twice, all replicas hold the same bytes."""

from __future__ import annotations

import argparse
import random
import shutil
import sys
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2]))

from tests.harness import load
from tests.harness.network import Network
from tests.harness.nodes import Cluster, Node, Plan, wait_for
from tests.harness.requirements import Need, missing
from tests.harness.results import Results
from tests.harness.topics import batches, compare, try_create
from tests.harness.transactions import Transactions

TROUBLES_A_ROUND = 5
TRANSACTED = 2000


def kill(cluster: Cluster, node: Node, chance: random.Random) -> None:
    node.kill()
    time.sleep(chance.uniform(0, 6))
    node.start()


def pause(cluster: Cluster, node: Node, chance: random.Random) -> None:
    node.pause()
    time.sleep(chance.uniform(0.5, 12))
    node.resume()


def cut_off(cluster: Cluster, node: Node, chance: random.Random) -> None:
    (chance.choice((cluster.isolate, cluster.unplug)) if cluster.network else cluster.cut_off)(node)
    time.sleep(chance.uniform(1, 15))
    cluster.heal(node)


def restart(cluster: Cluster, node: Node, chance: random.Random) -> None:
    node.stop()
    node.start()


TROUBLES = (kill, pause, cut_off, restart)


def compare_metadata(cluster: Cluster) -> list[str]:
    """Each node's log is the beginning of the longest, so each epoch has had one leader. All have what any had a moment ago."""

    def logs() -> list[bytes]:
        return sorted((batches(node, "__cluster_metadata") for node in cluster.nodes), key=len)

    def agree() -> bool:
        now = logs()
        return len(now[0]) >= least and all(now[-1].startswith(log) for log in now)

    least = len(logs()[-1])
    return [] if wait_for(agree, 30, 0.5) else [f"the metadata logs differ: {[len(log) for log in logs()]} bytes"]


def one_round(cluster: Cluster, number: int, chance: random.Random) -> list[str]:
    topic, problems = f"chaos-{number}", []
    cluster.create(topic, "--config", "min.insync.replicas=2", partitions=3)
    writes = load.Load(cluster, topic, 3)
    transacts = Transactions(cluster, f"transacted-{number}", TRANSACTED)
    for count in range(TROUBLES_A_ROUND):
        trouble, node = chance.choice(TROUBLES), chance.choice(cluster.nodes)
        print(f"  {trouble.__name__} node {node.id} ({node.plan.kind}{node.plan.roles})", flush=True)
        cluster.excluded = [node]
        trouble(cluster, node, chance)
        cluster.excluded = []
        if not wait_for(lambda name=f"{topic}-made-{count}": try_create(cluster, name), 60, 0.5):  # type: ignore[misc]
            problems.append(f"no topic can be made a minute after {trouble.__name__} of node {node.id}")
        for partition in range(3):
            cluster.wait_for_isr(topic, 3, partition, 90)
    return problems + writes.stop() + compare(cluster, topic) + transacts.end() + compare_metadata(cluster)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("binary")
    parser.add_argument("--nodes", default="Abc,Rbc,Rbc")
    parser.add_argument("--seconds", type=float, default=600)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--network", action="store_true")
    arguments = parser.parse_args()
    network = Network.open() if arguments.network else None
    if arguments.network and network is None:
        parser.error("--network needs root and iproute2")
    results = Results(f"chaos {arguments.nodes}, seed {arguments.seed}")
    if reason := missing([Need.LIBRDKAFKA, Need.KCAT] + [Need.KAFKA] * ("A" in arguments.nodes)):
        results.skip("all rounds", reason)
        return results.finish()
    chance = random.Random(arguments.seed)
    problems: list[str] = []
    rounds, end = 0, time.monotonic() + arguments.seconds
    with Cluster(arguments.binary, Plan.read(arguments.nodes), network=network) as cluster:
        cluster.settings["metadata.log.max.snapshot.interval.ms"] = "0"  # logs are compared from their beginning
        if network is None:
            cluster.add_proxies()
        cluster.start()
        while time.monotonic() < end and not problems:
            rounds += 1
            try:
                problems = one_round(cluster, rounds, chance)
            except RuntimeError as error:
                problems = [str(error)]
            problems += cluster.crashes()
            results.count(not problems)
            print(f"round {rounds}: {problems or 'good'}", flush=True)
        if problems:
            for node in cluster.nodes:
                node.kill()
            print("the nodes' folders:", shutil.copytree(cluster.folder, f"{cluster.folder}-kept"))
    return results.finish()


if __name__ == "__main__":
    sys.exit(main())
