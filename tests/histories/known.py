"""Anomalies whose cause is a client's bug, a flaw of the protocol, or a node of Apache Kafka.

They are counted and printed under these names, and do not fail a run. docs/histories.md describes them. A rule names the library and
requires the evidence of its cause, so that it does not explain a fault of the broker. check_test.py tests both sides of each."""

from __future__ import annotations

import re
from collections.abc import Callable

from tests.harness.nodes import START_SECONDS
from tests.histories.anomalies import FENCED, INVALID_STATE, Anomaly
from tests.histories.facts import Facts, session_of, worker_of
from tests.histories.history import MAX_FAILED_UNITS, REQUEST_SECONDS, TRANSACTION_SECONDS, Event

OLD_PROTOCOL = "librdkafka sarama aiokafka kafkajs"  # They keep their epoch from one transaction to the next.
ATOMICITY = ("torn transaction", "aborted transaction visible", "committed transaction lost", "not copied once")
NEAR_SECONDS = 30
FAILOVER_SECONDS = 5
UNKNOWN_PRODUCER_ID = 59


def _is(anomaly: Anomaly, libraries: str, *kinds: str) -> bool:
    return anomaly.session.partition(".")[0] in libraries.split() and anomaly.kind in kinds


def _affects_nodes(fault: str) -> bool:
    return not fault.startswith("elect") and "client" not in fault


def _librdkafka_waits(facts: Facts, anomaly: Anomaly) -> bool:
    """One call has outlasted all its time-outs after a broker was away. A request that a broker does not answer would have ended it."""
    call = anomaly.event
    if not _is(anomaly, "librdkafka", "client hung") or call["command"] not in ("offsets", "commit-offsets"):
        return False
    faults = facts.faults_between(call["start"] - START_SECONDS, call["time"])
    if call["command"] == "offsets" and not facts.has_apache_nodes():
        # Ringmain ends this wait once (net/conn/wakeup.h), which is enough for an earlier fault or a controlled shutdown alone.
        faults = facts.faults_between(call["start"] - FAILOVER_SECONDS, call["time"]) - {"stop"}
    return any(map(_affects_nodes, faults))


def _librdkafka_aborts_nothing(facts: Facts, anomaly: Anomaly) -> bool:
    if not _is(anomaly, "librdkafka", "client stopped") or not (transaction := facts.transactions.get((anomaly.session, anomaly.unit))):
        return False
    is_empty = transaction.outcome == "aborted" and all(facts.sent[value].outcome != "ok" for value in transaction.values)
    return is_empty and all(error.startswith("INVALID_TXN_STATE: Failed to end transaction") for error in anomaly.values)


def _kafkajs_misfilters(facts: Facts, anomaly: Anomaly) -> bool:
    if not _is(anomaly, "kafkajs", "wrong read") or (value := anomaly.values[0]) not in facts.sent:
        return False
    transaction = facts.transaction_of(value)
    return transaction is not None and transaction.outcome != "committed" and value not in facts.stored


def _replaces_failed_record(facts: Facts, value: str) -> bool:
    """Its offset holds a failed record of the same producer, which is not visible if its transaction was aborted."""
    if value not in facts.after_failure:
        return False
    sent = facts.sent[value]
    other = next((record.value for record in facts.logs.get(sent.partition, []) if record.offset == sent.offset), None)
    if other is None:
        return facts.transaction_of(value) is not None
    return session_of(other) == session_of(value) and facts.sent[other].outcome != "ok"


def _kafkajs_reuses_sequence(facts: Facts, anomaly: Anomaly) -> bool:
    return _is(anomaly, "kafkajs", "lost record", "torn transaction") and all(_replaces_failed_record(facts, value) for value in anomaly.values)


def _kafkajs_omits_abort(facts: Facts, anomaly: Anomaly) -> bool:
    """No send has succeeded since an AddPartitionsToTxn that may have opened a transaction, and that has had the time to expire."""
    if not _is(anomaly, "kafkajs", "client stopped") or not all(map(FENCED.search, anomaly.values)):
        return False
    succeeded = (sent.end for value, sent in facts.sent.items() if sent.outcome == "ok" and session_of(value) == anomaly.session)
    last_success, latest_opening = max(succeeded, default=facts.valid_since[anomaly.session]), anomaly.event["time"] - TRANSACTION_SECONDS
    return last_success < latest_opening and facts.was_late(anomaly.session, "AddPartitionsToTxn", last_success, latest_opening)


