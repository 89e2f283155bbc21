/* core/partition/leader/stalled_disk.h -- finds the log directories in which this broker's own disk holds up its
 * partitions.
 *
 * A slow fsync alone proves little: under load, or on shared storage, every disk is slow at times, and another leader
 * would be no better. So the leader compares itself with its followers, which fetch from its page cache and report an
 * offset only after their own fsync. With T = stalled_disk_limit_ms(), a directory is stalled if
 *
 *   1. an acks=all request has waited for it for 3/4 T, and four times as long as min.insync.replicas followers have
 *      recently needed. The rest of T is left to the producer, which has to find the new leader; or
 *   2. an fsync has run for 5 T, and those followers have the records. This covers acks=1 and durability `os`.
 *
 * With several log directories it is also stalled if a write has been blocked for T, or if it has not responded for T
 * and an append could therefore not begin its write.
 *
 * A follower has nothing to compare with. It only reports an append that has run for T/2 or was refused, and its
 * leaders make the comparison (stalled_followers.h).
 *
 * Core: the partitions' shard. Memory: none. The caller polls, and an append only ends its idle interval.
 */
#ifndef RINGMAIN_CORE_PARTITION_LEADER_STALLED_DISK_H
#define RINGMAIN_CORE_PARTITION_LEADER_STALLED_DISK_H

#include "core/partition/partition.h"

struct stalled_disk {                                         /* one for each log directory; starts zeroed */
    int64_t waited_ns;                                        /* the result of the last poll; 0: not stalled */
    int64_t _oldest_ns;                                       /* the longest wait of rule 1 in this poll */
    int64_t _follower_latency_ns, _follower_latency_until_ns; /* the recent worst, and when it is forgotten */
};

enum { STALLED_DISK_LIMIT_MS = 2000 };
/* ringmain.replica.stall.time.max.ms if that is set, and otherwise that default. 0: no disk counts as stalled. */
int64_t stalled_disk_limit_ms(const struct broker_config *config);

/* Before each poll, with the delay of its timer. What a pause of the process has delayed says nothing about a disk. */
void stalled_disk_note_delay(struct partition_context *context, int64_t delay_ns);
/* To be called about every T/16 while it returns true, which means that some log has bytes that are not durable. */
bool stalled_disk_poll(struct partition_context *context, struct stalled_disk *disks, int count);
/* Otherwise at this interval. An idle caller may wait longer, if it leaves its timer in context->handover.idle_poll. */
enum { STALLED_DISK_QUIET_POLL_MS = 500, STALLED_DISK_IDLE_POLL_MS = 2000 };
void stalled_disk_resume_polls(struct partition_context *context); /* that timer then fires within this interval */

/* An append has failed or has to wait. That counts if its log directory does not respond. */
void stalled_disk_note_append(const struct partition *partition);

/* Does this broker lead the partition, with at least min.insync.replicas other replicas in the ISR? */
bool partition_has_successors(const struct partition *partition);
/* The controller has confirmed that another broker leads now. The image that says so may be a long time coming, since
 * the metadata log may be on the same disk; until then the partition refuses requests as a leaderless one does. */
void partition_step_down(struct partition *partition);
bool partition_has_stepped_down(const struct partition *partition);
/* It has stepped down and the image is overdue, so this broker's Metadata responses still name it as the leader. Its
 * clients are disconnected, which makes them ask another broker. */
bool partition_metadata_is_outdated(const struct partition *partition);

/* The shard is handing over. Its replicas would be back in the ISR at once, and the producers that are still looking
 * for the new leader would wait for the same disk a second time. So they stay out for 3/4 T. */
void stalled_disk_delay_rejoin(struct partition_context *context);
int64_t partition_rejoin_wait_ns(const struct partition *partition); /* before its next fetch; 0: none */

#endif
