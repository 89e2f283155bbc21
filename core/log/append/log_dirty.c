/* Bytes in the page cache that the device has not been told of: counted for a shard, and sent on their way early, so
 * that the kernel has no reason to make a writer wait. */
#include "core/log/log_internal.h"

/* So much of one segment is sent on its way together. More is a longer wait for whom the device answers meanwhile, and
 * for who shares the core with the worker; less is more calls. So it is little while little comes. */
enum {
    BEHIND_BYTES = 1 << 20,
    BEHIND_BYTES_CALM = 128 << 10, /* when nothing was sent for BEHIND_CALM_NS */
    BEHIND_CALM_NS = 1000000,
    BEHIND_BYTES_PRESSED = 64 << 10 /* when the shard has used up half of its budget */
};

void log_settle(struct log *log, struct segment *segment, int64_t pos)
{
    if (pos <= segment->settled_pos)
        return;
    if (log->budget != NULL)
        log->budget->dirty_bytes -= pos - segment->settled_pos;
    segment->settled_pos = pos;
}

static void behind_done(struct io_op *op)
{
    struct log_writeback *behind = CONTAINER_OF(op, struct log_writeback, op);
    struct segment *segment = behind->segment;
    struct log *log = segment->ref.log;
    behind->segment = NULL;
    segment->settling = false;
    log_evict(log, segment, segment->settled_pos); /* the previous writeback has had time to finish */
    log_ref_release(&segment->ref);
    /* Where the file system cannot do it the kernel does it in its own time. */
    log_settle(log, segment, behind->end_pos);
    if (op->err != ERR_IO)
        return;
    log->sealed = true;
    if (log->listener != NULL)
        log->listener->moved(log->listener);
}

static int64_t enough_to_send(const struct log *log, bool is_time, int64_t now_ns)
{
    const struct log_budget *budget = log->budget;
    if (budget->dirty_bytes > budget->limit_bytes / 2)
        return BEHIND_BYTES_PRESSED;
    if (is_time && log->load.is_follower && log->buffer != NULL) /* only clean pages can be evicted */
        return BEHIND_BYTES_CALM;
    return is_time && now_ns - budget->_sent_ns >= BEHIND_CALM_NS ? BEHIND_BYTES_CALM : BEHIND_BYTES;
}

void log_write_behind(struct log *log, struct segment *segment, bool is_time)
{
    struct log_budget *budget = log->budget;
    int64_t now_ns = io_now_ns(log->io), end_pos = write_buffer_written_pos(segment);
    if (budget == NULL || segment->settling || log->flush.is_background ||
        end_pos - segment->settled_pos < enough_to_send(log, is_time, now_ns))
        return;
    for (int i = 0; i < LOG_WRITEBACKS; i++) {
        struct log_writeback *behind = &budget->_writebacks[i];
        if (behind->segment != NULL)
            continue;
        budget->_sent_ns = now_ns;
        behind->segment = segment;
        behind->end_pos = end_pos;
        behind->op.done = behind_done;
        segment->settling = true;
        log_hold(segment);
        io_writeback(log->io, &behind->op, segment->file, segment->settled_pos, end_pos - segment->settled_pos);
        return;
    }
}
