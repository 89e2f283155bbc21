"""Voters come and go (KIP-853) in quorums of both kinds."""

from __future__ import annotations

import json
import threading
import time
from typing import Any

from logs import voter_sets
from quorum import ask, change, in_step, leader_among, leads, led_by, members, play, state, tell, voter
from stage import Stage, Tier, beside, directory_of, id_text, same, test, until

from tests.harness.nodes import Node
from tests.harness.wire import Code, Fields

OTHER_DISK = {"VoterDirectoryId": b"o" * 16}


def add(leader: Node, who: Fields) -> int:
    return int(tell(leader, "AddRaftVoter", **who)["ErrorCode"])


def remove(leader: Node, who: Fields) -> int:
    return int(tell(leader, "RemoveRaftVoter", **who)["ErrorCode"])


@test(Tier.PRODUCT)
def leader_is_never_named_without_its_address(stage: Stage) -> None:
    leader, ours, broker = stage.cast("Ac,Rc,Ab", dynamic=1)
    broker.settings["controller.quorum.bootstrap.servers"] = stage.taps[ours.id, "CONTROLLER"].address
    ours.start()
    same(ask(ours, "Fetch", CurrentLeaderEpoch=0, LastFetchedEpoch=0)["CurrentLeader"]["LeaderId"], -1)
    stage.up(leader, broker)
    answers = [e.answer for e in stage.control.seen("Fetch", broker.id) if e.receiver == ours.id and e.reply]
    named = {(told["CurrentLeader"]["LeaderId"], *(at["Port"] for at in told["NodeEndpoints"])) for told in answers}
    same(named - {(-1,)}, {(leader.id, stage.taps[leader.id, "CONTROLLER"].port)})


def add_and_remove(stage: Stage, leader: Node, new: Node) -> None:
    """In every wrong way, and in the right one."""
    led_by(stage, leader)
    who = voter(stage, new)
    for request in (add, remove):
        same(request(leader, who | {"ClusterId": "another"}), Code.INCONSISTENT_CLUSTER_ID)
        same(request(leader, who | {"VoterId": -1}), Code.INVALID_REQUEST)
        same(request(leader, who | {"VoterDirectoryId": bytes(16)}), Code.INVALID_REQUEST)
    same(add(leader, who | {"Listeners": [who["Listeners"][0] | {"Name": "OTHER"}]}), Code.INVALID_REQUEST)
    same([remove(leader, who), remove(leader, voter(stage, leader))], [Code.VOTER_NOT_FOUND] * 2)
    same(add(leader, who), Code.REQUEST_TIMED_OUT)  # nobody is there
    play(stage, new)
    until(lambda: "lagging behind" in tell(leader, "AddRaftVoter", **who)["ErrorMessage"], 10)
    play(stage)

    new.start()
    in_step(leader, new)
    same([add(new, who), remove(new, who)], [Code.NOT_LEADER_OR_FOLLOWER] * 2)
    began = time.monotonic()
    until(lambda: add(leader, who) == 0, 10)
    assert any(exchange.receiver == new.id for exchange in stage.control.seen("ApiVersions", leader.id, began))
    same([len(voters) for voters in voter_sets(new)], [1, 2])
    same([add(leader, who), add(leader, who | OTHER_DISK)], [Code.DUPLICATE_VOTER] * 2)
    same(remove(leader, who | OTHER_DISK), Code.VOTER_NOT_FOUND)

    stage.favour(new)
    same(remove(leader, voter(stage, leader)), 0)
    until(lambda: leads(new) and leader.id in members(new, "Observers"))
    same(list(members(new)), [new.id])
    in_step(leader, new)


@test(Tier.CI)
def kafka_adds_our_voter(stage: Stage) -> None:
    add_and_remove(stage, *stage.cast("Ac,Rc", dynamic=1))


@test(Tier.CI)
def we_add_kafkas_voter_and_leave(stage: Stage) -> None:
    add_and_remove(stage, *stage.cast("Rc,Ac", dynamic=1))


@test(Tier.PRODUCT)
def wiped_voters_come_back_as_new_ones(stage: Stage) -> None:
    leader, *others = stage.cast("Rc,Ac,Rc", {"controller.quorum.auto.join.enable": "true"}, dynamic=3)
    led_by(stage, leader, *others)
    for node in others:
        node.kill()
        node.lose_disk()
        stage.format(node, "--no-initial-controllers")
        node.start()
        until(lambda: members(leader) == {each.id: directory_of(each) for each in stage.nodes}, 10)
    same([len(voters) for voters in voter_sets(leader)], [3, 2, 3, 2, 3])


