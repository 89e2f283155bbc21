"""The metrics port of real nodes: health checks in every state, consumer lag, slow requests, and the shipped rules and dashboard."""

from __future__ import annotations

import ctypes
import fcntl
import json
import re
import select
import signal
import socket
import struct
import subprocess
import time
from pathlib import Path

from tests.harness import frames, wire
from tests.harness.monitoring import PATIENCE_S, SMALL, commit_offset, get, metrics, open_metrics_ports
from tests.harness.nodes import STABLE_LEADERS, TOP, Cluster, Node, wait_for
from tests.harness.scenario import Need, Tier, scenario


def expect_state(node: Node, ready: str, health: int, broker_state: int) -> list[str]:
    """ready: how the body of /ready begins."""

    def state() -> tuple[object, ...]:
        status, body = get(node, "/ready")
        shown = metrics(node)
        return (
            get(node, "/live")[0],
            status,
            body[: len(ready)],
            get(node, "/health")[0],
            shown.get("kafka_server_kafkaserver_brokerstate"),
            shown.get("ringmain_ready"),
        )

    wanted = (200, 200 if ready == "ok" else 503, ready, health, broker_state, ready == "ok")
    return [] if wait_for(lambda: state() == wanted, PATIENCE_S, 0.1) else [f"node {node.id} reports {state()}, not {wanted}"]


@scenario(Tier.CI, nodes="Rc,Rb", start=False, settings=SMALL | {"broker.session.timeout.ms": "2000", "broker.heartbeat.interval.ms": "200"})
def health_checks_follow_the_state_of_a_broker(cluster: Cluster) -> list[str]:
    controller, broker = cluster.nodes
    open_metrics_ports(cluster)
    for node in cluster.nodes:
        node.format()
    broker.launch()
    problems = expect_state(broker, "starting", 503, 1)
    if metrics(broker).get("ringmain_active_controller") != 0:
        problems.append("RingmainNoActiveController cannot fire while all nodes wait for a controller")
    controller.launch()
    problems += expect_state(broker, "ok", 200, 3) + expect_state(controller, "ok", 200, 0)
    controller.pause()
    problems += expect_state(broker, "fenced", 200, 2)
    controller.resume()
    return problems + expect_state(broker, "ok", 200, 3)


@scenario(Tier.CI, nodes="Rbc", start=False, settings=SMALL)
def health_checks_respond_while_the_start_blocks_on_a_disk(cluster: Cluster) -> list[str]:
    """A lease makes the node's open() of a file wait, as a slow recovery would, before any event loop runs."""
    node = cluster.nodes[0]
    open_metrics_ports(cluster)
    node.format()
    signal.signal(signal.SIGIO, signal.SIG_IGN)
    with (node.data / "meta.properties").open() as file:
        fcntl.fcntl(file, fcntl.F_SETLEASE, fcntl.F_WRLCK)
        node.launch()
        problems = expect_state(node, "recovering", 503, 2)
    return problems + expect_state(node, "ok", 200, 3)


@scenario(Tier.CI, nodes="Rbc", start=False, settings=SMALL)
def a_stuck_shard_fails_the_liveness_check(cluster: Cluster) -> list[str]:
    ptrace_seize, ptrace_interrupt, ptrace_detach = 0x4206, 0x4207, 17
    node, libc = cluster.nodes[0], ctypes.CDLL(None)
    open_metrics_ports(cluster)
    cluster.start()
    assert node.process is not None
    names = {int(path.parent.name): path.read_text().strip() for path in Path(f"/proc/{node.process.pid}/task").glob("*/comm")}
    thread = next(thread for thread, name in names.items() if name.endswith("shard-0"))
    if libc.ptrace(ptrace_seize, thread, None, None) != 0 or libc.ptrace(ptrace_interrupt, thread, None, None) != 0:
        return ["the shard's thread cannot be stopped"]
    is_reported = wait_for(lambda: get(node, "/live") == (503, "stuck: shard 0 has not responded for 10 seconds\n"), PATIENCE_S, 0.5)
    libc.ptrace(ptrace_detach, thread, None, None)
    return ([] if is_reported else ["/live does not report the shard"]) + expect_state(node, "ok", 200, 3)


