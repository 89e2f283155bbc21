"""The command that the console shows for a search finds the same records and columns as /api/records."""

from __future__ import annotations

import json
import os
import random
import shutil
import struct
import subprocess
import urllib.parse
from pathlib import Path
from typing import Any

from tests.harness import frames, sql
from tests.harness.checks import require, wait_until
from tests.harness.monitoring import get, open_metrics_ports
from tests.harness.nodes import Cluster
from tests.harness.registry import SMALL, avro_record, start_registries
from tests.harness.requirements import TOP
from tests.harness.scenario import Need, Tier, scenario

Search = dict[str, Any]
Found = dict[tuple[int, int], list[Any]]

PARTITIONS = {"Odd.name-1": 2, "odd.name-1": 1, "__consumer_offsets": 2}
TEXTS = ["", "a", "Köln", "KÖLN", "ΣΊΣΥΦΟΣ", "σίσυφος", "\u212a", "k", "it's", '"$(x)`\\', "%_", "a\0b", "\n", "\ufffd", "\u202e😀", "?1;--"]
NUMBERS = ["7", "7.0", "70e-1", "-0", "10", "9007199254740993", "9007199254740992", "12345678901234567890123", "1e400"]
NAMES = ["id", "a.b", "it's \"x\"", "é"]
OPERATORS = ["=", "=", "!=", "<", "<=", ">", ">=", "contains"]
PRINT_COMMANDS = """
import {readFileSync} from "node:fs";
import {shellWord} from "./commands.js";
import {sqlWords} from "./sql_command.js";
for (const search of JSON.parse(readFileSync(0, "utf8"))) console.log(sqlWords(search).map(shellWord).join(" "));
"""


class Generator:
    def __init__(self, seed: int, schema_id: int) -> None:
        self.rng, self.schema_id = random.Random(seed), schema_id

    def scalar(self) -> str:
        text = json.dumps(self.rng.choice(TEXTS + NUMBERS), ensure_ascii=self.rng.random() < 0.5)
        return self.rng.choice([text, text, self.rng.choice(NUMBERS), self.rng.choice(["true", "null", '[7, "a"]'])])

    def document(self) -> str:
        return "{" + ", ".join(f"{json.dumps(name)}: {self.scalar()}" for name in self.rng.sample(NAMES, 3)) + "}"

    def part(self) -> bytes | None:
        text = self.rng.choice(TEXTS).encode()
        avro = struct.pack(">bi", 0, self.schema_id) + frames.varint(2 * len(text)) + text
        envelope = '{"schema":null,"payload":' + self.rng.choice([self.document(), self.scalar()]) + "}"
        binary = self.rng.choice([struct.pack(">i", 7), struct.pack(">q", 10), b"\xffK\xc3\x96LN", avro[:5] + b"\x7f", b"\0\0\0\x63\x63a"])
        return self.rng.choice([None, text, avro, binary, envelope.encode(), self.document().encode(), self.scalar().encode()])

    def record(self, offset: int) -> sql.Record:
        headers = [(self.rng.choice([b"h", "é".encode(), b"\xff"]), self.part()) for _ in range(self.rng.randrange(4))]
        return sql.Record(self.part(), self.part(), 10 * offset + self.rng.randrange(500), headers)

    def field(self) -> dict[str, Any]:
        part, name = self.rng.choice(["key", "value", "value", "header"]), self.rng.choice(NAMES)
        paths: list[list[Any]] = [[], ["id"], [name], [name, 1], ["payload"], ["payload", name]]
        return {"part": part, "path": ([self.rng.choice(["h", "é"])] if part == "header" else []) + self.rng.choice(paths)}

    def search(self) -> Search:
        rng, values = self.rng, [*TEXTS, *NUMBERS, "true", "null"]
        where = [self.field() | {"op": rng.choice(OPERATORS), "value": rng.choice(values)} for _ in range(rng.choice([0, 1, 1, 1, 2]))]
        search = {"name": "Odd.name-1", "where": where, "isCaseSensitive": rng.random() < 0.3, "decode": rng.random() < 0.7}
        search["partition"] = rng.choice([None, None, 0, 1])
        search["start"] = rng.choice([None, None, {"from": rng.randrange(200)}, {"time": rng.randrange(2500)}])
        search["columns"] = [self.field() for _ in range(rng.randrange(3))]
        if not where or rng.random() < 0.1:
            search[rng.choice(["key", "text"])] = rng.choice([*values[1:], "0x00000007"])
        return search


