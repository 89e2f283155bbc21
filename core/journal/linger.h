/* core/journal/linger.h -- inside of core/journal: how long a block waits for more appends (group commit).
 *
 * A write costs about the same for one small append as for ten. So while appends keep arriving during writes, the
 * journal has one write in flight and pauses after each. The pause follows the drive's own latency. A lone producer,
 * which sends nothing while it waits for its acknowledgement, is never delayed.
 *
 * Pure. Zero-initialize. */
#ifndef RINGMAIN_CORE_JOURNAL_LINGER_H
#define RINGMAIN_CORE_JOURNAL_LINGER_H

#include <stdbool.h>
#include <stdint.h>

struct journal_linger {
    int64_t max_ns;   /* of a pause; 0: there are none */
    int64_t until_ns; /* the end of the current pause */
    /* Moving averages: */
    int64_t _write_ns;
    int32_t _overlapped_permille;
};

/* was_overlapped: a request that waits for a later write has arrived during this one. */
void journal_linger_note_write(struct journal_linger *linger, int64_t began_ns, int64_t now_ns, bool was_overlapped);
bool journal_linger_is_on(const struct journal_linger *linger, int64_t now_ns);

#endif