@scenario(Tier.CI, nodes="Rbc,Rb", start=False, settings=SMALL | STABLE_LEADERS)
def a_topics_counters_do_not_fall_when_a_replica_leaves(cluster: Cluster) -> list[str]:
    """Prometheus would take that for a restart, and count all that is left as new traffic."""
    node, name = cluster.node(1), 'kafka_server_brokertopicmetrics_messagesin_total{topic="events"}'
    open_metrics_ports(cluster)
    cluster.start()
    cluster.run("topic", "create", "events", "--replica-assignment", "1,1")
    for partition, count in (("0", 100), ("1", 10)):
        cluster.run("produce", "events", "--partition", partition, text="x\n" * count)
    counts = [metrics(node).get(name)]
    move = {"TimeoutMs": 60000, "Topics": [{"Name": "events", "Partitions": [{"PartitionIndex": 1, "Replicas": [2]}]}]}
    wire.call((node.host, node.port), "AlterPartitionReassignments", move, 0)
    if not wait_for(lambda: 'kafka_log_log_size{topic="events",partition="1"}' not in metrics(node), PATIENCE_S, 0.2):
        return ["the replica was not moved"]
    counts.append(metrics(node).get(name))
    cluster.run("produce", "events", "--partition", "0", text="x\n" * 5)
    counts.append(metrics(node).get(name))
    return [] if counts == [110, 110, 115] else [f"the counter was {counts}"]


def old_batch(age_s: int) -> bytes:
    batch = bytearray(frames.batch())
    struct.pack_into(">qq", batch, 27, *[int((time.time() - age_s) * 1000)] * 2)
    struct.pack_into(">I", batch, 17, frames.crc32c(bytes(batch[21:])))
    return bytes(batch)


def check_lag(cluster: Cluster) -> list[str]:
    """Each broker has one of the partitions, so the coordinator has to ask the other one."""
    cluster.run("topic", "create", "events", "--replica-assignment", "1,2")
    for partition, node in enumerate(cluster.nodes):
        with socket.create_connection((node.host, node.port)) as connection:
            wait_for(lambda: frames.latest(connection, "events", [partition])[partition][0] == 0, PATIENCE_S)  # noqa: B023
            for age_s in (7200, 3600, 60):
                wait_for(lambda: frames.produce(connection, "events", [partition], old_batch(age_s), -1) == [0], PATIENCE_S)  # noqa: B023
    commit_offset(cluster, "late", "events", 1)

    def lags(unit: str) -> list[float]:
        found = metrics(cluster.nodes[0]) | metrics(cluster.nodes[1])
        return [found.get(f'ringmain_group_lag_{unit}{{group="late",topic="events",partition="{index}"}}', -1) for index in (0, 1)]

    if wait_for(lambda: lags("records") == [2, 2] and all(3600 <= lag < 4000 for lag in lags("seconds")), PATIENCE_S, 0.2):
        return []
    return [f"the lag is {lags('records')} records and {lags('seconds')} s, not 2 records and an hour"]


def check_slow_request(cluster: Cluster) -> list[str]:
    leader, follower = cluster.nodes
    cluster.assign("mirrored", [1, 2])
    with socket.create_connection((leader.host, leader.port)) as connection:
        wait_for(lambda: frames.produce(connection, "mirrored", [0], frames.batch(), -1) == [0], PATIENCE_S)
        follower.pause()
        body = struct.pack(">hhii", -1, -1, 60000, 1) + frames.string("mirrored") + struct.pack(">iii", 1, 0, len(frames.batch()))
        connection.sendall(frames.request(frames.PRODUCE, 7, body + frames.batch()))
        wait_for(lambda: metrics(leader).get('ringmain_partition_durable_offset{topic="mirrored",partition="0"}', 0) >= 2, PATIENCE_S)
        is_early = select.select([connection], [], [], 0.2)[0]  # twice ringmain.slow.request.ms
        follower.resume()
        response = frames.receive(connection)
    if is_early:
        return [f"the produce did not wait for the paused follower: {response!r}"]

    def is_listed() -> bool:
        line = r"^[\d:]+ +1 +Produce +[\d.]+ +x +[\d.]+ +the followers of mirrored-0$"
        return re.search(line, cluster.run("slow", "--count", "128").stdout, re.M) is not None

    if not wait_for(is_listed, PATIENCE_S, 0.2):
        return [f"`ringmain slow` lacks the produce that waited for its follower: {cluster.run('slow')}"]
    problems = []
    if not any(each["waited_for"] == "the followers of mirrored-0" for each in json.loads(get(follower, "/slow?node=1")[1])["slow_requests"]):
        problems.append("/slow of the other node lacks it")
    if not metrics(leader)['ringmain_slow_requests_total{api="Produce",stage="wait"}'] >= 1:
        problems.append("it was not counted")
    return problems


