"""`ringmain sql` at its limits: more data than memory, a full disk, signals, and a topic that changes under a scan."""

from __future__ import annotations

import json
import os
import re
import signal
import statistics
import subprocess
import time
from pathlib import Path

from tests.harness import sql
from tests.harness.nodes import Cluster, end_with_parent, wait_for
from tests.harness.scenario import Mode, Need, Tier, scenario
from tests.harness.secure import secure
from tests.harness.sql import PATIENCE_SECONDS, Checks, Record, Running

FILLER = "printf('%.*c', {}, 'x')"


def fill(checks: Checks, topic: str, count: int, filler_bytes: int, partitions: int = 2) -> None:
    """Each value has another id from 0 to count - 1, in no particular order."""
    sql.create(checks.cluster, topic, partitions)
    checks.rows(
        f"INSERT INTO {topic} (partition, value) WITH RECURSIVE c(n) AS (VALUES (0) UNION ALL SELECT n + 1 FROM c WHERE n + 1 < {count}) "
        f"SELECT n % {partitions}, json_object('id', n * 7919 % {count}, 'filler', {FILLER.format(filler_bytes)}) FROM c",
        [(count,)],
    )


def start(cluster: Cluster, *words: str) -> subprocess.Popen[bytes]:
    """Its output is a pipe that nobody reads yet, so it stops after the first rows."""
    process = subprocess.Popen(sql.command(cluster, *words), stdout=subprocess.PIPE, stderr=subprocess.PIPE, preexec_fn=end_with_parent)
    assert process.stdout is not None
    process.stdout.peek(1)  # type: ignore[attr-defined]
    return process


def check_sort(checks: Checks, count: int, memory_mib: int) -> None:
    spill = Path(checks.cluster.folder) / "spill"
    spill.mkdir()
    statement = "SELECT value->>'id' AS id, value FROM wide ORDER BY id DESC"
    process = start(checks.cluster, statement, "--memory", f"{memory_mib}M", "--spill-dir", str(spill), "--format", "csv")
    assert process.stdout is not None
    process.stdout.readline()
    ids = [int(process.stdout.readline().split(b",", 1)[0]) for _ in range(count - 1000)]  # the rest keeps the process alive
    files = [os.readlink(link) for link in Path(f"/proc/{process.pid}/fd").iterdir()]
    checks.true("the sort spills to a file without a name", any(name.startswith(str(spill)) for name in files) and not list(spill.iterdir()), files)
    peak = re.search(r"VmHWM:\s+(\d+)", Path(f"/proc/{process.pid}/status").read_text())
    ids += [int(line.split(b",", 1)[0]) for line in process.stdout]
    checks.true("the rows are sorted", process.wait() == 0 and ids == list(reversed(range(count))))
    checks.true("the memory is bounded", peak is not None and int(peak[1]) < (memory_mib + 32) << 10, peak)
    checks.refused(statement, "--spill-limit", "--memory", "16M", "--spill-limit", "4M")
    checks.refused("SELECT group_concat(value) FROM wide", "--memory", "--memory", "16M")
    checks.refused("SELECT 1", "--spill-dir", "--spill-dir", str(spill / "missing"))


def check_join(checks: Checks, count: int) -> None:
    for topic in ("orders", "payments"):
        fill(checks, topic, count, 150)
    joined = checks.rows("SELECT count(*) FROM orders o JOIN payments p ON p.value->>'id' = o.value->>'id'", [(count,)], "--memory", "16M")
    checks.equal("records read by the join", joined.total("records read"), 2 * count)


def check_endings(checks: Checks) -> None:
    cluster = checks.cluster
    blocked = start(cluster, "SELECT * FROM wide")
    blocked.send_signal(signal.SIGINT)
    checks.equal("Ctrl-C while the output is blocked", blocked.wait(PATIENCE_SECONDS), -signal.SIGINT)
    piped = start(cluster, "SELECT * FROM wide")
    assert piped.stdout is not None and piped.stderr is not None
    piped.stdout.close()
    checks.equal("a closed pipe", (piped.wait(PATIENCE_SECONDS), piped.stderr.read()), (1, b""))
    overtaken = start(cluster, "SELECT * FROM wide WHERE partition = 0", "--memory", "16M")
    end = sql.run(cluster, "SELECT end_offset FROM kafka.partitions WHERE topic = 'wide'").values[0][0]
    deleted = cluster.run("topic", "delete-records", "wide", "--partition", "0", "--before-offset", str(end - 5))
    assert overtaken.stdout is not None and overtaken.stderr is not None
    output, errors = overtaken.stdout.read(), overtaken.stderr.read()
    expected = f"ringmain: Offsets {len(output.splitlines())} to {end - 6} of partition 0 of topic wide were deleted before they were read.\n"
    checks.equal(f"retention overtakes a scan {deleted.stderr}", (overtaken.wait(), errors.decode()), (1, expected))


