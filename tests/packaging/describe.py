"""`ringmain start --describe`, from which the image's scripts take the settings and the state of the node."""

from __future__ import annotations

import os
from pathlib import Path

from tests.harness.results import Results
from tests.harness.runner import Tier
from tests.packaging.definitions import check_refused, check_starts
from tests.packaging.image import Engine, Image
from tests.packaging.image_users import kafka
from tests.packaging.refused_definitions import BITNAMI_FILE, KEYS
from tests.packaging.support import run, test

SETTINGS = """num.partitions : 2
log.retention.hours=7\\
    20
ssl.key.password=hunter2
ssl.keystore.password=
hunter2
ssl.keystore.location=/a.jks ssl.truststore.password=hunter2
listener.name.a.plain.sasl.jaas.config=Plain required user_ann="hunter2";
sasl.oauthbearer.jwks.endpoint.url=https://ann:hunter2@localhost/keys
config.providers=env
config.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider
broker.rack=${env:RACK}
"""


@test(Tier.CI)
def describe_names_sources_and_prints_no_secret(checks: Results, binary: str, work: Path) -> None:
    file = work / "node.properties"
    file.write_text(f"{SETTINGS}log.dirs={work}/data\n")
    command = ["env", "RACK=hunter2", "KAFKA_NUM_PARTITIONS=3", "KAFKA_CFG_SSL_KEY_PASSWORD=hunter22", "KAFKA_CLIENT_PASSWORDS=hunter2",
               "KAFKA_SUPER_USERS=a\nb", binary, "start", "--describe", "--env", str(file), "--override", "num.partitions=4"]
    done = run(*command)
    for row in ("node new 1", "node formatted 0", f"node file {file}", "used default node.id 1", "unused file num.partitions 2",
                "unused KAFKA_NUM_PARTITIONS num.partitions 3", "used override num.partitions 4", "used file log.retention.hours 720",
                "unused file ssl.key.password [hidden]", "used KAFKA_CFG_SSL_KEY_PASSWORD ssl.key.password [hidden]",
                "used file broker.rack ${env:RACK}", "used KAFKA_SUPER_USERS super.users a b"):
        checks.check(row, row.replace(" ", "\t", 3) in done.stdout.splitlines(), done.stdout + done.stderr)
    checks.check("no secret is printed", done.returncode == 0 and "hunter" not in done.stdout + done.stderr, done.stdout + done.stderr)
    checks.check("nothing was created", os.listdir(work) == [file.name], os.listdir(work))
    (work / "data/orders-0").mkdir(parents=True)
    checks.check("a partition is found", {"node\tnew\t0", "node\thas_partitions\t1"} <= set(run(*command).stdout.splitlines()))
    file.write_text("node.id=\\u12\n")
    checks.check("an invalid file is an error", run(*command).returncode == 2)


@test(Tier.CI)
def image_compares_settings_as_the_broker_reads_them(checks: Results, binary: str, work: Path) -> None:
    agreeing = kafka(cfg_log_retention_hours=720, cfg_ssl_key_password="a", listener_name_plaintext_max_connections=99)
    node = Engine(Image(binary, work), work).create("node", agreeing)
    node.write(BITNAMI_FILE, KEYS + "log.retention.hours=7\\\n  20\nssl.key.password=a\nlistener.name.PLAINTEXT.max.connections=99\n")
    for name in agreeing:
        node.variables[name] = "none"
        check_refused(checks, node, f"{name} and {BITNAMI_FILE} give the same key different values")
        node.variables |= agreeing
    check_starts(checks, node)
