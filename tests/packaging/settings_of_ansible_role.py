"""How the Ansible role writes an inventory's values, and which changes of a node's settings it refuses. These tests need no machines."""

from __future__ import annotations

import os
import re
import shutil
import subprocess
from dataclasses import dataclass, field
from pathlib import Path

from tests.harness.nodes import TOP
from tests.harness.results import Results
from tests.harness.runner import Tier
from tests.packaging.ansible_role import ansible, environment
from tests.packaging.support import enter_overlay_root, require, run, test

ROLE = TOP / "tuning/ansible/roles/ringmain"

# What the inventory has, and the line of the file. None: it is refused.
VALUES = [
    ("auto.create.topics.enable: no", "auto.create.topics.enable=false"),
    ("broker.rack: 'no'", "broker.rack=no"),
    ("broker.rack: '2024.10'", "broker.rack=2024.10"),
    ("broker.rack: 7", "broker.rack=7"),
    ("broker.rack: 1.5", "broker.rack=1.5"),
    ("broker.rack: 2024-10-01", "broker.rack=2024-10-01"),
    ("broker.rack: Zürich 東京", "broker.rack=Zürich 東京"),
    ("broker.rack: '  a'", "broker.rack=\\  a"),
    ("broker.rack: '[1, 2]'", "broker.rack=[1, 2]"),
    ("broker.rack: ''", "broker.rack="),
    ("log.flush.interval.ms: 9223372036854775807", "log.flush.interval.ms=9223372036854775807"),
    ("log.retention.bytes: 1_000_000", "log.retention.bytes=1000000"),
    ("log.cleaner.min.cleanable.ratio: 0.50", "log.cleaner.min.cleanable.ratio=0.5"),
    ("log.cleanup.policy: [compact, delete]", "log.cleanup.policy=compact,delete"),
    ("super.users: ['User:CN=a,O=b', 'User:c']", "super.users=User:CN=a,O=b;User:c"),
    ("log.dirs: null", ""),
    ("ssl.key.password: 'a\\b\\'", "ssl.key.password=a\\\\b\\\\"),
    ('ssl.key.password: "a\\nb=c\\r"', "ssl.key.password=a\\nb=c\\r"),
    ("""sasl.jaas.config: 'a.Module required user_a="{b} #$c%";'""", 'sasl.jaas.config=a.Module required user_a="{b} #$c%";'),
    ("broker.rack: no", None),
    ("broker.rack: 2024.10", None),
    ("broker.rack: 010", None),
    ("broker.rack: 2024-10-01T10:00:00Z", None),
    ("listener.name.a.ssl.key.password: 0x5ec7e7", None),
    ("log.retention.hours: 0720", None),
    ("log.retention.minutes: 1:30", None),
    ("log.dirs: [/a, null]", None),
    ("controller.listener.names: [on]", None),
    ("log: {retention.hours: 1}", None),
    ("super.users: [User: a]", None),
    ('broker.rack: "a\\0"', None),
    ("ssl.key.password=5ec7e7:", None),
]
RENDER = """
- hosts: all
  gather_facts: false
  connection: local
  vars_files: [ringmain/vars/main.yml]
  vars: {item: ringmain.properties, ringmain_secure: false, ringmain_settings: {}, ringmain_super_users: []}
  tasks:
    - ansible.builtin.template: {src: ringmain/templates/properties.j2, dest: "{{ playbook_dir }}/{{ inventory_hostname }}.properties"}
"""


