#include "io/reactor/timed_fs.h"

#include "io/reactor/backend.h"

#include <stdio.h>

enum timed_kind {
    TIMED_OPEN,
    TIMED_CLOSE,
    TIMED_PREFETCH,
    TIMED_WRITE,
    TIMED_SYNC,
    TIMED_TRUNCATE,
    TIMED_ALLOCATE,
    TIMED_INFO,
    TIMED_UNLINK,
    TIMED_RENAME,
    TIMED_SYNC_DIRECTORY,
    TIMED_UNDO_OPEN,
};

struct timed_call {
    enum timed_kind kind;
    io_file file;
    int flags, count;
    int64_t pos, length;
};

struct timed_fs {
    struct fs fs;
    struct io *io;
    struct timed_fs_listener *listener;
    io_file overdue_file;
    bool is_overdue, must_close;
    /* The rest belongs to the thread while a call runs. */
    struct io_job job;
    struct timed_call call;
    enum err err;
    struct fs_info info;
    struct slice pieces[TIMED_FS_PIECES_MAX];
    char path[FS_PATH_MAX], new_path[FS_PATH_MAX];
};

static struct timed_fs *timed_fs_of(struct fs *fs)
{
    return CONTAINER_OF(fs, struct timed_fs, fs);
}

/* ---- on the thread ----------------------------------------------------------------------------------------------- */

static enum err timed_fs_prefetch(struct fs *fs, const struct timed_call *call)
{
    uint8_t bytes[16 << 10];
    size_t got = sizeof bytes;
    enum err err = ERR_OK;
    for (int64_t done = 0; err == ERR_OK && got > 0 && done < call->length; done += (int64_t)got)
        err = fs_read(fs, call->file, bytes, MIN(sizeof bytes, (size_t)(call->length - done)), call->pos + done, &got);
    return err;
}

static enum err timed_fs_undo_open(struct timed_fs *timed, struct fs *fs)
{
    fs_close(fs, timed->call.file);
    if (!(timed->call.flags & FS_CREATE))
        return ERR_OK;
    enum err err = fs_unlink(fs, timed->path);
    char *slash = strrchr(timed->path, '/');
    if (slash != NULL)
        *slash = '\0';
    return err == ERR_OK && fs_sync_directory(fs, slash != NULL ? timed->path : ".") == ERR_OK ? ERR_OK : ERR_IO;
}

static enum err timed_fs_execute(struct timed_fs *timed, struct fs *fs)
{
    struct timed_call *call = &timed->call;
    struct io *io = timed->io;
    switch (call->kind) {
    case TIMED_OPEN:
        return io_open_now(io, timed->path, call->flags, &call->file);
    case TIMED_CLOSE:
        fs_close(fs, call->file);
        return ERR_OK;
    case TIMED_PREFETCH:
        return timed_fs_prefetch(fs, call);
    case TIMED_WRITE:
        return io->backend->write_in_job(io, call->file, timed->pieces, call->count, call->pos, &call->length);
    case TIMED_SYNC:
        return fs_sync(fs, call->file);
    case TIMED_TRUNCATE:
        return fs_truncate(fs, call->file, call->pos);
    case TIMED_ALLOCATE:
        return io_allocate_now(io, call->file, call->pos, call->length);
    case TIMED_INFO:
        return fs_info(fs, timed->path, &timed->info);
    case TIMED_UNLINK:
        return fs_unlink(fs, timed->path);
    case TIMED_RENAME:
        return fs_rename(fs, timed->path, timed->new_path);
    case TIMED_SYNC_DIRECTORY:
        return fs_sync_directory(fs, timed->path);
    case TIMED_UNDO_OPEN:
        return timed_fs_undo_open(timed, fs);
    }
    UNREACHABLE();
}

static void timed_fs_work(struct io_job *job, struct fs *fs)
{
    struct timed_fs *timed = CONTAINER_OF(job, struct timed_fs, job);
    timed->err = timed_fs_execute(timed, fs);
}

