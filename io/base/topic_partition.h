/* io/base/topic_partition.h -- a topic's id and a partition's index, as the key of a map. Pure; any thread. */
#ifndef RINGMAIN_IO_BASE_TOPIC_PARTITION_H
#define RINGMAIN_IO_BASE_TOPIC_PARTITION_H

#include "io/base/hash.h"

struct topic_partition {
    struct uuid topic_id;
    int32_t partition;
};

static inline bool topic_partition_equal(struct topic_partition a, struct topic_partition b)
{
    return a.partition == b.partition && uuid_equal(a.topic_id, b.topic_id);
}

/* The seed may be 0 unless clients choose the keys. */
static inline uint64_t topic_partition_hash(struct topic_partition key, uint64_t seed)
{
    return hash_bytes(key.topic_id.bytes, sizeof key.topic_id.bytes, seed + (uint32_t)key.partition);
}

/* For qsort and bsearch over structs that begin with a struct topic_partition. */
static inline int topic_partition_compare(const void *one, const void *other)
{
    const struct topic_partition *a = one, *b = other;
    int order = memcmp(a->topic_id.bytes, b->topic_id.bytes, sizeof a->topic_id.bytes);
    return order != 0 ? order : (a->partition > b->partition) - (a->partition < b->partition);
}

#endif
