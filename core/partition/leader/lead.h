/* core/partition/leader/lead.h -- a partition that is led here and has followers: high watermark, ISR, acks=all.
 *
 *   partition_read by a follower   validates the follower, records its position and advances the high watermark
 *   partition_isr_propose    --> proposes an ISR for AlterPartition; from then on the maximal ISR counts
 *   partition_isr_commit   <-- the controller has committed it
 *   partition_isr_drop    <-- it has rejected it. After any other response, retry or wait for an image
 *   the next image        --> sets the replicas and, with a new partition epoch, the ISR, which ends the change
 *
 * With a single replica, `replicas` is NULL and the high watermark follows the log. The rules are in replicas.h (pure).
 * An append with acks=all completes when the high watermark has passed it and, at durability `flushed`, it is durable
 * on this broker too. Its result is NONE or NOT_ENOUGH_REPLICAS_AFTER_APPEND.
 *
 * Core: the partition's shard. Memory: `replicas` comes from the shard's mem with the first image that has followers.
 * If that fails, appends are rejected and the image is applied again.
 * Errors: partition_read returns Kafka's codes to a follower (Partition.fetchRecords). */
#ifndef RINGMAIN_CORE_PARTITION_LEADER_LEAD_H
#define RINGMAIN_CORE_PARTITION_LEADER_LEAD_H

#include "core/partition/partition.h"
#include "core/partition/leader/replicas.h"

/* The leader's own offsets, its clock and its settings, as the rules in replicas.h take them. */
struct replicas_leader lead_position(const struct partition *partition);

/* Call this when a change is due, and with `shrinks` every replica.lag.time.max.ms / 2. True: send
 * replicas_proposed_isr(partition->replicas) to the controller, with the leader epoch and the partition epoch. */
bool partition_isr_propose(struct partition *partition, bool shrinks) MUST_CHECK;
/* After INELIGIBLE_REPLICA or OPERATION_NOT_ATTEMPTED, the committed ISR counts again. */
void partition_isr_drop(struct partition *partition);
/* The controller has committed the change. Ignored if the leader epoch differs or the partition epoch is older. */
void partition_isr_commit(struct partition *partition, int32_t leader_epoch, int32_t partition_epoch,
                          const int32_t *isr, int32_t isr_count);

/* DeleteRecords, like Kafka's DelayedDeleteRecords (delete_records.c). It completes when every live replica has
 * durably advanced its log start offset, or with REQUEST_TIMED_OUT, which does not undo the deletion. */
struct partition_deletion {
    void (*done)(struct partition_deletion *deletion); /* perhaps inside the call */
    int64_t offset;                                    /* -1: the high watermark */
    int16_t error;
    int64_t low_watermark;        /* the lowest log start offset of the replicas; -1: unknown after an error */
    int64_t old_start, new_start; /* equal unless it has moved the log start offset, which it may despite an error */
    struct partition *_partition;
    struct list _link;
    struct io_timer _timer;
    int32_t _timeout_ms;
    struct partition_append _commit; /* waits first for the high watermark to pass the records */
};
void partition_delete(struct partition *partition, struct partition_deletion *deletion, int32_t timeout_ms);

/* Checks through the followers that this broker still leads, since it may have lost contact with the controllers
 * (leadership_check.c). NONE: no other leader had committed anything when the check began. Other codes are those of an
 * append with acks=all. */
void partition_check_leadership(struct partition *partition, struct partition_roll_call *check);

/* Called periodically for an append with acks=all that waits long; it runs leadership checks (isolated_leader.c). True:
 * no majority of the ISR has confirmed the last check and the broker is isolated (shard_data.h). The append is then
 * completed as by partition_cancel_append, with `is_stranded` set. While both conditions last, new appends with
 * acks=all fail in the same way without being written. */
bool partition_fail_if_isolated(struct partition *partition, struct partition_append *append) MUST_CHECK;
bool partition_is_isolated(const struct partition *partition);

/* The preferred read replica for a consumer in that rack (KIP-392; Kafka's RackAwareReplicaSelector): the ISR member
 * there with the highest log end offset. -1: none is nearer than the leader. */
int32_t partition_near_replica(const struct partition *partition, struct slice rack, int64_t offset);
/* It leads a replicated partition from another rack. */
bool partition_may_redirect(const struct partition *partition, struct slice rack);

/* Whether the batches for this follower have to be verified. One that is in sync gets them from the page cache right
 * after their append. If it keeps fetching the same offset, it may have found a wrong CRC, which it cannot report. */
bool lead_wants_verification(const struct partition *partition, const struct partition_read *read);

/* False while a new leader's high watermark is below its epoch's start. ListOffsets returns OFFSET_NOT_AVAILABLE. */
bool partition_knows_its_end(const struct partition *partition);

#endif
