"""Finds the system calls in which a broker's event loops sleep for a drive, by sampling /proc. It needs root.

A thread that waits for a drive, or for a lock of a file system, is in state D. Two samples with the same count of context switches
belong to one sleep. So the times are lower bounds, and the time that a thread waits for a CPU is not among them."""
from __future__ import annotations

import contextlib
import os
import re
import threading
import time
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

SAMPLE_S = 0.002
THREADS = re.compile(r"shard-\d+|control|file-calls")  # a shard waits for its thread `file-calls`
STORAGE = re.compile(r"xfs_|xlog_|ext4_|jbd2_|iomap_|filemap_|folio_wait|blk_|balance_dirty|path_openat|lookup_slow|rename|iterate_dir")
CALLS_WITH_PATHS = ("openat", "newfstatat", "rename", "renameat", "unlink", "unlinkat", "mkdir", "mkdirat")


@dataclass
class Sleep:
    thread: str
    call: str
    file: str
    stack: list[str]
    began: float
    ms: float = 0

    def __str__(self) -> str:
        return f"{self.thread} slept {self.ms:.0f} ms in {self.call} of {self.file}: {' < '.join(self.stack[:8])}"


def file_of(task: Path, call: str) -> str:
    arguments = [int(word, 16) for word in (task / "syscall").read_text().split()[1:]]
    if call not in CALLS_WITH_PATHS:
        return os.readlink(task / "fd" / str(arguments[call.startswith("sendfile")]))
    with (task / "mem").open("rb", buffering=0) as memory:
        return os.pread(memory.fileno(), 512, arguments[call.endswith("at")]).split(b"\0")[0].decode(errors="replace")


def call_of(stack: list[str]) -> str:
    """A kernel that is built with tail calls has no frame for the entry of pwritev2."""
    call = next((frame.split("sys_")[1] for frame in reversed(stack) if "sys_" in frame and not frame.endswith("sys_call")), None)
    return call or ("pwritev2" if "do_pwritev" in stack else "a call")


def describe(task: Path) -> Sleep:
    stack = re.findall(r"\] (\w+)", (task / "stack").read_text())
    call = call_of(stack)
    file = "an unknown file"
    with contextlib.suppress(OSError, IndexError, OverflowError):
        file = file_of(task, call)
    return Sleep((task / "comm").read_text().strip(), call, file, stack, time.monotonic())


def loop_threads(pids: Iterable[int]) -> list[Path]:
    found = []
    for pid in pids:
        with contextlib.suppress(OSError):
            for task in Path(f"/proc/{pid}/task").iterdir():
                with contextlib.suppress(OSError):
                    found += [task] if THREADS.fullmatch((task / "comm").read_text().strip()) else []
    return found


class Sampler:
    def __init__(self, pids: Callable[[], Iterable[int]]) -> None:
        self._pids = pids
        self.sample_count = 0
        self._sleeps: dict[tuple[Path, str], Sleep] = {}

    @staticmethod
    def missing() -> str:
        with contextlib.suppress(OSError):
            if "proc_pid_stack" in Path("/proc/self/stack").read_text():
                return ""
        return "kernel stacks in /proc"

    def _sample(self, task: Path) -> None:
        now = time.monotonic()
        status = (task / "status").read_text()
        self.sample_count += 1
        if "State:\tD" not in status:
            return
        key = task, status.split("\nvoluntary_ctxt_switches:")[1].split()[0]
        if key in self._sleeps:
            self._sleeps[key].ms = (now - self._sleeps[key].began) * 1000
        else:
            self._sleeps[key] = describe(task)

    def sleeps(self, least_ms: float) -> list[Sleep]:
        return [sleep for sleep in self._sleeps.values() if sleep.ms >= least_ms and any(map(STORAGE.search, sleep.stack))]

    def _run(self, stop: threading.Event) -> None:
        while not stop.is_set():
            tasks = loop_threads(self._pids())
            for _ in range(50):
                for task in tasks:
                    with contextlib.suppress(FileNotFoundError, ProcessLookupError):
                        self._sample(task)
                time.sleep(SAMPLE_S)

    @contextlib.contextmanager
    def running(self) -> Iterator[None]:
        stop = threading.Event()
        with ThreadPoolExecutor(1) as pool:
            sampling = pool.submit(self._run, stop)
            try:
                yield
            finally:
                stop.set()
            sampling.result()
