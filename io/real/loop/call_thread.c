#include "io/real/loop/call_thread.h"

#include "io/base/duration.h"
#include "io/real/host/threads.h"
#include "io/real/loop/loop.h"

#include <errno.h>
#include <pthread.h>
#include <semaphore.h>
#include <time.h>
#include <unistd.h>

/* The second is counted in several waits, so that a pause of the whole process does not use it up. */
enum { WAITS = 10, WAIT_MS = 100, STACK_BYTES = 256 << 10 };

struct call_thread {
    struct io *io;
    pthread_t id;
    _Atomic(int) kernel_id;
    sem_t submitted, finished;
    struct io_job *job; /* NULL: the thread is to end */
    struct io_job overdue_wait;
    _Atomic(uint32_t) calls; /* ThreadSanitizer does not know that sem_clockwait synchronizes */
};

static void call_thread_wait(sem_t *semaphore)
{
    while (sem_wait(semaphore) != 0)
        ASSERT(errno == EINTR);
}

static void *call_thread_main(void *argument)
{
    struct call_thread *thread = argument;
    pthread_setname_np(pthread_self(), "file-calls");
    thread->kernel_id = gettid();
    for (;;) {
        call_thread_wait(&thread->submitted);
        if (thread->job == NULL)
            return NULL;
        thread->job->work(thread->job, thread->io->fs);
        thread->calls++;
        sem_post(&thread->finished);
    }
}

static void call_thread_free(struct call_thread *thread)
{
    sem_destroy(&thread->submitted);
    sem_destroy(&thread->finished);
    MEM_DELETE(thread->io->mem, thread);
}

static struct call_thread *call_thread_start(struct io *io)
{
    struct call_thread *thread = MEM_NEW(io->mem, struct call_thread);
    if (thread == NULL)
        return NULL;
    thread->io = io;
    sem_init(&thread->submitted, 0, 0);
    sem_init(&thread->finished, 0, 0);
    const struct thread_options options = {.cpus = &loop_of(io)->cpu, .stack_bytes = STACK_BYTES};
    if (thread_start(&thread->id, &options, call_thread_main, thread))
        return thread;
    call_thread_free(thread);
    return NULL;
}

void call_thread_close(struct call_thread *thread)
{
    if (thread == NULL)
        return;
    thread->job = NULL;
    sem_post(&thread->submitted);
    pthread_join(thread->id, NULL);
    call_thread_free(thread);
}

static void call_thread_overdue_work(struct io_job *wait, struct fs *fs)
{
    call_thread_wait(&CONTAINER_OF(wait, struct call_thread, overdue_wait)->finished);
}

static void call_thread_overdue_done(struct io_job *wait)
{
    struct call_thread *thread = CONTAINER_OF(wait, struct call_thread, overdue_wait);
    struct io_job *job = thread->job;
    call_thread_close(thread);
    job->done(job);
}

bool call_thread_run(struct io *io, struct io_job *job)
{
    struct loop *loop = loop_of(io);
    if (loop->call_thread == NULL)
        loop->call_thread = call_thread_start(io);
    struct call_thread *thread = loop->call_thread;
    if (thread == NULL) { /* a call without a time limit is better than none */
        job->work(job, io->fs);
        return true;
    }
    uint32_t calls = thread->calls;
    thread->job = job;
    sem_post(&thread->submitted);
    for (int waits = 0; waits < WAITS; waits += errno == ETIMEDOUT) {
        struct timespec until;
        clock_gettime(CLOCK_MONOTONIC, &until);
        int64_t ns = until.tv_nsec + WAIT_MS * NS_PER_MS;
        until = (struct timespec){until.tv_sec + ns / NS_PER_SECOND, ns % NS_PER_SECOND};
        if (sem_clockwait(&thread->finished, CLOCK_MONOTONIC, &until) == 0) {
            ASSERT(thread->calls == calls + 1);
            atomic_store_explicit(&loop->stall_watch.delegate_id, 0, memory_order_relaxed);
            return true;
        }
        loop->stall_watch.delegate_id = thread->kernel_id;
    }
    loop->stall_watch.delegate_id = 0;
    loop->call_thread = NULL;
    thread->overdue_wait = (struct io_job){.work = call_thread_overdue_work, .done = call_thread_overdue_done};
    io_job_start(io, &thread->overdue_wait);
    return false;
}
