/* CreateTopics (KIP-4, KIP-464, KIP-525, KIP-516), and what brokers ask of the active controller: BrokerRegistration,
 * BrokerHeartbeat, UnregisterBroker (KIP-631), AlterPartition (KIP-497), AllocateProducerIds (KIP-730),
 * AssignReplicasToDirs (KIP-858). The rules are core/controller's. */
#include "replication/cluster/broker_apis.h"
#include "net/broker/control_change.h"
#include "net/handlers/api.h"

void handle_broker_api(struct request *request)
{
    control_change_handle(request, broker_api(request->header.api_key));
}

/* The end of this connection may be the first sign of the broker's. */
void handle_broker_heartbeat(struct request *request)
{
    struct broker_heartbeat_request *asked = ARENA_NEW(&request->arena, struct broker_heartbeat_request);
    if (asked == NULL) {
        request_close(request);
        return;
    }
    if (!request_decode(request, asked))
        return;
    request->speaks_for = &asked->broker_id;
    handle_broker_api(request);
}
