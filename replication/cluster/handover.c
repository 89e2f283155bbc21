#include "replication/cluster/handover.h"

#include "core/partition/context.h"
#include "core/shard/shard_data.h"
#include "io/base/duration.h"
#include "io/reactor/diag.h"
#include "replication/cluster/alter_partition.h"

enum {
    HANDOVER_POLL_MS = 125,
    HANDOVER_IDLE_POLLS_MIN = 4, /* in broker.session.timeout.ms, for the watchdog */
    HANDOVER_BACKOFF_MIN_MS = 250,
    HANDOVER_BACKOFF_MAX_MS = 300000,
    HANDOVER_BACKOFF_FACTOR = 4,
    HANDOVER_CALM_MS = 5000, /* a backoff is forgotten if no attempt follows it within this time */
    HANDOVER_LOG_EVERY_MS = 30000,
};

static void handover_poll(struct io_timer *timer);

/* Without memory for the timer, the next change of a leader starts it again. */
static void handover_poll_in(struct alter_partition_manager *manager, int ms)
{
    struct io *io = manager->options.io;
    manager->handover.timer.fire = handover_poll;
    if (!manager->is_stopping && io_timer_start(io, &manager->handover.timer, io_now_ns(io) + ms * NS_PER_MS) != ERR_OK)
        MAYBE(false);
}

void handover_watch(struct alter_partition_manager *manager)
{
    stalled_disk_resume_polls(shard_data_context(manager->options.data));
    if (!io_timer_running(&manager->handover.timer))
        handover_poll_in(manager, HANDOVER_POLL_MS);
}

void handover_refused(struct alter_partition_manager *manager)
{
    if (!manager->handover.was_refused)
        DIAG_EVENT(manager->options.io, DIAG_WARN,
                   "the controller refused to move leadership away from this broker; either too few other replicas are "
                   "in sync, or it runs Apache Kafka or an earlier release");
    manager->handover.was_refused = true;
}

/* Proposes to resign from the directory's partitions, or only from those that have never had another leader. Returns
 * how many. The coordinators may write into the reserve, so their partitions stay while some of it is left. */
static int handover_resign(struct alter_partition_manager *manager, int dir, bool only_new)
{
    const struct log_dirs *dirs = shard_data_context(manager->options.data)->dirs;
    bool takes_internal = manager->handover.disks[dir].waited_ns > 0 || log_dirs_is_exhausted(dirs, dir);
    int count = 0;
    LIST_EACH_ENTRY (struct partition, partition, shard_data_partitions(manager->options.data), _shard.link) {
        if (partition->_dir == dir && (takes_internal || !partition->internal) &&
            (!only_new || partition->leader_epoch == 0) && partition_has_successors(partition))
            count += alter_partition_resign(manager, partition);
    }
    return count;
}

static void handover_log(struct alter_partition_manager *manager, int dir, int count)
{
    struct io *io = manager->options.io;
    struct handover_dir *state = &manager->handover.dirs[dir];
    const char *path = log_dirs_path(shard_data_context(manager->options.data)->dirs, dir);
    int64_t waited_ns = manager->handover.disks[dir].waited_ns;
    if (state->logged_ns != 0 && io_now_ns(io) - state->logged_ns < HANDOVER_LOG_EVERY_MS * NS_PER_MS)
        return;
    state->logged_ns = io_now_ns(io);
    if (waited_ns > 0)
        DIAG(io, DIAG_WARN, "handing leadership over to other in-sync replicas because this broker's disk is stalled",
             "path=%s partitions=%d waited_ms=%lld", path, count, (long long)(waited_ns / NS_PER_MS));
    else
        DIAG(io, DIAG_WARN, "handing leadership over to other in-sync replicas because a log directory is full",
             "path=%s partitions=%d", path, count);
}

/* A leader cannot see whether its followers' disks are full too. If they are, the leadership comes straight back, so
 * repeated attempts back off. The same holds for a controller that refuses. A stall is proven anew each time. */
static void handover_attempt(struct alter_partition_manager *manager, int dir)
{
    struct handover *handover = &manager->handover;
    struct handover_dir *state = &handover->dirs[dir];
    int64_t now_ns = io_now_ns(manager->options.io), due_ns = state->attempted_ns + state->backoff_ns;
    bool is_proven = handover->disks[dir].waited_ns > 0 && !handover->was_refused;
    bool backs_off = now_ns < due_ns && !is_proven;
    int count = backs_off && handover->was_refused ? 0 : handover_resign(manager, dir, backs_off);
    if (count == 0)
        return;
    handover_log(manager, dir, count);
    handover->was_refused = false;
    stalled_disk_delay_rejoin(shard_data_context(manager->options.data));
    if (backs_off)
        return;
    bool is_repeated = state->attempted_ns != 0 && now_ns < due_ns + HANDOVER_CALM_MS * NS_PER_MS && !is_proven;
    state->backoff_ns = is_repeated ? state->backoff_ns * HANDOVER_BACKOFF_FACTOR : HANDOVER_BACKOFF_MIN_MS * NS_PER_MS;
    if (state->backoff_ns > HANDOVER_BACKOFF_MAX_MS * NS_PER_MS)
        state->backoff_ns = HANDOVER_BACKOFF_MAX_MS * NS_PER_MS;
    state->attempted_ns = now_ns;
}

static void handover_poll(struct io_timer *timer)
{
    struct alter_partition_manager *manager = CONTAINER_OF(timer, struct alter_partition_manager, handover.timer);
    struct partition_context *context = shard_data_context(manager->options.data);
    int count = log_dirs_count(context->dirs);
    stalled_disk_note_delay(context, io_now_ns(context->io) - timer->deadline_ns);
    bool is_busy = stalled_disk_poll(context, manager->handover.disks, count);
    int idle_ms = context->config->broker_session_timeout_ms / HANDOVER_IDLE_POLLS_MIN;
    idle_ms = MIN(idle_ms, STALLED_DISK_IDLE_POLL_MS);
    bool is_idle = !is_busy && idle_ms > STALLED_DISK_QUIET_POLL_MS;
    for (int dir = 0; dir < count; dir++) {
        if (manager->handover.disks[dir].waited_ns == 0 && !log_dirs_is_full(context->dirs, dir))
            continue;
        handover_attempt(manager, dir);
        is_idle = false;
    }
    context->handover.idle_poll = is_idle ? timer : NULL;
    handover_poll_in(manager, is_idle ? idle_ms : is_busy ? HANDOVER_POLL_MS : STALLED_DISK_QUIET_POLL_MS);
}
