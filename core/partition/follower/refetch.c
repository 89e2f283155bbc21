/* Decides when a follower of a compacted topic must discard its log and fetch it again.
 *
 * Compaction removes a tombstone or a transaction marker some time after the records that it cancels. A follower that
 * has those records and fetches the range after the removal would keep a deleted key, or a transaction that never ends.
 * Our own cleaner removes neither while a replica is out of sync (core/shard/log_cleaner.c). But the leader may be
 * Apache Kafka, and a follower may have lost or restored its log, so the follower checks for itself. It refetches if
 *
 *   1. its log ends with records so old that delete.retention.ms may have passed for the records after them, and
 *   2. the leader's response skips offsets, which shows that compaction has removed something from that range.
 *
 * A copy that began with an empty log is exempt while the leader stays the same: otherwise it might never finish.
 * See docs/decisions/tombstones.md. */
#include "core/log/log_stall.h"
#include "core/partition/follower/follow.h"
#include "core/partition/internal.h"
#include "io/reactor/diag.h"

static bool refetch_skips_offsets(struct slice records, int64_t next_offset)
{
    struct batch_header header;
    while (batch_read_stored(records.data, records.length, &header) == ERR_OK && header.size <= records.length) {
        if (header.base_offset > next_offset ||
            (header.magic == BATCH_MAGIC && header.record_count <= header.last_offset_delta))
            return true;
        if (header.last_offset_delta < 0 || next_offset > INT64_MAX - header.last_offset_delta - 1)
            return false; /* the append rejects it */
        next_offset = header.base_offset + header.last_offset_delta + 1;
        records = slice_of(records.data + header.size, records.length - header.size);
    }
    return false;
}

/* Half of the retention time is the margin for clock skew and for timestamps that lie in the future. */
static bool refetch_log_is_old(struct partition *partition)
{
    int64_t limit_ms = io_wall_ms(partition->_context->io) - partition->config->delete_retention_ms / 2;
    return log_last_written_ms(partition->log) <= limit_ms && !log_has_overdue_call(partition->log);
}

bool refetch_must_wait(const struct partition *partition, const struct partition_follow *follow)
{
    return log_is_stalled(partition->log) && (partition->config->cleanup_policy & CONFIG_CLEANUP_COMPACT) &&
           follow->high_watermark > log_end_offset(partition->log);
}

bool refetch_is_needed(struct partition *partition, const struct partition_follow *follow)
{
    int64_t start = log_start_offset(partition->log), end = log_end_offset(partition->log);
    if (!(partition->config->cleanup_policy & CONFIG_CLEANUP_COMPACT) || partition->_shard.is_copy)
        return false;
    if (partition->lag == 0 || start == end) { /* a new catch-up begins */
        partition->_follower.full_copy_epoch = start == end ? partition->leader_epoch : -1;
        partition->_follower.fell_far_behind = false;
    }
    /* Nothing above the high watermark is compacted, so a follower in sync never gets further than this. */
    if (follow->high_watermark <= end || partition->_follower.full_copy_epoch == partition->leader_epoch)
        return false;
    partition->_follower.fell_far_behind = partition->_follower.fell_far_behind || refetch_log_is_old(partition);
    if (!partition->_follower.fell_far_behind || follow->log_start_offset < 0 ||
        !refetch_skips_offsets(follow->records, end))
        return false;
    DIAG(partition->_context->io, DIAG_INFO,
         "refetching a compacted partition from its start because this replica may have missed tombstones",
         "topic=%s partition=%d end_offset=%lld delete_retention_ms=%lld", partition->topic, partition->index,
         (long long)end, (long long)partition->config->delete_retention_ms);
    return true;
}
