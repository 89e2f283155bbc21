"""The proxy between the clients and the brokers. It loses and delays requests and responses, keeps their order on a connection, and
writes each request with its response to the history. It checks the fields of each response with the rules of fields.py.

A delayed request still reaches the broker after the client has closed the connection, as it can with TCP. Two faults aim at the older
transaction protocol: an EndTxn is held back until the middle of the next transaction, and a batch loses its response at every retry."""

from __future__ import annotations

import asyncio
import contextlib
import functools
import itertools
import random
import socket
import struct
import threading
from collections import Counter, deque
from typing import NamedTuple

from tests.harness import wire
from tests.harness.nodes import Node
from tests.histories.checked import ResponseChecker, RuleCounts
from tests.histories.history import REQUEST_SECONDS, TRANSACTION_SECONDS, History, now
from tests.histories.inspection import decode_request, decode_response, read_request, read_response
from tests.histories.traffic import WRITES, Request

BROKER_PORT = 9094  # of the listener that advertises the proxy
LOST_RESPONSES = 8  # of one batch, which is more than KafkaJS retries
DRAIN_SECONDS = 60


class Chances(NamedTuple):
    """Of a fault, for each request or response."""

    write: float = 0.02
    other: float = 0.004
    late_end: float = 0.05
    lost_batch: float = 0.004


NO_FAULTS = Chances(0, 0, 0, 0)


async def read_frame(reader: asyncio.StreamReader) -> bytes | None:
    try:
        return await reader.readexactly(int.from_bytes(await reader.readexactly(4), "big"))
    except (OSError, EOFError):
        return None


def write_frame(writer: asyncio.StreamWriter, frame: bytes) -> None:
    if not writer.is_closing():
        writer.write(len(frame).to_bytes(4, "big") + frame)


class Connection:
    def __init__(self, proxy: Proxy, node: int, client: asyncio.StreamWriter, broker: asyncio.StreamWriter) -> None:
        self.proxy, self.node, self.client, self.broker = proxy, node, client, broker
        self.number = next(proxy.numbers)
        self.pending: deque[tuple[bytes, list[Request], wire.Fields]] = deque()  # with their correlation ids and bodies
        self.checker = ResponseChecker(node, proxy.counts)
        self.received: asyncio.Queue[tuple[bytes, float] | None] = asyncio.Queue()

    async def _survives(self, request: Request) -> bool:
        """Delays a request or its response, and decides whether it is lost with the client's connection."""
        if random.random() >= (self.proxy.chances.write if request.api in WRITES else self.proxy.chances.other):
            return True
        await asyncio.sleep(random.choice((0, random.random(), random.random(), REQUEST_SECONDS + random.uniform(0, 4))))
        return random.random() >= 0.4

    async def _hold_until_next_transaction(self, request: Request) -> None:
        self.client.close()
        acknowledged, deadline = self.proxy.acknowledged[request.session], now() + TRANSACTION_SECONDS
        while self.proxy.acknowledged[request.session] == acknowledged and self.proxy.chances.late_end and now() < deadline:
            await asyncio.sleep(0.005)

    def _loses_response(self, batch: Request) -> bool:
        if batch.api != "Produce" or not batch.values or not batch.is_transactional or batch.has_kip_890 or not self.proxy.chances.lost_batch:
            return False
        losses = self.proxy.lost_responses[batch.values[0]]
        if is_lost := losses < LOST_RESPONSES if losses else random.random() < self.proxy.chances.lost_batch:
            self.proxy.lost_responses[batch.values[0]] += 1
        return is_lost

    async def carry_requests(self, client: asyncio.StreamReader) -> None:
        while not self.client.is_closing() and (frame := await read_frame(client)):
            key, version, correlation, length = struct.unpack_from(">hh4sh", frame)
            request = Request(frame[10 : 10 + length].decode(), self.node, self.number, wire.apis()[key], version, now())
            query = decode_request(request, frame)
            parts = read_request(request, query)
            self.pending.append((correlation, parts, query))
            if request.api == "EndTxn" and random.random() < self.proxy.chances.late_end:
                await self._hold_until_next_transaction(request)
            elif not await self._survives(request):
                return
            for part in parts:
                part.sent = now()
            write_frame(self.broker, frame)

    async def receive_responses(self, broker: asyncio.StreamReader) -> None:
        """In a task of its own, so that the delay of one response does not change the recorded time of the next."""
        while frame := await read_frame(broker):
            self.received.put_nowait((frame, now()))
        self.received.put_nowait(None)

    async def carry_responses(self) -> None:
        while received := await self.received.get():
            frame, time = received
            if not self.pending or self.pending[0][0] != frame[:4]:
                raise RuntimeError(f"node {self.node} has sent a response twice or out of order")
            _, parts, query = self.pending[0]
            body = decode_response(parts[0], frame)
            self.checker.check(parts[0].api, parts[0].version, query, body)
            read_response(parts, query, body, self.proxy.topic_names)
            for part in parts:
                part.end, part.has_response = time, True
                self.proxy.acknowledged[part.session] += part.api == "Produce" and part.has_succeeded
            if not self.client.is_closing() and (any(map(self._loses_response, parts)) or not await self._survives(parts[0])):
                self.client.close()
            for part in self.pending.popleft()[1]:
                part.is_delivered = not self.client.is_closing()
                self.proxy.history.add("request", **part.fields())
            write_frame(self.client, frame)

    def awaits_write(self) -> bool:
        return any(parts[0].sent and parts[0].api in WRITES for _, parts, _ in self.pending)

    def finish(self, has_broker_closed: bool) -> None:
        for part in (part for _, parts, _ in self.pending for part in parts):
            part.end, part.is_cut_off = part.end or now(), has_broker_closed
            self.proxy.history.add("request", **part.fields())


