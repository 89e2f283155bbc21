"""Filtering, following and exporting records in the web console, in Chromium."""

from __future__ import annotations

import csv
import io
import json
import struct
import time
from collections.abc import Iterable, Sequence
from pathlib import Path
from typing import Any

from tests.cluster.registry.console_pages import SETTINGS, TIME_MS, Console, run_copied
from tests.harness import axe
from tests.harness.browser import Browser
from tests.harness.checks import must, require, require_equal, wait_until
from tests.harness.monitoring import MARKUP, commit_offset, open_metrics_ports
from tests.harness.nodes import Cluster
from tests.harness.scenario import Need, Tier, scenario

ORDERS = "shop.public.orders"
FIRST_ID = 2**53 + 1  # a double cannot tell these ids from their neighbors
KEY_SCHEMA = '{"type":"struct","fields":[{"type":"int64","optional":false,"field":"id"}],"name":"shop.public.orders.Key"}'
ROW_FIELDS = [{"type": kind, "optional": False, "field": name} for name, kind in (("id", "int64"), ("status", "string"), ("customer", "struct"), ("total", "double"))]
ROWS = [{"type": "struct", "fields": ROW_FIELDS, "optional": True, "field": name} for name in ("before", "after")]
VALUE_SCHEMA = json.dumps({"type": "struct", "fields": ROWS, "name": "shop.public.orders.Envelope"}, separators=(",", ":"))
EMAIL = "value.payload.after.customer.email"
KEY_CODES = {"Enter": 13, "Escape": 27, "Tab": 9, "ArrowDown": 40, "c": 67}
ORIGIN = "__connect.errors.topic"
HOSTILE: list[tuple[bytes | None, bytes | None]] = [
    (struct.pack(">q", 4711), bytes(range(256)) * 40),
    (b"", None),
    (None, b""),
    (b"=1+1", b'@SUM(A1),"quoted"\r\nsecond line'),
    (b"-12.5", "\ufeffa byte order mark, and \u202egpj.exe".encode()),
    (b"log", b"\x1b[31mERROR\x1b[0m the disk is full"),
    (b"deep", b"[" * 100_000 + b"]" * 100_000),
    (b"odd", json.dumps({"__proto__": {"a.b": MARKUP}, "long": "é" * 3000}).encode()),
    (b"\xed\xa0\x80", b"x" * 300_000),
]


def order_line(number: int) -> str:
    """Every third one is an update."""

    def row(status: str) -> str:
        customer = f'{{"name":"Zo\\u00eb","email":"Customer{number}@example.com"}}'
        return f'{{"id":{FIRST_ID + number},"status":"{status}","customer":{customer},"total":{number % 500}.50}}'

    before, after, operation = (row("new"), row("paid"), "u") if number % 3 == 0 else ("null", row("new"), "c")
    payload = f'{{"before":{before},"after":{after},"source":{{"connector":"postgresql","table":"orders"}},"op":"{operation}"}}'
    return f'{{"schema":{KEY_SCHEMA},"payload":{{"id":{FIRST_ID + number}}}}}\t{{"schema":{VALUE_SCHEMA},"payload":{payload}}}\n'


def produce_orders(cluster: Cluster, numbers: range) -> None:
    for start in range(0, len(numbers), 50_000):
        lines = "".join(map(order_line, numbers[start : start + 50_000]))
        must(cluster, "produce", ORDERS, "--key-separator", "\\t", "--compression", "zstd", "--header", "trace=a1", text=lines)


def produce_hostile(cluster: Cluster, topic: str) -> None:
    headers = [{"key": ORIGIN, "value": "origin"}, {"key": [255], "value": [0, 255]}, {"key": "twice", "value": None}, {"key": "twice", "value": ""}]
    records = [{"timestamp": TIME_MS, "headers": headers, "key": key if key is None else list(key), "value": value if value is None else list(value)} for key, value in HOSTILE]
    must(cluster, "produce", topic, "--input", "json", "--keep-timestamp", text="".join(json.dumps(record) + "\n" for record in records))


def contents(cluster: Cluster, topic: str, *options: str) -> list[tuple[Any, ...]]:
    lines = must(cluster, "consume", topic, "--exit", "--json", *options).split("\n")[:-1]
    return [(record["key"], record["value"], record["headers"]) for record in map(json.loads, lines)]


