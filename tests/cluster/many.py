"""Three nodes with many partitions of three replicas: what they cost at rest and in a producer's wait, and how long a node is missed.
usage: many.py BINARY [PARTITIONS]"""

from __future__ import annotations

import json
import subprocess
import sys
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[2]))

from tests.harness.nodes import Cluster, Node, Plan, wait_for

REST_SECONDS = 20


def wait_for_all(cluster: Cluster, is_so: Callable[[dict[str, Any]], bool]) -> None:
    def look() -> bool:
        answer = cluster.query("topic", "describe", "many")
        return bool(answer) and all(map(is_so, answer[0]["partitions"]))

    if not wait_for(look, 120):
        raise RuntimeError("not all partitions have come right in two minutes")


def kill_and_start(cluster: Cluster, node: Node) -> None:
    role = "the active controller" if node is cluster.active_controller() else "a node"
    led = [i for i, part in enumerate(cluster.query("topic", "describe", "many")[0]["partitions"]) if part["leader"] == node.id]
    began = time.monotonic()
    node.kill()
    wait_for_all(cluster, lambda part: part["leader"] not in (-1, node.id))
    moved = time.monotonic() - began
    cluster.run("produce", "many", "--partition", str(max(led, default=0)), "--acks", "all", text="x\n").check_returncode()
    print(f"{role} with {len(led)} leaders killed: all led after {moved:.2f} s, written to after {time.monotonic() - began:.2f} s")
    began = time.monotonic()
    node.start()
    served = time.monotonic() - began
    wait_for_all(cluster, lambda part: len(part["isr"]) == 3)
    print(f"    started: serves after {served:.2f} s, in sync after {time.monotonic() - began:.2f} s", flush=True)


def write_beside(cluster: Cluster, when: str) -> None:
    """To a topic of its own, whose followers fetch it with all else that node 1 leads."""
    load = "bench produce --topic busy --acks all --batch-bytes 16384 --in-flight 64 --rate 200 --json"
    words = [cluster.binary, *load.split(), "--bootstrap", cluster.node(1).address]
    latency = json.loads(subprocess.run(words, capture_output=True, check=True).stdout)["groups"][0]["latency"]
    print(f"acks=all {when}: p50 {latency['p50_us']:.0f} us, p99 {latency['p99_us']:.0f} us", flush=True)


def main() -> None:
    with Cluster(sys.argv[1], Plan.read("Rbc,Rbc,Rbc")) as cluster:
        cluster.start()
        cluster.assign("busy", [1, 2, 3])
        write_beside(cluster, "alone")
        cluster.create("many", partitions=int(sys.argv[2]) if len(sys.argv) > 2 else 10000)
        wait_for_all(cluster, lambda part: len(part["isr"]) == 3)
        time.sleep(REST_SECONDS)
        before = sum(node.cpu_seconds() for node in cluster.nodes)
        time.sleep(REST_SECONDS)
        print(f"at rest: {(sum(node.cpu_seconds() for node in cluster.nodes) - before) / REST_SECONDS:.3f} cores for all three")
        write_beside(cluster, "beside them")
        for is_active in (False, True):
            kill_and_start(cluster, next(n for n in cluster.nodes if (n is cluster.active_controller()) == is_active))
            time.sleep(5)


if __name__ == "__main__":
    main()
