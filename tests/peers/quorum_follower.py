"""Ringmain observes, votes and follows where Apache's controllers lead."""

from __future__ import annotations

import time

from logs import LEADER_CHANGE, METADATA, log_of, snapshots
from quorum import (
    PATIENT,
    QUIET,
    SNAPSHOTS,
    about_log,
    ask,
    change,
    epoch,
    holds,
    in_step,
    leader_among,
    leads,
    led_by,
    make_snapshot,
    members,
    play,
    state,
    tell,
    vote,
)
from stage import Stage, Tier, beside, directory_of, same, test, until, within
from tap import Exchange, Gate

from tests.harness import wire
from tests.harness.nodes import Node
from tests.harness.scheduler import Mode
from tests.harness.wire import Code


@test(Tier.PRODUCT, Mode.APART)
def observer_finds_the_leader_and_follows_quietly(stage: Stage) -> None:
    leader, observer = stage.cast("Ac,Rb", dynamic=1)
    led_by(stage, leader)
    observer.start()
    first = stage.control.seen("Fetch")[0]
    same((first.request["CurrentLeaderEpoch"], first.answer["ErrorCode"]), (0, Code.FENCED_LEADER_EPOCH))
    same(members(leader, "Observers"), {observer.id: directory_of(observer)})

    began = time.monotonic()
    time.sleep(60)
    fetches = stage.control.seen("Fetch", since=began)
    within(len(fetches) / 60, 2, 10)
    same(set(stage.control.codes("Fetch", since=began)), {0})
    for told in fetches[:-3]:
        watermark = told.answer["HighWatermark"]
        assert next(e.asked for e in fetches if e.request["HighWatermark"] >= watermark) < told.answered + 0.6

    leader.stop()
    leader.start()
    until(lambda: leads(leader))
    until(lambda: epoch(observer) == epoch(leader), 5)


@test(Tier.PRODUCT)
def uncommitted_records_are_not_applied(stage: Stage) -> None:
    leader, other, broker = stage.cast("Ac,Rc,Rb", PATIENT)
    led_by(stage, leader, other, broker)
    other.pause()
    made = beside(lambda: tell(leader, "CreateTopics", **wire.one(Name="unsure", NumPartitions=1, ReplicationFactor=1)))
    until(lambda: holds(broker, b"unsure"))
    time.sleep(1)  # The broker must not apply the record in this time.
    same(stage.query("topic", "list"), [])
    other.resume()
    same(made.result()["ErrorCode"], 0)
    until(lambda: stage.query("topic", "list") == ["unsure"])


def load_snapshot_twice(stage: Stage, leader: Node, empty: Node) -> Exchange:
    """The third piece is asked of a snapshot that the leader does not have; that exchange."""

    def spoil_third(exchange: Exchange) -> None:
        if len(stage.control.seen("FetchSnapshot")) == 3:
            exchange.request["SnapshotId"]["EndOffset"] += 1
            exchange.frame = wire.pack(exchange.api, "Request", exchange.version, exchange.correlation, exchange.request)

    snapshot = make_snapshot(leader)
    content = snapshots(leader)[snapshot]

    def await_snapshot(exchange: Exchange) -> None:
        """An earlier registration could make the leader write a newer snapshot."""
        until(lambda: snapshots(empty).get(snapshot) == content)

    stage.control.before["FetchSnapshot"] = spoil_third
    stage.control.before["BrokerRegistration"] = stage.control.before["ControllerRegistration"] = await_snapshot
    empty.settings["controller.quorum.fetch.snapshot.max.bytes"] = "1000"
    empty.start()
    until(lambda: snapshots(empty).get(snapshot) == content)
    pieces = stage.control.seen("FetchSnapshot")
    same([piece.request["Position"] for piece in pieces], [0, 1000, 2000, *range(0, len(content), 1000)])
    after = until(lambda: stage.control.seen("Fetch", since=pieces[-1].asked))[0].request
    same((after["FetchOffset"], after["LastFetchedEpoch"]), snapshot)
    same(list(empty.data.glob(f"{METADATA}-0/*.part")), [])
    return pieces[2]


@test(Tier.CI)
def snapshot_is_fetched_in_chunks_and_restarted(stage: Stage) -> None:
    leader, empty = stage.cast("Ac,Rb", QUIET)
    leader.settings |= SNAPSHOTS
    led_by(stage, leader)
    same(load_snapshot_twice(stage, leader, empty).answer["ErrorCode"], Code.UNKNOWN_SERVER_ERROR)


