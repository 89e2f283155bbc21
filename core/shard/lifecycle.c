/* The lifecycle of a partition on its shard: created or recovered, updated from each metadata image, deleted.
 * Directories are created, renamed and removed by jobs. The log is opened on the event loop. */
#include "core/meta/deleted_topics.h"
#include "core/partition/leader/mirror_lag.h"
#include "core/shard/replica_problems.h"
#include "core/tier/catalog/record.h"
#include "core/controller/controller.h"
#include "core/dirs/log_dirs_near.h"
#include "core/dirs/log_dirs_watch.h"
#include "core/log/log_stall.h"
#include "core/log/log_versions.h"
#include "core/log/recovery/log_incomplete.h"
#include "core/log/recovery/log_listed.h"
#include "core/partition/leader/stalled_disk.h"
#include "core/partition/remote_log.h"
#include "core/shard/internal.h"
#include "core/shard/missing_logs.h"
#include "core/wire/error.h"
#include "io/base/array.h"
#include "io/reactor/diag.h"

static struct slice topic_of(const struct partition *partition)
{
    return slice_from_string(partition->topic);
}

static uint64_t key_hash(struct uuid topic_id, int32_t index)
{
    return hash_bytes(topic_id.bytes, sizeof(topic_id.bytes), (uint32_t)index);
}

struct partition_key {
    struct uuid topic_id;
    int32_t index;
};

static bool key_equal(const void *value, const void *key)
{
    const struct partition *partition = value;
    const struct partition_key *wanted = key;
    return partition->index == wanted->index && uuid_equal(partition->topic_id, wanted->topic_id);
}

struct partition *shard_data_find(struct shard_data *data, struct uuid topic_id, int32_t index)
{
    struct partition_key key = {topic_id, index};
    return map_find(&data->partitions, key_hash(topic_id, index), key_equal, &key);
}

bool shard_unmap_partition(struct shard_data *data, struct partition *partition)
{
    struct partition_key key = {partition->topic_id, partition->index};
    return map_remove(&data->partitions, key_hash(key.topic_id, key.index), key_equal, &key) != NULL;
}

/* ---- opening ----------------------------------------------------------------------------------------------------- */

struct replay {
    struct log_observer observer;
    struct shard_data *data;
    struct partition *partition;
    struct producer_replay_limit limit;
    enum err err;
};

static bool replay_batch(struct log_observer *observer, const struct batch_header *header, struct slice bytes,
                         struct log_aborted *aborted)
{
    struct replay *replay = CONTAINER_OF(observer, struct replay, observer);
    struct producer_state *producers = &replay->partition->producers;
    int64_t now_ms = io_wall_ms(replay->data->io);
    bool is_aborted;
    if (header->attributes & BATCH_CONTROL)
        log_versions_report_control(replay->data->io, replay->partition->topic, replay->partition->index, header,
                                    bytes);
    producer_state_limit_replay(producers, &replay->limit, header->base_offset, now_ms,
                                replay->data->context.config->producer_id_expiration_ms);
    size_t known = producers->entries.count;
    enum err err = producer_txn_replay(producers, header, bytes, now_ms, &is_aborted, aborted);
    if (err != ERR_OK)
        replay->err = err;
    producer_budget_add(replay->partition, producers->entries.count - known);
    return is_aborted;
}

/* all: producers and the aborted index are made anew from the batches. */
static enum err open_with_replay(struct shard_data *data, struct partition *partition, struct log_options *options,
                                 struct listing *listing, bool all)
{
    struct replay replay = {.observer = {.batch = replay_batch}, .data = data, .partition = partition};
    options->observer = &replay.observer;
    /* After a clean stop without a snapshot there is nothing to begin with. */
    enum err err = ERR_OK;
    if (!options->clean || all)
        err = snapshot_load(partition, listing, all ? -1 : options->recovery_point, &options->replay_from);
    if (err == ERR_OK)
        err = log_open_listed(data->io, listing, options, &partition->log);
    options->observer = NULL;
    if (err == ERR_OK && replay.err != ERR_OK) {
        log_close(partition->log);
        partition->log = NULL;
        err = replay.err;
    }
    if (err == ERR_OK && log_start_offset(partition->log) > options->replay_from)
        (void)producer_state_forget_below(&partition->producers, log_start_offset(partition->log));
    return err;
}

/* A description: bytes of the log's part i32, that part, then the producers'. */
static bool split_description(struct slice description, struct slice *log, struct slice *producers)
{
    if (description.length < 4 || get_u32(description.data) > description.length - 4)
        return false;
    size_t length = get_u32(description.data);
    *log = slice_of(description.data + 4, length);
    *producers = slice_of(description.data + 4 + length, description.length - 4 - length);
    return true;
}

