"""The broker as a service: notifications and the watchdog, SIGHUP, crash reports, and `start --check`.
A datagram socket of the test takes the place of systemd."""

from __future__ import annotations

import ctypes
import errno
import fcntl
import json
import os
import pty
import re
import resource
import signal
import socket
import termios
import time
from collections.abc import Iterable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

from tests.harness.broker import Broker
from tests.harness.nodes import TOP
from tests.harness.results import Results
from tests.harness.runner import Tier
from tests.packaging import seccomp
from tests.packaging.support import WAIT_SECONDS, Process, kcat_round_trip, require, run, test

PTRACE_DETACH, PTRACE_SEIZE, PTRACE_INTERRUPT, WAIT_FOR_THREADS = 17, 0x4206, 0x4207, 0x40000000
SETTINGS = "listeners=PLAINTEXT://127.0.0.1:9092\nlog.dirs=data\nringmain.shards=2\nringmain.pin.threads=false\n"


class ServiceManager:
    def __init__(self, address: str) -> None:
        self.socket = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        self.socket.bind(address.replace("@", "\0", 1) if address.startswith("@") else address)
        self.variables = {"NOTIFY_SOCKET": address, "WATCHDOG_USEC": "200000"}

    def receive(self, assignment: str, seconds: float = WAIT_SECONDS) -> str:
        """The next notification that has the assignment, or "" if none comes."""
        deadline = time.monotonic() + seconds
        while True:
            self.socket.settimeout(max(deadline - time.monotonic(), 0.001))
            try:
                state = self.socket.recv(4096).decode()
            except TimeoutError:
                return ""
            if assignment in state.splitlines():
                return state

    def discard_notifications(self) -> None:
        self.receive("none has this", 0)


def configured(binary: str, work: Path, settings: str = SETTINGS, variables: dict[str, str] | None = None) -> Process:
    (work / "node.properties").write_text(settings)
    return Process([binary, "start", "node.properties"], work, variables,
                   prepare=lambda: resource.setrlimit(resource.RLIMIT_CORE, (0, 0)))


def thread_named(broker: Broker, name: str) -> int:
    tasks = Path(f"/proc/{broker.process.pid}/task").iterdir()
    return next(int(task.name) for task in tasks if (task / "comm").read_text().strip() == name)


@contextmanager
def stopped_thread(thread: int) -> Iterator[None]:
    ptrace = ctypes.CDLL(None, use_errno=True).ptrace
    if ptrace(PTRACE_SEIZE, thread, None, None) != 0 or ptrace(PTRACE_INTERRUPT, thread, None, None) != 0:
        raise OSError(ctypes.get_errno(), "ptrace")
    os.waitpid(thread, WAIT_FOR_THREADS)
    try:
        yield
    finally:
        ptrace(PTRACE_DETACH, thread, None, None)


@test(Tier.CI)
def watchdog_is_fed_only_while_every_shard_responds(checks: Results, binary: str, work: Path) -> None:
    manager = ServiceManager(str(work / "notify"))
    broker = configured(binary, work, variables=manager.variables)
    broker.launch()
    checks.check("READY=1 names the address", "STATUS=Listening on 127.0.0.1:9092" in manager.receive("READY=1"))
    socket.create_connection(("127.0.0.1", 9092)).close()
    manager.discard_notifications()
    checks.check("the watchdog is fed", manager.receive("WATCHDOG=1") and manager.receive("WATCHDOG=1"))
    with stopped_thread(thread_named(broker, "shard-1")):
        checks.check("the stalled shard is logged", broker.wait_for_log("stalled_shard=1", broker.log().count("stalled_shard=1") + 2))
        manager.discard_notifications()
        checks.check("the watchdog is not fed during the stall", not manager.receive("WATCHDOG=1", 0.4))
    checks.check("it is fed again afterwards", manager.receive("WATCHDOG=1"))
    manager.discard_notifications()
    broker.process.terminate()
    stopping = manager.receive("STOPPING=1")
    checks.check("STOPPING=1 asks for twice ringmain.stop.timeout.ms and 20 s", "EXTEND_TIMEOUT_USEC=30000000" in stopping.split(), stopping)
    checks.check("the stop is clean", broker.process.wait(WAIT_SECONDS) == 0, broker.log_tail())


@test(Tier.CI)
def ready_is_sent_again_after_a_full_queue(checks: Results, binary: str, work: Path) -> None:
    Path("/proc/sys/net/unix/max_dgram_qlen").write_text("2")  # of the test's network namespace
    manager = ServiceManager(str(work / "notify"))
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as other, suppress(BlockingIOError):
        other.setblocking(False)
        while True:
            other.sendto(b"STATUS=another service", str(work / "notify"))
    with configured(binary, work, variables=manager.variables):
        checks.check("READY=1 arrives", manager.receive("READY=1"))


