#!/bin/bash
# Installs from conda-forge each toolchain of the tests that this machine lacks, or has in an older version.
# Their programs are linked into $RINGMAIN_TOOLCHAINS/bin, which environment.sh puts first in PATH.
set -eu
cd "$(dirname "$0")/.."
. .ci/environment.sh

provide() { # PACKAGE LEAST-VERSION COMMAND-THAT-PRINTS-THE-VERSION PROGRAM...
    local package=$1 least=$2 found prefix=$RINGMAIN_TOOLCHAINS/$1-$2 program
    found=$($3 2>/dev/null | grep -oE -m 1 '[0-9]+(\.[0-9]+)*' | head -n 1)
    printf '%s\n' "$least" "$found" | sort --check=quiet --version-sort && return
    echo "Installing $package $least"
    rm -rf "$prefix"
    tests/support/conda.sh "$prefix" "$package=$least"
    mkdir -p "$RINGMAIN_TOOLCHAINS/bin"
    for program in "${@:4}"; do ln -sf "$prefix/bin/$program" "$RINGMAIN_TOOLCHAINS/bin/"; done
}

provide python "$(cat .python-version)" "python3 --version" python3
provide openjdk 25 "javac --version" java javac jar keytool
provide nodejs 26 "node --version" node npm
provide maven 3.10 "mvn --batch-mode --version" mvn
provide go 1.27 "go version" go gofmt
provide rust 1.100 "cargo --version" cargo rustc
