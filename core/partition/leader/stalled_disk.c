#include "core/partition/leader/stalled_disk.h"

#include "core/partition/follower/follow.h"
#include "core/partition/internal.h"
#include "core/partition/leader/replicas.h"
#include "io/base/coverage_mark.h"
#include "io/base/duration.h"

enum { SLOWER_BY = 4, FSYNC_LIMITS = 5, FOLLOWER_SHARE = 2 /* of the limit */ };

int64_t stalled_disk_limit_ms(const struct broker_config *config)
{
    int32_t configured_ms = config->ringmain_replica_stall_time_max_ms;
    return configured_ms < 0 ? STALLED_DISK_LIMIT_MS : configured_ms;
}

/* The time since then, without a pause of this process. 0 if since_ns is 0. */
static int64_t stalled_disk_waited_ns(const struct partition_context *context, int64_t since_ns)
{
    return since_ns == 0 ? 0 : io_now_ns(context->io) - MAX(since_ns, context->handover.resumed_ns);
}

static int32_t stalled_disk_successors_needed(const struct partition *partition)
{
    return MAX(partition->config->min_insync_replicas, 1);
}

bool partition_has_successors(const struct partition *partition)
{
    return partition->state == PARTITION_ONLINE && partition->leads && partition->replicas != NULL &&
           replicas_committed_count(partition->replicas) > stalled_disk_successors_needed(partition);
}

/* Do enough in-sync followers have the record at `offset` to acknowledge it without this broker? */
static bool stalled_disk_followers_have(const struct partition *partition, int64_t offset)
{
    const struct replicas *replicas = partition->replicas;
    int32_t count = 0;
    for (int32_t i = 0; i < replicas->count; i++) {
        const struct replica *replica = &replicas->items[i];
        count += replica->id != replicas->own_id && replica_is_in_isr(replica) && replica->end_offset > offset;
    }
    return count >= stalled_disk_successors_needed(partition);
}

static void stalled_disk_note_followers(struct stalled_disk *disk, int64_t latency_ns, int64_t now_ns, int64_t limit_ns)
{
    if (latency_ns < disk->_follower_latency_ns)
        return;
    disk->_follower_latency_ns = latency_ns;
    disk->_follower_latency_until_ns = now_ns + SLOWER_BY * latency_ns + limit_ns;
}

static void stalled_disk_visit(const struct partition *partition, struct stalled_disk *disk, int64_t limit_ns)
{
    int64_t now_ns = io_now_ns(partition->_context->io), durable = log_durable_offset(partition->log);
    int64_t fsync_ns = stalled_disk_waited_ns(partition->_context, partition->_flush.started_ns);
    if (fsync_ns >= FSYNC_LIMITS * limit_ns && stalled_disk_followers_have(partition, durable))
        disk->waited_ns = fsync_ns;
    if (partition->config->durability != CONFIG_DURABILITY_FLUSHED)
        return;
    LIST_EACH_ENTRY (const struct partition_append, append, &partition->_waiting.appends, link) {
        int64_t waited_ns = stalled_disk_waited_ns(partition->_context, append->waits_ns);
        if (!stalled_disk_followers_have(partition, append->last_offset)) {
            stalled_disk_note_followers(disk, waited_ns, now_ns, limit_ns);
            return;
        }
        if (append->last_offset >= durable && waited_ns > disk->_oldest_ns)
            disk->_oldest_ns = waited_ns;
    }
}

/* A directory is known not to respond only after it has been blocked for LOG_DIRS_STALL_MS. */
void stalled_disk_note_append(const struct partition *partition)
{
    struct partition_context *context = partition->_context;
    struct write_queue *queue = &context->writes.dirs[partition->_dir];
    if (queue->unresponsive_ns == 0 && *log_dirs_blocked_flag(context->dirs, partition->_dir))
        queue->unresponsive_ns = io_now_ns(context->io) - LOG_DIRS_STALL_MS * NS_PER_MS;
}

/* For how long the directory has kept appends from being written. */
static int64_t stalled_disk_blocked_ns(struct partition_context *context, int dir)
{
    struct write_queue *queue = &context->writes.dirs[dir];
    if (!*log_dirs_blocked_flag(context->dirs, dir))
        queue->unresponsive_ns = 0;
    if (queue->is_blocked)
        return MIN(write_queue_blocked_ns(context, dir), io_now_ns(context->io) - context->handover.resumed_ns);
    return stalled_disk_waited_ns(context, queue->unresponsive_ns);
}

