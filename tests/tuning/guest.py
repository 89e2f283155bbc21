"""An emulated server: two sockets of four cores with SMT, NVMe drives on both NUMA nodes, and a multi-queue NIC on node 1.

It runs Debian 12 with systemd under QEMU's software emulation, and has no route outside. Commands reach it through a serial port."""

from __future__ import annotations

import base64
import contextlib
import lzma
import shutil
import socket
import subprocess
from collections.abc import Iterator, Sequence
from pathlib import Path

from tests.harness.cache import cached
from tests.harness.nodes import TOP, end_with_parent, wait_for

PROGRAMS = ("qemu-system-x86_64", "mmdebstrap", "mke2fs", "cpio", "depmod")
PACKAGES = ("systemd-sysv udev dbus kmod busybox-static iproute2 procps util-linux xfsprogs mdadm numactl irqbalance "
            "libsnappy1v5 liblz4-1 libzstd1 zlib1g libssl3 liburing2 libjemalloc2 libexpat1 libpcre2-8-0 libnuma1")
KERNELS = {"6.1": "linux-image-amd64", "6.12": "linux-image-amd64/bookworm-backports"}
MODULES = ("virtio_pci", "virtio_blk", "ext4", "crc32c_generic", "nvme", "raid0", "xfs", "vmxnet3")
NODE_CPUS = (set(range(8)), set(range(8, 16)))  # Siblings are adjacent.
DRIVE_NODES = {"a": 0, "b": 1, "c": 0, "d": 1}
COMMAND_SECONDS = 900

# Each line is a command in base64, and the reply a line with its exit code and its output in base64.
AGENT = """#!/bin/bash
exec 3<>/dev/ttyS1
stty raw -echo <&3
echo ready >&3
while read -r command <&3; do
    bash -ec "$(base64 -d <<<"$command")" >/run/agent.out 2>&1 </dev/null 3>&-
    echo "$? $(base64 -w 0 /run/agent.out)" >&3
done
"""
AGENT_UNIT = "[Unit]\nAfter=dbus.service\n[Service]\nExecStart=/usr/local/bin/agent\n"


def run(*words: str | Path, folder: Path | None = None, given: bytes = b"") -> bytes:
    done = subprocess.run(words, cwd=folder, input=given, capture_output=True, timeout=COMMAND_SECONDS)
    assert done.returncode == 0, f"{words}: {done.stderr.decode(errors='replace')}"
    return done.stdout


def make_root() -> Path:
    def bootstrap(root: Path) -> None:
        mirror = run("sh", TOP / "tests/support/debian_mirror.sh").decode().strip()
        run("mmdebstrap", "--variant=essential", f"--include={PACKAGES}", "--dpkgopt=force-unsafe-io", "bookworm", root,
            f"deb {mirror} bookworm main")

    return cached("server", [PACKAGES], bootstrap)


def make_kernel(name: str) -> Path:
    """A folder with `vmlinuz`, and with an `initrd` that loads all modules that the machine needs."""

    def unpack(folder: Path) -> None:
        tree, initrd = folder / "tree", folder / "files"
        run(TOP / "tuning/debian/sysroot.sh", "amd64", tree, KERNELS[name])
        version = next((tree / "lib/modules").iterdir()).name
        shutil.copy(tree / "boot" / f"vmlinuz-{version}", folder / "vmlinuz")
        (initrd / "root").mkdir(parents=True)
        shutil.copy(make_root() / "bin/busybox", initrd)
        run("depmod", "--basedir", tree, version)
        needed = run("modprobe", "--dirname", tree, "--set-version", version, "--all", "--show-depends", *MODULES).decode()
        script = ["#!/busybox sh"]
        for path in dict.fromkeys(Path(line.split()[1]) for line in needed.splitlines() if line.startswith("insmod")):
            (initrd / path.name).write_bytes(lzma.decompress(path.read_bytes()) if path.suffix == ".xz" else path.read_bytes())
            script.append(f"/busybox insmod /{path.name}")
        script += ["/busybox mount -t devtmpfs dev /dev", "/busybox mount -t ext4 /dev/vda /root", "exec /busybox switch_root /root /sbin/init"]
        (initrd / "init").write_text("\n".join(script) + "\n")
        (initrd / "init").chmod(0o755)
        (folder / "initrd").write_bytes(run("cpio", "--create", "--format=newc", folder=initrd, given=run("find", ".", folder=initrd)))
        shutil.rmtree(tree)
        shutil.rmtree(initrd)

    return cached(f"server-kernel-{name}", [KERNELS[name], *MODULES], unpack)


