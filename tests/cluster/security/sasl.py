"""SASL with real clients. tests/unit/net/auth covers the exchange itself, byte by byte."""

from __future__ import annotations

import contextlib
import os
import re
import resource
import socket
import struct
import subprocess
import urllib.request
from collections.abc import Callable, Iterator, Mapping
from pathlib import Path

from tests.harness.broker import Broker
from tests.harness.certificates import issue
from tests.harness.identity_provider import AUDIENCE, CLIENT_ID, CLIENT_SECRET, ISSUER, IdentityProvider, SigningKey
from tests.harness.nodes import JAVA, TOP, Cluster, wait_for
from tests.harness.ports import free_port
from tests.harness.programs import compile_java, install_interop_clients
from tests.harness.scenario import Need, Tier, scenario

HOST = "127.0.0.1"
MODULES = {
    "PLAIN": "org.apache.kafka.common.security.plain.PlainLoginModule",
    "SCRAM": "org.apache.kafka.common.security.scram.ScramLoginModule",
    "OAUTHBEARER": "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule",
    "GSSAPI": "com.sun.security.auth.module.Krb5LoginModule",
}
LONG_PASSWORD = "s3cret-" + "pässwörd" * 20
USERS = {"PLAIN": ("alice", "plain-s3cret"), "SCRAM-SHA-256": ("bob", "scram-s3cret"), "SCRAM-SHA-512": ("carol", LONG_PASSWORD)}
REFUSED = "Authentication failed during authentication due to invalid credentials with SASL mechanism "

KAFKA_PYTHON = """
import sys
from kafka import KafkaProducer
address, mechanism, user, password, authority = sys.argv[1:]
producer = KafkaProducer(bootstrap_servers=address, security_protocol="SASL_SSL", ssl_cafile=authority, sasl_mechanism=mechanism,
                         sasl_plain_username=user, sasl_plain_password=password)
producer.send("events", b"kafka-python").get(60)
print("ok")
"""


def jaas(mechanism: str, **options: object) -> str:
    return " ".join([MODULES[mechanism.split("-")[0]], "required", *(f'{key}="{value}"' for key, value in options.items())]) + ";"


def output_of(*command: str | Path, text: str = "") -> str:
    done = subprocess.run(command, input=text, capture_output=True, text=True, errors="replace", timeout=200)
    return done.stdout + done.stderr


