"""The dialogs of the web console in Chromium: what they do, and that the commands which they show do the same."""

from __future__ import annotations

import contextlib
import json
from collections.abc import Iterator
from typing import Any

from tests.cluster.registry.console_pages import TIME_MS, Console, append, run_copied
from tests.harness import groups
from tests.harness.browser import Browser
from tests.harness.checks import must, require, require_equal, wait_until
from tests.harness.console_actions import ACTIONS, Dialog
from tests.harness.monitoring import commit_offset, get, open_metrics_ports
from tests.harness.nodes import STABLE_LEADERS, Cluster
from tests.harness.registry import SMALL, avro_record, start_registries
from tests.harness.scenario import Need, Tier, scenario

SETTINGS = SMALL | groups.SETTINGS | STABLE_LEADERS | ACTIONS
ODD = "it's \"$(echo x)\" `y` %s \\n ! é"
STORED = "The record is stored"
# The node stores the record each time, but the page does not get the first four responses.
LOSE_RESPONSES = """{
  const original = fetch;
  let lost = 0;
  window.fetch = async (url, options) => {
    const response = await original(url, options);
    if (String(url).endsWith("/produce") && lost++ < 4) throw new TypeError("lost");
    return response;
  };
}"""
# The next attempts get a proxy's error page with these statuses. From 500 on, the node has stored the record.
FAIL_AT_PROXY = """statuses => {
  const original = fetch;
  window.fetch = async (url, options) => {
    const status = String(url).endsWith("/produce") && statuses.shift();
    if (!status) return original(url, options);
    if (status >= 500) await original(url, options);
    return new Response("<html>An error</html>", {status, headers: {"Content-Type": "text/html; charset=utf-8"}});
  };
}"""


@contextlib.contextmanager
def console_of(cluster: Cluster) -> Iterator[Console]:
    with Browser() as browser:
        yield Console(browser, cluster.node(1))
        require_equal("the browser's errors", browser.errors, [])


def records(cluster: Cluster, topic: str) -> list[dict[str, Any]]:
    lines = must(cluster, "consume", topic, "--exit", "--json").splitlines()
    return [{name: record[name] for name in ("partition", "key", "value", "headers")} for record in map(json.loads, lines)]


def send_both_ways(cluster: Cluster, dialog: Dialog, topic: str) -> dict[str, Any]:
    """Returns the record, and leaves the topic empty."""
    run_copied(cluster, dialog.submit(STORED).command())
    stored = records(cluster, topic)
    require_equal("the records of the dialog and of its command", stored, [stored[0]] * 2)
    must(cluster, "topic", "delete-records", topic, "--all", "--yes")
    return stored[0]


def check_plain_records(cluster: Cluster, console: Console) -> None:
    browser = console.browser
    console.visit("topics/plain")
    dialog = Dialog(browser, "Produce a record")
    browser.click("dialog .add")
    record = send_both_ways(cluster, dialog.fill(key=ODD, value=f"{ODD}\n", header_name="a=b", header_value=ODD), "plain")
    require_equal("text", (record["key"], record["value"], record["headers"]), (ODD, f"{ODD}\n", [{"key": "a=b", "value": ODD}]))
    dialog = Dialog(browser, "Produce a record").fill(key_format="hex", key="00 f", value_format="null", partition="5")
    record = send_both_ways(cluster, dialog.submit("pairs of hexadecimal digits").fill(key="00 ff"), "plain")
    require_equal("a tombstone", record, {"partition": 5, "key": [0, 255], "value": None, "headers": []})
    browser.evaluate(LOSE_RESPONSES)
    dialog = Dialog(browser, "Produce a record").fill(value="once").submit("may have been stored").submit(STORED)
    require_equal("after five attempts", [(each["key"], each["value"]) for each in records(cluster, "plain")], [(None, "once")])
    browser.click("dialog .primary", "Produce another")
    dialog.submit(STORED)
    require_equal("the same record on purpose", len(records(cluster, "plain")), 2)


def check_schemas(cluster: Cluster, console: Console) -> None:
    console.visit("topics/typed")
    dialog = Dialog(console.browser, "Produce a record")
    require_equal("the example", send_both_ways(cluster, dialog, "typed")["value"], "\0\0\0\0\2\0\0")
    dialog = Dialog(console.browser, "Produce a record").fill(key='"a|b"', value='{"id": "x"}').submit("The value cannot be encoded")
    record = send_both_ways(cluster, dialog.fill(value=json.dumps({"id": 2**62 + 1, "note": ODD}, indent=1)), "typed")
    require_equal("a long", bytes(record["value"][5:15]), b"\x82" + b"\x80" * 8 + b"\1")
    dialog = Dialog(console.browser, "Produce a record").fill(key='"gone"', value_format="null")
    require_equal("an encoded key", send_both_ways(cluster, dialog, "typed")["key"], "\0\0\0\0\1\x08gone")
    dialog = Dialog(console.browser, "Produce a record").fill(value_format="subject:parcel")
    console.browser.wait_for_text("Protobuf, version 1")
    dialog.fill(value_message="Parcel", value=json.dumps({"sizes": [1] * 1000}))
    require(len(send_both_ways(cluster, dialog, "typed")["value"]) > 8000, "a value may be longer than its JSON")