void shard_describe_partition(struct shard_data *data, const struct partition *partition)
{
    struct buffer *text = &data->report.manifest;
    size_t begin = text->length;
    static const uint8_t lengths[8] = {0};
    if (partition->log == NULL)
        return;
    buffer_append(text, slice_of(lengths, sizeof(lengths)));
    bool described = partition->state == PARTITION_ONLINE && log_describe(partition->log, text);
    size_t log_end = text->length;
    described = described && snapshot_describe(partition, text);
    if (text->failed) /* the next start looks into every directory */
        return;
    if (!described)
        text->length = begin + 4;
    put_u32(text->data + begin, (uint32_t)(text->length - begin - 4));
    if (described)
        put_u32(text->data + begin + 4, (uint32_t)(log_end - begin - 8));
}

/* ERR_CORRUPT: it has to be looked at. */
static enum err open_described(struct shard_data *data, struct partition *partition, struct log_options options,
                               struct slice producers)
{
    options.description = options.former_description;
    enum err err = log_open(data->io, io_fs(data->io), &options, &partition->log);
    if (err != ERR_OK)
        return err;
    err = snapshot_take(partition, producers);
    if (err != ERR_OK) {
        log_close(partition->log);
        partition->log = NULL;
    }
    return err;
}

static enum err open_listed(struct shard_data *data, struct partition *partition, struct log_options *options,
                            struct listing *listing)
{
    enum err err = log_check_txn_indexes(listing, -1);
    if (err == ERR_CORRUPT && (err = log_versions_check(data->io, listing, FILE_TXN_INDEX)) == ERR_OK)
        err = options->clean ? ERR_CORRUPT : log_check_txn_indexes(listing, options->recovery_point);
    if (err == ERR_OK)
        err = log_check_unindexed(listing, options->clean ? INT64_MAX : options->recovery_point);
    if (err != ERR_OK && err != ERR_CORRUPT)
        return err;
    if (!options->clean || err == ERR_CORRUPT)
        return open_with_replay(data, partition, options, listing, err == ERR_CORRUPT);
    err = log_open_listed(data->io, listing, options, &partition->log);
    if (err != ERR_OK || log_end_offset(partition->log) == 0 ||
        (err = snapshot_load_clean(partition, listing)) == ERR_OK)
        return err;
    log_close(partition->log);
    partition->log = NULL;
    listing_fini(listing); /* the first attempt may have added a segment */
    return err == ERR_NOT_FOUND ? open_with_replay(data, partition, options, listing, false) : err;
}

static enum err open_log(struct shard_data *data, struct partition *partition, const char *path,
                         const struct log_dirs_place *place)
{
    struct log_options options = {.directory = path,
                                  .topic_id = partition->topic_id,
                                  .partition = partition->index,
                                  .journal = data->context.journals[partition->_dir],
                                  .recovery_point = place->recovery_point,
                                  .lacks_recovery_point = place->lacks_recovery_point,
                                  .flushed_offset = place->flushed_offset,
                                  .replayed_offset = place->replayed_offset,
                                  .start_offset = place->start_offset,
                                  .cleaned_offset = place->cleaned_offset,
                                  .knows_start = place->knows_start,
                                  .has_replicas = partition->replica_count > 1,
                                  .clean = place->clean,
                                  .flushed = place->flushed,
                                  .config = partition->config,
                                  .budget = &data->budget,
                                  .appended_bytes = &data->context.appended_bytes[partition->_dir]};
    enum err err = place->exists ? ERR_OK : log_open(data->io, io_fs(data->io), &options, &partition->log);
    partition->_snapshots.are_known = !place->exists && (err != ERR_OK || log_size_bytes(partition->log) == 0);
    if (partition->_snapshots.are_known)
        return err;
    if (!place->exists) { /* an operator has put segments there before creating the topic */
        log_close(partition->log);
        partition->log = NULL;
    }
    struct slice producers;
    bool is_described = split_description(place->description, &options.former_description, &producers);
    if (is_described && options.former_description.length > 0 && place->clean) {
        enum err described = open_described(data, partition, options, producers);
        if (described != ERR_CORRUPT || (described = startup_check_topic_id(partition, path)) != ERR_OK)
            return described;
    }
    if (is_described && !place->clean) /* its directory has changed since the shutdown */
        log_mark_short_txn_index(io_fs(data->io), path, options.former_description);
    struct listing listing = {.fs = io_fs(data->io), .mem = data->mem, .directory = path};
    err = listing_read(&listing);
    if (err == ERR_OK || err == ERR_NOT_FOUND)
        err = open_listed(data, partition, &options, &listing);
    listing_fini(&listing);
    return err;
}

