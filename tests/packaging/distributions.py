"""The tarball and the RPM. No other distribution is available to the tests, so the tarball runs in a root that has only the
libraries of old_libraries.py, and rpm and dnf run on the Debian machines of nspawn.py."""

from __future__ import annotations

import json
import os
import re
import shutil
from pathlib import Path

from tests.harness.cache import locked
from tests.harness.manual import code_blocks
from tests.harness.nodes import TOP, wait_for
from tests.harness.results import Results
from tests.harness.runner import Tier
from tests.packaging.ansible_role import Play, ansible, configurations
from tests.packaging.debian import fingerprint, make
from tests.packaging.nspawn import Container, machines, make_root
from tests.packaging.old_libraries import old_libraries
from tests.packaging.operator_machine import (HOSTS, SECURITY, checked_load, invocations, operated, prepare_machines,
                                              rolling_restart)
from tests.packaging.support import WAIT_SECONDS, Process, enter_private_mounts, mount, require, run, self_signed, test
from tests.packaging.units import CONFIG, CONSUME, RESTART, describe_tuned_machine

PROGRAM = TOP / "build/dist/ringmain"
CODECS = ("gzip", "snappy", "lz4", "zstd")
INSTANCE, MIRROR = "ringmain@0", "ringmain-mirror@copy"
SMALL = "ringmain.shards=1\nringmain.pin.threads=false\n"


def succeed(*command: str | Path, text: str = "") -> str:
    done = run(*command, text=text)
    assert done.returncode == 0, f"{command}: {done.stdout[-1500:]}{done.stderr[-1500:]}"
    return done.stdout


def build(target: str, work: Path) -> Path:
    """The tarball or the RPM of this checkout."""
    with locked(PROGRAM):
        make(target, f"DISTDIR={work / target}")
    (built,) = (work / target).iterdir()
    return built


def prepare() -> None:
    make_root()
    old_libraries()


def prepare_cluster() -> None:
    prepare_machines()
    old_libraries()


def prepare_role() -> None:
    prepare_cluster()
    ansible()


def commands_with(text: str) -> str:
    (block,) = (block for block in code_blocks("docs/install.md", "sh") if text in block)
    return block


@test(Tier.DEPLOYMENT)
def program_that_needs_too_much_is_refused(checks: Results, binary: str, work: Path) -> None:
    cases = {"GLIBC_2.35, for epoll_pwait2": ("epoll_pwait2", ()), "the library liburing.so.2": ("io_uring_submit", ("-luring",)),
             "libraries in /opt/lib": ("getpid", ("-Wl,-rpath,/opt/lib",))}
    for problem, (function, options) in cases.items():
        succeed("cc", "-x", "c", "-", "-o", work / "program", *options, text=f"int {function}(); int main() {{ return {function}(); }}")
        done = run(TOP / "tuning/dist/check.sh", work / "program")
        checks.check(f"{problem} is named", done.returncode == 1 and f"\n  {problem}\n" in done.stderr, done.stderr)
    require("rpmbuild")
    for target in ("dist", "rpm"):
        done = run("make", "-s", "-C", TOP, target, f"DIST_BINARY={work}/program", "--old-file", work / "program", f"DISTDIR={work}/out")
        checks.check(f"make {target} builds nothing then", done.returncode != 0 and "/opt/lib" in done.stderr and not (work / "out").exists(),
                     done.stderr)


def root_with_old_libraries(tarball: Path, root: Path) -> list[str]:
    """The command that runs the tarball's program there."""
    enter_private_mounts()
    shutil.copytree(old_libraries(), root / "lib64")
    for name in ("proc", "sys", "dev", "tmp", "opt"):
        (root / name).mkdir()
    for name in ("proc", "sys", "dev"):
        mount("--rbind", f"/{name}", root / name)
    succeed("tar", "-xf", tarball, "-C", root / "opt", "--strip-components=1")
    return ["chroot", str(root), "/opt/bin/ringmain"]


