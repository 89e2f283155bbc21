"""Replication, failover and reassignment while nodes are killed, paused and restarted."""

from __future__ import annotations

import json
import signal
import subprocess
import time

from tests.harness.checks import wait_until
from tests.harness.load import Load
from tests.harness.nodes import MANY_SHARDS, OLDEST_KAFKA, PREVIOUS_KAFKA, SHORT_TIMERS, STABLE_LEADERS, Cluster, Plan, wait_for
from tests.harness.scenario import Need, Skip, Tier, scenario
from tests.harness.stalls import TimingProblem
from tests.harness.topics import compare, produce, records, try_create


@scenario(Tier.CI)
def killed_nodes_rejoin(cluster: Cluster) -> list[str]:
    problems = []
    for node in cluster.nodes:
        node.kill()
        node.start()
        everybody = [n.id for n in cluster.brokers]
        if not wait_for(lambda everybody=everybody: cluster.alive() == everybody, 30, 0.2):  # type: ignore[misc]
            problems.append(f"after node {node.id} was killed and started only {cluster.alive()} take part")
    return problems


@scenario(Tier.CI)
@scenario(Tier.CI, nodes="Abc,Rbc,Rbc")
def topics_are_created_after_controller_failover(cluster: Cluster) -> list[str]:
    """With a single controller: when it is back."""
    problems: list[str] = []
    for number in range(3):
        controller = cluster.active_controller()
        if controller is None:
            return [*problems, "nobody knows the active controller"]
        is_alone = sum(n.is_controller for n in cluster.nodes) == 1
        controller.kill()
        if is_alone:
            controller.start()
        name = f"made-{number}"
        began = time.monotonic()
        if not wait_for(lambda name=name: try_create(cluster, name), 30, 0.2):  # type: ignore[misc]
            problems.append(f"no topic can be made after node {controller.id}, the active controller, was killed")
        elif time.monotonic() - began > 15:
            problems.append(f"a topic is made {time.monotonic() - began:.0f} s after the controller's death")
        if not is_alone:
            controller.start()
    wait_for(lambda: "made-2" in (cluster.query("topic", "list") or []), 30, 0.1)
    names = cluster.query("topic", "list") or []
    return problems + [f"topic made-{i} is gone" for i in range(3) if f"made-{i}" not in names]


@scenario(Tier.CI, nodes="Rbc,Rbc,Rbc,Rb", settings={"ringmain.session.timeout.ms": "6000"})
def duplicate_broker_id_is_rejected(cluster: Cluster) -> list[str]:
    """The second process is not registered, and the first stays unfenced for longer than a session."""
    first = cluster.brokers[-1]
    second = cluster.add(first.plan)
    second.id = first.id
    second.format()
    second.launch()
    is_disturbed = wait_for(lambda: first.id not in cluster.alive(), 8, 0.5)
    problems = ["the second process has replaced the first"] if is_disturbed or not first.is_running() else []
    second.kill()
    cluster.nodes.remove(second)
    addresses = json.dumps(cluster.query("cluster", "describe")["brokers"])
    if first.host not in addresses or second.host in addresses:
        problems.append(f"the registration has changed: {addresses}")
    return problems


@scenario(Tier.CHECK, needs=[Need.LIBRDKAFKA])
def leader_killed_under_load(cluster: Cluster) -> list[str]:
    replicas = [n.id for n in cluster.expendable()[:3]]  # who comes last does not get to lead
    cluster.assign("killed", replicas, "--config", "min.insync.replicas=2", partitions=3)
    load = Load(cluster, "killed", 3)
    load.wait_for_records(20000)
    for _ in range(3):
        leader = cluster.wait_for_leader("killed")
        leader.kill()
        cluster.wait_for_leader("killed", other_than=leader)
        load.wait_for_records()
        leader.start()
        cluster.wait_for_isr("killed", 3)
    return load.stop()


