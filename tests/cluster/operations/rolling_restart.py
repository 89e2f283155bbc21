"""What paces a rolling restart: /in-sync, `ringmain cluster wait` and `ringmain cluster ok-to-stop`."""

from __future__ import annotations

import json

from tests.harness.checks import must, require, require_equal, wait_until
from tests.harness.monitoring import get, open_metrics_ports
from tests.harness.nodes import STABLE_LEADERS, Cluster, Node, Proxy
from tests.harness.ports import free_port
from tests.harness.scenario import Tier, scenario
from tests.harness.topics import produce

SETTINGS = {"ringmain.shards": "1", "min.insync.replicas": "2"}
THROTTLES = ("leader.replication.throttled", "follower.replication.throttled")
PATIENCE = ("--max-wait", "90s")


def expect_probe(node: Node, status: int, text: str) -> None:
    def matches() -> bool:
        found, body = get(node, "/in-sync")
        return found == status and text in body

    wait_until(matches, f"/in-sync of node {node.id} returns {status} with {text!r}")


def expect_refusal(cluster: Cluster, reason: str, *words: str) -> None:
    """The reason may change while the cluster settles, but the answer may not."""

    def refuses() -> bool:
        done = cluster.run("cluster", *words, "--max-wait", "0", "--json")
        answer = json.loads(done.stdout)
        require(done.returncode == 1 and not answer["ok"], f"{words} fails: {done.stdout}")
        return any(reason in line for line in answer["reasons"])

    wait_until(refuses, f"{words} says {reason!r}")


def warnings_of_stop(cluster: Cluster, node: Node) -> str:
    return " ".join(json.loads(must(cluster, "cluster", "ok-to-stop", str(node.id), "--json", *PATIENCE))["warnings"])


@scenario(Tier.CI, nodes="Rbc,Rbc,Rbc", start=False, settings=SETTINGS)
def a_node_with_a_new_disk_holds_up_the_next_stop(cluster: Cluster) -> list[str]:
    """The throttle stands for a large topic."""
    first, second, third = cluster.nodes
    open_metrics_ports(cluster)
    cluster.start()
    cluster.create("orders", *(f"--config={key}.replicas=*" for key in THROTTLES))
    require(produce(cluster, "orders", ("x" * 1000 + "\n") * 8000), "the records are produced")
    must(cluster, "config", "alter", "broker", "", *(f"--set={key}.rate=1000" for key in THROTTLES))
    require_equal("the warnings", warnings_of_stop(cluster, third), "")
    third.stop()
    expect_refusal(cluster, "Broker 3 is fenced", "wait")
    expect_refusal(cluster, "lose its majority", "ok-to-stop", "1")
    expect_probe(first, 200, "ok")
    must(cluster, "cluster", "wait", "--node", "1", *PATIENCE)
    must(cluster, "cluster", "ok-to-stop", "3", *PATIENCE)

    third.lose_disk()
    third.format()
    third.start()
    expect_probe(third, 503, "catching-up: 1 of the broker's 1 replicas")
    require_equal("/ready", get(third, "/ready")[0], 200)
    expect_refusal(cluster, "Broker 3 is not in the ISR of 1 partition, such as orders-0", "wait", "--node", "3")
    expect_refusal(cluster, "min.insync.replicas of 1 partition", "ok-to-stop", "2")
    waited = cluster.run("cluster", "wait", "--max-wait", "2s")
    require(waited.returncode == 1 and "Waiting: Broker 3 is not in the ISR" in waited.stderr, waited.stderr)

    must(cluster, "config", "alter", "broker", "", *(f"--set={key}.rate=1000000000" for key in THROTTLES))
    must(cluster, "cluster", "wait", *PATIENCE)
    expect_probe(third, 200, "ok")
    require_equal("the warnings", warnings_of_stop(cluster, second), "")
    return []


def add_proxies(cluster: Cluster) -> dict[int, Proxy]:
    """One in front of each broker's inter-broker listener."""
    open_metrics_ports(cluster)
    proxies = {}
    for node in cluster.nodes:
        node.settings |= {"listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT",
                          "inter.broker.listener.name": "INTERNAL"}
    for node in cluster.brokers:
        port = free_port(node.host)
        proxies[node.id] = Proxy(cluster, node.host, port)
        node.settings |= {"listeners": f"PLAINTEXT://{node.address},INTERNAL://{node.host}:{port}",
                          "advertised.listeners": f"PLAINTEXT://{node.address},INTERNAL://{node.host}:{proxies[node.id].port}"}
    return proxies


@scenario(Tier.CI, nodes="Rc,Rb,Rb", start=False, settings=SETTINGS | STABLE_LEADERS)
def polling_in_sync_during_a_silence_moves_no_leader(cluster: Cluster) -> list[str]:
    _, leader, follower = cluster.nodes
    proxies = add_proxies(cluster)
    cluster.start()
    cluster.assign("orders", [leader.id, follower.id])
    cluster.wait_for_isr("orders", 2)
    proxies[leader.id].blocked = {follower.id}
    for _attempt in range(3):
        expect_probe(leader, 503, f"unreachable: broker {follower.id} does not reach this broker")
    require("cannot replicate from this broker" not in leader.log(), "the leader does not report itself")
    proxies[leader.id].blocked = set()
    expect_probe(leader, 200, "ok")
    require_equal("the leader", cluster.partition("orders")["leader"], leader.id)
    return []


