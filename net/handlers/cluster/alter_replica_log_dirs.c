/* AlterReplicaLogDirs (KIP-113): which log directory a partition shall lie in. The answer comes at once; the move goes
 * on behind it (core/shard/log_dir_move.h). */
#include "core/dirs/log_dirs_cordon.h"
#include "core/dirs/log_dirs.h"
#include "core/shard/log_dir_move.h"
#include "core/wire/error.h"
#include "core/wire/messages.h"
#include "net/handlers/api.h"
#include "net/handlers/cluster/log_dir_path.h"
#include "net/broker/on_partitions.h"

#include <stdio.h>
#include <stdlib.h>

typedef struct alter_replica_log_dirs_response_alter_replica_log_dir_topic_result topic_answer;
typedef struct alter_replica_log_dirs_response_alter_replica_log_dir_partition_result partition_answer;

struct move {
    struct on_partition on;
    struct slice topic, path;
    int32_t index;
    int dir;        /* of log_dirs */
    bool is_wished; /* it is not on this node, or not yet: should it come, it goes there */
    int16_t error;
};

struct wishes {
    struct io_call call;
    struct alter_log_dirs *state;
};

struct alter_log_dirs {
    struct on_partitions on;
    struct io_scatter scatter;
    struct wishes *wishes; /* by data shard */
    struct alter_replica_log_dirs_request message;
    struct move **moves; /* by topic and partition, each partition once */
    int32_t count;
};

/* ---- what is asked ------------------------------------------------------------------------------------------------
 */

static int by_partition_then_place(const void *a, const void *b)
{
    const struct move *x = *(struct move *const *)a, *y = *(struct move *const *)b;
    int order = slice_compare(x->topic, y->topic);
    if (order == 0)
        order = (x->index > y->index) - (x->index < y->index);
    return order != 0 ? order : (x > y) - (x < y); /* of one array: the order of the request */
}

static bool is_same_partition(const struct move *a, const struct move *b)
{
    return a->index == b->index && slice_equal(a->topic, b->topic);
}

static size_t count_asked(const struct alter_replica_log_dirs_request *message)
{
    size_t count = 0;
    for (int32_t d = 0; d < message->dirs.count; d++)
        for (int32_t t = 0; t < message->dirs.items[d].topics.count; t++)
            count += (size_t)message->dirs.items[d].topics.items[t].partitions.count;
    return count;
}

static int32_t list_asked(const struct alter_replica_log_dirs_request *message, struct move *moves)
{
    int32_t count = 0;
    for (int32_t d = 0; d < message->dirs.count; d++)
        for (int32_t t = 0; t < message->dirs.items[d].topics.count; t++) {
            const struct alter_replica_log_dirs_request_alter_replica_log_dir_topic *topic =
                &message->dirs.items[d].topics.items[t];
            for (int32_t i = 0; i < topic->partitions.count; i++)
                moves[count++] = (struct move){
                    .topic = topic->name, .path = message->dirs.items[d].path, .index = topic->partitions.items[i]};
        }
    return count;
}

/* A partition that is named more than once goes where it is named last. False: no memory. */
static bool collect(struct alter_log_dirs *state)
{
    struct arena *arena = &state->on.request->arena;
    size_t most = count_asked(&state->message);
    struct move *moves = ARENA_ARRAY(arena, struct move, most + 1);
    state->moves = ARENA_ARRAY(arena, struct move *, most + 1);
    if (moves == NULL || state->moves == NULL)
        return false;
    int32_t count = list_asked(&state->message, moves);
    for (int32_t i = 0; i < count; i++)
        state->moves[i] = &moves[i];
    qsort(state->moves, (size_t)count, sizeof(*state->moves), by_partition_then_place);
    for (int32_t i = 0; i < count; i++)
        if (i + 1 == count || !is_same_partition(state->moves[i], state->moves[i + 1]))
            state->moves[state->count++] = state->moves[i];
    return true;
}

/* ---- what becomes of it -------------------------------------------------------------------------------------------
 */

static int named_dir(const struct broker *broker, struct slice path)
{
    char buffer[FS_PATH_MAX];
    for (int i = 0; i < log_dirs_count(broker->dirs); i++)
        if (slice_equal_string(path, log_dirs_path(broker->dirs, i)) ||
            slice_equal_string(path, log_dir_path_absolute(broker, i, buffer)))
            return i;
    return -1;
}

/* A copy's directory is "topic-partition.<32 hex digits>-future". */
static bool has_room_for_name(const struct move *move)
{
    enum { NAME_MAX_BYTES = 255, SUFFIX_BYTES = 1 + 32 + sizeof(LOG_DIRS_FUTURE) - 1 };
    int digits = snprintf(NULL, 0, "-%d", move->index);
    return move->topic.length + (size_t)digits + SUFFIX_BYTES <= NAME_MAX_BYTES;
}

