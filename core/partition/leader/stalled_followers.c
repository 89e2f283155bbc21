#include "core/partition/leader/stalled_followers.h"

#include "core/config/config.h"
#include "core/partition/internal.h"
#include "core/partition/leader/lead.h"
#include "core/partition/leader/replica_stall.h"
#include "io/base/duration.h"

static void stalled_followers_check(struct io_timer *timer);

void stalled_followers_init(struct partition_context *context)
{
    list_init(&context->stalls.watched);
    context->stalls.timer.fire = stalled_followers_check;
}

static void stalled_followers_schedule(struct partition_context *context)
{
    int64_t interval_ns = context->config->ringmain_replica_stall_time_max_ms * NS_PER_MS / REPLICA_STALL_CHECKS;
    if (io_timer_start(context->io, &context->stalls.timer, io_now_ns(context->io) + interval_ns) != ERR_OK)
        MAYBE(false); /* the next request that waits starts it */
}

void stalled_followers_watch(struct partition *partition)
{
    struct partition_context *context = partition->_context;
    if (context->config->ringmain_replica_stall_time_max_ms == 0)
        return;
    if (list_empty(&partition->replicas->stall.link))
        list_push_back(&context->stalls.watched, &partition->replicas->stall.link);
    if (!io_timer_running(&context->stalls.timer))
        stalled_followers_schedule(context);
}

static struct replica_target stalled_followers_oldest(const struct partition *partition, int64_t now_ns)
{
    const struct list *appends = &partition->_waiting.appends, *checks = &partition->_waiting.leadership_checks;
    if (!list_empty(appends)) {
        const struct partition_append *append = CONTAINER_OF(appends->next, struct partition_append, link);
        return (struct replica_target){.offset = append->last_offset + 1, .since_ns = append->waits_ns};
    }
    if (!list_empty(checks)) {
        const struct partition_roll_call *check = CONTAINER_OF(checks->next, struct partition_roll_call, _link);
        return (struct replica_target){.check = check->_number, .since_ns = now_ns};
    }
    return (struct replica_target){0};
}

static _Atomic(int64_t) *stalled_followers_time_of(const struct partition *partition, const struct replica *replica)
{
    return &partition->_context->limits->stalled_ns[(uint32_t)replica->id % SLOW_LINKS_MAX];
}

static void stalled_followers_tell_other_partitions(const struct partition *partition, int64_t now_ns)
{
    for (int32_t i = 0; i < partition->replicas->count; i++) {
        const struct replica *replica = &partition->replicas->items[i];
        if (replica->in_isr && replica->is_stalled)
            atomic_store(stalled_followers_time_of(partition, replica), now_ns);
    }
}

static void stalled_followers_observe(struct partition *partition, const struct replicas_leader *leader)
{
    const struct slow_links *links = &partition->_context->limits->slow_links;
    for (int32_t i = 0; i < partition->replicas->count; i++) {
        struct replica *replica = &partition->replicas->items[i];
        int64_t stalled_ns = atomic_load(stalled_followers_time_of(partition, replica));
        replica->has_recent_stall = stalled_ns > MAX(leader->now_ns - leader->stall_ns, 0);
        replica_stall_observe(replica, slow_links_moved_ns(links, replica->id), leader);
    }
}

static void stalled_followers_check_partition(struct partition *partition)
{
    if (partition->state != PARTITION_ONLINE)
        return;
    const struct replicas_leader leader = lead_position(partition);
    stalled_followers_observe(partition, &leader);
    enum replica_stall_result result =
        replica_stall_check(partition->replicas, &leader, stalled_followers_oldest(partition, leader.now_ns));
    if (result == REPLICA_STALL_IDLE)
        return;
    stalled_followers_watch(partition);
    if (result == REPLICA_STALL_SHRINK) {
        stalled_followers_tell_other_partitions(partition, leader.now_ns);
        partition->_context->listener->isr_change_due(partition);
    }
    lead_advance(partition);
}

/* A check may complete requests, whose callbacks may watch or remove any partition: so the list is set aside first. */
static void stalled_followers_check(struct io_timer *timer)
{
    struct partition_context *context = CONTAINER_OF(timer, struct partition_context, stalls.timer);
    struct list due;
    list_take(&due, &context->stalls.watched);
    for (struct list *link; (link = list_pop_front(&due)) != NULL;)
        stalled_followers_check_partition(CONTAINER_OF(link, struct replicas, stall.link)->stall.partition);
}

void stalled_followers_note_absent(const struct partition *partition, struct replica *replica)
{
    const struct partition_context *context = partition->_context;
    if (context->config->ringmain_replica_stall_time_max_ms > 0 && io_now_ns(context->io) >= replica->paces_until_ns)
        replica->is_stalled = true;
}

void stalled_followers_before_change(struct partition *partition)
{
    const struct slow_links *links = &partition->_context->limits->slow_links;
    const struct replicas_leader leader = lead_position(partition);
    for (int32_t i = 0; i < partition->replicas->count; i++) {
        struct replica *replica = &partition->replicas->items[i];
        if (!replica->in_isr)
            continue;
        /* A partition removes it only when a request waits, which can be long after its last fetch. */
        int64_t fetched_ns = MAX(replica->fetched_ns, leader.now_ns - leader.lag_ns);
        bool was_full = slow_links_was_full(links, replica->id, fetched_ns - 2 * leader.stall_ns);
        replica->paces_until_ns = was_full ? leader.now_ns + leader.lag_ns : 0;
    }
}

int64_t stalled_followers_pace(struct partition *partition, size_t bytes)
{
    struct slow_links *links = &partition->_context->limits->slow_links;
    int64_t now_ns = io_recent_ns(partition->_context->io), until_ns = 0;
    for (int32_t i = 0; i < partition->replicas->count; i++) {
        const struct replica *replica = &partition->replicas->items[i];
        if (!replica->in_isr && now_ns < replica->paces_until_ns)
            until_ns = MAX(until_ns, slow_links_pace(links, replica->id, (int64_t)bytes, now_ns));
    }
    return until_ns;
}
