/* net/handlers/cluster/tls_change.h -- tries a request's changes to this node's TLS settings before they are committed.
 *
 * Only this node can read its stores, so it has to refuse a wrong path, password or certificate before the request goes
 * to the controller. A request that changes no TLS setting of this node goes there at once.
 *
 * Core: control shard. Memory: the request's arena. Kafka: ConfigAdminManager.preprocess.
 */
#ifndef RINGMAIN_NET_HANDLERS_CLUSTER_TLS_CHANGE_H
#define RINGMAIN_NET_HANDLERS_CLUSTER_TLS_CHANGE_H

#include "net/broker/control_change.h"

/* For AlterConfigs and IncrementalAlterConfigs, in place of control_change_handle. */
void tls_change_handle(struct request *request, const struct controller_api *api);

#endif
