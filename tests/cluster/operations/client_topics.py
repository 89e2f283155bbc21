"""The traffic by client and topic: `client list --topics`, `topic describe`, the metrics, and the console with its quota."""

from __future__ import annotations

import json
import re
import shlex
import socket
import struct
import subprocess
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

from tests.harness import frames, programs
from tests.harness.browser import Browser
from tests.harness.checks import must, require, require_equal, wait_until
from tests.harness.monitoring import MARKUP, SMALL, get, metrics, open_metrics_ports, url_of
from tests.harness.named_client import Client, repeating
from tests.harness.nodes import STABLE_LEADERS, Cluster, Node
from tests.harness.scenario import Need, Tier, scenario
from tests.harness.secure import PASSWORDS, secure

SETTINGS = SMALL | STABLE_LEADERS | {"ringmain.shards": "2", "auto.create.topics.enable": "false"}
BYTES = "ringmain_client_topic_bytes_per_second"
Row = dict[str, Any]


def traffic(cluster: Cluster, *options: str) -> list[Row]:
    rows: list[Row] = json.loads(must(cluster, "client", "list", "--json", *options))["traffic"]
    return rows


def totals(rows: list[Row]) -> list[tuple[str | None, str, str | None, int, int]]:
    return [(row["topic"], row["api"], row["client_id"], row["total_bytes"], row["errors"]) for row in rows]


def create(cluster: Cluster, topic: str, *replicas: int) -> None:
    cluster.assign(topic, replicas)
    is_ready = cluster.wait_on_every_broker(lambda: cluster.partition(topic).get("end_offset") == 0)
    require(is_ready, "every broker knows the topic, and its leader has the log")


def records_of(row: Row) -> int:
    """Both rates cover the same time."""
    return round(row["total_bytes"] * row["minute_records_per_second"] / row["minute_bytes_per_second"])


@scenario(Tier.CI, needs=[Need.PROMTOOL], nodes="Rbc,Rb", settings=SETTINGS, start=False)
def client_list_names_who_produces_and_fetches(cluster: Cluster) -> list[str]:
    open_metrics_ports(cluster)
    cluster.start()
    create(cluster, "orders", 1, 2)
    create(cluster, "logs", 2, 1)
    began_ms, large, small = time.time() * 1000, frames.batch(b"x" * 1000), frames.batch()
    odd = f'{MARKUP}"\\\n\x1b[2J'
    writers = [Client(node, "app", "127.0.9.1").greet() for node in cluster.nodes]
    other, reader = Client(cluster.node(1), odd, "127.0.9.2"), Client(cluster.node(1), "reader", "127.0.9.3")
    for _ in range(20):
        writers[0].produce(large, acks=-1)
        writers[1].produce(small, "logs")
    writers[1].produce(large)  # not the leader
    writers[1].produce(large, "missing")
    other.produce(small, acks=-1)
    reader.fetch("orders", 10, 5 * len(large))
    expected = [("orders", "produce", "app", 20 * len(large), 1), ("orders", "fetch", "reader", 5 * len(large), 0), ("orders", "produce", odd, len(small), 0)]
    rows = traffic(cluster, "--topic", "orders", "--sort", "total")
    require_equal("the clients of the topic, without its follower", totals(rows), expected)
    require_equal("the records", [records_of(row) for row in rows], [20, 5, 1])
    require_equal("the name", [rows[0][key] for key in ("user", "address", "software_name")], ["ANONYMOUS", "127.0.9.1", "tool"])
    require(began_ms - 1000 < rows[0]["first_ms"] <= rows[0]["last_ms"] < time.time() * 1000 + 1000, f"the times of {rows[0]}")
    require_equal("the description", totals(json.loads(must(cluster, "topic", "describe", "orders", "--json"))[0]["clients"]["traffic"]), expected)
    of_app = [expected[0], ("logs", "produce", "app", 20 * len(small), 0), (None, "produce", "app", 0, 1)]
    for selection in (["--client-id", "app"], ["--ip", "127.0.9.1"], ["--client-id", "a*", "--user", "ANONYMOUS"]):
        require_equal(f"the topics of {selection}", totals(traffic(cluster, *selection)), of_app)
    require_equal("one row and the rest", totals(traffic(cluster, "--topics", "--count", "1")),
                  [expected[0], (None, "fetch", None, 5 * len(large), 0), (None, "produce", None, 21 * len(small), 1)])
    for words in (["client", "list", "--topic", "orders"], ["topic", "describe", "orders"]):
        text = must(cluster, *words)
        require(re.search(r"produce +ANONYMOUS +app +127.0.9.1 +tool/1.2 ", text) is not None and "\x1b" not in text, f"the table: {text}")
    require("UNKNOWN_TOPIC" in cluster.run("client", "list", "--topic", "missing").stderr, "an unknown topic is an error")
    for misuse in (["--topic", ""], ["--topic", "logs", "--topic", "orders"], ["--topics", "--sort", "memory"], ["--sort", "total"]):
        require_equal(f"the exit status with {misuse}", cluster.run("client", "list", *misuse).returncode, 2)

    lines = "".join(line + "\n" for line in get(cluster.node(1), "/metrics")[1].splitlines() if "ringmain_client_topic" in line)
    checked = subprocess.run(["promtool", "check", "metrics"], input=lines, text=True, capture_output=True)
    require(checked.returncode == 0, f"promtool accepts {lines}: {checked}")
    require(f'{BYTES}{{api="produce",topic="orders",user="ANONYMOUS",client_id="app",address="127.0.9.1"}}' in lines, f"the series: {lines}")
    require(f'client_id="{MARKUP}\\"\\\\??[2J"' in lines, f"an id stays text: {lines}")
    return []


