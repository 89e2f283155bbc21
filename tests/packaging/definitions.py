"""Definitions in the shapes of public Compose files and StatefulSets for the images of Apache Kafka, Confluent and
Bitnami, in which only the image is changed."""

from __future__ import annotations

import shutil
from pathlib import Path

from tests.harness.nodes import TOP, wait_for
from tests.harness.results import Results
from tests.harness.runner import Tier
from tests.packaging.image import Container, Engine, Image
from tests.packaging.image_users import CLUSTER_ID, CONFLUENT, RUNNING, kafka, scenario
from tests.packaging.support import WAIT_SECONDS, require, run, test

SINGLE = kafka(node_id=1, process_roles="broker,controller", controller_quorum_voters="1@localhost:9093",
               controller_listener_names="CONTROLLER", listeners="PLAINTEXT://:9092,CONTROLLER://:9093")
SERVER = "--bootstrap-server localhost:9092"


def bitnami(**keys: object) -> dict[str, str]:
    return {name.replace("KAFKA_", "KAFKA_CFG_", 1): value for name, value in (SINGLE | kafka(**keys)).items()}


def check_starts(checks: Results, node: Container) -> None:
    node.launch()
    checks.check(f"{node.name} starts", node.wait_for_line(RUNNING), node.log())


def check_refused(checks: Results, node: Container, text: str) -> None:
    node.launch()
    checks.check(f"{node.name} is refused with '{text}'", not node.wait_for_line(RUNNING) and node.logged(text),
                 node.log())
    node.kill()


def check_command(checks: Results, node: Container, command: str, text: str = "", code: int = 0) -> None:
    done = node.execute("sh", "-ec", command)
    output = done.stdout + done.stderr
    checks.check(f"{node.name}: {command}", done.returncode == code and text in output, f"{done.returncode} {output}")


def volume_with_a_record(checks: Results, engine: Engine) -> Path:
    node = engine.create("first", SINGLE)
    with node:
        check_command(checks, node, "echo kept | ringmain produce orders")
        node.stop()
    return node.data


def volume_of_another_image(checks: Results, engine: Engine) -> Path:
    data = volume_with_a_record(checks, engine)
    for file in data.glob("ringmain-*"):  # as Apache Kafka leaves it
        file.unlink()
    return data


@scenario
def image_finds_the_data_of_other_images(checks: Results, engine: Engine) -> None:
    data = volume_with_a_record(checks, engine)
    cases = [("/bitnami/kafka/data", bitnami(), []), ("/tmp/kafka-logs", SINGLE, []),
             ("/tmp/kraft-combined-logs", SINGLE, ["start", "--env"]),
             ("/tmp/kafka-logs", SINGLE, ["ringmain", "start", "--env"])]
    for number, (path, variables, command) in enumerate(cases):
        node = engine.create(f"found{number}", variables, command)
        node.mount(path, data)
        with node:
            check_command(checks, node, "ringmain consume orders --exit", "kept")
            node.stop()
    controller = engine.create("controller", SINGLE | kafka(
        process_roles="controller", listeners="CONTROLLER://:9093", metadata_log_dir="/var/log/kafka"))
    controller.mount_volume("/var/log/kafka", "metadata")
    for _ in range(2):
        check_starts(checks, controller)
        controller.stop()


@scenario
def image_starts_no_new_cluster_beside_data(checks: Results, engine: Engine) -> None:
    data = volume_with_a_record(checks, engine)
    cases = [("unknown", {}, ["/kafka/logs"], "/kafka/logs has the data"),
             ("two", {}, ["/tmp/kafka-logs", "/bitnami/kafka/data"], "/bitnami/kafka/data or /tmp/kafka-logs"),
             ("named", kafka(log_dirs="/tmp/new"), ["/var/lib/kafka/data"], "but /var/lib/kafka/data has"),
             ("log4j", kafka(log_dir="/opt/bitnami/kafka/logs"), ["/bitnami/kafka/data"], "but /bitnami/kafka/data"),
             ("sibling", kafka(log_dirs="/var/lib/kafka/data/log"), ["/var/lib/kafka/data/0"], "data/0 has")]
    for name, variables, paths, text in cases:
        node = engine.create(name, SINGLE | variables)
        for path in paths:
            node.mount(path, data)
        check_refused(checks, node, text)
    script = engine.create("script", entrypoint=["kafka-server-start", "/tmp/file"])
    script.write("/tmp/file", "process.roles=broker,controller\nlog.dirs=/tmp/new\n")
    script.mount("/kafka", data)
    check_refused(checks, script, "but /kafka has")
    neighbor = engine.create("neighbor", kafka(node_id=2, log_dirs="/tmp/new"))
    neighbor.mount("/shared/node-1", data)
    check_starts(checks, neighbor)
    neighbor.kill()
    (data / "orders-0").chmod(0o555)
    foreign = engine.create("foreign", SINGLE)
    foreign.mount("/var/lib/kafka/data", data)
    foreign.launch()
    checks.check("a partition that cannot be written is named", foreign.wait_for_log("path=/var/lib/kafka/data/orders-0"))
    foreign.kill()
    shutil.chown(data, 1001)  # Bitnami's user
    for name, mode, text in (("read-only", 0o755, "belongs to user 1001"), ("private", 0o700, "Cannot read /bitnami")):
        data.chmod(mode)
        node = engine.create(name, bitnami())
        node.mount("/bitnami/kafka/data", data)
        check_refused(checks, node, text)


