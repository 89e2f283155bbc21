"""The move from Apache Kafka and back, as a property: Apache Kafka fills a cluster with seeded random state, Ringmain runs on the same
directories until it has written metadata snapshots and compacted the internal topics, and Apache Kafka then describes the same.

What is changed under Ringmain has "ours" in its name, and is checked separately. RINGMAIN_SEED chooses another seed."""

from __future__ import annotations

import json
import os
import re
import subprocess
from pathlib import Path

from tests.harness import wire
from tests.harness.checks import difference, must
from tests.harness.load import Load
from tests.harness.migration import switch
from tests.harness.nodes import JAVA, OLDEST_KAFKA, PREVIOUS_KAFKA, Cluster, Node, Plan, end_with_parent, wait_for
from tests.harness.ports import free_port
from tests.harness.programs import compile_java
from tests.harness.scenario import Need, Tier, scenario
from tests.harness.secure import Security, secure

SEED = os.environ.get("RINGMAIN_SEED", "1")
SETTINGS = {
    "offsets.topic.num.partitions": "1",
    "offsets.topic.replication.factor": "1",
    "transaction.state.log.num.partitions": "1",
    "transaction.state.log.replication.factor": "1",
    "transaction.state.log.min.isr": "1",
    "share.coordinator.state.topic.num.partitions": "1",
    "share.coordinator.state.topic.replication.factor": "1",
    "share.coordinator.state.topic.min.isr": "1",
    "group.share.heartbeat.interval.ms": "200",
    "group.share.min.heartbeat.interval.ms": "200",
    "group.streams.heartbeat.interval.ms": "200",
    "group.streams.min.heartbeat.interval.ms": "200",
    "group.streams.initial.rebalance.delay.ms": "0",
    "group.consumer.heartbeat.interval.ms": "200",
    "group.consumer.min.heartbeat.interval.ms": "200",
    "log.cleaner.dedupe.buffer.size": "4194304",
}
RINGMAIN_SETTINGS = {
    "metadata.log.max.record.bytes.between.snapshots": "1",
    "log.cleaner.backoff.ms": "50",
    "log.cleaner.min.cleanable.ratio": "0.001",
    "log.roll.ms": "1",
    "log.flush.offset.checkpoint.interval.ms": "100",
    "offsets.retention.check.interval.ms": "100",
}
COMPACTED = ("__consumer_offsets", "__transaction_state")
ALWAYS_STORED = {"acl", "config", "feature", "group", "offset", "producer", "quota", "scram", "token", "topic", "transaction"}


class Client:
    """Migration.java, in one JVM for the whole scenario."""

    def __init__(self, cluster: Cluster, sasl_address: str) -> None:
        folder = compile_java(cluster, "Migration")
        command = [*JAVA[:-1], f"{JAVA[-1]}:{folder}", "Migration", cluster.node(1).address, sasl_address, SEED, folder]
        command += cluster.client_options[1:2]
        self.errors = cluster.folder / "client.log"
        with self.errors.open("w") as log:
            self.process = subprocess.Popen(
                command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, text=True, preexec_fn=end_with_parent
            )
        cluster.loads.append(self.process)

    def run(self, command: str) -> list[str]:
        assert self.process.stdin and self.process.stdout
        print(command, file=self.process.stdin, flush=True)
        lines: list[str] = []
        for line in self.process.stdout:
            if line == "done\n":
                return lines
            lines.append(line.rstrip("\n"))
        raise RuntimeError(f"'{command}' failed: {self.errors.read_text()[-2000:]}")


def apache_settings(node: Node, sasl_address: str) -> dict[str, str]:
    """Delegation tokens can be used only by an authenticated client."""
    listeners = f"PLAINTEXT://{node.address},CONTROLLER://{node.host}:{node.controller_port},SASL_PLAINTEXT://{sasl_address}"
    login = 'org.apache.kafka.common.security.plain.PlainLoginModule required user_admin="secret";'
    return {
        "listeners": listeners,
        "advertised.listeners": listeners,
        "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT",
        "sasl.enabled.mechanisms": "PLAIN",
        "listener.name.sasl_plaintext.plain.sasl.jaas.config": login,
        "delegation.token.secret.key": "secret",
        "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "allow.everyone.if.no.acl.found": "true",
    }


