"""tuning/deploy.sh on a running cluster. units.py follows docs/deploy.md to a new one."""

from __future__ import annotations

import os
import re
import shutil
import subprocess
from pathlib import Path

from tests.harness.nodes import end_with_parent, wait_for
from tests.harness.results import Results
from tests.harness.runner import Tier
from tests.packaging.nspawn import Container
from tests.packaging.operator_machine import (HOSTS, SECURITY, checked_load, earlier_package, invocations, operated, prepare_machines,
                                              prepare_upgrade, rolling_restart, start_earlier_cluster, versions)
from tests.packaging.support import WAIT_SECONDS, run, test
from tests.packaging.units import install

CONFIG = "/etc/ringmain/ringmain.properties"


@test(Tier.DEPLOYMENT, prepare=prepare_upgrade)
def upgrade_waits_before_and_after_each_restart(checks: Results, binary: str, work: Path) -> None:
    def asks(subcommand: str) -> bool:
        """Whether the first host still runs it after three seconds."""
        found = f"pgrep --older 3 -f '^/var/lib/.*/ringmain cluster {subcommand} '"
        return wait_for(lambda: servers[0].attempt(found).returncode == 0, 2 * WAIT_SECONDS, 0.5)

    earlier, log = earlier_package(work), work / "log"
    with operated(binary, work, *HOSTS) as (servers, client), log.open("w") as output:
        start_earlier_cluster(servers, earlier, client)
        before_upgrade = versions(servers)
        with checked_load(checks, client), rolling_restart(checks, servers):
            servers[2].run("systemctl stop ringmain")
            before = invocations(servers[:2])
            node_files = sorted(SECURITY.glob("node-*"))
            command = [Path("tuning/deploy.sh"), *Path("build").glob("ringmain_*.deb"), *node_files]
            deploy = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=output, stderr=output, preexec_fn=end_with_parent)
            checks.check("no node stops while another is down", asks("ok-to-stop") and invocations(servers[:2]) == before, log.read_text())
            servers[2].run("systemctl start ringmain")
            checks.check("the script then ends", deploy.wait(5 * WAIT_SECONDS) == 0, log.read_text())
            ended = client.run("cluster", "wait", "--node", "3", "--max-wait", "0")
            checks.check("the last node is in sync by then", ended.returncode == 0, ended.stderr)
        checks.check("all nodes run the new release", versions(servers) == {run(binary, "version").stdout.strip()}, versions(servers))
        back = subprocess.run([Path("tuning/deploy.sh"), earlier, node_files[2]], stdin=subprocess.DEVNULL, stdout=output, stderr=output,
                              timeout=5 * WAIT_SECONDS, preexec_fn=end_with_parent)
        checks.check("a node can go back", back.returncode == 0 and versions(servers[2:]) == before_upgrade, log.read_text())


def deploy(*options: str, package: Path | None = None, files: Path = SECURITY, wait: str = "5m") -> subprocess.CompletedProcess[str]:
    os.environ["RINGMAIN_DEPLOY_WAIT"] = wait
    return run("tuning/deploy.sh", package or next(Path("build").glob("ringmain_*.deb")), *sorted(files.glob("node-*")), "--", *options,
               seconds=900)


def start_cluster(binary: str, servers: list[Container]) -> None:
    run(binary, "secure", ",".join(server.name for server in servers)).check_returncode()
    done = deploy()
    assert done.returncode == 0, done.stdout + done.stderr
    for server in servers:
        server.run("until systemctl show -p StatusText ringmain | grep -q Listening; do sleep 0.5; done")


def files_with_foreign_certificate(binary: str, host: str, work: Path) -> Path:
    run(binary, "secure", ",".join(HOSTS), "--directory", work / "foreign").check_returncode()
    mixed, name = Path(shutil.copytree(SECURITY, work / "mixed")), f"node-{host}.properties"
    foreign, own = ((folder / name).read_text().partition("ssl.truststore.type") for folder in (work / "foreign", SECURITY))
    (mixed / name).write_text(foreign[0] + own[1] + own[2])
    return mixed


def package_that_does_not_start(work: Path) -> Path:
    run("dpkg-deb", "--raw-extract", *Path("build").glob("ringmain_*.deb"), work / "broken").check_returncode()
    unit, control = next((work / "broken").rglob("ringmain.service")), work / "broken/DEBIAN/control"
    unit.write_text(unit.read_text().replace(" $RINGMAIN_EXTRA_OPTIONS", " --unknown-option"))
    control.write_text(re.sub("^(Version: .*)", r"\1+1", control.read_text(), flags=re.M))
    run("dpkg-deb", "-Znone", "--build", work / "broken", work / "broken.deb").check_returncode()
    return work / "broken.deb"


