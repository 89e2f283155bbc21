#!/usr/bin/env python3
"""A broker of another architecture under qemu-user, which has no io_uring, and its data on this architecture.

usage: RINGMAIN_EMULATOR=COMMAND broker.py NATIVE-BINARY FOREIGN-BINARY
"""

from __future__ import annotations

import json
import os
import re
import shlex
import signal
import subprocess
import sys
import tempfile
import urllib.request
from pathlib import Path

TOP = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(TOP))

from tests.harness.broker import Broker  # noqa: E402
from tests.harness.nodes import wait_for  # noqa: E402
from tests.harness.results import Results  # noqa: E402

CODECS = ("none", "gzip", "snappy", "lz4", "zstd")
# The long ones take every path of the CRC, and a fetch of them uses sendfile.
RECORDS = "".join(f"{i} é€ {'x' * (i * i % 9001 if i % 10 == 0 else i)}\n" for i in range(300))
FEW_RECORDS = "".join(f"{i} é€\n" for i in range(500))  # large appends bypass the journal
SETTINGS = ("ringmain.shards=2", "ringmain.stop.timeout.ms=60000")
checks = Results("cross broker")


def emulated(binary: str, script: Path, *options: str) -> str:
    """An executable that runs the binary in the emulator."""
    command = [*os.environ["RINGMAIN_EMULATOR"].split(), *options, os.path.abspath(binary)]
    script.write_text(f'#!/bin/sh\nexec {shlex.join(command)} "$@"\n')
    script.chmod(0o755)
    return str(script)


def has_journals(broker: Broker) -> bool:
    """Until a shard has created its journal, records are fsynced in their segments."""
    metrics = urllib.request.urlopen(broker.metrics_url(), timeout=60).read().decode()
    sizes = re.findall(r'^ringmain_journal_size_bytes\{shard="\d+"} (\S+)$', metrics, re.M)
    return bool(sizes) and all(map(float, sizes))


def check_records(what: str, broker: Broker, topic: str, expected: str) -> None:
    result = broker.run("consume", topic, "--beginning", "--exit")
    checks.check(f"{what}: {topic} has its records", result.stdout == expected, f"{len(result.stdout)} characters {result.stderr}")


def produce(what: str, broker: Broker, topic: str, text: str, *options: str) -> None:
    result = broker.run("produce", topic, *options, text=text)
    checks.check(f"{what}: produce to {topic} {' '.join(options)}", result.returncode == 0, result.stderr)


def data_moves(what: str, writer: str, reader: str, folder: Path) -> None:
    """Each run opens what the other architecture has left: after kill -9, after a clean shutdown, and after a power loss."""
    with Broker(writer, folder, *SETTINGS) as broker:
        for codec in CODECS:
            produce(what, broker, "plain", RECORDS, "--compression", codec)
        produce(what, broker, "committed", RECORDS, "--transactional-id", "cross")
        check_records(f"{what}, before the kill", broker, "plain", RECORDS * len(CODECS))
    with Broker(reader, folder, *SETTINGS) as broker:
        check_records(f"{what}, after kill -9", broker, "plain", RECORDS * len(CODECS))
        produce(f"{what}, after kill -9", broker, "committed", RECORDS, "--transactional-id", "cross")
        check_records(f"{what}, after kill -9", broker, "committed", RECORDS * 2)
        checks.check(f"{what}: the reader stops cleanly", broker.stop(), broker.log_tail())
    with Broker(writer, folder, *SETTINGS) as broker:  # with the reader's indexes, snapshots and checkpoints
        check_records(f"{what}, and back", broker, "committed", RECORDS * 2)
        checks.check(f"{what}: the journals are created", wait_for(lambda: has_journals(broker), 120), broker.log_tail())
        produce(what, broker, "journaled", FEW_RECORDS, "--acks", "all")
    (broker.data / "journaled-0" / f"{0:020}.log").write_bytes(b"")
    with Broker(reader, folder, *SETTINGS) as broker:
        check_records(f"{what}, from the journal", broker, "journaled", FEW_RECORDS)
    complaints = re.findall(r".*level=(?:error|fatal).*", broker.log_path.read_text())
    checks.check(f"{what}: no run logs an error", not complaints, complaints)


def crash_is_reported(binary: str, folder: Path) -> None:
    with Broker(binary, folder, *SETTINGS) as broker:
        broker.stop(signal.SIGTRAP)
        is_reported = broker.logged('msg="crashed" signal=SIGTRAP')
        checks.check("a crash is logged with a backtrace", is_reported and broker.log().count('msg="backtrace"') > 3, broker.log_tail())


def locked_memory_counts_whole_pages(small_pages: str, large_pages: str) -> None:
    for binary, expected in ((small_pages, "instances of 112 KiB"), (large_pages, "instances of 292 KiB")):
        output = subprocess.run([binary, "tune", "check", "--locked-memory", "64"], capture_output=True, text=True, timeout=60).stdout
        checks.check(f"tune check reports {expected}", expected in " ".join(output.split()), output)


def system_calls_are_in_the_seccomp_profile(trace: Path) -> None:
    """The architectures have different system calls, and qemu-user cannot apply a filter, so its trace is compared."""
    rules = json.loads((TOP / "tuning/container/seccomp.json").read_text())["syscalls"]
    used = set(re.findall(r"^\d+ ([a-z_0-9]+)\(", trace.read_text(errors="replace"), re.M))
    unknown = used - {name for rule in rules for name in rule["names"]}
    checks.check("the seccomp profile names every system call", "fdatasync" in used and not unknown, unknown or used)


def main(native: str, foreign: str) -> int:
    with tempfile.TemporaryDirectory() as name:
        work = Path(name)
        plain = emulated(foreign, work / "plain")
        is_arm64 = "aarch64" in os.environ["RINGMAIN_EMULATOR"].split()[0]
        large_pages = emulated(foreign, work / "large-pages", "-p", "65536") if is_arm64 else plain
        data_moves("from this architecture", native, plain, work / "out")
        data_moves("to this architecture", large_pages, native, work / "in")
        crash_is_reported(plain, work / "crash")
        if is_arm64:
            locked_memory_counts_whole_pages(plain, large_pages)
        with Broker(emulated(foreign, work / "traced", "-strace", "-D", str(work / "trace")), work / "out", *SETTINGS) as broker:
            broker.binary = native
            broker.run("produce", "plain", text=RECORDS)
            check_records("traced", broker, "plain", RECORDS * (len(CODECS) + 1))
            broker.stop()
        system_calls_are_in_the_seccomp_profile(work / "trace")
    return checks.finish()


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
