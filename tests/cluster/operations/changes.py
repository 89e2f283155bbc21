"""What the nodes' logs say about changes and rebalances, the dynamic log level, and the commands that end transactions."""

from __future__ import annotations

import signal
import socket

from tests.harness import frames, wire
from tests.harness.checks import difference, must, wait_until
from tests.harness.groups import SETTINGS, TYPES, Member, ask, classic_join, coordinator_of, join
from tests.harness.monitoring import PATIENCE_S, SMALL, metrics, open_metrics_ports
from tests.harness.nodes import Cluster, Node, wait_for
from tests.harness.scenario import Need, Tier, scenario
from tests.harness.secure import secure


def missing(node: Node, *parts: str) -> list[str]:
    """A problem unless one line of the node's log has all the parts."""
    is_logged = wait_for(lambda: any(all(part in line for part in parts) for line in node.log().splitlines()), PATIENCE_S)
    return [] if is_logged else [f"node {node.id} has no line with {parts}"]


@scenario(Tier.CI, nodes="Rc,Rb,Rb", start=False)
def forwarded_changes_name_their_user(cluster: Cluster) -> list[str]:
    security = secure(cluster, "SASL_PLAINTEXT/PLAIN", "PLAINTEXT")
    cluster.start()
    controller, broker, other = cluster.nodes
    cluster.create("orders", replicas=2)
    # A broker logs the difference between two images, so it must have fetched each change before the next one is made.
    problems = missing(broker, "a topic was created", "topic=orders")
    must(cluster, "config", "alter", "topic", "orders", "--set", "retention.ms=168")
    setting = 'resource=topic name=orders key=retention.ms old=default new="168"'
    problems += missing(controller, setting, 'user="admin"') + missing(broker, setting, "cause=metadata")
    must(cluster, "topic", "delete", "orders")
    problems += missing(controller, "a topic was deleted", 'user="admin"') + missing(broker, "a topic was deleted", "topic=orders")
    problems += difference("the controller's lines about the setting", controller.log().count(setting), 1)

    must(cluster, "config", "alter", "broker", str(broker.id), "--set", "ringmain.log.level=error")
    problems += missing(broker, 'key=ringmain.log.level old=default new="error"')
    cluster.create("later", replicas=2)
    problems += missing(other, "a topic was created", "topic=later")
    problems += difference("a broker at level error logs a new topic", "topic=later" in broker.log(), False)

    other.settings |= {"ringmain.log.level": "debug", "num.partitions": "7", "ssl.key.password": "swordfish"}
    other.write_properties()
    other.signal(signal.SIGHUP)
    problems += missing(other, 'resource=file key=ringmain.log.level old="info" new="debug" cause=SIGHUP')
    problems += missing(other, "resource=file key=num.partitions", 'new="7"') + missing(other, "key=ssl.key.password", "new=hidden")
    return problems + security.leaks() + difference("the password is logged", "swordfish" in other.log(), False)


@scenario(Tier.CI, nodes="Rbc", settings=SMALL, start=False)
def values_without_their_full_effect_are_accepted_with_a_warning(cluster: Cluster) -> list[str]:
    node, problems = cluster.node(1), []
    open_metrics_ports(cluster)
    cluster.start()
    for setting, warning in (("ringmain.balancer.exclude.topic.prefixes=logs.*", "matches no topic"),
                             ("ringmain.broker.max.replicas=200000", "the limit is 100000")):
        done = cluster.run("config", "alter", "broker", "", "--set", setting)
        problems += difference(f"the exit code and the warning for {setting}", (done.returncode, warning in done.stderr), (0, True))
        problems += missing(node, "level=warn", warning)
    problems += difference("the warnings about the pattern", node.log().count("matches no topic"), 1)
    return problems + difference("the limit", metrics(node)["ringmain_replica_limit"], 100000)


@scenario(Tier.PRODUCT, needs=[Need.KAFKA], nodes="Rc,Rb,Rb")
def kafka_configs_sets_the_root_logger(cluster: Cluster) -> list[str]:
    def configs(node: int, *words: str) -> str:
        return cluster.kafka("ConfigCommand", "--broker-logger", str(node), *words).stdout

    configs(2, "--alter", "--add-config", "root=DEBUG")
    problems = difference("the changed broker", "root=DEBUG" in configs(2, "--describe"), True)
    problems += difference("the other broker", "root=INFO" in configs(3, "--describe"), True)
    return problems + missing(cluster.node(2), "resource=broker-logger", 'old="info" new="debug"', "adminclient")


