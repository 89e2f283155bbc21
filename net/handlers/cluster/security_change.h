/* net/handlers/cluster/security_change.h -- tries changes to this node's TLS and SASL settings before the commit.
 *
 *   the keys --> a job tries the TLS settings --> a job tries the SASL settings --> the controller
 *
 * Only this node can read its stores and secrets, so it has to refuse a wrong path, password or certificate before the
 * request goes to the controller. A request that changes no such setting of this node goes there at once.
 *
 * Core: control shard. Memory: the request's arena. Kafka: ConfigAdminManager.preprocess.
 */
#ifndef RINGMAIN_NET_HANDLERS_CLUSTER_SECURITY_CHANGE_H
#define RINGMAIN_NET_HANDLERS_CLUSTER_SECURITY_CHANGE_H

#include "net/broker/control_change.h"

/* For AlterConfigs and IncrementalAlterConfigs, in place of control_change_handle. */
void security_change_handle(struct request *request, const struct controller_api *api);

#endif
