"""Provokes the situation of every rule of docs/responses.md on two brokers, in every version, and checks the responses."""

from __future__ import annotations

import argparse
import contextlib
import functools
import itertools
import re
import sys
import time
from collections.abc import Callable
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2]))

from tests.harness import frames, wire
from tests.harness.nodes import TOP, Cluster, Plan, wait_for
from tests.harness.requirements import Need, missing
from tests.harness.results import Results
from tests.harness.wire import Code, Fields, flat, one
from tests.histories.checked import CheckedConnection, RuleCounts
from tests.histories.controls import CHOSEN_RULE, build_for_rules
from tests.histories.fields import EARLIEST, LATEST, entries
from tests.histories.messages import ERROR_NAMES, TRANSACTIONAL

SETTINGS = {
    "auto.create.topics.enable": "false",
    "replica.selector.class": "org.apache.kafka.common.replica.RackAwareReplicaSelector",
    "transaction.state.log.num.partitions": "1",
    "transaction.state.log.replication.factor": "1",
    "transaction.state.log.min.isr": "1",
}
RINGMAIN_SETTINGS = {"ringmain.shards": "2", "ringmain.journal.bytes": str(1 << 20)}
OLDEST = {"Produce": 3, "Fetch": 4, "ListOffsets": 1, "Metadata": 0}
REPLICAS = {"single": [1], "replicated": [1, 2], "followed": [2, 1], "elsewhere": [2]}  # The requests go to node 1.
NAMES = (*REPLICAS, "unknown")
PARTITIONS = 2
WAIT_SECONDS = 60


def documented_rules() -> list[str]:
    return re.findall(r"(?m)^\| `([a-z-]+)` \|", (TOP / "docs/responses.md").read_text())


def _versions(api: str) -> range:
    return range(OLDEST[api], wire.newest(api) + 1)


def _require(what: str, condition: Callable[[], bool]) -> None:
    if not wait_for(condition, WAIT_SECONDS):
        raise RuntimeError(f"this situation did not occur: {what}")


