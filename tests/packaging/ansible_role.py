"""The Ansible role, with its example playbook and inventory, on machines with a running systemd."""

from __future__ import annotations

import contextlib
import json
import os
import re
import shutil
import socket
import ssl
import subprocess
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from tests.harness.manual import code_blocks
from tests.harness.nodes import TOP, wait_for
from tests.harness.programs import build_release, python_with
from tests.harness.results import Results
from tests.harness.runner import Tier
from tests.packaging.nspawn import Container
from tests.packaging.operator_machine import (HOSTS, SECURITY, checked_load, earlier_package, invocations, operated, prepare_machines,
                                              prepare_upgrade, rolling_restart, start_earlier_cluster, versions)
from tests.packaging.support import WAIT_SECONDS, run, test
from tests.packaging.units import CONFIG, CONSUME, describe_tuned_machine, package_of

SMALL = {"ringmain.shards": 1, "ringmain.pin.threads": False}
PLAYBOOK = Path("tuning/ansible/playbook.yml")
FIRST_RELEASE_WITH_ROLE = "129ee32"  # 0.7
# The user nobody, who owns this process's files and cannot use sudo. Ansible would create its home directory, /nonexistent.
UNPRIVILEGED = ("env", "ANSIBLE_REMOTE_TMP=$HOME/.ansible/tmp", "unshare", "--user", "--map-user=65534", "--map-group=65534")


def ansible() -> Path:
    return python_with("ansible", "ansible-core==2.22.1", "ansible-lint==27.1.0") / "bin"


def prepare() -> None:
    prepare_machines()
    ansible()


def prepare_with_earlier_release() -> None:
    prepare_upgrade()
    ansible()


def prepare_with_earlier_role() -> None:
    prepare()
    build_release(FIRST_RELEASE_WITH_ROLE)


def environment(home: Path) -> dict[str, str]:
    return {"PATH": f"{ansible()}:{os.environ['PATH']}", "HOME": str(home), "LC_ALL": "C.UTF-8", "ANSIBLE_HOME": f"{home}/.ansible",
            "ANSIBLE_PYTHON_INTERPRETER": "/usr/bin/python3"}


@dataclass
class Outcome:
    code: int
    output: str

    @property
    def changed(self) -> list[str]:
        return re.findall(r"^(\S+) +: ok=\d+ +changed=[1-9]", self.output, re.M)

    def fails_with(self, text: str) -> bool:
        return self.code != 0 and text in self.output

    @property
    def advice(self) -> list[str]:
        """The option that accepts the refused changes."""
        return re.findall(r"-e ringmain_accept_changes=[\w.,-]+", self.output)[0].split()

    def __str__(self) -> str:
        return self.output[-5000:]


class Play:
    """The manual's command, with a second inventory that has these variables and further hosts."""

    def __init__(self, serial: int = 0, **variables: object) -> None:
        self.settings: dict[str, object] = dict(SMALL)
        self.variables = {"ringmain_settings": self.settings, "ringmain_max_wait_seconds": 2 * WAIT_SECONDS, **variables}
        self.hosts: dict[str, dict[str, object]] = {}
        self.user: tuple[str, ...] = ()
        if serial:
            PLAYBOOK.write_text(f"{PLAYBOOK.read_text()}  serial: {serial}\n")

    def attempt(self, *options: str, **variables: object) -> Outcome:
        Path("more.json").write_text(json.dumps({"ringmain_nodes": {"hosts": self.hosts, "vars": self.variables | variables}}))
        command = code_blocks("docs/ansible.md", "sh")[0].splitlines()[-1].split()
        done = subprocess.run([*self.user, *command, "-i", "more.json", *options], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, text=True, env=environment(Path.cwd()))
        return Outcome(done.returncode, done.stdout)

    def run(self, *options: str, **variables: object) -> Outcome:
        outcome = self.attempt(*options, **variables)
        assert outcome.code == 0, outcome
        return outcome


def configurations(servers: list[Container]) -> list[str]:
    return [(server.root / CONFIG.lstrip("/")).read_text() for server in servers]


