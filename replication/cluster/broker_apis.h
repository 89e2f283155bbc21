/* replication/cluster/broker_apis.h -- the APIs that brokers themselves send to the active controller.
 *
 * The same code runs for a request from the network and for one from the broker in this process
 * (controller_channel.h). The rules are in core/controller. */
#ifndef RINGMAIN_REPLICATION_CLUSTER_BROKER_APIS_H
#define RINGMAIN_REPLICATION_CLUSTER_BROKER_APIS_H

#include "replication/cluster/controller_call.h"

/* Each has its row in net/handlers/table.c. */
extern const struct controller_api broker_registration_api, broker_heartbeat_api, unregister_broker_api,
    alter_partition_api, allocate_producer_ids_api, assign_replicas_to_dirs_api, controller_registration_api,
    unregister_controller_api;

#endif
