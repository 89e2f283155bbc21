"""The table of clients: `ringmain client`, `top`, the console, and the commands of docs/troubleshooting.md."""

from __future__ import annotations

import contextlib
import json
import re
import shlex
import struct
import subprocess
import time
from collections.abc import Callable
from typing import Any

from tests.harness import frames, programs
from tests.harness.browser import Browser
from tests.harness.checks import must, require, require_equal, wait_until
from tests.harness.monitoring import MARKUP, SMALL, commit_offset, open_metrics_ports, url_of
from tests.harness.named_client import Client
from tests.harness.nodes import STABLE_LEADERS, Cluster, Node
from tests.harness.programs import TOP
from tests.harness.scenario import Need, Tier, scenario
from tests.harness.secure import PASSWORDS, secure

OFFSET_COMMIT = 8
SETTINGS = SMALL | STABLE_LEADERS | {"ringmain.shards": "2"}
HARNESS_IDS = {None, "x", "ringmain"}
Row = dict[str, Any]


def listed(cluster: Cluster, *options: str) -> list[Row]:
    rows: list[Row] = json.loads(must(cluster, "client", "list", "--json", "--count", "1000", *options))["clients"]
    return rows


def row_of(cluster: Cluster, address: str) -> Row:
    everybody = listed(cluster, "--nodes")
    rows = [row for row in everybody if row["address"] == address]
    require_equal(f"the number of rows of {address} in {everybody}", len(rows), 1)
    return rows[0]


def expect(row: Row, **fields: object) -> None:
    require_equal(f"the row {row}", {name: row[name] for name in fields}, fields)


# ---- floods ------------------------------------------------------------------------------------------------------------------
# Each returns what its row must have. `opened` keeps its connections.


def request_producer_ids(cluster: Cluster, source: str, opened: list[Client]) -> Row:
    for number in range(60):
        with (client := Client(cluster.brokers[number % len(cluster.brokers)], f"producer-{number}", source)).socket:
            client.greet().init_producer_id()
    return {"client_id": "producer-", "is_merged": True, "new_producer_ids": 60, "new_connections": 60, "software_name": "tool"}


def make_up_producer_ids(cluster: Cluster, source: str, opened: list[Client]) -> Row:
    opened.append(Client(cluster.node(1), "flood", source))
    for number in range(61):
        opened[0].produce(frames.batch(producer=(10**9 + number, 0, 0)))
    return {"new_producer_ids": 60, "connections": 1}


def create_topics(cluster: Cluster, source: str, opened: list[Client]) -> Row:
    opened.append(Client(cluster.brokers[-1], "flood", source))
    for number in range(10):
        opened[0].call(frames.CREATE_TOPICS, 2, struct.pack(">i", 1) + frames.string(f"t{number}") + struct.pack(">ihiii?", 3, 1, 0, 0, 60000, False))
    return {"created": 30}


def create_groups(cluster: Cluster, source: str, opened: list[Client]) -> Row:
    opened.append(Client(cluster.wait_for_leader("__consumer_offsets"), "flood", source))
    for number in range(100):
        group = frames.string(f"g{number // 2}") + struct.pack(">ihq", -1, 0, -1)
        opened[0].call(OFFSET_COMMIT, 2, group + struct.pack(">i", 1) + frames.string("orders") + struct.pack(">iiqh", 1, 0, 0, 0))
    return {"created": 50}


def produce_much(cluster: Cluster, source: str, opened: list[Client]) -> Row:
    opened.append(Client(cluster.node(1), "flood", source))
    batch = frames.random_batch(500_000)
    for _ in range(120):
        opened[0].produce(batch)
    return {"errors": 0, "new_producer_ids": 0}


def leave_responses_unread(cluster: Cluster, source: str, opened: list[Client]) -> Row:
    fetch = struct.pack(">iiiibi", -1, 0, 0, 20 << 20, 0, 1) + frames.string("orders") + struct.pack(">iiqi", 1, 0, 0, 20 << 20)
    for _ in range(3):
        opened.append(Client(cluster.node(1), "flood", source))
        opened[-1].send(frames.FETCH, 4, fetch)
    wait_until(lambda: row_of(cluster, source)["unsent_bytes"] > 50 << 20, "the responses are unsent")
    return {"connections": 3}