@scenario(Tier.CI, proxies=True)
def leader_cut_off_from_the_controllers(cluster: Cluster) -> list[str]:
    """It may not acknowledge any more, although its followers could still be reached."""
    active = cluster.active_controller()
    leader = next(n for n in cluster.brokers if n is not active)
    others = [n.id for n in cluster.brokers if n is not leader][:2]
    cluster.assign("cut", [leader.id, *others])
    cluster.wait_for_isr("cut", len(others) + 1)
    problems = [] if produce(cluster, "cut", "before\n") else ["nothing is taken before the cut"]
    cluster.excluded = [leader]
    cluster.cut_off(leader)
    try:
        cluster.wait_for_leader("cut", other_than=leader)
        if not produce(cluster, "cut", "beside\n"):
            problems.append("the new leader takes nothing")
        taken = produce(cluster, "cut", "lost\n", through=leader, seconds=3)
    finally:
        cluster.heal(leader)
    cluster.wait_for_isr("cut", len(others) + 1)
    cluster.excluded = []
    found = records(cluster, "cut")
    if taken and "lost" not in found:
        problems.append("a leader that was replaced has acknowledged a record that is gone")
    if found[:2] != ["before", "beside"]:
        problems.append(f"records are missing: {found}")
    return problems + compare(cluster, "cut")


@scenario(Tier.CI, needs=[Need.LIBRDKAFKA], settings=SHORT_TIMERS, namespaces=True, timed=True)
def isolated_leader_redirects_its_producers(cluster: Cluster) -> list[str]:
    """Clients still reach the old leader, which cannot hear that it is replaced. Apache's keeps them for their time-out."""
    problems: list[str] = []
    ours = [n for n in cluster.brokers if n.plan.kind == "R"]
    if not ours:
        raise Skip("no broker is a Ringmain node")
    for node in ours:
        topic = f"isolated-{node.id}"
        cluster.assign(topic, [node.id, *(n.id for n in cluster.brokers if n is not node)][:3])
        cluster.wait_for_isr(topic, 3)
        load = Load(cluster, topic)
        if not load.makes_progress(60):
            return [*problems, f"the producer of node {node.id} does not start"]
        began = time.time()
        cluster.excluded = [node]
        cluster.isolate(node)
        try:
            cluster.wait_for_leader(topic, other_than=node)
            if not load.makes_progress(5):
                problems.append(TimingProblem(f"the producer of node {node.id} still waits 5 s after another one leads", began, time.time()))
        finally:
            cluster.heal(node)
        cluster.wait_for_isr(topic, 3)
        cluster.excluded = []
        problems += load.stop() + compare(cluster, topic)
    return problems


@scenario(Tier.CI)
def stale_replica_is_not_elected(cluster: Cluster) -> list[str]:
    """Without the newest records it may not lead."""
    new, old = cluster.brokers[:2]
    cluster.assign("old", [new.id, old.id])
    cluster.wait_for_isr("old", 2)
    old.kill()
    cluster.wait_for_isr("old", 1)
    problems = [] if produce(cluster, "old", "newest\n", "--acks", "1") else ["the leader alone takes nothing"]
    new.kill()
    old.start()
    if wait_for(lambda: cluster.leader("old") is old, 15, 0.5):
        problems.append("a replica that lacks records leads")
    elif cluster.leader("old") is new:
        problems.append("the killed broker is still the leader")
    new.start()
    cluster.wait_for_isr("old", 2)
    if records(cluster, "old") != ["newest"]:
        problems.append(f"the record is gone: {records(cluster, 'old')}")
    return problems + compare(cluster, "old")


@scenario(Tier.CHECK, settings=STABLE_LEADERS)
def unreplicated_records_are_truncated(cluster: Cluster) -> list[str]:
    """The follower must stay in the ISR while it is paused."""
    first, second = cluster.brokers[:2]
    cluster.assign("tail", [first.id, second.id])
    cluster.wait_for_isr("tail", 2)
    problems = [] if produce(cluster, "tail", "both\n") else ["nothing is taken"]
    second.pause()
    produce(cluster, "tail", "one\n" * 10, "--acks", "1", seconds=3)
    first.kill()
    second.resume()
    cluster.wait_for_leader("tail", other_than=first, seconds=90)
    if not produce(cluster, "tail", "after\n"):
        problems.append("the new leader takes nothing")
    first.start()
    cluster.wait_for_isr("tail", 2)
    found = records(cluster, "tail")
    if found[0] != "both" or found[-1] != "after":
        problems.append(f"records are missing: {found}")
    return problems + compare(cluster, "tail")


