/* Keeps replicas that are catching up away from those for which producers wait. They are fetched over a second
 * connection to their leader, and written in the background (docs/decisions/replica-fetches.md).
 *
 *                         it is outside the ISR, and is behind or has a new leader
 *   ordinary fetcher  ------------------------------------------------------------>  backlog fetcher
 *                     <------------------------------------------------------------
 *                           it has reached the high watermark, or is in the ISR
 */
#include "core/log/append/log_background.h"
#include "core/partition/context.h"
#include "core/partition/repair.h"
#include "io/base/array.h"
#include "io/base/duration.h"
#include "replication/follower/internal.h"

enum {
    BACKLOG_JOIN_MS = 1000, /* a replica that is about to join may need several fetches for its last records */
    BACKLOG_HUNG_MS = 500,
    BACKLOG_SMALL_SHARE = 16, /* of replica.fetch.max.bytes */
};

bool backlog_is_possible(const struct fetchers *fetchers, const struct partition *partition)
{
    const struct image_partition *image = partition->image;
    return image != NULL && !ids_contain(image->isr, image->isr_count, fetchers->options.node_id);
}

static bool backlog_may_take(const struct following *following)
{
    const struct fetchers *fetchers = following->leader->fetchers;
    return backlog_is_possible(fetchers, following->partition) && io_now_ns(fetchers->io) >= following->joins_until_ns;
}

static bool backlog_is_wanted(const struct following *following)
{
    return (following->is_behind || repair_is_withdrawn(following->partition)) && backlog_may_take(following);
}

void backlog_sort(struct leader *leader)
{
    LIST_EACH_ENTRY (struct following, following, &leader->due, link) {
        if (following->partition == NULL || following->is_busy || (leader->is_fetching && following->is_requested) ||
            backlog_is_wanted(following) == leader->is_backlog)
            continue;
        struct leader *other = leader_of(leader->fetchers, leader->id, !leader->is_backlog);
        if (other == NULL) /* either fetcher can copy it */
            return;
        leader->wants_session |= following->in_session; /* or the session would report an old fetch offset */
        following->is_slow = false;
        if (leader->is_backlog)
            following->joins_until_ns = io_now_ns(leader->fetchers->io) + BACKLOG_JOIN_MS * NS_PER_MS;
        following_assign(following, other);
    }
}

bool backlog_is_background(const struct following *following, int64_t response_bytes)
{
    const struct broker_config *config = fetchers_image(following->leader->fetchers)->config;
    return response_bytes > config->replica_fetch_max_bytes / BACKLOG_SMALL_SHARE && backlog_may_take(following);
}

/* The drive's queue must be short before a replica with producers gets its last records, and joins the ISR. */
void backlog_note_response(struct following *following, int64_t high_watermark)
{
    int64_t previous = following->follow.high_watermark;
    following->leader->has_producers |= previous > 0 && high_watermark > previous;
    if (following->leader->has_producers && following->record_bytes > 0 &&
        (following->is_urgent || following->record_bytes < fetch_size_of(following)))
        log_expect_foreground(following->partition->log);
}

void backlog_note_append(struct following *following)
{
    int64_t end_offset = partition_log_end(following->partition), gained = end_offset - following->sent.fetch_offset;
    following->is_behind = gained < 0 || end_offset < following->follow.high_watermark;
    if (gained > 0)
        following->urgent_lag = following->partition->lag + gained / 2;
    if (!following->is_behind) {
        following->is_urgent = false;
        following->urgent_lag = 0;
    }
}

/* With equal turns, the lag of a busy partition among many would grow, and it would not join the ISR until the others
 * have. So it is urgent from when producers have added half of what its last turn has copied. */
void backlog_order(struct leader *leader)
{
    enum { URGENT_FETCHES_MAX = 3 }; /* then the others go first */
    bool is_urgent_turn = leader->urgent_count < URGENT_FETCHES_MAX;
    struct list later;
    list_init(&later);
    LIST_EACH_ENTRY (struct following, following, &leader->due, link) {
        bool is_ready = following->partition != NULL && !following->is_busy;
        following->is_urgent |=
            is_ready && following->urgent_lag > 0 && following->partition->lag > following->urgent_lag;
        if ((is_ready && following->is_urgent) == is_urgent_turn)
            continue;
        list_remove(&following->link);
        list_push_back(&later, &following->link);
    }
    leader->urgent_count = is_urgent_turn && !list_empty(&leader->due) ? leader->urgent_count + 1 : 0;
    list_splice(&leader->due, &later);
}

/* The response may have been too large, and the partitions may have changed before the next one. */
void backlog_note_failure(struct leader *leader)
{
    leader->has_unknown_lag |= leader->request.max_bytes == 1;
    list_splice(&leader->due, &leader->up_to_date);
    LIST_EACH_ENTRY (struct following, following, &leader->due, link) {
        following->is_urgent = false;
        following->urgent_lag = 0;
    }
}

