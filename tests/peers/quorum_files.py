"""Each kind of controller starts on the other's files."""

from __future__ import annotations

import functools
import json
import subprocess
import time

from logs import KRAFT_VERSION, LEADER_CHANGE, METADATA, VOTERS, log_of, snapshots
from quorum import QUIET, SNAPSHOTS, change, epoch, fetch, in_step, leads, led_by, make_snapshot, members, play, vote
from stage import Stage, Tier, id_text, same, test, until

from tests.harness.nodes import Node
from tests.harness.wire import Fields


def refuses_to_start(node: Node) -> None:
    node.launch()
    until(lambda: not node.is_running())
    assert node.process is not None and node.process.returncode == 1
    node.process = None


@test(Tier.PRODUCT)
def we_take_over_kafkas_files(stage: Stage) -> None:
    (node,) = stage.cast("Ac", QUIET | SNAPSHOTS, dynamic=1)
    node.lose_disk()
    node.format("--standalone")
    led_by(stage, node)
    snapshot, voters, before = make_snapshot(node), members(node), epoch(node)
    node.stop()
    log = log_of(node)
    stage.turn(node, "R")
    node.settings = node.settings | dict.fromkeys(SNAPSHOTS, "")
    led_by(stage, node)
    same(log_of(node)[: len(log)], log)
    same((log_of(node)[len(log)].offset, epoch(node), members(node)), (log[-1].end, before + 1, voters))
    same(tuple(fetch(node)["SnapshotId"].values()), snapshot)


@test(Tier.CI)
def kafka_takes_over_our_files(stage: Stage) -> None:
    (node,) = stage.cast("Rc")
    led_by(stage, node)
    node.kill()
    before, log, has_journal = epoch(node), log_of(node), node.plan.kind == "R"
    stage.turn(node, "A")
    if has_journal:
        refuses_to_start(node)
        subprocess.run([stage.binary, "recover", node.data], check=True, stdout=subprocess.DEVNULL)
    led_by(stage, node)
    same((epoch(node), log_of(node)[: len(log)]), (before + 1, log))


@test(Tier.PRODUCT)
def first_batch_names_the_voters(stage: Stage) -> None:
    (node,) = stage.cast("Rc", dynamic=1)
    for kind in "RA":
        stage.turn(node, kind)
        node.lose_disk()
        stage.format(node, "--standalone")
        led_by(stage, node)
        same(list(log_of(node)[0].controls()), [LEADER_CHANGE, KRAFT_VERSION, VOTERS])
        node.kill()


@test(Tier.CI)
def torn_tail_is_truncated_and_corruption_is_not(stage: Stage) -> None:
    (node,) = stage.cast("Ac", QUIET)
    led_by(stage, node)
    assert all(change(node) for _ in range(5))
    node.kill()
    stage.turn(node, "R")
    log, path = log_of(node), node.data / f"{METADATA}-0/{0:020}.log"
    whole = path.read_bytes()
    rotten = bytearray(whole)
    rotten[len(log[0].data) + 70] ^= 1
    path.write_bytes(rotten)
    refuses_to_start(node)
    path.write_bytes(whole[:-7])
    led_by(stage, node)
    same([batch for batch in log_of(node) if batch.epoch == log[-1].epoch], log[:-1])


@test(Tier.CI)
def voter_with_a_corrupt_log_votes_only_after_catching_up(stage: Stage) -> None:
    leader, ours, other = stage.cast("Ac,Rc,Rc", QUIET)
    led_by(stage, leader, ours, other)
    path = ours.data / f"{METADATA}-0/{0:020}.log"
    for batch, byte in ((-2, 70), (-2, 15), (-1, 14)):  # of a record; of the epoch, which the CRC does not cover
        assert change(leader) and change(leader)
        in_step(leader, ours)
        ours.kill()
        rotten = bytearray(path.read_bytes())
        rotten[sum(len(each.data) for each in log_of(ours)[:batch]) + byte] ^= 1
        path.write_bytes(rotten)
        stage.control.cut = {ours.id}
        ours.launch()
        now = epoch(leader)
        told = until(functools.partial(vote, ours, other.id, now, PreVote=True, LastOffsetEpoch=now))
        same((told["ErrorCode"], told["VoteGranted"]), (0, False))
        stage.control.cut = set()
        in_step(leader, ours)
        until(lambda: not path.with_name("damaged").exists())


def stored_state(version: int, leader: int, voted: int) -> Fields:
    common = {"leaderId": leader, "leaderEpoch": 7, "votedId": voted, "data_version": version}
    if version == 1:
        return common | {"votedDirectoryId": id_text(bytes(16))}
    return common | {"clusterId": "", "appliedOffset": 0, "currentVoters": [{"voterId": i} for i in (1, 2, 3)]}


@test(Tier.CI)
def restart_resumes_the_stored_quorum_state(stage: Stage) -> None:
    node, *absent = stage.cast("Rc,Ac,Ac", {"controller.quorum.election.timeout.ms": "20000"})
    play(stage, *absent)
    path = node.data / f"{METADATA}-0/quorum-state"
    path.parent.mkdir(exist_ok=True)

    def first_request(stored: Fields, api: str) -> Fields:
        node.kill()
        path.write_text(json.dumps(stored))
        began = time.monotonic()
        node.start()
        exchange = until(lambda: stage.control.seen(api, since=began), 10)[0]
        return exchange.request | {"To": exchange.receiver}

    for version in (0, 1):
        resigned = first_request(stored_state(version, 1, -1), "EndQuorumEpoch")
        same((resigned["LeaderEpoch"], resigned["PreferredCandidates"], vote(node, 2, 7)["VoteGranted"]), (7, [], False))
        candidate = first_request(stored_state(version, -1, 1), "Vote")
        same((candidate["ReplicaEpoch"], candidate["PreVote"]), (7, False))
        follower = first_request(stored_state(version, 3, -1), "Fetch")
        same((follower["CurrentLeaderEpoch"], follower["To"]), (7, 3))
        first_request(stored_state(version, -1, 3), "Fetch")
        same([vote(node, candidate, 7)["VoteGranted"] for candidate in (2, 3)], [False, True])
        node.kill()
        whole = stored_state(version, 3, -1)
        for missing in whole:
            path.write_text(json.dumps({name: value for name, value in whole.items() if name != missing}))
            refuses_to_start(node)


@test(Tier.PRODUCT)
def both_kinds_delete_old_metadata(stage: Stage) -> None:
    tiny = {"metadata.max.retention.bytes": "1", "metadata.log.segment.ms": "2000"}
    ours, theirs = stage.cast("Rc,Ac", SNAPSHOTS | tiny)
    stage.favour(ours)
    stage.up()
    until(lambda: change(ours) and all(log_of(node) and log_of(node)[0].offset > 0 for node in stage.nodes), 200)
    for node in stage.nodes:
        assert node.stop() and snapshots(node)
    stage.favour(ours, theirs)
    stage.up()
    until(lambda: any(leads(node) and change(node) for node in stage.nodes))