def _reuses_aborted_sequence(facts: Facts, anomaly: Anomaly) -> bool:
    """A send to that partition has failed in a transaction that was aborted before the refusal. KafkaJS cannot continue then."""
    if _is(anomaly, "kafkajs", "client stopped"):
        return all(error.startswith("UNKNOWN_PRODUCER_ID") for error in anomaly.values) and anomaly.event["errors"][0] not in anomaly.values
    if _is(anomaly, "librdkafka", "client stopped"):  # It has recovered, and has stopped later for an expected reason.
        first, last = anomaly.event["errors"][0], anomaly.event["errors"][-1]
        is_refusal = all(error.startswith(("UNKNOWN_PRODUCER_ID", "_STATE: Unable to produce")) for error in anomaly.values)
        return is_refusal and first.startswith("_PURGE") and last.startswith("_FENCED")
    if not _is(anomaly, "kafkajs librdkafka", "correct batch refused") or anomaly.event["code"] != UNKNOWN_PRODUCER_ID:
        return False
    earlier = (other for other in facts.transactions.values() if other.session == anomaly.session and other.end < anomaly.event["time"])
    aborted = (facts.sent[value] for other in earlier if other.outcome == "aborted" for value in other.values)
    return any(sent.outcome != "ok" and f"[{sent.partition[1]}]" in anomaly.event["batch"] for sent in aborted)


def _sarama_fails_between_transactions(facts: Facts, anomaly: Anomaly) -> bool:
    return (
        _is(anomaly, "sarama", "client stopped")
        and all(re.search("invalid transition attempted|transaction is not ready", error) for error in anomaly.values)
        and anomaly.event["errors"][0] not in anomaly.values
    )


def _sarama_reads_previous_response(facts: Facts, anomaly: Anomaly) -> bool:
    """A send has outlasted the read timeout and failed. If a broker had sent a response twice, the proxy would have failed."""
    if not _is(anomaly, "sarama", "client stopped"):
        return False
    matches = [re.search(r"correlation ID didn't match, wanted (\d+), got (\d+)", error) for error in anomaly.values]
    failed = (sent for value, sent in facts.sent.items() if sent.outcome != "ok" and session_of(value) == anomaly.session)
    return all(match and int(match[1]) == int(match[2]) + 1 for match in matches) and any(
        sent.end - sent.time >= REQUEST_SECONDS and anomaly.event["time"] - sent.end < NEAR_SECONDS for sent in failed
    )


def _aiokafka_leaves_gap(facts: Facts, anomaly: Anomaly) -> bool:
    return (
        _is(anomaly, "aiokafka", "client stopped")
        and all("OutOfOrderSequenceNumber" in error for error in anomaly.values)
        and any(error.startswith(("LeaderNotAvailable", "NotLeaderForPartition")) for error in anomaly.event["errors"])
    )


def _sarama_leaves_gap(facts: Facts, anomaly: Anomaly) -> bool:
    return (
        _is(anomaly, "sarama", "client stopped")
        and all("out of order sequence number" in error for error in anomaly.values)
        and anomaly.event["errors"][0] not in anomaly.values
    )


def _sarama_reuses_sequence(facts: Facts, anomaly: Anomaly) -> bool:
    """It got the offset of another record of its producer, which was under way when a failure made sarama bump the epoch."""
    if not _is(anomaly, "sarama", "lost record") or (sent := facts.sent[anomaly.values[0]]).offset < 0:
        return False
    other = next((record.value for record in facts.logs.get(sent.partition, []) if record.offset == sent.offset), "")
    if session_of(other) != anomaly.session:
        return False
    retried = facts.sent[other]
    failed = (each for value, each in facts.sent.items() if each.outcome != "ok" and session_of(value) == anomaly.session)
    return any(retried.time <= each.end <= retried.end for each in failed)


def _has_distinct_epochs(facts: Facts, value: str) -> bool:
    return len({(copy.producer, copy.epoch) for copy in facts.stored[value]}) == len(facts.stored[value])


def _resends_in_new_epoch(facts: Facts, anomaly: Anomaly) -> bool:
    """No broker can recognize a batch under another epoch. The failure of another record has caused the bump."""
    if not _is(anomaly, "sarama librdkafka", "duplicate") or facts.transaction_of(value := anomaly.values[0]):
        return False
    has_failed = any(facts.sent[value].time - NEAR_SECONDS < time <= facts.sent[value].end for time in facts.failures[anomaly.session])
    return has_failed and _has_distinct_epochs(facts, value)


def _may_change_coordinator(facts: Facts, late: Event) -> bool:
    during = (fault for fault in facts.events["fault"] if fault["start"] <= late["time"] and late["start"] <= fault["time"])
    return any(_affects_nodes(fault["name"]) or fault["targets"] == ["__transaction_state"] for fault in during)


