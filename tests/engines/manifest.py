"""tuning/container/kubernetes.yaml on a real kubelet."""

from __future__ import annotations

import re

from tests.engines import kubernetes
from tests.engines.programs import output
from tests.engines.scenario import scenario
from tests.harness.checks import require
from tests.harness.load import Load
from tests.harness.requirements import Need

PATH = "tuning/container/kubernetes.yaml"
RELEASE_0_6 = "92c1fe1"
PODS = ("ringmain-0", "ringmain-1", "ringmain-2")


def with_small_requests(example: str) -> str:
    return re.sub(r'cpu: ("2"|500m)', "cpu: 100m", example)


@scenario("kubernetes", [Need.LIBRDKAFKA])
def example_updates_a_cluster_from_the_file_of_0_6(binary: str) -> list[str]:
    old, new = output("git", "show", f"{RELEASE_0_6}:{PATH}"), output("cat", PATH)
    with kubernetes.running(binary) as cluster, cluster.clients("ringmain:9092") as clients:
        cluster.kubectl("apply", "-f", "-", text=with_small_requests(old))
        cluster.wait_until(lambda: all(map(cluster.is_ready, PODS)) and clients.alive() == [0, 1, 2], "three brokers are up")
        clients.create("orders", partitions=3)
        load = Load(clients, "orders", 3, environment={"PRODUCER_PAUSE_MS": "5"})
        load.wait_for_records(200)
        cluster.kubectl("apply", "-f", "-", text=with_small_requests(new))
        cluster.kubectl("rollout", "status", "statefulset/ringmain", "--timeout=10m")
        require(all("startupProbe" in cluster.pod(name)["spec"]["containers"][0] for name in PODS), "all pods were replaced")
        load.wait_for_records(200)
        return load.stop()
