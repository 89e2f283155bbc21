"""Builds the small histories of the checker's tests."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from typing import Any

from tests.histories import anomalies, known
from tests.histories.facts import Facts
from tests.histories.history import PLAIN, Event

KNOWN = "known"
PRODUCER = 7


class Example:
    """A history of one session and one partition, with an event every second."""

    def __init__(self, library: str = "java", nodes: str = "Rbc,Rbc,Rbc", topic: str = PLAIN) -> None:
        self.session, self.topic, self.unit = f"{library}.worker.0", topic, 0
        self.events: list[Event] = []
        self.values: dict[int, str] = defaultdict(lambda: "unsent")
        self.add("run", nodes=nodes).add("topics", topics=[topic]).call("consumer", self.session, "g")

    def add(self, kind: str, **fields: Any) -> Example:
        time = len(self.events)
        self.events.append({"type": kind, "time": time, "start": time, "session": self.session, "unit": self.unit} | fields)
        return self

    def call(self, command: str, *words: str, **fields: Any) -> Example:
        self.unit += command == "begin"
        return self.add("call", **{"command": command, "words": words, "outcome": "ok", "text": ""} | fields)

    def send(self, number: int, offset: int = -1, outcome: str = "ok", suffix: str = "") -> Example:
        self.values[number] = f"{self.session}:{self.unit}:{number}{suffix}"
        return self.add("record", value=self.values[number], topic=self.topic, partition=0, outcome=outcome, text=str(offset))

    def read(self, number: int, offset: int) -> Example:
        return self.call("poll", text=f"{self.topic},0,{offset},{self.values[number]}")

    def log(self, *numbers: int, epochs: tuple[int, ...] = (0, 0, 0), sequences: tuple[int, ...] = ()) -> Example:
        records = [(offset, self.values[number], PRODUCER, epochs[offset], (sequences or numbers)[offset]) for offset, number in enumerate(numbers)]
        return self.add("log", topic=self.topic, partition=0, records=records)

    def aborted(self, *numbers: int) -> Example:
        """The log has these records of aborted transactions, with their numbers as sequences."""
        records = [(number, self.values[number], PRODUCER, 0, number) for number in numbers]
        return self.add("log", topic=self.topic, partition=0, records=[], aborted=records)

    def commits(self, *offsets: int, group: str = "g") -> Example:
        return self.add("commits", commits=[(group, f"{PLAIN},0,{offset}") for offset in offsets])

    def transaction(self) -> Example:
        return self.call("begin").send(1).send(2).call("offsets", "g", f"{PLAIN},0,5")

    def copy(self, number: int, first: int, end: int) -> Example:
        return self.call("begin").send(number, suffix=f":{first}:{end}").call("commit")

    def fault(self, **fields: Any) -> Example:
        return self.add("fault", **{"name": "kill", "targets": [1]} | fields)

    def request(self, api: str, *errors: str, **fields: Any) -> Example:
        """By default it has a connection of its own, and gets its response at once."""
        start = fields.get("start", len(self.events))
        sent = fields.get("sent", start)
        self.events.append({
            "type": "request", "session": self.session, "node": 1, "connection": len(self.events), "api": api, "version": 3,
            "start": start, "sent": sent, "end": sent + 0.1, "has_response": True, "is_delivered": True, "errors": list(errors),
            "producer": PRODUCER, "epoch": 0, "is_transactional": self.unit > 0,
        } | fields)
        return self

    def batch(self, number: int, sequence: int, *errors: str, **fields: Any) -> Example:
        value = self.values.get(number, f"{self.session}:{self.unit}:{number}")
        return self.request("Produce", *errors, **{"partitions": [0], "sequence": sequence, "values": [value]} | fields)

    def produce(self, number: int, sequence: int, offset: int, **fields: Any) -> Example:
        """A record that the broker and the client both acknowledge."""
        return self.batch(number, sequence, offset=offset, **fields).send(number, offset)

    def begin(self, **fields: Any) -> Example:
        return self.call("begin").request("AddPartitionsToTxn", partitions=[0], **fields)

    def end(self, command: str) -> Example:
        return self.request("EndTxn", commits=command == "commit").call(command)

    def stop(self, *errors: str, **fields: Any) -> Example:
        return self.add("stopped", errors=errors, **fields)

    def verdict(self) -> str:
        facts = Facts(self.events)
        return ", ".join(sorted({KNOWN if known.explain(facts, anomaly) else anomaly.kind for anomaly in anomalies.find(facts)}))


Cases = Iterator[tuple[str, Example, str]]  # a description, a history and its verdict
NO_RESPONSE = {"has_response": False, "is_delivered": False}
