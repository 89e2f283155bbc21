/* net/broker/control_change.h -- a request that changes the cluster, from a client or from a broker.
 *
 * The active controller executes it (replication/cluster/controller_call.h). Any other node forwards a client's
 * request to the active controller (forward.h), and responds to a broker's request with NOT_CONTROLLER.
 *
 * Core: control shard. Memory: the request's arena.
 */
#ifndef RINGMAIN_NET_BROKER_CONTROL_CHANGE_H
#define RINGMAIN_NET_BROKER_CONTROL_CHANGE_H

#include "core/clients/client_name.h"
#include "replication/cluster/controller_call.h"
#include "net/conn/request.h"

void control_change_handle(struct request *request, const struct controller_api *api);
/* Changes nothing, and responds with INVALID_REQUEST for each part that has no error of its own. */
void control_change_reject(struct request *request, const struct controller_api *api, struct slice why);
void control_change_log_excess(struct io *io, const struct metadata_excess *excess, struct client_name client);

#endif
