/* Creates the directories of new partitions. Each one alone needs three fsyncs (its metadata file, the directory and
 * its parent), and a topic may have thousands. So they are created in batches, with one syncfs for each batch. The
 * batches of a log directory run one after the other, which leaves worker threads free for other jobs. */
#include "core/log/log.h"
#include "core/shard/internal.h"

enum { TOGETHER_MIN = 16, TOGETHER_MAX = 256 };

struct making {
    struct io_job job;
    struct shard_data *data;
    int dir;
    struct list tasks;
};

static void start_in_dir(struct shard_data *data, int dir, int batch_max);

static struct partition_task *task_of(struct list *link)
{
    return CONTAINER_OF(link, struct partition_task, link);
}

/* Their flush may have failed for another file's sake. */
static void make_alone(struct making *making, struct fs *fs)
{
    LIST_EACH(link, &making->tasks)
    {
        struct partition_task *task = task_of(link);
        if (task->err == ERR_OK)
            task->err = log_prepare(fs, task->path, task->partition->topic_id, true);
    }
}

static void making_work(struct io_job *job, struct fs *fs)
{
    struct making *making = CONTAINER_OF(job, struct making, job);
    struct log_dirs *dirs = making->data->context.dirs;
    LIST_EACH(link, &making->tasks)
    {
        struct partition_task *task = task_of(link);
        log_dirs_begin_io(dirs, making->dir);
        task->err = log_prepare(fs, task->path, task->partition->topic_id, false);
        log_dirs_end_io(dirs, making->dir);
    }
    log_dirs_begin_io(dirs, making->dir);
    if (fs_sync_all(fs, log_dirs_path(dirs, making->dir)) != ERR_OK)
        make_alone(making, fs);
    log_dirs_end_io(dirs, making->dir);
}

static void making_done(struct io_job *job)
{
    struct making *making = CONTAINER_OF(job, struct making, job);
    struct shard_data *data = making->data;
    struct list tasks;
    list_init(&tasks);
    list_splice(&tasks, &making->tasks);
    int dir = making->dir;
    MEM_DELETE(data->mem, making);
    data->creating.busy_dirs &= ~log_dirs_bit(dir);
    start_in_dir(data, dir, data->creating.count >= TOGETHER_MIN ? TOGETHER_MAX : 0);
    for (struct list *link; (link = list_pop_front(&tasks)) != NULL;)
        task_of(link)->job.done(&task_of(link)->job);
}

void create_dirs_fail(struct shard_data *data, uint64_t dirs, enum err err)
{
    LIST_EACH(link, &data->creating.tasks)
    {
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
    struct making *making = NULL;
    int count = 0;
    LIST_EACH(link, &data->creating.tasks)
    {
        struct partition_task *task = task_of(link);
        if (task->partition->_dir != dir)
            continue;
        list_remove(link);
        data->creating.count--;
        bool is_alone = batch_max == 0 || task->put_aside || task->is_newest;
        if (!is_alone && making == NULL && (making = MEM_NEW(data->mem, struct making)) != NULL) {
            *making = (struct making){.job = {.work = making_work, .done = making_done}, .data = data, .dir = dir};
            list_init(&making->tasks);
        }
        if (is_alone || making == NULL)
            io_job_start(data->io, &task->job);
        else
            list_push_back(&making->tasks, link);
        if (making != NULL && ++count == batch_max)
            break;
    }
    if (making == NULL)
        return;
    data->creating.busy_dirs |= log_dirs_bit(dir);
    io_job_start(data->io, &making->job);
}

void create_dirs_start(struct shard_data *data)
{
    int batch_max = data->creating.count >= TOGETHER_MIN ? TOGETHER_MAX : 0;
    for (int dir = 0; dir < log_dirs_count(data->context.dirs); dir++)
        if ((data->creating.busy_dirs & log_dirs_bit(dir)) == 0)
            start_in_dir(data, dir, batch_max);
}

void create_dirs_add(struct shard_data *data, struct partition_task *task)
{
    list_push_back(&data->creating.tasks, &task->link);
    data->creating.count++;
}
