#!/bin/bash
# Runs every unit test program of a build folder, a few at a time, and adds up what cmocka reports.
# usage: run_unit.sh BUILD-FOLDER [NAME-FILTER]; RINGMAIN_TEST_PATIENCE: so many times slower may the machine be
# A NAME-FILTER of several lines selects the tests that match any of them.
# RINGMAIN_EMULATOR: the command that runs programs of another architecture
# RINGMAIN_QUICK_UNIT: leaves out the programs in slow_unit_tests.txt
set -u
build=$1 filter=${2:-}
. "$(dirname "$0")/totals.sh"
trap 'rm -rf "$logs"' EXIT
[ -n "${RINGMAIN_QUICK_UNIT:-}" ] && left_out=tests/support/slow_unit_tests.txt || left_out=/dev/null
# The sources say which programs there are: one that was not built is a failure, one that is left over is not run.
mapfile -t programs < <(cd "$(dirname "$0")/../.." && find tests/unit -name '*_test.c' | sort | grep -vxF -f $left_out |
    grep -F -- "$filter" | sed "s|^|$build/|; s|\.c$||")
[ ${#programs[@]} -gt 0 ] || { echo "FAILED unit: no test's path contains '$filter'"; finish unit; exit; }
seconds=$((300 * ${RINGMAIN_TEST_PATIENCE:-1}))
at_once() { # HOW MANY
    xargs -r -P "$1" -I{} sh -c 'log="$1/$(echo "$2" | tr / _)"; timeout "$3" ${RINGMAIN_EMULATOR:-} "$2" >"$log" 2>&1; echo $? >"$log.exit"' _ "$logs" {} $seconds
}
# The machine's own program is alone: it tries to start with little locked memory, and the kernel counts that of all of a
# user's rings together.
printf '%s\n' "${programs[@]}" | grep 'io/real/machine_test$' | at_once 1
printf '%s\n' "${programs[@]}" | grep -v 'io/real/machine_test$' | at_once "$(nproc)"
for p in "${programs[@]}"; do
    log="$logs/$(echo "$p" | tr / _)"; rc=$(cat "$log.exit")
    ok=$(sed -n 's/^\[  PASSED  \] \([0-9]*\) test.*/\1/p' "$log" | awk '{s+=$1} END {print s+0}')
    bad=$(sed -n 's/^\[  FAILED  \] \([0-9]*\) test.*/\1/p' "$log" | awk '{s+=$1} END {print s+0}')
    none=$(sed -n 's/^\[  SKIPPED \] \([0-9]*\) test.*/\1/p' "$log" | awk '{s+=$1} END {print s+0}')
    [ "$none" -eq 0 ] || sed -n "s|^\[  SKIPPED \] \([^0-9]\)|SKIP $p: \1|p" "$log" | sort -u
    [ $((ok + none)) -gt 0 ] || [ -n "${RINGMAIN_TEST:-}" ] || [ "$bad" -ne 0 ] || bad=1 # it ran no test
    if [ "$rc" -ne 0 ] && [ "$bad" -eq 0 ]; then bad=1; fi
    if [ "$bad" -ne 0 ]; then echo "--- $p (exit $rc)"; grep -v -E '^\[ (RUN|      OK) ' "$log" | tail -40; fi
    passed=$((passed + ok)) failed=$((failed + bad)) skipped=$((skipped + none))
done
finish unit
