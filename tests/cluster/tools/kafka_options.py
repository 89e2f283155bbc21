"""The commands take the options of Kafka's scripts, units, dates and environment variables."""

from __future__ import annotations

import json
import re
import shlex
import subprocess
import time

from tests.harness.checks import wait_until
from tests.harness.nodes import Cluster
from tests.harness.scenario import Tier, scenario

SMALL = {"ringmain.shards": "1", "offsets.topic.num.partitions": "1", "offsets.topic.replication.factor": "1"}
RESET = "consumer-groups --reset-offsets --group g --topic timed:0"
COLUMNS = " ".join(f"--property print.{name}=true" for name in ("key", "headers", "offset", "partition", "timestamp"))

# The command, its input, its exit code, and a pattern for its standard output followed by its standard error.
STEPS = (
    ("topics --create --topic t --config retention.ms=7d", "", 0, "created t"),
    ("topics --create --topic t --if-not-exists", "", 0, r"\A\Z"),
    ("topics --create --topic wide --replication-factor 3", "", 1, "only 1 is running. Use --replication-factor 1"),
    ("console-producer --topic t --property parse.key=true --property null.marker=-", "a\t1\nb\t-\nc\n", 1, "line 3"),
    ("console-consumer --topic t --from-beginning --max-messages 2", "", 0, r"\A1\nnull\n\Z"),
    (f"consume --topic t --last 1 --exit {COLUMNS}", "", 0, r"\ACreateTime:\d+\tPartition:0\tOffset:1\tNO_HEADERS\tb\tnull\n\Z"),
    ("consume -t t -o -9 -e -f %k", "", 0, r"\Aab\Z"),
    ("configs --alter --topic t --add-config segment.bytes=1GiB,cleanup.policy=[compact,delete]", "", 0, "changed 2"),
    ("configs --describe --entity-type topics --entity-name t", "", 0, "(?s)compact,delete.*604800000.*1073741824"),
    ("topic alter absent --if-exists", "", 0, r"\A\Z"),
    ("topic alter absent t --if-exists --config retention.ms=8d", "", 0, "changed 1"),
    ("topic alter t --if-exists", "", 2, "needs --partitions, --replication-factor"),
    ("topic alter t --if-exists --replica-assignment 1", "", 2, "--replica-assignment needs --partitions"),
    ("topic alter t timed --if-exists --partitions 3", "", 2, "at most 1 argument"),
    ("topics --delete --if-exists --topic absent", "", 0, r"\A\Z"),
    ("topics --delete --if-exists --topic absent --topic t", "", 0, r"\Adeleted t\n\Z"),
    ("consume timed --timestamp 1d --exit", "", 0, r"\Anew\n\Z"),
    (f"{RESET} --by-duration P1D", "", 0, r"timed +0 +- +2\n.*without --execute"),
    (f"{RESET} --to-datetime 2020-01-01T01:00:00.000 --execute", "", 0, r"timed +0 +- +1\n\Z"),
    ("group reset-offsets g --to-timestamp 1577840400", "", 0, r"timed +0 +1 +0\n.*in 1970.*@1577840400"),
    ("group reset-offsets g --to-timestamp @1577840400", "", 0, r"timed +0 +0 +1\n\Z"),
    ("group reset-offsets g --topic timed: --to-latest", "", 1, "TOPIC:0,1,2"),
    *((f"topic delete-records timed --before-timestamp 20200101{'0' * zeros}", "", 1, "Use --all") for zeros in range(6, 12)),
    ("consume --topic timed --group g --consumer-property group.id=h --exit", "", 2, "only one value"),
    ("topic delete-records timed --before-timestamp 1d --json", "", 0, '"new_start": 2'),
    ("top --count 1 --interval 10ms --command-config /dev/null", "", 0, "node 1 "),
    ("topic list --command-config wrong.properties", "", 1, "bootstrap.servers: .*HOST:PORT"),
    ("comsume", "", 2, "Did you mean consume"),
    ("start --overide log.dirs=new", "", 2, "Did you mean --override"),
    ("start --describe --override log.retention.ms=7d --override log.segment.bytes=1GiB", "", 0, "(?s)604800000.*1073741824"),
    ("start --check --override log.retention.hours=90m", "", 2, "log.retention.hours"),
)


