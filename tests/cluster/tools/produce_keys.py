"""The keys of `ringmain produce`, and the partitions that they select."""

from __future__ import annotations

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
