"""Conditions that end a test with an exception, and comparisons that return its problems."""

from __future__ import annotations

from collections.abc import Callable

from tests.harness.nodes import Cluster, wait_for

PATIENCE = 120


def require(condition: bool, what: str) -> None:
    if not condition:
        raise RuntimeError(f"not true: {what}")


def require_equal(what: str, found: object, expected: object) -> None:
    if found != expected:
        raise RuntimeError(f"{what}: {found!r}, not {expected!r}")


def wait_until(condition: Callable[[], object], what: str) -> None:
    if not wait_for(lambda: bool(condition()), PATIENCE, 0.1):
        raise RuntimeError(f"timed out waiting until {what}")


def must(cluster: Cluster, *words: str, text: str | None = None) -> str:
    done = cluster.run(*words, text=text, seconds=PATIENCE)
    if done.returncode != 0:
        raise RuntimeError(f"{' '.join(words)} failed: {done.stdout[-400:]} {done.stderr[-400:]}")
    return done.stdout


def differences(expected: dict[str, tuple[object, object]]) -> list[str]:
    return [f"{what}: expected {wanted!r}, found {found!r}" for what, (wanted, found) in expected.items() if wanted != found]


def difference(what: str, found: object, expected: object) -> list[str]:
    return [] if found == expected else [f"{what}: {found}, not {expected}"]
