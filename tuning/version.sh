#!/bin/bash
# Prints the version of a package of this source tree, its revision, and its time in seconds since 1970. The time of the
# commit comes before its hash, so that dpkg and rpm take a later revision of one release for an upgrade.
# usage: version.sh RELEASE
set -euo pipefail
read -r revision commit_time < <("$(dirname "$0")/revision.sh")
if [ "$revision" = unknown ]; then
    echo "$1 $revision $(date +%s)"
else
    echo "$1+git$(date -u -d "@$commit_time" +%Y%m%d%H%M%S).${revision//-/.} $revision $commit_time"
fi
