#!/usr/bin/env python3
"""`ringmain tune` on described machines, and the layout of a real broker. usage: tune.py BINARY [TEST]...

Every command gets --root, so the machine that runs the tests is never changed."""

from __future__ import annotations

import configparser
import contextlib
import json
import os
import re
import resource
import shutil
import signal
import subprocess
import sys
import tempfile
import urllib.request
from pathlib import Path

REPOSITORY = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(REPOSITORY))

from tests.harness.broker import Broker
from tests.tuning import machines
from tests.tuning.machines import Machine
from tests.tuning.support import (
    binary,
    check,
    command,
    expect,
    expect_unchanged,
    expect_values,
    irq_cpus,
    query,
    results,
    run_tests,
    tune,
    wait_until,
)

SWAPPINESS = "/proc/sys/vm/swappiness"


def profile_file(machine: Machine, text: str | bytes) -> str:
    path = machine.root / "own.profile"
    path.write_bytes(text.encode() if isinstance(text, str) else text)
    return str(path)


def every_machine_is_tuned_and_restored(folder: Path) -> None:
    for make, profile in machines.MACHINES.items():
        machine = make(folder / make.__name__)
        before = machine.snapshot()
        check(f"auto picks {profile} for {make.__name__}", query(machine, "list")["auto"] == profile)
        expect(machine, 1, "CHANGE  vm.swappiness = 60", "check")
        expect(machine, 0, "set   vm.swappiness: 60 -> 1", "apply", "--dry-run")
        expect_unchanged("reading", machine, before)
        expect(machine, 0, "Changed ", "apply")
        expect(machine, 0, ", 0 to change, 0 that keep", "check")
        check("a second apply changes nothing", query(machine, "apply")["results"] == [])
        expect(machine, 0, "pm_qos_resume_latency_us", "apply", "--profile", "latency")
        expect(machine, 0, "compared with the profile latency", "check")
        expect(machine, 0, "0 of ", "drift")
        expect(machine, 0, "Restored ", "undo")
        expect_unchanged("undo", machine, before)
        expect(machine, 0, "No profile has been applied", "undo")


def only_the_devices_in_use_are_tuned(folder: Path) -> None:
    machine = machines.one_socket(folder)
    expect(machine, 0, "tune measure wbt_lat_usec", "apply")
    check("the queues interrupt the two CPUs without a shard in turn", irq_cpus(machine, "eno1") == [13, 14] * 8)
    expect_values(machine, {
        "/sys/block/nvme0n1/queue/scheduler": "none", "/sys/block/nvme0n1/queue/rq_affinity": "2",
        "/sys/block/nvme0n1/queue/wbt_lat_usec": "2000", "/sys/block/nvme1n1/queue/scheduler": "mq-deadline",
        "/sys/devices/system/cpu/cpufreq/policy15/scaling_governor": "performance",
        "/sys/devices/system/cpu/cpu9/cpuidle/state1/disable": "1", "/sys/devices/system/cpu/cpu9/cpuidle/state0/disable": "0",
        f"/proc/irq/{machine.queue_irqs['eno1'][0] - 1}/smp_affinity_list": "0-15",
        f"/proc/irq/{machine.queue_irqs['eno2'][0]}/smp_affinity_list": "0-15"})


def drives_are_found_in_a_configuration_that_the_start_completes(folder: Path) -> None:
    machine = machines.two_sockets(folder)
    machine.put("/etc/ringmain/ringmain.properties", "log.dirs=/nvme1\nprocess.roles=broker\nnum.partitions=${env:PARTITIONS}")
    expect(machine, 0, "Changed", "apply")
    expect_values(machine, {"/sys/block/nvme1n1/queue/scheduler": "none", "/sys/block/nvme0n1/queue/scheduler": "mq-deadline"})


def drive_of_the_metadata_log_is_checked_too(folder: Path) -> None:
    machine = machines.two_sockets(folder)
    machine.put("/etc/ringmain/ringmain.properties", "log.dirs=/nvme1\nmetadata.log.dir=/scratch/metadata")
    machine.put("/proc/mounts", (machine.root / "proc/mounts").read_text() + "\ntmpfs /scratch tmpfs rw 0 0")
    expect(machine, 2, "/scratch/metadata is on tmpfs", "check")


