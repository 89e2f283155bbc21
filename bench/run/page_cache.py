"""Memory cgroups that give each measured broker or cluster the same amount of page cache, and keep it full.

A server's page cache is always full, so every page that a broker writes evicts another. With free memory a virtual machine measures the
host's page faults instead. A cgroup's limit is the size of its page cache plus whatever else its processes use, such as a Java heap."""

from __future__ import annotations

import contextlib
import ctypes
import errno
import mmap
import os
import subprocess
import threading
import time
from collections.abc import Callable
from pathlib import Path

TOP = Path("/sys/fs/cgroup")
MIB = 1 << 20
FULL = 0.9  # reclaim frees pages in batches, so a full cache stays a little below its size


class Cache:
    """The machine's page cache, without a cgroup."""

    size_bytes = 0

    def prefix(self) -> list[str]:
        """The words before a command that is to use this cache."""
        return []

    def settings(self) -> dict[str, str]:
        """For a Ringmain that uses this cache."""
        return {}

    def top_up(self) -> None:
        """Called before each run that writes."""


class CgroupCache(Cache):
    def __init__(self, path: Path, size_bytes: int, filler: Path) -> None:
        self.path, self.size_bytes, self.filler = path, size_bytes, filler
        self.filler_mib = self.run_count = self.full_count = 0
        is_v2 = (path / "memory.max").exists()
        self.limit = path / ("memory.max" if is_v2 else "memory.limit_in_bytes")
        self.usage = path / ("memory.current" if is_v2 else "memory.usage_in_bytes")
        swap = path / ("memory.swap.max" if is_v2 else "memory.swappiness")
        if swap.exists():
            swap.write_text("0")
        self.adjust_limit()

    def prefix(self) -> list[str]:
        return ["sh", "-c", 'echo $$ >"$0" && exec "$@"', str(self.path / "cgroup.procs")]

    def settings(self) -> dict[str, str]:
        """The memory limit stays the default of this machine, instead of a quarter of the page cache."""
        return {"ringmain.memory.bytes": str(os.sysconf("SC_PHYS_PAGES") * mmap.PAGESIZE // 4)}

    def used_bytes(self) -> int:
        stat = dict(line.split() for line in (self.path / "memory.stat").read_text().splitlines())
        return int(stat["active_file"]) + int(stat["inactive_file"])

    def adjust_limit(self) -> None:
        other_bytes = max(0, int(self.usage.read_text()) - self.used_bytes())
        try:
            self.limit.write_text(str(self.size_bytes + other_bytes))
        except OSError as error:
            if error.errno != errno.EBUSY:  # version 1 could not reclaim down to it; the next call tries again
                raise

    def top_up(self) -> None:
        self.run_count += 1
        for _ in range(3):  # a broker may still be deleting files
            self._fill()
            if self.used_bytes() >= FULL * self.size_bytes:
                self.full_count += 1
                return

    def _fill(self) -> None:
        """Fills what deleted topics have left free. Reading the holes of a sparse file does that without disk I/O."""
        self.adjust_limit()
        missing_mib = (self.size_bytes - self.used_bytes()) // MIB
        if missing_mib > 0:
            self.filler.touch()
            os.truncate(self.filler, (self.filler_mib + missing_mib) * MIB)
            read = ["dd", f"if={self.filler}", "of=/dev/null", "bs=1M", f"skip={self.filler_mib}", "status=none"]
            subprocess.run([*self.prefix(), *read], check=True)
            self.filler_mib += missing_mib


class Caches:
    """The cgroups of one benchmark, if possible below the cgroup of this process. Close it after the brokers have ended."""

    def __init__(self, size_mib: int, directory: str) -> None:
        self.size_mib, self.directory = size_mib, Path(directory)
        self.by_name: dict[str, CgroupCache] = {}
        self.cleanup = contextlib.ExitStack()
        self.why_not = "" if size_mib > 0 else "--cache-mib is 0"
        if self.why_not:
            return
        try:
            self.parent = own_cgroup()
            self._enable_controller()
            subprocess.run([*self.of("scratch").prefix(), "true"], check=True, capture_output=True)
        except (OSError, subprocess.CalledProcessError) as error:
            self.why_not = f"no memory cgroup could be created: {error}"
            self.close()

    def _create(self, name: str) -> Path:
        path = self.parent / f"ringmain-bench-{os.getpid()}-{name}"
        path.mkdir()
        self.cleanup.callback(remove_cgroup, path)
        return path

    def _enable_controller(self) -> None:
        """In version 2 only a cgroup without processes can limit its children, so this process and its ancestors move to a child.

        Other processes, such as those of a login session, are left alone. Root then uses the top of the hierarchy."""
        control = self.parent / "cgroup.subtree_control"
        if not control.exists() or "memory" in control.read_text().split():
            return
        if not members(self.parent) <= ancestors():
            if not os.access(TOP, os.W_OK) or "memory" not in (TOP / control.name).read_text().split():
                raise OSError(f"{self.parent} has other processes; start the benchmark with `systemd-run --scope -p Delegate=yes`")
            self.parent = TOP
            return
        leaf = self._create("load")
        self.cleanup.callback(move_members, leaf, self.parent)
        move_members(self.parent, leaf)
        control.write_text("+memory")
        self.cleanup.callback(control.write_text, "-memory")

    def of(self, name: str) -> Cache:
        if self.why_not:
            return Cache()
        if name not in self.by_name:
            self.by_name[name] = CgroupCache(self._create(name), self.size_mib * MIB, self.directory / f"filler-{name}")
        return self.by_name[name]

    def of_java(self, name: str) -> Cache:
        """A JVM touches more of its heap during a run, so a thread keeps adjusting this limit."""
        cache, closed = self.of(name), threading.Event()

        def repeat(adjust: Callable[[], None]) -> None:
            while not closed.wait(0.25):
                adjust()

        if isinstance(cache, CgroupCache):
            thread = threading.Thread(target=repeat, args=(cache.adjust_limit,), daemon=True)
            thread.start()
            self.cleanup.callback(thread.join)
            self.cleanup.callback(closed.set)
        return cache

    def describe(self) -> str:
        if self.why_not:
            return f"NOT measured with a full page cache, because {self.why_not}."
        runs, full = sum(c.run_count for c in self.by_name.values()), sum(c.full_count for c in self.by_name.values())
        state = f"full at the start of all {runs}" if full == runs else f"NOT full at the start of {runs - full} of {runs}"
        return f"Each broker or cluster in a memory cgroup had {self.size_mib} MiB of page cache. It was {state} checked runs."

    def close(self) -> None:
        self.cleanup.close()


def own_cgroup() -> Path:
    places = dict(line.split(":", 2)[1:] for line in Path("/proc/self/cgroup").read_text().splitlines())
    path = Path("/sys/fs/cgroup/memory" + places["memory"] if "memory" in places else "/sys/fs/cgroup" + places.get("", ""))
    if not (path / "memory.stat").exists():
        raise OSError(f"{path} has no memory controller")
    return path


def members(cgroup: Path) -> set[int]:
    return set(map(int, (cgroup / "cgroup.procs").read_text().split()))


def move_members(source: Path, destination: Path) -> None:
    for pid in members(source):
        with contextlib.suppress(ProcessLookupError):
            (destination / "cgroup.procs").write_text(str(pid))


def ancestors() -> set[int]:
    """Including this process."""
    pids, pid = set(), os.getpid()
    while pid > 0:
        pids.add(pid)
        pid = int(Path(f"/proc/{pid}/stat").read_text().rsplit(")", 1)[1].split()[1])
    return pids


def remove_cgroup(path: Path) -> None:
    """The threads of a killed process may still be exiting."""
    deadline = time.monotonic() + 30
    while members(path) and time.monotonic() < deadline:
        time.sleep(0.05)
    path.rmdir()


def cached_bytes(path: Path) -> int:
    """How much of a file is in the page cache, by mincore(2)."""
    try:
        with path.open("rb") as file:
            mapping = mmap.mmap(file.fileno(), 0, access=mmap.ACCESS_COPY)  # ctypes needs a writable buffer
    except (FileNotFoundError, ValueError):  # deleted meanwhile, or empty
        return 0
    with mapping:
        pages = ctypes.create_string_buffer(-(-len(mapping) // mmap.PAGESIZE))
        address = ctypes.c_void_p(ctypes.addressof(ctypes.c_char.from_buffer(mapping)))
        if ctypes.CDLL(None, use_errno=True).mincore(address, ctypes.c_size_t(len(mapping)), pages) != 0:
            raise OSError(ctypes.get_errno(), f"mincore failed for {path}")
    return (len(pages) - pages.raw.count(0)) * mmap.PAGESIZE


def is_cached(partition: str) -> bool:
    return all(cached_bytes(segment) >= 0.99 * segment.stat().st_size for segment in Path(partition).glob("*.log"))