@test(Tier.PRODUCT)
def killed_voter_has_what_was_committed(stage: Stage) -> None:
    leader, ours, _ = stage.cast("Ac,Rc,Ac", PATIENT)
    led_by(stage, leader, ours)
    committed: list[bytes] = []

    def write() -> None:
        for _ in range(200):
            committed.append(until(lambda: change(leader)))

    writer = beside(write)
    while not writer.done():
        time.sleep(0.5)
        ours.kill()
        stage.control.cut = {ours.id}
        ours.start()
        assert holds(ours, *committed)
        stage.control.cut = set()
    writer.result()


@test(Tier.PRODUCT)
def killed_leader_is_replaced(stage: Stage) -> None:
    leader, ours, other = stage.cast("Ac,Rc,Ac")
    led_by(stage, leader, ours, other)
    stage.favour(ours, other)
    leader.kill()
    now = epoch(until(lambda: leader_among(ours, other), 6))
    in_step(ours, other)
    same(sum(LEADER_CHANGE in batch.controls() for batch in log_of(ours) if batch.epoch == now), 1)


@test(Tier.PRODUCT)
def follower_stays_with_its_leader(stage: Stage) -> None:
    leader, ours = stage.cast("Ac,Rc")
    led_by(stage, leader, ours)
    until(lambda: 0 in stage.control.codes("UpdateRaftVoter"), 10)
    began, before = time.monotonic(), state(ours)
    time.sleep(5)
    same(stage.control.seen("UpdateRaftVoter", since=began), [])
    told = vote(ours, 3, epoch(ours), PreVote=True, LastOffsetEpoch=epoch(ours))
    same((told["ErrorCode"], told["VoteGranted"], state(ours)), (0, False, before))
    for node in stage.nodes:
        same(vote(node, 3, before["leaderEpoch"] + 5, VoterId=9)["ErrorCode"], Code.INVALID_VOTER_KEY)
    until(lambda: epoch(leader) > before["leaderEpoch"] + 5 and change(leader))


@test(Tier.CI)
def vote_outlives_the_process(stage: Stage) -> None:
    node = stage.cast("Rc,Ac,Ac")[0]
    node.start()
    assert vote(node, 2, 5)["VoteGranted"]
    node.kill()
    node.start()
    same([vote(node, candidate, 5)["VoteGranted"] for candidate in (3, 2)], [False, True])


@test(Tier.CI)
def records_of_a_diverging_epoch_are_truncated(stage: Stage) -> None:
    ours, *others = stage.cast("Rc,Ac,Ac", QUIET)
    led_by(stage, ours, *others)
    committed = log_of(ours)
    stage.control.cut = {ours.id}
    stage.favour(*others)
    lost = [beside(lambda: change(ours)) for _ in range(3)]
    until(lambda: log_of(ours)[-1].end > committed[-1].end)
    until(lambda: leader_among(*others))
    stage.control.cut = set()
    in_step(ours, *others)
    same(([each.result() for each in lost], log_of(ours)[: len(committed)]), ([None] * 3, committed))
    assert any(e.answer["DivergingEpoch"]["Epoch"] > 0 for e in stage.control.seen("Fetch", ours.id) if e.reply)


@test(Tier.PRODUCT, Mode.APART)
def second_successor_lets_the_first_go_ahead(stage: Stage) -> None:
    node, *absent = stage.cast("Rc,Ac,Ac", PATIENT | {"controller.quorum.election.timeout.ms": "20000"})
    play(stage, *absent)
    stage.control.before["Fetch"] = gate = Gate()
    node.start()
    same(ask(node, "BeginQuorumEpoch", LeaderId=2, LeaderEpoch=5)["ErrorCode"], 0)
    until(lambda: any(held.request["CurrentLeaderEpoch"] == 5 for held in gate.held))
    began = time.monotonic()
    ask(node, "EndQuorumEpoch", LeaderId=2, LeaderEpoch=5, PreferredCandidates=[{"CandidateId": 3}, {"CandidateId": 1}])
    first = until(lambda: stage.control.seen("Vote"))[0]
    assert first.request["PreVote"]
    within(first.asked - began, 0.49, 1)


@test(Tier.PRODUCT)
def peer_without_pre_vote_gets_a_standard_vote_request(stage: Stage) -> None:
    node, *absent = stage.cast("Rc,Ac,Ac")
    play(stage, *absent, vote_version=1)
    stage.control.before["Vote"] = lambda e: e.answer_with(about_log(LeaderId=-1, LeaderEpoch=e.request["ReplicaEpoch"], VoteGranted=True))
    node.start()
    until(lambda: stage.control.seen("BeginQuorumEpoch"), 10)
    same({(e.version, e.request["ReplicaEpoch"]) for e in stage.control.seen("Vote")}, {(1, 1)})
