"""TLS listeners, with real clients and the stores that Java and OpenSSL write. docs/tls.md has the rules."""

from __future__ import annotations

import contextlib
import os
import re
import resource
import signal
import ssl
import struct
import subprocess
import time
import urllib.request
from collections.abc import Iterator
from pathlib import Path

from tests.harness import frames
from tests.harness.broker import Broker
from tests.harness.certificates import Identity, issue, openssl
from tests.harness.nodes import JAVA, TOP, Cluster, wait_for
from tests.harness.ports import free_port
from tests.harness.programs import compile_java, install_interop_clients
from tests.harness.scenario import Need, Tier, scenario
from tests.harness.tls import API_VERSIONS, AUTHORIZER, HOST, KEY_PASSWORD, PASSWORD, PATIENCE, Site

KAFKA_PYTHON = """
import kafka, sys
common = dict(bootstrap_servers=sys.argv[1], security_protocol="SSL", ssl_cafile=sys.argv[2], ssl_certfile=sys.argv[3])
values = [bytes([i % 256]) * 100 * i for i in range(500)]
producer = kafka.KafkaProducer(**common)
for sent in [producer.send("kafka-python", value) for value in values]:
    sent.get(90)
consumer = kafka.KafkaConsumer("kafka-python", auto_offset_reset="earliest", consumer_timeout_ms=90000, **common)
assert [record.value for _, record in zip(values, consumer)] == values
"""


def metric(broker: Broker, name: str) -> float:
    with urllib.request.urlopen(broker.metrics_url(), timeout=PATIENCE) as response:
        return sum(float(value) for value in re.findall(rf"^{name}(?:{{.*}})? (\S+)$", response.read().decode(), re.MULTILINE))


# ---- starting ----------------------------------------------------------------------------------------------------------


@scenario(Tier.CI, nodes="")
def tls_settings_that_cannot_work_are_named_at_the_start(cluster: Cluster) -> list[str]:
    site = Site(cluster)
    folder, location = site.folder, "ssl.keystore.location="
    openssl("pkcs12", "-export", "-in", site.own.store, "-out", folder / "own.p12", "-passout", f"pass:{PASSWORD}")
    (folder / "cut.p12").write_bytes((folder / "own.p12").read_bytes()[:-40])
    (folder / "mixed.pem").write_text(site.alice.key.read_text() + site.own.certificate.read_text())
    locked = openssl("pkcs8", "-topk8", "-in", site.own.key, "-passout", f"pass:{KEY_PASSWORD}")
    (folder / "locked.pem").write_bytes(locked + site.own.certificate.read_bytes())
    weak = issue(folder / "weak", "/CN=broker", site.authority, f"IP:{HOST}", key=("rsa:1024",))
    cases = {
        "TLS needs a certificate: set ssl.keystore.location": [location],
        "absent.jks: cannot read the file: no such file": [f"{location}{folder}/absent.jks"],
        "own.p12: the password in ssl.keystore.password is wrong": [f"{location}{folder}/own.p12", f"ssl.keystore.password={KEY_PASSWORD}"],
        "cut.p12: it is a damaged PKCS12 store": [f"{location}{folder}/cut.p12", f"ssl.keystore.password={PASSWORD}"],
        "locked.pem: .* but ssl.key.password is not set": [f"{location}{folder}/locked.pem"],
        "locked.pem: the password in ssl.key.password is wrong": [f"{location}{folder}/locked.pem", f"ssl.key.password={PASSWORD}"],
        "mixed.pem: it has no certificate that matches": [f"{location}{folder}/mixed.pem"],
        "own.crt: it contains no private key": [f"{location}{site.own.certificate}"],
        "old.pem: the certificate of CN=broker expired at 20": [f"{location}{site.issue_own('old', days=0).store}"],
        "weak.pem: .*ringmain.ssl.allow.weak.certificates": [f"{location}{weak.store}"],
        "own.key: it contains no trusted certificate": [f"ssl.truststore.location={site.own.key}"],
        "ssl.keystore.type=PKCS11": ["ssl.keystore.type=PKCS11"],
        "ssl.cipher.suites: 'TLS_ROT13'": ["ssl.cipher.suites=TLS_AES_128_GCM_SHA256,TLS_ROT13"],
        "ssl.cipher.suites has no cipher suite": ["ssl.cipher.suites=TLS_AES_128_GCM_SHA256", "ssl.enabled.protocols=TLSv1.2"],
        "ssl.enabled.protocols: only TLSv1.2 and TLSv1.3": ["ssl.enabled.protocols=TLSv1.1"],
        r"listener.name.one.ssl.principal.mapping.rules: the rule at 'RULE:\(": ["listener.name.one.ssl.principal.mapping.rules=RULE:(/x/"],
    }
    for pattern, settings in cases.items():
        broker = site.broker(*settings, one=[])
        code = 1 if "absent.jks" in pattern else 2  # the file may appear later
        site.check(f"{settings} did not end with status {code}", broker.refuses_to_start() and broker.process.returncode == code)
        site.expect(str(settings), broker.log(), pattern)
        site.check(f"{settings} revealed a password", "Secret" not in broker.log())
    return site.problems