@test(Tier.CI)
def failed_start_is_not_reported_as_ready(checks: Results, binary: str, work: Path) -> None:
    manager = ServiceManager("@ringmain-failed-start")
    with socket.create_server(("127.0.0.1", 9092)):
        checks.check("the start fails", configured(binary, work, variables=manager.variables).exit_code() == 1)
    checks.check("READY=1 is not sent", not manager.receive("READY=1", 0))


@test(Tier.CI)
def first_node_of_a_cluster_does_not_block_systemctl(checks: Results, binary: str, work: Path) -> None:
    manager = ServiceManager("@ringmain-first-node")
    settings = ("node.id=1\nlog.dirs=data\nlisteners=PLAINTEXT://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093\n"
                "controller.listener.names=CONTROLLER\ncontroller.quorum.voters=1@127.0.0.1:9093,2@127.0.0.2:9093\n")
    broker = configured(binary, work, settings, manager.variables)
    broker.command.append("--env")  # formats the directory
    broker.launch()
    checks.check("it is ready, and waiting", "Waiting for the controller quorum" in manager.receive("READY=1"), broker.log_tail())
    checks.check("the watchdog is fed meanwhile", manager.receive("WATCHDOG=1"))
    broker.kill()


@test(Tier.CI)
def broker_that_starts_before_its_controllers_does_not_block_systemctl(checks: Results, binary: str, work: Path) -> None:
    def node(name: str, *words: str) -> Process:
        return Process([binary, "start", "--override", "ringmain.metrics.port=0", *words], work / name)

    broker = node("broker", "--join", "127.0.0.1:9092", "--override", "listeners=PLAINTEXT://127.0.0.1:9192")
    with node("controller", "--cluster", "127.0.0.1"), broker:
        checks.check("the broker has joined and stops", broker.stop(), broker.log_tail())
    manager = ServiceManager("@ringmain-joined")
    broker.variables = manager.variables
    broker.launch()
    checks.check("it is ready, and waiting", "Waiting for the controller quorum" in manager.receive("READY=1", 30), broker.log_tail())
    broker.kill()


def system_calls(words: Iterable[str]) -> set[str]:
    """With systemd's groups, such as @aio, expanded."""
    calls = set()
    for word in words:
        listing = run("systemd-analyze", "syscall-filter", word).stdout if word.startswith("@") else ""
        calls |= system_calls(re.findall(r"^ +([@\w-]+)$", listing, re.M)) if listing else {word}
    return calls


def system_calls_of_the_unit() -> set[str]:
    allowed: set[str] = set()
    for line in re.findall(r"^SystemCallFilter=(.*)", (TOP / "tuning/ringmain.service").read_text(), re.M):
        calls = system_calls(line.lstrip("~").split())
        allowed = allowed - calls if line.startswith("~") else allowed | calls
    return allowed


@test(Tier.CI)
def broker_works_under_the_system_call_filter_of_the_unit(checks: Results, binary: str, work: Path) -> None:
    require("systemd-analyze")
    allowed = system_calls_of_the_unit()
    manager = ServiceManager("@ringmain-filtered")
    broker = configured(binary, work, SETTINGS.replace("ringmain.pin.threads=false\n", ""), manager.variables)
    broker.prepare = lambda: seccomp.load([{"action": "SCMP_ACT_ALLOW", "names": allowed}], errno.EPERM)
    with broker:
        checks.check("it notifies systemd", manager.receive("READY=1"))
        checks.check("kcat produces and consumes", kcat_round_trip("127.0.0.1:9092", "orders"))
        checks.check("it stops cleanly and logs no error", broker.stop() and not broker.logged("level=error"), broker.log())


@test(Tier.CI)
def journal_gets_priorities(checks: Results, binary: str, work: Path) -> None:
    broker = configured(binary, work, SETTINGS + "listners=x\n")
    broker.log_path.touch()
    status = broker.log_path.stat()
    for inode, prefix in ((status.st_ino, "<4>"), (status.st_ino + 1, "")):
        broker.variables["JOURNAL_STREAM"] = f"{status.st_dev}:{inode}"
        with broker:
            (work / "node.properties").write_text(SETTINGS + f"listners=x\nnum.partitions={len(prefix) + 2}\n")
            broker.process.send_signal(signal.SIGHUP)
            broker.wait_for_log("at the next start")
            for line in (r"level=warn .*did you mean listeners\?", r"ts=\S+ level=warn .*at the next start"):
                checks.check(f"a warning starts with '{prefix}'", re.search(f"^{prefix}{line}", broker.log(), re.M), broker.log())