def settled_description(client: Client, level: str) -> set[str]:
    """Coordinators load, and a broker applies changes, some time after the request that caused them has returned."""
    last: list[str] = []
    for _ in range(20):
        now = [line for line in client.run(f"describe {level}") if not CHANGING.match(line)]
        if now == last:
            return set(now)
        last = now
    raise RuntimeError("the description of the cluster keeps changing")


def check_preflight(cluster: Cluster, expected: dict[str, list[str]]) -> list[str]:
    """expected: for each check that must report a problem, words that its findings must contain."""
    done = cluster.run("cluster", "preflight", "--json")
    found = json.loads(done.stdout)["problems"]
    problems = [f"preflight reports {one}" for one in found if one["check"] not in expected]
    for check, words in expected.items():
        text = " ".join(f"{one['subject']} {one['message']}" for one in found if one["check"] == check)
        problems += [f"preflight does not report '{word}' under {check}: {text}" for word in words if word not in text]
    for run in (done, cluster.run("cluster", "preflight")):
        if run.returncode != int(bool(expected)):
            problems.append(f"preflight exits with {run.returncode}: {run.stdout[-500:]} {run.stderr[-500:]}")
    return problems


def fill(client: Client, level: str) -> None:
    for command in ("topics", "security", "transact writer data", "consume plain classic 7", "consume moved classic 11"):
        client.run(command)
    if level == "modern":  # "moved" changes its type without another commit; the others keep a static member
        for command in ("moved consumer -1", "ours-early consumer 5 static", "ours-late consumer 5 static"):
            client.run(f"consume {command}")
        client.run("modern")


def cleaned_offsets(directories: list[Path]) -> dict[str, int]:
    paths = (directory / "cleaner-offset-checkpoint" for directory in directories)
    lines = (line.split() for path in paths if path.exists() for line in path.read_text().splitlines()[2:])
    return {topic: int(offset) for topic, _, offset in lines}


def consume_ours(client: Client, group: str, level: str, offset: int) -> list[str]:
    """As the static member that fill() has left in the group, where there is one."""
    return client.run(f"consume {group} consumer {offset} static" if level == "modern" else f"consume {group} classic {offset}")


def check_groups(client: Client, level: str, described: set[str]) -> list[str]:
    """Ringmain describes the groups of all types as Apache Kafka did."""
    described = described | {line.replace("assignorName=)", "assignorName=sticky)") for line in described}  # unknown before 4.4
    return [f"Ringmain describes {line}" for line in client.run(f"groups {level}") if line not in described and "ours" not in line]


def work_under_ringmain(cluster: Cluster, client: Client, level: str, directories: list[Path]) -> list[str]:
    """Returns when a new snapshot is written, and compaction has passed everything that Apache Kafka wrote."""
    node, problems = cluster.node(1), []
    if consume_ours(client, "ours-early", level, 6) != [f"data-{i} {5 if level == 'modern' else -1}" for i in range(2)]:
        problems.append("a consumer does not get the offsets that its group committed under Apache Kafka")
    if (offsets := client.run("committed moved")) != ["data-0 11", "data-1 11"]:
        problems.append(f"a group that changed its type has the offsets {offsets}")
    snapshots = set(node.data.glob("__cluster_metadata-0/*.checkpoint"))
    cluster.create("ours", partitions=2, replicas=1)
    client.run("transact ours ours")
    ends = {topic: int(client.run(f"end {topic}")[0]) for topic in COMPACTED}

    def is_compacted() -> bool:
        client.run("consume ours-busy classic 1")
        client.run("transact ours ours")
        return all(cleaned_offsets(directories).get(topic, 0) >= end for topic, end in ends.items())

    if not wait_for(is_compacted, 60, 0.2):
        problems.append(f"compaction has reached {cleaned_offsets(directories)}, not {ends}")
    if not wait_for(lambda: bool(set(node.data.glob("__cluster_metadata-0/*.checkpoint")) - snapshots), 30):
        problems.append("Ringmain has written no metadata snapshot")
    return problems


