"""Every page of the web console, on a cluster that looks like a small shop's: accessibility, refreshes and screenshots."""

from __future__ import annotations

import contextlib
import json
import os
import subprocess
import time
from collections.abc import Iterator
from pathlib import Path

from tests.harness import axe, groups
from tests.harness.browser import Browser
from tests.harness.checks import must, wait_until
from tests.harness.console_actions import ACTIONS, Dialog
from tests.harness.monitoring import commit_offset, open_metrics_ports, url_of
from tests.harness.nodes import STABLE_LEADERS, TOP, Cluster, end_with_parent
from tests.harness.registry import avro_record, start_registries
from tests.harness.scenario import Need, Tier, scenario

NEEDS = [Need.CHROMIUM, Need.NPM, Need.KAFKA]
SETTINGS = groups.SETTINGS | STABLE_LEADERS | ACTIONS | {
    "ringmain.slow.request.ms": "5",
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": "User:ANONYMOUS",
}
TRAFFIC = {"clickstream": (60, 400), "payments": (20, 250), "inventory": (8, 150)}  # batches a second, bytes of a record
# The name of its screenshots, its address, and text that it shows once it has loaded.
PAGES = [
    ("overview", "", "fraud-check"),
    ("nodes", "nodes", "Online"),
    ("node", "nodes/1", "Iteration p99"),
    ("node-config", "nodes/1/config", "log.dirs"),
    ("topics", "topics", "orders"),
    ("topic", "topics/orders", "customer"),
    ("record", "topics/orders/0/0", "customer"),
    ("topic-partitions", "topics/orders/partitions", "Node 1"),
    ("topic-groups", "topics/orders/groups", "billing"),
    ("topic-clients", "topics/clickstream/clients", "records"),
    ("topic-config", "topics/orders/config", "retention.ms"),
    ("partitions", "partitions", "Check the cluster"),
    ("groups", "groups", "fraud-check"),
    ("group", "groups/billing", "Preview a reset"),
    ("group-without-offset", "groups/warehouse-sink", "Unknown, "),
    ("clients", "clients", "List the clients"),
    ("schemas", "schemas", "shipments-value"),
    ("subject", "schemas/shipments-value", "carrier"),
    ("schema", "schemas?id=1", "carrier"),
    ("acls", "acls", "User:billing"),
    ("balancer", "balancer", "The balancer is off."),
    ("slow", "slow", "slowest requests"),
    ("tuning", "tuning", "Findings"),
]
# The name of its screenshots, its page, its button, what is entered, and the text of its review if it has one.
DIALOGS: list[tuple[str, str, str, dict[str, str], str]] = [
    ("create", "topics", "Create a topic", {"name": "returns", "partitions": "6", "retention": "30d"}, ""),
    ("produce", "topics/shipments", "Produce a record", {"key": "order-10001"}, ""),
    ("resend", "topics/orders/0/0", "Send again", {}, ""),
    ("setting", "topics/orders/config", "Edit retention.ms", {"value": "1ms"}, "would delete"),
    ("reset", "groups/billing", "Reset offsets", {"target": "timestamp"}, "New offset"),
]


def order(number: int) -> str:
    value = {"id": 10000 + number, "customer": f"c-{number * 37 % 900:03}", "status": ("placed", "paid", "shipped")[number % 3],
             "total": round(9.5 + number * 7.31 % 240, 2), "currency": "EUR"}
    return f"order-{value['id']}|{json.dumps(value, separators=(',', ':'))}\n"


def open_shop(cluster: Cluster) -> None:
    cluster.id = "q1Sh-9_ISia_zwGINzRvyQ"
    open_metrics_ports(cluster)
    registry = start_registries(cluster)[0]
    for topic, partitions in {"orders": 3, "shipments": 3, "clickstream": 6, "payments": 6, "inventory": 6}.items():
        cluster.create(topic, partitions=partitions, replicas=len(cluster.nodes))
    registry.register("shipments-value", avro_record("Shipment", order="long", carrier="string"))
    must(cluster, "produce", "orders", "--key-separator", "|", "--header", "source=checkout", text="".join(map(order, range(3000))))
    must(cluster, "acl", "add", "--allow-principal", "User:billing", "--consumer", "--topic", "orders", "--group", "billing")
    must(cluster, "acl", "add", "--deny-principal", "User:intern", "--operation", "Read", "--topic", "payments")
    commit_offset(cluster, "billing", "orders", 950)
    commit_offset(cluster, "fraud-check", "orders", 3000)