def connect_without_requests(cluster: Cluster, source: str, opened: list[Client]) -> Row:
    opened += [Client(cluster.node(1), "", source) for _ in range(150)]
    for client in opened[50:]:
        client.socket.close()
    wait_until(lambda: row_of(cluster, source)["new_connections"] == 100, "the connections have ended")
    return {"client_id": None, "connections": 50}


FLOODS: list[tuple[Callable[[Cluster, str, list[Client]], Row], str]] = [
    (produce_much, "in"),
    (connect_without_requests, "connections"),
    (create_topics, "created"),
    (create_groups, "created"),
    (request_producer_ids, "producer-ids"),
    (make_up_producer_ids, "producer-ids"),
    (leave_responses_unread, "unsent"),
]


@scenario(Tier.CI, nodes="Rbc,Rb", settings=SETTINGS)
@scenario(Tier.CI, nodes="Rbc", settings=SETTINGS)
def client_list_puts_each_flood_above_an_ordinary_client(cluster: Cluster) -> list[str]:
    """Earlier floods stay in the table for a minute, so each is compared with the clients that do not flood."""
    cluster.assign("orders", [node.id for node in cluster.brokers])
    commit_offset(cluster, "readers", "orders", 0)
    ordinary = Client(cluster.node(1), "ordinary", "127.0.0.9").greet()
    for number, (flood, column) in enumerate(FLOODS):
        source = f"127.0.9.{number + 1}"
        opened: list[Client] = []
        for _ in range(20):
            ordinary.produce(frames.batch(b"x" * 1000))
        fields = flood(cluster, source, opened)
        for order in ("score", column):
            rows = [row for row in listed(cluster, "--sort", order) if row["address"] in (source, "127.0.0.9")]
            require_equal(f"the order by {order} after {flood.__name__}: {rows}", [row["address"] for row in rows], [source, "127.0.0.9"])
            expect(rows[0], **{"client_id": "flood", "user": "ANONYMOUS"} | fields)
        for client in opened:
            client.socket.close()
    ordinary.produce(b"not a batch")
    expect(row_of(cluster, "127.0.0.9"), errors=1, connections=1, new_connections=1, software_version="1.2", is_merged=False)
    others = {row["client_id"] for row in listed(cluster) if not row["address"].startswith("127.0.9.")}
    require_equal("the other client ids", others - HARNESS_IDS, {"ordinary"})
    nodes = [row["client_id"] for row in listed(cluster, "--nodes") if row["is_node"]]
    require(len(cluster.brokers) == 1 or any("fetcher" in each for each in nodes), f"the follower is among the nodes {nodes}")
    top = must(cluster, "top", "--count", "1", "--interval", "10", "--timeout", "60000", "--clients", "20")
    require(re.search(r"^ANONYMOUS producer-\* +127.0.9.5 ", top, re.M) is not None, f"top shows the clients: {top}")
    require(max(map(len, top.splitlines())) <= 80, f"top fits into 80 columns: {top}")
    return []


@scenario(Tier.CI, nodes="Rbc", settings=SETTINGS | {"ringmain.memory.bytes": str(64 << 20), "ringmain.metrics.enable": "false"})
def client_list_and_disconnect_work_while_memory_is_short(cluster: Cluster) -> list[str]:
    """Groups fill the control shard's budget, and incomplete requests that of the data shards."""
    cluster.assign("orders", [1])
    commit_offset(cluster, "readers", "orders", 0)
    node, number = cluster.node(1), 0
    committer = Client(node, "groups", "127.0.9.1")
    offset = struct.pack(">ihqi", -1, 0, -1, 1) + frames.string("orders") + struct.pack(">iiq", 1, 0, 0) + frames.string("m" * 4000)
    while committer.call(OFFSET_COMMIT, 2, frames.string(f"{number:030000}") + offset)[-2:] == b"\0\0":
        number += 1
    senders = [Client(node, "halves", "127.0.9.2").greet() for _ in range(40)]
    for sender in senders:
        sender.socket.sendall(struct.pack(">i", 900_000) + bytes(20_000))
    wait_until(lambda: row_of(cluster, "127.0.9.2")["memory_bytes"] > 12 << 20, "the requests hold their memory")
    expect(listed(cluster, "--sort", "created")[0], client_id="groups", created=number + 1, errors=1)
    expect(listed(cluster, "--sort", "memory")[0], client_id="halves", connections=40)
    require("Closed 40 connections" in must(cluster, "client", "disconnect", "--client-id", "halves"), "the senders are disconnected")
    wait_until(lambda: row_of(cluster, "127.0.9.2")["memory_bytes"] == 0, "their memory is free")
    return []


