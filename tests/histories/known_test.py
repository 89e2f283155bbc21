"""Each known cause, and similar faults of the broker that it must not excuse, for check_test.py."""

from __future__ import annotations

import random
from typing import Any

from tests.histories.example import KNOWN, NO_RESPONSE, PRODUCER, Cases, Example
from tests.histories.history import DEFAULT_CONSUMER
from tests.histories.responses_test import OUT_OF_ORDER, REFUSED, UNKNOWN_PRODUCER, WRONG


def late_end(nodes: str, has_moved: bool, decided: float = 11.5, commits: bool = False) -> Example:
    """The first attempt of an EndTxn arrives between the two records of the next transaction."""
    history = Example("librdkafka", nodes).begin().request("EndTxn", sent=11.5, is_delivered=False, commits=commits)
    history.end("commit" if commits else "abort")
    history.begin().produce(1, 0, 9).request("AddPartitionsToTxn", partitions=[0]).produce(2, 1, 0).end("commit").log(2)
    return history.add("decisions", decisions=[(PRODUCER, 0, commits, decided - 2, decided, has_moved)])


def hang(history: Example, command: str = "commit-offsets") -> Example:
    return history.call(command, "g", outcome="hung", start=100, time=220)


def faults_that_resemble_bugs_of_clients() -> Cases:
    for sequence in (0, 2):
        truncated = Example("sarama").produce(1, 0, 0).batch(2, 1, **NO_RESPONSE).send(2, outcome="error").fault().produce(3, sequence, 0)
        yield f"a failover loses a record, and sequence {sequence} takes its offset", truncated.log(3, sequences=(sequence,)), "lost record"

    forgotten = Example("librdkafka").begin().batch(0, 0, **NO_RESPONSE).send(0, outcome="error").end("abort")
    for number in range(1, 201):
        forgotten.begin().produce(number, number, number - 1).end("commit")
    forgotten.log(*range(1, 201), epochs=(0,) * 200).begin().batch(201, 201, UNKNOWN_PRODUCER)
    yield "the broker forgets a producer 200 transactions after its only failed send", forgotten, REFUSED

    for nodes, sequence, verdict in (("Rbc", 0, "torn transaction"), ("Abc", 0, KNOWN), ("Abc", 1, "torn transaction")):
        torn = Example("kafkajs", nodes).begin().batch(0, 0, **NO_RESPONSE).send(0, outcome="error").end("abort")
        torn.begin().produce(1, sequence, 50).produce(2, sequence + 1, 0).end("commit").log(2)
        yield f"a commit on {nodes} lacks the record with sequence {sequence} after a failed send", torn, verdict

    cut = late_end("Rbc", has_moved=False).fault(name="cut_link", start=0)
    yield "a late EndTxn takes effect while a link is cut, and the coordinator has not moved", cut, "late EndTxn applied, torn transaction"

    paused = Example("librdkafka").fault(name="pause", start=1, time=2).request("OffsetCommit", start=100, end=220, **NO_RESPONSE)
    yield "a commit gets no response 98 s after a pause", hang(paused), "client hung"


