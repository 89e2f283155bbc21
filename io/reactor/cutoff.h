/* io/reactor/cutoff.h -- disconnects the clients of a node whose event loops may be blocked.
 *
 * A shard that is blocked in a system call cannot close its connections, and the kernel goes on accepting new ones for
 * it. Its clients would wait for their request timeout. During a cutoff, a thread that never touches a disk shuts down
 * the client connections of all shards, and their listeners, so that new ones are refused. That is also the evidence by
 * which a controller fences the node. A shard that runs again sees its connections as closed by the peer.
 *
 * A controller listener is not part of a cutoff, because a controller may keep working on its other shards. Instead its
 * connections on a blocked shard are closed after a quarter of blocked_write_ms, so that the other nodes reconnect to a
 * shard that runs before their sessions expire.
 *
 * A simulated shard cannot block, so these calls do nothing in the simulation.
 *
 * Core: see each call. Memory: one byte for each descriptor, from the memory of each shard that listens.
 */
#ifndef RINGMAIN_IO_REACTOR_CUTOFF_H
#define RINGMAIN_IO_REACTOR_CUTOFF_H

#include "io/reactor/io.h"

struct io_cutoff_policy {
    bool is_forced; /* the cutoff lasts until the next policy */
    /* There is also a cutoff while the control shard is blocked in io_write_now, and so cannot set a policy, once the
     * write of any shard has been blocked for this long. 0: never. */
    int64_t blocked_write_ms;
};

/* On the listener's shard, in the same iteration as io_listen. */
enum err io_cutoff_add_listener(struct io *io, const struct io_listener *listener, bool is_controller) MUST_CHECK;
/* On the control shard. If the thread cannot be started, the next call tries again. */
void io_cutoff_set_policy(struct io *io, struct io_cutoff_policy policy);
/* On the control shard: the number of established connections that were shut down since the last call. */
int64_t io_cutoff_take_count(struct io *io);

#endif