@test(Tier.DEPLOYMENT, prepare=ansible)
def value_arrives_or_is_refused_with_its_name(checks: Results, binary: str, work: Path) -> None:
    shutil.copytree(ROLE, work / "ringmain")
    (work / "render.yml").write_text(RENDER)
    (work / "host_vars").mkdir()
    for number, (written, _) in enumerate(VALUES):
        (work / f"host_vars/h{number}.yml").write_text(f"ringmain_host_settings:\n  {written}\n")
    done = subprocess.run([ansible() / "ansible-playbook", "-i", "".join(f"h{number}," for number in range(len(VALUES))), "render.yml"],
                          stdin=subprocess.DEVNULL, capture_output=True, text=True, cwd=work,
                          env=environment(work) | {"ANSIBLE_FILTER_PLUGINS": str(work / "ringmain/filter_plugins")})
    for number, (written, line) in enumerate(VALUES):
        file = work / f"h{number}.properties"
        said = "".join(re.findall(rf"fatal: \[h{number}\].*", done.stdout))
        if line is None:
            named = re.search(f"ringmain_host_settings: .*{re.split('[:=]', written)[0]}", said)
            checks.check(f"`{written}` is refused", named and not file.exists(), said)
        else:
            lines = set(file.read_text().splitlines()[1:]) if file.exists() else {said}
            checks.check(f"`{written}` arrives", lines == ({line, "log.dirs=/var/lib/ringmain"} if line else set()), lines)
    checks.check("no refusal has the value", "5ec7e7" not in done.stdout + done.stderr)


@test(Tier.DEPLOYMENT, prepare=ansible)
def keys_with_free_text_are_known(checks: Results, binary: str, work: Path) -> None:
    rows = re.findall(r"^\| `(\S+)` \| (\w+) \|[^|]*\|([^|]*)\|", (TOP / "docs/configuration.md").read_text(), re.M)
    script = "import sys, ringmain; print(*filter(ringmain.TEXT_KEY.fullmatch, sys.argv[1:]))"
    known = run("env", "-C", ROLE / "filter_plugins", ansible() / "python", "-Bc", script, *(row[0] for row in rows)).stdout.split()
    free = {key for key, kind, valid in rows if kind in ("string", "password", "list", "class") and not valid.strip()}
    typed = {key for key, kind, _ in rows if kind in ("boolean", "double", "int", "long", "short")}
    checks.check("each of them is", len(free) > 50 and free <= set(known), free - set(known))
    checks.check("no boolean or number is", len(typed) > 100 and not typed & set(known), typed & set(known))


@dataclass
class Change:
    """Of a node that is taken over, unless `written` has what the role last wrote."""

    node: str
    staged: str
    refused: str = ""  # the keys
    written: str | None = None
    unit: dict[str, str] = field(default_factory=dict)  # the properties of the service
    files: dict[str, str] = field(default_factory=dict)
    shows: str = ""


def managed(node: str, staged: str, refused: str = "") -> Change:
    return Change(node, staged, refused, written=node)


HOURS, MS, YEAR = "log.retention.hours", "log.retention.ms", "log.retention.hours=8760"
OPTIONS = "RINGMAIN_OPTIONS=--cluster kafka1"
AUTHORIZER = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer"
EMPTY_DISK, NEW_MACHINE = {"/data/meta.properties": ""}, {"Environment": ""}
PEER = {"/unit/cluster": '{"brokers": [{"id": 2, "host": "b", "reachable": true}, {"id": 3, "host": "c", "reachable": false}]}',
        "/unit/config": f"{HOURS}    8760   file, read-only\nlog.retention.bytes    5    cluster\nnode.id    2    file, read-only\n"}
