"""Ringmain leads Apache's controllers and brokers."""

from __future__ import annotations

import socket
import subprocess
import time

from logs import METADATA, log_of
from quorum import PATIENT, QUIET, SNAPSHOTS, about_log, change, describe, epoch, fetch, in_step, leads, led_by, play
from quorum_follower import load_snapshot_twice
from stage import Stage, Tier, beside, same, test, until, within
from tap import Gate

from tests.harness import frames, wire
from tests.harness.nodes import JAVA
from tests.harness.scheduler import Mode
from tests.harness.wire import Code


@test(Tier.PRODUCT, Mode.TIMED)
def kafka_follows_and_absent_voters_get_begin_quorum_epoch(stage: Stage) -> None:
    leader, follower, absent = stage.cast("Rc,Ac,Ac", QUIET)
    play(stage, absent)
    stage.control.before["BeginQuorumEpoch"] = lambda e: (
        e.answer_with(about_log(LeaderId=leader.id, LeaderEpoch=e.request["LeaderEpoch"])) if e.receiver == absent.id else None
    )
    led_by(stage, leader, follower)
    time.sleep(3)  # The election's timers expire before requests are counted.
    began = time.monotonic()
    time.sleep(10)
    within(len(stage.control.seen("Fetch", since=began)), 17, 22)
    called = [exchange.receiver for exchange in stage.control.seen("BeginQuorumEpoch", since=began)]
    within(len(called), 9, 11)
    same(set(called), {absent.id})
    words = ["--cluster-metadata-decoder", "--files", str(leader.data / f"{METADATA}-0/{0:020}.log")]
    dump = subprocess.check_output([*JAVA, "org.apache.kafka.tools.DumpLogSegments", *words], text=True)
    same((dump.count("| offset:"), "Error" in dump), (log_of(leader)[-1].end, False))


@test(Tier.PRODUCT)
def only_a_majority_commits(stage: Stage) -> None:
    leader, slow, _ = stage.cast("Rc,Ac,Ac", QUIET)
    leader.settings |= PATIENT
    led_by(stage, leader, slow)
    stage.control.before["Fetch"] = gate = Gate()
    until(lambda: gate.held)
    committed = describe(leader)["HighWatermark"]
    waits = beside(lambda: change(leader))
    until(lambda: log_of(leader)[-1].end > committed)
    time.sleep(0.5)
    same((describe(leader)["HighWatermark"], waits.done()), (committed, False))

    leader.kill()
    old = log_of(leader)[-1]
    leader.start()
    until(lambda: describe(leader)["ErrorCode"] == 0)
    same(fetch(leader)["HighWatermark"], -1)
    same(fetch(leader, 3, FetchOffset=old.end, LastFetchedEpoch=old.epoch)["HighWatermark"], -1)
    gate.open()
    until(lambda: describe(leader)["HighWatermark"] > old.end)
    in_step(leader, slow)


@test(Tier.PRODUCT, Mode.TIMED)
def leader_without_followers_resigns(stage: Stage) -> None:
    leader, follower, _ = stage.cast("Rc,Ac,Ac")
    led_by(stage, leader, follower)
    before, began = epoch(leader), time.monotonic()
    stage.control.before["Fetch"] = gate = Gate()
    resigned = until(lambda: stage.control.seen("EndQuorumEpoch", since=began))[0].asked
    # A fetch that is already parked counts until its response.
    last_contact = max(e.answered for e in stage.control.seen("Fetch") if e.receiver == leader.id and e.answered < resigned)
    within(resigned - last_contact, 2, 3.3)
    gate.open()
    votes = until(lambda: [e for e in stage.control.seen("Vote", leader.id, began) if not e.request["PreVote"]])
    same(votes[0].request["ReplicaEpoch"], before + 2)


