/* The log start offset, the high watermark and the lag that a follower takes from a fetch response. */
#include "core/partition/follower/follow.h"
#include "core/partition/internal.h"

void follow_update_lag(struct partition_follow *follow)
{
    int64_t end = log_end_offset(follow->_partition->log);
    follow->_partition->lag = follow->high_watermark > end ? follow->high_watermark - end : 0;
}

void follow_update_watermarks(struct partition_follow *follow, int64_t high_watermark)
{
    struct partition *partition = follow->_partition;
    int64_t end = log_end_offset(partition->log), start = MIN(follow->log_start_offset, end);
    if (start > log_start_offset(partition->log)) {
        enum err err = log_advance_start(partition->log, start);
        MAYBE(err != ERR_OK); /* the start has advanced; the files are deleted later */
        partition_moved(partition);
    }
    partition_set_watermark(partition, MIN(high_watermark, end));
    partition_save_start(partition);
}

void partition_set_watermark(struct partition *partition, int64_t offset)
{
    int64_t start = log_local_start_offset(partition->log);
    offset = MAX(offset, start);
    if (offset > partition->high_watermark) {
        partition_advance_high_watermark(partition, offset);
    } else if (offset < partition->high_watermark) {
        partition->high_watermark = offset;
        wait_queue_move(&partition->waits);
    }
    partition->_context->listener->high_watermark_moved(partition);
}

/* Space is freed below the log start offset and the high watermark, so these must still advance. In a compacted topic
 * the latter and the lag have to wait for refetch_is_needed. */
void follow_without_space(struct partition_follow *follow)
{
    struct partition *partition = follow->_partition;
    bool is_compacted = partition->config->cleanup_policy & CONFIG_CLEANUP_COMPACT;
    if (follow->offset != log_end_offset(partition->log))
        return;
    if (!is_compacted)
        follow_update_lag(follow);
    follow_update_watermarks(follow, is_compacted ? partition->high_watermark : follow->high_watermark);
}
