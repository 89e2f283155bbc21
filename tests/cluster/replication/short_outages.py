"""With the default timers, an outage that Apache Kafka would wait out costs no leader and no record, and evidence still acts at once."""

from __future__ import annotations

import time

from tests.harness.checks import require, wait_until
from tests.harness.load import Load
from tests.harness.nodes import Cluster
from tests.harness.scenario import Need, Tier, scenario
from tests.harness.topics import compare, produce, records

MIN_ISR = ("--config", "min.insync.replicas=2")
OUTAGE_SECONDS = 3


@scenario(Tier.CI, nodes="Rc,Rb,Rb", timed=True)
def a_short_pause_causes_no_unclean_election(cluster: Cluster) -> list[str]:
    leader, follower = cluster.brokers
    cluster.assign("orders", [leader.id, follower.id], "--config", "unclean.leader.election.enable=true")
    cluster.wait_for_isr("orders", 2)
    follower.stop()
    require(produce(cluster, "orders", "kept\n"), "the leader alone takes a record")
    leader.pause()
    follower.launch()
    time.sleep(OUTAGE_SECONDS)
    leader.resume()
    cluster.wait_for_isr("orders", 2)
    found = records(cluster, "orders")
    return [] if found == ["kept"] and cluster.leader("orders") is leader else [f"the leader was replaced, and the topic has {found}"]


@scenario(Tier.CI, needs=[Need.LIBRDKAFKA], nodes="Rb,Rb,Rb,Rc", namespaces=True, timed=True)
def a_rack_that_fails_after_its_link_leaves_every_record_in_the_other(cluster: Cluster) -> list[str]:
    assert cluster.network
    cluster.assign("orders", [1, 2, 3], "--config", "min.insync.replicas=1")
    load = Load(cluster, "orders")
    load.wait_for_records(100)
    cluster.network.cut(3, [1, 2])
    time.sleep(OUTAGE_SECONDS + 1)
    for number in (1, 2):
        cluster.node(number).kill()
    wait_until(lambda: cluster.leader("orders") is cluster.node(3), "the other rack leads")
    return load.stop()


@scenario(Tier.CI, nodes="Rc,Rb,Rb,Rb", timed=True)
def a_follower_with_a_full_disk_reports_it_and_leaves_the_isr(cluster: Cluster) -> list[str]:
    """Without the report, acks=all would wait for Kafka's 30 s. The simulation has the hung disk, and the exact time limits."""
    leader, other, full = cluster.brokers
    full.stop()
    full.settings["ringmain.disk.reserve.bytes"] = str(1 << 60)
    full.start()
    cluster.assign("orders", [leader.id, other.id, full.id], *MIN_ISR)
    require(produce(cluster, "orders", "first\n", seconds=15), "acks=all does not wait for the full disk")
    problems = [] if "reports that it cannot store records" in leader.log() else ["the leader does not log the report"]
    full.stop()
    del full.settings["ringmain.disk.reserve.bytes"]
    full.start()
    cluster.wait_for_isr("orders", 3)
    return problems + compare(cluster, "orders")


@scenario(Tier.CI, nodes="Rc,Rb,Rb", settings={"broker.session.timeout.ms": "120000"}, namespaces=True)
def a_successor_ends_the_session_of_a_broker_whose_machine_has_restarted(cluster: Cluster) -> list[str]:
    """The controller does not see the old process end."""
    restarted, other = cluster.brokers
    cluster.assign("orders", [restarted.id, other.id])
    require(produce(cluster, "orders", "kept\n"), "a record is acknowledged")
    cluster.unplug(restarted)
    restarted.kill()
    cluster.heal(restarted)
    began = time.monotonic()
    restarted.start()
    cluster.wait_for_isr("orders", 2)
    seconds = time.monotonic() - began
    return [] if seconds < 60 else [f"the broker is back only after {seconds:.0f} s"]
