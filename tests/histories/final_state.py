"""Reads the state of the cluster into the history, with requests of its own, after the clients have ended."""

from __future__ import annotations

import hashlib
import io
import struct
import time
from collections.abc import Callable, Iterator
from functools import partial
from typing import TypeVar

from tests.harness.nodes import Cluster, Node, wait_for
from tests.harness.wire import Fields, flat, one
from tests.histories.facts import Decision, Stored
from tests.histories.faults import ALL_TOPICS
from tests.histories.history import PARTITIONS, TOPICS, History, now
from tests.histories.messages import CONTROL, Batch, batches, call, fetched_batches

PATIENCE_SECONDS = 120
TRANSACTION_VALUE = struct.Struct(">2xqh4xb")  # the beginning of TransactionLogValue
ONGOING, PREPARE_COMMIT = 1, 2
T = TypeVar("T")


class Unavailable(Exception):
    pass


def _from_any_broker(cluster: Cluster, ask: Callable[[Node], T]) -> T:
    deadline, errors = now() + PATIENCE_SECONDS, {}
    while now() < deadline:
        for node in cluster.brokers:
            try:
                return ask(node)
            except (OSError, Unavailable) as error:
                errors[node.id] = str(error)
        time.sleep(0.5)
    raise Unavailable(errors)


def _fetch(topic: str, partition: int, offset: int, node: Node) -> Fields:
    request = one(Topic=topic, Partition=partition, FetchOffset=offset, PartitionMaxBytes=1 << 20, IsolationLevel=1)
    response = flat(call(node, "Fetch", 10, request))  # Only the leader serves this version.
    if response["ErrorCode"]:
        raise Unavailable(f"{topic}-{partition} returns error {response['ErrorCode']}")
    if response["LastStableOffset"] != response["HighWatermark"]:
        raise Unavailable(f"{topic}-{partition} has an open transaction at offset {response['LastStableOffset']}")
    return response


def _data_batches(cluster: Cluster, topic: str, partition: int) -> Iterator[tuple[Batch, bool]]:
    """Each with whether it is aborted."""
    offset = 0
    while (response := _from_any_broker(cluster, partial(_fetch, topic, partition, offset)))["HighWatermark"] > offset:
        if not response["Records"]:
            raise Unavailable(f"{topic}-{partition} returns nothing at offset {offset}")
        for batch, is_aborted in fetched_batches(response):
            offset = batch.offset + batch.last_delta + 1
            if not batch.attributes & CONTROL:
                yield batch, is_aborted


def _committed_batches(cluster: Cluster, topic: str, partition: int) -> Iterator[Batch]:
    return (batch for batch, is_aborted in _data_batches(cluster, topic, partition) if not is_aborted)


def _record_log(cluster: Cluster, history: History, topic: str, partition: int) -> None:
    committed: list[Stored] = []
    aborted: list[Stored] = []
    for batch, is_aborted in _data_batches(cluster, topic, partition):
        (aborted if is_aborted else committed).extend(
            Stored(batch.offset + delta, value.decode(errors="replace"), batch.producer, batch.epoch, batch.sequence + delta)
            for delta, _, value in batch.records()
        )
    history.add("log", topic=topic, partition=partition, records=committed, aborted=aborted)


def _decisions(cluster: Cluster, partition: int) -> Iterator[Decision]:
    opening: dict[bytes, Batch] = {}  # by transactional id
    for batch in _committed_batches(cluster, "__transaction_state", partition):
        for _, key, value in batch.records():
            producer, epoch, state = TRANSACTION_VALUE.unpack_from(value)
            if state == ONGOING:
                opening.setdefault(key, batch)
            elif first := opening.pop(key, None):
                has_moved = first.leader_epoch != batch.leader_epoch
                yield Decision(producer, epoch, state == PREPARE_COMMIT, first.timestamp / 1000, batch.timestamp / 1000, has_moved)


def _commits(cluster: Cluster, partition: int) -> Iterator[tuple[str, str]]:
    for batch in _committed_batches(cluster, "__consumer_offsets", partition):
        for _, key, value in batch.records():
            source = io.BytesIO(key)
            if int.from_bytes(source.read(2), "big") <= 1 and value:  # OffsetCommitKey
                group, topic = (source.read(int.from_bytes(source.read(2), "big")).decode() for _ in range(2))
                yield group, f"{topic},{int.from_bytes(source.read(4), 'big')},{int.from_bytes(value[2:10], 'big')}"


def _offsets(group: str, node: Node) -> list[str]:
    response = call(node, "OffsetFetch", 7, {"GroupId": group, "Topics": None, "RequireStable": True})
    found = [(topic["Name"], partition) for topic in response["Topics"] for partition in topic["Partitions"]]
    if code := response["ErrorCode"] or max((partition["ErrorCode"] for _, partition in found), default=0):
        raise Unavailable(f"group {group} returns error {code}")
    return [f"{topic},{partition['PartitionIndex']},{partition['CommittedOffset']}" for topic, partition in found]


def _stored(node: Node, name: str) -> bytes:
    return b"".join(batch.data for path in sorted(node.data.glob(f"{name}/*.log")) for batch in batches(path.read_bytes()))


def _digests(nodes: list[Node], name: str) -> list[str]:
    """Internal logs keep growing, so this covers as many bytes as the longest replica has at first."""
    logs = [_stored(node, name) for node in nodes]
    length = max(map(len, logs))
    if length == 0 and name.startswith(TOPICS):
        raise Unavailable(f"{name} has no records in its segment files")

    def agree() -> bool:
        if len(set(logs)) > 1:
            logs[:] = [_stored(node, name)[:length] for node in nodes]
        return len(set(logs)) == 1

    wait_for(agree, 30, 0.5)
    return [f"{len(log)} bytes {hashlib.sha256(log).hexdigest()[:16]}" for log in logs]


def record(cluster: Cluster, history: History, groups: set[str]) -> None:
    for partition in range(PARTITIONS):
        for topic in TOPICS:
            _record_log(cluster, history, topic, partition)
        history.add("commits", commits=list(_commits(cluster, partition)))
        history.add("decisions", decisions=list(_decisions(cluster, partition)))
    for group in sorted(groups):
        history.add("offsets", group=group, offsets=_from_any_broker(cluster, partial(_offsets, group)))
    topics = _from_any_broker(cluster, lambda node: call(node, "Metadata", 9, {"Topics": None}))["Topics"]
    replicas = {"__cluster_metadata-0": cluster.nodes}
    for entry in (entry for entry in topics if entry["Name"] in ALL_TOPICS):
        replicas |= {f"{entry['Name']}-{p['PartitionIndex']}": list(map(cluster.node, p["ReplicaNodes"])) for p in entry["Partitions"]}
    for name, nodes in replicas.items():
        history.add("replicas", name=name, digests=_digests(nodes, name))
    history.add("topics", topics=[entry["Name"] for entry in topics])