def press(browser: Browser, *keys: str) -> None:
    for key in keys:
        text = {"Enter": "\r", "c": "c"}.get(key, "")
        browser.call("Input.dispatchKeyEvent", type="keyDown", key=key, windowsVirtualKeyCode=KEY_CODES[key], text=text)
        browser.call("Input.dispatchKeyEvent", type="keyUp", key=key, windowsVirtualKeyCode=KEY_CODES[key])


def texts(browser: Browser, selector: str) -> list[str]:
    return list(browser.evaluate(f"[...document.querySelectorAll({json.dumps(selector)})].map(each => each.textContent)"))


def command(browser: Browser, purpose: str) -> str:
    browser.wait_for_text(purpose)
    return texts(browser, ".command code")[texts(browser, ".command .muted").index(purpose)]


def export(cluster: Cluster, browser: Browser, label: str) -> Path:
    browser.call("Page.setDownloadBehavior", behavior="allow", downloadPath=str(cluster.folder))
    browser.click(".export-buttons button", label)
    browser.wait_for_text("Exported ")
    path = cluster.folder / texts(browser, ".export .good")[0].split(" to ")[1]
    wait_until(path.exists, f"{path.name} is saved")
    return path


def requests_for_records(browser: Browser) -> int:
    browser.evaluate("0")  # receives the events so far
    return sum("/api/records" in url for url in browser.urls)


def check_one_order(cluster: Cluster, console: Console, count: int) -> None:
    """With the keyboard alone, from the button that adds a condition to its result."""
    browser, wanted = console.browser, 4242
    cluster.create(ORDERS, partitions=3, replicas=1)
    cluster.create("copy", replicas=1)
    produce_orders(cluster, range(count))
    console.visit(f"topics/{ORDERS}", "50 records of 3 partitions", "Insert", "Update", '"Zoë"', 'status: "new" → "paid"')
    require('"schema"' not in browser.text(), "the list shows rows, not schemas")
    browser.evaluate("document.querySelector('.chips .add').focus()")
    press(browser, "Enter")
    require(EMAIL in browser.evaluate("[...document.querySelector('datalist').options].map(each => each.value)"), "fields are suggested")
    browser.call("Input.insertText", text=EMAIL)
    press(browser, "Tab", "Tab")
    browser.call("Input.insertText", text=f"customer{wanted}@EXAMPLE.com")
    press(browser, "Enter")
    require_equal("the condition", texts(browser, ".chip .mono"), [f"{EMAIL} = customer{wanted}@EXAMPLE.com"])
    [(partition, offset)] = console.all_rows()
    browser.wait_for_text(f"1 found in {count:,} records, 100%", f'{{"id":{FIRST_ID + wanted}}}')
    require_equal("the file", export(cluster, browser, "JSON lines").name, f"{ORDERS}-{partition}-{offset}.jsonl")
    run_copied(cluster, command(browser, "Send to a topic").replace("TOPIC", "copy"))
    require_equal("the copy", contents(cluster, "copy"), [(*order_line(wanted)[:-1].split("\t"), [{"key": "trace", "value": "a1"}])])


def check_fields_and_links(cluster: Cluster, console: Console) -> None:
    browser = console.browser
    table = run_copied(cluster, command(browser, "Search without limits") + " --json")
    require_equal("the records that SQL finds", (table.count("Envelope"), "Customer4242@" in table), (1, True))
    browser.click(".records summary")
    browser.wait_for_text("Click a field")
    browser.evaluate("document.querySelectorAll('.json')[1].querySelector('[tabindex=\"0\"]').focus()")
    press(browser, "ArrowDown", "c")
    require_equal("a column by keyboard", (console.all_rows() != [], texts(browser, "summary .column")), (True, ["new"]))
    browser.click(".records summary")
    browser.wait_for_text("Click a field")
    browser.click(".field", '"total"')
    browser.click(".chip.condition .remove")
    browser.click(".chip.condition button")
    browser.enter(".editor [name=op]", ">=")
    browser.enter(".editor [name=value]", "499")
    require_equal("axe-core", axe.violations(browser), [])
    console.check_layout()
    browser.click(".editor .primary")
    found, chips, link = console.all_rows(), texts(browser, ".chip .mono"), browser.evaluate("location.href")
    require_equal("a range", (len(found), chips), (20, ["value.payload.before.total >= 499", "value.payload.before.status"]))
    console.visit("topics", "All topics")
    browser.open(link)
    browser.wait_for_text("20 found in")
    require_equal("the shared link", (sorted(console.all_rows()), texts(browser, ".chip .mono")), (sorted(found), chips))
    console.visit(f"topics/{ORDERS}", "No record matches.", where=f"{EMAIL} = customer7@example.com", case=1)
    console.visit(f"topics/{ORDERS}", "A part of this link is ignored.", "header = 1", where="header = 1")


