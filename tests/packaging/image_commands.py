"""The commands under `kubectl exec`: beside a broker in 256 MiB, with a read-only root and a user id that has no name.
Also certificates that are renewed in a running container."""

from __future__ import annotations

import json
import re
import ssl
import tarfile
from pathlib import Path

from tests.harness import cgroups
from tests.harness.certificates import Identity, issue
from tests.harness.nodes import wait_for
from tests.harness.results import Results, Skip
from tests.harness.runner import Tier
from tests.packaging.definitions import SINGLE, bitnami
from tests.packaging.image import Container, Engine, Image
from tests.packaging.image_users import CLUSTER_ID, kafka, scenario
from tests.packaging.support import WAIT_SECONDS, mount, require, test

MEMORY_BYTES, USER = 256 << 20, 1000680000
DATA = "/var/lib/kafka/data"


def create_pod(engine: Engine) -> Container:
    """As in a StatefulSet, only the start command knows the node's id and its listeners."""
    start = "export KAFKA_NODE_ID=7 KAFKA_LISTENERS=PLAINTEXT://:9192; exec /etc/kafka/docker/run --override log.retention.hours=4711"
    variables = kafka(advertised_listeners="PLAINTEXT://pod:9192", ringmain_metrics_port=9504, ringmain_shards=1,
                      ssl_key_password="key-Secret-1", offsets_topic_num_partitions=1, group_initial_rebalance_delay_ms=0)
    pod = engine.create("pod", variables | {"KUBERNETES_SERVICE_HOST": "pod", "HOME": "/"}, ["bash", "-c", start])
    pod.user = USER
    scratch = pod.folder / "scratch"
    scratch.mkdir()
    scratch.chmod(0o777)
    pod.mount("/tmp", scratch)
    mount("-o", "remount,bind,ro", pod.root)
    return pod


@scenario
def commands_find_the_broker_of_their_pod(checks: Results, engine: Engine) -> None:
    pod = create_pod(engine)
    with pod:
        checks.check("the log names kubectl", pod.wait_for_log("kubectl port-forward POD 9504") and pod.logged("ready on pod:9192"), pod.log())
        checks.check("and neither Docker nor loopback", not re.search("docker exec|-b(ootstrap)? 127", pod.log()), pod.log())
        lines = re.findall(r"^  (.*)kubectl exec (?:-i )?POD -- (.*)", pod.log(), re.M)
        done = pod.execute("bash", "-c", " && ".join(map("".join, lines)))
        checks.check("its commands work", done.stdout == "hello\n", done.stderr)
        for command, text in (("top --count 1 --interval 100", "node 7"), ("tier test", "No bucket is configured"), ("tune check", DATA)):
            done = pod.execute("ringmain", *command.split())
            checks.check(command, text in done.stdout + done.stderr, done.stdout + done.stderr)
        done = pod.execute("env", "RINGMAIN_BOOTSTRAP=127.0.0.1:9193", "ringmain", "topic", "list", "--timeout", "200")
        checks.check("a variable takes precedence", done.returncode == 1 and "9193" in done.stderr, done.stderr)

        done = pod.execute("ringmain", "bundle")
        checks.check("a bundle that cannot be created names the way out", "--output -" in done.stderr, done.stderr)
        done = pod.execute("bash", "-c", "ringmain bundle --interval 0 --output - >/tmp/bundle.tar.gz")
        checks.check("a bundle goes to standard output", done.returncode == 0, done.stderr)
        with tarfile.open(pod.root / "tmp/bundle.tar.gz") as archive:
            entries = {each.name.partition("/")[2]: file.read().decode() for each in archive if (file := archive.extractfile(each))}
        for name, text in (("config/server.properties", "node.id=7"), ("config/server.properties", "log.retention.hours=4711"),
                           ("storage/files.txt", "greetings-0"), ("storage/metadata-log.txt", "greetings"),
                           ("cluster/topics.json", "greetings"), ("broker/metrics-2.txt", "ringmain_"), ("system/tune-check.json", DATA)):
            checks.check(f"{name} has {text}", text in entries.get(name, ""), done.stderr)
        checks.check("it has no password", "key-Secret-1" not in json.dumps(entries))


@scenario
def commands_read_the_variables_without_a_broker(checks: Results, engine: Engine) -> None:
    formatter = engine.create("format", SINGLE, ["format", "--env", "--cluster-id", CLUSTER_ID])
    checks.check("format", formatter.exit_code() == 0 and CLUSTER_ID in (formatter.data / "meta.properties").read_text(), formatter.log())
    tier = engine.create("tier", kafka(ringmain_tier_url="no-scheme"), ["tier", "test"])
    checks.check("tier", tier.exit_code() == 1 and tier.logged("the URL must have the form"), tier.log())


@test(Tier.DEPLOYMENT)
def commands_fit_beside_a_broker_in_256_mib(checks: Results, binary: str, work: Path) -> None:
    """The topic's one segment is larger than the memory."""
    segment = f"{DATA}/large-0/{0:020}"
    commands = [
        "head -c 225000000 /dev/urandom | base64 -w 10000 | ringmain produce large",
        f"ringmain dump --verify {segment}.*",
        f"ringmain dump --records {segment}.log",
        "ringmain bundle --interval 0 --output -",
        "ringmain consume large --beginning --exit | (sleep 1; cat)",
        "ringmain sql 'SELECT value FROM large ORDER BY value'",
        "ringmain bench produce --seconds 1 --warm-up 0 --rate 100",
        "ringmain bench fetch --topic large --seconds 1 --warm-up 0",
        *(f"ringmain {words}" for words in ("cluster describe", "topic describe", "group list", "log-dirs describe", "client list", "slow",
                                            "top --count 1 --interval 100", "txn list", "user list", "quota describe", "features describe",
                                            "config describe broker 7", "start --env --check")),
    ]
    if not cgroups.are_available("memory"):
        raise Skip("needs a memory cgroup")
    pod = create_pod(Engine(Image(binary, work), work))
    with cgroups.with_memory(MEMORY_BYTES) as pod.cgroup, pod:
        for command in commands:
            done = pod.execute("bash", "-o", "pipefail", "-c", f"{command} >/dev/null")
            checks.check(command, done.returncode == 0 and pod.is_running(), f"{done.returncode} {done.stderr}")
        checks.check("the segment is that large", (pod.data / f"large-0/{0:020}.log").stat().st_size > MEMORY_BYTES)
        events = next(path for name in ("memory.oom_control", "memory.events") if (path := pod.cgroup / name).exists()).read_text()
        checks.check("no process was killed", "oom_kill 0" in events, events)


@scenario
def image_serves_a_renewed_pem_key_of_bitnami(checks: Results, engine: Engine) -> None:
    require("openssl")
    first, second = (issue(engine.work / name, "/CN=localhost") for name in ("first", "second"))
    keys = bitnami(listeners="PLAINTEXT://:9092,CONTROLLER://:9093,SSL://:9094", ringmain_ssl_reload_interval_ms=50)
    node = engine.create("renewed", keys | kafka(tls_type="PEM", tls_client_auth="none"))

    def install(own: Identity) -> None:
        for ending, file in (("pem", own.certificate), ("key", own.key)):
            node.write(f"/opt/bitnami/kafka/config/certs/kafka.keystore.{ending}", file.read_text())

    install(first)
    with node:
        install(second)
        checks.check("it is served", wait_for(
            lambda: ssl.PEM_cert_to_DER_cert(ssl.get_server_certificate((node.ip, 9094))) == second.der(), WAIT_SECONDS), node.log())
