"""Plausible mistakes in the values of a secured release. None may stop the clients, and the old values must heal the cluster."""

from __future__ import annotations

import contextlib
import enum
import itertools
import json
import signal
import subprocess
import time
from collections.abc import Iterator, Mapping
from pathlib import Path

from tests.engines import kubernetes
from tests.engines.release import PODS, Release, is_rolled_out
from tests.engines.scenario import scenario
from tests.engines.traffic import PARTITIONS, TimedLoad, step
from tests.harness.checks import must, require, require_equal
from tests.harness.nodes import end_with_parent
from tests.harness.requirements import Need

FIRST = PODS[-1]  # that an update replaces
STALL_SECONDS = 12  # While names are cached for a second, a pod that works is ready well within this time.
MISTAKES: dict[str, Mapping[str, object]] = {
    "super.users without the nodes": {"config": {"super.users": "User:admin"}},
    "a wrong tls.subject": {"tls": {"subject": "CN=kafka"}},
    "a certificate from another authority": {"tls": {"secret": "other-authority"}},
    "a certificate without the pods' names": {"tls": {"secret": "other-names"}},
    "a certificate with another subject": {"tls": {"secret": "other-subject"}},
    "a Secret that does not exist": {"tls": {"secret": "missing"}},
    "rules that rename the nodes": {"config": {"ssl.principal.mapping.rules": "RULE:^CN=(.*)$/$1/,DEFAULT"}},
    "no client authentication between brokers": {"config": {"listener.name.internal.ssl.client.auth": "none"}},
    "no client authentication between controllers": {"config": {"listener.name.controller.ssl.client.auth": "none"}},
    "a wrong protocol between brokers": {
        "config": {"listener.security.protocol.map": "CLIENT:SASL_SSL,EXTERNAL:SASL_SSL,CONTROLLER:SSL,INTERNAL:PLAINTEXT"}},
    "a wrong protocol for clients": {
        "config": {"listener.security.protocol.map": "CLIENT:SASL_PLAINTEXT,EXTERNAL:SASL_SSL,CONTROLLER:SSL,INTERNAL:SSL"}},
    "the clients' listener between brokers": {"config": {"inter.broker.listener.name": "CLIENT"}},
    "a mechanism that the clients do not use": {"config": {"sasl.enabled.mechanisms": "SCRAM-SHA-256"}},
    "an unknown authorizer": {"config": {"authorizer.class.name": "com.example.Authorizer"}},
    "a memory limit that is far too small": {"resources": {"requests": {"memory": "16Mi"}, "limits": {"memory": "16Mi"}}},
    "too little memory for the shards": {"config": {"ringmain.memory.bytes": 4000000}},
    "the smallest memory limit that the chart accepts": {"resources": {"requests": {"memory": "64Mi"}, "limits": {"memory": "64Mi"}}},
    "a request that no machine has": {"resources": {"requests": {"memory": "400Ti"}, "limits": {"memory": "400Ti"}}},
}


class Outcome(enum.Enum):
    REFUSED = "helm refuses it"
    STOPPED = "the update stops at the first pod"
    COMPLETED = "the update completes"


@contextlib.contextmanager
def upgrading(release: Release, values: Mapping[str, object], log: Path) -> Iterator[subprocess.Popen[bytes]]:
    """If helm still waits at the end, it is cancelled. That leaves a failed revision, as its timeout would."""
    file = release.folder / "mistake.yaml"
    file.write_text(json.dumps(values))
    with log.open("w") as stream:
        helm = subprocess.Popen(["helm", *release.upgrade_words(), f"--values={file}"], stdin=subprocess.DEVNULL, stdout=stream, stderr=stream,
                                preexec_fn=end_with_parent)
    try:
        yield helm
    finally:
        helm.send_signal(signal.SIGTERM)
        helm.wait(120)


def revision(release: Release) -> int:
    return max(int(secret["metadata"]["labels"]["version"])
               for secret in release.cluster.get("/api/v1/namespaces/default/secrets?labelSelector=owner%3Dhelm,name%3Dringmain")["items"])