@scenario
def image_writes_to_new_volumes_and_to_the_folders_of_other_images(checks: Results, engine: Engine) -> None:
    cases = [("/bitnami", bitnami(), "kafka/data"), ("/bitnami/kafka", bitnami(), "data"),
             ("/bitnami", bitnami(log_dirs="/bitnami/kafka/other"), "kafka/other"), ("/tmp/kafka-logs", SINGLE, ""),
             ("/var/lib/kafka", SINGLE | kafka(log_dirs="/var/lib/kafka/kraft"), "kraft")]
    for number, (path, variables, directory) in enumerate(cases):
        node = engine.create(f"volume{number}", variables)
        volume = node.mount_volume(path, node.name)
        with node:
            checks.check(f"the data is in {path}", (volume / directory / "meta.properties").exists(), node.log())
    folders = "/opt/kafka{,/config} /var/log/kafka /etc/kafka /opt/bitnami/kafka/config /tmp/kraft-combined-logs"
    writer = engine.create("writer", command=["sh", "-ec", f"for path in {folders}; do mkdir $path/new; done"])
    checks.check("the user can write to the folders", writer.exit_code() == 0, writer.log())


@scenario
def image_in_a_stateful_set_for_confluent(checks: Results, engine: Engine) -> None:
    """It has an emptyDir at /etc/kafka, and names password files although no listener has TLS."""
    variables = SINGLE | kafka(ssl_key_credentials="absent", ssl_keystore_filename="absent.jks")
    script = f"export KAFKA_NODE_ID=${{HOSTNAME##*-}}; exec {CONFLUENT}/run"
    for name, entrypoint in (("kafka-1", ["sh", "-ec", script]), ("default-command", [])):
        node = engine.create(name, variables, entrypoint=entrypoint)
        (node.folder / "empty").mkdir()
        node.mount("/etc/kafka", node.folder / "empty")
        check_starts(checks, node)
        check_command(checks, node, f"/usr/bin/kafka-broker-api-versions {SERVER}")
        node.kill()


@scenario
def image_keeps_the_quotes_of_a_cluster_id(checks: Results, engine: Engine) -> None:
    for name, cluster_id in (("single", f"'{CLUSTER_ID}'"), ("double", f'"{CLUSTER_ID}"')):
        node = engine.create(name, SINGLE | {"CLUSTER_ID": cluster_id})
        for _ in range(2):
            with node:
                check_command(checks, node, f"kafka-cluster cluster-id {SERVER}", f"Cluster ID: {cluster_id}\n")


@scenario
def image_runs_or_refuses_mounted_scripts(checks: Results, engine: Engine) -> None:
    script = engine.work / "script"
    script.write_text("export KAFKA_BROKER_RACK=mounted\n")
    node = engine.create("configure", SINGLE)
    node.mount(f"{CONFLUENT}/configure", script)
    with node:
        check_command(checks, node, "ringmain cluster describe --json", '"rack": "mounted"')
    copied = engine.create("copied", SINGLE)
    copied.write(f"{CONFLUENT}/bash-config", "export KAFKA_BROKER_RACK=own\n")
    for node in (copied, engine.create("argument", SINGLE, [f"{CONFLUENT}/run", "KAFKA_BROKER_RACK=own"])):
        with node:
            check_command(checks, node, "ringmain cluster describe --json", '"rack": "own"')
    harmless = engine.create("harmless", SINGLE | kafka(extra_flags="--override num.partitions=3", num_partitions=2))
    harmless.write("/bitnami/kafka/config/server.properties", "num.partitions=4\n")
    with harmless:
        for text in ("extra.flags", "different values"):
            checks.check(f"a warning has '{text}'", harmless.logged(text), harmless.log())
    script.write_text("export $(xargs </run/secrets/kafka.env)\n")
    paths = ["/etc/kafka/docker/configure", "/etc/kafka/docker/bash-config", f"{CONFLUENT}/kafka.properties.template",
             "/opt/bitnami/scripts/libkafka.sh", "/opt/bitnami/scripts/kafka/setup.sh"]
    for number, path in enumerate(paths):
        node = engine.create(f"refused{number}", SINGLE)
        node.mount(path, script)
        check_refused(checks, node, f"cannot use {path}")
    scripts = engine.work / "scripts"
    shutil.copytree(engine.image.root / CONFLUENT.lstrip("/"), scripts)
    (scripts / "configure").write_text("echo own script; exit 1\n")
    node = engine.create("directory", SINGLE)
    node.mount(CONFLUENT, scripts)
    check_refused(checks, node, "own script")


