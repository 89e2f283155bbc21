"""Keys and certificates for tests, made with the openssl command."""

from __future__ import annotations

import ssl
import subprocess
from dataclasses import dataclass
from pathlib import Path

EC_KEY = ("ec", "-pkeyopt", "ec_paramgen_curve:P-256")


def openssl(*words: str | Path, data: bytes = b"") -> bytes:
    done = subprocess.run(["openssl", *words], input=data, capture_output=True, timeout=120)
    if done.returncode != 0:
        raise RuntimeError(f"openssl {words[0]} failed: {done.stderr.decode()[-400:]}")
    return done.stdout


@dataclass(frozen=True)
class Identity:
    key: Path
    certificate: Path
    store: Path  # a PEM key store with both

    def der(self) -> bytes:
        return ssl.PEM_cert_to_DER_cert(self.certificate.read_text())


def issue(
    path: Path,
    subject: str,
    issuer: Identity | None = None,
    names: str = "",
    *,
    days: int = 2,
    key: tuple[str, ...] = EC_KEY,
    digest: str = "sha256",
) -> Identity:
    """Writes path.key, path.crt and path.pem. Without alternative names it is an authority; with days=0 it has expired."""
    made = Identity(path.with_suffix(".key"), path.with_suffix(".crt"), path.with_suffix(".pem"))
    extension = f"subjectAltName={names}" if names else "basicConstraints=CA:TRUE"
    request = openssl("req", "-new", "-utf8", "-nodes", "-newkey", *key, "-keyout", made.key, "-subj", subject, "-addext", extension)
    signer = ("-CA", issuer.certificate, "-CAkey", issuer.key) if issuer else ("-key", made.key)
    openssl("x509", "-req", *signer, f"-{digest}", "-days", str(days), "-copy_extensions", "copy", "-out", made.certificate, data=request)
    made.store.write_text(made.key.read_text() + made.certificate.read_text())
    return made
