#!/usr/bin/env python3
"""No event loop sleeps for a drive during the rows of bench/run/tail_events.py, apart from the exceptions of io/reactor/io.h.

Each request to the drive takes 30 ms. Every call in which a shard's thread has slept for it is printed, also an expected one."""

from __future__ import annotations

import argparse
import contextlib
import dataclasses
import platform
import re
import socket
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

sys.path[:1] = [str(Path(__file__).resolve().parents[2] / folder) for folder in ("", "bench/run")]

import tail_client
import tail_cluster
import tail_measure
from tail_events import ROWS, TOPIC, Event, Row

from tests.harness import nodes
from tests.harness.loop_sleeps import Sampler, Sleep
from tests.harness.requirements import Need, missing
from tests.harness.results import Results

LEAST_MS = 15
MOUNTS = ("xfs", "ext4", "ext4,lazytime")
EXT4_JOURNAL = {"do_get_write_access", "wait_transaction_locked", "add_transaction_credits", "__ext4_find_entry"}
# The lock of a page, file or directory, whose holder waits for that journal. The names are those of the innermost frames.
EXT4_LOCKS = re.compile(r"(folio_wait_bit_common )?\w*filemap_get_folio|ext4_buffered_write_iter|ext4_da_(get_block_prep|write_end)|ext4_fallocate|"
                        r"lookup_open|open_last_lookups|path_openat|\w*(lock_rename|start_renaming|start_dirop)")
METADATA_READS = {"xfs_buf_iowait", "ext4_read_inode_bitmap", "ext4_wait_block_bitmap", "__ext4_get_inode_loc"}
KERNEL = tuple(map(int, re.findall(r"\d+", platform.release())[:2]))
LAZYTIME_WORKS = not (6, 6) <= KERNEL <= (7, 0)  # These kernels increment i_version with every timestamp, which ext4 journals.


def cold_active_segment(cluster: tail_cluster.Cluster) -> Iterator[Event]:
    """The reader and the producer need the same inode lock."""
    cluster.create(TOPIC, cluster.spread(1))
    cluster.fill(TOPIC, 64)
    cluster.evict(TOPIC)

    def read() -> None:
        with contextlib.suppress(subprocess.TimeoutExpired):
            subprocess.run([tail_client.PROGRAM, "read", TOPIC, "1000000", f"{cluster.first.address}:0"], timeout=5, check=True)

    yield Event(read, read_mib=8, topic=TOPIC)
    cluster.delete(TOPIC)


ROWS["coldactive"] = Row("a consumer reads the segment that is being written", cold_active_segment)


def is_expected(sleep: Sleep, mount: str, row: str) -> bool:
    """The limits that docs/decisions/event-loop-waits.md describes."""
    frames = set(sleep.stack)
    if row == "repairx3" and re.fullmatch(r"fdatasync .*\.damaged\.tmp|fsync .*/event-\d+", f"{sleep.call} {sleep.file}"):
        return True
    if not sleep.call.startswith(("pwritev2", "fallocate", "openat", "rename", "unlink")):
        return False
    if mount.startswith("ext4") and EXT4_LOCKS.match(" ".join(sleep.stack)):
        return True
    if frames & EXT4_JOURNAL:
        return not ("lazytime" in mount and LAZYTIME_WORKS and any("update_time" in frame for frame in frames))
    return bool(frames & METADATA_READS) and not frames & {"xfs_lookup", "ext4_lookup"}


def serving_pids(cluster: tail_cluster.Cluster) -> Iterator[int]:
    """A start reads its files on the event loops, before it listens for clients."""
    for node in cluster.nodes:
        with socket.socket() as probe:
            if (process := node.process) and probe.connect_ex((node.host, node.port)) == 0:
                yield process.pid


def check_row(results: Results, cluster: tail_cluster.Cluster, mount: str, row: str) -> None:
    sampler = Sampler(lambda: serving_pids(cluster))
    tail_measure.measure(cluster, row, around=sampler.running)
    alike: dict[tuple[str, ...], list[Sleep]] = {}
    for sleep in sampler.sleeps(LEAST_MS):
        alike.setdefault((sleep.thread, *sleep.stack), []).append(sleep)
    unexpected = []
    for sleeps in alike.values():
        line = f"{len(sleeps)} like this: {max(sleeps, key=lambda sleep: sleep.ms)}"
        if all(is_expected(sleep, mount, row) for sleep in sleeps):
            print(f"expected in {row} on {mount}: {line}", flush=True)
        else:
            unexpected.append(f"\n    {line}")
    results.check(f"the event loops were sampled in {row} on {mount}", sampler.sample_count > 0)
    results.check(f"no event loop sleeps for the drive in {row} on {mount}", not unexpected, "".join(unexpected))


def check_mount(results: Results, arguments: argparse.Namespace, mount: str) -> None:
    file_system, _, option = mount.partition(",")
    setup = dataclasses.replace(tail_cluster.SMALL, drive="slow", file_system=file_system, rate=100, port=arguments.port)
    settings = {**nodes.STABLE_LEADERS, "log.flush.offset.checkpoint.interval.ms": "5000"}
    for shape in dict.fromkeys(ROWS[row].shape for row in arguments.rows):
        rows = [row for row in arguments.rows if ROWS[row].shape == shape]
        if reason := tail_cluster.missing(file_system) or Sampler.missing() or missing([Need.MINIO] if shape.is_tiered else []):
            results.skip(f"{', '.join(rows)} on {mount}", reason)
            continue
        with contextlib.ExitStack() as stack:
            cluster = tail_cluster.Cluster(stack, tail_cluster.Program("tested", arguments.binary, settings), setup, shape)
            for drive in cluster.drives if option else []:
                subprocess.run(["mount", "-o", f"remount,{option}", drive.path], check=True)
            for row in rows:
                check_row(results, cluster, mount, row)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binary", type=lambda path: str(Path(path).resolve()))
    parser.add_argument("--mounts", nargs="+", choices=MOUNTS, default=MOUNTS)
    parser.add_argument("--rows", nargs="+", choices=list(ROWS), default=list(ROWS))
    parser.add_argument("--port", type=int, default=0, help="the first of ten")
    arguments, results = parser.parse_args(), Results("slow drive")
    for mount in arguments.mounts:
        check_mount(results, arguments, mount)
    return results.finish()


if __name__ == "__main__":
    sys.exit(main())
