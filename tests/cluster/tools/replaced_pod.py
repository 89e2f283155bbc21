"""Our own clients while a broker is replaced as a pod is: it keeps its name, gets a new address, and closes no connection."""

from __future__ import annotations

import concurrent.futures
import contextlib
import subprocess
import threading
import time
from collections.abc import Callable

from tests.cluster.mirror.fixtures import start_mirror
from tests.harness.checks import PATIENCE, difference, must, require, wait_until
from tests.harness.network import NET, NOBODY, ip
from tests.harness.nodes import STABLE_LEADERS, Cluster, Node, end_with_parent, wait_for
from tests.harness.numbered_topic import numbers
from tests.harness.scenario import Need, Tier, scenario
from tests.harness.stalls import TimingProblem
from tests.packaging.support import enter_private_mounts, mount

FOLLOW_SECONDS = 10  # the clients' timeout is 30 s
PORT = 9094
SERVICE = f"{NET}.200"
SETTINGS = {"offsets.topic.num.partitions": "1", "transaction.state.log.num.partitions": "1", "transaction.state.log.min.isr": "1",
            "share.coordinator.state.topic.num.partitions": "1", "min.insync.replicas": "1", "inter.broker.listener.name": "PLAINTEXT",
            "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,POD:PLAINTEXT"}
WRITERS = {"idempotent": [], "acks1": ["--acks", "1"], "acks0": ["--acks", "0"]}  # by topic
READERS = {"consume": ["consume", "t"], "group": ["consume", "t", "--group", "g"], "share": ["consume", "t", "--share", "s"],
           "sql": ["sql", "SELECT value FROM t WHERE offset >= 0 EMIT CHANGES", "--format", "csv"]}
TOPICS = ("t", "transaction", *WRITERS, "__consumer_offsets", "__transaction_state", "__share_group_state")


class Pods:
    """The clients under test use the listener POD, which has the names. The nodes and the test itself use addresses."""

    def __init__(self, cluster: Cluster) -> None:
        assert cluster.network
        self.cluster, self.network, self.hosts = cluster, cluster.network, cluster.folder / "hosts"
        self.names: dict[int, str | None] = {}
        self.hosts.touch()
        enter_private_mounts()
        mount("--bind", self.hosts, "/etc/hosts")
        for node in cluster.brokers:
            self.listen(node)
            self.publish(node, node.host)
        cluster.start()
        for topic in TOPICS:
            cluster.assign(topic, [node.id for node in cluster.brokers])

    def listen(self, node: Node) -> None:
        node.settings |= {"listeners": f"PLAINTEXT://{node.address},POD://{node.host}:{PORT}",
                          "advertised.listeners": f"PLAINTEXT://{node.address},POD://pod{node.id}:{PORT}"}

    def publish(self, node: Node, address: str | None) -> None:
        self.names[node.id] = address
        self.hosts.write_text("127.0.0.1 localhost\n" + "".join(f"{at} pod{id}\n" for id, at in self.names.items() if at))

    def delete(self, node: Node, *, drops: bool) -> None:
        """Its address then drops packets, or is unreachable."""
        ip(self.network.spaces[node.id], "address flush dev wire")
        ip(self.network.switch, f"neighbour replace {node.host} lladdr {NOBODY} dev switch nud {'permanent' if drops else 'stale'}")
        node.kill()

    def create(self, node: Node) -> None:
        node.host = f"{NET}.{int(node.host.rpartition('.')[2]) + 10}"
        ip(self.network.spaces[node.id], f"address add {node.host}/24 dev wire")
        self.listen(node)
        node.start()


