#!/bin/bash
# The steps of the Ansible role on a node. The role puts this script into a staging directory, beside change.sh,
# ringmain.deb or ringmain.rpm, ringmain.properties, client.properties and files/, and sets the variables ROLE_*.
# This file finds out what the node needs, and change.sh has the steps that change it.
#
#   prepare -> none
#           -> update                                     only the tuning differs
#           -> start -> wait -> finish                    the node serves no clients
#           -> reload -> wait -> finish or restore        only certificates differ
#           -> ok-to-stop -> restart -> wait -> finish or restore
#
# The staged files are compared with those in use. Between runs, the directory also keeps:
#
#   written.properties   what the role last wrote, which reveals an edit by hand
#   previous/            the node's settings from before a change, until the node is known to work
#   restarting           exists for the same time, if the change needs a restart
#
# Check mode has a temporary directory with the suffix .check, and only reads the permanent one.
set -euo pipefail
shopt -s nullglob extglob inherit_errexit
cd "$(dirname "$0")"
export DEBIAN_FRONTEND=noninteractive LC_ALL=C

STAGE=$PWD STATE=${PWD%.check} CONFIG=/etc/ringmain/ringmain.properties FILES=/etc/ringmain/files
DROP_INS=/etc/systemd/system/ringmain.service.d PACKAGE_FORMAT=${ROLE_PACKAGE_FORMAT:-deb}
PACKAGE=$STAGE/ringmain.$PACKAGE_FORMAT STAGED_BINARY=$STAGE/unpacked/usr/bin/ringmain
# The client's messages for an answer that waiting does not change.
REFUSAL='support or permit|AUTHORIZATION_FAILED|AUTHENTICATION_FAILED|is denied|refuses this|SASL|TLS|certificate'

# The settings of the node's file and of the staged one, and the same with what the unit's options and variables set.
declare -A old_file new_file old new

fail() {
    echo "$*" >&2
    exit 1
}

warn() { echo "Warning: $*" >&2; }
unit() { systemctl show --value --property "$1" ringmain; }
is_serving() { [[ $(unit ActiveState) == active && $(unit StatusText) == Listening* ]]; }
start_options() { unit Environment | sed -nE 's/.*RINGMAIN_OPTIONS=(--(cluster|join) [^" ]*).*/\1/p'; }

# FILE: the same with the paths of the staged stores.
with_staged_files() { sed "s|$FILES/|$STAGE/files/|g" "$1"; }

ask() { RINGMAIN_PROFILE=none "$STAGE/client" "$@" --command-config <(with_staged_files client.properties); }

# ---- reading settings ------------------------------------------------------------------------------------------------

# VARIABLE: replaces the escapes of a properties file.
unescape() {
    local -n text=$1
    local rest=$text character
    text=
    while [[ $rest =~ ^([^\\]*)\\(u[0-9a-fA-F]{4}|.)(.*)$ ]]; do
        text+=${BASH_REMATCH[1]} character=${BASH_REMATCH[2]} rest=${BASH_REMATCH[3]}
        [[ $character != @([tnrf]|u????) ]] || LC_ALL=C.UTF-8 printf -v character %b "\\$character"
        text+=$character
    done
    text+=$rest
}

