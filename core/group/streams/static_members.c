/* Members of a streams group that have an instance id, and keep their tasks while their process restarts. */
#include "core/group/streams/internal.h"

static uint64_t streams_static_hash(const struct streams_group *group, struct slice instance_id)
{
    return hash_bytes(instance_id.data, instance_id.length, group->base.machine->seed);
}

static bool streams_static_has_id(const void *member, const void *instance_id)
{
    return slice_equal(((const struct streams_member *)member)->instance_id, *(const struct slice *)instance_id);
}

struct streams_member *streams_static_find(const struct streams_group *group, struct slice instance_id)
{
    return map_find(&group->by_instance, streams_static_hash(group, instance_id), streams_static_has_id, &instance_id);
}

bool streams_static_index(struct streams_member *member, struct slice instance_id)
{
    struct streams_group *group = STREAMS_GROUP_OF(member->base.group);
    if (member->instance_id.length > 0)
        map_remove(&group->by_instance, streams_static_hash(group, member->instance_id), streams_member_is, member);
    member->instance_id = instance_id;
    return instance_id.length == 0 || map_put(&group->by_instance, streams_static_hash(group, instance_id), member);
}

/* The successor starts at epoch 0, so the tasks get that epoch too; otherwise its commits could be refused. */
bool streams_static_leave(struct streams_member *member, struct arena *arena)
{
    struct streams_group_current_member_assignment_value value = {.member_epoch = STREAMS_STATIC_LEAVE_EPOCH,
                                                                  .previous_member_epoch = member->base.previous_epoch,
                                                                  .state = member->state};
    STREAMS_SET_ROLE_LISTS(&value, streams_tasks_to_assigned, &member->assigned, arena);
    for (int32_t i = 0; i < value.active_tasks.count; i++)
        for (int32_t p = 0; p < value.active_tasks.items[i].assignment_epochs.count; p++)
            value.active_tasks.items[i].assignment_epochs.items[p] = 0;
    modern_rebalance_stop(&member->base);
    return !arena->failed && modern_put(member->base.group, STREAMS_RECORD_CURRENT, member->base.id,
                                        &streams_group_current_member_assignment_value_schema, &value);
}

bool streams_static_replace(struct streams_member *member, struct slice member_id, struct arena *arena)
{
    struct modern_group *group = member->base.group;
    struct streams_group_member_metadata_value metadata;
    struct streams_group_target_assignment_member_value target;
    struct streams_group_current_member_assignment_value current;
    const struct {
        enum modern_kind kind;
        const struct wire_schema *schema;
        void *value;
    } records[] = {{STREAMS_RECORD_MEMBER, &streams_group_member_metadata_value_schema, &metadata},
                   {STREAMS_RECORD_TARGET, &streams_group_target_assignment_member_value_schema, &target},
                   {STREAMS_RECORD_CURRENT, &streams_group_current_member_assignment_value_schema, &current}};
    for (size_t i = 0; i < COUNT_OF(records); i++)
        modern_read_copy(group, records[i].kind, member->base.id, records[i].schema, arena, records[i].value);
    current.member_epoch = current.previous_member_epoch = 0;
    bool is_put = !arena->failed && modern_remove_member(&member->base);
    for (size_t i = 0; is_put && i < COUNT_OF(records); i++)
        is_put = modern_put(group, records[i].kind, member_id, records[i].schema, records[i].value);
    return is_put;
}