@contextlib.contextmanager
def interruption(server: Container, has_restarted: bool = False) -> Iterator[None]:
    """The role's SSH session on this machine ends before it stops the service, or when it has started it again."""
    server.write("usr/local/bin/systemctl", f"""#!/bin/sh
[ "$1" = {'start' if has_restarted else 'stop'} ] || exec /bin/systemctl "$@"
{'/bin/systemctl start ringmain' if has_restarted else ''}
kill -KILL 0
""")
    server.run("chmod +x /usr/local/bin/systemctl")
    yield
    server.run("rm /usr/local/bin/systemctl")


def served_certificate(host: str, authority: Path) -> bytes | None:
    with ssl.create_default_context(cafile=authority).wrap_socket(socket.create_connection((host, 9092)), server_hostname=host) as tls:
        return tls.getpeercert(binary_form=True)


def check_secrets(checks: Results, server: Container, output: str, *passwords: str) -> None:
    node = (SECURITY / f"node-{server.name}.properties").read_text()
    key = re.findall(r"BEGIN PRIVATE KEY.*\n.*\n +([\w+/]+)", node)[0]
    secrets = [key, re.findall(r'saltedpassword="(.*?)"', node)[0], (SECURITY / "admin.password").read_text().strip(), *passwords]
    logged = output + server.run("journalctl --all --output verbose")
    checks.check("neither Ansible nor the journal logs a secret", not [secret for secret in secrets if secret in logged])
    search = "grep -rlsF -e '{}' /etc /tmp /home /var/tmp /var/lib/ringmain-ansible"
    checks.check("the node has its key", "/etc/ringmain/files/keystore.pem" in server.attempt(search.format(key)).stdout)
    checks.check("other users cannot read it", server.attempt(search.format(key), "deployer").stdout == "")
    checks.check("it does not have admin's password", server.attempt(search.format(secrets[2])).stdout == "")


@test(Tier.DEPLOYMENT, prepare=ansible)
def role_passes_ansible_lint(checks: Results, binary: str, work: Path) -> None:
    shutil.copytree(TOP / "tuning/ansible", work / "ansible")
    done = subprocess.run([ansible() / "ansible-lint", "--offline", "--strict", "--profile", "production"], stdin=subprocess.DEVNULL,
                          capture_output=True, text=True, cwd=work / "ansible", env=environment(work))
    checks.check("it finds nothing", done.returncode == 0, done.stdout + done.stderr)
    checks.check("it has read the role", re.search(r"in [1-9]\d+ files processed", done.stderr), done.stderr)


@test(Tier.DEPLOYMENT, prepare=prepare_with_earlier_role)
def cluster_of_the_role_of_0_7_is_repaired_and_upgraded(checks: Results, binary: str, work: Path) -> None:
    def use(checkout: Path) -> None:
        shutil.rmtree("tuning/ansible/roles")
        shutil.copytree(checkout / "tuning/ansible/roles", "tuning/ansible/roles")

    source, program = work / "source", build_release(FIRST_RELEASE_WITH_ROLE)
    run("git", "-C", TOP, "archive", "--prefix=source/", "--output", work / "source.tar", FIRST_RELEASE_WITH_ROLE).check_returncode()
    run("tar", "-C", work, "-xf", work / "source.tar").check_returncode()
    earlier = {"ringmain_package": str(package_of(program, work / "earlier", source)), "ringmain_command": program}
    with operated(binary, work, *HOSTS) as (servers, client):
        use(source)
        shutil.copy(source / "tuning/ansible/inventory.yml", "tuning/ansible")
        play = Play()
        play.settings |= {"log.dirs": ["/var/lib/ringmain"], "log.retention.hours": 168, "auto.create.topics.enable": False, "broker.rack": 1}
        play.run(**earlier)
        client.log_in_as_admin()
        with checked_load(checks, client):
            files, old = configurations(servers), versions(servers)
            play.attempt("--limit", "kafka3", ringmain_host_settings={"super.users": "User:admin"}, ringmain_max_wait_seconds=10, **earlier)
            assert "super.users=User:admin\n" in configurations(servers)[2]
            use(TOP)
            before = invocations(servers[:2])
            play.run(**earlier)
            checks.check("only the node that refused the others is restarted", (invocations(servers[:2]), configurations(servers)) == (before, files))

            del play.settings["log.retention.hours"]  # as in today's example
            with rolling_restart(checks, servers):
                play.run()
            checks.check("all nodes run the new release", versions(servers) == {run(binary, "version").stdout.strip()} != old)


