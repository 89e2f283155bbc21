"""A rolling change with a wrong value stops at its first node, clients go on, and the old value repairs the node."""

from __future__ import annotations

import functools
import json
import subprocess
from collections.abc import Callable
from typing import NamedTuple

from tests.harness import programs
from tests.harness.checks import must, require, require_equal, wait_until
from tests.harness.load import Load
from tests.harness.monitoring import get, open_metrics_ports
from tests.harness.nodes import Cluster, Node, wait_for
from tests.harness.ports import free_port
from tests.harness.scenario import Need, Tier, scenario
from tests.harness.secure import Security, jaas, secure

SETTINGS = {"ringmain.shards": "1", "min.insync.replicas": "2", "leader.imbalance.check.interval.seconds": "1"}
PATIENCE = ("--max-wait", "90s")
RELEASE_0_6, RELEASE_0_7 = "92c1fe1", "129ee32"
DENIED = "ClusterAction is denied"
Settings = dict[str, str]


class Mistake(NamedTuple):
    reason: str  # of /in-sync
    settings: Callable[[Cluster, Node], Settings]


def another_certificate(cluster: Cluster, node: Node) -> Settings:
    """That of another node, which lacks this one's address."""
    other = next(each for each in cluster.nodes if each is not node)
    return {key: value for key, value in other.settings.items() if key.startswith("ssl.keystore.")}


def another_password(_: Cluster, __: Node) -> Settings:
    """The node logs in with the right one, but expects another from the others."""
    line = jaas("PLAIN", "node", is_server=True)
    return {"listener.name.broker.plain.sasl.jaas.config": line.replace('user_node="', 'user_node="mistyped-')}


def another_port(_: Cluster, node: Node) -> Settings:
    return {"advertised.listeners": node.settings["advertised.listeners"].replace(node.address, f"{node.host}:1")}


MISTAKES = {
    "super.users without the nodes": Mistake(DENIED, lambda *_: {"super.users": "User:admin"}),
    "super.users without the controllers": Mistake(f"controller listener: {DENIED}", lambda *_: {"super.users": "User:admin;User:node"}),
    "no client certificates": Mistake(f"controller listener: {DENIED}", lambda *_: {"listener.name.controller.ssl.client.auth": "none"}),
    "a mapping rule": Mistake(f"controller listener: {DENIED}", lambda *_: {"ssl.principal.mapping.rules": "RULE:^CN=(.*)$/$1/"}),
    "another password": Mistake("does not reach this broker", another_password),
    "another certificate": Mistake("does not reach this broker", another_certificate),
    "another port": Mistake("does not reach this broker", another_port),
}


def start(cluster: Cluster) -> Security:
    security = secure(cluster, brokers="SASL_SSL/PLAIN", controllers="SSL")
    open_metrics_ports(cluster)
    cluster.start()
    cluster.create("orders", partitions=3)
    return security


def fails_with(node: Node, reason: str) -> bool:
    status, body = get(node, "/in-sync")
    require(status != 200, f"/in-sync of node {node.id} fails")
    return reason in body


def leaders(cluster: Cluster, topic: str) -> set[int]:
    """`topic describe` would wait for the node with the wrong value."""
    settings = (f"-X{key}={value}" for key, value in cluster.client_settings.items())
    listed = subprocess.run(["kcat", "-b", cluster.nodes[0].address, *settings, "-L", "-J", "-m60", "-t", topic],
                            capture_output=True, check=True, timeout=120)
    found = {partition["leader"] for partition in json.loads(listed.stdout)["topics"][0]["partitions"]}
    require(bool(found), f"{topic} has partitions")
    return found


def require_no_leadership(cluster: Cluster, node: Node, count: int) -> None:
    """Neither by a preferred election nor of a new topic."""
    wait_until(lambda: node.log().count("cannot replicate from this broker") == count, "the node reports it")
    wait_until(lambda: node.id not in leaders(cluster, "orders"), "the others lead")
    cluster.run("cluster", "elect")
    cluster.create(f"new-{count}", partitions=3)
    require(node.id not in leaders(cluster, "orders") | leaders(cluster, f"new-{count}"), "the others still lead")


@scenario(Tier.PRODUCT, needs=[Need.LIBRDKAFKA, Need.KCAT], start=False, settings=SETTINGS, seconds=900)
def a_wrong_value_stops_at_the_first_node(cluster: Cluster) -> list[str]:
    security = start(cluster)
    other, _, node = cluster.nodes
    right, reported_count = dict(node.settings), 0
    load = Load(cluster, "orders", 3, environment={"PRODUCER_PAUSE_MS": "5"})
    for name, mistake in MISTAKES.items():
        print(name, flush=True)
        node.stop()
        node.settings = right | mistake.settings(cluster, node)
        node.launch()
        if "controller listener" not in mistake.reason:  # before anybody asks the node
            reported_count += 1
            require_no_leadership(cluster, node, reported_count)
        wait_until(functools.partial(fails_with, node, mistake.reason), f"/in-sync says {mistake.reason!r}")
        for words in (("wait", "--node", str(node.id)), ("ok-to-stop", str(other.id))):
            require_equal(f"the exit code of {words}", cluster.run("cluster", *words, "--max-wait", "0").returncode, 1)
        for partition in range(3):
            must(cluster, "produce", "new-1", f"--partition={partition}", text="x\n")
        load.wait_for_records(200)
        done = security.run(security.client("node"), "cluster", "ok-to-stop", str(node.id), *PATIENCE)
        require(done.returncode == 0, f"the node may be stopped, even if it refuses the user who asks: {done.stderr}")
        node.stop()
        node.settings = dict(right)
        node.start()
        must(cluster, "cluster", "wait", *PATIENCE)
        wait_until(lambda: node.id in leaders(cluster, "orders"), "the node leads again")
    return load.stop()