def ask_console(cluster: Cluster, search: Search) -> Found:
    query: dict[str, Any] = {name: search[name] for name in ("name", "key", "text") if name in search}
    query |= {name: json.dumps(search[name]) for name in ("where", "columns") if search.get(name)}
    query |= {"case": int(search.get("isCaseSensitive", False)), "decode": int(search["decode"]), "count": 50}
    found: Found = {}
    for partition in range(PARTITIONS[search["name"]]) if search.get("partition") is None else [search["partition"]]:
        start = search.get("start") or {"from": 0}
        while start:
            status, text = get(cluster.node(1), "/api/records?" + urllib.parse.urlencode(query | start | {"partition": partition}))
            require(status == 200, f"{search}: {text}")
            page = json.loads(text)
            found |= {(partition, record["offset"]): record.get("columns", []) for record in page["records"]}
            start = {"from": page["next_offset"]} if page["next_offset"] < page["end_offset"] else {}
    return found


def ask_sql(cluster: Cluster, search: Search, words: str) -> Found | str:
    environment = os.environ | {"BINARY": str(Path(cluster.binary).resolve())}
    done = subprocess.run(["bash", "-c", f'"$BINARY" {words} --bootstrap {cluster.bootstrap}'], env=environment, capture_output=True, timeout=120)
    if done.returncode != 0:
        return done.stderr.decode()
    found: Found = {}
    for line in done.stdout.splitlines():
        values = [value for _, value in json.loads(line, object_pairs_hook=list)]  # two columns may have one name
        columns = values[4:] if search.get("columns") else []
        found[values[0], values[1]] = [bytes(cell).decode(errors="replace") if isinstance(cell, list) else cell for cell in columns]
    return found


def commands_of(cluster: Cluster, searches: list[Search]) -> list[str]:
    folder = cluster.folder / "console"
    shutil.copytree(Path(TOP) / "net/http/console", folder)
    (folder / "package.json").write_text('{"type": "module"}')
    (folder / "print.js").write_text(PRINT_COMMANDS)
    done = subprocess.run(["node", folder / "print.js"], input=json.dumps(searches).encode(), capture_output=True, timeout=120)
    require(done.returncode == 0, done.stderr.decode())
    return [line.decode() for line in done.stdout.splitlines()]


def compare_searches(cluster: Cluster, seed: int, count: int) -> list[str]:
    open_metrics_ports(cluster)
    generator = Generator(seed, start_registries(cluster)[0].register("odd-value", avro_record("Odd", id="string")))
    for topic in ("Odd.name-1", "odd.name-1"):
        sql.create(cluster, topic, PARTITIONS[topic])
        for partition in range(PARTITIONS[topic]):
            sql.write(cluster, topic, partition, [generator.record(offset) for offset in range(200)])
    full_batches = (json.dumps({"value": "aborted" * 30000}) + "\n") * 12
    cluster.run("produce", "odd.name-1", "--transactional-id", "id", "--input", "json", text=full_batches + "a line that aborts")
    cluster.run("consume", "odd.name-1", "--group", "Readers", "--count", "2", "--format", "%o")
    wait_until(lambda: get(cluster.node(1), "/api/records?name=__consumer_offsets&partition=0")[0] == 200, "the offsets can be read")
    of_group = {"part": "key", "path": ["data", "group"], "op": "=", "value": "readers"}
    known = [
        {"name": "odd.name-1", "decode": False, "text": "aborted", "start": {"from": 150}},
        {"name": "Odd.name-1", "decode": True, "key": "", "partition": 1},
        {"name": "__consumer_offsets", "decode": True, "where": [of_group], "columns": [{"part": "value", "path": ["data", "offset"]}]},
    ]
    searches = known + [generator.search() for _ in range(count)]
    checks, hit_count = sql.Checks(cluster), 0
    for search, words in zip(searches, commands_of(cluster, searches), strict=True):
        expected = ask_console(cluster, search)
        checks.equal(words, ask_sql(cluster, search, words), expected)
        checks.true(f"{search} finds records", bool(expected) or search not in known)
        hit_count += bool(expected)
    checks.true("many searches find records", hit_count > count / 3, hit_count)
    for call in ("matches(topic, raw_key, raw_value, headers, '{\"txt\":\"a\"}')", "field(topic, raw_key, raw_value, headers, NULL)"):
        checks.refused(f"SELECT {call} FROM topic('odd.name-1')", "The last argument of")
    return checks.problems


@scenario(Tier.CI, needs=[Need.NPM], nodes="Rbc", start=False, settings=SMALL | sql.ONE_BROKER)
def the_consoles_sql_command_finds_the_same_records(cluster: Cluster) -> list[str]:
    return compare_searches(cluster, 1, 50)


@scenario(Tier.PRODUCT, needs=[Need.NPM], nodes="Rbc", start=False, settings=SMALL | sql.ONE_BROKER)
def many_sql_commands_of_the_console_find_the_same_records(cluster: Cluster) -> list[str]:
    return compare_searches(cluster, 2, 600)
