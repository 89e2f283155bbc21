"""A group that advances in one partition and not in another is shown as stuck."""

from __future__ import annotations

import contextlib
import re
import subprocess
import threading
from collections.abc import Iterator

from tests.harness.browser import Browser
from tests.harness.checks import difference, must, require, wait_until
from tests.harness.groups import SETTINGS
from tests.harness.monitoring import commit_offset, open_metrics_ports, url_of
from tests.harness.nodes import Cluster, end_with_parent
from tests.harness.programs import librdkafka_python
from tests.harness.scenario import Need, Tier, scenario

ONE_TRANSACTION_REPLICA = {"transaction.state.log.replication.factor": "1", "transaction.state.log.min.isr": "1"}
# It has librdkafka's default client id. It reads partition 0 slowly, and stops at offset 40 of partition 1.
CONSUMER = """
import sys, time, confluent_kafka
consumer = confluent_kafka.Consumer({"bootstrap.servers": sys.argv[1], "group.id": "billing", "auto.offset.reset": "earliest",
                                     "enable.auto.offset.store": False, "auto.commit.interval.ms": 500, "heartbeat.interval.ms": 500})
consumer.subscribe(["orders"])
while True:
    record = consumer.poll(0.2)
    if record is not None and not record.error() and (record.partition() == 0 or record.offset() < 40):
        consumer.store_offsets(record)
        time.sleep(0.05)
"""


@contextlib.contextmanager
def stuck_group(cluster: Cluster) -> Iterator[None]:
    """The offset keeps up in partition 0, stays at 40 in partition 1, and has a lag of 1 in partition 2."""
    cluster.create("orders", partitions=3, replicas=1)
    cluster.wait_for_leader("orders")
    for partition, count in enumerate((41, 1000, 41)):
        must(cluster, "produce", "orders", "--partition", str(partition), text="x\n" * count)
    commit_offset(cluster, "billing", "orders", 40)
    stop = threading.Event()

    def advance() -> None:
        while not stop.wait(0.5):
            cluster.run("produce", "orders", "--partition", "0", text="x\n")
            cluster.run("group", "reset-offsets", "billing", "--topic", "orders:0", "--to-latest")

    thread = threading.Thread(target=advance)
    thread.start()
    try:
        yield
    finally:
        stop.set()
        thread.join()


@scenario(Tier.CI, nodes="Rbc", settings=SETTINGS)
def group_lag_names_a_stuck_partition_and_estimates_no_time(cluster: Cluster) -> list[str]:
    words = [cluster.binary, "group", "lag", "billing", "--interval", "1000", "--count", "100", "--bootstrap", cluster.bootstrap]
    rows: list[str] = []
    with stuck_group(cluster), subprocess.Popen([*words, "--json"], stdout=subprocess.PIPE, text=True) as documents:
        with subprocess.Popen(words, stdout=subprocess.PIPE, text=True) as table:
            for line in table.stdout or []:
                rows += [line] if line.startswith("billing") else []
                if "stuck" in line:
                    table.terminate()
        named = next((line.strip() for line in documents.stdout or [] if '"partition":' in line), None)
        documents.terminate()
    require(bool(re.search(r" -  \(stuck in partition 1 at offset 40, for at least \d+ s\)$", rows[-1])), rows[-1])
    return difference("rows with a time", [row for row in rows if row.endswith(" s\n")], []) + difference("the JSON", named, '"partition": 1,')


@scenario(Tier.PRODUCT, nodes="Rbc", settings=SETTINGS | ONE_TRANSACTION_REPLICA)
def a_group_behind_an_open_transaction_is_not_stuck(cluster: Cluster) -> list[str]:
    with stuck_group(cluster):
        must(cluster, "group", "reset-offsets", "billing", "--topic", "orders:1", "--to-latest")
        words = [cluster.binary, "produce", "orders", "--partition", "1", "--transactional-id", "job", "--bootstrap", cluster.bootstrap]
        with subprocess.Popen(words, stdin=subprocess.PIPE, text=True) as job:
            print("x\n" * 10, end="", file=job.stdin, flush=True)
            wait_until(lambda: cluster.partition("orders", 1)["end_offset"] == 1010, "the transaction has its records")
            shown = must(cluster, "group", "lag", "billing", "--interval", "1000", "--count", "12")
    require("stuck" not in shown and re.search(r"waiting in partition 1 at offset 1000, .* behind an open transaction", shown) is not None, shown)
    return []


@scenario(Tier.PRODUCT, needs=[Need.CHROMIUM], nodes="Rbc", settings=SETTINGS, start=False)
def the_console_shows_a_stuck_partition(cluster: Cluster) -> list[str]:
    open_metrics_ports(cluster)
    cluster.start()
    with stuck_group(cluster), Browser() as browser:
        browser.open(f"{url_of(cluster.node(1))}#/groups/billing")
        wait_until(lambda: "The group is stuck in orders-1." in browser.text(), "the page names the partition")
        browser.wait_for_text("Stuck, 960")
        badges = browser.evaluate("[...document.querySelectorAll('.title .badge:is(.bad, .good)')].map(badge => badge.textContent)")
        must(cluster, "group", "reset-offsets", "billing", "--topic", "orders:1", "--to-latest")
        wait_until(lambda: "stuck" not in browser.text().lower(), "the notice ends")
        return difference("the state", badges, ["Stuck"]) + browser.errors


@scenario(Tier.PRODUCT, needs=[Need.CHROMIUM], nodes="Rbc", settings=SETTINGS, start=False, prepare=librdkafka_python)
def the_backlog_of_a_member_with_the_same_client_id_excuses_no_partition(cluster: Cluster) -> list[str]:
    open_metrics_ports(cluster)
    cluster.start()
    cluster.create("orders", partitions=2, replicas=1)
    for partition, count in enumerate((100_000, 100)):
        must(cluster, "produce", "orders", "--partition", str(partition), text="x\n" * count)
    cluster.loads += [subprocess.Popen([librdkafka_python(), "-c", CONSUMER, cluster.bootstrap], text=True, preexec_fn=end_with_parent) for _ in range(2)]
    command = ("group", "lag", "billing", "--interval", "1000", "--count", "10")
    wait_until(lambda: "stuck in partition 1 at offset 40" in cluster.run(*command).stdout, "the command names the partition")
    with Browser() as browser:
        browser.open(f"{url_of(cluster.node(1))}#/groups/billing")
        wait_until(lambda: "The group is stuck in orders-1." in browser.text(), "the page names the partition")
        return browser.errors
