"""The rules of docs/responses.md, which hold between the fields of a response and its request.

Each function yields a rule's name and whether it holds, but only where the rule applies, so that a test can tell which ones it has reached."""

from __future__ import annotations

import itertools
from collections.abc import Hashable, Iterable, Iterator, Sequence
from dataclasses import dataclass, field

from tests.harness.wire import PARTITIONS, TOPICS, Fields
from tests.histories.messages import CONTROL, ERROR_NAMES, TRANSACTIONAL, batches, fetched_batches

APIS = ("Fetch", "ListOffsets", "Produce", "Metadata")
LATEST, EARLIEST = -1, -2
NO_ID = bytes(16)
AFTER_APPEND = ("REQUEST_TIMED_OUT", "NOT_ENOUGH_REPLICAS_AFTER_APPEND", "NOT_LEADER_OR_FOLLOWER", "KAFKA_STORAGE_ERROR", "UNKNOWN_TOPIC_OR_PARTITION")

Key = tuple[str | bytes, int]  # a topic's name or id, and a partition
Verdicts = Iterator[tuple[str, bool]]


def _topic(topic: Fields) -> str | bytes:
    return topic.get("Name") or topic.get("Topic") or topic.get("TopicId") or ""


def entries(message: Fields) -> list[tuple[Key, Fields]]:
    """The partitions of a request or a response."""
    topics = (topic for name in TOPICS for topic in message.get(name, ()))
    pairs = ((topic, entry) for topic in topics for name in PARTITIONS for entry in topic.get(name, ()))
    return [((_topic(topic), next(entry[name] for name in ("PartitionIndex", "Partition", "Index") if name in entry)), entry) for topic, entry in pairs]


def _error(entry: Fields) -> str:
    return ERROR_NAMES.get(entry["ErrorCode"], "")


def _is_distinct(items: Sequence[Hashable]) -> bool:
    return len(set(items)) == len(items)


def _has_each_once(found: Sequence[Hashable], requested: Iterable[Hashable]) -> bool:
    return _is_distinct(found) and set(found) == set(requested)


def _is_unset(entry: Fields, *names: str) -> bool:
    return all(entry.get(name, -1) == -1 for name in names)


def _leader_hints(response: Fields, *errors: str) -> Verdicts:
    hinted = [entry for _, entry in entries(response) if not _is_unset(entry.get("CurrentLeader", {}), "LeaderId", "LeaderEpoch")]
    for entry in hinted:
        yield "leader-hint", _error(entry) in errors and entry["CurrentLeader"]["LeaderEpoch"] >= 0
    if nodes := [node["NodeId"] for node in response.get("NodeEndpoints", ())]:
        yield "leader-hint", _is_distinct(nodes) and set(nodes) <= {entry["CurrentLeader"]["LeaderId"] for entry in hinted}


# ---- Fetch ---------------------------------------------------------------------------------------------------------------


@dataclass
class FetchSession:
    """A full request has one too, which ends with its response unless that has a session id."""

    positions: dict[Key, Fields] = field(default_factory=dict)
    reported: dict[Key, Fields] = field(default_factory=dict)  # the last entry in a response, without its records

    def apply(self, request: Fields) -> None:
        self.positions.update(entries(request))
        for topic in request.get("ForgottenTopicsData", ()) if request.get("SessionEpoch", -1) > 0 else ():
            for index in topic["Partitions"]:
                self.positions.pop((_topic(topic), index), None)
                self.reported.pop((_topic(topic), index), None)


def _diverging_epoch(entry: Fields) -> int:
    return int(entry.get("DivergingEpoch", {}).get("Epoch", -1))


def _is_redirected(entry: Fields) -> bool:
    return not _is_unset(entry, "PreferredReadReplica") or _diverging_epoch(entry) >= 0


def _end(request: Fields, entry: Fields) -> int:
    return int(entry["LastStableOffset" if request["IsolationLevel"] else "HighWatermark"])


