"""Tiered records survive a broker with a wrong prefix or endpoint, full disks, and a store address that does not respond."""

from __future__ import annotations

import http.server
import os
import socket
import subprocess
import threading

from tests.harness.advice import follow, refusal, wait_until_healthy
from tests.harness.bucket import ALONE, SETTINGS, TIERED, fill, numbers_of, restore, status_of, verify, wait_for_upload
from tests.harness.checks import PATIENCE, differences, must, wait_until
from tests.harness.minio import Minio
from tests.harness.nodes import STABLE_LEADERS, Cluster, Node
from tests.harness.scenario import Need, Tier, scenario
from tests.harness.tiered import first_segment

ALL_REMOTE = (*TIERED, "--config", "local.retention.bytes=1")
FAST = SETTINGS | {"log.segment.delete.delay.ms": "0"}


def wait_for_refusal(cluster: Cluster, node: Node, finding: str) -> int:
    """The exit code of `tier status`."""
    wait_until(lambda: finding in cluster.run("tier", "status").stdout and finding in node.log(), f"node {node.id} reports that it {finding}")
    return cluster.run("tier", "status").returncode


def restart_with(node: Node, settings: dict[str, str]) -> None:
    node.stop()
    node.settings = settings
    node.start()


@scenario(Tier.CI, needs=[Need.MINIO], nodes="Rb,Rb,Rbc", settings=FAST | STABLE_LEADERS, start=False)
def the_first_uploader_writes_nothing_under_a_mistyped_prefix(cluster: Cluster) -> list[str]:
    wrong = cluster.node(1)
    with Minio(cluster.folder) as store:
        store.configure(cluster)
        wrong.settings = {"ringmain.tier.url": "s3://bucket/kafka/mistyped"}
        cluster.start()
        cluster.assign("orders", [1, 2, 3], *ALL_REMOTE)
        fill(cluster, "orders", range(4))
        wait_until(lambda: store.keys("ringmain/owner"), "another broker has claimed the right prefix")
        code, starts = wait_for_refusal(cluster, wrong, "is not that of most brokers"), [first_segment(node, "orders") for node in cluster.nodes]
        restart_with(wrong, {})
        wait_until(lambda: all(first_segment(node, "orders") == 3 for node in cluster.nodes), "all replicas have deleted the uploaded segments")
        return differences({
            "the exit code": (1, code),
            "the local starts before the correction": ([0, 0, 0], starts),
            "objects under the mistyped prefix": ([], store.keys("mistyped")),
            "records": ([0, 1, 2, 3], numbers_of(cluster, "orders")),
        })  # fmt: skip


@scenario(Tier.PRODUCT, needs=[Need.MINIO], nodes="Rb,Rb,Rbc", settings=FAST, start=False)
def a_broker_writes_nothing_to_an_empty_store_or_an_old_copy(cluster: Cluster) -> list[str]:
    wrong = cluster.node(1)
    (cluster.folder / "other").mkdir()
    with Minio(cluster.folder) as store, Minio(cluster.folder / "other") as other:
        store.configure(cluster)
        wrong.settings = {"ringmain.tier.endpoint": other.endpoint}
        cluster.start()
        cluster.assign("orders", [1], *ALL_REMOTE)
        fill(cluster, "orders", range(3))
        codes, objects = [wait_for_refusal(cluster, wrong, "has no owner object")], other.keys()
        wrong.stop()
        cluster.assign("payments", [2], *ALL_REMOTE)
        fill(cluster, "payments", range(2))
        wait_until(lambda: len(store.keys("payments")) == 3, "the other brokers upload")
        other.put(store.prefix + "ringmain/owner", store.get(store.prefix + "ringmain/owner"))
        wrong.start()
        codes.append(wait_for_refusal(cluster, wrong, "lacks the newest remote segment"))
        restart_with(wrong, {"ringmain.tier.endpoint": f"http://localhost:{store.port}"})  # the same store
        wait_for_upload(cluster, "orders", 2)
        return differences({"exit codes": ([1, 1], codes), "objects in the other store": ((0, 1), (len(objects), len(other.keys())))})


