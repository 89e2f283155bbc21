/* replication/cluster/deleted_watch.h -- decides how long what is left of deleted topics stays.
 *
 * A broker keeps their files for log.segment.delete.delay.ms, and for as long as the metadata has the topic's entry
 * (core/meta/deleted_topics.h). The active controller removes the entries whose time is over. So one clock decides,
 * and nothing is removed while an undelete could still succeed.
 *
 * No timer runs while there are no entries. Threads: control shard. Memory: io_mem of that shard; without it the
 * removal waits for the next second. */
#ifndef RINGMAIN_REPLICATION_CLUSTER_DELETED_WATCH_H
#define RINGMAIN_REPLICATION_CLUSTER_DELETED_WATCH_H

#include "core/dirs/log_dirs_deleted.h"
#include "replication/cluster/node.h"

struct deleted_watch {
    const struct cluster_node *_node;
    struct log_dirs_policy _policy;
    struct io_timer _timer;
    struct metadata_change _change;
    bool _has_image, _is_changing, _is_stopping, _has_warned;
};

void deleted_watch_init(struct deleted_watch *watch, const struct cluster_node *node);
/* Before the shards get an image. The first shows which topics were deleted while the broker was down. Blocks. */
void deleted_watch_prepare(struct deleted_watch *watch, const struct image *image);
void deleted_watch_schedule(struct deleted_watch *watch); /* after each image */
void deleted_watch_stop(struct deleted_watch *watch);

static inline bool deleted_watch_is_idle(const struct deleted_watch *watch)
{
    return !watch->_is_changing;
}

#endif
