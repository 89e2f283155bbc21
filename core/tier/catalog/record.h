/* core/tier/catalog/record.h -- the records of __remote_log_metadata, in Apache Kafka's format (KIP-405).
 *
 * A record has no key. Its value is three unsigned varints (frame version 1, record type, version 0) and the message.
 * All records of one partition of a tiered topic go to the same partition of __remote_log_metadata.
 *
 * Pure; any thread. Memory: a decoded record points into the value and the arena.
 * Source: RemoteLogMetadataSerde, RemoteLogMetadataTopicPartitioner.
 */
#ifndef RINGMAIN_CORE_TIER_CATALOG_RECORD_H
#define RINGMAIN_CORE_TIER_CATALOG_RECORD_H

#include "core/tier/objects/manifest.h"
#include "core/wire/wire.h"

#define CATALOG_TOPIC "__remote_log_metadata"

enum catalog_state {
    CATALOG_COPY_STARTED,
    CATALOG_COPY_FINISHED,
    CATALOG_DELETE_STARTED,
    CATALOG_DELETE_FINISHED,
};

struct catalog_record {
    /* An update has only the segment's name without the start offset, the broker id and the event timestamp. */
    bool is_update;
    enum catalog_state state;
    struct manifest_segment segment;
    int32_t size_bytes;
};

/* ERR_CORRUPT; ERR_UNSUPPORTED for a type or version that Kafka 4.3 never writes; ERR_NO_MEMORY. */
enum err catalog_record_decode(struct slice value, struct arena *arena, struct catalog_record *record) MUST_CHECK;
/* Appends the record's value to the writer. The arena is for temporary use. ERR_NO_MEMORY. */
enum err catalog_record_encode(const struct catalog_record *record, struct arena *arena,
                               struct wire_writer *writer) MUST_CHECK;
int32_t catalog_partition_of(struct uuid topic_id, int32_t partition, int32_t catalog_partition_count);

#endif
