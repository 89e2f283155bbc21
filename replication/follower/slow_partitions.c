/* Decides whether the next fetch waits for the partitions that are still storing the last response. Its fetch offsets
 * acknowledge their records, so waiting saves a request. But no other partition gets records meanwhile. A partition
 * that is not waited for is *overdue*: it leaves the fetch session until it is done
 * (docs/decisions/replica-fetches.md). */
#include "core/partition/context.h"
#include "io/base/duration.h"
#include "replication/follower/internal.h"

enum { WAIT_MS = 5, WAIT_WITHOUT_MEMORY_MS = 500, POLL_MIN_MS = 2, POLL_SHARE = 4 };

/* Adding a partition to the session again costs it a round trip. */
static int64_t slow_partitions_limit_ns(const struct leader *leader)
{
    return WAIT_MS * NS_PER_MS + leader->round_trip_ns;
}

void slow_partitions_note_append(struct following *following)
{
    const struct leader *leader = following->leader;
    following->is_slow = io_now_ns(leader->fetchers->io) - following->busy_ns > slow_partitions_limit_ns(leader);
}

static bool slow_partitions_awaits_fsync(const struct following *following)
{
    return following->partition != NULL && partition_follow_awaits_fsync(following->partition, &following->follow);
}

/* Until when the next fetch waits for this busy partition. */
static int64_t slow_partitions_deadline_ns(const struct following *following)
{
    const struct fetchers *fetchers = following->leader->fetchers;
    bool has_one_dir = log_dirs_count(shard_data_context(fetchers->options.data)->dirs) == 1;
    if (has_one_dir && slow_partitions_awaits_fsync(following) && log_is_journaled(following->partition->log))
        return INT64_MAX; /* the other partitions would wait for the same journal */
    if (following->memory != NULL && mem_available(fetchers->mem) < fetchers->mem->limit / 2)
        return has_one_dir ? INT64_MAX : following->busy_ns + WAIT_WITHOUT_MEMORY_MS * NS_PER_MS; /* it may hang */
    /* A partition that returns to the session gets a response without records, which must not leave it out again. */
    bool is_slow = following->is_slow && following->record_bytes > 0;
    return following->busy_ns + (is_slow ? 0 : slow_partitions_limit_ns(following->leader));
}

bool slow_partitions_delay_fetch(struct leader *leader)
{
    struct fetchers *fetchers = leader->fetchers;
    bool has_others = !list_empty(&leader->up_to_date);
    if (leader->busy_count == 0)
        return false;
    LIST_EACH_ENTRY (struct following, following, &leader->due, link) {
        has_others |= !following->is_busy && following->partition != NULL;
        if (slow_partitions_awaits_fsync(following))
            fetch_memory_release(fetchers->mem, &following->memory);
        int64_t until_ns = following->is_busy && !following->is_overdue ? slow_partitions_deadline_ns(following) : 0;
        if (until_ns <= io_now_ns(fetchers->io))
            continue;
        if (until_ns != INT64_MAX && (!io_timer_running(&leader->timer) || leader->timer.deadline_ns > until_ns))
            (void)!io_timer_start(fetchers->io, &leader->timer, until_ns); /* without memory it waits for them */
        return true;
    }
    if (!has_others)
        return true;
    LIST_EACH_ENTRY (struct following, following, &leader->due, link)
        following->is_overdue = following->is_busy;
    return false;
}

/* Only a Ringmain leader ends its wait when an overdue partition is done (leader_interrupt_fetch). Others are polled,
 * which delays that partition's acknowledgement by a quarter at most. */
int32_t slow_partitions_max_wait_ms(const struct leader *leader, int32_t most_ms)
{
    if (leader->busy_count == 0 || node_link_is_verified(&leader->node))
        return most_ms;
    LIST_EACH_ENTRY (const struct following, following, &leader->due, link) {
        int64_t wait_ms = (io_now_ns(leader->fetchers->io) - following->busy_ns) / NS_PER_MS / POLL_SHARE;
        wait_ms = MAX(wait_ms, POLL_MIN_MS);
        if (following->is_busy && wait_ms < most_ms)
            most_ms = (int32_t)wait_ms;
    }
    return most_ms;
}
