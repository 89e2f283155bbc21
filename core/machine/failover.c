#include "core/machine/failover.h"

#include "core/machine/machine.h"

bool failover_is_active(const struct image *image)
{
    static const char *const names[] = {"__consumer_offsets", "__transaction_state", "__share_group_state"};
    int32_t id = image->config->node;
    for (size_t i = 0; i < COUNT_OF(names); i++) {
        const struct image_topic *topic = image_topic_by_name(image, slice_from_string(names[i]));
        for (int32_t p = 0; topic != NULL && p < topic->partition_count; p++)
            if (topic->partitions[p].leader == id && topic->partitions[p].replicas[0] != id)
                return true;
    }
    return false;
}

bool failover_has_room(const struct mem *mem)
{
    return machine_used_bytes(mem) <= mem->limit / 16 * 13;
}