/* ---- on the shard ------------------------------------------------------------------------------------------------ */

static void timed_fs_overdue_done(struct io_job *job)
{
    struct timed_fs *timed = CONTAINER_OF(job, struct timed_fs, job);
    struct timed_call *call = &timed->call;
    ASSERT(timed->is_overdue);
    if (call->kind == TIMED_OPEN && timed->err == ERR_OK) {
        call->kind = TIMED_UNDO_OPEN;
        io_job_start(timed->io, job);
        return;
    }
    if (call->kind == TIMED_SYNC && timed->err != ERR_OK) /* after any error, the bytes may be lost */
        timed->err = ERR_IO;
    if (timed->must_close)
        io_close_now(timed->io, timed->overdue_file);
    timed->is_overdue = timed->must_close = false;
    timed->listener->ended(timed->listener, timed->err, call->kind == TIMED_WRITE ? call->pos + call->length : -1);
}

static enum err timed_fs_run(struct timed_fs *timed, struct timed_call call)
{
    if (timed->is_overdue)
        return ERR_AGAIN;
    timed->call = call;
    if (timed->io->backend->job_run(timed->io, &timed->job))
        return timed->err;
    timed->is_overdue = true;
    timed->overdue_file = call.kind == TIMED_CLOSE ? IO_NONE : call.file;
    timed->listener->overdue(timed->listener, timed->overdue_file);
    return ERR_AGAIN;
}

static enum err timed_fs_run_on_path(struct fs *fs, struct timed_call call, const char *path, const char *new_path)
{
    struct timed_fs *timed = timed_fs_of(fs);
    if (timed->is_overdue)
        return ERR_AGAIN;
    if (snprintf(timed->path, FS_PATH_MAX, "%s", path) >= FS_PATH_MAX ||
        snprintf(timed->new_path, FS_PATH_MAX, "%s", new_path) >= FS_PATH_MAX)
        return ERR_INVALID;
    call.file = IO_NONE;
    return timed_fs_run(timed, call);
}

static enum err timed_fs_open(struct fs *fs, const char *path, int flags, io_file *file)
{
    ASSERT(!(flags & FS_CREATE) == !(flags & FS_TRUNCATE));
    enum err err = timed_fs_run_on_path(fs, (struct timed_call){.kind = TIMED_OPEN, .flags = flags}, path, "");
    *file = err == ERR_OK ? timed_fs_of(fs)->call.file : IO_NONE;
    return err;
}

/* The thread may not have entered its system call yet, so the descriptor's number must not be reused. */
static void timed_fs_close(struct fs *fs, io_file file)
{
    struct timed_fs *timed = timed_fs_of(fs);
    if (timed->is_overdue && file == timed->overdue_file)
        timed->must_close = true;
    else
        io_close_now(timed->io, file);
}

/* An overdue call must not write to the caller's buffer, so the thread only brings the bytes into the page cache. */
static enum err timed_fs_read(struct fs *fs, io_file file, void *buffer, size_t length, int64_t pos, size_t *got)
{
    struct timed_fs *timed = timed_fs_of(fs);
    const struct timed_call call = {.kind = TIMED_PREFETCH, .file = file, .pos = pos, .length = (int64_t)length};
    enum err err = timed_fs_run(timed, call);
    return err == ERR_OK && length > 0 ? fs_read(io_fs(timed->io), file, buffer, length, pos, got) : err;
}

static enum err timed_fs_sync(struct fs *fs, io_file file)
{
    return timed_fs_run(timed_fs_of(fs), (struct timed_call){.kind = TIMED_SYNC, .file = file});
}

static enum err timed_fs_truncate(struct fs *fs, io_file file, int64_t size)
{
    return timed_fs_run(timed_fs_of(fs), (struct timed_call){.kind = TIMED_TRUNCATE, .file = file, .pos = size});
}

