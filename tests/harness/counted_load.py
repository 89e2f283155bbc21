"""A producer with any settings, whose lost, duplicated and failed records are counted instead of being reported as problems."""

from __future__ import annotations

import json
import select
import subprocess
from dataclasses import dataclass
from pathlib import Path

from tests.harness.load import read
from tests.harness.nodes import TOP, Cluster, end_with_parent
from tests.harness.programs import python_with


def install_clients() -> Path:
    return python_with("histories", "confluent-kafka==2.16.2", "aiokafka==0.15.0") / "bin/python"


@dataclass(frozen=True)
class Counts:
    sent: int
    failed: int  # the producer got an error, or was still waiting at the end
    lost: int  # acknowledged, and not in the log
    duplicated: int
    longest_wait: float  # in seconds, of an acknowledged record


class CountedLoad:
    """Returns after the first acknowledgement. It sends `limit` records, or else until it is stopped."""

    def __init__(
        self, cluster: Cluster, topic: str, *settings: str, library: str = "librdkafka", per_second: int = 1000, size: int = 10, limit: int = 0
    ) -> None:
        self.cluster, self.topic, self._output = cluster, topic, ""
        words = [install_clients(), TOP / "tests/cluster/clients/counting_producer.py", library, cluster.bootstrap, topic, per_second, size, limit]
        with (cluster.folder / f"{topic}.log").open("a") as log:
            self.process = subprocess.Popen(
                [*map(str, words), *settings], stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, text=True, preexec_fn=end_with_parent
            )
        cluster.loads.append(self.process)
        assert self.process.stdout
        if not select.select([self.process.stdout], [], [], 90)[0]:
            raise RuntimeError(f"no record of {topic} was acknowledged")

    def stop(self) -> None:
        self._output = self._output or self.process.communicate(timeout=300)[0]

    def count(self) -> Counts:
        """A last record with acks=all makes all earlier ones readable."""
        self.stop()
        report = json.loads(self._output.splitlines()[-1])
        CountedLoad(self.cluster, self.topic, limit=1).stop()
        stored = [number for number, _ in read(self.cluster, self.topic, 0) if number > 0]
        acknowledged = set(report["acknowledged"])
        lost = len(acknowledged - {0, *stored})
        return Counts(report["sent"], report["sent"] - len(acknowledged), lost, len(stored) - len(set(stored)), round(report["longest_wait"], 1))
