"""A mirror's lag in the metrics and the console of the destination."""

from __future__ import annotations

import re

from tests.harness import axe
from tests.harness.browser import Browser
from tests.harness.checks import must, require, require_equal, wait_until
from tests.harness.mirror import ONE_NODE, Mirror, second_cluster
from tests.harness.monitoring import metrics, open_metrics_ports, url_of
from tests.harness.nodes import STABLE_LEADERS, TOP, Cluster
from tests.harness.scenario import Need, Tier, scenario

REPORT_SECONDS = 5  # of an idle process


def start_mirror(source: Cluster) -> Mirror:
    """Each broker of the destination leads one partition."""
    destination = second_cluster(source, "Rbc,Rb", STABLE_LEADERS | {"default.replication.factor": "2"}, start=False)
    open_metrics_ports(destination)
    destination.start()
    must(source, "topic", "create", "orders", "--partitions", "2")
    must(source, "produce", "orders", text="first\n")
    mirror = Mirror(source, destination)
    mirror.start()
    wait_until(lambda: lags(mirror, "records") == [0, 0], "each leader, and no follower, exports a lag of 0")
    return mirror


def values(mirror: Mirror, series: str) -> list[float]:
    return [value for node in mirror.destination.nodes for name, value in metrics(node).items() if re.fullmatch(series, name)]


def lags(mirror: Mirror, unit: str) -> list[float]:
    return values(mirror, rf'ringmain_mirror_lag_{unit}{{topic="orders",partition="[01]",mirror="site-a"}}')


def largest_lag_seconds(mirror: Mirror) -> float:
    return max(values(mirror, "ringmain_mirror_max_lag_seconds.*"))


@scenario(Tier.CI, nodes="Rbc", settings=ONE_NODE)
def the_lag_grows_without_a_process_and_ends_with_a_failover(source: Cluster) -> list[str]:
    mirror = start_mirror(source)
    for file in ("alerts.yml", "dashboard.json"):
        names = re.findall(r"ringmain_mirror_\w+", (TOP / "tuning/monitoring" / file).read_text())
        require(bool(names) and all(values(mirror, name + "{.*") for name in names), f"the metrics of {file} are exported: {names}")
    mirror.stop()
    wait_until(lambda: min(*lags(mirror, "seconds"), largest_lag_seconds(mirror)) > REPORT_SECONDS, "the lag grows")
    mirror.start()
    wait_until(lambda: max(*lags(mirror, "seconds"), largest_lag_seconds(mirror)) < REPORT_SECONDS, "the lag falls without new records")
    mirror.failover()
    wait_until(lambda: not values(mirror, "ringmain_mirror_lag_.*") and largest_lag_seconds(mirror) == 0, "a writable topic has no lag")
    return []


def stop_halfway(mirror: Mirror) -> None:
    mirror.stop()
    for partition in "01":
        must(mirror.source, "produce", "orders", "--partition", partition, text=("x" * 1000 + "\n") * 30000)
    mirror.configure({"mirror.replication.throttled.rate": "500000"})
    mirror.start()
    wait_until(lambda: min(lags(mirror, "records")) > 0, "both partitions lag")
    mirror.stop()


@scenario(Tier.ALL, needs=[Need.CHROMIUM, Need.NPM], nodes="Rbc", settings=ONE_NODE, prepare=axe.script)
def the_console_shows_the_lag_and_warns_of_a_dead_mirror(source: Cluster) -> list[str]:
    mirror = start_mirror(source)
    with Browser() as browser:
        browser.open(url_of(mirror.destination.node(1)))
        browser.wait_for_text("Mirrored topics", "orders\tsite-a\t0\t")
        require("The mirror site-a" not in browser.text(), "a healthy mirror causes no warning")
        stop_halfway(mirror)
        wait_until(lambda: largest_lag_seconds(mirror) > 60, "the lag exceeds the alert's threshold")
        records = lags(mirror, "records")
        require_equal("the lags", sorted(records), sorted(row["lag"] for row in mirror.describe()["partitions"]))
        browser.wait_for_text("Degraded", "The mirror site-a is 1 min", f"orders\tsite-a\t{sum(records):,.0f}\t")
        problems = axe.violations(browser)
        browser.click("td a", "orders")
        browser.wait_for_text("Mirror lag", "Mirror is behind")
        browser.click(".tabs a", "Partitions")
        browser.wait_for_text("Mirroring", *(f"\t{lag:,.0f}\t" for lag in records))
        problems += axe.violations(browser)
        mirror.failover()
        wait_until(lambda: "Mirror" not in browser.text(), "the topic is shown as an ordinary one")
        browser.click("nav a", "Overview")
        wait_until(lambda: "Busiest topics" in (text := browser.text()) and not re.search("The mirror|Mirrored", text), "the warning ends")
        return problems + browser.errors
