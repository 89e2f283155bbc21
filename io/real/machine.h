/* io/real/machine.h -- how a node gets its shards: the real machine. (The simulated one is io/sim/sim.h.)
 *
 * machine_open makes `shards` data shards and one control shard (the last) without running them; the caller may then
 * post first messages or set things up through io calls from this thread; machine_run starts one pinned thread per
 * shard and returns when every shard has called io_stop. machine_close frees everything.
 *
 * Opening raises the process's soft limit of descriptors to the hard one and blocks SIGPIPE (and, with on_signal,
 * SIGTERM, SIGINT and SIGHUP) in the calling thread and all that it starts; closing restores the signal mask. SIGXFSZ
 * is blocked likewise: a file that reaches `ulimit -f` is an error of the write.
 */
#ifndef RINGMAIN_IO_REAL_MACHINE_H
#define RINGMAIN_IO_REAL_MACHINE_H

#include "io/base/layout.h"
#include "io/base/why.h"
#include "io/reactor/io.h"
#include "io/real/host/cpu_claim.h"

struct machine;

/* What to do where there are no more threads. */
#define MACHINE_MORE_THREADS                                                                                           \
    "raise the limit (ulimit -u, TasksMax=, the container's pids.max), or lower ringmain.shards"

int64_t machine_default_memory(void); /* what a memory_limit of 0 means */
int64_t machine_default_memory_within(int64_t limit_bytes); /* the same for a process whose cgroup has this limit */
int64_t machine_descriptors(void); /* that this process may have open, behind machine_open; 0: no limit */

/* The kernel interface of the event loops. AUTO is io_uring, or epoll where a ring cannot be set up. */
enum machine_backend { MACHINE_AUTO, MACHINE_IO_URING, MACHINE_EPOLL };

/* How large file pieces of an answer reach the socket. */
enum machine_transport { MACHINE_SENDFILE, MACHINE_SPLICE, MACHINE_ZERO_COPY };

/* What a kernel or a file system may lack; each has another way beside it. */
enum machine_feature {
    FEATURE_MSG_RING = 1,        /* a shard wakes another one through its ring; else an eventfd */
    FEATURE_REGISTERED_RING = 2, /* the ring is entered without looking its descriptor up; else with */
    FEATURE_LARGE_RING = 4,      /* 512 entries; else as few as locked memory allows at worst */
    FEATURE_WORKER_LIMITS = 8,   /* few io-wq threads, on the helper CPUs; else the kernel's own choice */
    FEATURE_NOWAIT_READ = 16,    /* RWF_NOWAIT (no tmpfs, no overlayfs): else every byte counts as not in memory */
    FEATURE_SENDFILE = 32,       /* or splice: file to socket without our memory; else what is sent is read first */
    FEATURE_PREALLOCATION = 64,  /* fallocate; else files grow as they are written */
    FEATURE_NO_IOWAIT = 128,     /* waiting in the ring is not iowait; else an idle shard waits on an eventfd */
    FEATURE_BUFFER_RING = 256,   /* receive buffers are returned through shared memory; else with an operation each */
};

struct machine_options {
    int data_shards;       /* or LAYOUT_DEFAULT_SHARDS; 0 makes only the control shard (command line clients) */
    bool pin;              /* place threads and memory as io/base/layout.h describes */
    enum layout_control control;
    bool yields_cpus;      /* pin nothing if another broker has pinned a shard to one of the same CPUs */
    const char *const *directories; /* shards are placed on the NUMA nodes of their drives first */
    int directory_count;
    const char *root;      /* for tests: a tree with the topology (io/real/host/sysfs.h); NULL: this machine */
    size_t memory_limit;   /* bytes, for all shards together; 0: a share of the machine's or the container's */
    int slow_lane_threads; /* 0: they grow with the shards */
    int spin_us;           /* before sleeping; 0: none */
    enum machine_backend backend;
    enum machine_transport transport;
    uint32_t without; /* enum machine_feature: not used even where they are there, to find faults and for tests */
    void (*on_signal)(struct io *control, int count, void *context); /* SIGTERM, SIGINT or SIGHUP has come for the
                                                                        count-th time; runs on the control shard. NULL:
                                                                        not handled */
    /* Optional, with on_signal: gets SIGHUP first, even under nohup(1). If it returns false, on_signal gets it too. */
    bool (*on_hangup)(void *context);
    void *context;
};

/* On failure says why in one line with what to do (limits; with MACHINE_IO_URING also an old kernel, or io_uring
 * forbidden by sysctl or seccomp). */
enum err machine_open(const struct machine_options *options, struct machine **machine, char why[WHY_SIZE]) MUST_CHECK;
enum machine_backend machine_backend(const struct machine *machine); /* the one in use, never MACHINE_AUTO */
/* Why MACHINE_AUTO has chosen epoll, and how to allow io_uring, in one line. NULL: it has not. */
const char *machine_fallback_reason(const struct machine *machine);
/* The calls of io_uring that the kernel has refused, and for which a slower alternative is in use. NULL: none. */
const char *machine_refused_calls(const struct machine *machine);
/* Whether this process can use io_uring now. `why` gets the fallback's reason, or else those calls, or is empty. */
bool machine_probe_io_uring(uint32_t without, char why[WHY_SIZE]);
bool machine_has_io_uring(char why[WHY_SIZE]); /* the same with all features */
/* The locked memory that the kernel accounts for one shard's io_uring instance of full size, at most. */
size_t machine_ring_locked_bytes(void);
struct io *machine_io(struct machine *machine, int shard);
int machine_shards(const struct machine *machine);
const struct layout *machine_layout(const struct machine *machine);
struct cpus machine_forbidden_isolated_cpus(const struct machine *machine); /* those outside its affinity mask */
enum cpu_sharing machine_cpu_sharing(const struct machine *machine); /* of its pinned shards, when it was opened */
int machine_directory_node(const struct machine *machine, int directory); /* of the options; or NUMA_NODE_NONE */
/* ERR_LIMIT: there was no thread for every shard, nothing has run. */
enum err machine_run(struct machine *machine);
/* For single-threaded users (command line): one turn of the control shard in this thread; wait: sleep until something.
 */
void machine_turn(struct machine *machine, bool wait);
/* For such a user on epoll, who is about to block: another thread does the turns between these two calls. If none can
 * be started, there are no turns. */
void machine_begin_background(struct machine *machine);
void machine_end_background(struct machine *machine);
void machine_close(struct machine *machine);
/* Bits of enum machine_feature: msg_ring, registered_ring, large_ring, worker_limits, nowait_read, sendfile,
 * preallocation, no_iowait, buffer_ring, separated by commas. Other words mean nothing. */
uint32_t machine_features_named(const char *list);
/* The features found at start, one line of key=value, e.g. for `ringmain doctor` and the start-up log line. */
const char *machine_features(const struct machine *machine);

#endif
