#!/usr/bin/env python3
"""Measures the time from the start of a container to the first acknowledged record, and to the first record that a consumer
group receives, for Ringmain's image and for Apache Kafka with the settings of its image. Needs root, kcat and Java."""

from __future__ import annotations

import argparse
import multiprocessing
import os
import select
import socket
import statistics
import subprocess
import sys
import tempfile
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2]))

from tests.harness.network import enter_private_loopback
from tests.harness.nodes import KAFKA, wait_for
from tests.harness.requirements import Need, missing
from tests.packaging.image import Container, Engine, Image
from tests.packaging.image_users import CLUSTER_ID, JAVA, kafka
from tests.packaging.support import mount, run

SETTINGS = {"no variables": {}, "Testcontainers": JAVA | kafka(advertised_listeners="PLAINTEXT://localhost:9092,BROKER://localhost:9093")}
# Where the default file of Kafka's image differs from the broker's defaults in a way that matters here.
KAFKA_DEFAULTS = kafka(process_roles="broker,controller", node_id=1, controller_quorum_voters="1@localhost:9093",
                       listeners="PLAINTEXT://:9092,CONTROLLER://:9093", advertised_listeners="PLAINTEXT://localhost:9092",
                       controller_listener_names="CONTROLLER", offsets_topic_replication_factor=1)
# Like that image, one JVM writes the file and formats the directory, a second one is the broker, and both have a class
# data archive.
KAFKA_SCRIPT = """mkdir /tmp/config && touch /tmp/config/log4j2.yaml /tmp/config/tools-log4j2.yaml && mkdir /tmp/final &&
java -Xmx256M -XX:{archive}=/jsa/setup -cp '/libs/*' kafka.docker.KafkaDockerWrapper setup -D /tmp/config -M /mnt/shared/config -F /tmp/final &&
exec java -Xmx1G -Xms1G -XX:+UseG1GC -XX:MaxGCPauseMillis=20 -XX:{archive}=/jsa/broker -cp '/libs/*' kafka.Kafka /tmp/final/server.properties"""
KCAT = ["kcat", "-b", "localhost:9092", "-m", "60"]
# By default librdkafka requests the metadata of a topic that is being created only once a second.
PRODUCER = ["-X", "acks=all", "-X", "topic.metadata.refresh.interval.ms=25", "-X", "metadata.max.age.ms=60000"]


def create_kafka(engine: Engine, variables: dict[str, str], archives: Path, archive_option: str) -> Container:
    node = engine.create("kafka", (variables or KAFKA_DEFAULTS) | {"CLUSTER_ID": CLUSTER_ID},
                         ["sh", "-c", KAFKA_SCRIPT.format(archive=archive_option)])
    del node.variables["KAFKA_RINGMAIN_METRICS_HOST"]
    for source, target in ((KAFKA, "libs"), (archives, "jsa")):
        (node.root / target).mkdir()
        mount("--bind", source, node.root / target)
    return node


def accepts_connections(node: Container) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex((node.ip, 9092)) == 0


def measure(node: Container) -> tuple[float, float]:
    node.publish(9092, 9092)
    start = time.monotonic()
    node.launch()
    assert wait_for(lambda: accepts_connections(node) or not node.is_running(), 120, 0.005) and node.is_running(), node.log()
    run(*KCAT, "-P", *PRODUCER, "-t", "orders", text="hello\n").check_returncode()
    acknowledged = time.monotonic()
    with subprocess.Popen([*KCAT, "-G", "billing", "-X", "auto.offset.reset=earliest", "-c", "1", "-u", "-q", "orders"],
                          stdout=subprocess.PIPE, text=True) as consumer:
        assert consumer.stdout is not None and select.select([consumer.stdout], [], [], 120)[0], node.log()
        assert consumer.stdout.readline() == "hello\n", node.log()
        consumed = time.monotonic()
    node.stop()  # the JVM writes its archive when it exits
    return acknowledged - start, consumed - start


def new_engine(image: Image, work: Path) -> Engine:
    enter_private_loopback()
    return Engine(image, Path(tempfile.mkdtemp(dir=work)))


def compare(binary: str, work: Path, runs: int) -> None:
    image, archives = Image(binary, work), work / "archives"
    archives.mkdir()
    archives.chmod(0o777)
    measure(create_kafka(new_engine(image, work), SETTINGS["Testcontainers"], archives, "ArchiveClassesAtExit"))
    assert (archives / "setup").exists() and (archives / "broker").exists(), "the JVM has written no class data archive"
    for name, variables in SETTINGS.items():
        times: dict[str, list[tuple[float, float]]] = {"Ringmain": [], "Kafka": []}
        for _ in range(runs):
            times["Ringmain"].append(measure(new_engine(image, work).create("ringmain", variables)))
            times["Kafka"].append(measure(create_kafka(new_engine(image, work), variables, archives, "SharedArchiveFile")))
        for broker, pairs in times.items():
            record, group = (f"{statistics.median(column):.2f} s ({min(column):.2f} to {max(column):.2f})" for column in zip(*pairs, strict=True))
            print(f"{name:15} {broker:9} first record {record}, first group {group}, load {os.getloadavg()[0]:.1f}", flush=True)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binary")
    parser.add_argument("--runs", type=int, default=3, help="number of runs whose median is printed")
    arguments = parser.parse_args()
    if reason := missing([Need.NAMESPACES, Need.KCAT, Need.KAFKA]):
        sys.exit(reason)
    # The parent removes the folder, because it does not see what the child has mounted in it.
    with tempfile.TemporaryDirectory(prefix="ringmain-first-record-") as folder:
        child = multiprocessing.get_context("fork").Process(target=compare, args=(os.path.abspath(arguments.binary), Path(folder), arguments.runs))
        child.start()
        child.join()
    return int(child.exitcode != 0)


if __name__ == "__main__":
    sys.exit(main())
