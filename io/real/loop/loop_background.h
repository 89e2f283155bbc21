/* io/real/loop/loop_background.h -- a shard's background writeback, and the reads that need its own readahead.
 *
 * They wait for the drive's queue in threads of their own, so that they occupy none that an fsync needs. */
#ifndef RINGMAIN_IO_REAL_LOOP_LOOP_BACKGROUND_H
#define RINGMAIN_IO_REAL_LOOP_LOOP_BACKGROUND_H

#include "io/real/loop/loop.h"

void loop_background_open(struct loop *loop);
void loop_background_close(struct loop *loop);
void loop_background_set_limit(struct loop *loop, unsigned thread_count);
/* Like loop_submit, for LOOP_READ, LOOP_SEND_READ and LOOP_WRITEBACK. */
void loop_background_submit(struct loop *loop, struct io_op *op, enum loop_kind kind);
void loop_background_reap(struct loop *loop);
void loop_note_foreground(struct io *io, io_file file, int64_t bytes, int64_t taken_ns);

static inline bool loop_background_has_completions(const struct loop *loop)
{
    return atomic_load(&loop->read_lane.done) != NULL || atomic_load(&loop->writeback_lane.done) != NULL;
}

#endif