def interrupts_and_shards_stay_on_their_node(folder: Path) -> None:
    machine = machines.two_sockets(folder)
    layout = query(machine, "check")["layout"]
    check("each node has shards and helper CPUs",
          [(node["node"], node["shard_cpus"], node["helper_cpus"]) for node in layout["nodes"]]
          == [(0, "0-8,20-25", "26-28"), (1, "10-19,30-35", "36-39")], layout)
    expect(machine, 1, "Layout of node1: data shards on CPUs 10-12 (3)", "check", "--shards", "3", "--data", "/nvme1")
    expect(machine, 0, "Changed", "apply")
    check("mlx5 interrupts the CPUs of node 0 that have no shard", set(irq_cpus(machine, "enp1s0np0")) == {26, 27, 28})
    check("ice interrupts node 1", set(irq_cpus(machine, "enp130s0f0")) < set(machine.node_cpus[1]))
    expect_values(machine, {"/sys/class/net/enp130s0f0/queues/rx-3/rps_cpus": "f000000000",
                            "/sys/class/net/enp1s0np0/queues/rx-3/rps_cpus": "0"})
    expect(machine, 0, "Changed", "apply", "--profile", "latency")
    check("latency uses the helper CPUs", set(irq_cpus(machine, "enp130s0f0")) == {36, 37, 38, 39})
    expect_values(machine, {"/sys/devices/virtual/workqueue/cpumask": "f01c000000"})
    expect(machine, 0, "restored  vm.stat_interval: 10 -> 1", "apply", "--profile", "auto")
    machine.put("/proc/self/cgroup", "0::/pod")
    machine.put("/sys/fs/cgroup/pod/cpu.max", "400000 100000")
    expect(machine, 0, "Changed", "apply")
    check("without pinned threads, mlx5 interrupts every CPU of node 0 once", sorted(irq_cpus(machine, "enp1s0np0")) == machine.node_cpus[0])
    expect(machine, 0, "3 data shards, not pinned because the cgroup has a CPU quota", "check")


def drives_are_found_behind_other_devices(folder: Path) -> None:
    machine = machines.luks_on_lvm_on_raid(folder / "stack")
    expect(machine, 1, "is on dm-1, which is stored on nvme0n1, nvme10n1, sda", "check")
    expect(machine, 1, "CPUAffinity=8-11 NUMAPolicy=bind NUMAMask=2", "check")
    expect(machine, 0, "Changed", "apply")
    expect_values(machine, {"/sys/block/nvme10n1/queue/nomerges": "1", "/sys/block/sda/queue/scheduler": "none",
                            "/sys/block/sda/queue/nomerges": "0", "/sys/block/dm-1/queue/read_ahead_kb": "128"})
    machine = machines.multipath_nvme(folder / "multipath")
    expect(machine, 0, "Changed", "apply")
    expect_values(machine, {"/sys/block/nvme0c1n1/queue/scheduler": "none", "/sys/block/nvme0n1/queue/read_ahead_kb": "128"})


def cloud_instances_steer_packets(folder: Path) -> None:
    machine = machines.aws_nitro(folder / "aws")
    expect(machine, 0, "Changed", "apply")
    expect_values(machine, {"/sys/class/net/ens5/queues/rx-7/rps_cpus": "7ffe00000000",
                            "/sys/class/net/ens5/queues/rx-7/rps_flow_cnt": "4096",
                            "/sys/class/net/ens5/queues/tx-1/xps_cpus": "20202020202"})
    check("a mask has a comma every 32 CPUs", machine.path("/sys/class/net/ens5/queues/rx-0/rps_cpus").read_text() == "7ffe,00000000\n")
    machine = machines.google_cloud(folder / "google")
    expect(machine, 0, "flow steering is not needed", "apply")
    machine = machines.small_guest(folder / "guest")
    expect(machine, 0, "current_clocksource: hpet -> kvm-clock", "apply")


