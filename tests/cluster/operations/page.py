"""The steps of docs/clusters.md as they are written there, with loopback addresses in place of host names."""

from __future__ import annotations

import json
import re
import subprocess
from collections.abc import Callable
from typing import Any

from tests.harness.manual import code_block_with
from tests.harness.nodes import Cluster, wait_for
from tests.harness.scenario import Tier, scenario


class Page:
    def __init__(self, cluster: Cluster) -> None:
        self.cluster, self.binary, self.folder, self.net = cluster, cluster.binary, cluster.folder, cluster.net
        self.hosts = ",".join(node.host for node in cluster.nodes[:3])
        self.problems: list[str] = []
        cluster.settings = {"ringmain.shards": "1"}

    def start(self, number: int, *options: str) -> None:
        self.cluster.node(number).use_options(*options)
        self.cluster.node(number).launch()

    def stop(self, number: int) -> None:
        self.check(f"node {number} stops", self.cluster.node(number).stop())

    def run(self, *words: str, text: str | None = None) -> subprocess.CompletedProcess[str]:
        return subprocess.run(
            [self.binary, *words, "--bootstrap", f"{self.net}.1:9092"], input=text, capture_output=True, text=True, timeout=120
        )

    def state(self) -> Any:
        done = self.run("cluster", "describe", "--json", "--timeout", "3000")
        return json.loads(done.stdout) if done.stdout.strip() else {"brokers": [], "under_replicated": [0], "offline": [0]}

    def is_whole(self, count: int) -> bool:
        """Nothing lacks replicas."""
        state = self.state()
        up = [b for b in state["brokers"] if b["state"] == "up"]
        return len(up) == count and not state["under_replicated"] and not state["offline"]

    def check(self, what: str, good: bool, detail: object = "") -> None:
        if not good:
            self.problems.append(f"not true: {what} {detail}")

    def eventually(self, what: str, condition: Callable[[], bool], detail: object = "") -> None:
        """Node 1 may apply a change after the command that made it has ended."""
        self.check(what, wait_for(condition, 60, 0.1), detail)

    def replicas_of(self, broker: int) -> int:
        return next((b["replicas"] for b in self.state()["brokers"] if b["id"] == broker), -1)

    def voters(self) -> dict[int, str]:
        """Directories of those that are up."""
        said = self.run("cluster", "voters", "--json", "--timeout", "3000").stdout
        nodes = json.loads(said)["nodes"] if said else []
        return {n["id"]: n["directory_id"] for n in nodes if n["role"] != "observer" and n["state"] == "up"}

    def refuses(self, command: str, why: str) -> None:
        done = self.run("cluster", *command.split())
        self.check(f"{command} is refused", done.returncode != 0 and why in done.stderr, done)


def three_machines(page: Page) -> None:
    for number in (1, 2, 3):
        page.start(number, "--cluster", page.hosts)
    page.check("three machines come together", wait_for(lambda: page.is_whole(3), 60, 0.3), page.state())
    page.run("topic", "create", "orders", "--partitions", "8")
    page.run("topic", "create", "notes", "--partitions", "8", "--replication-factor", "2")
    done = page.run("produce", "orders", text="".join(f"{i}\n" for i in range(5000)))
    page.check("a topic takes records", done.returncode == 0, done.stderr)
    page.eventually("it has three replicas", lambda: page.run("topic", "describe", "orders").stdout.count(",") >= 32)


def add_and_take_away(page: Page) -> None:
    page.check("a broker that is not there is not added", "--join" in page.run("cluster", "add", "4").stderr)
    page.start(4, "--join", f"{page.net}.1:9092")
    page.check("a broker joins", wait_for(lambda: page.is_whole(4), 60, 0.3), page.state())
    shown = page.run("cluster", "add", "4")
    page.check("a plan is shown", "--execute" in shown.stdout and page.replicas_of(4) == 0, shown)
    done = page.run("cluster", "add", "4", "--execute", "--throttle", "50")
    page.eventually("it gets its share", lambda: done.returncode == 0 and page.replicas_of(4) >= 8, (done, page.replicas_of(4)))
    done = page.run("cluster", "drain", "4", "--execute")
    page.eventually("it is emptied", lambda: done.returncode == 0 and page.replicas_of(4) == 0, (done, page.replicas_of(4)))
    page.stop(4)
    page.check("it is fenced", wait_for(lambda: page.is_whole(3), 60), page.state())
    done = page.run("cluster", "remove", "4")
    page.check("it is removed", done.returncode == 0 and wait_for(lambda: page.replicas_of(4) == -1, 60), done)


