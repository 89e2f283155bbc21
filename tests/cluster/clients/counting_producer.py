"""Sends numbered records until its input ends, and prints their outcome as JSON (tests/harness/counted_load.py).
usage: counting_producer.py librdkafka|aiokafka BOOTSTRAP TOPIC PER_SECOND BYTES LIMIT [KEY=VALUE...]"""

from __future__ import annotations

import asyncio
import functools
import importlib
import json
import os
import select
import sys
import time

waits: dict[int, float] = {}  # of the acknowledged records


def input_has_ended() -> bool:
    return bool(select.select([sys.stdin], [], [], 0)[0])


def note(number: int, sent_at: float, error: object = None, _message: object = None) -> None:
    if error is None:
        if not waits:
            print("started", flush=True)
        waits[number] = time.monotonic() - sent_at


def finish(sent: int) -> None:
    longest = max((wait for number, wait in waits.items() if number > 0), default=0)
    print(json.dumps({"sent": sent, "acknowledged": list(waits), "longest_wait": longest}), flush=True)
    os._exit(0)


def with_librdkafka(bootstrap: str, topic: str, per_second: int, size: int, limit: int) -> None:
    settings = {"bootstrap.servers": bootstrap, "log_level": "0", "linger.ms": "50"} | dict(word.split("=") for word in sys.argv[7:])
    producer = importlib.import_module("confluent_kafka").Producer(settings)

    def send(number: int) -> None:
        producer.produce(topic, bytes(size), str(number), on_delivery=functools.partial(note, number, time.monotonic()))

    while not waits:
        send(0)
        producer.flush()
    sent, start = 1, time.monotonic()
    while sent < limit if limit else not input_has_ended():
        while sent < min((time.monotonic() - start) * per_second, limit or sys.maxsize):
            send(sent)
            sent += 1
        producer.poll(0)
        time.sleep(0.01)
    producer.flush(120)
    finish(sent)


async def with_aiokafka(bootstrap: str, topic: str, per_second: int, size: int) -> None:
    producer = importlib.import_module("aiokafka").AIOKafkaProducer(bootstrap_servers=bootstrap, enable_idempotence=True, request_timeout_ms=4000)
    await producer.start()
    sent = 0
    while not input_has_ended():
        sent_at = time.monotonic()
        sending = asyncio.create_task(producer.send_and_wait(topic, bytes(size), str(sent).encode()))
        await asyncio.sleep(1 / per_second)
        while not sending.done() and not input_has_ended():
            await asyncio.sleep(0.1)
        if (await asyncio.wait([sending], timeout=5))[0]:
            note(sent, sent_at, sending.exception())
        sent += 1
    finish(sent)


if __name__ == "__main__":
    if sys.argv[1] == "librdkafka":
        with_librdkafka(sys.argv[2], sys.argv[3], *map(int, sys.argv[4:7]))
    else:
        asyncio.run(with_aiokafka(sys.argv[2], sys.argv[3], *map(int, sys.argv[4:6])))
