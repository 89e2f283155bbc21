#!/usr/bin/env python3
"""The cgroups that the tests and the benchmark create have their limits, and are removed. It needs root."""

from __future__ import annotations

import os
import signal
import subprocess
import sys
import tempfile
from pathlib import Path

sys.path[0] = str(Path(__file__).resolve().parents[2])

from bench.run import page_cache
from tests.harness import cgroups
from tests.harness.nodes import end_with_parent, wait_for
from tests.harness.results import Results

MIB = 1 << 20
results = Results("cgroups")


def memory_limit_kills_a_process_that_exceeds_it() -> None:
    with cgroups.with_memory(64 * MIB) as group:
        if cgroups.is_v2() and (group / "memory.swap.max").exists():
            (group / "memory.swap.max").write_text("0")
        elif not cgroups.is_v2():
            (group / "memory.swappiness").write_text("0")
        codes = [subprocess.run([sys.executable, "-I", "-c", f"b'x' * {size * MIB}"],
                                preexec_fn=lambda: (group / "cgroup.procs").write_text("0")).returncode for size in (8, 128)]
    results.check("only the process that exceeds the memory limit is killed", codes == [0, -signal.SIGKILL], codes)


def cpu_limit_throttles_a_busy_process() -> None:
    with subprocess.Popen(["sh", "-c", "while :; do :; done"], preexec_fn=end_with_parent) as busy, cgroups.with_cpu_time(busy.pid, 1) as group:
        is_throttled = wait_for(lambda: "nr_throttled 0\n" not in (group / "cpu.stat").read_text(), cgroups.WAIT_SECONDS)
        busy.kill()
    results.check("a busy process is throttled", is_throttled)


def benchmark_gets_cgroups_beside_other_processes() -> None:
    with subprocess.Popen(["cat"], stdin=subprocess.PIPE), tempfile.TemporaryDirectory() as folder:
        caches = page_cache.Caches(64, folder)
        results.check("the benchmark gets a cgroup", not caches.why_not, caches.why_not)
        caches.close()


def main() -> int:
    if not cgroups.are_available("cpu", "memory"):
        results.skip("all", "needs root and the cgroup controllers for CPU time and memory")
        return results.finish()
    memory_limit_kills_a_process_that_exceeds_it()
    cpu_limit_throttles_a_busy_process()
    benchmark_gets_cgroups_beside_other_processes()
    left = [folder for folder, _, _ in os.walk(cgroups.TOP) if f"-{os.getpid()}-" in f"{Path(folder).name}-" and "ringmain-" in folder]
    results.check("the cgroups are removed", not left, left)
    return results.finish()


if __name__ == "__main__":
    sys.exit(main())
