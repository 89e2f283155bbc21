#!/bin/sh
# Fails if the current branch has changed the rotation's record since it left BASE. Run it in the top folder.
# usage: check_record.sh BASE
set -eu
record=tests/ci/rotation.txt
base=$(git merge-base "${1:?usage: check_record.sh BASE}" HEAD) || { echo "$1 is not in this clone's history." >&2; exit 2; }
git diff --quiet "$base" HEAD -- "$record" && exit
echo "This branch changes $record, which only maintainers write. Restore it, and commit that: git checkout $base -- $record" >&2
exit 1
