"""The suites: which package each comes from, which nodes it expects, and how its tests are run and their results read."""

from __future__ import annotations

import json
import os
import re
import subprocess
import urllib.request
from collections.abc import Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from tests.harness.nodes import JAVA, TOP, Cluster, Node, end_with_parent, kafka_libs, wait_for
from tests.harness.programs import install_kafka
from tests.suites import packages

KAFKA_VERSION = "4.3.1"
COLOR = re.compile(r"\x1b\[[0-9;]*m")
Outcomes = Iterator[tuple[str, str]]  # the test's name, and "passed", "failed" or "skipped"


class Suite:
    tools: tuple[str, ...] = ()
    nodes = 1
    first_id = 1
    settings: Mapping[str, str] = {}
    pattern = ""  # matches a result in the suite's output, with the groups `name` and `outcome`

    def __init__(self, name: str, binary: str) -> None:
        self.name, self.binary, self.log = name, binary, packages.FOLDER / f"{name}.log"

    def prepare(self) -> None:
        """Downloads and builds. The tests themselves run without a network."""
        raise NotImplementedError

    def configure(self, node: Node) -> None:
        pass

    def run(self, cluster: Cluster, tests: Sequence[str]) -> Outcomes:
        """All tests, or those named."""
        raise NotImplementedError

    def execute(self, command: Sequence[str | Path], cwd: Path, **variables: str) -> Outcomes:
        """A command that fails without reporting a failed test, or that reports no test, is itself a failed test."""
        outcomes = set()
        with (
            self.log.open("a", buffering=1) as log,
            subprocess.Popen(
                command, cwd=cwd, env=os.environ | variables, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                text=True, errors="replace", preexec_fn=end_with_parent,
            ) as process,
        ):  # fmt: skip
            for line in process.stdout or ():
                log.write(line)
                if line.startswith("panic: "):  # Go has not run the remaining tests
                    yield line.strip(), "failed"
                if match := re.search(self.pattern, COLOR.sub("", line)):
                    word = match["outcome"].lower()
                    outcome = "passed" if word in ("pass", "passed", "ok", "successful") else "failed"
                    outcome = "skipped" if word in ("skip", "skipped", "xfail", "ignored", "aborted") else outcome
                    outcomes.add(outcome)
                    yield match["name"], outcome
        if not outcomes or (process.returncode != 0 and "failed" not in outcomes):
            yield f"{Path(command[0]).name}, which exited with {process.returncode},", "failed"


def write_script(path: Path, text: str) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(f"#!/bin/bash\n{text}\n")
    path.chmod(0o755)


def java_command() -> str:
    return " ".join(JAVA[:-1]) + f' "{kafka_libs(KAFKA_VERSION)}/*:$CLASSPATH"'


class GoSuite(Suite):
    tools: tuple[str, ...] = ("go",)
    pattern = r"^ *--- (?P<outcome>PASS|FAIL|SKIP): (?P<name>\S+)"
    module = version = tags = selected = left_out = ""
    package = "."
    variables: Mapping[str, str] = {}

    def prepare(self) -> None:
        self.folder = packages.go_module(self.module, self.version) / self.package
        self.program = packages.FOLDER / f"{self.name}.test"
        packages.run("go", "test", "-mod=mod", "-vet=off", f"-tags={self.tags}", "-c", "-o", self.program, cwd=self.folder)

    def run(self, cluster: Cluster, tests: Sequence[str]) -> Outcomes:
        options = ["-test.v", "-test.timeout=60m", f"-test.run={'|'.join(tests) or self.selected}", f"-test.skip={self.left_out}"]
        return self.execute([self.program, *options], self.folder, KAFKA_VERSION=KAFKA_VERSION, **self.variables)


class FranzGo(GoSuite):
    module, version, package, nodes = "github.com/twmb/franz-go", "v1.22.4", "pkg/kgo", 3
    variables = {"KGO_TEST_RF": "3", "KGO_SEEDS": "127.0.0.1:9092", "KGO_TEST_STABLE_FETCH": "true", "KGO_LOG_LEVEL": "none"}


