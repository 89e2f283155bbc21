"""Certificates that expire while the nodes run are replaced without a restart."""

from __future__ import annotations

import signal
import socket
import ssl
import time
from functools import partial
from pathlib import Path

from tests.harness.certificates import Identity, issue, shorten
from tests.harness.monitoring import SMALL, metrics, open_metrics_ports
from tests.harness.nodes import Cluster, Node, wait_for
from tests.harness.ports import free_port
from tests.harness.scenario import Tier, scenario

LIFETIME_S = 40


def write_stores(folder: Path, hosts: str, ends: str = "", end: float = 0) -> None:
    """A root, an intermediate and a leaf. The one that `ends` names expires at `end`."""
    folder.mkdir(exist_ok=True)
    chain: list[Identity] = []
    for name in ("root", "intermediate", "leaf"):
        chain.append(issue(folder / name, f"/CN={name}", chain[-1] if chain else None, hosts if name == "leaf" else ""))
        if name == ends:
            shorten(chain[-1], chain[max(len(chain) - 2, 0)], end)
    (folder / "store.pem").write_text(chain[2].key.read_text() + chain[2].certificate.read_text() + chain[1].certificate.read_text())


def is_accepted(node: Node, port: int, folder: Path) -> bool:
    context = ssl.create_default_context(cafile=folder / "root.crt")
    try:
        with socket.create_connection((node.host, port), 10) as plain, context.wrap_socket(plain, server_hostname=node.host):
            return True
    except OSError:
        return False


@scenario(Tier.PRODUCT, nodes="Rbc,Rbc,Rbc", settings=SMALL, start=False)
def expired_certificates_are_replaced_without_a_restart(cluster: Cluster) -> list[str]:
    """The leaf expires on node 1, the intermediate on node 2, and the root on node 3. Node 1 is renewed by a dynamic setting."""
    hosts, end = ",".join(f"IP:{node.host}" for node in cluster.nodes), int(time.time()) + LIFETIME_S
    ports = {node.id: free_port(node.host) for node in cluster.nodes}
    open_metrics_ports(cluster)
    for node, ends in zip(cluster.nodes, ("leaf", "intermediate", "root"), strict=True):
        write_stores(node.folder / "tls", hosts, ends, end)
        listeners = f"PLAINTEXT://{node.address},INNER://{node.host}:{ports[node.id]},CONTROLLER://{node.host}:{node.controller_port}"
        node.settings |= {
            "listeners": listeners,
            "advertised.listeners": listeners,
            "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,INNER:SSL,CONTROLLER:PLAINTEXT",
            "inter.broker.listener.name": "INNER",
            "ssl.keystore.location": str(node.folder / "tls/store.pem"),
            "ssl.truststore.location": str(node.folder / "tls/root.crt"),
        }
    cluster.start()
    name = "ringmain_tls_certificate_expiry_timestamp_seconds"
    problems = [f"node {node.id} reports {value} and not {end}" for node in cluster.nodes if (value := metrics(node).get(name)) != end]
    time.sleep(max(0, end + 1 - time.time()))
    for node in cluster.nodes:
        folder, port = node.folder / ("new" if node.id == 1 else "tls"), ports[node.id]
        if is_accepted(node, port, node.folder / "tls"):
            problems.append(f"nothing has expired on node {node.id}")
        write_stores(folder, hosts)
        if node.id == 1:
            prefix = "listener.name.inner.ssl."
            stores = ["--set", f"{prefix}keystore.location={folder}/store.pem", "--set", f"{prefix}truststore.location={folder}/root.crt"]
            done = cluster.run("config", "alter", "broker", "1", *stores)
            problems += [done.stderr] if done.returncode != 0 else []
        else:
            node.signal(signal.SIGHUP)
        if not wait_for(partial(is_accepted, node, port, folder), 20):
            problems.append(f"node {node.id} keeps its expired certificate: {node.log_tail()}")
    return problems
