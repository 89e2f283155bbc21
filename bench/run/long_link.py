"""A link with a long round trip, for kernels with or without netem. It needs root, and a network namespace of its own.

A server listens on NEAR and advertises FAR. Packets to FAR enter a TUN device, and come back after half of the round trip with their two
addresses exchanged, which keeps the checksums valid. So TCP's windows and slow start apply. The link loses nothing, has no jitter and no
limit on bandwidth, and its packets have up to 64 KiB."""

from __future__ import annotations

import collections
import fcntl
import os
import select
import struct
import subprocess
import threading
import time

NEAR, FAR, DEVICE = "10.78.0.1", "10.78.0.2", "long"
TUNSETIFF, IFF_TUN, IFF_NO_PI = 0x400454CA, 0x1, 0x1000
MTU = 65535


class LongLink:
    def __init__(self, round_trip_s: float) -> None:
        self.round_trip_s = round_trip_s
        self._device = os.open("/dev/net/tun", os.O_RDWR)
        fcntl.ioctl(self._device, TUNSETIFF, struct.pack("16sH22x", DEVICE.encode(), IFF_TUN | IFF_NO_PI))
        commands = f"address add {NEAR} peer {FAR} dev {DEVICE}\nlink set {DEVICE} mtu {MTU} txqueuelen 10000 up"
        subprocess.run(["ip", "-batch", "-"], input=commands, text=True, check=True)
        self._is_open = True
        self._thread = threading.Thread(target=self._forward)
        self._thread.start()

    @staticmethod
    def is_available() -> bool:
        return "RINGMAIN_BENCH_NETNS" in os.environ and os.access("/dev/net/tun", os.W_OK)

    def _forward(self) -> None:
        queue: collections.deque[tuple[float, memoryview]] = collections.deque()
        while self._is_open:
            if select.select([self._device], [], [], max(0, queue[0][0] - time.monotonic()) if queue else 0.2)[0]:
                packet = memoryview(os.read(self._device, MTU))
                if packet[0] >> 4 == 4:  # The kernel also sends IPv6 router solicitations.
                    queue.append((time.monotonic() + self.round_trip_s / 2, packet))
            while queue and queue[0][0] <= time.monotonic():
                packet = queue.popleft()[1]
                os.writev(self._device, [packet[:12], packet[16:20], packet[12:16], packet[20:]])

    def close(self) -> None:
        self._is_open = False
        self._thread.join()
        os.close(self._device)
