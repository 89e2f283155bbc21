"""Statements that SQLite's own rules would answer wrongly give the expected rows or an error with a hint."""

from __future__ import annotations

import contextlib
import http.server
import json
import signal
import struct
import threading
import time
from collections.abc import Iterator, Sequence

from tests.harness import sql
from tests.harness.nodes import Cluster, wait_for
from tests.harness.scenario import Tier, scenario
from tests.harness.sql import ONE_BROKER, Checks, Record, Running

PEOPLE = [
    {"first": "Ada", "last": "King", "at": "2020-01-01T00:00:00.000Z", "ms": 1577836800000, "error": "a", "n": 9, "paid": True,
     "address": {"city": "Oslo"}, "items": [{"sku": "x"}, {"sku": 1.5}]},
    {"error": "b", "n": 10, "customer": "ada", "odd name": None},
]  # fmt: skip
SCHEMAS = [
    {"schema": '"string"'},
    {"schema": '"long"'},
    {"schema": '{"type":"record","name":"R","fields":[{"name":"n","type":"long"}]}'},
    {"schema": "{}", "schemaType": "JSON"},
    {"schema": 'syntax = "proto3"; message K { string id = 1; }', "schemaType": "PROTOBUF"},
]


@contextlib.contextmanager
def registry() -> Iterator[tuple[str, str]]:
    """Yields the option that names a registry with SCHEMAS, whose ids start at 1."""

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            number = int(self.path.split("?")[0].rsplit("/", 1)[1])
            is_known = 0 < number <= len(SCHEMAS)
            body = json.dumps(SCHEMAS[number - 1] if is_known else {"error_code": 40403, "message": "Schema not found"}).encode()
            self.send_response(200 if is_known else 404)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

        def log_message(self, format: str, *args: object) -> None:
            pass

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
        try:
            yield "--schema-registry", f"http://127.0.0.1:{server.server_port}"
        finally:
            server.shutdown()


def framed(schema_id: int, payload: bytes) -> bytes:
    return struct.pack(">bI", 0, schema_id) + payload


def fill(checks: Checks, topic: str, records: Sequence[Record]) -> None:
    sql.create(checks.cluster, topic)
    sql.write(checks.cluster, topic, 0, records)


def fill_keys(checks: Checks, topic: str, *keys: bytes) -> None:
    fill(checks, topic, [Record(b"{}", key) for key in keys])


def check_times(checks: Checks) -> None:
    at = "value->>'at'"
    for condition in (
        f"{at} > ago('1h')", f"ago('1h') < {at}", f"{at} BETWEEN ago('1h') AND ago('1s')", f"{at} NOT BETWEEN 1 AND 2", f"{at} >= 1577836800000",
        f"timestamp BETWEEN 0 AND {at}", f"{at} = timestamp", f"{at} IN (ts('2020-01-01'))", f"{at} > value->>'ms'", f"timestamp - {at} > 5",
        f"CAST({at} AS BIGINT) > 5", f"{at} > (SELECT max(timestamp) FROM t)", f"n = 0 OR ({at}) > ago('1h') - 5",
    ):  # fmt: skip
        checks.refused(f"SELECT value->>'n' AS n FROM t WHERE {condition}", at + ")")
    checks.refused(f"SELECT * FROM (SELECT {at} AS at FROM t LIMIT 9) WHERE at > ago('1h')", "ts(at)")
    checks.refused(f"SELECT 1 FROM t GROUP BY key HAVING max({at}) > ago('1h')", f"ts(max({at}))")
    for number in ("value->>'ms'", f"ts({at})", "offset = 7 OR timestamp"):
        checks.refused(f"SELECT * FROM t WHERE {number} > '2019-01-01'", "ts('2019-01-01')")
    checks.refused("SELECT * FROM t WHERE value->>'first' > ago('1h')", "cannot be compared with a time")
    checks.refused("SELECT date(timestamp) FROM t", "iso(timestamp)")
    checks.refused("SELECT * FROM t WHERE timestamp > unixepoch() - 3600", "milliseconds")
    checks.rows(f"SELECT ts({at}) > ago('1h'), {at} > '2019', {at} = 5, value->>'ms' < ago('1h'), iso({at}) FROM t LIMIT 1",
                [(0, 1, 0, 1, PEOPLE[0]["at"])])  # fmt: skip


