"""What an operator does to one cluster in a year, with the commands of the manual and with running clients.

After each step the cluster has to become healthy by itself, have all its records, and cause no alert. STEPS lists what each step may log.
Nodes 1 to 3 begin on release 0.5, node 4 joins as a broker, and node 5 replaces node 3 as a controller."""

from __future__ import annotations

import json
import re
import shlex
import shutil
import ssl
import subprocess
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

from tests.cluster.year.alerts import eventually
from tests.cluster.year.deployment import Deployment, drives_of
from tests.cluster.year.standby import Standby
from tests.cluster.year.traffic import PARTITIONS, Traffic, recent_librdkafka
from tests.harness import balancer
from tests.harness.checks import PATIENCE, must, require, require_equal
from tests.harness.drives import drives
from tests.harness.manual import code_block_with
from tests.harness.minio import Minio
from tests.harness.nodes import STABLE_LEADERS, Cluster, Node
from tests.harness.programs import build_release
from tests.harness.scenario import Need, Tier, scenario
from tests.harness.stalls import StallMonitor

FIRST_RELEASE = "cad0198"  # 0.5.0
DRIVE_MEGABYTES = 200
SETTINGS = STABLE_LEADERS | {
    "controller.quorum.fetch.timeout.ms": "10000",
    "ringmain.replica.stall.time.max.ms": "8000",
    "ringmain.shards": "1",
    "ringmain.journal.bytes": "4194304",
    "ringmain.disk.reserve.bytes": "8388608",
    "offsets.topic.num.partitions": "2",
    "transaction.state.log.num.partitions": "2",
    "log.retention.check.interval.ms": "1000",
    "leader.imbalance.check.interval.seconds": "5",
    balancer.INTERVAL: "1000",
}
TIER_SETTINGS = {
    "remote.log.manager.task.interval.ms": "500",
    "rlmm.config.remote.log.metadata.topic.num.partitions": "2",
    "ringmain.tier.backup.interval.ms": "2000",
}
RETENTION = {"log.retention.hours": "72"}
SOON_AFTER_AN_ELECTION = "not every voter has reported"  # for one controller.quorum.fetch.timeout.ms
SECURE = "ringmain secure kafka1:9095,kafka2:9095,kafka3:9095"


def erase(drive: Path) -> None:
    subprocess.run(["find", drive, "-mindepth", "1", "-delete"], check=True)


def active_controller(site: Deployment) -> Node:
    return site.cluster.node(site.describe()["quorum"]["leader"])


def start_on_the_first_release(site: Deployment) -> None:
    for node in site.nodes:
        node.binary = build_release(FIRST_RELEASE)
        node.use_options(*site.quote("clusters", "ringmain start --cluster kafka1,kafka2,kafka3")[1:])
    site.start(*site.nodes)
    site.wait_until_healthy()
    site.follow("production", "ringmain config alter broker '' --set ringmain.topic.undelete.ms=86400000")
    for topic in ("visits", "orders", "invoices", "payments"):
        site.cluster.create(topic, partitions=PARTITIONS)
    site.traffic.append(Traffic(site.cluster, "visits"))


def upgrade(site: Deployment) -> None:
    for node in site.nodes:
        node.binary = ""
    site.roll()
    site.follow("upgrading", "ringmain features upgrade")


def move_clients_to_the_secure_port(site: Deployment) -> None:
    site.traffic[-1].catch_up()
    site.traffic[-1].stop()
    site.cluster.client_settings = site.security.librdkafka()
    site.cluster.client_options[:0] = ["--command-config", str(site.security.folder / "admin.properties")]
    for node in site.cluster.nodes:
        node.port = 9095
    site.traffic.append(Traffic(site.cluster, "orders"))


def secure(site: Deployment) -> None:
    manual = site.security
    create, open_lines, start_open, users, switch_lines, start_secure = manual.blocks
    manual.run(create)
    originals = {node.id: site.file_of(node).read_text() for node in site.nodes}

    def roll(command: str, lines: str) -> None:
        for node in site.nodes:
            site.file_of(node).write_text(originals[node.id] + manual.for_node(lines, node))
            node.options = [str(site.file_of(node)), *shlex.split(command)[3:]]
        site.roll()

    roll(start_open, open_lines)
    manual.run(users)
    move_clients_to_the_secure_port(site)
    roll(start_secure, open_lines + switch_lines)
    roll(start_secure, "")
    login = {"username": "prometheus", "password_file": str(manual.folder / "prometheus.password")}
    site.prometheus.login = {"scheme": "https", "tls_config": {"ca_file": str(manual.folder / "ca.pem")}, "basic_auth": login}
    site.prometheus.watch(site.nodes)
    require(manual.attempt("topic", "list", "--bootstrap", f"{site.nodes[0].host}:9092").returncode == 1, "the open port is closed")