class Proxy:
    def __init__(self, brokers: list[Node], history: History, counts: RuleCounts) -> None:
        self.history, self.counts = history, counts
        self.topic_names: dict[bytes, str] = {}  # by id
        self.chances = NO_FAULTS
        self.numbers = itertools.count(1)  # of connections
        self.acknowledged: Counter[str] = Counter()  # batches, by session
        self.lost_responses: Counter[str] = Counter()  # by the first value of a batch
        self.addresses: dict[int, str] = {}  # by node
        self._tasks: set[asyncio.Task[None] | None] = set()  # The loop itself keeps only weak references.
        loop = asyncio.new_event_loop()
        for node in brokers:
            listener = socket.create_server(("127.0.0.1", 0))
            listener.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            self.addresses[node.id] = f"127.0.0.1:{listener.getsockname()[1]}"
            loop.run_until_complete(asyncio.start_server(functools.partial(self._serve, node), sock=listener))
        threading.Thread(target=loop.run_forever, daemon=True).start()

    def is_idle(self) -> bool:
        """Every request is then in the history."""
        return not self._tasks

    async def _carry(self, node: Node, from_client: asyncio.StreamReader, to_client: asyncio.StreamWriter) -> None:
        try:
            from_broker, to_broker = await asyncio.wait_for(asyncio.open_connection(node.host, BROKER_PORT), REQUEST_SECONDS)
        except ConnectionRefusedError:
            if node.plan.kind == "A":
                self.history.add("refused", node=node.id)
            raise
        connection = Connection(self, node.id, to_client, to_broker)
        requests = asyncio.create_task(connection.carry_requests(from_client))
        receiver = asyncio.create_task(connection.receive_responses(from_broker))
        responses = asyncio.create_task(connection.carry_responses())
        await asyncio.wait((requests, responses), return_when=asyncio.FIRST_COMPLETED)
        to_client.close()
        deadline = now() + DRAIN_SECONDS
        while connection.awaits_write() and not responses.done() and now() < deadline:  # The responses tell when they took effect.
            await asyncio.wait([responses], timeout=0.1)
        connection.finish(responses.done())
        for task in (requests, receiver, responses):
            if not task.cancel() and (error := task.exception()):
                self.history.add("exit", process="proxy", text=repr(error))
        to_broker.close()

    async def _serve(self, node: Node, from_client: asyncio.StreamReader, to_client: asyncio.StreamWriter) -> None:
        self._tasks.add(asyncio.current_task())
        with contextlib.closing(to_client), contextlib.suppress(OSError):
            await self._carry(node, from_client, to_client)
        self._tasks.remove(asyncio.current_task())