class Clients:
    """Producers that get a number every 50 ms, and consumers of the topic t."""

    def __init__(self, cluster: Cluster, bootstrap: str) -> None:
        self.cluster, self.bootstrap, self.count, self.marks = cluster, bootstrap, 0, 0
        must(cluster, "config", "alter", "group", "s", "--set", "share.auto.offset.reset=earliest")
        self.writers = {topic: self.start(topic, "produce", topic, *options) for topic, options in WRITERS.items()}
        self.readers = {name: self.start(name, *words) for name, words in READERS.items()}
        self.copy = start_mirror(cluster, settings={"source.bootstrap.servers": bootstrap, "mirror.topics.include": "t"}).destination
        self.is_done = threading.Event()
        self.feeder = threading.Thread(target=self.feed, daemon=True)
        self.feeder.start()
        require(not (late := self.follow("the start", PATIENCE)), f"all clients work: {late}")

    def start(self, name: str, *words: str) -> subprocess.Popen[str]:
        with (self.cluster.folder / name).open("w") as output, (self.cluster.folder / f"{name}.errors").open("w") as errors:
            process = subprocess.Popen([self.cluster.binary, *words, "--bootstrap", self.bootstrap], stdin=subprocess.PIPE, stdout=output,
                                       stderr=errors, text=True, preexec_fn=end_with_parent)
        self.cluster.services.append((name, process))
        return process

    def feed(self) -> None:
        while not self.is_done.wait(0.05):
            self.count += 1
            for writer in self.writers.values():
                with contextlib.suppress(BrokenPipeError):  # finish reports its exit code
                    print(self.count, file=writer.stdin, flush=True)

    def printed(self, name: str) -> list[str]:
        return [word for word in (self.cluster.folder / name).read_text().split() if word.startswith("mark")]

    def follow(self, event: str, seconds: float = FOLLOW_SECONDS) -> list[str]:
        """A problem for each client that does not handle a new record in time."""
        def last(cluster: Cluster, topic: str) -> str:
            return cluster.run("consume", topic, "--last", "1", "--exit").stdout.strip()

        self.marks += 1
        mark, count = f"mark{self.marks}", self.count
        must(self.cluster, "produce", "t", text=mark + "\n")
        began = time.time()
        waits: dict[str, Callable[[str], bool]] = {"mirror": lambda _: last(self.copy, "t") == mark}
        waits |= dict.fromkeys(READERS, lambda name: mark in self.printed(name))
        waits |= dict.fromkeys(WRITERS, lambda topic: int(last(self.cluster, topic) or 0) > count)
        took: dict[str, float] = {}

        def is_complete() -> bool:
            took.update({name: time.time() - began for name, has_followed in waits.items() if name not in took and has_followed(name)})
            return len(took) == len(waits)

        wait_for(is_complete, PATIENCE / 2, 0.2)
        print(f"    {event}:", ", ".join(f"{name} {at:.1f} s" for name, at in took.items()), flush=True)
        return [TimingProblem(f"{name} does not follow {event} in {seconds} s", began, time.time())
                for name in waits if name not in took or took[name] > seconds]

    def finish(self, *exact_topics: str) -> list[str]:
        self.is_done.set()
        self.feeder.join()
        problems = difference("readers that have ended", [name for name, reader in self.readers.items() if reader.poll() is not None], [])
        for topic, writer in self.writers.items():
            writer.communicate(timeout=PATIENCE)
            problems += difference(f"the exit code of the producer {topic}", writer.returncode, 0)
        for topic in exact_topics:
            stored = must(self.cluster, "consume", topic, "--exit")
            if stored != numbers(1, self.count):
                problems.append(f"the {len(stored.split())} records of {topic} are not the numbers up to {self.count}")
        for name in ("consume", "group", "sql"):
            problems += difference(name, self.printed(name), [f"mark{number + 1}" for number in range(self.marks)])
        return problems


def wait_for_leaders(cluster: Cluster, leader: Node) -> None:
    wait_until(lambda: all(cluster.leader(topic) is leader for topic in TOPICS), f"broker {leader.id} leads all partitions")


@scenario(Tier.CI, nodes="Rc,Rb,Rb", settings=SETTINGS, start=False, namespaces=True, timed=True, seconds=600)
def our_clients_follow_the_leaders_of_a_replaced_pod(cluster: Cluster) -> list[str]:
    pods, (first, second) = Pods(cluster), cluster.brokers
    clients = Clients(cluster, f"pod{first.id}:{PORT}")
    transaction = clients.start("transaction", "produce", "transaction", "--transactional-id", "x", "--transaction-timeout-ms", "300000")
    print("x" * 300000 + "\n" + "y" * 300000, file=transaction.stdin, flush=True)  # a full batch is sent at once
    wait_until(lambda: must(cluster, "consume", "transaction", "--exit"), "the transaction has begun")
    problems = []
    for old, new, drops in ((first, second, True), (second, first, False)):
        pods.delete(old, drops=drops)
        if not drops:
            pods.publish(old, None)
        wait_for_leaders(cluster, new)
        problems += clients.follow("a pod whose address drops packets" if drops else "a pod without a name or a route")
        if transaction.poll() is None:
            began = time.time()
            transaction.communicate("z\n", timeout=PATIENCE)
            if time.time() - began > FOLLOW_SECONDS:
                problems.append(TimingProblem("the transaction does not end in time", began, time.time()))
        pods.create(old)
        pods.publish(old, old.host)
        for topic in TOPICS:
            cluster.wait_for_isr(topic, 2)
    cluster.excluded = [first]
    first.pause()  # its kernel still acknowledges packets, as a proxy in front of a deleted pod does
    wait_for_leaders(cluster, second)
    problems += clients.follow("a silent pod")
    committed = must(cluster, "consume", "transaction", "--isolation", "committed", "--exit", "--format", r"%S\n")
    return problems + difference("the transaction", committed.split(), ["300000", "300000", "1"]) + clients.finish("idempotent")


