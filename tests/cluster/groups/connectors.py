"""The recipes for Debezium and Iceberg in docs/stream-processing.md, with the code blocks of that page."""

from __future__ import annotations

import collections
import contextlib
import json
import shutil
import signal
import subprocess
import tarfile
import tempfile
import urllib.error
import urllib.request
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

from tests.harness import groups, programs
from tests.harness.manual import code_blocks
from tests.harness.nodes import JAVA, TOP, Cluster, java_with, wait_for
from tests.harness.requirements import postgresql_folder
from tests.harness.scenario import Need, Tier, scenario

PAGE = "docs/stream-processing.md"
TOPIC = "shop.public.orders"
CONNECT_VERSION = "4.3.1"  # Iceberg 1.12 uses the class AppInfoParser, which Kafka 4.4 has moved
WAIT_SECONDS = 300


def plugins() -> tuple[Path, Path]:
    """Debezium's archive, and the folder with the jars of Iceberg's sink."""
    programs.install_kafka(CONNECT_VERSION)
    debezium = programs.maven_file("io.debezium:debezium-connector-postgres:3.7.1.Final:tar.gz:plugin")
    return debezium, programs.maven_dependencies("tests/support/iceberg-pom.xml")


def psql(statement: str) -> subprocess.CompletedProcess[str]:
    command = [str(postgresql_folder() / "psql"), "-X", "-h", "127.0.0.1", "-p", "5432", "-U", "postgres"]
    return subprocess.run([*command, "-c", statement], capture_output=True, text=True)


@contextlib.contextmanager
def postgresql(cluster: Cluster) -> Iterator[None]:
    """It refuses to run as root. The scenario has its own loopback interface, so it can use the default port."""
    with tempfile.TemporaryDirectory() as data, (cluster.folder / "postgresql.log").open("w") as log:
        shutil.chown(data, "nobody")
        options: dict[str, Any] = {"user": "nobody", "cwd": data, "stdout": log, "stderr": log}
        initdb = [str(postgresql_folder() / "initdb"), "--no-sync", "--no-locale", "-E", "UTF8", "-U", "postgres", data]
        subprocess.run(initdb, check=True, **options)
        settings = ["--wal_level=logical", "--fsync=off", "--shared_buffers=16MB", "--unix_socket_directories="]
        with subprocess.Popen([postgresql_folder() / "postgres", "-D", data, *settings], **options) as server:
            try:
                wait_for(lambda: psql("SELECT").returncode == 0, 60, 0.5)
                yield
            finally:
                server.send_signal(signal.SIGQUIT)


