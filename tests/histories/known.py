"""Anomalies whose cause is a client's bug, a flaw of the protocol, or a node of Apache Kafka.

They are printed under these names, and do not fail a run. docs/histories.md describes them. A rule needs the requests that prove its
cause, so a history without them has no excuse. No rule reads a client's error text. known_test.py tests both sides of each."""

from __future__ import annotations

import functools
import math
from collections.abc import Callable

from tests.harness.nodes import START_SECONDS
from tests.histories import responses
from tests.histories.anomalies import ATOMICITY, Anomaly
from tests.histories.facts import Facts, Stored, Transaction, session_of
from tests.histories.history import (
    CLOCK_SECONDS,
    DEFAULT_CONSUMER,
    OFFSETS_HUNG_SECONDS,
    OFFSETS_TOPIC,
    PARTITIONS,
    REQUEST_SECONDS,
    TRANSACTION_SECONDS,
    TRANSACTIONS_TOPIC,
    Event,
    worker_of,
)
from tests.histories.traffic import ADDS, FENCING_ERRORS, SEQUENCE_ERRORS, STATE_ERRORS, WRITES, Request

NEAR_SECONDS = 30
SETTLE_SECONDS = 60  # after a fault, for which a client may still meet its effects
FAILOVER_SECONDS = 5
REBALANCE_SECONDS = 15  # The clients allow a rebalance up to 12 s.
RESTARTS = ("kill", "kill_all", "kill_in_turn", "restart", "stop")
# These have no known bugs. If one fails without a visible cause, a successful response has probably had wrong content.
REFERENCE_CLIENTS = ("java", "franz-go")


def _affects_nodes(fault: Event) -> bool:
    return not fault["name"].startswith("elect") and "client" not in fault["name"]


def _writes(facts: Facts, value: str) -> list[Request]:
    return facts.traffic.by_value[session_of(value), value]


# ---- records -------------------------------------------------------------------------------------------------------------


def _was_taken_for_a_retry(facts: Facts, batch: Request) -> bool:
    """The log has its rival at the acknowledged offset. Only Apache Kafka may also take it for the retry of an aborted batch."""
    rivals = (rival for rival in facts.traffic.rivals(batch) if (rival.sequence, rival.next_sequence) == (batch.sequence, batch.next_sequence))
    for rival in rivals:
        copies = facts.stored.get(rival.values[0], [])
        if Stored(batch.offset, rival.values[0], batch.producer, batch.epoch, batch.sequence) in copies:
            return True
        if not copies and batch.is_transactional and facts.is_apache(batch.node) and rival.offset in (-1, batch.offset):
            return True
    return False


def _reuses_sequence(facts: Facts, anomaly: Anomaly) -> bool:
    if anomaly.kind not in ("lost record", "torn transaction", "committed transaction lost"):
        return False
    acknowledgements = ([batch for batch in _writes(facts, value) if batch.has_succeeded] for value in anomaly.values)
    return all(batches and all(_was_taken_for_a_retry(facts, batch) for batch in batches) for batches in acknowledgements)


def _is_stored_as_sent(facts: Facts, record: Stored) -> bool:
    sent = ((batch.producer, batch.epoch, batch.sequence + batch.values.index(record.value)) for batch in _writes(facts, record.value))
    return record.producer >= 0 and record.number in sent


def _has_cause_to_renumber(facts: Facts, anomaly: Anomaly) -> bool:
    """A failed record or a sequence error makes a client bump its epoch. Ringmain therefore asks for a retry of a batch that has only
    overtaken another, so its refusal of a gap is no excuse."""
    times = [batch.start for value in anomaly.values for batch in _writes(facts, value)]
    if any(min(times) - NEAR_SECONDS < time <= max(times) for time in facts.failures[anomaly.session]):
        return True
    requests = facts.traffic.between(anomaly.session, min(times), max(times))
    refusals = [each for each in requests if each.is_delivered and SEQUENCE_ERRORS.intersection(each.errors)]
    if not refusals:
        return not anomaly.session.startswith(REFERENCE_CLIENTS)
    return facts.is_apache(refusals[0].node) or not responses.follows_gap(facts.traffic, refusals[0])


