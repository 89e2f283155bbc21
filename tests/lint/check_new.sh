#!/bin/bash
# The usual tools on new files (new_files.sh says which): clang-format on C, shellcheck, ruff and mypy on
# Python, gofmt and go vet, and actionlint on the workflows. A tool that is not installed is named and passed over, or is a failure with
# RINGMAIN_REQUIRE_ALL=1; tools.sh installs them.
set -u
cd "$(dirname "$0")/../.." || exit
PATH=$PWD/build/lint/bin:$PATH
status=0

fail() { status=1; }

new() { # NAME-OF-ARRAY REGULAR EXPRESSION: fills it with new files; false when there are none
    local -n found=$1
    mapfile -t found < <(tests/lint/new_files.sh "$2")
    [ ${#found[@]} -gt 0 ]
}

have() { # TOOL
    command -v "$1" >/dev/null && return 0
    if [ -n "${RINGMAIN_REQUIRE_ALL:-}" ]; then
        echo "$1 is missing"
        fail
    else
        echo "lint: new files were not looked at by $1, which is not installed (tests/lint/tools.sh does that)"
    fi
    return 1
}

check_c() {
    local files
    new files '\.[ch]$' || return
    have clang-format && { clang-format --dry-run --Werror "${files[@]}" || fail; }
}

check_shell() {
    local files
    new files '(\.sh|/[^.]*)$' || return
    mapfile -t files < <(for f in "${files[@]}"; do
        case $f in *.sh) echo "$f" ;; *) head -n 1 "$f" | grep -qE '^#!.*sh$' && echo "$f" ;; esac
    done)
    [ ${#files[@]} -eq 0 ] || ! have shellcheck || shellcheck -x -P . -S warning "${files[@]}" || fail
}

check_python() {
    local files
    new files '\.py$' || return
    have ruff && { ruff check --quiet --no-cache --target-version py311 --select E9,F,B,PLE "${files[@]}" || fail; }
    have mypy || return
    mypy --cache-dir=build/lint/mypy --no-error-summary --follow-imports=silent --ignore-missing-imports \
        --explicit-package-bases --disallow-untyped-defs --check-untyped-defs "${files[@]}" || fail
}

check_go() { # a package is looked at as a whole: what is said of its old files is passed over
    local files file folder output
    new files '\.go$' || return
    have gofmt || return
    output=$(gofmt -l "${files[@]}") || fail
    [ -z "$output" ] || { echo "gofmt -w $output"; fail; }
    for folder in $(printf '%s\n' "${files[@]}" | sed 's|/[^/]*$||' | sort -u); do
        output=$(cd "$folder" && go vet . 2>&1) && continue
        if [ -z "${RINGMAIN_REQUIRE_ALL:-}" ] && ! (cd "$folder" && go mod download 2>/dev/null); then
            echo "lint: go vet has skipped $folder, whose modules cannot be downloaded or need a newer Go"
            continue
        fi
        for file in "${files[@]}"; do grep -F "${file##*/}:" <<<"$output" && fail; done
        grep -qE '\.go:[0-9]+' <<<"$output" || { echo "$output"; fail; }
    done
}

check_workflows() {
    have actionlint && { actionlint .github/workflows/*.yml || fail; }
}

pids=()
for check in check_c check_shell check_python check_go check_workflows; do
    ("$check"; exit $status) &
    pids+=($!)
done
for pid in "${pids[@]}"; do wait "$pid" || fail; done
exit $status
