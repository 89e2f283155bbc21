"""Three incidents on a secured cluster, each ended by the commands of docs/troubleshooting.md as they are printed."""

from __future__ import annotations

import contextlib
import json
import os
import re
import subprocess
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

from tests.harness import balancer, sql
from tests.harness.advice import wait_until_healthy
from tests.harness.checks import PATIENCE, must, require, require_equal
from tests.harness.drives import drives, use_of
from tests.harness.nodes import TOP, Cluster, end_with_parent, wait_for
from tests.harness.programs import librdkafka_python
from tests.harness.scenario import Need, Tier, scenario
from tests.harness.secure import Security, secure

SETTINGS = balancer.OFF | {"min.insync.replicas": "2", "offsets.topic.num.partitions": "1", "group.initial.rebalance.delay.ms": "0"}
POISON_OFFSET = 4711
# Arguments: the settings, the topic, the bytes of a record, and the records per second.
PRODUCER = """
import json, os, sys, time, confluent_kafka
producer, value = confluent_kafka.Producer(json.loads(sys.argv[1]) | {"queue.buffering.max.kbytes": 4000}), os.urandom(int(sys.argv[3]))
while True:
    try:
        producer.produce(sys.argv[2], value, os.urandom(4))
    except BufferError:
        pass
    producer.poll(0)
    time.sleep(1 / float(sys.argv[4]))
"""
# It does not get past a record that it cannot process. Meanwhile it reads the other partitions, unless an argument is "blocks".
CONSUMER = """
import json, signal, sys, confluent_kafka
stopped = []
signal.signal(signal.SIGTERM, lambda *_: stopped.append(True))
consumer = confluent_kafka.Consumer(json.loads(sys.argv[1]) | {"group.id": "billing", "auto.offset.reset": "earliest", "enable.auto.offset.store": False})
consumer.subscribe(["orders"])
while not stopped:
    record = consumer.poll(0.2)
    if record is not None and not record.error() and record.value() == b"poison":
        consumer.pause(consumer.assignment() if "blocks" in sys.argv else [confluent_kafka.TopicPartition("orders", record.partition())])
    elif record is not None and not record.error():
        consumer.store_offsets(record)
consumer.close()
"""


class Operator:
    def __init__(self, cluster: Cluster, security: Security) -> None:
        self.cluster, self.security = cluster, security

    def follow(self, heading: str, block: int, fill_in: Callable[[str], str] = str) -> list[str]:
        """Runs each line of a block in a shell, after `fill_in` has replaced its example values. Returns their outputs."""
        section = (TOP / "docs/troubleshooting.md").read_text().split(f"\n## {heading}\n")[1].split("\n## ")[0]
        environment = os.environ | {"PATH": f"{Path(self.cluster.binary).resolve().parent}:{os.environ['PATH']}", "RINGMAIN_PROFILE": "none",
                                    "RINGMAIN_BOOTSTRAP": self.cluster.bootstrap, "RINGMAIN_COMMAND_CONFIG": self.cluster.client_options[1]}
        outputs = []
        for line in map(fill_in, re.findall(r"^```sh\n(.*?)^```", section, re.S | re.M)[block].splitlines()):
            done = subprocess.run(["bash", "-c", line], cwd=self.cluster.folder, env=environment, capture_output=True, text=True, timeout=120)
            print(f"$ {line}\n{done.stdout}{done.stderr}")
            require(done.returncode == 0, f"`{line}` succeeds: {done}")
            outputs.append(done.stdout)
        return outputs

    @contextlib.contextmanager
    def running(self, program: str, client_id: str, *arguments: object) -> Iterator[None]:
        settings = self.security.librdkafka("alice") | {"bootstrap.servers": self.cluster.bootstrap, "client.id": client_id, "log_level": "0"}
        process = subprocess.Popen([librdkafka_python(), "-c", program, json.dumps(settings), *map(str, arguments)], preexec_fn=end_with_parent)
        try:
            yield
        finally:
            process.terminate()
            process.wait(60)

    def rate_of(self, topic: str) -> float:
        rows = self.cluster.query("client", "list", "--topic", topic)["traffic"]
        return float(sum(row["bytes_per_second"] for row in rows if row["api"] == "produce"))

    def lag(self) -> int:
        rows = self.cluster.query("group", "lag", "billing") or [{}]
        return 10**9 if rows[0].get("lag") is None or rows[0]["unknown_partitions"] else int(rows[0]["lag"])


def wait_calmly(condition: Callable[[], bool], what: str) -> None:
    """Each command opens several connections, so quick polling would be a flood itself."""
    require(wait_for(condition, PATIENCE, 2), what)


def first_row(table: str) -> list[str]:
    return table.splitlines()[1].split()


def a_consumer_lags(operator: Operator) -> None:
    cluster = operator.cluster
    must(cluster, "produce", "orders", "--partition", "1", text="order\n" * POISON_OFFSET + "poison\n" + "order\n" * 1000)
    with operator.running(PRODUCER, "shop", "orders", 100, 20):
        with operator.running(CONSUMER, "billing-1"):
            wait_calmly(lambda: 1000 < operator.lag() < 3000, "the consumer has committed up to the record")
            lag, clients = operator.follow("A consumer lags", 0)
        require(f"stuck in partition 1 at offset {POISON_OFFSET}" in lag.splitlines()[-1], "the partition is named")
        require(re.search(r"^produce +alice +shop .*^fetch +alice +billing-1 |^fetch +alice +billing-1 .*^produce +alice +shop ", clients, re.S | re.M) is not None,
                "both clients are named")
        operator.follow("A consumer lags", 1)
    require_equal("the saved record", json.loads((cluster.folder / "skipped.jsonl").read_text())["value"], "poison")
    require(f"orders,1,{POISON_OFFSET}\n" in (cluster.folder / "billing.csv").read_text(), "the offsets are saved")
    with operator.running(CONSUMER, "billing-1"):
        wait_calmly(lambda: operator.lag() == 0, "the group has caught up")


