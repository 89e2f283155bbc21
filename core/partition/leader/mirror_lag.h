/* core/partition/leader/mirror_lag.h -- how far a mirrored partition is behind its source.
 *
 * The mirror reports the source's high watermark with its appends. The lag in time is the age of the newest report that
 * this partition's high watermark has reached, like a follower's lastCaughtUpTimeMs in Kafka. So it stays small under a
 * steady load, and grows when the reports stop. Only two reports are kept, so it can be too high during a catch-up.
 *
 * Core: the owning shard. Memory: in the partition. Errors: none.
 */
#ifndef RINGMAIN_CORE_PARTITION_LEADER_MIRROR_LAG_H
#define RINGMAIN_CORE_PARTITION_LEADER_MIRROR_LAG_H

#include "core/partition/partition.h"

struct mirror_lag {
    int64_t record_count; /* -1: this leader has had no report */
    int64_t time_ms;      /* until a report is reached: since this leadership or the setting began */
};

void mirror_lag_configure(struct partition *partition); /* after a change of the leader or the settings */
void mirror_lag_report(struct partition *partition, int64_t source_end_offset);
/* False: the topic is not mirrored, or another broker leads the partition. */
bool mirror_lag_of(const struct partition *partition, struct mirror_lag *lag) MUST_CHECK;

#endif
