"""The HTTP port with the host 0.0.0.0, as the container image sets it."""

from __future__ import annotations

import http.client
import socket

from tests.harness.checks import must
from tests.harness.monitoring import PATIENCE_S, SMALL
from tests.harness.nodes import Cluster, wait_for
from tests.harness.ports import free_port
from tests.harness.scenario import Tier, scenario
from tests.harness.secure import secure


def get(host: str, port: int, path: str, headers: dict[str, str]) -> str:
    connection = http.client.HTTPConnection(host, port, timeout=PATIENCE_S)
    try:
        connection.request("GET", path, headers=headers)
        return connection.getresponse().read().decode()
    finally:
        connection.close()


def loopback_addresses() -> list[str]:
    try:
        socket.create_server(("::1", 0), family=socket.AF_INET6).close()
    except OSError:
        print("this machine has no IPv6, so only the fallback to IPv4 is tested")
        return ["127.0.0.1"]
    return ["127.0.0.1", "::1"]


@scenario(Tier.CI, nodes="Rbc", settings=SMALL, start=False)
def http_port_on_all_addresses_serves_ipv6_and_hides_names_from_strangers(cluster: Cluster) -> list[str]:
    secure(cluster, brokers="SASL_PLAINTEXT/PLAIN", controllers="SASL_PLAINTEXT/PLAIN")
    port = free_port("0.0.0.0")
    cluster.node(1).settings |= {"ringmain.metrics.host": "0.0.0.0", "ringmain.metrics.port": str(port)}
    cluster.start()
    cluster.create("salaries", replicas=1)
    must(cluster, "produce", "salaries", text="x\n")
    must(cluster, "consume", "salaries", "--group", "payroll", "--beginning", "--count", "1")
    assert wait_for(lambda: "payroll" in get("127.0.0.1", port, "/metrics", {}), PATIENCE_S)
    for host in loopback_addresses():
        assert get(host, port, "/live", {}) == "ok\n"
        assert "salaries" in get(host, port, "/metrics", {})
        text = get(host, port, "/metrics", {"Host": "broker.example"})
        assert "ringmain_produced_bytes_total{" in text and "salaries" not in text and "payroll" not in text, text
    return []
