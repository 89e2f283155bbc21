"""A start does what its configuration says, or is refused with a line that says why: what clients are told, what belongs
to another process, files of other programs, the limits of a container.
usage: starts.py BINARY DIR"""

import fcntl
import os
import signal
import socket
import subprocess
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2]))

from tests.harness import cgroups
from tests.harness.broker import Broker
from tests.harness.nodes import wait_for
from tests.harness.ports import free_port
from tests.harness.results import Results

CONTAINER_BYTES = 300 << 20


def told_hosts(checks: Results, binary: str, work: Path) -> None:
    """Without a host of its own a listener tells clients the machine's name: they may be on other machines."""
    has_ipv6 = Path("/proc/net/if_inet6").exists()
    if not has_ipv6:
        checks.skip("IPv6 listeners", "the kernel has no IPv6")
    for host in ("", "0.0.0.0", *(["[::]"] if has_ipv6 else [])):
        place = work / f"told-{len(host)}"
        broker = Broker(binary, place, "ringmain.shards=1")
        broker.settings += (f"listeners=PLAINTEXT://{host}:{broker.port}",)
        if not broker.try_start():
            checks.check(f"listeners with '{host}' start", False, broker.log_tail())
            continue
        text = broker.run("cluster", "describe").stdout
        told = [word for word in text.split() if word.endswith(f":{broker.port}")]
        bad = ("localhost:", "127.", "0.0.0.0:", "[::", ":")
        checks.check(f"'{host}' tells a name that others can use", told != [] and not told[0].startswith(bad), text)
        for address in ("127.0.0.1", *(["::1"] if has_ipv6 else [])):
            with socket.socket(socket.AF_INET6 if ":" in address else socket.AF_INET) as s:
                checks.check(f"'{host}' is there at {address}", s.connect_ex((address, broker.port)) == 0)
        broker.stop()


def refused(checks: Results, what: str, broker: Broker, *words: str) -> None:
    checks.check(f"{what}: refused", broker.refuses_to_start(), broker.log_tail())
    checks.check(f"{what}: the reason is said", all(broker.logged(word) for word in words), broker.log_tail())


def belongs_to_others(checks: Results, binary: str, work: Path) -> None:
    first = Broker(binary, work / "first", f"log.dirs={work}/first/data", f"metadata.log.dir={work}/first/metadata")
    checks.check("the first of two starts", first.try_start(), first.log_tail())
    same_port = Broker(binary, work / "port", f"log.dirs={work}/port/data")
    same_port.port = first.port
    refused(checks, "the port of another broker", same_port, f":{first.port}")
    refused(checks, "the data of another broker", Broker(binary, work / "data", f"log.dirs={work}/first/data"), ".lock")
    refused(checks, "the metadata of another broker",
            Broker(binary, work / "meta", f"log.dirs={work}/meta/data", f"metadata.log.dir={work}/first/metadata"),
            ".lock")
    first.stop()
    with open(work / "first/data/.lock", "r+b") as lock:
        fcntl.lockf(lock, fcntl.LOCK_EX)  # as Java's FileChannel.tryLock
        refused(checks, "the data of Apache Kafka", first, "Apache Kafka")
    checks.check("afterwards it starts again", first.try_start(), first.log_tail())
    checks.check("it stops cleanly on SIGINT", first.stop(signal.SIGINT), first.log_tail())


def files_of_others(checks: Results, binary: str, work: Path) -> None:
    files = {"consumer.properties": ("bootstrap.servers=localhost:9092\ngroup.id=test\n", "has no broker settings"),
             "empty.properties": ("", "has no settings"),
             "zookeeper-time.properties": (f"broker.id=0\nlog.dirs={work}/zk\nzookeeper.connect=localhost:2181\n",
                                           "set process.roles=broker,controller")}
    for name, (text, reason) in files.items():
        (work / name).write_text(text)
        done = subprocess.run([binary, "start", work / name], capture_output=True, timeout=30, check=False, cwd=work)
        said = done.stderr.decode()
        checks.check(f"{name} is refused", done.returncode == 2 and reason in said, said)


