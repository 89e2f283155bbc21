"""Who can start an action of the console: ACLs, the audit log, other sites, and a reverse proxy."""

from __future__ import annotations

import base64
import contextlib
import http.server
import json
import threading
from collections.abc import Iterator
from typing import Any

from tests.harness import groups
from tests.harness.browser import Browser
from tests.harness.checks import must, require, require_equal, wait_until
from tests.harness.console_actions import ACTIONS, OWN_PAGE, Dialog, act, connect
from tests.harness.monitoring import SMALL, commit_offset, get, open_metrics_ports, url_of
from tests.harness.nodes import STABLE_LEADERS, Cluster, Node
from tests.harness.registry import avro_record
from tests.harness.scenario import Need, Tier, scenario
from tests.harness.secure import PASSWORDS, secure

LOGIN = {"ringmain.http.listener.name": "BROKER"}
ALICE = OWN_PAGE | {"Authorization": "Basic " + base64.b64encode(f"alice:{PASSWORDS['alice']}".encode()).decode()}
NEW_TOPIC = {"topic": "new", "partitions": 1, "replicas": 1}
RECORD = {"topic": "orders", "partition": 0, "producer_id": "0", "key": None, "value": 0, "headers": []}


def start(cluster: Cluster) -> None:
    open_metrics_ports(cluster)
    cluster.start()
    wait_until(lambda: all(get(node, "/api/cluster", ALICE)[0] == 200 for node in cluster.nodes), "every console is ready")


def until_done(node: Node, route: str, arguments: object, payload: bytes = b"") -> Any:
    """A broker learns of an ACL or a leader a little after the command that has made it."""
    responses = []

    def is_done() -> bool:
        responses.append(act(node, route, arguments, payload, ALICE))
        return responses[-1][0] == 200

    wait_until(is_done, f"{route} succeeds")
    return responses[-1][1]


def allow(cluster: Cluster, operation: str, *resource: str) -> None:
    must(cluster, "acl", "add", "--allow-principal", "User:alice", "--operation", operation, *resource)


def check_produce(cluster: Cluster) -> None:
    require_equal("without Write", [act(node, "produce", RECORD, b"", ALICE)[0] for node in cluster.nodes], [403, 403])
    allow(cluster, "Write", "--topic", "orders")
    prepared = until_done(cluster.node(2), "prepare-record", {"topic": "orders", "key": 6}, b"foobar")
    require_equal("the partition", prepared["partition"], (-790332482 & 0x7FFFFFFF) % 7)  # the hash in Kafka's UtilsTest
    results = [until_done(node, "produce", RECORD | prepared | {"key": 6}, b"foobar") for node in cluster.nodes]
    require_equal("one record through both nodes", results, [{"offset": "0"}] * 2)
    require_equal("the keys", must(cluster, "consume", "orders", "--exit", "--format", "%k"), "foobar")


def check_reset(cluster: Cluster) -> None:
    topic = {"name": "orders", "id": "A" * 22, "offsets": [[0, str(2**63 - 1)]]}
    node, reset = cluster.node(2), {"group": "billing", "topics": [topic]}

    def wait_for_refusal(text: str) -> None:
        wait_until(lambda: text in act(node, "reset-offsets", reset, b"", ALICE)[1]["error"], f"the refusal names {text}")

    commit_offset(cluster, "billing", "orders", 0)
    wait_for_refusal("the group billing")
    allow(cluster, "Read", "--group", "billing")
    wait_for_refusal("the topic orders")
    allow(cluster, "Read", "--topic", "orders")
    wait_for_refusal("created again")
    topic["id"] = json.loads(get(node, "/api/topic?name=orders", ALICE)[1])["id"]
    for each in cluster.nodes:
        until_done(each, "reset-offsets", reset)
    require(str(2**63 - 1) in must(cluster, "group", "describe", "billing", "--json"), "the offset is exact")


