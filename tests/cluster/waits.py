"""How long an acks=all producer with default settings waits when its leader's node is killed, paused, cut off or stopped in good order.
usage: waits.py BINARY [NODES [TIMES [stop|kill|isolate|pause|unplug|controller]...]]
The producer is librdkafka's, with WAITS_CLIENT=java Kafka's own.

"isolate" cuts the node off from the other nodes, "unplug" from the clients, too; both need root. A paused or unplugged node keeps its
connections, and a client that has asked it something waits for its own time-out, half a minute or more by default: there it is
WAITS_TIMEOUT_MS, 700. When another node leads is shown beside it.

"controller" pauses the active controller, and shows when the others have a new one and when its partition is led by one of them."""

from __future__ import annotations

import os
import random
import statistics
import subprocess
import sys
import time
from collections.abc import Callable
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2]))

from tests.harness.network import Network
from tests.harness.nodes import JAVA, TOP, Cluster, Node, Plan, end_with_parent, wait_for
from tests.harness.programs import compiled

USES_JAVA = os.environ.get("WAITS_CLIENT") == "java"
TROUBLES: dict[str, tuple[Callable[[Node], object], Callable[[Node], None]]] = {
    "stop": (Node.stop, Node.start),
    "kill": (Node.kill, Node.start),
    "isolate": (lambda node: node.cluster.isolate(node), lambda node: node.cluster.heal(node)),
    "pause": (Node.pause, Node.resume),
    "unplug": (lambda node: node.cluster.unplug(node), lambda node: node.cluster.heal(node)),
}


def longest_ms(path: Path, since_ms: float) -> int:
    lines = [line.split() for line in path.read_text().splitlines()]
    return max(int(words[1]) - int(words[0]) for words in lines if len(words) == 2 and int(words[0]) >= since_ms - 500)


def measure(cluster: Cluster, how: str, number: int) -> int:
    """Every second time the leader is the active controller, too."""
    topic = f"waits-{how}-{number}"
    active = cluster.active_controller()
    brokers = sorted(cluster.brokers, key=lambda node: (node is active) != (number % 2 == 1))
    leader = brokers[0]
    cluster.assign(topic, [node.id for node in brokers[:3]], "--config", "min.insync.replicas=2")
    cluster.create(f"idle-{how}-{number}", partitions=6)  # so every follower has a fetch that waits at every other node
    default_ms = "30000" if USES_JAVA else "60000"
    patience_ms = os.environ.get("WAITS_TIMEOUT_MS", "700") if how in ("pause", "unplug") else default_ms
    path = cluster.folder / topic
    producer = [*JAVA, str(TOP / "tests/cluster/clients/Waits.java")] if USES_JAVA else [compiled("tests/cluster/clients/waits.c", "-lrdkafka")]
    process = subprocess.Popen([*producer, cluster.bootstrap, topic, str(path), patience_ms], preexec_fn=end_with_parent, text=True)
    cluster.loads.append(process)
    wait_for(path.exists, 30)
    time.sleep(random.uniform(4, 5))  # clients look at their time-outs once a second
    trouble, relief = TROUBLES[how]
    began_ms = time.time() * 1000
    trouble(leader)
    cluster.excluded = [leader]
    cluster.wait_for_leader(topic, other_than=leader)
    led_ms = time.time() * 1000 - began_ms
    time.sleep(5)  # The client's wait is measured during this outage.
    relief(leader)
    cluster.excluded = []
    cluster.wait_for_isr(topic, 3, seconds=90)
    time.sleep(1)  # The measurement includes the node's return.
    process.terminate()
    process.wait(40)
    waited_ms = longest_ms(path, began_ms)
    role = ", the active controller" if leader is active else ""
    print(f"  {how} of node {leader.id}{role}: led after {led_ms:.0f} ms, waited {waited_ms} ms", flush=True)
    return waited_ms


def pause_controller(cluster: Cluster, topic: str) -> tuple[float, float]:
    """Milliseconds until the other controllers know a new one, and until another node leads the partition that the old one led."""
    old = cluster.active_controller()
    assert old is not None
    others = [n for n in cluster.nodes if n is not old]
    cluster.assign(topic, [old.id, *(n.id for n in others if n.is_broker)][:3])
    cluster.wait_for_isr(topic, 3)
    cluster.excluded = [old]
    began = time.monotonic()
    old.pause()
    if not wait_for(lambda: any(n.known_controller() not in (-1, old.id) for n in others if n.is_controller), 30, 0.01):
        raise RuntimeError("no new controller")
    replaced = (time.monotonic() - began) * 1000
    if not wait_for(lambda: cluster.leader(topic) not in (None, old), 30, 0.01):
        raise RuntimeError(f"{topic} has no new leader")
    led = (time.monotonic() - began) * 1000
    print(f"  pause of controller {old.id}: replaced after {replaced:.0f} ms, its partition led after {led:.0f} ms", flush=True)
    time.sleep(5)  # The pause outlasts the quorum's timeouts.
    old.resume()
    cluster.excluded = []
    cluster.wait_for_isr(topic, 3, seconds=90)
    return replaced, led


def replace_controllers(cluster: Cluster, times: int) -> None:
    found = [pause_controller(cluster, f"controller-{number}") for number in range(times)]
    for what, column in (("replaced", 0), ("partition led", 1)):
        times_ms = [pair[column] for pair in found]
        print(f"controller paused, {what}: median {statistics.median(times_ms):.0f} ms, most {max(times_ms):.0f} ms", flush=True)


def main() -> int:
    nodes = sys.argv[2] if len(sys.argv) > 2 else "Rbc,Rbc,Rbc"
    times = int(sys.argv[3]) if len(sys.argv) > 3 else 5
    with Cluster(sys.argv[1], Plan.read(nodes), network=Network.open()) as cluster:
        cluster.start()
        for how in sys.argv[4:] or (*TROUBLES, "controller"):
            if how in ("isolate", "unplug") and not cluster.network:
                print(f"SKIP {how}: no network namespaces here")
                continue
            if how == "controller":
                replace_controllers(cluster, times)
                continue
            waits = [measure(cluster, how, number) for number in range(times)]
            print(f"{nodes} {how}: median {statistics.median(waits):.0f} ms, most {max(waits)} ms, all {waits}", flush=True)
    return 0


if __name__ == "__main__":
    sys.exit(main())
