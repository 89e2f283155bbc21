"""The faults of nodes, links and clients, and the administrator who moves leaders and creates topics meanwhile.

A fault is a generator that yields the seconds to wait, and undoes itself before it ends. The main thread interleaves several series of
them, so they overlap. Each series goes through its faults in shuffled order, so that a short run has most kinds."""

from __future__ import annotations

import contextlib
import random
import signal
import threading
import time
from collections.abc import Callable, Collection, Iterator, Sequence

from tests.harness.network import NOBODY, ip
from tests.harness.nodes import Cluster, Node
from tests.histories.history import OFFSETS_TOPIC, PARTITIONS, TOPICS, TRANSACTIONS_TOPIC, History, now
from tests.histories.messages import call
from tests.histories.sessions import Program

Steps = Iterator[float]
Fault = Callable[[list[Node]], Steps]  # It gets all nodes in random order, and most faults affect the first.
ALL_TOPICS = (*TOPICS, OFFSETS_TOPIC, TRANSACTIONS_TOPIC)
STOP_SECONDS = 15
AFFECTED_NODES = {"kill_all": None, "kill_in_turn": None, "cut_link": 2, "elect_often": 0, "kill_client": 0, "pause_client": 0}  # None is all.


class Faults:
    def __init__(self, cluster: Cluster, programs: list[Program], history: History, seed: int, only: Collection[str] | None) -> None:
        """`only` names the faults to use, unless it is None."""
        assert cluster.network
        self.cluster, self.network, self.programs, self.history = cluster, cluster.network, programs, history
        self.chance = random.Random(seed)
        self._clients = self._shuffled(range(len(programs)))
        # Apache Kafka starts so slowly that it would hardly serve if it were killed as often.
        pauses = (self.pause,) * (12 if any(node.plan.kind == "A" for node in cluster.nodes) else 2)
        series: list[tuple[Sequence[Fault], float]] = [  # with the longest time between two faults
            ((self.kill, self.kill, self.kill_all, self.kill_in_turn, self.restart, self.elect_often, self.elect_often, *pauses), 12),
            ((self.isolate, self.unplug, self.cut_link, self.cut_one_way), 24),
            ((self.kill_client, self.kill_client, self.pause_client), 20),
        ]
        self._series = [(chosen, gap) for faults, gap in series if (chosen := tuple(f for f in faults if only is None or f.__name__ in only))]
        self.administrator = Administrator(cluster, history)
        self._orders: dict[Sequence[Fault], Iterator[int]] = {}
        self._stopped: set[int] = set()  # the nodes that are meant not to run

    def _shuffled(self, numbers: range) -> Iterator[int]:
        while True:
            yield from self.chance.sample(numbers, len(numbers))

    def _kill(self, nodes: list[Node]) -> None:
        for node in nodes:
            self._stopped.add(node.id)
            node.signal(signal.SIGKILL)
        for node in nodes:
            node.kill()

    def _launch(self, nodes: list[Node]) -> Steps:
        for node in nodes:
            yield self.chance.uniform(0, 4 / len(nodes))
            node.launch()
            self._stopped.remove(node.id)

    def kill(self, nodes: list[Node]) -> Steps:
        yield from self.kill_all(nodes[:1])

    def kill_all(self, nodes: list[Node]) -> Steps:
        self._kill(nodes)
        yield from self._launch(nodes)

    def kill_in_turn(self, nodes: list[Node]) -> Steps:
        for node in nodes:
            self._kill([node])
            yield self.chance.uniform(0.5, 3)
        yield from self._launch(nodes)

    def _stop(self, node: Node) -> Steps:
        """A controlled shutdown may wait for a quorum, so it ends as under a service manager."""
        self._stopped.add(node.id)
        node.signal(signal.SIGTERM)
        deadline = now() + STOP_SECONDS
        while node.is_running() and now() < deadline:
            yield 0.1

    def restart(self, nodes: list[Node]) -> Steps:
        yield from self._stop(nodes[0])
        yield from self.kill(nodes)

    @contextlib.contextmanager
    def outage(self) -> Iterator[None]:
        """One broker is stopped or killed, and stays down until the block ends."""
        has_spare_voter = sum(node.is_controller for node in self.cluster.nodes) >= 3
        node = self.chance.choice([node for node in self.cluster.brokers if has_spare_voter or not node.is_controller])
        name, start = self.chance.choice(("stop", "kill")), now()
        for seconds in self._stop(node) if name == "stop" else ():
            time.sleep(seconds)
        self._kill([node])
        yield
        node.launch()
        self._stopped.remove(node.id)
        self.history.add("fault", name=name, targets=[node.id], start=start)

    def pause(self, nodes: list[Node]) -> Steps:
        nodes[0].pause()
        yield self.chance.uniform(0.5, 12)
        nodes[0].resume()

    def elect_often(self, nodes: list[Node]) -> Steps:
        """So that leaders change while they are handling a request."""
        self.administrator.longest_gap = 0.2
        yield 15
        self.administrator.longest_gap = Administrator.longest_gap

    def _heal(self, node: Node) -> Steps:
        yield self.chance.uniform(1, 15)
        self.cluster.heal(node)

    def isolate(self, nodes: list[Node]) -> Steps:
        self.cluster.isolate(nodes[0])
        yield from self._heal(nodes[0])

    def unplug(self, nodes: list[Node]) -> Steps:
        self.cluster.unplug(nodes[0])
        yield from self._heal(nodes[0])

    def cut_link(self, nodes: list[Node]) -> Steps:
        self.network.cut(nodes[0].id, [nodes[1].id])
        yield from self._heal(nodes[0])

    def cut_one_way(self, nodes: list[Node]) -> Steps:
        """The node receives packets from the others, but its own are lost."""
        ip(self.network.spaces[nodes[0].id], *(f"neighbour replace {other.host} lladdr {NOBODY} dev wire nud permanent" for other in nodes[1:]))
        yield from self._heal(nodes[0])

    def kill_client(self, nodes: list[Node]) -> Steps:
        program = self.programs[next(self._clients)]
        program.kill()
        program.launch()
        yield 0

    def pause_client(self, nodes: list[Node]) -> Steps:
        """Its partitions go to its rivals, and its transactions may time out."""
        process = self.programs[next(self._clients)].process
        process.send_signal(signal.SIGSTOP)
        yield self.chance.uniform(5, 24)
        process.send_signal(signal.SIGCONT)

    def supervise_nodes(self) -> None:
        for node in self.cluster.nodes:
            if node.id not in self._stopped and not node.is_running():
                self.history.add("exit", process=f"node {node.id} ({node.plan.kind})", text=node.log_tail())
                node.launch()

    def supervise(self) -> None:
        """Records and restarts the processes that have ended by themselves, and replaces a client that hangs."""
        self.supervise_nodes()
        for program in self.programs:
            if program.process.poll() is not None:
                tail = program.log.read_text(errors="replace")[-1500:]
                self.history.add("exit", process=program.library, text=f"status {program.process.returncode} after {tail}")
                program.launch()
            elif program.is_hung:
                self.history.add("fault", name="kill_client", targets=[], start=now())
                program.kill()
                program.launch()

    def _run_series(self, faults: Sequence[Fault], longest_gap: float, end: float) -> Steps:
        order = self._orders.setdefault(faults, self._shuffled(range(len(faults))))
        while now() + (gap := self.chance.uniform(0, longest_gap)) < end:
            yield gap
            fault, nodes, start = faults[next(order)], self.chance.sample(self.cluster.nodes, len(self.cluster.nodes)), now()
            yield from fault(nodes)
            targets = nodes[: AFFECTED_NODES.get(fault.__name__, 1)]
            self.history.add("fault", name=fault.__name__, targets=[node.id for node in targets], start=start)
        yield end - now()

    def run(self, seconds: float) -> None:
        """Starts faults for this long, and returns when all have ended."""
        end = now() + seconds
        due = {self._run_series(faults, gap, end): 0.0 for faults, gap in self._series}
        while due:
            steps = min(due, key=due.__getitem__)
            time.sleep(max(0, due.pop(steps) - now()))
            self.supervise()
            if (wait := next(steps, None)) is not None:
                due[steps] = now() + wait
        time.sleep(max(0, end - now()))  # Without a series, only the proxy has faults.