def round_trip(cluster: Cluster, level: str, *format_options: str) -> list[str]:
    node, sasl_address = cluster.node(1), f"{cluster.node(1).host}:{free_port(cluster.node(1).host)}"
    directories = [node.data, node.folder / "second"] if level == "modern" else [node.data]
    cluster.settings["log.dirs"] = ",".join(map(str, directories))
    node.settings = apache = apache_settings(node, sasl_address)
    node.format(*format_options)
    node.launch()
    client = Client(cluster, sasl_address)
    node.wait_until_ready()
    fill(client, level)
    expected: dict[str, list[str]] = {}
    if level == "modern":
        client.run(f"config BROKER 1 cordoned.log.dirs {directories[1]}")
        client.run("config CLIENT_METRICS subscription interval.ms 61234")
        expected |= {"client-metrics": ["subscription"]}
    before = settled_description(client, level)
    problems = check_preflight(cluster, expected)
    problems += [f"nothing was stored of {kind}" for kind in ALWAYS_STORED - {line.split()[0] for line in before}]

    switch(node, "R", RINGMAIN_SETTINGS)
    problems += work_under_ringmain(cluster, client, level, directories)
    problems += check_groups(client, level, before)
    switch(node, "R", {"metadata.log.max.record.bytes.between.snapshots": "1"})  # from its own snapshot, and without compaction
    consume_ours(client, "ours-late", level, 6)

    switch(node, "A", apache)
    for group in ("ours-early", "ours-late"):
        if consume_ours(client, group, level, -1) != ["data-0 6", "data-1 6"]:
            problems.append(f"Apache Kafka does not have the offsets that {group} committed under Ringmain")
    client.run("transact ours ours")
    after = settled_description(client, level)
    problems += [change for change in changes(before, after) if "ours" not in change]
    return [*problems, f"the seed was {SEED}"] if problems else []


@scenario(Tier.CI, nodes="Abc", settings=SETTINGS, start=False)
@scenario(Tier.PRODUCT, nodes="Abc", settings=SETTINGS, start=False, kafka=PREVIOUS_KAFKA)
def apache_describes_the_same_after_ringmain(cluster: Cluster) -> list[str]:
    return round_trip(cluster, "modern")


@scenario(Tier.CI, nodes="Abc", settings=SETTINGS, start=False)
def apache_describes_the_same_at_an_old_metadata_version(cluster: Cluster) -> list[str]:
    return round_trip(cluster, "old", "--release-version", "3.6")


@scenario(Tier.PRODUCT, nodes="Abc", settings=SETTINGS, start=False, kafka=OLDEST_KAFKA)
def apache_3_describes_the_same_after_ringmain(cluster: Cluster) -> list[str]:
    return round_trip(cluster, "old")


THREE_NODES = SETTINGS | {key: "3" for key in SETTINGS if key.endswith("replication.factor")} | {
    "min.insync.replicas": "2",
    "delegation.token.secret.key": "secret",
    "initial.broker.registration.timeout.ms": "180000",
}
# What the load and the checks of each stage change, and the groups whose static members expire.
CHANGING = re.compile(r"(bound|producer|group) (load|jobs|dlq\.jobs|allowed|ours)\b")


