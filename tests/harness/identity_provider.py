"""An OAuth identity provider on loopback: a JWKS and a token endpoint over https. Keys and signatures come from the openssl command."""

from __future__ import annotations

import base64
import http.server
import json
import re
import ssl
import threading
import time
from pathlib import Path
from typing import Any

from tests.harness.certificates import Identity, openssl

CURVES = {"ES256": ("P-256", 32), "ES384": ("P-384", 48), "ES512": ("P-521", 66)}
ISSUER, AUDIENCE = "https://issuer.test", "kafka"
CLIENT_ID, CLIENT_SECRET = "service", "client-s3cret"


def encode(data: bytes) -> str:
    return base64.urlsafe_b64encode(data).decode().rstrip("=")


class SigningKey:
    """`kind` is RSA, or an ECDSA algorithm such as ES256."""

    def __init__(self, folder: Path, name: str, kind: str) -> None:
        self.name, self.kind, self.path = name, kind, folder / f"signing-{name}.pem"
        options = ["RSA"] if kind == "RSA" else ["EC", "-pkeyopt", "ec_paramgen_curve:" + CURVES[kind][0]]
        openssl("genpkey", "-algorithm", *options, "-out", self.path)
        self.jwk = {"kid": name, "use": "sig", **self._public_part()}

    def _public_part(self) -> dict[str, str]:
        if self.kind == "RSA":
            modulus = openssl("rsa", "-in", self.path, "-noout", "-modulus").decode().split("=")[1]
            return {"kty": "RSA", "n": encode(bytes.fromhex(modulus)), "e": "AQAB"}
        curve, size = CURVES[self.kind]
        point = openssl("pkey", "-in", self.path, "-pubout", "-outform", "DER")[-2 * size :]
        return {"kty": "EC", "crv": curve, "x": encode(point[:size]), "y": encode(point[size:])}

    def token(self, user: str, algorithm: str = "", **claims: Any) -> str:
        algorithm = algorithm or ("RS256" if self.kind == "RSA" else self.kind)
        now = int(time.time())
        claims = {"sub": user, "iss": ISSUER, "aud": AUDIENCE, "iat": now - 1000, "exp": now + 3600, **claims}
        text = ".".join(encode(json.dumps(part).encode()) for part in ({"alg": algorithm, "kid": self.name}, claims))
        padding = ["-sigopt", "rsa_padding_mode:pss", "-sigopt", "rsa_pss_saltlen:digest"] if algorithm.startswith("PS") else []
        signature = openssl("dgst", f"-sha{algorithm[2:]}", *padding, "-sign", self.path, data=text.encode())
        if self.kind != "RSA":
            numbers = re.findall(r"INTEGER +:(\w+)", openssl("asn1parse", "-inform", "DER", data=signature).decode())
            signature = b"".join(int(number, 16).to_bytes(CURVES[self.kind][1], "big") for number in numbers)
        return f"{text}.{encode(signature)}"


class IdentityProvider:
    """Publishes `keys`, and issues tokens of the first one. While `document` is set, that is served as the JWKS instead."""

    def __init__(self, identity: Identity, keys: list[SigningKey]) -> None:
        self.keys, self.fetch_count, self.token_count = keys, 0, 0
        self.document: bytes | None = None
        self.responds = threading.Event()
        self.responds.set()
        provider = self

        class Handler(http.server.BaseHTTPRequestHandler):
            def reply(self, status: int, body: bytes) -> None:
                self.send_response(status)
                self.send_header("Content-Length", str(len(body)))
                self.end_headers()
                self.wfile.write(body)

            def do_GET(self) -> None:
                provider.fetch_count += 1
                provider.responds.wait()
                self.reply(200, provider.document or json.dumps({"keys": [key.jwk for key in provider.keys]}).encode())

            def do_POST(self) -> None:
                form = self.rfile.read(int(self.headers["Content-Length"]))
                expected = "Basic " + base64.b64encode(f"{CLIENT_ID}:{CLIENT_SECRET}".encode()).decode()
                if self.headers["Authorization"] != expected or b"grant_type=client_credentials" not in form:
                    self.reply(401, b'{"error":"invalid_client"}')
                    return
                provider.token_count += 1
                self.reply(200, json.dumps({"access_token": provider.keys[0].token(CLIENT_ID)}).encode())

            def log_message(self, format: str, *args: Any) -> None:
                pass

        class Server(http.server.ThreadingHTTPServer):
            def handle_error(self, request: Any, client_address: Any) -> None:
                """The broker hangs up on a response that is too long or too late."""

        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(identity.store)
        self._server = Server(("127.0.0.1", 0), Handler)
        self._server.socket = context.wrap_socket(self._server.socket, server_side=True)
        self.url = f"https://127.0.0.1:{self._server.server_port}"

    def __enter__(self) -> IdentityProvider:
        threading.Thread(target=self._server.serve_forever, daemon=True).start()
        return self

    def __exit__(self, kind: object, error: object, trace: object) -> None:
        self.responds.set()
        self._server.shutdown()
        self._server.server_close()
