"""Finding records in the web console, and its pages for schemas, ACLs and configuration, in Chromium."""

from __future__ import annotations

import base64
import json
import os
import re
import signal
import socket
import struct
import subprocess
import urllib.parse
from collections.abc import Iterable
from pathlib import Path
from typing import Any

from tests.harness import frames, tiered
from tests.harness.browser import Browser
from tests.harness.checks import PATIENCE, must, require, require_equal, wait_until
from tests.harness.console_actions import ACTIONS, Dialog
from tests.harness.minio import Minio
from tests.harness.monitoring import MARKUP, commit_offset, get, open_metrics_ports, url_of
from tests.harness.nodes import Cluster, Node
from tests.harness.registry import SMALL, Registry, avro_record, quote, start_registries
from tests.harness.scenario import Need, Tier, scenario
from tests.harness.secure import PASSWORDS, secure, write_properties

SETTINGS = SMALL | {
    "offsets.topic.num.partitions": "1",
    "offsets.topic.replication.factor": "1",
    "transaction.partition.verification.enable": "false",
    "transaction.max.timeout.ms": "1",  # so that an open transaction counts as hanging
    "message.max.bytes": "6000000",
    "log.cleaner.backoff.ms": "50",
    "log.retention.check.interval.ms": "200",
    "log.retention.ms": "-1",
}
TIME_MS = 1_700_000_000_000
SUBJECT = f"a/b?c 'd' {MARKUP}"
PLACEHOLDERS = {"KEY": "retention.ms", "VALUE": "-1", "COUNT": "2", "LEVEL": "NONE"}
LONG_NAME = "long" * 62


def sized(data: bytes) -> bytes:
    """As in a record, and as an Avro string."""
    return frames.varint(2 * len(data)) + data


def framed(schema_id: int, payload: bytes) -> bytes:
    return struct.pack(">bi", 0, schema_id) + payload


def append(node: Node, topic: str, records: Iterable[tuple[bytes, bytes]], partition: int = 0, producer: int = -1) -> None:
    """One batch, whose records are one second apart. With a producer id, it opens a transaction."""
    bodies = [
        sized(b"\0" + frames.varint(2000 * i) + frames.varint(2 * i) + sized(key) + sized(value) + b"\0")
        for i, (key, value) in enumerate(records)
    ]
    last, epoch = len(bodies) - 1, min(producer, 0)
    header = (16 * (producer >= 0), last, TIME_MS, TIME_MS + 1000 * last, producer, epoch, epoch, len(bodies))
    rest = struct.pack(">hiqqqhii", *header) + b"".join(bodies)
    batch = struct.pack(">qiibI", 0, len(rest) + 9, -1, 2, frames.crc32c(rest)) + rest
    with socket.create_connection((node.host, node.port), 60) as connection:
        transactional_id = "id" if producer >= 0 else None
        wait_until(lambda: frames.produce(connection, topic, [partition], batch, -1, transactional_id) == [0], "a batch is accepted")


def end_transaction(node: Node, topic: str, producer: int, commits: bool) -> None:
    """WriteTxnMarkers, version 1, for partition 0."""
    body = b"\0\2" + struct.pack(">qh?bb", producer, 0, commits, 2, len(topic) + 1) + topic.encode() + struct.pack(">bixi2x", 2, 0, 0)
    with socket.create_connection((node.host, node.port), 60) as connection:
        require_equal("a marker's error code", frames.call(connection, 27, 1, body)[-6:-4], b"\0\0")


