/* core/group/share/partitions.h -- sets of a share group's partitions, and their forms in messages and records.
 *
 * A set is an array that is sorted by topic id and partition and has no duplicates.
 *
 * Core: pure. Memory: the arena given. When it is exhausted the result is incomplete and arena->failed is set.
 */
#ifndef RINGMAIN_CORE_GROUP_SHARE_PARTITIONS_H
#define RINGMAIN_CORE_GROUP_SHARE_PARTITIONS_H

#include "core/wire/schema/groups/group_common.h"

struct share_group_partition {
    struct uuid topic_id;
    struct slice topic_name; /* empty where the source has none */
    int32_t partition;       /* SHARE_WHOLE_TOPIC in a set of topics */
    int16_t error;           /* of a request to the share coordinator */
    int64_t start_offset;    /* to initialize its state with; -1: by share.auto.offset.reset */
};
enum { SHARE_WHOLE_TOPIC = -1 };

struct share_set {
    struct share_group_partition *items;
    int count;
};

/* Appends; call share_set_sort afterwards unless the elements came in order. */
void share_set_add(struct share_set *set, struct arena *arena, const struct share_group_partition *partition);
void share_set_sort(struct share_set *set); /* also removes duplicates */
const struct share_group_partition *share_set_find(const struct share_set *set, struct uuid topic_id,
                                                   int32_t partition);
bool share_set_equal(const struct share_set *a, const struct share_set *b);
void share_set_add_all(struct share_set *set, struct arena *arena, const struct share_set *others);
void share_set_remove_all(struct share_set *set, const struct share_set *others);
/* Removes every partition of these topics, which are a set of SHARE_WHOLE_TOPIC elements. */
void share_set_remove_topics(struct share_set *set, const struct share_set *topics);
struct share_set share_set_topics(const struct share_set *set, struct arena *arena);

struct share_set share_set_from_ids(const struct group_topic_partitions *topics, int32_t count, struct arena *arena);
struct share_set share_set_from_named(const struct group_named_partitions *topics, int32_t count, struct arena *arena);
/* The results are wholly in the arena. */
struct group_topic_partitions *share_set_to_ids(const struct share_set *set, struct arena *arena, int32_t *count);
struct group_named_partitions *share_set_to_named(const struct share_set *set, struct arena *arena, int32_t *count);

#endif
