#include "net/handlers/groups/group_call.h"

#include "core/group/lookup.h"
#include "core/group/modern.h"
#include "net/broker/id_shares.h"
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

int16_t group_request_enter_typed(const struct request *request, enum group_type type, struct slice group_id,
                                  struct group_machine **machine)
{
    if (!modern_is_enabled(request->shard->image, type))
        return KAFKA_ERROR_UNSUPPORTED_VERSION;
    return group_id.length == 0 ? KAFKA_ERROR_INVALID_GROUP_ID
                                : groups_enter(request_groups(request), group_id, machine);
}

/* ---- clients that add much --------------------------------------------------------------------------------------- */

static size_t group_request_flood_bytes(const struct group_request *group_request, const struct group_machine *machine)
{
    return group_request->is_new_group ? failover_flood_id_bytes(machine->mem, machine->settings.load)
                                       : failover_flood_growth_bytes(machine->mem, machine->settings.load);
}

/* Growth counts for each group, so that it never keeps the client's host out of other groups. */
static struct id_origin group_request_find_growth(const struct request *request, struct slice group_id)
{
    return id_sources_find(&request->shard->control->group_growth_sources, request_client_name(request),
                           hash_bytes(group_id.data, group_id.length, 0), io_now_ns(request->io));
}

static bool group_request_is_flood(const struct group_request *group_request, struct slice group_id)
{
    const struct request *request = group_request->request;
    if (!group_request->is_new_group)
        return group_request_find_growth(request, group_id).host_count >= ID_SOURCE_FLOOD_MIN;
    return id_sources_find_flood(&request->shard->control->group_sources, request_client_name(request),
                                 io_now_ns(request->io)) != ID_FLOOD_NONE;
}

/* Each KiB counts like an id. It includes the records that are not yet written. */
static void group_request_count_growth(const struct group_request *group_request, const struct group_machine *machine,
                                       struct slice group_id)
{
    const struct request *request = group_request->request;
    struct control *control = request->shard->control;
    size_t bytes = MAX(machine_used_bytes(machine->mem), group_request->used_bytes) - group_request->used_bytes;
    uint32_t weight = (uint32_t)(bytes / 1024 + 1);
    uint64_t id = group_request->call.random[0];
    if (group_request->is_new_group) {
        id_sources_add_kept(&control->group_sources, request_client_name(request), id, weight, io_now_ns(request->io));
        id_shares_count(request, machine->settings.load, (size_t)weight * 1024);
        return;
    }
    struct id_origin origin = group_request_find_growth(request, group_id);
    id_sources_add(&control->group_growth_sources, &origin, id, weight);
}

/* ---- entering and leaving ---------------------------------------------------------------------------------------- */

int16_t group_request_enter(struct group_request *group_request, struct slice group_id, struct group_machine **machine)
{
    int16_t error = groups_enter(request_groups(group_request->request), group_id, machine);
    if (error != KAFKA_ERROR_NONE)
        return error;
    const struct mem *mem = (*machine)->mem;
    group_request->is_new_group = !group_exists(*machine, group_id);
    group_request->request->created_count = group_request->is_new_group;
    group_request->used_bytes = machine_used_bytes(mem);
    (*machine)->has_grown = false;
    (*machine)->may_use_reserve = group_request->is_new_group && id_shares_has_rest(group_request->request);
    (*machine)->refuses_growth = group_request->used_bytes > group_request_flood_bytes(group_request, *machine) &&
                                 group_request_is_flood(group_request, group_id);
    return KAFKA_ERROR_NONE;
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
    struct request *request = group_request->request;
    if (machine->refused_count > 0) {
        request->created_count = 1;
        struct client_limit limit = {"memory for more groups, members and offsets", "ringmain.memory.bytes",
                                     (int64_t)machine->mem->limit / 2, "refused the request"};
        if (group_request->is_new_group)
            limit.value = (int64_t)failover_id_limit_bytes(machine->mem, machine->settings.load);
        if (machine->refuses_growth) {
            limit.what = "memory for more groups, members and offsets of one client";
            limit.value = (int64_t)group_request_flood_bytes(group_request, machine);
        }
        client_limit_log(request->shard->io, &limit, request_client_name(request));
        machine->refused_count = 0;
    } else if (group_request->call.error == KAFKA_ERROR_GROUP_MAX_SIZE_REACHED) {
        struct client_limit limit = group_size_limit(request, machine, group_id);
        client_limit_log(request->shard->io, &limit, request_client_name(request));
    }
    if (machine->has_grown && group_request->used_bytes > 0)
        group_request_count_growth(group_request, machine, group_id);
    machine->refuses_growth = machine->may_use_reserve = false;
    groups_leave(machine);
}
