/* Writes the metadata again from memory if another program has deleted files of its log, or a fetch has found a corrupt
 * batch there.
 *
 * A single node replaces its log (rewrite.c). A node of a cluster has acknowledged offsets and epochs, so it keeps
 * its log and does what retention would do later:
 *
 *   wait until all records are committed -> roll the log -> write quorum-state -> write a snapshot that reaches the
 *       new segment -> move the log start offset there
 *
 * The segment comes first. After a crash without the snapshot the log is found corrupt, whereas a snapshot alone would
 * look like a complete log without the last records that this node has acknowledged. */
#include "replication/quorum/internal.h"

#include "core/log/log_probe.h"
#include "io/base/duration.h"
#include "io/reactor/diag.h"

#include <stdio.h>

enum { PROBE_INTERVAL_MS = 5000, STEP_INTERVAL_MS = 100 };

/* Without meta.properties beside it, the drive may be unmounted, and would hide the new directory when it returns. */
enum err quorum_make_directory(const struct quorum *quorum, struct fs *fs)
{
    char path[FS_PATH_MAX];
    struct fs_info info;
    if (fs_info(fs, quorum->directory, &info) != ERR_NOT_FOUND)
        return ERR_OK;
    int parent_length = (int)(strrchr(quorum->directory, '/') - quorum->directory);
    snprintf(path, sizeof path, "%.*s/meta.properties", parent_length, quorum->directory);
    enum err err = fs_info(fs, path, &info);
    return err == ERR_OK ? fs_make_directories(fs, quorum->directory) : err;
}

static bool deleted_files_are_found(struct quorum *quorum)
{
    char path[FS_PATH_MAX];
    int64_t snapshot_offset = quorum->snapshots.newest.offset;
    quorum_snapshot_path(quorum, quorum->snapshots.newest, path);
    return log_probe_is_lost(quorum->log, snapshot_offset) ||
           (snapshot_offset > 0 && fs_info(io_fs(quorum->io), path, &(struct fs_info){0}) == ERR_NOT_FOUND);
}

static enum quorum_recreation_stage deleted_files_probe(struct quorum *quorum)
{
    int count = log_damage_count(quorum->log);
    if (count > 0 && !quorum->is_alone &&
        log_damage_at(quorum->log, count - 1)->end_offset > log_start_offset(quorum->log)) {
        DIAG(quorum->io, DIAG_ERROR, "the metadata log has a corrupt batch; it is written again from memory",
             "directory=\"%s\"", quorum->directory);
        return RECREATION_ROLLING;
    }
    if (!deleted_files_are_found(quorum))
        return RECREATION_IDLE;
    DIAG(quorum->io, DIAG_ERROR, "files of the metadata log were deleted; it is written again from memory",
         "directory=\"%s\"", quorum->directory);
    if (!quorum->is_alone)
        return RECREATION_ROLLING;
    log_probe_seal(quorum->log);
    return RECREATION_IDLE;
}

/* A record that is not committed may have to be truncated, which needs its file. */
static enum quorum_recreation_stage deleted_files_roll(struct quorum *quorum)
{
    if (log_end_offset(quorum->log) > quorum->committed + 1)
        return RECREATION_ROLLING;
    enum err err = quorum_make_directory(quorum, io_fs(quorum->io));
    if (err == ERR_OK)
        err = log_probe_roll(quorum->log, QUORUM_TOPIC_ID);
    if (err != ERR_OK) {
        DIAG(quorum->io, DIAG_ERROR, "the metadata log cannot be written again; check that its disk is mounted",
             "directory=\"%s\" error=\"%s\"", quorum->directory, err_text(err));
        return RECREATION_IDLE;
    }
    quorum->recreation.offset = log_end_offset(quorum->log);
    quorum->raft.todo.store_election = true;
    quorum_event(quorum);
    return RECREATION_STORING;
}

static enum quorum_recreation_stage deleted_files_request_snapshot(struct quorum *quorum)
{
    if (quorum->raft.todo.store_election || quorum->store.is_writing)
        return RECREATION_STORING;
    if (quorum->recreation.offset == 0)
        return RECREATION_IDLE; /* the log has never had a record */
    quorum->snapshots.new_bytes = MAX(quorum->snapshots.interval_bytes, 1);
    quorum->replay->changed(quorum->replay);
    return RECREATION_SNAPSHOTTING;
}

/* If the snapshot has failed or ends before the new segment, the next probe starts again. */
static enum quorum_recreation_stage deleted_files_advance_start(struct quorum *quorum)
{
    if (quorum->snapshots.newest.offset < quorum->recreation.offset || deleted_files_are_found(quorum) ||
        log_advance_start(quorum->log, quorum->snapshots.newest.offset) != ERR_OK)
        return RECREATION_IDLE;
    quorum_drop_old_snapshots(quorum);
    quorum_retain(quorum);
    DIAG(quorum->io, DIAG_INFO, "the metadata log was written again", "offset=%lld",
         (long long)quorum->snapshots.newest.offset);
    return RECREATION_IDLE;
}

static enum quorum_recreation_stage deleted_files_step(struct quorum *quorum)
{
    switch (quorum->recreation.stage) {
    case RECREATION_ROLLING:
        return deleted_files_roll(quorum);
    case RECREATION_STORING:
        return deleted_files_request_snapshot(quorum);
    case RECREATION_SNAPSHOTTING:
        return quorum_wants_snapshot(quorum) ? RECREATION_SNAPSHOTTING : deleted_files_advance_start(quorum);
    default:
        return deleted_files_probe(quorum);
    }
}

static void deleted_files_schedule(struct quorum *quorum, int64_t delay_ms)
{
    if (io_timer_start(quorum->io, &quorum->recreation.timer, io_now_ns(quorum->io) + delay_ms * NS_PER_MS) != ERR_OK)
        MAYBE(false); /* only the first call can lack memory */
}

static void deleted_files_timer_fired(struct io_timer *timer)
{
    struct quorum *quorum = CONTAINER_OF(timer, struct quorum, recreation.timer);
    bool is_busy = quorum->snapshots.is_writing || log_is_busy(quorum->log) || quorum->follower.is_truncating ||
                   quorum->follower.load != NULL;
    deleted_files_schedule(quorum, PROBE_INTERVAL_MS);
    if (quorum->failed)
        return;
    if (!is_busy)
        quorum->recreation.stage = deleted_files_step(quorum);
    if (is_busy || quorum->recreation.stage != RECREATION_IDLE)
        deleted_files_schedule(quorum, STEP_INTERVAL_MS);
}

void quorum_watch_files(struct quorum *quorum)
{
    quorum->recreation.timer.fire = deleted_files_timer_fired;
    if (!quorum->is_stopping)
        deleted_files_schedule(quorum, PROBE_INTERVAL_MS);
}
