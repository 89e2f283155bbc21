"""What users of rpk and of Kafka's scripts type after reading their quick starts."""

from __future__ import annotations

import json
import shlex
import subprocess

from tests.cluster.tools.admin_commands import SMALL
from tests.harness.nodes import Cluster
from tests.harness.scenario import Tier, scenario

# A command line, its input, and a part of its output. A line that ends with a newline is the whole output.
RPK = (
    ("cluster info", "", "active controller 1"),
    ("cluster health --format json", "", '"brokers"'),
    ("topic create -c cleanup.policy=delete -r 1 -p 2 chat --dry", "", "would create chat, 2 partitions"),
    ("topic create chat --partitions 2 --replicas 1 --topic-config retention.ms=86400000", "", "created chat, 2 partitions"),
    ("topic ls -i", "", "chat"),
    ("topic alter-config chat --set segment.ms=1d --delete retention.ms --no-confirm", "", "chat"),
    ("topic describe chat -p", "", "configs    segment.ms=86400000"),
    ("topic produce chat -p 0 -z zstd --acks -1 -H trace=1", "a\nb\nc\nd\n", ""),
    ("topic consume chat --num 1", "", "a\n"),
    ("topic consume chat --offset 0:2", "", "a\nb\n"),
    ("topic consume chat -p 0 -o 1:3 -f '%o %v %h\\n'", "", "1 b trace=1\n2 c trace=1\n"),
    ("topic consume chat -n 1 -f json", "", '"offset"'),
    ("topic --timeout 9000 consume chat -o :1", "", "a\n"),
    ("topic consume chat --partitions 0 -o 3:99", "", "d\n"),
    ("topic consume chat -o :end --read-committed", "", "a\nb\nc\nd\n"),
    ("topic consume chat -o start -n 2", "", "a\nb\n"),
    ("topic consume chat --offset -1 -n 1", "", "d\n"),
    ("topic consume chat -o @-1h -n 1", "", "a\n"),
    ("topic consume chat -o @1622505600 -n 1", "", "a\n"),
    ("topic consume chat -o @1622505600000 -n 1", "", "a\n"),
    ("topic consume chat -g readers -n 3", "", "a\nb\nc\n"),
    ("group ls -s Empty,Stable", "", "readers"),
    ("group describe readers -c", "", "chat"),
    ("group seek readers --to start --topics chat", "", "chat"),
    ("topic consume chat --group readers -n 1", "", "a\n"),
    ("topic produce chat -p 1 -k user", "e\n", ""),
    ("topic consume chat -p 1 -n 1 -f '%k %v\\n'", "", "user e\n"),
    ("consume -t chat -p 1 -o s@0 -o e@4000000000000 -e", "", "e\n"),
    ("group offset-delete readers -t chat:1", "", ""),
    ("group delete readers", "", "readers"),
    ("cluster logdirs describe --topics chat", "", "chat"),
    ("cluster txn list", "", ""),
    ("security user ls", "", ""),
    ("topic delete chat", "", "deleted chat\n"),
)
KAFKA = (
    ("topics --create --topic events", "", "created events"),
    ("topics --describe --topic events", "", "events"),
    ("console-producer --topic events", "first\nsecond\n", ""),
    ("console-consumer --topic events --from-beginning --max-messages 2", "", "first\nsecond\n"),
)
# In rpk these mean something else, or ask for confirmation. Each has a part of its advice.
REFUSED = (
    ("topic add-partitions events --num 2", "--partitions N"),
    ("topic trim-prefix events --offset 1", "delete-records"),
    ("topic delete -r '.*'", "exact names"),
    ("topic describe events -c", "config describe"),
    ("topic produce events -H trace:1", "--header"),
    ("topic consume events -o 2:1", "from 2 to"),
    ("group describe readers -t", "group lag"),
    ("cluster logdirs describe --topics a,b", "one topic"),
    ("group seek readers --to 1622505600", "--to-timestamp"),
    ("security acl create --deny-principal User:a --operation read --group a,b", "repeat an option"),
    ("security acl delete --topic events", "--dry-run"),
    ("topic list -X pass=secret", "profile"),
)


@scenario(Tier.CI, nodes="Rbc", settings=SMALL | {"group.initial.rebalance.delay.ms": "0"})
def quick_starts_of_rpk_and_kafka_work(cluster: Cluster) -> list[str]:
    def run(line: str, text: str = "") -> subprocess.CompletedProcess[str]:
        return subprocess.run([cluster.binary, *shlex.split(line)], input=text, capture_output=True, text=True, timeout=60)

    address, problems = cluster.bootstrap, []
    forms = ("{} -X brokers=" + address, "--brokers " + address + " {}", "-X brokers=" + address + " {}")
    lines = [(forms[index % len(forms)].format(line), text, wanted) for index, (line, text, wanted) in enumerate(RPK)]
    for line, text, wanted in lines + [(f"{line} --bootstrap-server {address}", text, wanted) for line, text, wanted in KAFKA]:
        done = run(line, text)
        if done.returncode != 0 or not (done.stdout == wanted if wanted.endswith("\n") else wanted in done.stdout):
            problems.append(f"`{line}` should print {wanted!r}: {done}")
    for line, advice in REFUSED:
        done = run(f"{line} --brokers {address}")
        if done.returncode != 2 or advice not in done.stderr.partition("\n")[0] or "secret" in done.stderr:
            problems.append(f"`{line}` should be refused with {advice!r}: {done}")
    if "events" not in json.loads(run(f"topic list --format json --brokers {address}").stdout):
        problems.append("a refused command has deleted the topic")
    return problems
