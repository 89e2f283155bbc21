"""Ports for the servers that tests start. Run as a script, it prints one.

A port from bind(0) is not reserved once its socket is closed: the kernel may return it again, or use it for a connection, before
the server binds it. These ports lie below Linux's default ip_local_port_range, and a user's tests share one counter for them."""

from __future__ import annotations

import errno
import fcntl
import os
import random
import socket
import tempfile

PORTS = range(20000, 29000)


def _is_free(host: str, port: int) -> bool:
    with socket.socket() as probe:
        try:
            probe.bind((host, port))
        except OSError as error:
            if error.errno != errno.EADDRINUSE:
                raise
            return False
    return True


def free_port(host: str = "127.0.0.1") -> int:
    """A port that is free on `host`, and that no process gets again until all other ports have been used."""
    path = os.path.join(tempfile.gettempdir(), f"ringmain-ports-{os.getuid()}")
    counter = os.open(path, os.O_RDWR | os.O_CREAT | os.O_NOFOLLOW, 0o600)
    try:
        fcntl.flock(counter, fcntl.LOCK_EX)
        last = int.from_bytes(os.pread(counter, 2, 0) or random.randbytes(2), "big")
        for step in range(1, len(PORTS) + 1):
            index = (last + step) % len(PORTS)
            if _is_free(host, PORTS[index]):
                os.pwrite(counter, index.to_bytes(2, "big"), 0)
                return PORTS[index]
    finally:
        os.close(counter)
    raise RuntimeError(f"no port from {PORTS[0]} to {PORTS[-1]} is free on {host}")


if __name__ == "__main__":
    print(free_port())