def _aborted_list(entry: Fields) -> Verdicts:
    marks: dict[int, set[bool]] = {}  # by producer; whether the list marks the batches of its open transaction as aborted
    for batch, is_aborted in fetched_batches(entry):
        if batch.attributes & CONTROL and batch.producer in marks:
            aborts = next(batch.records())[1][2:4] == b"\0\0"
            yield "fetch-aborted", marks.pop(batch.producer) == {aborts}
        elif batch.attributes & (TRANSACTIONAL | CONTROL) == TRANSACTIONAL:
            marks.setdefault(batch.producer, set()).add(is_aborted)


def _fetched_records(request: Fields, position: Fields, entry: Fields, earlier_bytes: int) -> Verdicts:
    found, size = list(batches(entry["Records"])), len(entry["Records"])
    is_ordered = all(one.offset + one.last_delta < other.offset for one, other in itertools.pairwise(found))
    yield "fetch-batches", bool(found) and found[0].offset + found[0].last_delta >= position["FetchOffset"] and is_ordered
    yield "fetch-below-end", all(batch.offset < _end(request, entry) for batch in found)
    if size > min(position["PartitionMaxBytes"], request["MaxBytes"] - earlier_bytes):
        yield "fetch-limits", earlier_bytes == 0 and [len(batch.data) for batch in found] == [size]
    if request["IsolationLevel"]:
        yield from _aborted_list(entry)
    elif entry["AbortedTransactions"] or any(batch.attributes & TRANSACTIONAL for batch in found):
        yield "fetch-aborted", not entry["AbortedTransactions"]


def _fetched_fields(position: Fields, entry: Fields) -> Verdicts:
    if entry["ErrorCode"]:
        is_empty = not (entry["Records"] or entry["AbortedTransactions"] or _is_redirected(entry))
        yield "fetch-error", is_empty and _is_unset(entry, "HighWatermark", "LastStableOffset", "LogStartOffset")
        return
    yield "fetch-offsets", 0 <= entry.get("LogStartOffset", 0) <= entry["LastStableOffset"] <= entry["HighWatermark"]
    if _is_unset(entry, "PreferredReadReplica"):
        yield "fetch-in-range", position["FetchOffset"] >= entry.get("LogStartOffset", 0)
    if _is_redirected(entry):
        yield "fetch-redirect", not entry["Records"] and _diverging_epoch(entry) <= position.get("LastFetchedEpoch", -1)


def _fetch_progress(request: Fields, session: FetchSession, sizes: dict[Key, int]) -> Verdicts:
    """No client of these tests reads a compacted topic."""
    for key, entry in session.reported.items():
        position = session.positions[key]
        if entry["ErrorCode"] or _is_redirected(entry) or _end(request, entry) <= position["FetchOffset"]:
            continue
        if key in sizes or not sizes:
            yield "fetch-progress", key in sizes


def fetch(request: Fields, response: Fields, sessions: dict[int, FetchSession]) -> Verdicts:
    """`sessions` has those of this connection, by their ids."""
    found, is_incremental = entries(response), request.get("SessionEpoch", -1) > 0
    previous = sessions.pop(request.get("SessionId", 0), None)
    session = previous if is_incremental else FetchSession()
    yield from _leader_hints(response, "NOT_LEADER_OR_FOLLOWER", "FENCED_LEADER_EPOCH")
    if response.get("ErrorCode"):
        yield "fetch-entries", not found
        return
    if session is None:  # It began on another connection, so its fetch offsets are unknown.
        return
    session.apply(request)
    if response.get("SessionId"):
        sessions[response["SessionId"]] = session
    if response["ThrottleTimeMs"] and not found:
        return
    keys = [key for key, _ in found]
    yield "fetch-entries", _has_each_once(keys, session.positions.keys() & keys if is_incremental else session.positions)
    sizes: dict[Key, int] = {}
    for key, entry in found:
        if position := session.positions.get(key):
            session.reported[key] = entry | {"Records": b""}
            yield from _fetched_fields(position, entry)
            if entry["Records"] and not entry["ErrorCode"]:
                yield from _fetched_records(request, position, entry, sum(sizes.values()))
                sizes[key] = len(entry["Records"])
    yield from _fetch_progress(request, session, sizes)


# ---- the other APIs ------------------------------------------------------------------------------------------------------


