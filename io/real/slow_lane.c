#include "io/real/slow_lane.h"

#include "io/real/affinity.h"
#include "io/real/mem_real.h"

#include <pthread.h>
#include <stdatomic.h>

struct shard_jobs {
    struct list done;          /* guarded by the lane's mutex */
    _Atomic(uint32_t) waiting; /* done is not empty; lets the shard look without the mutex */
};

/* What one thread's jobs may need at once: the largest batch unpacked twice over (a growing buffer is copied) and a
 * codec's working memory. */
enum { LANE_MEMORY_BYTES = 256 << 20 };

/* The general threads serve the first three queues, in this order. The other queues also have threads of their own. */
enum lane_queue_kind { LANE_CONTROL, LANE_FSYNC, LANE_GENERAL, LANE_DELETE, LANE_AUTHENTICATION, LANE_QUEUES };

struct lane_queue {
    struct list jobs;
    pthread_cond_t wake;
    int busy_count; /* of its own threads */
};

struct lane_thread {
    struct slow_lane *lane;
    enum lane_queue_kind kind;
    struct mem *mem;
    pthread_t thread;
    bool started;
};

struct slow_lane {
    struct slow_lane_options options;
    pthread_mutex_t mutex;
    struct lane_queue queues[LANE_QUEUES];
    int thread_count;
    int deleter_count; /* that have been started */
    bool closing;
    struct shard_jobs *shards;
    struct lane_thread *threads;
};

static void finish(struct slow_lane *lane, struct io_job *job)
{
    struct io *io = job->_io;
    struct shard_jobs *shard = &lane->shards[io->shard];
    pthread_mutex_lock(&lane->mutex);
    list_push_back(&shard->done, &job->_link);
    atomic_store(&shard->waiting, 1);
    pthread_mutex_unlock(&lane->mutex);
    lane->options.finished(io); /* job may be gone by now */
}

/* What the last jobs left behind in the thread's memory goes back when there is nothing to do. */
static void rest(struct slow_lane *lane, struct lane_thread *self, bool *used)
{
    if (*used) {
        *used = false;
        pthread_mutex_unlock(&lane->mutex);
        mem_real_trim(self->mem);
        pthread_mutex_lock(&lane->mutex);
        return; /* look again: jobs may have come */
    }
    pthread_cond_wait(&lane->queues[self->kind].wake, &lane->mutex);
}

static struct list *next_job(struct slow_lane *lane, const struct lane_thread *self)
{
    for (int kind = 0; self->kind == LANE_GENERAL && kind < LANE_GENERAL; kind++)
        if (!list_empty(&lane->queues[kind].jobs))
            return list_pop_front(&lane->queues[kind].jobs);
    return list_pop_front(&lane->queues[self->kind].jobs);
}

static void *run(void *argument)
{
    struct lane_thread *self = argument;
    struct slow_lane *lane = self->lane;
    bool used = false;
    pthread_setname_np(pthread_self(), "slow-lane");
    pthread_mutex_lock(&lane->mutex);
    while (!lane->closing) {
        struct list *link = next_job(lane, self);
        if (link == NULL) {
            rest(lane, self, &used);
            continue;
        }
        struct io_job *job = CONTAINER_OF(link, struct io_job, _link);
        lane->queues[self->kind].busy_count++;
        pthread_mutex_unlock(&lane->mutex);
        job->_mem = self->mem;
        job->work(job, lane->options.fs);
        ASSERT(self->mem->used == 0);
        used = true;
        finish(lane, job);
        pthread_mutex_lock(&lane->mutex);
        lane->queues[self->kind].busy_count--;
    }
    pthread_mutex_unlock(&lane->mutex);
    return NULL;
}

static int first_deleter(const struct slow_lane *lane)
{
    return lane->thread_count - lane->options.threads;
}

static enum lane_queue_kind kind_of_thread(const struct slow_lane *lane, int index)
{
    static const enum lane_queue_kind reserved[] = {LANE_AUTHENTICATION, LANE_FSYNC, LANE_CONTROL};
    if (index >= first_deleter(lane))
        return LANE_DELETE;
    return index < lane->options.threads ? LANE_GENERAL : reserved[index - lane->options.threads];
}

static bool start_thread(struct slow_lane *lane, int index)
{
    struct lane_thread *thread = &lane->threads[index];
    thread->lane = lane;
    thread->kind = kind_of_thread(lane, index);
    if (thread->mem == NULL)
        thread->mem = mem_real_open(size_min(lane->options.thread_memory, LANE_MEMORY_BYTES));
    if (thread->mem == NULL)
        return false;
    pthread_attr_t attributes;
    pthread_attr_init(&attributes);
    pthread_attr_setstacksize(&attributes, 512 * 1024);
    affinity_set(&attributes, &lane->options.cpus);
    thread->started = pthread_create(&thread->thread, &attributes, run, thread) == 0;
    pthread_attr_destroy(&attributes);
    return thread->started;
}

