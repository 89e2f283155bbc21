/* net/broker/share/dead_letters.h -- writes the ARCHIVING records of share partitions to their groups' dead-letter
 * queues (KIP-1191), and then archives them.
 *
 *   wait for a turn -> find the queue -> [read the log] -> job: dead_letter_batch.h -> dead_letter_produce.h -> archive
 *          ^                 |                 |                                              |
 *          +---- backoff ----+-----------------+---- an error that may pass ------------------+
 *
 * The window is the only list of what remains to be written, and it is stored, so the next leader continues. A record
 * is archived without its dead letter only if the queue is misconfigured or refuses it; that is logged and counted.
 *
 * Threads: the partition's shard. Memory: a shard has a fixed number of attempts in progress, each with one read of the
 * log and one batch. A share partition that waits holds nothing. Kafka: ShareGroupDLQManager.
 */
#ifndef RINGMAIN_NET_BROKER_SHARE_DEAD_LETTERS_H
#define RINGMAIN_NET_BROKER_SHARE_DEAD_LETTERS_H

#include "net/broker/share/service.h"

struct share_partition;

/* Part of a share partition. Zero-initialise. */
struct dead_letters {
    enum { DEAD_LETTERS_IDLE, DEAD_LETTERS_WAITING, DEAD_LETTERS_WRITING } _phase;
    struct list _link; /* of WAITING */
    int64_t _retry_at_ms, _backoff_ms;
    int64_t _single_below; /* the queue has refused a batch, so the offsets below this one are sent one by one */
};

bool dead_letters_are_enabled(const struct image *image);
/* For a share partition whose window has dead letters. Returns when to call again; INT64_MAX: an attempt will end with
 * share_partition_changed, never inside this call. */
int64_t dead_letters_schedule(struct share_shard *shard, struct share_partition *partition);
void dead_letters_cancel(struct dead_letters *letters); /* the share partition is dropped */

#endif