def _renumbers(facts: Facts, anomaly: Anomaly) -> bool:
    """The log has the records once for each number that the client gave them, and in the order of those numbers."""
    if anomaly.kind not in ("duplicate", "reordered record"):
        return False
    records = sorted(record for value in anomaly.values for record in facts.stored[value])
    is_ordered = all(
        earlier.producer != later.producer or earlier.number < later.number for place, later in enumerate(records) for earlier in records[:place]
    )
    return is_ordered and all(_is_stored_as_sent(facts, record) for record in records) and _has_cause_to_renumber(facts, anomaly)


def _misreports(facts: Facts, anomaly: Anomaly) -> bool:
    if anomaly.kind not in ("moved record", "lost record"):
        return False
    batches = _writes(facts, value := anomaly.values[0])
    offsets = {batch.offset + batch.values.index(value) for batch in batches if batch.has_succeeded}
    if anomaly.kind == "moved record":
        return offsets == {facts.stored[value][0].offset}
    # The acknowledgement of a later sequence number also tells a client that the earlier ones are stored.
    sent = facts.sent[value]
    meanwhile = facts.traffic.between(anomaly.session, sent.time, sent.end)
    is_implied = any(each.has_succeeded and each.partitions == [sent.partition[1]] for each in meanwhile)
    return bool(meanwhile) and not offsets and not is_implied


def _delivers_aborted(facts: Facts, anomaly: Anomaly) -> bool:
    if anomaly.kind != "wrong read" or (value := anomaly.values[0]) in facts.stored:
        return False
    fetches = [each for each in facts.traffic.by_session[anomaly.session] if each.api == "Fetch"]
    return any(value in fetch.aborted for fetch in fetches) and not any(value in fetch.values for fetch in fetches)


# ---- successful responses ------------------------------------------------------------------------------------------------


def _apache_reads_in_steps(facts: Facts, anomaly: Anomaly) -> bool:
    return anomaly.kind == "wrong fields" and anomaly.event["rule"] in ("fetch-offsets", "fetch-below-end") and facts.is_apache(anomaly.event["node"])


def _asked_former_coordinator(facts: Facts, anomaly: Anomaly) -> bool:
    """Another node has stored an offset of the group since this one last did. With require_stable, Ringmain confirms its leadership."""
    fetch = anomaly.request
    if anomaly.kind != "forgotten offset" or fetch is None or not (fetch.accepts_unstable or facts.is_apache(fetch.node)):
        return False
    members = (session for session, group in facts.groups.items() if group == facts.groups[fetch.session])
    requests = (each for session in members for each in facts.traffic.by_session[session])
    commits = [each for each in requests if each.api.endswith("OffsetCommit") and each.has_succeeded and each.end <= fetch.sent]
    led = max((each.sent for each in commits if each.node == fetch.node), default=0)
    return any(each.node != fetch.node and each.end >= led for each in commits)


# ---- transactions --------------------------------------------------------------------------------------------------------


def _transactions_of(facts: Facts, anomaly: Anomaly) -> list[Transaction]:
    """A copy that does not follow the previous one may be the fault of either."""
    if anomaly.kind == "not copied once":
        return [transaction for value in anomaly.values if value and (transaction := facts.transaction_of(value))]
    return [facts.transactions[anomaly.session, anomaly.unit]]


def _could_not_be_recognized(facts: Facts, end: Request, start: float, stop: float) -> bool:
    """The coordinator's log shows that it ended a transaction that was open in this time, and that had begun in an earlier leader epoch."""
    decisions = (decision for decision in facts.decisions_of(end) if decision.opened <= stop and start <= decision.time)
    return any(decision.has_moved or facts.is_apache(end.node) for decision in decisions)


def _fits_late_end(facts: Facts, anomaly: Anomaly, end: Request) -> bool:
    """It decides only about the writes before it. The client's own EndTxn decides about the rest."""
    if anomaly.kind == "not copied once":
        return True
    writes = [facts.traffic.by_value[anomaly.session, value] for value in anomaly.values]
    # The markers follow the decision, so a write is still part of that transaction until the coordinator has begun the next.
    adds = (add.end for add in facts.traffic.in_epoch(end, *ADDS) if add.has_succeeded and add.sent >= end.last_effect)
    until = min(end.last_effect + FAILOVER_SECONDS, min(adds, default=math.inf))
    are_earlier = all(any(write.sent <= until for write in attempts) for attempts in writes)
    if anomaly.kind == "aborted transaction visible":
        return end.commits and are_earlier
    if not end.commits:
        return are_earlier
    was_committed = any(write.has_succeeded and write.end <= end.sent for attempts in writes for write in attempts)
    return facts.transactions[anomaly.session, anomaly.unit].outcome == "unknown" and not was_committed


