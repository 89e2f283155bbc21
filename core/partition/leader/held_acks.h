/* core/partition/leader/held_acks.h -- delays the responses to acks=1 while another broker may take over the partition.
 *
 * Ringmain replaces a running leader in cases in which Kafka does not: with a short session, and in a hand-over. The
 * new leader's log then decides, so a record that was acknowledged before the followers had it would be lost. While
 * this broker may have been fenced early, or is handing the partition over, an append with acks=1 therefore waits:
 *
 *   all followers of the maximal ISR have it          -> NONE
 *   that state ends, or broker.session.timeout.ms     -> NONE, as Kafka would have responded at once
 *   this broker stops leading                         -> NOT_LEADER_OR_FOLLOWER, and the client sends it again
 *
 * As in Kafka, neither min.insync.replicas, the local fsync nor the request's timeout applies to it.
 *
 * Core: the partition's shard. Memory: a timer while appends wait; without it they are acknowledged at once. */
#ifndef RINGMAIN_CORE_PARTITION_LEADER_HELD_ACKS_H
#define RINGMAIN_CORE_PARTITION_LEADER_HELD_ACKS_H

#include "core/partition/partition.h"

/* For an append with acks=1 that is in the log of a leader with followers. False: the caller acknowledges it now. */
bool held_acks_hold(struct partition *partition, struct partition_append *append) MUST_CHECK;
/* Acknowledges the appends that need not wait any longer. */
void held_acks_release(struct partition *partition);
void held_acks_fail(struct partition *partition, int16_t error);

/* Whether a hand-over has to wait for an in-sync follower that is still fetching acknowledged records. */
bool held_acks_delay_handover(const struct partition *partition);

#endif