@scenario
def image_drops_no_setting_that_is_added_to_a_file(checks: Results, engine: Engine) -> None:
    file, denial = "/etc/kafka/kafka.properties", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"
    server = f"kafka-server-start {file}"
    cases = [({}, f"authorizer.class.name={denial}", f"{CONFLUENT}/launch", f"cannot use {file}"),
             ({}, "broker.rack=a", server, "does not set process.roles"),
             (kafka(authorizer_class_name=denial), "process.roles=broker,controller", server, "not set authorizer")]
    for number, (variables, line, command, text) in enumerate(cases):
        script = f"{CONFLUENT}/configure; echo {line} >>{file}; exec {command}"
        check_refused(checks, engine.create(f"appends{number}", variables, ["sh", "-ec", script]), text)
    node = engine.create("conflict", kafka(listeners="PLAINTEXT://:9092"))
    node.write("/bitnami/kafka/config/server.properties", "listeners=SASL_PLAINTEXT://:9092\n")
    check_refused(checks, node, "KAFKA_LISTENERS and /bitnami")
    alias = engine.create("alias", bitnami() | kafka(listeners="SSL://:9092,CONTROLLER://:9093"))
    check_refused(checks, alias, "KAFKA_LISTENERS and KAFKA_CFG_LISTENERS")


@scenario
def image_uses_or_refuses_what_bitnami_does_at_a_first_start(checks: Results, engine: Engine) -> None:
    variables = {name: value for name, value in bitnami().items() if not name.endswith(("NODE_ID", "VOTERS"))}
    voters = f"1@a:9093:{CLUSTER_ID},2@b:9093:{CLUSTER_ID}"
    check_refused(checks, engine.create("dynamic", variables | kafka(initial_controllers=voters)), "does not use")
    node = engine.create("kafka-5", variables | kafka(
        node_id_command="echo ${HOSTNAME##*-}", controller_quorum_voters_command="echo 5@localhost:9093",
        cluster_id_file="/tmp/id"))
    node.write("/tmp/id", CLUSTER_ID)
    with node:
        check_command(checks, node, "cat /var/lib/kafka/data/meta.properties", "node.id=5")
        check_command(checks, node, f"kafka-cluster cluster-id {SERVER}", CLUSTER_ID)
        checks.check("all variables have an effect", not node.logged("no effect"), node.log())
        node.stop()
    new = engine.create("new", bitnami())
    (engine.work / "acls.sh").write_text("bash /scripts/first-start.sh\n")
    for container in (node, new):
        container.mount("/docker-entrypoint-initdb.d/acls.sh", engine.work / "acls.sh")
    check_refused(checks, new, "cannot run the scripts")
    node.write("/tmp/id", "another")
    check_starts(checks, node)
    node.kill()


@scenario
def image_in_a_chart_that_formats_and_starts_by_itself(checks: Results, engine: Engine) -> None:
    file = "/opt/kafka/config/server.properties"
    node = engine.create("chart", kafka(num_partitions=9), entrypoint=["/bin/sh", "-ec", f"""
        /opt/kafka/bin/kafka-storage.sh format -t "$(kafka-storage random-uuid)" -c {file} --ignore-formatted
        exec /opt/kafka/bin/kafka-server-start.sh {file} --override broker.rack=a"""])
    keys = SINGLE | kafka(log_dirs="/var/lib/kafka/data", num_partitions=2)
    node.write(file, "".join(f"{name[6:].lower().replace('_', '.')}={value}\n" for name, value in keys.items()))
    with node:
        check_command(checks, node, "ringmain topic create new; ringmain topic describe new", "2 partitions")
        check_command(checks, node, "ringmain cluster describe --json", '"rack": "a"')