class Console:
    def __init__(self, browser: Browser, node: Node) -> None:
        self.browser, self.url = browser, url_of(node)

    def visit(self, page: str, *texts: str, **query: object) -> None:
        self.browser.evaluate("document.querySelector('#page')?.replaceChildren()")
        self.browser.open(f"{self.url}#/{page}?{urllib.parse.urlencode(query)}")
        self.browser.wait_for_text(*texts)

    def rows(self) -> list[tuple[int, ...]]:
        """Partition and offset of the listed records, once reading has stopped."""
        wait_until(lambda: self.browser.evaluate("document.querySelector('[aria-busy=false]') !== null"), "the search stops")
        cells = self.browser.evaluate("[...document.querySelectorAll('.records summary')].map(row => row.children[1].textContent)")
        return [tuple(map(int, cell.replace(",", "").split(" · "))) for cell in cells]

    def all_rows(self) -> list[tuple[int, ...]]:
        button = "document.querySelector('.more')"
        while True:
            rows = self.rows()
            if self.browser.evaluate(f"{button}.hidden"):
                return rows
            require("Reading failed" not in (text := self.browser.text()), text)
            self.browser.evaluate(f"{button}.click()")

    def find(self, topic: str, text: str, **query: object) -> list[tuple[int, ...]]:
        self.visit(f"topics/{topic}", " found in ", find=text, **query)
        return self.all_rows()

    def check_layout(self) -> None:
        too_wide = "[...document.querySelectorAll('html, .scroll')].filter(e => e.scrollWidth > e.clientWidth).map(e => e.innerText)"
        for width in (380, 1360):
            self.browser.resize(width, 900)
            require_equal(f"too wide for {width} pixels", self.browser.evaluate(too_wide), [])
        require_equal("elements from users' text", self.browser.evaluate("document.querySelectorAll('main img').length"), 0)


def run_copied(cluster: Cluster, line: str) -> str:
    environment = os.environ | {"BINARY": str(Path(cluster.binary).resolve())}
    script = f'ringmain() {{ "$BINARY" "$@"; }}; {line}'
    done = subprocess.run(["bash", "-c", script], cwd=cluster.folder, env=environment, capture_output=True, text=True, timeout=120)
    require(done.returncode == 0, f"{line}: {done.stderr}")
    return done.stdout


def fill_typed_topic(cluster: Cluster, registry: Registry) -> None:
    """Offsets 0 to 2 are committed, 4 and 5 aborted, and 7 is open. Each new schema makes the job run again."""
    node = cluster.brokers[0]
    cluster.create("typed", replicas=1)
    registry.register(SUBJECT, avro_record("Customer", name="string") | {"doc": MARKUP})
    reference = {"name": "Customer", "subject": SUBJECT, "version": 1}
    avro = registry.register("typed-value", avro_record("Order", id="long", customer="Customer"), references=[reference])
    proto = registry.register("proto", 'syntax = "proto3"; message Parcel { int32 grams = 1; }', "PROTOBUF")
    plain = registry.register("json", {"type": "object"}, "JSON")
    key = registry.register("typed-key", '"string"')
    registry.must("PUT", "/config/typed-value", {"compatibility": "NONE"})
    registry.register("typed-value", avro_record("Order", total="double"))
    order = framed(avro, frames.varint(2 * 4711) + sized(MARKUP.encode()))
    append(node, "typed", [(framed(key, sized(b"ada")), order), (b"p", framed(proto, b"\0\x08\x63")), (b"u", framed(999, b"x"))], producer=1)
    end_transaction(node, "typed", 1, True)
    append(node, "typed", [(b"lost", b"refund"), (b"j", framed(plain, b'{"paid":true}'))], producer=2)
    end_transaction(node, "typed", 2, False)
    append(node, "typed", [(struct.pack(">q", 7), b"undecided")], producer=3)


