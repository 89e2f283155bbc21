"""Share groups with real clients: `ringmain consume --share`, Java, franz-go and librdkafka, also beside Apache Kafka's brokers.

The three libraries run in programs that take one command a line and print one reply, which begins with "> ":

    join NAME GROUP TOPIC LIMIT      LIMIT: at most so many records in a poll (record_limit mode); 0 for whole batches
    poll NAME MILLISECONDS           replies with VALUE/DELIVERY_COUNT for each record
    acknowledge NAME TYPE...         a type for each record of the poll; the last one repeats. Replies "ok" or the error
    close NAME

Run as a script with a bootstrap address, this file is the program for librdkafka."""

from __future__ import annotations

import contextlib
import importlib
import subprocess
import sys
import time
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[3]))
from tests.harness import bucket, topics
from tests.harness.checks import differences, must, require, require_equal, wait_until
from tests.harness.minio import Minio
from tests.harness.nodes import JAVA, MANY_SHARDS, STABLE_LEADERS, TOP, Cluster, Node
from tests.harness.programs import compile_java, librdkafka_python
from tests.harness.scenario import Need, Tier, scenario
from tests.harness.secure import secure

STATE_TOPIC = "__share_group_state"
GO_PROGRAM = TOP / "build/programs/share_consumer"
PATIENCE_S = 120
SETTINGS = {
    "offsets.topic.num.partitions": "1",
    "share.coordinator.state.topic.num.partitions": "1",
    "group.share.heartbeat.interval.ms": "500",
    "group.share.min.heartbeat.interval.ms": "500",
    "group.share.assignment.interval.ms": "0",
    "group.share.min.record.lock.duration.ms": "1000",
}
DLQ = "errors.deadletterqueue."
IS_QUEUE = ("--config", DLQ + "group.enable=true")
REJECTED, EXCEEDED = "Offset rejected by client.", "Offset delivery count exceeded the threshold."
CREATES = {DLQ + "auto.create.topics.enable": "true"}
ONE_IN_SYNC = SETTINGS | {"share.coordinator.state.topic.min.isr": "1"}
ONE_REPLICA = ONE_IN_SYNC | {"offsets.topic.replication.factor": "1", "share.coordinator.state.topic.replication.factor": "1"}


def serve_librdkafka(bootstrap: str) -> None:
    kafka = importlib.import_module("confluent_kafka")
    consumers: dict[str, Any] = {}
    records: dict[str, list[Any]] = {}
    for line in sys.stdin:
        command, name, *words = line.split()
        reply = "ok"
        if command == "join":
            settings = {"bootstrap.servers": bootstrap, "group.id": words[0], "share.acknowledgement.mode": "explicit"}
            consumers[name] = kafka.ShareConsumer(settings)
            consumers[name].subscribe([words[1]])
        elif command == "poll":
            records[name] = list(consumers[name].poll(int(words[0]) / 1000))
            reply = " ".join(f"{record.value().decode()}/{record.delivery_count()}" for record in records[name])
        elif command == "acknowledge":
            for i, record in enumerate(records[name]):
                consumers[name].acknowledge(record, kafka.AcknowledgeType[words[min(i, len(words) - 1)].upper()])
            reply = next((str(error) for error in consumers[name].commit_sync().values() if error), "ok")
        else:
            consumers.pop(name).close()
        print(">", reply, flush=True)


def prepare_clients() -> None:
    librdkafka_python()
    subprocess.run(["go", "build", "-o", GO_PROGRAM, "."], cwd=TOP / "tests/cluster/clients/share_consumer", check=True)


