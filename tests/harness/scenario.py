"""Declares the scenarios of tests/cluster. Its run.py imports every Python file below that folder, so a new file needs no registration.

    @scenario(Tier.CI, needs=[Need.LIBRDKAFKA])
    def leader_killed_under_load(cluster: Cluster) -> list[str]:
        ...
        return problems

Each scenario gets a new cluster. It fails if it returns problems or raises an exception, or if a node crashes. It raises Skip if it
does not apply to the nodes that `run.py --nodes` chose. Stack the decorator to run one function with several fixtures."""

from __future__ import annotations

import contextlib
import dataclasses
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass

from tests.harness.network import Network, enter_private_loopback
from tests.harness.nodes import KAFKA_VERSION, Cluster, Plan
from tests.harness.programs import install_kafka, previous_release
from tests.harness.requirements import Need, is_met
from tests.harness.results import Skip
from tests.harness.runner import Case, Tier, file_of, name_of
from tests.harness.scheduler import Mode
from tests.harness.stalls import ATTEMPTS, StallMonitor

__all__ = ["Mode", "Need", "Skip", "Tier", "cases", "scenario"]

DEFAULT_NODES = "Rbc,Rbc,Rbc"
Function = Callable[[Cluster], list[str]]


@dataclass(frozen=True)
class Scenario:
    function: Function
    tier: Tier
    needs: tuple[Need, ...]
    nodes: str | None
    settings: Mapping[str, str]
    start: bool
    proxies: bool
    namespaces: bool
    seconds: int
    prepare: Callable[[], object] | None
    timed: bool
    mode: Mode
    kafka: str

    def install(self) -> None:
        if self.kafka != KAFKA_VERSION:
            install_kafka(self.kafka)
        if self.prepare is not None:
            self.prepare()
        elif Need.PREVIOUS_RELEASE in self.needs:
            previous_release()

    def run(self, binary: str) -> list[str]:
        attempt = 1
        while (problems := self.attempt(binary, self.timed and attempt < ATTEMPTS)) is None:
            attempt += 1
        return problems

    def attempt(self, binary: str, may_repeat: bool) -> list[str] | None:
        """None: stalls of the machine explain all its problems."""
        network = Network.open() if self.namespaces else None
        if self.namespaces and network is None:
            raise RuntimeError("cannot create a network namespace")
        if not self.namespaces and is_met(Need.NAMESPACES):
            enter_private_loopback()  # scenarios that run in parallel can use the same ports
        plans = Plan.read(DEFAULT_NODES if self.nodes is None else self.nodes)
        monitor = StallMonitor() if may_repeat else contextlib.nullcontext()
        with monitor as stalls, Cluster(binary, plans, dict(self.settings), network) as cluster:
            cluster.kafka_version = self.kafka
            if self.proxies:
                cluster.add_proxies()
            if self.start and plans:
                cluster.start()
            problems = self.function(cluster) + cluster.crashes()
            if stalls and problems and all(map(stalls.explains, problems)):
                print("\n    ".join([f"repeating {name_of(self.function)}, because the machine has stalled", *problems]), flush=True)
                return None
            cluster.keeps_folder = bool(problems)
            return [*problems, f"logs and data are in {cluster.folder}"] if problems else []

    def case(self, binary: str) -> Case:
        needs = self.needs + (Need.KAFKA,) * ("A" in (self.nodes or "")) + (Need.NAMESPACES,) * self.namespaces
        name = name_of(self.function) + (f"[{self.nodes}]" if self.nodes else "") + f"[{self.kafka}]" * (self.kafka != KAFKA_VERSION)
        folder = self.function.__module__.split(".")[-2]
        mode = min(self.mode, Mode.TIMED) if self.timed else self.mode
        return Case(name, self.tier, needs, self.seconds, lambda: self.run(binary), folder, self.install, mode,
                    sources=(file_of(self.function), "tests/cluster/run.py"))


_SCENARIOS: list[Scenario] = []


def scenario(
    tier: Tier,
    *,
    needs: Sequence[Need] = (),
    nodes: str | None = None,
    settings: Mapping[str, str] | None = None,
    start: bool = True,
    proxies: bool = False,
    namespaces: bool = False,
    seconds: int = 400,
    prepare: Callable[[], object] | None = None,
    timed: bool = False,
    mode: Mode = Mode.SHARED,
    kafka: str = KAFKA_VERSION,
) -> Callable[[Function], Function]:
    """
    tier        CI if it takes at most 3 CPU-seconds, without a Kafka node or a download of its own; otherwise PRODUCT
    needs       what the scenario itself uses; Apache Kafka nodes and namespaces add their own requirements
    nodes       as Plan.read takes them, "" for none; the default is three combined Ringmain nodes, or what --nodes says
    settings    configuration of all nodes
    start       False: the scenario formats and starts the nodes, after it has set Node.binary or called Node.use_options
    proxies     controllers are reached through proxies, for Cluster.cut_off
    namespaces  each node has a network namespace, for Cluster.isolate and Cluster.unplug
    prepare     runs first, while packages can still be downloaded; the scenario itself has only a loopback interface
    timed       it runs on a lightly loaded machine, and is repeated within `seconds` if stalls explain its problems (stalls.py)
    mode        what may run beside it (scheduler.py); a time limit of about a second needs APART or ALONE
    kafka       the version of the Apache Kafka nodes; Ringmain nodes are formatted with its feature levels
    """

    def register(function: Function) -> Function:
        _SCENARIOS.append(
            Scenario(function, tier, tuple(needs), nodes, settings or {}, start, proxies, namespaces, seconds, prepare, timed, mode, kafka))
        return function

    return register


def cases(binary: str, nodes: str | None = None, kafka: str | None = None) -> list[Case]:
    """With `nodes`: the scenarios that do not name their own nodes, on these. Likewise with `kafka`."""
    chosen = _SCENARIOS if nodes is None else [dataclasses.replace(each, nodes=nodes) for each in _SCENARIOS if each.nodes is None]
    if kafka is not None:
        chosen = [dataclasses.replace(each, kafka=kafka) for each in chosen if each.kafka == KAFKA_VERSION]
    return [each.case(binary) for each in chosen]