@scenario(Tier.CI)
def acks_all_waits_for_a_paused_follower(cluster: Cluster) -> list[str]:
    leader, follower = cluster.brokers[:2]
    cluster.assign("silent", [leader.id, follower.id])
    cluster.run("config", "alter", "topic", "silent", "--set", "min.insync.replicas=2")
    cluster.wait_for_isr("silent", 2)
    cluster.excluded = [follower]
    follower.pause()
    taken = produce(cluster, "silent", "x\n", seconds=3)
    follower.resume()
    cluster.excluded = []
    cluster.wait_for_isr("silent", 2)
    return ["acknowledged although the only follower was stopped"] if taken else compare(cluster, "silent")


@scenario(Tier.CI, needs=[Need.LIBRDKAFKA])
def follower_killed_under_load(cluster: Cluster) -> list[str]:
    cluster.create("follower", "--config", "min.insync.replicas=2")
    cluster.wait_for_isr("follower", 3)
    load = Load(cluster, "follower")
    for _ in range(3):
        leader = cluster.wait_for_leader("follower")
        follower = next(n for n in cluster.brokers if n is not leader)
        load.wait_for_records()
        follower.kill()
        follower.start()
        cluster.wait_for_isr("follower", 3)
    return load.stop() + compare(cluster, "follower")


@scenario(Tier.CI, nodes="Rbc,Rb,Rb", settings=STABLE_LEADERS)
def the_only_controller_leaves_the_isr_before_it_stops(cluster: Cluster) -> list[str]:
    """Afterwards nothing can shrink the ISR, so acks=all would wait for its return."""
    controller = cluster.node(1)
    cluster.assign("orders", [2, 3, 1], "--config", "min.insync.replicas=2")
    for _ in range(10):
        cluster.wait_for_isr("orders", 3)
        controller.stop()
        if not wait_for(lambda: sorted(cluster.partition("orders")["isr"]) == [2, 3], 3):
            return [f"the other brokers still wait for it: {cluster.partition('orders')}"]
        controller.start()
    return []


@scenario(Tier.CI, needs=[Need.LIBRDKAFKA])
def follower_with_an_empty_disk(cluster: Cluster) -> list[str]:
    leader, follower = cluster.brokers[:2]
    cluster.assign("empty", [leader.id, follower.id])
    cluster.wait_for_isr("empty", 2)
    load = Load(cluster, "empty")
    load.wait_for_records()
    follower.kill()
    follower.lose_disk()
    follower.format()
    follower.start()
    cluster.wait_for_isr("empty", 2)
    leader.kill()
    cluster.wait_for_leader("empty", other_than=leader)
    leader.start()
    cluster.wait_for_isr("empty", 2)
    return load.stop() + compare(cluster, "empty")


@scenario(Tier.CI)
def acks_all_fails_below_min_isr(cluster: Cluster) -> list[str]:
    leader, follower = cluster.brokers[:2]
    cluster.assign("few", [leader.id, follower.id])
    cluster.run("config", "alter", "topic", "few", "--set", "min.insync.replicas=2")
    follower.kill()
    cluster.wait_for_isr("few", 1)
    problems = ["acks=all is taken by too few replicas"] if produce(cluster, "few", "all\n", seconds=3) else []
    if not produce(cluster, "few", "one\n", "--acks", "1"):
        problems.append("acks=1 is not taken")
    if "one" in records(cluster, "few"):
        problems.append("a record is read that too few replicas have")
    follower.start()
    cluster.wait_for_isr("few", 2)
    if not wait_for(lambda: "one" in records(cluster, "few"), 10, 0.5):
        problems.append("the record is not read when enough replicas have it")
    return problems + compare(cluster, "few")


@scenario(Tier.PRODUCT, needs=[Need.LIBRDKAFKA])
def controllers_killed_under_load(cluster: Cluster) -> list[str]:
    cluster.create("controllers", "--config", "min.insync.replicas=2", partitions=3)
    load = Load(cluster, "controllers", 3)
    for node in [n for n in cluster.nodes if n.is_controller]:
        load.wait_for_records()
        node.kill()
        time.sleep(3)  # The quorum's fetch timeout expires.
        node.start()
        cluster.wait_for_isr("controllers", 3)
    return load.stop() + compare(cluster, "controllers")


