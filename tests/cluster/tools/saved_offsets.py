"""`group reset-offsets` saves offsets, puts them back, shifts them and copies them, and shares its files with Kafka's tool."""

from __future__ import annotations

import csv
import json
import shlex

from tests.harness import groups
from tests.harness.checks import must, require, require_equal, wait_until
from tests.harness.nodes import Cluster
from tests.harness.scenario import Need, Tier, scenario
from tests.harness.wire import call

SETTINGS = {
    "offsets.topic.num.partitions": "1",
    "offsets.topic.replication.factor": "1",
    "share.coordinator.state.topic.num.partitions": "1",
    "share.coordinator.state.topic.replication.factor": "1",
    "share.coordinator.state.topic.min.isr": "1",
    "group.initial.rebalance.delay.ms": "0",
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "allow.everyone.if.no.acl.found": "true",
}
SAVED = "a,orders,0,3\na,orders,1,4\nb,orders,0,5\n"

# A file whose first line alone would change group a, the groups that are named, and a part of the error.
BAD_FILES = (
    ("orders,0,9\norders,1,1.2E+01\n", "a", "line 2: The offset '1.2E+01'"),
    ("orders,0,9\n2-Jan,0,1\n", "a", "line 2: There is no topic '2-Jan'"),
    ("orders,0,9\norders,2,1\n", "a", "line 2: Topic orders has no partition 2"),
    ("orders,0,9\norders,0,8\n", "a", "line 2: Partition 0 of topic orders has the offset 8, but 9 in line 1"),
    ("orders,0,9\n7,0,0\n", "a", "line 2: A spreadsheet may have changed the topic 007 to 7"),
    ("orders,0,9\nclosed,0,0\n", "a", "topic 'closed': TOPIC_AUTHORIZATION_FAILED"),
    ("orders,0,9\n", "a b", "name exactly one group"),
    ("orders,0,1,009\n", "a", "no line for group 'a'"),
    ("a,orders,0,9\n#NAME?,orders,0,1\n", "", "line 2: There is no group '#NAME?'"),
    ("a,orders,0,9\n2,orders,0,1\n", "", "line 2: A spreadsheet may have changed the name of the group '2'"),
    ("a,orders,0,9\nbusy,orders,0,1\n", "", "active group 'busy'"),
    ("a,orders,0,9\nlocked,orders,0,1\n", "a locked", "group 'locked': GROUP_AUTHORIZATION_FAILED"),
)


def create_orders(cluster: Cluster) -> None:
    """Both partitions end at 10, and the second starts at 2."""
    cluster.create("orders", "--partitions", "2", replicas=1)
    groups.wait_for_partitions(cluster, "orders", 2)
    for partition in "01":
        must(cluster, "produce", "orders", "--partition", partition, text="x\n" * 10)
    must(cluster, "topic", "delete-records", "orders", "--partition", "1", "--before-offset", "2")


def reset(cluster: Cluster, line: str, text: str | None = None) -> str:
    return must(cluster, "group", "reset-offsets", *shlex.split(line), text=text)


def saved(cluster: Cluster, *names: str) -> str:
    done = cluster.run("group", "reset-offsets", *names, "--to-current", "--export")
    require(done.returncode == 0 and not done.stderr, f"saving: {done}")
    return done.stdout


def refused(cluster: Cluster, line: str, error: str, text: str | None = None) -> None:
    done = cluster.run("group", "reset-offsets", *shlex.split(line), text=text)
    require(done.returncode != 0 and error in done.stderr and not done.stdout, f"expected '{error}': {done}")


def check_bad_files(cluster: Cluster) -> None:
    for topic in ("007", "7", "closed"):
        cluster.create(topic, "--partitions", "1", replicas=1)
        groups.wait_for_partitions(cluster, topic, 1)
    groups.assign_classic(cluster, "busy", "orders", [0], {0: 6})
    require_equal("the offsets of an active group", saved(cluster, "busy"), "orders,0,6\n")
    must(cluster, "acl", "add", "--allow-principal", "User:ANONYMOUS", "--operation", "Describe", "--topic", "closed", "--group", "locked")
    preview = ("group", "reset-offsets", "--from-file", "-", "--dry-run")
    wait_until(lambda: "AUTHORIZATION" in cluster.run(*preview, "a", text="closed,0,0").stderr, "the topic's ACL applies")
    wait_until(lambda: "AUTHORIZATION" in cluster.run(*preview, "locked", text="orders,0,0").stderr, "the group's ACL applies")
    for text, names, error in BAD_FILES:
        refused(cluster, f"{names} --from-file -", error, text)
    refused(cluster, "a --from-file - --topic orders", "has no partition 11", "orders,0,9\norders,11,7\n")
    require_equal("the offsets after bad files", saved(cluster, "a", "b"), SAVED)
    require_equal("a confirmed name", reset(cluster, "a --from-file - --topic 7 --export", "orders,0,9\n7,0,0\n"), "7,0,0\n")