/* With one replica all that is there was committed; else what is known to have been, until the others tell. */
static int64_t first_watermark(const struct partition *partition)
{
    int64_t start = log_local_start_offset(partition->log), end = log_end_offset(partition->log);
    if (partition->replica_count <= 1)
        return end;
    int64_t kept = MIN(partition->_checkpoint.high_watermark, end);
    return MAX(kept, start);
}

static void come_online(struct partition *partition, struct shard_data_apply *apply, enum err err)
{
    if (err == ERR_NO_SPACE)
        log_dirs_note_no_space(partition->_context->dirs, partition->_dir);
    shard_of(partition)->budget.lacks_descriptors |= err == ERR_NO_DESCRIPTOR;
    if (err_is_shortage(err)) { /* tried again when there may be some */
        DIAG(partition->_context->io, DIAG_WARN, "cannot open the log of a partition; retrying",
             "topic=%s partition=%d reason=\"%s\"", partition->topic, partition->index, err_text(err));
        log_dirs_hold(partition->_context->dirs, topic_of(partition), partition->index, partition->topic_id);
        partition->_context->must_retry = true;
        apply->failed_count++;
        return;
    }
    partition->_shard.is_missing = err == ERR_NOT_FOUND && partition->_dir < 0;
    if (err == ERR_NOT_FOUND) {
        missing_logs_report(partition);
        partition->state = PARTITION_OFFLINE;
        apply->failed_count++;
        return;
    }
    replica_problems_note_unopened(partition, err);
    if (err != ERR_OK) {
        DIAG(partition->_context->io, DIAG_ERROR, "a replica is offline because its log cannot be opened",
             "topic=%s partition=%d error=\"%s\"", partition->topic, partition->index,
             err == ERR_EXISTS ? "its name is taken, for example on a file system that ignores case" :
             err == ERR_SEALED ? "its log directory is offline" : err_text(err));
        partition->state = PARTITION_OFFLINE;
        apply->failed_count++;
        return;
    }
    partition->_listener = (struct log_listener){.moved = partition_log_moved, .damaged = partition_log_corrupt};
    log_listen(partition->log, &partition->_listener);
    log_set_drive(partition->log, write_queue_drive(partition));
    startup_check_log(partition);
    partition->high_watermark = first_watermark(partition);
    partition->state = PARTITION_ONLINE;
    apply->opened_count++;
    deleted_logs_find_transactions(partition, apply->image);
    if (shard_of(partition)->image == NULL || partition->partition_epoch > 0) /* otherwise it has just been created */
        remote_log_hold_back(partition);
    partition_take_role(partition);
    move_resume(partition);
}

void shard_free_task(struct shard_data *data, struct partition_task *task)
{
    mem_free_string(data->mem, task->path);
    mem_free_string(data->mem, task->newest);
    mem_free(data->mem, task->retired, FS_PATH_MAX);
    MEM_DELETE(data->mem, task);
}

/* NULL: no memory. For a directory that goes there is room for its new name. */
static struct partition_task *task_new(struct shard_data *data, const char *path, bool goes)
{
    struct partition_task *task = MEM_NEW(data->mem, struct partition_task);
    if (task == NULL)
        return NULL;
    *task = (struct partition_task){.random = {io_random(data->io), io_random(data->io)}};
    task->path = mem_copy_string(data->mem, path, strlen(path));
    task->retired = goes ? mem_alloc(data->mem, FS_PATH_MAX) : NULL;
    if (task->path != NULL && (!goes || task->retired != NULL))
        return task;
    shard_free_task(data, task);
    return NULL;
}

/* Another topic's directory in the way was found at the start, or the partition's own could not be removed when it
 * left. Its topic may have been deleted just before a crash, or a bit of its partition.metadata may have flipped: it is
 * put aside, not removed. */
static void create_work(struct io_job *job, struct fs *fs)
{
    struct partition_task *task = CONTAINER_OF(job, struct partition_task, job);
    char stray[FS_PATH_MAX] = "";
    task->err = ERR_OK;
    log_dirs_begin_io(task->partition->_context->dirs, task->partition->_dir);
    if (task->put_aside)
        task->err = log_dirs_put_aside(fs, task->path, task->random, stray);
    task->is_name_free = task->err == ERR_OK;
    task->put_aside = task->put_aside && stray[0] != '\0';
    if (task->err == ERR_OK)
        task->err = create_dirs_prepare(fs, task->partition, task->path);
    if (task->err == ERR_OK && task->is_newest)
        task->err = log_dirs_mark_newest(fs, task->path, NULL, task->wall_ms);
    log_dirs_end_io(task->partition->_context->dirs, task->partition->_dir);
}

