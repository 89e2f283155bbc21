/* DeleteRecords, like Kafka's DelayedDeleteRecords. A follower learns the new log start offset from one fetch response
 * and reports its own in a later request; the response to the client waits for that. Unlike Kafka's, each replica first
 * writes its checkpoint, which is the only record of a log start offset within a segment or below the local segments.
 * The deletion itself does not wait for it, because it is a remedy for a full disk. */
#include "core/log/log_retain.h"
#include "core/partition/leader/lead.h"
#include "core/partition/internal.h"
#include "core/wire/error.h"
#include "io/base/duration.h"

enum { WAIT_MIN_MS = 10000 }; /* for this broker's own disk; the client's timeout is meant for followers */

int64_t partition_durable_start(const struct partition *partition)
{
    return log_durable_start_offset(partition->log);
}

/* The shard repeats a checkpoint that has failed, so each offset is asked for only until one has begun with it. */
void partition_save_start(struct partition *partition)
{
    if (!partition->_shard.is_copy && partition_log_start(partition) > log_saving_start_offset(partition->log))
        partition->_context->listener->checkpoint_needed(partition);
}

static void deletion_complete(struct partition_deletion *deletion, int16_t error, int64_t low_watermark)
{
    io_timer_stop(deletion->_partition->_context->io, &deletion->_timer);
    list_remove(&deletion->_link);
    ASSERT(error != KAFKA_ERROR_NONE || deletion->offset <= partition_log_start(deletion->_partition));
    deletion->error = error;
    deletion->low_watermark = low_watermark;
    deletion->done(deletion);
}

static int64_t lowest_start(const struct partition *partition)
{
    int64_t start = partition_log_start(partition);
    return partition->replicas == NULL ? start : replicas_lowest_start(partition->replicas, start);
}

static void deletion_time_out(struct io_timer *timer)
{
    struct partition_deletion *deletion = CONTAINER_OF(timer, struct partition_deletion, _timer);
    (void)!partition_cancel_append(&deletion->_commit);
    deletion_complete(deletion, KAFKA_ERROR_REQUEST_TIMED_OUT, lowest_start(deletion->_partition));
}

void partition_complete_deletions(struct partition *partition)
{
    if (list_empty(&partition->_waiting.deletions))
        return;
    int64_t start = lowest_start(partition);
    LIST_EACH_ENTRY (struct partition_deletion, deletion, &partition->_waiting.deletions, _link)
        if (MIN(start, partition_durable_start(partition)) >= deletion->offset)
            deletion_complete(deletion, KAFKA_ERROR_NONE, start);
}

void partition_fail_deletions(struct partition *partition, int16_t error)
{
    while (!list_empty(&partition->_waiting.deletions))
        deletion_complete(CONTAINER_OF(partition->_waiting.deletions.next, struct partition_deletion, _link), error,
                          -1);
}

static void delete_now(struct partition *partition, struct partition_deletion *deletion)
{
    struct io *io = partition->_context->io;
    deletion->old_start = partition->log == NULL ? 0 : partition_log_start(partition);
    int16_t error = partition_delete_records(partition, deletion->offset, &deletion->low_watermark);
    deletion->new_start = partition->log == NULL ? 0 : partition_log_start(partition);
    if (error != KAFKA_ERROR_NONE) {
        deletion_complete(deletion, error, deletion->low_watermark);
        return;
    }
    if (deletion->offset == -1)
        deletion->offset = deletion->low_watermark;
    partition_save_start(partition);
    int64_t start = lowest_start(partition);
    int64_t wait_ms = start >= deletion->offset ? MAX(deletion->_timeout_ms, WAIT_MIN_MS) : deletion->_timeout_ms;
    if (MIN(start, partition_durable_start(partition)) >= deletion->offset)
        deletion_complete(deletion, KAFKA_ERROR_NONE, start);
    else if (wait_ms <= 0 || partition->_context->resigned ||
             io_timer_start(io, &deletion->_timer, io_now_ns(io) + wait_ms * NS_PER_MS) != ERR_OK)
        deletion_complete(deletion, KAFKA_ERROR_REQUEST_TIMED_OUT, start);
    else
        list_push_back(&partition->_waiting.deletions, &deletion->_link);
}

static void deletion_committed(struct partition_append *wait)
{
    struct partition_deletion *deletion = CONTAINER_OF(wait, struct partition_deletion, _commit);
    io_timer_stop(deletion->_partition->_context->io, &deletion->_timer);
    if (wait->error == KAFKA_ERROR_NONE)
        delete_now(deletion->_partition, deletion);
    else
        deletion_complete(deletion, wait->error, -1);
}

/* Records that were acknowledged with acks=1 may be deleted too, although they are still above the high watermark. */
static bool deletion_awaits_commit(struct partition *partition, struct partition_deletion *deletion)
{
    struct io *io = partition->_context->io;
    int64_t wait_ms = MAX(deletion->_timeout_ms, WAIT_MIN_MS);
    bool is_uncommitted = partition->state == PARTITION_ONLINE && partition->replicas == NULL &&
                          partition->high_watermark < partition_log_end(partition) &&
                          (deletion->offset == -1 || deletion->offset > partition->high_watermark);
    if (!is_uncommitted || io_timer_start(io, &deletion->_timer, io_now_ns(io) + wait_ms * NS_PER_MS) != ERR_OK)
        return false;
    deletion->_commit.done = deletion_committed;
    if (partition_await_shown(partition, &deletion->_commit))
        return true;
    io_timer_stop(io, &deletion->_timer);
    return false;
}

void partition_delete(struct partition *partition, struct partition_deletion *deletion, int32_t timeout_ms)
{
    deletion->_partition = partition;
    deletion->_timer = (struct io_timer){.fire = deletion_time_out};
    deletion->_timeout_ms = timeout_ms;
    deletion->_commit = (struct partition_append){.acks = -1};
    list_init(&deletion->_link);
    if (!deletion_awaits_commit(partition, deletion))
        delete_now(partition, deletion);
}