CHANGES = [
    Change(YEAR, f"{HOURS}=168", HOURS, shows=f"{HOURS}: 8760 -> 168"),
    Change(YEAR, "", HOURS, shows="would remove"),
    Change(YEAR, f"{YEAR}\n{MS}=1000", MS),
    Change("", f"{HOURS}=24", HOURS),
    Change("", YEAR, HOURS),
    Change("", "log.retention.bytes=1000", "log.retention.bytes"),
    Change("", "log.cleanup.policy=compact", "log.cleanup.policy"),
    Change("", f"{HOURS}=168\nnum.partitions=3", shows="num.partitions: (not set) -> 3"),
    Change("log.roll.hours=1", "log.roll.hours=1\nlog.roll.ms=5", "log.roll.ms"),
    Change("ssl.client.auth=required", "ssl.client.auth=required\nlistener.name.a.ssl.client.auth=none", "listener.name.a.ssl.client.auth"),
    Change("super.users=User:a;User:b\nnum.partitions=2", "super.users=User:a\nnum.partitions=3", "num.partitions,super.users"),
    Change("super.users=User:b; User:a\nlog.preallocate=TRUE", "super.users=User:a;User:b\nlog.preallocate=true"),
    Change("ssl.key.password=5ec7e7", "ssl.key.password=5ec7e8", "ssl.key.password", shows="[hidden] -> [hidden]"),
    Change("my.plugin.license=5ec7e7\nssl.key.password=\n5ec7e7", "ssl.key.password=", "[hidden],my.plugin.license"),
    Change("ssl.truststore.certificates=a", "", "ssl.truststore.certificates", files={"/stage/files/truststore.pem": "b"}),
    Change("ssl.truststore.certificates=\\\n  a\\n\\\n  b\\n", "ssl.truststore.location=/a", files={"/stage/files/truststore.pem": "a\nb\n"}),
    Change("", "", "own.p12", files={"/stage/files/own.p12": "a", "/etc/ringmain/files/own.p12": "b"}),
    Change("", f"{HOURS}=168", HOURS, files={"/data/joined.properties": f"{MS}=-1"}),
    *(Change(spelling, staged, refused) for staged, refused in ((YEAR, ""), (f"{HOURS}=168", HOURS)) for spelling in (
        f"{HOURS}:8760", f" \t{HOURS}  8760 ", f"{HOURS} = 87\\\r\n   60\r\n", f"{HOURS}=168\r{YEAR}", f"# a \\\n{YEAR}",
        "log.retention.\\\n hour\\u0073=8760", f"{HOURS}=168\n{YEAR}\n!{HOURS}=168")),
    Change("broker.rack=Z\\u00fcrich\\:a\\\\\nnum.partitions=2", "broker.rack=Zürich:a\\\\\nnum.partitions=2"),
    Change("", f"{MS}=604800000", MS, unit={"Environment": f'"{OPTIONS}" "RINGMAIN_EXTRA_OPTIONS=--override {YEAR}"'}),
    Change("", f"{HOURS}=168", unit={"Environment": f'"{OPTIONS} --override {YEAR}"'}, shows="has no effect"),
    Change("", "num.partitions=3", HOURS, unit={"Environment": f'"{OPTIONS} --override {YEAR}"'},
           files={"/etc/systemd/system/ringmain.service.d/setup.conf": f'Environment="{OPTIONS} --override {YEAR}"'}),
    Change("", f"{MS}=604800000", MS, unit={"ExecStart": f"{{ path=/a ; argv[]=/a start /b --override {YEAR} ; ignore_errors=no }}"}),
    Change("", f"{MS}=604800000", MS, unit={"Environment": f'"{OPTIONS} --env" KAFKA_LOG_RETENTION_HOURS=8760'}),
    Change("", f"{MS}=604800000", MS, unit={"Environment": f'"{OPTIONS} --env"', "EnvironmentFiles": "/variables (ignore_errors=no)"},
           files={"/variables": 'KAFKA_CFG_LOG_RETENTION_HOURS="8760"\n'}),
    managed(f"{HOURS}=168", ""),
    managed("", YEAR),
    managed(YEAR, f"{MS}=-1"),
    managed(YEAR, "", HOURS),
    managed(YEAR, f"{HOURS}=168", HOURS),
    managed(f"{MS}=-1", f"{MS}=9223372036854775807", MS),
    managed("log.cleanup.policy=compact", "", "log.cleanup.policy"),
    managed("offsets.retention.minutes=100000", "", "offsets.retention.minutes"),
    managed("ringmain.tier.url=s3://a", "", "ringmain.tier.url"),
    managed("num.partitions=2\nsuper.users=User:a", "super.users=User:a;User:b"),
    managed(AUTHORIZER, "", "authorizer.class.name"),
    managed("listener.name.a.ssl.client.auth=required", "", "listener.name.a.ssl.client.auth"),
    managed("sasl.oauthbearer.expected.audience=a", "", "sasl.oauthbearer.expected.audience"),
    managed("listeners=SASL_SSL://:9092", "", "listeners"),
    managed("listeners=PLAINTEXT://:9092", "listeners=PLAINTEXT://:9092,SSL://:9095"),
    managed("", "allow.everyone.if.no.acl.found=True", "allow.everyone.if.no.acl.found"),
    managed("allow.everyone.if.no.acl.found=true", ""),
    Change(YEAR, "", HOURS, written=""),
    Change(YEAR, "", HOURS, written=YEAR, files=EMPTY_DISK),
    Change("", "", HOURS, unit=NEW_MACHINE, files=EMPTY_DISK | PEER, shows=f"{HOURS}: 8760 -> (not set)"),
    Change("", f"{YEAR}\nnum.partitions=2\nlog.retention.bytes=9", unit=NEW_MACHINE, files=EMPTY_DISK | PEER),
    Change("", f"{HOURS}=1", unit=NEW_MACHINE, files=EMPTY_DISK),
    Change("num.partitions=2", "", written="", shows="num.partitions: 2 -> (not set)"),
    Change("super.users=User:a", "super.users=User:a;User:b", "super.users", written="super.users=User:a;User:b"),
    Change(AUTHORIZER, "", written=AUTHORIZER, files={"/stage/previous/ringmain.properties": "log.dirs=/data"}),
]


