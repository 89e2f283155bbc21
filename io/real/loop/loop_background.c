#include "io/real/loop/loop_background.h"

#include "io/real/drive/drive_io.h"
#include "io/real/drive/drive_queue.h"
#include "io/real/loop/loop_send.h"

static size_t loop_background_needed_bytes(const struct io_op *op)
{
    return op->_kind == LOOP_SEND_READ ? loop_send_left(CONTAINER_OF(op, struct io_send, _op))
                                       : loop_range_of(op).length;
}

static void loop_background_read(struct io_op *op)
{
    struct loop_range range = loop_range_of(op);
    op->result =
        drive_io_read_part(range.file, range.buffer, range.length, range.pos, loop_background_needed_bytes(op));
}

static void loop_background_write_back(struct io_op *op)
{
    struct loop_range range = loop_range_of(op);
    op->result = drive_io_writeback(range.file, range.pos, (int64_t)range.length);
}

void loop_background_open(struct loop *loop)
{
    write_lane_open(&loop->read_lane, &loop->io, loop_wake);
    loop->read_lane.perform = loop_background_read;
    loop->read_lane.name = "read-lane";
    write_lane_open(&loop->writeback_lane, &loop->io, loop_wake);
    loop->writeback_lane.perform = loop_background_write_back;
    loop->writeback_lane.name = "writeback-lane";
    loop->read_lane.cpus = loop->writeback_lane.cpus = *loop->helper_cpus;
    loop_background_set_limit(loop, LOOP_WORKERS);
}

void loop_background_close(struct loop *loop)
{
    write_lane_close(&loop->read_lane);
    write_lane_close(&loop->writeback_lane);
}

void loop_background_set_limit(struct loop *loop, unsigned thread_count)
{
    write_lane_set_limit(&loop->read_lane, (int)thread_count);
    write_lane_set_limit(&loop->writeback_lane, (int)thread_count);
}

void loop_background_submit(struct loop *loop, struct io_op *op, enum loop_kind kind)
{
    op->_kind = (uint8_t)kind;
    io_file file = loop_range_of(op).file;
    bool is_whole_read = kind != LOOP_WRITEBACK && loop_background_needed_bytes(op) == loop_range_of(op).length;
    if (is_whole_read && drive_queue_is_idle(drive_queue_of(file)))
        drive_io_resume_readahead(file);
    else if (write_lane_submit(kind == LOOP_WRITEBACK ? &loop->writeback_lane : &loop->read_lane, op))
        return;
    loop_submit(loop, op, kind);
}

void loop_background_reap(struct loop *loop)
{
    struct list ops;
    list_init(&ops);
    write_lane_take(&loop->read_lane, &ops);
    write_lane_take(&loop->writeback_lane, &ops);
    loop->workers.is_reaping_lanes = true;
    LIST_POP_EACH (struct io_op, op, &ops, _link) {
        if (op->_kind == LOOP_SEND_READ)
            loop_send_done(loop, op, (int)op->result);
        else
            loop_file_done(loop, op, (int)op->result);
    }
    loop->workers.is_reaping_lanes = false;
}

void loop_note_foreground(struct io *io, io_file file, int64_t bytes, int64_t taken_ns)
{
    drive_queue_note_write(file, DRIVE_FSYNC, bytes, taken_ns);
}
