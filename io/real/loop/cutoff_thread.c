#include "io/real/loop/cutoff_thread.h"

#include "io/real/host/threads.h"
#include "io/real/loop/loop.h"
#include "io/base/duration.h"

#include <errno.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

enum {
    CUTOFF_TICK_MS = 100,
    CUTOFF_CONTROL_BLOCKED_MS = 2 * CUTOFF_TICK_MS,
    CUTOFF_ACCEPTS_MAX = 4096, /* for each listener and tick */
    CUTOFF_TABLE_MIN = 1024,
    CUTOFF_STACK_BYTES = 128 * 1024,
};

enum cutoff_kind {
    CUTOFF_NONE,
    CUTOFF_LISTENER,
    CUTOFF_CONNECTION,
    CUTOFF_CONTROLLER_LISTENER,
    CUTOFF_CONTROLLER_CONNECTION
};

/* ---- on a shard -------------------------------------------------------------------------------------------------- */

void cutoff_open(struct io *io)
{
    struct loop *loop = loop_of(io);
    pthread_mutex_init(&loop->cutoff_table.mutex, NULL);
    pthread_mutex_init(&loop->cutoff_thread.mutex, NULL);
    pthread_cond_init(&loop->cutoff_thread.changed, NULL);
}

void cutoff_close(struct io *io)
{
    struct loop *loop = loop_of(io);
    mem_free(io->mem, loop->cutoff_table.kinds, loop->cutoff_table.size);
    pthread_mutex_destroy(&loop->cutoff_table.mutex);
    pthread_mutex_destroy(&loop->cutoff_thread.mutex);
    pthread_cond_destroy(&loop->cutoff_thread.changed);
}

/* The caller holds the mutex. False: there is no memory. */
static bool cutoff_insert(struct io *io, io_socket socket, enum cutoff_kind kind)
{
    struct cutoff_table *table = &loop_of(io)->cutoff_table;
    if ((size_t)socket >= table->size) {
        size_t size = CUTOFF_TABLE_MIN + 2 * (size_t)socket;
        uint8_t *kinds = mem_alloc_zero(io->mem, size);
        if (kinds == NULL)
            return false;
        if (table->size > 0)
            memcpy(kinds, table->kinds, table->size);
        mem_free(io->mem, table->kinds, table->size);
        table->kinds = kinds;
        table->size = size;
    }
    table->kinds[socket] = (uint8_t)kind;
    return true;
}

enum err cutoff_add_listener(struct io *io, const struct io_listener *listener, bool is_controller)
{
    struct cutoff_table *table = &loop_of(io)->cutoff_table;
    pthread_mutex_lock(&table->mutex);
    bool is_added = cutoff_insert(io, listener->socket, is_controller ? CUTOFF_CONTROLLER_LISTENER : CUTOFF_LISTENER);
    table->client_listener_count += is_added && !is_controller;
    pthread_mutex_unlock(&table->mutex);
    return is_added ? ERR_OK : ERR_NO_MEMORY;
}

bool cutoff_admit(struct io *io, io_socket listener, io_socket socket)
{
    struct cutoff_table *table = &loop_of(io)->cutoff_table;
    pthread_mutex_lock(&table->mutex);
    int kind = (size_t)listener < table->size ? table->kinds[listener] : CUTOFF_NONE;
    bool is_admitted = true;
    if (kind == CUTOFF_LISTENER)
        is_admitted = !table->is_cut_off && cutoff_insert(io, socket, CUTOFF_CONNECTION);
    else if (kind == CUTOFF_CONTROLLER_LISTENER)
        is_admitted = cutoff_insert(io, socket, CUTOFF_CONTROLLER_CONNECTION);
    pthread_mutex_unlock(&table->mutex);
    return is_admitted;
}

