"""Judges each response of a broker by the requests that it had got, whatever the client makes of it."""

from __future__ import annotations

from tests.histories.history import CLOCK_SECONDS, TRANSACTION_SECONDS, worker_of
from tests.histories.traffic import ADDS, FENCING_ERRORS, SEQUENCE_ERRORS, STATE_ERRORS, Request, Traffic

REMEMBERED_BATCHES = 5  # by a partition, for each producer
NO_LEADER = {"NOT_LEADER_OR_FOLLOWER", "LEADER_NOT_AVAILABLE", "KAFKA_STORAGE_ERROR"}  # The last one follows a stall of the disk.
NO_REPLICAS = {"NOT_ENOUGH_REPLICAS", "NOT_ENOUGH_REPLICAS_AFTER_APPEND", "REQUEST_TIMED_OUT"}
NOT_READABLE = NO_LEADER | {"FENCED_LEADER_EPOCH", "UNKNOWN_LEADER_EPOCH", "OFFSET_NOT_AVAILABLE", "REPLICA_NOT_AVAILABLE"}
NO_COORDINATOR = {"COORDINATOR_LOAD_IN_PROGRESS", "COORDINATOR_NOT_AVAILABLE", "NOT_COORDINATOR"}
UNAVAILABLE = NO_REPLICAS | NOT_READABLE | NO_COORDINATOR
REBALANCE = {"REBALANCE_IN_PROGRESS", "ILLEGAL_GENERATION", "UNKNOWN_MEMBER_ID"}
# The codes that need no cause in the client's requests, by API: a leader or coordinator is unavailable, or the protocol takes a step.
RETRIABLE = {
    "ApiVersions": {"UNSUPPORTED_VERSION"},
    "Metadata": {"LEADER_NOT_AVAILABLE", "REPLICA_NOT_AVAILABLE"},
    "Produce": NO_LEADER | NO_REPLICAS | {"CONCURRENT_TRANSACTIONS"},
    "Fetch": NOT_READABLE | {"FETCH_SESSION_ID_NOT_FOUND", "INVALID_FETCH_SESSION_EPOCH", "FETCH_SESSION_TOPIC_ID_ERROR"},
    "ListOffsets": NOT_READABLE | {"REQUEST_TIMED_OUT"},
    "OffsetForLeaderEpoch": NOT_READABLE,
    "FindCoordinator": {"COORDINATOR_NOT_AVAILABLE"},
    **dict.fromkeys(("InitProducerId", *ADDS, "EndTxn"), NO_COORDINATOR | {"CONCURRENT_TRANSACTIONS"}),
    **dict.fromkeys(("SyncGroup", "Heartbeat", "LeaveGroup"), NO_COORDINATOR | REBALANCE),
    "JoinGroup": NO_COORDINATOR | REBALANCE | {"MEMBER_ID_REQUIRED"},
    "ConsumerGroupHeartbeat": NO_COORDINATOR | {"UNKNOWN_MEMBER_ID", "FENCED_MEMBER_EPOCH"},
    "OffsetCommit": NO_COORDINATOR | REBALANCE | {"STALE_MEMBER_EPOCH"},
    "TxnOffsetCommit": NO_COORDINATOR | REBALANCE | {"CONCURRENT_TRANSACTIONS"},
    "OffsetFetch": NO_COORDINATOR | {"UNKNOWN_MEMBER_ID", "STALE_MEMBER_EPOCH", "UNSTABLE_OFFSET_COMMIT"},
}


def follows_gap(traffic: Traffic, batch: Request) -> bool:
    """The log may have lacked the sequence number before it."""
    return batch.sequence > 0 and not any(
        other.next_sequence == batch.sequence and traffic.was_stored_before(other, batch) for other in traffic.batches_before(batch)
    )


def _is_outdated(traffic: Traffic, batch: Request) -> bool:
    """It comes after more later batches than a partition remembers, or the producer has begun with a later one elsewhere."""
    others = [other for other in traffic.batches_before(batch) if not batch.precedes(other)]
    later = [other for other in others if other.sequence >= batch.next_sequence]
    if len({other.sequence for other in later}) >= REMEMBERED_BATCHES:
        return True
    attempts = (other for other in traffic.by_epoch[batch.producer, batch.epoch] if other.api == "Produce" and other.sent <= batch.end)
    earlier = [other for other in attempts if other.partitions == batch.partitions and other.sequence <= batch.sequence]
    return not any(other.has_succeeded for other in earlier) and any(
        all(first.connection != other.connection or other.sent < first.sent for first in earlier) for other in later
    )


