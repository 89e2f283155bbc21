"""Clients that run while pods are replaced, and measure how long that holds them up."""

from __future__ import annotations

import contextlib
import copy
import subprocess
import threading
import time
from collections.abc import Iterator

from tests.harness.checks import require, wait_until
from tests.harness.load import Load
from tests.harness.nodes import Cluster, end_with_parent

PARTITIONS = 3
# A client that waits for a name server's cache or for a request's timeout takes 30 s. The rest is room for a busy machine.
LONGEST_DELAY = 15


class Delays:
    """The longest time for which one of the partitions has made no progress."""

    def __init__(self, name: str) -> None:
        self.name, self._lock = name, threading.Lock()
        self._moved, self._longest = [time.monotonic()] * PARTITIONS, 0.0

    def note(self, partition: int) -> None:
        with self._lock:
            now = time.monotonic()
            self._longest, self._moved[partition] = max(self._longest, now - self._moved[partition]), now

    def take(self) -> float:
        """Since the last call. It waits for progress in every partition, so that a delay that has not ended counts too."""
        began = time.monotonic()
        wait_until(lambda: min(self._moved) > began, f"{self.name} makes progress in every partition")
        with self._lock:
            longest, self._longest = self._longest, 0.0
        return longest


class TimedLoad(Load):
    """librdkafka's producer."""

    def __init__(self, clients: Cluster, topic: str) -> None:
        # By default it waits 30 s for a connection to a deleted pod's address, whatever the brokers do.
        clients = copy.copy(clients)
        clients.client_settings = clients.client_settings | {"socket.connection.setup.timeout.ms": "5000"}
        super().__init__(clients, topic, PARTITIONS, environment={"PRODUCER_PAUSE_MS": "10"})
        self.delays = Delays("acks=all")
        threading.Thread(target=self._watch, daemon=True).start()
        self.delays.take()

    def _watch(self) -> None:
        with self.acked.open() as file:
            rest = ""
            while self.process.poll() is None:
                *lines, rest = (rest + file.read()).split("\n")
                for line in lines:
                    self.delays.note(int(line.split()[0]))
                time.sleep(0.05)


class Relay:
    """`ringmain produce` writes numbers, and `ringmain consume` follows the topic."""

    def __init__(self, clients: Cluster, topic: str) -> None:
        self.delays = Delays("produce and consume")
        self._sent, self._is_stopping = 0, False
        self._received: list[int] = []
        self._errors = clients.folder / f"{topic}.errors"
        with self._errors.open("a") as errors:
            self._producer, self._consumer = (
                subprocess.Popen([clients.binary, *words, "--bootstrap", clients.bootstrap, *clients.client_options], stdin=subprocess.PIPE,
                                 stdout=subprocess.PIPE, stderr=errors, text=True, preexec_fn=end_with_parent)
                for words in (("produce", topic, "--key-separator=:"), ("consume", topic, "--beginning", "--format=%p %k\\n")))
        clients.loads += [self._producer, self._consumer]
        for work in (self._write, self._read):
            threading.Thread(target=work, daemon=True).start()
        self.delays.take()

    def _write(self) -> None:
        assert self._producer.stdin is not None
        with contextlib.suppress(BrokenPipeError), self._producer.stdin as pipe:
            while not self._is_stopping:
                print(f"{self._sent}:value", file=pipe, flush=True)
                self._sent += 1
                time.sleep(0.05)

    def _read(self) -> None:
        assert self._consumer.stdout is not None
        for line in self._consumer.stdout:
            partition, number = map(int, line.split())
            self._received.append(number)
            self.delays.note(partition)

    def stop(self) -> None:
        """Each number must have arrived once."""
        self._is_stopping = True
        require(self._producer.wait(60) == 0, f"produce succeeds: {self._errors.read_text()}")
        wait_until(lambda: len(self._received) >= self._sent, f"consume has printed {self._sent} records")
        self._consumer.terminate()
        require(sorted(self._received) == list(range(self._sent)), "consume has printed each record once")


@contextlib.contextmanager
def step(what: str, problems: list[str], *watched: Delays) -> Iterator[None]:
    """Prints how long it took, and adds a problem for each client that it held up for too long."""
    began = time.monotonic()
    try:
        yield
        longest = {each.name: each.take() for each in watched}
    except Exception as error:
        error.add_note(f"in the step: {what}")
        raise
    delays = "".join(f"; {name} waited {seconds:.1f} s" for name, seconds in longest.items())
    print(f"{what} took {time.monotonic() - began:.0f} s{delays}", flush=True)
    problems += [f"{what} held up {name} for {seconds:.0f} s" for name, seconds in longest.items() if seconds > LONGEST_DELAY]