@test(Tier.PRODUCT)
def voter_on_another_port_says_so(stage: Stage) -> None:
    leader, ours, other = stage.cast("Ac,Rc,Rc", dynamic=3)
    led_by(stage, leader, ours, other)
    ours.stop()
    stage.tap(ours)
    began, before = time.monotonic(), len(voter_sets(leader))
    ours.start()
    time.sleep(7)  # No second UpdateRaftVoter may follow in this time.
    same((stage.control.codes("UpdateRaftVoter", ours.id, began), len(voter_sets(leader))), ([0], before + 1))
    assert voter(stage, ours)["Listeners"] in [each["Endpoints"] for each in voter_sets(leader)[-1]]


def upgrade_to_dynamic(stage: Stage, leader: Node, *others: Node) -> None:
    def to_level(level: int, kind: int) -> int:
        update = {"Feature": "kraft.version", "MaxVersionLevel": level, "UpgradeType": kind}
        return int(tell(leader, "UpdateFeatures", FeatureUpdates=[update])["ErrorCode"])

    led_by(stage, leader, *others)
    same(remove(leader, voter(stage, others[0])), Code.UNSUPPORTED_VERSION)
    until(lambda: to_level(1, 1) == 0, 20)
    same(to_level(0, 2), Code.INVALID_UPDATE_VERSION)
    in_step(leader, *others)
    stage.favour(*others)
    leader.stop()
    leader.start()
    until(lambda: all(state(node)["data_version"] == 1 for node in stage.nodes))
    same(members(until(lambda: leader_among(*others))), {node.id: directory_of(node) for node in stage.nodes})


@test(Tier.PRODUCT)
def kafka_makes_a_static_quorum_dynamic(stage: Stage) -> None:
    upgrade_to_dynamic(stage, *stage.cast("Ac,Rc,Ac"))


@test(Tier.PRODUCT)
def we_make_a_static_quorum_dynamic(stage: Stage) -> None:
    upgrade_to_dynamic(stage, *stage.cast("Rc,Ac,Ac"))


@test(Tier.PRODUCT)
def voters_of_truncated_records_no_longer_count(stage: Stage) -> None:
    ours, second, third = stage.cast("Rc,Ac,Ac", dynamic=3)
    led_by(stage, ours, second, third)
    stage.control.cut = {ours.id}
    removal = beside(lambda: remove(ours, voter(stage, third)))
    until(lambda: len(voter_sets(ours)[-1]) == 2)
    stage.favour(second, third)
    until(lambda: leader_among(second, third))
    assert removal.result() != 0
    stage.control.cut = set()
    in_step(ours, second, third)
    stage.favour(ours)
    second.kill()
    third.stop()
    third.start()
    until(lambda: change(ours))  # with the vote of the third
    same(len(members(ours)), 3)


@test(Tier.PRODUCT)
def three_controllers_are_replaced_and_back(stage: Stage) -> None:
    """By other nodes with empty disks, with Kafka's tool, while topics are made."""
    *controllers, broker = stage.cast("Ac,Ac,Ac,Rc,Rc,Rc,Rb", dynamic=3)
    stage.up(*controllers[:3], broker)
    made: list[str] = []

    def replace(old: Node, new: Node) -> None:
        new.lose_disk()
        stage.format(new, "--no-initial-controllers")
        new.start()
        adding = ["--command-config", str(new.folder / "server.properties"), "add-controller"]
        removing = ["remove-controller", "--controller-id", str(old.id), "--controller-directory-id", id_text(directory_of(old))]
        for words in (adding, removing):
            done = stage.kafka("MetadataQuorumCommand", *words)
            assert done.returncode == 0, done.stderr
        assert old.stop()

    def make_topics() -> None:
        while not over.wait(0.5):
            name = f"t{time.time_ns()}"
            if stage.run("topic", "create", name, "--replication-factor", "1").returncode == 0:
                made.append(name)

    over = threading.Event()
    maker = beside(make_topics)
    try:
        for number, old in enumerate(controllers):
            replace(old, controllers[(number + 3) % 6])
    finally:
        over.set()
    maker.result()
    same(sorted(members(until(lambda: leader_among(*controllers)))), [1, 2, 3])
    assert len(made) > 10 and set(made) <= set(stage.query("topic", "list"))


@test(Tier.CI)
def our_command_line_changes_kafkas_voters(stage: Stage) -> None:
    def command(*words: str) -> Any:
        """With the default timeout: a change that has timed out may still be made, and then cannot be repeated."""
        return json.loads(stage.run("cluster", *words, "--json").stdout or "null")

    leader, other = stage.cast("Abc,Ac")
    led_by(stage, leader, other)
    until(lambda: command("upgrade-voters"))
    same(until(lambda: command("remove-voter", "2")), {"removed": 2})
    until(lambda: [node["role"] for node in command("voters")["nodes"]] == ["leader", "observer"])
    same(command("add-voter", "2", stage.taps[other.id, "CONTROLLER"].address), {"added": 2})
    same(members(leader), {node.id: directory_of(node) for node in stage.nodes})