def keep_a_standby(site: Deployment) -> None:
    """Each check covers it too, until it is given up."""
    site.standby = Standby(site.cluster)


def give_up_the_standby(site: Deployment) -> None:
    assert site.standby is not None
    site.standby.stop()
    site.standby = None


def renew_certificates(site: Deployment) -> None:
    def certificates() -> set[str]:
        return {ssl.get_server_certificate((node.host, node.port)) for node in site.nodes}

    old = certificates()
    for node in site.nodes:
        site.file_of(node).unlink()
    site.follow_locally("security", SECURE)
    site.roll()
    require(not old & certificates(), "every node has a new certificate")


def change_the_shards(site: Deployment) -> None:
    site.cluster.settings["ringmain.shards"] = "2"
    site.roll()


def change_the_retention(site: Deployment) -> None:
    for node in site.nodes:
        site.append_settings(node, RETENTION)
    site.roll()
    settings = json.loads(must(site.cluster, "config", "describe", "topic", "orders", "--all", "--json"))
    require_equal("retention.ms", [entry["value"] for entry in settings if entry["name"] == "retention.ms"], [str(72 * 3_600_000)])
    site.follow("administration", "ringmain topic alter orders --config retention.ms=3600000")


def replicas_on(site: Deployment, node_id: int, topic: str) -> int:
    return sum(node_id in partition["replicas"] for partition in site.cluster.query("topic", "describe", topic)[0]["partitions"])


def put_in_service(site: Deployment, node: Node) -> None:
    site.nodes.append(node)
    site.prometheus.watch(site.nodes)
    site.start(node)


def grow(site: Deployment) -> None:
    node = site.cluster.node(4)
    site.follow_locally("security", SECURE, ("kafka3:9095", "kafka3:9095 --brokers kafka4:9095"))
    command = "ringmain start node-kafka4.properties --join kafka1:9094"
    node.options = site.quote("security", command, (":9094", ":9097"), ("node-kafka4.properties", site.file_of(node)))[1:]
    node.settings["listeners"] = ""  # the file has them
    put_in_service(site, node)
    site.wait_until_healthy()
    site.follow("clusters", "ringmain cluster add 4 --execute --throttle 50")
    require(replicas_on(site, 4, "orders") > 0, "the new broker has replicas")


def balance(site: Deployment) -> None:
    site.cluster.assign("uneven", [1, 2, 3], partitions=12)
    balancer.set_default(site.cluster, balancer.THRESHOLD, 6000)  # this shortens the pause after the last restart
    site.follow("balancer", "ringmain cluster balancer on")
    eventually(lambda: replicas_on(site, 4, "uneven") >= 6 and site.describe()["balancer"]["state"] == "ready", "the topic is spread")
    must(site.cluster, "config", "alter", "broker", "", "--delete", balancer.THRESHOLD)


@contextmanager
def short_segments(site: Deployment) -> Iterator[None]:
    """Only while a step waits for uploads. Each check reads all remote segments, so with many of them a slow run gets ever slower."""
    alter = ("config", "alter", "topic", site.traffic[-1].topic, "--set")
    must(site.cluster, *alter, "segment.ms=3000")
    yield
    must(site.cluster, *alter, "segment.ms=60000")


def wait_for_uploads(site: Deployment) -> None:
    """Until every partition of the running producer has another segment in the bucket, and the tools find nothing wrong."""
    topic = site.traffic[-1].topic
    old = set(site.store.keys(topic))
    with short_segments(site):
        eventually(lambda: len({Path(key).parent for key in set(site.store.keys(topic)) - old}) == PARTITIONS, "every partition uploads")
    eventually(lambda: site.cluster.run("tier", "status").returncode == 0, "tier status reports no problem")
    site.follow("tiered-storage", "ringmain tier verify --config server.properties", ("server.properties", site.file_of(site.nodes[0])))


def tier_topic(site: Deployment, topic: str) -> None:
    site.follow("tiered-storage", "ringmain config alter topic orders --set remote.storage.enable=true", ("orders", topic))
    must(site.cluster, "config", "alter", "topic", topic, "--set", "local.retention.ms=10000")
    wait_for_uploads(site)


