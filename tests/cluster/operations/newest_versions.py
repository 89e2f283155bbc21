"""Request versions of Apache Kafka 4.4 that the conformance test's Go library cannot encode. Kafka itself must pass too."""

from __future__ import annotations

from tests.harness.checks import differences
from tests.harness.groups import Member, coordinator_of
from tests.harness.nodes import Cluster
from tests.harness.scenario import Need, Tier, scenario
from tests.harness.wire import Code, call

SETTINGS = {"offsets.topic.num.partitions": "1", "offsets.topic.replication.factor": "1"}


@scenario(Tier.CI, needs=[Need.KAFKA], nodes="Rbc", settings=SETTINGS)
@scenario(Tier.PRODUCT, nodes="Abc", settings=SETTINGS)
def the_newest_request_versions_get_kafkas_errors(cluster: Cluster) -> list[str]:
    address = (cluster.node(1).host, cluster.node(1).port)

    def handshake(cluster_id: str | None, node_id: int) -> int:
        request = {"ClientSoftwareName": "test", "ClientSoftwareVersion": "1", "ClusterId": cluster_id, "NodeId": node_id}
        return int(call(address, "ApiVersions", request, 5)["ErrorCode"])

    def delete(group: str) -> tuple[int, str | None]:
        (result,) = call(address, "DeleteGroups", {"GroupsNames": [group]}, 3)["Results"]
        return result["ErrorCode"], result["ErrorMessage"]

    cluster.create("orders", replicas=1)
    Member(coordinator_of(cluster, "g"), "consumer", "g", "a").wait_for_holdings(1)
    commit = {"TransactionalId": "x", "GroupId": "g", "Topics": [{"TopicId": b"7" * 16, "Partitions": [{"PartitionIndex": 0}]}]}
    return differences({
        "ApiVersions for this node or any": ([0, 0], [handshake(cluster.id, 1), handshake(None, -1)]),
        "ApiVersions for another one": ([Code.REBOOTSTRAP_REQUIRED] * 2, [handshake(cluster.id, 2), handshake("other", 1)]),
        "ApiVersions with only one of the ids": ([Code.INVALID_REQUEST] * 2, [handshake(cluster.id, -1), handshake(None, 1)]),
        "ApiVersions as release 0.3 sends it": (0 if cluster.node(1).plan.kind == "R" else Code.INVALID_REQUEST, handshake(None, 0)),
        "DeleteGroups": ([(Code.NON_EMPTY_GROUP, None), (Code.GROUP_ID_NOT_FOUND, None)], [delete("g"), delete("missing")]),
        "TxnOffsetCommit for an unknown topic": (Code.UNKNOWN_TOPIC_ID, call(address, "TxnOffsetCommit", commit, 6)["ErrorCode"]),
    })
