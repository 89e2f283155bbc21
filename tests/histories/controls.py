"""Runs that break a promise on purpose. They show that the faults reach a guard, and that the checker does not excuse its absence."""

from __future__ import annotations

import subprocess
from pathlib import Path
from typing import NamedTuple

from tests.harness.cache import locked
from tests.harness.nodes import TOP
from tests.harness.programs import build_release
from tests.histories.anomalies import ATOMICITY
from tests.histories.proxy import NO_FAULTS, Chances

ATTEMPTS = 10  # A control needs a race, so it is repeated until that has occurred.


class Guard(NamedTuple):
    file: str
    condition: str

    def without_it(self) -> str:
        source = (TOP / self.file).read_text()
        if source.count(self.condition) != 1:
            raise ValueError(f"{self.file} does not have this text exactly once: {self.condition}")
        return source.replace(self.condition, f"(false && {self.condition})")


class Control(NamedTuple):
    """The defaults describe an ordinary run."""

    anomalies: tuple[str, ...] = ()  # of which the checker must report one
    seconds: int = 180
    faults: tuple[str, ...] | None = None  # Only those that cause it are used, so that a short run is enough.
    chances: Chances = Chances()
    acks: str = "all"
    release: str = ""  # the commit that replaces the binary
    removed: Guard | None = None

    def build(self, binary: str) -> str:
        if not self.removed:
            return build_release(self.release) if self.release else binary
        build = Path(binary).resolve().parent.relative_to(TOP)
        program = build / "controls" / Path(self.removed.file).stem
        with locked(TOP / program):
            (TOP / program).with_suffix(".c").write_text(self.removed.without_it())
            subprocess.run(["make", "-s", f"BUILD={build}", program], cwd=TOP, check=True)
        return str(TOP / program)


CONTROLS = {
    "acks-1": Control(("lost record",), 60, ("isolate", "elect_often"), acks="1"),
    "stale-verification": Control(("correct batch refused",), 60, ("elect_often",), release="cad0198"),  # 0.5.0
    "reused-sequence": Control(("torn transaction", "committed transaction lost"), 30, (), NO_FAULTS._replace(lost_batch=0.05),
                               removed=Guard("core/producers/producer_txn.c", "producer_txn_reuses_sequence(entry, header)")),
    "late-end": Control(ATOMICITY, 30, (), NO_FAULTS._replace(late_end=0.5),
                        removed=Guard("core/txn/end.c", "producer->connection < txn->newest_connection")),
}