def check_decoding(console: Console) -> None:
    browser = console.browser
    console.visit("topics/typed", f'{{"id":4711,"customer":{{"name":"{MARKUP}"}}}}', '{"grams":99}', '{"paid":true}')
    marks = browser.evaluate("[...document.querySelectorAll('.records summary')].map(row => row.querySelector('.badge')?.textContent)")
    require_equal("the transactions", marks, ["Pending", "Aborted", "Aborted", None, None, None])
    for condition, offset in ((f"value.customer.name = {MARKUP.upper()}", 0), ("value.grams >= 99", 1), ("value.paid = true", 5)):
        console.visit("topics/typed", "1 found in", where=condition)
        require_equal(condition, console.all_rows(), [(0, offset)])
    require_equal("a decoded key", console.find("typed", "ada", by="key"), [(0, 0)])
    for key in ("7", "00 00 00 00 00 00 00 07", "0x0000000000000007"):
        require_equal(f"the binary key {key}", console.find("typed", key, by="key"), [(0, 7)])
    browser.click(".records summary")
    browser.wait_for_text("As an integer: 7")
    require_equal("absent text", console.find("typed", "absent"), [])
    browser.wait_for_text("The search is incomplete", "1 record could not be decoded in partition 0.")
    browser.click(".notice a")
    browser.wait_for_text("Partition 0, offset 2", "Not decoded", "999")
    require_equal("a line of an opened record", console.find("typed", '  "id": 4711,'), [(0, 0)])
    require_equal("a decoded number", console.find("typed", '"id":4711'), [(0, 0)])
    browser.click(".records summary")
    browser.wait_for_text("Open the whole record")
    console.check_layout()
    browser.click("a", "Open the whole record")
    browser.wait_for_text("Partition 0, offset 0", "Committed", '"id": 4711')
    console.check_layout()
    browser.click("a", "schema 2")
    browser.wait_for_text("typed-value\tVersion 1")
    console.check_layout()
    browser.click("a[href*=typed-value]", "Version 1")
    browser.wait_for_text("NONE", "Set for this subject", "The latest is 2", '"customer"')
    console.check_layout()
    browser.click("td a", SUBJECT)
    browser.wait_for_text(f"Schemas / {SUBJECT}", "BACKWARD", "Schema 2")


def check_search(cluster: Cluster, console: Console) -> None:
    node, browser = cluster.brokers[0], console.browser
    cluster.create("orders", partitions=2, replicas=1)
    for partition in range(2):
        append(node, "orders", [(b"k%d" % i, b"third" if i % 3 == 0 else b"other") for i in range(200)], partition)
    console.visit("topics/orders", "50 records of partition 1", partition=1, start="offset", offset=20)
    require_equal("from an offset", console.rows(), [(1, i) for i in range(20, 70)])
    console.visit("topics/orders", "4 records of 2 partitions", start="time", time=TIME_MS + 198_000)
    require_equal("from a time", console.rows(), [(0, 198), (1, 198), (0, 199), (1, 199)])
    console.check_layout()
    console.visit("topics/orders", "Reading failed in partition 2.", "no such topic or partition", partition=2)
    console.visit("topics/orders", "Enter where to start.", start="time", time="yesterday")
    require_equal("a whole key", sorted(console.find("orders", "k1", by="key")), [(0, 1), (1, 1)])
    require_equal("absent text", console.find("orders", "absent", start="beginning"), [])
    browser.wait_for_text("No record matches.", "0 found in 400 records, 100%")
    browser.enter("[name=find]", "third")
    browser.evaluate("document.querySelector('.primary').click(); document.querySelector('.more').click()")
    browser.wait_for_text("The search is incomplete", "Continue")
    require_equal("a canceled and continued search", sorted(console.all_rows()), [(p, i) for p in range(2) for i in range(0, 200, 3)])


@scenario(Tier.CI, needs=[Need.CHROMIUM], nodes="Rc,Rb", start=False, settings=SETTINGS)
def the_console_finds_and_decodes_records(cluster: Cluster) -> list[str]:
    open_metrics_ports(cluster)
    with Browser() as browser:
        console = Console(browser, cluster.node(1))
        fill_typed_topic(cluster, start_registries(cluster)[0])
        wait_until(lambda: get(cluster.node(1), "/api/records?name=typed&partition=0")[0] == 200, "the controller knows the topic")
        check_decoding(console)
        check_search(cluster, console)
        console.visit("topics/typed/config", "max.message.bytes\t6000000", "Broker's file", "message.max.bytes", "segment.jitter.ms")
        console.check_layout()
        console.visit("", "has a hanging transaction in 1 partition.")
        browser.click(".notice a[href*=hanging]")
        browser.wait_for_text("typed\t0", "Hanging transaction")
        console.check_layout()
        return browser.errors