def records() -> Cases:
    for sequence, offset, verdict in ((0, 0, KNOWN), (1, 0, "lost record"), (0, 1, "lost record")):
        reused = Example().batch(1, 0, **NO_RESPONSE).send(1, outcome="unknown").produce(2, sequence, offset).log(1, sequences=(0,))
        yield f"a record with sequence {sequence} gets offset {offset} after a failed one", reused, verdict
    yield "no request shows the reuse", Example("kafkajs").send(1, outcome="unknown").send(2, 0).log(1), "lost record"
    again = Example().batch(1, 0).send(1, outcome="unknown").produce(2, 0, 0).batch(2, 1, offset=1).log(1, sequences=(0,))
    yield "the record was also acknowledged under its own sequence number", again, "lost record"

    for sent, stored, verdict in ((1, 1, KNOWN), (0, 0, "duplicate"), (0, 1, "duplicate")):
        twice = Example("sarama").batch(0, 0, **NO_RESPONSE).produce(0, 0, 1, epoch=sent).log(0, 0, epochs=(0, stored))
        yield f"a retry has epoch {sent}, and is stored with {stored}", twice, verdict
    yield "Java raises its epoch without a cause", Example().batch(0, 0).produce(0, 0, 1, epoch=1).log(0, 0, epochs=(0, 1)), "duplicate"
    for outcome, verdict in (("error", KNOWN), ("ok", "duplicate")):
        bumped = Example().send(9, outcome=outcome).batch(0, 0, **NO_RESPONSE).batch(5, 5, OUT_OF_ORDER, partitions=[1]).produce(0, 0, 1, epoch=1)
        yield f"a gap raises the epoch after a record that is {outcome}", bumped.log(0, 0, 9, epochs=(0, 1, 1)), verdict
    for first, second, verdict in ((1, 0, KNOWN), (0, 1, "reordered record")):
        swapped = Example("sarama").produce(1, first, 1).produce(2, second, 0).log(2, 1, sequences=(second, first))
        yield f"records with the sequences {first} and {second} are swapped", swapped, verdict

    for offset, verdict in ((0, KNOWN), (4, "moved record")):
        yield f"the client reports offset 4 after a response with {offset}", Example().batch(1, 0, offset=offset).send(1, 4).log(1), verdict
    for errors, verdict in ((["NOT_ENOUGH_REPLICAS"], KNOWN), ([], "lost record")):
        refused = Example().batch(1, 0, "NOT_ENOUGH_REPLICAS", end=5).batch(2, 1, *errors, end=5).send(1)
        yield f"the client acknowledges a refused record, and the next one got {errors}", refused, verdict

    for marks, verdict in ((["aborted"], KNOWN), (["values"], "wrong read"), (["aborted", "values"], "wrong read"), ([], "wrong read")):
        read = Example("kafkajs").transaction().call("abort").read(1, 0)
        for mark in marks:
            read.request("Fetch", **{mark: [read.values[1]]})
        yield f"an aborted record is read, and responses have it among {marks}", read, verdict


def transactions() -> Cases:
    yield "a late EndTxn reaches a coordinator that has moved", late_end("Rbc", has_moved=True), KNOWN
    returned = Example("kafkajs").begin(node=2, connection=9).end("abort").begin(connection=0).produce(1, 0, 0)
    returned.request("EndTxn", connection=0, start=11.5, commits=True, is_delivered=False).call("commit", outcome="error").log(1)
    returned.add("decisions", decisions=[(PRODUCER, 0, True, 4, 11.5, False)])
    yield "a transaction begins and ends on an older connection than the one before it", returned, ""
    moved = Example("kafkajs").begin(node=2, connection=9).produce(1, 0, 0, connection=0)
    moved.request("EndTxn", connection=0, start=8.5, commits=True, is_delivered=False).call("commit", outcome="error").log(1)
    moved.add("decisions", decisions=[(PRODUCER, 0, True, 4, 8.5, False)])
    yield "a transaction ends on an older connection that it has written on", moved, ""
    rounded = Example("kafkajs").begin(node=2, connection=9).produce(1, 0, 0)
    rounded.request("EndTxn", connection=0, start=8.5001, commits=True, is_delivered=False).call("commit", outcome="error").log(1)
    rounded.add("decisions", decisions=[(PRODUCER, 0, True, 4, 8.5, True)])
    yield "a coordinator that has moved decides in the millisecond of the request", rounded, KNOWN
    yield "a late EndTxn reaches Apache Kafka", late_end("Abc", has_moved=False), KNOWN
    yield "the coordinator has moved during the earlier transaction", late_end("Rbc", has_moved=True, decided=6), "torn transaction"
    yield "a late commit cannot lose a record", late_end("Rbc", has_moved=True, commits=True), f"{KNOWN}, torn transaction"
    for commits, log, verdict in ((False, (), "committed transaction lost"), (True, (2,), "torn transaction")):
        lost = Example("librdkafka").begin().request("EndTxn", sent=11.5, is_delivered=False, commits=commits).end("commit" if commits else "abort")
        lost.begin().produce(1, 0, 0).request("AddPartitionsToTxn", partitions=[0]).produce(2, 1, 0)
        lost.request("EndTxn", commits=True).call("commit", outcome="error" if commits else "ok").log(*log)
        lost.add("decisions", decisions=[(PRODUCER, 0, commits, 9.5, 11.5, True)])
        yield f"a record is lost on the wrong side of a late EndTxn, with {commits=}", lost, ", ".join(sorted((KNOWN, verdict)))
    held = Example("sarama").begin().batch(1, 0, sent=10.5).send(1, outcome="unknown")
    held.request("EndTxn", start=6, sent=10.7, **NO_RESPONSE).request("EndTxn", start=7).call("abort").begin(start=10).end("commit").log(1)
    yield "an aborted batch is late, and so is the first attempt of its abort", held, KNOWN
    for sent, epoch, is_known in ((10.5, 0, True), (5, 0, False), (8, 0, False), (10.5, 1, False)):
        late = Example().begin().batch(1, 0, sent=sent).send(1, outcome="unknown").end("abort").begin(epoch=epoch).end("commit").log(1)
        yield f"an aborted batch arrives at {sent}, and epoch {epoch} continues at 10", late, KNOWN if is_known else "aborted transaction visible"
    cut_off = Example().begin().batch(1, 0, end=9.5, is_cut_off=True, **NO_RESPONSE).send(1, outcome="unknown")
    cut_off.request("EndTxn", start=9.6).call("abort").begin(start=9.9).end("commit").log(1)
    yield "the broker of an aborted batch stops just before the next transaction", cut_off, "aborted transaction visible"
    retried = Example().begin().batch(1, 0).batch(1, 0, sent=11.5).send(1).end("abort").begin().end("commit").log(1)
    yield "only a retry of an aborted batch is late", retried, "aborted transaction visible"
    yield "the client has sent no abort", Example().begin().produce(1, 0, 0).call("abort").begin().end("commit").log(1), KNOWN


