"""The violations of promises 1 to 5 of docs/guarantees.md that a history can show."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from typing import NamedTuple

from tests.histories import responses, successes
from tests.histories.facts import Facts, Stored, session_of
from tests.histories.history import COPIERS, COPIES, DEFAULT_CONSUMER, PLAIN, Event, worker_of
from tests.histories.traffic import ADDS, SEQUENCE_ERRORS, Request

ATOMICITY = ("torn transaction", "aborted transaction visible", "committed transaction lost", "not copied once")
PROMISES = {
    "1, nothing acknowledged is lost or changed": (
        *("lost record", "moved record", "foreign record", "wrong read", "skipped record", "false end"),
        *("lost offset", "forgotten offset", "wrong offset", "lost topic", "diverged replicas"),
    ),
    "2, records are stored once and in order": ("duplicate", "reordered record", "shared producer id"),
    "3, transactions are atomic": (*ATOMICITY, "late EndTxn applied", "fenced producer committed", "open transaction read"),
    "4, everything serves again": ("no recovery", "process failed", "incomplete history"),
    "5, clients live through the faults": ("correct batch refused", "wrong error", "wrong fields", "client stopped", "client hung"),
}


class Anomaly(NamedTuple):
    kind: str
    text: str
    session: str = ""
    unit: int = 0
    values: tuple[str, ...] = ()  # the records or offsets concerned
    event: Event = {}
    request: Request | None = None


def _records(facts: Facts) -> Iterator[Anomaly]:
    for value, sent in facts.sent.items():
        offsets = [record.offset for record in facts.stored.get(value, [])]
        if len(offsets) > 1:
            kind = "duplicate"
        elif offsets and sent.offset not in (-1, offsets[0]):
            kind = "moved record"
        elif not offsets and sent.outcome == "ok" and not facts.transaction_of(value):
            kind = "lost record"
        else:
            continue
        yield Anomaly(kind, f"{value}, {sent}, is at the offsets {offsets}", session_of(value), values=(value,))


def _order(facts: Facts) -> Iterator[Anomaly]:
    """A record that was not acknowledged may be stored at any later time."""
    for partition, log in facts.logs.items():
        latest: dict[str, tuple[int, Stored]] = {}  # by session
        for record in log:
            sent = facts.sent.get(record.value)
            if sent is None or sent.partition != partition:
                yield Anomaly("foreign record", f"nobody sent {record} to {partition}")
            elif sent.outcome == "ok" and len(facts.stored[record.value]) == 1:
                session, number = session_of(record.value), int(record.value.split(":")[2])
                highest, other = latest[session] = max(latest.get(session, (0, record)), (number, record))
                if number < highest:
                    yield Anomaly("reordered record", f"{partition} has {record} after {other}", session, values=(record.value, other.value))


def _reads(facts: Facts) -> Iterator[Anomaly]:
    """Members commit only what they have read, so together they leave no gap. The default consumer starts at the end of the log."""
    for (group, partition), reads in facts.reads.items():
        stored = {(record.offset, record.value) for record in facts.logs.get(partition, [])}
        for offset, value in sorted(reads.keys() - stored):
            for reader in sorted(set(reads[offset, value])):
                yield Anomaly("wrong read", f"{value} is not committed at offset {offset} of {partition}", reader, values=(value,))
        next_reader, first_offset = "", min(reads)[0] if worker_of(group) == DEFAULT_CONSUMER else 0
        for offset, value in sorted((record for record in stored if record[0] >= first_offset), reverse=True):
            next_reader = reads.get((offset, value), [next_reader])[-1]
            if next_reader and (offset, value) not in reads:
                yield Anomaly("skipped record", f"{group} did not get {value} at offset {offset} of {partition}", next_reader, values=(value,))


def _offsets(facts: Facts) -> Iterator[Anomaly]:
    """The log has a member's commits for a partition in their order. Others, and late requests, can come between."""
    places: dict[tuple[str, str], list[int]] = defaultdict(list)
    for place, commit in enumerate(facts.commits):
        places[commit].append(place)
    reached: dict[tuple[str, str], int] = defaultdict(int)  # by session and partition
    for session, position, _ in facts.acknowledged_commits:
        key = (session, position.rpartition(",")[0])
        if later := [place for place in places[facts.groups[session], position] if place >= reached[key]]:
            reached[key] = later[0]
        else:
            yield Anomaly("lost offset", f"{position} of {facts.groups[session]}", session)
    for event in facts.events["offsets"]:
        last = {position.rpartition(",")[0]: position for group, position in facts.commits if group == event["group"]}
        if set(event["offsets"]) != set(last.values()):
            yield Anomaly("wrong offset", f"{event['group']} has {event['offsets']}, but last committed {list(last.values())}")


def _transactions(facts: Facts) -> Iterator[Anomaly]:
    commits = set(facts.commits)
    for transaction in facts.transactions.values():
        parts = {value: value in facts.stored for value in transaction.values}
        for group, position in transaction.offsets:
            if group != COPIERS or any(parts.values()):  # Another copier may have committed the same offset.
                parts[position] = (group, position) in commits
        visible, absent = tuple(part for part in parts if parts[part]), tuple(part for part in parts if not parts[part])
        if visible and transaction.outcome == "aborted":
            kind, values = "aborted transaction visible", visible
        elif visible and absent:
            kind, values = "torn transaction", absent
        elif absent and transaction.outcome == "committed":
            kind, values = "committed transaction lost", absent
        else:
            continue
        text = f"unit {transaction.unit} from {transaction.start} to {transaction.end}, {transaction.outcome}, shows {visible} and not {absent}"
        yield Anomaly(kind, text, transaction.session, transaction.unit, values)