@scenario(Tier.CI, nodes="Rbc", settings=SMALL)
def commands_take_kafkas_options(cluster: Cluster) -> list[str]:
    environment = {"RINGMAIN_BOOTSTRAP": f"PLAINTEXT://{cluster.bootstrap}", "TZ": "JST-9"}
    (cluster.folder / "wrong.properties").write_text("bootstrap.servers=127.0.0.1:\n")
    cluster.create("timed", "--partitions", "2", "--config", "retention.ms=-1", replicas=1)
    times = {"midnight": 1577836800000, "one": 1577840400000, "new": int(time.time() * 1000)}
    records = "".join(json.dumps({"timestamp": ms, "value": value}) + "\n" for value, ms in times.items())
    cluster.run("produce", "timed", "--partition", "0", "--input", "json", "--keep-timestamp", text=records).check_returncode()

    def check(line: str, text: str, code: int, pattern: str) -> str:
        done = subprocess.run([cluster.binary, *shlex.split(line)], input=text, env=environment, cwd=cluster.folder,
                              capture_output=True, text=True, timeout=60)
        return "" if done.returncode == code and re.search(pattern, done.stdout + done.stderr) else f"not {pattern}: {done}"

    return [problem for step in STEPS if (problem := check(*step))]


# The client file, the options of consume, the values that it prints, and a part of its standard error.
CONSUMER_FILES = (
    ("isolation.level=read_committed", "--topic t --exit --command-config", "first", ""),
    ("isolation.level=read_committed ", "t --exit --consumer.config", "first", ""),
    ("isolation.level=read_committed", "--topic t --exit --isolation-level read_uncommitted --consumer.config", "first open", ""),
    ("isolation.level=read_committed", "t --exit --command-config", "first open", "--isolation committed"),
    ("isolation.level=read_uncommitted", "--topic t --exit --consumer.config", "first open", ""),
    ("group.id=g", "--topic t --exit --consumer.config", "first open", "--group g"),
    ("group.id=g\nauto.offset.reset=latest", "t --exit --command-config", "first open", ""),
    ("", "-C -t t -e --command-config", "first", ""),
    ("auto.offset.reset=earliest", "--topic t --end --exit --consumer.config", "", ""),
    ("auto.offset.reset=none", "--topic t --max-messages 0 --consumer.config", "", "--beginning"),
    ("auto.offset.reset=earliest", "--topic t --max-messages 1 --consumer.config", "first", ""),
    ("auto.offset.reset=earliest", "--topic t --group g --max-messages 1 --consumer.config", "first", ""),
)
QUICK = {"group.initial.rebalance.delay.ms": "0"} | {
    f"transaction.state.log.{key}": "1" for key in ("num.partitions", "replication.factor", "min.isr")
}


@scenario(Tier.CI, nodes="Rbc", settings=SMALL | QUICK)
def a_consumers_file_is_applied_or_gets_a_warning(cluster: Cluster) -> list[str]:
    cluster.create("t", "--partitions", "1", replicas=1)
    cluster.run("produce", "t", text="first\n").check_returncode()
    path = cluster.folder / "consumer.properties"

    def check(properties: str, options: str, values: str, warning: str) -> str:
        path.write_text(properties)
        done = cluster.run("consume", *options.split(), str(path))
        is_right = done.stdout.split() == values.split() and (warning in done.stderr if warning else "Warning" not in done.stderr)
        return "" if is_right else f"{properties}: {done}"

    command = [cluster.binary, "produce", "t", "-b", cluster.bootstrap, "--transactional-id", "open"]
    with subprocess.Popen(command, stdin=subprocess.PIPE, text=True) as producer:
        print("open", file=producer.stdin, flush=True)
        wait_until(lambda: "open" in cluster.run("consume", "t", "--exit").stdout, "the transaction has a record")
        return [problem for row in CONSUMER_FILES if (problem := check(*row))]
