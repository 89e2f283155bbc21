#!/bin/bash
# What `make check` runs once the broker is built. Tests that mostly wait run at the same time. The build of the test programs
# and the simulations use the processor time that they leave (nice). usage: run_check.sh BUILD-FOLDER [full]
set -u
cd "$(dirname "$0")/../.."
build=$1
. tests/support/totals.sh

if [ "${2:-}" = full ]; then
    for tool in clang-format shellcheck ruff mypy gofmt actionlint; do
        PATH=build/lint/bin:$PATH installed $tool || skip "lint with $tool" "it is not installed"
    done
    simulations=${RINGMAIN_SIMULATIONS:-all} # "sample" if tests/ci/run.py follows, which runs more
else
    echo "Left to make check FULL_CHECK=1 and CI: lint, the slowest unit tests, most simulations, and the clients in Go, Java, JavaScript and Python"
    export RINGMAIN_ONLY_C_CLIENTS=1 RINGMAIN_QUICK_UNIT=1
    simulations=sample
fi

{
    nice -n 10 tests/interop/setup.sh >/dev/null # what the clients need, and Kafka's tools for all of them
    run cluster 300 python3 tests/cluster/run.py "$build/ringmain" --tier check &
    run stored 300 python3 tests/crash/stored.py "$build/ringmain" &
    run interop 900 tests/interop/run.sh "$build/ringmain"
    wait
} &
brokers=$!
variables=$(grep -o -e '-- .*' <<<"${MAKEFLAGS:-}") # of make's command line, without its job server
if MAKEFLAGS=$variables step "build of the test programs" 2400 nice -n 19 make -s -j"$(nproc)" BUILD="$build" T= tests; then
    run simulations 2400 nice -n 19 tests/support/run_sim.sh "$build" "$simulations" &
    # Without brokers beside it: the kernel counts the locked memory of all of a user's rings together, and a test has little.
    wait "$brokers"
    run unit 600 tests/support/run_unit.sh "$build"
fi
wait
finish