@scenario(Tier.PRODUCT, needs=[Need.KAFKA, Need.LIBRDKAFKA])
def reassignment_under_load(cluster: Cluster) -> list[str]:
    first, second, third = cluster.brokers[:3]
    cluster.assign("moved", [first.id, second.id])
    load = Load(cluster, "moved")
    load.wait_for_records()
    plan = cluster.folder / "moved.json"
    for replicas in ([third.id, second.id], [second.id, first.id]):
        plan.write_text(json.dumps({"version": 1, "partitions": [{"topic": "moved", "partition": 0, "replicas": replicas}]}))
        name = "reassign.ReassignPartitionsCommand"
        done = cluster.kafka(name, "--execute", "--reassignment-json-file", str(plan))
        if done.returncode != 0:
            return [*load.stop(), f"the move was refused: {done.stderr[-300:]}"]
        if not cluster.wait_for_replicas("moved", replicas):
            return [*load.stop(), f"the move does not end: {cluster.partition('moved')}"]
    return load.stop() + compare(cluster, "moved")


@scenario(Tier.PRODUCT, needs=[Need.LIBRDKAFKA])
def leader_paused_under_load(cluster: Cluster) -> list[str]:
    cluster.assign("paused", [n.id for n in cluster.expendable()[:3]], "--config", "min.insync.replicas=2")
    load = Load(cluster, "paused")
    for _ in range(2):
        leader = cluster.wait_for_leader("paused")
        cluster.excluded = [leader]
        leader.pause()
        cluster.wait_for_leader("paused", other_than=leader)
        leader.resume()
        cluster.excluded = []
        cluster.wait_for_isr("paused", 3)
    return load.stop() + compare(cluster, "paused")


@scenario(Tier.CI, needs=[Need.LIBRDKAFKA], settings=MANY_SHARDS)
def rolling_restart_under_load(cluster: Cluster) -> list[str]:
    """In good order each node leads its partitions elsewhere before it goes."""
    cluster.create("rolling", "--config", "min.insync.replicas=2", partitions=20)
    load = Load(cluster, "rolling", 20)
    problems = []
    for node in cluster.nodes:
        load.wait_for_records()
        if not node.stop():
            problems.append(f"node {node.id} does not stop by itself")
        if node.is_broker and cluster.leader("rolling") is None:
            problems.append(f"no leader after the clean stop of node {node.id}")
        node.start()
        cluster.wait_for_isr("rolling", 3)
    return problems + load.stop()


@scenario(Tier.CI)
@scenario(Tier.CI, nodes="Abc,Rbc,Rbc")
@scenario(Tier.PRODUCT, nodes="Rc,Rb,Rb,Ab", kafka=PREVIOUS_KAFKA)
@scenario(Tier.PRODUCT, needs=[Need.KCAT], nodes="Rc,Rb,Rb,Ab", kafka=OLDEST_KAFKA)
def replicas_are_identical(cluster: Cluster) -> list[str]:
    """Compressed, transactional, in many batches."""
    cluster.create("equal", "--config", "segment.bytes=1048576")
    lines = "".join(f"{i} {'x' * (i % 300)}\n" for i in range(20000))
    problems = []
    for options in ([], ["--compression", "zstd"], ["--transactional-id", "t"]):
        if "--transactional-id" in options and cluster.kafka_version == OLDEST_KAFKA:  # our tool needs the transactions of Kafka 4.0
            kcat = ["kcat", "-P", "-b", cluster.brokers[0].address, "-t", "equal", "-X", "transactional.id=t"]
            subprocess.run(kcat, input=lines, text=True, capture_output=True, check=True, timeout=120)
        elif not produce(cluster, "equal", lines, *options):
            problems.append(f"not taken: {options}")
    count = len(read_plain(cluster, "equal"))
    if count != 60000:
        problems.append(f"{count} records of 60000 are read")
    return problems + compare(cluster, "equal")


