"""The balancer in the commands, the metrics and the console."""

from __future__ import annotations

import json

from tests.harness import balancer
from tests.harness.balancer import OFF, ON, THROTTLE, fill, wait_for_cluster, wait_for_moves, wait_for_state
from tests.harness.browser import Browser
from tests.harness.checks import must, require, require_equal, wait_until
from tests.harness.monitoring import metrics, open_metrics_ports, url_of
from tests.harness.nodes import STABLE_LEADERS, Cluster
from tests.harness.scenario import Need, Tier, scenario
from tests.harness.secure import secure


def wait_for_output(cluster: Cluster, command: str, code: int, *texts: str) -> None:
    def matches(_: object) -> bool:
        done = cluster.run(*command.split())
        return done.returncode == code and all(text in done.stdout + done.stderr for text in texts)

    wait_for_cluster(cluster, f"`{command}` exits with {code} and prints {texts}", matches)


@scenario(Tier.CI, nodes="Rc,Rb,Rb", start=False, settings=OFF | STABLE_LEADERS | {THROTTLE: "20000"})
def the_balancer_is_tried_switched_on_watched_and_switched_off(cluster: Cluster) -> list[str]:
    open_metrics_ports(cluster)
    cluster.node(3).settings["ringmain.metrics.enable"] = "false"
    cluster.start()
    fill(cluster, "orders", [2], 4, 1000)
    require(cluster.wait_on_every_broker(lambda: cluster.run("cluster", "balancer").stdout == "Balancer: off\n"), "each broker reports")
    for words in (["of"], ["on", "off"], ["off", "--dry-run"]):
        require_equal(f"the exit code of {words}", cluster.run("cluster", "balancer", *words).returncode, 2)
    wait_for_output(cluster, "cluster balancer on --dry-run", 0, "0 running, 2 planned, 2.0 MB", "new_broker", "changed nothing",
                    "Expected duration: ")
    wait_until(lambda: [(move["topic"], move["from"], move["to"], move["bytes"] // 100_000, move["running"])
                        for move in json.loads(cluster.run("cluster", "balancer", "--dry-run", "--json").stdout).get("moves", [])]
               == [("orders", 2, 3, 10, False)] * 2, "the plan is in JSON")
    wait_for_state(cluster, "off")
    require_equal("the gauge while it is off", metrics(cluster.node(2))["ringmain_balancer_enabled"], 0)
    require_equal("moves of a dry run", balancer.logged(cluster, "started a move"), [])

    must(cluster, "cluster", "balancer", "on")
    require_equal("the reporting node", wait_for_moves(cluster)["controller"], 1)
    wait_for_cluster(cluster, "the remaining bytes fall", lambda seen: 0 < seen["balancer"].get("remaining_bytes", 0) < 2_000_000)
    wait_for_output(cluster, "cluster describe", 0, "Balancer: in_progress", "MB left to copy", "Expected end: in ", "new_broker")
    gauges = [f"ringmain_balancer_{name}" for name in ("state", "running_moves", "remaining_bytes", "remaining_seconds")]
    wait_until(lambda: all(map(metrics(cluster.node(1)).get, gauges)), "the controller exports the progress")
    require_equal("the state on a broker", metrics(cluster.node(2))["ringmain_balancer_state"], 0)
    wait_until(lambda: metrics(cluster.node(2))["ringmain_balancer_enabled"] == 1, "a broker exports that it is enabled")

    require(must(cluster, "cluster", "balancer", "off").startswith("Balancer: off"), "it is off at once")
    wait_for_cluster(cluster, "the moves are canceled", lambda seen: not seen["moving"] and seen["brokers"][1]["replicas"] == 0)
    balancer.wait_for_throttles(cluster, "orders", {})
    return [f"node {node.id} did not stop" for node in reversed(cluster.nodes) if not node.stop()]


@scenario(Tier.CI, nodes="Rbc,Rb,Rb", start=False, settings=ON)
def three_replicas_on_two_brokers_stall_the_balancer(cluster: Cluster) -> list[str]:
    open_metrics_ports(cluster)
    cluster.start()
    cluster.assign("orders", [1, 2, 3])
    must(cluster, "produce", "orders", text="x\n")
    cluster.node(3).kill()
    problem = next(each for each in wait_for_state(cluster, "stalled", "too_few_brokers")["problems"] if each["stalls"])
    require(problem["topic"] == "orders" and "broker" in problem["advice"], f"there is advice in {problem}")
    wait_for_output(cluster, "cluster balancer", 1, problem["message"], problem["advice"], "orders-0")
    wait_for_output(cluster, "cluster describe", 0, problem["advice"], "Warning: The balancer is stalled.")
    wait_for_output(cluster, "cluster remove 3", 1, "Wait until the balancer has replaced them")
    wait_until(lambda: metrics(cluster.node(1)).get("ringmain_balancer_state") == 5, "the state is the one of the alert rule")
    balancer.join(cluster)
    balancer.wait_for_replicas(cluster, {3: 0, 4: 1})
    wait_for_output(cluster, "cluster remove 3", 0, "was removed")
    return []


@scenario(Tier.CI, nodes="Rc,Rb,Rb", start=False, settings=OFF | STABLE_LEADERS | {"ringmain.metrics.enable": "false"})
def a_secured_cluster_balances_and_applies_acls_to_the_status(cluster: Cluster) -> list[str]:
    security = secure(cluster, brokers="SASL_SSL/PLAIN", controllers="SSL")
    cluster.start()
    cluster.assign("salaries", [2], partitions=4)
    for index in range(4):
        must(cluster, "produce", "salaries", "--partition", str(index), text="x" * 100_000)
    alice = security.client("alice")
    for word in ("status", "--dry-run", "on"):
        done = security.run(alice, "cluster", "balancer", word)
        require(done.returncode == 1 and "CLUSTER_AUTHORIZATION_FAILED" in done.stderr, f"{word} is refused: {done}")
    must(cluster, "acl", "add", "--allow-principal", "User:alice", "--operation", "describe", "--cluster")
    wait_until(lambda: "(hidden)" in security.run(alice, "cluster", "balancer", "--dry-run").stdout, "alice sees a plan")
    require("salaries" not in security.run(alice, "cluster", "balancer", "--dry-run", "--json").stdout, "the topic is hidden")
    require_equal("alice's attempt to switch it on", security.run(alice, "cluster", "balancer", "on").returncode, 1)
    wait_for_output(cluster, "cluster balancer --dry-run", 0, "salaries-", "Balancer: off")
    must(cluster, "cluster", "balancer", "on")
    balancer.wait_for_replicas(cluster, {2: 2, 3: 2})
    controller = cluster.node(1)
    require("no such listener" not in controller.log(), "the controller accepts the keys of the inter-broker listener")
    controller.stop()
    controller.settings["listener.name.broker.ssl.truststore.location"] = str(cluster.folder / "missing")
    controller.start()
    wait_for_output(cluster, "cluster balancer --dry-run", 1, "could not be measured")
    require("this controller cannot connect to brokers" in controller.log() and controller.stop(), "it says why, and stops cleanly")
    return security.leaks()


@scenario(Tier.CI, needs=[Need.CHROMIUM], nodes="Rc,Rb,Rb,Rb", start=False, settings=OFF | {THROTTLE: "50000"})
def the_console_shows_the_plan_the_progress_and_a_stall(cluster: Cluster) -> list[str]:
    open_metrics_ports(cluster)
    url = url_of(cluster.node(2))
    with Browser() as browser:
        cluster.start()
        fill(cluster, "orders", [2], 6, 3000)
        fill(cluster, "payments", [2, 3, 4], 1, 10)
        browser.open(f"{url}#/balancer")
        browser.wait_for_text("The balancer is off.")
        wait_for_output(cluster, "cluster balancer --dry-run", 0, "orders-")
        browser.click("button", "Plan now")
        browser.wait_for_text("and copies 12.1 MB", "orders-", "Planned")
        must(cluster, "cluster", "balancer", "on")
        browser.wait_for_text("In progress", "\tRunning\t", "Left to copy", "Expected end", "\nat ", "on node 1")
        cluster.node(4).kill()
        browser.wait_for_text("Stalled", "payments-0")
        browser.resize(360, 740)
        require(not browser.evaluate("document.documentElement.scrollWidth > innerWidth"), "the page fits a phone")
        browser.open(url)
        browser.wait_for_text("The balancer is stalled.")
        return browser.errors
