#include "core/partition/throttle.h"

#include "core/partition/partition.h"

#include <stdlib.h>

/* BEHIND: what a replica that is behind weighs; every shard has a little for those that fall behind next. */
enum { SECOND_NS = 1000000000, BEHIND = 16 };

const char *const throttle_keys[] = {[THROTTLE_GIVES] = "leader.replication.throttled.replicas",
                                     [THROTTLE_TAKES] = "follower.replication.throttled.replicas"};

static bool has(const int32_t *list, int32_t count, int32_t id)
{
    for (int32_t i = 0; i < count; i++)
        if (list[i] == id)
            return true;
    return false;
}

/* This node has something to give, or to take, before the partition's replicas are all in sync. */
static bool is_behind(const struct image_partition *partition, enum throttle_side side, int32_t node_id)
{
    if (side == THROTTLE_GIVES)
        return partition->leader == node_id && partition->isr_count < partition->replica_count;
    return partition->leader != node_id && has(partition->replicas, partition->replica_count, node_id) &&
           !has(partition->isr, partition->isr_count, node_id);
}

void throttle_read_part(struct throttle *throttle, enum throttle_side side, const struct image *image, int shard,
                        int shards)
{
    int64_t own = 1, all = shards;
    if (throttle->part_offset == image->offset + 1)
        return;
    for (int32_t t = 0; t < image->topic_count; t++) {
        const struct image_topic *topic = image->topics[t];
        for (int32_t p = 0; p < topic->partition_count && topic->override_count > 0; p++) {
            if (!is_behind(&topic->partitions[p], side, image->node_id) ||
                !throttle_names(topic, throttle_keys[side], p, image->node_id))
                continue;
            all += BEHIND;
            own += partition_shard(topic->id, p, shards) == shard ? BEHIND : 0;
        }
    }
    throttle->part = (double)own / (double)all;
    throttle->part_offset = image->offset + 1;
}

static double pace_of(const struct throttle *throttle, int64_t rate)
{
    return (double)(rate > 0 ? rate : 1) * (throttle->part > 0 ? throttle->part : 1);
}

int64_t throttle_wait_ns(struct throttle *throttle, int64_t rate, int64_t now_ns)
{
    double pace = pace_of(throttle, rate);
    if (throttle->rate != rate) {
        throttle->rate = rate;
        throttle->at_ns = now_ns;
        throttle->left = pace;
    }
    throttle->left += (double)(now_ns - throttle->at_ns) * pace / SECOND_NS;
    throttle->at_ns = now_ns;
    if (throttle->left > pace)
        throttle->left = pace;
    if (throttle->left > 0)
        return 0;
    double wait_ns = -throttle->left / pace * SECOND_NS;
    return wait_ns < SECOND_NS ? (int64_t)wait_ns + 1 : SECOND_NS; /* the rate may change meanwhile */
}

void throttle_count(struct throttle *throttle, uint64_t bytes, bool is_behind)
{
    double left = throttle->left - (double)bytes, least = -pace_of(throttle, throttle->rate);
    if (!is_behind && left < least)
        left = throttle->left < least ? throttle->left : least;
    throttle->left = left;
}

/* The list was checked when it was set. */
static bool names(const char *list, int32_t partition, int32_t broker)
{
    while (*list == ' ')
        list++;
    if (*list == '*')
        return true;
    while (*list != '\0') {
        char *end;
        long number = strtol(list, &end, 10);
        if (*end == ':' && number == partition && strtol(end + 1, NULL, 10) == broker)
            return true;
        while (*list != '\0' && *list != ',')
            list++;
        list += *list == ',';
    }
    return false;
}

bool throttle_names(const struct image_topic *topic, const char *key, int32_t partition, int32_t broker)
{
    for (int32_t i = 0; i < topic->override_count; i++)
        if (strcmp(topic->overrides[i].name, key) == 0)
            return topic->overrides[i].value != NULL && names(topic->overrides[i].value, partition, broker);
    return false;
}
