#!/bin/bash
# What `make check` runs after the build. Tests that mostly wait run at the same time, and the simulations use the
# processor time that they leave (nice). usage: run_check.sh BUILD-FOLDER [full]
set -u
cd "$(dirname "$0")/../.."
build=$1
. tests/support/totals.sh

if [ "${2:-}" = full ]; then
    for tool in clang-format shellcheck ruff mypy gofmt; do
        PATH=build/lint/bin:$PATH installed $tool || skip "lint with $tool" "it is not installed"
    done
    simulations=all
else
    echo "Left to make check FULL_CHECK=1 and CI: lint, most simulations, and the clients in Go, Java, JavaScript and Python"
    export RINGMAIN_ONLY_C_CLIENTS=1
    simulations=sample
fi

run simulations 2400 nice -n 19 tests/support/run_sim.sh "$build" $simulations &
nice -n 10 tests/interop/setup.sh >/dev/null & # what the clients need, and Kafka's tools for all of them
setup=$!
# Without brokers beside it: the kernel counts the locked memory of all of a user's rings together, and a test has little.
run unit 600 tests/support/run_unit.sh "$build"
wait "$setup"
run cluster 300 python3 tests/cluster/run.py "$build/ringmain" --tier check &
run stored 100 python3 tests/crash/stored.py "$build/ringmain" &
run interop 900 tests/interop/run.sh "$build/ringmain"
wait
finish