def check_shifts(cluster: Cluster) -> None:
    require_equal("a plan", reset(cluster, "a --shift-by 2 --export"), "orders,0,5\norders,1,6\n")
    require_equal("the largest shift", reset(cluster, f"a --shift-by {2**63 - 1} --export"), "orders,0,10\norders,1,10\n")
    refused(cluster, "b --topic orders --shift-by 1", "orders-1, because group b has committed none")
    refused(cluster, "a orders --to-earliest", "takes one group")
    require_equal("no offset yet", reset(cluster, "b --topic orders --to-current --export"), "orders,0,5\norders,1,10\n")
    must(cluster, "group", "--reset-offsets", "--group", "a", "--all-topics", "--shift-by", "-3")
    require_equal("the offsets after dry runs", saved(cluster, "a", "b"), SAVED)
    must(cluster, "group", "--reset-offsets", "--group", "a", "--all-topics", "--shift-by", "-3", "--export", "--execute")
    require_equal("a shift to before the start", saved(cluster, "a"), "orders,0,0\norders,1,2\n")


def check_copies(cluster: Cluster) -> None:
    node = groups.coordinator_of(cluster, "noted")
    topics = [{"Name": "orders", "Partitions": [{"PartitionIndex": 0, "CommittedOffset": 7, "CommittedMetadata": "note"}]}]
    call((node.host, node.port), "OffsetCommit", {"GroupId": "noted", "GenerationIdOrMemberEpoch": -1, "Topics": topics}, 8)
    reset(cluster, "a --to-group noted")
    copied = groups.ask(cluster, "a", "OffsetFetch", {"Topics": None}, 7)["Topics"][0]["Partitions"]
    found = sorted((each["PartitionIndex"], each["CommittedOffset"], each["Metadata"]) for each in copied)
    require_equal("a copy keeps other partitions", found, [(0, 7, "note"), (1, 2, "")])
    must(cluster, "group", "seek", "c", "--to-group", "a", "--topic", "orders:1")
    require_equal("a copy of one partition", saved(cluster, "c"), "orders,1,2\n")
    refused(cluster, "a --to-group nobody", "no committed offsets to copy")


@scenario(Tier.CI, nodes="Rbc", settings=SETTINGS)
@scenario(Tier.PRODUCT, nodes="Abc", settings=SETTINGS)
def offsets_are_saved_and_put_back(cluster: Cluster) -> list[str]:
    create_orders(cluster)
    reset(cluster, "a b --from-file -", SAVED)
    check_bad_files(cluster)
    check_shifts(cluster)
    check_copies(cluster)
    path = cluster.folder / "offsets.csv"
    path.write_text("Group;Topic;Partition;Offset;\n" + SAVED.replace(",", ";") + ";;;;\n", "utf-8-sig", newline="\r\n")
    rows = json.loads(reset(cluster, f"--from-file {path} --json"))
    require_equal("the changes", [(row["group"], row["was"], row["is"]) for row in rows], [("a", 7, 3), ("a", 2, 4), ("b", 5, 5)])
    require_equal("the restored offsets", saved(cluster, "a", "b"), SAVED)
    must(cluster, "group", "--reset-offsets", "--group", "d", "--from-file", "-", "--execute", text="orders,0,1\n")
    require_equal("a file needs no --all-topics in Kafka's form", saved(cluster, "d"), "orders,0,1\n")
    path.write_text(SAVED, "utf-16")
    refused(cluster, f"--from-file {path}", "save it as UTF-8")
    reset(cluster, "workers --type share --from-file -", "orders,0,99\norders,1,0\n")
    require_equal("offsets outside the log, in a share group", saved(cluster, "workers"), "orders,0,10\norders,1,2\n")
    return []


@scenario(Tier.PRODUCT, needs=[Need.KAFKA], nodes="Rbc", settings=SETTINGS)
def files_of_offsets_are_shared_with_kafkas_tool(cluster: Cluster) -> list[str]:
    create_orders(cluster)
    path = cluster.folder / "offsets.csv"
    for names in (["plain"], ["a,b", 'say "hi"', "=1+1", "a;b", "#1 \\ x"]):
        options = ["--reset-offsets", "--all-topics", *(word for name in names for word in ("--group", name))]
        for number, name in enumerate(names):
            reset(cluster, f"{shlex.quote(name)} --topic orders --to-offset {3 + number}")
        before = saved(cluster, *names)
        exported = cluster.kafka("consumer.group.ConsumerGroupCommand", *options, "--to-current", "--export", "--dry-run", seconds=120)
        require_equal("Kafka's rows", sorted(filter(None, csv.reader(exported.stdout.splitlines()))), sorted(csv.reader(before.splitlines())))

        reset(cluster, f"{shlex.join(names)} --to-latest --export --execute")
        require(saved(cluster, *names) != before, "the offsets have changed")
        path.write_text(exported.stdout)
        must(cluster, "group", *options, "--from-file", str(path), "--execute")
        require_equal("the offsets from Kafka's file", saved(cluster, *names), before)

        reset(cluster, f"{shlex.join(names)} --to-latest --export --execute")
        path.write_text(before)
        done = cluster.kafka("consumer.group.ConsumerGroupCommand", *options, "--from-file", str(path), "--execute", seconds=120)
        require_equal(f"the offsets after {done}", saved(cluster, *names), before)
    return []
