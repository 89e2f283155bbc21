#include "net/client/produce/partitioner.h"

#include "io/base/hash.h"

#include <string.h>
#include <zlib.h>

static uint32_t partitioner_murmur2(struct slice key)
{
    return hash_murmur2(key.data, key.length) & INT32_MAX;
}

static uint32_t partitioner_crc32(struct slice key)
{
    return (uint32_t)crc32_z(0, key.data, key.length);
}

/* Like Sarama, librdkafka takes the absolute value of the signed hash. */
static uint32_t partitioner_fnv1a(struct slice key)
{
    uint32_t hash = UINT32_C(2166136261);
    for (size_t i = 0; i < key.length; i++)
        hash = (hash ^ key.data[i]) * UINT32_C(16777619);
    return hash > INT32_MAX ? 0 - hash : hash;
}

/* A null key that is not spread has the hash of an empty one. */
static const struct partitioner {
    const char *name;
    uint32_t (*hash)(struct slice key); /* NULL: all keys are spread */
    bool spreads_null, spreads_empty;
} partitioners[] = {
    {"murmur2_random", partitioner_murmur2, .spreads_null = true},
    {"murmur2", .hash = partitioner_murmur2},
    {"consistent_random", partitioner_crc32, .spreads_null = true, .spreads_empty = true},
    {"consistent", .hash = partitioner_crc32},
    {"fnv1a_random", partitioner_fnv1a, .spreads_null = true},
    {"fnv1a", .hash = partitioner_fnv1a},
    {"random", .hash = NULL},
};

const struct partitioner *partitioner_find(const char *name)
{
    for (size_t i = 0; i < COUNT_OF(partitioners); i++)
        if (strcmp(name, partitioners[i].name) == 0)
            return &partitioners[i];
    return NULL;
}

int32_t partitioner_choose(const struct partitioner *partitioner, struct slice key, int32_t partition_count)
{
    bool is_spread = slice_is_null(key) ? partitioner->spreads_null : key.length == 0 && partitioner->spreads_empty;
    if (is_spread || partitioner->hash == NULL)
        return PARTITIONER_ANY;
    return (int32_t)(partitioner->hash(slice_is_null(key) ? SLICE_LITERAL("") : key) % (uint32_t)partition_count);
}
