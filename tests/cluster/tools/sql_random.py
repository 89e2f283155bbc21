"""Random queries give the same rows from `ringmain sql` as from SQLite on plain tables with the same records."""

from __future__ import annotations

import json
import random
import sqlite3
from typing import Any

from tests.harness import sql
from tests.harness.nodes import Cluster
from tests.harness.scenario import Tier, scenario

SIZES = {"a": (400, 0, 130, 41), "b": (90,)}  # the records in each partition
ODD_VALUES = ["NULL", "1.5", "-0.5", "1e30", "-1e30", "'7'", "'2.0'", "9223372036854775807", "-9223372036854775808", "x'00'", "-1"]
FIELDS = [
    "{}value->>'n'", "{}value->>'id'", "{}value->>'$.s'", "{}value->'o'->>'x'", "{}value->>'$.list[#-1]'", "{}value->'list'->>0",
    "json_extract({}value, '$.n')", "{}value->>'o'", "{}value->'s'", "json_array_length({}value, '$.list')", "{}key", "{}value->>'no'",
    "1 + {}value->>'n'", "'x' || ({}value->>'s')", "json_type({}value, '$.id')",
]  # fmt: skip
JOIN_KEYS = ["{}key", "{}value->>'id'", "{}value->>'n'", "json_extract({}value, '$.id')", "{}offset", "{}timestamp"]


def random_record(rng: random.Random, offset: int) -> sql.Record:
    number = rng.randrange(40)
    document = {
        "id": rng.choice([number, str(number), float(number), None]),
        "n": rng.choice([number, number / 4, True]),
        "s": rng.choice(["a", "b", 'é"\n', "7"]),
        "o": {"x": number % 3},
        "list": list(range(number % 4)),
    }
    value = None if rng.random() < 0.1 else json.dumps(document).encode()
    key = None if rng.random() < 0.1 else str(rng.randrange(40)).encode()
    timestamp = rng.randrange(5000) if rng.random() < 0.02 else 10 * offset + rng.randrange(300)
    return sql.Record(value, key, timestamp)


class Queries:
    def __init__(self, seed: int) -> None:
        self.rng = random.Random(seed)

    def bound(self, column: str) -> str:
        if self.rng.random() < 0.15:
            return self.rng.choice(ODD_VALUES)
        number = self.rng.randrange({"partition": 5, "offset": 420, "timestamp": 4500}[column])
        return self.rng.choice([str(number), str(number), f"{number} + 0", f"{number}.0"])

    def predicate(self, table: str = "", depth: int = 0) -> str:
        rng = self.rng
        if depth < 3 and rng.random() < 0.45:
            operator = rng.choice(["AND", "AND", "AND", "OR", "OR", "AND NOT"])
            return f"({self.predicate(table, depth + 1)} {operator} {self.predicate(table, depth + 1)})"
        operator = rng.choice(["=", "<", "<=", ">", ">=", "!="])
        if rng.random() < 0.25:
            other = rng.choice(["7", "'7'", "'a'", "1", "2.5", "CAST(7 AS TEXT)", f"{table}key", f"{table}offset"])
            field = rng.choice(FIELDS)
            if other == f"{table}key" and field in ("{}value->'s'", "{}value->>'o'"):  # JSON never equals a plain key: an error
                other = "'a'"
            return f"{field.format(table)} {rng.choice(['=', operator])} {other}"
        column = rng.choice(["partition", "offset", "timestamp"])
        return rng.choice(
            [
                f"{table}{column} {operator} {self.bound(column)}",
                f"{self.bound(column)} {operator} {table}{column}",
                f"{table}{column} BETWEEN {self.bound(column)} AND {self.bound(column)}",
                f"({table}partition, {table}offset) {operator} ({self.bound('partition')}, {self.bound('offset')})",
                f"({table}partition, {table}offset) IN (VALUES (0, {rng.randrange(90)}), (2, {rng.randrange(90)}), (0, 7))",
                f"{table}{column} IN ({', '.join(self.bound(column) for _ in range(rng.randint(1, 5)))})",
            ]
        )

    def limit(self) -> str:
        return f"LIMIT {self.rng.choice([0, 1, 10, 70, 1000])} OFFSET {self.rng.choice([0, 0, 3])}"

    def single(self) -> str:
        rng, field = self.rng, self.rng.choice(FIELDS).format("")
        rest = f"FROM {rng.choice('aab')} WHERE {self.predicate()}"
        order = rng.choice(
            ["partition, offset", "offset DESC, partition", "timestamp DESC, partition, offset DESC", "partition DESC, offset",
             "partition, offset DESC", "offset, partition DESC", "timestamp, offset, partition"]
        )  # fmt: skip
        return rng.choice(
            [
                f"SELECT partition, offset, timestamp, key, value {rest}",
                f"SELECT partition, offset, {field} {rest} ORDER BY {order} {self.limit()}",
                f"SELECT partition, offset {rest} AND partition = {rng.randrange(4)} ORDER BY offset {rng.choice(['', 'DESC'])} {self.limit()}",
                f"SELECT CAST({field} AS TEXT) AS f, count(*), min({rng.choice(FIELDS).format('')}) + 0.0 {rest} GROUP BY f",
                f"SELECT partition, count(*), max(offset) {rest} GROUP BY partition",
                f"SELECT {rng.choice(['max', 'min'])}({rng.choice(['offset', 'timestamp'])}) {rest}",
                f"SELECT offset, {field} FROM (SELECT * {rest} ORDER BY {order} {self.limit()})",
            ]
        )

    def join(self) -> str:
        rng = self.rng
        on = f"{rng.choice(JOIN_KEYS).format('x.')} = {rng.choice(JOIN_KEYS).format('y.')}"
        if rng.random() < 0.3:
            on += rng.choice([" AND y.timestamp BETWEEN x.timestamp AND x.timestamp + 500", " AND y.partition = x.partition"])
        outer, inner = rng.choice([("a x", "b y"), ("b x", "a y"), ("b x", "b y")])
        left, right = self.predicate("x."), self.predicate("y.")
        return rng.choice(
            [
                f"SELECT x.partition, x.offset, y.partition, y.offset FROM {outer} JOIN {inner} ON {on} WHERE {left} AND {right}",
                f"SELECT x.offset, y.offset, y.value->>'s' FROM {outer} LEFT JOIN {inner} ON {on} AND {right} WHERE {left}",
                f"SELECT x.offset, y.offset FROM {outer} FULL JOIN {inner} ON {on} WHERE {left} OR x.offset IS NULL",
                f"SELECT x.partition, x.offset FROM {outer} WHERE NOT EXISTS (SELECT 1 FROM {inner} WHERE {on})",
                f"SELECT x.offset, (SELECT y.offset FROM {inner} WHERE {on} ORDER BY y.offset DESC, y.partition LIMIT 1) FROM {outer}",
                f"SELECT count(*) FROM {outer} WHERE x.offset IN (SELECT y.offset * 3 FROM {inner} WHERE {right})",
                f"SELECT x.offset, e.value FROM {outer}, json_each(x.value, '$.list') e WHERE {left}",
            ]
        )

    def next(self) -> str:
        return self.join() if self.rng.random() < 0.25 else self.single()


