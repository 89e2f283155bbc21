"""Tests of the checker on small histories. They need no broker and no client."""

from __future__ import annotations

import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2]))

from tests.harness.results import Results
from tests.histories import anomalies, fields_test, known, known_test, responses_test, successes_test
from tests.histories.controls import CONTROLS, RULE_CHANGES
from tests.histories.example import KNOWN, Cases, Example
from tests.histories.facts import Facts
from tests.histories.history import COPIERS, COPIES
from tests.histories.situations import documented_rules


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
    yield "every end includes an acknowledged record", Example().add("ends", acknowledged=5, ends={"Fetch": 5, "ListOffsets": 6}), ""
    yield "one end is before an acknowledged record", Example().add("ends", acknowledged=5, ends={"Fetch": 4, "ListOffsets": 5}), "false end"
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
    yield "an event has an unknown type", Example().add("other"), "incomplete history"
    yield "a call does not return", Example().transaction().call("commit", outcome="hung"), "client hung"
    yield "a record gets no report", Example().send(1, outcome="hung"), "client hung"


def main() -> int:
    results = Results("history checker")
    verdicts, causes = {"", KNOWN}, {""}
    for cases in (records, offsets_and_metadata, transactions, liveness, *responses_test.CASES, *successes_test.CASES, *known_test.CASES):
        for name, example, expected in cases():
            results.check(name, example.verdict() == expected, f"gives {example.verdict()!r}, not {expected!r}")
            verdicts.update(expected.split(", "))
            facts = Facts(example.events)
            causes.update(known.explain(facts, anomaly) for anomaly in anomalies.find(facts))
    kinds = {kind for kinds in anomalies.PROMISES.values() for kind in kinds}
    results.check("every kind of anomaly has a test and a promise", verdicts - {"", KNOWN} == kinds, verdicts ^ kinds)
    results.check("every known cause has a test", causes >= set(known.RULES), set(known.RULES) - causes)
    changes = (*RULE_CHANGES.values(), *(control.change for control in CONTROLS.values() if control.change))
    outdated = [(change.file, change.old) for change in changes if not change.is_applicable()]
    results.check("the controls find their expressions in the source", not outdated, outdated)
    results.check("every rule for responses has a control", list(RULE_CHANGES) == documented_rules())
    for name, broken, expected in fields_test.cases():
        results.check(name, broken == expected, f"breaks {broken!r}, not {expected!r}")
    return results.finish()


if __name__ == "__main__":
    sys.exit(main())
