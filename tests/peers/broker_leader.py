"""Apache's replicas follow Ringmain's leaders."""

from __future__ import annotations

import time

from broker_life import registration
from logs import log_of
from stage import Stage, Tier, same, test, until, within
from tap import Gate
from topic import Topic, call

from tests.harness.frames import batch
from tests.harness.wire import Code


@test(Tier.PRODUCT)
def full_fetch_responses_list_every_partition(stage: Stage) -> None:
    ours, theirs = stage.cast("Rbc,Ab")
    stage.up()
    topic = Topic(stage, ours, theirs, partitions=300)
    theirs.stop()
    for index in range(0, 300, 15):
        topic.write(ours, 60, size=30_000, Index=index)
    began = time.monotonic()
    theirs.start()
    topic.wait_for_isr(ours, theirs)
    full = [e for e in stage.data.seen("Fetch", theirs.id, began) if e.request["SessionEpoch"] <= 0]
    same([len(e.answer["Partitions"]) for e in full], [300])
    time.sleep(2)  # The fetcher's backoff expires before its requests are counted.
    began = time.monotonic()
    time.sleep(4)
    within(len(stage.data.seen("Fetch", theirs.id, began)), 4, 10)


@test(Tier.PRODUCT)
def follower_knows_of_the_new_leader_first(stage: Stage) -> None:
    theirs, ours = stage.cast("Abc,Rb")
    stage.up()
    topic = Topic(stage, theirs, ours)
    topic.write(theirs)
    stage.control.after["Fetch"] = gate = Gate()
    topic.reassign(theirs, ours, theirs)
    topic.elect(theirs)
    codes = until(lambda: stage.data.codes("Fetch", theirs.id))
    assert codes[0] in {Code.UNKNOWN_LEADER_EPOCH, Code.NOT_LEADER_OR_FOLLOWER}, codes
    gate.open()
    until(lambda: topic.produce(ours)["ErrorCode"] == 0)
    topic.in_step(ours, theirs)


@test(Tier.PRODUCT)
def slow_follower_leaves_the_isr_and_returns(stage: Stage) -> None:
    theirs, ours = stage.cast("Abc,Rb", {"replica.lag.time.max.ms": "6000", "replica.fetch.max.bytes": "1"})
    stage.up()
    topic = Topic(stage, ours, theirs)
    topic.write(ours)
    stage.data.before["Fetch"] = lambda _: time.sleep(0.3)
    began = time.monotonic()
    topic.write(ours, 200, Acks=1)
    topic.wait_for_isr(ours)
    within(time.monotonic() - began, 5.5, 10)
    stage.data.before.clear()
    topic.in_step(ours, theirs)
    same(topic.state(ours)["LeaderEpoch"], 0)


@test(Tier.CI)
def restarted_follower_is_not_added_with_its_old_epoch(stage: Stage) -> None:
    _, ours, theirs = stage.cast("Rc,Rb,Ab")
    stage.up()
    topic = Topic(stage, ours)
    topic.write(ours)
    stage.control.before["AlterPartition"] = change = Gate()
    topic.reassign(ours, ours, theirs)
    until(lambda: change.held)
    theirs.stop()
    stage.data.before["Fetch"] = fetches = Gate()
    theirs.start()
    change.open()
    until(lambda: Code.INELIGIBLE_REPLICA in stage.control.codes("AlterPartition"))
    topic.write(ours, TimeoutMs=3000)  # it waits for no one but the committed ISR
    same(topic.state(ours)["IsrNodes"], [ours.id])
    fetches.open()
    topic.in_step(ours, theirs)
    taken = stage.control.seen("AlterPartition")[-1].request["NewIsrWithEpochs"]
    assert {"BrokerId": theirs.id, "BrokerEpoch": registration(stage, theirs)["BrokerEpoch"]} in taken


@test(Tier.CI)
def latest_offset_never_falls(stage: Stage) -> None:
    theirs, ours = stage.cast("Abc,Rb")
    stage.up()
    topic = Topic(stage, theirs, ours)
    stage.data.after["Fetch"] = watermark = Gate(lambda e: e.answer.get("HighWatermark") == 5)
    stage.data.before["Fetch"] = follower = Gate(lambda e: e.sender == theirs.id)
    topic.write(theirs, 5)
    same(topic.offset(theirs)["Offset"], 5)
    topic.reassign(theirs, ours, theirs)
    topic.elect(theirs)
    until(lambda: topic.offset(ours)["ErrorCode"] != Code.NOT_LEADER_OR_FOLLOWER)
    same(topic.offset(ours)["ErrorCode"], Code.OFFSET_NOT_AVAILABLE)
    watermark.open()
    follower.open()
    until(lambda: topic.offset(ours)["Offset"] == 5)


@test(Tier.PRODUCT)
def follower_catches_up_with_a_thousand_segments(stage: Stage) -> None:
    theirs, ours = stage.cast("Abc,Rb")
    del ours.settings["advertised.listeners"]  # a tap would keep the gigabyte
    stage.up()
    topic = Topic(stage, ours, configs=("segment.bytes=1048576",))
    topic.write(ours, 3000, size=340_000, Acks=1)
    topic.reassign(ours, ours, theirs)
    topic.wait_for_isr(ours, theirs)
    paths = list(ours.data.glob("t-0/*.log"))
    same(len(paths), 1000)
    assert all(path.read_bytes() == (theirs.data / "t-0" / path.name).read_bytes() for path in paths)


@test(Tier.PRODUCT)
def retry_at_the_next_leader_is_deduplicated(stage: Stage) -> None:
    theirs, ours = stage.cast("Abc,Rb")
    stage.up()
    topic = Topic(stage, ours, theirs)
    producer = until(lambda: call(ours, "InitProducerId", TransactionalId=None)["ProducerId"] + 1) - 1
    for sequence, (old, new) in enumerate([(ours, theirs), (theirs, ours)]):
        records = batch(producer=(producer, 0, sequence))
        same(topic.produce(old, records)["BaseOffset"], sequence)
        topic.hand_to(new, old)
        same(topic.produce(new, records)["BaseOffset"], sequence)
    same(len(log_of(ours, topic.name)), 2)
