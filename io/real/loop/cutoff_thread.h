/* io/real/loop/cutoff_thread.h -- io/reactor/cutoff.h on Linux.
 *
 * Each shard has a table of its listeners and their sockets, indexed by descriptor. The shard removes a socket from the
 * table before it closes it, and the thread holds the table's mutex while it uses one. So the thread never touches a
 * descriptor that has been reused. A shard takes the mutex only to accept or close a connection, and never holds it
 * while it writes.
 *
 * The thread counts time in its own wake-ups, so a pause of the whole process does not look like a blocked write.
 *
 * Core: the thread starts with the first policy that needs it and inherits the control shard's CPUs and signal mask.
 */
#ifndef RINGMAIN_IO_REAL_LOOP_CUTOFF_THREAD_H
#define RINGMAIN_IO_REAL_LOOP_CUTOFF_THREAD_H

#include "io/reactor/cutoff.h"

#include <pthread.h>
#include <stdatomic.h>

struct cutoff_table {
    pthread_mutex_t mutex; /* guards the next three */
    uint8_t *kinds;        /* enum cutoff_kind, by descriptor */
    size_t size;
    bool is_cut_off;
    int listen_backlog; /* for a listener that listens again; it belongs to the shard */
    _Atomic(int) client_listener_count;
    _Atomic(uint32_t) writes; /* odd while the shard is in an inline write */
    uint32_t seen_writes;     /* this and the next belong to the thread */
    int64_t blocked_ms;
};

struct cutoff_thread {
    pthread_mutex_t mutex; /* guards the policy and is_stopping */
    pthread_cond_t changed;
    struct io_cutoff_policy policy;
    bool is_stopping, is_started;
    pthread_t thread;
    _Atomic(int64_t) count;
};

/* Before and after an inline write. Only the shard's own thread stores to the counter. */
static inline void cutoff_count_write(struct cutoff_table *table)
{
    uint32_t writes = atomic_load_explicit(&table->writes, memory_order_relaxed);
    atomic_store_explicit(&table->writes, writes + 1, memory_order_relaxed);
}

void cutoff_open(struct io *io);
void cutoff_stop(struct io *io); /* joins the thread, if this shard has it; before any shard is closed */
void cutoff_close(struct io *io);
/* False: the caller must close the new connection, because of a cutoff or for lack of memory. */
bool cutoff_admit(struct io *io, io_socket listener, io_socket socket) MUST_CHECK;
/* A cutoff shuts the clients' listeners down, and accept() then fails with EINVAL. Their shard listens again
 * afterwards. */
bool cutoff_is_active(struct io *io);
void cutoff_forget(struct io *io, io_socket socket); /* before any socket that may be in the table is closed */

/* The entries of struct io_backend. */
enum err cutoff_add_listener(struct io *io, const struct io_listener *listener, bool is_controller);
bool cutoff_adopt(struct io *io, int from_shard, io_socket socket); /* the tables are all that knows its shard */
void cutoff_set_policy(struct io *io, struct io_cutoff_policy policy);
int64_t cutoff_take_count(struct io *io);

#endif