/* The partition was deleted while its creation was deferred. What cannot be removed is a stray at the next start. */
static void create_undo_work(struct io_job *job, struct fs *fs)
{
    struct partition_task *task = CONTAINER_OF(job, struct partition_task, job);
    char retired[FS_PATH_MAX];
    if (task->err == ERR_OK && task->is_restorable)
        task->err = log_dirs_keep(fs, task->path, task->stamp, &task->offsets, retired);
    else if (task->err == ERR_OK)
        task->err = log_dirs_retire(fs, task->path, task->random, retired);
    if (task->err == ERR_OK && retired[0] != '\0' && !task->is_restorable)
        task->err = log_dirs_remove(fs, retired);
}

static void create_undo_done(struct io_job *job)
{
    struct partition_task *task = CONTAINER_OF(job, struct partition_task, job);
    struct partition *partition = task->partition;
    struct shard_data *data = shard_of(partition);
    if (task->err == ERR_IO)
        log_dirs_fail(data->context.dirs, partition->_dir);
    if (task->err != ERR_OK)
        log_dirs_note_leftover(data->context.dirs);
    log_dirs_note(data->context.dirs, partition->_dir, -1);
    data->context.jobs--;
    stalled_dirs_task_done(data, task);
    partition->_shard.task = NULL;
    shard_free_task(data, task);
    shard_free_partition(data, partition);
}

static void create_done(struct io_job *job)
{
    struct partition_task *task = CONTAINER_OF(job, struct partition_task, job);
    struct partition *partition = task->partition;
    struct shard_data *data = shard_of(partition);
    struct shard_data_apply deferred = {0}, *apply = task->apply != NULL ? task->apply : &deferred;
    struct log_dirs_place place = {.clean = true};
    enum err err = task->err;
    if (partition->state == PARTITION_DELETING) {
        task->job = (struct io_job){.work = create_undo_work, .done = create_undo_done};
        io_job_start(data->io, &task->job);
        return;
    }
    if (task->put_aside)
        log_dirs_note_stray(data->context.dirs);
    partition->_shard.owns_dir |= task->is_name_free && err != ERR_EXISTS;
    if (err == ERR_OK && task->put_aside)
        DIAG(data->io, DIAG_WARN,
             "a directory with the name of a new partition already existed and was renamed to -stray",
             "directory=\"%s\"", task->path);
    if (task->is_restorable)
        place = deleted_logs_restored(task);
    if (err == ERR_OK)
        err = open_log(data, partition, task->path, &place);
    if (err == ERR_IO)
        log_dirs_fail(data->context.dirs, partition->_dir);
    partition->_shard.task = NULL;
    come_online(partition, apply, err);
    data->context.jobs--;
    stalled_dirs_task_done(data, task);
    shard_free_task(data, task);
}

static int near_dir(struct shard_data *data, const struct image *image, const struct partition *partition, int emptiest)
{
    const struct image_topic *topic = image_topic_by_id(image, partition->topic_id);
    const struct log_dirs_newcomer newcomer = {.shard = io_shard(data->io),
                                               .topic_id = partition->topic_id,
                                               .index = partition->index,
                                               .topic_partition_count = topic == NULL ? 1 : topic->partition_count};
    int near = log_dirs_prefer_near(data->context.dirs, &newcomer, emptiest);
    return log_dirs_is_stalled(data->context.dirs, near) ? emptiest : near;
}

/* kept: the log is renamed back from its -delete directory; NULL: it is created empty. */
static enum err start_creation(struct partition *partition, struct shard_data_apply *apply, const char *path,
                               const struct log_dirs_place *place, const struct log_dirs_stamp *kept)
{
    struct shard_data *data = shard_of(partition);
    struct partition_task *task = task_new(data, path, false);
    if (task == NULL)
        return ERR_NO_MEMORY;
    task->job = (struct io_job){.work = kept != NULL ? deleted_logs_restore_work : create_work, .done = create_done};
    task->partition = partition;
    bool has_leftovers = log_dirs_have_leftovers(data->context.dirs);
    /* An operator may have copied its directory here since the start, to shorten the reassignment. */
    bool is_added = partition->image != NULL &&
                    ids_contain(partition->image->adding, partition->image->adding_count, data->context.broker_id);
    task->put_aside = kept == NULL && !partition->_shard.owns_dir && (place->occupied || has_leftovers || is_added);
    task->is_name_free = kept == NULL && !task->put_aside;
    task->is_restorable = partition->_shard.is_restored = kept != NULL;
    task->stamp = kept != NULL ? *kept : task->stamp;
    task->is_newest =
        log_dirs_lack_some(data->context.dirs) || (has_leftovers && log_dirs_count(data->context.dirs) > 1);
    task->wall_ms = io_wall_ms(data->io);
    partition->_shard.task = task;
    stalled_dirs_await(data, task, apply);
    data->context.jobs++;
    if (place->is_remembered)
        log_dirs_forget(data->context.dirs, topic_of(partition), partition->index);
    if (place->is_remembered || log_dirs_needs_checkpoint(data->context.dirs, place->dir))
        data->report.stale_dirs |= log_dirs_bit(place->dir);
    create_dirs_add(data, task);
    return ERR_OK;
}

