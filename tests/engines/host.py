"""A host for a container engine: its own mounts, network, process ids, host name, IPC and cgroups, and no route out.

Its /usr is this machine's, read-only, below the engines' programs. The rest of its root is a temporary folder. It changes none of the
machine's sysctls, addresses, firewall rules, mounts or cgroups beyond its lifetime, which keeper.py ends with the test's.
Only the kernel's modules stay loaded, and with cgroup v2 the controllers stay enabled and a container's own processes stay in the
cgroup /init (tests/harness/cgroups.py)."""

from __future__ import annotations

import contextlib
import os
import shlex
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Callable, Iterator, Mapping
from pathlib import Path

from tests.engines import keeper, programs
from tests.harness import cgroups, network
from tests.harness.nodes import wait_for
from tests.harness.requirements import succeeds
from tests.harness.results import Skip
from tests.packaging.support import enter_private_mounts, mount, require

PATH = "/usr/sbin:/usr/bin:/opt/kubernetes/bin"
START_SECONDS = 600
V2_CONTROLLERS = ("cpu", "cpuset", "memory", "pids")
CONTROLLERS = V2_CONTROLLERS if cgroups.is_v2() else (*V2_CONTROLLERS, "cpuacct", "devices", "freezer")
# A host cannot load modules itself. Each has a file that shows that the kernel has it.
MODULES = {"overlay": "/sys/module/overlay", "br_netfilter": "/proc/sys/net/bridge", "nf_conntrack": "/proc/sys/net/netfilter/nf_conntrack_max"}


def require_support() -> None:
    require("ip", "nsenter")
    if os.geteuid() != 0 or not cgroups.are_available(*CONTROLLERS):
        raise Skip(f"needs root and writable cgroups with the controllers {', '.join(CONTROLLERS)}")
    for module, sign in MODULES.items():
        if not Path(sign).exists() and not succeeds("modprobe", module):
            raise Skip(f"needs the kernel module {module}")


class Host:
    """Any process may make one from the folder of a running host."""

    def __init__(self, folder: Path) -> None:
        self.folder, self.root = folder, folder / "host" / keeper.ROOT
        self.init = int((folder / "init").read_text())
        self.owner = self.root.stat().st_uid
        self.daemons: dict[str, subprocess.Popen[bytes]] = {}

    def write(self, path: str, text: str) -> None:
        file = self.root / path.lstrip("/")
        self.make_folder(str(Path(path).parent))
        file.write_text(text)
        os.chown(file, self.owner, self.owner)

    def make_folder(self, path: str) -> None:
        folder = self.root / path.lstrip("/")
        if not folder.exists():
            self.make_folder(str(Path(path).parent))
            folder.mkdir()
            folder.chmod(0o755)
            os.chown(folder, self.owner, self.owner)

    def _inside(self, *command: str) -> list[str]:
        return ["nsenter", f"--target={self.init}", "--all", "/usr/bin/env", "-i", f"PATH={PATH}", "HOME=/root", *command]

    def run(self, *command: str) -> str:
        """One of the host's programs, which must succeed."""
        return programs.output(*self._inside(*command))

    def in_network(self, *command: str | Path) -> list[str | Path]:
        """The command line that runs a program of this machine in the host's network."""
        return ["nsenter", f"--target={self.init}", "--net", *command]

    def _in_cgroups(self, *command: str | Path) -> list[str | Path]:
        files = [cgroup / "cgroup.procs" for cgroup in keeper.cgroups_of(self.init).values()]
        return ["sh", "-ec", "".join(f"echo 0 >{shlex.quote(str(file))}; " for file in files) + 'exec "$@"', "sh", *command]

    def compute(self, *command: str | Path) -> str:
        """Runs a program with this machine's files, but with the host's share of the CPU time. It ends with the host."""
        return programs.output(*self._in_cgroups(*self.in_network("--pid", "unshare", "--mount-proc", "env", f"TMPDIR={self.folder}", *command)))

    def start(self, name: str, *command: str) -> None:
        """A daemon, whose output is in /var/log/NAME.log. The command may begin with variables."""
        with (self.root / f"var/log/{name}.log").open("ab") as log:
            self.daemons[name] = subprocess.Popen(self._in_cgroups(*self._inside(*command)), stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                                                  start_new_session=True)

    def wait_until(self, condition: Callable[[], object], what: str, seconds: float = START_SECONDS) -> None:
        """It fails at once if a daemon has ended."""

        def is_met() -> bool:
            for name, daemon in self.daemons.items():
                if daemon.poll() is not None:
                    raise RuntimeError(f"{name} has ended: {(self.root / f'var/log/{name}.log').read_text(errors='replace')[-2000:]}")
            return bool(condition())

        if not wait_for(is_met, seconds, 0.5):
            raise RuntimeError(f"timed out waiting until {what}")

    def enter(self, resolver: str) -> None:
        """Moves the calling thread and its future children into the host's network for good, with this text as /etc/resolv.conf."""
        with open(f"/proc/{self.init}/ns/net") as space:
            network.enter(space.fileno())
        enter_private_mounts()
        with tempfile.NamedTemporaryFile("w", dir=self.folder, delete=False) as file:
            file.write(resolver)
        os.chmod(file.name, 0o644)
        mount("--bind", file.name, "/etc/resolv.conf")
        for name in [name for name in os.environ if name.lower().endswith("_proxy")]:
            del os.environ[name]

    def keep_logs(self) -> Path:
        kept = Path(tempfile.mkdtemp(prefix="ringmain-logs-"))
        with contextlib.suppress(shutil.Error):  # A container's log can go away meanwhile.
            shutil.copytree(self.root / "var/log", kept, symlinks=True, dirs_exist_ok=True)
        return kept


@contextlib.contextmanager
def running(name: str, owner: int = 0, folders: Mapping[Path, str] | None = None) -> Iterator[Host]:
    """With an `owner`, the host has a user namespace whose ids begin there. `folders` of this machine are mounted read-only."""
    require_support()
    engines, pairs = programs.engines(), [str(word) for pair in (folders or {}).items() for word in pair]
    folder = Path(tempfile.mkdtemp(prefix=f"ringmain-{name}-"))
    if cgroups.is_v2():
        cgroups.enable_at_top(*CONTROLLERS)
    command = [sys.executable, "-I", keeper.__file__, str(folder), str(owner), name, str(engines), *pairs]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, start_new_session=True) as process:
        assert process.stdin is not None and process.stdout is not None
        if not (init := process.stdout.readline()):
            raise RuntimeError(f"the host {name} did not start")
        (folder / "init").write_text(init)
        host = Host(folder)
        try:
            yield host
        except BaseException as error:
            if not isinstance(error, (Skip, KeyboardInterrupt)):
                error.add_note(f"the logs of the host {name} are in {host.keep_logs()}")
            raise
        finally:
            process.stdin.close()
            process.wait()
            for daemon in host.daemons.values():
                daemon.wait()
    if process.returncode != 0:
        raise RuntimeError(f"the host {name} was not removed completely")