@test(Tier.DEPLOYMENT, prepare=prepare)
def secured_cluster_is_created_renewed_and_extended(checks: Results, binary: str, work: Path) -> None:
    with operated(binary, work, *HOSTS, "kafka4") as ((*servers, added), client):
        play = Play(serial=2)
        play.settings["ssl.key.password"] = "a-secret-setting"
        checks.check("check mode reports new nodes", play.run("--check").changed == list(HOSTS))
        checks.check("it creates nothing", not SECURITY.exists() and not list(servers[0].root.glob("var/lib/ringmain*")))
        created = play.run("-vvv", "--diff")
        check_secrets(checks, servers[0], created.output, "a-secret-setting")
        client.log_in_as_admin()
        before = invocations(servers)
        with checked_load(checks, client):
            again = play.run()
            checks.check("a second run changes nothing", again.changed == [], again)

            certificate = served_certificate("kafka2", SECURITY / "ca.pem")
            (SECURITY / "node-kafka2.properties").unlink()
            play.hosts["kafka4"] = {"ringmain_host_settings": {"broker.rack": "annex"}}
            play.run()
            checks.check("the renewed certificate is served",
                         wait_for(lambda: served_certificate("kafka2", SECURITY / "ca.pem") != certificate, WAIT_SECONDS, 0.5))
            checks.check("the broker has joined", re.search("kafka4.*annex", client.run("cluster", "describe").stdout), added.journal())

            stores = servers[0].run("cat /etc/ringmain/files/*")
            other = play.attempt("--limit", "kafka1", ringmain_security_directory=str(work / "lost"))
            checks.check("a new CA is refused", other.fails_with("does not accept the new certificates"), other)
            checks.check("the node keeps its stores", servers[0].run("cat /etc/ringmain/files/*") == stores)
        checks.check("no node was restarted", invocations(servers) == before)
        play.hosts["kafka4"] = {"ringmain_host_settings": {"broker.rack": "cellar"}}
        play.run("--limit", "kafka4")
        checks.check("the broker's setting is changed", re.search("kafka4.*cellar", client.run("cluster", "describe").stdout))


@test(Tier.DEPLOYMENT, prepare=prepare)
def setting_is_changed_on_one_node_at_a_time(checks: Results, binary: str, work: Path) -> None:
    with operated(binary, work, *HOSTS) as (servers, client):
        play = Play(ringmain_secure=False)
        play.run()
        with checked_load(checks, client):
            before, files = invocations(servers), configurations(servers)
            play.settings["num.partitions"] = 7
            checked = play.run("--check", ringmain_host_settings={"log.retention.hour": 8760, "min.insync.replicas": 3})
            checks.check("check mode reports the change", checked.changed == list(HOSTS) and "num.partitions: (not set) -> 7" in checked.output, checked)
            checks.check("it warns of a misspelled key", re.search("Warning: .*log.retention.hour", checked.output), checked)
            checks.check("and of a stored value", "the cluster stores min.insync.replicas=2" in checked.output, checked)
            play.hosts["kafka3"] = {"ringmain_host_settings": {"num.partitions": "many"}}
            invalid = play.attempt()
            checks.check("the last node's invalid setting is named", invalid.fails_with("num.partitions"), invalid)
            play.hosts.clear()
            reordered = play.attempt("--limit", "kafka1", ringmain_controllers=HOSTS[::-1])
            checks.check("other controllers are refused", reordered.fails_with("does not change the controllers"), reordered)
            checks.check("no node has changed", (invocations(servers), configurations(servers)) == (before, files))

            with interruption(servers[0]):
                interrupted = play.attempt("--limit", "kafka1")
            assert "num.partitions=7" in configurations(servers)[0] and invocations(servers) == before, interrupted
            with rolling_restart(checks, servers):
                play.run()
            for node in "123":
                described = client.run("config", "describe", "broker", node, "--all").stdout
                checks.check("the setting applies, also after an interrupted run", re.search(r"^num.partitions\W+7\b", described, re.M))

            before, files = invocations(servers), configurations(servers)
            unreachable = play.attempt(ringmain_host_settings={"advertised.listeners": "PLAINTEXT://{{ inventory_hostname }}:9"})
            checks.check("a node that nobody reaches fails", unreachable.fails_with("The node is not in sync."), unreachable)
            checks.check("no other gets its turn", "do without kafka2" not in unreachable.output, unreachable)
            checks.check("it is restored, and the others are unchanged", (invocations(servers)[1:], configurations(servers)) == (before[1:], files))
        play.hosts["kafka2"] = {"ringmain_host_settings": "no mapping"}
        checks.check("a host that has failed earlier stops the run", play.attempt().fails_with("Use --limit"))
        PLAYBOOK.write_text(f"{PLAYBOOK.read_text()}  strategy: free\n")
        checks.check("a strategy without turns is refused", play.attempt().fails_with("free strategy"))


