#include "net/http/viewer.h"

#include "net/broker/authorizer.h"
#include "net/handlers/authorize.h"
#include "net/handlers/internal_request.h"

#include <strings.h>

bool viewer_may(struct shard *shard, const struct viewer *viewer, enum acl_resource resource,
                enum acl_operation operation, struct slice name)
{
    const struct acl_action action = {.resource = resource, .operation = operation, .name = name, .is_filter = true};
    return authorize_session_allows(shard, &viewer->session, &action);
}

bool viewer_authorize(struct shard *shard, const struct viewer *viewer, enum acl_resource resource,
                      enum acl_operation operation, struct slice name)
{
    const struct acl_action action = {.resource = resource, .operation = operation, .name = name};
    return authorize_session_allows(shard, &viewer->session, &action);
}

bool viewer_may_describe_cluster(struct shard *shard, const struct viewer *viewer)
{
    return viewer_may(shard, viewer, ACL_CLUSTER, ACL_DESCRIBE, SLICE_LITERAL(ACL_CLUSTER_NAME));
}

void viewer_audit_overview(struct shard *shard, const struct viewer *viewer, const char *name)
{
    authorizer_audit_open_read(shard, &viewer->session, name);
}

bool viewer_is_loopback(const struct io_address *address)
{
    static const uint8_t loopback[16] = {[15] = 1}, mapped[13] = {[10] = 0xff, 0xff, 127};
    if (!address->is_ipv6)
        return address->bytes[0] == 127;
    return memcmp(address->bytes, loopback, sizeof loopback) == 0 || memcmp(address->bytes, mapped, sizeof mapped) == 0;
}

bool viewer_names_loopback(const char *host)
{
    char name[IO_ADDRESS_TEXT_SIZE];
    struct io_address address;
    if (host == NULL)
        return false;
    bool is_bracketed = host[0] == '[';
    size_t length = strcspn(host + is_bracketed, is_bracketed ? "]" : ":");
    if (length == 0 || length >= sizeof name)
        return false;
    memcpy(name, host + is_bracketed, length);
    name[length] = '\0';
    return strcasecmp(name, "localhost") == 0 || (io_address_parse(name, 0, &address) && viewer_is_loopback(&address));
}

int viewer_listener(const struct broker_config *config)
{
    return internal_request_listener(config);
}