@scenario(Tier.CI, nodes="Rbc", start=False, settings=SETTINGS | {"ringmain.http.listener.name": "BROKER"})
def the_console_applies_the_acls_of_subjects(cluster: Cluster) -> list[str]:
    open_metrics_ports(cluster)
    registry = start_registries(cluster, secure(cluster, "SASL_PLAINTEXT/PLAIN", "PLAINTEXT"))[0]
    schema_id = registry.register("pay-value", avro_record("Pay", salary="long"))
    cluster.create("pay", replicas=1)
    must(cluster, "produce", "pay", text=framed(schema_id, b"\x54").decode())

    def read(path: str) -> tuple[int, Any]:
        status, text = get(cluster.node(1), path, {"Authorization": registry.as_user("alice").authorization})
        return status, json.loads(text)

    search, schema = "/api/records?name=pay&partition=0&decode=1&text=salary", f"/api/registry?name=/schemas/ids/{schema_id}"
    allow = ["acl", "add", "--allow-principal", "User:alice", "--operation", "Read", "--topic"]
    require_equal("without ACLs", [read(path)[0] for path in (search, schema, "/api/acls", "/api/configs?name=pay")], [403] * 4)
    must(cluster, *allow, "pay")
    wait_until(lambda: read(search)[0] == 200, "the topic may be read")
    page = read(search)[1]
    require_equal("without the subject", (page["records"], page["undecoded_records"], read("/api/registry?name=/subjects")[1]), ([], 1, []))
    must(cluster, *allow, "_schemas:pay-value")
    wait_until(lambda: read(schema)[0] == 200, "the subject may be read")
    require_equal("with the subject", base64.b64decode(read(search)[1]["records"][0]["value_decoded"]["json"]), b'{"salary":42}')
    return []


@scenario(Tier.CI, needs=[Need.CHROMIUM], nodes="Rbc", start=False, settings=SETTINGS | {"ringmain.http.listener.name": "BROKER"})
def charts_name_the_permission_that_they_need(cluster: Cluster) -> list[str]:
    open_metrics_ports(cluster)
    start_registries(cluster, secure(cluster, "SASL_PLAINTEXT/PLAIN", "PLAINTEXT"))
    with Browser() as browser:
        console = Console(browser, cluster.node(1))
        console.url = console.url.replace("//", f"//alice:{PASSWORDS['alice']}@")
        plots = "[...document.querySelectorAll('.plot')].map(plot => plot.textContent.includes('Describe permission'))"
        for page in ("", "nodes/1"):
            console.visit(page, "Throughput")
            wait_until(lambda: set(browser.evaluate(plots)) == {True}, "every chart names the permission")
        return browser.errors


