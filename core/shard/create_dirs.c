/* Creates the directories of new partitions. Each one alone needs three fsyncs (its metadata file, the directory and
 * its parent), and a topic may have thousands. So they are created in batches, with one syncfs for each batch. While
 * producers wait for the drive, a syncfs would put all dirty files into its queue ahead of their writes. Small groups
 * are then fsynced file by file. The batches of a log directory run one after the other, which leaves worker threads
 * free for other jobs. */
#include "core/dirs/log_origin.h"
#include "core/files/listing.h"
#include "core/log/log.h"
#include "core/shard/internal.h"
#include "io/reactor/background.h"

#include <stdio.h>

enum { BATCH_DIRS_MIN = 16, BATCH_DIRS_MAX = 256, GROUP_DIRS = 32, OPENS_PER_ITERATION = 4 };

struct create_batch {
    struct io_job job;
    struct io_msg next_iteration;
    struct shard_data *data;
    int dir;
    struct list tasks;
};

static void start_in_dir(struct shard_data *data, int dir, int batch_max);

static struct partition_task *task_of(struct list *link)
{
    return CONTAINER_OF(link, struct partition_task, link);
}

enum err create_dirs_prepare(struct fs *fs, const struct partition *partition, const char *path)
{
    enum err err = log_origin_record(fs, path, log_dirs_id(partition->_context->dirs, partition->_dir));
    return err == ERR_OK ? log_prepare(fs, path, partition->topic_id, true) : err;
}

/* syncfs may have failed because of an unrelated file, so each directory is fsynced separately. */
static void create_dirs_separately(struct create_batch *batch, struct fs *fs)
{
    LIST_EACH (link, &batch->tasks) {
        struct partition_task *task = task_of(link);
        if (task->err == ERR_OK)
            task->err = create_dirs_prepare(fs, task->partition, task->path);
    }
}

/* Creates up to `count` directories from `link` on, without an fsync. Returns the link after them. */
static struct list *create_dirs_unsynced(struct create_batch *batch, struct fs *fs, struct list *link, int count)
{
    struct log_dirs *dirs = batch->data->context.dirs;
    for (; link != &batch->tasks && count-- > 0; link = link->next) {
        struct partition_task *task = task_of(link);
        log_dirs_begin_io(dirs, batch->dir);
        task->err = log_origin_record(fs, task->path, log_dirs_id(dirs, batch->dir));
        if (task->err == ERR_OK)
            task->err = log_prepare(fs, task->path, task->partition->topic_id, false);
        log_dirs_end_io(dirs, batch->dir);
    }
    return link;
}

static enum err create_dirs_write_back(struct fs *fs, const char *directory, io_file metadata)
{
    return fs_background_writeback(fs, metadata, 0, IO_DIRECT_BYTES);
}

static enum err create_dirs_sync(struct fs *fs, const char *directory, io_file metadata)
{
    enum err err = fs_sync(fs, metadata);
    return err == ERR_OK ? fs_sync_directory(fs, directory) : err;
}

/* Takes one step for each task from `link` to `end` that has not failed. */
static void create_dirs_each(struct create_batch *batch, struct fs *fs, struct list *link, const struct list *end,
                             enum err (*step)(struct fs *fs, const char *directory, io_file metadata))
{
    for (; link != end; link = link->next) {
        struct partition_task *task = task_of(link);
        char path[FS_PATH_MAX];
        io_file metadata;
        if (task->err != ERR_OK)
            continue;
        snprintf(path, sizeof path, "%s/%s", task->path, file_name_of(FILE_TOPIC_ID)); /* log_prepare has checked it */
        log_dirs_begin_io(batch->data->context.dirs, batch->dir);
        task->err = fs_open(fs, path, FS_WRITE, &metadata);
        if (task->err == ERR_OK) {
            task->err = step(fs, task->path, metadata);
            fs_close(fs, metadata);
        }
        log_dirs_end_io(batch->data->context.dirs, batch->dir);
    }
}

/* After the writeback, the first fsync commits the whole group to the file system's journal. */
static void create_dirs_in_groups(struct create_batch *batch, struct fs *fs)
{
    for (struct list *link = batch->tasks.next, *end; link != &batch->tasks; link = end) {
        end = create_dirs_unsynced(batch, fs, link, GROUP_DIRS);
        create_dirs_each(batch, fs, link, end, create_dirs_write_back);
        create_dirs_each(batch, fs, link, end, create_dirs_sync);
    }
}

