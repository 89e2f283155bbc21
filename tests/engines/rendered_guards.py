"""The chart keeps what the nodes need, and refuses values that would harm a cluster. Each refusal's advice is followed."""

from __future__ import annotations

import copy
import json
import re
import shutil
import subprocess
import tempfile
from pathlib import Path
from typing import Any

from tests.engines.programs import output
from tests.engines.rendering import CHART, SECURED, STATEFUL_SET, Objects, Values, advice, pod_of, properties, refusal, render, variables
from tests.engines.scenario import scenario
from tests.harness.checks import require, require_equal
from tests.harness.manual import code_blocks
from tests.harness.nodes import TOP
from tests.packaging.kubernetes import parse_objects

RELEASE_0_6, RELEASE_0_7 = "92c1fe1", "129ee32"
MANIFEST, MANIFEST_VALUES = "tuning/container/kubernetes.yaml", f"--values={TOP}/tuning/helm/kubernetes-values.yaml"
AUTHORIZER = "org.apache.kafka.metadata.authorizer.StandardAuthorizer"
NODES, UPGRADE = "User:CN=ringmain", "--is-upgrade"
USER = {"users": [{"name": "app", "passwordSecret": {"name": "app"}}]}
MERGED: list[tuple[str, Any, str]] = [  # a key, the user's value, and the broker's
    ("super.users", "User:admin", f"{NODES};User:other;User:admin"),
    ("super.users", ["User:a", NODES], f"User:other;User:a;{NODES}"),
    ("ssl.principal.mapping.rules", "RULE:^CN=(.*)$/$1/", "RULE:^(CN=ringmain)$/$1/,RULE:^CN=(.*)$/$1/"),
    ("config.providers", "env", "dir,env"),
    ("config.providers.dir.param.allowed.paths", "/a", "/etc/kafka/tls,/a"),
    ("listener.security.protocol.map", "CLIENT:SASL_SSL", "CONTROLLER:SSL,INTERNAL:SSL,CLIENT:SASL_SSL"),
]
LOCKOUTS = [("listener.security.protocol.map", "CLIENT:SASL_PLAINTEXT"), ("listener.security.protocol.map", "INTERNAL:PLAINTEXT"),
            ("sasl.enabled.mechanisms", "PLAIN"), ("listener.name.client.sasl.enabled.mechanisms", "OAUTHBEARER"),
            ("inter.broker.listener.name", "CLIENT"), ("controller.listener.names", "RAFT"), ("authorizer.class.name", ""),
            ("listener.name.internal.ssl.client.auth", "none"), ("max.connections.per.ip", "0"), ("ringmain.metrics.host", "127.0.0.1"),
            ("ringmain.http.listener.name", ""), ("ringmain.memory.bytes", "4000000")]
VARIABLE_LOCKOUTS = [("listeners", "CLIENT://:9096"), ("advertised.listeners", "CLIENT://kafka:9092"), ("node.id", "1")]
HARMLESS = {"sasl.enabled.mechanisms": "SCRAM-SHA-512,OAUTHBEARER", "max.connections": 1000, "ringmain.metrics.host": "::",
            "listener.security.protocol.map": "EXTERNAL:SSL"}
YEAR = {"config": {"log.retention.hours": 8760}}
SECURITY = {"tls": {"enabled": True}, "auth": {"enabled": True}}


def as_variable(key: str, value: str, prefix: str = "KAFKA_") -> dict[str, Any]:
    return {"extraEnv": [{"name": prefix + key.upper().replace(".", "_"), "value": value}]}


def broker_of(objects: Objects) -> Any:
    return pod_of(objects[STATEFUL_SET])["containers"][0]


def changes(message: str) -> list[str]:
    return re.findall(r"^  (.*: .* -> .*)", message, re.M)


