"""The balancer in a cluster with Apache Kafka nodes or an older release."""

from __future__ import annotations

import time

from tests.harness import balancer, programs
from tests.harness.balancer import INTERVAL, OFF, THRESHOLD, THROTTLE, fill, wait_for_cluster, wait_for_state
from tests.harness.checks import must, require, require_equal, wait_until
from tests.harness.nodes import Cluster
from tests.harness.scenario import Need, Tier, scenario
from tests.harness.topics import records

SETTINGS = OFF | {INTERVAL: "2000", THRESHOLD: "-1", THROTTLE: "30000", "broker.session.timeout.ms": "120000",
                  "ringmain.session.timeout.ms": "120000"}


def replace_controller(cluster: Cluster, kind: str) -> None:
    controller = cluster.node(1)
    require(controller.stop(), "the controller stops")
    controller.plan.kind = kind
    controller.start()


@scenario(Tier.PRODUCT, nodes="Rc,Rb,Ab", settings=SETTINGS, seconds=600)
def replicas_move_both_ways_and_an_apache_controller_finishes_the_moves(cluster: Cluster) -> list[str]:
    fill(cluster, "ours", [2], 4, 4000)
    fill(cluster, "theirs", [3], 4, 4000)
    cluster.excluded = [cluster.node(2)]  # the commands connect to Apache Kafka
    must(cluster, "cluster", "balancer", "on")
    moving = wait_for_cluster(cluster, "moves run both ways", lambda seen: {each["adding"][0] for each in seen["moving"]} == {2, 3})["moving"]
    listed = cluster.kafka("reassign.ReassignPartitionsCommand", "--list").stdout
    require(all(f"{each['topic']}-{each['partition']}: replicas" in listed for each in moving), f"Kafka's tool lists them: {listed}")

    replace_controller(cluster, "A")
    wait_for_state(cluster, "unavailable", "controller_unsupported")
    for word in ("status", "--dry-run", "on"):
        done = cluster.run("cluster", "balancer", word)
        require(done.returncode == 1 and "The active controller is Apache Kafka" in done.stderr, f"{word} says why: {done}")
    wait_for_cluster(cluster, "the moves go on, with a warning", lambda seen: seen["moving"] and "balancer_unavailable" in str(seen["problems"]))
    rates = [f"{side}.replication.throttled.rate" for side in ("leader", "follower")]
    for broker in ("2", "3"):
        must(cluster, "config", "alter", "broker", broker, "--set", f"{rates[0]}=50000000", "--set", f"{rates[1]}=50000000")
    wait_for_cluster(cluster, "the moves have ended",
                     lambda _: all(cluster.partition(each["topic"], each["partition"])["replicas"] == each["adding"] for each in moving))

    replace_controller(cluster, "R")
    balancer.wait_for_replicas(cluster, {2: 4, 3: 4})
    for broker in ("2", "3"):
        must(cluster, "config", "alter", "broker", broker, "--delete", rates[0], "--delete", rates[1])
    for topic in ("ours", "theirs"):
        balancer.wait_for_throttles(cluster, topic, {})
        require_equal(f"records of {topic}", len(records(cluster, topic)), 4 * 400)
    return []


@scenario(Tier.CI, needs=[Need.PREVIOUS_RELEASE], nodes="Rbc,Rb", start=False, prepare=programs.previous_release)
def a_controller_of_the_previous_release_is_reported(cluster: Cluster) -> list[str]:
    cluster.node(1).binary = programs.previous_release()
    cluster.start()
    cluster.excluded = [cluster.node(2)]
    wait_for_state(cluster, "unavailable", "controller_unsupported")
    wait_for_cluster(cluster, "that is no problem while it is off", lambda seen: not seen["problems"])
    cluster.node(2).stop()
    wait_for_state(cluster, "unavailable", "brokers_unsupported")
    return []


@scenario(Tier.PRODUCT, nodes="Rbc,Ab", settings=SETTINGS | {THROTTLE: "100000"}, seconds=600)
def apache_kafka_enforces_the_throttles_with_leading_zeros(cluster: Cluster) -> list[str]:
    """Only Kafka limits the rate: as the follower of one topic, and as the leader of the other."""
    fill(cluster, "ours", [1], 4, 3000)
    fill(cluster, "theirs", [2], 4, 3000)
    for side in ("leader", "follower"):
        must(cluster, "config", "alter", "broker", "1", "--set", f"{side}.replication.throttled.rate=1000000000")

    def copied_bytes() -> list[int]:
        return [sum(path.stat().st_size for path in cluster.node(receiver).data.glob(f"{topic}-?/*.log"))
                for receiver, topic in ((2, "ours"), (1, "theirs"))]

    must(cluster, "cluster", "balancer", "on")
    wait_until(lambda: max(copied_bytes()) > 0, "the copies begin")
    began = time.monotonic()
    wait_until(lambda: min(copied_bytes()) > 2.8e6, "half is copied in each direction")
    copied, seconds = copied_bytes(), time.monotonic() - began
    print(f"copied {copied} bytes in {seconds:.1f} s")
    require(max(copied) < 100000 * (seconds + 20), "the rate holds, apart from a burst in Kafka's quota window of 11 s")
    balancer.set_default(cluster, THROTTLE, -1)
    wait_until(lambda: min(copied_bytes()) > 6e6, "the copies end")
    print(f"the rest took {time.monotonic() - began - seconds:.1f} s without a throttle")
    return []
