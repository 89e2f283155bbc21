#include "net/tools/cli/dump/dump_records.h"

#include "core/wire/compress.h"
#include "core/wire/internal_topics.h"
#include "core/wire/old_messages.h"

#include <stdio.h>

enum { UNPACKED_MAX_BYTES = 512 << 20, SHOWN_MAX = 200 };

/* Text as it is, other bytes as \xx; what is long is cut. */
static void print_bytes(const char *name, struct slice bytes)
{
    printf(" %s=", name);
    if (slice_is_null(bytes)) {
        printf("null");
        return;
    }
    for (size_t i = 0; i < bytes.length && i < SHOWN_MAX; i++) {
        if (bytes.data[i] >= ' ' && bytes.data[i] < 0x7f && bytes.data[i] != '\\')
            putchar(bytes.data[i]);
        else
            printf("\\%02x", bytes.data[i]);
    }
    if (bytes.length > SHOWN_MAX)
        printf("... (%zu bytes)", bytes.length);
}

static bool print_message(const char *name, const struct internal_message *message, struct arena *arena)
{
    struct slice text = wire_print(message->schema, message->version, message->fields, arena);
    if (slice_is_null(text))
        return false;
    printf(" %s={%.*s}", name, SLICE_ARG(text));
    return true;
}

static void print_record(const char *path, const struct batch_header *header, const struct batch_record *record,
                         struct arena *arena)
{
    struct slice topic = header->attributes & BATCH_CONTROL ? SLICE_NULL : internal_topic_of_path(path);
    struct internal_message message;
    bool has_append_time = (header->attributes & BATCH_LOG_APPEND_TIME) != 0;
    printf("  offset %lld time %lld", (long long)(header->base_offset + record->offset_delta),
           (long long)(has_append_time ? header->max_timestamp : header->base_timestamp + record->timestamp_delta));
    if (header->attributes & BATCH_CONTROL && record->key.length >= 4) {
        int16_t type = get_i16(record->key.data + 2);
        printf(" %s\n", type == 0 ? "ABORT" : type == 1 ? "COMMIT" : "control");
        return;
    }
    if (internal_decode_key(topic, record->key, arena, &message) != ERR_OK || !print_message("key", &message, arena))
        print_bytes("key", record->key);
    if (internal_decode_value(topic, record->key, record->value, arena, &message) != ERR_OK ||
        !print_message("value", &message, arena))
        print_bytes("value", record->value);
    printf("\n");
}

static enum err print_all(const char *path, const struct batch_header *header, struct slice body, struct arena *arena)
{
    struct batch_records records;
    struct batch_record record;
    enum err err;
    batch_records_init(&records, body, header->record_count);
    while ((err = batch_records_next(&records, &record)) == ERR_OK) {
        print_record(path, header, &record, arena);
        if (arena->failed)
            return ERR_NO_MEMORY;
        arena_reset(arena);
    }
    return err == ERR_NOT_FOUND ? ERR_OK : err;
}

static enum err print_old(const char *path, const struct batch_header *header, const uint8_t *data, struct arena *arena)
{
    struct old_messages messages;
    struct old_message message;
    enum err err = old_messages_begin(&messages, arena->mem, data, header, UNPACKED_MAX_BYTES);
    while (err == ERR_OK && (err = old_messages_next(&messages, &message)) == ERR_OK) {
        const struct batch_header alone = {.base_offset = message.offset, .base_timestamp = message.timestamp};
        const struct batch_record record = {.key = message.key, .value = message.value};
        print_record(path, &alone, &record, arena);
        err = arena->failed ? ERR_NO_MEMORY : ERR_OK;
        arena_reset(arena);
    }
    old_messages_end(&messages);
    return err == ERR_NOT_FOUND ? ERR_OK : err;
}

enum err dump_records(const char *path, const struct batch_header *header, const uint8_t *batch, struct arena *arena)
{
    if (header->magic < BATCH_MAGIC)
        return print_old(path, header, batch, arena);
    struct slice body = slice_of(batch + BATCH_HEADER_BYTES, header->size - BATCH_HEADER_BYTES);
    enum compress_codec codec = (enum compress_codec)(header->attributes & BATCH_CODEC_MASK);
    if (codec == COMPRESS_NONE)
        return print_all(path, header, body, arena);
    struct compress_buffer plain;
    compress_buffer_init(&plain, arena->mem);
    enum err err = codec > COMPRESS_ZSTD ? ERR_CORRUPT : compress_unpack(codec, body, UNPACKED_MAX_BYTES, &plain);
    if (err == ERR_OK)
        err = print_all(path, header, slice_of(plain.data, plain.length), arena);
    compress_buffer_fini(&plain);
    return err;
}
