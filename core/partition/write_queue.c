#include "core/partition/write_queue.h"

#include "core/log/append/log_background.h"
#include "core/partition/internal.h"

enum {
    THREADS_OF_ONLY_DIR = 8, /* each of several directories has one */
    WINDOW_NS = 100000000,
    /* A load is heavy from 40 MB/s or 2,500 writes per second. Below that, threads cost a few percent of a core. */
    HEAVY_COST = 4 << 20,
    COST_OF_WRITE = 16 << 10,
    CHECK_NS = 250000000,
    BLOCKED_NS = 2000000000,
};

static bool has_several_dirs(const struct partition_context *context)
{
    return log_dirs_count(context->dirs) > 1;
}

static bool has_free_thread(const struct partition_context *context, const struct write_queue *queue)
{
    return queue->running < (has_several_dirs(context) ? 1 : THREADS_OF_ONLY_DIR);
}

int64_t write_queue_blocked_ns(const struct partition_context *context, int dir)
{
    const struct write_queue *queue = &context->writes.dirs[dir];
    return queue->running > 0 && has_several_dirs(context) ? io_now_ns(context->io) - queue->began_ns : 0;
}

/* ---- choosing ---------------------------------------------------------------------------------------------------- */

static void write_queue_advance_window(struct write_queues *queues, int64_t now_ns)
{
    int64_t passed_ns = now_ns - queues->window_ns;
    if (passed_ns < WINDOW_NS)
        return;
    queues->is_heavy = queues->window_cost >= HEAVY_COST && passed_ns < 2 * WINDOW_NS;
    queues->window_ns = now_ns;
    queues->window_cost = 0;
}

void write_queue_count(struct partition_context *context, uint64_t bytes)
{
    struct write_queues *queues = &context->writes;
    queues->window_cost += bytes > COST_OF_WRITE ? (int64_t)bytes : COST_OF_WRITE;
    queues->is_heavy |= queues->window_cost >= HEAVY_COST;
}

static bool write_queue_allows_inline(const struct partition *partition)
{
    struct partition_context *context = partition->_context;
    if (!has_several_dirs(context)) /* a backlog's fsyncs keep ext4's journal busy, for which each write waits */
        return !log_is_background(partition->log);
    write_queue_advance_window(&context->writes, io_now_ns(context->io));
    /* A write that becomes overdue counts as the directory's write by a thread. */
    return context->writes.is_heavy && context->writes.dirs[partition->_dir].running == 0 &&
           !log_is_stalled(partition->log);
}

enum write_path write_queue_choose(struct partition *partition)
{
    struct partition_context *context = partition->_context;
    struct write_queue *queue = &context->writes.dirs[partition->_dir];
    if (queue->is_blocked)
        return WRITE_REJECTED;
    if (!log_is_over_budget(partition->log) && write_queue_allows_inline(partition))
        return WRITE_INLINE;
    if (has_free_thread(context, queue))
        return WRITE_BY_THREAD;
    if (list_empty(&partition->_appends.write_link))
        list_push_back(&queue->waiting, &partition->_appends.write_link);
    return WRITE_LATER;
}

/* ---- writes by threads ------------------------------------------------------------------------------------------- */

static void write_queue_run(struct partition_context *context, struct write_queue *queue)
{
    while (!list_empty(&queue->waiting) && (queue->is_blocked || has_free_thread(context, queue))) {
        struct partition *partition =
            CONTAINER_OF(list_pop_front(&queue->waiting), struct partition, _appends.write_link);
        /* A former leader's appends and its fetch response share one place in the queue. */
        if (!follow_resume_append(partition))
            partition_append_queue(partition);
        else if (!list_empty(&partition->_appends.queued))
            partition_run_later(partition);
    }
}

/* Without memory for the timer, the directory's next checkpoint finds the stall. */
static void write_queue_check_later(struct partition_context *context)
{
    if (has_several_dirs(context) && !io_timer_running(&context->writes.timer))
        (void)!io_timer_start(context->io, &context->writes.timer, io_now_ns(context->io) + CHECK_NS);
}