@scenario(Tier.CI, needs=[Need.CHROMIUM], nodes="Rbc", start=False, settings=SETTINGS | {"ringmain.http.listener.name": "BROKER"})
def odd_names_fit_the_console_and_its_commands_run(cluster: Cluster) -> list[str]:
    open_metrics_ports(cluster)
    security = secure(cluster, "SASL_PLAINTEXT/PLAIN", "PLAINTEXT")
    registry = start_registries(cluster, security)[0]
    write_properties(cluster.folder / "client.properties", security.client("admin"))
    (cluster.folder / "FILE").write_text('["Part", "long"]')
    cluster.create(LONG_NAME, replicas=1)
    must(cluster, "produce", LONG_NAME, text="first\nsecond\n")
    commit_offset(cluster, LONG_NAME, LONG_NAME, 0)
    registry.register(f"{LONG_NAME}-value", avro_record("Part", id="int"))
    registry.register(SUBJECT, ["Part", "int"], references=[{"name": "Part", "subject": f"{LONG_NAME}-value", "version": 1}])
    must(cluster, "acl", "add", "--deny-principal", f"User:{SUBJECT}", "--operation", "DescribeConfigs", "--topic", LONG_NAME, "--cluster")
    must(cluster, "acl", "add", "--allow-principal", "User:bob", "--operation", "Read", "--topic", "_schemas:orders-value")
    with Browser() as browser:
        console = Console(browser, cluster.node(1))
        console.url = console.url.replace("//", f"//admin:{PASSWORDS['admin']}@")

        def commands(within: str) -> list[str]:
            return list(browser.evaluate(f"[...document.querySelectorAll('{within} button')].map(button => button.title)"))

        for page, text in (("", "Empty"), ("topics", LONG_NAME), ("groups", LONG_NAME), ("schemas", LONG_NAME), ("acls", "User:bob")):
            console.visit(page, text)
            console.check_layout()
        for line in commands("td"):
            run_copied(cluster, line.replace(" --dry-run", ""))
        browser.wait_for_text("There are no ACLs.")
        for page, text in (
            (f"groups/{LONG_NAME}", "Committed"),
            (f"schemas/{quote(SUBJECT)}", "Avro"),
            (f"topics/{LONG_NAME}", "second"),
            (f"topics/{LONG_NAME}/partitions", "End offset"),
            (f"topics/{LONG_NAME}/config", "All keys"),
            (f"topics/{LONG_NAME}/0/1", "second"),
        ):
            console.visit(page, text, "Commands")
            console.check_layout()
            for line in commands(".command"):
                if "--watch" not in line and "--end" not in line:  # these never exit
                    run_copied(cluster, re.sub("|".join(PLACEHOLDERS), lambda word: PLACEHOLDERS[word[0]], line))
        require_equal("the versions", registry.get(f"/subjects/{quote(SUBJECT)}/versions"), [1, 2])
        browser.call("Browser.grantPermissions", permissions=["clipboardReadWrite"])
        browser.call("Runtime.evaluate", expression="document.querySelector('.command button').click()", userGesture=True)
        require("second" in run_copied(cluster, browser.evaluate("navigator.clipboard.readText()")), "the copied command prints the record")
        words = ["", "a b", "it's", "$(echo x)`echo y`", "*", "~", "a\nb'\\1", "\x1b[201~", "é\u202e", "{a,b}", "#", "a\n"]
        line = browser.evaluate(f"import('/commands.js').then(module => {json.dumps(words)}.map(module.shellWord).join(' '))")
        require(line.isprintable(), f"{line!r} is safe to paste")
        require_equal("the shell's words", run_copied(cluster, f"printf '%s|' {line}").split("|")[:-1], words)
        for host, expected in (("localhost", "localhost:19092"), ("outside", "kafka1:9092")):
            listeners = [{"name": "INTERNAL", "host": "kafka1", "port": 9092}, {"name": "HOST", "host": host, "port": 19092}]
            compose = json.dumps({"listener": "INTERNAL", "brokers": [{"listeners": listeners}]})
            line = browser.evaluate(f"import('/commands.js').then(module => module.commandLine({compose}, ['top']))")
            require_equal("a command under Compose", line, f"ringmain top --bootstrap {expected}")
        return browser.errors


@scenario(Tier.PRODUCT, needs=[Need.CHROMIUM], nodes="Rbc", start=False, settings=SETTINGS)
def the_console_reads_compacted_large_and_corrupt_records(cluster: Cluster) -> list[str]:
    node = cluster.node(1)
    open_metrics_ports(cluster)
    cluster.start()
    compacted = ("cleanup.policy=compact", "segment.ms=100", "min.cleanable.dirty.ratio=0")
    cluster.create("state", *(word for each in compacted for word in ("--config", each)), replicas=1)
    must(cluster, "produce", "state", "--key-separator", ":", text="".join(f"{min(i, 600)}:value\n" for i in range(100_000)))

    def offsets() -> list[int]:
        return list(map(int, must(cluster, "consume", "state", "--exit", "--format", "%o\\n").split()))

    def is_compacted() -> bool:
        must(cluster, "produce", "state", "--key-separator", ":", text=f"{os.urandom(8).hex()}:value\n")
        return sum(offset < 100_000 for offset in offsets()) == 601

    wait_until(is_compacted, "the topic is compacted")
    for topic in ("large", "corrupt"):
        cluster.create(topic, replicas=1)
    cluster.create("wide", partitions=120, replicas=1)
    must(cluster, "produce", "wide", "--partition", "119", "--header", "trace=abc", text="last")
    must(cluster, "produce", "large", text="".join(f"{'x' * 5_000_000}end{i}\n" for i in range(7)))
    for value in (b"first", b"second", b"third"):
        append(node, "corrupt", [(b"", value)])
    path = node.data / f"corrupt-0/{0:020}.log"
    wait_until(lambda: b"third" in path.read_bytes(), "the records are written")
    with path.open("r+b") as segment:
        os.pwrite(segment.fileno(), b"X", path.read_bytes().index(b"second"))
    with Browser() as browser:
        console, kept = Console(browser, node), [(0, offset) for offset in offsets()]
        console.visit("topics/state", "50 records")
        require_equal("backward", console.all_rows(), kept[::-1])
        require_equal("forward", console.find("state", "value", start="beginning"), kept)
        console.visit("topics/state/0/5000", "It was compacted away")
        console.visit("topics/wide", "1 record of 120 partitions")
        require_equal("a header", console.find("wide", "abc"), [(119, 0)])
        require_equal("the end of 5 MB", console.find("large", "end1"), [(0, 1)])
        console.visit("topics/large/0/1", "4,800,004 more bytes")
        console.check_layout()
        browser.call("Page.setDownloadBehavior", behavior="allow", downloadPath=str(cluster.folder))
        browser.click("button", "Download all")
        saved = cluster.folder / "large-0-1-value.txt"
        wait_until(lambda: saved.exists() and saved.read_text() == "x" * 5_000_000 + "end1", "the value is downloaded")
        require_equal("around a corrupt batch", console.find("corrupt", "ir"), [(0, 2), (0, 0)])
        console.visit("topics/corrupt", "The search is incomplete", "Batches were skipped in partition 0.", find="second")
        console.visit("schemas", "There are no subjects")
        require("_schemas" not in must(cluster, "topic", "list"), "the console creates no topic")
        return browser.errors


