/* core/meta/deleted_topics.h -- what the metadata keeps of a deleted topic, so that it can be undeleted.
 *
 * An entry is the configuration of a negative broker id. Apache Kafka and every release of Ringmain store such
 * ConfigRecords and ignore them, and no request can read or alter them. The id must be a 32-bit integer without leading
 * zeros: Apache Kafka's ConfigurationControlManager.replay ends the node otherwise.
 *
 *   -20<7 digits of the topic id><a slot from 0 to 9, for topics that share those digits>
 *     id, name, partition.count, deleted.ms, until.ms
 *     files.ms       the time in the names of its -delete directories; it stays if the topic is deleted again
 *     undeleted      present once the topic is back; the entry then tells the brokers where the files are
 *     partitions.N   for each partition "leader epoch/partition epoch/replicas/in sync/adding/removing "
 *     config.KEY     its settings
 *
 * Pure; any shard. Memory: results point into the image. Errors: an entry that cannot be parsed does not exist.
 * The reasons are in docs/decisions/undelete.md. */
#ifndef RINGMAIN_CORE_META_DELETED_TOPICS_H
#define RINGMAIN_CORE_META_DELETED_TOPICS_H

#include "core/meta/image.h"
#include "io/base/arena.h"

#define DELETED_TOPIC_CONFIG "config."

enum { DELETED_TOPIC_RESOURCE_SIZE = sizeof "-2012345670", DELETED_TOPIC_SLOTS = 10 };

struct deleted_topic {
    struct uuid id;
    const char *name;
    int32_t partition_count;
    int64_t deleted_ms, files_ms;
    int64_t until_ms; /* a cluster-wide ringmain.topic.undelete.ms that was lowered since shortens it */
    bool is_undeleted;
    const struct image_resource *resource;
};

void deleted_topic_resource_name(struct uuid id, int slot, char name[DELETED_TOPIC_RESOURCE_SIZE]);
bool deleted_topic_find(const struct image *image, struct uuid id, struct deleted_topic *topic) MUST_CHECK;
/* Walks all entries; *at starts as 0. */
bool deleted_topic_next(const struct image *image, int32_t *at, struct deleted_topic *topic) MUST_CHECK;
/* The topic does not exist, but may be undeleted. Once this and image_topic_by_id both fail, it is gone for good. */
bool deleted_topic_may_return(const struct image *image, struct uuid id);

/* The part of a topic id that is in the names of its -delete directories. */
static inline uint64_t deleted_topic_key(struct uuid id)
{
    return get_u64(id.bytes);
}
bool deleted_topics_have_key(const struct image *image, uint64_t key);

/* Reads the partitions in their order. Set the first two fields, and zero the others. */
struct deleted_partitions {
    const struct deleted_topic *topic;
    struct arena *arena;
    const char *_text;
    int _part;
};
/* `isr` has the replicas that were in sync, and there is no leader. False: no memory, or the text is invalid. */
bool deleted_partitions_next(struct deleted_partitions *partitions, struct image_partition *partition) MUST_CHECK;
/* The partition's last one before the deletion. It needs no memory. -1: the entry has no such partition. */
int32_t deleted_topic_leader_epoch(const struct deleted_topic *topic, int32_t index);

#endif