def list_offsets(request: Fields, response: Fields) -> Verdicts:
    requested, found = dict(entries(request)), entries(response)
    yield "list-entries", _has_each_once([key for key, _ in found], requested)
    for query, entry in ((requested[key], entry) for key, entry in found if key in requested):
        is_unset = _is_unset(entry, "Offset", "Timestamp", "LeaderEpoch")
        if entry["ErrorCode"]:
            yield "list-error", is_unset
        elif query["Timestamp"] in (LATEST, EARLIEST):
            epoch = entry.get("LeaderEpoch", 0)
            has_epoch = query["Timestamp"] == EARLIEST or (epoch >= 0 and query.get("CurrentLeaderEpoch", -1) in (-1, epoch))
            yield "list-ends", entry["Offset"] >= 0 and entry["Timestamp"] == -1 and has_epoch
        elif query["Timestamp"] >= 0:
            yield "list-time", is_unset or (entry["Offset"] >= 0 and entry["Timestamp"] >= query["Timestamp"])


def produce(request: Fields, response: Fields) -> Verdicts:
    requested, found = dict(entries(request)), entries(response)
    yield "produce-entries", _has_each_once([key for key, _ in found], requested)
    yield from _leader_hints(response, "NOT_LEADER_OR_FOLLOWER")
    for sent, entry in ((requested[key], entry) for key, entry in found if key in requested):
        if not entry["ErrorCode"]:
            start, may_be_retry = entry.get("LogStartOffset", 0), any(batch.producer >= 0 for batch in batches(sent["Records"]))
            has_offsets = start >= 0 and entry["BaseOffset"] >= (0 if may_be_retry else start)
            yield "produce-success", has_offsets and not entry.get("ErrorMessage") and not entry.get("RecordErrors")
        elif request["Acks"] != -1 or _error(entry) not in AFTER_APPEND:
            yield "produce-error", _is_unset(entry, "BaseOffset", "LogAppendTimeMs")


def _metadata_partition(entry: Fields, brokers: set[int]) -> Verdicts:
    leader, replicas, isr = entry["LeaderId"], entry["ReplicaNodes"], entry["IsrNodes"]
    absent = set(replicas) - brokers
    offline = entry.get("OfflineReplicas", list(absent))
    yield "metadata-replicas", all(map(_is_distinct, (replicas, isr, offline))) and {*isr, *offline} <= set(replicas) and absent <= set(offline)
    if leader != -1:
        yield "metadata-leader", leader in brokers and leader in isr and leader not in offline and entry.get("LeaderEpoch", 0) >= 0
    if leader == -1 or entry["ErrorCode"]:
        yield "metadata-no-leader", (leader == -1) == (_error(entry) in ("LEADER_NOT_AVAILABLE", "LISTENER_NOT_FOUND"))


def metadata(request: Fields, response: Fields) -> Verdicts:
    ids = {topic.get("TopicId", NO_ID) for topic in request["Topics"] or ()} - {NO_ID}  # With these, Kafka ignores the names.
    found = [topic["TopicId" if ids else "Name"] for topic in response["Topics"]]
    wants_all = request["Topics"] is None or (not request["Topics"] and "ControllerId" not in response)  # Version 0 has no null.
    yield "metadata-entries", _has_each_once(found, found if wants_all else ids or (topic["Name"] for topic in request["Topics"]))
    brokers = [broker["NodeId"] for broker in response["Brokers"]]
    has_controller = "ControllerId" not in response or response["ControllerId"] in (brokers or [-1])
    yield "metadata-brokers", _is_distinct(brokers) and has_controller and all(each["Host"] and each["Port"] > 0 for each in response["Brokers"])
    for topic in response["Topics"]:
        indexes = sorted(entry["PartitionIndex"] for entry in topic["Partitions"])
        is_complete = bool(indexes and topic["Name"]) and topic.get("TopicId") != NO_ID and indexes == list(range(len(indexes)))
        yield "metadata-topic", not indexes if topic["ErrorCode"] else is_complete
        for entry in topic["Partitions"]:
            yield from _metadata_partition(entry, set(brokers))


def check(api: str, request: Fields, response: Fields, sessions: dict[int, FetchSession]) -> Verdicts:
    if api == "Fetch":
        return fetch(request, response, sessions)
    return {"ListOffsets": list_offsets, "Produce": produce, "Metadata": metadata}[api](request, response) if api in APIS else iter(())
