"""The recipes of docs/stream-processing.md, with the code blocks of that page."""

from __future__ import annotations

import json
import os
import signal
import subprocess
from pathlib import Path

from tests.harness import programs
from tests.harness.manual import code_blocks
from tests.harness.nodes import JAVA, Cluster, wait_for
from tests.harness.scenario import Need, Tier, scenario

FLINK_JARS = ("org.apache.flink:flink-sql-connector-kafka:5.1.0-2.3", "org.apache.flink:flink-sql-gateway:2.3.0")
FLINK_JAVA = 21  # On Java 25, the SQL client of Flink 2.3 ends with a NoClassDefFoundError.
SPARK_JARS = (  # what --packages would download
    "org.apache.spark:spark-sql-kafka-0-10_2.13:4.3.0",
    "org.apache.spark:spark-token-provider-kafka-0-10_2.13:4.3.0",
    "org.apache.kafka:kafka-clients:3.9.1",
    "org.apache.commons:commons-pool2:2.12.1",
)


def blocks(language: str) -> list[str]:
    return code_blocks("docs/stream-processing.md", language)


def follow(cluster: Cluster, file_name: str, language: str, command: list[str], **environment: str) -> list[str]:
    """The scenario has its own loopback interface, so the broker can use the default port."""
    node = cluster.node(1)
    node.host, node.port = "127.0.0.1", 9092
    cluster.start()
    environment = os.environ | environment | {"PATH": f"{Path(cluster.binary).resolve().parent}:{os.environ['PATH']}"}
    setup, query = blocks("sh")
    subprocess.run(["sh", "-ec", setup], env=environment, check=True, capture_output=True)
    (cluster.folder / file_name).write_text(blocks(language)[0])

    def has_totals() -> bool:
        lines = subprocess.run(["sh", "-ec", query], env=environment, capture_output=True, text=True).stdout.splitlines()
        return {row["key"]: json.loads(row["value"])["cents"] for row in map(json.loads, lines)} == {"a": 300, "b": 100}

    log = cluster.folder / "job.log"
    with log.open("w") as output:
        job = subprocess.Popen(command, cwd=cluster.folder, env=environment, stdin=subprocess.DEVNULL, stdout=output,
                               stderr=output, start_new_session=True)
    try:
        wait_for(lambda: has_totals() or job.poll() is not None, 600, 1)
        return [] if has_totals() else [f"the totals are missing: {log.read_text()[-2000:]}"]
    finally:
        if job.poll() is None:
            os.killpg(job.pid, signal.SIGKILL)
        job.wait()


def flink() -> tuple[Path, list[Path]]:
    programs.java_of(FLINK_JAVA)
    environment = programs.python_with("flink", "apache-flink-libraries==2.3.0")
    return next(environment.glob("lib/*/site-packages/pyflink")), [programs.maven_file(name) for name in FLINK_JARS]


def spark() -> tuple[Path, list[Path]]:
    return programs.python_with("spark", "pyspark==4.3.0"), [programs.maven_file(name) for name in SPARK_JARS]


@scenario(Tier.PRODUCT, nodes="Rbc", needs=[Need.KAFKA, Need.NAMESPACES], start=False, seconds=900)
def kafka_streams_recipe(cluster: Cluster) -> list[str]:
    return follow(cluster, "Totals.java", "java", [*JAVA, "Totals.java"])


def flink_command(cluster: Cluster, *options: str) -> list[str]:
    """The Python package has Flink's jars without its scripts, so this starts the class that sql-client.sh starts."""
    home, jars = flink()
    (cluster.folder / "config.yaml").write_text("parallelism.default: 1\n")
    classes = ":".join([f"{home}/lib/*", f"{home}/opt/*", *map(str, jars)])
    opens = [f"--add-opens=java.base/java.{name}=ALL-UNNAMED" for name in ("lang", "util", "nio", "net", "io")]
    return [str(programs.java_of(FLINK_JAVA)), *JAVA[1:-3], "-Xmx1g", *opens, "-cp", classes,
            "org.apache.flink.table.client.SqlClient", "-Dexecution.target=local", *options, "-f", "totals.sql"]


@scenario(Tier.PRODUCT, nodes="Rbc", needs=[Need.KAFKA, Need.NAMESPACES], start=False, seconds=1800, prepare=flink)
def flink_recipe(cluster: Cluster) -> list[str]:
    return follow(cluster, "totals.sql", "sql", flink_command(cluster), FLINK_CONF_DIR=str(cluster.folder))


@scenario(Tier.PRODUCT, nodes="Rbc", needs=[Need.KAFKA, Need.NAMESPACES], start=False, seconds=1800, prepare=spark)
def spark_recipe(cluster: Cluster) -> list[str]:
    home, jars = spark()
    command = [str(home / "bin/spark-submit"), "--driver-java-options", "-XX:TieredStopAtLevel=1",
               "--jars", ",".join(map(str, jars)), "totals.py"]
    return follow(cluster, "totals.py", "python", command, SPARK_LOCAL_IP="127.0.0.1", SPARK_LOCAL_HOSTNAME="localhost",
                  PYSPARK_PYTHON=str(home / "bin/python"), PYSPARK_DRIVER_PYTHON=str(home / "bin/python"))
