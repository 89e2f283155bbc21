#include "core/machine/failover.h"

#include "core/machine/machine.h"
#include "io/base/coverage_mark.h"

static const char *const failover_topics[] = {"__consumer_offsets", "__transaction_state", "__share_group_state"};

bool failover_is_active(const struct image *image)
{
    int32_t id = image->config->node;
    for (size_t i = 0; i < COUNT_OF(failover_topics); i++) {
        const struct image_topic *topic = image_topic_by_name(image, slice_from_string(failover_topics[i]));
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

/* Here standby_count is that for the given broker alone. */
static struct failover_load failover_load_beside(const struct image *image, int32_t other_id)
{
    struct failover_load load = {0};
    int32_t id = image->config->node;
    for (size_t i = 0; i < COUNT_OF(failover_topics); i++) {
        const struct image_topic *topic = image_topic_by_name(image, slice_from_string(failover_topics[i]));
        for (int32_t p = 0; topic != NULL && p < topic->partition_count; p++) {
            const struct image_partition *partition = &topic->partitions[p];
            load.led_count += partition->leader == id;
            load.preferred_count += partition->replicas[0] == id;
            load.standby_count +=
                partition->replica_count > 1 && partition->replicas[0] == other_id && partition->replicas[1] == id;
        }
    }
    return load;
}

struct failover_load failover_load_of(const struct image *image)
{
    struct failover_load worst = {0};
    for (int32_t i = 0; i < image->broker_count; i++) {
        struct failover_load load = failover_load_beside(image, image->brokers[i].id);
        if (load.standby_count >= worst.standby_count)
            worst = load;
    }
    return worst;
}

size_t failover_id_limit_bytes(const struct mem *mem, struct failover_load load)
{
    size_t limit_bytes = machine_id_limit_bytes(mem);
    size_t most_bytes = mem->limit / 32 * 25; /* below the limit for existing groups */
    size_t own_count = (size_t)load.preferred_count, led_count = (size_t)load.led_count;
    if (own_count == 0)
        return led_count > 0 ? most_bytes : limit_bytes;
    size_t next_count = own_count + MIN((size_t)load.standby_count, own_count); /* so half of most_bytes stays */
    if (most_bytes / next_count * own_count < limit_bytes) {
        COVERAGE_MARK(memory_is_reserved_for_a_takeover);
        limit_bytes = most_bytes / next_count * own_count;
    }
    if (led_count <= own_count)
        return limit_bytes;
    return limit_bytes / own_count < most_bytes / led_count ? limit_bytes / own_count * led_count : most_bytes;
}

size_t failover_id_reserve_bytes(const struct mem *mem)
{
    return mem->limit / 64;
}

size_t failover_flood_id_bytes(const struct mem *mem, struct failover_load load)
{
    return failover_id_limit_bytes(mem, load) - mem->limit / 32;
}

size_t failover_flood_growth_bytes(const struct mem *mem, struct failover_load load)
{
    return failover_flood_id_bytes(mem, load) + mem->limit / 64;
}