def aborts_after_retries() -> Cases:
    """No mixture of retried requests, at any speed, excuses a write that was acknowledged before its abort."""
    for seed in range(200):
        chance, history = random.Random(seed), Example("aiokafka").call("begin").call("offsets", "g", "plain,0,5")
        fields: dict[str, dict[str, Any]] = {"AddOffsetsToTxn": {}, "TxnOffsetCommit": {"values": ["plain,0,5"]}, "EndTxn": {}}
        for api in fields:
            for error in chance.sample(("NOT_COORDINATOR", "CONCURRENT_TRANSACTIONS", "COORDINATOR_LOAD_IN_PROGRESS"), chance.randrange(3)):
                history.request(api, error, **fields[api])
            history.request(api, **fields[api])
        history.call("abort").call("begin").request("AddOffsetsToTxn").end("commit").commits(5)
        scale = 10 ** chance.uniform(-3, 0)
        for event in history.events:
            event.update({name: event[name] * scale for name in ("time", "start", "sent", "end") if name in event})
        yield f"an aborted offset is visible, seed {seed}", history, "aborted transaction visible"


def stopped_clients() -> Cases:
    yield "a client stops with an unknown text after a fault", Example().fault().batch(0, 0, "NOT_ENOUGH_REPLICAS").stop("new text"), KNOWN
    for library, verdict in (("sarama", KNOWN), ("java", "client stopped")):
        yield f"{library} stops after successful responses", Example(library).fault(name="elect").batch(0, 0).stop("out of order"), verdict
    yield "a client stops after its own gap", Example().batch(0, 0).batch(2, 2, OUT_OF_ORDER).stop("new text"), KNOWN
    yield "a client runs out of retries without a fault", Example().batch(0, 0, "NOT_ENOUGH_REPLICAS").stop("timeout"), "client stopped"
    yield "a client reaches no broker without a fault", Example().stop("timeout"), "client stopped"
    for refused_at, verdict in ((19, KNOWN), (4, "client stopped")):
        starting = Example("franz-go", "Abc,Rbc,Rbc").fault().add("refused", node=1, time=refused_at).call("begin").call("commit", start=18, time=18)
        yield f"a client stops long after a fault, and Apache Kafka has refused a connection at {refused_at} s", starting.stop("closed", time=20), verdict
    late = Example().fault().request("EndTxn", "NOT_COORDINATOR", start=100).stop("timeout", time=101)
    yield "a coordinator is unavailable long after a fault", late, "client stopped"
    for api, name, target, verdict in (
        ("OffsetCommit", "elect", "plain", "client stopped"), ("OffsetCommit", "elect", "__transaction_state", "client stopped"),
        ("OffsetCommit", "elect", "__consumer_offsets", KNOWN), ("OffsetCommit", "kill_client", "", "client stopped"),
        ("EndTxn", "elect", "__consumer_offsets", "client stopped"), ("EndTxn", "elect", "__transaction_state", KNOWN), ("EndTxn", "pause", 2, KNOWN),
    ):
        loading = Example().fault(name=name, targets=[target]).request(api, "COORDINATOR_LOAD_IN_PROGRESS").stop("timeout")
        yield f"the coordinator of {api} loads after the fault {name} {target}", loading, verdict
    hidden = Example().fault().request("Fetch", "UNKNOWN_SERVER_ERROR").stop("timeout")
    yield "the client's text hides a wrong code", hidden, f"client stopped, {WRONG}"
    for library, verdict in (("sarama", KNOWN), ("java", "process failed")):
        yield f"the process of {library} crashes", Example(library).batch(0, 0).add("exit", process=library, text=""), verdict
    yield "the proxy fails", Example().batch(0, 0).add("exit", process="proxy", text=""), "process failed"
    for nodes, name, verdict in (("Abc", "kill", KNOWN), ("Abc", "pause", REFUSED), ("Rbc", "kill", REFUSED)):
        restarted = Example(nodes=nodes).batch(0, 0, is_delivered=False).batch(1, 1, is_delivered=False).fault(name=name)
        yield f"{nodes} refuses a retry after a {name}", restarted.batch(0, 0, OUT_OF_ORDER), verdict
    for nodes, errors, verdict in (("Abc", ["NOT_ENOUGH_REPLICAS"], KNOWN), ("Abc", [], REFUSED), ("Rbc", ["NOT_ENOUGH_REPLICAS"], REFUSED)):
        retried = Example(nodes=nodes).begin().batch(0, 0).batch(0, 0, *errors, is_delivered=False)
        yield f"{nodes} refuses a transaction's batch after a late retry with {errors}", retried.batch(1, 1, OUT_OF_ORDER), verdict
    for nodes, sequence, verdict in (("Abc", 0, KNOWN), ("Abc", 1, REFUSED), ("Rbc", 0, REFUSED)):
        reused = Example("kafkajs", nodes).begin().batch(0, 0, is_delivered=False).end("abort").begin().batch(1, sequence)
        yield f"{nodes} refuses the batch after one with sequence {sequence} in the next transaction", reused.batch(2, sequence + 1, OUT_OF_ORDER), verdict


