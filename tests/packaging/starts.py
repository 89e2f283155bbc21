"""What a start tells its service manager and its operator: exit codes, system errors, exposed secrets and the first users."""

from __future__ import annotations

import os
import re
import socket
import ssl
import time
from pathlib import Path

from tests.harness.nodes import wait_for
from tests.harness.results import Results
from tests.harness.runner import Tier
from tests.harness.secure import read_properties
from tests.packaging.support import WAIT_SECONDS, Process, enter_private_mounts, mount, run, test

SMALL = "ringmain.shards=1\nringmain.pin.threads=false\nringmain.metrics.enable=false\nringmain.journal.bytes=0\nlog.dirs=data\n"
OPEN = "listeners=PLAINTEXT://127.0.0.1:9092\n"
TLS = "listeners=SSL://127.0.0.1:9092\nsecurity.inter.broker.protocol=SSL\n"
SASL = "listeners=SASL_PLAINTEXT://127.0.0.1:9092\nsecurity.inter.broker.protocol=SASL_PLAINTEXT\n"
PROVIDERS = "config.providers=file,dir\n" + "".join(
    f"config.providers.{name}.class=org.apache.kafka.common.config.provider.{kind}ConfigProvider\n"
    for name, kind in (("file", "File"), ("dir", "Directory")))
JAAS = "listener.name.sasl_plaintext.{}.sasl.jaas.config={}\n"


def node(binary: str, work: Path, settings: str, *options: str, **variables: str) -> Process:
    (work / "node.properties").write_text(SMALL + settings)
    return Process([binary, "start", "node.properties", *options], work, variables)


def mechanism(name: str) -> str:
    return f"{SASL}sasl.enabled.mechanisms={name}\nsasl.mechanism.inter.broker.protocol={name}\n"


def future_key_store(work: Path) -> str:
    """`openssl ca` is the only command of OpenSSL 3.0 that can choose the start of a certificate's validity."""
    (work / "index").touch()
    (work / "ca.cnf").write_text(f"[ca]\ndefault_ca=own\n[own]\ndatabase={work}/index\nnew_certs_dir={work}\nrand_serial=yes\n"
                                 "default_md=sha256\npolicy=any\n[any]\ncommonName=supplied\n")
    key, request, year = work / "future.key", work / "future.csr", time.gmtime().tm_year
    run("openssl", "req", "-new", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=node", "-keyout", key,
        "-out", request).check_returncode()
    signed = run("openssl", "ca", "-batch", "-notext", "-config", work / "ca.cnf", "-selfsign", "-keyfile", key, "-in", request,
                 "-startdate", f"{year + 2}0101000000Z", "-enddate", f"{year + 3}0101000000Z")
    ssl.PEM_cert_to_DER_cert(signed.stdout)
    (work / "future.pem").write_text(key.read_text() + signed.stdout)
    return "future.pem"


