"""Somebody deletes a leader's files while its broker runs."""

from __future__ import annotations

import shutil
from collections.abc import Callable
from pathlib import Path

from tests.harness.checks import require_equal
from tests.harness.nodes import Cluster
from tests.harness.numbered_topic import create, write
from tests.harness.scenario import Tier, scenario


def hands_over_and_is_repaired(cluster: Cluster, delete: Callable[[Path], None]) -> list[str]:
    leader, follower = cluster.brokers
    create(cluster, leader.id, follower.id)
    write(cluster, 1, 100)
    delete(leader.data / "t-0")
    cluster.wait_for_leader("t", other_than=leader)
    write(cluster, 101, 200)
    leader.stop()
    leader.start()
    cluster.wait_for_isr("t", 2)
    follower.stop()
    cluster.wait_for_leader("t", other_than=follower)
    require_equal("the records", len(cluster.run("consume", "t", "--exit").stdout.split()), 200)
    return []


@scenario(Tier.CI, nodes="Rc,Rb,Rb")
def a_leader_whose_active_segment_is_deleted_hands_over(cluster: Cluster) -> list[str]:
    return hands_over_and_is_repaired(cluster, lambda path: (path / f"{0:020}.log").unlink())


@scenario(Tier.CI, nodes="Rc,Rb,Rb")
def a_leader_whose_directory_is_removed_hands_over(cluster: Cluster) -> list[str]:
    return hands_over_and_is_repaired(cluster, shutil.rmtree)
