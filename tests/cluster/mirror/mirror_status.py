"""`describe` reports what the running process does, and the process follows its file."""

from __future__ import annotations

import shutil

from tests.cluster.mirror.fixtures import (
    create, mirror_scenario, offsets, require_match, require_verified, start_mirror, states, wait_for_cause, wait_for_log, wait_for_problem,
    wait_for_processes, write,
)
from tests.cluster.mirror.mirror_security import WRONG_PASSWORD, leaks, start_secured
from tests.harness.checks import difference, must, require_equal, wait_until
from tests.harness.mirror import Mirror, prefixed, second_cluster
from tests.harness.nodes import Cluster, pause_process
from tests.harness.scenario import Tier
from tests.harness.secure import PASSWORDS, jaas


def wait_until_healthy(mirror: Mirror) -> None:
    wait_until(lambda: mirror.command("describe").returncode == 0, "describe exits with 0")


@mirror_scenario(Tier.CI)
def the_process_follows_valid_changes_of_its_file(source: Cluster) -> list[str]:
    for topic in ("orders", "payments"):
        create(source, topic)
    mirror = start_mirror(source, settings={"mirror.topics.include": "orders"})
    wait_until_healthy(mirror)
    edited = Mirror(source, mirror.destination, {"mirror.topics.include": "orders,payments"})
    report = edited.report("describe", status=1)
    require_equal("the states with another file", states(report), {"orders-0": "mirroring", "payments-0": "pending"})
    require_match("its problem", report["problems"], "other values")
    mirror.configure({"mirror.topics.include": "orders,payments("})
    wait_for_log(mirror, "keeps its earlier settings.*invalid regular expression")
    wait_for_problem(edited, "process reports.*invalid regular expression")
    write(source, "orders")
    wait_until(lambda: offsets(mirror.destination, "orders") == [20], "the process goes on")
    mirror.configure({"mirror.topics.include": "orders,payments"})
    require_verified(mirror, "orders", "payments")
    wait_until_healthy(edited)
    return difference("the starts", mirror.log().count("the mirror has started"), 2)


@mirror_scenario(Tier.PRODUCT, start=False)
def the_process_takes_up_a_password_and_a_certificate(source: Cluster) -> list[str]:
    old, new = start_secured(source, "SASL_SSL/SCRAM-SHA-512", "SSL")
    secret, store = source.folder / "secret", source.folder / "trusted.pem"
    secret.touch(0o600)
    secret.write_text(WRONG_PASSWORD)
    shutil.copy(new.authority, store)
    settings = prefixed("source", old.client("node")) | {
        "config.providers": "dir",
        "config.providers.dir.class": "org.apache.kafka.common.config.provider.DirectoryConfigProvider",
        "source.sasl.jaas.config": jaas("SCRAM-SHA-512", "node", f"${{dir:{source.folder}:secret}}"),
        "source.ssl.truststore.location": str(store),
    }
    correct = start_mirror(source, new.cluster, prefixed("source", old.client("node")))
    correct.wait_until_copied()
    correct.stop()
    mirror = start_mirror(source, new.cluster, settings)
    wait_for_cause(correct, "orders", "waiting", "source.*certificate")
    shutil.copy(old.authority, store)
    wait_for_cause(correct, "orders", "waiting", "source.*Authentication failed")
    require_match("what a correct file shows", correct.report("describe", status=1)["problems"], "process reports.*Authentication")
    secret.write_text(PASSWORDS["node"])
    write(source, "orders")
    require_verified(mirror, "orders")
    wait_until_healthy(mirror)
    return leaks(mirror)


@mirror_scenario(Tier.CI)
def a_hung_process_is_not_healthy(source: Cluster) -> list[str]:
    create(source, "orders")
    mirror = start_mirror(source)
    wait_until_healthy(mirror)
    pause_process(mirror.processes[0])
    mirror.wait_until(lambda now: now["processes"] == 0 or "no longer reports" in str(now["problems"]), "describe notices it")
    mirror.report("describe", status=1)
    mirror.kill(mirror.processes[0])
    mirror.start()
    wait_for_processes(mirror, 1)
    wait_until_healthy(mirror)
    return []


@mirror_scenario(Tier.CI)
def whatever_has_no_effect_gets_a_warning(source: Cluster) -> list[str]:
    create(source, "orders")
    must(source, "group", "reset-offsets", "billing", "--topic", "orders", "--to-offset", "1")
    copy, problems = second_cluster(source), []
    for lines, pattern in (
        ("source.fetch.max.bytes=1", r":6: source\.fetch\.max\.bytes has no effect"),
        ("destination.group.id=x", r"destination\.group\.id has no effect"),
        ("source.security.protocol=PLAINTEXT\nsource.ssl.truststore.location=x", r"ssl\.truststore\.location has no effect.*no TLS"),
        (f"source.security.protocol=PLAINTEXT\nsource.sasl.password={WRONG_PASSWORD}", r"sasl\.password has no effect.*no SASL"),
        (f"source.{WRONG_PASSWORD}", r":6: source has no effect"),
        ("mirror.acls.local.principals=User:a", r"principals has no effect.*mirror\.acls"),
        ("mirror.groups.include=\nmirror.groups.exclude=a", r"exclude has no effect"),
        ("mirror.topics.include=orders", r":4: mirror\.topics\.include has no effect.*later line"),
        ("mirror.topics.exclude=odrers", r"'odrers' in mirror\.topics\.exclude"),
        ("mirror.groups.include=biling", r"'biling' in mirror\.groups\.include"),
        ("mirror.groups.exclude=biling", r"'biling' in mirror\.groups\.exclude"),
    ):
        mirror = Mirror(source, copy)
        mirror.file.write_text(f"{mirror.file.read_text()}{lines}\n")
        warnings = mirror.report("check")["warnings"]
        require_match(f"the warnings about {lines!r}", warnings, pattern)
        problems += difference(f"the number of warnings, and a secret in {warnings}", (len(warnings), "wrong" in str(warnings)), (1, False))
    return problems