bool cutoff_adopt(struct io *io, int from_shard, io_socket socket)
{
    struct cutoff_table *table = &loop_of(io)->peers[from_shard]->cutoff_table;
    pthread_mutex_lock(&table->mutex);
    enum cutoff_kind kind = (size_t)socket < table->size ? table->kinds[socket] : CUTOFF_NONE;
    if (kind != CUTOFF_NONE)
        table->kinds[socket] = CUTOFF_NONE;
    pthread_mutex_unlock(&table->mutex);
    table = &loop_of(io)->cutoff_table;
    pthread_mutex_lock(&table->mutex);
    bool is_admitted = !(kind == CUTOFF_CONNECTION && table->is_cut_off) && cutoff_insert(io, socket, kind);
    pthread_mutex_unlock(&table->mutex);
    return is_admitted;
}

bool cutoff_is_active(struct io *io)
{
    struct cutoff_table *table = &loop_of(io)->cutoff_table;
    pthread_mutex_lock(&table->mutex);
    bool is_cut_off = table->is_cut_off;
    pthread_mutex_unlock(&table->mutex);
    return is_cut_off;
}

void cutoff_forget(struct io *io, io_socket socket)
{
    struct cutoff_table *table = &loop_of(io)->cutoff_table;
    pthread_mutex_lock(&table->mutex);
    if ((size_t)socket < table->size) {
        table->client_listener_count -= table->kinds[socket] == CUTOFF_LISTENER;
        table->kinds[socket] = CUTOFF_NONE;
    }
    pthread_mutex_unlock(&table->mutex);
}

/* ---- on the thread ----------------------------------------------------------------------------------------------- */

/* Listeners are nonblocking. */
static void cutoff_drain_backlog(int listener)
{
    for (int i = 0; i < CUTOFF_ACCEPTS_MAX; i++) {
        int socket = accept4(listener, NULL, NULL, SOCK_CLOEXEC);
        if (socket >= 0)
            close(socket);
        else if (errno != ECONNABORTED)
            return;
    }
}

/* On a socket that no longer listens, shutdown() fails, but still marks it (inet_shutdown). The mark would outlast the
 * next listen(), and each accepted connection would inherit it and read an end of file. */
static void cutoff_stop_listening(int listener)
{
    int is_listening = 0;
    socklen_t length = sizeof is_listening;
    if (getsockopt(listener, SOL_SOCKET, SO_ACCEPTCONN, &is_listening, &length) == 0 && is_listening)
        (void)shutdown(listener, SHUT_RD);
}

/* Returns the number of connections that it has shut down. */
static int64_t cutoff_apply(struct cutoff_table *table, bool clients, bool controllers)
{
    int64_t count = 0;
    pthread_mutex_lock(&table->mutex);
    table->is_cut_off = clients;
    for (size_t socket = 0; (clients || controllers) && socket < table->size; socket++) {
        int kind = table->kinds[socket];
        if (clients && kind == CUTOFF_LISTENER) {
            cutoff_stop_listening((int)socket);
        } else if (controllers && kind == CUTOFF_CONTROLLER_LISTENER) {
            cutoff_drain_backlog((int)socket);
        } else if ((clients && kind == CUTOFF_CONNECTION) || (controllers && kind == CUTOFF_CONTROLLER_CONNECTION)) {
            count += shutdown((int)socket, SHUT_RDWR) == 0;
            table->kinds[socket] = CUTOFF_NONE;
        }
    }
    pthread_mutex_unlock(&table->mutex);
    return count;
}

/* Returns for how long the longest current write of any shard has been blocked. */
static int64_t cutoff_sample_writes(struct loop *control, int64_t elapsed_ms)
{
    int64_t longest_ms = 0;
    for (int i = 0; i < control->io.shard_count; i++) {
        struct cutoff_table *table = &control->peers[i]->cutoff_table;
        uint32_t writes = atomic_load_explicit(&table->writes, memory_order_relaxed);
        table->blocked_ms = writes % 2 == 1 && writes == table->seen_writes ? table->blocked_ms + elapsed_ms : 0;
        table->seen_writes = writes;
        if (table->blocked_ms > longest_ms)
            longest_ms = table->blocked_ms;
    }
    return longest_ms;
}