# ---- disconnecting -----------------------------------------------------------------------------------------------------------


@scenario(Tier.CI, nodes="Rbc,Rb", settings=SETTINGS, start=False)
def client_disconnect_needs_alter_and_is_audited(cluster: Cluster) -> list[str]:
    security = secure(cluster, brokers="SASL_PLAINTEXT/PLAIN", controllers="SASL_PLAINTEXT/PLAIN")
    for node in cluster.nodes:
        node.settings["ringmain.audit.file"] = str(node.folder / "audit.log")
    cluster.start()
    cluster.assign("orders", [1, 2])

    def connect(user: str, client_id: str, source: str) -> list[Client]:
        return [Client(node, client_id, source).greet().log_in(user, PASSWORDS[user]) for node in cluster.nodes]

    def disconnect(*selection: str) -> int:
        return int(json.loads(must(cluster, "client", "disconnect", *selection, "--json"))["connections"])

    def as_alice(*words: str) -> subprocess.CompletedProcess[str]:
        return security.run(security.client("alice"), "client", *words)

    by_user, by_id, by_address = connect("alice", "raft-client", "127.0.9.1"), connect("admin", "app-1", "127.0.9.2"), connect("admin", "app", "127.0.9.3")
    with contextlib.suppress(ConnectionError):
        Client(cluster.node(1), "guesser", "127.0.9.4").log_in("alice", "wrong").greet()
    expect(row_of(cluster, "127.0.9.1"), user="alice", connections=2, new_connections=2, software_name="tool", is_node=False)
    wait_until(lambda: row_of(cluster, "127.0.9.4")["errors"] == 1, "the failed login is counted")
    expect(row_of(cluster, "127.0.9.4"), user=None, client_id="guesser")

    require("needs Describe" in as_alice("list").stderr, "alice may not list")
    must(cluster, "acl", "add", "--allow-principal", "User:alice", "--operation", "Describe", "--cluster")
    wait_until(lambda: as_alice("list").returncode == 0, "alice may list")
    denied = as_alice("disconnect", "--user", "admin")
    require(denied.returncode == 1 and "needs Alter" in denied.stderr, f"alice may not disconnect: {denied}")
    for misuse in ([], ["--user", ""], ["--ip", "host"], ["--user", "alice", "--nodes"]):
        require_equal(f"the exit status with {misuse}", cluster.run("client", "disconnect", *misuse).returncode, 2)

    require_equal("connections of nodes", disconnect("--client-id", "broker-*"), 0)
    require_equal("connections that match only one selection", disconnect("--user", "alice", "--ip", "127.0.9.2"), 0)
    remaining = by_user + by_id + by_address
    for selection in (["--user", "alice", "--client-id", "raft-client"], ["--client-id", "app-*"], ["--ip", "127.0.9.3"]):
        require_equal(f"the connections of {selection}", disconnect(*selection), 2)
        require_equal("closed connections", [client.is_closed() for client in remaining], [True] * 2 + [False] * (len(remaining) - 2))
        remaining = remaining[2:]
    require(disconnect("--user", "admin") <= 1, "the command's own request is answered")

    def audited(node: Node) -> set[tuple[str, str, str, str]]:
        entries = map(json.loads, (node.folder / "audit.log").read_text().split("\n")[:-1])
        return {(each["principal"], each["operation"], each["result"], each["command"]) for each in entries if "command" in each}

    wanted = {("User:alice", "ALTER", "denied", "client disconnect --user 'admin'"), ("User:admin", "ALTER", "allowed", "client disconnect --ip '127.0.9.3'")}
    wait_until(lambda: all(wanted <= audited(node) for node in cluster.nodes), "both nodes have audited the commands")
    require("--ip '127.0.9.3'\" connections=1 " in cluster.node(2).log(), "the log has the command")
    return []


def expect_unreported(cluster: Cluster) -> list[str]:
    clients = [Client(node, "app", "127.0.9.1").greet() for node in cluster.nodes]
    done = cluster.run("client", "list", "--json")
    require(done.returncode == 0 and "Broker 2 does not report its clients" in done.stderr, f"broker 2 is named: {done}")
    require_equal("not reporting", json.loads(done.stdout)["not_reporting"], [{"node": 2, "reason": "It is Apache Kafka or an older Ringmain."}])
    done = cluster.run("client", "disconnect", "--client-id", "app")
    require(done.returncode == 1 and "Broker 2 may have kept" in done.stderr, f"the disconnect is incomplete: {done}")
    require_equal("closed connections", [client.is_closed() for client in clients], [True, False])
    return []


