"""From the program, the image, the chart and the values of 0.7 to those of today, and back."""

from __future__ import annotations

from tests.engines import kubernetes, programs
from tests.engines.release import CHART, Release, images, is_rolled_out
from tests.engines.scenario import scenario
from tests.engines.traffic import PARTITIONS, Relay, TimedLoad, step
from tests.harness.checks import require, require_equal
from tests.harness.nodes import TOP, Cluster
from tests.harness.programs import build_release
from tests.harness.requirements import Need

RELEASE_0_7 = "129ee32"


def upgrade_and_roll_back(cluster: kubernetes.Kubernetes, clients: Cluster) -> list[str]:
    old_tag, problems = cluster.load_release(RELEASE_0_7), list[str]()
    release = Release(cluster, clients, programs.source_of(RELEASE_0_7))
    release.install(image__tag=old_tag)
    release.log_in()
    require(RELEASE_0_7 in release.run("version"), "the pods run the program of 0.7")
    release.run("topic", "create", "numbers", f"--partitions={PARTITIONS}")
    release.run("acl", "add", "--allow-principal=User:app", "--operation=All", "--topic=numbers")
    declared = release.run("export", "topics", "users", "acls")
    load, relay = TimedLoad(clients, "orders"), Relay(clients, "numbers")

    def require_unchanged(tag: str) -> None:
        require(is_rolled_out(cluster), "helm has waited for all pods")
        require_equal("the images", images(cluster), [f"ringmain:{tag}"] * 3)
        require_equal("the topics, users and ACLs", release.run("export", "topics", "users", "acls"), declared)

    # With this option, Helm takes the defaults from the old chart, so today's templates get none of the newer values.
    with step("the upgrade with --reuse-values", problems, load.delays, relay.delays):
        cluster.helm("upgrade", "ringmain", CHART, "--reuse-values", "--set=image.tag=latest", "--wait", "--timeout=10m")
        require_unchanged("latest")
    with step("the rollback", problems, load.delays, relay.delays):
        release.roll_back()
        require_unchanged(old_tag)
    cluster.cache_names_for(1)
    with step("the upgrade with the files of 0.7", problems, load.delays, relay.delays):
        release.chart = TOP / CHART
        release.upgrade(image__tag="latest")
        require_unchanged("latest")
    relay.stop()
    return problems + load.stop()


@scenario("kubernetes", [Need.LIBRDKAFKA], seconds=2400, prepare=lambda: build_release(RELEASE_0_7))
def chart_upgrades_a_release_of_0_7_and_rolls_back(binary: str) -> list[str]:
    with kubernetes.running(binary) as cluster, cluster.clients("ringmain:9092") as clients:
        return upgrade_and_roll_back(cluster, clients)