def default_consumers() -> Cases:
    def consumer(nodes: str = "Rbc,Rbc,Rbc") -> Example:
        history = Example(nodes=nodes)
        history.session = f"{DEFAULT_CONSUMER}.0"
        return history.call("consumer", history.session, history.session)

    def ended(*faults: str, sources: tuple[int, ...] = (1, 2, 3), nodes: str = "Rbc,Rbc,Rbc") -> Example:
        history = consumer(nodes)
        for node in sources:
            history.request("Fetch", node=node, values=["java.transactor.0:1:1"])
        for name in faults:
            history.fault(name=name)
        return history.request("Fetch", "INVALID_FETCH_SESSION_EPOCH").stop("fetch failed 4 times")

    yield "a clean stop ends the default consumer's stream", ended("stop"), "client stopped"
    yield "a kill ends it", ended("kill"), KNOWN
    yield "a clean stop after another fault ends it", ended("pause", "stop"), KNOWN
    yield "a clean stop ends it before every broker has returned records", ended("stop", sources=(1, 2)), KNOWN
    yield "a clean stop ends it beside Apache Kafka", ended("stop", nodes="Abc,Rbc,Rbc"), KNOWN
    for reads, verdict in (((1, 2), ""), ((0, 2), "skipped record")):
        history = consumer().send(0, 0).send(1, 1).send(2, 2).log(0, 1, 2)
        for number in reads:
            history.read(number, number)
        yield f"the default consumer reads the offsets {reads}", history, verdict
    for timeout_ms, verdict in ((5000, ""), (20000, WRONG)):
        opened = Example("platformatic").request("InitProducerId", is_transactional=True, timeout_ms=timeout_ms, granted=[PRODUCER, 0]).begin()
        yield f"a producer with a time-out of {timeout_ms} ms is fenced after 10 s", opened.batch(0, 0, "INVALID_PRODUCER_EPOCH", start=15), verdict