@scenario(Tier.PRODUCT, needs=[Need.LIBRDKAFKA])
def broker_is_drained_and_rebalanced(cluster: Cluster) -> list[str]:
    """With `ringmain cluster`, while records come; topics with a replica on every broker stay."""
    cluster.create("spread", partitions=12, replicas=2)
    broker = cluster.brokers[-1]
    load = Load(cluster, "spread", 12)
    load.wait_for_records()
    problems, counts = [], []
    for words in (["drain", str(broker.id)], ["rebalance"]):
        shown = cluster.run("cluster", *words)
        done = cluster.run("cluster", *words, "--execute", "--throttle", "20", seconds=240)
        described = cluster.query("topic", "describe", "spread")
        places = [broker.id in p["replicas"] for p in described[0]["partitions"]]
        counts.append(next(b["replicas"] for b in cluster.query("cluster", "describe")["brokers"] if b["id"] == broker.id))
        if any(places) if len(counts) == 1 else counts[1] <= counts[0]:
            problems.append(f"{words}: {shown.stdout} {done.stdout} {done.stderr} {places} {counts}")
        if "throttled" in json.dumps(described):
            problems.append(f"{words}: a throttle was left: {described[0]['settings']}")
        cluster.run("cluster", "uncordon", str(broker.id))  # a rebalance leaves a drained broker empty
    return problems + load.stop()


@scenario(Tier.CI)
def interrupted_drain_is_resumed(cluster: Cluster) -> list[str]:
    cluster.create("interrupted", partitions=24, replicas=2)
    produce(cluster, "interrupted", ("x" * 1000 + "\n") * 20000)
    broker = cluster.brokers[-1]
    words = [cluster.binary, "cluster", "drain", str(broker.id), "--execute", "--at-once", "1", "--bootstrap", cluster.bootstrap]
    words += ["--throttle", "1"]  # so that it is still running when the signal comes
    before = placement(cluster, "interrupted")
    process = subprocess.Popen(words, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True)
    wait_until(lambda: placement(cluster, "interrupted") not in ([], before), "the first reassignment has begun")
    process.send_signal(signal.SIGINT)
    said = process.communicate(timeout=30)[1]
    problems = [] if process.returncode == 1 and "not completed" in said else [f"interrupted: {process.returncode} {said}"]
    cluster.run("cluster", "drain", str(broker.id), "--execute", "--throttle", "1000", seconds=240)
    places = [broker.id in p["replicas"] for p in cluster.query("topic", "describe", "interrupted")[0]["partitions"]]
    return [*problems, f"not all have moved: {places}"] if any(places) else problems


@scenario(Tier.PRODUCT, needs=[Need.KAFKA, Need.LIBRDKAFKA], seconds=900)
@scenario(Tier.PRODUCT, needs=[Need.KAFKA, Need.LIBRDKAFKA], nodes="Abc,Abc,Abc", seconds=900)
@scenario(Tier.PRODUCT, needs=[Need.LIBRDKAFKA], nodes="Abc,Abc,Abc", seconds=900, kafka=PREVIOUS_KAFKA)
@scenario(Tier.PRODUCT, needs=[Need.LIBRDKAFKA], nodes="Abc,Abc,Abc", seconds=900, kafka=OLDEST_KAFKA)
def migration_to_the_other_implementation_and_back(cluster: Cluster) -> list[str]:
    """Ringmain's nodes become Apache's and the other way round, one at a time and under load, on the same directories."""
    cluster.create("kind", "--config", "min.insync.replicas=2", partitions=3)
    load = Load(cluster, "kind", 3)
    problems = []
    for turn in range(2):
        for node in sorted(cluster.nodes, key=lambda n: n is cluster.active_controller()):
            load.wait_for_records()
            if not node.stop():
                problems.append(f"node {node.id} does not stop by itself")
            node.plan = Plan("A" if node.plan.kind == "R" else "R", node.plan.roles)
            name = f"kind-{turn}-{node.id}"
            if not wait_for(lambda name=name: try_create(cluster, name), 30, 0.2):  # type: ignore[misc]
                problems.append(f"no topic can be made while node {node.id} is away")
            node.start()
            for partition in range(3):
                cluster.wait_for_isr("kind", 3, partition, seconds=120)
    return problems + load.stop() + compare(cluster, "kind")


def placement(cluster: Cluster, topic: str) -> list[list[int]]:
    answer = cluster.query("topic", "describe", topic)
    return [part["replicas"] for part in answer[0]["partitions"]] if answer else []


def read_plain(cluster: Cluster, topic: str) -> list[str]:
    return cluster.run("consume", topic, "--exit", seconds=120).stdout.splitlines()
