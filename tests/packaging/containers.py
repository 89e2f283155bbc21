"""`start --env`, the Compose file and the seccomp profile, without a container engine. A process gets what a container
would: its environment, host name, network namespace and seccomp filter."""

from __future__ import annotations

import ctypes
import json
import os
import re
import signal
import socket
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from tests.harness.network import NET, Network, enter
from tests.harness.nodes import wait_for
from tests.harness.results import Results
from tests.harness.runner import Tier
from tests.packaging.image import CLONE_NEWUTS, RECIPE, REFUSED_BY_DOCKER, load_seccomp_profile
from tests.packaging.support import (WAIT_SECONDS, Process, enter_overlay_root, enter_private_mounts, kcat_consume, kcat_round_trip,
                                     mount, require, run, test)

CLUSTER_ID = "RingmainTestCluster00A"


def container(binary: str, folder: Path, variables: Mapping[str, str]) -> Process:
    image = {"KAFKA_LOG_DIRS": str(folder / "data"), "KAFKA_RINGMAIN_PIN_THREADS": "false"}
    return Process([binary, "start", "--env"], folder, {**image, **variables}, prepare=load_seccomp_profile)


def start_services(binary: str, work: Path, services: Mapping[str, Mapping[str, str]]) -> dict[str, Process]:
    """Services by host name. Each name resolves only once its service is started, as in Compose."""
    network, hosts = Network(), work / "hosts"
    hosts.write_text("127.0.0.1 localhost\n")
    enter_private_mounts()
    mount("--bind", hosts, "/etc/hosts")
    (work / "nsswitch.conf").write_text("hosts: files\n")
    mount("--bind", work / "nsswitch.conf", "/etc/nsswitch.conf")
    nodes = {}
    for number, (name, variables) in enumerate(services.items(), 1):
        with hosts.open("a") as file:
            file.write(f"{network.add(number)} {name}\n")

        def prepare(name: str = name, number: int = number) -> None:
            enter(network.spaces[number])
            assert ctypes.CDLL(None).unshare(CLONE_NEWUTS) == 0
            socket.sethostname(name)
            load_seccomp_profile(*REFUSED_BY_DOCKER)

        nodes[name] = container(binary, work / name, variables)
        nodes[name].prepare = prepare
        nodes[name].launch()
        nodes[name].wait_for_log('msg="starting"')
    return nodes


def advertises(bootstrap: str, address: str) -> bool:
    return wait_for(lambda: address in run("kcat", "-L", "-b", bootstrap).stdout, WAIT_SECONDS)


def effective(binary: str, node: int) -> dict[str, Any]:
    """The configuration of the broker at localhost:9092."""
    described = json.loads(run(binary, "config", "describe", "broker", str(node), "--all", "--json").stdout)
    return {entry["name"]: entry["value"] for entry in described}


@test(Tier.CI)
def compose_file_starts_three_nodes(checks: Results, binary: str, work: Path) -> None:
    require("docker-compose")
    resolved = run("env", "--chdir", RECIPE, "docker-compose", "config")
    checks.check("Compose accepts the file", resolved.returncode == 0, resolved.stderr)
    # Debian's Python has the yaml module, because docker-compose depends on it.
    to_json = "import json, sys, yaml; json.dump(yaml.safe_load(sys.stdin), sys.stdout)"
    services = json.loads(run("/usr/bin/python3", "-c", to_json, text=resolved.stdout).stdout)["services"]
    nodes = start_services(binary, work, {service["hostname"]: service["environment"] for service in services.values()})
    for name, node in nodes.items():
        checks.check(f"{name} is ready", node.wait_for_log('msg="ready"'), node.log())
        checks.check(f"{name} publishes only on loopback", all(port.startswith("127.0.0.1:") for port in services[name]["ports"]))
        checks.check(f"all of {name}'s variables have an effect", not node.logged("no effect"), node.log())
    health_check = services["kafka1"]["healthcheck"]["test"][2:]
    checks.check("the health check passes", wait_for(lambda: run(binary, *health_check, "--bootstrap", "kafka1:9092").returncode == 0,
                                                     WAIT_SECONDS))
    for number, name in enumerate(nodes, 1):
        checks.check("the advertised port is published", f"{number}9092:9094" in str(services[name]["ports"]), services[name]["ports"])
        checks.check("clients of the host get it", advertises(f"{NET}.{number}:9094", f"localhost:{number}9092"))
    checks.check("kcat produces and consumes", kcat_round_trip("kafka1:9092", "orders"))
    checks.check("a node stops cleanly", nodes["kafka1"].stop(), nodes["kafka1"].log_tail())
    checks.check("the others have the record", kcat_consume("kafka2:9092", "orders") == ["hello"])
    checks.check("it restarts on its volume", nodes["kafka1"].try_start(), nodes["kafka1"].log_tail())


