# Sourced by test scripts. Every suite ends with the line "NAME: N passed, N failed, N skipped", and these functions add them up.
#   run NAME SECONDS COMMAND...     runs a suite and prints its output when it ends; several may run at once (with &)
#   step NAME SECONDS COMMAND...    the same for a command without totals, which counts as one test
#   timed NAME COMMAND...           runs a command or function, and prints its time and how busy the machine was
#   skip WHAT REASON                counts a test that cannot run on this machine
#   require NAME TOOL...            ends the script as skipped unless the tools are installed; "librdkafka" means its headers
#   finish NAME                     adds up, prints the totals, and fails if anything failed or nothing was counted
# A suite has failed if it exits with an error, prints no totals or counts nothing. With RINGMAIN_REQUIRE_ALL=1, which CI sets,
# a skip is counted as a failure. RINGMAIN_SUITE_SECONDS replaces the time limits, for suites that run at a low priority.
export RINGMAIN_PROFILE=none # as in tests/harness/__init__.py
passed=0 failed=0 skipped=0
logs=$(mktemp -d)
# timeout has a process group of its own, which would outlive an interrupted script.
command -v setpriv >/dev/null && with_parent="setpriv --pdeathsig TERM" || with_parent=

run() { # NAME SECONDS COMMAND...
    local name=$1 seconds=${RINGMAIN_SUITE_SECONDS:-$2} begin=$SECONDS log rc
    shift 2
    log=$(mktemp "$logs/${name//\//_}.XXXXXX") # two suites may have the same name
    echo 1 >"$log.rc"
    $with_parent timeout "$seconds" "$@" >"$log" 2>&1 </dev/null
    rc=$?
    echo $rc >"$log.rc"
    { flock 8; cat "$log"; echo "== $name: exit $rc after $((SECONDS - begin)) s"; } 8>"$logs/.lock"
    return $rc
}

step() { # NAME SECONDS COMMAND...
    run "$1" "$2" bash -c '"${@:2}" && echo "$1: 1 passed, 0 failed, 0 skipped"' step "$1" "${@:3}"
}

cpu_ticks() { awk '$1 == "cpu" { printf "%.0f %.0f %.0f\n", $2 + $3 + $4 + $7 + $8, $5 + $6, $9 }' /proc/stat; } # busy, idle and steal

timed() { # NAME COMMAND...
    local began=$SECONDS busy_before idle_before steal_before busy idle steal all
    echo "### $1 ($SECONDS s)"
    read -r busy_before idle_before steal_before <<<"$(cpu_ticks)"
    "${@:2}"
    read -r busy idle steal <<<"$(cpu_ticks)"
    busy=$((busy - busy_before)) steal=$((steal - steal_before))
    all=$((busy + idle - idle_before + steal + 1))
    echo "### $1 took $((SECONDS - began)) s, with the CPUs $((100 * busy / all)) % busy and $((100 * steal / all)) % steal time"
}

skip() { # WHAT REASON
    echo "SKIP $1: $2"
    skipped=$((skipped + 1))
}

installed() { # TOOL
    if [ "$1" = librdkafka ]; then
        gcc -E - <<<'#include <librdkafka/rdkafka.h>' >/dev/null 2>&1
    else
        command -v "$1" >/dev/null
    fi
}

require() { # NAME TOOL...
    local tool
    for tool in "${@:2}"; do
        installed "$tool" && continue
        skip "$1" "$tool is not installed"
        finish "$1"
        exit
    done
}

reasons() { # LOG: the lines that report a failure, and the indented lines that follow a failed scenario
    awk '!/^    / { is_detail = /^FAILED/ }
        is_detail || tolower($0) ~ /^not ok|^fail|^differs|failed|error|missed|expected/ && !/^passed | 0 failed/' "$1"
}

collect() {
    local rc line ok bad none why
    number() { sed -n "s/.*[^0-9]\([0-9][0-9]*\) $1.*/\1/p" <<<" $line"; }
    for rc in "$logs"/*.rc; do
        [ -e "$rc" ] || continue
        line=$(grep -aE '[0-9]+ passed, [0-9]+ failed' "${rc%.rc}" | tail -1)
        ok=$(number passed) bad=$(number failed) none=$(number skipped) why="exit $(cat "$rc")"
        [ $((ok + bad + none)) -eq 0 ] && bad=1 why+=", no test was counted"
        [ "$(cat "$rc")" -ne 0 ] && [ "$bad" -eq 0 ] && bad=1
        if [ "$bad" -ne 0 ]; then
            echo "--- failed: $(basename "${rc%.*.rc}") ($why)"
            reasons "${rc%.rc}" | cut -c1-300 | tail -24
        fi
        [ "${none:-0}" -eq 0 ] || grep -a '^SKIP' "${rc%.rc}" | sort -u
        passed=$((passed + ok)) failed=$((failed + bad)) skipped=$((skipped + none))
    done
    rm -rf "$logs"
}

finish() { # [NAME]
    collect
    if [ -n "${RINGMAIN_REQUIRE_ALL:-}" ] && [ "$skipped" -gt 0 ]; then
        echo "FAILED${1:+ $1}: $skipped tests could not run, and RINGMAIN_REQUIRE_ALL is set"
        failed=$((failed + skipped)) skipped=0
    fi
    [ $((passed + failed + skipped)) -gt 0 ] || { echo "FAILED${1:+ $1}: no test was counted"; failed=1; }
    echo "${1:+$1: }$passed passed, $failed failed, $skipped skipped"
    [ "$failed" -eq 0 ]
}
