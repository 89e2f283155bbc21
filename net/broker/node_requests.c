#include "net/broker/node_requests.h"

#include "net/broker/authorizer.h"
#include "net/broker/registry.h"
#include "net/broker/shard.h"

#include <stdio.h>
#include <stdlib.h>

static bool node_requests_match_id(const struct request *request, struct slice software)
{
    const struct image *image = request->shard->image;
    struct slice client_id = request->header.client_id;
    char id[48];
    int end = 0;
    if (client_id.length == 0 || client_id.length >= sizeof id)
        return false;
    snprintf(id, sizeof id, "%.*s", SLICE_ARG(client_id));
    if (sscanf(id, "broker-%*[0-9]-fetcher-%*[0-9]%n", &end) == 0 && end > 0)
        return true;
    if (strncmp(id, "raft-client", strlen("raft-client")) == 0 || strcmp(id, "ringmain-monitor") == 0 ||
        slice_equal(client_id, REGISTRY_CLIENT_ID))
        return true;
    /* All other connections have the node's id, which an application may choose too. */
    if (strspn(id, "0123456789") != client_id.length)
        return false;
    return request_is_for_controller(request) || slice_equal_string(software, "ringmain") ||
           (slice_equal_string(software, "apache-kafka-java") &&
            image_broker_by_id(image, (int32_t)strtol(id, NULL, 10)) != NULL);
}

bool node_requests_include(const struct request *request, struct slice software)
{
    const struct acl_action action = {ACL_CLUSTER, ACL_CLUSTER_ACTION, SLICE_LITERAL(ACL_CLUSTER_NAME),
                                      .is_filter = true};
    bool is_between_nodes = request_is_for_controller(request) ||
                            request->session->listener == request->shard->image->config->inter_broker_listener;
    return is_between_nodes && node_requests_match_id(request, software) && authorizer_allows(request, &action);
}