def check_reassignment(cluster: Cluster) -> list[str]:
    """A replica that is being added does not make its partition under-replicated."""
    alter_partition_reassignments = 45
    leader, follower = cluster.nodes
    follower.pause()
    with socket.create_connection((leader.host, leader.port)) as connection:
        partition = struct.pack(">iBii", 0, 3, leader.id, follower.id)
        frames.call(connection, alter_partition_reassignments, 0, b"\0" + struct.pack(">i", 60000) + b"\2\7events\2" + partition + bytes(3))
    problems = expect_sums(leader, {"ringmain_reassigning_partitions": 1, "ringmain_under_replicated_partitions": 0,
                                    "kafka_cluster_partition_underreplicated": 0, "kafka_topic_partition_under_replicated_partition": 1})
    follower.resume()
    return problems


def check_shipped_queries(cluster: Cluster) -> list[str]:
    exported = {name.split("{")[0] for node in cluster.nodes for name in metrics(node)}
    exported.add("ringmain_directory_full_seconds")  # needs five minutes of history
    exported |= {f"ringmain_directory_{name}" for name in ("write_amplification", "busy_fraction", "saturated")}  # need a block device
    exported.add("ringmain_group_records_without_offset")  # needs a member that does not commit
    exported |= {"ringmain_partition_remote_copy_lag_bytes", "ringmain_partition_pending_upload_offset"}  # need a tiered topic
    exported |= {"ringmain_mirror_lag_records", "ringmain_mirror_lag_seconds"}  # need a mirrored topic
    exported |= {f"ringmain_mirror_{name}" for name in ("uncopied_partitions", "offsets_age_seconds", "problems")}  # need a mirror process
    used = {name for file in ("alerts.yml", "dashboard.json") for name in re.findall(r"ringmain_\w+", (TOP / "tuning/monitoring" / file).read_text())}
    return [f"the rules or the dashboard use {name}, which is not exported" for name in sorted(used - exported)]


def check_dashboard_names(cluster: Cluster) -> list[str]:
    """Broker 1 has Confluent's names. Sums over the nodes must count each topic and partition once."""
    first, second = (metrics(node) for node in cluster.nodes)
    sums = {
        "kafka_brokers": 2,
        'kafka_topic_partitions{topic="events"}': 2,
        'kafka_topic_partition_current_offset{topic="mirrored",partition="0"}': 2,
        'kafka_topic_partition_replicas{topic="mirrored",partition="0"}': 2,
        'kafka_consumergroup_lag_sum{consumergroup="late",topic="events"}': 4,
        'kafka_server_brokertopicmetrics_totalproducerequests_total{topic="events"}': 6,
        'kafka_server_brokertopicmetrics_messagesinpersec{topic="events"}': 3,
    }
    found = {name: first.get(name, 0) + second.get(name, 0) for name in sums}
    positive = ["process_open_fds", "process_max_fds", "process_resident_memory_bytes", "kafka_server_raftmetrics_high_watermark"]
    problems = [f"{name} is {found[name]}, not {sums[name]}" for name in sums if found[name] != sums[name]]
    return problems + [f"{name} is {second.get(name)}" for name in positive if not second.get(name)]


