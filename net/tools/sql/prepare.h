/* net/tools/sql/prepare.h -- turns query->statement into query->prepared.
 *
 * A topic becomes a table when SQLite misses it, so that a statement asks only for the topics that it names. The query
 * may only read: an authorizer refuses everything else, and no module or function that reaches files is available.
 */
#ifndef RINGMAIN_NET_TOOLS_SQL_PREPARE_H
#define RINGMAIN_NET_TOOLS_SQL_PREPARE_H

#include "net/tools/sql/query.h"

/* A line of SQLite's EXPLAIN QUERY PLAN. */
struct sql_outline_line {
    int id, parent, depth;
    const char *text;
    int plan; /* the number of the topic's plan, or -1 */
    bool is_repeated, is_loop;
};

bool sql_prepare(struct sql_query *query) MUST_CHECK;
/* Replaces query->prepared and query->read_hash. False: SQLite has the error. */
bool sql_compile(struct sql_query *query, const char *text) MUST_CHECK;
const char *sql_prepared_topic(const struct sql_query *query); /* of a query with one scan */

#endif
