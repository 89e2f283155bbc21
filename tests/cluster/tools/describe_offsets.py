"""The log start offset and the high watermark in `ringmain topic describe`."""

from __future__ import annotations

import json
import subprocess
import time

from tests.harness.checks import must, require, require_equal, wait_until
from tests.harness.nodes import STABLE_LEADERS, Cluster
from tests.harness.scenario import Tier, scenario

# The paused broker stays unfenced, so the command cannot tell from the metadata that it will not respond.
SETTINGS = {"transaction.state.log.replication.factor": "1", "transaction.state.log.min.isr": "1", "transaction.state.log.num.partitions": "1",
            **STABLE_LEADERS}
SLOW_SECONDS = 6  # no timeout below is shorter
Offsets = list[tuple[int | None, int | None]]


def describe(cluster: Cluster, *words: str, timeout_ms: int = 30000) -> subprocess.CompletedProcess[str]:
    began = time.monotonic()
    done = subprocess.run([cluster.binary, "topic", "describe", *words, "--bootstrap", cluster.node(1).address, "--timeout", str(timeout_ms)],
                          capture_output=True, text=True, timeout=60)
    require(time.monotonic() - began < SLOW_SECONDS, "the command does not wait for its timeout")
    return done


def offsets(done: subprocess.CompletedProcess[str]) -> Offsets:
    return [(row["start_offset"], row["end_offset"]) for topic in json.loads(done.stdout) for row in topic["partitions"]]


def require_unknown(cluster: Cluster, reason: str, timeout_ms: int = 30000) -> None:
    """Only the partition of broker 2 lacks its offsets."""
    done = describe(cluster, "orders", "--json", timeout_ms=timeout_ms)
    require_equal("the exit code and the offsets", (done.returncode, offsets(done)), (0, [(3, 11), (None, None)]))
    warnings = [line for line in done.stderr.splitlines() if "offsets" in line]
    require(len(warnings) == 1 and "of 1 partition are unknown" in warnings[0] and reason in warnings[0], f"it says why once: {done.stderr}")


@scenario(Tier.CI, nodes="Rbc,Rb", settings=SETTINGS)
def describe_shows_the_offsets_that_the_leaders_report(cluster: Cluster) -> list[str]:
    second = cluster.node(2)
    must(cluster, "topic", "create", "orders", "--replica-assignment", "1,2")
    cluster.assign("audit", [1])
    must(cluster, "produce", "orders", "--partition", "0", text="record\n" * 10)
    must(cluster, "produce", "orders", "--partition", "1", text="record\n" * 2)
    must(cluster, "topic", "delete-records", "orders", "--partition", "0", "--before-offset", "3", "--yes")
    done = describe(cluster, "orders", "missing", "audit", "--json")
    require_equal("the offsets beside a missing topic", (done.returncode, offsets(done)), (1, [(0, 0), (3, 10), (0, 2)]))
    done = describe(cluster, "orders")
    require_equal("the table", (done.stdout.split("\n\n")[0].splitlines()[1:], done.stderr), ([
        "  partition  leader  epoch  replicas  ISR  log-start-offset  high-watermark",
        "          0       1      0  1         1                   3              10",
        "          1       2      0  2         2                   0               2"], ""))

    words = [cluster.binary, "produce", "orders", "--partition", "0", "--transactional-id", "t", "--bootstrap", cluster.bootstrap]
    with subprocess.Popen(words, stdin=subprocess.PIPE, stderr=subprocess.DEVNULL, bufsize=0) as producer:
        assert producer.stdin is not None
        producer.stdin.write(b"open\n")
        wait_until(lambda: offsets(describe(cluster, "orders", "--json"))[0] == (3, 11), "the end is beyond an open transaction")
        producer.kill()

    second.pause()
    require_unknown(cluster, "Broker 2 has not reported them", timeout_ms=6000)
    second.kill()
    wait_until(lambda: cluster.partition("orders", 1)["leader"] == -1, "the partition has no leader")
    require_unknown(cluster, "1 partition has no leader")
    require_equal("the table's unknown offsets", describe(cluster, "orders").stdout.split("\n\n")[0].split()[-2:], ["-", "-"])
    return []
