"""Correct and wrong error codes, for check_test.py. No client stops in these histories, because a wrong code fails by itself."""

from __future__ import annotations

from tests.histories.example import NO_RESPONSE, PRODUCER, Cases, Example

OUT_OF_ORDER, UNKNOWN_PRODUCER = "OUT_OF_ORDER_SEQUENCE_NUMBER", "UNKNOWN_PRODUCER_ID"
FENCED, INVALID_STATE = "PRODUCER_FENCED", "INVALID_TXN_STATE"
REFUSED, WRONG = "correct batch refused", "wrong error"


def sequences() -> Cases:
    yield "the first batch is refused", Example().batch(0, 0, OUT_OF_ORDER), REFUSED
    yield "the next batch is refused", Example().batch(0, 0).batch(1, 1, OUT_OF_ORDER), REFUSED
    pipelined = Example().batch(0, 0, connection=1, end=9).batch(1, 1, OUT_OF_ORDER, connection=1, end=9)
    yield "the next batch on the same connection is refused", pipelined, REFUSED
    yield "a batch behind a gap is refused", Example().batch(0, 0).batch(2, 2, OUT_OF_ORDER), ""
    yield "a gap makes the producer unknown", Example().batch(0, 0).batch(2, 2, UNKNOWN_PRODUCER), REFUSED
    for is_stored, is_retried, verdict in ((False, False, ""), (True, False, REFUSED), (True, True, "")):
        history = Example().produce(0, 0, 0).batch(1, 1, **NO_RESPONSE).send(1, outcome="unknown").batch(2, 2, OUT_OF_ORDER)
        history = (history.batch(1, 1, offset=1) if is_retried else history).log(*range(1 + is_stored))
        yield f"a batch is refused behind one without a response, with {is_stored=} and {is_retried=}", history, verdict
    for is_stored, verdict in ((False, REFUSED), (True, "")):
        history = Example().begin().batch(0, 0).send(0, outcome="unknown")
        for number in range(1, 6):
            history.batch(number, number, "NOT_LEADER_OR_FOLLOWER").send(number, outcome="unknown")
        history.batch(0, 0, OUT_OF_ORDER).aborted(*range(6 if is_stored else 1))
        yield f"a retry is refused after five batches for a former leader, with {is_stored=}", history, verdict
    for later, verdict in ((4, REFUSED), (5, "")):
        history = Example()
        for number in range(later + 1):
            history.batch(number, number)
        yield f"a retry is refused after {later} later batches", history.batch(0, 0, OUT_OF_ORDER), verdict
    for connection, verdict in ((1, REFUSED), (2, "")):
        overtaken = Example().batch(0, 0, "NOT_LEADER_OR_FOLLOWER", connection=1).batch(1, 1, connection=connection)
        yield f"the second batch was stored first, from connection {connection}", overtaken.batch(0, 0, OUT_OF_ORDER), verdict
    for number, sequence, verdict in ((1, 0, ""), (0, 0, ""), (1, 1, REFUSED)):
        aborted = Example().begin().batch(0, 0, is_delivered=False).send(0, outcome="error").end("abort").begin()
        yield f"record {number} with sequence {sequence} follows an aborted batch", aborted.batch(number, sequence, UNKNOWN_PRODUCER), verdict
    yield "a retry within its transaction is refused", Example().begin().batch(0, 0).batch(0, 0, UNKNOWN_PRODUCER), REFUSED


def fencing() -> Cases:
    def init(history: Example, epoch: int) -> Example:
        return history.request("InitProducerId", producer=-1, epoch=-1, is_transactional=True, granted=[PRODUCER, epoch])

    yield "a young transaction is fenced", init(Example(), 0).begin().request("EndTxn", FENCED), WRONG
    yield "an old transaction is fenced", Example().begin().request("EndTxn", FENCED, start=30), ""
    yield "a producer is fenced long after its commit", Example().begin().end("commit").request("AddOffsetsToTxn", FENCED, start=40), WRONG
    forgotten = Example().begin(**NO_RESPONSE).call("abort")
    yield "the client has sent no abort", forgotten.request("AddPartitionsToTxn", FENCED, start=30), ""
    yield "a late InitProducerId fences", init(init(Example(), 0), 1).request("AddOffsetsToTxn", FENCED), ""
    continued = Example().request("InitProducerId", is_transactional=True, **NO_RESPONSE).begin()
    yield "a producer has continued since a late InitProducerId", continued.request("EndTxn", FENCED), WRONG
    yield "a batch of an earlier epoch is late", Example().batch(0, 0, epoch=1).batch(0, 0, "INVALID_PRODUCER_EPOCH"), ""
    yield "a new producer is fenced", Example().request("InitProducerId", FENCED, producer=-1), WRONG
    yield "a batch follows its EndTxn of KIP-890", Example().request("EndTxn", version=5).batch(0, 0, "INVALID_PRODUCER_EPOCH"), ""
    yield "the retry of that EndTxn is fenced", Example().request("EndTxn", version=5).request("EndTxn", FENCED, version=5), WRONG


def states() -> Cases:
    yield "an open transaction refuses a batch", Example().begin().batch(0, 0, INVALID_STATE), WRONG
    yield "its EndTxn was refused", Example().begin().request("EndTxn", "CONCURRENT_TRANSACTIONS").batch(0, 0, INVALID_STATE), WRONG
    yield "an aborted transaction refuses a batch", Example().begin().end("abort").batch(0, 0, INVALID_STATE), ""
    yield "a batch goes to a partition that was not added", Example().begin().batch(0, 0, INVALID_STATE, partitions=[1]), ""
    yield "a batch of KIP-890 is refused", Example().call("begin").batch(0, 0, INVALID_STATE, version=12), WRONG
    yield "an open transaction refuses an abort", Example().begin().request("EndTxn", INVALID_STATE), WRONG
    yield "the retry of an abort is refused", Example().begin().end("abort").request("EndTxn", INVALID_STATE), WRONG
    yield "an abort overtakes AddPartitionsToTxn", Example().begin().end("commit").begin(**NO_RESPONSE).request("EndTxn", INVALID_STATE), ""


def other_codes() -> Cases:
    for error in ("UNKNOWN_SERVER_ERROR", "OFFSET_OUT_OF_RANGE", "CORRUPT_MESSAGE", "INVALID_PRODUCER_ID_MAPPING", "999"):
        yield f"a broker returns {error} during a fault", Example().fault().request("Fetch", error), WRONG
    for api, error in (("EndTxn", "NOT_LEADER_OR_FOLLOWER"), ("EndTxn", "NOT_ENOUGH_REPLICAS"), ("Produce", "NOT_COORDINATOR")):
        yield f"{api} gets {error}, which belongs to another API", Example().fault().request(api, error), WRONG
    heartbeat = "ConsumerGroupHeartbeat"
    yield "a group was never created", Example().request(heartbeat, "GROUP_ID_NOT_FOUND"), ""
    yield "a group is forgotten", Example().request(heartbeat).request(heartbeat, "GROUP_ID_NOT_FOUND"), WRONG
    yield "a leader has moved", Example().request("Fetch", "NOT_LEADER_OR_FOLLOWER"), ""


CASES = (sequences, fencing, states, other_codes)