@scenario(Tier.CI, nodes="Rbc,Rb", start=False, settings=SMALL | STABLE_LEADERS | ACTIONS | LOGIN)
def console_actions_have_the_viewers_acls_and_are_audited(cluster: Cluster) -> list[str]:
    secure(cluster, "SASL_PLAINTEXT/PLAIN", "PLAINTEXT")
    for node in cluster.nodes:
        node.settings["ringmain.audit.file"] = str(cluster.folder / f"audit-{node.id}.log")
    start(cluster)
    cluster.create("orders", partitions=7, replicas=1)
    node, change = cluster.node(2), {"topic": "new", "configs": {"retention.ms": "1"}}
    require_equal("without a login", act(node, "create-topic", NEW_TOPIC)[0], 401)
    require_equal("a node's settings", get(node, "/api/node-configs", ALICE)[0], 403)
    require_equal("offsets", act(node, "list-offsets", {"topic": "orders", "node": 1, "timestamp": -1}, b"", ALICE)[0], 403)
    for route, arguments, operation in (("create-topic", NEW_TOPIC, "Create"), ("alter-topic", change, "AlterConfigs")):
        require_equal(f"without {operation}", act(node, route, arguments, b"", ALICE)[0], 403)
        allow(cluster, operation, "--topic", "new")
        until_done(node, route, arguments)
    check_produce(cluster)
    check_reset(cluster)
    with connect(node) as connection:
        connection.connect()
        address = connection.sock.getsockname()[0]

    def audited() -> set[tuple[str, str, str]]:
        entries = [json.loads(line) for path in cluster.folder.glob("audit-*.log") for line in path.read_text().split("\n")[:-1]]
        own = [each for each in entries if (each.get("principal"), each.get("client_id")) == ("User:alice", "ringmain-console")]
        return {(each["api"], each["result"], each["address"].split(":")[0]) for each in own}

    apis = ("CreateTopics", "IncrementalAlterConfigs", "Produce", "OffsetCommit")
    wait_until(lambda: audited() >= {(api, result, address) for api in apis for result in ("allowed", "denied")}, "all is audited")
    return [] if node.stop() else ["the node does not stop cleanly after actions"]


@scenario(Tier.CI, nodes="Rbc,Rb", start=False, settings=SMALL | STABLE_LEADERS | ACTIONS | LOGIN)
def the_console_names_a_rejected_record_type_only_to_a_reader_of_the_schemas(cluster: Cluster) -> list[str]:
    secure(cluster, "SASL_PLAINTEXT/PLAIN", "PLAINTEXT")
    start(cluster)
    schema = cluster.folder / "schema.avsc"
    schema.write_text(json.dumps(avro_record("Secret", id="long")))
    must(cluster, "schema", "register", "other-value", str(schema))

    def rejection(node: Node, topic: str) -> str:
        def send() -> str:
            return str(act(node, "produce", RECORD | {"topic": topic, "key": 6, "value": 6}, b"\0\0\0\0\1\0" * 2, ALICE)[1])

        wait_until(lambda: "not registered" in send(), "the leader rejects the record")
        return send()

    allow(cluster, "Write", "--topic", "*")
    for part, strategy in (("key", "TopicRecord"), ("value", "Record")):
        setting = f"confluent.{part}.subject.name.strategy=io.confluent.kafka.serializers.subject.{strategy}NameStrategy"
        cluster.assign(part, [1], "--config", f"confluent.{part}.schema.validation=true", "--config", setting)
        require_equal(f"the nodes that name the {part}'s type", [node.id for node in cluster.nodes if "Secret" in rejection(node, part)], [])
    allow(cluster, "Read", "--topic", "_schemas")
    wait_until(lambda: "Secret" in rejection(cluster.node(2), "value"), "a reader of the schemas gets the name")
    return []