@test(Tier.DEPLOYMENT, prepare=prepare_machines)
def bad_change_stops_at_one_node_and_the_old_input_heals_it(checks: Results, binary: str, work: Path) -> None:
    def state() -> list[str]:
        return [server.run(f"cat {CONFIG} /etc/systemd/system/ringmain.service.d/*") for server in servers]

    def stops(what: str, done: subprocess.CompletedProcess[str], untouched: list[Container], before: list[str]) -> None:
        checks.check(f"{what} stops the script", done.returncode == 1 and invocations(untouched) == before, done.stdout + done.stderr)

    def heals(what: str) -> None:
        done = deploy()
        checks.check(f"the old input undoes {what}", done.returncode == 0 and state() == edited, done.stdout + done.stderr)

    with operated(binary, work, *HOSTS) as (servers, client):
        start_cluster(binary, servers)
        client.log_in_as_admin()
        for server in servers:
            server.run(f"echo log.retention.hours=8760 >>{CONFIG}; sed -i '/^super.users=/s/$/;User:alice/' {CONFIG}")
        edited = state()
        with checked_load(checks, client):
            before = invocations(servers)
            stops("an option that setup refuses", deploy("--log-dirs", "/srv/empty"), servers, before)
            stops("a package that does not start", deploy(package=package_that_does_not_start(work)), servers[1:], before[1:])
            stops("a wrong list of hosts", deploy("--cluster", "kafka2,kafka1,kafka3", wait="20s"), servers[1:], before[1:])
            unfinished = state()
            stops("another option that setup refuses", deploy("--log-dirs", "/srv/empty"), servers[1:], before[1:])
            checks.check("that run changes no file", state() == unfinished, state())
            heals("both")
            mixed, before = files_with_foreign_certificate(binary, "kafka2", work), invocations(servers[2:])
            stops("a wrong certificate of the second node", deploy(files=mixed, wait="45s"), servers[2:], before)
            before = invocations(servers[::2])
            stops("its repetition", deploy(files=mixed, wait="10s"), servers[::2], before)
            heals("the certificate")
            before = invocations(servers[1:])
            for server in servers:
                server.run(f"cp -p {CONFIG} /root/good; sed -i 's/^super.users=.*/super.users=User:admin/' {CONFIG}")
            stops("an edit that locks the nodes out", deploy(wait="20s"), servers[1:], before)
            for server in servers:
                server.run(f"cp -p /root/good {CONFIG}")
            heals("the edit")
        checks.check("nothing is left on the hosts", not any((server.root / "var/lib/ringmain-deploy").exists() for server in servers))


@test(Tier.DEPLOYMENT, prepare=prepare_machines)
def running_node_of_another_kind_is_left_alone(checks: Results, binary: str, work: Path) -> None:
    def refuses(reason: str) -> None:
        before, done = (invocations([server]), server.run(f"cat {CONFIG}")), deploy()
        checks.check(reason, done.returncode == 1 and reason in done.stderr, done)
        checks.check("the node is unchanged", (invocations([server]), server.run(f"cat {CONFIG}")) == before)
        server.run(re.findall("`(.*?)`", done.stderr)[-1])

    with operated(binary, work, HOSTS[0]) as ([server], _):
        install(server, next(Path("build").glob("ringmain_*.deb")))
        server.run(f"ringmain setup --cluster kafka1; echo log.retention.hours=8760 >>{CONFIG}; systemctl daemon-reload; systemctl start ringmain; "
                   f"echo hello | ringmain produce orders --bootstrap kafka1; sed -i '1i# Written by the Ansible role ringmain.' {CONFIG}")
        run(binary, "secure", "kafka1").check_returncode()
        refuses("The Ansible role manages")
        refuses("names no listener INTERNAL")
        done = deploy()
        checks.check("the advice works, and the changes are shown", done.returncode == 0 and "super.users: (not set) -> " in done.stdout, done)
        checks.check("the retention stays", "log.retention.hours=8760" in server.run(f"cat {CONFIG}"))
        read = run(binary, "consume", "orders", "--exit", "--command-config", SECURITY / "admin.properties")
        checks.check("the record is there", read.stdout == "hello\n", read)
