"""What Ringmain's and Apache Kafka's nodes say to each other, request by request: run.py BINARY [OPTION]... [NAME-PART]...

Tests that begin with q are about the quorum, with b about brokers. Each has nodes of its own; those of a failed one stay."""

from __future__ import annotations

import argparse
import importlib
import shutil
import signal
import sys
import time
import traceback
from concurrent.futures import ProcessPoolExecutor
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path += [str(HERE.parents[1]), str(HERE.parent / "cluster")]

from tests.harness.nodes import KAFKA
from stage import TESTS, Stage

ENDED_BY_US = (None, 0, -signal.SIGKILL, 128 + signal.SIGTERM)

for path in sorted([*HERE.glob("quorum_*.py"), *HERE.glob("broker_*.py")]):
    importlib.import_module(path.stem)


def check_survivors(stage: Stage, restarts: bool) -> None:
    """One bad batch ends an Apache node, and again at each start."""
    for node in stage.nodes:
        assert node.process is None or node.process.poll() in ENDED_BY_US, f"node {node.id} has ended: {node.said()}"
    if restarts:
        for traffic in (stage.control, stage.data):
            traffic.before, traffic.after, traffic.cut = {}, {}, set()
        theirs = [node for node in stage.nodes if node.plan.kind == "A" and node.is_running()]
        for node in theirs:
            node.stop()
            node.start()


def run(name: str, arguments: argparse.Namespace) -> bool:
    began = time.monotonic()
    stage = Stage(arguments.binary, "A" if arguments.oracle else "R")
    try:
        with stage:
            TESTS[name](stage)
            check_survivors(stage, arguments.restart)
    except Exception as error:
        steps = [f"    {Path(at.filename).name}:{at.lineno}: {at.line}" for at in traceback.extract_tb(error.__traceback__)[1:]]
        print(f"FAILED {name} in {stage.folder}: {type(error).__name__}: {error}", *steps, sep="\n", flush=True)
        for port, traffic in (("control", stage.control), ("data", stage.data)):
            (stage.folder / port).write_text("".join(f"{e.asked - began:.3f} {e}\n" for e in traffic.exchanges[-3000:]))
        return False
    print(f"passed {name} in {time.monotonic() - began:.0f} s", flush=True)
    return True


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("binary")
    parser.add_argument("names", nargs="*")
    parser.add_argument("--jobs", type=int, default=1, help="tests side by side")
    parser.add_argument("--oracle", action="store_true", help="Apache's nodes take Ringmain's parts, too")
    parser.add_argument("--restart", action="store_true", help="after each test Apache's nodes start once more on their disks")
    arguments = parser.parse_intermixed_args()
    if not (KAFKA / ".complete").exists() or shutil.which("java") is None:
        print("SKIP peers: Kafka's jars or java are not here")
        return 0
    names = sorted(n for n in TESTS if not arguments.names or any(f"_{part}" in f"_{n}" for part in arguments.names))
    with ProcessPoolExecutor(arguments.jobs, max_tasks_per_child=1) as pool:
        passed = sum(pool.map(run, names, [arguments] * len(names)))
    print(f"peers: {passed} passed, {len(names) - passed} failed")
    return int(passed == 0 or passed < len(names))


if __name__ == "__main__":
    sys.exit(main())