def a_client_floods(operator: Operator) -> None:
    with operator.running(PRODUCER, "backfill", "history", 100_000, 150):
        wait_calmly(lambda: operator.rate_of("history") > 8e6, "the flood has begun")
        _, clients, topics, _ = operator.follow("The cluster is slow", 0)
        require_equal("the first client", first_row(clients)[:2], ["alice", "backfill"])
        require_equal("its topic", first_row(topics)[:2], ["history", "produce"])
        wait_calmly(lambda: operator.rate_of("history") < 2e6, "the flood has ended")
    must(operator.cluster, "topic", "delete", "history")


def a_disk_fills(operator: Operator, paths: list[Path]) -> None:
    def is_refused() -> bool:
        rows = operator.cluster.query("client", "list", "--topic", "payments")["traffic"]
        return any(row["errors"] > 20 for row in rows)

    with operator.running(PRODUCER, "debug-logger", "logs", 200_000, 200):
        wait_calmly(lambda: max(map(use_of, paths)) > 0.8 and is_refused(), "the disks are full, and a healthy producer is refused")
        time.sleep(10)  # The rates of the last seconds fall to zero.
        top, topics, clients = operator.follow("A disk fills", 0)
        require("FREE" in top, "top shows the free space")
        require_equal("the largest topic", topics.split()[0], "logs")
        require_equal("its writer", first_row(clients)[:3], ["produce", "alice", "debug-logger"])
        require_equal("the heaviest client", first_row(must(operator.cluster, "client", "list"))[1], "debug-logger")
        operator.follow("A disk fills", 1)
        wait_calmly(lambda: max(map(use_of, paths)) < 0.5, "the space is free")
        end_offset = operator.cluster.partition("payments")["end_offset"] or 0
        wait_calmly(lambda: (operator.cluster.partition("payments")["end_offset"] or 0) > end_offset + 100, "the healthy producer goes on")
        wait_until_healthy(operator.cluster)
        time.sleep(10)  # Without its quota, the writer would fill the disks again in this time.
        require(max(map(use_of, paths)) < 0.5, "the space stays free")


@scenario(Tier.PRODUCT, needs=[Need.NAMESPACES], settings=SETTINGS, start=False, prepare=librdkafka_python, timed=True)
def three_incidents_end_by_the_printed_commands(cluster: Cluster) -> list[str]:
    operator = Operator(cluster, secure(cluster, brokers="SASL_SSL/SCRAM-SHA-512", controllers="SSL"))
    with drives(cluster, [500], [500], [500]) as paths:
        cluster.start()
        for topic in ("orders", "history", "logs", "payments"):
            cluster.create(topic, partitions=3)
            must(cluster, "acl", "add", "--allow-principal", "User:alice", "--operation", "Read", "--operation", "Write", "--topic", topic)
        must(cluster, "acl", "add", "--allow-principal", "User:alice", "--operation", "Read", "--group", "billing")
        a_consumer_lags(operator)
        with operator.running(PRODUCER, "checkout", "payments", 100, 50):
            a_client_floods(operator)
            a_disk_fills(operator, paths)
    return []


@scenario(Tier.PRODUCT, nodes="Rbc", settings=sql.ONE_BROKER | {"group.initial.rebalance.delay.ms": "0"}, start=False, prepare=librdkafka_python)
def a_blocked_consumer_of_transactions_is_named_and_skips_its_record(cluster: Cluster) -> list[str]:
    """No partition advances beside the stuck one, and the committed offset is that of a transaction marker."""
    operator = Operator(cluster, secure(cluster, brokers="SASL_PLAINTEXT/SCRAM-SHA-256", controllers="SASL_PLAINTEXT/PLAIN"))
    cluster.start()
    cluster.create("orders", partitions=3, replicas=1)
    must(cluster, "acl", "add", "--allow-principal", "User:alice", "--operation", "Read", "--topic", "orders", "--group", "billing")
    for text in ("order\n" * POISON_OFFSET, "poison\n", "order\n" * 1000):
        must(cluster, "produce", "orders", "--partition", "1", "--transactional-id", "shop", text=text)
    must(cluster, "group", "reset-offsets", "billing", "--topic", "orders", "--to-earliest")

    def saved_record() -> dict[str, Any]:
        return dict(json.loads((cluster.folder / "skipped.jsonl").read_text()))

    def fill_in(line: str) -> str:
        example = f"--to-offset {POISON_OFFSET + 1}"
        return line.replace(example, f"--to-offset {saved_record()['offset'] + 1}") if example in line else line

    with operator.running(CONSUMER, "billing-1", "blocks"):
        wait_calmly(lambda: operator.lag() < 2000, "the consumer has committed up to the marker")
        lag, _ = operator.follow("A consumer lags", 0)
    require(f"stuck in partition 1 at offset {POISON_OFFSET}" in lag.splitlines()[-1], "the partition is named")
    operator.follow("A consumer lags", 1, fill_in)
    require_equal("the saved record", [saved_record()["offset"], saved_record()["value"]], [POISON_OFFSET + 1, "poison"])
    with operator.running(CONSUMER, "billing-1", "blocks"):
        wait_calmly(lambda: operator.lag() <= 1, "the group has caught up, except for the last marker")
    return []