def what_others_control_is_left_alone(folder: Path) -> None:
    machine = machines.one_socket(folder)
    machine.put("/proc/812/comm", "irqbalance")
    machine.put("/proc/sys/vm/dirty_ratio", "0")
    machine.put("/proc/sys/vm/dirty_bytes", "1073741824")
    machine.put("/proc/sys/net/core/somaxconn", "65535")
    expect(machine, 0, "irqbalance is running", "apply", "--profile", "server")
    expect_values(machine, {f"/proc/irq/{machine.queue_irqs['eno1'][0]}/smp_affinity_list": "0-15",
                            "/proc/sys/vm/dirty_ratio": "0", "/proc/sys/net/core/somaxconn": "65535"})
    machine.put(SWAPPINESS, "30")
    shutil.rmtree(machine.path("/sys/block/nvme0n1"))
    expect(machine, 1, "drifted   vm.swappiness: was set to 1, is now 30", "drift")
    check("check counts the drift", query(machine, "check")["drift"] == 1)
    expect(machine, 0, "/sys/block/nvme0n1/queue/scheduler no longer exists", "undo")
    expect_values(machine, {SWAPPINESS: "30", "/proc/sys/vm/dirty_expire_centisecs": "3000"})


def no_limit_is_lowered_and_rotational_disks_keep_their_scheduler(folder: Path) -> None:
    machine = machines.small_guest(folder)
    kept = {"/proc/sys/fs/nr_open": "1073741816", "/proc/sys/vm/dirty_ratio": "60", "/proc/sys/net/ipv4/tcp_rmem": "4096 131072 33554432"}
    for name, value in (kept | {"/proc/sys/net/ipv4/tcp_wmem": "8192 262144 4194304", "/sys/block/sdb/queue/rotational": "1"}).items():
        machine.put(name, value)
    wanted = kept | {"/proc/sys/net/ipv4/tcp_wmem": "8192 262144 16777216"}
    for kind in ("sysctl", "tuned", "sh"):
        text = tune(machine, "print", "--as", kind).stdout.replace(" = ", "=").replace("'", "")
        check(f"print --as {kind} keeps higher limits and the scheduler", "sdb/queue/scheduler" not in text and all(
            f"{name.removeprefix('/proc/sys/').replace('/', '.')}={value}\n" in text for name, value in wanted.items()), text)
    expect(machine, 0, 'ATTR{queue/rotational}=="0", ATTR{queue/scheduler}="none"', "print", "--as", "udev")
    own = profile_file(machine, "/sys/block/{drive}/queue/nr_requests = 64 or more")
    check("udev gets no lower bound", "ATTR" not in tune(machine, "print", "--as", "udev", "--profile", own).stdout)
    shipped = (REPOSITORY / "tuning/ringmain.sysctl").read_text()
    check("the shipped file sets no limit", not re.search(r"^-?(fs\.|net\..*(mem|max)|vm.dirty_ratio)", shipped, re.M))
    expect(machine, 0, "A rotational disk needs its I/O scheduler", "apply")
    expect_values(machine, wanted | {"/sys/block/sdb/queue/scheduler": "mq-deadline"})


