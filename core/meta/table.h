/* core/meta/table.h -- metadata entities that the image stores as their records: ACLs, SCRAM credentials, client
 * quotas, delegation tokens (enum image_table_id).
 *
 * An entry is the newest record of its key, byte for byte as it stood in the metadata log, so a snapshot loses nothing
 * of it. meta_record_decode(entry->value) gives its typed fields. A table that no record has changed is the same object
 * in the next image: code that derives an index from it compares the pointers to know when to rebuild.
 *
 * Core:   as the image. Memory: tables and entries are reference-counted blocks of the builder's mem.
 */
#ifndef RINGMAIN_CORE_META_TABLE_H
#define RINGMAIN_CORE_META_TABLE_H

#include "io/base/bytes.h"

struct image_entry {
    struct slice key;
    struct slice value;  /* an encoded record (core/meta/record.h) */
    int32_t _references; /* 0: in a builder's arena */
};

struct image_table {
    size_t count; /* at least 1 */
    void *index;  /* an entity's own index of the entries: one block, which is freed with the table; may be NULL */
    size_t index_bytes;
    int32_t _references;
    struct image_entry *entries[]; /* sorted by key */
};

struct meta_record;
/* Decodes an entry whose record has no arrays, without allocating. False: one of its strings is not UTF-8, which
 * neither Kafka nor Ringmain writes. */
bool image_entry_decode_flat(const struct image_entry *entry, struct meta_record *record);

#endif
