/* net/http/emit.h -- writes a JSON document into a buffer that is charged to a shard's memory budget.
 *
 * jansson, which the command line uses, would build a tree with malloc, outside of every budget.
 * A key is NULL inside an array and for the document itself. Bytes that are not UTF-8 become U+FFFD.
 *
 * Threads: the shard that owns the mem. Errors: `out.failed` is set once memory has run out, and stays.
 */
#ifndef RINGMAIN_NET_HTTP_EMIT_H
#define RINGMAIN_NET_HTTP_EMIT_H

#include "core/wire/wire.h"

struct emit {
    struct wire_writer out;
    bool _needs_comma;
};

void emit_init(struct emit *emit, struct mem *mem);
void emit_fini(struct emit *emit);
void emit_object(struct emit *emit, const char *key);
void emit_object_end(struct emit *emit);
void emit_array(struct emit *emit, const char *key);
void emit_array_end(struct emit *emit);
void emit_int(struct emit *emit, const char *key, int64_t number);
void emit_optional(struct emit *emit, const char *key, int64_t number); /* null if it is negative */
void emit_real(struct emit *emit, const char *key, double number);      /* finite; six significant digits */
void emit_ms(struct emit *emit, const char *key, int64_t ns);           /* null if it is negative */
void emit_bool(struct emit *emit, const char *key, bool value);
void emit_ints(struct emit *emit, const char *key, const int32_t *numbers, int32_t count);
void emit_text(struct emit *emit, const char *key, struct slice text);    /* may be null */
void emit_string(struct emit *emit, const char *key, const char *text);   /* may be NULL */
void emit_base64(struct emit *emit, const char *key, struct slice bytes); /* may be null */

#endif
