/* core/registry/input.h -- reads varints and spans of an Avro or Protobuf payload.
 *
 * The first error is kept in `why`, and every later read returns zero or an empty span, so a caller checks once for
 * each loop iteration. Pure; any core.
 */
#ifndef RINGMAIN_CORE_REGISTRY_INPUT_H
#define RINGMAIN_CORE_REGISTRY_INPUT_H

#include "io/base/bytes.h"

struct schema_input {
    struct slice rest;
    const char *why; /* a constant phrase */
};

static inline void schema_input_fail(struct schema_input *input, const char *why)
{
    if (input->why == NULL)
        input->why = why;
    input->rest.length = 0;
}

static inline struct slice schema_input_take(struct schema_input *input, uint64_t length)
{
    if (length > input->rest.length)
        schema_input_fail(input, "the payload ends inside a value");
    if (length == 0 || input->why != NULL)
        return SLICE_LITERAL("");
    struct slice taken = slice_of(input->rest.data, length);
    input->rest = slice_of(taken.data + length, input->rest.length - length);
    return taken;
}

static inline uint64_t schema_input_varint(struct schema_input *input)
{
    uint64_t value = 0;
    for (int shift = 0; shift < 64; shift += 7) {
        uint8_t byte = schema_input_take(input, 1).data[0];
        value |= (uint64_t)(byte & 0x7f) << shift;
        if (byte < 0x80)
            return input->why == NULL ? value : 0;
    }
    schema_input_fail(input, "a number is longer than ten bytes");
    return 0;
}

static inline int64_t schema_unzigzag(uint64_t value)
{
    return (int64_t)((value >> 1) ^ (0 - (value & 1)));
}

static inline int64_t schema_input_zigzag(struct schema_input *input)
{
    return schema_unzigzag(schema_input_varint(input));
}

/* A little-endian number of at most eight bytes. */
static inline uint64_t schema_input_fixed(struct schema_input *input, size_t length)
{
    struct slice bytes = schema_input_take(input, length);
    uint64_t value = 0;
    for (size_t i = 0; i < bytes.length; i++)
        value |= (uint64_t)bytes.data[i] << (8 * i);
    return value;
}

#endif
