#include "replication/cluster/replica_dirs.h"

#include "core/controller/controller.h"
#include "core/controller/directories.h"
#include "core/dirs/log_dirs.h"
#include "core/partition/context.h"
#include "core/partition/repair.h"
#include "core/shard/shard_data.h"
#include "io/base/array.h"
#include "io/base/coverage_mark.h"
#include "io/base/duration.h"
#include "replication/cluster/lifecycle.h"

enum { REPLICAS_MAX = 2250 /* Kafka's, of one request */, REPLICA_ARENA_BYTES = 64 << 20, REPLICA_RETRY_MS = 1000 };

struct replica_place {
    struct uuid topic_id;
    int32_t index;
    int32_t dir; /* the number of directories: the replica is lost */
};

/* What one shard has found; in its memory. */
struct replica_list {
    struct io_call call;
    struct replica_dirs *dirs;
    struct replica_place *items; /* REPLICAS_MAX of them; NULL: nothing */
    int32_t count;
    bool lacks_memory;
    bool is_single_node;
};

static void replica_dirs_listed(struct io_scatter *scatter);

/* ---- data shards ------------------------------------------------------------------------------------------------- */

/* The image names another directory. A broker with one directory need not report a replica that has none yet. */
static bool replica_dirs_is_elsewhere(const struct cluster_node *node, const struct image_partition *known, int dir)
{
    struct uuid recorded = controller_directory_of(known, node->id);
    if (uuid_is_zero(recorded) && log_dirs_count(node->dirs) == 1)
        return false;
    return !uuid_equal(recorded, log_dirs_id(node->dirs, dir));
}

static int replica_dirs_count_online(const struct log_dirs *dirs)
{
    int count = 0;
    for (int i = 0; i < log_dirs_count(dirs); i++)
        count += !log_dirs_is_offline(dirs, i);
    return count;
}

/* The replica cannot serve, although its log directory is online: it has withdrawn for a repair, its log cannot be
 * used, or its own directory is missing. The last must be recorded, because the next start will find no trace of it. */
static bool replica_dirs_is_lost(const struct cluster_node *node, const struct image_partition *known,
                                 const struct partition *partition)
{
    /* On a broker without tiered storage a tiered replica is offline but not gone. It counts as lost only to pass the
     * leadership to another replica. */
    bool is_kept_offline = partition->config->remote_storage_enable && partition->_context->remote == NULL;
    if (is_kept_offline && (known->leader != node->id || known->isr_count < 2))
        return false;
    if (partition->state != PARTITION_OFFLINE)
        return repair_is_withdrawn(partition);
    if (partition->_dir >= 0)
        return !log_dirs_is_offline(node->dirs, partition->_dir);
    /* The broker is about to be fenced, and its next start would not create the log of a lost replica. */
    if (!partition->_shard.is_missing && replica_dirs_count_online(node->dirs) == 0)
        return false;
    /* It may be in a directory that is offline. Even so, an only replica must not remain the leader without a log. */
    return !log_dirs_lack_some(node->dirs) || (known->replica_count == 1 && known->leader == node->id);
}

/* The directory to report, as in struct replica_place; -1: the controller has nothing to change. A report of an offline
 * directory is repeated while the replica is in the ISR, to which a leader of Apache Kafka may have added it again. */
static int replica_dirs_to_report(const struct cluster_node *node, const struct image *image,
                                  const struct image_partition *known, const struct partition *partition)
{
    bool is_in_sync = known->leader >= 0 && ids_contain(known->isr, known->isr_count, node->id);
    if (replica_dirs_is_lost(node, known, partition)) {
        bool is_recorded = uuid_equal(controller_directory_of(known, node->id), CONTROLLER_DIRECTORY_LOST);
        /* A missing log is fetched again only outside the ELR, and a report without a leader has left it there. */
        bool must_leave_elr =
            partition->_shard.is_missing && known->leader >= 0 && ids_contain(known->elr, known->elr_count, node->id);
        if (is_recorded && !is_in_sync && must_leave_elr)
            COVERAGE_MARK(missing_replica_reported_again_to_leave_elr);
        return is_recorded && !is_in_sync && !must_leave_elr ? -1 : log_dirs_count(node->dirs);
    }
    if (partition->log == NULL)
        return -1;
    bool has_failed = log_dirs_is_offline(node->dirs, partition->_dir) &&
                      !controller_replica_is_online(image_broker_by_id(image, node->id), known);
    return replica_dirs_is_elsewhere(node, known, partition->_dir) || (has_failed && is_in_sync) ? partition->_dir : -1;
}

