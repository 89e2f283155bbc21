"""The Metadata request that creates a topic."""

from __future__ import annotations

from tests.harness import wire
from tests.harness.nodes import Cluster
from tests.harness.scenario import Need, Tier, scenario

UNKNOWN_TOPIC_OR_PARTITION, LEADER_NOT_AVAILABLE = 3, 5
# kafka-go's groups send version 6 and its Writer 8; sarama sends 10 by default, and kafka-ts 12.
ERRORS = {6: LEADER_NOT_AVAILABLE, 8: LEADER_NOT_AVAILABLE, 9: LEADER_NOT_AVAILABLE, 10: UNKNOWN_TOPIC_OR_PARTITION,
          12: UNKNOWN_TOPIC_OR_PARTITION}


@scenario(Tier.CI, nodes="Rbc,Rbc,Rbc", needs=[Need.KAFKA])
def every_broker_returns_the_error_that_clients_of_a_version_retry(cluster: Cluster) -> list[str]:
    problems = []
    for node in cluster.brokers:
        for version, wanted in ERRORS.items():
            request = {"Topics": [{"Name": f"new-{node.id}-{version}"}], "AllowAutoTopicCreation": True}
            error = wire.call((node.host, node.port), "Metadata", request, version=version)["Topics"][0]["ErrorCode"]
            if error != wanted:
                problems.append(f"broker {node.id} returns error {error} in version {version}, not {wanted}")
    return problems
