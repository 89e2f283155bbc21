#!/bin/sh
# Every header compiles alone. The build has shown that for a header which some source includes before anything else.
set -eu
cd "$(dirname "$0")/../.."
first=$(find io core replication net -name '*.c' -exec grep -m 1 -h '^#' {} + | sed -n 's/^#include "\(.*\.h\)".*/\1/p')
# shellcheck disable=SC2086
find io core replication net -name '*.h' | sort | grep -vxF "$first" | sed 's|.*|#include "&"|' | xargs -d '\n' -n 1 -P "$(nproc)" sh -c '
    echo "$1" | ${CC:-gcc} -std=gnu2x -D_GNU_SOURCE -DRINGMAIN_VERSION=\"lint\" -I. -Wall -Wextra -Wno-unused-parameter -fsyntax-only -x c - ||
        { echo "$1: does not compile alone"; exit 1; }' header