def _late_end(facts: Facts, anomaly: Anomaly) -> bool:
    if anomaly.kind == "late EndTxn applied" and (late := anomaly.request):
        return _could_not_be_recognized(facts, late, late.start - CLOCK_SECONDS, late.end)
    return anomaly.kind in ATOMICITY and any(
        _could_not_be_recognized(facts, request, transaction.start, transaction.end)
        for transaction in _transactions_of(facts, anomaly)
        for request in facts.traffic.between(transaction.session, transaction.start, transaction.start)
        if _fits_late_end(facts, anomaly, request)
    )


def _joins_next_transaction(facts: Facts, transaction: Transaction, value: str) -> bool:
    """The client had begun its next transaction in the same epoch while the write was under way, or without sending an abort."""
    writes = [write for write in facts.traffic.by_value[transaction.session, value] if write.may_have_effect]
    for write in writes:
        is_batch = write.api == "Produce"
        # A batch is stored at most once in an epoch. An offset is stored again by each request.
        stored_by = min(each.last_effect for each in writes if each is write or (is_batch and each.has_succeeded and each.epoch == write.epoch))
        adds = (add for add in facts.traffic.in_epoch(write, ADDS[not is_batch]) if set(write.partitions) <= set(add.partitions))
        ends = [end for end in facts.traffic.by_epoch[write.producer, write.epoch] if end.api == "EndTxn" and end.start >= transaction.start]
        if not any(end.commits and end.may_have_effect for end in ends):
            continue
        first, ended = min(ends, key=lambda end: end.start), min(end.sent for end in ends)  # A retry can overtake the first attempt.
        if first.commits or any(max(add.sent, ended) <= min(add.last_effect, stored_by) for add in adds):
            return True
    return False


def _late_write(facts: Facts, anomaly: Anomaly) -> bool:
    if anomaly.kind == "not copied once":
        copies = ((facts.transaction_of(value), value) for value in anomaly.values if value)
        return any(each and each.outcome == "aborted" and _joins_next_transaction(facts, each, value) for each, value in copies)
    return anomaly.kind == "aborted transaction visible" and all(
        _joins_next_transaction(facts, facts.transactions[anomaly.session, anomaly.unit], value) for value in anomaly.values
    )


# ---- clients that stop or hang -------------------------------------------------------------------------------------------


def _was_forgotten_by_apache(facts: Facts, batch: Request) -> bool:
    """The batch and a later one had been sent before a restart."""
    if batch.api != "Produce" or batch.errors != ["OUT_OF_ORDER_SEQUENCE_NUMBER"] or not facts.is_apache(batch.node):
        return False
    others = facts.traffic.batches_before(batch)
    return any(
        any(other.values == batch.values and other.sent <= fault["time"] for other in others)
        and any(other.sequence > batch.sequence and other.sent <= fault["time"] for other in others)
        for fault in facts.events["fault"]
        if fault["name"] in RESTARTS and batch.node in fault["targets"] and 0 < batch.end - fault["start"] < START_SECONDS
    )


def _repeats_ended_batch(facts: Facts, batch: Request) -> bool:
    """The broker may have stored it in a transaction that has ended, so it verifies the next one and then finds a duplicate."""
    stored = [other.sent for other in facts.traffic.batches_before(batch) if other.sequence == batch.sequence]
    return bool(stored) and any(end.last_effect >= min(stored) for end in facts.traffic.before(batch, "EndTxn"))


