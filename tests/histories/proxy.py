"""The proxy between the clients and the brokers. It loses and delays requests and responses, and keeps their order on a connection.

A delayed request still reaches the broker after the client has closed the connection, as it can with TCP. The requests of producers and
their error codes are written to requests.log, and those that matter to the checker also to the history."""

from __future__ import annotations

import asyncio
import contextlib
import functools
import random
import socket
import struct
import threading
from collections import defaultdict, deque
from dataclasses import dataclass, field

from tests.harness import wire
from tests.harness.nodes import Node
from tests.histories.history import REQUEST_SECONDS, History, now
from tests.histories.messages import batches, decode

BROKER_PORT = 9094  # of the listener that advertises the proxy
WRITES = ("Produce", "InitProducerId", "AddPartitionsToTxn", "AddOffsetsToTxn", "TxnOffsetCommit", "EndTxn")
SEQUENCE_ERRORS = (45, 59)  # OUT_OF_ORDER_SEQUENCE_NUMBER, UNKNOWN_PRODUCER_ID
REMEMBERED_BATCHES = 5  # by a partition, for each producer


@dataclass
class Sequences:
    """Of one producer epoch in one partition."""

    expected: int = 0  # after the acknowledged batches
    unacknowledged: set[range] = field(default_factory=set)

    def must_accept(self, batch: range) -> bool:
        """Whether the batch is the next one or a remembered duplicate, whichever of the unacknowledged batches were stored."""
        has_rival = any(other != batch and other.start <= batch.start for other in self.unacknowledged)
        return batch.start == self.expected > 0 and not has_rival and len(self.unacknowledged) <= REMEMBERED_BATCHES

    def acknowledge(self, batch: range) -> None:
        self.expected = max(self.expected, batch.stop)
        self.unacknowledged = {other for other in self.unacknowledged if other.stop > self.expected}


@dataclass
class Request:
    api: str
    version: int
    session: str
    start: float
    summary: str = ""
    # By partition, as a session writes to one topic. The flag is must_accept at the time when the broker got the request.
    batches: dict[int, tuple[Sequences, range, bool]] = field(default_factory=dict)


async def read_frame(reader: asyncio.StreamReader) -> bytes:
    return await reader.readexactly(int.from_bytes(await reader.readexactly(4), "big"))


def write_frame(writer: asyncio.StreamWriter, frame: bytes) -> None:
    if not writer.is_closing():
        writer.write(len(frame).to_bytes(4, "big") + frame)


