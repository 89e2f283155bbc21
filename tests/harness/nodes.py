"""Nodes of a cluster as real processes on this machine, Ringmain's and Apache Kafka's in any mixture.

Each cluster has loopback addresses of its own (127.x.y.1, .2, ...), so several may run side by side; or it is given a network
(network.py). What a node is asked goes over the command line, which speaks to both kinds."""

from __future__ import annotations

import ctypes
import json
import os
import random
import shutil
import signal
import socket
import subprocess
import tempfile
import threading
import time
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from tests.harness.network import Network, enter

TOP = Path(__file__).resolve().parents[2]
KAFKA = TOP / "build/kafka/libs"
JAVA = ["java", "-Xmx384m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", f"{KAFKA}/*"]
START_SECONDS = 180


def end_with_parent() -> None:
    """Of a child that has just begun: it ends when the test does, however that ends."""
    ctypes.CDLL(None).prctl(1, signal.SIGKILL)  # PR_SET_PDEATHSIG


def wait_for(condition: Callable[[], bool], seconds: float, pause: float = 0.05) -> bool:
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        if condition():
            return True
        time.sleep(pause)
    return condition()


def free_port(host: str) -> int:
    with socket.socket() as s:
        s.bind((host, 0))
        port: int = s.getsockname()[1]
        return port


@dataclass
class Plan:
    """One node: "R" is Ringmain, "A" Apache; "b" makes it a broker, "c" a controller: "Rbc"."""

    kind: str
    roles: str

    @staticmethod
    def read(text: str) -> list[Plan]:
        plans = [Plan(word[0], word[1:] or "bc") for word in text.split(",")]
        for plan in plans:
            if plan.kind not in "RA" or plan.roles not in ("b", "c", "bc"):
                raise SystemExit(f"nodes are written as Rbc,Ab,Ac: {text}")
        return plans


def process_of(near: int, far: int, among: Iterable[int]) -> int:
    """Whose socket has this port and is connected to that one; 0: nobody's any more."""
    for table in ("/proc/net/tcp", "/proc/net/tcp6"):
        for line in Path(table).read_text().splitlines()[1:]:
            words = line.split()
            if int(words[1].rsplit(":")[-1], 16) != near or int(words[2].rsplit(":")[-1], 16) != far:
                continue
            for entry in (entry for pid in among for entry in Path(f"/proc/{pid}/fd").glob("*")):
                try:
                    if entry.readlink().name == f"socket:[{words[9]}]":
                        return int(entry.parts[2])
                except OSError:
                    continue
    return 0


class Door:
    """The way to a controller's port, which can be shut for single nodes while the others go through."""

    def __init__(self, cluster: Cluster, host: str, port: int) -> None:
        self.cluster, self.target = cluster, (host, port)
        self.server = socket.create_server((host, 0))
        self.port: int = self.server.getsockname()[1]
        self.shut_for: set[int] = set()
        self.sockets: list[tuple[int, socket.socket]] = []
        threading.Thread(target=self._accept, daemon=True).start()

    def _accept(self) -> None:
        while True:
            try:
                near, address = self.server.accept()
            except OSError:
                return
            threading.Thread(target=self._connect, args=(near, address[1]), daemon=True).start()

    def _connect(self, near: socket.socket, port: int) -> None:
        process = process_of(port, self.port, [n.process.pid for n in self.cluster.nodes if n.process])
        who = next((n.id for n in self.cluster.nodes if n.process and n.process.pid == process), 0)
        try:
            far = socket.create_connection(self.target, 5)
        except OSError:
            near.close()
            return
        far.settimeout(None)
        self.sockets += [(who, near), (who, far)]
        threading.Thread(target=self._carry, args=(who, near, far), daemon=True).start()
        self._carry(who, far, near)

    def _carry(self, who: int, one: socket.socket, other: socket.socket) -> None:
        try:
            while data := one.recv(65536):
                while who in self.shut_for:  # as a network that swallows all: no answer, no refusal
                    time.sleep(0.05)
                other.sendall(data)
        except OSError:
            pass
        for s in (one, other):
            try:
                s.shutdown(socket.SHUT_RDWR)
            except OSError:
                pass

    def open_for(self, who: int) -> None:
        """What was under way is gone."""
        for whose, s in self.sockets:
            if whose == who:
                s.close()
        self.shut_for.discard(who)

    def close(self) -> None:
        self.server.close()
        self.shut_for.clear()
        for _, s in self.sockets:
            s.close()


