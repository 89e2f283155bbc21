"""Consumers read from a replica in their own rack (KIP-392)."""

from __future__ import annotations

import subprocess
from pathlib import Path

from tests.harness.nodes import Cluster, end_with_parent, wait_for
from tests.harness.programs import compiled
from tests.harness.scenario import Need, Tier, scenario
from tests.harness.topics import produce

SELECTOR = "org.apache.kafka.common.replica.RackAwareReplicaSelector"


class Reader:
    def __init__(self, cluster: Cluster, topic: str, rack: str) -> None:
        self.path = Path(cluster.folder / f"{topic}-{rack}")
        words = [compiled("tests/cluster/clients/reader.c", "-lrdkafka"), cluster.bootstrap, topic, rack]
        with self.path.open("w") as out:
            self.process = subprocess.Popen(words, stdout=out, text=True, preexec_fn=end_with_parent)
        cluster.loads.append(self.process)

    def said(self) -> list[str]:
        return self.path.read_text().rpartition("\n")[0].splitlines()  # the last line may be half there

    def brokers(self) -> list[int]:
        """Those it has read from, in order."""
        return [int(line.split()[1]) for line in self.said() if line.startswith("from ")]

    def values(self) -> list[str]:
        return [line.split()[1] for line in self.said() if not line.startswith("from ")]

    def waits_for(self, count: int, broker: int) -> bool:
        return wait_for(lambda: len(self.values()) >= count and self.brokers()[-1:] == [broker], 30, 0.1)


@scenario(Tier.CI, needs=[Need.LIBRDKAFKA])
def consumer_fetches_from_its_rack(cluster: Cluster) -> list[str]:
    """It is told to read from the follower there, and gets everything, also what came while that one was gone: librdkafka waits for
    it, with Apache's brokers, too."""
    cluster.settings["replica.selector.class"] = SELECTOR
    for node in cluster.brokers:
        node.settings["broker.rack"] = f"rack-{node.id}"
        node.stop()
        node.start()
    if not wait_for(lambda: len(cluster.alive()) == len(cluster.brokers), 30, 0.2):
        return [f"only {cluster.alive()} came back"]
    follower, leader = cluster.expendable()[:2]
    cluster.assign("racks", [leader.id, follower.id])
    cluster.wait_for_isr("racks", 2)
    readers = {node.id: Reader(cluster, "racks", f"rack-{node.id}") for node in (leader, follower)}
    lines = [str(i) for i in range(2000)]
    problems = [] if produce(cluster, "racks", "\n".join(lines[:1000]) + "\n") else ["nothing is taken"]
    for broker, reader in readers.items():
        if not reader.waits_for(1000, broker):
            problems.append(f"in the rack of {broker}: {len(reader.values())} records, from brokers {reader.brokers()}")
    follower.kill()
    if not produce(cluster, "racks", "\n".join(lines[1000:]) + "\n", "--acks", "1"):
        problems.append("nothing is taken without the follower")
    if not readers[leader.id].waits_for(2000, leader.id):
        problems.append(f"without the follower: {len(readers[leader.id].values())} records at the leader")
    follower.start()
    cluster.wait_for_isr("racks", 2)
    for broker, reader in readers.items():
        if not wait_for(lambda reader=reader: reader.values() == lines, 30, 0.1):  # type: ignore[misc]
            problems.append(f"in the end, in that of {broker}: {len(reader.values())} records, from brokers {reader.brokers()}")
        reader.process.terminate()
    return problems
