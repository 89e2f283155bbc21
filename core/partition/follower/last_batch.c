#include "core/partition/follower/last_batch.h"

#include "core/wire/error.h"
#include "io/base/coverage_mark.h"
#include "io/reactor/diag.h"

enum last_batch_verdict { LAST_BATCH_UNKNOWN, LAST_BATCH_SKIPS_NOTHING, LAST_BATCH_MAY_SKIP };

int64_t last_batch_gap_offset(const struct partition *partition)
{
    const struct log_last_batch *batch = log_unverified_batch(partition->log);
    return batch == NULL ? INT64_MAX : MAX(batch->gap_offset, log_local_start_offset(partition->log));
}

/* A leader that has compacted differently cannot be told from a flipped bit. That costs a repair, which is safe. */
static enum last_batch_verdict last_batch_judge(const struct log_last_batch *own,
                                                const struct repair_response *response)
{
    struct batch_header first;
    int16_t error = response->error;
    if (response->diverges || error == KAFKA_ERROR_OFFSET_OUT_OF_RANGE || error == KAFKA_ERROR_CORRUPT_MESSAGE ||
        error == KAFKA_ERROR_OFFSET_MOVED_TO_TIERED_STORAGE)
        return LAST_BATCH_MAY_SKIP;
    if (error != KAFKA_ERROR_NONE)
        return LAST_BATCH_UNKNOWN;
    enum err err = batch_read_stored(response->records.data, response->records.length, &first);
    if (err == ERR_AGAIN) /* the response had no room or was throttled, or the leader's log ends here */
        return response->high_watermark > response->sent->fetch_offset ? LAST_BATCH_UNKNOWN : LAST_BATCH_MAY_SKIP;
    if (err != ERR_OK)
        return LAST_BATCH_MAY_SKIP;
    bool is_same = first.base_offset == own->base_offset && first.crc == own->crc;
    return is_same || first.base_offset >= own->end_offset ? LAST_BATCH_SKIPS_NOTHING : LAST_BATCH_MAY_SKIP;
}

static bool last_batch_repair(struct partition *partition, int64_t offset)
{
    (void)log_mark_for_repair(partition->log, offset); /* false also if an earlier offset is marked */
    if (log_repair_offset(partition->log) < 0 || log_repair_offset(partition->log) > offset)
        return false;
    COVERAGE_MARK(last_batch_differs_from_the_leaders);
    DIAG(partition_io(partition), DIAG_INFO,
         "repairing a compacted replica because its leader does not have its last batch at the same offset",
         "topic=%s partition=%d offset=%lld", partition->topic, partition->index, (long long)offset);
    partition->_follower.has_fetched = false; /* it has acknowledged nothing from there on, and must not yet */
    repair_update(partition);
    return true;
}

bool last_batch_compare(struct partition *partition, const struct repair_response *response)
{
    if (partition->state != PARTITION_ONLINE || response->sent->leader_epoch != partition->leader_epoch)
        return false;
    enum last_batch_verdict verdict = last_batch_judge(log_unverified_batch(partition->log), response);
    if (verdict == LAST_BATCH_UNKNOWN ||
        (verdict == LAST_BATCH_MAY_SKIP && !last_batch_repair(partition, response->sent->fetch_offset)))
        return false;
    log_forget_unverified_batch(partition->log);
    return true;
}
