#include "replication/cluster/alter_partition.h"

#include "core/controller/resignation.h"
#include "core/metrics/metrics.h"
#include "core/partition/leader/held_acks.h"
#include "core/partition/leader/lead.h"
#include "core/shard/shard_data.h"
#include "core/wire/error.h"
#include "io/base/duration.h"

enum { ARENA_BYTES = 64 << 20, AGAIN_MS = 50, MEMBERS_MAX = 1024 };

struct isr_change { /* pending in its partition, and waiting for the controller */
    struct list link;
    struct uuid topic_id;
    int32_t index;
    int32_t partition_epoch; /* in which it was opened; it ends with that */
    bool resigns;
};

struct isr_result { /* what the control shard has copied from the response for one partition */
    struct isr_change *change;
    struct uuid topic_id;
    int32_t index;
    int16_t error;
    int32_t leader_epoch, partition_epoch, isr_count, capacity;
    int32_t *isr;
};

/* ---- the request ------------------------------------------------------------------------------------------------ */

static void isr_send_soon(struct alter_partition_manager *manager)
{
    if (!manager->is_stopping)
        io_at_turn_end(manager->options.io, &manager->hook);
}

/* NULL: no memory. */
static struct isr_change *isr_enqueue(struct alter_partition_manager *manager, struct partition *partition)
{
    ASSERT(partition->replicas->is_changing);
    struct isr_change *change = MEM_NEW(io_mem(manager->options.io), struct isr_change);
    if (change == NULL) {
        partition_isr_drop(partition); /* the next check proposes it again */
        return NULL;
    }
    change->partition_epoch = partition->partition_epoch;
    change->topic_id = partition->topic_id;
    change->index = partition->index;
    list_push_back(&manager->wanted, &change->link);
    isr_send_soon(manager);
    return change;
}

/* Until the controller has decided, the broker goes on leading with the same ISR. */
bool alter_partition_resign(struct alter_partition_manager *manager, struct partition *partition)
{
    if (manager->is_stopping || partition->replicas->is_changing)
        return false;
    partition->replicas->is_changing = partition->replicas->is_resigning = true;
    struct isr_change *change = isr_enqueue(manager, partition);
    if (change != NULL)
        change->resigns = true;
    return change != NULL;
}

void alter_partition_propose(struct alter_partition_manager *manager, struct partition *partition)
{
    if (!manager->is_stopping && partition_isr_propose(partition, false))
        isr_enqueue(manager, partition);
}

static void isr_dequeue(struct alter_partition_manager *manager, struct isr_change *change)
{
    list_remove(&change->link);
    MEM_DELETE(io_mem(manager->options.io), change);
}

/* NULL: an image has settled the change. A newer change may be pending, which a response to this one must not end. */
static struct partition *isr_partition_of(const struct alter_partition_manager *manager,
                                          const struct isr_change *change)
{
    struct partition *partition = shard_data_find(manager->options.data, change->topic_id, change->index);
    bool is_open = partition != NULL && partition->replicas != NULL && partition->replicas->is_changing &&
                   partition->partition_epoch == change->partition_epoch;
    return is_open ? partition : NULL;
}

typedef struct alter_partition_request_topic_data request_topic;
typedef struct alter_partition_request_partition_data request_partition;

