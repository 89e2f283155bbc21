"""The broker in a container finds the limits that the engine has set in its cgroup."""

from __future__ import annotations

from pathlib import Path

from tests.engines import docker, kubernetes
from tests.engines.scenario import scenario
from tests.harness.checks import require, require_equal
from tests.packaging.support import http_get

MEMORY_BYTES = 256 << 20


def require_budget_in_limit(address: str) -> None:
    lines = http_get(f"http://{address}:9404/metrics")[1].splitlines()
    budget = sum(float(line.split()[-1]) for line in lines if line.startswith("ringmain_memory_limit_bytes"))
    require(0 < budget <= MEMORY_BYTES, f"the budget of {budget:.0f} bytes fits into the container")


@scenario("docker")
def budget_fits_into_the_memory_limit_of_docker(binary: str) -> list[str]:
    with docker.running(binary) as engine:
        engine.enter()
        engine.docker("run", "--detach", "--name=limited", f"--memory={MEMORY_BYTES}", "--publish=127.0.0.1:9404:9404", "ringmain")
        logs = ("sh", "-c", "docker logs limited 2>&1")
        engine.host.wait_until(lambda: 'msg="ready"' in engine.host.run(*logs), "the broker is ready")
        engine.docker("exec", "--interactive", "limited", "ringmain", "produce", "greetings", text="hello\n")
        records = engine.docker("exec", "limited", "ringmain", "consume", "greetings", "--beginning", "--exit")
        require_equal("the records", records, "hello\n")
        require_budget_in_limit("127.0.0.1")
    return []


def run_limited_pod(binary: str, images: Path | None = None) -> None:
    container = {"name": "broker", "image": "ringmain", "imagePullPolicy": "Never", "resources": {"limits": {"memory": MEMORY_BYTES}},
                 "readinessProbe": {"tcpSocket": {"port": 9404}, "periodSeconds": 2, "timeoutSeconds": 30}}
    with kubernetes.running(binary, images) as cluster:
        cluster.create(kubernetes.PODS, {"metadata": {"name": "limited"}, "spec": {"containers": [container], "enableServiceLinks": False}})
        cluster.wait_until(lambda: 'msg="ready"' in cluster.request("GET", f"{kubernetes.PODS}/limited/log")[1], "the broker is ready")
        cluster.wait_until(lambda: cluster.is_ready("limited"), "the pod is ready")
        require_budget_in_limit(cluster.pod("limited")["status"]["podIP"])


@scenario("kubernetes")
def budget_fits_into_the_memory_limit_of_a_pod(binary: str) -> list[str]:
    run_limited_pod(binary)
    return []
