#!/bin/bash
# What was acknowledged with acks=all is there after `ringmain recover` and after a start, although the segments have lost
# it: as a power cut leaves them. A clean stop and a recovery leave a directory that programs without a journal read.
# usage: journal.sh BINARY
set -u
cd "$(dirname "$0")/../.." || exit 1
binary=$(realpath "$1")
. tests/support/broker.sh
work=$(mktemp -d)
trap 'kill -9 "$broker_pid" 2>/dev/null; rm -rf "$work"' EXIT
data=$work/node/data failed=0
expect() { # NAME GOT WANTED
    [ "$2" = "$3" ] && return
    echo "journal: $1: $2, not $3"
    failed=1
}
version() { sed -n 's/^version=//p' "$data/meta.properties"; }

broker_start "$binary" "$work/node" || exit 1
port=$broker_port
for _ in $(seq 100); do # it is made beside the start
    compgen -G "$data/ringmain-journal.*" >/dev/null && break
    sleep 0.05
done
sleep 0.5
for way in recover start; do
    seq 2000 | "$binary" produce "$way" --bootstrap "$broker_address" --acks all || failed=1
    expect "its mark while it runs" "$(grep broker.id "$data/meta.properties")" broker.id=-2
    kill -9 "$broker_pid"
    wait "$broker_pid" 2>/dev/null
    segment=$data/$way-0/00000000000000000000.log
    cp "$segment" "$work/$way.log"
    : >"$segment"
    if [ $way = recover ]; then
        "$binary" recover "$data" >/dev/null || failed=1
        expect "version after a recovery" "$(version)" 1
        cmp "$segment" "$work/$way.log" || failed=1
    fi
    broker_launch "$binary" "$work/node" "$port" || exit 1
    sleep 0.5
    expect "records after $way" "$("$binary" consume "$way" --bootstrap "$broker_address" --beginning --exit | wc -l)" 2000
done
broker_stop
expect "version after a stop" "$(version)" 1
echo "journal: $((1 - failed)) passed, $failed failed"
exit $failed
