"""Nodes renew their own credentials ahead. tests/unit/core/peer/peer_login_test.c has the timing of OAuth."""

from __future__ import annotations

import http.server
import json
import signal
import threading
import time

from tests.cluster.security.sasl import jaas, kerberos_realm
from tests.harness.checks import require, wait_until
from tests.harness.identity_provider import encode
from tests.harness.nodes import Cluster, pause_process
from tests.harness.scenario import Need, Tier, scenario

TICKET_SECONDS = 60
# MIT Kerberos waits at least 10 s for a KDC that has accepted the connection.
REQUEST_SECONDS = 8
SETTINGS = {
    "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:SASL_PLAINTEXT",
    "sasl.enabled.mechanisms": "GSSAPI",
    "sasl.mechanism.controller.protocol": "GSSAPI",
    "sasl.kerberos.service.name": "kafka",
    "connections.max.reauth.ms": "2000",
}


def create_topics_until(cluster: Cluster, end: float) -> None:
    """The broker forwards each request to the controller, on a connection that re-authenticates every two seconds."""
    while (began := time.monotonic()) < end:
        done = cluster.run("topic", "create", f"at-{began:.0f}", "--timeout", str(REQUEST_SECONDS * 1000))
        require(done.returncode == 0, f"a topic is created {end - began:.0f} s before the end: {done.stderr}")
        time.sleep(1)


@scenario(Tier.PRODUCT, nodes="Rc,Rb", needs=[Need.KERBEROS], settings=SETTINGS, start=False, timed=True)
def no_connection_between_nodes_waits_for_a_kdc_that_hangs(cluster: Cluster) -> list[str]:
    folder, broker = cluster.folder, cluster.node(2)
    with kerberos_realm(folder, *(f"kafka/{host}" for host in {node.host for node in cluster.nodes})) as kdc:
        configuration = folder / "krb5.conf"
        configuration.write_text(configuration.read_text().replace("[libdefaults]", f"[libdefaults]\nticket_lifetime = {TICKET_SECONDS}s"))
        for node in cluster.nodes:
            module = jaas("GSSAPI", useKeyTab="true", keyTab=folder / "kafka.keytab", principal=f"kafka/{node.host}@TEST")
            node.settings["listener.name.controller.gssapi.sasl.jaas.config"] = module
        began = time.monotonic()
        cluster.start()
        started = time.monotonic()
        pause_process(kdc)
        create_topics_until(cluster, began + TICKET_SECONDS * 0.7)

        def service_ticket_count() -> int:
            return sum("TGS_REQ" in line and "ISSUE" in line for line in (folder / "kdc.log").read_text().splitlines())

        count = service_ticket_count()
        kdc.send_signal(signal.SIGCONT)
        wait_until(lambda: service_ticket_count() > count, "the broker renews its tickets")
        pause_process(kdc)
        # The first tickets expire, and a renewal hangs again. The second ones last until 1.3, because their request was delayed.
        create_topics_until(cluster, started + TICKET_SECONDS * 1.15)
        require("was fenced" not in cluster.node(1).log(), "the broker stays unfenced")
        require(broker.stop(REQUEST_SECONDS), "the broker stops cleanly")
    return []


class FailingEndpoint(http.server.ThreadingHTTPServer):
    """It gives unsecured tokens for ten seconds. Then it refuses one request, and leaves the later ones without a response."""

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), FailingHandler)
        self.fails_at = time.monotonic() + 10
        self.failure_count = 0
        self.closed = threading.Event()
        threading.Thread(target=self.serve_forever, daemon=True).start()


class FailingHandler(http.server.BaseHTTPRequestHandler):
    server: FailingEndpoint

    def do_POST(self) -> None:
        self.rfile.read(int(self.headers["Content-Length"]))
        self.server.failure_count += time.monotonic() > self.server.fails_at
        if self.server.failure_count > 1:
            self.server.closed.wait()
            return
        claims = {"sub": "node", "iat": int(time.time()), "exp": int(time.time()) + 40}
        token = ".".join(encode(json.dumps(part).encode()) for part in ({"alg": "none"}, claims)) + "."
        self.send_response_only(200 if self.server.failure_count == 0 else 503)
        self.end_headers()
        self.wfile.write(json.dumps({"access_token": token}).encode())


@scenario(Tier.PRODUCT, nodes="Rc,Rb", start=False, timed=True)
def a_node_reports_a_failed_renewal_of_its_token_and_stops_while_the_endpoint_hangs(cluster: Cluster) -> list[str]:
    endpoint, broker = FailingEndpoint(), cluster.node(2)
    prefix, package = "listener.name.controller.oauthbearer.", "org.apache.kafka.common.security.oauthbearer.internals.unsecured."
    cluster.settings |= {
        "listener.security.protocol.map": SETTINGS["listener.security.protocol.map"],
        "sasl.enabled.mechanisms": "OAUTHBEARER",
        "sasl.mechanism.controller.protocol": "OAUTHBEARER",
        prefix + "sasl.server.callback.handler.class": package + "OAuthBearerUnsecuredValidatorCallbackHandler",
        prefix + "sasl.jaas.config": jaas("OAUTHBEARER", unsecuredLoginStringClaim_sub="node"),
    }
    broker.environment["no_proxy"] = "127.0.0.1"
    broker.settings |= {
        prefix + "sasl.jaas.config": jaas("OAUTHBEARER", clientId="node", clientSecret="secret"),
        "sasl.oauthbearer.token.endpoint.url": f"http://127.0.0.1:{endpoint.server_port}/token",
        "sasl.login.read.timeout.ms": "600000",
    }
    try:
        cluster.start()
        wait_until(lambda: "this node cannot renew its OAuth token" in broker.log(), "the broker warns")
        wait_until(lambda: endpoint.failure_count > 1, "the broker tries again")
        require(broker.stop(REQUEST_SECONDS), "the broker stops cleanly")
    finally:
        endpoint.closed.set()
        endpoint.shutdown()
    return []
