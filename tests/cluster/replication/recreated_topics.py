"""What producers meet when a topic is deleted and created again. Each scenario asserts what Apache Kafka does, and runs on Ringmain too.

Only Kafka's producers get stuck on the leader epoch of a deleted topic. The other scenario is the evidence for an exception in
the simulated producers' checks (tests/sim/clients/batches.c)."""

from __future__ import annotations

import socket
import subprocess
from collections.abc import Sequence
from pathlib import Path

from tests.harness import frames, wire
from tests.harness.checks import PATIENCE, difference, require, require_equal, wait_until
from tests.harness.nodes import JAVA, STABLE_LEADERS, TOP, Cluster, Node, end_with_parent, process_of
from tests.harness.programs import compile_java, librdkafka_python
from tests.harness.scenario import Need, Tier, scenario
from tests.harness.wire import Code, Fields
from tests.peers.tap import Exchange, Tap, Traffic

TOPIC = "recreated"
OUT_OF_ORDER_SEQUENCE_NUMBER = 45
# The broker that is cut off from the controller stays unfenced for longer than a scenario may take.
NO_FENCING = dict.fromkeys(STABLE_LEADERS, "600000")
NO_LEADER = {"LeaderId": -1, "LeaderEpoch": -1}
# A producer is stuck if it has got this many refusals, and as many Metadata responses, since every broker has had the new topic.
STUCK_COUNT = 20


def connect(node: Node) -> socket.socket:
    return socket.create_connection((node.host, node.port), PATIENCE)


def ask(node: Node, api: str, body: Fields, version: int | None = None) -> Fields:
    return wire.call((node.host, node.port), api, body, version)


def describe(node: Node, topic: str = TOPIC) -> Fields:
    return ask(node, "Metadata", {"Topics": [{"Name": topic}], "AllowAutoTopicCreation": False})


def create(node: Node, replicas: Sequence[int], topic: str = TOPIC) -> bytes:
    """Returns the topic's id when this node knows it."""
    wanted = {"Name": topic, "NumPartitions": -1, "ReplicationFactor": -1, "Assignments": [{"BrokerIds": replicas}]}
    created = ask(node, "CreateTopics", {"Topics": [wanted], "timeoutMs": PATIENCE * 1000})
    require_equal(f"the error of creating {topic}", created["ErrorCode"], 0)
    wait_until(lambda: describe(node, topic)["TopicId"] == created["TopicId"], f"node {node.id} knows {topic}")
    return bytes(created["TopicId"])


def recreate(node: Node, old_id: bytes, replicas: Sequence[int]) -> bytes:
    deleted = ask(node, "DeleteTopics", {"Topics": [{"Name": None, "TopicId": old_id}], "TimeoutMs": PATIENCE * 1000})
    require_equal("the error of deleting the topic", deleted["ErrorCode"], 0)
    return create(node, replicas)


def produce_request(topic_id: bytes, producer: tuple[int, int, int] = (-1, -1, -1)) -> Fields:
    """Versions before 13 carry the topic's name, and the others its id."""
    records = frames.batch(producer=producer)
    return wire.one(Name=TOPIC, TopicId=topic_id, Acks=-1, TimeoutMs=PATIENCE * 1000, Records=records)


def new_producer(node: Node) -> tuple[int, int]:
    """Its id and its epoch."""
    granted: Fields = {}

    def is_granted() -> bool:
        granted.update(ask(node, "InitProducerId", {"TransactionalId": None}))
        return bool(granted["ErrorCode"] == 0)

    wait_until(is_granted, f"node {node.id} gives out a producer id")
    return granted["ProducerId"], granted["ProducerEpoch"]


def wait_until_leading(node: Node, topic_id: bytes) -> None:
    """It writes one record to find out."""
    wait_until(lambda: ask(node, "Produce", produce_request(topic_id), 13)["ErrorCode"] == 0, f"node {node.id} accepts a record")


# ---- a broker that lags ------------------------------------------------------------------------------------------------


