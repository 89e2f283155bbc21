/* net/handlers/cluster/config_results.h -- the resources of an AlterConfigs or IncrementalAlterConfigs request that the
 * broker settles itself. They are removed from the request, and their results are added to the controller's response.
 *
 * Threads: control shard. Memory: the request's arena. Kafka: ConfigAdminManager.preprocess.
 */
#ifndef RINGMAIN_NET_HANDLERS_CLUSTER_CONFIG_RESULTS_H
#define RINGMAIN_NET_HANDLERS_CLUSTER_CONFIG_RESULTS_H

#include "net/broker/control_change.h"
#include "net/handlers/message_fields.h"

/* Replaces the request's body with `rest`. False: the request has been closed for lack of memory. */
bool config_results_add(struct request *request, const void *rest, const struct alter_configs_result *items,
                        int32_t count) MUST_CHECK;

struct config_resource_check {
    /* False: this resource fails with INVALID_REQUEST and `why`. */
    bool (*passes)(const struct config_resource_check *check, int8_t type, struct message_node resource,
                   char why[WHY_SIZE]);
    struct request *request;
    const struct controller_api *api;
};
/* Leaves the resources that pass in the request. False: the request has been finished. */
bool config_results_check(const struct config_resource_check *check) MUST_CHECK;

#endif
