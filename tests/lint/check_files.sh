#!/bin/sh
# Sizes and hygiene: files up to 800 lines and functions up to 70 (message tables and what exempt.txt names excepted),
# 120 columns, no tabs in C, no FIXME, no call inside MAYBE. Of the tests those that new_files.sh names.
set -eu
cd "$(dirname "$0")/../.."
{ find io core replication net bench -name '*.[ch]' | sort; tests/lint/new_files.sh '^tests/.*\.[ch]$'; } |
    grep -vE '^core/wire/(schema/|api\.h$|error\.h$)' | grep -vxFf tests/lint/exempt.txt | xargs awk '
    function fail(line, text) { printf "%s:%d: %s\n", FILENAME, line, text; bad = 1 }
    FNR == 1 { start = 0 }
    FNR == 801 { fail(FNR, "more than 800 lines") }
    length($0) > 120 { fail(FNR, "longer than 120 columns") }
    /\t/ { fail(FNR, "tab") }
    /FIXME|XXX/ { fail(FNR, "FIXME") }
    /^ *MAYBE\([^;]*[a-z0-9_]\(/ { fail(FNR, "MAYBE does not evaluate this call") }
    /^\{/ { start = FNR }
    /^\}/ { if (start && FNR - start > 70) fail(start, "function of " FNR - start " lines (at most 70)"); start = 0 }
    END { exit bad }'
