"""Directory trees that describe the /proc and /sys of servers and cloud instances, with their distributions' defaults.

The layout of the files, the symbolic links between them and the names of interrupts follow the kernel's drivers."""

from __future__ import annotations

import os
import re
from collections.abc import Callable, Sequence
from pathlib import Path

SYSCTLS = {
    "kernel/osrelease": "6.12.1", "kernel/io_uring_disabled": "0", "kernel/numa_balancing": "1", "kernel/random/boot_id": "1",
    "vm/dirty_background_ratio": "10", "vm/dirty_background_bytes": "0", "vm/dirty_ratio": "20", "vm/dirty_bytes": "0",
    "vm/dirty_expire_centisecs": "3000", "vm/dirty_writeback_centisecs": "500", "vm/swappiness": "60", "vm/zone_reclaim_mode": "0",
    "vm/watermark_scale_factor": "10", "vm/watermark_boost_factor": "15000", "vm/stat_interval": "1", "vm/numa_stat": "1",
    "net/core/somaxconn": "4096", "net/core/rmem_max": "212992", "net/core/wmem_max": "212992", "net/core/rps_sock_flow_entries": "0",
    "net/ipv4/tcp_max_syn_backlog": "2048", "net/ipv4/tcp_rmem": "4096\t131072\t6291456", "net/ipv4/tcp_wmem": "4096\t16384\t4194304",
    "net/ipv4/tcp_slow_start_after_idle": "1", "fs/nr_open": "1048576",
}

# For each driver: the name of a queue's interrupt, and of the one that serves no queue.
IRQ_NAMES = {
    "mlx5": ("mlx5_comp{queue}@pci:{pci}", "mlx5_async0@pci:{pci}"),
    "ice": ("ice-{name}-TxRx-{queue}", "ice-{pci}:misc"),
    "ixgbe": ("{name}-TxRx-{queue}", "{name}"),
    "bnxt": ("{name}-TxRx-{queue}", ""),
    "ena": ("{name}-Tx-Rx-{queue}", "ena-mgmnt@pci:{pci}"),
    "gve": ("gve-ntfy-blk{queue}@pci:{pci}", "gve-mgmnt@pci:{pci}"),
    "virtio": ("virtio1-input.{queue}", "virtio1-config"),
}


def cpu_list(cpus: Sequence[int]) -> str:
    return ",".join(map(str, cpus))


def parse_cpus(text: str) -> set[int]:
    ranges = ([int(end) for end in part.split("-")] for part in text.strip().split(",") if part)
    return {cpu for ends in ranges for cpu in range(ends[0], ends[-1] + 1)}