def create_rules_and_queue(cluster: Cluster, client: Client) -> None:
    for topic, denied_hosts in (("denied", "127.0.0.0/8"), ("allowed", "192.0.2.0/24")):
        cluster.create(topic)
        client.run(f"acl ALLOW User:alice {topic} *")
        client.run(f"acl DENY User:alice {topic} {denied_hosts}")
    # Each broker leads one partition, and sends its dead letters to the next broker.
    must(cluster, "topic", "create", "jobs", "--replica-assignment", "1:2:3,2:3:1,3:1:2")
    must(cluster, "topic", "create", "dlq.jobs", "--replica-assignment", "2:3:1,3:1:2,1:2:3")
    client.run("config TOPIC dlq.jobs errors.deadletterqueue.group.enable true")
    client.run("config GROUP jobs share.auto.offset.reset earliest")
    client.run("config GROUP jobs errors.deadletterqueue.topic.name dlq.jobs")
    client.run("config GROUP jobs errors.deadletterqueue.copy.record.enable true")


def check_stage(security: Security, client: Client, load: Load, rejected: list[str]) -> list[str]:
    """Every broker applies the CIDR rules and writes dead letters. `rejected` collects the records of all stages."""
    cluster, alice = security.cluster, security.client("alice")
    stage = "".join(node.plan.kind for node in cluster.nodes)
    client.run("elect")
    problems = [] if load.makes_progress(90) else ["the producer has stopped"]
    for node in cluster.brokers:
        cluster.excluded = [other for other in cluster.brokers if other is not node]
        listed = json.loads(security.run(alice, "topic", "list", "--json").stdout)
        problems += difference(f"the topics that node {node.id} shows to alice", listed, ["allowed"])
    cluster.excluded = []
    for topic, status in (("allowed", 0), ("denied", 1)):
        done = security.run(alice, "produce", topic, text="record\n")
        problems += difference(f"the exit status when alice writes to {topic} ({done.stderr})", done.returncode, status)

    def dead_letters() -> set[str]:
        return set(must(cluster, "consume", "dlq.jobs", "--exit").split())

    rejected += client.run(f"reject jobs {len(rejected)}-{stage}-")
    if not wait_for(lambda: dead_letters() == set(rejected), 60, 1):
        problems.append(f"the dead letters are {sorted(dead_letters())}, not {rejected}")
    return [f"with the nodes {stage}: {problem}" for problem in problems]


def changes(before: set[str], after: set[str]) -> list[str]:
    return [f"{'lost' if line in before else 'new'}: {line}" for line in sorted(before ^ after)]


def without_static_settings(lines: set[str]) -> set[str]:
    """The two implementations do not have the same keys and defaults."""
    return {line for line in lines if not line.endswith((" DEFAULT_CONFIG", " STATIC_BROKER_CONFIG"))}


@scenario(Tier.PRODUCT, needs=[Need.LIBRDKAFKA], nodes="Abc,Abc,Abc", settings=THREE_NODES, start=False, seconds=1800)
def secured_cluster_keeps_its_cidr_rules_and_dead_letter_queue(cluster: Cluster) -> list[str]:
    """At Apache Kafka's default levels, node by node to Ringmain and back, under load and with unchanged settings."""
    security = secure(cluster, "SASL_SSL/SCRAM-SHA-512", "SSL")
    security.use_plain_for_loads()
    cluster.start()
    client = Client(cluster, cluster.node(1).address)
    create_rules_and_queue(cluster, client)
    cluster.create("load", partitions=3)
    fill(client, "modern")
    cluster.client_settings |= {"linger.ms": "100", "queue.buffering.max.messages": "300"}  # at most 3,000 records a second
    load = Load(cluster, "load", 3)
    rejected: list[str] = []
    problems = check_stage(security, client, load, rejected) + check_preflight(cluster, {})
    described = [settled_description(client, "modern")]
    for kind in "RA":
        for node in cluster.nodes:
            switch(node, kind, node.settings)
            problems += check_stage(security, client, load, rejected)
        described.append(settled_description(client, "modern"))
    before, between, after = described
    problems += [f"nothing was stored of {kind}" for kind in ALWAYS_STORED - {line.split()[0] for line in before}]
    # Its value contains a NUL, so it is kept but not described (tests/conformance/differences.md).
    visible = {line for line in before if " plugin.setting=" not in line}
    problems += [f"under Ringmain, {change}" for change in changes(without_static_settings(visible), without_static_settings(between))]
    return problems + changes(before, after) + load.stop() + security.leaks()


