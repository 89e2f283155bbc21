#include "core/tier/objects/names.h"

#include "core/wire/varint.h"
#include "io/base/prefix.h"

#include <stdio.h>
#include <stdlib.h>

enum { OBJECT_TAG_PREFIX = 1, OBJECT_TAG_PATH = 2, OBJECT_OFFSET_DIGITS = 20, OBJECT_ID_LENGTH = UUID_TEXT_SIZE - 1 };

static const char *const object_suffixes[OBJECT_KIND_COUNT] = {"log", "indexes", "rsm-manifest"};

static bool object_read_string(const uint8_t *at, const uint8_t *end, struct slice *text)
{
    uint32_t size;
    if (!varint_read_u32(&at, end, &size) || size == 0 || size - 1 != (size_t)(end - at))
        return false;
    *text = slice_of(at, size - 1);
    return memchr(at, '\0', text->length) == NULL;
}

/* Tagged fields, as SegmentCustomMetadataSerde writes them. */
static bool object_read_overrides(struct slice metadata, struct slice *prefix, struct slice *path)
{
    const uint8_t *at = metadata.data, *end = at + metadata.length;
    uint32_t count, tag, size;
    if (!varint_read_u32(&at, end, &count))
        return false;
    for (; count > 0; count--, at += size) {
        if (!varint_read_u32(&at, end, &tag) || !varint_read_u32(&at, end, &size) || size > (size_t)(end - at))
            return false;
        if ((tag == OBJECT_TAG_PREFIX || tag == OBJECT_TAG_PATH) &&
            !object_read_string(at, at + size, tag == OBJECT_TAG_PREFIX ? prefix : path))
            return false;
    }
    return true;
}

bool object_key_format(const char *prefix, const struct object_name *name, enum object_kind kind,
                       char key[OBJECT_KEY_SIZE])
{
    struct slice head = slice_from_string(prefix), path = SLICE_NULL;
    if (kind != OBJECT_MANIFEST && name->custom_metadata.length > 0 &&
        !object_read_overrides(name->custom_metadata, &head, &path))
        return false;
    if (!slice_is_null(path))
        return snprintf(key, OBJECT_KEY_SIZE, "%.*s%.*s.%s", SLICE_ARG(head), SLICE_ARG(path), object_suffixes[kind]) <
               OBJECT_KEY_SIZE;
    char topic_id[UUID_TEXT_SIZE], segment_id[UUID_TEXT_SIZE];
    uuid_format(name->topic_id, topic_id);
    uuid_format(name->segment_id, segment_id);
    return snprintf(key, OBJECT_KEY_SIZE, "%.*s%.*s-%s/%d/%020lld-%s.%s", SLICE_ARG(head), SLICE_ARG(name->topic),
                    topic_id, name->partition, (long long)name->start_offset, segment_id,
                    object_suffixes[kind]) < OBJECT_KEY_SIZE;
}

static bool object_parse_id(const char *text, struct uuid *id)
{
    char copy[UUID_TEXT_SIZE];
    snprintf(copy, sizeof copy, "%.*s", OBJECT_ID_LENGTH, text);
    return uuid_parse(copy, id);
}

/* It reads leniently, and accepts the result only if that formats to the same key. */
bool object_key_parse(const char *prefix, const char *key, struct object_name *name, enum object_kind *kind)
{
    if (!string_starts_with(key, prefix))
        return false;
    const char *topic = key + strlen(prefix);
    const char *partition = strchr(topic, '/'), *file = partition == NULL ? NULL : strchr(partition + 1, '/');
    if (file == NULL || partition - topic < OBJECT_ID_LENGTH + 2 || strlen(file) < OBJECT_OFFSET_DIGITS + 2)
        return false;
    *name = (struct object_name){
        .topic = slice_of(topic, (size_t)(partition - topic) - OBJECT_ID_LENGTH - 1),
        .partition = (int32_t)strtol(partition + 1, NULL, 10),
        .start_offset = strtoll(file + 1, NULL, 10),
    };
    if (name->partition < 0 || name->start_offset < 0 ||
        !object_parse_id(partition - OBJECT_ID_LENGTH, &name->topic_id) ||
        !object_parse_id(file + OBJECT_OFFSET_DIGITS + 2, &name->segment_id))
        return false;
    char canonical[OBJECT_KEY_SIZE];
    for (*kind = 0; *kind < OBJECT_KIND_COUNT; ++*kind)
        if (object_key_format(prefix, name, *kind, canonical) && strcmp(canonical, key) == 0)
            return true;
    return false;
}
