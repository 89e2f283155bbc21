"""A connection that logs in with SASL/PLAIN and exchanges messages as dictionaries (wire.py)."""

from __future__ import annotations

import io
import socket

from tests.harness import wire
from tests.harness.frames import receive, send

PASSWORD = "secret"


def plain_users(names: list[str]) -> str:
    """The JAAS line of a listener with these users."""
    users = " ".join(f'user_{name}="{PASSWORD}"' for name in names)
    return f"org.apache.kafka.common.security.plain.PlainLoginModule required {users};"


class Connection:
    def __init__(self, address: tuple[str, int], user: str | None) -> None:
        """Without a user it does not log in."""
        self.socket = socket.create_connection(address, 60)
        if user is not None:
            assert self.call("SaslHandshake", 1, {"Mechanism": "PLAIN"})["ErrorCode"] == 0
            login = self.call("SaslAuthenticate", 2, {"AuthBytes": f"\0{user}\0{PASSWORD}".encode()})
            assert login["ErrorCode"] == 0, login

    def call(self, api: str, version: int, body: wire.Fields) -> wire.Fields:
        """The response as it is nested. Raises ConnectionError if the node closes the connection instead."""
        send(self.socket, wire.pack(api, "Request", version, 1, body))
        source = io.BytesIO(receive(self.socket))
        wire.header_of(api, "Response", version).decode(source)
        return wire.Codec(api + "Response", version).decode(source)
