"""tuning/container/kubernetes.yaml on a real kubelet."""

from __future__ import annotations

import re

from tests.engines import kubernetes
from tests.engines.scenario import scenario
from tests.harness.checks import require
from tests.harness.load import Load
from tests.harness.nodes import TOP
from tests.harness.requirements import Need

PODS = ("ringmain-0", "ringmain-1", "ringmain-2")


@scenario("kubernetes", [Need.LIBRDKAFKA])
def example_keeps_its_records_through_an_eviction(binary: str) -> list[str]:
    example = (TOP / "tuning/container/kubernetes.yaml").read_text()
    with kubernetes.running(binary) as cluster, cluster.clients("ringmain:9092") as clients:
        cluster.kubectl("apply", "-f", "-", text=re.sub(r'requests: \{cpu: "2", memory: 4Gi\}', "requests: {cpu: 100m, memory: 256Mi}", example))
        cluster.wait_until(lambda: all(map(cluster.is_ready, PODS)) and clients.alive() == [0, 1, 2], "three brokers are up")
        clients.create("orders", partitions=3)
        load = Load(clients, "orders", 3)
        load.wait_for_records(1000)
        cluster.wait_until(lambda: cluster.evict(PODS[0]), "a pod may be evicted")
        require(not cluster.evict(PODS[1]), "the disruption budget keeps the second pod")
        cluster.wait_until(lambda: cluster.is_ready(PODS[0]), "the pod is back")
        for partition in range(3):
            clients.wait_for_isr("orders", 3, partition, seconds=180)
        load.wait_for_records(1000)
        return load.stop()
