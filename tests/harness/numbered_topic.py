"""The topic "t", with one partition whose records are consecutive numbers."""

from __future__ import annotations

from tests.harness.nodes import Cluster, wait_for
from tests.harness.topics import produce


def numbers(first: int, last: int) -> str:
    return "".join(f"{n}\n" for n in range(first, last + 1))


def write(cluster: Cluster, first: int, last: int) -> None:
    if not produce(cluster, "t", numbers(first, last)):  # a second command could store them twice
        raise RuntimeError("the records were not acknowledged")


def await_isr(cluster: Cluster, *ids: int) -> None:
    if not wait_for(lambda: sorted(cluster.partition("t")["isr"]) == list(ids), 60, 0.2):
        raise RuntimeError(f"the ISR is not {ids}: {cluster.partition('t')}")


def create(cluster: Cluster, *ids: int) -> None:
    done = cluster.run("topic", "create", "t", "--replica-assignment", ":".join(map(str, ids)))
    if done.returncode != 0:
        raise RuntimeError(done.stderr)
    await_isr(cluster, *sorted(ids))