class Pipeline:
    """One worker of Kafka Connect, between PostgreSQL and an Iceberg table."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self.row_count = 0
        self.connectors: list[str] = []
        self.table = cluster.folder / "warehouse/shop/orders"
        debezium, self.iceberg = plugins()
        with tarfile.open(debezium) as archive:
            archive.extractall(cluster.folder / "plugins")
        shutil.copytree(self.iceberg, cluster.folder / "plugins/iceberg")
        settings = f"bootstrap.servers={cluster.bootstrap}\nlisteners=http://127.0.0.1:8083\n"
        (cluster.folder / "connect.properties").write_text(code_blocks(PAGE, "properties")[0] + settings)
        command = [*java_with(CONNECT_VERSION), "org.apache.kafka.connect.cli.ConnectDistributed", "connect.properties"]
        with (cluster.folder / "connect.log").open("w") as log:
            self.worker = subprocess.Popen(command, cwd=cluster.folder, stdout=log, stderr=log, text=True)
        cluster.loads.append(self.worker)
        self.wait("the worker did not start", lambda: self.call("health") is not None)

    def call(self, path: str, body: object = None) -> Any:
        """None: the worker has not responded with success."""
        data = None if body is None else json.dumps(body).encode()
        request = urllib.request.Request(f"http://127.0.0.1:8083/{path}", data, {"Content-Type": "application/json"})
        try:
            with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=120) as response:
                return json.load(response)
        except urllib.error.HTTPError as error:
            if body is not None:
                raise RuntimeError(f"the worker has refused a connector: {error.read().decode()}") from error
        except OSError:
            pass
        return None

    def check_tasks(self) -> None:
        if self.worker.poll() is not None:
            raise RuntimeError(f"the worker has exited with {self.worker.returncode}")
        for name in self.connectors:
            status = self.call(f"connectors/{name}/status")
            for part in [status["connector"], *status["tasks"]] if status else []:
                if part["state"] == "FAILED":
                    raise RuntimeError(f"the connector {name} has failed: {part.get('trace')}")

    def wait(self, problem: str, condition: Callable[[], bool]) -> None:
        def is_met() -> bool:
            self.check_tasks()
            return condition()

        if not wait_for(is_met, WAIT_SECONDS, 1):
            raise RuntimeError(problem)

    def add(self, recipe: str) -> None:
        connector = json.loads(recipe.replace("/var/lib/warehouse", str(self.cluster.folder / "warehouse")))
        self.call("connectors", connector)
        self.connectors.append(connector["name"])

    def insert(self, count: int) -> None:
        first, self.row_count = self.row_count, self.row_count + count
        psql(f"INSERT INTO orders SELECT generate_series({first}, {self.row_count - 1})").check_returncode()

    def committed_count(self) -> int:
        """The rows of the table's current snapshot."""
        versions = {int(path.name[1:].split(".")[0]): path for path in self.table.glob("metadata/v*.metadata.json")}
        metadata = json.loads(versions[max(versions)].read_text()) if versions else {}
        current = [each for each in metadata.get("snapshots", []) if each["snapshot-id"] == metadata["current-snapshot-id"]]
        return int(current[0]["summary"]["total-records"]) if current else 0

    def wait_for_table(self) -> None:
        self.wait(f"the table did not reach {self.row_count} rows", lambda: self.committed_count() >= self.row_count)

    def table_ids(self) -> list[int]:
        command = [*JAVA[:-1], f"{self.iceberg}/*", str(TOP / "tests/cluster/clients/IcebergIds.java"), str(self.table)]
        return list(map(int, subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True).stdout.split()))

    def topic_ids(self) -> list[int]:
        done = self.cluster.run("consume", TOPIC, "--exit", "--isolation", "committed")
        done.check_returncode()
        return [json.loads(line)["payload"]["id"] for line in done.stdout.splitlines()]


def compare(where: str, ids: list[int], count: int) -> list[str]:
    found, wanted = collections.Counter(ids), collections.Counter(range(count))
    return [f"{where} {verb} the rows {sorted(wrong)[:20]}"
            for verb, wrong in (("lacks", wanted - found), ("repeats", found - wanted)) if wrong]


@scenario(Tier.PRODUCT, nodes="Rbc,Rbc,Rbc", needs=[Need.KAFKA, Need.NAMESPACES, Need.POSTGRESQL], seconds=1800, prepare=plugins)
def debezium_and_iceberg_copy_each_row_once_through_a_killed_broker(cluster: Cluster) -> list[str]:
    cluster.create(TOPIC, partitions=3)
    cluster.create("control-iceberg")
    with postgresql(cluster):
        pipeline = Pipeline(cluster)
        psql("CREATE TABLE orders (id int PRIMARY KEY)").check_returncode()
        pipeline.insert(200)  # for Debezium's snapshot
        for recipe in code_blocks(PAGE, "json"):
            pipeline.add(recipe)
        pipeline.wait_for_table()
        coordinator = groups.coordinator_of(cluster, "connect-lake")
        for step in range(100):
            pipeline.insert(10)
            if step == 50:
                coordinator.kill()
        pipeline.wait_for_table()
        coordinator.start()
        pipeline.insert(10)  # whatever is sent again arrives before these
        pipeline.wait_for_table()
        pipeline.worker.kill()
        return (compare("the topic", pipeline.topic_ids(), pipeline.row_count)
                + compare("the table", pipeline.table_ids(), pipeline.row_count))
