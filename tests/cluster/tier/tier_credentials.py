"""AWS's sources of credentials, through `ringmain tier test`. The store and all sources are one mock on loopback, and the instance
metadata service is always disabled or redirected to it."""

from __future__ import annotations

import calendar
import http.server
import json
import re
import socket
import ssl
import subprocess
import threading
import time
import urllib.parse

from tests.harness import certificates
from tests.harness.bucket import ALONE, TIERED, fill, wait_for_upload
from tests.harness.checks import differences, wait_until
from tests.harness.minio import ACCESS_KEY, SECRET_KEY, Minio
from tests.harness.nodes import Cluster
from tests.harness.scenario import Need, Tier, scenario

ROLE = "/latest/meta-data/iam/security-credentials/"
SECRET = "never-printed"


class Mock(http.server.ThreadingHTTPServer):
    def __init__(self, identity: certificates.Identity | None = None) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.url = f"{'https' if identity else 'http'}://127.0.0.1:{self.server_port}"
        if identity:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(identity.store)
            self.socket = context.wrap_socket(self.socket, server_side=True)
        self.objects: dict[str, bytes] = {}
        self.signers: set[str] = set()  # "key id/session token" of the accepted requests
        self.expired: list[str] = []  # key ids that the next renewals return before the valid one
        self.renewal_count = 0
        self.skew_seconds = 0
        self.token_status: int | None = 200  # None: the connection is closed; unless it is 200, IMDSv1 is served
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def issue(self, name: str) -> dict[str, str]:
        self.renewal_count += 1
        key = self.expired.pop() if self.expired else name
        return {"AccessKeyId": key, "SecretAccessKey": SECRET, "Token": "session", "Expiration": "2100-01-01T00:00:00Z"}


class Handler(http.server.BaseHTTPRequestHandler):
    server: Mock

    def log_message(self, *words: object) -> None:
        pass

    def date_time_string(self, timestamp: float | None = None) -> str:
        return super().date_time_string(time.time() + self.server.skew_seconds)

    def do_GET(self) -> None:
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        if self.path == "/latest/api/token" and self.server.token_status is None:
            return
        status, text, headers = self.store(body) if self.path.startswith("/bucket/") else (*self.source(body), {})
        self.send_response(status)
        for name, value in {"Content-Length": str(len(text)), **headers}.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(text.encode())

    do_PUT = do_POST = do_DELETE = do_GET

    def do_CONNECT(self) -> None:
        self.send_error(403)

    def source(self, body: bytes) -> tuple[int, str]:
        form = dict(urllib.parse.parse_qsl(body.decode()))
        if form.get("WebIdentityToken") == "a.b+c" and form.get("RoleArn") == "arn:aws:iam::1:role/r":
            keys = self.server.issue("web") | {"SessionToken": "session"}
            return 200, "<Credentials>" + "".join(f"<{name}>{value}</{name}>" for name, value in keys.items()) + "</Credentials>"
        if self.path == "/container" and self.headers["Authorization"] == "a.b+c":
            return 200, json.dumps(self.server.issue("container"))
        if (self.command, self.path) == ("PUT", "/latest/api/token") and self.headers["x-aws-ec2-metadata-token-ttl-seconds"]:
            return self.server.token_status or 0, "imds"
        if self.path.startswith(ROLE) and self.headers["x-aws-ec2-metadata-token"] == ("imds" if self.server.token_status == 200 else None):
            return 200, json.dumps(self.server.issue("instance")) if self.path == ROLE + "role" else "role\n"
        return 401, ""

    def store(self, body: bytes) -> tuple[int, str, dict[str, str]]:
        signer = re.split("[=/]", self.headers["Authorization"])[1]
        if signer == "expired":
            return 400, "<Error><Code>ExpiredToken</Code></Error>", {}
        signed_at = calendar.timegm(time.strptime(self.headers["x-amz-date"], "%Y%m%dT%H%M%SZ"))
        if abs(signed_at - time.time() - self.server.skew_seconds) > 900:
            return 403, "<Error><Code>RequestTimeTooSkewed</Code></Error>", {}
        self.server.signers.add(f"{signer}/{self.headers.get('x-amz-security-token', '')}")
        key, objects = self.path.removeprefix("/bucket/"), self.server.objects
        if self.command == "PUT":
            objects[key] = body
        elif self.command == "DELETE":
            del objects[key]
        elif key in objects:
            first, last = map(int, re.findall(r"\d+", self.headers["Range"]))
            return 206, objects[key][first : last + 1].decode(), {"Content-Range": f"bytes {first}-{last}/{len(objects[key])}"}
        elif not key.startswith("?"):
            return 404, "<Error><Code>NoSuchKey</Code></Error>", {}
        else:
            entry = "<Contents><Key>{}</Key><Size>1</Size><LastModified>2026-01-01T00:00:00Z</LastModified></Contents>"
            return 200, f"<ListBucketResult><IsTruncated>false</IsTruncated>{''.join(map(entry.format, objects))}</ListBucketResult>", {}
        return 200, "", {"ETag": "1"}