def former_coordinators() -> Cases:
    def refused(nodes: str = "Abc,Rbc", coordinator: int = 2, error: str = "INVALID_PRODUCER_EPOCH", **fault: Any) -> Example:
        return Example("librdkafka", nodes).begin(node=coordinator).fault(**{"name": "pause"} | fault).batch(0, 0, error, start=7)

    yield "Apache Kafka fences the current epoch after its pause", refused(), KNOWN
    yield "that stops the client", refused().stop("fenced", time=8), KNOWN
    yield "Apache Kafka misses a transaction after an election", refused(error="INVALID_TXN_STATE", name="elect", targets=["__transaction_state"]), KNOWN
    yield "Ringmain fences the current epoch after its pause", refused("Rbc,Abc"), WRONG
    yield "Apache Kafka fences an epoch that it has accepted itself", refused(coordinator=1), WRONG
    yield "Apache Kafka fences the current epoch after a pause of the coordinator", refused(targets=[2]), WRONG
    yield "Apache Kafka fences the current epoch after another election", refused(name="elect", targets=["plain"]), WRONG
    yield "Apache Kafka fences the current epoch long after its pause", refused(start=0, time=1), WRONG
    yield "Apache Kafka returns another code after its pause", refused(error="UNKNOWN_SERVER_ERROR"), WRONG

    def added(nodes: str = "Abc,Rbc", coordinator: int = 2, partition: int = 0, error: str = "INVALID_TXN_STATE", **fault: Any) -> Example:
        history = Example("kafkajs", nodes).call("begin").request("AddPartitionsToTxn", partitions=[partition])
        history.request("EndTxn", node=coordinator, commits=True).call("commit").fault(**{"name": "pause"} | fault)
        return history.call("begin").request("AddPartitionsToTxn", partitions=[0]).batch(0, 0, error, node=2)

    yield "Apache Kafka adds a partition to an ended transaction after its pause", added(), KNOWN
    yield "the abort then fails too", added().request("EndTxn", "INVALID_TXN_STATE", node=2).stop("invalid state"), KNOWN
    yield "Ringmain adds a partition to an ended transaction", added("Rbc,Abc"), WRONG
    yield "Apache Kafka has ended that transaction itself", added(coordinator=1), WRONG
    yield "the ended transaction did not have the partition", added(partition=1), WRONG
    yield "Apache Kafka adds the partition after a pause of the coordinator", added(targets=[2]), WRONG
    yield "the producer is fenced after Apache Kafka has added the partition", added(error="INVALID_PRODUCER_EPOCH"), WRONG


def hung_clients() -> Cases:
    responses: list[dict[str, Any]] = [
        {"referred": [1]}, {"referred": [-1]}, {"referred": [99]}, {"errors": ["COORDINATOR_NOT_AVAILABLE"]}, {"end": 215}, {"is_cut_off": True},
    ]
    for fields, verdict in (({"referred": [2]}, KNOWN), *((each, "client hung") for each in responses)):
        outage = Example("sarama").fault(time=300).request("FindCoordinator", start=210, **fields)
        yield f"a client hangs while node 1 is down, and a response has {fields}", hang(outage), verdict
    yield "a rebalance does not end", hang(Example("sarama").request("JoinGroup", "REBALANCE_IN_PROGRESS", start=210)), "client hung"
    yield "a client is silent after a time-out", hang(Example("sarama").request("OffsetCommit", start=100, end=104, **NO_RESPONSE)), "client hung"
    elected = Example("sarama").fault(name="elect", start=90, time=90).request("OffsetCommit", start=100, end=104, **NO_RESPONSE)
    yield "an election does not explain a missing response", hang(elected), "client hung"
    yield "no request shows why a client hangs", hang(Example("librdkafka").fault()), "client hung"
    cases: list[tuple[str, str, str, dict[str, Any], str]] = [
        ("librdkafka", "stop", "Metadata", {"referred": [2]}, KNOWN),
        ("librdkafka", "stop", "TxnOffsetCommit", {"start": 101, "errors": ["NOT_COORDINATOR"]}, KNOWN),
        ("librdkafka", "stop", "TxnOffsetCommit", {"errors": ["NOT_COORDINATOR"]}, "client hung"),
        ("librdkafka", "stop", "TxnOffsetCommit", {"start": 101, "end": 220, **NO_RESPONSE}, "client hung"),
        ("librdkafka", "stop", "FindCoordinator", {"referred": [1]}, "client hung"),
        ("librdkafka", "elect", "Metadata", {"referred": [2]}, "client hung"),
        ("java", "stop", "Metadata", {"referred": [2]}, "client hung"),
    ]
    for library, fault, api, fields, verdict in cases:
        waiting = Example(library).fault(name=fault, start=90, time=300).call("begin").request("AddOffsetsToTxn", start=100)
        waiting.request("Heartbeat", "REBALANCE_IN_PROGRESS", start=215).request(api, **{"start": 210} | fields)
        yield f"{library} hangs with its offsets after a {fault}, and {api} has {fields}", hang(waiting, "offsets"), verdict
    unadded = Example("librdkafka").fault(start=90, time=300).call("begin").request("AddOffsetsToTxn", "CONCURRENT_TRANSACTIONS", start=100)
    unadded.request("Heartbeat", "REBALANCE_IN_PROGRESS", start=215)
    yield "librdkafka hangs, and its offsets were never added", hang(unadded, "offsets"), "client hung"


CASES = (faults_that_resemble_bugs_of_clients, records, transactions, aborts_after_retries, stopped_clients, default_consumers, former_coordinators, hung_clients)
