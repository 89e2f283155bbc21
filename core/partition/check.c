/* What holds of every partition between two turns: the table in partition.h. */
#include "core/partition/internal.h"
#include "core/partition/leader/replicas.h"

static void check_leader(const struct partition *partition)
{
    int64_t before = -1;
    replicas_check(partition->replicas);
    LIST_EACH_ENTRY (const struct partition_append, append, &partition->_waiting.held_acks, link) {
        ASSERT(append->acks == 1 && append->waits_ns >= before);
        before = append->waits_ns;
    }
}

static void check_online(const struct partition *partition)
{
    int64_t start = partition_log_start(partition), end = partition_log_end(partition);
    int64_t stable = partition_last_stable(partition);
    ASSERT(!log_is_sealed(partition->log));
    if (partition->_follower.operation != NULL) /* its log may be getting shorter, and be ahead of what is known */
        return;
    ASSERT(start <= stable && stable <= partition->high_watermark && partition->high_watermark <= end);
    /* While a write is on its way through the ring the log is ahead; what is hidden is on its way to the device, or in
     * the list of those that will be. */
    ASSERT(partition->replica_count > 1 || !partition->leads || partition->_appends.write != NULL ||
           partition->high_watermark == end || log_becomes_durable(partition->log, end - 1) ||
           !list_empty(&partition->_flush.link));
    int64_t before = log_durable_offset(partition->log) - 1;
    LIST_EACH_ENTRY (const struct partition_append, append, &partition->_waiting.appends, link) {
        ASSERT(append->_waits && append->last_offset < end);
        ASSERT(partition->replicas != NULL || partition->replica_count > 1 ||
               (append->last_offset >= before && log_becomes_durable(partition->log, append->last_offset)));
        before = append->last_offset;
    }
}

static void check_permits(const struct partition *partition)
{
    const struct permits *permits = &partition->permits;
    bool is_scheduled = !list_empty(&partition->_appends.link), is_writing = partition->_appends.write != NULL;
    permits_check(permits);
    follow_check(partition);
    ASSERT(permit_is_held(permits, PERMIT_APPEND) ? is_writing || is_scheduled : !is_writing);
    ASSERT(permit_is_held(permits, PERMIT_COMPACTION) == (partition->log != NULL && log_is_cleaning(partition->log)));
    ASSERT(permit_is_held(permits, PERMIT_MOVE) == (partition->_shard.move != NULL));
    bool waits_for_thread = !list_empty(&partition->_appends.write_link);
    bool waits_for_log =
        is_writing || permit_is_awaited(permits, PERMIT_APPEND) || permit_is_held(permits, PERMIT_INDEX_LOAD);
    ASSERT(list_empty(&partition->_appends.queued) || is_scheduled || waits_for_thread || waits_for_log);
}

void partition_check(const struct partition *partition)
{
    bool flushes = !list_empty(&partition->_flush.link);
    ASSERT(flushes || !partition->_flush.is_running);
    if (partition->state == PARTITION_ONLINE)
        check_online(partition);
    else
        ASSERT(list_empty(&partition->_waiting.appends) && !flushes);
    ASSERT(partition->state != PARTITION_CREATING || partition->log == NULL);
    if (partition->replicas != NULL)
        check_leader(partition);
    check_permits(partition);
    ASSERT(partition->_follower.operation != NULL || partition->_checkpoint.truncation_floor == INT64_MAX);
    wait_queue_check(&partition->waits);
    wait_queue_check(&partition->replica_waits);
    if (partition->log != NULL)
        log_check(partition->log);
}