def check_resending(cluster: Cluster, console: Console) -> None:
    headers = [{"key": "h", "value": None}, {"key": "h", "value": ""}, {"key": "trace", "value": [255] * 70_000}]
    sources: list[dict[str, Any]] = [
        {"key": [254] * 600, "value": [*range(256)] * 1000, "headers": headers},
        {"key": None, "value": "", "headers": []},
        {"key": "", "value": None, "headers": [{"key": "kafka_dlt-original-topic", "value": "copy"}]},
    ]
    must(cluster, "produce", "dead", "--input", "json", text="".join(json.dumps(source) + "\n" for source in sources))
    for offset, source in enumerate(sources):
        console.visit("topics/dead", "of partition 0", partition=0, start="offset", offset=offset)
        console.rows()
        console.browser.click(".records summary")
        dialog = Dialog(console.browser, "Send again")
        if offset < 2:
            dialog.fill(topic="copy")
        require(send_both_ways(cluster, dialog, "copy") == source | {"partition": 0}, f"record {offset} is copied exactly")


@scenario(Tier.PRODUCT, needs=[Need.CHROMIUM], nodes="Rbc", start=False, settings=SETTINGS)
def the_console_produces_and_resends_records(cluster: Cluster) -> list[str]:
    open_metrics_ports(cluster)
    registry = start_registries(cluster)[0]
    registry.register("typed-key", '"string"')
    registry.register("typed-value", avro_record("Order", id="long", note="string"))
    registry.register("parcel", 'syntax = "proto3"; message First {} message Parcel { repeated double sizes = 1; }', "PROTOBUF")
    for topic, partitions in {"plain": 7, "typed": 7, "dead": 1, "copy": 1}.items():
        cluster.create(topic, partitions=partitions, replicas=1)
    with console_of(cluster) as console:
        check_plain_records(cluster, console)
        check_schemas(cluster, console)
        check_resending(cluster, console)
    return []


@scenario(Tier.CI, needs=[Need.CHROMIUM], nodes="Rbc", start=False, settings=SETTINGS)
def the_console_says_whether_a_failed_record_may_be_stored(cluster: Cluster) -> list[str]:
    open_metrics_ports(cluster)
    cluster.start()
    cluster.create("plain", replicas=1)
    problems = []
    with console_of(cluster) as console:
        console.visit("topics/plain")
        for count, clicks in enumerate(([[413]], [[504, 429]], [[502, 502, 502], [403]])):
            dialog = Dialog(console.browser, "Produce a record")
            for statuses in clicks:
                console.browser.evaluate(f"({FAIL_AT_PROXY})({statuses})")
                dialog.submit()
                shown = console.browser.evaluate("document.querySelector('dialog [role=alert]').innerText")
                if ("may have been stored" in shown) != (len(records(cluster, "plain")) > count):
                    problems.append(f"after {statuses}, the advice is wrong: {shown}")
                if "<html>" in shown or str(statuses[-1]) not in shown:
                    problems.append(f"after {statuses}, the status is not named: {shown}")
            dialog.submit(STORED)
            require_equal("the records", len(records(cluster, "plain")), count + 1)
    return problems


def wait_for_settings(cluster: Cluster, topic: str, expected: dict[str, str]) -> None:
    def read() -> dict[str, str]:
        detail = json.loads(get(cluster.node(1), f"/api/topic?name={topic}")[1])
        return {row["key"]: row["value"] for row in detail.get("settings", {}).get("overrides", [])}

    wait_until(lambda: read() == expected, f"{topic} has {expected}")


def check_losses(cluster: Cluster, browser: Browser) -> None:
    for key, value in (("retention.ms", "1d"), ("retention.ms", None), ("retention.bytes", "100"), ("cleanup.policy", "compact")):
        dialog = Dialog(browser, f"Edit {key}").fill(value=value or "")
        if value is None:
            browser.click("dialog [name=resets]")
        counts = json.loads(run_copied(cluster, dialog.command() + " --dry-run --json"))
        warning = f"up to {counts['deleted_records']} of 30" if counts["deleted_records"] else f"among {counts['compacted_records']} records"
        dialog.submit(warning).submit(warning)