class Client:
    def __init__(self, process: subprocess.Popen[str]) -> None:
        self.process = process

    def ask(self, command: str) -> str:
        assert self.process.stdin is not None and self.process.stdout is not None
        print(command, file=self.process.stdin, flush=True)
        for line in self.process.stdout:
            if line.startswith(">"):
                return line[1:].strip()
        raise RuntimeError(f"the client ended at: {command}")

    def take(self, name: str) -> list[str]:
        """The next records that arrive."""
        until = time.monotonic() + PATIENCE_S
        while not (records := self.ask(f"poll {name} 300").split()):
            if time.monotonic() > until:
                raise RuntimeError(f"{name} got no record")
        return records


@contextlib.contextmanager
def client(cluster: Cluster, library: str) -> Iterator[Client]:
    command: list[str | Path] = [GO_PROGRAM]
    if library == "java":
        command = [*JAVA[:-1], f"{JAVA[-1]}:{compile_java(cluster, 'ShareConsumers')}", "ShareConsumers"]
    elif library == "librdkafka":
        command = [librdkafka_python(), __file__]
    with (
        (cluster.folder / f"{library}.log").open("a") as log,
        subprocess.Popen([*command, cluster.bootstrap], stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, text=True) as process,
    ):
        try:
            yield Client(process)
        finally:
            process.kill()


def send(cluster: Cluster, topic: str, values: Sequence[object]) -> None:
    require_equal(f"producing to {topic}", topics.produce(cluster, topic, "".join(f"{value}\n" for value in values)), True)


def make_queue(cluster: Cluster, name: str, *settings: str, partitions: int = 1) -> None:
    """A topic, and a group of the same name that starts at its beginning."""
    cluster.create(name, partitions=partitions, replicas=min(3, len(cluster.brokers)))
    options = [word for each in ("share.auto.offset.reset=earliest", *settings) for word in ("--set", each)]
    done = cluster.run("config", "alter", "group", name, *options)
    require_equal(f"configuring {name}: {done.stderr}", done.returncode, 0)


def consume(cluster: Cluster, name: str, count: int) -> list[int]:
    done = cluster.run("consume", name, "--share", name, "--count", str(count), "--timeout", "60000", seconds=PATIENCE_S)
    require_equal(f"consume --share: {done.stderr}", (done.returncode, "acknowledgement failed" in done.stderr), (0, False))
    return [int(line) for line in done.stdout.split()]


@scenario(Tier.CI, settings=SETTINGS | MANY_SHARDS)
def a_share_group_goes_on_without_the_node_that_held_its_state(cluster: Cluster) -> list[str]:
    make_queue(cluster, "jobs", partitions=3)
    for partition in range(3):
        lines = "".join(f"{value}\n" for value in range(partition, 90, 3))
        require_equal("producing", topics.produce(cluster, "jobs", lines, "--partition", str(partition)), True)
    before = consume(cluster, "jobs", 40)
    cluster.wait_for_isr(STATE_TOPIC, 3)
    coordinator = cluster.wait_for_leader(STATE_TOPIC)
    require_equal("stopping the share coordinator", coordinator.stop(), True)
    cluster.wait_for_leader(STATE_TOPIC, other_than=coordinator)
    require_equal("the records", sorted(before + consume(cluster, "jobs", 50)), list(range(90)))
    return []


@scenario(Tier.CI, nodes="Rbc,Rb", settings=ONE_REPLICA)
def consume_exit_fails_while_a_partition_is_offline(cluster: Cluster) -> list[str]:
    first, second = cluster.nodes
    for name in ("__consumer_offsets", STATE_TOPIC):
        cluster.assign(name, [first.id])
    must(cluster, "topic", "create", "jobs", "--replica-assignment", f"{first.id},{second.id}")
    must(cluster, "consume", "jobs", "--share", "jobs", "--exit")
    words = [cluster.binary, "consume", "jobs", "--share", "jobs", "--exit", "--timeout", "5000", "--bootstrap", first.address]
    with subprocess.Popen(words, stderr=subprocess.PIPE, text=True) as consumer:
        wait_until(lambda: bool(cluster.query("group", "describe", "jobs")[0]["members"]), "the consumer has joined")
        second.stop()
        said = consumer.communicate(timeout=PATIENCE_S)[1]
    require_equal("the exit code and the reason", (consumer.returncode, "may have more records" in said), (1, True))
    return []


