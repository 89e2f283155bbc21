"""Each refusal of the image names a way out. These tests provoke it, do what it says, and find the node serving its records."""

from __future__ import annotations

import shutil
from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path

from tests.harness.certificates import issue
from tests.harness.results import Results
from tests.harness.runner import Tier
from tests.packaging.definitions import SINGLE, bitnami, check_command, check_refused, volume_of_another_image
from tests.packaging.image import Container, Engine, Image
from tests.packaging.image_users import CLUSTER_ID, CONFLUENT, kafka
from tests.packaging.support import run, test

OWN, BITNAMI = "/var/lib/kafka/data", "/bitnami/kafka/data"
BITNAMI_FILE, APACHE_FILE = "/bitnami/kafka/config/server.properties", "/mnt/shared/config/server.properties"
ORIGINAL = "/opt/bitnami/kafka/config/server.properties.original"
KEYS = "".join(f"{name[6:].lower().replace('_', '.')}={value}\n" for name, value in SINGLE.items())
RETENTION, AS_VARIABLE = "log.retention.hours=720\n", kafka(log_retention_hours=720)
NO_VOTERS = kafka(controller_quorum_voters="")
Definition = Mapping[str, str]  # variables, and files by their paths; an empty value removes the entry


@dataclass(frozen=True)
class Case:
    advice: str
    wrong: Definition
    change: Definition = field(default_factory=dict)
    volumes: tuple[str, ...] = (OWN,)  # where the data of another image is mounted; none for a new node
    command: tuple[str, ...] = ()


def second_listener(protocol: str) -> dict[str, str]:
    return dict(listeners=f"PLAINTEXT://:9092,CONTROLLER://:9093,{protocol}://:9094", inter_broker_listener_name="PLAINTEXT",
                listener_security_protocol_map=f"PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,{protocol}:{protocol}")


USERS = bitnami(**second_listener("SASL_PLAINTEXT")) | kafka(client_users="ann,bob")
CASES = [
    Case("Set KAFKA_LOG_DIRS to it", SINGLE, kafka(log_dirs="/kafka"), ("/kafka",)),
    Case("Set KAFKA_LOG_DIRS to one of them", SINGLE, kafka(log_dirs=BITNAMI), (BITNAMI, "/tmp/kafka-logs")),
    Case(f"Set log.dirs to {OWN}", SINGLE | kafka(log_dirs="/tmp/new"), kafka(log_dirs=OWN)),
    Case("correct the id", SINGLE | {"CLUSTER_ID": CLUSTER_ID}, {"CLUSTER_ID": ""}),
    Case("Keep only one of them", {BITNAMI_FILE: KEYS, APACHE_FILE: KEYS}, {APACHE_FILE: ""}),
    Case("Remove one of them", {BITNAMI_FILE: KEYS + RETENTION} | kafka(log_retention_hours=1), kafka(log_retention_hours="")),
    Case("Remove one of them", bitnami() | kafka(listeners="SSL://:9092"), kafka(listeners="")),
    Case("Remove one of them", bitnami(log_retention_hours=1) | AS_VARIABLE, kafka(cfg_log_retention_hours="")),
    Case("rename it to KAFKA_SUPER_USERS", SINGLE | kafka(cfg_super_users="User:a"), kafka(cfg_super_users="", super_users="User:a")),
    Case(f"add its key to {BITNAMI_FILE}", {BITNAMI_FILE: KEYS} | AS_VARIABLE, {BITNAMI_FILE: KEYS + RETENTION}),
    Case("set KAFKA_LOG_RETENTION_HOURS", SINGLE | {"/etc/kafka/docker/server.properties": RETENTION}, AS_VARIABLE),
    Case("to variables, and remove the file", SINGLE | {"/etc/kafka/docker/configure": "export KAFKA_LOG_RETENTION_HOURS=720\n"},
         AS_VARIABLE | {"/etc/kafka/docker/configure": ""}),
    Case("to variables, and remove the file", SINGLE | {"/etc/kafka/kafka.properties": RETENTION},
         AS_VARIABLE | {"/etc/kafka/kafka.properties": ""}, command=(f"{CONFLUENT}/launch",)),
    *(Case("to variables, and remove the file", SINGLE | {ORIGINAL: line}, {ORIGINAL: ""})
      for line in ("min.insync.replicas=2", "ringmain.durability=flushed", "password.encoder.secret=a")),
    Case("Move its settings to variables", bitnami() | kafka(extra_flags=f"--override {RETENTION}"), AS_VARIABLE | kafka(extra_flags="")),
    Case("Move their settings to variables", bitnami() | {"/docker-entrypoint-initdb.d/a.sh": f"echo >>$KAFKA_CONF_FILE {RETENTION}"},
         AS_VARIABLE | {"/docker-entrypoint-initdb.d/a.sh": ""}, ()),
    Case("Add the key to the file", {"/tmp/file": f"log.dirs={OWN}\n"}, {"/tmp/file": f"log.dirs={OWN}\n{KEYS}"},
         command=("kafka-server-start", "/tmp/file")),
    Case("set KAFKA_CFG_CONTROLLER_QUORUM_VOTERS", bitnami(controller_quorum_voters="") | kafka(initial_controllers="1@a:1:a,2@b:1:b"),
         bitnami(), ()),
    Case("set KAFKA_CONTROLLER_QUORUM_VOTERS",
         SINGLE | NO_VOTERS | kafka(controller_quorum_bootstrap_servers="localhost:9093,127.0.0.2:9093"), SINGLE, ()),
    Case("has printed nothing", bitnami() | kafka(node_id_command="true"), kafka(node_id_command="echo 1")),
    Case("Cannot read /tmp/passwords", USERS | kafka(client_passwords_file="/tmp/passwords"), {"/tmp/passwords": "a,b"}),
    Case("needs a password for each", USERS | kafka(client_passwords="a"), kafka(client_passwords="a,b")),
]


