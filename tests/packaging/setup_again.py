"""`ringmain setup` on a machine that has data and the operator's own settings."""

from __future__ import annotations

import re
import shutil
import subprocess
from pathlib import Path

from tests.harness.results import Results
from tests.harness.runner import Tier
from tests.harness.secure import read_properties
from tests.packaging.setup_command import CONFIG, DROP_IN, RINGMAIN, enter_new_installation, setup, values
from tests.packaging.support import run, test

HOSTS, OTHER_HOSTS = "localhost,192.0.2.2,192.0.2.3", "localhost,192.0.2.2,192.0.2.4"
NODE_FILE = Path("/tmp/security/node-localhost.properties")
RETENTION = "--override log.retention.hours=8760"


def enter_used_installation(binary: str, work: Path, *words: str) -> None:
    enter_new_installation(binary, work)
    setup("--user", "nobody", *words).check_returncode()
    Path("/var/lib/ringmain/orders-0").mkdir()


def append(path: Path, text: str) -> None:
    path.write_text(path.read_text() + text)


def secure(hosts: str) -> None:
    NODE_FILE.unlink(missing_ok=True)
    run(RINGMAIN, "secure", hosts, "--directory", NODE_FILE.parent).check_returncode()


def changes(done: subprocess.CompletedProcess[str]) -> list[str]:
    assert done.returncode == 0, done.stderr
    return re.findall("^  (.*: .* -> .*)", done.stdout, re.M)


def service_options() -> str:
    """The last drop-in that sets the variable wins."""
    text = "".join(path.read_text() for path in sorted(DROP_IN.parent.glob("*.conf")))
    return str(re.findall('RINGMAIN_OPTIONS=([^"]*)"', text)[-1])


@test(Tier.CI)
def node_file_keeps_the_settings_of_a_node_with_data(checks: Results, binary: str, work: Path) -> None:
    enter_used_installation(binary, work, "--cluster", HOSTS)
    append(CONFIG, "log.retention.hours=8760\nsuper.users=User:admin; User:CN=a\\\\,b\n")
    before, words = CONFIG.read_text(), ("--node-file", str(NODE_FILE))
    secure(OTHER_HOSTS)
    done = setup(*words)
    checks.check("other controllers are refused", done.returncode == 1 and CONFIG.read_text() == before, done)
    secure(re.findall("`ringmain secure (.*)`", done.stderr)[0])
    planned = changes(setup(*words, "--dry-run"))
    checks.check("a dry run changes nothing", CONFIG.read_text() == before and not [*CONFIG.parent.glob("*.new")])
    done = setup(*words)
    checks.check("it prints the same changes", changes(done) == planned, done)
    checks.check("the retention stays", values("log.retention.hours") == ["8760"])
    old, new = r"User:admin; User:CN=a\,b", read_properties(NODE_FILE)["super.users"] + r";User:CN=a\,b"
    checks.check("super users are added", f"super.users: {old} -> {new}" in planned, planned)
    checks.check("secrets are hidden", not re.search("PRIVATE KEY|saltedpassword", done.stdout + done.stderr), done.stdout)
    secured = CONFIG.read_text()
    checks.check("a repetition changes nothing", changes(setup(*words)) == [] and CONFIG.read_text() == secured)
    checks.check("and keeps the backup", Path(f"{CONFIG}.bak").read_text() == before)
    run(RINGMAIN, "secure", "localhost", "--directory", "/tmp/other").check_returncode()
    authority = Path("/tmp/other/ca.pem").read_text().replace("\n", "\\n")
    CONFIG.write_text(secured.replace("certificates=", "certificates=" + authority).replace("CLIENT://localhost", "CLIENT://public.example"))
    secure(HOSTS)
    renewed = changes(setup(*words))
    checks.check("a renewal keeps another authority and address",
                 renewed == [f"ssl.keystore.{key}: (hidden) -> (hidden)" for key in ("key", "certificate.chain")], renewed)


