"""Key stores and trust stores are renewed without a signal. tests/unit/net/broker/node_tls_test.c has the timing."""

from __future__ import annotations

import shutil
import ssl
import subprocess
import tempfile
from pathlib import Path

from tests.harness.certificates import Identity, issue, openssl
from tests.harness.gateway import Gateway
from tests.harness.nodes import Cluster, wait_for
from tests.harness.ports import free_port
from tests.harness.scenario import Tier, scenario
from tests.harness.secure import write_properties
from tests.harness.tls import HOST, PATIENCE, Site


def publish(secret: Path, own: Identity, *authorities: Identity, key: bytes = b"") -> None:
    """As the kubelet updates the volume of a Secret."""
    secret.mkdir(exist_ok=True)
    data = secret / "..data"
    old, new = data.resolve() if data.exists() else None, Path(tempfile.mkdtemp(prefix="..", dir=secret))
    files = {"tls.crt": own.certificate.read_bytes(), "tls.key": key or own.key.read_bytes()}
    files["ca.crt"] = b"".join(each.certificate.read_bytes() for each in authorities)
    for name, content in files.items():
        (new / name).touch(0o600)
        (new / name).write_bytes(content)
        if old is None:
            (secret / name).symlink_to(f"..data/{name}")
    (secret / "..data_tmp").symlink_to(new.name)
    (secret / "..data_tmp").replace(data)
    if old is not None:
        shutil.rmtree(old)


def client_file(path: Path, secret: Path) -> str:
    files = {"ssl.ca.location": "ca.crt", "ssl.certificate.location": "tls.crt", "ssl.key.location": "tls.key"}
    return str(write_properties(path, {"security.protocol": "SSL"} | {key: str(secret / name) for key, name in files.items()}))


def served(address: tuple[str, int]) -> bytes:
    return ssl.PEM_cert_to_DER_cert(ssl.get_server_certificate(address, timeout=PATIENCE))


@scenario(Tier.CI, nodes="")
def every_port_serves_a_renewed_secret(cluster: Cluster) -> list[str]:
    site, secret = Site(cluster), cluster.folder / "secret"
    http, registry = free_port(HOST), free_port(HOST)
    publish(secret, site.own, site.authority)
    settings = [
        "config.providers=dir",
        "config.providers.dir.class=org.apache.kafka.common.config.provider.DirectoryConfigProvider",
        "ssl.keystore.location=",
        f"ssl.keystore.key=${{dir:{secret}:tls.key}}",
        f"ssl.keystore.certificate.chain=${{dir:{secret}:tls.crt}}",
        f"ssl.truststore.location={secret}/ca.crt",
        "ringmain.ssl.reload.interval.ms=50",
        "ringmain.metrics.enable=true",
        f"ringmain.metrics.port={http}",
        "ringmain.http.listener.name=one",
        f"ringmain.registry.listener=https://{HOST}:{registry}",
        "inter.broker.listener.name=one",
    ]
    with site.broker(*settings, one=["ssl.client.auth=requested"], other=[]) as broker:
        ports = [*site.ports.values(), http, registry]

        def expect_served(what: str, own: Identity) -> None:
            site.check(f"{what} is not served", wait_for(lambda: all(served((HOST, port)) == own.der() for port in ports), PATIENCE))

        rsa = issue(site.folder / "rsa", "/CN=broker", site.authority, f"IP:{HOST}", key=("rsa:2048",))
        listing = [site.binary, "topic", "list", "-b", f"{HOST}:{ports[0]}", "--command-config", client_file(site.folder / "client", secret)]
        for form, own, options in (("PKCS#1", rsa, ["-traditional"]), ("SEC1", site.issue_own("ec"), ["-traditional"]), ("PKCS#8", site.own, [])):
            publish(secret, own, site.authority, key=openssl("pkey", "-in", own.key, *options))
            expect_served(f"a key in {form}", own)
            site.check(f"a command cannot use a key in {form}", subprocess.run(listing, timeout=PATIENCE).returncode == 0)
        site.check("a renewal was refused", "not reloaded" not in broker.log())

        renewed, second = site.issue_own("renewed"), issue(site.folder / "second", "/CN=second authority")
        newcomer = site.context(issue(site.folder / "bob", "/CN=Bob", second, "DNS:bob"))
        publish(secret, renewed, site.authority, key=site.own.key.read_bytes())
        site.expect_logged(broker, "level=warn .*were not reloaded.*listener=OTHER .*no certificate that matches")
        expect_served("the old certificate", site.own)
        site.check("an unknown authority is trusted", site.outcome("one", newcomer) != "ok")
        publish(secret, renewed, site.authority, second)
        expect_served("a good certificate after a broken one", renewed)
        site.check("the new authority is not trusted", site.outcome("one", newcomer) == "ok")
        site.check("not one warning for each listener", broker.log().count("not reloaded") == len(site.ports))
        site.check("the broker did not stop cleanly", broker.stop())
    return site.problems


@scenario(Tier.CI, nodes="")
def gateway_uses_a_renewed_secret(cluster: Cluster) -> list[str]:
    site, secret = Site(cluster), cluster.folder / "secret"
    renewed = site.issue_own("renewed")
    publish(secret, site.own, site.authority)
    options = ["--tls-certificate", f"{secret}/tls.crt", "--tls-key", f"{secret}/tls.key"]
    options += ["--command-config", client_file(site.folder / "client", secret)]
    with site.broker(one=["ssl.client.auth=required"]):
        with Gateway(cluster, *options, bootstrap=f"{HOST}:{site.ports['one']}", tls=site.context()) as gateway:
            publish(secret, renewed, site.authority, key=site.own.key.read_bytes())
            assert wait_for(lambda: gateway.log().count("were not reloaded") == 2, PATIENCE), gateway.log()
            assert served(gateway.address) == site.own.der()
            publish(secret, renewed, site.authority)
            assert wait_for(lambda: 'were loaded" for=brokers' in gateway.log(), PATIENCE), gateway.log()
            assert served(gateway.address) == renewed.der()
            assert gateway.log().count("were not reloaded") == 2
            gateway.call("GET", "/topics").expect(200)
    return []
