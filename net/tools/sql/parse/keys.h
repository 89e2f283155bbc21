/* net/tools/sql/parse/keys.h -- notices when keys are compared with values that cannot equal them because of their
 * serialization.
 *
 * A record does not say which serializer wrote its key. So each comparison counts the encodings on its two sides, and
 * the statement fails if the usual encoding of one side is rare on the other. A few odd keys do not fail it.
 * Memory: the query's arena. Kafka: ShortSerializer, IntegerSerializer, LongSerializer, FloatSerializer and
 * DoubleSerializer write big-endian numbers; UUIDSerializer writes text.
 */
#ifndef RINGMAIN_NET_TOOLS_SQL_PARSE_KEYS_H
#define RINGMAIN_NET_TOOLS_SQL_PARSE_KEYS_H

#include "net/tools/sql/query.h"

/* With a schema registry, `key` has this collation, which orders decoded numbers as numbers. */
#define SQL_KEY_COLLATION "ringmain_key"

enum sql_encoding {
    SQL_ENCODING_PLAIN, /* text or a number */
    SQL_ENCODING_JSON_STRING,
    SQL_ENCODING_JSON_OBJECT,
    SQL_ENCODING_2_BYTES,
    SQL_ENCODING_4_BYTES,
    SQL_ENCODING_8_BYTES,
    SQL_ENCODING_BINARY,
    SQL_ENCODING_COUNT
};

struct sql_encodings {
    int64_t counts[SQL_ENCODING_COUNT];
};

struct sql_key_match {
    const struct sql_encodings *keys; /* `own`, or those that several matches share */
    struct sql_encodings own, others;
    bool is_outer;      /* a join counts no keys before a row matches; until then query->scanned_keys are used */
    const char *column; /* for the message: "key" or "value" */
    struct sql_key_match *next;
};

enum sql_encoding sql_encoding_of(const struct sql_value *value);                /* not of NULL */
void sql_encodings_add(struct sql_encodings *encodings, struct sql_value value); /* NULL and '' do not count */
/* keys: NULL for the match's own. */
struct sql_key_match *sql_key_match_new(struct sql_query *query, const struct sql_encodings *keys) MUST_CHECK;
/* For what has been counted so far. */
bool sql_keys_check(struct sql_query *query) MUST_CHECK;
/* The collation, and the functions as_integer and as_real. */
bool sql_keys_register(struct sql_query *query) MUST_CHECK;

#endif