static int16_t refusal(const struct request *request, struct move *move, const struct image_topic *topic)
{
    const struct image_partition *known = topic == NULL ? NULL : image_partition_at(topic, move->index);
    const struct log_dirs *dirs = request->shard->broker->dirs;
    if (!has_room_for_name(move))
        return KAFKA_ERROR_INVALID_TOPIC_EXCEPTION;
    move->dir = named_dir(request->shard->broker, move->path);
    if (move->dir < 0)
        return KAFKA_ERROR_LOG_DIR_NOT_FOUND;
    if (log_dirs_is_offline(dirs, move->dir))
        return KAFKA_ERROR_KAFKA_STORAGE_ERROR;
    if (log_dirs_is_cordoned(dirs, move->dir))
        return KAFKA_ERROR_INVALID_REPLICA_ASSIGNMENT;
    bool is_replica = known != NULL && image_partition_has_replica(known, request->shard->broker->node_id);
    move->is_wished = !is_replica && move->index >= 0;
    return known == NULL ? KAFKA_ERROR_UNKNOWN_TOPIC_OR_PARTITION : KAFKA_ERROR_NONE;
}

static void move_run(struct on_partition *on, struct partition *partition)
{
    struct move *move = CONTAINER_OF(on, struct move, on);
    if (partition == NULL)
        move->error = KAFKA_ERROR_REPLICA_NOT_AVAILABLE;
    else
        move->error = partition_move(partition, move->dir);
    on_partition_done(on);
}

static void move_done(struct on_partitions *on)
{
    struct alter_log_dirs *state = CONTAINER_OF(on, struct alter_log_dirs, on);
    struct request *request = on->request;
    struct alter_replica_log_dirs_response response;
    WIRE_DEFAULTS(alter_replica_log_dirs_response_schema, &response);
    response.results.items = ARENA_ARRAY(&request->arena, topic_answer, (size_t)state->count + 1);
    partition_answer *answers = ARENA_ARRAY(&request->arena, partition_answer, (size_t)state->count + 1);
    if (response.results.items == NULL || answers == NULL) {
        request_close(request);
        return;
    }
    for (int32_t i = 0; i < state->count; i++) {
        const struct move *move = state->moves[i];
        if (i == 0 || !slice_equal(move->topic, state->moves[i - 1]->topic))
            response.results.items[response.results.count++] =
                (topic_answer){.topic_name = move->topic, .partitions = {.items = &answers[i]}};
        answers[i] = (partition_answer){.partition_index = move->index, .error_code = move->error};
        response.results.items[response.results.count - 1].partitions.count++;
    }
    request_answer(request, &response);
}

/* ---- partitions that are not here -------------------------------------------------------------------------------- */

/* On every data shard: which one a partition will belong to depends on the topic's id. */
static void wishes_run(struct io_call *call)
{
    const struct alter_log_dirs *state = CONTAINER_OF(call, struct wishes, call)->state;
    struct broker *broker = state->on.request->shard->broker;
    struct shard_data *data = broker_shard(broker, call->io)->data;
    for (int32_t i = 0; i < state->count; i++) {
        const struct move *move = state->moves[i];
        if (move->is_wished && !shard_data_prefer_dir(data, move->topic, move->index, move->dir))
            break; /* without memory it is made where there are the fewest, as ever */
    }
    io_call_release(call);
}

static void wishes_known(struct io_scatter *scatter)
{
    on_partitions_send(&CONTAINER_OF(scatter, struct alter_log_dirs, scatter)->on);
}

static void send_wishes(struct alter_log_dirs *state)
{
    struct request *request = state->on.request;
    io_scatter_begin(&state->scatter, wishes_known);
    for (int i = 0; i < request->shard->broker->data_shards; i++) {
        state->wishes[i] = (struct wishes){.call = {.run = wishes_run}, .state = state};
        io_scatter_call(&state->scatter, request->io, i, &state->wishes[i].call);
    }
    io_scatter_end(&state->scatter, request->io);
}

void handle_alter_replica_log_dirs(struct request *request)
{
    struct alter_log_dirs *state = REQUEST_DECODE_NEW(request, struct alter_log_dirs, message);
    if (state == NULL)
        return;
    state->on.run = move_run;
    state->on.done = move_done;
    state->wishes = ARENA_ARRAY(&request->arena, struct wishes, (size_t)request->shard->broker->data_shards);
    if (state->wishes == NULL || !on_partitions_init(&state->on, request) || !collect(state)) {
        request_close(request);
        return;
    }
    bool has_wishes = false;
    for (int32_t i = 0; i < state->count; i++) {
        struct move *move = state->moves[i];
        const struct image_topic *topic = image_topic_by_name(request->shard->image, move->topic);
        move->error = refusal(request, move, topic);
        has_wishes |= move->is_wished;
        if (move->error != KAFKA_ERROR_NONE)
            continue;
        move->on = (struct on_partition){.topic_id = topic->id, .index = move->index};
        on_partitions_add(&state->on, &move->on);
    }
    if (has_wishes)
        send_wishes(state);
    else
        on_partitions_send(&state->on);
}
