#include "net/broker/share/dead_letters.h"

#include "core/controller/controller.h"
#include "core/wire/error.h"
#include "core/wire/text.h"
#include "io/base/backoff.h"
#include "io/base/duration.h"
#include "io/base/prefix.h"
#include "io/reactor/diag.h"
#include "net/broker/share/dead_letter_batch.h"
#include "net/broker/share/dead_letter_produce.h"
#include "net/broker/share/partition.h"

enum {
    SHARE_VERSION_DEAD_LETTERS = 2,
    ATTEMPTS_MAX = 8, /* of a shard */
    RANGES_MAX = 512,
    USUAL_BYTES = 256 << 10, /* of a read and of a batch, unless one batch or one record is larger */
    BATCH_MAX_BYTES = 16 << 20,
    BACKOFF_FIRST_MS = 20,
    BACKOFF_MAX_MS = 10000,
};

/* One batch of one share partition, which may be dropped meanwhile. */
struct attempt {
    struct share_shard *shard;
    struct share_key key;
    uint64_t serial;
    struct arena arena;
    struct io_msg begin;
    struct partition_read read;
    struct io_op op;
    struct io_job job;
    enum err build_err;
    struct dead_letter_batch batch;
    struct dead_letter_produce produce;
    struct share_dead_range ranges[RANGES_MAX];
    uint8_t group_id[];
};

static void attempt_begin(struct io_msg *msg, struct io *io);
static void attempt_find_queue(struct attempt *attempt, struct partition *log);
static void attempt_read(struct attempt *attempt, struct partition *log);
static void attempt_read_done(struct partition_read *read);
static void attempt_load(struct attempt *attempt);
static void attempt_load_done(struct io_op *op);
static void attempt_build(struct attempt *attempt, size_t capacity);
static void attempt_build_done(struct io_job *job);
static void attempt_produce_done(struct dead_letter_produce *produce);

bool dead_letters_are_enabled(const struct image *image)
{
    const struct image_feature *feature = image_feature_named(image, "share.version");
    return feature != NULL && feature->level >= SHARE_VERSION_DEAD_LETTERS;
}

/* ---- taking turns ------------------------------------------------------------------------------------------------ */

static void dead_letters_back_off(struct dead_letters *letters, struct io *io)
{
    letters->_backoff_ms = backoff_next(letters->_backoff_ms, BACKOFF_FIRST_MS, BACKOFF_MAX_MS);
    letters->_retry_at_ms = io_now_ns(io) / NS_PER_MS + letters->_backoff_ms;
}

static void dead_letters_start(struct share_shard *shard, struct share_partition *partition)
{
    struct io *io = shard->shard->io;
    struct attempt *attempt = mem_alloc_zero(io_mem(io), sizeof *attempt + partition->key.group_id.length);
    partition->dead_letters._phase = attempt == NULL ? DEAD_LETTERS_IDLE : DEAD_LETTERS_WRITING;
    if (attempt == NULL) { /* the share partition's timer is always running */
        dead_letters_back_off(&partition->dead_letters, io);
        return;
    }
    memcpy(attempt->group_id, partition->key.group_id.data, partition->key.group_id.length);
    attempt->shard = shard;
    attempt->key = partition->key;
    attempt->key.group_id.data = attempt->group_id;
    attempt->serial = partition->serial;
    attempt->begin.run = attempt_begin;
    arena_init(&attempt->arena, io_mem(io), io_mem(io)->limit);
    shard->dead_letter_attempt_count++;
    io_post(io, io_shard(io), &attempt->begin);
}

static void dead_letters_start_waiting(struct share_shard *shard)
{
    struct list *link;
    while (!shard->service->is_stopping && shard->dead_letter_attempt_count < ATTEMPTS_MAX &&
           (link = list_pop_front(&shard->dead_letter_turns)) != NULL)
        dead_letters_start(shard, CONTAINER_OF(link, struct share_partition, dead_letters._link));
}