# ---- connections -------------------------------------------------------------------------------------------------------


@scenario(Tier.CI, nodes="")
def tls_listeners_admit_whom_their_settings_name(cluster: Cluster) -> list[str]:
    site = Site(cluster)
    stranger = issue(site.folder / "stranger", "/CN=stranger", None, "DNS:stranger")
    middle = issue(site.folder / "middle", "/CN=middle", site.authority)
    below = issue(site.folder / "below", "/CN=below", middle, "DNS:below")
    old_root = issue(site.folder / "old_root", "/CN=old root", days=0)
    heir = issue(site.folder / "heir", "/CN=heir", old_root, "DNS:heir")
    sha1 = issue(site.folder / "sha1", "/CN=sha1", site.authority, "DNS:sha1", digest="sha1")
    (site.folder / "anchors.pem").write_text("".join(each.certificate.read_text() for each in (middle, old_root, stranger)))
    chained = site.folder / "chained.p12"  # as in Java, the issuer of a key entry is not a trusted entry
    openssl("pkcs12", "-export", "-in", site.own.store, "-certfile", site.authority.certificate, "-out", chained, "-passout", "pass:")
    required = ["ssl.client.auth=required"]
    with site.broker(
        required=required,
        requested=["ssl.client.auth=requested"],
        anchors=[*required, f"ssl.truststore.location={site.folder}/anchors.pem"],
        chained=[*required, f"ssl.truststore.location={chained}"],
        weak=[*required, "ringmain.ssl.allow.weak.certificates=true"],
        mapped=[*required, "ssl.principal.mapping.rules=RULE:^CN=(.*),O=Other$/$1/"],
        modern=["ssl.enabled.protocols=TLSv1.3"],
        expired=[f"ssl.keystore.location={site.issue_own('old', days=0).store}"],
    ) as broker:
        for listener, client, pattern in [
            ("required", site.alice, "^ok"),
            ("required", None, "alert (certificate required|handshake failure)"),
            ("required", stranger, "alert unknown ca"),
            ("required", sha1, "alert"),
            ("requested", None, "^ok"),
            ("requested", stranger, "alert unknown ca"),
            ("anchors", below, "^ok"),
            ("anchors", heir, "^ok"),
            ("anchors", stranger, "^ok"),
            ("anchors", site.alice, "alert unknown ca"),
            ("chained", site.own, "^ok"),
            ("chained", site.alice, "alert unknown ca"),
            ("weak", sha1, "^ok"),
            ("mapped", site.alice, "Error"),
            ("expired", None, "certificate has expired"),
        ]:
            for version in (ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3):
                site.expect(f"{client} on {listener} with {version}", site.outcome(listener, site.context(client, version)), pattern)
        site.expect("TLS 1.2", site.outcome("modern", site.context(None, ssl.TLSVersion.TLSv1_2)), "alert protocol version")
        site.expect("TLS 1.1", site.outcome("requested", site.context(None, ssl.TLSVersion.TLSv1_1)), "alert protocol version")
        site.expect_logged(broker, "level=error .*old.pem: the certificate of CN=broker expired")
        site.expect_logged(broker, rf"peer={HOST} .*listener=REQUIRED .*self-signed certificate \(CN=stranger\)")
        site.check("the broker did not stop cleanly", broker.stop())
    return site.problems