def cases_with_tls(work: Path) -> list[Case]:
    own = issue(work / "own", "/CN=node")
    files = {"/etc/kafka/secrets/store.pem": own.store.read_text(), "/etc/kafka/secrets/trust.pem": own.certificate.read_text()}
    keys = second_listener("SSL") | dict(ssl_keystore_type="PEM", ssl_truststore_type="PEM")
    store, trust = dict(ssl_keystore_location="/etc/kafka/secrets/store.pem"), "/etc/kafka/secrets/trust.pem"
    mutual = files | SINGLE | kafka(ssl_client_auth="required", **keys)
    return [
        Case("set KAFKA_SSL_TRUSTSTORE_FILENAME", mutual | kafka(ssl_keystore_filename="store.pem"), kafka(ssl_truststore_filename="trust.pem")),
        Case("set KAFKA_CFG_SSL_TRUSTSTORE_LOCATION", files | bitnami(**keys, **store), kafka(cfg_ssl_truststore_location=trust)),
        Case("KAFKA_TLS_CLIENT_AUTH=none", files | bitnami(**keys, **store), kafka(tls_client_auth="none")),
        Case("set ssl.truststore.location", mutual | kafka(opts="-Djavax.net.ssl.trustStore=/a", **store), kafka(ssl_truststore_location=trust)),
        Case("remove the option", mutual | kafka(opts="-Dcom.sun.net.ssl.checkRevocation=true", ssl_truststore_location=trust, **store),
             kafka(opts="")),
    ]


def define(node: Container, definition: Definition) -> None:
    for name, value in definition.items():
        if name.startswith("/") and value:
            (node.root / name[1:]).parent.mkdir(exist_ok=True)
            node.write(name, value)
        elif name.startswith("/"):
            (node.root / name[1:]).unlink()
        elif value:
            node.variables[name] = value
        else:
            node.variables.pop(name, None)


def check_serves(checks: Results, node: Container, is_new: bool = False) -> None:
    started = node.try_start()
    checks.check(f"{node.name} starts after the advice", started, node.log())
    if started:
        produce = "echo kept | ringmain produce orders; " if is_new else ""
        check_command(checks, node, produce + "ringmain consume orders --exit; ringmain cluster describe", "kept")
        node.stop()


@test(Tier.DEPLOYMENT)
def refused_definitions_start_once_they_follow_the_advice(checks: Results, binary: str, work: Path) -> None:
    engine = Engine(Image(binary, work), work)
    data = volume_of_another_image(checks, engine)
    for number, case in enumerate(CASES + cases_with_tls(work)):
        node = engine.create(f"case{number}", command=case.command)
        run("cp", "-a", data, node.folder / "volume").check_returncode()
        for path in case.volumes:
            node.mount(path, node.folder / "volume")
        define(node, case.wrong)
        check_refused(checks, node, case.advice)
        define(node, case.change)
        check_serves(checks, node, is_new=not case.volumes)


@test(Tier.CI)
def refused_volumes_start_once_they_follow_the_advice(checks: Results, binary: str, work: Path) -> None:
    engine = Engine(Image(binary, work), work)
    data = volume_of_another_image(checks, engine)
    node = engine.create("node", SINGLE)
    node.mount(BITNAMI, data)
    shutil.chown(data, 1001)
    data.chmod(0o700)
    check_refused(checks, node, f"Check the permissions of {BITNAMI}")
    data.chmod(0o755)
    check_refused(checks, node, "change the owner")
    shutil.chown(data, 1000)
    check_serves(checks, node)
    node.write(BITNAMI_FILE, "")
    check_refused(checks, node, "Restore its settings")
    node.write(BITNAMI_FILE, KEYS)
    check_serves(checks, node)
    node.variables |= kafka(log_dirs="/tmp/new")
    check_refused(checks, node, "run `ringmain format` first")
    command = node.command
    node.write("/tmp/file", KEYS + "log.dirs=/tmp/new\n")
    node.command = ["ringmain", "format", "--cluster-id", CLUSTER_ID, "--config", "/tmp/file"]
    checks.check("the directory is formatted", node.exit_code() == 0, node.log())
    node.command = command
    check_serves(checks, node, is_new=True)
