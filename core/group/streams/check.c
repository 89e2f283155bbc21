/* The checks of a StreamsGroupHeartbeat that need no group, in Kafka's order. */
#include "core/group/streams/internal.h"

static const char *streams_check_supported(const struct streams_group_heartbeat_request *request)
{
    for (int32_t i = 0; request->topology != NULL && i < request->topology->subtopologies.count; i++)
        if (request->topology->subtopologies.items[i].source_topic_regex.count > 0)
            return "Regular expressions for source topics are not supported yet.";
    return NULL;
}

static const char *streams_check_fields(const struct streams_group_heartbeat_request *request)
{
    bool is_joining = request->member_epoch == 0;
    int list_count =
        (request->active_tasks.count >= 0) + (request->standby_tasks.count >= 0) + (request->warmup_tasks.count >= 0);
    const struct {
        bool is_broken;
        const char *message;
    } rules[] = {
        {modern_is_blank(request->member_id), "MemberId can't be empty."},
        {modern_is_blank(request->group_id), "GroupId can't be empty."},
        {modern_is_blank(request->instance_id), "InstanceId can't be empty."},
        {modern_is_blank(request->rack_id), "RackId can't be empty."},
        {is_joining && request->rebalance_timeout_ms == -1, "RebalanceTimeoutMs must be provided in first request."},
        {is_joining && request->active_tasks.count != 0, "ActiveTasks must be empty when (re-)joining."},
        {is_joining && request->standby_tasks.count != 0, "StandbyTasks must be empty when (re-)joining."},
        {is_joining && request->warmup_tasks.count != 0, "WarmupTasks must be empty when (re-)joining."},
        {is_joining && request->topology == NULL, "Topology must be non-null when (re-)joining."},
        {request->member_epoch == STREAMS_STATIC_LEAVE_EPOCH && slice_is_null(request->instance_id),
         "InstanceId can't be null."},
        {request->member_epoch < STREAMS_STATIC_LEAVE_EPOCH, "MemberEpoch must be greater than or equal to -2."},
        {list_count != 0 && list_count != STREAMS_ROLE_COUNT, "If one task-type is non-null, all must be non-null."},
        {!is_joining && request->topology != NULL, "Topology can only be provided when (re-)joining."},
    };
    for (size_t i = 0; i < COUNT_OF(rules); i++)
        if (rules[i].is_broken)
            return rules[i].message;
    return NULL;
}

int16_t streams_group_check_heartbeat(const struct streams_group_heartbeat_request *request, const char **message)
{
    *message = streams_check_supported(request);
    if (*message == NULL)
        *message = streams_check_fields(request);
    if (*message != NULL)
        return KAFKA_ERROR_INVALID_REQUEST;
    for (int32_t s = 0; request->topology != NULL && s < request->topology->subtopologies.count; s++) {
        const struct streams_subtopology *sub = &request->topology->subtopologies.items[s];
        for (int32_t i = 0; i < sub->state_changelog_topics.count; i++)
            if (sub->state_changelog_topics.items[i].partitions != 0) {
                *message = "A changelog topic must have an undefined partition count.";
                return KAFKA_ERROR_STREAMS_INVALID_TOPOLOGY;
            }
    }
    return KAFKA_ERROR_NONE;
}