class LaggingBroker:
    """The new topic's leader is cut off from the controller. It still follows the deleted topic, whose leader epoch is higher.

    The producers reach both brokers through taps. Until catch_up, all their Metadata responses come from the other broker, as if
    they had always chosen it. A response with the deleted topic's id would reset their leader epoch."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster, self.traffic = cluster, Traffic()
        self.old_leader, self.new_leader = cluster.brokers
        self.bootstrap = self._tap(self.old_leader)
        self._tap(self.new_leader)
        self.traffic.after["Metadata"] = self._replace_stale_metadata
        cluster.settings["transaction.state.log.num.partitions"] = "1"
        cluster.format_options = ["--feature", "transaction.version=1"]
        cluster.start()
        create(self.old_leader, [self.old_leader.id], "__transaction_state")
        old_id = create(self.old_leader, [self.new_leader.id, self.old_leader.id])
        old_epoch = self._move_leadership(old_id)
        self.names_old_leader = self.new_leader.plan.kind == "A"
        hint = {"LeaderId": self.old_leader.id, "LeaderEpoch": old_epoch} if self.names_old_leader else NO_LEADER
        self.stale_refusal = (Code.NOT_LEADER_OR_FOLLOWER, hint)
        self.outcome_without_id = "stuck" if self.names_old_leader else "delivered"
        new_producer(self.new_leader)  # it gets a block of producer ids while it can
        cluster.cut_off(self.new_leader)
        self.new_id = recreate(self.old_leader, old_id, [self.new_leader.id])
        require_equal("the topic's id at the lagging broker", describe(self.new_leader)["TopicId"], old_id)
        require(describe(self.old_leader)["LeaderEpoch"] < old_epoch, "the new topic has a lower leader epoch")

    def _tap(self, node: Node) -> str:
        """Returns the address that the node advertises. A request's sender is a producer's pid, or 0."""
        tap = Tap(self.traffic, node.id, (node.host, node.port), lambda near, far: process_of(near, far, self._producer_pids()))
        controller = f",CONTROLLER://{node.host}:{node.advertised_port}" * node.is_controller
        node.settings["advertised.listeners"] = f"PLAINTEXT://{tap.address}{controller}"
        return tap.address

    def _producer_pids(self) -> list[int]:
        return [process.pid for process in self.cluster.loads]

    def _replace_stale_metadata(self, exchange: Exchange) -> None:
        if exchange.sender != 0 and exchange.receiver == self.new_leader.id:
            with connect(self.old_leader) as connection:
                frames.send(connection, exchange.frame)
                exchange.reply = frames.receive(connection)

    def _move_leadership(self, topic_id: bytes) -> int:
        """Returns the new leader epoch."""
        replicas = [self.old_leader.id, self.new_leader.id]
        moved = ask(self.old_leader, "AlterPartitionReassignments", wire.one(Name=TOPIC, Replicas=replicas))
        require_equal("the error of reordering the replicas", moved["ErrorCode"], 0)

        def is_elected() -> bool:
            ask(self.old_leader, "ElectLeaders", {"TopicPartitions": [{"Topic": TOPIC, "Partitions": [0]}]})
            return all(describe(node).get("LeaderId") == self.old_leader.id for node in self.cluster.brokers)

        wait_until(is_elected, "both brokers know the preferred leader")
        wait_until_leading(self.old_leader, topic_id)  # with acks=all, so the other broker follows
        return int(describe(self.new_leader)["LeaderEpoch"])

    def start(self, command: Sequence[str | Path]) -> subprocess.Popen[str]:
        with (self.cluster.folder / "producers.log").open("a") as log:
            producer = subprocess.Popen(command, stdout=log, stderr=log, text=True, preexec_fn=end_with_parent)
        self.cluster.loads.append(producer)
        return producer

    def responses(self, producer: subprocess.Popen[str], api: str, since: int = 0) -> list[Exchange]:
        return [each for each in self.traffic.exchanges[since:] if (each.sender, each.api) == (producer.pid, api) and each.reply]

    def wait_for_refusal(self, producer: subprocess.Popen[str], node: Node) -> Exchange:
        def refusals() -> list[Exchange]:
            return [each for each in self.responses(producer, "Produce") if each.receiver == node.id and each.answer["ErrorCode"]]

        wait_until(refusals, f"node {node.id} refuses the producer's batch")
        return refusals()[0]

    def catch_up(self) -> None:
        self.cluster.heal(self.new_leader)
        wait_until_leading(self.new_leader, self.new_id)
        del self.traffic.after["Metadata"]

    def outcome(self, producer: subprocess.Popen[str]) -> str:
        """After catch_up."""
        since = len(self.traffic.exchanges)

        def is_stuck() -> bool:
            refusals = [each for each in self.responses(producer, "Produce", since) if each.receiver == self.old_leader.id]
            return min(len(refusals), len(self.responses(producer, "Metadata", since))) >= STUCK_COUNT

        wait_until(lambda: producer.poll() is not None or is_stuck(), "the producer ends or is stuck")
        return {None: "stuck", 0: "delivered"}.get(producer.poll(), "failed")


def refusal(response: Fields) -> tuple[int, Fields]:
    return response["ErrorCode"], response["CurrentLeader"]


@scenario(Tier.PRODUCT, nodes="Abc,Ab", settings=NO_FENCING, start=False, proxies=True)
@scenario(Tier.CI, needs=[Need.KAFKA], nodes="Rbc,Rb", settings=NO_FENCING, start=False, proxies=True)
def java_meets_a_broker_that_knows_only_the_deleted_topic(cluster: Cluster) -> list[str]:
    """With transaction.version 1, a transactional Java producer uses Produce version 11, and an idempotent one version 13."""
    java = [*JAVA[:-1], f"{JAVA[-1]}:{compile_java(cluster, 'OneRecord')}", "OneRecord"]
    lagging = LaggingBroker(cluster)
    stale, unknown = lagging.stale_refusal, (Code.UNKNOWN_TOPIC_ID, NO_LEADER)
    problems = []
    for version, expected in {10: stale, 11: stale, 12: stale, 13: unknown}.items():
        response = ask(lagging.new_leader, "Produce", produce_request(lagging.new_id), version)
        problems += difference(f"the response to version {version}", refusal(response), expected)

    transactional = [*java, lagging.bootstrap, TOPIC, "payments"]
    by_name, by_id = lagging.start(transactional), lagging.start([*java, lagging.bootstrap, TOPIC])
    for producer, version, expected in ((by_name, 11, stale), (by_id, 13, unknown)):
        first = lagging.wait_for_refusal(producer, lagging.new_leader)
        problems += difference("Java's version and its first refusal", (first.version, refusal(first.answer)), (version, expected))
    if lagging.names_old_leader:
        lagging.wait_for_refusal(by_name, lagging.old_leader)
    lagging.catch_up()
    problems += difference("the producer with version 13", lagging.outcome(by_id), "delivered")
    problems += difference("the producer with version 11", lagging.outcome(by_name), lagging.outcome_without_id)
    by_name.kill()
    return problems + difference("that producer after a restart", lagging.outcome(lagging.start(transactional)), "delivered")


@scenario(Tier.PRODUCT, nodes="Abc,Ab", settings=NO_FENCING, start=False, proxies=True, prepare=librdkafka_python)
@scenario(Tier.CI, needs=[Need.KAFKA], nodes="Rbc,Rb", settings=NO_FENCING, start=False, proxies=True, prepare=librdkafka_python)
def librdkafka_meets_a_broker_that_knows_only_the_deleted_topic(cluster: Cluster) -> list[str]:
    lagging = LaggingBroker(cluster)
    command: list[str | Path] = [librdkafka_python(), TOP / "tests/cluster/clients/counting_producer.py", "librdkafka"]
    command += [lagging.bootstrap, TOPIC, "1", "1", "1", "enable.idempotence=true", "retry.backoff.max.ms=100"]  # one record
    producer = lagging.start(command)
    first = lagging.wait_for_refusal(producer, lagging.new_leader)
    problems = difference("librdkafka's version and its first refusal", (first.version, refusal(first.answer)), (10, lagging.stale_refusal))
    if lagging.names_old_leader:
        lagging.wait_for_refusal(producer, lagging.old_leader)
    lagging.catch_up()
    return problems + difference("the producer", lagging.outcome(producer), lagging.outcome_without_id)


# ---- a batch that is overtaken -----------------------------------------------------------------------------------------


@scenario(Tier.PRODUCT, nodes="Abc")
@scenario(Tier.CI, needs=[Need.KAFKA], nodes="Rbc")
def a_batch_with_the_id_of_a_deleted_topic_is_overtaken(cluster: Cluster) -> list[str]:
    """A producer that has not got the response to a batch learns the new topic's id, and sends its next batch on the same connection."""
    node = cluster.brokers[0]
    old_id = create(node, [node.id])
    wait_until_leading(node, old_id)
    producer = new_producer(node)

    def batch(topic_id: bytes, sequence: int) -> Fields:
        return produce_request(topic_id, (*producer, sequence))

    require_equal("the error of the first batch", ask(node, "Produce", batch(old_id, 0), 13)["ErrorCode"], 0)
    new_id = recreate(node, old_id, [node.id])
    with connect(node) as connection:
        wait_until(lambda: frames.latest(connection, TOPIC, [0]) == {0: (0, 0)}, "the node leads the new, empty topic")
        for sequence, topic_id in ((1, old_id), (2, new_id)):
            frames.send(connection, wire.pack("Produce", "Request", 13, sequence, batch(topic_id, sequence)))
        responses = [wire.unpack("Produce", "Response", 13, frames.receive(connection)) for _ in range(2)]
    responses += [ask(node, "Produce", batch(new_id, sequence), 13) for sequence in (1, 2)]
    found = [(response["ErrorCode"], response["BaseOffset"]) for response in responses]
    expected = [(Code.UNKNOWN_TOPIC_ID, -1), (0, 0), (OUT_OF_ORDER_SEQUENCE_NUMBER, -1), (0, 0)]
    return difference("the errors and offsets of both batches and of their retries", found, expected)
