"""Log directories on small file systems, which need Need.NAMESPACES, and files that block."""

from __future__ import annotations

import contextlib
import fcntl
import shutil
import signal
from collections.abc import Iterator
from pathlib import Path

from tests.harness.nodes import Cluster
from tests.packaging.support import enter_private_mounts, mount, run


@contextlib.contextmanager
def drives(cluster: Cluster, *megabytes: list[int]) -> Iterator[list[Path]]:
    """Gives each node log directories of these sizes."""
    enter_private_mounts()
    paths: list[Path] = []
    for node, sizes in zip(cluster.nodes, megabytes, strict=True):
        for size in sizes:
            paths.append(node.folder / f"drive{len(paths)}")
            paths[-1].mkdir()
            mount("-t", "tmpfs", "-o", f"size={size * 1_000_000}", "drive", paths[-1])
        node.settings |= {"log.dirs": ",".join(map(str, paths[-len(sizes):])), "metadata.log.dir": str(node.data)}
    try:
        yield paths
    finally:
        for path in paths:
            run("umount", "--lazy", path)


def use_of(path: Path) -> float:
    usage = shutil.disk_usage(path)
    return usage.used / usage.total


def fill_with_other_files(path: Path, use: float) -> None:
    with (path / "other").open("ab") as file:
        file.write(bytes(max(0, int((use - use_of(path)) * shutil.disk_usage(path).total))))


@contextlib.contextmanager
def blocked_open(file: Path) -> Iterator[None]:
    """A lease makes the broker's open of the file wait."""
    file.touch()
    with file.open() as leased:
        fcntl.fcntl(leased, fcntl.F_SETSIG, signal.SIGURG)  # which is ignored, unlike SIGIO
        fcntl.fcntl(leased, fcntl.F_SETLEASE, fcntl.F_RDLCK)
        yield
