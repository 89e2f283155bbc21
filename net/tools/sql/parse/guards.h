/* net/tools/sql/parse/guards.h -- adds text to a query so that it gives the result that its author expects, or fails
 * with a hint.
 *
 *   'a' || value->>'b'              'a' || (value->>'b'), and likewise after a sign
 *   value->>'at' > ago('1h')        a function around the field fails if it is a time as text
 *   key IN (1, 2)                   (comparable(key, 1) AND key IN (1, 2)), which keeps the column's affinity and the
 *                                   planner's constraint; the function also counts encodings for keys.h
 *   CAST(x AS BOOLEAN)              also converts 'true' and 'false'
 *   RIGHT JOIN latest('t')          a subquery, because SQLite 3.40 plans that scan without the function's arguments
 *   INSERT ... SELECT upper(key)    a function around the column fails if it has bytes that a schema encodes
 *   INSERT ... SELECT value->>'a'   a further result column with the field's JSON, for the object that is written
 *
 * Memory: the query's arena.
 */
#ifndef RINGMAIN_NET_TOOLS_SQL_PARSE_GUARDS_H
#define RINGMAIN_NET_TOOLS_SQL_PARSE_GUARDS_H

#include "net/tools/sql/query.h"
#include "net/tools/sql/parse/syntax.h"

/* What a result column of an INSERT becomes in a JSON object. */
struct sql_member {
    bool is_json;             /* its text is JSON */
    int shadow;               /* -1, or which of the further result columns has its JSON */
    int types_shadow;         /* likewise for its types in the schema of its record */
    bool may_be_milliseconds; /* it is computed from a time, and is not a product */
};

struct sql_guarded {
    const char *text;
    bool is_required; /* the query as written would read another topic */
    int shadow_count;
    struct sql_member *members; /* by result column; none if the query has `*` */
    int member_count;
    struct names json_aliases; /* in any subquery */
};

bool sql_guards_add(struct sql_query *query, const struct sql_syntax *syntax, struct sql_guarded *guarded) MUST_CHECK;

#endif
