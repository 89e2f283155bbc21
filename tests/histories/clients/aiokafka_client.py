"""aiokafka, driven by the commands that ../sessions.py describes. usage: aiokafka_client.py BOOTSTRAP PORT"""

from __future__ import annotations

import asyncio
import contextlib
import functools
import logging
import sys
from typing import Any

from aiokafka import AIOKafkaConsumer, AIOKafkaProducer, TopicPartition


def describe(error: BaseException) -> str:
    cause = error.__cause__ or error.__context__
    return f"{type(error).__name__}: {error}".replace("\n", " ") + (f" <- {describe(cause)}" if cause else "")


def offsets(words: list[str]) -> dict[TopicPartition, int]:
    return {TopicPartition(topic, int(partition)): int(offset) for topic, partition, offset in (word.split(",") for word in words)}


class Session:
    def __init__(self, writer: asyncio.StreamWriter) -> None:
        self.writer = writer
        self.client: Any = None

    def reply(self, line: str) -> None:
        if not self.writer.is_closing():
            self.writer.write(line.encode() + b"\n")

    def outcome(self, error: BaseException) -> str:
        """Once a producer's sender has failed, only its task has the cause."""
        task = self.client._sender.sender_task if isinstance(self.client, AIOKafkaProducer) else None
        cause = task.exception() if task and task.done() and not task.cancelled() else None
        return f"fatal {describe(cause)}" if cause else f"error {describe(error)}"

    def report(self, value: str, future: asyncio.Future[Any]) -> None:
        error = asyncio.CancelledError() if future.cancelled() else future.exception()
        self.reply(f"record {value} {self.outcome(error)}" if error else f"record {value} ok {future.result().offset}")

    async def open_producer(self, name: str, **settings: Any) -> None:
        self.client = AIOKafkaProducer(bootstrap_servers=sys.argv[1], client_id=name, request_timeout_ms=4000, **settings)
        await self.client.start()

    async def open_consumer(self, name: str, group: str, topics: list[str]) -> None:
        self.client = AIOKafkaConsumer(
            *topics,
            bootstrap_servers=sys.argv[1],
            client_id=name,
            group_id=group,
            enable_auto_commit=False,
            auto_offset_reset="earliest",
            isolation_level="read_committed",
            fetch_min_bytes=10000,
            request_timeout_ms=10000,  # It also limits JoinGroup.
            session_timeout_ms=6000,
            rebalance_timeout_ms=8000,
            heartbeat_interval_ms=1000,
        )
        await self.client.start()

    async def refresh_single_broker(self) -> None:
        """aiokafka never bootstraps again. If it was told of only one broker, it would depend on that one for five minutes.

        A restart of the others causes that on Apache Kafka too: see aiokafka-restart in tests/cluster/differences.py."""
        while True:
            await asyncio.sleep(0.2)
            client = getattr(self.client, "client" if isinstance(self.client, AIOKafkaProducer) else "_client", None)
            if client is not None and len(client.cluster.brokers()) == 1:
                client.force_metadata_update()

    async def execute(self, words: list[str]) -> str:
        match words:
            case ["producer", name, acks]:
                await self.open_producer(name, acks=acks if acks == "all" else int(acks), enable_idempotence=acks == "all")
            case ["transactor", name, transactional_id]:
                await self.open_producer(name, transactional_id=transactional_id, transaction_timeout_ms=20000)
            case ["consumer", name, group, *topics]:
                await self.open_consumer(name, group, topics)
            case ["send", *records]:
                for topic, partition, value in (record.split(",") for record in records):
                    future = await self.client.send(topic, value.encode(), partition=int(partition))
                    future.add_done_callback(functools.partial(self.report, value))
            case ["begin"]:
                await self.client.begin_transaction()
            case ["offsets", group, *positions]:
                await self.client.send_offsets_to_transaction(offsets(positions), group)
            case ["commit"]:
                await self.client.commit_transaction()
            case ["abort"]:
                await self.client.abort_transaction()
            case ["poll"]:
                batches = await self.client.getmany(timeout_ms=200)
                return " ".join(f"{r.topic},{r.partition},{r.offset},{r.value.decode()}" for batch in batches.values() for r in batch)
            case ["commit-offsets", *positions]:
                await self.client.commit(offsets(positions))
            case _:
                raise ValueError(words)
        return ""


async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    session = Session(writer)
    refresher = asyncio.create_task(session.refresh_single_broker())
    with contextlib.suppress(OSError):
        async for line in reader:
            try:
                session.reply("ok " + await session.execute(line.decode().split()))
            except Exception as error:
                session.reply(session.outcome(error))
    refresher.cancel()
    writer.close()
    if session.client is not None:
        await session.client.stop()


async def main() -> None:
    logging.basicConfig(format="%(created).3f %(name)s %(message)s")
    server = await asyncio.start_server(serve, "127.0.0.1", int(sys.argv[2]))
    await server.serve_forever()


if __name__ == "__main__":
    asyncio.run(main())
