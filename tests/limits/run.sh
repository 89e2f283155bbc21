#!/bin/bash
# Starts that are refused, bad input, limits, metrics, start and stop of the real binary; beside it
# slow producers, and descriptors and drives that have run out. usage: run.sh BINARY
set -u
cd "$(dirname "$0")/../.."
binary=$(realpath "$1")
. tests/support/broker.sh
. tests/support/totals.sh
ulimit -n "$(ulimit -H -n)"
[ "$(ulimit -n)" -ge 8000 ] || { skip limits "the limit of open files is $(ulimit -n), below 8000"; finish limits; exit; }
work=$(mktemp -d)
python=build/interop/venv/bin/python # has Prometheus's parser
[ -x "$python" ] || python=python3
trap 'kill -9 "$broker_pid" 2>/dev/null; rm -rf "$work"' EXIT

check() { # NAME COMMAND...
    local name=$1
    shift
    if "$@"; then passed=$((passed + 1)); else
        failed=$((failed + 1))
        echo "FAILED limits: $name"
    fi
}
top_shows_it() {
    local name load seconds=${2:-3}
    name=$(printf 'long%.0s' {1..15}) # what is shown stays within 80 columns
    "$binary" bench produce --bootstrap "$broker_address" --seconds "$seconds" --rate 50 --topic "$name" >/dev/null &
    load=$!
    until "$binary" top --metrics "$1" --count 2 --interval 300 >"$work/top" && grep -q '^longlong' "$work/top"; do
        if ! kill -0 "$load" 2>/dev/null; then # one stall can cover the short load
            wait "$load" && [ "$seconds" -eq 3 ] || { cat "$work/top"; return 1; }
            top_shows_it "$1" 20
            return
        fi
        sleep 0.1
    done
    [ "$(awk 'length > 80' "$work/top" | wc -l)" -eq 0 ] && [ "$(grep -c '^SHARD' "$work/top")" -eq 2 ] &&
        "$binary" top --metrics "$1" --count 1 --interval 50 --json |
        python3 -c 'import json, sys; assert json.load(sys.stdin)["values"]' || { cat "$work/top"; return 1; }
    wait "$load"
}
stops_in_time() {
    local begin took
    begin=$(date +%s%N)
    broker_stop
    took=$((($(date +%s%N) - begin) / 1000000))
    [ "$took" -lt 5500 ] && grep -q 'clean=true' "$work/node/broker.log" || { echo "it took $took ms"; return 1; }
}
invalid_setting_is_refused() { # with exit code 2 and the key's name: a crash is not a refusal
    timeout 30 "$binary" start --override "log.dirs=$work/refused" --override num.partitions=x >"$work/bad" 2>&1
    [ $? -eq 2 ] && grep -q num.partitions "$work/bad" || { cat "$work/bad"; return 1; }
}

run slow_producers 200 python3 tests/limits/slow_producers.py "$binary" "$work/slow" &
slow=$!
run starts 100 python3 tests/limits/starts.py "$binary" "$work/starts"
run newer_formats 200 python3 tests/limits/newer_formats.py "$binary" "$work/formats"
run refusals 100 python3 tests/limits/refusals.py "$binary" "$work/refusals"
broker_start "$binary" "$work/node" || exit 1
echo "idle: $(grep VmRSS "/proc/$broker_pid/status" | tr -s ' \t' ' '), $(ls "/proc/$broker_pid/fd" | wc -l) descriptors"
run input 200 python3 tests/limits/limits.py 127.0.0.1 "$broker_port" "$broker_pid"
place=$(sed -n 's|.* url=http://\(.*\)/metrics|\1|p' "$work/node/broker.log")
run metrics 100 "$python" tests/limits/metrics.py "http://$place/metrics" 127.0.0.1 "$broker_port" "$broker_pid"
check "ringmain top" top_shows_it "$place"
run descriptors 100 python3 tests/limits/descriptors.py "$binary" "$work/descriptors"
if unshare -rm true 2>/dev/null; then
    run drives 100 unshare -rm python3 tests/limits/full_drive.py "$binary" "$work/drives"
else
    skip "full drives" "mounting a small tmpfs needs user namespaces"
fi
wait $slow
run copies 100 python3 tests/limits/copies.py "$binary" "$work/copies"
check "a clean stop within 5 s" stops_in_time
check "an invalid setting is refused" invalid_setting_is_refused
finish limits
