/* Restarts a follower at the end of a remote segment, so that it does not copy what remote storage has. This follows
 * OFFSET_MOVED_TO_TIERED_STORAGE (KIP-405; Kafka's TierStateMachine) or an empty replica's first fetch (KIP-1023).
 *
 *   ask for the log start --> the last offset to skip, and its leader epoch:
 *                               KIP-1023   the latest tiered offset
 *                               otherwise  the one before the local start; OffsetForLeaderEpoch gives its epoch
 *   --> load the epochs and producers of the segment that has it --> partition_follow_restart
 *
 * KIP-1023 names the earliest pending upload offset, which an idle, wholly uploaded partition does not have. The latest
 * tiered offset leads to the same segment and always exists.
 *
 * The download is not waited for, since that would hold up the leader's other partitions. The partition backs off, and
 * the response to its next fetch leads here again. */
#include "core/partition/context.h"
#include "core/partition/remote_log.h"
#include "core/wire/error.h"
#include "io/reactor/diag.h"
#include "replication/follower/offset_query.h"

#define TARGET_NS INT64_C(30000000000) /* after that the leader is asked again, or an empty replica copies all */

static bool remote_restart_has_target(const struct following *following)
{
    return following->remote.until_ns > io_now_ns(following->leader->fetchers->io) &&
           following->remote.leader_epoch == following->sent.leader_epoch &&
           following->remote.last_offset >= partition_log_end(following->partition);
}

/* If not, the list may be behind, or the leader's start may have passed the segment. The leader is asked again. */
static bool remote_restart_target_is_listed(const struct following *following)
{
    const struct catalog_log *log = remote_log_of(following->partition);
    return catalog_segment_by_epoch(log, following->remote.last_offset, following->remote.epoch) != NULL;
}

/* Only once: after an unclean election the newest remote segment may end on the lost branch. */
static bool remote_restart_may_skip_uploaded(const struct following *following)
{
    const struct partition *partition = following->partition;
    return partition->_context->config->follower_fetch_last_tiered_offset_enable && !following->remote.has_restarted &&
           partition_log_start(partition) == partition_log_end(partition);
}

static bool remote_restart_is_in_sync(const struct following *following)
{
    const struct image_partition *image = following->partition->image;
    for (int32_t i = 0; image != NULL && i < image->isr_count; i++)
        if (image->isr[i] == following->leader->fetchers->options.node_id)
            return true;
    return false;
}

bool remote_restart_is_due(const struct following *following, const struct fetch_response_partition_data *data)
{
    if (data->error_code != KAFKA_ERROR_NONE || !following->partition->config->remote_storage_enable)
        return data->error_code == KAFKA_ERROR_OFFSET_MOVED_TO_TIERED_STORAGE;
    return data->records.data.length > 0 && remote_restart_may_skip_uploaded(following) &&
           !remote_restart_is_in_sync(following) &&
           (!following->remote.has_queried || remote_restart_has_target(following));
}

static void remote_restart_done(struct partition_follow *follow)
{
    struct following *following = CONTAINER_OF(follow, struct following, follow);
    log_history_free(following->leader->fetchers->mem, following->remote.history);
    following->remote.history = NULL;
    following->remote.until_ns = 0;
    following->remote.has_restarted = true;
    following_done(following, follow->error != KAFKA_ERROR_NONE);
}

static void remote_restart_load(struct following *following)
{
    struct partition *partition = following->partition;
    struct io *io = following->leader->fetchers->io;
    struct log_history *history;
    enum err err = partition_load_history(partition, following->remote.last_offset, following->remote.epoch, &history);
    if (err != ERR_OK && err != ERR_AGAIN)
        DIAG(io, DIAG_WARN, "a replica cannot load its producer state and leader epochs from remote storage",
             "topic=%s partition=%d offset=%lld reason=\"%s\"", partition->topic, partition->index,
             (long long)following->remote.last_offset,
             err == ERR_UNSUPPORTED ? "remote.log.storage.system.enable is false" : err_text(err));
    if (err != ERR_OK) {
        following_done(following, true);
        return;
    }
    DIAG(io, DIAG_INFO, "restarting a replica at the end of a remote segment",
         "topic=%s partition=%d start_offset=%lld local_start_offset=%lld leader=%d", partition->topic,
         partition->index, (long long)following->remote.start_offset, (long long)history->end_offset,
         following->leader->id);
    following->remote.history = history;
    following->follow = (struct partition_follow){.done = remote_restart_done,
                                                  .leader_epoch = following->remote.leader_epoch,
                                                  .offset = following->remote.start_offset,
                                                  .history = history};
    partition_follow_restart(partition, &following->follow);
}

static void remote_restart_found(struct offset_query *query, int64_t last_offset, int32_t epoch)
{
    struct following *following = query->following;
    following->remote.leader_epoch = query->leader_epoch;
    offset_query_close(query);
    if (last_offset < following->remote.start_offset || last_offset < partition_log_end(following->partition) ||
        epoch < 0) {
        following->remote.until_ns = 0;
        following_done(following, true); /* there is nothing to skip */
        return;
    }
    following->remote.last_offset = last_offset;
    following->remote.epoch = epoch;
    if (following->remote.until_ns == 0)
        following->remote.until_ns = io_now_ns(following->leader->fetchers->io) + TARGET_NS;
    remote_restart_load(following);
}

static void remote_restart_got_epoch_end(struct offset_query *query, int64_t end_offset, int32_t epoch)
{
    const struct following *following = query->following;
    bool is_earlier = end_offset > following->remote.last_offset;
    remote_restart_found(query, following->remote.last_offset, is_earlier ? epoch : following->remote.epoch);
}

static void remote_restart_got_local_start(struct offset_query *query, int64_t offset, int32_t epoch)
{
    if (offset <= 0 || epoch <= 0) {
        remote_restart_found(query, offset <= 0 ? -1 : offset - 1, epoch);
        return;
    }
    query->following->remote.last_offset = offset - 1;
    query->following->remote.epoch = epoch;
    offset_query_epoch_end(query, epoch - 1, remote_restart_got_epoch_end);
}

static void remote_restart_got_tiered_end(struct offset_query *query, int64_t offset, int32_t epoch)
{
    if (offset >= query->following->remote.start_offset && epoch >= 0)
        remote_restart_found(query, offset, epoch);
    else
        offset_query_list(query, QUERY_EARLIEST_LOCAL, remote_restart_got_local_start);
}

static void remote_restart_got_start(struct offset_query *query, int64_t offset, int32_t epoch)
{
    query->following->remote.start_offset = offset;
    if (remote_restart_may_skip_uploaded(query->following))
        offset_query_list(query, QUERY_LATEST_TIERED, remote_restart_got_tiered_end);
    else
        offset_query_list(query, QUERY_EARLIEST_LOCAL, remote_restart_got_local_start);
}

void remote_restart_start(struct following *following)
{
    struct partition_position position;
    /* Without the setting a restart would take the first local offset for the log start. */
    if (!following->partition->config->remote_storage_enable ||
        !partition_follow_position(following->partition, &position)) {
        following_done(following, true);
        return;
    }
    if (!remote_restart_has_target(following)) {
        following->remote.until_ns = 0;
    } else if (remote_restart_target_is_listed(following)) {
        remote_restart_load(following);
        return;
    }
    struct offset_query *query = offset_query_open(following);
    if (query == NULL)
        return;
    following->remote.has_queried = true;
    offset_query_list(query, QUERY_EARLIEST, remote_restart_got_start);
}
