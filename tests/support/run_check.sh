#!/bin/bash
# What `make check` runs after lint and the build. Tests that mostly wait run at the same time, and the simulations use the
# processor time that they leave (nice). Restart and shutdown times are measured last, alone. usage: run_check.sh BUILD-FOLDER
set -u
cd "$(dirname "$0")/../.."
build=$1
. tests/support/totals.sh

for tool in clang-format clang-tidy shellcheck ruff mypy gofmt; do
    PATH=build/lint/bin:$PATH installed $tool || skip "lint with $tool" "it is not installed"
done

killing() {
    run crash 300 tests/crash/run.sh "$build/ringmain" "${CRASH_KILLS:-20}"
    run compaction 300 tests/crash/compaction.sh "$build/ringmain" 5
    run journal 100 tests/crash/journal.sh "$build/ringmain"
    run stored 100 python3 tests/crash/stored.py "$build/ringmain"
    run transactions 300 tests/crash/transactions.sh "$build/ringmain" "${CRASH_KILLS:-20}"
    run cluster 300 python3 tests/cluster/run.py "$build/ringmain" --tier check
}

bounds() {
    run limits 400 tests/limits/run.sh "$build/ringmain"
    run tuning 300 tests/tuning/run.sh "$build/ringmain"
    run accounting 200 python3 tests/support/accounting_test.py "$build"
}

run simulations 2400 nice -n 19 tests/support/run_sim.sh "$build" &
# Without brokers beside it: the kernel counts the locked memory of all of a user's rings together, and a test has little.
run unit 600 tests/support/run_unit.sh "$build"
tests/interop/setup.sh >/dev/null # what the clients need, and Kafka's tools for all of them
killing &
bounds &
run interop 900 tests/interop/run.sh "$build/ringmain"
run kernel 300 tests/limits/kernel.sh "$build"
wait
run restart 400 tests/limits/restart.sh "$build/ringmain"
run stop 400 python3 tests/limits/stop.py "$build/ringmain"
finish