@scenario(Tier.PRODUCT, needs=[Need.CHROMIUM, Need.MINIO], nodes="Rbc", start=False, settings=SETTINGS | ACTIONS)
def the_console_searches_tiered_storage(cluster: Cluster) -> list[str]:
    node = cluster.node(1)
    open_metrics_ports(cluster)
    with Minio(cluster.folder) as store, Browser() as browser:
        store.configure(cluster)
        cluster.settings |= {"remote.log.manager.task.interval.ms": "100", "remote.fetch.max.wait.ms": "1"}  # so some fetches are empty
        cluster.start()
        remote = ("remote.storage.enable=true", "segment.bytes=1048576", "local.retention.ms=1")
        cluster.create(tiered.TOPIC, *(word for each in remote for word in ("--config", each)), replicas=1)
        append(node, tiered.TOPIC, [(b"", b"early"), (b"", b"needle")], producer=1)
        end_transaction(node, tiered.TOPIC, 1, False)
        must(cluster, "produce", tiered.TOPIC, text=f"{'x' * 600_000}needle\n" * 8)
        wait_until(lambda: tiered.gauge(node, "local_start_offset") >= 10, "the local segments are deleted")
        console, expected = Console(browser, node), [(0, offset) for offset in (1, *range(3, 11))]
        require_equal("backward", console.find(tiered.TOPIC, "needle"), expected[::-1])
        browser.wait_for_text("Aborted")
        require_equal("from a time", console.find(tiered.TOPIC, "e", start="time", time=TIME_MS + 1000), expected)
        must(cluster, "config", "alter", "topic", tiered.TOPIC, "--set", "remote.log.delete.on.disable=true")
        console.visit(f"topics/{tiered.TOPIC}/config")
        Dialog(browser, "Edit remote.storage.enable").fill(value="false").submit("would delete up to 1", "of 11 records")
        return browser.errors


@scenario(Tier.CI, needs=[Need.NAMESPACES], nodes="")
def the_demo_names_its_console_only_if_it_has_the_port(cluster: Cluster) -> list[str]:
    def line_about_the_console() -> str:
        with subprocess.Popen([cluster.binary, "demo"], cwd=cluster.folder, stdout=subprocess.PIPE, text=True) as demo:
            assert demo.stdout is not None
            line = next((each for each in demo.stdout if "console" in each or "Ctrl-C" in each), "")
            demo.send_signal(signal.SIGINT)
            demo.communicate(timeout=PATIENCE)
            return line

    require_equal("with a free port", line_about_the_console(), "The web console is at http://127.0.0.1:9404/.\n")
    with socket.create_server(("127.0.0.1", 9404)):
        require("9404 is already in use" in line_about_the_console(), "another program's page is not advertised")
    return []