# ARRAY KEY VALUE: the broker ignores the blanks around a value.
assign() {
    local -n target=$1
    local trimmed=${3#"${3%%[![:space:]]*}"}
    # shellcheck disable=SC2034 # it is a reference
    [ -z "$2" ] || target["$2"]=${trimmed%"${trimmed##*[![:space:]]}"}
}

# ARRAY FILE: adds the entries of a file in Java's Properties format, if it exists.
read_properties() {
    local line next key value
    [ -e "$2" ] || return 0
    while IFS= read -r line; do
        [[ $line != [#!]* ]] || continue
        while [[ $line =~ (^|[^\\])(\\\\)*\\$ ]] && IFS= read -r next; do line=${line%\\}$next; done
        [[ $line =~ ^((\\.|[^\\=:[:space:]])*)[[:space:]]*[=:]?(.*)$ ]]
        key=${BASH_REMATCH[1]} value=${BASH_REMATCH[3]}
        unescape key
        unescape value
        assign "$1" "$key" "$value"
    done < <(sed -zE 's/\r\n?/\n/g; s/(^|\n)(\xef\xbb\xbf)?[ \t\f]*/\1/g' "$2" && printf '\n\n')
}

# FILE KEY
setting() {
    local -A entries=()
    read_properties entries "$1"
    echo "${entries[$2]-}"
}

# ARRAY TEXT: splits at the blanks that are not in quotation marks, as systemd does.
split_words() {
    local -n list=$1
    local rest=$2 word='' quote='' character
    list=()
    while [ -n "$rest" ]; do
        character=${rest:0:1} rest=${rest:1}
        case $quote$character in
        *\\) word+=${rest:0:1} rest=${rest:1} ;;
        \"\" | \'\') quote= ;;
        [\"\']) quote=$character ;;
        [[:space:]]) list+=(${word:+"$word"}) word= ;;
        *) word+=$character ;;
        esac
    done
    list+=(${word:+"$word"})
}

# ASSIGNMENT: whether this variable of the unit is lost when the role writes its drop-ins.
is_rewritten() {
    [[ $1 == RINGMAIN_OPTIONS=* && $(start_options) != "$ROLE_START_OPTIONS" ]] ||
        grep -qsF -- "$1" $DROP_INS/setup.conf $DROP_INS/ansible.conf
}

# ARRAY old|new: the variables of the unit.
read_variables() {
    local assignments assignment file
    split_words assignments "$(unit Environment)"
    for assignment in "${assignments[@]}"; do
        if [[ $2 == old ]] || ! is_rewritten "$assignment"; then assign "$1" "${assignment%%=*}" "${assignment#*=}"; fi
    done
    while read -r file; do
        while read -r assignment; do
            assign "$1" "${assignment%%=*}" "${assignment#*=}"
        done < <(sed -zE 's/\\\n//g' "$file" | sed -nE "s/=\s*([\"'])(.*)\1\s*$/=\2/; s/^\s*(\w+)\s*=/\1=/p")
    done < <(unit EnvironmentFiles | sed -nE 's/^(.*) \(ignore_errors=\w+\)$/\1/p')
}

# old|new: adds the variables KAFKA_* of a unit with --env, and then its options --override.
read_unit_settings() {
    local -A variables=()
    local command words word more arguments=() name key i
    read_variables variables "$1"
    command=$(unit ExecStart | sed -nE 's/.* argv\[\]=(.*) ; ignore_errors=.*/\1/p')
    read -ra words <<<"${command:-\$RINGMAIN_OPTIONS \$RINGMAIN_EXTRA_OPTIONS}"
    for word in "${words[@]}"; do
        more=("$word")
        [[ ! $word =~ ^\$\{?([A-Za-z0-9_]+)\}?$ ]] || split_words more "${variables[${BASH_REMATCH[1]}]-}"
        arguments+=("${more[@]}")
    done
    [[ " ${arguments[*]} " != *" --env "* ]] || for name in KAFKA_ KAFKA_CFG_; do
        for word in "${!variables[@]}"; do
            [[ $word == "$name"* && ${word#"$name"} != CFG_* ]] || continue
            key=$(sed 's/___/-/g; s/__/ /g; y/_ /._/' <<<"${word#"$name"}")
            assign "$1" "${key,,}" "${variables[$word]}"
        done
    done
    for ((i = 1; i < ${#arguments[@]}; i++)); do
        [ "${arguments[i - 1]}" != --override ] || assign "$1" "${arguments[i]%%=*}" "${arguments[i]#*=}"
    done
}

# NAME: the first file of this name in the node's log directories.
data_file() {
    local directories directory
    IFS=', ' read -ra directories <<<"${old[metadata.log.dir]-},${old[log.dirs]-${old[log.dir]-}}"
    for directory in "${directories[@]}"; do
        [[ -z $directory || ! -e $directory/$1 ]] || echo "$directory/$1"
    done | sed -n 1p
}

node_id() { setting "$(data_file meta.properties)" node.id; }

read_settings() {
    local key
    old_file=() new_file=() old=() new=()
    read_properties old_file $CONFIG
    read_properties new_file ringmain.properties
    for key in "${!old_file[@]}"; do old["$key"]=${old_file[$key]}; done
    for key in "${!new_file[@]}"; do new["$key"]=${new_file[$key]}; done
    read_unit_settings old
    read_unit_settings new
}

# ARRAY ARRAY: the keys whose values differ. Every renewed node file has new salts for the initial users, which only
# the cluster's first start reads.
differing_keys() {
    local -n first=$1 second=$2
    local key
    for key in "${!first[@]}" "${!second[@]}"; do
        [[ ${first[$key]+=}${first[$key]-} == "${second[$key]+=}${second[$key]-}" ]] || printf '%s\n' "$key"
    done | sort -u | sed /^ringmain.initial.scram.users$/d
}

# ---- showing settings ------------------------------------------------------------------------------------------------

# KEY: a password that has slipped to a line of its own is read as a key.
shown_key() { if [[ $1 =~ ^[a-z]+(\.[A-Za-z0-9_-]+)+$ || $1 == listeners ]]; then echo "$1"; else echo "[hidden]"; fi; }

# ARRAY KEY: the program knows which values are secret.
shown_value() {
    local -n values=$1
    local text=${values[$2]-} shown=
    if [ -z "${values[$2]+set}" ]; then
        shown="(not set)"
    elif [[ -z $text || $2=$text =~ \.(ms|minutes?|hours?|bytes?)=-?[0-9]+$ ]]; then
        shown=${text:-(empty)}
    elif [ -e client ]; then
        text=${text//\\/\\\\}
        (umask 077 && printf '%s=%s\n' "$2" "${text//[$'\r\n']/ }" >shown.properties)
        shown=$(./client start --describe shown.properties 2>/dev/null | sed -nE 's/^\w+\tfile\t[^\t]+\t//p') || true
        rm shown.properties
    fi
    echo "${shown:-[hidden]}"
}

# KEY
shown_change() { echo "$(shown_key "$1"): $(shown_value old "$1") -> $(shown_value new "$1")"; }

# ---- changes that must be accepted -----------------------------------------------------------------------------------

# A unit or a config provider makes a value incomparable, so such a value counts as shorter.
# OLD NEW: a negative limit is none.
is_shorter() {
    [[ $1 != "$2" && $2 != -* ]] && { [[ ! $1,$2 =~ ^[0-9]+,[0-9]+$ ]] || ((10#$2 < 10#$1)); }
}

# ARRAY: in milliseconds.
retention_time() {
    local -n values=$1
    local count=${values[log.retention.hours]-168} each=3600000
    [ -z "${values[log.retention.minutes]+set}" ] || count=${values[log.retention.minutes]} each=60000
    [ -z "${values[log.retention.ms]+set}" ] || count=${values[log.retention.ms]} each=1
    if [[ $count =~ ^[0-9]+$ ]]; then echo $((10#$count * each)); else echo "${count/#-*/-1}"; fi
}

RETENTION_KEYS='log.retention.*|log.cleanup.policy|log.cleaner.*|offsets.retention.minutes'
declare -A DEFAULTS=([log.retention.bytes]=-1 [log.cleaner.delete.retention.ms]=86400000 [log.cleanup.policy]=delete
    [log.cleaner.min.compaction.lag.ms]=0 [offsets.retention.minutes]=10080 [ringmain.topic.undelete.ms]=0
    [log.cleaner.enable]=true [ringmain.metrics.host]=127.0.0.1 [ringmain.metrics.port]=9404)

# ARRAY KEY: the value in effect, in a spelling that can be compared.
effective() {
    local -n settings=$1
    local general=${2#listener.name.*.} text
    text=${settings[$2]-${settings[$general]-${DEFAULTS[$2]-}}}
    case $2=${text,,} in
    log.retention.@(ms|minutes|hours)=*) retention_time "$1" ;;
    super.users=*) sed -E 's/\s*;\s*/\n/g' <<<"$text" | sort -u | paste -sd ';' ;;
    log.cleanup.policy=*) sed -E 's/\s*,\s*/\n/g' <<<"$text" | sort -u | paste -sd ';' ;;
    *password=* | *secret*=* | *jaas*=*) echo "$text" ;;
    *=true | *=false) echo "${text,,}" ;;
    *) sed -E 's/\s*,\s*/,/g' <<<"$text" ;;
    esac
}

# OLD NEW: whether a list with semicolons gets another item.
gains_item() { [ -n "$(comm -13 <(tr ';' '\n' <<<"$1" | sort) <(tr ';' '\n' <<<"$2" | sort))" ]; }

# KEY OLD NEW
deletes_records() {
    case $1 in
    log.retention.@(ms|minutes|hours|bytes) | log.cleaner.@(delete.retention|min.compaction.lag).ms | \
        offsets.retention.minutes | ringmain.topic.undelete.ms) is_shorter "$2" "$3" ;;
    log.cleanup.policy) gains_item "$2" "$3" ;;
    log.cleaner.enable | unclean.leader.election.enable) [ "$3" = true ] ;;
    remote.log.storage.system.enable) [ "$2" = true ] ;;
    ringmain.tier.url | rsm.config.storage.s3.bucket.name | rsm.config.key.prefix) [ -n "$2" ] ;;
    *) false ;;
    esac
}

# ARRAY: whether a listener other than the controller's has neither TLS nor a login.
has_plaintext_listener() {
    local listeners listener name map
    map=,$(effective "$1" listener.security.protocol.map),
    IFS=, read -ra listeners <<<"$(effective "$1" listeners)"
    for listener in "${listeners[@]:-PLAINTEXT}"; do
        name=${listener%%:*}
        [[ ,$(effective "$1" controller.listener.names), != *,"$name",* ]] || continue
        [[ ${map^^} != *,"${name^^}":PLAINTEXT,* && ${name^^} != PLAINTEXT ]] || return 0
    done
    false
}

# KEY OLD NEW IS-EDITED: an inventory may change who logs in. It may not lose such a key, turn a check off, or undo
# what somebody has edited on the node.
admits_somebody() {
    case ${1#listener.name.*.} in
    allow.everyone.if.no.acl.found | ringmain.without.authorizer | ringmain.metrics.console.local | \
        sasl.oauthbearer.allow.unverified.*) [ "$3" = true ] ;;
    ssl.client.auth) [ "${2,,}" = required ] ;;
    listeners | listener.security.protocol.map) has_plaintext_listener new && ! has_plaintext_listener old ;;
    super.users) $4 && gains_item "$2;${ROLE_SUPER_USERS-}" "$3" ;;
    authorizer.class.name | ssl.truststore.@(location|certificates) | ssl.principal.mapping.rules | \
        sasl.kerberos.principal.to.local.rules | ringmain.@(http|registry).listener.name | \
        sasl.oauthbearer.@(expected.*|jwks.endpoint.url|sub.claim.name))
        [[ $4 == true || (-n $2 && -z ${new[$1]-}) ]] ;;
    *sasl.jaas.config | sasl.enabled.mechanisms | ringmain.sasl.jaas.file | ringmain.metrics.host) $4 && [ -n "$3" ] ;;
    *) false ;;
    esac
}

