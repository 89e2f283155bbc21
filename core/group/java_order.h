/* core/group/java_order.h -- the order in which a java.util.HashMap or HashSet yields its keys.
 *
 * Kafka's assignors walk members, topics and partitions in that order, so ours must to give the same result. Keys of
 * one bucket keep the order in which they were added. That is not exact for a bucket of more than 8 keys, which Java
 * turns into a tree.
 *
 * Pure; any thread.
 */
#ifndef RINGMAIN_CORE_GROUP_JAVA_ORDER_H
#define RINGMAIN_CORE_GROUP_JAVA_ORDER_H

#include "io/base/bytes.h"

struct java_key {
    int32_t hash;  /* hashCode(): hash_java_string, java_hash_uuid, or the value of an Integer */
    int32_t index; /* the caller's; rises in the order of insertion */
    uint32_t _bucket;
};

/* Sorts the keys as a map of the default capacity does after they were added. */
void java_order_sort(struct java_key *keys, size_t count);
void java_order_sort_sized(struct java_key *keys, size_t count, size_t initial_capacity); /* new HashMap<>(that) */
/* The same for a map that was filled with computeIfAbsent, which puts a key first in its bucket, and grows the map only
 * at the start of a call. `count_before_last`: the map's size before the last call. */
void java_order_sort_computed(struct java_key *keys, size_t count, size_t initial_capacity, size_t count_before_last);
/* The order of the buckets of Kafka's TimelineHashMap, in which it keeps the members of a group. */
void java_order_sort_timeline(struct java_key *keys, size_t count);
int32_t java_hash_uuid(struct uuid id);
int java_compare_uuid(struct uuid a, struct uuid b); /* Kafka's Uuid.compareTo: two signed longs */

#endif
