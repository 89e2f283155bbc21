"""The exceptions of fetch-progress and the state of fetch sessions, for check_test.py. The controls of situations.py test the other rules."""

from __future__ import annotations

from collections.abc import Iterator

from tests.harness import frames
from tests.harness.wire import Fields
from tests.histories import fields

PROGRESS = "fetch-progress"


def request(*offsets: int, **more: object) -> Fields:
    positions = [{"Partition": index, "FetchOffset": offset, "PartitionMaxBytes": 1 << 20} for index, offset in enumerate(offsets)]
    return {"IsolationLevel": 0, "MaxBytes": 1 << 20, "Topics": [{"Topic": "t", "Partitions": positions}]} | more


def response(*partitions: Fields, **more: object) -> Fields:
    empty = {"ErrorCode": 0, "HighWatermark": 1, "LastStableOffset": 0, "AbortedTransactions": None, "Records": b""}
    found = [empty | {"PartitionIndex": index} | partition for index, partition in enumerate(partitions)]
    return {"ThrottleTimeMs": 0, "Responses": [{"Topic": "t", "Partitions": found}]} | more


def broken(*exchanges: tuple[Fields, Fields]) -> str:
    sessions: dict[int, fields.FetchSession] = {}
    return ", ".join(rule for exchange in exchanges for rule, holds in fields.fetch(*exchange, sessions) if not holds)


def cases() -> Iterator[tuple[str, str, str]]:
    """A description, the broken rules and the expected ones."""
    record = {"Records": frames.batch()}
    yield "a response is empty below the end", broken((request(0), response({}))), PROGRESS
    yield "the first batch is above the limit", broken((request(0, MaxBytes=1), response({}))), PROGRESS
    yield "a response is empty at the end", broken((request(1), response({}))), ""
    yield "a response is empty at an open transaction", broken((request(0, IsolationLevel=1), response({}))), ""
    yield "a response names another replica", broken((request(0), response({"PreferredReadReplica": 2}))), ""
    yield "a throttled response has no partition", broken((request(0), response(ThrottleTimeMs=5))), ""
    yield "a throttled response has an empty partition", broken((request(0), response({}, ThrottleTimeMs=5))), PROGRESS
    yield "another partition has records", broken((request(0, 0, MaxBytes=100), response(record, {}))), ""
    yield "another partition is at its end", broken((request(1, 0), response({}, {}))), PROGRESS
    opening, going_on = (request(0, SessionEpoch=0), response(record, SessionId=9)), {"SessionId": 9, "SessionEpoch": 1}
    yield "a session omits a partition below its end", broken(opening, (request(**going_on), response())), PROGRESS
    yield "a session omits a partition at its end", broken(opening, (request(1, **going_on), response())), ""
    forgetting = request(ForgottenTopicsData=[{"Topic": "t", "Partitions": [0]}], **going_on)
    yield "a session omits a forgotten partition", broken(opening, (forgetting, response())), ""
    yield "a session returns a forgotten partition", broken(opening, (forgetting, response(record))), "fetch-entries"
