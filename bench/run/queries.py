"""`ringmain sql` on JSON records of 200 bytes. The column "limit" is `kcat | jq` answering the same question.

Rates are per CPU-second of the clients, fetch included."""

from __future__ import annotations

import json
import random
import resource
import shutil
import subprocess
import time
from typing import Any

from servers import RINGMAIN, Cores

RECORD_BYTES, PARTITIONS, GROUPS, BLOCK_RECORDS = 200, 4, 50, 10000
JQ_RECORDS = 200000  # jq gets a part of the topic, because it is slow
RATE = "records per CPU-second"
ROWS = {
    "sql-count": ("SQL: count(*)", RATE, None, None),
    "sql-filter": ("SQL: a filter on one field, beside kcat and jq", RATE, (">=", 10), None),
    "sql-group": ("SQL: GROUP BY with a sum, beside kcat and jq", RATE, (">=", 8), None),
    "sql-output": ("SQL: all columns as JSON lines", RATE, None, None),
    "sql-one": ("SQL: one record by offset", "ms for the command", None, None),
    "sql-last": ("SQL: the last ten by time", "ms for the command", None, None),
}
ABSOLUTE = {"sql-one": 50, "sql-last": 50}
QUESTIONS = {
    "sql-count": ("SELECT count(*) FROM {}", None),
    "sql-filter": ("SELECT offset FROM {} WHERE value->>'amount' > 999", "inputs | select(.amount > 999) | .id"),
    "sql-group": (
        "SELECT value->>'city' AS city, count(*), sum(value->>'amount') FROM {} GROUP BY city",
        "reduce inputs as $r ({}; .[$r.city].n += 1 | .[$r.city].sum += $r.amount)",
    ),
    "sql-output": ("SELECT * FROM {}", None),
}


def block() -> bytes:
    rng, lines = random.Random(1), []
    for number in range(BLOCK_RECORDS):
        order = {
            "id": number,
            "customer": f"customer-{rng.randrange(200000)}",
            "city": f"city-{rng.randrange(GROUPS)}",
            "amount": rng.randrange(100000) / 100,
            "paid": rng.random() < 0.9,
            "items": [{"sku": f"sku-{rng.randrange(9999)}", "count": rng.randrange(9)}],
            "note": "",
        }
        order["note"] = "n" * (RECORD_BYTES - len(json.dumps(order, separators=(",", ":"))))
        lines.append(json.dumps(order, separators=(",", ":")) + "\n")
    return "".join(lines).encode()


def cpu_seconds_of(*commands: list[str]) -> float:
    """Of a pipeline whose output is discarded."""
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    processes: list[subprocess.Popen[bytes]] = []
    for command in commands:
        output = subprocess.DEVNULL if command is commands[-1] else subprocess.PIPE
        processes.append(subprocess.Popen(command, stdin=processes[-1].stdout if processes else subprocess.DEVNULL, stdout=output))
    for process in processes:
        if process.stdout is not None:
            process.stdout.close()
        if process.wait() != 0:
            raise RuntimeError(f"{process.args!r} failed")
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    return after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime


def run(bench: Any, found: Any, number: int) -> None:
    count = BLOCK_RECORDS if bench.options.smoke else 200 * BLOCK_RECORDS
    topic, address, pin = f"orders_{number}", bench.ringmain.address, Cores.pin(bench.cores.load)

    def ringmain(*words: str) -> list[str]:
        return [*pin, RINGMAIN, *words, "--bootstrap", address]

    cpu_seconds_of(ringmain("topic", "create", topic, "--partitions", str(PARTITIONS)))
    subprocess.run(ringmain("produce", topic), input=block() * (count // BLOCK_RECORDS), check=True, capture_output=True)
    has_jq = shutil.which("kcat") is not None and shutil.which("jq") is not None
    if not has_jq:
        bench.say("  sql: kcat or jq is not installed, so there is nothing to compare with")
    for row, (statement, program) in QUESTIONS.items():
        found.add(number, row, "ringmain", count / cpu_seconds_of(ringmain("sql", statement.format(topic))))
        if program is not None and has_jq:
            part = min(count, JQ_RECORDS)
            # Without a small queue, kcat would spend CPU on records beyond its count.
            kcat = [*pin, "kcat", "-C", "-q", "-b", address, "-t", topic, "-c", str(part), "-X", "queued.min.messages=10000"]
            found.add(number, row, "limit", part / cpu_seconds_of(kcat, [*pin, "jq", "-cn", program]))
    for row, statement in (
        ("sql-one", f"SELECT * FROM {topic} WHERE partition = 1 AND offset = {count // PARTITIONS // 2}"),
        ("sql-last", f"SELECT * FROM {topic} ORDER BY timestamp DESC LIMIT 10"),
    ):
        began = time.monotonic()
        cpu_seconds_of(ringmain("sql", statement))
        found.add(number, row, "ringmain", (time.monotonic() - began) * 1e3)
    cpu_seconds_of(ringmain("topic", "delete", topic))
