/* DescribeLogDirs (KIP-113, KIP-827, KIP-1066): what lies where.
 *
 *   every data shard lists its partitions -> the connection's shard puts the lists together by directory
 *   -> every data shard frees its list -> the answer
 */
#include "core/dirs/log_dirs_cordon.h"
#include "core/log/log.h"
#include "core/dirs/log_dirs.h"
#include "core/shard/log_dir_move.h"
#include "core/wire/error.h"
#include "core/wire/messages.h"
#include "io/reactor/scatter.h"
#include "net/conn/refusals.h"
#include "net/handlers/api.h"
#include "net/handlers/cluster/describe_deleted.h"
#include "net/handlers/cluster/log_dir_path.h"
#include "net/broker/shard.h"

#include <stdlib.h>

typedef struct describe_log_dirs_response_describe_log_dirs_result dir_answer;
typedef struct describe_log_dirs_response_describe_log_dirs_topic topic_answer;
typedef struct describe_log_dirs_response_describe_log_dirs_partition partition_answer;

struct found {
    struct slice topic;
    int32_t partition;
    int dir;
    int64_t size_bytes, lag;
    int64_t bytes_in, bytes_out, bytes_in_rate; /* these and the next are 0 unless the request asks for them */
    int32_t segment_count; /* older records in remote storage count as one more */
    bool is_future; /* a copy that moves here */
};

/* One shard's list, in that shard's memory: it is made there and freed there. */
struct listing {
    struct io_call call;
    struct gather *gather;
    struct arena arena;
    struct found *items;
    int32_t count;
    bool failed;
};

struct gather {
    struct request *request;
    struct describe_log_dirs_request asked;
    struct io_scatter scatter;
    struct listing *listings; /* one per data shard, in the request's arena */
};

enum { LISTING_LIMIT = 64 << 20 };

static bool is_asked(const struct describe_log_dirs_request *asked, struct slice topic, int32_t partition)
{
    if (asked->topics.count < 0)
        return true;
    for (int32_t i = 0; i < asked->topics.count; i++) {
        if (!slice_equal(asked->topics.items[i].topic, topic))
            continue;
        for (int32_t k = 0; k < asked->topics.items[i].partitions.count; k++)
            if (asked->topics.items[i].partitions.items[k] == partition)
                return true;
    }
    return false;
}

static int dir_of(const struct log_dirs *dirs, const char *path)
{
    for (int i = 0; i < log_dirs_count(dirs); i++) {
        size_t length = strlen(log_dirs_path(dirs, i));
        if (strncmp(path, log_dirs_path(dirs, i), length) == 0 && path[length] == '/')
            return i;
    }
    return -1;
}

static void listing_free(struct io_call *call)
{
    arena_fini(&CONTAINER_OF(call, struct listing, call)->arena);
    io_call_release(call);
}

static void listing_make(struct io_call *call)
{
    struct listing *listing = CONTAINER_OF(call, struct listing, call);
    struct gather *gather = listing->gather;
    struct broker *broker = gather->request->shard->broker;
    struct list *all = shard_data_partitions(broker_shard(broker, call->io)->data);
    int32_t most = 0;
    arena_init(&listing->arena, io_mem(call->io), LISTING_LIMIT);
    LIST_EACH(link, all)
    most += 2; /* it may have a copy */
    listing->items = ARENA_ARRAY(&listing->arena, struct found, (size_t)most);
    listing->failed = listing->items == NULL;
    LIST_EACH(link, all)
    {
        const struct partition *partition = PARTITION_OF(link);
        struct slice topic = slice_from_string(partition->topic);
        if (listing->failed || partition->log == NULL || !is_asked(&gather->asked, topic, partition->index))
            continue;
        uint8_t *name = arena_copy(&listing->arena, topic.data, topic.length);
        struct partition_copy copy;
        listing->items[listing->count++] = (struct found){.topic = slice_of(name, topic.length),
                                                          .partition = partition->index,
                                                          .dir = dir_of(broker->dirs, log_directory(partition->log)),
                                                          .size_bytes = log_size_bytes(partition->log),
                                                          .lag = partition->leads ? 0 : partition->lag};
        if (gather->asked.ringmain_with_traffic) {
            struct found *found = &listing->items[listing->count - 1];
            found->bytes_in = (int64_t)partition->counts.bytes_in;
            found->bytes_out = (int64_t)partition->counts.bytes_out;
            found->bytes_in_rate = partition_counts_rate(partition->counts, io_now_ns(call->io));
            found->segment_count = log_segment_count(partition->log) +
                                   (log_start_offset(partition->log) < log_local_start_offset(partition->log));
        }
        if (partition_copy_of(partition, &copy))
            listing->items[listing->count++] = (struct found){.topic = slice_of(name, topic.length),
                                                              .partition = partition->index,
                                                              .dir = copy.dir,
                                                              .size_bytes = copy.size_bytes,
                                                              .lag = copy.lag,
                                                              .is_future = true};
        listing->failed = name == NULL;
    }
    io_call_release(call);
}

/* ---- putting it together ----------------------------------------------------------------------------------------- */

static int compare_topic_name(const void *name, const void *item)
{
    const struct image_topic *topic = *(const struct image_topic *const *)item;
    return slice_compare(*(const struct slice *)name, slice_of(topic->name, topic->name_length));
}

