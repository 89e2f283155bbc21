"""What the checker keeps of a history, indexed in one pass."""

from __future__ import annotations

import sys
from collections import defaultdict
from collections.abc import Iterable
from dataclasses import dataclass, field
from typing import NamedTuple

from tests.histories.history import CLOCK_SECONDS, Event
from tests.histories.traffic import Request, Traffic

Partition = tuple[str, int]
RARE_EVENTS = ("run", "stopped", "replaced", "fault", "refused", "created", "ends", "response", "rules", "recovery", "exit", "offsets", "replicas", "topics")


class Sent(NamedTuple):
    partition: Partition
    time: float
    outcome: str
    offset: int  # -1 if the client did not get one
    end: float


class Stored(NamedTuple):
    offset: int
    value: str
    producer: int
    epoch: int
    sequence: int

    @property
    def number(self) -> tuple[int, int, int]:
        return self.producer, self.epoch, self.sequence


class Decision(NamedTuple):
    """The end of a transaction in its coordinator's log."""

    producer: int
    epoch: int
    commits: bool
    opened: float
    time: float
    has_moved: bool  # The log's leader epoch has changed since the transaction began.


@dataclass(slots=True)
class Transaction:
    session: str
    unit: int
    start: float
    end: float
    outcome: str = "aborted"  # "unknown" once a commit was called, and "committed" once that has succeeded
    values: list[str] = field(default_factory=list)
    offsets: list[tuple[str, str]] = field(default_factory=list)  # group and position


def session_of(value: str) -> str:
    return value.partition(":")[0]


class Facts:
    def __init__(self, events: Iterable[Event]) -> None:
        self.sent: dict[str, Sent] = {}  # by value
        self.failures: dict[str, list[float]] = defaultdict(list)  # by session; when the records that failed were sent
        self.logs: dict[Partition, list[Stored]] = {}
        self.stored: dict[str, list[Stored]] = {}  # by value
        self.transactions: dict[tuple[str, int], Transaction] = {}  # by session and unit
        self.working_since: dict[str, float] = {}  # by session; when it began its last successful commit, or else its first call
        self.groups: dict[str, str] = {}  # by session
        self.reads: dict[tuple[str, Partition], dict[tuple[int, str], list[str]]] = defaultdict(dict)  # by group; who read a record
        self.acknowledged_commits: list[tuple[str, str, float]] = []  # session, position and time
        self.attempted_commits: set[tuple[str, str]] = set()  # group and position, outside transactions
        self.commits: list[tuple[str, str]] = []  # group and position, as stored
        self.decisions: dict[tuple[int, int], list[Decision]] = defaultdict(list)  # by producer id and epoch
        self.traffic = Traffic()
        self.events: dict[str, list[Event]] = defaultdict(list)  # the rare ones, by type
        for event in events:
            self._add(event)

    def _add(self, event: Event) -> None:
        match event["type"]:
            case "call":
                self._add_call(event)
            case "record":
                self._add_record(event)
            case "log":
                log = [Stored(offset, sys.intern(value), *rest) for offset, value, *rest in event["records"]]
                self.logs[event["topic"], event["partition"]] = log
                for record in log:
                    self.stored.setdefault(record.value, []).append(record)
                records = (*log, *map(Stored._make, event.get("aborted", ())))
                self.traffic.stored.update((record.value, record.epoch, record.sequence) for record in records)
            case "commits":
                self.commits += map(tuple, event["commits"])
            case "decisions":
                for decision in map(Decision._make, event["decisions"]):
                    self.decisions[decision.producer, decision.epoch].append(decision)
            case "request":
                self.traffic.add(event)
            case kind:
                self.events[kind if kind in RARE_EVENTS else "unknown"].append(event)
        if event.get("outcome") == "hung":
            self.events["hung"].append({"session": session_of(event.get("value", "")), "command": "send"} | event)

    def _add_record(self, event: Event) -> None:
        value, offset = sys.intern(event["value"]), int(event["text"]) if event["outcome"] == "ok" else -1
        self.sent[value] = Sent((sys.intern(event["topic"]), event["partition"]), event["start"], sys.intern(event["outcome"]), offset, event["time"])
        if event["outcome"] != "ok":
            self.failures[session_of(value)].append(event["start"])
        if transaction := self.transaction_of(value):
            transaction.values.append(value)

    def _add_call(self, event: Event) -> None:
        session, words, is_ok = sys.intern(event["session"]), event["words"], event["outcome"] == "ok"
        key = (session, event["unit"])
        if session not in self.working_since or (is_ok and event["command"].startswith("commit")):
            self.working_since[session] = event["start"]
        match event["command"]:
            case "consumer":
                self.groups[session] = words[1]
            case "copier":
                self.groups[session] = words[2]
            case "begin":
                self.transactions[key] = Transaction(*key, event["start"], event["time"])
            case "offsets":
                self.transactions[key].offsets = [(words[0], position) for position in words[1:]]
            case "commit":
                self.transactions[key].outcome = (event["text"] or "committed") if is_ok else "unknown"
            case "commit-offsets":
                self.attempted_commits.update((self.groups[session], position) for position in words)
                if is_ok and event["text"] != "unconfirmed":
                    self.acknowledged_commits += [(session, position, event["time"]) for position in words]
            case "poll" if is_ok:
                for topic, partition, offset, value in (record.split(",", 3) for record in event["text"].split()):
                    self.reads[self.groups[session], (topic, int(partition))].setdefault((int(offset), sys.intern(value)), []).append(session)
        if key in self.transactions:
            self.transactions[key].end = event["time"]

    def transaction_of(self, value: str) -> Transaction | None:
        session, unit, _ = value.split(":", 2)
        return self.transactions.get((session, int(unit)))

    def has_apache_nodes(self) -> bool:
        return any("A" in run["nodes"] for run in self.events["run"])

    def nodes(self) -> set[int]:
        return {number + 1 for run in self.events["run"] for number in range(len(run["nodes"].split(",")))}

    def is_apache(self, node: int) -> bool:
        return any(run["nodes"].split(",")[node - 1].startswith("A") for run in self.events["run"])

    def faults_between(self, start: float, end: float) -> list[Event]:
        return [fault for fault in self.events["fault"] if fault["start"] <= end and start <= fault["time"]]

    def decisions_of(self, end: Request) -> list[Decision]:
        """Those that the request may have caused, if it is an EndTxn of the older protocol."""
        if end.api != "EndTxn" or end.has_kip_890 or not end.may_have_effect:
            return []
        decisions = self.decisions[end.producer, end.epoch]
        return [each for each in decisions if each.commits == end.commits and end.sent - CLOCK_SECONDS <= each.time <= end.last_effect]
