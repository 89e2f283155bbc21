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

# During a rolling update the cluster may be in sync only much later, and is usable meanwhile. The listener of the
# nodes has no SCRAM, so the passwords cannot be checked and are set each time.
apply_file() {
    call cluster wait --brokers "$REPLICAS" --max-wait "$MAX_WAIT"
    call apply - --reset-passwords --caller "$SUBJECT" "$@" <<<"$FILE"
}