@test(Tier.DEPLOYMENT, prepare=old_libraries)
def tarball_serves_tls_and_runs_sql_on_glibc_2_34(checks: Results, binary: str, work: Path) -> None:
    root = work / "root"
    ringmain = root_with_old_libraries(build("dist", work), root)
    checks.check("the C library is glibc 2.34", "version 2.34." in succeed("chroot", root, "/lib64/libc.so.6"))
    certificate = self_signed(root / "node")
    (root / "store.pem").write_text((root / "node.key").read_text() + certificate.read_text())
    (root / "node.properties").write_text(f"{SMALL}listeners=SSL://127.0.0.1:9092\ninter.broker.listener.name=SSL\nlog.dirs=/data\n"
                                          "ssl.keystore.type=PEM\nssl.keystore.location=/store.pem\n")
    (root / "client.properties").write_text("security.protocol=SSL\nssl.truststore.type=PEM\nssl.truststore.location=/node.pem\n")
    kcat = ["kcat", "-b", "127.0.0.1:9092", "-t", "sales", "-X", "security.protocol=SSL", "-X", f"ssl.ca.location={certificate}"]
    client = ["--command-config", "/client.properties"]
    records = [json.dumps({"codec": codec, "amount": amount, "filler": "x" * 500}) for amount, codec in enumerate(CODECS, 1)]
    with Process([*ringmain, "start", "/node.properties"], work) as broker:
        mapped = set(re.findall(r"/\S+\.so\S*", Path(f"/proc/{broker.process.pid}/maps").read_text()))
        checks.check("the broker uses the old libraries", {Path(path).parent for path in mapped} == {root / "lib64"}, mapped)
        for codec, record in zip(CODECS, records, strict=True):
            succeed(*kcat, "-P", "-z", codec, text=record + "\n")
            succeed(*ringmain, "produce", "sales", "--compression", codec, *client, text=record + "\n")
        consumed = succeed(*kcat, "-C", "-e", "-q").splitlines()
        checks.check("kcat gets the records over TLS", consumed == [record for record in records for _ in range(2)], consumed)
        statement = "SELECT count(*) AS n, sum(value->>'amount') AS total FROM sales WHERE value->>'codec' REGEXP 'z' AND partition IN (0, 1)"
        result = succeed(*ringmain, "sql", statement, *client)
        checks.check("sql works without SQLite's library", json.loads(result) == {"n": 6, "total": 16}, result)
        succeed(*ringmain, "bench", "produce", "--seconds", "1", "--warm-up", "0", "--rate", "100", *client)
        checks.check("it stops cleanly and logs no error", broker.stop() and not broker.logged("level=error"), broker.log())
    notice = (root / "opt/share/doc/ringmain/NOTICE").read_text().lower()
    static = re.findall(r"-l:lib([a-z]+)\w*\.a", (TOP / "tuning/install.mk").read_text().replace("libzstd", "libzstandard"))
    checks.check("NOTICE names what is linked statically", static and all(library in notice for library in static), static)


@test(Tier.DEPLOYMENT, prepare=make_root)
def tarball_installs_a_service_as_the_manual_says(checks: Results, binary: str, work: Path) -> None:
    def files() -> str:
        return machine.run("find /usr/local -type f; stat -c '%U:%G %a' /usr/local /usr/local/bin")

    tarball, installation = build("dist", work), commands_with("sudo tar ")
    with machines(work, "server") as (machine,):
        machine.run("chown :staff /usr/local /usr/local/bin; chmod 2775 /usr/local /usr/local/bin")
        before = files()
        shutil.copy(tarball, machine.root / "root")
        machine.run(f"umask 077; {installation}")
        machine.run("echo hello | ringmain produce greetings")
        checks.check("the service runs as its user", machine.run("ps -o user= -C ringmain") == "ringmain")
        checks.check("any user can read the manual pages", machine.run("runuser -u nobody -- head -qc3 /usr/local/share/man/man[15]/ringmain*") != "")
        machine.run(f"{installation.splitlines()[0]}; {RESTART}")
        checks.check("it can be unpacked over the running program", machine.run(CONSUME) == "hello")
        machine.run(f"systemctl disable --now ringmain; {commands_with('sudo rm -r ')}")
        checks.check("the removal leaves /usr/local as it was", files() == before, files())


def empty_package(work: Path, name: str, provides: list[str]) -> Path:
    spec = work / f"{name}.spec"
    spec.write_text(f"Name: {name}\nVersion: 1\nRelease: 1\nSummary: -\nLicense: -\n" + "".join(f"Provides: {each}\n" for each in provides)
                    + "%description\n%files\n")
    succeed("rpmbuild", "-bb", "--define", f"_topdir {work}/{name}", "--define", f"_dbpath {work}/db", spec)
    (package,) = (work / name).rglob("*.rpm")
    return package