int64_t dead_letters_schedule(struct share_shard *shard, struct share_partition *partition)
{
    struct dead_letters *letters = &partition->dead_letters;
    if (letters->_phase == DEAD_LETTERS_IDLE && io_now_ns(shard->shard->io) / NS_PER_MS >= letters->_retry_at_ms) {
        letters->_phase = DEAD_LETTERS_WAITING;
        list_push_back(&shard->dead_letter_turns, &letters->_link);
        dead_letters_start_waiting(shard);
    }
    return letters->_phase == DEAD_LETTERS_IDLE ? letters->_retry_at_ms : INT64_MAX;
}

void dead_letters_cancel(struct dead_letters *letters)
{
    if (letters->_phase == DEAD_LETTERS_WAITING)
        list_remove(&letters->_link);
}

/* ---- the ends of an attempt -------------------------------------------------------------------------------------- */

static struct io *attempt_io(const struct attempt *attempt)
{
    return attempt->shard->shard->io;
}

/* NULL: whoever loads its state next writes the dead letters. */
static struct share_partition *attempt_partition(const struct attempt *attempt)
{
    struct share_partition *partition = share_partition_find(attempt->shard, &attempt->key);
    bool is_same = partition != NULL && partition->serial == attempt->serial;
    return is_same && !attempt->shard->service->is_stopping ? partition : NULL;
}

static struct partition *attempt_log(const struct attempt *attempt)
{
    struct partition *log = shard_data_find(attempt->shard->shard->data, attempt->key.topic_id, attempt->key.partition);
    return partition_check_access(log, -1) == KAFKA_ERROR_NONE ? log : NULL;
}

static void attempt_report(const struct attempt *attempt, const struct diag_site *site, int64_t count,
                           const char *reason)
{
    char group[128], topic[256], queue[256];
    diag_say(attempt_io(attempt), site,
             "group=\"%s\" topic=%s partition=%d first_offset=%lld last_offset=%lld records=%lld queue=\"%s\" "
             "reason=\"%s\"",
             text_quotable(attempt->key.group_id, group, sizeof group),
             text_quotable(attempt->batch.topic, topic, sizeof topic), (int)attempt->key.partition,
             (long long)attempt->ranges[0].first, (long long)attempt->batch.last_offset, (long long)count,
             text_quotable(attempt->produce.topic, queue, sizeof queue), reason);
}

static void attempt_end(struct attempt *attempt)
{
    struct share_shard *shard = attempt->shard;
    struct share_partition *partition = attempt_partition(attempt);
    partition_release_read(&attempt->read);
    arena_fini(&attempt->arena);
    mem_free(io_mem(shard->shard->io), attempt, sizeof *attempt + attempt->key.group_id.length);
    shard->dead_letter_attempt_count--;
    if (partition != NULL) {
        partition->dead_letters._phase = DEAD_LETTERS_IDLE;
        share_partition_changed(partition);
    }
    dead_letters_start_waiting(shard);
}

static void attempt_retry(struct attempt *attempt, const char *reason)
{
    static const struct diag_site site = {.message = "dead letters cannot be written yet", .level = DIAG_WARN};
    struct share_partition *partition = attempt_partition(attempt);
    if (partition != NULL && partition->dead_letters._backoff_ms == BACKOFF_MAX_MS)
        attempt_report(attempt, &site, attempt->batch.count, reason);
    if (partition != NULL)
        dead_letters_back_off(&partition->dead_letters, attempt_io(attempt));
    attempt_end(attempt);
}

static void attempt_archive(struct attempt *attempt)
{
    const struct dead_letter_batch *batch = &attempt->batch;
    struct share_partition *partition = attempt_partition(attempt);
    if (partition == NULL) {
        attempt_end(attempt);
    } else if (share_window_archive(&partition->window, batch->ranges, batch->range_count, batch->last_offset)) {
        partition->dead_letters._backoff_ms = 0;
        attempt_end(attempt);
    } else {
        attempt_retry(attempt, err_text(ERR_NO_MEMORY));
    }
}

