#include "net/broker/isr.h"

#include "core/partition/lead.h"
#include "core/shard/shard_data.h"
#include "core/wire/error.h"
#include "net/broker/control.h"

#define MS ((int64_t)1000000)

enum { ARENA_BYTES = 64 << 20, AGAIN_MS = 50, MEMBERS_MAX = 1024 };

struct isr_change { /* open in its partition, and to be asked for */
    struct list link;
    struct uuid topic_id;
    int32_t index;
    int32_t partition_epoch; /* in which it was opened; it ends with that */
};

struct isr_answer { /* what the control shard has read of one partition's answer */
    struct isr_change *change;
    struct uuid topic_id;
    int32_t index;
    int16_t error;
    int32_t leader_epoch, partition_epoch, isr_count, capacity;
    int32_t *isr;
};

/* ---- what to ask for -------------------------------------------------------------------------------------------- */

static void look_soon(struct isr *isr)
{
    if (!isr->is_stopping)
        io_at_turn_end(isr->shard->io, &isr->hook);
}

static void want(struct isr *isr, struct partition *partition)
{
    struct isr_change *change = MEM_NEW(io_mem(isr->shard->io), struct isr_change);
    if (change == NULL) {
        partition_isr_drop(partition); /* it is found again */
        return;
    }
    change->partition_epoch = partition->partition_epoch;
    change->topic_id = partition->topic_id;
    change->index = partition->index;
    list_push_back(&isr->wanted, &change->link);
    look_soon(isr);
}

void isr_look(struct isr *isr, struct partition *partition)
{
    if (!isr->is_stopping && partition_isr_open(partition, false))
        want(isr, partition);
}

static void forget(struct isr *isr, struct isr_change *change)
{
    list_remove(&change->link);
    MEM_DELETE(io_mem(isr->shard->io), change);
}

/* NULL: an image has decided meanwhile. Another change may be open by now, which no answer to this one may end. */
static struct partition *partition_of(const struct isr *isr, const struct isr_change *change)
{
    struct partition *partition = shard_data_find(isr->shard->data, change->topic_id, change->index);
    bool is_open = partition != NULL && partition->replicas != NULL && partition->replicas->is_changing &&
                   partition->partition_epoch == change->partition_epoch;
    return is_open ? partition : NULL;
}

typedef struct alter_partition_request_topic_data asked_topic;
typedef struct alter_partition_request_partition_data asked_partition;

static bool add_partition(struct isr *isr, struct isr_change *change, asked_topic *topic)
{
    const struct partition *partition = partition_of(isr, change);
    const struct replica *members[MEMBERS_MAX];
    struct arena *arena = &isr->arena;
    int32_t count = replicas_wanted_isr(partition->replicas, members, MEMBERS_MAX);
    struct isr_answer *answer = &isr->answers[isr->answer_count];
    asked_partition *asked = ARENA_NEW(arena, asked_partition);
    int32_t *ids = ARENA_ARRAY(arena, int32_t, (size_t)count + 1);
    struct alter_partition_request_broker_state *states =
        ARENA_ARRAY(arena, struct alter_partition_request_broker_state, (size_t)count + 1);
    *answer = (struct isr_answer){.change = change,
                                  .topic_id = partition->topic_id,
                                  .index = partition->index,
                                  .error = KAFKA_ERROR_UNKNOWN_SERVER_ERROR,
                                  .capacity = partition->replica_count,
                                  .isr = ARENA_ARRAY(arena, int32_t, (size_t)partition->replica_count + 1)};
    if (asked == NULL || ids == NULL || states == NULL || answer->isr == NULL)
        return false;
    wire_set_defaults(&alter_partition_request_partition_data_struct, asked);
    for (int32_t i = 0; i < count; i++) {
        bool is_self = members[i]->id == isr->shard->broker->node_id;
        ids[i] = members[i]->id;
        wire_set_defaults(&alter_partition_request_broker_state_struct, &states[i]);
        states[i].broker_id = members[i]->id;
        states[i].broker_epoch = is_self ? isr->shard->broker->epoch : members[i]->broker_epoch;
    }
    asked->partition_index = partition->index;
    asked->leader_epoch = partition->leader_epoch;
    asked->partition_epoch = partition->partition_epoch;
    asked->new_isr.items = ids;
    asked->new_isr.count = count;
    asked->new_isr_with_epochs.items = states;
    asked->new_isr_with_epochs.count = count;
    *topic = (asked_topic){.topic_id = partition->topic_id, .partitions = {asked, 1}};
    isr->answer_count++;
    return true;
}