@test(Tier.PRODUCT, Mode.APART)
def leader_that_stops_hands_over(stage: Stage) -> None:
    leader, follower, _ = stage.cast("Rc,Ac,Ac", QUIET)
    led_by(stage, leader, follower)
    time.sleep(3)  # The election's timers expire.
    stage.favour(follower)
    last = log_of(leader)[-1]
    parked = beside(lambda: (fetch(leader, FetchOffset=last.end, LastFetchedEpoch=last.epoch, MaxWaitMs=5000), time.monotonic()))
    time.sleep(0.2)
    began = time.monotonic()
    leader.stop()
    resigned = stage.control.seen("EndQuorumEpoch", since=began)[0].asked
    same(parked.result()[0]["ErrorCode"], Code.NOT_LEADER_OR_FOLLOWER)
    within(parked.result()[1] - resigned, -0.5, 0.05)
    within(until(lambda: stage.control.seen("BeginQuorumEpoch", follower.id, began), 5)[0].asked - resigned, 0, 1)


@test(Tier.CI)
def invalid_fetches_get_their_error_codes(stage: Stage) -> None:
    (leader,) = stage.cast("Rc")
    led_by(stage, leader)
    now = epoch(leader)
    same(fetch(leader, ClusterId="another")["ErrorCode"], Code.INCONSISTENT_CLUSTER_ID)
    same(fetch(leader, CurrentLeaderEpoch=now - 1)["ErrorCode"], Code.FENCED_LEADER_EPOCH)
    same(fetch(leader, CurrentLeaderEpoch=now + 1)["ErrorCode"], Code.UNKNOWN_LEADER_EPOCH)
    same(fetch(leader, LastFetchedEpoch=now + 1)["ErrorCode"], Code.INVALID_REQUEST)
    strange = fetch(leader, TopicId=b"x" * 16)
    same((strange["ErrorCode"], strange["Responses"]), (Code.INVALID_REQUEST, []))
    assert leads(leader) and epoch(leader) == now


@test(Tier.CI)
def kafka_loads_our_snapshot(stage: Stage) -> None:
    leader, empty = stage.cast("Rc,Abc", QUIET, dynamic=1)
    leader.settings |= SNAPSHOTS | {"metadata.max.retention.bytes": "1"}
    leader.settings["ringmain.initial.scram.users"] = "SCRAM-SHA-256=[name=ann,password=x]"  # its marker is our own record
    led_by(stage, leader)
    refused = load_snapshot_twice(stage, leader, empty).answer
    same((refused["ErrorCode"], refused["UnalignedRecords"]), (Code.SNAPSHOT_NOT_FOUND, b""))
    until(lambda: fetch(leader)["LogStartOffset"] > 0, 90)
    stage.create("after", replicas=1)


@test(Tier.PRODUCT)
def peers_that_fetch_without_pause_cost_little(stage: Stage) -> None:
    """Apache's broker, and beside it the test, up to a thousand times a second on one connection."""
    node, _, _, broker = stage.cast("Rc,Ac,Ac,Ab", {"initial.broker.registration.timeout.ms": "200000"})
    broker.settings["controller.quorum.bootstrap.servers"] = stage.taps[node.id, "CONTROLLER"].address
    node.start()
    broker.launch()
    until(lambda: stage.control.seen("Fetch", broker.id))
    began, used = time.monotonic(), node.cpu_seconds()
    frame = wire.pack("Fetch", "Request", 18, 1, about_log(CurrentLeaderEpoch=0, LastFetchedEpoch=0, MaxWaitMs=500))
    with socket.create_connection((node.host, node.controller_port)) as connection:
        while time.monotonic() < began + 60:
            frames.send(connection, frame)
            frames.receive(connection)
            time.sleep(0.001)
    within((node.cpu_seconds() - used) / 60, 0, 0.05)
    same(stage.control.seen("ApiVersions", broker.id, began), [])  # with which each connection begins
    broker.kill()


@test(Tier.PRODUCT)
def kafkas_broker_outlives_our_only_controller(stage: Stage) -> None:
    controller, broker = stage.cast("Rc,Ab")
    stage.up()
    stage.create("before", replicas=1)
    controller.kill()
    controller.start()
    stage.create("after", replicas=1)
    same([stage.wait_for_leader(topic) for topic in ("before", "after")], [broker] * 2)
    same(stage.control.codes("BrokerRegistration").count(0), 1)
