"""Data that a release has stored opens whole in each later one: archives of tests/data/stored are unpacked, a broker starts on
them, and all reads as it did for the release that wrote them; then it takes more, and all is there after a restart.
usage: stored.py BINARY                check it
       stored.py --make BINARY NAME    store the archives of a release: NAME-stopped, NAME-killed, NAME-power-cut"""

from __future__ import annotations

import json
import shutil
import signal
import sys
import tarfile
import tempfile
import time
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[2]))

from tests.harness.broker import Broker
from tests.harness.results import Results

ARCHIVES = Path(__file__).resolve().parent.parent / "data/stored"
SETTINGS = (
    "offsets.topic.num.partitions=2",
    "transaction.state.log.num.partitions=2",
    "offsets.retention.minutes=100000000",
    "transactional.id.expiration.ms=2000000000",
    "log.retention.ms=-1",
    "log.cleaner.backoff.ms=100",
)
READ = ("--exit", "--format", "%p:%o %k=%v %h\\n")


def must(broker: Broker, *words: str, text: str = "") -> str:
    """The output of a command that has to succeed."""
    done = broker.run(*words, text=text)
    if done.returncode != 0:
        raise RuntimeError(f"{words}: {done.stderr}")
    return done.stdout


def lines(first: int, count: int) -> str:
    return "".join(
        f"key-{i % 17}:value {i} {'é' * (i % 50)}\n"
        for i in range(first, first + count)
    )


def fill(broker: Broker) -> None:
    must(broker, "topic", "create", "plain", "--partitions", "3")
    must(
        broker,
        "topic", "create", "timed", "--config", "message.timestamp.type=LogAppendTime"
    )
    must(broker, "topic", "create", "packed", "--config", "compression.type=zstd")
    must(broker, "topic", "create", "latest", "--config", "cleanup.policy=compact", "--config", "segment.ms=1000",
               "--config", "min.cleanable.dirty.ratio=0.01")  # fmt: skip
    for at, codec in enumerate(("none", "gzip", "snappy", "lz4", "zstd")):
        for topic in ("plain", "timed", "packed"):
            text = lines(at * 100, 100)
            must(
                broker,
                "produce",
                topic,
                "--key-separator",
                ":",
                "--compression",
                codec,
                "--header",
                "by=hand",
                text=text,
            )
    for part in range(3):
        must(
            broker,
            "produce", "latest", "--key-separator", ":", text=lines(part * 100, 100)
        )
        time.sleep(1.2)  # segment.ms expires.
    must(
        broker,
        "produce", "plain", "--transactional-id", "paid", text="paid one\npaid two\n"
    )
    must(broker, "consume", "plain", "--group", "readers", "--count", "120")
    must(
        broker,
        "config", "alter", "topic", "plain", "--set", "retention.bytes=123456789"
    )
    time.sleep(2)  # the cleaner has its turn


def look(broker: Broker) -> dict[str, Any]:
    """What a user reads."""
    seen: dict[str, Any] = {}
    for topic in ("plain", "timed", "packed"):
        seen[topic] = sorted((must(broker, "consume", topic, *READ)).splitlines())
    last = (
        line.split("=", 1)
        for line in (
            must(broker, "consume", "latest", "--exit", "--format", "%k=%v\\n")
        ).splitlines()
    )
    seen["latest"] = dict(last)  # type: ignore[arg-type]
    group = json.loads(must(broker, "group", "describe", "readers", "--json"))
    seen["offsets"] = sorted(find(group, "committed"))
    seen["transactions"] = [
        t["id"] for t in json.loads(must(broker, "txn", "list", "--json"))
    ]
    seen["config"] = "123456789" in (
        must(broker, "config", "describe", "topic", "plain")
    )
    return seen


def find(value: Any, name: str) -> list[int]:
    """All numbers of this name, wherever they are in a document."""
    if isinstance(value, dict):
        own = [v for k, v in value.items() if k == name and isinstance(v, int)]
        return own + [n for v in value.values() for n in find(v, name)]
    return [n for v in value for n in find(v, name)] if isinstance(value, list) else []


def make(binary: str, name: str) -> None:
    ARCHIVES.mkdir(parents=True, exist_ok=True)
    for how, number in (("stopped", signal.SIGTERM), ("killed", signal.SIGKILL), ("power-cut", signal.SIGKILL)):
        with tempfile.TemporaryDirectory() as place:
            folder = Path(place)
            with Broker(binary, folder, *SETTINGS, "ringmain.shards=3") as broker:
                time.sleep(3)  # until then it may lack its journals
                fill(broker)
                (folder / "seen.json").write_text(json.dumps(look(broker), indent=1))
                broker.stop(number)
            if how == "power-cut":  # only the journals have these records
                for segment in folder.glob("data/p[la]*-[0-9]/*.log"):
                    segment.write_bytes(b"")
            with tarfile.open(ARCHIVES / f"{name}-{how}.tar.xz", "w:xz") as archive:
                archive.add(folder / "data", "data")
                archive.add(folder / "seen.json", "seen.json")


def check(binary: str, archive: Path) -> list[str]:
    with tempfile.TemporaryDirectory() as place:
        folder = Path(place)
        shutil.unpack_archive(archive, folder)
        wanted = json.loads((folder / "seen.json").read_text())
        problems = []
        for start in ("first", "second"):
            added = f"added at the {start} start"
            with Broker(binary, folder, *SETTINGS) as broker:
                seen = look(broker)
                problems += [
                    f"{start} start: {what} is not what it was"
                    for what in wanted
                    if seen[what] != wanted[what]
                ]
                must(broker, "produce", "plain", "--partition", "0", text=added + "\n")
                wanted["plain"] = sorted(
                    (must(broker, "consume", "plain", *READ)).splitlines()
                )
                if not broker.stop():
                    problems.append(f"{start} start: the stop is not clean")
            if not any(added in line for line in wanted["plain"]):
                problems.append(f"{start} start: it takes no more")
        return problems


def main() -> int:
    if sys.argv[1:2] == ["--make"]:
        make(sys.argv[2], sys.argv[3])
        return 0
    results = Results("stored")
    for archive in sorted(ARCHIVES.glob("*.tar.xz")):
        problems = check(sys.argv[1], archive)
        results.check(archive.name, not problems, "; ".join(problems))
    return results.finish()


if __name__ == "__main__":
    sys.exit(main())
