"""Copies what the checker needs from the frames of a request and its response. A frame that is malformed raises an exception."""

from __future__ import annotations

import dataclasses
from collections.abc import Iterator

from tests.harness.wire import Fields
from tests.histories import fields
from tests.histories.history import PLAIN, TOPICS
from tests.histories.messages import CONTROL, ERROR_NAMES, TRANSACTIONAL, batches, decode, fetched_batches
from tests.histories.traffic import WRITES, Request

DECODED_REQUESTS = frozenset((*WRITES, *fields.APIS, "OffsetFetch"))


def _errors(message: Fields) -> Iterator[str]:
    for name, value in message.items():
        if name.endswith("ErrorCode") and value:
            yield ERROR_NAMES.get(value, str(value))
        elif isinstance(value, list) and value and isinstance(value[0], dict):
            for element in value:
                yield from _errors(element)


def decode_request(request: Request, frame: bytes) -> Fields:
    """Empty if no rule needs it."""
    return decode(request.api, "Request", request.version, frame) if request.api in DECODED_REQUESTS else {}


def decode_response(request: Request, frame: bytes) -> Fields:
    # The response to an unsupported version of ApiVersions has version 0.
    return decode(request.api, "Response", 0 if request.api == "ApiVersions" and frame[4:6] != b"\0\0" else request.version, frame)


def read_request(request: Request, body: Fields) -> list[Request]:
    """Returns the request itself, or one for each batch."""
    if request.api not in WRITES:
        return [request]
    (body,) = body.get("Transactions") or [body]  # @platformatic/kafka sends the version of AddPartitionsToTxn that is meant for brokers.
    body = {name.removeprefix("V3AndBelow"): value for name, value in body.items()}
    request.timeout_ms = body.get("TransactionTimeoutMs", 0)
    request.producer, request.epoch = body.get("ProducerId", -1), body.get("ProducerEpoch", -1)
    request.is_transactional, request.commits = bool(body["TransactionalId"]), body.get("Committed", False)
    entries = [entry for topic in body.get("Topics", []) for entry in topic["Partitions"]]
    if request.api == "AddPartitionsToTxn":
        request.partitions = entries
    elif request.api == "TxnOffsetCommit":  # The workers commit offsets of one topic only.
        request.values = [f"{PLAIN},{entry['PartitionIndex']},{entry['CommittedOffset']}" for entry in entries]
    return [
        dataclasses.replace(request, producer=batch.producer, epoch=batch.epoch, partitions=[partition["Index"]], sequence=batch.sequence,
                            values=batch.values())
        for topic in body.get("TopicData", [])
        for partition in topic["PartitionData"]
        for batch in batches(partition["Records"])
    ] or [request]


def _read_fetch(request: Request, body: Fields) -> None:
    committed: list[str] = []
    aborted: list[str] = []
    for partition in (partition for topic in body["Responses"] for partition in topic["Partitions"]):
        for batch, is_aborted in fetched_batches(partition):
            if not batch.is_intact():
                raise ValueError(f"node {request.node} has returned a corrupt batch at offset {batch.offset}")
            if batch.attributes & (TRANSACTIONAL | CONTROL) == TRANSACTIONAL:
                (aborted if is_aborted else committed).extend(batch.values())
    request.values, request.aborted = committed, aborted


def _read_offsets(request: Request, query: Fields, body: Fields, topic_names: dict[bytes, str]) -> None:
    def name(topic: Fields) -> str:
        return topic.get("Name") or topic_names[topic["TopicId"]]

    (requested,), (group,) = query.get("Groups", [query]), body.get("Groups", [body])  # A session has one group.
    request.accepts_unstable = not query.get("RequireStable")
    if requested["Topics"] is not None:
        request.requested = [f"{name(topic)},{index}" for topic in requested["Topics"] for index in topic["PartitionIndexes"]]
    found = ((topic, entry) for topic in group["Topics"] for entry in topic["Partitions"] if entry["CommittedOffset"] != -1)
    request.values = [f"{name(topic)},{entry['PartitionIndex']},{entry['CommittedOffset']}" for topic, entry in found]


def read_response(parts: list[Request], query: Fields, body: Fields, topic_names: dict[bytes, str]) -> None:
    """`query` is the body of the request. `topic_names` collects the topic ids that any client has been told."""
    request = parts[0]
    if request.api == "Metadata":  # Other topics may be just being created.
        topic_names.update((topic["TopicId"], topic["Name"]) for topic in body["Topics"] if "TopicId" in topic and not topic["ErrorCode"])
        body["Topics"] = [topic for topic in body["Topics"] if topic["Name"] in TOPICS or not topic["Name"]]
        request.referred = sorted({partition["LeaderId"] for topic in body["Topics"] for partition in topic["Partitions"]})
    request.errors = sorted(set(_errors(body)))
    if request.api == "Produce":
        results = {result["Index"]: result for topic in body["Responses"] for result in topic["PartitionResponses"]}
        for batch, result in ((part, results[index]) for part in parts for index in part.partitions):
            batch.errors, batch.offset = list(_errors(result)), result["BaseOffset"]
    elif request.api == "Fetch":
        _read_fetch(request, body)
    elif request.api == "OffsetFetch" and not request.errors:
        _read_offsets(request, query, body, topic_names)
    elif request.api == "FindCoordinator":
        request.referred = [coordinator["NodeId"] for coordinator in body.get("Coordinators", [body])]
    elif "ProducerEpoch" in body and not request.errors:
        request.granted = [body["ProducerId"], body["ProducerEpoch"]]
