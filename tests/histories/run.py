"""Six client libraries work on a cluster under overlapping faults, and their history is checked. See docs/histories.md."""

from __future__ import annotations

import argparse
import math
import random
import re
import sys
import time
from collections.abc import Callable
from pathlib import Path
from typing import NamedTuple

sys.path.insert(0, str(Path(__file__).resolve().parents[2]))

from tests.harness.network import Network
from tests.harness.nodes import Cluster, Plan, wait_for
from tests.harness.programs import build_release
from tests.harness.requirements import Need, missing
from tests.harness.results import Results
from tests.histories import check, final_state
from tests.histories.faults import Faults
from tests.histories.history import PARTITIONS, TOPICS, History, now
from tests.histories.messages import call
from tests.histories.proxy import BROKER_PORT, Proxy
from tests.histories.sessions import Program, install
from tests.histories.workers import workers_of

ROUND_SECONDS = 60
RECOVERY_SECONDS = 300
REFUSAL_SECONDS = 600  # The control that needs a race goes on until the race has occurred.
SETTINGS = {
    "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,PROXIED:PLAINTEXT",
    "min.insync.replicas": "2",
    "auto.create.topics.enable": "false",
    "offsets.topic.num.partitions": str(PARTITIONS),
    "transaction.state.log.num.partitions": str(PARTITIONS),
    "transaction.abort.timed.out.transaction.cleanup.interval.ms": "1000",
    "group.consumer.min.session.timeout.ms": "6000",
    "group.consumer.session.timeout.ms": "6000",
    "group.consumer.min.heartbeat.interval.ms": "1000",
    "group.consumer.heartbeat.interval.ms": "1000",
    # The internal logs are read from their beginning.
    "metadata.log.max.snapshot.interval.ms": "0",
    "log.cleaner.min.compaction.lag.ms": "604800000",
}


class Control(NamedTuple):
    """A run that breaks a promise on purpose. The defaults describe an ordinary run."""

    anomaly: str = ""  # that the checker must report
    faults: tuple[str, ...] = ()  # Only those that cause it are used, so that a short run is enough.
    acks: str = "all"
    release: str = ""  # the commit that replaces the binary


CONTROLS = {
    "acks-1": Control("lost record", ("isolate", "elect_often"), acks="1"),
    "stale-verification": Control("correct batch refused", ("elect_often",), release="cad0198"),  # 0.5.0
}


def start_cluster(cluster: Cluster, proxy: Proxy) -> None:
    for node in cluster.brokers:
        direct = f"PLAINTEXT://{node.address}" + f",CONTROLLER://{node.host}:{node.controller_port}" * node.is_controller
        node.settings["listeners"] = f"{direct},PROXIED://{node.host}:{BROKER_PORT}"
        node.settings["advertised.listeners"] = f"{direct},PROXIED://{proxy.addresses[node.id]}"
        if node.plan.kind == "R":
            node.settings |= {"ringmain.shards": "2", "ringmain.journal.bytes": str(16 << 20)}
    cluster.start()
    for topic in TOPICS:
        cluster.create(topic, "--config", f"segment.bytes={1 << 20}", partitions=PARTITIONS)


def unreplicated(cluster: Cluster) -> list[str]:
    """According to any broker."""
    found = []
    for node in cluster.brokers:
        try:
            topics = call(node, "Metadata", 9, {"Topics": None}, 5)["Topics"]
        except OSError:
            return [f"node {node.id}"]
        for name, partition in ((topic["Name"], partition) for topic in topics for partition in topic["Partitions"]):
            if partition["LeaderId"] < 0 or len(partition["IsrNodes"]) < len(partition["ReplicaNodes"]):
                found.append(f"the replicas of {name}-{partition['PartitionIndex']}")
    return sorted(set(found))


