"""The commands that replace Kafka's scripts, and the debug bundle."""

from __future__ import annotations

import json
import re
import subprocess
import tarfile
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from tests.harness.nodes import STABLE_LEADERS, Cluster, wait_for
from tests.harness.ports import free_port
from tests.harness.scenario import Tier, scenario

SMALL = {"ringmain.shards": "1", "offsets.topic.num.partitions": "1", "offsets.topic.replication.factor": "1"}


class Commands:
    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self.problems: list[str] = []

    def run(self, line: str, text: str | None = None) -> Any:
        """The JSON output of a command that must succeed."""
        done = self.cluster.run(*line.split(), "--json", text=text, seconds=200)
        if done.returncode != 0:
            raise RuntimeError(f"{line}: {done.stderr}")
        return json.loads(done.stdout) if text is None else None

    def shows(self, line: str, pattern: str, code: int = 0) -> None:
        done = self.cluster.run(*line.split(), seconds=200)
        if done.returncode != code or not re.search(pattern, done.stdout + done.stderr):
            self.problems.append(f"{line} does not show {pattern}: {done}")

    def expect(self, what: str, found: object, wanted: object) -> None:
        if found != wanted:
            self.problems.append(f"{what}: {found} instead of {wanted}")


def check_records_and_lag(commands: Commands) -> None:
    commands.run("group reset-offsets billing --topic orders --to-offset 4")
    commands.expect("lag", [(r["group"], r["lag"], r["max_lag"]) for r in commands.run("group lag")], [("billing", 6, 6)])
    commands.shows("group lag billing --count 2 --interval 10", r"billing +orders +0 +6 +6 +0 +0 +-")
    commands.shows("group lag nobody", "GROUP_ID_NOT_FOUND", 1)

    def starts(options: str) -> list[tuple[int, int]]:
        return [(p["old_start"], p["new_start"]) for p in commands.run(f"topic delete-records orders {options}")]

    commands.expect("a dry run", starts("--all --dry-run"), [(0, 10), (0, 0)])
    commands.shows("topic delete-records orders --before-offset 3", "orders-1 ends at offset 0.*Nothing was deleted", 1)
    for part in ("--partition 0", "--partitions 1", "--replication-factor 1", "--replica-assignment 1", "--config retention.ms=1"):
        commands.shows(f"topic delete orders {part}", "usage", 2)
    commands.shows("topic delete-records orders --partitions 1 --all", "usage", 2)
    commands.expect("one partition", starts("--before-offset 3 --partition 0"), [(0, 3)])
    commands.expect("an early time", starts("--before-timestamp 1"), [(3, 3), (0, 0)])
    commands.shows("topic delete-records orders --before-timestamp 1767225600000000", "takes milliseconds.*Use --all", 1)
    commands.expect("all records", starts("--all"), [(3, 10), (0, 0)])
    commands.expect("afterwards", starts("--all --dry-run"), [(10, 10), (0, 0)])


def check_replication_factor(commands: Commands) -> None:
    def has_factor() -> bool:
        partitions = commands.run("topic describe orders")[0]["partitions"]
        return all(len(p["replicas"]) == len(p["isr"]) == factor for p in partitions)

    commands.shows("topic alter orders --replication-factor 3", "too few brokers", 1)
    commands.shows("topic alter nothing --replication-factor 1", "UNKNOWN_TOPIC", 1)
    commands.shows("topic alter orders --replication-factor 2 --validate", r"reassigns 2 of [\s\S]*Nothing was changed")
    for factor in (2, 1):
        commands.expect("moves", len(commands.run(f"topic alter orders --replication-factor {factor} --throttle 10")["moves"]), 2)
        commands.expect(f"replication factor {factor}", wait_for(has_factor, 60), True)