class Connection:
    def __init__(self, proxy: Proxy, node: int) -> None:
        self.proxy, self.node = proxy, node
        self.writes: dict[bytes, Request] = {}  # by correlation id
        self.unanswered: deque[bytes] = deque()  # correlation ids
        self.is_abandoned = False  # by the client

    def _inspect_request(self, request: Request, frame: bytes) -> None:
        body = decode(request.api, "Request", request.version, frame)
        request.summary = " ".join(f"{key}={value}" for key, value in body.items() if key.endswith(("ProducerEpoch", "Committed")))
        for partition in (partition for topic in body.get("TopicData", []) for partition in topic["PartitionData"]):
            for batch in (batch for batch in batches(partition["Records"]) if batch.producer >= 0):
                state = self.proxy.sequences[batch.producer, batch.epoch, partition["Index"]]
                numbers = range(batch.sequence, batch.sequence + batch.record_count)
                state.unacknowledged.add(numbers)
                request.batches[partition["Index"]] = (state, numbers, state.must_accept(numbers))
                request.summary += f"[{partition['Index']}] {batch.producer}/{batch.epoch} {batch.sequence}+{batch.record_count} "

    def _inspect_response(self, request: Request, frame: bytes) -> None:
        body = decode(request.api, "Response", request.version, frame)
        if request.api == "AddPartitionsToTxn":
            self._log(request, [p["PartitionErrorCode"] for topic in body["ResultsByTopicV3AndBelow"] for p in topic["ResultsByPartition"]])
            return
        partitions = [partition for topic in body.get("Responses", []) for partition in topic["PartitionResponses"]]
        self._log(request, {p["Index"]: (p["ErrorCode"], p["BaseOffset"]) for p in partitions} or wire.flat(body)["ErrorCode"])
        for partition in (partition for partition in partitions if partition["Index"] in request.batches):
            (state, numbers, was_correct), code = request.batches[partition["Index"]], partition["ErrorCode"]
            if code == 0:
                state.acknowledge(numbers)
            elif code in SEQUENCE_ERRORS and was_correct and state.must_accept(numbers):
                self.proxy.has_seen_refusal = True
                self.proxy.history.add("refused", session=request.session, node=self.node, batch=request.summary, code=code)

    def _log(self, request: Request, result: object) -> None:
        what = f"{request.session} node {self.node} {request.api} v{request.version} {request.summary}"
        self.proxy.log.write(f"{request.start:.3f} {now():.3f} {what} -> {result}\n")

    def _note_late(self, request: Request) -> None:
        self.proxy.history.add("late", session=request.session, api=request.api, start=request.start)

    async def _disturb(self, is_write: bool) -> None:
        if not self.proxy.is_faulty or random.random() > (0.02 if is_write else 0.004):
            return
        await asyncio.sleep(random.choice((0, random.random(), random.random(), REQUEST_SECONDS + random.uniform(0, 4))))
        if random.random() < 0.4:
            raise ConnectionResetError

    async def carry_requests(self, client: asyncio.StreamReader, broker: asyncio.StreamWriter) -> None:
        with contextlib.suppress(OSError, EOFError):
            while True:
                frame = await read_frame(client)
                key, version, correlation, length = struct.unpack_from(">hh4sh", frame)
                request = Request(wire.apis()[key], version, frame[10 : 10 + length].decode(), now())
                await self._disturb(request.api in WRITES)
                if request.api in WRITES:
                    self._inspect_request(request, frame)
                    self.writes[correlation] = request
                self.unanswered.append(correlation)
                write_frame(broker, frame)
        self.is_abandoned = True

    async def carry_responses(self, broker: asyncio.StreamReader, client: asyncio.StreamWriter) -> None:
        with contextlib.suppress(OSError, EOFError):
            while True:
                frame = await read_frame(broker)
                if not self.unanswered or self.unanswered.popleft() != frame[:4]:
                    raise RuntimeError(f"node {self.node} has sent a response twice or out of order")
                if request := self.writes.get(frame[:4]):
                    self._inspect_response(request, frame)
                await self._disturb(request is not None)
                if request and (self.is_abandoned or now() - request.start > REQUEST_SECONDS - 1):
                    self._note_late(request)
                self.writes.pop(frame[:4], None)
                write_frame(client, frame)

    def finish(self) -> None:
        for request in self.writes.values():
            self._log(request, "the client got no response")
            self._note_late(request)


class Proxy:
    def __init__(self, brokers: list[Node], history: History) -> None:
        self.history = history
        self.log = history.path.with_name("requests.log").open("w", buffering=1)
        self.is_faulty = False
        self.has_seen_refusal = False
        self.sequences: dict[tuple[int, int, int], Sequences] = defaultdict(Sequences)
        self.addresses: dict[int, str] = {}  # by node
        self._tasks: set[asyncio.Task[None] | None] = set()  # The loop itself keeps only weak references.
        loop = asyncio.new_event_loop()
        for node in brokers:
            listener = socket.create_server(("127.0.0.1", 0))
            listener.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            self.addresses[node.id] = f"127.0.0.1:{listener.getsockname()[1]}"
            loop.run_until_complete(asyncio.start_server(functools.partial(self._serve, node), sock=listener))
        threading.Thread(target=loop.run_forever, daemon=True).start()

    async def _carry(self, node: Node, from_client: asyncio.StreamReader, to_client: asyncio.StreamWriter) -> None:
        from_broker, to_broker = await asyncio.wait_for(asyncio.open_connection(node.host, BROKER_PORT), REQUEST_SECONDS)
        connection = Connection(self, node.id)
        requests = asyncio.create_task(connection.carry_requests(from_client, to_broker))
        responses = asyncio.create_task(connection.carry_responses(from_broker, to_client))
        done, _ = await asyncio.wait((requests, responses), return_when=asyncio.FIRST_COMPLETED)
        to_client.close()
        requests.cancel()
        deadline = now() + 60
        while connection.writes and not responses.done() and now() < deadline:  # The responses tell when they took effect.
            await asyncio.sleep(0.1)
        responses.cancel()
        to_broker.close()
        connection.finish()
        for error in filter(None, (task.exception() for task in done)):
            self.history.add("exit", process="proxy", text=repr(error))

    async def _serve(self, node: Node, from_client: asyncio.StreamReader, to_client: asyncio.StreamWriter) -> None:
        self._tasks.add(asyncio.current_task())
        with contextlib.closing(to_client), contextlib.suppress(OSError):
            await self._carry(node, from_client, to_client)
        self._tasks.remove(asyncio.current_task())