def use_rpm(servers: list[Container], work: Path) -> None:
    """Replaces the machines' apt and dpkg. In rpm's database they then have the old libraries, and a repository has numactl."""
    require("rpmbuild", "createrepo_c")
    libraries = succeed("/usr/lib/rpm/elfdeps", "--provides", *old_libraries().iterdir()).split()
    system = empty_package(work, "system", [*libraries, "system-release(releasever) = 9", "system-release", "rtld(GNU_HASH)", "systemd", "coreutils",
                                            "findutils", "sed", "cpio", "/bin/sh", "/bin/bash", "/usr/bin/kill"])
    repository = empty_package(work, "numactl", ["libnuma.so.1()(64bit)"]).parent
    succeed("createrepo_c", repository)
    for server in servers:
        shutil.copytree(repository, server.root / "srv/repository")
        shutil.copy(system, server.root / "srv/system.rpm")
        server.write("etc/yum.repos.d/local.repo", "[local]\nname=local\nbaseurl=file:///srv/repository\ngpgcheck=0\n")
        server.write("etc/rpm/macros", "%_dbpath /var/lib/rpm\n")  # Debian's is in the user's home
        server.run("rm /usr/bin/apt* /usr/bin/dpkg* /usr/bin/deb-systemd-*; rpm --install /srv/system.rpm")


def two_revisions(work: Path) -> list[Path]:
    """RPMs of two commits, of which the later one changes the default configuration."""
    require("rpmbuild", "git")
    source = work / "source"
    with locked(PROGRAM):
        make(str(PROGRAM.relative_to(TOP)))
        program = shutil.copy(PROGRAM, work / "program")
    version = succeed(program, "version").split()[1]
    for folder in ("tuning", "docs", "net/tools/cli"):
        shutil.copytree(TOP / folder, source / folder)
    for file in ("README.md", "LICENSE", "NOTICE"):
        shutil.copy(TOP / file, source)
    git = ["git", "-C", str(source), "-c", "user.name=test", "-c", "user.email=test@example.com"]
    succeed(*git, "init")
    for day in ("2030-09-30", "2030-10-01"):
        with (source / "tuning/ringmain.properties").open("a") as defaults:
            defaults.write(f"# {day}\n")
        succeed(*git, "add", "tuning")
        succeed("env", f"GIT_COMMITTER_DATE={day}T12:00:00Z", *git, "commit", "--message", day)
        succeed(source / "tuning/dist/build.sh", "rpm", program, version, os.uname().machine, work / day)
    return sorted(work.glob("2030-*/*.rpm"))


def permissions(machine: Container, path: str) -> str:
    return machine.run(f"stat -c '%U:%G %a' {path}")


def start_all_units(machine: Container) -> None:
    machine.run(f"printf '{SMALL}num.partitions=1\n' >>{CONFIG}")
    machine.write("etc/ringmain/ringmain-0.properties",
                  f"{SMALL}listeners=PLAINTEXT://127.0.0.1:9192\nlog.dirs=/var/lib/ringmain-0\nringmain.metrics.port=0\n")
    machine.write("etc/ringmain/mirrors/copy.properties", "name=copy\nsource.bootstrap.servers=127.0.0.1:9092\n"
                  "destination.bootstrap.servers=127.0.0.1:9192\nmirror.topics.include=greetings\n")
    machine.run(f"systemctl daemon-reload; systemctl enable --now ringmain-tune ringmain {INSTANCE}")
    machine.run(f"echo hello | ringmain produce greetings; systemctl enable --now {MIRROR}")


def check_replacement(checks: Results, machine: Container, what: str, command: str) -> None:
    units = ["ringmain", INSTANCE, MIRROR, "ringmain-tune"]
    before, configuration = [machine.show("InvocationID", unit) for unit in units], machine.run(f"cat {CONFIG}")
    machine.run(command)
    restarted = [unit for unit, earlier in zip(units, before, strict=True) if machine.show("InvocationID", unit) not in (earlier, "")]
    checks.check(f"{what} restarts the brokers and the mirror, and not the tuner", restarted == units[:3], restarted)
    pauses = sorted([int(machine.show(f"Active{edge}TimestampMonotonic", unit)) for edge in ("Exit", "Enter")] for unit in units[:2])
    checks.check("one broker stops after the other is back", pauses[0][1] < pauses[1][0], pauses)
    checks.check("they run the new file", "deleted" not in machine.run("for p in $(pgrep -x ringmain); do readlink /proc/$p/exe; done"))
    checks.check("the configuration is kept", (machine.run(f"cat {CONFIG}"), permissions(machine, CONFIG)) == (configuration, "root:ringmain 640"))
    checks.check("the record is served", machine.run(CONSUME) == "hello")


