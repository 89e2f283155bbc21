"""Programs that tests build on demand into build/: C and Java clients, and the previous release of Ringmain. A failed build raises an error."""

from __future__ import annotations

import contextlib
import fcntl
import os
import shutil
import subprocess
from collections.abc import Iterator
from pathlib import Path

from tests.harness.nodes import KAFKA, TOP, Cluster, kafka_libs

PREVIOUS_RELEASE = "722165f"  # 0.2
LATEST_RELEASE = "2f663b6"  # 0.4


@contextlib.contextmanager
def locked(target: Path) -> Iterator[None]:
    """Tests that run in parallel may want the same program."""
    target.parent.mkdir(parents=True, exist_ok=True)
    with target.with_name(target.name + ".lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield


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
    target = TOP / "build/releases" / f"ringmain-{revision}"
    with locked(target):
        if not target.exists():
            tree = target.with_name(revision)
            tree.mkdir(exist_ok=True)
            _run("git", "archive", "--output", tree / "source.tar", revision)
            _run("tar", "-xf", tree / "source.tar", "-C", tree)
            flags = "CFLAGS=-std=gnu11 -O0 -fno-strict-aliasing -pthread"  # optimizing takes longer than its tests run
            _run("nice", "make", "-s", f"-j{os.cpu_count()}", "-C", tree, flags)
            (tree / "build/ringmain").rename(target)
            shutil.rmtree(tree)
    return str(target)


def python_with(name: str, *packages: str) -> Path:
    """The folder of a virtual environment that has these packages."""
    target = TOP / "build/environments" / name
    with locked(target):
        installed = target / "installed"
        if not installed.exists() or installed.read_text() != " ".join(packages):
            _run("python3", "-m", "venv", "--clear", target)
            _run(target / "bin/pip", "install", "--quiet", "--no-compile", "--disable-pip-version-check", *packages)
            installed.write_text(" ".join(packages))
    return target


def install_kafka(version: str) -> Path:
    """The folder with the jars of that version of Apache Kafka."""
    _run(TOP / "tests/support/kafka_jars.sh", version)
    return kafka_libs(version)


def maven_file(coordinate: str) -> Path:
    """One file from Maven, named as group:artifact:version[:packaging[:classifier]]."""
    target = TOP / "build/maven" / coordinate.replace(":", "-")
    with locked(target):
        if not any(target.glob("*")):
            _run("mvn", "-q", "-B", "dependency:copy", f"-Dartifact={coordinate}", f"-DoutputDirectory={target}")
    return next(target.glob("*"))


def maven_dependencies(pom: str) -> Path:
    """The folder with the jars that a pom.xml of this repository depends on."""
    target = TOP / "build/maven" / Path(pom).stem
    with locked(target):
        installed = target / ".complete"
        if not installed.exists() or installed.read_text() != (TOP / pom).read_text():
            shutil.rmtree(target, ignore_errors=True)
            _run("mvn", "-q", "-B", "-f", pom, "dependency:copy-dependencies", f"-DoutputDirectory={target}")
            shutil.copy(TOP / pom, installed)
    return target


def compile_java(cluster: Cluster, name: str) -> str:
    """Returns the directory of the classes."""
    folder = str(cluster.folder / name)
    compiler = ["javac", "-J-XX:TieredStopAtLevel=1", "-proc:none", "-encoding", "UTF-8", "-cp", f"{KAFKA}/*", "-d", folder]
    subprocess.run([*compiler, str(TOP / f"tests/cluster/clients/{name}.java")], check=True)
    return folder
