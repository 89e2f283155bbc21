#!/bin/bash
# Installs the package on the hosts of node files that `ringmain secure` has written, and starts or restarts their
# services, one host after the other. A running node is restarted only when its cluster can do without it, and must be
# in sync again before the next. The package is a .deb or an .rpm. It needs SSH to a bash, tar, and sudo without a
# password; see docs/deploy.md. RINGMAIN_DEPLOY_WAIT is the limit of each wait (default 10m).
#
# A host has the folder /var/lib/ringmain-deploy/unfinished from before its node is changed until it is in sync again.
# The next run begins with such a host, and restarts it without asking unless it is in sync by then.
set -euo pipefail

usage() {
    echo "usage: $0 PACKAGE NODE-FILE... [-- OPTION OF ringmain setup...]" >&2
    exit 2
}

# ---- These functions run on the host. --------------------------------------------------------------------------------

enter_host() {
    set -euo pipefail
    MAX_WAIT=$1 CONFIG=/etc/ringmain/ringmain.properties DROP_IN=/etc/systemd/system/ringmain.service.d/setup.conf
    STATE=/var/lib/ringmain-deploy # /tmp may be mounted with noexec
    UNFINISHED=$STATE/unfinished
    trap leave_host EXIT
    "${@:2}"
}

leave_host() {
    # Until `ringmain setup` has run, the configuration is that of the unfinished run, and needs its drop-in.
    [ -z "${is_drop_in_restored-}" ] || cp "$UNFINISHED/written.conf" "$DROP_IN"
    [ -z "${must_start-}" ] || systemctl start --no-block ringmain
    rm -rf "${folder-}" "$STATE/unpacked"
    [ -e "$UNFINISHED" ] || rm -rf "$STATE"
}

fail() {
    echo "$*" >&2
    exit 1
}

# FILE KEY: the value in a properties file, with its continuation lines.
setting() {
    [ ! -e "$1" ] || sed -E '/^\s*[#!]/d' "$1" | sed -zE 's/\\\r?\n\s*//g' |
        sed -nE "s/\s+\$//; s/^\s*${2//./\\.}(\s*[=:]|\s)\s*//p" | tail -n 1
}

unit() { systemctl show --value --property "$1" ringmain; }
is_serving() { [[ $(unit ActiveState) == active && $(unit StatusText) == Listening* ]]; }
internal_address() { setting "$CONFIG" advertised.listeners | sed -nE 's#(^|.*,) *INTERNAL://([^, ]*).*#\2#ip'; }

node_id() {
    local key directory
    for key in metadata.log.dir log.dirs log.dir; do
        for directory in $(setting "$CONFIG" $key | tr , ' '); do
            setting "$directory/meta.properties" node.id
        done
    done | sed -n 1p
}

# DURATION SUBCOMMAND...: logs in with the node's certificate, so no password leaves the operator's machine.
ask_cluster() {
    RINGMAIN_PROFILE=none "$STATE/ringmain" cluster "${@:2}" --max-wait "$1" --bootstrap "$(internal_address)" \
        --command-config <(cat "$CONFIG" && printf '\n\nsecurity.protocol=SSL\n')
}

print_state() {
    ! is_serving || echo serving
    [ ! -e "$UNFINISHED" ] || echo unfinished
}

# PACKAGE FOLDER: unpacks the program, and installs the libraries that it needs. A node that has an RPM has them.
unpack_program() {
    if [[ $1 == *.rpm ]]; then
        rpm2cpio "$1" | (cd "$2" && cpio --quiet --extract --make-directories ./usr/bin/ringmain)
    else
        dpkg-deb --extract "$1" "$2"
        apt-get -qq satisfy "$(dpkg-deb --field "$1" Depends)"
    fi
}

install_package() {
    if [[ $1 == *.rpm ]]; then
        dnf --quiet --assumeyes install "$1"
    else
        apt-get -qq install --allow-downgrades -o Dpkg::Options::=--force-confold "$1"
    fi
}

# PACKAGE OPTION...: finds what `ringmain setup` would refuse while the node still runs, and keeps a program that can
# ask the cluster. If the package is too old for one of them, the installed program does it.
check_change() {
    local program=$STATE/unpacked/usr/bin/ringmain checker
    rm -rf "$STATE/unpacked"
    mkdir -p "$STATE/unpacked"
    unpack_program "$1" "$STATE/unpacked"
    "$program" version >/dev/null || fail "The program in the package does not run on this host."
    for checker in "$program" ringmain; do
        if [[ $("$checker" setup --help) == *--dry-run* ]]; then
            "$checker" setup --dry-run "${@:2}" >/dev/null
            break
        fi
    done
    if [[ $("$program" cluster --help) == *ok-to-stop* ]]; then
        cp -f "$program" "$STATE/ringmain"
    elif [ ! -e "$STATE/ringmain" ]; then
        cp "$(command -v ringmain)" "$STATE/ringmain"
    fi
}

# `ringmain setup` keeps the hosts that it is not given, so the old options alone would not undo a wrong --cluster.
restore_drop_in() {
    local previous=$UNFINISHED/previous.conf
    if [ -e "$previous" ] && cmp -s "$DROP_IN" "$UNFINISHED/written.conf" && ! cmp -s "$DROP_IN" "$previous"; then
        cp "$previous" "$DROP_IN"
        is_drop_in_restored=true
        echo "This run replaces the unfinished run's changes in $DROP_IN."
    fi
}

