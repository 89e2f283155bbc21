/* core/partition/leader/lead.h -- a partition that is led here and has followers: high watermark, ISR, acks=all.
 *
 *   partition_read with replica_id >= 0   checks the follower, notes its position, moves the high watermark
 *   partition_isr_open    -->  an ISR to ask the controller for (AlterPartition); from then on the maximal ISR counts
 *   partition_isr_taken   <--  the controller has carried it out
 *   partition_isr_drop    <--  it has refused; any other answer: the change stays open, ask again or wait for an image
 *   the next image        -->  its replicas are taken over; with a new partition epoch its ISR, which ends the change
 *
 * With one replica there is none of this: `replicas` is NULL, and the high watermark follows the log.
 * The rules are in replicas.h (pure). An append with acks=all is answered when the high watermark is behind it (and it
 * is on this node's device too, at level `flushed`): NONE, or NOT_ENOUGH_REPLICAS_AFTER_APPEND.
 *
 * Core: the partition's shard. Memory: `replicas` from the shard's mem, with the first image that has followers;
 * without memory for it appends are refused and the image is applied again. Errors: partition_read answers a follower's
 * fetch with Kafka's codes (Partition.fetchRecords).
 */
#ifndef RINGMAIN_CORE_PARTITION_LEADER_LEAD_H
#define RINGMAIN_CORE_PARTITION_LEADER_LEAD_H

#include "core/partition/partition.h"
#include "core/partition/leader/replicas.h"

/* The leader's own offsets, its clock and its settings, as the rules in replicas.h take them. */
struct replicas_leader lead_position(const struct partition *partition);

/* To be called when a change is due, and with `shrinks` every replica.lag.time.max.ms / 2. True: the controller is
 * to be asked for replicas_wanted_isr(partition->replicas), with the partition's leader epoch and partition epoch. */
bool partition_isr_open(struct partition *partition, bool shrinks) MUST_CHECK;
/* The change is over without an image: the committed ISR counts again (INELIGIBLE_REPLICA, OPERATION_NOT_ATTEMPTED). */
void partition_isr_drop(struct partition *partition);
/* The controller has carried it out. Ignored when the leader epoch is another one or the partition epoch is older. */
void partition_isr_taken(struct partition *partition, int32_t leader_epoch, int32_t partition_epoch, const int32_t *isr,
                         int32_t isr_count);

/* DeleteRecords as its client is answered: when every replica that lives begins there as well, or there is no more time
 * (REQUEST_TIMED_OUT; it goes on all the same). Kafka's DelayedDeleteRecords. delete_records.c */
struct partition_deletion {
    void (*done)(struct partition_deletion *deletion); /* perhaps inside the call */
    int64_t offset;                                    /* -1: the high watermark */
    int16_t error;
    int64_t low_watermark; /* where the last of them begins; -1: an error that says nothing of it */
    struct partition *_partition;
    struct list _link;
    struct io_timer _timer;
    int32_t _timeout_ms;
    uint64_t _checkpoint;           /* that it waits for; 0: none */
    struct partition_append _shown; /* first, when records are not shown yet */
};
void partition_delete(struct partition *partition, struct partition_deletion *deletion, int32_t timeout_ms);
/* Has the checkpoint files written soon. The present log start offset is durable once partition_is_checkpointed()
 * accepts the number that is returned. */
uint64_t partition_request_checkpoint(struct partition *partition);
bool partition_is_checkpointed(const struct partition *partition, uint64_t number);

/* Does this node still lead? Who is cut off from the controllers cannot know but by its followers. NONE:
 * nobody else had committed anything when it was asked; else the codes of an append with acks=all.
 * leadership_check.c */
void partition_call_roll(struct partition *partition, struct partition_roll_call *call);

/* Now and then, for an append with acks=all that waits long: each time the roll is called. True: most of the ISR has
 * not answered the last one, and this node is left out (shard_data.h); it is answered here, as by
 * partition_cancel_append, with `is_stranded`. While both stay so, others with acks=all get that answer at once and are
 * not appended. isolated_leader.c */
bool partition_strand(struct partition *partition, struct partition_append *append) MUST_CHECK;
bool partition_is_stranded(const struct partition *partition);

/* Where a consumer of that rack shall read from this offset on (KIP-392): of the ISR's members there the one that has
 * most; -1: here, as nobody is nearer. Kafka's RackAwareReplicaSelector. */
int32_t partition_near_replica(const struct partition *partition, struct slice rack, int64_t offset);

/* Is the log's end as clients may see it known? Not while a new leader's high watermark lies below its epoch's start:
 * ListOffsets answers OFFSET_NOT_AVAILABLE then. */
bool partition_knows_its_end(const struct partition *partition);

#endif
