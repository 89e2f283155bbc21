"""`ringmain sql --schema-registry`: framed values are decoded, and one that cannot be is a row with an error."""

from __future__ import annotations

import contextlib
import decimal
import http.server
import json
import socket
import struct
import subprocess
import tarfile
import threading
import urllib.request
from collections.abc import Iterator
from typing import Any

from tests.harness import frames, programs
from tests.harness.nodes import TOP, Cluster, end_with_parent, wait_for
from tests.harness.ports import free_port
from tests.harness.scenario import Need, Tier, scenario

APICURIO = "io.apicurio:apicurio-registry-app:2.3.1.Final:tar.gz:all"
ORACLE = ("confluent-kafka[avro,protobuf]==2.16.2", "grpcio-tools")
DOCUMENTS = {
    "/schemas/ids/1": {
        "schema": '{"type":"record","name":"Order","fields":[{"name":"n","type":"int"},{"name":"to","type":"City"}]}',
        "references": [{"name": "City", "subject": "geo/city", "version": 2}],
    },
    "/subjects/geo%2Fcity/versions/2": {"schema": '{"type":"enum","name":"City","symbols":["Lima","Oslo"]}'},
    "/schemas/ids/2": {"schemaType": "PROTOBUF", "schema": 'syntax = "proto3"; message Order { int32 n = 1; }'},
    "/schemas/ids/3": {"schemaType": "JSON", "schema": "{}"},
    "/schemas/ids/4": {
        "schemaType": "PROTOBUF",
        "schema": 'syntax = "proto3"; import public "order.proto";',
        "references": [{"name": "order.proto", "subject": "order", "version": 1}],
    },
    "/subjects/order/versions/1": {"schema": 'syntax = "proto3"; message Other {} message Order { int32 n = 1; }'},
}


@contextlib.contextmanager
def mock_registry(requests: list[str]) -> Iterator[str]:
    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            requests.append(self.path)
            code = 404 if self.path.startswith("/wrong") else 40403
            body = json.dumps(DOCUMENTS.get(self.path, {"error_code": code})).encode()
            self.send_response(200 if self.path in DOCUMENTS else 404)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

        def log_message(self, format: str, *args: Any) -> None:
            pass

    with http.server.HTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        try:
            yield f"http://127.0.0.1:{server.server_port}"
        finally:
            server.shutdown()


def framed(schema_id: int, payload: bytes) -> bytes:
    return struct.pack(">bI", 0, schema_id) + payload


def append_values(cluster: Cluster, values: list[bytes]) -> None:
    host, port = cluster.bootstrap.rsplit(":", 1)
    with socket.create_connection((host, int(port)), 30) as connection:
        for value in values:
            batch = frames.batch(value)
            assert wait_for(lambda: frames.produce(connection, "orders", [0], batch, -1) == [0], 30)  # noqa: B023


def select(cluster: Cluster, url: str, columns: str) -> subprocess.CompletedProcess[str]:
    return cluster.run("sql", f"SELECT {columns} FROM orders ORDER BY offset", "--schema-registry", url)


