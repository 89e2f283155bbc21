"""What the clients have really sent and got, as the proxy records it, and an index of it for the checker."""

from __future__ import annotations

import dataclasses
from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from tests.histories.history import REQUEST_SECONDS, Event, worker_of

ADDS = ("AddPartitionsToTxn", "AddOffsetsToTxn")
WRITES = ("Produce", "InitProducerId", *ADDS, "TxnOffsetCommit", "EndTxn")
# From these versions on, a write adds itself to its transaction, and each transaction has its own epoch (KIP-890).
FIRST_OF_KIP_890 = {"Produce": 12, "TxnOffsetCommit": 5, "EndTxn": 5}
SEQUENCE_ERRORS = frozenset(("OUT_OF_ORDER_SEQUENCE_NUMBER", "UNKNOWN_PRODUCER_ID"))
FENCING_ERRORS = frozenset(("INVALID_PRODUCER_EPOCH", "PRODUCER_FENCED"))
STATE_ERRORS = frozenset(("INVALID_TXN_STATE", "TRANSACTION_ABORTABLE"))
# After any other error, a request may still have taken effect.
REFUSALS = SEQUENCE_ERRORS | FENCING_ERRORS | STATE_ERRORS | {"CONCURRENT_TRANSACTIONS", "COORDINATOR_LOAD_IN_PROGRESS", "NOT_ENOUGH_REPLICAS"}
IN_PROGRESS_SECONDS = 1  # for which a broker may go on with a request after a time-out, or after its connection has closed


@dataclass(slots=True, eq=False)
class Request:
    """With its response. A Produce request is recorded as one of these for each of its batches."""

    session: str
    node: int
    connection: int  # A later one has a higher number.
    api: str
    version: int
    start: float  # when the client sent it
    sent: float = 0  # when the proxy passed it on, or 0 if it was lost
    end: float = 0  # when the response came, or the connection closed
    has_response: bool = False
    is_delivered: bool = False  # the response, to a client that was still connected
    is_cut_off: bool = False  # The broker closed the connection instead of responding.
    errors: Sequence[str] = ()  # anywhere in the response
    producer: int = -1
    epoch: int = -1
    is_transactional: bool = False
    partitions: Sequence[int] = ()  # of a batch or of AddPartitionsToTxn; a session writes to one topic
    sequence: int = -1
    offset: int = -1  # that the broker gave the batch
    values: Sequence[str] = ()  # the records of a batch, the offsets of TxnOffsetCommit or OffsetFetch, or the fetched records of commits
    aborted: Sequence[str] = ()  # the fetched records that the response marks as aborted
    requested: Sequence[str] | None = None  # the "TOPIC,PARTITION" of OffsetFetch, or None for all
    accepts_unstable: bool = False  # OffsetFetch without require_stable
    timeout_ms: int = 0  # of the transactions, in InitProducerId
    commits: bool = False  # EndTxn
    granted: Sequence[int] = ()  # the producer id and epoch in the response
    referred: Sequence[int] = ()  # the leaders or the coordinator that the response names

    def fields(self) -> Event:
        """Those without their default."""
        pairs = ((field, getattr(self, field.name)) for field in dataclasses.fields(self))
        return {field.name: value for field, value in pairs if (() if value == [] else value) != field.default}

    @property
    def has_succeeded(self) -> bool:
        return self.has_response and not self.errors

    @property
    def may_have_effect(self) -> bool:
        return REFUSALS.isdisjoint(self.errors)

    @property
    def last_effect(self) -> float:
        """It took effect between `sent` and this time, or never."""
        # The proxy waits a minute for the response to a write, so a batch has none only if its broker has stopped or hangs.
        is_over = {"REQUEST_TIMED_OUT", "COORDINATOR_NOT_AVAILABLE"}.isdisjoint(self.errors) if self.has_response else self.api == "Produce"
        return self.end if is_over else self.end + IN_PROGRESS_SECONDS

    @property
    def next_sequence(self) -> int:
        return self.sequence + len(self.values)

    @property
    def has_kip_890(self) -> bool:
        return self.api in FIRST_OF_KIP_890 and self.version >= FIRST_OF_KIP_890[self.api]

    def precedes(self, other: Request) -> bool:
        """Whether the broker has certainly handled it first."""
        return self.last_effect <= other.sent or (self.connection == other.connection and self.sent < other.sent)