class Site:
    """A broker with the listeners PLAINTEXT, OPEN (SASL_PLAINTEXT) and TLS (SASL_SSL), and what a scenario has found wrong."""

    def __init__(self, cluster: Cluster) -> None:
        os.environ["no_proxy"] = HOST
        self.cluster, self.folder = cluster, cluster.folder
        self.problems: list[str] = []
        self.authority = issue(self.folder / "ca", "/CN=Test CA")
        self.identity = issue(self.folder / "broker", "/CN=broker", self.authority, f"IP:{HOST}")
        self.ports = {name: free_port(HOST) for name in ("OPEN", "TLS")}
        self.broker = Broker(cluster.binary, self.folder / "broker")

    def address(self, listener: str) -> str:
        return f"{HOST}:{self.ports[listener]}"

    def configure(self, mechanisms: str, *settings: str) -> Broker:
        users = jaas("PLAIN", user_alice=USERS["PLAIN"][1])
        self.broker.settings = (
            f"listeners=PLAINTEXT://{self.broker.address},OPEN://{self.address('OPEN')},TLS://{self.address('TLS')}",
            "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,OPEN:SASL_PLAINTEXT,TLS:SASL_SSL",
            "ssl.keystore.type=PEM",
            f"ssl.keystore.location={self.identity.store}",
            f"sasl.enabled.mechanisms={mechanisms}",
            f"listener.name.open.plain.sasl.jaas.config={users}",
            f"listener.name.tls.plain.sasl.jaas.config={users}",
            "delegation.token.secret.key=token-s3cret",
            *settings,
        )
        return self.broker

    def oauth_settings(self, provider: IdentityProvider) -> list[str]:
        trust = jaas("OAUTHBEARER", **{"ssl.truststore.type": "PEM", "ssl.truststore.location": self.authority.certificate})
        return [
            f"sasl.oauthbearer.jwks.endpoint.url={provider.url}/jwks",
            f"sasl.oauthbearer.expected.issuer={ISSUER}",
            f"sasl.oauthbearer.expected.audience=other,{AUDIENCE}",
            *(f"listener.name.{name}.oauthbearer.sasl.jaas.config={trust}" for name in ("open", "tls")),
        ]

    def add_users_and_topic(self) -> None:
        for mechanism, (user, password) in USERS.items():
            if mechanism != "PLAIN":
                (self.folder / "password").write_text(password)
                self.broker.run(
                    "user", "set", user, "--mechanism", mechanism, "--password-file", str(self.folder / "password")
                ).check_returncode()
        self.broker.run("topic", "create", "events").check_returncode()

    def expect(self, what: str, output: object, pattern: str) -> None:
        if not re.search(pattern, str(output)):
            self.problems.append(f"{what}: expected {pattern!r} in {str(output)[-600:]!r}")

    def kcat_command(self, listener: str, properties: Mapping[str, object]) -> list[str]:
        protocol = "SASL_SSL" if listener == "TLS" else "SASL_PLAINTEXT"
        properties = {"security_protocol": protocol, "ssl_ca_location": self.authority.certificate, **properties}
        options = [word for key, value in properties.items() for word in ("-X", f"{key.replace('_', '.')}={value}")]
        return ["kcat", "-b", self.address(listener), "-m", "60", *options]

    def kcat(self, listener: str, properties: Mapping[str, object], *words: str, text: str = "") -> str:
        return output_of(*self.kcat_command(listener, properties), *words, text=text)

    def kcat_error(self, listener: str, properties: Mapping[str, object]) -> str:
        """Its first failure; kcat itself would retry until its timeout."""
        with subprocess.Popen([*self.kcat_command(listener, properties), "-L"], stderr=subprocess.PIPE, text=True) as process:
            line = next((line for line in process.stderr or () if "|FAIL|" in line), "")
            process.kill()
        return line

    def own_client(self, *properties: str) -> str:
        """`ringmain topic list` on the listener OPEN."""
        (self.folder / "client.properties").write_text("\n".join(["security.protocol=SASL_PLAINTEXT", *properties]))
        words = ["--bootstrap", self.address("OPEN"), "--command-config", str(self.folder / "client.properties")]
        return output_of(self.cluster.binary, "topic", "list", *words)

    def metrics(self) -> str:
        with urllib.request.urlopen(self.broker.metrics_url(), timeout=60) as response:
            return str(response.read().decode())

    def check_secrets(self) -> None:
        places = {
            "the log": self.broker.log_path.read_text(),
            "the metrics": self.metrics(),
            "the process list": Path(f"/proc/{self.broker.process.pid}/cmdline").read_text(),
        }
        self.problems += [f"a secret is in {place}" for place, text in places.items() if "s3cret" in text or "eyJ" in text]

    def presents(self, token: str) -> str:
        """One OAUTHBEARER login on the wire: "in", "refused" or "closed"."""
        with socket.create_connection((HOST, self.ports["OPEN"]), 60) as connection, connection.makefile("rb") as responses:
            message = f"n,,\1auth=Bearer {token}\1\1".encode()
            for request in (struct.pack(">hhihh", 17, 0, 1, -1, 11) + b"OAUTHBEARER", message):
                connection.sendall(struct.pack(">i", len(request)) + request)
                size = responses.read(4)
                if not size:
                    return "closed"
                response = responses.read(int.from_bytes(size, "big"))
        return "refused" if response else "in"

    @contextlib.contextmanager
    def java(self, *options: str) -> Iterator[Callable[..., str]]:
        command = [*JAVA[:-1], f"{JAVA[-1]}:{compile_java(self.cluster, 'Sasl')}", *options, "Sasl"]
        with (
            (self.folder / "java.log").open("w") as log,
            subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, encoding="utf-8") as process,
        ):

            def ask(verb: str, listener: str, mechanism: str, module: str, *properties: str) -> str:
                assert process.stdin is not None and process.stdout is not None
                words = [verb, f"bootstrap.servers={self.address(listener)}", f"sasl.mechanism={mechanism}", f"sasl.jaas.config={module}"]
                words += ["security.protocol=" + ("SASL_SSL" if listener == "TLS" else "SASL_PLAINTEXT"), "ssl.truststore.type=PEM"]
                print(
                    *words, f"ssl.truststore.location={self.authority.certificate}", *properties, sep="\t", file=process.stdin, flush=True
                )
                return str(process.stdout.readline())

            yield ask


