#include "core/meta/record.h"

#include <stdio.h>

enum { FRAME_VERSION = 1 };

struct kind {
    const struct wire_schema *schema;
    int16_t since; /* metadata.version */
};

static struct kind kind_of(uint64_t key)
{
    switch (key) {
#define R(key_, name, prefix, member, entity, since_)                                                                  \
    case key_:                                                                                                         \
        return (struct kind){&prefix##_schema, since_}  ;
        META_RECORD_TABLE(R)
#undef R
    default:
        return (struct kind){NULL, 0};
    }
}

void meta_record_init(struct meta_record *record, enum meta_record_type type)
{
    memset(record, 0, sizeof *record);
    record->type = type;
    record->version = kind_of(type).schema->highest;
    wire_set_defaults(kind_of(type).schema->root, &record->topic); /* every member of the union starts there */
}

struct meta_record *meta_records_add(struct meta_records *records, struct arena *arena, enum meta_record_type type)
{
    if (records->count == records->capacity) {
        int wanted = records->capacity == 0 ? 16 : records->capacity * 2;
        struct meta_record *grown = ARENA_ARRAY(arena, struct meta_record, (size_t)wanted);
        if (grown == NULL)
            return NULL;
        if (records->count > 0)
            memcpy(grown, records->items, (size_t)records->count * sizeof *grown);
        records->items = grown;
        records->capacity = wanted;
    }
    struct meta_record *record = &records->items[records->count++];
    meta_record_init(record, type);
    return record;
}

enum err meta_records_append(struct meta_records *records, struct arena *arena, const struct meta_records *more)
{
    for (int i = 0; i < more->count; i++) {
        struct meta_record *record = meta_records_add(records, arena, more->items[i].type);
        if (record == NULL)
            return ERR_NO_MEMORY;
        *record = more->items[i];
    }
    return ERR_OK;
}

/* Kafka's MetadataVersion.registerBrokerRecordVersion and its siblings. */
static int16_t newest_version(const struct meta_record *record, int16_t level)
{
    switch (record->type) {
    case META_REGISTER_BROKER:
        return (int16_t)(1 + (level >= METADATA_VERSION_ZK_MIGRATION) + (level >= METADATA_VERSION_DIRECTORIES) +
                         (level >= METADATA_VERSION_CORDONS));
    case META_BROKER_REGISTRATION_CHANGE:
        return (int16_t)(1 + (level >= METADATA_VERSION_DIRECTORIES) + (level >= METADATA_VERSION_CORDONS));
    case META_PARTITION:
    case META_PARTITION_CHANGE:
        return (int16_t)((level >= METADATA_VERSION_DIRECTORIES) + (level >= METADATA_VERSION_ELR));
    default:
        return record->version;
    }
}

bool meta_record_fit(struct meta_record *record, int16_t metadata_version)
{
    struct kind kind = kind_of(record->type);
    if (metadata_version == 0)
        return true;
    int16_t allowed = newest_version(record, metadata_version);
    if (record->version > allowed) {
        record->version = allowed;
        for (int i = 0; i < kind.schema->root->field_count; i++) {
            const struct wire_struct one = {.fields = &kind.schema->root->fields[i], .field_count = 1};
            if (one.fields->since > allowed)
                wire_set_defaults(&one, &record->topic);
        }
    }
    return metadata_version >= kind.since;
}

enum err meta_record_encode(const struct meta_record *record, struct wire_writer *writer)
{
    struct kind kind = kind_of(record->type);
    ASSERT(kind.schema != NULL);
    if (!slice_is_null(record->verbatim)) {
        wire_put(writer, record->verbatim.data, record->verbatim.length);
        return writer->failed ? ERR_NO_MEMORY : ERR_OK;
    }
    wire_put_uvarint(writer, FRAME_VERSION);
    wire_put_uvarint(writer, record->type);
    wire_put_uvarint(writer, (uint64_t)record->version);
    enum err err = wire_encode(kind.schema, record->version, &record->topic, writer);
    return writer->failed ? ERR_NO_MEMORY : err;
}

/* At most 32 bits; false when the bytes end before the number does. */
static bool take_uvarint(struct slice *in, uint64_t *number)
{
    *number = 0;
    for (int shift = 0; shift < 35 && in->length > 0; shift += 7) {
        uint8_t byte = *in->data++;
        in->length--;
        *number |= (uint64_t)(byte & 0x7f) << shift;
        if (byte < 0x80)
            return true;
    }
    return false;
}

static bool is_stored_as_bytes(uint64_t key)
{
    return key == META_ACL || key == META_SCRAM_CREDENTIAL || key == META_CLIENT_QUOTA ||
           key == META_DELEGATION_TOKEN || key == META_ZK_MIGRATION_STATE;
}

enum err meta_record_decode(struct slice value, struct arena *arena, struct meta_record *record)
{
    uint64_t frame, key, version;
    const struct slice whole = value;
    if (!take_uvarint(&value, &frame) || !take_uvarint(&value, &key) || !take_uvarint(&value, &version))
        return ERR_CORRUPT;
    struct kind kind = kind_of(key);
    if (frame != FRAME_VERSION || kind.schema == NULL || version > (uint64_t)kind.schema->highest)
        return ERR_UNSUPPORTED;
    meta_record_init(record, (enum meta_record_type)key);
    record->version = (int16_t)version;
    if (is_stored_as_bytes(key))
        record->verbatim = whole;
    return wire_decode_whole(kind.schema, (int16_t)version, value, arena, &record->topic, &record->skipped);
}

void meta_record_name_unknown(struct slice value, char *text, size_t size)
{
    uint64_t frame, key = 0, version = 0;
    bool has_header = take_uvarint(&value, &frame) && take_uvarint(&value, &key) && take_uvarint(&value, &version);
    const struct wire_schema *schema = kind_of(key).schema;
    if (!has_header || frame != FRAME_VERSION)
        snprintf(text, size, "this release does not know frame version %lld of metadata records", (long long)frame);
    else if (schema == NULL)
        snprintf(text, size, "this release does not know metadata record type %lld", (long long)key);
    else
        snprintf(text, size, "this release does not know version %lld of %s", (long long)version, schema->name);
}

const char *meta_record_name(enum meta_record_type type)
{
    return kind_of(type).schema->name;
}
