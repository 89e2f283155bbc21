"""Each refusal to start names a way out. These scenarios provoke it, do what it says, and find the node healthy with its records."""

from __future__ import annotations

import functools
import re
import shutil
import subprocess
from collections.abc import Callable
from pathlib import Path

from tests.harness.advice import follow, wait_for_problem
from tests.harness.certificates import issue
from tests.harness.checks import must, require, require_equal, wait_until
from tests.harness.drives import drives, fill_with_other_files
from tests.harness.nodes import Cluster, Node
from tests.harness.ports import free_port
from tests.harness.scenario import Need, Tier, scenario
from tests.harness.starts import expect_logged, expect_refusal, is_ready, launch, start
from tests.harness.topics import records
from tests.packaging.support import enter_private_mounts, mount, run

SETTINGS = {"ringmain.shards": "1", "ringmain.metrics.enable": "false"}
AUTHORIZER = {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users": "User:ANONYMOUS"}
MAP = "listener.security.protocol.map"
Settings = dict[str, str]  # an empty value removes the key


def refused(node: Node, advice: str, *options: str) -> str:
    """Returns the first group of the regular expression `advice`."""
    launch([node], *options)
    wait_until(lambda: not node.is_running() or is_ready(node), f"the start ends with '{advice}'")
    found = re.findall(advice, node.log())
    require(node.process is not None and node.process.poll() in (1, 2) and bool(found), f"refused with '{advice}': {node.log_tail()}")
    return str(found[0])


def run_as_printed(node: Node, arguments: str) -> None:
    done = subprocess.run(["sh", "-c", f'"$0" {arguments}', node.cluster.binary], capture_output=True, text=True, timeout=60)
    require(done.returncode == 0, f"ringmain {arguments} succeeds: {done.stderr}")


def restore_meta(node: Node, directory: Path, lines: str) -> None:
    text = re.sub(", | and ", "\n", lines).replace("(the cluster's id)", node.cluster.id)
    (directory / "meta.properties").write_text(text + "\n")


def expect_healthy(cluster: Cluster) -> None:
    def is_healthy() -> bool:
        seen = cluster.query("cluster", "describe")
        return seen is not None and not (seen["problems"] or seen["under_replicated"] or seen["offline"])

    wait_until(is_healthy, "the cluster is healthy")
    require_equal("the records", records(cluster, "orders"), ["kept"])


def fill(cluster: Cluster, *replicas: int) -> None:
    cluster.assign("orders", replicas)
    must(cluster, "produce", "orders", text="kept\n")
    expect_healthy(cluster)


def expect_start(node: Node, *options: str) -> None:
    """The node is stopped again afterwards."""
    start([node], *options)
    expect_healthy(node.cluster)
    node.stop()


def expect_first_start(node: Node) -> None:
    start([node])
    fill(node.cluster, node.id)
    node.stop()


# ---- settings ---------------------------------------------------------------------------------------------------------


def wrong_settings(node: Node) -> list[tuple[Settings, str, Settings]]:
    """The settings, the advice, and the changes that follow it."""
    own, data = issue(node.folder / "own", "/CN=node"), {"log.dirs": str(node.data)}
    (node.folder / "file").touch()
    listeners = f"PLAINTEXT://{node.address},CONTROLLER://{node.host}:{node.controller_port},TLS://{node.host}:{free_port(node.host)}"
    tls = {"listeners": listeners, "advertised.listeners": listeners, MAP: "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,TLS:SSL",
           "ssl.keystore.type": "PEM", "ssl.keystore.location": str(own.store)}
    trust = {"ssl.truststore.type": "PEM", "ssl.truststore.location": str(own.certificate)}
    inline = {"ssl.truststore.type": "PEM", "ssl.truststore.certificates": own.certificate.read_text().strip()}
    return [
        ({"log.dirs": "${DATA}/kafka"}, "write the full path", data),
        ({"log.dirs": "C:/kafka-logs"}, "write the path of a local directory", data),
        ({"log.dirs": f'"{node.data}"'}, "quotation marks.*remove them", data),
        ({"log.dirs": f"{node.data} # fast"}, "move it to its own line", {"log.dirs": f"{node.data}\n# fast"}),
        ({"log.dirs": f"{node.data}\u200b"}, "retype the path", data),
        ({"log.dirs": f"{node.data}/a;{node.data}/b"}, "put commas between them", {"log.dirs": f"{node.data}/a,{node.data}/b"}),
        ({"log.dirs": f"{node.data},{node.folder}/file"}, "remove it from log.dirs", data),
        ({"log.dirs": "", "logs.dirs": str(node.data)}, "did you mean log.dirs.*correct the name", data | {"logs.dirs": ""}),
        ({"process.roles": "", "zookeeper.connect": f"{node.host}:2181"}, "set process.roles=broker,controller",
         {"process.roles": "broker,controller"}),
        ({"zookeeper.metadata.migration.enable": "true"}, "finalize the migration", {"zookeeper.metadata.migration.enable": ""}),
        ({"log.cleaner.threads": "0"}, "set log.cleaner.enable=false", {"log.cleaner.enable": "false"}),
        ({"authorizer.class.name": "a.Plugin"}, f"the only authorizer is {AUTHORIZER['authorizer.class.name']}", AUTHORIZER),
        (AUTHORIZER | {"principal.builder.class": "a.Plugin"}, "remove the key", {"principal.builder.class": ""}),
        (tls | {"security.providers": "a.Plugin"}, "remove the key", {"security.providers": ""}),
        (tls | {"ssl.trustmanager.algorithm": "Own"}, "remove the key", {"ssl.trustmanager.algorithm": ""}),
        (tls | inline, "end each of its lines but the last with a backslash", {key: text.replace("\n", " \\\n") for key, text in inline.items()}),
        (tls | {MAP: f"TLS:PLAINTEXT,{tls[MAP]}"}, "remove", tls),
        (tls | trust | {"listener.name.tsl.ssl.client.auth": "required"}, "correct",
         {"listener.name.tsl.ssl.client.auth": "", "listener.name.tls.ssl.client.auth": "required"}),
        (tls | {"ssl.client.auth": "required", "ssl.truststore.password": "secret"}, "ssl.truststore.location",
         trust | {"ssl.truststore.password": ""}),
    ]


@scenario(Tier.CI, nodes="Rbc", settings=SETTINGS, start=False)
def refused_settings_start_once_they_follow_the_advice(cluster: Cluster) -> list[str]:
    node = cluster.node(1)
    for wrong, advice, change in wrong_settings(node):
        node.settings = wrong
        refused(node, advice)
        node.settings = wrong | change
        expect_first_start(node)
        node.lose_disk()
    return []


@scenario(Tier.CI, needs=[Need.NAMESPACES], nodes="Rbc", settings=SETTINGS, start=False)
def refused_files_and_places_start_once_they_follow_the_advice(cluster: Cluster) -> list[str]:
    node = cluster.node(1)
    private, temporary = node.folder / "systemd-private-1", node.folder / "tmp"
    private.mkdir()
    temporary.mkdir()
    enter_private_mounts()
    mount("--bind", private, temporary)
    node.settings = {"log.dirs": str(temporary)}
    refused(node, "PrivateTmp.*Set log.dirs")
    run("umount", temporary)
    node.settings = {"log.dirs": str(node.folder / "caf\u00e9")}
    expect_first_start(node)
    shutil.copytree(node.settings["log.dirs"], node.settings["log.dirs"].encode().decode("latin-1"))
    shutil.rmtree(refused(node, 'remove one of them: ([^"]*)'))
    expect_start(node)
    right, wrong = node.write_properties(), node.folder / "other.properties"
    node.options = [str(wrong)]
    for text, advice in (("", "restore the file"), ("group.id=a\n", "name the broker's file")):
        wrong.write_text(text)
        refused(node, advice)
        shutil.copy(right, wrong)
        expect_start(node)
    return []


# ---- log directories --------------------------------------------------------------------------------------------------


def wrong_directories(node: Node, first: Path, second: Path) -> list[tuple[Callable[[], object], str, Callable[[str], object]]]:
    """The mistake, the advice, and what follows it with the advice's first group. The first directory has all data."""
    def use(*paths: Path) -> None:
        node.settings["log.dirs"] = ",".join(map(str, paths))

    def add_foreign() -> None:
        run_as_printed(node, f"format --cluster-id other --node-id 1 --directory {aside}")
        use(first, second, aside)

    def damage_topic_id() -> None:
        (first / "ringmain-manifest").unlink()  # it has the id too
        (first / "orders-0/partition.metadata").write_text("?")

    def overwrite(path: Path, position: int, content: bytes) -> None:
        shutil.copytree(first, aside)
        with path.open("r+b") as file:
            file.seek(position)
            file.write(content)

    def restore(_: str) -> None:
        shutil.rmtree(first)
        aside.rename(first)

    aside, meta, log = node.data / "aside", first / "meta.properties", first / "__cluster_metadata-0"
    write_meta = functools.partial(restore_meta, node, first)
    other_id = {"node.id": "2", "controller.quorum.voters": f"2@{node.host}:{node.controller_port}"}
    return [
        (lambda: node.settings.update(other_id), "correct node.id", lambda _: [node.settings.pop(key) for key in other_id]),
        (add_foreign, "belongs to cluster other.*correct log.dirs", lambda _: use(first, second)),
        (lambda: use(first, second, Path(shutil.copytree(second, aside))), "remove the copy from log.dirs", lambda _: use(first, second)),
        (lambda: second.rename(aside), "its disk is mounted", lambda _: aside.rename(second)),
        (lambda: first.rename(aside), "the disk is mounted", lambda _: aside.rename(first)),
        (lambda: shutil.rmtree(second), "`ringmain (.*?)`", lambda command: run_as_printed(node, command)),
        (meta.unlink, 'no meta.properties; restore it with the lines (.*)"', write_meta),
        (lambda: meta.write_text(""), 'not a valid.*restore it with the lines (.*)"', write_meta),
        (lambda: use(second, first), "log is in (.*?), .*set metadata.log.dir", lambda path: node.settings.update({"metadata.log.dir": path})),
        (lambda: shutil.copytree(first / "orders-0", second / "orders-0"), "move one of the copies", lambda _: (second / "orders-0").rename(aside)),
        (damage_topic_id, '"(.*) is not readable; remove the file', lambda path: Path(path).unlink()),
        (lambda: overwrite(first / "recovery-point-offset-checkpoint", 0, b"7"), "unknown version 7.*restore the file", restore),
        (lambda: overwrite(log / "quorum-state", 0, b"?"), "`ringmain (.*?--force-voter)`", lambda command: run_as_printed(node, command)),
        (lambda: overwrite(log / f"{0:020}.log", 30, b"????"), "restore a backup", restore),
    ]


@scenario(Tier.CI, nodes="Rbc", settings=SETTINGS, start=False)
def refused_directories_start_once_they_follow_the_advice(cluster: Cluster) -> list[str]:
    node = cluster.node(1)
    first, second = node.data / "first", node.data / "second drive"
    cluster.id = "'quoted'"
    node.settings = {"log.dirs": str(first)}
    node.format()
    expect_first_start(node)
    node.settings = {"log.dirs": f"{first},{second}"}
    start([node])
    owner = node.process
    assert owner is not None
    refused(node, "stop that process")
    owner.terminate()
    owner.wait()
    expect_start(node)
    for provoke, advice, correct in wrong_directories(node, first, second):
        provoke()
        correct(refused(node, advice))
        expect_start(node)
        shutil.rmtree(node.data / "aside", ignore_errors=True)
    return []


@scenario(Tier.CI, nodes="Rbc,Rb", settings=SETTINGS, start=False)
def refused_brokers_start_after_the_printed_command(cluster: Cluster) -> list[str]:
    first, node = cluster.nodes
    metadata = node.folder / "metadata"
    node.settings = {"metadata.log.dir": str(metadata)}
    first.format()
    start([first])
    command = refused(node, "not formatted.*`ringmain (.*?)`")
    run_as_printed(node, command.replace("ID", cluster.id).replace("FILE", str(node.write_properties())))
    start([node])
    fill(cluster, 1, 2)
    node.stop()
    for drive in (node.data, metadata):
        shutil.rmtree(drive)
        run_as_printed(node, refused(node, "`ringmain (format .*?)`"))
        expect_start(node)
    for node.settings in ({}, {"metadata.log.dir": str(metadata)}):
        expect_start(node)
        require("is fetched again from the active controller" in node.log(), "a missing log is fetched, and so is the outdated one that returns")
    expect_start(node)
    require("is fetched again from the active controller" not in node.log(), "an older copy is ignored")
    node.settings = {}
    expect_start(node)
    require("is fetched again from the active controller" in node.log(), "that copy is not used when the drive is missing a second time")
    return []


def discard_as_printed(node: Node) -> None:
    for command in re.findall("`(.*?)`", refused(node, "fetch it with (.*--discard-log`)")):
        if command.startswith("ringmain "):
            run_as_printed(node, command.removeprefix("ringmain "))
        else:
            subprocess.run(["sh", "-c", command], check=True)


@scenario(Tier.CI, nodes="Rbc,Rbc,Rbc", settings=SETTINGS, start=False)
def a_voter_with_a_corrupt_quorum_state_starts_after_the_printed_command(cluster: Cluster) -> list[str]:
    node = cluster.node(3)
    for each in cluster.nodes:
        each.format()
    start(cluster.nodes)
    fill(cluster, 1, 2, 3)
    node.stop()
    (node.data / "__cluster_metadata-0/quorum-state").write_text("?")
    discard_as_printed(node)
    expect_start(node)
    return []


@scenario(Tier.CI, nodes="Rbc", settings=SETTINGS, start=False)
def only_a_removed_directory_with_replicas_is_reported(cluster: Cluster) -> list[str]:
    node, warning = cluster.node(1), "its partitions are offline"
    first, second = node.data / "first", node.data / "second"

    def start_with(*directories: Path) -> bool:
        node.stop()
        node.settings = {"listeners": f"PLAINTEXT://{node.address}", "log.dirs": ",".join(map(str, directories))}
        start([node])
        return warning in node.log()

    node.use_options()
    start_with(first)
    fill(cluster, 1)
    start_with(first, second)
    require(not start_with(first), "an empty directory is not missed")
    start_with(first, second)
    cluster.assign("spread", [1], partitions=4)
    wait_until(lambda: any(second.glob("spread-*")), "the second directory has a replica")
    require(start_with(first), "a directory with replicas is missed")
    return []


def corrupt_metadata(node: Node) -> None:
    with min(Path(node.settings["metadata.log.dir"]).glob("__cluster_metadata-0/*.log")).open("r+b") as file:
        file.seek(30)
        file.write(b"????")


def raise_last_epoch(node: Node) -> None:
    segment = max(Path(node.settings["metadata.log.dir"]).glob("__cluster_metadata-0/*.log"))
    data, position = bytearray(segment.read_bytes()), 0
    while (end := position + 12 + int.from_bytes(data[position + 8 : position + 12], "big")) < len(data):
        position = end
    data[position + 14] ^= 1
    segment.write_bytes(data)


def use_servers(node: Node, *servers: Node) -> None:
    node.settings = {"metadata.log.dir": str(node.folder / "metadata"), "controller.quorum.voters": "",
                     "controller.quorum.bootstrap.servers": ",".join(f"{each.host}:{each.controller_port}" for each in servers)}


def start_dynamic_voters(cluster: Cluster) -> None:
    voters = [f"{each.id}@{each.host}:{each.controller_port}:{str(each.id) * 21}A" for each in cluster.nodes]
    cluster.format_options = ["--initial-controllers", ",".join(voters)]
    for each in cluster.nodes:
        use_servers(each, *cluster.nodes)
    cluster.start()
    fill(cluster, 1, 2, 3)


def restore_voter_as_advised(cluster: Cluster) -> None:
    wait_until(lambda: "add-voter" in wait_for_problem(cluster, "voter_down"), "the finding names the commands")
    advice = wait_for_problem(cluster, "voter_down")
    follow(cluster, advice, "cluster remove-voter")
    follow(cluster, advice, "cluster add-voter")
    expect_healthy(cluster)


@scenario(Tier.CI, nodes="Rbc,Rbc,Rbc", settings=SETTINGS, start=False)
def a_dynamic_voter_gets_a_new_metadata_drive_with_any_number_of_servers(cluster: Cluster) -> list[str]:
    node = cluster.node(3)
    start_dynamic_voters(cluster)
    for count in (2, 1, 3):
        node.stop()
        use_servers(node, *cluster.nodes[:count])
        shutil.rmtree(node.folder / "metadata")
        run_as_printed(node, refused(node, "`ringmain (format .*?)`"))
        start([node])
        restore_voter_as_advised(cluster)
        node.stop()
        corrupt_metadata(node)
        start([node])
        expect_logged([node], "the metadata log on this node is repaired")
        expect_healthy(cluster)
    return []


@scenario(Tier.CI, nodes="Rbc,Rbc", settings=SETTINGS, start=False)
def one_of_two_voters_gets_a_new_metadata_drive(cluster: Cluster) -> list[str]:
    node = cluster.node(2)
    node.settings = {"metadata.log.dir": str(node.folder / "metadata drive")}
    cluster.start()
    fill(cluster, 1, 2)
    node.stop()
    shutil.rmtree(node.settings["metadata.log.dir"])
    discard_as_printed(node)
    expect_start(node)
    state = Path(node.settings["metadata.log.dir"], "__cluster_metadata-0/quorum-state")
    for corrupt in (corrupt_metadata, raise_last_epoch):
        corrupt(node)
        cluster.node(1).stop()  # so that it needs the other one's vote
        if corrupt is corrupt_metadata:  # a repair that is interrupted continues
            launch([node])
            expect_logged([node], "does not vote until")
            node.kill()
            launch([node])
            wait_until(lambda: state.exists() and "ringmainCatchingUp" in state.read_text(), "the node has stored that it is catching up")
            node.kill()
        start(cluster.nodes)
        expect_logged([node], "the metadata log on this node is repaired")
        expect_healthy(cluster)
        node.stop()
    state.write_text("?")
    discard_as_printed(node)
    expect_start(node)
    return []


@scenario(Tier.PRODUCT, nodes="Rbc,Rbc,Rbc", settings=SETTINGS, start=False)
def a_voter_that_missed_records_is_not_elected_by_the_only_other_one(cluster: Cluster) -> list[str]:
    """Nodes 2 and 3 commit a topic. Then node 3 is removed from the list of node 2, whose log becomes corrupt."""
    first, second, third = cluster.nodes
    second.settings = {"metadata.log.dir": str(second.folder / "metadata")}
    cluster.start()
    first.stop()
    cluster.excluded = [first]
    wait_until(lambda: cluster.run("topic", "create", "orders", "--replica-assignment", "2:3").returncode == 0, "the topic is created")
    for node in (second, third):
        node.kill()
    corrupt_metadata(second)
    second.settings["controller.quorum.voters"] = cluster.voters().rsplit(",", 1)[0]
    refused(second, "if the other voter has the log(.*)")
    return []


@scenario(Tier.PRODUCT, nodes="Rbc,Rbc,Rbc", settings=SETTINGS, start=False)
def a_voter_that_lists_only_itself_fetches_a_corrupt_log(cluster: Cluster) -> list[str]:
    first = cluster.node(1)
    for node in cluster.nodes:
        use_servers(node, *([first] if node is first else cluster.nodes))
        node.settings["controller.quorum.auto.join.enable"] = "true"
        node.format("--standalone" if node is first else "--no-initial-controllers")
    start(cluster.nodes)
    wait_until(lambda: sorted(((cluster.query("cluster", "describe") or {}).get("quorum") or {}).get("voters", [])) == [1, 2, 3], "all vote")
    fill(cluster, 1, 2, 3)
    first.stop()
    corrupt_metadata(first)
    start([first])
    expect_logged([first], "the metadata log on this node is repaired")
    expect_healthy(cluster)
    return []


@scenario(Tier.CI, nodes="Rbc,Rbc,Rbc", settings=SETTINGS, start=False)
def dynamic_voters_move_their_metadata_logs_one_after_the_other(cluster: Cluster) -> list[str]:
    start_dynamic_voters(cluster)
    for node in cluster.nodes:
        node.stop()
        shutil.move(Path(node.settings.pop("metadata.log.dir"), "__cluster_metadata-0"), node.data)
        start([node])
        restore_voter_as_advised(cluster)
    return []


@scenario(Tier.CI, nodes="Rbc,Rbc,Rbc", settings=SETTINGS, start=False)
def voters_that_all_have_outdated_logs_name_their_newer_copies(cluster: Cluster) -> list[str]:
    for node in cluster.nodes:
        node.settings = {"metadata.log.dir": str(node.folder / "metadata")}
    cluster.start()
    for node in cluster.nodes:
        node.stop()
        node.settings = {}
        start([node])
        expect_logged([node], "the metadata log on this node is repaired")
    fill(cluster, 1, 2, 3)
    for node in cluster.nodes:
        node.stop()
        node.settings = {"metadata.log.dir": str(node.folder / "metadata")}
    launch(cluster.nodes)
    expect_logged(cluster.nodes, "If no controller is elected")
    for node in cluster.nodes:
        node.settings = dict(re.findall(r"set (metadata.log.dir)=(\S+) instead", node.log()))
        node.kill()
    start(cluster.nodes)
    expect_healthy(cluster)
    return []


@scenario(Tier.CI, nodes="Rbc,Rc", settings=SETTINGS, start=False)
def an_only_voter_with_a_new_metadata_drive_is_told_to_restore_it(cluster: Cluster) -> list[str]:
    node = cluster.node(1)
    metadata = node.folder / "metadata"
    use_servers(node, *cluster.nodes)
    node.format("--standalone")
    expect_first_start(node)
    backup = metadata.rename(node.folder / "backup")
    run_as_printed(node, refused(node, "`ringmain (format .*?)`"))
    launch([node])
    expect_logged([node], "no active controller was found")
    require("with a backup" in node.log() and "empty its directories" not in node.log(), f"the advice keeps the records: {node.log()}")
    node.stop()
    shutil.rmtree(metadata)
    backup.rename(metadata)
    expect_start(node)
    return []


# ---- clusters ---------------------------------------------------------------------------------------------------------


@scenario(Tier.CI, nodes="Rbc,Rb,Rbc", settings=SETTINGS, start=False)
def refused_joins_start_once_they_follow_the_advice(cluster: Cluster) -> list[str]:
    first, node, foreign = cluster.nodes
    cluster.excluded, foreign.settings = [foreign], {"node.id": "1"}
    for founder in (first, foreign):
        start([founder], "--cluster", founder.host)
    join = ("--join", first.address)
    for node.settings, advice in (({"listeners": f"PLAINTEXT://{first.address}"}, "set listeners"), ({"node.id": "1"}, "Leave out node.id"),
                                  ({"ringmain.durability": "os"}, "give this node the same setting")):
        refused(node, advice, *join)
    node.settings = {"ringmain.durability": "flushed"}
    start([node])
    fill(cluster, 1, 2)
    node.stop()
    for advice, options in (("correct the address", ("--join", foreign.address)),
                            ("Start it as before, with --join", ("--override", f"listeners=PLAINTEXT://{node.address}"))):
        refused(node, advice, *options)
        expect_start(node, *join)
    node.options, node.settings = None, {"controller.quorum.voters": f"1@{foreign.host}:9093", "initial.broker.registration.timeout.ms": "500"}
    refused(node, "check .*controller.quorum.voters")
    node.settings = {"controller.quorum.voters": f"1@{first.host}:9093"}
    expect_start(node)
    (node.data / "meta.properties").unlink()
    node.settings = {}
    refused(node, "set node.id", *join)
    node.settings = {"node.id": "2"}
    cluster.id = cluster.query("cluster", "describe")["cluster_id"]
    restore_meta(node, node.data, refused(node, 'restore it with the lines (.*)"'))
    expect_start(node)
    return []


@scenario(Tier.CI, nodes="Rbc,Rbc,Rbc", settings=SETTINGS, start=False)
def refused_host_lists_start_once_they_follow_the_advice(cluster: Cluster) -> list[str]:
    first, node, foreign = cluster.nodes
    cluster.excluded, foreign.settings = [foreign], {"node.id": "1"}
    hosts = f"{first.host},{node.host}"
    launch([first], "--cluster", hosts)
    expect_logged([first], "waiting_for=")
    refused(node, "needs the same --cluster list", "--cluster", cluster.hosts)
    for node.settings, advice in (({"node.id": ""}, "--override node.id=N"), ({"node.id": "3"}, "from 1 to 2")):
        refused(node, advice, "--cluster", hosts)
    node.settings = {"node.id": "2"}
    start([node])
    expect_logged([first], 'msg="ready"')
    fill(cluster, 1, 2)
    start([foreign], "--cluster", foreign.host)
    node.kill()
    node.lose_disk()
    refused(node, "list those of one", "--cluster", cluster.hosts)
    start([node], "--cluster", hosts)
    expect_healthy(cluster)
    return []


@scenario(Tier.CI, nodes="Rbc,Rb,Rb", settings={"ringmain.shards": "1"}, start=False)
def refused_duplicate_starts_once_the_other_process_has_stopped(cluster: Cluster) -> list[str]:
    first, node, twin = cluster.nodes
    twin.settings = {"node.id": "2"}
    for each in cluster.nodes:
        each.format()
    start([first, node])
    fill(cluster, 1, 2)
    node.pause()
    start([twin])
    node.resume()
    expect_refusal(node, "stop it before you start this one")
    twin.stop()
    expect_start(node)
    return []


@scenario(Tier.CI, nodes="Rc,Rb", settings=SETTINGS, start=False)
def refused_link_starts_once_it_has_credentials(cluster: Cluster) -> list[str]:
    controller, node = cluster.nodes
    key = "listener.name.controller.plain.sasl.jaas.config"
    cluster.settings |= {MAP: "PLAINTEXT:PLAINTEXT,CONTROLLER:SASL_PLAINTEXT", "sasl.enabled.mechanisms": "PLAIN",
                         "sasl.mechanism.controller.protocol": "PLAIN"}
    controller.settings = {key: 'org.apache.kafka.common.security.plain.PlainLoginModule required username="a" password="b" user_a="b";'}
    for each in cluster.nodes:
        each.format()
    controller.start()
    refused(node, f"cannot authenticate to the other nodes.*{key}")
    node.settings = controller.settings
    expect_first_start(node)
    return []


# ---- what is not refused ----------------------------------------------------------------------------------------------


@scenario(Tier.CI, needs=[Need.NAMESPACES], nodes="Rbc", settings=SETTINGS | {"ringmain.memory.bytes": str(128 << 20)}, start=False)
def the_default_reserve_suits_a_small_volume(cluster: Cluster) -> list[str]:
    with drives(cluster, [256]) as (drive,):
        cluster.start()
        must(cluster, "produce", "large", text=("x" * 9999 + "\n") * 10000)
        fill(cluster, 1)
        fill_with_other_files(drive, 0.9)
        expect_logged(cluster.nodes, "reserve_bytes=32000000")
        wait_until(lambda: "is full" in cluster.run("cluster", "describe").stdout, "cluster describe names the directory")
        (drive / "other").unlink()
        must(cluster, "produce", "large", text="x\n")
        expect_healthy(cluster)
    return []