def two_listeners(broker: Broker) -> tuple[str, ...]:
    """The controllers' first, as operators write them."""
    controller = free_port("127.0.0.1")
    return ("node.id=1", f"listeners=CONTROLLER://127.0.0.1:{controller},PLAINTEXT://127.0.0.1:{broker.port}",
            "controller.listener.names=CONTROLLER", f"controller.quorum.voters=1@127.0.0.1:{controller}")


def any_cluster_id(checks: Results, binary: str, work: Path) -> None:
    """Kafka formats directories with whatever text it is given."""
    name, file = "my cluster: 1", work / "named/server.properties"
    broker = Broker(binary, work / "named", f"log.dirs={work}/named/data", "ringmain.shards=1")
    broker.settings += two_listeners(broker)
    file.write_text("\n".join(broker.settings))
    done = subprocess.run([binary, "format", "--cluster-id", name, "--config", file], capture_output=True, timeout=30,
                          check=False)
    checks.check("a cluster id may be any text", done.returncode == 0, done.stderr.decode())
    checks.check("a node of such a cluster starts", broker.try_start(), broker.log_tail())
    text = broker.run("cluster", "describe").stdout
    checks.check("its id is told", name in text, text)
    broker.stop()


def says_how_to_begin(checks: Results, binary: str, work: Path) -> None:
    """With an address at which clients are served: not the controllers', which often stands first."""
    broker = Broker(binary, work / "order", f"log.dirs={work}/order/data", "ringmain.shards=1")
    broker.settings += two_listeners(broker)
    checks.check("a controller's listener may stand first", broker.try_start(), broker.log_tail())
    checks.check("clients are sent to the other", wait_for(lambda: broker.logged(f"ready on 127.0.0.1:{broker.port}"), 60),
                 broker.log_tail())
    broker.stop()


def too_many_shards(checks: Results, binary: str, work: Path) -> None:
    broker = Broker(binary, work / "shards", "ringmain.shards=1024", "ringmain.journal.bytes=0")
    try:
        checks.check("more shards than the maximum do not stop the start", broker.try_start(), broker.log_tail())
        checks.check("it warns that it uses fewer", "configured=1024 data_shards=254" in broker.log_path.read_text(), broker.log_tail())
    finally:
        broker.kill()


class Contained(Broker):
    group = Path()

    def prepare_process(self) -> None:
        (self.group / "cgroup.procs").write_text(str(os.getpid()))


def start_in_group(checks: Results, binary: str, work: Path, group: Path) -> None:
    broker = Contained(binary, work / "contained", f"log.dirs={work}/contained/data", "ringmain.metrics.enable=true",
                       "ringmain.metrics.port=0", "ringmain.shards=2")
    broker.group = group
    try:
        checks.check("it starts in a container with little memory", broker.try_start(), broker.log_tail())
        address = broker.metrics_url().split("/")[2]
        host, port = address.split(":")
        with socket.create_connection((host, int(port)), 10) as s:
            s.sendall(b"GET /metrics HTTP/1.0\r\n\r\n")
            text = b"".join(iter(lambda: s.recv(65536), b"")).decode()
        budget = sum(float(line.split()[-1]) for line in text.splitlines()
                     if line.startswith("ringmain_memory_limit_bytes"))
        checks.check("its budget fits into the container", 0 < budget <= CONTAINER_BYTES, budget)
        broker.stop()
    finally:
        broker.kill()


def container(checks: Results, binary: str, work: Path) -> None:
    if not cgroups.are_available("memory"):
        checks.skip("a container's memory limit", "cannot create a control group")
        return
    with cgroups.with_memory(CONTAINER_BYTES) as group:
        start_in_group(checks, binary, work, group)


def main() -> None:
    checks, binary, work = Results("starts"), os.path.realpath(sys.argv[1]), Path(sys.argv[2]).absolute()
    work.mkdir(parents=True, exist_ok=True)
    for part in (told_hosts, belongs_to_others, files_of_others, any_cluster_id, says_how_to_begin, too_many_shards, container):
        part(checks, binary, work)
    sys.exit(checks.finish())


if __name__ == "__main__":
    main()
