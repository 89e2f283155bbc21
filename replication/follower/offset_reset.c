/* Handles OFFSET_OUT_OF_RANGE on a follower, like Kafka's AbstractFetcherThread.fetchOffsetAndTruncate.
 *
 * ListOffsets returns the leader's log end offset. If that is below the fetch offset, the replica is truncated to it.
 * Otherwise a second request returns the leader's log start offset, and the replica restarts there. */
#include "core/wire/error.h"
#include "io/reactor/diag.h"
#include "replication/follower/offset_query.h"

static void offset_reset_truncate_done(struct partition_follow *follow)
{
    following_done(CONTAINER_OF(follow, struct following, follow), follow->error != KAFKA_ERROR_NONE);
}

/* following_done is called when the truncation has completed. */
static void offset_reset_truncate(struct offset_query *query, int64_t offset, bool restarts)
{
    struct following *following = query->following;
    struct leader *leader = query->leader;
    DIAG(leader->fetchers->io, DIAG_INFO, "truncating a replica whose fetch offset is out of range",
         "topic=%s partition=%d offset=%lld begins_anew=%s leader=%d", following->partition->topic, following->index,
         (long long)offset, restarts ? "true" : "false", leader->id);
    following->follow = (struct partition_follow){
        .done = offset_reset_truncate_done, .leader_epoch = query->leader_epoch, .offset = offset};
    offset_query_close(query);
    if (restarts)
        partition_follow_restart(following->partition, &following->follow);
    else
        partition_follow_truncate(following->partition, &following->follow);
}

static void offset_reset_got_start(struct offset_query *query, int64_t offset, int32_t epoch)
{
    if (offset > partition_log_end(query->following->partition))
        offset_reset_truncate(query, offset, true);
    else /* the offset is in range by now, or the leader has lost its epoch (KAFKA-20961) */
        following_done(offset_query_close(query), true);
}

static void offset_reset_got_end(struct offset_query *query, int64_t offset, int32_t epoch)
{
    if (offset >= partition_log_end(query->following->partition))
        offset_query_list(query, QUERY_EARLIEST, offset_reset_got_start);
    else
        offset_reset_truncate(query, offset, false);
}

void offset_reset_start(struct following *following)
{
    struct offset_query *query = offset_query_open(following);
    if (query != NULL)
        offset_query_list(query, QUERY_LATEST, offset_reset_got_end);
}
