/* net/tools/sql/explain.h -- EXPLAIN: SQLite's query plan, with the offsets that each scan would fetch. It asks for
 * offsets, but fetches and writes nothing. */
#ifndef RINGMAIN_NET_TOOLS_SQL_EXPLAIN_H
#define RINGMAIN_NET_TOOLS_SQL_EXPLAIN_H

#include "net/tools/sql/query.h"

bool sql_explain(struct sql_query *query) MUST_CHECK;

#endif