def try_store(cluster: Cluster, mock: Mock, variables: dict[str, str], *settings: str) -> str:
    """Who signed the requests, or the error message."""
    mock.signers.clear()
    environment = {"AWS_EC2_METADATA_SERVICE_ENDPOINT": mock.url, "AWS_ENDPOINT_URL": mock.url, **variables}
    words = [word for setting in ("ringmain.tier.url=s3://bucket", *settings) for word in ("--override", setting)]
    done = subprocess.run([cluster.binary, "tier", "test", *words], env=environment, capture_output=True, text=True, timeout=120)
    assert SECRET not in done.stdout + done.stderr
    return " ".join(mock.signers) if done.returncode == 0 else done.stderr


@scenario(Tier.CI, nodes="")
def s3_credentials_come_from_the_first_source_that_has_any(cluster: Cluster) -> list[str]:
    mock, folder = Mock(), cluster.folder
    (folder / "token").write_text("a.b+c\n")
    (folder / "properties").write_text(f"aws.access.key.id=file\naws.secret.access.key={SECRET}\n")
    (folder / ".aws").mkdir()
    (folder / ".aws/credentials").write_text("".join(f"[{n}]\naws_access_key_id={n}\naws_secret_access_key={SECRET}\n" for n in ("default", "other")))
    container = {"AWS_CONTAINER_CREDENTIALS_FULL_URI": f"{mock.url}/container", "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE": f"{folder}/token"}
    sources = [  # each is added to those before it, and takes precedence
        ("instance/session", {}),
        ("container/session", container),
        ("default/", {"HOME": str(folder)}),
        ("other/", {"AWS_PROFILE": "other"}),
        ("web/session", {"AWS_WEB_IDENTITY_TOKEN_FILE": f"{folder}/token", "AWS_ROLE_ARN": "arn:aws:iam::1:role/r"}),
        ("variable/token", {"AWS_ACCESS_KEY_ID": "variable", "AWS_SECRET_ACCESS_KEY": SECRET, "AWS_SESSION_TOKEN": "token"}),
    ]
    variables: dict[str, str] = {}
    results = []
    for expected, more in sources:
        variables |= more
        results.append((expected, try_store(cluster, mock, variables)))
    results.append(("file/", try_store(cluster, mock, variables, f"rsm.config.storage.aws.credentials.file={folder}/properties")))
    mock.expired.append("expired")
    results.append(("instance/session", try_store(cluster, mock, {})))
    mock.skew_seconds = 1200
    results.append(("variable/token", try_store(cluster, mock, variables)))
    problems = [f"signed by {found!r}, not by {expected}" for expected, found in results if found != expected]

    renewal_count = mock.renewal_count
    disguised = container | {"AWS_CONTAINER_CREDENTIALS_FULL_URI": f"http://localhost:1@127.0.0.1:{mock.server_port}/container"}
    for expected, more in [("set AWS_ACCESS_KEY_ID", {"AWS_EC2_METADATA_DISABLED": "true"}), ("its URL must use https", disguised)]:
        if expected not in (found := try_store(cluster, mock, more)):
            problems.append(f"expected {expected!r}: {found!r}")
    return problems + ["a source that is disabled or refused was asked"] * (mock.renewal_count != renewal_count)


