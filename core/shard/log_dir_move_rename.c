/* The last step of a move between log directories: the future replica's directory is durably renamed to the
 * partition's, and the partition switches to that log between two iterations of the event loop. */
#include "core/shard/log_dir_move.h"

#include "core/log/log_move.h"
#include "core/shard/log_dir_move_internal.h"
#include "core/wire/error.h"
#include "io/reactor/diag.h"

#include <stdio.h>

static void move_pause_granted(struct permit_waiter *waiter)
{
    move_step_later(CONTAINER_OF(waiter, struct partition_move, waiter), 0);
}

void move_pause(struct partition_move *move)
{
    move->waiter.granted = move_pause_granted;
    bool is_granted = permit_acquire(&move->partition->permits, PERMIT_MOVE_SWITCH, &move->waiter);
    MAYBE(is_granted); /* the last records can be copied while it waits */
    move_step_later(move, 0);
}

bool move_is_paused(const struct partition_move *move)
{
    const struct permits *permits = &move->partition->permits;
    return permit_is_held(permits, PERMIT_MOVE_SWITCH) || permit_is_awaited(permits, PERMIT_MOVE_SWITCH);
}

void move_unpause(struct partition_move *move)
{
    if (move_is_paused(move))
        permit_release(&move->partition->permits, PERMIT_MOVE_SWITCH);
}

/* The snapshot saves reading all batches after a crash. It needs no fsync, because its CRC reveals a torn write. */
static void write_producers(struct partition_move *move, struct fs *fs)
{
    char path[FS_PATH_MAX];
    if (move->producers != NULL && snapshot_path(move->path, move->end_offset, path))
        move->has_producers = fs_write_unsynced(fs, path, move->producers, move->producers_size) == ERR_OK;
}

static enum err rename_sync_parent(const struct partition_move *move, struct fs *fs)
{
    char parent[FS_PATH_MAX];
    snprintf(parent, sizeof(parent), "%s", move->place);
    *strrchr(parent, '/') = '\0';
    return fs_sync_directory(fs, parent);
}

static enum err rename_copy(struct partition_move *move, struct fs *fs)
{
    struct fs_info info;
    char stray[FS_PATH_MAX];
    enum err err = move->may_put_aside ? log_dirs_put_aside(fs, move->place, move->random, stray) : ERR_OK;
    if (err != ERR_OK)
        return err;
    err = fs_info(fs, move->place, &info);
    if (err == ERR_OK) /* the old log of a recent move is still there */
        return ERR_EXISTS;
    write_producers(move, fs);
    err = fs_rename(fs, move->path, move->place);
    move->is_renamed = err == ERR_OK;
    return err;
}

static void rename_durably(struct partition_move *move, struct fs *fs)
{
    move->err = move->is_renamed ? ERR_OK : rename_copy(move, fs);
    if (move->err != ERR_OK || (move->err = rename_sync_parent(move, fs)) == ERR_OK || err_is_shortage(move->err))
        return;
    /* A start may find either name. The old log stays in use, so it must be marked as the newer one. */
    move->err = log_dirs_mark_newest(fs, move->from, move->place, move->wall_ms) == ERR_OK ? ERR_IO : ERR_SEALED;
    if (fs_rename(fs, move->place, move->path) != ERR_OK)
        move->err = ERR_SEALED;
    move->is_renamed = false;
}

static void rename_work(struct io_job *job, struct fs *fs)
{
    struct partition_move *move = CONTAINER_OF(job, struct partition_move, job);
    log_dirs_begin_io(move->data->context.dirs, move->copy->_dir);
    rename_durably(move, fs);
    log_dirs_end_io(move->data->context.dirs, move->copy->_dir);
}

static void move_switch_logs(struct partition_move *move);

static void rename_retry(struct io_timer *timer)
{
    struct partition_move *move = CONTAINER_OF(timer, struct partition_move, rename_timer);
    io_job_start(move->data->io, &move->job);
}

/* The rename has succeeded, but its fsync met a shortage. It cannot be undone, so it is retried while appends wait. */
static bool rename_must_retry(struct partition_move *move)
{
    struct io *io = move->data->io;
    if (!move->is_renamed || !err_is_shortage(move->err))
        return false;
    move->rename_timer.fire = rename_retry;
    if (io_timer_start(io, &move->rename_timer, io_now_ns(io) + MOVE_RETRY_NS / 10) != ERR_OK)
        io_job_start(io, &move->job);
    return true;
}