static void attempt_drop(struct attempt *attempt, const char *reason)
{
    static const struct diag_site site = {.message = "records are archived without dead letters", .level = DIAG_ERROR};
    metrics_add(&attempt->shard->shard->metrics, METRIC_DEAD_LETTERS_DROPPED, (uint64_t)attempt->batch.count);
    attempt_report(attempt, &site, attempt->batch.count, reason);
    attempt_archive(attempt);
}

/* ---- its steps --------------------------------------------------------------------------------------------------- */

static struct slice attempt_copy_name(struct attempt *attempt, struct slice name)
{
    const char *text = name.length == 0 ? "" : (const char *)name.data;
    char *copy = arena_alloc(&attempt->arena, name.length + 1);
    return copy == NULL ? SLICE_NULL : slice_of(memcpy(copy, text, name.length), name.length);
}

static void attempt_take_ranges(struct attempt *attempt, const struct share_partition *partition)
{
    struct dead_letter_batch *batch = &attempt->batch;
    struct share_dead_range *ranges = attempt->ranges;
    batch->ranges = ranges;
    batch->range_count = share_window_dead_ranges(&partition->window, ranges, RANGES_MAX);
    ASSERT(batch->range_count > 0); /* only an attempt archives them */
    if (ranges[0].first < partition->dead_letters._single_below) {
        ranges[0].last = ranges[0].first;
        batch->range_count = 1;
    }
    batch->last_offset = ranges[batch->range_count - 1].last;
    for (int32_t i = 0; i < batch->range_count; i++)
        batch->count += ranges[i].last - ranges[i].first + 1;
}

static void attempt_begin(struct io_msg *msg, struct io *io)
{
    struct attempt *attempt = CONTAINER_OF(msg, struct attempt, begin);
    struct share_partition *partition = attempt_partition(attempt);
    struct partition *log = attempt_log(attempt);
    if (partition == NULL || log == NULL) {
        attempt_retry(attempt, "the partition is offline");
        return;
    }
    struct group_config config = group_config_of(attempt->shard->shard->image, attempt->key.group_id);
    attempt->batch = (struct dead_letter_batch){.group_id = attempt->key.group_id,
                                                .topic = attempt_copy_name(attempt, slice_from_string(log->topic)),
                                                .partition = attempt->key.partition,
                                                .has_copies = config.dead_letters_have_copies};
    attempt->produce.topic = attempt_copy_name(attempt, config.dead_letter_topic);
    attempt_take_ranges(attempt, partition);
    attempt_find_queue(attempt, log);
}

/* Kafka checks this when it writes, and not when the group is configured. NULL: there is no problem. */
static const char *attempt_queue_problem(struct attempt *attempt, const struct image_topic *queue)
{
    const struct broker_config *config = attempt->shard->shard->image->config;
    struct slice name = attempt->produce.topic;
    struct slice prefix = slice_from_string(config->errors_deadletterqueue_topic_name_prefix);
    if (name.length == 0)
        return "the group no longer has errors.deadletterqueue.topic.name";
    if (prefix.length > 0 && !slice_starts_with(name, prefix))
        return "the queue's name does not begin with errors.deadletterqueue.topic.name.prefix";
    if (queue != NULL && queue->config.mirror != 0)
        return "the queue is read-only, because it is mirrored";
    if (queue != NULL)
        return queue->config.errors_deadletterqueue_group_enable
                   ? NULL
                   : "the queue does not have errors.deadletterqueue.group.enable=true";
    if (!config->errors_deadletterqueue_auto_create_topics_enable)
        return "the queue does not exist, and errors.deadletterqueue.auto.create.topics.enable is false";
    return controller_topic_name_problem(name, &attempt->arena) != NULL ? "the queue's name is not a topic name" : NULL;
}

static void attempt_create_done(struct dead_letter_produce *produce)
{
    attempt_retry(CONTAINER_OF(produce, struct attempt, produce), "the queue has not been created");
}

