/* Directories of new partitions. A topic may have thousands, and each of them needs three flushes: of a file, of the
 * directory, of the one above. Those of an image are made by a few jobs, and one flush of the file system makes them
 * last. One after the other, so that other jobs do not wait for all of them.
 */
#include "core/log/log.h"
#include "core/partition/shard_data_internal.h"

enum { TOGETHER_MIN = 16, TOGETHER_MAX = 256 };

struct making {
    struct io_job job;
    struct shard_data *data;
    struct list tasks;
};

static struct partition_task *task_of(struct list *link)
{
    return CONTAINER_OF(link, struct partition_task, link);
}

/* Their flush may have failed for another file's sake. */
static void make_alone(struct making *making, struct fs *fs, int dir)
{
    LIST_EACH(link, &making->tasks)
    {
        struct partition_task *task = task_of(link);
        if (task->partition->_dir == dir && task->err == ERR_OK)
            task->err = log_prepare(fs, task->path, task->partition->topic_id, true);
    }
}

static void making_work(struct io_job *job, struct fs *fs)
{
    struct making *making = CONTAINER_OF(job, struct making, job);
    const struct log_dirs *dirs = making->data->options.dirs;
    bool has[LOG_DIRS_MAX] = {false};
    LIST_EACH(link, &making->tasks)
    {
        struct partition_task *task = task_of(link);
        task->err = log_prepare(fs, task->path, task->partition->topic_id, false);
        has[task->partition->_dir] = true;
    }
    for (int dir = 0; dir < LOG_DIRS_MAX; dir++)
        if (has[dir] && fs_sync_all(fs, log_dirs_path(dirs, dir)) != ERR_OK)
            make_alone(making, fs, dir);
}

static void making_done(struct io_job *job)
{
    struct making *making = CONTAINER_OF(job, struct making, job);
    struct shard_data *data = making->data;
    struct list tasks;
    list_init(&tasks);
    list_splice(&tasks, &making->tasks);
    MEM_DELETE(data->mem, making);
    making_start(data);
    for (struct list *link; (link = list_pop_front(&tasks)) != NULL;)
        task_of(link)->job.done(&task_of(link)->job);
}

void making_fail(struct shard_data *data, enum err err)
{
    data->making_count = 0;
    for (struct list *link; (link = list_pop_front(&data->making)) != NULL;) {
        task_of(link)->err = err;
        task_of(link)->job.done(&task_of(link)->job);
    }
}

void making_start(struct shard_data *data)
{
    while (!list_empty(&data->making)) {
        struct making *making = data->making_count < TOGETHER_MIN ? NULL : MEM_NEW(data->mem, struct making);
        int count = making == NULL ? 1 : TOGETHER_MAX;
        if (making != NULL) {
            making->data = data;
            making->job = (struct io_job){.work = making_work, .done = making_done};
            list_init(&making->tasks);
        }
        for (struct list *link; count-- > 0 && (link = list_pop_front(&data->making)) != NULL;) {
            data->making_count--;
            if (making == NULL || task_of(link)->put_aside || task_of(link)->is_newest)
                io_job_start(data->io, &task_of(link)->job);
            else
                list_push_back(&making->tasks, link);
        }
        if (making != NULL) {
            io_job_start(data->io, &making->job);
            return;
        }
    }
}

void making_add(struct shard_data *data, struct partition_task *task)
{
    list_push_back(&data->making, &task->link);
    data->making_count++;
}
