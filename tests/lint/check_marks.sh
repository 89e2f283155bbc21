#!/bin/bash
# Each coverage mark stands once in the product, and a test asserts that it is reached. No test asserts a mark that is gone.
cd "$(dirname "$0")/../.." || exit
names() { grep -rhoE --include='*.c' "\b$1\(\w+\)" "${@:2}" | sed -E 's/.*\((.*)\)/\1/' | sort; } # MACRO FOLDER...
marks=$(names COVERAGE_MARK core io net replication) asserted=$(names assert_mark_reached tests | uniq)
! {
    uniq -d <<<"$marks" | sed 's/.*/the coverage mark & stands in several places/'
    comm -23 <(uniq <<<"$marks") <(echo "$asserted") | sed 's/.*/no test asserts the coverage mark &/'
    comm -13 <(uniq <<<"$marks") <(echo "$asserted") | sed 's/.*/a test asserts the coverage mark &, which the product lacks/'
} | grep .
