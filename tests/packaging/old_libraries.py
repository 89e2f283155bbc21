"""The libraries of RHEL 9, as far as conda-forge has them: AlmaLinux's build of glibc, and its own builds of the others, in
the same or an older version. They are kept in the tests' cache, and a first call needs this machine's network."""

from __future__ import annotations

import platform
import shutil
from pathlib import Path

from tests.harness.cache import cached
from tests.harness.nodes import TOP
from tests.harness.results import Skip
from tests.packaging.support import run

LIBRARIES = {"openssl=3.0.0": "libssl.so.3 libcrypto.so.3", "libzlib=1.2.11": "libz.so.1", "lz4-c=1.9.3": "liblz4.so.1",
             "expat=2.2.10": "libexpat.so.1", "pcre2=10.37": "libpcre2-8.so.0", "libstdcxx-ng=11.2.0": "libstdc++.so.6",
             "libgcc-ng=11.2.0": "libgcc_s.so.1"}
GLIBC = "sysroot_linux-64=2.34"
LIBCURL = "libcurl=7.76.1"


def _install(prefix: Path, *words: str) -> None:
    if platform.machine() != "x86_64":
        raise Skip("needs x86-64")
    done = run(TOP / "tests/support/conda.sh", prefix, *words, seconds=480)
    assert done.returncode == 0, done.stdout + done.stderr


def old_libraries() -> Path:
    """A folder that can be the /lib64 of a system without anything else."""

    def fill(folder: Path) -> None:
        prefix = folder / "prefix"
        _install(prefix, "--no-deps", GLIBC, *LIBRARIES)
        shutil.copytree(prefix / "x86_64-conda-linux-gnu/sysroot/lib64", folder / "lib64")
        for name in " ".join(LIBRARIES.values()).split():
            shutil.copy(prefix / "lib" / name, folder / "lib64")
        shutil.rmtree(prefix)

    return cached("old-libraries", [GLIBC, *LIBRARIES], fill) / "lib64"


def old_libcurl() -> Path:
    """The folder that has it and the libraries that it needs."""
    return cached("old-libcurl", [LIBCURL], lambda folder: _install(folder / "prefix", LIBCURL)) / "prefix/lib"
