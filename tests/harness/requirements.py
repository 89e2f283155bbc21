"""What a test needs from the machine. Only a missing requirement is a reason to skip: a client that does not compile is a failure."""

from __future__ import annotations

import enum
import functools
import os
import shutil
import subprocess
from collections.abc import Iterable
from pathlib import Path

from tests.harness import cgroups
from tests.harness.nodes import TOP
from tests.harness.programs import PREVIOUS_RELEASE


class Need(enum.Enum):
    KAFKA = "java and Apache Kafka's jars (tests/support/kafka_jars.sh)"
    LIBRDKAFKA = "librdkafka-dev"
    KERBEROS = "krb5-kdc, krb5-admin-server, krb5-user and libsasl2-modules-gssapi-mit"
    MINIO = "MinIO (tests/support/minio.sh installs it)"
    KCAT = "kcat"
    CURL = "curl"
    JQ = "jq"
    GO = "go"
    NPM = "npm"
    CARGO = "cargo"
    CHROMIUM = "chromium"
    PROMETHEUS = "prometheus"
    PROMTOOL = "promtool"
    PROTOC = "protobuf-compiler and libprotobuf-dev"
    POSTGRESQL = "postgresql"
    NFTABLES = "nft"
    NAMESPACES = "network namespaces (root and iproute2)"
    CPU_LIMITS = "the cgroup controller for CPU time (root)"
    PREVIOUS_RELEASE = f"commit {PREVIOUS_RELEASE} in the git history"


def succeeds(*command: str, text: str = "") -> bool:
    if shutil.which(command[0]) is None:
        return False
    return subprocess.run(command, input=text, text=True, capture_output=True, cwd=TOP).returncode == 0


def postgresql_folder() -> Path:
    """Debian keeps the server's programs outside the PATH, in a folder for each version."""
    return max(Path("/usr/lib/postgresql").glob("*/bin/initdb"), default=Path("/usr/bin/initdb")).parent


@functools.cache
def is_met(need: Need) -> bool:
    match need:
        case Need.KAFKA:
            has_jars = succeeds("java", "-version") and succeeds(str(TOP / "tests/support/kafka_jars.sh"))
            if has_jars and not succeeds(str(TOP / "tests/support/kafka_classes.sh")):
                print("tests/support/kafka_classes.sh has failed, so the JVMs start more slowly.", flush=True)
            return has_jars
        case Need.MINIO:
            return succeeds(str(TOP / "tests/support/minio.sh"))
        case Need.KERBEROS:
            has_plugin = any(Path("/usr/lib").glob("*/sasl2/libgssapiv2.so*"))
            return has_plugin and all(shutil.which(tool) for tool in ("krb5kdc", "kadmin.local", "kinit"))
        case Need.LIBRDKAFKA:
            return succeeds("gcc", "-E", "-", text="#include <librdkafka/rdkafka.h>\n")
        case Need.PROTOC:
            return succeeds("protoc", "--decode=google.protobuf.Empty", "google/protobuf/empty.proto")
        case Need.POSTGRESQL:
            return (postgresql_folder() / "initdb").exists()
        case Need.NAMESPACES:
            return succeeds("unshare", "-n", "ip", "link", "add", "probe", "type", "bridge")
        case Need.CPU_LIMITS:
            return cgroups.are_available("cpu")
        case Need.PREVIOUS_RELEASE:
            return "RINGMAIN_PREVIOUS" in os.environ or succeeds("git", "cat-file", "-e", PREVIOUS_RELEASE + "^{commit}")
        case Need.CARGO:
            return succeeds("cargo", "--version")
        case Need.KCAT | Need.CURL | Need.JQ | Need.GO | Need.NPM | Need.NFTABLES | Need.CHROMIUM | Need.PROMETHEUS | Need.PROMTOOL:
            return shutil.which(need.value) is not None


def missing(needs: Iterable[Need]) -> str:
    """The reason to skip, or an empty string."""
    absent = sorted(need.value for need in set(needs) if not is_met(need))
    return "needs " + " and ".join(absent) if absent else ""
