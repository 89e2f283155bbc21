#include "core/share/state_request.h"

#include "io/base/hash.h"

#include <stdio.h>

uint64_t share_key_hash(const struct share_key *key, uint64_t seed)
{
    uint64_t hash = hash_bytes(key->topic_id.bytes, sizeof key->topic_id.bytes, seed + (uint32_t)key->partition);
    return hash_bytes(key->group_id.data, key->group_id.length, hash);
}

int32_t share_key_partition(const struct share_key *key, int32_t partition_count)
{
    char id[UUID_TEXT_SIZE], rest[UUID_TEXT_SIZE + 16];
    uuid_format(key->topic_id, id);
    snprintf(rest, sizeof rest, ":%s:%d", id, (int)key->partition);
    uint32_t hash = (uint32_t)hash_java_string(key->group_id);
    for (const char *at = rest; *at != '\0'; at++)
        hash = hash * 31 + (uint8_t)*at;
    /* Kafka's Utils.abs, which gives 0 for the smallest integer. */
    uint32_t magnitude = hash > INT32_MAX ? (0 - hash) & INT32_MAX : hash;
    return (int32_t)(magnitude % (uint32_t)partition_count);
}