def _may_refuse_sequence(traffic: Traffic, batch: Request, error: str) -> bool:
    if traffic.rivals(batch):
        return True
    if error == "OUT_OF_ORDER_SEQUENCE_NUMBER":
        return follows_gap(traffic, batch) or _is_outdated(traffic, batch)
    # Its transaction has ended since the broker may have stored this batch or a later one.
    stored = [other.sent for other in traffic.batches_before(batch) if other.sequence >= batch.sequence]
    return bool(stored) and any(end.last_effect >= min(stored) for end in traffic.before(batch, "EndTxn"))


def _has_newer_epoch(traffic: Traffic, request: Request) -> bool:
    """The client or its successor has used a newer epoch, or asked for one."""
    own = [other for other in traffic.by_session[request.session] if other.sent <= request.end]
    if any(other.producer == request.producer and other.epoch > request.epoch for other in own):
        return True
    pair = [request.producer, request.epoch]
    # An InitProducerId before the last proof that the epoch was current cannot have fenced it.
    proofs = (other for other in own if other.granted == pair or (other.api in ADDS and [other.producer, other.epoch] == pair))
    valid = max((other.sent for other in proofs if other.has_succeeded), default=request.sent)
    inits = (init for init in traffic.inits[worker_of(request.session)] if init is not request and init.granted != pair)
    # One that gets CONCURRENT_TRANSACTIONS has aborted the open transaction, and raised the epoch too.
    if any(init.sent <= request.end and init.last_effect >= valid and FENCING_ERRORS.isdisjoint(init.errors) for init in inits):
        return True
    # The retry of an EndTxn must succeed, although its first attempt has raised the epoch.
    return any(end.has_kip_890 and (request.api, request.commits) != (end.api, end.commits) for end in traffic.before(request, "EndTxn"))


def _has_timed_out(traffic: Traffic, request: Request) -> bool:
    ended = max((end.sent for end in traffic.before(request, "EndTxn") if end.has_succeeded and not end.has_kip_890), default=0)
    # With KIP-890, even a write that is refused may have begun the transaction.
    writes = (other for other in traffic.by_epoch[request.producer, request.epoch] if other.has_kip_890 and other.is_transactional)
    openings = (*traffic.before(request, *ADDS), *writes)
    timeouts = (init.timeout_ms / 1000 for init in traffic.inits[worker_of(request.session)] if init.timeout_ms)
    seconds = next(timeouts, TRANSACTION_SECONDS)
    return any(other.last_effect >= ended and request.end - other.sent >= seconds - CLOCK_SECONDS for other in openings)


def _may_be_fenced(traffic: Traffic, request: Request) -> bool:
    return request.producer >= 0 and (_has_newer_epoch(traffic, request) or _has_timed_out(traffic, request))


def _is_outside_transaction(traffic: Traffic, request: Request) -> bool:
    """Before KIP-890: the client had not added what it writes to, or has ended the transaction since."""
    apis = {"Produce": ADDS[:1], "TxnOffsetCommit": ADDS[1:], "EndTxn": ADDS}.get(request.api)
    if apis is None or request.has_kip_890 or not request.is_transactional:
        return False
    adds = (add for add in traffic.before(request, *apis) if set(request.partitions) <= set(add.partitions))
    added = max((add.sent for add in adds if add.has_succeeded and add.end <= request.sent), default=None)
    ends = (end for end in traffic.before(request, "EndTxn") if (end.api, end.commits) != (request.api, request.commits))
    return added is None or any(end.last_effect >= added for end in ends)


def _is_justified(traffic: Traffic, request: Request, error: str) -> bool:
    if error in SEQUENCE_ERRORS:
        return request.api == "Produce" and _may_refuse_sequence(traffic, request, error)
    if error in FENCING_ERRORS:
        return _may_be_fenced(traffic, request)
    if error in STATE_ERRORS:
        return _is_outside_transaction(traffic, request) or _may_be_fenced(traffic, request)
    if (request.api, error) == ("ConsumerGroupHeartbeat", "GROUP_ID_NOT_FOUND"):  # It leaves before any member has joined.
        return not any(other.api == request.api and other.has_succeeded and other.end <= request.sent for other in traffic.requests)
    return error in RETRIABLE.get(request.api, ())


def wrong_errors(traffic: Traffic, request: Request) -> list[str]:
    return [error for error in request.errors if not _is_justified(traffic, request, error)]