@scenario(Tier.CI, nodes="", needs=[Need.KCAT])
def kcat_logs_in_with_sasl(cluster: Cluster) -> list[str]:
    site = Site(cluster)
    unsecured = "org.apache.kafka.common.security.oauthbearer.internals.unsecured.OAuthBearerUnsecuredValidatorCallbackHandler"
    settings = [f"listener.name.open.oauthbearer.sasl.server.callback.handler.class={unsecured}"]
    with site.configure(",".join(USERS), "listener.name.open.sasl.enabled.mechanisms=OAUTHBEARER", *settings) as broker:
        site.add_users_and_topic()
        for mechanism, (user, password) in USERS.items():
            login = {"sasl_mechanism": mechanism, "sasl_username": user, "sasl_password": password}
            site.expect(mechanism, site.kcat("TLS", login, "-P", "-t", "events", text=mechanism), "^$")
        site.expect("consuming", site.kcat("TLS", login, "-C", "-e", "-t", "events"), "PLAIN\nSCRAM-SHA-256\nSCRAM-SHA-512\n")
        site.expect("a wrong password", site.kcat_error("TLS", {**login, "sasl_password": "other-s3cret"}), REFUSED)
        site.expect("another mechanism", site.kcat_error("OPEN", login), "supported mechanisms: OAUTHBEARER")
        token = {"sasl_mechanism": "OAUTHBEARER", "enable_sasl_oauthbearer_unsecure_jwt": "true", "sasl_oauthbearer_config": "principal=x"}
        site.expect("an unsecured token", site.kcat("OPEN", token, "-L"), 'topic "events"')
        site.expect("no SASL", site.kcat_error("OPEN", {"security_protocol": "PLAINTEXT"}), "Disconnected")
        wait_for(lambda: broker.logged("sent Metadata instead"), 60)
        site.expect("its log line", broker.log(), "sent Metadata instead of SaslHandshake; check its security.protocol")
        site.expect("the metrics", site.metrics(), "socket_server_metrics_failed_authentication_total [1-9]")
        site.check_secrets()
    return site.problems


@scenario(Tier.CI, nodes="", needs=[Need.KAFKA])
def java_logs_in_with_sasl(cluster: Cluster) -> list[str]:
    site = Site(cluster)
    key, token_file = SigningKey(site.folder, "rsa", "RSA"), site.folder / "token"
    allowed = f"-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls=file:{token_file}"
    with IdentityProvider(site.identity, [key]) as provider, site.java(allowed) as ask:
        settings = [*site.oauth_settings(provider), "listener.name.open.scram-sha-256.connections.max.reauth.ms=2000"]
        with site.configure(",".join([*USERS, "OAUTHBEARER"]), *settings):
            site.add_users_and_topic()
            for mechanism, (user, password) in USERS.items():
                site.expect(mechanism, ask("describe", "TLS", mechanism, jaas(mechanism, username=user, password=password)), "^ok")
                message = "Authentication failed: Invalid username or password" if mechanism == "PLAIN" else REFUSED + mechanism
                for name in (user, "nobody"):
                    refusal = ask("describe", "OPEN", mechanism, jaas(mechanism, username=name, password="other-s3cret"))
                    site.expect(f"{mechanism} as {name}", refusal, f"SaslAuthenticationException: {message}$")
            bob = jaas("SCRAM", username="bob", password=USERS["SCRAM-SHA-256"][1])
            site.expect("re-authentication", ask("renew", "OPEN", "SCRAM-SHA-256", bob), "^ok [2-9]")
            _, token_id, hmac, owner = ask("token", "TLS", "SCRAM-SHA-256", bob).split()
            by_token = jaas("SCRAM", username=token_id, password=hmac, tokenauth="true")
            site.expect("the token's owner", owner, "User:bob")
            site.expect("a delegation token", ask("describe", "TLS", "SCRAM-SHA-512", by_token), "^ok")
            site.expect("a token for a token", ask("token", "TLS", "SCRAM-SHA-256", by_token), "UnsupportedByAuthenticationException")
            handler = "sasl.login.callback.handler.class=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginCallbackHandler"
            for audience, pattern in ((AUDIENCE, "^ok"), ("elsewhere", 'SaslAuthenticationException: {"status":"invalid_token"}')):
                token_file.write_text(key.token("dave", aud=audience))
                module = jaas("OAUTHBEARER", extension_audience=audience)
                site.expect(
                    audience,
                    ask("describe", "TLS", "OAUTHBEARER", module, handler, f"sasl.oauthbearer.token.endpoint.url=file:{token_file}"),
                    pattern,
                )
            unsecured = jaas("OAUTHBEARER", unsecuredLoginStringClaim_sub="admin")
            site.expect("an unsecured token", ask("describe", "OPEN", "OAUTHBEARER", unsecured), "invalid_token")
            site.check_secrets()
    return site.problems