@scenario(Tier.PRODUCT, nodes="Abc,Rb")
def preflight_accepts_a_plain_cluster(cluster: Cluster) -> list[str]:
    cluster.create("plain", "--config", "retention.ms=1000000", replicas=2)
    return check_preflight(cluster, {})


@scenario(Tier.PRODUCT, nodes="Abc", start=False, kafka=OLDEST_KAFKA)
def preflight_reports_security_settings_that_apache_does_not_apply(cluster: Cluster) -> list[str]:
    node, dynamic = cluster.node(1), "listener.name.sasl_plaintext.plain.sasl.jaas.config"
    upper_case = "listener.name.SASL_PLAINTEXT.plain.sasl.jaas.config"
    login = 'org.apache.kafka.common.security.plain.PlainLoginModule required user_former="secret";'
    node.settings = apache_settings(node, f"{node.host}:{free_port(node.host)}") | {upper_case: login}
    node.settings["delegation.token.master.key"] = node.settings.pop("delegation.token.secret.key")  # Kafka 3 accepts both names
    cluster.start()
    must(cluster, "config", "alter", "broker", "1", "--set", f"{dynamic}={login}")
    read = {"ResourceType": 2, "ResourceName": "t", "ResourcePatternType": 3, "Principal": "User:a", "Operation": 3, "PermissionType": 3}
    hosts = ("127.0.0.1", "0:0:0:0:0:0:0:2", "a.example", "127.0.0.0/8", "::1")
    wire.call((node.host, node.port), "CreateAcls", {"Creations": [read | {"Host": host} for host in hosts]}, 3)
    wait_for(lambda: "::1" in cluster.run("acl", "list").stdout, 30, 0.5)
    reported = sorted(re.findall(r"has the host (\S+),", cluster.run("cluster", "preflight").stdout))
    expected = {"broker": [f"{upper_case} has upper-case", f"{dynamic} is set dynamically"], "acl": ["User:a"]}
    expected["broker"].append("delegation.token.master.key is set")
    return check_preflight(cluster, expected) + difference("the hosts that preflight reports", reported, list(hosts[3:]))


@scenario(Tier.PRODUCT, nodes="Rbc,Ab", kafka=OLDEST_KAFKA)
def preflight_reports_a_stopped_broker_through_kafka_3(cluster: Cluster) -> list[str]:
    stopped = cluster.add(Plan("R", "b"))
    stopped.format()
    stopped.start()
    cluster.wait_on_every_broker(lambda: len(cluster.alive()) == 3)
    cluster.assign("plain", [2, 3])
    stopped.stop()
    cluster.excluded = [cluster.node(1)]
    wait_for(lambda: 3 not in cluster.alive(), 60, 0.5)
    return check_preflight(cluster, {"unchecked": ["3 This broker is fenced"]})


@scenario(Tier.PRODUCT, nodes="Ac,Rb")
def invalid_broker_settings_do_not_reach_apaches_controller(cluster: Cluster) -> list[str]:
    """It would store them, and its brokers would then ignore all dynamic settings."""
    node, problems = cluster.node(2), []
    invalid = ["log.retention.hours=720", "log.retention.ms=30d", "log.retention.ms=0", "log.roll.ms=-1", "num.replica.fetchers=4"]
    for api, broker in (("AlterConfigs", ""), ("IncrementalAlterConfigs", ""), ("IncrementalAlterConfigs", "2")):
        for setting in [*invalid, "num.replica.fetchers=2"] if broker else invalid:
            name, value = setting.split("=")
            resource = {"ResourceType": 4, "ResourceName": broker, "Configs": [{"Name": name, "Value": value}]}
            code = wire.call((node.host, node.port), api, {"Resources": [resource]})["ErrorCode"]
            problems += difference(f"the refusal of {api} with {setting} for '{broker}'", code != 0, setting in invalid)
    cluster.create("kept", "--config", "retention.ms=-1", replicas=1)
    null = {"ResourceType": 2, "ResourceName": "kept", "Configs": [{"Name": "retention.ms", "Value": None}]}
    code = wire.call((node.host, node.port), "IncrementalAlterConfigs", {"Resources": [null]})["ErrorCode"]
    return problems + difference("the error for a null value", code, wire.Code.INVALID_REQUEST)


