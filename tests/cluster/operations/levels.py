"""Feature levels, unregistered controllers, and metadata that a later Apache Kafka has written."""

from __future__ import annotations

import re
import shutil
import struct
from pathlib import Path

from tests.harness.checks import PATIENCE, must, require, require_equal, wait_until
from tests.harness.frames import crc32c, varint
from tests.harness.nodes import PREVIOUS_KAFKA, Cluster, Node, Plan
from tests.harness.programs import previous_release
from tests.harness.scenario import Need, Tier, scenario
from tests.harness.wire import call

FOLDER = "__cluster_metadata-0"
FIRST_SNAPSHOT = f"{FOLDER}/{0:020}-{0:010}.checkpoint"
SNAPSHOTS = {"metadata.log.max.record.bytes.between.snapshots": "1"}
Record = tuple[bytes, bytes]  # the key, which only a control record has, and the value


def level(name: str, number: int, tags: bytes = b"\0") -> Record:
    return b"", bytes([1, 12, 0, len(name) + 1]) + name.encode() + struct.pack(">h", number) + tags


def control(kind: int, value: bytes) -> Record:
    return struct.pack(">hh", 0, kind), value


UNKNOWN = {  # by what the node has to say
    "metadata.version 99, but this release supports": level("metadata.version", 99),
    "mirror.version 1, but this release does not know": level("mirror.version", 1),
    "metadata record type 99": (b"", bytes([1, 99, 0, 0])),
    "version 7 of TopicRecord": (b"", bytes([1, 2, 7, 0])),
    "frame version 2": (b"", bytes([2, 2, 0, 0])),
    "control record type 9": control(9, bytes(3)),
    "version 1 of SnapshotHeaderRecord": control(3, b"\0\1" + bytes(9)),
    "kraft.version 2, but this release supports": control(5, b"\0\0\0\2\0"),
}


def batch(offset: int, epoch: int, record: Record) -> bytes:
    key, value = record
    body = bytes(3) + (varint(2 * len(key)) + key if key else b"\1") + varint(2 * len(value)) + value + b"\0"
    rest = struct.pack(">hiqqqhii", 0x20 if key else 0, 0, 0, 0, -1, -1, -1, 1) + varint(2 * len(body)) + body
    return struct.pack(">qiibI", offset, len(rest) + 9, epoch, 2, crc32c(rest)) + rest


def write_snapshot(path: Path, record: Record) -> None:
    path.parent.mkdir(exist_ok=True)
    records = (control(3, bytes(11)), record, control(4, bytes(3)))
    path.write_bytes(b"".join(batch(offset, 0, each) for offset, each in enumerate(records)))


def append(node: Node, record: Record) -> Path:
    """Appends to the metadata log of a stopped node."""
    path = node.data / FOLDER / f"{0:020}.log"
    data, at, end, epoch = path.read_bytes(), 0, 0, 0
    while at < len(data):
        offset, size, epoch, last = struct.unpack_from(">qii7xi", data, at)
        at, end = at + 12 + size, offset + last + 1
    path.write_bytes(data + batch(end, epoch, record))
    return path


def expect_exit(node: Node, text: str) -> None:
    assert node.process is not None
    require_equal(f"the exit status for {text}", node.process.wait(PATIENCE), 1)
    require(text in node.log(), f"the log names {text}: {node.log_tail()}")
    (node.folder / "log").write_text("")


def expect_refusal(node: Node, path: Path, text: str) -> None:
    before = path.read_bytes()
    node.launch()
    expect_exit(node, text)
    require(path.read_bytes() == before, f"{path} is unchanged")


def expect_failure(cluster: Cluster, line: str, text: str) -> None:
    done = cluster.run(*line.split())
    require(done.returncode == 1 and text in done.stderr, f"{line} fails with {text}: {done}")


def expect_levels(cluster: Cluster, metadata: int, share: int) -> None:
    def has_levels() -> bool:
        found = {each["feature"]: each["level"] for each in cluster.query("features", "describe")["features"]}
        return (found["metadata.version"], found["share.version"]) == (metadata, share)

    wait_until(has_levels, f"metadata.version is {metadata} and share.version is {share}")


