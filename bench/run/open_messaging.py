"""Workloads in the shape of the OpenMessaging benchmark's 1-topic-100-partitions-1kb-4p-4c-*. OpenMessaging.java has the clients."""

from __future__ import annotations

import itertools
import json
import subprocess
from collections.abc import Sequence

from cluster_lines import EVERYDAY, KEYED, Row, Scale, Topic, Workload
from servers import ROOT

JAVA = ["java", "-Xms2g", "-Xmx2g", "-XX:+UseZGC", "-cp", f"{ROOT}/build/kafka/libs/*", f"{ROOT}/bench/run/OpenMessaging.java"]
SHAPES = {100: EVERYDAY, 288: KEYED}
UNITS = {"rate": "records acknowledged per second", "delay-p99": "publish delay p99, ms"} | {
    f"{kind}-{percentile}": f"{kind} {percentile}, ms" for kind in ("publish", "end-to-end") for percentile in ("p50", "p99", "p99.9")}


def plan(rates: Sequence[int]) -> tuple[list[Workload], dict[str, Row]]:
    workloads: list[Workload] = []
    rows: dict[str, Row] = {}
    for (partitions, shape), rate in itertools.product(SHAPES.items(), rates):
        key, title = f"openmessaging-{partitions}-{rate}", f"OpenMessaging, {partitions} partitions, {rate:,} records per second"
        workloads.append(Workload(key, shape, str(rate), measure, needs_empty_topic=True))
        rows |= {f"{key}-{name}": (title, unit, None, None) for name, unit in UNITS.items()}
    return workloads, rows


def measure(topic: Topic, rate: str, scale: Scale) -> dict[str, float]:
    target = topic.target
    properties = target.options[1:]  # the argument of --command-config
    command = [*JAVA, target.bootstrap, topic.name, rate, str(scale.seconds / 2), str(scale.seconds), *properties]
    done = subprocess.run(command, capture_output=True, text=True)
    if done.returncode != 0:
        raise RuntimeError(f"{target.name}: OpenMessaging at {rate} records per second: {done.stderr[-400:]}")
    target.command("group", "delete", topic.name)
    found: dict[str, float] = json.loads(done.stdout.splitlines()[-1])
    return found