@scenario(Tier.CI, nodes="")
def unfinished_tls_handshakes_keep_nobody_out(cluster: Cluster) -> list[str]:
    count = 2000
    site = Site(cluster)
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    outgoing = ssl.MemoryBIO()
    with contextlib.suppress(ssl.SSLWantReadError):
        site.context().wrap_bio(ssl.MemoryBIO(), outgoing, server_hostname=HOST).do_handshake()
    hello = outgoing.read()
    with site.broker(one=[]) as broker, contextlib.ExitStack() as sockets:
        site.connect("one").close()
        before = broker.resident_bytes()
        for i in range(count):
            connection = sockets.enter_context(site.dial("one"))
            connection.sendall((b"", hello[:40], hello)[i % 3])
            if i % 30 == 2:  # so that the backlog does not overflow
                connection.recv(1)
        with site.connect("one") as connection:
            site.check("the close was not clean", connection.unwrap())
        each = (broker.resident_bytes() - before) // count
        site.check(f"an unfinished handshake takes {each} bytes", each < 64 * 1024)
        for greeting, pattern in [
            (frames.request(API_VERSIONS, 0, b""), "using plaintext on a TLS listener"),
            (b"GET / HTTP/1.1\r\n\r\n", "plain HTTP on a TLS listener"),
            (b"\x16\x03\x01\x40\x00\x01\x01\xff\xff", "hello is larger than 32 KiB"),
        ]:
            with site.dial("one") as plain:
                plain.sendall(greeting)
                site.check(f"{greeting!r} got a response", plain.recv(1) == b"")
            site.expect_logged(broker, pattern)
        site.check("the failures were not counted", metric(broker, "ringmain_tls_handshake_failures_total") >= 3)
        site.check("the broker did not stop cleanly", broker.stop())
    return site.problems


@scenario(Tier.CI, nodes="")
def tls_sessions_resume_until_the_stores_change(cluster: Cluster) -> list[str]:
    site = Site(cluster)
    with site.broker("ssl.client.auth=required", one=[], other=[]) as broker:

        def resumes(listener: str, context: ssl.SSLContext, session: ssl.SSLSession | None) -> bool:
            with site.connect(listener, context, session) as connection:
                return bool(connection.session_reused)

        sessions = []
        without_tickets = site.context(site.alice, ssl.TLSVersion.TLSv1_2)
        without_tickets.options |= ssl.OP_NO_TICKET
        for context in (site.context(site.alice), site.context(site.alice, ssl.TLSVersion.TLSv1_2), without_tickets):
            with site.connect("one", context) as first:
                sessions.append((context, first.session))
                first.unwrap()
            site.check("a session was not resumed", resumes("one", *sessions[-1]))
            site.check("a session was resumed on another listener", not resumes("other", *sessions[-1]))
        site.check("resumptions were not counted", metric(broker, "ringmain_tls_resumptions_total") == len(sessions))
        with site.authority.certificate.open("a") as trusted:
            trusted.write(issue(site.folder / "second", "/CN=second authority").certificate.read_text())
        broker.process.send_signal(signal.SIGHUP)
        site.expect_logged(broker, r"(?s)msg=.ready.*certificates were loaded. listener=ONE")
        site.check("a session outlived its trust store", not any(resumes("one", *each) for each in sessions))
    return site.problems


