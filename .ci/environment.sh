# shellcheck shell=bash
# The environment of .ci/run and .ci/job.
export CI=true DEBIAN_FRONTEND=noninteractive RINGMAIN_REQUIRE_ALL=1
export PYTHONHASHSEED=1 # The order of a set is the same in every run.
export KRB5_CONFIG=/dev/null # Debian's file names public realms; the tests of Kerberos write their own
export RINGMAIN_TOOLCHAINS=$HOME/.cache/ringmain-toolchains
export PATH=$RINGMAIN_TOOLCHAINS/bin:$PATH:/usr/sbin:/sbin # `su` without a dash leaves the last two out
[ "$(ulimit -S -n)" -ge 20000 ] || ulimit -S -n 20000 2>/dev/null || ulimit -S -n hard # A login has 1,024.