def check_dead_letters(cluster: Cluster, console: Console) -> None:
    browser = console.browser
    for topic in ("dead", "origin"):
        cluster.create(topic, replicas=1)
    produce_hostile(cluster, "dead")
    cluster.create("events", replicas=1)
    must(cluster, "produce", "events", text='{"op":"c","source":"web","order":4711}')
    console.visit("topics/events", '"order":4711')
    console.visit("topics/dead", "9 records", "Nov 1", ", 2023 ", "00 00 00 00 00 00 12 67", "‹ESC›[31mERROR", "and ‹U+202E›gpj.exe")
    require(not browser.evaluate("[...document.querySelectorAll('.key')].some(key => key.scrollWidth > key.clientWidth)"), "no key is cut")
    browser.evaluate("document.querySelectorAll('.record').forEach(row => row.open = true)")
    browser.wait_for_text("As an integer: 4711", '"__proto__": {')
    console.check_layout()
    export(cluster, browser, "JSON lines")
    run_copied(cluster, command(browser, "Send back to the original topic"))
    require(contents(cluster, "origin") == contents(cluster, "dead"), "dead letters are sent back byte for byte")
    browser.click(".field", '"a.b"')
    require_equal("odd names", (console.all_rows(), texts(browser, ".chip .mono")), ([(0, 7)], [f'value.__proto__["a.b"] = {MARKUP}']))
    console.visit("topics/dead", "9 records", column="value.long")
    text = export(cluster, browser, "CSV").read_bytes().decode()
    csv.field_size_limit(len(text))
    rows = list(csv.DictReader(io.StringIO(text, newline=""), strict=True))
    require_equal("the keys", [row["key"] for row in rows], ["0x0000000000001267", "", "", "'=1+1", "-12.5", "log", "deep", "odd", "0xeda080"])
    require_equal("a formula", (rows[3]["value"], rows[3]["timestamp"]), ("'@SUM(A1),\"quoted\"\r\nsecond line", "2023-11-14T22:13:20.000Z"))
    require_equal("whole cells", (len(rows[7]["value.long"]), len(rows[8]["value"]), text[-2:]), (3000, 300_000, "\r\n"))
    console.visit("topics/dead/0/5", "Partition 0, offset 5", "the disk is full")
    require_equal("from a record's page", json.loads(export(cluster, browser, "JSON lines").read_text())["value"].encode(), HOSTILE[5][1])
    browser.click(".field", "origin")
    browser.wait_for_text(f"header[{json.dumps(ORIGIN)}] = origin", "9 found in")
    for offset, (value, is_offered) in enumerate([("copy", True), (None, False)], len(HOSTILE)):
        letter = {"value": value, "headers": [{"key": "__dlq.errors.topic", "value": "origin"}]}
        must(cluster, "produce", "dead", "--input", "json", text=json.dumps(letter))
        console.visit(f"topics/dead/0/{offset}", f"Partition 0, offset {offset}", "__dlq.errors.topic")
        export(cluster, browser, "JSON lines")
        require_equal("a share group's dead letter", "Send back to the original topic" in texts(browser, ".command .muted"), is_offered)
    commit_offset(cluster, "billing", "dead", 3)
    console.visit("topics/__consumer_offsets", '"group":"billing"')


def check_many_partitions(cluster: Cluster, console: Console) -> None:
    """Each order of the records needs other steps: spread over all partitions, and then the newest in one."""
    cluster.create("wide", partitions=300, replicas=1)

    def produce(partitions: Iterable[int], first_ms: int) -> None:
        lines = [json.dumps({"partition": partition, "timestamp": first_ms + i, "value": "v"}) for i, partition in enumerate(partitions)]
        must(cluster, "produce", "wide", "--input", "json", "--keep-partition", "--keep-timestamp", text="\n".join(lines))

    def require_list(expected: Sequence[tuple[int, int]], **query: object) -> None:
        before = requests_for_records(console.browser)
        console.visit("topics/wide", "50 records of 300 partitions", **query)
        require_equal(f"the list with {query}", console.rows(), list(expected))
        require((used := requests_for_records(console.browser) - before) <= 10, f"{used} requests are few")

    produce([*range(300)] * 3, TIME_MS)
    require_list([(partition, 2) for partition in range(299, 249, -1)])
    require_list([(partition, 0) for partition in range(50)], start="beginning")
    produce([7] * 100, TIME_MS + 1000)
    require_list([(7, offset) for offset in range(102, 52, -1)])
    require_list([(7, offset) for offset in range(3, 53)], start="time", time=TIME_MS + 1000)