@scenario(Tier.CI, needs=[Need.MINIO], nodes="Rb,Rb,Rc", settings=FAST, start=False)
def uploads_continue_while_a_followers_disk_is_full(cluster: Cluster) -> list[str]:
    """The follower's disk is full from the start, and __remote_log_metadata needs both replicas."""
    leader, follower, _ = cluster.nodes
    with Minio(cluster.folder) as store:
        store.configure(cluster)
        follower.settings = {"ringmain.disk.reserve.bytes": str(1 << 60)}
        cluster.start()
        cluster.assign("__remote_log_metadata", [leader.id, follower.id], "--config", "min.insync.replicas=2")
        cluster.assign("orders", [leader.id], *ALL_REMOTE)
        fill(cluster, "orders", range(4))
        wait_until(lambda: status_of(cluster, "orders").get("local_start_offset") == 3, "the local segments are deleted")
        return differences({"the follower's disk is full": (True, "a log directory is full" in follower.log())})


@scenario(Tier.PRODUCT, needs=[Need.MINIO], nodes="Rb,Rb,Ac", settings=FAST, start=False)
def kafkas_controller_stores_the_brokers_prefixes(cluster: Cluster) -> list[str]:
    with Minio(cluster.folder) as store:
        for node, name in zip(cluster.nodes, ("one", "two"), strict=False):
            node.settings = store.settings() | {"ringmain.tier.url": f"s3://bucket/kafka/{name}"}
        cluster.start()
        cluster.assign("__remote_log_metadata", [1])
        code = wait_for_refusal(cluster, cluster.node(1), "has no owner object")
        return differences({"the exit code": (1, code), "objects": ([], store.keys())})


@scenario(Tier.CI, needs=[Need.NAMESPACES], nodes="")
def the_second_address_of_a_store_is_tried_if_the_first_is_silent(cluster: Cluster) -> list[str]:
    hosts, options = cluster.folder / "hosts", cluster.folder / "host.conf"
    hosts.write_text("127.0.0.2 store.test\n127.0.0.3 store.test\n")
    options.write_text("multi on\n")
    script = 'mount --bind "$0" /etc/hosts && mount --bind "$1" /etc/host.conf && shift && exec "$@"'
    environment = {"PATH": os.environ["PATH"], "AWS_ACCESS_KEY_ID": "id", "AWS_SECRET_ACCESS_KEY": "key", "AWS_EC2_METADATA_DISABLED": "true"}

    def run(*words: str) -> str:
        command = ["unshare", "-m", "sh", "-c", script, str(hosts), str(options), *words]
        return subprocess.run(command, env=environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=PATIENCE).stdout

    silent, live = (line.split()[0] for line in run("getent", "ahosts", "store.test").splitlines() if "STREAM" in line)
    server = http.server.ThreadingHTTPServer((live, 0), http.server.BaseHTTPRequestHandler)  # it responds with status 501
    threading.Thread(target=server.serve_forever, daemon=True).start()
    address = (silent, server.server_port)
    with socket.create_server(address, backlog=0), socket.create_connection(address):  # Linux drops further SYNs
        output = run(cluster.binary, "tier", "test", "--override", "ringmain.tier.url=s3://bucket", "--override", f"ringmain.tier.endpoint=http://store.test:{address[1]}")
    server.shutdown()
    return [] if "HTTP status 501" in output else [output]


@scenario(Tier.CI, needs=[Need.MINIO], nodes="Rbc,Rbc,Rbc", settings=FAST | {"ringmain.tier.backup.interval.ms": "300000"}, start=False)
def a_cluster_that_is_stopped_node_by_node_saves_its_last_offsets(cluster: Cluster) -> list[str]:
    groups = ["group-alpha", "group-beta", "group-gamma"]
    with Minio(cluster.folder) as store:
        store.configure(cluster)
        cluster.start()
        cluster.create("orders", *TIERED)
        fill(cluster, "orders", range(2))
        wait_for_upload(cluster, "orders", 1)
        for group in groups:
            must(cluster, "group", "reset-offsets", group, "--topic", "orders", "--partition", "0", "--to-offset", "1")
        for node in cluster.nodes:
            node.stop()
        backup = b"".join(map(store.get, store.keys("ringmain/")))
        return differences({
            "groups in the backup": (groups, [group for group in groups if group.encode() in backup]),
            "nodes whose last backup has failed": ([], [node.id for node in cluster.nodes if "the last backup" in node.log()]),
        })  # fmt: skip


