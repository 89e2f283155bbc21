"""Questions to controllers, and the parts of voters that a test plays itself."""

from __future__ import annotations

import contextlib
import json
import time
from typing import Any

from logs import METADATA, log_of, snapshots
from stage import Stage, directory_of, same, until
from tap import Exchange

from tests.harness import wire
from tests.harness.nodes import Node
from tests.harness.wire import Fields

QUIET = {"metadata.max.idle.interval.ms": "0"}
PATIENT = {"controller.quorum.fetch.timeout.ms": "60000"}
SNAPSHOTS = {"metadata.log.max.record.bytes.between.snapshots": "2000"}
BROKER_CONFIG = 4


def about_log(**fields: Any) -> Fields:
    return wire.one(**{"TopicName": METADATA, "Name": METADATA, "TopicId": bytes(15) + b"\1"} | fields)


def tell(node: Node, api: str, **fields: Any) -> Fields:
    return wire.call((node.host, node.controller_port), api, {"ClusterId": node.cluster.id} | fields)


def ask(node: Node, api: str, **fields: Any) -> Fields:
    return tell(node, api, **about_log(**fields))


def describe(node: Node) -> Fields:
    return ask(node, "DescribeQuorum")


def leads(node: Node) -> bool:
    """And has committed in its epoch."""
    told = describe(node)
    return bool(told["ErrorCode"] == 0 and told["HighWatermark"] > 0)


def members(leader: Node, kind: str = "CurrentVoters") -> dict[int, bytes]:
    return {replica["ReplicaId"]: replica["ReplicaDirectoryId"] for replica in describe(leader)[kind]}


def state(node: Node) -> Fields:
    return dict(json.loads((node.data / f"{METADATA}-0/quorum-state").read_text()))


def epoch(node: Node) -> int:
    return int(state(node)["leaderEpoch"])


def fetch(node: Node, replica: int = 99, **fields: Any) -> Fields:
    usual = {"ReplicaState": {"ReplicaId": replica}, "CurrentLeaderEpoch": epoch(node), "LastFetchedEpoch": 0}
    return ask(node, "Fetch", **usual | fields)


def vote(node: Node, candidate: int, in_epoch: int, **fields: Any) -> Fields:
    """Asked by one whose log is long enough."""
    usual = {"VoterId": node.id, "LastOffsetEpoch": in_epoch - 1, "LastOffset": 1 << 30}
    return ask(node, "Vote", ReplicaId=candidate, ReplicaEpoch=in_epoch, **usual | fields)


def change(leader: Node) -> bytes | None:
    """Has one record written; what only that one holds, if it was committed."""
    value = str(time.time_ns())
    resource = {"ResourceType": BROKER_CONFIG, "Configs": [{"Name": "log.retention.bytes", "Value": value}]}
    return None if tell(leader, "IncrementalAlterConfigs", Resources=[resource])["ErrorCode"] else value.encode()


def holds(node: Node, *texts: bytes) -> bool:
    data = b"".join(batch.data for batch in log_of(node))
    return all(text in data for text in texts)


def in_step(*nodes: Node) -> None:
    until(lambda: log_of(nodes[0]) and all(log_of(node) == log_of(nodes[0]) for node in nodes))


def led_by(stage: Stage, leader: Node, *others: Node) -> None:
    """Starts them."""
    stage.favour(leader)
    stage.up(leader, *others)
    until(lambda: change(leader))
    in_step(leader, *others)


def register(leader: Node, number: int, levels: dict[str, int] | None = None) -> None:
    """A broker that never comes. It has the leader's features, but for `levels`."""
    supported = tell(leader, "ApiVersions", NodeId=leader.id, ClientSoftwareName="test", ClientSoftwareVersion="1")["SupportedFeatures"]
    highest = {feature["Name"]: feature["MaxVersion"] for feature in supported} | (levels or {})
    features = [{"Name": name, "MaxSupportedVersion": level} for name, level in highest.items()]
    own, listeners = bytes([number]) * 16, [{"Name": "PLAINTEXT", "Host": leader.host, "Port": 1}]
    told = tell(leader, "BrokerRegistration", BrokerId=number, IncarnationId=own, Listeners=listeners, Features=features, LogDirs=[own])
    same(told["ErrorCode"], 0)


def make_snapshot(leader: Node) -> tuple[int, int]:
    """One of some thousand bytes."""
    for number in range(100, 140):
        register(leader, number)
    time.sleep(1)
    return max(until(lambda: snapshots(leader)))


def voter(stage: Stage, node: Node) -> Fields:
    """As the requests that change the voters name it."""
    listener = {"Name": "CONTROLLER", "Host": node.host, "Port": stage.taps[node.id, "CONTROLLER"].port}
    return {"VoterId": node.id, "VoterDirectoryId": directory_of(node), "Listeners": [listener], "TimeoutMs": 5000}


def play(stage: Stage, *absent: Node, vote_version: int = 2) -> None:
    """Nodes that are not started tell their versions, so that requests are sent to them."""
    spoken = ("ApiVersions", "Fetch", "FetchSnapshot", "BeginQuorumEpoch", "EndQuorumEpoch", "UpdateRaftVoter")
    versions = {api: wire.newest(api) for api in spoken} | {"Vote": vote_version}
    keys = [{"ApiKey": key, "MaxVersion": versions[api]} for key, api in wire.apis().items() if api in versions]

    def answer(exchange: Exchange) -> None:
        if stage.node(exchange.receiver) in absent:
            exchange.answer_with({"ApiKeys": keys, "SupportedFeatures": [{"Name": "kraft.version", "MaxVersion": 1}]})

    stage.control.before["ApiVersions"] = answer


def leader_among(*nodes: Node) -> Node | None:
    for node in nodes:
        with contextlib.suppress(OSError):
            if leads(node):
                return node
    return None