# KEY: whether the node has this key, or one over which it takes precedence.
overrides_node() {
    local key keys=("$1" "${1#listener.name.*.}")
    case $1 in
    log.retention.@(ms|minutes|hours)) return 0 ;;
    log.roll.ms | log.roll.jitter.ms) keys+=("${1%ms}hours") ;;
    log.flush.interval.ms) keys+=(log.flush.scheduler.interval.ms) ;;
    log.dirs) keys+=(log.dir) ;;
    node.id) keys+=(broker.id) ;;
    *.sasl.jaas.config) keys+=(ringmain.sasl.jaas.file) ;;
    esac
    for key in "${keys[@]}"; do [ -z "${old[$key]+set}" ] || return 0; done
    false
}

# KEY: the role moves the certificates of `ringmain secure` to files. The CA must stay the same.
is_moved_to_file() {
    [[ $1 == ssl.@(keystore.@(key|certificate.chain|location)|truststore.@(certificates|location)) ]] &&
        [[ -e files/truststore.pem && ${old[ssl.truststore.certificates]-} == "$(<files/truststore.pem)" ]]
}

is_accepted() { [[ ,${ROLE_ACCEPT_CHANGES-}, == *,"$1",* ]]; }
is_managed() { [[ -e $CONFIG && $(head -n 1 $CONFIG | tr -d '\r') == "$(head -n 1 ringmain.properties)" ]]; }

