"""A file system on a model of a drive, either at its real speed or so slow that it is the limit, and not this machine's cores.

bench/limits/drive.c serves a loop device from memory. The model has one queue and no garbage collection."""

from __future__ import annotations

import contextlib
import fcntl
import itertools
import mmap
import os
import shutil
import struct
import subprocess
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import NamedTuple

from servers import ROOT

from tests.harness import nodes

PROGRAM = f"{ROOT}/build/bench/limits/drive"
SIZE_BYTES, DIRTY_BYTES = 32 << 30, 192 << 20
LOOP_CTL_ADD, LOOP_CTL_REMOVE = 0x4C80, 0x4C81
MKFS = {"xfs": ["mkfs.xfs", "-q", "-K"], "ext4": ["mkfs.ext4", "-q", "-E", "lazy_itable_init=0,lazy_journal_init=0"]}
# A drive with power-loss protection needs no flushes.
DEVICE_SETTINGS = {
    "queue/write_cache": "write through", "queue/scheduler": "none", "queue/rotational": 0, "queue/wbt_lat_usec": 0,
    "queue/max_sectors_kb": 256, "queue/read_ahead_kb": 128,
}
# Of a model that is slowed down. It applies to this device alone, and needs Linux 6.2.
DIRTY_LIMIT = {"bdi/strict_limit": 1, "bdi/max_bytes": DIRTY_BYTES, "bdi/min_bytes": DIRTY_BYTES * 9 // 10}
# At real speed, XFS gets the log of a drive of 1 TB. Fewer inodes make mkfs.ext4 faster.
REAL_SPEED_MKFS = {"xfs": ["-l", "size=512m"], "ext4": ["-N", "400000", "-E", "nodiscard,lazy_itable_init=0"]}


@dataclass(frozen=True)
class Model:
    slowdown: int  # against the real drive; the clients' linger.ms and the brokers' intervals are stretched by it too
    write_limits: tuple[float, int]  # bytes and operations per second
    read_limits: tuple[float, int]
    latency_ms: float
    has_separate_limits: bool = False


MODELS = {
    "nvme": Model(38, (30e6, 3200), (41e6, 5800), 1),  # AWS i4i.2xlarge: 1,131 MB/s and 121,000 IOPS in ScyllaDB's aws_io_params.yaml
    "gp3": Model(4, (30e6, 690), (30e6, 690), 4, has_separate_limits=True),  # AWS gp3: 125 MiB/s and 3,000 IOPS
}
REAL_SPEED_MODELS = {
    "gp3": Model(1, (131e6, 3000), (131e6, 3000), 1, has_separate_limits=True),
    "nvme": Model(1, (1131e6, 121_000), (1131e6, 121_000), 0.026),
    "slow": Model(1, (131e6, 3000), (131e6, 3000), 30, has_separate_limits=True),  # every wait for this drive is easy to see
}


class Counters(NamedTuple):
    writes: int
    written_bytes: int
    read_bytes: int
    busy_ns: int


def missing(file_system: str) -> str:
    """What this machine lacks for a drive, or an empty string."""
    needs = {"root": os.geteuid() == 0, MKFS[file_system][0]: shutil.which(MKFS[file_system][0]), "losetup": shutil.which("losetup")}
    needs |= {path: Path(path).exists() for path in ("/dev/fuse", "/dev/loop-control", PROGRAM)}
    return ", ".join(name for name, is_there in needs.items() if not is_there)


def can_limit_dirty_pages() -> bool:
    """Without that, a model that is slowed down works, but its figures mean nothing."""
    return any(Path("/sys/class/bdi").glob("*/max_bytes"))


def _run(*words: object) -> None:
    subprocess.run(list(map(str, words)), check=True)


def _retry(action: Callable[[], object]) -> None:
    """A killed broker's io_uring keeps its files open for a moment."""

    def succeeds() -> bool:
        with contextlib.suppress(OSError):
            action()
            return True
        return False

    if not nodes.wait_for(succeeds, 30):
        action()


def _unmount(path: Path) -> None:
    done = subprocess.run(["umount", path], capture_output=True, text=True)
    if done.returncode != 0:
        raise OSError(done.stderr.strip())


def _add_loop_device(stack: contextlib.ExitStack) -> str:
    """A new one, because the settings of an existing one would outlast the benchmark."""
    control = stack.enter_context(open("/dev/loop-control", "rb", buffering=0))
    for number in itertools.count(1000):
        with contextlib.suppress(FileExistsError):
            fcntl.ioctl(control, LOOP_CTL_ADD, number)
            break
    stack.callback(_retry, lambda: fcntl.ioctl(control, LOOP_CTL_REMOVE, number))
    return f"loop{number}"


class Drive:
    """It is mounted at `path` until the stack is closed, and has no limits until `set_limited`."""

    def __init__(self, stack: contextlib.ExitStack, path: Path, model: Model, file_system: str) -> None:
        self.path, has_real_speed = path, model.slowdown == 1
        image, counters = path.with_suffix(".image"), path.with_suffix(".counters")
        image.touch()
        counters.write_bytes(bytes(mmap.PAGESIZE))
        with counters.open("r+b") as file:
            self._counters = stack.enter_context(mmap.mmap(file.fileno(), 0))
        words = (PROGRAM, image, counters, SIZE_BYTES, *model.write_limits, *model.read_limits, round(model.latency_ms * 1e6),
                 "separate" if model.has_separate_limits else "shared")
        # In a session of its own, so that it still serves the unmounting after Ctrl-C.
        server = stack.enter_context(subprocess.Popen(list(map(str, words)), stdout=subprocess.PIPE, start_new_session=True))
        stack.callback(server.kill)
        if not (server.stdout and server.stdout.readline()):
            raise RuntimeError("the model of a drive did not start")
        stack.callback(_run, "umount", "--lazy", image)
        if has_real_speed:
            with contextlib.suppress(PermissionError):  # A real drive does not wait for a CPU.
                os.sched_setscheduler(server.pid, os.SCHED_FIFO, os.sched_param(2))
        image.stat()  # The loop driver of Linux 6.1 takes the size that the kernel has cached, and does not ask the server.
        device = _add_loop_device(stack)
        _run("losetup", "--direct-io=on", "--sector-size", 4096, f"/dev/{device}", image)
        stack.callback(_run, "losetup", "--detach", f"/dev/{device}")
        for name, value in (DEVICE_SETTINGS if has_real_speed or not can_limit_dirty_pages() else DEVICE_SETTINGS | DIRTY_LIMIT).items():
            Path("/sys/block", device, name).write_text(str(value))
        _run(*MKFS[file_system], *(REAL_SPEED_MKFS[file_system] if has_real_speed else []), f"/dev/{device}")
        path.mkdir()
        stack.callback(path.rmdir)  # This also removes the mount from namespaces that have copied it meanwhile.
        _run("mount", "-o", "noatime", f"/dev/{device}", path)
        stack.callback(_retry, lambda: _unmount(path))
        stack.callback(self.set_limited, False)

    def set_limited(self, is_limited: bool) -> None:
        struct.pack_into("q", self._counters, 0, is_limited)

    def counters(self) -> Counters:
        return Counters._make(struct.unpack_from("4q", self._counters, 8))