# ---- what this build does not know ------------------------------------------------------------------------------------


@scenario(Tier.CI, nodes="Rbc", start=False)
def levels_unknown_bootstrap_records_stop_the_start(cluster: Cluster) -> list[str]:
    node = cluster.node(1)
    node.format()
    bootstrap = node.data / "bootstrap.checkpoint"
    bootstrap.write_bytes(bootstrap.read_bytes()[:-1])
    expect_refusal(node, bootstrap, f"cannot read {bootstrap}")
    for path in (bootstrap, node.data / FIRST_SNAPSHOT):
        for text, record in UNKNOWN.items():
            write_snapshot(path, record)
            expect_refusal(node, path, text)
    return []


@scenario(Tier.CI, nodes="Rbc")
def levels_unknown_records_and_files_stop_the_start(cluster: Cluster) -> list[str]:
    node = cluster.node(1)
    node.stop()
    saved = shutil.copytree(node.data / FOLDER, node.folder / "saved")
    snapshot = node.data / FOLDER / f"{1000:020}-{1:010}.checkpoint"
    for text, record in UNKNOWN.items():
        expect_refusal(node, append(node, record), text)
        write_snapshot(snapshot, record)
        expect_refusal(node, snapshot, text)
        shutil.rmtree(node.data / FOLDER)
        shutil.copytree(saved, node.data / FOLDER)
    meta, state = node.data / "meta.properties", node.data / FOLDER / "quorum-state"
    for path, text in ((meta, "the unknown version 2"), (state, "data_version 2, which this release does not know")):
        before = path.read_text()
        path.write_text(re.sub(r'(version=|version":)\d', r"\g<1>2", before))
        expect_refusal(node, path, f"{path} has {text}")
        path.write_text(before)
    append(node, level("share.version", 9))
    append(node, level("share.version", 1, tags=bytes([1, 77, 1, 0])))
    append(node, control(5, bytes(4) + bytes([1, 78, 1, 0])))
    meta.write_text(meta.read_text() + "\n# a comment\n cell.id = 4")
    state.write_text(state.read_text().replace("{", '{"leaseMs":5,', 1))
    node.start()
    expect_levels(cluster, 33, 1)
    require("record=FeatureLevelRecord version=0 tag=77" in node.log(), "the unknown tagged field is logged")
    require("record=KRaftVersionRecord version=0 tag=78" in node.log(), "that of the control record is logged")
    keys = set(re.findall(r"has an unknown key.* file=(\S+) key=(\S+)", node.log()))
    require_equal("the unknown keys", keys, {(str(meta), "cell.id"), (str(state), "leaseMs")})
    return []


@scenario(Tier.CI, nodes="Rbc,Rc")
def levels_a_leader_stops_when_it_commits_an_unknown_level(cluster: Cluster) -> list[str]:
    for node in reversed(cluster.nodes):
        node.stop()
    for node in cluster.nodes:
        append(node, level("share.version", 9))
        node.launch()
    wait_until(lambda: not all(node.is_running() for node in cluster.nodes), "a controller stops")
    expect_exit(next(node for node in cluster.nodes if not node.is_running()), "the cluster is at share.version 9")
    return []


@scenario(Tier.PRODUCT, nodes="Ac,Rb", start=False)
def levels_nodes_stop_until_a_later_kafka_is_downgraded(cluster: Cluster) -> list[str]:
    """Level 34 is an unstable level of Apache Kafka 4.4."""
    leader, broker = cluster.nodes
    leader.settings["unstable.feature.versions.enable"] = "true"
    use_dynamic_quorum(cluster)
    leader.format("--standalone", "--release-version", "4.5-IV0")
    leader.start()
    for node in (broker, cluster.add(Plan("R", "c"))):
        node.format("--no-initial-controllers")
        for _ in range(2):
            node.launch()
            expect_exit(node, "the cluster is at metadata.version 34")
    update = {"Feature": "metadata.version", "MaxVersionLevel": 33, "UpgradeType": 2}
    response = call((leader.host, leader.controller_port), "UpdateFeatures", {"FeatureUpdates": [update]})
    require_equal("the downgrade", response["ErrorCode"], 0)
    broker.start()
    expect_levels(cluster, 33, 2)
    return []


