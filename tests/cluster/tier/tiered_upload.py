"""Uploads, local retention and the deletion of remote segments, against MinIO."""

from __future__ import annotations

import socket
import subprocess
import time

from tests.harness import frames
from tests.harness.browser import Browser
from tests.harness.checks import must, require
from tests.harness.minio import Fault, FaultProxy, Minio
from tests.harness.monitoring import open_metrics_ports, url_of
from tests.harness.nodes import JAVA, Cluster, Node, wait_for
from tests.harness.scenario import Need, Tier, scenario
from tests.harness.secure import secure
from tests.harness.tiered import TOPIC, gauge, wait_for_gauge

SETTINGS = {
    "remote.log.manager.task.interval.ms": "100",
    "log.retention.check.interval.ms": "200",
    "rlmm.config.remote.log.metadata.topic.num.partitions": "1",
}
TIERED = ("--config", "remote.storage.enable=true")
PATIENCE_SECONDS = 120


def produce_numbers(cluster: Cluster, first: int, count: int) -> None:
    must(cluster, "produce", TOPIC, "--timeout", "60000", text="\n".join(map(str, range(first, first + count))))


def append(node: Node, batch: bytes, count: int) -> None:
    with socket.create_connection((node.host, node.port), 60) as connection:
        for _ in range(count):
            require(wait_for(lambda: frames.produce(connection, TOPIC, [0], batch) == [0], PATIENCE_SECONDS), "a batch is accepted")


def check_records(cluster: Cluster, count: int) -> list[str]:
    found = cluster.run("consume", TOPIC, "--exit", "--timeout", "60000", seconds=90).stdout.split()
    return [f"{len(found)} records were read, not 0 to {count - 1}"] * (found != [str(i) for i in range(count)])


@scenario(Tier.CI, needs=[Need.MINIO], settings=SETTINGS, start=False)
def a_leader_that_is_paused_during_an_upload_leaves_no_gap(cluster: Cluster) -> list[str]:
    open_metrics_ports(cluster)
    with Minio(cluster.folder) as store:
        proxy = FaultProxy(store)
        store.configure(cluster, proxy.endpoint)
        cluster.start()
        cluster.create(TOPIC, *TIERED, "--config", "local.retention.ms=1")
        produce_numbers(cluster, 0, 100)
        leader = cluster.wait_for_leader(TOPIC)
        wait_for_gauge(leader, "pending_upload_offset", 100)
        proxy.choose = lambda method, target: Fault.STALL if method == "PUT" and target.endswith(".indexes") else Fault.NONE
        produce_numbers(cluster, 100, 100)
        require(wait_for(lambda: proxy.faults[Fault.STALL] > 0, PATIENCE_SECONDS), "the second upload starts")
        leader.pause()
        cluster.excluded = [leader]
        proxy.choose = lambda method, target: Fault.NONE
        successor = cluster.wait_for_leader(TOPIC, other_than=leader, seconds=PATIENCE_SECONDS)
        produce_numbers(cluster, 200, 100)
        wait_for_gauge(successor, "pending_upload_offset", 300)
        leader.resume()
        cluster.excluded = []
        for node in cluster.nodes:
            wait_for_gauge(node, "local_start_offset", 300)
        problems = check_records(cluster, 300)
        problems += [f"node {node.id} has moved the log start" for node in cluster.nodes if gauge(node, "start_offset") != 0]
        wait_for(lambda: cluster.run("topic", "delete", TOPIC).returncode == 0 or cluster.leader(TOPIC) is None, PATIENCE_SECONDS)
        if not wait_for(lambda: not store.keys(TOPIC), PATIENCE_SECONDS, 0.2):
            problems.append(f"objects outlive their topic: {store.keys(TOPIC)}")
        return problems