def add_stuck_group(cluster: Cluster) -> None:
    groups.assign_classic(cluster, "warehouse-sink", "orders", [0, 1, 2], {0: 900})


@contextlib.contextmanager
def traffic(cluster: Cluster) -> Iterator[None]:
    commands = [["consume", topic, "--group", group, "--format", ""] for group, topic in (("analytics", "clickstream"), ("ledger", "payments"))]
    for topic, (rate, size) in TRAFFIC.items():
        commands.append(["bench", "produce", "--topic", topic, "--partitions", "6", "--rate", str(rate), "--record-bytes", str(size),
                         "--records", "50", "--acks", "all", "--seconds", "900"])
    processes = [subprocess.Popen([cluster.binary, *words, "--bootstrap", cluster.bootstrap], stdout=subprocess.DEVNULL, preexec_fn=end_with_parent)
                 for words in commands]
    try:
        yield
    finally:
        for process in processes:
            process.kill()
            process.wait()


def visit(browser: Browser, url: str, address: str, text: str) -> None:
    browser.evaluate("document.getElementById('page')?.replaceChildren()")
    browser.open(f"{url}#/{address}")
    wait_until(lambda: text in browser.evaluate("document.body?.textContent ?? ''"), f"#/{address} shows {text}")
    wait_until(lambda: not any(word in browser.text() for word in ("Loading…", "Checking…")), f"#/{address} has loaded")


def open_dialogs(browser: Browser, url: str) -> Iterator[str]:
    for name, address, button, values, review in DIALOGS:
        visit(browser, url, address, "")
        dialog = Dialog(browser, button).fill(**values)
        if review:
            dialog.submit(review)
        yield f"dialog-{name}"


# Each poll begins with a request for the cluster, and a page that becomes visible polls at once.
REFRESH = """(async () => {
  const links = [...document.querySelectorAll("main :is(a, button)")].filter(element => element.checkVisibility() && !element.disabled);
  const focused = links.findLast(element => element.closest("td")) ?? links[0];
  const texts = [...document.querySelectorAll("h1, #about dd, .tile span, .notice b, .legend span, pre")].map(element => element.firstChild);
  focused?.focus();
  getSelection().selectAllChildren(document.querySelector("h1"));
  const selected = String(getSelection()), active = document.activeElement;
  document.dispatchEvent(new Event("visibilitychange"));
  await fetch("api/node");
  await new Promise(resolve => setTimeout(resolve, 200));
  return [document.activeElement !== active && "the focus", String(getSelection()) !== selected && "the selection",
    ...links.filter(element => !element.isConnected && !element.closest("td")).map(element => `the link ${element.textContent}`),
    ...texts.filter(text => text?.isConnected === false).map(text => `the text ${text.textContent}`)].filter(Boolean);
})()"""

# The states of a table of two rows a page, whose row b has the focus and the selection while its rank changes.
REORDER = """import("./widgets.js").then(({Table, link, numberColumn}) => {
  const table = new Table({heading: "Test", pageSize: 2, sort: 1, columns: [
    {title: "Name", value: row => row.name, show: name => link("topics", name)}, numberColumn("Rank", "rank")]});
  const show = ranks => table.setRows(Object.entries(ranks).map(([name, rank]) => ({name, rank})));
  document.querySelector("main").append(table.element);
  show({a: 1, b: 2, c: 3});
  const b = table.body.lastChild.querySelector("a");
  b.focus();
  getSelection().selectAllChildren(b);
  return [{a: 2, b: 1, c: 3}, {a: 1, b: 5, c: 3}, {a: 1, c: 3}].map(ranks => {
    show(ranks);
    return [table.body.textContent, document.activeElement.tagName, String(getSelection())];
  });
})"""