@scenario(Tier.CI, nodes="Rbc", start=False, settings=SMALL)
def console_actions_are_off_by_default_and_refuse_invalid_requests(cluster: Cluster) -> list[str]:
    node = cluster.node(1)
    start(cluster)
    cluster.create("orders", replicas=1)
    require("actions are off" in act(node, "create-topic", NEW_TOPIC)[1]["error"], "the key is needed")
    node.stop()
    node.settings |= ACTIONS
    node.start()
    wait_until(lambda: act(node, "produce", RECORD)[0] == 200, "the key turns them on")
    foreign = [("Host", "other.test"), ("Origin", "http://other.test"), ("Origin", "null"), ("Sec-Fetch-Site", "same-site"), ("Forwarded", "x")]
    for headers in [{}, *(OWN_PAGE | {name: value} for name, value in foreign)]:
        require_equal(f"with {headers}", act(node, "create-topic", NEW_TOPIC, b"", headers)[0], 403)
    require_equal("a GET", get(node, "/api/actions/create-topic", OWN_PAGE)[0], 404)
    require_equal("a node's settings for others", get(node, "/api/node-configs", {"Host": "other.test"})[0], 403)
    for route in ("create-topic", "alter-topic", "list-offsets", "reset-offsets", "prepare-record", "produce", "encode"):
        for arguments in (None, {"topic": 1, "topics": [{"offsets": [1]}], "headers": [1], "configs": {"a": 1}}):
            require_equal(f"{route} with {arguments}", act(node, route, arguments)[0], 400)
    changes: list[dict[str, Any]] = [{"value": 1}, {"key": -1}, {"headers": [[None, 0]]}, {"producer_id": str(2**63)}]
    for change in [*changes, {"topic": "_schemas"}, {"topic": groups.GROUPS}]:
        require_equal(f"a record with {change}", act(node, "produce", RECORD | change)[0], 400)
    require_equal("a missing partition", act(node, "produce", RECORD | {"partition": 1})[0], 404)
    require_equal("9 MiB", act(node, "produce", RECORD | {"value": 9 << 20}, bytes(9 << 20))[0], 413)
    return []


@scenario(Tier.CI, nodes="Rc,Rb", start=False, settings=SMALL | ACTIONS)
def a_node_stops_while_console_actions_wait_for_the_controller(cluster: Cluster) -> list[str]:
    controller, broker = cluster.nodes
    start(cluster)
    cluster.create("orders", replicas=1)
    require("only a controller" in act(controller, "create-topic", NEW_TOPIC)[1]["error"], "a controller refers to the brokers")
    controller.kill()
    change = json.dumps({"topic": "orders", "configs": {"retention.ms": "1"}})

    def is_full() -> bool:
        with connect(broker) as connection:  # the browser does not wait for the response
            connection.request("POST", "/api/actions/alter-topic", change, OWN_PAGE)
        return act(broker, "produce", None)[0] == 429

    wait_until(is_full, "further actions are refused")
    require_equal("the health check", get(broker, "/live")[0], 200)
    return [] if broker.stop() else ["the broker does not stop cleanly"]


