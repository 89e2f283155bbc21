"""What the applications do. Each worker is a thread that repeats one kind of unit, and replaces its session when that cannot go on."""

from __future__ import annotations

import itertools
import math
import random
import threading
import time

from tests.histories.history import COPIERS, COPIES, DEFAULT_CONSUMER, MAX_FAILED_UNITS, PARTITIONS, PLAIN, TOPICS, TRANSACTED, History, now
from tests.histories.sessions import Ended, Program, Session

# These have the group protocol of KIP-848, and commit offsets in a transaction as members of a generation (KIP-447).
COMPLETE_LIBRARIES = ("java", "librdkafka", "franz-go")
ZOMBIE_LIBRARIES = ("java", "librdkafka")  # one with KIP-890, and one without


class Worker(threading.Thread):
    role = ""

    def __init__(self, program: Program, history: History) -> None:
        super().__init__(name=f"{program.library}.{self.role}", daemon=True)
        self.program, self.history = program, history
        self.group = ""
        self.calm_since = math.inf  # the end of the faults
        self.succeeded_at = 0.0  # the start of the last unit that did all its work
        self.is_stopping = False
        self._numbers = itertools.count()  # of its sessions

    def open(self, session: Session) -> None:
        raise NotImplementedError

    def work(self, session: Session) -> bool:
        """One unit. Returns whether it has shown that the worker makes progress."""
        raise NotImplementedError

    def _is_overdue(self, start: float, seconds: float) -> bool:
        return now() > max(start, self.calm_since) + seconds

    def _new_session(self) -> Session:
        return Session(f"{self.name}.{next(self._numbers)}", self.program, self.history, self._is_overdue)

    def _use(self, session: Session) -> None:
        self.open(session)
        failures = 0
        while not self.is_stopping:
            session.unit += 1
            session.has_failed, start = False, now()
            if self.work(session):
                self.succeeded_at, failures = start, 0
                session.errors.clear()
            failures += session.has_failed
            if failures == MAX_FAILED_UNITS:
                session.stop()
            time.sleep(random.uniform(0, 1.2))

    def run(self) -> None:
        unit = 0
        while not self.is_stopping:
            time.sleep(1)
            try:
                session = self._new_session()
            except OSError:  # The program is starting.
                continue
            session.unit, outcome = unit, "unknown"
            try:
                self._use(session)
            except Ended as end:
                outcome = str(end)
            session.close(outcome)
            unit = session.unit


def send_burst(session: Session, topic: str) -> bool:
    """Sends without waiting, so that several batches are in flight. Returns whether every partition got a record."""
    used: set[int] = set()
    for _ in range(random.choice((1, 1, 1, 2, 2, 6))):
        partitions = random.sample(range(PARTITIONS), random.randint(1, PARTITIONS))
        session.send(topic, [(partition, "") for partition in partitions])
        used.update(partitions)
        if session.has_failed:
            break
        time.sleep(0.002)
    return len(used) == PARTITIONS


def end_transaction(session: Session, group: str, offsets: list[str]) -> bool:
    """Returns whether it was committed. One in ten is aborted with its batches in flight, and one in ten after its offsets."""
    choice = random.random()
    if choice > 0.1:
        offsets_overtake_records = session.program.library == "librdkafka" and random.random() < 0.5
        if not offsets_overtake_records:
            session.flush()
        if offsets and not session.has_failed:
            session.call("offsets", group, *offsets)
        session.flush()
    if choice > 0.2 and not session.has_failed:
        if (result := session.call("commit")) is not None:
            return result != "aborted"
        if group == COPIERS:  # Only the committed offsets tell where to go on.
            session.stop()
    session.require("abort")
    session.flush()
    return False


def poll(session: Session) -> dict[tuple[str, int], range]:
    """The offsets that were read from each topic and partition."""
    read: dict[tuple[str, int], range] = {}
    for record in (session.call("poll") or "").split():
        topic, partition, offset, _ = record.split(",")
        key = (topic, int(partition))
        read[key] = range(read[key].start if key in read else int(offset), int(offset) + 1)
    return read


def next_offsets(read: dict[tuple[str, int], range]) -> list[str]:
    return [f"{topic},{partition},{offsets.stop}" for (topic, partition), offsets in read.items()]


