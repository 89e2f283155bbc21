/* ConsumerGroupDescribe (KIP-848): epochs, members, and their current and target assignments. */
#include "core/group/consumer/consumer_group.h"
#include "net/handlers/api.h"
#include "net/handlers/authorize.h"
#include "net/handlers/groups/group_call.h"

typedef struct consumer_group_describe_response_group consumer_described;

static bool consumer_describe_denies(const struct request *request, const struct group_named_assignment *assignment)
{
    for (int32_t i = 0; i < assignment->topic_partitions.count; i++)
        if (authorize_denies(request, ACL_TOPIC, ACL_DESCRIBE, assignment->topic_partitions.items[i].topic_name))
            return true;
    return false;
}

static void consumer_describe_reset(consumer_described *out, struct slice group_id, int16_t error)
{
    wire_set_defaults(&consumer_group_describe_response_group_struct, out);
    out->group_id = group_id;
    out->error_code = error;
}

/* One assigned topic that the caller may not describe hides the whole group. False: no memory. */
static bool consumer_describe_one(struct request *request, struct slice group_id, consumer_described *out)
{
    struct group_machine *machine;
    consumer_describe_reset(out, group_id, group_request_enter_typed(request, GROUP_TYPE_CONSUMER, group_id, &machine));
    if (out->error_code != KAFKA_ERROR_NONE)
        return true;
    bool is_described = consumer_group_describe(machine, &request->arena, out);
    groups_leave(machine);
    for (int32_t i = 0; is_described && i < out->members.count; i++) {
        if (consumer_describe_denies(request, &out->members.items[i].assignment) ||
            consumer_describe_denies(request, &out->members.items[i].target_assignment)) {
            consumer_describe_reset(out, group_id, authorize_error(request, KAFKA_ERROR_TOPIC_AUTHORIZATION_FAILED));
            out->error_message =
                SLICE_LITERAL("The group has described topic(s) that the client is not authorized to describe.");
        }
    }
    return is_described;
}

void handle_consumer_group_describe(struct request *request)
{
    struct consumer_group_describe_request decoded;
    struct consumer_group_describe_response response = {0};
    if (!request_decode(request, &decoded))
        return;
    response.groups.items = ARENA_ARRAY(&request->arena, consumer_described, (size_t)decoded.group_ids.count + 1);
    bool is_described = response.groups.items != NULL;
    for (int32_t i = 0; is_described && i < decoded.group_ids.count; i++) {
        consumer_described *out = &response.groups.items[response.groups.count++];
        is_described = consumer_describe_one(request, decoded.group_ids.items[i], out);
        if (out->error_code == KAFKA_ERROR_NONE && decoded.include_authorized_operations)
            out->authorized_operations = authorize_operations(request, ACL_GROUP, out->group_id);
    }
    request_respond_or_close(request, &response, is_described);
}
