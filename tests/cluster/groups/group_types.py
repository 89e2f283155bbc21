"""Consumer, share and streams groups, with members that are single requests: what the tools show of them, and whether the heartbeats
of share and streams groups get the same responses as from Apache Kafka."""

from __future__ import annotations

import json
import random
import subprocess
from collections.abc import Sequence

from tests.harness.browser import Browser
from tests.harness.checks import difference
from tests.harness.groups import SETTINGS, TYPES, Member, coordinator_of
from tests.harness.monitoring import MARKUP, PATIENCE_S, get, metrics, open_metrics_ports, url_of
from tests.harness.nodes import Cluster, Node, wait_for
from tests.harness.scenario import Need, Tier, scenario


def join_all_types(cluster: Cluster, name: str) -> dict[str, Member]:
    open_metrics_ports(cluster)
    cluster.start()
    cluster.create("orders", partitions=2, replicas=1)
    members = {kind: Member(coordinator_of(cluster, kind), kind, kind, name) for kind in TYPES}
    for kind, member in members.items():
        member.wait_for_holdings(4 if kind == "streams" else 2)
    return members


def check_share_lag(node: Node, start_offset: int, lag: int) -> list[str]:
    """Of partition 0, in the metrics and on both of the console's pages."""

    def problems() -> list[str]:
        shown, labels = metrics(node), 'group="share",topic="orders",partition="0"}'
        names = ("ringmain_group_committed_offset{", "ringmain_group_lag_records{", "kafka_consumergroup_lag{consumer")
        row = json.loads(get(node, "/api/group?name=share")[1])["offsets"][0]
        listed = next(one for one in json.loads(get(node, "/api/node")[1])["groups"] if one["id"] == "share")
        found = [*(shown.get(name + labels) for name in names), row["committed_offset"], row["lag"], listed["topics"][0]["lag"]]
        return difference("a share group's start offset and lag", found, [start_offset, lag, lag] * 2)

    return [] if wait_for(lambda: not problems(), PATIENCE_S) else problems()


def check_share_offsets(cluster: Cluster, member: Member) -> list[str]:
    def start_offsets() -> list[tuple[int | None, int | None]]:
        return [(row["committed"], row["lag"]) for row in cluster.query("group", "describe", "share")[0]["offsets"]]

    reset = ("group", "reset-offsets", "share", "--topic", "orders", "--to-offset", "1")
    cluster.run("produce", "orders", "--partition", "0", text="a\nb\nc\n").check_returncode()
    problems = difference("a reset with a member is refused", "Stop the consumers first" in cluster.run(*reset).stderr, True)
    member.epoch = -1
    member.beat()
    cluster.run(*reset).check_returncode()
    problems += difference("start offsets and lag", start_offsets(), [(1, 2), (0, 0)])
    problems += difference("the lag", [row["lag"] for row in cluster.query("group", "lag", "share")], [2])
    problems += check_share_lag(member.node, 1, 2)
    cluster.run("consume", "orders", "--share", "share", "--count", "1", "--timeout", "60000", seconds=90).check_returncode()
    problems += check_share_lag(member.node, 1, 1)  # the stored start offset is the one before the acknowledgement
    cluster.run("group", "delete-offsets", "share", "--topic", "orders").check_returncode()
    problems += difference("deleted start offsets", start_offsets(), [])
    cluster.run("group", "delete", "share").check_returncode()
    return problems + difference("groups", [one["group"] for one in cluster.query("group", "list")], ["consumer", "streams"])


