# shellcheck shell=bash
# Writes the broker's file, and that of the commands. The pods after the voters are only brokers.
roles=broker listeners=$LISTENERS advertised=$ADVERTISED
if ((INDEX < CONTROLLERS)); then
    roles+=,controller listeners+=,CONTROLLER://:9093 advertised+=,CONTROLLER://$POD.$DOMAIN:9093
fi
if [ -n "${EXTERNAL_HOST-}" ]; then
    [[ $EXTERNAL_HOST != *:* ]] || EXTERNAL_HOST=[$EXTERNAL_HOST]
    advertised+=,EXTERNAL://$EXTERNAL_HOST:$((FIRST_NODE_PORT ? FIRST_NODE_PORT + INDEX : 9095))
fi
printf '%s\n' "process.roles=$roles" "listeners=$listeners" "advertised.listeners=$advertised" \
    ${rack:+"broker.rack=$rack"} "$SERVER_PROPERTIES" >/mnt/shared/config/server.properties
echo "$CLIENT_PROPERTIES" >/mnt/shared/config/client.properties
