"""tuning/deploy.sh on a running cluster. units.py follows docs/deploy.md to a new one."""

from __future__ import annotations

import subprocess
from pathlib import Path

from tests.harness.nodes import end_with_parent, wait_for
from tests.harness.results import Results
from tests.harness.runner import Tier
from tests.packaging.operator_machine import (HOSTS, SECURITY, checked_load, earlier_package, invocations, operated, prepare_upgrade,
                                              rolling_restart, start_earlier_cluster, versions)
from tests.packaging.support import WAIT_SECONDS, run, test


@test(Tier.ALL, prepare=prepare_upgrade)
def upgrade_waits_before_and_after_each_restart(checks: Results, binary: str, work: Path) -> None:
    def asks(subcommand: str) -> bool:
        """Whether the first host still runs it after three seconds."""
        found = f"pgrep --older 3 -f '^/var/lib/.*/ringmain cluster {subcommand} '"
        return wait_for(lambda: servers[0].attempt(found).returncode == 0, 2 * WAIT_SECONDS, 0.5)

    earlier, log = earlier_package(work), work / "log"
    with operated(binary, work, *HOSTS) as (servers, client), log.open("w") as output:
        start_earlier_cluster(servers, earlier, client)
        before_upgrade = versions(servers)
        with checked_load(checks, client), rolling_restart(checks, servers):
            servers[2].run("systemctl stop ringmain")
            before = invocations(servers[:2])
            node_files = sorted(SECURITY.glob("node-*"))
            command = [Path("tuning/deploy.sh"), *Path("build").glob("ringmain_*.deb"), *node_files]
            deploy = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=output, stderr=output, preexec_fn=end_with_parent)
            checks.check("no node stops while another is down", asks("ok-to-stop") and invocations(servers[:2]) == before, log.read_text())
            servers[2].run("systemctl start ringmain")
            checks.check("the script then ends", deploy.wait(5 * WAIT_SECONDS) == 0, log.read_text())
            ended = client.run("cluster", "wait", "--node", "3", "--max-wait", "0")
            checks.check("the last node is in sync by then", ended.returncode == 0, ended.stderr)
        checks.check("all nodes run the new release", versions(servers) == {run(binary, "version").stdout.strip()}, versions(servers))
        back = subprocess.run([Path("tuning/deploy.sh"), earlier, node_files[2]], stdin=subprocess.DEVNULL, stdout=output, stderr=output,
                              timeout=5 * WAIT_SECONDS, preexec_fn=end_with_parent)
        checks.check("a node can go back", back.returncode == 0 and versions(servers[2:]) == before_upgrade, log.read_text())
