"""Nodes of a cluster as real processes on this machine: Ringmain, Apache Kafka, or any mixture.

Each cluster has its own loopback addresses (127.x.y.1, .2, ...), so that several can run in parallel, or it is given a Network.
Tests query the cluster through Ringmain's command line, which works with both kinds of node."""

from __future__ import annotations

import ctypes
import json
import os
import random
import re
import shutil
import signal
import socket
import ssl
import subprocess
import tempfile
import threading
import time
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from tests.harness.network import Network, enter
from tests.harness.ports import free_port
from tests.harness.results import Skip

TOP = Path(__file__).resolve().parents[2]
KAFKA_VERSION: str = re.findall("<kafka>(.*)</kafka>", (TOP / "tests/support/kafka-pom.xml").read_text())[0]
PREVIOUS_KAFKA, OLDEST_KAFKA = "4.3.1", "3.9.2"  # mixed clusters and the migration are also tested with these
KAFKA = TOP / "build/kafka/libs"
KAFKA_CLASSES = f"-XX:SharedArchiveFile={TOP}/build/kafka/classes.jsa"  # tests/support/kafka_classes.sh
JVM_LOG = ("-Xlog:disable", "-Xlog:all=error:stderr")  # By default its messages are mixed into the program's output.
JAVA = ["java", "-Xmx384m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", *JVM_LOG, KAFKA_CLASSES, "-cp", f"{KAFKA}/*"]
UNSEEDED = random.SystemRandom()  # for addresses and ids, which two runs of one test must not share
START_SECONDS = 180
QUERY_SECONDS = 3
# Those of docs/clusters.md, with which a silent node is replaced sooner than in Kafka.
SHORT_TIMERS = {
    "ringmain.session.timeout.ms": "2000",
    "ringmain.replica.stall.time.max.ms": "2000",
    "controller.quorum.fetch.timeout.ms": "1000",
    "controller.quorum.request.timeout.ms": "1000",
}
# With these, not even the active controller is replaced after a stall of many seconds. They also delay changes of voters.
STABLE_LEADERS = {
    "broker.session.timeout.ms": "30000",
    "controller.quorum.fetch.timeout.ms": "30000",
    "ringmain.replica.stall.time.max.ms": "30000",
}
# The shards of a server with 64 CPUs. Small journals preallocate less, and so many threads on a few CPUs may stall.
MANY_SHARDS = {"ringmain.shards": "52", "ringmain.journal.bytes": "262144", "ringmain.pin.threads": "false"}
CRASH_SIGNALS = (signal.SIGABRT, signal.SIGSEGV, signal.SIGBUS, signal.SIGILL, signal.SIGFPE, signal.SIGTRAP)


def kafka_libs(version: str) -> Path:
    """Where programs.install_kafka puts that version's jars."""
    return KAFKA if version == KAFKA_VERSION else KAFKA.with_name(version)


def java_with(version: str) -> list[str]:
    return [*(word for word in JAVA[:-1] if word != KAFKA_CLASSES or version == KAFKA_VERSION), f"{kafka_libs(version)}/*"]


def end_with_parent() -> None:
    """Called in a new child process: the kernel kills it when the thread that started it ends."""
    ctypes.CDLL(None).prctl(1, signal.SIGKILL)  # PR_SET_PDEATHSIG


def wait_for(condition: Callable[[], bool], seconds: float, pause: float = 0.05) -> bool:
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        if condition():
            return True
        time.sleep(pause)
    return condition()


def pause_process(process: subprocess.Popen[Any]) -> None:
    """Returns when all threads have stopped. SIGSTOP wakes only one of them, and the others work on until that one gets a CPU."""
    process.send_signal(signal.SIGSTOP)
    options = os.WSTOPPED | os.WEXITED | os.WNOHANG | os.WNOWAIT
    if not wait_for(lambda: process.poll() is not None or os.waitid(os.P_PID, process.pid, options) is not None, 60, 0.001):
        raise RuntimeError(f"process {process.pid} did not stop")