@scenario(Tier.CI, needs=[Need.KAFKA], settings={**SMALL, "transaction.partition.verification.enable": "false"})
def transactions_are_found_in_all_topics_and_terminated(cluster: Cluster) -> list[str]:
    def write(topic: str, partition: int, producer: int, epoch: int) -> None:
        def is_written() -> bool:
            leader = cluster.wait_for_leader(topic, partition)
            with socket.create_connection((leader.host, leader.port), PATIENCE_S) as connection:
                return frames.produce(connection, topic, [partition], frames.batch(b"v", (producer, epoch, 0), 0x10), -1, "job") == [0]

        wait_until(is_written, "a transactional batch is written")

    def begin() -> wire.Fields:
        """Opens a transaction on a-0, and returns its producer. Only the coordinator accepts the requests."""
        accepted: list[tuple[Node, wire.Fields]] = []

        def has_producer() -> bool:
            cluster.run("txn", "describe", "job")  # creates the coordinator's topic
            body = {"TransactionalId": "job", "TransactionTimeoutMs": 600000}
            responses = ((node, wire.call((node.host, node.port), "InitProducerId", body, 4)) for node in cluster.brokers)
            accepted.extend(pair for pair in responses if pair[1]["ErrorCode"] == 0)
            return bool(accepted)

        wait_until(has_producer, "InitProducerId succeeds")
        node, producer = accepted[0]
        fields = {"TransactionalId": "job", "Topics": [{"Name": "a", "Partitions": [0]}]}
        request = fields | {name: producer[name] for name in ("ProducerId", "ProducerEpoch")}

        def is_open() -> bool:
            wire.call((node.host, node.port), "AddPartitionsToTxn", {"V3AndBelow" + key: request[key] for key in request}, 3)
            return bool(cluster.query("txn", "describe", "job")[0]["state"] == "Ongoing")

        wait_until(is_open, "the transaction is open")
        return producer

    def hanging() -> list[tuple[str, int, int]]:
        return sorted((one["topic"], one["partition"], one["producer_id"]) for one in cluster.query("txn", "find-hanging"))

    for topic in ("a", "b"):
        cluster.create(topic, partitions=4)
    job = begin()
    write("a", 0, job["ProducerId"], job["ProducerEpoch"])
    write("a", 3, 4711, 0)
    write("b", 2, 4712, 0)
    problems = difference("hanging transactions", hanging(), [("a", 3, 4711), ("b", 2, 4712)])
    problems += difference("the terminated transaction", cluster.query("txn", "terminate", "job")[0]["previous_state"], "Ongoing")
    after = cluster.query("txn", "describe", "job")[0]
    problems += difference("it is over and fenced", (after["running_ms"], after["producer_epoch"] > job["ProducerEpoch"]), (None, True))
    problems += difference("a mistyped id fails", cluster.run("txn", "terminate", "jbo").returncode, 1)
    problems += difference("the ids", [one["id"] for one in cluster.query("txn", "list")], ["job"])
    must(cluster, "txn", "abort-hanging", "b")
    return problems + difference("what still hangs", hanging(), [("a", 3, 4711)])


@scenario(Tier.CI, needs=[Need.KAFKA], settings={**SETTINGS, "group.initial.rebalance.delay.ms": "0"}, start=False)
def groups_log_who_changed_them(cluster: Cluster) -> list[str]:
    open_metrics_ports(cluster)
    cluster.start()
    cluster.create("orders", partitions=2, replicas=1)
    who, problems = ('client="test"', 'host="/127.'), []
    for kind in TYPES:
        member = Member(coordinator_of(cluster, kind), kind, kind, "m1")
        member.wait_for_holdings(4 if kind == "streams" else 2)
        member.epoch = -1
        member.beat()
        for reason in ("a member joined", "a member left"):
            problems += missing(member.node, f"group={kind} ", f'type={kind} reason="{reason}" member="m1"', *who)

    ask(cluster, "regex", "ConsumerGroupHeartbeat", join("m2", SubscribedTopicRegex="ord.*"))
    problems += missing(coordinator_of(cluster, "regex"), "group=regex ", 'regular expression" member="m2"', *who)

    node = coordinator_of(cluster, "classic")
    joined = ask(cluster, "classic", "JoinGroup", classic_join("", ["orders"], []) | {"GroupInstanceId": "i", "Reason": 'it "began"'})
    ask(cluster, "classic", "SyncGroup", {name: joined[name] for name in ("MemberId", "GenerationId", "ProtocolType", "ProtocolName")})
    ask(cluster, "classic", "LeaveGroup", {"Members": [{"MemberId": joined["MemberId"], "Reason": "it ended"}]})
    problems += missing(node, f'type=classic reason="a member joined" member="{joined["MemberId"]}"', *who, r'client_reason="it \"began\""')
    problems += missing(node, 'type=classic reason="a member left"', *who, 'client_reason="it ended"')
    problems += difference("classic rebalances", metrics(node)['ringmain_group_rebalances_total{type="classic"}'], 1)

    node = coordinator_of(cluster, "assigned")
    for offset in (5, 9, 2):
        partitions = [{"PartitionIndex": 0, "CommittedOffset": offset}]
        ask(cluster, "assigned", "OffsetCommit", {"Topics": [{"Name": "orders", "Partitions": partitions}]}, 8)
    problems += missing(node, "group=assigned topic=orders partition=0 old=9 new=2", 'client="test"')
    problems += difference("lines about a consumer that assigns its partitions", node.log().count("group=assigned"), 1)

    must(cluster, "produce", "orders", "--partition", "0", text="a\nb\n")
    for group in ("classic", "share"):
        node = coordinator_of(cluster, group)
        must(cluster, "group", "reset-offsets", group, "--topic", "orders", "--to-offset", "1")
        must(cluster, "group", "delete-offsets", group, "--topic", "orders")
        must(cluster, "group", "delete", group)
        problems += missing(node, "a group's offset was reset", f"group={group} topic=orders partition=0 new=1", 'client="ringmain"')
        problems += missing(node, "committed offsets were deleted", f"group={group} topic=orders", 'client="ringmain"')
        problems += missing(node, "a group was deleted", f"group={group} ", 'client="ringmain"')
    return problems