@scenario(Tier.CI, nodes="Rbc")
@scenario(Tier.PRODUCT, nodes="Abc")
def sql_stays_within_its_limits(cluster: Cluster) -> list[str]:
    checks = Checks(cluster)
    fill(checks, "wide", 20000, 3000)
    check_sort(checks, 20000, 16)
    check_join(checks, 20000)
    check_endings(checks)
    return checks.problems


@scenario(Tier.PRODUCT, nodes="Rbc", seconds=1200)
def sql_sorts_two_gigabytes_and_joins_a_million_records(cluster: Cluster) -> list[str]:
    checks = Checks(cluster)
    fill(checks, "wide", 500000, 4000)
    check_sort(checks, 500000, 64)
    check_join(checks, 1000000)
    return checks.problems


@scenario(Tier.CI, nodes="Rbc", needs=[Need.NAMESPACES])
def sql_reports_a_full_spill_directory(cluster: Cluster) -> list[str]:
    checks = Checks(cluster)
    fill(checks, "wide", 5000, 3000)
    spill = Path(cluster.folder) / "small"
    spill.mkdir()
    words = sql.command(cluster, "SELECT * FROM wide ORDER BY value", "--memory", "16M", "--spill-dir", str(spill))
    in_small_disk = ["unshare", "-m", "sh", "-c", 'mount -t tmpfs -o size=2m none "$0" && exec "$@"', str(spill)]
    done = subprocess.run([*in_small_disk, *words], capture_output=True, text=True, timeout=PATIENCE_SECONDS)
    checks.true("one line names the full disk", done.returncode == 1 and done.stderr.count("\n") == 1 and "disk is full" in done.stderr, done.stderr)
    return checks.problems


@scenario(Tier.CI, nodes="Rbc,Rbc,Rbc")
@scenario(Tier.PRODUCT, nodes="Abc,Abc,Abc")
def sql_returns_each_row_once_when_the_leader_dies(cluster: Cluster) -> list[str]:
    checks = Checks(cluster)
    fill(checks, "wide", 12000, 2000, partitions=3)
    for partition in range(3):
        cluster.wait_for_isr("wide", 3, partition)
    scan = start(cluster, "SELECT value->>'id' AS id, value FROM wide", "--memory", "16M", "--timeout", "100000")
    cluster.wait_for_leader("wide").kill()
    assert scan.stdout is not None and scan.stderr is not None
    ids = sorted(json.loads(line)["id"] for line in scan.stdout)
    checks.true("each row is returned once", scan.wait() == 0 and ids == list(range(12000)), scan.stderr.read())
    return checks.problems


@scenario(Tier.PRODUCT, nodes="Rbc", mode=Mode.APART)
def sql_shows_a_new_record_at_once_and_outlasts_a_restart(cluster: Cluster) -> list[str]:
    checks, delays = Checks(cluster), []
    sql.create(cluster, "live")
    tail = Running(cluster, "SELECT offset FROM live WHERE offset >= 0 EMIT CHANGES")
    for offset in range(21):
        sql.write(cluster, "live", 0, [Record(b"x")])
        began = time.monotonic()
        checks.equal("the next row", tail.next_values(), (offset,))
        delays.append(time.monotonic() - began)
        time.sleep(0.03)
    checks.true("a record shows within 100 ms", statistics.median(delays) < 0.1, delays)
    node = cluster.brokers[0]
    node.stop()
    node.start()
    sql.write(cluster, "live", 0, [Record(b"x")])
    checks.equal("the row after the restart", tail.next_values(), (21,))
    cluster.run("topic", "delete", "live")
    checks.true("it fails when its topic is gone", wait_for(lambda: tail.process.poll() == 1, PATIENCE_SECONDS), tail.errors)
    return checks.problems


@scenario(Tier.CI, nodes="Rbc", start=False)
def sql_logs_in_and_obeys_acls(cluster: Cluster) -> list[str]:
    security = secure(cluster, brokers="SASL_SSL/SCRAM-SHA-512", controllers="SSL")
    cluster.start()
    checks = Checks(cluster)
    fill(checks, "private", 10, 10)
    checks.rows("SELECT count(*) FROM private", [(10,)])
    denied = security.run(security.client("alice"), "sql", "SELECT * FROM private")
    checks.true("a user without ACLs is refused", denied.returncode == 1 and "TOPIC_AUTHORIZATION_FAILED" in denied.stderr, denied)
    wrong = security.run(security.client("admin", "wrong"), "sql", "SELECT * FROM private")
    checks.true("a wrong password is refused", wrong.returncode == 1 and "uthentication" in wrong.stderr, wrong)
    return checks.problems
