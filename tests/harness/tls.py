"""A broker with TLS listeners, and its certificates and key stores."""

from __future__ import annotations

import re
import socket
import ssl
import warnings

from tests.harness import frames
from tests.harness.broker import Broker
from tests.harness.certificates import Identity, issue
from tests.harness.nodes import Cluster, wait_for
from tests.harness.ports import free_port

HOST, PASSWORD, KEY_PASSWORD, PATIENCE = "127.0.0.1", "store-Secret-1", "key-Secret-2", 90
API_VERSIONS = 18
AUTHORIZER = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer"


class Site:
    """An authority, a certificate each for a broker and a client, and the problems that were found."""

    def __init__(self, cluster: Cluster) -> None:
        self.binary, self.folder = cluster.binary, cluster.folder
        self.authority = issue(self.folder / "ca", "/CN=authority", days=60)
        self.own = self.issue_own("own")
        self.alice = issue(self.folder / "alice", "/O=Example/CN=Alice", self.authority, "DNS:alice")
        self.ports: dict[str, int] = {}
        self.problems: list[str] = []

    def issue_own(self, name: str, days: int = 2) -> Identity:
        return issue(self.folder / name, "/CN=broker", self.authority, f"IP:{HOST}", days=days)

    def broker(self, *settings: str, **listeners: list[str]) -> Broker:
        """Each keyword is an SSL listener with its own settings. All have the common stores."""
        self.ports = {name: free_port(HOST) for name in listeners}
        return Broker(
            self.binary,
            self.folder / "broker",
            "listeners=" + ",".join(f"{name}://{HOST}:{port}" for name, port in self.ports.items()),
            "listener.security.protocol.map=" + ",".join(f"{name}:SSL" for name in listeners),
            f"ssl.keystore.location={self.own.store}",
            f"ssl.truststore.location={self.authority.certificate}",
            *(f"listener.name.{name}.{setting}" for name, own in listeners.items() for setting in own),
            *settings,
        )

    def context(self, client: Identity | None = None, version: ssl.TLSVersion = ssl.TLSVersion.TLSv1_3) -> ssl.SSLContext:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.load_verify_locations(self.authority.certificate)
        context.set_ecdh_curve("prime256v1")  # the system may prefer a slow one
        context.set_ciphers("DEFAULT:@SECLEVEL=0")
        with warnings.catch_warnings(action="ignore"):  # about the old versions
            context.minimum_version = context.maximum_version = version
        if client:
            context.load_cert_chain(client.store)
        return context

    def dial(self, listener: str) -> socket.socket:
        return socket.create_connection((HOST, self.ports[listener]), PATIENCE)

    def connect(self, listener: str, context: ssl.SSLContext | None = None, session: ssl.SSLSession | None = None) -> ssl.SSLSocket:
        """A connection on which one request has had its response."""
        connection = (context or self.context()).wrap_socket(self.dial(listener), server_hostname=HOST, session=session)
        frames.call(connection, API_VERSIONS, 0, b"")
        return connection

    def outcome(self, listener: str, context: ssl.SSLContext) -> str:
        try:
            self.connect(listener, context).close()
        except (OSError, EOFError) as error:
            return repr(error)
        return "ok"

    def served(self, listener: str) -> bytes | None:
        with self.connect(listener) as connection:
            return connection.getpeercert(binary_form=True)

    def check(self, what: str, is_good: object) -> None:
        if not is_good:
            self.problems.append(what)

    def expect(self, what: str, text: str, pattern: str) -> None:
        self.check(f"{what}: expected /{pattern}/ in: {text[-700:]}", re.search(pattern, text))

    def expect_logged(self, broker: Broker, pattern: str) -> None:
        wait_for(lambda: re.search(pattern, broker.log()) is not None, PATIENCE)
        self.expect("the log", broker.log(), pattern)