def _late_end(facts: Facts, anomaly: Anomaly) -> bool:
    """An EndTxn was under way when this transaction began. Ringmain ignores it, unless the coordinator was loaded again meanwhile."""
    first_unit = anomaly.unit
    if _is(anomaly, "aiokafka", "client stopped"):  # It skips the sequence numbers of the refused batch, so the next units fail too.
        errors, first_unit = [error for error in anomaly.values if "OutOfOrderSequenceNumber" not in error], first_unit - MAX_FAILED_UNITS + 1
    else:
        errors = list(anomaly.values)
    is_rejected = anomaly.kind == "client stopped" and bool(errors) and all(map(INVALID_STATE.search, errors))
    if not _is(anomaly, OLD_PROTOCOL, *ATOMICITY, *["client stopped"] * is_rejected):
        return False
    starts = [facts.transactions[key].start for unit in {first_unit, anomaly.unit} if (key := (anomaly.session, unit)) in facts.transactions]
    return any(
        late["api"] == "EndTxn" and late["start"] <= start <= late["time"] and (facts.has_apache_nodes() or _may_change_coordinator(facts, late))
        for late in facts.late[worker_of(anomaly.session)]
        for start in starts
    )


def _late_write(facts: Facts, anomaly: Anomaly) -> bool:
    """Each visible part was still under way when its transaction was aborted."""
    if not _is(anomaly, OLD_PROTOCOL, "aborted transaction visible"):
        return False
    end = facts.transactions[anomaly.session, anomaly.unit].end
    apis = {"Produce" if value in facts.sent else "TxnOffsetCommit" for value in anomaly.values}
    has_acknowledged = any(facts.sent[value].outcome == "ok" for value in anomaly.values if value in facts.sent)
    return not has_acknowledged and all(facts.was_late(anomaly.session, api, end, end) for api in apis)


def _follows_apache_restart(facts: Facts, refusal: Event) -> bool:
    """The node is Apache Kafka, and the producer had lost a response when nodes were stopped."""
    stops = (fault for fault in facts.events["fault"] if fault["name"] in ("kill", "kill_all", "kill_in_turn", "restart", "stop"))
    return facts.events["run"][0]["nodes"].split(",")[refusal["node"] - 1][0] == "A" and any(
        0 < refusal["time"] - stop["start"] < START_SECONDS and facts.was_late(refusal["session"], "Produce", stop["start"], stop["time"])
        for stop in stops
    )


def _apache_forgets_batches(facts: Facts, anomaly: Anomaly) -> bool:
    """franz-go then sends the batches again in a new epoch."""
    refusals = [event for event in facts.events["refused"] if event["session"] == anomaly.session and _follows_apache_restart(facts, event)]
    if anomaly.kind == "duplicate" and _has_distinct_epochs(facts, value := anomaly.values[0]):
        return any(0 < refusal["time"] - facts.sent[value].time < START_SECONDS for refusal in refusals)
    return anomaly.event in refusals


RULES: dict[str, Callable[[Facts, Anomaly], bool]] = {
    "librdkafka waits for the group coordinator without a limit": _librdkafka_waits,
    "librdkafka aborts a transaction that has not begun": _librdkafka_aborts_nothing,
    "KafkaJS misreads the list of aborted transactions": _kafkajs_misfilters,
    "KafkaJS reuses the sequence number of a failed send": _kafkajs_reuses_sequence,
    "KafkaJS does not abort a transaction whose first response was lost": _kafkajs_omits_abort,
    "the client reuses the sequence number of an aborted batch": _reuses_aborted_sequence,
    "sarama cannot begin a transaction after a failed send": _sarama_fails_between_transactions,
    "sarama is one response behind after ApiVersions has timed out": _sarama_reads_previous_response,
    "aiokafka skips the sequence numbers of an expired batch": _aiokafka_leaves_gap,
    "sarama keeps the sequence numbers of the batches behind a failed one": _sarama_leaves_gap,
    "sarama reuses the sequence numbers of records that were under way at an epoch bump": _sarama_reuses_sequence,
    "the client sends a batch again in a new epoch": _resends_in_new_epoch,
    "a late EndTxn ends the next transaction": _late_end,
    "a late write joins the next transaction": _late_write,
    "Apache Kafka remembers only one batch after a restart": _apache_forgets_batches,
}


def explain(facts: Facts, anomaly: Anomaly) -> str:
    """The name of its known cause, or an empty string."""
    return next((name for name, rule in RULES.items() if rule(facts, anomaly)), "")