@test(Tier.CI)
def separate_controller_and_broker_need_no_cluster_id(checks: Results, binary: str, work: Path) -> None:
    common = {"KAFKA_CONTROLLER_QUORUM_VOTERS": "1@controller:9093", "KAFKA_CONTROLLER_LISTENER_NAMES": "CONTROLLER"}
    broker = {"KAFKA_NODE_ID": "2", "KAFKA_PROCESS_ROLES": "broker", "KAFKA_ADVERTISED_LISTENERS": "PLAINTEXT://broker:9092"}
    controller = {"KAFKA_NODE_ID": "1", "KAFKA_PROCESS_ROLES": "controller", "KAFKA_LISTENERS": "CONTROLLER://:9093",
                  "KAFKA_ADVERTISED_LISTENERS": "", "KAFKA_CONTROLLER_QUORUM_VOTERS": "1@localhost:9093"}
    nodes = start_services(binary, work, {"broker": common | broker, "controller": common | controller})
    checks.check("the broker is ready", nodes["broker"].wait_for_log('msg="ready"'), nodes["broker"].log())
    checks.check("kcat produces and consumes", kcat_round_trip("broker:9092", "orders"))

    def cluster(*words: str) -> str:
        return run(binary, "cluster", *words, "--bootstrap", "broker:9092").stdout

    checks.check("the broker reaches a controller whose listener has no host",
                 wait_for(lambda: re.search("Balancer: (?!unavailable)", cluster("describe")) is not None, WAIT_SECONDS),
                 cluster("describe"))
    cluster("upgrade-voters")
    checks.check("a dynamic quorum keeps its address", wait_for(
        lambda: re.search("dynamic.*controller:9093", cluster("voters"), re.S) is not None, WAIT_SECONDS), cluster("voters"))


@test(Tier.CI)
def variables_become_keys(checks: Results, binary: str, work: Path) -> None:
    (work / "file.properties").write_text("num.partitions=2\nlog.retention.hours=5\nbroker.rack=file\n")
    variables = {
        "KAFKA_BROKER_ID": "7", "KAFKA_NUM_PARTITIONS": "3", "KAFKA_CFG_NUM_PARTITIONS": "4", "KAFKA_MESSAGE_MAX_BYTES": "1000",
        "KAFKA_BROKER_RACK": "first \\\n   second\n", "KAFKA_A__B___C_D": "x", "KAFKA_KRAFT_CLUSTER_ID": CLUSTER_ID,
        "KAFKA_ADVERTISED_LISTENERS": "PLAINTEXT://localhost:9092,OTHER://[::1]:9192", "KAFKA_LOG4J_ROOT_LOGLEVEL": "DEBUG",
        "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP": "PLAINTEXT:PLAINTEXT,OTHER:PLAINTEXT", "KAFKA_AUTO_CREATE_TOPIC_ENABLE": "false",
        "KAFKA_HEAP_OPTS": "-Xmx1G", "KAFKA_JMX_PORT": "9101", "KAFKA_PORT": "tcp://10.0.0.1:9092", "KAFKA_": "",
        "KAFKA_PORT_9092_TCP_ADDR": "10.0.0.1", "KAFKA_HEADLESS_SERVICE_HOST": "10.0.0.1"}
    broker = container(binary, work, variables)
    broker.command += ["file.properties", "--override", "message.max.bytes=2000"]
    with broker:
        config = effective(binary, 7)
        expected = {"num.partitions": "4", "log.retention.hours": "5", "message.max.bytes": "2000", "broker.rack": "first second",
                    "listeners": "PLAINTEXT://0.0.0.0:9092,OTHER://0.0.0.0:9192", "ringmain.log.level": "debug"}
        for key, value in expected.items():
            checks.check(f"{key} is {value}", config[key] == value, config[key])
        checks.check("only the unknown key is named", broker.logged('no effect: unknown: a_b-c.d"'), broker.log())
        checks.check("a misspelled one is corrected", broker.logged("did you mean auto.create.topics.enable?"))
        checks.check("the cluster has the given id", broker.logged(f"cluster={CLUSTER_ID} listen="), broker.log())
    broker.variables["CLUSTER_ID"] = "AnotherTestCluster000A"
    checks.check("another id is refused", broker.exit_code() == 1 and broker.logged("is formatted for cluster"), broker.log())