@scenario
def image_runs_the_init_services_of_other_images(checks: Results, engine: Engine) -> None:
    init = engine.create("init", command=["bash", "-ec", """
        cub kafka-ready -b broker:9092 1 60
        kafka-topics --create --topic users --if-not-exists --bootstrap-server broker:9092
        echo ann | kafka-console-producer --bootstrap-server broker:9092 -topic users"""])
    init.launch()
    broker = engine.create("broker", SINGLE, ["bash", "-ec", f"""
        echo "kafka-storage format -t $(kafka-storage random-uuid) -c /etc/kafka/kafka.properties" >>{CONFLUENT}/ensure
        exec {CONFLUENT}/run"""])
    configs = f"/opt/kafka/bin/kafka-configs.sh {SERVER}"
    describe = f"{configs} --describe --topic users"
    cases = [("ringmain consume users --exit", "ann", 0), ("cub kafka-ready -b localhost:9092 2 0", "found 1", 1),
             ("cub zk-ready zookeeper:2181 5", "not supported", 2),
             (f"/opt/bitnami/kafka/bin/kafka-topics.sh {SERVER} --list", "users", 0),
             (f"/bin/kafka-metadata-quorum {SERVER} describe --status", "", 0),
             (f"{configs} --alter --entity-type topics --entity-name users "
              f"--add-config 'cleanup.policy=[compact,delete],retention.ms=7654321'; {describe}", "compact,delete", 0),
             (f"{describe} | grep 7654321; {configs} --alter --topic users --delete-config retention.ms >/dev/null; "
              f"! {describe} | grep 7654321", "retention.ms", 0),
             (f"{configs} --alter --entity-type brokers --entity-default --add-config log.retention.ms=99999", "", 0),
             (f"{configs} --alter --group jobs --add-config share.auto.offset.reset=earliest", "", 0),
             (f"{configs} --alter --entity-type users --entity-name bob --add-config "
              "'SCRAM-SHA-256=[iterations=8192,password=a],SCRAM-SHA-512=[password=b]'; ringmain user list", "8192", 0),
             (f"{configs} --alter --user bob --add-config producer_byte_rate=1", "only SCRAM", 2),
             (f"{configs} --alter --topic users --add-config retention.ms=soon", "retention.ms", 1),
             (f"printf 'a\\r\\nbc\\r\\n' | kafka-console-producer {SERVER} --topic old1; "
              "ringmain consume old1 --exit --format '%S,'", "1,2,", 0),
             (f"kafka-topics {SERVER} --create --topic old2; kafka-topics {SERVER} --delete --if-exists --topic "
              f"'old\\d'; kafka-topics {SERVER} --list | tr '\\n' , | grep -v old", "users", 0),
             (f"kafka-topics {SERVER} --delete --topic 'old.*'", "does not exist", 1),
             (f"kafka-topics {SERVER} --delete --topic \"'$UNSET'\"", "does not exist", 1),
             (f"kafka-topics {SERVER} --delete --if-exists --topic ' '; kafka-topics {SERVER} --list", "users", 0),
             (f"{configs} --alter --broker \"$UNSET\" --add-config log.retention.ms=1", "--broker needs a value", 2)]
    with broker:
        checks.check("the init service succeeds", init.process.wait(WAIT_SECONDS) == 0, init.log())
        for command, text, code in cases:
            check_command(checks, broker, command, text, code)


@scenario
def image_has_groups_on_one_broker_beside_a_controller_of_bitnami(checks: Results, engine: Engine) -> None:
    keys = dict(controller_quorum_voters="1@controller:9093", group_initial_rebalance_delay_ms=0)
    controller = engine.create("controller", bitnami(process_roles="controller", listeners="CONTROLLER://:9093", **keys))
    controller.launch()
    node = engine.create("broker", bitnami(node_id=2, process_roles="broker", listeners="PLAINTEXT://:9092", **keys))
    with node:
        check_command(checks, node, "echo first | ringmain produce t; ringmain consume t --group g --count 1", "first")
        consumer = engine.create("consumer", command=["consume", "t", "--bootstrap", "broker:9092"])
        consumer.launch()
        checks.check("a consumer runs as the first process", consumer.wait_for_line("first"), consumer.log())
        consumer.process.terminate()
        checks.check("SIGTERM ends it", consumer.process.wait(WAIT_SECONDS) == 143)
    controller.kill()


@scenario
def image_has_voters_whose_listeners_have_no_host(checks: Results, engine: Engine) -> None:
    def create(number: int, **keys: object) -> Container:
        return engine.create(f"n{number}", SINGLE | kafka(
            node_id=number, advertised_listeners=f"PLAINTEXT://n{number}:9092", controller_quorum_fetch_timeout_ms=500,
            **keys))

    def until(command: str) -> str:
        return f"timeout {WAIT_SECONDS} sh -c 'until {command}; do sleep 0.2; done'"

    first, second = (create(number, controller_quorum_voters="1@n1:9093,2@n2:9093") for number in (1, 2))
    first.launch()
    with second:
        check_command(checks, second, until("ringmain cluster upgrade-voters"))
        third = create(3, controller_quorum_voters="", controller_quorum_bootstrap_servers="n1:9093,n2:9093",
                       controller_quorum_auto_join_enable="true")
        with third:
            check_command(checks, third, until("ringmain cluster voters | grep -c n[123]:9093 | grep 3"))
    first.kill()