def io_uring_is_not_opened_to_more_users(folder: Path) -> None:
    machine, setting = machines.small_guest(folder), "/proc/sys/kernel/io_uring_disabled"
    for value in ("2", "1"):
        machine.put(setting, value)
        expect(machine, 0, "", "apply")
        expect_values(machine, {setting: value})
        expect(machine, 1, "kernel.io_uring_disabled=1 kernel.io_uring_group=", "check")
    own = profile_file(machine, "log.dirs=/data/log\nringmain.io.backend=io_uring")
    expect(machine, 2, "BROKEN  io_uring is allowed only for the group", "check", "--config", own)
    for kind in ("sysctl", "tuned", "sh"):
        check(f"print --as {kind} leaves io_uring alone", "io_uring" not in tune(machine, "print", "--as", kind).stdout)
    machine.put("/proc/sys/kernel/io_uring_group", "70")
    machine.put("/proc/self/status", "Gid:\t1000\t1000\t1000\t1000\nGroups:\t27 70")
    expect(machine, 0, "allowed for the broker's user", "check")
    machine.put("/etc/passwd", "root:x:0:0::/root:/bin/sh\nringmain:x:70:990::/var/lib/ringmain:/usr/sbin/nologin")
    machine.put("/etc/group", "ringmain:x:990:\nrings:x:70:ringmain-rest")
    expect(machine, 1, "usermod -a -G 70 ringmain", "check")
    machine.put("/proc/sys/kernel/io_uring_group", "0")
    expect(machine, 1, "kernel.io_uring_group=$(id -g ringmain)", "check")
    machine.put("/proc/sys/kernel/io_uring_group", "70")
    machine.put("/etc/group", "ringmain:x:990:\nrings:x:70:other,ringmain")
    expect(machine, 0, "allowed for the broker's user", "check")
    machine.put("/proc/sys/kernel/io_uring_group", "990")
    expect(machine, 0, "allowed for the broker's user", "check")
    machine.put("/etc/ringmain/ringmain.properties", "ringmain.shards=x")
    expect(machine, 1, "Its log directories were not checked", "check")


def a_bad_profile_changes_nothing(folder: Path) -> None:
    machine = machines.small_guest(folder)
    before = machine.snapshot()
    for line, message in {
        "vm.swapiness = 1": "own.profile:2: vm.swapiness: This machine has no such setting",
        "vm.swappiness = low": "takes a number",
        "/sys/kernel/mm/transparent_hugepage/enabled = sometimes": "only always, madvise, never",
        "/sys/block/{drive}/queue/schedular = none": "/sys/block/sdb/queue/schedular",
        "/sys/block/{disk}/queue/scheduler = none": "{volume}, {drive}",
        "/etc/ringmain/ringmain.properties = x": "is not below",
        "/sys/../etc/ringmain/ringmain.properties = x": "is not below",
        "vm.swappiness 1": "Expected KEY = VALUE",
        "vm.swappiness =": "Expected VALUE",
        "vm.swappiness = more": "must follow a number",
        "vm.swappiness = '1'": "has a character",
        "vm.swappiness = {local_cpu} or 2": "only value",
        "include own.profile": "include itself",
        "include sever": "There is no profile 'sever'",
        "x" * 600: "longer than",
    }.items():
        expect(machine, 2, message, "apply", "--profile", profile_file(machine, f"include vm\n{line}\n"))
    expect(machine, 2, "UTF-16", "apply", "--profile", profile_file(machine, "vm.swappiness = 1".encode("utf-16")))
    expect(machine, 2, "has no settings", "apply", "--profile", profile_file(machine, ""))
    expect(machine, 64, "Cannot read the profile", "check", "--profile", "/nowhere.profile")
    expect(machine, 64, "unknown option", "check", "--nonsense")
    expect(machine, 2, "Only apply has --dry-run", "undo", "--dry-run")
    expect_unchanged("a bad profile", machine, before)
    own = profile_file(machine, "\ufeffinclude vm\r\n# Mine.\r\nvm.swappiness\t=\tkeep  # stays\r\n-vm.new = 1\r\nvm/dirty_ratio=50")
    expect(machine, 0, "vm.dirty_ratio: 20 -> 50", "apply", "--profile", own)
    expect_values(machine, {SWAPPINESS: "60"})


def an_interrupted_apply_is_undone(folder: Path) -> None:
    """The limit on file sizes ends the process in the middle of a line of its record."""
    machine = machines.small_guest(folder)
    before = machine.snapshot()
    for limit in range(20, 3000, 230):
        def limit_files(size: int = limit) -> None:
            resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
            resource.setrlimit(resource.RLIMIT_FSIZE, (size, size))

        check("apply is killed", tune(machine, "apply", prepare=limit_files).returncode == -signal.SIGXFSZ)
        if limit > 100:
            expect(machine, 1, "did not finish", "drift")
        expect(machine, 0, "", "undo")
        expect_unchanged(f"undo after {limit} bytes", machine, before)
    expect(machine, 0, "Changed", "apply")
    record = machine.path("/run/ringmain-tune/applied.jsonl")
    record.write_text(record.read_text().replace("\n", "\nnonsense\n", 1))
    expect(machine, 1, "1 lines of", "undo")
    expect_unchanged("undo with a damaged record", machine, before)


