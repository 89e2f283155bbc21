"""The program on systems whose libcurl or kernel is older than that of the build."""

from __future__ import annotations

import errno
import functools
import http.server
import json
import os
import ssl
import subprocess
import threading
from pathlib import Path

from tests.harness.broker import Broker
from tests.harness.results import Results
from tests.harness.runner import Tier
from tests.packaging import seccomp
from tests.packaging.old_libraries import old_libcurl
from tests.packaging.support import WAIT_SECONDS, run, self_signed, test


class Registry(http.server.BaseHTTPRequestHandler):
    """Has one subject. A path that begins with /http or /https is redirected to that scheme."""

    def do_GET(self) -> None:
        scheme, _, rest = self.path[1:].partition("/")
        port = {"http": 8080, "https": 8443}.get(scheme)
        body = b"" if port else b'["orders-value"]'
        self.send_response(302 if port else 200)
        if port:
            self.send_header("Location", f"{scheme}://127.0.0.1:{port}/{rest}")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, format: str, *args: object) -> None:
        pass


@test(Tier.DEPLOYMENT, prepare=old_libcurl)
def libcurl_7_76_takes_a_trust_store_and_redirects_only_to_https(checks: Results, binary: str, work: Path) -> None:
    def lists(url: str, authority: Path) -> bool:
        done = run(binary, "schema", "list", "--timeout", "5000", "--schema-registry", url, "--schema-registry-ca", authority)
        return done.returncode == 0 and "orders-value" in done.stdout

    own, other = self_signed(work / "own"), self_signed(work / "other")
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(own, own.with_suffix(".key"))
    plain, secured = (http.server.ThreadingHTTPServer(("127.0.0.1", port), Registry) for port in (8080, 8443))
    secured.socket = context.wrap_socket(secured.socket, server_side=True)
    for server in (plain, secured):
        threading.Thread(target=server.serve_forever, daemon=True).start()
    for name, folder in (("the system's libcurl", ""), ("libcurl 7.76", str(old_libcurl()))):
        os.environ["LD_LIBRARY_PATH"] = folder
        checks.check(f"{name} trusts the given authority", lists("https://127.0.0.1:8443", own))
        checks.check(f"{name} trusts no other", not lists("https://127.0.0.1:8443", other))
        checks.check(f"{name} follows a redirect to https", lists("http://127.0.0.1:8080/https", own))
        checks.check(f"{name} follows none to http", not lists("http://127.0.0.1:8080/http", own))
    loaded = run("env", "LD_DEBUG=libs", binary, "schema", "list", "--schema-registry", "http://127.0.0.1:8080").stderr
    checks.check("the old library was used", f"calling init: {old_libcurl()}/libcurl.so.4" in loaded)


@test(Tier.DEPLOYMENT)
def bench_keeps_its_rate_without_epoll_pwait2(checks: Results, binary: str, work: Path) -> None:
    with Broker(binary, work) as broker:
        for error in (errno.ENOSYS, errno.EPERM):
            done = subprocess.run([binary, "bench", "ping", "-b", broker.address, *"--rate 100 --seconds 2 --warm-up 0 --json".split()],
                                  capture_output=True, text=True, timeout=WAIT_SECONDS,
                                  preexec_fn=functools.partial(seccomp.refuse, "epoll_pwait2", error))
            if checks.check(f"it runs with {errno.errorcode[error]}", done.returncode == 0, done.stderr):
                checks.check("at about that rate", 50 <= json.loads(done.stdout)["groups"][0]["requests_per_s"] <= 110, done.stdout)