def is_admitted(node: Container, port: int, *settings: str) -> bool:
    node.write("/tmp/client", "\n".join(settings))
    return node.execute("ringmain", "topic", "list", "--bootstrap", f"localhost:{port}", "--command-config",
                        "/tmp/client").returncode == 0


def logs_in(node: Container, port: int, mechanism: str, user: str, password: str) -> bool:
    module = "plain.PlainLoginModule" if mechanism == "PLAIN" else "scram.ScramLoginModule"
    return is_admitted(node, port, "security.protocol=SASL_PLAINTEXT", f"sasl.mechanism={mechanism}",
                       f'sasl.jaas.config=org.apache.kafka.common.security.{module} required username="{user}" '
                       f'password="{password}";')


@scenario
def image_has_the_users_of_bitnami(checks: Results, engine: Engine) -> None:
    bob = "bob@example.com"  # not a word in a JAAS file
    variables = bitnami(
        listeners="CLIENT://:9092,CONTROLLER://:9093,INTERNAL://:9094", inter_broker_listener_name="INTERNAL",
        listener_security_protocol_map="CLIENT:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT,INTERNAL:SASL_PLAINTEXT",
        sasl_mechanism_inter_broker_protocol="PLAIN", sasl_mechanism_controller_protocol="PLAIN",
        controller_quorum_voters="1@users:9093") | {"KAFKA_KRAFT_CLUSTER_ID": CLUSTER_ID} | kafka(
        client_users=f"ann,{bob}", client_passwords_file="/tmp/passwords", inter_broker_user="node",
        inter_broker_password="n", controller_user="voter", controller_password="v",
        opts="-Djava.security.auth.login.config=/opt/bitnami/kafka/config/kafka_jaas.conf")
    node = engine.create("users", variables, entrypoint=["/opt/bitnami/scripts/kafka/entrypoint.sh", "/run.sh"])
    node.write("/tmp/passwords", "a,b\n")
    cases = [(9092, "PLAIN", "ann", "a", True), (9092, "SCRAM-SHA-256", bob, "b", True),
             (9092, "SCRAM-SHA-512", "ann", "a", True), (9094, "PLAIN", "node", "n", True),
             (9092, "PLAIN", "ann", "b", False), (9092, "PLAIN", "user", "bitnami", False),
             (9092, "PLAIN", "node", "n", False), (9094, "PLAIN", "voter", "v", False)]
    with node:
        for port, mechanism, user, password, expected in cases:
            checks.check(f"{user}:{password} with {mechanism} at {port}: {expected}",
                         logs_in(node, port, mechanism, user, password) == expected, node.log())
        assert logs_in(node, 9092, "PLAIN", "ann", "a")
        check_command(checks, node, f"kafka-configs {SERVER} --command-config /tmp/client --alter --user eve "
                                    "--add-config 'SCRAM-SHA-256=[password=x,y]'")
        checks.check("a comma is part of a password",
                     [logs_in(node, 9092, "SCRAM-SHA-256", "eve", password) for password in ("x", "x,y")] == [False, True])
        second = engine.create("second", variables | kafka(cfg_node_id=2, cfg_process_roles="broker",
                                                           cfg_listeners="CLIENT://:9092,INTERNAL://:9094"))
        second.write("/tmp/passwords", "a,b\n")
        second.write("/opt/bitnami/kafka/config/server.properties", "sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-512\n")
        with second:
            checks.check("a broker logs in to the controller", logs_in(second, 9092, "SCRAM-SHA-512", bob, "b"))
            checks.check("its file limits the mechanisms", not logs_in(second, 9092, "SCRAM-SHA-256", bob, "b"))
    names = ("LISTENERS", "PROTOCOL_MAP", "INTER_BROKER_LISTENER_NAME")
    aliases = {name.replace("_CFG", "") if name.endswith(names) else name: value for name, value in variables.items()}
    node = engine.create("aliases", aliases | kafka(cfg_controller_quorum_voters="1@aliases:9093"))
    node.write("/tmp/passwords", "a,b\n")
    with node:
        checks.check("the listeners may lack CFG_", logs_in(node, 9094, "PLAIN", "node", "n"), node.log())
    check_refused(checks, engine.create("no-file", variables), "Cannot read /tmp/passwords")
    short = engine.create("short", variables)
    short.write("/tmp/passwords", "a\n")
    check_refused(checks, short, "a password for each")