@scenario(Tier.CI, nodes="Rbc", settings=SETTINGS | {"share.coordinator.state.topic.num.partitions": "1", "share.coordinator.state.topic.replication.factor": "1",
                                                     "share.coordinator.state.topic.min.isr": "1"})
def share_consumers_are_named_too(cluster: Cluster) -> list[str]:
    create(cluster, "orders", 1)
    must(cluster, "produce", "orders", text="a\nb\nc\n")
    must(cluster, "config", "alter", "group", "workers", "--set", "share.auto.offset.reset=earliest")
    must(cluster, "consume", "orders", "--share", "workers", "--count", "3")
    rows = {row["api"]: row for row in traffic(cluster, "--topic", "orders")}
    require_equal("what was fetched", (rows["fetch"]["total_bytes"], records_of(rows["fetch"])), (rows["produce"]["total_bytes"], 3))
    return []


@scenario(Tier.CI, nodes="Rbc", settings=SETTINGS, start=False)
def traffic_names_only_what_the_caller_may_describe(cluster: Cluster) -> list[str]:
    security = secure(cluster, brokers="SASL_PLAINTEXT/PLAIN", controllers="SASL_PLAINTEXT/PLAIN")
    cluster.start()
    admin, alice = (Client(cluster.node(1), "app", "127.0.9.1").log_in(user, PASSWORDS[user]) for user in ("admin", "alice"))
    for topic in ("orders", "salaries"):
        create(cluster, topic, 1)
        admin.produce(frames.batch(), topic)
    alice.produce(frames.batch(), "salaries")
    require_equal("a denied write", totals(traffic(cluster, "--user", "alice")), [("salaries", "produce", "app", 0, 1)])

    def as_alice(*words: str) -> subprocess.CompletedProcess[str]:
        return security.run(security.client("alice"), *words)

    must(cluster, "acl", "add", "--allow-principal", "User:alice", "--operation", "Describe", "--operation", "DescribeConfigs", "--topic", "orders")
    wait_until(lambda: as_alice("topic", "describe", "orders").returncode == 0, "alice may describe the topic")
    require("127.0.9.1" not in as_alice("topic", "describe", "orders", "--json").stdout, "the clients need Describe on the cluster")
    require("CLUSTER_AUTHORIZATION_FAILED" not in cluster.node(1).log(), "the description causes no denied request")
    require("needs Describe on the cluster" in as_alice("client", "list", "--topic", "orders").stderr, "alice may not list the clients")
    must(cluster, "acl", "add", "--allow-principal", "User:alice", "--operation", "Describe", "--cluster")
    wait_until(lambda: "127.0.9.1" in as_alice("topic", "describe", "orders").stdout, "alice sees the topic's clients")
    require_equal("the named topics", {row["topic"] for row in json.loads(as_alice("client", "list", "--topics", "--json").stdout)["traffic"]}, {"orders", None})
    denied = as_alice("client", "list", "--topic", "salaries")
    require(denied.returncode == 1 and denied.stdout == "", f"alice may not name that topic: {denied}")
    return []


