"""tuning/container/kubernetes.yaml on a real kubelet: from the program and the file of 0.6 to those of today, and on to the chart."""

from __future__ import annotations

import json
import re
from pathlib import Path

from tests.engines import kubernetes, programs
from tests.engines.kubernetes import Kubernetes
from tests.engines.release import CHART, PODS, images, is_rolled_out
from tests.engines.scenario import scenario
from tests.engines.traffic import PARTITIONS, TimedLoad, step
from tests.harness.checks import must, require, require_equal
from tests.harness.nodes import TOP, Cluster
from tests.harness.programs import build_release
from tests.harness.requirements import Need

PATH = "tuning/container/kubernetes.yaml"
RELEASE_0_6 = "92c1fe1"
HOURS = 8760  # a retention that the user has written into the file
ADOPT = ("upgrade", "--install", "ringmain", CHART, "--take-ownership", "--force-conflicts", "--values=tuning/helm/kubernetes-values.yaml",
         "--wait", "--timeout=10m")


def apply_edited(cluster: Kubernetes, source: Path, edits: dict[str, str]) -> None:
    text = (source / PATH).read_text()
    for pattern, replacement in (edits | {r'cpu: ("2"|500m)': "cpu: 100m"}).items():
        text, count = re.subn(pattern, replacement, text)
        require(count > 0, f"{source / PATH} has {pattern}")
    cluster.kubectl("apply", "-f", "-", text=text)
    cluster.wait_until(lambda: is_rolled_out(cluster), "all pods have the file's template", 600)


def require_retention(clients: Cluster) -> None:
    for broker in range(len(PODS)):
        described = must(clients, "config", "describe", "broker", str(broker), "--all")
        require(bool(re.search(rf"^log\.retention\.hours\W+{HOURS}\b", described, re.M)), f"broker {broker} keeps its retention: {described}")


def adopt(cluster: Kubernetes) -> None:
    """The user keeps the retention, and accepts the chart's other changes."""
    before = cluster.get("/apis/apps/v1/namespaces/default/statefulsets/ringmain")["spec"]
    keep = ("--set-json", f"config={json.dumps({'log.retention.hours': HOURS})}", "--set=resources.requests.cpu=150m")
    message = cluster.refusal(*ADOPT)
    require(f"log.retention.hours: {HOURS} -> " in message and "belongs in config" in message, f"helm names the retention: {message}")
    message = cluster.refusal(*ADOPT, *keep)
    require_equal("the remaining changes", re.findall(r"^  (.* -> .*)", message, re.M), ["resources.requests.cpu: 100m -> 150m"])
    (advice,) = re.findall(r"add: (--set \S+)", message)
    require("log.retention.hours" in cluster.refusal(*ADOPT, keep[-1], *advice.split()), "the advice accepts only the changes that it lists")
    require_equal("the StatefulSet after the refusals", cluster.get("/apis/apps/v1/namespaces/default/statefulsets/ringmain")["spec"], before)
    cluster.helm(*ADOPT, *keep, *advice.split())
    require(is_rolled_out(cluster), "helm has waited for all pods")


def update_and_adopt(cluster: Kubernetes, clients: Cluster) -> list[str]:
    old_tag, problems = cluster.load_release(RELEASE_0_6), list[str]()
    variable = rf'\1- {{name: KAFKA_LOG_RETENTION_HOURS, value: "{HOURS}"}}\g<0>'
    apply_edited(cluster, programs.source_of(RELEASE_0_6),
                 {"image: ringmain": f"image: ringmain:{old_tag}", r"(\n +)- {name: KAFKA_MIN_INSYNC_REPLICAS": variable})
    require(RELEASE_0_6 in cluster.kubectl("exec", PODS[0], "--", "ringmain", "version"), "the pods run the program of 0.6")
    cluster.wait_until(lambda: clients.alive() == [0, 1, 2], "three brokers are up")
    clients.create("orders", partitions=PARTITIONS)
    load = TimedLoad(clients, "orders")
    with step("the update from 0.6", problems, load.delays):
        apply_edited(cluster, TOP, {r"(\n +)min\.insync\.replicas=": rf"\1log.retention.hours={HOURS}\g<0>"})
        require_equal("the images", images(cluster), ["ringmain"] * 3)
    cluster.cache_names_for(1)
    with step("the adoption by the chart", problems, load.delays):
        adopt(cluster)
        require_retention(clients)
    return problems + load.stop()


@scenario("kubernetes", [Need.LIBRDKAFKA], seconds=2400, prepare=lambda: build_release(RELEASE_0_6))
def example_updates_a_cluster_of_0_6_and_the_chart_adopts_it(binary: str) -> list[str]:
    with kubernetes.running(binary) as cluster, cluster.clients("ringmain:9092") as clients:
        return update_and_adopt(cluster, clients)