@dataclass
class Node:
    cluster: Cluster
    id: int
    plan: Plan
    host: str
    port: int
    controller_port: int
    folder: Path
    process: subprocess.Popen[bytes] | None = None
    settings: dict[str, str] = field(default_factory=dict)

    @property
    def address(self) -> str:
        return f"{self.host}:{self.port}"

    @property
    def told_port(self) -> int:
        """Where others find the controller."""
        door = self.cluster.doors.get(self.id)
        return door.port if door else self.controller_port

    @property
    def is_broker(self) -> bool:
        return "b" in self.plan.roles

    @property
    def is_controller(self) -> bool:
        return "c" in self.plan.roles

    @property
    def data(self) -> Path:
        return self.folder / "data"

    def write_properties(self) -> Path:
        listeners, told, roles = [], [], []
        if self.is_broker:
            roles.append("broker")
            listeners.append(f"PLAINTEXT://{self.address}")
            told.append(f"PLAINTEXT://{self.address}")
        if self.is_controller:
            roles.append("controller")
            listeners.append(f"CONTROLLER://{self.host}:{self.controller_port}")
            told.append(f"CONTROLLER://{self.host}:{self.told_port}")
        values = {
            "process.roles": ",".join(roles),
            "node.id": str(self.id),
            "listeners": ",".join(listeners),
            "advertised.listeners": ",".join(told),
            "controller.listener.names": "CONTROLLER",
            "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT",
            "controller.quorum.voters": self.cluster.voters(),
            "log.dirs": str(self.data),
            **self.cluster.settings,
            **self.settings,
        }
        if self.plan.kind == "R":
            values |= {"ringmain.metrics.port": "0", "ringmain.pin.threads": "false"}
        path = self.folder / "server.properties"
        path.write_text("".join(f"{key}={value}\n" for key, value in values.items() if value != ""))
        return path

    def format(self, *options: str) -> None:
        path = self.write_properties()
        words = ["-t", self.cluster.id, "-c", str(path), *options]
        if self.plan.kind == "R":
            command = [self.cluster.binary, "format", *words]
        else:
            command = [*JAVA, "kafka.tools.StorageTool", "format", *words, *self.cluster.features]
        done = subprocess.run(command, capture_output=True, text=True, timeout=60)
        if done.returncode != 0:
            raise RuntimeError(f"node {self.id} was not formatted: {done.stderr[-400:]}")

    def launch(self) -> None:
        path = self.write_properties()
        command = [self.cluster.binary, "start", str(path)] if self.plan.kind == "R" else [*JAVA, "kafka.Kafka", str(path)]
        with (self.folder / "log").open("ab") as log:
            self.process = subprocess.Popen(command, stdout=log, stderr=log, cwd=self.folder, preexec_fn=self._settle)

    def _settle(self) -> None:
        end_with_parent()
        if self.cluster.network:
            enter(self.cluster.network.spaces[self.id])

    def is_running(self) -> bool:
        return self.process is not None and self.process.poll() is None

    def cpu_seconds(self) -> float:
        assert self.process is not None
        fields = Path(f"/proc/{self.process.pid}/stat").read_text().split()
        return (int(fields[13]) + int(fields[14])) / os.sysconf("SC_CLK_TCK")

    def answers(self) -> bool:
        """To ApiVersions, on the broker's port or else the controller's."""
        try:
            with socket.create_connection((self.host, self.port if self.is_broker else self.controller_port), 1) as s:
                s.settimeout(3)
                s.sendall(bytes([0, 0, 0, 11, 0, 18, 0, 0, 0, 0, 0, 1, 0, 1, 120]))
                return len(s.recv(4)) > 0
        except OSError:
            return False

    def known_controller(self) -> int:
        """The active one, as this controller knows it by itself: DescribeCluster of the controllers; -1: none, or no answer."""
        try:
            with socket.create_connection((self.host, self.controller_port), 1) as s:
                s.settimeout(1)
                s.sendall(bytes([0, 0, 0, 15, 0, 60, 0, 1, 0, 0, 0, 1, 0, 1, 120, 0, 0, 2, 0]))
                answer = s.recv(4096)
        except OSError:
            return -1
        at = 4 + 5 + 4 + 2  # size, header, throttle time, error
        at += max(answer[at], 1) + 1  # message, type of the listener
        at += answer[at]  # cluster id
        return int.from_bytes(answer[at : at + 4], "big", signed=True)

    def wait_until_ready(self) -> None:
        if not wait_for(lambda: self.answers() or not self.is_running(), START_SECONDS) or not self.is_running():
            raise RuntimeError(f"node {self.id} did not start: {self.said()}")

    def start(self) -> None:
        self.launch()
        self.wait_until_ready()

    def signal(self, number: signal.Signals) -> None:
        if self.process is not None and self.process.poll() is None:
            self.process.send_signal(number)

    def kill(self) -> None:
        """As a power cut does, but for the page cache."""
        self.signal(signal.SIGKILL)
        if self.process is not None:
            self.process.wait(30)

    def pause(self) -> None:
        self.signal(signal.SIGSTOP)

    def go_on(self) -> None:
        self.signal(signal.SIGCONT)

    def stop(self, seconds: float = 60) -> bool:
        """In good order; False: it had to be killed."""
        self.signal(signal.SIGTERM)
        try:
            if self.process is not None:
                self.process.wait(seconds)
            return True
        except subprocess.TimeoutExpired:
            self.kill()
            return False

    def lose_disk(self) -> None:
        shutil.rmtree(self.data)

    def said(self) -> str:
        path = self.folder / "log"
        return path.read_text(errors="replace")[-1500:] if path.exists() else ""