/* Each turn waits for the unwritten responses before it, so an urgent one is larger, unless the link is the limit. */
int32_t backlog_fetch_size_of(const struct following *following)
{
    enum { QUICK_MS = 100 };
    const struct leader *leader = following->leader;
    if (leader->urgent_count == 0 || !following->is_urgent ||
        leader->response_ns - leader->request_ns > QUICK_MS * NS_PER_MS ||
        partition_follow_is_throttled(following->partition))
        return fetch_size_of(following);
    const struct image *image = fetchers_image(leader->fetchers);
    bool is_set = config_setting(image->layers.node, "replica.fetch.max.bytes") != NULL;
    int64_t bytes = MIN(image->config->replica_fetch_response_max_bytes / 2, fetch_size_room_bytes(leader->fetchers));
    return (int32_t)MAX(fetch_size_of(following), is_set ? 0 : bytes);
}

/* Right after a start. A replica that joined the ISR now would need an fsync for each append, and the backlog would
 * delay the opening. */
static bool backlog_awaits_journals(struct leader *leader)
{
    struct fetchers *fetchers = leader->fetchers;
    const struct partition_context *context = shard_data_context(fetchers->options.data);
    int64_t now_ns = io_now_ns(fetchers->io);
    bool is_opening = false;
    for (int dir = 0; dir < log_dirs_count(context->dirs); dir++) {
        if (context->journals[dir] == NULL || !journal_is_opening(context->journals[dir]))
            continue;
        journal_open_now(context->journals[dir]);
        is_opening = true;
    }
    if (fetchers->awaits_journals_until_ns == 0)
        fetchers->awaits_journals_until_ns = now_ns + BACKLOG_HUNG_MS * NS_PER_MS;
    return is_opening && now_ns < fetchers->awaits_journals_until_ns &&
           io_timer_start(fetchers->io, &leader->timer, now_ns + NS_PER_MS) == ERR_OK;
}

/* One response is fetched while the last one is written. Several log directories must not wait for one that hangs. */
bool backlog_delay_fetch(struct leader *leader)
{
    struct fetchers *fetchers = leader->fetchers;
    if (!leader->is_backlog)
        return false;
    if (backlog_awaits_journals(leader))
        return true;
    bool has_one_dir = log_dirs_count(shard_data_context(fetchers->options.data)->dirs) == 1;
    int64_t unwritten_bytes = 0, until_ns = INT64_MAX;
    LIST_EACH_ENTRY (const struct following, following, &leader->due, link) {
        int64_t hung_ns = has_one_dir ? INT64_MAX : following->busy_ns + BACKLOG_HUNG_MS * NS_PER_MS;
        if (!following->is_busy || hung_ns <= io_now_ns(fetchers->io))
            continue;
        unwritten_bytes += following->record_bytes;
        until_ns = MIN(until_ns, hung_ns);
    }
    if (unwritten_bytes <= fetchers_image(fetchers)->config->replica_fetch_response_max_bytes)
        return false;
    return until_ns == INT64_MAX || io_timer_start(fetchers->io, &leader->timer, until_ns) == ERR_OK;
}

/* Both brokers compute for a response at once, so it is only as large as the round trip and the request's length need.
 * */
static int32_t backlog_response_bytes(const struct leader *leader)
{
    enum { BYTES_PER_PARTITION = 8 << 10, BYTES_PER_NS = 1 };
    const struct broker_config *config = fetchers_image(leader->fetchers)->config;
    int64_t bytes = MAX((int64_t)config->replica_fetch_max_bytes << leader->size_doublings,
                        config->replica_fetch_response_max_bytes / (leader->urgent_count > 0 ? 2 : 5));
    for (int32_t i = 0; i < leader->request.topics.count; i++)
        bytes += (int64_t)leader->request.topics.items[i].partitions.count * BYTES_PER_PARTITION;
    return (int32_t)MIN(bytes + leader->round_trip_ns * BYTES_PER_NS, config->replica_fetch_response_max_bytes);
}

/* Nearly all its partitions change with each fetch, so a session would save nothing. A replica that has missed nothing
 * joins the ISR with its first fetch, and must not wait for a large response then. */
void backlog_adjust_request(struct leader *leader)
{
    enum { NO_SESSION_EPOCH = -1 };
    leader->request.session_epoch = NO_SESSION_EPOCH;
    leader->request.max_bytes = backlog_response_bytes(leader);
    if (leader->has_unknown_lag) {
        leader->request.max_bytes = 1;
        leader->request.max_wait_ms = 0;
    }
}
