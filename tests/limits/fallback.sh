#!/bin/bash
# What a user sees where io_uring is refused: each value of ringmain.io.backend, the commands, the metric and `tune check`.
# usage: fallback.sh BUILD-FOLDER
set -u
cd "$(dirname "$0")/../.." || exit
binary=$PWD/$1/ringmain launcher=$PWD/$1/tests/support/without_io_uring
. tests/support/broker.sh
. tests/support/totals.sh
work=$(mktemp -d)
broker_pid=
trap 'broker_stop; rm -rf "$work"' EXIT
ringmain=$work/ringmain

is() { # NAME COMMAND...
    if "${@:2}"; then passed=$((passed + 1)); else failed=$((failed + 1)) && echo "FAILED fallback: $1, with $error"; fi
}
metrics() { python3 -c 'import sys, urllib.request as u; print(u.build_opener(u.ProxyHandler({})).open(sys.argv[1]).read().decode())' "$1"; }

for error in EPERM ENOSYS; do
    printf '#!/bin/sh\nexec "%s" %s "%s" "$@"\n' "$launcher" $error "$binary" >"$ringmain"
    chmod +x "$ringmain"
    node=$work/$error port=$(free_port)
    broker_start "$ringmain" "$node/auto" ringmain.shards=2 ringmain.metrics.host=127.0.0.1 "ringmain.metrics.port=$port" || exit 1
    {
        timeout 60 "$ringmain" topic create t --bootstrap "$broker_address" >/dev/null
        seq 1000 | timeout 60 "$ringmain" produce t --bootstrap "$broker_address"
        timeout 60 "$ringmain" consume t --beginning --count 1000 --bootstrap "$broker_address" >"$work/out"
    } 2>"$work/said"
    is "records come back" cmp -s "$work/out" <(seq 1000)
    is "the commands are silent about it" test "$(grep -cE 'io_uring|epoll' "$work/said")" -eq 0
    is "the metric shows it" grep -q '^ringmain_loop_epoll{shard="0"} 1' <<<"$(metrics "http://127.0.0.1:$port/metrics")"
    broker_stop
    is "auto warns once" test "$(grep -c 'level=warn.*io_uring' "$node/auto/broker.log")" -eq 1
    is "the warning says how to allow io_uring" grep -q 'level=warn.*using epoll.*--security-opt seccomp=' "$node/auto/broker.log"
    is "the broker stops cleanly" grep -q 'msg="stopped" clean=true' "$node/auto/broker.log"

    # The later setting counts, as with RINGMAIN_EXTRA_OPTIONS after the configuration.
    broker_start "$ringmain" "$node/epoll" ringmain.io.backend=io_uring ringmain.io.backend=epoll || exit 1
    broker_stop
    is "epoll is used when it is chosen" grep -q 'msg="starting".* backend=epoll' "$node/epoll/broker.log"
    is "and without a warning" test "$(grep -c 'level=warn.*io_uring' "$node/epoll/broker.log")" -eq 0

    timeout 60 "$ringmain" start --override "listeners=PLAINTEXT://127.0.0.1:$port" --override "log.dirs=$node/strict" \
        --override ringmain.metrics.port=0 --override ringmain.io.backend=io_uring >"$work/said" 2>&1
    is "io_uring does not fall back" test $? -eq 1
    is "and says why" grep -q 'level=error.*io_uring' "$work/said"
    is "tune check reports it" grep -q '^CHANGE .*epoll' <("$ringmain" tune check --data "$node")
done
is "the systemd unit leaves the backend to the configuration" \
    grep -q '^ExecStart=[^ ]* start /etc/ringmain/ringmain.properties \$RINGMAIN_OPTIONS \$RINGMAIN_EXTRA_OPTIONS$' tuning/ringmain.service
finish fallback
