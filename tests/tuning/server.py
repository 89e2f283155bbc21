#!/usr/bin/env python3
"""The systemd units on an emulated server with two sockets (guest.py). Threads, memory and interrupts are checked in the kernel's own
files, and not by what Ringmain reports. It needs root. usage: server.py BINARY [TEST]..."""

from __future__ import annotations

import json
import os
import re
import shutil
import sys
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2]))

from tests.harness.nodes import wait_for
from tests.tuning import guest
from tests.tuning.guest import NODE_CPUS, Guest
from tests.tuning.machines import parse_cpus
from tests.tuning.support import binary, check, results, run_tests

CONFIG = "/etc/ringmain/ringmain.properties"
CLUSTER_ID, PATIENCE_SECONDS = "c2VydmVyLWluLWEtZ3Vlcw", 180


@dataclass(frozen=True)
class Thread:
    name: str
    cpus: frozenset[int]
    policy: str


class Service:
    def __init__(self, machine: Guest, unit: str = "ringmain", port: int = 9092) -> None:
        self.machine, self.unit, self.port, self.topic_count = machine, unit, port, 0

    def restart(self, drop_in: str = "") -> None:
        folder = f"/etc/systemd/system/{self.unit}.service.d"
        self.machine.run(f"mkdir -p {folder}; printf '[Service]\\n%s\\n' '{drop_in}' >{folder}/test.conf; systemctl daemon-reload\n"
                         f"systemctl restart {self.unit} || {{ journalctl -u {self.unit} -n 20; exit 1; }}")

    def pid(self) -> int:
        return int(self.machine.run(f"systemctl show --value -p MainPID {self.unit}"))

    def log(self) -> str:
        return self.machine.run(f"journalctl --sync; journalctl -o cat _PID={self.pid()}")

    def threads(self) -> list[Thread]:
        """Without the main thread, which only waits."""
        script = f"""cd /proc/{self.pid()}/task
            for task in *; do
                [ $task != {self.pid()} ] && read -r name <$task/comm && read -r _ policy _ <$task/numa_maps || continue
                echo $name $policy $(grep Cpus_allowed_list $task/status)
            done 2>/dev/null"""
        lines = (line.split() for line in self.machine.run(script).splitlines())
        return [Thread(words[0], frozenset(parse_cpus(words[3])), words[1]) for words in lines if len(words) == 4]

    def masks(self) -> dict[str, frozenset[int]]:
        """By role. The threads named file-calls are part of their shards."""
        masks: dict[str, frozenset[int]] = {}
        for thread in (thread for thread in self.threads() if thread.name != "file-calls"):
            role = thread.name if re.fullmatch(r"shard-\d+|control", thread.name) else "helpers"
            masks[role] = masks.get(role, frozenset()) | thread.cpus
        return masks

    def serves(self) -> bool:
        """A new topic on all shards, for which they start threads."""
        self.topic_count += 1
        topic, at = f"topic-{self.topic_count}-{self.pid()}", f"--bootstrap 127.0.0.1:{self.port}"
        code, output = self.machine.attempt(f"ringmain topic create {topic} --partitions 12 {at} >/dev/null\n"
                                            f"for partition in 0 1 2 3; do seq 25 | ringmain produce {topic} --partition $partition {at}; done\n"
                                            f"ringmain consume {topic} --beginning --count 100 {at} | wc -l")
        return check(f"{self.unit} serves", code == 0 and output.split()[-1] == "100", output)