static bool isr_add_partition(struct alter_partition_manager *manager, struct isr_change *change, request_topic *topic)
{
    const struct partition *partition = isr_partition_of(manager, change);
    const struct replica *members[MEMBERS_MAX];
    struct arena *arena = &manager->arena;
    int32_t count = replicas_proposed_isr(partition->replicas, members, MEMBERS_MAX);
    struct isr_result *result = &manager->results[manager->result_count];
    request_partition *item = ARENA_NEW(arena, request_partition);
    int32_t *ids = ARENA_ARRAY(arena, int32_t, (size_t)count + 1);
    struct alter_partition_request_broker_state *states =
        ARENA_ARRAY(arena, struct alter_partition_request_broker_state, (size_t)count + 1);
    *result = (struct isr_result){.change = change,
                                  .topic_id = partition->topic_id,
                                  .index = partition->index,
                                  .error = KAFKA_ERROR_UNKNOWN_SERVER_ERROR,
                                  .capacity = partition->replica_count,
                                  .isr = ARENA_ARRAY(arena, int32_t, (size_t)partition->replica_count + 1)};
    if (item == NULL || ids == NULL || states == NULL || result->isr == NULL)
        return false;
    wire_set_defaults(&alter_partition_request_partition_data_struct, item);
    int64_t own_epoch = change->resigns ? CONTROLLER_LEADER_RESIGNS : *manager->options.broker_epoch;
    for (int32_t i = 0; i < count; i++) {
        bool is_self = members[i]->id == manager->options.node_id;
        ids[i] = members[i]->id;
        wire_set_defaults(&alter_partition_request_broker_state_struct, &states[i]);
        states[i].broker_id = members[i]->id;
        states[i].broker_epoch = is_self ? own_epoch : replica_proposed_epoch(members[i]);
    }
    item->partition_index = partition->index;
    item->leader_epoch = partition->leader_epoch;
    item->partition_epoch = partition->partition_epoch;
    item->new_isr.items = ids;
    item->new_isr.count = count;
    item->new_isr_with_epochs.items = states;
    item->new_isr_with_epochs.count = count;
    *topic = (request_topic){.topic_id = partition->topic_id, .partitions = {item, 1}};
    manager->result_count++;
    return true;
}

/* False: nothing is ready to be sent, or there is no memory now. */
static bool isr_build_request(struct alter_partition_manager *manager)
{
    ASSERT(!manager->is_in_flight); /* the control shard reads the request while it is */
    size_t count = 0;
    LIST_EACH (link, &manager->wanted)
        count++;
    arena_reset(&manager->arena);
    WIRE_DEFAULTS(alter_partition_request_schema, &manager->request);
    manager->request.topics.items = ARENA_ARRAY(&manager->arena, request_topic, count + 1);
    manager->results = ARENA_ARRAY(&manager->arena, struct isr_result, count + 1);
    manager->result_count = 0;
    if (manager->request.topics.items == NULL || manager->results == NULL)
        return false;
    manager->request.broker_id = manager->options.node_id;
    manager->request.broker_epoch = *manager->options.broker_epoch;
    LIST_EACH_ENTRY (struct isr_change, change, &manager->wanted, link) {
        const struct partition *partition = isr_partition_of(manager, change);
        if (partition == NULL)
            isr_dequeue(manager, change);
        else if (change->resigns && held_acks_delay_handover(partition))
            continue;
        else if (!isr_add_partition(manager, change, &manager->request.topics.items[manager->request.topics.count++]))
            return false;
    }
    return manager->result_count > 0;
}

/* ---- over the control shard ------------------------------------------------------------------------------------- */

struct isr_exchange { /* allocated on the control shard */
    struct channel_call call;
    struct alter_partition_manager *manager;
    struct arena arena;
};

/* Responses usually keep the order of the request, so the search starts after the last match, at *place. */
static struct isr_result *isr_result_of(struct alter_partition_manager *manager, struct uuid topic_id, int32_t index,
                                        int *place)
{
    for (int i = 0; i < manager->result_count; i++) {
        *place = (*place + 1) % manager->result_count;
        struct isr_result *result = &manager->results[*place];
        if (result->index == index && uuid_equal(result->topic_id, topic_id))
            return result;
    }
    return NULL;
}

static void isr_read_response(struct alter_partition_manager *manager, const struct alter_partition_response *response)
{
    int place = -1;
    manager->error = response->error_code;
    for (int32_t t = 0; t < response->topics.count; t++)
        for (int32_t i = 0; i < response->topics.items[t].partitions.count; i++) {
            const struct alter_partition_response_partition_data *data = &response->topics.items[t].partitions.items[i];
            struct isr_result *result =
                isr_result_of(manager, response->topics.items[t].topic_id, data->partition_index, &place);
            if (result == NULL)
                continue;
            result->error = data->error_code;
            result->leader_epoch = data->leader_epoch;
            result->partition_epoch = data->partition_epoch;
            for (int32_t k = 0; k < data->isr.count && result->isr_count < result->capacity; k++)
                result->isr[result->isr_count++] = data->isr.items[k];
        }
}

