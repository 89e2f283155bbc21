"""Ringmain's brokers register, beat and forward under Apache's controllers."""

from __future__ import annotations

import io
import shutil
import time

from logs import log_of
from quorum import leader_among, led_by, tell
from stage import Stage, Tier, beside, directory_of, same, test, until, within
from tap import Gate, lose
from topic import SHORT_SESSIONS, Topic, call

from tests.harness import wire
from tests.harness.nodes import Node
from tests.harness.wire import Code, Fields


def registration(stage: Stage, broker: Node) -> Fields:
    """The last that was taken, with its answer."""
    taken = [e for e in stage.control.seen("BrokerRegistration", broker.id) if e.answer.get("ErrorCode") == 0]
    return taken[-1].request | taken[-1].answer


@test(Tier.CI)
def clients_are_not_served_before_unfencing(stage: Stage) -> None:
    controller, broker = stage.cast("Ac,Rb")
    led_by(stage, controller)
    stage.control.after["BrokerRegistration"] = lambda e: len(stage.control.seen(e.api)) > 1 or lose(e)
    stage.control.before["BrokerHeartbeat"] = gate = Gate(lambda e: not e.request["WantFence"])
    broker.launch()
    until(lambda: gate.held)
    first, second = stage.control.seen("BrokerRegistration")
    within(gate.held[0].asked - second.asked, 0, 3)
    same({second.answer["BrokerEpoch"], gate.held[0].request["BrokerEpoch"]}, {first.answer["BrokerEpoch"]})
    assert not broker.responds()
    gate.open()
    until(lambda: stage.alive() == [broker.id], 5)


@test(Tier.PRODUCT)
def broker_id_belongs_to_one_process_at_a_time(stage: Stage) -> None:
    _, broker, twin = stage.cast("Ac,Rb,Rb")
    stage.up(*stage.nodes[:2])
    topic = Topic(stage, broker)
    twin.settings["node.id"] = str(broker.id)
    twin.lose_disk()
    stage.format(twin)
    twin.launch()
    until(lambda: len(stage.control.codes("BrokerRegistration", twin.id)) >= 3)
    same(set(stage.control.codes("BrokerRegistration", twin.id)), {Code.DUPLICATE_BROKER_REGISTRATION})
    twin.kill()
    topic.write(broker)
    same(topic.state(broker)["LeaderEpoch"], 0)

    broker.kill()
    began = time.monotonic()
    broker.start()
    within(time.monotonic() - began, 7, 15)
    same(set(stage.control.codes("BrokerRegistration", broker.id, began)), {Code.DUPLICATE_BROKER_REGISTRATION, 0})


@test(Tier.PRODUCT)
def only_a_clean_stop_keeps_a_broker_eligible(stage: Stage) -> None:
    _, leader, follower = stage.cast("Ac,Rb,Rb", SHORT_SESSIONS)
    stage.up()
    topic = Topic(stage, leader, follower, configs=("min.insync.replicas=2",))
    topic.write(leader)
    for is_clean in (True, False):
        epoch = registration(stage, follower)["BrokerEpoch"]
        (follower.stop if is_clean else follower.kill)()
        until(lambda: topic.state(leader)["EligibleLeaderReplicas"] == [follower.id])
        stage.data.before["Fetch"] = gate = Gate()
        follower.start()
        until(lambda: stage.alive() == [leader.id, follower.id])
        same(registration(stage, follower)["PreviousBrokerEpoch"], epoch if is_clean else -1)
        same([topic.state(leader)[name] for name in ("IsrNodes", "EligibleLeaderReplicas")], [[leader.id], [follower.id] * is_clean])
        gate.open()
        topic.in_step(leader, follower)


@test(Tier.PRODUCT)
def paused_leader_acknowledges_nothing(stage: Stage) -> None:
    theirs, ours = stage.cast("Abc,Rb", SHORT_SESSIONS)
    stage.up()
    topic = Topic(stage, ours, theirs)
    topic.write(ours)
    ours.pause()
    topic.wait_for_isr(theirs)
    until(lambda: topic.produce(theirs)["ErrorCode"] == 0)
    late = beside(lambda: topic.produce(ours))
    time.sleep(0.5)
    ours.resume()
    same(late.result()["ErrorCode"], Code.NOT_LEADER_OR_FOLLOWER)
    topic.in_step(theirs, ours)
    same((len(log_of(ours, topic.name)), stage.control.codes("BrokerRegistration", ours.id).count(0)), (2, 1))