def check_pages(cluster: Cluster, pages: list[tuple[str, str, str]]) -> list[str]:
    problems = []
    with Browser() as browser:
        open_shop(cluster)
        add_stuck_group(cluster)
        for name, address, text in pages:
            visit(browser, url_of(cluster.node(1)), address, text)
            problems += [f"{name}: a refresh removes {what}" for what in browser.evaluate(REFRESH)]
            problems += [f"{name}: {violation}" for violation in axe.violations(browser)]
        states = browser.evaluate(REORDER)
        if states != [["b1a2", "A", "b"], ["a1c3b5", "A", "b"], ["a1c3", "SECTION", ""]]:
            problems.append(f"the rows, the focus and the selection of a changing table are {states}")
        return problems + browser.errors


@scenario(Tier.CI, needs=NEEDS, nodes="Rbc", start=False, settings=SETTINGS, prepare=axe.script)
def the_main_console_pages_pass_axe_and_keep_the_focus(cluster: Cluster) -> list[str]:
    return check_pages(cluster, [page for page in PAGES if page[0] in ("overview", "topic", "group-without-offset", "acls")])


@scenario(Tier.PRODUCT, needs=NEEDS, nodes="Rbc", start=False, settings=SETTINGS, prepare=axe.script)
def every_console_page_passes_axe_and_keeps_the_focus(cluster: Cluster) -> list[str]:
    return check_pages(cluster, PAGES)


CUT_OFF_TABLES = """[...document.querySelectorAll(".scroll")].filter(table => table.scrollWidth > table.clientWidth)
    .map(table => table.parentElement.querySelector("h2")?.textContent)"""


def save_page(browser: Browser, path: Path, width: int) -> None:
    browser.resize(width, 800)
    browser.resize(width, min(browser.evaluate("document.documentElement.scrollHeight"), 6000))
    browser.screenshot(path)


@scenario(Tier.PRODUCT, needs=NEEDS, nodes="Rbc,Rbc,Rbc", start=False, settings=SETTINGS | {"ringmain.slow.request.ms": "100"}, prepare=axe.script, seconds=900)
def console_screenshots(cluster: Cluster) -> list[str]:
    """Saves NAME-WIDTH.png of each page and dialog, and console.png for docs/, in $RINGMAIN_SCREENSHOTS or build/screenshots."""
    folder = Path(os.environ.get("RINGMAIN_SCREENSHOTS", TOP / "build/screenshots"))
    folder.mkdir(parents=True, exist_ok=True)
    problems = []
    open_shop(cluster)
    url = url_of(cluster.node(1))
    with traffic(cluster), Browser() as browser:
        time.sleep(65)  # the charts are at least a minute wide
        browser.resize(1400, 984)
        visit(browser, url, "", "fraud-check")
        time.sleep(2)  # rates need a second poll
        browser.screenshot(folder / "console.png")
        add_stuck_group(cluster)
        wait_until(lambda: "warehouse-sink" in browser.text(), "the overview shows the stuck group")
        browser.open(f"{url}#/nodes")
        for name, address, text in PAGES:
            visit(browser, url, address, text)
            save_page(browser, folder / f"{name}-380.png", 380)
            problems += [f"{name} is wider than 380 px"] * browser.evaluate("document.documentElement.scrollWidth > innerWidth")
            problems += [f"{name} at 380 px: {violation}" for violation in axe.violations(browser)]
            save_page(browser, folder / f"{name}-1024.png", 1024)
            problems += [f"{name} at 1024 px: the table '{heading}' is cut off" for heading in browser.evaluate(CUT_OFF_TABLES)]
            save_page(browser, folder / f"{name}-1400.png", 1400)
        for name in open_dialogs(browser, url):
            for width in (380, 1400):
                browser.resize(width, 800)
                browser.screenshot(folder / f"{name}-{width}.png")
            problems += [f"{name}: {violation}" for violation in axe.violations(browser)]
        return problems + browser.errors
