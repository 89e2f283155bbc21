#!/bin/sh
# Installs packages of conda-forge into a new folder. Their programs are in PREFIX/bin.
# It uses micromamba if that is installed. Otherwise it installs py-rattler, conda's library, from PyPI into a temporary folder.
# usage: conda.sh PREFIX [--no-deps] SPEC...    With --no-deps, only the named packages are installed.
set -eu
[ $# -ge 2 ] || { echo "usage: $0 PREFIX [--no-deps] SPEC..." >&2; exit 2; }
prefix=$(realpath -m "$1")
shift
if command -v micromamba >/dev/null; then
    exec micromamba create --quiet --yes --prefix "$prefix" --override-channels --channel conda-forge "$@"
fi
venv=$(mktemp -d)
trap 'rm -rf "$venv"' EXIT
python3 -m venv "$venv"
"$venv/bin/pip" install -q --disable-pip-version-check --only-binary :all: py-rattler==0.30.2
"$venv/bin/python" - "$prefix" "$@" <<'END'
import asyncio
import os
import sys

import rattler


async def main(prefix, *words):
    specs = [rattler.MatchSpec(word) for word in words if word != "--no-deps"]
    records = await rattler.solve(["conda-forge"], specs, virtual_packages=rattler.VirtualPackage.detect())
    if "--no-deps" in words:
        records = [record for record in records if any(spec.matches(record) for spec in specs)]
    await rattler.install(records, prefix, show_progress=False)


asyncio.run(main(*sys.argv[1:]))
os._exit(0)  # The library's threads sometimes abort the process while Python shuts down.
END
