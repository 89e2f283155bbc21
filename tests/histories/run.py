"""Seven client libraries work on a cluster under overlapping faults, and their history is checked. See docs/histories.md."""

from __future__ import annotations

import argparse
import math
import random
import re
import sys
import time
from collections.abc import Callable
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2]))

from tests.harness.network import Network
from tests.harness.nodes import SHORT_TIMERS, Cluster, Plan, wait_for
from tests.harness.requirements import Need, missing
from tests.harness.results import Results
from tests.histories import check, final_state
from tests.histories.checked import RuleCounts
from tests.histories.controls import ATTEMPTS, CONTROLS, Control
from tests.histories.ends import EndReader
from tests.histories.faults import Faults
from tests.histories.history import PARTITIONS, TOPICS, History, now
from tests.histories.messages import call
from tests.histories.proxy import BROKER_PORT, DRAIN_SECONDS, NO_FAULTS, Proxy
from tests.histories.sessions import Program, install
from tests.histories.tails import TailReader
from tests.histories.workers import workers_of

ROUND_SECONDS = 60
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
        self.counts = RuleCounts(lambda rule, node, text: history.add("response", rule=rule, node=node, text=text))
        self.proxy = Proxy(cluster.brokers, history, self.counts)
        start_cluster(cluster, self.proxy)
        bootstrap = ",".join(self.proxy.addresses.values())
        self.programs = [Program(library, commands[library], bootstrap, cluster.folder) for library in control.libraries or commands]
        self.workers = [worker for program in self.programs for worker in workers_of(program, history, control.acks)]
        self.faults = Faults(cluster, self.programs, history, seed, control.faults)
        self.administrator = self.faults.administrator
        self.administrator.moves_coordinators = control.moves_coordinators
        self.readers: list[EndReader | TailReader] = [EndReader(cluster, history, self.counts), TailReader(cluster, self.counts)]
        for thread in (*self.workers, self.administrator, *self.readers):
            thread.start()

    def _wait_for_none(self, lacking: Callable[[], list[str]]) -> list[str]:
        deadline = now() + self.control.recovery_seconds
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
        self.proxy.chances, self.administrator.is_active = NO_FAULTS, False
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
        end = now() + seconds
        while has_recovered and now() < end:
            seconds_left = end - now()
            if self.control.faults is None and not self._work_during_outage():
                return
            self.proxy.chances, self.administrator.is_active = self.control.chances, self.control.faults != ()
            self._reset_progress()
            self.faults.run(min(ROUND_SECONDS, seconds_left))
            has_recovered = self._recover()

    def finish(self) -> None:
        for reader in self.readers:
            if not reader.is_alive() or reader.count == 0:
                self.history.add("exit", process=reader.name, text="it has raised an exception, or never got a response")
            reader.is_stopping = True
        for worker in self.workers:
            if not worker.is_alive():
                self.history.add("exit", process=worker.name, text="the worker's thread has raised an exception")
            worker.is_stopping = True
        wait_for(lambda: not any(worker.is_alive() for worker in self.workers), 10)
        for program in self.programs:
            program.kill()
        for worker in self.workers:
            worker.join()
        if not wait_for(self.proxy.is_idle, 2 * DRAIN_SECONDS):
            self.history.add("exit", process="proxy", text="its connections have not ended, so the history lacks their requests")
        self.history.add("rules", applied=self.counts.applied())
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
    parser.add_argument("--seconds", type=float, help="how long faults are started; 180, or less for a control")
    parser.add_argument("--nodes", default="Rbc,Rbc,Rbc", help="R is Ringmain, A Apache Kafka, b a broker and c a controller")
    parser.add_argument("--control", choices=CONTROLS, help="break a promise on purpose, and pass only if the checker reports that")
    parser.add_argument("--seed", type=int, default=random.randrange(1 << 31), help="of the faults and the clients; the timing is not repeatable")
    parser.add_argument("--keep", action="store_true", help="keep the history, logs and data of a run that passes")
    arguments = parser.parse_args()
    if sum("b" in plan.roles for plan in Plan.read(arguments.nodes)) < 3:
        parser.error("--nodes needs at least three brokers")
    return arguments


def run_once(arguments: argparse.Namespace, binary: str, commands: dict[str, list[str]], control: Control) -> set[str]:
    """Returns the kinds of anomalies without a known cause."""
    random.seed(arguments.seed)
    timers = {key: value for key, value in SHORT_TIMERS.items() if key.startswith("ringmain.") and arguments.seed % 2 == 0}
    with Cluster(binary, Plan.read(arguments.nodes), SETTINGS | timers, Network.open()) as cluster:
        history = History(cluster.folder / "history.jsonl")
        history.add("run", nodes=arguments.nodes)
        print(f"nodes {arguments.nodes}, seed {arguments.seed}, in {cluster.folder}", flush=True)
        run = Run(cluster, history, commands, arguments.seed, control)
        run.run_rounds(arguments.seconds or control.seconds)
        run.finish()
        found = check.report(history.path)
        cluster.keeps_folder = arguments.keep or (bool(found) and not control.anomalies)
        if cluster.keeps_folder:
            print(f"The logs and data are kept. To check again: python3 tests/histories/check.py {history.path}")
    return found


def main() -> int:
    arguments = parse_arguments()
    results = Results(f"histories, control {arguments.control}" if arguments.control else "histories")
    if reason := missing([Need.KAFKA, Need.GO, Need.NPM, Need.NAMESPACES]):
        results.skip("the run", reason)
        return results.finish()
    commands = install()
    if control := CONTROLS.get(arguments.control):
        binary, is_found = control.build(arguments.binary, arguments.control), False
        for _ in range(ATTEMPTS):
            if is_found := not run_once(arguments, binary, commands, control).isdisjoint(control.anomalies):
                break
            arguments.seed += 1
        results.check(f"the checker reports one of {control.anomalies}", is_found)
    else:
        check.count_promises(run_once(arguments, arguments.binary, commands, Control()), results)
    return results.finish()


if __name__ == "__main__":
    sys.exit(main())