enum err slow_lane_open(const struct slow_lane_options *options, struct slow_lane **out)
{
    *out = NULL;
    struct slow_lane *lane = MEM_NEW(options->mem, struct slow_lane);
    if (lane == NULL)
        return ERR_NO_MEMORY;
    lane->options = *options;
    lane->thread_count = 2 * options->threads + 2 + options->serves_control;
    lane->deleter_count = 1;
    pthread_mutex_init(&lane->mutex, NULL);
    for (int kind = 0; kind < LANE_QUEUES; kind++) {
        list_init(&lane->queues[kind].jobs);
        pthread_cond_init(&lane->queues[kind].wake, NULL);
    }
    lane->shards = mem_alloc_zero(options->mem, (size_t)options->shards * sizeof(*lane->shards));
    lane->threads = mem_alloc_zero(options->mem, (size_t)lane->thread_count * sizeof(*lane->threads));
    bool ok = lane->shards != NULL && lane->threads != NULL;
    for (int i = 0; ok && i < options->shards; i++)
        list_init(&lane->shards[i].done);
    for (int i = 0; ok && i <= first_deleter(lane); i++)
        ok = kind_of_thread(lane, i) == LANE_AUTHENTICATION || start_thread(lane, i);
    if (!ok) {
        slow_lane_close(lane);
        return ERR_NO_MEMORY;
    }
    *out = lane;
    return ERR_OK;
}

void slow_lane_close(struct slow_lane *lane)
{
    struct mem *mem = lane->options.mem;
    pthread_mutex_lock(&lane->mutex);
    lane->closing = true;
    for (int kind = 0; kind < LANE_QUEUES; kind++)
        pthread_cond_broadcast(&lane->queues[kind].wake);
    pthread_mutex_unlock(&lane->mutex);
    for (int i = 0; lane->threads != NULL && i < lane->thread_count; i++) {
        struct lane_thread *thread = &lane->threads[i];
        if (thread->started)
            pthread_join(thread->thread, NULL);
        if (thread->mem != NULL)
            mem_real_close(thread->mem);
    }
    for (int kind = 0; kind < LANE_QUEUES; kind++)
        pthread_cond_destroy(&lane->queues[kind].wake);
    pthread_mutex_destroy(&lane->mutex);
    mem_free(mem, lane->shards, (size_t)lane->options.shards * sizeof(*lane->shards));
    mem_free(mem, lane->threads, (size_t)lane->thread_count * sizeof(*lane->threads));
    MEM_DELETE(mem, lane);
}

/* With the mutex held. If no thread can be started for authentication, its jobs run like general ones. */
static enum lane_queue_kind queue_of(struct slow_lane *lane, const struct io_job *job)
{
    int authenticator = lane->options.threads;
    if (job->kind == IO_JOB_AUTHENTICATION &&
        (lane->threads[authenticator].started || start_thread(lane, authenticator)))
        return LANE_AUTHENTICATION;
    if (job->kind == IO_JOB_DELETE)
        return LANE_DELETE;
    if (lane->options.serves_control && job->_io->shard == lane->options.shards - 1)
        return LANE_CONTROL;
    return job->kind == IO_JOB_FSYNC ? LANE_FSYNC : LANE_GENERAL;
}

/* With the mutex held, before a deletion is queued. If no thread can be started, it waits for those that run. */
static void add_deleter_if_needed(struct slow_lane *lane)
{
    const struct lane_queue *queue = &lane->queues[LANE_DELETE];
    bool would_wait = queue->busy_count == lane->deleter_count || !list_empty(&queue->jobs);
    if (would_wait && lane->deleter_count < lane->options.threads)
        lane->deleter_count += start_thread(lane, first_deleter(lane) + lane->deleter_count);
}

void slow_lane_submit(struct slow_lane *lane, struct io_job *job)
{
    pthread_mutex_lock(&lane->mutex);
    enum lane_queue_kind kind = queue_of(lane, job);
    struct lane_queue *queue = &lane->queues[kind];
    if (kind == LANE_DELETE)
        add_deleter_if_needed(lane);
    bool needs_help = kind < LANE_GENERAL && (queue->busy_count > 0 || !list_empty(&queue->jobs));
    list_push_back(&queue->jobs, &job->_link);
    pthread_cond_signal(needs_help ? &lane->queues[LANE_GENERAL].wake : &queue->wake);
    pthread_mutex_unlock(&lane->mutex);
}

bool slow_lane_waiting(struct slow_lane *lane, int shard)
{
    return atomic_load(&lane->shards[shard].waiting) != 0;
}

void slow_lane_take(struct slow_lane *lane, int shard, struct list *jobs)
{
    if (!slow_lane_waiting(lane, shard))
        return;
    pthread_mutex_lock(&lane->mutex);
    atomic_store(&lane->shards[shard].waiting, 0);
    list_splice(jobs, &lane->shards[shard].done);
    pthread_mutex_unlock(&lane->mutex);
}
