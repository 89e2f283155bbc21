"""Ringmain's controllers decide for Apache's brokers."""

from __future__ import annotations

import subprocess
import time

from quorum import change, holds, in_step, leader_among, leads, led_by, register, tell
from stage import Stage, Tier, beside, same, test, until, within
from tap import Exchange, Gate
from topic import Topic, call

from tests.harness import wire
from tests.harness.nodes import Node
from tests.harness.wire import Code, Fields


def image(broker: Node) -> list[Fields]:
    topics = call(broker, "DescribeTopicPartitions")["Topics"]
    brokers = call(broker, "DescribeCluster", IncludeFencedBrokers=True)["Brokers"]
    return [*topics, *sorted(brokers, key=lambda each: each["BrokerId"])]


@test(Tier.PRODUCT)
def kafka_replays_our_metadata_log(stage: Stage) -> None:
    ours, other, theirs = stage.cast("Rbc,Rb,Abc", dynamic=1)
    stage.up(ours, other)
    topic = Topic(stage, ours, other, partitions=5, configs=("min.insync.replicas=2",))
    topic.hand_to(other, ours)
    Topic(stage, ours, name="gone")
    stage.run("topic", "delete", "gone")
    other.stop()
    other.start()
    other.kill()
    until(lambda: stage.alive() == [ours.id])
    theirs.start()
    Topic(stage, theirs, ours, name="led")
    in_step(ours, theirs)
    until(lambda: image(ours) == image(theirs))
    began = time.monotonic()
    assert theirs.stop()
    beats = [e for e in stage.control.seen("BrokerHeartbeat", theirs.id, began) if e.request["WantShutDown"]]
    within(next(e.answered for e in beats if e.answer["ShouldShutDown"]) - beats[0].asked, 0, 2.5)


@test(Tier.PRODUCT)
def large_topic_is_created_atomically(stage: Stage) -> None:
    *controllers, broker = stage.cast("Rc,Rc,Rc,Ab")
    stage.up()

    def partitions_after_a_kill(name: str, is_copied: bool) -> int:
        leader = until(lambda: leader_among(*controllers))
        others = [node for node in controllers if node is not leader]
        stage.control.after["Fetch"] = Gate(lambda e: not is_copied and name.encode() in e.reply)
        beside(lambda: tell(leader, "CreateTopics", **wire.one(Name=name, NumPartitions=5000, ReplicationFactor=1)))
        until(lambda: holds(others[0] if is_copied else leader, name.encode()))
        leader.kill()
        until(lambda: any(map(change, others)))
        leader.start()
        if is_copied:  # Apache Kafka applies no later change until it has created all logs
            until(lambda: len(list(broker.data.glob(f"{name}-*"))) == 5000, 240)
        Topic(stage, broker, name=f"after-{is_copied}")
        return len(call(broker, "Metadata", Topics=[{"Name": name}], AllowAutoTopicCreation=False)["Partitions"])

    same([partitions_after_a_kill("never-copied", False), partitions_after_a_kill("once-copied", True)], [0, 5000])
    broker.kill()


@test(Tier.PRODUCT)
def acknowledged_isr_change_survives_failover(stage: Stage) -> None:
    *controllers, leader, follower = stage.cast("Rc,Rc,Rc,Ab,Rb")
    stage.up()
    topic = Topic(stage, leader)

    def kill_who_answers(exchange: Exchange) -> None:
        stage.node(exchange.receiver).kill()
        stage.control.before["AlterPartition"] = Gate()

    stage.control.after["AlterPartition"] = kill_who_answers
    topic.reassign(leader, leader, follower)
    until(lambda: not all(node.is_running() for node in controllers))
    Topic(stage, follower, name="after")
    same((stage.control.codes("AlterPartition"), topic.state(follower)["IsrNodes"]), ([0], [leader.id, follower.id]))


@test(Tier.PRODUCT)
def cancelled_reassignment_leaves_nothing(stage: Stage) -> None:
    leader, quick, slow = stage.cast("Rbc,Ab,Rb")
    stage.up()
    topic = Topic(stage, leader)
    topic.write(leader, 3)
    stage.data.before["Fetch"] = Gate(lambda e: e.sender == slow.id)
    topic.reassign(leader, quick, slow)
    topic.wait_for_isr(leader, quick)
    until((slow.data / "t-0").exists)
    before = topic.state(leader)["LeaderEpoch"]
    topic.reassign(leader)
    topic.wait_for_isr(leader)
    same((topic.state(leader)["ReplicaNodes"], topic.state(leader)["LeaderEpoch"]), ([leader.id], before + 1))
    until(lambda: not any((node.data / "t-0").exists() for node in (quick, slow)), 15)


@test(Tier.PRODUCT)
def fenced_old_broker_blocks_a_feature_upgrade(stage: Stage) -> None:
    (controller,) = stage.cast("Rc")
    controller.lose_disk()
    stage.format(controller, "--feature", "transaction.version=1")
    led_by(stage, controller)
    register(controller, 100, {"transaction.version": 1})
    updates = [{"Feature": "transaction.version", "MaxVersionLevel": 2}]
    same(tell(controller, "UpdateFeatures", FeatureUpdates=updates)["ErrorCode"], Code.INVALID_UPDATE_VERSION)
    same(tell(controller, "UnregisterBroker", BrokerId=100)["ErrorCode"], 0)
    same(tell(controller, "UpdateFeatures", FeatureUpdates=updates)["ErrorCode"], 0)
    assert leads(controller)


@test(Tier.PRODUCT)
def leadership_returns_to_the_preferred_replica(stage: Stage) -> None:
    ours, theirs = stage.cast("Rbc,Ab", {"leader.imbalance.check.interval.seconds": "2"})
    stage.up()
    topic = Topic(stage, theirs, ours)
    theirs.stop()
    same(topic.state(ours)["LeaderId"], ours.id)
    theirs.start()
    topic.wait_for_isr(ours, theirs)
    until(lambda: topic.state(ours)["LeaderId"] == theirs.id, 5)


@test(Tier.CI)
def node_that_drops_its_broker_role_is_fenced_at_once(stage: Stage) -> None:
    node, other = stage.cast("Rbc,Rb")
    del node.settings["advertised.listeners"]  # a tap would not refuse
    stage.up()
    topic = Topic(stage, node, other)
    until(lambda: topic.state(other)["ErrorCode"] == 0)
    node.kill()
    node.plan.roles = "c"
    node.start()
    until(lambda: topic.state(other)["LeaderId"] == other.id, 4)


@test(Tier.PRODUCT)
def drain_through_a_broker_with_late_metadata_keeps_the_replication_factor(stage: Stage) -> None:
    first, late, drained = stage.cast("Rbc,Rb,Rb")
    stage.up()
    stage.assign("t", [drained.id], partitions=8)
    until(lambda: call(late, "DescribeTopicPartitions")["Topics"])
    stage.control.after["Fetch"] = lambda e: time.sleep(0.4 if e.sender == late.id else 0)
    words = [stage.binary, "cluster", "drain", str(drained.id), "--execute", "--bootstrap", late.address]
    subprocess.run(words, check=True, stdout=subprocess.DEVNULL, timeout=120)
    replicas = [each["ReplicaNodes"] for each in call(first, "DescribeTopicPartitions")["Topics"][0]["Partitions"]]
    same(sorted(replicas), [[first.id]] * 4 + [[late.id]] * 4)
