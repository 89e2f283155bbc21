#include "net/client/consume/group_client.h"

#include "core/wire/error.h"
#include "io/base/duration.h"

#include <stdlib.h>

enum {
    GROUP_CLIENT_PAUSE_NS = 100 * NS_PER_MS,
    GROUP_CLIENT_ARENA_BYTES = 256 << 20,
    GROUP_CLIENT_NO_COORDINATOR = -1
};

static void group_client_attempt(struct group_client_call *call);

/* ---- responses ---- */

/* It concerns one topic, and says nothing about the others or the group. */
static bool group_client_is_topic_error(int16_t error)
{
    return error == KAFKA_ERROR_UNKNOWN_TOPIC_OR_PARTITION || error == KAFKA_ERROR_UNKNOWN_TOPIC_ID;
}

/* The first error, unless that is only a topic's. */
static int16_t group_client_worse_error(int16_t first, int16_t second)
{
    bool is_replaced = first == KAFKA_ERROR_NONE || group_client_is_topic_error(first);
    return is_replaced && second != KAFKA_ERROR_NONE ? second : first;
}

/* The two responses have the same fields, in different structs. */
#define GROUP_CLIENT_WORST_ERROR(response, error)                                                                      \
    for (int32_t t = 0; t < (response)->topics.count; t++)                                                             \
        for (int32_t p = 0; p < (response)->topics.items[t].partitions.count; p++)                                     \
    (error) = group_client_worse_error(error, (response)->topics.items[t].partitions.items[p].error_code)

/* Brokers answer in the order of the request, so the search starts after the previous match. */
static void group_client_take_offset(struct group_client_call *call, const struct group_position *found, int32_t *next)
{
    for (int32_t i = 0; i < call->_fetched_count; i++) {
        struct group_position *position = &call->_fetched[(*next + i) % call->_fetched_count];
        if (group_position_compare(position, found) != 0)
            continue;
        group_position_move(position, found->offset, group_position_epoch(found));
        position->metadata = found->metadata;
        *next = (*next + i + 1) % call->_fetched_count;
        return;
    }
}

static int16_t group_client_take_offsets(struct group_client_call *call, const struct offset_fetch_response *response)
{
    int16_t error = response->error_code;
    int32_t next = 0;
    for (int32_t t = 0; t < response->topics.count; t++) {
        const struct offset_fetch_response_offset_fetch_response_topic *topic = &response->topics.items[t];
        for (int32_t p = 0; p < topic->partitions.count; p++) {
            const struct offset_fetch_response_offset_fetch_response_partition *result = &topic->partitions.items[p];
            struct group_position found = {
                .topic = topic->name, .partition = result->partition_index, .metadata = result->metadata};
            group_position_move(&found, result->committed_offset, result->committed_leader_epoch);
            group_client_take_offset(call, &found, &next);
            if (error == KAFKA_ERROR_NONE)
                error = result->error_code;
        }
    }
    return error;
}

static int16_t group_client_read_response(struct group_client_call *call)
{
    const void *response = call->exchange.response;
    int16_t error = KAFKA_ERROR_NONE;
    switch (call->_api_key) {
    case API_JOIN_GROUP:
        return ((const struct join_group_response *)response)->error_code;
    case API_SYNC_GROUP:
        return ((const struct sync_group_response *)response)->error_code;
    case API_HEARTBEAT:
        return ((const struct heartbeat_response *)response)->error_code;
    case API_LEAVE_GROUP:
        return ((const struct leave_group_response *)response)->error_code;
    case API_OFFSET_FETCH:
        return group_client_take_offsets(call, response);
    case API_OFFSET_COMMIT:
        GROUP_CLIENT_WORST_ERROR((const struct offset_commit_response *)response, error);
        return error;
    case API_TXN_OFFSET_COMMIT:
        GROUP_CLIENT_WORST_ERROR((const struct txn_offset_commit_response *)response, error);
        return error;
    default:
        UNREACHABLE();
    }
}

