"""Limits for the situations of differences.py in which short timers or a hand-over could lose records or stop a client."""

from __future__ import annotations

from tests.cluster import differences
from tests.harness.checks import difference
from tests.harness.counted_load import install_clients
from tests.harness.nodes import SHORT_TIMERS, Cluster
from tests.harness.scenario import Tier, scenario


@scenario(Tier.PRODUCT, nodes="Rbc,Rbc,Rbc", settings=SHORT_TIMERS, namespaces=True, prepare=install_clients, timed=True)
def with_short_timers_an_outage_loses_only_its_first_records_with_acks_1(cluster: Cluster) -> list[str]:
    """5,000 records are sent during each fault, and up to 400 before the leader notices it."""
    problems = []
    for fault in (differences.isolate, differences.pause):
        results = differences.outage(cluster, fault, 5)
        if not results["leader moved"] or results["acks=1"].lost > 1000 or results["acks=1"].failed or results["acks=all"].lost:
            problems.append(f"{fault.__name__}: {results}")
    return problems


@scenario(Tier.PRODUCT, nodes="Rbc,Rbc,Rbc", namespaces=True, prepare=install_clients, timed=True)
def by_default_an_outage_moves_no_leader(cluster: Cluster) -> list[str]:
    results = differences.outage(cluster, differences.isolate, 4, Cluster.active_controller)
    return [str(results)] if results["leader moved"] or results["acks=1"].lost or results["acks=all retries=0"].failed else []


@scenario(Tier.PRODUCT, nodes="Rc,Rb,Rb", settings=SHORT_TIMERS, namespaces=True, prepare=install_clients, timed=True)
def aiokafka_still_knows_a_broker_that_was_fenced_early(cluster: Cluster) -> list[str]:
    return difference("the result", differences.aiokafka_after_outage(cluster, differences.isolate, 4), {"the producer continues": True})


@scenario(Tier.PRODUCT, nodes="Rc,Rb,Rb", start=False, namespaces=True, prepare=install_clients, timed=True)
def a_handover_loses_no_record_with_acks_1(cluster: Cluster) -> list[str]:
    with differences.started_on_drives(cluster):
        results = differences.nearly_full_disk(cluster)
    return [str(results)] if not results["leader moved"] or results["acks=1"].lost else []