static void rename_done(struct io_job *job)
{
    struct partition_move *move = CONTAINER_OF(job, struct partition_move, job);
    struct shard_data *data = move->data;
    struct partition *partition = move->partition, *copy = move->copy;
    if (rename_must_retry(move))
        return;
    data->context.jobs--;
    move_enter(move, partition != NULL && move->err == ERR_OK ? MOVE_STATE_COMPLETE : MOVE_STATE_READY);
    if (move->may_put_aside)
        log_dirs_note_stray(data->context.dirs);
    mem_free(data->mem, move->producers, move->producers_size);
    log_end_rename(copy->log, move->err == ERR_OK ? move->place : NULL);
    if (move->err == ERR_OK)
        move->place = NULL;
    if (partition == NULL) { /* deleted meanwhile */
        move_leave(move);
        return;
    }
    if (move->err == ERR_OK) {
        move_switch_logs(move);
        return;
    }
    bool again = move->err == ERR_EXISTS || err_is_shortage(move->err);
    if (!again)
        log_dirs_fail(data->context.dirs, copy->_dir);
    if (move->err == ERR_SEALED) /* a start could take either log for the newer one */
        log_dirs_fail(data->context.dirs, partition->_dir);
    move->is_caught_up = false;
    move_unpause(move);
    if (again)
        move_step_later(move, MOVE_RETRY_NS / 10);
    else
        move_fail(move, err_text(ERR_IO));
}

/* In a stalled directory, the deletion of an earlier replica of this name may still be pending. */
static void move_check_leftovers(struct partition_move *move)
{
    const struct partition *copy = move->copy;
    const struct log_dirs *dirs = move->data->context.dirs;
    move->may_put_aside = log_dirs_have_leftovers(dirs) && !log_dirs_is_stalled(dirs, copy->_dir) &&
                          !log_dirs_await_stray(dirs, copy->_dir, slice_from_string(copy->topic), copy->index);
    for (int i = 0; i < 2 && move->may_put_aside; i++)
        move->random[i] = io_random(move->data->io);
}

void move_rename(struct partition_move *move)
{
    struct shard_data *data = move->data;
    const struct producer_state *producers = &move->partition->producers;
    ASSERT(move->entry == MOVE_ENTRY_WRITTEN);
    ASSERT(log_durable_offset(move->copy->log) >= log_end_offset(move->partition->log));
    move->end_offset = log_end_offset(move->copy->log);
    move->producers_size = producer_snapshot_size(producers);
    move->producers = move->end_offset == 0 ? NULL : mem_alloc(data->mem, move->producers_size);
    if (move->producers != NULL)
        producer_snapshot_write(producers, move->producers);
    log_begin_rename(move->copy->log);
    move_check_leftovers(move);
    move_enter(move, MOVE_STATE_RENAMING);
    move->is_renamed = move->has_producers = false;
    move->wall_ms = io_wall_ms(data->io);
    data->context.jobs++;
    move->job = (struct io_job){.work = rename_work, .done = rename_done};
    io_job_start(data->io, &move->job);
}

static void exchange_logs(struct partition *partition, struct partition *copy)
{
    struct log *log = partition->log;
    int dir = partition->_dir;
    partition_flush_forget(partition);
    partition_flush_forget(copy);
    log_exchange_epochs(log, copy->log);
    log_take_saved_start(copy->log, log);
    partition->log = copy->log;
    partition->_dir = copy->_dir;
    copy->log = log;
    copy->_dir = dir;
    log_listen(partition->log, &partition->_listener);
    log_listen(copy->log, &copy->_listener);
}

/* Switches the partition to the copy, which has the same records. */
static void move_switch_logs(struct partition_move *move)
{
    struct partition *partition = move->partition, *copy = move->copy;
    struct shard_data *data = move->data;
    struct shard_data_events *events = data->events;
    int64_t start = log_start_offset(partition->log);
    exchange_logs(partition, copy);
    if (start > log_start_offset(partition->log)) {
        enum err err = log_advance_start(partition->log, start);
        MAYBE(err != ERR_OK); /* the start has advanced; the files are deleted later */
    }
    partition->_snapshots.newest = move->has_producers ? move->end_offset : 0;
    partition->_snapshots.previous = 0;
    partition->_snapshots.are_known = true;
    partition->_checkpoint.recovery_point = move->end_offset;
    partition->_appends.index_failed = false;
    move_detach(move);
    move->not_before_ns = io_now_ns(data->io) + MOVE_RETRY_NS;
    mem_free_string(data->mem, move->path);
    move->path = mem_copy_string(data->mem, log_directory(partition->log), strlen(log_directory(partition->log)));
    DIAG(data->io, DIAG_INFO, "moved a replica to another log directory", "topic=%s partition=%d directory=\"%s\"",
         partition->topic, partition->index, log_directory(partition->log));
    log_flush(partition->log); /* writes its leader epochs */
    partition_log_moved(&partition->_listener);
    shard_data_checkpoint_later(data);
    if (events != NULL && events->moved != NULL)
        events->moved(events, partition);
    if (move->next_dir >= 0 && partition->state == PARTITION_ONLINE) {
        int16_t ignored = partition_move(partition, move->next_dir);
        MAYBE(ignored == KAFKA_ERROR_NONE);
    }
    move_step_later(move, 0);
}