def _follows_verification_by_apache(facts: Facts, batch: Request) -> bool:
    """While Apache Kafka verifies a transaction, it refuses any sequence number above the lowest that it has been sent for that
    (ProducerAppendInfo.checkSequence). Only an append resets that, so the lower number is that of a refused batch or of a duplicate."""
    if batch.api != "Produce" or batch.errors != ["OUT_OF_ORDER_SEQUENCE_NUMBER"] or not batch.is_transactional or not facts.is_apache(batch.node):
        return False
    return any(
        (other.api, other.node, other.producer, other.partitions) == (batch.api, batch.node, batch.producer, batch.partitions)
        and other.sequence < batch.sequence
        and (bool(other.errors) or _repeats_ended_batch(facts, other))
        for other in facts.traffic.between(batch.session, batch.sent - TRANSACTION_SECONDS, batch.end)
    )


def _may_have_missed_election(facts: Facts, request: Request) -> bool:
    faults = facts.faults_between(request.sent - FAILOVER_SECONDS, request.end)
    return any(request.node in fault["targets"] or TRANSACTIONS_TOPIC in fault["targets"] for fault in faults)


def _was_judged_by_former_coordinator(facts: Facts, request: Request) -> bool:
    """A node of Apache Kafka that has missed the election of a transaction coordinator judges requests by the state that it had before
    (tests/cluster/groups/former_coordinator.py). Another node has granted the epoch or begun the transaction."""
    if not facts.is_apache(request.node) or not (FENCING_ERRORS | STATE_ERRORS).issuperset(request.errors):
        return False
    pair = [request.producer, request.epoch]
    accepted = (each for each in facts.traffic.by_session[request.session] if each.has_succeeded and each.end <= request.sent)
    coordinated = [each for each in accepted if each.granted == pair or (each.api in ADDS and [each.producer, each.epoch] == pair)]
    return bool(coordinated) and max(coordinated, key=lambda each: each.end).node != request.node and _may_have_missed_election(facts, request)


def _was_added_by_former_coordinator(facts: Facts, request: Request) -> bool:
    """Such a node also reports success for a partition of a transaction that another node has ended since, and writes nothing
    (tests/cluster/groups/former_coordinator.py). The real coordinator then rightly refuses the next transaction's requests."""
    ends = [end for end in facts.traffic.before(request, "EndTxn") if end.has_succeeded]
    if not ends or not STATE_ERRORS.issuperset(request.errors):
        return False
    end = max(ends, key=lambda each: each.sent)
    accepted = [add for add in facts.traffic.before(request, *ADDS) if add.has_succeeded]
    earlier = {(add.api, *add.partitions) for add in accepted if add.sent < end.sent}
    adds = [add for add in accepted if add.sent >= end.sent and set(request.partitions) <= set(add.partitions)]
    return bool(adds) and all(
        facts.is_apache(add.node) and add.node != end.node and (add.api, *add.partitions) in earlier and _may_have_missed_election(facts, add)
        for add in adds
    )


# The error codes that do not follow from the requests, and that Apache Kafka returns or causes all the same.
ERRORS_OF_APACHE: dict[str, Callable[[Facts, Request], bool]] = {
    "Apache Kafka remembers only one batch after a restart": _was_forgotten_by_apache,
    "Apache Kafka refuses a batch while it verifies a lower sequence number": _follows_verification_by_apache,
    "Apache Kafka judges a request as a coordinator that has been replaced": _was_judged_by_former_coordinator,
    "Apache Kafka has added a partition as a coordinator that has been replaced": _was_added_by_former_coordinator,
}


def _is_error_by(cause: Callable[[Facts, Request], bool], facts: Facts, anomaly: Anomaly) -> bool:
    return anomaly.kind in ("correct batch refused", "wrong error") and anomaly.request is not None and cause(facts, anomaly.request)


def _has_wrong_error(facts: Facts, requests: list[Request]) -> bool:
    wrong = (each for each in requests if responses.wrong_errors(facts.traffic, each))
    return any(not any(cause(facts, each) for cause in ERRORS_OF_APACHE.values()) for each in wrong)


