"""Real clients read logs in which batches cover offsets that have no record, on Ringmain and on Apache Kafka.

The mirror covers with empty batches only. The logs with a raised last offset delta show why: two clients stall at them on any broker."""

from __future__ import annotations

import time
from collections.abc import Sequence
from dataclasses import dataclass, replace

from tests.cluster.groups import share_groups
from tests.harness import offset_readers
from tests.harness.checks import PATIENCE, difference, differences, must, require, wait_until
from tests.harness.covered_log import CODECS, WIDEST, CoveredLog, value_at
from tests.harness.mirror import ONE_NODE, Mirror, second_cluster
from tests.harness.monitoring import commit_offset
from tests.harness.nodes import STABLE_LEADERS, Cluster, wait_for
from tests.harness.offset_readers import CLIENTS, GO_CLIENTS, FetchCounter, Readers
from tests.harness.scenario import Need, Tier, scenario

SETTINGS = ONE_NODE | STABLE_LEADERS | share_groups.SETTINGS
NEEDS = [Need.KAFKA, Need.GO, Need.NPM, Need.CARGO]
COVERED_OFFSET = 4
IDLE_SECONDS, IDLE_FETCHES_MAX = 10, 25  # a fetch waits for one or two seconds
GAP_END = 2 * 10**9
SHARE_CLIENTS = ("java", "franz-go", "librdkafka")
GAP_CLIENTS = ("Java", "librdkafka", *GO_CLIENTS)


def example_logs() -> list[CoveredLog]:
    return [
        *(CoveredLog(f"between-{codec}", "3 0+2 3 0+2 3", codec) for codec in CODECS),
        CoveredLog("start", "0+5 3"),
        CoveredLog("end", "3 0+2"),
        CoveredLog("row", "3 0+2 0+1 0+4 3 0+1 0+1"),
        CoveredLog("segments", "3 0+2 | 3 | 0+2 3", "gzip"),
        CoveredLog("wide", f"{WIDEST} | {WIDEST} | 3 | {WIDEST} 1"),
        *(CoveredLog(f"raised-{codec}", "3+2 3+2 3+2", codec) for codec in CODECS),
        CoveredLog("raised-segments", "3+2 | 3", "gzip"),
    ]


def write_logs(cluster: Cluster, logs: Sequence[CoveredLog]) -> None:
    """No topic has the mirror's setting, as after a promotion and a restart."""
    node = cluster.node(1)
    for log in logs:
        cluster.create(log.topic, replicas=1)
        must(cluster, "consume", log.topic, "--exit")  # the log exists afterwards
    require(node.stop(), "the node stops")
    for log in logs:
        log.write(node)
    (node.data / ".kafka_cleanshutdown").unlink()
    node.start()
    for log in logs:
        cluster.wait_for_leader(log.topic)


@dataclass
class Read:
    client: str
    log: CoveredLog
    manner: str  # "all" and "single", with one batch in a response, begin at 0; "seek" and "committed" at COVERED_OFFSET

    @property
    def name(self) -> str:
        return f"{self.client}.{self.log.topic}.{self.manner}"

    def argument(self) -> str:
        offset = {"seek": COVERED_OFFSET, "committed": -1}.get(self.manner, 0)
        return f"{self.name},{self.log.topic},{offset},{1 if self.manner == 'single' else 1 << 20}"

    def records(self) -> list[str]:
        return self.log.records(COVERED_OFFSET if self.manner in ("seek", "committed") else 0)

    def is_supported(self) -> bool:
        """KafkaJS lacks two codecs, and rskafka has no groups."""
        return not (self.client == "KafkaJS" and self.log.codec in ("lz4", "zstd") or (self.client, self.manner) == ("rskafka", "committed"))

    def fails(self, is_apache: bool) -> bool:
        """The known faults of clients. docs/migration.md has those on Apache Kafka."""
        topic = self.log.topic
        gets_no_record = self.manner == "single" or topic in ("segments", "raised-segments", "wide")
        if topic.startswith("raised"):
            return gets_no_record and self.client in ("kafka-go", "rskafka")
        if self.client == "kafka-go":
            return is_apache and (gets_no_record or topic in ("end", "row"))
        return is_apache and self.client in ("KafkaJS", "rskafka") and gets_no_record

    def may_loop(self, is_apache: bool) -> bool:
        if self.log.topic.startswith("raised"):
            return self.client in ("kafka-go", "rskafka")
        return is_apache and self.client in ("KafkaJS", "rskafka") and self.log.topic in ("end", "row")


def reads_of(client: str, logs: Sequence[CoveredLog]) -> list[Read]:
    some = [log for log in logs if log.topic in ("between-gzip", "end", "raised-gzip")]
    reads = [Read(client, log, "all") for log in logs] + [Read(client, log, how) for log in some for how in ("single", "seek", "committed")]
    return [read for read in reads if read.is_supported()]