def check_operators_and_casts(checks: Checks) -> None:
    checks.rows("SELECT value->>'first' || ' ' || value->>'last', -value->>'n', ~t.value->>'n', 'in ' || value->'address'->>'city', "
                "'[' || offset || ']' ->> 0, 1 - value->>'n' FROM t LIMIT 1", [("Ada King", -9, -10, "in Oslo", 0, -8)])  # fmt: skip
    checks.equal("a column keeps its name", list(sql.run(checks.cluster, "SELECT -value->>'n' FROM t").rows[0]), ["-value->>'n'"])
    for name, hint in (("STRING", "AS TEXT"), ("UUID", "AS TEXT"), ("BYTES", "AS BLOB"), ("TIMESTAMP", "ts("), ("date", "ts("), ("JSON", "json(")):
        checks.refused(f"SELECT CAST(value->>'first' AS {name}) FROM t", hint)
    for expression in ("'n: ' || value->>'n' + 1", "value->>'first' + ' ' + value->>'last'"):
        checks.refused(f"SELECT {expression} FROM t", "in parentheses")
    checks.refused("SELECT 1 FROM t WHERE value->>'paid' = 'true'", "without quotes")
    for condition in ("value->>'paid' IN ('true', 1)", "value->>'paid' = 'true' OR value->>'paid' = true"):
        checks.rows(f"SELECT offset FROM t WHERE {condition}", [(0,)])
    checks.refused("SELECT CAST('yes' AS BOOLEAN)", "not a BOOLEAN")
    checks.rows("SELECT CAST('true' AS BOOLEAN), CAST(value->>'paid' AS BOOL), CAST(value->>'n' AS VARCHAR(9)), CAST('1.5' AS DECIMAL(3, 1)) "
                "FROM t LIMIT 1", [(1, 1, "9", 1.5)])  # fmt: skip
    checks.true("-> beside a string is reported", "Write ->>" in checks.rows("SELECT 1 FROM t WHERE value->'first' = 'Ada'", []).errors)


def check_names(checks: Checks) -> None:
    for statement in (
        "SELECT count(*) FROM (SELECT value->>'error' AS error, count(*) FROM t GROUP BY error)",
        "SELECT value->>'error' error FROM t WHERE error = 'a'",
        "SELECT value->>'error' AS key, count(*) FROM t GROUP BY key",
        "SELECT value->>'n' AS value FROM t WHERE value > 9",
        "WITH c AS (SELECT * FROM t) SELECT value->>'error' AS key FROM c GROUP BY key",
        "SELECT offset AS size FROM t ORDER BY -size",
        "SELECT timestamp / 60000 AS timestamp FROM t GROUP BY timestamp",
        "SELECT lower(key) AS key FROM t GROUP BY key",
        "SELECT coalesce(key, value) AS key FROM t GROUP BY key",
        "SELECT sum(size) AS size FROM t GROUP BY key HAVING size > 100",
    ):
        checks.refused(statement, "Choose another alias")
    for statement, rows in (
        ("SELECT value->>'error' AS error FROM t GROUP BY 1 ORDER BY error DESC", [("b",), ("a",)]),
        ("SELECT value->>'error' AS error FROM t WHERE t.error IS NULL GROUP BY value->>'error'", [("a",), ("b",)]),
        ("SELECT value->>'n' AS value FROM t WHERE value->>'n' > 9 AND value IS NOT NULL", [(10,)]),
        ("SELECT iso(timestamp) AS timestamp FROM t WHERE timestamp > ago('1h')", []),
        ("SELECT sum(size) > 0 AS size FROM t WHERE size > 0 HAVING sum(size) > 0", [(1,)]),
        ("SELECT offset AS o, t.partition p FROM t WHERE o > 0 GROUP BY p, o HAVING o = 1 ORDER BY -o", [(1, 0)]),
        ("SELECT coalesce(key, 'none') AS key, count(*) FROM t GROUP BY key", [("none", 2)]),
        ("SELECT CAST(key AS TEXT) AS key, count(*) FROM t GROUP BY key", [(None, 2)]),
        ("SELECT as_integer(raw_key) AS key, count(*) FROM t GROUP BY key", [(None, 2)]),
        ("SELECT n AS key FROM (SELECT value->>'n' AS n FROM t) WHERE key = 9", [(9,)]),
        ("SELECT n + 1 AS size FROM (SELECT value->>'n' AS n FROM t) WHERE size = 11", [(11,)]),
    ):
        checks.rows(statement, rows)
    checks.refused("SELECT first FROM t", "no such column: first. Write value->>'first'")
    checks.refused("SELECT 1 FROM topic('t') p WHERE p.city = 'Oslo'", "value->>'$.address.city'")
    checks.refused("SELECT absent FROM t", "no such column: absent.\n")


