/* core/journal/saturation.h -- inside of core/journal: whether the drive is the limit, so that writing bytes twice
 * costs throughput. docs/decisions/saturation.md has the reasons.
 *
 *            writes queue in the drive         the logs have written
 *            for three windows                 their buffers               the rate holds
 *     NONE ---------------------------> LEAVING ---------------> TRIAL ------------------> KEPT
 *       ^                                                          |                         |
 *       +---- the rate has fallen; the next wait is twice as long -+                         |
 *       +---- the load has fallen, or ten minutes have passed -------------------------------+
 *
 * In every state but NONE, smaller appends bypass the journal.
 *
 * Pure. Zero-initialize. */
#ifndef RINGMAIN_CORE_JOURNAL_SATURATION_H
#define RINGMAIN_CORE_JOURNAL_SATURATION_H

#include <stdint.h>

enum journal_saturation_state { SATURATION_NONE, SATURATION_LEAVING, SATURATION_TRIAL, SATURATION_KEPT };

struct journal_saturation_window {
    int64_t elapsed_ns;
    int64_t journaled_bytes, bypassed_bytes;
    int64_t queued_ns; /* the sum over the journal's writes */
};

struct journal_saturation {
    enum journal_saturation_state state;
    struct journal_saturation_window _window, _previous;
    int64_t _window_began_ns, _switched_ns;
    int64_t _fastest_ns; /* of all writes; that much of each is the drive's latency, and no queue */
    int _saturated_windows, _failed_trials;
    int64_t _baseline_ns;               /* the length of the last two windows before the switch */
    double _baseline_rate, _trial_rate; /* bytes per nanosecond in those, and in the last trial */
};

/* write_ns: how long the system call took, without the wait for a shard or a thread before and after it. */
void journal_saturation_add_block(struct journal_saturation *saturation, int64_t bytes, int64_t write_ns);
void journal_saturation_add_fsync(struct journal_saturation *saturation, int64_t bypassed_bytes);
/* Called after either. log_count: the logs that have entries in the journal. */
void journal_saturation_update(struct journal_saturation *saturation, int64_t block_bytes, int log_count,
                               int64_t now_ns);

#endif