@scenario(Tier.CI, nodes="")
def sighup_replaces_tls_certificates_that_pass_the_checks(cluster: Cluster) -> list[str]:
    site = Site(cluster)
    with site.broker(one=[]) as broker, site.connect("one") as early:
        for content, pattern in [
            (site.own.store.read_text()[:-50], "PEM text is damaged"),
            (site.issue_own("old", days=0).store.read_text(), "expired at"),
            (site.alice.store.read_text(), "does not have the subject .*ssl.allow.dn.changes"),
            (issue(site.folder / "moved", "/CN=broker", site.authority, "DNS:moved").store.read_text(), "ssl.allow.san.changes"),
        ]:
            site.own.store.write_text(content)
            broker.process.send_signal(signal.SIGHUP)
            site.expect_logged(broker, f"level=error .*were not reloaded.*own.pem: .*{pattern}")
            site.check(f"the certificate was replaced despite {pattern}", site.served("one") == site.own.der())
        expiry = metric(broker, "ringmain_tls_certificate_expiry_timestamp_seconds")
        renewed = site.issue_own("renewed", days=30)
        renewed.store.replace(site.own.store)
        broker.process.send_signal(signal.SIGHUP)
        site.check("the new certificate is not served", wait_for(lambda: site.served("one") == renewed.der(), PATIENCE))
        wait_for(lambda: metric(broker, "ringmain_tls_certificate_expiry_timestamp_seconds") != expiry, PATIENCE)
        days = (metric(broker, "ringmain_tls_certificate_expiry_timestamp_seconds") - expiry) / 86400
        site.check(f"the expiry moved by {days} days", round(days) == 28)
        site.check("an open connection ended", frames.call(early, API_VERSIONS, 0, b""))
        site.check("the broker did not stop cleanly", broker.stop())
    return site.problems


@scenario(Tier.CI, nodes="Rb,Rc", start=False)
def inter_broker_tls_stores_must_accept_each_other(cluster: Cluster) -> list[str]:
    site, node = Site(cluster), cluster.node(1)
    site.ports["inner"] = free_port(HOST)
    second = issue(site.folder / "second", "/CN=second authority")
    moved = issue(site.folder / "moved", "/CN=broker", second, f"IP:{HOST}")
    first_text, second_text = site.authority.certificate.read_text(), second.certificate.read_text()
    trusted = site.folder / "trusted.pem"
    trusted.write_text(second_text)
    listeners = f"PLAINTEXT://{node.address},INNER://{HOST}:{site.ports['inner']}"
    node.settings = {
        "listeners": listeners,
        "advertised.listeners": listeners,
        "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,INNER:SSL,CONTROLLER:PLAINTEXT",
        "inter.broker.listener.name": "INNER",
        "ssl.keystore.location": str(site.own.store),
        "ssl.truststore.location": str(trusted),
    }
    checked = subprocess.run([site.binary, "start", "--check", node.write_properties()], capture_output=True, text=True)
    site.expect("--check", f"{checked.returncode} {checked.stderr}", "(?s)^2 .*own.pem: nodes with this key store and trust store")
    trusted.write_text(first_text)
    cluster.start()

    def reload(store: Identity, authorities: str, outcome: str) -> None:
        site.own.store.write_text(store.key.read_text() + store.certificate.read_text())
        trusted.write_text(authorities)
        before = len(node.log())
        node.signal(signal.SIGHUP)
        wait_for(lambda: "TLS certificates were" in node.log()[before:], PATIENCE)
        site.expect("a reload", node.log()[before:], outcome)

    reload(moved, first_text + second_text, "the current and the new stores could not connect")
    reload(site.own, first_text + second_text, "were loaded")
    reload(moved, first_text + second_text, "were loaded")
    reload(moved, second_text, "were loaded")
    return site.problems


# ---- clients -----------------------------------------------------------------------------------------------------------