@test(Tier.CI)
def other_options_of_the_service_stay(checks: Results, binary: str, work: Path) -> None:
    enter_used_installation(binary, work, "--cluster", HOSTS)
    override, written = DROP_IN.with_name("override.conf"), DROP_IN.read_text()
    DROP_IN.write_text(written.replace("=--cluster", f"={RETENTION} --cluster"))
    append(DROP_IN, "LimitNOFILE=5000\nReadWritePaths=/srv/audit\n[Unit]\nAfter=vault.service\n")
    checks.check("an edit of setup.conf stays", changes(setup()) == [] and service_options() == f"{RETENTION} --cluster {HOSTS}")
    kept = DROP_IN.read_text()
    checks.check("so do added lines", "\nLimitNOFILE=5000\nReadWritePaths=/srv/audit\n[Unit]\nAfter=vault.service\n[Service]\n" in kept, kept)
    checks.check("they are not repeated", changes(setup()) == [] and DROP_IN.read_text() == kept, DROP_IN.read_text())
    DROP_IN.write_text(written)
    override.write_text(f'[Service]\nEnvironment="RINGMAIN_OPTIONS=--override log.retention.hours=1 --cluster {HOSTS}"\n')
    checks.check("options without effect get none", changes(setup()) == [] and service_options() == f"--cluster {HOSTS}", service_options())
    DROP_IN.unlink()
    override.write_text(f'[Service]\nUser=nobody\nGroup=daemon\nEnvironment="RINGMAIN_OPTIONS={RETENTION} --cluster {HOSTS} --env"\n')
    done = setup("--cluster", OTHER_HOSTS)
    checks.check("only the hosts are replaced", service_options() == f"--cluster {OTHER_HOSTS} {RETENTION} --env", service_options())
    checks.check("the change is shown", f"hosts: --cluster {HOSTS} -> --cluster {OTHER_HOSTS}" in changes(done), done)
    checks.check("the group stays", "Group=" not in DROP_IN.read_text() and CONFIG.group() == "daemon", DROP_IN.read_text())


@test(Tier.CI)
def hosts_are_found_wherever_the_unit_has_them(checks: Results, binary: str, work: Path) -> None:
    enter_used_installation(binary, work, "--cluster", HOSTS)
    before, late, copy = CONFIG.read_text(), DROP_IN.with_name("zz.conf"), Path("/etc/systemd/system/ringmain.service")
    Path("/etc/default/ringmain").write_text(f'RINGMAIN_OPTIONS="{RETENTION} --cluster {HOSTS}"\n')
    for path, line in ((late, "EnvironmentFile=-/etc/default/ringmain"),
                       (late, f"  Environment = RINGMAIN_OPTIONS='{RETENTION} \\\n  --cluster {HOSTS}'"),
                       (late, f"ExecStart=\nExecStart=/usr/bin/ringmain start {CONFIG} --cluster {HOSTS}"),
                       (copy, f'Environment="RINGMAIN_OPTIONS={RETENTION} --cluster {HOSTS}"')):
        shutil.rmtree(DROP_IN.parent)
        DROP_IN.parent.mkdir()
        path.write_text(f"[Service]\nUser=nobody\n{line}\n")
        done = setup("--cluster", HOSTS)
        checks.check(line, done.returncode == 0 and "hosts:" not in done.stdout and CONFIG.read_text() == before
                     and "RINGMAIN_OPTIONS" not in DROP_IN.read_text(), done)
    copy.unlink()
    late.write_text("[Service]\nEnvironmentFile=/etc/default/ringmain\n")
    done = setup("--cluster", OTHER_HOSTS)
    checks.check("an environment file is named, and not copied", "EnvironmentFile=" in done.stderr and RETENTION not in DROP_IN.read_text(), done)
    late.unlink()
    DROP_IN.write_text("[Service]\nUser=nobody\n")
    checks.check("a node with data gets no listener unasked", setup().returncode == 0 and CONFIG.read_text() == before)


@test(Tier.CI)
def same_address_keeps_edited_listeners(checks: Results, binary: str, work: Path) -> None:
    enter_used_installation(binary, work, "--address", "kafka1")
    CONFIG.write_text(CONFIG.read_text().replace("0.0.0.0:9092", "192.0.2.1:19092").replace("kafka1:9092", "kafka1:19092"))
    checks.check("the interface and the port stay", changes(setup("--address", "kafka1")) == [])
    shown = changes(setup("--address", "kafka2"))
    checks.check("another address is shown", "advertised.listeners: PLAINTEXT://kafka1:19092 -> PLAINTEXT://kafka2:9092" in shown, shown)


@test(Tier.CI)
def renewal_keeps_the_voters_of_the_configuration(checks: Results, binary: str, work: Path) -> None:
    enter_new_installation(binary, work)
    secure("localhost")
    shutil.copy(NODE_FILE, CONFIG)
    append(CONFIG, "log.dirs=/srv/data\nnode.id=7\nprocess.roles=broker,controller\ncontroller.quorum.voters=7@localhost:9093\n")
    secure("localhost")
    done = setup("--user", "nobody", "--node-file", str(NODE_FILE))
    checks.check("the service gets no --cluster", done.returncode == 0 and "RINGMAIN_OPTIONS" not in DROP_IN.read_text(), done)