@contextlib.contextmanager
def web_server(node: Node, statuses: list[int]) -> Iterator[int]:
    """Yields its port. Below /kafka/ it is a reverse proxy that rewrites Host, as nginx does; elsewhere it has an empty page.
    It appends the status of each POST to `statuses`."""

    class Handler(http.server.BaseHTTPRequestHandler):
        def relay(self) -> tuple[int, list[tuple[str, str]], bytes]:
            headers = {name: value for name, value in self.headers.items() if name.lower() != "host"}
            body = self.rfile.read(int(self.headers.get("Content-Length", "0")))
            with connect(node) as connection:
                connection.request(self.command, self.path.removeprefix("/kafka"), body, headers)
                response = connection.getresponse()
                return response.status, response.getheaders(), response.read()

        def respond(self) -> None:
            page = 200, [("Content-Type", "text/html")], b"<main>Another site</main>"
            status, headers, body = self.relay() if self.path.startswith("/kafka/") else page
            if self.command == "POST":
                statuses.append(status)
            with contextlib.suppress(ConnectionError):
                self.send_response_only(status)
                for name, value in headers:
                    self.send_header(name, value)
                self.end_headers()
                self.wfile.write(body)

        do_GET = do_POST = do_OPTIONS = respond

    with http.server.ThreadingHTTPServer((node.host, 0), Handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield server.server_port
        finally:
            server.shutdown()


# Each request has a valid body. The form comes last, because it leaves the page.
FROM_ANOTHER_SITE = """async (base, topic) => {
  const url = base + "api/actions/create-topic", body = JSON.stringify(topic);
  const add = (parent, tag, properties) => parent.appendChild(Object.assign(document.createElement(tag), properties));
  for (const mode of ["cors", "no-cors"])
    for (const headers of [{}, {"X-Ringmain-Console": "1"}])
      await fetch(url, {method: "POST", mode, headers, body, credentials: "include"}).catch(() => {});
  await new Promise(onload => add(document.body, "iframe", {src: base, onload}));
  const form = add(document.body, "form", {action: url, method: "POST", enctype: "text/plain"});
  add(form, "input", {name: body.slice(0, -1) + ',"rest":"', value: '"}'});
}"""


def create_in_console(browser: Browser, url: str, topic: str, outcome: str) -> None:
    browser.evaluate("document.body.replaceChildren()")
    browser.open(f"{url}#/topics")
    Dialog(browser, "Create a topic").fill(name=topic, replicas="1").submit(outcome)


def try_from_another_site(browser: Browser, site: str, url: str) -> None:
    browser.open(site)
    browser.wait_for_text("Another site")
    browser.errors.clear()
    browser.evaluate(f"({FROM_ANOTHER_SITE})({json.dumps(url)}, {json.dumps(NEW_TOPIC)})")
    wait_until(lambda: browser.text() and any("frame-ancestors" in error for error in browser.errors), "the frame is refused")
    browser.evaluate("void setTimeout(() => document.forms[0].submit())")
    wait_until(lambda: "own pages" in browser.evaluate("document.body?.textContent ?? ''"), "the form is refused")


def check_sites(cluster: Cluster, login: str) -> list[str]:
    node = cluster.node(1)
    start(cluster)
    statuses: list[int] = []
    with web_server(node, statuses) as port, Browser(f"--host-resolver-rules=MAP *.test {node.host}") as browser:
        proxy = f"http://{'proxy.test' if login else node.host}:{port}/kafka/"
        for topic, url in (("direct", url_of(node)), ("proxied", proxy)):
            create_in_console(browser, url.replace("//", f"//{login}"), topic, "has been created")  # the browser keeps the login
            try_from_another_site(browser, f"http://other.test:{port}/", url)
        try_from_another_site(browser, f"http://{node.host}:{port}/", url_of(node))
        browser.open(f"http://other.test:{port}/")  # a foreign name that leads to the node
        browser.wait_for_text("Another site")
        options = {"method": "POST", "headers": OWN_PAGE, "body": json.dumps(NEW_TOPIC)}
        statuses.clear()
        browser.evaluate(f"void fetch('kafka/api/actions/create-topic', {json.dumps(options)})")  # it may wait for a password
        wait_until(lambda: statuses, "the node responds")
        require_equal("a foreign name through the proxy", statuses[0], 401 if login else 403)
        if not login:
            create_in_console(browser, url_of(node).replace(node.host, "other.test"), "new", "Actions need a login")
    topics = [row[0] for row in json.loads(get(node, "/api/cluster", ALICE)[1])["topics"]]
    require_equal("the topics", sorted(topics), ["direct", "proxied"])
    return []


@scenario(Tier.PRODUCT, needs=[Need.CHROMIUM], nodes="Rbc", start=False, settings=SMALL | ACTIONS)
def no_other_site_starts_a_console_action_without_a_login(cluster: Cluster) -> list[str]:
    return check_sites(cluster, "")


@scenario(Tier.PRODUCT, needs=[Need.CHROMIUM], nodes="Rbc", start=False, settings=SMALL | ACTIONS | LOGIN)
def no_other_site_starts_a_console_action_after_a_login(cluster: Cluster) -> list[str]:
    secure(cluster, "SASL_PLAINTEXT/PLAIN", "PLAINTEXT")
    cluster.settings["super.users"] += ";User:alice"
    return check_sites(cluster, f"alice:{PASSWORDS['alice']}@")
