"""Tests the requests that Ringmain and Apache Kafka nodes send each other, through proxies that record, delay or drop them.

The files quorum_*.py test the metadata quorum, broker_*.py the brokers. Each test has its own nodes, whose files stay if it fails."""

from __future__ import annotations

import functools
import signal
import sys
import time
from collections.abc import Callable
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path[:0] = [str(HERE.parents[1]), str(HERE)]

from stage import TESTS, Stage

from tests.harness import runner
from tests.harness.requirements import Need

ENDED_BY_US = (None, 0, -signal.SIGKILL, 128 + signal.SIGTERM)
SECONDS = 900


def check_survivors(stage: Stage, restarts: bool) -> None:
    """One bad batch ends an Apache Kafka node, and again at each start."""
    for node in stage.nodes:
        assert node.process is None or node.process.poll() in ENDED_BY_US, f"node {node.id} has ended: {node.log_tail()}"
    if restarts:
        for traffic in (stage.control, stage.data):
            traffic.before, traffic.after, traffic.cut = {}, {}, set()
        theirs = [node for node in stage.nodes if node.plan.kind == "A" and node.is_running()]
        for node in theirs:
            node.stop()
            node.start()


def run(function: Callable[[Stage], None], binary: str, is_oracle: bool, restarts: bool) -> list[str]:
    began = time.monotonic()
    with Stage(binary, "A" if is_oracle else "R") as stage:
        try:
            function(stage)
            check_survivors(stage, restarts)
        except BaseException:
            for port, traffic in (("control", stage.control), ("data", stage.data)):
                (stage.folder / port).write_text("".join(f"{e.asked - began:.3f} {e}\n" for e in traffic.exchanges[-3000:]))
            raise
    return []


def cases(binary: str, is_oracle: bool = False, restarts: bool = False) -> list[runner.Case]:
    runner.import_all([*HERE.glob("quorum_*.py"), *HERE.glob("broker_*.py")])
    run_test = functools.partial(run, binary=binary, is_oracle=is_oracle, restarts=restarts)
    return [
        runner.Case(runner.name_of(function), tier, (Need.KAFKA,), SECONDS, functools.partial(run_test, function), "peers", mode=mode,
                    sources=(runner.file_of(function), "tests/peers/run.py"))
        for function, tier, mode in TESTS
    ]


def main() -> int:
    parser = runner.make_parser(__doc__)
    parser.add_argument("--oracle", action="store_true", help="use Apache Kafka in place of Ringmain, to validate the tests")
    parser.add_argument("--restart", action="store_true", help="after each test, restart the Apache Kafka nodes on their data")
    arguments = parser.parse_intermixed_args()
    return runner.run_cases("peers", cases(arguments.binary, arguments.oracle, arguments.restart), arguments)


if __name__ == "__main__":
    sys.exit(main())
