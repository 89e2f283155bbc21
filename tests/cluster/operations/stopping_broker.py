"""Which connections a broker keeps after the handover of a clean stop."""

from __future__ import annotations

import signal
import socket

from tests.harness import frames
from tests.harness.nodes import Cluster, wait_for
from tests.harness.scenario import Tier, scenario


@scenario(Tier.CI, nodes="Rbc,Rb", timed=True)
def a_stopping_broker_disconnects_only_producers_without_leader_hints(cluster: Cluster) -> list[str]:
    leader = cluster.node(2)
    cluster.assign("orders", [2, 1])
    cluster.wait_for_isr("orders", 2)
    with socket.create_connection((leader.host, leader.port), 30) as producer, socket.create_connection((leader.host, leader.port), 30) as other:
        if not wait_for(lambda: frames.produce(producer, "orders", [0], frames.batch()) == [0], 30):
            return ["the leader takes no record"]
        frames.latest(other, "orders", [0])
        leader.signal(signal.SIGTERM)
        problems = ["the producer gets bytes that it has not asked for"] * bool(producer.recv(1))
        try:
            frames.latest(other, "orders", [0])
        except OSError as error:
            problems.append(f"the other connection ends together with the producer's: {error}")
    return problems + ["the broker does not stop"] * (not wait_for(lambda: not leader.is_running(), 30))
