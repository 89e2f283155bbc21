/* replication/cluster/watchdog.h -- has this broker fenced when a hung disk keeps it from handing over by itself.
 *
 * A data shard that is blocked in a system call cannot resign (handover.h), and a controller whose metadata log hangs
 * does not learn which partitions it has been given. Heartbeats go on in both cases. So the broker asks to be fenced if
 *
 *   1. one write of a data shard has been blocked for stalled_disk_limit_ms(), or for broker.session.timeout.ms if an
 *      unclean election could follow;
 *   2. a data shard with a replicated partition has not run its timers for broker.session.timeout.ms; or
 *   3. no metadata record that this node has fetched was applied for broker.session.timeout.ms.
 *
 * Time is counted in heartbeats that the controller has responded to. It does not respond while it cannot commit, so a
 * stall of all disks counts for nothing, and neither does a pause of this whole process. The broker does not ask unless
 * half of the brokers remain unfenced, and it stops asking as soon as the stall ends.
 *
 * While it is fenced at its own request, its clients are disconnected (io/reactor/cutoff.h). The same happens if the
 * control shard is blocked in a write too; then the heartbeats stop, and the controller finds its probes refused.
 *
 * Core: control shard; it reads two atomics of each data shard. Memory: none.
 */
#ifndef RINGMAIN_REPLICATION_CLUSTER_WATCHDOG_H
#define RINGMAIN_REPLICATION_CLUSTER_WATCHDOG_H

#include "replication/cluster/node.h"

enum { WATCHDOG_SHARDS_MAX = 256 };

struct watchdog_signal {
    int64_t value;        /* at the last heartbeat */
    int64_t unchanged_ms; /* although it should have changed */
};

struct watchdog { /* starts zeroed */
    bool wants_fence;
    bool is_behind; /* for disk_report.h: a shard has missed its poll, or metadata waits to be stored or applied */
    struct watchdog_signal _writes[WATCHDOG_SHARDS_MAX], _timers[WATCHDOG_SHARDS_MAX], _metadata, _applied;
    int64_t _image_offset;
    bool _risks_unclean_election; /* in that image */
};

/* After a heartbeat of a broker that serves clients. True: send the next heartbeat at once. */
bool watchdog_sample(struct watchdog *watchdog, const struct cluster_node *node, int64_t heartbeat_interval_ms,
                     bool is_fenced);

#endif
