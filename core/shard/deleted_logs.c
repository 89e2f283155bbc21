/* The logs of deleted topics: those that stay for a while, and those that come back (docs/decisions/undelete.md).
 *
 *   deletion:  fsync -> invalidate its journal entries -> save its offsets, rename to -delete -> hand over to the watch
 *   undelete:  find the directory -> rename it back -> recover the log as after a crash -> abort its transactions
 *
 * lifecycle.c runs these steps. */
#include "core/dirs/log_origin.h"
#include "core/meta/deleted_topics.h"
#include "core/shard/internal.h"
#include "core/wire/error.h"
#include "io/base/duration.h"
#include "io/reactor/diag.h"

static struct log_dirs_stamp deleted_logs_stamp(const struct deleted_topic *topic)
{
    return (struct log_dirs_stamp){topic->files_ms, deleted_topic_key(topic->id)};
}

/* ---- deletion ---------------------------------------------------------------------------------------------------- */

void deleted_logs_begin(struct partition_task *task, const struct image *image)
{
    struct partition *partition = task->partition;
    struct shard_data *data = shard_of(partition);
    struct deleted_topic topic;
    if (!log_dirs_have_policy(data->context.dirs))
        return;
    task->random[0] = (uint64_t)io_wall_ms(data->io);
    task->is_delayed = image->config->topic_defaults.file_delete_delay_ms > 0;
    if (!deleted_topic_find(image, partition->topic_id, &topic) || topic.is_undeleted)
        return;
    task->stamp = deleted_logs_stamp(&topic);
    task->is_delayed = task->is_restorable = task->awaits_flush = true;
    log_flush(partition->log);
}

/* The journal's entries are invalidated next, so the segments must have them. A full disk must not hold that up. */
bool deleted_logs_end_flush(struct partition_task *task)
{
    struct partition *partition = task->partition;
    struct log *log = partition->log;
    bool has_failed = log_is_sealed(log) || log_flush_lacks_space(log);
    if (!has_failed && !log_is_flushing(log) && log_has_unflushed(log))
        log_flush(log); /* a write was under way */
    if (!has_failed && log_is_flushing(log))
        return false;
    task->offsets =
        (struct log_dirs_offsets){.start_offset = log_start_offset(log),
                                  .cleaned_offset = partition->_cleaner.offset,
                                  .recovery_point = log_lacks_recovery_point(log) ? -1 : log_recovery_point(log),
                                  .high_watermark = partition->high_watermark};
    task->keep_err = log_is_sealed(log) ? ERR_IO : has_failed ? ERR_NO_SPACE : ERR_OK;
    task->awaits_flush = false;
    if (!log_is_sealed(log))
        log_retire(log);
    return true;
}

/* Only a lack of space gives up the log. After another error it keeps its name, and the next start finds it. */
enum err deleted_logs_rename(struct partition_task *task, struct fs *fs)
{
    if (task->keep_err == ERR_OK && !task->is_prepared) {
        task->keep_err = log_dirs_prepare_keep(fs, task->path, task->stamp, &task->offsets);
        task->is_prepared = task->keep_err == ERR_OK;
    }
    if (task->keep_err == ERR_OK)
        task->keep_err = log_dirs_finish_keep(fs, task->path, task->stamp, task->retired);
    if (task->keep_err != ERR_NO_SPACE)
        return task->keep_err;
    return log_dirs_retire(fs, task->path, task->random, task->retired);
}

static void deleted_logs_rename_again(struct io_timer *timer)
{
    struct partition_task *task = CONTAINER_OF(timer, struct partition_task, retry_timer);
    task->keep_err = ERR_OK;
    io_job_start(partition_io(task->partition), &task->job);
}