def missing_privileges_are_explained(folder: Path) -> None:
    """Root passes every permission check until it drops its capabilities, as setpriv does."""
    machine = machines.small_guest(folder)
    before = machine.snapshot()
    unprivileged = ["setpriv", "--bounding-set=-all", "--inh-caps=-all"] if os.geteuid() == 0 else []

    def apply() -> subprocess.CompletedProcess[str]:
        return subprocess.run([*unprivileged, *command(machine, "apply")], capture_output=True, text=True, timeout=600)

    for name in before:
        machine.path(name).chmod(0o444)
    done = apply()
    check("it asks for root", done.returncode == 1 and "Run this command as root" in done.stderr, done.stderr)
    for name in before.keys() - {SWAPPINESS}:
        machine.path(name).chmod(0o644)
    expect_unchanged("apply without privileges", machine, before)
    done = apply()
    check("a refusal is named", done.returncode == 3 and "set vm.swappiness to 1: Permission denied" in done.stderr, done.stderr)
    expect_values(machine, {"/proc/sys/vm/dirty_ratio": "40"})
    expect(machine, 0, "Restored", "undo")
    expect_unchanged("undo after a refusal", machine, before)


def printed_profiles_match_what_apply_does(folder: Path) -> None:
    machine, other = machines.two_sockets(folder / "applied"), machines.two_sockets(folder / "scripted")
    script = tune(other, "print", "--as", "sh").stdout
    for line in script.splitlines():
        sysctl, echo = re.fullmatch(r"sysctl -w (\S+)='?([^']*)'?", line), re.fullmatch(r"echo (\S+) > (\S+)", line)
        if sysctl:
            other.put("/proc/sys/" + sysctl.group(1).replace(".", "/"), sysctl.group(2))
        elif echo:
            other.put(echo.group(2), echo.group(1))
    check("the script is valid shell", subprocess.run(["sh", "-n"], input=script, text=True).returncode == 0)
    tuned = configparser.ConfigParser(delimiters=["="])
    tuned.read_string(tune(machine, "print", "--as", "tuned").stdout)
    check("TuneD gets sysctls and sysfs files",
          tuned["sysctl"]["vm.swappiness"] == "1" and tuned["sysfs"]["/sys/block/nvme1n1/queue/scheduler"] == "none")
    expect(machine, 0, "Changed", "apply")
    expect_unchanged("the script, compared with apply,", other, machine.snapshot())
    shutil.rmtree(other.path("/proc/sys"))
    for kind, profile in (("sysctl", "common"), ("udev", "server")):
        check(f"tuning/ringmain.{kind} is `ringmain tune print --as {kind} --profile {profile} --root EMPTY-DIRECTORY`",
              query(other, "print", "--as", kind, "--profile", profile)["text"] == (REPOSITORY / f"tuning/ringmain.{kind}").read_text())
    expect(machine, 2, "needs --as", "print", "--as", "yaml")
    check("every profile is built in", {profile["name"] for profile in query(machine, "list")["profiles"]}
          == {path.stem for path in (REPOSITORY / "tuning/profiles").glob("*.profile")})