/* False: nothing is to be asked for, or there is no memory now. */
static bool make_request(struct isr *isr)
{
    struct shard *shard = isr->shard;
    size_t count = 0;
    LIST_EACH(link, &isr->wanted)
    count++;
    arena_reset(&isr->arena);
    WIRE_DEFAULTS(alter_partition_request_schema, &isr->request);
    isr->request.topics.items = ARENA_ARRAY(&isr->arena, asked_topic, count + 1);
    isr->answers = ARENA_ARRAY(&isr->arena, struct isr_answer, count + 1);
    isr->answer_count = 0;
    if (isr->request.topics.items == NULL || isr->answers == NULL)
        return false;
    isr->request.broker_id = shard->broker->node_id;
    isr->request.broker_epoch = shard->broker->epoch;
    LIST_EACH(link, &isr->wanted)
    {
        struct isr_change *change = CONTAINER_OF(link, struct isr_change, link);
        if (partition_of(isr, change) == NULL)
            forget(isr, change);
        else if (!add_partition(isr, change, &isr->request.topics.items[isr->request.topics.count++]))
            return false;
    }
    return isr->answer_count > 0;
}

/* ---- over the control shard ------------------------------------------------------------------------------------- */

struct errand { /* there; its memory is that of the control shard */
    struct uplink_call uplink;
    struct isr *isr;
    struct arena arena;
};

/* Mostly it is the one behind the last, which is at *place. */
static struct isr_answer *answer_of(struct isr *isr, struct uuid topic_id, int32_t index, int *place)
{
    for (int i = 0; i < isr->answer_count; i++) {
        *place = (*place + 1) % isr->answer_count;
        struct isr_answer *answer = &isr->answers[*place];
        if (answer->index == index && uuid_equal(answer->topic_id, topic_id))
            return answer;
    }
    return NULL;
}

static void read_answer(struct isr *isr, const struct alter_partition_response *response)
{
    int place = -1;
    isr->error = response->error_code;
    for (int32_t t = 0; t < response->topics.count; t++)
        for (int32_t i = 0; i < response->topics.items[t].partitions.count; i++) {
            const struct alter_partition_response_partition_data *data = &response->topics.items[t].partitions.items[i];
            struct isr_answer *answer =
                answer_of(isr, response->topics.items[t].topic_id, data->partition_index, &place);
            if (answer == NULL)
                continue;
            answer->error = data->error_code;
            answer->leader_epoch = data->leader_epoch;
            answer->partition_epoch = data->partition_epoch;
            for (int32_t k = 0; k < data->isr.count && answer->isr_count < answer->capacity; k++)
                answer->isr[answer->isr_count++] = data->isr.items[k];
        }
}

static void answered(struct uplink_call *uplink)
{
    struct errand *errand = CONTAINER_OF(uplink, struct errand, uplink);
    struct isr *isr = errand->isr;
    struct alter_partition_response response;
    struct mem *mem = io_mem(isr->call.io);
    isr->err = uplink->err;
    if (uplink->err == ERR_OK) {
        uplink_decode(uplink, &response);
        read_answer(isr, &response);
    }
    arena_fini(&errand->arena);
    MEM_DELETE(mem, errand);
    io_call_release(&isr->call);
}

static void ask_controller(struct io_call *call)
{
    struct isr *isr = CONTAINER_OF(call, struct isr, call);
    struct control *control = broker_control(isr->shard->broker)->control;
    struct errand *errand = MEM_NEW(io_mem(call->io), struct errand);
    isr->err = ERR_NO_MEMORY;
    if (errand == NULL) {
        io_call_release(call);
        return;
    }
    errand->isr = isr;
    arena_init(&errand->arena, io_mem(call->io), ARENA_BYTES);
    errand->uplink = (struct uplink_call){
        .done = answered, .api_key = API_ALTER_PARTITION, .request = &isr->request, .arena = &errand->arena};
    uplink_ask(&control->uplink, &errand->uplink);
}

/* ---- what came of it -------------------------------------------------------------------------------------------- */

