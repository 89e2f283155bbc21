/* core/partition/leader/replica_stall.h -- finds followers that hold up acks=all and need not be given
 * replica.lag.time.max.ms, because they report a bad disk or because ringmain.replica.stall.time.max.ms is set.
 *
 * The leader checks a partition at a fixed interval while a request waits for its followers. A check counts against a
 * follower if it lacks what the oldest request waits for, while the leader and enough other followers for
 * min.insync.replicas have it. The caller says how many such checks make it stalled. The count starts again when the
 * follower's offset has advanced twice, since it is then working through a backlog.
 *
 * A stall of all disks therefore changes no ISR, and neither does a slow leader. Checks are counted instead of time, so
 * that a pause of the leader's own process does not count. Reasons: docs/decisions/followers.md.
 *
 * Core: (pure). Memory: none. Errors: none.
 */
#ifndef RINGMAIN_CORE_PARTITION_LEADER_REPLICA_STALL_H
#define RINGMAIN_CORE_PARTITION_LEADER_REPLICA_STALL_H

#include "core/partition/leader/replicas.h"

/* Begins a check. `oldest` is what the oldest waiting request needs, or all zeros. A target is kept until the followers
 * have reached it, even if its request has timed out. False: nothing waits, so no further check is needed. */
bool replica_stall_begin_check(struct replicas *replicas, struct replica_target oldest) MUST_CHECK;

/* For each follower after that. With a `limit` of 0 the check only counts. Otherwise it may change the follower's
 * state, so the caller then advances the high watermark, and proposes a change of the ISR if it is STALLED. */
void replica_stall_check(struct replicas *replicas, struct replica *replica, const struct replicas_leader *leader,
                         int32_t limit);

#endif
