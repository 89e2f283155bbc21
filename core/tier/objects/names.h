/* core/tier/objects/names.h -- the keys of a remote segment's objects, as Aiven's plugin for Kafka names them:
 *
 *     <prefix><topic>-<topic id>/<partition>/<start offset, 20 digits>-<segment id>.{log,indexes,rsm-manifest}
 *
 * They are uploaded in that order and deleted in the reverse order. Pure; any thread. Source: ObjectKeyFactory.
 */
#ifndef RINGMAIN_CORE_TIER_OBJECTS_NAMES_H
#define RINGMAIN_CORE_TIER_OBJECTS_NAMES_H

#include "io/base/bytes.h"
#include "io/base/check.h"

enum { OBJECT_KEY_SIZE = 1025 };

enum object_kind { OBJECT_LOG, OBJECT_INDEXES, OBJECT_MANIFEST, OBJECT_KIND_COUNT };

struct object_name {
    struct slice topic;
    struct uuid topic_id;
    int32_t partition;
    int64_t start_offset;
    struct uuid segment_id;
    /* Of the segment's metadata; may be null. The plugin can record another prefix or key there, which then applies to
     * the log and the indexes. */
    struct slice custom_metadata;
};

/* False: the key would be too long, or the custom metadata is malformed. */
bool object_key_format(const char *prefix, const struct object_name *name, enum object_kind kind,
                       char key[OBJECT_KEY_SIZE]) MUST_CHECK;
/* False: the key is not that of a segment's object under this prefix. name->topic points into the key. */
bool object_key_parse(const char *prefix, const char *key, struct object_name *name, enum object_kind *kind) MUST_CHECK;

#endif
