"""The first steps of README and of the guides work one after the other on one broker, as the pages print them.

The two scenarios take the pages in opposite orders, so each page runs both before and after every other one. They have their own
loopback interface, so the broker and the gateway can use their default ports."""

from __future__ import annotations

import os
import re
import shlex
import subprocess
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

from tests.harness.checks import PATIENCE, wait_until
from tests.harness.manual import code_blocks
from tests.harness.nodes import Cluster, end_with_parent
from tests.harness.requirements import succeeds
from tests.harness.scenario import Need, Tier, scenario

NEEDS = [Need.NAMESPACES, Need.KCAT, Need.CURL, Need.JQ]
SETTINGS = {  # these only save time
    "ringmain.shards": "1",
    "offsets.topic.num.partitions": "1",
    "share.coordinator.state.topic.num.partitions": "1",
    "group.share.assignment.interval.ms": "0",
    "group.share.heartbeat.interval.ms": "100",
    "group.share.min.heartbeat.interval.ms": "100",
}


@dataclass(frozen=True)
class Guide:
    page: str
    marker: str  # the first steps are the shell blocks with this text, usually the name of their topic
    output: Sequence[str]  # what they print in this order, among other text

    def script(self) -> str:
        """Without the blocks that need a container engine."""
        return "".join(block for block in code_blocks(self.page, "sh") if self.marker in block and "docker " not in block)


CLICKS = ['"home"', '"cart"', '"help"']
GUIDES = [
    Guide("README.md", "greetings", ["hello\nhello\nhello\n", '"value":"hello"', '"value":"hello"']),
    Guide("docs/administration.md", "invoices", ["invoices", "paid\n", "billing"]),
    Guide("docs/sql.md", "sales", ['{"city":"Lima","n":1,"total":35.5}\n{"city":"Oslo","n":2,"total":200}\n']),
    Guide("docs/rest.md", "clicks", ['"offset":1', '"error_code":200', *CLICKS, *CLICKS, '"value_schema_id"', '"value":3']),
    Guide("docs/schema-registry.md", "payments", ['{"cents":250}\n', '{"total":350}\n']),
    Guide("docs/groups.md", "jobs", ["1\n2\n3\n4\n5\n6\n", "workers", "7\n7 ", "__dlq.errors.topic"]),
    Guide("docs/stream-processing.md", "orders", ["orders", "totals"]),
]
SUBJECTS = Guide("docs/schema-registry.md", "/subjects", ['["clicks-total-value","payments-value"]'])


def arguments_of(page: str, command: str) -> list[str]:
    """What follows `ringmain` in the page's first block that starts with this command."""
    return shlex.split(next(block for block in code_blocks(page, "sh") if block.startswith(f"ringmain {command}")))[1:]


def start_servers(cluster: Cluster, broker_options: Sequence[str]) -> None:
    node = cluster.node(1)
    node.host = "127.0.0.1"
    node.use_options(*broker_options)
    cluster.start()
    with (cluster.folder / "gateway.log").open("w") as log:
        command = [cluster.binary, *arguments_of("docs/rest.md", "rest")]
        cluster.loads.append(subprocess.Popen(command, stdout=log, stderr=log, text=True, preexec_fn=end_with_parent))
    wait_until(lambda: succeeds("curl", "--fail", "--noproxy", "*", "localhost:8082/ready"), "the gateway is ready")


def follow(cluster: Cluster, guides: Sequence[Guide]) -> list[str]:
    build = cluster.folder / "build"
    build.mkdir()
    (build / "ringmain").symlink_to(Path(cluster.binary).resolve())
    (cluster.folder / ".curlrc").write_text("fail-with-body\n")  # otherwise curl succeeds with any status
    environment = {"PATH": f"{build}:{os.environ['PATH']}", "HOME": str(cluster.folder)}
    problems = []
    for guide in guides:
        done = subprocess.run(["bash", "-exo", "pipefail", "-c", guide.script()], cwd=cluster.folder, env=environment, input="",
                              capture_output=True, text=True, timeout=PATIENCE)
        if done.returncode != 0:
            problems.append(f"{guide.page}: a command fails: {done.stderr[-600:]} {done.stdout[-300:]}")
        elif not re.search(".*".join(map(re.escape, guide.output)), done.stdout, re.S):
            problems.append(f"{guide.page}: expected {guide.output}, found {done.stdout!r}")
    return problems


@scenario(Tier.CI, nodes="Rbc", needs=NEEDS, settings=SETTINGS, start=False)
def first_steps_work_on_the_broker_of_the_readme(cluster: Cluster) -> list[str]:
    start_servers(cluster, [])
    return follow(cluster, GUIDES)


@scenario(Tier.CI, nodes="Rbc", needs=NEEDS, settings=SETTINGS, start=False)
def first_steps_work_in_reverse_order_with_a_registry_listener(cluster: Cluster) -> list[str]:
    start_servers(cluster, arguments_of("docs/schema-registry.md", "start")[1:])
    return follow(cluster, [*reversed(GUIDES), SUBJECTS])