@test(Tier.DEPLOYMENT, prepare=prepare_with_earlier_release)
def cluster_of_release_0_6_is_taken_over_and_upgraded(checks: Results, binary: str, work: Path) -> None:
    earlier = earlier_package(work)
    with operated(binary, work, *HOSTS) as (servers, client):
        start_earlier_cluster(servers, earlier, client)
        old, play = versions(servers), Play(serial=1)
        servers[0].run(f"echo log.retention.ms=-1 >>{CONFIG}; sed -i '/^super.users/s/$/;User:ops/' {CONFIG}")
        servers[1].write("etc/systemd/system/ringmain.service.d/override.conf",
                         '[Service]\nEnvironment="RINGMAIN_EXTRA_OPTIONS=--env" KAFKA_LOG_RETENTION_HOURS=8760\n')
        servers[1].run("systemctl daemon-reload")
        with checked_load(checks, client):
            refused = play.attempt()
            checks.check("a key that would be lost is named", refused.fails_with("remove log.retention.ms: -1"), refused)
            checks.check("so is one that would change", refused.advice[1].endswith("=log.retention.ms,super.users"), refused)
            play.settings |= {"log.retention.ms": -1, "super.users": "User:ops"}
            shorter = play.attempt("--limit", "kafka2", "--check", ringmain_host_settings={"log.retention.ms": 604800000})
            checks.check("a drop-in's retention is not overridden", shorter.fails_with("604800000. That could delete records."), shorter)
            with rolling_restart(checks, servers):
                play.run(*refused.advice)
            checks.check("all nodes run the new release", versions(servers) == {run(binary, "version").stdout.strip()} != old)
            lost = play.attempt(ringmain_settings=SMALL)
            checks.check("an inventory that loses the retention is refused", lost.fails_with("remove log.retention.ms: -1"), lost)
            play.run("--limit", "kafka3", ringmain_package=str(earlier))
            checks.check("a node can go back", versions(servers[2:]) == old)


