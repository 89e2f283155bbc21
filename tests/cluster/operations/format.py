"""`ringmain format` and Kafka's StorageTool create the same directories: each kind of node starts on what the other has formatted."""

from __future__ import annotations

import subprocess

from tests.harness.nodes import JAVA, Cluster, Node, Plan
from tests.harness.scenario import Need, Tier, scenario


def format_with(node: Node, kind: str, *options: str) -> str:
    """Returns the tool's error, or an empty string."""
    path = node.write_properties()
    words = ["-t", node.cluster.id, "-c", str(path), *options]
    tool = [node.cluster.binary, "format"] if kind == "R" else [*JAVA, "kafka.tools.StorageTool", "format"]
    done = subprocess.run([*tool, *words], capture_output=True, text=True, timeout=60)
    return "" if done.returncode == 0 else f"formatting failed: {done.stderr[-300:]}"


def check(cluster: Cluster, formatter: str, kind: str, is_dynamic: bool) -> list[str]:
    node = cluster.add(Plan(kind, "bc"))
    options = []
    if is_dynamic:
        node.settings = {
            "controller.quorum.voters": "",
            "controller.quorum.bootstrap.servers": f"{node.host}:{node.controller_port}",
        }
        options = ["--standalone"]
    problem = format_with(node, formatter, *options)
    if problem:
        return [problem]
    if not format_with(node, formatter, *options):
        return ["a formatted directory was formatted again"]
    node.start()
    described = cluster.query("cluster", "describe")
    if described is None or described["cluster_id"] != cluster.id:
        return [f"the node belongs to another cluster: {described}"]
    cluster.create("t", replicas=1)
    if cluster.run("produce", "t", text="x\n").returncode != 0:
        return ["producing failed"]
    return [] if node.stop() else ["the node did not stop"]


@scenario(Tier.CI, nodes="", needs=[Need.KAFKA])
def kafka_starts_on_ringmain_format_with_static_voters(cluster: Cluster) -> list[str]:
    return check(cluster, "R", "A", is_dynamic=False)


@scenario(Tier.CI, nodes="", needs=[Need.KAFKA])
def kafka_starts_on_ringmain_format_with_dynamic_voters(cluster: Cluster) -> list[str]:
    return check(cluster, "R", "A", is_dynamic=True)


@scenario(Tier.CI, nodes="", needs=[Need.KAFKA])
def ringmain_starts_on_kafka_format_with_static_voters(cluster: Cluster) -> list[str]:
    return check(cluster, "A", "R", is_dynamic=False)


@scenario(Tier.CI, nodes="", needs=[Need.KAFKA])
def ringmain_starts_on_kafka_format_with_dynamic_voters(cluster: Cluster) -> list[str]:
    return check(cluster, "A", "R", is_dynamic=True)


@scenario(Tier.CI, nodes="")
def ringmain_starts_on_its_own_format_with_static_voters(cluster: Cluster) -> list[str]:
    return check(cluster, "R", "R", is_dynamic=False)


@scenario(Tier.CI, nodes="")
def ringmain_starts_on_its_own_format_with_dynamic_voters(cluster: Cluster) -> list[str]:
    return check(cluster, "R", "R", is_dynamic=True)