def comparable(statement: str, rows: list[tuple[Any, ...]]) -> list[str]:
    texts = [repr(row) for row in rows]
    return texts if "LIMIT" in statement and not statement.endswith((")", " x")) else sorted(texts)


def compare(cluster: Cluster, seed: int, count: int) -> list[str]:
    rng, oracle = random.Random(seed), sqlite3.connect(":memory:")
    for topic, sizes in SIZES.items():
        sql.create(cluster, topic, len(sizes))
        partitions = [[random_record(rng, offset) for offset in range(size)] for size in sizes]
        for partition, records in enumerate(partitions):
            sql.write(cluster, topic, partition, records, per_batch=17)
        sql.plain_table(oracle, topic, partitions)
    queries = Queries(seed)
    statements = [queries.next() for _ in range(count)]
    result = sql.run(cluster, script="".join(f"{statement}; SELECT 1 AS end_of_rows;\n" for statement in statements))
    answers: list[list[tuple[Any, ...]]] = [[]]
    for row in result.rows:
        if "end_of_rows" in row:
            answers.append([])
        else:
            answers[-1].append(tuple(row.values()))
    checks = sql.Checks(cluster)
    if result.code != 0:
        return [f"{statements[min(len(answers), count) - 1]} fails: {result.errors[-500:]}"]
    for statement, rows in zip(statements, answers[:-1], strict=True):
        checks.equal(statement, comparable(statement, rows), comparable(statement, oracle.execute(statement).fetchall()))
    checks.true("most queries have rows", sum(map(bool, answers)) > count / 2)
    return checks.problems[:10]


@scenario(Tier.CI, nodes="Rbc")
def sql_equals_sqlite_on_plain_tables(cluster: Cluster) -> list[str]:
    return compare(cluster, 1, 300)


@scenario(Tier.PRODUCT, nodes="Rbc,Rbc,Rbc", seconds=900)
@scenario(Tier.PRODUCT, nodes="Abc", seconds=900)
def sql_equals_sqlite_in_many_queries(cluster: Cluster) -> list[str]:
    return compare(cluster, 2, 600)