def check_binary_keys(checks: Checks) -> None:
    for topic, form in (("shorts", ">h"), ("ints", ">i"), ("longs", ">q"), ("doubles", ">d")):
        fill_keys(checks, topic, *(struct.pack(form, number) for number in (9, 10, -200)))
        function = "as_real" if topic == "doubles" else "as_integer"
        checks.refused(f"SELECT count(*) FROM {topic} WHERE key = 9", f"{function}(raw_key)")
        checks.rows(f"SELECT {function}(raw_key) FROM {topic} WHERE {function}(raw_key) < 10", [(9,), (-200,)])
    fill_keys(checks, "printable", *(struct.pack(">h", number) for number in (9, 10, 30000)))
    checks.refused("SELECT 1 FROM printable WHERE key = 9", "as_integer(raw_key)")
    fill_keys(checks, "texts", b"9", b"10", b"\0\0\0\1")
    for rest in (
        "latest('longs') WHERE key = '9'", "longs WHERE key IN (9, 10)", "longs WHERE key > 5", "longs WHERE key = 9 OR offset = 7",
        "longs WHERE CAST(key AS INTEGER) = 9", "t JOIN longs l ON l.key = t.value->>'n'", "longs l LEFT JOIN t ON l.key = t.value->>'n'",
        "longs JOIN ints USING (key)", "texts LEFT JOIN longs USING (key)", "t WHERE value->>'n' IN (SELECT key FROM longs)",
        "longs WHERE key IN (SELECT value->>'n' FROM t)", "(SELECT key AS id FROM longs) WHERE id = 9",
        "longs l LEFT JOIN (SELECT value->>'n' AS n FROM t GROUP BY 1) c ON c.n = l.key",
        "t LEFT JOIN (SELECT key FROM longs GROUP BY 1) l ON l.key = t.value->>'n'",
        "longs WHERE offset >= 0 AND key = 9 EMIT CHANGES",
    ):  # fmt: skip
        checks.refused(f"SELECT 1 FROM {rest}", "as_integer(raw_key)")
    for condition in ("key = x'00000009'", "key IN (x'ffffff38', x'00000009')"):
        checks.refused(f"SELECT 1 FROM ints WHERE {condition}", "raw_key = x'00000009'")
    checks.rows("SELECT offset FROM ints WHERE key = x'ffffff38'", [(2,)])
    checks.rows("SELECT count(*) FROM longs a JOIN longs b USING (key)", [(3,)])
    checks.rows("SELECT count(c.id) FROM longs l LEFT JOIN (SELECT key AS id FROM longs GROUP BY 1) c ON c.id = l.key", [(3,)])
    checks.rows("WITH c AS MATERIALIZED (SELECT value->>'n' AS n FROM t) SELECT count(*) FROM c JOIN texts x ON x.key = CAST(c.n AS TEXT)", [(2,)])
    checks.rows("SELECT count(*), count(l.key) FROM longs l JOIN t ON as_integer(l.raw_key) = t.value->>'n'", [(2, 2)])
    checks.rows("SELECT x.key FROM t JOIN texts x ON x.key = t.value->>'n' WHERE x.key IN (9, 11)", [("9",)])
    fill(checks, "counts", [Record(struct.pack(">q", 5), b"k")])
    for statement in ("SELECT sum(value) FROM counts", "SELECT 1 FROM counts WHERE value = 5"):
        checks.refused(statement, "as_integer(raw_value)")
    fill_keys(checks, "quoted", b'"ada"')
    for rest in ("quoted WHERE key = 'ada'", "quoted q LEFT JOIN t ON q.key = t.value->>'customer'", "t LEFT JOIN quoted q ON q.key = t.value->>'customer'"):
        checks.refused(f"SELECT 1 FROM {rest}", "key->>'$'")
    checks.rows("SELECT 1 FROM quoted WHERE key->>'$' = 'ada' AND key LIKE '%ada%' AND key != ''", [(1,)])