# ---- upgrades and formatting ------------------------------------------------------------------------------------------


@scenario(Tier.CI, needs=[Need.PREVIOUS_RELEASE], nodes="Rbc", start=False, prepare=previous_release)
def levels_change_only_on_request(cluster: Cluster) -> list[str]:
    node = cluster.node(1)
    node.binary = previous_release()
    cluster.start()
    node.stop()
    node.binary = ""
    node.start()
    expect_levels(cluster, 29, 0)
    wait_until(lambda: cluster.run("features", "upgrade", "--dry-run").returncode == 0, "the controller registers again")
    must(cluster, "features", "upgrade", "--release-version", "4.4-IV0")
    expect_levels(cluster, 31, 2)
    must(cluster, "features", "downgrade", "--feature", "metadata.version=30")
    expect_failure(cluster, "cluster unregister-controller 9", "UNSUPPORTED_VERSION")
    for number in (30, 32, 33):
        must(cluster, "features", "upgrade", "--feature", f"metadata.version={number}")
        expect_failure(cluster, f"features downgrade --feature metadata.version={number - 1}", "might delete metadata")
    expect_levels(cluster, 33, 2)
    return []


@scenario(Tier.CI, needs=[Need.PREVIOUS_RELEASE], nodes="Rbc", start=False, prepare=previous_release)
def levels_are_upgraded_on_a_controller_of_the_previous_release(cluster: Cluster) -> list[str]:
    node = cluster.node(1)
    node.binary = previous_release()
    node.format("--release-version", "3.9")
    node.start()
    must(cluster, "features", "upgrade", "--release-version", "4.1", "--dry-run")
    expect_levels(cluster, 21, 0)
    must(cluster, "features", "upgrade", "--release-version", "4.1")
    expect_levels(cluster, 27, 0)
    return []


@scenario(Tier.CI, nodes="Rc,Rb,Rb", start=False)
def levels_an_upgrade_keeps_the_min_insync_replicas_of_the_brokers(cluster: Cluster) -> list[str]:
    for node in cluster.nodes:
        node.settings["min.insync.replicas"] = "2" if node in cluster.brokers else "1"
        node.format("--release-version", "3.9")
        node.launch()
    for node in cluster.nodes:
        node.wait_until_ready()
    cluster.create("orders", replicas=2)
    must(cluster, "features", "upgrade", "--dry-run")
    require("min.insync.replicas" not in must(cluster, "config", "describe", "broker", ""), "a dry run sets nothing")
    must(cluster, "features", "upgrade")
    expect_levels(cluster, 33, 2)
    described = must(cluster, "config", "describe", "broker", "")
    require(re.search(r"min\.insync\.replicas\W+2", described) is not None, f"the minimum is still 2: {described}")
    return []


@scenario(Tier.CI, nodes="Rbc", start=False)
def levels_are_the_first_records_of_a_new_cluster(cluster: Cluster) -> list[str]:
    """A registration before them would have the newest record version, which an older Kafka cannot read."""
    node = cluster.node(1)
    for _ in range(10):
        node.format("--release-version", "3.9")
        node.start()
        node.stop()
        data = (node.data / FOLDER / f"{0:020}.log").read_bytes()
        require(data.index(level("metadata.version", 21)[1]) < data.index(b"PLAINTEXT"), "the level precedes the registration")
        shutil.rmtree(node.data)
    return []


@scenario(Tier.CI, nodes="Rbc,Rc,Rc", start=False)
def levels_do_not_change_while_a_static_voter_is_unregistered(cluster: Cluster) -> list[str]:
    for node in cluster.nodes:
        node.format("--release-version", "4.3")
    cluster.node(2).launch()
    cluster.node(1).start()
    wait_until(lambda: "controller 3 are unknown" in cluster.run("features", "upgrade").stderr, "the upgrade is refused")
    expect_levels(cluster, 30, 1)
    cluster.node(3).start()
    wait_until(lambda: cluster.run("features", "upgrade").returncode == 0, "the upgrade succeeds")
    expect_levels(cluster, 33, 2)
    return []