@scenario(Tier.CI, nodes="Rc,Rb,Rb,Rb", start=False, settings=SETTINGS | {"leader.imbalance.check.interval.seconds": "1"})
def a_broker_that_the_others_do_not_reach_is_not_in_sync_and_does_not_lead(cluster: Cluster) -> list[str]:
    """The proxy drops packets, like the previous address of a pod that a DNS cache still has."""
    _, moved, second, third = cluster.nodes
    proxies = add_proxies(cluster)
    cluster.start()
    cluster.assign("orders", [moved.id, second.id, third.id])
    expect_probe(cluster.nodes[0], 200, "ok")
    moved.stop()
    proxies[moved.id].blocked = {node.id for node in cluster.nodes}
    moved.start()
    cluster.wait_for_isr("orders", 3)
    expect_probe(moved, 503, f"unreachable: broker {second.id} does not reach this broker")
    expect_refusal(cluster, "does not reach this broker", "ok-to-stop", str(second.id))
    must(cluster, "cluster", "ok-to-stop", str(moved.id), *PATIENCE)
    require_equal("the leader after several preferred elections", cluster.partition("orders")["leader"], second.id)
    second.stop()
    require_equal("the next leader", cluster.wait_for_leader("orders", other_than=second).id, third.id)

    proxies[moved.id].blocked = set()
    expect_probe(moved, 200, "ok")
    wait_until(lambda: cluster.partition("orders")["leader"] == moved.id, "the preferred replica leads again")
    return []


@scenario(Tier.CI, nodes="Rbc,Rb", start=False, settings=SETTINGS | {"ringmain.metrics.enable": "false"})
def what_cannot_outlast_a_stop_gives_only_a_warning(cluster: Cluster) -> list[str]:
    """The commands do not depend on the metrics."""
    first, second = cluster.nodes
    cluster.start()
    cluster.assign("single", [second.id])
    cluster.assign("double", [first.id, second.id])
    warnings = warnings_of_stop(cluster, second)
    require("only replica of 1 partition, such as single-0" in warnings and "refused by 1 partition, such as double-0" in warnings, warnings)
    require("only one voter" in warnings_of_stop(cluster, first), "the quorum is named")
    expect_refusal(cluster, "There is no node 7", "ok-to-stop", "7")
    expect_refusal(cluster, "Node 7 has not joined", "wait", "--node", "7")
    expect_refusal(cluster, "Only 2 of 3 brokers", "wait", "--brokers", "3")
    require_equal("the exit code", cluster.run("cluster", "wait", "--max-wait", "soon").returncode, 2)
    return []


@scenario(Tier.CI, nodes="Rbc,Rbc,Rbc", start=False, settings=SETTINGS)
def a_controller_that_has_lost_its_vote_is_not_in_sync(cluster: Cluster) -> list[str]:
    node = cluster.nodes[2]
    open_metrics_ports(cluster)
    cluster.start()
    wait_until(lambda: cluster.run("cluster", "upgrade-voters").returncode == 0, "the quorum is dynamic")
    must(cluster, "cluster", "wait", *PATIENCE)
    node.stop()
    node.lose_disk()
    node.format()
    node.start()
    expect_probe(node, 503, "not-a-voter")
    expect_refusal(cluster, "lose its majority", "ok-to-stop", "1")
    must(cluster, "cluster", "remove-voter", "3")
    must(cluster, "cluster", "add-voter", "3", f"{node.host}:{node.controller_port}")
    expect_probe(node, 200, "ok")
    return []


@scenario(Tier.CI, nodes="Rc,Rc,Rc,Rb")
def a_controller_that_has_just_stopped_is_not_counted(cluster: Cluster) -> list[str]:
    """The active controller still reports a recent fetch of it."""
    wait_until(lambda: cluster.run("cluster", "upgrade-voters").returncode == 0, "the quorum is dynamic")
    reasons = {"ok-to-stop {other}": "lose its majority", "wait --max-wait 0": "Controller {stopped} does not fetch",
               "remove-voter {other}": "no majority of the remaining voters"}
    for command, reason in reasons.items():
        must(cluster, "cluster", "wait", *PATIENCE)
        active = cluster.active_controller()
        stopped, other = [node for node in cluster.nodes if node.is_controller and node is not active]
        stopped.kill()
        done = cluster.run("cluster", *command.format(other=other.id).split())
        require(done.returncode == 1 and reason.format(stopped=stopped.id) in done.stderr, f"{command} is refused: {done}")
        stopped.start()
    return []


@scenario(Tier.PRODUCT, nodes="Rbc,Abc,Rbc", start=False, settings={"min.insync.replicas": "2"})
def a_rolling_restart_is_paced_beside_apache_kafka(cluster: Cluster) -> list[str]:
    ours = [node for node in cluster.nodes if node.plan.kind == "R"]
    for node in ours:
        node.settings |= {"ringmain.metrics.host": node.host, "ringmain.metrics.port": str(free_port(node.host))}
    cluster.start()
    cluster.create("orders", partitions=3)
    for node in cluster.nodes:
        warnings_of_stop(cluster, node)
        node.stop()
        node.launch()
        must(cluster, "cluster", "wait", *PATIENCE)
        require_equal("the ISRs", [len(cluster.partition("orders", index)["isr"]) for index in range(3)], [3, 3, 3])
    for node in ours:
        expect_probe(node, 200, "ok")
    return []
