/* The types of modern groups. */
#include "core/group/consumer/consumer_group.h"
#include "core/group/share/share_group.h"
#include "core/group/streams/streams_group.h"

const struct modern_type *const modern_types[GROUP_TYPE_COUNT] = {
    [GROUP_TYPE_CONSUMER] = &consumer_group_type,
    [GROUP_TYPE_SHARE] = &share_group_type,
    [GROUP_TYPE_STREAMS] = &streams_group_type,
};