@scenario(Tier.PRODUCT, nodes="Abc", needs=NEEDS, settings=SETTINGS, start=False, prepare=offset_readers.install, seconds=900)
@scenario(Tier.PRODUCT, nodes="Rbc", needs=NEEDS, settings=SETTINGS, start=False, prepare=offset_readers.install, seconds=900)
def nine_clients_read_past_covered_offsets(cluster: Cluster) -> list[str]:
    proxy, is_apache = FetchCounter(cluster.node(1)), cluster.node(1).plan.kind == "A"
    cluster.start()
    logs = example_logs()
    write_logs(cluster, logs)
    reads = [read for client in CLIENTS for read in reads_of(client, logs)]
    sound = [read for read in reads if not read.fails(is_apache)]
    for read in reads:
        if read.manner == "committed":
            commit_offset(cluster, read.name, read.log.topic, COVERED_OFFSET)
    readers = {client: Readers(cluster, client, [read.argument() for read in reads if read.client == client]) for client in CLIENTS}

    def compare(*some: Read) -> list[str]:
        return [line[:600] for read in some for line in difference(read.name, readers[read.client].records(read.name), read.records())]

    wait_until(lambda: all(proxy.counts[read.name] for read in reads), "every reader fetches")
    if not wait_for(lambda: not compare(*sound), PATIENCE, 1):
        return compare(*sound)
    before = proxy.counts.copy()
    time.sleep(IDLE_SECONDS)
    busy = [read for read in sound if proxy.counts[read.name] - before[read.name] > IDLE_FETCHES_MAX]
    problems = [f"{read.name} fetches in a busy loop" for read in busy if not read.may_loop(is_apache)]
    for log in logs:
        must(cluster, "produce", log.topic, text=log.extend(2))
    wait_for(lambda: not compare(*sound), PATIENCE, 1)
    problems += [f"{read.name} no longer has its known fault" for read in reads if read.fails(is_apache) and not compare(read)]
    return problems + compare(*sound)


def take_shared(client: share_groups.Client, member: str, offsets: Sequence[int]) -> list[str]:
    taken: list[str] = []
    while len(taken) < len(offsets):
        taken += client.take(member)
        require(client.ask(f"acknowledge {member} accept") == "ok", f"{member} acknowledges")
    return difference(member, taken, [f"{value_at(offset)}/1" for offset in offsets])


@scenario(Tier.PRODUCT, nodes="Abc", needs=[Need.GO], settings=SETTINGS, prepare=share_groups.prepare_clients, seconds=900)
@scenario(Tier.PRODUCT, nodes="Rbc", needs=[Need.KAFKA, Need.GO], settings=SETTINGS, prepare=share_groups.prepare_clients, seconds=900)
def share_consumers_read_past_covered_offsets(cluster: Cluster) -> list[str]:
    """Apache Kafka is not given the widest batches, behind which Java's share consumer gets no record from it (docs/migration.md)."""
    is_apache = cluster.node(1).plan.kind == "A"
    examples = [log for log in example_logs() if log.codec in ("none", "gzip") and not (is_apache and log.topic == "wide")]
    logs = {
        library: [replace(log, topic=f"{library}.{log.topic}") for log in examples]
        for library in SHARE_CLIENTS
    }
    write_logs(cluster, [log for some in logs.values() for log in some])
    problems = []
    for library, some in logs.items():
        with share_groups.client(cluster, library) as client:
            for log in some:
                member = log.topic
                must(cluster, "config", "alter", "group", member, "--set", "share.auto.offset.reset=earliest")
                client.ask(f"join {member} {member} {log.topic} 0")
                problems += take_shared(client, member, log.offsets)
                must(cluster, "produce", log.topic, text=log.extend(2))
                problems += take_shared(client, member, log.offsets[-2:])
                client.ask(f"close {member}")
    return problems


def prepare_gap_clients() -> None:
    offset_readers.install(GAP_CLIENTS)
    share_groups.prepare_clients()


@scenario(Tier.PRODUCT, nodes="Rbc", needs=[Need.KAFKA, Need.GO], settings=SETTINGS, prepare=prepare_gap_clients, seconds=900)
def clients_pass_the_gap_of_a_failover(source: Cluster) -> list[str]:
    """They start before it, at its first offset and within it. The consumers reach its end before a record follows."""
    old, new, starts = range(3), range(GAP_END, GAP_END + 2), (0, 3, 1500, GAP_END - 1)
    source.create("orders", replicas=1)
    must(source, "produce", "orders", text="".join(value_at(offset) + "\n" for offset in old))
    mirror = Mirror(source, standby := second_cluster(source, settings=SETTINGS, start=False))
    proxy = FetchCounter(standby.node(1))
    standby.start()
    mirror.start()
    mirror.wait_until_copied()
    mirror.stop()
    mirror.report("failover", "--gap")
    expected = {start: [offset for offset in (*old, *new) if offset >= start] for start in starts}
    readers = {name: Readers(standby, name, [f"{name}.{start},orders,{start},{1 << 20}" for start in starts]) for name in GAP_CLIENTS}
    wait_until(lambda: all(proxy.counts[f"{name}.{start}"] > 1 for name in readers for start in starts), "every reader has fetched the gap")
    must(standby, "produce", "orders", text="".join(value_at(offset) + "\n" for offset in new))

    def compare() -> list[str]:
        return differences({
            f"{name} from {start}": ([f"{offset} {value_at(offset)}" for offset in offsets], readers[name].records(f"{name}.{start}"))
            for name in readers for start, offsets in expected.items()
        })

    wait_for(lambda: not compare(), PATIENCE, 1)
    problems = compare()
    for library in SHARE_CLIENTS:
        with share_groups.client(standby, library) as client:
            for start in starts:
                member = f"{library}.shared.{start}"
                must(standby, "group", "reset-offsets", member, "--type", "share", "--topic", "orders", "--to-offset", str(start), "--yes")
                client.ask(f"join {member} {member} orders 0")
                problems += take_shared(client, member, expected[start])
                client.ask(f"close {member}")
    return problems