def expect_unreported(cluster: Cluster) -> list[str]:
    create(cluster, "orders", 1, 2)
    Client(cluster.node(1), "app", "127.0.9.1").produce(frames.batch())
    for words in (["client", "list", "--topic", "orders"], ["topic", "describe", "orders"]):
        done = cluster.run(*words)
        require(done.returncode == 0 and "127.0.9.1" in done.stdout and "Broker 2 does not report" in done.stdout + done.stderr, f"broker 2 is named: {done}")
    return []


@scenario(Tier.PRODUCT, nodes="Rbc,Ab")
def traffic_names_an_apache_kafka_broker(cluster: Cluster) -> list[str]:
    return expect_unreported(cluster)


@scenario(Tier.PRODUCT, nodes="Rbc,Rb", settings=SMALL, start=False, prepare=programs.previous_release)
def traffic_names_an_older_release_without_a_warning_there(cluster: Cluster) -> list[str]:
    for node in cluster.nodes:
        node.binary = programs.previous_release()
    cluster.start()
    cluster.node(1).stop()
    cluster.node(1).binary = ""
    cluster.node(1).start()
    wait_until(lambda: cluster.alive() == [1, 2], "both brokers run")
    expect_unreported(cluster)
    return [line for line in cluster.node(2).log().splitlines() if "DescribeCluster" in line and "level=warn" in line]


def resident_bytes(node: Node) -> int:
    assert node.process is not None
    return 1024 * int(re.findall(r"RssAnon:\s+(\d+)", Path(f"/proc/{node.process.pid}/status").read_text())[0])


@scenario(Tier.PRODUCT, nodes="Rbc", settings=SETTINGS | {"ringmain.durability": "os"}, start=False)
def many_client_ids_on_many_topics_take_bounded_memory(cluster: Cluster) -> list[str]:
    """100,000 ids write to 1,000 topics, over 500 open connections."""
    open_metrics_ports(cluster)
    cluster.start()
    node, topics, batch = cluster.node(1), [f"t{number}" for number in range(1000)], frames.batch()
    for first in range(0, len(topics), 250):
        must(cluster, "topic", "create", *topics[first:first + 250])
    clients = [Client(node, "first", f"127.0.{9 + number // 250}.{1 + number % 250}") for number in range(500)]
    for topic in topics:
        wait_until(lambda topic=topic: frames.produce(clients[0].socket, topic, [0], batch) == [0], "the topic has its log")  # type: ignore[misc]
    sizes, series = [], set()
    for number in range(100_000):
        clients[number % 500].id = f"{number * 2654435761 % 2**32:x}"
        clients[number % 500].produce(batch, topics[number * 7 % 1000 if number % 1000 else 0])
        if number % 10_000 == 0:
            series |= {name for name in metrics(node) if name.startswith(BYTES)}
            sizes.append(resident_bytes(node))
    print(f"resident MiB after each 10,000 ids: {[size >> 20 for size in sizes]}")
    require(sizes[-1] - sizes[2] < 16 << 20, f"the memory stops growing: {sizes}")
    require(len(series) <= 110, f"the scrapes had {len(series)} series in all")
    rows = traffic(cluster, "--topic", "t7")
    written = cluster.partition("t7")["end_offset"] * len(batch)
    require(0.9 * written <= sum(row["total_bytes"] for row in rows) <= written, f"the rows have the topic's {written} bytes: {rows}")
    return []