class Administrator(threading.Thread):
    longest_gap = 2.0  # in seconds, between two elections

    def __init__(self, cluster: Cluster, history: History) -> None:
        super().__init__(daemon=True)
        self.brokers, self.history = cluster.brokers, history
        self.is_active = False
        self.moves_coordinators = True

    def _elect(self) -> None:
        """Reorders the replicas of a topic and elects the preferred ones, so that former leaders return without a restart."""
        weights = (3, 6, 1, self.moves_coordinators, self.moves_coordinators)
        node, topic, start = random.choice(self.brokers), random.choices(ALL_TOPICS, weights)[0], now()
        ids = [broker.id for broker in self.brokers]
        partitions = [{"PartitionIndex": index, "Replicas": random.sample(ids, 3)} for index in range(PARTITIONS)]
        call(node, "AlterPartitionReassignments", 0, {"TimeoutMs": 2000, "Topics": [{"Name": topic, "Partitions": partitions}]}, 2)
        with contextlib.suppress(TimeoutError):  # The election may still take place.
            call(node, "ElectLeaders", 2, {"TimeoutMs": 2000, "TopicPartitions": [{"Topic": topic, "Partitions": range(PARTITIONS)}]}, 2)
        self.history.add("fault", name="elect", targets=[topic], start=start)

    def create_topic(self) -> bool:
        topic = {"Name": f"created-{time.time_ns()}", "NumPartitions": 1, "ReplicationFactor": 2}
        with contextlib.suppress(OSError):
            response = call(random.choice(self.brokers), "CreateTopics", 5, {"Topics": [topic], "timeoutMs": 4000}, 4)
            if response["Topics"][0]["ErrorCode"] == 0:
                self.history.add("created", topic=topic["Name"])
                return True
        return False

    def run(self) -> None:
        while True:
            time.sleep(random.uniform(0, self.longest_gap))
            if self.is_active:
                with contextlib.suppress(OSError):
                    self._elect()
                if random.random() < self.longest_gap / 30:
                    self.create_topic()