static void group_client_conclude(struct group_client_call *call, int16_t error)
{
    struct group_client *client = call->_client;
    struct io *io = client->network->io;
    bool is_lost = error == KAFKA_ERROR_NOT_COORDINATOR || error == KAFKA_ERROR_COORDINATOR_NOT_AVAILABLE ||
                   error == KAFKA_ERROR_NETWORK_EXCEPTION;
    bool is_of_topic = group_client_is_topic_error(error);
    bool is_retriable = kafka_error_retriable(error) && !is_of_topic;
    if (is_lost)
        client->_coordinator = GROUP_CLIENT_NO_COORDINATOR;
    if (is_retriable && io_now_ns(io) < call->_deadline_ns &&
        io_timer_start(io, &call->_pause, io_now_ns(io) + GROUP_CLIENT_PAUSE_NS) == ERR_OK)
        return;
    call->error = group_client_worse_error(call->error, error);
    if (call->_next_request != NULL && (is_of_topic || error == KAFKA_ERROR_NONE)) {
        call->_request = call->_next_request;
        call->_next_request = NULL;
        group_client_attempt(call);
        return;
    }
    call->why = call->exchange.err == ERR_NO_MEMORY ? "Out of memory." : call->exchange.why;
    call->_client = NULL;
    call->done(call);
}

static void group_client_exchange_done(struct network_call *exchange)
{
    struct group_client_call *call = CONTAINER_OF(exchange, struct group_client_call, exchange);
    group_client_conclude(call, exchange->err != ERR_OK ? network_error_code(exchange->err)
                                                        : group_client_read_response(call));
}

static void group_client_coordinator_done(struct network_call *exchange)
{
    struct group_client_call *call = CONTAINER_OF(exchange, struct group_client_call, exchange);
    if (exchange->err != ERR_OK) {
        group_client_conclude(call, network_error_code(exchange->err));
        return;
    }
    struct find_coordinator_response_coordinator found = network_coordinator(exchange->response);
    if (found.error_code != KAFKA_ERROR_NONE || found.node_id < 0) {
        group_client_conclude(call, found.error_code != KAFKA_ERROR_NONE ? found.error_code
                                                                         : KAFKA_ERROR_COORDINATOR_NOT_AVAILABLE);
        return;
    }
    call->_client->_coordinator = found.node_id;
    group_client_attempt(call);
}

/* ---- requests ---- */

/* The topics with an id come first. */
#define GROUP_CLIENT_HAS_TOPIC_IDS(request)                                                                            \
    ((request)->topics.count > 0 && !uuid_is_zero((request)->topics.items[(request)->topics.count - 1].topic_id))

/* Later versions name topics by their ids, or ask for several groups. */
static int16_t group_client_version_max(const struct group_client_call *call)
{
    const struct offset_commit_request *commit = call->_request;
    const struct txn_offset_commit_request *txn_commit = call->_request;
    switch (call->_api_key) {
    case API_OFFSET_COMMIT:
        return GROUP_CLIENT_HAS_TOPIC_IDS(commit) ? 10 : 9;
    case API_TXN_OFFSET_COMMIT:
        return GROUP_CLIENT_HAS_TOPIC_IDS(txn_commit) ? 6 : 5;
    case API_OFFSET_FETCH:
        return 7;
    default:
        return 0;
    }
}

static enum err group_client_start(struct group_client_call *call)
{
    struct group_client *client = call->_client;
    struct network_call *exchange = &call->exchange;
    if (client->_coordinator == GROUP_CLIENT_NO_COORDINATOR) {
        exchange->done = group_client_coordinator_done;
        exchange->version_max = 0;
        exchange->timeout_ms = 0;
        return network_send_find_coordinator(client->network, exchange, client->group);
    }
    exchange->done = group_client_exchange_done;
    exchange->version_max = group_client_version_max(call);
    int64_t left_ms = (call->_deadline_ns - io_now_ns(client->network->io)) / 1000000;
    exchange->timeout_ms = network_attempt_ms(client->network->timeout_ms, client->network->timeout_ms - left_ms);
    return network_send(client->_channel, exchange, client->_coordinator, call->_api_key, call->_request);
}

static void group_client_attempt(struct group_client_call *call)
{
    enum err err = group_client_start(call);
    if (err == ERR_OK)
        return;
    call->exchange.err = err;
    group_client_conclude(call, network_error_code(err));
}

static void group_client_pause_over(struct io_timer *timer)
{
    group_client_attempt(CONTAINER_OF(timer, struct group_client_call, _pause));
}

