/* core/partition/leader/replica_stall.h -- finds followers that hold up acks=all because their link or their disk has
 * failed.
 *
 * Kafka keeps such a follower in the ISR for replica.lag.time.max.ms, 30 s by default. Here the leader checks a
 * partition every T/8 while a request waits for its followers, where T is ringmain.replica.stall.time.max.ms. Nothing
 * happens unless the leader and enough followers for min.insync.replicas have what the oldest request waits for. A
 * follower that lacks it is then stalled in these cases:
 *
 *   the request has waited T, and another follower has been ahead for 3T/8   it is slow, and the load is not the cause
 *   it has made no progress for T + replica.fetch.wait.max.ms                it is unresponsive
 *   it is outside the ISR, and the request has waited T                      it is still catching up
 *
 * These times start again whenever a member of the ISR shows that it is working, and only has many records to fetch: a
 * response is still moving over its link, or it fetches after a response that could not take all records.
 *
 * Load that delays all replicas alike therefore never changes the ISR, and neither does a slow leader. The lead of the
 * others is counted in checks and not in time, so that a pause of the leader's own process does not count.
 * Reasons: docs/decisions/stalled-followers.md.
 *
 * Core: (pure). Memory: none. Errors: none.
 */
#ifndef RINGMAIN_CORE_PARTITION_LEADER_REPLICA_STALL_H
#define RINGMAIN_CORE_PARTITION_LEADER_REPLICA_STALL_H

#include "core/partition/leader/replicas.h"

enum { REPLICA_STALL_CHECKS = 8 }; /* in T */

/* One response may be lost with its connection. A follower that needs the same records more often cannot store them. */
enum { REPLICA_STALL_REFETCHES = 2 };

enum replica_stall_result {
    REPLICA_STALL_IDLE,    /* nothing waits: no further check is needed */
    REPLICA_STALL_WAITING, /* check again in T/8 */
    REPLICA_STALL_SHRINK,  /* likewise, and a member of the ISR is stalled: replicas_open_change removes it */
};

void replica_stall_note_fetch(struct replica *replica, int64_t now_ns); /* once for each, before replicas_fetched */

/* Before each check, with the time from slow_links.h. A removed follower is no longer stalled if it fetches steadily
 * and still falls behind. The high watermark then waits for it as in Kafka, or it could not catch up under this load.
 * */
void replica_stall_observe(struct replica *replica, int64_t moved_ns, const struct replicas_leader *leader);

/* `oldest` is what the oldest waiting request needs, or all zeros. A target is kept until the followers have reached
 * it, even if its request has timed out. Sets is_stalled; the caller then advances the high watermark. */
enum replica_stall_result replica_stall_check(struct replicas *replicas, const struct replicas_leader *leader,
                                              struct replica_target oldest);

#endif
