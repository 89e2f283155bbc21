"""Producers on slow links: hundreds of large requests of which a byte comes now and then. What they hold stays within the
broker's memory, nobody else is shut out for ever, and those who go on are served.
usage: slow_producers.py BINARY DIR"""

import socket
import struct
import sys
import threading
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2]))

from tests.harness import frames
from tests.harness.broker import Broker
from tests.harness.nodes import wait_for
from tests.harness.results import Results

MEMORY_BYTES = 128 << 20
BESIDE_BYTES = 64 << 20  # code, stacks, what the allocator keeps
PRODUCERS = 400
REQUEST_BYTES = 900_000
GIVES_UP_SECONDS = 90  # half a minute of dripping, and the next look


class Slow:
    """One request: a part at once, then single bytes."""

    def __init__(self, broker: Broker, request: bytes) -> None:
        self.socket = broker.connect()
        self.socket.setblocking(False)
        self.request, self.sent = request, 0
        self.send(len(request) // 3)

    def send(self, count: int) -> None:
        try:
            self.sent += self.socket.send(self.request[self.sent:self.sent + count])
        except (BlockingIOError, ConnectionError):
            pass  # its link is full, or it was given up


def produce_request(topic: str, batch: bytes) -> bytes:
    body = struct.pack(">hhii", -1, 1, 60000, 1) + frames.string(topic) + struct.pack(">iii", 1, 0, len(batch)) + batch
    return frames.request(frames.PRODUCE, 7, body)


def produce(broker: Broker, size: int, results: list[float]) -> None:
    """Like a client that tries again: how long it took until its records were in."""
    begin = time.monotonic()
    while time.monotonic() - begin < GIVES_UP_SECONDS:
        try:
            with broker.connect(GIVES_UP_SECONDS) as s:
                if frames.produce(s, "t", [0], frames.random_batch(size)) == [0]:
                    results.append(time.monotonic() - begin)
                    return
        except (OSError, socket.timeout):
            time.sleep(0.1)


def main() -> None:
    checks = Results("slow producers")
    broker = Broker(sys.argv[1], Path(sys.argv[2]), "ringmain.shards=1",
                    f"ringmain.memory.bytes={MEMORY_BYTES}", "connections.max.idle.ms=60000")
    broker.start()
    try:
        with broker.connect() as s:
            frames.create_topic(s, "t", 1)
        request = produce_request("t", frames.random_batch(REQUEST_BYTES))
        slow = [Slow(broker, request) for _ in range(PRODUCERS)]
        results: list[float] = []
        others = [threading.Thread(target=produce, args=(broker, size, results)) for size in (100, 20_000, 500_000)]
        for other in others:
            other.start()
        most = 0
        while any(other.is_alive() for other in others) and broker.process.poll() is None:
            for producer in slow:
                producer.send(1)
            most = max(most, broker.resident_bytes())
            time.sleep(0.5)
        checks.check("the broker goes on", broker.process.poll() is None, broker.log_tail())
        checks.check("memory stays bounded", most < MEMORY_BYTES + BESIDE_BYTES, f"{most >> 20} MiB")
        checks.check("others are served meanwhile", len(results) == len(others), results)
        for producer in slow:
            producer.socket.close()
        results.clear()
        produce(broker, REQUEST_BYTES, results)
        checks.check("all is well afterwards", bool(results) and results[0] < 10, results)
        checks.check("memory comes back", wait_for(lambda: broker.resident_bytes() < MEMORY_BYTES, 20),
                     f"{broker.resident_bytes() >> 20} MiB")
        checks.check("the stop is clean", broker.stop(), broker.log_tail())
    finally:
        broker.kill()
    sys.exit(checks.finish())


if __name__ == "__main__":
    main()
