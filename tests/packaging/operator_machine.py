"""The test's process as an operator's machine: it has a checkout's tuning/ and build/, and reaches the machines of nspawn.py
by name, over SSH and as a client."""

from __future__ import annotations

import contextlib
import itertools
import os
import shutil
from collections.abc import Iterator
from pathlib import Path

from tests.harness.load import Load
from tests.harness.nodes import TOP, Cluster
from tests.harness.programs import build_release, compiled
from tests.harness.results import Results
from tests.packaging.nspawn import Container, machines, make_root
from tests.packaging.support import mount, require, run
from tests.packaging.units import RESTART, install, package_of

RELEASE_WITHOUT_WAITS = "92c1fe1"  # 0.6
HOSTS = ("kafka1", "kafka2", "kafka3")
SECURITY = Path("ringmain-security")
PARTITIONS = 3


def prepare_machines() -> None:
    make_root()
    compiled("tests/crash/producer.c", "-lrdkafka")


def prepare_upgrade() -> None:
    prepare_machines()
    build_release(RELEASE_WITHOUT_WAITS)


class Client(Cluster):
    """Has no nodes of its own, and lets the harness's commands and loads use those of the machines."""

    @property
    def bootstrap(self) -> str:
        return ",".join(f"{host}:9092" for host in HOSTS)

    def log_in_as_admin(self) -> None:
        self.client_options = ["--command-config", str(SECURITY / "admin.properties")]
        self.client_settings = {"security.protocol": "SASL_SSL", "sasl.mechanism": "SCRAM-SHA-512", "sasl.username": "admin",
                                "sasl.password": (SECURITY / "admin.password").read_text().strip(),
                                "ssl.ca.location": str(SECURITY / "ca.pem")}


def admit(servers: list[Container], home: Path) -> None:
    """SSH then logs in as a user with sudo."""
    run("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", home / "key").check_returncode()
    for server in servers:
        server.write("etc/sudoers.d/deployer", "deployer ALL=(ALL) NOPASSWD: ALL\n")
        server.run("useradd -m -s /bin/bash -p '*' deployer")
        server.write("home/deployer/.ssh/authorized_keys", (home / "key.pub").read_text())
    (home / "known_hosts").write_text("".join(
        f"{server.name} {(server.root / 'etc/ssh/ssh_host_ed25519_key.pub').read_text()}" for server in servers))
    (home / "ssh_config").write_text(f"User deployer\nIdentityFile {home}/key\nUserKnownHostsFile {home}/known_hosts\n"
                                     "BatchMode yes\nKexAlgorithms curve25519-sha256\n")
    mount("--bind", home / "ssh_config", "/etc/ssh/ssh_config")
    mount("--bind", servers[0].root / "etc/hosts", "/etc/hosts")


@contextlib.contextmanager
def operated(binary: str, work: Path, *names: str) -> Iterator[tuple[list[Container], Client]]:
    """The working directory becomes the checkout."""
    require("ssh", "ssh-keygen")
    home = work / "home"
    shutil.copytree(TOP / "tuning", home / "tuning")
    package_of(binary, home / "build")
    shutil.copy(binary, home / "build/ringmain")
    os.chdir(home)
    client = Client(binary, [])
    with machines(work, *names) as servers, client:
        admit(servers, home)
        yield servers, client


def earlier_package(work: Path) -> Path:
    run("git", "-C", TOP, "archive", "--prefix=source/", "--output", work / "source.tar", RELEASE_WITHOUT_WAITS).check_returncode()
    run("tar", "-C", work, "-xf", work / "source.tar").check_returncode()
    return package_of(build_release(RELEASE_WITHOUT_WAITS), work / "earlier", work / "source")


def start_earlier_cluster(servers: list[Container], package: Path, client: Client) -> None:
    """With the commands of that release's manual."""
    run(build_release(RELEASE_WITHOUT_WAITS), "secure", ",".join(HOSTS)).check_returncode()
    for server in servers:
        install(server, package)
        shutil.copy(SECURITY / f"node-{server.name}.properties", server.root / "root/node.properties")
        server.run(f"ringmain setup --node-file node.properties; systemctl enable ringmain; {RESTART} --no-block")
    for server in servers:
        server.run("until systemctl show -p StatusText ringmain | grep -q Listening; do sleep 0.5; done")
    client.log_in_as_admin()


def invocations(servers: list[Container]) -> list[str]:
    """They change with each start of the service."""
    return [server.show("InvocationID") for server in servers]


def versions(servers: list[Container]) -> set[str]:
    """Of the running processes."""
    return {server.run(f"/proc/{server.show('MainPID')}/exe version") for server in servers}


@contextlib.contextmanager
def checked_load(checks: Results, client: Client) -> Iterator[None]:
    created = client.run("topic", "create", "orders", "--partitions", str(PARTITIONS), "--replication-factor", "3")
    assert created.returncode == 0, created.stderr
    load = Load(client, "orders", PARTITIONS, environment={"PRODUCER_PAUSE_MS": "50"})
    load.wait_for_records(10)
    yield
    load.wait_for_records(10)
    problems = load.stop()
    checks.check("no record is lost, duplicated or reordered", not problems, problems)


@contextlib.contextmanager
def rolling_restart(checks: Results, servers: list[Container]) -> Iterator[None]:
    """The machines share the monotonic clock."""
    before = invocations(servers)
    yield
    checks.check("every node is restarted", not set(before) & set(invocations(servers)))
    pauses = [[int(server.show(f"Active{edge}TimestampMonotonic")) for edge in ("Exit", "Enter")] for server in servers]
    checks.check("each stops after the previous one is back", all(a[1] < b[0] for a, b in itertools.pairwise(pauses)), pauses)
