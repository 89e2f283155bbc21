"""A new broker changes nothing for the topics: --join adopts the shared settings, and the commands notice brokers that differ."""

from __future__ import annotations

import subprocess

from tests.harness import balancer, programs
from tests.harness.advice import refusal
from tests.harness.balancer import wait_for_cluster
from tests.harness.checks import must, require, require_equal, wait_until
from tests.harness.nodes import Cluster, Node
from tests.harness.ports import free_port
from tests.harness.scenario import Need, Tier, scenario
from tests.harness.starts import expect_logged, expect_refusal, launch, start

SETTINGS = {"ringmain.shards": "1", "ringmain.metrics.enable": "false"}
HOUR_MS = 3600000
SHARED = {"log.retention.hours": "8760", "message.max.bytes": "5000000", "log.cleanup.policy": "compact,delete",
          "offsets.retention.minutes": "99999", "group.max.size": "77"}
ADOPTED = {key: value for key, value in SHARED.items() if key != "log.retention.hours"} | {"log.retention.ms": str(8760 * HOUR_MS)}
AUTHORIZER = {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users": "User:ANONYMOUS"}
CLIENT = {"listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,CLIENT:SASL_PLAINTEXT",
          "listener.name.client.sasl.enabled.mechanisms": "PLAIN",
          "listener.name.client.plain.sasl.jaas.config": 'org.apache.kafka.common.security.plain.PlainLoginModule required user_app="secret";'}


def settings_of(node: Node) -> dict[str, str]:
    return {entry["name"]: entry["value"] for entry in node.cluster.query("config", "describe", "broker", str(node.id), "--all")}


def expect_settings(node: Node, expected: dict[str, str]) -> None:
    wait_until(lambda: node.id in node.cluster.alive(), f"broker {node.id} is unfenced")
    found_settings = settings_of(node)
    require_equal(f"the settings of broker {node.id}", {key: found_settings.get(key) for key in expected}, expected)


def problems(cluster: Cluster, kind: str) -> list[str]:
    described = wait_for_cluster(cluster, "all brokers respond", lambda seen: all(each["reachable"] for each in seen["brokers"]))
    return [each["message"] for each in described["problems"] if each["kind"] == kind]


def restart(node: Node, *options: str) -> None:
    node.stop()
    start([node], *options)


@scenario(Tier.CI, nodes="Rbc,Rb", settings=SETTINGS, start=False)
@scenario(Tier.PRODUCT, nodes="Abc,Rb", start=False)
def join_adopts_the_shared_settings_and_keeps_them(cluster: Cluster) -> list[str]:
    first, second = cluster.nodes
    first.settings = dict(SHARED)
    first.format()
    first.start()
    wait_until(lambda: cluster.alive() == [1], "the first broker is unfenced")
    second.settings = {"log.retention.minutes": "5", "message.max.bytes": "1000"}
    launch([second], "--join", first.address)
    expect_refusal(second, f"log.retention.ms=300000, but broker 1 has log.retention.ms={8760 * HOUR_MS}")
    require("message.max.bytes=1000" in second.log() and "node.id" not in second.log(), f"only the keys are named: {second.log()}")

    second.settings = {}
    must(cluster, "config", "alter", "broker", "", "--set", "message.max.bytes=6000000")
    start([second])
    must(cluster, "config", "alter", "broker", "", "--delete", "message.max.bytes")
    wait_until(lambda: settings_of(second)["message.max.bytes"] != "6000000", "the dynamic default is deleted")
    expect_settings(second, ADOPTED)
    require_equal("differences", problems(cluster, "settings_differ"), [])
    restart(second, "--join", f"{cluster.net}.9:9092")  # nobody listens there
    expect_settings(second, ADOPTED)
    return []


@scenario(Tier.CI, nodes="Rbc,Rb", settings=SETTINGS, start=False)
def a_joined_broker_restarts_without_space_for_its_settings(cluster: Cluster) -> list[str]:
    first, second = cluster.nodes
    first.settings = dict(SHARED)
    start([first], "--cluster", first.host)
    start([second], "--join", first.address)
    (second.data / "joined.properties.tmp").symlink_to("/dev/full")
    restart(second)
    expect_settings(second, ADOPTED)
    return []


@scenario(Tier.CI, nodes="Rbc,Rb", settings=SETTINGS, start=False)
def a_joined_broker_keeps_its_retention_without_its_first_log_directory(cluster: Cluster) -> list[str]:
    first, second = cluster.nodes
    first.settings = dict(SHARED)
    failing, kept = second.data / "a", second.data / "b"
    second.settings = {"log.dirs": f"{failing},{kept}", "metadata.log.dir": str(kept)}
    start([first], "--cluster", first.host)
    start([second], "--join", first.address)
    second.stop()
    first.settings = {"log.retention.hours": "1"}
    restart(first)
    failing.rename(second.data / "failed")
    failing.touch()
    start([second])
    expect_settings(second, {"log.retention.ms": str(8760 * HOUR_MS)})
    return []


@scenario(Tier.CI, nodes="Rbc,Rb", settings=SETTINGS, start=False)
def a_restart_follows_the_cluster_but_never_shortens_retention(cluster: Cluster) -> list[str]:
    first, second = cluster.nodes
    first.settings = dict(SHARED)
    start([first], "--cluster", first.host)
    start([second], "--join", first.address)
    second.stop()
    first.settings = {"log.retention.hours": "1", "offsets.retention.minutes": "111111"}
    restart(first)
    start([second])
    expect_settings(second, {"log.retention.ms": str(8760 * HOUR_MS), "offsets.retention.minutes": "111111", "message.max.bytes": "1048588",
                             "log.cleanup.policy": SHARED["log.cleanup.policy"]})
    expect_logged([second], f"but broker 1 has log.retention.ms={HOUR_MS}")
    return []


@scenario(Tier.CI, needs=[Need.PREVIOUS_RELEASE], nodes="Rbc,Rb", settings=SETTINGS, start=False)
def a_broker_that_joined_under_the_previous_release_is_reported_and_then_adopts(cluster: Cluster) -> list[str]:
    first, second = cluster.nodes
    first.settings, first.binary, second.binary = dict(SHARED), programs.previous_release(), programs.previous_release()
    start([first], "--cluster", first.host)
    start([second], "--join", first.address)
    require_equal("differences", len(problems(cluster, "settings_differ")), len(SHARED))
    second.binary = ""
    restart(second)
    expect_settings(second, ADOPTED)
    return []


@scenario(Tier.CI, nodes="Rbc,Rb", settings=SETTINGS, start=False)
def join_is_refused_without_the_authorizer_and_the_bucket(cluster: Cluster) -> list[str]:
    first, second = cluster.nodes
    tiering = {"ringmain.tier.url": "s3://bucket", "ringmain.tier.endpoint": f"http://{first.host}:9099", "ringmain.tier.region": "local",
               "rsm.config.storage.aws.access.key.id": "key", "rsm.config.storage.aws.secret.access.key": "secret"}
    first.settings = CLIENT | tiering | AUTHORIZER
    first.settings["listeners"] = f"PLAINTEXT://{first.host}:9092,CONTROLLER://{first.host}:9093,CLIENT://{first.host}:9094"
    start([first], "--cluster", first.host)
    second.settings = {"listeners": ""}
    launch([second], "--join", first.address)
    expect_refusal(second, "admits anybody; set listeners")
    second.settings = {}
    launch([second])
    expect_refusal(second, "no authorizer.class.name, but broker 1 has")
    expect_logged([second], "remote.log.storage.system.enable=false, but broker 1 has")
    second.settings |= tiering | AUTHORIZER | {"log.retention.hours": "8760", "message.max.bytes": "2000000"}
    start([second])
    for key in ("listeners", "log.retention.ms", "message.max.bytes"):
        expect_logged([second], f"this node has {key}=")
    wait_until(lambda: cluster.alive() == [1, 2], "the broker is unfenced")
    require("add NAME://HOST:PORT to listeners" in refusal(cluster, "cluster", "add", "2"), "add names the missing listener's keys")
    second.settings |= CLIENT | {"listeners": f"PLAINTEXT://{second.address},CLIENT://{second.host}:9094"}
    restart(second)
    wait_until(lambda: cluster.alive() == [1, 2], "the broker is unfenced again")
    must(cluster, "cluster", "add", "2")
    return []


@scenario(Tier.CI, nodes="Rbc,Rb", settings=SETTINGS)
@scenario(Tier.PRODUCT, nodes="Rbc,Ab", settings=SETTINGS)
def commands_give_nothing_to_a_broker_whose_own_file_differs(cluster: Cluster) -> list[str]:
    balancer.fill(cluster, "orders", [1], 4, 10)
    require_equal("differences", problems(cluster, "settings_differ"), [])
    second = cluster.node(2)
    second.stop()
    second.settings = {"log.retention.hours": "1"}
    second.start()
    require_equal("differences", [text.partition(". ")[0] for text in problems(cluster, "settings_differ")],
                  [f"Broker 2 has log.retention.ms={HOUR_MS}, but broker 1 has log.retention.ms={168 * HOUR_MS}"])
    done = cluster.run("cluster", "add", "2", "--execute")
    require(done.returncode == 1 and "log.retention.ms" in done.stderr, f"add is refused: {done}")
    require_equal("moves of a rebalance", cluster.query("cluster", "rebalance")["moves"], [])
    for words in (("cluster", "drain", "1"), ("topic", "alter", "orders", "--replication-factor", "2")):
        require_equal(f"the exit code of {words}", cluster.run(*words).returncode, 1)
    must(cluster, "config", "alter", "broker", "", "--set", f"log.retention.ms={168 * HOUR_MS}")
    wait_until(lambda: not problems(cluster, "settings_differ"), "a dynamic default makes them agree")
    require_equal("moves to the broker", len(cluster.query("cluster", "add", "2")["moves"]), 2)
    return []


@scenario(Tier.CI, nodes="Rbc,Rb,Rb", settings=SETTINGS | {"ringmain.balancer.interval.ms": "300", "ringmain.balancer.disk.max.load": "1"}, start=False)
def a_broker_that_has_its_share_takes_repairs_whatever_its_retention(cluster: Cluster) -> list[str]:
    cluster.node(2).settings = {"log.retention.hours": "1"}
    cluster.start()
    balancer.fill(cluster, "own", [2, 1], 4, 10)
    balancer.fill(cluster, "pairs", [1, 3], 2, 10)
    cluster.node(3).stop()
    cluster.excluded = [cluster.node(3)]
    wait_until(lambda: cluster.alive() == [1, 2], "the broker is fenced")
    require_equal("receivers of a drain", [sorted(move["to"]) for move in cluster.query("cluster", "drain", "3")["moves"]], [[1, 2]] * 2)
    balancer.set_default(cluster, "ringmain.balancer.broker.failure.threshold.ms", 1000)
    must(cluster, "cluster", "balancer", "on")
    wait_for_cluster(cluster, "the lost replicas are replaced", lambda seen: [each["replicas"] for each in seen["brokers"]] == [6, 6, 0])
    return []


@scenario(Tier.CI, nodes="Rbc,Rb,Rb", settings=SETTINGS | balancer.OFF, start=False)
def new_topics_do_not_expose_old_ones_to_a_shorter_retention(cluster: Cluster) -> list[str]:
    cluster.node(2).settings = {"log.retention.hours": "1"}
    cluster.start()
    balancer.fill(cluster, "old", [3], 6, 10)
    balancer.fill(cluster, "new", [1, 2], 6, 1)
    require("log.retention.ms" in refusal(cluster, "cluster", "add", "2"), "add is refused")
    for words in (["rebalance"], ["drain", "3"]):
        moves = cluster.query("cluster", *words)["moves"]
        require(bool(moves) and all(move["to"][0] != 2 for move in moves), f"{words} gives broker 2 nothing to lead: {moves}")
    return []


@scenario(Tier.CI, nodes="Rc,Rb,Rb,Rb", settings=SETTINGS | balancer.OFF)
def a_broker_with_a_shorter_retention_is_reported_but_leads_and_gets_new_topics(cluster: Cluster) -> list[str]:
    balancer.fill(cluster, "orders", [2, 3, 4], 1, 10)
    short = cluster.node(3)
    short.stop()
    short.settings = {"log.retention.hours": "1"}
    short.start()
    wait_until(lambda: len(cluster.partition("orders")["isr"]) == 3, "it is in sync again")
    wait_until(lambda: "log.retention.ms" in cluster.run("cluster", "describe").stdout, "the difference is reported")
    must(cluster, "topic", "create", "placed", "--partitions", "6", "--replication-factor", "2")
    require(any(cluster.partition("placed", index)["leader"] == 3 for index in range(6)), "it leads a share of a new topic")
    cluster.node(2).stop()
    cluster.excluded = [cluster.node(2)]
    wait_until(lambda: cluster.partition("orders")["leader"] == 3, "the failover takes the next replica")
    return []


@scenario(Tier.CI, nodes="Rbc,Rb", settings=SETTINGS, start=False)
def a_new_broker_does_not_inherit_the_settings_of_a_removed_one(cluster: Cluster) -> list[str]:
    first, second = cluster.nodes
    start([first], "--cluster", first.host)
    start([second], "--join", first.address)
    wait_until(lambda: cluster.alive() == [1, 2], "the broker is unfenced")
    must(cluster, "cluster", "drain", "2", "--execute")
    second.stop()
    wait_until(lambda: cluster.run("cluster", "remove", "2").returncode == 0, "the broker is removed")
    restart(first)  # which forgets the observers of the quorum
    second.lose_disk()
    start([second])
    seen = wait_for_cluster(cluster, "the new broker responds", lambda seen: [each["reachable"] for each in seen["brokers"]] == [True, True])
    require_equal("ids and cordons", [(each["id"], each["cordoned"]) for each in seen["brokers"]], [(1, False), (3, False)])
    return []


@scenario(Tier.CI, nodes="Rbc,Rb", settings=SETTINGS, start=False)
def a_leader_without_the_clients_listener_is_not_taken_for_a_stopped_one(cluster: Cluster) -> list[str]:
    first = cluster.node(1)
    client = f"{first.host}:{free_port(first.host)}"
    listeners = f"PLAINTEXT://{first.address},CONTROLLER://{first.host}:{first.controller_port},CLIENT://{client}"
    first.settings = {"listeners": listeners, "advertised.listeners": listeners,
                      "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,CLIENT:PLAINTEXT"}
    cluster.start()
    balancer.fill(cluster, "orders", [2, 1], 1, 10)
    require("Broker 2 has listeners=PLAINTEXT:PLAINTEXT, but" in problems(cluster, "settings_differ")[0], "the broker is named")
    text = subprocess.run([cluster.binary, "cluster", "describe", "--bootstrap", client], capture_output=True, text=True, timeout=60).stdout
    require("is up, but lacks the listener" in text and "--unclean" not in text, f"the advice is to add the listener: {text}")
    return []


@scenario(Tier.PRODUCT, nodes="Rbc,Ab", settings=SETTINGS | SHARED | AUTHORIZER, start=False)
def apache_kafka_with_the_same_secured_file_does_not_differ(cluster: Cluster) -> list[str]:
    for node in cluster.nodes:
        listeners = f"PLAINTEXT://{node.address},CLIENT://{node.host}:{free_port(node.host)}"
        listeners += f",CONTROLLER://{node.host}:{node.controller_port}" if node.is_controller else ""
        node.settings = CLIENT | {"listeners": listeners, "advertised.listeners": listeners, "ringmain.durability": "os",
                                  "allow.everyone.if.no.acl.found": "true", "broker.rack": f"rack-{node.id}"}
    cluster.start()
    require_equal("differences", problems(cluster, "settings_differ"), [])
    return []


@scenario(Tier.CI, nodes="Rbc", settings=SETTINGS)
def a_minimum_isr_that_the_first_start_has_stored_is_reported(cluster: Cluster) -> list[str]:
    node = cluster.node(1)
    node.settings = {"min.insync.replicas": "2"}
    restart(node)
    command = "ringmain config alter broker '' --set min.insync.replicas=2"
    expect_logged([node], command)
    require(command in problems(cluster, "min_isr_overridden")[0], "cluster describe names the command")
    must(cluster, "config", "alter", "broker", "", "--set", "min.insync.replicas=2")
    restart(node)
    require(command not in node.log() and not problems(cluster, "min_isr_overridden"), "the command ends both warnings")
    return []


@scenario(Tier.CI, nodes="Rbc,Rbc,Rbc", settings=SETTINGS, start=False)
def join_at_the_address_of_a_lost_controller_says_how_to_replace_it(cluster: Cluster) -> list[str]:
    hosts, lost = ",".join(node.host for node in cluster.nodes), cluster.node(3)
    start(cluster.nodes, "--cluster", hosts)
    lost.stop()
    lost.lose_disk()
    launch([lost], "--join", cluster.node(1).address)
    expect_refusal(lost, "the address of node 3, which is also a controller")
    start([lost], "--cluster", hosts)
    return []


@scenario(Tier.CI, nodes="Rbc,Rbc,Rbc", settings=SETTINGS, start=False)
def join_knows_the_ids_of_a_dynamic_quorum(cluster: Cluster) -> list[str]:
    hosts, voter = ",".join(node.host for node in cluster.nodes), cluster.node(3)
    start(cluster.nodes, "--cluster", hosts)
    wait_until(lambda: cluster.run("cluster", "upgrade-voters").returncode == 0, "the quorum is dynamic")
    voter.stop()
    start([voter], "--join", cluster.node(1).address)
    expect_logged([voter], "cannot vote")
    require("Voter 3 runs only as a broker" in problems(cluster, "voter_not_controller")[0], "cluster describe names it")
    require("1 of 3 voters" in cluster.run("cluster", "drain", "2").stderr, "a drain does not count on its vote")
    voter.stop()
    voter.lose_disk()
    voter.settings = {"node.id": "1"}
    launch([voter], "--join", cluster.node(1).address)
    expect_refusal(voter, "node 1 is a voter")
    voter.settings = {}
    start([voter], "--cluster", hosts)
    return []
