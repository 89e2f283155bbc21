"""Bounded statements of `ringmain sql`: what they return, what they fetch, and what they refuse."""

from __future__ import annotations

import json
import subprocess
import time
from pathlib import Path

from tests.harness import sql
from tests.harness.nodes import Cluster, end_with_parent, wait_for
from tests.harness.scenario import Need, Tier, scenario
from tests.harness.sql import ONE_BROKER, Checks, Record


def check_ranges(checks: Checks) -> None:
    cluster = checks.cluster
    sql.create(cluster, "big", 2)
    old, new = (sql.batch([Record(b"x" * 200, timestamp=start + i) for i in range(100)]) for start in (1000, 5000))
    for partition in range(2):
        sql.write_batches(cluster, "big", partition, [old] * 299 + [new])
    size = 600 * len(old)
    first = sql.run(cluster, "SELECT * FROM big LIMIT 10")
    checks.true("LIMIT 10 is one small fetch", len(first.rows) == 10 and first.total("bytes fetched") <= 1 << 17, first.errors)
    checks.equal("the columns", list(first.rows[0]), ["partition", "offset", "timestamp", "key", "value", "headers"])
    for names in (("partition", "offset", "timestamp"), ("ROWPARTITION", "ROWOFFSET", "ROWTIME")):
        one = checks.rows("SELECT {2} FROM big WHERE {0} = 1 AND {1} = 12342".format(*names), [(1042,)])
        checks.equal("fetches for one record", one.total("fetches"), 1)
        recent = checks.rows("SELECT count(*) FROM big WHERE {2} >= 5090".format(*names), [(20,)])
        checks.equal("records read since a time", recent.total("records read"), 20)
    for nothing in ("offset = 30000", "offset = -1", "partition = 2", "timestamp > 5099", "timestamp > ago('1h')"):
        checks.equal(f"fetches for {nothing}", checks.rows(f"SELECT * FROM big WHERE {nothing}", []).total("fetches"), 0)
    for statement, rows in (
        ("SELECT offset FROM big WHERE partition = 0 ORDER BY offset DESC LIMIT 10", [(29999 - i,) for i in range(10)]),
        ("SELECT timestamp FROM big ORDER BY timestamp DESC LIMIT 10", [(5099 - i // 2,) for i in range(10)]),
        ("SELECT max(offset) FROM big", [(29999,)]),
    ):
        checks.true(f"{statement} reads under 1 %", checks.rows(statement, rows).total("bytes fetched") < size / 100)
    plan = ["READ topic big", "  partition 1: offsets 29900 to 29949"]
    explained = "EXPLAIN SELECT * FROM big WHERE partition IN (1, 7) AND timestamp >= ts('1970-01-01 00:00:05') AND offset < 29950"
    checks.equal("fetches for EXPLAIN", checks.rows(explained, [(line,) for line in plan]).total("fetches"), 0)
    checks.refused("SELECT * FROM big WHERE timestamp > '2026-09-21 10:00'", "ts('2026-09-21 10:00')")


def check_times(checks: Checks) -> None:
    cluster = checks.cluster
    sql.create(cluster, "disordered")
    sql.write(cluster, "disordered", 0, [Record(b"", timestamp=time_ms) for time_ms in (100, 500, 200, 600, 300)], per_batch=1)
    checks.rows("SELECT timestamp FROM disordered WHERE timestamp < 350", [(100,), (200,), (300,)])
    checks.rows("SELECT timestamp FROM disordered WHERE timestamp < 350", [(100,), (200,)], "--max-disorder", "200ms")
    sql.create(cluster, "appended", 1, "message.timestamp.type=LogAppendTime")
    sql.write(cluster, "appended", 0, [Record(b"")] * 3)
    time.sleep(0.02)
    sql.write(cluster, "appended", 0, [Record(b"")] * 50)
    bound = sql.run(cluster, "SELECT timestamp FROM appended LIMIT 1").values[0][0]
    counted = checks.rows(f"SELECT count(*) FROM appended WHERE timestamp <= {bound}", [(3,)])
    checks.equal("records read up to an append time", counted.total("records read"), 3)
    checks.rows(
        "SELECT windowstart, window_end, count(*) FROM disordered WINDOW TUMBLING (SIZE 250 MILLISECONDS)",
        [(0, 250, 2), (250, 500, 1), (500, 750, 2)],
    )


def check_keys(checks: Checks) -> None:
    cluster = checks.cluster
    sql.create(cluster, "keyed", 7)
    cluster.run("produce", "keyed", "--key-separator", ":", text="alice:murmur2\n")
    subprocess.run(["kcat", "-P", "-b", cluster.bootstrap, "-t", "keyed", "-K", ":"], input=b"alice:crc32\n", check=True, timeout=120)
    checks.rows("SELECT count(DISTINCT partition) FROM keyed WHERE key = 'alice'", [(2,)])
    for name in ("murmur2", "crc32"):
        checks.rows("SELECT value FROM keyed WHERE key = 'alice'", [(name,)], "--partitioner", name)
    sql.create(cluster, "state")
    changes = [(b"a", b"1"), (b"b", b"1"), (b"c", b"1"), (None, b"1"), (b"a", b"2"), (b"b", None)]
    sql.write(cluster, "state", 0, [Record(value, key, 1000 + i) for i, (key, value) in enumerate(changes)])
    checks.rows("SELECT key, value FROM latest('state') ORDER BY key", [("a", "2"), ("c", "1")])
    for old in ("value = '1'", "offset < 4", "timestamp < 1004", "offset IN (0, 1, 2)"):
        checks.rows(f"SELECT key FROM latest('state') WHERE {old}", [("c",)])
    checks.rows("SELECT key, value FROM latest('state', 1003) ORDER BY key", [("a", "1"), ("b", "1"), ("c", "1")])
    joined = checks.rows("SELECT s.offset, l.value FROM state s JOIN latest('state') l USING (key) ORDER BY 1", [(0, "2"), (2, "1"), (4, "2")])
    checks.equal("records read by a join", joined.total("records read"), 12)


def start_transaction(checks: Checks, name: str, value: str) -> subprocess.Popen[bytes]:
    cluster = checks.cluster
    words = [cluster.binary, "produce", "ledger", "--transactional-id", name, "--bootstrap", cluster.bootstrap]
    process = subprocess.Popen(words, stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, preexec_fn=end_with_parent)
    assert process.stdin is not None
    process.stdin.write(value.encode() + b"\n")
    process.stdin.flush()
    statement = f"SELECT 1 FROM ledger WHERE value = '{value}'"
    checks.true(f"{value} is written", wait_for(lambda: bool(sql.run(cluster, statement, "--isolation", "uncommitted").rows), 120))
    return process


def check_transactions(checks: Checks) -> None:
    cluster = checks.cluster
    sql.create(cluster, "ledger")
    aborted = start_transaction(checks, "one", "aborted")
    aborted.kill()
    aborted.wait()
    cluster.run("produce", "ledger", "--transactional-id", "one", text="committed\n", seconds=120)
    checks.true("the commit is visible", wait_for(lambda: bool(sql.run(cluster, "SELECT 1 FROM ledger").rows), 120))
    still_open = start_transaction(checks, "two", "open")
    checks.rows("SELECT value FROM ledger", [("committed",)])
    checks.rows("SELECT value FROM ledger ORDER BY offset DESC LIMIT 10", [("committed",)])
    checks.rows("SELECT value FROM ledger WHERE offset = 1", [])  # the abort marker
    checks.rows("SELECT value, aborted FROM ledger", [("aborted", 1), ("committed", 0), ("open", None)], "--isolation", "uncommitted")
    still_open.kill()
    still_open.wait()


def check_bad_records(checks: Checks) -> None:
    cluster = checks.cluster
    sql.create(cluster, "mixed")
    bad = [b'{"n":', b'{"n":1}\0', b'{"n":"\xff"}', b"[" * 10000 + b"]" * 10000]
    sql.write(cluster, "mixed", 0, [Record(value) for broken in bad for value in (b'{"n":5,"l":[1]}', broken)])
    for expression in ("value->>'n'", "json_extract(value, '$.n')", "value->'n'", "json_array_length(value, '$.l') * 5"):
        result = checks.rows(f"SELECT count(*), sum({expression}) FROM mixed", [(8, 20)])
        checks.true("the bad records are counted", "4 records could not be decoded" in result.errors, result.errors)
    checks.rows("SELECT sum(value->>'n') FROM (SELECT value FROM mixed LIMIT 8)", [(20,)])
    checks.rows("SELECT count(json_type(value)) FROM (SELECT value FROM mixed LIMIT 8)", [(4,)])
    checks.rows("SELECT count(*) FROM mixed m, json_each(m.value)", [(8,)])
    checks.rows("SELECT offset, length(raw_value) FROM mixed WHERE error IS NOT NULL", [(2 * i + 1, len(v)) for i, v in enumerate(bad)])
    for statement in ("SELECT value->>'n' FROM mixed", "SELECT * FROM mixed"):
        checks.refused(statement, "offset 1 of partition 0 of topic mixed", "--strict")
    sql.create(cluster, "bomb", 1, "max.message.bytes=10000000")
    sql.write_batches(cluster, "bomb", 0, [sql.batch([Record(b"0" * 6000000)], is_gzip=True), sql.batch([Record(b"1")])])
    checks.rows("SELECT offset, value, error LIKE '%--memory%' FROM bomb", [(0, None, 1), (1, "1", None)], "--memory", "16M")


def check_output(checks: Checks) -> None:
    cluster = checks.cluster
    sql.create(cluster, "odd")
    headers = [(b"h", b"1"), (b"h", None), (b"bin", b"\xff"), (b"trace", b"a"), (b"trace", b"b")]
    sql.write(cluster, "odd", 0, [Record(None, b"\xff\0"), Record(b"", b""), Record(b"null", headers=headers)])
    consumed = [json.loads(line) for line in cluster.run("consume", "odd", "--exit", "--json").stdout.splitlines()]
    checks.equal("the same JSON as consume", sql.run(cluster, "SELECT topic, * FROM odd").rows, consumed)
    checks.rows("SELECT key, value FROM odd", [([255, 0], None), ("", ""), (None, "null")])
    checks.rows("SELECT header(headers, 'trace'), header(headers, 'bin'), header(headers, 'h') FROM odd WHERE offset = 2", [("b", [255], None)])
    sql.create(cluster, "packed")
    for codec in ("gzip", "snappy", "lz4", "zstd"):
        subprocess.run(["kcat", "-P", "-b", cluster.bootstrap, "-t", "packed", "-z", codec], input=codec.encode() * 100, check=True, timeout=120)
    checks.rows("SELECT substr(value, 1, 3) FROM packed WHERE value REGEXP '(.{3,6})\\1$'", [("gzi",), ("sna",), ("lz4",), ("zst",)])
    cells = "SELECT '=1+1' AS \"@a\", '@x' b, 'say \"hi\"' c, 'a' || char(10) || 'b' d, -5 e, '-5' f, NULL g, '' h, x'00ff' i"
    expected = b'\'@a,b,c,d,e,f,g,h,i\n\'=1+1,\'@x,"say ""hi""","a\nb",-5,-5,,"",0x00ff\n'
    checks.equal("CSV", sql.run(cluster, cells, "--format", "csv").output, expected)
    checks.equal("verbatim CSV", sql.run(cluster, "SELECT '=1' a", "--format", "csv", "--csv-verbatim").output, b"a\n=1\n")
    table = sql.run(cluster, "SELECT 10 AS n, char(27, 91, 155, 8238) AS text UNION ALL SELECT 7, NULL", "--format", "table")
    checks.equal("a table", table.output, b"n   text\n--  -----------------\n10  \\x1b[\\u009b\\u202e\n 7  NULL\n")
    checks.true("an error has no escape sequence", "\x1b" not in sql.run(cluster, 'SELECT "\x1b[31m"').errors)


def check_names_and_refusals(checks: Checks) -> None:
    cluster = checks.cluster
    for topic in ("Case", "case", "Web.Log-1", "lag"):
        sql.create(cluster, topic)
        sql.write(cluster, topic, 0, [Record(topic.encode())])
    checks.rows("SELECT value FROM \"web.log-1\" UNION ALL SELECT value FROM lag UNION ALL SELECT value FROM topic('Case')",
                [("Web.Log-1",), ("lag",), ("Case",)])  # fmt: skip
    checks.refused('SELECT * FROM "Case" a, "case" b', "differ only in case")
    checks.refused("SELECT * FROM Web.Log-1", "double quotes")
    checks.refused("SELECT * FROM missing", "There is no topic 'missing'")
    checks.refused('SELECT "misspelled" FROM lag', "no such column")
    file = Path(cluster.folder) / "attached.db"
    for statement in (f"ATTACH '{file}' AS x", f"VACUUM INTO '{file}'", "PRAGMA temp_store_directory = '/'", "DROP TABLE lag"):
        checks.refused(statement, "Only SELECT")
    for statement in ("UPDATE lag SET value = 1", "DELETE FROM lag"):
        checks.refused(statement, "cannot be updated or deleted")
    for statement in (f"SELECT load_extension('{file}')", "WITH x AS (SELECT 1) DELETE FROM lag", "SELECT * FROM pragma_database_list",
                      "WITH x AS (SELECT 1) UPDATE sqlite_master SET sql = ''", f"SELECT readfile('{file}')"):  # fmt: skip
        checks.refused(statement, "SQL error")
    checks.true("no file was made", not file.exists())
    checks.true("no topic was created", "missing" not in [row["topic"] for row in sql.run(cluster, "SHOW TOPICS").rows])


def check_catalog(checks: Checks) -> None:
    cluster = checks.cluster
    checks.equal("groups that queries made", json.loads(cluster.run("group", "list", "--json").stdout), [])
    cluster.run("consume", "state", "--group", "readers", "--count", "4", seconds=120)
    described = [line.split() for line in cluster.run("group", "describe", "readers").stdout.splitlines()]
    checks.true("group describe has the same lag", ["state", "0", "4", "6", "2"] in [words[:5] for words in described], described)
    checks.equal("fetches for kafka.lag", checks.rows("SELECT * FROM kafka.lag", [("readers", "state", 0, 4, 6, 2)]).total("fetches"), 0)
    checks.rows("SELECT partition, start_offset, end_offset FROM kafka.partitions WHERE topic = 'big'", [(0, 0, 30000), (1, 0, 30000)])
    stuck = "SELECT s.value FROM kafka.lag l JOIN state s ON s.partition = l.partition AND s.offset = l.committed_offset"
    checks.equal("records read to find where a group is", checks.rows(stuck, [("2",)]).total("records read"), 1)


@scenario(Tier.CI, nodes="Rbc", needs=[Need.KCAT], settings=ONE_BROKER)
@scenario(Tier.PRODUCT, nodes="Abc", needs=[Need.KCAT], settings=ONE_BROKER)
def sql_reads_what_a_query_needs(cluster: Cluster) -> list[str]:
    checks = Checks(cluster)
    for check in (check_ranges, check_times, check_keys, check_transactions, check_bad_records, check_output, check_names_and_refusals, check_catalog):
        check(checks)
    return checks.problems