@test(Tier.DEPLOYMENT, prepare=prepare)
def node_gets_own_stores_drives_and_tuning(checks: Results, binary: str, work: Path) -> None:
    """The tuner changes a described machine, and the container's own /proc/sys and /sys are read-only."""
    with operated(binary, work, "kafka1") as ((server,), _):
        run("openssl", *"req -x509 -newkey rsa:2048 -nodes -subj /CN=kafka1 -keyout own.key -out own.pem".split()).check_returncode()
        run("openssl", *"pkcs12 -export -in own.pem -inkey own.key -passout pass:of-the-store -out own.p12".split()).check_returncode()
        trust = {"ssl.truststore.type": "PEM", "ssl.truststore.location": "/etc/ringmain/files/own.pem"}
        files = {name: str(Path(name).resolve()) for name in ("own.p12", "own.pem")}
        play = Play(ringmain_controllers=["kafka1"], ringmain_secure=False, ringmain_files=files,
                    ringmain_client_settings={"security.protocol": "SSL", **trust})
        play.settings |= {"listeners": ["SSL://kafka1:9092", "CONTROLLER://kafka1:9093"], "advertised.listeners": "SSL://kafka1:9092",
                          "listener.security.protocol.map": "SSL:SSL,CONTROLLER:PLAINTEXT", "inter.broker.listener.name": "SSL",
                          "ssl.keystore.location": "/etc/ringmain/files/own.p12", "ssl.keystore.password": "of-the-store",
                          "log.dirs": ["/srv/a", "/srv/b"], **trust}
        play.run("--limit", "kafka1")
        checks.check("the store is served", served_certificate("kafka1", Path("own.pem")))
        server.write("root/client", "".join(f"{key}={value}\n" for key, value in {"security.protocol": "SSL", **trust}.items()))
        server.run("echo hello | ringmain produce greetings -b kafka1 --command-config client")
        before = invocations([server]), configurations([server])

        broken = play.attempt("--limit", "kafka1", ringmain_files=files | {"own.p12": files["own.pem"]})
        checks.check("a broken store is refused", broken.fails_with("own.p12") and "of-the-store" not in broken.output, broken)
        checks.check("the node keeps its own", (server.root / "etc/ringmain/files/own.p12").read_bytes() == Path("own.p12").read_bytes())

        described = describe_tuned_machine(server)
        untuned = described.snapshot()
        play.run("--limit", "kafka1", ringmain_tune_profile="auto")
        checks.check("the profile is applied", described.snapshot() != untuned)
        checks.check("also at boot", server.show("UnitFileState", "ringmain-tune") == "enabled")
        checks.check("check mode then finds nothing", play.run("--limit", "kafka1", "--check", ringmain_tune_profile="auto").changed == [])
        play.run("--limit", "kafka1")
        checks.check("it is undone", described.snapshot() == untuned and server.show("UnitFileState", "ringmain-tune") == "disabled")

        moved = play.attempt("--limit", "kafka1", ringmain_host_settings={"log.dirs": "/srv/c"})
        checks.check("data is not left behind", moved.fails_with("/srv/a has data"), moved)
        checks.check("the broker was left alone", (invocations([server]), configurations([server])) == before)
        play.run("--limit", "kafka1", ringmain_host_settings={"log.dirs": "/srv/a,/srv/b,/srv/c"})
        checks.check("a drive is added", (server.root / "srv/c/meta.properties").exists())
        checks.check("the record is there", server.run(f"{CONSUME} -b kafka1 --command-config client") == "hello")


@test(Tier.DEPLOYMENT, prepare=prepare)
def topics_and_users_are_applied_from_the_control_node(checks: Results, binary: str, work: Path) -> None:
    with operated(binary, work, "kafka1") as ((server,), client):
        file = Path("cluster.yaml").resolve()
        Path("app.password").write_text("of-the-application\n")
        file.write_text("users: [{name: app, passwordFile: app.password}]\ntopics:\n- {name: orders, partitions: 2}\n")
        play = Play(ringmain_controllers=["kafka1"], ringmain_apply_file=str(file), ansible_become=True)
        play.user = UNPRIVILEGED
        check_secrets(checks, server, play.run("--limit", "kafka1", "-vvv").output, "of-the-application")
        client.log_in_as_admin()
        checks.check("the user exists", "app" in client.run("user", "list").stdout.split())
        checks.check("a second run changes nothing", play.run("--limit", "kafka1").changed == [])
        file.write_text(f"{file.read_text()}- {{name: refunds}}\n")
        checks.check("check mode reports a new topic", play.run("--limit", "kafka1", "--check").changed == ["kafka1"])
        topics = client.run("topic", "list").stdout.split()
        checks.check("only the first topic exists", "orders" in topics and "refunds" not in topics, topics)
        changed = play.run("--limit", "kafka1", ringmain_super_users=["User:app"], ringmain_host_settings={"super.users": "User:ops"})
        checks.check("the role logs in without sudo", "No node admits" not in changed.output, changed)
        checks.check("super users are added", "super.users=User:ops;User:admin;User:CN=ringmain-node;User:app\n" in configurations([server])[0])
