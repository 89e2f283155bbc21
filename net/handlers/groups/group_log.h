/* net/handlers/groups/group_log.h -- the log lines for a client's request that has deleted a group, or has reset or
 * deleted its offsets.
 *
 * Core: control shard. Memory: none.
 */
#ifndef RINGMAIN_NET_HANDLERS_GROUPS_GROUP_LOG_H
#define RINGMAIN_NET_HANDLERS_GROUPS_GROUP_LOG_H

#include "core/group/group.h"
#include "net/conn/request.h"

void group_log_deleted(const struct request *request, struct slice group_id);
/* A negative old_offset is left out. */
void group_log_offset_reset(const struct request *request, struct slice group_id, const struct group_offset *offset,
                            int64_t old_offset);
/* `partition` -1: all of the topic. */
void group_log_offset_deleted(const struct request *request, struct slice group_id, struct slice topic,
                              int32_t partition);

#endif