wait_until_ok_to_stop() {
    [[ -n $(internal_address) && -n $(node_id) ]] ||
        fail "This node is running, but $CONFIG names no listener INTERNAL or no directory with its data, so the" \
            "script cannot ask whether it may stop." \
            "Run \`systemctl stop ringmain\` on all nodes, and repeat this command."
    ask_cluster "$MAX_WAIT" ok-to-stop "$(node_id)" ||
        fail "If a node is damaged, run \`systemctl stop ringmain\` there, and repeat this command with only its file."
}

wait_until_in_sync() {
    if [ "$(unit ActiveState)" = failed ] || ! ask_cluster "$MAX_WAIT" wait --node "$(node_id)"; then
        journalctl --unit ringmain --lines 20 --output cat >&2
        fail "The node is not in sync, so no other running node is changed. Correct the cause, or go back to the" \
            "previous package, files and options, and repeat this command."
    fi
    rm -rf "$UNFINISHED"
}

# Standard input is an archive of the two files. The first argument says whether a node of the cluster was running at
# the beginning, and the others are options of `ringmain setup`.
install_node() {
    local package options is_known=false
    folder=$(mktemp -d)
    tar -x --no-same-owner -C "$folder"
    chmod 600 "$folder"/*.properties
    package=$(find "$folder" -name '*.deb' -o -name '*.rpm') options=(--node-file "$folder"/*.properties "${@:2}")
    chmod 644 "$package"
    chmod 711 "$folder" # apt reads the package as its own user
    export DEBIAN_FRONTEND=noninteractive
    [[ $package == *.rpm ]] || apt-get -qq update
    if [ -e "$UNFINISHED" ] && is_serving && ask_cluster 10s wait --node "$(node_id)" &>/dev/null; then
        rm -r "$UNFINISHED"
    fi
    restore_drop_in
    if [ "$(unit LoadState)" != not-found ] && { is_serving || [ -n "$(node_id)" ]; }; then
        is_known=true
        check_change "$package" "${options[@]}"
    fi
    if [ ! -e "$UNFINISHED" ] && $is_known; then
        ! is_serving || wait_until_ok_to_stop
        if $1 || is_serving; then # a stopped cluster forms only once most of its hosts are running
            mkdir "$UNFINISHED"
            [ ! -e "$DROP_IN" ] || cp "$DROP_IN" "$UNFINISHED/previous.conf"
        fi
    fi
    # The package would restart a running service with its old configuration, and wait for that without a limit.
    case $(unit ActiveState) in active | activating)
        must_start=true
        systemctl stop ringmain
        ;;
    esac
    install_package "$package"
    ringmain setup "${options[@]}"
    is_drop_in_restored=
    [ ! -e "$UNFINISHED" ] || cp "$DROP_IN" "$UNFINISHED/written.conf"
    systemctl daemon-reload
    systemctl enable ringmain
    must_start=
    if [ ! -e "$UNFINISHED" ]; then
        systemctl restart ringmain
    elif ! timeout "$MAX_WAIT" systemctl restart ringmain; then
        journalctl --unit ringmain --lines 20 --output cat >&2
        fail "The node does not start. Correct the cause, or go back to the previous package, files and options, and" \
            "repeat this command."
    fi
}

confirm_node() { [ ! -e "$UNFINISHED" ] || wait_until_in_sync; }

functions=$(declare -f)

# ---- These functions run on the operator's machine. ------------------------------------------------------------------

# The host of the listener CLIENT, without the brackets of an IPv6 address.
host_of() { sed -nE 's|^advertised\.listeners=CLIENT://\[?([^],]*)\]?:[0-9]+,.*|\1|p' "$1" | tail -n 1; }

# NODE-FILE FUNCTION ARGUMENT...
on_host() {
    local command=(sudo -n bash -c "$functions; enter_host \"\$@\"" deploy "$max_wait" "${@:2}")
    ssh -- "$(host_of "$1")" "${command[*]@Q}"
}

confirm_changed() {
    local file
    for file in "${changed[@]}"; do
        on_host "$file" confirm_node </dev/null
    done
    changed=()
}

[[ $# -ge 2 && $1 =~ \.(deb|rpm)$ ]] || usage
package=$(realpath -e "$1") files=() max_wait=${RINGMAIN_DEPLOY_WAIT:-10m}
if [[ ! $max_wait =~ ^[1-9][0-9]*[smh]$ ]]; then
    echo "RINGMAIN_DEPLOY_WAIT must be a duration such as 90s, 10m or 2h." >&2
    exit 2
fi
shift
while [[ $# -gt 0 && $1 != -- ]]; do
    if [[ $1 != *.properties || -z $(host_of "$1") ]]; then
        echo "$1 is not a node file of \`ringmain secure\`. Name one package, and then the node files." >&2
        exit 2
    fi
    files+=("$(realpath "$1")")
    shift
done
[ ${#files[@]} -gt 0 ] || usage

unfinished=() others=() changed=() is_running=false
for file in "${files[@]}"; do
    state=$(on_host "$file" print_state </dev/null)
    [[ $state != *serving* ]] || is_running=true
    if [[ $state == *unfinished* ]]; then unfinished+=("$file"); else others+=("$file"); fi
done

for file in "${unfinished[@]}" "${others[@]}"; do
    # Nodes that are down are started without a wait between them, because they may need each other.
    state=$(on_host "$file" print_state </dev/null)
    [[ $state != serving ]] || confirm_changed
    echo "==== $(host_of "$file")"
    tar -c -C "${package%/*}" "${package##*/}" -C "${file%/*}" "${file##*/}" |
        on_host "$file" install_node $is_running "${@:2}"
    changed+=("$file")
    [[ $state != serving ]] || confirm_changed
done
confirm_changed