class Run:
    def __init__(self, cluster: Cluster, history: History, commands: dict[str, list[str]], seed: int, control: Control) -> None:
        self.cluster, self.history, self.control = cluster, history, control
        self.proxy = Proxy(cluster.brokers, history)
        start_cluster(cluster, self.proxy)
        bootstrap = ",".join(self.proxy.addresses.values())
        self.programs = [Program(library, command, bootstrap, cluster.folder) for library, command in commands.items()]
        self.workers = [worker for program in self.programs for worker in workers_of(program, history, control.acks)]
        self.faults = Faults(cluster, self.programs, history, seed, control.faults)
        self.administrator = self.faults.administrator
        for thread in (*self.workers, self.administrator):
            thread.start()

    def _wait_for_none(self, lacking: Callable[[], list[str]]) -> list[str]:
        deadline = now() + RECOVERY_SECONDS
        while (found := lacking()) and now() < deadline:
            time.sleep(0.5)
            self.faults.supervise()
        return found

    def _idle_workers(self) -> list[str]:
        """The time of the clients runs from the recovery of the cluster, because a node can be slow to start."""
        for worker in self.workers:
            worker.calm_since = min(worker.calm_since, now())
        return [worker.name for worker in self.workers if worker.succeeded_at < worker.calm_since]

    def _recover(self) -> bool:
        """Waits until every replica is in sync, a topic can be created, and every worker has made progress."""
        self.proxy.is_faulty = self.administrator.is_active = False
        start = now()
        lacking = (
            self._wait_for_none(lambda: unreplicated(self.cluster))
            or self._wait_for_none(lambda: [] if self.administrator.create_topic() else ["the creation of topics"])
            or self._wait_for_none(self._idle_workers)
        )
        self.history.add("recovery", start=start, missing=lacking)
        print(f"  after {now() - start:.0f} s without faults: {f'no progress of {lacking}' if lacking else 'everything works'}", flush=True)
        return not lacking

    def _reset_progress(self) -> None:
        for worker in self.workers:
            worker.calm_since = math.inf

    def _work_during_outage(self) -> bool:
        """The other faults end within seconds, so they do not show a client that waits for one particular broker."""
        with self.faults.outage():
            self._reset_progress()
            start = now()
            idle = self._wait_for_none(self._idle_workers)
            self.history.add("recovery", start=start, missing=idle)
            print(f"  after {now() - start:.0f} s without a broker: {f'no progress of {idle}' if idle else 'every client works'}", flush=True)
        return not idle

    def run_rounds(self, seconds: float) -> None:
        has_recovered = self._recover()
        awaits_refusal = self.control.anomaly == "correct batch refused"
        end = now() + (max(seconds, REFUSAL_SECONDS) if awaits_refusal else seconds)
        while has_recovered and now() < end and not (awaits_refusal and self.proxy.has_seen_refusal):
            seconds_left = end - now()
            if not self.control.faults and not self._work_during_outage():
                return
            self.proxy.is_faulty = self.administrator.is_active = True
            self._reset_progress()
            self.faults.run(min(ROUND_SECONDS, seconds_left))
            has_recovered = self._recover()

    def finish(self) -> None:
        for worker in self.workers:
            if not worker.is_alive():
                self.history.add("exit", process=worker.name, text="the worker's thread has raised an exception")
            worker.is_stopping = True
        wait_for(lambda: not any(worker.is_alive() for worker in self.workers), 10)
        for program in self.programs:
            program.kill()
        for worker in self.workers:
            worker.join()
        start = now()
        try:
            final_state.record(self.cluster, self.history, {worker.group for worker in self.workers if worker.group})
        except final_state.Unavailable as error:
            self.history.add("recovery", start=start, missing=[str(error)])
        self.faults.supervise_nodes()
        for crash in self.cluster.crashes():
            self.history.add("exit", process="a node", text=crash)
        for node in self.cluster.nodes:
            node.kill()
            for report in sorted(set(re.findall(r"\w+: \w+Sanitizer:[^(\n]*", node.log()))):
                self.history.add("exit", process=f"node {node.id} ({node.plan.kind})", text=report)


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binary")
    parser.add_argument("--seconds", type=float, default=180, help="how long faults are started")
    parser.add_argument("--nodes", default="Rbc,Rbc,Rbc", help="R is Ringmain, A Apache Kafka, b a broker and c a controller")
    parser.add_argument("--control", choices=CONTROLS, help="break a promise on purpose, and pass only if the checker reports that")
    parser.add_argument("--seed", type=int, default=random.randrange(1 << 31), help="of the faults; the timing is not repeatable")
    parser.add_argument("--keep", action="store_true", help="keep the history, logs and data of a run that passes")
    arguments = parser.parse_args()
    if sum("b" in plan.roles for plan in Plan.read(arguments.nodes)) < 3:
        parser.error("--nodes needs at least three brokers")
    return arguments


def main() -> int:
    arguments = parse_arguments()
    results = Results(f"histories, control {arguments.control}" if arguments.control else "histories")
    if reason := missing([Need.KAFKA, Need.GO, Need.NPM, Need.NAMESPACES]):
        results.skip("the run", reason)
        return results.finish()
    commands = install()
    control = CONTROLS.get(arguments.control, Control())
    binary = build_release(control.release) if control.release else arguments.binary
    with Cluster(binary, Plan.read(arguments.nodes), SETTINGS, Network.open()) as cluster:
        history = History(cluster.folder / "history.jsonl")
        history.add("run", nodes=arguments.nodes)
        print(f"nodes {arguments.nodes}, seed {arguments.seed}, in {cluster.folder}", flush=True)
        run = Run(cluster, history, commands, arguments.seed, control)
        run.run_rounds(arguments.seconds)
        run.finish()
        check.report(history.path, results, control.anomaly)
        cluster.keeps_folder = arguments.keep or results.failed > 0
        if cluster.keeps_folder:
            print(f"The logs and data are kept. To check again: python3 tests/histories/check.py {history.path}")
    return results.finish()


if __name__ == "__main__":
    sys.exit(main())