def check_acknowledgement_types(cluster: Cluster, program: Client, name: str) -> None:
    make_queue(cluster, name)
    send(cluster, name, ["a", "b", "c"])
    program.ask(f"join {name} {name} {name} 0")
    require_equal(f"{name}: the first delivery", program.take(name), ["a/1", "b/1", "c/1"])
    require_equal(f"{name}: acknowledging", program.ask(f"acknowledge {name} accept release reject"), "ok")
    for count in range(2, 6):
        require_equal(f"{name}: a released record", program.take(name), [f"b/{count}"])
        require_equal(f"{name}: releasing", program.ask(f"acknowledge {name} release"), "ok")
    send(cluster, name, ["d"])
    require_equal(f"{name}: after the delivery limit", program.take(name), ["d/1"])
    require_equal(f"{name}: accepting", program.ask(f"acknowledge {name} accept"), "ok")
    program.ask(f"close {name}")


def check_record_limit(cluster: Cluster, program: Client, name: str) -> None:
    make_queue(cluster, name)
    send(cluster, name, range(100))
    program.ask(f"join {name} {name} {name} 1")
    for value in range(3):
        require_equal(f"{name}: record_limit", program.take(name), [f"{value}/1"])
        require_equal(f"{name}: accepting", program.ask(f"acknowledge {name} accept"), "ok")
    program.ask(f"close {name}")


def check_one_group(cluster: Cluster, programs: Sequence[Client]) -> None:
    make_queue(cluster, "all")
    for program in programs:
        program.ask("join all all all 0")
    got: list[list[str]] = [[] for _ in programs]
    sent, until = 0, time.monotonic() + PATIENCE_S
    while not all(got) or sum(map(len, got)) < sent:
        if time.monotonic() > until:
            raise RuntimeError(f"of {sent} records the members got {[len(each) for each in got]}")
        if not all(got):
            send(cluster, "all", range(sent, sent + 5))
            sent += 5
        for program, records in zip(programs, got, strict=True):
            if polled := program.ask("poll all 200").split():
                records += polled
                require_equal("accepting", program.ask("acknowledge all accept"), "ok")
    require_equal("one group of three libraries", sorted(each for records in got for each in records), sorted(f"{i}/1" for i in range(sent)))


def check_locks(cluster: Cluster, java: Client, other: Client) -> None:
    make_queue(cluster, "locks", "share.record.lock.duration.ms=8000")
    send(cluster, "locks", ["kept", "lost"])
    java.ask("join slow locks locks 0")
    require_equal("the first delivery", java.take("slow"), ["kept/1", "lost/1"])
    other.ask("join next locks locks 0")
    until = time.monotonic() + 12
    require_equal("releasing one", java.ask("acknowledge slow renew release"), "ok")
    require_equal("the released record", other.take("next"), ["lost/2"])
    while time.monotonic() < until:
        require_equal("a renewed record", java.take("slow")[0], "kept/1")
        require_equal("renewing", java.ask("acknowledge slow renew accept"), "ok")
        time.sleep(1)
    require_equal("acknowledging after the lock has expired", other.ask("acknowledge next accept") != "ok", True)
    java.process.kill()
    while "kept/2" not in other.take("next"):
        other.ask("acknowledge next accept")


@scenario(Tier.PRODUCT, needs=[Need.KAFKA, Need.GO], nodes="Rbc", settings=SETTINGS, prepare=prepare_clients, seconds=900)
def share_consumers_of_three_libraries(cluster: Cluster) -> list[str]:
    with client(cluster, "java") as java, client(cluster, "franz-go") as go, client(cluster, "librdkafka") as rdkafka:
        for name, program in {"java": java, "go": go, "rdkafka": rdkafka}.items():
            check_acknowledgement_types(cluster, program, name)
        check_record_limit(cluster, java, "java-limit")
        check_record_limit(cluster, go, "go-limit")
        check_one_group(cluster, [java, go, rdkafka])
        check_locks(cluster, java, rdkafka)
    return []


