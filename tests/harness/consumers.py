"""Java, librdkafka and franz-go processes as the members of one consumer group."""

from __future__ import annotations

import json
import subprocess
from pathlib import Path
from typing import Any

from tests.harness.nodes import JAVA, TOP, Cluster, end_with_parent, wait_for
from tests.harness.programs import librdkafka_python

FRANZ = TOP / "build/programs/franz_member"
PARTITIONS = 8
TIMING = {
    "group.consumer.heartbeat.interval.ms": "500",
    "group.consumer.min.heartbeat.interval.ms": "500",
    "group.consumer.session.timeout.ms": "30000",
    "group.consumer.min.session.timeout.ms": "30000",
    "offsets.topic.num.partitions": "1",
}
# Prints the events of Kafka's VerifiableConsumer until SIGTERM. Arguments: bootstrap, protocol, subscription.
LIBRDKAFKA_MEMBER = """
import json, signal, sys, time, confluent_kafka
def say(name, **fields):
    print(json.dumps({"name": name, "timestamp": time.time() * 1000, **fields}), flush=True)
def listener(name):
    return lambda _, some: say(name, partitions=[{"partition": one.partition} for one in some])
stopped = []
signal.signal(signal.SIGTERM, lambda *_: stopped.append(True))
settings = {"bootstrap.servers": sys.argv[1], "group.id": "g", "group.protocol": sys.argv[2], "auto.offset.reset": "earliest"}
consumer = confluent_kafka.Consumer(settings | ({"heartbeat.interval.ms": 500} if sys.argv[2] == "classic" else {}))
consumer.subscribe([sys.argv[3]], on_assign=listener("partitions_assigned"), on_revoke=listener("partitions_revoked"))
while not stopped:
    record = consumer.poll(0.2)
    if record is not None and not record.error():
        say("record_data", value=record.value().decode())
consumer.close()
"""


def prepare() -> None:
    librdkafka_python()
    subprocess.run(["go", "build", "-o", FRANZ, "."], cwd=TOP / "tests/cluster/clients/franz_member", check=True)


class Group:
    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self.members: dict[str, subprocess.Popen[str]] = {}
        self.outputs: dict[str, Path] = {}
        self.sent: set[str] = set()

    def start(self, name: str, *command: str | Path) -> None:
        self.outputs[name] = self.cluster.folder / f"{name}.out"
        with self.outputs[name].open("w") as out:
            self.members[name] = subprocess.Popen(command, stdout=out, stderr=subprocess.STDOUT, text=True, preexec_fn=end_with_parent)
        self.cluster.loads.append(self.members[name])

    def start_java(self, name: str, protocol: str) -> None:
        options = f"--bootstrap-server {self.cluster.bootstrap} --topic t --group-id g --group-protocol {protocol} --verbose"
        self.start(name, *JAVA, "org.apache.kafka.tools.VerifiableConsumer", *options.split())

    def start_librdkafka(self, name: str, protocol: str, subscription: str) -> None:
        self.start(name, librdkafka_python(), "-c", LIBRDKAFKA_MEMBER, self.cluster.bootstrap, protocol, subscription)

    def stop(self, name: str) -> None:
        process = self.members.pop(name)
        process.terminate()
        process.wait(90)

    def events(self) -> list[tuple[str, dict[str, Any]]]:
        """Of all members that there ever were, by time; a revocation goes before an assignment of the same millisecond."""
        lines = [(name, line) for name, path in self.outputs.items() for line in path.read_text().splitlines()]
        found = [(name, json.loads(line)) for name, line in lines if line.startswith("{") and line.endswith("}")]
        return sorted(found, key=lambda pair: (pair[1]["timestamp"], pair[1]["name"] != "partitions_revoked"))

    def owners(self) -> dict[int, str]:
        owners: dict[int, str] = {}
        for name, event in self.events():
            for partition in (one["partition"] for one in event.get("partitions", [])):
                if event["name"] == "partitions_assigned" and owners.setdefault(partition, name) != name:
                    raise RuntimeError(f"{name} got partition {partition} while {owners[partition]} had it")
                if event["name"] == "partitions_revoked" and owners.get(partition) == name:
                    del owners[partition]
        return owners

    def type(self) -> str:
        return str(next((group["type"] for group in self.cluster.query("group", "list") or []), "")).lower()

    def settle(self, expected_type: str) -> None:
        """Every member has its share, and a new record of each partition is read."""

        def is_balanced() -> bool:
            owners = list(self.owners().values())
            shares = [owners.count(name) for name in self.members]
            return sum(shares) == PARTITIONS and max(shares) - min(shares) <= 1 and self.type() == expected_type

        if not wait_for(is_balanced, 120, 0.5):
            raise RuntimeError(f"a {self.type()} group of {list(self.members)} is not balanced: {self.owners()}")
        for partition in range(PARTITIONS):
            value = str(len(self.sent))
            self.cluster.run("produce", "t", "--partition", str(partition), text=value + "\n").check_returncode()
            self.sent.add(value)
        if not wait_for(lambda: self.sent <= {event.get("value") for _, event in self.events()}, 120, 0.5):
            raise RuntimeError(f"{list(self.members)} do not read all records")
