"""A network of this process's own, with a namespace for each node, in which links can be cut: what is sent is swallowed, without a
refusal. Needs root and iproute2, and ends with the process."""

from __future__ import annotations

import contextlib
import ctypes
import functools
import os
import shutil
import subprocess
from collections.abc import Iterable
from pathlib import Path

CLONE_NEWNET = 0x40000000
NET = "10.77.0"
NOBODY = "02:00:00:00:00:ff"


def unshare() -> bool:
    return bool(ctypes.CDLL(None).unshare(CLONE_NEWNET) == 0)


def enter(space: int) -> None:
    if ctypes.CDLL(None, use_errno=True).setns(space, CLONE_NEWNET) != 0:
        raise OSError(ctypes.get_errno(), "setns")


def this_space() -> int:
    return os.open("/proc/thread-self/ns/net", os.O_RDONLY)


def ip(space: int, *commands: str) -> None:
    subprocess.run(["ip", "-batch", "-"], input="\n".join(commands), text=True, check=True, preexec_fn=lambda: enter(space))


def use_reno() -> None:
    """For new connections in this namespace. Behind a short queue, BBR can leave some connections a tenth of their share."""
    with contextlib.suppress(OSError):  # A container can have a read-only /proc/sys.
        Path("/proc/sys/net/ipv4/tcp_congestion_control").write_text("reno")


def enter_private_loopback() -> None:
    """Moves this process into a new network namespace that has only a loopback interface."""
    if not unshare():
        raise RuntimeError("cannot create a network namespace")
    ip(this_space(), "link set lo up")


class Network:
    """The caller, and the clients that it starts, are at the switch."""

    def __init__(self) -> None:
        self.switch = this_space()
        use_reno()
        self.spaces: dict[int, int] = {}  # by node
        ip(self.switch, "link set lo up", "link add switch address 02:00:00:00:00:fe type bridge")
        ip(self.switch, f"address add {NET}.254/24 dev switch", "link set switch up")

    @staticmethod
    def open() -> Network | None:
        """Before any thread is started. None: not on this machine."""
        return Network() if shutil.which("ip") and unshare() else None

    def add(self, node: int) -> str:
        """Its address."""
        if not unshare():
            raise RuntimeError("no further network namespace")
        space = self.spaces[node] = this_space()
        use_reno()
        enter(self.switch)
        ip(self.switch, f"link add node{node} type veth peer name wire netns /proc/{os.getpid()}/fd/{space}")
        ip(self.switch, f"link set node{node} master switch up")
        ip(space, "link set lo up", f"address add {NET}.{node}/24 dev wire", "link set wire up")
        return f"{NET}.{node}"

    def cut(self, node: int, others: Iterable[int]) -> None:
        """Both ways; clients still reach it."""
        for other in others:
            for near, far in ((node, other), (other, node)):
                ip(self.spaces[near], f"neighbour replace {NET}.{far} lladdr {NOBODY} dev wire nud permanent")

    def limit(self, node: int, megabits: int | None) -> None:
        """Each direction of its link, with a queue of 20 ms. None removes the limit."""
        queue = f"tbf rate {megabits}mbit burst 128k latency 20ms" if megabits else "pfifo"
        for space, device in ((self.switch, f"node{node}"), (self.spaces[node], "wire")):
            subprocess.run(f"tc qdisc replace dev {device} root {queue}".split(), check=True, preexec_fn=functools.partial(enter, space))

    def unplug(self, node: int) -> None:
        """From clients, too."""
        ip(self.switch, f"link set node{node} nomaster")

    def heal(self, node: int) -> None:
        ip(self.switch, f"link set node{node} master switch")
        for space in self.spaces.values():
            ip(space, "neighbour flush dev wire nud all")