@scenario(Tier.CI, nodes="Rc,Rb", settings=SETTINGS, start=False, namespaces=True, timed=True)
def our_clients_follow_the_only_broker_to_its_new_address(cluster: Cluster) -> list[str]:
    pods, [broker] = Pods(cluster), cluster.brokers
    clients = Clients(cluster, f"pod{broker.id}:{PORT}")
    pods.delete(broker, drops=True)
    pods.create(broker)
    wait_for_leaders(cluster, broker)
    time.sleep(2)  # a name server's cache still has the old address
    pods.publish(broker, broker.host)
    return clients.follow("the new address") + clients.finish("idempotent")


@scenario(Tier.CI, nodes="Rc,Rb,Rb", settings=SETTINGS | STABLE_LEADERS, start=False, namespaces=True)
def our_clients_wait_for_a_busy_broker_and_a_slow_link(cluster: Cluster) -> list[str]:
    """A producer without idempotence would write duplicates if it gave up a connection."""
    pods, leader = Pods(cluster), cluster.brokers[0]
    clients = Clients(cluster, f"pod{leader.id}:{PORT}")
    leader.pause()
    time.sleep(7)
    leader.resume()
    problems = clients.follow("a pause", PATIENCE)
    cluster.assign("large", [leader.id])
    pods.network.limit(leader.id, 1)
    text = "".join(f"{number:0200000}\n" for number in range(6))  # each request takes seconds
    done = subprocess.run([cluster.binary, "produce", "large", "--acks", "1", "--bootstrap", clients.bootstrap], input=text,
                          capture_output=True, text=True, timeout=PATIENCE)
    pods.network.limit(leader.id, None)
    problems += difference("the producer on the slow link", (done.returncode, must(cluster, "consume", "large", "--exit") == text), (0, True))
    return problems + clients.follow("a slow link", PATIENCE) + clients.finish(*WRITERS)


@scenario(Tier.CI, nodes="Rc,Rb")
def commands_wait_for_a_busy_controller(cluster: Cluster) -> list[str]:
    """Each sends its change on the connection of a lookup. Only a lookup may be given up early, because only that is repeated."""
    controller = cluster.nodes[0]
    cluster.create("old", replicas=1)
    controller.pause()
    commands = (["apply", "-"], ["topic", "create", "new"], ["topic", "delete", "old", "--yes"])
    with concurrent.futures.ThreadPoolExecutor(len(commands)) as pool:
        running = [pool.submit(cluster.run, *words, text="topics: [{name: applied}]") for words in commands]
        time.sleep(4)
        controller.resume()
    return difference("errors", [each.result().stderr for each in running if each.result().returncode != 0], [])


@scenario(Tier.CI, needs=[Need.NFTABLES], nodes="Rbc", namespaces=True)
def our_clients_start_although_the_service_sometimes_refuses(cluster: Cluster) -> list[str]:
    broker = cluster.node(1)
    rules = f"""table ip service {{ chain output {{ type nat hook output priority -100;
        ip daddr {SERVICE} meta l4proto tcp dnat to {broker.host} : numgen inc mod 3 map {{ 0 : 1, 1 : 1, 2 : {broker.port} }}; }}; }}"""
    subprocess.run(["nft", "-f", "-"], input=rules, text=True, check=True)
    cluster.create("t", replicas=1)
    commands = (["produce", "t"], ["consume", "t", "--exit"], ["consume", "t", "--exit", "--group", "g"],
                ["sql", "SELECT value FROM t", "--format", "csv"], ["topic", "describe", "t"])
    results = [subprocess.run([cluster.binary, *words, "--bootstrap", f"{SERVICE}:9092"], input="hello\n", capture_output=True, text=True,
                              timeout=PATIENCE) for words in commands]
    return (difference("errors", [done.stderr for done in results if done.returncode != 0], [])
            + difference("the records", [done.stdout.split()[-1:] for done in results[1:4]], [["hello"]] * 3))
