/* core/partition/leader/isr_log.h -- the leader's log lines about changes of the ISR.
 *
 * A shrink that the leader has proposed is a warning. One that the controller has decided is not, since it follows
 * from a fencing or a controlled shutdown, which have their own lines. The rate limit of io/reactor/diag.h summarizes
 * the changes of many partitions.
 *
 * Core: the partition's shard. Memory: none.
 */
#ifndef RINGMAIN_CORE_PARTITION_LEADER_ISR_LOG_H
#define RINGMAIN_CORE_PARTITION_LEADER_ISR_LOG_H

#include "core/partition/partition.h"

/* Before partition->replicas takes over `isr`. Writes nothing if the members are the same. */
void isr_log_change(const struct partition *partition, const int32_t *isr, int32_t isr_count);

#endif