def replace_and_upgrade(page: Page) -> None:
    page.stop(2)
    page.cluster.node(2).lose_disk()
    page.start(2, "--cluster", page.hosts)
    page.check("an empty disk is filled", wait_for(lambda: page.is_whole(3), 60, 0.3), page.state())
    for number in (3, 2, 1):
        page.stop(number)
        page.start(number, "--cluster", page.hosts)
        page.check(f"node {number} is upgraded", wait_for(lambda: page.is_whole(3), 60, 0.3), page.state())
    done = page.run("consume", "orders", "--exit")
    page.check("all records are there", len(done.stdout.split()) == 5000, done.stderr)


def make_voters_dynamic(page: Page) -> None:
    page.refuses("remove-voter 3", "upgrade-voters")
    page.check("voters become dynamic", wait_for(lambda: page.run("cluster", "upgrade-voters").returncode == 0, 20, 1))
    page.eventually("all voters are up", lambda: sorted(page.voters()) == [1, 2, 3])
    old = page.voters().get(2)
    page.stop(2)
    page.cluster.node(2).lose_disk()
    wait_for(lambda: sorted(page.voters()) == [1, 3], 20, 0.3)
    page.refuses("remove-voter 3", "no majority")

    def top() -> str:
        return page.run("top", "--metrics", f"{page.net}.1:9404", "--count", "1", "--interval", "100").stdout

    page.eventually("top shows what is missing",
                    lambda: "brokers 2, fenced 1" in (shown := top()) and bool(re.search("under-replicated [1-9]", shown)), top())
    page.start(2, "--cluster", page.hosts)
    page.check("an empty disk is a new voter", wait_for(lambda: page.voters().get(2, old) != old and page.is_whole(3), 60, 0.3))


def add_and_remove_a_controller(page: Page) -> None:
    page.refuses(f"add-voter 5 {page.net}.5:9093", "start it first")
    page.refuses(f"add-voter 2 {page.net}.2:9093", "already")
    page.refuses("add-voter 5 nowhere", "HOST:PORT")
    page.refuses("remove-voter 5", "not a voter")
    path = page.folder / "controller.properties"
    written = code_block_with("docs/clusters.md", "properties", "process.roles=controller")
    path.write_text(written.replace("kafka", f"{page.net}.").replace("/srv/ringmain-data", str(page.cluster.node(5).data)))
    words = ["format", "-t", page.state()["cluster_id"], "-c", str(path), "--no-initial-controllers"]
    subprocess.run([page.binary, *words], check=True, stdout=subprocess.DEVNULL)
    page.start(5, str(path))
    wait_for(lambda: page.run("cluster", "add-voter", "5", f"{page.net}.5:9093").returncode == 0, 20, 1)
    page.eventually("a controller is added", lambda: sorted(page.voters()) == [1, 2, 3, 5], page.voters())
    page.stop(5)
    done = page.run("cluster", "remove-voter", "5")
    page.eventually("it is removed", lambda: done.returncode == 0 and sorted((page.state().get("quorum") or {}).get("voters", [])) == [1, 2, 3], done)
    page.check("remove-voter warns of auto-join", "auto.join" in done.stderr, done)


@scenario(Tier.CI, nodes="Rbc,Rbc,Rbc,Rb,Rc", start=False)
def steps_of_the_cluster_manual(cluster: Cluster) -> list[str]:
    page = Page(cluster)
    three_machines(page)
    add_and_take_away(page)
    replace_and_upgrade(page)
    make_voters_dynamic(page)
    add_and_remove_a_controller(page)
    return page.problems
