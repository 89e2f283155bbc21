#include "net/handlers/groups/group_call.h"

#include "core/group/lookup.h"
#include "core/group/modern.h"
#include "net/conn/request_client.h"

void group_request_init(struct group_request *group_request, struct request *request,
                        void (*answered)(struct group_call *call))
{
    *group_request = (struct group_request){.request = request};
    group_request->host[0] = '/';
    io_address_format(&request->session->peer, group_request->host + 1);
    struct group_call *call = &group_request->call;
    call->answered = answered;
    call->arena = &request->arena;
    call->version = request->header.version;
    call->client_id = slice_is_null(request->header.client_id) ? SLICE_LITERAL("") : request->header.client_id;
    call->client_host = slice_from_string(group_request->host);
    call->random[0] = io_random(request->io);
    call->random[1] = io_random(request->io);
}

bool group_request_refuse(struct request *request)
{
    request_close(request);
    return false;
}

bool group_request_begin(struct group_request *group_request, struct request *request, void *asked,
                         void (*answered)(struct group_call *call))
{
    if (!request_decode(request, asked))
        return false;
    group_request_init(group_request, request, answered);
    return true;
}

int16_t group_request_enter_typed(const struct request *request, enum group_type type, struct slice group_id,
                                  struct group_machine **machine)
{
    if (!modern_is_enabled(request->shard->image, type))
        return KAFKA_ERROR_UNSUPPORTED_VERSION;
    return group_id.length == 0 ? KAFKA_ERROR_INVALID_GROUP_ID
                                : groups_enter(request_groups(request), group_id, machine);
}

int16_t group_request_enter(struct request *request, struct slice group_id, struct group_machine **machine)
{
    int16_t error = groups_enter(request_groups(request), group_id, machine);
    request->created_count = error == KAFKA_ERROR_NONE && !group_exists(*machine, group_id);
    return error;
}

static struct client_limit group_size_limit(const struct request *request, const struct group_machine *machine,
                                            struct slice group_id)
{
    const struct broker_config *config = request->shard->image->config;
    struct client_limit limit = {"members of one group", "group.max.size", config->group_max_size,
                                 "refused the member"};
    if (request->header.api_key == API_SHARE_GROUP_HEARTBEAT) {
        limit.setting = "group.share.max.size";
        limit.value = config->group_share_max_size;
    } else if (request->header.api_key == API_STREAMS_GROUP_HEARTBEAT) {
        limit.setting = "group.streams.max.size";
        limit.value = config->group_streams_max_size;
    } else if (request->header.api_key == API_CONSUMER_GROUP_HEARTBEAT ||
               modern_find(machine, GROUP_TYPE_CONSUMER, group_id) != NULL) {
        limit.setting = "group.consumer.max.size";
        limit.value = config->group_consumer_max_size;
    }
    return limit;
}

void group_request_leave(const struct group_request *group_request, struct group_machine *machine,
                         struct slice group_id)
{
    const struct request *request = group_request->request;
    if (machine->refused_count > 0) {
        struct client_limit limit = {"memory for more groups, members and offsets", "ringmain.memory.bytes",
                                     (int64_t)machine->mem->limit / 2, "refused the request"};
        client_limit_log(request->shard->io, &limit, request_client_name(request));
        machine->refused_count = 0;
    } else if (group_request->call.error == KAFKA_ERROR_GROUP_MAX_SIZE_REACHED) {
        struct client_limit limit = group_size_limit(request, machine, group_id);
        client_limit_log(request->shard->io, &limit, request_client_name(request));
    }
    groups_leave(machine);
}
