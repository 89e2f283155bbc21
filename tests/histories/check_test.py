"""Tests of the checker on small histories. They need no broker and no client."""

from __future__ import annotations

import sys
from collections import defaultdict
from collections.abc import Iterator
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[2]))

from tests.harness.results import Results
from tests.histories import anomalies, known
from tests.histories.facts import Facts
from tests.histories.history import COPIERS, COPIES, PLAIN, Event
from tests.histories.proxy import Sequences

KNOWN = "known"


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

    def log(self, *numbers: int, epochs: tuple[int, ...] = (0, 0, 0)) -> Example:
        records = [(offset, self.values[number], 7, epochs[offset], number) for offset, number in enumerate(numbers)]
        return self.add("log", topic=self.topic, partition=0, records=records)

    def commits(self, *offsets: int, group: str = "g") -> Example:
        return self.add("commits", commits=[(group, f"{PLAIN},0,{offset}") for offset in offsets])

    def transaction(self) -> Example:
        return self.call("begin").send(1).send(2).call("offsets", "g", f"{PLAIN},0,5")

    def copy(self, number: int, first: int, end: int) -> Example:
        return self.call("begin").send(number, suffix=f":{first}:{end}").call("commit")

    def fault(self) -> Example:
        return self.add("fault", name="kill")

    def stop(self, *errors: str, **fields: Any) -> Example:
        return self.add("stopped", errors=errors, **fields)

    def verdict(self) -> str:
        facts = Facts(self.events)
        return ", ".join(sorted({KNOWN if known.explain(facts, anomaly) else anomaly.kind for anomaly in anomalies.find(facts)}))


Cases = Iterator[tuple[str, Example, str]]


def records() -> Cases:
    yield "records that are stored and read in order", Example().send(1, 0).send(2, 1).read(1, 0).read(2, 1).log(1, 2), ""
    yield "failed records may be absent or late", Example().send(1, outcome="error").send(2, outcome="unknown").send(3).log(3, 1), ""
    yield "an acknowledged record is absent", Example().send(1, 0).send(2, 1).log(1), "lost record"
    yield "a record has another offset", Example().send(1, 4).log(1), "moved record"
    yield "a record was never sent", Example().log(1), "foreign record"
    yield "a failed record is stored twice", Example().send(1, outcome="error").log(1, 1), "duplicate"
    yield "two records are swapped", Example().send(1).send(2).log(2, 1), "reordered record"
    yield "a record was read and then truncated", Example().send(1, outcome="unknown").read(1, 0).log(), "wrong read"
    yield "a group leaves a gap", Example().send(1).send(2).read(2, 1).log(1, 2), "skipped record"
    yield "a group repeats records and lags", Example().send(1).send(2).read(1, 0).read(1, 0).log(1, 2), ""


def offsets_and_metadata() -> Cases:
    yield "an acknowledged offset is absent", Example().call("commit-offsets", "plain,0,5").commits(4), "lost offset"
    twice = Example().call("commit-offsets", "plain,0,4").call("commit-offsets", "plain,0,5")
    yield "two acknowledged offsets are swapped", twice.commits(5, 4), "lost offset"
    yield "a failed commit is absent", Example().call("commit-offsets", "plain,0,5", outcome="error"), ""
    yield "the coordinator has an old offset", Example().commits(4, 5).add("offsets", group="g", offsets=["plain,0,4"]), "wrong offset"
    yield "the coordinator has the last offset", Example().commits(5, 4).add("offsets", group="g", offsets=["plain,0,4"]), ""
    yield "a created topic is absent", Example().add("created", topic="new"), "lost topic"
    yield "replicas differ", Example().add("replicas", name="plain-0", digests=["a", "a", "b"]), "diverged replicas"


