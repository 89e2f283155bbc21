/* net/tools/sql/describe.h -- the fields of a topic's newest records, for DESCRIBE and for the hint after `no such
 * column`.
 *
 * It reads the last offsets of some partitions, so its work does not grow with the topic. Memory: the query's arena.
 */
#ifndef RINGMAIN_NET_TOOLS_SQL_DESCRIBE_H
#define RINGMAIN_NET_TOOLS_SQL_DESCRIBE_H

#include "net/tools/sql/query.h"

/* query->prepared selects all columns of the table. */
bool sql_describe(struct sql_query *query) MUST_CHECK;
/* Fails with SQLite's message, and names a field of the statement's topics that is called like the missing column. */
bool sql_fail_missing_column(struct sql_query *query, const char *column);

#endif