@scenario(Tier.CI, nodes="", needs=[Need.KCAT])
def kcat_reads_over_tls_what_is_not_in_the_page_cache(cluster: Cluster) -> list[str]:
    site = Site(cluster)
    lines = b"".join(os.urandom(i % 1000).hex().encode() + b".\n" for i in range(20000))
    with site.broker(one=["ssl.client.auth=required"]) as broker:
        untrusting = ["kcat", "-b", f"{HOST}:{site.ports['one']}", "-X", "security.protocol=ssl"]
        own = ["-X", f"ssl.key.location={site.alice.key}", "-X", f"ssl.certificate.location={site.alice.certificate}"]
        kcat = [*untrusting, *own, "-X", f"ssl.ca.location={site.authority.certificate}", "-t", "lines"]
        subprocess.run([*kcat, "-P"], input=lines, check=True, timeout=PATIENCE)
        for segment in broker.data.glob("lines-0/*.log"):
            with segment.open("rb") as file:
                os.fsync(file.fileno())
                os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
        read = subprocess.run([*kcat, "-C", "-q", "-c", "20000"], capture_output=True, timeout=PATIENCE)
        site.check(f"kcat read other bytes: {read.stderr[-300:]!r}", read.stdout == lines)
        with subprocess.Popen([*untrusting, "-L", "-m", str(PATIENCE)], stderr=subprocess.PIPE, text=True) as refused:
            assert refused.stderr
            site.check("kcat accepted an unknown authority", any("certificate verify failed" in line for line in refused.stderr))
            refused.kill()
        site.expect_logged(broker, "a TLS handshake failed.*unknown ca")
    return site.problems


class Java:
    """Tls.java."""

    def __init__(self, process: subprocess.Popen[str]) -> None:
        self.process = process

    def ask(self, *words: str | Path) -> str:
        assert self.process.stdin and self.process.stdout
        print(*words, sep="\t", file=self.process.stdin, flush=True)
        return self.process.stdout.readline().strip()


@contextlib.contextmanager
def java_client(cluster: Cluster) -> Iterator[Java]:
    command = [*JAVA[:-1], f"{JAVA[-1]}:{compile_java(cluster, 'Tls')}", "Tls"]
    with (cluster.folder / "java.log").open("w") as log:
        process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, encoding="utf-8")
    cluster.loads.append(process)
    yield Java(process)


def java_properties(site: Site, listener: str, client: Identity | None = None, host: str = HOST) -> list[str]:
    common = [f"bootstrap.servers={host}:{site.ports[listener]}", "security.protocol=SSL", "ssl.truststore.type=PEM"]
    own = ["ssl.keystore.type=PEM", f"ssl.keystore.location={client.store}"] if client else []
    return [*common, f"ssl.truststore.location={site.authority.certificate}", *own]


def write_stores(site: Site, java: Java, own: Identity) -> dict[str, list[str]]:
    """The settings of a listener for each way to store the same key."""
    folder, password = site.folder, f"ssl.keystore.password={PASSWORD}"
    listeners = {}
    for kind in ("JKS", "PKCS12", "OLD"):
        words = (folder / kind, kind, PASSWORD, KEY_PASSWORD, own.key.with_suffix(""), site.authority.certificate)
        site.expect(kind, java.ask("store", *words), "^ok")
        trust = [f"ssl.truststore.location={folder / kind}", f"ssl.truststore.password={PASSWORD}", "ssl.client.auth=requested"]
        listeners[kind.lower()] = [f"ssl.keystore.location={folder / kind}", password, f"ssl.key.password={KEY_PASSWORD}", *trust]
    openssl("pkcs12", "-export", "-in", own.store, "-out", folder / "openssl.p12", "-passout", f"pass:{PASSWORD}")
    listeners["openssl"] = [f"ssl.keystore.location={folder}/openssl.p12", password, "ssl.keystore.type=PKCS12"]
    traditional = openssl("rsa", "-traditional", "-aes128", "-in", own.key, "-passout", f"pass:{KEY_PASSWORD}")
    (folder / "traditional.pem").write_bytes(own.certificate.read_bytes() + traditional)
    listeners["traditional"] = [f"ssl.keystore.location={folder}/traditional.pem", f"ssl.key.password={KEY_PASSWORD}"]
    return listeners