@scenario
def image_has_the_certificates_of_bitnami(checks: Results, engine: Engine) -> None:
    require("openssl", "keytool")
    certs, inside = engine.work / "certs", "/opt/bitnami/kafka/config/certs"
    certs.mkdir()
    key, pem, both = certs / "kafka.keystore.key", certs / "kafka.keystore.pem", certs / "client.pem"
    run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj",
        "/CN=localhost", "-keyout", key, "-out", pem).check_returncode()
    run("openssl", "pkcs12", "-export", "-inkey", key, "-in", pem, "-passout", "pass:phrase", "-out",
        certs / "kafka.keystore.jks").check_returncode()
    run("keytool", "-importcert", "-noprompt", "-file", pem, "-storetype", "JKS", "-storepass", "phrase", "-keystore",
        certs / "kafka.truststore.jks").check_returncode()
    shutil.copy(pem, certs / "kafka.truststore.pem")
    both.write_text(key.read_text() + pem.read_text())
    run("chmod", "-R", "a+rX", certs)
    trust = ["security.protocol=SSL", "ssl.truststore.type=PEM", f"ssl.truststore.location={inside}/{pem.name}"]
    keys = dict(listeners="SSL://:9092,CONTROLLER://:9093", inter_broker_listener_name="SSL",
                advertised_listeners="SSL://localhost:9092")
    for name, variables in (("pem", bitnami(**keys) | kafka(tls_type="PEM")),
                            ("jks", bitnami(**keys) | kafka(certificate_password="phrase")),
                            ("no-prefix", SINGLE | kafka(tls_type="PEM", **keys))):
        node = engine.create(name, variables)
        node.mount(inside, certs)
        with node:
            checks.check(f"{name}: a client with a certificate is admitted", is_admitted(
                node, 9092, *trust, "ssl.keystore.type=PEM", f"ssl.keystore.location={inside}/{both.name}"), node.log())
            checks.check(f"{name}: one without is not", not is_admitted(node, 9092, *trust))


@test(Tier.CI)
def image_does_not_choose_between_two_retentions(checks: Results, binary: str, work: Path) -> None:
    """All three images use the variable without CFG_."""
    engine = Engine(Image(binary, work), work)
    node = engine.create("broker", bitnami(log_retention_hours=1) | kafka(log_retention_hours=720))
    check_refused(checks, node, "KAFKA_LOG_RETENTION_HOURS and KAFKA_CFG_LOG_RETENTION_HOURS")
    for hours in (720, 1):  # a node that has run only warns
        node.variables |= kafka(cfg_log_retention_hours=hours)
        check_starts(checks, node)
        checks.check(f"the warning with {hours}", node.logged("different values") == (hours == 1), node.log())
        node.stop()


@test(Tier.CI)
def image_compares_retentions_in_different_units(checks: Results, binary: str, work: Path) -> None:
    """The broker takes the smallest unit, which the other image may have ignored."""
    engine = Engine(Image(binary, work), work)
    node = engine.create("variables", bitnami(log_retention_hours=720) | kafka(log_retention_ms=60000))
    (node.data / "ringmain-trial-0").mkdir()  # a partition does not show that Ringmain has run
    check_refused(checks, node, "KAFKA_LOG_RETENTION_MS and KAFKA_CFG_LOG_RETENTION_HOURS")
    mounted = engine.create("file", bitnami(log_retention_minutes=1))
    mounted.write("/bitnami/kafka/config/server.properties", "log.retention.hours=720\n")
    check_refused(checks, mounted, "KAFKA_CFG_LOG_RETENTION_MINUTES and /bitnami/kafka/config/server.properties")
    for hours, milliseconds in ((720, 720 * 3600000), (-1, -1)):
        node = engine.create(f"same{hours}", bitnami(log_retention_hours=hours) | kafka(log_retention_ms=milliseconds))
        check_starts(checks, node)
        checks.check(f"{hours} hours cause no warning", not node.logged("different values"), node.log())
        node.kill()


@test(Tier.CI)
def image_does_not_apply_a_retention_that_the_other_image_ignored(checks: Results, binary: str, work: Path) -> None:
    engine = Engine(Image(binary, work), work)
    data = volume_of_another_image(checks, engine)
    cases = [(bitnami() | kafka(log_retention_minutes=5), "KAFKA_CFG_LOG_RETENTION_MINUTES"),
             (bitnami() | kafka(log_cleanup_policy="compact"), "KAFKA_CFG_LOG_CLEANUP_POLICY"),
             (SINGLE | kafka(cfg_log_retention_bytes=1), "KAFKA_LOG_RETENTION_BYTES")]
    for number, (variables, name) in enumerate(cases):
        node = engine.create(f"ignored{number}", variables)
        node.mount("/var/lib/kafka/data", data)
        check_refused(checks, node, f"rename it to {name}")
    renamed = engine.create("renamed", bitnami(log_retention_minutes=500) | kafka(log_retention_bytes=10**9))
    later = engine.create("later", cases[0][0])
    for node in (renamed, later):
        node.mount("/var/lib/kafka/data", data)
    for node in (renamed, later, engine.create("new", cases[0][0])):
        check_starts(checks, node)
        node.kill()


