"""Judges the successful responses of a broker by the requests that it had got. responses.py judges the errors.

Each function yields the requests whose response was wrong, with the reason."""

from __future__ import annotations

import math
from collections import defaultdict
from collections.abc import Iterator

from tests.histories.facts import Facts, session_of
from tests.histories.history import worker_of
from tests.histories.traffic import ADDS, Request

Findings = Iterator[tuple[Request, str]]


def _successes(facts: Facts, api: str) -> Iterator[Request]:
    return (request for request in facts.traffic.requests if request.api == api and request.has_succeeded)


def shared_producer_ids(facts: Facts) -> Findings:
    """A worker has one transactional id, which keeps its producer id. Any other request gets a new one."""
    first: dict[int, Request] = {}
    for init in (init for init in _successes(facts, "InitProducerId") if init.granted):
        other = first.setdefault(init.granted[0], init)
        if other is not init and not (init.is_transactional and other.is_transactional and worker_of(init.session) == worker_of(other.session)):
            yield init, f"{other.session} has got the same producer id"


def fenced_commits(facts: Facts) -> Findings:
    """No transaction begins and commits after a newer epoch was granted. The retry of an earlier commit may succeed."""
    grants: dict[int, list[Request]] = defaultdict(list)
    for init in (init for init in _successes(facts, "InitProducerId") if init.granted):
        grants[init.granted[0]].append(init)
    for end in (end for end in _successes(facts, "EndTxn") if end.commits):
        fenced = min((init.end for init in grants[end.producer] if init.granted[1] > end.epoch), default=math.inf)
        if fenced > end.sent:
            continue
        begun = min((each.start for each in facts.transactions.values() if each.session == end.session and each.start > fenced), default=math.inf)
        if any(write.has_succeeded and write.start >= begun for write in facts.traffic.before(end, "Produce", *ADDS)):
            yield end, f"a newer epoch was granted at {fenced}, and the transaction began at {begun} or later"


def early_reads(facts: Facts) -> Findings:
    """No record of a transaction is read before a commit of its epoch has reached a broker. That of an earlier transaction counts if it
    was late or its outcome is unknown, because its markers may follow the record."""
    commits: dict[tuple[int, int], list[Request]] = defaultdict(list)
    first_reads: dict[str, Request] = {}  # by value
    for request in facts.traffic.requests:
        if request.api == "EndTxn" and request.commits:
            commits[request.producer, request.epoch].append(request)
        for value in request.values if request.api == "Fetch" else ():
            if value not in first_reads or request.end < first_reads[value].end:
                first_reads[value] = request
    for value, fetch in first_reads.items():
        epochs = {(write.producer, write.epoch) for write in facts.traffic.by_value[session_of(value), value]}
        if epochs and (transaction := facts.transaction_of(value)):
            ends = (end for epoch in epochs for end in commits[epoch] if end.sent <= fetch.end)
            if not any(end.last_effect >= transaction.start or (end.may_have_effect and not end.has_succeeded) for end in ends):
                yield fetch, f"no commit of {value} had been requested"


def _partition_of(position: str) -> str:
    return position.rpartition(",")[0]


def _acknowledgements(facts: Facts) -> dict[str, list[tuple[float, str, bool]]]:
    """By group: the time, the position, and whether a transaction has committed it. Before KIP-890, a late abort can undo that."""
    found = defaultdict(list)
    for session, position, time in facts.acknowledged_commits:
        found[facts.groups[session]].append((time, position, False))
    sessions = {end.session for end in _successes(facts, "EndTxn") if end.has_kip_890}
    sessions -= {end.session for end in facts.traffic.requests if end.api == "EndTxn" and not end.has_kip_890}
    for transaction in facts.transactions.values():
        for group, position in transaction.offsets if transaction.outcome == "committed" and transaction.session in sessions else ():
            found[group].append((transaction.end, position, True))
    return found


def forgotten_offsets(facts: Facts) -> Findings:
    """OffsetFetch returns an offset that the final log does not have before one that was acknowledged. Offsets themselves may go back."""
    last = {commit: place for place, commit in enumerate(facts.commits)}
    first = {commit: place for place, commit in reversed(list(enumerate(facts.commits)))}
    acknowledgements = _acknowledgements(facts)
    for fetch in _successes(facts, "OffsetFetch"):
        group = facts.groups[fetch.session]
        places = {_partition_of(position): last.get((group, position), math.inf) for position in fetch.values}
        for time, position, is_transactional in acknowledgements[group]:
            if time >= fetch.sent or (is_transactional and fetch.accepts_unstable):
                continue
            partition = _partition_of(position)
            if (fetch.requested is None or partition in fetch.requested) and places.get(partition, -1) < first.get((group, position), -1):
                yield fetch, f"{position} of {group} was acknowledged at {time}"
                break


def uncommitted_offsets(facts: Facts) -> Findings:
    """A new coordinator may return the offset of a failed OffsetCommit that is truncated later, but never one of an aborted transaction."""
    possible = facts.attempted_commits.union(facts.commits)
    for fetch in _successes(facts, "OffsetFetch"):
        if unknown := [position for position in fetch.values if (facts.groups[fetch.session], position) not in possible]:
            yield fetch, f"nobody has committed {unknown}"
