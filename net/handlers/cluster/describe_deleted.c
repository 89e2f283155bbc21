#include "net/handlers/cluster/describe_deleted.h"

#include "core/dirs/log_dirs_deleted.h"
#include "core/meta/deleted_topics.h"
#include "core/wire/messages.h"
#include "io/base/array.h"
#include "net/broker/shard.h"

enum { DESCRIBE_DELETED_ARENA_BYTES = 1 << 20 };

typedef struct describe_log_dirs_response_deleted_topic deleted_result;

struct describe_deleted {
    struct io_job job;
    struct request *request;
    const struct log_dirs *dirs;
    struct describe_log_dirs_response response;
    struct log_dirs_stamp *stamps; /* one for each topic of the response */
};

static void describe_deleted_work(struct io_job *job, struct fs *fs)
{
    struct describe_deleted *state = CONTAINER_OF(job, struct describe_deleted, job);
    for (int32_t t = 0; t < state->response.ringmain_deleted.count; t++) {
        deleted_result *topic = &state->response.ringmain_deleted.items[t];
        int32_t kept = 0;
        for (int32_t i = 0; i < topic->partitions.count; i++)
            if (log_dirs_find_kept(state->dirs, fs, topic->name, topic->partitions.items[i], state->stamps[t]) >= 0)
                topic->partitions.items[kept++] = topic->partitions.items[i];
        topic->partitions.count = kept;
    }
}

static void describe_deleted_done(struct io_job *job)
{
    struct describe_deleted *state = CONTAINER_OF(job, struct describe_deleted, job);
    request_answer(state->request, &state->response);
}

/* Lists the partitions that were in sync here. Nothing points into the image, which may be gone after the job. */
static bool describe_deleted_add(struct request *request, const struct deleted_topic *topic, deleted_result *result)
{
    struct arena scratch;
    struct deleted_partitions partitions = {.topic = topic, .arena = &scratch};
    struct image_partition partition;
    *result =
        (deleted_result){.name = slice_from_string(arena_string(&request->arena, topic->name, strlen(topic->name))),
                         .topic_id = topic->id,
                         .deleted_ms = topic->deleted_ms,
                         .until_ms = topic->until_ms,
                         .partition_count = topic->partition_count,
                         .partitions.items = ARENA_ARRAY(&request->arena, int32_t, (size_t)topic->partition_count)};
    if (request->arena.failed)
        return false;
    arena_init(&scratch, io_mem(request->io), DESCRIBE_DELETED_ARENA_BYTES);
    for (int32_t i = 0; i < topic->partition_count && deleted_partitions_next(&partitions, &partition); i++) {
        if (ids_contain(partition.isr, partition.isr_count, request->shard->broker->node_id))
            result->partitions.items[result->partitions.count++] = i;
        arena_reset(&scratch);
    }
    bool has_memory = !scratch.failed;
    arena_fini(&scratch);
    return has_memory;
}

static bool describe_deleted_list(struct describe_deleted *state)
{
    struct request *request = state->request;
    const struct image *image = request->shard->image;
    deleted_result *results = ARENA_ARRAY(&request->arena, deleted_result, (size_t)image->resource_count + 1);
    struct deleted_topic topic;
    int32_t count = 0;
    state->stamps = ARENA_ARRAY(&request->arena, struct log_dirs_stamp, (size_t)image->resource_count + 1);
    if (results == NULL || state->stamps == NULL)
        return false;
    for (int32_t at = 0; deleted_topic_next(image, &at, &topic);) {
        if (!deleted_topic_may_return(image, topic.id))
            continue;
        state->stamps[count] = (struct log_dirs_stamp){topic.files_ms, deleted_topic_key(topic.id)};
        if (!describe_deleted_add(request, &topic, &results[count++]))
            return false;
    }
    WIRE_DEFAULTS(describe_log_dirs_response_schema, &state->response);
    state->response.ringmain_has_deleted = true;
    state->response.ringmain_deleted.items = results;
    state->response.ringmain_deleted.count = count;
    return true;
}

void describe_deleted_topics(struct request *request)
{
    struct describe_deleted *state = ARENA_NEW(&request->arena, struct describe_deleted);
    if (state != NULL)
        *state = (struct describe_deleted){.job = {.work = describe_deleted_work, .done = describe_deleted_done},
                                           .request = request,
                                           .dirs = request->shard->broker->dirs};
    if (state != NULL && describe_deleted_list(state))
        io_job_start(request->io, &state->job);
    else
        request_close(request);
}
