"""The client programs, and the sessions in which workers drive them.

Each library has one process, which listens on a loopback port. A connection is a session with one producer or consumer, which is closed
with the connection. The first command opens it, with NAME as its client id:

  producer NAME ACKS                          idempotent if ACKS is "all"
  transactor NAME TRANSACTIONAL_ID
  consumer NAME GROUP TOPIC...                read_committed, with the protocol of KIP-848 if the library has it
  copier NAME TRANSACTIONAL_ID GROUP TOPIC    a transactor that is a member of a classic group

  send TOPIC,PARTITION,VALUE...               each record is reported later, as "record VALUE ok OFFSET" or "record VALUE error TEXT"
  begin, commit, abort                        a commit returns "aborted" if the library has aborted instead
  offsets GROUP TOPIC,PARTITION,OFFSET...     adds them to the transaction
  poll                                        returns TOPIC,PARTITION,OFFSET,VALUE...
  seek TOPIC,PARTITION,OFFSET...
  commit-offsets TOPIC,PARTITION,OFFSET...    returns "unconfirmed" if the library does not tell the outcome

The reply is a line with the outcome and a text. The outcome is "ok", "error", "fatal", or "retry" if the library wants the call repeated.
It is "hung" if the call does not return after the faults, and "unknown" if the session ends first."""

from __future__ import annotations

import contextlib
import os
import socket
import subprocess
import time
from collections.abc import Callable
from pathlib import Path

from tests.harness.cache import locked
from tests.harness.nodes import KAFKA, TOP, end_with_parent
from tests.harness.ports import free_port
from tests.harness.programs import node_with, python_with
from tests.histories.history import HUNG_SECONDS, OFFSETS_HUNG_SECONDS, History, now

SOURCES = Path(__file__).resolve().parent / "clients"
BUILD = TOP / "build/histories"
KAFKAJS = "kafkajs@2.2.4"


def install_platformatic() -> list[str]:
    return [*node_with("platformatic", "@platformatic/kafka@2.20.0"), str(SOURCES / "platformatic_client.js")]


def install() -> dict[str, list[str]]:
    """Returns the command of each library's program."""
    python = str(python_with("histories", "confluent-kafka==2.16.2", "aiokafka==0.15.0") / "bin/python")
    jars = ":".join(str(jar) for name in ("kafka-clients", "slf4j-api") for jar in KAFKA.glob(f"{name}-*.jar"))
    with locked(BUILD):
        subprocess.run(["go", "build", "-buildvcs=false", "-o", BUILD / "go", "."], cwd=SOURCES / "go", check=True)
        source, compiled = SOURCES / "Client.java", BUILD / "Client.class"
        if not compiled.exists() or compiled.stat().st_mtime < source.stat().st_mtime:
            subprocess.run(["javac", "-J-XX:TieredStopAtLevel=1", "-proc:none", "-cp", jars, "-d", BUILD, source], check=True)
        if not (BUILD / KAFKAJS / "node_modules/kafkajs").exists():
            subprocess.run(["npm", "install", "--silent", "--no-audit", "--no-fund", "--prefix", BUILD / KAFKAJS, KAFKAJS], check=True)
    return {
        "java": ["java", "-Xmx128m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", f"{BUILD}:{jars}", "Client"],
        "librdkafka": [python, str(SOURCES / "librdkafka_client.py")],
        "franz-go": [str(BUILD / "go"), "franz-go"],
        "sarama": [str(BUILD / "go"), "sarama"],
        "aiokafka": [python, str(SOURCES / "aiokafka_client.py")],
        "kafkajs": ["node", str(SOURCES / "kafkajs_client.js")],
        "platformatic": install_platformatic(),
    }


class Program:
    """The process of one library. Only the main thread launches it, because it ends with that thread."""

    def __init__(self, library: str, command: list[str], bootstrap: str, folder: Path) -> None:
        self.library, self.port, self.log = library, free_port(), folder / f"{library}.log"
        self.command = [*command, bootstrap, str(self.port)]
        self.is_hung = False
        self.launch()

    def launch(self) -> None:
        environment = os.environ | {"NODE_PATH": str(BUILD / KAFKAJS / "node_modules")}
        with self.log.open("ab") as log:
            self.process = subprocess.Popen(self.command, stdout=log, stderr=log, env=environment, preexec_fn=end_with_parent)
        self.is_hung = False

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()


