"""A leader whose disk is full or blocks its event loop. The simulation has the slow and the hung disk, and the time limits."""

from __future__ import annotations

from tests.harness.nodes import Cluster, wait_for
from tests.harness.programs import compiled
from tests.harness.scenario import Tier, scenario
from tests.harness.topics import compare, produce, records

MIN_ISR = ("--config", "min.insync.replicas=2")


@scenario(Tier.CI, nodes="Rbc,Rbc,Rbc", start=False)
def a_full_leader_hands_over(cluster: Cluster) -> list[str]:
    full = cluster.node(1)
    full.settings["ringmain.disk.reserve.bytes"] = str(1 << 60)
    cluster.start()
    cluster.assign("orders", [1, 2, 3], *MIN_ISR)
    cluster.assign("pinned", [1, 2], *MIN_ISR)
    cluster.wait_for_leader("orders", other_than=full)
    problems = []
    if not wait_for(lambda: produce(cluster, "orders", "first\n"), 20):
        problems.append("the new leader accepts no record")
    if cluster.leader("pinned") is not full:
        problems.append("a partition was handed over although fewer than min.insync.replicas others are in sync")
    if "because a log directory is full" not in full.log():
        problems.append("the hand-over is not logged")
    return problems


@scenario(Tier.CI, nodes="Rbc,Rbc,Rbc", start=False)
def a_leader_blocked_in_a_write_is_fenced(cluster: Cluster) -> list[str]:
    blocked, switch = cluster.node(1), cluster.folder / "block"
    blocked.environment = {
        "LD_PRELOAD": compiled("tests/cluster/blocked_write.c", "-shared", "-fPIC", "-D_GNU_SOURCE"),
        "ASAN_OPTIONS": "verify_asan_link_order=0",
        "BLOCKED_WRITE_PATH": "/orders-0/",
        "BLOCKED_WRITE_SWITCH": str(switch),
    }
    cluster.start()
    cluster.assign("orders", [1, 2, 3], *MIN_ISR)
    problems = [] if wait_for(lambda: produce(cluster, "orders", "first\n"), 20) else ["a healthy leader accepts no record"]
    cluster.excluded = [blocked]
    switch.touch()
    produce(cluster, "orders", "second\n")  # blocks the leader's data shard
    cluster.wait_for_leader("orders", other_than=blocked)
    if not wait_for(lambda: produce(cluster, "orders", "third\n"), 20):
        problems.append("the new leader accepts no record")
    if "a write to a log directory does not return" not in blocked.log():
        problems.append("the blocked write is not logged")
    switch.unlink()
    cluster.wait_for_isr("orders", 3)
    if not {"first", "third"} <= set(records(cluster, "orders")):
        problems.append("an acknowledged record is missing")
    return problems + compare(cluster, "orders")
