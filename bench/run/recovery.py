"""Seconds from the start to the open port, after a SIGKILL in the midst of 50 MB/s to all partitions.
Several builds take turns."""

from __future__ import annotations

import argparse
import os
import socket
import statistics
import subprocess
import tempfile
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from servers import ROOT, free_port


def is_open(port: int) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


@contextmanager
def broker(binary: str, folder: str, port: int) -> Iterator[subprocess.Popen[bytes]]:
    """Ready inside, stopped cleanly behind."""
    words = [binary, "start", "--override", f"log.dirs={folder}", "--override", f"listeners=PLAINTEXT://127.0.0.1:{port}"]
    with subprocess.Popen([*words, "--override", "ringmain.log.level=error"], stdout=subprocess.DEVNULL) as process:
        try:
            while not is_open(port):
                if process.poll() is not None:
                    raise SystemExit(f"{binary} did not start")
                time.sleep(0.01)
            yield process
        finally:
            process.terminate()


def measure(binary: str, folder: str, arguments: argparse.Namespace) -> float:
    port = free_port()
    load = (
        f"bench produce --bootstrap 127.0.0.1:{port} --partitions {arguments.partitions} --seconds {arguments.seconds} "
        "--connections 8 --in-flight 64 --batch-bytes 16384 --acks all --rate 3051"
    )
    with broker(binary, folder, port) as process:
        time.sleep(1)  # the journal is made behind the start
        subprocess.run([binary, *load.split()], stdout=subprocess.DEVNULL, check=True)
        process.kill()
    time.sleep(0.3)  # the kernel holds the lock until the rings are gone
    if arguments.cold:
        os.sync()
        Path("/proc/sys/vm/drop_caches").write_text("3")
    began = time.monotonic()
    with broker(binary, folder, free_port()):
        return time.monotonic() - began


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binaries", nargs="+")
    parser.add_argument("--partitions", type=int, default=10000)
    parser.add_argument("--seconds", type=int, default=5, help="of load before each kill")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--cold", action="store_true", help="empty the whole machine's page cache before each start; needs root")
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory(dir=Path(ROOT, "build")) as folder:
        builds = [(binary, f"{folder}/{number}") for number, binary in enumerate(arguments.binaries)]
        rounds = [[measure(binary, data, arguments) for binary, data in builds] for _ in range(arguments.rounds)]
    for binary, seconds in zip(arguments.binaries, zip(*rounds, strict=True), strict=True):
        print(f"{binary}: median {statistics.median(seconds):.2f} s of", ", ".join(f"{one:.2f}" for one in seconds))


if __name__ == "__main__":
    main()