class Ended(Exception):
    """The session is over. The argument is the outcome of its unfinished operations."""


class Session:
    def __init__(self, name: str, program: Program, history: History, is_overdue: Callable[[float, float], bool]) -> None:
        self.name, self.program, self.history, self.is_overdue = name, program, history, is_overdue
        self.unit = 0
        self.errors: list[str] = []  # since the last unit that succeeded
        self.has_failed = False  # in this unit
        self.is_replaced = False  # It is then expected to stop.
        self._socket = socket.create_connection(("127.0.0.1", program.port), 1)
        self._socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self._input = b""
        self._sent = 0
        self._pending: dict[str, tuple[str, int, float]] = {}  # topic, partition and start, by value

    def _note(self, outcome: str, text: str) -> None:
        if outcome != "ok":
            self.has_failed = True
            if text and text not in self.errors:
                self.errors.append(text)

    def _finish_record(self, value: str, outcome: str, text: str = "") -> None:
        if value in self._pending:
            topic, partition, start = self._pending.pop(value)
            self.history.add("record", value=value, topic=topic, partition=partition, start=start, outcome=outcome, text=text)
            self._note(outcome, text)

    def _receive(self, start: float, hung_seconds: float = HUNG_SECONDS) -> str:
        """The next reply, or an empty string after the report of a record."""
        while b"\n" not in self._input:
            if self.is_overdue(start, hung_seconds):
                raise Ended("hung")
            try:
                data = self._socket.recv(1 << 20)
            except TimeoutError:
                continue
            except OSError:
                data = b""
            if not data:
                raise Ended("unknown")
            self._input += data
        line, _, self._input = self._input.partition(b"\n")
        if not line.startswith(b"record "):
            return line.decode()
        self._finish_record(*line.decode().split(" ", 3)[1:])
        return ""

    def _attempt(self, command: str, words: tuple[str, ...], first_start: float) -> tuple[str, str]:
        start, reply = now(), ""
        hung_seconds = OFFSETS_HUNG_SECONDS if (self.program.library, command) == ("librdkafka", "offsets") else HUNG_SECONDS
        with contextlib.suppress(OSError):  # Reading fails as well.
            self._socket.sendall(" ".join((command, *words)).encode() + b"\n")
        try:
            while not reply:
                reply = self._receive(first_start, hung_seconds)
        except Ended as end:
            reply = str(end)
            raise
        finally:
            outcome, _, text = reply.partition(" ")
            if command not in ("send", "poll") or outcome != "ok" or text:
                self.history.add("call", session=self.name, unit=self.unit, command=command, words=words, start=start, outcome=outcome, text=text)
        return outcome, text

    def call(self, command: str, *words: str) -> str | None:
        """The result, or None after an error."""
        start = now()
        outcome, text = self._attempt(command, words, start)
        while outcome == "retry" and not self.is_replaced and command not in ("send", "poll", "commit-offsets"):
            time.sleep(0.1)
            outcome, text = self._attempt(command, words, start)
        self._note(outcome, text)
        if outcome == "fatal":
            self.stop()
        return text if outcome == "ok" else None

    def require(self, command: str, *words: str) -> None:
        if self.call(command, *words) is None:
            self.stop()

    def send(self, topic: str, records: list[tuple[int, str]]) -> None:
        """Each record is a partition and the end of its value."""
        words = {}
        for partition, suffix in records:
            self._sent += 1
            value = f"{self.name}:{self.unit}:{self._sent}{suffix}"
            self._pending[value] = (topic, partition, now())
            words[value] = f"{topic},{partition},{value}"
        if self.call("send", *words.values()) is None:
            for value in words:
                self._finish_record(value, "unknown")

    def flush(self) -> None:
        start = now()
        while self._pending:
            self._receive(start)

    def stop(self) -> None:
        if not self.is_replaced:
            self.history.add("stopped", session=self.name, unit=self.unit, errors=self.errors)
        raise Ended("unknown")

    def close(self, outcome: str) -> None:
        self._socket.close()
        self.program.is_hung |= outcome == "hung"
        for value in list(self._pending):
            self._finish_record(value, outcome)
