/* core/group/group_catalog.h -- the topics as a node's groups see them: the image, and a cache of topic hashes.
 *
 * Core: control shard. Memory: the mem given to group_catalog_init; the image is the caller's.
 * Rules: Kafka 4.3's Utils.computeTopicHash and computeGroupHash (KIP-1101).
 */
#ifndef RINGMAIN_CORE_GROUP_GROUP_CATALOG_H
#define RINGMAIN_CORE_GROUP_GROUP_CATALOG_H

#include "core/meta/image.h"

struct group_catalog {
    const struct image *image;
    int64_t version;        /* starts at 1 and rises whenever a topic changes */
    int64_t created_offset; /* of the first image, or of the last one that had a new topic */
    struct map _hashes;
};

void group_catalog_init(struct group_catalog *catalog, struct mem *mem);
void group_catalog_fini(struct group_catalog *catalog);
/* The previous image must still be valid. */
void group_catalog_apply(struct group_catalog *catalog, const struct image *image);
/* The MetadataHash of these topics, which are sorted by name. False: no memory. */
bool group_catalog_hash(struct group_catalog *catalog, const struct image_topic **topics, size_t count,
                        int64_t *hash) MUST_CHECK;

#endif
