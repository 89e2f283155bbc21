/* core/partition/shard_map.h -- which data shard owns a partition. docs/decisions/placement.md gives the reasons.
 *
 *   a new image --> shard_map_apply: new local replicas get a shard --> all shards apply it --> shard_map_published
 *
 * Invariants: a partition is assigned before any shard sees an image with its local replica, and it keeps that shard
 * until its topic is deleted, also if the replica leaves and returns. Nothing is stored, so each start assigns all
 * replicas again. A partition without an assignment belongs to the shard that its topic id and index hash to.
 *
 * Core:   shard_map_find on any shard's event loop, without a lock; all else on the control shard.
 * Memory: from the control shard's mem. What a reader may still see is freed only after a later publication, in which
 *         every shard has handled a message.
 * Errors: partitions for which there is no memory keep their hashed shard.
 */
#ifndef RINGMAIN_CORE_PARTITION_SHARD_MAP_H
#define RINGMAIN_CORE_PARTITION_SHARD_MAP_H

#include "core/meta/image.h"

struct log_dirs;
struct shard_map;

/* NULL: no memory. `dirs` outlives the map, and says which shards are near the drive of an existing log. */
struct shard_map *shard_map_open(struct mem *mem, int shard_count, const struct log_dirs *dirs);
void shard_map_close(struct shard_map *map); /* NULL is allowed */

/* Any topic id and index are allowed. A NULL map stands for a single shard. */
int shard_map_find(const struct shard_map *map, struct uuid topic_id, int32_t index);

/* Before the image is published. It must stay valid until the next one has been applied. False: memory was short. */
bool shard_map_apply(struct shard_map *map, const struct image *image) MUST_CHECK;
/* Every shard has applied that image. */
void shard_map_published(struct shard_map *map);

#endif