class KafkaGo(GoSuite):
    module, version = "github.com/segmentio/kafka-go", "v0.4.50"
    settings = {"message.max.bytes": "200000000", "advertised.listeners": "PLAINTEXT://localhost:9092"}
    left_out = "TestReaderConsumerGroup/(consumer_group_commits_on_close|verify_offset_committed)"  # panic with any broker


class Sarama(GoSuite):
    """Its clients reach five brokers through Toxiproxy."""

    module, version, tags, nodes = "github.com/IBM/sarama", "v1.61.0", "functional", 5
    settings = {"auto.create.topics.enable": "false", "group.initial.rebalance.delay.ms": "0", "default.replication.factor": "2"}
    selected = "TestFunc|VersionMatrix|ReadOnly|ConsumerHigh|ConsumerPartial|ConsumerGroupDeadlock|TestInterceptors|RemoteBroker|Java"
    left_out = "TxnProduceWithBrokerFailure|ListConsumerGroupOffsets$|FollowerFailover|BufferedSequence"  # need Docker

    def prepare(self) -> None:
        super().prepare()
        packages.run("env", f"GOBIN={packages.FOLDER}/toxiproxy", "go", "install", "github.com/Shopify/toxiproxy/v2/cmd/server@v2.12.0")

    def configure(self, node: Node) -> None:
        internal = f"INTERNAL://127.0.0.1:{node.port + 100}"
        node.settings |= {
            "listeners": f"PLAINTEXT://{node.address},{internal},CONTROLLER://127.0.0.1:{node.controller_port}",
            "advertised.listeners": f"PLAINTEXT://127.0.0.1:{29090 + node.id},{internal}",
            "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT",
            "inter.broker.listener.name": "INTERNAL",
            "broker.rack": str(node.id),
        }

    def run(self, cluster: Cluster, tests: Sequence[str]) -> Outcomes:
        api = "http://127.0.0.1:8474"
        command = [str(packages.FOLDER / "toxiproxy/server"), "-host", "127.0.0.1", "-port", "8474"]
        cluster.loads.append(subprocess.Popen(command, stdout=subprocess.DEVNULL, text=True, preexec_fn=end_with_parent))
        proxies = [{"name": f"kafka{n.id}", "listen": f"127.0.0.1:{29090 + n.id}", "upstream": n.address} for n in cluster.nodes]

        def populate() -> bool:
            try:
                opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
                return bool(opener.open(f"{api}/populate", json.dumps(proxies).encode(), 10))
            except OSError:
                return False

        if not wait_for(populate, 30):
            raise RuntimeError("Toxiproxy did not start")
        self.variables = {"TOXIPROXY_ADDR": api}
        return super().run(cluster, tests)


class KafkaPython(Suite):
    first_id = 0
    settings = {"num.partitions": "3", "group.initial.rebalance.delay.ms": "0"}
    pattern = r"^test/\S+::(?P<name>\S+) (?P<outcome>PASSED|FAILED|ERROR|SKIPPED|XFAIL)"

    def prepare(self) -> None:
        libraries = ("pytest==8.4.2", "pytest-timeout==2.4.0", "pytest-mock==3.15.1", "lz4", "python-snappy", "zstandard", "xxhash")
        self.python = packages.python_environment(self.name, *libraries)
        self.folder = packages.python_sdist(self.python, "kafka-python", "3.0.12")

    def run(self, cluster: Cluster, tests: Sequence[str]) -> Outcomes:
        files = [f"test/integration/test_{area}_integration.py" for area in ("admin", "consumer", "producer")]
        main = str(TOP / "tests/suites/kafka_python_main.py")
        command = [str(self.python), main, "-v", "--tb=short", "--show-capture=no", "-k", " or ".join(tests), *files]
        uri = f"kafka://{cluster.bootstrap}"
        return self.execute(command, self.folder, KAFKA_VERSION=KAFKA_VERSION, KAFKA_ROOT=str(cluster.folder), KAFKA_URI=uri)


