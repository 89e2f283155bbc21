#include "core/group/consumer/embedded_protocol.h"

enum {
    EMBEDDED_FIRST_WITH_OWNED = 1,
    EMBEDDED_FIRST_WITH_GENERATION = 2,
    EMBEDDED_FIRST_WITH_RACK = 3,
    EMBEDDED_HIGHEST_VERSION = 3, /* later versions only add fields at the end */
};

struct embedded_reader {
    struct slice rest;
    bool is_corrupt;
};

static struct slice embedded_take(struct embedded_reader *reader, size_t length)
{
    reader->is_corrupt |= length > reader->rest.length;
    if (reader->is_corrupt)
        return SLICE_LITERAL("");
    struct slice taken = slice_of(reader->rest.data, length);
    reader->rest = slice_of(taken.data + length, reader->rest.length - length);
    return taken;
}

static int32_t embedded_take_number(struct embedded_reader *reader, size_t length)
{
    struct slice bytes = embedded_take(reader, length);
    return reader->is_corrupt ? 0 : length == 2 ? get_i16(bytes.data) : get_i32(bytes.data);
}

/* A string, or bytes, behind a length of this size. */
static struct slice embedded_take_nullable(struct embedded_reader *reader, size_t length_size)
{
    int32_t length = embedded_take_number(reader, length_size);
    return length < 0 ? SLICE_NULL : embedded_take(reader, (size_t)length);
}

static struct slice embedded_take_name(struct embedded_reader *reader)
{
    struct slice name = embedded_take_nullable(reader, 2);
    reader->is_corrupt |= slice_is_null(name);
    return reader->is_corrupt ? SLICE_LITERAL("") : name;
}

static int32_t embedded_take_count(struct embedded_reader *reader, size_t element_bytes)
{
    int32_t count = embedded_take_number(reader, 4);
    reader->is_corrupt |= count < 0 || count > WIRE_ARRAY_MAX || (size_t)count > reader->rest.length / element_bytes;
    return reader->is_corrupt ? 0 : count;
}

static int32_t embedded_take_version(struct embedded_reader *reader)
{
    int32_t version = embedded_take_number(reader, 2);
    reader->is_corrupt |= version < 0;
    return version;
}

static struct consumer_partitions embedded_take_partitions(struct embedded_reader *reader, const struct image *image,
                                                           struct arena *arena)
{
    struct embedded_reader ahead = *reader;
    size_t total = 0;
    for (int32_t topics = embedded_take_count(&ahead, 6); topics > 0; topics--) {
        embedded_take_name(&ahead);
        total += embedded_take(&ahead, (size_t)embedded_take_count(&ahead, 4) * 4).length / 4;
    }
    struct consumer_partitions partitions = consumer_partitions_new(arena, total);
    for (int32_t topics = embedded_take_count(reader, 6); topics > 0 && partitions.items != NULL; topics--) {
        const struct image_topic *topic = image_topic_by_name(image, embedded_take_name(reader));
        for (int32_t count = embedded_take_count(reader, 4); count > 0; count--) {
            int32_t index = embedded_take_number(reader, 4);
            if (topic != NULL)
                partitions.items[partitions.count++] =
                    (struct consumer_partition){.topic_id = topic->id, .index = index};
        }
    }
    consumer_partitions_sort(&partitions);
    return partitions;
}

enum err embedded_read_subscription(struct slice bytes, const struct image *image, struct arena *arena,
                                    consumer_member_value *value, struct consumer_partitions *owned)
{
    struct embedded_reader reader = {.rest = bytes};
    int32_t version = embedded_take_version(&reader), count = embedded_take_count(&reader, 2);
    struct slice *names = ARENA_ARRAY(arena, struct slice, (size_t)count + 1);
    if (names == NULL)
        return ERR_NO_MEMORY;
    for (int32_t i = 0; i < count; i++)
        names[i] = embedded_take_name(&reader);
    value->subscribed_topic_names.items = names;
    value->subscribed_topic_names.count = consumer_names_sort(names, count);
    embedded_take_nullable(&reader, 4); /* user data */
    *owned = version >= EMBEDDED_FIRST_WITH_OWNED ? embedded_take_partitions(&reader, image, arena)
                                                  : (struct consumer_partitions){0};
    if (version >= EMBEDDED_FIRST_WITH_GENERATION)
        embedded_take_number(&reader, 4);
    struct slice rack = version >= EMBEDDED_FIRST_WITH_RACK ? embedded_take_nullable(&reader, 2) : SLICE_NULL;
    if (rack.length > 0)
        value->rack_id = rack;
    return arena->failed ? ERR_NO_MEMORY : reader.is_corrupt ? ERR_CORRUPT : ERR_OK;
}

enum err embedded_read_assignment(struct slice bytes, const struct image *image, struct arena *arena,
                                  struct consumer_partitions *assigned)
{
    struct embedded_reader reader = {.rest = bytes};
    *assigned = (struct consumer_partitions){0};
    if (bytes.length == 0)
        return ERR_OK;
    embedded_take_version(&reader);
    *assigned = embedded_take_partitions(&reader, image, arena);
    struct slice user_data = embedded_take_nullable(&reader, 4);
    if (arena->failed || reader.is_corrupt)
        return arena->failed ? ERR_NO_MEMORY : ERR_CORRUPT;
    return user_data.length > 0 ? ERR_UNSUPPORTED : ERR_OK;
}

struct slice embedded_write_assignment(struct consumer_partitions assigned, struct slice subscription,
                                       const struct image *image, struct arena *arena)
{
    struct group_named_assignment topics = consumer_partitions_to_named(arena, image, assigned);
    int32_t version = embedded_take_version(&(struct embedded_reader){.rest = subscription});
    struct wire_writer out;
    wire_writer_init(&out, arena->mem);
    wire_put_i16(&out,
                 (int16_t)(version < 0 || version > EMBEDDED_HIGHEST_VERSION ? EMBEDDED_HIGHEST_VERSION : version));
    wire_put_i32(&out, topics.topic_partitions.count);
    for (int32_t t = 0; t < topics.topic_partitions.count && !arena->failed; t++) {
        const struct group_named_partitions *topic = &topics.topic_partitions.items[t];
        wire_put_i16(&out, (int16_t)topic->topic_name.length);
        wire_put(&out, topic->topic_name.data, topic->topic_name.length);
        wire_put_i32(&out, topic->partitions.count);
        for (int32_t i = 0; i < topic->partitions.count; i++)
            wire_put_i32(&out, topic->partitions.items[i]);
    }
    wire_put_i32(&out, -1); /* no user data */
    void *bytes = out.failed || arena->failed ? NULL : arena_copy(arena, out.data, out.length);
    struct slice written = bytes == NULL ? SLICE_NULL : slice_of(bytes, out.length);
    wire_writer_fini(&out);
    return written;
}
