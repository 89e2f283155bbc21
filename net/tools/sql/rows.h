/* net/tools/sql/rows.h -- steps the prepared query, and gives its rows to the listener or to the INSERT. */
#ifndef RINGMAIN_NET_TOOLS_SQL_ROWS_H
#define RINGMAIN_NET_TOOLS_SQL_ROWS_H

#include "net/tools/sql/query.h"

/* To the end of the query, or until sql_rows_are_enough. Afterwards the query can run again. */
bool sql_rows_emit(struct sql_query *query) MUST_CHECK;
bool sql_rows_are_enough(const struct sql_query *query); /* for the LIMIT after EMIT CHANGES */
/* Runs the query as if the topics were empty. Each scan that it reaches then has its topic and its bounds. */
bool sql_rows_dry_run(struct sql_query *query) MUST_CHECK;

#endif