def a_setting_is_measured_and_restored(folder: Path) -> None:
    machine = machines.one_socket(folder)
    scratch, setting = Path(tempfile.mkdtemp(prefix="ringmain-measure-")), "/sys/block/nvme0n1/queue/wbt_lat_usec"
    machine.path("/data one/log").symlink_to(scratch)  # the described tree may be in memory
    before = machine.snapshot()
    words = ("measure", "wbt_lat_usec", "--shards", "1", "--rounds", "4")
    expect(machine, 2, "has no setting 'nothing'", "measure", "nothing")
    expect(machine, 2, "over loopback", "measure", "smp_affinity_list")
    expect(machine, 2, "already in effect", "measure", "somaxconn")
    with subprocess.Popen(command(machine, *words, "--seconds", "1"), stdout=subprocess.DEVNULL, stderr=subprocess.PIPE) as process:
        check("the setting is changed for a run", wait_until(lambda: machine.get(setting) == "0"))
        process.send_signal(signal.SIGINT)
        check("Ctrl-C ends it", b"interrupted" in process.communicate(timeout=120)[1] and process.returncode == 1)
    expect_unchanged("an interrupted measurement", machine, before)
    result = query(machine, *words, "--seconds", "1")
    check("it has figures for every run", len(result["rounds"]) == 4 and all(
        "bytes_per_s" in run and "p99_us" in run for pair in result["rounds"] for run in pair.values()), result)
    check("records were produced", any(pair["with"]["bytes_per_s"] > 0 for pair in result["rounds"]), result)
    expect_unchanged("a measurement", machine, before)
    expect(machine, 0, "No profile has been applied", "drift")
    check("no data is left", not any(scratch.iterdir()))
    expect(machine, 0, "Changed", "apply")
    expect_values(machine, {setting: "0" if result["verdict"] == "better" else "2000"})
    shutil.rmtree(scratch)


def a_broker_logs_its_layout_and_spreads_connections(folder: Path) -> None:
    with Broker(binary, folder / "pinned", "ringmain.pin.threads=true") as broker:
        report = subprocess.run([binary, "tune", "check", "--json", "--data", str(broker.data)], capture_output=True, timeout=600)
        layout = json.loads(report.stdout)["layout"]
        for node in layout["nodes"]:
            line = f"shard_cpus={node['shard_cpus']} helper_cpus={node['helper_cpus']} " if layout["pinned"] else "job_threads="
            check("the log has the layout that check shows", broker.logged(f"data_shards={node['data_shards']} {line}"), broker.log())
    with Broker(binary, folder / "spread", "ringmain.shards=4") as broker, contextlib.ExitStack() as sockets:
        def counts() -> list[int]:
            with urllib.request.urlopen(broker.metrics_url(), timeout=120) as response:
                return [int(count) for count in re.findall(r'^ringmain_connections\{shard="[0-3]"\} (\d+)', response.read().decode(), re.M)]

        for total in range(1, 13):  # one at a time: a shard that lags behind is passed over
            sockets.enter_context(broker.connect())
            wait_until(lambda total=total: sum(counts()) == total)  # type: ignore[misc]
        check("each shard has three connections", counts() == [3] * 4, counts())
        check("it stops cleanly", broker.stop())


def the_unit_is_valid(folder: Path) -> None:
    if shutil.which("systemd-analyze") is None:
        results.skip("ringmain-tune.service", "systemd-analyze is not installed")
        return
    unit = folder / "ringmain-tune.service"
    unit.write_text((REPOSITORY / "tuning" / unit.name).read_text().replace("/usr/local/bin/ringmain", binary))
    done = subprocess.run(["systemd-analyze", "verify", "--man=no", str(unit)], capture_output=True, text=True, timeout=600)
    check("systemd understands the unit", unit.name not in done.stdout + done.stderr, done.stderr)


TESTS = [every_machine_is_tuned_and_restored, only_the_devices_in_use_are_tuned, interrupts_and_shards_stay_on_their_node,
         drives_are_found_in_a_configuration_that_the_start_completes,
         drives_are_found_behind_other_devices, cloud_instances_steer_packets, what_others_control_is_left_alone,
         no_limit_is_lowered_and_rotational_disks_keep_their_scheduler, io_uring_is_not_opened_to_more_users,
         drive_of_the_metadata_log_is_checked_too,
         a_bad_profile_changes_nothing, an_interrupted_apply_is_undone, missing_privileges_are_explained,
         printed_profiles_match_what_apply_does, a_setting_is_measured_and_restored,
         the_unit_is_valid]

if __name__ == "__main__":
    sys.exit(run_tests(__doc__, TESTS, [a_broker_logs_its_layout_and_spreads_connections]))
