/* replication/cluster/handover.h -- hands leadership to other in-sync replicas when a log directory is full or stalled.
 *
 *   poll: the directory is below its reserve, or stalled (core/partition/leader/stalled_disk.h)
 *      -> for each partition in it that has min.insync.replicas other replicas in sync: alter_partition_resign
 *      -> the followers fetch what acks=1 has acknowledged (core/partition/leader/held_acks.h)
 *      -> the controller removes this broker from the ISR and elects one of them -> partition_step_down
 *
 * The replica rejoins the ISR as any follower does, and the preferred leader election returns the leadership.
 * Why and when: docs/decisions/handover.md.
 *
 * Core: the data shard. Memory: none of its own; it is a part of the shard's alter_partition_manager.
 */
#ifndef RINGMAIN_REPLICATION_CLUSTER_HANDOVER_H
#define RINGMAIN_REPLICATION_CLUSTER_HANDOVER_H

#include "core/dirs/log_dirs.h"
#include "core/partition/leader/stalled_disk.h"

struct handover_dir {
    int64_t attempted_ns; /* 0: never */
    int64_t backoff_ns;   /* from then until the next attempt */
    int64_t logged_ns;    /* 0: never */
};

struct handover {
    struct io_timer timer;
    bool was_refused; /* by the controller, since the last attempt began */
    struct stalled_disk disks[LOG_DIRS_MAX];
    struct handover_dir dirs[LOG_DIRS_MAX];
};

struct alter_partition_manager;

/* The shard leads or follows a replicated partition: starts the polling, which alter_partition_stop() ends. */
void handover_watch(struct alter_partition_manager *manager);
/* The controller has left this broker the leader of a partition that it wanted to hand over. */
void handover_refused(struct alter_partition_manager *manager);

#endif