@dataclass
class Plan:
    """One node: "R" is Ringmain, "A" Apache; "b" makes it a broker, "c" a controller: "Rbc"."""

    kind: str
    roles: str

    @staticmethod
    def read(text: str) -> list[Plan]:
        plans = [Plan(word[0], word[1:] or "bc") for word in text.split(",") if word]
        for plan in plans:
            if plan.kind not in "RA" or plan.roles not in ("b", "c", "bc"):
                raise SystemExit(f"nodes are written as Rbc,Ab,Ac: {text}")
        return plans


def process_of(near: int, far: int, among: Iterable[int]) -> int:
    """The process whose socket has local port `near` and remote port `far`, or 0."""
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


class Proxy:
    """A TCP proxy in front of a controller that can block the traffic of single nodes."""

    def __init__(self, cluster: Cluster, host: str, port: int) -> None:
        self.cluster, self.target = cluster, (host, port)
        self.server = socket.create_server((host, 0))
        self.port: int = self.server.getsockname()[1]
        self.blocked: set[int] = set()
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
                while who in self.blocked:  # like dropped packets: neither a response nor a reset
                    time.sleep(0.05)
                other.sendall(data)
        except OSError:
            pass
        for s in (one, other):
            try:
                s.shutdown(socket.SHUT_RDWR)
            except OSError:
                pass

    def unblock(self, who: int) -> None:
        """Closes the node's connections, so that the data held back is lost."""
        for whose, s in self.sockets:
            if whose == who:
                s.close()
        self.blocked.discard(who)

    def close(self) -> None:
        self.server.close()
        self.blocked.clear()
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
    binary: str = ""  # another Ringmain binary than the cluster's
    options: list[str] | None = None  # see use_options
    environment: dict[str, str] = field(default_factory=dict)
    tls: ssl.SSLContext | None = None  # for responds, if that port uses TLS
    prefix: list[str] = field(default_factory=list)  # a command that executes the node, such as prlimit

    @property
    def address(self) -> str:
        return f"{self.host}:{self.port}"

    @property
    def advertised_port(self) -> int:
        """The controller port that other nodes connect to."""
        proxy = self.cluster.proxies.get(self.id)
        return proxy.port if proxy else self.controller_port

    @property
    def is_broker(self) -> bool:
        return "b" in self.plan.roles

    @property
    def is_controller(self) -> bool:
        return "c" in self.plan.roles

    @property
    def data(self) -> Path:
        return self.folder / "data"

    def _any_disk(self) -> dict[str, str]:
        """Replicas may move however full the disk of this machine is. An older release may lack the key."""
        return {} if self.binary else {"ringmain.balancer.disk.max.load": "1"}

    def write_properties(self) -> Path:
        listeners, told, roles = [], [], []
        if self.is_broker:
            roles.append("broker")
            listeners.append(f"PLAINTEXT://{self.address}")
            told.append(f"PLAINTEXT://{self.address}")
        if self.is_controller:
            roles.append("controller")
            listeners.append(f"CONTROLLER://{self.host}:{self.controller_port}")
            told.append(f"CONTROLLER://{self.host}:{self.advertised_port}")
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
            values = {"ringmain.metrics.port": "0", "ringmain.pin.threads": "false"} | self._any_disk() | values
        path = self.folder / "server.properties"
        path.write_text("".join(f"{key}={value}\n" for key, value in values.items() if value != ""))
        return path

    def format(self, *options: str) -> None:
        path = self.write_properties()
        words = ["-t", self.cluster.id, "-c", str(path), *self.cluster.format_options, *options]
        if self.plan.kind == "R":
            if self.cluster.kafka_version != KAFKA_VERSION and "--release-version" not in words:
                words += ["--release-version", self.cluster.kafka_version.rpartition(".")[0]]
            command = [self.binary or self.cluster.binary, "format", *words]
        else:
            command = [*java_with(self.cluster.kafka_version), "kafka.tools.StorageTool", "format", *words]
        done = subprocess.run(command, capture_output=True, text=True, timeout=START_SECONDS, env=os.environ | self.environment)
        if done.returncode != 0:
            raise RuntimeError(f"node {self.id} was not formatted: {done.stderr[-400:]}")

    def use_options(self, *options: str) -> None:
        """From now on the node starts with these options (--cluster HOSTS, --join ADDRESS) instead of a generated properties file.

        It listens on the default ports of its own address, with metrics on 9404. Settings are passed with --override."""
        self.options = list(options)
        self.port, self.controller_port = 9092, 9093

    def command(self) -> list[str]:
        if self.plan.kind == "A":
            return [*java_with(self.cluster.kafka_version), "kafka.Kafka", str(self.write_properties())]
        start = [self.binary or self.cluster.binary, "start"]
        if self.options is None:
            return [*start, str(self.write_properties())]
        values = {"log.dirs": str(self.data), "ringmain.metrics.host": self.host, "ringmain.pin.threads": "false"} | self._any_disk()
        values |= {"listeners": f"PLAINTEXT://{self.address}"} if "--join" in self.options else {"node.id": str(self.id)}
        values |= self.cluster.settings | self.settings
        return [*start, *self.options, *(word for key, value in values.items() if value for word in ("--override", f"{key}={value}"))]

    def launch(self) -> None:
        """Starts the process without waiting for it."""
        command, environment = self.prefix + self.command(), os.environ | self.environment
        with (self.folder / "log").open("ab") as log:
            self.process = subprocess.Popen(command, stdout=log, stderr=log, cwd=self.folder, env=environment, preexec_fn=self._settle)
        self.cluster.processes.append((self.id, self.process))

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

    def responds(self) -> bool:
        """Whether the node responds to ApiVersions, on its broker port if it has one."""
        try:
            with socket.create_connection((self.host, self.port if self.is_broker else self.controller_port), 1) as plain:
                plain.settimeout(3)
                with self.tls.wrap_socket(plain, server_hostname=self.host) if self.tls else plain as s:
                    s.sendall(bytes([0, 0, 0, 11, 0, 18, 0, 0, 0, 0, 0, 1, 0, 1, 120]))
                    return len(s.recv(4)) > 0
        except OSError:
            return False

    def known_controller(self) -> int:
        """The active controller according to this controller (DescribeCluster), or -1."""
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
        if not wait_for(lambda: self.responds() or not self.is_running(), START_SECONDS) or not self.is_running():
            raise RuntimeError(f"node {self.id} did not start: {self.log_tail()}")

    def start(self) -> None:
        self.launch()
        self.wait_until_ready()

    def signal(self, number: signal.Signals) -> None:
        if self.process is not None and self.process.poll() is None:
            self.process.send_signal(number)

    def kill(self) -> None:
        self.signal(signal.SIGKILL)
        if self.process is not None:
            self.process.wait(30)

    def pause(self) -> None:
        if self.process is not None:
            pause_process(self.process)

    def resume(self) -> None:
        self.signal(signal.SIGCONT)

    def stop(self, seconds: float = 60) -> bool:
        """A controlled shutdown. Returns False if the node had to be killed."""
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

    def log(self) -> str:
        """The output of all of the node's runs."""
        path = self.folder / "log"
        return path.read_text(errors="replace") if path.exists() else ""

    def log_tail(self) -> str:
        return self.log()[-1500:]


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
        self.kafka_version = KAFKA_VERSION  # of the Apache Kafka nodes and the feature levels; not of Java clients and tools
        self.format_options: list[str] = []
        self.client_options: list[str] = []  # of every command; Kafka's tools get the first two, --command-config FILE
        self.client_settings: dict[str, str] = {}  # of librdkafka, for a Load
        self.keeps_folder = False  # it is also kept after an exception
        self.processes: list[tuple[int, subprocess.Popen[bytes]]] = []  # every process that a node has had, with the node's id
        self.excluded: list[Node] = []  # left out of `bootstrap`, because their metadata may be stale
        self.net = f"127.{UNSEEDED.randint(10, 250)}.{UNSEEDED.randint(1, 250)}"
        self.loads: list[subprocess.Popen[str]] = []
        self.services: list[tuple[str, subprocess.Popen[Any]]] = []  # other processes that must not crash, with their names
        self.others: list[Cluster] = []  # see add_cluster
        self.proxies: dict[int, Proxy] = {}  # by controller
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

    def add_cluster(self, plans: Sequence[Plan], settings: dict[str, str]) -> Cluster:
        """A separate cluster on loopback. It ends with this one, which also holds its folder and reports its crashes."""
        other = Cluster(self.binary, [], settings)
        other.id = f"Other{UNSEEDED.getrandbits(64):016x}A"
        other.folder = other.folder.rename(self.folder / f"cluster-{len(self.others) + 2}")
        other.keeps_folder = True
        for plan in plans:
            other.add(plan)
        self.others.append(other)
        return other

    def __enter__(self) -> Cluster:
        return self

    def __exit__(self, kind: object, error: object, trace: object) -> None:
        for process in (*self.loads, *(service for _, service in self.services)):
            process.kill()
        for other in self.others:
            other.__exit__(None, None, None)
        for node in self.nodes:
            node.kill()
        for proxy in self.proxies.values():
            proxy.close()
        if isinstance(error, BaseException) and not isinstance(error, Skip):
            error.add_note(f"logs and data are in {self.folder}")
        elif not self.keeps_folder:
            shutil.rmtree(self.folder, ignore_errors=True)

    def crashes(self) -> list[str]:
        """A line for each process of a node or a service that has crashed, for example on an assertion."""
        named = [(f"node {number}", process) for number, process in self.processes] + self.services
        ended = [(name, -(process.poll() or 0)) for name, process in named]
        own = [f"{name} crashed with {signal.Signals(cause).name}" for name, cause in ended if cause in CRASH_SIGNALS]
        return own + [f"{other.folder.name}: {line}" for other in self.others for line in other.crashes()]

    @property
    def hosts(self) -> str:
        """The argument of --cluster."""
        return ",".join(n.host for n in self.nodes if n.is_controller)

    def voters(self) -> str:
        return ",".join(f"{n.id}@{n.host}:{n.advertised_port}" for n in self.nodes if n.is_controller)

    def add_proxies(self) -> None:
        for node in self.nodes:
            if node.is_controller:
                self.proxies[node.id] = Proxy(self, node.host, node.controller_port)

    def node(self, number: int) -> Node:
        return self.nodes[number - 1]

    @property
    def brokers(self) -> list[Node]:
        return [n for n in self.nodes if n.is_broker]

    def expendable(self) -> list[Node]:
        """The brokers. One that is also the only controller comes last."""
        is_alone = sum(n.is_controller for n in self.nodes) == 1
        return sorted(self.brokers, key=lambda node: is_alone and node.is_controller)

    @property
    def bootstrap(self) -> str:
        return ",".join(n.address for n in self.brokers if n not in self.excluded and n.is_running())

    def cut_off(self, node: Node) -> None:
        """From all controllers; needs proxies."""
        for proxy in self.proxies.values():
            proxy.blocked.add(node.id)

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
        for proxy in self.proxies.values():
            proxy.unblock(node.id)

    def start(self) -> None:
        for node in self.nodes:
            if node.options is None:
                node.format()
            node.launch()
        for node in self.nodes:
            node.wait_until_ready()
        if not self.wait_on_every_broker(lambda: len(self.alive()) == len(self.brokers), START_SECONDS):
            raise RuntimeError(f"only brokers {self.alive()} came together: {self.nodes[0].log_tail()}")

    def wait_on_every_broker(self, condition: Callable[[], bool], seconds: float = 60) -> bool:
        """With each broker in turn as `bootstrap`. A broker applies a change some time after the controller has acknowledged it."""
        excluded = self.excluded
        try:
            for node in (node for node in self.brokers if node not in excluded):
                self.excluded = [other for other in self.brokers if other is not node]
                if not wait_for(condition, seconds, 0.1):
                    return False
            return True
        finally:
            self.excluded = excluded

    def active_controller(self) -> Node | None:
        """None if none is known within 30 s."""
        quorum = None

        def is_known() -> bool:
            nonlocal quorum
            quorum = (self.query("cluster", "describe") or {}).get("quorum")
            return quorum is not None

        wait_for(is_known, 30, 0.1)
        return self.node(quorum["leader"]) if quorum else None

    # ---- commands ------------------------------------------------------------------------------------------------------

    def run(self, *words: str, text: str | None = None, seconds: float = 60) -> subprocess.CompletedProcess[str]:
        command = [self.binary, *words, "--bootstrap", self.bootstrap, *self.client_options]
        return subprocess.run(command, input=text, capture_output=True, text=True, timeout=seconds)

    def query(self, *words: str) -> Any:
        """The JSON output of a command, even if its exit status reports a problem; None if it printed nothing.

        The timeout is short, so that polling notices changes. A command that has timed out is tried twice more."""
        for _ in range(3):
            began = time.monotonic()
            done = self.run(*words, "--json", "--timeout", str(QUERY_SECONDS * 1000))
            if done.stdout.strip():
                return json.loads(done.stdout)
            if time.monotonic() - began < QUERY_SECONDS:
                break
        return None

    def kafka(self, tool: str, *words: str, seconds: float = 60) -> subprocess.CompletedProcess[str]:
        """One of Kafka's tools: "TopicCommand", "MetadataQuorumCommand"."""
        name = tool if tool.startswith("kafka.") else "org.apache.kafka.tools." + tool
        before = int(tool == "ClusterTool")  # its options belong to its commands
        command = [*JAVA, name, *words[:before], "--bootstrap-server", self.bootstrap, *self.client_options[:2], *words[before:]]
        return subprocess.run(command, capture_output=True, text=True, timeout=seconds)

    def alive(self) -> list[int]:
        """The ids of the unfenced brokers."""
        answer = self.query("cluster", "describe")
        return [] if answer is None else sorted(b["id"] for b in answer["brokers"] if b["state"] == "up")

    def partition(self, topic: str, number: int = 0) -> dict[str, Any]:
        answer = self.query("topic", "describe", topic)
        found: dict[str, Any] = answer[0]["partitions"][number] if answer else {"leader": -1, "isr": [], "replicas": []}
        return found

    def leader(self, topic: str, number: int = 0) -> Node | None:
        leader = self.partition(topic, number)["leader"]
        return self.node(leader) if leader > 0 else None

    def wait_for_leader(self, topic: str, number: int = 0, other_than: Node | None = None, seconds: float = 30) -> Node:
        leader = None

        def is_led() -> bool:
            nonlocal leader
            leader = self.leader(topic, number)
            return leader is not None and leader is not other_than

        if not wait_for(is_led, seconds, 0.1):
            raise RuntimeError(f"{topic}-{number} has no new leader: {self.partition(topic, number)}")
        assert leader is not None
        return leader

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
        """Creates a topic on these brokers. The first is the preferred leader."""
        places = ",".join([":".join(map(str, replicas))] * partitions)
        done = self.run("topic", "create", topic, "--replica-assignment", places, *options)
        if done.returncode != 0:
            raise RuntimeError(f"{topic} was not created: {done.stdout[-300:]} {done.stderr[-300:]}")
