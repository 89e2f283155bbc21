"""The Helm chart on a real kubelet."""

from __future__ import annotations

import json
import time

from tests.engines import kubernetes
from tests.engines.kubernetes_node import ADDRESS, NODE
from tests.engines.programs import output
from tests.engines.release import CHART, PODS, Release
from tests.engines.scenario import scenario
from tests.harness.checks import must, require, require_equal
from tests.harness.load import Load
from tests.harness.manual import code_blocks
from tests.harness.requirements import Need

THROTTLES = ("leader.replication.throttled", "follower.replication.throttled")
LARGE_COUNT, THROTTLE_BYTES = 30000, 1000000  # with records of 1 kB, a new volume takes half a minute to fill
MIRROR = """name=site-a
mirror.topics.include=orders
source.bootstrap.servers=old-ringmain:9092
destination.bootstrap.servers=ringmain:9092
destination.security.protocol=SASL_SSL
destination.ssl.ca.location=/etc/kafka/tls/ca.crt
destination.sasl.mechanism=SCRAM-SHA-512
destination.sasl.username=mirror
destination.sasl.password=secret
"""


def install(release: Release) -> None:
    release.install()
    stranger = release.clients.run("topic", "list", "--timeout=5s")
    require(stranger.returncode != 0, "a client without a login is refused")
    release.log_in()
    zone = release.cluster.get(f"/api/v1/nodes/{NODE}")["metadata"]["labels"]["topology.kubernetes.io/zone"]
    require_equal("the racks", [broker["rack"] for broker in release.describe()["brokers"]], [zone] * 3)
    require_equal("the statuses of the metrics", [release.scrape("prometheus"), release.scrape("app")], [200, 403])
    outside = ("-b", f"{ADDRESS}:31091", *(f"-X{key}={value}" for key, value in release.clients.client_settings.items()), "-t", "orders")
    brokers = json.loads(output("kcat", *outside, "-L", "-J"))["brokers"]
    require_equal("the external addresses", sorted(broker["name"] for broker in brokers), [f"{ADDRESS}:{31090 + index}" for index in range(3)])
    output("kcat", *outside, "-C", "-e")


def upgrade(release: Release) -> None:
    image = release.cluster.tag_image("next")
    release.put_secret("prometheus", {"password": "another"})
    release.run("acl", "add", "--allow-principal=User:former", "--operation=All", "--cluster")
    release.upgrade(image__tag="next", applyOptions="{--prune=acls}")
    require("former" not in release.run("acl", "list"), "an administrator's ACL is pruned")
    require_equal("the statuses with both passwords", [release.scrape("prometheus", "another"), release.scrape("prometheus")], [200, 401])
    require_equal("the images", [release.cluster.pod(pod)["spec"]["containers"][0]["image"] for pod in PODS], [image] * 3)
    release.expect_refusal("cannot change", controllers="1")


def replace_volumes(release: Release) -> None:
    """As an upgrade of machines with local drives does: each eviction is tried again until the disruption budget allows it."""
    cluster = release.cluster
    release.run("topic", "create", "large", *(f"--config={key}.replicas=*" for key in THROTTLES))
    release.run("produce", "large", text=("x" * 1000 + "\n") * LARGE_COUNT)
    release.run("config", "alter", "broker", "", *(f"--set={key}.rate={THROTTLE_BYTES}" for key in THROTTLES))
    evicted_at = []
    for pod in PODS:
        volume = cluster.volume_of(pod)
        cluster.kubectl("delete", "pvc", f"data-{pod}", "--wait=false")  # it goes with the pod
        cluster.wait_until(lambda pod=pod: cluster.evict(pod), f"{pod} may be evicted")  # type: ignore[misc]
        evicted_at.append(time.monotonic())
        require((cluster.host.root / f"volumes/{volume}/log/large-0").exists(), f"{pod} had a replica")
    cluster.wait_until(lambda: all(map(cluster.is_ready, PODS)), "all pods are ready")
    pause = min(later - earlier for earlier, later in zip(evicted_at, evicted_at[1:], strict=False))
    require(pause > LARGE_COUNT * 1000 / THROTTLE_BYTES / 2, f"the evictions wait for the throttled copies, and not just {pause:.0f} s")
    release.run("config", "alter", "broker", "", *(f"--delete={key}.rate" for key in THROTTLES))
    require_equal("the number of large records", len(release.run("consume", "large", "--exit", "--format=%o\\n").split()), LARGE_COUNT)


