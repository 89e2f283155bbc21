"""Packet filters between the nodes: outages that have to be logged and survived, and firewalls that must fence nobody."""

from __future__ import annotations

import subprocess
import time

from tests.harness.network import enter
from tests.harness.nodes import Cluster, Node, wait_for
from tests.harness.scenario import Need, Tier, scenario

FAILING = "the connection to a node is failing"
RESTORED = "the connection to a node is restored"
REPAIR_MAX_SECONDS = 2.0
NOTICE_MAX_SECONDS = 9


def set_filter(node: Node, hook: str = "input", rule: str = "") -> None:
    """Replaces the node's only rule."""
    assert node.cluster.network
    space = node.cluster.network.spaces[node.id]
    text = f"flush ruleset\ntable inet test {{\nchain rules {{\ntype filter hook {hook} priority 0\n{rule}\n}}\n}}\n"
    subprocess.run(["nft", "-f", "-"], input=text, text=True, check=True, preexec_fn=lambda: enter(space))


def link_lines(node: Node, since: int, message: str, other: Node) -> list[str]:
    return [line for line in node.log()[since:].splitlines() if message in line and f"node={other.id} address={other.address}" in line]


def interrupt_fetcher(follower: Node, leader: Node, hook: str, rule: str, seconds: float) -> list[str]:
    since = len(follower.log())
    set_filter(follower, hook, rule)
    time.sleep(seconds)
    wait_for(lambda: bool(link_lines(follower, since, FAILING, leader)), 10, 0.1)  # an idle link may survive the shortest outage
    set_filter(follower)
    repaired = time.monotonic()
    if not wait_for(lambda: bool(link_lines(follower, since, RESTORED, leader)), 30, 0.02):
        return [f"{rule}: no line says that the link works again"]
    delay = time.monotonic() - repaired
    warnings = link_lines(follower, since, FAILING, leader)
    print(f"    {rule}: restored after {delay:.2f} s", flush=True)
    problems = [] if len(warnings) == 1 else [f"{rule}: one warning is expected, not {warnings}"]
    return problems + [f"{rule}: restored only {delay:.1f} s after the repair"] * (delay > REPAIR_MAX_SECONDS)


@scenario(Tier.CI, needs=[Need.NFTABLES], nodes="Rc,Rb,Rb", namespaces=True, timed=True)
def interrupted_link_is_logged_and_restored_at_once(cluster: Cluster) -> list[str]:
    leader, follower = cluster.brokers
    cluster.assign("orders", [leader.id, follower.id])
    cluster.wait_for_isr("orders", 2)
    problems = []
    for hook, rule, seconds in (
        ("input", f"ip saddr {leader.host} drop", 5),
        ("output", f"ip daddr {leader.host} drop", 7),
        ("input", f"ip saddr {leader.host} drop", 14),
        ("output", f"ip daddr {leader.host} meta l4proto tcp reject with tcp reset", 10),
    ):
        time.sleep(2)
        problems += interrupt_fetcher(follower, leader, hook, rule, seconds)
    return problems


@scenario(Tier.CI, needs=[Need.NFTABLES], nodes="Rc,Rb,Rb", namespaces=True, timed=True)
def second_outage_is_noticed_as_early_as_the_first(cluster: Cluster) -> list[str]:
    """The first one ends with a retransmitted SYN-ACK, so the kernel takes seconds of the outage for a round trip."""
    leader, follower = cluster.brokers
    cluster.assign("orders", [leader.id, follower.id])
    cluster.wait_for_isr("orders", 2)
    time.sleep(2)
    set_filter(follower, "input", f"ip saddr {leader.host} drop")
    assert wait_for(lambda: bool(link_lines(follower, 0, FAILING, leader)), 15, 0.05)
    time.sleep(1.7)  # The kernel's retransmission timer expires.
    set_filter(follower, "output", f"ip daddr {leader.host} tcp flags syn drop")
    assert wait_for(lambda: bool(link_lines(follower, 0, RESTORED, leader)), 15, 0.05)
    since, began = len(follower.log()), time.monotonic()
    set_filter(follower, "output", f"ip daddr {leader.host} drop")
    is_noticed = wait_for(lambda: bool(link_lines(follower, since, FAILING, leader)), NOTICE_MAX_SECONDS, 0.05)
    print(f"    waited {time.monotonic() - began:.1f} s", flush=True)
    set_filter(follower)
    return [] if is_noticed else [f"the second outage was not noticed within {NOTICE_MAX_SECONDS} s"]


def change_controller(cluster: Cluster, kills: bool) -> None:
    active = cluster.active_controller()
    assert active is not None
    if kills:
        active.kill()
    else:
        active.stop()
    time.sleep(4)  # No broker may be fenced in this time.
    active.start()


@scenario(Tier.CI, needs=[Need.NFTABLES], nodes="Rc,Rc,Rc,Rb,Rb", namespaces=True, start=False)
@scenario(Tier.PRODUCT, needs=[Need.NFTABLES], nodes="Rc,Rc,Rc,Rb,Ab", namespaces=True, start=False)
def firewall_in_front_of_the_brokers_fences_nobody(cluster: Cluster) -> list[str]:
    """The first firewall is there from the start; the others appear after the controllers have reached the brokers."""
    controllers = [node for node in cluster.nodes if node.is_controller]
    match = f"ip saddr {{ {', '.join(node.host for node in controllers)} }} tcp dport {cluster.brokers[0].port}"
    for number, verdict in enumerate(("reject with tcp reset", "drop", "reject", "reject with icmp type host-unreachable")):
        for broker in cluster.brokers:
            set_filter(broker, "input", f"{match} {verdict}")
        if number == 0:
            cluster.start()
        change_controller(cluster, kills=number % 2 == 1)
        for broker in cluster.brokers:
            set_filter(broker)
        time.sleep(2)  # No broker may be fenced without the filter either.
    return [line for node in controllers for line in node.log().splitlines() if "fencing a broker" in line]