/* Encoding the request takes three times its size on the control shard, which may use half of the memory. */
static size_t attempt_max_bytes(const struct attempt *attempt, const struct topic_config *queue)
{
    int32_t most = MIN(queue->max_message_bytes, queue->segment_bytes);
    size_t affordable = mem_node_bytes(io_mem(attempt_io(attempt))) / 8;
    return MIN((size_t)MIN(most, BATCH_MAX_BYTES), affordable);
}

static void attempt_find_queue(struct attempt *attempt, struct partition *log)
{
    struct dead_letter_produce *produce = &attempt->produce;
    const struct image_topic *queue = image_topic_by_name(attempt->shard->shard->image, produce->topic);
    const char *problem = attempt_queue_problem(attempt, queue);
    if (attempt->arena.failed) {
        attempt_retry(attempt, err_text(ERR_NO_MEMORY));
    } else if (problem != NULL) {
        attempt_drop(attempt, problem);
    } else if (queue == NULL || queue->partition_count == 0) {
        produce->done = attempt_create_done;
        dead_letter_produce_create_topic(attempt->shard, produce);
    } else {
        produce->topic_id = queue->id;
        produce->partition = attempt->key.partition % queue->partition_count;
        produce->leader = queue->partitions[produce->partition].leader;
        attempt->batch.max_bytes = attempt_max_bytes(attempt, &queue->config);
        if (attempt->batch.has_copies)
            attempt_read(attempt, log);
        else
            attempt_build(attempt, USUAL_BYTES);
    }
}

static void attempt_read(struct attempt *attempt, struct partition *log)
{
    attempt->read = (struct partition_read){.done = attempt_read_done,
                                            .fetch_offset = attempt->ranges[0].first,
                                            .max_bytes = attempt->batch.count == 1 ? 1 : USUAL_BYTES,
                                            .current_leader_epoch = -1,
                                            .last_fetched_epoch = -1,
                                            .replica_id = -1};
    if (partition_read(log, &attempt->read))
        attempt_read_done(&attempt->read);
}

/* After a read without bytes: up to where the records are gone. At most the read's offset if it may yet succeed. */
static int64_t attempt_missing_below(const struct partition_read *read, const struct partition *log)
{
    if (read->fetch_offset < partition_log_start(log))
        return partition_log_start(log);
    if (read->fetch_offset >= partition_log_end(log)) /* after an unclean election */
        return INT64_MAX;
    if (read->error == KAFKA_ERROR_CORRUPT_MESSAGE)
        return read->fetch_offset + 1;
    return read->error == KAFKA_ERROR_NONE && !read->awaits_remote ? read->high_watermark : -1;
}

static void attempt_read_done(struct partition_read *read)
{
    struct attempt *attempt = CONTAINER_OF(read, struct attempt, read);
    const struct partition *log = attempt_log(attempt);
    if (log != NULL && read->error == KAFKA_ERROR_NONE && read->length > 0) {
        attempt_load(attempt);
        return;
    }
    attempt->batch.missing_below = log == NULL ? -1 : attempt_missing_below(read, log);
    if (attempt->batch.missing_below > read->fetch_offset)
        attempt_build(attempt, USUAL_BYTES);
    else
        attempt_retry(attempt, "the records cannot be read");
}

static void attempt_load(struct attempt *attempt)
{
    const struct partition_read *read = &attempt->read;
    uint8_t *bytes = arena_reserve(&attempt->arena, read->length);
    attempt->batch.source = slice_of(bytes, read->length);
    if (bytes == NULL) {
        attempt_retry(attempt, err_text(ERR_NO_MEMORY));
    } else if (read->file == IO_NONE) { /* from remote storage */
        memcpy(bytes, read->data, read->length);
        attempt_build(attempt, USUAL_BYTES);
    } else {
        attempt->op.done = attempt_load_done;
        io_read(attempt_io(attempt), &attempt->op, read->file, bytes, read->length, read->pos);
    }
}