def _copies(facts: Facts) -> Iterator[Anomaly]:
    """The ranges in each partition of copies follow each other, and end at the group's offset."""
    positions = (position.rpartition(",") for group, position in facts.commits if group == COPIERS)
    committed = {partition: int(offset) for partition, _, offset in positions}
    for index, log in ((index, log) for (topic, index), log in facts.logs.items() if topic == COPIES):
        expected, previous = 0, ""
        for value in (record.value for record in log if record.value in facts.sent):
            _, unit, _, first, end = value.split(":")
            if int(first) != expected:
                text = f"{value}, sent at {facts.sent[value].time}, follows {previous or 'nothing'} in partition {index}"
                yield Anomaly("not copied once", text, session_of(value), int(unit), (value, previous))
            expected, previous = int(end), value
        if (offset := committed.get(f"{PLAIN},{index}", 0)) != expected:
            yield Anomaly("not copied once", f"partition {index} is copied up to {expected}, and the group's offset is {offset}")


def _cluster(facts: Facts) -> Iterator[Anomaly]:
    for topic in {event["topic"] for event in facts.events["created"]} - set(facts.events["topics"][0]["topics"]):
        yield Anomaly("lost topic", topic)
    for event in facts.events["replicas"]:
        if len(set(event["digests"])) > 1:
            yield Anomaly("diverged replicas", f"{event['name']} has {event['digests']}")


def _late_ends(facts: Facts) -> Iterator[Anomaly]:
    """An EndTxn has ended a transaction that the client began after sending it, even if no record shows that."""
    traffic = facts.traffic
    for end in (each for each in traffic.requests if each.api == "EndTxn" and each.has_succeeded and not each.is_delivered):
        adds = [add for add in traffic.before(end, *ADDS) if add.has_succeeded and add.end <= end.sent]
        # The client sent it after the last response on its connection, which can be an old one if the coordinator has moved.
        earlier = (each for each in traffic.by_session[end.session] if each.connection == end.connection and each.start <= end.start)
        in_use = max((each.start for each in earlier if each.is_delivered), default=0.0)
        added = [add.end for add in adds if add.connection > end.connection and add.end >= in_use]
        others = (other for other in traffic.before(end, "EndTxn") if other.commits == end.commits)
        if added and facts.decisions_of(end) and not any(other.last_effect >= max(added) for other in others):
            yield Anomaly("late EndTxn applied", str(end.fields()), end.session, request=end)


def _responses(facts: Facts) -> Iterator[Anomaly]:
    for request in facts.traffic.requests:
        for error in responses.wrong_errors(facts.traffic, request):
            kind = "correct batch refused" if error in SEQUENCE_ERRORS else "wrong error"
            yield Anomaly(kind, f"{error} for {request.fields()}", request.session, request=request)
    for event in facts.events["response"]:
        yield Anomaly("wrong fields", f"node {event['node']} broke {event['rule']} at {event['time']}: {event['text']}", event=event)


def _successes(facts: Facts) -> Iterator[Anomaly]:
    for kind, rule in (
        ("shared producer id", successes.shared_producer_ids),
        ("fenced producer committed", successes.fenced_commits),
        ("open transaction read", successes.early_reads),
        ("forgotten offset", successes.forgotten_offsets),
        ("wrong offset", successes.uncommitted_offsets),
    ):
        for request, reason in rule(facts):
            yield Anomaly(kind, f"{reason}: {request.fields()}", request.session, request=request)


def _ends(facts: Facts) -> Iterator[Anomaly]:
    """A request that has timed out may still append, so an end can be higher."""
    for event in facts.events["ends"]:
        if min(event["ends"].values()) < event["acknowledged"]:
            yield Anomaly("false end", f"records below {event['acknowledged']} were acknowledged, and then the ends were {event['ends']}")


def _liveness(facts: Facts) -> Iterator[Anomaly]:
    for event in facts.events["recovery"]:
        if event["missing"]:
            yield Anomaly("no recovery", f"since {event['start']}: {event['missing']}")
    for event in facts.events["exit"]:
        yield Anomaly("process failed", f"{event['process']} at {event['time']}: {event['text']}", event=event)
    for session, event in {event["session"]: event for event in reversed(facts.events["hung"])}.items():
        yield Anomaly("client hung", f"in {event['command']} from {event['start']} to {event['time']}", session, event=event)
    for event in facts.events["stopped"]:
        yield Anomaly("client stopped", f"at {event['time']} after {event['errors']}", event["session"], event["unit"], event=event)


def find(facts: Facts) -> Iterator[Anomaly]:
    yield from _liveness(facts)
    yield from _responses(facts)
    yield from _ends(facts)
    for kind in {event["type"] for event in facts.events["unknown"]}:
        yield Anomaly("incomplete history", f'this version of the checker cannot judge events of the type "{kind}"')
    if not facts.events["topics"]:
        yield Anomaly("incomplete history", "the final state of the cluster is missing, so promises 1 to 3 were not checked")
        return
    for rule in (_records, _order, _reads, _offsets, _transactions, _late_ends, _copies, _successes, _cluster):
        yield from rule(facts)