enum err group_client_send(struct group_client *client, struct group_client_call *call, int16_t api_key,
                           const void *request)
{
    ASSERT(call->_client == NULL);
    if (call->arena.failed)
        return ERR_NO_MEMORY;
    call->_client = client;
    call->error = KAFKA_ERROR_NONE;
    call->_api_key = api_key;
    call->_request = request;
    call->_pause.fire = group_client_pause_over;
    call->_deadline_ns = io_now_ns(client->network->io) + client->network->timeout_ms * NS_PER_MS;
    enum err err = group_client_start(call);
    if (err != ERR_OK)
        call->_client = NULL;
    return err;
}

struct arena *group_client_prepare(struct group_client *client, struct group_client_call *call)
{
    group_client_release(call);
    arena_init(&call->arena, client->network->mem, GROUP_CLIENT_ARENA_BYTES);
    return &call->arena;
}

void group_client_release(struct group_client_call *call)
{
    if (call->_client != NULL)
        io_timer_stop(call->_client->network->io, &call->_pause);
    network_release(&call->exchange);
    arena_fini(&call->arena);
    call->_client = NULL;
    call->_next_request = NULL;
    call->why = NULL;
}

static struct slice group_client_copy(struct arena *arena, struct slice text)
{
    return slice_is_null(text) ? text : slice_of(arena_copy(arena, text.data, text.length), text.length);
}

int group_position_compare(const void *a, const void *b)
{
    const struct group_position *left = a, *right = b;
    int order = slice_compare(left->topic, right->topic);
    return order != 0 ? order : (left->partition > right->partition) - (left->partition < right->partition);
}

static bool group_client_begins_topic(const struct group_position *positions, int32_t index)
{
    return index == 0 || !slice_equal(positions[index].topic, positions[index - 1].topic) ||
           !uuid_equal(positions[index].topic_id, positions[index - 1].topic_id);
}

/* The two requests have the same fields, in different structs. The positions are sorted. */
#define GROUP_CLIENT_LIST_POSITIONS(arena, request, positions, position_count)                                         \
    do {                                                                                                               \
        __typeof__((request)->topics.items) topics =                                                                   \
            arena_alloc_array(arena, (size_t)(position_count), sizeof *topics);                                        \
        __typeof__(topics->partitions.items) items =                                                                   \
            arena_alloc_array(arena, (size_t)(position_count), sizeof *items);                                         \
        (request)->topics.items = topics;                                                                              \
        (request)->topics.count = 0;                                                                                   \
        for (int32_t i = 0; !(arena)->failed && i < (position_count); i++) {                                           \
            if (group_client_begins_topic(positions, i)) {                                                             \
                topics[(request)->topics.count].name = group_client_copy(arena, (positions)[i].topic);                 \
                topics[(request)->topics.count].topic_id = (positions)[i].topic_id;                                    \
                topics[(request)->topics.count++].partitions.items = &items[i];                                        \
            }                                                                                                          \
            topics[(request)->topics.count - 1].partitions.count++;                                                    \
            items[i].partition_index = (positions)[i].partition;                                                       \
            items[i].committed_offset = (positions)[i].offset;                                                         \
            items[i].committed_leader_epoch = group_position_epoch(&(positions)[i]);                                   \
            items[i].committed_metadata = (positions)[i].metadata.length == 0                                          \
                                              ? SLICE_LITERAL("")                                                      \
                                              : group_client_copy(arena, (positions)[i].metadata);                     \
        }                                                                                                              \
    } while (false)

static int group_client_compare_ids_first(const void *a, const void *b)
{
    const struct group_position *left = a, *right = b;
    int order = uuid_is_zero(left->topic_id) - uuid_is_zero(right->topic_id);
    return order != 0 ? order : group_position_compare(a, b);
}

static const struct group_position *group_client_sorted(struct arena *arena, const struct group_position *positions,
                                                        int32_t count)
{
    struct group_position *sorted = arena_copy(arena, positions, (size_t)count * sizeof *positions);
    if (sorted != NULL)
        qsort(sorted, (size_t)count, sizeof *sorted, group_client_compare_ids_first);
    return sorted;
}