@test(Tier.CI)
def sighup_reloads_the_log_level(checks: Results, binary: str, work: Path) -> None:
    def reload(settings: str, expected: str) -> bool:
        count = broker.log().count(expected)
        (work / "node.properties").write_text(settings)
        broker.process.send_signal(signal.SIGHUP)
        return broker.wait_for_log(expected, count + 1)

    broker = configured(binary, work)
    broker.prepare = lambda: signal.signal(signal.SIGHUP, signal.SIG_IGN)  # as under nohup
    with broker:
        checks.check("other changes are named", reload(SETTINGS + "ringmain.log.level=warn\nnum.partitions=7\n", "keys=num.partitions\n"))
        checks.check("info lines are no longer printed", not broker.logged("reloaded the configuration"), broker.log_tail())
        checks.check("an invalid level is refused", reload(SETTINGS + "ringmain.log.level=loud\n", "must be debug, info"))
        checks.check("an empty file is refused", reload("", "it cannot be read"))
        checks.check("without the key the level is info again", reload(SETTINGS, "reloaded the configuration"))
        for _ in range(50):
            broker.process.send_signal(signal.SIGHUP)
        checks.check("a stop during reloads is clean", broker.stop(), broker.log_tail())


@test(Tier.CI)
def closing_the_terminal_stops_the_broker(checks: Results, binary: str, work: Path) -> None:
    terminal, device = pty.openpty()

    def attach() -> None:
        os.setsid()
        fcntl.ioctl(device, termios.TIOCSCTTY, 0)
        os.dup2(device, 2)

    broker = configured(binary, work)
    broker.prepare = attach
    broker.launch()
    broker.wait_for_log("Ringmain is ready")
    os.close(terminal)
    checks.check("it exits with code 0", broker.process.wait(WAIT_SECONDS) == 0)
    os.close(device)


@test(Tier.CI)
def crash_logs_build_id_and_backtrace(checks: Results, binary: str, work: Path) -> None:
    version = json.loads(run(binary, "version", "--json").stdout)
    checks.check("the build id is the linker's", f"Build ID: {version['build_id']}\n" in run("readelf", "-n", binary).stdout)
    checks.check("the version is the second word", run(binary, "version").stdout.split()[1] == version["version"])
    with configured(binary, work) as broker:
        ctypes.CDLL(None).tgkill(broker.process.pid, thread_named(broker, "shard-0"), int(signal.SIGSEGV))
        checks.check("the signal ends the process", broker.process.wait(WAIT_SECONDS) == -signal.SIGSEGV)
        identity = f"revision={version['revision']} build_id={version['build_id']}"
        checks.check("the report names the build", re.search(f'msg="crashed" signal=SIGSEGV .*{identity}', broker.log()), broker.log())
        frames = re.findall(r"thread=shard-0 at=(\S*ringmain\S*)\(\+(0x\w+)\)", broker.log())
        functions = run("addr2line", "-f", "-e", frames[0][0], *(offset for _, offset in frames)).stdout if frames else ""
        checks.check("addr2line resolves the backtrace", "run_shard" in functions, broker.log())
    with configured(binary, work) as broker:
        broker.process.send_signal(signal.SIGABRT)
        checks.check("the watchdog's signal ends it", broker.process.wait(WAIT_SECONDS) == -signal.SIGABRT)
        for thread in ("shard-0", "shard-1", "control"):
            checks.check(f"{thread} is dumped", broker.logged(f'msg="backtrace" thread={thread} '), broker.log_tail())


@test(Tier.CI)
def check_validates_and_starts_nothing(checks: Results, binary: str, work: Path) -> None:
    cases = [(SETTINGS, 0, "The configuration is valid."),
             (SETTINGS + "num.partitions=many\n", 2, "at=node.properties:5"),
             (SETTINGS.replace("log.dirs", "log.dris"), 2, "did you mean log.dirs?"),
             (SETTINGS.replace("listeners", "listners"), 0, "did you mean listeners?"),
             (SETTINGS.replace("127.0.0.1", "192.0.2.1"), 0, "not an address of this machine")]
    with socket.create_server(("127.0.0.1", 9092)):  # the service is running
        for settings, code, text in cases:
            process = configured(binary, work, settings)
            process.command.insert(2, "--check")
            checks.check(text, process.exit_code() == code and process.logged(text), process.log())
    cluster = Process([binary, "start", "--check", "--cluster", "127.0.0.1,192.0.2.2,192.0.2.3"], work)
    checks.check("--cluster is checked", cluster.exit_code() == 0, cluster.log())
    checks.check("--join is refused", run(binary, "start", "--check", "--join", "127.0.0.1:9092").returncode == 2)
    checks.check("nothing was created", sorted(os.listdir(work)) == ["log", "node.properties"], os.listdir(work))


@test(Tier.CI)
def commands_suggest_the_key_that_was_meant(checks: Results, binary: str, work: Path) -> None:
    with configured(binary, work):
        run(binary, "topic", "create", "orders").check_returncode()
        for words, meant in (("topic create other --config cleanup.polcy=compact", "cleanup.policy"),
                             ("config alter topic orders --set retension.ms=5", "retention.ms"),
                             ("config alter topic orders --set log.segment.bytes=2000000", "segment.bytes"),
                             ("config alter broker 1 --set log.retension.ms=5", "log.retention.ms")):
            checks.check(words, f"Did you mean {meant}?" in run(binary, *words.split()).stderr)
        checks.check("a valid key gets no hint", run(binary, *"config alter topic orders --set retention.ms=5".split()).stderr == "")
