#include "core/partition/leader/stalled_followers.h"

#include "core/config/config.h"
#include "core/partition/internal.h"
#include "core/partition/leader/lead.h"
#include "core/partition/leader/replica_stall.h"
#include "core/partition/leader/stalled_disk.h"
#include "io/base/duration.h"

enum {
    STALL_CHECK_MS = 125,
    STALL_BLOCKED_CHECKS = 3, /* it has not fetched for the limit already, as when another partition holds it up */
    STALL_REPORT_VALID_MS = 500,
};

static void stalled_followers_check(struct io_timer *timer);

void stalled_followers_init(struct partition_context *context)
{
    list_init(&context->stalls.watched);
    context->stalls.timer.fire = stalled_followers_check;
}

void stalled_followers_watch(struct partition *partition)
{
    struct partition_context *context = partition->_context;
    if (list_empty(&partition->replicas->stall.link))
        list_push_back(&context->stalls.watched, &partition->replicas->stall.link);
    if (!io_timer_running(&context->stalls.timer) &&
        io_timer_start(context->io, &context->stalls.timer, io_now_ns(context->io) + STALL_CHECK_MS * NS_PER_MS) !=
            ERR_OK)
        MAYBE(false); /* the next request that waits starts it */
}

/* ---- reports ----------------------------------------------------------------------------------------------------- */

/* Brokers whose ids collide replace each other's report, which only delays a removal. */
static struct disk_report_slot *stalled_followers_slot(struct node_limits *limits, int32_t broker_id)
{
    return &limits->disk_reports[(uint32_t)broker_id % COUNT_OF(limits->disk_reports)];
}

void stalled_followers_note_report(struct node_limits *limits, int32_t broker_id, int64_t now_ns)
{
    struct disk_report_slot *slot = stalled_followers_slot(limits, broker_id);
    atomic_store(&slot->broker_id, broker_id);
    atomic_store(&slot->until_ns, now_ns + STALL_REPORT_VALID_MS * NS_PER_MS);
}

/* How many checks make that follower stalled. 0: none, it gets replica.lag.time.max.ms. */
static int32_t stalled_followers_limit(const struct partition_context *context, const struct replica *replica,
                                       int64_t now_ns)
{
    const struct broker_config *config = context->config;
    const struct disk_report_slot *slot = stalled_followers_slot(context->limits, replica->id);
    bool is_reported = now_ns < atomic_load(&slot->until_ns) && atomic_load(&slot->broker_id) == replica->id;
    int32_t configured_ms = config->ringmain_replica_stall_time_max_ms;
    if (configured_ms == 0 || (configured_ms < 0 && !is_reported))
        return 0;
    int64_t limit_ms = stalled_disk_limit_ms(config);
    if (replica->progress_ns < now_ns - (limit_ms + config->replica_fetch_wait_max_ms) * NS_PER_MS)
        return STALL_BLOCKED_CHECKS;
    return (int32_t)MAX(1 + (limit_ms - 1) / STALL_CHECK_MS, STALL_BLOCKED_CHECKS);
}

/* ---- checks ------------------------------------------------------------------------------------------------------ */

static struct replica_target stalled_followers_oldest(const struct partition *partition)
{
    const struct list *appends = &partition->_waiting.appends, *checks = &partition->_waiting.leadership_checks;
    if (!list_empty(appends))
        return (struct replica_target){.offset =
                                           CONTAINER_OF(appends->next, struct partition_append, link)->last_offset + 1};
    if (!list_empty(checks))
        return (struct replica_target){.check = CONTAINER_OF(checks->next, struct partition_roll_call, _link)->_number};
    return (struct replica_target){0};
}

static void stalled_followers_check_partition(struct partition *partition)
{
    struct partition_context *context = partition->_context;
    struct replicas *replicas = partition->replicas;
    if (partition->state != PARTITION_ONLINE ||
        !replica_stall_begin_check(replicas, stalled_followers_oldest(partition)))
        return;
    const struct replicas_leader leader = lead_position(partition);
    bool shrinks = false;
    for (struct replica *replica = replicas->items; replica < replicas->items + replicas->count; replica++) {
        if (replica->id != replicas->own_id)
            replica_stall_check(replicas, replica, &leader, stalled_followers_limit(context, replica, leader.now_ns));
        shrinks |= replica->state == REPLICA_STALLED;
    }
    stalled_followers_watch(partition);
    if (shrinks)
        context->listener->isr_change_due(partition);
    lead_advance(partition); /* also for the rules that depend on the time */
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