@scenario("kubernetes")
def chart_keeps_what_nodes_and_clients_need(binary: str) -> list[str]:
    other = "--set=auth.superUsers={User:other}"
    for key, value, merged in MERGED:
        require_equal(key, properties(render({"config": {key: value}}, SECURED, other))[key], merged)
        if isinstance(value, str):
            found = variables(broker_of(render(as_variable(key, value, "KAFKA_CFG_"), SECURED, other)))
            require_equal(f"{key} as a variable", list(found.values())[-1], merged)
    secret = {"extraEnv": [{"name": "KAFKA_SUPER_USERS", "valueFrom": {"secretKeyRef": {"name": "a", "key": "b"}}}]}
    require_equal("super users from a Secret", variables(broker_of(render(secret, SECURED)))["KAFKA_SUPER_USERS"], f"{NODES};given")
    own = {"tls": {"enabled": True, "subject": "CN=a\\,b"}, "config": {"authorizer.class.name": AUTHORIZER}}
    require_equal("with the user's own authorizer", properties(render(own))["super.users"], "User:CN=a\\,b")

    cases = [(key, {"config": {key: value}}) for key, value in LOCKOUTS] + [(key, as_variable(key, value)) for key, value in LOCKOUTS + VARIABLE_LOCKOUTS]
    for key, values in cases:
        message = refusal(values | USER, SECURED)
        require(f": {key} must" in message, f"the refusal names {key}: {message}")
        accepted = render(values | USER, SECURED, *advice(message))
    render(values | USER, SECURED, UPGRADE, live=accepted)  # a cluster that runs with the value keeps it
    for limit in ("16Mi", "512m", 1000000):
        small = {"resources": {"limits": {"memory": limit}}}
        render(small, UPGRADE, live=render(small, *advice(refusal(small))))
    for enough in ("64Mi", "0.5Gi", "1Ti", 1000000000, None):
        render({"resources": {"limits": {"memory": enough}}})
    require("User:ANONYMOUS" in refusal({"config": {"authorizer.class.name": AUTHORIZER}}), "an authorizer without logins is refused")
    require("must not have app" in refusal({"jobs": {"podLabels": {"app": "ringmain"}}}), "a job cannot join the Service")
    render({"config": HARMLESS, "external": {"enabled": True}} | USER, SECURED)
    return []


def check_upgrade(old: Values, new: Values, expected: list[str]) -> None:
    live = render(old)
    options = advice(message := refusal(new, UPGRADE, live=live)) if expected else []
    require_equal(f"the changes from {old} to {new}", changes(message) if expected else [], expected)
    render(new, UPGRADE, *options, live=live)


def check_upgrades() -> None:
    check_upgrade(YEAR, {}, ["retention: log.retention.hours=8760 -> log.retention.hours=168"])
    check_upgrade(as_variable("log.retention.ms", "-1"), YEAR, ["retention: log.retention.ms=-1 -> log.retention.hours=8760"])
    check_upgrade(YEAR, {"config": {"log.retention.ms": 8760 * 3600000}}, [])
    check_upgrade(YEAR, {"config": {"log.retention.minutes": -1}}, [])
    check_upgrade({"config": {"log.retention.hours": 48, "log.retention.bytes": 5000, "num.partitions": 6}}, {}, [])
    check_upgrade({}, {"config": {"log.retention.bytes": 5000}}, ["log.retention.bytes: -1 -> 5000"])
    check_upgrade({"config": {"log.cleanup.policy": "compact"}}, {}, ["log.cleanup.policy: compact -> delete"])
    check_upgrade({"config": {"log.cleanup.policy": []}}, {}, ["log.cleanup.policy: (empty) -> delete"])
    check_upgrade({}, {"config": {"log.cleanup.policy": ""}}, [])
    prune = {"applyOptions": ["--prune=topics", "--yes"]}
    check_upgrade(prune | {"managedPrefixes": {"topics": ["a"]}}, prune, ["managedPrefixes: restricted -> open"])
    check_upgrade({"managedPrefixes": {"topics": ["a"]}}, prune, ["managedPrefixes: restricted -> open"])
    check_upgrade(prune | {"managedPrefixes": {"topics": ["a"]}}, {}, [])
    check_upgrade({"config": {"log.cleaner.enable": False, "ringmain.topic.undelete.ms": 5000}}, {},
                  ["log.cleaner.enable: false -> true", "ringmain.topic.undelete.ms: 5000 -> 0"])
    check_upgrade({"external": {"enabled": True}}, {}, ["protocol of EXTERNAL: PLAINTEXT -> (not set)"])
    check_upgrade({}, {"config": {"unclean.leader.election.enable": True}}, ["unclean.leader.election.enable: false -> true"])
    check_upgrade({"fullnameOverride": "kafka"}, {}, ["name: kafka -> ringmain"])
    check_upgrade({"config": {"ringmain.tier.url": "s3://key:secret@a"}}, {}, ["ringmain.tier.url: s3://a -> (not set)"])
    check_upgrade({}, {"config": {"ringmain.tier.url": "s3://a"}, "external": {"enabled": True}, "networkPolicy": {"enabled": True}}, [])
    check_upgrade({}, as_variable("log.dirs", "/tmp"), ["log.dirs: /var/lib/kafka/data/log -> /tmp"])
    check_upgrade({"networkPolicy": {"enabled": True}}, {}, ["networkPolicy.enabled: restricted -> open"])
    check_upgrade(SECURITY, {"tls": {"enabled": True}}, [f"authorizer.class.name: {AUTHORIZER} -> (not set)", "protocol of CLIENT: SASL_SSL -> SSL"])
    check_upgrade({"tls": {"enabled": True}}, SECURITY, [])
    check_upgrade(SECURITY, SECURITY | {"config": {"sasl.enabled.mechanisms": "SCRAM-SHA-256"}},
                  ["sasl.enabled.mechanisms of CLIENT: SCRAM-SHA-512,SCRAM-SHA-256 -> SCRAM-SHA-256"])
    check_upgrade({"tls": {"enabled": True}, "config": {"ssl.client.auth": "required"}}, {"tls": {"enabled": True}},
                  ["ssl.client.auth of CLIENT: required -> none"])

    live = render({"fullnameOverride": "kafka"})
    live["StatefulSet", "kafka"]["metadata"]["annotations"]["ringmain/chart"] = "alias"
    render({}, UPGRADE, live=live)  # an umbrella chart gets a second cluster

    live = render(YEAR)
    accepted = advice(refusal({}, UPGRADE, live=live))
    refusal({"config": {"log.retention.hours": 1}}, UPGRADE, *accepted, live=live)
    first = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "ringmain-0"}, "spec": pod_of(render()[STATEFUL_SET])}
    render({}, UPGRADE, live=live | {("Pod", "ringmain-0"): first})  # an update that has not reached pod 0 can be taken back


