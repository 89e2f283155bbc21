"""What check, describe and verify report, and mistakes in the file and on the command line."""

from __future__ import annotations

import json

from tests.cluster.mirror.fixtures import create, mirror_scenario, require_match, states, wait_for_processes
from tests.harness.checks import difference, must, require, require_equal
from tests.harness.mirror import SETTING, Mirror, Report, prefixed, second_cluster
from tests.harness.nodes import Cluster
from tests.harness.scenario import Tier

SECRET = "file-Secret-4"
# The message must name the key. An empty value leaves it out.
BAD_VALUES = {
    "name": ("", "a/b", "two words", "n" * 101),
    "source.bootstrap.servers": ("",),
    "destination.bootstrap.servers": ("",),
    "source.security.protocol": ("TLS",),
    "mirror.topics.include": ("", "orders("),
    "mirror.topics.exclude": ("[a",),
    "mirror.groups.include": ("(",),
    "mirror.metadata.refresh.interval.ms": ("99", "-1", "soon", "9" * 30),
    "mirror.replication.throttled.rate": ("fast", "-5"),
    "mirror.acls": ("perhaps",),
    "mirror.follow.deletions": ("flase",),
    "mirror.follow.deletion": ("false",),
}


@mirror_scenario(Tier.CI, needs=[], start=False)
def a_bad_file_is_refused_with_its_key(source: Cluster) -> list[str]:
    destination, problems = second_cluster(source, start=False), []

    def expect_refusal(mirror: Mirror, what: str, named: str) -> None:
        for command in ("check", "run"):
            done = mirror.command(command)
            if done.returncode != 2 or named not in done.stderr or SECRET in mirror.printed:
                problems.append(f"{command} with {what} ends with {done.returncode}: {done.stderr[-300:]}")
                return

    for key, values in BAD_VALUES.items():
        for value in values:
            expect_refusal(Mirror(source, destination, {key: value}), f"{key}={value}", key.removeprefix("source."))
    login = {"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "PLAIN", "sasl.jaas.config": f'Module required password="{SECRET}'}
    expect_refusal(Mirror(source, destination, prefixed("source", login)), "an unclosed quote", "sasl.jaas.config")
    mirror = Mirror(source, destination)
    valid = mirror.file.read_bytes()
    for content in (b"", bytes(range(256)), valid + f"sorce.sasl.password={SECRET}".encode(), valid + SECRET.encode()):
        mirror.file.write_bytes(content)
        expect_refusal(mirror, f"a file that ends with {content[-30:]!r}", mirror.file.name)
    mirror.file.unlink()
    expect_refusal(mirror, "no file", mirror.file.name)
    return problems


@mirror_scenario(Tier.CI)
def check_and_describe_change_nothing(source: Cluster) -> list[str]:
    for topic in ("orders", "taken"):
        create(source, topic)
    mirror = Mirror(source, second_cluster(source))
    require_equal("check", {key: value for key, value in mirror.report("check").items() if value}, {"topics": ["orders", "taken"]})
    described = mirror.report("describe", status=1)
    require_equal("describe", (described["processes"], states(described)), (0, {"orders-0": "pending", "taken-0": "pending"}))
    mirror.report("verify", status=1)
    mirror.report("promote", "--wait", "1", status=1)
    require_equal("the destination's topics", set(mirror.destination.query("topic", "list")) - {"__consumer_offsets"}, set())
    create(mirror.destination, "taken")
    checked = mirror.report("check", status=None)
    require_match("check of a topic that exists", checked["problems"] + checked["warnings"], "taken")
    require_match("check of one cluster on both sides", Mirror(source, source).report("check", status=1)["problems"], "same")
    mirror.start()
    mirror.wait_until_copied("orders")
    wait_for_processes(mirror, 1)
    for command in ("describe", "verify", "promote", "failover"):
        done = mirror.command(command, "odrers")
        require(done.returncode == 1 and "odrers" in done.stdout + done.stderr, f"{command} refuses a misspelled topic: {done}")
        require_equal(f"the exit status of {command} with an unknown option", mirror.command(command, "--quickly").returncode, 2)
    done = mirror.destination.run("mirror", "failover", "site-z")
    require(done.returncode == 1 and "site-z" in done.stdout + done.stderr, f"failover refuses a misspelled name: {done}")
    row = {"topic": "orders", "partition": 0, "state": "mirroring", "source_end": 10, "copy_end": 10, "lag": 0, "cause": None}
    expected = {"name": "site-a", "processes": 1, "problems": [], "warnings": [], "partitions": [row]}
    return difference("describe", mirror.report("describe", "orders"), expected)


@mirror_scenario(Tier.CI)
def verify_finds_a_difference_in_any_field(source: Cluster) -> list[str]:
    """Each partition but the last differs at offset 5. The clusters have other batches and codecs, which is no difference."""
    changes: list[Report] = [{"key": "K"}, {"value": None}, {"timestamp": 1001}, {"headers": [{"key": "h", "value": "v"}]}, {}]
    mirror = Mirror(source, second_cluster(source))

    def append(cluster: Cluster, count: int, fields: list[Report], codec: str) -> None:
        records = [{"partition": n, "key": "k", "value": "", "timestamp": 1000} | change for n, change in enumerate(fields)]
        options = ("--input", "json", "--keep-partition", "--keep-timestamp", "--compression", codec)
        must(cluster, "produce", "orders", *options, text="".join(f"{json.dumps(record)}\n" for record in records * count))

    for cluster in (source, mirror.destination):
        create(cluster, "orders", "retention.ms=-1", partitions=len(changes), count=0)
    same: list[Report] = [{}] * len(changes)
    append(source, 20, same, "none")
    for count, fields in ((5, same), (1, changes), (14, same)):
        append(mirror.destination, count, fields, "lz4")
    value = f"site-a/{source.id}/{source.query('topic', 'describe', 'orders')[0]['id']}"
    must(mirror.destination, "config", "alter", "topic", "orders", "--set", f"{SETTING}={value}")
    *different, equal = mirror.report("verify", status=1)["partitions"]
    for row in different:
        require_match(f"the cause of partition {row['partition']}", row["cause"], r"offset 5\b")
    return difference("the equal partition", (equal["partition"], equal["records"], equal["cause"]), (4, 20, None))