@scenario(Tier.CI, nodes="Rc,Rc,Rc,Rb", start=False, settings={"ringmain.shards": "1"})
def a_controller_that_refuses_the_others_is_not_in_sync(cluster: Cluster) -> list[str]:
    secure(cluster, brokers="SASL_SSL/PLAIN", controllers="SSL")
    open_metrics_ports(cluster)
    cluster.start()
    for node in cluster.nodes:
        wait_until(lambda node=node: get(node, "/in-sync")[0] == 200, f"node {node.id} is in sync")  # type: ignore[misc]
    node = cluster.nodes[0]
    node.stop()
    must(cluster, "topic", "create", "elected")
    node.settings["super.users"] = "User:admin"
    node.launch()
    wait_until(lambda: fails_with(node, f"controller listener: {DENIED}"), "/in-sync names the cause")
    return []


@scenario(Tier.CI, nodes="Rbc,Rb", start=False, settings={"ringmain.shards": "1"})
def the_only_controller_is_not_in_sync_after_it_has_fenced_the_others(cluster: Cluster) -> list[str]:
    secure(cluster, brokers="SASL_SSL/PLAIN", controllers="SSL")
    open_metrics_ports(cluster)
    cluster.start()
    node = cluster.nodes[0]
    right = dict(node.settings)
    for wrong in ({"super.users": "User:admin"}, another_certificate(cluster, node)):
        node.stop()
        node.settings = right | wrong
        node.launch()
        wait_until(lambda: fails_with(node, "itself does not reach"), f"/in-sync fails without any other unfenced broker, with {list(wrong)}")
    return []


@scenario(Tier.CI, nodes="Rbc", start=False, settings={"ringmain.shards": "1", "ringmain.memory.bytes": "7000000"})
def a_broker_with_too_little_memory_is_not_in_sync(cluster: Cluster) -> list[str]:
    (node,) = cluster.nodes
    open_metrics_ports(cluster)
    cluster.start()
    wait_until(lambda: fails_with(node, "raise ringmain.memory.bytes"), "/in-sync names the cause")
    node.stop()
    node.settings["ringmain.memory.bytes"] = str(16 << 20)
    node.start()
    wait_until(lambda: get(node, "/in-sync")[0] == 200, "the broker is in sync")
    return []


def upgrade_with_mistake(cluster: Cluster, release: str) -> list[str]:
    """The other nodes cannot check the permission, so the first new one does."""
    for each in cluster.nodes:
        each.binary = programs.build_release(release)
    start(cluster)
    node = cluster.nodes[2]
    node.binary, right = "", dict(node.settings)
    for name in ("super.users without the nodes", "no client certificates", "another port"):
        node.stop()
        node.settings = right | MISTAKES[name].settings(cluster, node)
        node.launch()
        wait_until(functools.partial(fails_with, node, MISTAKES[name].reason), f"/in-sync notices {name}")
    node.stop()
    node.settings = right
    node.start()
    answer = json.loads(must(cluster, "cluster", "wait", "--json", *PATIENCE))
    require_equal("the reasons", answer["reasons"], [])
    return []


@scenario(Tier.PRODUCT, needs=[Need.PREVIOUS_RELEASE], start=False, settings=SETTINGS, prepare=lambda: programs.build_release(RELEASE_0_7))
def a_wrong_value_stops_an_upgrade_from_0_7(cluster: Cluster) -> list[str]:
    return upgrade_with_mistake(cluster, RELEASE_0_7)


@scenario(Tier.PRODUCT, needs=[Need.PREVIOUS_RELEASE], start=False, settings=SETTINGS, prepare=lambda: programs.build_release(RELEASE_0_6))
def a_wrong_value_stops_an_upgrade_from_0_6(cluster: Cluster) -> list[str]:
    return upgrade_with_mistake(cluster, RELEASE_0_6)


@scenario(Tier.PRODUCT, needs=[Need.PREVIOUS_RELEASE, Need.NAMESPACES], start=False, settings=SETTINGS,
          prepare=lambda: programs.build_release(RELEASE_0_6))
def an_upgrade_from_0_6_waits_for_dns_caches(cluster: Cluster) -> list[str]:
    """Like a pod, the node finds its own name in /etc/hosts, while the others still have its previous address."""
    node, right = cluster.nodes[2], "".join(f"{each.host} node{each.id}.test\n" for each in cluster.nodes)
    open_metrics_ports(cluster)
    for each in cluster.nodes:
        port = free_port(each.host)
        (each.folder / "hosts").write_text(right)
        each.binary = programs.build_release(RELEASE_0_6)
        each.prefix = ["unshare", "-m", "sh", "-c", 'mount --bind "$0" /etc/hosts && exec "$@"', str(each.folder / "hosts")]
        common = f"PLAINTEXT://{each.address},CONTROLLER://{each.host}:{each.controller_port}"
        each.settings |= {"listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT",
                          "inter.broker.listener.name": "INTERNAL", "listeners": f"{common},INTERNAL://{each.host}:{port}",
                          "advertised.listeners": f"{common},INTERNAL://node{each.id}.test:{port}"}
    cluster.start()
    node.stop()
    for each in cluster.nodes[:2]:
        (each.folder / "hosts").write_text(right.replace(node.host, f"{cluster.net}.99"))
    node.binary = ""
    node.start()
    wait_until(lambda: fails_with(node, "until DNS caches have expired"), "/in-sync names the cause")
    for each in cluster.nodes[:2]:
        (each.folder / "hosts").write_text(right)
    require(wait_for(lambda: get(node, "/in-sync")[0] == 200, 20), "the others' connections end the wait early")
    return []