/* After another crash such an offset would apply to new records, so the checkpoint is written before any is taken. */
static bool is_checkpointed_beyond_end(const struct partition *partition, const struct log_dirs_place *place)
{
    int64_t end = log_end_offset(partition->log);
    return place->start_offset > end || place->high_watermark > end || place->cleaned_offset > end;
}

void lifecycle_checkpoint_written(struct shard_data *data)
{
    LIST_EACH_ENTRY (struct partition, partition, &data->in_order, _shard.link)
        if (partition->state == PARTITION_ONLINE && data->stop == NULL && log_is_incomplete(partition->log) &&
            checkpoint_is_written(data, partition->_dir))
            log_incomplete_end_checkpoint(partition->log);
}

static enum err place_and_open(struct shard_data *data, struct partition *partition, struct shard_data_apply *apply)
{
    struct log_dirs_place place;
    struct log_dirs_stamp stamp;
    char path[FS_PATH_MAX];
    int kept_dir;
    enum err err = deleted_logs_find(partition, apply->image, &kept_dir, &stamp);
    if (err == ERR_OK && kept_dir >= 0)
        err = log_dirs_find(data->context.dirs, topic_of(partition), partition->index, partition->topic_id, true,
                            &place);
    else if (err == ERR_OK)
        err = missing_logs_find_place(partition, &place);
    if (err != ERR_OK)
        return err;
    bool chosen = !place.exists && partition->_dir >= 0; /* at an attempt that ran out of memory */
    if (kept_dir >= 0) {
        place.dir = kept_dir;
    } else if (chosen) {
        place.occupied &= place.dir == partition->_dir;
        place.dir = partition->_dir;
    } else if (!place.exists && !place.occupied) {
        int wished = preferred_dirs_find(data, partition);
        if (wished >= 0)
            place.dir = wished;
        else if (!place.is_remembered)
            place.dir = near_dir(data, apply->image, partition, place.dir);
    }
    if (!place.exists && (log_dirs_is_stalled(data->context.dirs, place.dir) ||
                          log_dirs_await_stray(data->context.dirs, place.dir, topic_of(partition), partition->index)))
        return ERR_AGAIN;
    if (!log_dirs_join(data->context.dirs, place.dir, topic_of(partition), partition->index, path))
        return ERR_INVALID;
    partition->_dir = place.dir;
    partition->_checkpoint.high_watermark = place.lacks_watermark ? -1 : place.high_watermark;
    partition->_checkpoint.recovery_point = place.recovery_point;
    if (!place.exists && !chosen)
        log_dirs_note(data->context.dirs, place.dir, 1);
    if (!place.exists)
        return start_creation(partition, apply, path, &place, kept_dir >= 0 ? &stamp : NULL);
    partition->_shard.owns_dir |= !place.is_nameless; /* it has the topic's id */
    if (place.is_nameless) /* at start, before anybody is served: recovery may take its time */
        err = startup_restore_topic_id(partition, path);
    if (err == ERR_OK)
        err = open_log(data, partition, path, &place);
    /* Beyond the end it is of another log. Appends would pass it, and the records below would count as compacted. */
    if (err != ERR_OK || place.cleaned_offset <= log_end_offset(partition->log))
        partition->_cleaner.offset = place.cleaned_offset;
    if (err == ERR_OK && is_checkpointed_beyond_end(partition, &place))
        data->report.stale_dirs |= log_dirs_bit(place.dir);
    come_online(partition, apply, err);
    if (partition->state == PARTITION_OFFLINE && partition->log == NULL)
        log_dirs_hold(data->context.dirs, topic_of(partition), partition->index, partition->topic_id);
    return ERR_OK;
}

