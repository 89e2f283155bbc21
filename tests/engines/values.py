"""What the user wrote into the values arrives in a running cluster, or is refused."""

from __future__ import annotations

import json
from pathlib import Path

from tests.engines import kubernetes
from tests.engines.release import CHART, PODS, Release
from tests.engines.scenario import scenario
from tests.engines.traffic import step
from tests.harness.checks import require, require_equal

TOPIC_COUNT = 5000
LARGEST_LONG = "9223372036854775807"
BASE = """tls: {enabled: true}
auth: {enabled: true}
monitoring: {passwordSecret: {name: prometheus}}
resources: {limits: {memory: 1Gi}}
"""
ACCOUNT_AND_JOBS = """serviceAccount: {create: true, name: brokers, annotations: {example.com/role: kafka}}
jobs:
  annotations: {argocd.argoproj.io/sync-wave: "5"}
  podAnnotations: {sidecar.istio.io/inject: "false"}
"""
PRUNE = 'applyOptions: ["--prune=topics,users,acls", "--yes"]\n'


def write(release: Release, values: str) -> Path:
    """These values replace those of the last call."""
    file = release.folder / "values.yaml"
    file.write_text(BASE + values)
    return file


def upgrade(release: Release, values: str) -> None:
    write(release, values)
    release.upgrade()


def topics(release: Release) -> set[str]:
    return {topic["name"] for topic in json.loads(release.run("export", "topics", "--json"))["topics"]}


def principals(release: Release) -> tuple[set[str], set[str]]:
    """The users, and those that ACLs name."""
    exported = json.loads(release.run("export", "users", "acls", "--json"))
    return {user["name"] for user in exported["users"]}, {acl["principal"].removeprefix("User:") for acl in exported["acls"]}


def names_that_look_like_other_types(release: Release) -> None:
    template = "topics:\n  - {{name: {}}}\n  - {{name: {}, config: {{max.compaction.lag.ms: {}}}}}\n"
    words, places = ["no", "2024.10", LARGEST_LONG], ["topics[0].name", "topics[1].name", "topics[1].config.max.compaction.lag.ms"]
    for index, place in enumerate(places):
        write(release, template.format(*(word if other == index else f'"{word}"' for other, word in enumerate(words))))
        message = release.cluster.refusal(*release.upgrade_words())
        require(place in message and "in quotes" in message, f"helm names {place}, and advises quotes: {message}")
    require_equal("the topics after the refusals", topics(release), set())
    upgrade(release, template.format(*(f'"{word}"' for word in words)))
    require_equal("the topics", topics(release), {"no", "2024.10"})
    require(LARGEST_LONG in release.run("config", "describe", "topic", "2024.10"), "the largest long has arrived")


def pruning(release: Release) -> None:
    release.run("user", "set", "manual", "--generate-password")
    release.run("acl", "add", "--allow-principal=User:manual", "--operation=Read", "--topic=no")
    upgrade(release, PRUNE + "topics: []\nusers: []\nacls: []\n")
    require_equal("what empty lists leave", (topics(release), principals(release)), ({"no", "2024.10"}, ({"manual", "prometheus"},) * 2))
    upgrade(release, PRUNE + 'topics: [{name: "no"}]\nusers: [{name: app, passwordSecret: {name: app}}]\n'
                             'acls: [{principal: "User:app", topic: "no", operations: [Read]}]\n')
    require_equal("what other lists leave", (topics(release), principals(release)), ({"no"}, ({"app", "prometheus"},) * 2))
    require_equal("the status of the metrics", release.scrape("prometheus"), 200)


def account_and_annotations(release: Release) -> None:
    """An upgrade adds them, so the account does not exist yet when the first hook runs."""
    cluster = release.cluster
    upgrade(release, ACCOUNT_AND_JOBS)
    account = cluster.get("/api/v1/namespaces/default/serviceaccounts/brokers")
    require_equal("the account's role", account["metadata"]["annotations"].get("example.com/role"), "kafka")
    require_equal("the broker's account", cluster.pod(PODS[0])["spec"]["serviceAccountName"], "brokers")
    for name in ("check-size", "unregister", "apply"):
        job = cluster.get(f"/apis/batch/v1/namespaces/default/jobs/ringmain-{name}")
        (pod,) = cluster.get(f"{kubernetes.PODS}?labelSelector=batch.kubernetes.io/controller-uid%3D{job['metadata']['uid']}")["items"]
        found = job["metadata"]["annotations"].get("argocd.argoproj.io/sync-wave"), pod["metadata"]["annotations"].get("sidecar.istio.io/inject")
        require_equal(f"the annotations of the job {name} and of its pod", found, ("5", "false"))
    require_equal("the account of the last job", pod["spec"]["serviceAccountName"], "brokers")


def many_topics(release: Release) -> None:
    names = [f"shop.orders.region-{number:04}" for number in range(TOPIC_COUNT)]
    entries = "".join(f"  - {{name: {name}, partitions: 1, config: {{retention.ms: -1}}}}\n" for name in names)
    upgrade(release, f"{ACCOUNT_AND_JOBS}topics:\n{entries}")
    require_equal("the topics that are missing or surplus", topics(release) ^ {"no", *names}, set())


def try_values(release: Release) -> list[str]:
    release.cluster.cache_names_for(1)
    release.files = [Path(CHART, "values-single.yaml"), write(release, "")]
    release.install()
    for function in (names_that_look_like_other_types, pruning, account_and_annotations, many_topics):
        with step(function.__name__, []):
            function(release)
    return []


@scenario("kubernetes")
def values_arrive_as_written_or_are_refused(binary: str) -> list[str]:
    with kubernetes.running(binary) as cluster, cluster.clients("ringmain:9092") as clients:
        return try_values(Release(cluster, clients))
