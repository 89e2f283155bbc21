"""Limits the CPU time of a node with a cgroup. Needs Need.CPU_LIMITS."""

from __future__ import annotations

import contextlib
from collections.abc import Iterator

from tests.harness import cgroups
from tests.harness.nodes import Node


@contextlib.contextmanager
def limited(node: Node, percent: int) -> Iterator[None]:
    """The node is killed at the end, because only an empty cgroup can be removed."""
    assert node.process is not None
    with cgroups.with_cpu_time(node.process.pid, percent):
        try:
            yield
        finally:
            node.kill()