def check_key_set_failures(site: Site, provider: IdentityProvider, token: str) -> None:
    for document, reason in ((b"<html>", "not a JSON object"), (b" " * (2 << 20), "longer than 1048576 bytes")):
        provider.document = document
        site.expect(reason, wait_for(lambda: site.broker.logged(reason), 60), "True")  # noqa: B023
        site.expect("the old keys", site.presents(token), "^in")
    provider.responds.clear()
    fetch_count = provider.fetch_count
    wait_for(lambda: provider.fetch_count > fetch_count, 60)
    site.expect("a login while the provider hangs", site.presents(token), "^in")
    site.check_secrets()
    site.expect("a stop while the provider hangs", site.broker.stop(), "True")
    provider.document = None
    provider.responds.set()


@scenario(Tier.CI, nodes="")
def tokens_are_verified_with_the_providers_keys(cluster: Cluster) -> list[str]:
    site = Site(cluster)
    rsa, *curves = (SigningKey(site.folder, kind, kind) for kind in ("RSA", "ES256", "ES384", "ES512"))
    successor = SigningKey(site.folder, "successor", "ES256")
    with IdentityProvider(site.identity, [rsa, *curves]) as provider:
        settings = [*site.oauth_settings(provider), "listener.name.tls.sasl.enabled.mechanisms=PLAIN"]
        with site.configure("OAUTHBEARER", *settings, "sasl.oauthbearer.jwks.endpoint.refresh.ms=1000"):
            for key, algorithm in [
                *((rsa, kind + bits) for kind in ("RS", "PS") for bits in ("256", "384", "512")),
                *((each, "") for each in curves),
            ]:
                site.expect(algorithm or key.kind, site.presents(key.token("dave", algorithm)), "^in")
            site.expect("another issuer", site.presents(rsa.token("dave", iss="x")), "refused")
            site.expect("an unknown key", site.presents(successor.token("dave")), "refused")
            provider.keys = [successor]
            token = successor.token("dave")
            site.expect("a rotated key", wait_for(lambda: site.presents(token) == "in", 60), "True")
            site.expect("a withdrawn key", site.presents(rsa.token("dave")), "refused")
            site.broker.run("topic", "create", "events").check_returncode()
            trust = {"ssl.truststore.type": "PEM", "ssl.truststore.location": site.authority.certificate}
            for secret, pattern in ((CLIENT_SECRET, "events"), ("other-s3cret", "HTTP status 401")):
                module = jaas("OAUTHBEARER", clientId=CLIENT_ID, clientSecret=secret, **trust)
                properties = ["sasl.mechanism=OAUTHBEARER", f"sasl.oauthbearer.token.endpoint.url={provider.url}/token"]
                site.expect("client credentials", site.own_client(*properties, f"sasl.jaas.config={module}"), pattern)
            site.expect("tokens issued", provider.token_count, "^1$")
            check_key_set_failures(site, provider, token)
        with site.configure("OAUTHBEARER", *settings, f"listener.name.open.oauthbearer.sasl.jaas.config={jaas('OAUTHBEARER')}") as broker:
            site.expect("a provider that is not trusted", site.presents(token), "closed")
            wait_for(lambda: broker.logged("JWKS could not be fetched"), 60)
            site.expect("its log line", broker.log(), "JWKS could not be fetched.*certificate")
    return site.problems


