"""The procedures of docs/mirroring.md, with its file and its commands, under load."""

from __future__ import annotations

import collections
import json
import os
import re
import signal
import subprocess
from collections.abc import Mapping, Sequence

from tests.cluster.mirror.fixtures import (
    Transaction, TransactionalLoad, committed, create, mirror_scenario, read, require_match, require_same, wait_for_processes,
    wait_for_progress, write,
)
from tests.harness.checks import PATIENCE, difference, must, require, require_equal, wait_until
from tests.harness.load import Load
from tests.harness.manual import code_blocks, printed
from tests.harness.mirror import Mirror, second_cluster
from tests.harness.nodes import Cluster, end_with_parent, pause_process
from tests.harness.scenario import Need, Tier
from tests.harness.secure import read_properties, write_properties

PAGE = "docs/mirroring.md"
TOPICS, PARTITIONS = ("orders", "payments.eu"), 3
CONSUME = ("consume", "orders", "--group", "billing", "--isolation", "committed")  # At SIGTERM, kcat commits more than it has printed.
NEEDS = [Need.KCAT, Need.LIBRDKAFKA]
End = tuple[str, str, str]  # the topic, the partition and the offset


class Manual:
    """Runs each command of a section in turn, in a shell and with the addresses of the clusters."""

    def __init__(self, site_a: Cluster, site_b: Cluster, added_keys: Mapping[str, str] | None = None) -> None:
        self.forth, self.back = Mirror(site_a, site_b), Mirror(site_b, site_a)
        self.folder = self.forth.folder
        self.commands: list[str] = []
        self.sites = {"site-a:9092": site_a, "site-b:9092": site_b}
        self.forth.file.write_text(self._with_addresses(code_blocks(PAGE, "properties")[0]))
        write_properties(self.forth.file, read_properties(self.forth.file) | dict(added_keys or {}))
        text = self.forth.file.read_text()
        self.back.file = self.folder / "back.properties"
        self.back.file.touch(0o600)
        self.back.file.write_text(re.sub("(?m)^(source)|^destination", lambda found: "destination" if found[1] else "source", text))
        (self.folder / "ringmain").symlink_to(site_a.binary)
        os.environ["PATH"] = f"{self.folder}:{os.environ['PATH']}"

    def _with_addresses(self, text: str) -> str:
        return re.sub("|".join(self.sites), lambda found: self.sites[found[0]].node(1).address, text)

    def open(self, heading: str) -> None:
        blocks = re.findall(r"```sh\n(.*?)```", printed(PAGE, rf"(?s)^## {heading}\n(.*?)^## "), re.S)
        self.commands = [line.strip() for block in blocks for line in block.strip().splitlines()]

    def take(self, pattern: str) -> str:
        require_match("the manual's next command", self.commands[0], pattern)
        return self.commands.pop(0)

    def run(self, command: str) -> str:
        """A command that names a secured site logs in as its administrator."""
        files = [site.client_options[1] for name, site in self.sites.items() if name in command and site.client_options]
        login = {"RINGMAIN_COMMAND_CONFIG": files[0]} if files else {}
        done = subprocess.run(self._with_addresses(command), shell=True, input="", capture_output=True, text=True, cwd=self.folder,
                              env=os.environ | login, timeout=PATIENCE)
        require(done.returncode == 0, f"a command succeeds: {done}")
        return done.stdout

    def follow(self, pattern: str) -> str:
        return self.run(self.take(pattern))

    def start(self, mirror: Mirror) -> None:
        self.take(f"^ringmain mirror run {mirror.file.name}$")
        mirror.start()
        wait_for_processes(mirror, 1)

    def save_lost_records(self, ends: Sequence[End]) -> dict[str, list[str]]:
        """Returns their values for each topic."""
        listed, terminate = self.follow("txn list"), self.take("txn terminate billing-1 ")
        for name in re.findall(r"(?m)^(\S+) .*\bOngoing\b", listed):
            self.run(terminate.replace("billing-1", name))
        export = self.take("consume orders .*--partition 0 --offset 1500 .*>orders-0.json")
        saved: dict[str, list[str]] = collections.defaultdict(list)
        for topic, partition, end in ends:
            command = export.replace("0 --offset 1500", f"{partition} --offset {end}").replace("0.json", f"{partition}.json")
            self.run(command.replace("orders", topic))
            saved[topic] += [json.loads(line)["value"] for line in (self.folder / f"{topic}-{partition}.json").read_text().splitlines()]
        return saved

    def delete_topics(self, topics: Sequence[str]) -> None:
        command = self.take("topic delete orders")
        for topic in topics:
            self.run(command.replace("orders", topic))


def printed_ends(output: str) -> list[End]:
    return re.findall(r"(?m)^ *(\S+) +(\d+) +(\d+)\b", output)


