"""One cluster id, one history: empty nodes, changed lists and addresses, node ids, and the recovery of a lost quorum."""

from __future__ import annotations

import re
import shutil
import subprocess
import time

from tests.harness import programs
from tests.harness.checks import require
from tests.harness.manual import code_block_with
from tests.harness.nodes import TOP, Cluster, Node, Plan, wait_for
from tests.harness.scenario import Need, Tier, scenario
from tests.harness.starts import SECONDS, expect_logged, expect_refusal, is_ready, launch, start
from tests.harness.topics import produce, records

SETTINGS = {"ringmain.shards": "1", "ringmain.metrics.enable": "false"}
LINES = [str(number) for number in range(100)]


def kill(nodes: list[Node]) -> None:
    for node in nodes:
        node.kill()


def identity(node: Node, key: str) -> str:
    return re.findall(rf"^{key}=(.*)$", (node.data / "meta.properties").read_text(), re.MULTILINE)[0]


def fill(cluster: Cluster, replicas: list[int], topic: str = "orders") -> None:
    cluster.assign(topic, replicas)
    require(wait_for(lambda: cluster.partition(topic)["leader"] > 0, SECONDS), f"{topic} has a leader")
    require(produce(cluster, topic, "\n".join(LINES) + "\n"), f"{topic} accepts records")


def expect_records(cluster: Cluster, in_sync: int, topic: str = "orders") -> None:
    cluster.wait_for_isr(topic, in_sync, seconds=SECONDS)
    require(records(cluster, topic) == LINES, f"{topic} has all its records")


def found(cluster: Cluster) -> list[Node]:
    nodes = cluster.nodes[:3]
    start(nodes, "--cluster", hosts(nodes))
    fill(cluster, [1, 2, 3])
    return nodes


def hosts(nodes: list[Node]) -> str:
    return ",".join(node.host for node in nodes)


def upgrade_voters(cluster: Cluster) -> None:
    require(wait_for(lambda: cluster.run("cluster", "upgrade-voters").returncode == 0, SECONDS, 0.3), "the voters become dynamic")
    expect_logged(cluster.nodes[:3], "the set of voters changed")


def voters(cluster: Cluster) -> list[int]:
    answer = cluster.query("cluster", "voters")
    return sorted(n["id"] for n in (answer or {}).get("nodes", []) if n["role"] != "observer" and n["state"] == "up")


