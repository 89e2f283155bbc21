"""A change that the Ansible role must stop at the first node and take back, on a secured cluster under load."""

from __future__ import annotations

import contextlib
import threading
import time
from collections.abc import Iterator
from pathlib import Path

from tests.harness.nodes import wait_for
from tests.harness.results import Results
from tests.harness.runner import Tier
from tests.packaging.ansible_role import Play, configurations, interruption, prepare
from tests.packaging.nspawn import Container
from tests.packaging.operator_machine import HOSTS, PARTITIONS, Client, checked_load, invocations, operated, rolling_restart
from tests.packaging.support import self_signed, test
from tests.packaging.units import CONFIG

LONGEST_STALL_SECONDS = 45
WAIT_SECONDS = 240  # a definite refusal must end the run much earlier
HOST = "{{ inventory_hostname }}"
RESTORED = "has its previous settings again"
OWN_STORE = {"listener.name.client.ssl.keystore.type": "PEM", "listener.name.client.ssl.keystore.location": "/etc/ringmain/files/own.pem"}

# Settings, and what the run says of them.
Table = list[tuple[dict[str, object], str]]
BETWEEN_NODES: Table = [
    ({"ssl.principal.mapping.rules": "RULE:^CN=(.*)$/$1/"}, RESTORED),
    ({"listener.security.protocol.map": "CLIENT:SASL_SSL,INTERNAL:SSL,CONTROLLER_SSL:PLAINTEXT"}, RESTORED),
    ({"ssl.truststore.location": "/etc/ringmain/files/own.pem"}, "cannot connect to each other"),
    ({"listener.name.internal.ssl.client.auth": "none"}, "could let somebody in"),
    ({"authorizer.class.name": "kafka.security.authorizer.AclAuthorizer"}, "authorizer.class.name"),
    ({"authorizer.class.name": None}, "authorizer.class.name"),
    ({"ringmain.memory.bytes": 4096}, RESTORED),
    ({"ringmain.memory.bytes": 4000000}, RESTORED),
]
OF_CLIENTS: Table = [
    ({"listener.name.client.sasl.enabled.mechanisms": "SCRAM-SHA-256"}, RESTORED),
    ({"advertised.listeners": f"CLIENT://localhost:9092,INTERNAL://{HOST}:9094,CONTROLLER_SSL://{HOST}:9093"}, RESTORED),
    ({"listeners": "CLIENT://192.0.2.1:9092,INTERNAL://:9094,CONTROLLER_SSL://:9093"}, RESTORED),
    (dict(OWN_STORE), RESTORED),
]


@contextlib.contextmanager
def clients_go_on(checks: Results, client: Client) -> Iterator[None]:
    def watch() -> None:
        last = dict.fromkeys(range(PARTITIONS), time.monotonic())
        with (client.folder / "orders.acked").open() as acknowledged:
            while not done.wait(0.5):
                last |= {int(line.split()[0]): time.monotonic() for line in acknowledged.readlines() if line.count(" ") == 2}
                stalls.append(time.monotonic() - min(last.values()))

    stalls: list[float] = []
    done, watcher = threading.Event(), threading.Thread(target=watch)
    watcher.start()
    try:
        yield
    finally:
        done.set()
        watcher.join()
    checks.check("every partition goes on taking records", max(stalls) < LONGEST_STALL_SECONDS, max(stalls))


@contextlib.contextmanager
def loaded_cluster(checks: Results, binary: str, work: Path) -> Iterator[tuple[list[Container], Client, Play]]:
    with operated(binary, work, *HOSTS) as (servers, client):
        store = work / "store.pem"
        certificate = self_signed(work / "own")
        store.write_text((work / "own.key").read_text() + certificate.read_text())
        play = Play(ringmain_files={"own.pem": str(store)}, ringmain_max_wait_seconds=WAIT_SECONDS)
        play.settings["leader.imbalance.check.interval.seconds"] = 5  # so that a damaged node would get its leaderships back
        play.run()
        client.log_in_as_admin()
        with checked_load(checks, client):
            yield servers, client, play


