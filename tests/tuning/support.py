"""What the tests of `ringmain tune` share. Each of their programs takes BINARY [TEST]..."""

from __future__ import annotations

import json
import os
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any

from tests.harness.results import Results
from tests.tuning.machines import Machine

Test = Callable[[Path], None]

results = Results(Path(sys.argv[0]).stem)
check = results.check
binary = os.path.abspath(sys.argv[1]) if len(sys.argv) > 1 else ""


def command(machine: Machine, *words: str) -> list[str]:
    return [binary, "tune", *words, "--root", str(machine.root)]


def tune(machine: Machine, *words: str, prepare: Callable[[], None] | None = None) -> subprocess.CompletedProcess[str]:
    return subprocess.run(command(machine, *words), capture_output=True, text=True, timeout=600, cwd="/", preexec_fn=prepare)


def expect(machine: Machine, code: int, text: str, *words: str, prepare: Callable[[], None] | None = None) -> None:
    done = tune(machine, *words, prepare=prepare)
    check(f"tune {' '.join(words)} on {machine.root.name} exits with {code} and says '{text}'",
          done.returncode == code and text in done.stdout + done.stderr, (done.returncode, done.stdout[-1500:], done.stderr))


def query(machine: Machine, *words: str) -> Any:
    return json.loads(tune(machine, *words, "--json").stdout)


def expect_values(machine: Machine, values: dict[str, str]) -> None:
    for name, value in values.items():
        check(f"{name} of {machine.root.name} is {value}", machine.get(name) == value, machine.get(name))


def expect_unchanged(what: str, machine: Machine, before: dict[str, str]) -> None:
    after = machine.snapshot()
    check(f"{what} leaves {machine.root.name} as it was", after == before, set(after.items()) ^ set(before.items()))


def irq_cpus(machine: Machine, nic: str) -> list[int]:
    return [int(machine.get(f"/proc/irq/{irq}/smp_affinity_list")) for irq in machine.queue_irqs[nic]]


def wait_until(is_true: Callable[[], object]) -> bool:
    deadline = time.monotonic() + 120
    while not is_true() and time.monotonic() < deadline:
        time.sleep(0.02)
    return time.monotonic() < deadline


def run_tests(usage: str, described: Sequence[Test], on_disk: Sequence[Test]) -> int:
    """A described machine has thousands of small files, so it is kept in memory. A broker's data is not."""
    if not binary:
        sys.exit(usage)
    for test in (*described, *on_disk):
        if len(sys.argv) == 2 or test.__name__ in sys.argv[2:]:
            in_memory = os.access("/dev/shm", os.W_OK) and test in described
            with tempfile.TemporaryDirectory(prefix=f"{test.__name__}-", dir="/dev/shm" if in_memory else None) as folder:
                test(Path(folder))
    return results.finish()