def move(cluster: Cluster, topic: str, to: Node) -> None:
    plan = cluster.folder / "plan.json"
    plan.write_text(f'{{"version": 1, "partitions": [{{"topic": "{topic}", "partition": 0, "replicas": [{to.id}]}}]}}')
    done = cluster.kafka("reassign.ReassignPartitionsCommand", "--reassignment-json-file", str(plan), "--execute")
    require_equal(f"moving {topic}: {done.stderr}", (done.returncode, cluster.wait_for_replicas(topic, [to.id])), (0, True))


@scenario(Tier.PRODUCT, nodes="Rbc,Ab", seconds=900, settings=SETTINGS | {
    "offsets.topic.replication.factor": "1",
    "share.coordinator.state.topic.replication.factor": "1",
    "share.coordinator.state.topic.min.isr": "1",
    "share.coordinator.snapshot.update.records.per.snapshot": "2",
})
def share_state_moves_between_ringmain_and_apache_kafka(cluster: Cluster) -> list[str]:
    """All four pairs of leader and share coordinator. One record stays unfinished, so the state has batches."""
    ours, theirs = cluster.brokers
    make_queue(cluster, "jobs", "share.delivery.count.limit=10")
    send(cluster, "jobs", ["stuck"])
    with client(cluster, "java") as java:
        java.ask("join first jobs jobs 0")
        require_equal("the first delivery", java.take("first"), ["stuck/1"])
        java.ask("close first")
        move(cluster, "jobs", ours)
        for count, (topic, node) in enumerate([(STATE_TOPIC, ours), (STATE_TOPIC, theirs), ("jobs", theirs), (STATE_TOPIC, ours)], 2):
            move(cluster, topic, node)
            send(cluster, "jobs", [count])
            java.ask(f"join m{count} jobs jobs 0")
            require_equal(f"after {topic} moved to {node.id}", java.take(f"m{count}"), [f"stuck/{count}", f"{count}/1"])
            require_equal("acknowledging", java.ask(f"acknowledge m{count} renew accept"), "ok")
            java.ask(f"close m{count}")
    return []


@scenario(Tier.PRODUCT, needs=[Need.KAFKA], settings=SETTINGS, seconds=900)
def java_follows_a_share_partitions_leader_and_kafkas_tool_manages_the_offsets(cluster: Cluster) -> list[str]:
    def tool(*words: str) -> str:
        done = cluster.kafka("consumer.group.ShareGroupCommand", "--group", "jobs", *words, seconds=PATIENCE_S)
        return " ".join((done.stdout + done.stderr).split())

    reset = ["--reset-offsets", "--topic", "jobs", "--to-earliest", "--execute"]
    make_queue(cluster, "jobs")
    send(cluster, "jobs", ["done"])
    with client(cluster, "java") as java:
        java.ask("join m jobs jobs 0")
        require_equal("before the change", (java.take("m"), java.ask("acknowledge m accept")), (["done/1"], "ok"))
        send(cluster, "jobs", ["held"])
        require_equal("a held record", java.take("m"), ["held/1"])
        cluster.wait_for_isr(STATE_TOPIC, 3)
        leader = cluster.wait_for_leader("jobs")
        leader.kill()
        cluster.wait_for_leader("jobs", other_than=leader)
        require_equal("acknowledging at a leader that is gone", java.ask("acknowledge m accept") != "ok", True)
        require_equal("after the change", (java.take("m"), java.ask("acknowledge m accept")), (["held/1"], "ok"))
        require_equal("the lag", tool("--describe").split()[-1], "0")
        require_equal("a reset with members", "not empty" in tool(*reset), True)
        java.ask("close m")
        tool(*reset)
        java.ask("join m jobs jobs 0")
        require_equal("after a reset", java.take("m"), ["done/1", "held/1"])
        java.ask("close m")
    require_equal("deleting the offsets", "Successful" in tool("--delete-offsets", "--topic", "jobs"), True)
    require_equal("deleting the group", "was successful" in tool("--delete"), True)
    return []


