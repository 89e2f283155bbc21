/* io/real/loop/slow_lane.h -- a few threads of one NUMA node that run blocking jobs in order of submission.
 *
 * Those of the control shard go first, and have one more thread for themselves: a vote or a flush of the metadata log
 * behind thousands of partitions' jobs would cost the quorum its leader. The fsyncs of logs come next and also have a
 * thread, because acks=all waits for them. Deletions run only on threads of their own, which are started as needed up
 * to the number of general ones: on a busy file system that is mounted with `discard`, the unlink of one segment takes
 * seconds. Handshakes and password checks also have a thread of their own, which the first of them starts: a node must
 * accept connections while it recovers logs or a disk hangs. So does the audit log, which loses entries if it waits.
 * Schemas are parsed and compared on one more thread, so that an expensive one delays only other schemas. The
 * console's searches have the last one. Background jobs wait for their drive's queue (io/reactor/background.h), so they
 * have threads of their own, like deletions.
 *
 * Jobs that hang on one drive do not keep the others from running. When jobs wait and all general threads have been in
 * their jobs for a second (the deleting ones: ten), up to 512 more threads are started.
 *
 * A finished job waits in its shard's list until that shard takes it: `finished` is called on the slow-lane thread to
 * wake the shard. Closing waits for the jobs that run and forgets those that wait.
 */
#ifndef RINGMAIN_IO_REAL_LOOP_SLOW_LANE_H
#define RINGMAIN_IO_REAL_LOOP_SLOW_LANE_H

#include "io/base/cpus.h"
#include "io/reactor/backend.h"

struct slow_lane;

struct slow_lane_options {
    struct mem *mem;
    struct fs *fs; /* may be used by several threads */
    int threads;
    size_t thread_memory; /* bytes that one thread's jobs may take at once; never more than 256 MiB */
    struct cpus cpus;     /* to run on; none: anywhere */
    int shards;           /* of the machine */
    bool serves_control;  /* the control shard, besides data shards */
    void (*finished)(struct io *io);
};

enum err slow_lane_open(const struct slow_lane_options *options, struct slow_lane **lane) MUST_CHECK;
void slow_lane_close(struct slow_lane *lane);
void slow_lane_submit(struct slow_lane *lane, struct io_job *job);
bool slow_lane_waiting(struct slow_lane *lane, int shard); /* finished jobs to take */
void slow_lane_take(struct slow_lane *lane, int shard, struct list *jobs);

#endif
