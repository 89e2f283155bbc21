"""Keys and certificates for tests, made with the openssl command."""

from __future__ import annotations

import ssl
import subprocess
import time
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
    authority = ("-addext", "basicConstraints=critical,CA:TRUE", "-addext", "keyUsage=keyCertSign,cRLSign,digitalSignature")
    extensions = ("-addext", f"subjectAltName={names}") if names else authority
    request = openssl("req", "-new", "-utf8", "-nodes", "-newkey", *key, "-keyout", made.key, "-subj", subject, *extensions)
    signer = ("-CA", issuer.certificate, "-CAkey", issuer.key) if issuer else ("-key", made.key)
    openssl("x509", "-req", *signer, f"-{digest}", "-days", str(days), "-copy_extensions", "copy", "-out", made.certificate, data=request)
    made.store.write_text(made.key.read_text() + made.certificate.read_text())
    return made


AUTHORITY_CONFIG = """[ca]
default_ca=c
[c]
database={0}/index
new_certs_dir={0}
rand_serial=yes
unique_subject=no
default_md=sha256
policy=p
copy_extensions=copy
[p]
commonName=supplied
"""


def shorten(own: Identity, issuer: Identity, end: float) -> None:
    """Signs the certificate again with this end. `openssl x509` counts only whole days."""
    folder = own.key.parent
    (folder / "index").touch()
    (folder / "ca.cnf").write_text(AUTHORITY_CONFIG.format(folder))
    request = openssl("x509", "-x509toreq", "-in", own.certificate, "-key", own.key, "-copy_extensions", "copyall")
    (folder / "request").write_bytes(request)
    signer: tuple[str | Path, ...] = ("-selfsign",) if own == issuer else ("-cert", issuer.certificate)
    words = ("-config", folder / "ca.cnf", "-in", folder / "request", "-keyfile", issuer.key, *signer)
    own.certificate.write_bytes(openssl("ca", "-batch", "-notext", *words, "-enddate", time.strftime("%y%m%d%H%M%SZ", time.gmtime(end))))