@test(Tier.CI)
def key_store_and_passwords_come_from_the_secrets_folder(checks: Results, binary: str, work: Path) -> None:
    require("openssl")
    enter_overlay_root(work, Path(binary))
    secrets = Path("/etc/kafka/secrets")
    secrets.mkdir(parents=True, exist_ok=True)
    (secrets / "password").write_text("pass word\n")
    run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=localhost",
        "-keyout", "/tmp/key.pem", "-out", "/tmp/certificate.pem").check_returncode()
    run("openssl", "pkcs12", "-export", "-inkey", "/tmp/key.pem", "-in", "/tmp/certificate.pem", "-passout", "pass:pass word",
        "-out", secrets / "store.p12").check_returncode()
    variables = {"KAFKA_ADVERTISED_LISTENERS": "PLAINTEXT://localhost:9092,SSL://localhost:9093", "KAFKA_SSL_KEYSTORE_TYPE": "PKCS12",
                 "KAFKA_SSL_KEYSTORE_FILENAME": "store.p12", "KAFKA_SSL_KEYSTORE_CREDENTIALS": "password",
                 "KAFKA_SSL_KEY_CREDENTIALS": "password"}
    with container(f"/tmp/{Path(binary).name}", Path("/tmp/node"), variables) as broker:
        listed = run("kcat", "-L", "-m", "60", "-b", "localhost:9093", "-X", "security.protocol=ssl", "-X", "ssl.ca.location=/tmp/certificate.pem")
        checks.check("kcat connects with TLS", "broker 1 at localhost:9093" in listed.stdout, listed.stderr)
        checks.check("the password is not logged", not broker.logged("pass word"))
    other_name = {"KAFKA_ADVERTISED_LISTENERS": "PLAINTEXT://localhost:9092,SECURE://localhost:9093",
                  "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP": "PLAINTEXT:PLAINTEXT,SECURE:SSL"}
    trust = {"KAFKA_SSL_TRUSTSTORE_TYPE": "PEM", "KAFKA_SSL_TRUSTSTORE_FILENAME": "password",
             "KAFKA_SSL_TRUSTSTORE_LOCATION": "/tmp/certificate.pem"}  # only the latter is valid
    cases = [({"KAFKA_SSL_KEYSTORE_PASSWORD": "wrong", "KAFKA_SSL_KEYSTORE_LOCATION": "/absent"}, 0),
             ({"KAFKA_SSL_KEYSTORE_FILENAME": "absent", "KAFKA_SSL_KEYSTORE_LOCATION": f"{secrets}/store.p12"}, 0),
             (other_name | {"KAFKA_SSL_KEYSTORE_PASSWORD": "wrong"}, 2),
             (other_name | {"KAFKA_SSL_KEY_CREDENTIALS": "pass word", "KAFKA_SSL_KEY_PASSWORD": "pass word"}, 0),
             (trust, 0), (trust | {"KAFKA_SSL_CLIENT_AUTH": "required"}, 2)]
    for both, code in cases:
        check = container(f"/tmp/{Path(binary).name}", Path("/tmp/node"), variables | both)
        check.command.append("--check")
        checks.check(f"with {both}", check.exit_code() == code and not check.logged("pass word"), check.log())