@test(Tier.CI)
def only_failures_that_need_an_edit_end_with_code_2(checks: Results, binary: str, work: Path) -> None:
    absent = "no such file"
    oauth = JAAS.format("oauthbearer", "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required;") + (
        "listener.name.sasl_plaintext.oauthbearer.sasl.server.callback.handler.class="
        "org.apache.kafka.common.security.oauthbearer.OAuthBearerValidatorCallbackHandler\n")
    kerberos = 'com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true keyTab="late" principal="kafka/a@B";'
    cases: list[tuple[str, list[str], int, str]] = [
        ("", ["--cluster", "late.invalid"], 1, "late.invalid: the "),
        ("", ["--cluster", "192.0.2.1,192.0.2.2,192.0.2.3"], 1, "none of them is this machine"),
        ("", ["--join", "127.0.0.1:9192"], 1, "connection refused"),
        ("", ["--join", "late.invalid:9092"], 1, "late.invalid"),
        ("listeners=PLAINTEXT://192.0.2.1:9092\n", [], 1, "not an address of this machine"),
        ("listeners=PLAINTEXT://127.0.0.1:9092,OTHER://127.0.0.1:9099\nlistener.security.protocol.map=PLAINTEXT:PLAINTEXT,OTHER:PLAINTEXT\n",
         [], 1, "127.0.0.1:9099"),
        (TLS + "ssl.keystore.location=late.p12\nssl.keystore.password=x\n", [], 1, absent),
        (TLS + f"ssl.keystore.type=PEM\nssl.keystore.location={future_key_store(work)}\n", [], 1, "is not valid before"),
        (TLS + PROVIDERS + "ssl.keystore.key=${dir:/run/late:node.key}\n", [], 1, absent),
        (TLS, ["--env"], 1, absent),
        (mechanism("PLAIN") + "ringmain.sasl.jaas.file=late.conf\n", [], 1, absent),
        (mechanism("OAUTHBEARER") + oauth + "sasl.oauthbearer.jwks.endpoint.url=file:///run/late.json\n", [], 1, absent),
        (mechanism("GSSAPI") + JAAS.format("gssapi", kerberos), [], 1, "the keytab cannot be used"),
        (TLS + PROVIDERS + "ssl.keystore.key=${dir:/run/late:node.key}\n", ["--check"], 2, absent),
        (OPEN + "num.partitions=many\n", [], 2, "num.partitions"),
        ("", ["--cluster", "127.0.0.1:no"], 2, "with commas between them"),
        (TLS, [], 2, "TLS needs a certificate"),
    ]
    with socket.create_server(("127.0.0.1", 9099)):
        for number, (settings, options, code, text) in enumerate(cases):
            process = node(binary, work, f"{settings}log.dirs=data{number}\n", *options, KAFKA_SSL_KEYSTORE_CREDENTIALS="late")
            checks.check(f"{settings} {options} ends with {code}", process.exit_code() == code and process.logged(text), process.log_tail())
    checks.check("so does a configuration file that is not there yet", run(binary, "start", work / "late.properties").returncode == 1)


@test(Tier.CI)
def formatted_node_starts_while_its_name_does_not_resolve(checks: Results, binary: str, work: Path) -> None:
    enter_private_mounts()
    (work / "hosts").write_text("127.0.0.1 broker.invalid\n")
    mount("--bind", work / "hosts", "/etc/hosts")
    with node(binary, work, "", "--cluster", "broker.invalid") as process:
        process.stop()
    (work / "hosts").write_text("127.0.0.1 localhost\n")
    process.launch()
    wait_for(lambda: process.logged('msg="starting"') or process.process.poll() is not None, WAIT_SECONDS, 0.01)
    checks.check("it takes its id from meta.properties", process.logged('msg="starting"'), process.log_tail())
    process.kill()


@test(Tier.CI)
def read_only_log_directory_is_reported_with_its_remedy(checks: Results, binary: str, work: Path) -> None:
    enter_private_mounts()
    (work / "added").mkdir()
    mount("-t", "tmpfs", "-o", "ro", "tmpfs", work / "added")
    first = node(binary, work, OPEN + "log.dirs=added\n")
    checks.check("at a first start", first.exit_code() == 1 and first.logged("ReadWritePaths="), first.log_tail())
    with node(binary, work, OPEN) as process:
        process.stop()
    with node(binary, work, OPEN + "log.dirs=data,added\n") as process:
        checks.check("when it is added", process.logged('path=added error="read-only file system'), process.log_tail())


