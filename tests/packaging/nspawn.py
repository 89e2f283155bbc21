"""Debian 12 machines with a running systemd, as containers of systemd-nspawn on a bridge of the test's own.

Their root is an overlay of a cached one, which mmdebstrap makes once. It has no package sources, so it already has
everything that the tests install besides Ringmain."""

from __future__ import annotations

import contextlib
import os
import signal
import subprocess
from collections.abc import Iterator
from pathlib import Path

from tests.harness.cache import cached
from tests.harness.network import NET, Network, enter
from tests.harness.nodes import TOP, end_with_parent, wait_for
from tests.packaging.support import enter_private_mounts, mount, require, run

# libmicrohttpd12 and libjansson4 are for the earlier release that the upgrade test installs, and python3 is for Ansible.
# rpm, dnf and cpio are for the RPM.
PACKAGES = ("systemd systemd-sysv dbus sudo iproute2 curl ca-certificates numactl procps openssh-server openssh-client prometheus "
            "libsnappy1v5 liblz4-1 libzstd1 zlib1g libssl3 liburing2 libjemalloc2 libexpat1 libpcre2-8-0 libnuma1 "
            "libyaml-0-2 libmicrohttpd12 libjansson4 python3 rpm dnf cpio")
BOOT_SECONDS = 120


def make_root() -> Path:
    """The first call needs this machine's network."""

    def bootstrap(root: Path) -> None:
        mirror = run("sh", TOP / "tests/support/debian_mirror.sh").stdout.strip()
        made = run("mmdebstrap", "--variant=apt", f"--include={PACKAGES}", "--dpkgopt=force-unsafe-io", "bookworm", root,
                   f"deb {mirror} bookworm main", seconds=480)
        assert made.returncode == 0, made.stderr

    require("systemd-nspawn", "mmdebstrap", "nsenter")
    return cached("bookworm", [PACKAGES], bootstrap)


def own_cgroups() -> list[Path]:
    """This process's place in the hierarchies that systemd manages."""
    places = dict(line.split(":", 2)[1:] for line in Path("/proc/self/cgroup").read_text().splitlines())
    mounts = {"/sys/fs/cgroup": "", "/sys/fs/cgroup/unified": "", "/sys/fs/cgroup/systemd": "name=systemd"}
    return [Path(top + places[name]) for top, name in mounts.items() if Path(top, "cgroup.procs").exists()]


class Container:
    def __init__(self, name: str, folder: Path, space: int) -> None:
        self.name, self.root, self.space, self.log = name, folder / "root", space, folder / "console"
        self.cgroups = [place / f"ringmain-{os.getpid()}-{name}" for place in own_cgroups()]
        self.process: subprocess.Popen[bytes] | None = None
        for part in ("upper", "work", "root"):
            (folder / part).mkdir(parents=True)
        mount("-t", "overlay", "overlay", "-o", f"lowerdir={make_root()},upperdir={folder}/upper,workdir={folder}/work", self.root)
        for path in ("etc/apt/sources.list", "etc/resolv.conf", "etc/machine-id"):
            self.write(path, "")
        self.write("etc/hostname", name + "\n")
        for unit in (self.root / "etc/systemd/system").glob("*.wants/*"):
            if unit.name != "ssh.service":
                unit.unlink()

    def write(self, path: str, text: str) -> None:
        file = self.root / path.lstrip("/")
        file.parent.mkdir(parents=True, exist_ok=True)
        file.unlink(missing_ok=True)
        file.write_text(text)

    def boot(self) -> None:
        def prepare() -> None:
            end_with_parent()
            enter(self.space)
            for cgroup in self.cgroups:
                cgroup.mkdir(exist_ok=True)
                (cgroup / "cgroup.procs").write_text("0")

        command = ["systemd-nspawn", "--boot", "--quiet", "--keep-unit", "--register=no", "--link-journal=no", "--resolv-conf=off",
                   "--console=passive", f"--machine={self.name}-{os.getpid()}", f"--hostname={self.name}", f"--directory={self.root}"]
        with self.log.open("ab") as log:
            self.process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, preexec_fn=prepare)

    def init(self) -> str:
        """The process id of the container's systemd; empty before it runs."""
        assert self.process is not None and self.process.poll() is None, self.log.read_text()
        with contextlib.suppress(OSError):
            for child in Path(f"/proc/{self.process.pid}/task/{self.process.pid}/children").read_text().split():
                if Path(f"/proc/{child}/comm").read_text() == "systemd\n":
                    return child
        return ""

    def wait_until_booted(self) -> None:
        booted = wait_for(lambda: self.init() != "" and self.attempt("systemctl is-active multi-user.target").returncode == 0, BOOT_SECONDS, 0.5)
        assert booted, self.log.read_text()

    def attempt(self, script: str, user: str = "root") -> subprocess.CompletedProcess[str]:
        return run("nsenter", "--all", f"--target={self.init()}", "/usr/bin/env", "-i", "/usr/sbin/runuser", "-l", user, "-c",
                   f"set -e; {script}", seconds=300)

    def run(self, script: str, user: str = "root") -> str:
        done = self.attempt(script, user)
        assert done.returncode == 0, f"{script}: {done.stdout[-1500:]}{done.stderr[-1500:]}"
        return done.stdout.strip()

    def show(self, name: str, unit: str = "ringmain") -> str:
        return self.run(f"systemctl show --value -p {name} {unit}")

    def journal(self, unit: str = "ringmain") -> str:
        return self.run(f"journalctl -o cat -u {unit}")

    def halt(self) -> None:
        """An orderly shutdown."""
        if self.process is not None and self.process.poll() is None:
            init = self.init()
            self.process.terminate()
            try:
                self.process.wait(BOOT_SECONDS)
            except subprocess.TimeoutExpired:
                os.kill(int(init), signal.SIGKILL)
                self.process.wait()
        for cgroup in self.cgroups:
            for folder, _, _ in os.walk(cgroup, topdown=False):
                with contextlib.suppress(OSError):
                    os.rmdir(folder)


@contextlib.contextmanager
def machines(work: Path, *names: str) -> Iterator[list[Container]]:
    """Running containers that resolve each other's names."""
    enter_private_mounts()
    mount("-t", "tmpfs", "tmpfs", "/run")  # for the locks and mounts of systemd-nspawn
    network, containers = Network(), []
    hosts = "127.0.0.1 localhost\n" + "".join(f"{NET}.{number} {name}\n" for number, name in enumerate(names, 1))
    with contextlib.ExitStack() as stack:
        for number, name in enumerate(names, 1):
            network.add(number)
            containers.append(Container(name, work / name, network.spaces[number]))
            containers[-1].write("etc/hosts", hosts)
            stack.callback(containers[-1].halt)
            containers[-1].boot()
        for container in containers:
            container.wait_until_booted()
        yield containers
