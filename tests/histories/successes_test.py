"""Correct and wrong successful responses, for check_test.py."""

from __future__ import annotations

from typing import Any

from tests.histories.example import KNOWN, NO_RESPONSE, PRODUCER, Cases, Example

SHARED, ZOMBIE, EARLY, FORGOTTEN = "shared producer id", "fenced producer committed", "open transaction read", "forgotten offset"


def init(history: Example, session: str, epoch: int, **fields: Any) -> Example:
    return history.request("InitProducerId", **{"session": session, "producer": -1, "granted": [PRODUCER, epoch], "is_transactional": True} | fields)


def producer_ids() -> Cases:
    for session, is_transactional, verdict in (("java.worker.1", True, ""), ("java.other.0", True, SHARED), ("java.worker.0", False, SHARED)):
        history = init(init(Example(), "java.worker.0", 0), session, 1, is_transactional=is_transactional)
        yield f"{session} gets a used producer id, with {is_transactional=}", history, verdict
    history = Example().produce(1, 0, 0).fault()
    history.session = "franz-go.worker.0"
    yield "a batch is taken for the retry of another client's", history.produce(2, 0, 0).log(1, sequences=(0,)), "lost record"


def fencing() -> Cases:
    for epoch, end, verdict in ((1, 3.5, ZOMBIE), (0, 3.5, ""), (1, 20, "")):
        history = init(Example(), "java.worker.1", epoch, end=end).begin().produce(1, 0, 0).end("commit").log(1)
        yield f"epoch 0 begins at 4 and commits, and epoch {epoch} is granted at {end}", history, verdict
    retried = Example().begin().produce(1, 0, 0).request("EndTxn", commits=True, **NO_RESPONSE)
    yield "the retry of a commit succeeds after a newer epoch", init(retried, "java.worker.1", 1).end("commit").log(1), ""


def reads() -> Cases:
    def fetch(history: Example, **fields: Any) -> Example:
        return history.request("Fetch", values=[history.values[1]], **fields)

    yield "a record is read before its commit", fetch(Example().begin().produce(1, 0, 0)).end("commit").log(1), EARLY
    yield "a Fetch waits until the commit", fetch(Example().begin().produce(1, 0, 0), end=8.05).end("commit").log(1), ""
    yield "a record is read after its abort", fetch(Example().begin().produce(1, 0, 0).end("abort")), EARLY
    for sent, verdict in ((5, EARLY), (10.5, "")):
        second = Example().begin().request("EndTxn", commits=True, sent=sent).call("commit").begin().produce(1, 0, 0)
        yield f"a record from 9 is read at 11, and the previous commit arrives at {sent}", fetch(second).end("commit").log(1), verdict


def offsets() -> Cases:
    def committed(nodes: str = "Rbc,Rbc") -> Example:
        return Example(nodes=nodes).request("OffsetCommit").call("commit-offsets", "plain,0,5").commits(4, 5, 3)

    cases: list[tuple[dict[str, Any], str]] = [
        ({"values": ["plain,0,5"]}, ""), ({"values": ["plain,0,3"]}, ""), ({"values": ["plain,0,4"]}, FORGOTTEN), ({}, FORGOTTEN),
        ({"values": ["plain,0,9"]}, "wrong offset"), ({"start": 3.5, "end": 9}, ""), ({"errors": ["NOT_COORDINATOR"]}, ""),
        ({"requested": ["plain,0"]}, FORGOTTEN), ({"requested": ["plain,1"]}, ""), ({"requested": []}, ""),
        ({"node": 2}, FORGOTTEN), ({"accepts_unstable": True}, FORGOTTEN), ({"node": 2, "accepts_unstable": True}, KNOWN),
    ]
    for fields, verdict in cases:
        yield f"the log has the offsets 4, 5 and 3, 5 was acknowledged, and OffsetFetch has {fields}", committed().request("OffsetFetch", **fields), verdict
    yield "a former coordinator of Apache Kafka has no offset", committed("Rbc,Abc").request("OffsetFetch", node=2), KNOWN
    failed = committed().call("commit-offsets", "plain,0,9", outcome="error")
    yield "OffsetFetch returns a failed commit", failed.request("OffsetFetch", values=["plain,0,9"]), ""
    for version, accepts_unstable, verdict in ((5, False, FORGOTTEN), (5, True, ""), (3, False, "")):
        history = Example().transaction().request("EndTxn", version=version, commits=True).call("commit").log(1, 2).commits(5)
        yield f"OffsetFetch lacks the offset of EndTxn v{version}", history.request("OffsetFetch", accepts_unstable=accepts_unstable), verdict


def broken_rules() -> Cases:
    for nodes, rule, verdict in (("Rbc", "fetch-offsets", "wrong fields"), ("Abc", "fetch-offsets", KNOWN), ("Abc", "fetch-progress", "wrong fields")):
        yield f"{nodes} breaks {rule}", Example(nodes=nodes).add("response", rule=rule, node=1, text=""), verdict


CASES = (producer_ids, fencing, reads, offsets, broken_rules)