@scenario(Tier.PRODUCT, needs=[Need.MINIO, Need.KAFKA, Need.CHROMIUM], nodes="Rbc", settings=SETTINGS, start=False)
def kafka_decodes_the_catalog_and_the_console_shows_both_tiers(cluster: Cluster) -> list[str]:
    node = cluster.node(1)
    open_metrics_ports(cluster)
    with Minio(cluster.folder) as store, Browser() as browser:
        store.configure(cluster)
        cluster.start()
        cluster.create(TOPIC, *TIERED, "--config", "segment.bytes=1048576", replicas=1)
        append(node, frames.random_batch(600_000), 6)
        wait_for_gauge(node, "pending_upload_offset", 5)
        keys = store.keys(TOPIC)
        problems = [f"five segments have these objects: {keys}"] * (len(keys) != 15)
        for offset, key in enumerate(key for key in keys if key.endswith(".log")):
            problems += [f"{key} differs from its file"] * (store.get(key) != (node.data / f"{TOPIC}-0/{offset:020}.log").read_bytes())
        catalog = node.data / f"__remote_log_metadata-0/{0:020}.log"
        command = [*JAVA, "org.apache.kafka.tools.DumpLogSegments", "--remote-log-metadata-decoder", "--files", str(catalog)]
        dump = subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE_SECONDS)
        if [dump.stdout.count(f"state=COPY_SEGMENT_{state}") for state in ("STARTED", "FINISHED")] != [5, 5]:
            problems.append(f"Kafka's decoder prints {dump.stdout[-1000:]} {dump.stderr[-500:]}")
        browser.open(f"{url_of(node)}#/topics/{TOPIC}/partitions")
        browser.wait_for_text("Local size", "Remote size", "Tiered storage", "up to date")
        return problems + browser.errors


@scenario(Tier.PRODUCT, needs=[Need.MINIO], nodes="Rbc", settings=SETTINGS, start=False)
def the_copy_quota_paces_the_uploads(cluster: Cluster) -> list[str]:
    rate, node = 10_000_000, cluster.node(1)
    open_metrics_ports(cluster)
    with Minio(cluster.folder) as store:
        store.configure(cluster)
        cluster.settings["remote.log.manager.copy.max.bytes.per.second"] = str(rate)
        cluster.start()
        cluster.create(TOPIC, "--config", "segment.bytes=1048576", replicas=1)
        append(node, frames.random_batch(1_000_000), 101)
        cluster.run("config", "alter", "topic", TOPIC, "--set", "remote.storage.enable=true")
        wait_for_gauge(node, "pending_upload_offset", 10)
        began, before = time.monotonic(), gauge(node, "remote_size_bytes")
        wait_for_gauge(node, "pending_upload_offset", 100)
        measured = (gauge(node, "remote_size_bytes") - before) / (time.monotonic() - began)
        print(f"uploaded {measured / 1e6:.1f} MB/s")  # a busy machine may be slower; the unit test checks the lower bound
        return [f"{measured:.0f} bytes per second were uploaded"] * (measured > rate * 1.1)


@scenario(Tier.PRODUCT, needs=[Need.MINIO], settings=SETTINGS, start=False)
def a_secured_cluster_uploads_with_the_keys_of_aivens_plugin(cluster: Cluster) -> list[str]:
    open_metrics_ports(cluster)
    with Minio(cluster.folder) as store:
        secure(cluster, brokers="SASL_SSL/SCRAM-SHA-512", controllers="SSL")
        credentials = {key.replace("rsm.config.", "s3."): value for key, value in store.settings().items() if key.startswith("rsm.")}
        cluster.settings |= credentials | {
            "remote.log.storage.system.enable": "true",
            "remote.log.storage.manager.class.name": "io.aiven.kafka.tieredstorage.RemoteStorageManager",
            "remote.log.storage.manager.impl.prefix": "s3.",
            "s3.storage.backend.class": "io.aiven.kafka.tieredstorage.storage.s3.S3Storage",
            "s3.chunk.size": "4194304",
            "s3.key.prefix": store.prefix,
            "s3.storage.s3.bucket.name": store.bucket,
            "s3.storage.s3.region": store.region,
            "s3.storage.s3.endpoint.url": store.endpoint,
            "s3.storage.s3.path.style.access.enabled": "true",
        }
        cluster.start()
        cluster.create(TOPIC, *TIERED, "--config", "local.retention.ms=1")
        produce_numbers(cluster, 0, 100)
        for node in cluster.nodes:
            wait_for_gauge(node, "local_start_offset", 100)
        shown = cluster.run("config", "describe", "broker", "1", "--json").stdout + "".join(node.log() for node in cluster.nodes)
        problems = ["the secret key is shown"] * (credentials["s3.storage.aws.secret.access.key"] in shown)
        return problems + check_records(cluster, 100) + [f"node {node.id} did not stop cleanly" for node in cluster.nodes if not node.stop()]
