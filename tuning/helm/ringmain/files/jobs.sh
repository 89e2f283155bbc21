# shellcheck shell=bash
# What the hooks run. REPLICAS is the new number of pods, and a broker's id is the index of its pod.
call() {
    ringmain "$@" --command-config <(echo "$CLIENT_PROPERTIES")
}

# Prints the id, the state and the number of replicas of each broker beyond REPLICAS. It fails without a response.
surplus_brokers() {
    local rest pattern='"id": ([0-9]+),[^}]*"state": "([a-z]+)",[[:space:]]*"replicas": ([0-9]+)(.*)'
    rest=$(call cluster describe --json --timeout 10s)
    [[ $rest =~ $pattern ]] || return
    while [[ $rest =~ $pattern ]]; do
        rest=${BASH_REMATCH[4]}
        ((BASH_REMATCH[1] < REPLICAS)) || echo "${BASH_REMATCH[@]:1:3}"
    done
}

# A cluster that is down must stay open to an upgrade that repairs it, so then only the pods count.
check_size() {
    local brokers id count status=0
    if ! brokers=$(surplus_brokers); then
        getent hosts "$NAME-$REPLICAS.$DOMAIN" >/dev/null || return 0
        echo "The cluster does not respond, so pod $NAME-$REPLICAS may have replicas. Keep the present number of pods." >&2
        return 1
    fi
    while read -r id _ count; do
        ((count > 0)) || continue
        echo "Broker $id has $count replicas, so its pod must stay. First run: kubectl exec --namespace $NAMESPACE $NAME-0" \
            "-- ringmain cluster drain $id --execute" >&2
        status=1
    done <<<"$brokers"
    return $status
}

# Their pods are being deleted. What is left registered does no harm, and the next upgrade tries again.
unregister_surplus() {
    local brokers id state count
    while brokers=$(surplus_brokers) && [[ $brokers == *" up "* ]] && ((SECONDS < 60)); do
        sleep 2
    done
    while read -r id state count; do
        [[ $state != fenced || $count != 0 ]] || call cluster remove "$id"
    done <<<"$brokers"
    return 0
}

# Copies errors, and replaces their places in the file by those in the values. The chart has put them at the lines' ends.
name_entries() {
    local line entry lines
    mapfile -t lines < <(cat "$@")
    while IFS= read -r line; do
        if [[ $line =~ ^(.*)'<stdin>:'([0-9]+)(:[0-9]+)(.*) ]]; then
            set -- "${BASH_REMATCH[@]:1}"
            entry=applyFile:$2$3
            [[ ! ${lines[$2 - 1]} =~ ' # '([a-z]+\[[0-9]+\]|managedPrefixes|monitoring.passwordSecret)$ ]] || entry=${BASH_REMATCH[1]}
            line=$1$entry$4
        fi
        if [[ $line =~ (.*)' already in line '([0-9]+)\.$ ]]; then
            set -- "${BASH_REMATCH[@]:1}"
            [[ ! ${lines[$2 - 1]} =~ ' # '([a-z]+\[[0-9]+\])$ ]] || line="$1 already in ${BASH_REMATCH[1]}."
        fi
        printf '%s\n' "$line"
    done
}

# During a rolling update the cluster may be in sync only much later, and is usable meanwhile. The listener of the
# nodes has no SCRAM, so the passwords cannot be checked and are set each time.
apply_file() {
    local parts options=(--reset-passwords --caller "$SUBJECT")
    read -ra parts <<<"$PARTS"
    # The image may be of release 0.7.
    [[ $(ringmain apply --help) != *--node-user* ]] || options+=(--node-user "$SUBJECT")
    call cluster wait --brokers "$REPLICAS" --max-wait "$MAX_WAIT"
    set -o pipefail
    { cat "${parts[@]}" | call apply - "${options[@]}" "$@" 2>&1 >&3 | name_entries "${parts[@]}" >&2; } 3>&1 || return
    [[ " $* " != *" --dry-run "* ]] || options+=(--dry-run)
    # These entries have no list of the values to join, and alone they must not prune.
    [ -z "${MONITORING_FILE-}" ] || call apply - "${options[@]}" <<<"$MONITORING_FILE"
}
