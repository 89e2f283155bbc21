"""The `docker` and `docker compose` commands of README.md and docs/container-image.md, as they are printed, under real Docker."""

from __future__ import annotations

import contextlib
import json
import os
import re
import subprocess
from collections.abc import Iterator
from pathlib import Path

from tests.engines import docker
from tests.engines.docker import Docker
from tests.engines.programs import output
from tests.engines.scenario import scenario
from tests.harness.checks import require, require_equal, wait_until
from tests.harness.manual import code_blocks, printed
from tests.harness.network import NET, Network, enter
from tests.harness.nodes import TOP, end_with_parent
from tests.harness.requirements import Need
from tests.packaging.support import HELLO_IN_BASE64, WAIT_SECONDS, http_get, kcat_consume

PAGE = "docs/container-image.md"
RECIPE = TOP / "tuning/container"
SERVICES = ("kafka1", "kafka2", "kafka3")
RECORDS = "http://localhost:9404/api/records?name=greetings&partitions="


def shell(script: str, folder: Path = TOP) -> str:
    return output("bash", "-e", "-o", "pipefail", "-c", script, seconds=300, folder=folder)


def another_machine() -> Network:
    network = Network()
    network.add(1)
    return network


def status_for(network: Network) -> int | None:
    """Of the other machine's request for records, which names localhost. None: the port is closed."""
    enter(network.spaces[1])
    try:
        return http_get(RECORDS.replace("localhost", f"{NET}.254") + "0", {"Host": "localhost:9404"})[0]
    except OSError:
        return None
    finally:
        enter(network.switch)


def check_console(network: Network, partitions: str) -> None:
    require_equal("the console's status", http_get("http://127.0.0.1:9404/")[0], 200)
    require(HELLO_IN_BASE64 in (shown := http_get(RECORDS + partitions)[1]), f"the console shows the record: {shown}")
    require_equal("the status for another machine", status_for(network), None)


@contextlib.contextmanager
def container(engine: Docker, command: str) -> Iterator[Path]:
    """Runs a command that stays attached to the container `ringmain`, and yields its log. The broker must stop cleanly."""
    log = engine.host.root / "var/log/container.log"
    with log.open("w") as file:
        process = subprocess.Popen(["bash", "-c", command], stdin=subprocess.DEVNULL, stdout=file, stderr=file, cwd=TOP,
                                   preexec_fn=end_with_parent)
    wait_until(lambda: 'msg="ready"' in log.read_text() or process.poll() is not None, "the broker is ready")
    require(process.poll() is None, f"{command} runs: {log.read_text()}")
    yield log
    shell("docker stop --time 60 ringmain")
    require_equal("the exit status", process.wait(WAIT_SECONDS), 0)


def first_records(engine: Docker, network: Network) -> None:
    program = printed("README.md", "`(docker exec [^`]*)`")
    steps = re.findall("```sh\n(.*?)```", printed("README.md", "(?s)^## First records(.*?)^## "), re.S)
    require(bool(steps), "README has first steps")
    with container(engine, printed("README.md", "^docker run .*")):
        for step in steps:
            require("hello" in shell(step.replace("build/ringmain", program)), f"this prints the record: {step}")
        check_console(network, "0,1,2")
    with container(engine, "docker start --attach ringmain"):
        require("hello" in kcat_consume("localhost:9092", "greetings"), "the records are there after a restart")
    shell("docker rm --volumes ringmain")


def volume_and_profile(engine: Docker) -> None:
    def run_with(*options: str) -> str:
        return printed(PAGE, "^docker run .*").replace("docker run", " ".join(("docker run", *options)))

    volume, profile = printed(PAGE, "`(-v [^`]*)`"), printed(PAGE, "`(--security-opt [^`]*)`")
    with container(engine, run_with(volume)) as log:
        shell(printed(PAGE, r"^echo .*\| docker exec .*"))
        require("using epoll" in log.read_text(), "Docker's default profile forbids io_uring")
    shell("docker rm --volumes ringmain")
    with container(engine, run_with(volume, profile)) as log:
        require_equal("the records of a new container on the volume", kcat_consume("localhost:9092", "greetings"), ["hello"])
        require("using epoll" not in log.read_text(), f"the shipped profile allows io_uring: {log.read_text()}")
    shell("docker rm --volumes ringmain")


def port_on_all_addresses(engine: Docker, network: Network) -> None:
    with container(engine, "docker run --name ringmain -p 9404:9404 ringmain"):
        require_equal("the status for another machine", status_for(network), 403)
        require("CONSOLE_LOCAL=true" in http_get(RECORDS + "0")[1], "the host is told what to set")


@scenario("docker", [Need.KCAT])
def docker_run_serves_records_and_the_console(binary: str) -> list[str]:
    with docker.running(binary) as engine:
        engine.enter()
        for command in {printed(page, "^docker build .*") for page in ("README.md", PAGE)}:
            shell(f"{command} --build-context build={engine.first_stage}")
        network = another_machine()
        first_records(engine, network)
        volume_and_profile(engine)
        port_on_all_addresses(engine, network)
    return []


@scenario("docker", [Need.KCAT])
def compose_runs_three_nodes_that_keep_their_records(binary: str) -> list[str]:
    (commands,) = (block for block in code_blocks(PAGE, "sh") if "docker compose up" in block)
    with docker.running(binary) as engine:
        engine.enter()
        override, build = engine.folder / "override.yaml", {"additional_contexts": {"build": str(engine.first_stage)}}
        override.write_text(json.dumps({"services": {name: {"build": build} for name in SERVICES}}))
        os.environ["COMPOSE_FILE"] = f"{RECIPE}/compose.yaml:{override}"
        require_equal("what the manual's commands print last", shell(commands).splitlines()[-1:], ["hello"])
        check_console(another_machine(), "0")
        log = shell("docker compose logs")
        require(log.count('msg="ready"') == 3 and "level=error" not in log, f"each node starts once, without an error: {log}")
        shell("docker compose stop kafka1")
        require_equal("the records of two nodes", kcat_consume("localhost:29092", "greetings"), ["hello"])
        shell("docker compose down && docker compose up --wait")
        require_equal("the records of new containers", kcat_consume("localhost:39092", "greetings"), ["hello"])
    return []
