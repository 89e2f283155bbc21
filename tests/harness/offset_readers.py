"""Nine client libraries that read partition 0 of a topic from a given offset, and a proxy that counts their fetches.

Their programs are in tests/cluster/clients. Each takes BOOTSTRAP and reads of the form NAME,TOPIC,OFFSET,MAX_BYTES, and prints
"NAME OFFSET VALUE" for each record. NAME is the client id and the group, whose committed offset is used if OFFSET is -1."""

from __future__ import annotations

import collections
import contextlib
import shutil
import socket
import subprocess
import threading
import time
from collections.abc import Sequence
from pathlib import Path

from tests.harness import frames
from tests.harness.cache import cached
from tests.harness.nodes import JAVA, KAFKA, TOP, Cluster, Node, end_with_parent
from tests.harness.programs import compile_java, librdkafka_python, python_with

SOURCES = TOP / "tests/cluster/clients"
GO_CLIENTS = ("franz-go", "sarama", "kafka-go")
CLIENTS = ("Java", "librdkafka", *GO_CLIENTS, "kafka-python", "aiokafka", "KafkaJS", "rskafka")


def _built(name: str, *command: str) -> Path:
    def build(folder: Path) -> None:
        shutil.copytree(SOURCES / name, folder, dirs_exist_ok=True)
        subprocess.run(command, cwd=folder, check=True)

    return cached(name, [path.read_text() for path in sorted((SOURCES / name).iterdir())], build)


def _installed(client: str) -> list[str | Path]:
    if client in GO_CLIENTS:
        return [_built("offset_reader_go", "go", "build", "-buildvcs=false") / "offset_reader", client]
    if client == "rskafka":
        return [_built("offset_reader_rust", "cargo", "build", "--quiet", "--target-dir=target") / "target/debug/offset_reader"]
    if client == "KafkaJS":
        return ["node", _built("offset_reader_js", "npm", "install", "--silent", "--no-audit", "--no-fund") / "client.js"]
    if client == "librdkafka":
        return [librdkafka_python(), SOURCES / "offset_reader.py", client]
    packages = ("kafka-python==3.0.13", "aiokafka==0.15.0", "cramjam", "lz4", "python-snappy", "zstandard")
    return [python_with("offset-reader", *packages) / "bin/python", SOURCES / "offset_reader.py", client]


def install(clients: Sequence[str] = CLIENTS) -> None:
    for client in clients:
        if client != "Java":
            _installed(client)


class Readers:
    """The reads of one library. A panic in Go or Rust ends the process, so there each read has its own."""

    def __init__(self, cluster: Cluster, client: str, reads: Sequence[str]) -> None:
        is_java = client == "Java"
        command = [*JAVA[:-1], f"{KAFKA}/*:{compile_java(cluster, 'OffsetReader')}", "OffsetReader"] if is_java else _installed(client)
        shares = [[read] for read in reads] if client in (*GO_CLIENTS, "rskafka") else [reads]
        self.output = cluster.folder / f"{client}.out"
        with self.output.open("a") as output, self.output.with_suffix(".log").open("a") as log:
            self.processes = [
                subprocess.Popen([*command, cluster.bootstrap, *share], stdout=output, stderr=log, text=True, preexec_fn=end_with_parent)
                for share in shares
            ]
        cluster.loads += self.processes

    def records(self, name: str) -> list[str]:
        """Each as "OFFSET VALUE"."""
        return [line.removeprefix(name + " ") for line in self.output.read_text().splitlines() if line.startswith(name + " ")]

    def stop(self) -> None:
        for process in self.processes:
            process.kill()
            process.wait()


class FetchCounter:
    """The advertised address of a node that has not started yet. It delays fetches, so that a busy loop does not load the machine."""

    def __init__(self, node: Node) -> None:
        self.target = (node.host, node.port)
        self.server = socket.create_server((node.host, 0), backlog=1024)
        self.counts: collections.Counter[str] = collections.Counter()  # by client id
        node.settings["advertised.listeners"] = f"PLAINTEXT://{node.host}:{self.server.getsockname()[1]}"
        threading.Thread(target=self._accept, daemon=True).start()

    def _accept(self) -> None:
        while True:
            threading.Thread(target=self._serve, args=[self.server.accept()[0]], daemon=True).start()

    def _serve(self, client: socket.socket) -> None:
        with contextlib.suppress(OSError), client, socket.create_connection(self.target) as broker:
            while True:
                request = frames.receive(client)
                if int.from_bytes(request[:2], "big") == frames.FETCH:
                    self.counts[request[10 : 10 + int.from_bytes(request[8:10], "big")].decode()] += 1
                    time.sleep(0.05)
                frames.send(broker, request)
                frames.send(client, frames.receive(broker))