class RustSuite(Suite):
    tools = ("cargo", "g++", "make")
    pattern = r"^test (?P<name>\S+) \.\.\. (?P<outcome>ok|FAILED|ignored)"
    crate = version = ""
    options: tuple[str, ...] = ()
    updates: Mapping[str, str] = {}  # versions of dependencies that replace those in the crate's lock file
    variables: Mapping[str, str] = {}

    def prepare(self) -> None:
        """Cargo runs outside the crate, where rustup does not demand the toolchain that the crate pins."""
        manifest = packages.crate(self.crate, self.version) / "Cargo.toml"
        for dependency, version in self.updates.items():
            packages.run("cargo", "update", f"--manifest-path={manifest}", dependency, f"--precise={version}")
        quick_build = ("profile.dev.debug=false", "profile.dev.incremental=false", 'env.CFLAGS="-O0 -g0"', 'env.CXXFLAGS="-O0 -g0"')
        self.command = ["cargo", "test", f"--manifest-path={manifest}", *(f"--config={c}" for c in quick_build), *self.options]
        packages.run(*self.command, "--no-run")

    def run(self, cluster: Cluster, tests: Sequence[str]) -> Outcomes:
        return self.execute([*self.command, "--offline", "--no-fail-fast", "--", *tests], packages.FOLDER, **self.variables)


class Rskafka(RustSuite):
    crate, version, options = "rskafka", "0.6.0", ("--features", "full", "--tests")
    updates = {"rsasl": "2.3.1"}  # Rust 1.95 does not compile 2.2.0
    settings = {"num.partitions": "3", "auto.create.topics.enable": "false"}
    variables = {"TEST_INTEGRATION": "1", "TEST_BROKER_IMPL": "kafka", "KAFKA_CONNECT": "127.0.0.1:9092"}


class Librdkafka(Suite):
    """Version 2.15.1, whose sources and tests are part of Confluent's client for Node.js."""

    tools = ("npm", "g++", "java", "mvn")
    nodes = 3
    protocol, parallel = "classic", 1
    options: tuple[str, ...] = ("-Q",)  # quick mode, which skips many subtests
    settings = {
        "num.partitions": "4",
        "replica.selector.class": "org.apache.kafka.common.replica.RackAwareReplicaSelector",
        "group.share.min.record.lock.duration.ms": "1000",
        "group.consumer.assignment.interval.ms": "0",  # as before Kafka 4.3; with its default, 0045 also fails on Kafka
        "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "allow.everyone.if.no.acl.found": "true",
        # The controllers must be super users to elect a leader before they know the ACLs, and the tests' clients must not.
        "super.users": "User:node",
        "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:SASL_PLAINTEXT",
        "sasl.mechanism.controller.protocol": "PLAIN",
        "listener.name.controller.sasl.enabled.mechanisms": "PLAIN",
        "listener.name.controller.plain.sasl.jaas.config": "org.apache.kafka.common.security.plain.PlainLoginModule required "
        'username="node" password="test" user_node="test";',
    }
    pattern = r"^\| (?P<name>\d{4}_\S+) +\| +(?P<outcome>PASSED|FAILED) \|"
    # All that use a broker, except TLS and SASL (0097 0126 0135 0142) and known issues (0028 0047).
    tests = """0001 0002 0003 0005 0007 0008 0011 0012 0013 0014 0015 0016 0017 0018 0019 0020 0021 0022 0026 0029 0030 0031 0033
        0034 0035 0036 0038 0039 0040 0041 0042 0044 0045 0048 0049 0050 0051 0054 0055 0056 0057 0059 0060 0061 0063
        0064 0065 0067 0069 0070 0073 0075 0076 0077 0081 0082 0083 0084 0085 0086 0088 0089 0090 0091 0093 0094 0099
        0102 0103 0109 0110 0112 0113 0114 0115 0118 0119 0122 0123 0125 0127 0129 0130 0132 0137 0139 0140"""

    def prepare(self) -> None:
        self.folder = packages.npm_package("@confluentinc/kafka-javascript", "1.10.1") / "deps/librdkafka"
        install_kafka(KAFKA_VERSION)
        if not (self.folder / "Makefile.config").exists():
            packages.run("./configure", "--no-download", "--disable-optimization", "--disable-curl", "--disable-gssapi", cwd=self.folder)
        packages.run("make", f"-j{os.cpu_count()}", "libs", cwd=self.folder)
        packages.run("make", f"-j{os.cpu_count()}", "-C", "tests", "build", cwd=self.folder)

    def configure(self, node: Node) -> None:
        node.settings["broker.rack"] = f"RACK{node.id}"

    def run(self, cluster: Cluster, tests: Sequence[str]) -> Outcomes:
        for script, tool in (("kafka-topics.sh", "TopicCommand"), ("kafka-acls.sh", "AclCommand")):
            write_script(cluster.folder / "bin" / script, f'exec {java_command()} org.apache.kafka.tools.{tool} "$@"')
        conf = cluster.folder / "test.conf"
        conf.write_text(f"bootstrap.servers={cluster.bootstrap}\ntest.timeout.multiplier=5\n")
        variables = {"KAFKA_PATH": str(cluster.folder), "BROKERS": cluster.bootstrap, "RDKAFKA_TEST_CONF": str(conf)}
        variables |= {"LD_LIBRARY_PATH": f"{self.folder}/src:{self.folder}/src-cpp", "TEST_KAFKA_VERSION": KAFKA_VERSION}
        variables["TEST_CONSUMER_GROUP_PROTOCOL"] = self.protocol

        def run_one(test: str) -> list[tuple[str, str]]:
            """A test that fails often aborts the runner before it has printed the test's name."""
            outcomes = self.execute(["./test-runner", "-p1", "-L", *self.options], self.folder / "tests", TESTS=test, **variables)
            return [(name if name.startswith(test) else f"{test}: {name}", outcome) for name, outcome in outcomes]

        with ThreadPoolExecutor(self.parallel) as pool:
            for outcomes in pool.map(run_one, tests or self.tests.split()):
                yield from outcomes


