#!/usr/bin/env python3
"""The image under real Docker and on a real Kubernetes node. Each engine has namespaces of its own, without a route out.

They need root. To work on a scenario or the chart, start a cluster with --cluster."""

from __future__ import annotations

import contextlib
import functools
import os
import signal
import sys
from pathlib import Path

sys.path[0] = str(Path(__file__).resolve().parents[2])

from tests.engines import docker, kubernetes
from tests.engines.scenario import SCENARIOS, Scenario
from tests.harness.nodes import TOP
from tests.harness.requirements import Need
from tests.harness.runner import Case, Tier, file_of, import_all, make_parser, name_of, run_cases
from tests.harness.scheduler import Mode

ENGINES = {"docker": docker.prepare, "kubernetes": kubernetes.prepare}


def prepare(scenario: Scenario) -> None:
    ENGINES[scenario.engine]()
    scenario.prepare()


def cases(binary: str) -> list[Case]:
    """An engine's cgroup outweighs other processes, so no test with a time limit runs beside it."""
    import_all((path for path in Path(__file__).parent.glob("*.py") if path.stem != "run"), "tests.engines.")
    return [Case(name_of(each.function), Tier.DEPLOYMENT, (Need.NAMESPACES, *each.needs), each.seconds,
                 functools.partial(each.function, os.path.abspath(binary)), each.engine, functools.partial(prepare, each), Mode.APART,
                 sources=(file_of(each.function), "tests/engines/run.py"))
            for each in SCENARIOS]


def keep_cluster(binary: str) -> None:
    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, signal.default_int_handler)
    with contextlib.suppress(KeyboardInterrupt), kubernetes.running(binary) as cluster:
        script = cluster.folder / "enter"
        code = "import os, sys; sys.path[0] = sys.argv[1]; from tests.engines import kubernetes; kubernetes.attach(sys.argv[2]); " \
               "os.execvp('env', ['env', '--default-signal', *sys.argv[3:]])"
        script.write_text(f'#!/bin/sh\nexec "{sys.executable}" -c "{code}" "{TOP}" "{cluster.folder}" "${{@:-bash}}"\n')
        script.chmod(0o755)
        print(f"The cluster runs until process {os.getpid()} is interrupted. The logs are in {cluster.host.root}/var/log.\n"
              f"  a shell or a command:  {script} [kubectl get pods]\n"
              f"  in Python:             cluster = tests.engines.kubernetes.attach('{cluster.folder}')\n"
              f"  a rebuilt image:       {sys.argv[0]} {binary} --load {cluster.folder} [--tag TAG]", flush=True)
        while True:
            signal.pause()


def main() -> int:
    parser = make_parser(__doc__)
    parser.add_argument("--cluster", action="store_true", help="start Kubernetes with the image, and keep it until interrupted")
    parser.add_argument("--load", metavar="FOLDER", help="build the image again, and load it into the cluster of that folder")
    parser.add_argument("--tag", default="latest", help="the tag that --load gives the image")
    arguments = parser.parse_args()
    if arguments.cluster:
        keep_cluster(arguments.binary)
    elif arguments.load:
        docker.prepare()
        kubernetes.attach(arguments.load).load_image(arguments.binary, f"ringmain:{arguments.tag}")
    else:
        return run_cases("engines", cases(arguments.binary), arguments)
    return 0


if __name__ == "__main__":
    sys.exit(main())