static struct partition *lifecycle_add(struct shard_data *data, const struct image_topic *topic, int32_t index)
{
    struct partition *partition =
        partition_new(&data->context, slice_of(topic->name, topic->name_length), topic->id, index);
    if (partition == NULL)
        return NULL;
    if (!map_put(&data->partitions, key_hash(topic->id, index), partition)) {
        shard_free_partition(data, partition);
        return NULL;
    }
    list_push_back(&data->in_order, &partition->_shard.link);
    return partition;
}

void shard_create_partition(struct shard_data *data, struct shard_data_apply *apply, const struct image_topic *topic,
                 int32_t index)
{
    struct partition *partition = lifecycle_add(data, topic, index);
    if (partition == NULL) {
        log_dirs_hold(data->context.dirs, slice_of(topic->name, topic->name_length), index, topic->id);
        data->context.must_retry = true;
        apply->failed_count++;
        return;
    }
    shard_update_partition(data, partition, topic);
    shard_open_partition(data, apply, partition);
}

void shard_open_partition(struct shard_data *data, struct shard_data_apply *apply, struct partition *partition)
{
    if (partition->state != PARTITION_CREATING || partition->_shard.task != NULL || tiered_keep_offline(partition))
        return;
    enum err err = place_and_open(data, partition, apply);
    if (err != ERR_OK)
        come_online(partition, apply, err);
}

void shard_update_partition(struct shard_data *data, struct partition *partition, const struct image_topic *topic)
{
    const struct image_partition *before = partition->image, *now = image_partition_at(topic, partition->index);
    ASSERT(now != NULL);
    bool moved = partition->leader_epoch != now->leader_epoch;
    /* The controller's answer to the leader may come before the image that has it. */
    bool is_outrun = !moved && now->partition_epoch < partition->partition_epoch;
    tiered_note_config(partition, &topic->config);
    bool has_stepped_down = !moved && partition_has_stepped_down(partition); /* likewise */
    has_stepped_down &= !partition->tiered.is_held_back || topic->config.remote_storage_enable;
    partition->tiered.is_held_back &= has_stepped_down;
    partition->config = &topic->config;
    partition->image = now;
    partition->internal = topic->is_internal || strcmp(topic->name, CATALOG_TOPIC) == 0;
    partition->leader_epoch = now->leader_epoch;
    partition->partition_epoch = is_outrun ? partition->partition_epoch : now->partition_epoch;
    bool leads = now->leader == data->context.broker_id && !has_stepped_down;
    bool is_elected = leads && (moved || !partition->leads);
    partition->_role.elected_ns = is_elected ? io_now_ns(data->context.io) : partition->_role.elected_ns;
    if (is_elected)
        tiered_note_election(partition);
    partition->leads = leads;
    partition->_role.is_leaderless = now->leader < 0 || has_stepped_down;
    if (is_elected)
        remote_log_hold_back(partition);
    partition->replica_count = now->replica_count;
    partition->isr_count = is_outrun ? partition->isr_count : now->isr_count;
    partition->_role.is_leader_throttled =
        throttle_lists_replica(topic, throttle_keys[THROTTLE_LEADER], partition->index, data->context.broker_id);
    partition->_follower.is_throttled =
        throttle_lists_replica(topic, throttle_keys[THROTTLE_FOLLOWER], partition->index, data->context.broker_id);
    if (partition->log != NULL)
        log_configure(partition->log, partition->config);
    partition_flush_configured(partition);
    mirror_lag_configure(partition);
    move_configured(partition);
    if (!is_outrun)
        partition_take_role(partition);
    partition_update_high_watermark(partition);
    if (moved)
        partition_moved(partition);
    if (partition->_shard.is_missing && missing_logs_may_create(partition, before))
        partition->state = PARTITION_CREATING;
}

/* ---- deleting ---------------------------------------------------------------------------------------------------- */

/* *.truncated files may be the only copy of their records, so they stay for as long as their topic exists. */
static enum err retire_rename(struct partition_task *task, struct fs *fs)
{
    enum err err = task->keeps_truncated ? log_dirs_find_truncated(fs, task->path) : ERR_NOT_FOUND;
    if (err != ERR_OK && err != ERR_NOT_FOUND)
        return err;
    task->put_aside |= err == ERR_OK; /* an earlier attempt may have renamed it */
    return task->put_aside ? log_dirs_put_aside(fs, task->path, task->random, task->retired)
                           : log_dirs_retire(fs, task->path, task->random, task->retired);
}

