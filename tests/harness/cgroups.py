"""Cgroups for tests, on version 1 and 2. They are at the top of the hierarchy, and need root.

In version 2, a cgroup that has processes cannot give controllers to its children, so the test's own cgroup cannot be the parent.
The controllers that a test enables at the top stay enabled, because other tests may be using them."""

from __future__ import annotations

import contextlib
import errno
import os
from collections.abc import Iterator
from pathlib import Path

from tests.harness.nodes import wait_for

TOP = Path("/sys/fs/cgroup")
WAIT_SECONDS = 60


def is_v2() -> bool:
    return (TOP / "cgroup.controllers").exists()


def are_available(*controllers: str) -> bool:
    if is_v2():
        return os.access(TOP, os.W_OK) and set(controllers) <= set((TOP / "cgroup.controllers").read_text().split())
    return all(os.access(TOP / controller, os.W_OK) for controller in controllers)


def _members(group: Path) -> list[str]:
    return (group / "cgroup.procs").read_text().split()


def _enable(group: Path, *controllers: str) -> None:
    (group / "cgroup.subtree_control").write_text(" ".join(f"+{controller}" for controller in controllers))


def _vacate_top() -> bool:
    """Moves its processes into a child. Returns whether it was empty, since they may fork meanwhile."""
    members = _members(TOP)
    for pid in members:
        (TOP / "init").mkdir(exist_ok=True)
        with contextlib.suppress(ProcessLookupError):
            (TOP / "init/cgroup.procs").write_text(pid)
    return not members


def enable_at_top(*controllers: str) -> None:
    """For version 2. Only the machine's root cgroup, which has no type, may keep its processes. A container's top may not."""
    if (TOP / "cgroup.type").exists() and not wait_for(_vacate_top, WAIT_SECONDS):
        raise OSError(errno.EBUSY, f"{TOP} still has the processes {_members(TOP)}")
    _enable(TOP, *controllers)


@contextlib.contextmanager
def _created(group: Path) -> Iterator[Path]:
    group.mkdir()
    try:
        yield group
    finally:
        wait_for(lambda: not _members(group), WAIT_SECONDS)
        group.rmdir()


@contextlib.contextmanager
def _controlled_by(controller: str, name: str) -> Iterator[Path]:
    """systemd disables the controllers that its units do not need, unless a cgroup below passes them on. Hence the two levels."""
    if not is_v2():
        with _created(TOP / controller / name) as group:
            yield group
        return
    enable_at_top(controller)
    with _created(TOP / name) as parent:
        _enable(parent, controller)
        with _created(parent / "limited") as group:
            yield group


@contextlib.contextmanager
def with_memory(limit_bytes: int) -> Iterator[Path]:
    """The caller ends its processes before it leaves."""
    with _controlled_by("memory", f"ringmain-memory-{os.getpid()}") as group:
        (group / ("memory.max" if is_v2() else "memory.limit_in_bytes")).write_text(str(limit_bytes))
        yield group


@contextlib.contextmanager
def with_cpu_time(pid: int, percent: int) -> Iterator[Path]:
    """Moves the process into it. The caller ends the process before it leaves."""
    with _controlled_by("cpu", f"ringmain-cpu-{pid}") as group:
        (group / ("cpu.max" if is_v2() else "cpu.cfs_quota_us")).write_text(str(percent * 1000))  # of a period of 100 ms
        (group / "cgroup.procs").write_text(str(pid))
        yield group