@test(Tier.CI)
def image_lets_no_ignored_variable_weaken_bitnamis_file(checks: Results, binary: str, work: Path) -> None:
    """Bitnami's image ignores all variables beside a file in either of its directories."""
    def create(directory: str, variables: dict[str, str], more: str = "") -> Container:
        node = engine.create(f"node{len(engine.network.spaces)}", variables)
        node.write(f"{directory}/server.properties", keys + more)
        node.mount("/var/lib/kafka/data", data)
        return node

    engine = Engine(Image(binary, work), work)
    data = volume_of_another_image(checks, engine)
    keys = "".join(f"{name[6:].lower().replace('_', '.')}={value}\n" for name, value in SINGLE.items())
    inner, outer = "/opt/bitnami/kafka/config", "/bitnami/kafka/config"
    secured = "listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT\n"
    plain = kafka(cfg_listener_security_protocol_map="PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT")
    check_refused(checks, create(inner, plain, secured), f"PROTOCOL_MAP and {inner}")
    check_refused(checks, create(inner, kafka(cfg_log_retention_ms=1), "log.retention.hours=720\n"), f"_MS and {inner}")
    for directory, variables in ((outer, kafka(cfg_log_retention_hours=1)), (inner, kafka(log_retention_bytes=1)),
                                 (outer, kafka(cfg_allow_everyone_if_no_acl_found="true"))):
        check_refused(checks, create(directory, variables), f"add its key to {directory}")
    harmless = kafka(cfg_log_retention_hours=720, cfg_log_retention_bytes=-1, cfg_log_cleanup_policy="delete")
    for directory, variables, more in ((outer, harmless, f"log.retention.minutes={720 * 60}\n"),
                                       (inner, kafka(num_partitions=2, log_retention_hours=1), "num.partitions=3\n")):
        node = create(directory, variables, more)  # the second one has run, so it only warns
        check_starts(checks, node)
        node.stop()


@test(Tier.CI)
def image_lets_no_ignored_variable_admit_more_users(checks: Results, binary: str, work: Path) -> None:
    engine = Engine(Image(binary, work), work)
    data = volume_of_another_image(checks, engine)
    cases = [(bitnami() | kafka(allow_everyone_if_no_acl_found="true"), "rename it to KAFKA_CFG_ALLOW_EVERYONE"),
             (SINGLE | kafka(cfg_super_users="User:ANONYMOUS"), "rename it to KAFKA_SUPER_USERS"),
             (bitnami() | kafka(extra_flags="--override=ssl.client.auth=required"), "not use KAFKA_EXTRA_FLAGS"),
             (bitnami() | kafka(ssl_client_auth="none"), "rename it to KAFKA_CFG_SSL_CLIENT_AUTH"),
             (SINGLE | kafka(super_users="User:admin", cfg_super_users="User:ANONYMOUS"), "have different values")]
    for number, (variables, text) in enumerate(cases):
        node = engine.create(f"ignored{number}", variables)
        node.mount("/var/lib/kafka/data", data)
        check_refused(checks, node, text)


@test(Tier.CI)
def image_applies_nothing_harmful_that_apaches_image_ignored(checks: Results, binary: str, work: Path) -> None:
    """That image ignores variables with CFG_, and its default file as soon as a variable sets a key."""
    def create(name: str, directory: str, variables: dict[str, str], text: str) -> Container:
        node = engine.create(name, variables)
        node.write(f"{directory}/server.properties", text)
        node.mount("/var/lib/kafka/data", data)
        return node

    engine = Engine(Image(binary, work), work)
    data = volume_of_another_image(checks, engine)
    check_refused(checks, create("short", "/etc/kafka/docker", SINGLE, "log.retention.ms=1\n"), "log.retention.ms in")
    leftover = kafka(cfg_listeners="PLAINTEXT://:9092")
    check_refused(checks, create("open", "/mnt/shared/config", leftover, "listeners=SASL_PLAINTEXT://:9092\n"),
                  "rename it to KAFKA_LISTENERS")
    sample = create("sample", "/etc/kafka/docker", SINGLE, "log.retention.hours=168\n")
    check_starts(checks, sample)
    sample.kill()


@test(Tier.CI)
def image_does_not_take_an_emptied_file_for_the_defaults(checks: Results, binary: str, work: Path) -> None:
    engine = Engine(Image(binary, work), work)
    for name, directory, variables in (("bitnami", "/bitnami/kafka/config", bitnami()),
                                       ("apache", "/mnt/shared/config", kafka(node_id=1))):
        node = engine.create(name, variables)
        node.write(f"{directory}/server.properties", "")
        check_refused(checks, node, f"{directory}/server.properties is empty")
    node.variables |= SINGLE  # a placeholder beside a complete set of variables
    check_starts(checks, node)
    node.kill()