def tier(site: Deployment) -> None:
    for node in site.nodes:
        site.append_settings(node, site.store.settings() | TIER_SETTINGS)
        site.follow_locally("tiered-storage", "ringmain tier test --config server.properties", ("server.properties", site.file_of(node)))
    site.roll()
    tier_topic(site, "orders")


def kill_one_node(site: Deployment) -> None:
    node = active_controller(site)
    node.kill()
    site.prometheus.wait_for_alert("RingmainBrokerFenced")
    site.traffic[-1].catch_up()
    site.start(node)


def kill_all_nodes(site: Deployment) -> None:
    for node in site.nodes:
        node.kill()
    site.start(*site.nodes)


def fill_drive(site: Deployment, node: Node, drive: Path) -> None:
    """A topic takes a part of the drive, and another program the rest."""
    topic = f"large-on-{drive.name}"
    must(site.cluster, "config", "alter", "broker", "", "--set", f"ringmain.balancer.exclude.topic.names={topic}")
    site.cluster.assign(topic, [node.id], "--config", "min.insync.replicas=1")
    must(site.cluster, "produce", topic, text="first\n")
    move = "ringmain log-dirs move orders --broker 1 --to /mnt/new"
    site.follow("clusters", move, ("broker 1", f"broker {node.id}"), ("orders", topic), ("/mnt/new", drive))
    must(site.cluster, "produce", topic, text=("x" * 100_000 + "\n") * 300)
    subprocess.run(["cp", "--sparse=never", "/dev/zero", drive / "other"], capture_output=True)
    site.wait_for_problem("log_dir_full")
    site.prometheus.wait_for_alert("RingmainDirectoryLowOnSpace")
    site.traffic[-1].catch_up()
    site.follow("operating", "ringmain topic delete-records orders --all", ("orders", topic))
    site.wait_until_healthy()
    must(site.cluster, "produce", topic, text="last\n")
    site.follow("operating", "ringmain topic delete orders", ("orders", topic))
    (drive / "other").unlink()


def fill_the_metadata_drive(site: Deployment) -> None:
    node = active_controller(site)
    fill_drive(site, node, drives_of(node)[0])


def fill_the_other_drive(site: Deployment) -> None:
    node = site.cluster.wait_for_leader("orders")
    fill_drive(site, node, drives_of(node)[1])


def replace_drive(site: Deployment, node: Node, drive: Path) -> None:
    node.kill()
    erase(drive)
    refused = subprocess.run(node.command(), capture_output=True, text=True, timeout=PATIENCE)
    require(refused.returncode == 1, f"the start is refused: {refused.stderr}")
    subprocess.run(["sh", "-c", '"$0" ' + re.findall("`ringmain (format .*?)`", refused.stderr)[0], site.cluster.binary], check=True)
    site.start(node)
    wait_for_voters(site)
    site.wait_until_healthy()
    wait_for_uploads(site)


def lose_the_metadata_drive(site: Deployment) -> None:
    replace_drive(site, site.cluster.node(1), drives_of(site.cluster.node(1))[0])


def lose_the_other_drive(site: Deployment) -> None:
    replace_drive(site, site.cluster.node(2), drives_of(site.cluster.node(2))[1])


def lose_the_first_drive_of_the_joined_broker(site: Deployment) -> None:
    replace_drive(site, site.cluster.node(4), drives_of(site.cluster.node(4))[0])


def wait_for_voters(site: Deployment) -> None:
    def voters() -> list[int]:
        return sorted((site.describe().get("quorum") or {}).get("voters", []))

    eventually(lambda: voters() == [node.id for node in site.nodes if node.is_controller], "the controllers are the voters")