def check_table(checks: Results, servers: list[Container], client: Client, play: Play, table: Table) -> None:
    before, files = invocations(servers[1:]), configurations(servers)
    for settings, text in table:
        with clients_go_on(checks, client):
            begin = time.monotonic()
            outcome = play.attempt(ringmain_host_settings=settings)
        checks.check(f"{settings} fails early", outcome.fails_with(text) and time.monotonic() - begin < WAIT_SECONDS, outcome)
        checks.check("no second node is touched, and the first is restored", (invocations(servers[1:]), configurations(servers)) == (before, files))
    healed = play.run()
    checks.check("the old values need no change", healed.changed == [], healed)
    checks.check("the cluster is in sync", client.run("cluster", "wait", "--max-wait", "50s").returncode == 0)


@test(Tier.DEPLOYMENT, prepare=prepare)
def value_that_breaks_a_node_is_taken_back(checks: Results, binary: str, work: Path) -> None:
    with loaded_cluster(checks, binary, work) as (servers, client, play):
        check_table(checks, servers, client, play, BETWEEN_NODES)


@test(Tier.DEPLOYMENT, prepare=prepare)
def value_that_locks_clients_out_is_taken_back(checks: Results, binary: str, work: Path) -> None:
    with loaded_cluster(checks, binary, work) as (servers, client, play):
        check_table(checks, servers, client, play, OF_CLIENTS)
        before = invocations(servers)
        play.run("--limit", "kafka1", ringmain_host_settings=OWN_STORE, ringmain_login_file="")
        checks.check("without the login, the change goes through", invocations(servers)[0] != before[0])
        refused = play.attempt(ringmain_host_settings=OWN_STORE)
        checks.check("but not to a second node", refused.fails_with("does not admit a client") and invocations(servers)[1:] == before[1:], refused)
        play.run()

        drives = {"log.dirs": "/var/lib/ringmain,/srv/new"}
        with interruption(servers[0], has_restarted=True):
            play.attempt(ringmain_host_settings=drives | OWN_STORE)
        created = client.run("topic", "create", "new", "--partitions", "6", "--replication-factor", "3", "--timeout", "5s")
        checks.check("the new drive gets replicas", wait_for(lambda: any((servers[0].root / "srv/new").glob("new-*")), 60), created)
        restored = play.attempt(ringmain_host_settings=drives | OWN_STORE)
        checks.check("the change is taken back", restored.fails_with(RESTORED), restored)
        checks.check("the drive stays", restored.fails_with("Keep that value") and "/srv/new" in configurations(servers)[0], restored)


@test(Tier.DEPLOYMENT, prepare=prepare)
def damaged_node_is_repaired_first(checks: Results, binary: str, work: Path) -> None:
    with loaded_cluster(checks, binary, work) as (servers, client, play), clients_go_on(checks, client):
        before, files = invocations(servers[1:]), configurations(servers)
        wrong = BETWEEN_NODES[0][0]
        with interruption(servers[0], has_restarted=True):
            play.attempt(ringmain_host_settings=wrong)
        assert "ssl.principal.mapping.rules" in configurations(servers)[0]
        refused = play.attempt("--limit", "kafka2", ringmain_host_settings={"num.partitions": 7}, ringmain_max_wait_seconds=2)
        checks.check("no other node may stop", refused.fails_with("ok-to-stop"), refused)
        again = play.attempt(ringmain_host_settings=wrong)
        checks.check("the same values fail at the same node", again.fails_with(RESTORED), again)
        checks.check("the others are unchanged", (invocations(servers[1:]), configurations(servers)) == (before, files))

        servers[2].run(f"sed -i 's/^super.users=.*/super.users=User:admin/' {CONFIG}; systemctl restart ringmain")
        play.settings["num.partitions"] = 7
        with rolling_restart(checks, [servers[2], *servers[:2]]):
            play.run()