def check_registry_keys(checks: Checks, option: tuple[str, str]) -> None:
    fill_keys(checks, "avro_text", framed(1, b"\x06ada"))
    fill_keys(checks, "json_text", framed(4, b'"\\u0061da"'))
    fill_keys(checks, "avro_long", framed(2, b"\x14"), framed(2, b"\x12"))
    fill_keys(checks, "json_number", framed(4, b"10"), framed(4, b"9.0"))
    fill_keys(checks, "protobuf", framed(5, b"\0\x0a\x03ada"))
    fill_keys(checks, "large", struct.pack(">q", 1 << 40))
    for topic in ("avro_text", "json_text"):
        checks.rows(f"SELECT key, key->>'$' FROM latest('{topic}') WHERE key = 'ada'", [("ada", "ada")], *option)
        checks.rows(f"SELECT count(*) FROM t JOIN {topic} c ON c.key = t.value->>'customer'", [(1,)], *option)
    checks.refused("SELECT 1 FROM avro_text WHERE key = 'ada'", "--schema-registry")
    for topic in ("avro_long", "json_number"):
        checks.rows(f"SELECT offset, key = 9, key > 9, key BETWEEN 2 AND 11 FROM {topic} ORDER BY key", [(1, 1, 0, 1), (0, 0, 1, 1)], *option)
        checks.rows(f"SELECT count(*) FROM t JOIN {topic} c ON c.key = t.value->>'n'", [(2,)], *option)
    plan = sql.run(checks.cluster, "EXPLAIN SELECT 1 FROM t LEFT JOIN avro_long c ON c.key = t.value->>'n'", *option)
    checks.true("a join on decoded keys has an index", b"copied once and indexed" in plan.output, plan)
    checks.refused("SELECT 1 FROM protobuf WHERE key = 'ada'", "key->>'name'", *option)
    checks.rows("SELECT 1 FROM protobuf WHERE key->>'id' = 'ada'", [(1,)], *option)
    for topic in ("longs", "large"):
        checks.refused(f"SELECT 1 FROM {topic} WHERE key = 9", "as_integer(raw_key)", *option)


def check_insert(checks: Checks, option: tuple[str, str]) -> None:
    expected = [('{"address":{"city":"Oslo"},"paid":true,"first":"Ada"}',)]
    sql.create(checks.cluster, "made")
    for offset, query in enumerate((
        "SELECT value->'address' AS address, value->'paid' AS paid, value->'first' AS first FROM t WHERE offset = 0 ORDER BY 3",
        "SELECT json_extract(value, '$.address') address, value->>'paid' paid, value->>'first' AS first FROM t WHERE paid = 1",
        "SELECT * FROM (SELECT json_object('city', 'Oslo') AS address, coalesce(value->'paid', 'x') AS paid, 'Ada' AS first FROM t LIMIT 1)",
        "(address, paid, first) VALUES (json_object('city', 'Oslo'), json('true'), 'Ada')",
    )):  # fmt: skip
        checks.rows(f"INSERT INTO made {query}", [(1,)])
        checks.rows(f"SELECT value FROM made WHERE offset = {offset}", expected)
    headers = [(b"__key_schema_id", framed(1, b"")), (b"h", b"1"), (b"__value_schema_id", framed(3, b""))]
    fill(checks, "headed", [Record(b"\x0e", b"\x06ada", headers=headers)])
    sql.create(checks.cluster, "copied")
    for columns in ("*", "raw_key, raw_value, headers", "raw_key, value->>'n' AS n, headers"):
        checks.rows(f"INSERT INTO copied SELECT {columns} FROM headed", [(1,)], *option)
    checks.rows("INSERT INTO copied SELECT * FROM headed", [(1,)])
    checks.rows("SELECT key, value->>'n', json_array_length(headers) FROM copied", [("ada", 7, count) for count in (1, 3, 2, 3)], *option)


