#include "net/handlers/cluster/cluster_views.h"

#include "core/wire/error.h"
#include "net/broker/authorizer.h"
#include "net/broker/shard.h"
#include "net/client/relayed.h"
#include "net/handlers/authorize.h"
#include "net/handlers/cluster/controller_views.h"
#include "net/handlers/cluster/coordinator_use.h"
#include "net/handlers/cluster/disconnect_clients.h"
#include "net/handlers/cluster/scrub_logs.h"

// clang-format off
#define NEEDS(operation_, resource_) .operation = ACL_##operation_, .resource = ACL_##resource_

static const struct cluster_view_row cluster_view_rows[] = {
    {"node", "the node's state and load", .is_relayed = true},
    {"topic", "the node's replicas of a topic", NEEDS(DESCRIBE, TOPIC)},
    {"group", "a group's members and offsets", NEEDS(DESCRIBE, GROUP)},
    {"slow", "slow requests", NEEDS(DESCRIBE, CLUSTER), .is_relayed = true},
    {"metrics", "the text of `/metrics`", NEEDS(DESCRIBE, CLUSTER), .is_relayed = true},
    {"tier", "`tier status`", NEEDS(DESCRIBE, CLUSTER)},
    {"problems", "the node's standing problems", NEEDS(DESCRIBE, CLUSTER), .is_relayed = true, .is_new = true},
    {"clients", "`client list`", NEEDS(DESCRIBE, CLUSTER), .is_relayed = true},
    {"traffic", "`client list --topics`; a topic also needs Describe", NEEDS(DESCRIBE, CLUSTER)},
    {"balancer", "the balancer's status", NEEDS(DESCRIBE, CLUSTER)},
    {"balancer-dry-run", "a new plan of the balancer", NEEDS(DESCRIBE, CLUSTER)},
    {"in-sync", "`cluster wait`", NEEDS(DESCRIBE, CLUSTER), .is_relayed = true},
    {"reachable", "a test of a broker's listener", NEEDS(CLUSTER_ACTION, CLUSTER)},
    {"reachable-voter", "a test of a voter's listener", NEEDS(CLUSTER_ACTION, CLUSTER)},
    {COORDINATOR_USE_VIEW, "whether groups or transactions are in use", NEEDS(CLUSTER_ACTION, CLUSTER),
     .handle = coordinator_use_handle},
    {"relay", "a controller's view; if that has a permission, it applies instead", NEEDS(DESCRIBE, CLUSTER)},
    {"controllers", "the list of controllers", NEEDS(DESCRIBE, CLUSTER), .handle = controller_views_list},
    {"settings", "the node's settings", NEEDS(DESCRIBE_CONFIGS, CLUSTER), .is_relayed = true, .is_new = true,
     .handle = controller_views_settings},
    {"disconnect", "`client disconnect`", NEEDS(ALTER, CLUSTER), .is_relayed = true,
     .handle = disconnect_clients_handle},
    {"scrub", "`scrub`", NEEDS(ALTER, CLUSTER), .handle = scrub_logs_handle},
    {"scrub-progress", "the progress of `scrub`", NEEDS(ALTER, CLUSTER), .handle = scrub_logs_handle},
};
// clang-format on

const struct cluster_view_row *cluster_views(int *count)
{
    *count = (int)COUNT_OF(cluster_view_rows);
    return cluster_view_rows;
}

const struct cluster_view_row *cluster_view_row_named(struct slice name)
{
    for (size_t i = 0; i < COUNT_OF(cluster_view_rows); i++)
        if (slice_equal_string(name, cluster_view_rows[i].name))
            return &cluster_view_rows[i];
    return NULL;
}

struct slice cluster_view_requested(const struct describe_cluster_request *decoded)
{
    if (!slice_is_null(decoded->ringmain_view) || slice_is_null(decoded->ringmain_relayed_view))
        return decoded->ringmain_view;
    return decoded->ringmain_relayed_node == RELAYED_BROKER_ITSELF ? decoded->ringmain_relayed_view
                                                                   : SLICE_LITERAL("relay");
}

bool cluster_view_call_is_allowed(const struct cluster_view_call *call, const char *command)
{
    ASSERT(call->row->resource == ACL_CLUSTER);
    const struct acl_action action = {ACL_CLUSTER, call->row->operation, SLICE_LITERAL(ACL_CLUSTER_NAME),
                                      .is_filter = command == NULL};
    struct request of_caller = *call->request;
    of_caller.session = &call->caller;
    return !authorize_is_on(&of_caller) || authorizer_allows_command(&of_caller, &action, command);
}

void cluster_view_respond(struct request *request, int16_t error, struct slice message, struct slice report)
{
    struct describe_cluster_response response;
    WIRE_DEFAULTS(describe_cluster_response_schema, &response);
    response.error_code = error;
    response.error_message = message;
    response.cluster_id = slice_from_string(request->shard->broker->cluster_id);
    response.ringmain_report = error == KAFKA_ERROR_NONE ? report : SLICE_NULL;
    request_answer(request, &response);
}