/* `listed` has a place for each topic of the image, which has this one. */
static topic_answer *topic_of(struct request *request, dir_answer *dir, topic_answer **listed, struct slice name,
                              int32_t most)
{
    const struct image *image = request->shard->image;
    struct image_topic **found =
        bsearch(&name, image->topics, (size_t)image->topic_count, sizeof(*image->topics), compare_topic_name);
    ASSERT(found != NULL);
    if (listed[found - image->topics] != NULL)
        return listed[found - image->topics];
    topic_answer *topic = listed[found - image->topics] = &dir->topics.items[dir->topics.count++];
    topic->name = name;
    topic->partitions.items = ARENA_ARRAY(&request->arena, partition_answer, (size_t)most);
    return topic->partitions.items == NULL ? NULL : topic;
}

static int32_t partitions_of(const struct image *image, struct slice name)
{
    const struct image_topic *topic = image_topic_by_name(image, name);
    return topic == NULL ? 0 : topic->partition_count;
}

static bool fill_dir(struct gather *gather, dir_answer *dir, int index)
{
    struct request *request = gather->request;
    const struct log_dirs *dirs = request->shard->broker->dirs;
    const struct image *image = request->shard->image;
    wire_set_defaults(&describe_log_dirs_response_describe_log_dirs_result_struct, dir);
    char buffer[FS_PATH_MAX];
    const char *path = log_dir_path_absolute(request->shard->broker, index, buffer);
    dir->log_dir = slice_from_string(arena_string(&request->arena, path, strlen(path)));
    if (slice_is_null(dir->log_dir))
        return false;
    if (log_dirs_is_offline(dirs, index)) {
        dir->error_code = KAFKA_ERROR_KAFKA_STORAGE_ERROR;
        return true;
    }
    dir->is_cordoned = log_dirs_is_cordoned(dirs, index);
    log_dirs_space(dirs, index, &dir->total_bytes, &dir->usable_bytes);
    if (log_dirs_is_exhausted(dirs, index)) /* it may lack only inodes or quota */
        dir->usable_bytes = MIN(dir->usable_bytes, 0);
    dir->topics.items = ARENA_ARRAY(&request->arena, topic_answer, (size_t)image->topic_count);
    topic_answer **listed = ARENA_ARRAY(&request->arena, topic_answer *, (size_t)image->topic_count);
    if (dir->topics.items == NULL || listed == NULL)
        return false;
    for (int s = 0; s < request->shard->broker->data_shards; s++) {
        const struct listing *listing = &gather->listings[s];
        for (int32_t i = 0; i < listing->count; i++) {
            const struct found *found = &listing->items[i];
            int32_t most = partitions_of(image, found->topic);
            if (found->dir != index || found->partition >= most)
                continue; /* elsewhere, or deleted or grown meanwhile */
            topic_answer *topic = topic_of(request, dir, listed, found->topic, most);
            if (topic == NULL)
                return false;
            topic->partitions.items[topic->partitions.count++] =
                (partition_answer){.partition_index = found->partition,
                                   .partition_size = found->size_bytes,
                                   .offset_lag = found->lag,
                                   .is_future_key = found->is_future,
                                   .ringmain_bytes_in = found->bytes_in,
                                   .ringmain_bytes_out = found->bytes_out,
                                   .ringmain_bytes_in_rate = found->bytes_in_rate,
                                   .ringmain_segment_count = found->segment_count};
        }
    }
    return true;
}

static void gather_encode(struct gather *gather)
{
    struct request *request = gather->request;
    int count = log_dirs_count(request->shard->broker->dirs);
    struct describe_log_dirs_response response;
    WIRE_DEFAULTS(describe_log_dirs_response_schema, &response);
    response.results.items = ARENA_ARRAY(&request->arena, dir_answer, (size_t)count);
    bool ok = response.results.items != NULL;
    for (int s = 0; s < request->shard->broker->data_shards; s++)
        ok &= !gather->listings[s].failed;
    for (int i = 0; ok && i < count; i++)
        ok = fill_dir(gather, &response.results.items[i], i);
    response.results.count = count;
    response.ringmain_has_traffic = gather->asked.ringmain_with_traffic;
    if (ok && !gather->asked.ringmain_with_traffic) /* the balancer would repeat a failed directory in every round */
        refusals_note(request, &response);
    if (!ok || wire_encode(request->api->response, request->header.version, &response, &request->out) != ERR_OK)
        request->out.failed = true;
}

static void gather_freed(struct io_scatter *scatter)
{
    struct request *request = CONTAINER_OF(scatter, struct gather, scatter)->request;
    if (request->out.failed)
        request_close(request);
    else
        request_done(request);
}

static void gather_call_all(struct gather *gather, void (*run)(struct io_call *call),
                            void (*done)(struct io_scatter *scatter))
{
    struct request *request = gather->request;
    io_scatter_begin(&gather->scatter, done);
    for (int i = 0; i < request->shard->broker->data_shards; i++) {
        gather->listings[i].call.run = run;
        io_scatter_call(&gather->scatter, request->io, i, &gather->listings[i].call);
    }
    io_scatter_end(&gather->scatter, request->io);
}

static void gather_listed(struct io_scatter *scatter)
{
    struct gather *gather = CONTAINER_OF(scatter, struct gather, scatter);
    gather_encode(gather);
    gather_call_all(gather, listing_free, gather_freed);
}

void handle_describe_log_dirs(struct request *request)
{
    int shards = request->shard->broker->data_shards;
    struct gather *gather = ARENA_NEW(&request->arena, struct gather);
    struct listing *listings = ARENA_ARRAY(&request->arena, struct listing, (size_t)shards);
    if (gather == NULL || listings == NULL) {
        request_close(request);
        return;
    }
    if (!request_decode(request, &gather->asked))
        return;
    if (gather->asked.ringmain_with_deleted) {
        describe_deleted_topics(request);
        return;
    }
    gather->request = request;
    gather->listings = listings;
    for (int i = 0; i < shards; i++)
        listings[i].gather = gather;
    gather_call_all(gather, listing_make, gather_listed);
}
