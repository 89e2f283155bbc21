/* net/auth/verifier.h -- runs the slow parts of authentication in jobs: password hashing, signatures, Kerberos.
 *
 *   any shard: verifier_run -> the control shard's queue -> a job: work() -> the calling shard: done()
 *
 * A node runs one task at a time, those of other nodes first. So clients that have not authenticated occupy at most
 * one thread of the pool, and what tasks share (the key sets, the cache of SCRAM keys) needs no lock.
 *
 * Threads: verifier_run on any shard, the rest on the control shard. Memory: tasks are embedded by their users.
 */
#ifndef RINGMAIN_NET_AUTH_VERIFIER_H
#define RINGMAIN_NET_AUTH_VERIFIER_H

#include "core/auth/credential/scram_keys.h"
#include "io/reactor/scatter.h"
#include "net/auth/verifier_queue.h"

enum { VERIFIER_CACHE_SIZE = 64 };

struct verifier;

struct verifier_task {
    void (*work)(struct verifier_task *task, struct fs *fs, struct mem *mem);
    void (*done)(struct verifier_task *task);
    bool reads_files;                     /* it must then not hold up the thread that TLS handshakes share */
    const struct verifier_caller *caller; /* NULL: it is not for a connection of the Kafka protocol */
    bool is_canceled; /* in done(): the node is stopping or the caller has gone, and work() has not run */
    struct verifier *verifier;
    struct io *_io; /* of the calling shard */
    struct io_call _call;
    struct list _link;
};

struct verifier {
    struct io *io;
    bool is_stopping;
    struct list _queue;
    struct verifier_task *_running;
    struct io_job _job;
    struct verifier_keys {
        uint8_t id[SCRAM_DIGEST_MAX];
        struct scram_keys keys;
    } _cache[VERIFIER_CACHE_SIZE];
};

void verifier_init(struct verifier *verifier, struct io *control);
void verifier_run(struct verifier *verifier, struct io *io, struct verifier_task *task);
void verifier_stop(struct verifier *verifier); /* cancels the waiting tasks and all later ones */
bool verifier_is_idle(const struct verifier *verifier);

/* Inside work(). Recent results are cached, because the tasks of one job log in with the same delegation token by the
 * thousand, and HTTP sends its password with every request. False: out of memory. */
bool verifier_derive_keys(struct verifier *verifier, enum scram_mechanism mechanism, struct slice password,
                          struct slice salt, int32_t iterations, struct scram_keys *keys) MUST_CHECK;

#endif
