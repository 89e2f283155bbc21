"""Creates the namespaces and cgroups of a host (host.py), and removes them when the test has ended, however it ends.

    test --pipe--> keeper --fork--> outer process --fork--> process 1 of the host, which reads the pipe

The end of the pipe ends process 1. The kernel then kills the host's other processes and releases its mounts and network, and the
keeper removes the cgroups and the folder. It has a session of its own, so a signal to the test's process group does not reach it.

usage: keeper.py FOLDER OWNER NAME PROGRAMS [SOURCE TARGET]...    It prints the id of process 1 when the host is ready."""

from __future__ import annotations

import contextlib
import ctypes
import os
import shutil
import signal
import socket
import sys
import time
import traceback
from collections.abc import Callable
from pathlib import Path

CLONE_NEWNS, CLONE_NEWCGROUP, CLONE_NEWUTS, CLONE_NEWIPC = 0x00020000, 0x02000000, 0x04000000, 0x08000000
CLONE_NEWUSER, CLONE_NEWPID, CLONE_NEWNET = 0x10000000, 0x20000000, 0x40000000
MS_RDONLY, MS_REMOUNT, MS_BIND, MS_REC, MS_PRIVATE, MS_SHARED = 1, 1 << 5, 1 << 12, 1 << 14, 1 << 18, 1 << 20
MNT_DETACH = 2
CPU_SHARES = 6144  # A new cgroup has the weight of one process, 1024, with which a control plane starves on a busy machine.
CPU_WEIGHT = 600  # the same in version 2, where a process has 100
CGROUPS, UNIFIED = Path("/sys/fs/cgroup"), ""  # The hierarchy of version 2 has no name.
IS_V2 = (CGROUPS / "cgroup.controllers").exists()
ROOT = Path("root")  # relative, because the host's user may not search the folders above it
LIBC = ctypes.CDLL(None, use_errno=True)


def call(name: str, *arguments: object) -> None:
    if getattr(LIBC, name)(*arguments) != 0:
        raise OSError(ctypes.get_errno(), f"{name}{arguments}: {os.strerror(ctypes.get_errno())}")


def mount(source: str | Path, target: str | Path, kind: str = "", options: str = "", flags: int = 0) -> None:
    call("mount", os.fsencode(source), os.fsencode(target), kind.encode(), ctypes.c_ulong(flags), options.encode())


def cgroups_of(process: int | str) -> dict[str, Path]:
    """Its cgroup in the hierarchy of version 2, or in each of version 1 by the mount option that selects the hierarchy."""
    lines = (line.split(":", 2) for line in Path(f"/proc/{process}/cgroup").read_text().splitlines())
    return {name: Path(f"{CGROUPS}/{name.removeprefix('name=')}{path}") for _, name, path in lines if (name == UNIFIED) == IS_V2}


def cgroups_for(name: str) -> dict[str, Path]:
    """In version 2, the keeper's own cgroup cannot pass controllers on, because it has processes."""
    return {hierarchy: parent / name for hierarchy, parent in ({UNIFIED: CGROUPS} if IS_V2 else cgroups_of("self")).items()}


def chown_tree(top: Path, owner: int) -> None:
    for path in (top, *top.rglob("*")):
        os.chown(path, owner, owner, follow_symlinks=False)


def create_cgroups(cgroups: dict[str, Path], owner: int) -> None:
    for name, cgroup in cgroups.items():
        cgroup.mkdir()
        if "cpuset" in name.split(","):
            for file in ("cpuset.cpus", "cpuset.mems"):
                (cgroup / file).write_text((cgroup.parent / file).read_text())
        if "cpu" in name.split(","):
            (cgroup / "cpu.shares").write_text(str(CPU_SHARES))
        if name == UNIFIED:
            (cgroup / "cpu.weight").write_text(str(CPU_WEIGHT))
        chown_tree(cgroup, owner)


def pass_controllers_on(top: Path) -> None:
    """For version 2. The caller has made `top` the root of its cgroup namespace, and leaves it so that it has no processes."""
    (top / "init").mkdir()
    (top / "init/cgroup.procs").write_text("0")
    (top / "cgroup.subtree_control").write_text(" ".join(f"+{name}" for name in (top / "cgroup.controllers").read_text().split()))


def remove_cgroups(cgroups: dict[str, Path]) -> None:
    """A cgroup is busy until its last process has been reaped."""
    deadline = time.monotonic() + 60
    while left := [cgroup for cgroup in cgroups.values() if cgroup.exists()]:
        if time.monotonic() > deadline:
            raise RuntimeError(f"these cgroups are still in use: {left}")
        for folder, _, _ in (entry for cgroup in left for entry in os.walk(cgroup, topdown=False)):
            with contextlib.suppress(OSError):
                os.rmdir(folder)
        time.sleep(0.05)


def create_root(name: str, owner: int) -> None:
    for folder in ("dev", "etc", "proc", "root", "run", "sys", "tmp", "usr", "var/lib", "var/log"):
        (ROOT / folder).mkdir(parents=True)
    (ROOT / "tmp").chmod(0o1777)
    for link in ("bin", "lib", "lib64", "sbin"):
        (ROOT / link).symlink_to(f"usr/{link}")
    (ROOT / "var/run").symlink_to("../run")
    shutil.copytree("/etc/alternatives", ROOT / "etc/alternatives", symlinks=True)
    for file in ("group", "ld.so.cache", "os-release", "passwd", "protocols"):
        if Path("/etc", file).exists():
            shutil.copy(Path("/etc", file), ROOT / "etc")
    for file, text in (("hosts", f"127.0.0.1 localhost {name}"), ("resolv.conf", "nameserver 127.0.0.1"),
                       ("nsswitch.conf", "hosts: files dns"), ("machine-id", os.urandom(16).hex())):
        (ROOT / "etc" / file).write_text(text + "\n")
    chown_tree(ROOT, owner)