static enum err timed_fs_allocate(struct fs *fs, io_file file, int64_t pos, int64_t length)
{
    const struct timed_call call = {.kind = TIMED_ALLOCATE, .file = file, .pos = pos, .length = length};
    return timed_fs_run(timed_fs_of(fs), call);
}

/* The inode of an open file is in memory. */
static enum err timed_fs_file_info(struct fs *fs, io_file file, struct fs_info *info)
{
    return fs_file_info(io_fs(timed_fs_of(fs)->io), file, info);
}

static enum err timed_fs_info(struct fs *fs, const char *path, struct fs_info *info)
{
    enum err err = timed_fs_run_on_path(fs, (struct timed_call){.kind = TIMED_INFO}, path, "");
    if (err == ERR_OK)
        *info = timed_fs_of(fs)->info;
    return err;
}

static enum err timed_fs_unlink(struct fs *fs, const char *path)
{
    return timed_fs_run_on_path(fs, (struct timed_call){.kind = TIMED_UNLINK}, path, "");
}

static enum err timed_fs_rename(struct fs *fs, const char *from, const char *to)
{
    return timed_fs_run_on_path(fs, (struct timed_call){.kind = TIMED_RENAME}, from, to);
}

static enum err timed_fs_sync_directory(struct fs *fs, const char *path)
{
    return timed_fs_run_on_path(fs, (struct timed_call){.kind = TIMED_SYNC_DIRECTORY}, path, "");
}

enum err timed_fs_write(struct timed_fs *timed, io_file file, const struct slice *pieces, int count, int64_t pos,
                        int64_t *written)
{
    ASSERT(count <= TIMED_FS_PIECES_MAX);
    if (!timed->is_overdue)
        memcpy(timed->pieces, pieces, (size_t)count * sizeof(*pieces));
    enum err err =
        timed_fs_run(timed, (struct timed_call){.kind = TIMED_WRITE, .file = file, .count = count, .pos = pos});
    *written = timed->is_overdue ? 0 : timed->call.length;
    timed->io->stats.inline_writes++;
    timed->io->stats.inline_write_bytes += (uint64_t)*written;
    return err;
}

void timed_fs_close_written(struct timed_fs *timed, io_file file)
{
    ASSERT(!timed->is_overdue);
    (void)timed_fs_run(timed, (struct timed_call){.kind = TIMED_CLOSE, .file = file});
}

static const struct fs_backend timed_fs_backend = {
    .open = timed_fs_open,
    .close = timed_fs_close,
    .read = timed_fs_read,
    .sync = timed_fs_sync,
    .truncate = timed_fs_truncate,
    .allocate = timed_fs_allocate,
    .file_info = timed_fs_file_info,
    .info = timed_fs_info,
    .unlink = timed_fs_unlink,
    .rename = timed_fs_rename,
    .sync_directory = timed_fs_sync_directory,
};

struct timed_fs *timed_fs_new(struct io *io, struct timed_fs_listener *listener)
{
    struct timed_fs *timed = MEM_NEW(io_mem(io), struct timed_fs);
    if (timed == NULL)
        return NULL;
    timed->fs.backend = &timed_fs_backend;
    timed->io = io;
    timed->listener = listener;
    timed->job = (struct io_job){.work = timed_fs_work, .done = timed_fs_overdue_done, ._io = io};
    return timed;
}

void timed_fs_free(struct timed_fs *timed)
{
    ASSERT(!timed->is_overdue);
    MEM_DELETE(io_mem(timed->io), timed);
}

bool timed_fs_is_in_fsync(const struct timed_fs *timed)
{
    return timed->is_overdue && timed->call.kind == TIMED_SYNC;
}

bool timed_fs_is_overdue(const struct timed_fs *timed)
{
    return timed->is_overdue;
}

struct fs *timed_fs_calls(struct timed_fs *timed)
{
    return &timed->fs;
}
