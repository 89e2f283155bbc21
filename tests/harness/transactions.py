"""A transactional consume-transform-produce client that verifies exactly-once delivery. Needs Need.LIBRDKAFKA and Need.KCAT."""

from __future__ import annotations

import collections
import os
import subprocess

from tests.harness.nodes import Cluster, end_with_parent, wait_for
from tests.harness.programs import compiled


def committed(cluster: Cluster, topic: str) -> collections.Counter[str]:
    words = ["kcat", "-q", "-b", cluster.bootstrap, "-t", topic, "-C", "-e", "-X", "isolation.level=read_committed"]
    done = subprocess.run(words, capture_output=True, text=True, timeout=120, check=True)
    return collections.Counter(done.stdout.split())


class Transactions:
    """Consumes, transforms, produces and commits its offsets in transactions, every third of which is aborted."""

    def __init__(self, cluster: Cluster, name: str, count: int) -> None:
        self.cluster, self.id, self.out, self.count = cluster, f"{name}-id", f"{name}-out", count
        for topic in (f"{name}-in", self.out):
            cluster.create(topic, "--config", "min.insync.replicas=2", partitions=3)
        done = cluster.run("produce", f"{name}-in", text="".join(f"{i}\n" for i in range(count)))
        if done.returncode != 0:
            raise RuntimeError(f"the input is not taken: {done.stderr[-300:]}")
        program = compiled("tests/interop/clients/c/transact.c", "-lrdkafka")
        self.process = subprocess.Popen(
            [program, "transact", cluster.bootstrap, f"{name}-in", self.out, f"{name}-group", self.id, str(count)],
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            text=True,
            env={**os.environ, "TRANSACT_COUNTS_OFFSETS": "1", "TRANSACT_VERBOSE": "1"},
            preexec_fn=end_with_parent,
        )
        cluster.loads.append(self.process)

    def has_begun(self) -> bool:
        """Whether its first transaction has begun."""
        described = self.cluster.query("txn", "describe", self.id)
        return isinstance(described, list) and any(each.get("state", "Empty") != "Empty" for each in described)

    def is_running(self) -> bool:
        return self.process.poll() is None

    def end(self, seconds: float = 120) -> list[str]:
        """Waits for the client, reads the output with read_committed and returns the problems found."""
        try:
            said, errors = self.process.communicate(timeout=seconds)
        except subprocess.TimeoutExpired:
            self.process.kill()
            said, errors = self.process.communicate()
        problems = []
        if said.strip() != f"transacted={self.count}":
            problems.append(f"the client says {said.strip()!r} {errors[-300:]}")
        if not wait_for(lambda: sum(committed(self.cluster, self.out).values()) >= self.count, 30, 1):
            problems.append("committed records stay hidden: a transaction was not ended")
        seen = committed(self.cluster, self.out)
        twice = sum(n > 1 for n in seen.values())
        if len(seen) != self.count or twice > 0:
            problems.append(f"{len(seen)} of {self.count} records, {twice} of them more than once")
        return problems
