"""Tests that the servers of parallel tests never get the same port."""

from __future__ import annotations

import subprocess
import sys
from concurrent.futures import ProcessPoolExecutor
from pathlib import Path

TOP = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(TOP))

from tests.harness.ports import free_port
from tests.harness.results import Results


def main() -> int:
    results = Results("ports")
    with ProcessPoolExecutor(4) as pool:
        ports = list(pool.map(free_port, ["127.0.0.1"] * 1000, chunksize=50))
    script = '. "$0"; cd /; free_port', str(TOP / "tests/support/broker.sh")
    ports.append(int(subprocess.check_output(["bash", "-c", *script])))
    results.check("no port is given out twice", len(set(ports)) == len(ports))
    results.check("no port is in the default ephemeral range", max(ports) < 32768)
    return results.finish()


if __name__ == "__main__":
    sys.exit(main())
