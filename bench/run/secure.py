"""Produce and fetch over TLS 1.3, on brokers of their own with the same certificate and each one's default cipher suites."""

from __future__ import annotations

import contextlib
import signal
import subprocess
from dataclasses import replace
from pathlib import Path
from typing import Any

import lines
import warm
from servers import Kafka, Ringmain, free_port, remove

WORK = {"tls-produce": "produce-1k", "tls-produce-16k": "produce-16k", "tls-fetch": "fetch-1m"}


def write_stores(folder: Path) -> tuple[list[str], Path]:
    """The brokers' settings, and the client's properties."""
    folder.mkdir()
    key, certificate, store, client = (folder / name for name in ("key.pem", "certificate.pem", "store.pem", "client.properties"))
    request = "req -x509 -newkey rsa:2048 -nodes -days 1 -subj /CN=bench -addext subjectAltName=IP:127.0.0.1"
    subprocess.run(["openssl", *request.split(), "-keyout", key, "-out", certificate], check=True, capture_output=True)
    store.write_text(key.read_text() + certificate.read_text())
    client.write_text(f"security.protocol=SSL\nssl.truststore.type=PEM\nssl.truststore.location={certificate}\n")
    return ["ssl.keystore.type=PEM", f"ssl.keystore.location={store}"], client


def start(bench: Any, stack: contextlib.ExitStack, folder: Path, settings: list[str]) -> list[Any]:
    """Each broker keeps its plain listener, and is then addressed by its TLS listener."""
    brokers: list[Any] = [Ringmain(bench.cores, f"{folder}/ringmain", settings, cache=bench.caches.of("scratch"))]
    stack.callback(brokers[0].stop, signal.SIGKILL)
    if bench.peer and bench.peer.name == "kafka":
        brokers.append(Kafka(bench.cores, f"{folder}/kafka", settings, bench.caches.of_java("kafka-tls")))
        stack.callback(brokers[1].stop)
    for broker in brokers:
        broker.tls_address = f"127.0.0.1:{free_port()}"
        broker.start()
        broker.address = broker.tls_address
    return brokers


def run(bench: Any, found: Any, _: int) -> None:
    folder = Path(bench.directory) / "tls"
    settings, client = write_stores(folder)
    secured = ["--command-config", client]

    def measure(broker: Any, key: str) -> float:
        line = lines.BY_KEY[key]
        if line.workload == "fetch":
            report = bench.run(broker, "fetch", [*line.options, *secured, "--topic", bench.filled_topic(broker, line.fill, secured)])
        else:
            report = bench.measure(broker, replace(line, options=[*line.options, *secured]))
        return float(report["groups"][0]["bytes_per_cpu_s"] / 1e6)

    with contextlib.ExitStack() as stack:
        stack.callback(remove, folder)
        brokers = start(bench, stack, folder, settings)
        if len(brokers) > 1:
            warm.until_steady("kafka with TLS", lambda: [measure(brokers[1], key) for key in WORK.values()], bench.say, 60,
                              [brokers[1].pid])
        for number in range(bench.options.rounds):
            for row, key in WORK.items():
                for broker in brokers[:: -1 if number % 2 else 1]:
                    found.add(number, row, broker.name, measure(broker, key))
    if warm.is_rising([found.rounds[row] for row in WORK], "kafka"):
        raise RuntimeError("kafka with TLS was still getting faster")


ROWS = {row: (f"TLS: {lines.BY_KEY[key].title}", "MB per CPU-second", None, (">=", 2.5)) for row, key in WORK.items()}