static void create_dirs_work(struct io_job *job, struct fs *fs)
{
    struct create_batch *batch = CONTAINER_OF(job, struct create_batch, job);
    struct log_dirs *dirs = batch->data->context.dirs;
    const char *parent = log_dirs_path(dirs, batch->dir);
    bool yields = fs_has_foreground(fs, parent);
    if (yields)
        create_dirs_in_groups(batch, fs);
    else
        create_dirs_unsynced(batch, fs, batch->tasks.next, BATCH_DIRS_MAX);
    log_dirs_begin_io(dirs, batch->dir);
    enum err err = yields ? fs_sync_directory(fs, parent) : fs_sync_all(fs, parent);
    if (err != ERR_OK && !yields)
        create_dirs_separately(batch, fs);
    log_dirs_end_io(dirs, batch->dir);
    LIST_EACH (link, &batch->tasks)
        if (yields && task_of(link)->err == ERR_OK)
            task_of(link)->err = err;
}

/* A log takes about 50 us to open. The last task may end a shutdown, so the batch is freed before it. */
static void create_dirs_open_logs(struct io_msg *msg, struct io *io)
{
    struct create_batch *batch = CONTAINER_OF(msg, struct create_batch, next_iteration);
    struct list tasks;
    list_init(&tasks);
    for (int i = 0; i < OPENS_PER_ITERATION && !list_empty(&batch->tasks); i++)
        list_push_back(&tasks, list_pop_front(&batch->tasks));
    if (list_empty(&batch->tasks))
        MEM_DELETE(batch->data->mem, batch);
    else
        io_post(io, io_shard(io), msg);
    LIST_POP_EACH (struct partition_task, task, &tasks, link)
        task->job.done(&task->job);
}

static void create_dirs_done(struct io_job *job)
{
    struct create_batch *batch = CONTAINER_OF(job, struct create_batch, job);
    struct shard_data *data = batch->data;
    data->creating.busy_dirs &= ~log_dirs_bit(batch->dir);
    start_in_dir(data, batch->dir, data->creating.count >= BATCH_DIRS_MIN ? BATCH_DIRS_MAX : 0);
    batch->next_iteration.run = create_dirs_open_logs;
    create_dirs_open_logs(&batch->next_iteration, data->io);
}

void create_dirs_fail(struct shard_data *data, uint64_t dirs, enum err err)
{
    LIST_EACH (link, &data->creating.tasks) {
        if ((dirs & log_dirs_bit(task_of(link)->partition->_dir)) == 0)
            continue;
        list_remove(link);
        data->creating.count--;
        task_of(link)->err = err;
        task_of(link)->job.done(&task_of(link)->job);
    }
}

/* batch_max 0: each task is a job of its own, as it is without memory for a batch. */
static void start_in_dir(struct shard_data *data, int dir, int batch_max)
{
    struct create_batch *batch = NULL;
    int count = 0;
    LIST_EACH (link, &data->creating.tasks) {
        struct partition_task *task = task_of(link);
        if (task->partition->_dir != dir)
            continue;
        list_remove(link);
        data->creating.count--;
        bool is_alone = batch_max == 0 || task->put_aside || task->is_newest || task->is_restorable;
        if (!is_alone && batch == NULL && (batch = MEM_NEW(data->mem, struct create_batch)) != NULL) {
            *batch = (struct create_batch){
                .job = {.work = create_dirs_work, .done = create_dirs_done}, .data = data, .dir = dir};
            list_init(&batch->tasks);
        }
        if (is_alone || batch == NULL)
            io_job_start(data->io, &task->job);
        else
            list_push_back(&batch->tasks, link);
        if (batch != NULL && ++count == batch_max)
            break;
    }
    if (batch == NULL)
        return;
    data->creating.busy_dirs |= log_dirs_bit(dir);
    io_job_start(data->io, &batch->job);
}

void create_dirs_start(struct shard_data *data)
{
    int batch_max = data->creating.count >= BATCH_DIRS_MIN ? BATCH_DIRS_MAX : 0;
    for (int dir = 0; dir < log_dirs_count(data->context.dirs); dir++)
        if ((data->creating.busy_dirs & log_dirs_bit(dir)) == 0)
            start_in_dir(data, dir, batch_max);
}

void create_dirs_add(struct shard_data *data, struct partition_task *task)
{
    list_push_back(&data->creating.tasks, &task->link);
    data->creating.count++;
}
