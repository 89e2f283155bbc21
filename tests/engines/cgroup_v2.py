#!/usr/bin/env python3
"""Runs the tests that use cgroups on version 2, for a developer whose machine has version 1. It needs root and x86-64.

Debian 12's kernel and this machine's systemd boot under QEMU's software emulation, without a network. The guest reads this machine's
files through 9p, and its writes are discarded. usage: cgroup_v2.py BINARY [pod | SCENARIO of run.py]..."""

from __future__ import annotations

import contextlib
import os
import shlex
import shutil
import socket
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

if __name__ == "__main__":
    sys.path[0] = str(Path(__file__).resolve().parents[2])

from tests.engines import kubernetes
from tests.engines.programs import output
from tests.harness.cache import CACHE, cached
from tests.harness.nodes import TOP, end_with_parent, wait_for
from tests.harness.results import Results, Skip
from tests.packaging.support import require
from tests.tuning.guest import AGENT, Guest, run

POD = "pod"  # As a scenario of run.py it would build the image beside the control plane, which is too slow here.
SCENARIOS = ("budget_fits_into_the_memory_limit_of_docker", "killed_test_of_docker_leaves_nothing", POD)
RUN_POD = "import pathlib, sys; from tests.engines import limits; limits.run_limited_pod(sys.argv[1], pathlib.Path(sys.argv[2]))"
PACKAGES = ("linux-image-amd64", "busybox-static")
MODULES = ("virtio_pci", "virtio_blk", "9pnet_virtio", "9p", "crc32c_generic", "ext4", "overlay")
COMMAND_SECONDS = 3600
AGENT_UNIT = "[Unit]\nDefaultDependencies=no\n[Service]\nExecStart=/bin/bash /agent\n"
# The machine's own units, mounts and modules are hidden. Containers need a file system other than overlayfs, which is /scratch.
INIT = """
/busybox mkdir /machine /disk /new
/busybox mount -t devtmpfs dev /dev
/busybox mount -t 9p -o ro,trans=virtio,cache=loose,msize=512000 machine /machine
/busybox mount -t ext4 /dev/vda /disk
/busybox mkdir /disk/upper /disk/work /disk/scratch
/busybox mount -t overlay -o lowerdir=/machine,upperdir=/disk/upper,workdir=/disk/work overlay /new
/busybox mkdir -p /new/scratch
/busybox mount --bind /disk/scratch /new/scratch
/busybox rm -rf /new/etc/systemd/system /new/etc/fstab /new/.dockerenv
/busybox mkdir -p /new/etc/systemd/system /new/usr/lib/modules
/busybox cp /agent.service /new/etc/systemd/system
/busybox cp /agent /new
/busybox ln -sfn "$modules" /new/usr/lib/modules/
exec /busybox switch_root /new /lib/systemd/systemd --unit=agent.service
"""
# As in a privileged container: the top of the hierarchy is not the root cgroup, and has a process.
IN_CONTAINER = """echo +cpu +cpuset +memory +pids >/sys/fs/cgroup/cgroup.subtree_control
mkdir /sys/fs/cgroup/container
echo 0 >/sys/fs/cgroup/container/cgroup.procs
exec unshare --cgroup --mount sh -ec 'umount /sys/fs/cgroup; mount -t cgroup2 cgroup2 /sys/fs/cgroup; "$@"' sh """


def make_kernel() -> Path:
    """A folder with `vmlinuz`, `initrd`, and all modules below `tree`."""

    def unpack(folder: Path) -> None:
        tree, files = folder / "tree", folder / "files"
        output(TOP / "tuning/debian/sysroot.sh", "amd64", tree, *PACKAGES)
        (modules,) = (tree / "usr/lib/modules").iterdir()
        shutil.copy(tree / "boot" / f"vmlinuz-{modules.name}", folder / "vmlinuz")
        files.mkdir()
        shutil.copy(tree / "bin/busybox", files)
        output("depmod", "--basedir", tree, modules.name)
        needed = output("modprobe", "--dirname", tree, "--set-version", modules.name, "--all", "--show-depends", *MODULES)
        script = f"#!/busybox sh\nset -e\nmodules={shlex.quote(str(modules))}\n"
        for path in dict.fromkeys(Path(line.split()[1]) for line in needed.splitlines() if line.startswith("insmod")):
            shutil.copy(path, files)
            script += f"/busybox insmod /{path.name} || true\n"  # A driver for other processors refuses to load.
        for name, text in {"init": script + INIT, "agent": AGENT, "agent.service": AGENT_UNIT}.items():
            (files / name).write_text(text)
        (files / "init").chmod(0o755)
        (folder / "initrd").write_bytes(run("cpio", "--create", "--format=newc", folder=files, given=run("find", ".", folder=files)))

    return cached("cgroup-v2-kernel", [*PACKAGES, *MODULES, INIT, AGENT, AGENT_UNIT], unpack)


