"""The example for Kubernetes, without Kubernetes: its pods are containers in namespaces, with its variables, probes and
volumes. A pod that is replaced gets a new root file system and a new address, and keeps its name and its volume."""

from __future__ import annotations

import http.client
import json
import re
import shutil
from pathlib import Path
from typing import Any

from tests.harness.nodes import wait_for
from tests.harness.results import Results
from tests.harness.runner import Tier
from tests.packaging.image import RECIPE, Container, Engine, Image
from tests.packaging.support import WAIT_SECONDS, mount, require, run, test

NAMESPACE = "shop"


def parse_objects(text: str) -> dict[tuple[str, str], Any]:
    """By kind and name."""
    require("docker-compose")  # it depends on the yaml module of Debian's Python
    to_json = "import json, sys, yaml; json.dump(list(yaml.load_all(sys.stdin.buffer, yaml.CSafeLoader)), sys.stdout)"
    return {(item["kind"], item["metadata"]["name"]): item for item in json.loads(run("/usr/bin/python3", "-c", to_json, text=text).stdout) if item}


def read_manifest() -> dict[tuple[str, str], Any]:
    """The specifications by kind and name."""
    return {key: item["spec"] for key, item in parse_objects((RECIPE / "kubernetes.yaml").read_text()).items()}


class StatefulSet:
    def __init__(self, engine: Engine, name: str, spec: Any) -> None:
        self.engine, self.name, self.spec = engine, name, spec
        self.pod_spec = spec["template"]["spec"]
        self.container = self.pod_spec["containers"][0]
        self.pods: dict[int, Container] = {}

    def host(self, index: int) -> str:
        return f"{self.name}-{index}.{self.spec['serviceName']}.{NAMESPACE}.svc.cluster.local"

    def variables(self, container: Any, index: int) -> dict[str, str]:
        fields = {"metadata.name": f"{self.name}-{index}", "metadata.namespace": NAMESPACE,
                  "metadata.labels['apps.kubernetes.io/pod-index']": str(index)}
        variables: dict[str, str] = {}
        for entry in container["env"]:
            value = entry["value"] if "value" in entry else fields[entry["valueFrom"]["fieldRef"]["fieldPath"]]
            variables[entry["name"]] = re.sub(r"\$\((\w+)\)", lambda match: variables[match[1]], value)
        return variables

    def claim(self, name: str, index: int) -> Path:
        """A new ext4 file system after fsGroup has been applied."""
        assert name in [claim["metadata"]["name"] for claim in self.spec["volumeClaimTemplates"]]
        volume = self.engine.work / f"{name}-{index}"
        if not volume.exists():
            (volume / "lost+found").mkdir(parents=True)
            shutil.chown(volume, 0, self.pod_spec["securityContext"]["fsGroup"])
            volume.chmod(0o2775)
        return volume

    def create_pod(self, index: int) -> None:
        name, (first,) = f"pod{len(self.engine.network.spaces)}", self.pod_spec["initContainers"]
        empty = {volume["name"]: self.engine.work / f"{name}-{volume['name']}" for volume in self.pod_spec["volumes"]}
        for folder in empty.values():
            folder.mkdir()
            folder.chmod(0o777)
        init = self.engine.create(f"{name}-init", self.variables(first, index), entrypoint=first["command"])
        for entry in first["volumeMounts"]:
            init.mount(entry["mountPath"], empty[entry["name"]])
        assert init.exit_code() == 0, init.log()
        pod = self.engine.create(name, self.variables(self.container, index))
        for entry in self.container["volumeMounts"]:
            pod.mount(entry["mountPath"], empty.get(entry["name"]) or self.claim(entry["name"], index))
        if self.container["securityContext"]["readOnlyRootFilesystem"]:
            mount("-o", "remount,bind,ro", pod.root)
        self.pods[index] = pod
        with self.engine.hosts.open("a") as hosts:
            hosts.write(f"{pod.ip} {self.host(index)}\n")
        pod.launch()

    def delete_pod(self, index: int) -> bool:
        """Whether it stopped cleanly within the grace period."""
        pod = self.pods[index]
        pod.process.terminate()
        code = pod.process.wait(self.pod_spec["terminationGracePeriodSeconds"])
        # In place and with the same length, because the other pods are reading the file.
        with self.engine.hosts.open("r+") as hosts:
            hosts.seek(hosts.read().index(f"{pod.ip} {self.host(index)}\n"))
            hosts.write("#")
        return code == 0 and pod.logged("clean=true")

    def probe(self, index: int, kind: str) -> bool:
        request = self.container[kind]["httpGet"]
        port = next(port["containerPort"] for port in self.container["ports"] if port["name"] == request["port"])
        connection = http.client.HTTPConnection(self.pods[index].ip, port, self.container[kind]["timeoutSeconds"])
        try:
            connection.request("GET", request["path"])
            return 200 <= connection.getresponse().status < 400
        except OSError:
            return False
        finally:
            connection.close()

    def wait_until(self, index: int, kind: str) -> bool:
        return bool(wait_for(lambda: self.probe(index, kind), WAIT_SECONDS))