@test(Tier.DEPLOYMENT)
def image_takes_the_dynamic_quorum_of_bitnami(checks: Results, binary: str, work: Path) -> None:
    engine = Engine(Image(binary, work), work)
    variables = bitnami() | kafka(cluster_id=CLUSTER_ID)
    del variables["KAFKA_CFG_CONTROLLER_QUORUM_VOTERS"]
    voters = f"1@a:9093:{CLUSTER_ID},2@b:9093:{CLUSTER_ID}"
    several = [(kafka(initial_controllers_command=f"echo {voters}"), "does not use KAFKA_INITIAL_CONTROLLERS"),
               (kafka(initial_controllers_file="/tmp/voters"), "does not use KAFKA_INITIAL_CONTROLLERS"),
               (kafka(controller_quorum_bootstrap_servers_command="echo a:9093,b:9093"), "not know the first voters")]
    for number, (more, text) in enumerate(several):  # each node would be a cluster of its own
        node = engine.create(f"several{number}", variables | more)
        node.write("/tmp/voters", voters)
        check_refused(checks, node, text)
    only = kafka(cfg_controller_quorum_bootstrap_servers="only:9093", initial_controllers=f"1@only:9093:{CLUSTER_ID}")
    for name, more in (("unset", {}), ("default", kafka(cfg_controller_quorum_bootstrap_servers="localhost:9093")),
                       ("only", only)):
        node = engine.create(name, variables | more)
        for command, text in (("echo kept | ringmain produce orders; kafka-cluster cluster-id", CLUSTER_ID),
                              ("ringmain consume orders --exit", "kept")):
            with node:
                check_command(checks, node, command, text)
    with node:
        joiner = engine.create("joiner", variables | only | kafka(cfg_node_id=2, cfg_process_roles="broker",
                                                                  cfg_listeners="PLAINTEXT://:9092"))
        check_starts(checks, joiner)
        joiner.kill()


@test(Tier.CI)
def image_runs_as_the_owner_of_another_volume(checks: Results, binary: str, work: Path) -> None:
    """With `user: UID:GID`, neither the user nor the group owns the image's own volume."""
    engine = Engine(Image(binary, work), work)
    engine.image.settings["USER"] = "65534"
    node = engine.create("broker", bitnami())
    volume = node.mount_volume("/bitnami/kafka/data", "own")
    shutil.chown(volume, 65534)
    with node:
        checks.check("the data is in that volume", (volume / "meta.properties").exists(), node.log())


@test(Tier.CI)
def image_takes_the_id_from_bitnamis_older_variable(checks: Results, binary: str, work: Path) -> None:
    variables = bitnami(controller_quorum_voters="0@localhost:9093") | {"BROKER_ID_COMMAND": "echo ${HOSTNAME##*-}"}
    del variables["KAFKA_CFG_NODE_ID"]
    node = Engine(Image(binary, work), work).create("kafka-0", variables)
    check_starts(checks, node)
    node.kill()


@test(Tier.CI)
def image_warns_if_its_volume_hides_the_users(checks: Results, binary: str, work: Path) -> None:
    engine = Engine(Image(binary, work), work)
    for name, variables in (("hidden", {}), ("beside", kafka(log_dirs="/var/lib/kafka/data2"))):
        node = engine.create(name, variables)
        node.mount_volume("/var/lib/kafka", name)
        node.mount("/var/lib/kafka/data", node.data)  # the anonymous volume
        with node:
            checks.check(name, node.logged("the data is not in the volume") == (name == "hidden"), node.log())


@test(Tier.CI)
def health_checks_leave_no_zombies_in_the_image(checks: Results, binary: str, work: Path) -> None:
    node = Engine(Image(binary, work), work).create("broker")
    with node:
        check_command(checks, node, f"echo ok | kafka-console-producer {SERVER} --topic health")
        children = Path(f"/proc/{node.process.pid}/task/{node.process.pid}/children")
        checks.check("process 1 has no children", wait_for(lambda: children.read_text() == "", WAIT_SECONDS, 0.1))


@test(Tier.CI)
def image_builds_from_any_checkout(checks: Results, binary: str, work: Path) -> None:
    """With the line ends of Git for Windows, and with umask 077."""
    require("git")
    shutil.copytree(TOP / "tuning/container", work / "origin/tuning/container")
    shutil.copy(TOP / ".gitattributes", work / "origin")
    run("sh", "-ec", f"""cd {work}/origin; git init -q; git add .
        git -c user.name=a -c user.email=a@example.com commit -qm a
        umask 077; git clone -q -c core.autocrlf=true . ../clone
        chmod 755 ../clone/tuning/container/root""").check_returncode()  # COPY does not change the mode of /
    node = Engine(Image(binary, work, checkout=work / "clone"), work).create("broker")
    check_starts(checks, node)
    node.kill()