def _was_served(facts: Facts, requests: list[Request]) -> bool:
    """The brokers responded in time, were available, named running nodes, and did not keep asking for a retry."""
    for request in requests:
        limit = REBALANCE_SECONDS if request.api in ("JoinGroup", "SyncGroup") else REQUEST_SECONDS - 1
        down = {node for fault in facts.faults_between(request.end, request.end) if fault["name"] in RESTARTS for node in fault["targets"]}
        if request.is_cut_off or request.end - request.sent > limit or responses.UNAVAILABLE.intersection(request.errors):
            return False
        if not set(request.referred) <= facts.nodes() - down:
            return False
    latest = {request.api: request for request in requests if request.has_response and request.api != "ApiVersions"}
    return not any(responses.RETRIABLE.get(api, set()).intersection(request.errors) for api, request in latest.items())


def _was_disturbed(facts: Facts, session: str, time: float) -> bool:
    """Since its last commit, a request has failed or was delayed, a node was unreachable, or the client was paused."""
    start = max(facts.working_since.get(session, time), time - SETTLE_SECONDS)
    faults = facts.faults_between(start - FAILOVER_SECONDS, time)
    has_trouble = any(each.start <= time and start <= each.end and each.errors != ["UNSUPPORTED_VERSION"] for each in facts.traffic.troubles[session])
    has_trouble |= any(start <= each["time"] <= time for each in facts.events["refused"])  # A JVM's start outlasts the fault.
    return has_trouble or any(_affects_nodes(fault) or fault["name"] == "pause_client" for fault in faults)


def _coordinator_topics(api: str) -> tuple[str, ...]:
    if api in ("FindCoordinator", "TxnOffsetCommit"):
        return OFFSETS_TOPIC, TRANSACTIONS_TOPIC
    return (TRANSACTIONS_TOPIC if api in WRITES else OFFSETS_TOPIC,)


def _explain_failures(faults: list[Event], requests: list[Request]) -> bool:
    """An unavailable coordinator needs an election in its own topic, or a fault of a node, since each may be its replica or controller."""
    elected = {topic for fault in faults if fault["name"] == "elect" for topic in fault["targets"]}
    apis = {each.api for each in requests if responses.NO_COORDINATOR.intersection(each.errors)}
    return any(map(_affects_nodes, faults)) or (bool(faults) and all(elected.intersection(_coordinator_topics(api)) for api in apis))


def _should_outlast_clean_stop(facts: Facts, session: str, time: float) -> bool:
    """The default consumer has met only the fault "stop", during which the proxy loses and delays nothing. Three brokers had returned records
    of its three partitions, so each led one, and it knew their leader epochs. Otherwise its retry can fail."""
    requests = facts.traffic.by_session[session]
    opened = min((each.start for each in requests), default=time)
    faults = facts.faults_between(max(opened - FAILOVER_SECONDS, time - SETTLE_SECONDS), time)
    if worker_of(session) != DEFAULT_CONSUMER or [fault["name"] for fault in faults] != ["stop"] or facts.has_apache_nodes():
        return False
    earlier = [each for each in requests if each.end <= faults[0]["start"]]
    sources = {each.node for each in earlier if each.api == "Fetch" and each.values and each.end >= faults[0]["start"] - NEAR_SECONDS}
    return len(sources) == PARTITIONS and not _shares_fetch_session(facts.traffic.between(session, faults[0]["start"], time))


def _shares_fetch_session(requests: list[Request]) -> bool:
    """No connection was closed, and its last failed Fetch was sent while another waited in that session. Apache Kafka refuses that too."""
    fetches = [each for each in requests if each.api == "Fetch"]
    if not all(each.has_response for each in fetches):
        return False
    last = max((each for each in fetches if each.errors), key=lambda each: each.start, default=None)
    if last is None or last.errors != ["INVALID_FETCH_SESSION_EPOCH"]:
        return False
    return any(each is not last and each.node == last.node and each.start <= last.start < each.end for each in fetches)


def _gives_up(facts: Facts, anomaly: Anomaly) -> bool:
    if anomaly.kind != "client stopped" or _should_outlast_clean_stop(facts, anomaly.session, anomaly.event["time"]):
        return False
    time, settle = anomaly.event["time"], START_SECONDS if facts.has_apache_nodes() else SETTLE_SECONDS
    requests = facts.traffic.between(anomaly.session, time - NEAR_SECONDS, time)
    is_starting = any(time <= recovery["time"] for recovery in facts.events["recovery"][:1])  # The coordinators are unavailable then.
    has_fault = is_starting or _explain_failures(facts.faults_between(time - settle, time), requests)
    if anomaly.session.startswith(REFERENCE_CLIENTS) and not _was_disturbed(facts, anomaly.session, time):
        return False
    return not _has_wrong_error(facts, requests) and (has_fault or (bool(requests) and _was_served(facts, requests)))