def check_damaged_java_stores(site: Site) -> None:
    whole, path = (site.folder / "JKS").read_bytes(), site.folder / "tried.jks"
    for content, passwords, pattern in [
        (whole, (KEY_PASSWORD, KEY_PASSWORD), "ssl.keystore.password is wrong"),
        (whole, (PASSWORD, PASSWORD), "ssl.key.password is wrong"),
        (whole[: len(whole) // 2], (PASSWORD, KEY_PASSWORD), "damaged: it ends within an entry"),
        (b"\xce\xce\xce\xce" + whole[4:], (PASSWORD, KEY_PASSWORD), "JCEKS"),
    ]:
        path.write_bytes(content)
        settings = (f"ssl.keystore.location={path}", f"ssl.keystore.password={passwords[0]}", f"ssl.key.password={passwords[1]}")
        broker = site.broker(*settings, one=[])
        site.check(f"it started despite: {pattern}", broker.refuses_to_start())
        site.expect("a JKS store", broker.log(), f"tried.jks: .*{pattern}")


def check_java_reconfiguration(site: Site, java: Java, broker: Broker, admin: list[str]) -> None:
    key, moved = "listener.name.pem.ssl.keystore.location", site.folder / "moved.pem"
    site.expect("a missing file", java.ask("set", key, moved, *admin), "InvalidRequestException.*moved.pem: cannot read")
    for name in ("second", "third"):  # the second time only the file changes
        renewed = site.issue_own(name)
        renewed.store.replace(moved)
        site.expect("a new key store", java.ask("set", key, moved, *admin), "^ok")
        wanted = renewed.der()
        site.check(f"the {name} certificate is not served", wait_for(lambda: site.served("pem") == wanted, PATIENCE))  # noqa: B023
    site.check("the broker did not stop cleanly", broker.stop())
    site.own.store.unlink()
    site.check("the dynamic key store was not used after a restart", broker.try_start() and site.served("pem") == wanted)


@scenario(Tier.CI, nodes="", needs=[Need.KAFKA])
def java_clients_and_stores_work_with_tls(cluster: Cluster) -> list[str]:
    site = Site(cluster)
    own = issue(site.folder / "rsa", "/CN=broker", site.authority, f"IP:{HOST}", key=("rsa:2048",))
    odd = issue(site.folder / "odd", r"/C=DE/O=Müller\, a=b #1 /OU=x+UID=7/CN=Jörg/emailAddress=j@example.org", site.authority, "DNS:j")
    rules = "RULE:^CN=(.*?),O=Example$/$1/L,DEFAULT"
    with java_client(cluster) as java:
        stores = write_stores(site, java, own)
        check_damaged_java_stores(site)
        users = ";".join("User:" + java.ask("principal", each.certificate, rules) for each in (site.alice, odd))
        strict = ["ssl.client.auth=required", f"ssl.keystore.location={own.store}"]
        settings = (AUTHORIZER, f"super.users={users}", f"ssl.principal.mapping.rules={rules}")
        with site.broker(*settings, strict=strict, pem=[], **stores) as broker:
            for listener in stores:
                site.check(f"{listener} serves another certificate", site.served(listener) == own.der())
            site.expect("the subject as Java prints it", java.ask("transfer", *java_properties(site, "jks", odd)), "^ok")
            site.expect("TLS 1.2", java.ask("transfer", *java_properties(site, "old", site.alice), "ssl.enabled.protocols=TLSv1.2"), "^ok")
            site.check("Java resumed no session", metric(broker, "ringmain_tls_resumptions_total") > 0)
            site.expect("no certificate", java.ask("secrets", *java_properties(site, "pkcs12")), "ClusterAuthorizationException")
            site.expect("another name", java.ask("list", *java_properties(site, "pem", host="localhost")), "SslAuth.*No name matching")
            for version in ("TLSv1.2", "TLSv1.3"):
                refused = java.ask("list", *java_properties(site, "strict"), f"ssl.enabled.protocols={version}")
                site.expect(f"no certificate with {version}", refused, "^SslAuthenticationException")
            site.check("a Java client's close was logged as a failure", not broker.logged("TLS failed"))
            admin = java_properties(site, "pkcs12", site.alice)
            described = java.ask("secrets", *admin)
            site.expect("DescribeConfigs", described, "openssl.p12")
            check_java_reconfiguration(site, java, broker, admin)
            site.check("a password was revealed", "Secret" not in described + broker.log_path.read_text())
    return site.problems


@scenario(Tier.PRODUCT, nodes="", needs=[Need.GO], prepare=install_interop_clients)
def franz_go_and_kafka_python_work_with_mutual_tls(cluster: Cluster) -> list[str]:
    site = Site(cluster)
    python = TOP / "build/interop/venv/bin/python"
    subprocess.run(["go", "build", "-o", site.folder / "go", "./tls"], cwd=TOP / "tests/interop/clients/go", check=True)
    with site.broker(AUTHORIZER, "super.users=User:CN=Alice,O=Example", one=["ssl.client.auth=required"]):
        arguments = [f"{HOST}:{site.ports['one']}", str(site.authority.certificate), str(site.alice.store)]
        for name, command in {"franz-go": [str(site.folder / "go")], "kafka-python": [str(python), "-c", KAFKA_PYTHON]}.items():
            done = subprocess.run([*command, *arguments], capture_output=True, text=True, timeout=2 * PATIENCE)
            site.check(f"{name} failed: {done.stderr[-500:]}", done.returncode == 0)
    return site.problems


# ---- slow clients ------------------------------------------------------------------------------------------------------


@scenario(Tier.CI, nodes="")
def tls_consumers_that_pause_are_served_by_a_small_broker(cluster: Cluster) -> list[str]:
    site, batch, batch_count = Site(cluster), frames.random_batch(500_000), 12  # more than a socket's buffers take
    fetch = struct.pack(">iiiibi", -1, 500, 1, 50 << 20, 0, 1) + frames.string("orders") + struct.pack(">iiqi", 1, 0, 0, 50 << 20)
    with site.broker(f"ringmain.memory.bytes={64 << 20}", "ringmain.shards=1", one=[]), contextlib.ExitStack() as opened:
        consumers = [opened.enter_context(site.connect("one")) for _ in range(100)]
        frames.create_topic(consumers[0], "orders", 1)
        for _ in range(batch_count):
            assert wait_for(lambda: frames.produce(consumers[0], "orders", [0], batch, -1) == [0], PATIENCE)
        for consumer in consumers:
            consumer.sendall(frames.request(frames.FETCH, 4, fetch))
        time.sleep(12)  # The broker must not drop a response while the consumers do not read.
        for consumer in reversed(consumers):  # the last one does not have to wait for the others
            site.check("a response lacks records", len(frames.receive(consumer)) > batch_count * len(batch))
    return site.problems


@scenario(Tier.CI, nodes="")
def a_key_store_that_cannot_be_read_fails_only_its_resource(cluster: Cluster) -> list[str]:
    def resource(kind: int, name: str, key: str, value: str) -> bytes:
        return bytes([kind]) + frames.string(name) + struct.pack(">i", 1) + frames.string(key) + b"\0" + frames.string(value)

    incremental_alter_configs, site = 44, Site(cluster)
    with site.broker("node.id=1", secure=[]), site.connect("secure") as connection:
        frames.create_topic(connection, "t", 1)
        body = struct.pack(">i", 2) + resource(4, "1", "listener.name.secure.ssl.keystore.location", str(site.folder / "missing"))
        body += resource(2, "t", "retention.ms", "1000") + b"\0"
        response = frames.call(connection, incremental_alter_configs, 0, body)
    site.check("the topic is changed", response[12:14] == b"\0\0" and b"\2\0\1t\0\x2a" in response)
    site.check("the broker's error names the file", b"missing" in response and response.endswith(b"\4\0\0011"))
    return site.problems
