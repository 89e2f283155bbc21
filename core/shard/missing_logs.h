/* core/shard/missing_logs.h -- whether a replica whose log was not found may start empty. Core: its data shard. */
#ifndef RINGMAIN_CORE_SHARD_MISSING_LOGS_H
#define RINGMAIN_CORE_SHARD_MISSING_LOGS_H

#include "core/shard/internal.h"

/* Where the log is or is to be created. ERR_NOT_FOUND: it is missing, and may have had records that are needed. */
enum err missing_logs_find_place(struct partition *partition, struct log_dirs_place *place) MUST_CHECK;
/* Whether a missing log may be created after the partition has changed from `before` to partition->image. */
bool missing_logs_may_create(const struct partition *partition, const struct image_partition *before);
/* Logs that the replica is offline, and what ends that. */
void missing_logs_report(const struct partition *partition);

#endif