/* For how long the oldest append or truncation of a follower has run. A refused one counts until its retry is due. */
static int64_t stalled_disk_follower_waited_ns(const struct partition_context *context)
{
    const struct list *running = &context->follows.running;
    int64_t retry_ms = (int64_t)context->config->replica_fetch_backoff_ms + STALLED_DISK_QUIET_POLL_MS;
    if (context->follows.refused_ns > 0 && io_now_ns(context->io) - context->follows.refused_ns < retry_ms * NS_PER_MS)
        return INT64_MAX;
    if (list_empty(running))
        return 0;
    return stalled_disk_waited_ns(context,
                                  CONTAINER_OF(running->next, struct partition_follow, _running_link)->_begun_ns);
}

void stalled_disk_note_delay(struct partition_context *context, int64_t delay_ns)
{
    if (delay_ns <= STALLED_DISK_QUIET_POLL_MS * NS_PER_MS)
        return;
    COVERAGE_MARK(pause_does_not_count_as_stalled_disk);
    context->handover.resumed_ns = io_now_ns(context->io);
}

bool stalled_disk_poll(struct partition_context *context, struct stalled_disk *disks, int count)
{
    const struct list *const lists[] = {&context->flush.unflushed, &context->flush.short_interval,
                                        &context->flush.flushing};
    int64_t limit_ns = stalled_disk_limit_ms(context->config) * NS_PER_MS;
    int64_t follower_ns = stalled_disk_follower_waited_ns(context);
    bool has_dirty = follower_ns > 0;
    atomic_fetch_add_explicit(&context->progress.polls, 1, memory_order_relaxed);
    for (int dir = 0; dir < count; dir++) {
        disks[dir].waited_ns = disks[dir]._oldest_ns = 0;
        if (io_now_ns(context->io) > disks[dir]._follower_latency_until_ns)
            disks[dir]._follower_latency_ns = 0;
    }
    for (size_t i = 0; i < COUNT_OF(lists) && limit_ns > 0; i++)
        LIST_EACH_ENTRY (const struct partition, partition, lists[i], _flush.link) {
            has_dirty = true;
            if (partition_has_successors(partition))
                stalled_disk_visit(partition, &disks[partition->_dir], limit_ns);
            else if (!partition->leads &&
                     partition_needs_flush(partition)) /* a former leader cannot fetch until then */
                follower_ns = MAX(follower_ns, stalled_disk_waited_ns(context, partition->_flush.started_ns));
        }
    for (int dir = 0; dir < count; dir++) {
        struct stalled_disk *disk = &disks[dir];
        if (disk->_oldest_ns > limit_ns / 4 * 3 && disk->_oldest_ns >= SLOWER_BY * disk->_follower_latency_ns)
            disk->waited_ns = disk->_oldest_ns;
        int64_t blocked_ns = stalled_disk_blocked_ns(context, dir);
        if (limit_ns > 0 && blocked_ns >= limit_ns)
            disk->waited_ns = blocked_ns;
        has_dirty |= context->writes.dirs[dir].running > 0 || blocked_ns > 0;
    }
    atomic_store_explicit(&context->progress.has_stalled_follower,
                          limit_ns > 0 && follower_ns >= limit_ns / FOLLOWER_SHARE, memory_order_relaxed);
    return has_dirty;
}

void stalled_disk_resume_polls(struct partition_context *context)
{
    struct io_timer *timer = context->handover.idle_poll;
    int64_t at_ns = io_now_ns(context->io) + STALLED_DISK_QUIET_POLL_MS * NS_PER_MS;
    context->handover.idle_poll = NULL;
    if (timer != NULL && io_timer_running(timer) && timer->deadline_ns > at_ns &&
        io_timer_start(context->io, timer, at_ns) != ERR_OK)
        UNREACHABLE(); /* moving a timer needs no memory */
}

void partition_step_down(struct partition *partition)
{
    partition->leads = false;
    partition->_role.is_leaderless = true;
    partition->_context->handover.stepped_down_ns = io_now_ns(partition->_context->io);
    partition_take_role(partition);
    partition_moved(partition);
}

bool partition_has_stepped_down(const struct partition *partition)
{
    return partition->_role.is_leaderless && partition->image != NULL &&
           partition->image->leader == partition->_context->broker_id;
}

bool partition_metadata_is_outdated(const struct partition *partition)
{
    enum { IMAGE_DUE_NS = 100 * NS_PER_MS };
    const struct partition_context *context = partition->_context;
    return partition_has_stepped_down(partition) && !partition->tiered.is_held_back &&
           io_now_ns(context->io) - context->handover.stepped_down_ns > IMAGE_DUE_NS;
}

void stalled_disk_delay_rejoin(struct partition_context *context)
{
    context->handover.rejoin_ns = io_now_ns(context->io) + stalled_disk_limit_ms(context->config) * NS_PER_MS / 4 * 3;
}

int64_t partition_rejoin_wait_ns(const struct partition *partition)
{
    int64_t wait_ns = partition->_context->handover.rejoin_ns - io_now_ns(partition->_context->io);
    return wait_ns > 0 && !partition_may_be_elected(partition) ? wait_ns : 0;
}