@test(Tier.DEPLOYMENT, prepare=prepare)
def rpm_is_installed_upgraded_and_removed(checks: Results, binary: str, work: Path) -> None:
    packages = dict(zip(("earlier", "later"), two_revisions(work), strict=True), built=build("rpm", work))
    with machines(work, "server") as (machine,):
        use_rpm([machine], work)
        for name, package in packages.items():
            shutil.copy(package, machine.root / f"root/{name}.rpm")
        checks.check("it needs numactl", "numactl is needed" in machine.attempt("rpm --install built.rpm").stderr)
        said = machine.run("rpm --install /srv/repository/*.rpm; rpm --install built.rpm 2>&1")
        checks.check("the installation says how to start", "systemctl enable --now ringmain" in said and "warning" not in said, said)
        checks.check("it starts and enables nothing", machine.attempt("pgrep -x ringmain").returncode == 1
                     and machine.run("find /etc/systemd/system /var/lib -name 'ringmain*'") == "")
        found = permissions(machine, f"{CONFIG} /etc/ringmain/mirrors").splitlines()
        checks.check("only root and the service can read the configuration", found == ["root:ringmain 640", "root:ringmain 750"], found)
        checks.check("the files are as rpm has recorded them", machine.run("rpm --verify ringmain") == "")
        machine.run("rpm --upgrade earlier.rpm")
        checks.check("an upgrade does not start a stopped broker", machine.show("ActiveState") == "inactive")

        described = describe_tuned_machine(machine)
        untuned = described.snapshot()
        start_all_units(machine)
        assert described.snapshot() != untuned
        check_replacement(checks, machine, "an upgrade", "rpm --upgrade later.rpm")
        checks.check("the new defaults are beside it", "2030-10-01" in machine.run(f"cat {CONFIG}.rpmnew"))
        checks.check("an instance's file is restricted", permissions(machine, "/etc/ringmain/ringmain-0.properties") == "root:ringmain 640")
        checks.check("an earlier revision is no upgrade", "which is newer" in machine.attempt("rpm --upgrade earlier.rpm").stderr)
        check_replacement(checks, machine, "a downgrade", "rpm --upgrade --oldpackage earlier.rpm")
        checks.check("the units stay enabled", machine.run(f"systemctl is-enabled ringmain {INSTANCE} {MIRROR}").split() == ["enabled"] * 3)

        configuration = machine.run(f"cat {CONFIG}")
        checks.check("the removal says where the data is", "/var/lib/ringmain" in machine.run("rpm --erase ringmain"))
        checks.check("it stops the services", machine.attempt("pgrep -x ringmain").returncode == 1)
        checks.check("it undoes the tuning", described.snapshot() == untuned)
        left = machine.run("find /usr /etc/systemd/system/*.wants -name 'ringmain*'")
        checks.check("it leaves no file and no enabled unit", left == "", left)
        checks.check("it keeps the data's owner", permissions(machine, "/var/lib/ringmain") == "ringmain:ringmain 750")
        data = fingerprint(machine.root / "var/lib/ringmain")
        machine.run("rpm --install earlier.rpm; rpm --upgrade later.rpm; rpm --erase ringmain; rpm --install later.rpm")
        checks.check("no step touches the data", fingerprint(machine.root / "var/lib/ringmain") == data)
        checks.check("a new installation has the configuration",
                     (machine.run(f"cat {CONFIG}"), permissions(machine, CONFIG)) == (configuration, "root:ringmain 640"))
        checks.check("and serves the record", machine.run(f"systemctl start ringmain; {CONSUME}") == "hello")
        checks.check("without it, it warns of its defaults",
                     "Restore" in machine.run(f"rpm --erase ringmain; rm {CONFIG}.rpmsave; rpm --install later.rpm"))


