#!/bin/bash
# Builds and runs every tests/fuzz/fuzz_*.c for SECONDS each under ASan and UBSan. Inputs that were found stay in
# build-fuzz/corpus/<target>; tests/fuzz/corpus/<target without fuzz_>, when it is there, is the kept one; seeds.py makes more. usage: run.sh [SECONDS]
# With 0 seconds, each target runs only on these inputs.
set -u
cd "$(dirname "$0")/../.."
seconds=${1:-60} build=build-fuzz
. tests/support/totals.sh
require fuzz "$(command -v clang-14 || echo clang)"
limit=-max_total_time=$seconds
[ "$seconds" -ne 0 ] || limit=-runs=0
mkdir -p "$build"
make -s -j"$(nproc)" SAN=fuzzer fuzzers || exit 1
rm -rf "$build/seeds"
python3 tests/fuzz/seeds.py "$build/seeds" || exit 1
fuzz() { # TARGET
    local target=$1 name kept
    name=$(basename "$target" .c)
    mkdir -p "$build/corpus/$name"
    kept=tests/fuzz/corpus/${name#fuzz_}
    # shellcheck disable=SC2046,SC2086
    if "build-fuzzer/tests/fuzz/$name" "$limit" -rss_limit_mb=2048 -timeout=10 -verbosity=0 -print_final_stats=1 \
            -artifact_prefix="$build/$name-" "$build/corpus/$name" $(ls -d "$kept" "$build/seeds/${name#fuzz_}" 2>/dev/null) \
            >"$build/$name.log" 2>&1; then
        echo "ok   $name: $(sed -n 's/stat::number_of_executed_units: *//p' "$build/$name.log") inputs"
    else
        echo "FAIL $name: see $build/$name.log"
        grep -a -m 12 -E 'runtime error|ERROR:|SUMMARY:|assert|^ +#[0-9] ' "$build/$name.log" | sed 's/^/     /'
    fi
}
export -f fuzz
export build limit
# One for each core at a time.
results=$(printf '%s\n' ${FUZZ_ONLY:-tests/fuzz/fuzz_*.c} | xargs -P "$(nproc)" -I{} bash -c 'fuzz {}' | tee >(cat >&2))
passed=$(grep -c '^ok' <<<"$results") failed=$(grep -c '^FAIL' <<<"$results")
finish fuzz