def check_combined_alter(commands: Commands) -> None:
    def described() -> tuple[list[int], dict[str, str]]:
        topic = commands.run("topic describe grown")[0]
        return [len(p["replicas"]) for p in topic["partitions"]], topic["settings"]

    commands.cluster.assign("grown", [1])
    commands.shows("topic alter grown --partitions 1 --config retention.ms=5", "INVALID_PARTITIONS", 1)
    commands.shows("topic alter grown --partitions 9 --config retention.ms=soon", "INVALID_CONFIG", 1)
    commands.shows("topic alter grown --partitions 9 --replication-factor 3", "too few brokers", 1)
    commands.expect("after refusals", described(), ([1], {}))
    result = commands.run("topic alter grown --partitions 3 --replication-factor 2 --config retention.ms=-1")
    commands.expect("one document", result, {"name": "grown", "partitions": 3})
    commands.expect("all three changes", wait_for(lambda: described() == ([2, 2, 2], {"retention.ms": "-1"}), 60), True)


def check_log_dirs(commands: Commands) -> None:
    def places() -> dict[str, int]:
        return {d["path"]: len(d["replicas"]) for d in commands.run("log-dirs describe orders --broker 1")}

    target = min(places().items(), key=lambda place: place[1])[0]
    commands.shows("log-dirs move orders --broker 1 --to /nowhere", "is not a log directory of broker 1", 1)
    commands.shows(f"log-dirs move orders --to {target}", "Select one with --broker", 1)
    commands.run(f"log-dirs move orders --broker 1 --to {target}/")
    commands.expect("replicas in the target", places()[target], 2)
    commands.shows("log-dirs describe --partitions", r"1 +online +\d[\s\S]*orders-1[\s\S]*2 +online")


def check_features(commands: Commands) -> None:
    def levels() -> list[int]:
        found = {f["feature"]: f["level"] for f in commands.run("features describe")["features"]}
        return [found["metadata.version"], found["eligible.leader.replicas.version"], found["transaction.version"]]

    commands.shows("features describe", r"metadata.version +3.9-IV0 +3.3-IV3 to")
    commands.shows("features upgrade --dry-run", "metadata.version would change from 3.9-IV0")
    commands.expect("after a dry run", levels(), [21, 0, 0])
    commands.run("features upgrade --release-version 4.1")
    commands.run("features downgrade --feature transaction.version=1")
    commands.expect("the new levels", wait_for(lambda: levels() == [27, 1, 1], 60), True)
    commands.shows("features downgrade --feature metadata.version=3.9", "INVALID_UPDATE_VERSION", 1)


@scenario(Tier.CI, nodes="Rbc,Rb", settings=SMALL | STABLE_LEADERS, start=False)
def administration_needs_no_kafka_scripts(cluster: Cluster) -> list[str]:
    for node in cluster.nodes:
        node.settings["log.dirs"] = f"{node.data},{node.folder / 'second'}"
        node.format("--release-version", "3.9")
        node.launch()
    if not wait_for(lambda: cluster.alive() == [1, 2], 120, 0.2):
        return ["the cluster does not start"]
    for node in cluster.nodes:
        node.wait_until_ready()
    commands = Commands(cluster)
    cluster.assign("orders", [1], partitions=2)
    commands.run("produce orders --partition 0", text="record\n" * 10)
    for check in (check_log_dirs, check_replication_factor, check_records_and_lag, check_combined_alter, check_features):
        check(commands)
    for node in cluster.nodes:  # their metrics ports are random, so these arrive through their Kafka ports
        address = f"{node.host}:{node.controller_port if node.is_controller else node.port}"
        words = ["top", "--count", "1", "--interval", "10", "--timeout", "30000", "--bootstrap", address]
        done = subprocess.run([cluster.binary, *words], capture_output=True, text=True, timeout=200)
        commands.expect(f"top shows node {node.id} {done.stderr}", f"node {node.id} " in done.stdout, True)
    return commands.problems


