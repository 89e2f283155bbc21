"""Runs a command, such as other people's tests, beside a cluster: beside.py BINARY [OPTION]... -- COMMAND [ARGUMENT]...

  beside.py build/ringmain -- sh -c 'build/ringmain topic list --bootstrap $BROKERS'
  unshare -rn sh -c 'ip link set lo up; tests/cluster/beside.py build/ringmain --ports 9092,9093,9094 -- ./their-tests'

BROKERS is where the command finds the nodes. While it runs, `beside.py do stop 2` (or start, kill, pause, resume) in its environment
does that to node 2. Tests that want certain ports get a network of their own, as in the second line."""

from __future__ import annotations

import argparse
import os
import signal
import socket
import subprocess
import sys
import threading
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2]))

from tests.harness.nodes import Cluster, Plan
from tests.harness.ports import free_port

SOCKET = "RINGMAIN_CLUSTER_SOCKET"
DEEDS = ("stop", "start", "kill", "pause", "resume")
REPLICATED = {"default.replication.factor": 3, "offsets.topic.replication.factor": 3, "transaction.state.log.replication.factor": 3}


def ask(deed: str, node: str) -> int:
    """From within the command."""
    with socket.socket(socket.AF_UNIX) as s:
        s.connect(os.environ[SOCKET])
        s.sendall(f"{deed} {node}\n".encode())
        said = s.makefile().readline().strip()
    if said != "done":
        print(said, file=sys.stderr)
    return int(said != "done")


def serve(cluster: Cluster, server: socket.socket) -> None:
    while True:
        try:
            asker, _ = server.accept()
        except OSError:
            return
        with asker:
            deed, _, number = asker.makefile().readline().strip().partition(" ")
            node = next((n for n in cluster.nodes if str(n.id) == number), None)
            try:
                if node is None or deed not in DEEDS:
                    raise RuntimeError(f"not understood: {deed} {number}")
                getattr(node, deed)()
                asker.sendall(b"done\n")
            except (RuntimeError, OSError) as error:
                asker.sendall(f"{error}".replace("\n", " ").encode() + b"\n")


def settle(cluster: Cluster, arguments: argparse.Namespace) -> None:
    """Numbers, ports and settings as the command wants them."""
    many = min(3, len(cluster.brokers))
    cluster.settings = {key: str(min(count, many)) for key, count in REPLICATED.items()}
    for place, node in enumerate(cluster.nodes):
        node.id = arguments.first_id + place
        if arguments.ports:
            node.host, node.port = "127.0.0.1", arguments.ports[place]
            node.controller_port = free_port(node.host)
        if arguments.told:  # clients go by way of a proxy, the nodes do not
            between = f"{node.host}:{free_port(node.host)}"
            node.settings = {
                "listeners": f"PLAINTEXT://{node.address},BETWEEN://{between},CONTROLLER://{node.host}:{node.controller_port}",
                "advertised.listeners": f"PLAINTEXT://{arguments.told[place]},BETWEEN://{between}",
                "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,BETWEEN:PLAINTEXT,CONTROLLER:PLAINTEXT",
                "inter.broker.listener.name": "BETWEEN",
            }
        for setting in arguments.set:
            key, _, value = setting.partition("=")
            node.settings[key] = value.replace("{id}", str(node.id))


def run(arguments: argparse.Namespace) -> int:
    with Cluster(arguments.binary, Plan.read(arguments.nodes)) as cluster:
        settle(cluster, arguments)
        cluster.start()
        path = cluster.folder / "socket"
        with socket.socket(socket.AF_UNIX) as server:
            server.bind(str(path))
            server.listen()
            threading.Thread(target=serve, args=(cluster, server), daemon=True).start()
            told = ",".join(arguments.told) if arguments.told else cluster.bootstrap
            environment = {**os.environ, "BROKERS": told, SOCKET: str(path)}
            command = subprocess.Popen(arguments.command, env=environment)
            signal.signal(signal.SIGTERM, lambda *_: command.terminate())
            try:
                code = command.wait()
            except KeyboardInterrupt:
                code = command.wait()
            server.shutdown(socket.SHUT_RDWR)
        if arguments.keep:
            for node in cluster.nodes:
                node.stop()
            cluster.folder.rename(arguments.keep)
            cluster.folder = Path(arguments.keep)
            os._exit(code)
    return code


def main() -> int:
    if len(sys.argv) == 4 and sys.argv[1] == "do":
        return ask(sys.argv[2], sys.argv[3])
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("binary")
    parser.add_argument("--nodes", default="Rbc,Rbc,Rbc", help="R is Ringmain, A Apache Kafka; b a broker, c a controller")
    parser.add_argument("--first-id", type=int, default=1)
    parser.add_argument("--ports", type=lambda text: [int(word) for word in text.split(",")], help="on 127.0.0.1")
    parser.add_argument("--told", type=lambda text: text.split(","), help="addresses that clients are told instead")
    parser.add_argument("--set", action="append", default=[], metavar="KEY=VALUE", help="{id} becomes the node's number")
    parser.add_argument("--keep", metavar="FOLDER", help="the nodes' logs and data go there")
    parser.add_argument("command", nargs="+")
    arguments = parser.parse_args()
    return run(arguments)


if __name__ == "__main__":
    sys.exit(main())
