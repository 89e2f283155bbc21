"""The metrics of tiered storage, as totals and by topic, against MinIO."""

from __future__ import annotations

from tests.harness import frames
from tests.harness.bucket import ALONE, TIERED, fill, numbers_of, status_of
from tests.harness.checks import differences, must, wait_until
from tests.harness.minio import Fault, FaultProxy, Minio
from tests.harness.monitoring import metrics, open_metrics_ports
from tests.harness.nodes import Cluster, Node, wait_for
from tests.harness.scenario import Need, Tier, scenario

KAFKA_PREFIX = "kafka_server_brokertopicmetrics_remote"
TOPICS = ("orders", "payments")
SEGMENT_BYTES = len(frames.batch(bytes(1200)))


def read(node: Node, name: str) -> list[float | None]:
    """The values of the two tiered topics, and the totals under Kafka's name and under Ringmain's, which is by shard."""
    shown, stem = metrics(node), name.removesuffix("_total")
    kafka_name = KAFKA_PREFIX + stem.replace("_", "") + name.removeprefix(stem)
    total = sum(value for series, value in shown.items() if series.partition("{")[0] == f"ringmain_remote_{name}")
    return [*(shown.get(f'{kafka_name}{{topic="{topic}"}}') for topic in TOPICS), shown.get(kafka_name), total]


def compare_metric(node: Node, name: str, orders: int, payments: int) -> list[str]:
    wanted = [orders, payments, orders + payments, orders + payments]
    wait_for(lambda: read(node, name) == wanted, 60)
    return differences({name: (wanted, read(node, name))})


@scenario(Tier.PRODUCT, needs=[Need.MINIO], nodes="Rbc", settings=ALONE, start=False)
def the_metrics_follow_an_outage_a_read_and_a_deletion(cluster: Cluster) -> list[str]:
    node = cluster.node(1)
    open_metrics_ports(cluster)
    with Minio(cluster.folder) as store:
        proxy = FaultProxy(store)
        store.configure(cluster, proxy.endpoint)
        cluster.start()
        cluster.create("plain", replicas=1)
        for topic in TOPICS:
            cluster.create(topic, *TIERED, "--config", "local.retention.bytes=1", replicas=1)
        fill(cluster, "plain", range(2))
        fill(cluster, "payments", range(3))
        problems = compare_metric(node, "copy_bytes_total", 0, 2 * SEGMENT_BYTES)

        proxy.choose = lambda method, target: Fault.RESET
        fill(cluster, "orders", range(5))
        problems += compare_metric(node, "copy_lag_bytes", 4 * SEGMENT_BYTES, 0) + compare_metric(node, "copy_lag_segments", 4, 0)
        wait_until(lambda: read(node, "copy_errors_total")[0], "an upload has failed")
        errors = read(node, "copy_errors_total")
        problems += differences({"copy errors": ([errors[0], 0, errors[0], errors[0]], errors)})

        proxy.choose = lambda method, target: Fault.NONE
        problems += compare_metric(node, "copy_lag_bytes", 0, 0) + compare_metric(node, "copy_lag_segments", 0, 0)
        for name in ("copy_bytes_total", "log_size_bytes"):
            problems += compare_metric(node, name, 4 * SEGMENT_BYTES, 2 * SEGMENT_BYTES)
        wait_until(lambda: status_of(cluster, "orders").get("local_start_offset") == 4, "the local segments are deleted")
        problems += differences({"records": (list(range(5)), numbers_of(cluster, "orders"))})
        problems += compare_metric(node, "fetch_bytes_total", 4 * SEGMENT_BYTES, 0)

        done = cluster.run("topic", "delete-records", "orders", "--before-offset", "3")
        problems += differences({"a deletion of remote segments succeeds without a warning": ((0, ""), (done.returncode, done.stderr))})
        problems += compare_metric(node, "log_size_bytes", SEGMENT_BYTES, 2 * SEGMENT_BYTES) + compare_metric(node, "delete_requests_total", 3, 0)
        problems += compare_metric(node, "delete_lag_segments", 0, 0)  # A deletion is counted when it begins.
        proxy.refusal = lambda method, target: "AccessDenied" if method == "DELETE" else ""
        must(cluster, "topic", "delete-records", "payments", "--before-offset", "1")
        problems += compare_metric(node, "delete_lag_segments", 0, 1)
        wait_until(lambda: (read(node, "delete_errors_total")[-1] or 0) >= 2, "refused deletions are counted again and again")
        proxy.refusal = lambda method, target: ""
        problems += compare_metric(node, "delete_lag_segments", 0, 0)
        wait_until(lambda: cluster.run("tier", "status").returncode == 0, "tier status exits with 0")
        untiered = [name for name in metrics(node) if name.startswith(KAFKA_PREFIX) and 'topic="plain"' in name]
        return problems + differences({"series of a topic without tiering": ([], untiered)})