/* Like replica_dirs_to_report, for a single node. It reports only what takes the leader from an offline replica. */
static int replica_dirs_to_report_alone(const struct cluster_node *node, const struct image_partition *known,
                                        const struct partition *partition)
{
    const struct log_dirs *dirs = node->dirs;
    struct uuid recorded = controller_directory_of(known, node->id);
    int lost = log_dirs_count(dirs), online_count = replica_dirs_count_online(dirs);
    if (known->leader != node->id || partition->_dir < 0)
        return -1;
    bool is_affected = false; /* the record can be out of date, from a time with a controller listener */
    for (int i = 0; i < log_dirs_count(dirs); i++) {
        bool is_recorded = !uuid_is_zero(recorded) && uuid_equal(recorded, log_dirs_id(dirs, i));
        is_affected |= log_dirs_is_offline(dirs, i) && (i == partition->_dir || is_recorded);
    }
    if (is_affected && online_count > 0) /* the metadata cannot record the failure of the last directory */
        return replica_dirs_is_elsewhere(node, known, partition->_dir) ? partition->_dir : -1;
    if (partition->state != PARTITION_OFFLINE || (online_count > 0 && !replica_dirs_is_lost(node, known, partition)))
        return -1;
    /* No start creates the log of a lost replica, so its creation must be durable. */
    bool exists = log_dirs_has(dirs, slice_from_string(partition->topic), partition->index, partition->topic_id) ||
                  (partition->log != NULL && log_durable_offset(partition->log) > 0);
    return exists ? lost : -1;
}

static void replica_list_build(struct io_call *call)
{
    struct replica_list *list = CONTAINER_OF(call, struct replica_list, call);
    const struct cluster_node *node = list->dirs->channel->node;
    struct shard_data *data = node->shards[io_shard(call->io)];
    const struct image *image = shard_data_newest_image(data);
    LIST_EACH_ENTRY (const struct partition, partition, shard_data_partitions(data), _shard.link) {
        const struct image_topic *topic = image_topic_by_id(image, partition->topic_id);
        const struct image_partition *known = topic == NULL ? NULL : image_partition_at(topic, partition->index);
        int dir = known == NULL          ? -1
                  : list->is_single_node ? replica_dirs_to_report_alone(node, known, partition)
                                         : replica_dirs_to_report(node, image, known, partition);
        if (dir < 0 || list->count == REPLICAS_MAX)
            continue;
        if (list->items == NULL)
            list->items = mem_alloc(io_mem(call->io), REPLICAS_MAX * sizeof *list->items);
        list->lacks_memory = list->items == NULL;
        if (list->lacks_memory)
            break;
        list->items[list->count++] =
            (struct replica_place){.topic_id = topic->id, .index = partition->index, .dir = dir};
    }
    io_call_release(call);
}

static void replica_list_free(struct io_call *call)
{
    struct replica_list *list = CONTAINER_OF(call, struct replica_list, call);
    if (list->items != NULL)
        mem_free(io_mem(call->io), list->items, REPLICAS_MAX * sizeof *list->items);
    io_call_release(call);
}

/* ---- control shard ----------------------------------------------------------------------------------------------- */

static void replica_dirs_call_all(struct replica_dirs *dirs, void (*run)(struct io_call *call),
                                  void (*done)(struct io_scatter *scatter))
{
    struct io *io = dirs->channel->node->io;
    io_scatter_begin(&dirs->_scatter, done);
    for (int i = 0; i < dirs->channel->node->shard_count; i++) {
        dirs->_lists[i].call = (struct io_call){.run = run};
        io_scatter_call(&dirs->_scatter, io, i, &dirs->_lists[i].call);
    }
    io_scatter_end(&dirs->_scatter, io);
}

static void replica_dirs_retry(struct io_timer *timer)
{
    replica_dirs_check(CONTAINER_OF(timer, struct replica_dirs, _retry));
}

static void replica_dirs_retry_later(struct replica_dirs *dirs)
{
    struct io *io = dirs->channel->node->io;
    dirs->_retry.fire = replica_dirs_retry;
    if (!dirs->channel->is_stopping &&
        io_timer_start(io, &dirs->_retry, io_now_ns(io) + REPLICA_RETRY_MS * NS_PER_MS) != ERR_OK)
        MAYBE(false); /* the next image retries */
}

void replica_dirs_stop(struct replica_dirs *dirs)
{
    io_timer_stop(dirs->channel->node->io, &dirs->_retry);
}

static uint64_t replica_dirs_offline(const struct log_dirs *dirs)
{
    uint64_t offline = 0;
    for (int i = 0; i < log_dirs_count(dirs); i++)
        offline |= log_dirs_is_offline(dirs, i) ? log_dirs_bit(i) : 0;
    return offline;
}

static bool replica_dirs_has_lost_metadata(const struct log_dirs *dirs)
{
    for (int i = 0; i < log_dirs_count(dirs); i++)
        if (log_dirs_is_offline(dirs, i) && uuid_equal(log_dirs_id(dirs, i), log_dirs_metadata_id(dirs)))
            return true;
    return false;
}