class Situations:
    """No high watermark advances during a Fetch, so the rules have no exception for Apache Kafka."""

    def __init__(self, cluster: Cluster, counts: RuleCounts) -> None:
        self.cluster, self.counts = cluster, counts
        self.connection = CheckedConnection(cluster.node(1), counts, WAIT_SECONDS)
        self.call = self.connection.call
        self.ids = {"unknown": b"\7" * 16}

    # ---- requests --------------------------------------------------------------------------------------------------------

    def _one(self, name: str, index: int, **fields: object) -> Fields:
        defaults = {"ReplicaId": -1, "Acks": -1, "TimeoutMs": 30000, "Records": frames.batch(), "PartitionMaxBytes": 1 << 20}
        return one(Name=name, Topic=name, TopicId=self.ids[name], Index=index, Partition=index, PartitionIndex=index, **defaults | fields)

    def _all(self, **fields: object) -> Fields:
        """For the partitions of all topics, and one beyond the last of each."""
        topics = []
        for name in NAMES:
            partitions = [flat(self._one(name, index, **fields)) for index in range(PARTITIONS + 1)]
            topics.append(partitions[0] | dict.fromkeys(wire.PARTITIONS, partitions))
        return topics[0] | dict.fromkeys(wire.TOPICS, topics)

    def _in_every_version(self, api: str, body: Fields) -> None:
        for version in _versions(api):
            self.call(api, version, body)

    def _newest(self, api: str, name: str, index: int = 0, **fields: object) -> Fields:
        return flat(self.call(api, wire.newest(api), self._one(name, index, **fields)))

    def _describe(self, name: str) -> Fields:
        topic: Fields = self.call("Metadata", 12, {"Topics": [{"Name": name}]})["Topics"][0]
        return topic

    def _succeed(self, api: str, version: int, body: Fields) -> Fields:
        response: Fields = {}

        def attempt() -> bool:
            response.update(flat(self.call(api, version, body)))
            return not response["ErrorCode"]

        _require(f"{api} succeeds", attempt)
        return response

    def _create(self, name: str, replicas: list[int], *options: str) -> None:
        self.cluster.assign(name, replicas, *options, partitions=PARTITIONS)
        _require(f"{name} exists", lambda: not self._describe(name)["ErrorCode"])
        self.ids[name] = self._describe(name)["TopicId"]
        for index in range(PARTITIONS if replicas[0] == 1 else 0):
            self._succeed("Produce", 9, self._one(name, index))

    # ---- situations ------------------------------------------------------------------------------------------------------

    def create_topics(self) -> None:
        self.cluster.assign("__transaction_state", [1])
        for name, replicas in REPLICAS.items():
            self._create(name, replicas, "--config", f"min.insync.replicas={len(replicas)}", "--config", "max.message.bytes=1000")

    def metadata(self) -> None:
        for names in (NAMES, (), ("no name",), ("single", "unknown", "single", "unknown")):
            self._in_every_version("Metadata", {"Topics": [{"Name": name} for name in names]})
        self.call("Metadata", 12, {"Topics": None})
        self.call("Metadata", 12, {"Topics": [{"Name": None, "TopicId": each} for each in self.ids.values()] * 2})

    def produce(self) -> None:
        self._in_every_version("Produce", self._all(Acks=1))
        self._in_every_version("Produce", self._all(Acks=2))
        retried, behind_gap = frames.batch(producer=(1 << 20, 0, 0)), frames.batch(producer=(1 << 20, 0, 5))
        for records in (frames.batch()[:-1] + b"\1", frames.random_batch(2000), retried, behind_gap, frames.batch()):
            self._in_every_version("Produce", self._all(Records=records))

    def fetch_after_acks_1(self) -> None:
        for version, isolation, (min_bytes, wait) in itertools.product(_versions("Fetch"), (0, 1), ((0, 0), (0, 1000), (1, 0), (1, 1))):
            last = self._newest("Produce", "single", 1, Acks=1)["BaseOffset"]
            for offset in (last, last + 1):
                self.call("Fetch", version, self._one("single", 1, FetchOffset=offset, IsolationLevel=isolation, MinBytes=min_bytes, MaxWaitMs=wait))

    def transactions(self) -> None:
        """The last one stays open."""
        producer = self._succeed("InitProducerId", 5, {"TransactionalId": "t", "TransactionTimeoutMs": 900000})
        for commits in (True, False, True, False, None):
            records = frames.batch(producer=(producer["ProducerId"], producer["ProducerEpoch"], 0), attributes=TRANSACTIONAL)
            self._succeed("Produce", 12, self._one("single", 0, TransactionalId="t", Records=records))
            if commits is not None:
                producer = self._succeed("EndTxn", 5, producer | {"TransactionalId": "t", "Committed": commits})
        self._succeed("DeleteRecords", 2, self._one("single", 0, Offset=2))

    def list_offsets(self) -> None:
        for timestamp, isolation in itertools.product((LATEST, EARLIEST, -3, 1, 1 << 60), (0, 1)):
            self._in_every_version("ListOffsets", self._all(Timestamp=timestamp, IsolationLevel=isolation))
        for epoch in (0, 99):
            self._in_every_version("ListOffsets", self._all(Timestamp=LATEST, CurrentLeaderEpoch=epoch))
        self._in_every_version("ListOffsets", {"ReplicaId": -1, "Topics": self._all(Timestamp=LATEST)["Topics"] * 2})

    def fetch(self) -> None:
        end = self._newest("ListOffsets", "single", Timestamp=LATEST)["Offset"]
        variants: list[Fields] = [
            *({"FetchOffset": offset} for offset in (0, 2, end - 1, end, 1 << 40)),
            *({limit: size} for limit in ("MaxBytes", "PartitionMaxBytes") for size in (0, 100)),
            {"CurrentLeaderEpoch": 99},
            {"LastFetchedEpoch": 99},
        ]
        for variant, isolation in itertools.product(variants, (0, 1)):
            self._in_every_version("Fetch", self._all(**{"FetchOffset": 2, "IsolationLevel": isolation} | variant))
        for offset, isolation in itertools.product((end - 1, end), (0, 1)):  # Records of other partitions would excuse an empty one.
            self._in_every_version("Fetch", self._one("single", 0, FetchOffset=offset, IsolationLevel=isolation))

    def redirect(self) -> None:
        _require("a preferred read replica", lambda: self._newest("Fetch", "replicated", RackId="2")["PreferredReadReplica"] == 2)
        _require("a diverging epoch", lambda: self._newest("Fetch", "single", FetchOffset=1 << 40, LastFetchedEpoch=0)["DivergingEpoch"]["Epoch"] == 0)
        for variant in ({}, {"CurrentLeaderEpoch": 99}, {"LastFetchedEpoch": 99}, {"FetchOffset": 1 << 40}):
            self._in_every_version("Fetch", self._all(RackId="2", **variant))

    def sessions(self) -> None:
        for version, isolation in itertools.product((7, 12, wire.newest("Fetch")), (0, 1)):
            end = self._newest("ListOffsets", "single", 1, Timestamp=LATEST)["Offset"]
            session = self.call("Fetch", version, self._all(FetchOffset=2, IsolationLevel=isolation, SessionEpoch=0))["SessionId"]
            if not session:
                raise RuntimeError("the broker has created no fetch session")
            forgotten = {"ForgottenTopicsData": [{"Topic": "single", "TopicId": self.ids["single"], "Partitions": [0]}]}
            changes: list[Fields] = [{}, {"MaxBytes": 1}, forgotten, *(self._one("single", 1, FetchOffset=end + more) for more in (3, 5)), {}]
            for epoch, change in enumerate([*changes, {"SessionEpoch": 99}], 1):
                self._newest("Produce", "single", 1, Acks=1)
                self.call("Fetch", version, {"SessionId": session, "SessionEpoch": epoch, "IsolationLevel": isolation} | change)

    def stop_broker(self) -> None:
        """One topic then has no leader, one has a new leader epoch, and two have too few replicas."""
        self.cluster.node(2).stop()
        _require("node 2 is fenced", lambda: len(self.call("Metadata", 12, {})["Brokers"]) == 1)
        _require("a new epoch", lambda: self._newest("Fetch", "followed", CurrentLeaderEpoch=0)["ErrorCode"] == Code.FENCED_LEADER_EPOCH)
        self.metadata()
        for api in ("Produce", "Fetch", "ListOffsets"):
            self._in_every_version(api, self._all(CurrentLeaderEpoch=0))

    def fail_directory(self) -> None:
        """The broker notices it when it rolls a segment."""
        self._create("rolling", [1], "--config", "segment.ms=1")
        directory = self.cluster.node(1).folder / "second"
        self.call("AlterReplicaLogDirs", 2, {"Dirs": [{"Path": str(directory), "Topics": [{"Name": "rolling", "Partitions": [0]}]}]})
        _require("the partition is in the second directory", (directory / "rolling-0").exists)
        time.sleep(1)  # A broker delays its report of a replica's directory.
        directory.rename(directory.with_name("gone"))
        _require("a storage error", lambda: ERROR_NAMES[self._newest("Produce", "rolling")["ErrorCode"]] == "KAFKA_STORAGE_ERROR")

        def is_offline() -> bool:
            for api in ("Produce", "Fetch", "ListOffsets"):
                self._in_every_version(api, self._one("rolling", 0))
            partition = dict(entries({"Topics": [self._describe("rolling")]}))["rolling", 0]
            return bool(partition["LeaderId"] == -1 and partition["OfflineReplicas"] == [1])

        self.counts.add([("metadata-failed-directory", wait_for(is_offline, 30, 0.3))], 1, self._describe("rolling"))
        self.metadata()

    def throttle(self) -> None:
        quota = {"Entity": [{"EntityType": "client-id", "EntityName": "test"}], "Ops": [{"Key": "consumer_byte_rate", "Value": 1000}]}
        self.call("AlterClientQuotas", 1, {"Entries": [quota]})
        _require("a throttled Fetch", lambda: self.call("Fetch", 12, self._all(FetchOffset=2))["ThrottleTimeMs"] > 0)

    def run(self) -> None:
        with contextlib.closing(self.connection):
            for step in (self.create_topics, self.metadata, self.produce, self.fetch_after_acks_1, self.transactions, self.list_offsets,
                         self.fetch, self.redirect, self.sessions, self.stop_broker, self.fail_directory, self.throttle):
                step()


