/* replication/cluster/leader_recovery.h -- the active controller's queries and elections for offline partitions.
 *
 *   new image, response or timer -> recovery_update -> elections that are certain are proposed
 *                                                   -> a Fetch request to each broker that has yet to report
 *
 * The rules are in core/controller/recovery.h; this module does the I/O and writes the log lines.
 *
 * Invariants: one batch of elections at a time, and one request per broker. No timer runs and nothing is sent unless
 * this node is the active controller and some partition has no leader.
 * Core: control shard. Memory: io_mem of that shard; without it the work is delayed.
 */
#ifndef RINGMAIN_REPLICATION_CLUSTER_LEADER_RECOVERY_H
#define RINGMAIN_REPLICATION_CLUSTER_LEADER_RECOVERY_H

#include "core/controller/recovery.h"
#include "core/sender/broker_sender.h"
#include "replication/cluster/node.h"

struct leader_recovery {
    struct recovery reports;
    const struct cluster_node *_node;
    int32_t _quorum_epoch; /* in which the reports were collected */
    struct broker_sender _sender;
    struct list _queries; /* at most one per broker */
    struct metadata_watcher _watcher;
    struct io_hook _hook;
    struct io_timer _timer;
    struct metadata_change _change;
    int64_t _next_warning_ms;
    bool _is_changing, _is_stopping;
};

void leader_recovery_init(struct leader_recovery *recovery, const struct cluster_node *node);
void leader_recovery_apply(struct leader_recovery *recovery); /* there is a new image */
void leader_recovery_stop(struct leader_recovery *recovery);
bool leader_recovery_is_idle(const struct leader_recovery *recovery); /* after the stop */
void leader_recovery_fini(struct leader_recovery *recovery); /* when it is idle, or its event loop will not run again */

#endif
