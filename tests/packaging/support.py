"""What the tests of this folder share: their decorator, and a broker that is started with any command line and environment."""

from __future__ import annotations

import ctypes
import os
import shutil
import subprocess
import urllib.error
import urllib.request
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path

from tests.harness.broker import Broker
from tests.harness.nodes import TOP, end_with_parent, wait_for
from tests.harness.results import Results, Skip
from tests.harness.runner import Tier

WAIT_SECONDS = 60
HELLO_IN_BASE64 = "aGVsbG8="  # as the console receives that value
CLONE_NEWNS = 0x00020000

Test = Callable[[Results, str, Path], None]  # gets the binary and an empty directory
TESTS: list[tuple[Test, Tier, Callable[[], object]]] = []


def test(tier: Tier, prepare: Callable[[], object] = lambda: None) -> Callable[[Test], Test]:
    """`prepare` runs before the test leaves this machine's network."""

    def register(function: Test) -> Test:
        TESTS.append((function, tier, prepare))
        return function

    return register


class Process(Broker):
    """`variables` are added to a nearly empty environment, and `prepare` runs in the child before the command."""

    def __init__(self, command: Sequence[str], folder: Path, variables: Mapping[str, str] | None = None,
                 prepare: Callable[[], object] = lambda: None) -> None:
        super().__init__(command[0], folder)
        self.command, self.variables, self.prepare = list(command), dict(variables or {}), prepare

    def prepare_process(self) -> None:
        end_with_parent()
        self.prepare()

    def launch(self) -> None:
        with self.log_path.open("ab") as log:
            self._run_begins_at = log.tell()
            self.process = subprocess.Popen(self.command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, cwd=self.folder,
                                            env={"PATH": os.environ["PATH"], **self.variables}, preexec_fn=self.prepare_process)

    def wait_for_log(self, text: str, count: int = 1) -> bool:
        return bool(wait_for(lambda: self.log().count(text) >= count, WAIT_SECONDS, 0.01))

    def exit_code(self) -> int:
        """Runs the command to its end."""
        self.launch()
        try:
            return self.process.wait(WAIT_SECONDS)
        finally:
            self.kill()


def run(*command: str | Path, text: str = "", seconds: float = 120) -> subprocess.CompletedProcess[str]:
    return subprocess.run([str(word) for word in command], input=text, capture_output=True, text=True, timeout=seconds)


def require(*programs: str) -> None:
    if absent := [program for program in programs if shutil.which(program) is None]:
        raise Skip("needs " + " and ".join(absent))


def enter_private_mounts() -> None:
    """From now on, mounts are visible only to this process and its children."""
    if ctypes.CDLL(None).unshare(CLONE_NEWNS) != 0:
        raise Skip("needs a mount namespace")
    mount("--make-rprivate", "/")


def mount(*words: str | Path) -> None:
    done = run("mount", "--no-mtab", *words)
    assert done.returncode == 0, done.stderr


def enter_overlay_root(work: Path, *files: Path) -> None:
    """Changes the root to an overlay of this machine's, whose changes are lost when the test ends. `files` are in /tmp, the
    checkout is not visible, and no service manager is reachable."""
    enter_private_mounts()
    layers = work / "layers"
    layers.mkdir()
    mount("-t", "tmpfs", "tmpfs", layers)
    for name in ("upper", "work", "root"):
        (layers / name).mkdir()
    root = layers / "root"
    mount("-t", "overlay", "overlay", "-o", f"lowerdir=/,upperdir={layers}/upper,workdir={layers}/work", root)
    for path in ("proc", "sys", "dev"):
        mount("--rbind", f"/{path}", root / path)
    for hidden in (root / TOP.relative_to("/"), root / "run", root / "tmp"):
        if hidden.exists():
            mount("-t", "tmpfs", "tmpfs", hidden)
    for file in files:
        shutil.copy(file, root / "tmp")
    os.chroot(root)
    os.chdir("/")


def http_get(url: str, headers: Mapping[str, str] | None = None) -> tuple[int, str]:
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    try:
        with opener.open(urllib.request.Request(url, headers=dict(headers or {})), timeout=WAIT_SECONDS) as response:
            return response.status, response.read().decode()
    except urllib.error.HTTPError as error:
        return error.code, error.read().decode()


def kcat_round_trip(address: str, topic: str) -> bool:
    """Whether kcat consumes the record that it has produced."""
    run("kcat", "-P", "-b", address, "-t", topic, text="hello\n")
    return kcat_consume(address, topic) == ["hello"]


def kcat_consume(address: str, topic: str) -> list[str]:
    return run("kcat", "-C", "-b", address, "-t", topic, "-e", "-q", "-X", "fetch.wait.max.ms=20").stdout.split()


def self_signed(stem: Path) -> Path:
    """A certificate for 127.0.0.1 in STEM.pem, with its key in STEM.key."""
    certificate = stem.with_suffix(".pem")
    run("openssl", *"req -x509 -newkey rsa:2048 -nodes -addext subjectAltName=IP:127.0.0.1 -subj".split(), f"/CN={stem.name}",
        "-keyout", stem.with_suffix(".key"), "-out", certificate).check_returncode()
    return certificate