@test(Tier.CI)
def secrets_that_all_users_can_read_are_named(checks: Results, binary: str, work: Path) -> None:
    login = 'org.apache.kafka.common.security.plain.PlainLoginModule required user_ann="{}";'
    (work / "secret").write_text(f"KafkaServer {{ {login.format('x')} }};\n")
    (work / "values").write_text("key=x\n")
    (work / "login").write_text('KafkaServer { com.sun.security.auth.module.Krb5LoginModule required keyTab="secret"; };\n')
    cases = {
        "ssl.keystore.password=x\n": ["node.properties"],
        "listener.name.one.ssl.key.password=x\n": ["node.properties"],
        "rsm.config.storage.aws.secret.access.key=x\n": ["node.properties"],
        "ringmain.initial.scram.users=SCRAM-SHA-256=[name=ann,password=x]\n": ["node.properties"],
        JAAS.format("plain", login.format("x")): ["node.properties"],
        "ssl.keystore.location=secret\nlistener.name.one.ssl.keystore.location=secret\n": ["secret"],
        "rsm.config.storage.aws.credentials.file=secret\n": ["secret"],
        "ringmain.sasl.jaas.file=secret\n": ["secret"],
        "ringmain.sasl.jaas.file=login\n": ["secret"],
        PROVIDERS + "ssl.key.password=${file:values:key}\n": ["values"],
        PROVIDERS + "ssl.keystore.key=${dir:.:secret}\n": ["./secret"],
        PROVIDERS + JAAS.format("plain", login.format("${file:values:key}")): ["values"],
        PROVIDERS + "broker.rack=${file:values:key}\nssl.truststore.location=secret\nssl.truststore.certificates=x\n": [],
        JAAS.format("scram-sha-256", "org.apache.kafka.common.security.scram.ScramLoginModule required;"): [],
    }

    def named(process: Process, mode: int) -> list[str]:
        for name in ("node.properties", "secret", "values", "login"):
            (work / name).chmod(mode)
        process.log_path.unlink(missing_ok=True)
        process.exit_code()
        return re.findall(r'readable by all users.* path="(.*)"', process.log())

    for settings, expected in cases.items():
        process = node(binary, work, OPEN + settings, "--check")
        checks.check(f"{settings} names {expected}", named(process, 0o644) == expected, process.log())
        checks.check("and nothing with mode 0640", named(process, 0o640) == [], process.log())
    process = node(binary, work, OPEN, "--check", KAFKA_OPTS="-Djava.security.auth.login.config=secret")
    checks.check("the login file of KAFKA_OPTS", named(process, 0o644) == ["secret"], process.log())


@test(Tier.CI)
def commands_leave_no_secret_readable_by_others(checks: Results, binary: str, work: Path) -> None:
    def exposed(folder: Path) -> list[Path]:
        return [path for path in folder.rglob("*") if path.is_file() and path.stat().st_mode & 0o004 and path.name != "ca.pem"]

    folder = work / "security"
    folder.mkdir()
    (folder / "ca.key.tmp").touch(0o644)
    printed = run(binary, "secure", "127.0.0.1", "--directory", folder).stdout
    checks.check("secure ignores the mode of a leftover", exposed(folder) == [] and (folder / "ca.key").exists(), exposed(folder))
    checks.check("it says what changes for Prometheus", "needs HTTPS" in printed and "for a new cluster" in printed, printed)
    for path in folder.iterdir():
        path.chmod(0o644)
    again = run(binary, "secure", "127.0.0.1", "--brokers", "kafka4", "--directory", folder)
    checks.check("a second run restricts the files that it keeps", again.returncode == 0 and exposed(folder) == [], exposed(folder))
    checks.check("it names the missing scrape target", 'Add "kafka4:9404"' in again.stdout, again.stdout)
    os.umask(0o022)
    controller = ("process.roles=broker,controller\nnode.id=1\ncontroller.listener.names=CONTROLLER\n"
                  "listeners=PLAINTEXT://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093\ncontroller.quorum.voters=1@127.0.0.1:9093\n")
    formatting = [binary, "format", "-t", "5L6g3nShT-eMCtK--X86sw", "-c", str(work / "node.properties")]
    node(binary, work, f"{controller}log.dirs={work}/plain\n")
    run(*formatting).check_returncode()
    checks.check("without credentials, root can format for another user", work / "plain/meta.properties" in exposed(work / "plain"))
    process = node(binary, work, f"{controller}log.dirs={work}/data\n")
    run(*formatting, "--add-scram", "SCRAM-SHA-256=[name=ann,password=x]").check_returncode()
    with process:
        checks.check("the metadata is private", list(work.glob("data/__cluster_metadata-0/*.log")) and exposed(work / "data") == [])


