"""What the Helm chart renders, for the values that a cluster of one machine without operators cannot try."""

from __future__ import annotations

import json
import os
import re
import subprocess

from tests.engines import programs
from tests.engines.programs import output
from tests.engines.scenario import scenario
from tests.harness.checks import require, require_equal
from tests.harness.nodes import TOP

CHART = "tuning/helm/ringmain"
REFUSALS = {
    "replicas=1": "at least controllers",
    "replica=5": "replica",
    "auth.enabled=true": "needs tls.enabled",
    "users[0].name=app": "need auth.enabled",
    "external.enabled=true,external.type=LoadBalancer": "needs external.domain",
    "external.loadBalancerSourceRanges[0]=10.0.0.0/8": "needs external.type",
    "config.listeners=A://:1": "must not have listeners",
    "mirrors[0].name=a": "secret",
    "mirrors[0].name=Site_A,mirrors[0].secret=a": "pattern",
    "mirrors[0].name=a,mirrors[0].secret=a,mirrors[1].name=a,mirrors[1].secret=b": "the name a twice",
}
EVERYTHING = ("--values", f"{CHART}/values-production.yaml", "--namespace", "shop", "--set", "monitoring.podMonitor=true,monitoring.rules=true,"
              "monitoring.dashboard=true,monitoring.passwordSecret.name=scraper,tls.issuerRef.name=authority,clusterDomain=corp,"
              "external.enabled=true,external.type=LoadBalancer,external.domain=kafka.example.com",
              "--set-json", 'config={"log.retention.ms": 604800000, "log.cleanup.policy": ["compact", "delete"]}')


def check_mirrors() -> None:
    mirrors = [{"name": "a", "secret": "a"}, {"name": "b", "secret": "b", "processes": 3}, {"name": "c", "secret": "c", "processes": 0}]
    deployments, policy = (output("helm", "template", "orders", CHART, *EVERYTHING, "--set-json", f"mirrors={json.dumps(mirrors)}",
                                  "--show-only", f"templates/{name}.yaml") for name in ("mirrors", "network-policy"))
    require_equal("the numbers of processes", re.findall(r"replicas: (.*)", deployments), ["1", "3", "0"])
    label = "ringmain/destination: orders-ringmain"
    require(label in deployments and not re.search(r"\bapp:", deployments), "the mirrors have their own label, and not that of the nodes")
    rules = [rule.splitlines()[0] for rule in policy.split("\n    - ") if label in rule]
    require_equal("what the mirrors may reach", rules, ["ports: [{port: 9092}]"])


@scenario("kubernetes")
def chart_renders_its_values_and_the_example(binary: str) -> list[str]:
    os.environ["PATH"] = f"{programs.helm().parent}:{os.environ['PATH']}"
    require_equal("kubernetes.yaml; run tuning/helm/manifest.sh", (TOP / "tuning/container/kubernetes.yaml").read_text().strip(),
                  output("tuning/helm/manifest.sh").strip())
    version = re.findall(r"^VERSION := (.*)", (TOP / "Makefile").read_text(), re.M)[0]
    require_equal("the chart's versions", re.findall(r"^(?:appV|v)ersion: (.*)", (TOP / CHART / "Chart.yaml").read_text(), re.M), [version] * 2)
    for values in ("values.yaml", "values-single.yaml", "values-production.yaml"):
        output("helm", "lint", "--strict", CHART, "--values", f"{CHART}/{values}")
    for setting, reason in REFUSALS.items():
        done = subprocess.run(["helm", "template", TOP / CHART, "--set", setting], capture_output=True, text=True)
        require(done.returncode != 0 and reason in done.stderr, f"{setting} is refused: {done.stderr}")

    text = output("helm", "template", "orders", CHART, *EVERYTHING)
    kinds = re.findall(r"^kind: (\w+)", text, re.M)
    for kind in ("Certificate", "NetworkPolicy", "PodMonitor", "PrometheusRule", "ClusterRoleBinding", "Secret"):
        require_equal(f"the number of {kind}s", kinds.count(kind), 1)
    require_equal("the number of load balancers", text.count("type: LoadBalancer"), 3)
    for line in ("log.retention.ms=604800000", "log.cleanup.policy=compact,delete", "- '*.orders-ringmain-nodes.shop.svc.corp'",
                 "hostname: orders-ringmain-2.kafka.example.com", "super.users=User:CN=orders-ringmain", "commonName: orders-ringmain"):
        require(line + "\n" in text, f"it has the line {line}")
    require_equal("the number of alerts", text.count(" alert: "), (TOP / CHART / "files/alerts.yml").read_text().count(" alert: "))
    dashboard = json.loads(re.findall(r"^  ringmain\.json: (.*)", text, re.M)[0])
    require_equal("the dashboard", dashboard, (TOP / CHART / "files/dashboard.json").read_text())
    check_mirrors()
    return []
