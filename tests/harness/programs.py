"""Programs that tests build or install on demand: clients, and earlier releases of Ringmain. A failed build raises an error."""

from __future__ import annotations

import os
import platform
import shutil
import subprocess
import sys
from pathlib import Path

from tests.harness.cache import cached, locked
from tests.harness.nodes import KAFKA, TOP, Cluster, kafka_libs

PREVIOUS_RELEASE = "722165f"  # 0.2
LATEST_RELEASE = "ea9b856"  # 0.8


def _run(*command: str | Path) -> None:
    environment = {name: value for name, value in os.environ.items() if name not in ("MAKEFLAGS", "CI", "DEBUG", "SAN", "METRICS")}
    done = subprocess.run(command, capture_output=True, text=True, cwd=TOP, env=environment)
    if done.returncode != 0:
        raise RuntimeError(f"{' '.join(map(str, command))} failed: {done.stderr[-2000:]}")


def install_interop_clients() -> None:
    with locked(TOP / "build/interop"):
        _run("tests/interop/setup.sh")


def compiled(source: str, *options: str) -> str:
    """The path of the program built from one C file, for example compiled("tests/crash/producer.c", "-lrdkafka")."""
    target = TOP / "build/programs" / source.removesuffix(".c")
    with locked(target):
        if not target.exists() or target.stat().st_mtime < (TOP / source).stat().st_mtime:
            _run("gcc", "-O2", "-o", target, source, *options)
    return str(target)


def previous_release() -> str:
    """The path of its binary, built from the git history. RINGMAIN_PREVIOUS names one that exists already."""
    if "RINGMAIN_PREVIOUS" in os.environ:
        return str(Path(os.environ["RINGMAIN_PREVIOUS"]).resolve())
    return build_release(PREVIOUS_RELEASE)


def latest_release() -> str:
    return build_release(LATEST_RELEASE)


def build_release(revision: str) -> str:
    flags = "CFLAGS=-std=gnu11 -O0 -fno-strict-aliasing -pthread"  # optimizing takes longer than its tests run
    name = f"ringmain-{revision}"

    def build(folder: Path) -> None:
        tree = folder / "source"
        tree.mkdir()
        _run("git", "archive", "--output", tree / "source.tar", revision)
        _run("tar", "-xf", tree / "source.tar", "-C", tree)
        _run("nice", "-n", "3", "make", "-s", f"-j{os.cpu_count()}", "-C", tree, flags)  # It holds a place in the queue meanwhile.
        (tree / "build/ringmain").rename(folder / name)
        shutil.rmtree(tree)

    return str(cached("release", [revision, flags, platform.machine(), *platform.libc_ver()], build) / name)


def python_with(name: str, *packages: str) -> Path:
    """The folder of a virtual environment that has these packages."""

    def install(folder: Path) -> None:
        _run(sys.executable, "-m", "venv", folder)
        _run(folder / "bin/pip", "install", "--quiet", "--no-compile", "--disable-pip-version-check", *packages)

    return cached(f"python-{name}", [sys.base_prefix, sys.version, *packages], install)


def librdkafka_python() -> Path:
    return python_with("confluent-kafka", "confluent-kafka==2.16.2") / "bin/python"


def node_with(name: str, *packages: str) -> list[str]:
    """The command of a Node.js that can `require` these packages."""

    def install(folder: Path) -> None:
        _run("npm", "install", "--silent", "--no-audit", "--no-fund", "--ignore-scripts", "--prefix", folder, *packages)

    folder = cached(f"node-{name}", packages, install)
    return ["env", f"NODE_PATH={folder / 'node_modules'}", "node"]


def java_of(version: int) -> Path:
    """The command of an older Java, for a program that does not run on the current one."""
    package = f"openjdk={version}"
    return cached("java", [package], lambda folder: _run("tests/support/conda.sh", folder / "prefix", package)) / "prefix/bin/java"


def install_kafka(version: str) -> Path:
    """The folder with the jars of that version of Apache Kafka."""
    _run(TOP / "tests/support/kafka_jars.sh", version)
    return kafka_libs(version)


def maven_file(coordinate: str) -> Path:
    """One file from Maven, named as group:artifact:version[:packaging[:classifier]]."""

    def copy(folder: Path) -> None:
        _run("mvn", "-q", "-B", "dependency:copy", f"-Dartifact={coordinate}", f"-DoutputDirectory={folder}")

    return next(cached("maven", [coordinate], copy).glob("*"))


def maven_dependencies(pom: str) -> Path:
    """The folder with the jars that a pom.xml of this repository depends on."""

    def copy(folder: Path) -> None:
        _run("mvn", "-q", "-B", "-f", pom, "dependency:copy-dependencies", f"-DoutputDirectory={folder}")

    return cached("maven", [(TOP / pom).read_text()], copy)


def compile_java(cluster: Cluster, name: str, libraries: str = f"{KAFKA}/*") -> str:
    """Returns the directory of the classes."""
    folder = str(cluster.folder / name)
    compiler = ["javac", "-J-XX:TieredStopAtLevel=1", "-proc:none", "-encoding", "UTF-8", "-cp", libraries, "-d", folder]
    subprocess.run([*compiler, str(TOP / f"tests/cluster/clients/{name}.java")], check=True)
    return folder