def check_first_users(checks: Results, binary: str, work: Path, is_cluster: bool) -> None:
    run(binary, "secure", "127.0.0.1", "--directory", work).check_returncode()
    secured, options = (work / "node-127.0.0.1.properties").read_text(), ["--cluster", "127.0.0.1"] * is_cluster
    secured += "" if is_cluster else "controller.listener.names=\nlisteners=CLIENT://127.0.0.1:9092,INTERNAL://127.0.0.1:9094\n"
    secured += "" if is_cluster else "advertised.listeners=CLIENT://127.0.0.1:9092,INTERNAL://127.0.0.1:9094\n"
    setting = "ringmain.initial.scram.users=" + read_properties(work / "node-127.0.0.1.properties")["ringmain.initial.scram.users"] + "\n"
    admin = ["--command-config", str(work / "admin.properties")]

    def users(*words: str) -> list[str]:
        return sorted(set(re.findall("admin|alice|prometheus", run(binary, "user", "list", *words).stdout)))

    with node(binary, work, OPEN) as process:
        run(binary, "user", "set", "alice", "--generate-password").check_returncode()
        process.stop()
    with node(binary, work, secured, *options) as process:
        checks.check("admin logs in", users(*admin) == ["admin", "alice", "prometheus"], process.log_tail())
        checks.check("without a warning", not process.logged("ringmain.initial.scram.users"), process.log_tail())
        run(binary, "user", "delete", "prometheus", *admin).check_returncode()
        process.stop()
    with node(binary, work, OPEN + setting) as process:
        checks.check("a deleted user stays deleted", users() == ["admin", "alice"])
        for name in ("admin", "alice"):
            run(binary, "user", "delete", name).check_returncode()
        process.stop()
    with node(binary, work, secured, *options) as process:
        checks.check("a node without users warns", process.logged("no longer creates it"), process.log_tail())
        (work / "as-node.properties").write_text(secured + "security.protocol=SSL\n")
        created = run(binary, "user", "set", "bob", "--generate-password", "--bootstrap", "127.0.0.1:9094", "--command-config",
                      work / "as-node.properties")
        checks.check("the node's certificate can create one", created.returncode == 0, created)
        process.stop()
    with node(binary, work, OPEN):
        checks.check("securing it again has created nobody", run(binary, "user", "list").returncode == 0 and users() == [])


@test(Tier.CI)
def open_node_gets_its_first_users_once_as_a_cluster(checks: Results, binary: str, work: Path) -> None:
    check_first_users(checks, binary, work, is_cluster=True)


@test(Tier.CI)
def open_node_gets_its_first_users_once_as_a_single_broker(checks: Results, binary: str, work: Path) -> None:
    check_first_users(checks, binary, work, is_cluster=False)


@test(Tier.CI)
def node_that_has_had_logins_creates_no_initial_user(checks: Results, binary: str, work: Path) -> None:
    """The metadata has no markers, as that of an earlier release after the user was deleted."""
    scram = mechanism("SCRAM-SHA-256") + JAAS.format("scram-sha-256", "org.apache.kafka.common.security.scram.ScramLoginModule required;")
    for settings in (scram, scram + "ringmain.initial.scram.users=SCRAM-SHA-256=[name=ann,password=x]\n", OPEN):
        with node(binary, work, settings) as process:
            checks.check("only the setting causes a warning", process.logged("no longer creates it") == ("ann" in settings), process.log())
            if settings == OPEN:
                listed = run(binary, "user", "list")
                checks.check("the user does not exist", listed.returncode == 0 and "ann" not in listed.stdout, listed)
            process.stop()
