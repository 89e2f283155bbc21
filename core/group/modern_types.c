/* The types of modern groups. */
#include "core/group/modern.h"
#include "core/group/share/share_group.h"
#include "core/group/streams/streams_group.h"

/* A type that is not served: its records are kept, and its members never time out. */
static enum err modern_unserved_replay(struct modern_group *group, struct modern_member *member,
                                       const struct modern_record *record)
{
    return ERR_OK;
}

static void modern_unserved_fence(struct modern_member *member)
{
}

static const char *modern_unserved_state(const struct modern_group *group)
{
    return group->member_count == 0 ? "Empty" : "Stable";
}

static int16_t modern_unserved_check_commit(const struct modern_group *group, const struct group_commit *commit,
                                            int16_t version)
{
    return commit->generation < 0 && group->member_count == 0 ? KAFKA_ERROR_NONE : KAFKA_ERROR_UNKNOWN_MEMBER_ID;
}

#define MODERN_UNSERVED(type_, protocol_type_)                                                                         \
    &(const struct modern_type)                                                                                        \
    {                                                                                                                  \
        .type = type_, .protocol_type = protocol_type_, .group_size = sizeof(struct modern_group),                     \
        .member_size = sizeof(struct modern_member), .replay = modern_unserved_replay, .fence = modern_unserved_fence, \
        .state = modern_unserved_state,                                                                                \
        .check_commit = type_ == GROUP_TYPE_SHARE ? NULL : modern_unserved_check_commit                                \
    }

const struct modern_type *const modern_types[GROUP_TYPE_COUNT] = {
    [GROUP_TYPE_CONSUMER] = MODERN_UNSERVED(GROUP_TYPE_CONSUMER, "consumer"),

    [GROUP_TYPE_SHARE] = &share_group_type,

    [GROUP_TYPE_STREAMS] = &streams_group_type,
};