def check_describe(checks: Checks, option: tuple[str, str]) -> None:
    position = [(name, "integer", 2) for name in ("partition", "offset", "timestamp")]
    fields = [
        ("'first'", "text", 1), ("'last'", "text", 1), ("'at'", "time as text", 1), ("'ms'", "integer", 1), ("'error'", "text", 2),
        ("'n'", "integer", 2), ("'paid'", "boolean", 1), ("'address'", "object", 1), ("'$.address.city'", "text", 1), ("'items'", "array", 1),
        ("'$.items[0]'", "object", 1), ("'$.items[0].sku'", "text, real", 1), ("'customer'", "text", 1), ("'$.\"odd name\"'", "null", 1),
    ]  # fmt: skip
    values = [("value", "object", 2), *((f"value->>{path}", kind, count) for path, kind, count in fields)]
    rows = [*position, ("key", "null", 2), *values, ("headers", "array", 2), ("header(headers, 'trace')", "text", 2)]
    described = checks.rows("DESCRIBE t", rows)
    checks.equal("the names are expressions", sql.run(checks.cluster, f"SELECT {', '.join(row[0] for row in rows)} FROM t").code, 0)
    checks.true("DESCRIBE reports no bad records", "decoded" not in described.errors, described.errors)
    for topic, row in (("protobuf", ("key->>'id'", "text", 1)), ("headed", ("value->>'n'", "integer", 1)), ("avro_long", ("key", "integer", 2)),
                       ("topic('longs')", ("key", "8 bytes", 3)), ("kafka.lag", ("lag", "integer", None))):  # fmt: skip
        result = sql.run(checks.cluster, f"describe {topic};", *option)
        checks.true(f"DESCRIBE {topic} has {row}", row in result.values, result)
    for form, line in (("csv", b"key,null,2\n"), ("table", b"time as text")):
        checks.true(f"DESCRIBE as {form}", line in sql.run(checks.cluster, "DESCRIBE t", "--format", form).output)
    sql.create(checks.cluster, "long")
    checks.equal("the rows for an empty topic", len(sql.run(checks.cluster, "DESCRIBE long").rows), 6)
    sql.write(checks.cluster, "long", 0, [Record(json.dumps({f"f{i}_{j}": 1 for j in range(6)}).encode()) for i in range(500)], 250)
    wide = sql.run(checks.cluster, "DESCRIBE long")
    checks.equal("the work is bounded", (wide.total("records read"), len(wide.rows), "left out" in wide.errors), (200, 1006, True))
    checks.refused("DESCRIBE missing", "There is no topic 'missing'")
    checks.refused("DESCRIBE t WHERE 1", "Write DESCRIBE topic")


