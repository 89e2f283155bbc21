"""Judges each response of a broker by the requests that it had got, whatever the client makes of it."""

from __future__ import annotations

from tests.histories.history import CLOCK_SECONDS, TRANSACTION_SECONDS, worker_of
from tests.histories.traffic import ADDS, FENCING_ERRORS, SEQUENCE_ERRORS, STATE_ERRORS, Request, Traffic

REMEMBERED_BATCHES = 5  # by a partition, for each producer
# A leader or coordinator is absent or has moved. That is correct during a fault and shortly after it.
UNAVAILABLE = frozenset((
    "LEADER_NOT_AVAILABLE", "NOT_LEADER_OR_FOLLOWER", "REPLICA_NOT_AVAILABLE", "FENCED_LEADER_EPOCH", "UNKNOWN_LEADER_EPOCH",
    "OFFSET_NOT_AVAILABLE", "NOT_ENOUGH_REPLICAS", "NOT_ENOUGH_REPLICAS_AFTER_APPEND", "REQUEST_TIMED_OUT", "NETWORK_EXCEPTION",
    "COORDINATOR_LOAD_IN_PROGRESS", "COORDINATOR_NOT_AVAILABLE", "NOT_COORDINATOR",
))
# Steps of the protocols for groups, transactions and fetch sessions, which occur without a fault too.
ROUTINE = frozenset((
    "MEMBER_ID_REQUIRED", "REBALANCE_IN_PROGRESS", "ILLEGAL_GENERATION", "UNKNOWN_MEMBER_ID", "FENCED_MEMBER_EPOCH", "STALE_MEMBER_EPOCH",
    "CONCURRENT_TRANSACTIONS", "UNSTABLE_OFFSET_COMMIT", "FETCH_SESSION_ID_NOT_FOUND", "INVALID_FETCH_SESSION_EPOCH",
))


def follows_gap(traffic: Traffic, batch: Request) -> bool:
    """The broker had not acknowledged the sequence number before it."""
    return batch.sequence > 0 and not any(
        other.has_succeeded and other.next_sequence == batch.sequence and other.precedes(batch) for other in traffic.batches_before(batch)
    )


def _is_outdated(traffic: Traffic, batch: Request) -> bool:
    """It comes after more later batches than a partition remembers, or the producer has begun with a later one elsewhere."""
    others = [other for other in traffic.batches_before(batch) if not batch.precedes(other)]
    later = [other for other in others if other.sequence >= batch.next_sequence]
    if len({other.sequence for other in later}) >= REMEMBERED_BATCHES:
        return True
    earlier = [batch, *(other for other in others if other.sequence <= batch.sequence)]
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
    inits = (init for init in traffic.inits[worker_of(request.session)] if init is not request and init.granted != pair and init.may_have_effect)
    if any(init.sent <= request.end and init.last_effect >= valid for init in inits):
        return True
    # The retry of an EndTxn must succeed, although its first attempt has raised the epoch.
    return any(end.has_kip_890 and (request.api, request.commits) != (end.api, end.commits) for end in traffic.before(request, "EndTxn"))


def _has_timed_out(traffic: Traffic, request: Request) -> bool:
    ended = max((end.sent for end in traffic.before(request, "EndTxn") if end.has_succeeded and not end.has_kip_890), default=0)
    writes = (request, *traffic.before(request, *ADDS, "Produce", "TxnOffsetCommit"))
    openings = (other for other in writes if other.api in ADDS or (other.has_kip_890 and other.is_transactional))
    return any(other.last_effect >= ended and request.end - other.sent >= TRANSACTION_SECONDS - CLOCK_SECONDS for other in openings)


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
    return error in UNAVAILABLE or error in ROUTINE or (request.api, error) == ("ApiVersions", "UNSUPPORTED_VERSION")


def wrong_errors(traffic: Traffic, request: Request) -> list[str]:
    return [error for error in request.errors if not _is_justified(traffic, request, error)]