@scenario(Tier.CI, nodes="Rbc", start=False)
def levels_a_first_snapshot_without_voters_starts_no_cluster(cluster: Cluster) -> list[str]:
    """That is what `kafka-storage format --no-initial-controllers` of Kafka 4.4 leaves."""
    node = cluster.node(1)
    use_dynamic_quorum(cluster)
    node.settings["initial.broker.registration.timeout.ms"] = "1"
    node.format("--no-initial-controllers")
    (node.data / FOLDER).mkdir()
    (node.data / "bootstrap.checkpoint").rename(node.data / FIRST_SNAPSHOT)
    expect_refusal(node, node.data / FIRST_SNAPSHOT, "no controller has responded")
    require(all(path.stat().st_size == 0 for path in node.data.glob(f"{FOLDER}/*.log")), "the metadata log is empty")
    return []


@scenario(Tier.PRODUCT, nodes="Abc", start=False)
@scenario(Tier.PRODUCT, nodes="Abc", start=False, kafka=PREVIOUS_KAFKA)
def levels_and_users_of_our_format_are_read_by_kafka(cluster: Cluster) -> list[str]:
    node = cluster.node(1)
    use_dynamic_quorum(cluster)
    node.plan = Plan("R", "bc")
    node.format("--standalone", "--release-version", "4.2", "--add-scram", "SCRAM-SHA-256=[name=admin,password=a-long-secret]")
    node.plan = Plan("A", "bc")
    node.start()
    expect_levels(cluster, 29, 1)
    require("admin" in must(cluster, "user", "list"), "the user exists")
    return []


# ---- UnregisterController ---------------------------------------------------------------------------------------------


def use_dynamic_quorum(cluster: Cluster) -> None:
    first = cluster.node(1)
    cluster.settings["controller.quorum.voters"] = ""
    cluster.settings["controller.quorum.bootstrap.servers"] = f"{first.host}:{first.controller_port}"


def expect_controllers(node: Node, ids: list[int]) -> None:
    def registered() -> list[int]:
        response = call((node.host, node.controller_port), "DescribeCluster", {"EndpointType": 2})
        return sorted(each["BrokerId"] for each in response["Brokers"])

    wait_until(lambda: registered() == ids, f"node {node.id} knows the controllers {ids}")


def start_and_stop_an_observer(cluster: Cluster) -> None:
    """Node 1 is the only voter, node 2 a broker that forwards, and node 3 the observer. Node 4 is another observer."""
    use_dynamic_quorum(cluster)
    for node in cluster.nodes:
        node.format("--standalone" if node.id == 1 else "--no-initial-controllers")
        node.start()
    expect_controllers(cluster.node(4), [1, 3, 4])
    cluster.node(3).stop()


@scenario(Tier.CI, needs=[Need.KAFKA], nodes="Rc,Rb,Rc,Rc", start=False)
@scenario(Tier.PRODUCT, nodes="Ac,Rb,Rc,Rc", start=False)
def levels_a_controller_stays_unregistered(cluster: Cluster) -> list[str]:
    witness = cluster.node(4)
    witness.settings |= SNAPSHOTS
    start_and_stop_an_observer(cluster)
    expect_failure(cluster, "cluster unregister-controller 1", "is still a voter")
    require("was unregistered" in must(cluster, "cluster", "unregister-controller", "3"), "the command reports it")
    expect_failure(cluster, "cluster unregister-controller 3", "Controller ID 3 is not currently registered.")
    expect_controllers(witness, [1, 4])
    witness.stop()
    require(any(witness.data.glob(f"{FOLDER}/*.checkpoint")), "the node restarts from a snapshot")
    witness.start()
    expect_controllers(witness, [1, 4])
    return []


@scenario(Tier.PRODUCT, nodes="Rc,Rb,Rc,Ac", start=False)
def levels_kafkas_tool_unregisters_a_controller(cluster: Cluster) -> list[str]:
    start_and_stop_an_observer(cluster)
    done = cluster.kafka("ClusterTool", "unregister-controller", "--id", "3")
    require(done.returncode == 0, f"the tool succeeds: {done}")
    expect_controllers(cluster.node(4), [1, 4])
    require("a controller was unregistered" in cluster.node(1).log(), "the event is logged")
    return []
