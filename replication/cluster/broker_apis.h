/* replication/cluster/broker_apis.h -- the APIs that brokers themselves send to the active controller.
 *
 * The same code runs for a request from the network and for one from the broker in this process
 * (controller_channel.h). The rules are in core/controller. */
#ifndef RINGMAIN_REPLICATION_CLUSTER_BROKER_APIS_H
#define RINGMAIN_REPLICATION_CLUSTER_BROKER_APIS_H

#include "replication/cluster/controller_call.h"

const struct controller_api *broker_api(int16_t api_key); /* NULL: brokers do not send this API */

#endif
