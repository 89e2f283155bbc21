#!/bin/bash
# The other architecture: arm64 on an x86-64 machine, and x86-64 on an arm64 one. Cross-compiles the broker with warnings as
# errors, and runs broker.py and the unit tests of the pure modules under qemu-user.
# usage: run.sh BINARY [slow]; BINARY is the broker of this machine. With "slow" it runs only the unit tests that take too
# long for a quick run, which it leaves out otherwise.
set -u
binary=$(realpath "$1") tier=${2:-quick}
[[ $tier =~ ^(quick|slow)$ ]] || { echo "usage: run.sh BINARY [slow]" >&2; exit 2; }
cd "$(dirname "$0")/../.." || exit 1
. tests/support/totals.sh
if [ "$(uname -m)" = aarch64 ]; then other=amd64 cpu=x86_64; else other=arm64 cpu=aarch64; fi
require cross "$cpu-linux-gnu-gcc" "qemu-$cpu" apt-get
ulimit -c 0 # a test crashes the broker, and QEMU would write the core dump into this folder
export build=build-$other-debug RINGMAIN_EMULATOR="qemu-$cpu -L $PWD/build/sysroot/$other" RINGMAIN_TEST_PATIENCE=4
# With QEMU 7.2's default processor and pages of 64 KiB, any program that loads jemalloc crashes in an SVE instruction.
[ $other != arm64 ] || RINGMAIN_EMULATOR+=" -cpu neoverse-n1"
slow=$(printf 'tests/unit/core/%s_test.c\n' meta/meta wire/{batch,batch_convert,fetch_codec})

pure_tests() {
    find tests/unit -name '*_test.c' | grep -Ff <(awk '$3 == "pure" { print "tests/unit/" $2 "/" }' tests/lint/layers.txt)
}

prints() { # TEXT PROGRAM [EMULATOR-OPTION...]: a unit test passes, and has run on the machine that was intended
    local output
    # shellcheck disable=SC2086
    output=$($RINGMAIN_EMULATOR "${@:3}" "$build/tests/unit/$2" 2>&1) && grep -F "$1" <<<"$output" && return
    echo "$output"
    return 1
}
export -f prints

broker_and_machines() {
    local bytes
    run "broker on $other" 900 python3 tests/cross/broker.py "$binary" "$build/ringmain"
    [ $other = arm64 ] || return
    step "CRC32 and PMULL" 120 prints "has 3 variants" core/wire/crc32c_test -cpu cortex-a53
    for bytes in 16384 65536; do
        step "pages of $bytes bytes" 120 prints "A page has $bytes bytes" io/base/base_test -p $bytes
    done
}

if [ "$tier" = slow ]; then
    tests=$slow
else
    tests=$(pure_tests | grep -vxF "$slow")
    echo "Left to the argument \"slow\", because they are slow in the emulator: ${slow//$'\n'/ }"
fi
mapfile -t programs < <(sed "s|^|$build/|; s|\.c$||" <<<"$tests")
if step "build for $other" 1200 make -s -j"$(nproc)" CI=true CROSS=$other DEBUG=1 all "${programs[@]}"; then
    [ "$tier" = slow ] || broker_and_machines &
    run "pure modules on $other" 2400 tests/support/run_unit.sh "$build" "$tests"
    wait
fi
finish cross
