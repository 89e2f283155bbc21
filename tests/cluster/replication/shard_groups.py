"""A follower's connection moves to the shard of its partitions, with its TLS session and its login."""

from __future__ import annotations

from tests.harness.monitoring import metrics, open_metrics_ports
from tests.harness.nodes import STABLE_LEADERS, Cluster, Node, wait_for
from tests.harness.scenario import Tier, scenario
from tests.harness.secure import secure

SHARDS = 4
SETTINGS = STABLE_LEADERS | {"ringmain.shards": str(SHARDS), "ringmain.journal.bytes": "262144", "ringmain.pin.threads": "false"}


def grown(name: str, before: dict[str, float], after: dict[str, float]) -> set[int]:
    return {shard for shard in range(SHARDS) if after[f'{name}{{shard="{shard}"}}'] > before[f'{name}{{shard="{shard}"}}']}


def is_sent_by_its_shard(cluster: Cluster, leader: Node, topic: str) -> bool:
    before = metrics(leader)
    load = ["--acks", "all", "--rate", "100", "--records", "1", "--record-bytes", "10", "--seconds", "1"]
    done = cluster.run("bench", "produce", "--topic", topic, *load)
    if done.returncode != 0:
        raise RuntimeError(f"the bench fails: {done.stderr}")
    after = metrics(leader)
    owners = grown("ringmain_produced_bytes_total", before, after)
    return len(owners) == 1 and grown("ringmain_replication_sent_bytes_total", before, after) == owners


def follow_two_topics(cluster: Cluster) -> list[str]:
    """The follower has one fetcher, and the topics are on two shards of the leader, so its connection has to move."""
    leader, follower = cluster.nodes
    follower.settings["ringmain.shards"] = "1"
    open_metrics_ports(cluster)
    cluster.start()

    def follows(topic: str) -> bool:
        cluster.assign(topic, [leader.id, follower.id], "--config", "min.insync.replicas=2")
        return wait_for(lambda: is_sent_by_its_shard(cluster, leader, topic), 60)

    problems = [f"another shard sends the records of {topic}" for topic in ("first", "second") if not follows(topic)]
    signs = ("TLS failed", "authentication failed", "AUTHORIZATION_FAILED", "FETCH_SESSION_ID_NOT_FOUND")
    return problems + [line for node in cluster.nodes for line in node.log().splitlines() if any(sign in line for sign in signs)]


@scenario(Tier.PRODUCT, nodes="Rbc,Ab", settings=SETTINGS, start=False)
def fetcher_connection_moves_for_apache_kafka(cluster: Cluster) -> list[str]:
    return follow_two_topics(cluster)


@scenario(Tier.CI, nodes="Rbc,Rb", settings=SETTINGS | {"ringmain.io.backend": "epoll"}, start=False)
def fetcher_connection_moves_with_its_certificate_on_epoll(cluster: Cluster) -> list[str]:
    secure(cluster, "SSL", "SSL")
    return follow_two_topics(cluster)


@scenario(Tier.CI, nodes="Rbc,Rb", settings=SETTINGS | {"connections.max.reauth.ms": "4000"}, start=False)
def fetcher_connection_moves_with_its_login(cluster: Cluster) -> list[str]:
    secure(cluster, "SASL_SSL/PLAIN", "SSL")
    return follow_two_topics(cluster)
