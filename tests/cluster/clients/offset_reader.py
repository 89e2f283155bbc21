"""The readers of tests/harness/offset_readers.py. usage: offset_reader.py librdkafka|kafka-python|aiokafka BOOTSTRAP READ..."""

from __future__ import annotations

import asyncio
import importlib
import os
import sys
import threading
from dataclasses import dataclass
from typing import Any


@dataclass
class Reader:
    library: Any
    bootstrap: str
    name: str
    topic: str
    offset: int
    max_bytes: int

    def show(self, offset: int, value: bytes) -> None:
        os.write(1, f"{self.name} {offset} {value.decode()}\n".encode())

    def with_librdkafka(self) -> None:
        settings = {"bootstrap.servers": self.bootstrap, "client.id": self.name, "group.id": self.name, "fetch.wait.max.ms": 2000}
        consumer = self.library.Consumer(settings | {"max.partition.fetch.bytes": self.max_bytes, "auto.offset.reset": "error"})
        consumer.assign([self.library.TopicPartition(self.topic, 0, self.library.OFFSET_STORED if self.offset < 0 else self.offset)])
        while True:
            message = consumer.poll()
            self.show(message.offset(), message.value())  # the value of an error is its text

    def settings(self) -> dict[str, object]:
        return {"bootstrap_servers": self.bootstrap, "client_id": self.name, "group_id": self.name if self.offset < 0 else None,
                "fetch_max_wait_ms": 2000, "max_partition_fetch_bytes": self.max_bytes, "auto_offset_reset": "none"}

    def assign(self, consumer: Any) -> None:
        partition = self.library.TopicPartition(self.topic, 0)
        consumer.assign([partition])
        if self.offset >= 0:
            consumer.seek(partition, self.offset)

    def with_kafka_python(self) -> None:
        consumer = self.library.KafkaConsumer(**self.settings())
        self.assign(consumer)
        for message in consumer:
            self.show(message.offset, message.value)

    def with_aiokafka(self) -> None:
        async def read() -> None:
            async with self.library.AIOKafkaConsumer(**self.settings()) as consumer:
                self.assign(consumer)
                async for message in consumer:
                    self.show(message.offset, message.value)

        asyncio.run(read())


def main(client: str, bootstrap: str, *reads: str) -> None:
    module, run = {
        "librdkafka": ("confluent_kafka", Reader.with_librdkafka),
        "kafka-python": ("kafka", Reader.with_kafka_python),
        "aiokafka": ("aiokafka", Reader.with_aiokafka),
    }[client]
    for name, topic, offset, max_bytes in (read.split(",") for read in reads):
        reader = Reader(importlib.import_module(module), bootstrap, name, topic, int(offset), int(max_bytes))
        threading.Thread(target=run, args=[reader]).start()
    threading.Event().wait()  # asyncio cannot resolve addresses after the main thread has ended


if __name__ == "__main__":
    main(*sys.argv[1:])