/* The image waits meanwhile, as it does for the fsync and the checkpoints, which need file descriptors too. */
bool deleted_logs_retry_rename(struct partition_task *task)
{
    enum { RETRY_MS = 100 };
    struct shard_data *data = shard_of(task->partition);
    bool is_short = task->keep_err == ERR_NO_DESCRIPTOR || task->keep_err == ERR_NO_MEMORY;
    if (!task->is_restorable || task->err == ERR_OK)
        return false;
    data->budget.lacks_descriptors |= task->err == ERR_NO_DESCRIPTOR;
    task->retry_timer.fire = deleted_logs_rename_again;
    bool retries = is_short && data->stop == NULL &&
                   io_timer_start(data->io, &task->retry_timer, io_now_ns(data->io) + RETRY_MS * NS_PER_MS) == ERR_OK;
    if (!retries)
        DIAG(data->io, DIAG_WARN, "a replica of a deleted topic cannot be kept for an undelete",
             "directory=\"%s\" error=\"%s\"", task->path, err_text(task->err));
    else if (task->failure_count++ == 0)
        DIAG(data->io, DIAG_WARN, "cannot rename the log of a deleted topic; retrying",
             "directory=\"%s\" reason=\"%s\"", task->path, err_text(task->err));
    return retries;
}

static void deleted_logs_hand_over_done(struct log_dirs_handover *handover)
{
    struct partition_task *task = CONTAINER_OF(handover, struct partition_task, handover);
    task->job.done(&task->job);
}

void deleted_logs_hand_over(struct partition_task *task)
{
    struct shard_data *data = shard_of(task->partition);
    if (task->keep_err != ERR_OK)
        DIAG(data->io, DIAG_WARN, "a replica of a deleted topic cannot be undeleted, because its disk is full",
             "directory=\"%s\"", task->path);
    task->handover = (struct log_dirs_handover){.done = deleted_logs_hand_over_done,
                                                .dir = task->partition->_dir,
                                                .path = task->retired,
                                                .keeps_topic_id = task->keeps_topic_id};
    log_dirs_hand_over(data->context.dirs, data->io, &task->handover);
}

/* ---- undelete ---------------------------------------------------------------------------------------------------- */

enum err deleted_logs_find(struct partition *partition, const struct image *image, int *dir,
                           struct log_dirs_stamp *stamp)
{
    struct shard_data *data = shard_of(partition);
    struct slice name = slice_from_string(partition->topic);
    struct deleted_topic topic;
    *dir = -1;
    if (!deleted_topic_find(image, partition->topic_id, &topic) || partition->index >= topic.partition_count ||
        log_dirs_has(data->context.dirs, name, partition->index, partition->topic_id))
        return ERR_OK;
    *stamp = deleted_logs_stamp(&topic);
    if (partition->_shard.is_restored)
        *dir = partition->_dir;
    else
        *dir = log_dirs_find_kept(data->context.dirs, io_fs(data->io), name, partition->index, *stamp);
    bool is_given_up = partition->_shard.is_missing && partition->replica_count == 1; /* missing_logs_may_create */
    if (*dir >= 0 || is_given_up || !partition_may_be_elected(partition))
        return ERR_OK;
    return log_dirs_stalled(data->context.dirs) != 0 ? ERR_AGAIN : ERR_NOT_FOUND;
}

void deleted_logs_restore_work(struct io_job *job, struct fs *fs)
{
    struct partition_task *task = CONTAINER_OF(job, struct partition_task, job);
    struct partition *partition = task->partition;
    log_dirs_begin_io(partition->_context->dirs, partition->_dir);
    task->err = log_dirs_restore(fs, task->path, task->stamp, task->random, &task->offsets);
    if (task->err == ERR_OK) /* the checkpoints do not have it any more, and an earlier release may have created it */
        log_origin_adopt(fs, task->path, log_dirs_id(partition->_context->dirs, partition->_dir));
    if (task->err == ERR_OK && task->is_newest)
        task->err = log_dirs_mark_newest(fs, task->path, NULL, task->wall_ms);
    log_dirs_end_io(partition->_context->dirs, partition->_dir);
}