static void carry_out(struct isr *isr, const struct isr_answer *answer)
{
    struct partition *partition = partition_of(isr, answer->change);
    bool is_over = true;
    metrics_add(&isr->shard->metrics, METRIC_ISR_FAILURES, answer->error != KAFKA_ERROR_NONE);
    switch (answer->error) {
    case KAFKA_ERROR_NONE:
        if (partition != NULL)
            partition_isr_taken(partition, answer->leader_epoch, answer->partition_epoch, answer->isr,
                                answer->isr_count);
        break;
    case KAFKA_ERROR_INELIGIBLE_REPLICA:
    case KAFKA_ERROR_OPERATION_NOT_ATTEMPTED:
        if (partition != NULL)
            partition_isr_drop(partition); /* a later fetch begins anew */
        break;
    case KAFKA_ERROR_UNKNOWN_TOPIC_OR_PARTITION:
    case KAFKA_ERROR_UNKNOWN_TOPIC_ID:
    case KAFKA_ERROR_FENCED_LEADER_EPOCH:
    case KAFKA_ERROR_INVALID_UPDATE_VERSION:
    case KAFKA_ERROR_INVALID_REQUEST:
    case KAFKA_ERROR_NEW_LEADER_ELECTED:
        break; /* the image that is on its way says what is right */
    default:
        is_over = false;
    }
    if (is_over)
        forget(isr, answer->change);
}

static void ask_again_later(struct isr *isr, int ms)
{
    int64_t at_ns = io_now_ns(isr->shard->io) + ms * MS;
    if (!isr->is_stopping && (!io_timer_running(&isr->timer) || isr->timer.deadline_ns > at_ns) &&
        io_timer_start(isr->shard->io, &isr->timer, at_ns) != ERR_OK)
        MAYBE(false); /* the next fetch of a follower looks again */
}

static void back_home(struct io_call *call)
{
    struct isr *isr = CONTAINER_OF(call, struct isr, call);
    isr->is_asking = false;
    if (isr->is_stopping)
        return;
    bool is_good = isr->err == ERR_OK && isr->error == KAFKA_ERROR_NONE;
    for (int i = 0; i < isr->answer_count && is_good; i++)
        carry_out(isr, &isr->answers[i]);
    if (list_empty(&isr->wanted))
        return;
    if (is_good)
        look_soon(isr);
    else
        ask_again_later(isr, AGAIN_MS);
}

static void ask(struct io_hook *hook)
{
    struct isr *isr = CONTAINER_OF(hook, struct isr, hook);
    if (isr->is_asking || isr->is_stopping || list_empty(&isr->wanted))
        return;
    if (!make_request(isr)) {
        if (!list_empty(&isr->wanted))
            ask_again_later(isr, AGAIN_MS);
        return;
    }
    isr->is_asking = true;
    isr->error = KAFKA_ERROR_NONE;
    isr->call = (struct io_call){.run = ask_controller, .back = back_home};
    io_call_start(isr->shard->io, io_control_shard(isr->shard->io), &isr->call);
}

/* ---- time ------------------------------------------------------------------------------------------------------- */

void isr_watch(struct isr *isr)
{
    int64_t interval_ms = shard_data_newest_image(isr->shard->data)->config->replica_lag_time_max_ms / 2;
    if (!io_timer_running(&isr->timer))
        ask_again_later(isr, interval_ms < 1 ? 1 : interval_ms > INT32_MAX ? INT32_MAX : (int)interval_ms);
}

static void time_is_up(struct io_timer *timer)
{
    struct isr *isr = CONTAINER_OF(timer, struct isr, timer);
    bool has_followers = false;
    LIST_EACH(link, shard_data_partitions(isr->shard->data))
    {
        struct partition *partition = PARTITION_OF(link);
        has_followers |= partition->replicas != NULL;
        if (partition->replicas != NULL && partition_isr_open(partition, true))
            want(isr, partition);
    }
    look_soon(isr);
    if (has_followers)
        isr_watch(isr);
}

/* ---- life ------------------------------------------------------------------------------------------------------- */

void isr_init(struct isr *isr, struct shard *shard)
{
    *isr = (struct isr){.shard = shard, .timer.fire = time_is_up, .hook.run = ask};
    list_init(&isr->wanted);
    arena_init(&isr->arena, io_mem(shard->io), ARENA_BYTES);
}

bool isr_is_idle(const struct isr *isr)
{
    return !isr->is_asking;
}

void isr_stop(struct isr *isr)
{
    isr->is_stopping = true;
    io_timer_stop(isr->shard->io, &isr->timer);
}

void isr_fini(struct isr *isr)
{
    io_hook_stop(&isr->hook);
    io_timer_stop(isr->shard->io, &isr->timer);
    LIST_EACH(link, &isr->wanted)
    forget(isr, CONTAINER_OF(link, struct isr_change, link));
    arena_fini(&isr->arena);
}
