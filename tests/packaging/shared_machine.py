"""Several brokers on one machine do not pin their shards to the same CPUs."""

from __future__ import annotations

import ctypes
import errno
import os
from pathlib import Path

from tests.harness.broker import Broker
from tests.harness.results import Results, Skip
from tests.harness.runner import Tier
from tests.packaging import seccomp
from tests.packaging.service import system_calls_of_the_unit
from tests.packaging.support import Process, require, test

CLONE_NEWTIME, CLONE_NEWUSER, INITIAL_USER_NAMESPACE = 0x80, 0x10000000, 0xEFFFFFFD
SHARED = "another broker has pinned shards to the same CPUs"
CANNOT_SEE = "cannot see whether other brokers use the same CPUs"


def hide_other_brokers() -> None:
    """From now on, this test's brokers see only each other."""
    user, group = os.getuid(), os.getgid()
    if ctypes.CDLL(None).unshare(CLONE_NEWUSER | CLONE_NEWTIME) != 0:
        raise Skip("needs user and time namespaces")
    for name, text in (("setgroups", "deny"), ("uid_map", f"0 {user} 1"), ("gid_map", f"0 {group} 1")):
        Path("/proc/self", name).write_text(text)


def shard_cpus(broker: Broker) -> set[int]:
    threads = Path(f"/proc/{broker.process.pid}/task").iterdir()
    return next(os.sched_getaffinity(int(thread.name)) for thread in threads if (thread / "comm").read_text() == "shard-0\n")


@test(Tier.CI)
def brokers_on_one_machine_do_not_pin_the_same_cpu(checks: Results, binary: str, work: Path) -> None:
    require("systemd-analyze", "unshare")
    all_cpus, allowed = os.sched_getaffinity(0), system_calls_of_the_unit()

    def broker(port: int, *more: str, prefix: str = "") -> Process:
        settings = [f"listeners=PLAINTEXT://:{port}", "log.dirs=data", "ringmain.shards=1", "ringmain.journal.bytes=0",
                    "ringmain.metrics.enable=false", *more]
        return Process([*prefix.split(), binary, "start", *(word for one in settings for word in ("--override", one))], work / str(port))

    with broker(9000) as alone:
        if alone.logged("not_pinned") and not alone.logged(SHARED):
            raise Skip("needs two CPUs without a quota")
        if os.stat("/proc/self/ns/user").st_ino == INITIAL_USER_NAMESPACE:
            checks.check("a broker outside a container does not warn", not alone.logged(CANNOT_SEE), alone.log())
    hide_other_brokers()
    filtered = broker(9002)
    filtered.prepare = lambda: seccomp.load([{"action": "SCMP_ACT_ALLOW", "names": allowed}], errno.EPERM)
    with broker(9001) as first, filtered:
        pinned = shard_cpus(first)
        checks.check("the first broker is pinned", len(pinned) == 1, first.log())
        checks.check("it warns that it cannot see the whole machine", first.logged(CANNOT_SEE), first.log())
        checks.check("the second, under the unit's system call filter, is not pinned", shard_cpus(filtered) == all_cpus, filtered.log())
        checks.check("it says why", filtered.logged(f'not_pinned="{SHARED}"'), filtered.log())
        for port, namespace in ((9003, "--map-root-user"), (9004, "--time")):
            with broker(port, prefix=f"unshare --mount-proc --pid --kill-child {namespace}") as contained:
                checks.check(f"nor is one in `unshare {namespace}`", contained.logged(f'not_pinned="{SHARED}"'), contained.log())
        with broker(9005, "ringmain.pin.threads=true") as forced:
            checks.check("one that is told to pin does so", shard_cpus(forced) == pinned, forced.log())
            checks.check("it warns", any("level=warn" in line and SHARED in line for line in forced.log().splitlines()), forced.log())
        first.kill()
        with broker(9006) as successor:
            checks.check("a killed broker and an unpinned one hold no CPU", shard_cpus(successor) == pinned, successor.log())