@test(Tier.PRODUCT)
def change_of_the_isr_outlives_the_controller(stage: Stage) -> None:
    *controllers, leader, follower = stage.cast("Ac,Ac,Ac,Rb,Rb")
    stage.up()
    topic = Topic(stage, leader)
    stage.control.before["AlterPartition"] = gate = Gate(lambda e: len(stage.control.seen(e.api)) == 1)
    topic.reassign(leader, leader, follower)
    until(lambda: gate.held)
    began = time.monotonic()
    until(lambda: leader_among(*controllers)).kill()
    gate.open()
    topic.wait_for_isr(leader, follower)
    time.sleep(10)  # No broker may be fenced within a session timeout.
    assert not any(e.answer["IsFenced"] for e in stage.control.seen("BrokerHeartbeat", since=began) if e.answer.get("ErrorCode") == 0)
    same(topic.state(leader)["LeaderEpoch"], 0)


@test(Tier.PRODUCT)
def controller_authorizes_the_client_of_a_forwarded_request(stage: Stage) -> None:
    """Without security all are ANONYMOUS; the rule tells them apart by their addresses."""
    controller, broker = stage.cast("Ac,Rb")
    controller.settings["authorizer.class.name"] = "org.apache.kafka.metadata.authorizer.StandardAuthorizer"
    controller.settings["allow.everyone.if.no.acl.found"] = "true"
    stage.up()
    Topic(stage, broker)
    trusted, other = f"{stage.net}.100", f"{stage.net}.101"
    rule = {"ResourceType": 2, "ResourceName": "t", "ResourcePatternType": 3, "Principal": "User:ANONYMOUS", "Operation": 2}
    same(tell(controller, "CreateAcls", Creations=[rule | {"Host": trusted, "PermissionType": 3}])["Results"][0]["ErrorCode"], 0)
    grow = wire.one(Name="t", Count=2, Assignments=None, TimeoutMs=5000)
    answers = [wire.call((broker.host, broker.port), "CreatePartitions", grow, source=source) for source in (other, trusted)]
    same([told["Results"][0]["ErrorCode"] for told in answers], [Code.TOPIC_AUTHORIZATION_FAILED, 0])
    principal = io.BytesIO(stage.control.seen("Envelope")[-1].request["RequestPrincipal"][2:])
    same(wire.Codec("DefaultPrincipalData", 0).decode(principal), {"Type": "User", "Name": "ANONYMOUS", "TokenAuthenticated": False})


@test(Tier.PRODUCT)
def failed_directory_takes_only_its_partitions(stage: Stage) -> None:
    theirs, ours = stage.cast("Abc,Rb")
    ours.settings |= {"log.dirs": f"{ours.data},{ours.folder}/more", "log.flush.offset.checkpoint.interval.ms": "500"}
    stage.format(ours, "--ignore-formatted")
    stage.up()
    topic = Topic(stage, ours, theirs, partitions=6)
    until(lambda: len(list(ours.folder.glob("*/t-*"))) == 6)
    lost = {int(path.name[2:]) for path in ours.folder.glob("more/t-*")}
    within(len(lost), 1, 5)
    same(set(registration(stage, ours)["LogDirs"]), {directory_of(ours), directory_of(ours, "more")})
    until(lambda: stage.control.codes("AssignReplicasToDirs", ours.id))
    time.sleep(2)
    shutil.rmtree(ours.folder / "more")
    (ours.folder / "more").touch()

    def moved() -> set[int]:
        topic.produce(ours, Index=min(lost))
        return {part["PartitionIndex"] for part in topic.state(theirs)["Partitions"] if part["LeaderId"] == theirs.id}

    same(until(moved), lost)
    topic.write(ours, Index=min(set(range(6)) - lost))


@test(Tier.PRODUCT)
def unregistered_broker_says_what_to_do(stage: Stage) -> None:
    _, broker = stage.cast("Ac,Rb", SHORT_SESSIONS)
    stage.up()
    epoch = registration(stage, broker)["BrokerEpoch"]
    same(call(broker, "UnregisterBroker", BrokerId=broker.id)["ErrorCode"], 0)
    until(lambda: Code.STALE_BROKER_EPOCH in stage.control.codes("BrokerHeartbeat"))
    until(lambda: broker.plan.kind == "A" or "restart" in broker.log_tail(), 5)
    broker.kill()
    broker.start()
    assert registration(stage, broker)["BrokerEpoch"] > epoch