@scenario(Tier.CI, nodes="Rbc,Rb", start=False, settings=SMALL | STABLE_LEADERS)
def lag_and_slow_requests_are_reported(cluster: Cluster) -> list[str]:
    open_metrics_ports(cluster)
    cluster.nodes[0].settings["ringmain.metrics.names"] = "confluent"
    cluster.start()
    problems = check_lag(cluster) + check_slow_request(cluster)
    wait_for(lambda: not check_dashboard_names(cluster), PATIENCE_S, 0.2)
    problems += check_dashboard_names(cluster) + check_shipped_queries(cluster) + check_reassignment(cluster)
    return problems + [f"node {node.id} did not stop cleanly" for node in reversed(cluster.nodes) if not node.stop()]


def expect_sums(node: Node, wanted: dict[str, int]) -> list[str]:
    def sums() -> dict[str, float]:
        shown = metrics(node)
        return {name: sum(value for series, value in shown.items() if series.partition("{")[0] == name) for name in wanted}

    return [] if wait_for(lambda: sums() == wanted, PATIENCE_S, 0.1) else [f"node {node.id} reports {sums()}, not {wanted}"]


@scenario(Tier.CI, nodes="Rbc,Rbc,Rc", start=False, settings=SMALL | {
    "min.insync.replicas": "2", "transaction.max.timeout.ms": "1", "transaction.partition.verification.enable": "false"})
def the_gauges_of_the_alerts_follow_the_cluster(cluster: Cluster) -> list[str]:
    """The third controller never starts. A partition has one replica, and a transaction that no coordinator knows."""
    open_metrics_ports(cluster)
    first, second, _ = cluster.nodes
    for node in (first, second):
        node.format()
        node.launch()
    for node in (first, second):
        node.wait_until_ready()
    active = first if metrics(first)["ringmain_active_controller"] else second
    cluster.assign("alone", [1])
    with socket.create_connection((first.host, first.port)) as connection:
        batch = frames.batch(producer=(7, 0, 0), attributes=0x10)
        body = frames.string("unknown") + struct.pack(">hii", -1, 60000, 1) + frames.string("alone") + struct.pack(">iii", 1, 0, len(batch))
        wait_for(lambda: frames.produce(connection, "alone", [0], frames.batch(), -1) == [0], PATIENCE_S)
        frames.call(connection, frames.PRODUCE, 7, body + batch)
    return expect_sums(active, {"ringmain_quorum_offline_voters": 1}) + expect_sums(first, {
        "ringmain_under_min_isr_partitions": 0, "kafka_cluster_partition_underminisr": 0, "ringmain_at_min_isr_partitions": 1,
        "kafka_cluster_partition_atminisr": 1, "ringmain_partitions_with_hanging_transactions": 1})


@scenario(Tier.CI, nodes="Rbc", start=False, settings=SMALL)
def the_space_of_a_separate_metadata_directory_is_reported(cluster: Cluster) -> list[str]:
    node = cluster.node(1)
    directory = node.settings["metadata.log.dir"] = str(node.folder / "metadata")
    open_metrics_ports(cluster)
    cluster.start()

    def is_reported() -> bool:
        free, total = (metrics(node).get(f'ringmain_directory_{name}_bytes{{directory="{directory}"}}', 0) for name in ("free", "total"))
        return 0 < free <= total

    return [] if wait_for(is_reported, PATIENCE_S) else ["RingmainDirectoryLowOnSpace cannot fire for metadata.log.dir"]


@scenario(Tier.CI, needs=[Need.PROMTOOL], nodes="")
def every_alert_rule_is_tested_and_in_the_runbook(_cluster: Cluster) -> list[str]:
    folder = TOP / "tuning/monitoring"
    problems = []
    for words in (["check", "rules", "alerts.yml"], ["test", "rules", "alerts_test.yml", "alerts_days_test.yml"]):
        done = subprocess.run(["promtool", *words], cwd=folder, capture_output=True, text=True, timeout=300)
        problems += [done.stdout + done.stderr] if done.returncode != 0 else []
    alerts = set(re.findall(r"alert: (\w+)", (folder / "alerts.yml").read_text()))
    for path in (folder / "alerts_test.yml", TOP / "docs/monitoring.md"):
        problems += [f"{name} is not both in alerts.yml and in {path.name}" for name in alerts ^ set(re.findall(r"Ringmain\w+", path.read_text()))]
    return problems