def check_references(checks: Results, manifest: dict[tuple[str, str], Any], nodes: StatefulSet) -> None:
    labels, headless = nodes.spec["template"]["metadata"]["labels"], manifest["Service", nodes.spec["serviceName"]]
    for (kind, name), spec in manifest.items():
        selector = spec["selector"].get("matchLabels", spec["selector"])
        checks.check(f"{kind} {name} selects the pods", selector == {"app": "ringmain"} and selector.items() <= labels.items())
    checks.check("names resolve before the pods are ready, and no pod waits for another",
                 headless["publishNotReadyAddresses"] and nodes.spec["podManagementPolicy"] == "Parallel")
    checks.check("clients reach a pod that holds back evictions", manifest["Service", nodes.name]["publishNotReadyAddresses"])
    checks.check("one pod may be evicted", manifest["PodDisruptionBudget", nodes.name]["maxUnavailable"] == 1)
    checks.check("the user is the image's",
                 str(nodes.pod_spec["securityContext"]["runAsUser"]) == nodes.engine.image.settings["USER"])


def update(checks: Results, nodes: StatefulSet) -> None:
    nodes.container["env"].append({"name": "KAFKA_NUM_PARTITIONS", "value": "5"})
    for index in sorted(nodes.pods, reverse=True):
        checks.check(f"pod {index} stops cleanly", nodes.delete_pod(index), nodes.pods[index].log_tail())
        nodes.create_pod(index)
        checks.check(f"pod {index} is in sync again", nodes.wait_until(index, "startupProbe"), nodes.pods[index].log())
        checks.check("it has found its volume", not nodes.pods[index].logged("formatted the directories"))
        checks.check("all pods are live", all(nodes.wait_until(other, "livenessProbe") for other in nodes.pods))


@test(Tier.CI)
def kubernetes_example_survives_a_rolling_update(checks: Results, binary: str, work: Path) -> None:
    manifest, engine = read_manifest(), Engine(Image(binary, work), work)
    nodes = StatefulSet(engine, "ringmain", manifest["StatefulSet", "ringmain"])
    check_references(checks, manifest, nodes)
    nodes.create_pod(0)
    checks.check("a pod without a quorum is live, but not ready",
                 nodes.wait_until(0, "livenessProbe") and not nodes.probe(0, "readinessProbe"), nodes.pods[0].log())
    for index in range(1, nodes.spec["replicas"]):
        nodes.create_pod(index)
    for index, pod in nodes.pods.items():
        checks.check(f"pod {index} is in sync", nodes.wait_until(index, "startupProbe"), pod.log())
        checks.check("all of its variables have an effect", not pod.logged("no effect"), pod.log())

    bootstrap = "--bootstrap " + ",".join(f"{nodes.host(index)}:9092" for index in nodes.pods)
    producer = engine.create("producer", command=["bash", "-ec", f"""
        ringmain topic create orders --partitions 3 {bootstrap}
        for ((i = 0; ; i++)); do echo $i; echo $i >/tmp/last; [ ! -e /tmp/stop ] || break; sleep 0.02; done |
            ringmain produce orders {bootstrap}"""])
    producer.launch()
    checks.check("a client produces", wait_for((producer.root / "tmp/last").exists, WAIT_SECONDS), producer.log())
    update(checks, nodes)
    producer.write("/tmp/stop", "")
    checks.check("it gets no error", producer.process.wait(2 * WAIT_SECONDS) == 0, producer.log())
    consumed = nodes.pods[0].execute("ringmain", "consume", "orders", "--exit")
    expected = list(range(int((producer.root / "tmp/last").read_text()) + 1))
    checks.check("each record is there once", sorted(map(int, consumed.stdout.split())) == expected, consumed.stderr)
    created = nodes.pods[0].execute("sh", "-c", "ringmain topic create new && ringmain topic describe new")
    checks.check("the new variable applies", "5 partitions" in created.stdout, created.stdout + created.stderr)
    for pod in nodes.pods.values():
        pod.kill()


@test(Tier.CI)
def kubernetes_example_forms_no_cluster_of_two_empty_volumes(checks: Results, binary: str, work: Path) -> None:
    """The third pod may have the metadata."""
    nodes = StatefulSet(Engine(Image(binary, work), work), "ringmain", read_manifest()["StatefulSet", "ringmain"])
    for index in (0, 1):
        nodes.create_pod(index)
    pod, waiting = nodes.pods[0], "does not vote until every other voter"
    wait_for(lambda: pod.logged(waiting) or nodes.probe(0, "readinessProbe"), WAIT_SECONDS, 0.2)
    checks.check("they wait for it", pod.logged(waiting), pod.log())
    nodes.create_pod(2)
    checks.check("the cluster forms with it", nodes.wait_until(0, "readinessProbe"), pod.log())
    for pod in nodes.pods.values():
        pod.kill()