def transactions() -> Cases:
    yield "a commit shows everything", Example().transaction().call("commit").log(1, 2).commits(5), ""
    yield "a commit lacks a record", Example().transaction().call("commit").log(1).commits(5), "torn transaction"
    yield "a commit lacks its offset", Example().transaction().call("commit").log(1, 2), "torn transaction"
    yield "a commit shows nothing", Example().transaction().call("commit"), "committed transaction lost"
    yield "an abort shows nothing", Example().transaction().call("abort"), ""
    yield "an abort shows its offset", Example().transaction().call("abort").commits(5), "aborted transaction visible"
    yield "a crash before the commit shows all", Example().transaction().log(1, 2).commits(5), "aborted transaction visible"
    yield "an aborted record was read", Example().transaction().call("abort").read(1, 0), "wrong read"
    yield "an unknown commit shows nothing", Example().transaction().call("commit", outcome="unknown"), ""
    yield "an unknown commit shows all", Example().transaction().call("commit", outcome="unknown").log(1, 2).commits(5), ""
    yield "an unknown commit shows a part", Example().transaction().call("commit", outcome="unknown").log(2), "torn transaction"
    for first, offset, verdict in ((3, 6, ""), (2, 6, "not copied once"), (4, 6, "not copied once"), (3, 3, "not copied once")):
        copies = Example(topic=COPIES).copy(1, 0, 3).copy(2, first, 6).log(1, 2).commits(offset, group=COPIERS)
        yield f"copies of 0 to 3 and {first} to 6 with the offset {offset}", copies, verdict


def liveness() -> Cases:
    yield "a worker makes no progress", Example().add("recovery", missing=["java.worker"]), "no recovery"
    yield "a sanitizer reports", Example().add("exit", process="node 1 (R)", text="ThreadSanitizer: data race"), "process failed"
    unfinished = Example()
    del unfinished.events[1]
    yield "the final state is missing", unfinished, "incomplete history"
    yield "the next batch is refused", Example().add("refused", node=1, code=45, batch=""), "correct batch refused"
    yield "a call does not return", Example().transaction().call("commit", outcome="hung"), "client hung"
    yield "a record gets no report", Example().send(1, outcome="hung"), "client hung"
    yield "a client runs out of time", Example().fault().stop("TimeoutException"), ""
    yield "a client runs out of retries without a fault", Example().stop("NotEnoughReplicasException"), "client stopped"
    young = Example().call("begin").call("commit").call("begin", start=30, time=30)
    yield "a transaction is fenced long after the last commit", young.stop("ProducerFencedException", time=31), "client stopped"
    yield "a client gets a sequence error", Example().stop("TimeoutException", "OutOfOrderSequenceException"), "client stopped"
    yield "a sequence error mentions a time-out", Example().stop("OUT_OF_ORDER_SEQUENCE_NUMBER after a timeout"), "client stopped"
    yield "a young transaction is fenced", Example().transaction().stop("ProducerFencedException"), "client stopped"
    yield "an old transaction is fenced", Example().transaction().stop("ProducerFencedException", time=30), ""
    idle = Example().add("late", api="InitProducerId").transaction()
    yield "a late InitProducerId fences an idle producer", idle.stop("ProducerFencedException"), ""
    continued = Example().add("late", api="InitProducerId").call("begin").call("commit").transaction()
    yield "a producer has committed since a late InitProducerId", continued.stop("ProducerFencedException"), "client stopped"
    fatal = "_FATAL: Unable to produce message"
    for errors, verdict in ((("INVALID_PRODUCER_EPOCH", fatal), ""), ((fatal,), "client stopped")):
        yield f"librdkafka stops with {errors}", Example("librdkafka").transaction().add("late", api="InitProducerId").stop(*errors), verdict
    yield "a late InitProducerId fences", Example().transaction().add("late", api="InitProducerId").stop("ProducerFencedException"), ""