static void isr_responded(struct channel_call *call)
{
    struct isr_exchange *exchange = CONTAINER_OF(call, struct isr_exchange, call);
    struct alter_partition_manager *manager = exchange->manager;
    struct alter_partition_response response;
    struct mem *mem = io_mem(manager->call.io);
    manager->err = call->err;
    if (call->err == ERR_OK) {
        channel_call_decode(call, &response);
        isr_read_response(manager, &response);
    }
    arena_fini(&exchange->arena);
    MEM_DELETE(mem, exchange);
    io_call_release(&manager->call);
}

static void isr_send_on_control(struct io_call *call)
{
    struct alter_partition_manager *manager = CONTAINER_OF(call, struct alter_partition_manager, call);
    struct isr_exchange *exchange = MEM_NEW(io_mem(call->io), struct isr_exchange);
    manager->err = ERR_NO_MEMORY;
    if (exchange == NULL) {
        io_call_release(call);
        return;
    }
    exchange->manager = manager;
    arena_init(&exchange->arena, io_mem(call->io), ARENA_BYTES);
    exchange->call = (struct channel_call){
        .done = isr_responded, .api_key = API_ALTER_PARTITION, .request = &manager->request, .arena = &exchange->arena};
    controller_channel_send(manager->options.channel, &exchange->call);
}

/* ---- the response ----------------------------------------------------------------------------------------------- */

/* FENCED_LEADER_EPOCH: the response to an earlier attempt was lost. NONE: the controller has not seen the request to
 * resign, which versions before 3 cannot carry. */
static void isr_end_resignation(struct alter_partition_manager *manager, struct partition *partition, int16_t error)
{
    if (error == KAFKA_ERROR_NEW_LEADER_ELECTED || error == KAFKA_ERROR_FENCED_LEADER_EPOCH)
        partition_step_down(partition);
    else if (error == KAFKA_ERROR_INELIGIBLE_REPLICA || error == KAFKA_ERROR_NONE)
        handover_refused(manager);
}

static void isr_apply_result(struct alter_partition_manager *manager, const struct isr_result *result)
{
    struct partition *partition = isr_partition_of(manager, result->change);
    bool is_over = true;
    bool has_resigned = result->change->resigns && result->error == KAFKA_ERROR_NEW_LEADER_ELECTED;
    metrics_add(manager->options.metrics, METRIC_ISR_FAILURES, result->error != KAFKA_ERROR_NONE && !has_resigned);
    if (partition != NULL && result->change->resigns)
        isr_end_resignation(manager, partition, result->error);
    switch (result->error) {
    case KAFKA_ERROR_NONE:
        if (partition != NULL)
            partition_isr_commit(partition, result->leader_epoch, result->partition_epoch, result->isr,
                                 result->isr_count);
        break;
    case KAFKA_ERROR_INELIGIBLE_REPLICA:
    case KAFKA_ERROR_OPERATION_NOT_ATTEMPTED:
        if (partition != NULL)
            partition_isr_drop(partition); /* a later fetch proposes it again */
        break;
    case KAFKA_ERROR_UNKNOWN_TOPIC_OR_PARTITION:
    case KAFKA_ERROR_UNKNOWN_TOPIC_ID:
    case KAFKA_ERROR_FENCED_LEADER_EPOCH:
    case KAFKA_ERROR_INVALID_UPDATE_VERSION:
    case KAFKA_ERROR_INVALID_REQUEST:
    case KAFKA_ERROR_NEW_LEADER_ELECTED:
        break; /* the next image has the current state */
    default:
        is_over = false;
    }
    if (is_over)
        isr_dequeue(manager, result->change);
}