@scenario(Tier.CI, needs=[Need.KAFKA], nodes="Rbc", settings=SETTINGS, start=False)
def the_tools_show_groups_of_all_types(cluster: Cluster) -> list[str]:
    members, node = join_all_types(cluster, "m"), cluster.node(1)
    listed = [(one["group"], one["type"], one["state"]) for one in cluster.query("group", "list")]
    problems = difference("the list", listed, [(kind, kind, "Stable") for kind in TYPES])
    consumer, share, streams = cluster.query("group", "describe", *TYPES)
    problems += difference("owners", [row["member"] for row in consumer["offsets"] + streams["offsets"]], ["m"] * 6)
    problems += difference("shared partitions", share["members"][0]["assignment"], ["orders-0", "orders-1"])
    problems += difference("tasks", streams["members"][0]["active_tasks"], ["0_0", "0_1", "1_0", "1_1"])
    problems += difference("preflight", cluster.query("cluster", "preflight")["problems"], [])
    shown = metrics(node)
    for kind, member in members.items():
        problems += difference(f"stable {kind} groups", shown.get(f'ringmain_{kind}_groups{{state="Stable"}}'), 1)
        rebalances = shown.get(f'ringmain_group_rebalances_total{{type="{kind}"}}', 0)
        names = (f'group_count{{protocol="{kind}"}}', f'{kind}_group_count{{state="Stable"}}', f"{kind}_group_rebalance_count")
        found = [shown.get(f"kafka_server_group_coordinator_metrics_{name}") for name in names]
        problems += difference(f"Kafka's metrics of {kind} groups", found, [1, 1, rebalances])
        if rebalances < member.epoch - 1:
            problems.append(f"the metrics count too few rebalances of {kind} groups")
        detail = json.loads(get(node, f"/api/group?name={kind}")[1])
        problems += difference(f"{kind} in the console", detail["members"][0]["topics"][0], {"topic": "orders", "partitions": [0, 1]})
    for topic, words in (("__consumer_offsets", ("subscribed_topic_names=", "subtopology_id=")), ("__share_group_state", ("state_epoch=",))):
        command = [cluster.binary, "dump", "--records", str(node.data / f"{topic}-0/{0:020}.log")]
        dump = subprocess.run(command, capture_output=True, text=True, check=True).stdout
        problems += [f"the dump of {topic} lacks {word}" for word in words if word not in dump]
    return problems + check_share_offsets(cluster, members["share"])


@scenario(Tier.CI, needs=[Need.KAFKA, Need.CHROMIUM], nodes="Rbc", settings=SETTINGS, start=False)
def the_console_shows_groups_of_all_types(cluster: Cluster) -> list[str]:
    join_all_types(cluster, MARKUP)
    with Browser() as browser:
        browser.open(url_of(cluster.node(1)))
        browser.wait_for_text("Throughput")
        for kind, text in zip(TYPES, ("orders-0 orders-1", "Start offset", "0_0 0_1 1_0 1_1"), strict=True):
            browser.click("nav a", "Groups")
            browser.wait_for_text("All groups", *(f"{one}\tStable\t{one}" for one in TYPES))
            browser.click("td a", kind)
            browser.wait_for_text(f"Groups / {kind}", MARKUP, text)
        return list(browser.errors)


def compare_step(pair: Sequence[Member], chance: random.Random) -> list[str]:
    """`pair` is one member in two groups with the same history."""
    leaves, reports = pair[0].epoch > 0 and chance.random() < 0.12, chance.random() < 0.8
    topics = chance.choice([["orders"]] * 5 + [["orders", "totals"], ["totals"]]) if pair[0].epoch == 0 else pair[0].topics
    seen = []
    for member in pair:
        member.epoch, member.topics = -1 if leaves else member.epoch, topics
        response = member.beat(reports=reports)
        is_told = response.get("ActiveTasks", response.get("Assignment")) is not None
        statuses = [status["StatusCode"] for status in response.get("Status") or []]
        seen.append((response["ErrorCode"], member.epoch, is_told, statuses, member.holdings()))
    return difference(f"{pair[0].kind} member {pair[0].name}", seen[0], seen[1])


def compare_histories(cluster: Cluster, kind: str, seed: int) -> list[str]:
    names = (f"{kind}-{seed}-{number}" for number in range(100))
    groups = [(node, next(name for name in names if coordinator_of(cluster, name) is node)) for node in cluster.nodes]
    chance = random.Random(seed)
    pairs: dict[str, list[Member]] = {}
    for node, group in groups:  # state is initialized in the background, so the first member is not compared
        first = Member(node, kind, group, "a")
        first.topics = ["orders", "totals"]
        first.wait_for_holdings(10)
        first.epoch = -1
        first.beat()
    for step in range(150):
        name = chance.choice("abcdefg")
        if name not in pairs or pairs[name][0].epoch < 0:
            process = chance.choice("pqrs")
            pairs[name] = [Member(node, kind, group, name, process) for node, group in groups]
        if problems := compare_step(pairs[name], chance):
            return [f"seed {seed}, step {step}: {problems[0]}"]
    return []


@scenario(Tier.PRODUCT, nodes="Rbc,Ab", settings=SETTINGS | {"offsets.topic.num.partitions": "2", "group.streams.num.standby.replicas": "2"})
def share_and_streams_members_are_told_what_apache_kafka_tells_them(cluster: Cluster) -> list[str]:
    for topic in ("orders", "keyed", "totals"):
        cluster.create(topic, partitions=5, replicas=1)
    return [problem for kind in ("share", "streams") for seed in range(4) for problem in compare_histories(cluster, kind, seed)]