@scenario(Tier.CI, needs=[Need.MINIO], nodes="Rbc,Rb,Rb", settings=ALONE | FAST, start=False)
def an_empty_replica_that_is_in_sync_does_not_continue_a_lost_branch(cluster: Cluster) -> list[str]:
    keeper, first, second = cluster.nodes
    with Minio(cluster.folder) as store:
        store.configure(cluster)
        cluster.start()
        cluster.assign("__remote_log_metadata", [keeper.id], "--config", "retention.ms=-1")
        cluster.assign("orders", [first.id, second.id], *ALL_REMOTE, "--config", "unclean.leader.election.enable=true")
        fill(cluster, "orders", [0])
        second.stop()
        fill(cluster, "orders", range(1, 6))
        wait_until(lambda: status_of(cluster, "orders").get("local_start_offset", 0) >= 5, "the old segments are only in the bucket")
        first.stop()
        second.start()
        cluster.wait_for_leader("orders", other_than=first, seconds=PATIENCE)
        fill(cluster, "orders", [11])
        must(cluster, "topic", "delete-records", "orders", "--partition", "0", "--before-offset", "2")
        first.start()
        cluster.wait_for_isr("orders", 2, seconds=PATIENCE)
        must(cluster, "cluster", "elect", "orders")
        cluster.wait_for_leader("orders", other_than=second, seconds=PATIENCE)
        fill(cluster, "orders", [12])
        return differences({"the records": ([12], numbers_of(cluster, "orders"))})


def lose_a_node_with_remote_records(cluster: Cluster, store: Minio) -> Node:
    node = cluster.node(1)
    store.configure(cluster)
    cluster.start()
    cluster.create("orders", *TIERED, replicas=1)
    fill(cluster, "orders", range(4))
    wait_for_upload(cluster, "orders", 3)
    node.stop()
    node.lose_disk()
    return node


def wait_until_sound(cluster: Cluster) -> None:
    wait_until(lambda: cluster.run("tier", "status").returncode == 0 and verify(cluster)[0] == 0, "the tools find no problem")
    wait_until_healthy(cluster)


@scenario(Tier.CI, needs=[Need.MINIO], nodes="Rbc", settings=ALONE, start=False)
def advice_leaves_or_restores_the_prefix_of_another_cluster(cluster: Cluster) -> list[str]:
    with Minio(cluster.folder) as store:
        node = lose_a_node_with_remote_records(cluster, store)
        cluster.start()
        cluster.create("payments", *TIERED, replicas=1)
        fill(cluster, "payments", range(2))
        wait_for_refusal(cluster, node, "Use another prefix, or `ringmain tier restore`")
        restart_with(node, {"ringmain.tier.url": "s3://bucket/another"})
        wait_for_upload(cluster, "payments", 1)
        wait_until_sound(cluster)

        node.stop()
        node.lose_disk()
        node.settings = {}
        restore(cluster, node, "--execute").check_returncode()
        node.start()
        wait_until_sound(cluster)
        return differences({"the records": ([0, 1, 2], numbers_of(cluster, "orders"))})


@scenario(Tier.CI, needs=[Need.MINIO], nodes="Rbc", settings=ALONE, start=False)
def advice_gives_up_a_gap(cluster: Cluster) -> list[str]:
    with Minio(cluster.folder) as store:
        node = lose_a_node_with_remote_records(cluster, store)
        for key in store.keys("orders")[3:6]:  # each offset has three objects
            store.delete(key)
        restore(cluster, node, "--execute")
        node.start()
        wait_until(lambda: "in no segment" in cluster.run("tier", "status").stdout, "the status names the gap")
        follow(cluster, refusal(cluster, "tier", "verify", "--config", str(node.write_properties())), "topic delete-records", "orders", 0, 2)
        wait_until_sound(cluster)
        return differences({"the records": ([2], numbers_of(cluster, "orders"))})