def add_a_controller(site: Deployment) -> None:
    node = site.cluster.node(5)
    upgrade_voters = site.quote("clusters", "ringmain cluster upgrade-voters")
    eventually(lambda: SOON_AFTER_AN_ELECTION not in site.cluster.run(*upgrade_voters).stderr, "every voter has reported its directory id")
    site.follow_locally("security", SECURE, ("kafka3:9095", "kafka3:9095 --brokers kafka5:9095"))
    for_brokers = r"(?m)^(advertised\.listeners|listener\.name\.client\.|ringmain\.http\.|ringmain\.metrics\.host).*\n"
    site.file_of(node).write_text(re.sub(for_brokers, "", site.file_of(node).read_text()))
    example = site.with_addresses(code_block_with("docs/clusters.md", "properties", "process.roles=controller"))
    settings = dict(line.split("=") for line in example.replace("CONTROLLER", "CONTROLLER_SSL").replace(":9093", ":9096").splitlines())
    settings["log.dirs"] = node.settings["log.dirs"]
    site.append_settings(node, settings | RETENTION | site.store.settings() | TIER_SETTINGS)
    command = "ringmain format -t CLUSTER_ID -c FILE --no-initial-controllers"
    site.follow_locally("clusters", command, ("FILE", site.file_of(node)), ("CLUSTER_ID", site.describe()["cluster_id"]))
    node.options = [str(site.file_of(node))]
    put_in_service(site, node)
    site.follow("clusters", "ringmain cluster add-voter 5 kafka5:9093", (":9093", ":9096"))
    wait_for_voters(site)


def replace_the_machine_of_a_controller(site: Deployment) -> None:
    node = site.cluster.node(2)
    node.kill()
    for drive in drives_of(node):
        erase(drive)
    site.start(node)
    site.wait_until_healthy()
    wait_for_voters(site)
    wait_for_uploads(site)


def retire_a_node(site: Deployment) -> None:
    node = site.cluster.node(3)
    site.follow("clusters", "ringmain cluster drain 4 --execute", ("4", node.id))
    site.nodes.remove(node)
    site.prometheus.watch(site.nodes)
    site.stop(node)
    site.follow("clusters", "ringmain cluster remove-voter 5", ("5", node.id))
    site.follow("clusters", "ringmain cluster remove 4", ("4", node.id))
    site.follow("clusters", "ringmain cluster unregister-controller 5", ("5", node.id))
    wait_for_voters(site)


def undelete(site: Deployment) -> None:
    consume = ["consume", "visits", "--group", "visits-readers", "--exit"]
    must(site.cluster, *consume)
    must(site.cluster, "topic", "delete", "visits")
    eventually(lambda: "visits" in site.follow("administration", "ringmain topic list --deleted"), "the topic is listed as deleted")
    site.follow("administration", "ringmain topic undelete orders", ("orders", "visits"))
    site.wait_until_healthy()
    require_equal("records that the group reads again", must(site.cluster, *consume), "")


def stop_the_store(site: Deployment) -> None:
    site.store.stop()
    with short_segments(site):
        site.prometheus.wait_for_alert("RingmainTierUploadsStalled")  # no upload fails if the brokers find the store down first
    site.traffic[-1].catch_up()


def lose_the_store_for_a_while(site: Deployment) -> None:
    stop_the_store(site)
    site.store.start()
    wait_for_uploads(site)


def in_order_of_backup(site: Deployment) -> list[Node]:
    return sorted(site.nodes, key=lambda node: node.is_controller)


def back_up(site: Deployment) -> None:
    shutil.copy(site.traffic[-1].expected, site.cluster.folder / "backup.expected")
    (site.cluster.folder / "backup.payments").write_text("\n".join(site.payments))
    for node in in_order_of_backup(site):
        site.stop(node)
        subprocess.run(["tar", "-chSf", "backup.tar", *(drive.name for drive in drives_of(node))], cwd=node.folder, check=True)
        site.start(node)
        site.wait_until_healthy()


def restore(site: Deployment) -> None:
    site.traffic[-1].stop()
    shutil.copy(site.cluster.folder / "backup.expected", site.traffic[-1].expected)
    site.payments = (site.cluster.folder / "backup.payments").read_text().split()
    for node in site.nodes:
        node.kill()
    for node in site.nodes:
        for drive in drives_of(node):
            erase(drive)
        subprocess.run(["tar", "--keep-directory-symlink", "-xf", "backup.tar"], cwd=node.folder, check=True)
    for key in site.store.keys("ringmain/"):
        if "heartbeat" in key:
            site.store.delete(key)
    newest, second, *others = reversed(in_order_of_backup(site))
    site.start(newest, second)
    site.start(*others)
    site.wait_until_healthy()
    verify = site.quote("tiered-storage", "tier verify --delete-orphans --force --min-age 0")
    must(site.cluster, *verify, "--config", str(site.file_of(site.nodes[0])))
    site.follow("security", "ringmain acl add --allow-principal User:alice --producer --topic orders", ("orders", "invoices"))
    site.wait_until_healthy()
    site.traffic.append(Traffic(site.cluster, "invoices"))
    tier_topic(site, "invoices")