def make_system_disk(binary: str, folder: Path) -> Path:
    """With Ringmain installed as by its package, and with no service enabled but the agent."""
    root, image = folder / "root", folder / "system.img"
    run("cp", "--archive", make_root(), root)
    run("make", "--silent", "install", f"DESTDIR={root}", "PREFIX=/usr", f"BINARY={binary}", folder=TOP)
    run("systemd-sysusers", "--root", root)
    for enabled in (root / "etc/systemd/system").glob("*.wants/*"):
        enabled.unlink()
    for name, text in {"usr/local/bin/agent": AGENT, "etc/systemd/system/agent.service": AGENT_UNIT, "etc/hostname": "server\n",
                       "etc/hosts": "127.0.0.1 localhost server\n", "etc/resolv.conf": "", "etc/machine-id": "1" * 32 + "\n",
                       "etc/systemd/system.conf": "[Manager]\nDefaultTimeoutStartSec=900\n"}.items():
        (root / name).write_text(text)
    (root / "usr/local/bin/agent").chmod(0o755)
    (root / "etc/systemd/system/multi-user.target.wants/agent.service").symlink_to("../agent.service")
    for masked in ("getty.target", "systemd-udev-trigger.service", "ldconfig.service", "systemd-hwdb-update.service"):
        (root / "etc/systemd/system" / masked).symlink_to("/dev/null")
    run("mke2fs", "-q", "-t", "ext4", "-d", root, image, "2G")
    shutil.rmtree(root)
    return image


def hardware(folder: Path, has_memoryless_node: bool) -> list[str]:
    """With `has_memoryless_node`, the memory of node 1 belongs to a third node that has no CPUs."""
    words = ["-machine", "q35,sata=off", "-accel", "tcg,thread=single", "-smp", "sockets=2,cores=4,threads=2", "-m", "2G"]
    words += ["-cpu", "Westmere,-hypervisor,+rdrand"]  # `ringmain tune` takes it for a physical machine.
    for node in (0, 1):
        words += ["-object", f"memory-backend-ram,id=memory{node},size=1G"]
        words += ["-device", f"pxb-pcie,id=node{node},bus=pcie.0,bus_nr={64 + 64 * node},numa_node={node}"]
    words += ["-numa", "node,nodeid=0,cpus=0-7,memdev=memory0"]
    words += ["-numa", "node,nodeid=1,cpus=8-15" + ("" if has_memoryless_node else ",memdev=memory1")]
    words += ["-numa", "node,nodeid=2,memdev=memory1"] if has_memoryless_node else []
    for slot, (name, node) in enumerate({**DRIVE_NODES, "nic": 1}.items(), 1):
        words += ["-device", f"pcie-root-port,id=slot-{name},bus=node{node},chassis={slot},io-reserve=0"]
    for name in DRIVE_NODES:
        with (folder / f"{name}.img").open("wb") as drive:
            drive.truncate(2 << 30)
        words += ["-drive", f"file={folder}/{name}.img,format=raw,if=none,id={name},cache=unsafe"]
        words += ["-device", f"nvme,serial={name},drive={name},bus=slot-{name}"]
    return [*words, "-netdev", "user,id=net,restrict=on", "-device", "vmxnet3,netdev=net,bus=slot-nic,romfile="]


class Guest:
    def __init__(self, port: socket.socket) -> None:
        port.settimeout(COMMAND_SECONDS)
        self._port = port.makefile("rwb")
        greeting = self._port.readline()  # QEMU accepts the connection long before the machine has booted.
        assert greeting.endswith(b"ready\n"), greeting

    def attempt(self, script: str) -> tuple[int, str]:
        """Runs it as root with `bash -e`, and returns its exit code and all its output."""
        self._port.write(base64.b64encode(script.encode()) + b"\n")
        self._port.flush()
        code, _, output = self._port.readline().partition(b" ")
        return int(code), base64.b64decode(output).decode(errors="replace")

    def run(self, script: str) -> str:
        code, output = self.attempt(script)
        assert code == 0, f"{script}\nexited with {code}:\n{output}"
        return output

    def drive(self, name: str) -> str:
        controller = self.run(f"grep -l '^{name} *$' /sys/class/nvme/*/serial").split("/")[4]
        return "/dev/" + self.run(f"cd /sys/class/nvme/{controller}; echo nvme*n1").strip()


@contextlib.contextmanager
def boot(system_disk: Path, kernel: str, parameters: Sequence[str] = (), has_memoryless_node: bool = False) -> Iterator[Guest]:
    """Its writes to the system disk are discarded. The kernel's output is in console.log beside that."""
    folder, files = system_disk.parent, make_kernel(kernel)
    agent = folder / "agent"
    agent.unlink(missing_ok=True)
    line = ("rw console=ttyS0 quiet mitigations=off tsc=reliable no_timer_check nowatchdog cryptomgr.notests nvme_core.multipath=N "
            "rcupdate.rcu_cpu_stall_suppress=1 " + " ".join(parameters))
    words = ["qemu-system-x86_64", "-nodefaults", "-display", "none", "-no-reboot", *hardware(folder, has_memoryless_node),
             "-drive", f"file={system_disk},format=raw,if=none,id=system,snapshot=on", "-device", "virtio-blk-pci,drive=system,bus=pcie.0",
             "-kernel", str(files / "vmlinuz"), "-initrd", str(files / "initrd"), "-append", line,
             "-serial", f"file:{folder}/console.log", "-serial", f"unix:{agent},server=on,wait=off"]
    with subprocess.Popen(words, preexec_fn=end_with_parent) as process, socket.socket(socket.AF_UNIX) as port:
        try:
            assert wait_for(lambda: port.connect_ex(str(agent)) == 0, 60), "QEMU has not started"
            yield Guest(port)
        finally:
            process.kill()