def _withholds_offsets(facts: Facts, anomaly: Anomaly) -> bool:
    """librdkafka waits for a group coordinator that it has cached and lost. Its AddOffsetsToTxn has succeeded, and lately it has sent
    nothing for the transaction, and was told nothing wrong about the nodes. A copier's consumer goes on meanwhile, and does not count."""
    call = anomaly.event
    if anomaly.kind != "client hung" or not anomaly.session.startswith("librdkafka.") or call["command"] != "offsets":
        return False
    transaction, quiet_since = facts.transactions[anomaly.session, call["unit"]], call["time"] - OFFSETS_HUNG_SECONDS / 2
    requests = facts.traffic.between(anomaly.session, transaction.start, call["time"])
    is_added = any(each.api == "AddOffsetsToTxn" and each.has_succeeded and each.is_delivered for each in requests)
    is_quiet = all(each.end < quiet_since for each in requests if each.api in WRITES)
    lookups = [each for each in requests if each.api in ("Metadata", "FindCoordinator") and each.end >= quiet_since]
    session_start = min(each.start for each in facts.traffic.by_session[anomaly.session]) if requests else math.inf
    has_lost_node = any(map(_affects_nodes, facts.faults_between(session_start, quiet_since)))
    return is_added and is_quiet and has_lost_node and _was_served(facts, lookups) and not _has_wrong_error(facts, requests)


def _waits_for_nothing(facts: Facts, anomaly: Anomaly) -> bool:
    if anomaly.kind != "client hung" or anomaly.session.startswith(REFERENCE_CLIENTS):
        return False
    start, end = anomaly.event["start"], anomaly.event["time"]
    requests = facts.traffic.between(anomaly.session, start - SETTLE_SECONDS, end)
    # Earlier requests count too if they got no response, and no fault explains that.
    recent = [each for each in requests if each.end >= end - NEAR_SECONDS
              or not (each.has_response or any(map(_affects_nodes, facts.faults_between(each.start - NEAR_SECONDS, each.end))))]
    return bool(requests) and not _has_wrong_error(facts, requests) and _was_served(facts, recent)


def _crashes(facts: Facts, anomaly: Anomaly) -> bool:
    if anomaly.kind != "process failed" or anomaly.event["process"] in REFERENCE_CLIENTS:
        return False
    time, sessions = anomaly.event["time"], (name for name in facts.traffic.by_session if name.partition(".")[0] == anomaly.event["process"])
    requests = [request for session in sessions for request in facts.traffic.between(session, time - SETTLE_SECONDS, time)]
    return bool(requests) and not _has_wrong_error(facts, requests)


RULES: dict[str, Callable[[Facts, Anomaly], bool]] = {
    "the client sent different records under one sequence number": _reuses_sequence,
    "the client sent a record again under a new epoch or sequence number": _renumbers,
    "the client reported a result that no broker had returned": _misreports,
    "the client delivered a record that the broker had marked as aborted": _delivers_aborted,
    "a late EndTxn ended the next transaction at a coordinator that could not recognize it": _late_end,
    "a write of an aborted transaction joined the next one": _late_write,
    **{name: functools.partial(_is_error_by, cause) for name, cause in ERRORS_OF_APACHE.items()},
    "Apache Kafka reads the offsets and the records of a Fetch at different times": _apache_reads_in_steps,
    "a coordinator that may have been replaced returned an offset from its memory": _asked_former_coordinator,
    "the client gave up, and every error code was correct": _gives_up,
    "librdkafka did not send the offsets that it had added to its transaction": _withholds_offsets,
    "the client waited, although the brokers served all its requests": _waits_for_nothing,
    "the client's process ended, and every error code was correct": _crashes,
}


def explain(facts: Facts, anomaly: Anomaly) -> str:
    """The name of its known cause, or an empty string."""
    return next((name for name, rule in RULES.items() if rule(facts, anomaly)), "")
