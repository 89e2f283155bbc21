"""What a test has: nodes of its own with a tap before each port, and ways to say what must be so."""

from __future__ import annotations

import base64
import contextlib
import subprocess
import time
from collections.abc import Callable
from concurrent.futures import Future, ThreadPoolExecutor
from typing import TypeVar

from tap import Tap, Traffic, hang_up, lose

from tests.harness.nodes import START_SECONDS, Cluster, Node, Plan, process_of
from tests.harness.runner import Tier
from tests.harness.scheduler import Mode

T = TypeVar("T")
Test = Callable[["Stage"], None]
TESTS: list[tuple[Test, Tier, Mode]] = []


def test(tier: Tier, mode: Mode = Mode.SHARED) -> Callable[[Test], Test]:
    """Every test here needs Apache Kafka's jars, and gets a Stage without nodes."""

    def register(function: Test) -> Test:
        TESTS.append((function, tier, mode))
        return function

    return register


def same(found: object, wanted: object) -> None:
    assert found == wanted, f"{found!r:.300} instead of {wanted!r:.300}"


def within(found: float, least: float, most: float) -> None:
    assert least <= found <= most, f"{found} is not from {least} to {most}"


def until(look: Callable[[], T | None], seconds: float = 60) -> T:
    """The first true value. A node that does not answer, or a file that is not there, is looked at again."""
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        with contextlib.suppress(OSError):
            if found := look():
                return found
        time.sleep(0.05)
    raise AssertionError(f"not within {seconds} s")


def beside(work: Callable[[], T]) -> Future[T]:
    return ThreadPoolExecutor(1).submit(work)


def id_text(uuid: bytes) -> str:
    return base64.urlsafe_b64encode(uuid).decode().rstrip("=")


def directory_of(node: Node, name: str = "data") -> bytes:
    text = (node.folder / name / "meta.properties").read_text()
    return base64.urlsafe_b64decode(text.split("directory.id=")[1][:22] + "==")


class Stage(Cluster):
    def __init__(self, binary: str, tested: str) -> None:
        """`tested` is the kind of the nodes that are written R: with A, Apache Kafka shows that a test wants the right thing."""
        super().__init__(binary, [], {"ringmain.session.timeout.ms": "6000"})  # taps are slow on a busy machine
        self.settings["initial.broker.registration.timeout.ms"] = str(START_SECONDS * 1000)  # so is the start of a JVM
        self.tested = tested
        self.control, self.data = Traffic(), Traffic()  # to controllers, to brokers
        self.taps: dict[tuple[int, str], Tap] = {}

    def __exit__(self, kind: object, error: object, trace: object) -> None:
        super().__exit__(kind, error, trace)
        hang_up(*(tap.server for tap in self.taps.values()))

    def _whose(self, near: int, far: int) -> int:
        numbers = {node.process.pid: node.id for node in self.nodes if node.process}
        return numbers.get(process_of(near, far, numbers), 0)

    def tap(self, node: Node) -> None:
        """Others are told of new ports from its next start on."""
        if node.is_broker:
            self.taps[node.id, "PLAINTEXT"] = Tap(self.data, node.id, (node.host, node.port), self._whose)
        if node.is_controller:
            self.taps[node.id, "CONTROLLER"] = Tap(self.control, node.id, (node.host, node.controller_port), self._whose)
        told = [f"{name}://{tap.address}" for (number, name), tap in self.taps.items() if number == node.id]
        node.settings["advertised.listeners"] = ",".join(told)

    def voters(self) -> str:
        return ",".join(f"{number}@{tap.address}" for (number, name), tap in self.taps.items() if name == "CONTROLLER")

    def cast(self, plans: str, settings: dict[str, str] | None = None, dynamic: int = 0) -> list[Node]:
        """Formatted, not started. With `dynamic` the voters stand in the log: so many of the first nodes."""
        self.settings |= settings or {}
        for plan in Plan.read(plans.replace("R", self.tested)):
            self.tap(self.add(plan))
        voters = self.voters().split(",")
        if dynamic:
            servers = ",".join(voter.split("@")[1] for voter in voters)
            self.settings |= {"controller.quorum.voters": "", "controller.quorum.bootstrap.servers": servers}
        first = ",".join(f"{voter}:{id_text(bytes([i + 1]) * 16)}" for i, voter in enumerate(voters[:dynamic]))
        for node in self.nodes:
            self.format(node, *(["-I", first] if node.id <= dynamic else ["-N"] if dynamic and node.is_controller else []))
        return self.nodes

    def format(self, node: Node, *options: str) -> None:
        """With Ringmain's tool for either kind, which saves a start of Java."""
        words = [self.binary, "format", "-t", self.id, "-c", str(node.write_properties()), *options]
        subprocess.run(words, check=True, stdout=subprocess.DEVNULL)

    def up(self, *nodes: Node) -> None:
        """Without names: all."""
        for node in nodes or self.nodes:
            node.launch()
        for node in nodes or self.nodes:
            node.wait_until_ready()

    def turn(self, node: Node, kind: str) -> None:
        node.plan = Plan(kind.replace("R", self.tested), node.plan.roles)

    def favour(self, *candidates: Node) -> None:
        """Only their requests for votes arrive."""
        numbers = [node.id for node in candidates]
        self.control.before["Vote"] = lambda exchange: None if exchange.sender in numbers else lose(exchange)