class LibrdkafkaConsumer(Librdkafka):
    """The tests that join a group or commit offsets, with the consumer protocol (KIP-848). They mostly wait."""

    protocol, parallel = "consumer", 6
    options: tuple[str, ...] = ()
    tests = """0113 0081 0045 0102 0089 0018 0019 0020 0022 0026 0029 0030 0031 0033 0034 0040 0042 0049 0050 0051 0056 0060 0061
        0065 0067 0069 0070 0073 0083 0091 0093 0099 0103 0109 0112 0118 0119 0122 0127 0129 0130 0137 0140"""


class LibrdkafkaTopics(LibrdkafkaConsumer):
    """The tests of topics that are missing, deleted or created again. They need brokers that create none by themselves."""

    options, tests = ("-s", "noautocreate"), "0045 0107 0111"
    settings = LibrdkafkaConsumer.settings | {"auto.create.topics.enable": "false"}


class LibrdkafkaShare(Librdkafka):
    parallel, options = 14, ()
    tests = "0170 0171 0172 0173 0174 0175 0176 0177 0178 0179 0180 0181 0184 0185"


class KafkaTools(Suite):
    """Each test starts the nodes that it needs: see kafka.sh."""

    tools = ("java", "javac", "mvn")
    nodes = 0
    pattern = r"^(?P<name>.*) :: (?P<outcome>SUCCESSFUL|FAILED|ABORTED)$"
    classes = """ClusterToolTest DeleteRecordsCommandTest GetOffsetShellTest LeaderElectionCommandTest LogDirsCommandTest
        MetadataQuorumCommandTest TopicCommandTest reassign.ReassignPartitionsCommandTest"""

    def prepare(self) -> None:
        packages.run(TOP / "tests/suites/kafka.sh", "fetch")

    def run(self, cluster: Cluster, tests: Sequence[str]) -> Outcomes:
        for test in tests or [f"org.apache.kafka.tools.{name}" for name in self.classes.split()]:
            yield from self.execute([TOP / "tests/suites/kafka.sh", self.binary, test], TOP)


SUITES: dict[str, type[Suite]] = {
    "franz-go": FranzGo,
    "kafka-go": KafkaGo,
    "sarama": Sarama,
    "kafka-python": KafkaPython,
    "librdkafka": Librdkafka,
    "librdkafka-consumer": LibrdkafkaConsumer,
    "librdkafka-topics": LibrdkafkaTopics,
    "librdkafka-share": LibrdkafkaShare,
    "rskafka": Rskafka,
    "kafka": KafkaTools,
}
