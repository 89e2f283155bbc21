#!/bin/bash
# The steps of the Ansible role on a node. The role puts this script into a staging directory, beside ringmain.deb or
# ringmain.rpm, ringmain.properties, client.properties and files/, and sets the variables ROLE_*.
#
#   prepare -> none
#           -> update                          only certificates or the tuning differ
#           -> start -> wait                   the node serves no clients
#           -> ok-to-stop -> restart -> wait
#
# The staged files are compared with those in use, so a run needs no memory of the previous one. The exception is the
# file `restarting`, which exists from before a running node is changed until it is in sync again.
set -euo pipefail
shopt -s nullglob inherit_errexit
cd "$(dirname "$0")"
export DEBIAN_FRONTEND=noninteractive LC_ALL=C

STAGE=$PWD CONFIG=/etc/ringmain/ringmain.properties FILES=/etc/ringmain/files
PACKAGE=$STAGE/ringmain.$ROLE_PACKAGE_FORMAT STAGED_BINARY=$STAGE/unpacked/usr/bin/ringmain
TUNER_DROP_IN=/etc/systemd/system/ringmain-tune.service.d/ansible.conf

fail() {
    echo "$*" >&2
    exit 1
}

fail_with_journal() { fail "$1"$'\n'"$(journalctl --unit ringmain --lines 20 --output cat)"; }
unit() { systemctl show --value --property "$1" ringmain; }
is_serving() { [[ $(unit ActiveState) == active && $(unit StatusText) == Listening* ]]; }

# FILE KEY
setting() { [ ! -e "$1" ] || sed -nE "s/^\s*${2//./\\.}\s*[=:]\s*//p" "$1" | tail -n 1; }

# FILE: its entries, one on each line.
entries() { sed -E '/^\s*([#!]|$)/d' "$1" | sed -zE 's/\\\r?\n\s*//g'; }
keys() { sed -E 's/^\s*([^=:[:space:]]*).*/\1/' | sort -u; }

# FILE: the same with the paths of the staged stores.
with_staged_files() { sed "s|$FILES/|$STAGE/files/|g" "$1"; }

node_id() {
    local directories directory
    IFS=', ' read -ra directories <<<"$(setting $CONFIG metadata.log.dir),$(setting $CONFIG log.dirs)"
    for directory in "${directories[@]}"; do
        [ -z "$directory" ] || setting "$directory/meta.properties" node.id
    done | sed -n 1p
}

start_options() { unit Environment | sed -nE 's/.*RINGMAIN_OPTIONS=(--(cluster|join) [^" ]*).*/\1/p'; }

ask_cluster() { "$STAGE/client" cluster "$@" --command-config <(with_staged_files client.properties); }

# ---- the package: `package extract` also installs what its program needs ---------------------------------------------

package() { "${ROLE_PACKAGE_FORMAT}_$1"; }

apt_get() { apt-get -qq -o DPkg::Lock::Timeout="$ROLE_WAIT_SECONDS" -o Dpkg::Options::=--force-confold "$@" >&2; }
deb_version() { dpkg-deb --field "$PACKAGE" Version; }
deb_install() { apt_get install --allow-downgrades --reinstall "$PACKAGE"; }

deb_is_installed() {
    [ "$(dpkg-query --show --showformat '${db:Status-Status} ${Version}' ringmain 2>/dev/null)" = "installed $(deb_version)" ]
}

deb_extract() {
    dpkg-deb --extract "$PACKAGE" unpacked
    apt_get update
    apt_get satisfy "$(dpkg-deb --field "$PACKAGE" Depends)"
}

rpm_version() { rpm --query --queryformat '%{VERSION}-%{RELEASE}' --package "$PACKAGE"; }
rpm_install() { dnf --quiet --assumeyes install "$PACKAGE" >&2; } # also an earlier version
rpm_is_installed() { rpm --query --quiet "ringmain-$(rpm_version)"; }