static bool cutoff_has_running_data_shard(const struct loop *control)
{
    for (int i = 0; i < io_control_shard(&control->io); i++)
        if (control->peers[i]->cutoff_table.blocked_ms == 0)
            return true;
    return false;
}

/* The caller holds the mutex. Returns the time to count: a tick, or nothing if the wait ended early. */
static int64_t cutoff_wait(struct cutoff_thread *thread)
{
    struct timespec until;
    clock_gettime(CLOCK_MONOTONIC, &until);
    until.tv_nsec += CUTOFF_TICK_MS * NS_PER_MS;
    until.tv_sec += until.tv_nsec / NS_PER_SECOND;
    until.tv_nsec %= NS_PER_SECOND;
    int result = pthread_cond_clockwait(&thread->changed, &thread->mutex, CLOCK_MONOTONIC, &until);
    return result == ETIMEDOUT ? CUTOFF_TICK_MS : 0;
}

static void *cutoff_run(void *argument)
{
    struct loop *control = argument;
    struct cutoff_thread *thread = &control->cutoff_thread;
    bool was_cut_off = false;
    pthread_setname_np(pthread_self(), "cutoff");
    pthread_mutex_lock(&thread->mutex);
    while (!thread->is_stopping) {
        int64_t longest_ms = cutoff_sample_writes(control, cutoff_wait(thread));
        struct io_cutoff_policy policy = thread->policy;
        pthread_mutex_unlock(&thread->mutex);
        bool is_cut_off = policy.is_forced || (policy.blocked_write_ms > 0 && longest_ms >= policy.blocked_write_ms &&
                                               control->cutoff_table.blocked_ms >= CUTOFF_CONTROL_BLOCKED_MS);
        bool can_move = policy.blocked_write_ms > 0 && cutoff_has_running_data_shard(control);
        for (int i = 0; i < control->io.shard_count; i++) {
            struct cutoff_table *table = &control->peers[i]->cutoff_table;
            bool moves_controllers = can_move && table->blocked_ms * 4 >= policy.blocked_write_ms;
            if (is_cut_off || was_cut_off || moves_controllers)
                atomic_fetch_add(&thread->count, cutoff_apply(table, is_cut_off, moves_controllers));
        }
        was_cut_off = is_cut_off;
        pthread_mutex_lock(&thread->mutex);
    }
    pthread_mutex_unlock(&thread->mutex);
    return NULL;
}

/* ---- on the control shard ---------------------------------------------------------------------------------------- */

void cutoff_set_policy(struct io *io, struct io_cutoff_policy policy)
{
    struct cutoff_thread *thread = &loop_of(io)->cutoff_thread;
    pthread_mutex_lock(&thread->mutex);
    if (policy.is_forced != thread->policy.is_forced)
        pthread_cond_signal(&thread->changed);
    thread->policy = policy;
    pthread_mutex_unlock(&thread->mutex);
    if (thread->is_started || (!policy.is_forced && policy.blocked_write_ms == 0))
        return;
    const struct thread_options options = {.cpus = loop_of(io)->helper_cpus, .stack_bytes = CUTOFF_STACK_BYTES};
    thread->is_started = thread_start(&thread->thread, &options, cutoff_run, loop_of(io));
}

int64_t cutoff_take_count(struct io *io)
{
    return atomic_exchange(&loop_of(io)->cutoff_thread.count, 0);
}

void cutoff_stop(struct io *io)
{
    struct cutoff_thread *thread = &loop_of(io)->cutoff_thread;
    if (!thread->is_started)
        return;
    pthread_mutex_lock(&thread->mutex);
    thread->is_stopping = true;
    pthread_cond_signal(&thread->changed);
    pthread_mutex_unlock(&thread->mutex);
    pthread_join(thread->thread, NULL);
    thread->is_started = false;
}
