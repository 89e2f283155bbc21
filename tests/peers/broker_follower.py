"""Ringmain's replicas follow Apache's leaders."""

from __future__ import annotations

import time

from logs import log_of
from stage import Stage, Tier, beside, same, test, until, within
from tap import Gate
from topic import EARLIEST, SHORT_SESSIONS, UNCLEAN, Topic, call

from tests.harness.wire import Code


@test(Tier.PRODUCT)
def follower_below_the_log_start_offset_truncates_fully(stage: Stage) -> None:
    theirs, ours = stage.cast("Abc,Rb", SHORT_SESSIONS)
    stage.up()
    topic = Topic(stage, theirs, ours, configs=("segment.bytes=1048576",))
    topic.write(theirs, 2)
    ours.stop()
    topic.write(theirs, 40, size=100_000)
    same(topic.ask(theirs, "DeleteRecords", Offset=35)["ErrorCode"], 0)
    ours.start()
    topic.wait_for_isr(theirs, ours)
    until(lambda: log_of(ours, topic.name) == log_of(theirs, topic.name)[-7:])
    topic.hand_to(ours, theirs)
    same(topic.offset(ours, EARLIEST)["Offset"], 35)


@test(Tier.PRODUCT)
def idle_partition_changes_its_leader(stage: Stage) -> None:
    theirs, ours = stage.cast("Abc,Rb")
    stage.up()
    topic = Topic(stage, theirs, ours)
    topic.write(theirs, 5)
    before = log_of(theirs, topic.name)
    for _ in range(3):
        topic.hand_to(ours, theirs)
        topic.hand_to(theirs, ours)
    time.sleep(2)  # The fetcher's backoff expires before its requests are counted.
    began = time.monotonic()
    time.sleep(4)
    within(len(stage.data.seen("Fetch", ours.id, began)), 4, 10)
    same((set(stage.data.codes("Fetch", ours.id, began)), stage.control.seen("AlterPartition")), ({0}, []))
    same(log_of(ours, topic.name), before)


@test(Tier.CI)
def unclean_election_truncates_below_the_high_watermark(stage: Stage) -> None:
    _, theirs, ours = stage.cast("Rc,Ab,Rb")
    stage.up()
    topic = Topic(stage, ours, theirs)
    topic.write(ours, 3)
    theirs.stop()
    topic.write(ours, 10)
    ours.stop()
    theirs.start()
    topic.elect(theirs, UNCLEAN)
    until(lambda: topic.produce(theirs)["BaseOffset"] == 3)
    ours.start()
    topic.in_step(theirs, ours)
    same(len(log_of(ours, topic.name)), 4)


@test(Tier.CI)
def response_of_an_earlier_epoch_is_dropped(stage: Stage) -> None:
    theirs, ours = stage.cast("Abc,Rb")
    stage.up()
    topic = Topic(stage, theirs, ours)
    topic.write(theirs)
    stage.data.after["Fetch"] = gate = Gate(lambda e: e.sender == ours.id and e.answer.get("Records"))
    topic.write(theirs, Acks=1)
    until(lambda: gate.held)
    topic.hand_to(ours, theirs)
    until(lambda: len(log_of(theirs, topic.name)) == 1)
    topic.hand_to(theirs, ours)
    until(lambda: topic.state(ours)["LeaderId"] == theirs.id)
    gate.open()
    topic.write(theirs, size=2)
    topic.in_step(theirs, ours)
    same([(batch.offset, batch.epoch) for batch in log_of(ours, topic.name)], [(0, 0), (1, 2)])


@test(Tier.PRODUCT)
def deletion_waits_for_the_follower(stage: Stage) -> None:
    theirs, ours = stage.cast("Abc,Rb")
    stage.up()
    topic = Topic(stage, theirs, ours)
    topic.write(theirs, 10)
    stage.data.after["Fetch"] = gate = Gate()
    deletion = beside(lambda: topic.ask(theirs, "DeleteRecords", Offset=7))
    time.sleep(2)
    assert not deletion.done()
    gate.open()
    same((deletion.result(5)["ErrorCode"], deletion.result()["LowWatermark"]), (0, 7))
    topic.hand_to(ours, theirs)
    same(topic.offset(ours, EARLIEST)["Offset"], 7)


@test(Tier.CI)
def follower_backs_off_from_a_leader_without_epochs(stage: Stage) -> None:
    """KAFKA-20961: a move between directories loses the epochs of a partition that has no records left."""
    theirs, ours = stage.cast("Abc,Rb")
    theirs.settings["log.dirs"] = f"{theirs.data},{theirs.folder}/more"
    stage.format(theirs, "--ignore-formatted")
    stage.up()
    topic = Topic(stage, theirs, ours)
    topic.write(theirs, 3)
    topic.hand_to(ours, theirs)
    topic.hand_to(theirs, ours)
    same(topic.ask(theirs, "DeleteRecords", Offset=3)["ErrorCode"], 0)
    other = theirs.folder / ("more" if (theirs.data / "t-0").exists() else "data")
    call(theirs, "AlterReplicaLogDirs", Dirs=[{"Path": str(other), "Topics": [{"Name": topic.name, "Partitions": [0]}]}])
    until((other / "t-0").exists)
    time.sleep(3)  # The fetcher's backoff expires before its requests are counted.
    began = time.monotonic()
    time.sleep(5)
    codes = stage.data.codes("Fetch", ours.id, began)
    within(codes.count(Code.OFFSET_OUT_OF_RANGE), 1, int(time.monotonic() - began) + 1)  # at most one a second
    topic.write(theirs)
    until(lambda: log_of(ours, topic.name)[-1:] == [log_of(theirs, topic.name)[-1]])
