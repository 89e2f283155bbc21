"""Reads the lists of mutations. README.md describes their format."""

from __future__ import annotations

import shlex
from dataclasses import dataclass, field
from pathlib import Path
from typing import NamedTuple

FOLDER = Path(__file__).resolve().parent
TOP = FOLDER.parents[1]
ARROW = "  =>  "

Command = tuple[str, ...]


class Change(NamedTuple):
    file: str
    old: str
    new: str

    def applies(self) -> bool:
        return (TOP / self.file).exists() and (TOP / self.file).read_text().count(self.old) == 1


@dataclass
class Mutation:
    line: int
    changes: list[Change]
    tests: list[Command]  # that should notice it, the fastest first


@dataclass
class MutationList:
    path: Path
    mutations: list[Mutation] = field(default_factory=list)

    @property
    def removes_fixes(self) -> bool:
        return self.path.parent.name == "fixes"


def read(path: Path) -> MutationList:
    result = MutationList(path.resolve())
    tests: list[Command] = []
    previous_key = ""
    for number, line in enumerate(path.read_text().splitlines(), 1):
        if not line or line.startswith("#"):
            continue
        key, rest = line.split(": ", 1)
        if key == "test":
            tests = [*(tests if previous_key == "test" else ()), tuple(shlex.split(rest))]
        else:
            old, new = (rest + "  ").split(ARROW)
            if key.split()[0] != "and":
                result.mutations.append(Mutation(number, [], tests))
            changes = result.mutations[-1].changes
            changes.append(Change(changes[-1].file if key == "and" else key.split()[-1], old, new.rstrip(" ")))
        previous_key = key
    return result


def read_all() -> list[MutationList]:
    return [read(path) for path in sorted(FOLDER.rglob("*.list"))]