void replica_dirs_check(struct replica_dirs *dirs)
{
    const struct cluster_node *node = dirs->channel->node;
    bool is_single_node = !dirs->lifecycle->_has_others;
    if (dirs->lifecycle->state != LIFECYCLE_SERVING ||
        (is_single_node && (dirs->channel->is_stopping || replica_dirs_has_lost_metadata(node->dirs))) ||
        !image_supports(metadata_current(node->metadata), METADATA_VERSION_DIRECTORIES))
        return;
    dirs->_is_wanted = dirs->_lists != NULL;
    if (dirs->_is_wanted)
        return;
    dirs->_lists = mem_alloc_zero(io_mem(node->io), (size_t)node->shard_count * sizeof *dirs->_lists);
    if (dirs->_lists == NULL) {
        replica_dirs_retry_later(dirs);
        return;
    }
    for (int i = 0; i < node->shard_count; i++)
        dirs->_lists[i] = (struct replica_list){.dirs = dirs, .is_single_node = is_single_node};
    dirs->_failed_dirs = is_single_node ? replica_dirs_offline(node->dirs) : 0;
    arena_init(&dirs->_arena, io_mem(node->io), REPLICA_ARENA_BYTES);
    replica_dirs_call_all(dirs, replica_list_build, replica_dirs_listed);
}

bool replica_dirs_is_idle(const struct replica_dirs *dirs)
{
    return dirs->_lists == NULL;
}

static void replica_dirs_end(struct replica_dirs *dirs)
{
    const struct cluster_node *node = dirs->channel->node;
    mem_free(io_mem(node->io), dirs->_lists, (size_t)node->shard_count * sizeof *dirs->_lists);
    dirs->_lists = NULL;
    arena_fini(&dirs->_arena);
    if (dirs->_is_wanted)
        replica_dirs_check(dirs);
}

static bool replica_dirs_were_accepted(const struct channel_call *call)
{
    struct assign_replicas_to_dirs_response response;
    if (call->err != ERR_OK)
        return false;
    channel_call_decode(call, &response);
    for (int32_t d = 0; d < response.directories.count; d++) {
        const struct assign_replicas_to_dirs_response_directory_data *directory = &response.directories.items[d];
        for (int32_t t = 0; t < directory->topics.count; t++)
            for (int32_t p = 0; p < directory->topics.items[t].partitions.count; p++)
                if (directory->topics.items[t].partitions.items[p].error_code != KAFKA_ERROR_NONE)
                    return false;
    }
    return response.error_code == KAFKA_ERROR_NONE;
}

/* Success shows in the next image, which is checked like any other. */
static void replica_dirs_responded(struct channel_call *call)
{
    struct replica_dirs *dirs = CONTAINER_OF(call, struct replica_dirs, _call);
    if (!replica_dirs_were_accepted(call))
        replica_dirs_retry_later(dirs);
    replica_dirs_end(dirs);
}

static bool replica_dirs_add_place(struct replica_dirs *dirs, const struct replica_place *place)
{
    ASSERT(place->dir < dirs->_request.directories.count);
    struct assign_replicas_to_dirs_request_directory_data *directory = &dirs->_request.directories.items[place->dir];
    struct assign_replicas_to_dirs_request_partition_data *partition =
        ARENA_NEW(&dirs->_arena, struct assign_replicas_to_dirs_request_partition_data);
    if (directory->topics.items == NULL)
        directory->topics.items =
            ARENA_ARRAY(&dirs->_arena, struct assign_replicas_to_dirs_request_topic_data, REPLICAS_MAX);
    if (partition == NULL || directory->topics.items == NULL)
        return false;
    partition->partition_index = place->index;
    directory->topics.items[directory->topics.count++] =
        (struct assign_replicas_to_dirs_request_topic_data){.topic_id = place->topic_id, .partitions = {partition, 1}};
    return true;
}

/* The number of replicas in the request; 0: nothing to report, or no memory. */
static int32_t replica_dirs_build_request(struct replica_dirs *dirs)
{
    const struct cluster_node *node = dirs->channel->node;
    struct assign_replicas_to_dirs_request *request = &dirs->_request;
    int32_t count = 0;
    WIRE_DEFAULTS(assign_replicas_to_dirs_request_schema, request);
    request->broker_id = node->id;
    request->broker_epoch = dirs->lifecycle->epoch;
    request->directories.count = log_dirs_count(node->dirs) + 1;
    request->directories.items = ARENA_ARRAY(&dirs->_arena, struct assign_replicas_to_dirs_request_directory_data,
                                             (size_t)request->directories.count);
    if (request->directories.items == NULL)
        return 0;
    for (int i = 0; i < request->directories.count; i++)
        request->directories.items[i].id =
            i < log_dirs_count(node->dirs) ? log_dirs_id(node->dirs, i) : CONTROLLER_DIRECTORY_LOST;
    for (int s = 0; s < node->shard_count; s++)
        for (int32_t i = 0; i < dirs->_lists[s].count && count < REPLICAS_MAX; i++, count++)
            if (!replica_dirs_add_place(dirs, &dirs->_lists[s].items[i]))
                return 0;
    return count;
}