@contextlib.contextmanager
def boot(folder: Path) -> Iterator[Guest]:
    kernel = make_kernel()
    output("mke2fs", "-q", "-t", "ext4", "-O", "^has_journal", folder / "disk", "16G")
    line = "console=ttyS0 quiet panic=-1 mitigations=off tsc=reliable no_timer_check nowatchdog cryptomgr.notests"
    words = ["qemu-system-x86_64", "-nodefaults", "-display", "none", "-no-reboot", "-accel", "tcg", "-cpu", "Westmere,+rdrand", "-m", "6G",
             "-kernel", f"{kernel}/vmlinuz", "-initrd", f"{kernel}/initrd", "-append", line,
             "-drive", f"file={folder}/disk,format=raw,if=virtio,cache=unsafe",
             "-virtfs", "local,path=/,mount_tag=machine,security_model=none,readonly=on,multidevs=remap",
             "-serial", f"file:{folder}/console.log", "-serial", f"unix:{folder}/agent,server=on,wait=off"]
    with subprocess.Popen(words, preexec_fn=end_with_parent) as process, socket.socket(socket.AF_UNIX) as port:
        try:
            assert wait_for(lambda: port.connect_ex(f"{folder}/agent") == 0, 60), "QEMU has not started"
            machine = Guest(port)
            port.settimeout(COMMAND_SECONDS)
            machine.run("test -e /sys/fs/cgroup/cgroup.controllers; ip link set lo up")
            yield machine
        except Exception as error:
            error.add_note((folder / "console.log").read_text(errors="replace")[-3000:])
            raise
        finally:
            process.kill()


def prepare() -> None:
    """The guest cannot download."""
    require("qemu-system-x86_64", "mke2fs", "cpio", "depmod", "/lib/systemd/systemd")
    if os.uname().machine != "x86_64":
        raise Skip("needs x86-64")
    kubernetes.prepare()


def python(*words: str) -> str:
    variables = ("TMPDIR=/scratch", "HOME=/root", f"XDG_CACHE_HOME={CACHE.parent}", "RINGMAIN_REQUIRE_ALL=1", "RINGMAIN_TEST_PATIENCE=8")
    return shlex.join(("env", f"--chdir={TOP}", *variables, sys.executable, *words))


def main(binary: str, *scenarios: str) -> int:
    results, binary = Results("cgroup v2"), os.path.realpath(binary)
    try:
        prepare()
    except Skip as reason:
        results.skip("the emulated machine", reason)
        return results.finish()
    own_cgroups = python("tests/support/cgroups_test.py")
    commands = {"the tests' cgroups, from a service": own_cgroups, "the tests' cgroups, from a container": IN_CONTAINER + own_cgroups}
    with tempfile.TemporaryDirectory(prefix="ringmain-v2-") as folder, contextlib.ExitStack() as stack:
        images = Path(folder, "images.tar")
        kubernetes.save_images(images, binary)  # This also leaves the package in the cache.
        for name in scenarios or SCENARIOS:
            commands[name] = python("-c", RUN_POD, binary, str(images)) if name == POD else python("tests/engines/run.py", binary, name)
        machine = stack.enter_context(boot(Path(folder)))
        for name, command in commands.items():
            code, text = machine.attempt(command)
            print("".join(f"    {line}\n" for line in text.splitlines()), end="", flush=True)
            results.check(name, code == 0)
    return results.finish()


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]) if len(sys.argv) > 1 else __doc__)