def check_kept_volumes() -> None:
    def claim(labels: dict[str, str]) -> Objects:
        metadata = {"name": "data-ringmain-0", "labels": labels}
        return {("PersistentVolumeClaim", "data-ringmain-0"): {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": metadata}}

    key, kept = ("ConfigMap", "ringmain-volumes"), claim({"app": "ringmain"})
    record = {key: render(YEAR | SECURITY)[key]}
    require_equal("the record's policy", record[key]["metadata"]["annotations"], {"helm.sh/resource-policy": "keep"})
    for live, keys in ((kept | record, ["authorizer.class.name", "protocol of CLIENT", "retention"]), (kept, ["retention", "auth.enabled"])):
        message = refusal({}, live=live)
        require_equal("the changes", [line.split(":")[0] for line in changes(message)], keys)
        render({}, *advice(message), live=live)
        render(YEAR | SECURITY, live=live)
    render({}, live=record)
    render({}, live=claim({}))


def check_adoption() -> None:
    today = parse_objects((TOP / MANIFEST).read_text())
    of_0_6, of_0_7 = (parse_objects(output("git", "show", f"{release}:{MANIFEST}")) for release in (RELEASE_0_6, RELEASE_0_7))
    for live in (today, of_0_7):
        render("", MANIFEST_VALUES, live=live)
    require_equal("the changes from 0.6", changes(refusal("", MANIFEST_VALUES, live=of_0_6)),
                  ["leader.imbalance.check.interval.seconds: 300 -> 60", "resources.requests.cpu: 2 -> 500m", "resources.requests.memory: 4Gi -> 1Gi"])
    message = refusal("", live=today)
    require("acceptChanges" not in message and "clusterId" not in refusal("", *advice(message), live=today), f"the cluster id is kept: {message}")

    edited = copy.deepcopy(today)
    passwords = re.findall(r"^\| `([^`]+)` \| password \|", (TOP / "docs/configuration.md").read_text(), re.M)
    secrets = [as_variable(key, "hunter2")["extraEnv"][0] for key in passwords] + [{"name": "AWS_KEY", "value": "hunter2"}]
    broker_of(edited)["env"] += secrets
    broker_of(edited)["image"] = "example/ringmain:1"
    file = next(entry for entry in pod_of(edited[STATEFUL_SET])["initContainers"][0]["env"] if entry["name"] == "SERVER_PROPERTIES")
    file["value"] += "\n# a year\nlog.retention.hours = \\\n  8760"
    message = refusal("", MANIFEST_VALUES, UPGRADE, live=edited)
    require_equal("the changes that are shown", [line for line in changes(message) if "(hidden)" not in line],
                  ["image: example/ringmain:1 -> ringmain", "log.retention.hours: 8760 -> (not set)"])
    require(len(changes(message)) == 2 + len(secrets) and "hunter2" not in message, f"secrets are listed without their values: {message}")
    render("", MANIFEST_VALUES, *advice(message), live=edited)
    render(YEAR | {"extraEnv": secrets, "image": {"repository": "example/ringmain", "tag": "1"}}, MANIFEST_VALUES, live=edited)


def check_variables_of_kubectl() -> None:
    def with_variable(values: Values) -> Objects:
        live = render(values)
        broker_of(live)["env"] += as_variable("log.retention.hours", "8760")["extraEnv"]
        fields: Any = {'k:{"name":"KAFKA_LOG_RETENTION_HOURS"}': {}}
        for key in ("f:env", 'k:{"name":"ringmain"}', "f:containers", "f:spec", "f:template", "f:spec"):
            fields = {key: fields}
        live[STATEFUL_SET]["metadata"]["managedFields"] = [{"manager": "kubectl-set", "fieldsV1": fields}]
        return live

    longer = {"config": {"log.retention.hours": 9000}}
    render(YEAR, UPGRADE, live=with_variable(YEAR))
    require("ringmain KAFKA_LOG_RETENTION_HOURS-" in refusal(longer, UPGRADE, live=with_variable(YEAR)), "the variable can be removed")
    message = refusal(longer, UPGRADE, live=with_variable({}))
    require("into extraEnv" in message and "set env" not in message, f"it stays if the file has a shorter retention: {message}")
    render(as_variable("log.retention.hours", "9000"), UPGRADE, live=with_variable({}))


@scenario("kubernetes")
def chart_compares_its_values_with_the_cluster(binary: str) -> list[str]:
    check_adoption()
    check_upgrades()
    check_kept_volumes()
    check_variables_of_kubectl()
    return []


@scenario("kubernetes")
def chart_renders_the_values_of_0_7(binary: str) -> list[str]:
    """With --reuse-values, the old chart's defaults replace the new one's."""
    with tempfile.TemporaryDirectory() as folder:
        archive = subprocess.run(["git", "archive", f"{RELEASE_0_7}:tuning/helm/ringmain"], cwd=TOP, capture_output=True, check=True).stdout
        old, reused = Path(folder, "old"), Path(shutil.copytree(CHART, Path(folder, "reused")))
        old.mkdir()
        subprocess.run(["tar", "-xC", old], input=archive, check=True)
        shutil.copy(old / "values.yaml", reused)
        lists = re.findall(r"```yaml\n(.*?)```", output("git", "show", f"{RELEASE_0_7}:docs/kubernetes.md"), re.S)[0]
        more = json.dumps({"mirrors": [{"name": "a", "secret": "a"}], "podLabels": {"a": "b"}, "monitoring": {"passwordSecret": {"name": "a"}}} | SECURITY)
        for values in ("", lists, more, *((old / f"values-{name}.yaml").read_text() for name in ("single", "production"))):
            before = render(values, chart=old)
            for chart in (CHART, reused):
                after = render(values, chart=chart)
                require_equal(f"the pods of {values}", after[STATEFUL_SET]["spec"], before[STATEFUL_SET]["spec"])
                require(before.keys() <= after.keys(), f"no object is gone: {after.keys()}")
        render(lists, UPGRADE, live=render(lists, chart=old), chart=reused)
    return []


@scenario("kubernetes")
def chart_gives_its_pods_an_account_and_annotations(binary: str) -> list[str]:
    pods = (STATEFUL_SET, ("Deployment", "ringmain-mirror-a"), ("Job", "ringmain-apply"), ("Job", "ringmain-check-size"))
    base = {"topics": [{"name": "a"}], "mirrors": [{"name": "a", "secret": "a"}], "zones": {"enabled": True}}
    cases: list[tuple[dict[str, Any], list[str | None], list[str]]] = [
        ({}, ["ringmain", None, None, None], ["ringmain"]),
        ({"create": True, "name": "own", "automountToken": True}, ["own", "own", "own", None], ["own"]),  # the check runs before it exists
        ({"name": "given"}, ["given"] * 4, []),
    ]
    for account, used, created in cases:
        objects = render(base | {"serviceAccount": account})
        require_equal("the pods' accounts", [pod_of(objects[key]).get("serviceAccountName") for key in pods], used)
        require_equal("the new accounts", [name for kind, name in objects if kind == "ServiceAccount"], created)
        require_equal("who reads the zone", objects["ClusterRoleBinding", "ringmain.default"]["subjects"][0]["name"], used[0])
        require_equal("the token", pod_of(objects[STATEFUL_SET])["automountServiceAccountToken"], "automountToken" in account)
    require("needs serviceAccount.create" in refusal({"serviceAccount": {"annotations": {"a": "b"}}}), "annotations are not dropped")

    objects = render(code_blocks("docs/kubernetes.md", "yaml")[1], "--set=topics[0].name=a,jobs.annotations.team=shop")
    jobs = [objects["Job", f"ringmain-{name}"] for name in ("check-size", "apply", "unregister")]
    require_equal("the hooks", [[job["metadata"]["annotations"].get(key) for key in ("helm.sh/hook", "argocd.argoproj.io/sync-wave", "team")] for job in jobs],
                  [["pre-upgrade,pre-rollback", None, "shop"], ["post-install,post-upgrade", "1", "shop"], ["post-upgrade,post-rollback", None, "shop"]])
    require_equal("the pods' labels", [job["spec"]["template"]["metadata"]["labels"] for job in jobs],
                  [{"app": "ringmain-jobs", "sidecar.istio.io/inject": "false"}] * 3)
    return []
