"""librdkafka, driven by the commands that ../sessions.py describes. usage: librdkafka_client.py BOOTSTRAP PORT"""

from __future__ import annotations

import contextlib
import socketserver
import sys
import threading
from typing import Any

from confluent_kafka import Consumer, KafkaError, KafkaException, Message, Producer, TopicPartition

COMMON = {"bootstrap.servers": sys.argv[1], "socket.timeout.ms": 4000, "reconnect.backoff.max.ms": 1000, "log_level": 5}
CALL_SECONDS = 10


def is_fatal(error: KafkaError) -> bool:
    """After its retries of an OffsetFetch, a consumer leaves those partitions unread until the next rebalance."""
    return bool(error.fatal() or error.code() == KafkaError._FATAL or error.str().startswith("Failed to fetch committed offsets"))


def describe(error: KafkaError) -> str:
    return f"{'fatal' if is_fatal(error) else 'retry' if error.retriable() else 'error'} {error.name()}: {error.str()}"


def offsets(words: list[str]) -> list[TopicPartition]:
    return [TopicPartition(topic, int(partition), int(offset)) for topic, partition, offset in (word.split(",") for word in words)]


class Session(socketserver.StreamRequestHandler):
    disable_nagle_algorithm = True
    producer: Any = None
    consumer: Any = None
    group_metadata: Any = None
    is_open = True

    def reply(self, line: str) -> None:
        with contextlib.suppress(OSError):
            self.connection.sendall(line.encode() + b"\n")

    def report(self, error: KafkaError | None, message: Any) -> None:
        offset = -1 if message.offset() is None else message.offset()
        self.reply(f"record {message.value().decode()} {describe(error) if error else f'ok {offset}'}")

    def serve_reports(self) -> None:
        while self.is_open:
            with contextlib.suppress(KafkaException, SystemError):  # The next command reports a fatal error again.
                self.producer.poll(0.5)
        self.producer.purge()
        self.producer.poll(0)
        self.producer = None

    def open_producer(self, name: str, settings: dict[str, Any]) -> None:
        if self.producer is None:
            self.producer = Producer(COMMON | {"client.id": name, "linger.ms": 0, "message.timeout.ms": 10000} | settings)
            threading.Thread(target=self.serve_reports).start()

    def open_transactor(self, name: str, transactional_id: str) -> None:
        self.open_producer(name, {"transactional.id": transactional_id, "transaction.timeout.ms": 20000})
        self.producer.init_transactions(CALL_SECONDS)

    def open_consumer(self, name: str, group: str, settings: dict[str, Any]) -> None:
        settings |= {"client.id": name, "group.id": group, "enable.auto.commit": False, "auto.offset.reset": "earliest"}
        self.consumer = Consumer(COMMON | {"fetch.min.bytes": 10000, "max.poll.interval.ms": 12000} | settings)

    def begin_generation(self, consumer: Consumer, partitions: list[TopicPartition]) -> None:
        """Records are only copied in the generation in which they were read."""
        self.polled.clear()
        self.group_metadata = consumer.consumer_group_metadata()

    def poll(self) -> str:
        self.polled: list[Any] = []
        message: Message | None
        while len(self.polled) < 500 and (message := self.consumer.poll(0 if self.polled else 0.2)) is not None:
            if (error := message.error()) is None:
                self.polled.append(message)
            elif not self.polled or is_fatal(error):
                raise KafkaException(error)
        return " ".join(f"{m.topic()},{m.partition()},{m.offset()},{m.value().decode()}" for m in self.polled)

    def execute(self, words: list[str]) -> str:
        match words:
            case ["producer", name, acks]:
                self.open_producer(name, {"acks": acks, "enable.idempotence": acks == "all"})
            case ["transactor", name, transactional_id]:
                self.open_transactor(name, transactional_id)
            case ["consumer", name, group, *topics]:
                self.open_consumer(name, group, {"group.protocol": "consumer"})
                self.consumer.subscribe(topics)
            case ["copier", name, transactional_id, group, topic]:
                self.open_transactor(name, transactional_id)
                self.open_consumer(name, group, {"session.timeout.ms": 6000, "heartbeat.interval.ms": 1000})
                self.consumer.subscribe([topic], on_assign=self.begin_generation, on_revoke=lambda *_: self.polled.clear())
            case ["send", *records]:
                for topic, partition, value in (record.split(",") for record in records):
                    self.producer.produce(topic, value, partition=int(partition), on_delivery=self.report)
            case ["begin"]:
                self.producer.begin_transaction()
            case ["offsets", group, *positions]:
                if self.group_metadata is None:
                    with contextlib.closing(Consumer({"group.id": group, "log_level": 0})) as outsider:
                        self.group_metadata = outsider.consumer_group_metadata()
                self.producer.send_offsets_to_transaction(offsets(positions), self.group_metadata, CALL_SECONDS)
            case ["commit"]:
                self.producer.commit_transaction(CALL_SECONDS)
            case ["abort"]:
                self.producer.abort_transaction(CALL_SECONDS)
            case ["poll"]:
                return self.poll()
            case ["seek", *positions]:
                for position in offsets(positions):
                    self.consumer.seek(position)
            case ["commit-offsets", *positions]:
                for result in self.consumer.commit(offsets=offsets(positions), asynchronous=False):
                    if result.error:
                        raise KafkaException(result.error)
            case _:
                raise ValueError(words)
        return ""

    def handle(self) -> None:
        with contextlib.suppress(OSError):
            for line in self.rfile:
                try:
                    self.reply("ok " + self.execute(line.decode().split()))
                except KafkaException as error:
                    self.reply(describe(error.args[0]))
        self.is_open = False
        if self.consumer is not None:
            self.consumer.close()


if __name__ == "__main__":
    socketserver.ThreadingTCPServer.allow_reuse_address = True
    socketserver.ThreadingTCPServer(("127.0.0.1", int(sys.argv[2])), Session).serve_forever()
