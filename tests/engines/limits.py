"""The broker in a container finds the limits that the engine has set in its cgroup."""

from __future__ import annotations

from tests.engines import docker
from tests.engines.scenario import scenario
from tests.harness.checks import require, require_equal
from tests.packaging.support import http_get

MEMORY_BYTES = 256 << 20


@scenario("docker")
def budget_fits_into_the_memory_limit_of_docker(binary: str) -> list[str]:
    with docker.running(binary) as engine:
        engine.enter()
        engine.docker("run", "--detach", "--name=limited", f"--memory={MEMORY_BYTES}", "--publish=127.0.0.1:9404:9404", "ringmain")
        logs = ("sh", "-c", "docker logs limited 2>&1")
        engine.host.wait_until(lambda: 'msg="ready"' in engine.host.run(*logs), "the broker is ready")
        engine.docker("exec", "--interactive", "limited", "ringmain", "produce", "greetings", text="hello\n")
        records = engine.docker("exec", "limited", "ringmain", "consume", "greetings", "--beginning", "--exit")
        require_equal("the records", records, "hello\n")
        lines = http_get("http://127.0.0.1:9404/metrics")[1].splitlines()
        budget = sum(float(line.split()[-1]) for line in lines if line.startswith("ringmain_memory_limit_bytes"))
        require(0 < budget <= MEMORY_BYTES, f"the budget of {budget:.0f} bytes fits into the container")
    return []
