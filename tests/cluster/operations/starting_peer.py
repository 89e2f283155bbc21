"""A controller accepts connections a moment before its quorum has started. Until then, its responses have no epoch."""

from __future__ import annotations

import contextlib
import socketserver
import struct
import threading

from tests.harness import frames, wire
from tests.harness.nodes import Cluster
from tests.harness.scenario import Need, Tier, scenario
from tests.harness.starts import expect_logged, launch

BROKER_NOT_AVAILABLE = 8
APIS = ("ApiVersions", "DescribeCluster", "Fetch")


class StartingController(socketserver.BaseRequestHandler):
    """It has the id of another cluster, as a restored node has."""

    def handle(self) -> None:
        versions = [{"ApiKey": key, "MinVersion": 0, "MaxVersion": wire.newest(api)} for key, api in wire.apis().items() if api in APIS]
        bodies: dict[str, wire.Fields] = {
            "ApiVersions": {"ApiKeys": versions},
            "DescribeCluster": {"ClusterId": "0dKCnnNyQXCFo7Bly8X74g", "EndpointType": 2},
            "Fetch": {"Responses": [{"Partitions": [{"ErrorCode": BROKER_NOT_AVAILABLE, "CurrentLeader": {"LeaderId": -1, "LeaderEpoch": 0}}]}]},
        }
        with contextlib.suppress(OSError):
            while True:
                key, version, correlation = struct.unpack_from(">hhi", frames.receive(self.request))
                if (api := wire.apis()[key]) not in bodies:
                    return
                frames.send(self.request, wire.pack(api, "Response", version, correlation, bodies[api]))


class Server(socketserver.ThreadingTCPServer):
    daemon_threads = True


@scenario(Tier.CI, needs=[Need.KAFKA], nodes="Rbc,Rbc", settings={"ringmain.shards": "1", "ringmain.metrics.enable": "false"}, start=False)
def a_starting_controller_is_not_taken_for_an_empty_node(cluster: Cluster) -> list[str]:
    restored, empty = cluster.nodes
    restored.use_options("--cluster", cluster.hosts)  # for its ports
    with Server((restored.host, restored.controller_port), StartingController) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        launch([empty], "--cluster", cluster.hosts)
        expect_logged([empty], 'msg="starting"')
        server.shutdown()
    return []