def known_causes() -> Cases:
    """Each is followed by similar histories that it must not explain."""
    for library, nodes, fault, end, command, verdict in (
        ("librdkafka", "Rbc", "kill", 10, "commit-offsets", KNOWN),
        ("librdkafka", "Abc", "stop", 10, "offsets", KNOWN),
        ("librdkafka", "Rbc", "kill", 30, "offsets", KNOWN),
        ("librdkafka", "Rbc", "kill", 10, "offsets", "client hung"),
        ("librdkafka", "Rbc", "stop", 30, "offsets", "client hung"),
        ("librdkafka", "Abc", "kill", 30, "abort", "client hung"),
        ("java", "Abc", "kill", 30, "offsets", "client hung"),
    ):
        begun = Example(library, nodes).add("fault", name=fault, start=9, time=end).call("begin")
        yield f"{library} hangs in {command} on {nodes}, {fault} until {end}", begun.call(command, "g", outcome="hung", start=20, time=60), verdict
    yield "librdkafka hangs without a fault", Example("librdkafka").call("commit-offsets", outcome="hung", time=60), "client hung"
    for outcome, verdict in (("error", KNOWN), ("ok", "client stopped")):
        begun = Example("librdkafka").call("begin").send(1, outcome=outcome)
        yield f"an abort fails after a record that is {outcome}", begun.stop("INVALID_TXN_STATE: Failed to end transaction"), verdict
    for node, verdict in ((1, KNOWN), (2, "correct batch refused, duplicate")):
        restarted = Example(nodes="Abc,Rbc").send(1).log(1, 1, epochs=(0, 1)).add("late", api="Produce", time=9).add("fault", name="kill_all")
        yield f"node {node} refuses a retry after a restart", restarted.add("refused", node=node, code=45, batch=""), verdict
    yield "KafkaJS reads an aborted record", Example("kafkajs").transaction().call("abort").read(1, 0), KNOWN
    both = Example("sarama").transaction().call("abort").read(1, 0)
    both.session = "kafkajs.worker.0"
    yield "sarama has read it too", both.call("consumer", both.session, "g").read(1, 0), f"{KNOWN}, wrong read"
    yield "KafkaJS reads a truncated record", Example("kafkajs").send(1, outcome="unknown").read(1, 0), "wrong read"
    yield "KafkaJS gets the offset of its failed record", Example("kafkajs").send(1, outcome="unknown").send(2, 0).log(1), KNOWN
    yield "KafkaJS gets the offset of its last record", Example("kafkajs").send(1, 0).send(2, 0).log(1), "lost record"
    for stored, verdict in ((2, KNOWN), (1, "torn transaction")):
        failed = Example("kafkajs").call("begin").send(0, outcome="unknown").call("abort")
        yield f"KafkaJS commits only record {stored} after a failure", failed.transaction().call("commit").log(stored).commits(5), verdict
    yield "Java gets the offset of its failed record", Example().send(1, outcome="unknown").send(2, 0).log(1), "lost record"
    for outcome, verdict in (("error", KNOWN), ("ok", "correct batch refused")):
        reusing = Example("kafkajs").call("begin").send(1, outcome=outcome).call("abort")
        yield f"a batch follows an aborted one that is {outcome}", reusing.add("refused", node=1, code=59, batch="[0]"), verdict
    for library, error in (("kafkajs", "UNKNOWN_PRODUCER_ID"), ("sarama", "invalid transition attempted")):
        yield f"{library} gets {error} after a failure", Example(library).fault().stop("EOF", error), KNOWN
        yield f"{library} gets {error} at once", Example(library).fault().stop(error), "client stopped"
    for errors, time, verdict in (
        ("_PURGE:Purged UNKNOWN_PRODUCER_ID _FENCED", 30, KNOWN),
        ("_PURGE:Purged UNKNOWN_PRODUCER_ID _FENCED", 10, "client stopped"),
        ("_PURGE:Purged UNKNOWN_PRODUCER_ID", 30, "client stopped"),
        ("UNKNOWN_PRODUCER_ID _FENCED", 30, "client stopped"),
    ):
        yield f"librdkafka gets {errors} by {time}", Example("librdkafka").fault().transaction().stop(*errors.split(), time=time), verdict
    for seconds, got, verdict in ((5, 14, KNOWN), (1, 14, "client stopped"), (5, 16, "client stopped")):
        slow = Example("sarama").send(1, outcome="error")
        slow.events[-1]["start"] -= seconds
        yield f"sarama gets response {got} after {seconds} s", slow.stop(f"correlation ID didn't match, wanted 15, got {got}"), verdict
    yield "aiokafka stops after an expiry", Example("aiokafka").fault().stop("LeaderNotAvailableError", "OutOfOrderSequenceNumber"), KNOWN
    yield "aiokafka stops without an expiry", Example("aiokafka").stop("OutOfOrderSequenceNumber"), "client stopped"
    yield "sarama stops after a failure", Example("sarama").fault().stop("EOF", "out of order sequence number"), KNOWN
    yield "sarama is not ready after a failure", Example("sarama").fault().stop("EOF", "transaction is not ready"), KNOWN
    yield "sarama is not ready without a failure", Example("sarama").stop("transaction is not ready"), "client stopped"
    yield "sarama stops without a failure", Example("sarama").stop("out of order sequence number"), "client stopped"
    for library, failure, verdict in (("sarama", 11, KNOWN), ("sarama", 9, "lost record"), ("java", 11, "lost record")):
        retried = Example(library).send(1, outcome="error").send(2, 0).send(3, 0).log(2)
        for record, (start, end) in zip(retried.events[-4:-1], ((8, failure), (10, 12), (13, 14)), strict=True):
            record.update(start=start, time=end)
        yield f"{library} gets the offset of its earlier record, and a send has failed at {failure}", retried, verdict
    yield "sarama repeats in a new epoch", Example("sarama").send(1, outcome="error").send(2).log(2, 2, epochs=(0, 1)), KNOWN
    yield "sarama repeats before a failure", Example("sarama").send(1).send(2, outcome="error").log(1, 1, epochs=(0, 1)), "duplicate"
    yield "sarama repeats in one epoch", Example("sarama").send(1, outcome="error").send(2).log(2, 2), "duplicate"
    yield "sarama repeats without a failure", Example("sarama").send(2).log(2, 2, epochs=(0, 1)), "duplicate"
    for nodes, end, verdict in (("Abc", 6, KNOWN), ("Abc", 3, "torn transaction"), ("Rbc", 6, "torn transaction")):
        torn = Example("librdkafka", nodes).add("late", api="EndTxn", time=end).transaction().call("commit").log(2)
        yield f"an EndTxn is late until {end} on {nodes}", torn, verdict
    for topic, time, is_known in (("__transaction_state", 4, True), ("__transaction_state", 8, False), (PLAIN, 4, False)):
        for ending, anomaly in (("commit", "torn transaction"), ("abort", "client stopped")):
            late = Example("aiokafka").add("late", api="EndTxn", time=7).add("fault", name="elect", targets=[topic], start=time, time=time)
            ended = late.transaction().call(ending)
            ended = ended.log(2) if ending == "commit" else ended.stop("InvalidTxnState", "OutOfOrderSequenceNumber")
            yield f"{topic} moves at {time}, and an EndTxn is late before the {ending}", ended, KNOWN if is_known else anomaly
    for library, outcome, time, is_known in (
        ("kafkajs", "unknown", 30, True),
        ("kafkajs", "unknown", 15, False),
        ("kafkajs", "ok", 30, False),
        ("java", "unknown", 30, False),
    ):
        opened = Example(library).add("late", api="AddPartitionsToTxn").call("begin").send(1, outcome=outcome).call("abort")
        fenced = opened.stop("INVALID_PRODUCER_EPOCH", time=time, unit=5)
        yield f"{library} is fenced at {time} after a send that is {outcome}", fenced, KNOWN if is_known else "client stopped"
    for library, outcome, is_known in (("kafkajs", "unknown", True), ("kafkajs", "ok", False), ("java", "unknown", False)):
        aborted = Example(library).call("begin").send(1, outcome=outcome).add("late", api="Produce", time=9).call("abort").log(1)
        yield f"an aborted record of {library} is late and {outcome}", aborted, KNOWN if is_known else "aborted transaction visible"


def check_sequences(results: Results) -> None:
    state = Sequences()
    results.check("a first batch may be refused", not state.must_accept(range(2)))
    state.acknowledge(range(2))
    results.check("the next batch must be accepted", state.must_accept(range(2, 4)))
    results.check("a batch behind a gap may be refused", not state.must_accept(range(3, 4)))
    state.unacknowledged.add(range(2, 3))
    results.check("a batch that reuses a sequence number may be refused", not state.must_accept(range(2, 4)))


def main() -> int:
    results = Results("history checker")
    verdicts = {"", KNOWN}
    for cases in (records, offsets_and_metadata, transactions, liveness, known_causes):
        for name, example, expected in cases():
            results.check(name, example.verdict() == expected, f"gives {example.verdict()!r}, not {expected!r}")
            verdicts.update(expected.split(", "))
    kinds = {kind for kinds in anomalies.PROMISES.values() for kind in kinds}
    results.check("every kind of anomaly has a test and a promise", verdicts - {"", KNOWN} == kinds, verdicts ^ kinds)
    check_sequences(results)
    return results.finish()


if __name__ == "__main__":
    sys.exit(main())
