#include "io/real/drive/drive_queue.h"

#include "io/base/duration.h"
#include "io/base/list.h"
#include "io/real/loop/loop.h"

#include <fcntl.h>
#include <pthread.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

enum { DRIVE_QUEUES_MAX = 128 };

struct drive_waiter {
    struct list link;
    struct drive_request request;
    pthread_cond_t admitted;
};

struct drive_queue {
    _Alignas(64) pthread_mutex_t mutex;
    struct drive_window window;
    struct list waiters;
};

static struct {
    pthread_mutex_t mutex; /* for adding one */
    _Atomic(int) count;
    dev_t devices[DRIVE_QUEUES_MAX];
    struct drive_queue queues[DRIVE_QUEUES_MAX];
} drives = {.mutex = PTHREAD_MUTEX_INITIALIZER};

/* Since Linux 6.13, a query of the timestamps, as by fstat, makes the next write update the inode. */
static bool drive_queue_device_of(int file, dev_t *device)
{
    struct statx status;
    if (statx(file, "", AT_EMPTY_PATH, 0, &status) != 0)
        return false;
    *device = makedev(status.stx_dev_major, status.stx_dev_minor);
    return true;
}

static struct drive_queue *drive_queue_find(dev_t device)
{
    for (int i = 0, count = atomic_load(&drives.count); i < count; i++)
        if (drives.devices[i] == device)
            return &drives.queues[i];
    return NULL;
}

static struct drive_queue *drive_queue_add(dev_t device)
{
    pthread_mutex_lock(&drives.mutex);
    struct drive_queue *queue = drive_queue_find(device);
    int count = atomic_load(&drives.count);
    if (queue == NULL && count < DRIVE_QUEUES_MAX) {
        queue = &drives.queues[count];
        pthread_mutex_init(&queue->mutex, NULL);
        drive_window_init(&queue->window);
        list_init(&queue->waiters);
        drives.devices[count] = device;
        atomic_store(&drives.count, count + 1);
    }
    pthread_mutex_unlock(&drives.mutex);
    return queue;
}

struct drive_queue *drive_queue_of(int file)
{
    dev_t device;
    if (!drive_queue_device_of(file, &device))
        return NULL;
    struct drive_queue *queue = drive_queue_find(device);
    return queue != NULL ? queue : drive_queue_add(device);
}

/* Saves a system call for each write. Journals stay open. If one does get the descriptor of another drive's journal,
 * that drive's window sees the wrong latencies for a second. */
static struct drive_queue *drive_queue_of_journal(int file)
{
    static _Thread_local struct drive_journal {
        int file;
        int64_t valid_until_ns;
        struct drive_queue *queue;
    } known[17];
    struct drive_journal *journal = &known[(size_t)file % COUNT_OF(known)];
    int64_t now_ns = loop_clock_ns(CLOCK_MONOTONIC);
    if (journal->file != file || now_ns >= journal->valid_until_ns)
        *journal = (struct drive_journal){file, now_ns + NS_PER_SECOND, drive_queue_of(file)};
    return journal->queue;
}

bool drive_queue_note_write(int file, enum drive_write_kind kind, int64_t bytes, int64_t taken_ns)
{
    struct drive_queue *queue = kind == DRIVE_JOURNAL_WRITE ? drive_queue_of_journal(file) : drive_queue_of(file);
    if (queue == NULL)
        return false;
    pthread_mutex_lock(&queue->mutex);
    bool has_met = drive_window_note_write(&queue->window, kind, bytes, taken_ns, loop_clock_ns(CLOCK_MONOTONIC));
    pthread_mutex_unlock(&queue->mutex);
    return has_met;
}

bool drive_queue_is_idle(struct drive_queue *queue)
{
    if (queue == NULL)
        return true;
    pthread_mutex_lock(&queue->mutex);
    bool is_idle = drive_window_is_idle(&queue->window, loop_clock_ns(CLOCK_MONOTONIC));
    pthread_mutex_unlock(&queue->mutex);
    return is_idle;
}

bool drive_queue_try_enter(struct drive_queue *queue, struct drive_request *request)
{
    pthread_mutex_lock(&queue->mutex);
    bool is_admitted =
        list_empty(&queue->waiters) && drive_window_admit(&queue->window, request, loop_clock_ns(CLOCK_MONOTONIC));
    pthread_mutex_unlock(&queue->mutex);
    return is_admitted;
}

/* With the mutex held. */
static void drive_queue_admit(struct drive_queue *queue)
{
    LIST_EACH_ENTRY (struct drive_waiter, waiter, &queue->waiters, link) {
        if (!drive_window_admit(&queue->window, &waiter->request, loop_clock_ns(CLOCK_MONOTONIC)))
            return;
        list_remove(&waiter->link);
        pthread_cond_signal(&waiter->admitted);
    }
}

struct drive_request drive_queue_enter(struct drive_queue *queue, int64_t wanted_bytes)
{
    struct drive_waiter waiter = {.request.bytes = wanted_bytes};
    pthread_cond_init(&waiter.admitted, NULL);
    pthread_mutex_lock(&queue->mutex);
    list_push_back(&queue->waiters, &waiter.link);
    drive_queue_admit(queue);
    while (!list_empty(&waiter.link))
        pthread_cond_wait(&waiter.admitted, &queue->mutex);
    pthread_mutex_unlock(&queue->mutex);
    pthread_cond_destroy(&waiter.admitted);
    return waiter.request;
}

void drive_queue_leave(struct drive_queue *queue, const struct drive_request *request)
{
    pthread_mutex_lock(&queue->mutex);
    drive_window_end(&queue->window, request, loop_clock_ns(CLOCK_MONOTONIC));
    drive_queue_admit(queue);
    pthread_mutex_unlock(&queue->mutex);
}