def scale(release: Release) -> None:
    release.upgrade(replicas="4")
    release.run("cluster", "add", "3", "--execute")
    release.expect_refusal("ringmain cluster drain 3 --execute", replicas="3")
    require(release.cluster.is_ready("ringmain-3"), "the fourth pod stays")
    release.run("cluster", "drain", "3", "--execute")
    release.upgrade(replicas="3")
    state = release.describe()
    require_equal("the brokers and the problems", ([broker["id"] for broker in state["brokers"]], state["problems"]), ([0, 1, 2], []))


def renew_certificate(release: Release) -> None:
    certificate = release.issue_certificate()

    def is_served(pod: str, port: int) -> bool:
        with release.connect(pod, port) as connection:
            return connection.getpeercert(binary_form=True) == certificate

    release.cluster.wait_until(lambda: all(is_served(pod, port) for pod in PODS for port in (9092, 9095, 9404)), "the new certificate is served")
    require_equal("the restarts", [release.cluster.pod(pod)["status"]["containerStatuses"][0]["restartCount"] for pod in PODS], [0] * 3)


@scenario("kubernetes", [Need.LIBRDKAFKA, Need.KCAT], seconds=2400)
def chart_keeps_every_record_through_its_procedures(binary: str) -> list[str]:
    with kubernetes.running(binary) as cluster, cluster.clients("ringmain:9092") as clients:
        release = Release(cluster, clients)
        install(release)
        load = Load(clients, "orders", 3, environment={"PRODUCER_PAUSE_MS": "5"})
        for step in (upgrade, replace_volumes, scale, renew_certificate):
            load.wait_for_records(200)
            began = time.monotonic()
            step(release)
            print(f"{step.__name__} took {time.monotonic() - began:.0f} s", flush=True)
        load.wait_for_records(200)
        return load.stop()


@scenario("kubernetes")
def chart_installs_three_nodes_or_one(binary: str) -> list[str]:
    with kubernetes.running(binary) as cluster:
        for command in code_blocks("docs/kubernetes.md", "sh")[0].splitlines():
            printed = output("bash", "-ec", command)
        require_equal("the record", printed.strip(), "hello")
        cluster.helm("install", "one", CHART, "--wait", f"--values={CHART}/values-single.yaml", "--set=clusterDomain=,topics[0].name=orders",
                     "--set=applyAsHook=false", "--wait-for-jobs")
        with cluster.clients("one-ringmain:9092") as clients:
            must(clients, "produce", "orders", text="hello\n")
            require_equal("a group's record", must(clients, "consume", "orders", "--group=g", "--beginning", "--count=1").strip(), "hello")
        listed = output("bash", "-ec", "set -o pipefail; kubectl exec one-ringmain-0 -- ringmain bundle --output - | tar -tz")
        require("storage/" in listed, f"the bundle describes the log directory: {listed}")
    return []


@scenario("kubernetes")
def chart_runs_a_mirror_into_a_secured_cluster(binary: str) -> list[str]:
    with kubernetes.running(binary) as cluster, cluster.clients("old-ringmain:9092") as source:
        release, single = Release(cluster, source), f"--values={CHART}/values-single.yaml"
        release.issue_certificate()
        release.put_secret("mirror", {"password": "secret"})
        cluster.helm("install", "old", CHART, single, "--wait")
        cluster.helm("install", "ringmain", CHART, single, "--wait", "--set=tls.enabled=true,auth.enabled=true,networkPolicy.enabled=true",
                     "--set=auth.superUsers={User:mirror},users[0].name=mirror,users[0].passwordSecret.name=mirror")
        must(source, "produce", "orders", text="first\n")
        file = source.folder / "site-a.properties"
        file.write_text(MIRROR)
        *commands, describe = code_blocks("docs/kubernetes.md", "sh")[1].replace(file.name, str(file)).splitlines()
        output("bash", "-ec", "\n".join(commands))

        def has_copied(count: int) -> bool:
            state = json.loads(output("bash", "-c", f"{describe} --json || true") or "{}")
            return state.get("processes") == 2 and [partition["copy_end"] for partition in state["partitions"]] == [count]

        cluster.wait_until(lambda: has_copied(1), "two processes run, and the record is copied")
        pods = [pod["metadata"]["name"] for pod in cluster.get(f"{kubernetes.PODS}?labelSelector=ringmain/mirror")["items"]]
        require_equal("the mirror's TLS files", cluster.kubectl("exec", pods[0], "--", "ls", "/etc/kafka/tls").split(), ["ca.crt"])
        require_equal("the evictions that are allowed", [cluster.evict(pod) for pod in (*pods, PODS[0])], [True] * 3)
        must(source, "produce", "orders", text="second\n")
        cluster.wait_until(lambda: cluster.is_ready(PODS[0]) and has_copied(2), "new pods continue")
        require_equal("the copy", release.run("consume", "orders", "--beginning", "--count=2").split(), ["first", "second"])
    return []
