"""`make deb`, `make install` and `make uninstall`. dpkg installs the package into an overlay of the root file system that
only the test's process sees, so the machine is not changed."""

from __future__ import annotations

import hashlib
import os
import pwd
import re
from pathlib import Path

from tests.harness.nodes import TOP
from tests.harness.results import Results
from tests.harness.runner import Tier
from tests.packaging.support import Process, enter_overlay_root, kcat_consume, kcat_round_trip, require, run, test

DATA, CONFIG = Path("/var/lib/ringmain"), Path("/etc/ringmain/ringmain.properties")


def make(*words: str, source: Path = TOP) -> None:
    done = run("make", "-s", "-C", source, *words, seconds=500)
    assert done.returncode == 0, done.stdout + done.stderr


def build_package(binary: str, work: Path, source: Path = TOP) -> Path:
    require("dh")
    make("deb", f"BINARY={binary}", f"DEBDIR={work}", source=source)
    return next(work.glob("ringmain_*.deb"))


def with_version(package: Path, version: str) -> Path:
    tree, copy = package.with_name(version), package.with_name(version + ".deb")
    run("dpkg-deb", "--raw-extract", package, tree).check_returncode()
    control = tree / "DEBIAN/control"
    control.write_text(re.sub(r"^Version: .*", f"Version: {version}", control.read_text(), flags=re.M))
    run("dpkg-deb", "-Znone", "--build", tree, copy).check_returncode()
    return copy


def dpkg(*words: str) -> str:
    done = run("dpkg", "--force-unsafe-io", "--no-triggers", *words)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def service() -> Process:
    """What systemd would run: the unit's command as the unit's user, with its directories."""
    unit = dict(re.findall(r"^(\w+)=(.*)", Path("/lib/systemd/system/ringmain.service").read_text(), re.M))
    user = pwd.getpwnam(unit["User"])
    for directory in (Path("/var/lib", unit["StateDirectory"]), Path("/var/log", unit["LogsDirectory"])):
        directory.mkdir(exist_ok=True)
        os.chown(directory, user.pw_uid, user.pw_gid)
    command = [word for word in unit["ExecStart"].split() if not word.startswith("$")]
    return Process(["setpriv", f"--reuid={user.pw_uid}", f"--regid={user.pw_gid}", "--clear-groups", "--pdeathsig=KILL", *command],
                   Path("/tmp/service"))


def fingerprint(directory: Path) -> dict[Path, tuple[object, ...]]:
    return {path: (path.stat().st_uid, path.stat().st_mode, path.stat().st_mtime_ns,
                   path.is_file() and hashlib.sha1(path.read_bytes()).digest()) for path in [directory, *directory.rglob("*")]}


def check_contents(checks: Results) -> None:
    for path in ("/usr/share/man/man1/ringmain.1.gz", "/usr/share/man/man5/ringmain.properties.5.gz", "/usr/share/ringmain/seccomp.json",
                 "/usr/share/bash-completion/completions/ringmain", "/usr/share/doc/ringmain/docs/install.md",
                 "/lib/systemd/system/ringmain@.service", "/lib/systemd/system/ringmain-tune.service",
                 "/usr/share/ringmain/profiles/server.profile", "/usr/share/ringmain/monitoring/alerts.yml",
                 "/usr/share/ringmain/monitoring/dashboard.json", "/lib/systemd/system/ringmain-mirror@.service"):
        checks.check(f"{path} is in the package", path in dpkg("--listfiles", "ringmain").split())
    checks.check("other users cannot read the mirrors' files", permissions(CONFIG.with_name("mirrors")) == ("root", "ringmain", 0o750))
    checks.check("no unit is enabled", not list(Path("/etc/systemd/system").glob("*/ringmain*.service")))
    units = [path.name.replace("@", "@0") for path in Path("/lib/systemd/system").glob("ringmain*")]
    verified = run("systemd-analyze", "verify", "--man=no", *units)
    checks.check("systemd accepts the units", verified.returncode == 0 and "ringmain" not in verified.stderr, verified.stderr)


def permissions(path: Path) -> tuple[str, str, int]:
    return path.owner(), path.group(), path.stat().st_mode & 0o777


def check_upgrade_restricts_files(checks: Results, package: str) -> None:
    """Earlier releases installed the configuration with mode 0644. The instance runs as another user."""
    files = [CONFIG, Path(f"{CONFIG}.bak"), CONFIG.with_name("ringmain-1.properties")]
    drop_in = Path("/etc/systemd/system/ringmain@1.service.d/user.conf")
    drop_in.parent.mkdir(parents=True)
    drop_in.write_text("[Service]\nUser=nobody\nGroup=\n")
    for file in files:
        file.touch()
        os.chown(file, 0, 0)
        file.chmod(0o644)
    dpkg("--install", package)
    found = [permissions(file) for file in files]
    checks.check("an upgrade restricts them", found == [("root", "ringmain", 0o640)] * 2 + [("root", "nogroup", 0o640)], found)
    files[-1].unlink()


