/* core/partition/write_queue.h -- decides whether an append is written on the event loop or by a thread.
 *
 * A write on the event loop is the cheapest, but it blocks the shard if its file system waits for a hung drive or the
 * kernel throttles it. So a thread writes while the shard is over its budget of dirty bytes. On a broker with several
 * log directories it also does unless the shard's load is heavy, and always for a directory that is known to be slow.
 * Under a heavy load the shard waits for the write, but only for a second (core/log/log_stall.h).
 * Each directory has a few threads at most; further partitions wait in its queue, in order of arrival.
 *
 * Invariant: a queue is empty unless all of its directory's threads are writing.
 * Core:      the owning shard.
 * Memory:    embedded in the partition context, except for the drives.
 */
#ifndef RINGMAIN_CORE_PARTITION_WRITE_QUEUE_H
#define RINGMAIN_CORE_PARTITION_WRITE_QUEUE_H

#include "core/dirs/log_dirs.h"
#include "core/log/log_stall.h"

struct partition;
struct partition_context;

struct write_queue {
    struct list waiting; /* of struct partition, by _appends.write_link */
    int running;
    /* Of the newest write by a thread, which is the only one if there are several directories: */
    struct partition *writer;
    int64_t began_ns;
    int checks;      /* by the timer while it has been running */
    bool is_blocked; /* it has taken so long that appends are rejected */
    /* stalled_disk.c: since when the directory has not responded, if that has held up an append; otherwise 0 */
    int64_t unresponsive_ns;
};

struct write_queues {
    struct write_drive *drives; /* for each directory; NULL if there is only one */
    int drive_count;
    struct partition_write *spare; /* for a leader's next write by a thread; may be NULL */
    struct write_queue dirs[LOG_DIRS_MAX];
    struct io_timer timer;
    int64_t window_ns, window_cost;
    bool is_heavy;
};

enum write_path {
    WRITE_INLINE,
    WRITE_BY_THREAD, /* between write_queue_begin() and write_queue_end() */
    WRITE_LATER,     /* the partition is queued; its appends or its follower's append will be run again */
    WRITE_REJECTED,  /* the directory is blocked */
};

enum err write_queues_init(struct partition_context *context) MUST_CHECK;
void write_queues_fini(struct partition_context *context);
struct log_drive *write_queue_drive(const struct partition *partition); /* NULL if there is only one directory */
enum write_path write_queue_choose(struct partition *partition) MUST_CHECK;
void write_queue_begin(struct partition *partition);
/* Runs the partitions that wait for the directory. Returns how long the directory's newest write has taken. */
int64_t write_queue_end(struct partition_context *context, int dir);
void write_queue_count(struct partition_context *context, uint64_t bytes); /* after each write, on either path */
/* For how long the directory's running write has been blocked; 0 if there is none, or only one directory. */
int64_t write_queue_blocked_ns(const struct partition_context *context, int dir);

#endif
