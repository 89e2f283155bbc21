"""Runs a cluster's scenarios: run.py BINARY [--nodes Rbc,Rbc,Rbc] [NAME-PART]...

Nodes: R is Ringmain, A Apache Kafka; b a broker, c a controller, bc both. Without names all scenarios run, on one cluster."""

from __future__ import annotations

import argparse
import shutil
import sys
import time
import traceback
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2]))

import coordinators  # noqa: F401  (its scenarios)
import disks  # noqa: F401
from tests.harness import load
import racks  # noqa: F401
import voters  # noqa: F401
from tests.harness.network import Network
from tests.harness.nodes import KAFKA, Cluster, Plan
from scenarios import SCENARIOS


def heal(cluster: Cluster) -> None:
    for process in cluster.loads:  # of a scenario that has broken off
        process.kill()
        process.wait()
    cluster.loads.clear()
    cluster.unasked = []
    for node in cluster.nodes:
        node.go_on()
        if not node.is_running():
            node.start()


def run(cluster: Cluster, names: list[str], nodes: str) -> int:
    failed = 0
    for name in names:
        began = time.monotonic()
        try:
            problems = SCENARIOS[name](cluster)
        except Exception as error:
            problems = [f"{type(error).__name__}: {error}", traceback.format_exc(limit=-2)]
        failed += bool(problems)
        print(f"{'FAILED' if problems else 'passed'} {name} {nodes} in {time.monotonic() - began:.0f} s", flush=True)
        for problem in problems:
            print("   ", problem, flush=True)
        heal(cluster)
    return failed


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("binary")
    parser.add_argument("names", nargs="*")
    parser.add_argument("--nodes", default="Rbc,Rbc,Rbc")
    parser.add_argument("--keep", action="store_true", help="leave the folders of a failed run")
    parser.add_argument("--tame", action="store_true", help="Apache's nodes begin with features that Ringmain has")
    arguments = parser.parse_intermixed_args()
    has_kafka = (KAFKA / ".complete").exists() and shutil.which("java") is not None
    if not has_kafka and "A" in arguments.nodes:
        print("SKIP cluster: Kafka's jars or java are not here")
        return 0
    if not load.build():
        print("SKIP cluster: no librdkafka on this machine")
        return 0
    chosen = [n for n in SCENARIOS if not arguments.names or any(part in n for part in arguments.names)]
    if not has_kafka:  # it moves partitions with Kafka's own tool
        chosen = [name for name in chosen if "partition_moved" not in name]
    cut = [name for name in chosen if "cut_off_from" in name]
    isolated = [name for name in chosen if "isolated" in name]
    passed = failed = 0
    for names in (cut, [n for n in chosen if n not in cut + isolated], isolated):
        if not names:
            continue
        network = Network.open() if names is isolated else None
        if names is isolated and network is None:
            print(f"SKIP {' '.join(names)}: no network namespaces here")
            continue
        with Cluster(arguments.binary, Plan.read(arguments.nodes), network=network) as cluster:
            if names is cut:
                cluster.build_doors()
            if arguments.tame:
                cluster.features = ["--release-version", "4.2-IV1"]
                for name in ("group", "share", "streams"):
                    cluster.features += ["--feature", f"{name}.version=0"]
            cluster.start()
            bad = run(cluster, names, arguments.nodes)
            passed, failed = passed + len(names) - bad, failed + bad
            if bad > 0 and arguments.keep:
                print("the nodes' folders:", shutil.copytree(cluster.folder, str(cluster.folder) + "-kept"))
    print(f"cluster {arguments.nodes}: {passed} passed, {failed} failed")
    return 1 if failed or not passed else 0


if __name__ == "__main__":
    sys.exit(main())
