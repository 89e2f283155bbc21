"""Five published clients exchange records. Installing them takes minutes."""

from __future__ import annotations

import base64
import json
import shutil
import subprocess
from pathlib import Path
from typing import Any

from tests.harness.checks import difference, require
from tests.harness.nodes import TOP, Cluster
from tests.harness.registry import SMALL, python_clients, start_registries
from tests.harness.scenario import Need, Tier, scenario

SOURCES = TOP / "tests/cluster/clients"
JS, GO = TOP / "build/environments/registry_js", TOP / "build/programs/registry_go"
KINDS = ("AVRO", "PROTOBUF", "JSON")


def prepare() -> None:
    python_clients()
    shutil.copytree(SOURCES / "registry_js", JS, dirs_exist_ok=True)
    subprocess.run(["npm", "install", "--silent", "--no-audit", "--no-fund", "--ignore-scripts"], cwd=JS, check=True)
    subprocess.run(["go", "build", "-o", GO, "."], cwd=SOURCES / "registry_go", check=True)


def run_client(cluster: Cluster, records: object, *command: str | Path) -> Any:
    done = subprocess.run(command, input=json.dumps(records), cwd=cluster.folder, capture_output=True, text=True, timeout=300)
    require(done.returncode == 0, f"{command} succeeds: {done.stderr[-2000:]}")
    return json.loads(done.stdout)


@scenario(Tier.PRODUCT, needs=[Need.GO, Need.NPM], nodes="Rbc,Rb,Rb", settings=SMALL, start=False, seconds=1200, prepare=prepare)
def python_node_and_go_read_each_others_records(cluster: Cluster) -> list[str]:
    first, second, third = start_registries(cluster)
    for kind in KINDS:
        cluster.create(kind)
    python = [str(python_clients()), "-P", str(TOP / "tests/harness/registry_clients.py"), first.url, cluster.bootstrap]
    originals = run_client(cluster, [], *python, "write")
    records = originals + run_client(cluster, originals, *python, "second")
    records += run_client(cluster, originals, "node", JS / "client.js", second.url)
    records += run_client(cluster, originals, GO, third.url)
    expected = [[kind, 7, writer] for kind in KINDS for writer in ("python", "second", "confluent-js", "kafkajs", "franz-go")]
    expected.remove(["PROTOBUF", 7, "second"])
    ids = sorted({(record["kind"], int.from_bytes(base64.b64decode(record["value"])[:5])) for record in records})
    problems = [] if len(ids) == len(KINDS) else [f"the clients' spellings of one schema have several ids: {ids}"]
    return problems + difference("Python reads", sorted(run_client(cluster, records, *python, "read")), sorted(expected))