@test(Tier.CI)
def image_defaults_serve_the_host(checks: Results, binary: str, work: Path) -> None:
    with container(binary, work, {}):
        checks.check("it listens on all addresses", "broker 1 at localhost:9092" in run("kcat", "-L", "-b", "127.0.0.2").stdout)
        checks.check("kcat produces and consumes", kcat_round_trip("localhost:9092", "orders"))


@test(Tier.CI)
def invalid_variables_are_refused(checks: Results, binary: str, work: Path) -> None:
    dynamic = {"KAFKA_NODE_ID": "1", "KAFKA_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS": "127.0.0.1:9093,127.0.0.2:9093",
               "KAFKA_LISTENERS": "PLAINTEXT://127.0.0.1:9092,C://127.0.0.1:9093", "KAFKA_CONTROLLER_LISTENER_NAMES": "C"}
    tls = {"KAFKA_ADVERTISED_LISTENERS": "PLAINTEXT://localhost:9092,SSL://localhost:9093",
           "KAFKA_SSL_KEYSTORE_FILENAME": "store.jks", "KAFKA_SSL_KEYSTORE_CREDENTIALS": "missing"}
    cases = [({"KAFKA_NUM_PARTITIONS": "many"}, 2, "num.partitions"),
             ({"KAFKA_ADVERTISED_LISTENERS": "localhost:9092,,://"}, 2, "is not of the form NAME://host:port"),
             ({"KAFKA_BROKER_RACK": "\\u12"}, 2, "invalid"),
             ({"KAFKA_ZOOKEEPER_CONNECT": "zookeeper:2181"}, 2, "set process.roles=broker,controller"),
             (tls, 1, "cannot read /etc/kafka/secrets/missing"),  # it may be mounted later
             ({"CLUSTER_ID": "a\nnode.id=2"}, 1, "CLUSTER_ID"),
             (dynamic, 1, "set KAFKA_CONTROLLER_QUORUM_VOTERS")]
    for variables, code, text in cases:
        broker = container(binary, work, variables)
        checks.check(text, broker.exit_code() == code and broker.logged(text), broker.log())
    checks.check("no directory was created", not (work / "data").exists())


@test(Tier.CI)
def crash_ends_the_first_process_of_a_container(checks: Results, binary: str, work: Path) -> None:
    """The kernel ignores the default action of a signal that is sent to process 1."""
    require("ps")
    with Process(["unshare", "--pid", "--kill-child", binary, "start", "--env"], work) as broker:
        os.kill(int(run("ps", "-o", "pid=", "--ppid", str(broker.process.pid)).stdout), signal.SIGABRT)
        checks.check("it ends", wait_for(lambda: not broker.is_running(), WAIT_SECONDS) and broker.process.returncode != 0)
        checks.check("the crash is logged", broker.logged('msg="crashed" signal=SIGABRT'), broker.log_tail())


@test(Tier.CI)
def error_without_the_profile_says_what_to_do(checks: Results, binary: str, work: Path) -> None:
    broker = container(binary, work, {"KAFKA_RINGMAIN_IO_BACKEND": "io_uring"})
    broker.prepare = lambda: load_seccomp_profile("io_uring_setup")
    checks.check("it exits with code 1", broker.exit_code() == 1)
    for text in ("io_uring is not permitted", "/usr/share/ringmain/seccomp.json", "--security-opt seccomp=", "security_opt:"):
        checks.check(f"the error has '{text}'", broker.logged(text), broker.log())
    sysctl = Path("/proc/sys/kernel/io_uring_disabled")
    checks.check("it names the sysctl only if that is set", broker.logged("sysctl") == (sysctl.exists() and sysctl.read_text() != "0\n"))
    with container(binary, work, {"KAFKA_RINGMAIN_IO_BACKEND": "io_uring"}) as allowed:
        checks.check("with the profile it serves clients", kcat_round_trip("localhost:9092", "orders"), allowed.log())