class Producer(Worker):
    role = "producer"

    def __init__(self, program: Program, history: History, acks: str) -> None:
        super().__init__(program, history)
        self.acks = acks

    def open(self, session: Session) -> None:
        session.require("producer", session.name, self.acks)

    def work(self, session: Session) -> bool:
        is_everywhere = send_burst(session, PLAIN)
        session.flush()
        return is_everywhere and not session.has_failed


class Transactor(Worker):
    """Each transaction also commits its own number, as an offset of a group without members. Two libraries have no call for that."""

    role = "transactor"

    def open(self, session: Session) -> None:
        self.group = self.name
        session.require("transactor", session.name, self.name)

    def work(self, session: Session) -> bool:
        session.require("begin")
        is_everywhere = send_burst(session, TRANSACTED)
        if random.random() < 0.3 and not session.has_failed:  # A late request can arrive between the two halves.
            time.sleep(random.uniform(0, 1))
            send_burst(session, TRANSACTED)
        offsets = [] if self.program.library in ("franz-go", "platformatic") else [f"{PLAIN},{session.unit % PARTITIONS},{session.unit}"]
        return end_transaction(session, self.group, offsets) and is_everywhere


class Zombie(Worker):
    """After a few commits it starts a second producer with the same transactional id, and then tries a transaction with the old one."""

    role = "zombie"

    def open(self, session: Session) -> None:
        self._commits_left = random.randint(1, 8)
        session.require("transactor", session.name, self.name)

    def _start_successor(self) -> None:
        try:
            successor, outcome = self._new_session(), "unknown"
        except OSError as error:  # The program was killed.
            raise Ended("unknown") from error
        try:
            successor.require("transactor", successor.name, self.name)
        except Ended as end:
            outcome = str(end)
            raise
        finally:
            successor.close(outcome)

    def work(self, session: Session) -> bool:
        if self._commits_left == 0:
            self._start_successor()
            session.is_replaced = True
            self.history.add("replaced", session=session.name)
        session.require("begin")
        session.send(TRANSACTED, [(random.randrange(PARTITIONS), "")])
        if session.is_replaced:
            session.call("commit")
            raise Ended("unknown")
        session.flush()
        has_committed = not session.has_failed and session.call("commit") is not None
        if not has_committed:
            session.require("abort")
        self._commits_left -= has_committed
        return has_committed


class Copier(Worker):
    """Consumes, transforms and produces exactly once. Each output record names the range of offsets that it stands for."""

    role = "copier"

    def open(self, session: Session) -> None:
        self.group = COPIERS
        session.require("copier", session.name, self.name, self.group, PLAIN)

    def work(self, session: Session) -> bool:
        if not (read := poll(session)):
            return False
        session.require("begin")
        session.send(COPIES, [(partition, f":{offsets.start}:{offsets.stop}") for (_, partition), offsets in read.items()])
        if end_transaction(session, self.group, next_offsets(read)):
            return True
        if session.call("seek", *(f"{topic},{partition},{offsets.start}" for (topic, partition), offsets in read.items())) is None:
            raise Ended("unknown")  # A partition was revoked. A new consumer starts at the committed offsets.
        return False


class Consumer(Worker):
    role = "consumer"

    def open(self, session: Session) -> None:
        self.group = "consumers" if self.program.library in COMPLETE_LIBRARIES else "classic-consumers"
        session.require("consumer", session.name, self.group, *TOPICS)

    def work(self, session: Session) -> bool:
        read = poll(session)
        return bool(read) and session.call("commit-offsets", *next_offsets(read)) is not None


class DefaultConsumer(Consumer):
    """With default settings it starts at the end of the logs. A group would wait a minute for its predecessor, so each has its own.
    It reads one topic, so that each broker leads one of its partitions at first."""

    def open(self, session: Session) -> None:
        self.group = session.name
        session.require("consumer", session.name, self.group, TRANSACTED)


def workers_of(program: Program, history: History, acks: str) -> list[Worker]:
    consumer = (DefaultConsumer if f"{program.library}.{Consumer.role}" == DEFAULT_CONSUMER else Consumer)(program, history)
    workers = [Producer(program, history, acks), Transactor(program, history), consumer]
    if program.library in ZOMBIE_LIBRARIES:
        workers.append(Zombie(program, history))
    return [*workers, Copier(program, history)] if program.library in COMPLETE_LIBRARIES else workers
