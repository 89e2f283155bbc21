"""Ringmain's own clients after an unclean election that has replaced records which they had read (KIP-320)."""

from __future__ import annotations

import contextlib
import signal
import subprocess

from tests.harness.gateway import Gateway
from tests.harness.nodes import Cluster, Node, end_with_parent, pause_process, wait_for
from tests.harness.numbered_topic import await_isr, create, numbers, write
from tests.harness.scenario import Need, Tier, scenario
from tests.harness.sql import PATIENCE_SECONDS, Checks, Running

SETTINGS = {"group.initial.rebalance.delay.ms": "0"}
INSERT = "INSERT INTO copy SELECT value FROM t WHERE offset >= 0 EMIT CHANGES LIMIT 20"
TRUNCATED = "was truncated to offset 10"
NEW = list(range(101, 121))


def elect(cluster: Cluster, short: Node, whole: Node, last: int = NEW[-1]) -> None:
    """Offsets 10 to 19 are lost, and by default the new leader's log grows beyond them."""
    whole.stop()
    short.start()

    def is_elected() -> bool:
        cluster.run("cluster", "elect", "t", "--unclean")
        return cluster.leader("t") is short

    if not wait_for(is_elected, PATIENCE_SECONDS, 0.2):
        raise RuntimeError(f"the unclean election failed: {cluster.partition('t')}")
    write(cluster, NEW[0], last)


def prepare(cluster: Cluster, short: Node, whole: Node) -> None:
    """The coordinators stay on node 1, so that the committed offsets survive the election."""
    for topic in ("__consumer_offsets", "__transaction_state", "copy"):
        cluster.assign(topic, [1])
    create(cluster, whole.id, short.id)
    write(cluster, 1, 10)
    short.stop()
    await_isr(cluster, whole.id)
    write(cluster, 11, 20)


def assigned(gateway: Gateway, reset: str) -> str:
    instance = gateway.instance(reset, "a", auto_offset_reset=reset)
    gateway.call("POST", f"{instance}/assignments", {"partitions": [{"topic": "t", "partition": 0}]}).expect(204)
    return instance


@scenario(Tier.CI, nodes="Rbc,Rb,Rb", settings=SETTINGS)
@scenario(Tier.PRODUCT, nodes="Rbc,Ab,Rb", settings=SETTINGS, needs=[Need.KAFKA])
def clients_skip_nothing_after_an_unclean_election(cluster: Cluster) -> list[str]:
    checks = Checks(cluster)
    _, short, whole = cluster.brokers
    prepare(cluster, short, whole)
    with Gateway(cluster) as gateway, contextlib.ExitStack() as stack:
        live, idle, strict = (assigned(gateway, reset) for reset in ("earliest", "latest", "none"))
        gateway.call("GET", f"{idle}/records?timeout=0").expect(200)
        gateway.call("POST", f"{strict}/positions", {"offsets": [{"topic": "t", "partition": 0, "offset": 0}]}).expect(204)
        stopped = gateway.instance("stopped", "a", "t", auto_commit_enable="true")
        for instance in (live, strict, stopped):
            gateway.poll(instance, 20)
        gateway.call("DELETE", stopped).expect(204)
        events = (event for event in gateway.events("/topics/t/events?offset=19&format=json") if "data" in event)
        next(events)
        checks.rows(INSERT, [(20,)])
        checks.equal("the group's first run", cluster.run("consume", "t", "--group", "cli", "--count", "20").stdout, numbers(1, 20))
        tail = Running(cluster, "SELECT offset FROM t WHERE offset >= 19 EMIT CHANGES")
        stack.callback(tail.process.kill)
        checks.equal("the last record before the election", tail.next_values(), (19,))
        command = [cluster.binary, "consume", "t", "--offset", "19", "--count", "21", "--bootstrap", cluster.bootstrap]
        consumer = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, preexec_fn=end_with_parent)
        stack.callback(consumer.kill)
        assert consumer.stdout is not None
        consumer.stdout.readline()

        clients = (gateway.process, tail.process, consumer)
        for client in clients:
            pause_process(client)
        elect(cluster, short, whole)
        for client in clients:
            client.send_signal(signal.SIGCONT)

        successor = gateway.instance("stopped", "b", "t")
        for name, instance in (("a running instance", live), ("one that waited at the end", idle), ("a new instance", successor)):
            checks.equal(name, [record["value"] for record in gateway.poll(instance, 10)], NEW)
        checks.true("the gateway logs the truncation", "truncated" in gateway.log())
        checks.true("an event stream goes back", '"value":101,' in next(events)["data"])
        refusal = gateway.call("GET", f"{strict}/records?timeout={PATIENCE_SECONDS * 500}")
        checks.true("auto.offset.reset=none fails", refusal.status == 416 and TRUNCATED in refusal.text.decode(), refusal)
        if checks.problems:  # the others would wait for the records that they have skipped
            return checks.problems
        checks.true("a continuous query fails", tail.says(TRUNCATED) and tail.end() == 1, tail.errors)
        checks.refused(INSERT, TRUNCATED)
        running = consumer.communicate(timeout=PATIENCE_SECONDS)
        resumed = cluster.run("consume", "t", "--group", "cli", "--count", "20")
        for name, (output, errors) in (("consume", running), ("consume --group", (resumed.stdout, resumed.stderr))):
            checks.true(f"{name} goes back and says so", output == numbers(NEW[0], NEW[-1]) and TRUNCATED in errors, (output, errors))
    return checks.problems


@scenario(Tier.CI, nodes="Rbc,Rb,Rb", settings=SETTINGS)
def a_group_beyond_the_end_of_a_truncated_log_is_not_at_its_end(cluster: Cluster) -> list[str]:
    checks = Checks(cluster)
    _, short, whole = cluster.brokers
    prepare(cluster, short, whole)
    command = ("consume", "t", "--group", "cli", "--exit")
    checks.equal("before the election", cluster.run(*command).stdout, numbers(1, 20))
    elect(cluster, short, whole, 103)
    for name, expected in (("after the election", numbers(101, 103)), ("once more", "")):
        done = cluster.run(*command)
        checks.equal(name, (done.returncode, done.stdout), (0, expected))
    return checks.problems
