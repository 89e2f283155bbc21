"""How long an acks=all producer with default settings waits when its leader's node is killed, paused or stopped in good order.
usage: waits.py BINARY [NODES [TIMES [stop|kill|pause|controller]...]]; the producer is librdkafka's, with WAITS_CLIENT=java Kafka's own.

A paused node keeps its connections, and a client that has asked it something waits for its own time-out, a minute by default:
here it is a second, for Java 300 ms. When another node leads is shown beside it.

"controller" pauses the active controller, and shows when the others have a new one and when its partition is led by one of them."""

from __future__ import annotations

import os
import statistics
import subprocess
import sys
import time

from nodes import JAVA, TOP, Cluster, Node, Plan, end_with_parent, wait_for

PROGRAM = TOP / "build/crash/waits"
PRODUCER = [*JAVA, str(TOP / "tests/cluster/Waits.java")] if os.environ.get("WAITS_CLIENT") == "java" else [str(PROGRAM)]


def longest(cluster: Cluster, topic: str, spans: list[tuple[float, float]]) -> list[int]:
    """Milliseconds that a record of each span has waited; where the waits of more than 200 ms began is printed."""
    lines = [line.split() for line in (cluster.folder / topic).read_text().splitlines()]
    pairs = sorted((int(words[0]), int(words[1])) for words in lines if len(words) == 2)
    found = []
    for begin, end in spans:
        most, waits, until = -1, [], 0
        for sent, acked in pairs:
            if not begin - 500 <= sent <= end:
                continue
            most = max(most, acked - sent)
            if acked - sent > 200 and sent > until:
                waits.append(f"{acked - sent} ms, {(sent - begin) / 1000:.1f} s after")
                until = acked
        found.append(most)
        print("   ", "; ".join(waits), flush=True)
    return found


def measure(cluster: Cluster, how: str, times: int) -> list[int]:
    topic = f"waits-{how}"
    cluster.create(topic, "--config", "min.insync.replicas=2")
    cluster.wait_for_isr(topic, 3)
    patience_ms = "60000" if how != "pause" else "300" if "java" in PRODUCER else "1000"
    words = [*PRODUCER, cluster.bootstrap, topic, str(cluster.folder / topic), patience_ms]
    process = subprocess.Popen(words, preexec_fn=end_with_parent, text=True)
    cluster.loads.append(process)
    found = []
    wait_for((cluster.folder / topic).exists, 30)
    time.sleep(2)
    for number in range(times):
        cluster.create(f"idle-{how}-{number}", partitions=6)  # so every follower has a fetch that waits at every other node
        time.sleep(1)
        leader: Node = cluster.wait_for_leader(topic)
        was_active = leader is cluster.active_controller()
        began = time.time() * 1000
        if how == "kill":
            leader.kill()
        elif how == "pause":
            leader.pause()
        else:
            leader.stop()
        cluster.unasked = [leader]
        cluster.wait_for_leader(topic, other_than=leader)
        led = time.time() * 1000 - began
        time.sleep(5)
        if how == "pause":
            leader.go_on()
        else:
            leader.start()
        cluster.unasked = []
        cluster.wait_for_isr(topic, 3, seconds=90)
        time.sleep(1)
        found.append((began, time.time() * 1000))
        print(f"  {how} of node {leader.id}{', the active controller' if was_active else ''}: led after {led:.0f} ms", flush=True)
    process.terminate()
    process.wait(40)
    return longest(cluster, topic, found)


def pause_controller(cluster: Cluster, topic: str) -> tuple[float, float]:
    """Milliseconds until the other controllers know a new one, and until another node leads the partition that the old one led."""
    old = cluster.active_controller()
    assert old is not None
    others = [n for n in cluster.nodes if n is not old]
    cluster.assign(topic, [old.id, *(n.id for n in others if n.is_broker)][:3])
    cluster.wait_for_isr(topic, 3)
    time.sleep(2)
    cluster.unasked = [old]
    began = time.monotonic()
    old.pause()
    if not wait_for(lambda: any(n.known_controller() not in (-1, old.id) for n in others if n.is_controller), 30, 0.01):
        raise RuntimeError("no new controller")
    replaced = (time.monotonic() - began) * 1000
    if not wait_for(lambda: cluster.leader(topic) not in (None, old), 30, 0.01):
        raise RuntimeError(f"{topic} has no new leader")
    led = (time.monotonic() - began) * 1000
    print(f"  pause of controller {old.id}: replaced after {replaced:.0f} ms, its partition led after {led:.0f} ms", flush=True)
    time.sleep(5)
    old.go_on()
    cluster.unasked = []
    cluster.wait_for_isr(topic, 3, seconds=90)
    return replaced, led


def replace_controllers(cluster: Cluster, times: int) -> None:
    found = [pause_controller(cluster, f"controller-{number}") for number in range(times)]
    for what, column in (("replaced", 0), ("partition led", 1)):
        times_ms = [pair[column] for pair in found]
        print(f"controller paused, {what}: median {statistics.median(times_ms):.0f} ms, most {max(times_ms):.0f} ms", flush=True)


def main() -> int:
    PROGRAM.parent.mkdir(parents=True, exist_ok=True)
    source = TOP / "tests/cluster/waits.c"
    if subprocess.run(["gcc", "-O2", "-o", str(PROGRAM), str(source), "-lrdkafka"], capture_output=True).returncode != 0:
        print("SKIP waits: no librdkafka on this machine")
        return 0
    nodes = sys.argv[2] if len(sys.argv) > 2 else "Rbc,Rbc,Rbc"
    times = int(sys.argv[3]) if len(sys.argv) > 3 else 5
    with Cluster(sys.argv[1], Plan.read(nodes)) as cluster:
        cluster.start()
        for how in sys.argv[4:] or ("stop", "kill", "pause", "controller"):
            if how == "controller":
                replace_controllers(cluster, times)
                continue
            waits = measure(cluster, how, times)
            print(f"{nodes} {how}: median {statistics.median(waits):.0f} ms, most {max(waits)} ms, all {waits}", flush=True)
    return 0


if __name__ == "__main__":
    sys.exit(main())