@test(Tier.DEPLOYMENT, prepare=prepare)
def service_starts_where_io_uring_is_refused(checks: Results, binary: str, work: Path) -> None:
    """The filter's EPERM is also the error of kernel.io_uring_disabled, which a container cannot set."""
    package = build("rpm", work)
    with machines(work, "server") as (machine,):
        use_rpm([machine], work)
        shutil.copy(package, machine.root / "root")
        machine.write("etc/systemd/system/ringmain.service.d/refuse.conf",
                      "[Service]\nSystemCallFilter=~io_uring_setup io_uring_enter io_uring_register\n")
        machine.run(commands_with("sudo dnf install ").replace("dnf ", "dnf --assumeyes "))
        checks.check("it serves records", machine.run(f"echo hello | ringmain produce greetings; {CONSUME}") == "hello")
        checks.check("the journal has a warning", wait_for(
            lambda: all(word in machine.run("journalctl -u ringmain -p warning") for word in ("io_uring", "epoll")), WAIT_SECONDS, 0.5))
        checks.check("the metric shows it", 'ringmain_loop_epoll{shard="0"} 1' in machine.run("curl -s 127.0.0.1:9404/metrics"))
        strict = machine.attempt(f"echo ringmain.io.backend=io_uring >>{CONFIG}; {RESTART}")
        checks.check("with ringmain.io.backend=io_uring it does not start", strict.returncode != 0 and wait_for(
            lambda: "io_uring" in machine.run("journalctl -t ringmain -p err"), WAIT_SECONDS, 0.5), machine.journal())
        machine.run(f"rm /etc/systemd/system/ringmain.service.d/refuse.conf; {RESTART}")
        checks.check("until io_uring is allowed", 'ringmain_loop_epoll{shard="0"} 0' in machine.run("curl -s 127.0.0.1:9404/metrics"))


def releases(servers: list[Container]) -> list[str]:
    """The names of the installed packages' files."""
    return [server.run("rpm --query ringmain") + ".rpm" for server in servers]


@test(Tier.DEPLOYMENT, prepare=prepare_role)
def role_installs_and_upgrades_the_rpm(checks: Results, binary: str, work: Path) -> None:
    earlier, later = two_revisions(work)
    with operated(binary, work, *HOSTS) as (servers, client):
        use_rpm(servers, work)
        play = Play(ringmain_package=str(earlier))
        play.run()
        client.log_in_as_admin()
        checks.check("the nodes have the package", releases(servers) == [earlier.name] * 3, releases(servers))
        with checked_load(checks, client):
            before, files = invocations(servers), configurations(servers)
            again = play.run()
            checks.check("a second run changes nothing", again.changed == [], again)
            play.hosts["kafka3"] = {"ringmain_host_settings": {"num.partitions": "many"}}
            invalid = play.attempt(ringmain_package=str(later))
            checks.check("an invalid setting is named", invalid.fails_with("num.partitions"), invalid)
            checks.check("no node has changed", (invocations(servers), releases(servers)) == (before, [earlier.name] * 3))
            play.hosts.clear()
            with rolling_restart(checks, servers):
                play.run(ringmain_package=str(later))
            checks.check("all nodes are upgraded", (releases(servers), configurations(servers)) == ([later.name] * 3, files))
            play.run("--limit", "kafka3")
            checks.check("a node can go back", releases(servers[2:]) == [earlier.name])


@test(Tier.DEPLOYMENT, prepare=prepare_cluster)
def deploy_script_installs_and_upgrades_the_rpm(checks: Results, binary: str, work: Path) -> None:
    def deploy(package: Path) -> None:
        done = run("tuning/deploy.sh", package, *sorted(SECURITY.glob("node-*")), seconds=5 * WAIT_SECONDS)
        assert done.returncode == 0, done.stdout + done.stderr
        checks.check("the nodes have the package", releases(servers) == [package.name] * 3, releases(servers))

    earlier, later = two_revisions(work)
    with operated(binary, work, *HOSTS) as (servers, client):
        use_rpm(servers, work)
        succeed(binary, "secure", ",".join(HOSTS))
        deploy(earlier)
        client.log_in_as_admin()
        assert wait_for(lambda: all(server.show("StatusText").startswith("Listening") for server in servers), WAIT_SECONDS, 0.5)
        with checked_load(checks, client), rolling_restart(checks, servers):
            deploy(later)
