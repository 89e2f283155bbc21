# shellcheck shell=bash
# Sets `rack`. Kubernetes does not give a pod the labels of its node, and the image has no HTTP client.
server=$KUBERNETES_SERVICE_HOST verify=-verify_hostname
[[ ! $server =~ ^[0-9.]+$|: ]] || verify=-verify_ip
[[ $server != *:* ]] || server=[$server]
node=$(printf '%s\r\n' "GET /api/v1/nodes/$NODE HTTP/1.0" "Authorization: Bearer $(</var/run/api/token)" '' |
    timeout 30 openssl s_client -quiet -verify_quiet -verify_return_error -CAfile /var/run/api/ca.crt \
        "$verify" "$KUBERNETES_SERVICE_HOST" -connect "$server:$KUBERNETES_SERVICE_PORT") || true
pattern="[{,][[:space:]]*\"$ZONE_LABEL\": ?\"([^\"]+)\""
if [[ ! $node =~ $pattern ]]; then
    echo "Cannot read the label $ZONE_LABEL of node $NODE. The API server's status: ${node%%$'\r'*}" >&2
    exit 1
fi
# shellcheck disable=SC2034 # configure.sh follows
rack=${BASH_REMATCH[1]}
