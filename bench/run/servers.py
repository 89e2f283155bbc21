"""Who is measured: the machine's limit, Ringmain, a peer. All have the same cores; the load has the others."""
import json
import os
import shutil
import signal
import socket
import subprocess
import sys
import time

from page_cache import Cache

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
RINGMAIN = os.path.join(ROOT, "build", "ringmain")
LIMIT = os.path.join(ROOT, "build", "bench", "limits", "limit")

sys.path.insert(0, ROOT)
from tests.harness.ports import free_port


class Cores:
    """Half of the cores for the broker, the other half for the load."""

    def __init__(self):
        cpus = sorted(os.sched_getaffinity(0))
        half = max(1, len(cpus) // 2)
        self.broker = cpus[:half]
        self.load = cpus[half:] or cpus

    @staticmethod
    def pin(cpus):
        return ["taskset", "-c", ",".join(map(str, cpus))]


def cpu_seconds(pid):
    with open(f"/proc/{pid}/stat") as f:
        fields = f.read().rsplit(")", 1)[1].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def written_bytes(pid):
    """What the process has sent to the storage layer, or has made dirty in the page cache."""
    with open(f"/proc/{pid}/io") as f:
        return next(int(line.split()[1]) for line in f if line.startswith("write_bytes:"))


def rss_bytes(pid):
    with open(f"/proc/{pid}/status") as f:
        for line in f:
            if line.startswith("VmRSS:"):
                return int(line.split()[1]) * 1024
    return 0


def waits(pid):
    """Voluntary context switches of all threads: how often it slept and was woken."""
    total = 0
    for task in os.listdir(f"/proc/{pid}/task"):
        try:
            with open(f"/proc/{pid}/task/{task}/status") as f:
                for line in f:
                    if line.startswith("voluntary_ctxt_switches:"):
                        total += int(line.split()[1])
        except OSError:
            pass
    return total


def wait_for_port(port, process, what):
    deadline = time.monotonic() + 15
    while time.monotonic() < deadline:
        with socket.socket() as s:
            if s.connect_ex(("127.0.0.1", port)) == 0:
                return
        if process.poll() is not None:
            break
        time.sleep(0.001)
    raise SystemExit(f"{what} did not start")


class Ringmain:
    name = "ringmain"
    tls_address = None  # of a second listener
    proxied_listener: tuple[str, ...] = ()  # the address of a further listener, and the one that it advertises

    def __init__(self, cores, directory, settings=(), cpus=None, binary=RINGMAIN, cache=None):
        self.directory, self.settings, self.cpus = directory, list(settings), cpus or cores.broker
        self.binary, self.cache = binary, cache or Cache()
        self.process = None

    def start(self):
        """Seconds until the port answers."""
        os.makedirs(self.directory, exist_ok=True)
        port = free_port()
        self.address = f"127.0.0.1:{port}"
        command = self.cache.prefix() + Cores.pin(self.cpus) + [self.binary, "start"]
        listeners = f"PLAINTEXT://{self.address}" + (f",SSL://{self.tls_address}" if self.tls_address else "")
        # Brokers that take turns on the same cores must all be pinned, which by default only the first one is.
        common = ["ringmain.pin.threads=true"] + [f"{key}={value}" for key, value in self.cache.settings().items()]
        if self.proxied_listener:
            listeners, advertised = (f"{listeners},PROXIED://{address}" for address in self.proxied_listener)
            common += [f"advertised.listeners={advertised}", "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SSL:SSL,PROXIED:PLAINTEXT"]
        for setting in [f"listeners={listeners}", f"log.dirs={self.directory}/data",
                        "log.segment.delete.delay.ms=0"] + common + self.settings:
            command += ["--override", setting]
        began = time.monotonic()
        with open(f"{self.directory}/broker.log", "a") as log:
            self.process = subprocess.Popen(command, stdout=log, stderr=log)
        wait_for_port(port, self.process, "ringmain")
        self.pid = self.process.pid
        return time.monotonic() - began

    def stop(self, how=signal.SIGTERM):
        if self.process is not None:
            self.process.send_signal(how)
            self.process.wait()
            self.process = None

    def runs_on_epoll(self) -> bool:
        with open(f"/proc/{self.pid}/maps") as maps:
            return "[io_uring]" not in maps.read()

    def data(self, topic):
        """The directory of a topic's partition 0."""
        return f"{self.directory}/data/{topic}-0"


class Kafka:
    """Apache Kafka, by bench/peer-kafka."""
    name = "kafka"
    tls_address = None

    def __init__(self, cores, directory, settings=(), cache=None):
        self.cores, self.directory, self.settings = cores, directory, settings
        self.pid, self.cache = None, cache or Cache()

    def start(self):
        """Seconds from the launch of the broker's JVM until the port answers. Formatting its directory does not count."""
        env = dict(os.environ, CPUS=",".join(map(str, self.cores.broker)), SETTINGS=" ".join(self.settings),
                   TLS_ADDRESS=self.tls_address or "")
        command = self.cache.prefix() + [os.path.join(ROOT, "bench", "peer-kafka", "start.sh"), self.directory]
        done = subprocess.run(command, env=env, stdout=subprocess.PIPE, text=True, check=True)
        host, port, pid = done.stdout.strip().rsplit(":", 2)
        self.address, self.pid = f"{host}:{port}", int(pid)
        return time.time() - os.stat(f"{self.directory}/launched").st_mtime

    def stop(self):
        if self.pid:
            os.kill(self.pid, signal.SIGKILL)  # its data goes, too
            while os.path.exists(f"/proc/{self.pid}"):
                time.sleep(0.05)
            self.pid = None

    def data(self, topic):
        return f"{self.directory}/data/{topic}-0"


class Stranger:
    """A broker that somebody else started: HOST:PORT:PID."""
    name = "peer"
    cache = Cache()

    def __init__(self, text):
        host, port, pid = text.rsplit(":", 2)
        self.address, self.pid = f"{host}:{port}", int(pid)

    def start(self):
        return None

    def stop(self):
        pass

    def data(self, topic):
        return None


class Limit:
    """Raw loops, one on each of so many cores; `arguments` as bench/limits/limit.h says."""
    name = "limit"

    def __init__(self, cores, arguments, threads=1, cache=None):
        self.cache = cache or Cache()
        command = self.cache.prefix() + Cores.pin(cores.broker[:threads]) + [LIMIT, "--threads", str(threads)] + arguments
        self.process = subprocess.Popen(command, stdout=subprocess.PIPE, text=True)
        line = self.process.stdout.readline().strip()
        if not line:
            raise SystemExit("the limit's loop did not start")
        self.address, self.pid = f"127.0.0.1:{line}", self.process.pid

    def stop(self):
        self.process.kill()
        self.process.wait()


def load(cores, server, workload, options, seconds, warm_up=0.7):
    """One run of the load generator; its JSON report."""
    command = Cores.pin(cores.load) + [RINGMAIN, "bench", workload, "--json", "--bootstrap", server.address, "--pid",
                                       str(server.pid), "--seconds", str(seconds), "--warm-up", str(warm_up),
                                       "--threads", str(len(cores.load))]
    if cores.load != cores.broker:
        command.append("--spin")
    if server.name == "limit":
        command.append("--raw")
    done = subprocess.run(command + [str(o) for o in options], stdout=subprocess.PIPE, text=True)
    if done.returncode != 0:
        raise RuntimeError(f"{server.name}: {workload} {' '.join(map(str, options))} failed")
    return json.loads(done.stdout)


def drop_cache(path):
    """A topic's files leave the page cache."""
    for name in os.listdir(path) if path and os.path.isdir(path) else []:
        fd = os.open(os.path.join(path, name), os.O_RDONLY)
        os.fsync(fd)
        os.posix_fadvise(fd, 0, 0, os.POSIX_FADV_DONTNEED)
        os.close(fd)


def remove(path):
    shutil.rmtree(path, ignore_errors=True)


def give_back_space(path):
    """The large files are emptied; names and small files stay until the end of all. An ext4 without a journal takes 0.3
    ms for each new file while thousands that were just deleted are remembered, for minutes."""
    for directory, _, names in os.walk(path):
        for name in names:
            file = os.path.join(directory, name)
            if os.stat(file).st_blocks * 512 > 1 << 20:
                os.truncate(file, 0)