@scenario(Tier.CI, needs=[Need.CHROMIUM], nodes="Rbc", start=False, settings=SETTINGS)
def the_console_creates_a_topic_and_asks_before_a_setting_deletes_records(cluster: Cluster) -> list[str]:
    open_metrics_ports(cluster)
    cluster.settings["ssl.key.password"] = "not-for-viewers"
    cluster.start()
    with console_of(cluster) as console:
        browser, settings = console.browser, {"retention.ms": "-1", "segment.bytes": str(64 << 20)}
        console.visit("topics")
        dialog = Dialog(browser, "Create a topic")
        browser.click("dialog .add")
        dialog.fill(name="twin", partitions="2", replicas="1", retention="-1", setting_name="segment.bytes", setting_value="64MiB")
        run_copied(cluster, dialog.command())
        dialog.submit("already exists").fill(name="orders").submit("has been created")
        wait_for_settings(cluster, "twin", settings)
        append(cluster.node(1), "orders", [(b"k", b"old")] * 20)
        must(cluster, "produce", "orders", "--partition", "1", text="new\n" * 10)
        browser.wait_for_text("In sync\t2\t1\t30\t")
        console.visit("topics/orders/config")
        check_losses(cluster, browser)
        wait_for_settings(cluster, "orders", settings)
        Dialog(browser, "Edit retention.bytes").fill(value="much").submit("Invalid value").fill(value="1GB").submit("has been changed")
        dialog = Dialog(browser, "Edit retention.ms").fill(value="1d").submit("up to 20 of 30")
        browser.click("dialog [name=accepts]")
        dialog.submit("has been changed")
        wait_for_settings(cluster, "orders", settings | {"retention.ms": "86400000", "retention.bytes": str(1 << 30)})
        console.visit("nodes/1/config", "ssl.key.password\thidden", "ringmain.metrics.console.actions\ttrue")
    require("not-for-viewers" not in get(cluster.node(1), "/api/node-configs")[1], "a password stays on the node")
    return []


def offsets_of(cluster: Cluster, group: str) -> list[int]:
    rows = cluster.query("group", "reset-offsets", group, "--to-earliest", "--dry-run")
    return [row["was"] for row in sorted(rows, key=lambda row: row["partition"])]


@scenario(Tier.CI, needs=[Need.CHROMIUM], nodes="Rbc", start=False, settings=SETTINGS | {"log.retention.ms": "-1"})
def the_console_resets_the_offsets_that_it_has_previewed(cluster: Cluster) -> list[str]:
    open_metrics_ports(cluster)
    cluster.start()
    cluster.create("orders", partitions=2, replicas=1)
    for partition, count in enumerate((20, 5)):
        append(cluster.node(1), "orders", [(b"k", b"v")] * count, partition)
    commit_offset(cluster, ODD, "orders", 1)
    share = ["group", "reset-offsets", "workers", "--type", "share", "--topic", "orders", "--to-earliest"]
    wait_until(lambda: cluster.run(*share).returncode == 0, "the share group exists")
    with console_of(cluster) as console:
        browser = console.browser
        console.visit("groups", ODD)
        browser.click("td a", ODD)
        time = browser.evaluate(f"import('/format.js').then(format => format.inputTime({TIME_MS + 7000}))")
        for form, expected in (
            ({"target": "timestamp", "time": time}, [7, 5]),
            ({"target": "offset", "offset": str(2**63 - 1)}, [20, 5]),
            ({"topic": "orders", "partition": "1"}, [1, 0]),
        ):
            dialog = Dialog(browser, "Reset offsets").fill(**form).submit("New offset").submit("have been reset")
            require_equal(f"after {form}", offsets_of(cluster, ODD), expected)
            commit_offset(cluster, ODD, "orders", 1)
            run_copied(cluster, dialog.command())
            require_equal(f"after {dialog.command()}", offsets_of(cluster, ODD), expected)
            commit_offset(cluster, ODD, "orders", 1)
        dialog = Dialog(browser, "Reset offsets").submit("2 to read again").fill(target="latest").submit("23 skipped")
        append(cluster.node(1), "orders", [(b"k", b"after the preview")])
        dialog.submit("have been reset")
        browser.wait_for_text("Records 1")  # the legend of the chart
        dialog = Dialog(browser, "Reset offsets").submit("Reset 2 partitions")
        groups.assign_classic(cluster, ODD, "orders", [0, 1], {1: 2**62 + 1})
        dialog.submit("The group has members.")
        Dialog(browser, "Reset offsets").submit("The group has 1 member.", f"{2**62 + 1:,}")
        require_equal("after the refusals", offsets_of(cluster, ODD), [20, 2**62 + 1])
        console.visit("groups/workers")
        Dialog(browser, "Reset offsets").fill(topic="orders", target="latest").submit("New offset").submit("have been reset")
        require_equal("the share group", offsets_of(cluster, "workers"), [21, 5])
    return []
