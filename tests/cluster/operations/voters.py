"""Who votes: from the configuration into the log, out of it and in again, with Kafka's tools."""

from __future__ import annotations

import re
import socket

from tests.harness.nodes import Cluster, Node, wait_for
from tests.harness.scenario import Need, Skip, Tier, scenario
from tests.harness.topics import try_create


def voters(cluster: Cluster) -> dict[int, str]:
    """Their directories, by node."""
    said = cluster.kafka("MetadataQuorumCommand", "describe", "--status").stdout
    line = next((line for line in said.splitlines() if line.startswith("CurrentVoters")), "")
    return {int(i): directory for i, directory in re.findall(r'"id": (\d+), "directoryId": "([^"]+)"', line)}


def tells_level(node: Node) -> bool:
    """ApiVersions 3 names kraft.version only when it is above 0."""
    with socket.create_connection((node.host, node.port), 3) as s:
        s.sendall(bytes([0, 0, 0, 17, 0, 18, 0, 3, 0, 0, 0, 1, 0, 1, 120, 0, 2, 120, 2, 49, 0]))
        return b"kraft.version" in s.recv(65536)


@scenario(Tier.PRODUCT, needs=[Need.KAFKA])
def static_voters_become_dynamic(cluster: Cluster) -> list[str]:
    """kraft.version 1; then one of them leaves the quorum, and the others go on without it."""
    if sum(n.is_controller for n in cluster.nodes) < 3:
        raise Skip("it needs three controllers")
    last = ""

    def upgraded() -> bool:
        nonlocal last
        for node in cluster.brokers:
            tells_level(node)  # an answer that is kept for the next one
        done = cluster.kafka("FeatureCommand", "upgrade", "--feature", "kraft.version=1")
        last = done.stdout + done.stderr
        return done.returncode == 0

    if not wait_for(upgraded, 30, 1):  # every voter has to tell the leader its directory first
        return ["the level stays 0: " + last]
    if not wait_for(lambda: all(map(tells_level, cluster.brokers)), 5):
        return ["not every broker tells the new level"]
    shown = cluster.kafka("FeatureCommand", "describe").stdout
    problems = [] if re.search(r"kraft.version.*FinalizedVersionLevel: 1", shown) else ["not shown: " + shown]
    before = voters(cluster)
    active = cluster.active_controller()
    leaving = next(n for n in cluster.nodes if n.is_controller and n is not active)
    if leaving.id not in before:
        return [*problems, f"node {leaving.id} has no directory: {before}"]
    words = ["--controller-id", str(leaving.id), "--controller-directory-id", before[leaving.id]]
    done = cluster.kafka("MetadataQuorumCommand", "remove-controller", *words)
    if done.returncode != 0 or leaving.id in voters(cluster):
        problems.append(f"node {leaving.id} still votes: {done.stdout} {done.stderr}")
    for node in cluster.nodes:
        node.stop()
        node.start()
    if set(voters(cluster)) != set(before) - {leaving.id}:
        problems.append(f"after a restart of each node: {voters(cluster)}")
    if not wait_for(lambda: try_create(cluster, "after-voters"), 30, 0.2):
        problems.append("no topic can be made any more")
    return problems