static void attempt_load_done(struct io_op *op)
{
    struct attempt *attempt = CONTAINER_OF(op, struct attempt, op);
    if (op->err != ERR_OK || (size_t)op->result != attempt->batch.source.length)
        attempt_retry(attempt, "the records cannot be read");
    else
        attempt_build(attempt, USUAL_BYTES);
}

static void attempt_build_work(struct io_job *job, struct fs *fs)
{
    struct attempt *attempt = CONTAINER_OF(job, struct attempt, job);
    attempt->build_err = dead_letter_batch_build(&attempt->batch, io_job_mem(job));
}

static void attempt_build(struct attempt *attempt, size_t capacity)
{
    struct dead_letter_batch *batch = &attempt->batch;
    partition_release_read(&attempt->read);
    batch->timestamp_ms = io_wall_ms(attempt_io(attempt));
    batch->capacity = capacity;
    batch->buffer = arena_reserve(&attempt->arena, capacity);
    attempt->job = (struct io_job){.work = attempt_build_work, .done = attempt_build_done};
    if (batch->buffer == NULL)
        attempt_retry(attempt, err_text(ERR_NO_MEMORY));
    else
        io_job_start(attempt_io(attempt), &attempt->job);
}

static void attempt_build_done(struct io_job *job)
{
    struct attempt *attempt = CONTAINER_OF(job, struct attempt, job);
    if (attempt_partition(attempt) == NULL) { /* as a follower's, the log may have been truncated during the read */
        attempt_end(attempt);
    } else if (attempt->build_err == ERR_LIMIT) {
        ASSERT(attempt->batch.length > attempt->batch.capacity);
        attempt_build(attempt, attempt->batch.length);
    } else if (attempt->build_err != ERR_OK) {
        attempt_retry(attempt, err_text(attempt->build_err));
    } else {
        attempt->produce.done = attempt_produce_done;
        attempt->produce.records = slice_of(attempt->batch.buffer, attempt->batch.length);
        dead_letter_produce_start(attempt->shard, &attempt->produce);
    }
}

static void attempt_failed(struct attempt *attempt, int16_t error)
{
    struct share_partition *partition = attempt_partition(attempt);
    const char *reason = kafka_error_name(error) != NULL ? kafka_error_name(error) : "an unknown error";
    bool is_about_record = error == KAFKA_ERROR_INVALID_RECORD || error == KAFKA_ERROR_MESSAGE_TOO_LARGE ||
                           error == KAFKA_ERROR_RECORD_LIST_TOO_LARGE;
    if (partition == NULL || kafka_error_retriable(error) || error == KAFKA_ERROR_UNKNOWN_SERVER_ERROR) {
        attempt_retry(attempt, reason);
    } else if (is_about_record && attempt->batch.count > 1) {
        partition->dead_letters._single_below = attempt->batch.last_offset + 1;
        attempt_end(attempt);
    } else {
        attempt_drop(attempt, reason);
    }
}

static void attempt_produce_done(struct dead_letter_produce *produce)
{
    static const struct diag_site site = {.message = "dead letters lack their key and value", .level = DIAG_WARN};
    struct attempt *attempt = CONTAINER_OF(produce, struct attempt, produce);
    struct metrics *metrics = &attempt->shard->shard->metrics;
    const struct dead_letter_batch *batch = &attempt->batch;
    metrics_add(metrics, METRIC_DEAD_LETTER_WRITES, 1);
    if (produce->error != KAFKA_ERROR_NONE) {
        metrics_add(metrics, METRIC_DEAD_LETTER_FAILURES, 1);
        attempt_failed(attempt, produce->error);
        return;
    }
    metrics_add(metrics, METRIC_DEAD_LETTERS, (uint64_t)batch->count);
    metrics_add(metrics, METRIC_DEAD_LETTERS_UNCOPIED, (uint64_t)batch->uncopied_count);
    if (batch->uncopied_count > 0)
        attempt_report(attempt, &site, batch->uncopied_count,
                       "the records are not in the log, are unreadable, or are too large for the queue");
    attempt_archive(attempt);
}