def plan(change: Change, accepted: str = "") -> subprocess.CompletedProcess[str]:
    header = Path("/tmp/properties.j2").read_text().splitlines()[0]
    for folder in ("/stage", "/data", "/unit", "/etc/ringmain", "/etc/systemd/system/ringmain.service.d"):
        shutil.rmtree(folder, ignore_errors=True)
    unit = {"ActiveState": "active", "StatusText": "Listening", "UnitFileState": "enabled", "Environment": f'"{OPTIONS}"'} | change.unit
    files = {"/etc/ringmain/ringmain.properties": f"{'' if change.written is None else header}\nlog.dirs=/data\n{change.node}",
             "/stage/ringmain.properties": f"{header}\nlog.dirs=/data\n{change.staged}\n", "/stage/client.properties": "no.such.key=",
             "/stage/written.properties": f"log.dirs=/data\n{change.written or ''}", "/data/meta.properties": "node.id=1\n",
             "/stage/node.sh": Path("/tmp/node.sh").read_text(), **{f"/unit/{name}": f"{text}\n" for name, text in unit.items()}, **change.files}
    for path, text in files.items():
        Path(path).parent.mkdir(parents=True, exist_ok=True)
        Path(path).write_bytes(text.encode())
    os.symlink("/tmp/client", "/stage/client")
    return run("env", f"PATH=/tmp:{os.environ['PATH']}", "ROLE_START_OPTIONS=--cluster kafka1", "ROLE_TUNE_PROFILE=", "ROLE_OWN_ADDRESS=kafka1",
               f"ROLE_ACCEPT_CHANGES={accepted}", "bash", "/stage/node.sh", "plan")


@test(Tier.DEPLOYMENT)
def change_that_was_not_asked_for_is_refused(checks: Results, binary: str, work: Path) -> None:
    """The node's script runs with a described service, and with a program whose answers are described too."""
    require("dpkg-query")
    shutil.copy(binary, work / "program")
    stand_ins = {"systemctl": 'cat "/unit/$4" 2>/dev/null || true', "dpkg-deb": "echo 1",
                 "client": '[ "$1" != start ] || exec /tmp/program "$@"; [ "$2" != describe ] || cat "/unit/$1" 2>/dev/null || true'}
    for name, script in stand_ins.items():
        (work / name).write_text(f"#!/bin/sh\n{script}\n")
        (work / name).chmod(0o755)
    enter_overlay_root(work, ROLE / "files/node.sh", ROLE / "templates/properties.j2", *(work / name for name in ("program", *stand_ins)))
    for change in CHANGES:
        done = plan(change)
        advice = "".join(re.findall(r"-e ringmain_accept_changes=(\S+)", done.stderr))
        checks.check(f"{change} stops at its keys", (done.returncode, advice) == (int(change.refused != ""), change.refused), done.stderr)
        checks.check("it shows the values, but no secret", change.shows in done.stderr and "5ec7e" not in done.stdout + done.stderr, done.stderr)
        if advice:
            accepted = plan(change, advice)
            checks.check("they can be accepted", accepted.returncode == 0 and '"restart"' in accepted.stdout, accepted.stderr)
