#!/bin/sh
# Every header compiles alone.
set -eu
cd "$(dirname "$0")/../.."
# shellcheck disable=SC2086
find io core replication net -name '*.h' | sort | sed 's|.*|#include "&"|' | xargs -d '\n' -n 1 -P "$(nproc)" sh -c '
    echo "$1" | ${CC:-gcc} -std=gnu11 -D_GNU_SOURCE -DRINGMAIN_VERSION=\"lint\" -I. -Wall -Wextra -Wno-unused-parameter -fsyntax-only -x c - ||
        { echo "$1: does not compile alone"; exit 1; }' header
