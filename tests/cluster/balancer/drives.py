"""The balancer on small file systems of different sizes."""

from __future__ import annotations

from pathlib import Path
from typing import Any

from tests.harness.balancer import OFF, THROTTLE, fill, logged, wait_for_cluster, wait_for_replicas, wait_for_state
from tests.harness.checks import must, require, require_equal
from tests.harness.drives import drives, fill_with_other_files, use_of
from tests.harness.nodes import STABLE_LEADERS, Cluster
from tests.harness.scenario import Need, Tier, scenario
from tests.harness.topics import records
from tests.packaging.support import mount

LIMIT = 0.85
TOLERANCE = 0.1  # the default of ringmain.balancer.tolerance
SETTINGS = OFF | STABLE_LEADERS | {"ringmain.disk.reserve.bytes": "0", THROTTLE: "8000000", "replica.fetch.max.bytes": "65536",
                                   "ringmain.balancer.disk.max.load": str(LIMIT)}


def wait_until_even(cluster: Cluster, paths: list[Path]) -> None:
    def is_even(seen: Any) -> bool:
        uses = [use_of(path) for path in paths]
        return seen["balancer"]["state"] == "ready" and max(uses) - min(uses) < 0.08

    wait_for_cluster(cluster, "the drives are equally full", is_even)
    print("the drives are used to", [f"{use_of(path):.0%}" for path in paths])


def brokers_have_their_shares(seen: Any) -> bool:
    """To within the tolerance and one replica. A share follows the space for replicas below 95 % of the limit."""
    stored = [broker["bytes"] for broker in seen["brokers"]]
    capacities = [broker["bytes"] + broker["free_bytes"] - (1 - 0.95 * LIMIT) * broker["disk_bytes"] for broker in seen["brokers"]]
    shares = [sum(stored) * capacity / sum(capacities) for capacity in capacities]
    replica_bytes = sum(stored) / sum(broker["replicas"] for broker in seen["brokers"])
    return all(abs(size - share) <= TOLERANCE * share + replica_bytes for size, share in zip(stored, shares, strict=True))


@scenario(Tier.CI, needs=[Need.NAMESPACES], nodes="Rbc,Rb,Rb", start=False, settings=SETTINGS)
def a_full_broker_gives_replicas_away_and_no_receiver_crosses_the_limit(cluster: Cluster) -> list[str]:
    """Receivers are filled to 95 % of the limit. Other files leave them space for two and three replicas, and later for none.
    A broker reports its free space to about 1 MiB."""
    with drives(cluster, [120], [60], [120]) as (full, small, large):
        cluster.start()
        fill_with_other_files(small, 0.67)
        fill_with_other_files(large, 0.72)
        fill(cluster, "orders", [1], 36, 3000)
        require(use_of(full) > 0.9, "the first drive is above the limit")
        must(cluster, "cluster", "balancer", "on")

        def is_relieved(seen: Any) -> bool:
            require(max(use_of(small), use_of(large)) <= LIMIT, "the receivers stay below the limit")
            return seen["balancer"]["state"] == "ready" and use_of(full) <= LIMIT

        wait_for_cluster(cluster, "the first drive is below the limit", is_relieved)
        require(any("reason=disk_limit" in line for line in logged(cluster, "started a move")), "the reason is logged")
        for path, use in ((small, 0.84), (large, 0.845), (full, 0.95)):
            fill_with_other_files(path, use)
        require_equal("full directories", wait_for_state(cluster, "stalled", "no_space")["full_directories"], 1)
        require(max(use_of(small), use_of(large)) <= LIMIT, "the receivers have stayed below the limit")
        require_equal("records", len(records(cluster, "orders")), 36 * 300)
    return []


@scenario(Tier.CI, needs=[Need.NAMESPACES], nodes="Rbc,Rb,Rb", start=False, settings=SETTINGS)
def drives_of_different_sizes_end_equally_full(cluster: Cluster) -> list[str]:
    with drives(cluster, [30], [60], [120]):
        cluster.start()
        for node in cluster.brokers:
            fill(cluster, f"orders{node.id}", [node.id], 24, 900)
        must(cluster, "cluster", "balancer", "on")
        wait_for_cluster(cluster, "each broker has its share", lambda seen: seen["balancer"]["state"] == "ready" and brokers_have_their_shares(seen))
    return []


@scenario(Tier.CI, needs=[Need.NAMESPACES], nodes="Rbc", start=False, settings=SETTINGS)
def a_full_directory_shares_its_replicas_with_an_added_one(cluster: Cluster) -> list[str]:
    node = cluster.node(1)
    with drives(cluster, [25, 35]) as paths:
        both, node.settings["log.dirs"] = node.settings["log.dirs"], str(paths[0])
        cluster.start()
        fill(cluster, "orders", [1], 36, 500)
        must(cluster, "cluster", "balancer", "on")
        wait_for_state(cluster, "stalled")
        node.stop()
        node.settings["log.dirs"] = both
        node.format("--ignore-formatted")
        node.start()
        wait_until_even(cluster, paths)
        require_equal("records", len(records(cluster, "orders")), 36 * 50)
    return []


@scenario(Tier.CI, needs=[Need.NAMESPACES], nodes="Rbc,Rb,Rb", start=False, settings=SETTINGS | {"ringmain.balancer.exclude.topic.names": "orders"})
def the_replicas_of_a_failed_directory_are_replaced(cluster: Cluster) -> list[str]:
    """The topic is excluded, so that nothing else moves it."""
    with drives(cluster, [20], [20, 20], [20]) as paths:
        cluster.start()
        fill(cluster, "orders", [1, 2], 6, 200)
        lost = len(list(paths[2].glob("orders-?")))
        require(lost > 0, "the directory has replicas")
        must(cluster, "cluster", "balancer", "on")
        mount("-t", "tmpfs", "-o", "ro", "failed", paths[2])
        paths.append(paths[2])
        for index in range(6):
            must(cluster, "produce", "orders", "--partition", str(index), text="x\n")
        wait_for_replicas(cluster, {1: 6, 2: 6 - lost, 3: lost})
        require(all("reason=failed_dir" in line for line in logged(cluster, "started a move")), "the reason is logged")
        require_equal("records", len(records(cluster, "orders")), 6 * 21)
    return []
