/* replication/quorum/force.h -- offline recovery of a quorum that has lost its majority (`ringmain recover-quorum`).
 *
 * Both functions work on a quorum that was opened with options.is_offline and is never started. The node must be
 * stopped, and the caller holds the lock of its metadata directory.
 *
 * Core: the thread that runs the quorum's io. Both block.
 */
#ifndef RINGMAIN_REPLICATION_QUORUM_FORCE_H
#define RINGMAIN_REPLICATION_QUORUM_FORCE_H

#include "replication/quorum/quorum.h"

struct quorum_summary {
    struct raft_point end; /* of the log; the copy with the highest epoch, then the highest offset, is the best */
    int32_t epoch;         /* the highest that this node has seen */
    int16_t kraft_version;
    struct quorum_ids voters; /* empty: unknown */
};
struct quorum_summary quorum_summarize(struct quorum *quorum, struct fs *fs);

/* Makes this node the only voter, in an epoch far above any that the old voters can have reached. With kraft.version 1
 * it appends a voters record, which is durable once quorum_force_is_done. Static voters stay in the configuration; only
 * the start-up check of voter_guard.c is reset, so that the node accepts any list. */
enum err quorum_force_only_voter(struct quorum *quorum, struct fs *fs) MUST_CHECK;
bool quorum_force_is_done(const struct quorum *quorum); /* or quorum_failed */

#endif
