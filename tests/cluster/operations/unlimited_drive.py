"""A log directory on a file system that reports no size."""

from __future__ import annotations

from tests.harness.drives import drives
from tests.harness.nodes import Cluster
from tests.harness.numbered_topic import create, write
from tests.harness.scenario import Need, Tier, scenario


@scenario(Tier.CI, needs=[Need.NAMESPACES], nodes="Rbc", start=False)
def a_tmpfs_without_a_size_is_not_full(cluster: Cluster) -> list[str]:
    with drives(cluster, [0]):
        cluster.start()
        create(cluster, cluster.brokers[0].id)
        write(cluster, 1, 100)
    return []