@scenario(Tier.CI, nodes="")
def the_instance_role_is_read_without_a_token_unless_that_is_disabled(cluster: Cluster) -> list[str]:
    mock, strict = Mock(), {"AWS_EC2_METADATA_V1_DISABLED": "true"}
    cases = [(None, {}, "instance/session"), (404, {}, "instance/session"), (500, {}, "instance/session"), (400, {}, "HTTP status 400"),
             (200, strict, "instance/session"), (404, strict, "HTTP status 404")]  # fmt: skip
    problems = []
    for mock.token_status, variables, expected in cases:
        if expected not in (found := try_store(cluster, mock, variables)):
            problems.append(f"token status {mock.token_status} with {variables}: expected {expected!r}, found {found!r}")
    return problems


@scenario(Tier.CI, nodes="")
def a_proxys_refusal_is_not_reported_as_a_missing_permission(cluster: Cluster) -> list[str]:
    proxy = Mock()
    variables = {"AWS_ACCESS_KEY_ID": "variable", "AWS_SECRET_ACCESS_KEY": SECRET, "https_proxy": proxy.url}
    message = try_store(cluster, proxy, variables, f"ringmain.tier.endpoint=https://127.0.0.1:{proxy.server_port}")
    return [] if re.search("proxy|tunnel", message) and "403" in message and "s3:" not in message.replace("s3://", "") else [message]


@scenario(Tier.CI, nodes="")
def the_stores_certificate_authority_is_trusted_for_sts_only_at_the_stores_endpoint(cluster: Cluster) -> list[str]:
    identity = certificates.issue(cluster.folder / "store", "/CN=store", names="IP:127.0.0.1")
    store, separate = Mock(identity), Mock(identity)
    (cluster.folder / "token").write_text("a.b+c\n")
    web = {"AWS_WEB_IDENTITY_TOKEN_FILE": f"{cluster.folder}/token", "AWS_ROLE_ARN": "arn:aws:iam::1:role/r"}
    elsewhere = web | {"AWS_ENDPOINT_URL_STS": separate.url}
    trust = f"ringmain.tier.ca.file={identity.certificate}"
    return differences({
        "the store as STS": ("web/session", try_store(cluster, store, web, trust)),
        "a separate STS is refused": (True, "certificate" in try_store(cluster, store, elsewhere, trust)),
        "with AWS_CA_BUNDLE": ("web/session", try_store(cluster, store, elsewhere | {"AWS_CA_BUNDLE": str(identity.certificate)}, trust)),
    })  # fmt: skip


class Expiring(Mock):
    """Issues MinIO's keys. They expire in 15 minutes and 70 seconds."""

    def issue(self, name: str) -> dict[str, str]:
        self.renewal_count += 1
        expiration = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() + 15 * 60 + 70))
        return {"AccessKeyId": ACCESS_KEY, "SecretAccessKey": SECRET_KEY, "Expiration": expiration}


@scenario(Tier.PRODUCT, needs=[Need.MINIO], nodes="Rbc", settings=ALONE, start=False)
def temporary_credentials_are_renewed_fifteen_minutes_before_they_expire(cluster: Cluster) -> list[str]:
    mock = Expiring()
    with Minio(cluster.folder) as store:
        cluster.settings |= {key: value for key, value in store.settings().items() if key.startswith("ringmain.")}
        cluster.node(1).environment = {"AWS_CONTAINER_CREDENTIALS_FULL_URI": f"{mock.url}/container", "AWS_CONTAINER_AUTHORIZATION_TOKEN": "a.b+c"}
        began = time.monotonic()
        cluster.start()
        cluster.create("orders", *TIERED, replicas=1)
        fill(cluster, "orders", range(2))
        wait_for_upload(cluster, "orders", 1)
        first_count = mock.renewal_count
        wait_until(lambda: mock.renewal_count > first_count, "the keys are renewed")  # the backup makes requests
        seconds = time.monotonic() - began
        fill(cluster, "orders", [2])
        wait_for_upload(cluster, "orders", 2)
        return [f"the keys were renewed after only {seconds:.0f} s"] * (seconds < 69)


@scenario(Tier.CI, nodes="")
def a_request_to_a_silent_store_times_out(cluster: Cluster) -> list[str]:
    keys = {"AWS_ACCESS_KEY_ID": "variable", "AWS_SECRET_ACCESS_KEY": SECRET}
    with socket.create_server(("127.0.0.1", 0)) as silent:
        message = try_store(cluster, Mock(), keys, f"ringmain.tier.endpoint=http://127.0.0.1:{silent.getsockname()[1]}")
    return [] if "no response for 10000 ms" in message else [message]