class Cluster:
    def __init__(
        self, binary: str, plans: Sequence[Plan], settings: dict[str, str] | None = None, network: Network | None = None
    ) -> None:
        self.network = network
        self.binary = str(Path(binary).resolve())
        self.folder = Path(tempfile.mkdtemp(prefix="ringmain-cluster-"))
        self.settings = {
            "offsets.topic.num.partitions": "5",
            "transaction.state.log.num.partitions": "5",
            "group.initial.rebalance.delay.ms": "0",
            **(settings or {}),
        }
        self.id = "AAAAAAAAAAAAAAAAAAAAAg"
        self.features: list[str] = []  # what Apache's nodes are formatted with
        self.unasked: list[Node] = []  # what they know may be old
        self.net = f"127.{random.randint(10, 250)}.{random.randint(1, 250)}"
        self.loads: list[subprocess.Popen[str]] = []
        self.doors: dict[int, Door] = {}  # by controller
        self.nodes: list[Node] = []
        for plan in plans:
            self.add(plan)

    def add(self, plan: Plan) -> Node:
        number = len(self.nodes) + 1
        host = self.network.add(number) if self.network else f"{self.net}.{number}"
        ports = (9092, 9093) if self.network else (free_port(host), free_port(host))
        folder = self.folder / str(number)
        folder.mkdir()
        node = Node(self, number, plan, host, *ports, folder)
        self.nodes.append(node)
        return node

    def __enter__(self) -> Cluster:
        return self

    def __exit__(self, kind: object, error: object, trace: object) -> None:
        for process in self.loads:
            process.kill()
        for node in self.nodes:
            node.kill()
        for door in self.doors.values():
            door.close()
        if kind is None:
            shutil.rmtree(self.folder, ignore_errors=True)

    def voters(self) -> str:
        return ",".join(f"{n.id}@{n.host}:{n.told_port}" for n in self.nodes if n.is_controller)

    def build_doors(self) -> None:
        for node in self.nodes:
            if node.is_controller:
                self.doors[node.id] = Door(self, node.host, node.controller_port)

    def node(self, number: int) -> Node:
        return self.nodes[number - 1]

    @property
    def brokers(self) -> list[Node]:
        return [n for n in self.nodes if n.is_broker]

    def expendable(self) -> list[Node]:
        """Brokers, and last the one without which nobody decides: the only controller."""
        is_alone = sum(n.is_controller for n in self.nodes) == 1
        return sorted(self.brokers, key=lambda node: is_alone and node.is_controller)

    @property
    def bootstrap(self) -> str:
        return ",".join(n.address for n in self.brokers if n not in self.unasked and n.is_running())

    def cut_off(self, node: Node) -> None:
        """From all controllers; needs doors."""
        for door in self.doors.values():
            door.shut_for.add(node.id)

    def isolate(self, node: Node) -> None:
        """From all other nodes, and not from clients; needs a network."""
        assert self.network
        self.network.cut(node.id, [n.id for n in self.nodes if n is not node])

    def unplug(self, node: Node) -> None:
        assert self.network
        self.network.unplug(node.id)

    def heal(self, node: Node) -> None:
        if self.network:
            self.network.heal(node.id)
        for door in self.doors.values():
            door.open_for(node.id)

    def start(self) -> None:
        for node in self.nodes:
            node.format()
            node.launch()
        for node in self.nodes:
            node.wait_until_ready()
        if not wait_for(lambda: len(self.alive()) == len(self.brokers), START_SECONDS, 0.2):
            raise RuntimeError(f"only brokers {self.alive()} came together: {self.nodes[0].said()}")

    def active_controller(self) -> Node | None:
        answer = self.ask("cluster", "describe")
        quorum = answer["quorum"] if answer else None
        return self.node(quorum["leader"]) if quorum else None

    # ---- questions -----------------------------------------------------------------------------------------------------

    def run(self, *words: str, text: str | None = None, seconds: float = 60) -> subprocess.CompletedProcess[str]:
        return subprocess.run(
            [self.binary, *words, "--bootstrap", self.bootstrap], input=text, capture_output=True, text=True, timeout=seconds
        )

    def ask(self, *words: str) -> Any:
        """None: no answer. One that says less than all, as of a cluster with a dead broker, is one."""
        done = self.run(*words, "--json", "--timeout", "3000")
        return json.loads(done.stdout) if done.stdout.strip() else None

    def kafka(self, tool: str, *words: str, seconds: float = 60) -> subprocess.CompletedProcess[str]:
        """One of Kafka's tools: "TopicCommand", "MetadataQuorumCommand"."""
        name = tool if tool.startswith("kafka.") else "org.apache.kafka.tools." + tool
        before = int(tool == "ClusterTool")  # its options belong to its commands
        command = [*JAVA, name, *words[:before], "--bootstrap-server", self.bootstrap, *words[before:]]
        return subprocess.run(command, capture_output=True, text=True, timeout=seconds)

    def alive(self) -> list[int]:
        """Brokers that take part, as one that answers sees them."""
        answer = self.ask("cluster", "describe")
        return [] if answer is None else sorted(b["id"] for b in answer["brokers"] if b["state"] == "up")

    def partition(self, topic: str, number: int = 0) -> dict[str, Any]:
        answer = self.ask("topic", "describe", topic)
        found: dict[str, Any] = answer[0]["partitions"][number] if answer else {"leader": -1, "isr": [], "replicas": []}
        return found

    def leader(self, topic: str, number: int = 0) -> Node | None:
        leader = self.partition(topic, number)["leader"]
        return self.node(leader) if leader > 0 else None

    def wait_for_leader(self, topic: str, number: int = 0, other_than: Node | None = None, seconds: float = 30) -> Node:
        def is_led() -> bool:
            leader = self.leader(topic, number)
            return leader is not None and leader is not other_than

        if not wait_for(is_led, seconds, 0.1):
            raise RuntimeError(f"{topic}-{number} has no new leader: {self.partition(topic, number)}")
        found = self.leader(topic, number)
        assert found is not None
        return found

    def wait_for_isr(self, topic: str, size: int, number: int = 0, seconds: float = 45) -> None:
        if not wait_for(lambda: len(self.partition(topic, number)["isr"]) == size, seconds, 0.2):
            raise RuntimeError(f"{topic}-{number} does not come to {size} replicas in sync: {self.partition(topic, number)}")

    def wait_for_replicas(self, topic: str, replicas: list[int], seconds: float = 60) -> bool:
        return wait_for(lambda: self.partition(topic)["replicas"] == replicas, seconds, 0.5)

    def create(self, topic: str, *options: str, partitions: int = 1, replicas: int = 3) -> None:
        words = ["topic", "create", topic, "--partitions", str(partitions), "--replication-factor", str(replicas), *options]
        done = self.run(*words)
        if done.returncode != 0:
            raise RuntimeError(f"{topic} was not created: {done.stderr[-400:]}")

    def assign(self, topic: str, replicas: Sequence[int], *options: str, partitions: int = 1) -> None:
        """Makes a topic on these nodes, the first of them its preferred leader."""
        places = ",".join([":".join(map(str, replicas))] * partitions)
        done = self.run("topic", "create", topic, "--replica-assignment", places, *options)
        if done.returncode != 0:
            raise RuntimeError(f"{topic} was not created: {done.stdout[-300:]} {done.stderr[-300:]}")