def cores_of(cpus: frozenset[int] | set[int]) -> set[int]:
    return {cpu // 2 for cpu in cpus}


def shard_cpus(masks: dict[str, frozenset[int]]) -> set[int]:
    return {cpu for role, cpus in masks.items() if role.startswith("shard-") for cpu in cpus}


def eventually(is_true: Callable[[], bool]) -> bool:
    return wait_for(is_true, PATIENCE_SECONDS, 1)


def findings(machine: Guest, setting: str) -> list[dict[str, str]]:
    return [found for found in json.loads(machine.attempt("ringmain tune check --json")[1])["findings"] if found["setting"] == setting]


def expect_approval(machine: Guest, *settings: str) -> None:
    for setting in settings:
        found = findings(machine, setting)
        check(f"tune check approves of {setting}", found and all(each["level"] == "ok" for each in found), found)


def expect_pinned(service: Service, per_node: list[int]) -> dict[str, frozenset[int]]:
    masks = service.masks()
    shards = shard_cpus(masks)
    check(f"{service.unit} has {per_node} shards on the nodes, each on one CPU",
          [len(shards & cpus) for cpus in NODE_CPUS] == per_node and len(masks) == sum(per_node) + 2 and len(masks["control"]) == 1, masks)
    check("no helper thread is on a data shard's CPU", not masks["helpers"] & shards, masks)
    return masks


def expect_dedicated_control_core(masks: dict[str, frozenset[int]]) -> None:
    check("the control shard has its core to itself", not cores_of(masks["control"]) & cores_of(shard_cpus(masks) | masks["helpers"]), masks)


def nic_interrupts(machine: Guest) -> list[int]:
    """How many each CPU has had."""
    rows = [line.split()[1:17] for line in machine.run("grep eth0 /proc/interrupts").splitlines()]
    return [sum(map(int, column)) for column in zip(*rows, strict=True)]


def cpus_that_the_nic_interrupts(machine: Guest) -> set[int]:
    """The first interrupt after a change may still go to the old CPU."""
    traffic = "for host in 2 3 4; do busybox arping -c 2 -w 2 -I eth0 10.0.2.$host || true; done"
    machine.run(traffic)
    before = nic_interrupts(machine)
    machine.run(traffic)
    seen = {cpu for cpu, count in enumerate(nic_interrupts(machine)) if count > before[cpu]}
    check("the NIC has had interrupts", seen)
    lists = machine.run("for irq in $(grep eth0 /proc/interrupts | cut -d: -f1); do cat /proc/irq/$irq/smp_affinity_list; done")
    return seen.union(*map(parse_cpus, lists.split()))


def prepare(machine: Guest, mounts: dict[str, str]) -> None:
    """A mount point with several drives gets a RAID 0 of them."""
    machine.run("ip address add 10.0.2.15/24 dev eth0; ip link set eth0 up")
    for point, names in mounts.items():
        drives = [machine.drive(name) for name in names]
        device = drives[0] if len(drives) == 1 else "/dev/md0"
        if len(drives) > 1:
            machine.run(f"mdadm --create {device} --run --level=0 --raid-devices={len(drives)} {' '.join(drives)}")
        machine.run(f"mkfs.xfs -q {device}; mkdir {point}; mount -o noatime {device} {point}; install -d -o ringmain {point}/log")


def hold_connection(machine: Guest) -> None:
    """A broker without connections looks at its CPUs only every ten seconds."""
    machine.run("systemd-run --quiet bash -c 'exec 3<>/dev/tcp/127.0.0.1/9092; cat <&3'")


# ---- the plan ----


def striped_volume_uses_both_sockets(machine: Guest, service: Service) -> None:
    machine.run("ringmain setup --log-dirs /data/log")
    service.restart()
    service.serves()
    masks = expect_pinned(service, [5, 7])
    expect_dedicated_control_core(masks)
    check("the shards have all seven other cores", len(cores_of(shard_cpus(masks))) == 7, masks)

    machine.run(f"echo ringmain.shards=4 >>{CONFIG}")
    check("tune check sees that a restart is due", [found["level"] for found in findings(machine, "threads")] == ["change"])
    service.restart()
    service.serves()
    masks = expect_pinned(service, [2, 2])
    expect_dedicated_control_core(masks)
    check("four shards have four cores, which no helper shares",
          len(cores_of(shard_cpus(masks))) == 4 and not cores_of(shard_cpus(masks)) & cores_of(masks["helpers"]), masks)
    check("io_uring's workers are among the helpers", any(thread.name.startswith("iou-wrk") for thread in service.threads()))
    plan = json.loads(machine.run("ringmain tune layout --json"))
    check("tune layout has the same roles", [{cpu["cpu"] for cpu in plan["cpus"] if cpu["role"] == role} for role in
                                             ("data_shard", "control_shard", "helper")] == [shard_cpus(masks), masks["control"], masks["helpers"]])


def memory_is_on_the_node_of_its_shard(machine: Guest, service: Service) -> None:
    for thread in (thread for thread in service.threads() if thread.name.startswith(("shard-", "control", "slow-lane", "write-lane"))):
        check(f"{thread.name} prefers its node", thread.cpus <= NODE_CPUS[int(thread.policy.removeprefix("prefer:"))], thread)
    mappings = machine.run(f"cat /proc/{service.pid()}/numa_maps").splitlines()
    for node in (0, 1):
        pages = {found for line in mappings if f" prefer:{node} " in line for found in re.findall(r" N(\d)=", line)}
        check(f"the memory of node {node}'s shards is there", pages == {str(node)}, pages)


def interrupts_avoid_the_shards(machine: Guest, service: Service) -> None:
    masks = service.masks()
    taken = cores_of(shard_cpus(masks) | masks["control"])
    machine.run("for irq in $(grep eth0 /proc/interrupts | cut -d: -f1); do echo 8 >/proc/irq/$irq/smp_affinity_list; done")
    check("tune check finds them on a shard's core", [found["level"] for found in findings(machine, "eth0")] == ["change"])
    for profile in ("latency", "auto"):
        machine.run(f"ringmain tune apply --profile {profile}")
        cpus = cpus_that_the_nic_interrupts(machine)
        check(f"with {profile} they are on free cores of the NIC's node", cpus <= NODE_CPUS[1] and not cores_of(cpus) & taken, (cpus, masks))
        expect_approval(machine, "eth0", "threads")
    machine.run("ringmain tune undo; systemctl start irqbalance")
    advice = re.search(r"Set (IRQBALANCE_BANNED_CPULIST=\S+) in (\S+)", str(findings(machine, "eth0")))
    if check("tune check says what irqbalance needs", advice, findings(machine, "eth0")) and advice:
        machine.run(f"echo {advice[1]} >>{advice[2]}; systemctl restart irqbalance")
        check("irqbalance then avoids the shards", eventually(lambda: not cores_of(cpus_that_the_nic_interrupts(machine)) & taken))
        expect_approval(machine, "eth0")
    machine.run("systemctl stop irqbalance")


def instances_stay_on_their_nodes(machine: Guest, memory: list[str]) -> None:
    """The tuner runs before them, as at a boot."""
    services = [Service(machine, f"ringmain@{node}", 9100 + node) for node in (0, 1)]
    for node in (0, 1):
        settings = f"log.dirs=/nvme{node}/log listeners=PLAINTEXT://127.0.0.1:{9100 + node} ringmain.metrics.enable=false ringmain.shards=2"
        machine.run(f"printf '%s\\n' {settings} >/etc/ringmain/ringmain-{node}.properties")
    machine.run("systemctl stop ringmain; systemctl enable ringmain@0 ringmain@1\n"
                "systemctl set-property --runtime ringmain-tune AllowedCPUs=0 CPUQuota=100%; systemctl start ringmain-tune")
    taken: set[int] = set()
    for node, service in enumerate(services):
        drive = machine.drive("cd"[node]).removeprefix("/dev/")
        check(f"the drive of {service.unit} is tuned", machine.run(f"cat /sys/block/{drive}/queue/rq_affinity") == "2\n")
        service.restart(f"ReadWritePaths=/nvme{node}/log")
        service.serves()
        masks = expect_pinned(service, [2 - 2 * node, 2 * node])
        check("all its threads are on its node", all(cpus <= NODE_CPUS[node] for cpus in masks.values()), masks)
        check("its log says where its memory is", f'memory="{memory[node]}' in service.log(), service.log())
        taken |= cores_of(shard_cpus(masks) | masks["control"])
    check("interrupts avoid the shards of both", not cores_of(cpus_that_the_nic_interrupts(machine)) & taken)
    expect_approval(machine, "eth0", "threads")


# ---- changes under a running broker ----


def another_service_resets_the_affinity(machine: Guest, service: Service) -> None:
    """Linux 6.1 resets every thread when systemd enables the cpuset controller for a slice, and again when it disables it."""
    service.restart("CPUAffinity=0-3 8-11")
    service.serves()
    hold_connection(machine)
    masks = service.masks()
    check("the broker keeps to CPUAffinity=", all(cpus <= parse_cpus("0-3,8-11") for cpus in masks.values()), masks)
    machine.run("systemd-run --quiet --unit=other -p AllowedCPUs=0 sleep infinity")
    check("the reset is logged", eventually(lambda: "affinity was reset" in service.log()), service.log())
    check("all threads return", eventually(lambda: service.masks() == masks), (service.masks(), masks))
    service.serves()
    expect_approval(machine, "threads")
    check("it was logged once, and is no warning", service.log().count("affinity was reset") == 1 and "level=warn" not in service.log(),
          service.log())
    machine.run(f"taskset --all-tasks --pid --cpu-list 0-3 {service.pid()}")
    check("taskset is logged", eventually(lambda: "some threads are unpinned" in service.log()), service.log())
    narrowed = service.masks()
    machine.run("systemctl stop other; echo -cpuset >/sys/fs/cgroup/system.slice/cgroup.subtree_control")
    check("a reset does not undo taskset", eventually(lambda: service.log().count("affinity was reset") > 1 and service.masks() == narrowed),
          (service.masks(), service.log()))
    machine.run(f"taskset --all-tasks --pid --cpu-list 0-15 {service.pid()}")
    check("taskset with all CPUs does", eventually(lambda: service.masks() == masks), (service.masks(), service.log()))


def the_cpuset_shrinks_and_a_cpu_goes_offline(machine: Guest, service: Service) -> None:
    service.restart()
    service.serves()
    hold_connection(machine)
    masks = service.masks()
    left = frozenset(shard_cpus(masks) - masks["shard-0"])
    machine.run(f"systemctl set-property --runtime ringmain AllowedCPUs={','.join(map(str, left))}")
    check("the loss is logged", eventually(lambda: "some threads are unpinned" in service.log()), service.log())
    service.serves()
    unpinned = dict.fromkeys(("shard-0", "control", "helpers"), left)
    check("the other shards stay pinned", eventually(lambda: service.masks() == masks | unpinned), (service.masks(), masks))
    machine.run("systemctl set-property --runtime ringmain AllowedCPUs=0-15")
    check("the layout returns with the cpuset", eventually(lambda: service.masks() == masks), (service.masks(), masks))
    online = f"/sys/devices/system/cpu/cpu{min(masks['shard-1'])}/online"
    machine.run(f"echo 0 >{online}")
    check("an offline CPU is logged", eventually(lambda: service.log().count("some threads are unpinned") == 2), service.log())
    service.serves()
    machine.run(f"echo 1 >{online}")
    check("the layout returns with the CPU", eventually(lambda: service.masks() == masks), (service.masks(), masks))
    machine.run(f"taskset --pid --cpu-list {min(left)} {service.pid()}")
    check("all threads then follow taskset", eventually(lambda: set(service.masks().values()) == {frozenset([min(left)])}), service.masks())
    machine.run("rm -r /run/systemd/system.control; systemctl daemon-reload")


def names_are_resolved_without_the_helper_cpus(machine: Guest) -> None:
    """The controller moves to another address under the same name, while the broker's cpuset has only the CPUs of its data shards."""
    common = "controller.quorum.voters=1@quorum:9193 controller.listener.names=CONTROLLER ringmain.metrics.enable=false"

    def start(unit: str, settings: str, cpus: str) -> None:
        machine.run(f"printf '%s\\n' {common} log.dirs=/var/{unit} {settings} >/run/{unit}.properties\n"
                    f"[ -e /var/{unit} ] || ringmain format --cluster-id {CLUSTER_ID} --config /run/{unit}.properties\n"
                    f"systemd-run --quiet --collect --unit={unit} -p AllowedCPUs={cpus} ringmain start /run/{unit}.properties")

    def start_controller(address: str) -> None:
        machine.run(f"sed -i /quorum/d /etc/hosts; echo {address} quorum >>/etc/hosts")
        start("controller", f"process.roles=controller node.id=1 ringmain.shards=1 listeners=CONTROLLER://{address}:9193", "8-11")

    def creates(topic: str) -> bool:
        return machine.attempt(f"ringmain topic create {topic} --if-not-exists --bootstrap 127.0.0.1:9192 --timeout 5000")[0] == 0

    start_controller("127.0.0.2")
    start("broker", "process.roles=broker node.id=2 ringmain.shards=2 listeners=PLAINTEXT://127.0.0.1:9192", "0-3")
    check("the cluster works", eventually(lambda: creates("before")), machine.run("journalctl -u broker -u controller -n 30"))
    shards = ",".join(map(str, shard_cpus(Service(machine, "broker").masks())))
    machine.run(f"systemctl set-property --runtime broker AllowedCPUs={shards}; systemctl stop controller")
    start_controller("127.0.0.3")
    check("the broker finds the controller again", eventually(lambda: creates("after")), machine.run("journalctl -u broker -n 30"))
    machine.run("systemctl stop broker controller")


def isolated_cpus_are_used_as_advised(machine: Guest, service: Service, isolated: set[int]) -> None:
    machine.run("ringmain setup --log-dirs /data/log")
    service.restart()
    check("the log names the unused CPUs", "isolated CPUs are outside the affinity mask" in service.log(), service.log())
    advice = re.search(r"set (CPUAffinity=\S+) ", str(findings(machine, "isolcpus")))
    if not check("tune check says how to use them", advice, findings(machine, "isolcpus")) or not advice:
        return
    service.restart(advice[1])
    service.serves()
    masks = service.masks()
    check("the shards have the isolated CPUs, and the helpers the others",
          shard_cpus(masks) | masks["control"] <= isolated and len(shard_cpus(masks)) == 10 and not masks["helpers"] & isolated, masks)
    expect_dedicated_control_core(masks)
    check("tune check has nothing more to say about them", findings(machine, "isolcpus") == [])
    expect_approval(machine, "threads")


def io_uring_is_enabled_as_advised(machine: Guest, service: Service) -> None:
    machine.run("sysctl -w kernel.io_uring_disabled=2")
    service.restart()
    service.serves()
    advice = re.search(r"level=warn .*using epoll.*run `(sysctl [^`]+)`", service.log())
    if check("the service starts on epoll, and says how to enable io_uring", advice, service.log()) and advice:
        check("tune check does not name root's group", "io_uring_group=0" not in machine.attempt("ringmain tune check")[1])
        machine.run(advice[1])
        for user in ("root", "nobody"):
            report = machine.attempt(f"setpriv --reuid {user} --regid $(id -g {user}) --clear-groups ringmain tune check")[1]
            check(f"{user} is not told to change the sysctl again", "sysctl -w kernel.io_uring" not in report, report)
        check("tune check asks for a restart", "Restart it" in str(findings(machine, "ringmain.io.backend")))
        service.restart()
        check("and then no longer", findings(machine, "ringmain.io.backend") == [])
        check("it then uses io_uring", "backend=io_uring" in service.log() and "level=warn" not in service.log(), service.log())


# ---- the machines ----


def on_linux_6_1(folder: Path) -> None:
    with guest.boot(guest.make_system_disk(binary, folder), "6.1") as machine:
        prepare(machine, {"/data": "ab", "/nvme0": "c", "/nvme1": "d"})
        service = Service(machine)
        striped_volume_uses_both_sockets(machine, service)
        memory_is_on_the_node_of_its_shard(machine, service)
        interrupts_avoid_the_shards(machine, service)
        another_service_resets_the_affinity(machine, service)
        the_cpuset_shrinks_and_a_cpu_goes_offline(machine, service)
        instances_stay_on_their_nodes(machine, ["preferred", "preferred"])


def on_linux_6_12_with_a_node_without_memory(folder: Path) -> None:
    with guest.boot(guest.make_system_disk(binary, folder), "6.12", has_memoryless_node=True) as machine:
        prepare(machine, {"/data": "ab", "/nvme0": "c", "/nvme1": "d"})
        machine.run(f"ringmain setup --log-dirs /data/log; echo ringmain.shards=4 >>{CONFIG}")
        service = Service(machine)
        io_uring_is_enabled_as_advised(machine, service)
        the_cpuset_shrinks_and_a_cpu_goes_offline(machine, service)
        names_are_resolved_without_the_helper_cpus(machine)
        instances_stay_on_their_nodes(machine, ["preferred", "not placed: the node has no memory"])


def on_linux_6_12_with_isolated_cpus(folder: Path) -> None:
    with guest.boot(guest.make_system_disk(binary, folder), "6.12", ["isolcpus=2-7,10-15"]) as machine:
        prepare(machine, {"/data": "ab"})
        isolated_cpus_are_used_as_advised(machine, Service(machine), parse_cpus("2-7,10-15"))


if __name__ == "__main__":
    if os.geteuid() != 0 or os.uname().machine != "x86_64" or not all(map(shutil.which, guest.PROGRAMS)):
        results.skip("the emulated server", f"it needs x86-64, root and {', '.join(guest.PROGRAMS)}")
        sys.exit(results.finish())
    sys.exit(run_tests(__doc__, [], [on_linux_6_1, on_linux_6_12_with_a_node_without_memory, on_linux_6_12_with_isolated_cpus]))