@test(Tier.CI)
def package_runs_a_broker_and_never_touches_its_data(checks: Results, binary: str, work: Path) -> None:
    require("systemd-analyze", "numactl", "ps")
    os.environ["DPKG_DEB_COMPRESSOR_TYPE"] = "none"  # saves seconds
    package = build_package(binary, work)
    newer = with_version(package, "999")
    enter_overlay_root(work, package, newer)
    dpkg("--install", f"/tmp/{package.name}")
    check_contents(checks)
    audit_log = Path("/var/log/ringmain/audit.log")
    CONFIG.write_text(f"{CONFIG.read_text()}ringmain.audit.file={audit_log}\n")
    with service() as broker:
        checks.check("kcat produces and consumes", kcat_round_trip("127.0.0.1:9092", "orders"), broker.log())
        checks.check("the broker stops cleanly", broker.stop(), broker.log_tail())
    checks.check("the audit log has the write", '"api":"Produce"' in audit_log.read_text())
    checks.check("other users cannot read it", permissions(audit_log) == ("ringmain", "ringmain", 0o640), permissions(audit_log))
    checks.check("only root and the service can read the configuration", permissions(CONFIG) == ("root", "ringmain", 0o640))
    edited = CONFIG.read_text() + "num.partitions=3\n"
    CONFIG.write_text(edited)
    before = fingerprint(DATA)
    check_upgrade_restricts_files(checks, f"/tmp/{newer.name}")
    checks.check("it keeps the data and the configuration", fingerprint(DATA) == before and CONFIG.read_text() == edited)
    for step in (["--install", f"/tmp/{package.name}"], ["--remove", "ringmain"]):
        dpkg(*step)
        checks.check(f"{step} keeps the data and the configuration", fingerprint(DATA) == before and CONFIG.read_text() == edited)
    checks.check("a purge says where the data is", str(DATA) in dpkg("--purge", "ringmain"))
    checks.check("it keeps the data and its owner", fingerprint(DATA) == before and DATA.owner() == "ringmain")
    checks.check("it removes the rest", not CONFIG.parent.exists() and not Path("/usr/share/ringmain").exists())
    checks.check("a new installation warns of its defaults", "Restore" in dpkg("--install", f"/tmp/{package.name}"))
    with service():
        checks.check("a new installation serves the records", kcat_consume("127.0.0.1:9092", "orders") == ["hello"])


@test(Tier.DEPLOYMENT)
def package_from_an_archive_has_no_lintian_errors(checks: Results, binary: str, work: Path) -> None:
    require("lintian", "git")
    run("git", "-C", TOP, "archive", "--prefix=source/", "--output", work / "source.tar", "HEAD").check_returncode()
    run("tar", "-C", work, "-xf", work / "source.tar").check_returncode()
    package = build_package(binary, work, work / "source")
    revision = run("git", "-C", TOP, "log", "-1", "--format=%h").stdout.strip()
    checks.check("the version has the revision", f".{revision}_" in package.name, package.name)
    linted = run("lintian", "--fail-on", "error", *work.glob("*.deb"), seconds=500)
    checks.check("lintian finds no errors", linted.returncode == 0, linted.stdout)


@test(Tier.CI)
def manual_pages_cover_every_option_and_key(checks: Results, binary: str, work: Path) -> None:
    def text_of(page: str) -> str:
        return run(TOP / "tuning/manual.py", page, binary).stdout.replace("\\-", "-")

    sections = {section.partition("\n")[0]: section for section in text_of("commands").split("\n.SS ringmain ")}
    for command in [*re.findall(r"^  ([a-z][\w-]*)  ", run(binary, "--help").stdout, re.M), "cluster elect"]:
        for option in re.findall(r"^  ((?:-\w, )?--[\w-]+)", run(binary, *command.split(), "--help").stdout, re.M):
            checks.check(f"{command} {option} has an entry", f".TP\n\\fB{option}\\fR" in sections[command])
    keys = text_of("keys")
    for table in ("broker.def", "topic.def"):
        for key in re.findall(r'^(?:CONFIG|TOPIC\w*)\([^"]*"([^"]+)"', (TOP / "core/config" / table).read_text(), re.M):
            checks.check(f"{key} has an entry", f".TP\n\\fB{key}\\fR" in keys)


@test(Tier.CI)
def uninstall_removes_what_install_has_added(checks: Results, binary: str, work: Path) -> None:
    other = work / "opt/bin/other"
    other.parent.mkdir(parents=True)
    other.touch()
    paths = [f"DESTDIR={work}", "PREFIX=/opt", "UNITDIR=/units", f"BINARY={binary}"]
    make("install", *paths)
    checks.check("the unit has the prefix", "ExecStart=/opt/bin/ringmain " in (work / "units/ringmain.service").read_text())
    checks.check("so has the mirror's", "ExecStart=/opt/bin/ringmain mirror " in (work / "units/ringmain-mirror@.service").read_text())
    template = (work / "units/ringmain@.service").read_text()
    for text in ("=numactl --all --cpunodebind=%i /opt/bin/ringmain start /etc/ringmain/ringmain-%i.properties", "StateDirectory=ringmain-%i\n"):
        checks.check(f"the template has {text}", text in template)
    make("uninstall", *paths)
    left = [path for path in work.rglob("*") if path.is_file() or path.name == "ringmain"]
    checks.check("only the other program is left", left == [other], left)