def lose_the_store_for_good(site: Deployment) -> None:
    """A new and empty store takes its place. Only records that had been uploaded may be lost."""
    tiered = {traffic.topic: traffic for traffic in site.traffic[1:]}
    stop_the_store(site)
    shutil.rmtree(site.store.folder / "data")
    for row in json.loads(site.cluster.run("tier", "status", "--json").stdout)["partitions"]:
        tiered[row["topic"]].given_up_below[row["partition"]] = row["pending_upload_offset"]
    turn_off = "ringmain config alter topic orders --set remote.storage.enable=false --set remote.log.delete.on.disable=true"
    for topic in tiered:
        site.follow("tiered-storage", turn_off, ("orders", topic))
    site.store.start()
    eventually(lambda: site.store.keys("ringmain/owner"), "the brokers accept the empty prefix")
    verify = ("tier", "verify", "--config", str(site.file_of(site.nodes[0])))
    eventually(lambda: "Remote segments: 0." in site.cluster.run(*verify).stdout, "the lost segments are no longer listed")
    tier_topic(site, site.traffic[-1].topic)


def restart_once_more(site: Deployment) -> None:
    """A start reports what the earlier steps have left behind."""
    site.roll()
    wait_for_uploads(site)


ANY_WARNING = "level=warn"
FULL_DRIVE = (ANY_WARNING, "a file system has no space", "a log directory is full")
STOPPED_VOTER = ('link=quorum reason="connection refused"',)  # a warning after 8 s, which these steps can take on a busy machine
STEPS: dict[Callable[[Deployment], None], tuple[str, ...]] = {
    start_on_the_first_release: (),
    upgrade: (),
    secure: ("a user of ringmain.initial.scram.users does not exist", "api=UpdateRaftVoter"),  # the manual announces both
    keep_a_standby: (),
    renew_certificates: (),
    change_the_shards: (),
    change_the_retention: (),
    grow: (),
    balance: (),
    give_up_the_standby: (),
    tier: ("cause=settings_differ",),
    kill_one_node: (ANY_WARNING,),
    kill_all_nodes: (ANY_WARNING,),
    fill_the_metadata_drive: FULL_DRIVE,
    fill_the_other_drive: FULL_DRIVE,
    lose_the_metadata_drive: (ANY_WARNING,),
    lose_the_other_drive: (ANY_WARNING,),
    lose_the_first_drive_of_the_joined_broker: (ANY_WARNING,),
    add_a_controller: (SOON_AFTER_AN_ELECTION, "peer did not return a certificate"),  # add-voter tries to compare the controllers' settings
    replace_the_machine_of_a_controller: (ANY_WARNING,),
    retire_a_node: STOPPED_VOTER,
    undelete: (),
    lose_the_store_for_a_while: (ANY_WARNING,),
    back_up: STOPPED_VOTER,
    restore: (ANY_WARNING, "RingmainUncleanElection"),
    lose_the_store_for_good: (ANY_WARNING, "RingmainUncleanElection"),  # that of the restore lasts for an hour, or until a restart
    restart_once_more: (),
}


@scenario(
    Tier.PRODUCT,
    needs=[Need.LIBRDKAFKA, Need.MINIO, Need.NAMESPACES, Need.PROMETHEUS, Need.PREVIOUS_RELEASE],
    nodes="Rbc,Rbc,Rbc,Rb,Rc",
    settings=SETTINGS,
    start=False,
    seconds=1800,
    prepare=lambda: (build_release(FIRST_RELEASE), recent_librdkafka()),
    timed=True,
)
def cluster_stays_healthy_for_a_year(cluster: Cluster) -> list[str]:
    with drives(cluster, *[[DRIVE_MEGABYTES] * 2] * 4, [DRIVE_MEGABYTES]), Minio(cluster.folder) as store, ExitStack() as stack:
        for node in cluster.nodes:
            stack.callback(node.kill)  # before its drives are unmounted, or its log would end with errors about missing files
            del node.settings["metadata.log.dir"]
        cluster.client_options = ["--timeout", "30000"]
        site = Deployment(cluster, store, stack.enter_context(StallMonitor()))
        for step, expected in STEPS.items():
            began = time.monotonic()
            step(site)
            problems = site.check(expected)
            print(f"    {step.__name__}: {time.monotonic() - began:.0f} s", flush=True)
            if problems:
                return problems
        site.traffic[-1].stop()
    return []