@scenario(Tier.CI, nodes="")
def unfinished_logins_keep_nobody_out(cluster: Cluster) -> list[str]:
    """Each connection stalls one byte before the end of the largest message that it may send."""
    site, count = Site(cluster), 2000
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    handshake = struct.pack(">ihhihh", 25, 17, 1, 1, -1, 13) + b"SCRAM-SHA-512"
    with site.configure("PLAIN,SCRAM-SHA-512") as broker, contextlib.ExitStack() as connections:
        broker.run("topic", "create", "events").check_returncode()
        before = broker.resident_bytes()
        for _ in range(count):
            connection = connections.enter_context(socket.create_connection((HOST, site.ports["OPEN"]), 60))
            connection.sendall(handshake + struct.pack(">i", 32768) + bytes(32767))
        module = jaas("PLAIN", username="alice", password=USERS["PLAIN"][1])
        site.expect("a login", site.own_client("sasl.mechanism=PLAIN", f"sasl.jaas.config={module}"), "events")
        each = (broker.resident_bytes() - before) // count
        site.expect(f"{each} bytes for each connection are below 64 KiB", each < 65536, "True")
    return site.problems


def check_clients(site: Site, name: str, listener: str, command: list[str], secrets: dict[str, tuple[str, str]], refusal: str) -> None:
    for mechanism, (user, secret) in secrets.items():
        site.expect(
            f"{name}, {mechanism}", output_of(*command, site.address(listener), mechanism, user, secret, site.authority.certificate), "^ok"
        )
    site.expect(
        f"{name}, a wrong password", output_of(*command, site.address(listener), "PLAIN", "alice", "x", site.authority.certificate), refusal
    )


@scenario(Tier.PRODUCT, nodes="", needs=[Need.GO, Need.KAFKA, Need.NPM], prepare=install_interop_clients)
def other_clients_log_in_with_sasl(cluster: Cluster) -> list[str]:
    site, built = Site(cluster), TOP / "build/interop"
    os.environ["NODE_PATH"] = str(built / "js/node_modules")
    subprocess.run(["go", "build", "-o", site.folder / "go", "./sasl"], cwd=TOP / "tests/interop/clients/go", check=True)
    key = SigningKey(site.folder, "key", "ES256")
    with (
        IdentityProvider(site.identity, [key]) as provider,
        site.configure(",".join([*USERS, "OAUTHBEARER"]), *site.oauth_settings(provider)),
    ):
        site.add_users_and_topic()
        secrets = {**USERS, "OAUTHBEARER": ("", key.token("dave"))}
        with site.java() as ask:
            _, token_id, hmac, _ = ask("token", "OPEN", "PLAIN", jaas("PLAIN", username="alice", password=USERS["PLAIN"][1])).split()
        check_clients(site, "franz-go", "OPEN", [str(site.folder / "go")], {**secrets, "TOKEN": (token_id, hmac)}, "Invalid username")
        check_clients(site, "KafkaJS", "TLS", ["node", str(TOP / "tests/cluster/clients/sasl_client.js")], secrets, "Invalid username")
        check_clients(site, "kafka-python", "TLS", [str(built / "venv/bin/python"), "-c", KAFKA_PYTHON], USERS, "Error")
    return site.problems