class Update:
    """Watches the pods, from before helm starts."""

    def __init__(self, cluster: kubernetes.Kubernetes) -> None:
        self.cluster = cluster
        self._uids = {pod: cluster.uid(pod) for pod in PODS}
        self._stalled_since: float | None = None

    def replaced(self) -> list[str]:
        return [pod for pod in PODS if self.cluster.uid(pod) != self._uids[pod]]

    def has_stalled(self) -> bool:
        """A new pod cannot start, has failed, or has been running for too long without becoming ready."""
        waiting = [pod for pod in self.replaced() if self.cluster.uid(pod) and not self.cluster.is_ready(pod)]
        pod = self.cluster.pod(waiting[0]) if waiting else None
        containers = [each for kind in ("initContainerStatuses", "containerStatuses") for each in pod["status"].get(kind, [])] if pod else []
        if pod and any(each["restartCount"] > 0 for each in containers):
            return True
        if pod and any(condition.get("reason") == "Unschedulable" for condition in pod["status"].get("conditions", [])):
            return True
        if not pod or not ("running" in (containers or [{"state": {}}])[-1]["state"] or self._lacks_volume(pod["metadata"]["uid"])):
            self._stalled_since = None
            return False
        self._stalled_since = self._stalled_since or time.monotonic()
        return time.monotonic() - self._stalled_since > STALL_SECONDS

    def _lacks_volume(self, uid: str) -> bool:
        events = self.cluster.get(f"/api/v1/namespaces/default/events?fieldSelector=reason%3DFailedMount,involvedObject.uid%3D{uid}")
        return bool(events["items"])


def require_service(release: Release, load: TimedLoad) -> None:
    """After a preferred election, which the controller would hold within a minute, old and new clients reach every partition."""
    release.cluster.kubectl("exec", PODS[0], "--", "bash", "-c", "ringmain cluster elect --timeout=5s || true")
    for partition in range(PARTITIONS):
        must(release.clients, "produce", "probes", f"--partition={partition}", "--timeout=15s", text="probe\n")
    load.wait_for_records(100)


def make_mistake(release: Release, load: TimedLoad, values: Mapping[str, object]) -> Outcome:
    update, log = Update(release.cluster), release.folder / "helm.log"
    with upgrading(release, values, log) as helm:
        release.cluster.wait_until(lambda: helm.poll() is not None or update.has_stalled(), "helm ends, or the update stalls", 600)
        if helm.poll() and not update.replaced():
            print(log.read_text().strip())
            return Outcome.REFUSED
        require_service(release, load)
        # On a busy machine, a pod that works can take longer than STALL_SECONDS.
        if helm.poll() == 0 or update.replaced() != [FIRST] or release.cluster.is_ready(FIRST):
            release.cluster.wait_until(lambda: helm.poll() is not None, f"the update that has replaced {update.replaced()} completes")
            require(helm.returncode == 0 and is_rolled_out(release.cluster), f"the update completes: {log.read_text()}")
            require_service(release, load)
            return Outcome.COMPLETED
    return Outcome.STOPPED


def try_mistakes(release: Release, mistakes: Mapping[str, Mapping[str, object]]) -> list[str]:
    cluster, load, problems = release.cluster, TimedLoad(release.clients, "orders"), list[str]()
    remedies = itertools.cycle((release.roll_back, release.upgrade))
    for name, values in mistakes.items():
        with step(name, problems, load.delays):
            before, update = revision(release), Update(cluster)
            outcome = make_mistake(release, load, values)
            print(f"{name}: {outcome.value}", flush=True)
            if revision(release) != before:
                next(remedies)()
                require(is_rolled_out(cluster), f"the old values heal the cluster after {name}")
                require_service(release, load)
                require_equal("the cluster's problems", release.describe()["problems"], [])
            if outcome != Outcome.COMPLETED:
                require_equal("the replaced pods", update.replaced(), [FIRST] if outcome == Outcome.STOPPED else [])
    return problems + load.stop()


def install(release: Release) -> None:
    release.cluster.cache_names_for(1)
    release.issue_certificate("other-authority", authority=release.make_authority("other"))
    release.issue_certificate("other-names", names="DNS:ringmain,DNS:ringmain.default.svc")
    release.issue_certificate("other-subject", subject="/O=Example/CN=ringmain")
    release.install()
    release.log_in()
    release.run("topic", "create", "probes", f"--partitions={PARTITIONS}")
    release.run("acl", "add", "--allow-principal=User:app", "--operation=Write", "--topic=probes")


@scenario("kubernetes", [Need.LIBRDKAFKA], seconds=3600)
def wrong_values_stop_at_the_first_pod_and_can_be_taken_back(binary: str) -> list[str]:
    with kubernetes.running(binary) as cluster, cluster.clients("ringmain:9092") as clients:
        release = Release(cluster, clients)
        install(release)
        return try_mistakes(release, MISTAKES)