class Machine:
    """CPUs are numbered as on x86: the first threads of all cores, and then their siblings."""

    def __init__(self, root: Path, nodes: int, cores_per_node: int, threads: int, is_virtual: bool = False) -> None:
        self.root, cores = root, nodes * cores_per_node
        self.cpus = list(range(cores * threads))
        self.node_cpus = [[cpu for cpu in self.cpus if cpu % cores // cores_per_node == node] for node in range(nodes)]
        self.queue_irqs: dict[str, list[int]] = {}
        self._interrupts = ["  " + " ".join(f"CPU{cpu}" for cpu in self.cpus)]
        self._mounts = ["/dev/root / ext4 rw,noatime 0 0"]
        self._functions = 0
        for name, value in SYSCTLS.items():
            self.put(f"/proc/sys/{name}", value)
        self.put("/proc/cpuinfo", "processor\t: 0\nflags\t\t: fpu tsc" + (" hypervisor lahf_lm" if is_virtual else ""))
        self.put("/proc/self/limits", "Max open files  1024  524288  files\nMax locked memory  unlimited  unlimited  bytes")
        self.put("/sys/kernel/mm/transparent_hugepage/enabled", "[always] madvise never")
        self.put("/sys/devices/virtual/workqueue/cpumask", self.mask(self.cpus))
        self.put("/sys/bus/workqueue/devices/writeback/cpumask", self.mask(self.cpus))
        self.set_clock("kvm-clock" if is_virtual else "tsc", "tsc hpet acpi_pm" + (" kvm-clock" if is_virtual else ""))
        self.put("/sys/devices/system/cpu/online", f"0-{len(self.cpus) - 1}")
        self.put("/sys/devices/system/cpu/smt/active", str(int(threads > 1)))
        for node, cpus in enumerate(self.node_cpus):
            self.put(f"/sys/devices/system/node/node{node}/cpulist", cpu_list(cpus))
        for cpu in self.cpus:
            self._add_cpu(cpu, self.cpus[cpu % cores::cores], is_virtual)
        self.put("/sys/class/net/lo/operstate", "unknown")

    def _add_cpu(self, cpu: int, siblings: list[int], is_virtual: bool) -> None:
        base = "/sys/devices/system/cpu"
        self.put(f"{base}/cpu{cpu}/topology/thread_siblings_list", cpu_list(siblings))
        self.put(f"{base}/cpu{cpu}/power/pm_qos_resume_latency_us", "0")
        if is_virtual:
            return
        self.put(f"{base}/cpufreq/policy{cpu}/scaling_governor", "powersave")
        self.put(f"{base}/cpufreq/policy{cpu}/scaling_available_governors", "performance powersave")
        for state, latency in enumerate([2, 290]):
            self.put(f"{base}/cpu{cpu}/cpuidle/state{state}/latency", str(latency))
            self.put(f"{base}/cpu{cpu}/cpuidle/state{state}/disable", "0")

    def path(self, name: str) -> Path:
        return self.root / name.lstrip("/")

    def put(self, name: str, text: str) -> None:
        self.path(name).parent.mkdir(parents=True, exist_ok=True)
        self.path(name).write_text(text + "\n")

    def link(self, name: str, target: str) -> None:
        self.path(target).mkdir(parents=True, exist_ok=True)
        self.path(name).parent.mkdir(parents=True, exist_ok=True)
        self.path(name).symlink_to(os.path.relpath(self.path(target), self.path(name).parent.resolve()))

    def get(self, name: str) -> str:
        """The value that a file stands for. A plain file keeps what is written to it, where sysfs would format it."""
        text = " ".join(self.path(name).read_text().split())
        if name.endswith(("cpumask", "ps_cpus")):
            return format(int(text.replace(",", ""), 16), "x")
        chosen = re.search(r"\[(\S+)\]", text)
        return chosen.group(1) if chosen else text

    def snapshot(self) -> dict[str, str]:
        names = ("/" + os.path.relpath(os.path.join(folder, file), self.root)
                 for top in ("proc", "sys") for folder, _, files in os.walk(self.root / top) for file in files)
        return {name: self.get(name) for name in names}

    def mask(self, cpus: Sequence[int]) -> str:
        bits = sum(1 << cpu for cpu in cpus)
        return ",".join(f"{bits >> 32 * word & 0xffffffff:08x}" for word in reversed(range((len(self.cpus) + 31) // 32)))

    def set_clock(self, current: str, available: str) -> None:
        self.put("/sys/devices/system/clocksource/clocksource0/current_clocksource", current)
        self.put("/sys/devices/system/clocksource/clocksource0/available_clocksource", available)

    def _add_function(self, node: int) -> str:
        self._functions += 1
        function = f"/sys/devices/pci0000:00/0000:{self._functions:02x}:00.0"
        self.put(f"{function}/numa_node", str(node))
        return function

    def _add_irq(self, function: str, name: str, affinity: str) -> int:
        number = 23 + len(self._interrupts)
        self._interrupts.append(f"{number:4}: " + " ".join("0" for _ in self.cpus) + f"  IR-PCI-MSIX 1-edge  {name}")
        self.put("/proc/interrupts", "\n".join([*self._interrupts, " NMI: 0  Non-maskable interrupts"]))
        self.put(f"/proc/irq/{number}/smp_affinity_list", affinity)
        self.put(f"{function}/msi_irqs/{number}", "msix")
        return number

    def add_nic(self, name: str, driver: str, node: int, queues: int, state: str = "up") -> None:
        function = device = self._add_function(node)
        if driver == "virtio":
            device += "/virtio1"
            self.put(f"{device}/features", "1101")
        self.link(f"/sys/class/net/{name}", f"{device}/net/{name}")
        self.link(f"/sys/class/net/{name}/device", device)
        self.put(f"/sys/class/net/{name}/operstate", state)
        names = [text.format(name=name, pci=function.split("/")[-1], queue="{}") for text in IRQ_NAMES[driver]]
        everywhere = f"0-{len(self.cpus) - 1}"
        if names[1]:
            self._add_irq(function, names[1], everywhere)
        self.queue_irqs[name] = [self._add_irq(function, names[0].format(queue), everywhere) for queue in range(queues)]
        for queue in range(queues):
            self.put(f"/sys/class/net/{name}/queues/rx-{queue}/rps_cpus", self.mask([]))
            self.put(f"/sys/class/net/{name}/queues/rx-{queue}/rps_flow_cnt", "0")
            self.put(f"/sys/class/net/{name}/queues/tx-{queue}/xps_cpus", self.mask([]))

    def add_drive(self, name: str, node: int) -> None:
        function = self._add_function(node)
        controller = re.match(r"nvme\d+", name)
        self.link(f"/sys/block/{name}/device", f"{function}/nvme/{controller.group()}" if controller
                  else f"{function}/host0/target0:0:0/0:0:0:0")
        for queue in range(2 if controller else 0):
            self._add_irq(function, f"{controller.group() if controller else ''}q{queue + 1}", str(queue))
        for file, value in {"scheduler": "none [mq-deadline]", "read_ahead_kb": "512", "nomerges": "0", "rq_affinity": "1",
                            "rotational": "0", "wbt_lat_usec": "2000", "nr_requests": "256"}.items():
            self.put(f"/sys/block/{name}/queue/{file}", value)

    def add_layer(self, name: str, lower: Sequence[str], alias: str = "") -> None:
        """An md array, or with an alias a device-mapper device."""
        self.put(f"/sys/block/{name}/queue/read_ahead_kb", "4096")
        for device in lower:
            self.path(f"/sys/block/{name}/slaves/{device}").mkdir(parents=True)
        if alias:
            self.put(f"/sys/block/{name}/dm/name", alias)

    def add_broker(self, pid: int, command: str, cpus: str, threads: dict[str, str]) -> None:
        """A running process. `threads` has the CPUs of each thread but the main one."""
        self.put(f"/proc/{pid}/comm", "ringmain")
        self.path(f"/proc/{pid}/cmdline").write_text(command.replace(" ", "\0") + "\0")
        self.put(f"/proc/{pid}/status", f"Name:\tringmain\nNSpid:\t{pid}\nCpus_allowed_list:\t{cpus}")
        for thread, (name, mask) in enumerate({"ringmain": cpus, **threads}.items(), pid):
            self.put(f"/proc/{pid}/task/{thread}/status", f"Name:\t{name}\nCpus_allowed_list:\t{mask}")

    def configure(self, mounts: dict[str, str]) -> None:
        """Mounts a device on each log directory, and lists them in the packaged configuration."""
        for directory, device in mounts.items():
            self._mounts.append(f"{device} {directory.replace(' ', chr(92) + '040')} xfs rw,noatime 0 0")
            self.path(directory).mkdir(parents=True)
        self.put("/proc/mounts", "\n".join(self._mounts))
        self.put("/etc/ringmain/ringmain.properties", "log.dirs=" + ",".join(f"{directory}/log" for directory in mounts))


def one_socket(root: Path) -> Machine:
    machine = Machine(root, nodes=1, cores_per_node=8, threads=2)
    machine.add_nic("eno1", "ixgbe", -1, 16)
    machine.add_nic("eno2", "bnxt", -1, 8, state="down")
    machine.add_drive("nvme0n1", -1)
    machine.add_drive("nvme1n1", -1)  # holds no log directory
    machine.configure({"/data one": "/dev/nvme0n1p2"})
    return machine


def two_sockets(root: Path) -> Machine:
    machine = Machine(root, nodes=2, cores_per_node=10, threads=2)
    machine.add_nic("enp1s0np0", "mlx5", 0, 20)
    machine.add_nic("enp130s0f0", "ice", 1, 4)
    machine.add_drive("nvme0n1", 0)
    machine.add_drive("nvme1n1", 1)
    machine.configure({"/nvme0": "/dev/nvme0n1", "/nvme1": "/dev/nvme1n1"})
    return machine


def luks_on_lvm_on_raid(root: Path) -> Machine:
    machine = Machine(root, nodes=4, cores_per_node=4, threads=1)
    machine.add_nic("ens1f0np0", "bnxt", 2, 4)
    for name in ("nvme0n1", "nvme10n1", "sda"):
        machine.add_drive(name, 2)
    machine.add_layer("md127", ["nvme0n1p1", "nvme10n1p1", "sda1"])
    machine.add_layer("dm-0", ["md127"], alias="vg-data")
    machine.add_layer("dm-1", ["dm-0"], alias="data_crypt")
    machine.configure({"/data": "/dev/mapper/data_crypt"})
    return machine


def multipath_nvme(root: Path) -> Machine:
    machine = Machine(root, nodes=1, cores_per_node=4, threads=1)
    machine.add_drive("nvme0c0n1", 0)
    machine.add_drive("nvme0c1n1", 0)
    machine.add_layer("nvme0n1", [])
    machine.configure({"/data": "/dev/nvme0n1"})
    return machine


def aws_nitro(root: Path) -> Machine:
    machine = Machine(root, nodes=1, cores_per_node=24, threads=2, is_virtual=True)
    machine.add_nic("ens5", "ena", -1, 8)
    machine.add_drive("nvme1n1", -1)
    machine.configure({"/data": "/dev/nvme1n1"})
    return machine


def aws_graviton(root: Path) -> Machine:
    machine = Machine(root, nodes=1, cores_per_node=8, threads=1, is_virtual=True)
    machine.put("/proc/cpuinfo", "processor\t: 0\nFeatures\t: fp asimd")
    machine.put("/sys/class/dmi/id/sys_vendor", "Amazon EC2")
    machine.put("/sys/class/dmi/id/product_name", "i4g.2xlarge")
    machine.set_clock("arch_sys_counter", "arch_sys_counter")
    machine.add_nic("ens5", "ena", -1, 8)
    machine.add_drive("nvme1n1", -1)
    machine.configure({"/data": "/dev/nvme1n1"})
    return machine


def google_cloud(root: Path) -> Machine:
    machine = Machine(root, nodes=2, cores_per_node=4, threads=2, is_virtual=True)
    machine.add_nic("ens3", "gve", -1, 16)
    machine.add_drive("nvme0n1", -1)
    machine.add_drive("nvme0n2", -1)
    machine.add_layer("md0", ["nvme0n1", "nvme0n2"])
    machine.configure({"/data": "/dev/md0"})
    return machine


def small_guest(root: Path) -> Machine:
    machine = Machine(root, nodes=1, cores_per_node=4, threads=1, is_virtual=True)
    machine.set_clock("hpet", "kvm-clock hpet")
    machine.add_nic("eth0", "virtio", -1, 1)
    machine.add_drive("sdb", -1)
    machine.configure({"/data": "/dev/sdb1"})
    return machine


# With the profile that `auto` must pick.
MACHINES: dict[Callable[[Path], Machine], str] = {
    one_socket: "server", two_sockets: "numa", luks_on_lvm_on_raid: "numa", multipath_nvme: "server",
    aws_nitro: "vm", aws_graviton: "vm", google_cloud: "vm", small_guest: "vm",
}