def use_dead_letter_queue(cluster: Cluster, group: str, queue: str, copies: str = "true") -> None:
    settings = ["share.auto.offset.reset=earliest", "share.delivery.count.limit=2", f"{DLQ}topic.name={queue}", f"{DLQ}copy.record.enable={copies}"]
    must(cluster, "config", "alter", "group", group, *(word for each in settings for word in ("--set", each)))
    require(cluster.wait_on_every_broker(lambda: queue in cluster.run("config", "describe", "group", group).stdout), "the group is configured")


def reject(cluster: Cluster, name: str, count: int) -> None:
    """`name` is both the topic and the group, here and below."""
    must(cluster, "consume", name, "--share", name, "--reject", "--count", str(count), "--timeout", "100000")


def letter(name: str, offset: int, content: str, count: int = 1, cause: str = REJECTED) -> str:
    headers = {"topic": name, "partition": 0, "offset": offset, "group": name, "delivery.count": count, "message": cause}
    return ",".join(f"__dlq.errors.{key}={value}" for key, value in headers.items()) + " " + content


def letters(cluster: Cluster, queue: str, count: int, content: str = "%v") -> list[str]:
    """Waits for so many different ones. A retry may have written one twice."""
    found: set[str] = set()

    def has_all() -> bool:
        found.update(map(str.strip, cluster.run("consume", queue, "--exit", "--format", f"%h {content}\\n").stdout.splitlines()))
        return len(found) >= count

    wait_until(has_all, f"{queue} has {count} dead letters")
    return sorted(found)


@scenario(Tier.CI, nodes="Rbc", settings=ONE_REPLICA | CREATES, start=False)
def dead_letters_of_a_single_node_need_no_login(cluster: Cluster) -> list[str]:
    secure(cluster, brokers="SASL_PLAINTEXT/PLAIN", controllers="PLAINTEXT")
    key, audit = "listener.name.broker.plain.sasl.jaas.config", cluster.node(1).folder / "audit.log"
    cluster.settings[key] = cluster.settings[key].replace('username="node" password="node-Secret-2"', "")
    cluster.settings["ringmain.audit.file"] = str(audit)
    cluster.start()
    cluster.create("jobs", replicas=1)
    use_dead_letter_queue(cluster, "jobs", "dlq.jobs")
    must(cluster, "produce", "jobs", text="0\n1\n")
    reject(cluster, "jobs", 2)
    require_equal("the dead letters", letters(cluster, "dlq.jobs", 2), [letter("jobs", i, str(i)) for i in range(2)])
    wait_until(lambda: '"resource_name":"dlq.jobs","rule":"DeadLetter"' in audit.read_text(), "the write is audited")
    return []


@scenario(Tier.CI, needs=[Need.MINIO], nodes="Rbc", settings=bucket.ALONE | ONE_REPLICA | CREATES, start=False)
def dead_letters_are_copied_from_remote_storage(cluster: Cluster) -> list[str]:
    with Minio(cluster.folder) as store:
        store.configure(cluster)
        cluster.start()
        cluster.create("jobs", *bucket.TIERED, "--config", "local.retention.bytes=1", replicas=1)
        bucket.fill(cluster, "jobs", range(4))
        wait_until(lambda: bucket.status_of(cluster, "jobs").get("local_start_offset", 0) >= 3, "the local segments are deleted")
        use_dead_letter_queue(cluster, "jobs", "dlq.jobs")
        reject(cluster, "jobs", 4)
        require_equal("the dead letters", letters(cluster, "dlq.jobs", 4), [letter("jobs", i, str(i)) for i in range(4)])
    return []