@scenario(Tier.PRODUCT, nodes="Rbc,Ab")
def client_list_names_an_apache_kafka_broker(cluster: Cluster) -> list[str]:
    cluster.assign("orders", [1, 2])
    wait_until(lambda: any("fetcher" in (row["client_id"] or "") for row in listed(cluster, "--nodes")), "the follower fetches")
    require_equal("the clients", {row["client_id"] for row in listed(cluster)} - HARNESS_IDS, set())
    return expect_unreported(cluster)


@scenario(Tier.CI, nodes="Rbc,Rb", settings=SMALL, start=False, prepare=programs.previous_release)
def client_list_names_an_older_release(cluster: Cluster) -> list[str]:
    for node in cluster.nodes:
        node.binary = programs.previous_release()
    cluster.start()
    cluster.node(1).stop()
    cluster.node(1).binary = ""
    cluster.node(1).start()
    wait_until(lambda: cluster.alive() == [1, 2], "both brokers run")
    return expect_unreported(cluster)


# ---- the manual and the console ----------------------------------------------------------------------------------------------


@scenario(Tier.CI, nodes="Rbc", settings=SETTINGS)
def troubleshooting_leads_to_the_client_and_its_quota(cluster: Cluster) -> list[str]:
    section = (TOP / "docs/troubleshooting.md").read_text().split("## The cluster is slow\n")[1].split("\n## ")[0]
    commands = [shlex.split(line, comments=True)[1:] for line in re.findall(r"^ringmain .*", section, re.M)]
    require_equal("the number of commands", len(commands), 4)
    cluster.assign("orders", [1])
    culprit, batch = Client(cluster.node(1), "backfill", "127.0.9.1"), frames.random_batch(500_000)
    for _ in range(200):
        culprit.produce(batch)
    must(cluster, *commands[0])
    require_equal("the first row", must(cluster, *commands[1]).splitlines()[1].split()[:3], ["ANONYMOUS", "backfill", "127.0.9.1"])
    require(" orders " in " " + must(cluster, *commands[2]).splitlines()[1], "its topic is named")
    must(cluster, *["ANONYMOUS" if word == "alice" else word for word in commands[3]])
    deadline = time.monotonic() + 60
    while struct.unpack(">i", culprit.produce(batch)[-4:])[0] == 0:
        require(time.monotonic() < deadline, "the client is throttled")
    return []


@scenario(Tier.CI, needs=[Need.CHROMIUM], nodes="Rbc,Rb", settings=SETTINGS, start=False)
def the_console_adds_up_the_clients_of_all_brokers(cluster: Cluster) -> list[str]:
    open_metrics_ports(cluster)
    cluster.start()
    cluster.assign("orders", [1, 2])
    marked = [Client(node, MARKUP, "127.0.9.2").greet() for node in cluster.nodes]
    with Browser() as browser:
        request_producer_ids(cluster, "127.0.9.1", [])
        browser.open(f"{url_of(cluster.node(2))}#/clients")
        browser.wait_for_text(MARKUP, "60 new", "tool 1.2", "client disconnect --client-id 'producer-*' --ip 127.0.9.1")
        require(browser.evaluate("document.querySelector('tbody td').textContent").startswith("producer-*"), "the flood is first")
        require("fetcher" not in browser.text(), "nodes are left out")
        browser.click("label input")
        browser.wait_for_text("fetcher")
        marked[0].produce(frames.batch())
        browser.wait_for_text("Produce")
        browser.open(f"{url_of(cluster.node(2))}#/topics/orders/clients")
        browser.wait_for_text("Producers and consumers", MARKUP, "127.0.9.2", "client list --topic orders")
        errors = browser.errors
    words = ["top", "--metrics", url_of(cluster.node(1)).rstrip("/"), "--count", "1", "--interval", "10", "--timeout", "60000", "--json"]
    rows = json.loads(subprocess.run([cluster.binary, *words], capture_output=True, check=True).stdout)["clients"]
    require_equal("connections in top", [row["connections"] for row in rows if row["client_id"] == MARKUP], [len(marked)])
    return errors
