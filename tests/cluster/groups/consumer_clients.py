"""Java, librdkafka and franz-go in one consumer group (KIP-848), which starts and ends as a classic group."""

from __future__ import annotations

from tests.harness.consumers import FRANZ, PARTITIONS, TIMING, Group, prepare
from tests.harness.nodes import Cluster
from tests.harness.scenario import Need, Tier, scenario


@scenario(Tier.PRODUCT, needs=[Need.KAFKA, Need.GO], settings=TIMING, prepare=prepare, seconds=900)
def three_clients_share_a_consumer_group(cluster: Cluster) -> list[str]:
    group = Group(cluster)
    cluster.create("t", partitions=PARTITIONS)
    group.start_librdkafka("classic", "classic", "t")
    group.settle("classic")
    group.start_java("java", "consumer")
    group.settle("consumer")
    group.start_librdkafka("librdkafka", "consumer", "^t.*")
    group.start("franz-go", FRANZ, cluster.brokers[0].address, "g", "t")
    group.settle("consumer")
    before = [pair for pair in group.events() if pair[0] != "classic" and pair[1]["name"] == "partitions_revoked"]
    coordinator = cluster.wait_for_leader("__consumer_offsets")
    coordinator.kill()
    cluster.wait_for_leader("__consumer_offsets", other_than=coordinator)
    group.settle("consumer")
    after = [pair for pair in group.events() if pair[0] != "classic" and pair[1]["name"] == "partitions_revoked"]
    for name, expected_type in (("java", "consumer"), ("franz-go", "consumer"), ("librdkafka", "classic")):
        group.stop(name)
        group.settle(expected_type)
    return [] if before == after else [f"the loss of the coordinator revoked partitions: {after[len(before) :]}"]
