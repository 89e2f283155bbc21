/* net/tools/sql/value.h -- one value of SQL. It does not own its bytes. */
#ifndef RINGMAIN_NET_TOOLS_SQL_VALUE_H
#define RINGMAIN_NET_TOOLS_SQL_VALUE_H

#include "core/wire/text.h"

enum sql_type { SQL_NULL, SQL_INTEGER, SQL_REAL, SQL_TEXT, SQL_BLOB };

struct sql_value {
    enum sql_type type;
    union {
        int64_t integer;
        double real;
        struct slice bytes; /* never null */
    };
};

struct sql_column {
    const char *name;
    bool is_json; /* it is a topic's `headers`, which JSON output nests instead of quoting */
};

static inline struct sql_value sql_integer(int64_t integer)
{
    return (struct sql_value){.type = SQL_INTEGER, .integer = integer};
}

/* Kafka's -1 becomes NULL. */
static inline struct sql_value sql_known(int64_t integer)
{
    return (struct sql_value){.type = integer < 0 ? SQL_NULL : SQL_INTEGER, .integer = integer};
}

static inline struct sql_value sql_text(struct slice text)
{
    return (struct sql_value){.type = slice_is_null(text) ? SQL_NULL : SQL_TEXT, .bytes = text};
}

static inline struct sql_value sql_blob(struct slice bytes)
{
    return (struct sql_value){.type = slice_is_null(bytes) ? SQL_NULL : SQL_BLOB, .bytes = bytes};
}

static inline struct sql_value sql_text_or_blob(struct slice bytes)
{
    return text_is_utf8(bytes) ? sql_text(bytes) : sql_blob(bytes);
}

#endif
