#!/usr/bin/env python3
"""The same random events (decisions.go) at Apache's controller and at Ringmain's; the records that they write are compared field by
field, as Kafka's own tool reads them: decisions.py BINARY [SEED]"""

from __future__ import annotations

import json
import subprocess
import sys
from pathlib import Path
from typing import Any

TOP = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(TOP))

from tests.harness.nodes import START_SECONDS, Cluster, Plan, wait_for
from tests.harness.requirements import Need, missing
from tests.harness.results import Results

PROGRAM = TOP / "build/conformance/conformance"
STORIES, EVENTS = 60, 40  # each story has brokers and a topic of its own; their ids fit a byte
SETTINGS = {"broker.session.timeout.ms": "600000", "controller.quorum.append.linger.ms": "0"}
SETTINGS["ringmain.recovery.wait.ms"] = "-1"  # brokers on paper report no logs; no election may follow from a timeout
DRAWN = ("topicId", "brokerEpoch")  # by chance, or by the place in the log
SETS = ("eligibleLeaderReplicas", "lastKnownElr", "features")  # in the order of a Java HashSet

Record = dict[str, Any]


def read_log(folder: Path) -> list[list[Record]]:
    """By event; within one, Kafka goes through partitions in no certain order."""
    words = ["java", "-XX:TieredStopAtLevel=1", "-cp", f"{TOP}/build/kafka/libs/*", "org.apache.kafka.tools.DumpLogSegments"]
    log = folder / "__cluster_metadata-0" / f"{0:020}.log"
    text = subprocess.run([*words, "--cluster-metadata-decoder", "--files", str(log)], capture_output=True, text=True, check=True).stdout
    events: list[list[Record]] = []
    for payload in (json.loads(line.split("payload: ")[1]) for line in text.splitlines() if "payload: " in line):
        fields = {key: sorted(value, key=str) if key in SETS else value for key, value in payload["data"].items() if key not in DRAWN}
        if fields.get("name") == "log.retention.bytes":
            events.append([])
        elif events and payload["type"] not in ("NO_OP_RECORD", "REGISTER_CONTROLLER_RECORD"):
            events[-1].append({"type": payload["type"], **fields})
    return [sorted(records, key=lambda record: record.get("partitionId", -1)) for records in events[:-1]]


def decide(binary: str, kind: str, seed: str) -> tuple[list[str], list[list[Record]]]:
    with Cluster(binary, Plan.read(kind + "c"), SETTINGS) as cluster:
        node = cluster.nodes[0]
        node.format()
        node.launch()
        wait_for(lambda: node.known_controller() == node.id, START_SECONDS)
        words = [str(PROGRAM), "decisions", f"{node.host}:{node.controller_port}", seed, str(STORIES), str(EVENTS)]
        lines = subprocess.run(words, stdout=subprocess.PIPE, text=True, check=True).stdout.splitlines()
        node.kill()
        return lines, read_log(node.data)


def keeps_a_stranger(record: Record) -> bool:
    """Kafka keeps among the eligible leaders who is no replica any more; from there on the two go different ways."""
    return "replicas" in record and not set(record.get("eligibleLeaderReplicas", [])) <= set(record["replicas"])


def elects_unseen(line: str, kafka: list[Record], ringmain: list[Record]) -> bool:
    """Kafka elects the last known leader on its own, where Ringmain first queries the logs; nothing else may differ."""
    unclean = {record["partitionId"] for record in kafka if record.get("leaderRecoveryState") == 1}
    if not unclean or line == "election of type 1":
        return False
    waits = all(record.get("leader", -1) < 0 for record in ringmain if record.get("partitionId") in unclean)
    theirs, ours = ([record for record in records if record.get("partitionId") not in unclean] for records in (kafka, ringmain))
    return waits and theirs == ours


def differ_only_in(field: str, kafka: list[Record], ringmain: list[Record]) -> bool:
    theirs, ours = ([{key: value for key, value in r.items() if key != field} for r in records] for records in (kafka, ringmain))
    return kafka != ringmain and theirs == ours


def protects_records(lines: list[str], kafka: list[Record], ringmain: list[Record]) -> bool:
    """The differences of differences.md for unclean elections during a reassignment, lost directories and a changed minimum."""
    *earlier, line = lines
    if line.startswith("min.insync.replicas"):
        return kafka != ringmain and kafka == [record for record in ringmain if set(record) != {"type", "partitionId", "lastKnownElr"}]
    if line.startswith("ISR of") and kafka and not ringmain:
        partition, members = line.split()[2], kafka[0].get("isr", [])
        return any(f"{n} loses directory 1" in earlier or f"{n} has {partition} in directory 1" in earlier for n in members)
    if line.endswith("in directory 1"):
        return differ_only_in("eligibleLeaderReplicas", kafka, ringmain)
    return any(r.get("leaderRecoveryState") == 1 for r in kafka) and differ_only_in("removingReplicas", kafka, ringmain)


def compare_story(lines: list[str], theirs: list[list[Record]], ours: list[list[Record]]) -> tuple[int, bool]:
    """Records that are equal, and whether none differs."""
    equal = 0
    for at, (kafka, ringmain) in enumerate(zip(theirs, ours, strict=True)):
        if any(map(keeps_a_stranger, kafka)) or elects_unseen(lines[at], kafka, ringmain):
            break
        if protects_records(lines[: at + 1], kafka, ringmain):
            break
        if kafka != ringmain:
            for line, records in zip(lines[:at], theirs, strict=False):
                print("   ", line, [record for record in records if "partitionId" in record])
            print(f"FAILED {lines[at]}\n    kafka={kafka}\n    ringmain={ringmain}")
            return equal, False
        equal += len(kafka)
    return equal, True


def main() -> int:
    binary, seed = sys.argv[1], sys.argv[2] if len(sys.argv) > 2 else "1"
    results = Results("decisions")
    if reason := missing([Need.KAFKA, Need.GO]):
        results.skip("all", reason)
        return results.finish()
    subprocess.run(["flock", ".", "go", "build", "-buildvcs=false", "-o", str(PROGRAM), "."], cwd=TOP / "tests/conformance", check=True)
    lines, theirs = decide(binary, "A", seed)
    ours = decide(binary, "R", seed)[1]
    if not len(lines) == len(theirs) == len(ours):
        print(f"FAILED: of {len(lines)} events Kafka's log has {len(theirs)}, Ringmain's {len(ours)}")
        return 1
    found = [compare_story(lines[at : at + EVENTS], theirs[at : at + EVENTS], ours[at : at + EVENTS]) for at in range(0, len(lines), EVENTS)]
    for _, is_good in found:
        results.count(is_good)
    compared = sum(equal for equal, _ in found)
    print(f"{compared} records are equal")
    results.check("records were compared", compared > 0)
    return results.finish()


if __name__ == "__main__":
    sys.exit(main())
