"""`ringmain rest` as a process, and a small HTTP client for it."""

from __future__ import annotations

import base64
import http.client
import json
import socket
import ssl
import subprocess
import time
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

from tests.harness.nodes import Cluster, end_with_parent, wait_for

PATIENCE_SECONDS = 60
V2 = "application/vnd.kafka.v2+json"
JSON = "application/vnd.kafka.json.v2+json"
BINARY = "application/vnd.kafka.binary.v2+json"
TEXT = "application/vnd.kafka.text.v2+json"
ONE_NODE = {
    "offsets.topic.replication.factor": "1",
    "offsets.topic.num.partitions": "1",
    "transaction.state.log.replication.factor": "1",
    "transaction.state.log.min.isr": "1",
    "auto.create.topics.enable": "false",
}


def encoded(data: bytes) -> str:
    return base64.b64encode(data).decode()


def basic(user: str, password: str) -> dict[str, str]:
    return {"Authorization": "Basic " + encoded(f"{user}:{password}".encode())}


@dataclass
class Reply:
    status: int
    text: bytes
    headers: http.client.HTTPMessage

    @property
    def json(self) -> Any:
        return json.loads(self.text)

    def expect(self, status: int, code: int | None = None) -> Any:
        assert self.status == status and (code is None or self.json["error_code"] == code), f"{self.status} {self.text[:500]!r}"
        return self.json if self.text else None


class Gateway:
    """On leaving the `with` block it must stop cleanly on SIGTERM."""

    def __init__(self, cluster: Cluster, *options: str, bootstrap: str | None = None, tls: ssl.SSLContext | None = None) -> None:
        self.log_path = cluster.folder / f"gateway-{time.monotonic_ns()}.log"
        self.tls = tls
        self.headers: dict[str, str] = {}
        listen = [] if "--listen" in options else ["--listen", "127.0.0.1:0"]
        command = [cluster.binary, "rest", *listen, "--json", "--bootstrap", bootstrap or cluster.bootstrap, *options]
        with self.log_path.open("w") as log:
            self.process = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=log, text=True, preexec_fn=end_with_parent)
        assert self.process.stdout is not None
        text = ""
        while not text.rstrip().endswith("}"):
            line = self.process.stdout.readline()
            assert line, f"the gateway did not start: {self.log()}"
            text += line
        self.url: str = json.loads(text)["url"]
        self.address = (str(urlsplit(self.url).hostname), int(urlsplit(self.url).port or 0))

    def __enter__(self) -> Gateway:
        return self

    def __exit__(self, kind: object, error: object, trace: object) -> None:
        if isinstance(error, BaseException):
            error.add_note(f"the gateway's status is {self.process.poll()}, and its log ends: {self.log()[-1500:]}")
            self.process.kill()
            self.process.wait()
        else:
            self.stop()

    def stop(self) -> None:
        self.process.terminate()
        assert self.process.wait(PATIENCE_SECONDS) == 0, self.log()[-3000:]

    def log(self) -> str:
        return self.log_path.read_text()

    def resident_mib(self) -> float:
        return int(Path(f"/proc/{self.process.pid}/statm").read_text().split()[1]) / 256

    def connect(self) -> http.client.HTTPConnection:
        if self.tls is not None:
            return http.client.HTTPSConnection(*self.address, timeout=PATIENCE_SECONDS, context=self.tls)
        return http.client.HTTPConnection(*self.address, timeout=PATIENCE_SECONDS)

    def call(self, method: str, path: str, body: Any = None, kind: str = V2, headers: dict[str, str] | None = None) -> Reply:
        """A body that is not bytes is sent as JSON."""
        connection = self.connect()
        try:
            data = body if body is None or isinstance(body, bytes) else json.dumps(body).encode()
            connection.request(method, path, data, {**({} if data is None else {"Content-Type": kind}), **self.headers, **(headers or {})})
            response = connection.getresponse()
            return Reply(response.status, response.read(), response.headers)
        finally:
            connection.close()

    def send(self, request: bytes) -> socket.socket:
        connection = socket.create_connection(self.address, PATIENCE_SECONDS)
        connection.sendall(request)
        return connection

    def produce(self, topic: str, values: list[Any], partition: int | None = None) -> list[int]:
        path = f"/topics/{topic}" + ("" if partition is None else f"/partitions/{partition}")
        results = self.call("POST", path, {"records": [{"value": value} for value in values]}, JSON).expect(200)["offsets"]
        assert all(result.get("error_code") is None for result in results), results
        return [result["offset"] for result in results]

    def instance(self, group: str, name: str, *topics: str, **settings: Any) -> str:
        """Creates a consumer instance and returns its path. The settings have underscores instead of dots."""
        body = {"name": name, "format": "json", "auto.offset.reset": "earliest", "auto.commit.enable": "false"}
        body |= {key.replace("_", "."): value for key, value in settings.items()}
        uri: str = self.call("POST", f"/consumers/{group}", body).expect(200)["base_uri"]
        assert uri.startswith(self.url), uri
        if topics:
            self.call("POST", urlsplit(uri).path + "/subscription", {"topics": topics}).expect(204)
        return urlsplit(uri).path

    def poll(self, instance: str, count: int, query: str = "") -> list[Any]:
        """Polls until at least that many records have arrived."""
        records: list[Any] = []
        until = time.monotonic() + PATIENCE_SECONDS
        while len(records) < count:
            assert time.monotonic() < until, f"only {len(records)} of {count} records: {records[-5:]}"
            records += self.call("GET", f"{instance}/records?{query}").expect(200)
        return records

    def events(self, path: str, last_id: str | None = None) -> Iterator[dict[str, str]]:
        """The fields of each server-sent event, until the stream ends."""
        connection = self.connect()
        try:
            connection.request("GET", path, None, {**self.headers, **({} if last_id is None else {"Last-Event-ID": last_id})})
            response = connection.getresponse()
            assert response.status == 200 and response.headers["Content-Type"] == "text/event-stream", response.read()
            fields: dict[str, str] = {}
            while line := response.readline().decode():
                name, _, value = line.rstrip("\n").partition(": ")
                if line == "\n" and fields:
                    yield fields
                    fields = {}
                elif value:
                    fields[name] = value
        finally:
            connection.close()


def create(cluster: Cluster, gateway: Gateway, topic: str, *options: str, partitions: int = 1) -> None:
    cluster.create(topic, *options, partitions=partitions, replicas=1)
    for partition in range(partitions):
        path = f"/topics/{topic}/partitions/{partition}/offsets"
        assert wait_for(lambda path=path: gateway.call("GET", path).status == 200, PATIENCE_SECONDS)  # type: ignore[misc]


def values(records: list[Any]) -> list[Any]:
    return [record["value"] for record in records]
