/* core/partition/shard_choice.h -- chooses the shards for the new local replicas of one topic.
 *
 *   1. How many replicas each shard gets: one at a time, to the shard with the fewest of the topic, then of all topics.
 *   2. How many of those are preferred leaders, by the same rule.
 *   3. Which replica goes where. One that has a log already goes to a shard near its drive, as far as 1 and 2 allow.
 *
 * Pure; one thread. Memory: none. */
#ifndef RINGMAIN_CORE_PARTITION_SHARD_CHOICE_H
#define RINGMAIN_CORE_PARTITION_SHARD_CHOICE_H

#include "io/base/layout.h"

#include <stdbool.h>
#include <stdint.h>

enum { SHARD_CHOICE_NONE = LAYOUT_SHARDS_MAX };

struct shard_load {
    int32_t replica_count, leader_count; /* the leaders are preferred leaders, and are among the replicas */
};

struct shard_choice_replica {
    int32_t index;
    bool is_leader;
    uint8_t near_first_shard, near_shard_count; /* two such ranges are equal or disjoint; a count of 0: none */
    uint8_t shard;                              /* out */
};

struct shard_choice {
    int shard_count;
    const struct shard_load *topic, *total; /* by shard, without the new replicas */
    struct shard_choice_replica *replicas;
    int32_t replica_count;
};

/* Returns how many replicas are not near their drives. */
int32_t shard_choice_assign(const struct shard_choice *choice);

#endif