class Traffic:
    """Except for `troubles`, only the requests that have reached a broker."""

    def __init__(self) -> None:
        self.troubles: dict[str, list[Request]] = defaultdict(list)  # by session; lost, delayed or failed
        self.requests: list[Request] = []
        self.by_session: dict[str, list[Request]] = defaultdict(list)
        self.by_value: dict[tuple[str, str], list[Request]] = defaultdict(list)  # writes, by session and value
        self.by_epoch: dict[tuple[int, int], list[Request]] = defaultdict(list)  # by producer id and epoch
        self.inits: dict[str, list[Request]] = defaultdict(list)  # by worker, which has one transactional id
        self.stored: set[tuple[str, int, int]] = set()  # the value, epoch and sequence of each record in the final logs, even if aborted

    def add(self, event: Event) -> None:
        request = Request(**{name: value for name, value in event.items() if name not in ("type", "time")})
        if request.errors or not request.is_delivered or event.get("time", request.end) - request.start > REQUEST_SECONDS - 1:
            self.troubles[request.session].append(request)
        if not request.sent:
            return
        self.requests.append(request)
        self.by_session[request.session].append(request)
        for value in request.values if request.api in WRITES else ():
            self.by_value[request.session, value].append(request)
        if request.producer >= 0:
            self.by_epoch[request.producer, request.epoch].append(request)
        if request.api == "InitProducerId" and request.is_transactional:
            self.inits[worker_of(request.session)].append(request)

    def between(self, session: str, start: float, end: float) -> list[Request]:
        return sorted((each for each in self.by_session[session] if each.start <= end and start <= each.end), key=lambda each: each.start)

    def in_epoch(self, request: Request, *apis: str) -> Iterator[Request]:
        """The other requests of its producer id and epoch that may have taken effect."""
        others = self.by_epoch[request.producer, request.epoch]
        return (other for other in others if other is not request and other.api in apis and other.may_have_effect)

    def before(self, request: Request, *apis: str) -> list[Request]:
        """Those of them that may have done so before it."""
        return [other for other in self.in_epoch(request, *apis) if other.sent <= request.end]

    def is_stored(self, batch: Request) -> bool:
        return any((value, batch.epoch, batch.sequence) in self.stored for value in batch.values[:1])

    def batches_before(self, batch: Request) -> list[Request]:
        """Those that the log may have had. After NOT_LEADER_OR_FOLLOWER that depends on the next leader, so the final log tells."""
        others = (other for other in self.before(batch, "Produce") if other.partitions == batch.partitions)
        return [other for other in others if "NOT_LEADER_OR_FOLLOWER" not in other.errors or other.end > batch.sent or self.is_stored(other)]

    def was_stored_before(self, earlier: Request, batch: Request) -> bool:
        """It was acknowledged, or the final log has it and no later attempt can have put it there."""
        if earlier.has_succeeded:
            return earlier.precedes(batch)
        attempts = (other for other in self.in_epoch(earlier, "Produce") if other.values == earlier.values)
        return self.is_stored(earlier) and all(attempt.precedes(batch) for attempt in (earlier, *attempts))

    def rivals(self, batch: Request) -> list[Request]:
        """The same client's batches with other records under one of its sequence numbers, which the broker may have stored first."""
        own = (other for other in self.batches_before(batch) if other.session == batch.session)
        overlapping = (other for other in own if other.sequence < batch.next_sequence and batch.sequence < other.next_sequence)
        return [other for other in overlapping if (other.sequence, other.values) != (batch.sequence, batch.values) and not batch.precedes(other)]
