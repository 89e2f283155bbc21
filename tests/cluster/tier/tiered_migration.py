"""A tiered topic moves from Apache Kafka to Ringmain and back, node by node and under load. Both use one bucket."""

from __future__ import annotations

import json

from tests.harness.checks import differences, must, require, wait_until
from tests.harness.load import Load, check
from tests.harness.migration import apache_settings, switch
from tests.harness.minio import Minio
from tests.harness.nodes import Cluster, Node, wait_for
from tests.harness.scenario import Need, Tier, scenario
from tests.harness.tiered import EARLIEST, EARLIEST_LOCAL, LATEST, SETTINGS, TIERED, add_replica, first_segment, offset

TOPIC = "orders"
PATIENCE_SECONDS = 240


def wait_until_more_is_remote(cluster: Cluster) -> None:
    """Until the present leader has uploaded, and deleted locally, all that the topic has now."""
    leader = cluster.wait_for_leader(TOPIC, seconds=PATIENCE_SECONDS)
    wait_for(lambda: offset(leader, TOPIC, LATEST) > 0, PATIENCE_SECONDS, 0.5)
    end = offset(leader, TOPIC, LATEST)
    if not wait_for(lambda: offset(leader, TOPIC, EARLIEST_LOCAL) >= end, PATIENCE_SECONDS, 0.5):
        raise RuntimeError(f"node {leader.id} ({leader.plan.kind}) does not tier the offsets below {end}")


def wait_until_it_appends(cluster: Cluster, leader: Node) -> None:
    require(cluster.wait_on_every_broker(lambda: cluster.leader(TOPIC) is leader), f"every broker knows that node {leader.id} leads")
    wait_until(lambda: offset(leader, TOPIC, LATEST) > 0, f"node {leader.id} serves offsets")
    end = offset(leader, TOPIC, LATEST)
    wait_until(lambda: offset(leader, TOPIC, LATEST) > end, f"node {leader.id} appends records")


def hand_over(cluster: Cluster, old: int, new: int) -> list[str]:
    """The new replica builds its state from a segment that the old one uploaded, and then leads and uploads."""
    wait_until_more_is_remote(cluster)
    add_replica(cluster, TOPIC, [old, new])
    problems = [f"node {new} copied the whole log"] * (first_segment(cluster.node(new), TOPIC) == 0)
    add_replica(cluster, TOPIC, [new])
    wait_until_it_appends(cluster, cluster.node(new))
    wait_until_more_is_remote(cluster)
    return problems + [f"node {new} has moved the log start"] * (offset(cluster.node(new), TOPIC, EARLIEST) != 0)


def check_apache_deletes_all_segments(cluster: Cluster, store: Minio) -> list[str]:
    manifests = [json.loads(store.get(key)) for key in store.keys(TOPIC) if key.endswith(".rsm-manifest")]
    uploaders = {manifest["remoteLogSegmentMetadata"]["brokerId"] for manifest in manifests}
    must(cluster, "config", "alter", "topic", TOPIC, "--set", "retention.ms=1", "--set", "local.retention.ms=1")
    wait_for(lambda: not store.keys(TOPIC), PATIENCE_SECONDS, 0.5)
    return differences({"brokers that have uploaded": ({1, 2}, uploaders), "objects after the retention": ([], store.keys(TOPIC))})


@scenario(Tier.PRODUCT, needs=[Need.MINIO, Need.LIBRDKAFKA], nodes="Ab,Rb,Rc", settings=SETTINGS, start=False, seconds=900)
def a_tiered_topic_moves_from_apache_kafka_and_back(cluster: Cluster) -> list[str]:
    apache, ringmain, controller = cluster.nodes
    with Minio(cluster.folder) as store:
        theirs = apache.settings = apache_settings(cluster, store)
        ours = ringmain.settings = controller.settings = store.settings()
        cluster.settings["rlmm.config.remote.log.metadata.topic.replication.factor"] = "2"
        cluster.start()
        cluster.assign(TOPIC, [apache.id], *TIERED, "--config", "local.retention.ms=2000", "--config", "segment.ms=2000")
        load = Load(cluster, TOPIC)
        problems = hand_over(cluster, apache.id, ringmain.id) + hand_over(cluster, ringmain.id, apache.id)
        problems += load.stop()  # read from Apache Kafka
        wait_until_more_is_remote(cluster)
        for kind, settings in (("R", ours), ("A", theirs)):  # on the same directory, which has remote-log-index-cache by now
            switch(apache, kind, settings)
            wait_for(lambda: offset(apache, TOPIC, LATEST) > 0, PATIENCE_SECONDS, 0.5)
            problems += [f"as {kind}: {problem}" for problem in check(cluster, TOPIC, 1, load.acked)]
        return problems + check_apache_deletes_all_segments(cluster, store)
