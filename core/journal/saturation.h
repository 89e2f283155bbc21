/* core/journal/saturation.h -- inside of core/journal: whether the drive is the limit, so that writing bytes twice
 * costs throughput. docs/decisions/saturation.md has the reasons.
 *
 *            writes queue in the drive         the logs have written
 *            for three windows                 their buffers               it has paid twice
 *     NONE ---------------------------> LEAVING ---------------> TRIAL ------------------> KEPT
 *       ^                                  |                       |                         |
 *       +---- the rate is far lower -------+                       |                         |
 *       +---- it does not pay; both delay the next trial ----------+                         |
 *       +---- it no longer pays, the load has fallen, or ten minutes have passed ------------+
 *
 * In every state but NONE, smaller appends bypass the journal. That pays if it raises the rate, or if it shortens the
 * wait at about the same rate.
 *
 * Pure. Zero-initialize. */
#ifndef RINGMAIN_CORE_JOURNAL_SATURATION_H
#define RINGMAIN_CORE_JOURNAL_SATURATION_H

#include <stdint.h>

enum journal_saturation_state { SATURATION_NONE, SATURATION_LEAVING, SATURATION_TRIAL, SATURATION_KEPT };

struct journal_saturation_window {
    int64_t elapsed_ns;
    int64_t journaled_bytes, bypassed_bytes;
    int64_t queued_ns;     /* the sum over the journal's writes */
    int64_t idle_ns;       /* in which neither such a write nor an awaited fsync was in progress */
    double waited_byte_ns; /* the sum over all bytes */
};

struct journal_saturation {
    enum journal_saturation_state state;
    struct journal_saturation_window _window, _previous;
    struct journal_saturation_window _baseline; /* the last two windows before the switch */
    int64_t _window_began_ns, _switched_ns;
    int64_t _added_ns;   /* the duration of the write or fsync that was added since the last update */
    int64_t _ended_ns;   /* when the one before it ended */
    int64_t _fastest_ns; /* of all writes; that much of each is the drive's latency, and no queue */
    int _streak;         /* recent windows that have spoken for the next state */
    int _backoff, _delay_windows;
};

/* write_ns: how long the system call took, without the wait for a shard or a thread before and after it.
 * wait_ns: from the first append of those bytes until they were durable. */
void journal_saturation_add_block(struct journal_saturation *saturation, int64_t bytes, int64_t write_ns,
                                  int64_t wait_ns);
void journal_saturation_add_fsync(struct journal_saturation *saturation, int64_t bypassed_bytes, int64_t wait_ns);
/* Called after either, and now and then unless the state is NONE.
 * log_count: the logs that have entries in the journal. */
void journal_saturation_update(struct journal_saturation *saturation, int64_t block_bytes, int log_count,
                               int64_t now_ns);

#endif
