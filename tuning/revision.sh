#!/bin/sh
# Prints the abbreviated commit of this source tree and its time in seconds since 1970, or "unknown 0". Uncommitted
# changes add "-dirty". `git archive` replaces the placeholder below (see .gitattributes in this folder).
set -eu
cd "$(dirname "$0")/.."
archived='$Format:%h %ct$'
case $archived in
[0-9a-f]*) echo "$archived" ;;
*)
    if [ -e .git ] && commit=$(git log -1 --no-show-signature --format='%h %ct' 2>/dev/null); then
        git --no-optional-locks diff --quiet HEAD -- . ':!tests/harness/costs.txt' || # Test runs write it.
            commit="${commit% *}-dirty ${commit#* }"
        echo "$commit"
    else
        echo "unknown 0"
    fi
    ;;
esac