@scenario(Tier.CI, nodes="Rbc")
def framed_values_are_decoded_and_bad_ones_are_rows(cluster: Cluster) -> list[str]:
    cluster.create("orders", replicas=1)
    good = [framed(1, b"\x02\x02"), framed(1, b"\x04\0"), framed(2, b"\0\x08\x03"), framed(3, b'{"n":4}'), b'{"n":5}']
    append_values(cluster, [*good, framed(9, b"x"), framed(9, b"y"), framed(2, b"\0\x12\x80\x80\x80\x80\x04")])
    append_values(cluster, [framed(4, b"\x02\x02\x08\x06")])
    header = "json_object('__value_schema_id', char(0, 0, 0, 0, 2, 0))"
    assert cluster.run("sql", f"INSERT INTO orders (value, headers) VALUES (x'0807', {header})").returncode == 0
    requests: list[str] = []
    with mock_registry(requests) as url:
        done = select(cluster, url, "value->>'n' AS n, value->>'to' AS city, schema_id, error")
        rows = [json.loads(line) for line in done.stdout.splitlines()]
        seen = [(row["n"], row["city"], row["schema_id"], row["error"] is not None) for row in rows]
        expected = [(1, "Oslo", 1, False), (2, "Lima", 1, False), (3, None, 2, False), (4, None, 3, False),
                    (5, None, None, False), (None, None, 9, True), (None, None, 9, True), (None, None, 2, True),
                    (6, None, 4, False), (7, None, 2, False)]
        problems = [] if done.returncode == 0 and seen == expected else [f"unexpected rows: {done.stdout} {done.stderr}"]
        if sorted(requests) != sorted([*DOCUMENTS, "/schemas/ids/9"]):
            problems.append(f"each schema must be requested once: {requests}")
        failures = [select(cluster, url + "/wrong", "value")]
    for failed in [*failures, select(cluster, url, "value")]:
        if failed.returncode != 1 or "schema registry" not in failed.stderr:
            problems.append(f"without a registry the statement must fail: {failed.returncode} {failed.stderr}")
    return problems


def responds(url: str) -> bool:
    try:
        with urllib.request.urlopen(url + "/subjects", timeout=5):
            return True
    except OSError:
        return False


@contextlib.contextmanager
def apicurio(cluster: Cluster) -> Iterator[str]:
    folder, port = cluster.folder / "apicurio", free_port("127.0.0.1")
    with tarfile.open(programs.maven_file(APICURIO)) as archive:
        archive.extractall(folder)
    command = ["java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Dquarkus.http.host=127.0.0.1",
               f"-Dquarkus.http.port={port}", "-jar", str(next(folder.glob("*runner.jar")))]
    with (folder / "log").open("w") as log:
        process = subprocess.Popen(command, stdout=log, stderr=log, preexec_fn=end_with_parent)
    try:
        url = f"http://127.0.0.1:{port}/apis/ccompat/v6"
        assert wait_for(lambda: responds(url), 180, 0.5), "Apicurio did not start"
        yield url
    finally:
        process.kill()
        process.wait()


def exact(text: str) -> Any:
    return json.loads(text, parse_float=decimal.Decimal,
                      object_hook=lambda item: decimal.Decimal(item["decimal"]) if "decimal" in item else item)


def prepare() -> None:
    programs.maven_file(APICURIO)
    programs.python_with("schemas", *ORACLE)


@scenario(Tier.PRODUCT, nodes="Rbc", needs=[Need.KAFKA], seconds=900, prepare=prepare)
def random_avro_and_protobuf_equal_the_python_libraries(cluster: Cluster) -> list[str]:
    cluster.create("orders", replicas=1)
    with apicurio(cluster) as url:
        python = programs.python_with("schemas", *ORACLE) / "bin/python"
        oracle = subprocess.run([python, "-P", TOP / "tests/harness/schema_oracle.py", cluster.bootstrap, url, cluster.folder],
                                capture_output=True, text=True, timeout=600)
        done = select(cluster, url, "'' || value AS text")
        imported = cluster.run("schema", "import", "--from", url)
    own = cluster.run("sql", "SELECT '' || value AS text FROM orders ORDER BY offset", "--decode")
    if imported.returncode != 0 or own.stdout != done.stdout:
        return [f"the rows differ after an import: {imported.stderr} {own.stderr}"]
    expected = [exact(line) for line in oracle.stdout.splitlines()]
    seen = [exact(json.loads(line)["text"] or "null") for line in done.stdout.splitlines()]
    if oracle.returncode != 0 or len(seen) != len(expected):
        return [f"{len(seen)} rows for {len(expected)} records: {oracle.stderr[-2000:]} {done.stderr}"]
    return [f"{ours} is not {theirs}" for ours, theirs in zip(seen, expected, strict=True) if ours != theirs][:5]
