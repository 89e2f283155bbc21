"""`ringmain format` and Kafka's StorageTool make the same directories: each one's nodes start on what the other has formatted.
usage: format.py BINARY"""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2]))

from tests.harness.nodes import JAVA, KAFKA, Cluster, Node, Plan


def format_with(node: Node, kind: str, *options: str) -> str:
    """Whoever will run it; what went wrong: nothing."""
    path = node.write_properties()
    words = ["-t", node.cluster.id, "-c", str(path), *options]
    tool = [node.cluster.binary, "format"] if kind == "R" else [*JAVA, "kafka.tools.StorageTool", "format"]
    done = subprocess.run([*tool, *words], capture_output=True, text=True, timeout=60)
    return "" if done.returncode == 0 else f"{kind} does not format: {done.stderr[-300:]}"


def check(binary: str, formatter: str, runner: str, is_dynamic: bool) -> list[str]:
    with Cluster(binary, [Plan(runner, "bc")]) as cluster:
        node = cluster.node(1)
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
            return ["a formatted directory is formatted again"]
        node.start()
        described = cluster.ask("cluster", "describe")
        if described is None or described["cluster_id"] != cluster.id:
            return [f"the node is of another cluster: {described}"]
        cluster.create("t", replicas=1)
        if cluster.run("produce", "t", text="x\n").returncode != 0:
            return ["nothing can be written"]
        return [] if node.stop() else ["the node does not stop"]


def main() -> int:
    if not (KAFKA / ".complete").exists():
        print("SKIP format: Kafka's jars are not here")
        return 0
    passed = failed = 0
    for formatter, runner in (("R", "A"), ("A", "R"), ("R", "R")):
        for is_dynamic in (False, True):
            problems = check(sys.argv[1], formatter, runner, is_dynamic)
            passed += not problems
            failed += bool(problems)
            for problem in problems:
                print(f"FAILED format: {formatter} formats, {runner} runs, dynamic {is_dynamic}: {problem}")
    print(f"format: {passed} passed, {failed} failed")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
