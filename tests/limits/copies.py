"""A data directory is copied while its broker works: as cp and rsync do, and file by file in any order. A broker starts on each
copy, serves what was acknowledged before the copying began, and takes more. usage: copies.py BINARY DIR"""

import random
import shutil
import subprocess
import sys
import threading
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2]))

from tests.harness.broker import Broker
from tests.harness.results import Results

BINARY, WORK = sys.argv[1], Path(sys.argv[2])
SETTINGS = ["log.segment.bytes=1048576", "log.flush.offset.checkpoint.interval.ms=700"]
results = Results("copies")


def start_on(data: Path) -> Broker:
    return Broker(BINARY, f"{data}-log", f"log.dirs={data}", *SETTINGS).start()


class Load(threading.Thread):
    """Numbers, one after the other; `acknowledged` of them are stored."""

    def __init__(self, node: Broker) -> None:
        super().__init__()
        self.node, self.acknowledged, self.ends = node, 0, False

    def run(self) -> None:
        while not self.ends:
            numbers = range(self.acknowledged, self.acknowledged + 500)
            lines = "".join(f"{number:0400d}\n" for number in numbers)
            if self.node.run("produce", "numbers", "--partition", "0", text=lines).returncode != 0:
                break
            self.acknowledged = numbers.stop
            time.sleep(0.03)  # the directory stays small enough to be copied often


def copy_in_any_order(source: Path, target: Path, seed: int) -> None:
    files = [path for path in sorted(source.rglob("*")) if path.is_file()]
    random.Random(seed).shuffle(files)
    for path in files:
        to = target / path.relative_to(source)
        to.parent.mkdir(parents=True, exist_ok=True)
        try:
            shutil.copyfile(path, to)
        except FileNotFoundError:  # renamed meanwhile
            to.unlink(missing_ok=True)


def copy(source: Path, target: Path, way: int) -> str:
    if way == 0:
        subprocess.run(["cp", "-a", source, target], stderr=subprocess.DEVNULL, check=False)
        return "cp -a"
    if way == 1 and not shutil.which("rsync"):
        results.skip("a copy by rsync", "rsync is not installed")
    elif way == 1:
        for _ in range(2):  # the second time brings what has changed since the first
            subprocess.run(["rsync", "-a", f"{source}/", target], stderr=subprocess.DEVNULL, check=False)
        return "rsync"
    copy_in_any_order(source, target, way)
    return f"file by file, order {way}"


def wrong_with(target: Path, acknowledged: int) -> str:
    """Empty: the copy is as good as can be."""
    try:
        node = start_on(target)
    except RuntimeError as error:
        return str(error)
    try:
        consumed = node.run("consume", "numbers", "--beginning", "--exit", "--timeout", "10000")
        numbers = [int(line) for line in consumed.stdout.split()]
        if consumed.returncode != 0:
            return f"consume: {consumed.stderr[-300:]}"
        if numbers[:acknowledged] != list(range(acknowledged)):
            return f"{acknowledged} were acknowledged, {len(numbers)} are there"
        if numbers != sorted(set(numbers)):
            return "numbers are out of order, or there twice"
        produced = node.run("produce", "numbers", "--partition", "0", text="1\n")
        if produced.returncode != 0:
            return f"produce: {produced.stderr[-300:]}"
    finally:
        clean = node.stop()
    return "" if clean else "the stop was not clean"


def main() -> int:
    ways = 6
    WORK.mkdir(parents=True, exist_ok=True)
    node = start_on(WORK / "data")
    load = Load(node)
    load.start()
    while load.acknowledged < 5000 and load.is_alive():
        time.sleep(0.01)
    results.check("the load is acknowledged", load.acknowledged >= 5000, load.acknowledged)
    for way in range(ways):
        target = WORK / f"copy-{way}"
        acknowledged = load.acknowledged
        name = copy(WORK / "data", target, way)
        wrong = wrong_with(target, acknowledged)
        if results.check(name, not wrong, wrong):
            shutil.rmtree(target)
    load.ends = True
    load.join()
    results.check("the original stops cleanly", node.stop())
    return results.finish()


if __name__ == "__main__":
    sys.exit(main())