@scenario(Tier.PRODUCT, nodes="Rc,Rb,Ab", settings=ONE_REPLICA | CREATES | STABLE_LEADERS, seconds=900)
def dead_letters_of_a_java_consumer_equal_apache_kafkas(cluster: Cluster) -> list[str]:
    with client(cluster, "java") as java:
        for node in cluster.brokers:
            for copies, contents in {"true": ["2 k2 1 b", "2 k3 1 c"], "false": ["-1  -1"] * 2}.items():
                name = f"{node.plan.kind}-{copies}"
                cluster.assign(name, [node.id], "--config", "compression.type=zstd")
                use_dead_letter_queue(cluster, name, f"dlq.{name}", copies)
                must(cluster, "produce", name, "--key-separator", ":", "--header", "own=header", text="k1:a\nk2:b\nk3:c\n")
                java.ask(f"join m {name} {name} 0")
                require_equal("first", (java.take("m"), java.ask("acknowledge m accept reject release")), (["a/1", "b/1", "c/1"], "ok"))
                require_equal("second", (java.take("m"), java.ask("acknowledge m release")), (["c/2"], "ok"))
                expected = [letter(name, 1, contents[0]), letter(name, 2, contents[1], 2, EXCEEDED)]
                require_equal(name, letters(cluster, f"dlq.{name}", 2, "%K %k %S %v"), expected)
                java.ask("close m")
    cluster.excluded = cluster.brokers[1:]
    ours, theirs = (must(cluster, "config", "describe", "topic", name).replace(name, "") for name in ("dlq.R-true", "dlq.A-true"))
    return differences({"the settings of a created queue": (theirs, ours)})


@scenario(Tier.PRODUCT, nodes="Rbc,Ab,Rb,Rb", settings=ONE_IN_SYNC | STABLE_LEADERS, start=False, seconds=900)
def dead_letters_pass_between_ringmain_and_apache_kafka_on_a_secured_cluster(cluster: Cluster) -> list[str]:
    """Each writes to a queue that the other leads, and then completes the dead letters that the other has left."""
    secure(cluster, brokers="SASL_SSL/SCRAM-SHA-512", controllers="SSL")
    cluster.start()
    cluster.assign("dlq.offline", [4], *IS_QUEUE)
    require(cluster.node(4).stop(), "the queue's only replica stops")
    cluster.excluded = [cluster.node(4)]
    for name, leader, successor in (("ours", 3, 2), ("theirs", 2, 1)):
        queue = f"dlq.{name}"
        cluster.assign(name, [leader, successor])
        cluster.assign(queue, [successor], *IS_QUEUE)
        use_dead_letter_queue(cluster, name, queue)
        send(cluster, name, ["a"])
        reject(cluster, name, 1)
        require_equal(queue, letters(cluster, queue, 1), [letter(name, 0, "a")])
        use_dead_letter_queue(cluster, name, "dlq.offline")
        send(cluster, name, ["b"])
        cluster.wait_for_isr(STATE_TOPIC, len(cluster.brokers) - len(cluster.excluded))
        reject(cluster, name, 1)
        cluster.node(leader).kill()  # Apache Kafka would give up after about 15 seconds
        cluster.excluded.append(cluster.node(leader))
        cluster.wait_for_leader(name, other_than=cluster.node(leader), seconds=120)
        use_dead_letter_queue(cluster, name, queue)
        send(cluster, name, ["c"])
        require_equal("the next record", must(cluster, "consume", name, "--share", name, "--count", "1").strip(), "c")
        require_equal(f"{queue} with a new leader", letters(cluster, queue, 2), [letter(name, 0, "a"), letter(name, 1, "b")])
    return []


if __name__ == "__main__":
    serve_librdkafka(sys.argv[1])