struct log_dirs_place deleted_logs_restored(struct partition_task *task)
{
    struct partition *partition = task->partition;
    const struct log_dirs_offsets *offsets = &task->offsets;
    if (task->err == ERR_NOT_FOUND) { /* the files were given up meanwhile, so the replica comes from its leader */
        log_dirs_note(partition->_context->dirs, partition->_dir, -1);
        partition->_dir = -1;
        partition->_shard.is_restored = false;
    }
    int64_t point = MAX(offsets->recovery_point, 0);
    partition->_checkpoint.high_watermark = offsets->high_watermark;
    partition->_checkpoint.recovery_point = point;
    partition->_cleaner.offset = offsets->cleaned_offset;
    shard_data_checkpoint_later(shard_of(partition));
    return (struct log_dirs_place){.exists = true,
                                   .recovery_point = point,
                                   .lacks_recovery_point = offsets->recovery_point < 0,
                                   .start_offset = offsets->start_offset};
}

/* ---- transactions that a deletion has interrupted ---------------------------------------------------------------- */

struct deleted_logs_abort {
    struct partition_append append;
    struct partition *partition; /* it is not freed while it has appends */
    uint8_t bytes[MARKER_BATCH_BYTES];
};

static void deleted_logs_abort_done(struct partition_append *append)
{
    struct deleted_logs_abort *marker = CONTAINER_OF(append, struct deleted_logs_abort, append);
    struct partition *partition = marker->partition;
    if (append->error == KAFKA_ERROR_NONE)
        DIAG(partition_io(partition), DIAG_WARN, "aborted the records of a transaction that was open at a deletion",
             "topic=%s partition=%d producer=%lld", partition->topic, partition->index,
             (long long)append->header.producer_id);
    MEM_DELETE(shard_of(partition)->mem, marker);
}

/* The marker has the epochs that the partition knows, so it fences neither the producer nor its coordinator. The
 * shard's tick repeats what has failed, and the next leader what was not replicated. */
void deleted_logs_abort_transactions(struct partition *partition)
{
    struct shard_data *data = shard_of(partition);
    if (!partition->leads || partition->state != PARTITION_ONLINE || data->stop != NULL)
        return;
    LIST_EACH_ENTRY (struct producer_entry, entry, &partition->producers.open, _open) {
        if (!producer_is_interrupted(&partition->producers, entry))
            return;
        struct deleted_logs_abort *marker = MEM_NEW(data->mem, struct deleted_logs_abort);
        if (marker == NULL)
            return;
        struct slice bytes =
            marker_build(marker->bytes, &(struct marker){.coordinator_epoch = entry->coordinator_epoch}, entry->id,
                         entry->epoch, io_wall_ms(data->io));
        partition_prepare(&marker->append, marker->bytes, bytes.length);
        marker->partition = partition;
        marker->append.done = deleted_logs_abort_done;
        marker->append.acks = 1;
        marker->append.by_coordinator = marker->append.ends_interrupted = true;
        partition_append(partition, &marker->append);
    }
}

/* A transaction that was open at the deletion may have ended without a marker. It would hold up consumers, and its
 * producer's next transaction would continue it, and commit records that were aborted. */
void deleted_logs_find_transactions(struct partition *partition, const struct image *image)
{
    struct deleted_topic topic;
    int32_t epoch;
    int64_t end_offset;
    partition->producers.continue_offset = 0;
    bool is_elected = partition->leads || partition->tiered.is_held_back;
    if (!is_elected || partition->log == NULL || list_empty(&partition->producers.open) ||
        !deleted_topic_find(image, partition->topic_id, &topic))
        return;
    int32_t last_epoch = deleted_topic_leader_epoch(&topic, partition->index);
    /* Nothing may have been written in that epoch. */
    log_epoch_end(partition->log, MIN(last_epoch, log_last_epoch(partition->log)), &epoch, &end_offset);
    partition->producers.continue_offset = MIN(end_offset, partition_appended_end(partition));
    deleted_logs_abort_transactions(partition);
}