class Caught(Exception):
    """A control has broken its rule, so the remaining situations are not needed."""


def run(binary: str, kind: str, counts: RuleCounts, environment: dict[str, str]) -> None:
    with Cluster(binary, [Plan(kind, "bc"), Plan(kind, "b")], SETTINGS | (RINGMAIN_SETTINGS if kind == "R" else {})) as cluster:
        for node in cluster.nodes:
            node.settings |= {"broker.rack": str(node.id), "log.dirs": f"{node.data},{node.folder / 'second'}"}
            node.environment = environment
        cluster.start()
        with contextlib.suppress(Caught):
            Situations(cluster, counts).run()


def check_rules(binary: str, kind: str, results: Results) -> None:
    broken: dict[str, list[str]] = {rule: [] for rule in documented_rules()}
    counts = RuleCounts(lambda rule, _, text: broken[rule].append(text))
    run(binary, kind, counts, {})
    applied = counts.applied()
    results.check("exactly the documented rules have applied", applied.keys() == broken.keys(), applied.keys() ^ broken.keys())
    for rule, texts in broken.items():
        print(f"{applied.get(rule, 0):7} {rule}")
        results.check(rule, not texts, f"is broken by {len(texts)} responses: {min(texts, key=len, default='')}")


def check_controls(binary: str, rules: list[str], results: Results) -> None:
    check_rules(binary, "R", results)  # A control shows nothing if the unchanged broker breaks its rule too.
    changed, caught = build_for_rules(binary), set()

    def report(chosen: str, rule: str, node: int, text: str) -> None:
        if rule == chosen:
            caught.add(rule)
            raise Caught

    for rule in rules:
        run(changed, "R", RuleCounts(functools.partial(report, rule)), {CHOSEN_RULE: rule})
        results.check(f"{rule} catches a broker that breaks it", rule in caught)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binary")
    mode = parser.add_mutually_exclusive_group()
    mode.add_argument("--oracle", action="store_true", help="run Apache Kafka, to show that the rules are right")
    mode.add_argument("--controls", nargs="*", metavar="RULE", help="change the broker to break each rule, and pass only if that is reported")
    arguments, results = parser.parse_args(), Results("rules for responses")
    if reason := missing([Need.KAFKA]):
        results.skip("the run", reason)
    elif arguments.controls is not None:
        check_controls(arguments.binary, arguments.controls or documented_rules(), results)
    else:
        check_rules(arguments.binary, "A" if arguments.oracle else "R", results)
    return results.finish()


if __name__ == "__main__":
    sys.exit(main())