static void isr_retry_in(struct alter_partition_manager *manager, int ms)
{
    int64_t at_ns = io_now_ns(manager->options.io) + ms * NS_PER_MS;
    if (!manager->is_stopping && (!io_timer_running(&manager->timer) || manager->timer.deadline_ns > at_ns) &&
        io_timer_start(manager->options.io, &manager->timer, at_ns) != ERR_OK)
        MAYBE(false); /* the next fetch of a follower retries */
}

static void isr_send_done(struct io_call *call)
{
    struct alter_partition_manager *manager = CONTAINER_OF(call, struct alter_partition_manager, call);
    ASSERT(manager->is_in_flight);
    manager->is_in_flight = false;
    if (manager->is_stopping)
        return;
    bool is_good = manager->err == ERR_OK && manager->error == KAFKA_ERROR_NONE;
    for (int i = 0; i < manager->result_count && is_good; i++)
        isr_apply_result(manager, &manager->results[i]);
    if (list_empty(&manager->wanted))
        return;
    if (is_good)
        isr_send_soon(manager);
    else
        isr_retry_in(manager, AGAIN_MS);
}

static void isr_send(struct io_hook *hook)
{
    struct alter_partition_manager *manager = CONTAINER_OF(hook, struct alter_partition_manager, hook);
    if (manager->is_in_flight || manager->is_stopping || list_empty(&manager->wanted))
        return;
    if (!isr_build_request(manager)) {
        if (!list_empty(&manager->wanted))
            isr_retry_in(manager, AGAIN_MS);
        return;
    }
    manager->is_in_flight = true;
    manager->error = KAFKA_ERROR_NONE;
    manager->call = (struct io_call){.run = isr_send_on_control, .back = isr_send_done};
    io_call_start(manager->options.io, io_control_shard(manager->options.io), &manager->call);
}

/* ---- time ------------------------------------------------------------------------------------------------------- */

static void isr_check_lag_later(struct alter_partition_manager *manager)
{
    int64_t interval_ms = shard_data_newest_image(manager->options.data)->config->replica_lag_time_max_ms / 2;
    if (!io_timer_running(&manager->timer))
        isr_retry_in(manager, (int)MIN(MAX(interval_ms, 1), INT32_MAX));
}

void alter_partition_watch(struct alter_partition_manager *manager)
{
    handover_watch(manager);
    isr_check_lag_later(manager);
}

static void isr_check_lag(struct io_timer *timer)
{
    struct alter_partition_manager *manager = CONTAINER_OF(timer, struct alter_partition_manager, timer);
    bool has_followers = false;
    LIST_EACH_ENTRY (struct partition, partition, shard_data_partitions(manager->options.data), _shard.link) {
        has_followers |= partition->replicas != NULL;
        if (partition->replicas != NULL && partition_isr_propose(partition, true))
            isr_enqueue(manager, partition);
    }
    isr_send_soon(manager);
    if (has_followers)
        isr_check_lag_later(manager);
}

/* ---- start and stop --------------------------------------------------------------------------------------------- */

void alter_partition_init(struct alter_partition_manager *manager, const struct alter_partition_options *options)
{
    *manager = (struct alter_partition_manager){.options = *options, .timer.fire = isr_check_lag, .hook.run = isr_send};
    list_init(&manager->wanted);
    arena_init(&manager->arena, io_mem(options->io), ARENA_BYTES);
}

void alter_partition_stop(struct alter_partition_manager *manager)
{
    manager->is_stopping = true;
    io_timer_stop(manager->options.io, &manager->timer);
    io_timer_stop(manager->options.io, &manager->handover.timer);
}

void alter_partition_fini(struct alter_partition_manager *manager)
{
    io_hook_stop(&manager->hook);
    io_timer_stop(manager->options.io, &manager->timer);
    io_timer_stop(manager->options.io, &manager->handover.timer);
    LIST_EACH (link, &manager->wanted)
        isr_dequeue(manager, CONTAINER_OF(link, struct isr_change, link));
    arena_fini(&manager->arena);
}