# ---- the console's quota -----------------------------------------------------------------------------------------------------


def rate_of(counts: list[int], seconds: float) -> float:
    first, began = counts[0], time.monotonic()
    time.sleep(seconds)
    return (counts[0] - first) / (time.monotonic() - began)


def connect_once(node: Node) -> None:
    with (client := Client(node, "reconnects", "127.0.9.4")).socket:
        client.greet()
        client.socket.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))


def floods(node: Node) -> dict[str, Callable[[], object]]:
    writer, reader, poller = (Client(node, name, f"127.0.9.{number + 1}") for number, name in enumerate(["it's $(flood)", "reader", "poller"]))
    batch = frames.random_batch(100_000)
    for _ in range(10):
        writer.produce(batch)

    def produce() -> None:
        writer.produce(batch)
        time.sleep(0.005)

    def fetch() -> None:
        while len(reader.fetch("orders", 0, 1 << 20)) < 1000:  # a throttled fetch has no records
            pass
        time.sleep(0.005)

    return {"producer_byte_rate": produce, "consumer_byte_rate": fetch,
            "request_percentage": lambda: poller.call(frames.METADATA, 1, struct.pack(">i", -1)), "connection_creation_rate": lambda: connect_once(node)}


def offered_quota_ends(cluster: Cluster, key: str) -> list[str]:
    cluster.settings["quota.window.num"] = "2"
    open_metrics_ports(cluster)
    cluster.start()
    create(cluster, "orders", 2, 1)
    must(cluster, "topic", "alter", "orders", "--config", "retention.bytes=50MiB", "--config", "segment.bytes=10MiB")
    victim = Client(cluster.node(2), "victim", "127.0.9.9")
    with Browser() as browser, repeating(floods(cluster.node(2))[key]) as counts:
        for _ in range(3000):
            victim.produce(frames.batch(), "missing")
        before = rate_of(counts, 10)
        browser.open(f"{url_of(cluster.node(1))}#/clients")
        browser.wait_for_text(key)
        command = browser.evaluate("[...document.querySelectorAll('.command code')].map(code => code.textContent).find(text => text.includes(' quota '))")
        subprocess.run(["bash", "-c", command.replace("ringmain", shlex.quote(cluster.binary), 1)], check=True, stdout=subprocess.DEVNULL)
        wait_until(lambda: rate_of(counts, 4) < before / 4, f"`{command}` ends the flood of {before:.0f} per second")
        require(rate_of(counts, 4) < before / 4, f"the flood does not return after `{command}`")
        require_equal("the throttle time of another client", victim.produce(frames.batch())[-4:], bytes(4))
        return browser.errors


@scenario(Tier.PRODUCT, needs=[Need.CHROMIUM], nodes="Rbc,Rb", settings=SETTINGS, start=False, timed=True)
def the_offered_quota_ends_a_flood_of_records(cluster: Cluster) -> list[str]:
    return offered_quota_ends(cluster, "producer_byte_rate")


@scenario(Tier.PRODUCT, needs=[Need.CHROMIUM], nodes="Rbc,Rb", settings=SETTINGS, start=False, timed=True)
def the_offered_quota_ends_a_flood_of_fetches(cluster: Cluster) -> list[str]:
    return offered_quota_ends(cluster, "consumer_byte_rate")


@scenario(Tier.PRODUCT, needs=[Need.CHROMIUM], nodes="Rbc,Rb", settings=SETTINGS, start=False, timed=True)
def the_offered_quota_ends_a_flood_of_requests(cluster: Cluster) -> list[str]:
    return offered_quota_ends(cluster, "request_percentage")


@scenario(Tier.PRODUCT, needs=[Need.CHROMIUM], nodes="Rbc,Rb", settings=SETTINGS, start=False, timed=True)
def the_offered_quota_ends_a_flood_of_connections(cluster: Cluster) -> list[str]:
    return offered_quota_ends(cluster, "connection_creation_rate")