/* NULL: no memory. */
static const struct offset_commit_request *group_client_build_commit(struct group_client *client, struct arena *arena,
                                                                     const struct group_committer *committer,
                                                                     const struct group_position *sorted, int32_t count)
{
    struct offset_commit_request *request = ARENA_NEW(arena, struct offset_commit_request);
    if (request == NULL)
        return NULL;
    WIRE_DEFAULTS(offset_commit_request_schema, request);
    request->group_id = client->group;
    request->generation_id_or_member_epoch = committer->generation;
    request->member_id = group_client_copy(arena, committer->member_id);
    request->group_instance_id = group_client_copy(arena, committer->instance_id);
    GROUP_CLIENT_LIST_POSITIONS(arena, request, sorted, count);
    return request;
}

/* A request has either ids or names, so the positions without an id may need a second one. */
enum err group_client_commit(struct group_client *client, struct group_client_call *call,
                             const struct group_committer *committer, const struct group_position *positions,
                             int32_t count)
{
    struct arena *arena = group_client_prepare(client, call);
    const struct group_position *sorted = group_client_sorted(arena, positions, count);
    int32_t id_count = 0;
    if (sorted == NULL)
        return ERR_NO_MEMORY;
    while (id_count < count && !uuid_is_zero(sorted[id_count].topic_id))
        id_count++;
    if (id_count > 0 && id_count < count)
        call->_next_request = group_client_build_commit(client, arena, committer, sorted + id_count, count - id_count);
    return group_client_send(
        client, call, API_OFFSET_COMMIT,
        group_client_build_commit(client, arena, committer, sorted, id_count > 0 ? id_count : count));
}

enum err group_client_commit_in_transaction(struct group_client *client, struct group_client_call *call,
                                            const struct txn_offset_commit_request *transaction,
                                            const struct group_position *positions, int32_t count)
{
    struct arena *arena = group_client_prepare(client, call);
    struct txn_offset_commit_request *request = arena_copy(arena, transaction, sizeof *transaction);
    const struct group_position *sorted = group_client_sorted(arena, positions, count);
    if (request == NULL || sorted == NULL)
        return ERR_NO_MEMORY;
    request->group_id = client->group;
    GROUP_CLIENT_LIST_POSITIONS(arena, request, sorted, count);
    return group_client_send(client, call, API_TXN_OFFSET_COMMIT, request);
}

enum err group_client_fetch(struct group_client *client, struct group_client_call *call,
                            struct group_position *positions, int32_t count)
{
    struct arena *arena = group_client_prepare(client, call);
    struct offset_fetch_request *request = ARENA_NEW(arena, struct offset_fetch_request);
    struct offset_fetch_request_offset_fetch_request_topic *topics =
        ARENA_ARRAY(arena, struct offset_fetch_request_offset_fetch_request_topic, (size_t)count);
    int32_t *indexes = ARENA_ARRAY(arena, int32_t, (size_t)count);
    if (request == NULL || topics == NULL || indexes == NULL)
        return ERR_NO_MEMORY;
    *request = (struct offset_fetch_request){.group_id = client->group, .topics.items = topics, .require_stable = true};
    for (int32_t i = 0; i < count; i++) {
        if (group_client_begins_topic(positions, i)) {
            topics[request->topics.count].name = positions[i].topic;
            topics[request->topics.count++].partition_indexes.items = &indexes[i];
        }
        topics[request->topics.count - 1].partition_indexes.count++;
        indexes[i] = positions[i].partition;
        group_position_move(&positions[i], -1, -1);
        positions[i].metadata = SLICE_NULL;
    }
    call->_fetched = positions;
    call->_fetched_count = count;
    return group_client_send(client, call, API_OFFSET_FETCH, request);
}

void group_client_init_shared(struct group_client *client, struct network *network, struct slice group)
{
    *client = (struct group_client){
        .network = network, .group = group, ._coordinator = GROUP_CLIENT_NO_COORDINATOR, ._channel = &network->shared};
    network_channel_init(&client->_own_channel, network);
}

void group_client_init(struct group_client *client, struct network *network, struct slice group)
{
    group_client_init_shared(client, network, group);
    client->_channel = &client->_own_channel;
}

void group_client_close(struct group_client *client)
{
    network_channel_close(&client->_own_channel);
}
