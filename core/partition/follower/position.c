/* Where and when a follower fetches next. */
#include "core/log/log_tiered.h"
#include "core/partition/follower/follow.h"
#include "core/partition/follower/last_batch.h"
#include "core/partition/follower/refetch.h"
#include "core/partition/internal.h"

bool partition_follow_position(const struct partition *partition, struct partition_position *position)
{
    if (partition->state != PARTITION_ONLINE || partition->leads || partition->_role.is_leaderless ||
        partition->_follower.operation != NULL || partition->_appends.write != NULL ||
        partition_counted_end(partition) < log_end_offset(partition->log))
        return false;
    *position = (struct partition_position){.leader_epoch = partition->leader_epoch,
                                            .fetch_offset = log_end_offset(partition->log),
                                            .last_fetched_epoch = log_last_epoch(partition->log),
                                            .log_start_offset = partition_durable_start(partition)};
    int64_t gap_offset = last_batch_gap_offset(partition);
    if (gap_offset < INT64_MAX) /* with an epoch, because the leader takes the records before it for acknowledged */
        *position = (struct partition_position){.leader_epoch = partition->leader_epoch,
                                                .fetch_offset = gap_offset,
                                                .last_fetched_epoch = log_epoch_of(partition->log, gap_offset - 1),
                                                .log_start_offset = -1,
                                                .is_check = true};
    else if (refetch_is_checking(partition))
        *position = (struct partition_position){.leader_epoch = partition->leader_epoch,
                                                .fetch_offset = partition->_follower.check.next_offset,
                                                .last_fetched_epoch = -1,
                                                .log_start_offset = -1,
                                                .is_check = true};
    return true;
}

int64_t partition_follow_repair_offset(struct partition *partition)
{
    int64_t offset = log_repair_offset(partition->log);
    if (offset >= 0 && !partition->_follower.has_fetched &&
        (!partition_may_be_elected(partition) || log_repair_is_lossless(partition->log)))
        return offset;
    partition->_follower.has_fetched = true;
    return -1;
}

bool partition_follow_is_throttled(const struct partition *partition)
{
    return partition->_follower.is_throttled;
}

int64_t partition_follow_wait_ns(const struct partition *partition)
{
    struct partition_context *context = partition->_context;
    if (!partition->_follower.is_throttled)
        return 0;
    /* Also called without a lag: a new replica has none before its first fetch, which must count at this rate. */
    int64_t wait_ns = throttle_wait_ns(&context->follower_throttle,
                                       context->config->follower_replication_throttled_rate, io_now_ns(context->io));
    return partition->lag > 0 ? wait_ns : 0;
}

bool partition_follow_has_corrupt_epoch(const struct partition *partition, const struct partition_position *sent)
{
    return sent->leader_epoch == partition->_follower.matched_epoch && sent->last_fetched_epoch >= 0 &&
           sent->last_fetched_epoch < sent->leader_epoch && sent->fetch_offset > 0;
}

int64_t partition_follow_common_offset(const struct partition *partition, int32_t epoch, int64_t end_offset)
{
    int32_t own_epoch;
    int64_t own_end;
    log_epoch_end(partition->log, epoch, &own_epoch, &own_end);
    return own_end >= 0 && own_end < end_offset ? own_end : end_offset;
}