def check_following(cluster: Cluster, console: Console) -> None:
    browser = console.browser
    cluster.create("live", partitions=2, replicas=1)

    def produce(partition: int, *levels: str) -> None:
        must(cluster, "produce", "live", "--partition", str(partition), text="".join(f'{{"level":"{level}"}}\n' for level in levels))

    produce(0, "error 0")
    console.visit("topics/live", "1 found in", where="value.level contains ERROR")
    browser.click("button", "Follow live")
    browser.wait_for_text("Live", "1 found in 1 record of 2 partitions")
    require("follow=1" in browser.evaluate("location.hash"), "following is in the link")
    produce(1, "info", "error 1")
    browser.wait_for_text("error 1", "2 found in 3 records")
    browser.click("button", "Pause")
    produce(0, "error 2")
    before = requests_for_records(browser)
    time.sleep(1.2)
    require_equal("while paused", (requests_for_records(browser), "error 2" in browser.text()), (before, False))
    browser.click("button", "Resume")
    browser.wait_for_text("error 2", "3 found in 4 records")
    require("sample" not in browser.text(), "nothing was skipped")
    browser.click(".records summary")
    browser.wait_for_text("Paused", "Resume")
    produce(1, *["error"] * 20_000)
    browser.click("button", "Resume")
    browser.wait_for_text("This is a sample.", "19,900 of 20,004 records were not examined")


def check_replaced_topic(cluster: Cluster, console: Console) -> None:
    browser = console.browser

    def create_again(value: str, count: int) -> None:
        must(cluster, "topic", "delete", "live", "--yes")
        cluster.create("live", replicas=1)
        must(cluster, "produce", "live", "--input", "json", "--keep-timestamp", text=(json.dumps({"timestamp": TIME_MS, "value": value}) + "\n") * count)

    create_again("first", 200)
    console.visit("topics/live", "50 records of partition 0", start="beginning", partition=0)
    create_again("second", 60)
    require_equal("the export of records that are gone", export(cluster, browser, "JSON lines").read_text(), "")
    browser.wait_for_text("The file lacks 50 records.")
    browser.click(".more")
    browser.wait_for_text("deleted and created again")
    browser.click("button", "Follow live")
    browser.wait_for_text("second")
    create_again('{"total":NaN}', 3)
    browser.wait_for_text("NaN", "Offsets have started again in partition 0.")
    console.visit("topics/live", "The search is incomplete", "3 records could not be decoded", where="value.total > 1", partition=0)
    browser.click("a", "See why")
    browser.wait_for_text("Not valid JSON, so conditions find no field: a value is expected")


def open_console(cluster: Cluster, browser: Browser) -> Console:
    open_metrics_ports(cluster)
    cluster.start()
    return Console(browser, cluster.node(1))


@scenario(Tier.CI, needs=[Need.CHROMIUM], nodes="Rbc", start=False, settings=SETTINGS, prepare=axe.script)
def the_console_filters_follows_and_exports_records(cluster: Cluster) -> list[str]:
    with Browser() as browser:
        console = open_console(cluster, browser)
        check_one_order(cluster, console, 30_000)
        check_fields_and_links(cluster, console)
        check_dead_letters(cluster, console)
        check_following(cluster, console)
        check_replaced_topic(cluster, console)
        return browser.errors


@scenario(Tier.PRODUCT, needs=[Need.CHROMIUM], nodes="Rbc", start=False, settings=SETTINGS)
def one_order_among_a_million_is_found_and_sent_again(cluster: Cluster) -> list[str]:
    with Browser() as browser:
        check_one_order(cluster, open_console(cluster, browser), 1_000_000)
        return browser.errors


@scenario(Tier.PRODUCT, needs=[Need.CHROMIUM], nodes="Rbc", start=False, settings=SETTINGS)
def a_topic_of_300_partitions_is_listed_with_few_requests_and_followed(cluster: Cluster) -> list[str]:
    with Browser() as browser:
        console = open_console(cluster, browser)
        check_many_partitions(cluster, console)
        console.visit("topics/wide", "902 records of 300 partitions; the newest 500 are kept", follow=1)
        must(cluster, "produce", "wide", "--partition", "299", text="newest")
        browser.wait_for_text("newest\n", "903 records")
        require_equal("the rows in the tab", len(texts(browser, ".record")), 500)
        return browser.errors