static void replica_dirs_record_failure_done(struct metadata_change *change)
{
    struct replica_dirs *dirs = CONTAINER_OF(change, struct replica_dirs, _change);
    if (change->err != ERR_OK)
        replica_dirs_retry_later(dirs);
    replica_dirs_end(dirs);
}

/* Does for a single node what a heartbeat does in a cluster. The replicas must be assigned first, because from now on
 * only they tell a start that the node had this directory. True: replica_dirs_record_failure_done follows. */
static bool replica_dirs_record_failure(struct replica_dirs *dirs)
{
    const struct cluster_node *node = dirs->channel->node;
    struct controller controller = {.image = metadata_latest(node->metadata), .arena = &dirs->_arena};
    const struct image_broker *broker = image_broker_by_id(controller.image, node->id);
    struct uuid failed[LOG_DIRS_MAX];
    int32_t count = 0;
    for (int i = 0; i < log_dirs_count(node->dirs); i++)
        if ((dirs->_failed_dirs & log_dirs_bit(i)) != 0)
            failed[count++] = log_dirs_id(node->dirs, i);
    if (count == 0 || broker == NULL || dirs->channel->is_stopping)
        return false;
    enum err err = controller_lose_directories(&controller, broker, failed, count);
    if (err == ERR_OK && controller.records.count == 0)
        return false;
    dirs->_change = (struct metadata_change){.done = replica_dirs_record_failure_done,
                                             .records = controller.records.items,
                                             .count = controller.records.count};
    if (err == ERR_OK && metadata_is_active(node->metadata) && !metadata_is_in_transaction(node->metadata) &&
        metadata_change(node->metadata, &dirs->_change) == ERR_OK)
        return true;
    replica_dirs_retry_later(dirs);
    return false;
}

static void replica_dirs_freed(struct io_scatter *scatter)
{
    struct replica_dirs *dirs = CONTAINER_OF(scatter, struct replica_dirs, _scatter);
    if (dirs->_request.directories.count == 0) {
        if (!replica_dirs_record_failure(dirs))
            replica_dirs_end(dirs);
        return;
    }
    dirs->_call = (struct channel_call){.done = replica_dirs_responded,
                                        .api_key = API_ASSIGN_REPLICAS_TO_DIRS,
                                        .request = &dirs->_request,
                                        .arena = &dirs->_arena};
    controller_channel_send(dirs->channel, &dirs->_call);
}

static void replica_dirs_listed(struct io_scatter *scatter)
{
    struct replica_dirs *dirs = CONTAINER_OF(scatter, struct replica_dirs, _scatter);
    if (replica_dirs_build_request(dirs) == 0)
        dirs->_request.directories.count = 0;
    bool lacks_memory = dirs->_arena.failed;
    for (int i = 0; i < dirs->channel->node->shard_count; i++)
        lacks_memory |= dirs->_lists[i].lacks_memory;
    if (lacks_memory) {
        dirs->_failed_dirs = 0;
        replica_dirs_retry_later(dirs);
    }
    replica_dirs_call_all(dirs, replica_list_free, replica_dirs_freed);
}

/* ---- a partition has moved --------------------------------------------------------------------------------------- */

static void replica_dirs_notice_returned(struct io_msg *msg, struct io *io)
{
    struct replica_dirs_notice *notice = CONTAINER_OF(msg, struct replica_dirs_notice, _msg);
    notice->_is_posted = false;
    if (notice->_is_repeated)
        replica_dirs_moved(notice, io);
}

static void replica_dirs_notice_arrived(struct io_msg *msg, struct io *io)
{
    const struct replica_dirs_notice *notice = CONTAINER_OF(msg, struct replica_dirs_notice, _msg);
    replica_dirs_check(notice->dirs);
    msg->run = replica_dirs_notice_returned;
    io_post(io, notice->_shard, msg);
}

void replica_dirs_moved(struct replica_dirs_notice *notice, struct io *io)
{
    notice->_is_repeated = notice->_is_posted;
    if (notice->_is_posted)
        return;
    notice->_is_posted = true;
    notice->_shard = io_shard(io);
    notice->_msg.run = replica_dirs_notice_arrived;
    io_post(io, io_control_shard(io), &notice->_msg);
}