@contextlib.contextmanager
def kerberos_realm(folder: Path, *principals: str) -> Iterator[subprocess.Popen[bytes]]:
    """A KDC for the realm TEST on loopback. Each principal gets the keytab folder/NAME.keytab, by its first component."""
    port = free_port(HOST)
    (folder / "krb5.conf").write_text(
        "[libdefaults]\ndefault_realm = TEST\ndns_lookup_kdc = false\ndns_lookup_realm = false\nrdns = false\n"
        'dns_canonicalize_hostname = false\nqualify_shortname = ""\nudp_preference_limit = 1\n'
        f"[realms]\nTEST = {{\nkdc = {HOST}:{port}\n}}\n"
    )
    (folder / "kdc.conf").write_text(
        f"[realms]\nTEST = {{\nkdc_listen = {HOST}:{port}\nkdc_tcp_listen = {HOST}:{port}\ndatabase_name = {folder}/principals\n"
        f"key_stash_file = {folder}/stash\n}}\n[logging]\nkdc = FILE:{folder}/kdc.log\n"
    )
    os.environ.update(KRB5_CONFIG=f"{folder}/krb5.conf", KRB5_KDC_PROFILE=f"{folder}/kdc.conf")
    os.environ.update(KRB5CCNAME=f"FILE:{folder}/tickets", KRB5RCACHEDIR=str(folder))
    subprocess.run(["kdb5_util", "create", "-s", "-P", "master"], check=True, capture_output=True)
    commands = "".join(f"addprinc -randkey {name}\nktadd -k {folder}/{name.split('/')[0]}.keytab {name}\n" for name in principals)
    subprocess.run(["kadmin.local"], input=commands, text=True, check=True, capture_output=True)
    with subprocess.Popen(["krb5kdc", "-n"], stderr=subprocess.DEVNULL) as kdc:
        try:
            wait_for(lambda: (folder / "kdc.log").exists() and "commencing" in (folder / "kdc.log").read_text(), 60)
            yield kdc
        finally:
            kdc.kill()  # it may be paused


@scenario(Tier.PRODUCT, nodes="", needs=[Need.KERBEROS, Need.KAFKA, Need.KCAT])
def clients_log_in_with_kerberos(cluster: Cluster) -> list[str]:
    site = Site(cluster)

    def module(name: str, keytab: str = "") -> str:
        path = site.folder / f"{keytab or name.split('/')[0]}.keytab"
        return jaas("GSSAPI", useKeyTab="true", storeKey="true", keyTab=path, principal=f"{name}@TEST", serviceName="kafka")

    login_file = site.folder / "jaas.conf"
    os.environ["KAFKA_OPTS"] = f"-Xmx1g -Djava.security.auth.login.config={login_file}"
    with kerberos_realm(site.folder, f"kafka/{HOST}", f"kafka/{socket.gethostbyaddr(HOST)[0]}", "app-erin", "frank"):
        login_file.write_text(f"KafkaServer {{ {module(f'kafka/{HOST}', 'frank')} }};")
        broker = site.configure("GSSAPI", "sasl.kerberos.principal.to.local.rules=RULE:[1:$1@$0](app-.*@TEST)s/app-(.*)@.*/$1/")
        site.expect("a keytab without the principal", broker.refuses_to_start() and broker.log(), "the keytab cannot be used")
        either_name = jaas("GSSAPI", useKeyTab="true", keyTab=site.folder / "kafka.keytab", principal="*")  # Java resolves the address
        login_file.write_text(f"KafkaServer {{ {either_name} }};")
        with broker, site.java(f"-Djava.security.krb5.conf={site.folder}/krb5.conf") as ask:
            broker.run("topic", "create", "events").check_returncode()
            site.expect("Java", ask("token", "TLS", "GSSAPI", module("app-erin")), "^ok .* User:erin$")
            site.expect("a principal without a rule", ask("describe", "OPEN", "GSSAPI", module("frank")), REFUSED + "GSSAPI")
            site.expect("its log line", broker.log(), 'user="frank@TEST" reason="no rule of')
            site.expect("the command line", site.own_client("sasl.mechanism=GSSAPI", "sasl.jaas.config=" + module("app-erin")), "events")
            subprocess.run(["kinit", "-k", "-t", site.folder / "app-erin.keytab", "app-erin"], check=True)
            site.expect(
                "kcat", site.kcat("OPEN", {"sasl_mechanism": "GSSAPI", "sasl_kerberos_min_time_before_relogin": 0}, "-L"), 'topic "events"'
            )
    return site.problems