def mount_programs(programs: str, folders: dict[str, str]) -> None:
    """As the machine's root, who can read the cache. All of it is read-only."""
    call("unshare", CLONE_NEWNS)
    mount("", "/", flags=MS_REC | MS_PRIVATE)
    mount("overlay", ROOT / "usr", "overlay", f"lowerdir={programs}:/usr", MS_RDONLY)
    for source, target in folders.items():
        place = ROOT / target.lstrip("/")
        place.mkdir(parents=True)
        mount(source, place, flags=MS_BIND)
        mount("", place, flags=MS_REMOUNT | MS_BIND | MS_RDONLY)


def mount_devices() -> None:
    dev = ROOT / "dev"
    mount("tmpfs", dev, "tmpfs", "mode=755")
    for name in ("full", "null", "random", "tty", "urandom", "zero"):
        (dev / name).touch()
        mount(f"/dev/{name}", dev / name, flags=MS_BIND)
    for name, kind, options in (("pts", "devpts", "newinstance,ptmxmode=666"), ("shm", "tmpfs", "")):
        (dev / name).mkdir()
        mount(kind, dev / name, kind, options)
    for name, target in (("ptmx", "pts/ptmx"), ("fd", "/proc/self/fd"), ("stdin", "fd/0"), ("stdout", "fd/1"), ("stderr", "fd/2")):
        (dev / name).symlink_to(target)


def mount_cgroups() -> None:
    """In the cgroup namespace, the top of each hierarchy is the host's own cgroup."""
    top = ROOT / "sys/fs/cgroup"
    if IS_V2:
        mount("cgroup2", top, "cgroup2")
        return
    mount("tmpfs", top, "tmpfs", "mode=755")
    for name in cgroups_of("self"):
        place = top / name.removeprefix("name=")
        place.mkdir()
        mount("cgroup", place, "cgroup", f"none,{name}" if name.startswith("name=") else name)
        for controller in name.split(",") if "," in name else ():
            (top / controller).symlink_to(name)


def protect_sysctls() -> None:
    """Only those of the network namespace stay writable."""
    sysctls = ROOT / "proc/sys"
    mount(sysctls / "net", sysctls / "net", flags=MS_BIND)
    mount(sysctls, sysctls, flags=MS_BIND | MS_REC)
    mount("", sysctls, flags=MS_REMOUNT | MS_BIND | MS_RDONLY)


def become_init(name: str, owner: int) -> None:
    outer_id = os.readlink("/proc/self")
    socket.sethostname(name)
    mount(ROOT, ROOT, flags=MS_BIND | MS_REC)
    mount("proc", ROOT / "proc", "proc")
    mount("sysfs", ROOT / "sys", "sysfs")
    if owner == 0:
        protect_sysctls()
    mount_devices()
    mount_cgroups()
    os.chdir(ROOT)
    call("pivot_root", b".", b".")
    call("umount2", b".", MNT_DETACH)
    os.chdir("/")
    mount("", "/", flags=MS_REC | MS_SHARED)
    script = f"ip link set lo up && echo {outer_id} && exec cat"
    os.execve("/usr/bin/tini-static", ["init", "--", "sh", "-c", script], {"PATH": "/usr/sbin:/usr/bin"})


def fork(function: Callable[[], object]) -> int:
    if child := os.fork():
        return child
    try:
        function()
    except BaseException:
        traceback.print_exc()
    finally:
        os._exit(0)


def enter_user_namespace(keeper: socket.socket) -> None:
    """Its root is not the machine's root. The kernel checks the real user for sysctls, so that one could still write them."""
    call("unshare", CLONE_NEWUSER)
    keeper.send(b".")
    keeper.recv(1)
    os.setgroups([])
    os.setgid(0)
    os.setuid(0)


def run_host(cgroups: dict[str, Path], owner: int, name: str, programs: str, folders: dict[str, str]) -> None:
    near, far = socket.socketpair()

    def outer_process() -> None:
        near.close()
        mount_programs(programs, folders)
        for cgroup in cgroups.values():
            (cgroup / "cgroup.procs").write_text("0")
        if owner != 0:
            enter_user_namespace(far)
        far.close()
        call("unshare", CLONE_NEWNS | CLONE_NEWCGROUP | CLONE_NEWUTS | CLONE_NEWIPC | CLONE_NEWPID | CLONE_NEWNET)
        if IS_V2:
            pass_controllers_on(cgroups[UNIFIED])
        os.waitpid(fork(lambda: become_init(name, owner)), 0)

    child = fork(outer_process)
    far.close()
    with near:
        if near.recv(1):
            for file in ("uid_map", "gid_map"):
                Path(f"/proc/{child}/{file}").write_text(f"0 {owner} 65536\n")
    os.waitpid(child, 0)


def main(folder: str, owner: str, name: str, programs: str, *folders: str) -> None:
    for number in (signal.SIGHUP, signal.SIGINT, signal.SIGTERM):
        signal.signal(number, signal.SIG_IGN)
    os.umask(0o022)
    cgroups = cgroups_for(Path(folder).name)
    try:
        Path(folder, "host").mkdir()
        os.chdir(Path(folder, "host"))
        create_root(name, int(owner))
        create_cgroups(cgroups, int(owner))
        run_host(cgroups, int(owner), name, programs, dict(zip(folders[::2], folders[1::2], strict=True)))
    finally:
        remove_cgroups(cgroups)
        shutil.rmtree(folder)


if __name__ == "__main__":
    main(*sys.argv[1:])