@scenario(Tier.CI, nodes="Rc,Rb", start=False)
def describe_says_why_an_old_metadata_version_hides_the_balancer(cluster: Cluster) -> list[str]:
    cluster.format_options = ["--release-version", "3.6"]
    cluster.start()
    shown = cluster.run("cluster", "describe").stdout
    return [] if "Below metadata.version 3.7-IV0" in shown else [f"cluster describe prints {shown}"]


@scenario(Tier.PRODUCT, nodes="Rc,Rb,Ab", start=False)
def apache_broker_runs_under_our_controller_at_the_oldest_metadata_version(cluster: Cluster) -> list[str]:
    for node in cluster.nodes:
        node.format("--release-version", "3.3")
        node.launch()
    for node in cluster.nodes:
        node.wait_until_ready()
    cluster.assign("old", [2, 3])
    for node in cluster.brokers:  # each leads while the other one leaves the ISR and returns
        node.stop()
        cluster.wait_for_isr("old", 1)
        cluster.run("produce", "old", text="record\n")
        node.start()
        cluster.wait_for_isr("old", 2)
    records = cluster.run("consume", "old", "--exit").stdout.split()
    return [] if records == ["record"] * 2 else [f"the topic has {records}"]


@scenario(Tier.PRODUCT, nodes="Abc", settings=SETTINGS, start=False)
def apache_finds_its_remote_segments_after_ringmain(cluster: Cluster) -> list[str]:
    node, remote = cluster.node(1), cluster.folder / "remote"
    remote.mkdir()
    node.settings = apache = {
        "remote.log.storage.system.enable": "true",
        "remote.log.storage.manager.class.name": "DirectoryStorage",
        "remote.log.storage.manager.class.path": compile_java(cluster, "DirectoryStorage"),
        "rsm.config.directory": str(remote),
        "remote.log.metadata.manager.listener.name": "PLAINTEXT",
        "rlmm.config.remote.log.metadata.topic.replication.factor": "1",
        "rlmm.config.remote.log.metadata.topic.min.isr": "1",
        "rlmm.config.remote.log.metadata.topic.num.partitions": "1",
        "remote.log.manager.task.interval.ms": "200",
        "log.retention.check.interval.ms": "200",
        "log.initial.task.delay.ms": "200",
    }
    cluster.start()
    cluster.create("tiered", "--config", "remote.storage.enable=true", "--config", "local.retention.ms=1", replicas=1)
    records = [str(i) for i in range(100)]
    cluster.run("produce", "tiered", text="\n".join(records))
    if not wait_for(lambda: not (node.data / f"tiered-0/{0:020}.log").exists(), 120):
        return ["Apache Kafka has not moved the first segment to remote storage"]
    problems = check_preflight(cluster, {"broker": ["remote.log.storage.manager.class.name"]})
    switch(node, "R", RINGMAIN_SETTINGS)
    if "stays offline because its topic uses tiered storage" not in node.log():
        problems.append("no log line says why the replica is offline")
    switch(node, "A", apache)
    if not wait_for(lambda: cluster.run("consume", "tiered", "--exit").stdout.split() == records, 90, 1):
        problems.append(f"the records are not readable again; remote storage has {sorted(p.name for p in remote.iterdir())}")
    return problems