void write_queue_begin(struct partition *partition)
{
    struct partition_context *context = partition->_context;
    struct write_queue *queue = &context->writes.dirs[partition->_dir];
    ASSERT(has_free_thread(context, queue));
    queue->running++;
    queue->began_ns = io_recent_ns(context->io);
    queue->checks = 0;
    queue->writer = partition;
    metrics_add(context->metrics, METRIC_RING_APPENDS, 1);
    write_queue_check_later(context);
}

int64_t write_queue_end(struct partition_context *context, int dir)
{
    struct write_queue *queue = &context->writes.dirs[dir];
    int64_t taken_ns = io_recent_ns(context->io) - queue->began_ns;
    ASSERT(queue->running > 0);
    queue->running--;
    if (queue->checks >= 2)
        log_dirs_end_io(context->dirs, dir);
    queue->checks = 0;
    queue->is_blocked = false;
    write_queue_run(context, queue);
    return taken_ns;
}

/* Time is counted in checks, so that a pause of the process does not count. Appends that wait hold request memory,
 * which the other directories need, so they are rejected once the directory is blocked. */
static void write_queue_check(struct io_timer *timer)
{
    struct partition_context *context = CONTAINER_OF(timer, struct partition_context, writes.timer);
    for (int dir = 0; dir < log_dirs_count(context->dirs); dir++) {
        struct write_queue *queue = &context->writes.dirs[dir];
        if (queue->running == 0)
            continue;
        write_queue_check_later(context);
        if (queue->is_blocked) {
            partition_time_out_write(queue->writer); /* a shutdown may have begun since */
            continue;
        }
        if (++queue->checks == 2)
            log_dirs_begin_io(context->dirs, dir);
        if (queue->checks <= BLOCKED_NS / CHECK_NS)
            continue;
        queue->is_blocked = true;
        partition_time_out_write(queue->writer);
        partition_run_later(queue->writer);
        write_queue_run(context, queue);
    }
}

/* ---- drives ------------------------------------------------------------------------------------------------------ */

struct write_drive {
    struct log_drive drive;
    struct log_dirs *dirs;
    int dir;
};

static void write_queue_overdue_changed(struct log_drive *base, bool is_overdue)
{
    const struct write_drive *drive = CONTAINER_OF(base, struct write_drive, drive);
    if (is_overdue)
        log_dirs_begin_io(drive->dirs, drive->dir);
    else
        log_dirs_end_io(drive->dirs, drive->dir);
}

struct log_drive *write_queue_drive(const struct partition *partition)
{
    struct write_drive *drives = partition->_context->writes.drives;
    return drives == NULL ? NULL : &drives[partition->_dir].drive;
}

enum err write_queues_init(struct partition_context *context)
{
    struct write_queues *queues = &context->writes;
    for (int dir = 0; dir < LOG_DIRS_MAX; dir++)
        list_init(&queues->dirs[dir].waiting);
    queues->timer.fire = write_queue_check;
    if (!has_several_dirs(context))
        return ERR_OK;
    queues->drive_count = log_dirs_count(context->dirs);
    queues->drives = mem_alloc_zero(context->mem, (size_t)queues->drive_count * sizeof(*queues->drives));
    enum err err = queues->drives == NULL ? ERR_NO_MEMORY : ERR_OK;
    for (int dir = 0; err == ERR_OK && dir < queues->drive_count; dir++) {
        const struct log_drive drive = {.is_stalled = log_dirs_blocked_flag(context->dirs, dir),
                                        .overdue_changed = write_queue_overdue_changed};
        queues->drives[dir] = (struct write_drive){drive, context->dirs, dir};
        err = log_drive_init(&queues->drives[dir].drive, context->io);
    }
    return err;
}

void write_queues_fini(struct partition_context *context)
{
    struct write_queues *queues = &context->writes;
    io_timer_stop(context->io, &queues->timer);
    if (queues->drives == NULL)
        return;
    for (int dir = 0; dir < queues->drive_count; dir++)
        log_drive_fini(&queues->drives[dir].drive);
    mem_free(context->mem, queues->drives, (size_t)queues->drive_count * sizeof(*queues->drives));
}