# A broker with --join has the cluster's value of a key that its file lacks.
add_adopted_settings() {
    local -A adopted=()
    local key
    read_properties adopted "$(data_file joined.properties)"
    for key in "${!adopted[@]}"; do
        [[ $key == log.@(retention|clean)* || $key == offsets.retention.minutes ]] || continue
        [[ $key != log.retention.ms || -z ${old[log.retention.minutes]-}${old[log.retention.hours]-} ]] || continue
        old["$key"]=${old[$key]-${adopted[$key]}}
        [[ $key != log.retention.ms || -z ${new[log.retention.minutes]-}${new[log.retention.hours]-} ]] || continue
        new["$key"]=${new[$key]-${adopted[$key]}}
    done
}

# KEY IS-MANAGED: why the change of this key must be accepted, if it must. `written` and `previous` are the caller's.
objection() {
    local before after is_edited=true
    before=$(effective old "$1") after=$(effective new "$1")
    [[ $before != "$after" || (-z $before && -z ${new[$1]+set}) ]] || return 0 # the default need not be empty
    ! is_moved_to_file "$1" || return 0
    if [[ $2 == true && ${old[$1]-} == "${written[$1]-}" ]]; then
        is_edited=false
        # An unfinished change may be taken back.
        [[ ${#previous[@]} -eq 0 || ${new[$1]-} != "${previous[$1]-}" ]] || return 0
    fi
    if deletes_records "$1" "$before" "$after"; then
        echo "could delete records"
    elif admits_somebody "$1" "$before" "$after" $is_edited; then
        echo "could let somebody in"
    elif [ "$2" = false ] && overrides_node "$1"; then
        echo "differs from what the node has"
    fi
}

# [IS-MANAGED]
check_changes() (
    local -A written=() previous=()
    local keys key name reason verb is_managed=${1:-false} lines=() names=() earlier=$STATE/previous/ringmain.properties
    ! is_managed || is_managed=true
    read_properties written "$STATE/written.properties"
    [[ -e $STATE/written.properties || $STATE == "$STAGE" ]] || read_properties written "$STATE/ringmain.properties"
    [[ -e $earlier || ! -e $STATE/restarting ]] || earlier=$CONFIG.bak # the role of release 0.7 has left the change
    read_properties previous "$earlier"
    mapfile -t keys < <(differing_keys old new)
    add_adopted_settings
    for key in "${keys[@]}"; do
        reason=$(objection "$key" "$is_managed") name=$(shown_key "$key") verb=change
        if [ -z "$reason" ] || is_accepted "$name"; then continue; fi
        [ -n "${new[$key]+set}" ] || verb=remove
        lines+=("The role would $verb $(shown_change "$key"). That $reason.") names+=("$name")
    done
    $is_managed || for name in $(changed_files); do
        if [ ! -e "$FILES/$name" ] || is_accepted "$name"; then continue; fi
        lines+=("The role would replace $FILES/$name.") names+=("$name")
    done
    [ ${#lines[@]} -gt 0 ] || return 0
    printf '%s\n' "${lines[@]}" >&2
    fail "To keep the node's values, put them into ringmain_settings. To change them, run the playbook once with" \
        "-e ringmain_accept_changes=$(IFS=, && echo "${ROLE_ACCEPT_CHANGES:+$ROLE_ACCEPT_CHANGES,}${names[*]}")"
)

# A replaced machine has no settings of its own, so those of a running broker count. With --join, it adopts them.
check_new_node() (
    local peer described='' key value source
    [[ -e client && $ROLE_START_OPTIONS == --cluster* ]] || return 0
    for peer in $(ask cluster describe --json --timeout 5s 2>/dev/null | tr -d ' \n' | tr '{' '\n' |
        sed -nE 's/^"id":([0-9]+),.*"reachable":true.*/\1/p'); do
        ! described=$(ask config describe broker "$peer" --timeout 5s) || break
    done
    [ -n "${peer-}" ] || return 0
    [ -n "$described" ] || fail "No running broker shows its settings, so the role cannot compare the retention."
    old=()
    for key in "${!new[@]}"; do [[ $key == @($RETENTION_KEYS) ]] || old["$key"]=${new[$key]}; done
    # A dynamic setting hides the value of the broker's file.
    while read -r source key value; do
        [[ $key == @($RETENTION_KEYS) ]] || continue
        if [ "$source" = file ]; then
            old["$key"]=$value
        elif [ -n "${new[$key]+set}" ]; then
            old["$key"]=${new[$key]}
        fi
    done < <(sed -nE 's/(.*[^ ]) +(file|cluster|broker)(, read-only)? *$/\2 \1/p' <<<"$described")
    check_changes true
)

# Empty voters can elect each other and discard the metadata.
check_controllers() {
    local current
    current=$(start_options)
    [[ -z $current || $current == "$ROLE_START_OPTIONS" || $current$ROLE_START_OPTIONS == --join*--join* ]] ||
        fail "This node has data and runs with $current, but ringmain_controllers would give it $ROLE_START_OPTIONS." \
            "The role does not change the controllers. Correct the list."
}

# ---- the package -----------------------------------------------------------------------------------------------------

package() { "${PACKAGE_FORMAT}_$1"; }

apt_get() { apt-get -qq -o DPkg::Lock::Timeout="$ROLE_WAIT_SECONDS" -o Dpkg::Options::=--force-confold "$@" >&2; }
deb_version() { dpkg-deb --field "$PACKAGE" Version; }
deb_install() { apt_get install --allow-downgrades --reinstall "$PACKAGE"; }

deb_is_installed() {
    [ "$(dpkg-query --show --showformat '${db:Status-Status} ${Version}' ringmain 2>/dev/null)" = "installed $(deb_version)" ]
}

deb_extract() { dpkg-deb --extract "$PACKAGE" unpacked; }

deb_install_needs() {
    apt_get update
    apt_get satisfy "$(dpkg-deb --field "$PACKAGE" Depends)"
}

rpm_version() { rpm --query --queryformat '%{VERSION}-%{RELEASE}' --package "$PACKAGE"; }
rpm_install() { dnf --quiet --assumeyes install "$PACKAGE" >&2; } # also an earlier version
rpm_is_installed() { rpm --query --quiet "ringmain-$(rpm_version)"; }

# dnf gets only what is missing, because it would upgrade the rest.
rpm_install_needs() {
    local needs need missing=()
    needs=$(rpm --query --requires --package "$PACKAGE" | sed -E '/^(rpmlib|config|user|group)\(/d' | sort -u)
    for need in cpio $needs; do
        rpm --query --quiet --whatprovides "$need" || missing+=("$need")
    done
    [ ${#missing[@]} -eq 0 ] || dnf --quiet --assumeyes install "${missing[@]}" >&2
}

rpm_extract() {
    mkdir unpacked
    rpm2cpio "$PACKAGE" | (cd unpacked && cpio --quiet --extract --make-directories ./usr/bin/ringmain)
}

# The package's own program validates the configuration before the package is installed. The program that asks the
# cluster is kept when the package is one of release 0.6 or earlier.
unpack() {
    rm -rf unpacked
    package extract || return
    if [[ $("$STAGED_BINARY" cluster --help) == *ok-to-stop* ]]; then ln -f "$STAGED_BINARY" client; fi
    [ -e client ] || return
    sha256sum "$PACKAGE" >unpacked/checksum
}

prepare() {
    local output
    if ! sha256sum --status --check unpacked/checksum 2>/dev/null; then
        output=$(package install_needs 2>&1) || fail "$output"
        unpack || fail "The role needs a package that has \`ringmain cluster wait\`, which 0.6 and earlier lack."
    fi
    plan
}

# Check mode installs nothing.
check() {
    [ ! -e "$STATE/client" ] || ln -f "$STATE/client" client
    unpack 2>/dev/null || warn "The settings are not validated, because the package's program does not run here yet."
    plan
}

# ---- the plan --------------------------------------------------------------------------------------------------------

validate() (
    read -ra options <<<"$ROLE_START_OPTIONS"
    if [ "${options[0]}" = --join ]; then # --check does not take it, so placeholders stand for the cluster's answers
        id=$(node_id)
        options=(--override process.roles=broker --override "node.id=${id:-1}"
            --override "controller.listener.names=${new_file[controller.listener.names]:-CONTROLLER}"
            --override controller.quorum.voters=2147483647@controller.invalid:9093)
    fi
    copy=$(mktemp)
    trap 'rm "$copy"' EXIT
    with_staged_files ringmain.properties >"$copy"
    "$STAGED_BINARY" start --check "$copy" "${options[@]}" 2>&1 |
        sed -E '/^(ts=\S+ )?level=info |^The configuration is valid/d
                s/^level=(\w+) (at=\S+ )?msg="(.*)"$/\u\1: \3/; s/^Warn:/Warning:/' >&2
)

warn_of_unit_settings() {
    local key
    differing_keys new_file new | while read -r key; do
        [ -z "${new_file[$key]+set}" ] ||
            warn "$(shown_key "$key")=$(shown_value new_file "$key") has no effect, because a drop-in of" \
                "ringmain.service sets $(shown_value new "$key")."
    done
}

warn_of_stored_settings() {
    # shellcheck disable=SC2034 # it is passed by name
    local -A stored=()
    local described scope key value own
    if ! described=$(ask config describe broker "$(node_id)" --timeout 5s 2>&1); then
        warn "The settings that the cluster stores were not compared with the file. $described"
        return
    fi
    while read -r scope key value; do
        assign stored "$key" "$value"
        own=$key
        if [ "$key" = log.retention.ms ]; then
            for own in log.retention.{ms,minutes,hours}; do [ -z "${new[$own]+set}" ] || break; done
        fi
        [[ -n ${new[$own]+set} && $(effective new "$key") != "$(effective stored "$key")" ]] || continue
        if [ "$scope" = cluster ]; then scope="''"; else scope=$(node_id); fi
        warn "$own=$(shown_value new "$own") has no effect, because the cluster stores" \
            "$key=$(shown_value stored "$key"). To change that, use" \
            "\`ringmain config alter broker $scope --set $key=VALUE\`."
    done < <(sed -nE 's/^(\S+) +(.*\S) +(cluster|broker)(, read-only)? *$/\3 \1 \2/p' <<<"$described")
}

changed_files() {
    local file
    for file in files/*; do
        cmp -s "$file" "$FILES/${file#*/}" || echo "${file#*/}"
    done
}

restart_reasons() {
    local key
    package is_installed || echo "version $(package version)"
    differing_keys old_file new_file | while read -r key; do shown_key "$key"; done
    [ -n "$(start_options)" ] || echo "$ROLE_START_OPTIONS"
    [ ! -e "$STATE/restarting" ] || echo "an unfinished change"
}

reload_reasons() {
    changed_files
    [[ ! -e $STATE/previous || -e $STATE/restarting ]] || echo "unfinished certificates"
}

wanted_tuning() { [ -z "$ROLE_TUNE_PROFILE" ] || echo "$ROLE_TUNE_PROFILE $(setting $CONFIG log.dirs)"; }
is_tuned() { [ "$(cat "$STATE/tuned" 2>/dev/null)" = "$(wanted_tuning)" ]; }

update_reasons() {
    is_tuned || echo tuning
    [ "$(unit UnitFileState)" = enabled ] || echo "the start at boot"
}

is_unfinished() { [[ -e $STATE/restarting || -e $STATE/previous ]]; }

# With the credentials that the role has staged.
refuses_peers() {
    local answer
    [ -e client ] && ! answer=$(ask cluster voters --bootstrap "$ROLE_OWN_ADDRESS" --timeout 5s 2>&1) &&
        [[ $answer =~ $REFUSAL ]]
}

# Prints the action as JSON. The changes and the warnings go to standard error.
plan() {
    local action=none is_damaged=false restarts reloads updates changes id key
    id=$(node_id) restarts=$(restart_reasons) reloads=$(reload_reasons) updates=$(update_reasons)
    [ -z "$updates" ] || action=update
    [ -z "$reloads" ] || action=reload
    [ -z "$restarts" ] || action=restart
    is_serving || action=start
    [ ! -e unpacked/checksum ] || validate
    [ -z "$id" ] || check_controllers
    if [ -n "$restarts$reloads" ]; then
        # A node with an empty disk applies its retention to the cluster's records too.
        if [[ -n $id || -n $(start_options) ]]; then check_changes; else check_new_node; fi
        differing_keys old new | while read -r key; do shown_change "$key" >&2; done
    fi
    warn_of_unit_settings
    if [[ $action != start && -e client ]]; then warn_of_stored_settings; fi
    if [ $action != start ] && { is_unfinished || refuses_peers; }; then is_damaged=true; fi
    changes=$(printf '%s\n' "$restarts" "$reloads" "$updates" | tr -d '"\\' | sed '/^$/d' | paste -sd ,)
    printf '{"action": "%s", "changes": "%s", "node": "%s", "is_damaged": %s}\n' \
        $action "${changes//,/, }" "$id" $is_damaged
}

# The step of an interrupted run may still be going on.
exec 9<"$STAGE" </dev/null
flock 9

read_settings
case ${1-} in
prepare | check | plan) "$1" ;;
update | start | reload | ok-to-stop | restart | wait | finish | restore)
    # shellcheck source=tuning/ansible/roles/ringmain/files/change.sh
    . ./change.sh
    for step; do "step_${step//-/_}"; done
    ;;
*) fail "usage: $0 prepare|check|plan|update|start|reload|ok-to-stop|restart|wait|finish|restore" ;;
esac
