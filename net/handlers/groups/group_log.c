#include "net/handlers/groups/group_log.h"

#include "core/wire/log_value.h"
#include "io/reactor/diag_change.h"
#include "net/conn/request_client.h"

#include <stdio.h>

void group_log_deleted(const struct request *request, struct slice group_id)
{
    char group[LOG_NAME_SIZE], client[CLIENT_NAME_SIZE];
    DIAG_CHANGE(request->io, DIAG_INFO, "a group was deleted", "group=%s %s", log_value(group_id, group, sizeof group),
                client_name_format(request_client_name(request), client));
}

void group_log_offset_reset(const struct request *request, struct slice group_id, const struct group_offset *offset,
                            int64_t old_offset)
{
    char group[LOG_NAME_SIZE], topic[LOG_NAME_SIZE], client[CLIENT_NAME_SIZE], old[32] = "";
    if (old_offset >= 0)
        snprintf(old, sizeof old, " old=%lld", (long long)old_offset);
    DIAG_CHANGE(request->io, DIAG_INFO, "a group's offset was reset", "group=%s topic=%s partition=%d%s new=%lld %s",
                log_value(group_id, group, sizeof group), log_value(offset->topic, topic, sizeof topic),
                (int)offset->partition, old, (long long)offset->offset,
                client_name_format(request_client_name(request), client));
}

void group_log_offset_deleted(const struct request *request, struct slice group_id, struct slice topic,
                              int32_t partition)
{
    char group[LOG_NAME_SIZE], name[LOG_NAME_SIZE], client[CLIENT_NAME_SIZE], index[32] = "";
    if (partition >= 0)
        snprintf(index, sizeof index, " partition=%d", (int)partition);
    DIAG_CHANGE(request->io, DIAG_INFO, "committed offsets were deleted", "group=%s topic=%s%s %s",
                log_value(group_id, group, sizeof group), log_value(topic, name, sizeof name), index,
                client_name_format(request_client_name(request), client));
}
