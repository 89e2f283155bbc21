/* Implements struct raft_log on the metadata log. */
#include "replication/quorum/internal.h"

static const struct quorum *seen(struct raft_log *view)
{
    return CONTAINER_OF(view, const struct quorum, view);
}

static struct raft_point view_end(struct raft_log *view)
{
    const struct quorum *quorum = seen(view);
    int32_t epoch = log_last_epoch(quorum->log);
    return (struct raft_point){log_end_offset(quorum->log), epoch >= 0 ? epoch : quorum->snapshots.newest.epoch};
}

static int64_t view_flushed(struct raft_log *view)
{
    return log_durable_offset(seen(view)->log);
}

static int64_t view_start(struct raft_log *view)
{
    return log_start_offset(seen(view)->log);
}

static struct raft_point view_end_of_epoch(struct raft_log *view, int32_t epoch)
{
    struct raft_point last = view_end(view), found;
    if (epoch >= last.epoch)
        return last;
    log_epoch_end(seen(view)->log, epoch, &found.epoch, &found.offset);
    return found.epoch >= 0 ? found : (struct raft_point){view_start(view), epoch};
}

static bool view_snapshot(struct raft_log *view, struct raft_point *id)
{
    *id = seen(view)->snapshots.newest;
    return id->offset > 0;
}

static bool view_oldest(struct raft_log *view, struct raft_point *id)
{
    const struct quorum_kept *oldest = quorum_oldest_snapshot(seen(view));
    if (oldest != NULL)
        *id = oldest->id;
    return oldest != NULL;
}

void quorum_view_init(struct quorum *quorum)
{
    quorum->view = (struct raft_log){.end = view_end,
                                     .flushed = view_flushed,
                                     .start = view_start,
                                     .end_of_epoch = view_end_of_epoch,
                                     .newest_snapshot = view_snapshot,
                                     .oldest_snapshot = view_oldest};
}