static void retire_work(struct io_job *job, struct fs *fs)
{
    struct partition_task *task = CONTAINER_OF(job, struct partition_task, job);
    log_dirs_begin_io(task->partition->_context->dirs, task->partition->_dir);
    task->err = task->is_restorable ? deleted_logs_rename(task, fs) : retire_rename(task, fs);
    log_dirs_end_io(task->partition->_context->dirs, task->partition->_dir);
    if (task->err == ERR_OK && task->newest != NULL)
        log_dirs_unmark_newest(fs, task->newest);
}

static void retire_done(struct io_job *job)
{
    struct partition_task *task = CONTAINER_OF(job, struct partition_task, job);
    struct partition *partition = task->partition;
    struct shard_data *data = shard_of(partition);
    if (deleted_logs_retry_rename(task))
        return;
    if (task->err == ERR_IO)
        log_dirs_fail(data->context.dirs, partition->_dir);
    data->context.jobs--;
    stalled_dirs_rename_done(data, partition->_dir);
    task->awaits_retry = task->err != ERR_OK && task->may_retry && data->stop == NULL &&
                         !log_dirs_is_offline(data->context.dirs, partition->_dir);
    if (task->awaits_retry) {
        if (task->failure_count++ == 0)
            DIAG(data->io, DIAG_WARN, "cannot remove a log that a move has left behind; retrying",
                 "directory=\"%s\" reason=\"%s\"", task->path, err_text(task->err));
        return;
    }
    if (task->err != ERR_OK)
        log_dirs_note_leftover(data->context.dirs);
    else if (task->put_aside)
        DIAG(data->io, DIAG_WARN, "a replica has left its log directory; its *.truncated files are kept",
             "directory=\"%s\"", task->retired);
    log_dirs_note(data->context.dirs, partition->_dir, -1);
    if (partition->_shard.is_copy)
        list_remove(&partition->_shard.link);
    list_push_back(&data->deleting, &partition->_shard.link);
    stalled_dirs_task_done(data, task);
    shard_sweep_deleted(data);
}

void shard_delete_partition(struct shard_data *data, struct shard_data_apply *apply, struct partition *partition)
{
    bool removed = shard_unmap_partition(data, partition);
    ASSERT(removed);
    checkpoint_forget(partition);
    list_remove(&partition->_shard.link);
    data->removals++;
    log_dirs_leave(data->context.dirs, topic_of(partition), partition->index, partition->topic_id);
    move_end(partition, apply);
    replaced_logs_end(partition, apply);
    if (!shard_discard_partition(data, apply, partition, NULL))
        apply->failed_count++;
}

bool shard_prepare_discard(struct shard_data *data, struct partition *partition)
{
    if (partition->log != NULL && partition->_shard.task == NULL)
        partition->_shard.task = task_new(data, log_directory(partition->log), true);
    return partition->log == NULL || partition->_shard.task != NULL;
}

static void shard_deletion_granted(struct permit_waiter *waiter)
{
    shard_retire_partition(CONTAINER_OF(waiter, struct partition_task, waiter)->partition);
}

/* For a log that could not be opened. Its directory goes with a topic that is deleted for good. */
static struct partition_task *shard_task_of_unopened(struct shard_data *data, const struct shard_data_apply *apply,
                                                     const struct partition *partition)
{
    char path[FS_PATH_MAX];
    struct deleted_topic kept;
    if (apply == NULL || !partition->_shard.owns_dir || partition->_shard.is_copy ||
        log_dirs_is_offline(data->context.dirs, partition->_dir) ||
        shard_data_partition_exists(data, partition->topic_id, partition->index) ||
        deleted_topic_find(apply->image, partition->topic_id, &kept) ||
        !log_dirs_join(data->context.dirs, partition->_dir, topic_of(partition), partition->index, path))
        return NULL;
    return task_new(data, path, true);
}

