/* Creates the directories of new partitions. Each one alone needs three fsyncs (its metadata file, the directory and
 * its parent), and a topic may have thousands. So they are created in batches, with one syncfs for each batch. The
 * batches run one after the other, which leaves worker threads free for other jobs. */
#include "core/log/log.h"
#include "core/shard/internal.h"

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
    const struct log_dirs *dirs = making->data->context.dirs;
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
    create_dirs_start(data);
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

void create_dirs_start(struct shard_data *data)
{
    while (!list_empty(&data->creating.tasks)) {
        struct making *making = data->creating.count < TOGETHER_MIN ? NULL : MEM_NEW(data->mem, struct making);
        int count = making == NULL ? 1 : TOGETHER_MAX;
        if (making != NULL) {
            making->data = data;
            making->job = (struct io_job){.work = making_work, .done = making_done};
            list_init(&making->tasks);
        }
        for (struct list *link; count-- > 0 && (link = list_pop_front(&data->creating.tasks)) != NULL;) {
            data->creating.count--;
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

void create_dirs_add(struct shard_data *data, struct partition_task *task)
{
    list_push_back(&data->creating.tasks, &task->link);
    data->creating.count++;
}