def check_starts(checks: Checks) -> None:
    sql.create(checks.cluster, "two", 2)
    for partition, values in enumerate((b"abc", b"def")):
        sql.write(checks.cluster, "two", partition, [Record(bytes([value])) for value in values])
    for condition, expected in (
        ("partition = 0 AND offset >= 1 OR partition = 1 AND offset >= 2", "bcf"),
        ("(partition, offset) >= (1, 1)", "ef"),
        ("(partition, offset) IN (VALUES (0, 2), (1, 0))", "cd"),
        ("offset = 1 + 1", "cf"),
    ):
        tail = Running(checks.cluster, f"SELECT value FROM two WHERE {condition} EMIT CHANGES")
        checks.equal(condition, {tail.next_values(30) for _ in expected}, {(letter,) for letter in expected})
        tail.end(signal.SIGTERM)
    tail = Running(checks.cluster, "SELECT value FROM two WHERE timestamp / 1000 > 0 EMIT CHANGES")
    checks.true("a start at the end is reported", tail.says("starts at the end"), tail.errors)
    tail.end(signal.SIGTERM)


def check_changed_timestamp_type(checks: Checks) -> None:
    cluster = checks.cluster
    fill(checks, "switched", [Record(b"", timestamp=time_ms) for time_ms in (500, 200, 100)])
    cluster.run("config", "alter", "topic", "switched", "--set", "message.timestamp.type=LogAppendTime")

    def has_append_time() -> bool:
        sql.write(cluster, "switched", 0, [Record(b"")])
        return bool(sql.run(cluster, f"SELECT 1 FROM switched WHERE timestamp > {int(time.time() - 3600) * 1000}").rows)

    checks.true("the setting applies", wait_for(has_append_time, sql.PATIENCE_SECONDS))
    checks.rows("SELECT timestamp FROM switched WHERE timestamp < 300", [(200,), (100,)])
    checks.rows("SELECT timestamp FROM switched WHERE timestamp < 300 ORDER BY offset DESC LIMIT 1", [(100,)])


def check_right_joins(checks: Checks) -> None:
    fill_keys(checks, "a", b"x")
    fill(checks, "b", [Record(b'{"n":1}', b"x", 1), Record(b'{"n":2}', b"y", 2)])
    fill_keys(checks, "latest", b"p", b"q", b"r")
    for tables, rows in (
        ("a RIGHT JOIN latest('b') l ON l.key = a.key", [(2, 1)]),
        ("a RIGHT OUTER JOIN topic('b') ON topic.key = a.key WHERE topic.size > 0 AND topic.value->>'n' > 0", [(2, 1)]),
        ("a RIGHT JOIN latest('b', 1) AS l USING (key)", [(1, 1)]),
        ("a FULL JOIN latest('b', 1) l ON l.key = a.key", [(1, 1)]),
        ("latest('a') a RIGHT JOIN b ON b.key = a.key", [(2, 1)]),
        ("latest('a') a FULL JOIN latest('b') b ON b.key = a.key", [(2, 1)]),
        ("latest('a') a JOIN topic('a') c ON c.key = a.key RIGHT JOIN b ON b.key = a.key", [(2, 1)]),
        ("a RIGHT JOIN latest('b') l ON l.key = a.key RIGHT JOIN latest('b') m ON m.key = l.key", [(2, 1)]),
        ("a RIGHT JOIN (latest('b')) l ON l.key = a.key", [(2, 1)]),
        ("a RIGHT JOIN json_each('[\"x\",\"y\"]') e ON e.value = a.key", [(2, 1)]),
    ):
        checks.rows(f"SELECT count(*), count(a.key) FROM {tables}", rows)
    sql.write(checks.cluster, "latest", 0, [Record(b"", b"p")])
    checks.rows("SELECT count(*) FROM latest", [(4,)])


@scenario(Tier.CI, nodes="Rbc", settings=ONE_BROKER)
def sql_gives_the_expected_rows_or_a_hint(cluster: Cluster) -> list[str]:
    checks = Checks(cluster)
    fill(checks, "t", [Record(json.dumps(person).encode(), headers=[(b"trace", b"7f")]) for person in PEOPLE])
    for check in (check_times, check_operators_and_casts, check_names, check_binary_keys, check_starts, check_changed_timestamp_type, check_right_joins):
        check(checks)
    with registry() as option:
        for check_with_registry in (check_registry_keys, check_insert, check_describe):
            check_with_registry(checks, option)
    return checks.problems