class Clients:
    """Transactional producers, an idempotent one, and a group that appends what it reads to a file."""

    def __init__(self, manual: Manual, cluster: Cluster) -> None:
        self.orders = TransactionalLoad(cluster, "orders")
        self.payments = Load(cluster, TOPICS[1], PARTITIONS, environment={"PRODUCER_PAUSE_MS": "5"})
        command = [cluster.binary, *CONSUME, "--bootstrap", cluster.bootstrap]
        self.consumed = manual.folder / "consumed"
        with self.consumed.open("a") as output:
            size = output.tell()
            self.consumer = subprocess.Popen(command, stdout=output, text=True, preexec_fn=end_with_parent)
        cluster.loads.append(self.consumer)
        wait_until(lambda: self.consumed.stat().st_size > size and len(committed(cluster, "billing")) == PARTITIONS, "the group reads")
        self.payments.wait_for_records(100)

    def stop(self) -> None:
        """The consumer stops first, so that it has a lag."""
        self.consumer.terminate()
        require_equal("the consumer's exit status", self.consumer.wait(PATIENCE), 0)
        self.orders.stop()
        require_equal("the producer's problems", self.payments.stop_producer(), [])

    def finish(self, cluster: Cluster) -> collections.Counter[str]:
        """How often the group has read each record, at either site."""
        self.stop()
        rest = must(cluster, *CONSUME, "--exit")
        return collections.Counter((self.consumed.read_text() + rest).split())


def wait_for_clients(mirror: Mirror) -> None:
    for topic in TOPICS:
        wait_for_progress(mirror, topic)


def values(cluster: Cluster) -> list[str]:
    return [str(record.payload) for record in read(cluster, "orders")]


def require_same_topics(mirror: Mirror) -> None:
    for topic in TOPICS:
        require_same(topic, read(mirror.destination, topic), read(mirror.source, topic))


def take_steps_1_to_3(site_a: Cluster) -> tuple[Manual, Clients]:
    for topic in TOPICS:
        create(site_a, topic, partitions=PARTITIONS, count=1000)
    manual = Manual(site_a, second_cluster(site_a))
    clients = Clients(manual, site_a)
    manual.open("Move from another cluster")
    manual.follow("mirror check")
    manual.start(manual.forth)
    wait_for_clients(manual.forth)
    manual.follow("mirror describe")
    manual.follow("mirror verify")
    return manual, clients


@mirror_scenario(Tier.CI, needs=NEEDS)
@mirror_scenario(Tier.PRODUCT, needs=NEEDS, nodes="Abc")
def move_from_another_cluster(site_a: Cluster) -> list[str]:
    manual, clients = take_steps_1_to_3(site_a)
    site_b = manual.forth.destination
    clients.stop()
    manual.follow("mirror promote")
    require_same_topics(manual.forth)
    clients = Clients(manual, site_b)
    manual.forth.stop()
    require(clients.finish(site_b) == collections.Counter(values(site_b)), "the group has read each record once")
    return difference("the commands that are left", manual.commands, [])


def fail_over(manual: Manual, clients: Clients) -> list[End]:
    """Returns the printed ends. The process is paused before the site is lost, so that some records are not copied."""
    mirror = manual.forth
    manual.open("Keep a standby and fail over")
    manual.take("^sudo install .* site-a.properties /etc/ringmain/mirrors/$")  # The running process stands in for the service.
    manual.take("^sudo systemctl enable --now ringmain-mirror@site-a$")
    wait_until(lambda: len(committed(mirror.destination, "billing")) == PARTITIONS, "the standby has the group's offsets")
    pause_process(mirror.processes[0])
    clients.stop()
    Transaction(mirror.source, TOPICS[0]).write(1, "open")
    for topic in TOPICS * 2:  # A fetch that is waiting may get the first write.
        write(mirror.source, topic, 30)
    mirror.source.node(1).kill()
    ends = printed_ends(manual.follow("mirror failover"))
    mirror.processes[0].send_signal(signal.SIGCONT)
    mirror.stop()
    require_equal("the printed ends and the commands that are left", (len(ends), manual.commands), (len(TOPICS) * PARTITIONS, []))
    return ends


@mirror_scenario(Tier.CI, needs=NEEDS)
def fail_over_to_a_standby_and_return(site_a: Cluster) -> list[str]:
    manual, clients = take_steps_1_to_3(site_a)
    site_b, ends = manual.forth.destination, fail_over(manual, clients)
    copied = values(site_b)
    clients = Clients(manual, site_b)
    site_a.node(1).start()
    manual.open("Return")
    saved = manual.save_lost_records(ends)["orders"]
    require_equal("the open transactions", site_a.query("txn", "list", "--state", "Ongoing"), [])
    require(bool(saved) and sorted(copied + saved) == sorted(values(site_a)), "the files have exactly the records that were not copied")
    manual.delete_topics(TOPICS)
    manual.take("topic alter _schemas")  # The drill has a registry.
    manual.take("topic delete _schemas")
    manual.follow("mirror check back.properties")
    manual.start(manual.back)
    wait_for_clients(manual.back)
    clients.stop()
    manual.follow("mirror promote back.properties --reverse")
    require_same_topics(manual.back)
    clients = Clients(manual, site_a)
    manual.back.stop()
    manual.forth.start()
    wait_for_clients(manual.forth)
    counts = clients.finish(site_a)
    manual.forth.wait_until_copied()
    require_same_topics(manual.forth)
    require(set(counts) - set(saved) == set(values(site_a)), "the group has read every committed record, and no other")
    require({value for value, count in counts.items() if count > 1} <= set(copied), "only the failover has repeated records")
    return difference("the commands that are left", manual.commands, [])