# dnf gets only what is missing, because it would upgrade the rest.
rpm_extract() {
    local needs need missing=()
    needs=$(rpm --query --requires --package "$PACKAGE" | sed -E '/^(rpmlib|config|user|group)\(/d' | sort -u)
    for need in cpio $needs; do
        rpm --query --quiet --whatprovides "$need" || missing+=("$need")
    done
    [ ${#missing[@]} -eq 0 ] || dnf --quiet --assumeyes install "${missing[@]}" >&2
    mkdir unpacked
    rpm2cpio "$PACKAGE" | (cd unpacked && cpio --quiet --extract --make-directories ./usr/bin/ringmain)
}

# ---- planning: these functions change nothing outside the staging directory ------------------------------------------

# The package's own program validates the configuration before the package is installed. The program that asks the
# cluster is kept when the package is one of release 0.6 or earlier.
unpack() {
    ! sha256sum --status --check unpacked/checksum 2>/dev/null || return 0
    rm -rf unpacked
    package extract
    if [[ $("$STAGED_BINARY" cluster --help) == *ok-to-stop* ]]; then ln -f "$STAGED_BINARY" client; fi
    [ -e client ] || fail "The role needs a package that has \`ringmain cluster wait\`, which 0.6 and earlier lack."
    sha256sum "$PACKAGE" >unpacked/checksum
}

validate() (
    read -ra options <<<"$ROLE_START_OPTIONS"
    if [ "${options[0]}" = --join ]; then # --check does not take it, so placeholders stand for the cluster's answers
        listener=$(setting ringmain.properties controller.listener.names) id=$(node_id)
        options=(--override process.roles=broker --override "controller.listener.names=${listener:-CONTROLLER}"
            --override "node.id=${id:-1}" --override controller.quorum.voters=2147483647@controller.invalid:9093)
    fi
    copy=$(mktemp)
    trap 'rm "$copy"' EXIT
    with_staged_files ringmain.properties >"$copy"
    "$STAGED_BINARY" start --check "$copy" "${options[@]}" >&2
)

# Empty voters can elect each other and discard the metadata.
check_controllers() {
    local current
    current=$(start_options)
    [[ -z $current || $current == "$ROLE_START_OPTIONS" || $current$ROLE_START_OPTIONS == --join*--join* ]] ||
        fail "This node has data and runs with $current, but ringmain_controllers would give it $ROLE_START_OPTIONS." \
            "The role does not change the controllers. Correct the list."
}

# Without one of its keys, a node that was set up by hand could delete records or admit anybody.
check_foreign_settings() {
    local lost
    [ "$(head -n 1 $CONFIG)" != "$(head -n 1 ringmain.properties)" ] || return 0
    lost=$(entries $CONFIG | sed -E '/^ringmain\.metrics\.(host=127\.0\.0\.1|port=9404)$/d
                                     /^ssl\.(keystore\.(key|certificate\.chain)|truststore\.certificates)=/d' |
        keys | comm -23 - <(entries ringmain.properties | keys) | paste -sd ' ')
    [ -z "$lost" ] || fail "The role would remove these keys from $CONFIG: $lost." \
        "Add them to ringmain_settings, or delete them from that file."
}

# Every renewed node file has new salts for the initial users, which only the cluster's first start reads.
changed_keys() {
    comm -3 <([ ! -e $CONFIG ] || entries $CONFIG | sort) <(entries ringmain.properties | sort) | keys |
        sed /^ringmain.initial.scram.users$/d
}

restart_reasons() {
    package is_installed || echo "version $(package version)"
    changed_keys
    [ -n "$(start_options)" ] || echo "$ROLE_START_OPTIONS"
    [ ! -e restarting ] || echo "an unfinished change"
}

changed_files() {
    local file
    for file in files/*; do
        cmp -s "$file" "$FILES/${file#*/}" || echo "${file#*/}"
    done
}

wanted_tuning() { [ -z "$ROLE_TUNE_PROFILE" ] || echo "$ROLE_TUNE_PROFILE $(setting $CONFIG log.dirs)"; }
is_tuned() { [ "$(cat tuned 2>/dev/null)" = "$(wanted_tuning)" ]; }
is_enabled() { [ "$(unit UnitFileState)" = enabled ]; }

update_reasons() {
    changed_files
    is_tuned || echo tuning
    is_enabled || echo "the start at boot"
}

plan() {
    local action=none restarts updates
    [ ! -e unpacked/checksum ] || validate
    if [ -n "$(node_id)" ]; then
        check_controllers
        check_foreign_settings
    fi
    restarts=$(restart_reasons) updates=$(update_reasons)
    [ -z "$updates" ] || action=update
    [ -z "$restarts" ] || action=restart
    is_serving || action=start
    printf '{"action": "%s", "changes": "%s"}\n' $action \
        "$(printf '%s\n' "$restarts" "$updates" | tr -d '"\\' | sed '/^$/d' | paste -sd , | sed 's/,/, /g')"
}

# ---- changing the node -----------------------------------------------------------------------------------------------

# FILE TARGET: only root and the service can read it.
put() {
    install -D -m 640 -g "$(id -g "$(unit User)")" "$1" "$2.new"
    sync "$2.new"
    mv "$2.new" "$2"
}

put_files() {
    local name
    changed_files | while read -r name; do put "files/$name" "$FILES/$name"; done
}

# A tuner that the role has not enabled is left alone.
tune() {
    ! is_tuned || return 0
    if [ -n "$ROLE_TUNE_PROFILE" ]; then
        echo unfinished >tuned
        printf '[Service]\nEnvironment="TUNE_OPTIONS=--profile %s"\n' "$ROLE_TUNE_PROFILE" |
            install -D -m 644 /dev/stdin $TUNER_DROP_IN
        systemctl daemon-reload
        systemctl enable --quiet ringmain-tune
        systemctl restart ringmain-tune
    else
        systemctl disable --quiet --now ringmain-tune
        rm -f $TUNER_DROP_IN
        systemctl daemon-reload
    fi
    wanted_tuning >tuned
}

# The first `ringmain setup` sees the previous log directories, and refuses to leave data behind. The second lets the
# service write to those of the whole new configuration. The command has no option --join, but reads other drop-ins.
configure() {
    local options=() directories
    directories=$(setting ringmain.properties log.dirs)
    [ "$directories" = "$(setting $CONFIG log.dirs)" ] || options+=(--log-dirs "$directories")
    if [[ $ROLE_START_OPTIONS == --join* ]]; then
        printf '[Service]\nEnvironment="RINGMAIN_OPTIONS=%s"\n' "$ROLE_START_OPTIONS" |
            install -D -m 644 /dev/stdin /etc/systemd/system/ringmain.service.d/ansible.conf
    elif [ "$(start_options)" != "$ROLE_START_OPTIONS" ]; then
        options+=(--cluster "${ROLE_START_OPTIONS#* }")
    fi
    [ ${#options[@]} -eq 0 ] || "$STAGED_BINARY" setup "${options[@]}" >/dev/null
    put_files
    put $CONFIG $CONFIG.previous
    put ringmain.properties $CONFIG
    "$STAGED_BINARY" setup >/dev/null
    mv $CONFIG.previous $CONFIG.bak
    systemctl daemon-reload
    systemctl enable --quiet ringmain
    tune
}

install_package() { package is_installed || package install; }

# A running node would refuse certificates of another CA, and fail with them at its next start.
update() {
    if [ -n "$(changed_files)" ]; then
        ask_cluster voters >/dev/null ||
            fail "The cluster does not accept the new certificates, or does not respond, so the node keeps its own." \
                "To replace the CA or expired certificates, stop ringmain.service on all nodes and run the role again."
        put_files
        systemctl reload ringmain
    fi
    systemctl enable --quiet ringmain
    tune
}

start() {
    if [ -n "$(restart_reasons)$(changed_files)" ]; then
        ! is_serving || fail "The node has begun to serve clients meanwhile, so it needs its turn. Run the role again."
        [ "$(unit LoadState)" = not-found ] || systemctl stop ringmain
        touch restarting
        install_package
        configure
        rm restarting
    fi
    systemctl enable --quiet ringmain
    tune
    # A new broker fails until its cluster has formed, and systemd starts it again.
    systemctl start ringmain || [[ $ROLE_START_OPTIONS == --join* ]] || fail_with_journal "The node does not start."
}

restart() {
    local invocation
    invocation=$(unit InvocationID)
    touch restarting
    configure
    install_package # restarts the service, unless a policy-rc.d forbids that
    [ "$(unit InvocationID)" != "$invocation" ] || systemctl restart ringmain ||
        fail_with_journal "The node does not start."
}

wait_until_in_sync() {
    until [ "$(unit ActiveState)" = active ]; do
        [[ $(unit ActiveState) == activating && $SECONDS -lt $ROLE_WAIT_SECONDS ]] ||
            fail_with_journal "The node does not start."
        sleep 1
    done
    ask_cluster wait --node "$(node_id)" --max-wait "${ROLE_WAIT_SECONDS}s" ||
        fail_with_journal "The last lines of its log are:"
    rm -f restarting
}

# The step of an interrupted run may still be going on.
exec 9<"$STAGE" </dev/null
flock 9

case $1 in
prepare)
    unpack
    plan
    ;;
plan | update | start | restart) "$1" ;;
ok-to-stop) ask_cluster ok-to-stop "$(node_id)" --max-wait "${ROLE_WAIT_SECONDS}s" ;;
wait) wait_until_in_sync ;;
*) fail "usage: $0 prepare|plan|update|start|ok-to-stop|restart|wait" ;;
esac
