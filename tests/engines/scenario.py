"""The decorator that declares a scenario of this folder."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import NamedTuple

from tests.harness.requirements import Need

Function = Callable[[str], list[str]]  # gets the binary, starts its engine, and returns the problems that it found


class Scenario(NamedTuple):
    function: Function
    engine: str
    needs: tuple[Need, ...]
    seconds: int
    prepare: Callable[[], object]


SCENARIOS: list[Scenario] = []


def scenario(engine: str, needs: Sequence[Need] = (), seconds: int = 1200,
             prepare: Callable[[], object] = lambda: None) -> Callable[[Function], Function]:
    """`engine` is "docker" or "kubernetes". `prepare` runs before the scenario leaves this machine's network."""

    def register(function: Function) -> Function:
        SCENARIOS.append(Scenario(function, engine, tuple(needs), seconds, prepare))
        return function

    return register