@scenario(Tier.CI, nodes="Rbc", settings=SMALL, start=False)
def a_move_from_a_directory_that_fails_is_no_success(cluster: Cluster) -> list[str]:
    node, commands = cluster.node(1), Commands(cluster)
    failing = node.folder / "second"
    node.settings["log.dirs"] = f"{node.data},{failing}"
    cluster.start()
    cluster.create("orders", "--config", "segment.bytes=1048576", replicas=1)
    commands.run(f"log-dirs move orders --to {failing}")
    records = ("x" * 1000 + "\n") * 4000
    commands.run("produce orders", text=records)
    commands.run("config alter broker 1 --set replica.alter.log.dirs.io.max.bytes.per.second=1000")

    def is_copying() -> bool:
        return any(replica["future"] for found in commands.run("log-dirs describe") for replica in found["replicas"])

    with ThreadPoolExecutor() as pool:
        move = pool.submit(commands.shows, f"log-dirs move orders --to {node.data} --timeout 10000", "are not being moved", 1)
        commands.expect("a future replica", wait_for(is_copying, 60), True)
        failing.rename(node.folder / "gone")
        failing.touch()
        cluster.run("produce", "orders", "--timeout", "3000", text=records, seconds=200)  # cannot create the next segment
        move.result()
    return commands.problems


def read_bundle(cluster: Cluster, name: str) -> dict[str, str]:
    node, path = cluster.node(1), cluster.folder / name
    words = ["bundle", str(node.folder / "server.properties"), "--log", str(cluster.folder / "log"), "--output", str(path)]
    subprocess.run([cluster.binary, *words, "--interval", "10", "--timeout", "30000"], capture_output=True, timeout=300, check=True)
    with tarfile.open(path) as archive:
        files = {member.name.removeprefix("ringmain-bundle/"): archive.extractfile(member) for member in archive}
        return {name: file.read().decode(errors="replace") for name, file in files.items() if file}


@scenario(Tier.CI, nodes="Rbc", settings=SMALL, start=False)
def a_bundle_has_no_secrets_and_needs_no_broker(cluster: Cluster) -> list[str]:
    node, commands = cluster.node(1), Commands(cluster)
    node.settings |= {"ringmain.metrics.host": node.host, "ringmain.metrics.port": str(free_port(node.host))}
    cluster.start()
    cluster.create("orders", "--config", "retention.ms=7654321", replicas=1)
    commands.run("produce orders", text="secret-record\n")
    commands.run("config alter broker 1 --set listener.name.plaintext.ssl.key.password=secret-dynamic")
    with (node.folder / "server.properties").open("a") as file:
        file.write('ssl.keystore.password=secret-store\nsasl.jaas.config=a.Module required username="admin" password="secret-jaas";\n')
        file.write('plugin.api.token=secret-plugin\nplugin.url=https://me:secret-url@example.invalid\nuser_bob="secret-stray";\n')
        file.write("secret-alone.1\nssl.key.password=\nsecret-wrapped.1=x\n")
        file.write("plugin.jaas.config=a.Module required password='secret-single' user_eve=secret-bare debug=true;\n")
        file.write("plugin.a.password=hunter2secret-longer\nplugin.b.password=hunter2\n")
    printed = "admin printed secret-store, secret-jaas, secret-single, secret-bare, hunter2secret-longer\n"
    (cluster.folder / "log").write_text(node.log() + printed)
    running = read_bundle(cluster, "running.tar.gz")
    node.stop()
    stopped = read_bundle(cluster, "stopped.tar.gz")
    expected = {
        "version.json": "version",
        "config/server.properties": "ssl.keystore.password=[hidden]",
        "broker/log.txt": "admin printed ****",
        "storage/files.txt": "orders-0/00000000000000000000.log",
        "storage/verify.txt": "orders-0",
        "storage/metadata-log.txt": "7654321",
        "system/kernel.txt": "MemTotal",
    }
    live = {"broker/metrics-2.txt": "ringmain_build_info", "broker/slow.json": "", "cluster/topics.json": "orders"}
    for files, wanted in ((running, expected | live), (stopped, expected | {"summary.json": "does not respond"})):
        commands.expect("missing", [name for name, text in wanted.items() if name not in files or text not in files[name]], [])
        commands.expect("secrets", [(name, s) for name, text in files.items() for s in re.findall(r"secret-[a-z]+", text)], [])
    return commands.problems