/* With nobody else's log in its directory. */
bool shard_discard_partition(struct shard_data *data, struct shard_data_apply *apply, struct partition *partition,
                  const char *newest)
{
    partition->state = PARTITION_DELETING;
    partition_offline(partition);
    partition_take_role(partition);
    shard_detach_config(data, partition);
    partition->image = NULL;
    if (partition->log == NULL && partition->_shard.task != NULL) /* create_done ends it */
        return true;
    if (partition->log == NULL && (partition->_shard.task = shard_task_of_unopened(data, apply, partition)) == NULL) {
        if (!partition->_shard.is_copy && partition->_dir >= 0)
            log_dirs_note_leftover(data->context.dirs);
        shard_free_partition(data, partition);
        return true;
    }
    if (!shard_prepare_discard(data, partition)) { /* at the next start it is a stray that no topic claims */
        log_dirs_note_leftover(data->context.dirs);
        list_push_back(&data->deleting, &partition->_shard.link);
        return false;
    }
    struct partition_task *task = partition->_shard.task;
    task->newest = newest == NULL ? NULL : mem_copy_string(data->mem, newest, strlen(newest));
    task->job = (struct io_job){.work = retire_work, .done = retire_done};
    task->partition = partition;
    task->may_retry = apply == NULL;
    task->keeps_truncated =
        partition->_shard.is_copy || shard_data_partition_exists(data, partition->topic_id, partition->index);
    if (partition->_shard.is_copy)
        list_push_back(&data->replaced, &partition->_shard.link);
    if (apply != NULL)
        stalled_dirs_await(data, task, apply);
    data->context.jobs++;
    cleaner_forget(data, partition);
    if (!task->keeps_truncated && apply != NULL)
        deleted_logs_begin(task, apply->image);
    if (!task->awaits_flush && partition->log != NULL)
        log_retire(partition->log);
    partition->_shard.retire_waits = true;
    task->waiter.granted = shard_deletion_granted;
    if (permit_acquire(&partition->permits, PERMIT_DELETION, &task->waiter)) /* it is never released */
        shard_retire_partition(partition);
    return true;
}

void shard_retire_partition(struct partition *partition)
{
    struct partition_task *task = partition->_shard.task;
    if (!partition->_shard.retire_waits || !permit_is_held(&partition->permits, PERMIT_DELETION))
        return;
    if (task->awaits_flush && !deleted_logs_end_flush(task))
        return;
    if (partition->log != NULL && log_writes_by_name(partition->log)) /* the name may be another topic's by then */
        return;
    partition->_shard.retire_waits = false;
    task->keeps_topic_id = partition->log == NULL || log_remains_in_journal(partition->log);
    stalled_dirs_start_rename(shard_of(partition), task);
}

static void remove_work(struct io_job *job, struct fs *fs)
{
    struct partition_task *task = CONTAINER_OF(job, struct partition_task, job);
    if (task->keeps_topic_id)
        task->err = log_dirs_remove_log(fs, task->retired);
    else if (task->put_aside)
        task->err = log_dirs_remove_unless_truncated(fs, task->retired);
    else
        task->err = log_dirs_remove(fs, task->retired);
}

static void remove_done(struct io_job *job)
{
    struct partition_task *task = CONTAINER_OF(job, struct partition_task, job);
    struct partition *partition = task->partition;
    struct shard_data *data = shard_of(partition);
    if (task->put_aside)
        log_dirs_note_stray(data->context.dirs);
    partition->_shard.task = NULL;
    shard_free_task(data, task); /* what could not be removed is swept at the next start */
    data->context.jobs--;
    shard_free_partition(data, partition);
}

void shard_sweep_deleted(struct shard_data *data)
{
    enum { AGAIN_NS = 100000000, CLOSES_PER_ITERATION = 64 };
    int closed_count = 0;
    if (shard_data_is_deleting(data)) /* a start needs the topic id for as long as the checkpoints have the name */
        return;
    LIST_EACH_ENTRY (struct partition, partition, &data->deleting, _shard.link) {
        struct partition_task *task = partition->_shard.task;
        if (!permit_is_available(&partition->permits, PERMIT_CLOSE) || !list_empty(&partition->_appends.queued) ||
            (partition->log != NULL && (log_is_busy(partition->log) || log_is_stalled(partition->log))))
            continue;
        if (++closed_count > CLOSES_PER_ITERATION && data->stop == NULL &&
            io_timer_start(data->io, &data->deleting_timer, io_now_ns(data->io) + 1) == ERR_OK)
            return;
        checkpoint_forget(partition);
        list_remove(&partition->_shard.link);
        if (partition->log != NULL)
            log_close(partition->log);
        partition->log = NULL;
        if (task == NULL || task->err != ERR_OK) {
            if (task != NULL)
                shard_free_task(data, task);
            partition->_shard.task = NULL;
            shard_free_partition(data, partition);
            continue;
        }
        task->job = (struct io_job){.kind = IO_JOB_DELETE, .work = remove_work, .done = remove_done};
        data->context.jobs++;
        if (task->is_delayed && task->retired[0] != '\0')
            deleted_logs_hand_over(task);
        else
            io_job_start(data->io, &task->job);
    }
    if (!list_empty(&data->deleting) && data->stop == NULL)
        (void)!io_timer_start(data->io, &data->deleting_timer, io_now_ns(data->io) + AGAIN_NS);
}

void shard_free_partition(struct shard_data *data, struct partition *partition)
{
    checkpoint_forget(partition);
    data->removals++;
    partition_free(partition);
}
