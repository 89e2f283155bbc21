/* core/partition/retention_log.h -- the log lines for records that retention has deleted, or cannot delete.
 *
 *   msg="retention deleted records" topic=orders partition=0 from=0 to=1000 segments=1 bytes=9893 storage=local
 *       cause=retention.ms retention.ms=168 retention.bytes=-1
 *
 * The offsets from `from` up to, but without, `to` are gone. Core: the partition's shard. Memory: none.
 */
#ifndef RINGMAIN_CORE_PARTITION_RETENTION_LOG_H
#define RINGMAIN_CORE_PARTITION_RETENTION_LOG_H

#include "core/log/log_retain.h"
#include "core/partition/partition.h"

/* `storage`: "local" or "remote". */
void retention_log_deleted(struct partition *partition, const char *storage, const struct log_retention *result);
/* Warns once for each segment, if its timestamp is more than an hour or retention.ms ahead. */
void retention_log_kept(struct partition *partition, const struct log_retention *result, int64_t now_ms);
/* The local start has moved from `offset` past segments that remote storage has; `kept_bytes` follow them. */
void retention_log_local_copies(struct partition *partition, int64_t offset, int64_t kept_bytes);

#endif
