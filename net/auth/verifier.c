#include "net/auth/verifier.h"

static void verifier_start_next(struct verifier *verifier);

void verifier_init(struct verifier *verifier, struct io *control)
{
    memset(verifier, 0, sizeof *verifier);
    verifier->io = control;
    list_init(&verifier->_queue);
}

static void verifier_work(struct io_job *job, struct fs *fs)
{
    struct verifier_task *task = CONTAINER_OF(job, struct verifier, _job)->_running;
    task->work(task, fs, io_job_mem(job));
}

static void verifier_work_done(struct io_job *job)
{
    struct verifier *verifier = CONTAINER_OF(job, struct verifier, _job);
    struct verifier_task *task = verifier->_running;
    verifier->_running = NULL;
    io_call_release(&task->_call);
    verifier_start_next(verifier);
}

static void verifier_start_next(struct verifier *verifier)
{
    while (verifier->is_stopping && !list_empty(&verifier->_queue)) {
        struct verifier_task *task = CONTAINER_OF(list_pop_front(&verifier->_queue), struct verifier_task, _link);
        task->is_canceled = true;
        io_call_release(&task->_call);
    }
    if (verifier->_running != NULL || list_empty(&verifier->_queue))
        return;
    verifier->_running = CONTAINER_OF(list_pop_front(&verifier->_queue), struct verifier_task, _link);
    verifier->_job = (struct io_job){.kind = verifier->_running->reads_files ? IO_JOB_GENERAL : IO_JOB_AUTHENTICATION,
                                     .work = verifier_work,
                                     .done = verifier_work_done};
    io_job_start(verifier->io, &verifier->_job);
}

static void verifier_enqueue(struct io_call *call)
{
    struct verifier_task *task = CONTAINER_OF(call, struct verifier_task, _call);
    if (task->caller != NULL && task->caller->peer_class == FAIR_CLASS_NODES)
        list_push_front(&task->verifier->_queue, &task->_link);
    else
        list_push_back(&task->verifier->_queue, &task->_link);
    verifier_start_next(task->verifier);
}

static void verifier_submit_done(struct io_call *call);

static void verifier_submit(struct verifier_task *task)
{
    task->_call = (struct io_call){.run = verifier_enqueue, .back = verifier_submit_done};
    io_call_start(task->_io, io_control_shard(task->_io), &task->_call);
}

static void verifier_submit_next(struct verifier_queue *queue)
{
    for (struct list *link; (link = fair_queue_pop(&queue->waiting)) != NULL;) {
        struct verifier_task *task = CONTAINER_OF(link, struct verifier_task, _link);
        if (!stream_peer_has_closed(task->caller->stream)) {
            verifier_submit(task);
            return;
        }
        task->is_canceled = true;
        task->done(task);
    }
    queue->is_busy = false;
}

static void verifier_submit_done(struct io_call *call)
{
    struct verifier_task *task = CONTAINER_OF(call, struct verifier_task, _call);
    if (task->caller != NULL)
        verifier_submit_next(task->caller->queue);
    task->done(task);
}

void verifier_run(struct verifier *verifier, struct io *io, struct verifier_task *task)
{
    const struct verifier_caller *caller = task->caller;
    task->verifier = verifier;
    task->is_canceled = false;
    task->_io = io;
    if (caller != NULL && caller->queue->is_busy) {
        list_push_back(&caller->queue->waiting.classes[caller->peer_class], &task->_link);
        return;
    }
    if (caller != NULL)
        caller->queue->is_busy = true;
    verifier_submit(task);
}

void verifier_stop(struct verifier *verifier)
{
    verifier->is_stopping = true;
    verifier_start_next(verifier);
}

bool verifier_is_idle(const struct verifier *verifier)
{
    return verifier->_running == NULL;
}

bool verifier_derive_keys(struct verifier *verifier, enum scram_mechanism mechanism, struct slice password,
                          struct slice salt, int32_t iterations, struct scram_keys *keys)
{
    uint8_t seed[SCRAM_DIGEST_MAX + sizeof iterations] = {0}, id[SCRAM_DIGEST_MAX] = {0}, salted[SCRAM_DIGEST_MAX];
    put_i32(seed + SCRAM_DIGEST_MAX, iterations);
    if (!scram_hash(mechanism, salt, seed) || !scram_hmac(mechanism, slice_of(seed, sizeof seed), password, id))
        return false;
    struct verifier_keys *cached = &verifier->_cache[id[0] % VERIFIER_CACHE_SIZE];
    if (memcmp(cached->id, id, sizeof id) == 0) {
        *keys = cached->keys;
        return true;
    }
    bool is_derived = scram_salt_password(mechanism, password, salt, iterations, salted) &&
                      scram_derive_keys(mechanism, slice_of(salted, scram_digest_bytes(mechanism)), keys);
    explicit_bzero(salted, sizeof salted);
    if (is_derived) {
        memcpy(cached->id, id, sizeof id);
        cached->keys = *keys;
    }
    return is_derived;
}