def recover_quorum(node: Node, *options: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run([node.cluster.binary, "recover-quorum", str(node.data), *options], capture_output=True, text=True, timeout=60)


# ---- empty controllers ------------------------------------------------------------------------------------------------


@scenario(Tier.CI, nodes="Rbc,Rbc,Rbc", settings=SETTINGS, start=False)
def identity_empty_nodes_wait_for_the_one_with_data(cluster: Cluster) -> list[str]:
    """The list changes too, so the id that the empty nodes derive from it is not the cluster's."""
    first, *empty = found(cluster)
    kill(cluster.nodes)
    for node in empty:
        node.lose_disk()
        node.host = f"{cluster.net}.{node.id + 10}"
    launch(empty, "--cluster", cluster.hosts)
    expect_logged(empty, f"waiting_for=1@{first.host}:9093")
    require(not any(map(is_ready, empty)), "the empty nodes form no cluster")
    start([first], "--cluster", cluster.hosts)
    expect_logged(empty, 'msg="ready"')
    require(len({identity(node, "cluster.id") for node in cluster.nodes}) == 1, "all nodes have one cluster id")
    expect_records(cluster, 3)
    return []


@scenario(Tier.CI, nodes="Rbc,Rbc,Rbc", settings=SETTINGS, start=False)
def identity_initial_voter_votes_before_its_first_fetch(cluster: Cluster) -> list[str]:
    """The third node meets the others one after the other, and is killed before they elect a controller."""
    first, second, third = cluster.nodes

    def is_initial_voter(node: Node) -> bool:
        state = node.data / "__cluster_metadata-0/quorum-state"
        return state.exists() and "ringmainInitialVoter" in state.read_text()

    launch([first, third], "--cluster", cluster.hosts)
    expect_logged([first, third], f"waiting_for=2@{second.host}:9093")
    first.pause()
    launch([second], "--cluster", cluster.hosts)
    expect_logged([second], f"waiting_for=1@{first.host}:9093")
    third.kill()
    first.resume()
    expect_logged([first, second], 'msg="ready"')
    require(is_initial_voter(third), "the third node knows that the cluster was new")
    active = first if "role=leader" in first.log() else second
    active.kill()
    start([third], "--cluster", cluster.hosts)
    require(not any(map(is_initial_voter, cluster.nodes)), "a node with records is no initial voter")
    return []


def expect_to_wait_for(first: Node, others: list[Node]) -> None:
    launch(others)
    wait_for(lambda: "waiting_for=1@" in others[-1].log() or any(map(is_ready, others)), SECONDS)
    require(not any("role=leader" in node.log() for node in others), "the nodes that lack the topic elect no controller")
    start([first])
    expect_logged(others, 'msg="ready"')
    expect_records(first.cluster, 1)


@scenario(Tier.CI, nodes="Rbc,Rbc,Rbc", settings=SETTINGS)
def identity_discarded_log_does_not_help_a_lagging_voter_win(cluster: Cluster) -> list[str]:
    first, lagging, third = cluster.nodes
    lagging.stop()
    fill(cluster, [1])
    kill([first, third])
    require(recover_quorum(third, "--discard-log").returncode == 0, "the log is discarded")
    expect_to_wait_for(first, [lagging, third])
    return []


@scenario(Tier.CI, nodes="Rbc,Rbc,Rbc", settings=SETTINGS, start=False)
def identity_single_voter_grows_by_two_as_the_manual_says(cluster: Cluster) -> list[str]:
    first, *new = cluster.nodes
    first.settings = {"controller.quorum.voters": f"1@{first.host}:{first.controller_port}"}
    first.format()
    start([first])
    fill(cluster, [1])
    first.stop()
    printed = code_block_with("docs/clusters.md", "properties", "wait.for.all.voters")
    for node in cluster.nodes:
        printed = printed.replace(f"kafka{node.id}:9093", f"{node.host}:{node.controller_port}")
    for node in cluster.nodes:
        node.settings = dict(line.split("=", 1) for line in printed.splitlines())
    for node in new:
        node.format()
    expect_to_wait_for(first, new)
    return []


@scenario(Tier.CI, nodes="Rbc,Rbc,Rbc", settings=SETTINGS, start=False)
def identity_unsafe_change_of_voters_is_refused(cluster: Cluster) -> list[str]:
    first, second, _ = cluster.nodes
    start([first], "--cluster", first.host)
    fill(cluster, [1])
    launch([second], "--cluster", cluster.hosts)
    expect_refusal(second, "Restart that node with the new list first")
    first.stop()
    start(cluster.nodes, "--cluster", cluster.hosts)
    expect_records(cluster, 1)
    first.stop()
    for changed in (first.host, f"{cluster.hosts},{cluster.net}.4,{cluster.net}.5"):
        launch([first], "--cluster", changed)
        expect_refusal(first, "the voters cannot change from 1,2,3")
    start([first], "--cluster", cluster.hosts)
    return []


@scenario(Tier.CI, nodes="Rbc,Rbc,Rbc", settings=SETTINGS, start=False)
def identity_log_with_another_history_is_refused(cluster: Cluster) -> list[str]:
    first = found(cluster)[0]
    kill(cluster.nodes)
    old = first.data.rename(first.folder / "old")
    for node in cluster.nodes[1:]:
        node.lose_disk()
    cluster.settings["metadata.log.max.snapshot.interval.ms"] = "300"  # a snapshot must not hide the difference
    start(cluster.nodes)
    fill(cluster, [2, 3], "notes")
    first.stop()
    first.lose_disk()
    shutil.copytree(old, first.data)
    launch([first])
    expect_refusal(first, "has a different history")
    log = "__cluster_metadata-0/00000000000000000000.log"
    require((first.data / log).read_bytes().startswith((old / log).read_bytes()), "the refused log keeps its records")
    require(recover_quorum(first, "--discard-log").returncode == 0, "the log is discarded")
    start([first])
    expect_records(cluster, 2, "notes")
    require(wait_for(lambda: any(first.data.glob("orders-0.*-stray")), SECONDS), "the old partition is set aside")
    return []


@scenario(Tier.CI, nodes="Rbc,Rbc", settings=SETTINGS | {"controller.quorum.voters": ""}, start=False)
def identity_controller_without_initial_voters_does_not_vote(cluster: Cluster) -> list[str]:
    first, second = cluster.nodes
    cluster.settings["controller.quorum.bootstrap.servers"] = f"{first.host}:{first.controller_port}"
    first.format("--standalone")
    second.format("--no-initial-controllers")
    launch([second])
    time.sleep(1)  # The node must not elect itself in this time.
    start([first])
    expect_logged([second], 'msg="ready"')
    require("role=leader" not in second.log() and voters(cluster) == [1], "node 1 is the only voter")
    fill(cluster, [2, 1])
    return []


@scenario(Tier.CI, nodes="Rbc,Rb", settings=SETTINGS | {"controller.quorum.voters": ""}, start=False)
def identity_single_node_of_the_image_elects_itself_and_is_joined_by_its_bootstrap_address(cluster: Cluster) -> list[str]:
    """Its controller listener advertises no host."""
    first, second = cluster.nodes
    first.use_options("--env")
    first.environment = {"CLUSTER_ID": cluster.id}
    first.settings = {
        "process.roles": "broker,controller",
        "controller.listener.names": "CONTROLLER",
        "listeners": f"PLAINTEXT://{first.address},CONTROLLER://{first.host}:9093",
        "advertised.listeners": f"PLAINTEXT://{first.address},CONTROLLER://:9093",
        "controller.quorum.bootstrap.servers": "",
    }
    cluster.settings["controller.quorum.bootstrap.servers"] = f"{first.host}:9093"
    start([first])
    second.format()
    start([second])
    fill(cluster, [2, 1])
    for node in (second, first):
        node.stop()
    start(cluster.nodes)
    expect_records(cluster, 2)
    return []


# ---- the ways back ----------------------------------------------------------------------------------------------------


@scenario(Tier.CI, nodes="Rbc,Rbc,Rbc", settings=SETTINGS, start=False)
def identity_dynamic_voters_survive_a_move_and_a_lost_majority(cluster: Cluster) -> list[str]:
    first, *lost = found(cluster)
    upgrade_voters(cluster)
    kill(cluster.nodes)
    for node in cluster.nodes:
        node.host = f"{cluster.net}.{node.id + 10}"
    start(cluster.nodes, "--cluster", cluster.hosts)
    expect_records(cluster, 3)
    for node in cluster.nodes:
        expect_logged([first], f"{node.id}@{node.host}:9093")
    require("stop the node first" in recover_quorum(first, "--force-voter").stderr, "a running node is not changed")
    kill(cluster.nodes)
    for node in lost:
        node.lose_disk()
    require("(dynamic)" in recover_quorum(first).stdout, "the report names the kind of quorum")
    require(recover_quorum(first, "--force-voter").returncode == 0, "the survivor becomes the only voter")
    start([first])
    start(lost)
    expect_records(cluster, 3)
    require(wait_for(lambda: voters(cluster) == [1, 2, 3], SECONDS, 0.3), "the new controllers become voters")
    return []


@scenario(Tier.CI, nodes="Rbc,Rbc,Rbc", settings=SETTINGS, start=False)
def identity_successor_uses_the_new_address_of_the_previous_leader(cluster: Cluster) -> list[str]:
    found(cluster)
    upgrade_voters(cluster)
    moved = cluster.active_controller()
    assert moved is not None
    moved.stop()
    moved.host = f"{cluster.net}.{moved.id + 10}"
    start([moved], "--cluster", cluster.hosts)
    require(wait_for(lambda: f"{moved.host}:9093" in cluster.run("cluster", "voters").stdout, SECONDS, 0.3), "the new address is shown")
    expect_records(cluster, 3)
    return []


@scenario(Tier.CI, nodes="Rbc,Rbc,Rbc,Rbc", settings=SETTINGS, start=False)
def identity_search_for_a_stopped_voter_blames_no_other_node(cluster: Cluster) -> list[str]:
    """Two of four voters keep asking for votes, and look for the missing ones at each other's address."""
    cluster.settings["controller.quorum.bootstrap.servers"] = ",".join(f"{node.host}:9093" for node in cluster.nodes)
    start(cluster.nodes, "--cluster", cluster.hosts)
    upgrade_voters(cluster)
    kill(cluster.nodes[2:])
    expect_logged(cluster.nodes[:2], "there is no active controller")
    lines = [line for node in cluster.nodes for line in node.log().splitlines()]
    return [line for line in lines if "level=warn" in line and ("belongs to another node" in line or "INVALID_VOTER_KEY" in line)]


@scenario(Tier.CI, nodes="Rbc,Rbc,Rbc", settings=SETTINGS, start=False)
def identity_static_survivor_continues_alone(cluster: Cluster) -> list[str]:
    first, survivor, third = found(cluster)
    fill(cluster, [2], "notes")
    for node in (third, first, survivor):
        node.stop()
    first.lose_disk()
    third.lose_disk()
    require(recover_quorum(survivor, "--force-voter").returncode == 0, "the survivor becomes the only voter")
    survivor.settings = {"controller.quorum.voters": f"2@{survivor.host}:9093"}
    start([survivor])
    cluster.wait_for_leader("notes")
    expect_records(cluster, 1, "notes")
    survivor.stop()
    survivor.settings = {}
    start(cluster.nodes)
    expect_records(cluster, 3)
    return []


def overrides_of(page: str, heading: str) -> dict[str, str]:
    section = (TOP / "docs" / page).read_text().partition(f"# {heading}\n")[2].partition("\n#")[0]
    return dict(re.findall(r"--override ([\w.]+)=([^\s`]+)", section))


@scenario(Tier.CI, nodes="Rbc,Rbc,Rbc,Rbc,Rbc", settings=SETTINGS, start=False)
def identity_two_static_survivors_continue_as_the_manual_says(cluster: Cluster) -> list[str]:
    other, forced, *lost = cluster.nodes
    start(cluster.nodes, "--cluster", cluster.hosts)
    fill(cluster, [other.id, forced.id, lost[0].id])
    fill(cluster, [other.id], "notes")
    kill(lost)
    for node in (other, forced):
        node.stop()
    for node in lost:
        node.lose_disk()
    require(recover_quorum(forced, "--force-voter").returncode == 0, "a survivor becomes the only voter")
    printed = overrides_of("lost-controllers.md", "A majority is lost for good")
    other.settings = {key: value.replace("kafka1", other.host).replace("kafka2", forced.host) for key, value in printed.items()}
    forced.settings = {"controller.quorum.voters": other.settings["controller.quorum.voters"]}
    start([forced, other])
    cluster.wait_for_leader("notes")
    expect_records(cluster, 1, "notes")
    for node in (other, forced):
        node.stop()
        node.settings = {}
    start(cluster.nodes)
    expect_records(cluster, 3)
    require(wait_for(lambda: voters(cluster) == [1, 2, 3, 4, 5], SECONDS, 0.3), "all nodes are voters again")
    return []


@scenario(Tier.CI, nodes="Rbc,Rbc,Rbc", settings=SETTINGS, start=False)
def identity_one_of_two_voters_is_removed_as_the_manual_says(cluster: Cluster) -> list[str]:
    first, second, third = found(cluster)
    upgrade_voters(cluster)
    third.stop()
    require(wait_for(lambda: cluster.run("cluster", "remove-voter", "3").returncode == 0, SECONDS, 0.3), "the third voter is removed")
    second.stop()
    second.settings = overrides_of("clusters.md", "Add or remove a controller")
    start([second])
    require(wait_for(lambda: voters(cluster) == [1, 2], SECONDS, 0.3), "both voters are up")
    cluster.run("cluster", "remove-voter", "2")
    require(wait_for(lambda: voters(cluster) == [1], SECONDS, 0.3), "the second voter is removed")
    require(not wait_for(lambda: 2 in voters(cluster), 6, 0.3), "it does not add itself again")
    second.stop()
    fill(cluster, [first.id], "later")
    return []


# ---- --join -----------------------------------------------------------------------------------------------------------


@scenario(Tier.CI, nodes="Rbc,Rb,Rb,Rb", settings=SETTINGS, start=False)
def identity_joining_brokers_get_one_id_each(cluster: Cluster) -> list[str]:
    first, *joiners = cluster.nodes
    start([first], "--cluster", first.host)
    first.pause()  # so that all of them see the same brokers
    launch(joiners, "--join", first.address)
    time.sleep(0.5)
    first.resume()
    expect_logged(joiners, 'msg="ready"')
    ids = [int(identity(node, "node.id")) for node in joiners]
    require(len(set(ids)) == 3, f"the node ids differ: {ids}")
    fill(cluster, [ids[0], 1])
    joiners[0].kill()
    joiners[0].lose_disk()
    start(joiners[:1])
    require(int(identity(joiners[0], "node.id")) == ids[0], "a broker with a new disk has its old id")
    expect_records(cluster, 2)
    return []


@scenario(Tier.CI, nodes="Rbc,Rb", settings=SETTINGS, start=False)
def identity_only_voter_does_not_lead_its_followers_as_a_single_node(cluster: Cluster) -> list[str]:
    first, second = cluster.nodes
    start([first], "--cluster", first.host)
    start([second], "--join", first.address)
    fill(cluster, [1, int(identity(second, "node.id"))])
    require(wait_for(lambda: len(cluster.partition("orders")["isr"]) == 2, SECONDS), "both replicas are in sync")
    require(wait_for(lambda: cluster.run("cluster", "elect").returncode == 0, SECONDS, 0.3), "the voter leads")
    first.kill()
    launch([first], "--override", f"listeners=PLAINTEXT://{first.address}")
    expect_refusal(first, "cannot start without its controller listener")
    start([first], "--cluster", first.host)
    expect_records(cluster, 2)
    return []


@scenario(Tier.CI, nodes="Rbc,Rb", settings=SETTINGS, start=False)
@scenario(Tier.PRODUCT, nodes="Abc,Rb", start=False)
def identity_join_takes_the_listener_names(cluster: Cluster) -> list[str]:
    first, second = cluster.nodes
    listeners = f"INTERNAL://{first.address},CONTROLLER://{first.host}:{first.controller_port}"
    first.settings = {
        "listeners": listeners,
        "advertised.listeners": listeners,
        "inter.broker.listener.name": "INTERNAL",
        "listener.security.protocol.map": "INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT",
    }
    first.format()
    first.start()
    require(wait_for(lambda: cluster.alive() == [1], SECONDS), "the first broker is unfenced")
    second.settings = {"listeners": f"OTHER://{second.host}:9092"}
    launch([second], "--join", first.address)
    expect_refusal(second, "no listener named INTERNAL")
    second.settings = {}
    start([second])
    fill(cluster, [2, 1])
    expect_records(cluster, 2)
    second.stop()
    start([second], "--join", f"{cluster.net}.9:9092")  # nobody listens there: the saved names are used
    require("listener=INTERNAL" in second.log(), "the listener keeps its name")
    return []


@scenario(Tier.CI, needs=[Need.PREVIOUS_RELEASE], nodes="Rbc,Rbc,Rbc", settings=SETTINGS, start=False)
def identity_cluster_of_the_previous_release_keeps_its_command_lines(cluster: Cluster) -> list[str]:
    joiner = cluster.add(Plan("R", "b"))
    for node in cluster.nodes:
        node.binary = programs.previous_release()
    founders = found(cluster)
    start([joiner], "--join", founders[0].address)
    before = [(identity(node, "cluster.id"), identity(node, "node.id")) for node in cluster.nodes]
    founders[2].stop()
    founders[2].lose_disk()
    founders[2].binary = ""
    start(founders[2:])
    expect_records(cluster, 3)
    kill(cluster.nodes)
    for node in cluster.nodes:
        node.binary = ""
    start([joiner, *founders[:2]])
    start(founders[2:])
    require(before == [(identity(node, "cluster.id"), identity(node, "node.id")) for node in cluster.nodes], "the identities stay")
    expect_records(cluster, 3)
    return []


# ---- an idle cluster --------------------------------------------------------------------------------------------------


@scenario(Tier.CI, nodes="Rbc,Rb", settings=SETTINGS | {"metadata.log.max.snapshot.interval.ms": "500"})
def identity_follower_of_an_idle_cluster_writes_snapshots(cluster: Cluster) -> list[str]:
    folder = cluster.node(2).data / "__cluster_metadata-0"
    time.sleep(1)  # the last change of the start
    before = len(list(folder.glob("*.checkpoint")))
    require(wait_for(lambda: len(list(folder.glob("*.checkpoint"))) >= before + 2, 30), "no-op records lead to snapshots")
    return []


@scenario(Tier.CI, nodes="Rbc,Rb,Rb", settings=SETTINGS)
def identity_a_paused_broker_exits_after_it_was_replaced(cluster: Cluster) -> list[str]:
    _, old, new = cluster.nodes
    new.stop()
    new.lose_disk()
    new.settings["node.id"] = str(old.id)
    new.format()
    old.pause()
    new.launch()
    require(wait_for(lambda: 'msg="ready" node=2' in new.log(), SECONDS), "the replacement starts")
    old.resume()
    expect_refusal(old, "another process has registered with this node.id")
    return []
