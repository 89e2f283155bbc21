"""A leader whose disk is full or blocks its event loop. The simulation has the slow and the hung disk, and the time limits."""

from __future__ import annotations

import socket
import time
from pathlib import Path

from tests.harness.load import Load, longest_stalls
from tests.harness.nodes import Cluster, Node, wait_for
from tests.harness.programs import compiled
from tests.harness.scenario import Tier, scenario
from tests.harness.topics import compare, produce

MIN_ISR = ("--config", "min.insync.replicas=2")
WAIT_MAX_SECONDS = 20.0  # 2 to 4 s are expected; the request timeout of the producer is 60 s


@scenario(Tier.CI, nodes="Rbc,Rbc,Rbc", start=False)
def a_full_leader_hands_over(cluster: Cluster) -> list[str]:
    full = cluster.node(1)
    full.settings["ringmain.disk.reserve.bytes"] = str(1 << 60)
    cluster.start()
    cluster.assign("orders", [1, 2, 3], *MIN_ISR)
    cluster.assign("pinned", [1, 2], *MIN_ISR)
    cluster.wait_for_leader("orders", other_than=full)
    problems = []
    if not wait_for(lambda: produce(cluster, "orders", "first\n", seconds=3), 20):
        problems.append("the new leader accepts no record")
    if cluster.leader("pinned") is not full:
        problems.append("a partition was handed over although fewer than min.insync.replicas others are in sync")
    if "because a log directory is full" not in full.log():
        problems.append("the hand-over is not logged")
    return problems


def closes_new_connections(node: Node) -> bool:
    """Several connections, so that the listener of each shard is likely to get one."""
    for _ in range(8):
        try:
            with socket.create_connection((node.host, node.port), 3) as connection:
                connection.recv(1)
        except ConnectionError:
            continue
        except TimeoutError:
            return False
    return True


def start_with_switch(cluster: Cluster, path: str) -> Path:
    """While the file that is returned exists, the writes of node 1 to the files that match `path` block."""
    blocked, switch = cluster.node(1), cluster.folder / "block"
    blocked.settings["ringmain.shards"] = "2"
    blocked.environment = {
        "LD_PRELOAD": compiled("tests/cluster/clients/blocked_write.c", "-shared", "-fPIC", "-D_GNU_SOURCE"),
        "ASAN_OPTIONS": "verify_asan_link_order=0",
        "BLOCKED_WRITE_PATH": path,
        "BLOCKED_WRITE_SWITCH": str(switch),
    }
    cluster.start()
    return switch


def block_writes(cluster: Cluster, path: str) -> list[str]:
    """Node 1 leads a partition under load while its writes block, and leads it again afterwards."""
    blocked, switch = cluster.node(1), start_with_switch(cluster, path)
    cluster.assign("orders", [1, 2, 3], *MIN_ISR)
    load = Load(cluster, "orders", default_timeouts=True)
    if not load.makes_progress(20):
        return ["a healthy leader accepts no record"]
    cluster.excluded = [blocked]
    switch.touch()
    stall = longest_stalls([load], 4)[0]
    resumed = time.monotonic()
    if not load.makes_progress(WAIT_MAX_SECONDS - stall):
        return [f"acks=all waited more than {WAIT_MAX_SECONDS} s"]
    print(f"    acks=all waited at most {stall + time.monotonic() - resumed:.1f} s", flush=True)
    cluster.wait_for_leader("orders", other_than=blocked)
    problems = [] if wait_for(lambda: closes_new_connections(blocked), 10) else ["new connections to the blocked broker hang"]
    switch.unlink()
    cluster.wait_for_isr("orders", 3)
    if not wait_for(lambda: cluster.run("cluster", "elect").returncode == 0 and cluster.leader("orders") is blocked, 20, 0.2):
        problems.append("the broker does not lead again after its disk has recovered")
    if not load.makes_progress(WAIT_MAX_SECONDS):
        problems.append("the broker serves no clients after its disk has recovered")
    if "connections were closed because this broker was stalled" not in blocked.log():
        problems.append("the closed connections are not logged")
    return problems + load.stop() + compare(cluster, "orders")


@scenario(Tier.CI, nodes="Rbc,Rbc,Rbc", start=False, timed=True)
def a_leader_blocked_in_a_write_is_fenced(cluster: Cluster) -> list[str]:
    problems = block_writes(cluster, "/orders-0/")
    if not problems and "a write to a log directory does not return" not in cluster.node(1).log():
        problems.append("the blocked write is not logged")
    return problems


@scenario(Tier.CI, nodes="Rbc,Rbc,Rbc", start=False, timed=True)
def a_leader_on_a_frozen_file_system_disconnects_clients(cluster: Cluster) -> list[str]:
    """The metadata log is on the same file system, so the control shard blocks too."""
    return block_writes(cluster, f"{cluster.node(1).data}/")


@scenario(Tier.CI, nodes="Rbc,Rbc,Rbc,Rb", start=False)
def a_blocked_leader_causes_no_unclean_election(cluster: Cluster) -> list[str]:
    """The only other replica is out of sync. Kafka waits for a frozen file system, and keeps the records."""
    blocked, follower = cluster.node(1), cluster.node(4)
    switch = start_with_switch(cluster, "/orders-0/")
    cluster.assign("orders", [1, 4], "--config", "unclean.leader.election.enable=true", "--config", "min.insync.replicas=1")
    follower.stop()
    cluster.wait_for_isr("orders", 1)
    load = Load(cluster, "orders", default_timeouts=True)
    if not load.makes_progress(20):
        return ["a healthy leader accepts no record"]
    cluster.excluded = [blocked, follower]
    switch.touch()
    is_replaced = wait_for(lambda: cluster.leader("orders") is not blocked, 4, 0.2)
    switch.unlink()
    return (["the last in-sync replica was fenced after less than a session"] if is_replaced else []) + load.stop()
