/* core/partition/leader/leadership_check.h -- a leadership check with a time limit, for reads that a replaced leader
 * would get wrong. See partition_check_leadership in lead.h, and docs/decisions/replaced-leaders.md.
 *
 * Core: the partition's shard. Memory: the struct is the caller's until done(). Errors: Kafka's codes.
 */
#ifndef RINGMAIN_CORE_PARTITION_LEADER_LEADERSHIP_CHECK_H
#define RINGMAIN_CORE_PARTITION_LEADER_LEADERSHIP_CHECK_H

#include "core/partition/partition.h"

struct leadership_check {
    void (*done)(struct leadership_check *check); /* from a timer; the partition may have been removed by then */
    /* NONE: confirmed, or the ISR is too small to prove anything. REQUEST_TIMED_OUT: a follower has not fetched within
     * a second. Any other code: this broker no longer serves the partition. */
    int16_t error;
    struct io *io;
    struct partition_roll_call _waiter;
    struct io_timer _timer;
};

/* False: the partition has no followers here, or there is no memory for the timer; done() is not called. */
bool leadership_check_start(struct partition *partition, struct leadership_check *check) MUST_CHECK;

#endif
