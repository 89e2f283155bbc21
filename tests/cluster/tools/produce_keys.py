"""The keys of `ringmain produce`, and the partitions that they select."""

from __future__ import annotations

import json
import random
import subprocess

from tests.harness import sql
from tests.harness.checks import PATIENCE, must, require, require_equal
from tests.harness.nodes import Cluster
from tests.harness.requirements import Need
from tests.harness.scenario import Tier, scenario

HASHES = ("murmur2", "consistent", "fnv1a")


def partitions(cluster: Cluster, writer: str) -> dict[str, int]:
    """By the value of each record that has this writer in its header."""
    rows = [line.split() for line in must(cluster, "consume", "t", "--exit", "--format", "%h %v %p\\n").splitlines()]
    return {value: int(partition) for header, value, partition in rows if header == f"by={writer}"}


@scenario(Tier.CI, needs=[Need.KCAT], nodes="Rbc", settings=sql.ONE_BROKER)
def produce_chooses_the_partitions_of_librdkafka(cluster: Cluster) -> list[str]:
    sql.create(cluster, "t", 7)
    rng = random.Random(1)
    keyed = "".join("".join(rng.choices("abz019é注", k=rng.randrange(1, 20))) + f":{number}\n" for number in range(200))
    spread = {"murmur2_random": ["null"], "consistent_random": ["null", "empty"], "fnv1a_random": ["null"]}
    for name in (*HASHES, *spread):
        kcat = ["kcat", "-P", "-b", cluster.bootstrap, "-t", "t", "-X", f"partitioner={name}", "-H", f"by=kcat-{name}"]
        for options, text in ((["-K", ":"], keyed + "null\n"), (["-k", ""], "empty\n")):
            subprocess.run([*kcat, *options], input=text, text=True, check=True, timeout=PATIENCE)
        choice = [] if name == "murmur2_random" else ["--partitioner", name]
        must(cluster, "produce", "t", "--key-separator", ":", "--header", f"by={name}", *choice, text=keyed + "null\n:empty\n")
        ours, theirs = partitions(cluster, name), partitions(cluster, f"kcat-{name}")
        require_equal("the number of records", len(ours), 202)
        for value in spread.get(name, []):
            del ours[value], theirs[value]
        require_equal(name, ours, theirs)
    for options in (["--partitioner", "sticky"], ["--partitioner", "random", "--partition", "0"]):
        done = cluster.run("produce", "t", *options, text="")
        require(done.returncode == 2 and "--partitioner" in done.stderr, f"{options} is refused: {done}")
    return []


@scenario(Tier.CI, nodes="Rbc", settings=sql.ONE_BROKER)
def produce_gives_a_fixed_key_to_lines_without_one(cluster: Cluster) -> list[str]:
    sql.create(cluster, "t", 7)
    must(cluster, "produce", "t", "--key", "k", text="a\nb\n")
    done = cluster.run("produce", "t", "-k", "k", "--key-separator", ":", text="c\nown:d\n")
    require_equal("the exit code and the warnings", (done.returncode, done.stderr), (0, ""))
    must(cluster, "produce", "t", "--key-separator", ":", "--null", "-", text="k:-\n")
    must(cluster, "produce", "t", "--key", "", text="e\n")
    records = [json.loads(line) for line in must(cluster, "consume", "t", "--exit", "--json").splitlines()]
    require_equal("the keys", {each["value"]: each["key"] for each in records}, {"a": "k", "b": "k", "c": "k", "d": "own", None: "k", "e": ""})
    require_equal("the partitions of one key", len({each["partition"] for each in records if each["key"] == "k"}), 1)
    require_equal("with --input json", cluster.run("produce", "t", "--key", "k", "--input", "json", text="").returncode, 2)

    sql.create(cluster, "typed")
    for subject, schema in (("typed-key", '"string"'), ("typed-value", '"int"')):
        must(cluster, "schema", "register", subject, "-", "--type", "avro", text=schema)
    must(cluster, "produce", "typed", "--key", "k", "--encode", text="1\n2\n")
    require_equal("encoded keys", must(cluster, "consume", "typed", "--exit", "--decode", "--format", "%k=%v "), '"k"=1 "k"=2 ')
    return []
